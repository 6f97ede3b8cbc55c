//! The connections that other members open, and the requests that they send on them.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bytes::Bytes;
use quinn::{Connection, Endpoint, Incoming, ReadToEndError, RecvStream, VarInt};
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{Instant, timeout};

use super::code;
use super::config::StreamLimits;
use super::progress::{moved_bytes, while_progressing};
use super::proved_connection::ProvedConnection;
use super::send_stream::ResetOnDropStream;
use super::stats::{StreamCounters, StreamStats};
use super::tasks::StreamTasks;
use crate::net::socket::canonical;
use crate::trust::identity_tls::IdentityTls;
use tidings_core::identity::Certified;
use tidings_core::sorted_map::SortedMap;

/// A request from another member.
#[derive(Debug)]
pub(crate) struct InboundRequest {
    /// The address of the sender's one UDP port.
    pub from: SocketAddr,
    /// The identity that the sender has proved; `None` if it has proved only the cluster key.
    pub identity: Option<Certified>,
    /// The complete request.
    pub request: Bytes,
    /// Takes the response. Sending `None` or dropping this sender refuses the request.
    pub answer: oneshot::Sender<Option<Bytes>>,
}

/// Accepts connections, and passes the requests on them to a queue.
#[derive(Debug)]
pub(super) struct InboundConnections {
    endpoint: Endpoint,
    identity: ArcSwapOption<IdentityTls>,
    limits: StreamLimits,
    queue: mpsc::Sender<InboundRequest>,
    tasks: Arc<StreamTasks>,
    table: Mutex<InboundTable>,
    /// One permit for each further request that may be open.
    requests: Semaphore,
    counters: StreamCounters,
}

impl InboundConnections {
    pub(super) fn new(
        endpoint: Endpoint,
        identity: Option<Arc<IdentityTls>>,
        limits: StreamLimits,
        queue: mpsc::Sender<InboundRequest>,
        tasks: Arc<StreamTasks>,
    ) -> Self {
        Self {
            endpoint,
            identity: ArcSwapOption::new(identity),
            requests: Semaphore::new(limits.requests_open_max),
            limits,
            queue,
            tasks,
            table: Mutex::default(),
            counters: StreamCounters::default(),
        }
    }

    pub(super) fn set_identity(&self, identity: Option<Arc<IdentityTls>>) {
        self.identity.store(identity);
    }

    /// Accepts connection attempts until the endpoint ends.
    pub(super) async fn accept(self: Arc<Self>) {
        while let Some(incoming) = self.endpoint.accept().await {
            match self.admit(&incoming) {
                Ok(handshake) => {
                    let serve = Arc::clone(&self).serve(incoming, handshake);
                    self.tasks.spawn_contained("serves a connection of another member", serve);
                }
                // `retry` fails only if the address is already proven, and `admit` has checked that it is not.
                Err(ConnectionRejection::ProveAddress) => drop(incoming.retry()),
                Err(ConnectionRejection::Refused) => incoming.refuse(),
            }
        }
        // The endpoint runs in a task of quinn. If that task panics, this loop ends although the streams were not
        // closed.
        assert!(self.table().is_closed, "the endpoint has ended by itself");
    }

    /// Serves one connection that another member opens, until it is closed.
    async fn serve(self: Arc<Self>, incoming: Incoming, handshake: InboundHandshakeGuard) {
        let Some(connection) = handshake.finish(incoming).await else { return };
        let Some(connection) = ProvedConnection::new(connection, self.identity.load_full().as_deref()) else {
            return self.counters.inbound_failed.add(1);
        };
        let Some(entry) = self.add(&connection.quic) else {
            return connection.quic.close(code::REFUSED, &[]);
        };
        tokio::select! {
            biased;
            () = connection.close_when_revoked() => {}
            () = self.serve_requests(&connection, entry.id) => {}
        }
    }

    async fn serve_requests(self: &Arc<Self>, connection: &ProvedConnection, id: u64) {
        while let Ok((send, receive)) = connection.quic.accept_bi().await {
            if connection.has_peer_expired() {
                // The peer sends its request again on a new connection, with its present certificate.
                return connection.quic.close(code::RENEWED, &[]);
            }
            let request = InboundRequestHandler::begin(self, connection, id);
            let serve = request.serve(ResetOnDropStream::new(send, code::TIMEOUT), receive);
            self.tasks.spawn_contained("answers another member", serve);
        }
    }

