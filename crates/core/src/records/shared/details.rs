//! Reads the lease and the status from the details that an agent keeps in a shared instance.
//!
//! Their form differs for each protocol, and only agents write them. But every member must read them, because it
//! merges replicas and shows an override while the holder is stopped. Saved instances have the same form.

use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::metadata::{ETCD_LEASE, EUREKA, NACOS, ZOOKEEPER, text};
use super::{IdSpace, SessionKey, StatusOverride};
use crate::records::{Instance, InstanceStatus};

/// The lease that a shared instance names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NamedLease {
    /// `None` in Eureka, where each instance has a lease of its own.
    pub session: Option<SessionKey>,
    /// How long the instance lasts without a renewal.
    pub ttl: Duration,
}

impl NamedLease {
    /// `None` if the instance lasts until it is removed.
    pub fn of(instance: &Instance) -> Option<Self> {
        let space = IdSpace::of(instance)?;
        let (id, ttl) = match space {
            IdSpace::Etcd => {
                let (id, ttl_s) = text(instance, ETCD_LEASE).split_once('/')?;
                let id = u64::from_str_radix(id, 16).ok().filter(|id| *id != 0)?;
                (Some(id.cast_signed()), Duration::from_secs(ttl_s.parse().ok()?))
            }
            IdSpace::ZooKeeper => {
                let mut parts = text(instance, ZOOKEEPER).split('/');
                (Some(parts.next()?.parse().ok()?), Duration::from_millis(parts.next()?.parse().ok()?))
            }
            IdSpace::Nacos => {
                let (id, ttl_ms) = LeaseFields::of(instance, NACOS).lease?;
                (Some(id), Duration::from_millis(ttl_ms))
            }
            IdSpace::Eureka => (None, Duration::from_secs(LeaseFields::of(instance, EUREKA).duration_s)),
            IdSpace::Catalog => return None,
        };
        Some(Self { session: id.map(|id| SessionKey { space, id }), ttl })
    }
}

/// What the details of Nacos and of Eureka say of a lease.
#[derive(Default, Deserialize)]
#[serde(default)]
struct LeaseFields {
    lease: Option<(i64, u64)>,
    duration_s: u64,
}

impl LeaseFields {
    fn of(instance: &Instance, key: &str) -> Self {
        serde_json::from_str(text(instance, key)).unwrap_or_default()
    }
}

impl StatusOverride {
    /// The override that a replica of Eureka has applied.
    pub fn of(copy: &Instance) -> Option<Self> {
        StatusFields::of(copy, EUREKA)?.overridden?.known()
    }

    /// The status that a replica gets from this override, or from its end. `None` if that changes nothing.
    pub(crate) fn status_after(wanted: Option<Self>, copy: &Instance) -> Option<InstanceStatus> {
        if let Some(eureka) = StatusFields::of(copy, EUREKA) {
            let [stated, applied] = [eureka.status, eureka.overridden].map(|word| word?.known());
            return (applied != wanted).then(|| Self::status(stated, wanted));
        }
        let nacos =
            wanted.and_then(|_| StatusFields::of(copy, NACOS)).filter(|nacos| nacos.is_enabled == Some(false))?;
        Some(if nacos.is_healthy == Some(true) { InstanceStatus::Passing } else { InstanceStatus::Critical })
    }
}

/// What the details of Eureka and of Nacos say of a status.
#[derive(Deserialize)]
struct StatusFields {
    status: Option<StatusWord>,
    overridden: Option<StatusWord>,
    is_enabled: Option<bool>,
    is_healthy: Option<bool>,
}

impl StatusFields {
    fn of(copy: &Instance, key: &str) -> Option<Self> {
        Some(text(copy, key)).filter(|json| !json.is_empty()).and_then(|json| serde_json::from_str(json).ok())
    }
}

#[derive(Deserialize)]
#[serde(untagged)]
enum StatusWord {
    Known(StatusOverride),
    Unknown(IgnoredAny),
}

impl StatusWord {
    const fn known(self) -> Option<StatusOverride> {
        if let Self::Known(status) = self { Some(status) } else { None }
    }
}
