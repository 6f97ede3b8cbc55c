//! What an agent saves of the ledger: statements, the entries of other agents, what it has seen, and its clock.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::AgentLedger;
use super::reconciling::ReplicaAction;
use tidings_core::journal::JournalEntry;
use tidings_core::ledger::{
    LearnedFrom, Rank, RankedStatement, Retention, SharedId, StatementSlot, SyncState, VersionVector,
};
use tidings_core::membership::NodeId;
use tidings_core::records::Instance;

/// The keys of the rows with the [`SavedClock`] and the [`SavedSyncState`].
const CLOCK_KEY: &str = "clock";
const SYNC_STATE_KEY: &str = "contact";

/// A smaller lead of the hybrid logical clock over the wall clock is not saved.
const LEAD_MIN_US: u64 = 1_000_000;

/// The most that a saved lead moves the hybrid logical clock on. A wall clock that was far behind may be right at the
/// start.
const STOP_COUNTED_MAX_US: u64 = 30 * 24 * 3_600 * 1_000_000;

/// A row of the journal of statements.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
pub struct SavedStatement {
    key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    statement: Option<RankedStatement>,
    /// When the statement's retention began. A derived one has the rank of a registration, which may be much older.
    #[serde(skip_serializing_if = "Option::is_none")]
    kept_since_us: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    clock: Option<SavedClock>,
    #[serde(rename = "copy", skip_serializing_if = "Option::is_none")]
    replica: Option<Box<SavedReplica>>,
    #[serde(rename = "contact", skip_serializing_if = "Option::is_none")]
    sync: Option<SavedSyncState>,
}

impl JournalEntry for SavedStatement {
    fn key(&self) -> &str {
        &self.key
    }
}

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
struct SavedClock {
    time_us: u64,
    horizons_us: [u64; 2],
    /// The time of the latest statement that the agent has found on a page of another one.
    informed_until_us: u64,
    /// How far the hybrid logical clock was ahead of the wall clock. With that, it goes on while the agent is stopped.
    #[serde(skip_serializing_if = "Option::is_none")]
    lead_us: Option<u64>,
}

/// Another agent's replica of an instance without a lease.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct SavedReplica {
    holder: NodeId,
    instance: Instance,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct SavedSyncState {
    own: SyncState,
    /// The writes that do not count as seen yet.
    recent: VersionVector,
}

/// What is not saved yet.
#[derive(Default, Debug)]
pub(crate) struct Saving {
    unsaved: BTreeSet<StatementSlot>,
    unsaved_entries: BTreeSet<SharedId>,
    is_clock_unsaved: bool,
    is_sync_state_saved: bool,
    saved_lead_us: u64,
    has_registered: bool,
    /// The ranks of the operators' changes that were in the journal at the start, until the replicas are restored.
    pub(super) restored_changes: BTreeSet<Rank>,
}

impl AgentLedger {
    /// Takes in the content of a journal.
    pub(super) fn restore_statements(&mut self, mut saved: Vec<SavedStatement>) {
        let clock = saved.iter().find_map(|row| row.clock);
        if let Some(clock) = clock {
            self.restore_clock(clock);
        }
        if let Some(SavedSyncState { own, recent }) = saved.iter_mut().find_map(|row| row.sync.take()) {
            self.sync.own = own;
            self.sync.recent[0] = recent;
            self.unconfirmed.has_saved_vector = true;
        }
        let joined_with: Vec<_> = self.ledger.store.after(None).map(|kept| kept.statement.slot()).collect();
        for slot in &joined_with {
            self.note_unsaved(slot);
            self.follow_statement(slot);
        }
        for row in saved {
            if let Some(SavedReplica { holder, instance }) = row.replica.map(|replica| *replica) {
                self.ledger.remember(holder, &instance);
                if let Some(id) = SharedId::of(&instance) {
                    self.entries.note_known(id, Some(Arc::new(instance.clone()).into()));
                }
            }
            let Some(statement) = row.statement else { continue };
            let kept_since_us = row.kept_since_us.unwrap_or(statement.rank.time_us);
            // The time without this agent does not count. All agents may have been stopped.
            let age_us = clock.map_or(0, |clock| clock.time_us.saturating_sub(kept_since_us));
            self.note_unsaved(&statement.slot());
            self.saving.restored_changes.extend(statement.claim.is_change().then_some(statement.rank));
            self.role().learn(statement, LearnedFrom::Disk, Duration::from_micros(age_us));
        }
        self.recheck_unconfirmed();
        self.ledger.show_all_again();
        self.ledger.run_gc_soon();
    }

    /// Takes in a journal that was set aside, as a start would, and saves its content in the present one.
    pub(crate) fn restore_released(&mut self, saved: Vec<SavedStatement>) {
        let copies = saved.iter().filter_map(|row| SharedId::of(&row.replica.as_ref()?.instance));
        let copies: Vec<_> = copies.collect();
        self.restore_statements(saved);
        for id in &copies {
            self.note_unsaved_entry(id);
        }
        self.note_unsaved_sync_state();
    }

    fn restore_clock(&mut self, clock: SavedClock) {
        let wall_us = self.ledger.clock.time_us() - self.ledger.clock.lead_us();
        let with_lead_us = clock.lead_us.map(|lead_us| wall_us.saturating_add(lead_us));
        let latest_us = clock.time_us.saturating_add(STOP_COUNTED_MAX_US);
        self.ledger.observe(with_lead_us.unwrap_or(0).clamp(clock.time_us, latest_us));
        self.role().note_informed(clock.informed_until_us);
        self.unconfirmed.knew_until_us = Some(clock.horizons_us.map(|horizon| horizon.max(clock.informed_until_us)));
        for one in Retention::BOTH {
            self.role().raise_horizon(one, clock.horizons_us[one as usize]);
        }
    }

