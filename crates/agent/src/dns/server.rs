//! Starts the DNS server: its sockets, its threads, and the tasks that keep its zone current.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use socket2::{Domain, Protocol, Socket, Type};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::answer::QuerySource;
use super::config::DnsServerConfig;
use super::counters::{DnsCountersHandle, DnsStats};
use super::seen_names::NewNames;
use super::zone::DnsZone;
use super::{DNS_LOG, tcp, udp};
use tidings::internal::{Panics, WeakRegistry};
use tidings::registry::{EventStream, Registry};
use tidings_core::collect::CollectTree as _;

/// The longest time that [`DnsServer::close`] waits for the server's threads to end.
pub const DNS_CLOSE_MAX: Duration = Duration::from_secs(2);

/// Maximum number of connections that wait in the operating system's queue until they are accepted.
const BACKLOG: i32 = 1_024;

/// Maximum number of threads that answer queries over UDP. Each has a socket of its own.
const UDP_THREADS_MAX: usize = 4;

/// Size of the receive buffer that is requested from the kernel for each UDP socket, in bytes. The kernel may grant
/// less.
const KERNEL_RECEIVE_BYTES: usize = 1 << 20;

/// How many ports are tried to find one that is free for both UDP and TCP, if the port is not configured.
const PORT_TRIES: usize = 16;

/// Pause after a receive failed or a connection could not be accepted, for example because the process has no file
/// descriptor left.
pub(super) const ERROR_PAUSE: Duration = Duration::from_millis(50);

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
        let mut zone =
            DnsZone::new(config, registry.reader(), registry.seam().id_reader(), unix_seconds(), counts.clone());
        zone.pulse = Some(registry.seam().pulse().clone());
        zone.readers = Arc::clone(&registry.seam().service_counters().readers);
        zone.rights = registry.seam().identity_state().map(|_| registry.seam().downgrade());
        let zone = Arc::new(zone);
        let measured = zone.config.orders_by_distance.then(|| registry.seam().downgrade());
        let panics = registry.seam().panics();
        let mut extra = Some((tcp, events, measured));
        for socket in udp {
            let runtime = crate::own_runtime::OwnRuntime::for_one_thread().map_err(DnsError::Threads)?;
            let open = DnsThread {
                zone: Arc::clone(&zone),
                closing: closing.subscribe(),
                began: Instant::now(),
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
#[derive(Clone)]
pub(super) struct DnsThread {
    pub(super) zone: Arc<DnsZone>,
    pub(super) closing: watch::Receiver<bool>,
    began: Instant,
    pub(super) panics: Panics,
}

/// Waits until the server closes.
pub(super) async fn until_closing(closing: &mut watch::Receiver<bool>) {
    // An error means that the server was dropped, which counts as closing.
    let _ = closing.wait_for(|is_closing| *is_closing).await;
}

impl DnsThread {
    /// The source of a query that arrives now.
    pub(super) fn source(&self, ip: IpAddr, is_tcp: bool) -> QuerySource {
        QuerySource { ip, is_tcp, now: u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX) }
    }

    async fn run(self, socket: std::net::UdpSocket, extra: Option<FirstThreadResources>) {
        if let Some((listener, events, measured)) = extra {
            let hear = remember_names(Arc::clone(&self.zone), events, self.closing.clone());
            tokio::spawn(self.panics.clone().fatal("remembers names for DNS", hear));
            if let Some(registry) = measured {
                let measure = rank_zones(Arc::clone(&self.zone), registry, self.closing.clone());
                tokio::spawn(self.panics.clone().fatal("measures distances for DNS", measure));
            }
            match TcpListener::from_std(listener) {
                Ok(listener) => {
                    tokio::spawn(
                        self.panics.clone().fatal("accepts DNS connections", tcp::accept(self.clone(), listener)),
                    );
                }
                Err(error) => tracing::error!(target: DNS_LOG, %error, "the DNS server accepts no TCP connections"),
            }
        }
        let mut closing = self.closing.clone();
        tokio::select! {
            biased;
            () = until_closing(&mut closing) => {}
            ended = udp::serve(&self, socket) => if let Err(error) = ended {
                tracing::error!(target: DNS_LOG, %error, "the DNS server no longer answers over UDP");
            },
        }
    }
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
        let Ok(rtts) = registry.seam().rtts().await else { return };
        let measured: BTreeMap<_, _> = rtts.into_iter().map(|(id, rtt)| (id, rtt.smoothed)).collect_tree();
        if !measured.is_empty() {
            every = RANK_ZONES_EVERY;
        }
        zone.rank_zones(&measured);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
