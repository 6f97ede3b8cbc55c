//! The half of the [ledger](tidings_core::ledger) that only an agent has.
//!
//! - `writes`, `sessions`: the requests of its clients
//! - `holding`: what it must do with its own copies; `details`: an override in the JSON of a protocol
//! - `keeping`: which agents publish a statement; `publishing`, `pages`: the records that carry it
//! - `entries`: the instances without a lease, which outlast their holder
//! - `contact`, `doubts`: an agent that was out of touch; `saving`: the data directory

mod contact;
mod details;
mod doubts;
mod entries;
mod holding;
mod keeping;
mod pages;
mod publishing;
mod saving;
mod sessions;
#[cfg(test)]
mod tests;
mod writes;

use std::ops::Deref;

pub(crate) use details::with_override;
pub use holding::{CopyDuty, GOSSIP_WAIT};
pub use saving::SavedStatement;
pub use sessions::{SESSIONS_MAX, SessionRefusal};
pub use writes::{Removal, WriteRefusal};

use crate::compat::OldHolders;
use tidings_core::effect::Report;
use tidings_core::ledger::{
    AgentContact, Claim, IdSpace, KnownCopy, Ledger, LedgerRole, RankedStatement, SharedId, StatementSlot,
};
use tidings_core::membership::NodeId;
use tidings_core::records::Key;

/// What an agent knows and states of shared instances.
#[derive(Debug)]
pub struct AgentLedger {
    pub(crate) ledger: Ledger,
    has_disk: bool,
    was_keeper: bool,
    contact: contact::Contact,
    doubts: doubts::StartDoubts,
    entries: entries::LastingEntries,
    holding: holding::Holding,
    publishing: publishing::Publishing,
    saving: saving::Saving,
    sessions: sessions::LocalSessions,
    pub(crate) old_holders: OldHolders,
}

impl AgentLedger {
    /// Makes a member's ledger that of an agent. `saved` is the content of its journal; `None` without a data
    /// directory.
    pub fn start(ledger: Ledger, saved: Option<Vec<SavedStatement>>) -> Self {
        let mut started = Self {
            ledger,
            has_disk: saved.is_some(),
            was_keeper: false,
            contact: contact::Contact::default(),
            doubts: doubts::StartDoubts::default(),
            entries: entries::LastingEntries::default(),
            holding: holding::Holding::default(),
            publishing: publishing::Publishing::default(),
            saving: saving::Saving::default(),
            sessions: sessions::LocalSessions::default(),
            old_holders: OldHolders::default(),
        };
        started.restore_statements(saved.unwrap_or_default());
        started
    }

    /// The copies that count of all ids with this prefix.
    pub fn current_with_prefix(&self, prefix: &SharedId) -> Vec<KnownCopy> {
        self.copies.ids_with_prefix(prefix).filter_map(|id| self.current(id)).cloned().collect()
    }

    /// The copies that count of the ids that have this key at `holder`, or at any agent. This searches all ids.
    pub fn current_with_key(&self, key: &Key, holder: Option<NodeId>) -> Vec<KnownCopy> {
        let is_meant = |copy: &KnownCopy| copy.instance.id() == key && holder.is_none_or(|id| id == copy.holder);
        let ids = self.copies.all().filter(|(_, copies)| copies.iter().any(is_meant));
        ids.filter_map(|(id, _)| self.current(id)).cloned().collect()
    }

    /// Whether an id with this prefix is registered at an agent that had left before this one started, and cannot be
    /// handed on. This agent cannot show or change that instance, and must not deny it.
    pub fn has_unseen(&self, prefix: &SharedId) -> bool {
        let stated = self.store.starting_at(prefix).take_while(|one| one.subject.starts_with(prefix));
        stated.filter(|one| one.claim == Claim::HolderAway).any(|away| {
            let history = self.history(&away.subject);
            history.copies.is_empty() && !history.ends_rank(away.rank)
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

    fn remembers_departed_copies(&self) -> bool {
        true
    }

    fn before_reports(&mut self, reports: &[Report]) {
        self.follow_contact();
        self.follow_unranked_entries(reports);
    }

    fn before_showing(&mut self, id: &SharedId) {
        self.derive_statements(id);
        self.follow_entry(id);
        self.look_for_strays(id);
        self.plan_duties(id);
    }

    fn after_learning(&mut self, slot: &StatementSlot) {
        self.note_unsaved(slot);
        self.unpublish(slot);
        self.choose_publication(slot);
        self.follow_statement(slot);
    }

    fn after_contact(&mut self, agent: NodeId, contact: Option<AgentContact>) {
        self.read_contact(agent, contact);
    }

    fn after_forgetting(&mut self, statement: &RankedStatement, was_ended: bool, ids: &[SharedId]) {
        self.note_unsaved(&statement.slot());
        self.unpublish(&statement.slot());
        self.follow_forgetting(statement, was_ended);
        for id in ids {
            self.look_at_own_copies(id);
        }
    }

    fn pass_on_clock(&mut self, time_us: u64) {
        self.publish_clock_past(time_us);
    }

    fn after_newer_statement(&mut self) {
        self.note_unsaved_clock();
    }

    fn after_higher_horizon(&mut self) {
        self.review_doubts();
    }

    fn take_wish_for_review(&mut self) -> bool {
        let is_keeper = self.is_keeper();
        let has_new_role = std::mem::replace(&mut self.was_keeper, is_keeper) != is_keeper;
        self.old_holders.has_news |= has_new_role;
        has_new_role
    }

    fn review(&mut self, slot: &StatementSlot) {
        self.review_statement(slot);
    }

    fn after_review(&mut self) {
        self.end_doubts_if_due();
        self.follow_lead();
        self.publishing.release_shrunk_pages();
    }
}
