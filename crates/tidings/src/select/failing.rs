//! Tells which instances keep failing. Calls that only prefer such an instance go to others.
//!
//! Ejection cannot decide this: it is limited to a part of the instances, and finds a hang only beside faster ones.

use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use super::Ejection;
use super::hang::{COMPARE_EVERY, CallWait, MUCH_FASTER};
use tidings_core::time::Time;

/// The recent failures of one instance. Every call reads this.
#[derive(Default, Debug)]
pub(super) struct FailureScore {
    /// Each failure adds one, up to [`Ejection::failures`], and each success takes one away.
    excess: AtomicU16,
    /// How many waits, one after the other, the instance has left without an answer.
    unanswered: AtomicU16,
    has_succeeded: AtomicBool,
}

fn limit(settings: &Ejection) -> u16 {
    u16::try_from(settings.failures).unwrap_or(u16::MAX)
}

impl FailureScore {
    pub(super) fn is_failing(&self, settings: &Ejection) -> bool {
        let excess = self.excess.load(Relaxed);
        excess > 0 && excess >= limit(settings)
    }

    pub(super) fn is_clean(&self) -> bool {
        self.excess.load(Relaxed) == 0 && self.unanswered.load(Relaxed) == 0 && self.has_succeeded.load(Relaxed)
    }

    pub(super) fn note_success(&self) {
        self.has_succeeded.store(true, Relaxed);
        self.unanswered.store(0, Relaxed);
        let _ = self.excess.try_update(Relaxed, Relaxed, |excess| excess.checked_sub(1));
    }

    pub(super) fn note_failure(&self, settings: &Ejection) {
        self.unanswered.store(0, Relaxed);
        let _ = self.excess.try_update(Relaxed, Relaxed, |excess| (excess < limit(settings)).then(|| excess + 1));
    }

    /// An instance hangs if it answers nothing for much longer than it used to take. `hangs_at` is where this keeps the
    /// end of that time.
    pub(super) fn note_wait(&self, wait: CallWait, latency: f64, hangs_at: &AtomicU64, settings: &Ejection) {
        let has_succeeded = self.has_succeeded.load(Relaxed);
        // A program that reports no outcomes drops each pick, and that shows no hang.
        if !has_succeeded && wait.now.since(wait.started) < COMPARE_EVERY {
            return;
        }
        let waits = self.unanswered.load(Relaxed).saturating_add(1);
        self.unanswered.store(waits, Relaxed);
        if waits == 1 {
            let usual = Duration::from_nanos((latency * MUCH_FASTER) as u64);
            let allowed = if has_succeeded { usual } else { settings.interval };
            hangs_at.store((wait.started + allowed).as_nanos(), Relaxed);
        }
        if waits >= limit(settings) && wait.now.as_nanos() >= hangs_at.load(Relaxed) {
            self.excess.store(limit(settings), Relaxed);
        }
    }
}

/// The keys whose calls have failed at one instance lately, as one of 64 bits each.
#[derive(Default, Debug)]
pub(super) struct FailedKeys(AtomicU64);

impl FailedKeys {
    /// Notes a failure of a call with this key, and returns whether it says something new about the instance. A key
    /// that fails again may itself be bad, unless many others fail too.
    pub(super) fn is_news(&self, key: Option<u64>, settings: &Ejection) -> bool {
        let Some(bit) = key.map(|key| 1 << (key % 64)) else { return true };
        self.0.fetch_or(bit, Relaxed) & bit == 0 || self.are_many(settings)
    }

    pub(super) fn are_many(&self, settings: &Ejection) -> bool {
        self.0.load(Relaxed).count_ones() >= settings.failures.clamp(2, 64)
    }

    pub(super) fn clear(&self) {
        self.0.store(0, Relaxed);
    }
}

/// Lets a call through to failing instances now and then, to learn whether they work again. The pause between two such
/// calls doubles from [`Ejection::early_probe_after`] up to [`Ejection::interval`].
#[derive(Default, Debug)]
pub(super) struct ProbeTurns {
    next: AtomicU64,
    last: AtomicU64,
    pause: AtomicU64,
}

impl ProbeTurns {
    pub(super) fn take(&self, now: Time, settings: &Ejection) -> bool {
        let next = self.next.load(Relaxed);
        if now.as_nanos() < next {
            return false;
        }
        let is_new_fault = now.since(Time::from_nanos(self.last.load(Relaxed))) > settings.interval.saturating_mul(2);
        let doubled = Duration::from_nanos(if is_new_fault { 0 } else { self.pause.load(Relaxed) }).saturating_mul(2);
        let pause = doubled.max(settings.early_probe_after).min(settings.interval);
        let is_taken = self.next.compare_exchange(next, (now + pause).as_nanos(), Relaxed, Relaxed).is_ok();
        if is_taken {
            self.last.store(now.as_nanos(), Relaxed);
            self.pause.store(pause.as_nanos() as u64, Relaxed);
        }
        is_taken
    }

    /// One instance works again, so the next one is tried at once.
    pub(super) fn open(&self) {
        self.next.store(0, Relaxed);
    }
}
