//! Change indexes for blocking queries: one number for each thing that a client can watch. It grows when, and only
//! when, the hash of its subject changes. This module compares versions and hashes, and does not know what responses
//! look like.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::watch;
use tokio::time::Instant;

use super::changes::Changes;
use super::pace::{Pace, wait_until};
use super::spellings::{Spellings, lower_case};
use tidings_core::view::scope::{LookupRegion, LookupScope};
use tidings_core::view::{ServiceSlot, ViewReader};

/// Maximum number of vanished services whose change index is remembered. Of services that vanished earlier, only the
/// highest change index is remembered.
pub const VANISHED_SERVICES_MAX: usize = 4_096;

/// Maximum size of the cached responses. When as many bytes have been cached, the cache is emptied, which also frees
/// the responses that are outdated and were not requested again. A larger response is cached alone.
const CACHED_RESPONSE_BYTES_MAX: usize = 64 << 20;

/// The clients that wait for one subject are answered at once this often in a row, and then once in [`ANSWER_EVERY`].
const ANSWERS_AT_ONCE: u32 = 2;
const ANSWER_EVERY: Duration = Duration::from_millis(40);

/// The parameters of a blocking query.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WaitFor {
    /// The change index that the client has; 0 if it has none.
    pub index: u64,
    pub wait: Duration,
}

/// What a client can watch for changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WatchedSubject<'a> {
    /// One service: its instances, their members and their checks.
    Service(&'a str),
    /// The list of services with their tags.
    Services,
    /// The list of all checks.
    Checks,
    /// The list of members.
    Members,
    /// Everything: members, and instances with their checks.
    All,
    /// Any list of any other region.
    Abroad,
}

static DEFAULT_SCOPE: LookupScope = LookupScope::new();
static ALL_SCOPES: LookupScope = LookupScope::all();

impl<'a> WatchedSubject<'a> {
    /// Restricts the subject to the instances of a scope.
    ///
    /// A list has only two indexes: one for requests without namespace and group, and one for all other scopes. The
    /// second one may wake a client for a change outside its scope. An index for each requested scope would let clients
    /// fill the memory.
    pub fn within(self, scope: &'a LookupScope) -> ScopedSubject<'a> {
        let scope = match self {
            Self::Service(_) => scope,
            _ if *scope.lookup_region() != LookupRegion::Home => return Self::Abroad.within(&ALL_SCOPES),
            Self::Services | Self::Checks | Self::All if *scope == DEFAULT_SCOPE => &DEFAULT_SCOPE,
            _ => &ALL_SCOPES,
        };
        ScopedSubject { subject: self, scope }
    }
}

/// A subject together with the scope of instances that the client asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ScopedSubject<'a> {
    pub subject: WatchedSubject<'a>,
    pub scope: &'a LookupScope,
}

/// Number of entries in [`EVERY_LIST`].
const LISTS: usize = 8;

/// Every list that has a change index of its own. The field `lists` of [`ChangeIndexes`] has their entries in the same
/// order.
static EVERY_LIST: [ScopedSubject<'static>; LISTS] = [
    ScopedSubject { subject: WatchedSubject::Members, scope: &ALL_SCOPES },
    ScopedSubject { subject: WatchedSubject::Services, scope: &DEFAULT_SCOPE },
    ScopedSubject { subject: WatchedSubject::Services, scope: &ALL_SCOPES },
    ScopedSubject { subject: WatchedSubject::Checks, scope: &DEFAULT_SCOPE },
    ScopedSubject { subject: WatchedSubject::Checks, scope: &ALL_SCOPES },
    ScopedSubject { subject: WatchedSubject::All, scope: &DEFAULT_SCOPE },
    ScopedSubject { subject: WatchedSubject::All, scope: &ALL_SCOPES },
    ScopedSubject { subject: WatchedSubject::Abroad, scope: &ALL_SCOPES },
];

/// The name of a service, and the scope within which it is requested.
type ScopedServiceName = (Arc<str>, LookupScope);

/// Where the change index of a subject is stored: among the lists or among the services.
enum IndexKey {
    List(usize),
    Service(ScopedServiceName),
}

