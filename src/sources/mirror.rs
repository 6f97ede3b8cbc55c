//! What a Consul or an etcd beside the cluster has, and which of it is imported. It does no I/O.
//!
//! A program that registers in both registries has a *twin* in each: an instance with the same service, namespace and
//! address. Each side lists its own twin, and does not get the other one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use tidings_core::records::{Endpoint, Instance};
use tidings_core::sources::Import;

/// The most entries of a registry, exported ones included. It leaves room for what is beyond the limit of imports.
pub const REGISTRY_ENTRIES_MAX: usize = 50_000;

/// How long an entry stays hidden after its twin in the cluster has ended. Consul and etcd take that long to notice
/// the same end, with their usual checks and leases.
const TWIN_ENDS_WITHIN: Duration = Duration::from_secs(30);

/// How long imports stay after the registry has lost them in a restart. Consul's agents tell their servers everything
/// again within two minutes.
const REFILLS_WITHIN: Duration = Duration::from_secs(120);

/// What twins have in common, apart from their service.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct TwinKey {
    namespace: Option<Arc<str>>,
    address: Endpoint,
}

impl TwinKey {
    pub(super) fn of(instance: &Instance) -> Self {
        Self { namespace: instance.namespace.clone(), address: instance.address.clone() }
    }
}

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
    /// The entries that have a twin. If it has ended, the time until which they stay hidden.
    twins: BTreeMap<TwinKey, Option<Instant>>,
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
        let empty = || MirroredService { entries: BTreeMap::new(), lost: Vec::new(), twins: BTreeMap::new() };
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

    pub(super) fn has(&self, name: &str) -> bool {
        self.services.contains_key(name)
    }

    /// The services whose imports change by themselves at some time.
    pub(super) fn expiring(&self) -> impl Iterator<Item = &Arc<str>> {
        let expires = |one: &MirroredService<E>| !one.lost.is_empty() || one.twins.values().any(Option::is_some);
        self.services.iter().filter(move |(_, service)| expires(service)).map(|(name, _)| name)
    }

    /// The imports of a service that has these `own` instances in the cluster.
    pub(super) fn imports(&mut self, now: Instant, name: &str, own: &BTreeSet<TwinKey>) -> Vec<Import> {
        let Some(service) = self.services.get_mut(name) else { return Vec::new() };
        let imports = service.imports(now, own);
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

    fn imports(&mut self, now: Instant, own: &BTreeSet<TwinKey>) -> Vec<Import> {
        let mut keys = self.registered_keys();
        // An entry is back if its address is, because clients of etcd make a new key from their new lease.
        self.lost.retain(|(import, until)| now < *until && !keys.contains(&TwinKey::of(&import.instance)));
        keys.extend(self.lost.iter().map(|(import, _)| TwinKey::of(&import.instance)));
        self.twins.retain(|key, until| keys.contains(key) && now < *until.get_or_insert(now + TWIN_ENDS_WITHIN));
        self.twins.extend(keys.intersection(own).map(|key| (key.clone(), None)));
        let all = self.lost.iter().map(|(import, _)| import).chain(self.registered());
        all.filter(|import| !self.twins.contains_key(&TwinKey::of(&import.instance))).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn web(port: u16) -> Instance {
        Instance::new("web", Endpoint::named("host", port)).unwrap()
    }

    fn registry(ports: &[u16]) -> BTreeMap<Arc<str>, MirrorEntries<()>> {
        let import = |port| Box::new(Import { node: "node".into(), instance: web(port) });
        let entries = ports.iter().map(|port| (port.to_string(), MirrorEntry::Registered(import(*port))));
        [("web".into(), entries.collect())].into()
    }

    fn imported(mirror: &mut Mirror<()>, now: Instant, own: &[u16]) -> BTreeSet<u16> {
        let own = own.iter().map(|port| TwinKey::of(&web(*port))).collect();
        mirror.imports(now, "web", &own).iter().map(|import| import.instance.address.port).collect()
    }

    #[test]
    fn a_twin_stays_hidden_until_the_registry_has_had_time_to_see_its_end() {
        let (mut mirror, start) = (Mirror::new(), Instant::now());
        mirror.set_all(start, 5, registry(&[1, 2, 3]));
        assert_eq!(imported(&mut mirror, start, &[1, 2]), [3].into());
        let ended = start + 2 * TWIN_ENDS_WITHIN;
        assert_eq!(imported(&mut mirror, ended, &[]), [3].into());
        // A new registration is no twin.
        mirror.set_all(ended, 6, registry(&[1, 3]));
        assert_eq!(imported(&mut mirror, ended, &[]), [3].into());
        mirror.set_all(ended, 7, registry(&[1, 2, 3]));
        assert_eq!((imported(&mut mirror, ended, &[]), mirror.expiring().count()), ([2, 3].into(), 1));
        assert_eq!(imported(&mut mirror, ended + TWIN_ENDS_WITHIN, &[]), [1, 2, 3].into());
    }

    #[test]
    fn what_a_restart_has_lost_stays_until_it_is_back_or_its_time_is_over() {
        let (mut mirror, now) = (Mirror::new(), Instant::now());
        assert!(!mirror.set_all(now, 5, registry(&[1, 2])));
        assert!(mirror.set_all(now, 1, BTreeMap::new()));
        assert_eq!((imported(&mut mirror, now, &[]), mirror.len()), ([1, 2].into(), 0));
        mirror.set_all(now, 2, registry(&[2, 3]));
        assert_eq!(imported(&mut mirror, now, &[]), [1, 2, 3].into());
        mirror.set_all(now, 3, BTreeMap::new());
        assert_eq!(imported(&mut mirror, now, &[]), [1].into());
        assert_eq!(imported(&mut mirror, now + REFILLS_WITHIN, &[]), [].into());
        assert!(!mirror.has("web"));
    }
}
