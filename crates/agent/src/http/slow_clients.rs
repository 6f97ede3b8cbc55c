//! Closes connections of clients that read their responses too slowly. Knows nothing of requests.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};

use super::counters::HttpCounters;
use crate::connections::ClientConnection;

/// Time within which a client must read [`WRITE_BYTES_MIN`] bytes while more data waits for it.
pub const WRITE_WAIT_MAX: Duration = Duration::from_secs(30);

/// Bytes that a client must read within [`WRITE_WAIT_MAX`] while more data waits for it: about 2 KiB per second, slower
/// than any network over which agents are used. The limit does not apply to clients that have read everything, such as
/// those that wait for a change or an event.
pub const WRITE_BYTES_MIN: u64 = 64 * 1024;

/// A stream that fails when its client reads too slowly. Otherwise a client that never finishes reading would hold its
/// connection and the data in its buffers for ever.
pub(super) struct MinimumSpeedStream<S> {
    stream: S,
    /// Counts clients that were disconnected because they read too slowly.
    counters: Arc<HttpCounters>,
    /// The deadline of the client; set while data waits to be written.
    deadline: Option<ReadDeadline>,
    /// Informed when a write has to wait, and when all data is written.
    connection: Arc<ClientConnection>,
}

/// The deadline of a client that has not read all data yet.
struct ReadDeadline {
    until: Pin<Box<Sleep>>,
    /// Bytes that the client has read since the deadline was set.
    bytes_read: u64,
}

impl<S> MinimumSpeedStream<S> {
    pub(super) fn new(stream: S, counters: Arc<HttpCounters>, connection: Arc<ClientConnection>) -> Self {
        Self { stream, counters, deadline: None, connection }
    }

    /// Passes on the result of a write. While writes have to wait, enforces the minimum reading speed.
    fn enforce_speed(
        &mut self,
        written: Poll<io::Result<usize>>,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<usize>> {
        if let Poll::Ready(result) = written {
            if let (Ok(bytes), Some(behind)) = (&result, &mut self.deadline) {
                behind.bytes_read += *bytes as u64;
            }
            return Poll::Ready(result);
        }
        if self.deadline.is_none() {
            self.connection.blocked();
        }
        let behind =
            self.deadline.get_or_insert_with(|| ReadDeadline { until: Box::pin(sleep(WRITE_WAIT_MAX)), bytes_read: 0 });
        loop {
            ready!(behind.until.as_mut().poll(context));
            if behind.bytes_read < WRITE_BYTES_MIN {
                break;
            }
            behind.bytes_read = 0;
            behind.until.as_mut().reset(Instant::now() + WRITE_WAIT_MAX);
        }
        self.counters.connections_slow.fetch_add(1, Ordering::Relaxed);
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "the client reads too slowly")))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for MinimumSpeedStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for MinimumSpeedStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.enforce_speed(written, context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, parts);
        self.enforce_speed(written, context)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    // hyper and rustls flush only when they have written all their data, so no more data waits for the client.
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.deadline = None;
        self.connection.flushed();
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
