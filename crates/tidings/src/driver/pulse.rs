//! Shows other threads whether the member's loop stands still. The loop notes when it will run next, so watching it
//! costs no timer.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::host::clock::MemberClock;
use tidings_core::time::Time;

/// A loop that is this late stands still. The other members have long dropped the member's instances by then.
const STANDS_STILL_AFTER: Duration = Duration::from_secs(3);

const NEVER: u64 = u64::MAX;

/// Tells whether the loop of a member stands still. It does not keep the member running.
#[derive(Clone, Debug)]
pub struct LoopPulse {
    clock: MemberClock,
    /// When the loop should run, in milliseconds of `clock`.
    due_ms: Arc<AtomicU64>,
}

impl LoopPulse {
    pub(super) fn new(clock: MemberClock) -> Self {
        Self { clock, due_ms: Arc::new(AtomicU64::new(NEVER)) }
    }

    /// For how long the loop has stood still. `None` if it runs, or if the member has stopped.
    pub fn standstill(&self) -> Option<Duration> {
        let late = millis(self.clock.now()).checked_sub(self.due_ms.load(Ordering::Relaxed))?;
        Some(Duration::from_millis(late)).filter(|late| *late >= STANDS_STILL_AFTER)
    }

    /// Notes when the loop should run next.
    pub(super) fn expect_at(&self, due: Option<Time>) {
        self.due_ms.store(due.map_or(NEVER, millis), Ordering::Relaxed);
    }
}

fn millis(time: Time) -> u64 {
    u64::try_from(time.since(Time::ZERO).as_millis()).unwrap_or(NEVER)
}
