//! Decides the level of a check from its results. The level changes after enough equal results in a row, and a flapping
//! check must pass for longer before its level changes. This module reads no clock: the caller passes the time.

use std::time::Duration;

use super::{Check, HoldDown, Level};
use tidings_core::time::Time;

/// The level of a check, and the counters that decide when it changes.
#[derive(Clone, Debug)]
pub(crate) struct LevelTracker {
    level: Level,
    successes_before_passing: u32,
    failures_before_warning: u32,
    failures_before_critical: u32,
    hold_down: Option<HoldDown>,
    successes: u32,
    failures: u32,
    /// The times at which the level fell to critical within the last [`HoldDown::within`], the oldest first. At most
    /// [`FALLS_MAX`] times.
    fell_at: Vec<Time>,
    /// The time of the first success after the last failure.
    passing_since: Option<Time>,
    /// The level that the check would have if it were not held.
    withheld: Option<Level>,
    /// Whether its hold was ended early, and would still last.
    is_released: bool,
}

/// The effect of one result on a check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LevelUpdate {
    /// Whether the level changed.
    pub(crate) has_changed: bool,
    /// How long the check must still pass before it leaves critical, if it is damped because it was flapping.
    pub(crate) remaining_hold: Option<Duration>,
}

/// The maximum number of falls to critical that are stored. Each fall doubles the time that a flapping check must pass,
/// so 64 falls exceed any limit for that time.
const FALLS_MAX: usize = 64;

impl LevelTracker {
    pub(crate) fn new(check: &Check) -> Self {
        Self {
            level: check.initial,
            successes_before_passing: check.successes_before_passing,
            failures_before_warning: check.failures_before_warning,
            failures_before_critical: check.failures_before_critical,
            hold_down: check.hold_down,
            successes: 0,
            failures: 0,
            fell_at: Vec::new(),
            passing_since: None,
            withheld: None,
            is_released: false,
        }
    }

    /// Creates the state of a check that already had a level: before a restart, or before it was defined again.
    pub(crate) fn with_level(check: &Check, level: Level) -> Self {
        Self { level, ..Self::new(check) }
    }

    /// The state of a check that was passing before a start: critical until its first success.
    pub(crate) fn awaiting_success(check: &Check) -> Self {
        let successes = check.successes_before_passing.saturating_sub(1);
        Self { successes, ..Self::with_level(check, Level::Critical) }
    }

    pub(crate) const fn level(&self) -> Level {
        self.level
    }

    /// Returns how long the check must still pass before it leaves critical. `None` if it is not critical, or was not
    /// flapping.
    pub(crate) fn remaining_hold(&self, now: Time) -> Option<Duration> {
        self.time_until_trusted(now).filter(|_| self.level == Level::Critical)
    }

    /// Whether the check passes, and only its hold keeps it critical.
    pub(crate) const fn is_held(&self) -> bool {
        self.withheld.is_some()
    }

    pub(crate) const fn is_released(&self) -> bool {
        self.is_released
    }

    /// Ends the hold of a check that passes. It is held again only after its next failure.
    pub(crate) const fn release(&mut self) {
        if let Some(level) = self.withheld.take() {
            self.level = level;
            self.is_released = true;
        }
    }

    fn time_until_trusted(&self, now: Time) -> Option<Duration> {
        let hold = self.required_passing_time()?;
        let well_for = self.passing_since.map_or(Duration::ZERO, |since| now.since(since));
        (well_for < hold).then(|| hold - well_for)
    }

    /// Takes the result of one run into account.
    pub(crate) fn record_result(&mut self, now: Time, result: Level) -> LevelUpdate {
        let before = self.level;
        self.forget_old_falls(now);
        self.withheld = None;
        if result == Level::Critical {
            self.fail(now);
        } else {
            self.succeed(now, result);
        }
        self.is_released &= self.level != Level::Critical && self.time_until_trusted(now).is_some();
        LevelUpdate { has_changed: self.level != before, remaining_hold: self.remaining_hold(now) }
    }

    /// Makes the check critical because no report arrived in time. Returns whether the level changed.
    pub(crate) fn record_missing_report(&mut self, now: Time) -> bool {
        let before = self.level;
        self.fall(now);
        self.level != before
    }

    fn fail(&mut self, now: Time) {
        self.successes = 0;
        self.passing_since = None;
        self.failures = self.failures.saturating_add(1);
        if self.failures >= self.failures_before_critical {
            self.fall(now);
        } else if self.failures >= self.failures_before_warning && self.level == Level::Passing {
            self.level = Level::Warning;
        }
    }

    fn fall(&mut self, now: Time) {
        // A check that is critical already does not fall again. This includes a new check, which starts as critical.
        if self.level == Level::Critical {
            return;
        }
        self.level = Level::Critical;
        if self.hold_down.is_some() && self.fell_at.len() < FALLS_MAX {
            self.fell_at.push(now);
        }
    }

    fn forget_old_falls(&mut self, now: Time) {
        let Some(hold) = &self.hold_down else { return };
        self.fell_at.retain(|fall| now.since(*fall) < hold.within);
    }

