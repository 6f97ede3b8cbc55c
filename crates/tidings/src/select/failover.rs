//! Failover: decides whether and when a failed call is tried at another instance. It has no clock; callers pass in the
//! time.
//!
//! A call is tried again only if that does no harm: it may be made twice, or the instance certainly did nothing. Tries
//! never continue past the deadline, and they need a retry budget. The budget is needed because, when a whole service
//! fails, three tries for each call can keep it from recovering.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use super::Call;
use super::error::PickError;
use super::error::SettingError;
use super::outcome::Outcome;
use tidings_core::time::Time;

/// Settings for retries: how often, how fast and for how long a call is tried.
///
/// ```
/// use std::time::Duration;
/// use tidings::select::failover::Failover;
///
/// let failover = Failover::default().with_deadline(Duration::from_secs(2)).with_per_try(Duration::from_millis(500));
/// assert!(failover.check().is_ok());
/// ```
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Failover {
    /// Maximum number of instances that a call tries, including the first one and a hedge: 1 to [`Call::TRIES_MAX`].
    /// Default 3.
    pub tries_max: usize,
    /// Maximum time for the whole call, including waits. Default: no limit.
    ///
    /// With a deadline, a call waits while there is no instance, or while each instance refuses the connection, as with
    /// "wait for ready" in gRPC. Without a deadline it fails at once.
    pub deadline: Option<Duration>,
    /// Maximum time for one try. A try that takes longer counts as failed. Default: no limit.
    pub per_try: Option<Duration>,
    /// How long to wait between two tries.
    pub(crate) backoff: Backoff,
    /// Hedging: if there is no answer after this time, a second instance gets the same call, and the first answer wins.
    /// Applies only to calls that may be made twice. Default: never.
    pub hedge_after: Option<Duration>,
}

/// How long to wait before a try. The wait is a random part of a limit that doubles with each try. This "full jitter"
/// keeps callers that failed together from retrying together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub(crate) struct Backoff {
    /// Longest wait before the second try. After a refused connection there is no wait: that instance did nothing, and
    /// another one gets the call.
    pub first: Duration,
    /// Longest wait before any try.
    pub max: Duration,
}

impl Default for Backoff {
    fn default() -> Self {
        Self { first: Duration::from_millis(25), max: Duration::from_secs(1) }
    }
}

impl Default for Failover {
    fn default() -> Self {
        Self { tries_max: 3, deadline: None, per_try: None, backoff: Backoff::default(), hedge_after: None }
    }
}

impl Failover {
    /// Settings for a single try. Use them for calls that must never reach a second instance.
    pub fn single_try() -> Self {
        Self { tries_max: 1, ..Self::default() }
    }

    /// Sets [`tries_max`](Self::tries_max).
    #[must_use]
    pub fn with_tries_max(mut self, tries_max: usize) -> Self {
        self.tries_max = tries_max;
        self
    }

    /// Sets [`deadline`](Self::deadline).
    #[must_use]
    pub fn with_deadline(mut self, deadline: Duration) -> Self {
        self.deadline = Some(deadline);
        self
    }

    /// Sets [`per_try`](Self::per_try).
    #[must_use]
    pub fn with_per_try(mut self, per_try: Duration) -> Self {
        self.per_try = Some(per_try);
        self
    }

    /// Sets the longest wait before the second try (default 25 ms), and before any try (1 s). Each wait is a random
    /// part of a limit that doubles with each try. After a refused connection there is no wait.
    #[must_use]
    pub fn with_backoff(mut self, first: Duration, max: Duration) -> Self {
        self.backoff = Backoff { first, max };
        self
    }

    /// Sets [`hedge_after`](Self::hedge_after).
    #[must_use]
    pub fn with_hedge_after(mut self, hedge_after: Duration) -> Self {
        self.hedge_after = Some(hedge_after);
        self
    }

    /// Checks that the settings are valid.
    ///
    /// # Errors
    /// The first invalid setting, see [`SettingError`].
    pub fn check(&self) -> Result<(), SettingError> {
        if !(1..=Call::TRIES_MAX).contains(&self.tries_max) {
            return Err(SettingError::Tries { tries: self.tries_max });
        }
        let times = [("deadline", self.deadline), ("per_try", self.per_try), ("hedge_after", self.hedge_after)];
        match times.into_iter().find(|(_, time)| *time == Some(Duration::ZERO)) {
            Some((what, _)) => Err(SettingError::Zero { what }),
            None => Ok(()),
        }
    }

