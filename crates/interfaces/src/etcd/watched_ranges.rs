//! Finds the watches that a changed key concerns, so that no other one is woken.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::Notify;

use super::keyspace::KeyRange;

/// The ranges of all watches, by the prefix that all keys of a range share.
#[derive(Default)]
pub(super) struct WatchedRanges {
    by_prefix: BTreeMap<Vec<u8>, BTreeMap<u64, WatchedRange>>,
    added: u64,
}

struct WatchedRange {
    range: KeyRange,
    id: i64,
    stream: Arc<DueWatches>,
    /// The last revision before the first change that the watch has not looked at; `None` if there is no such change.
    unchanged_until: Option<i64>,
}

/// Stands for a watch in [`WatchedRanges`].
pub(super) struct RangeTicket {
    prefix: Vec<u8>,
    number: u64,
}

/// The ids of the watches of one stream whose keys have changed.
#[derive(Default)]
pub(super) struct DueWatches {
    ids: Mutex<BTreeSet<i64>>,
    wake: Notify,
}

impl DueWatches {
    /// Waits for at least one. The future can be dropped without losing any.
    pub(super) async fn next(&self) -> BTreeSet<i64> {
        self.wake.notified().await;
        std::mem::take(&mut self.ids.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn add(&self, id: i64) {
        self.ids.lock().unwrap_or_else(PoisonError::into_inner).insert(id);
        self.wake.notify_one();
    }
}

impl WatchedRanges {
    pub(super) fn add(&mut self, range: KeyRange, id: i64, stream: &Arc<DueWatches>) -> RangeTicket {
        self.added += 1;
        let ticket = RangeTicket { prefix: range.common_prefix().to_vec(), number: self.added };
        let watched = WatchedRange { range, id, stream: Arc::clone(stream), unchanged_until: None };
        self.by_prefix.entry(ticket.prefix.clone()).or_default().insert(ticket.number, watched);
        ticket
    }

    pub(super) fn remove(&mut self, ticket: &RangeTicket) {
        let Some(ranges) = self.by_prefix.get_mut(&ticket.prefix) else { return };
        ranges.remove(&ticket.number);
        if ranges.is_empty() {
            self.by_prefix.remove(&ticket.prefix);
        }
    }

    /// Wakes the watches of a key that changes after this revision.
    pub(super) fn note_change(&mut self, key: &[u8], after: i64) {
        for len in 0..=key.len() {
            let ranges = self.by_prefix.get_mut(&key[..len]).into_iter().flat_map(BTreeMap::values_mut);
            for watched in ranges.filter(|watched| watched.unchanged_until.is_none() && watched.range.contains(key)) {
                watched.unchanged_until = Some(after);
                watched.stream.add(watched.id);
            }
        }
    }

    /// The revision up to which the range has not changed since the last call; `None` if it still has not.
    pub(super) fn take_unchanged_until(&mut self, ticket: &RangeTicket) -> Option<i64> {
        self.by_prefix.get_mut(&ticket.prefix)?.get_mut(&ticket.number)?.unchanged_until.take()
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn any_key() -> impl Strategy<Value = Vec<u8>> {
        vec(0..3_u8, 0..4)
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(85), ..ProptestConfig::default() })]

        #[test]
        fn a_change_wakes_just_the_watches_of_its_key(bounds in vec((any_key(), any_key()), 1..20), key in any_key()) {
            let (mut watched, stream) = (WatchedRanges::default(), Arc::default());
            let ranges: Vec<_> = bounds.iter().map(|(start, end)| KeyRange::new(start, end)).collect();
            let add = |(id, range): (i64, &KeyRange)| watched.add(range.clone(), id, &stream);
            let tickets: Vec<_> = (0..).zip(&ranges).map(add).collect();
            watched.note_change(&key, 7);
            watched.note_change(&key, 8);
            for (id, (range, ticket)) in (0..).zip(ranges.iter().zip(&tickets)) {
                prop_assert_eq!(stream.ids.lock().unwrap().contains(&id), range.contains(&key));
                prop_assert_eq!(watched.take_unchanged_until(ticket), range.contains(&key).then_some(7));
                watched.remove(ticket);
            }
            prop_assert!(watched.by_prefix.is_empty());
        }
    }
}
