//! What the imports and exports of this agent have done, for `/metrics` and `/v2/sources`.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tidings_core::sources::ImporterCounts;

/// The state of an export to another registry.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ExportState {
    /// How many entries the other registry has from this agent.
    pub instances: usize,
    /// Attempts that have failed since the start.
    pub failures: u64,
    /// Why the other registry is not up to date. `None` if it is.
    pub problem: Option<String>,
}

/// The counters of an agent's imports and exports, by name. Clones share them.
#[derive(Clone, Default, Debug)]
pub struct SourceCounters(Arc<Mutex<CountersByName>>);

#[derive(Default, Debug)]
struct CountersByName {
    imports: BTreeMap<Arc<str>, ImporterCounts>,
    exports: BTreeMap<&'static str, ExportState>,
}

impl SourceCounters {
    pub(super) fn set_import(&self, source: Arc<str>, counts: ImporterCounts) {
        self.lock().imports.insert(source, counts);
    }

    /// Changes the state of the export to this registry.
    pub(super) fn change_export(&self, registry: &'static str, change: impl FnOnce(&mut ExportState)) {
        change(self.lock().exports.entry(registry).or_default());
    }

    pub fn imports(&self) -> BTreeMap<Arc<str>, ImporterCounts> {
        self.lock().imports.clone()
    }

    pub fn exports(&self) -> BTreeMap<&'static str, ExportState> {
        self.lock().exports.clone()
    }

    /// A panic of another thread leaves at worst a wrong count, so a poisoned lock is used as it is.
    fn lock(&self) -> MutexGuard<'_, CountersByName> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
