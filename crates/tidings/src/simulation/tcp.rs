//! TCP on simulated hosts. The protocol is that of turmoil-net, and this module works around its limits:
//!
//! - It takes no host once it runs, and a port stays in use while old connections linger. So all hosts share one of
//!   its kernels, in which each listener has a fresh port. There, the other end of a connection is `10.OWN.OTHER.1`,
//!   with the numbers of the two hosts.
//! - It does not acknowledge a repeated segment. So it never repeats one, and the network only delays segments.
//! - A full receive buffer stalls a connection for ever. So that buffer has no limit, and neither has the backlog.
//! - A closed socket takes data for ever. So this module resets its connection at the first data, as Linux does.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use turmoil_net::shim::tokio::net as shim;
use turmoil_net::{EnterGuard, KernelConfig, Net, Packet, TcpFlags, TcpSegment, Transport};

use super::current;
use super::network::{HostIndex, Link};

/// The address of the shared kernel.
const KERNEL: IpAddr = IpAddr::V4(Ipv4Addr::new(172, 16, 0, 1));

/// A port of the shared kernel that no listener has.
const CLOSED_PORT: u16 = 1;

/// The other end of a connection, as the shared kernel sees it.
fn alias((own, other): Link) -> IpAddr {
    IpAddr::from([10, own.0 as u8, other.0 as u8, 1])
}

fn link_of(alias: IpAddr) -> Link {
    let IpAddr::V4(alias) = alias else { unreachable!("an alias is of IPv4") };
    (HostIndex(alias.octets()[1].into()), HostIndex(alias.octets()[2].into()))
}

/// The hosts of a connection, and the own and the other port in the shared kernel.
type Connection = (Link, u16, u16);

/// The segment that resets the own end of a connection, with its link.
fn reset_of(((own, other), dst_port, src_port): Connection) -> (Link, Segment) {
    let flags = TcpFlags { rst: true, ..TcpFlags::default() };
    let reset = TcpSegment { src_port, dst_port, seq: 0, ack: 0, flags, window: 0, payload: Default::default() };
    ((other, own), Segment(reset))
}

const fn other_end(((own, other), own_port, other_port): Connection) -> Connection {
    ((other, own), other_port, own_port)
}

pub(super) struct Segment(TcpSegment);

impl Segment {
    pub(super) fn ports(&self) -> (u16, u16) {
        (self.0.src_port, self.0.dst_port)
    }
}

pub(super) struct TcpKernel {
    kernel: EnterGuard,
    /// Tells the sockets of this simulation from those of an earlier one.
    identity: Arc<()>,
    /// The address of each listener on its host, and its port in the shared kernel.
    listeners: BTreeMap<(HostIndex, u16), (SocketAddr, u16)>,
    /// The connections that end if the other side is silent.
    silence_limits: BTreeMap<Connection, Duration>,
    /// The connections whose own end is closed, while the other one is not.
    closed: BTreeSet<Connection>,
    /// The resets that have yet to be sent.
    resets: Vec<(Link, Segment)>,
    /// Whether a socket was used since the segments were last taken.
    is_used: bool,
}

impl TcpKernel {
    pub(super) fn new() -> Self {
        let config = KernelConfig::default()
            .mtu(65_000)
            .recv_buf_cap(usize::MAX)
            .default_backlog(usize::MAX)
            .retx_threshold(u32::MAX);
        let mut net = Net::with_config(config);
        net.add_host(KERNEL);
        let (listeners, silence_limits, closed, resets) = Default::default();
        Self { kernel: net.enter(), identity: Arc::new(()), listeners, silence_limits, closed, resets, is_used: false }
    }

    pub(super) fn take_segments(&mut self) -> Vec<(Link, Segment)> {
        let mut packets = Vec::new();
        if std::mem::take(&mut self.is_used) {
            self.kernel.egress_all(&mut packets);
        }
        let segments = packets.into_iter().filter_map(|packet| match packet.payload {
            Transport::Tcp(segment) => Some((link_of(packet.dst), Segment(segment))),
            Transport::Udp(_) => None,
        });
        let mut segments: Vec<_> = segments.chain(self.resets.drain(..)).collect();
        // A runtime that ends closes its sockets in an order that depends on all earlier tasks of the process.
        segments.sort_by_key(|(link, segment)| (*link, segment.ports()));
        segments
    }

