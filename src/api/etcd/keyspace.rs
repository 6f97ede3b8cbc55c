//! The keys that follow from the view, each with the revision at which it last changed here.
//!
//! Only the latest state of each key is kept, so a slow watcher costs no memory. Revisions are microseconds since the
//! Unix epoch, so that they go on growing after a restart.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::{Bound, RangeBounds};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use tokio::sync::watch;

use super::messages::{KeyValue, ResponseHeader};
use crate::api::state::HttpState;
use crate::catalog::changes::{ChangeCursor, Changes, Topic};
use crate::catalog::listing::{ListedInstance, has_lost_its_lease, listed};
use crate::formats::etcd_entry::stated_status;
use crate::formats::etcd_keys::KeySource;
use crate::formats::prefixes::{PREFIX_BYTES_MAX, PrefixTable};
use tidings_core::records::InstanceStatus;
use tidings_core::records::limits::{HOST_BYTES_MAX, NAME_BYTES_MAX};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ViewReader};

/// Maximum number of deleted keys that are remembered for watchers that return.
const DELETED_KEYS_MAX: usize = 16_384;

/// How many of its latest revisions the agent can tell from those of other agents.
const REVISIONS_KEPT: usize = 16_384;

/// The longest key is a generated one.
const KEY_BYTES_MAX: usize = PREFIX_BYTES_MAX + NAME_BYTES_MAX + HOST_BYTES_MAX + "/:65535".len();

/// The keyspace of this agent. It follows the view.
pub(super) struct SharedKeyspace {
    reader: ViewReader,
    view_changes: Arc<Changes>,
    keyspace: Mutex<Keyspace>,
    revision: watch::Sender<i64>,
}

impl SharedKeyspace {
    pub(super) fn start(http: &HttpState) -> Arc<Self> {
        let cluster_id = xxhash_rust::xxh3::xxh3_64(http.cluster.as_bytes());
        let header = ResponseHeader { cluster_id, member_id: http.registry.id().0, revision: 0, raft_term: 1 };
        let mut keyspace = Keyspace { header, prefixes: http.apis.prefixes.clone(), ..Keyspace::default() };
        keyspace.next_revision();
        // Watchers from before a restart must learn which of their keys were deleted in the meantime.
        let saved = http.registry.saved_view().map(|saved| saved.reader().scoped(LookupScope::all()).services());
        keyspace.update(saved.unwrap_or_default());
        let revision = watch::Sender::new(0);
        let shared = Arc::new(Self {
            reader: http.reader.clone(),
            view_changes: Arc::clone(&http.changes),
            keyspace: Mutex::new(keyspace),
            revision,
        });
        let following = Arc::clone(&shared);
        let wakes = http.changes.subscribe([Topic::Any].into());
        drop(shared.read());
        tokio::spawn(http.registry.panics().clone().fatal("informs etcd clients of changes", async move {
            while wakes.changed().await.is_ok() {
                drop(following.read());
            }
        }));
        shared
    }

    /// The keyspace, with all changes of the view so far. So a client reads what it has just written.
    pub(super) fn read(&self) -> MutexGuard<'_, Keyspace> {
        let mut keyspace = self.keyspace.lock().unwrap_or_else(PoisonError::into_inner);
        let changed = self.view_changes.since(&mut keyspace.cursor);
        let services = changed.snapshots(&self.reader, keyspace.services.keys());
        keyspace.update(services);
        self.revision.send_if_modified(|known| std::mem::replace(known, keyspace.revision()) != *known);
        keyspace
    }

    /// A receiver that is notified of each new revision.
    pub(super) fn changes(&self) -> watch::Receiver<i64> {
        self.revision.subscribe()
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
    latest_revisions: VecDeque<i64>,
    /// The snapshots from which the keys are derived.
    services: BTreeMap<Arc<str>, Arc<Service>>,
    cursor: ChangeCursor,
}

impl Keyspace {
    pub(super) fn header(&self) -> Option<ResponseHeader> {
        Some(self.header.clone())
    }

    pub(super) const fn revision(&self) -> i64 {
        self.header.revision
    }

    /// Whether this is a recent revision of this agent. Any other number says nothing about what a client has seen.
    pub(super) fn has_issued(&self, revision: i64) -> bool {
        self.latest_revisions.binary_search(&revision).is_ok()
    }

