//! An instance registered at this agent, with its checks and the status that follows from them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::check_state::CheckState;
use super::external_node::ExternalNode;
use super::maintenance::Maintenance;
use super::service_definition::Origin;
use crate::checks::Level;
use crate::formats::consul_original::ConsulOriginal;
use tidings_core::ledger::IdSpace;
use tidings_core::records::{Instance, InstanceStatus};
use tidings_core::time::Time;

/// A registered instance with its checks.
#[derive(Clone, Debug)]
pub(super) struct RegisteredInstance {
    /// The instance as it was registered, before checks and maintenance are applied.
    pub(super) stated: Instance,
    pub(super) origin: Origin,
    pub(super) external: Option<ExternalNode>,
    pub(super) warning_weight: Option<u32>,
    pub(super) checks: BTreeMap<Arc<str>, CheckState>,
    /// Number of this registration. A drain that began with an earlier registration of the same id does not withdraw
    /// this instance.
    pub(super) serial: u64,
    pub(super) is_draining: bool,
    /// Whether there was a moment at which no check of the instance or the member was critical. This ends the status
    /// `starting`.
    pub(super) has_started: bool,
}

impl RegisteredInstance {
    /// Replaces what the instance states about itself. The time of its registration stays.
    pub(super) fn restate(&mut self, mut instance: Instance) {
        if instance.status != self.stated.status {
            self.has_started = false;
        }
        instance.registered_at = self.stated.registered_at;
        self.stated = instance;
    }

    /// Marks the instance as started if it has checks, and neither its checks nor those of the member are critical.
    /// `members` is the worst level of the member's checks.
    pub(super) fn note_started(&mut self, members: Level) {
        self.has_started |= self.health_checks().next().is_some() && self.worst_level(members) != Level::Critical;
    }

    pub(super) fn is_shared(&self) -> bool {
        IdSpace::of(&self.stated).is_some()
    }

    /// Whether its record must keep room for the metadata of a lease or a move.
    pub(super) fn needs_room(&self) -> bool {
        (self.is_shared() && self.external.is_none()) || self.checks.values().any(|state| state.check.is_lease)
    }

    pub(super) fn is_lease_expired(&self) -> bool {
        self.checks.values().any(|state| state.check.is_lease && state.level() == Level::Critical)
    }

    /// Whether one of its checks has been critical for too long.
    pub(super) fn is_critical_too_long(&self, now: Time) -> bool {
        self.deregister_at().is_some_and(|at| at <= now)
    }

    /// When the instance must be withdrawn if its critical checks stay critical; `None` if they have no time limit.
    pub(super) fn deregister_at(&self) -> Option<Time> {
        self.checks.values().filter_map(CheckState::deregister_at).min()
    }

    /// The instance as it must be published, with its effective status. `maintenance` is the maintenance that applies
    /// to the instance, and `members` is the worst level of the member's checks.
    pub(super) fn effective(&self, maintenance: Option<&Maintenance>, members: Level) -> Instance {
        let mut instance = self.stated.clone();
        instance.status = self.status(maintenance, members);
        if self.is_lease_expired() {
            let otherwise = std::mem::replace(&mut instance.status, InstanceStatus::Critical);
            return instance.with_meta(Instance::LEASE_EXPIRED, otherwise.as_str());
        }
        if let Some(weight) = self.warning_weight {
            ConsulOriginal::add_warning_weight(&mut instance, weight);
            if instance.status == InstanceStatus::Warning {
                instance.weight = weight;
            }
        }
        instance
    }

    /// The effective status. It is the first of these that applies: draining, maintenance, starting, and then the worst
    /// of the levels of its checks, the member's checks and its own status.
    fn status(&self, maintenance: Option<&Maintenance>, members: Level) -> InstanceStatus {
        if self.is_draining || self.stated.status == InstanceStatus::Draining {
            return InstanceStatus::Draining;
        }
        if let Some(maintenance) = maintenance {
            return InstanceStatus::Maintenance(Arc::clone(&maintenance.reason));
        }
        let own = match &self.stated.status {
            InstanceStatus::Maintenance(reason) => return InstanceStatus::Maintenance(Arc::clone(reason)),
            InstanceStatus::Starting if !self.has_started => return InstanceStatus::Starting,
            InstanceStatus::Warning => Level::Warning,
            InstanceStatus::Critical => Level::Critical,
            _ => Level::Passing,
        };
        match self.worst_level(members).max(own) {
            Level::Passing => InstanceStatus::Passing,
            Level::Warning => InstanceStatus::Warning,
            Level::Critical => InstanceStatus::Critical,
        }
    }

    fn worst_level(&self, members: Level) -> Level {
        self.health_checks().map(CheckState::level).fold(members, Level::max)
    }

    /// The checks without the lease. A lease says that the program runs, not that it is ready or healthy.
    fn health_checks(&self) -> impl Iterator<Item = &CheckState> {
        self.checks.values().filter(|state| !state.check.is_lease)
    }
}
