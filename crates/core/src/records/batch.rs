//! Batches: decides which of its own changes a member sends as rumors. A rumor costs each member about three copies, so
//! many changes are only announced by the newest one, and the other members fetch them over streams.

use std::time::Duration;

use crate::rate_limit::TokenBucket;
use crate::records::Key;
use crate::time::Time;

/// This many changes of one owner, or more, are bulk: they are fetched, and not sent unasked. About so many records as
/// rumors cost as many bytes as the handshake for a stream.
pub(crate) const BULK_MIN: u64 = 16;

/// While a member sees more changes of instances than this in a second, it sends its own in batches. The changes of all
/// owners count, because each of them costs every member the same.
const SINGLE_CHANGES_PER_SECOND: u32 = 500;
/// Burst size of the rate [`SINGLE_CHANGES_PER_SECOND`].
const SINGLE_CHANGES_AT_ONCE: u32 = 64;

/// Minimum time between two batches.
const BATCH_EVERY: Duration = Duration::from_millis(200);

/// The own changes that wait to be gossiped together.
#[derive(Debug)]
pub(crate) struct Batch {
    single_changes: TokenBucket,
    /// The changed records, oldest first. Of bulk, only the first ones and the newest are listed.
    waiting: Vec<Key>,
    not_before: Time,
}

impl Batch {
    pub(crate) fn new(now: Time) -> Self {
        let single_changes = TokenBucket::new(SINGLE_CHANGES_PER_SECOND, SINGLE_CHANGES_AT_ONCE, now);
        Self { single_changes, waiting: Vec::new(), not_before: now }
    }

    /// Counts the change of an instance, whatever its owner.
    pub(crate) fn count_change(&mut self, now: Time) {
        self.single_changes.take_with_debt(now, 1);
    }

    /// Notes the change of an own instance. Returns whether it waits for the batch; if not, it is gossiped at once.
    pub(crate) fn holds_back(&mut self, now: Time, key: &Key) -> bool {
        let is_single = self.waiting.is_empty() && self.single_changes.has_token(now);
        self.count_change(now);
        // A record replaces the versions of its key directly before it, so these leave no gap and do not count.
        if !is_single && self.waiting.last() != Some(key) {
            self.waiting.truncate(BULK_MIN as usize);
            self.waiting.push(key.clone());
        }
        !is_single
    }

    /// When [`take_due`](Self::take_due) must be called next.
    pub(crate) fn next_wake(&self) -> Option<Time> {
        (!self.waiting.is_empty()).then_some(self.not_before)
    }

    /// Takes the records to gossip now: all of a small batch, and the newest one of bulk.
    pub(crate) fn take_due(&mut self, now: Time) -> Vec<Key> {
        if self.next_wake().is_none_or(|at| now < at) {
            return Vec::new();
        }
        self.not_before = now + BATCH_EVERY;
        self.take()
    }

    /// Like [`take_due`](Self::take_due), whether the batch is due or not.
    pub(crate) fn take(&mut self) -> Vec<Key> {
        let mut keys = std::mem::take(&mut self.waiting);
        if keys.len() > BULK_MIN as usize { keys.split_off(BULK_MIN as usize) } else { keys }
    }
}
