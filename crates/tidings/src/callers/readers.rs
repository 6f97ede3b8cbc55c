//! The recent lookups and the open watches of each service at an agent.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::CALLS_WINDOW;
use crate::host::clock::unix_s;
use tidings_core::records::limits::NAME_BYTES_MAX;

/// The most services whose readers are counted at a time. Clients choose the names.
const SERVICES_MAX: usize = 16_384;

const MINUTES: usize = CALLS_WINDOW.as_secs() as usize / 60;

/// Counts the lookups and the watchers of services.
#[derive(Default, Debug)]
pub struct ServiceReaders(Mutex<ReadersByService>);

#[derive(Default, Debug)]
struct ReadersByService {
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
    pub fn count_lookup(&self, service: &str) {
        self.change(service, |readers, now| {
            let (minute, count) = &mut readers.lookups[(now % MINUTES as u64) as usize];
            *count = if std::mem::replace(minute, now) == now { *count + 1 } else { 1 };
        });
    }

    /// Counts a watcher; `None` beyond the limit of services.
    pub fn watch(self: &Arc<Self>, service: &str) -> Option<Watcher> {
        self.change(service, |readers, _| readers.watchers += 1)?;
        Some(Watcher(Arc::clone(self), service.into()))
    }

    /// The recent lookups of a service, and its watchers.
    pub(super) fn of(&self, service: &str) -> (u64, u64) {
        self.lock().all.get(service).map_or((0, 0), |readers| (readers.recent_lookups(unix_s() / 60), readers.watchers))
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
        let has_room = locked.all.len() < SERVICES_MAX && service.len() <= NAME_BYTES_MAX;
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
