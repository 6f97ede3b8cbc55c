//! Registers again what the data directory holds.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::answers::Promise;
use super::{AgentWrites, WriteTicket};
use crate::SERVICES_LOG;
use crate::check_state::CheckState;
use crate::definition::Origin;
use crate::last_run::Absence;
use crate::ledger::SavedStatement;
use crate::registered_instance::RegisteredInstance;
use crate::saved::{SavedCheck, SavedInstance, SavedLevel};
use tidings_core::collect::CollectTree as _;
use tidings_core::ledger::{IdSpace, Rank, WeightOverride};
use tidings_core::own::{CHANGES_PER_TURN, OperatorChanges, OwnerKind};
use tidings_core::records::Key;
use tidings_core::time::Time;

/// The content of the journals at a start.
#[derive(Default, Debug)]
pub struct SavedFiles {
    /// The rows of instances, and that of the member.
    pub instances: Vec<SavedInstance>,
    /// The statements about shared instances.
    pub statements: Vec<SavedStatement>,
    /// The levels of the program's checks.
    pub levels: Vec<SavedLevel>,
    /// The withheld entries.
    pub withheld: Vec<SavedInstance>,
    /// The number of rows that were damaged.
    pub lost: u64,
    /// Decides which of the saved levels still hold.
    pub absence: Absence,
}

/// What was saved, and is not in use yet.
#[derive(Default, Debug)]
pub(super) struct Restoring {
    /// The last one comes first.
    instances: Vec<SavedInstance>,
    /// The clients' checks of instances that the program has not registered again since the start.
    pub(super) checks: BTreeMap<Key, Vec<CheckState>>,
    /// The levels of checks that the program has not defined again since the start, by check id.
    pub(super) levels: BTreeMap<Arc<str>, SavedLevel>,
    absence: Absence,
    /// When the data directory was read.
    pub(super) began_at: Time,
}

impl Restoring {
    pub(super) fn waiting_checks(&self, id: &Key) -> &[CheckState] {
        self.checks.get(id).map_or(&[], Vec::as_slice)
    }
}

/// # The start
impl AgentWrites {
    /// Registers the next few saved instances. After the last one, returns the ticket for the publication of all.
    pub fn restore_next(&mut self) -> Option<WriteTicket> {
        for _ in 0..CHANGES_PER_TURN {
            let Some(saved) = self.restoring.instances.pop() else {
                self.restoring.instances.shrink_to_fit();
                self.ledger.end_restore();
                return Some(self.answer_after_publication(Promise::default()));
            };
            self.restore_instance(saved);
        }
        None
    }

    /// Discards the saved levels of the program's checks that it has not defined again since the start. Until then,
    /// such a check starts with the level that it had before the restart.
    pub fn discard_saved_levels(&mut self) {
        for id in std::mem::take(&mut self.restoring.levels).keys() {
            self.saving.note_level(id, self.now());
        }
    }

    /// Whether the data directory has no level left that this start has rejected, or may yet reject. Only then may the
    /// agent note its [run](crate::last_run). After a crash, the next start would otherwise trust those levels.
    pub fn has_replaced_outdated_levels(&self) -> bool {
        self.restoring.levels.is_empty() && !self.saving.has_outdated_levels()
    }

    /// Takes in the statements and the withheld entries that were set aside. Their instances come afterwards.
    pub fn release_statements(&mut self, statements: Vec<SavedStatement>, withheld: Vec<SavedInstance>) -> WriteTicket {
        self.ledger.restore_released(statements);
        // The other agents' version vectors show whether this one has missed removals.
        self.has_read_headers = false;
        for row in withheld {
            self.set_withheld(&row.id.clone(), Some(row));
        }
        self.answer_after_save(Promise::default())
    }

    /// Registers again the shared instances that were set aside, unless a client has registered their ids since.
    pub fn release_instances(&mut self, rows: &[SavedInstance]) -> WriteTicket {
        // Nothing says how old their levels are.
        let absence = std::mem::replace(&mut self.restoring.absence, Absence::Reboot);
        for row in rows {
            if self.registered(&row.id).is_none() {
                self.restore_instance(row.clone());
                self.saving.note_row(Some(&row.id));
            }
        }
        self.restoring.absence = absence;
        self.answer_after_save(Promise::default())
    }

