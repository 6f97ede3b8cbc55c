//! The keys that follow from the view, each with the revision at which it last changed here.
//!
//! Only the latest state of each key is kept, so a slow watcher costs no memory.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::{BitXor, Bound, RangeBounds};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::messages::{KeyValue, ResponseHeader};
use super::revision::{self, KeySetHash, KeySetStamp, RevisionClock};
use super::watched_ranges::WatchedRanges;
use crate::lazy_store::{DerivedEntry, EntryStore, LazyStore};
use crate::state::HttpState;
use tidings_agent_runtime::catalog::caller::CallerMachine;
use tidings_agent_runtime::catalog::changes::{Changes, Topic};
use tidings_agent_runtime::catalog::listing::{ListedInstance, has_lost_its_lease};
use tidings_agent_runtime::catalog::packed::{UnpackedCopy, unpack};
use tidings_agent_runtime::formats::etcd_entry::{service_of, stated_status};
use tidings_agent_runtime::formats::etcd_keys::KeySource;
use tidings_agent_runtime::formats::prefixes::{PREFIX_BYTES_MAX, PrefixTable};
use tidings_core::membership::NodeId;
use tidings_core::records::InstanceStatus;
use tidings_core::records::limits::{HOST_BYTES_MAX, NAME_BYTES_MAX};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{PackedEntry, Service, ViewReader};

/// Maximum number of deleted keys that are remembered for watchers that return.
const DELETED_KEYS_MAX: usize = 16_384;

/// How many of its latest changes the agent can tell from those of other agents. It must remember all their keys.
const REVISIONS_KEPT: usize = DELETED_KEYS_MAX;

/// The agent recognizes at least this many of the stamped revisions that it gave out last, and at most twice as many.
const STAMPED_KEPT: usize = 16_384;

/// How many sets of keys of each kind are compared with the stamp of a watcher. Each matches by accident once in 2^18.
const GUESSES_MAX: usize = 64;

/// How many removed keys are tried for a watcher. Each adds up to four guesses.
const RECALLED_KEYS_MAX: usize = 32;

/// The longest key is a generated one.
const KEY_BYTES_MAX: usize = PREFIX_BYTES_MAX + NAME_BYTES_MAX + HOST_BYTES_MAX + "/:65535".len();

/// The keyspace of this agent. It follows the view.
pub(super) struct SharedKeyspace {
    reader: ViewReader,
    view_changes: Arc<Changes>,
    keyspace: Mutex<LazyStore<Keyspace>>,
}

impl SharedKeyspace {
    pub(super) fn start(http: &HttpState, caller: CallerMachine) -> Arc<Self> {
        let cluster_id = xxhash_rust::xxh3::xxh3_64(http.cluster.as_bytes());
        let header = ResponseHeader { cluster_id, member_id: http.registry.id().0, revision: 0, raft_term: 1 };
        let (prefixes, clock) =
            (http.apis.prefixes.clone(), RevisionClock::new(http.registry.name(), http.registry.peer().nonce));
        let mut keyspace =
            LazyStore::new(Keyspace { header, prefixes, clock, ..Keyspace::default() }).for_clients_on(caller);
        keyspace.started_at = keyspace.next_revision(None);
        // Watchers from before a restart must learn which of their keys were deleted in the meantime.
        let saved = http.registry.saved_view().map(|saved| saved.reader().scoped(LookupScope::all()).services());
        keyspace.restore(saved.unwrap_or_default(), http.reader.services(), http.registry.id());
        let shared = Arc::new(Self {
            reader: http.reader.clone(),
            view_changes: Arc::clone(&http.changes),
            keyspace: Mutex::new(keyspace),
        });
        let following = Arc::clone(&shared);
        let wakes = http.changes.subscribe([Topic::Any].into());
        drop(shared.read());
        tokio::spawn(http.registry.seam().panics().clone().fatal("informs etcd clients of changes", async move {
            while wakes.changed().await.is_ok() {
                drop(following.read());
            }
        }));
        shared
    }

    /// The keyspace, with all changes of the view so far. So a client reads what it has just written. Keys may
    /// be missing in it; [`read_range`](Self::read_range) is for reading these.
    pub(super) fn read(&self) -> MutexGuard<'_, LazyStore<Keyspace>> {
        let mut keyspace = self.keyspace.lock().unwrap_or_else(PoisonError::into_inner);
        keyspace.follow(&self.view_changes, &self.reader);
        keyspace
    }

    /// Like [`read`](Self::read), with all keys of a range.
    pub(super) fn read_range(&self, range: &KeyRange) -> MutexGuard<'_, LazyStore<Keyspace>> {
        let mut keyspace = self.read();
        keyspace.load_range(&range.start, range.bounds().1);
        keyspace
    }
}

