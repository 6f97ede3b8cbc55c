//! What an operator sets in place of the weight or the status that a client has registered.

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::metadata::{EUREKA, NACOS, text};
use crate::records::{Instance, InstanceStatus};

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

    /// The override that a replica of Eureka has applied.
    pub fn of(copy: &Instance) -> Option<Self> {
        StatusFields::of(copy, EUREKA)?.overridden?.known()
    }

    /// The status that a replica gets from this override, or from its end. `None` if that changes nothing.
    pub(crate) fn status_after(wanted: Option<Self>, copy: &Instance) -> Option<InstanceStatus> {
        if let Some(eureka) = StatusFields::of(copy, EUREKA) {
            let [stated, applied] = [eureka.status, eureka.overridden].map(|word| word?.known());
            return (applied != wanted).then(|| Self::status(stated, wanted));
        }
        let nacos =
            wanted.and_then(|_| StatusFields::of(copy, NACOS)).filter(|nacos| nacos.is_enabled == Some(false))?;
        Some(if nacos.is_healthy == Some(true) { InstanceStatus::Passing } else { InstanceStatus::Critical })
    }
}

/// What the details of Eureka and of Nacos say of a status. Every member reads this, because it must show an override
/// while the holder is stopped. Only agents write it.
#[derive(Deserialize)]
struct StatusFields {
    status: Option<StatusWord>,
    overridden: Option<StatusWord>,
    is_enabled: Option<bool>,
    is_healthy: Option<bool>,
}

impl StatusFields {
    fn of(copy: &Instance, key: &str) -> Option<Self> {
        Some(text(copy, key)).filter(|json| !json.is_empty()).and_then(|json| serde_json::from_str(json).ok())
    }
}

#[derive(Deserialize)]
#[serde(untagged)]
enum StatusWord {
    Known(StatusOverride),
    Unknown(IgnoredAny),
}

impl StatusWord {
    const fn known(self) -> Option<StatusOverride> {
        if let Self::Known(status) = self { Some(status) } else { None }
    }
}
