//! The sockets of the DNS server. Receives queries over UDP and TCP, lets a [`DnsHandler`] answer them, and enforces
//! limits.

use std::collections::BTreeMap;
use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use socket2::{Domain, Protocol, Socket, Type};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, Interest};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::DNS_LOG;
use super::answer::{DnsHandler, QueryOutcome, QuerySource};
use super::config::DnsServerConfig;
use super::counters::{DnsCounters, DnsCountersHandle, DnsStats};
use super::rate_limit::network;
use super::seen_names::NewNames;
use super::wire::QUESTION_BYTES_MAX;
use super::zone::DnsZone;
use crate::connections::{ClientConnection, ClientConnections, max_connections};
use tidings::host::panics::Panics;
use tidings::registry::{EventStream, Registry, WeakRegistry};
use tidings_core::collect::CollectTree as _;

/// Maximum number of open TCP connections; fewer if the process may open fewer file descriptors. At the limit, the
/// connection that has been idle for longest is closed for a new one.
pub const TCP_CONNECTIONS_MAX: usize = 1_024;

/// Maximum number of open TCP connections from one network (a /24, or a /56 of IPv6). Loopback addresses have no such
/// limit.
pub const TCP_CONNECTIONS_PER_PREFIX_MAX: usize = 128;

/// A TCP connection is closed if no complete query arrives within this time.
pub const TCP_IDLE_MAX: Duration = Duration::from_secs(10);

/// A TCP connection is closed if the client does not read its responses within this time.
pub const TCP_WRITE_MAX: Duration = Duration::from_secs(10);

/// The longest time that [`DnsServer::close`] waits for the server's threads to end.
pub const DNS_CLOSE_MAX: Duration = Duration::from_secs(2);

/// Maximum number of connections that wait in the operating system's queue until they are accepted.
const BACKLOG: i32 = 1_024;

/// Maximum number of threads that answer queries over UDP. Each has a socket of its own.
const UDP_THREADS_MAX: usize = 4;

/// Size of the receive buffer that is requested from the kernel for each UDP socket, in bytes. The kernel may grant
/// less.
const KERNEL_RECEIVE_BYTES: usize = 1 << 20;

/// Number of buffers that one system call can fill. Each can hold several datagrams that the kernel merged.
const RECEIVE_BUFFERS: usize = 8;

/// Size of a receive buffer in bytes, which is the most that the kernel merges. The unused part of a buffer takes no
/// memory.
const RECEIVE_BUFFER_BYTES: usize = 64 << 10;

/// After this many receives without a pause, the thread runs its other tasks.
const RECEIVES_IN_A_ROW: usize = 16;

/// Responses on a TCP connection are collected up to this size in bytes, and then sent together.
const SENT_TOGETHER: usize = 64 << 10;

/// How many ports are tried to find one that is free for both UDP and TCP, if the port is not configured.
const PORT_TRIES: usize = 16;

/// Pause after a receive failed or a connection could not be accepted, for example because the process has no file
/// descriptor left.
const ERROR_PAUSE: Duration = Duration::from_millis(50);

/// Interval at which zones are ranked by their distance, if the server is configured to return nearer instances first.
const RANK_ZONES_EVERY: Duration = Duration::from_secs(30);

/// Interval at which zones are ranked until round-trip times are measured. That happens soon after the start,
/// because the first handshake measures each link.
const FIRST_RANK_ZONES_EVERY: Duration = Duration::from_secs(1);

/// After an event, the server collects further ones for this time, and then remembers their names together.
const NEW_NAMES_DELAY: Duration = Duration::from_millis(50);

/// The same after events were lost, because the server then reads all names of the view.
const ALL_NAMES_DELAY: Duration = Duration::from_secs(1);

/// Why the DNS server could not be started. Nothing is left running.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DnsError {
    /// The address could not be bound.
    #[error("cannot serve DNS on {addr}: {error}")]
    Bind {
        /// The address of the server.
        addr: SocketAddr,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The threads of the server could not be started.
    #[error("cannot start the threads of the DNS server: {0}")]
    Threads(io::Error),
}