/// A key that exists, or was deleted.
pub(super) struct StoredKey {
    /// For a deleted key, only the key and the revision are set.
    pub(super) kv: KeyValue,
    /// What the last change replaced.
    pub(super) previous: Option<KeyValue>,
    pub(super) is_deleted: bool,
    /// Whether the key shows an instance that no client of etcd has registered.
    pub(super) is_generated: bool,
    /// Whether this is a deletion that the agent knows only from the ledger.
    is_recalled: bool,
}

/// Which sets of keys are compared with the stamp of a watcher.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum KeySetGuesses {
    /// Those that this agent has had. Each change adds only one, so they can be tried after each.
    Past,
    /// Also those that another order of the latest changes would give. All of them are new after each change.
    AlsoReordered,
}

/// What an instance gives its key.
pub(super) struct KeyContent {
    pub(super) value: Vec<u8>,
    pub(super) lease: i64,
    pub(super) is_generated: bool,
}

#[derive(Default)]
pub(super) struct Keyspace {
    header: ResponseHeader,
    prefixes: PrefixTable,
    keys: BTreeMap<Vec<u8>, StoredKey>,
    /// All keys, by the revision of their last change.
    by_revision: BTreeMap<i64, Vec<u8>>,
    /// The revisions of the deleted keys.
    deleted: BTreeSet<i64>,
    /// The revision of the latest deletion that is no longer remembered.
    forgotten_until: i64,
    /// Each with its key, if the change has created or deleted that key.
    latest_revisions: VecDeque<(i64, Option<Box<[u8]>>)>,
    /// The stamped revisions that were given out lately, and those before them.
    stamped: [BTreeSet<i64>; 2],
    /// The revision at which the keys were those that the last start has saved.
    restored_at: i64,
    /// The first revision of this start.
    started_at: i64,
    clock: RevisionClock,
    pub(super) watched: WatchedRanges,
}

impl Keyspace {
    pub(super) fn header(&self) -> Option<ResponseHeader> {
        Some(self.header.clone())
    }

    pub(super) const fn revision(&self) -> i64 {
        self.header.revision
    }

    pub(super) const fn forgotten_until(&self) -> i64 {
        self.forgotten_until
    }

    /// Whether this is a recent revision of this agent. The time in any other says nothing about what a client has
    /// seen.
    pub(super) fn has_issued(&self, revision: i64) -> bool {
        self.stamped.iter().any(|stamped| stamped.contains(&revision))
            || self.latest_revisions.binary_search_by_key(&revision, |(at, _)| *at).is_ok()
    }

    /// Whether a range has changed since a revision, as far as this agent can tell. A client with several endpoints may
    /// read the next page of a range with the revision of another agent, which cannot be compared with the own ones.
    pub(super) fn is_outdated(&self, revision: i64, range: &KeyRange) -> bool {
        let is_foreign = revision::is_marked(revision) && revision < self.started_at;
        !is_foreign && self.changed_after(revision, range).next().is_some()
    }

    /// Issues the form of `revision` for a client that has these keys.
    pub(super) fn stamp(&mut self, revision: i64, keys: KeySetHash) -> i64 {
        if self.stamped[0].len() == STAMPED_KEPT {
            self.stamped[1] = std::mem::take(&mut self.stamped[0]);
        }
        let stamped = keys.stamp().on(revision);
        self.stamped[0].insert(stamped);
        stamped
    }

    /// The hash of the keys of a range that exist.
    pub(super) fn hash(&self, range: &KeyRange) -> KeySetHash {
        self.range(range).map(|stored| KeySetHash::of(&stored.kv.key)).fold(KeySetHash::default(), BitXor::bitxor)
    }

    /// How the hash of a range has changed since a revision; `None` if that is too long ago.
    pub(super) fn difference_since(&self, revision: i64, range: &KeyRange) -> Option<KeySetHash> {
        let is_recent = self.latest_revisions.front()?.0 <= revision;
        is_recent.then(|| self.created_or_deleted(revision, range).fold(KeySetHash::default(), BitXor::bitxor))
    }