/// Computes a hash of the current response to a request about a subject.
pub type ResponseHash = dyn Fn(ScopedSubject<'_>) -> u64 + Send + Sync;

/// Returns a number that changes with data that only this agent has: its own checks, or their output.
pub(crate) type LocalVersion = dyn Fn() -> u64 + Send + Sync;

/// Returns whether responses about a subject contain data that only this agent has.
pub(crate) type HasLocalData = dyn Fn(ScopedSubject<'_>) -> bool + Send + Sync;

/// Access to data that responses contain and that is not in the cluster view: the checks of this agent.
pub struct LocalDataSource {
    pub version: Box<LocalVersion>,
    /// The version of the checks' output. Responses contain the output, but a change of the output alone wakes no
    /// client.
    pub output_version: Box<LocalVersion>,
    pub has_local_data: Box<HasLocalData>,
}

impl LocalDataSource {
    /// For an API whose responses contain only the cluster view, and no checks that only this agent knows. So there are
    /// no versions of such data to compare.
    pub fn none() -> Self {
        Self { version: Box::new(|| 0), output_version: Box::new(|| 0), has_local_data: Box::new(|_| false) }
    }
}

/// The subject that is hashed in place of an absent service. No service can have an empty name, so this one is always
/// absent.
static ABSENT_SERVICE: ScopedSubject<'static> =
    ScopedSubject { subject: WatchedSubject::Service(""), scope: &DEFAULT_SCOPE };

/// The change indexes of everything that clients can watch.
pub struct ChangeIndexes {
    reader: ViewReader,
    /// `Some` if services whose names differ only in case are one subject.
    spellings: Option<Arc<Spellings>>,
    /// `Some` if the hashes of lists follow this log.
    changes: Option<Arc<Changes>>,
    digest: Box<ResponseHash>,
    local: LocalDataSource,
    /// The highest change index that was given out so far, for any subject.
    last: AtomicU64,
    services: Mutex<ServiceIndexes>,
    lists: Mutex<[Option<SubjectIndex>; LISTS]>,
    /// The bytes that were cached since the cache was last emptied.
    cached_bytes: AtomicUsize,
    jitter: AtomicU64,
}

impl fmt::Debug for ChangeIndexes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Index").field("last", &self.last).finish_non_exhaustive()
    }
}

#[derive(Default)]
struct ServiceIndexes {
    known: BTreeMap<ScopedServiceName, SubjectIndex>,
    /// Services that have vanished, with their last change index. The first has been gone longest.
    vanished: VecDeque<(ScopedServiceName, u64)>,
    vanished_index: BTreeMap<ScopedServiceName, u64>,
    /// The change index of all services that are absent and not remembered.
    absent_index: u64,
}

/// The change index of one subject, and the state for which it was computed.
struct SubjectIndex {
    index: u64,
    hash: u64,
    versions: SourceVersions,
    /// Held while the hash is brought up to date. Only clients of the same subject wait for that.
    hashing: Arc<Mutex<()>>,
    news: watch::Sender<IndexNews>,
    pace: Pace,
    /// Cached responses for the current state, by kind of response.
    cached_responses: BTreeMap<u8, CachedResponse>,
}

impl SubjectIndex {
    fn new(index: u64, hash: u64, versions: SourceVersions) -> Self {
        Self {
            index,
            hash,
            versions,
            hashing: Arc::default(),
            news: watch::Sender::new(IndexNews { index, answer_at: Instant::now() }),
            pace: Pace::new(ANSWERS_AT_ONCE, ANSWER_EVERY),
            cached_responses: BTreeMap::new(),
        }
    }

    /// Takes the hash of a newer state. If it differs, the waiting clients get the index from `next_index`.
    fn set_hash(&mut self, hash: u64, next_index: impl FnOnce() -> u64) {
        self.cached_responses.clear();
        if std::mem::replace(&mut self.hash, hash) != hash {
            self.index = next_index();
            self.news.send_replace(IndexNews { index: self.index, answer_at: self.pace.turn(Instant::now()) });
        }
    }
}

/// What an absent service keeps. Clients can only wait at an entry.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WhenAbsent {
    KeepEntry,
    KeepOnlyIndex,
}

/// A change index, and when the clients that wait for it are answered.
#[derive(Clone, Copy)]
struct IndexNews {
    index: u64,
    answer_at: Instant,
}

/// A cached response.
struct CachedResponse {
    body: Bytes,
    /// The version of the checks' output in the response; `None` if it contains no output.
    printed: Option<u64>,
}

/// A slot of the view, and the version of its snapshot.
type SlotVersion = (Arc<ServiceSlot>, u64);

/// The versions of the data for which a hash was computed.
#[derive(Clone, Debug)]
struct SourceVersions {
    /// The slots of a service with their versions, one for each spelling. Empty if the service is absent.
    slots: Vec<SlotVersion>,
    published: u64,
    local: u64,
}

impl SourceVersions {
    fn is_same(&self, other: &Self) -> bool {
        self.is_same_view(other) && self.local == other.local
    }

    fn is_same_view(&self, other: &Self) -> bool {
        let is_same_slot =
            |(one, another): (&SlotVersion, &SlotVersion)| Arc::ptr_eq(&one.0, &another.0) && one.1 == another.1;
        self.published == other.published
            && self.slots.len() == other.slots.len()
            && self.slots.iter().zip(&other.slots).all(is_same_slot)
    }
}

impl ChangeIndexes {
    /// Creates change indexes that start at `boot_ms`, which grows with the start time in milliseconds. So they do
    /// not go back when an agent is restarted, unless it gave out more than a thousand per second.
    pub fn new(reader: ViewReader, boot_ms: u64, digest: Box<ResponseHash>, local: LocalDataSource) -> Self {
        let first = boot_ms.max(1);
        Self {
            reader,
            spellings: None,
            changes: None,
            digest,
            local,
            last: AtomicU64::new(first),
            services: Mutex::new(ServiceIndexes { absent_index: first, ..ServiceIndexes::default() }),
            lists: Mutex::new(std::array::from_fn(|_| None)),
            cached_bytes: AtomicUsize::new(0),
            jitter: AtomicU64::new(first),
        }
    }