/// A running DNS server. Dropping it closes it at once.
#[derive(Debug)]
pub struct DnsServer {
    addr: SocketAddr,
    counts: DnsCountersHandle,
    closing: watch::Sender<bool>,
    /// The sender of this channel is dropped when the last thread of the server has ended.
    closed: watch::Receiver<()>,
}

impl DnsServer {
    /// Starts the server on its own threads, so that queries do not delay the program's other tasks.
    ///
    /// # Errors
    /// See [`DnsError`].
    pub fn open(registry: &Registry, config: DnsServerConfig) -> Result<Self, DnsError> {
        let failed = |error| DnsError::Bind { addr: config.bind, error };
        let loops = std::thread::available_parallelism().map_or(1, std::num::NonZero::get).min(UDP_THREADS_MAX);
        let DnsSockets { tcp, udp, addr } = DnsSockets::open(config.bind, loops).map_err(failed)?;
        let counts = DnsCountersHandle::default();
        let closing = watch::Sender::new(false);
        let (closed_by_all, closed) = watch::channel(());
        // The server subscribes to events before it reads the view, so that it misses no later change.
        let events = registry.events();
        let mut zone = DnsZone::new(config, registry.reader(), registry.id_reader(), unix_seconds(), counts.clone());
        zone.pulse = Some(registry.pulse().clone());
        zone.rights = registry.identity_state().map(|_| registry.downgrade());
        let zone = Arc::new(zone);
        let measured = zone.config.orders_by_distance.then(|| registry.downgrade());
        let panics = registry.panics();
        let mut extra = Some((tcp, events, measured));
        for socket in udp {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let runtime = runtime.map_err(DnsError::Threads)?;
            let open = DnsThread {
                handler: DnsHandler::of(Arc::clone(&zone)),
                zone: Arc::clone(&zone),
                closing: closing.subscribe(),
                began: Instant::now(),
                listens_on_all: addr.ip().is_unspecified(),
                panics: panics.clone(),
            };
            let (extra, closed_by_all) = (extra.take(), closed_by_all.clone());
            let serve = panics.clone().fatal("answers DNS", open.run(socket, extra));
            let run = move || {
                runtime.block_on(serve);
                drop(closed_by_all);
            };
            std::thread::Builder::new().name("tidings dns".to_owned()).spawn(run).map_err(DnsError::Threads)?;
        }
        Ok(Self { addr, counts, closing, closed })
    }

    /// The address on which the server listens, for both UDP and TCP.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// The counters since the start of the server.
    pub fn stats(&self) -> DnsStats {
        self.counts.read()
    }

    /// A handle to the counters. They can still be read after the server was closed.
    pub fn counts(&self) -> DnsCountersHandle {
        self.counts.clone()
    }

    /// Closes the server and its connections. Waits until its threads have ended, but at most [`DNS_CLOSE_MAX`].
    pub async fn close(mut self) {
        self.closing.send_replace(true);
        let _ = timeout(DNS_CLOSE_MAX, async { while self.closed.changed().await.is_ok() {} }).await;
    }
}

#[expect(clippy::disallowed_methods, reason = "a serial number grows over a restart only with the time of day")]
fn unix_seconds() -> u32 {
    // The number wraps around, as serial numbers do.
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs() as u32)
}

/// The sockets of the server: one for TCP, and several for UDP, among which the kernel distributes datagrams.
struct DnsSockets {
    tcp: std::net::TcpListener,
    udp: Vec<std::net::UdpSocket>,
    addr: SocketAddr,
}

impl DnsSockets {
    fn open(bind: SocketAddr, loops: usize) -> io::Result<Self> {
        let mut tries = if bind.port() == 0 { PORT_TRIES } else { 1 };
        loop {
            tries -= 1;
            match Self::open_once(bind, loops) {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse && tries > 0 => {}
                opened => return opened,
            }
        }
    }

