//! Decides when changed states are reported in batches, so that a reader sees a few changes when a rack fails.

use std::time::Duration;

use crate::rate_limit::TokenBucket;
use crate::time::Time;

/// Up to this many changes a second are reported one by one. 5,000 members have about three.
const SINGLE_CHANGES_PER_SECOND: u32 = 8;
/// Burst size of the rate [`SINGLE_CHANGES_PER_SECOND`].
const SINGLE_CHANGES_AT_ONCE: u32 = 4;

/// Above that rate, changes are collected for this time.
const BATCH_LASTS: Duration = Duration::from_millis(350);
/// The same for changes with proof. Processes that are killed together are found within about this time.
const PROVEN_BATCH_LASTS: Duration = Duration::from_millis(10);

/// The batches of one kind of changes.
#[derive(Debug)]
pub(super) struct ReportBatches {
    single_changes: TokenBucket,
    lasts: Duration,
    next_at: Time,
}

impl ReportBatches {
    pub(super) fn without_proof() -> Self {
        let single_changes = TokenBucket::new(SINGLE_CHANGES_PER_SECOND, SINGLE_CHANGES_AT_ONCE, Time::ZERO);
        Self { single_changes, lasts: BATCH_LASTS, next_at: Time::ZERO }
    }

    pub(super) fn with_proof() -> Self {
        Self { lasts: PROVEN_BATCH_LASTS, ..Self::without_proof() }
    }

    /// The earliest time for the next report.
    pub(super) const fn next_at(&self) -> Time {
        self.next_at
    }

    /// Counts a change, and begins a batch if there are many.
    pub(super) fn count(&mut self, now: Time) {
        self.single_changes.take_with_debt(now, 1);
        if now >= self.next_at && !self.single_changes.has_token(now) {
            self.next_at = now + self.lasts;
        }
    }
}
