//! The saved copies that an agent does not publish after its start, although no statement ends them.
//!
//! The [rule of contact](super::contact) cannot judge a lease that its client has not renewed since the start. It also
//! does not work with agents of 0.1.3. In both cases, the *horizon* of the other agents decides: the time of the latest
//! ending that they no longer keep. If that is later than all that this agent has read or dropped itself, it may have
//! missed the removal of any copy that it has restored.

use std::collections::BTreeMap;

use super::AgentLedger;
use super::holding::CopyDuty;
use tidings_core::ledger::{HEADERS_WAIT, KnownCopy, Retention};
use tidings_core::records::Key;

/// What is in doubt since the start.
#[derive(Default, Debug)]
pub(super) struct StartDoubts {
    /// For each retention, the time up to which the earlier start knew all endings.
    pub(super) knew_until_us: Option<[u64; 2]>,
    /// The restored copies that no client has written or renewed since, each with its time.
    pub(super) restored: BTreeMap<Key, u64>,
}

impl AgentLedger {
    /// Notes that the client of a copy has renewed it here. It is then never in doubt.
    pub(crate) fn note_renewal(&mut self, key: &Key) {
        self.doubts.restored.remove(key);
    }

    /// Once the doubts of the start are settled and saved, the journal may say that the agent is up to date.
    pub(super) fn end_doubts_if_due(&mut self) {
        let is_settled =
            self.horizons.at_start.is_some_and(|(_, since)| self.ledger.clock.now() > since + 2 * HEADERS_WAIT);
        if is_settled && self.doubts.knew_until_us.take().is_some() {
            self.doubts.restored.clear();
            self.note_unsaved_clock();
        }
    }

    /// What becomes of a restored copy whose removal this agent may have missed; `None` for any other copy.
    pub(super) fn duty_after_absence(&mut self, own: &KnownCopy, is_only_copy: bool) -> Option<CopyDuty> {
        self.doubts.restored.get(own.instance.id()).filter(|held_since_ms| **held_since_ms == own.held_since_ms)?;
        if own.lease.is_none() {
            let is_in_doubt = is_only_copy && self.may_be_removed_at_old_agent(own);
            return is_in_doubt.then_some(CopyDuty::Withhold);
        }
        let is_in_doubt = own.rank.time_us <= self.missed_us(self.horizons.at_start?.0, Retention::Brief)?;
        let has_client = own.session().is_some_and(|session| self.is_session_running(session));
        if !is_in_doubt || has_client {
            return None;
        }
        // Its client learns of that at the next renewal.
        if let Some(session) = own.session() {
            self.lose_session(session);
        }
        Some(CopyDuty::Withdraw)
    }

    pub(super) fn review_doubts(&mut self) {
        self.drop_changes_ended_at_old_agents();
        for key in self.doubts.restored.keys() {
            self.holding.look_at(key, self.ledger.clock.now());
        }
    }

    /// What the earlier start knew, as long as copies are in doubt. A crash must leave them in doubt.
    pub(super) fn knowledge_in_doubt_us(&self) -> Option<u64> {
        let horizons_us = self.horizons.at_start?.0;
        let known = self.doubts.knew_until_us?;
        let has_doubts = Retention::BOTH.into_iter().any(|one| self.missed_us(horizons_us, one).is_some());
        has_doubts.then_some(known[0].min(known[1]))
    }

    /// The horizon among these, if this agent may have missed an ending before it.
    pub(crate) fn missed_us(&self, horizons_us: [u64; 2], retention: Retention) -> Option<u64> {
        let index = retention as usize;
        let known_us = self.doubts.knew_until_us?[index].max(self.horizons.own_us[index]);
        (horizons_us[index] > known_us).then_some(horizons_us[index])
    }
}
