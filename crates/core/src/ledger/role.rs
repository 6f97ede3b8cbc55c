//! What a member does with its ledger beyond reading it.

use super::Ledger;
use crate::membership::NodeId;
use crate::records::shared::{Rank, RankedStatement, SharedId, StatementSlot, SyncState};

/// The owner of a ledger. The ledger itself is a member that only reads; an agent reacts at these points.
///
/// The steps that lead to them are the methods of `dyn LedgerRole`.
pub trait LedgerRole {
    /// The ledger.
    fn ledger(&mut self) -> &mut Ledger;

    /// Whether replicas are remembered that have vanished with their holder.
    fn remembers_departed_replicas(&self) -> bool {
        false
    }

    /// The ledger reads the reports of the node next.
    fn before_reports(&mut self) {}

    /// The replicas or the statements of an id have changed, and the view is told next.
    fn before_showing(&mut self, _id: &SharedId) {}

    /// A statement was stored.
    fn after_learning(&mut self, _slot: &StatementSlot) {}

    /// Another agent publishes a statement of this rank, which is no news.
    fn after_reading_again(&mut self, _slot: &StatementSlot, _rank: Rank) {}

    /// A statement was dropped that bore on these ids. `was_ended` says that it is a change which a removal had ended.
    fn after_collection(&mut self, _statement: &RankedStatement, _was_ended: bool, _ids: &[SharedId]) {}

    /// Another agent has published what it has seen; `None` if it no longer does.
    fn after_sync_state(&mut self, _agent: NodeId, _sync: Option<SyncState>) {}

    /// An agent that joins later must learn of this time, although no record may have it any more.
    fn pass_on_clock(&mut self, _time_us: u64) {}

    /// [`Horizons::informed_until_us`](super::Horizons::informed_until_us) has grown.
    fn after_newer_statement(&mut self) {}

    /// [`Horizons::at_start`](super::Horizons::at_start) has grown.
    fn after_higher_horizon(&mut self) {}

    /// Whether the next batch of garbage collection must run at once.
    fn take_gc_request(&mut self) -> bool {
        false
    }

    /// Decides whether a statement stays.
    fn collect_if_expired(&mut self, slot: &StatementSlot);

    /// A pass of garbage collection has ended.
    fn after_gc(&mut self) {}
}

impl LedgerRole for Ledger {
    fn ledger(&mut self) -> &mut Ledger {
        self
    }

    fn collect_if_expired(&mut self, slot: &StatementSlot) {
        <dyn LedgerRole>::keep_while_listed(self, slot);
    }
}
