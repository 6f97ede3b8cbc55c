//! The instance that was picked for a call.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use super::call_end::FailureKind;
use super::candidate::Candidate;
use super::clock::Clock;
use super::eject::Admission;
use super::hang::{COMPARE_EVERY, CallWait};
use super::outcome::Outcome;
use super::tier::Choice;
use tidings_core::records::{Endpoint, Instance};
use tidings_core::time::Time;
use tidings_core::view::ServiceInstance;

/// An instance that was picked for a call. The call counts as pending until the pick is finished or dropped.
///
/// Report how the call ended with [`finish`](Self::finish). A pick that is dropped instead counts as a cancelled call.
/// The time that a pending or cancelled call has waited counts as latency, and as a failure if other instances answer
/// much faster: see [`Ejection::failures`](super::Ejection::failures). If a cancelled probe of an ejected instance is
/// no failure, the next call becomes the probe.
#[derive(Debug)]
#[must_use = "a pick that is dropped counts as a cancelled call"]
pub struct Pick {
    candidate: Arc<Candidate>,
    clock: Clock,
    started: Time,
    key: Option<u64>,
    source: TimeSource,
    is_probe: bool,
    is_hedged: bool,
    is_finished: bool,
}

/// Where the time of a pick came from. The caller's time cannot be compared with that of the picker's clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TimeSource {
    Picker,
    Caller,
}

impl Pick {
    pub(super) fn new(candidate: &Arc<Candidate>, admission: Admission, clock: Clock, choice: &Choice<'_>) -> Self {
        candidate.call_stats.begin_call();
        Self {
            candidate: Arc::clone(candidate),
            clock,
            started: choice.now,
            key: choice.call.key_hash(),
            source: choice.source,
            is_probe: admission == Admission::Probe,
            is_hedged: false,
            is_finished: false,
        }
    }

    /// The picked instance.
    pub fn instance(&self) -> &Arc<Instance> {
        &self.candidate.offered().instance
    }

    /// The picked instance and its member.
    pub fn offered(&self) -> &ServiceInstance {
        self.candidate.offered()
    }

    /// The picked instance, with the statistics of the picker's calls to it.
    pub fn candidate(&self) -> &Arc<Candidate> {
        &self.candidate
    }

    /// The address to call. If the selector asks for a named port, the address has that port.
    pub fn address(&self) -> Endpoint {
        self.candidate.address()
    }

    /// 64 bits that identify the instance: see [`Call::to`](super::Call::to).
    pub fn token(&self) -> u64 {
        self.candidate.token()
    }

    /// Whether the instance's member does not answer. The instance was picked because too few others are healthy.
    pub fn is_stale(&self) -> bool {
        self.candidate.is_stale()
    }

    /// Whether this call is a probe: it decides whether an ejected instance comes back.
    pub fn is_probe(&self) -> bool {
        self.is_probe
    }

    /// Reports that the call has ended now, and how.
    pub fn finish(self, outcome: Outcome) {
        let now = self.clock.now();
        self.finish_at(outcome, now);
    }

    /// Reports how the call ended, and when: `now` is from the same clock as the time of the pick.
    #[doc(hidden)]
    pub fn finish_at(mut self, outcome: Outcome, now: Time) {
        self.is_finished = true;
        self.candidate.ejector.record_outcome(&self.candidate, outcome, self.wait_until(now));
    }

    /// Reports that the caller gave up at the time `now`, which is from the same clock as the time of the pick. Only a
    /// pick from [`Picker::pick_at`](super::Picker::pick_at) needs this: if it is dropped, its wait is unknown.
    #[cfg(test)]
    pub(super) fn cancel_at(mut self, now: Time) {
        self.source = TimeSource::Caller;
        self.record_wait(now);
    }

    /// Marks a try that a hedge may cancel. Its wait does not count towards ejection, because the instance gets no
    /// time to answer, however well it works.
    pub(super) fn mark_hedged(&mut self) {
        self.is_hedged = true;
        self.candidate.call_stats.stop_timing_of(self.started);
    }

    fn record_wait(&self, now: Time) {
        let vitals = &self.candidate.call_stats;
        if !self.is_hedged {
            if now.since(self.started) >= COMPARE_EVERY {
                self.candidate.ejector.count_failed_call(vitals, FailureKind::TimedOut, self.wait_until(now));
            }
            self.candidate.ejector.judge_wait(vitals, self.wait_until(now));
        }
        vitals.record_wait(self.started, now);
    }

    const fn wait_until(&self, now: Time) -> CallWait {
        CallWait { started: self.started, now, key: self.key }
    }

    #[cold]
    fn record_cancelled(&self) {
        self.candidate.call_stats.stop_timing_of(self.started);
        self.candidate.ejector.record_cancelled();
        if self.source == TimeSource::Picker {
            self.record_wait(self.clock.now());
        }
    }
}

impl Drop for Pick {
    fn drop(&mut self) {
        let vitals = &self.candidate.call_stats;
        if !self.is_finished {
            self.record_cancelled();
        }
        vitals.end_call();
        if self.is_probe {
            vitals.probe_began_at.store(0, Relaxed);
        }
    }
}
