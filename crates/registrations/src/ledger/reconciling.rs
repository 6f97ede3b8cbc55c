//! Reconciles an agent's own replicas with the ledger. It withdraws those that are removed or replaced, and applies
//! operators' changes to the others. So statements can be garbage-collected.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::AgentLedger;
use super::version_vectors::is_presumed_removal;
use crate::entry_definition::EntryDefinition;
use tidings_core::ledger::{
    CHANGES_MAX, Claim, IdHistory, RankedStatement, Replica, Retention, SharedId, StatementClass,
};
use tidings_core::own::{CHANGES_PER_TURN, OperatorChanges};
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;

/// The time in which gossip usually brings a change to all members.
pub const GOSSIP_WAIT: Duration = Duration::from_millis(250);
/// Precautionary statements count towards the limit on operators' changes. So each kind is written only below a share
/// of that limit: for an id that changes its session, for an absent holder, and for a repeated registration.
const SESSIONS_STATED_BELOW: usize = CHANGES_MAX / 2;
const ABSENCES_STATED_BELOW: usize = CHANGES_MAX / 4;
const REPEATS_STATED_BELOW: usize = CHANGES_MAX / 8;

/// What an agent must do with one of its replicas.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReplicaAction {
    /// Publish it, with these changes.
    Serve(OperatorChanges),
    /// Withdraw it: it was removed, or another agent has a later replica.
    Withdraw,
    /// Stop publishing it, but keep it for the operator. It was probably removed while the agent was away.
    Withhold,
}

/// The replicas that need reconciliation.
#[derive(Default, Debug)]
pub(crate) struct Reconciling {
    due: BTreeSet<(Time, Key)>,
    /// When each own replica is withdrawn that another agent's has replaced.
    replaced: BTreeMap<Key, Time>,
}

impl Reconciling {
    pub(crate) fn schedule(&mut self, key: &Key, at: Time) {
        self.due.insert((at, key.clone()));
    }
}

impl AgentLedger {
    /// The next keys of the agent's replicas for which it must ask [`reconcile`](Self::reconcile) now.
    pub(crate) fn take_due_replicas(&mut self) -> BTreeSet<Key> {
        let now = self.clock.now();
        let mut keys = BTreeSet::new();
        while keys.len() < CHANGES_PER_TURN && self.next_reconciliation().is_some_and(|at| at <= now) {
            keys.extend(self.reconciling.due.pop_first().map(|(_, key)| key));
        }
        if !keys.is_empty() && self.next_reconciliation().is_none_or(|at| at > now) {
            // A deadline is left over if the agent has dropped the replica for another reason.
            self.reconciling.replaced.retain(|key, at| *at > now || keys.contains(key));
        }
        keys
    }

    /// When [`take_due_replicas`](Self::take_due_replicas) returns something next.
    pub(crate) fn next_reconciliation(&self) -> Option<Time> {
        self.reconciling.due.first().map(|(at, _)| *at)
    }

    /// What the agent must do with this replica, which it need not have published yet.
    pub fn reconcile(&mut self, instance: &Instance) -> ReplicaAction {
        let Some(id) = SharedId::of(instance) else { return ReplicaAction::Serve(OperatorChanges::default()) };
        let own = Replica::new(self.ledger.me, Arc::new(instance.clone()).into(), instance);
        let others = self.ledger.replicas.of(&id).iter().filter(|replica| !replica.is_at(self.ledger.me, &instance.id));
        let replicas: Vec<_> = others.cloned().chain([own.clone()]).collect();
        let history = self.ledger.store.history(&id, &replicas);
        let serve = ReplicaAction::Serve(self.ledger.changes_in(&history, instance));
        let withdrawn_at = self.reconciling.replaced.remove(&instance.id);
        let sessions = self.unstated_sessions(&id, &history);
        let winner = history.winner().cloned();
        let is_latest = replicas.iter().all(|replica| replica.rank <= own.rank);
        let is_presumed_removed = is_latest && history.tombstones_of(&own).all(is_presumed_removal);
        let is_only_replica = replicas.iter().filter(|replica| replica.rank == own.rank).count() == 1;
        for statement in sessions {
            self.learn_derived(statement);
        }
        match winner {
            None if is_presumed_removed => ReplicaAction::Withhold,
            None => ReplicaAction::Withdraw,
            // A replica yields only to a senior one. Liveness must not decide: two holders may each see only the
            // other's replica as served.
            Some(winner) if winner.seniority() <= own.seniority() => {
                self.action_if_unconfirmed(&own, is_only_replica).unwrap_or(serve)
            }
            Some(_)
                if !self.ledger.replicas.of(&id).iter().any(|replica| replica.is_at(self.ledger.me, &instance.id)) =>
            {
                ReplicaAction::Withdraw
            }
            Some(_) if withdrawn_at.is_some_and(|at| at <= self.ledger.clock.now()) => ReplicaAction::Withdraw,
            Some(_) => {
                // A member that heard of the withdrawal before the new replica would have no instance for a moment.
                let at = withdrawn_at.unwrap_or(self.ledger.clock.now() + GOSSIP_WAIT);
                self.reconciling.replaced.insert(instance.id.clone(), at);
                self.reconciling.schedule(&instance.id, at);
                serve
            }
        }
    }

    /// Whether a holder that answers has yet to apply the operator's changes of this id.
    pub(crate) fn awaits_holder(&self, id: &SharedId) -> bool {
        let Some(replica) = self.ledger.current(id).filter(|replica| replica.has_live_holder()) else { return false };
        let instance = replica.instance.unpack();
        let of_holder = EntryDefinition::of(replica).and_then(|definition| definition.holder_maintenance);
        !self.ledger.changes_for(&instance).are_applied_to(&instance)
            || of_holder.is_some_and(|maintenance| maintenance.after_us < self.maintenance_ended_us(id))
    }

