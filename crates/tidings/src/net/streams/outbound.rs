//! The connections that this member opens, and the requests that it sends on them.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use quinn::{Endpoint, VarInt};
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;

use super::code;
use super::config::{HandshakeConfig, StreamLimits};
use super::progress::{moved_bytes, while_progressing};
use super::proved_connection::ProvedConnection;
use super::refused_handshakes::{HandshakeRefusal, RefusedHandshakes};
use super::request_attempt::{RequestAttemptError, exchange, failure_of};
use super::stats::{StreamCounters, StreamStats};
use super::tasks::StreamTasks;
use tidings_core::effect::StreamFailure;
use tidings_core::identity::Certified;
use tidings_core::sorted_map::SortedMap;

/// A response, and the identity that its sender has proved.
pub(crate) type ProvedAnswer = (Bytes, Option<Certified>);

/// Decides whether a peer with this identity may get a request.
type Entitlement = dyn Fn(&Certified) -> bool + Sync;

/// Sends requests to other members. Each request uses the open connection to its address, or opens a new one.
#[derive(Debug)]
pub(super) struct OutboundConnections {
    endpoint: Endpoint,
    handshake: Mutex<HandshakeConfig>,
    limits: StreamLimits,
    tasks: Arc<StreamTasks>,
    table: Mutex<OutboundTable>,
    /// One permit for each further request that may be open.
    requests: Semaphore,
    counters: StreamCounters,
    refused: RefusedHandshakes,
}

impl OutboundConnections {
    pub(super) fn new(
        endpoint: Endpoint,
        handshake: HandshakeConfig,
        limits: StreamLimits,
        tasks: Arc<StreamTasks>,
    ) -> Self {
        Self {
            endpoint,
            refused: RefusedHandshakes::new(handshake.identity.is_some()),
            handshake: Mutex::new(handshake),
            requests: Semaphore::new(limits.asks_open_max),
            limits,
            tasks,
            table: Mutex::default(),
            counters: StreamCounters::default(),
        }
    }

    pub(super) async fn ask(
        self: &Arc<Self>,
        to: SocketAddr,
        request: Bytes,
        is_entitled: &Entitlement,
    ) -> Result<ProvedAnswer, StreamFailure> {
        self.counters.asks.add(1);
        let asking = self.ask_with_retry(to, request, is_entitled);
        let answer = tokio::select! {
            biased;
            () = self.tasks.stopped() => Err(StreamFailure::Connection),
            answer = while_progressing(self.limits.ask_timeout, || self.moved_bytes(to), asking) => {
                answer.unwrap_or(Err(StreamFailure::Timeout))
            }
        };
        if answer.is_err() {
            self.counters.asks_failed.add(1);
        }
        answer
    }

    /// Whether a part of a response has arrived on any connection. A finished handshake proves less: in TLS 1.3, the
    /// client finishes before the server has checked its certificate.
    pub(super) fn has_responding_peer(&self) -> bool {
        self.table().connections.values().any(|open| match &*open.handshake.borrow() {
            Some(Ok(connection)) => connection.quic.stats().frame_rx.stream > 0,
            _ => false,
        })
    }

    fn moved_bytes(&self, to: SocketAddr) -> u64 {
        let open = self.table().connections.get(&to).and_then(|open| open.handshake.borrow().clone()?.ok());
        open.map_or(0, |connection| moved_bytes(&connection.quic))
    }

    async fn ask_with_retry(
        self: &Arc<Self>,
        to: SocketAddr,
        request: Bytes,
        is_entitled: &Entitlement,
    ) -> Result<ProvedAnswer, StreamFailure> {
        let _open = self.requests.try_acquire().map_err(|_| StreamFailure::Refused)?;
        if request.len() > self.limits.request_bytes_max {
            return Err(StreamFailure::Refused);
        }
        let lease = self.lease(to)?;
        let first = self.exchange(&lease, request.clone(), is_entitled).await;
        match first {
            Err(RequestAttemptError::Dead(_)) if lease.is_reused => {
                tracing::debug!(%to, "a reused connection was dead; sending the request again on a new one");
                self.counters.asks_repeated.add(1);
                drop(lease);
                let fresh = self.lease(to)?;
                self.exchange(&fresh, request, is_entitled).await.map_err(RequestAttemptError::failure)
            }
            outcome => outcome.map_err(RequestAttemptError::failure),
        }
    }

