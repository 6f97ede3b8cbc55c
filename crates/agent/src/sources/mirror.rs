//! What a Consul or an etcd beside the cluster has. It does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::twins::TwinKey;
use tidings_core::sources::Import;

/// The most entries of a registry, exported ones included. It leaves room for what is beyond the limit of imports.
pub const REGISTRY_ENTRIES_MAX: usize = 50_000;

/// How long imports stay after the registry has lost them in a restart. Consul's agents tell their servers everything
/// again within two minutes.
const REFILLS_WITHIN: Duration = Duration::from_secs(120);

/// An entry of the registry. `E` describes an exported one.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum MirrorEntry<E> {
    /// A client of the registry has registered it.
    Registered(Box<Import>),
    Exported(E),
}

/// The entries of a service, each by a name that is unique within the service.
pub(super) type MirrorEntries<E> = BTreeMap<String, MirrorEntry<E>>;

/// The entries of a registry. It outlives the connections, because it must notice a restart.
pub(super) struct Mirror<E> {
    services: BTreeMap<Arc<str>, MirroredService<E>>,
    len: usize,
    /// The highest index or revision that the registry has stated.
    index: u64,
}

struct MirroredService<E> {
    entries: MirrorEntries<E>,
    /// The entries that a restart of the registry has lost, and until when they are imported nevertheless.
    lost: Vec<(Import, Instant)>,
}

impl<E> Mirror<E> {
    pub(super) const fn new() -> Self {
        Self { services: BTreeMap::new(), len: 0, index: 0 }
    }

    /// Takes all entries. Returns whether the registry has lost its data, which shows in an index that goes back.
    pub(super) fn set_all(&mut self, now: Instant, index: u64, all: BTreeMap<Arc<str>, MirrorEntries<E>>) -> bool {
        let has_lost_its_data = index < self.index;
        (self.index, self.len) = (index, 0);
        for service in self.services.values_mut() {
            if has_lost_its_data {
                let lost: Vec<_> = service.registered().map(|import| (import.clone(), now + REFILLS_WITHIN)).collect();
                service.lost.extend(lost);
            }
            service.entries.clear();
        }
        all.into_iter().for_each(|(name, entries)| self.edit(&name, |known| *known = entries));
        has_lost_its_data
    }

    /// Changes the entries of one service.
    pub(super) fn edit(&mut self, name: &Arc<str>, change: impl FnOnce(&mut MirrorEntries<E>)) {
        let empty = || MirroredService { entries: BTreeMap::new(), lost: Vec::new() };
        let entries = &mut self.services.entry(Arc::clone(name)).or_insert_with(empty).entries;
        self.len -= entries.len();
        change(entries);
        self.len += entries.len();
    }

    /// Notes that the registry has come this far.
    pub(super) fn advance(&mut self, index: u64) {
        self.index = self.index.max(index);
    }

    pub(super) const fn len(&self) -> usize {
        self.len
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.services.keys()
    }

    /// The services whose imports change by themselves at some time.
    pub(super) fn expiring(&self) -> impl Iterator<Item = &Arc<str>> {
        self.services.iter().filter(|(_, service)| !service.lost.is_empty()).map(|(name, _)| name)
    }

    /// The imports of a service. A service without entries is forgotten.
    pub(super) fn imports(&mut self, now: Instant, name: &str) -> Vec<Import> {
        let Some(service) = self.services.get_mut(name) else { return Vec::new() };
        let imports = service.imports(now);
        if service.entries.is_empty() && service.lost.is_empty() {
            self.services.remove(name);
        }
        imports
    }

    /// The instances of a service that are not exported, because the registry has their twins.
    pub(super) fn registered(&self, name: &str) -> BTreeSet<TwinKey> {
        self.services.get(name).map(MirroredService::registered_keys).unwrap_or_default()
    }

    /// The entries of a service that an agent has exported.
    pub(super) fn exported(&self, name: &str) -> impl Iterator<Item = (&String, &E)> + use<'_, E> {
        let entries = self.services.get(name).into_iter().flat_map(|service| &service.entries);
        entries.filter_map(|(name, entry)| match entry {
            MirrorEntry::Exported(exported) => Some((name, exported)),
            MirrorEntry::Registered(_) => None,
        })
    }
}

impl<E> MirroredService<E> {
    fn registered(&self) -> impl Iterator<Item = &Import> {
        self.entries.values().filter_map(|entry| match entry {
            MirrorEntry::Registered(import) => Some(&**import),
            MirrorEntry::Exported(_) => None,
        })
    }

    fn registered_keys(&self) -> BTreeSet<TwinKey> {
        self.registered().map(|import| TwinKey::of(&import.instance)).collect()
    }

    fn imports(&mut self, now: Instant) -> Vec<Import> {
        let keys = self.registered_keys();
        // An entry is back if its address is, because clients of etcd make a new key from their new lease.
        self.lost.retain(|(import, until)| now < *until && !keys.contains(&TwinKey::of(&import.instance)));
        self.lost.iter().map(|(import, _)| import).chain(self.registered()).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidings_core::records::{Endpoint, Instance};

    fn web(port: u16) -> Instance {
        Instance::new("web", Endpoint::named("host", port)).unwrap()
    }

    fn registry(ports: &[u16]) -> BTreeMap<Arc<str>, MirrorEntries<()>> {
        let import = |port| Box::new(Import { node: "node".into(), instance: web(port) });
        let entries = ports.iter().map(|port| (port.to_string(), MirrorEntry::Registered(import(*port))));
        [("web".into(), entries.collect())].into()
    }

    fn imported(mirror: &mut Mirror<()>, now: Instant) -> BTreeSet<u16> {
        mirror.imports(now, "web").iter().map(|import| import.instance.address.port).collect()
    }

    #[test]
    fn what_a_restart_has_lost_stays_until_it_is_back_or_its_time_is_over() {
        let (mut mirror, now) = (Mirror::new(), Instant::now());
        assert!(!mirror.set_all(now, 5, registry(&[1, 2])));
        assert!(mirror.set_all(now, 1, BTreeMap::new()));
        assert_eq!((imported(&mut mirror, now), mirror.len()), ([1, 2].into(), 0));
        mirror.set_all(now, 2, registry(&[2, 3]));
        assert_eq!(imported(&mut mirror, now), [1, 2, 3].into());
        mirror.set_all(now, 3, BTreeMap::new());
        assert_eq!(imported(&mut mirror, now), [1].into());
        assert_eq!(imported(&mut mirror, now + REFILLS_WITHIN), [].into());
        assert_eq!(mirror.names().count(), 0);
    }
}