    pub(crate) fn reconcile_at(&mut self, key: &Key, at: Time) {
        self.reconciling.schedule(key, at);
    }

    /// Notes which replicas of an id need reconciliation, after its replicas or statements have changed.
    pub(crate) fn plan_reconciliation(&mut self, id: &SharedId) {
        let history = self.ledger.store.history(id, self.ledger.replicas.of(id));
        if let Some(winner) = history.winner() {
            self.sessions.note_holder(winner, self.ledger.me);
        }
        // A stand-in may have given its second opinion to one that is gone now.
        let has_stand_in = history.replicas.iter().any(Replica::is_stand_in);
        if has_stand_in || history.replicas.len() > 1 || !history.statements.is_empty() {
            self.schedule_own_replicas(id);
        }
    }

    pub(crate) fn schedule_own_replicas(&mut self, id: &SharedId) {
        for own in self
            .ledger
            .replicas
            .of(id)
            .iter()
            .filter(|replica| replica.holder == self.ledger.me && !replica.has_departed())
        {
            self.reconciling.schedule(own.instance.id(), self.ledger.clock.now());
        }
    }

    /// The missing statements that record which session each replica is in.
    ///
    /// The closing of a session ends an operator's change only if the id was in that session then, and the replicas
    /// that show this may be gone. An id that is registered again gets the statements as a precaution, because a change
    /// may be hidden behind a partition. That also holds within one session: only the earlier replica shows since when
    /// the session has had the id.
    pub(crate) fn unstated_sessions(&self, id: &SharedId, history: &IdHistory<'_>) -> Vec<RankedStatement> {
        let passes_on = history.replicas.windows(2).any(|pair| pair[0].session() != pair[1].session());
        let repeats = history.replicas.windows(2).any(|pair| pair[0].rank.time_us != pair[1].rank.time_us);
        let has_change = history.statements.iter().any(|one| one.claim.is_change());
        if !(has_change || (passes_on && self.may_state_sessions_ahead()) || (repeats && self.may_state_repeats())) {
            return Vec::new();
        }
        let stated = |replica: &Replica| history.stated_session_at(replica.rank).and_then(|(_, session)| session);
        let unstated = history.replicas.iter().filter(|replica| stated(replica) != replica.session());
        unstated
            .map(|replica| {
                RankedStatement::new(id, replica.rank, Retention::Brief, Claim::InSession(replica.session()))
            })
            .collect()
    }

    pub(crate) const fn may_state_sessions_ahead(&self) -> bool {
        self.ledger.store.units(StatementClass::Changes) < SESSIONS_STATED_BELOW
    }

    const fn may_state_repeats(&self) -> bool {
        self.ledger.store.units(StatementClass::Changes) < REPEATS_STATED_BELOW
    }

    /// Writes the statements that must outlast the replicas of an id: tombstones for replaced registrations, their
    /// sessions, and the absence of a holder. Drops the departed replicas that no longer count.
    pub(crate) fn derive_statements(&mut self, id: &SharedId) {
        let history = self.ledger.history(id);
        let winner = history.winner();
        let mut derived = self.unstated_sessions(id, &history);
        for replica in history.replicas {
            let state = |claim| RankedStatement::new(id, replica.rank, replica.retention(), claim);
            let is_ended_for_good = history.tombstones_of(replica).any(|tombstone| {
                tombstone.retention >= replica.retention() && !matches!(tombstone.claim, Claim::SessionClosed(_))
            });
            if !is_ended_for_good && winner.is_none_or(|winner| may_outlive(replica, winner)) {
                derived.push(state(Claim::Superseded));
            }
        }
        let has_room = self.ledger.store.units(StatementClass::Changes) < ABSENCES_STATED_BELOW;
        let away = winner.filter(|replica| replica.has_departed() && replica.lease.is_none() && has_room);
        let away = away.filter(|replica| self.is_refused_orphan(id) || EntryDefinition::of(replica).is_none());
        derived
            .extend(away.map(|replica| RankedStatement::new(id, replica.rank, Retention::Lasting, Claim::HolderAway)));
        let latest = winner.map(|winner| winner.rank);
        let ended = history.replicas.iter().filter(|replica| replica.lease.is_none() && Some(replica.rank) != latest);
        let ended: Vec<_> = ended.map(|replica| replica.rank).collect();
        let is_useless = |replica: &Replica| replica.has_departed() && Some(replica.rank) != latest;
        if history.replicas.iter().any(is_useless) {
            self.ledger.replicas.edit(id, |replicas| replicas.retain(|replica| !is_useless(replica)));
        }
        for rank in ended {
            self.note_seen(rank);
        }
        for statement in derived {
            self.learn_derived(statement);
        }
    }

    /// Ends the operator's changes of a withheld or drained replica, so that the next registration of its id has none.
    pub(crate) fn end_changes_of(&mut self, id: &SharedId) {
        let ends: Vec<_> = self.ledger.history(id).changes().filter_map(RankedStatement::end_of_change).collect();
        for end in ends {
            self.state(end);
        }
    }
}

/// Whether a replica of an earlier registration could count again once the winner is gone. Usually its holder withdraws
/// it long before that, and no statement is needed.
fn may_outlive(replica: &Replica, winner: &Replica) -> bool {
    let is_withdrawn_soon = replica.has_live_holder() && winner.has_live_holder();
    replica.rank < winner.rank && (!is_withdrawn_soon || replica.retention() > winner.retention())
}
