//! Keeps the number of a server's open connections within a limit, so that clients cannot shut out others. At the
//! limit, an idle connection or a blocking query gives way to a new connection. Streams cannot, so they have a share.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use crate::catalog::caller::CallerMachine;

/// Maximum number of open connections; fewer if the process may open fewer file descriptors. At the limit, the
/// connection that has been idle for longest is closed for a new one, or the oldest blocking query is answered early.
pub const CONNECTIONS_MAX: u64 = 65_536;

/// Minimum number of file descriptors that are never used for connections. Gossip, files, health checks and threads
/// need them.
const RESERVED_MIN: u64 = 128;

/// The DNS server gets this fraction of all connections: one in 16.
const DNS_CONNECTIONS_DIVISOR: u64 = 16;

/// One in 8 connections is kept from blocking queries and streams. A new connection is idle until its request has
/// arrived, so without these the next new one would close it.
const SPARE_CONNECTIONS_DIVISOR: u64 = 8;

/// Blocking queries give way before a connection that has been idle for less than this. Its request may be on the way.
const IDLE_GRACE: Duration = Duration::from_secs(1);

/// Time for which a new connection waits for one early answer, before the next blocking query is answered too.
const EARLY_ANSWER_WAIT: Duration = Duration::from_millis(50);

/// Minimum time between two warnings about the limit.
const WARNING_EVERY: Duration = Duration::from_secs(60);

tokio::task_local! {
    /// The connection whose request is being answered.
    pub(crate) static CURRENT_CONNECTION: Arc<ClientConnection>;
}

/// Counts the current request as a blocking query, and waits until it must be answered to make room for a new
/// connection. Waits forever outside a request.
pub async fn until_early_answer() {
    let Ok(connection) = CURRENT_CONNECTION.try_with(Arc::clone) else { return std::future::pending().await };
    let _waiting = WaitingQuery::new(&connection);
    connection.until_yielding().await;
}

/// Whether the current request must be answered without a further wait.
pub fn must_answer_early() -> bool {
    CURRENT_CONNECTION.try_with(|connection| connection.is_yielding()).unwrap_or(false)
}

/// How many file descriptors the runs of health checks may have: half of the reserved ones.
pub(crate) fn max_check_descriptors() -> u64 {
    reserved_descriptors(descriptor_limit()) / 2
}

/// How many connections the HTTP server and the DNS server may have, in this order. A quarter of the file descriptors
/// that this process may open is reserved for other uses.
pub fn max_connections() -> (u64, u64) {
    connection_limits(descriptor_limit())
}

fn descriptor_limit() -> u64 {
    #[cfg(unix)]
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).current.unwrap_or(u64::MAX);
    #[cfg(not(unix))]
    let limit = u64::MAX;
    limit
}

fn reserved_descriptors(limit: u64) -> u64 {
    RESERVED_MIN.max(limit / 4)
}

fn connection_limits(limit: u64) -> (u64, u64) {
    let free = limit.saturating_sub(reserved_descriptors(limit)).max(DNS_CONNECTIONS_DIVISOR);
    (free - free / DNS_CONNECTIONS_DIVISOR, free / DNS_CONNECTIONS_DIVISOR)
}

/// What the connection of a request says about its client. Every request has this as an extension.
#[derive(Clone, Copy, Default, Debug)]
pub struct ClientOrigin {
    pub is_loopback: bool,
    pub machine: CallerMachine,
    /// The addresses of the client and of the server.
    pub ends: Option<[SocketAddr; 2]>,
    pub users: crate::http::local_user::UserSource,
    /// Whether the client has presented a valid certificate.
    pub has_certificate: bool,
    /// The server's second address, if the client has connected to that. It is on loopback, and has no TLS.
    pub local_port: Option<SocketAddr>,
    /// The number of the connection at its server.
    pub connection: u64,
}

/// The open connections of one server.
#[derive(Debug)]
pub struct ClientConnections {
    max: u64,
    table: Mutex<ConnectionsState>,
    /// Notified when a connection was closed.
    closed: Notify,
    evicted: AtomicU64,
}

