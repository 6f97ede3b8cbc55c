//! The least duration of a drain. Callers that poll, such as proxies that ask DNS, need it to learn of the drain.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::watch;

use super::MemberClock;
use tidings_core::time::Time;

/// The delay while the member has instances, and the cluster has an agent. Only the clients of an agent poll.
const DRAIN_DELAY_DEFAULT: Duration = Duration::from_secs(3);

/// The delay of a member. A change also applies to the drains that are waiting.
#[derive(Debug)]
pub(crate) struct DrainDelay {
    span: watch::Sender<Duration>,
    is_default: AtomicBool,
    clock: MemberClock,
}

impl DrainDelay {
    pub(super) fn new(stated: Option<Duration>, clock: MemberClock) -> Self {
        Self { span: watch::Sender::new(stated.unwrap_or_default()), is_default: stated.is_none().into(), clock }
    }

    /// Call this when a drain begins.
    pub(super) fn choose_default(&self, may_be_polled: bool) {
        if self.is_default.load(Ordering::Relaxed) {
            self.span.send_replace(if may_be_polled { DRAIN_DELAY_DEFAULT } else { Duration::ZERO });
        }
    }

    pub(crate) fn span(&self) -> Duration {
        *self.span.borrow()
    }

    pub(crate) fn set(&self, span: Duration) {
        self.is_default.store(false, Ordering::Relaxed);
        self.span.send_replace(span);
    }

    /// Waits until the delay of a drain is over, and returns when that was. A drain without any time has no delay.
    /// The caller chooses `sleep`, because the program's runtime need not have timers.
    pub(crate) async fn wait<F: Future>(&self, began: Time, timeout: Duration, sleep: impl Fn(Duration) -> F) -> Time {
        let (mut span, mut changed_at) = (self.span.subscribe(), began);
        loop {
            let end = if timeout.is_zero() { began } else { changed_at.max(began + *span.borrow_and_update()) };
            if end <= self.clock.now() {
                return end;
            }
            tokio::select! {
                _ = sleep(end.since(self.clock.now())) => return end,
                _ = span.changed() => changed_at = self.clock.now(),
            }
        }
    }
}
