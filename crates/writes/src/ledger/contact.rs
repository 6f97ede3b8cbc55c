//! The rule for an agent that was out of touch: stopped, paused or cut off for longer than a removal is kept.
//!
//! An agent that has seen a write and no longer has it knows that it has ended. So agents remember how far they have
//! [seen](SeenWrites) the writes of each agent, which needs no lifetime. If such a write returns, they end it again.
//! A write that they have never seen is new, however old it is.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::AgentLedger;
use tidings_core::ledger::{
    AgentContact, Claim, KnownCopy, LearnedFrom, Rank, RankedStatement, Retention, SeenWrites, SharedId, StatementSlot,
};
use tidings_core::membership::NodeId;
use tidings_core::time::Time;

/// A period needs at least this many looks, however long the process has stood still between two of them.
const LOOKS_PER_PERIOD_MIN: u32 = 3;

/// What an agent has seen, and what it is about to count as seen.
///
/// Records arrive in any order, so a write proves nothing about earlier ones until a whole *period* has passed, which
/// is [`caught_up_after`](tidings_core::ledger::LedgerBounds::caught_up_after). The same holds for what another agent
/// has seen.
#[derive(Default, Debug)]
pub(super) struct Contact {
    pub(super) own: AgentContact,
    /// The writes of this period, and those of the one before.
    pub(super) recent: [SeenWrites; 2],
    offers: BTreeMap<NodeId, SeenOffer>,
    /// Whether this agent has caught up with another one since it found that it was out of touch.
    has_caught_up: bool,
    /// The agents that say that they were out of touch.
    out_of_touch: BTreeSet<NodeId>,
    /// The ids whose registration was seen and gone when it arrived: in this period, and in the one before.
    pub(super) returned: [BTreeSet<SharedId>; 2],
    in_period: Duration,
    looked_at: Option<Time>,
}

/// What another agent has seen beyond this one.
#[derive(Debug)]
struct SeenOffer {
    seen: SeenWrites,
    /// Whether that agent has been reachable since this period began.
    is_ripe: bool,
    /// What it has published since.
    next: Option<SeenWrites>,
}

impl AgentLedger {
    pub(super) fn read_contact(&mut self, agent: NodeId, contact: Option<AgentContact>) {
        self.contact.out_of_touch.remove(&agent);
        let Some(AgentContact { seen, was_out_of_touch }) = contact else {
            self.contact.offers.remove(&agent);
            return;
        };
        if seen.has_forgotten_beyond(&self.contact.own.seen) {
            self.contact.has_caught_up = false;
            self.set_out_of_touch(true);
        }
        match self.contact.offers.get_mut(&agent) {
            Some(offer) => offer.next = Some(seen),
            None if self.contact.own.seen.clone().merge(&seen) => {
                self.contact.offers.insert(agent, SeenOffer { seen, is_ripe: false, next: None });
            }
            None => self.contact.has_caught_up = true,
        }
        if was_out_of_touch {
            self.contact.out_of_touch.insert(agent);
            self.end_all_that_have_returned();
        }
    }

    /// Counts the time in touch, and ends the period when it is over.
    pub(super) fn follow_contact(&mut self) {
        let now = self.ledger.clock.now();
        let contact = &mut self.contact;
        let period = self.ledger.bounds.caught_up_after;
        let since_last_look = contact.looked_at.replace(now).map_or(Duration::ZERO, |at| now.since(at));
        contact.in_period += since_last_look.min(period / LOOKS_PER_PERIOD_MIN);
        if contact.in_period >= period {
            contact.in_period = Duration::ZERO;
            self.end_period();
        }
    }

    /// Notes a write that this agent will not always keep.
    pub(super) fn note_seen(&mut self, rank: Rank) {
        if !self.contact.own.seen.has(rank) && self.contact.recent[0].note_seen(rank) {
            self.note_unsaved_contact();
        }
    }

    /// Notes a statement that was stored. Ends an operator's change that this agent has seen and dropped before the
    /// client registered the instance here.
    pub(super) fn follow_statement(&mut self, slot: &StatementSlot) {
        let Some(kept) = self.ledger.store.at(slot) else { return };
        let statement = &kept.statement;
        let rank = kept.statement.rank;
        let is_later_here = |copy: &KnownCopy| copy.holder == self.ledger.me && copy.rank > rank;
        let has_returned = kept.learned_from == LearnedFrom::OtherAgent
            && statement.claim.is_change()
            && !statement.claim.is_end_of_change()
            && self.contact.own.seen.has(rank)
            && self.ledger.age_of(statement) >= self.ledger.bounds.brief_kept
            && self.ledger.current(&slot.subject).is_some_and(is_later_here);
        let end = statement.end_of_change().filter(|_| has_returned);
        if statement.claim.is_change() || is_lasting_ending(statement) {
            self.note_seen(rank);
        }
        if let Some(end) = end {
            self.state(end);
        }
    }