    /// Whether hedging is asked for, but other settings prevent it.
    pub(super) fn is_hedge_impossible(&self) -> bool {
        let Some(after) = self.hedge_after else { return false };
        self.tries_max == 1 || [self.deadline, self.per_try].into_iter().flatten().any(|limit| limit <= after)
    }

    /// Begins a call, and adds its deposit to the retry budget.
    pub(crate) fn begin(&self, call: Call, budget: &Budget, now: Time) -> Tries {
        budget.deposit(now);
        let failover = Self { deadline: call.deadline().or(self.deadline), ..*self };
        Tries { failover, call, began: now, made: 0, was_never_received: true, waits: 0 }
    }
}

/// The state of one call between its tries.
#[derive(Clone, Debug)]
pub(crate) struct Tries {
    failover: Failover,
    call: Call,
    began: Time,
    made: usize,
    /// Whether no instance has received the call yet: each one refused the connection.
    was_never_received: bool,
    /// How often the call has waited because no instance accepted it.
    waits: usize,
}

/// What to do after a try failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum RetryDecision {
    /// Wait this long, then try another instance.
    TryAfter(Duration),
    /// Return the error to the caller.
    GiveUp(NoRetryReason),
}

/// Why a call is not tried again.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NoRetryReason {
    /// The call may have had an effect, and must not be made twice.
    #[error("the call must not be made twice")]
    NotRepeatable,
    /// The call was tried as often as [`Failover::tries_max`] allows.
    #[error("the maximum number of attempts is reached")]
    Tries,
    /// The deadline has passed, or would pass before the next try.
    #[error("the deadline has passed, or would before the next try")]
    Deadline,
    /// The retry budget is used up, because too many calls were tried again.
    #[error("the retry budget is used up")]
    Budget,
    /// There was no other instance to try.
    #[error(transparent)]
    NoInstance(#[from] PickError),
}

/// Longest wait before a call looks for an instance again. The call notices a new instance with this delay at most.
const READY_WAIT_MAX: Duration = Duration::from_millis(250);

impl Tries {
    /// The call, which knows which instances were tried. Pass it to [`Picker::pick_for`](super::Picker::pick_for).
    pub(crate) fn call(&self) -> &Call {
        &self.call
    }

    /// How many tries were made.
    pub(crate) fn made(&self) -> usize {
        self.made
    }

    /// Notes that the instance with this token is being tried.
    pub(crate) fn trying(&mut self, token: u64) {
        self.call.note_tried(token);
        self.made += 1;
    }

    /// Decides what to do after a try failed with this outcome. `random` is 64 random bits.
    pub(crate) fn next(&mut self, outcome: Outcome, budget: &Budget, now: Time, random: u64) -> RetryDecision {
        self.was_never_received &= outcome == Outcome::Refused;
        if !self.call.is_idempotent() && !outcome.did_nothing() {
            return RetryDecision::GiveUp(NoRetryReason::NotRepeatable);
        }
        let wait = if self.call.tries() >= self.failover.tries_max {
            if !self.may_wait() {
                return RetryDecision::GiveUp(NoRetryReason::Tries);
            }
            self.until_ready(random)
        } else if outcome == Outcome::Refused {
            Duration::ZERO
        } else {
            self.backoff(random)
        };
        if self.time_left(now).is_some_and(|left| left <= wait) {
            return RetryDecision::GiveUp(NoRetryReason::Deadline);
        }
        // A refused connection costs no budget, because the call put no load on an instance. gRPC does the same.
        if outcome != Outcome::Refused && !budget.withdraw(now) {
            return RetryDecision::GiveUp(NoRetryReason::Budget);
        }
        RetryDecision::TryAfter(wait)
    }

    /// How long to wait before looking for an instance again, after there was none; `None` if the call fails now. After
    /// the wait, the call may also try the same instances again.
    pub(crate) fn wait_ready(&mut self, now: Time, random: u64) -> Option<Duration> {
        let left = self.time_left(now).filter(|_| self.may_wait())?;
        Some(self.until_ready(random)).filter(|wait| *wait < left)
    }

