//! Moves an instance with a cluster-wide id from one agent to another.
//!
//! The new agent registers a copy that ranks after the others, by the rule of [`crate::catalog::listing`]. Each other
//! agent withdraws its copy when it sees that. So a move needs no request, and it also ends after a partition.

use std::sync::{Arc, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ended::{EndedRegistrations, RegistrationId};
use crate::catalog::changes::{ChangeCursor, Changes, Topic};
use crate::catalog::listing::{copies, has_cluster_wide_id, has_lost_its_lease, is_renewed, may_have_copies, replaced};
use crate::catalog::metadata::{GUARDED, OPERATOR_CHANGES, TAKEN_OVER};
use crate::checks::Check;
use crate::fallback::Fallback;
use crate::services::inner::LocalServicesInner;
use crate::services::registered_instance::RegisteredInstance;
use crate::services::saved::WeightOverride;
use crate::services::{Lease, LocalServiceError, LocalServices, Maintenance, SERVICES_LOG};
use tidings_core::records::{Instance, InstanceStatus};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{ServiceInstance, ViewReader};

/// The time in which gossip usually brings a change to all members.
pub(super) const GOSSIP_WAIT: Duration = Duration::from_millis(250);

/// What an operator has changed of an instance that can move. It is published with the instance, and moves along.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(in crate::services) struct OperatorChanges {
    pub(in crate::services) weight: Option<WeightOverride>,
    /// The maintenance of the instance itself. That of its agent stays behind.
    pub(in crate::services) maintenance: Option<Maintenance>,
    pub(in crate::services) is_draining: bool,
}

impl OperatorChanges {
    fn of(instance: &Instance) -> Self {
        let changes = instance.meta.get(OPERATOR_CHANGES).and_then(|json| serde_json::from_str::<Self>(json).ok());
        let mut changes = changes.unwrap_or_default();
        changes.maintenance.take_if(|maintenance| maintenance.check().is_err());
        changes
    }

    pub(in crate::services) fn write(&self, instance: &mut Instance) {
        if *self != Self::default() {
            let json = serde_json::to_string(self).expect("it has only text and numbers");
            instance.meta.insert(OPERATOR_CHANGES.into(), json.into());
        }
    }
}

/// How a registration follows the earlier copies of its instance.
#[derive(Debug)]
pub(in crate::services) struct Succession {
    pub(in crate::services) registered_at: u64,
    /// `None` unless the instance comes from another agent.
    pub(in crate::services) inherited: Option<OperatorChanges>,
}

/// Whether a registration of this instance at another agent replaces it.
pub(in crate::services) fn can_move<'c>(instance: &Instance, mut checks: impl Iterator<Item = &'c Check>) -> bool {
    has_cluster_wide_id(instance) || checks.any(|check| check.is_lease)
}

impl LocalServices {
    /// The copy of an instance that counts, at any agent; `None` if there is none, or a client has withdrawn it.
    pub(crate) fn latest_copy(&self, instance: &Instance) -> Option<ServiceInstance> {
        self.shared.latest_copy(instance)
    }

    /// Registers the copy of another agent here, because its client now renews it here.
    pub(super) async fn take_over(
        &self,
        copy: &ServiceInstance,
        stated: InstanceStatus,
        lease: Lease,
    ) -> Result<(), LocalServiceError> {
        let changes = OperatorChanges::of(&copy.instance);
        if changes.is_draining {
            return Ok(());
        }
        let mut instance = Instance::clone(&copy.instance).with_status(stated);
        instance.meta.insert(TAKEN_OVER.into(), RegistrationId::of(copy).origin);
        instance.weight = changes.weight.map_or(instance.weight, |set| set.instead_of);
        self.start_lease(instance, lease).await
    }

