//! What an agent keeps of an instance beside the instance itself: its source, and its checks.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::check_state::CheckState;
use crate::checks::Level;
use crate::definition::Origin;
use crate::external_node::ExternalNode;
use crate::saved::HolderMaintenance;
use tidings_core::own::{InstanceHealth, LeaseState};
use tidings_core::records::InstanceStatus;

/// Checks by id.
pub(crate) type CheckStates = BTreeMap<Arc<str>, CheckState>;

/// The agent's part of a registration.
#[derive(Clone, Debug)]
pub struct RegisteredInstance {
    /// Whether the program or a client has registered it.
    pub origin: Origin,
    /// The external node on which it runs.
    pub external: Option<ExternalNode>,
    /// Its weight while its status is warning.
    pub warning_weight: Option<u32>,
    pub(crate) checks: CheckStates,
    /// Whether it has the default check, or gets it once its port is open.
    pub(crate) has_default_check: bool,
    /// Whether it stays after a drain that is over.
    pub(crate) is_drained: bool,
    pub(crate) inherited_maintenance: Option<Box<HolderMaintenance>>,
}

/// What these checks have found together.
pub(crate) fn health_of(checks: &CheckStates) -> InstanceHealth {
    let worst = |is_lease| checks.values().filter(|one| one.check.is_lease == is_lease).map(CheckState::level).max();
    InstanceHealth {
        checks: worst(false).map(|level| match level {
            Level::Passing => InstanceStatus::Passing,
            Level::Warning => InstanceStatus::Warning,
            Level::Critical => InstanceStatus::Critical,
        }),
        lease: match worst(true) {
            None => LeaseState::None,
            Some(_) if checks.values().any(CheckState::is_pending_lease) => LeaseState::Pending,
            Some(Level::Critical) => LeaseState::Expired,
            Some(_) => LeaseState::Running,
        },
        marks: checks.values().filter_map(CheckState::mark).map(|key| (key, "true".into())).collect(),
        ..InstanceHealth::default()
    }
}
