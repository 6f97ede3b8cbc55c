//! Keeps a store of named entries, such as keys or nodes, in step with the view, and evicts what no client has read.
//!
//! Every change passes through the store, so its history and its watches do not depend on earlier reads. But an
//! entry that has not changed since its creation follows from its instance and the revision of that creation. Until a
//! client reads its service, only that revision is kept, under a hash of the name.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::{Bound, Deref, DerefMut};
use std::sync::Arc;

use tidings_agent_runtime::catalog::caller::CallerMachine;
use tidings_agent_runtime::catalog::caller::with_weights_for_values;
use tidings_agent_runtime::catalog::changes::{ChangeCursor, Changes};
use tidings_agent_runtime::catalog::packed::{UnpackedCopy, unpack, unpack_differences};
use tidings_core::collect::CollectTree as _;
use tidings_core::view::{PackedEntry, Service, ViewReader};

/// The entries of one interface. A name consists of its folder, which ends in a slash, and a last part.
pub(crate) trait EntryStore {
    type Content;

    /// `false` if the instance has no entries, and that is clear without decoding it.
    fn may_show(&self, _: &PackedEntry) -> bool {
        true
    }

    /// The entries of an instance. They must depend only on its record and on how it is listed.
    fn entries_of(&self, copy: &UnpackedCopy<'_>) -> Vec<DerivedEntry<Self::Content>>;

    /// Whether the entry exists, and is not evicted.
    fn has(&self, name: &str) -> bool;

    /// Sets entries of one service, and deletes those without content. None of them is evicted.
    fn apply(&mut self, changes: BTreeMap<String, Option<Self::Content>>);

    /// Gets a hidden entry whose name no other entry has.
    fn note_hidden(&mut self, _name: &str, _: Self::Content) {}

    /// Takes an entry out if it has not changed since its creation, and returns the revision of that creation.
    fn evict(&mut self, name: &str) -> Option<i64>;

    /// Puts an evicted entry back. Clients see no change.
    fn load(&mut self, name: &str, content: Self::Content, created: i64);
}

pub(crate) struct DerivedEntry<C> {
    pub(crate) name: String,
    pub(crate) content: C,
    /// Whether a client of this interface has written it. It then replaces a generated entry with the same name.
    pub(crate) is_written: bool,
    /// Whether clients do not find it at present.
    pub(crate) is_hidden: bool,
}

/// A store that follows the view. Load entries before reading them: the store itself lacks the evicted ones.
pub(crate) struct LazyStore<S> {
    store: S,
    services: BTreeMap<Arc<str>, FollowedService>,
    evicted: EvictedEntries,
    cursor: ChangeCursor,
    /// The machine of the clients that read the store.
    caller: CallerMachine,
}

struct FollowedService {
    /// The entries are derived from it. It shares its memory with the view, and is never decoded in place.
    snapshot: Arc<Service>,
    is_read: bool,
    /// Whether several instances may have an entry with the same name. Then each change needs all instances.
    has_rivals: bool,
}

impl<S: EntryStore> LazyStore<S> {
    pub(crate) fn new(store: S) -> Self {
        Self {
            store,
            services: BTreeMap::new(),
            evicted: EvictedEntries::default(),
            cursor: ChangeCursor::default(),
            caller: CallerMachine::Own,
        }
    }

    /// Call this before the first update.
    pub(crate) fn for_clients_on(self, caller: CallerMachine) -> Self {
        Self { caller, ..self }
    }

    #[cfg(feature = "etcd")]
    pub(crate) const fn caller(&self) -> CallerMachine {
        self.caller
    }

    /// Takes over all changes of the view so far.
    pub(crate) fn follow(&mut self, changes: &Changes, reader: &ViewReader) {
        let changed = changes.since(&mut self.cursor).snapshots(reader, self.services.keys());
        self.update(changed);
    }