    fn open_once(bind: SocketAddr, loops: usize) -> io::Result<Self> {
        // The TCP socket is bound first, because no other process can share its port. UDP sockets share their port with
        // each other, and with any other process that allows sharing: each process would get a part of the queries.
        let tcp = socket(bind, Type::STREAM, Protocol::TCP)?;
        #[cfg(unix)]
        tcp.set_reuse_address(true)?;
        tcp.bind(&bind.into())?;
        tcp.listen(BACKLOG)?;
        let tcp: std::net::TcpListener = tcp.into();
        let addr = tcp.local_addr()?;
        let loops = if cfg!(unix) { loops } else { 1 };
        let udp = (0..loops).map(|_| {
            let udp = socket(addr, Type::DGRAM, Protocol::UDP)?;
            #[cfg(unix)]
            udp.set_reuse_port(loops > 1)?;
            // An error is ignored, because a small buffer only means that more datagrams are lost in bursts.
            let _ = udp.set_recv_buffer_size(KERNEL_RECEIVE_BYTES);
            udp.bind(&addr.into())?;
            Ok(udp.into())
        });
        Ok(Self { udp: udp.collect::<io::Result<_>>()?, tcp, addr })
    }
}

fn socket(addr: SocketAddr, kind: Type, protocol: Protocol) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(addr), kind, Some(protocol))?;
    if addr.is_ipv6() {
        // This fails on systems without dual-stack sockets. The error is ignored, because IPv6 works there
        // nevertheless.
        let _ = socket.set_only_v6(!addr.ip().is_unspecified());
    }
    socket.set_nonblocking(true)?;
    Ok(socket)
}

/// What only the first thread gets: the TCP listener, the cluster events, and the registry if zones are ranked.
type FirstThreadResources = (std::net::TcpListener, EventStream, Option<WeakRegistry>);

/// One of the threads that answer queries. The first one also accepts TCP connections and remembers new names.
struct DnsThread {
    handler: DnsHandler,
    zone: Arc<DnsZone>,
    closing: watch::Receiver<bool>,
    began: Instant,
    /// Whether the server listens on all addresses. Each response must then be sent from the address to which its query
    /// was sent.
    listens_on_all: bool,
    panics: Panics,
}

/// Waits until the server closes.
async fn until_closing(closing: &mut watch::Receiver<bool>) {
    // An error means that the server was dropped, which counts as closing.
    let _ = closing.wait_for(|is_closing| *is_closing).await;
}

impl DnsThread {
    async fn run(mut self, socket: std::net::UdpSocket, extra: Option<FirstThreadResources>) {
        if let Some((listener, events, measured)) = extra {
            let hear = remember_names(Arc::clone(&self.zone), events, self.closing.clone());
            tokio::spawn(self.panics.clone().fatal("remembers names for DNS", hear));
            if let Some(registry) = measured {
                let measure = rank_zones(Arc::clone(&self.zone), registry, self.closing.clone());
                tokio::spawn(self.panics.clone().fatal("measures distances for DNS", measure));
            }
            match TcpListener::from_std(listener) {
                Ok(listener) => {
                    let taker = TcpHandler {
                        zone: Arc::clone(&self.zone),
                        closing: self.closing.clone(),
                        began: self.began,
                        connections: ClientConnections::new((TCP_CONNECTIONS_MAX as u64).min(max_connections().1)),
                        by_network: Arc::default(),
                        panics: self.panics.clone(),
                    };
                    tokio::spawn(self.panics.clone().fatal("accepts DNS connections", taker.accept(listener)));
                }
                Err(error) => tracing::error!(target: DNS_LOG, %error, "the DNS server accepts no TCP connections"),
            }
        }
        let mut closing = self.closing.clone();
        tokio::select! {
            biased;
            () = until_closing(&mut closing) => {}
            ended = self.serve(socket) => if let Err(error) = ended {
                tracing::error!(target: DNS_LOG, %error, "the DNS server no longer answers over UDP");
            },
        }
    }