    /// The member comes first, because its checks and its maintenance count for each instance.
    pub(super) fn begin_restore(&mut self, saved: SavedFiles) {
        self.counts.entries_lost = saved.lost;
        self.restoring.absence = saved.absence;
        self.restoring.began_at = self.now();
        self.withholding.unlogged = saved.withheld.first().map(|row| row.id.clone());
        self.withholding.entries = saved.withheld.into_iter().map(|row| (row.id.clone(), row)).collect_tree();
        self.restoring.levels = saved.levels.into_iter().map(|saved| (Arc::clone(&saved.id), saved)).collect_tree();
        let (of_member, of_instances): (Vec<_>, _) =
            saved.instances.into_iter().rev().partition(|one| one.id.is_member());
        self.restoring.instances = of_instances;
        for saved in of_member {
            for saved in saved.checks {
                let check = self.check_from_disk(&Key::member(), saved);
                self.checking.note_redefined(&check.check.id);
                self.table.insert_check(None, check);
            }
            self.own.set_member_maintenance(saved.maintenance);
            self.maintains_machine = saved.is_of_machine;
            self.guests = saved.guests;
            self.update_health(None);
        }
    }

    pub(super) fn restored_check(&mut self, saved: SavedCheck) -> CheckState {
        CheckState::restored(saved, self.next_serial(), self.check_time())
    }

    /// Gives a check of the program the level that it had before the start, if that still holds.
    pub(super) fn resume_check(&mut self, state: &mut CheckState) {
        let Some(saved) = self.restoring.levels.get(&state.check.id) else { return };
        state.resume(saved, self.check_time());
        if state.start_after(self.restoring.absence, self.unix_ms()) {
            self.saving.note_outdated_level(self.now());
        }
    }

    fn check_from_disk(&mut self, row: &Key, saved: SavedCheck) -> CheckState {
        let mut state = self.restored_check(saved);
        if state.start_after(self.restoring.absence, self.unix_ms()) {
            self.saving.note_row(Some(row));
            self.saving.note_outdated_level(self.now());
        }
        state
    }

    fn restore_instance(&mut self, saved: SavedInstance) {
        let SavedInstance { id, instance, wildcards, external, warning_weight, mut checks, has_statements, .. } = saved;
        checks.retain(|saved| self.default_checks.restores(&saved.check));
        let mut changes =
            OperatorChanges { weight: saved.set_weight, maintenance: saved.maintenance, ..OperatorChanges::default() };
        changes.is_draining = saved.is_drained;
        let checks: Vec<_> = checks.into_iter().map(|saved| self.check_from_disk(&id, saved)).collect();
        let Some(instance) = instance else {
            self.own.restore_changes(&id, changes);
            self.changed_statuses.extend(saved.own_status.map(|changed| (id.clone(), *changed)));
            self.restoring.checks.insert(id, checks);
            return;
        };
        if self.own.get(&id).is_some_and(|own| own.is_claimed && own.owner == OwnerKind::Program) {
            tracing::warn!(target: SERVICES_LOG, %id, "a saved instance is not published: the program has its id");
            return;
        }
        let mut stated = wildcards.unwrap_or_default().restore(instance).with_id(id.as_str());
        if let Some(set) = &mut changes.weight {
            *set = WeightOverride { weight: std::mem::replace(&mut stated.weight, set.instead_of), ..*set };
        }
        // With a new time, a replica would replace the one that its client has registered elsewhere since.
        let is_replica = IdSpace::of(&stated).is_some() || external.is_some();
        if !is_replica || stated.registered_at == 0 {
            stated.registered_at = self.unix_ms();
        }
        if is_replica {
            // A row without a rank gets that of its time.
            Rank::of(&stated).write(&mut stated);
        }
        let checks = checks.into_iter().map(|state| (Arc::clone(&state.check.id), state));
        let registration = RegisteredInstance {
            checks: checks.collect_tree(),
            origin: Origin::Client,
            external,
            warning_weight,
            has_default_check: saved.has_default_check,
            is_drained: saved.is_drained,
            inherited_maintenance: saved.inherited_maintenance,
        };
        let serial = self.next_serial();
        let mut own = self.own.successor(Arc::new(stated), OwnerKind::Agent, serial);
        own.changes = changes;
        self.replace_registration(&id, Some(registration));
        self.put(own);
        if let Some(replica) = self.shared_replica(&id) {
            let action = match has_statements {
                true => self.ledger.restore(&replica),
                false => self.ledger.restore_without_statements(&replica),
            };
            self.apply_action(&id, action);
        }
    }
}
