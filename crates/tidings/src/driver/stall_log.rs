//! Counts the stalls of a member's thread by their lengths.
//!
//! A stall during a sleep shows only when a timer fires late, and it began at an unknown moment of that sleep. So the
//! lateness alone is too short, on average by half of the sleep.

use std::time::Duration;

use tidings_core::detector::STALL_MIN;
use tidings_core::sorted_map::SortedMap;
use tidings_core::time::Time;

use super::effect_runner::Throttle;
use super::stats::STALL;
use crate::NODE_LOG;

/// Minimum time between two warnings about stalls. Under a processor quota, a process stalls again and again for hours.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The longest sleep of a member that times its stalls closely. With the usual sleeps, a stall of 400 ms would seem to
/// last anything from 200 to 600 ms.
const CLOSE_SLEEP: Duration = Duration::from_millis(50);

/// Stalls whose lengths differ by less than a factor of two.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct StallClass {
    /// The number of stalls.
    pub count: u64,
    /// The length of the longest one. It may be too short, but is hardly ever too long.
    pub longest: Duration,
}

/// The stalls of a member since its start.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct StallSummary {
    /// The time since the start.
    pub observed: Duration,
    /// The mean length of the sleep in which a random moment lies. A stall that is shorter than this and
    /// [`STALL_MIN`] together may go unnoticed.
    pub sleep: Duration,
    /// The stalls, shortest first.
    pub classes: Vec<StallClass>,
}

/// Is told whenever the thread runs, and finds the stalls between these times.
#[derive(Debug)]
pub(super) struct StallLog {
    began: Time,
    ran_at: Time,
    /// The sum of the squares of all sleeps, in square seconds.
    sleep_squares: f64,
    /// By the binary logarithm of the length, so there are few.
    classes: SortedMap<u32, StallClass>,
    may_time_closely: bool,
    warnings: Throttle,
    /// The length of the stall in the last warning.
    warned_of: Duration,
}

impl StallLog {
    pub(super) fn new(now: Time) -> Self {
        let (classes, warnings) = (SortedMap::new(), Throttle::default());
        Self {
            began: now,
            ran_at: now,
            sleep_squares: 0.0,
            classes,
            may_time_closely: false,
            warnings,
            warned_of: Duration::ZERO,
        }
    }

    /// Logs that a timer has fired `late`, if that is a stall. Returns whether it has logged a line.
    pub(super) fn warn_if_due(&mut self, now: Time, late: Duration) -> bool {
        // A much longer stall is news: it may be the one for which the member is reported.
        let every = if late > 2 * self.warned_of { Duration::ZERO } else { WARN_EVERY };
        let Some(not_logged) = (late > STALL).then(|| self.warnings.allows_every(every, now)).flatten() else {
            return false;
        };
        self.warned_of = late;
        let (late_ms, not_logged) = (late.as_millis() as u64, (not_logged > 0).then_some(not_logged));
        tracing::warn!(target: NODE_LOG, late_ms, not_logged, "this process has stalled: a timer fired late");
        true
    }

    /// Allows short sleeps. They begin with the first stall, so a member that never stalls pays nothing for them.
    pub(super) const fn allow_close_timing(&mut self) {
        self.may_time_closely = true;
    }

    /// When the thread should wake up, only to see whether it is late.
    pub(super) fn next_wake(&self) -> Option<Time> {
        (self.may_time_closely && !self.classes.is_empty()).then(|| self.ran_at + CLOSE_SLEEP)
    }

    /// Notes that the thread has worked since it woke up, and returns how long. It answered no probe meanwhile.
    pub(super) fn note_work(&mut self, now: Time) -> Duration {
        self.note_wake_up(now, Some(self.ran_at))
    }

    /// Notes that the thread woke up from a sleep that should have ended at `due`, at the latest. Returns how late it
    /// is.
    pub(super) fn note_wake_up(&mut self, now: Time, due: Option<Time>) -> Duration {
        let ran_at = std::mem::replace(&mut self.ran_at, now);
        let ended = due.unwrap_or(now).min(now).max(ran_at);
        let (sleep, late) = (ended.since(ran_at), now.since(ended));
        self.sleep_squares += sleep.as_secs_f64().powi(2);
        if late >= STALL_MIN {
            let length = late + sleep.min(CLOSE_SLEEP) / 2;
            let class = self.classes.entry((length.as_nanos() / STALL_MIN.as_nanos()).ilog2()).or_default();
            class.count += 1;
            class.longest = class.longest.max(length);
        }
        late
    }

    pub(super) fn summary(&self) -> StallSummary {
        let observed = self.ran_at.since(self.began);
        let sleep = Duration::try_from_secs_f64(self.sleep_squares / observed.as_secs_f64()).unwrap_or_default();
        StallSummary { observed, sleep, classes: self.classes.values().copied().collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[test]
    fn a_process_that_stalls_each_second_logs_a_line_each_minute() {
        let mut log = StallLog::new(Time::ZERO);
        assert!(!log.warn_if_due(Time::ZERO, STALL));
        let logged: Vec<_> =
            (0..180).filter(|second| log.warn_if_due(Time::from(ms(second * 1_000)), ms(800))).collect();
        assert_eq!(logged, [0, 60, 120]);
        assert!(log.warn_if_due(Time::from(ms(179_500)), ms(30_000)), "a long freeze is always logged");
    }

    #[test]
    fn the_longest_of_stalls_that_begin_at_any_moment_of_a_sleep_has_about_their_length() {
        let (mut log, mut now) = (StallLog::new(Time::ZERO), Time::ZERO);
        for begins_after in (5..100).step_by(10) {
            let due = now + ms(100);
            now = now + ms(begins_after + 400);
            log.note_wake_up(now, Some(due));
        }
        assert_eq!(log.summary().classes, [StallClass { count: 10, longest: ms(420) }]);
    }

    #[test]
    fn sleeps_are_short_only_if_that_is_allowed_and_there_was_a_stall() {
        for is_allowed in [false, true] {
            let mut log = StallLog::new(Time::ZERO);
            if is_allowed {
                log.allow_close_timing();
            }
            assert_eq!(log.next_wake(), None);
            log.note_work(Time::ZERO + ms(100));
            assert_eq!(log.next_wake(), is_allowed.then_some(Time::ZERO + ms(150)));
        }
    }

    #[test]
    fn long_work_is_a_stall_and_a_long_sleep_is_none() {
        let at = |millis| Time::ZERO + ms(millis);
        let mut log = StallLog::new(at(0));
        assert_eq!(log.summary().sleep, Duration::ZERO);
        log.note_wake_up(at(1_000), Some(at(999)));
        log.note_wake_up(at(2_000), Some(at(5_000)));
        log.note_wake_up(at(3_000), None);
        assert_eq!((log.summary().classes.len(), log.summary().sleep.as_millis()), (0, 999));
        log.note_work(at(3_100));
        // This timer was due during the stall, which must not count twice.
        log.note_wake_up(at(3_101), Some(at(3_010)));
        log.note_work(at(4_101));
        let once = |millis| StallClass { count: 1, longest: ms(millis) };
        assert_eq!(log.summary().classes, [once(100), once(1_000)]);
    }
}
