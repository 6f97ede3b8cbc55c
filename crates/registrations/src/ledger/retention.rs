//! How long an agent keeps a statement, and when it publishes it.

use std::time::Duration;

use super::AgentLedger;
use tidings_core::ledger::{Claim, KEEPERS, LearnedFrom, Rank, RankedStatement, StatementSlot};

/// How long an agent leaves it to the keepers to publish a statement that it has derived or restored.
const KEEPERS_FIRST: Duration = Duration::from_secs(2);

/// A smaller jump of the hybrid logical clock may shorten a maintenance.
const CLOCK_JUMP_MIN: Duration = Duration::from_secs(2);

impl AgentLedger {
    pub(crate) fn renew_or_collect(&mut self, slot: &StatementSlot) {
        let Some(kept) = self.ledger.store.at(slot) else { return };
        let now = self.ledger.clock.now();
        let statement = &kept.statement;
        let retention = statement.retention;
        let time_us = statement.rank.time_us;
        if self.ledger.applies_to_a_replica(statement) {
            self.ledger.store.prolong(slot, now + self.ledger.bounds.kept(retention));
        } else if now >= kept.needed_until {
            let is_unlisted = self.ledger.others.listings(kept.digest) == 0;
            let is_garbage = is_unlisted && now >= kept.learned_at + self.ledger.bounds.unlisted_kept;
            if statement.claim.is_tombstone() && (kept.needed_until > kept.learned_at || is_garbage) {
                self.role().pass_horizon(retention, time_us);
            }
            if is_garbage {
                return self.role().collect(slot);
            }
        }
        self.choose_publication(slot);
        self.restate_after_clock_jump(slot);
        self.restate_end_once_registered(slot);
    }

    /// The keepers publish all statements. Another agent publishes one only until the keepers have it.
    pub(crate) fn choose_publication(&mut self, slot: &StatementSlot) {
        let Some(kept) = self.ledger.store.at(slot) else { return };
        let now = self.ledger.clock.now();
        let listings = self.ledger.others.listings(kept.digest);
        let is_published = self.publishing.has(slot);
        let has_waited = now >= kept.learned_at + KEEPERS_FIRST;
        let is_its_turn = match kept.learned_from {
            _ if self.is_keeper() => true,
            _ if is_published => listings < KEEPERS,
            LearnedFrom::Client | LearnedFrom::Disk => listings == 0,
            LearnedFrom::Replicas | LearnedFrom::OtherAgent => listings == 0 && has_waited,
        };
        match is_its_turn && now < kept.needed_until && !self.ledger.is_ended_change(&kept.statement) {
            true if !is_published => self.publishing.add(&kept.statement),
            false if is_published => self.unpublish(slot),
            _ => {}
        }
    }

    /// Members read a page only when it changes. So one that has dropped the end of a change at its limit, and then
    /// finds the change on its disk, would apply it for good. It publishes the change, and gets the end anew.
    pub(crate) fn restate_missed_end(&mut self, slot: &StatementSlot, published: Rank) {
        let Some(kept) = self.ledger.store.at(slot) else { return };
        let is_overdue = self.ledger.clock.now() >= kept.learned_at + KEEPERS_FIRST;
        if kept.statement.claim.is_end_of_change() && published < kept.statement.rank && is_overdue {
            self.state(RankedStatement { rank: kept.statement.rank.edited(), ..kept.statement.clone() });
            self.missed_ends.insert(slot.clone());
        }
    }

    /// States a missed end once more when its id is registered. Until then, an agent at its limit drops it again.
    fn restate_end_once_registered(&mut self, slot: &StatementSlot) {
        let Some(kept) = self.ledger.store.at(slot).filter(|_| self.missed_ends.contains(slot)) else { return };
        let is_overdue = self.ledger.clock.now() >= kept.learned_at + KEEPERS_FIRST;
        if kept.statement.claim.is_end_of_change() && is_overdue && self.ledger.current(&slot.subject).is_some() {
            self.state(RankedStatement { rank: kept.statement.rank.edited(), ..kept.statement.clone() });
            self.missed_ends.remove(slot);
        }
    }

    /// A maintenance states its length from its rank. After a jump of the hybrid logical clock, a member that starts
    /// would take it for older than it is. So the keepers, which count on their monotonic clocks, add the jump to its
    /// length.
    fn restate_after_clock_jump(&mut self, slot: &StatementSlot) {
        let Some(kept) = self.ledger.store.at(slot) else { return };
        let (Some(ends_at), Some(seeming_end)) = (kept.ends_at, self.ledger.maintenance_end(&kept.statement)) else {
            return;
        };
        if ends_at <= seeming_end + CLOCK_JUMP_MIN || !self.is_keeper() || self.ledger.is_ended_change(&kept.statement)
        {
            return;
        }
        let length = self.ledger.age_of(&kept.statement) + ends_at.since(self.ledger.clock.now());
        let mut restated = RankedStatement { rank: kept.statement.rank.edited(), ..kept.statement.clone() };
        if let Claim::Maintenance(Some(maintenance)) = &mut restated.claim {
            maintenance.for_ms = Some(length.as_millis() as u64);
        }
        self.state(restated);
    }
}
