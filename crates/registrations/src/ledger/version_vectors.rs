//! Keeps removed entries from being resurrected by a *stale* agent: one that was stopped, paused or cut off until their
//! tombstones were garbage-collected.
//!
//! Each agent keeps a [version vector](VersionVector), which never expires. An entry that the vector covers, but that
//! the agent no longer has, was removed. If a stale agent brings it back, it gets a new tombstone. An entry that the
//! vector does not cover is new, however old its rank.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::AgentLedger;
use tidings_core::ledger::{
    Claim, LearnedFrom, Rank, RankedStatement, Replica, Retention, SharedId, StatementSlot, SyncState, VersionVector,
};
use tidings_core::membership::NodeId;
use tidings_core::time::Time;

/// One tick counts for at most this fraction of a period, so that a pause of the process does not end one.
const TICKS_PER_PERIOD_MIN: u32 = 3;

/// This agent's version vector, and what is about to be merged into it.
///
/// Records arrive in any order, so one write proves nothing about earlier ones. Writes and other agents' vectors are
/// therefore merged only after a whole *period* of
/// [`caught_up_after`](tidings_core::ledger::LedgerBounds::caught_up_after), in which anti-entropy has fetched the
/// rest.
#[derive(Default, Debug)]
pub(super) struct VectorTracking {
    pub(super) own: SyncState,
    /// The writes of this period, and those of the one before.
    pub(super) recent: [VersionVector; 2],
    peers: BTreeMap<NodeId, PeerVector>,
    /// Whether this agent has caught up with another one since it found that it is stale.
    has_caught_up: bool,
    /// The agents that say that they are stale.
    stale_agents: BTreeSet<NodeId>,
    /// The entries that arrived as new although the vector covered them: in this period, and in the one before.
    pub(super) resurrected: [BTreeSet<SharedId>; 2],
    in_period: Duration,
    last_tick_at: Option<Time>,
}

/// Another agent's vector that is ahead of this one's, and waits to be merged.
#[derive(Debug)]
struct PeerVector {
    seen: VersionVector,
    /// Whether that agent has been reachable since this period began.
    was_reachable: bool,
    /// What it has published since.
    next: Option<VersionVector>,
}

impl AgentLedger {
    pub(super) fn read_sync_state(&mut self, agent: NodeId, sync: Option<SyncState>) {
        self.sync.stale_agents.remove(&agent);
        let Some(SyncState { seen, is_stale }) = sync else {
            self.sync.peers.remove(&agent);
            return;
        };
        if seen.has_collected_beyond(&self.sync.own.seen) {
            self.sync.has_caught_up = false;
            self.set_stale(true);
        }
        match self.sync.peers.get_mut(&agent) {
            Some(peer) => peer.next = Some(seen),
            None if self.sync.own.seen.clone().merge(&seen) => {
                self.sync.peers.insert(agent, PeerVector { seen, was_reachable: false, next: None });
            }
            None => self.sync.has_caught_up = true,
        }
        if is_stale {
            self.sync.stale_agents.insert(agent);
            self.remove_all_resurrected();
        }
    }

    /// Counts the time in which this process has run, and ends the period when it is over.
    pub(super) fn advance_period(&mut self) {
        let now = self.ledger.clock.now();
        let sync = &mut self.sync;
        let period = self.ledger.bounds.caught_up_after;
        let since_last_tick = sync.last_tick_at.replace(now).map_or(Duration::ZERO, |at| now.since(at));
        sync.in_period += since_last_tick.min(period / TICKS_PER_PERIOD_MIN);
        if sync.in_period >= period {
            sync.in_period = Duration::ZERO;
            self.end_period();
        }
    }

    /// Adds a write to the version vector, after the next whole period.
    pub(super) fn note_seen(&mut self, rank: Rank) {
        if !self.sync.own.seen.has(rank) && self.sync.recent[0].note_seen(rank) {
            self.note_unsaved_sync_state();
        }
    }

    /// Notes a statement that was stored. If it resurrects an operator's change that was collected before the client
    /// registered the instance here, ends that change again.
    pub(super) fn follow_statement(&mut self, slot: &StatementSlot) {
        let Some(kept) = self.ledger.store.at(slot) else { return };
        let statement = &kept.statement;
        let rank = kept.statement.rank;
        let is_later_here = |replica: &Replica| replica.holder == self.ledger.me && replica.rank > rank;
        let has_returned = kept.learned_from == LearnedFrom::OtherAgent
            && statement.claim.is_change()
            && !statement.claim.is_end_of_change()
            && self.sync.own.seen.has(rank)
            && self.ledger.age_of(statement) >= self.ledger.bounds.brief_kept
            && self.ledger.current(&slot.subject).is_some_and(is_later_here);
        let end = statement.end_of_change().filter(|_| has_returned);
        if statement.claim.is_change() || is_lasting_tombstone(statement) {
            self.note_seen(rank);
        }
        if let Some(end) = end {
            self.state(end);
        }
    }