    /// Answers datagrams until the socket breaks.
    async fn serve(&mut self, socket: std::net::UdpSocket) -> io::Result<()> {
        let io = UdpSocket::from_std(socket)?;
        let state = UdpSocketState::new((&io).into())?;
        let counts = self.zone.counts.clone();
        let socket = Arc::new(DnsUdpSocket { io, state, listens_on_all: self.listens_on_all, counts });
        let DnsUdpSocket { io, state, .. } = &*socket;
        let mut inbox = vec![0; RECEIVE_BUFFERS * RECEIVE_BUFFER_BYTES];
        let mut metas = [RecvMeta::default(); RECEIVE_BUFFERS];
        let mut answer = Vec::with_capacity(QUESTION_BYTES_MAX);
        let mut in_a_row = 0;
        loop {
            let mut buffers = inbox.chunks_exact_mut(RECEIVE_BUFFER_BYTES);
            let mut slices: [IoSliceMut<'_>; RECEIVE_BUFFERS] = std::array::from_fn(|_| {
                IoSliceMut::new(buffers.next().expect("the inbox has RECEIVE_BUFFERS buffers"))
            });
            let received = io.async_io(Interest::READABLE, || state.recv(io.into(), &mut slices, &mut metas)).await;
            let filled = match received {
                Ok(filled) => filled,
                Err(error) => {
                    // The error may come from an earlier send. The socket still works, so the thread continues.
                    self.zone.counts.0.receives_failed.increment();
                    tracing::debug!(target: DNS_LOG, %error, "a receive failed");
                    sleep(ERROR_PAUSE).await;
                    continue;
                }
            };
            let now = nanos(self.began);
            for (meta, buffer) in metas.iter().zip(inbox.chunks_exact(RECEIVE_BUFFER_BYTES)).take(filled) {
                let from = QuerySource { ip: meta.addr.ip(), is_tcp: false, now };
                for question in buffer[..meta.len.min(buffer.len())].chunks(meta.stride.max(1)) {
                    match self.handler.handle(from, question, &mut answer) {
                        QueryOutcome::Dropped => {}
                        QueryOutcome::Answered => socket.send(meta, &answer).await,
                        QueryOutcome::Pending(mut pending) => {
                            let (socket, to) = (Arc::clone(&socket), *meta);
                            let finish = async move { socket.send(&to, &pending.resolve().await).await };
                            tokio::spawn(self.panics.clone().contained("asks a DNS recursor", finish));
                        }
                    }
                }
            }
            in_a_row += 1;
            if in_a_row >= RECEIVES_IN_A_ROW {
                in_a_row = 0;
                tokio::task::yield_now().await;
            }
        }
    }
}

/// The socket of a thread, which it shares with the responses that wait for a recursor.
struct DnsUdpSocket {
    io: UdpSocket,
    state: UdpSocketState,
    listens_on_all: bool,
    counts: DnsCountersHandle,
}

impl DnsUdpSocket {
    async fn send(&self, to: &RecvMeta, answer: &[u8]) {
        let Self { io, state, .. } = self;
        let transmit = Transmit {
            destination: to.addr,
            ecn: None,
            contents: answer,
            segment_size: None,
            // The response is sent from the address to which the query was sent. Clients accept no response from
            // another address.
            src_ip: to.dst_ip.filter(|_| self.listens_on_all),
        };
        let sent = io.async_io(Interest::WRITABLE, || state.try_send(io.into(), &transmit)).await;
        if sent.is_err() {
            self.counts.0.sends_failed.increment();
        }
    }
}

fn nanos(began: Instant) -> u64 {
    u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX)
}

