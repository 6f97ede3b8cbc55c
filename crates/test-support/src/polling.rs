//! Waits for what sends no event.

use std::time::Duration;

use super::PATIENCE;

/// The pause between two attempts doubles from the first to the longest.
const PAUSE_FIRST: Duration = Duration::from_millis(1);
const PAUSE_LONGEST: Duration = Duration::from_millis(32);

/// Repeats `attempt` until it succeeds. Panics with its last error after [`PATIENCE`].
pub async fn poll<T>(attempt: impl AsyncFnMut() -> Result<T, String>) -> T {
    poll_within(PATIENCE, attempt).await
}

/// Like [`poll`], for what the product itself may take longer to do.
///
/// This is the only function of the tests that sleeps. A loop without a pause would take the processor from the work
/// that it waits for.
pub async fn poll_within<T>(patience: Duration, mut attempt: impl AsyncFnMut() -> Result<T, String>) -> T {
    let mut last_error = "the first attempt did not end".to_owned();
    let attempts = async {
        let mut pause = PAUSE_FIRST;
        loop {
            match attempt().await {
                Ok(found) => return found,
                Err(error) => last_error = error,
            }
            tokio::time::sleep(pause).await;
            pause = PAUSE_LONGEST.min(2 * pause);
        }
    };
    let found = tokio::time::timeout(patience, attempts).await;
    found.unwrap_or_else(|_| panic!("timed out after {patience:?}: {last_error}"))
}

/// Polls until `is_so` holds. `what` names the condition in the message of a timeout.
pub async fn eventually(what: &str, mut is_so: impl AsyncFnMut() -> bool) {
    poll(async || if is_so().await { Ok(()) } else { Err(format!("waited until {what}")) }).await;
}