    /// The keys of a range that exist, in order.
    pub(super) fn range<'k>(&'k self, range: &KeyRange) -> impl Iterator<Item = &'k StoredKey> + use<'k> {
        self.keys.range(range.0.clone()).map(|(_, stored)| stored).filter(|stored| !stored.is_deleted)
    }

    /// The keys of a range that were changed or deleted after a revision, the oldest change first.
    pub(super) fn changed_after(&self, revision: i64, range: &KeyRange) -> impl Iterator<Item = &StoredKey> {
        let changed = self.by_revision.range((Bound::Excluded(revision), Bound::Unbounded));
        changed.filter(|(_, key)| range.contains(key)).map(|(_, key)| &self.keys[key])
    }

    /// Takes the present snapshots of services that may have changed.
    fn update(&mut self, services: Vec<Arc<Service>>) {
        for service in services {
            let before = self.services.remove(service.name());
            if before.as_ref().is_none_or(|before| !Arc::ptr_eq(before, &service)) {
                self.update_service(before.as_deref(), &service);
            }
            if !service.all().is_empty() {
                self.services.insert(Arc::clone(service.name()), service);
            }
        }
    }

    fn update_service(&mut self, before: Option<&Service>, service: &Arc<Service>) {
        let prefixes = self.prefixes.clone();
        for (key, source) in service.unhealthy().iter().flat_map(|one| KeySource::all_of(&one.instance, &prefixes)) {
            // A deletion must have a previous value, even if this agent has never listed the key.
            if !self.keys.contains_key(key.as_bytes()) {
                self.set(key.as_bytes(), Some(source));
            }
        }
        let known = before.into_iter().chain([&**service]).flat_map(Service::all);
        let known = known.flat_map(|one| KeySource::all_of(&one.instance, &prefixes));
        let mut sources: BTreeMap<_, Option<KeySource<'_>>> = known.map(|(key, _)| (key, None)).collect();
        let present = listed(service).filter(has_its_key).map(|listed| listed.one);
        for (key, source) in present.flat_map(|one| KeySource::all_of(&one.instance, &prefixes)) {
            let chosen = sources.entry(key).or_default();
            // What a client has put hides a generated key.
            if chosen.is_none() || !source.is_generated() {
                *chosen = Some(source);
            }
        }
        for (key, source) in sources {
            self.set(key.as_bytes(), source);
        }
    }

    /// Stores a key, or its deletion if `source` is `None`. That takes a revision only if clients see a difference.
    fn set(&mut self, key: &[u8], source: Option<KeySource<'_>>) {
        let is_generated = source.is_some_and(KeySource::is_generated);
        let entry = source.map(KeySource::value_and_lease);
        let content = entry.as_ref().map(|(value, lease)| (value.as_bytes(), *lease));
        if let Some(stored) = self.keys.get_mut(key)
            && (!stored.is_deleted).then_some((&stored.kv.value[..], stored.kv.lease)) == content
        {
            stored.is_generated = is_generated;
            return;
        }
        let previous = self.remove(key).filter(|stored| !stored.is_deleted).map(|stored| stored.kv);
        let revision = self.next_revision();
        let mut kv = KeyValue { key: key.to_vec(), mod_revision: revision, ..KeyValue::default() };
        if let Some((value, lease)) = content {
            (kv.value, kv.lease) = (value.to_vec(), lease);
            (kv.create_revision, kv.version) =
                previous.as_ref().map_or((revision, 1), |previous| (previous.create_revision, previous.version + 1));
        } else {
            self.note_deletion(revision);
        }
        self.by_revision.insert(revision, key.to_vec());
        self.keys.insert(key.to_vec(), StoredKey { kv, previous, is_deleted: content.is_none(), is_generated });
    }

    fn note_deletion(&mut self, revision: i64) {
        if let Some(oldest) = self.deleted.first().filter(|_| self.deleted.len() == DELETED_KEYS_MAX) {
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

    #[expect(clippy::disallowed_methods, reason = "revisions must grow across restarts")]
    fn next_revision(&mut self) -> i64 {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_micros() as i64);
        self.header.revision = now.max(self.header.revision + 1);
        if self.latest_revisions.len() == REVISIONS_KEPT {
            self.latest_revisions.pop_front();
        }
        self.latest_revisions.push_back(self.header.revision);
        self.header.revision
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
pub(super) struct KeyRange((Bound<Vec<u8>>, Bound<Vec<u8>>));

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
        Self((Bound::Included(cut(key)), end))
    }

    pub(super) fn contains(&self, key: &[u8]) -> bool {
        let (start, end) = &self.0;
        RangeBounds::<[u8]>::contains(&(start.as_ref().map(Vec::as_slice), end.as_ref().map(Vec::as_slice)), key)
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;

    use super::*;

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
