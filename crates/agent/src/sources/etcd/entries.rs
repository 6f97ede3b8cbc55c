//! Converts the keys of an etcd to instances, and tells exported keys by their lease. A value has no room for a mark.

use std::ops::Range;
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use super::api::GatewayKey;
use crate::catalog::metadata::IMPORTED_ETCD_VALUE;
use crate::formats::etcd_entry::{EtcdEntry, NO_LEASE, service_of};
use crate::formats::prefixes::PrefixTable;
use crate::sources::export::ExportedServices;
use crate::sources::mirror::MirrorEntry;
use tidings_core::sources::Import;

/// The id of an export's lease consists of the letters `tid`, a hash of the cluster, and a hash of what is exported.
/// etcd's own ids have the highest byte of its clock in the place of the `d`, which they reach in 2053.
const LEASE_MARK: i64 = 0x0074_6964;
const HASH_BITS: u32 = 20;

/// A key that an agent has exported.
#[derive(Clone, PartialEq, Debug)]
pub(in crate::sources) struct ExportedKey {
    pub(super) value: String,
    pub(super) lease: i64,
}

/// The leases of all exports of a cluster.
pub(super) fn leases_of(cluster: &str) -> Range<i64> {
    let first = ((LEASE_MARK << HASH_BITS) | hash(cluster)) << HASH_BITS;
    first..first + (1 << HASH_BITS)
}

/// Exporters of the same keys share a lease, so these keys end only with the last of them.
pub(super) fn lease_of(cluster: &str, services: &ExportedServices, prefixes: &PrefixTable) -> i64 {
    let prefixes = prefixes.rules().iter().map(|rule| &rule.prefix);
    let exported: Vec<_> = services.names().chain(prefixes).map(String::as_str).collect();
    leases_of(cluster).start | hash(&exported.join("\n"))
}

fn hash(text: &str) -> i64 {
    (xxh3_64(text.as_bytes()) >> (u64::BITS - HASH_BITS)).cast_signed()
}

impl GatewayKey {
    /// The service and the key as text; `None` if this is no key of an instance.
    pub(super) fn place(&self) -> Option<(Arc<str>, &str)> {
        let key = str::from_utf8(&self.key).ok()?;
        Some((service_of(key)?.into(), key))
    }

    pub(super) fn convert(&self, prefixes: &PrefixTable) -> Result<MirrorEntry<ExportedKey>, String> {
        let text = |bytes| str::from_utf8(bytes).map_err(|_| "it is not UTF-8".to_owned());
        let (key, value) = (text(&self.key)?, text(&self.value)?);
        if self.lease >> (2 * HASH_BITS) == LEASE_MARK {
            return Ok(MirrorEntry::Exported(ExportedKey { value: value.to_owned(), lease: self.lease }));
        }
        let mut instance = EtcdEntry { key, value, lease: NO_LEASE, ttl_s: 0 }.to_instance()?;
        instance.namespace = prefixes.namespace_of(key);
        let node = instance.address.host.to_string().into();
        Ok(MirrorEntry::Registered(Box::new(Import { node, instance: instance.with_meta(IMPORTED_ETCD_VALUE, value) })))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::sources::twins::TwinKey;
    use tidings_core::records::{Endpoint, Instance};

    fn convert(
        key: &str,
        value: &[u8],
        lease: i64,
        prefixes: &PrefixTable,
    ) -> Result<MirrorEntry<ExportedKey>, String> {
        GatewayKey { key: key.into(), value: value.into(), lease }.convert(prefixes)
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), cases: 64, ..ProptestConfig::default() })]

        #[test]
        fn a_key_gives_the_twin_of_its_instance_unless_it_has_the_lease_of_an_export(
            format in "address|endpoints|kratos|go-micro",
            service in "[a-z.é]{1,5}",
            host in "[a-z][a-z.-]{0,3}[a-z]",
            port in 1..=u16::MAX,
            cluster in ".{1,8}",
        ) {
            let prefixes = PrefixTable::new(vec![format!("/p/ namespace=p format={format}").parse().unwrap()]).unwrap();
            let own = Instance::new(&*service, Endpoint::named(host, port)).unwrap().with_namespace("p");
            let (key, format) = prefixes.keys_of(&own).next().unwrap();
            let value = format.value_of(&own);
            let registered = convert(&key, value.as_bytes(), 7, &prefixes);
            let Ok(MirrorEntry::Registered(import)) = registered else { panic!("{key}") };
            prop_assert_eq!(&import.instance.service, &own.service);
            prop_assert_eq!(TwinKey::of(&import.instance), TwinKey::of(&own));
            let lease = lease_of(&cluster, &ExportedServices::default(), &prefixes);
            prop_assert!(leases_of(&cluster).contains(&lease));
            let exported = convert(&key, value.as_bytes(), lease, &prefixes);
            prop_assert_eq!(exported, Ok(MirrorEntry::Exported(ExportedKey { value, lease })));
        }

        #[test]
        fn any_key_is_refused_or_valid(key in r"(.{0,3}/){0,2}(h:1|.{0,3})", value in r"(h?:[0-9]{1,5})?.?") {
            if let Ok(MirrorEntry::Registered(import)) = convert(&key, value.as_bytes(), 0, &PrefixTable::default()) {
                prop_assert_eq!(import.instance.check(), Ok(()));
            }
        }
    }
}
