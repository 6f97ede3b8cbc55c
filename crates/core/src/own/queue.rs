//! The changes that wait for the node's rate limit, the oldest first. A key has one place, however often it changes.

use std::time::Duration;

use crate::effect::InputError;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// How long all changes wait after the node has refused one for its rate limit.
const RETRY_AFTER: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(crate) struct PublicationQueue<K, V> {
    in_order: SortedMap<u64, K>,
    by_key: SortedMap<K, (u64, V)>,
    next_place: u64,
    retry_at: Time,
}

impl<K, V> Default for PublicationQueue<K, V> {
    fn default() -> Self {
        Self { in_order: SortedMap::new(), by_key: SortedMap::new(), next_place: 0, retry_at: Time::ZERO }
    }
}

impl<K: Ord + Clone, V: Default> PublicationQueue<K, V> {
    /// The value of a key, which gets the last place unless it has one.
    pub(crate) fn push(&mut self, key: K) -> &mut V {
        let (_, value) = self.by_key.entry(key).or_insert_with_key(|key| {
            self.in_order.insert(self.next_place, key.clone());
            self.next_place += 1;
            (self.next_place - 1, V::default())
        });
        value
    }

    pub(crate) fn remove(&mut self, key: &K) {
        if let Some((place, _)) = self.by_key.remove(key) {
            self.in_order.remove(&place);
        }
    }

    pub(crate) fn pop(&mut self) -> Option<(K, V)> {
        let (_, key) = self.in_order.pop_first()?;
        self.by_key.remove(&key).map(|(_, value)| (key, value))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.in_order.values().map(|key| (key, &self.by_key[key].1))
    }

    pub(crate) fn len(&self) -> usize {
        self.by_key.len()
    }

    /// No change may be given to the node before this time.
    pub(crate) const fn retry_at(&self) -> Time {
        self.retry_at
    }

    /// Returns whether this result is a refusal for the rate limit. All changes then keep their places, and wait.
    pub(crate) fn waits_after(&mut self, now: Time, result: &Result<(), InputError>) -> bool {
        let is_limited = matches!(result, Err(InputError::TooManyChanges { .. }));
        if is_limited {
            self.wait(now);
        }
        is_limited
    }

    pub(crate) fn wait(&mut self, now: Time) {
        self.retry_at = now + RETRY_AFTER;
    }

    /// The place that the next new key gets.
    pub(crate) const fn next_place(&self) -> u64 {
        self.next_place
    }

    pub(crate) fn first_place(&self) -> Option<u64> {
        self.in_order.keys().next().copied()
    }
}
