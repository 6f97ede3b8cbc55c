//! Leases: registrations that last while their program renews them.

use std::time::Duration;

use super::state::LocalServicesState;
use super::{ExistingInstance, LocalServiceError, LocalServices, Origin, ServiceDefinition};
use crate::checks::{Check, CheckOutcome, Level};
use tidings::Registry;
use tidings_core::membership::MemberState;
use tidings_core::records::{Instance, Key};
use tidings_core::view::scope::LookupScope;

/// Maximum size of the metadata of an instance with a lease, in bytes. The record must keep room for
/// [`Instance::LEASE_EXPIRED`].
pub const LEASED_META_BYTES_MAX: usize = 32 * 1024;

/// The terms of a lease.
///
/// A lease is a TTL check with one difference. When it runs out, the instance counts as lost, like that of a silent
/// member. So self-preservation keeps the instances of a service if all their leases run out at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lease {
    /// How long after the last renewal the instance turns critical.
    pub ttl: Duration,
    /// How long after that it is withdrawn.
    pub deregister_after: Duration,
}

impl LocalServices {
    /// Registers an instance with a lease, or replaces the one with its id. The lease starts anew.
    ///
    /// # Errors
    /// As for [`register`](Self::register), but a failure to save is only logged and tried again.
    pub async fn register_leased(&self, mut instance: Instance, lease: Lease) -> Result<(), LocalServiceError> {
        instance.meta.remove(Instance::LEASE_EXPIRED);
        check_room(&instance)?;
        let id = instance.id.clone();
        let may_replace = self.instance(&id).is_some_and(|local| local.maintenance.is_none());
        if may_replace && is_held_elsewhere(self.registry(), &instance) {
            // Of two copies the later one counts, and only a new registration gets a new time.
            let _ = self.deregister(&id).await;
        }
        let mut check = Check::ttl(lease.ttl).with_id(&check_id(&id)).with_name("lease").with_initial(Level::Passing);
        (check.is_lease, check.deregister_critical_after) = (true, Some(lease.deregister_after));
        let definition = ServiceDefinition::new(instance, Origin::Client).with_check(check);
        match self.register(definition, ExistingInstance::KeepChecks).await {
            // A client that got an error would not renew the instance, although it is registered.
            Ok(_) | Err(LocalServiceError::NotSaved(_)) => self.renew_lease(&id).await,
            Err(error) => Err(error),
        }
    }

    /// Starts the lease of an instance anew, even if it has run out.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownCheck`] if the instance has no lease here.
    pub async fn renew_lease(&self, id: &Key) -> Result<(), LocalServiceError> {
        self.report(&check_id(id), CheckOutcome::passing("renewed")).await
    }

    /// Lets the lease of an instance run out now, because the connection that kept it alive has ended.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownCheck`] if the instance has no lease here.
    pub async fn expire_lease(&self, id: &Key) -> Result<(), LocalServiceError> {
        self.report(&check_id(id), CheckOutcome::new(Level::Critical, "the connection of the client has ended")).await
    }
}

impl LocalServicesState {
    pub(super) fn expired_leases(&self) -> impl Iterator<Item = &Instance> {
        let all = self.ids().filter_map(|id| self.registered(&id));
        all.filter(|entry| entry.is_lease_expired()).map(|entry| &entry.stated)
    }
}

/// Whether another member has the same instance, and its lease there has not run out.
pub(super) fn is_held_elsewhere(registry: &Registry, instance: &Instance) -> bool {
    let scope = LookupScope::of(instance.namespace.as_deref(), instance.group.as_deref());
    let Some(service) = registry.reader().scoped(scope).service(&instance.service) else { return false };
    service.all().iter().any(|other| {
        other.instance.id == instance.id
            && other.member.peer.id != registry.id()
            && other.member.state == MemberState::Reachable
            && !other.instance.meta.contains_key(Instance::LEASE_EXPIRED)
    })
}

/// Checks that the record of an instance can still be published when its lease runs out.
pub(super) fn check_room(instance: &Instance) -> Result<(), LocalServiceError> {
    let bytes = instance.meta.iter().map(|(key, value)| key.len() + value.len()).sum();
    if bytes > LEASED_META_BYTES_MAX {
        return Err(LocalServiceError::MetadataTooLarge { bytes, limit: LEASED_META_BYTES_MAX });
    }
    Ok(instance.clone().with_meta(Instance::LEASE_EXPIRED, "").check()?)
}

pub(super) fn check_id(instance: &Key) -> String {
    format!("lease:{instance}")
}
