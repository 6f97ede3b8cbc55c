//! Counters by name, for a limited number of names. This module does not know what the names stand for.

#![allow(clippy::disallowed_types, reason = "a lock guards the counts; neither the node nor lookups take it")]

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::sorted_map::SortedMap;

/// Limit on names in one [`NameCounters`]. Events of further names are counted together, without their name.
pub const COUNTED_NAMES_MAX: usize = 1_000;

/// A name, a kind, and how often that kind of event happened for that name.
pub type NamedCounts<K> = Vec<(Arc<str>, K, u64)>;

/// Counts events by name and kind. There are few kinds, but names come from other processes, so their number is
/// limited.
#[derive(Debug)]
pub struct NameCounters<K> {
    counts: Mutex<SortedMap<Arc<str>, SortedMap<K, u64>>>,
    left_out: AtomicU64,
}

// `Default` is not derived, because the derived one would require a default for `K`.
impl<K> Default for NameCounters<K> {
    fn default() -> Self {
        Self { counts: Mutex::default(), left_out: AtomicU64::new(0) }
    }
}

impl<K: Ord + Copy> NameCounters<K> {
    /// Locks the counts. A poisoned lock can be used, because each count changes in one step.
    fn counts(&self) -> MutexGuard<'_, SortedMap<Arc<str>, SortedMap<K, u64>>> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes room for these kinds of events of a name, so that counting them allocates nothing.
    pub fn prepare(&self, name: &str, kinds: impl IntoIterator<Item = K>) {
        let mut counts = self.counts();
        if !counts.contains_key(name) && counts.len() < COUNTED_NAMES_MAX {
            counts.insert(Arc::from(name), kinds.into_iter().map(|kind| (kind, 0)).collect());
        }
    }

    /// Counts one event.
    pub fn count(&self, name: &str, kind: K) {
        let mut counts = self.counts();
        if let Some(kinds) = counts.get_mut(name) {
            *kinds.entry(kind).or_default() += 1;
        } else if counts.len() < COUNTED_NAMES_MAX {
            counts.insert(Arc::from(name), SortedMap::from_iter([(kind, 1)]));
        } else {
            self.left_out.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Returns every count with its name and kind.
    pub fn each(&self) -> NamedCounts<K> {
        let counts = self.counts();
        counts.iter().flat_map(|(name, kinds)| kinds.iter().map(|(k, n)| (Arc::clone(name), *k, *n))).collect()
    }

    /// Returns how many events were counted without their name, because there were too many names.
    pub fn left_out(&self) -> u64 {
        self.left_out.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_over_the_limit_are_counted_without_their_name() {
        let tally = NameCounters::default();
        for n in 0..COUNTED_NAMES_MAX + 10 {
            tally.count(&format!("s{n}"), "ok");
        }
        tally.count("s0", "ok");
        tally.count("s0", "other");
        let all = tally.each();
        assert_eq!((all.len(), tally.left_out()), (COUNTED_NAMES_MAX + 1, 10));
        assert!(all.contains(&(Arc::from("s0"), "ok", 2)));
    }
}
