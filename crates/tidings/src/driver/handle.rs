//! Starts a driver on a thread of its own, and sends it commands.

use std::future::Future;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use super::command::DriverCommand;
use super::shared_state::SharedDriverState;
use super::{Driver, DriverConfig, DriverStartError, watchdog};
use crate::NODE_LOG;
use crate::host::panics::{Panics, catch_panic, panic_text};
use tidings_core::effect::Fatal;
use tidings_core::view::StopReason;

/// A handle to a running driver. The driver stops when the last handle is dropped.
#[derive(Clone, Debug)]
pub(crate) struct DriverHandle {
    commands: mpsc::UnboundedSender<DriverCommand>,
    shared: Arc<SharedDriverState>,
}

impl DriverHandle {
    /// Starts a driver. It runs until it leaves on command, fails, or every handle is dropped.
    pub(crate) async fn start(config: DriverConfig) -> Result<Self, DriverStartError> {
        // The queue is unbounded, because the withdrawal that a dropped registration sends must never be lost. It holds
        // at most one command for each registration and each waiting caller.
        let (commands, receiver) = mpsc::unbounded_channel();
        let (started, starting) = oneshot::channel();
        let to_ourselves = commands.downgrade();
        DriverRun { config, to_ourselves, commands: receiver, started }.spawn().map_err(DriverStartError::Thread)?;
        let shared = starting.await.unwrap_or_else(|_| {
            Err(DriverStartError::Stopped(StopReason::Panicked(Arc::from("its thread ended without an error"))))
        })?;
        Ok(Self { commands, shared })
    }

    /// The state that the driver shares. It does not keep the driver running.
    pub(crate) fn shared(&self) -> &Arc<SharedDriverState> {
        &self.shared
    }

    /// A handle that does not keep the driver running.
    pub(crate) fn downgrade(&self) -> WeakDriverHandle {
        WeakDriverHandle { commands: self.commands.downgrade(), shared: Arc::clone(&self.shared) }
    }

    /// Whether the driver is gone, also if it had no time to say so.
    #[cfg(feature = "simulation")]
    pub(crate) fn has_ended(&self) -> bool {
        self.commands.is_closed()
    }

    /// Sends a command. If the driver has stopped, returns the reason.
    pub(crate) fn send(&self, command: DriverCommand) -> Result<(), StopReason> {
        self.commands.send(command).map_err(|_| self.shared.reader.stop_reason().unwrap_or(StopReason::Left))
    }

    /// Sends the command that `command` makes, and waits for its answer. If the driver stops instead, returns the
    /// reason.
    pub(crate) async fn request<T>(
        &self,
        command: impl FnOnce(oneshot::Sender<T>) -> DriverCommand,
    ) -> Result<T, StopReason> {
        let (done, answer) = oneshot::channel();
        self.send(command(done))?;
        self.wait_for_reply(answer).await
    }

    /// Waits for the answer to a command. If the driver stops instead, returns the reason.
    pub(crate) async fn wait_for_reply<T>(&self, answer: oneshot::Receiver<T>) -> Result<T, StopReason> {
        match answer.await {
            Ok(answer) => Ok(answer),
            Err(_) => Err(self.shared.stop_reason().await),
        }
    }

    /// Completes when `span` has passed, or with the reason when the driver stops. The driver runs the timer, because
    /// the caller's runtime may have none.
    pub(crate) fn sleep(&self, span: Duration) -> impl Future<Output = Result<(), StopReason>> + use<> {
        let (done, is_over) = oneshot::channel();
        // Sending fails only if the driver has stopped. Then `is_over` fails too, and the reason is returned below.
        let _ = self.send(DriverCommand::After(span, done));
        let shared = Arc::clone(&self.shared);
        async move {
            match is_over.await {
                Ok(()) => Ok(()),
                Err(_) => Err(shared.stop_reason().await),
            }
        }
    }
}

/// A handle that does not keep the driver running.
#[derive(Debug)]
pub(crate) struct WeakDriverHandle {
    commands: mpsc::WeakUnboundedSender<DriverCommand>,
    shared: Arc<SharedDriverState>,
}

impl WeakDriverHandle {
    pub(super) fn new(commands: mpsc::WeakUnboundedSender<DriverCommand>, shared: Arc<SharedDriverState>) -> Self {
        Self { commands, shared }
    }

    /// Returns a full handle, or `None` if all full handles have been dropped.
    pub(crate) fn upgrade(&self) -> Option<DriverHandle> {
        Some(DriverHandle { commands: self.commands.upgrade()?, shared: Arc::clone(&self.shared) })
    }
}