    fn may_wait(&self) -> bool {
        self.was_never_received && self.failover.deadline.is_some()
    }

    fn until_ready(&mut self, random: u64) -> Duration {
        self.call.forget_tried();
        self.waits += 1;
        self.backoff(random).min(READY_WAIT_MAX)
    }

    /// Whether to send the call to a second instance now, after [`Failover::hedge_after`] has passed without an answer.
    /// If so, this takes one try from the retry budget.
    pub(crate) fn may_hedge(&self, budget: &Budget, now: Time) -> bool {
        self.hedge_after().is_some() && self.time_left(now) != Some(Duration::ZERO) && budget.withdraw(now)
    }

    /// How long to wait for an answer before [`may_hedge`](Self::may_hedge) is called; `None` if the call cannot be
    /// hedged.
    pub(crate) fn hedge_after(&self) -> Option<Duration> {
        self.failover.hedge_after.filter(|_| self.may_repeat())
    }

    /// Whether a further instance may get the call although the present one may have received it.
    pub(super) fn may_repeat(&self) -> bool {
        self.call.is_idempotent() && self.call.tries() < self.failover.tries_max
    }

    /// Maximum time for a try that begins now: its own limit, or the time until the deadline if that is less. `None`
    /// means no limit.
    pub(crate) fn try_for(&self, now: Time) -> Option<Duration> {
        match (self.failover.per_try, self.time_left(now)) {
            (Some(per_try), Some(left)) => Some(per_try.min(left)),
            (per_try, left) => per_try.or(left),
        }
    }

    fn time_left(&self, now: Time) -> Option<Duration> {
        let deadline = self.failover.deadline?;
        Some(deadline.saturating_sub(now.since(self.began)))
    }

    fn backoff(&self, random: u64) -> Duration {
        let Backoff { first, max } = self.failover.backoff;
        let doublings = u32::try_from((self.call.tries() + self.waits).saturating_sub(1)).unwrap_or(u32::MAX).min(31);
        let most = first.saturating_mul(1 << doublings).min(max);
        most.mul_f64((random >> 11) as f64 / (1_u64 << 53) as f64)
    }
}

/// Limits how many calls are tried again, for all calls to a service together. Each call adds a part of a try. Each
/// second adds a few tries, so that a caller with few calls can also retry. This works like Finagle's retry budget.
///
/// Unused tries are limited to those of ten seconds, plus 100 that calls have added.
#[derive(Debug)]
pub struct Budget {
    /// How much each call adds to the budget, in hundredths of a try.
    per_call: u64,
    /// How much each second adds to the budget, in hundredths of a try.
    per_second: u64,
    /// How much of the budget is left, in hundredths of a try.
    balance: AtomicU64,
    limit: u64,
    /// The time up to which `per_second` has been added, in nanoseconds; 0 before the first call.
    refilled_until: AtomicU64,
    refused: AtomicU64,
}

/// Nanoseconds in a second.
const NANOS: u128 = 1_000_000_000;

/// What one try costs. The budget counts in hundredths of a try, so that a call can add one percent of a try.
const TRY_COST: u64 = 100;

/// Tries that are added each second are kept for at most this many seconds.
const KEPT_SECONDS: u64 = 10;

/// Maximum number of unused tries that are kept in addition, from those that calls have added.
const KEPT_PAID: u64 = 100;

impl Default for Budget {
    /// Allows retries for 20 percent of the calls, plus ten retries a second, as Finagle does by default.
    fn default() -> Self {
        Self::new(20, 10).expect("20 percent is within the limit")
    }
}

impl Budget {
    /// A budget of `percent` of the calls, plus `per_second` tries a second.
    ///
    /// # Errors
    /// [`SettingError::Percent`] if `percent` is above 100.
    pub fn new(percent: u32, per_second: u32) -> Result<Self, SettingError> {
        if percent > 100 {
            return Err(SettingError::Percent { what: "the retry budget", percent });
        }
        let per_second = u64::from(per_second) * TRY_COST;
        Ok(Self {
            per_call: u64::from(percent),
            per_second,
            balance: AtomicU64::new(per_second),
            limit: per_second * KEPT_SECONDS + KEPT_PAID * TRY_COST,
            refilled_until: AtomicU64::new(0),
            refused: AtomicU64::new(0),
        })
    }

