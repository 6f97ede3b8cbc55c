//! What an agent must do with its own copies. It withdraws those that have lost, and applies operators' changes to the
//! others, so that statements need not be kept for ever, and members of earlier releases see the result.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::AgentLedger;
use super::contact::is_ending_in_doubt;
use crate::entry_definition::EntryDefinition;
use tidings_core::ledger::{
    CHANGES_MAX, Claim, IdHistory, KnownCopy, RankedStatement, Retention, SharedId, StatementClass,
};
use tidings_core::own::{CHANGES_PER_TURN, OperatorChanges};
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;

/// The time in which gossip usually brings a change to all members.
pub const GOSSIP_WAIT: Duration = Duration::from_millis(250);
/// Statements that are made ahead of need count as changes. Operators keep half of the limit for themselves, and
/// absent holders leave room for sessions. Repeated registrations are the most common, and leave room for all others.
const SESSIONS_STATED_BELOW: usize = CHANGES_MAX / 2;
const ABSENCES_STATED_BELOW: usize = CHANGES_MAX / 4;
const REPEATS_STATED_BELOW: usize = CHANGES_MAX / 8;

/// What an agent must do with one of its copies.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CopyDuty {
    /// Publish it, with these changes.
    Serve(OperatorChanges),
    /// Withdraw it: it was removed, or another agent has a later copy.
    Withdraw,
    /// Stop publishing it, but keep it for the operator. It was probably removed while the agent was away.
    Withhold,
}

/// The copies that need a look.
#[derive(Default, Debug)]
pub(crate) struct Holding {
    due: BTreeSet<(Time, Key)>,
    /// When each own copy is withdrawn that another agent's has replaced.
    replaced: BTreeMap<Key, Time>,
}

impl Holding {
    pub(crate) fn look_at(&mut self, key: &Key, at: Time) {
        self.due.insert((at, key.clone()));
    }
}

impl AgentLedger {
    /// The next keys of the agent's copies for which it must ask [`duty`](Self::duty) now.
    pub(crate) fn take_due_copies(&mut self) -> BTreeSet<Key> {
        let now = self.clock.now();
        let mut keys = BTreeSet::new();
        while keys.len() < CHANGES_PER_TURN && self.next_duty().is_some_and(|at| at <= now) {
            keys.extend(self.holding.due.pop_first().map(|(_, key)| key));
        }
        if !keys.is_empty() && self.next_duty().is_none_or(|at| at > now) {
            // An entry outlives its wait only if the agent has dropped the copy for another reason.
            self.holding.replaced.retain(|key, at| *at > now || keys.contains(key));
        }
        keys
    }

    /// When [`take_due_copies`](Self::take_due_copies) returns something next.
    pub(crate) fn next_duty(&self) -> Option<Time> {
        self.holding.due.first().map(|(at, _)| *at)
    }

    /// What the agent must do with this copy, which it need not have published yet.
    pub fn duty(&mut self, instance: &Instance) -> CopyDuty {
        let Some(id) = SharedId::of(instance) else { return CopyDuty::Serve(OperatorChanges::default()) };
        let own = KnownCopy::new(self.ledger.me, Arc::new(instance.clone()).into(), instance);
        let others = self.ledger.copies.of(&id).iter().filter(|copy| !copy.is_at(self.ledger.me, &instance.id));
        let copies: Vec<_> = others.cloned().chain([own.clone()]).collect();
        let history = self.ledger.store.history(&id, &copies);
        let serve = CopyDuty::Serve(self.ledger.changes_in(&history, instance));
        let withdrawn_at = self.holding.replaced.remove(&instance.id);
        let sessions = self.unstated_sessions(&id, &history);
        let winner = history.winner().cloned();
        let is_latest = copies.iter().all(|copy| copy.rank <= own.rank);
        let has_ended_in_doubt = is_latest && history.endings_of(&own).all(is_ending_in_doubt);
        let is_only_copy = copies.iter().filter(|copy| copy.rank == own.rank).count() == 1;
        for statement in sessions {
            self.learn_derived(statement);
        }
        match winner {
            None if has_ended_in_doubt => CopyDuty::Withhold,
            None => CopyDuty::Withdraw,
            // Only seniority makes a copy go. Two holders may each take the other's copy for the renewed one.
            Some(winner) if winner.seniority() <= own.seniority() => {
                self.duty_after_absence(&own, is_only_copy).unwrap_or(serve)
            }
            Some(_) if !self.ledger.copies.of(&id).iter().any(|copy| copy.is_at(self.ledger.me, &instance.id)) => {
                CopyDuty::Withdraw
            }
            Some(_) if withdrawn_at.is_some_and(|at| at <= self.ledger.clock.now()) => CopyDuty::Withdraw,
            Some(_) => {
                // A member that heard of the withdrawal before the new copy would have no instance for a moment.
                let at = withdrawn_at.unwrap_or(self.ledger.clock.now() + GOSSIP_WAIT);
                self.holding.replaced.insert(instance.id.clone(), at);
                self.holding.look_at(&instance.id, at);
                serve
            }
        }
    }

