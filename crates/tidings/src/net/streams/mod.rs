//! Requests and responses over authenticated QUIC streams, on the same UDP port as gossip. This module does not
//! interpret the content of requests and responses.
//!
//! A request uses the open connection to its address, or opens one. There are no keep-alives: both sides drop an idle
//! connection without sending a packet.
//!
//! **A peer that restarted** does not know its old connections. A request must not wait for such a dead connection to
//! time out:
//! - The restarted peer answers the first packet with a stateless reset, because its reset key is the same after a
//!   restart ([`ClusterTls::reset_key`]). This costs one round trip.
//! - The reset may not come: it was lost, or the peer listens on a wildcard address. So a request on a *reused*
//!   connection gives that connection up when no packet at all arrives for [`StreamLimits::silence_max`]. A live peer
//!   acknowledges within 25 ms and a round trip, however long its response takes.
//! - In both cases the request is sent once more, on a new connection.
//!
//! So **a request may arrive twice**: only send requests that do no harm when they arrive a second time.

mod code;
mod config;
mod inbound;
mod outbound;
pub(crate) mod progress;
mod proved_connection;
mod refused_handshakes;
mod request_attempt;
mod send_stream;
mod stats;
mod tasks;

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quinn::Endpoint;
use quinn::crypto::HmacKey;
use tokio::sync::mpsc;

pub(crate) use self::config::StreamLimits;
use self::config::endpoint_config;
use self::inbound::InboundConnections;
pub(crate) use self::inbound::InboundRequest;
use self::outbound::{OutboundConnections, ProvedAnswer};
pub(crate) use self::refused_handshakes::HandshakeRefusal;
pub(crate) use self::stats::StreamStats;
use self::tasks::StreamTasks;
use super::socket::{Socket, canonical};
use crate::host::panics::Panics;
use crate::trust::tls::{ClusterTls, TlsError};
use tidings_core::effect::StreamFailure;
use tidings_core::identity::Certified;

/// Why streams could not be started. Nothing is left running.
#[derive(Debug, thiserror::Error)]
pub enum StreamsStartError {
    /// The certificates could not be made or used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The idle timeout is longer than QUIC can encode.
    #[error("idle_timeout must be at most 2^62 ms, not {0:?}")]
    IdleTimeout(Duration),
    /// The endpoint could not use the port.
    #[error("cannot serve streams: {0}")]
    Endpoint(#[from] io::Error),
}

/// Sends and serves requests over QUIC. Dropping it calls [`close`](Self::close).
#[derive(Debug)]
pub(crate) struct Streams {
    endpoint: Endpoint,
    limits: StreamLimits,
    outbound: Arc<OutboundConnections>,
    inbound: Arc<InboundConnections>,
    tasks: Arc<StreamTasks>,
}

impl Streams {
    /// Serves and sends requests on `socket`, as a member of the cluster that `tls` was made for. Incoming requests go
    /// to `inbound`; while that queue is full they are refused.
    ///
    /// All work runs in tasks of the current tokio runtime. The caller must keep calling [`Socket::receive`], which
    /// delivers the packets.
    ///
    /// # Errors
    /// See [`StreamsStartError`].
    ///
    /// # Panics
    /// If there is no current tokio runtime, or one without timers.
    pub(crate) fn start(
        socket: Arc<Socket>,
        tls: &ClusterTls,
        limits: StreamLimits,
        inbound: mpsc::Sender<InboundRequest>,
        panics: Panics,
    ) -> Result<Self, StreamsStartError> {
        let reset_key = tls.reset_key(socket.local_addr())?;
        Self::start_with(&socket, tls, limits, inbound, reset_key, panics)
    }

    /// Sends a request to `to` and returns the response. Nothing happens until the future is polled. Dropping the
    /// future cancels the request.
    ///
    /// # Errors
    /// - [`StreamFailure::Connection`]: no member answered at that address, or the connection broke.
    /// - [`StreamFailure::Timeout`]: [`StreamLimits::ask_timeout`] has passed.
    /// - [`StreamFailure::TooLong`]: the response is longer than [`StreamLimits::answer_bytes_max`].
    /// - [`StreamFailure::Refused`]: the peer refused the request, one side did not accept the other as a member of its
    ///   cluster, or a limit of this member is reached.
    pub(crate) fn ask(
        &self,
        to: SocketAddr,
        request: Bytes,
    ) -> impl Future<Output = Result<Bytes, StreamFailure>> + Send + 'static + use<> {
        let ask = self.ask_if(to, request, |_| true);
        async move { ask.await.map(|(answer, _)| answer) }
    }