    /// Gives one index to services whose names differ only in case.
    pub fn ignoring_case(self, spellings: Arc<Spellings>) -> Self {
        Self { spellings: Some(spellings), ..self }
    }

    /// Says that the hashes of lists follow this log, which has each change a moment later than the view.
    pub fn following(self, changes: &Arc<Changes>) -> Self {
        Self { changes: Some(Arc::clone(changes)), ..self }
    }

    fn key(&self, subject: ScopedSubject<'_>) -> IndexKey {
        match subject.subject {
            WatchedSubject::Service(name) => IndexKey::Service((self.stored_name(name), subject.scope.clone())),
            _ => IndexKey::List(EVERY_LIST.iter().position(|list| *list == subject).expect("`within` makes no others")),
        }
    }

    fn stored_name(&self, name: &str) -> Arc<str> {
        if self.spellings.is_some() { lower_case(name) } else { Arc::from(name) }
    }

    /// A panic of another thread leaves no half-made change in the maps, so a poisoned lock is used as it is.
    fn services(&self) -> MutexGuard<'_, ServiceIndexes> {
        self.services.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lists(&self) -> MutexGuard<'_, [Option<SubjectIndex>; LISTS]> {
        self.lists.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn next(&self) -> u64 {
        self.last.fetch_add(1, Ordering::Relaxed) + 1
    }

    fn source_versions(&self, subject: ScopedSubject<'_>) -> SourceVersions {
        let local = (self.local.version)();
        match subject.subject {
            WatchedSubject::Service(name) => {
                SourceVersions { slots: self.slots(name, subject.scope), published: 0, local }
            }
            _ => {
                let logged = self.changes.as_ref().map_or(0, |changes| changes.revision());
                SourceVersions { slots: Vec::new(), published: self.reader.published() + logged, local }
            }
        }
    }

    fn slots(&self, name: &str, scope: &LookupScope) -> Vec<SlotVersion> {
        let mut slots = self.slots_in_region(name, scope);
        for region in self.reader.scoped(scope.clone()).failover_regions() {
            slots.extend(self.slots_in_region(name, region.scope()));
        }
        slots
    }

    fn slots_in_region(&self, name: &str, scope: &LookupScope) -> Vec<SlotVersion> {
        match &self.spellings {
            Some(spellings) => spellings.of(name).iter().filter_map(|name| self.slot(name, scope)).collect(),
            None => self.slot(name, scope).into_iter().collect(),
        }
    }

    /// The slot that holds the current snapshot of a service. `None` if no instance in the scope is known.
    fn slot(&self, name: &str, scope: &LookupScope) -> Option<SlotVersion> {
        let reader = self.reader.scoped(scope.clone());
        let slot = reader.slot(name)?;
        // The version is read before the snapshot, so that the next comparison notices a change in between.
        let version = slot.version();
        reader.service(name).map(|_| (slot, version))
    }

    /// The current change index of a subject. Data that is read afterwards is at least as new.
    pub fn current(&self, subject: ScopedSubject<'_>) -> u64 {
        self.with_current(subject, WhenAbsent::KeepOnlyIndex, |entry| entry.index).unwrap_or_else(|absent| absent)
    }

    /// Brings the entry of a subject up to date, or makes it, and calls `visit` with it. The error is the index of an
    /// absent service that has no entry. No hash is computed under the lock of the entries.
    fn with_current<T>(
        &self,
        subject: ScopedSubject<'_>,
        when_absent: WhenAbsent,
        visit: impl Fn(&SubjectIndex) -> T,
    ) -> Result<T, u64> {
        // Each further round needs another thread that has made or dropped the entry in the meantime.
        loop {
            let visited = match self.with_entry(subject, |entry| Arc::clone(&entry.hashing)) {
                Some(hashing) => self.update(subject, &hashing, when_absent, &visit).map(Ok),
                None => self.create(subject, when_absent, &visit),
            };
            if let Some(visited) = visited {
                return visited;
            }
        }
    }

    /// The cached response of this kind with its change index. `None` if there is none, or if it is outdated.
    pub fn cached_response(&self, subject: ScopedSubject<'_>, kind: u8) -> Option<(u64, Bytes)> {
        let index = self.current(subject);
        self.with_entry(subject, |entry| {
            let cached = entry.cached_responses.get(&kind)?;
            (entry.index == index && self.has_current_output(cached.printed)).then(|| (index, cached.body.clone()))
        })?
    }

