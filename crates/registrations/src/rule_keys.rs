//! The private metadata that decides which write of a shared instance counts.

use crate::error::LocalServiceError;
use tidings_core::ledger::metadata::{
    ETCD_LEASE, EUREKA, GUARDED, HOLDER_ONLY, NACOS, OPERATOR_CHANGES, RANK, ZOOKEEPER,
};
use tidings_core::records::Instance;

/// The key with the path of a ZooKeeper node.
pub const ZOOKEEPER_PATH: &str = "tidings-zookeeper-path";

/// The key with the parts of a registration through Consul's API that a record cannot hold, as JSON.
pub const CONSUL_ORIGINAL: &str = "tidings-consul";

/// The key with the zone of the holder of an entry that has none of its own.
pub const HOLDER_ZONE: &str = "tidings-holder-zone";

/// No client may set these keys.
pub const RULE_KEYS: [&str; 11] = [
    ETCD_LEASE,
    EUREKA,
    ZOOKEEPER,
    ZOOKEEPER_PATH,
    NACOS,
    RANK,
    OPERATOR_CHANGES,
    GUARDED,
    HOLDER_ONLY,
    HOLDER_ZONE,
    Instance::LEASE_EXPIRED,
];

/// Refuses an instance whose client has set metadata that decides which write counts.
pub(crate) fn check_no_rule_keys(instance: &Instance) -> Result<(), LocalServiceError> {
    let found = RULE_KEYS.into_iter().find(|key| instance.meta.contains_key(*key));
    found.map_or(Ok(()), |key| Err(LocalServiceError::PrivateMetadata { key }))
}

/// Keeps such metadata as `stated` has it. An update may repeat what is `published`, but set nothing else.
pub(crate) fn keep_rule_keys(
    stated: &Instance,
    published: &Instance,
    after: &mut Instance,
) -> Result<(), LocalServiceError> {
    for key in RULE_KEYS.into_iter().chain([Instance::MACHINE]) {
        if after.meta.remove(key).is_some_and(|value| Some(&value) != published.meta.get(key)) {
            return Err(LocalServiceError::PrivateMetadata { key });
        }
        after.meta.extend(stated.meta.get(key).map(|value| (key.into(), value.clone())));
    }
    Ok(())
}
