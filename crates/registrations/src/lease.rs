//! The lease of one instance: a registration that lasts while its program renews it, or else until it is withdrawn.

use std::time::Duration;

use crate::checks::{Check, CheckOutcome, Level};
use crate::error::LocalServiceError;
use tidings_core::ledger::metadata::{GUARDED, HOLDER_ONLY, OPERATOR_CHANGES, RANK};
use tidings_core::records::{Instance, Key};

/// Maximum size of the metadata of an instance with a lease, in bytes. The record must keep room for
/// [`Instance::LEASE_EXPIRED`].
pub const LEASED_META_BYTES_MAX: usize = 52 * 1024;

/// The metadata that an agent adds to an instance with a lease.
pub(crate) const ADDED_KEYS: [&str; 5] = [Instance::LEASE_EXPIRED, OPERATOR_CHANGES, RANK, GUARDED, HOLDER_ONLY];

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

impl Lease {
    /// The result with which a lease runs out at once.
    #[doc(hidden)]
    pub fn lost_connection() -> CheckOutcome {
        CheckOutcome::critical("the connection of the client has ended")
    }

    pub(crate) fn to_check(self, instance: &Key) -> Check {
        let check =
            Check::ttl(self.ttl).with_id(&lease_check_id(instance)).with_name("lease").with_initial(Level::Passing);
        Check { is_lease: true, deregister_critical_after: Some(self.deregister_after), ..check }
    }
}

/// Checks that the record of an instance can still be published with all that agents add to it.
pub(crate) fn check_room(instance: &Instance) -> Result<(), LocalServiceError> {
    let stated = instance.meta.iter().filter(|(key, _)| !ADDED_KEYS.contains(&&***key));
    let bytes = stated.map(|(key, value)| key.len() + value.len()).sum();
    if bytes > LEASED_META_BYTES_MAX {
        return Err(LocalServiceError::MetadataTooLarge { bytes, limit: LEASED_META_BYTES_MAX });
    }
    Ok(ADDED_KEYS.into_iter().fold(instance.clone(), |instance, key| instance.with_meta(key, "")).check()?)
}

/// The id of the check that is the lease of an instance.
pub fn lease_check_id(instance: &Key) -> String {
    format!("lease:{instance}")
}
