//! Handles panics in the tasks of a member. Otherwise tokio would store a panic in a handle that is never read, and the
//! member would go on without the task.

use std::any::Any;
use std::fmt;
use std::future::{Future, poll_fn};
use std::panic::{AssertUnwindSafe, RefUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;

use crate::NODE_LOG;

/// Catches and counts the panics in the tasks of one member. Clones belong to the same member.
#[derive(Clone)]
pub struct Panics {
    stop_member: Arc<StopMember>,
    count: Arc<AtomicU64>,
}

/// Stops the member, given what the task does and the message of its panic. It must not keep the member running.
type StopMember = dyn Fn(&'static str, Arc<str>) + Send + Sync + RefUnwindSafe;

impl fmt::Debug for Panics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Panics").field("count", &self.count).finish_non_exhaustive()
    }
}

impl Panics {
    pub(crate) fn new(stop_member: Arc<StopMember>) -> Self {
        Self { stop_member, count: Arc::default() }
    }

    /// Runs a task that the member cannot do without. If it panics, the member stops with an error that names the task,
    /// so that a service manager can restart it.
    pub async fn fatal(self, does: &'static str, task: impl Future<Output = ()>) {
        self.stop_on_panic(does, catch_panic(task).await);
    }

    /// Like [`fatal`](Self::fatal), for work that has a thread of its own.
    pub(crate) fn fatal_thread(&self, does: &'static str, run: impl FnOnce()) {
        self.stop_on_panic(does, catch_unwind(AssertUnwindSafe(run)));
    }

    /// Runs a task that serves one connection, request or check. If it panics, this is logged and counted, nothing else
    /// ends, and the result is `None`.
    pub async fn contained<T>(self, does: &'static str, task: impl Future<Output = T>) -> Option<T> {
        catch_panic(task).await.map_err(|panic| self.note(does, &*panic)).ok()
    }

    /// Returns how many tasks have panicked.
    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    fn stop_on_panic(&self, does: &'static str, result: std::thread::Result<()>) {
        let Err(panic) = result else { return };
        (self.stop_member)(does, self.note(does, &*panic));
    }

    fn note(&self, does: &'static str, panic: &(dyn Any + Send)) -> Arc<str> {
        self.count.fetch_add(1, Ordering::Relaxed);
        let error = panic_text(panic);
        tracing::error!(target: NODE_LOG, "bug: the task that {does} panicked: {error}");
        error
    }

    /// A value that belongs to no member, for tests.
    pub fn without_member() -> Self {
        Self::new(Arc::new(|_, _| {}))
    }
}

/// Runs a future until it completes or panics. After a panic it is never polled again, so a state that it left half
/// changed is not used.
pub(crate) async fn catch_panic<F: Future>(future: F) -> std::thread::Result<F::Output> {
    let mut future = pin!(future);
    poll_fn(|context| match catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(context))) {
        Ok(poll) => poll.map(Ok),
        Err(panic) => Poll::Ready(Err(panic)),
    })
    .await
}

/// The message of a panic.
pub(crate) fn panic_text(panic: &(dyn Any + Send)) -> Arc<str> {
    let text = panic.downcast_ref::<&str>().copied();
    let text = text.or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    Arc::from(text.unwrap_or("no message"))
}
