//! Waits for a future on the calling thread.

use std::future::{Future, IntoFuture};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::Duration;

use tokio::time::Instant;

/// Waits for a future of this crate. Calls to a service need a [`ServiceClient`](super::ServiceClient).
pub fn wait<F: IntoFuture>(future: F) -> F::Output {
    let mut future = pin!(future.into_future());
    loop {
        if let Some(output) = wait_timeout(future.as_mut(), Duration::MAX) {
            return output;
        }
    }
}

/// Like [`wait`], but returns `None` after `timeout`. The future can then be waited for again.
pub fn wait_timeout<F: Future + ?Sized>(mut future: Pin<&mut F>, timeout: Duration) -> Option<F::Output> {
    assert!(!crate::host::is_simulated(), "tidings::blocking would stop the simulation: use the async API there");
    let (waker, began) = (Waker::from(Arc::new(WaitingThread(thread::current()))), Instant::now());
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return Some(output);
        }
        thread::park_timeout(timeout.checked_sub(began.elapsed())?);
    }
}

struct WaitingThread(Thread);

impl Wake for WaitingThread {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}
