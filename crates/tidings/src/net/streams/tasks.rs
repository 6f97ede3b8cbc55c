//! The tasks of streams, which all end when the streams are closed.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Instant;

use quinn::{AsyncTimer, AsyncUdpSocket, Runtime, TokioRuntime};
use tokio::runtime::Handle;
use tokio::sync::watch;

use crate::host::panics::Panics;

/// Spawns the tasks of one [`Streams`](super::Streams), including those of quinn. With quinn's own runtime, quinn's
/// tasks would continue after the streams are closed, to send a close packet on every connection.
#[derive(Debug)]
pub(super) struct StreamTasks {
    handle: Handle,
    stop: watch::Sender<bool>,
    panics: Panics,
}

impl StreamTasks {
    /// The tasks will run in the current tokio runtime.
    pub(super) fn new(panics: Panics) -> Self {
        Self { handle: Handle::current(), stop: watch::Sender::new(false), panics }
    }

    /// Ends all tasks.
    pub(super) fn stop(&self) {
        self.stop.send_replace(true);
    }

    /// Completes when the tasks must end.
    pub(super) fn stopped(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut stop = self.stop.subscribe();
        async move {
            // An error means that the sender was dropped. Then the tasks must end too.
            let _ = stop.wait_for(|is_stopped| *is_stopped).await;
        }
    }

    /// Spawns a task that the member cannot do without. If it panics, the member stops.
    pub(super) fn spawn_fatal(&self, does: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.run(self.panics.clone().fatal(does, task));
    }

    /// Spawns a task. If it panics, nothing else ends.
    pub(super) fn spawn_contained(&self, does: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        let task = self.panics.clone().contained(does, task);
        self.run(async move { task.await.unwrap_or_default() });
    }

    fn run(&self, task: impl Future<Output = ()> + Send + 'static) {
        let stopped = self.stopped();
        self.handle.spawn(async move {
            tokio::select! {
                biased;
                () = stopped => {}
                () = task => {}
            }
        });
    }
}

impl Runtime for StreamTasks {
    fn new_timer(&self, at: Instant) -> Pin<Box<dyn AsyncTimer>> {
        TokioRuntime.new_timer(at)
    }

    fn spawn(&self, task: Pin<Box<dyn Future<Output = ()> + Send>>) {
        self.spawn_contained("drives a QUIC connection", task);
    }

    fn wrap_udp_socket(&self, socket: std::net::UdpSocket) -> io::Result<Arc<dyn AsyncUdpSocket>> {
        TokioRuntime.wrap_udp_socket(socket)
    }

    fn now(&self) -> Instant {
        TokioRuntime.now()
    }
}
