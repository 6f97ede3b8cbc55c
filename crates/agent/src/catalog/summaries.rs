//! What the lists need to know of each service. A list then decodes only the services that have changed since the last
//! one, and only one at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::changes::{ChangeCursor, ChangedServices, Changes};
use crate::v2::ServiceSummaryJson;
use tidings_core::view::scope::{LookupRegion, LookupScope};
use tidings_core::view::{Service, ViewReader};

/// What a list needs to know of the instances of a service in one namespace and group.
pub trait PartSummary {
    /// What it adds to the [hash of the list](ServiceSummaries::hash).
    fn hash(&self) -> u64 {
        0
    }

    /// Whether it depends on more than its snapshot. It is then made anew at each use.
    fn is_volatile(&self) -> bool {
        false
    }
}

impl PartSummary for u64 {
    fn hash(&self) -> u64 {
        *self
    }
}

impl<T> PartSummary for Vec<T> {}

impl PartSummary for ServiceSummaryJson {}

/// One summary for each namespace and group of each service. In each call, `summarize` must be the same function.
pub struct ServiceSummaries<T> {
    reader: ViewReader,
    /// Without the log, each use compares all services.
    changes: Option<Arc<Changes>>,
    known: Mutex<KnownSummaries<T>>,
}

struct KnownSummaries<T> {
    cursor: ChangeCursor,
    services: BTreeMap<Arc<str>, Vec<SummarizedPart<T>>>,
    volatile: BTreeSet<Arc<str>>,
    /// The sums of the hashes: of the parts without namespace and group, and of all.
    plain_hash: u64,
    whole_hash: u64,
}

struct SummarizedPart<T> {
    namespace: Option<Box<str>>,
    group: Option<Box<str>>,
    revision: u64,
    summary: Arc<T>,
}

impl<T: PartSummary> ServiceSummaries<T> {
    pub fn new(reader: &ViewReader, changes: Option<&Arc<Changes>>) -> Self {
        let known = KnownSummaries {
            cursor: ChangeCursor::default(),
            services: BTreeMap::new(),
            volatile: BTreeSet::new(),
            plain_hash: 0,
            whole_hash: 0,
        };
        Self { reader: reader.scoped(LookupScope::all()), changes: changes.cloned(), known: Mutex::new(known) }
    }

    /// The summaries in a scope, sorted by name, namespace and group.
    pub fn within(&self, scope: &LookupScope, summarize: impl Fn(&Arc<Service>) -> T) -> Vec<Arc<T>> {
        if *scope.lookup_region() != LookupRegion::Home {
            // Lists of other regions are rare, and are not remembered.
            let services = self.reader.scoped(scope.clone()).services();
            return services.iter().flat_map(Service::parts).map(|part| Arc::new(summarize(part))).collect();
        }
        let known = self.current(&summarize);
        let parts = known.services.values().flatten();
        let meant = parts.filter(|part| scope.takes(part.namespace.as_deref(), part.group.as_deref()));
        meant.map(|part| Arc::clone(&part.summary)).collect()
    }

    /// The sum of the summaries' hashes: of those without namespace and group for the default scope, and otherwise of
    /// all in this region. It costs only the services that have changed.
    pub fn hash(&self, scope: &LookupScope, summarize: impl Fn(&Arc<Service>) -> T) -> u64 {
        let known = self.current(&summarize);
        if *scope == LookupScope::new() { known.plain_hash } else { known.whole_hash }
    }

    fn current(&self, summarize: &dyn Fn(&Arc<Service>) -> T) -> MutexGuard<'_, KnownSummaries<T>> {
        // A panic of another thread leaves no half-made summary, so a poisoned lock is used as it is.
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let mut names = match self.changes.as_ref().map(|changes| changes.since(&mut known.cursor)) {
            Some(ChangedServices::These(names)) => names,
            Some(ChangedServices::All) | None => {
                let present = self.reader.services().into_iter().map(|service| Arc::clone(service.name()));
                present.chain(known.services.keys().cloned()).collect()
            }
        };
        names.extend(std::mem::take(&mut known.volatile));
        for name in names {
            let service = self.reader.peek(&name);
            known.replace(name, service.as_ref().map_or(&[], Service::parts), summarize);
        }
        known
    }
}

