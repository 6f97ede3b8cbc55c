//! The lease of one instance: a registration that lasts while its program renews it, or else until it is withdrawn.

use std::time::Duration;

use crate::checks::{Check, CheckOutcome, Level};
use crate::services::shared::registration::CopyCause;
use crate::services::{ExistingInstance, LocalServiceError, LocalServices, Origin, ServiceDefinition};
use tidings_core::ledger::IdSpace;
use tidings_core::ledger::metadata::{GUARDED, HOLDER_ONLY, OPERATOR_CHANGES, RANK};
use tidings_core::records::{Instance, Key};

/// Maximum size of the metadata of an instance with a lease, in bytes. The record must keep room for
/// [`Instance::LEASE_EXPIRED`].
pub const LEASED_META_BYTES_MAX: usize = 52 * 1024;

/// The metadata that an agent adds to an instance with a lease.
const ADDED_KEYS: [&str; 5] = [Instance::LEASE_EXPIRED, OPERATOR_CHANGES, RANK, GUARDED, HOLDER_ONLY];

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
        instance.meta.retain(|key, _| !ADDED_KEYS.contains(&&**key));
        self.start_lease(instance, lease, CopyCause::Registration).await
    }

    /// Registers an instance with a cluster-wide id that lasts until it is withdrawn. It moves between agents like one
    /// with a lease, and ends the lease of the instance that it replaces.
    pub(crate) async fn register_lasting(
        &self,
        instance: Instance,
        checks: Vec<Check>,
    ) -> Result<(), LocalServiceError> {
        check_room(&instance)?;
        let definition = ServiceDefinition { checks, ..ServiceDefinition::new(instance, Origin::Client) };
        self.add_copy(definition, ExistingInstance::KeepChecks, CopyCause::Registration).await.map(drop)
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

    pub(super) async fn start_lease(
        &self,
        instance: Instance,
        lease: Lease,
        cause: CopyCause,
    ) -> Result<(), LocalServiceError> {
        check_room(&instance)?;
        let id = instance.id.clone();
        let mut check = Check::ttl(lease.ttl).with_id(&check_id(&id)).with_name("lease").with_initial(Level::Passing);
        check.is_lease = true;
        check.deregister_critical_after = Some(lease.deregister_after);
        let definition = ServiceDefinition::new(instance, Origin::Client).with_check(check);
        let registered = match IdSpace::of(&definition.instance) {
            Some(_) => self.add_copy(definition, ExistingInstance::KeepChecks, cause).await.map(drop),
            None => self.register(definition, ExistingInstance::KeepChecks).await.map(drop),
        };
        let result = match registered {
            // A client that got an error would not renew the instance, although it is registered.
            Ok(()) | Err(LocalServiceError::NotSaved(_)) => self.renew_lease(&id).await,
            Err(error) => Err(error),
        };
        match result {
            // Another request has withdrawn or replaced the instance in the meantime, and counts as the later one.
            Err(LocalServiceError::UnknownInstance { .. } | LocalServiceError::UnknownCheck { .. }) => Ok(()),
            result => result,
        }
    }
}

/// Checks that the record of an instance can still be published with all that agents add to it.
pub(in crate::services) fn check_room(instance: &Instance) -> Result<(), LocalServiceError> {
    let stated = instance.meta.iter().filter(|(key, _)| !ADDED_KEYS.contains(&&***key));
    let bytes = stated.map(|(key, value)| key.len() + value.len()).sum();
    if bytes > LEASED_META_BYTES_MAX {
        return Err(LocalServiceError::MetadataTooLarge { bytes, limit: LEASED_META_BYTES_MAX });
    }
    Ok(ADDED_KEYS.into_iter().fold(instance.clone(), |instance, key| instance.with_meta(key, "")).check()?)
}

fn check_id(instance: &Key) -> String {
    format!("lease:{instance}")
}