/// Remembers the names in cluster events, until the server closes.
async fn remember_names(zone: Arc<DnsZone>, mut events: EventStream, mut closing: watch::Receiver<bool>) {
    loop {
        let mut news = NewNames::default();
        tokio::select! {
            biased;
            () = until_closing(&mut closing) => return,
            is_running = events.until_notable() => if !is_running {
                return;
            },
        }
        while let Some(event) = events.try_next_report() {
            match event {
                Ok(event) => news.note(&event),
                Err(_) => news.everything = true,
            }
        }
        zone.remember(&news);
        sleep(if news.everything { ALL_NAMES_DELAY } else { NEW_NAMES_DELAY }).await;
    }
}

/// Ranks zones by distance at regular intervals, until the server closes or the registry is dropped.
async fn rank_zones(zone: Arc<DnsZone>, registry: WeakRegistry, mut closing: watch::Receiver<bool>) {
    let mut every = FIRST_RANK_ZONES_EVERY;
    loop {
        tokio::select! {
            biased;
            () = until_closing(&mut closing) => return,
            () = sleep(every) => {}
        }
        let Some(registry) = registry.upgrade() else { return };
        let Ok(rtts) = registry.rtts().await else { return };
        let measured: BTreeMap<_, _> = rtts.into_iter().map(|(id, rtt)| (id, rtt.smoothed)).collect_tree();
        if !measured.is_empty() {
            every = RANK_ZONES_EVERY;
        }
        zone.rank_zones(&measured);
    }
}

/// The number of open TCP connections from each network.
type ConnectionsByNetwork = Arc<Mutex<BTreeMap<IpAddr, usize>>>;

/// What is needed to accept and serve TCP connections. Each connection gets a clone.
#[derive(Clone)]
struct TcpHandler {
    zone: Arc<DnsZone>,
    closing: watch::Receiver<bool>,
    began: Instant,
    connections: Arc<ClientConnections>,
    by_network: ConnectionsByNetwork,
    panics: Panics,
}

/// Counts an open connection towards the limit of its network, until this is dropped.
struct NetworkConnectionGuard {
    zone: Arc<DnsZone>,
    by_network: ConnectionsByNetwork,
    network: IpAddr,
}

impl NetworkConnectionGuard {
    /// Returns `None` if the client's network has too many open connections.
    fn new(zone: &Arc<DnsZone>, by_network: &ConnectionsByNetwork, from: IpAddr) -> Option<Self> {
        let figures = &zone.counts.0;
        let from = from.to_canonical();
        let network = network(from);
        {
            // A panic of another thread leaves no half-made change, so a poisoned lock is used as it is.
            let mut open = by_network.lock().unwrap_or_else(PoisonError::into_inner);
            let of_network = open.entry(network).or_default();
            if *of_network >= TCP_CONNECTIONS_PER_PREFIX_MAX && !from.is_loopback() {
                figures.connections_crowded.increment();
                return None;
            }
            *of_network += 1;
        }
        figures.connections_open.increment();
        Some(Self { zone: Arc::clone(zone), by_network: Arc::clone(by_network), network })
    }
}

impl Drop for NetworkConnectionGuard {
    fn drop(&mut self) {
        self.zone.counts.0.connections_open.decrement();
        let mut open = self.by_network.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(of_network) = open.get_mut(&self.network) {
            *of_network -= 1;
            if *of_network == 0 {
                open.remove(&self.network);
            }
        }
    }
}

/// How a TCP connection ended.
enum TcpConnectionEnd {
    /// The client closed it between two queries, or the server closed it.
    Done,
    /// The client sent no complete query in time, or did not read its responses in time.
    Idle,
    /// The connection broke within a query, or the client sent something other than queries.
    Broken,
}

impl TcpHandler {
    async fn accept(mut self, listener: TcpListener) {
        loop {
            let accepted = tokio::select! {
                biased;
                () = until_closing(&mut self.closing) => return,
                accepted = listener.accept() => accepted,
            };
            match accepted {
                Ok((stream, from)) => self.handle_connection(stream, from.ip()).await,
                Err(error) => {
                    self.figures().accepts_failed.increment();
                    tracing::debug!(target: DNS_LOG, %error, "a connection could not be accepted");
                    // Most likely the process has no file descriptor left. Closing an idle connection frees one for the
                    // next attempt.
                    self.connections.evict_idle();
                    sleep(ERROR_PAUSE).await;
                }
            }
        }
    }