    /// Whether each key behind a stamp exists here, or is remembered as deleted. A stamp can only confirm a guess, so
    /// this tries the sets that a watcher is likely to have.
    pub(super) fn knows_all(&self, stamp: KeySetStamp, range: &KeyRange, guesses: KeySetGuesses) -> bool {
        let present = self.hash(range);
        if [present, KeySetHash::default()].iter().any(|keys| keys.stamp() == stamp) {
            return true;
        }
        let restored = self.difference_since(self.restored_at, range);
        let earlier = self.created_or_deleted(0, range).take(GUESSES_MAX).scan(KeySetHash::default(), |undone, key| {
            *undone = *undone ^ key;
            Some(*undone)
        });
        // Another agent may have seen the latest changes in another order.
        let latest = self.by_revision.values().rev().filter(|key| range.contains(key));
        let reordered = if guesses == KeySetGuesses::AlsoReordered { GUESSES_MAX } else { 0 };
        let single: Vec<_> = latest.take(reordered).map(|key| KeySetHash::of(key)).collect();
        let combined =
            single.iter().take(GUESSES_MAX.ilog2() as usize).fold(vec![KeySetHash::default()], |sets, key| {
                sets.into_iter().flat_map(|set| [set, set ^ *key]).collect()
            });
        earlier.chain(restored).chain(single).chain(combined).any(|difference| (present ^ difference).stamp() == stamp)
    }

    /// Whether the keys behind a stamp are the present or the saved ones, and some of the `removed` ones, which are
    /// given with the latest removal first. If so, those are remembered as deleted from now on.
    pub(super) fn recall(&mut self, stamp: KeySetStamp, range: &KeyRange, removed: &[Vec<u8>]) -> bool {
        let mut seen = BTreeSet::new();
        let unknown = removed.iter().filter(|key| self.keys.get(*key).is_none_or(|stored| stored.is_recalled));
        let unknown: Vec<_> = unknown.filter(|key| seen.insert(*key)).take(RECALLED_KEYS_MAX).collect();
        let present = self.hash(range);
        let known = [present, present ^ self.difference_since(self.restored_at, range).unwrap_or_default()];
        // A watcher has the keys that were removed since it left, or one of them if the others were put later.
        let mut guesses = (1..=unknown.len()).map(|count| &unknown[..count]).chain(unknown.chunks(1));
        let is_match = |keys: &&[&Vec<u8>]| {
            let added = keys.iter().map(|key| KeySetHash::of(key)).fold(KeySetHash::default(), BitXor::bitxor);
            known.iter().any(|known| (*known ^ added).stamp() == stamp)
        };
        let Some(keys) = guesses.find(is_match) else { return false };
        keys.iter().rev().for_each(|key| self.note_recalled(key));
        true
    }

    /// The value of the key is not known. But some clients expect a previous one in each deletion, so it is empty.
    fn note_recalled(&mut self, key: &[u8]) {
        if self.keys.contains_key(key) {
            return;
        }
        self.set(key, Some(&KeyContent { value: Vec::new(), lease: 0, is_generated: false }));
        self.set(key, None);
        self.keys.get_mut(key).expect("the latest deletion is remembered").is_recalled = true;
    }