    /// Like [`ask`](Self::ask), but a peer that proves an identity gets the request only if it `is_entitled`. Also
    /// returns that identity.
    pub(crate) fn ask_if<F: Fn(&Certified) -> bool + Send + Sync + 'static>(
        &self,
        to: SocketAddr,
        request: Bytes,
        is_entitled: F,
    ) -> impl Future<Output = Result<ProvedAnswer, StreamFailure>> + Send + 'static + use<F> {
        let outbound = Arc::clone(&self.outbound);
        async move { outbound.ask(canonical(to), request, &is_entitled).await }
    }

    /// Uses other certificates from now on. With `ends_after`, connections that were opened with the old certificates
    /// get no new requests. They are closed after this time, so that responses in progress still arrive.
    ///
    /// # Errors
    /// See [`StreamsStartError`]; then nothing has changed.
    pub(crate) fn renew(&self, tls: &ClusterTls, ends_after: Option<Duration>) -> Result<(), StreamsStartError> {
        let server = self.limits.server_config(tls)?;
        let handshake = self.limits.handshake_config(tls)?;
        self.endpoint.set_server_config(Some(server));
        self.outbound.set_handshake(handshake);
        self.inbound.set_identity(tls.identity());
        let Some(ends_after) = ends_after else { return Ok(()) };
        let (outbound, inbound) = (self.outbound.take_all(), self.inbound.connections());
        self.tasks.spawn_contained("closes connections of old keys", async move {
            tokio::time::sleep(ends_after).await;
            outbound.iter().for_each(|connection| connection.close(code::RENEWED));
            inbound.iter().for_each(|connection| connection.close(code::RENEWED, &[]));
        });
        Ok(())
    }

    /// Why the last connection to this address was refused, if a certificate was the reason.
    pub(crate) fn refusal_of(&self, peer: SocketAddr) -> Option<HandshakeRefusal> {
        self.outbound.refusal_of(canonical(peer))
    }

    /// Whether this member has an open connection on which a response has begun to arrive.
    pub(crate) fn has_responding_peer(&self) -> bool {
        self.outbound.has_responding_peer()
    }

    /// Returns the counters and the number of open connections.
    pub(crate) fn stats(&self) -> StreamStats {
        let mut stats = self.outbound.stats();
        stats.add(&self.inbound.stats());
        stats
    }

    /// Ends all requests and connections without sending a packet. Outgoing requests fail, incoming ones get no
    /// response. A peer notices this only if it sends another packet to this member. Memory and socket are free once
    /// the runtime has run the tasks a last time, or is dropped.
    pub(crate) fn close(&self) {
        self.tasks.stop();
        self.outbound.close();
        self.inbound.close();
    }

    fn start_with(
        socket: &Arc<Socket>,
        tls: &ClusterTls,
        limits: StreamLimits,
        inbound: mpsc::Sender<InboundRequest>,
        reset_key: Arc<dyn HmacKey>,
        panics: Panics,
    ) -> Result<Self, StreamsStartError> {
        let server = limits.server_config(tls)?;
        let handshake = limits.handshake_config(tls)?;
        let tasks = Arc::new(StreamTasks::new(panics));
        let endpoint = Endpoint::new_with_abstract_socket(
            endpoint_config(reset_key),
            Some(server),
            Arc::new(socket.quic_socket()),
            tasks.clone(),
        )?;
        let outbound = OutboundConnections::new(endpoint.clone(), handshake, limits.clone(), Arc::clone(&tasks));
        let inbound =
            InboundConnections::new(endpoint.clone(), tls.identity(), limits.clone(), inbound, Arc::clone(&tasks));
        let (outbound, inbound) = (Arc::new(outbound), Arc::new(inbound));
        tasks.spawn_fatal("accepts connections of other members", Arc::clone(&inbound).accept());
        Ok(Self { endpoint, limits, outbound, inbound, tasks })
    }
}

