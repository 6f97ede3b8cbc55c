//! The functions of [`polling`] for tests without a runtime.

use super::polling;

/// As [`polling::poll`].
pub fn poll<T>(mut attempt: impl FnMut() -> Result<T, String>) -> T {
    block_on(polling::poll(async || attempt()))
}

/// As [`polling::eventually`].
pub fn eventually(what: &str, mut is_so: impl FnMut() -> bool) {
    block_on(polling::eventually(what, async || is_so()));
}

/// Runs a future in a runtime of its own.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime").block_on(future)
}
