//! What the lists need to know of each service. A list then decodes only the services that have changed since the last
//! one, and only one at a time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use tidings_core::view::scope::{LookupRegion, LookupScope};
use tidings_core::view::{Service, ViewReader};

/// One summary for each namespace and group of each service.
pub(crate) struct ServiceSummaries<T> {
    reader: ViewReader,
    known: Mutex<BTreeMap<PartName, PartSummary<T>>>,
}

/// The name, the namespace and the group.
type PartName = (Arc<str>, Option<Box<str>>, Option<Box<str>>);

struct PartSummary<T> {
    revision: u64,
    summary: Arc<T>,
}

impl<T> ServiceSummaries<T> {
    pub(crate) fn new(reader: &ViewReader) -> Self {
        Self { reader: reader.scoped(LookupScope::all()), known: Mutex::default() }
    }

    /// The summaries in a scope, sorted by name, namespace and group. `summarize` must always be the same function, and
    /// depend only on its snapshot.
    pub(crate) fn within(&self, scope: &LookupScope, summarize: impl Fn(&Arc<Service>) -> T) -> Vec<Arc<T>> {
        self.renewing(scope, |_| false, summarize)
    }

    /// Like [`within`](Self::within), but `is_volatile` tells the summaries that depend on more than their snapshot.
    /// They are made anew each time.
    pub(crate) fn renewing(
        &self,
        scope: &LookupScope,
        is_volatile: impl Fn(&T) -> bool,
        summarize: impl Fn(&Arc<Service>) -> T,
    ) -> Vec<Arc<T>> {
        if *scope.lookup_region() != LookupRegion::Home {
            // Lists of other regions are rare, and are not remembered.
            let services = self.reader.scoped(scope.clone()).services();
            return services.iter().flat_map(Service::parts).map(|part| Arc::new(summarize(part))).collect();
        }
        // A panic of another thread leaves no half-made summary, so a poisoned lock is used as it is.
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let mut before = std::mem::take(&mut *known);
        let mut summaries = Vec::new();
        for service in self.reader.services() {
            for part in service.parts() {
                let name = (Arc::clone(part.name()), part.namespace().map(Box::from), part.group().map(Box::from));
                let revision = part.revision();
                let mut current =
                    before.remove(&name).filter(|one| one.revision == revision && !is_volatile(&one.summary));
                if scope.takes(part.namespace(), part.group()) {
                    let made = || PartSummary { revision, summary: Arc::new(summarize(part)) };
                    summaries.push(Arc::clone(&current.get_or_insert_with(made).summary));
                }
                known.extend(current.map(|current| (name, current)));
            }
        }
        summaries
    }
}
