//! The half of the [ledger](tidings_core::ledger) that only an agent has.
//!
//! - `writes`, `sessions`: the requests of its clients
//! - `reconciling`: what it must do with its own replicas; `details`: an override in the JSON of a protocol
//! - `retention`: which agents publish a statement; `publishing`, `pages`: the records that carry it
//! - `entries`: the instances without a lease, which outlast their holder
//! - `version_vectors`, `unconfirmed`: an agent that is stale; `saving`: the data directory
//! - `saved_changes`: the operators' changes that a data directory has only in its replicas

mod details;
mod entries;
mod pages;
mod publishing;
mod reconciling;
mod retention;
mod saved_changes;
mod saving;
mod sessions;
#[cfg(test)]
mod tests;
mod unconfirmed;
mod version_vectors;
mod writes;

use std::collections::BTreeSet;
use std::ops::Deref;

pub(crate) use details::with_override;
pub use reconciling::{GOSSIP_WAIT, ReplicaAction};
pub use saving::SavedStatement;
pub use sessions::{SESSIONS_MAX, SessionRefusal};
pub use writes::{Removal, WriteRefusal};

use tidings_core::ledger::{
    Claim, IdSpace, Ledger, LedgerRole, Rank, RankedStatement, Replica, SharedId, StatementSlot, SyncState,
};
use tidings_core::membership::NodeId;
use tidings_core::records::Key;

/// What an agent knows and states of shared instances.
#[derive(Debug)]
pub struct AgentLedger {
    pub(crate) ledger: Ledger,
    has_disk: bool,
    was_keeper: bool,
    sync: version_vectors::VectorTracking,
    unconfirmed: unconfirmed::UnconfirmedReplicas,
    entries: entries::LastingEntries,
    reconciling: reconciling::Reconciling,
    publishing: publishing::Publishing,
    saving: saving::Saving,
    sessions: sessions::LocalSessions,
    /// The ends of changes that another agent has missed, until their id is registered.
    missed_ends: BTreeSet<StatementSlot>,
}

impl AgentLedger {
    /// Makes a member's ledger that of an agent. `saved` is the content of its journal; `None` without a data
    /// directory.
    pub fn start(ledger: Ledger, saved: Option<Vec<SavedStatement>>) -> Self {
        let mut started = Self {
            ledger,
            has_disk: saved.is_some(),
            was_keeper: false,
            sync: version_vectors::VectorTracking::default(),
            unconfirmed: unconfirmed::UnconfirmedReplicas::default(),
            entries: entries::LastingEntries::default(),
            reconciling: reconciling::Reconciling::default(),
            publishing: publishing::Publishing::default(),
            saving: saving::Saving::default(),
            sessions: sessions::LocalSessions::default(),
            missed_ends: BTreeSet::new(),
        };
        started.restore_statements(saved.unwrap_or_default());
        started
    }

    /// The replicas that count of all ids with this prefix.
    pub fn current_with_prefix(&self, prefix: &SharedId) -> Vec<Replica> {
        self.replicas.ids_with_prefix(prefix).filter_map(|id| self.current(id)).cloned().collect()
    }

    /// The replicas that count of the ids that have this key at `holder`, or at any agent. This searches all ids.
    pub fn current_with_key(&self, key: &Key, holder: Option<NodeId>) -> Vec<Replica> {
        let is_meant = |replica: &Replica| replica.instance.id() == key && holder.is_none_or(|id| id == replica.holder);
        let ids = self.replicas.all().filter(|(_, replicas)| replicas.iter().any(is_meant));
        ids.filter_map(|(id, _)| self.current(id)).cloned().collect()
    }

    /// Whether an id with this prefix is registered at an agent that had left before this one started, and cannot be
    /// handed on. This agent cannot show or change that instance, and must not deny it.
    pub fn has_unseen(&self, prefix: &SharedId) -> bool {
        let stated = self.store.starting_at(prefix).take_while(|one| one.subject.starts_with(prefix));
        stated.filter(|one| one.claim == Claim::HolderAway).any(|away| {
            let history = self.history(&away.subject);
            history.replicas.is_empty() && !history.ends_rank(away.rank)
        })
    }

    /// Like [`has_unseen`](Self::has_unseen), for the key of an instance in any protocol.
    pub fn has_unseen_key(&self, key: &Key) -> bool {
        let on_node = key.as_str().split_once('/').map(|(node, id)| SharedId::prefix_of_node(node, Some(id)));
        let named = [IdSpace::Etcd, IdSpace::Nacos].map(|space| SharedId::prefix_of_name(space, key.as_str()));
        named.iter().chain(&on_node).any(|prefix| self.has_unseen(prefix))
    }

    pub(crate) fn is_keeper(&self) -> bool {
        self.others.is_keeper(self.me, self.has_disk)
    }

    pub(crate) fn role(&mut self) -> &mut dyn LedgerRole {
        self
    }
}

impl Deref for AgentLedger {
    type Target = Ledger;

    fn deref(&self) -> &Ledger {
        &self.ledger
    }
}

impl LedgerRole for AgentLedger {
    fn ledger(&mut self) -> &mut Ledger {
        &mut self.ledger
    }

    fn remembers_departed_replicas(&self) -> bool {
        true
    }

    fn before_reports(&mut self) {
        self.advance_period();
    }

    fn before_showing(&mut self, id: &SharedId) {
        self.derive_statements(id);
        self.follow_entry(id);
        self.plan_reconciliation(id);
    }

    fn after_learning(&mut self, slot: &StatementSlot) {
        self.note_unsaved(slot);
        self.unpublish(slot);
        self.choose_publication(slot);
        self.follow_statement(slot);
    }

    fn after_reading_again(&mut self, slot: &StatementSlot, rank: Rank) {
        self.restate_missed_end(slot, rank);
    }

    fn after_sync_state(&mut self, agent: NodeId, sync: Option<SyncState>) {
        self.read_sync_state(agent, sync);
    }

    fn after_collection(&mut self, statement: &RankedStatement, was_ended: bool, ids: &[SharedId]) {
        self.note_unsaved(&statement.slot());
        self.unpublish(&statement.slot());
        self.missed_ends.remove(&statement.slot());
        self.follow_collection(statement, was_ended);
        for id in ids {
            self.schedule_own_replicas(id);
        }
    }

    fn pass_on_clock(&mut self, time_us: u64) {
        self.publish_clock_past(time_us);
    }

    fn after_newer_statement(&mut self) {
        self.note_unsaved_clock();
    }

    fn after_higher_horizon(&mut self) {
        self.recheck_unconfirmed();
    }

    fn take_gc_request(&mut self) -> bool {
        let is_keeper = self.is_keeper();
        std::mem::replace(&mut self.was_keeper, is_keeper) != is_keeper
    }

    fn collect_if_expired(&mut self, slot: &StatementSlot) {
        self.renew_or_collect(slot);
    }

    fn after_gc(&mut self) {
        self.confirm_all_if_due();
        self.follow_lead();
        self.publishing.release_shrunk_pages();
    }
}
