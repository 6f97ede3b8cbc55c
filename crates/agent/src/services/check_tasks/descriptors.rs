//! Keeps the runs of checks within their share of the file descriptors.

use tokio::sync::{Semaphore, SemaphorePermit};

use crate::checks::CheckKind;
use crate::connections::max_check_descriptors;

/// Upper limit of the share, for a process whose file descriptors are unlimited.
const CHECK_DESCRIPTORS_MAX: u64 = 65_536;

/// A command needs pipes, and a handle of its process.
const DESCRIPTORS_PER_COMMAND: u32 = 4;

/// The file descriptors that the runs of all checks share.
#[derive(Debug)]
pub(super) struct CheckDescriptors {
    max: usize,
    all: Semaphore,
    /// Slow checks get three quarters at most, so that a server that hangs does not keep delaying the other checks.
    for_slow: Semaphore,
}

impl Default for CheckDescriptors {
    fn default() -> Self {
        let max = max_check_descriptors().min(CHECK_DESCRIPTORS_MAX) as usize;
        Self { max, all: Semaphore::new(max), for_slow: Semaphore::new(max - max / 4) }
    }
}

impl CheckDescriptors {
    /// Waits, in the order of arrival, for the descriptors of one run. Dropping the result gives them back.
    pub(super) async fn reserve(&self, kind: &CheckKind, is_slow: bool) -> [Option<SemaphorePermit<'_>>; 2] {
        let needed = match kind {
            CheckKind::Function(_) => return [None, None],
            CheckKind::Command(_) => DESCRIPTORS_PER_COMMAND,
            _ => 1,
        };
        // Only a closed semaphore gives an error, and these are never closed.
        let as_slow = if is_slow { self.for_slow.acquire_many(needed).await.ok() } else { None };
        [as_slow, self.all.acquire_many(needed).await.ok()]
    }

    /// Says why a run has to wait.
    pub(super) fn shortage(&self) -> String {
        let next = "shorten their timeouts, or raise the agent's limit (LimitNOFILE, ulimit -n)";
        format!("it waits for other checks, which share {} file descriptors; {next}", self.max)
    }
}
