//! The runtimes of the agent's servers. They are made and dropped in async code, where tokio would panic.

use std::io;
use std::ops::Deref;
use std::thread::{self, ScopedJoinHandle};

use tokio::runtime::{Builder, Runtime};

/// A runtime that does not wait for its threads when it is dropped.
#[derive(Debug)]
pub struct OwnRuntime(Option<Runtime>);

impl OwnRuntime {
    /// One with this many threads of its own.
    pub fn with_threads(name: &str, count: usize) -> io::Result<Self> {
        let build = || Builder::new_multi_thread().worker_threads(count).thread_name(name).enable_all().build();
        // If no thread can be started, tokio drops the unfinished runtime, which it allows only outside of a task.
        let built =
            thread::scope(|scope| thread::Builder::new().spawn_scoped(scope, build).map(ScopedJoinHandle::join))?;
        let runtime = built.unwrap_or_else(|_| Err(io::Error::other("the system starts no further thread")))?;
        Ok(Self(Some(runtime)))
    }

    /// One for the thread that will block on it.
    pub fn for_one_thread() -> io::Result<Self> {
        Builder::new_current_thread().enable_all().build().map(|runtime| Self(Some(runtime)))
    }
}

impl Deref for OwnRuntime {
    type Target = Runtime;

    fn deref(&self) -> &Runtime {
        self.0.as_ref().expect("only the drop takes it")
    }
}

impl Drop for OwnRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
