//! Ends a connection whose peer has fallen silent, but not one whose peer only reads slowly.
//!
//! Linux's `TCP_USER_TIMEOUT` also counts the time for which the peer's receive window is closed (see `tcp(7)`). So the
//! option is off while the window is closed and the peer answers the kernel's probes of it. These back off to
//! one in two minutes, so a peer that vanishes after a long stall is given up only within six minutes.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::TokioIo;
use tokio::time::{Sleep, sleep};

use super::netlink::field;
use super::sock_diag;
use super::tcp::{TcpStream, kernel_socket};

/// Offsets in `inet_diag_msg`: the running timer with the number of its unanswered packets, and the queued bytes.
const TIMER_AT: usize = 2;
const SEND_QUEUE_AT: usize = 60;
const WINDOW_PROBE_TIMER: u8 = 4;

/// A connection of an HTTP client, whose task polls it for as long as it is open.
#[derive(Debug)]
pub(crate) struct SilenceLimit {
    stream: TokioIo<TcpStream>,
    limit: Duration,
    /// Set while the kernel may hold bytes to send.
    next_check: Option<Pin<Box<Sleep>>>,
}

impl SilenceLimit {
    pub(crate) fn new(stream: TokioIo<TcpStream>, limit: Duration) -> Self {
        if let Some(socket) = kernel_socket(stream.inner()) {
            let _ = socket.set_tcp_user_timeout(Some(limit));
        }
        Self { stream, limit, next_check: None }
    }

    fn poll_checks(&mut self, context: &mut Context<'_>) -> Poll<()> {
        while let Some(timer) = &mut self.next_check {
            ready!(timer.as_mut().poll(context));
            self.next_check = None;
            if self.adjust_timeout().is_some_and(|queued_bytes| queued_bytes > 0) {
                self.plan_check();
            }
        }
        Poll::Ready(())
    }

    fn plan_check(&mut self) {
        self.next_check.get_or_insert_with(|| Box::pin(sleep(self.limit / 4)));
    }

    /// Returns the bytes that the peer has not acknowledged. If the kernel does not say, the timeout is on.
    fn adjust_timeout(&self) -> Option<u32> {
        let socket = kernel_socket(self.stream.inner())?;
        let local = socket.local_addr().ok()?.as_socket()?;
        let peer = socket.peer_addr().ok()?.as_socket()?;
        let state = sock_diag::connection(local, peer).unwrap_or_default();
        // One probe may be on its way.
        let is_slow_reader = matches!(field(&state, TIMER_AT), Some([WINDOW_PROBE_TIMER, 0 | 1]));
        socket.set_tcp_user_timeout((!is_slow_reader).then_some(self.limit)).ok()?;
        field(&state, SEND_QUEUE_AT).map(u32::from_ne_bytes)
    }
}

impl Read for SilenceLimit {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: ReadBufCursor<'_>) -> Poll<io::Result<()>> {
        let _ = self.poll_checks(context);
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl Write for SilenceLimit {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, parts);
        // A check that is due must see these bytes, or it would be the last one.
        self.plan_check();
        let _ = self.poll_checks(context);
        written
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl Connection for SilenceLimit {
    fn connected(&self) -> Connected {
        self.stream.connected()
    }
}

#[cfg(test)]
mod tests {
    use tidings_test_support::polling::eventually;
    use tokio::io::AsyncWriteExt;
    use tokio::time::timeout;

    use super::*;
    use crate::host::tcp::TcpListener;

    const LIMIT: Duration = Duration::from_secs(2);

    /// More than the buffers of both sockets hold.
    const UPLOAD_BYTES: usize = 32 << 20;

    #[tokio::test]
    async fn an_upload_waits_for_a_server_that_reads_nothing() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (mut server, _) = listener.accept().await.unwrap();
        let mut client = TokioIo::new(SilenceLimit::new(TokioIo::new(stream), LIMIT));
        let early = timeout(3 * LIMIT, client.write_all(&vec![0; UPLOAD_BYTES])).await;
        assert!(early.is_err(), "the upload has ended before the server read: {early:?}");

        tokio::spawn(async move { tokio::io::copy(&mut server, &mut tokio::io::sink()).await });
        eventually("the limit for a silent server is back", async || {
            client.write_all(b"more").await.unwrap();
            kernel_socket(client.inner().stream.inner()).unwrap().tcp_user_timeout().unwrap() == Some(LIMIT)
        })
        .await;
    }
}
