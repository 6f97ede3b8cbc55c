//! Shared instances, whose ids hold for the whole cluster. This module checks the rights of a client, and asks the
//! holder where a statement is not enough. The [ledger](tidings_core::ledger) decides all else.

use std::sync::Arc;

use tokio::time::Instant;

use super::access::check_ids_of_checks;
use super::owner::{Asker, ChangeError, InstanceChange};
use super::requester::{Requester, require_service};
use super::running::LocalServicesInner;
use super::{LocalServiceError, LocalServices};
use crate::checks::Check;
use tidings::internal::operator::ChangedInstance;
use tidings_core::ledger::{Rank, Replica, SharedId};
use tidings_core::membership::NodeId;
use tidings_core::own::FieldChange;
use tidings_core::records::{Instance, Key};
use tidings_registrations::ledger::{GOSSIP_WAIT, Removal};
use tidings_registrations::{AgentWrites, removal_of};

impl LocalServices {
    /// The replica of an id that counts, also if its holder is stopped; `None` if the id is not registered.
    #[doc(hidden)]
    pub fn current(&self, id: &SharedId) -> Option<Replica> {
        self.shared.with(|writes| writes.ledger().current(id).cloned())
    }

    /// The replicas that count of all ids with this prefix.
    #[doc(hidden)]
    pub fn current_with_prefix(&self, prefix: &SharedId) -> Vec<Replica> {
        self.shared.with(|writes| writes.ledger().current_with_prefix(prefix))
    }

    /// Call this before "not found". It fails if the instance is at an agent that had left before this one started.
    #[doc(hidden)]
    pub fn check_not_unseen(&self, key: &Key) -> Result<(), LocalServiceError> {
        let is_unseen = self.shared.with(|writes| writes.ledger().has_unseen_key(key));
        if is_unseen { Err(LocalServiceError::HolderAway { name: key.to_string() }) } else { Ok(()) }
    }

    /// Waits until what a client has told another agent before `asked_at` should be known here.
    #[doc(hidden)]
    pub async fn wait_for_gossip(&self, asked_at: Instant) {
        if self.registry().members().len() > 1 {
            tokio::time::sleep_until(asked_at + GOSSIP_WAIT).await;
        }
    }

    /// The name of a member, or its id if it is no longer listed.
    #[doc(hidden)]
    pub fn member_name(&self, id: NodeId) -> String {
        self.shared.with(|writes| writes.member_name(id))
    }

    /// Registers an instance with a cluster-wide id that lasts until it is withdrawn. It moves between agents like one
    /// with a lease, and ends the lease of the instance that it replaces.
    #[doc(hidden)]
    pub async fn register_lasting(&self, instance: Instance, checks: Vec<Check>) -> Result<(), LocalServiceError> {
        let rights = &self.shared.rights();
        check_ids_of_checks(&checks)?;
        let service = Arc::clone(&instance.service);
        let begun =
            self.shared.begin(|writes| writes.register_lasting(instance, checks, rights).map(|ticket| (ticket, ())));
        self.note_registration(&service, begun.is_ok());
        self.shared.answer(begun?.0).await
    }

    /// Deletes ids at all agents, whether this agent sees a replica or not. A token for single services deletes only
    /// the replicas that this agent sees, because an id does not say which service it has.
    ///
    /// # Errors
    /// This agent takes no writes now, or a holder forbids it.
    #[doc(hidden)]
    pub async fn remove(&self, removals: Vec<Removal>, asker: Asker) -> Result<(), LocalServiceError> {
        let rank = self.shared.with(AgentWrites::next_rank)?;
        let removals = match Requester::limited() {
            Some(_) => {
                self.removed_by(&removals).iter().flat_map(|replica| removal_of(&replica.instance.unpack())).collect()
            }
            None => removals,
        };
        self.remove_up_to(rank, removals, asker).await
    }

    /// Deletes ids that only instances of `service` can have, whether this agent sees a replica or not.
    #[doc(hidden)]
    pub async fn remove_of_service(
        &self,
        service: &str,
        removals: Vec<Removal>,
        asker: Asker,
    ) -> Result<(), LocalServiceError> {
        require_service(service)?;
        let rank = self.shared.with(AgentWrites::next_rank)?;
        self.remove_up_to(rank, removals, asker).await
    }

    /// Whether an operator's change holds for an id.
    #[doc(hidden)]
    pub fn has_operator_change(&self, id: &SharedId) -> bool {
        self.shared.with(|writes| writes.ledger().history(id).changes().any(|change| !change.claim.is_end_of_change()))
    }

    /// Deletes an id of `service` that has a lease, but keeps the operator's changes. A
    /// [removal up to](Self::remove_up_to) the returned rank ends them too.
    #[doc(hidden)]
    pub async fn remove_registrations(
        &self,
        service: &str,
        id: SharedId,
        asker: Asker,
    ) -> Result<Rank, LocalServiceError> {
        require_service(service)?;
        let rank = self.shared.with(AgentWrites::next_rank)?;
        self.remove_up_to(rank, vec![Removal::Registrations(id)], asker).await?;
        Ok(rank)
    }

