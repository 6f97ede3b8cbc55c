//! Keeps an agent unready after its start until its checks have run. Otherwise a rolling restart would go on while the
//! instances of this agent still get no calls.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::LocalServices;

/// Enough for a run that ends with the default timeout.
const FIRST_RESULTS_WITHIN: Duration = Duration::from_secs(10);

const FIRST_RESULTS_LOOK_EVERY: Duration = Duration::from_millis(50);

impl LocalServices {
    /// From now on the agent is not ready until each of its checks has run once, or for at most 10 s.
    #[doc(hidden)]
    pub fn await_first_results(&self) {
        let (weak, signals) = (Arc::downgrade(&self.shared), Arc::clone(&self.shared.signals));
        let is_awaited = move || weak.upgrade().is_some_and(|all| all.with(|writes| writes.awaits_first_results()));
        if !is_awaited() {
            return;
        }
        signals.awaits_first_results.send_replace(true);
        tokio::spawn(async move {
            let deadline = Instant::now() + FIRST_RESULTS_WITHIN;
            let mut is_last_look = false;
            // The pause after the last result lets it be published.
            while !is_last_look {
                is_last_look = deadline <= Instant::now() || !is_awaited();
                sleep(FIRST_RESULTS_LOOK_EVERY).await;
            }
            signals.awaits_first_results.send_replace(false);
        });
    }

    /// Whether the agent still [waits](Self::await_first_results) for them.
    #[doc(hidden)]
    pub fn first_results_awaited(&self) -> watch::Receiver<bool> {
        self.shared.signals.awaits_first_results.subscribe()
    }
}
