//! What goes to the data directory, and what must wait for it.
//!
//! Other members act on a replica or a statement at once: they drop what it replaces. No crash could take that back, so
//! the agent publishes either only after its save. So it does with a registration that a failed save would undo. All
//! other writes are published and saved side by side, and so is what a statement does to the agent's own replica.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::AgentWrites;
use crate::check_state::CheckState;
use crate::definition::Origin;
use crate::error::LocalServiceError;
use crate::ledger::SavedStatement;
use crate::registered_instance::CheckStates;
use crate::saved::{SavedCheck, SavedInstance, SavedLevel, SavedWildcards};
use tidings_core::ledger::{LedgerPage, Rank};
use tidings_core::own::OwnerKind;
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;

/// Delay before something is saved that no client waits for. Levels of many checks often change together.
const SAVE_AFTER: Duration = Duration::from_millis(200);

/// Delay before saving is tried again after a failure, unless a write comes first.
const SAVE_RETRY_AFTER: Duration = Duration::from_secs(10);

/// The rows that have changed since the last save, by key. `None` removes one.
///
/// Commit the journals in the order of these fields. After a crash between two of them, a start derives the changes of
/// the instances from the journals before.
#[derive(Debug)]
pub struct SaveBatch {
    /// The entries that are [withheld](AgentWrites::withheld).
    pub withheld: Vec<(Key, Option<SavedInstance>)>,
    /// The statements about shared instances.
    pub statements: Vec<(String, Option<SavedStatement>)>,
    /// The instances.
    pub instances: Vec<(Key, Option<SavedInstance>)>,
    /// The levels of the program's checks; `None` if they can wait. So a start with thousands of configured services
    /// does not wait for the disk thousands of times.
    pub levels: Option<Vec<(Arc<str>, Option<SavedLevel>)>>,
}

#[derive(Default, Debug)]
pub(super) struct Saving {
    has_disk: bool,
    /// Is incremented by each change that a client may wait for.
    revision: u64,
    durable_revision: u64,
    /// The outdated rows. [`Key::MEMBER`] stands for the member.
    instances: BTreeSet<Key>,
    levels: BTreeSet<Arc<str>>,
    due_at: Option<Time>,
    /// Whether the disk may have a level that the start has rejected, and no save of it has begun.
    has_outdated_levels: bool,
    /// The instances whose publication waits for the next save.
    deferred_records: BTreeSet<Key>,
    /// Whether all pages wait for the next save, because a client may have added a statement to them.
    defers_pages: bool,
    running: Option<RunningSave>,
    saved_pages: Vec<LedgerPage>,
}

/// A save that has begun, with what is published at its end. Later writes may have changed those records again.
#[derive(Default, Debug)]
struct RunningSave {
    revision: u64,
    records: BTreeMap<Key, Arc<Instance>>,
    pages: Option<Vec<LedgerPage>>,
    replaces_outdated_levels: bool,
}

impl Saving {
    pub(super) fn new(has_disk: bool) -> Self {
        Self { has_disk, ..Self::default() }
    }

    pub(super) const fn revision(&self) -> u64 {
        self.revision
    }

    pub(super) const fn is_durable(&self, revision: u64) -> bool {
        revision <= self.durable_revision
    }

    /// Notes that the row of an instance is outdated, or with `None` that of the member.
    pub(super) fn note_row(&mut self, id: Option<&Key>) {
        if self.has_disk {
            self.instances.insert(id.cloned().unwrap_or_else(Key::member));
            self.revision += 1;
        }
    }

    /// Notes that the row of a check in the journal of levels is outdated.
    pub(super) fn note_level(&mut self, id: &Arc<str>, now: Time) {
        if self.has_disk {
            self.levels.insert(Arc::clone(id));
            self.save_soon(now);
        }
    }

    pub(super) fn note_outdated_level(&mut self, now: Time) {
        self.has_outdated_levels = true;
        self.save_soon(now);
    }

    pub(super) fn has_outdated_levels(&self) -> bool {
        self.has_outdated_levels || self.running.as_ref().is_some_and(|running| running.replaces_outdated_levels)
    }

    pub(super) fn note_withheld(&mut self, now: Time) {
        self.revision += 1;
        self.save_soon(now);
    }

    /// Notes that a client may have added a statement.
    pub(super) fn note_statement(&mut self) {
        self.defers_pages |= self.has_disk;
        self.revision += u64::from(self.has_disk);
    }