    pub(super) fn deliver(&mut self, (from, to): Link, Segment(segment): Segment) {
        let connection = ((to, from), segment.dst_port, segment.src_port);
        if !segment.payload.is_empty() && self.closed.contains(&connection) {
            self.resets.push(reset_of(other_end(connection)));
            return self.reset(connection);
        }
        self.is_used = true;
        self.kernel.deliver(Packet { src: alias((to, from)), dst: KERNEL, ttl: 64, payload: Transport::Tcp(segment) });
    }

    /// Resets the own end of the connections that are silent for too long, as keepalive does.
    pub(super) fn end_silent_connections(&mut self, silence_of: impl Fn(Link) -> Option<Duration>) {
        let is_over = |((link, ..), limit): &(&Connection, &Duration)| silence_of(*link) >= Some(**limit);
        let silent: Vec<_> = self.silence_limits.iter().filter(is_over).map(|(connection, _)| *connection).collect();
        silent.into_iter().for_each(|connection| self.reset(connection));
    }

    fn reset(&mut self, connection: Connection) {
        self.silence_limits.remove(&connection);
        let (link, reset) = reset_of(connection);
        self.deliver(link, reset);
    }
}

fn with_kernel<T>(change: impl FnOnce(&mut TcpKernel) -> T) -> T {
    current::with_world(|world| change(&mut world.network.tcp))
}

/// A socket of turmoil-net, which must not be closed outside its simulation.
#[derive(Debug)]
struct KernelSocket<T> {
    socket: Option<T>,
    kernel: Weak<()>,
}

impl<T> KernelSocket<T> {
    fn new(socket: T) -> Self {
        Self { socket: Some(socket), kernel: with_kernel(|kernel| Arc::downgrade(&kernel.identity)) }
    }

    fn get(&self) -> &T {
        self.socket.as_ref().expect("it is open until it is dropped")
    }

    /// Calls `close` if the simulation of this socket still runs, and on this thread.
    fn at_home(&self, close: impl FnOnce(&mut TcpKernel)) -> bool {
        let close = |kernel: &mut TcpKernel| {
            kernel.is_used = true;
            (Arc::as_ptr(&kernel.identity) == self.kernel.as_ptr()).then(|| close(kernel))
        };
        current::try_with_world(|world| close(&mut world.network.tcp)).flatten().is_some()
    }
}

impl<T> Drop for KernelSocket<T> {
    fn drop(&mut self) {
        if !self.at_home(|_| ()) {
            std::mem::forget(self.socket.take());
        }
    }
}

#[derive(Debug)]
pub(super) struct SimulatedListener {
    pub(super) local: SocketAddr,
    host: HostIndex,
    socket: KernelSocket<shim::TcpListener>,
}

impl SimulatedListener {
    pub(super) async fn bind(wanted: SocketAddr) -> io::Result<Self> {
        let host = current::host();
        let socket = KernelSocket::new(shim::TcpListener::bind((KERNEL, 0)).await?);
        let port_in_kernel = socket.get().local_addr()?.port();
        let local = with_kernel(|kernel| {
            let local = host.address_to_bind(wanted, |port| kernel.listeners.contains_key(&(host, port)))?;
            kernel.listeners.insert((host, local.port()), (local, port_in_kernel));
            io::Result::Ok(local)
        })?;
        Ok(Self { local, host, socket })
    }

    pub(super) fn poll_accept(&self, context: &mut Context<'_>) -> Poll<io::Result<SimulatedStream>> {
        let (stream, from) = ready!(self.socket.get().poll_accept(context))?;
        let link = link_of(from.ip());
        let peer = SocketAddr::new(link.1.ip(), from.port());
        Poll::Ready(SimulatedStream::new(stream, link, Some(self.local.port()), peer))
    }
}