    /// Makes a response and caches it until something changes. Returns it with its change index.
    pub fn cache_response(&self, subject: ScopedSubject<'_>, kind: u8, make: impl FnOnce() -> Bytes) -> (u64, Bytes) {
        let index = self.current(subject);
        let before = self.source_versions(subject);
        let printed = (self.local.has_local_data)(subject).then(|| (self.local.output_version)());
        let body = make();
        self.make_room(body.len());
        self.with_entry(subject, |entry| {
            // If something changed while the response was made, the response may lack that change. So it is used for
            // this request, but not cached.
            if entry.index == index
                && entry.versions.is_same(&before)
                && before.is_same(&self.source_versions(subject))
                && self.has_current_output(printed)
            {
                entry.cached_responses.insert(kind, CachedResponse { body: body.clone(), printed });
            }
        });
        (index, body)
    }

    fn make_room(&self, bytes: usize) {
        if self.cached_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes <= CACHED_RESPONSE_BYTES_MAX {
            return;
        }
        self.cached_bytes.store(bytes, Ordering::Relaxed);
        self.services().known.values_mut().for_each(|entry| entry.cached_responses.clear());
        self.lists().iter_mut().flatten().for_each(|entry| entry.cached_responses.clear());
    }

    /// Calls `visit` with the entry of a subject, if it has one.
    fn with_entry<T>(&self, subject: ScopedSubject<'_>, visit: impl FnOnce(&mut SubjectIndex) -> T) -> Option<T> {
        match self.key(subject) {
            IndexKey::List(list) => self.lists()[list].as_mut().map(visit),
            IndexKey::Service(place) => self.services().known.get_mut(&place).map(visit),
        }
    }

    /// Whether a cached response has the current output of checks. `None` stands for a response without output.
    fn has_current_output(&self, version: Option<u64>) -> bool {
        version.is_none_or(|version| version == (self.local.output_version)())
    }

    /// Makes the entry of a subject; `None` if another thread has made one in the meantime.
    fn create<T>(
        &self,
        subject: ScopedSubject<'_>,
        when_absent: WhenAbsent,
        visit: impl Fn(&SubjectIndex) -> T,
    ) -> Option<Result<T, u64>> {
        let seen = self.source_versions(subject);
        let place = match self.key(subject) {
            IndexKey::Service(place) => place,
            IndexKey::List(list) => {
                let hash = self.hash(subject, &seen);
                let entry = &mut self.lists()[list];
                return entry.is_none().then(|| Ok(visit(entry.insert(SubjectIndex::new(self.next(), hash, seen)))));
            }
        };
        let is_absent = seen.slots.is_empty();
        let hash = (!is_absent || when_absent == WhenAbsent::KeepEntry).then(|| self.hash(subject, &seen));
        let mut services = self.services();
        // A service that has appeared since must not get the index with which it is absent.
        if services.known.contains_key(&place) || is_absent != self.slots(&place.0, &place.1).is_empty() {
            return None;
        }
        // While clients wait for an absent service, its entry must have the change index that they were given.
        let index = if is_absent { services.absent_index(&place) } else { self.next() };
        let Some(hash) = hash else { return Some(Err(index)) };
        Some(Ok(visit(services.known.entry(place).or_insert(SubjectIndex::new(index, hash, seen)))))
    }

    /// The hash for the state in `seen`. A service that was absent in `seen` is hashed as absent, even if it has
    /// appeared since. Otherwise its entry would have the new hash with the old change index, and its appearance would
    /// wake no client.
    fn hash(&self, subject: ScopedSubject<'_>, seen: &SourceVersions) -> u64 {
        let is_nobodys = matches!(subject.subject, WatchedSubject::Service(_)) && seen.slots.is_empty();
        (self.digest)(if is_nobodys { ABSENT_SERVICE } else { subject })
    }

    /// Brings the entry up to date that has this lock; `None` if it was dropped in the meantime.
    fn update<T>(
        &self,
        subject: ScopedSubject<'_>,
        hashing: &Arc<Mutex<()>>,
        when_absent: WhenAbsent,
        visit: impl Fn(&SubjectIndex) -> T,
    ) -> Option<T> {
        let _turn = hashing.lock().unwrap_or_else(PoisonError::into_inner);
        let is_it = |entry: &SubjectIndex| Arc::ptr_eq(&entry.hashing, hashing);
        let seen = self.source_versions(subject);
        let compare = |entry: &mut SubjectIndex| (entry.versions.is_same(&seen), entry.versions.is_same_view(&seen));
        let (is_same, is_same_view) = self.with_entry(subject, compare)?;
        let may_differ = !is_same && (!is_same_view || (self.local.has_local_data)(subject));
        let hash = may_differ.then(|| self.hash(subject, &seen));
        let is_absent = seen.slots.is_empty();
        let visited = self.with_entry(subject, |entry| {
            is_it(entry).then(|| {
                entry.versions = seen;
                hash.into_iter().for_each(|hash| entry.set_hash(hash, || self.next()));
                visit(entry)
            })
        })??;
        if is_absent
            && when_absent == WhenAbsent::KeepOnlyIndex
            && let IndexKey::Service(place) = self.key(subject)
        {
            self.services().forget_if(&place, |entry| is_it(entry) && entry.news.receiver_count() == 0);
        }
        Some(visited)
    }