/// A driver that is about to start.
struct DriverRun {
    config: DriverConfig,
    to_ourselves: mpsc::WeakUnboundedSender<DriverCommand>,
    commands: mpsc::UnboundedReceiver<DriverCommand>,
    started: oneshot::Sender<Result<Arc<SharedDriverState>, DriverStartError>>,
}

impl DriverRun {
    /// Runs the driver in a runtime of its own.
    fn spawn(self) -> io::Result<()> {
        #[cfg(feature = "simulation")]
        if crate::host::is_simulated() {
            crate::simulation::current::spawn_thread(self.run());
            return Ok(());
        }
        let thread = std::thread::Builder::new().name(format!("tidings {}", self.config.name));
        thread.spawn(move || self.run_on_this_thread()).map(drop)
    }

    fn run_on_this_thread(self) {
        match tokio::runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => {
                let finish = runtime.block_on(self.run());
                // This does not wait for name lookups that hang, as a plain drop of the runtime would.
                runtime.shutdown_background();
                finish();
            }
            // Sending fails only if the caller of `start` no longer waits.
            Err(error) => drop(self.started.send(Err(DriverStartError::Thread(error)))),
        }
    }

    /// Runs the driver until it has stopped. Call the result once the runtime has ended, and so the port is free. It
    /// unlocks the data directory, and tells the handles.
    async fn run(self) -> impl FnOnce() {
        let Self { config, to_ourselves, commands, started } = self;
        let (mut started, mut shared, mut close) = (Some(started), None, None);
        // After a panic the driver is dropped as a whole, and the handles are told. So no state that is half changed is
        // used.
        let end = catch_panic(Box::pin(async {
            let (canary_every, watched) = (config.canary_every, config.watched.clone());
            let panics = panics_of(to_ourselves.clone());
            let mut driver = Driver::open(config, commands, to_ourselves.clone(), panics.clone()).await?;
            if let Some(program) = watched {
                let rounds = driver.ticks.add(driver.shared.clock.now(), watchdog::TICK);
                let watch = watchdog::watch(program, to_ourselves.clone(), rounds);
                tokio::spawn(panics.clone().fatal("watches the program's runtime", watch));
            }
            tokio::spawn(panics.fatal("calls for canaries", request_canaries(canary_every, to_ourselves)));
            (shared, close) = (Some(Arc::clone(&driver.shared)), Some(driver.take_closer()));
            if let Some(started) = started.take() {
                let _ = started.send(Ok(Arc::clone(&driver.shared)));
            }
            Ok(driver.run().await)
        }))
        .await;
        let end = end.unwrap_or_else(|panic| Err(DriverStartError::Stopped(StopReason::Panicked(panic_text(&*panic)))));
        move || {
            if let Some(close) = close {
                close();
            }
            match (end, shared, started) {
                (Ok(reason) | Err(DriverStartError::Stopped(reason)), Some(shared), _) => {
                    log_end(&reason);
                    shared.publish_stop(reason);
                }
                (Err(error), _, Some(started)) => drop(started.send(Err(error))),
                _ => {}
            }
        }
    }
}

/// Sends [`DriverCommand::Canary`] in each period of `every`, until the last handle is dropped.
async fn request_canaries(every: Duration, to_ourselves: mpsc::WeakUnboundedSender<DriverCommand>) {
    if every.is_zero() {
        return;
    }
    loop {
        tokio::time::sleep(every).await;
        // The sender is only upgraded for a moment, because a strong one would keep the member running.
        let Some(commands) = to_ourselves.upgrade() else { return };
        if commands.send(DriverCommand::Canary).is_err() {
            return;
        }
    }
}

fn log_end(reason: &StopReason) {
    match reason {
        StopReason::Left | StopReason::Dropped => tracing::debug!(target: NODE_LOG, "stopped: {reason}"),
        StopReason::Fatal(Fatal::DuplicateName { .. }) => {
            tracing::error!(target: NODE_LOG, "stopped: {reason}; give this member another --name (TIDINGS_NAME)");
        }
        _ => tracing::error!(target: NODE_LOG, "stopped: {reason}"),
    }
}

/// Lets a task that panics stop the member with this command queue.
fn panics_of(member: mpsc::WeakUnboundedSender<DriverCommand>) -> Panics {
    Panics::new(Arc::new(move |does, error| {
        if let Some(member) = member.upgrade() {
            // Sending fails only if the member has stopped already.
            let _ = member.send(DriverCommand::TaskPanicked { does, error });
        }
    }))
}
