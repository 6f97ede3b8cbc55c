//! The system calls of a member's UDP port, or what takes their place on a simulated host.

use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr};

use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use socket2::{Domain, Protocol, SockRef, Type};
use tokio::io::Interest;
use tokio::net::UdpSocket;

use super::icmp::{self, DatagramError};
use super::socket::retry_after_echo;
use super::source_address::send_from;
use crate::host::descriptors::NotForChildren;
#[cfg(feature = "simulation")]
use crate::simulation::udp::SimulatedPort;

/// Size of the receive buffer and of the send buffer that are requested from the kernel, in bytes. The kernel may grant
/// less. The buffers do not count as memory of this process.
const KERNEL_BUFFER_BYTES: usize = 4 << 20;

/// A datagram, or on Linux an ICMP error.
const ARRIVALS: Interest =
    if cfg!(target_os = "linux") { Interest::READABLE.add(Interest::ERROR) } else { Interest::READABLE };

/// No method but `readable` and `writable` waits; the others fail with `WouldBlock`.
#[derive(Debug)]
pub(super) enum UdpPort {
    Kernel {
        io: NotForChildren<UdpSocket>,
        state: UdpSocketState,
    },
    #[cfg(feature = "simulation")]
    Simulated(SimulatedPort),
}

impl UdpPort {
    pub(super) fn bind(addr: SocketAddr) -> io::Result<Self> {
        #[cfg(feature = "simulation")]
        if crate::host::is_simulated() {
            return SimulatedPort::bind(addr).map(Self::Simulated);
        }
        let socket = socket2::Socket::new(Domain::for_address(addr), Type::DGRAM, Some(Protocol::UDP))?;
        if addr.is_ipv6() {
            // The result is ignored: on a system without dual stack, the port still works for IPv6.
            let _ = socket.set_only_v6(!addr.ip().is_unspecified());
        }
        // The results are ignored: the system reduces a size to its limit, and a small buffer only loses more datagrams
        // in bursts.
        let _ = socket.set_recv_buffer_size(KERNEL_BUFFER_BYTES);
        let _ = socket.set_send_buffer_size(KERNEL_BUFFER_BYTES);
        socket.set_nonblocking(true)?;
        icmp::enable(&socket, addr.is_ipv6());
        socket.bind(&addr.into())?;
        let io = NotForChildren::new(UdpSocket::from_std(socket.into())?);
        let state = UdpSocketState::new((&*io).into())?;
        Ok(Self::Kernel { io, state })
    }

    pub(super) fn local_addr(&self) -> io::Result<SocketAddr> {
        match self {
            Self::Kernel { io, .. } => io.local_addr(),
            #[cfg(feature = "simulation")]
            Self::Simulated(port) => Ok(port.local),
        }
    }

    pub(super) async fn readable(&self) -> io::Result<()> {
        match self {
            Self::Kernel { io, .. } => io.ready(ARRIVALS).await.map(drop),
            #[cfg(feature = "simulation")]
            Self::Simulated(port) => {
                port.readable().await;
                Ok(())
            }
        }
    }

    pub(super) async fn writable(&self) -> io::Result<()> {
        match self {
            Self::Kernel { io, .. } => io.writable().await,
            #[cfg(feature = "simulation")]
            Self::Simulated(_) => Ok(()),
        }
    }

    /// Returns how many buffers it has filled.
    pub(super) fn receive(&self, buffers: &mut [IoSliceMut<'_>], metas: &mut [RecvMeta]) -> io::Result<usize> {
        match self {
            Self::Kernel { io, state } => io.try_io(Interest::READABLE, || state.recv((&**io).into(), buffers, metas)),
            #[cfg(feature = "simulation")]
            Self::Simulated(port) => port.receive(buffers, metas),
        }
    }

    /// Takes the next ICMP error; `None` if it does not say what it is about.
    pub(super) fn take_error(&self) -> io::Result<Option<DatagramError>> {
        match self {
            Self::Kernel { io, .. } => io.try_io(Interest::ERROR, || icmp::receive(&**io)),
            #[cfg(feature = "simulation")]
            Self::Simulated(port) => port.take_error().map(Some),
        }
    }

    /// Drops an ICMP error that the runtime may not know of yet. Returns whether there was one.
    pub(super) fn discard_error(&self) -> bool {
        match self {
            Self::Kernel { io, .. } => icmp::receive(&**io).is_ok(),
            #[cfg(feature = "simulation")]
            Self::Simulated(port) => port.take_error().is_ok(),
        }
    }

    /// tokio's `try_send_to` would drop the first datagrams of every start: it does not know that a new socket is
    /// ready until the reactor has run once.
    pub(super) fn send_to(&self, to: SocketAddr, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Kernel { io, .. } => SockRef::from(&**io).send_to(bytes, &to.into()).map(drop),
            #[cfg(feature = "simulation")]
            Self::Simulated(port) => port.send(to, bytes),
        }
    }

    pub(super) fn send_from(&self, source: IpAddr, to: SocketAddr, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Kernel { io, .. } => send_from(io, source, to, bytes),
            #[cfg(feature = "simulation")]
            Self::Simulated(port) => port.send(to, bytes),
        }
    }

    /// Sends up to [`max_segments`](Self::max_segments) datagrams of QUIC.
    pub(super) fn transmit(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        match self {
            Self::Kernel { io, state } => {
                io.try_io(Interest::WRITABLE, || retry_after_echo(|| state.try_send((&**io).into(), transmit)))
            }
            #[cfg(feature = "simulation")]
            Self::Simulated(port) => port.send(transmit.destination, transmit.contents),
        }
    }

    pub(super) fn max_segments(&self) -> usize {
        match self {
            Self::Kernel { state, .. } => state.max_gso_segments(),
            #[cfg(feature = "simulation")]
            Self::Simulated(_) => 1,
        }
    }

    pub(super) fn may_fragment(&self) -> bool {
        match self {
            Self::Kernel { state, .. } => state.may_fragment(),
            #[cfg(feature = "simulation")]
            Self::Simulated(_) => false,
        }
    }

    pub(super) fn is_send_buffer_half_full(&self) -> bool {
        match self {
            Self::Kernel { io, .. } => is_half_full(io),
            #[cfg(feature = "simulation")]
            Self::Simulated(_) => false,
        }
    }
}

/// Linux calls a UDP socket writable only while less than half of its send buffer is in use.
#[cfg(target_os = "linux")]
fn is_half_full(socket: &UdpSocket) -> bool {
    use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

    let mut polled = [PollFd::new(std::os::fd::AsFd::as_fd(socket), PollFlags::POLLOUT)];
    let is_known = poll(&mut polled, PollTimeout::ZERO).is_ok();
    is_known && polled[0].revents().is_some_and(|events| !events.contains(PollFlags::POLLOUT))
}

#[cfg(not(target_os = "linux"))]
fn is_half_full(_: &UdpSocket) -> bool {
    false
}
