//! Limits the datagrams for messages and queries, in both directions. They share the socket and the thread with
//! heartbeats, and must never fill either.

use std::time::Duration;

use crate::rate_limit::TokenBucket;
use crate::time::Time;

/// Rate limit, per second, on the datagrams that a member sends. It is what the highest rate of the largest messages
/// needs at the root of the tree.
const SENT_PER_SECOND: u32 = 4_000;
/// Burst size of [`SENT_PER_SECOND`]. The default receive buffer of Linux holds about 90 full datagrams.
const SENT_AT_ONCE: u32 = 64;
/// How long a member waits at its limit. Messages that gather meanwhile travel together.
const RESUME_AFTER: Duration = Duration::from_millis(2);

/// Rate limit, per second, on the datagrams that a member reads. It drops further ones unread.
const ARRIVALS_PER_SECOND: u32 = 10_000;
/// Rate limit, per second, on the new messages that a member takes. Their signatures then need a quarter of a core.
const TAKEN_PER_SECOND: u32 = 5_000;
/// Burst size of both limits on what arrives.
const ARRIVALS_AT_ONCE: u32 = 1_000;

#[derive(Debug)]
pub(super) struct MessagingPace {
    sent: TokenBucket,
    resumes_at: Time,
    arrivals: TokenBucket,
    taken: TokenBucket,
}

impl MessagingPace {
    pub(super) fn new(now: Time) -> Self {
        Self {
            sent: TokenBucket::new(SENT_PER_SECOND, SENT_AT_ONCE, now),
            resumes_at: now,
            arrivals: TokenBucket::new(ARRIVALS_PER_SECOND, ARRIVALS_AT_ONCE, now),
            taken: TokenBucket::new(TAKEN_PER_SECOND, ARRIVALS_AT_ONCE, now),
        }
    }

    /// Whether a datagram may be sent now. If not, sending pauses until [`resumes_at`](Self::resumes_at).
    pub(super) fn may_send(&mut self, now: Time) -> bool {
        if now >= self.resumes_at && !self.sent.has_token(now) {
            self.resumes_at = now + RESUME_AFTER;
        }
        now >= self.resumes_at
    }

    pub(super) const fn resumes_at(&self) -> Time {
        self.resumes_at
    }

    pub(super) fn count_sent(&mut self, now: Time) {
        self.sent.take_with_debt(now, 1);
    }

    pub(super) fn take_arrival(&mut self, now: Time) -> bool {
        self.arrivals.take(now)
    }

    pub(super) fn take_message(&mut self, now: Time) -> bool {
        self.taken.take(now)
    }
}