    /// Notes a statement that was dropped. An operator's change that has ended leaves a lasting statement of its end,
    /// because an agent that was away may still have it, and would apply it to the next registration.
    pub(super) fn follow_collection(&mut self, statement: &RankedStatement, was_ended: bool) {
        if is_lasting_tombstone(statement) && self.sync.own.seen.note_collected(statement.rank) {
            self.note_changed_vector();
        }
        let end = statement.end_of_change().filter(|_| was_ended || statement.claim.is_end_of_change());
        if let Some(end) = end {
            self.learn_derived(end);
        }
    }

    /// Notes a registration without a lease whose id this agent did not have.
    pub(super) fn note_arrival(&mut self, id: &SharedId, rank: Rank) {
        let was_away = self.ledger.store.about(id.clone()).any(|one| one.claim == Claim::HolderAway);
        if self.sync.own.seen.has(rank) && !was_away {
            self.sync.resurrected[0].insert(id.clone());
            // The holder learns from this vector that it is stale, and only keepers publish theirs at each change.
            self.publishing.renew_header();
            self.remove_if_resurrected(id);
        }
    }

    pub(super) fn remove_all_resurrected(&mut self) {
        let resurrected: Vec<_> = self.sync.resurrected.iter().flatten().cloned().collect();
        for id in &resurrected {
            self.remove_if_resurrected(id);
        }
    }

    /// Writes a tombstone that no client has asked for. The holder therefore withholds the entry, and does not erase
    /// it.
    pub(super) fn presume_removed(&mut self, id: &SharedId, rank: Rank) {
        let tombstone = RankedStatement::new(id, rank, Retention::Lasting, Claim::Superseded);
        self.state(RankedStatement { is_precaution: true, ..tombstone });
    }

    /// This agent may also have lost the entry by accident, such as with a damaged file. So it writes the tombstone
    /// only if all holders say themselves that they are stale.
    fn remove_if_resurrected(&mut self, id: &SharedId) {
        let Some(rank) = self.ledger.current(id).filter(|replica| !replica.has_departed()).map(|replica| replica.rank)
        else {
            return;
        };
        let mut held =
            self.ledger.replicas.of(id).iter().filter(|replica| replica.rank == rank && !replica.has_departed());
        let are_all_stale = held.all(|replica| self.sync.stale_agents.contains(&replica.holder));
        if are_all_stale && self.entries.is_restored && self.sync.own.seen.has(rank) {
            self.presume_removed(id, rank);
        }
    }

    fn end_period(&mut self) {
        let VectorTracking { own, recent, peers, has_caught_up, resurrected, .. } = &mut self.sync;
        let was_caught_up = *has_caught_up;
        let mut has_changed = false;
        peers.retain(|agent, peer| {
            let is_reachable = self.ledger.others.is_reachable(*agent);
            if !(std::mem::replace(&mut peer.was_reachable, is_reachable) && is_reachable) {
                return true;
            }
            has_changed |= own.seen.merge(&peer.seen);
            *has_caught_up = true;
            peer.next.take().map(|next| peer.seen = next).is_some()
        });
        let is_behind = peers.values().any(|peer| peer.seen.has_collected_beyond(&own.seen));
        has_changed |= own.seen.merge(&recent[1]);
        *recent = [VersionVector::default(), std::mem::take(&mut recent[0])];
        *resurrected = [BTreeSet::new(), std::mem::take(&mut resurrected[0])];
        if has_changed {
            self.note_changed_vector();
        }
        // The agent stays stale until it has published its orphans, because those may be resurrected entries too.
        if was_caught_up && !is_behind && !self.entries.has_untried_orphans() {
            self.set_stale(false);
        }
    }

    fn set_stale(&mut self, is_stale: bool) {
        if std::mem::replace(&mut self.sync.own.is_stale, is_stale) != is_stale {
            self.publishing.renew_header();
            self.note_unsaved_sync_state();
        }
    }

    fn note_changed_vector(&mut self) {
        self.publish_clock_past(u64::MAX);
        self.note_unsaved_sync_state();
    }
}

fn is_lasting_tombstone(statement: &RankedStatement) -> bool {
    statement.claim.is_tombstone() && statement.retention == Retention::Lasting
}

/// Whether a statement is one of [`AgentLedger::presume_removed`].
pub(super) fn is_presumed_removal(statement: &RankedStatement) -> bool {
    statement.is_precaution && statement.claim == Claim::Superseded
}
