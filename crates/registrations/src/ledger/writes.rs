//! The writes that an agent takes: registrations, removals, and operators' changes.

use std::sync::Arc;
use std::time::Duration;

use super::AgentLedger;
use tidings_core::ledger::metadata::{GUARDED, LEASE_PENDING};
use tidings_core::ledger::{
    CHANGES_MAX, Claim, LearnedFrom, MemberPhase, Rank, RankedStatement, Replica, Retention, SharedId,
    StatedMaintenance, StatementClass, WeightOverride,
};
use tidings_core::membership::NodeId;
use tidings_core::own::{FieldChange, Maintenance, OperatorChanges};
use tidings_core::records::{Instance, Key};

/// Why a write was not made.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum WriteRefusal {
    /// The agent has not seen the writes of the others yet.
    Joining,
    /// The agent drains or has left, so the write might not spread.
    Leaving,
    /// The instance is not registered.
    NotRegistered,
    /// The holder requires a token, and none was checked.
    NeedsToken(Key, NodeId),
    /// The holder takes no changes from other members.
    HolderOnly(Key, NodeId),
    /// The cluster keeps [`CHANGES_MAX`] changes.
    TooManyChanges,
}

/// What a client deletes.
#[derive(Clone, Debug)]
pub enum Removal {
    /// One id, with the retention that is needed if this agent knows nothing of it.
    Id(SharedId, Retention),
    /// All ids with this prefix.
    Prefix(SharedId),
    /// The registrations of an id with a lease. The operator's changes stay.
    Registrations(SharedId),
}

impl AgentLedger {
    /// A rank above all that this agent has seen.
    ///
    /// # Errors
    /// The agent takes no writes now.
    pub fn next_rank(&mut self) -> Result<Rank, WriteRefusal> {
        match self.ledger.phase {
            MemberPhase::Joining => Err(WriteRefusal::Joining),
            MemberPhase::Draining | MemberPhase::Left => Err(WriteRefusal::Leaving),
            MemberPhase::Ready => Ok(self.ledger.clock.next_rank(self.ledger.me)),
        }
    }

    /// Ranks a new registration. The agent must save the replica before it publishes it: the other agents drop the
    /// registrations that it replaces.
    ///
    /// # Errors
    /// See [`WriteRefusal`].
    pub fn register(&mut self, instance: &mut Instance) -> Result<(), WriteRefusal> {
        let just_before = self.next_rank()?;
        let rank = self.next_rank()?;
        rank.write(instance);
        let id = SharedId::of(instance).ok_or(WriteRefusal::NotRegistered)?;
        self.check_replacement(&id, instance)?;
        // This time tells the new replica from each earlier one, also from a move that this agent has not seen.
        instance.registered_at = self.ledger.clock.unix_ms().max(self.last_held_since_ms(&id).saturating_add(2));
        rank.write(instance);
        self.end_outdated_changes(&id, instance, rank);
        // A lease ends without a lasting statement.
        if Retention::of(instance) == Retention::Brief {
            self.end_entries_up_to(&id, just_before);
        }
        if !self.ledger.replicas.of(&id).is_empty() {
            let new = Replica::new(self.ledger.me, Arc::new(instance.clone()).into(), instance);
            let replicas: Vec<_> = self.ledger.replicas.of(&id).iter().cloned().chain([new]).collect();
            let sessions = self.unstated_sessions(&id, &self.ledger.store.history(&id, &replicas));
            for statement in sessions {
                self.state(statement);
            }
        }
        Ok(())
    }

    /// Prepares this agent's replica of a registration whose client now renews it here. The rank stays, so the replica
    /// wins only over the other replicas of the same registration.
    ///
    /// # Errors
    /// [`WriteRefusal::NotRegistered`] if the registration no longer counts.
    pub(crate) fn move_here(&mut self, instance: &mut Instance) -> Result<(), WriteRefusal> {
        self.next_rank()?;
        let rank = Rank::of(instance);
        let id =
            SharedId::of(instance).filter(|id| self.ledger.current(id).is_some_and(|replica| replica.rank == rank));
        let id = id.ok_or(WriteRefusal::NotRegistered)?;
        self.check_replacement(&id, instance)?;
        instance.registered_at = self.last_held_since_ms(&id).saturating_add(1);
        rank.write(instance);
        Ok(())
    }

