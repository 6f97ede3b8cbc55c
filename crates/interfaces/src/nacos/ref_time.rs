//! The `lastRefTime` of lists. Clients ignore a list whose time is not after that of their last one, also if that came
//! from another agent or from before a restart. So the time must stay close to the clock.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::time::Instant;

use tidings::internal::unix_ms;

/// Milliseconds since the Unix epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug, serde::Serialize)]
pub(super) struct RefTime(u64);

/// The wall clock, except that it runs on if that is set back.
pub(super) struct RefClock {
    started: Instant,
    started_ms: AtomicU64,
}

impl RefClock {
    pub(super) fn new() -> Self {
        Self { started: Instant::now(), started_ms: AtomicU64::new(0) }
    }

    /// The time for the answer to a request. Take it before the hosts, so that a push of newer hosts has a later one.
    pub(super) fn for_answer(&self) -> RefTime {
        let elapsed_ms = self.started.elapsed().as_millis() as u64;
        let by_wall_clock = unix_ms().saturating_sub(elapsed_ms);
        RefTime(self.started_ms.fetch_max(by_wall_clock, Ordering::Relaxed).max(by_wall_clock) + elapsed_ms)
    }

    /// The time for a push, which is after every answer so far and after the `last` push. Take it after the hosts.
    pub(super) fn for_push(&self, last: &mut RefTime) -> RefTime {
        *last = RefTime(self.for_answer().max(*last).0 + 1);
        *last
    }
}