    /// Reserves room for a handshake. The error says how to reject the attempt.
    fn admit(self: &Arc<Self>, incoming: &Incoming) -> Result<InboundHandshakeGuard, ConnectionRejection> {
        let limits = &self.limits;
        let mut table = self.table();
        let is_validated = incoming.remote_address_validated() || !incoming.may_retry();
        if table.handshakes.len() >= limits.inbound_handshakes_max / 2 && !is_validated {
            return Err(ConnectionRejection::ProveAddress);
        }
        // The limit on connections is checked before the handshake, because a handshake costs both sides a millisecond
        // of work. After the handshake, `add` checks it again.
        let is_full = table.connections.len() >= limits.inbound_connections_max
            && table.least_used(limits.inbound_idle_min).is_none();
        if is_full || !self.make_room_for_handshake(&mut table) {
            self.counters.inbound_refused.add(1);
            return Err(ConnectionRejection::Refused);
        }
        let id = table.next_number();
        let (stays, given_up) = oneshot::channel();
        table.handshakes.insert(id, (Instant::now(), stays));
        Ok(InboundHandshakeGuard { owner: Arc::clone(self), id, given_up })
    }

    /// Makes room for one more handshake. At the limit this gives up the oldest handshake. Returns `false` if even the
    /// oldest is too young to be given up.
    fn make_room_for_handshake(&self, table: &mut InboundTable) -> bool {
        if table.handshakes.len() < self.limits.inbound_handshakes_max {
            return true;
        }
        let oldest = table.handshakes.first_entry();
        let Some(oldest) = oldest.filter(|oldest| oldest.get().0.elapsed() >= self.limits.inbound_handshake_min) else {
            return false;
        };
        oldest.remove();
        self.counters.evicted.add(1);
        true
    }

    /// Adds a connection to the table after its handshake has proven that a member opened it. Returns `None` if there
    /// is no room.
    fn add(self: &Arc<Self>, connection: &Connection) -> Option<InboundConnectionGuard> {
        let mut table = self.table();
        if table.is_closed {
            return None;
        }
        if table.connections.len() >= self.limits.inbound_connections_max {
            if !table.evict(self.limits.inbound_idle_min) {
                self.counters.inbound_refused.add(1);
                return None;
            }
            self.counters.evicted.add(1);
        }
        let id = table.next_number();
        let connection = connection.clone();
        table.connections.insert(id, InboundConnection { used: id, used_at: Instant::now(), busy: 0, connection });
        Some(InboundConnectionGuard { owner: Arc::clone(self), id })
    }

    /// Records that a request on the connection `id` begins or ends.
    fn note_use(&self, id: u64, change: impl FnOnce(usize) -> usize) {
        let mut table = self.table();
        let used = table.next_number();
        if let Some(open) = table.connections.get_mut(&id) {
            open.used = used;
            open.used_at = Instant::now();
            open.busy = change(open.busy);
        }
    }

    /// Returns the open connections.
    pub(super) fn connections(&self) -> Vec<Connection> {
        self.table().connections.values().map(|open| open.connection.clone()).collect()
    }

    /// Removes all connections and handshakes. No more connections are accepted.
    pub(super) fn close(&self) {
        let closed = std::mem::replace(&mut *self.table(), InboundTable { is_closed: true, ..InboundTable::default() });
        // The old table is dropped after the lock is released, because dropping the last handle of a connection closes
        // it.
        drop(closed);
    }

    pub(super) fn stats(&self) -> StreamStats {
        let table = self.table();
        let inbound_connections = (table.connections.len() + table.handshakes.len()) as u64;
        StreamStats { inbound_connections, ..self.counters.read() }
    }

    /// Whether a request is being served.
    #[cfg(test)]
    pub(super) fn is_busy(&self) -> bool {
        self.table().connections.values().any(|open| open.busy > 0)
    }