    /// Registers the copy of an agent that has left, with an operator's changes. A copy elsewhere is newer.
    pub(super) async fn bring_back(
        &self,
        copy: &ServiceInstance,
        stated: InstanceStatus,
        lease: Lease,
    ) -> Result<(), LocalServiceError> {
        let changes = OperatorChanges::of(&copy.instance);
        if changes.is_draining || self.has_ended(copy) || self.latest_copy(&copy.instance).is_some() {
            return Ok(());
        }
        let id = &copy.instance.id;
        // It gets no calls until the operator's changes are made again.
        let mut instance = Instance::clone(&copy.instance).with_status(InstanceStatus::Draining);
        instance.weight = changes.weight.map_or(instance.weight, |set| set.instead_of);
        self.register_leased(instance, lease).await?;
        if changes.weight.is_some() {
            self.set_weight(id, copy.instance.weight).await.or_else(unless_only_unsaved)?;
        }
        if changes.maintenance.is_some() {
            self.set_maintenance(id, changes.maintenance).await.or_else(unless_only_unsaved)?;
        }
        self.update(id, move |instance| instance.status = stated).await.map(drop).or_else(unless_only_unsaved)
    }

    /// Whether this is a copy of a registration that was withdrawn through this agent.
    pub(super) fn has_ended(&self, copy: &ServiceInstance) -> bool {
        self.shared.has_ended(copy)
    }
}

impl LocalServicesInner {
    /// Ranks a registration after all copies that this agent sees, whatever the clocks of their agents say.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownInstance`] for a take-over of a copy that no longer counts, and
    /// [`LocalServiceError::GuardedElsewhere`].
    pub(in crate::services) fn succession(&self, new: &Instance, now_ms: u64) -> Result<Succession, LocalServiceError> {
        let seen = self.copies(new).iter().map(|copy| copy.instance.registered_at).max().unwrap_or(0);
        let elsewhere = self.latest_copy(new).filter(|copy| copy.member.peer.id != self.registry.id());
        if let Some(copy) = elsewhere.as_ref().filter(|copy| is_guarded_against(copy, new)) {
            return Err(LocalServiceError::GuardedElsewhere {
                id: new.id.clone(),
                owner: copy.member.name.to_string(),
            });
        }
        // A take-over brings no news. It gets the least time that wins, so that it loses to a registration that this
        // agent has not seen yet.
        let of_take_over = seen.saturating_add(1);
        let registered_at = match new.meta.get(TAKEN_OVER) {
            Some(origin) if elsewhere.as_ref().is_some_and(|copy| RegistrationId::of(copy).origin == *origin) => {
                of_take_over
            }
            Some(_) => return Err(LocalServiceError::unknown(&new.id)),
            None => {
                let earliest = now_ms.max(of_take_over.saturating_add(1));
                let is_unused =
                    |at: &u64| !self.ended().contains(&RegistrationId::new(&new.id, *at, self.registry.name()));
                (earliest..u64::MAX).find(is_unused).unwrap_or(earliest)
            }
        };
        Ok(Succession { registered_at, inherited: elsewhere.map(|copy| OperatorChanges::of(&copy.instance)) })
    }

    /// Remembers that an instance is being withdrawn here, so that no earlier copy of it is taken over.
    pub(in crate::services) fn note_withdrawal(&self, instance: &Instance) {
        for copy in self.copies(instance).iter().filter(|copy| copy.instance.registered_at <= instance.registered_at) {
            self.ended().insert(RegistrationId::of(copy));
        }
    }

    /// From now on, withdraws the instances that a later registration at another agent replaces, and copies
    /// that come back after their withdrawal. An agent without leases is spared that work.
    pub(in crate::services) fn follow_copies(&self) {
        self.copies_followed.call_once(|| {
            let _runtime = self.runtime.enter();
            let changes = Changes::start(&self.registry, Fallback::default());
            let following = follow(Weak::clone(&self.me), changes);
            tokio::spawn(self.registry.panics().clone().fatal("withdraws instances that have moved", following));
        });
    }

    fn latest_copy(&self, instance: &Instance) -> Option<ServiceInstance> {
        self.copies(instance).into_iter().next().filter(|copy| !self.has_ended(copy))
    }

    /// The copies of an instance at all members. The one that counts is the first.
    pub(super) fn copies(&self, instance: &Instance) -> Vec<ServiceInstance> {
        let service = has_cluster_wide_id(instance).then(|| self.reader().service(&instance.service)).flatten();
        service.iter().flat_map(|service| copies(service, instance)).cloned().collect()
    }

