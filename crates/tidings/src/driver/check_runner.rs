//! Runs the health check that a program has supplied for an instance. The check itself runs in the program's runtime,
//! and its timers run on the member's thread.

use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::{JoinError, JoinHandle};
use tokio::time::{sleep, timeout};

use super::WatchedLoop;
use super::command::DriverCommand;
use super::handle::WeakDriverHandle;
use crate::host::panics::panic_text;
use tidings_core::records::Key;

/// The timeout is counted in this many steps. So a pause of the whole process uses up one step, however long it lasts.
const TIMEOUT_STEPS: u32 = 10;

/// The result of one run of a check. The error says why it failed.
pub(crate) type HealthCheckResult = Result<(), String>;

/// Begins one run of a check.
pub(crate) type CheckFn = Arc<dyn Fn() -> Pin<Box<dyn Future<Output = HealthCheckResult> + Send>> + Send + Sync>;

/// A check of one instance, with all that is needed to run it.
pub(crate) struct CheckRunner {
    pub(crate) key: Key,
    /// Tells the results of this check from those of a check that it has replaced.
    pub(crate) serial: u64,
    pub(crate) check: CheckFn,
    pub(crate) every: Duration,
    pub(crate) timeout: Duration,
    /// The program's tokio runtime, if it has one.
    pub(crate) program: Option<Handle>,
    pub(crate) member: WeakDriverHandle,
}

impl CheckRunner {
    /// Repeats the check until this future is dropped. `watched` is the runtime that the watchdog watches.
    pub(super) async fn run(self, watched: Option<WatchedLoop>) {
        loop {
            let (cancel, is_cancelled) = oneshot::channel();
            let mut task = self.begin(is_cancelled);
            let outcome = self.wait(&mut task, watched.as_ref()).await;
            drop(cancel);
            let is_late = outcome.is_none();
            self.report(outcome.unwrap_or_else(|| Err(format!("it did not end within {:?}", self.timeout))));
            if is_late {
                // A check that blocks its thread cannot be cancelled. Further runs would block further threads.
                let _ = task.await;
            }
            sleep(self.every).await;
        }
    }

    /// Starts one run. Dropping the sender of `is_cancelled` ends it.
    fn begin(&self, is_cancelled: oneshot::Receiver<()>) -> JoinHandle<HealthCheckResult> {
        let check = Arc::clone(&self.check);
        let run = async move {
            tokio::select! {
                biased;
                _ = is_cancelled => Err("it was cancelled".to_owned()),
                outcome = async { check().await } => outcome,
            }
        };
        match &self.program {
            Some(program) => program.spawn(run),
            // The check gets another thread, because the member must go on if the check blocks.
            None => tokio::task::spawn_blocking(move || Handle::current().block_on(run)),
        }
    }

    /// Waits for the result of a run; `None` if it takes too long.
    async fn wait(
        &self,
        task: &mut JoinHandle<HealthCheckResult>,
        watched: Option<&WatchedLoop>,
    ) -> Option<HealthCheckResult> {
        for _ in 0..TIMEOUT_STEPS {
            if let Ok(ended) = timeout(self.timeout / TIMEOUT_STEPS, &mut *task).await {
                return Some(ended.unwrap_or_else(|error| Err(failure_text(error))));
            }
            // The time in which the runtime stands still is left to the watchdog. Otherwise the checks of overloaded
            // instances would all fail, and empty their service.
            if let Some(watched) = watched {
                let _ = watched.probe().await;
            }
        }
        None
    }

    fn report(&self, outcome: HealthCheckResult) {
        if let Some(member) = self.member.upgrade() {
            // Sending fails only if the member has stopped.
            let _ = member.send(DriverCommand::Checked { key: self.key.clone(), check: self.serial, outcome });
        }
    }
}

impl fmt::Debug for CheckRunner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CheckRunner").field("key", &self.key).finish_non_exhaustive()
    }
}

fn failure_text(error: JoinError) -> String {
    match error.try_into_panic() {
        Ok(panic) => format!("it panicked: {}", panic_text(&*panic)),
        Err(_) => "its runtime was shut down".to_owned(),
    }
}