    /// Takes in a replica from the data directory, as it would be published. It keeps its rank, so it wins over nothing
    /// that was written since. Returns what the agent must do with it.
    pub(crate) fn restore(&mut self, instance: &Instance) -> ReplicaAction {
        self.unconfirmed.restored.insert(instance.id.clone(), instance.registered_at);
        self.restore_with_changes(instance, false)
    }

    pub(super) fn restore_with_changes(&mut self, instance: &Instance, is_journal_outdated: bool) -> ReplicaAction {
        let rank = Rank::of(instance);
        self.ledger.observe(rank.time_us);
        self.note_registration();
        if let Some(id) = SharedId::of(instance).filter(|_| Retention::of(instance) == Retention::Lasting) {
            for resurrected in &mut self.sync.resurrected {
                resurrected.remove(&id);
            }
            self.entries.note_known(id, None);
        }
        if let (ReplicaAction::Serve(_), Some(id)) = (self.reconcile(instance), SharedId::of(instance)) {
            self.state_saved_changes(&id, instance, is_journal_outdated);
        }
        let action = self.reconcile(instance);
        if let Some(id) = SharedId::of(instance).filter(|_| !matches!(action, ReplicaAction::Serve(_))) {
            self.follow_entry(&id);
        }
        action
    }

    /// Whether [`take_unsaved`](Self::take_unsaved) returns something.
    pub(crate) fn has_unsaved(&self) -> bool {
        self.saving.is_clock_unsaved
    }

    /// The rows of the journal that have changed since the last call, by key. `None` removes one.
    pub fn take_unsaved(&mut self) -> Vec<(String, Option<SavedStatement>)> {
        if !std::mem::take(&mut self.saving.is_clock_unsaved) {
            return Vec::new();
        }
        let unsaved = std::mem::take(&mut self.saving.unsaved);
        let mut rows: Vec<_> = unsaved.iter().map(|slot| (slot.text(), self.statement_to_save(slot))).collect();
        let ids = std::mem::take(&mut self.saving.unsaved_entries);
        rows.extend(ids.iter().map(|id| self.replica_to_save(id)));
        let clock = self.clock_to_save();
        self.saving.saved_lead_us = clock.lead_us.unwrap_or(0);
        let mut last = vec![SavedStatement { key: CLOCK_KEY.into(), clock: Some(clock), ..SavedStatement::default() }];
        if !std::mem::replace(&mut self.saving.is_sync_state_saved, true) {
            let mut recent = self.sync.recent[0].clone();
            recent.merge(&self.sync.recent[1]);
            let sync = Some(SavedSyncState { own: self.sync.own.clone(), recent });
            last.push(SavedStatement { key: SYNC_STATE_KEY.into(), sync, ..SavedStatement::default() });
        }
        rows.extend(last.into_iter().map(|row| (row.key.clone(), Some(row))));
        rows
    }

    fn statement_to_save(&self, slot: &StatementSlot) -> Option<SavedStatement> {
        let kept = self.ledger.store.at(slot)?;
        let left = kept.needed_until.since(self.ledger.clock.now());
        let spent = self.ledger.bounds.kept(kept.statement.retention).saturating_sub(left);
        let kept_since_us = Some(self.ledger.clock.time_us().saturating_sub(spent.as_micros() as u64));
        let statement = Some(kept.statement.clone());
        Some(SavedStatement { key: slot.text(), statement, kept_since_us, ..SavedStatement::default() })
    }

    fn replica_to_save(&self, id: &SharedId) -> (String, Option<SavedStatement>) {
        let key = format!("{}.copy", id.hashed());
        let row = self.entry_of_other(id).map(|replica| {
            let saved =
                SavedReplica { holder: replica.holder, instance: Arc::unwrap_or_clone(replica.instance.unpack()) };
            SavedStatement { key: key.clone(), replica: Some(Box::new(saved)), ..SavedStatement::default() }
        });
        (key, row)
    }

    pub(super) fn note_unsaved_entry(&mut self, id: &SharedId) {
        if self.has_disk {
            self.saving.unsaved_entries.insert(id.clone());
            self.note_unsaved_clock();
        }
    }

    pub(super) fn note_unsaved_sync_state(&mut self) {
        self.saving.is_sync_state_saved = false;
        self.note_unsaved_clock();
    }

    /// Saves the clock again after a jump.
    pub(super) fn follow_lead(&mut self) {
        if self.ledger.clock.lead_us().abs_diff(self.saving.saved_lead_us) > LEAD_MIN_US {
            self.note_unsaved_clock();
        }
    }

    pub(crate) fn note_unsaved(&mut self, slot: &StatementSlot) {
        if self.has_disk {
            self.saving.unsaved.insert(slot.clone());
            self.note_unsaved_clock();
        }
    }

    pub(crate) fn note_unsaved_clock(&mut self) {
        self.saving.is_clock_unsaved |= self.has_disk;
    }

    /// The first registration creates the journal. A start needs its clock and its version vector.
    pub(crate) fn note_registration(&mut self) {
        if !std::mem::replace(&mut self.saving.has_registered, true) {
            self.note_unsaved_clock();
        }
    }

    fn clock_to_save(&self) -> SavedClock {
        let (horizons_us, informed_until_us) = match self.knowledge_to_save_us() {
            Some(known_us) => ([0; 2], known_us),
            None => (self.horizons.latest_us, self.horizons.informed_until_us),
        };
        let lead_us = Some(self.ledger.clock.lead_us()).filter(|lead_us| *lead_us > LEAD_MIN_US);
        SavedClock { time_us: self.ledger.clock.time_us(), horizons_us, informed_until_us, lead_us }
    }
}
