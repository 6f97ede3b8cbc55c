//! A thread of a simulated host: a tokio runtime whose clock is paused, and which runs one tick at a time.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::runtime::{Builder, Runtime};
use tokio::time::{Instant, advance, sleep_until};

use super::TICK;
use super::current::{self, OnHost};
use super::panics::HostPanics;

/// How long a thread that ends waits, in real time, for blocking work that its destructors have begun.
const BLOCKING_WORK_ENDS_WITHIN: Duration = Duration::from_secs(1);

/// What is left to do once the runtime of a thread has ended.
pub(super) type ThreadEnd = Box<dyn FnOnce()>;

/// A future that need not be `Send`. If it returns something, its thread ends.
pub(super) type MainFuture = Pin<Box<dyn Future<Output = Option<ThreadEnd>>>>;

pub(super) fn main_future(main: impl Future<Output: FnOnce() + 'static> + 'static) -> MainFuture {
    Box::pin(async { Some(Box::new(main.await) as ThreadEnd) })
}

pub(super) struct SimulatedThread {
    /// It has no driver for I/O, so tokio panics before a real socket carries any data.
    runtime: Runtime,
    /// The set polls only those that were woken.
    futures: FuturesUnordered<MainFuture>,
    /// How far the thread has run, in simulated time and by the clock of its runtime.
    reached: (Duration, Instant),
}

impl SimulatedThread {
    #[cfg_attr(not(tokio_unstable), expect(unused_variables, reason = "only an unstable function takes a seed"))]
    pub(super) fn new(main: MainFuture, seed: u64, panics: HostPanics) -> Self {
        let mut builder = Builder::new_current_thread();
        builder.on_thread_start(move || panics.collect());
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
        let runtime = builder.enable_time().start_paused(true).build().expect("it needs nothing of the system");
        let began = {
            let _entered = runtime.enter();
            Instant::now()
        };
        Self { runtime, futures: FuturesUnordered::from_iter([main]), reached: (current::now(), began) }
    }

    pub(super) fn add(&self, future: MainFuture) {
        self.futures.push(future);
    }

    /// Runs the current tick. Returns something if the thread has ended.
    pub(super) fn run_tick(&mut self, host: &OnHost) -> Option<ThreadEnd> {
        let now = current::now();
        let missed = now - self.reached.0;
        let began = self.reached.1 + missed;
        self.reached = (now + TICK, began + TICK);
        host.follow_runtime(Some(began));
        let end = self.runtime.block_on(async {
            // After a pause, the clock jumps. A sleep would instead run the timers of the pause one by one.
            if !missed.is_zero() {
                advance(missed).await;
            }
            let mut tick_ends = pin!(sleep_until(began + TICK));
            poll_fn(|context| {
                while let Poll::Ready(Some(result)) = self.futures.poll_next_unpin(context) {
                    if result.is_some() {
                        return Poll::Ready(result);
                    }
                }
                tick_ends.as_mut().poll(context).map(|()| None)
            })
            .await
        });
        host.follow_runtime(None);
        end
    }

    /// Drops all futures and tasks of the thread.
    pub(super) fn end(self) {
        let entered = self.runtime.enter();
        drop(self.futures);
        drop(entered);
        self.runtime.shutdown_timeout(BLOCKING_WORK_ENDS_WITHIN);
    }
}