impl Drop for SimulatedListener {
    fn drop(&mut self) {
        self.socket.at_home(|kernel| {
            kernel.listeners.remove(&(self.host, self.local.port()));
        });
    }
}

#[derive(Debug)]
pub(super) struct SimulatedStream {
    pub(super) local: SocketAddr,
    pub(super) peer: SocketAddr,
    connection: Connection,
    socket: KernelSocket<shim::TcpStream>,
}

impl SimulatedStream {
    pub(super) async fn connect(to: SocketAddr) -> io::Result<Self> {
        let own = current::host();
        let other = own.route_to(to.ip()).ok_or_else(|| {
            io::Error::new(io::ErrorKind::NetworkUnreachable, format!("{to} is outside the simulated network"))
        })?;
        let port_of_listener = |kernel: &mut TcpKernel| {
            kernel.is_used = true;
            let is_reached = |(bound, _): &&(SocketAddr, u16)| own == other || !bound.ip().is_loopback();
            kernel.listeners.get(&(other, to.port())).filter(is_reached).map_or(CLOSED_PORT, |(_, port)| *port)
        };
        loop {
            let port = with_kernel(port_of_listener);
            match shim::TcpStream::connect((alias((own, other)), port)).await {
                // Another listener has begun while the first packet was on its way.
                Err(_) if ![port, CLOSED_PORT].contains(&with_kernel(port_of_listener)) => {}
                stream => return Self::new(stream?, (own, other), None, to),
            }
        }
    }

    fn new(stream: shim::TcpStream, link: Link, port: Option<u16>, peer: SocketAddr) -> io::Result<Self> {
        let connection = (link, stream.local_addr()?.port(), stream.peer_addr()?.port());
        let local = SocketAddr::new(link.0.ip(), port.unwrap_or(connection.1));
        with_kernel(|kernel| kernel.closed.remove(&connection));
        Ok(Self { local, peer, connection, socket: KernelSocket::new(stream) })
    }

    /// Ends the connection once the network has been cut for this long.
    #[cfg(feature = "http")]
    pub(super) fn limit_silence(&self, limit: Duration) {
        with_kernel(|kernel| kernel.silence_limits.insert(self.connection, limit));
    }

    pub(super) fn reading(&mut self) -> Pin<&mut shim::TcpStream> {
        Pin::new(self.socket.socket.as_mut().expect("it is open until it is dropped"))
    }

    pub(super) fn writing(&mut self) -> Pin<&mut shim::TcpStream> {
        with_kernel(|kernel| kernel.is_used = true);
        self.reading()
    }

    pub(super) async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        self.socket.get().peek(buffer).await
    }
}

impl Drop for SimulatedStream {
    fn drop(&mut self) {
        self.socket.at_home(|kernel| {
            kernel.silence_limits.remove(&self.connection);
            if !kernel.closed.remove(&other_end(self.connection)) {
                kernel.closed.insert(self.connection);
            }
        });
    }
}

/// The simulated kind of [`crate::host::tcp::BegunConnection`]. It is closed as soon as it is seen to be accepted.
pub(crate) enum BegunConnection {
    #[expect(private_interfaces, reason = "only this module makes one")]
    Pending(Pin<Box<dyn Future<Output = io::Result<SimulatedStream>> + Send + Sync>>),
    Ended {
        is_accepted: bool,
    },
}

impl BegunConnection {
    pub(crate) fn begin(to: SocketAddr) -> Self {
        let mut begun = Self::Pending(Box::pin(SimulatedStream::connect(to)));
        begun.is_accepted();
        begun
    }

    pub(crate) fn is_accepted(&mut self) -> bool {
        if let Self::Pending(connecting) = self
            && let Poll::Ready(result) = connecting.as_mut().poll(&mut Context::from_waker(Waker::noop()))
        {
            *self = Self::Ended { is_accepted: result.is_ok() };
        }
        matches!(self, Self::Ended { is_accepted: true })
    }
}

impl fmt::Debug for BegunConnection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BegunConnection").finish_non_exhaustive()
    }
}
