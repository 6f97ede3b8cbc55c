//! What an operator sets in place of the weight or the status that a client has registered.

use serde::{Deserialize, Serialize};

use crate::records::InstanceStatus;

/// A weight set at run time. It is kept apart, because a client states its own weight again at every registration.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct WeightOverride {
    /// The weight that was set.
    #[serde(default)]
    pub weight: u32,
    /// The registered weight when `weight` was set. Once a registration states another weight, that one applies.
    pub instead_of: u32,
}

/// An override of Eureka. `Up` also enables an instance that a client of Nacos registers as disabled.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[expect(missing_docs, reason = "these are the statuses of Eureka")]
pub enum StatusOverride {
    Up,
    Down,
    Starting,
    OutOfService,
}

impl StatusOverride {
    /// The status of an instance of Eureka. As there, a client that says that it is down or starting is believed in
    /// spite of an override. `None` stands for Eureka's `UNKNOWN`.
    pub fn status(stated: Option<Self>, overridden: Option<Self>) -> InstanceStatus {
        let can_be_overridden = matches!(stated, Some(Self::Up | Self::OutOfService));
        let status = if can_be_overridden { overridden.or(stated) } else { stated };
        match status {
            Some(Self::Up) => InstanceStatus::Passing,
            Some(Self::Starting) => InstanceStatus::Starting,
            Some(Self::OutOfService) => InstanceStatus::Maintenance("out of service in Eureka".into()),
            Some(Self::Down) | None => InstanceStatus::Critical,
        }
    }
}