    /// The keys of a range that exist, in order.
    pub(super) fn range<'k>(&'k self, range: &KeyRange) -> impl Iterator<Item = &'k StoredKey> + use<'k> {
        self.keys.range::<[u8], _>(range.bounds()).map(|(_, stored)| stored).filter(|stored| !stored.is_deleted)
    }

    /// The keys of a range that were changed or deleted after a revision, the oldest change first.
    pub(super) fn changed_after(&self, revision: i64, range: &KeyRange) -> impl Iterator<Item = &StoredKey> {
        let changed = self.by_revision.range((Bound::Excluded(revision), Bound::Unbounded));
        changed.filter(|(_, key)| range.contains(key)).map(|(_, key)| &self.keys[key])
    }

    /// The key of each recent creation or deletion in a range after a revision, the latest first.
    fn created_or_deleted(&self, revision: i64, range: &KeyRange) -> impl Iterator<Item = KeySetHash> {
        let later = self.latest_revisions.iter().rev().take_while(move |(at, _)| *at > revision);
        later.filter_map(|(_, key)| key.as_deref()).filter(|key| range.contains(key)).map(KeySetHash::of)
    }

    /// Stores a key, or its deletion if `source` is `None`. That takes a revision only if clients see a difference.
    pub(super) fn set(&mut self, key: &[u8], source: Option<&KeyContent>) {
        let is_generated = source.is_some_and(|source| source.is_generated);
        let content = source.map(|source| (&source.value[..], source.lease));
        if let Some(stored) = self.keys.get_mut(key)
            && (!stored.is_deleted).then_some((&stored.kv.value[..], stored.kv.lease)) == content
        {
            stored.is_generated = is_generated;
            return;
        }
        self.watched.note_change(key, self.header.revision);
        let previous = self.remove(key).filter(|stored| !stored.is_deleted).map(|stored| stored.kv);
        let revision = self.next_revision((previous.is_some() != content.is_some()).then_some(key));
        let mut kv = KeyValue { key: key.to_vec(), mod_revision: revision, ..KeyValue::default() };
        if let Some((value, lease)) = content {
            (kv.value, kv.lease) = (value.to_vec(), lease);
            (kv.create_revision, kv.version) =
                previous.as_ref().map_or((revision, 1), |previous| (previous.create_revision, previous.version + 1));
        } else {
            self.note_deletion(revision);
        }
        self.insert(StoredKey { kv, previous, is_deleted: content.is_none(), is_generated, is_recalled: false });
    }

    fn insert(&mut self, stored: StoredKey) {
        self.by_revision.insert(stored.kv.mod_revision, stored.kv.key.clone());
        self.keys.insert(stored.kv.key.clone(), stored);
    }

    fn note_deletion(&mut self, revision: i64) {
        if let Some(oldest) = self.deleted.first().filter(|_| self.deleted.len() == DELETED_KEYS_MAX) {
            self.forgotten_until = *oldest;
            self.remove(&self.by_revision[oldest].clone());
        }
        self.deleted.insert(revision);
    }

    fn remove(&mut self, key: &[u8]) -> Option<StoredKey> {
        let stored = self.keys.remove(key)?;
        self.by_revision.remove(&stored.kv.mod_revision);
        self.deleted.remove(&stored.kv.mod_revision);
        Some(stored)
    }

    fn next_revision(&mut self, created_or_deleted: Option<&[u8]>) -> i64 {
        self.header.revision = self.clock.next(self.header.revision);
        if self.latest_revisions.len() == REVISIONS_KEPT {
            self.latest_revisions.pop_front();
        }
        self.latest_revisions.push_back((self.header.revision, created_or_deleted.map(Into::into)));
        self.header.revision
    }
}

impl EntryStore for Keyspace {
    type Content = KeyContent;

    fn may_show(&self, one: &PackedEntry) -> bool {
        self.prefixes.rules().iter().any(|rule| rule.format.is_some())
            || service_of(one.instance.id().as_str()).is_some()
    }

    fn entries_of(&self, copy: &UnpackedCopy<'_>) -> Vec<DerivedEntry<KeyContent>> {
        let listed = copy.listed();
        let is_hidden = !has_its_key(&listed);
        let entries = KeySource::all_of(&listed.one.instance, &self.prefixes).map(|(key, source)| {
            let ((value, lease), is_generated) = (source.value_and_lease(), source.is_generated());
            let is_hidden = is_hidden || (copy.is_outweighed && !source.carries_weight());
            let content = KeyContent { value: value.into_owned().into(), lease, is_generated };
            DerivedEntry { name: key.into_owned(), content, is_written: !is_generated, is_hidden }
        });
        entries.collect()
    }

    fn has(&self, key: &str) -> bool {
        self.keys.get(key.as_bytes()).is_some_and(|stored| !stored.is_deleted)
    }

    fn apply(&mut self, changes: BTreeMap<String, Option<KeyContent>>) {
        changes.into_iter().for_each(|(key, content)| self.set(key.as_bytes(), content.as_ref()));
    }

    /// A watcher from another agent may have the key. Its deletion must have a previous value.
    fn note_hidden(&mut self, key: &str, content: KeyContent) {
        if !self.keys.contains_key(key.as_bytes()) {
            self.set(key.as_bytes(), Some(&content));
            self.set(key.as_bytes(), None);
        }
    }

    fn evict(&mut self, key: &str) -> Option<i64> {
        self.keys.get(key.as_bytes()).filter(|stored| stored.kv.version == 1)?;
        self.remove(key.as_bytes()).map(|stored| stored.kv.create_revision)
    }

    fn load(&mut self, key: &str, KeyContent { value, lease, is_generated }: KeyContent, created: i64) {
        let kv =
            KeyValue { key: key.into(), create_revision: created, mod_revision: created, version: 1, value, lease };
        self.insert(StoredKey { kv, previous: None, is_deleted: false, is_generated, is_recalled: false });
    }
}

impl LazyStore<Keyspace> {
    /// Passes through the keys of the last start on the way to the `present` ones. The saved view lacks those of `me`.
    fn restore(&mut self, saved: Vec<Arc<Service>>, present: Vec<Arc<Service>>, me: NodeId) {
        self.update(saved);
        let present: Vec<_> = present.iter().map(|service| service.seen_from(self.caller())).collect();
        for own in present.iter().flat_map(|service| unpack(service, |one| one.member.peer.id == me)) {
            for entry in self.entries_of(&own) {
                if !entry.is_hidden && !self.exists(&entry.name) {
                    self.set(entry.name.as_bytes(), Some(&entry.content));
                }
            }
        }
        self.restored_at = self.revision();
        self.update(present);
    }
}