impl<T: PartSummary> KnownSummaries<T> {
    fn replace(&mut self, name: Arc<str>, parts: &[Arc<Service>], summarize: &dyn Fn(&Arc<Service>) -> T) {
        let before = self.services.remove(&name).unwrap_or_default();
        before.iter().for_each(|part| self.add_hash(part, u64::wrapping_sub));
        let summarized = |part: &Arc<Service>| {
            let (namespace, group) = (part.namespace().map(Box::from), part.group().map(Box::from));
            let found = before.binary_search_by(|old| (&old.namespace, &old.group).cmp(&(&namespace, &group)));
            let old = found.ok().map(|at| &before[at]);
            let current = old.filter(|old| old.revision == part.revision() && !old.summary.is_volatile());
            let summary = current.map_or_else(|| Arc::new(summarize(part)), |old| Arc::clone(&old.summary));
            SummarizedPart { namespace, group, revision: part.revision(), summary }
        };
        let after: Vec<_> = parts.iter().map(summarized).collect();
        after.iter().for_each(|part| self.add_hash(part, u64::wrapping_add));
        if after.iter().any(|part| part.summary.is_volatile()) {
            self.volatile.insert(Arc::clone(&name));
        }
        self.services.extend((!after.is_empty()).then_some((name, after)));
    }

    fn add_hash(&mut self, part: &SummarizedPart<T>, add: fn(u64, u64) -> u64) {
        self.whole_hash = add(self.whole_hash, part.summary.hash());
        if part.namespace.is_none() && part.group.is_none() {
            self.plain_hash = add(self.plain_hash, part.summary.hash());
        }
    }
}

/// A hash that is computed anew only when what it depends on has changed.
pub struct LastHash<K>(Mutex<Option<(K, u64)>>);

impl<K> Default for LastHash<K> {
    fn default() -> Self {
        Self(Mutex::new(None))
    }
}

impl<K> LastHash<K> {
    pub fn of(&self, key: K, is_same: impl FnOnce(&K, &K) -> bool, hash: impl FnOnce(&K) -> u64) -> u64 {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = last.as_ref().filter(|(earlier, _)| is_same(earlier, &key)).map(|(_, hash)| *hash);
        let hash = known.unwrap_or_else(|| hash(&key));
        last.insert((key, hash)).1
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::fallback::Fallback;
    use tidings_core::records::Instance;
    use tidings_test_support::members::{member, soon};

    struct Counted(u64);

    thread_local! {
        static HASHES_READ: Cell<usize> = const { Cell::new(0) };
    }

    impl PartSummary for Counted {
        fn hash(&self) -> u64 {
            HASHES_READ.set(HASHES_READ.get() + 1);
            self.0
        }
    }

    #[tokio::test]
    async fn the_hash_of_a_list_reads_only_the_services_that_have_changed() {
        let a = member("a", &[]).await;
        let summaries = ServiceSummaries::new(&a.reader(), Some(&Changes::start(&a, &Fallback::default())));
        let weights = |part: &Arc<Service>| Counted(part.all().iter().map(|one| u64::from(one.instance.weight)).sum());
        let hashes = || [LookupScope::new(), LookupScope::all()].map(|scope| summaries.hash(&scope, weights));
        let mut registrations = Vec::new();
        for number in 0..50 {
            let instance = Instance::on_port(format!("s{number}"), 80).unwrap();
            let instance = if number < 10 { instance.with_group("g") } else { instance };
            registrations.push(soon(a.register(instance)).await.unwrap());
        }
        assert_eq!(hashes(), [40, 50]);
        soon(registrations[0].update(|instance| instance.weight = 3)).await.unwrap();
        HASHES_READ.set(0);
        assert_eq!((hashes(), HASHES_READ.get()), ([40, 52], 2));
        soon(registrations.pop().unwrap().withdraw()).await.unwrap();
        assert_eq!((hashes(), summaries.within(&LookupScope::new(), weights).len()), ([39, 51], 39));
    }
}