    /// Sends the request once, on the connection of `lease`. If that connection is dead, closes it and removes it for
    /// all other requests too.
    async fn exchange(
        &self,
        lease: &Lease,
        request: Bytes,
        is_entitled: &Entitlement,
    ) -> Result<ProvedAnswer, RequestAttemptError> {
        let connection = lease.connection().await.map_err(RequestAttemptError::Failed)?;
        if !connection.peer().is_none_or(is_entitled) {
            return Err(RequestAttemptError::Failed(StreamFailure::Refused));
        }
        let outcome = exchange(&connection.quic, request, &self.limits, lease.is_reused).await;
        if matches!(outcome, Err(RequestAttemptError::Dead(_))) {
            self.table().forget(lease.to, lease.id);
            if let Some(error) = connection.quic.close_reason() {
                self.refused.note_end(lease.to, &error);
            }
            connection.quic.close(code::TAKEN_FOR_DEAD, &[]);
        }
        let answer = outcome?;
        self.refused.note_answer(lease.to);
        Ok((answer, connection.peer().cloned()))
    }

    /// Returns a share in the connection to `to`. Opens the connection if none is open or being opened.
    fn lease(self: &Arc<Self>, to: SocketAddr) -> Result<Lease, StreamFailure> {
        let mut table = self.table();
        let used = table.next_number();
        if table.is_closed {
            return Err(StreamFailure::Connection);
        }
        if table.connections.get(&to).is_some_and(OutboundConnection::is_broken) {
            table.connections.remove(&to);
        }
        if let Some(open) = table.connections.get_mut(&to) {
            open.used = used;
            open.busy += 1;
            let is_reused = open.handshake.borrow().is_some();
            let (id, handshake) = (open.id, open.handshake.clone());
            return Ok(Lease { owner: Arc::clone(self), to, id, handshake, is_reused });
        }
        if table.connections.len() >= self.limits.outbound_connections_max {
            if !table.evict() {
                return Err(StreamFailure::Refused);
            }
            self.counters.evicted.add(1);
        }
        let (result, handshake) = watch::channel(None);
        table.connections.insert(to, OutboundConnection { id: used, used, busy: 1, handshake: handshake.clone() });
        drop(table);
        self.tasks.spawn_contained("connects to another member", Arc::clone(self).open(to, used, result));
        Ok(Lease { owner: Arc::clone(self), to, id: used, handshake, is_reused: false })
    }

    /// Opens the connection for entry `id` of the table and sends the result to `tell`. Removes the entry when the
    /// connection is closed.
    async fn open(self: Arc<Self>, to: SocketAddr, id: u64, tell: watch::Sender<HandshakeResult>) {
        self.counters.handshakes.add(1);
        let result = timeout(self.limits.handshake_timeout, self.connect(to)).await;
        let result = result.unwrap_or(Err(StreamFailure::Connection));
        let connection = match &result {
            Ok(connection) if self.table().has(to, id) => Some(connection.clone()),
            // The entry was evicted during the handshake.
            Ok(_) => None,
            Err(_) => {
                self.counters.handshakes_failed.add(1);
                None
            }
        };
        if connection.is_none() {
            self.table().forget(to, id);
        }
        tell.send_replace(Some(result));
        if let Some(connection) = connection {
            tokio::select! {
                error = connection.quic.closed() => self.refused.note_end(to, &error),
                () = connection.close_when_revoked() => {}
            }
            self.table().forget(to, id);
        }
    }

    async fn connect(&self, to: SocketAddr) -> Result<ProvedConnection, StreamFailure> {
        let HandshakeConfig { client, server_name, identity } =
            self.handshake.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let connecting = self.endpoint.connect_with(client, to, &server_name).map_err(|error| {
            tracing::debug!(%to, %error, "cannot connect");
            StreamFailure::Connection
        })?;
        let connection = connecting.await.map_err(|error| {
            self.refused.note_end(to, &error);
            tracing::debug!(%to, %error, "handshake failed");
            failure_of(&error)
        })?;
        ProvedConnection::new(connection, identity.as_deref()).ok_or(StreamFailure::Refused)
    }

    pub(super) fn refusal_of(&self, peer: SocketAddr) -> Option<HandshakeRefusal> {
        self.refused.of(peer)
    }

