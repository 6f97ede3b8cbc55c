//! The stall figure of a member says how long it stands still at times. Each member measures its own, and the others
//! wait that long before they suspect it.

use std::time::Duration;

use super::STALL_MIN;
use crate::time::Time;

/// The largest stall figure. A longer stall does not count: callers are better off if that member is reported.
pub const STALL_FIGURE_MAX: Duration = Duration::from_secs(1);

/// A figure is a multiple of this, so that it changes seldom.
const FIGURE_STEP: Duration = Duration::from_millis(100);

/// A stall counts fully until the end of the next such period, and half as much in each further one. A member is new
/// until it has run for one period.
pub const STALL_PERIOD: Duration = Duration::from_secs(30 * 60);

/// A report about this member that arrives this soon after a stall is taken to be about that stall.
const REPORTED_WITHIN: Duration = Duration::from_secs(1);

/// A member knows when a stall ended, but not when it began, because it may have been waiting for input then.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MeasuredStall {
    pub(crate) ended: Time,
    /// How late a timer was. No observer can have missed this member for longer.
    pub(crate) at_least: Duration,
    /// The time since the last input.
    pub(crate) at_most: Duration,
}

/// The longest stalls of this member.
#[derive(Debug)]
pub(crate) struct OwnStalls {
    current: Duration,
    earlier: Duration,
    period_ends: Time,
    latest: Option<MeasuredStall>,
}

impl OwnStalls {
    pub(crate) fn new(now: Time) -> Self {
        Self { current: Duration::ZERO, earlier: Duration::ZERO, period_ends: now + STALL_PERIOD, latest: None }
    }

    /// Counts a stall with its least length, because a larger figure delays the detection of a crash.
    pub(crate) fn note(&mut self, stall: MeasuredStall) {
        if (STALL_MIN..=STALL_FIGURE_MAX).contains(&stall.at_least) {
            self.current = self.current.max(stall.at_least);
            self.latest = Some(stall);
        }
    }

    /// Counts a stall that got this member reported with its greatest length. The next one may be no longer, but begin
    /// just before a heartbeat, and would be reported too.
    pub(crate) fn note_report(&mut self, now: Time) {
        if let Some(stall) = self.latest.filter(|stall| now.since(stall.ended) <= REPORTED_WITHIN) {
            self.current = self.current.max(stall.at_most.min(STALL_FIGURE_MAX));
        }
    }

    pub(crate) fn decay(&mut self, now: Time) {
        if now >= self.period_ends {
            *self = Self { earlier: self.current.max(self.earlier / 2), ..Self::new(now) };
        }
    }

    /// Decays as if `span` had passed too.
    #[cfg(feature = "hostile")]
    pub(super) fn skip(&mut self, now: Time, mut span: Duration) {
        while let Some(rest) = span.checked_sub(self.period_ends.since(now)) {
            self.period_ends = now;
            self.decay(now);
            span = rest;
        }
        self.period_ends = now + (self.period_ends.since(now) - span);
    }

    pub(crate) fn figure(&self) -> Duration {
        let longest = self.current.max(self.earlier);
        if longest < STALL_MIN { Duration::ZERO } else { from_steps(to_steps(longest)) }
    }
}

/// A span as a number of [`FIGURE_STEP`]s, rounded up.
pub(super) fn to_steps(span: Duration) -> u8 {
    (span.min(STALL_FIGURE_MAX).as_nanos() as u64).div_ceil(FIGURE_STEP.as_nanos() as u64) as u8
}

pub(super) fn from_steps(steps: u8) -> Duration {
    STALL_FIGURE_MAX.min(FIGURE_STEP * u32::from(steps))
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn stall(at_least: u64, at_most: u64) -> MeasuredStall {
        MeasuredStall { ended: Time::ZERO, at_least: ms(at_least), at_most: ms(at_most) }
    }

    #[test]
    fn only_a_reported_stall_counts_with_its_greatest_length() {
        for (at_least, reported_after, figure) in [(150, 10, 400), (150, 2_000, 200), (20, 10, 0)] {
            let mut stalls = OwnStalls::new(Time::ZERO);
            stalls.note(stall(at_least, 310));
            stalls.note_report(Time::from(ms(reported_after)));
            assert_eq!(stalls.figure(), ms(figure));
        }
    }

    #[test]
    fn a_figure_leaves_out_long_stalls_and_decays_to_zero() {
        let mut stalls = OwnStalls::new(Time::ZERO);
        [20, 370, 5_000].into_iter().for_each(|late| stalls.note(stall(late, late + 200)));
        let figures = [0, 1, 2, 3, 4].map(|periods| {
            stalls.decay(Time::from(STALL_PERIOD * periods));
            stalls.figure()
        });
        assert_eq!(figures, [400, 400, 200, 100, 0].map(ms));
    }
}
