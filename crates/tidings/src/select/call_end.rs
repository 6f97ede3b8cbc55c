//! How the last calls to one instance have ended, and how long they took.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use super::hang::COMPARE_EVERY;
use super::outcome::Outcome;
use tidings_core::time::Time;

/// How many calls are kept for each instance.
const KEPT: usize = 32;

/// How a call has failed. Logs, metrics and the callers' view use the same words.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailureKind {
    /// No connection was made, or no answer came, for half a second or more.
    TimedOut,
    /// The connection failed sooner.
    Refused,
    /// The connection ended sooner, without an answer.
    BrokenOff,
    /// The answer had an HTTP status from 500 on.
    Status5xx,
    /// The program has reported [`Outcome::TurnedAway`], and nothing more is known.
    TurnedAway,
    /// The same for [`Outcome::Failed`].
    Failed,
}

impl FailureKind {
    pub(super) const ALL: [Self; 6] =
        [Self::TimedOut, Self::Refused, Self::BrokenOff, Self::Status5xx, Self::TurnedAway, Self::Failed];

    /// The word in the API, in metrics and in the log.
    pub const fn label(self) -> &'static str {
        match self {
            Self::TimedOut => "timed_out",
            Self::Refused => "refused",
            Self::BrokenOff => "broken_off",
            Self::Status5xx => "status_5xx",
            Self::TurnedAway => "turned_away",
            Self::Failed => "failed",
        }
    }

    /// `noted` is what the client knows beyond the outcome. Client libraries do not agree on what a timeout is, so the
    /// wait decides that.
    pub(super) fn classify(outcome: Outcome, noted: Option<Self>, wait: Duration) -> Self {
        match (outcome, noted) {
            (Outcome::Refused, _) | (_, Some(Self::BrokenOff)) if wait >= COMPARE_EVERY => Self::TimedOut,
            (Outcome::Refused, _) => Self::Refused,
            (_, Some(noted)) => noted,
            (Outcome::TurnedAway, None) => Self::TurnedAway,
            (_, None) => Self::Failed,
        }
    }

    /// 0 stands for no failure.
    pub(super) const fn code(self) -> u8 {
        self as u8 + 1
    }

    pub(super) fn from_code(code: u8) -> Option<Self> {
        Self::ALL.get(usize::from(code.checked_sub(1)?)).copied()
    }
}

/// One call that has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct CallEnd {
    pub(super) at: Time,
    pub(super) took: Duration,
    pub(super) failure: Option<FailureKind>,
}

impl CallEnd {
    /// The time has 36 bits, in steps of 17 ms. That is enough for 36 years.
    const TIME_STEP_BITS: u32 = 24;
    /// The latency has steps of 4 µs, up to 137 s.
    const TOOK_STEP_BITS: u32 = 12;
    const TOOK_BITS: u32 = 25;
    const TOOK_MAX: u64 = (1 << Self::TOOK_BITS) - 1;
    const KIND_BITS: u32 = 3;

    fn unpack(bits: u64) -> Self {
        Self {
            at: Time::from_nanos(bits >> (Self::TOOK_BITS + Self::KIND_BITS) << Self::TIME_STEP_BITS),
            took: Duration::from_nanos((bits >> Self::KIND_BITS & Self::TOOK_MAX) << Self::TOOK_STEP_BITS),
            failure: FailureKind::from_code((bits % (1 << Self::KIND_BITS)) as u8),
        }
    }
}

/// A ring of packed [`CallEnd`]s, so that a call costs one store. An empty place is 0.
#[derive(Default, Debug)]
pub(super) struct LastCalls([AtomicU64; KEPT]);

impl LastCalls {
    /// `number` counts the calls that have ended. Of two calls that end at the same moment, one may be lost.
    pub(super) fn record(&self, number: u64, started: Time, now: Time, failure: Option<FailureKind>) {
        let took = now.as_nanos().saturating_sub(started.as_nanos()) >> CallEnd::TOOK_STEP_BITS;
        let times =
            (now.as_nanos() >> CallEnd::TIME_STEP_BITS) << CallEnd::TOOK_BITS | took.clamp(1, CallEnd::TOOK_MAX);
        let bits = times << CallEnd::KIND_BITS | u64::from(failure.map_or(0, FailureKind::code));
        self.0[number as usize % KEPT].store(bits, Relaxed);
    }

    /// The calls in no particular order.
    pub(super) fn iter(&self) -> impl Iterator<Item = CallEnd> {
        self.0.iter().map(|bits| bits.load(Relaxed)).filter(|bits| *bits != 0).map(CallEnd::unpack)
    }
}
