//! Results that are not there yet, and how an event loop learns that they have come.

use std::collections::BTreeSet;
use std::fmt;
use std::future::Future;
use std::io::Write as _;
use std::os::fd::{IntoRawFd as _, RawFd};
use std::os::unix::net::UnixStream;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use tidings::blocking::wait_timeout;

use crate::process::{OfProcess, lock};
use crate::{Error, ErrorKind, Value};

type Work = dyn Future<Output = Result<Value, Error>> + Send;

/// Work that goes on only while one caller polls it or waits for it.
pub struct Task(OfProcess<Mutex<Option<Pin<Box<Work>>>>>);

/// The tasks of one event loop that can go on.
pub struct Wakeups(OfProcess<Arc<WokenTasks>>);

struct WokenTasks {
    numbers: Mutex<BTreeSet<u32>>,
    /// It gets a byte when `numbers` stops being empty. So it never fills up, however long the loop stands still.
    socket: UnixStream,
}

struct TaskWaker {
    number: u32,
    woken: Arc<WokenTasks>,
}

impl Task {
    pub(crate) fn new<T: Into<Value>>(work: impl Future<Output = Result<T, Error>> + Send + 'static) -> Self {
        Self(OfProcess::new(Mutex::new(Some(Box::pin(async { work.await.map(Into::into) })))))
    }

    /// Returns the result if it is there. Otherwise `number` will come out of `wakeups` when it is time to poll again.
    ///
    /// # Errors
    /// The work has failed.
    pub fn poll(&self, wakeups: &Wakeups, number: u32) -> Result<Option<Value>, Error> {
        let waker =
            wakeups.0.with(|woken| Ok(Waker::from(Arc::new(TaskWaker { number, woken: Arc::clone(woken) }))))?;
        self.run(|work| match work.poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(result) => Some(result),
            Poll::Pending => None,
        })
    }

    /// Blocks until the result is there, or for this many seconds.
    ///
    /// # Errors
    /// The work has failed.
    pub fn wait(&self, seconds: f64) -> Result<Option<Value>, Error> {
        self.run(|work| wait_timeout(work, Duration::try_from_secs_f64(seconds).unwrap_or_default()))
    }

    /// Drops the work at once, because a garbage collector may take long.
    pub fn cancel(&self) {
        // In a forked child there is nothing to cancel.
        let _ = self.0.with(|slot| Ok(lock(slot).take().is_some()));
    }

    fn run(&self, step: impl FnOnce(Pin<&mut Work>) -> Option<Result<Value, Error>>) -> Result<Option<Value>, Error> {
        self.0.with(|slot| {
            let mut slot = lock(slot);
            let mut work = slot.take().ok_or_else(|| ErrorKind::Internal.with("bug: the task has ended already"))?;
            let result = step(work.as_mut());
            *slot = result.is_none().then_some(work);
            result.transpose()
        })
    }
}

impl fmt::Debug for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Task").finish_non_exhaustive()
    }
}

impl Wakeups {
    /// Also returns a socket, which the caller owns. Whenever it is readable, read it and then call
    /// [`take`](Self::take).
    ///
    /// # Errors
    /// The process has no descriptor left.
    pub fn new() -> Result<(Self, RawFd), Error> {
        let (socket, of_loop) = UnixStream::pair()?;
        socket.set_nonblocking(true)?;
        of_loop.set_nonblocking(true)?;
        Ok((Self(OfProcess::new(Arc::new(WokenTasks { numbers: Mutex::default(), socket }))), of_loop.into_raw_fd()))
    }

    /// The numbers of the tasks to poll.
    pub fn take(&self) -> Vec<u32> {
        self.0.with(|woken| Ok(Vec::from_iter(std::mem::take(&mut *lock(&woken.numbers))))).unwrap_or_default()
    }
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        let mut numbers = lock(&self.woken.numbers);
        let is_first = numbers.is_empty();
        numbers.insert(self.number);
        drop(numbers);
        if is_first {
            // Writing fails only if the loop has closed its end.
            let _ = (&self.woken.socket).write(&[0]);
        }
    }
}
