//! Notices that the program's runtime is blocked. [`tidings_core::own`] decides what the instances show meanwhile.
//!
//! The watchdog works in two steps, so that it never empties a service. First it only adds the metadata key
//! [`STALLED_META`], and the instances still serve. A second later, an instance becomes critical, but only while
//! another member has a passing instance without that key. Two instances that stall at the same moment have seen each
//! other's key by then, so both keep serving. The owner decides this, and not the reader: so it holds at every
//! interface, and at members that know nothing of watchdogs.

use std::fmt;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout_at};

use super::command::DriverCommand;
use crate::NODE_LOG;
use crate::host::ticks::Ticks;
use tidings_core::own::RuntimeProgress;
use tidings_core::records::Instance;

/// A metadata key that the [watchdog](crate::Builder::watchdog) adds to the instances of a program while its runtime
/// stands still.
pub const STALLED_META: &str = Instance::STALLED;

/// The watchdog counts ticks of this length, and not the time. So a pause of the whole process counts as one tick,
/// however long it lasts.
pub(super) const TICK: Duration = Duration::from_millis(500);

/// For how many ticks the runtime must stand still until the instances get [`STALLED_META`].
const STALLED_AFTER_TICKS: u32 = 6;

/// How many ticks later they may become critical. Gossip needs far less to bring the key to all members. If it needs
/// more, two instances may both become critical, and serve again as soon as they learn of each other.
const ANNOUNCED_AFTER_TICKS: u32 = 2;

/// The question whether an event loop runs; see [`Builder::watch_event_loop`](crate::Builder::watch_event_loop).
#[derive(Debug)]
#[must_use = "a probe that is dropped at once tells the watchdog that the loop has ended"]
pub struct LoopProbe(oneshot::Sender<()>);

/// The runtime or the event loop of a program, as the function that gives it a probe.
pub(crate) struct WatchedLoop(AssertUnwindSafe<Arc<dyn Fn(LoopProbe) + Send + Sync>>);

impl LoopProbe {
    /// Says that the loop runs.
    pub fn answer(self) {
        // Sending fails only if the member has stopped.
        let _ = self.0.send(());
    }
}

impl WatchedLoop {
    pub(crate) fn new(give: impl Fn(LoopProbe) + Send + Sync + 'static) -> Self {
        Self(AssertUnwindSafe(Arc::new(give)))
    }

    /// A runtime that was shut down drops the task, and so the probe.
    pub(crate) fn of_runtime(runtime: Handle) -> Self {
        Self::new(move |probe| drop(runtime.spawn(async { probe.answer() })))
    }

    /// The result completes when the loop has run, and fails if the loop has ended.
    pub(super) fn probe(&self) -> oneshot::Receiver<()> {
        let (probe, answer) = oneshot::channel();
        (self.0.0)(LoopProbe(probe));
        answer
    }
}

impl Clone for WatchedLoop {
    fn clone(&self) -> Self {
        Self(AssertUnwindSafe(Arc::clone(&self.0)))
    }
}

impl fmt::Debug for WatchedLoop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WatchedLoop").finish_non_exhaustive()
    }
}