    /// Ranks an edit that the holder makes of its replica. It wins over no write that the holder has not seen.
    ///
    /// # Errors
    /// [`WriteRefusal::NotRegistered`] if the registration no longer counts.
    pub(crate) fn edit(&mut self, instance: &mut Instance) -> Result<(), WriteRefusal> {
        self.next_rank()?;
        let rank = Rank::of(instance);
        let current = SharedId::of(instance).and_then(|id| self.ledger.current(&id));
        current.filter(|replica| replica.rank <= rank).ok_or(WriteRefusal::NotRegistered)?;
        rank.edited().write(instance);
        Ok(())
    }

    /// The replicas that count of the ids that a removal names.
    pub fn removed_by(&self, removal: &Removal) -> Vec<Replica> {
        match removal {
            Removal::Id(id, _) | Removal::Registrations(id) => self.ledger.current(id).into_iter().cloned().collect(),
            Removal::Prefix(prefix) => self.current_with_prefix(prefix),
        }
    }

    /// Ends all registrations and changes up to `rank`, whether this agent has seen them or not.
    ///
    /// # Errors
    /// The agent takes no writes now, or a holder forbids one of the removals. None is made then.
    pub(crate) fn remove(&mut self, removals: &[Removal], rank: Rank, has_token: bool) -> Result<(), WriteRefusal> {
        // A draining agent gives no rank, so this completes a removal that it has acknowledged before.
        if self.ledger.phase != MemberPhase::Draining {
            self.next_rank()?;
        }
        let checked = removals.iter().map(|removal| {
            let removed = self.removed_by(removal);
            let statement = self.removal_statement(removal, rank);
            let has_token = self.check_rights(&removed, has_token)?;
            let is_precaution =
                statement.retention == Retention::Lasting && removed.iter().all(|replica| replica.lease.is_some());
            Ok(RankedStatement { has_token, is_precaution, ..statement })
        });
        for statement in checked.collect::<Result<Vec<_>, _>>()? {
            self.state(statement);
        }
        Ok(())
    }

    /// Ends the registration of this replica and all before it, and nothing else.
    pub(crate) fn supersede(&mut self, instance: &Instance) {
        if let Some(id) = SharedId::of(instance) {
            self.state(RankedStatement::new(&id, Rank::of(instance), Retention::of(instance), Claim::Superseded));
        }
    }

    /// The least rank of a removal that ends this replica with the operator's changes that this agent knows.
    pub(crate) fn rank_to_remove(&self, instance: &Instance) -> Rank {
        let stated = SharedId::of(instance).into_iter().flat_map(|id| self.ledger.store.about(id));
        stated.map(|statement| statement.rank).fold(Rank::of(instance), Rank::max)
    }

    /// Makes an operator's change. It holds for later registrations of the id too, until the id is removed.
    ///
    /// # Errors
    /// See [`WriteRefusal`].
    pub(crate) fn change(&mut self, id: &SharedId, change: FieldChange, has_token: bool) -> Result<(), WriteRefusal> {
        let rank = self.next_rank()?;
        let replica = self.ledger.current(id).ok_or(WriteRefusal::NotRegistered)?.clone();
        self.check_rights(std::slice::from_ref(&replica), has_token)?;
        let instance = replica.instance.unpack();
        let instead_of = OperatorChanges::registered_weight(&instance);
        let claim = match change {
            FieldChange::WeightField(weight) if weight == instead_of => Claim::Weight(None),
            FieldChange::Weight(weight) | FieldChange::WeightField(weight) => {
                Claim::Weight(Some(WeightOverride { weight, instead_of }))
            }
            FieldChange::Maintenance(maintenance) => self.maintenance_claim(maintenance.as_ref(), rank),
            FieldChange::Override(status) => Claim::Override(status),
        };
        let statement = RankedStatement::new(id, rank, Retention::of(&instance), claim);
        if self.ledger.store.units(StatementClass::Changes) >= CHANGES_MAX
            && !statement.claim.is_end_of_change()
            && self.ledger.store.at(&statement.slot()).is_none()
        {
            return Err(WriteRefusal::TooManyChanges);
        }
        self.state(statement);
        if self.ledger.history(id).stated_session_at(replica.rank).and_then(|(_, session)| session) != replica.session()
        {
            self.state(RankedStatement::new(id, replica.rank, Retention::Brief, Claim::InSession(replica.session())));
        }
        Ok(())
    }

    pub(crate) fn state(&mut self, statement: RankedStatement) {
        self.role().learn(statement, LearnedFrom::Client, Duration::ZERO);
    }

