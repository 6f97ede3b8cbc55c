//! A counter that several threads use.

use std::sync::atomic::{AtomicU64, Ordering};

/// A counter for metrics. Several counters are not read at the same moment, so their values may not match exactly.
#[derive(Default, Debug)]
pub(crate) struct AtomicCounter(AtomicU64);

impl AtomicCounter {
    pub(crate) fn add(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    pub(crate) fn read(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}
