//! The limits of streams, and the QUIC configuration that follows from them.

use std::sync::Arc;
use std::time::Duration;

use quinn::crypto::HmacKey;
use quinn::{
    ClientConfig, ConnectionId, ConnectionIdGenerator, EndpointConfig, NoneTokenStore, ServerConfig, TransportConfig,
};
use ring::rand::{SecureRandom, SystemRandom};

use super::StreamsStartError;
use crate::net::socket::QUIC_DATAGRAM_BYTES_MAX;
use crate::trust::identity_tls::IdentityTls;
use crate::trust::tls::ClusterTls;
use tidings_core::identity::CHAIN_BYTES_MAX;

/// Flow-control window of one stream: how many received bytes may wait to be read.
const STREAM_WINDOW_BYTES: u32 = 256 << 10;

/// Flow-control window of one connection: how many received bytes may wait to be read, and how many sent bytes may be
/// unacknowledged.
const CONNECTION_WINDOW_BYTES: u32 = 512 << 10;

/// Round-trip time that a new connection assumes until it has measured one. If the first packet is lost, it is sent
/// again after three times this duration. RFC 9002 recommends 333 ms for the internet; members of a cluster are closer.
const INITIAL_RTT: Duration = Duration::from_millis(100);

/// Limit on handshake bytes that arrived out of order and wait for the missing ones. A member sends less than 2 KiB in
/// a handshake, beside the certificates of its identity.
const HANDSHAKE_BYTES_MAX: usize = 8 << 10;

/// Limits on the buffered bytes of connection attempts that are not accepted yet: for one attempt, and for all
/// together.
const ATTEMPT_BYTES_MAX: (u64, u64) = (4 << 10, 64 << 10);

/// Limit on connection attempts that wait to be accepted.
const ATTEMPTS_MAX: usize = 64;

/// The limits of the streams of one member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct StreamLimits {
    /// Connections that this member opened and keeps. At the limit, the least recently used idle one is closed to open
    /// another. If none is idle, the request fails with [`Refused`](tidings_core::effect::StreamFailure::Refused).
    pub outbound_connections_max: usize,
    /// Connections that other members opened. At the limit, the least recently used idle one is closed for a new one.
    /// If none is idle, the new one is refused.
    pub inbound_connections_max: usize,
    /// Incoming handshakes in progress. They do not count as connections. At the limit, the oldest handshake is given
    /// up for a new one. From half the limit on, a new client must first prove its address.
    pub inbound_handshakes_max: usize,
    /// Minimum age at which an incoming handshake can be given up for a new one. While all handshakes in progress are
    /// younger, new ones are refused. A handshake that was given up keeps its memory for about a second.
    pub inbound_handshake_min: Duration,
    /// Minimum idle time after which an incoming connection can be closed for a new one. A closed connection keeps its
    /// memory for some round trips, so without this minimum a quick series of new connections could use any amount of
    /// memory.
    pub inbound_idle_min: Duration,
    /// Streams that are open at a time on one connection. Further streams wait.
    pub streams_per_connection_max: u32,
    /// Outgoing requests that are open at a time. More fail with
    /// [`Refused`](tidings_core::effect::StreamFailure::Refused).
    pub asks_open_max: usize,
    /// Incoming requests that are open at a time. More are refused.
    pub requests_open_max: usize,
    /// Size limit of a request in bytes. A larger one is not sent, and is refused when received.
    pub request_bytes_max: usize,
    /// Size limit of a response in bytes. A larger one fails with
    /// [`TooLong`](tidings_core::effect::StreamFailure::TooLong).
    pub answer_bytes_max: usize,
    /// Time limit of an outgoing request with its handshake, both attempts and the response. It starts again whenever
    /// the connection has moved 16 KiB. After that time the request fails with
    /// [`Timeout`](tidings_core::effect::StreamFailure::Timeout).
    pub ask_timeout: Duration,
    /// Time limit of an incoming request: to receive it, to answer it, and to have the response acknowledged. It
    /// starts again in the same way.
    pub request_timeout: Duration,
    /// Time limit of a handshake.
    pub handshake_timeout: Duration,
    /// How long a connection without packets is kept.
    pub idle_timeout: Duration,
    /// How long a request on a reused connection may get no packet from the peer before the connection counts as dead.
    /// If three times the connection's round-trip time is longer, that time is used instead.
    pub silence_max: Duration,
}