    pub(super) fn learn_derived(&mut self, statement: RankedStatement) {
        self.role().learn(statement, LearnedFrom::Replicas, Duration::ZERO);
    }

    /// Checks that the holders of these replicas allow a change. Returns whether it has the rights of a token, as an
    /// agent has over its own replicas, unless it is only their stand-in.
    pub(crate) fn check_rights(&self, replicas: &[Replica], has_token: bool) -> Result<bool, WriteRefusal> {
        for replica in replicas.iter().filter(|replica| self.is_protected_by_other(replica)) {
            if replica.is_holder_only && replica.holder != self.ledger.me {
                return Err(WriteRefusal::HolderOnly(replica.instance.id().clone(), replica.holder));
            }
            if replica.is_guarded && !has_token {
                return Err(WriteRefusal::NeedsToken(replica.instance.id().clone(), replica.holder));
            }
        }
        Ok(has_token || replicas.iter().any(|replica| replica.is_guarded))
    }

    fn removal_statement(&self, removal: &Removal, rank: Rank) -> RankedStatement {
        match removal {
            Removal::Prefix(prefix) => RankedStatement::new(prefix, rank, Retention::Lasting, Claim::PrefixRemoved),
            Removal::Registrations(id) => RankedStatement::new(id, rank, Retention::Brief, Claim::Superseded),
            Removal::Id(id, if_unknown) => {
                let stated = self.ledger.store.about(id.clone()).map(|one| one.retention).max();
                let known = self.ledger.replicas.of(id).iter().map(Replica::retention).max().max(stated);
                RankedStatement::new(id, rank, known.unwrap_or(*if_unknown), Claim::Removed)
            }
        }
    }

    fn is_protected_by_other(&self, replica: &Replica) -> bool {
        replica.holder != self.ledger.me || replica.is_stand_in()
    }

    /// Checks that a new replica may replace the one that counts.
    fn check_replacement(&mut self, id: &SharedId, new: &Instance) -> Result<(), WriteRefusal> {
        self.note_registration();
        let Some(before) = self.ledger.current(id).filter(|replica| self.is_protected_by_other(replica)) else {
            return Ok(());
        };
        // A move ends the earlier replica, so it needs the token that a removal would need.
        if (before.lease.is_none() || before.is_served()) && before.is_guarded && !new.meta.contains_key(GUARDED) {
            return Err(WriteRefusal::NeedsToken(new.id.clone(), before.holder));
        }
        Ok(())
    }

    /// A registration with another weight ends the operator's weight. As in Eureka, an override ends with a lease that
    /// has run out, and a registration may bring one if there is none.
    fn end_outdated_changes(&mut self, id: &SharedId, instance: &Instance, rank: Rank) {
        let history = self.ledger.history(id);
        let has_other_weight = history
            .changes()
            .any(|change| matches!(change.claim, Claim::Weight(Some(set)) if set.instead_of != instance.weight));
        let overridden = self.ledger.changes_in(&history, instance).status;
        let was_evicted = history.winner().is_some_and(is_evicted);
        let status = overridden.filter(|_| !was_evicted).or(OperatorChanges::of(instance).status);
        let claims = [
            has_other_weight.then_some(Claim::Weight(None)),
            (status != overridden).then_some(Claim::Override(status)),
        ];
        for claim in claims.into_iter().flatten() {
            self.state(RankedStatement::new(id, rank, Retention::of(instance), claim));
        }
    }

    pub(crate) fn maintenance_claim(&self, maintenance: Option<&Maintenance>, rank: Rank) -> Claim {
        let age_ms = self.ledger.clock.time_us().saturating_sub(rank.time_us) / 1_000;
        Claim::Maintenance(maintenance.map(|one| StatedMaintenance {
            reason: Arc::clone(&one.reason),
            for_ms: one.until_ms.map(|until| until.saturating_sub(self.ledger.clock.unix_ms()).saturating_add(age_ms)),
        }))
    }

    fn last_held_since_ms(&self, id: &SharedId) -> u64 {
        self.ledger.replicas.of(id).iter().map(|replica| replica.held_since_ms).max().unwrap_or(0)
    }
}

/// Whether a client without a session has let its lease run out. The absence of its agent does not count.
fn is_evicted(replica: &Replica) -> bool {
    let is_pending =
        || replica.instance.unpack().meta.get(Instance::LEASE_EXPIRED).is_some_and(|value| **value == *LEASE_PENDING);
    replica.has_lost_its_lease && replica.session().is_none() && !is_pending()
}
