//! The recent lookups and the open watches of each service at an agent.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use crate::host::clock::unix_s;
use tidings_core::records::limits::NAME_BYTES_MAX;
use tidings_core::shared_sort::SharedSort as _;
use tidings_core::view::CALLS_WINDOW;

/// The most services, with namespace and group, whose readers are counted at a time. Clients choose the names.
const SERVICES_MAX: usize = 16_384;

/// Stands before the namespace and before the group in a key. No name has it.
const SEPARATOR: char = '\0';

const MINUTES: usize = CALLS_WINDOW.as_secs() as usize / 60;

/// Counts the lookups and the watchers of services.
#[derive(Default, Debug)]
pub struct ServiceReaders(Mutex<ReadersByService>);

#[derive(Default, Debug)]
struct ReadersByService {
    /// The key for the default scope is the bare name. It also has all watchers.
    all: BTreeMap<Arc<str>, Readers>,
    /// The minute in which unused services were last removed.
    pruned_in: u64,
}

#[derive(Default, Debug)]
struct Readers {
    /// A minute since the Unix epoch, and its lookups.
    lookups: [(u64, u64); MINUTES],
    watchers: u64,
}

/// The recent lookups of a service in one scope. An empty name is the default, and `*` is any.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ScopeLookups {
    /// The namespace that they asked for.
    pub namespace: String,
    /// The group.
    pub group: String,
    /// Their number.
    pub lookups: u64,
}

/// Counts as a watcher of a service until it is dropped.
#[derive(Debug)]
pub struct Watcher(Arc<ServiceReaders>, Arc<str>);

impl Readers {
    fn recent_lookups(&self, now: u64) -> u64 {
        self.lookups.iter().filter(|(minute, _)| now.abs_diff(*minute) < MINUTES as u64).map(|(_, count)| count).sum()
    }
}

impl ServiceReaders {
    /// Counts one lookup.
    pub fn count_lookup(&self, service: &str, (namespace, group): (&str, &str)) {
        let is_default = namespace.is_empty() && group.is_empty();
        let scoped = (!is_default).then(|| format!("{service}{SEPARATOR}{namespace}{SEPARATOR}{group}"));
        self.change(scoped.as_deref().unwrap_or(service), |readers, now| {
            let (minute, count) = &mut readers.lookups[(now % MINUTES as u64) as usize];
            *count = if std::mem::replace(minute, now) == now { *count + 1 } else { 1 };
        });
    }

    /// Counts a watcher; `None` beyond the limit of services.
    pub fn watch(self: &Arc<Self>, service: &str) -> Option<Watcher> {
        self.change(service, |readers, _| readers.watchers += 1)?;
        Some(Watcher(Arc::clone(self), service.into()))
    }

    /// The recent lookups of a service, the most first, and its watchers.
    pub(super) fn recent(&self, service: &str) -> (Vec<ScopeLookups>, u64) {
        let (locked, now) = (self.lock(), unix_s() / 60);
        let keys = locked.all.range(Arc::<str>::from(service)..).map(|(key, readers)| (key.split(SEPARATOR), readers));
        let scopes = keys.map_while(|(mut parts, readers)| {
            parts.next().filter(|name| *name == service)?;
            let [namespace, group] = [(); 2].map(|()| parts.next().unwrap_or_default().to_owned());
            Some(ScopeLookups { namespace, group, lookups: readers.recent_lookups(now) })
        });
        let mut scopes: Vec<_> = scopes.filter(|scope| scope.lookups > 0).collect();
        scopes.sort_shared_by_key(|scope| std::cmp::Reverse(scope.lookups));
        (scopes, locked.all.get(service).map_or(0, |readers| readers.watchers))
    }

    fn change(&self, service: &str, change: impl FnOnce(&mut Readers, u64)) -> Option<()> {
        let (mut locked, now) = (self.lock(), unix_s() / 60);
        if let Some(readers) = locked.all.get_mut(service) {
            change(readers, now);
            return Some(());
        }
        if std::mem::replace(&mut locked.pruned_in, now) != now {
            locked.all.retain(|_, readers| readers.watchers > 0 || readers.recent_lookups(now) > 0);
        }
        let has_room = locked.all.len() < SERVICES_MAX && service.len() <= 3 * (NAME_BYTES_MAX + 1);
        has_room.then(|| change(locked.all.entry(service.into()).or_default(), now))
    }

    fn lock(&self) -> MutexGuard<'_, ReadersByService> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.0.change(&self.1, |readers, _| readers.watchers -= 1);
    }
}