    pub(super) fn defers_record(&self, id: &Key) -> bool {
        self.deferred_records.contains(id)
            || self.running.as_ref().is_some_and(|running| running.records.contains_key(id))
    }

    pub(super) fn cancel_deferral(&mut self, id: &Key) {
        self.deferred_records.remove(id);
        if let Some(running) = &mut self.running {
            running.records.remove(id);
        }
    }

    pub(super) fn save_soon(&mut self, now: Time) {
        if self.has_disk && self.due_at.is_none_or(|at| at > now + SAVE_AFTER) {
            self.due_at = Some(now + SAVE_AFTER);
        }
    }

    pub(super) fn has_saved_pages(&self) -> bool {
        !self.saved_pages.is_empty()
    }

    pub(super) fn next_wake(&self, now: Time) -> Option<Time> {
        self.due_at.filter(|at| *at > now)
    }

    pub(super) fn defers_anything(&self) -> bool {
        self.are_pages_deferred() || self.has_saved_pages()
    }

    fn are_pages_deferred(&self) -> bool {
        self.defers_pages || self.running.as_ref().is_some_and(|running| running.pages.is_some())
    }
}

/// # Saving
impl AgentWrites {
    /// Whether the agent has a data directory.
    pub const fn has_disk(&self) -> bool {
        self.saving.has_disk
    }

    /// Whether to [begin a save](Self::begin_save) now.
    pub fn is_save_due(&self) -> bool {
        // The changes of replicas that follow from a statement are saved together with it.
        let is_awaited =
            self.answers.waits_for_save() || (self.saving.defers_pages && !self.answers.waits_for_reconciliation());
        !self.is_saving() && (is_awaited || self.saving.due_at.is_some_and(|at| at <= self.now()))
    }

    /// Whether a save has begun, and has not ended.
    pub const fn is_saving(&self) -> bool {
        self.saving.running.is_some()
    }

    /// Returns what to write. Then call [`end_save`](Self::end_save) or [`fail_save`](Self::fail_save). The journals
    /// must keep rows that they could not write, because no later batch has them again.
    pub fn begin_save(&mut self) -> SaveBatch {
        let records = std::mem::take(&mut self.saving.deferred_records).into_iter();
        let now = self.now();
        let has_levels = self.saving.due_at.take_if(|at| *at <= now).is_some();
        self.saving.running = Some(RunningSave {
            revision: self.saving.revision,
            records: records.filter_map(|id| self.published(&id).map(|record| (id, record))).collect(),
            pages: std::mem::take(&mut self.saving.defers_pages).then(|| self.ledger.take_due_pages()),
            replaces_outdated_levels: has_levels && std::mem::take(&mut self.saving.has_outdated_levels),
        });
        self.undoing.begin_save();
        SaveBatch {
            withheld: self.withholding.take_unsaved(),
            statements: self.ledger.take_unsaved(),
            instances: self.take_outdated_rows(),
            levels: has_levels.then(|| self.take_levels()),
        }
    }

    /// The rows of the instances that have changed since they were last taken. The end of a run must write them: the
    /// journal may still hold a registration that was taken back.
    pub fn take_outdated_rows(&mut self) -> Vec<(Key, Option<SavedInstance>)> {
        let ids = std::mem::take(&mut self.saving.instances);
        ids.into_iter().map(|id| (id.clone(), self.saved_row(&id))).collect()
    }

    /// Notes that the last batch is durable, with all before it.
    pub fn end_save(&mut self) {
        if let Some(running) = &self.saving.running {
            self.saving.durable_revision = running.revision;
        }
        self.undoing.end_save();
        self.counts.saves += 1;
        self.counts.unsaved = 0;
        self.publish_deferred();
        self.advance();
    }

    /// Notes that the disk has failed, whether a save had begun or not. The registrations that a restart would lose
    /// are taken back. All other writes hold, and get `failure` as their answer if a client must know.
    pub fn fail_save(&mut self, failure: &dyn Fn() -> LocalServiceError) {
        self.retry_save_later();
        if self.undo_unsaved() {
            // A write that has only timed out may yet reach the disk.
            self.saving.save_soon(self.now());
        }
        self.saving.defers_pages = false;
        for id in &std::mem::take(&mut self.saving.deferred_records) {
            self.own.release(id, None);
        }
        self.publish_deferred();
        self.end_wait_for_save(failure);
        self.advance();
    }