    fn succeed(&mut self, now: Time, result: Level) {
        self.failures = 0;
        self.successes = self.successes.saturating_add(1);
        self.passing_since.get_or_insert(now);
        let is_enough = self.successes >= self.successes_before_passing;
        match self.level {
            // A change to warning needs only one result. A change from warning to passing needs enough successes.
            Level::Passing | Level::Warning => {
                if is_enough || result > self.level {
                    self.level = result;
                }
            }
            Level::Critical if is_enough && self.remaining_hold(now).is_none() => self.level = result,
            Level::Critical => self.withheld = is_enough.then_some(result),
        }
    }

    /// How long the check must pass without a failure before it leaves critical. `None` if it fell to critical too
    /// rarely to be damped.
    fn required_passing_time(&self) -> Option<Duration> {
        let hold = self.hold_down?;
        let falls = u32::try_from(self.fell_at.len()).unwrap_or(u32::MAX);
        let too_many = falls.checked_sub(hold.falls.max(1))?;
        Some(hold.first.saturating_mul(1_u32.checked_shl(too_many.min(31)).unwrap_or(u32::MAX)).min(hold.longest))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use Level::{Critical, Passing, Warning};

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    fn heard(judge: &mut LevelTracker, results: &[Level]) -> Vec<Level> {
        let hear = |(n, result): (usize, &Level)| {
            judge.record_result(at(n as u64), *result);
            judge.level()
        };
        results.iter().enumerate().map(hear).collect()
    }

    #[test]
    fn a_check_starts_critical_and_changes_with_one_result() {
        let mut judge = LevelTracker::new(&Check::tcp("h:1"));
        assert_eq!(judge.level(), Critical);
        assert_eq!(
            heard(&mut judge, &[Passing, Critical, Passing, Warning, Passing]),
            [Passing, Critical, Passing, Warning, Passing]
        );
    }

    #[test]
    fn thresholds_are_results_in_a_row_both_ways() {
        let check = Check {
            successes_before_passing: 2,
            failures_before_warning: 2,
            failures_before_critical: 3,
            ..Check::tcp("h:1")
        };
        let mut judge = LevelTracker::new(&check);
        let results = [Passing, Passing, Critical, Critical, Passing, Passing, Critical, Critical, Critical, Passing];
        let levels = [Critical, Passing, Passing, Warning, Warning, Passing, Passing, Warning, Critical, Critical];
        assert_eq!(heard(&mut judge, &results), levels);
    }

    #[test]
    fn a_flapping_check_is_held_down_twice_as_long_each_time() {
        let hold = HoldDown {
            falls: 2,
            within: Duration::from_secs(1_000),
            first: Duration::from_secs(10),
            longest: Duration::from_secs(15),
        };
        let mut judge = LevelTracker::new(&Check { hold_down: Some(hold), ..Check::tcp("h:1") });
        for (second, result) in [(0, Passing), (1, Critical), (2, Passing), (3, Critical)] {
            assert!(judge.record_result(at(second), result).has_changed);
        }
        assert_eq!(judge.record_result(at(4), Passing).remaining_hold, Some(Duration::from_secs(10)));
        assert_eq!(judge.record_result(at(13), Passing).remaining_hold, Some(Duration::from_secs(1)));
        // A failure while the check is damped restarts the time that it must pass.
        judge.record_result(at(14), Critical);
        assert_eq!(judge.record_result(at(15), Passing).remaining_hold, Some(Duration::from_secs(10)));
        assert!(judge.record_result(at(25), Passing).has_changed);
        judge.record_result(at(26), Critical);
        assert_eq!(
            judge.record_result(at(27), Passing).remaining_hold,
            Some(Duration::from_secs(15)),
            "20 s, but 15 is the longest"
        );
        // Falls count only within the period `within`.
        judge.record_result(at(42), Passing);
        assert_eq!(judge.level(), Passing);
        judge.record_result(at(2_000), Critical);
        assert!(judge.record_result(at(2_001), Passing).has_changed);
    }

    #[test]
    fn old_falls_expire_while_failures_keep_a_hold_from_ending() {
        let mut judge = LevelTracker::new(&Check::tcp("h:1"));
        let results: Vec<_> = (0..330).map(|second| if second % 20 == 1 { Critical } else { Passing }).collect();
        let levels = heard(&mut judge, &results);
        assert!(levels[41..302].iter().all(|level| *level == Critical));
        assert_eq!(levels[302], Passing);
    }

    #[test]
    fn falls_that_are_remembered_are_limited() {
        let hold = HoldDown { first: Duration::from_nanos(1), longest: Duration::from_nanos(1), ..HoldDown::default() };
        let mut judge = LevelTracker::new(&Check { hold_down: Some(hold), ..Check::tcp("h:1") });
        for n in 0..1_000_000 {
            judge.record_result(Time::from_nanos(2 * n), if n % 3 == 0 { Critical } else { Passing });
        }
        assert_eq!(judge.fell_at.len(), FALLS_MAX);
    }

    proptest! {
        #[test]
        fn a_service_that_keeps_passing_is_passing_in_the_end(results in proptest::collection::vec(0..3_u8, 0..200)) {
            let mut judge = LevelTracker::new(&Check::tcp("h:1"));
            let level = |n: u8| [Passing, Warning, Critical][usize::from(n)];
            for (second, result) in results.iter().enumerate() {
                judge.record_result(at(second as u64), level(*result));
            }
            for second in 0..=700 {
                judge.record_result(at(200 + second), Passing);
            }
            prop_assert_eq!(judge.level(), Passing);
        }
    }
}
