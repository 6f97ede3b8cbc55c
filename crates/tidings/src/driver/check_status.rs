//! What the program's health check of an instance has found so far.

use tokio::task::AbortHandle;

use super::check_runner::HealthCheckResult;
use crate::NODE_LOG;
use tidings_core::records::Key;
use tidings_core::secrets::without_secrets;

/// The state of a running check. Dropping it ends the check.
#[derive(Debug)]
pub(super) struct CheckStatus {
    pub(super) serial: u64,
    runner: AbortHandle,
    is_failing: bool,
}

impl CheckStatus {
    /// A check without a result. Until it has one, the findings of the check that it replaces apply.
    pub(super) fn new(serial: u64, runner: AbortHandle, replaced: Option<&Self>) -> Self {
        Self { serial, runner, is_failing: replaced.is_some_and(|old| old.is_failing) }
    }

    pub(super) fn is_failing(&self) -> bool {
        self.is_failing
    }

    /// Takes a result, and logs it if it differs from the last one.
    pub(super) fn note(&mut self, instance: &Key, outcome: &HealthCheckResult) {
        match (outcome, self.is_failing) {
            (Err(error), false) => {
                tracing::warn!(target: NODE_LOG, %instance, error = ?without_secrets(error), "the health check fails");
            }
            (Ok(()), true) => tracing::info!(target: NODE_LOG, %instance, "the health check passes again"),
            _ => {}
        }
        self.is_failing = outcome.is_err();
    }
}

impl Drop for CheckStatus {
    fn drop(&mut self) {
        self.runner.abort();
    }
}
