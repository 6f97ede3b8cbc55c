//! Takes back the registrations of clients that could not be saved. Such a registration is not published before its
//! save, so no other member has seen it.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::AgentWrites;
use super::access::MAPPING_GROUP;
use crate::checks::Check;
use crate::definition::{Origin, ServiceDefinition};
use crate::error::LocalServiceError;
use crate::registered_instance::{CheckStates, RegisteredInstance};
use tidings_core::own::{FieldChange, OwnInstance};
use tidings_core::records::Key;

/// What an id had before its first unsaved registration.
#[derive(Debug)]
enum Earlier {
    Nothing,
    Instance(Box<(OwnInstance, RegisteredInstance)>),
    MemberChecks(CheckStates),
}

#[derive(Default, Debug)]
pub(super) struct Undoing {
    /// For the registrations in the save that has begun.
    running: BTreeMap<Key, Earlier>,
    next: BTreeMap<Key, Earlier>,
    /// Why the agent has no data directory, if it should have one.
    lacks_directory: Option<Arc<str>>,
}

impl Undoing {
    pub(super) fn begin_save(&mut self) {
        self.running = std::mem::take(&mut self.next);
    }

    pub(super) fn end_save(&mut self) {
        self.running.clear();
    }

    /// A removal holds, whatever becomes of the registration before it.
    pub(super) fn note_removal(&mut self, id: &Key) {
        self.running.remove(id);
        self.next.remove(id);
    }

    /// So does an operator's change.
    pub(super) fn note_change(&mut self, id: &Key, change: &FieldChange) {
        for earlier in self.of(id) {
            if let Earlier::Instance(earlier) = earlier {
                earlier.0.set(change.clone());
            }
        }
    }

    /// An instance whose drain has ended meanwhile does not come back.
    pub(super) fn note_drain_end(&mut self, id: &Key, serial: u64) {
        for earlier in self.of(id) {
            if matches!(earlier, Earlier::Instance(one) if one.0.serial == serial && one.0.changes.is_draining) {
                *earlier = Earlier::Nothing;
            }
        }
    }

    /// The removal of a check holds too.
    pub(super) fn note_check_removal(&mut self, id: &Key, check: &str) {
        for earlier in self.of(id) {
            match earlier {
                Earlier::Nothing => {}
                Earlier::Instance(earlier) => drop(earlier.1.checks.remove(check)),
                Earlier::MemberChecks(checks) => drop(checks.remove(check)),
            }
        }
    }

    fn of(&mut self, id: &Key) -> impl Iterator<Item = &mut Earlier> {
        self.running.get_mut(id).into_iter().chain(self.next.get_mut(id))
    }
}

/// Whether only the data directory brings this registration back after a restart. A program registers its instances at
/// each start, and so does a client with a lease or a connection. Dubbo's mapping is learned from such instances.
pub(super) fn needs_save(definition: &ServiceDefinition) -> bool {
    let is_renewed = |check: &Check| check.is_lease || check.is_of_connection();
    definition.origin == Origin::Client
        && !definition.checks.iter().any(is_renewed)
        && definition.instance.group.as_deref() != Some(MAPPING_GROUP)
}

/// # Registrations that cannot be saved
impl AgentWrites {
    /// From now on, refuses the registrations that a restart would lose. For an agent without a data directory.
    pub fn refuse_unsaved(&mut self, why: Arc<str>) {
        self.undoing.lacks_directory = Some(why);
    }

    /// Why this agent refuses the registrations that a restart would lose.
    pub const fn why_no_directory(&self) -> Option<&Arc<str>> {
        self.undoing.lacks_directory.as_ref()
    }

    pub(super) fn check_can_save(&self) -> Result<(), LocalServiceError> {
        self.why_no_directory().map_or(Ok(()), |why| Err(LocalServiceError::NoDataDirectory { why: Arc::clone(why) }))
    }

    /// Call this before a registration changes an instance, or with [`Key::MEMBER`] the checks of the member.
    pub(super) fn prepare_undo(&mut self, id: &Key) {
        if !self.has_disk() || self.undoing.next.contains_key(id) {
            return;
        }
        let earlier = match self.registered(id) {
            Some((own, registration)) => Earlier::Instance(Box::new((own.clone(), registration.clone()))),
            None if id.is_member() => Earlier::MemberChecks(self.table.checks_of(None).cloned().unwrap_or_default()),
            None => Earlier::Nothing,
        };
        self.undoing.next.insert(id.clone(), earlier);
    }

    /// A later registration that needs no save stays.
    pub(super) fn cancel_undo(&mut self, id: &Key) {
        self.undoing.note_removal(id);
    }

    /// Returns whether there was anything to take back.
    pub(super) fn undo_unsaved(&mut self) -> bool {
        let mut all = std::mem::take(&mut self.undoing.next);
        all.append(&mut self.undoing.running);
        let has_any = !all.is_empty();
        // The new ids come first, because they may hold the id of an earlier check.
        let mut all: Vec<_> = all.into_iter().collect();
        all.sort_by_key(|(_, earlier)| !matches!(earlier, Earlier::Nothing));
        for (id, earlier) in all {
            match earlier {
                Earlier::Nothing => self.remove_instance(&id),
                Earlier::Instance(earlier) => self.put_back(earlier.0, earlier.1),
                Earlier::MemberChecks(checks) => self.put_back_member_checks(checks),
            }
        }
        has_any
    }

    fn put_back(&mut self, mut own: OwnInstance, mut registration: RegisteredInstance) {
        let id = own.stated().id.clone();
        if let Some(present) = self.own.get(&id).filter(|present| present.changes.is_draining) {
            (own.changes.is_draining, own.serial) = (true, present.serial);
        }
        registration.checks = self.with_later_results(Some(&id), registration.checks);
        self.replace_registration(&id, Some(registration));
        self.put(own);
        if let Some(replica) = self.shared_replica(&id) {
            let action = self.ledger.reconcile(&replica);
            self.apply_action(&id, action);
        }
    }

    fn put_back_member_checks(&mut self, checks: CheckStates) {
        let checks = self.with_later_results(None, checks);
        let present: Vec<_> = self.table.checks_of(None).into_iter().flat_map(CheckStates::keys).cloned().collect();
        for id in present {
            self.table.remove_check(&id);
            self.checking.note_redefined(&id);
        }
        checks.into_values().for_each(|check| self.table.insert_check(None, check));
        self.note_changed(None);
        self.update_health(None);
    }

    fn with_later_results(&self, of: Option<&Key>, mut checks: CheckStates) -> CheckStates {
        checks.retain(|id, _| self.owner_of_check(id).is_none_or(|owner| owner == of));
        for (id, earlier) in &mut checks {
            if let Some(present) = self.table.check(id).filter(|present| present.check == earlier.check) {
                *earlier = present.clone();
            }
        }
        checks
    }
}