    fn figures(&self) -> &DnsCounters {
        &self.zone.counts.0
    }

    async fn handle_connection(&self, stream: TcpStream, from: IpAddr) {
        self.figures().connections.increment();
        let Some(counted) = NetworkConnectionGuard::new(&self.zone, &self.by_network, from) else { return };
        let connection = self.connections.admit().await;
        self.figures().connections_evicted.set(self.connections.evicted());
        let Some(connection) = connection else { return self.figures().connections_full.increment() };
        // Responses are small and clients wait for them, so they are sent without delay.
        let _ = stream.set_nodelay(true);
        let own = self.clone();
        tokio::spawn(async move {
            let mut closing = own.closing.clone();
            let talk = own
                .panics
                .clone()
                .contained("serves a DNS connection", own.serve_connection(stream, from, &connection));
            let ended = tokio::select! {
                biased;
                () = until_closing(&mut closing) => TcpConnectionEnd::Done,
                () = connection.evicted() => TcpConnectionEnd::Done,
                ended = talk => ended.unwrap_or(TcpConnectionEnd::Broken),
            };
            match ended {
                TcpConnectionEnd::Done => {}
                TcpConnectionEnd::Idle => own.figures().connections_idle.increment(),
                TcpConnectionEnd::Broken => own.figures().connections_broken.increment(),
            }
            drop((connection, counted));
        });
    }

    /// Answers the queries of a connection in the order in which they arrive (RFC 7766 allows any order). No further
    /// queries are read until the client has read its responses, so that nothing accumulates.
    async fn serve_connection(
        &self,
        mut stream: TcpStream,
        from: IpAddr,
        connection: &ClientConnection,
    ) -> TcpConnectionEnd {
        let mut handler = DnsHandler::of(Arc::clone(&self.zone));
        let mut inbox = vec![0; 2 + QUESTION_BYTES_MAX];
        let (mut filled, mut answer, mut out) = (0, Vec::new(), Vec::new());
        loop {
            match timeout(TCP_IDLE_MAX, read_query(&mut stream, &mut inbox, &mut filled)).await {
                Ok(Ok(())) => {}
                Ok(Err(ended)) => return ended,
                Err(_) => return TcpConnectionEnd::Idle,
            }
            if !connection.request_received() {
                return TcpConnectionEnd::Done;
            }
            let mut at = 0;
            while let Some(len) = complete_query_len(&inbox[at..filled]) {
                let source = QuerySource { ip: from, is_tcp: true, now: nanos(self.began) };
                let question = &inbox[at + 2..at + 2 + len];
                match handler.handle(source, question, &mut answer) {
                    QueryOutcome::Dropped => return TcpConnectionEnd::Broken,
                    QueryOutcome::Answered => {}
                    // Earlier responses do not wait for the recursor.
                    QueryOutcome::Pending(_) if !send_responses(&mut stream, &mut out).await => {
                        return TcpConnectionEnd::Idle;
                    }
                    QueryOutcome::Pending(mut pending) => answer = Box::pin(pending.resolve()).await,
                }
                // A response has at most 65,535 bytes, so its length always fits.
                out.extend(u16::try_from(answer.len()).unwrap_or(u16::MAX).to_be_bytes());
                out.extend_from_slice(&answer);
                at += 2 + len;
                if out.len() >= SENT_TOGETHER && !send_responses(&mut stream, &mut out).await {
                    return TcpConnectionEnd::Idle;
                }
            }
            inbox.copy_within(at..filled, 0);
            filled -= at;
            if !send_responses(&mut stream, &mut out).await {
                return TcpConnectionEnd::Idle;
            }
            connection.answered();
            connection.flushed();
        }
    }
}