    /// Takes the present snapshots of services that may have changed.
    pub(crate) fn update(&mut self, snapshots: Vec<Arc<Service>>) {
        for snapshot in snapshots {
            let snapshot = with_weights_for_values(snapshot.seen_from(self.caller));
            let mut service = self.services.remove(snapshot.name()).unwrap_or_else(|| FollowedService {
                snapshot: Arc::new(Service::empty(snapshot.name())),
                is_read: false,
                has_rivals: false,
            });
            if !Arc::ptr_eq(&service.snapshot, &snapshot) {
                let [before, after] = self.changed_entries(&service, &snapshot);
                (service.snapshot, service.has_rivals) = (snapshot, after.has_rivals);
                self.replace(&service, before, after);
            }
            if !service.snapshot.is_empty() {
                self.services.insert(Arc::clone(service.snapshot.name()), service);
            }
        }
    }

    /// Loads the entries that are in the same folder as this name.
    pub(crate) fn load_beside(&mut self, name: &[u8]) {
        if let Some(service) = self.evicted.service_beside(name).cloned() {
            self.load_service(&service);
        }
    }

    /// Loads the entries from `start` to `end`, which must not be below `start`.
    #[cfg_attr(not(feature = "etcd"), allow(dead_code, reason = "only etcd has ranges"))]
    pub(crate) fn load_range(&mut self, start: &[u8], end: Bound<&[u8]>) {
        (0..start.len()).filter(|at| start[*at] == b'/').for_each(|at| self.load_beside(&start[..=at]));
        self.evicted.services_within(start, end).iter().for_each(|service| self.load_service(service));
    }

    /// Whether an entry exists, evicted or not.
    pub(crate) fn exists(&self, name: &str) -> bool {
        self.store.has(name) || self.evicted.contains(name)
    }

    /// The entries that may differ between the last snapshot of a service and the next one, as each of them has them.
    fn changed_entries(&self, service: &FollowedService, next: &Arc<Service>) -> [ChosenEntries<S::Content>; 2] {
        let snapshots = [&service.snapshot, next];
        if !service.has_rivals {
            let differences = unpack_differences(snapshots, |one| self.store.may_show(one));
            let [before, after] = differences.map(|copies| ChosenEntries::of(&self.store, copies));
            let is_taken = |name: &String| !before.shown.contains_key(name) && self.exists(name);
            if !after.has_rivals && !after.shown.keys().any(is_taken) {
                return [before, after];
            }
        }
        snapshots.map(|snapshot| self.all_entries(snapshot))
    }

    fn all_entries(&self, snapshot: &Arc<Service>) -> ChosenEntries<S::Content> {
        ChosenEntries::of(&self.store, unpack(snapshot, |one| self.store.may_show(one)))
    }

    fn replace(&mut self, of: &FollowedService, before: ChosenEntries<S::Content>, after: ChosenEntries<S::Content>) {
        let service = of.snapshot.name();
        let names: Vec<_> = after.shown.keys().filter(|_| !of.is_read).cloned().collect();
        let mut changes: BTreeMap<_, _> = before.shown.keys().map(|name| (name.clone(), None)).collect_tree();
        changes.extend(after.shown.into_iter().map(|(name, content)| (name, Some(content))));
        for name in changes.keys() {
            // Two services can share a folder, as with the keys `a/x://b/` and `a/x://b/1`. Only one may evict there.
            if self.evicted.service_beside(name.as_bytes()).is_some_and(|other| other != service) {
                self.load_beside(name.as_bytes());
            }
        }
        self.load_entries(before);
        for (name, content) in after.hidden {
            if !changes.contains_key(&name) && !self.exists(&name) {
                self.store.note_hidden(&name, content);
            }
        }
        self.store.apply(changes);
        self.evict_entries(service, names);
    }

    fn load_service(&mut self, name: &str) {
        if let Some(service) = self.services.get_mut(name).filter(|service| !service.is_read) {
            service.is_read = true;
            let snapshot = Arc::clone(&service.snapshot);
            self.load_entries(self.all_entries(&snapshot));
        }
    }

    fn load_entries(&mut self, entries: ChosenEntries<S::Content>) {
        let mut entries: Vec<_> = entries.shown.into_iter().collect();
        entries.sort_by_cached_key(|(name, _)| self.evicted.hash(name));
        for (name, content) in entries.into_iter().rev() {
            if let Some(created) = self.evicted.take(&name) {
                self.store.load(&name, content, created);
            }
        }
    }

