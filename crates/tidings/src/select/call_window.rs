//! Counts the calls of the last minutes to one instance. A call itself only adds to the totals.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::call_end::FailureKind;
use tidings_core::time::Time;
use tidings_core::view::CALLS_WINDOW;

const MINUTE: Duration = Duration::from_secs(60);

/// The number of calls, and of their failures by kind.
type Totals = (u64, [u64; FailureKind::ALL.len()]);

/// The totals at the beginning of each recent minute that had calls.
#[derive(Default, Debug)]
pub(super) struct CallWindow {
    failed: [AtomicU64; FailureKind::ALL.len()],
    last_failure: AtomicU8,
    marks: Mutex<VecDeque<(Time, Totals)>>,
}

impl CallWindow {
    pub(super) fn count_failure(&self, kind: FailureKind) {
        self.failed[kind as usize].fetch_add(1, Relaxed);
        self.set_last_failure(kind);
    }

    pub(super) fn set_last_failure(&self, kind: FailureKind) {
        self.last_failure.store(kind.code(), Relaxed);
    }

    pub(super) fn last_failure(&self) -> FailureKind {
        FailureKind::from_code(self.last_failure.load(Relaxed)).unwrap_or(FailureKind::Failed)
    }

    /// Begins a new minute if it is due. Call this before the first call, and every few seconds while there are calls.
    pub(super) fn advance(&self, calls: u64, now: Time) {
        let (mut marks, totals) = (self.marks(), (calls, self.failed.each_ref().map(|count| count.load(Relaxed))));
        if marks.back().is_some_and(|(began, _)| now < *began + MINUTE) {
            return;
        }
        marks.retain(|(began, before)| *before != totals && now.since(*began) < CALLS_WINDOW);
        marks.push_back((now, totals));
    }

    /// The calls and the failures within the window, given the total of calls.
    pub(super) fn recent(&self, calls: u64, now: Time) -> (u64, Vec<(&'static str, u64)>) {
        let oldest = self.marks().iter().find(|(began, _)| now.since(*began) < CALLS_WINDOW).copied();
        oldest.map_or_default(|(_, (calls_before, failed_before))| {
            let since = |kind: FailureKind| self.failed[kind as usize].load(Relaxed) - failed_before[kind as usize];
            let failures = FailureKind::ALL.into_iter().map(|kind| (kind.label(), since(kind)));
            (calls.saturating_sub(calls_before), failures.filter(|(_, count)| *count > 0).collect())
        })
    }

    fn marks(&self) -> MutexGuard<'_, VecDeque<(Time, Totals)>> {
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
            (0..u8::from(second < 400)).for_each(|_| window.count_failure(FailureKind::Refused));
        }
        assert_eq!(window.recent(600, at(600)), (240, vec![("refused", 40)]));
        assert_eq!(window.recent(600, at(800)), (60, vec![]));
        assert_eq!(window.recent(600, at(900)), (0, vec![]));
    }
}