    /// Notes that something could not be written. By itself this fails no write, so it is enough for the levels.
    pub fn retry_save_later(&mut self) {
        self.counts.saves_failed += 1;
        self.counts.unsaved = 1;
        self.saving.has_outdated_levels = true;
        self.saving.due_at = Some(self.now() + SAVE_RETRY_AFTER);
    }

    /// Keeps a replica, and the statements that came with it, from being published before they are saved.
    pub(super) fn defer_until_saved(&mut self, id: &Key) {
        self.saving.note_statement();
        self.hold_until_saved(id);
    }

    pub(super) fn hold_until_saved(&mut self, id: &Key) {
        if self.saving.has_disk {
            self.own.hold(id);
            self.saving.deferred_records.insert(id.clone());
        }
    }

    /// The pages that the node must publish now.
    pub(super) fn take_pages(&mut self) -> Vec<LedgerPage> {
        let mut pages = std::mem::take(&mut self.saving.saved_pages);
        if !self.saving.are_pages_deferred() {
            pages.extend(self.ledger.take_due_pages());
        }
        pages
    }

    pub(super) fn next_pages_at(&self) -> Option<Time> {
        match self.saving.has_saved_pages() {
            true => Some(Time::ZERO),
            false => self.ledger.next_publication().filter(|_| !self.saving.are_pages_deferred()),
        }
    }

    /// What the data directory must hold about an instance, or about the member; `None` if nothing.
    pub(super) fn saved_row(&self, id: &Key) -> Option<SavedInstance> {
        let mut saved = SavedInstance { id: id.clone(), ..SavedInstance::member() };
        saved.checks = match self.table.checks_of(Some(id).filter(|id| !id.is_member())) {
            Some(checks) => checks_of_clients(checks),
            None => self.restoring.waiting_checks(id).iter().map(CheckState::to_saved).collect(),
        };
        saved.own_status = self.changed_statuses.get(id).cloned().map(Box::new);
        let is_of_program = self.own.get(id).is_some_and(|own| own.owner == OwnerKind::Program);
        if id.is_member() {
            saved.maintenance = self.own.member_maintenance().cloned();
            saved.is_of_machine = self.machine_maintenance().is_some();
            saved.guests.clone_from(&self.guests);
        } else if let Some(changes) = self.own.changes_of(id).filter(|_| !is_of_program) {
            saved.maintenance = changes.maintenance.clone();
            saved.set_weight = changes.weight;
        }
        if let Some((own, registration)) =
            self.registered(id).filter(|(_, registration)| registration.origin == Origin::Client)
        {
            let instance = Instance::clone(own.stated()).with_weight(own.weight()).published_at(self.own.address());
            saved.instance = Some(Rank::without_holder_mark(instance));
            saved.wildcards = Some(SavedWildcards::of(own.stated())).filter(SavedWildcards::has_any);
            saved.external = registration.external.clone();
            saved.warning_weight = registration.warning_weight;
            saved.inherited_maintenance.clone_from(&registration.inherited_maintenance);
            saved.is_drained = registration.is_drained;
            saved.has_default_check = registration.has_default_check;
            saved.has_statements = own.is_shared();
        }
        (!saved.is_empty()).then_some(saved)
    }

    fn publish_deferred(&mut self) {
        let RunningSave { records, pages, .. } = self.saving.running.take().unwrap_or_default();
        for (id, record) in records {
            self.own.release(&id, self.saving.deferred_records.contains(&id).then_some(record));
        }
        self.saving.saved_pages.extend(pages.into_iter().flatten());
    }

    /// The levels of other checks are saved with their definitions.
    fn take_levels(&mut self) -> Vec<(Arc<str>, Option<SavedLevel>)> {
        let ids = std::mem::take(&mut self.saving.levels);
        let of_program = |id: &str| self.table.check(id).filter(|check| check.origin == Origin::Program);
        ids.into_iter().map(|id| (Arc::clone(&id), of_program(&id).map(CheckState::to_saved_level))).collect()
    }
}

pub(super) fn checks_of_clients(checks: &CheckStates) -> Vec<SavedCheck> {
    checks.values().filter(|check| check.origin == Origin::Client).map(CheckState::to_saved).collect()
}
