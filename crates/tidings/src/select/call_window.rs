//! Counts the calls of the last minutes to one instance. A call itself only adds to the totals.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tidings_core::time::Time;

/// The callers' view covers this time, in whole minutes.
pub const CALLS_WINDOW: Duration = Duration::from_secs(300);

const MINUTE: Duration = Duration::from_secs(60);

/// The totals of calls and of failures at the beginning of each recent minute that had calls.
#[derive(Default, Debug)]
pub(super) struct CallWindow {
    failed: AtomicU64,
    marks: Mutex<VecDeque<(Time, [u64; 2])>>,
}

impl CallWindow {
    pub(super) fn count_failure(&self) {
        self.failed.fetch_add(1, Relaxed);
    }

    /// Begins a new minute if it is due. Call this before the first call, and every few seconds while there are calls.
    pub(super) fn advance(&self, calls: u64, now: Time) {
        let (mut marks, totals) = (self.marks(), [calls, self.failed.load(Relaxed)]);
        if marks.back().is_some_and(|(began, _)| now < *began + MINUTE) {
            return;
        }
        marks.retain(|(began, before)| *before != totals && now.since(*began) < CALLS_WINDOW);
        marks.push_back((now, totals));
    }

    /// The calls and the failures within the window, given the total of calls.
    pub(super) fn recent(&self, calls: u64, now: Time) -> [u64; 2] {
        let oldest = self.marks().iter().find(|(began, _)| now.since(*began) < CALLS_WINDOW).copied();
        oldest.map_or([0, 0], |(_, before)| {
            let calls = calls.saturating_sub(before[0]);
            [calls, self.failed.load(Relaxed).saturating_sub(before[1]).min(calls)]
        })
    }

    fn marks(&self) -> MutexGuard<'_, VecDeque<(Time, [u64; 2])>> {
        self.marks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_count_for_four_to_five_minutes() {
        let (window, at) = (CallWindow::default(), |seconds| Time::from_nanos(1) + Duration::from_secs(seconds));
        for second in 0..600 {
            window.advance(second, at(second));
            (0..u8::from(second < 400)).for_each(|_| window.count_failure());
        }
        assert_eq!(window.recent(600, at(600)), [240, 40]);
        assert_eq!(window.recent(600, at(800)), [60, 0]);
        assert_eq!(window.recent(600, at(900)), [0, 0]);
    }
}
