//! The keys under which clients of etcd find an instance.

use std::borrow::Cow;

use super::etcd_entry::{EtcdEntry, NO_LEASE};
use super::prefixes::{PrefixTable, ValueFormat};
use tidings_core::records::Instance;

/// The instance that a key shows.
#[derive(Clone, Copy)]
pub(crate) enum KeySource<'a> {
    Put(&'a Instance, EtcdEntry<'a>),
    Generated(&'a Instance, ValueFormat),
}

impl<'a> KeySource<'a> {
    /// The keys of an instance. One that was put has only its own, so it stays within its prefix.
    pub(crate) fn all_of(
        instance: &'a Instance,
        prefixes: &'a PrefixTable,
    ) -> impl Iterator<Item = (Cow<'a, str>, Self)> {
        let put = EtcdEntry::of(instance).map(|entry| (entry.key.into(), Self::Put(instance, entry)));
        let generated = put.is_none().then(|| prefixes.keys_of(instance)).into_iter().flatten();
        put.into_iter().chain(generated.map(move |(key, format)| (key.into(), Self::Generated(instance, format))))
    }

    #[cfg(feature = "etcd")]
    pub(crate) const fn is_generated(self) -> bool {
        matches!(self, Self::Generated(..))
    }

    pub(crate) fn value_and_lease(self) -> (Cow<'a, str>, i64) {
        match self {
            Self::Put(instance, entry) => (entry.value_for_readers(instance), entry.lease),
            Self::Generated(instance, format) => (format.value_of(instance).into(), NO_LEASE),
        }
    }
}