    /// Deletes the id of this instance.
    #[doc(hidden)]
    pub async fn remove_instance(&self, instance: &Instance, asker: Asker) -> Result<(), LocalServiceError> {
        self.remove_of_service(&instance.service, removal_of(instance), asker).await
    }

    /// Makes an operator's change of the instance whose replica this is.
    #[doc(hidden)]
    pub async fn change_shared(
        &self,
        replica: &Replica,
        change: InstanceChange,
        asker: Asker,
    ) -> Result<ChangedInstance, ChangeError> {
        let instance = Arc::unwrap_or_clone(replica.instance.unpack());
        require_service(&instance.service)?;
        let change = match change {
            InstanceChange::Deregister | InstanceChange::Drain(_) => {
                return self.take_out(replica, change, asker).await;
            }
            InstanceChange::Field(change) => change,
            // Only the holder can edit its replica.
            _ if replica.has_departed() => {
                return Err(LocalServiceError::HolderAway { name: instance.id.to_string() }.into());
            }
            change => return self.change_at(replica.holder, &instance.id, change, asker).await,
        };
        Ok(ChangedInstance::published(self.state_change(instance, change, asker).await?))
    }

    /// States an operator's change, and returns the instance as callers get it afterwards.
    #[doc(hidden)]
    pub async fn state_change(
        &self,
        instance: Instance,
        change: FieldChange,
        asker: Asker,
    ) -> Result<Instance, LocalServiceError> {
        let rights = &self.shared.rights_of(asker);
        require_service(&instance.service)?;
        self.shared.check_right_to_change()?;
        let (id, what) = (SharedId::of(&instance), InstanceChange::from(change.clone()).in_words());
        let current = |writes: &AgentWrites| writes.ledger().current(id.as_ref()?).cloned();
        let (pending, replica) = self
            .shared
            .begin(|writes| writes.state_change(&instance, change, rights).map(|ticket| (ticket, current(writes))))?;
        self.shared.note_statement(replica.as_slice(), &what);
        self.shared.answer(pending).await?;
        Ok(self
            .shared
            .with(|writes| current(writes).map(|replica| writes.ledger().as_shown(&replica)))
            .unwrap_or(instance))
    }

    /// Deletes an id. For a drain, a holder that answers first tells all members.
    async fn take_out(
        &self,
        replica: &Replica,
        change: InstanceChange,
        asker: Asker,
    ) -> Result<ChangedInstance, ChangeError> {
        let instance = Arc::unwrap_or_clone(replica.instance.unpack());
        let rank = self.shared.with(AgentWrites::next_rank)?;
        let removals = removal_of(&instance);
        let mut drained = None;
        if matches!(change, InstanceChange::Drain(_)) && replica.has_live_holder() {
            match self.change_at(replica.holder, &instance.id, change, asker).await {
                Err(error) if error.is_forbidden() => return Err(error),
                answer => drained = answer.ok(),
            }
        }
        // The holder keeps an instance with a lease, because its client would register it again.
        if drained.is_none() || replica.lease.is_none() {
            self.remove_up_to(rank, removals, asker).await?;
        }
        Ok(drained.unwrap_or_else(|| ChangedInstance::withdrawn(instance, None)))
    }

    /// Deletes what was written of these ids up to `rank`. Later writes stay.
    #[doc(hidden)]
    pub async fn remove_up_to(
        &self,
        rank: Rank,
        removals: Vec<Removal>,
        asker: Asker,
    ) -> Result<(), LocalServiceError> {
        let rights = &self.shared.rights_of(asker);
        self.shared.check_right_to_change()?;
        let mut replicas = self.removed_by(&removals);
        replicas.retain(|replica| replica.rank <= rank);
        rights.require_replicas(&replicas)?;
        let are_leased = !replicas.is_empty() && replicas.iter().all(|replica| replica.lease.is_some());
        let (pending, ()) =
            self.shared.begin(|writes| writes.remove(&removals, rank, rights).map(|ticket| (ticket, ())))?;
        self.shared.note_statement(&replicas, &InstanceChange::Deregister.in_words());
        let removed = self.shared.answer(pending).await;
        if are_leased { removed.or_else(unless_only_unsaved) } else { removed }
    }

    fn removed_by(&self, removals: &[Removal]) -> Vec<Replica> {
        self.shared.with(|writes| removals.iter().flat_map(|one| writes.ledger().removed_by(one)).collect())
    }
}

impl LocalServicesInner {
    /// A client of this agent, or another member whose rights this agent has checked.
    pub(super) fn own_asker(&self) -> Asker {
        Asker { has_token: self.registry.seam().operator_desk().guards_changes() }
    }
}

/// Ignores a failed save, which is logged and tried again. This is for instances with a lease: if a restart loses the
/// write, the lease or its client puts that right.
pub(super) fn unless_only_unsaved(error: LocalServiceError) -> Result<(), LocalServiceError> {
    if matches!(error, LocalServiceError::NotSaved(_)) { Ok(()) } else { Err(error) }
}
