//! The counters that a member keeps by service.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

pub use tidings_core::name_counters::{COUNTED_NAMES_MAX, NameCounters, NamedCounts};
use tidings_core::records::check_name;
use tidings_core::sorted_map::SortedMap;

use crate::callers::ServiceReaders;

/// The counters that a member keeps by service.
#[derive(Default, Debug)]
pub struct ServiceCounters {
    /// Registrations, by service and result.
    pub registrations: NameCounters<&'static str>,
    /// Lookups of known services, by service.
    pub discoveries: NameCounters<()>,
    /// Lookups of services that have no instance.
    pub discoveries_unknown: AtomicU64,
    /// The recent lookups, and the watchers.
    pub readers: Arc<ServiceReaders>,
    /// The service of each `KeyWatch`, and its number of keys.
    key_watches: Mutex<Vec<(Arc<str>, Weak<AtomicU64>)>>,
}

impl ServiceCounters {
    pub fn note_registration(&self, service: &str, has_succeeded: bool) {
        // A text that is not a valid service name is counted under an empty name.
        let service = if check_name("service name", service).is_ok() { service } else { "" };
        self.registrations.count(service, if has_succeeded { "success" } else { "failure" });
    }

    pub fn note_discovery(&self, service: &str, scope: (&str, &str), is_known: bool) {
        match is_known {
            true => self.discoveries.count(service, ()),
            false => drop(self.discoveries_unknown.fetch_add(1, Ordering::Relaxed)),
        }
        self.readers.count_lookup(service, scope);
    }

    /// A gauge of owned keys, which counts for as long as it is kept.
    pub(crate) fn add_key_watch(&self, service: &str) -> Arc<AtomicU64> {
        let (mut watches, keys) = (self.key_watches.lock().unwrap_or_else(PoisonError::into_inner), Arc::default());
        watches.retain(|(_, keys)| keys.strong_count() > 0);
        watches.push((service.into(), Arc::downgrade(&keys)));
        keys
    }

    pub(crate) fn owned_keys(&self) -> SortedMap<Arc<str>, u64> {
        let mut owned = SortedMap::new();
        for (service, keys) in self.key_watches.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            if let Some(keys) = keys.upgrade() {
                *owned.entry(Arc::clone(service)).or_default() += keys.load(Ordering::Relaxed);
            }
        }
        owned
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_no_service_can_have_is_none() {
        let tallies = ServiceCounters::default();
        tallies.note_registration("web", true);
        tallies.note_registration(&"x".repeat(1_000), false);
        tallies.note_registration("a\nb", false);
        let told = tallies.registrations.each();
        assert_eq!(told, [(Arc::from(""), "failure", 2), (Arc::from("web"), "success", 1)]);
    }
}
