//! What decides the health of an entry, whichever agent serves it.

use std::time::Duration;

use super::AgentWrites;
use super::saving::checks_of_clients;
use super::standing_in::is_entry;
use crate::check_state::CheckState;
use crate::checks::{Check, CheckError, Level};
use crate::definition::Origin;
use crate::entry_definition::EntryDefinition;
use crate::registered_instance::{CheckStates, RegisteredInstance};
use crate::rule_keys::HOLDER_ZONE;
use crate::saved::{HolderMaintenance, SavedCheck};
use tidings_core::ledger::{Rank, SharedId};
use tidings_core::own::{InstanceHealth, OwnInstance};
use tidings_core::records::{Host, Instance, Key};

/// What a registration keeps of the entry that it replaces.
#[derive(Default)]
pub(super) struct ReplacedEntry {
    /// `None` unless another agent serves the entry.
    pub(super) checks_elsewhere: Option<Vec<SavedCheck>>,
    pub(super) inherited_maintenance: Option<Box<HolderMaintenance>>,
}

/// The checks that clients give to an entry travel to all members, so that a stand-in can run them.
pub(super) fn check_no_secret(own: &OwnInstance, check: &Check, origin: Origin) -> Result<(), CheckError> {
    if let Some(part) = check.kind.secret_part()
        && origin == Origin::Client
        && is_entry(own)
    {
        return Err(CheckError::SecretOfEntry { id: check.id.chars().take(64).collect(), part });
    }
    Ok(())
}

impl AgentWrites {
    /// Adds what only an entry has to the results of its checks.
    pub(super) fn entry_health(
        &self,
        own: &OwnInstance,
        registration: &RegisteredInstance,
        mut of_checks: InstanceHealth,
    ) -> InstanceHealth {
        let is_stand_in = self.is_stand_in(own);
        if !is_stand_in && own.stated().zone.is_none() {
            of_checks.marks.extend(self.zone.clone().map(|zone| (HOLDER_ZONE, zone)));
        }
        let inherited = &registration.inherited_maintenance;
        let definition = EntryDefinition {
            status: own.stated().status.clone(),
            warning_weight: registration.warning_weight,
            checks: checks_of_clients(&registration.checks),
            holder_maintenance: inherited.clone().or_else(|| self.maintenance_to_pass_on(own)),
            needs_second_opinion: match is_stand_in {
                true => self.needs_second_opinion(own.stated(), registration),
                false => self.has_pending_check(registration),
            },
        };
        InstanceHealth {
            definition: definition.to_json(own.stated()),
            is_stand_in,
            inherited_maintenance: inherited.as_ref().map(|inherited| inherited.maintenance.clone()),
            ..of_checks
        }
    }

    /// Follows the statements and the other replicas of an entry, and the time.
    pub(super) fn reconcile_entry_health(&mut self, key: &Key) {
        let Some((own, registration)) = self.registered(key).filter(|(own, _)| is_entry(own)) else { return };
        if let Some(inherited) = &registration.inherited_maintenance {
            let left_ms = inherited.maintenance.until_ms.map(|until_ms| until_ms.saturating_sub(self.unix_ms()));
            if left_ms == Some(0) || self.maintenance_ended_us(own.stated()) > inherited.after_us {
                self.table.set_inherited_maintenance(key, None);
                self.note_changed(Some(key));
            } else if let Some(left_ms) = left_ms {
                self.ledger.reconcile_at(key, self.now() + Duration::from_millis(left_ms));
            }
        }
        self.update_health(Some(key));
    }

    /// Call this when the zone, the health or the maintenance of the member has changed.
    pub(super) fn update_entry_definitions(&mut self) {
        let entries = self.ids().filter(|id| self.own.get(id).is_some_and(is_entry));
        for id in entries.cloned().collect::<Vec<_>>() {
            self.update_health(Some(&id));
        }
    }

    /// Reads the entry that a registration replaces, so that it has the same result at every agent.
    pub(super) fn replaced_entry(&self, new: &Instance) -> Option<ReplacedEntry> {
        let current = self.ledger.current(&SharedId::of(new)?).filter(|replica| replica.lease.is_none())?;
        let before = current.instance.unpack();
        let definition = EntryDefinition::of(current).filter(|_| before.service == new.service)?;
        // The ledger learns of a replica here only when that is published.
        let is_here = self.registered(&new.id).is_some_and(|(own, _)| Rank::of(own.stated()) >= current.rank);
        let has_stopped = |holder| holder != self.own.me() && !(current.holder == holder && current.is_served());
        let stays = |of: &HolderMaintenance| has_stopped(of.holder) && before.address.host == new.address.host;
        Some(ReplacedEntry {
            checks_elsewhere: (!is_here).then_some(definition.checks),
            inherited_maintenance: definition.holder_maintenance.filter(|maintenance| stays(maintenance)),
        })
    }

    /// A machine is often shut down during its maintenance, and its own entries must get no calls then.
    fn maintenance_to_pass_on(&self, own: &OwnInstance) -> Option<Box<HolderMaintenance>> {
        let maintenance = self.own.member_maintenance()?.clone();
        let entry = own.stated();
        let is_on_this_machine = entry.address.host.is_wildcard() || entry.address.host == Host::Ip(self.own.address());
        let after_us = self.maintenance_ended_us(entry).max(Rank::of(entry).time_us);
        (is_on_this_machine && !self.is_stand_in(own))
            .then(|| Box::new(HolderMaintenance { holder: self.own.me(), maintenance, after_us }))
    }

    /// A check that the stand-in runs itself may fail only from there. The second stand-in is junior to the first, and
    /// asks for no third.
    fn needs_second_opinion(&self, entry: &Instance, registration: &RegisteredInstance) -> bool {
        let mut run_here = registration.checks.values().filter(|state| state.check.kind.runs_at_interval());
        run_here.any(|state| state.level() == Level::Critical)
            && SharedId::of(entry).is_some_and(|id| !self.ledger.has_served_senior(&id, entry))
    }

    /// A holder that has just started must not take the entry from a stand-in that knows it to be healthy.
    fn has_pending_check(&self, registration: &RegisteredInstance) -> bool {
        let is_pending = |checks: &CheckStates| checks.values().any(CheckState::is_pending);
        is_pending(&registration.checks) || self.table.checks_of(None).is_some_and(is_pending)
    }

    fn maintenance_ended_us(&self, entry: &Instance) -> u64 {
        SharedId::of(entry).map_or(0, |id| self.ledger.maintenance_ended_us(&id))
    }
}