    /// Updates the change indexes for which clients wait: those of `services`, which may have changed, and those of all
    /// lists. Other indexes are updated when they are requested. Of a vanished service only the change index is kept.
    pub(crate) fn update_watched<'n>(&self, services: impl IntoIterator<Item = &'n str>) {
        for name in services {
            let scopes = self.services().scopes(&self.stored_name(name));
            for (scope, is_awaited) in scopes {
                if is_awaited || self.slots(name, &scope).is_empty() {
                    self.current(WatchedSubject::Service(name).within(&scope));
                }
            }
        }
        for (list, subject) in EVERY_LIST.iter().enumerate() {
            let is_awaited = self.lists()[list].as_ref().is_some_and(|entry| entry.news.receiver_count() > 0);
            if is_awaited {
                self.current(*subject);
            }
        }
    }

    /// The names of services whose change index was requested.
    pub(crate) fn requested_services(&self) -> Vec<Arc<str>> {
        self.services().known.keys().map(|(name, _)| Arc::clone(name)).collect()
    }

    /// Waits until the change index of a subject differs from the client's, at most for the time that the client asks
    /// for. Returns the current change index. Does not wait if the client's index is 0 or not the current one.
    pub async fn wait_for_change(
        &self,
        subject: ScopedSubject<'_>,
        than: WaitFor,
        closing: &mut watch::Receiver<bool>,
    ) -> u64 {
        if than.index == 0 {
            return self.current(subject);
        }
        let deadline = Instant::now() + self.shortened(than.wait);
        let mut waiter = self.waiter(subject);
        let now = self.current(subject);
        if now != than.index {
            return now;
        }
        let answer_at = tokio::select! {
            biased;
            news = waiter.news.wait_for(|news| news.index != than.index) => news.ok().map(|news| news.answer_at),
            () = tokio::time::sleep_until(deadline) => None,
            _ = closing.wait_for(|is_closing| *is_closing) => None,
        };
        if let Some(answer_at) = answer_at {
            wait_until(deadline.min(answer_at)).await;
        }
        self.current(subject)
    }

    /// Subtracts a random part of up to a sixteenth from a waiting time, so that clients that started to wait together
    /// do not all return together.
    fn shortened(&self, wait: Duration) -> Duration {
        wait - wait.mul_f64(self.random() / 16.0)
    }

    /// A random number from 0 to 1 (splitmix64), good enough for spreading load.
    fn random(&self) -> f64 {
        let mut z = self.jitter.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::Relaxed);
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) >> 11) as f64 / (1u64 << 53) as f64
    }

    fn waiter<'a>(&'a self, subject: ScopedSubject<'a>) -> ChangeWaiter<'a> {
        let news = self.with_current(subject, WhenAbsent::KeepEntry, |entry| entry.news.subscribe());
        ChangeWaiter { index: self, subject, news: news.expect("even an absent service gets an entry") }
    }

    #[cfg(test)]
    fn sizes(&self) -> (usize, usize) {
        let services = self.services();
        (services.known.len(), services.vanished.len())
    }
}

impl ServiceIndexes {
    /// The change index of an absent service.
    fn absent_index(&self, place: &ScopedServiceName) -> u64 {
        self.vanished_index.get(place).copied().unwrap_or(self.absent_index).max(self.absent_index)
    }

    /// The scopes within which a service was requested, each with whether a client is waiting.
    fn scopes(&self, name: &str) -> Vec<(LookupScope, bool)> {
        let all = self.known.range((Arc::from(name), LookupScope::new())..);
        let of_name = all.take_while(|((other, _), _)| **other == *name);
        of_name.map(|((_, scope), entry)| (scope.clone(), entry.news.receiver_count() > 0)).collect()
    }

    /// Drops the entry of an absent service if `is_unused`. Only its change index is remembered.
    fn forget_if(&mut self, place: &ScopedServiceName, is_unused: impl FnOnce(&SubjectIndex) -> bool) {
        if !self.known.get(place).is_some_and(|entry| entry.versions.slots.is_empty() && is_unused(entry)) {
            return;
        }
        let Some((place, entry)) = self.known.remove_entry(place) else { return };
        if entry.index <= self.absent_index {
            return;
        }
        if self.vanished_index.insert(place.clone(), entry.index).is_some() {
            self.vanished.retain(|(other, _)| *other != place);
        }
        self.vanished.push_back((place, entry.index));
        if self.vanished.len() > VANISHED_SERVICES_MAX
            && let Some((place, index)) = self.vanished.pop_front()
        {
            self.vanished_index.remove(&place);
            // From now on, `absent_index` also stands for this service. It must be at least as high as the service's
            // own index, because a change index must never go back.
            self.absent_index = self.absent_index.max(index);
        }
    }
}

/// A client that waits for a change. When the last client that waits for an absent service is gone, the entry of the
/// service is dropped.
struct ChangeWaiter<'a> {
    index: &'a ChangeIndexes,
    subject: ScopedSubject<'a>,
    news: watch::Receiver<IndexNews>,
}