#[derive(Default, Debug)]
struct ConnectionsState {
    open: u64,
    /// Connections that were told to close, but are still open.
    closing: u64,
    /// Idle connections by number. The lowest number has been idle for longest.
    idle: BTreeMap<u64, IdleConnection>,
    /// Blocking queries by number, the oldest first, each with [`ClientConnection::yielding`] of its connection.
    waiting: BTreeMap<u64, watch::Sender<bool>>,
    number: u64,
    /// Connections with a stream or a session.
    streaming: u64,
    answered_early: u64,
    warned_at: Option<Instant>,
}

#[derive(Debug)]
struct IdleConnection {
    since: Instant,
    close: Arc<Notify>,
}

impl ConnectionsState {
    /// Ends the wait of the oldest blocking query. `false` if there is none.
    fn answer_oldest_query(&mut self) -> bool {
        let Some((_, yielding)) = self.waiting.pop_first() else { return false };
        yielding.send_replace(true);
        self.answered_early += 1;
        true
    }

    /// Adds an idle connection. Returns its number in `idle`.
    fn add_idle(&mut self, close: &Arc<Notify>) -> u64 {
        self.number += 1;
        self.idle.insert(self.number, IdleConnection { since: Instant::now(), close: Arc::clone(close) });
        self.number
    }
}

impl ClientConnections {
    pub fn new(max: u64) -> Arc<Self> {
        Arc::new(Self { max, table: Mutex::default(), closed: Notify::new(), evicted: AtomicU64::new(0) })
    }

    /// Admits a new connection. At the limit, first waits until another is closed: the one that has been idle for
    /// longest or, if few are idle, the one with the oldest blocking query. `None` if there is neither.
    pub(crate) async fn admit(self: &Arc<Self>) -> Option<ClientConnection> {
        loop {
            {
                let mut table = self.table();
                if table.open < self.max {
                    table.open += 1;
                    let close = Arc::default();
                    let usage = ConnectionUsage { idle: table.add_idle(&close), requests: 0, is_streaming: false };
                    let (usage, yielding) = (Mutex::new(usage), watch::Sender::new(false));
                    return Some(ClientConnection { all: Arc::clone(self), close, yielding, usage });
                }
                if table.closing == 0 && !self.make_room(&mut table) {
                    return None;
                }
            }
            // An HTTP/2 connection stays open after an early answer if it has a stream too.
            let _ = timeout(EARLY_ANSWER_WAIT, self.closed.notified()).await;
        }
    }

    /// Closes the connection that has been idle for longest, because the process has no file descriptor left.
    pub(crate) fn evict_idle(&self) {
        self.evict(&mut self.table());
    }

    /// Number of open connections.
    pub fn open(&self) -> u64 {
        self.table().open
    }

    /// Number of idle connections that were closed for new ones since the start.
    pub fn evicted(&self) -> u64 {
        self.evicted.load(Ordering::Relaxed)
    }

    /// Number of connections whose blocking queries were answered early since the start.
    pub fn answered_early(&self) -> u64 {
        self.table().answered_early
    }

    /// How many connections may have streams or sessions. Renewals may use half of the spare ones, because an instance
    /// ends without them.
    const fn streaming_max(&self, renews_lease: bool) -> u64 {
        let spare = self.max / SPARE_CONNECTIONS_DIVISOR;
        self.max - if renews_lease { spare / 2 } else { spare }
    }

    fn make_room(&self, table: &mut ConnectionsState) -> bool {
        let has_unused = table.idle.len() as u64 > self.max / SPARE_CONNECTIONS_DIVISOR
            && table.idle.values().next().is_some_and(|oldest| oldest.since.elapsed() >= IDLE_GRACE);
        if !has_unused && table.answer_oldest_query() {
            self.warn(table, "the oldest blocking queries are answered early");
        } else if !self.evict(table) {
            self.warn(table, "new connections are refused");
            return false;
        }
        true
    }

    fn warn(&self, table: &mut ConnectionsState, consequence: &str) {
        if table.warned_at.is_none_or(|at| at.elapsed() >= WARNING_EVERY) {
            table.warned_at = Some(Instant::now());
            tracing::warn!(target: "tidings::connections",
                "clients hold {} of {} connections, so {consequence}; raise the limit of {} file descriptors \
                 (LimitNOFILE, ulimit -n), or spread the clients over more agents",
                table.open, self.max, descriptor_limit());
        }
    }