    fn has_ended(&self, copy: &ServiceInstance) -> bool {
        copy.member.peer.id != self.registry.id() && self.ended().contains(&RegistrationId::of(copy))
    }

    /// Withdraws copies that were replaced, unless their client has come back to them, or has left the other copy.
    async fn withdraw_replaced(self: Arc<Self>, copies: Vec<Arc<Instance>>) {
        // A member that heard of the withdrawal before the new copy would have no instance for a moment.
        tokio::time::sleep(GOSSIP_WAIT).await;
        let mut guards = self.registrations.write().await;
        for copy in copies {
            let is_back = |entry: &RegisteredInstance| {
                entry.stated.registered_at != copy.registered_at
                    || (has_lost_its_lease(&copy) && !entry.is_lease_expired())
            };
            if self.state().registered(&copy.id).is_some_and(|entry| !is_back(entry)) && !self.has_won_back(&copy) {
                tracing::info!(target: SERVICES_LOG, id = %copy.id, "withdrawn: it has moved to another agent");
                // A withdrawal does not fail.
                let _ = self.withdraw(&mut guards, &copy.id).await;
            }
        }
        drop(guards);
        // A failure is logged, and saving is tried again.
        let _ = self.save().await;
    }

    /// Whether this agent's copy outranks the others again. Their agents then withdraw them, so this one must stay.
    fn has_won_back(&self, own: &Instance) -> bool {
        matches!(&self.copies(own)[..], [first, _, ..] if first.member.peer.id == self.registry.id())
    }

    pub(in crate::services) fn reader(&self) -> ViewReader {
        self.registry.reader().scoped(LookupScope::all())
    }

    pub(super) fn ended(&self) -> MutexGuard<'_, EndedRegistrations> {
        self.ended.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A failure to save is logged, and saving is tried again.
fn unless_only_unsaved(error: LocalServiceError) -> Result<(), LocalServiceError> {
    if matches!(error, LocalServiceError::NotSaved(_)) { Ok(()) } else { Err(error) }
}

/// A move ends the earlier copy, so it needs the token that a deregistration of that copy would need.
fn is_guarded_against(copy: &ServiceInstance, new: &Instance) -> bool {
    is_renewed(copy) && copy.instance.meta.contains_key(GUARDED) && !new.meta.contains_key(GUARDED)
}

/// Looks at each service that changes, until the last handle of the services is dropped.
async fn follow(shared: Weak<LocalServicesInner>, changes: Arc<Changes>) {
    let wakes = changes.subscribe([Topic::Any].into());
    let mut cursor = ChangeCursor::default();
    while let Some(shared) = shared.upgrade() {
        let changed = changes.since(&mut cursor).peek(&shared.reader());
        let local = LocalServices { shared };
        let mut own = Vec::new();
        for service in changed.into_iter().filter(|service| may_have_copies(service)) {
            let replaced_here = replaced(&service).filter(|copy| copy.member.peer.id == local.registry().id());
            own.extend(replaced_here.map(|copy| Arc::clone(&copy.instance)));
            local.withdraw_returned(&service);
        }
        if !own.is_empty() {
            let withdrawal = Arc::clone(&local.shared).withdraw_replaced(own);
            tokio::spawn(local.registry().panics().clone().contained("withdraws replaced instances", withdrawal));
        }
        drop(local);
        if wakes.changed().await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidings_test_support::members::{PATIENCE, member, soon, until, web};

    #[tokio::test]
    async fn a_replaced_copy_stays_if_the_later_one_has_lost_its_lease_since() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let services = soon(LocalServices::start(a.clone(), None)).await.unwrap();
        let instance = web(80).with_id("i").with_meta("tidings-eureka", "{}");
        let lease = Lease { ttl: PATIENCE, deregister_after: PATIENCE };
        services.register_leased(instance.clone(), lease).await.unwrap();
        let _later = soon(b.register(instance.with_meta(Instance::LEASE_EXPIRED, ""))).await.unwrap();
        until(&mut a.watch("web"), |web| web.all().len() == 2).await;
        let own = Arc::clone(&services.instances()[0].instance);
        Arc::clone(&services.shared).withdraw_replaced(vec![own]).await;
        assert_eq!(services.instances().len(), 1);
    }
}