    /// Whether a holder that answers has yet to apply the operator's changes of this id.
    pub(crate) fn awaits_holder(&self, id: &SharedId) -> bool {
        let copy = self.ledger.current(id).filter(|copy| copy.is_answered_for()).map(|copy| copy.instance.unpack());
        copy.is_some_and(|copy| !self.ledger.changes_for(&copy).are_applied_to(&copy))
    }

    /// Notes which copies of an id need a look, after its copies or statements have changed.
    pub(crate) fn plan_duties(&mut self, id: &SharedId) {
        let history = self.ledger.store.history(id, self.ledger.copies.of(id));
        if let Some(winner) = history.winner() {
            self.sessions.note_holder(winner, self.ledger.me);
        }
        if history.copies.len() > 1 || !history.statements.is_empty() {
            self.look_at_own_copies(id);
        }
    }

    pub(crate) fn look_at_own_copies(&mut self, id: &SharedId) {
        for own in self.ledger.copies.of(id).iter().filter(|copy| copy.holder == self.ledger.me && !copy.has_departed())
        {
            self.holding.look_at(own.instance.id(), self.ledger.clock.now());
        }
    }

    /// The statements that tell which session each copy is in. They decide later whether the closing of a session has
    /// ended an operator's change. An id that is registered again gets them ahead of need, because a change may be
    /// hidden behind a partition. That also holds within one session: only the earlier copy shows since when the
    /// session has had the id.
    pub(crate) fn unstated_sessions(&self, id: &SharedId, history: &IdHistory<'_>) -> Vec<RankedStatement> {
        let passes_on = history.copies.windows(2).any(|pair| pair[0].session() != pair[1].session());
        let repeats = history.copies.windows(2).any(|pair| pair[0].rank.time_us != pair[1].rank.time_us);
        let has_change = history.statements.iter().any(|one| one.claim.is_change());
        if !(has_change || (passes_on && self.may_state_sessions_ahead()) || (repeats && self.may_state_repeats())) {
            return Vec::new();
        }
        let stated = |copy: &KnownCopy| history.stated_session_at(copy.rank).and_then(|(_, session)| session);
        let unstated = history.copies.iter().filter(|copy| stated(copy) != copy.session());
        unstated
            .map(|copy| RankedStatement::new(id, copy.rank, Retention::Brief, Claim::InSession(copy.session())))
            .collect()
    }

    pub(crate) const fn may_state_sessions_ahead(&self) -> bool {
        self.ledger.store.units(StatementClass::Changes) < SESSIONS_STATED_BELOW
    }

    const fn may_state_repeats(&self) -> bool {
        self.ledger.store.units(StatementClass::Changes) < REPEATS_STATED_BELOW
    }

    /// States what the copies of an id show now, and what must still be known when they are gone.
    pub(crate) fn derive_statements(&mut self, id: &SharedId) {
        let history = self.ledger.history(id);
        let winner = history.winner();
        let mut derived = self.unstated_sessions(id, &history);
        for copy in history.copies {
            let state = |claim| RankedStatement::new(id, copy.rank, copy.retention(), claim);
            let is_ended_for_good = history
                .endings_of(copy)
                .any(|ending| ending.retention >= copy.retention() && !matches!(ending.claim, Claim::SessionClosed(_)));
            if !is_ended_for_good && winner.is_none_or(|winner| may_outlive(copy, winner)) {
                derived.push(state(Claim::Superseded));
            }
        }
        let has_room = self.ledger.store.units(StatementClass::Changes) < ABSENCES_STATED_BELOW;
        let away = winner.filter(|copy| copy.has_departed() && copy.lease.is_none() && has_room);
        let away = away.filter(|copy| self.is_refused_orphan(id) || EntryDefinition::of(copy).is_none());
        derived.extend(away.map(|copy| RankedStatement::new(id, copy.rank, Retention::Lasting, Claim::HolderAway)));
        let latest = winner.map(|winner| winner.rank);
        let ended = history.copies.iter().filter(|copy| copy.lease.is_none() && Some(copy.rank) != latest);
        let ended: Vec<_> = ended.map(|copy| copy.rank).collect();
        let is_useless = |copy: &KnownCopy| copy.has_departed() && Some(copy.rank) != latest;
        if history.copies.iter().any(is_useless) {
            self.ledger.copies.edit(id, |copies| copies.retain(|copy| !is_useless(copy)));
        }
        for rank in ended {
            self.note_seen(rank);
        }
        for statement in derived {
            self.learn_derived(statement);
        }
    }

    /// Ends the operator's changes of a copy that is withheld, so that the next registration of its id has none.
    pub(crate) fn end_changes_of(&mut self, id: &SharedId) {
        let ends: Vec<_> = self.ledger.history(id).changes().filter_map(RankedStatement::end_of_change).collect();
        for end in ends {
            self.state(end);
        }
    }
}

/// Whether a copy of an earlier registration could count again once the winner is gone. Usually its holder withdraws
/// it long before that, and no statement is needed.
fn may_outlive(copy: &KnownCopy, winner: &KnownCopy) -> bool {
    let is_withdrawn_soon = copy.is_answered_for() && winner.is_answered_for();
    copy.rank < winner.rank && (!is_withdrawn_soon || copy.retention() > winner.retention())
}
