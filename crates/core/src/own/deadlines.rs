//! A time for each of many keys. Finding the next one does not walk them all.

use crate::sorted_map::{SortedMap, SortedSet};

/// Deadlines by key.
#[derive(Debug)]
pub struct DeadlineIndex<K, T> {
    by_key: SortedMap<K, T>,
    in_order: SortedSet<(T, K)>,
}

impl<K, T> Default for DeadlineIndex<K, T> {
    fn default() -> Self {
        Self { by_key: SortedMap::new(), in_order: SortedSet::new() }
    }
}

impl<K: Ord + Clone, T: Ord + Copy> DeadlineIndex<K, T> {
    /// Replaces the deadline of a key, or removes it.
    pub fn set(&mut self, key: &K, at: Option<T>) {
        if let Some((key, before)) = self.by_key.remove_entry(key) {
            self.in_order.remove(&(before, key));
        }
        if let Some(at) = at {
            self.by_key.insert(key.clone(), at);
            self.in_order.insert((at, key.clone()));
        }
    }

    /// The earliest deadline.
    pub fn next(&self) -> Option<T> {
        self.in_order.first().map(|(at, _)| *at)
    }

    /// The keys whose deadline is reached. They keep it.
    pub fn due(&self, now: T) -> impl Iterator<Item = &K> {
        self.in_order.iter().take_while(move |(at, _)| *at <= now).map(|(_, key)| key)
    }
}