impl Drop for Streams {
    fn drop(&mut self) {
        self.close();
    }
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, Ipv6Addr};
    use std::sync::Weak;

    use tokio::task::AbortHandle;
    use tokio::time::timeout;

    use super::config::HandshakeConfig;
    use super::*;
    use crate::trust::tls::{DEVELOPMENT_KEY, MEMBER_NAME};

    const BOUND: Duration = Duration::from_secs(10);
    const TAG: u32 = 0x7e57;

    /// A port with streams, a task that reads the port, and a task that answers requests.
    struct Member {
        streams: Streams,
        socket: Arc<Socket>,
        gossip: mpsc::UnboundedReceiver<(SocketAddr, Vec<u8>)>,
        tasks: [AbortHandle; 2],
    }

    impl Member {
        fn start() -> Self {
            Self::with(StreamLimits::default())
        }

        fn with(limits: StreamLimits) -> Self {
            Self::of((Ipv4Addr::LOCALHOST, 0).into(), &ClusterTls::mint(&DEVELOPMENT_KEY, TAG).unwrap(), limits)
        }

        fn of(addr: SocketAddr, tls: &ClusterTls, limits: StreamLimits) -> Self {
            let socket = Socket::bind(addr).unwrap();
            let reset_key = tls.reset_key(socket.local_addr()).unwrap();
            Self::on(socket, tls, limits, reset_key)
        }

        fn on(socket: Arc<Socket>, tls: &ClusterTls, limits: StreamLimits, reset_key: Arc<dyn HmacKey>) -> Self {
            let (inbound, questions) = mpsc::channel(64);
            let (heard, gossip) = mpsc::unbounded_channel();
            let streams =
                Streams::start_with(&socket, tls, limits, inbound, reset_key, Panics::without_member()).unwrap();
            let reader = tokio::spawn(read(Arc::clone(&socket), heard)).abort_handle();
            let answerer = tokio::spawn(answer(questions)).abort_handle();
            Self { streams, socket, gossip, tasks: [reader, answerer] }
        }

        fn addr(&self) -> SocketAddr {
            self.socket.local_addr()
        }

        async fn ask(&self, to: &Self, request: &'static [u8]) -> Result<Bytes, StreamFailure> {
            self.ask_at(to.addr(), request).await
        }

        async fn ask_at(&self, to: SocketAddr, request: &'static [u8]) -> Result<Bytes, StreamFailure> {
            timeout(BOUND, self.streams.ask(to, Bytes::from_static(request))).await.unwrap()
        }

        /// Ends without a packet to its peers, and returns the address once the port is free.
        async fn die(self) -> SocketAddr {
            let (addr, port) = (self.addr(), Arc::downgrade(&self.socket));
            drop(self);
            until(|| Weak::strong_count(&port) == 0).await;
            addr
        }
    }

    impl Drop for Member {
        fn drop(&mut self) {
            self.tasks.iter().for_each(AbortHandle::abort);
        }
    }

    async fn read(socket: Arc<Socket>, heard: mpsc::UnboundedSender<(SocketAddr, Vec<u8>)>) {
        loop {
            socket.readable().await.unwrap();
            socket.receive(&mut |from, bytes| drop(heard.send((from, bytes.to_vec())))).unwrap();
        }
    }

    /// Refuses "no", never answers "hold", answers a number with that many bytes, and echoes everything else.
    async fn answer(mut questions: mpsc::Receiver<InboundRequest>) {
        let mut held = Vec::new();
        while let Some(InboundRequest { request, answer, .. }) = questions.recv().await {
            let number = std::str::from_utf8(&request).ok().and_then(|text| text.parse::<usize>().ok());
            match (&request[..], number) {
                (b"no", _) => drop(answer.send(None)),
                (b"hold", _) => held.push(answer),
                (_, Some(size)) => drop(answer.send(Some(vec![7; size].into()))),
                _ => drop(answer.send(Some(request))),
            }
        }
    }

    async fn until(is_true: impl Fn() -> bool) {
        crate::registry::fixture::eventually("the condition holds", async || is_true()).await;
    }

    fn tls(tag: u32) -> ClusterTls {
        ClusterTls::mint(&DEVELOPMENT_KEY, tag).unwrap()
    }

    fn random_reset_key() -> Arc<dyn HmacKey> {
        tls(TAG).reset_key((Ipv4Addr::UNSPECIFIED, 0).into()).unwrap()
    }

    #[tokio::test]
    async fn gossip_and_streams_share_one_port_both_ways() {
        let (mut a, mut b) = (Member::start(), Member::start());
        a.socket.send(b.addr(), b"\x01 from a").unwrap();
        assert_eq!(a.ask(&b, b"a asks").await.unwrap(), "a asks");
        b.socket.send(a.addr(), b"\x01 from b").unwrap();
        assert_eq!(b.ask(&a, b"b asks").await.unwrap(), "b asks");
        assert_eq!(timeout(BOUND, b.gossip.recv()).await.unwrap().unwrap(), (a.addr(), b"\x01 from a".to_vec()));
        assert_eq!(timeout(BOUND, a.gossip.recv()).await.unwrap().unwrap(), (b.addr(), b"\x01 from b".to_vec()));
        for member in [&a, &b] {
            let stats = member.socket.stats();
            assert_eq!((stats.gossip_sent_datagrams, stats.gossip_received_datagrams), (1, 1));
            assert!(stats.quic_sent_bytes > 1200 && stats.quic_received_bytes > 1200, "{stats:?}");
        }
    }

    #[tokio::test]
    async fn a_question_and_an_answer_of_two_mebibytes_arrive_whole() {
        static QUESTION: [u8; 2 << 20] = [3; 2 << 20];
        let (a, b) = (Member::start(), Member::start());
        let answer = a.ask(&b, &QUESTION).await.unwrap();
        assert!(answer == QUESTION[..]);
    }

    #[tokio::test]
    async fn twenty_questions_at_once_share_one_connection() {
        let (a, b) = (Member::start(), Member::start());
        let asks: Vec<_> =
            (0..20).map(|n: u8| (n, tokio::spawn(a.streams.ask(b.addr(), vec![b'x', n].into())))).collect();
        for (n, ask) in asks {
            assert_eq!(timeout(BOUND, ask).await.unwrap().unwrap().unwrap(), [b'x', n][..]);
        }
        assert_eq!(a.streams.stats().handshakes, 1);
        assert_eq!((a.streams.stats().outbound_connections, b.streams.stats().inbound_connections), (1, 1));
    }

    #[tokio::test]
    async fn a_member_with_another_key_is_refused_both_ways() {
        let member = Member::start();
        let stranger = Member::of(
            (Ipv4Addr::LOCALHOST, 0).into(),
            &ClusterTls::mint(&[9; 32], TAG).unwrap(),
            StreamLimits::default(),
        );
        assert_eq!(stranger.ask(&member, b"let me in").await, Err(StreamFailure::Refused));
        assert_eq!(member.ask(&stranger, b"who are you").await, Err(StreamFailure::Refused));
        assert_eq!(member.streams.stats().requests + stranger.streams.stats().requests, 0);
    }

    #[tokio::test]
    async fn a_client_without_a_members_certificate_is_refused() {
        for name in [None, Some("laptop.example.com")] {
            // The client trusts the member's certificate, so only the member's check of the client certificate can
            // refuse it.
            let (member, outsider) = (Member::start(), Member::start());
            let client = ClusterTls::outsider_client_config(&DEVELOPMENT_KEY, TAG, name);
            outsider.streams.outbound.set_handshake(HandshakeConfig {
                client,
                server_name: MEMBER_NAME.into(),
                identity: None,
            });
            assert_eq!(outsider.ask(&member, b"let me in").await, Err(StreamFailure::Refused), "{name:?}");
            assert_eq!(member.streams.stats().inbound_failed, 1, "{name:?}");
        }
    }

    #[tokio::test]
    async fn a_member_of_another_cluster_is_refused() {
        let member = Member::start();
        let other = Member::of((Ipv4Addr::LOCALHOST, 0).into(), &tls(TAG + 1), StreamLimits::default());
        assert_eq!(other.ask(&member, b"hello").await, Err(StreamFailure::Refused));
        assert_eq!(member.ask(&other, b"hello").await, Err(StreamFailure::Refused));
        assert_eq!((member.streams.stats().inbound_failed, member.streams.stats().handshakes_failed), (1, 1));
    }

    #[tokio::test]
    async fn an_answer_above_the_limit_is_too_long_and_the_connection_lives_on() {
        let (a, b) = (Member::with(StreamLimits { answer_bytes_max: 1000, ..Default::default() }), Member::start());
        assert_eq!(a.ask(&b, b"1001").await, Err(StreamFailure::TooLong));
        assert_eq!(a.ask(&b, b"1000").await.unwrap().len(), 1000);
        assert_eq!(a.streams.stats().handshakes, 1);
    }

    #[tokio::test]
    async fn a_question_above_either_limit_is_refused() {
        let tight = StreamLimits { request_bytes_max: 4, ..Default::default() };
        let (a, b) = (Member::start(), Member::with(tight));
        assert_eq!(a.ask(&b, b"12345").await, Err(StreamFailure::Refused));
        assert_eq!(b.streams.stats().requests_refused, 1);
        assert_eq!(b.ask(&a, b"12345").await, Err(StreamFailure::Refused));
        assert_eq!(b.streams.stats().handshakes, 0);
    }

    #[tokio::test]
    async fn no_answer_is_a_refusal() {
        let (a, b) = (Member::start(), Member::start());
        assert_eq!(a.ask(&b, b"no").await, Err(StreamFailure::Refused));
        assert_eq!(b.streams.stats().requests_refused, 1);
        assert_eq!(a.ask(&b, b"yes").await.unwrap(), "yes");
    }

    #[tokio::test]
    async fn a_full_queue_of_questions_refuses_more() {
        let (a, b) = (Member::start(), Member::with(StreamLimits { requests_open_max: 1, ..Default::default() }));
        let held = tokio::spawn(a.streams.ask(b.addr(), "hold".into()));
        until(|| b.streams.stats().requests == 1).await;
        assert_eq!(a.ask(&b, b"one too many").await, Err(StreamFailure::Refused));
        held.abort();
    }

    #[tokio::test]
    async fn a_question_that_takes_too_long_here_is_given_up_and_makes_room() {
        let limits =
            StreamLimits { request_timeout: Duration::from_millis(100), requests_open_max: 1, ..Default::default() };
        let (a, b) = (Member::start(), Member::with(limits));
        assert_eq!(a.ask(&b, b"hold").await, Err(StreamFailure::Refused));
        assert_eq!(b.streams.stats().requests_refused, 1);
        assert_eq!(a.ask(&b, b"next").await.unwrap(), "next");
    }

    #[tokio::test]
    async fn more_streams_than_a_connection_may_have_wait_for_their_turn() {
        let limits = StreamLimits { streams_per_connection_max: 4, ..Default::default() };
        let patient = StreamLimits { ask_timeout: Duration::from_millis(500), ..Default::default() };
        let (a, b) = (Member::with(patient), Member::with(limits));
        let held: Vec<_> = (0..6).map(|_| tokio::spawn(a.streams.ask(b.addr(), "hold".into()))).collect();
        until(|| b.streams.stats().requests == 4).await;
        for one in held {
            assert_eq!(one.await.unwrap(), Err(StreamFailure::Timeout));
        }
        assert_eq!(a.streams.stats().handshakes, 1);
        assert_eq!(a.ask(&b, b"later").await.unwrap(), "later");
    }

    #[tokio::test]
    async fn more_questions_of_ours_than_may_be_open_are_refused_here() {
        let (a, b) = (Member::with(StreamLimits { asks_open_max: 2, ..Default::default() }), Member::start());
        let held: Vec<_> = (0..2).map(|_| tokio::spawn(a.streams.ask(b.addr(), "hold".into()))).collect();
        until(|| b.streams.stats().requests == 2).await;
        assert_eq!(a.ask(&b, b"one too many").await, Err(StreamFailure::Refused));
        assert_eq!(b.streams.stats().requests, 2, "nothing was sent");
        held.iter().for_each(tokio::task::JoinHandle::abort);
    }

    #[tokio::test]
    async fn a_slow_answer_on_a_reused_connection_is_waited_for() {
        // The peer takes longer than `silence_max` to answer. It has acknowledged the request, so it does not count as
        // dead.
        let limits = StreamLimits {
            silence_max: Duration::from_millis(50),
            ask_timeout: Duration::from_millis(400),
            ..Default::default()
        };
        let (a, b) = (Member::with(limits), Member::start());
        a.ask(&b, b"warm up").await.unwrap();
        assert_eq!(a.ask(&b, b"hold").await, Err(StreamFailure::Timeout));
        assert_eq!(a.streams.stats().asks_repeated, 0);
        assert_eq!(a.ask(&b, b"still there").await.unwrap(), "still there");
        assert_eq!(a.streams.stats().handshakes, 1);
    }

    #[tokio::test]
    async fn nobody_there_is_a_failed_connection() {
        let limits = StreamLimits { handshake_timeout: Duration::from_millis(200), ..Default::default() };
        let (a, b) = (Member::with(limits), Member::start());
        let gone = b.die().await;
        assert_eq!(a.ask_at(gone, b"anybody").await, Err(StreamFailure::Connection));
        assert_eq!((a.streams.stats().handshakes_failed, a.streams.stats().outbound_connections), (1, 0));
    }

    #[tokio::test]
    async fn a_restarted_peer_tells_at_once_that_the_old_connection_is_dead() {
        // The second response cannot be due to `silence_max`, which is longer than the test waits.
        let (a, b) = (Member::with(StreamLimits { silence_max: BOUND, ..Default::default() }), Member::start());
        a.ask(&b, b"before").await.unwrap();
        let addr = b.die().await;
        let _b = Member::of(addr, &tls(TAG), StreamLimits::default());
        assert_eq!(a.ask_at(addr, b"after").await.unwrap(), "after");
        assert_eq!((a.streams.stats().asks_repeated, a.streams.stats().handshakes), (1, 2));
    }

    #[tokio::test]
    async fn a_restarted_peer_that_cannot_reset_is_reached_after_the_silence() {
        let limits = StreamLimits { silence_max: Duration::from_millis(100), ..Default::default() };
        let (a, b) = (Member::with(limits), Member::start());
        a.ask(&b, b"before").await.unwrap();
        let addr = b.die().await;
        let socket = Socket::bind(addr).unwrap();
        let _b = Member::on(socket, &tls(TAG), StreamLimits::default(), random_reset_key());
        let started = tokio::time::Instant::now();
        let asks: Vec<_> = (0..5).map(|_| tokio::spawn(a.streams.ask(addr, "after".into()))).collect();
        for ask in asks {
            assert_eq!(timeout(BOUND, ask).await.unwrap().unwrap().unwrap(), "after");
        }
        assert!(started.elapsed() < Duration::from_secs(1), "{:?}", started.elapsed());
        assert_eq!((a.streams.stats().asks_repeated, a.streams.stats().handshakes), (5, 2));
    }

    #[tokio::test]
    async fn an_idle_connection_is_forgotten_without_a_packet() {
        // A handshake, a request and a response take fewer than ten packets. Keep-alives or close packets would exceed
        // that.
        let limits = StreamLimits { idle_timeout: Duration::from_millis(500), ..Default::default() };
        let (a, b) = (Member::with(limits.clone()), Member::with(limits));
        a.ask(&b, b"once").await.unwrap();
        until(|| a.streams.stats().outbound_connections == 0 && b.streams.stats().inbound_connections == 0).await;
        let sent = [&a, &b].map(|member| member.socket.stats().quic_sent_datagrams);
        assert!(sent.iter().all(|datagrams| *datagrams < 10), "{sent:?}");
        assert_eq!(a.ask(&b, b"again").await.unwrap(), "again");
    }

    #[tokio::test]
    async fn the_least_recently_used_connection_makes_room() {
        let limits = StreamLimits { outbound_connections_max: 2, ..Default::default() };
        let (a, peers) = (Member::with(limits), [Member::start(), Member::start(), Member::start()]);
        for peer in [0, 1, 0, 2, 0] {
            a.ask(&peers[peer], b"hello").await.unwrap();
        }
        assert_eq!((a.streams.stats().handshakes, a.streams.stats().evicted), (3, 1));
        assert_eq!(a.streams.stats().outbound_connections, 2);
        until(|| peers[1].streams.stats().inbound_connections == 0).await;
    }

    #[tokio::test]
    async fn a_newcomer_takes_the_place_of_an_idle_connection_but_not_of_a_busy_one() {
        let limits =
            StreamLimits { inbound_connections_max: 1, inbound_idle_min: Duration::ZERO, ..Default::default() };
        let (full, a, b) = (Member::with(limits), Member::start(), Member::start());
        a.ask(&full, b"first").await.unwrap();
        until(|| !full.streams.inbound.is_busy()).await;
        b.ask(&full, b"second").await.unwrap();
        assert_eq!(full.streams.stats().evicted, 1);
        let held = tokio::spawn(b.streams.ask(full.addr(), "hold".into()));
        until(|| full.streams.stats().requests == 3).await;
        assert_eq!(a.ask(&full, b"third").await, Err(StreamFailure::Refused));
        held.abort();
    }

    /// Makes `stranger` begin a handshake with `to` that never ends: `to` gets only the first packet and the proof of
    /// the address.
    async fn half_open(stranger: &Member, to: &Member) {
        let relay = tokio::net::UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        tokio::spawn(stranger.streams.ask(relay.local_addr().unwrap(), "never asked".into()));
        let mut packet = [0; 2_048];
        loop {
            let (len, from) = timeout(BOUND, relay.recv_from(&mut packet)).await.unwrap().unwrap();
            // These bits mark a Retry packet (RFC 9000, section 17.2.5).
            let is_retry = packet[0] & 0xf0 == 0xf0;
            let receiver = match from == to.addr() {
                true if is_retry => stranger.addr(),
                true => return,
                false => to.addr(),
            };
            relay.send_to(&packet[..len], receiver).await.unwrap();
        }
    }

    #[tokio::test]
    async fn handshakes_that_never_end_keep_no_member_out() {
        let limits = StreamLimits {
            inbound_connections_max: 1,
            inbound_handshakes_max: 2,
            inbound_handshake_min: Duration::ZERO,
            ..Default::default()
        };
        let (attacked, stranger, member) = (Member::with(limits), Member::start(), Member::start());
        for _ in 0..5 {
            half_open(&stranger, &attacked).await;
        }
        assert_eq!(attacked.streams.stats().evicted, 3);
        assert_eq!(member.ask(&attacked, b"let me in").await.unwrap(), "let me in");
    }

    #[tokio::test]
    async fn streams_work_over_ipv6_and_name_the_asker_as_gossip_does() {
        let v6 = || Member::of((Ipv6Addr::LOCALHOST, 0).into(), &tls(TAG), StreamLimits::default());
        let (a, b) = (v6(), v6());
        assert_eq!(a.ask(&b, b"six").await.unwrap(), "six");
    }

    #[tokio::test]
    async fn a_dual_stack_member_is_asked_and_seen_in_ipv4() {
        let socket = Socket::bind((Ipv6Addr::UNSPECIFIED, 0).into()).unwrap();
        let (inbound, mut questions) = mpsc::channel(1);
        let wide =
            Streams::start(Arc::clone(&socket), &tls(TAG), StreamLimits::default(), inbound, Panics::without_member())
                .unwrap();
        let reader = tokio::spawn(read(Arc::clone(&socket), mpsc::unbounded_channel().0));
        let v4 = Member::start();
        let wide_v4 = SocketAddr::new(Ipv4Addr::LOCALHOST.into(), socket.local_addr().port());
        let ask = tokio::spawn(v4.streams.ask(wide_v4, "four".into()));
        let question = timeout(BOUND, questions.recv()).await.unwrap().unwrap();
        assert_eq!(question.from, v4.addr());
        question.answer.send(Some("seen".into())).unwrap();
        assert_eq!(timeout(BOUND, ask).await.unwrap().unwrap().unwrap(), "seen");
        assert_eq!(timeout(BOUND, wide.ask(v4.addr(), "back".into())).await.unwrap().unwrap(), "back");
        reader.abort();
    }

    #[tokio::test]
    async fn closing_fails_open_questions_and_frees_the_port() {
        let (a, b) = (Member::start(), Member::start());
        let held = tokio::spawn(a.streams.ask(b.addr(), "hold".into()));
        until(|| b.streams.stats().requests == 1).await;
        a.streams.close();
        assert_eq!(timeout(BOUND, held).await.unwrap().unwrap(), Err(StreamFailure::Connection));
        assert_eq!(a.ask(&b, b"more").await, Err(StreamFailure::Connection));
        let addr = a.die().await;
        Socket::bind(addr).unwrap();
    }
}