    /// How many tries are left now.
    pub fn left(&self) -> u64 {
        self.balance.load(Relaxed) / TRY_COST
    }

    /// How many tries the budget has refused because nothing was left.
    pub fn refused(&self) -> u64 {
        self.refused.load(Relaxed)
    }

    fn deposit(&self, now: Time) {
        self.fill(now);
        self.add(self.per_call);
    }

    fn withdraw(&self, now: Time) -> bool {
        self.fill(now);
        let paid = self.balance.try_update(Relaxed, Relaxed, |balance| balance.checked_sub(TRY_COST)).is_ok();
        if !paid {
            self.refused.fetch_add(1, Relaxed);
        }
        paid
    }

    /// Adds the tries that are due for the time since the last addition. If two threads do this at once, only one of
    /// them adds them.
    fn fill(&self, now: Time) {
        let filled = self.refilled_until.load(Relaxed);
        if filled == 0 {
            let _ = self.refilled_until.compare_exchange(0, now.as_nanos().max(1), Relaxed, Relaxed);
            return;
        }
        let since = now.since(Time::from_nanos(filled));
        let due = since.as_nanos() * u128::from(self.per_second) / NANOS;
        if due == 0 {
            return;
        }
        // The time at which exactly `due` was reached, which may be a little before now. With the current time, each
        // addition would lose the remainder.
        let paid = filled + (due * NANOS / u128::from(self.per_second)) as u64;
        if self.refilled_until.compare_exchange(filled, paid, Relaxed, Relaxed).is_ok() {
            self.add(due.min(u128::from(self.limit)) as u64);
        }
    }