    /// Notes a statement that was dropped. An operator's change that has ended leaves a lasting statement of its end,
    /// because an agent that was away may still have it, and would apply it to the next registration.
    pub(super) fn follow_forgetting(&mut self, statement: &RankedStatement, was_ended: bool) {
        if is_lasting_ending(statement) && self.contact.own.seen.note_forgotten(statement.rank) {
            self.note_changed_contact();
        }
        let end = statement.end_of_change().filter(|_| was_ended || statement.claim.is_end_of_change());
        if let Some(end) = end {
            self.learn_derived(end);
        }
    }

    /// Notes a registration without a lease whose id this agent did not have.
    pub(super) fn note_arrival(&mut self, id: &SharedId, rank: Rank) {
        let was_away = self.ledger.store.about(id.clone()).any(|one| one.claim == Claim::HolderAway);
        if self.contact.own.seen.has(rank) && !was_away {
            self.contact.returned[0].insert(id.clone());
            // Only keepers publish each change of their contact. An agent that was alone may not have been one.
            self.publishing.renew_header();
            self.end_if_it_has_returned(id);
        }
    }

    pub(super) fn end_all_that_have_returned(&mut self) {
        let returned: Vec<_> = self.contact.returned.iter().flatten().cloned().collect();
        for id in &returned {
            self.end_if_it_has_returned(id);
        }
    }

    /// Ends a registration, and lets its holder withhold it.
    pub(super) fn end_in_doubt(&mut self, id: &SharedId, rank: Rank) {
        let ending = RankedStatement::new(id, rank, Retention::Lasting, Claim::Superseded);
        self.state(RankedStatement { is_precaution: true, ..ending });
    }

    /// An agent can also lose an instance by accident, such as with a damaged file. So it ends one only if all holders
    /// say themselves that they have missed a removal.
    fn end_if_it_has_returned(&mut self, id: &SharedId) {
        let Some(rank) = self.ledger.current(id).filter(|copy| !copy.has_departed()).map(|copy| copy.rank) else {
            return;
        };
        let mut held = self.ledger.copies.of(id).iter().filter(|copy| copy.rank == rank && !copy.has_departed());
        let were_out_of_touch = held.all(|copy| self.contact.out_of_touch.contains(&copy.holder));
        if were_out_of_touch && self.entries.is_restored && self.contact.own.seen.has(rank) {
            self.end_in_doubt(id, rank);
        }
    }

    fn end_period(&mut self) {
        let Contact { own, recent, offers, has_caught_up, returned, .. } = &mut self.contact;
        let was_caught_up = *has_caught_up;
        let mut has_news = false;
        offers.retain(|agent, offer| {
            let is_reachable = self.ledger.others.is_reachable(*agent);
            if !(std::mem::replace(&mut offer.is_ripe, is_reachable) && is_reachable) {
                return true;
            }
            has_news |= own.seen.merge(&offer.seen);
            *has_caught_up = true;
            offer.next.take().map(|next| offer.seen = next).is_some()
        });
        let is_behind = offers.values().any(|offer| offer.seen.has_forgotten_beyond(&own.seen));
        has_news |= own.seen.merge(&recent[1]);
        *recent = [SeenWrites::default(), std::mem::take(&mut recent[0])];
        *returned = [BTreeSet::new(), std::mem::take(&mut returned[0])];
        if has_news {
            self.note_changed_contact();
        }
        // The others must also judge the instances that this agent is about to take on.
        if was_caught_up && !is_behind && !self.entries.has_orphans_to_take() {
            self.set_out_of_touch(false);
        }
    }

    fn set_out_of_touch(&mut self, was_out_of_touch: bool) {
        if std::mem::replace(&mut self.contact.own.was_out_of_touch, was_out_of_touch) != was_out_of_touch {
            self.publishing.renew_header();
            self.note_unsaved_contact();
        }
    }

    fn note_changed_contact(&mut self) {
        self.publish_clock_past(u64::MAX);
        self.note_unsaved_contact();
    }
}

fn is_lasting_ending(statement: &RankedStatement) -> bool {
    statement.claim.is_ending() && statement.retention == Retention::Lasting
}

/// Whether a statement is one of [`AgentLedger::end_in_doubt`].
pub(super) fn is_ending_in_doubt(statement: &RankedStatement) -> bool {
    statement.is_precaution && statement.claim == Claim::Superseded
}