    fn evict(&self, table: &mut ConnectionsState) -> bool {
        let Some((_, IdleConnection { close, .. })) = table.idle.pop_first() else { return false };
        table.closing += 1;
        self.evicted.fetch_add(1, Ordering::Relaxed);
        close.notify_one();
        true
    }

    fn table(&self) -> MutexGuard<'_, ConnectionsState> {
        // A panic of another thread leaves no half-made change in the table, so a poisoned lock is used as it is.
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An open connection, as counted towards the limit. Must be dropped after its socket is closed.
///
/// A connection is in use while a complete request is answered and the client reads the response. Otherwise it is idle,
/// and may be closed for a new one.
#[derive(Debug)]
pub struct ClientConnection {
    all: Arc<ClientConnections>,
    close: Arc<Notify>,
    /// Becomes true when the connection must answer its blocking queries, and then close.
    yielding: watch::Sender<bool>,
    /// The requests of an HTTP/2 connection run on several threads.
    usage: Mutex<ConnectionUsage>,
}

#[derive(Debug)]
struct ConnectionUsage {
    /// The number of this connection in [`ConnectionsState::idle`]; 0 while it is in use.
    idle: u64,
    /// Requests that have arrived and are not answered yet.
    requests: usize,
    /// Whether [`ConnectionsState::streaming`] counts this connection.
    is_streaming: bool,
}

impl ClientConnection {
    /// Waits until this connection must be closed for a new one.
    pub(crate) async fn evicted(&self) {
        self.close.notified().await;
    }

    /// Waits until this connection must answer its blocking queries and close, to make room for a new one.
    pub(crate) async fn until_yielding(&self) {
        // `self` owns the sender, so this cannot fail.
        let _ = self.yielding.subscribe().wait_for(|is_yielding| *is_yielding).await;
    }

    pub(crate) fn is_yielding(&self) -> bool {
        *self.yielding.borrow()
    }

    /// Lets a request that was received go on as a stream or a session, which cannot be answered early.
    ///
    /// # Errors
    /// Such connections have used up their share.
    pub fn begin_stream(&self, renews_lease: bool) -> Result<(), TooManyStreams> {
        let mut usage = self.usage();
        if usage.is_streaming {
            return Ok(());
        }
        let mut table = self.all.table();
        if table.streaming >= self.all.streaming_max(renews_lease) {
            self.all.warn(&mut table, "new streams and sessions are refused");
            return Err(TooManyStreams(table.streaming));
        }
        table.streaming += 1;
        usage.is_streaming = true;
        Ok(())
    }

    /// Marks the connection as in use, because a complete request has arrived. `false` if the connection is being
    /// closed. The request must then have no effect, because the client would get no response.
    pub fn request_received(&self) -> bool {
        let mut usage = self.usage();
        usage.requests += 1;
        self.mark_in_use(&mut usage)
    }

    /// Notes that the response is complete, although perhaps not all of it is written.
    pub(crate) fn answered(&self) {
        let mut usage = self.usage();
        usage.requests -= 1;
        if usage.requests == 0 && std::mem::take(&mut usage.is_streaming) {
            self.all.table().streaming -= 1;
        }
    }

    /// Marks the connection as idle, because the client does not read what is written to it.
    pub(crate) fn blocked(&self) {
        self.mark_idle(&mut self.usage());
    }

    /// Notes that everything is written. The connection becomes idle, unless a request is still being answered.
    pub(crate) fn flushed(&self) {
        let mut usage = self.usage();
        if usage.requests > 0 {
            // This has no effect if the connection is being closed already.
            self.mark_in_use(&mut usage);
        } else {
            self.mark_idle(&mut usage);
        }
    }

    fn mark_idle(&self, usage: &mut ConnectionUsage) {
        if usage.idle == 0 {
            usage.idle = self.all.table().add_idle(&self.close);
        }
    }

    /// Marks the connection as in use. `false` if it is being closed already.
    fn mark_in_use(&self, usage: &mut ConnectionUsage) -> bool {
        let is_open = usage.idle == 0 || self.all.table().idle.remove(&usage.idle).is_some();
        if is_open {
            usage.idle = 0;
        }
        is_open
    }

