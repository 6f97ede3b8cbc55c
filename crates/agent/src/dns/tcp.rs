//! Accepts the TCP connections of the DNS server, answers their queries, and enforces their limits.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::DNS_LOG;
use super::answer::{DnsHandler, QueryOutcome};
use super::counters::DnsCounters;
use super::rate_limit::network;
use super::server::{DnsThread, ERROR_PAUSE, until_closing};
use super::wire::QUESTION_BYTES_MAX;
use super::zone::DnsZone;
use crate::connections::{ClientConnection, ClientConnections, max_connections};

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

/// Responses on a TCP connection are collected up to this size in bytes, and then sent together.
const SENT_TOGETHER: usize = 64 << 10;

/// Maximum number of queries of one connection that wait for a recursor. Further queries wait in the connection, so
/// that one client does not take the permits of all.
const CONNECTION_RECURSIONS_MAX: usize = 8;

/// Serves connections until the server closes.
pub(super) async fn accept(thread: DnsThread, listener: TcpListener) {
    let connections = ClientConnections::new((TCP_CONNECTIONS_MAX as u64).min(max_connections().1));
    TcpHandler { thread, connections, by_network: Arc::default() }.accept(listener).await;
}

/// The number of open TCP connections from each network.
type ConnectionsByNetwork = Arc<Mutex<BTreeMap<IpAddr, usize>>>;

/// What is needed to accept and serve TCP connections. Each connection gets a clone.
#[derive(Clone)]
struct TcpHandler {
    thread: DnsThread,
    connections: Arc<ClientConnections>,
    by_network: ConnectionsByNetwork,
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
                () = until_closing(&mut self.thread.closing) => return,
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
        &self.thread.zone.counts.0
    }

    async fn handle_connection(&self, stream: TcpStream, from: IpAddr) {
        self.figures().connections.increment();
        let Some(counted) = NetworkConnectionGuard::new(&self.thread.zone, &self.by_network, from) else { return };
        let connection = self.connections.admit().await;
        self.figures().connections_evicted.set(self.connections.evicted());
        let Some(connection) = connection else { return self.figures().connections_full.increment() };
        // Responses are small and clients wait for them, so they are sent without delay.
        let _ = stream.set_nodelay(true);
        let own = self.clone();
        tokio::spawn(async move {
            let mut closing = own.thread.closing.clone();
            let talk = own
                .thread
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

    /// A response that waits for a recursor holds up no later one (RFC 7766 section 6.2.1.1). No further queries are
    /// read until the client has read its responses, so that nothing accumulates.
    async fn serve_connection(
        &self,
        mut stream: TcpStream,
        from: IpAddr,
        connection: &ClientConnection,
    ) -> TcpConnectionEnd {
        let mut handler = DnsHandler::of(Arc::clone(&self.thread.zone));
        let mut inbox = vec![0; 2 + QUESTION_BYTES_MAX];
        let (mut filled, mut answer, mut out) = (0, Vec::new(), Vec::new());
        let mut recursions = JoinSet::<Vec<u8>>::new();
        // A client may close its half of the connection and go on reading.
        let mut is_receiving = true;
        while is_receiving || !recursions.is_empty() {
            let may_read = is_receiving && recursions.len() < CONNECTION_RECURSIONS_MAX;
            tokio::select! {
                Some(resolved) = recursions.join_next() => match resolved {
                    Ok(answer) => add_response(&answer, &mut out),
                    Err(_) => return TcpConnectionEnd::Broken,
                },
                read = timeout(TCP_IDLE_MAX, read_query(&mut stream, &mut inbox, &mut filled)), if may_read => {
                    match read {
                        Ok(Ok(())) if connection.request_received() => {}
                        Ok(Ok(())) => return TcpConnectionEnd::Done,
                        Ok(Err(TcpConnectionEnd::Done)) => {
                            is_receiving = false;
                            continue;
                        }
                        Ok(Err(ended)) => return ended,
                        Err(_) => return TcpConnectionEnd::Idle,
                    }
                }
            }
            let mut at = 0;
            while recursions.len() < CONNECTION_RECURSIONS_MAX
                && let Some(len) = complete_query_len(&inbox[at..filled])
            {
                match handler.handle(self.thread.source(from, true), &inbox[at + 2..at + 2 + len], &mut answer) {
                    QueryOutcome::Dropped => return TcpConnectionEnd::Broken,
                    QueryOutcome::Answered => add_response(&answer, &mut out),
                    QueryOutcome::Pending(mut pending) => {
                        // The connection is in use until this response is sent too.
                        connection.request_received();
                        recursions.spawn(async move { pending.resolve().await });
                    }
                }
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
        TcpConnectionEnd::Done
    }
}

fn add_response(response: &[u8], out: &mut Vec<u8>) {
    // A response has at most 65,535 bytes, so its length always fits.
    out.extend(u16::try_from(response.len()).unwrap_or(u16::MAX).to_be_bytes());
    out.extend_from_slice(response);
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
    use super::super::{DnsCountersHandle, DnsServerConfig};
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
}