/// Gives the program's loop a probe after each tick, and tells the driver if it is not answered. This runs on the
/// member's thread, with the member's timers. It ends with the program's loop.
pub(super) async fn watch(program: WatchedLoop, member: mpsc::WeakUnboundedSender<DriverCommand>, mut rounds: Ticks) {
    // The sender is only upgraded for a moment, because a strong one would keep the member running. Sending fails only
    // if the member has stopped, which ends this task.
    let tell = |progress| {
        if let Some(member) = member.upgrade() {
            let _ = member.send(DriverCommand::Runtime(progress));
        }
    };
    rounds.next().await;
    loop {
        let mut answer = program.probe();
        match answer.try_recv() {
            Err(TryRecvError::Closed) => break,
            Err(TryRecvError::Empty) => {}
            Ok(()) => {
                rounds.next().await;
                continue;
            }
        }
        let mut tick_ends = Instant::now() + TICK;
        // Usually the answer has come by the next round. Waiting for the answer itself would cost a wake-up.
        rounds.next().await;
        let mut ticks = 0u32;
        while timeout_at(tick_ends, &mut answer).await.is_err() {
            tick_ends = Instant::now() + TICK;
            ticks = ticks.saturating_add(1);
            if ticks == STALLED_AFTER_TICKS {
                tell(RuntimeProgress::Stalled);
            } else if ticks == STALLED_AFTER_TICKS + ANNOUNCED_AFTER_TICKS {
                tell(RuntimeProgress::StallAnnounced);
            }
        }
        if ticks >= STALLED_AFTER_TICKS {
            tell(RuntimeProgress::Running);
        }
    }
    tracing::debug!(target: NODE_LOG, "the watchdog ends: the runtime that started the member was shut down");
}

#[cfg(test)]
mod tests {
    use tokio::runtime::{Builder, Runtime};
    use tokio::time::timeout;

    use super::*;
    use crate::driver::command::DriverCommand::Runtime as Told;

    /// A runtime without timers that runs only when a test drives it.
    fn program() -> Runtime {
        Builder::new_current_thread().build().unwrap()
    }

    fn member_thread() -> Runtime {
        Builder::new_current_thread().enable_time().start_paused(true).build().unwrap()
    }

    /// Lets simulated time pass.
    async fn pass(time: Duration) {
        let _ = timeout(time, std::future::pending::<()>()).await;
    }

    /// The watchdog of a member whose loop never runs early.
    async fn watch(program: Handle, member: mpsc::WeakUnboundedSender<DriverCommand>) {
        let (tick, ticks) = mpsc::channel(1);
        tokio::spawn(async move {
            while !tick.is_closed() {
                pass(TICK).await;
                let _ = tick.try_send(());
            }
        });
        super::watch(WatchedLoop::of_runtime(program), member, Ticks(ticks)).await;
    }

    #[test]
    fn a_stall_is_told_in_two_steps_and_ends_when_the_runtime_runs() {
        let (program, member) = (program(), member_thread());
        let (commands, mut told) = mpsc::unbounded_channel();
        member.spawn(watch(program.handle().clone(), commands.downgrade()));
        let began = member.block_on(async { tokio::time::Instant::now() });
        let mut next = || {
            member.block_on(async {
                let Some(Told(progress)) = timeout(100 * TICK, told.recv()).await.unwrap() else { panic!("another") };
                (progress, began.elapsed().as_millis() / 100)
            })
        };
        assert_eq!(next(), (RuntimeProgress::Stalled, 35));
        assert_eq!(next(), (RuntimeProgress::StallAnnounced, 45));
        program.block_on(program.spawn(async {})).unwrap();
        assert_eq!(next(), (RuntimeProgress::Running, 45));
    }

    #[test]
    fn a_pause_of_the_whole_process_is_no_stall() {
        let (program, member) = (program(), member_thread());
        let (commands, mut told) = mpsc::unbounded_channel();
        member.spawn(watch(program.handle().clone(), commands.downgrade()));
        member.block_on(async {
            pass(TICK + TICK / 2).await;
            // The clock jumps while the task waits, and afterwards the member's thread runs first.
            tokio::time::advance(Duration::from_secs(3_600)).await;
            pass(2 * TICK).await;
        });
        assert!(told.try_recv().is_err());
    }

    #[test]
    fn a_runtime_that_was_shut_down_is_not_watched() {
        let gone = program().handle().clone();
        let (commands, mut told) = mpsc::unbounded_channel();
        member_thread().block_on(async { timeout(2 * TICK, watch(gone, commands.downgrade())).await }).unwrap();
        assert!(told.try_recv().is_err());
    }
}