    fn table(&self) -> MutexGuard<'_, InboundTable> {
        // A poisoned lock can be used: no code that holds it can leave the table half changed.
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The open connections, and the handshakes in progress.
#[derive(Default, Debug)]
struct InboundTable {
    connections: SortedMap<u64, InboundConnection>,
    /// The handshakes in progress, the oldest first. Each has the time when it began, and a sender. Dropping the sender
    /// ends the handshake.
    handshakes: SortedMap<u64, (Instant, oneshot::Sender<()>)>,
    /// The last number given out. Numbers identify connections, and order them by their last use.
    number: u64,
    is_closed: bool,
}

impl InboundTable {
    fn next_number(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    /// Closes the least recently used connection that is idle for at least `idle_min`. Returns `false` if there is
    /// none.
    fn evict(&mut self, idle_min: Duration) -> bool {
        let evicted = self.least_used(idle_min).and_then(|id| self.connections.remove(&id));
        if let Some(open) = &evicted {
            open.connection.close(code::EVICTED, &[]);
        }
        evicted.is_some()
    }

    fn least_used(&self, idle_min: Duration) -> Option<u64> {
        let idle = self.connections.iter().filter(|(_, open)| open.busy == 0 && open.used_at.elapsed() >= idle_min);
        idle.min_by_key(|(_, open)| open.used).map(|(id, _)| *id)
    }
}

/// A connection that another member opened.
#[derive(Debug)]
struct InboundConnection {
    used: u64,
    used_at: Instant,
    /// How many requests on it are being served.
    busy: usize,
    connection: Connection,
}

/// The room that is reserved for a handshake. Dropping this frees it.
#[derive(Debug)]
struct InboundHandshakeGuard {
    owner: Arc<InboundConnections>,
    id: u64,
    /// Completes when this handshake is given up to make room for a newer one.
    given_up: oneshot::Receiver<()>,
}

impl InboundHandshakeGuard {
    /// Returns the connection once the peer has proven that it is a member; `None` if it does not, or not in time.
    async fn finish(mut self, incoming: Incoming) -> Option<Connection> {
        let from = canonical(incoming.remote_address());
        let handshake = async { incoming.accept()?.await };
        let finished = tokio::select! {
            finished = timeout(self.owner.limits.handshake_timeout, handshake) => finished.ok(),
            _ = &mut self.given_up => None,
        };
        if let Some(Err(error)) = &finished {
            tracing::debug!(%from, %error, "refused a connection");
        }
        let connection = finished.and_then(Result::ok);
        if connection.is_none() {
            self.owner.counters.inbound_failed.add(1);
        }
        connection
    }
}

impl Drop for InboundHandshakeGuard {
    fn drop(&mut self) {
        self.owner.table().handshakes.remove(&self.id);
    }
}

/// The table entry of a connection. Dropping this removes the entry.
#[derive(Debug)]
struct InboundConnectionGuard {
    owner: Arc<InboundConnections>,
    id: u64,
}

impl Drop for InboundConnectionGuard {
    fn drop(&mut self) {
        // The connection is dropped after the lock is released.
        let removed = self.owner.table().connections.remove(&self.id);
        drop(removed);
    }
}

/// How a connection attempt is rejected: with a demand to prove the client's address first, or for good.
enum ConnectionRejection {
    ProveAddress,
    Refused,
}

/// An incoming request that is being served. While this value exists, the request's connection does not count as idle.
struct InboundRequestHandler {
    owner: Arc<InboundConnections>,
    from: SocketAddr,
    identity: Option<Certified>,
    connection: Connection,
    connection_id: u64,
}

impl InboundRequestHandler {
    fn begin(owner: &Arc<InboundConnections>, connection: &ProvedConnection, connection_id: u64) -> Self {
        owner.note_use(connection_id, |busy| busy + 1);
        let from = canonical(connection.quic.remote_address());
        let (identity, connection) = (connection.peer().cloned(), connection.quic.clone());
        Self { owner: Arc::clone(owner), from, identity, connection, connection_id }
    }

    async fn serve(self, mut send: ResetOnDropStream, mut receive: RecvStream) {
        let (limit, moved) = (self.owner.limits.request_timeout, || moved_bytes(&self.connection));
        let served = while_progressing(limit, moved, self.answer(&mut send, &mut receive)).await;
        let refusal = match served {
            Some(Ok(())) => return,
            Some(Err(refusal)) => refusal,
            None => code::TIMEOUT,
        };
        self.owner.counters.requests_refused.add(1);
        // Stopping fails if the whole request was read already. Then there is nothing to stop.
        let _ = receive.stop(refusal);
        send.reset(refusal);
    }

    /// Reads the request, waits for the response of the program, and sends it until it is acknowledged.
    async fn answer(&self, send: &mut ResetOnDropStream, receive: &mut RecvStream) -> Result<(), VarInt> {
        let InboundConnections { counters, limits, queue, requests, .. } = &*self.owner;
        let _open = requests.try_acquire().map_err(|_| code::REFUSED)?;
        let request = match receive.read_to_end(limits.request_bytes_max).await {
            Ok(request) => request.into(),
            Err(ReadToEndError::TooLong) => return Err(code::TOO_LONG),
            Err(ReadToEndError::Read(_)) => return Err(code::CANCELLED),
        };
        let (answer, answered) = oneshot::channel();
        let request = InboundRequest { from: self.from, identity: self.identity.clone(), request, answer };
        queue.try_send(request).map_err(|_| code::REFUSED)?;
        counters.requests.add(1);
        let answer = tokio::select! {
            // The progress of other requests on this connection must not prolong this wait.
            answer = timeout(limits.request_timeout, answered) => {
                answer.map_err(|_| code::TIMEOUT)?.ok().flatten().ok_or(code::REFUSED)?
            }
            // The requester has given up, so another request can have its place.
            () = send.stopped() => return Err(code::CANCELLED),
        };
        send.send(answer).await.map_err(|_| code::CANCELLED)?;
        // The connection counts as in use until the response is acknowledged.
        send.stopped().await;
        Ok(())
    }
}

impl Drop for InboundRequestHandler {
    fn drop(&mut self) {
        self.owner.note_use(self.connection_id, |busy| busy - 1);
    }
}
