//! The TCP sockets of members and clients: those of tokio, or of the simulation on a simulated host.

use std::io;
use std::net::SocketAddr;

use socket2::SockRef;
#[cfg(not(feature = "simulation"))]
pub(crate) use tokio::net::{TcpListener, TcpStream};

#[cfg(feature = "simulation")]
pub(crate) use crate::simulation::{TcpListener, TcpStream};

/// The kernel's socket; `None` for a simulated one.
pub(crate) fn kernel_socket(stream: &TcpStream) -> Option<SockRef<'_>> {
    #[cfg(feature = "simulation")]
    let stream = stream.real()?;
    Some(SockRef::from(stream))
}

/// Resolves `HOST:PORT`.
pub(crate) async fn look_up(host: &str) -> io::Result<Vec<SocketAddr>> {
    #[cfg(feature = "simulation")]
    if super::is_simulated() {
        return crate::simulation::current::look_up(host).map(|found| vec![found]);
    }
    tokio::net::lookup_host(host).await.map(Iterator::collect)
}

/// A connection that was begun, and that no task waits for.
#[derive(Debug)]
pub(crate) enum BegunConnection {
    Kernel(socket2::Socket),
    #[cfg(feature = "simulation")]
    Simulated(crate::simulation::tcp::BegunConnection),
}

impl BegunConnection {
    /// Sends the first packet, and does not wait.
    pub(crate) fn begin(to: SocketAddr) -> io::Result<Self> {
        #[cfg(feature = "simulation")]
        if super::is_simulated() {
            return Ok(Self::Simulated(crate::simulation::tcp::BegunConnection::begin(to)));
        }
        let socket = socket2::Socket::new(socket2::Domain::for_address(to), socket2::Type::STREAM, None)?;
        socket.set_nonblocking(true)?;
        // The usual result is the error "in progress". After any other error, the socket just never gets a peer.
        let _ = socket.connect(&to.into());
        Ok(Self::Kernel(socket))
    }

    pub(crate) fn is_accepted(&mut self) -> bool {
        match self {
            Self::Kernel(socket) => socket.peer_addr().is_ok(),
            #[cfg(feature = "simulation")]
            Self::Simulated(connection) => connection.is_accepted(),
        }
    }
}
