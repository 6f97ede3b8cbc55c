//! Drops the saved leases that may have been removed while the agent was stopped.
//!
//! A replica from the data directory is *unconfirmed* until its client writes or renews it. [Version
//! vectors](super::version_vectors) do not cover leases, so the other agents' *horizon* decides: the time of the latest
//! tombstone that they have garbage-collected. If that is later than all tombstones that this agent has read, it may
//! have missed the removal of any unconfirmed replica.
//!
//! A journal of 0.1.3 has no version vector. The horizon then also decides on the saved entries and operators' changes.

use std::collections::BTreeMap;

use super::AgentLedger;
use super::reconciling::ReplicaAction;
use tidings_core::ledger::{HEADERS_WAIT, LearnedFrom, Rank, RankedStatement, Replica, Retention};
use tidings_core::records::Key;

/// The replicas from the data directory that no client has confirmed.
#[derive(Default, Debug)]
pub(super) struct UnconfirmedReplicas {
    /// For each retention, the time up to which the earlier start knew all tombstones.
    pub(super) knew_until_us: Option<[u64; 2]>,
    /// The restored replicas that no client has written or renewed since, each with its time.
    pub(super) restored: BTreeMap<Key, u64>,
    /// Whether the journal had a version vector.
    pub(super) has_saved_vector: bool,
}

impl AgentLedger {
    /// Notes that the client of a replica has renewed it here, which confirms it.
    pub(crate) fn note_renewal(&mut self, key: &Key) {
        self.unconfirmed.restored.remove(key);
    }

    /// Once the horizons of all agents have arrived and were acted on, the remaining replicas count as confirmed.
    pub(super) fn confirm_all_if_due(&mut self) {
        let is_settled =
            self.horizons.at_start.is_some_and(|(_, since)| self.ledger.clock.now() > since + 2 * HEADERS_WAIT);
        if is_settled && self.unconfirmed.knew_until_us.take().is_some() {
            self.unconfirmed.restored.clear();
            self.note_unsaved_clock();
        }
    }

    /// What becomes of a restored replica whose removal this agent may have missed; `None` for any other replica.
    pub(super) fn action_if_unconfirmed(&mut self, own: &Replica, is_only_replica: bool) -> Option<ReplicaAction> {
        self.unconfirmed
            .restored
            .get(own.instance.id())
            .filter(|held_since_ms| **held_since_ms == own.held_since_ms)?;
        if own.lease.is_none() {
            let may_be_removed = is_only_replica && self.may_have_ended_without_vector(own.rank, Retention::Lasting);
            return may_be_removed.then_some(ReplicaAction::Withhold);
        }
        let may_be_removed = own.rank.time_us <= self.missed_horizon_us(self.horizons.at_start?.0, Retention::Brief)?;
        let has_client = own.session().is_some_and(|session| self.is_session_running(session));
        if !may_be_removed || has_client {
            return None;
        }
        // Its client learns of that at the next renewal.
        if let Some(session) = own.session() {
            self.lose_session(session);
        }
        Some(ReplicaAction::Withdraw)
    }

    pub(super) fn recheck_unconfirmed(&mut self) {
        self.drop_changes_that_may_have_ended();
        for key in self.unconfirmed.restored.keys() {
            self.reconciling.schedule(key, self.ledger.clock.now());
        }
    }

    /// The time up to which the earlier start knew all tombstones, as long as this one may have missed some. The
    /// journal keeps that time, so that the next start checks the same replicas again after a crash.
    pub(super) fn knowledge_to_save_us(&self) -> Option<u64> {
        let horizons_us = self.horizons.at_start?.0;
        let known = self.unconfirmed.knew_until_us?;
        let may_have_missed = Retention::BOTH.into_iter().any(|one| self.missed_horizon_us(horizons_us, one).is_some());
        may_have_missed.then_some(known[0].min(known[1]))
    }

    /// Drops the saved changes of operators that no other agent has, if their end may have been collected.
    fn drop_changes_that_may_have_ended(&mut self) {
        let is_only_saved =
            |learned_from, digest| learned_from == LearnedFrom::Disk && self.others.listings(digest) == 0;
        let only_saved = self.ledger.store.after(None).filter(|kept| is_only_saved(kept.learned_from, kept.digest));
        let maybe_ended = only_saved.map(|kept| &kept.statement).filter(|one| {
            let is_set = one.claim.is_change() && !one.claim.is_end_of_change();
            is_set && self.may_have_ended_without_vector(one.rank, one.retention)
        });
        for slot in &maybe_ended.map(RankedStatement::slot).collect::<Vec<_>>() {
            self.role().collect(slot);
        }
    }

    /// Whether the journal had no version vector, and this agent may have missed the tombstone of a saved write.
    fn may_have_ended_without_vector(&self, rank: Rank, retention: Retention) -> bool {
        let missed_us =
            self.horizons.at_start.and_then(|(horizons_us, _)| self.missed_horizon_us(horizons_us, retention));
        !self.unconfirmed.has_saved_vector && missed_us.is_some_and(|missed_us| rank.time_us <= missed_us)
    }

    /// The time up to which tombstones were garbage-collected, if this agent may have missed one of them.
    fn missed_horizon_us(&self, horizons_us: [u64; 2], retention: Retention) -> Option<u64> {
        let index = retention as usize;
        let known_us = self.unconfirmed.knew_until_us?[index].max(self.horizons.own_us[index]);
        (horizons_us[index] > known_us).then_some(horizons_us[index])
    }
}