    fn add(&self, parts: u64) {
        // This never fails, because the closure always returns a balance.
        let _ = self.balance.try_update(Relaxed, Relaxed, |balance| Some((balance + parts).min(self.limit)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HALF: u64 = 1 << 63;

    fn at(millis: u64) -> Time {
        Time::from_nanos(1) + Duration::from_millis(millis)
    }

    fn tries(failover: &Failover, call: Call, budget: &Budget) -> Tries {
        let mut tries = failover.begin(call, budget, at(0));
        tries.trying(1);
        tries
    }

    #[test]
    fn what_must_not_be_made_twice_is_tried_again_only_if_nothing_was_done() {
        let budget = Budget::default();
        let mut once = tries(&Failover::default(), Call::new(), &budget);
        assert_eq!(
            once.next(Outcome::Failed, &budget, at(1), HALF),
            RetryDecision::GiveUp(NoRetryReason::NotRepeatable)
        );
        assert_eq!(once.next(Outcome::Refused, &budget, at(1), HALF), RetryDecision::TryAfter(Duration::ZERO));
        assert!(matches!(once.next(Outcome::TurnedAway, &budget, at(1), HALF), RetryDecision::TryAfter(_)));
        assert_eq!(once.hedge_after(), None);
    }

    #[test]
    fn a_deadline_gives_further_tries_only_to_a_call_that_no_instance_has_seen() {
        let budget = Budget::default();
        let patient = Failover::single_try().with_deadline(Duration::from_secs(2));
        let next = |outcome| tries(&patient, Call::new(), &budget).next(outcome, &budget, at(1), HALF);
        assert_eq!(next(Outcome::TurnedAway), RetryDecision::GiveUp(NoRetryReason::Tries));
        assert!(matches!(next(Outcome::Refused), RetryDecision::TryAfter(_)));
    }

    #[test]
    fn the_wait_doubles_up_to_its_most_and_a_random_part_of_it_is_waited() {
        let budget = Budget::default();
        let backoff = Backoff { first: Duration::from_millis(100), max: Duration::from_millis(300) };
        let failover = Failover { tries_max: 8, backoff, ..Failover::default() };
        let mut tries = tries(&failover, Call::new().idempotent(), &budget);
        for most in [100, 200, 300, 300] {
            let next = tries.next(Outcome::Failed, &budget, at(1), HALF);
            assert_eq!(next, RetryDecision::TryAfter(Duration::from_millis(most / 2)));
            tries.trying(2);
        }
        let RetryDecision::TryAfter(longest) = tries.next(Outcome::Failed, &budget, at(1), u64::MAX) else {
            panic!("it goes on")
        };
        assert!(longest <= backoff.max);
    }

    #[test]
    fn a_call_ends_at_its_tries_and_at_its_deadline() {
        let budget = Budget::default();
        let failover = Failover { deadline: Some(Duration::from_millis(100)), tries_max: 2, ..Failover::default() };
        let mut tries = tries(&failover, Call::new().idempotent(), &budget);
        assert_eq!(tries.try_for(at(40)), Some(Duration::from_millis(60)));
        assert_eq!(tries.next(Outcome::Refused, &budget, at(100), 0), RetryDecision::GiveUp(NoRetryReason::Deadline));
        // If the wait would end after the deadline, the call gives up at once.
        assert_eq!(
            tries.next(Outcome::Failed, &budget, at(80), u64::MAX),
            RetryDecision::GiveUp(NoRetryReason::Deadline)
        );
        tries.trying(2);
        assert_eq!(tries.next(Outcome::Refused, &budget, at(50), 0), RetryDecision::GiveUp(NoRetryReason::Tries));
        let per_try = Failover { per_try: Some(Duration::from_millis(10)), ..failover };
        let tries = per_try.begin(Call::new(), &budget, at(0));
        assert_eq!([at(0), at(95)].map(|now| tries.try_for(now).unwrap().as_millis()), [10, 5]);
    }

    #[test]
    fn a_service_that_fails_as_a_whole_gets_a_fifth_more_calls_and_no_more() {
        let budget = Budget::new(20, 10).unwrap();
        let mut retries = 0_u64;
        // 1,000 calls a second for 100 seconds. Every try fails.
        for call in 0..100_000 {
            let now = at(call);
            let mut tries = Failover::default().begin(Call::new().idempotent(), &budget, now);
            tries.trying(1);
            while let RetryDecision::TryAfter(_) = tries.next(Outcome::Failed, &budget, now, 0) {
                retries += 1;
                tries.trying(1);
            }
        }
        // The budget allows retries for a fifth of the calls, ten retries a second, and the ten that it has at first.
        assert!((20_900..=21_010).contains(&retries), "{retries}");
        assert!(budget.refused() > 0);
    }

    #[test]
    fn a_budget_keeps_ten_seconds_worth_and_a_hundred_tries() {
        let budget = Budget::new(0, 10).unwrap();
        budget.deposit(at(0));
        budget.deposit(at(3_600_000));
        assert_eq!(budget.left(), 200);
        let paid = Budget::new(100, 0).unwrap();
        (0..10_000).for_each(|_| paid.deposit(at(1)));
        assert_eq!(paid.left(), 100);
        // The budget adds ten tries a second, whatever the time between two calls.
        for micros in [700, 1_900, 3_300] {
            let ten = Budget::new(0, 10).unwrap();
            let calls = 100_000_000 / micros;
            let withdrawn = (0..calls).filter(|call| ten.withdraw(Time::from_nanos(1 + call * micros * 1_000))).count();
            assert!((1_005..=1_010).contains(&withdrawn), "{withdrawn} in 100 s, a call every {micros} us");
        }
        let slow = Budget::new(0, 1).unwrap();
        // The budget also grows if a caller asks it for a try every millisecond.
        let withdrawn = (0..10_000).filter(|millis| slow.withdraw(at(*millis))).count();
        assert!((10..=11).contains(&withdrawn), "{withdrawn}");
    }

    #[test]
    fn settings_that_make_no_sense_are_refused() {
        let tries = |tries_max| Failover { tries_max, ..Failover::default() }.check();
        assert_eq!(tries(0), Err(SettingError::Tries { tries: 0 }));
        assert_eq!(tries(9).unwrap_err().to_string(), "tries_max must be 1 to 8, not 9");
        let zero = Failover { per_try: Some(Duration::ZERO), ..Failover::default() };
        assert_eq!(zero.check(), Err(SettingError::Zero { what: "per_try" }));
        assert!(Budget::new(101, 0).is_err());
        assert!(Failover::single_try().check().is_ok());
    }
}
