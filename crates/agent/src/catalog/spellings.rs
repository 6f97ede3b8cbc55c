//! Finds services by their name in any case, without a walk over all services.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use super::changes::{ChangeCursor, ChangedServices, Changes};
use super::regions::readers_abroad;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ViewReader};

/// The names with a capital letter that services have in any region. The view itself finds all others.
pub struct Spellings {
    reader: ViewReader,
    changes: Arc<Changes>,
    known: Mutex<CapitalNames>,
}

#[derive(Default)]
struct CapitalNames {
    cursor: ChangeCursor,
    /// Each name in lower case, and as it is written.
    names: BTreeSet<(Arc<str>, Arc<str>)>,
}

impl Spellings {
    pub fn new(reader: &ViewReader, changes: Arc<Changes>) -> Self {
        Self { reader: reader.scoped(LookupScope::all()), changes, known: Mutex::default() }
    }

    /// The names that a service with this name in any case may have at present, in a fixed order.
    pub(crate) fn of(&self, name: &str) -> Vec<Arc<str>> {
        let lower = lower_case(name);
        // A panic of another thread leaves no half-made change, so a poisoned lock is used as it is.
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        self.catch_up(&mut known);
        let from_here = known.names.range((Arc::clone(&lower), Arc::default())..);
        let capitals = from_here.take_while(|(other, _)| *other == lower).map(|(_, name)| Arc::clone(name));
        capitals.chain([Arc::clone(&lower)]).collect()
    }

    /// The services in a scope that have this name in any case.
    pub fn services(&self, name: &str, scope: &LookupScope) -> Vec<Arc<Service>> {
        let reader = self.reader.scoped(scope.clone());
        self.of(name).iter().filter_map(|name| reader.service(name)).collect()
    }

    fn readers(&self) -> Vec<ViewReader> {
        readers_abroad(&self.reader).into_iter().chain([self.reader.clone()]).collect()
    }

    fn catch_up(&self, known: &mut CapitalNames) {
        let changed = match self.changes.since(&mut known.cursor) {
            ChangedServices::These(names) => names,
            ChangedServices::All => {
                known.names.clear();
                let services = self.readers().into_iter().flat_map(|region| region.services());
                services.map(|service| Arc::clone(service.name())).collect()
            }
        };
        for name in changed.into_iter().filter(|name| name.bytes().any(|byte| byte.is_ascii_uppercase())) {
            let is_present = self.readers().iter().any(|region| region.slot(&name).is_some());
            let entry = (lower_case(&name), name);
            if is_present {
                known.names.insert(entry);
            } else {
                known.names.remove(&entry);
            }
        }
    }
}

/// What all spellings of a name have in common. As in DNS, only the letters of ASCII have a case.
pub(super) fn lower_case(name: &str) -> Arc<str> {
    name.to_ascii_lowercase().into()
}
