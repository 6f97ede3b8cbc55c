//! Logs warnings about the requests of clients without repeating them, because clients repeat their requests.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use tidings_agent_runtime::http::config::HTTP_LOG;

/// Maximum number of warnings in [`WARNING_PERIOD`]. Within that time, none is repeated.
pub(super) const WARNINGS_MAX: usize = 100;
const WARNING_PERIOD: Duration = Duration::from_secs(3_600);

/// When the present period began, and the reasons that it has logged.
#[derive(Default)]
pub(super) struct WarningLog(Mutex<(Option<Instant>, BTreeSet<String>)>);

impl WarningLog {
    /// Logs `text`, unless this period has had a warning for the same reason, or too many.
    pub(super) fn warn(&self, reason: &str, text: &str) {
        // A panic of another thread leaves no half-made change, so a poisoned lock is used as it is.
        let (began, logged) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if began.is_none_or(|began| began.elapsed() >= WARNING_PERIOD) {
            *began = Some(Instant::now());
            logged.clear();
        }
        if logged.len() == WARNINGS_MAX || logged.contains(reason) {
            return;
        }
        tracing::warn!(target: HTTP_LOG, "{text}");
        logged.insert(reason.to_owned());
        if logged.len() == WARNINGS_MAX {
            tracing::warn!(target: HTTP_LOG, "further warnings about clients' requests are left out for up to an hour");
        }
    }
}

/// The beginning of a client's text, for a message.
pub(super) fn shortened(text: &str) -> String {
    text.chars().take(64).collect()
}
