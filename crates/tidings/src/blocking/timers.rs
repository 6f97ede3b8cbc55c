//! The timers for the retries of calls.

use std::future::{Future, poll_fn};
use std::io;
use std::pin::pin;
use std::sync::Arc;

use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

/// A thread that keeps the time for futures that run outside tokio. It ends with the last clone.
#[derive(Clone, Debug)]
pub struct Timers {
    runtime: Handle,
    _stop: Arc<oneshot::Sender<()>>,
}

impl Timers {
    /// Starts the thread.
    ///
    /// # Errors
    /// The system allows no further thread.
    pub fn start() -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_time().build()?;
        let (stop, stopped) = oneshot::channel();
        let timers = Self { runtime: runtime.handle().clone(), _stop: Arc::new(stop) };
        std::thread::Builder::new().name("tidings-timers".to_owned()).spawn(move || runtime.block_on(stopped))?;
        Ok(timers)
    }

    /// Lets a future use tokio's timers, whichever thread or event loop runs it.
    pub async fn around<F: Future>(&self, future: F) -> F::Output {
        let mut future = pin!(future);
        let with_timers = poll_fn(|context| {
            let _entered = self.runtime.enter();
            future.as_mut().poll(context)
        });
        with_timers.await
    }
}