    fn usage(&self) -> MutexGuard<'_, ConnectionUsage> {
        self.usage.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for ClientConnection {
    fn drop(&mut self) {
        let ConnectionUsage { idle, is_streaming, .. } = *self.usage();
        let mut table = self.all.table();
        table.open -= 1;
        table.streaming -= u64::from(is_streaming);
        let is_evicted = idle != 0 && table.idle.remove(&idle).is_none();
        table.closing -= u64::from(is_evicted);
        drop(table);
        self.all.closed.notify_one();
    }
}

/// Why a connection cannot have a stream.
#[derive(Debug, thiserror::Error)]
#[error("{0} connections have streams already, which is the limit; end some, or give the agent more file descriptors")]
pub struct TooManyStreams(u64);

/// Keeps an entry in [`ConnectionsState::waiting`] until it is dropped.
struct WaitingQuery<'a> {
    all: &'a ClientConnections,
    number: u64,
}

impl<'a> WaitingQuery<'a> {
    fn new(connection: &'a ClientConnection) -> Self {
        let mut table = connection.all.table();
        table.number += 1;
        let number = table.number;
        table.waiting.insert(number, connection.yielding.clone());
        Self { all: &connection.all, number }
    }
}

impl Drop for WaitingQuery<'_> {
    fn drop(&mut self) {
        self.all.table().waiting.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_leave_descriptors_for_all_else() {
        assert_eq!(connection_limits(1_024), (720, 48));
        assert_eq!(connection_limits(65_536), (46_080, 3_072));
        for limit in [0, 64, 200, 1_024, 1 << 20, u64::MAX] {
            let (http, dns) = connection_limits(limit);
            assert!(dns > 0 && http > dns, "{limit}: somebody must be served");
            assert!(limit < 2 * RESERVED_MIN || http + dns + RESERVED_MIN <= limit, "{limit}: {http} and {dns}");
        }
    }

    /// Whether the connection was told to close.
    async fn is_evicted(connection: &ClientConnection) -> bool {
        timeout(Duration::ZERO, connection.evicted()).await.is_ok()
    }

    #[tokio::test]
    async fn the_connection_that_is_idle_for_longest_makes_room() {
        let all = ClientConnections::new(3);
        let mut open = Vec::new();
        for _ in 0..3 {
            open.push(all.admit().await.expect("there is room"));
        }
        // The first connection was used last; the second is being served.
        assert!(open[0].request_received() && open[1].request_received());
        open[0].answered();
        open[0].flushed();
        let close = async {
            open[2].evicted().await;
            drop(open.pop());
        };
        let (newcomer, ()) = tokio::join!(all.admit(), close);
        assert!(newcomer.is_some());
        assert_eq!((all.open(), all.evicted()), (3, 1));
        assert!(!is_evicted(&open[0]).await && !is_evicted(&open[1]).await);
    }

    #[tokio::test]
    async fn a_client_that_does_not_read_makes_room_unless_it_reads_again() {
        let all = ClientConnections::new(2);
        let (stuck, slow) = (all.admit().await.expect("there is room"), all.admit().await.expect("there is room"));
        for client in [&slow, &stuck] {
            assert!(client.request_received());
            client.blocked();
        }
        slow.flushed();
        all.evict_idle();
        all.evict_idle();
        assert!(is_evicted(&stuck).await && !is_evicted(&slow).await);
    }

    #[tokio::test]
    async fn a_connection_is_in_use_until_its_last_request_is_answered() {
        let all = ClientConnections::new(1);
        let open = all.admit().await.expect("there is room");
        assert!(open.request_received() && open.request_received());
        for is_last in [false, true] {
            open.answered();
            open.flushed();
            all.evict_idle();
            assert_eq!(is_evicted(&open).await, is_last);
        }
    }

    #[tokio::test]
    async fn a_connection_in_use_is_never_closed_and_then_the_newcomer_is_refused() {
        let all = ClientConnections::new(1);
        let open = all.admit().await.expect("there is room");
        assert!(open.request_received());
        assert!(all.admit().await.is_none());
        open.answered();
        assert!(all.admit().await.is_none(), "the answer is not written yet");
        open.blocked();
        open.flushed();
        all.evict_idle();
        assert!(is_evicted(&open).await);
        assert!(!open.request_received(), "nobody would get the answer");
        drop(open);
        assert!(all.admit().await.is_some(), "whoever goes makes room");
    }
}