    fn evict_entries(&mut self, service: &Arc<str>, mut names: Vec<String>) {
        names.sort_by_cached_key(|name| self.evicted.hash(name));
        for name in names {
            if let Some(created) = self.store.evict(&name) {
                self.evicted.insert(service, &name, created);
            }
        }
    }
}

impl<S> Deref for LazyStore<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.store
    }
}

impl<S> DerefMut for LazyStore<S> {
    fn deref_mut(&mut self) -> &mut S {
        &mut self.store
    }
}

/// The entries of some instances. Of the shown ones, each name has one.
struct ChosenEntries<C> {
    shown: BTreeMap<String, C>,
    hidden: Vec<(String, C)>,
    has_rivals: bool,
}

impl<C> ChosenEntries<C> {
    fn of(store: &impl EntryStore<Content = C>, copies: Vec<UnpackedCopy<'_>>) -> Self {
        let mut chosen = Self { shown: BTreeMap::new(), hidden: Vec::new(), has_rivals: false };
        copies.into_iter().flat_map(|copy| store.entries_of(&copy)).for_each(|entry| chosen.add(entry));
        chosen
    }

    fn add(&mut self, entry: DerivedEntry<C>) {
        if entry.is_hidden {
            return self.hidden.push((entry.name, entry.content));
        }
        let is_taken = self.shown.contains_key(&entry.name);
        self.has_rivals |= is_taken;
        if entry.is_written || !is_taken {
            self.shown.insert(entry.name, entry.content);
        }
    }
}

/// The revision at which each evicted entry was created.
#[derive(Default)]
struct EvictedEntries {
    folders: BTreeMap<Box<[u8]>, EvictedFolder>,
    /// It has a random key, so no client can choose two names with the same hash.
    hasher: RandomState,
}

struct EvictedFolder {
    service: Arc<str>,
    /// The hash of each name with its revision, sorted. A map would need twice the memory.
    created: Vec<(u64, i64)>,
}

impl EvictedEntries {
    /// Many entries are inserted fastest in the order of their [hashes](Self::hash), and taken in the reverse order.
    fn insert(&mut self, service: &Arc<str>, name: &str, revision: i64) {
        let (hash, new) = (self.hash(name), || EvictedFolder { service: Arc::clone(service), created: Vec::new() });
        let created = &mut self.folders.entry(folder_of(name.as_bytes()).into()).or_insert_with(new).created;
        if created.len() == created.capacity() {
            // If the list doubled, a third of it would be unused.
            created.reserve_exact(2 + created.len() / 32);
        }
        created.insert(created.partition_point(|(other, _)| *other < hash), (hash, revision));
    }

    fn take(&mut self, name: &str) -> Option<i64> {
        let (at, path) = (self.position(name)?, folder_of(name.as_bytes()));
        let folder = self.folders.get_mut(path)?;
        let (_, revision) = folder.created.remove(at);
        if folder.created.is_empty() {
            self.folders.remove(path);
        }
        Some(revision)
    }

    fn contains(&self, name: &str) -> bool {
        self.position(name).is_some()
    }

    fn service_beside(&self, name: &[u8]) -> Option<&Arc<str>> {
        self.folders.get(folder_of(name)).map(|folder| &folder.service)
    }

    fn services_within(&self, start: &[u8], end: Bound<&[u8]>) -> Vec<Arc<str>> {
        let within = self.folders.range::<[u8], _>((Bound::Included(start), end));
        within.map(|(_, folder)| Arc::clone(&folder.service)).collect()
    }

    fn position(&self, name: &str) -> Option<usize> {
        let folder = self.folders.get(folder_of(name.as_bytes()))?;
        folder.created.binary_search_by_key(&self.hash(name), |(hash, _)| *hash).ok()
    }

    fn hash(&self, name: &str) -> u64 {
        self.hasher.hash_one(name)
    }
}

fn folder_of(name: &[u8]) -> &[u8] {
    &name[..name.iter().rposition(|byte| *byte == b'/').map_or(0, |at| at + 1)]
}
