//! The TCP sockets that a program names: simulated ones on a simulated host, and those of tokio anywhere else.

use std::fmt::Display;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::current::{is_killed, is_simulated, look_up};
use super::tcp::{SimulatedListener, SimulatedStream};

#[derive(Debug)]
pub(super) enum Socket<Real, Simulated> {
    Real(Real),
    Simulated(Simulated),
}

/// Listens on a simulated host, as tokio's `TcpListener` does on a real one. Outside a simulation, it is tokio's.
///
/// Give it to `axum::serve`, or to `serve_with_incoming` of tonic, which needs the feature `tonic`.
#[derive(Debug)]
pub struct TcpListener(Socket<tokio::net::TcpListener, SimulatedListener>);

impl TcpListener {
    /// Listens at an address such as `0.0.0.0:80`. Port 0 takes a free one.
    ///
    /// # Errors
    /// The port is in use, or the address is not one of this host.
    pub async fn bind(addr: impl Display) -> io::Result<Self> {
        let addr = addr.to_string();
        Ok(Self(match is_simulated() {
            true => Socket::Simulated(SimulatedListener::bind(look_up(&addr)?).await?),
            false => Socket::Real(tokio::net::TcpListener::bind(addr).await?),
        }))
    }

    /// Waits for the next connection, and returns it with the address of its other end.
    ///
    /// # Errors
    /// Only a real listener fails.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        poll_fn(|context| self.poll_accept(context)).await
    }

    pub(super) fn poll_accept(&self, context: &mut Context<'_>) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        match &self.0 {
            Socket::Real(real) => {
                real.poll_accept(context).map_ok(|(stream, from)| (TcpStream(Socket::Real(stream)), from))
            }
            Socket::Simulated(simulated) => simulated.poll_accept(context).map_ok(|stream| {
                let from = stream.peer;
                (TcpStream(Socket::Simulated(stream)), from)
            }),
        }
    }

    /// The address given to [`bind`](Self::bind), with the real port in place of port 0.
    ///
    /// # Errors
    /// Only a real listener fails.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Socket::Real(real) => real.local_addr(),
            Socket::Simulated(simulated) => Ok(simulated.local),
        }
    }
}

/// A connection between simulated hosts, for clients of other protocols. Outside a simulation, it is tokio's.
#[derive(Debug)]
pub struct TcpStream(pub(super) Socket<tokio::net::TcpStream, SimulatedStream>);

impl TcpStream {
    /// Connects to an address, or to `NAME:PORT` with the name of a simulated host. Across a cut, this hangs until the
    /// network is healed.
    ///
    /// # Errors
    /// No program listens there, or the address is outside the simulation.
    pub async fn connect(to: impl Display) -> io::Result<Self> {
        let to = to.to_string();
        Ok(Self(match is_simulated() {
            true => Socket::Simulated(SimulatedStream::connect(look_up(&to)?).await?),
            false => Socket::Real(tokio::net::TcpStream::connect(to).await?),
        }))
    }

    /// The address of this end.
    ///
    /// # Errors
    /// Only a real connection fails.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Socket::Real(real) => real.local_addr(),
            Socket::Simulated(simulated) => Ok(simulated.local),
        }
    }

    /// The address of the other end.
    ///
    /// # Errors
    /// Only a real connection fails.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Socket::Real(real) => real.peer_addr(),
            Socket::Simulated(simulated) => Ok(simulated.peer),
        }
    }

    pub(crate) async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        match &self.0 {
            Socket::Real(real) => real.peek(buffer).await,
            Socket::Simulated(simulated) => simulated.peek(buffer).await,
        }
    }

    pub(crate) fn real(&self) -> Option<&tokio::net::TcpStream> {
        if let Socket::Real(real) = &self.0 { Some(real) } else { None }
    }

    fn writing(&mut self) -> io::Result<Pin<&mut dyn AsyncWrite>> {
        match &mut self.0 {
            Socket::Real(real) => Ok(Pin::<&mut tokio::net::TcpStream>::new(real)),
            Socket::Simulated(_) if is_killed() => Err(io::ErrorKind::BrokenPipe.into()),
            Socket::Simulated(simulated) => Ok(simulated.writing()),
        }
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Socket::Real(real) => Pin::new(real).poll_read(cx, buffer),
            Socket::Simulated(simulated) => simulated.reading().poll_read(cx, buffer),
        }
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.get_mut().writing()?.poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().writing()?.poll_write_vectored(cx, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.real().is_some_and(AsyncWrite::is_write_vectored)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().writing()?.poll_shutdown(cx)
    }
}

/// A simulated socket has -1.
#[cfg(unix)]
#[doc(hidden)]
impl std::os::fd::AsRawFd for TcpListener {
    fn as_raw_fd(&self) -> i32 {
        if let Socket::Real(real) = &self.0 { real.as_raw_fd() } else { -1 }
    }
}

/// A simulated socket has -1.
#[cfg(unix)]
#[doc(hidden)]
impl std::os::fd::AsRawFd for TcpStream {
    fn as_raw_fd(&self) -> i32 {
        self.real().map_or(-1, std::os::fd::AsRawFd::as_raw_fd)
    }
}
