//! Private metadata: what an interface stores in an instance for itself, because a record has no field for it.

use std::borrow::Cow;
use std::collections::BTreeMap;

use tidings_core::collect::CollectTree as _;
use tidings_core::ledger::metadata::{ETCD_LEASE, EUREKA, GUARDED, HOLDER_ONLY, OPERATOR_CHANGES, RANK, WEIGHT_SET};
pub use tidings_core::ledger::metadata::{NACOS, ZOOKEEPER};
use tidings_core::own::OperatorChanges;
use tidings_core::records::{Instance, limits};
use tidings_registrations::rule_keys::HOLDER_ZONE;
pub use tidings_registrations::rule_keys::{CONSUL_ORIGINAL, ZOOKEEPER_PATH};

/// The key with the data of a ZooKeeper node.
pub const ZOOKEEPER_DATA: &str = "tidings-zookeeper-data";

/// The key with the value that an import has in etcd. It is the only private one that an import keeps.
pub(crate) const IMPORTED_ETCD_VALUE: &str = "tidings-etcd-imported";

/// The key from which the balancers of Spring Cloud, Dubbo and kratos read a weight.
pub const WEIGHT: &str = "weight";

/// The keys of private metadata.
const PRIVATE_KEYS: [&str; 19] = [
    "tidings-etcd-value",
    ETCD_LEASE,
    EUREKA,
    OPERATOR_CHANGES,
    RANK,
    HOLDER_ONLY,
    HOLDER_ZONE,
    GUARDED,
    CONSUL_ORIGINAL,
    ZOOKEEPER,
    ZOOKEEPER_PATH,
    ZOOKEEPER_DATA,
    NACOS,
    Instance::FRACTIONAL_WEIGHT,
    Instance::UNSCALED_WEIGHT,
    Instance::WORKER,
    IMPORTED_ETCD_VALUE,
    WEIGHT_SET,
    Instance::MACHINE,
];

/// The metadata that clients see.
pub fn public_meta(instance: &Instance) -> impl Iterator<Item = (&str, &str)> {
    instance.meta.iter().map(|(key, value)| (&**key, &**value)).filter(|(key, _)| !is_private(key))
}

/// The weight of an instance, if an operator has set it. It is not scaled, like those that clients state.
pub fn operator_weight(instance: &Instance) -> Option<u32> {
    OperatorChanges::has_set_weight(instance).then(|| instance.unscaled_weight().unwrap_or(instance.weight))
}

/// The metadata for the clients of other registries. An operator's weight replaces the one that the instance states.
pub fn client_meta(instance: &Instance) -> BTreeMap<&str, Cow<'_, str>> {
    let weight = operator_weight(instance).map(|weight| (WEIGHT, weight.to_string().into()));
    let mut all: BTreeMap<_, _> = public_meta(instance).map(|(key, value)| (key, value.into())).collect_tree();
    all.extend(weight);
    all
}

/// Sets a metadata entry that a client has stated. Spring Cloud and Dubbo keep the zone, the version and the weight
/// there.
pub fn set_metadata(instance: &mut Instance, key: &str, value: &str) {
    match key {
        // A client may send back the keys that an agent has added.
        _ if key.starts_with("tidings-") => return,
        "zone" if !value.is_empty() => instance.zone = Some(value.into()),
        "version" if !value.is_empty() => instance.version = Some(value.into()),
        WEIGHT => instance.weight = value.parse().unwrap_or(instance.weight).min(limits::WEIGHT_MAX),
        _ => {}
    }
    instance.meta.insert(key.into(), value.into());
}

/// The metadata for a client that has no fields for the zone and the weight. The default weight is left out, so that
/// the default of the client's framework applies, as for its own instances.
pub(crate) fn meta_with_fields(instance: &Instance) -> BTreeMap<&str, String> {
    let mut all: BTreeMap<_, _> =
        client_meta(instance).into_iter().map(|(key, value)| (key, value.into())).collect_tree();
    all.extend(instance.zone.as_deref().map(|zone| ("zone", zone.to_owned())));
    let is_default = instance.weight == Instance::WEIGHT_DEFAULT && instance.unscaled_weight().is_none();
    all.extend((!is_default).then(|| (WEIGHT, instance.weight.to_string())));
    all
}

/// The id for an instance that a client names by this text: the text itself, or its hash if it cannot be an id.
#[cfg(any(feature = "zookeeper", feature = "nacos"))]
pub fn id_for(text: &str) -> tidings_core::records::Key {
    if text.len() <= limits::ID_BYTES_MAX && text.trim() == text && !text.contains(char::is_control) {
        return text.into();
    }
    format!("{:032x}", xxhash_rust::xxh3::xxh3_128(text.as_bytes())).as_str().into()
}

/// The record as clients see it, with the weight that was written.
pub fn public_record(instance: &Instance) -> Cow<'_, Instance> {
    let mut record = Cow::Borrowed(instance);
    if instance.meta.keys().any(|key| is_private(key)) {
        record.to_mut().weight = instance.unscaled_weight().unwrap_or(instance.weight);
        record.to_mut().meta.retain(|key, _| !is_private(key));
    }
    record
}

/// Removes what only this cluster's own agents may say of an instance, before it is exported or imported.
pub(crate) fn remove_private_meta(instance: &mut Instance) {
    // The operator's weight is in a private key, which is removed below, so it is copied to the public one first.
    instance.meta.extend(operator_weight(instance).map(|weight| (WEIGHT.into(), weight.to_string().into())));
    instance
        .meta
        .retain(|key, _| **key == *IMPORTED_ETCD_VALUE || (!is_private(key) && **key != *Instance::LEASE_EXPIRED));
}

fn is_private(key: &str) -> bool {
    PRIVATE_KEYS.contains(&key)
}