/// The length of the query at the start of `bytes`, if it has arrived completely.
fn complete_query_len(bytes: &[u8]) -> Option<usize> {
    let (len, rest) = bytes.split_first_chunk::<2>()?;
    let len = usize::from(u16::from_be_bytes(*len));
    (rest.len() >= len).then_some(len)
}

/// Reads until `inbox` starts with a complete query.
async fn read_query(stream: &mut TcpStream, inbox: &mut [u8], filled: &mut usize) -> Result<(), TcpConnectionEnd> {
    loop {
        if let Some(len) = inbox[..*filled].first_chunk::<2>()
            && usize::from(u16::from_be_bytes(*len)) > QUESTION_BYTES_MAX
        {
            return Err(TcpConnectionEnd::Broken);
        }
        if complete_query_len(&inbox[..*filled]).is_some() {
            return Ok(());
        }
        match stream.read(&mut inbox[*filled..]).await {
            Ok(0) if *filled == 0 => return Err(TcpConnectionEnd::Done),
            Ok(0) | Err(_) => return Err(TcpConnectionEnd::Broken),
            Ok(read) => *filled += read,
        }
    }
}

/// Sends the collected responses. Returns whether the client read them in time.
async fn send_responses(stream: &mut TcpStream, out: &mut Vec<u8>) -> bool {
    let is_sent = out.is_empty() || matches!(timeout(TCP_WRITE_MAX, stream.write_all(out)).await, Ok(Ok(())));
    out.clear();
    is_sent
}

#[cfg(test)]
mod tests {
    use super::*;

    fn zone() -> Arc<DnsZone> {
        let config = DnsServerConfig::new("127.0.0.1:0".parse().expect("an address"));
        let reader = tidings_core::view::View::new().reader();
        Arc::new(DnsZone::new(
            config,
            reader,
            Box::new(|| tidings_core::membership::NodeId(1)),
            1,
            DnsCountersHandle::default(),
        ))
    }

    #[test]
    fn connections_of_one_network_over_the_limit_are_refused_and_whoever_goes_makes_room() {
        let (zone, by_network) = (zone(), ConnectionsByNetwork::default());
        let open = |ip: &str| NetworkConnectionGuard::new(&zone, &by_network, ip.parse().expect("an address"));
        let mut crowd: Vec<_> = (0..TCP_CONNECTIONS_PER_PREFIX_MAX).map(|n| open(&format!("192.0.2.{n}"))).collect();
        assert!(crowd.iter().all(Option::is_some));
        assert!(open("192.0.2.200").is_none());
        let local: Vec<_> = (0..2 * TCP_CONNECTIONS_PER_PREFIX_MAX).map(|_| open("127.0.0.1")).collect();
        assert!(local.iter().all(Option::is_some), "this machine may have all that are left");
        let stats = zone.counts.read();
        let opened = 3 * TCP_CONNECTIONS_PER_PREFIX_MAX as u64;
        assert_eq!((stats.connections_open, stats.connections_crowded), (opened, 1));
        crowd.pop();
        assert!(open("192.0.2.200").is_some());
        drop((crowd, local));
        assert!(by_network.lock().expect("whole").is_empty(), "nothing is kept of networks without a connection");
        assert_eq!(zone.counts.read().connections_open, 0);
    }

    #[test]
    fn an_address_is_taken_once_for_datagrams_and_connections_together() {
        let local = "127.0.0.1:0".parse().expect("an address");
        let first = DnsSockets::open(local, 2).expect("a free port");
        assert_eq!(first.udp.len(), if cfg!(unix) { 2 } else { 1 });
        assert!(first.udp.iter().all(|udp| udp.local_addr().expect("it is bound") == first.addr));
        let second = DnsSockets::open(first.addr, 2).map(|ports| ports.addr);
        assert_eq!(second.expect_err("it is taken").kind(), io::ErrorKind::AddrInUse);
    }
}