    /// Uses this configuration for further handshakes.
    pub(super) fn set_handshake(&self, handshake: HandshakeConfig) {
        *self.handshake.lock().unwrap_or_else(PoisonError::into_inner) = handshake;
    }

    /// Removes all connections, so that they get no new requests.
    pub(super) fn take_all(&self) -> Vec<OutboundConnection> {
        std::mem::take(&mut self.table().connections).into_values().collect()
    }

    /// Removes all connections. No more are opened.
    pub(super) fn close(&self) {
        let closed =
            std::mem::replace(&mut *self.table(), OutboundTable { is_closed: true, ..OutboundTable::default() });
        // The old table is dropped after the lock is released, because dropping the last handle of a connection closes
        // it.
        drop(closed);
    }

    pub(super) fn stats(&self) -> StreamStats {
        StreamStats { outbound_connections: self.table().connections.len() as u64, ..self.counters.read() }
    }

    fn table(&self) -> MutexGuard<'_, OutboundTable> {
        // A poisoned lock can be used: no code that holds it can leave the table half changed.
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The connections that are open or being opened, by address.
#[derive(Default, Debug)]
struct OutboundTable {
    connections: SortedMap<SocketAddr, OutboundConnection>,
    /// The last number given out. Numbers identify connections, and order them by their last use.
    number: u64,
    is_closed: bool,
}

impl OutboundTable {
    fn next_number(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    fn has(&self, to: SocketAddr, id: u64) -> bool {
        self.connections.get(&to).is_some_and(|open| open.id == id)
    }

    /// Removes the connection `id`, unless another one has replaced it.
    fn forget(&mut self, to: SocketAddr, id: u64) {
        if self.has(to, id) {
            self.connections.remove(&to);
        }
    }

    /// Closes the least recently used idle connection. Returns `false` if all are in use.
    fn evict(&mut self) -> bool {
        let idle = self.connections.iter().filter(|(_, open)| open.busy == 0);
        let Some(to) = idle.min_by_key(|(_, open)| open.used).map(|(to, _)| *to) else {
            return false;
        };
        if let Some(evicted) = self.connections.remove(&to) {
            evicted.close(code::EVICTED);
        }
        true
    }
}

/// The result of a handshake; `None` while it runs.
type HandshakeResult = Option<Result<ProvedConnection, StreamFailure>>;

/// A connection that this member opened, or is opening.
#[derive(Debug)]
pub(super) struct OutboundConnection {
    id: u64,
    used: u64,
    /// How many requests use the connection.
    busy: usize,
    handshake: watch::Receiver<HandshakeResult>,
}

impl OutboundConnection {
    /// Whether the connection failed, was closed, or has outlived the peer's certificate.
    fn is_broken(&self) -> bool {
        match &*self.handshake.borrow() {
            None => false,
            Some(Err(_)) => true,
            Some(Ok(connection)) => connection.quic.close_reason().is_some() || connection.has_peer_expired(),
        }
    }

    /// Closes the connection, if it is open.
    pub(super) fn close(&self, code: VarInt) {
        if let Some(Ok(connection)) = &*self.handshake.borrow() {
            connection.quic.close(code, &[]);
        }
    }
}

/// A share in a connection that this member opened. The connection is not idle while a share exists.
#[derive(Debug)]
struct Lease {
    owner: Arc<OutboundConnections>,
    to: SocketAddr,
    id: u64,
    handshake: watch::Receiver<HandshakeResult>,
    /// Whether the connection was already open when the request began. Then the peer may have restarted since its last
    /// packet, and the connection may be dead.
    is_reused: bool,
}

impl Lease {
    async fn connection(&self) -> Result<ProvedConnection, StreamFailure> {
        let mut handshake = self.handshake.clone();
        match handshake.wait_for(Option::is_some).await.as_deref() {
            Ok(Some(result)) => result.clone(),
            // The task that opens the connection has ended early, because the streams are being closed.
            Ok(None) | Err(_) => Err(StreamFailure::Connection),
        }
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let mut table = self.owner.table();
        let used = table.next_number();
        if let Some(open) = table.connections.get_mut(&self.to).filter(|open| open.id == self.id) {
            open.busy -= 1;
            open.used = used;
        }
    }
}
