//! Maintenance mode of the instances registered at this agent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::deadlines::DeadlineIndex;
use tidings_core::ledger::AppliedMaintenance;
use tidings_core::records::{Instance, InstanceError, InstanceStatus, Key};

/// Maintenance mode, set by hand on one instance or on all instances of a member. Instances in maintenance get no
/// calls.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Maintenance {
    /// The reason, for people. It is published to all members.
    #[serde(default)]
    pub reason: Arc<str>,
    /// When maintenance ends by itself, in milliseconds since the Unix epoch. `None` if it lasts until it is switched
    /// off.
    pub until_ms: Option<u64>,
}

impl Maintenance {
    /// Maintenance that lasts until it is switched off.
    pub fn new(reason: impl Into<Arc<str>>) -> Self {
        Self { reason: reason.into(), until_ms: None }
    }

    /// Lets maintenance end by itself, `span` from now at the earliest.
    #[must_use]
    pub fn ends_after(mut self, span: Duration) -> Self {
        let span = u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        self.until_ms = Some(tidings::driver::unix_ms().saturating_add(span));
        self
    }

    pub(super) fn check(&self) -> Result<(), InstanceError> {
        let any = std::net::SocketAddr::from(([127, 0, 0, 1], 0));
        let instance = Instance::new("any", any)?;
        instance.with_status(InstanceStatus::Maintenance(Arc::clone(&self.reason))).check()
    }
}

impl From<AppliedMaintenance> for Maintenance {
    fn from(AppliedMaintenance { reason, until_ms }: AppliedMaintenance) -> Self {
        Self { reason, until_ms }
    }
}

impl From<Maintenance> for AppliedMaintenance {
    fn from(Maintenance { reason, until_ms }: Maintenance) -> Self {
        Self { reason, until_ms }
    }
}

/// The maintenance of single instances, and of the whole member.
#[derive(Debug, Default)]
pub(super) struct MaintenanceTable {
    of_instances: BTreeMap<Key, Maintenance>,
    /// When the maintenance of instances ends by itself, in milliseconds since the Unix epoch.
    ends: DeadlineIndex<Key, u64>,
    of_member: Option<Maintenance>,
}

impl MaintenanceTable {
    /// Sets or ends the maintenance of an instance, or of the whole member if `id` is `None`. Returns the previous one.
    pub(super) fn set(&mut self, id: Option<&Key>, maintenance: Option<Maintenance>) -> Option<Maintenance> {
        if let Some(id) = id {
            self.ends.set(id, maintenance.as_ref().and_then(|maintenance| maintenance.until_ms));
        }
        match (id, maintenance) {
            (None, maintenance) => std::mem::replace(&mut self.of_member, maintenance),
            (Some(id), Some(maintenance)) => self.of_instances.insert(id.clone(), maintenance),
            (Some(id), None) => self.of_instances.remove(id),
        }
    }

    /// Ends all maintenance whose time is over. Returns the instances whose own maintenance ended, and whether the
    /// maintenance of the whole member ended.
    pub(super) fn end_due(&mut self, unix_ms: u64) -> (Vec<Key>, bool) {
        let is_over = |maintenance: &Maintenance| maintenance.until_ms.is_some_and(|until| until <= unix_ms);
        let ended = self.ends.due(unix_ms);
        ended.iter().for_each(|id| drop(self.set(Some(id), None)));
        (ended, self.of_member.take_if(|maintenance| is_over(maintenance)).is_some())
    }

    /// The maintenance of an instance itself. The maintenance of the whole member is not included.
    pub(super) fn of_instance(&self, id: &Key) -> Option<&Maintenance> {
        self.of_instances.get(id)
    }

    /// The maintenance of the whole member.
    pub(super) const fn of_member(&self) -> Option<&Maintenance> {
        self.of_member.as_ref()
    }

    /// The maintenance that applies to an instance: its own, else that of the member.
    pub(super) fn applying_to(&self, id: &Key) -> Option<&Maintenance> {
        self.of_instance(id).or(self.of_member())
    }

    /// The instances that have a maintenance of their own.
    #[cfg(test)]
    pub(super) fn instances(&self) -> impl Iterator<Item = &Key> {
        self.of_instances.keys()
    }

    /// When the next maintenance ends by itself, in milliseconds since the Unix epoch.
    pub(super) fn next_end_ms(&self) -> Option<u64> {
        self.of_member.iter().filter_map(|maintenance| maintenance.until_ms).chain(self.ends.next()).min()
    }
}