/// Whether clients of etcd find the key of an instance. A value that says that it is unhealthy stays, because its
/// readers judge that themselves, and its writer reads it to change it.
fn has_its_key(listed: &ListedInstance<'_>) -> bool {
    let instance = &listed.instance;
    let is_critical = instance.status == InstanceStatus::Critical && !has_lost_its_lease(instance);
    listed.gets_calls || (is_critical && listed.is_accounted_for() && stated_status(instance) == instance.status)
}

/// A range of keys.
#[derive(Clone)]
pub(super) struct KeyRange {
    start: Vec<u8>,
    end: Bound<Vec<u8>>,
}

impl KeyRange {
    /// A range as etcd writes it: an empty `end` stands for the key alone, and a zero byte for no end.
    pub(super) fn new(key: &[u8], end: &[u8]) -> Self {
        // Bytes beyond the longest possible key change no comparison, and a watch would have to store them.
        let cut = |bound: &[u8]| bound[..bound.len().min(KEY_BYTES_MAX + 1)].to_vec();
        let end = match end {
            [] => Bound::Included(cut(key)),
            [0] => Bound::Unbounded,
            _ => Bound::Excluded(cut(end.max(key))),
        };
        Self { start: cut(key), end }
    }

    pub(super) fn contains(&self, key: &[u8]) -> bool {
        RangeBounds::<[u8]>::contains(&self.bounds(), key)
    }

    /// The bytes with which all keys of the range begin.
    pub(super) fn common_prefix(&self) -> &[u8] {
        let (Bound::Included(end) | Bound::Excluded(end)) = &self.end else { return &[] };
        &self.start[..self.start.iter().zip(end).take_while(|(a, b)| a == b).count()]
    }

    /// Whether the key sorts after all keys of the range.
    pub(super) fn ends_before(&self, key: &[u8]) -> bool {
        !RangeBounds::<[u8]>::contains(&(Bound::Unbounded, self.bounds().1), key)
    }

    /// The first key, up to its first byte that is not UTF-8.
    pub(super) fn start_as_text(&self) -> &str {
        self.start.utf8_chunks().next().map_or("", |chunk| chunk.valid())
    }

    fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
        (Bound::Included(&self.start), self.end.as_ref().map(Vec::as_slice))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;

    use super::*;
    use tidings::select::discovery::{Discovery as _, InMemory};
    use tidings_core::records::Instance;

    #[test]
    fn only_the_keys_of_a_service_that_is_read_are_in_memory() {
        let prefixes = PrefixTable::new(vec!["format=address".parse().unwrap()]).unwrap();
        let (mut keyspace, view) = (LazyStore::new(Keyspace { prefixes, ..Keyspace::default() }), InMemory::new());
        for port in 1..=3 {
            for service in ["db", "web", "web2"] {
                view.register(Instance::on_port(service, port).unwrap()).unwrap();
            }
            keyspace.update(view.reader().services());
            keyspace.load_range(b"web/", Bound::Excluded(b"web0"));
            assert_eq!([keyspace.keys.len(), keyspace.by_revision.len()], [usize::from(port); 2]);
        }
    }

    #[test]
    fn only_the_latest_deletions_are_remembered() {
        let mut keyspace = Keyspace::default();
        (0..=DELETED_KEYS_MAX).for_each(|number| keyspace.set(number.to_string().as_bytes(), None));
        assert_eq!(keyspace.changed_after(0, &KeyRange::new(b"", &[0])).count(), DELETED_KEYS_MAX);
        assert!(!keyspace.keys.contains_key(&b"0"[..]) && keyspace.latest_revisions.len() == REVISIONS_KEPT);
    }

    proptest::proptest! {
        #[test]
        fn any_range_has_the_keys_that_it_has_in_etcd(from in vec(0..3_u8, 0..3), end in vec(0..3_u8, 0..3)) {
            let (mut keyspace, key, range) = (Keyspace::default(), vec![1, 1], KeyRange::new(&from, &end));
            keyspace.set(&key, None);
            let is_within = if end.is_empty() { key == from } else { key >= from && (end == [0] || key < end) };
            proptest::prop_assert_eq!(keyspace.changed_after(0, &range).count(), usize::from(is_within));
            proptest::prop_assert_eq!(keyspace.range(&range).count(), 0);
        }
    }
}