impl Default for StreamLimits {
    /// A connection was measured at 30 KiB of resident memory after small responses and 46 KiB after large ones. The
    /// allocator reuses most of it for the next connection, so all connections together stay below 5 MiB.
    ///
    /// Handshakes that outsiders begin and never finish take up to 20 MiB: a new handshake can replace an old one after
    /// `inbound_handshake_min`, but the memory of the old one is free only about a second later.
    fn default() -> Self {
        Self {
            outbound_connections_max: 24,
            inbound_connections_max: 8,
            inbound_handshakes_max: 64,
            inbound_handshake_min: Duration::from_millis(100),
            inbound_idle_min: Duration::from_millis(100),
            streams_per_connection_max: 32,
            asks_open_max: 128,
            requests_open_max: 64,
            request_bytes_max: 2 << 20,
            answer_bytes_max: 2 << 20,
            ask_timeout: Duration::from_secs(5),
            request_timeout: Duration::from_secs(5),
            handshake_timeout: Duration::from_secs(3),
            idle_timeout: Duration::from_secs(10),
            silence_max: Duration::from_millis(300),
        }
    }
}

impl StreamLimits {
    /// The configuration for connections that other members open.
    pub(super) fn server_config(&self, tls: &ClusterTls) -> Result<ServerConfig, StreamsStartError> {
        let mut transport = self.transport(tls)?;
        transport.max_concurrent_bidi_streams(self.streams_per_connection_max.into());
        let mut config = tls.server_config();
        config
            .transport_config(Arc::new(transport))
            .migration(false)
            .max_incoming(ATTEMPTS_MAX)
            .incoming_buffer_size(ATTEMPT_BYTES_MAX.0)
            .incoming_buffer_size_total(ATTEMPT_BYTES_MAX.1);
        Ok(config)
    }

    /// The configuration for connections that this member opens.
    pub(super) fn handshake_config(&self, tls: &ClusterTls) -> Result<HandshakeConfig, StreamsStartError> {
        let mut transport = self.transport(tls)?;
        transport.max_concurrent_bidi_streams(0u32.into());
        let mut client = tls.client_config();
        client.transport_config(Arc::new(transport)).token_store(Arc::new(NoneTokenStore));
        Ok(HandshakeConfig { client, server_name: tls.name().into(), identity: tls.identity() })
    }

    fn transport(&self, tls: &ClusterTls) -> Result<TransportConfig, StreamsStartError> {
        let idle = self.idle_timeout.try_into().map_err(|_| StreamsStartError::IdleTimeout(self.idle_timeout))?;
        let mut config = TransportConfig::default();
        config
            .max_concurrent_uni_streams(0u32.into())
            .max_idle_timeout(Some(idle))
            .stream_receive_window(STREAM_WINDOW_BYTES.into())
            .receive_window(CONNECTION_WINDOW_BYTES.into())
            .send_window(CONNECTION_WINDOW_BYTES.into())
            .initial_rtt(INITIAL_RTT)
            .initial_mtu(QUIC_DATAGRAM_BYTES_MAX)
            .mtu_discovery_config(None)
            .crypto_buffer_size(HANDSHAKE_BYTES_MAX + tls.identity().map_or(0, |_| CHAIN_BYTES_MAX))
            .allow_spin(false)
            .datagram_receive_buffer_size(None);
        Ok(config)
    }
}

/// What this member needs to open a connection.
#[derive(Clone, Debug)]
pub(super) struct HandshakeConfig {
    pub(super) client: ClientConfig,
    /// The server name to request.
    pub(super) server_name: Arc<str>,
    pub(super) identity: Option<Arc<IdentityTls>>,
}

/// The configuration of the port for QUIC. `reset_key` signs stateless resets.
pub(super) fn endpoint_config(reset_key: Arc<dyn HmacKey>) -> EndpointConfig {
    let mut config = EndpointConfig::new(reset_key);
    // Greasing would clear QUIC's fixed bit, which tells QUIC from gossip: see `QUIC_FIRST_BYTE`.
    config.grease_quic_bit(false);
    config.max_udp_payload_size(QUIC_DATAGRAM_BYTES_MAX).expect("1,200 bytes is the least that QUIC allows");
    if crate::host::is_simulated() {
        config.rng_seed(crate::host::random::random_bytes().ok());
    }
    config.cid_generator(|| Box::new(RandomIds(SystemRandom::new())));
    config
}

/// Generates random connection ids. They do not show which start of a member made them, so a restarted member answers
/// packets for its old connections with a stateless reset. quinn sends at most one stateless reset in 20 ms.
struct RandomIds(SystemRandom);

impl RandomIds {
    const BYTES: usize = 8;
}

impl ConnectionIdGenerator for RandomIds {
    fn generate_cid(&mut self) -> ConnectionId {
        let mut id = [0; Self::BYTES];
        self.0.fill(&mut id).expect("the system returned random bytes for the certificate");
        ConnectionId::new(&id)
    }

    fn cid_len(&self) -> usize {
        Self::BYTES
    }

    fn cid_lifetime(&self) -> Option<Duration> {
        None
    }
}
