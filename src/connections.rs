//! Keeps the number of a server's open connections within a limit. At the limit, the connection that has been idle for
//! longest is closed for a new one, so that clients cannot shut out others by holding connections open.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

/// Maximum number of open connections; fewer if the process may open fewer file descriptors. At the limit, the
/// connection that has been idle for longest is closed for a new one. A connection with a long poll counts as in use.
pub const CONNECTIONS_MAX: u64 = 65_536;

/// Minimum number of file descriptors that are never used for connections. Gossip, files, health checks and threads
/// need them.
const RESERVED_MIN: u64 = 128;

/// The DNS server gets this fraction of all connections: one in 16.
const DNS_CONNECTIONS_DIVISOR: u64 = 16;

/// How many connections the HTTP server and the DNS server may have, in this order. A quarter of the file descriptors
/// that this process may open is reserved for other uses.
pub(crate) fn max_connections() -> (u64, u64) {
    #[cfg(unix)]
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).current.unwrap_or(u64::MAX);
    #[cfg(not(unix))]
    let limit = u64::MAX;
    connection_limits(limit)
}

fn connection_limits(limit: u64) -> (u64, u64) {
    let free = limit.saturating_sub(RESERVED_MIN.max(limit / 4)).max(DNS_CONNECTIONS_DIVISOR);
    (free - free / DNS_CONNECTIONS_DIVISOR, free / DNS_CONNECTIONS_DIVISOR)
}

/// What the connection of a request says about its client. Every request has this as an extension.
#[derive(Clone, Copy, Default, Debug)]
#[cfg_attr(not(all(feature = "xds", feature = "nacos")), allow(dead_code))]
pub(crate) struct ClientOrigin {
    pub(crate) is_loopback: bool,
    /// Whether the client has presented a valid certificate.
    pub(crate) has_certificate: bool,
    /// The number of the connection at its server.
    pub(crate) connection: u64,
}

/// The open connections of one server.
#[derive(Debug)]
pub(crate) struct ClientConnections {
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
    idle: BTreeMap<u64, Arc<Notify>>,
    number: u64,
}

impl ConnectionsState {
    /// Adds an idle connection. Returns its number in `idle`.
    fn add_idle(&mut self, close: &Arc<Notify>) -> u64 {
        self.number += 1;
        self.idle.insert(self.number, Arc::clone(close));
        self.number
    }
}

impl ClientConnections {
    pub(crate) fn new(max: u64) -> Arc<Self> {
        Arc::new(Self { max, table: Mutex::default(), closed: Notify::new(), evicted: AtomicU64::new(0) })
    }

    /// Admits a new connection. At the limit, first closes the one that has been idle for longest, and waits until that
    /// is closed. `None` if all connections are in use.
    pub(crate) async fn admit(self: &Arc<Self>) -> Option<ClientConnection> {
        loop {
            {
                let mut table = self.table();
                if table.open < self.max {
                    table.open += 1;
                    let close = Arc::default();
                    let usage = Mutex::new(ConnectionUsage { idle: table.add_idle(&close), requests: 0 });
                    return Some(ClientConnection { all: Arc::clone(self), close, usage });
                }
                if table.closing == 0 && !self.evict(&mut table) {
                    return None;
                }
            }
            self.closed.notified().await;
        }
    }

    /// Closes the connection that has been idle for longest, because the process has no file descriptor left.
    pub(crate) fn evict_idle(&self) {
        self.evict(&mut self.table());
    }

    /// Number of open connections.
    pub(crate) fn open(&self) -> u64 {
        self.table().open
    }

    /// Number of idle connections that were closed for new ones since the start.
    pub(crate) fn evicted(&self) -> u64 {
        self.evicted.load(Ordering::Relaxed)
    }

    fn evict(&self, table: &mut ConnectionsState) -> bool {
        let Some((_, close)) = table.idle.pop_first() else { return false };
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
pub(crate) struct ClientConnection {
    all: Arc<ClientConnections>,
    close: Arc<Notify>,
    /// The requests of an HTTP/2 connection run on several threads.
    usage: Mutex<ConnectionUsage>,
}

#[derive(Debug)]
struct ConnectionUsage {
    /// The number of this connection in [`ConnectionsState::idle`]; 0 while it is in use.
    idle: u64,
    /// Requests that have arrived and are not answered yet.
    requests: usize,
}

impl ClientConnection {
    /// Waits until this connection must be closed for a new one.
    pub(crate) async fn evicted(&self) {
        self.close.notified().await;
    }

    /// Marks the connection as in use, because a complete request has arrived. `false` if the connection is being
    /// closed. The request must then have no effect, because the client would get no response.
    pub(crate) fn request_received(&self) -> bool {
        let mut usage = self.usage();
        usage.requests += 1;
        self.mark_in_use(&mut usage)
    }

    /// Notes that the response is complete, although perhaps not all of it is written.
    pub(crate) fn answered(&self) {
        self.usage().requests -= 1;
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
        let idle = self.usage().idle;
        let mut table = self.all.table();
        table.open -= 1;
        let is_evicted = idle != 0 && table.idle.remove(&idle).is_none();
        table.closing -= u64::from(is_evicted);
        drop(table);
        self.all.closed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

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
