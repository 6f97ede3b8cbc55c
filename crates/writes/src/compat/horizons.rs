//! Agents of 0.1.3 publish no version vector. So a starting agent cannot tell whether they have removed one of its
//! saved entries, and judges by their garbage collection horizon, as it does for leases.

use crate::ledger::AgentLedger;
use tidings_core::ledger::{LearnedFrom, RankedStatement, Replica, Retention, SharedId};

impl AgentLedger {
    /// Whether the tombstone of this agent's saved entry may have been collected while the agent was stopped.
    pub(crate) fn may_be_removed_at_old_agent(&self, entry: &Replica) -> bool {
        self.missed_old_horizon_us(Retention::Lasting)
            .is_some_and(|missed_horizon_us| entry.rank.time_us <= missed_horizon_us)
    }

    /// Drops another agent's entry from the data directory, if agents of 0.1.3 may have removed it. Returns whether it
    /// has.
    pub(crate) fn drop_orphan_if_maybe_removed(&mut self, id: &SharedId, replica: &Replica) -> bool {
        let missed_horizon_us = self.missed_horizon_us(self.horizons.at_start_of_old_agents, Retention::Lasting);
        let may_be_removed = replica.has_departed()
            && missed_horizon_us.is_some_and(|missed_horizon_us| replica.rank.time_us <= missed_horizon_us);
        if may_be_removed {
            self.ledger.drop_departed(id);
        }
        may_be_removed
    }

    /// Drops the saved changes of operators that no other agent has, if their end may have been collected.
    pub(crate) fn drop_changes_ended_at_old_agents(&mut self) {
        let is_only_saved =
            |learned_from, digest| learned_from == LearnedFrom::Disk && self.others.listings(digest) == 0;
        let only_saved = self.ledger.store.after(None).filter(|kept| is_only_saved(kept.learned_from, kept.digest));
        let maybe_ended = only_saved.map(|kept| &kept.statement).filter(|one| {
            let is_set = one.claim.is_change() && !one.claim.is_end_of_change();
            is_set
                && self
                    .missed_old_horizon_us(one.retention)
                    .is_some_and(|missed_horizon_us| one.rank.time_us <= missed_horizon_us)
        });
        for slot in &maybe_ended.map(RankedStatement::slot).collect::<Vec<_>>() {
            self.role().collect(slot);
        }
    }

    fn missed_old_horizon_us(&self, retention: Retention) -> Option<u64> {
        match self.compat.has_saved_vector {
            true => self.missed_horizon_us(self.horizons.at_start_of_old_agents, retention),
            false => self.missed_horizon_us(self.horizons.at_start?.0, retention),
        }
    }
}