impl Drop for ChangeWaiter<'_> {
    fn drop(&mut self) {
        let IndexKey::Service(place) = self.index.key(self.subject) else { return };
        self.index.services().forget_if(&place, |entry| entry.news.receiver_count() == 1);
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use tidings_core::effect::{Event, GoneReason};
    use tidings_core::membership::{Generation, Member, NodeId, Peer};
    use tidings_core::records::Instance;
    use tidings_core::view::View;

    const BOOT: u64 = 1_700_000_000_000;

    struct Lab {
        view: View,
        index: Arc<ChangeIndexes>,
        closing: watch::Sender<bool>,
        digests: Arc<AtomicU64>,
        local: Arc<AtomicU64>,
        printed: Arc<AtomicU64>,
    }

    /// A service in the default namespace and group.
    fn plain(name: &str) -> ScopedSubject<'_> {
        WatchedSubject::Service(name).within(&DEFAULT_SCOPE)
    }

    fn member(id: u64) -> Arc<Member> {
        let addr = SocketAddr::from(([127, 0, 0, 1], id as u16));
        let peer = Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: id };
        Arc::new(Member::new(peer, format!("m{id}")))
    }

    fn web(service: &str, port: u16) -> Arc<Instance> {
        let addr = SocketAddr::from(([127, 0, 0, 1], port));
        Arc::new(Instance::new(service, addr).unwrap().with_id(&format!("{service}-{port}")))
    }

    impl Lab {
        fn new() -> Self {
            let mut view = View::new();
            view.apply(&Event::MemberUp(member(1)));
            view.publish();
            let reader = view.reader();
            let of = view.reader();
            let (digests, local) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicU64::new(0)));
            let printed = Arc::new(AtomicU64::new(0));
            let prints = Arc::clone(&printed);
            let (counted, version) = (Arc::clone(&digests), Arc::clone(&local));
            let digest = move |of_scope: ScopedSubject<'_>| {
                counted.fetch_add(1, Ordering::Relaxed);
                let of = of.scoped(of_scope.scope.clone());
                let text = match of_scope.subject {
                    // In these tests a response contains the ports of instances, but not their weights.
                    WatchedSubject::Service(name) => of.service(name).map(|s| ports(&s)).unwrap_or_default(),
                    _ => of.services().iter().map(|service| ports(service)).collect::<Vec<_>>().join(";"),
                };
                xxhash_rust::xxh3::xxh3_64(text.as_bytes())
            };
            let local_to = LocalDataSource {
                version: Box::new(move || version.load(Ordering::Relaxed)),
                output_version: Box::new(move || prints.load(Ordering::Relaxed)),
                // In these tests, only responses about `web` contain data that no other agent has.
                has_local_data: Box::new(|subject| matches!(subject.subject, WatchedSubject::Service("web"))),
            };
            let index = Arc::new(ChangeIndexes::new(reader, BOOT, Box::new(digest), local_to));
            Self { view, index, closing: watch::Sender::new(false), digests, local, printed }
        }

        /// The number of hashes that are computed during `of`.
        fn digests(&self, of: impl FnOnce(&ChangeIndexes)) -> u64 {
            let before = self.digests.load(Ordering::Relaxed);
            of(&self.index);
            self.digests.load(Ordering::Relaxed) - before
        }

        fn up(&mut self, instance: &Arc<Instance>) {
            self.view.apply(&Event::ServiceUp { owner: NodeId(1), instance: Arc::clone(instance) });
            self.view.publish();
        }

        fn down(&mut self, instance: &Arc<Instance>) {
            let (owner, reason) = (NodeId(1), GoneReason::Withdrawn);
            self.view.apply(&Event::ServiceDown { owner, instance: Arc::clone(instance), reason });
            self.view.publish();
        }

        fn poll(&self, service: &'static str, index: u64) -> tokio::task::JoinHandle<u64> {
            let (room, mut closing) = (Arc::clone(&self.index), self.closing.subscribe());
            tokio::spawn(async move {
                let than = WaitFor { index, wait: Duration::from_secs(60) };
                room.wait_for_change(plain(service), than, &mut closing).await
            })
        }
    }

    fn ports(service: &tidings_core::view::Service) -> String {
        service.all().iter().map(|o| o.instance.address.port.to_string()).collect::<Vec<_>>().join(",")
    }

    #[test]
    fn an_index_grows_only_when_the_response_changes() {
        let mut lab = Lab::new();
        let (one, other) = (web("web", 80), web("other", 81));
        lab.up(&one);
        let first = lab.index.current(plain("web"));
        assert!(first > BOOT);
        lab.up(&other);
        lab.up(&Arc::new(Instance::clone(&one).with_weight(9)));
        assert_eq!(lab.index.current(plain("web")), first);
        lab.up(&web("web", 82));
        assert!(lab.index.current(plain("web")) > first);
    }

    #[test]
    fn the_index_of_an_absent_service_is_stable_and_never_goes_back() {
        let mut lab = Lab::new();
        let unknown = lab.index.current(plain("web"));
        assert_eq!(unknown, BOOT);
        lab.up(&web("other", 1));
        assert_eq!(lab.index.current(plain("web")), unknown);
        let one = web("web", 80);
        lab.up(&one);
        let known = lab.index.current(plain("web"));
        lab.down(&one);
        let gone = lab.index.current(plain("web"));
        assert!(unknown < known && known < gone);
        assert_eq!(lab.index.current(plain("web")), gone);
        lab.up(&one);
        assert!(lab.index.current(plain("web")) > gone);
    }

    #[test]
    fn absent_services_take_no_memory_and_vanished_ones_a_bounded_amount() {
        let mut lab = Lab::new();
        for n in 0..100 {
            lab.index.current(plain(&format!("never-{n}")));
        }
        assert_eq!(lab.index.sizes(), (0, 0));
        let mut last = 0;
        for n in 0..VANISHED_SERVICES_MAX + 10 {
            let one = web(&format!("s{n}"), 80);
            lab.up(&one);
            lab.index.current(plain(&one.service));
            lab.down(&one);
            last = lab.index.current(plain("s0")).max(last);
            lab.index.current(plain(&one.service));
        }
        assert_eq!(lab.index.sizes(), (0, VANISHED_SERVICES_MAX));
        assert!(lab.index.current(plain("s0")) >= last, "what was forgotten does not go back");
    }

    #[test]
    fn another_namespace_changes_no_index_and_takes_no_memory_until_it_exists() {
        let mut lab = Lab::new();
        lab.up(&web("web", 80));
        let test = LookupScope::new().namespace("test");
        let in_test = WatchedSubject::Service("web").within(&test);
        let names = WatchedSubject::Services.within(&DEFAULT_SCOPE);
        let (of_web, of_test, of_names) =
            (lab.index.current(plain("web")), lab.index.current(in_test), lab.index.current(names));
        assert_eq!((of_test, lab.index.sizes()), (BOOT, (1, 0)));
        lab.up(&Arc::new(Instance::clone(&web("web", 81)).with_namespace("test")));
        assert_eq!((lab.index.current(plain("web")), lab.index.current(names)), (of_web, of_names));
        assert!(lab.index.current(in_test) > of_test);
    }

    #[tokio::test(start_paused = true)]
    async fn no_response_is_hashed_without_a_waiting_client_or_a_relevant_change() {
        let mut lab = Lab::new();
        for name in ["web", "other"] {
            lab.up(&web(name, 80));
            lab.index.current(plain(name));
        }
        lab.index.current(WatchedSubject::Members.within(&DEFAULT_SCOPE));
        lab.up(&web("web", 81));
        assert_eq!(lab.digests(|index| index.update_watched(["web", "other"])), 0, "nobody waits");
        let index = lab.index.current(plain("web"));
        let waiting = lab.poll("web", index);
        tokio::task::yield_now().await;
        lab.up(&web("web", 82));
        assert_eq!(lab.digests(|index| index.update_watched(["web", "other"])), 1);
        assert!(waiting.await.unwrap() > index);

        lab.index.current(plain("other"));
        lab.local.fetch_add(1, Ordering::Relaxed);
        let both = |index: &ChangeIndexes| ["web", "other"].map(|name| index.current(plain(name)));
        let made = |lab: &Lab| lab.digests(|index| assert!(both(index).iter().all(|number| *number > BOOT)));
        assert_eq!(made(&lab), 1, "a change of our own is in answers about web alone");
        assert_eq!(made(&lab), 0);
    }

    #[test]
    fn a_response_is_cached_until_its_content_changes() {
        let mut lab = Lab::new();
        let kept = |lab: &Lab| ["web", "other"].map(|name| lab.index.cached_response(plain(name), 0).is_some());
        let make =
            |lab: &Lab| ["web", "other"].map(|name| lab.index.cache_response(plain(name), 0, || Bytes::from(name)).0);
        for name in ["web", "other"] {
            lab.up(&web(name, 80));
        }
        assert_eq!(kept(&lab), [false, false]);
        let before = make(&lab);
        assert_eq!(kept(&lab), [true, true]);
        lab.printed.fetch_add(1, Ordering::Relaxed);
        assert_eq!(kept(&lab), [false, true], "what our checks print is in answers about web alone");
        assert_eq!((make(&lab), kept(&lab)), (before, [true, true]), "and no number is another");
        // The output changes while the response is made, so it is unknown which output the response has.
        lab.index.cache_response(plain("web"), 1, || {
            lab.printed.fetch_add(1, Ordering::Relaxed);
            Bytes::new()
        });
        assert!(lab.index.cached_response(plain("web"), 1).is_none());
        lab.local.fetch_add(1, Ordering::Relaxed);
        make(&lab);
        lab.up(&web("web", 81));
        assert_eq!(kept(&lab), [false, true]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_service_that_appears_while_a_wait_begins_ends_the_wait() {
        let mut view = View::new();
        view.apply(&Event::MemberUp(member(1)));
        view.publish();
        let (reader, of) = (view.reader(), view.reader());
        let coming = Mutex::new(Some(view));
        // The service appears just before its hash is computed, but after it was found to be absent.
        let digest = move |subject: ScopedSubject<'_>| {
            if let Some(mut view) = coming.lock().unwrap().take() {
                view.apply(&Event::ServiceUp { owner: NodeId(1), instance: web("web", 80) });
                view.publish();
            }
            match subject.subject {
                WatchedSubject::Service(name) => of.service(name).map_or(0, |service| service.all().len() as u64),
                _ => 0,
            }
        };
        let index = ChangeIndexes::new(reader, BOOT, Box::new(digest), LocalDataSource::none());
        let (_closing, mut closes) = watch::channel(false);
        let than = WaitFor { index: BOOT, wait: Duration::from_secs(60) };
        let began = Instant::now();
        assert!(index.wait_for_change(plain("web"), than, &mut closes).await > BOOT);
        assert!(began.elapsed() < Duration::from_secs(1), "at once");
    }

    #[tokio::test(start_paused = true)]
    async fn a_change_wakes_only_clients_that_wait_for_it() {
        let mut lab = Lab::new();
        let one = web("web", 80);
        lab.up(&one);
        let index = lab.index.current(plain("web"));
        let (of_web, of_other) = (lab.poll("web", index), lab.poll("other", BOOT));
        tokio::task::yield_now().await;
        lab.up(&web("web", 81));
        lab.index.update_watched(["web"]);
        let began = Instant::now();
        assert!(of_web.await.unwrap() > index);
        assert_eq!(began.elapsed(), Duration::ZERO, "the first change is not delayed");
        assert!(!of_other.is_finished());
        lab.up(&web("other", 1));
        lab.index.update_watched(["other"]);
        assert!(of_other.await.unwrap() > BOOT, "an unknown service can be waited for");
    }

    #[tokio::test(start_paused = true)]
    async fn changes_that_follow_closely_are_answered_together() {
        let mut lab = Lab::new();
        lab.up(&web("web", 1));
        let began = Instant::now();
        let mut answered = Vec::new();
        for port in 2..=5 {
            let waiting = lab.poll("web", lab.index.current(plain("web")));
            tokio::task::yield_now().await;
            lab.up(&web("web", port));
            lab.index.update_watched(["web"]);
            waiting.await.unwrap();
            answered.push(began.elapsed());
        }
        assert_eq!(answered, [Duration::ZERO, Duration::ZERO, ANSWER_EVERY, 2 * ANSWER_EVERY]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_without_a_change_ends_early_and_leaves_no_memory() {
        let lab = Lab::new();
        for _ in 0..32 {
            let began = Instant::now();
            assert_eq!(lab.poll("web", BOOT).await.unwrap(), BOOT);
            let waited = began.elapsed().as_secs_f64();
            assert!((56.2..=60.0).contains(&waited), "{waited}");
        }
        assert_eq!(lab.index.sizes(), (0, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn an_unknown_index_and_zero_do_not_wait() {
        let lab = Lab::new();
        let began = Instant::now();
        for index in [0, 1, BOOT + 5, u64::MAX] {
            assert_eq!(lab.poll("web", index).await.unwrap(), BOOT);
        }
        assert!(began.elapsed() < Duration::from_millis(1));
        let poll = lab.poll("web", BOOT);
        tokio::task::yield_now().await;
        lab.closing.send_replace(true);
        assert_eq!(poll.await.unwrap(), BOOT, "an agent that ends answers");
    }

    #[test]
    fn a_service_is_not_held_up_by_the_hash_of_another() {
        let mut view = View::new();
        view.apply(&Event::MemberUp(member(1)));
        for name in ["slow", "quick"] {
            view.apply(&Event::ServiceUp { owner: NodeId(1), instance: web(name, 80) });
        }
        view.publish();
        let (entered, has_entered) = std::sync::mpsc::channel();
        let (release, released) = std::sync::mpsc::channel::<()>();
        let released = Mutex::new(released);
        let digest = move |subject: ScopedSubject<'_>| {
            if subject.subject == WatchedSubject::Service("slow") {
                entered.send(()).unwrap();
                released
                    .lock()
                    .unwrap()
                    .recv_timeout(Duration::from_secs(10))
                    .expect("the other service has its index");
            }
            0
        };
        let indexes = ChangeIndexes::new(view.reader(), BOOT, Box::new(digest), LocalDataSource::none());
        for port in [81, 82] {
            view.apply(&Event::ServiceUp { owner: NodeId(1), instance: web("slow", port) });
            view.publish();
            std::thread::scope(|threads| {
                threads.spawn(|| indexes.current(plain("slow")));
                has_entered.recv().unwrap();
                assert!(indexes.current(plain("quick")) > BOOT);
                release.send(()).unwrap();
            });
        }
    }
}
