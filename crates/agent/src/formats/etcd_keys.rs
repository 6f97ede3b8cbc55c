//! The keys under which clients of etcd find an instance.

use std::borrow::Cow;

use super::etcd_entry::{EtcdEntry, NO_LEASE, service_of};
use super::prefixes::{PrefixTable, ValueFormat};
use super::stored_value::{carries_weight, with_operator_weight};
use crate::catalog::metadata::IMPORTED_ETCD_VALUE;
use tidings_core::records::Instance;
use tidings_core::sources::SourceKind;

/// The instance that a key shows.
#[derive(Clone, Copy)]
pub enum KeySource<'a> {
    Put(&'a Instance, EtcdEntry<'a>),
    Generated(&'a Instance, ValueFormat),
    /// The value that the key has in the etcd from which it is imported.
    Imported(&'a str),
}

impl<'a> KeySource<'a> {
    /// The keys of an instance. One that was put, here or in etcd, has only its own, so it stays within its prefix.
    pub fn all_of(instance: &'a Instance, prefixes: &'a PrefixTable) -> impl Iterator<Item = (Cow<'a, str>, Self)> {
        let put = EtcdEntry::of(instance).map(|entry| (entry.key.into(), Self::Put(instance, entry)));
        let put = put.or_else(|| Some((instance.id.as_str().into(), Self::imported(instance)?)));
        let generated = put.is_none().then(|| prefixes.keys_of(instance)).into_iter().flatten();
        put.into_iter().chain(generated.map(move |(key, format)| (key.into(), Self::Generated(instance, format))))
    }

    fn imported(instance: &'a Instance) -> Option<Self> {
        let is_from_etcd = instance.origin.as_ref()?.kind == SourceKind::Etcd;
        let has_key = is_from_etcd && service_of(instance.id.as_str()) == Some(&instance.service);
        instance.meta.get(IMPORTED_ETCD_VALUE).filter(|_| has_key).map(|value| Self::Imported(value))
    }

    /// Whether no client has put the key at an agent.
    #[cfg(feature = "etcd")]
    pub const fn is_generated(self) -> bool {
        !matches!(self, Self::Put(..))
    }

    /// Whether the readers of the key can heed a weight of 0.
    pub fn carries_weight(self) -> bool {
        match self {
            Self::Put(instance, entry) => carries_weight(entry.value.as_bytes(), "/metadata", instance),
            Self::Generated(..) => false,
            Self::Imported(_) => true,
        }
    }

    pub fn value_and_lease(self) -> (Cow<'a, str>, i64) {
        match self {
            Self::Put(instance, entry) => {
                let value = entry.value_for_readers(instance);
                (with_operator_weight(value.as_bytes(), "/metadata", instance).map_or(value, Cow::Owned), entry.lease)
            }
            Self::Generated(instance, format) => (format.value_of(instance).into(), NO_LEASE),
            Self::Imported(value) => (value.into(), NO_LEASE),
        }
    }
}
