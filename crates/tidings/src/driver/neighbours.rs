//! Idle TCP connections between neighbours on the ring. When a process ends, its kernel closes them at once. The member
//! at the other end then probes the process, and need not wait for its next regular probe.
//!
//! A connection proves nothing. A closed one only causes a probe, so a member loses nothing but time where TCP is
//! blocked. Each member connects to those that [`Node::neighbours`](tidings_core::node::Node::neighbours) names, at the
//! port number of their gossip. Each side sends one [`Introduction`]; afterwards the connection is silent. A side
//! that no longer needs it sends one byte before it closes it.
//!
//! Any process can connect. So a connection gets one of the places for members only after its introduction. One that
//! ends without a byte is a [host probe](super::host_connects).

use std::future::Future;
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::host::descriptors::NotForChildren;
use ring::{hkdf, hmac};
use socket2::TcpKeepalive;
use tidings_core::membership::{NodeId, Peer};
use tidings_core::sorted_map::SortedMap;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::SharedDriverState;
use crate::counter::AtomicCounter;
use crate::host::random::salt;
use crate::host::tcp::{TcpListener, TcpStream, kernel_socket};
use crate::net::places::Places;
use crate::trust::keys::{ClusterKey, Keyring};

/// Limit on connections that other members have opened to this one. Usually there are two.
const NEIGHBOURS_ACCEPTED_MAX: usize = 6;

/// Limit on accepted connections whose introduction has not arrived yet. A member sends it at once, so its connection
/// is closed only if this many others arrive between two of its packets.
const INTRODUCTIONS_AWAITED_MAX: usize = 32;

/// Average time between two new connections of a member. When many members start or change at once, they do not all
/// connect at the same moment.
const CONNECT_EVERY: Duration = Duration::from_secs(1);

/// How long a connection may take until both sides have introduced themselves.
const INTRODUCED_WITHIN: Duration = Duration::from_secs(2);

/// How long to wait before another attempt to connect to the same neighbour.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// How long a connection is silent before the kernel checks it. Firewalls forget connections that are silent for
/// longer.
const KEEPALIVE_AFTER: Duration = Duration::from_secs(120);

/// Counts the connections of a member to its neighbours.
#[derive(Default, Debug)]
pub(crate) struct NeighbourCounts {
    /// Connections that this member has opened.
    open: AtomicU64,
    /// Members to which this one should be connected.
    wanted: AtomicU64,
    /// Accepted connections on which no member of this cluster introduced itself, except host probes.
    pub(super) refused: AtomicCounter,
}

impl NeighbourCounts {
    /// Returns how many neighbours this member has connected to, and how many there are.
    pub(crate) fn read(&self) -> (u64, u64) {
        (self.open.load(Ordering::Relaxed), self.wanted.load(Ordering::Relaxed))
    }
}

/// What keeps the connections of one member.
pub(super) struct NeighbourConnections {
    pub(super) shared: Arc<SharedDriverState>,
    pub(super) cluster: u32,
    /// The members to which this one should be connected.
    pub(super) neighbours: watch::Receiver<Vec<Peer>>,
    /// Gets the members whose connection was closed.
    pub(super) doubts: mpsc::Sender<NodeId>,
}

/// How a connection ended.
enum End {
    /// The process at the other end has ended, or the network closed the connection.
    Lost,
    /// One of the two members no longer needed it, or it was never established.
    Closed,
}

impl NeighbourConnections {
    /// Keeps the connections until the member ends. `listener` is set if the port is bound already.
    pub(super) async fn run(mut self, listener: Option<TcpListener>) {
        let listener = match listener {
            Some(listener) => Ok(listener),
            None => TcpListener::bind(self.shared.local).await,
        };
        let listener = listener.map(NotForChildren::new);
        if let Err(error) = &listener {
            tracing::debug!(target: crate::NODE_LOG, %error, "no connections from neighbours: cannot listen on TCP");
        }
        let (mut introductions, mut awaited) = (JoinSet::new(), Places::new(INTRODUCTIONS_AWAITED_MAX));
        let (mut inbound, mut members) = (JoinSet::new(), Places::new(NEIGHBOURS_ACCEPTED_MAX));
        let mut outbound = JoinSet::new();
        let mut closers: SortedMap<NodeId, oneshot::Sender<()>> = SortedMap::new();
        let mut next = Instant::now();
        let mut was_settled = false;
        loop {
            let is_settled = self.are_all_neighbours(&closers);
            if std::mem::replace(&mut was_settled, is_settled) && !is_settled {
                next = next.max(Instant::now() + random_part_of(CONNECT_EVERY));
            }
            tokio::select! {
                // The driver holds the receiver until the member ends.
                () = self.doubts.closed() => return,
                (stream, from) = accept(&listener) => {
                    // After a pause of this process, many host probes may wait here. They take no places.
                    if !has_ended(&stream) {
                        let is_displaced = awaited.take(from);
                        introductions.spawn(introduce(stream, Arc::clone(&self.shared), self.cluster, is_displaced));
                    }
                    // Let the introductions that have arrived be read, before further connections take their places.
                    tokio::task::yield_now().await;
                }
                Some(introduced) = introductions.join_next() => {
                    if let Ok(Some((id, mut stream))) = introduced {
                        let is_displaced = members.take(id);
                        inbound.spawn(async move { (id, hold(&mut stream, is_displaced).await) });
                    }
                }
                Some(ended) = inbound.join_next() => self.note_end(ended),
                Some(ended) = outbound.join_next() => {
                    if let Ok((id, _)) = &ended {
                        closers.remove(id);
                    }
                    self.note_end(ended);
                }
                Ok(()) = self.neighbours.changed() => {
                    self.shared.neighbours.wanted.store(self.neighbours.borrow().len() as u64, Ordering::Relaxed);
                }
                () = sleep_until(next), if !is_settled => {
                    next = Instant::now() + CONNECT_EVERY / 2 + random_part_of(CONNECT_EVERY);
                    let neighbours = self.neighbours.borrow().clone();
                    // Dropping the sender closes the connection.
                    closers.retain(|id, _| neighbours.iter().any(|peer| peer.id == *id));
                    let missing = neighbours.iter().find(|peer| !closers.contains_key(&peer.id));
                    if let Some(peer) = missing.copied() {
                        let (closer, is_unneeded) = oneshot::channel();
                        closers.insert(peer.id, closer);
                        let (shared, cluster) = (Arc::clone(&self.shared), self.cluster);
                        outbound.spawn(async move { (peer.id, connect(peer, shared, cluster, is_unneeded).await) });
                    }
                }
            }
        }
    }

    /// Whether these connections, open or being tried, are exactly the wanted ones. Then no timer is needed.
    fn are_all_neighbours<T>(&self, connections: &SortedMap<NodeId, T>) -> bool {
        let wanted = self.neighbours.borrow();
        wanted.len() == connections.len() && wanted.iter().all(|peer| connections.contains_key(&peer.id))
    }

    fn note_end(&self, ended: Result<(NodeId, End), tokio::task::JoinError>) {
        if let Ok((id, End::Lost)) = ended {
            // If the queue is full, many connections were closed at once, and enough members are probed.
            let _ = self.doubts.try_send(id);
        }
    }
}

fn random_part_of(span: Duration) -> Duration {
    span * (salt() % 1024) / 1024
}

/// Accepts a connection. Never returns if this member does not listen.
async fn accept(listener: &std::io::Result<NotForChildren<TcpListener>>) -> (NotForChildren<TcpStream>, SocketAddr) {
    let Ok(listener) = listener else { return std::future::pending().await };
    loop {
        match listener.accept().await {
            Ok((stream, from)) => return (NotForChildren::new(stream), from),
            // Most likely the process has no file descriptor left.
            Err(_) => tokio::time::sleep(CONNECT_EVERY).await,
        }
    }
}

/// Whether the other side has closed the connection, and left nothing to read. This asks the kernel, because the
/// runtime knows nothing yet about a new connection.
fn has_ended(stream: &TcpStream) -> bool {
    kernel_socket(stream).is_some_and(|socket| matches!(socket.peek(&mut [MaybeUninit::uninit()]), Ok(0)))
}

/// Exchanges introductions on an accepted connection, and returns the member that opened it. Closes the connection if
/// no member introduces itself in time, or before `is_displaced` completes.
async fn introduce(
    mut stream: NotForChildren<TcpStream>,
    shared: Arc<SharedDriverState>,
    cluster: u32,
    is_displaced: oneshot::Receiver<()>,
) -> Option<(NodeId, NotForChildren<TcpStream>)> {
    let mut is_host_probe = false;
    let introduced = timeout(INTRODUCED_WITHIN, async {
        is_host_probe = !matches!(stream.peek(&mut [0]).await, Ok(1));
        let (ring, me) = (ring_for_sending(&shared), shared.peer());
        let theirs = Introduction::read(&mut stream).await?;
        let sender = theirs.sender(cluster, &shared)?;
        let answer = Introduction::new(cluster, ring.as_ref(), &me, sender.1);
        stream.write_all(&answer.0).await.ok()?;
        Some(sender.0)
    });
    let sender = tokio::select! {
        biased;
        sender = introduced => sender.ok().flatten(),
        _ = is_displaced => None,
    };
    if sender.is_none() && !is_host_probe {
        shared.neighbours.refused.add(1);
    }
    Some((sender?, stream))
}

/// Connects to a neighbour, and holds the connection until it ends or the sender of `is_unneeded` is dropped.
async fn connect(peer: Peer, shared: Arc<SharedDriverState>, cluster: u32, is_unneeded: oneshot::Receiver<()>) -> End {
    #[cfg(feature = "test-cluster")]
    if shared.faults.is_cut(peer.addr) {
        shared.faults.wait_until(peer.addr, false, is_unneeded).await;
        return End::Closed;
    }
    // A partition closes the connection like one that is no longer needed, so neither side learns anything from it.
    #[cfg(feature = "test-cluster")]
    let is_unneeded = shared.faults.wait_until(peer.addr, true, is_unneeded);
    let introduced = timeout(INTRODUCED_WITHIN, async {
        let mut stream = NotForChildren::new(TcpStream::connect(peer.addr).await.ok()?);
        let (ring, me) = (ring_for_sending(&shared), shared.peer());
        let introduction = Introduction::new(cluster, ring.as_ref(), &me, peer.nonce);
        stream.write_all(&introduction.0).await.ok()?;
        let theirs = Introduction::read(&mut stream).await?;
        (theirs.sender(cluster, &shared)? == (peer.id, peer.nonce)).then_some(stream)
    });
    let Ok(Some(mut stream)) = introduced.await else {
        // Either result means that this attempt is over.
        let _ = timeout(RETRY_AFTER, is_unneeded).await;
        return End::Closed;
    };
    shared.neighbours.open.fetch_add(1, Ordering::Relaxed);
    let end = hold(&mut stream, is_unneeded).await;
    shared.neighbours.open.fetch_sub(1, Ordering::Relaxed);
    end
}

/// In the mode `refuse` a member uses no key, because its neighbour may have none.
fn ring_for_sending(shared: &SharedDriverState) -> Option<Keyring> {
    shared.keyring.borrow().clone().filter(|_| !shared.identity.as_ref().is_some_and(|own| own.is_strict()))
}

/// Waits until the connection ends, or closes it when `is_unneeded` completes.
async fn hold(stream: &mut TcpStream, is_unneeded: impl Future) -> End {
    let keepalive = TcpKeepalive::new().with_time(KEEPALIVE_AFTER).with_interval(Duration::from_secs(10));
    // The result is ignored: without keepalive, a connection that the network has forgotten only stays useless.
    let _ = kernel_socket(stream).map(|socket| socket.set_tcp_keepalive(&keepalive));
    let mut byte = [0];
    tokio::select! {
        read = stream.read(&mut byte) => if matches!(read, Ok(1)) { End::Closed } else { End::Lost },
        _ = is_unneeded => {
            // If the byte does not arrive, the neighbour sends one needless probe.
            let _ = stream.write_all(&[0]).await;
            End::Closed
        }
    }
}

/// Length of an [`Introduction`]: version, key id, sender's id and nonce, receiver's nonce, authentication code.
const INTRODUCTION_BYTES: usize = 1 + 1 + 3 * 8 + hmac_bytes();

const fn hmac_bytes() -> usize {
    ring::digest::SHA256_OUTPUT_LEN
}

/// The only message on a connection: it names its sender and proves that the sender has a cluster key. The nonces make
/// it valid only between these two starts of these two members.
struct Introduction([u8; INTRODUCTION_BYTES]);

impl Introduction {
    const VERSION: u8 = 1;

    /// Introduces the member `me` to the start of a member with this nonce.
    fn new(cluster: u32, ring: Option<&Keyring>, me: &Peer, receiver: u64) -> Self {
        let mut bytes = [0; INTRODUCTION_BYTES];
        let key = ring.map(Keyring::in_use);
        (bytes[0], bytes[1]) = (Self::VERSION, key.map_or(0, ClusterKey::id));
        for (field, value) in bytes[2..26].as_chunks_mut().0.iter_mut().zip([me.id.0, me.nonce, receiver]) {
            *field = value.to_le_bytes();
        }
        let code = hmac::sign(&code_key(cluster, key), &bytes[..26]);
        bytes[26..].copy_from_slice(code.as_ref());
        Self(bytes)
    }

    async fn read(stream: &mut TcpStream) -> Option<Self> {
        let mut bytes = [0; INTRODUCTION_BYTES];
        stream.read_exact(&mut bytes).await.ok().map(|_| Self(bytes))
    }

    /// Like [`verified_sender`](Self::verified_sender), but a member with an identity demands no key.
    fn sender(&self, cluster: u32, shared: &SharedDriverState) -> Option<(NodeId, u64)> {
        let needs_key = shared.identity.is_none() || self.0[1] != 0;
        self.verified_sender(cluster, shared.keyring.borrow().as_ref().filter(|_| needs_key), &shared.peer())
    }

    /// Returns the id and the nonce of the sender. `None` if the introduction is not for `me`, or its sender has no key
    /// of the ring.
    fn verified_sender(&self, cluster: u32, ring: Option<&Keyring>, me: &Peer) -> Option<(NodeId, u64)> {
        let (said, code) = self.0.split_at(26);
        let field = |at: usize| u64::from_le_bytes(said[at..at + 8].try_into().expect("it has eight bytes"));
        let key = match ring {
            Some(ring) => Some(ring.keys().iter().find(|key| key.id() == said[1])?),
            None => None,
        };
        hmac::verify(&code_key(cluster, key), said, code).ok()?;
        (said[0] == Self::VERSION && field(18) == me.nonce).then(|| (NodeId(field(2)), field(10)))
    }
}

/// The key of the authentication code. Without a cluster key it is public, and the code is only a checksum.
fn code_key(cluster: u32, key: Option<&ClusterKey>) -> hmac::Key {
    let secret = key.map_or(&[][..], |key| key.secret());
    let root = hkdf::Salt::new(hkdf::HKDF_SHA256, b"tidings neighbours 1").extract(secret);
    let cluster = cluster.to_le_bytes();
    root.expand(&[&cluster], hmac::HMAC_SHA256).expect("a key is far below what HKDF can give").into()
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use tidings_core::membership::Generation;
    use tidings_core::wire::cluster_tag;

    use super::*;
    use crate::registry::fixture::{cluster, eventually, poll, reserve, soon};

    fn peer(id: u64) -> Peer {
        let addr = SocketAddr::from((Ipv4Addr::LOCALHOST, 7900));
        Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: 100 + id }
    }

    #[tokio::test]
    async fn a_member_counts_strangers_and_closes_its_tcp_port_when_it_ends() {
        // The port must be free for TCP too, and other tests use TCP ports.
        let port = reserve();
        let member = crate::Registry::builder(cluster(), "a").bind(port.addr).start().await.expect("it starts");
        let addr = member.local_addr();
        let mut stranger = poll(async || TcpStream::connect(addr).await.map_err(|error| error.to_string())).await;
        stranger.write_all(&[7; INTRODUCTION_BYTES]).await.expect("the connection is open");
        assert_eq!(stranger.read(&mut [0]).await.ok(), Some(0));
        assert_eq!(member.seam().member_stats().await.expect("it runs").driver.neighbours_refused, 1);
        member.leave().await.expect("it leaves");
        eventually("the port is free", async || TcpListener::bind(addr).await.is_ok()).await;
    }

    /// A member without a key, to which a test opens connections.
    struct Listening {
        member: crate::Registry,
        me: Peer,
        cluster: u32,
    }

    impl Listening {
        async fn at(addr: SocketAddr) -> Self {
            let name = cluster();
            let cluster = cluster_tag(name);
            let member = crate::Registry::builder(name, "a").bind(addr).start().await.expect("it starts");
            let me = member.members().iter().next().expect("it lists itself").peer;
            Self { member, me, cluster }
        }

        async fn connect(&self) -> TcpStream {
            poll(async || TcpStream::connect(self.me.addr).await.map_err(|error| error.to_string())).await
        }

        /// Connects as the member with this id does, and gives up as soon.
        async fn connect_as(&self, id: u64) -> TcpStream {
            let (mut stream, sender) = (self.connect().await, peer(id));
            let introduction = Introduction::new(self.cluster, None, &sender, self.me.nonce);
            stream.write_all(&introduction.0).await.expect("the connection is open");
            let answer = timeout(INTRODUCED_WITHIN, Introduction::read(&mut stream)).await;
            let answer = answer.expect("it answers in time").expect("it answers");
            assert_eq!(answer.verified_sender(self.cluster, None, &sender), Some((self.me.id, self.me.nonce)));
            stream
        }
    }

    fn is_held(stream: &TcpStream) -> bool {
        stream
            .real()
            .expect("it is real")
            .try_read(&mut [0])
            .is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    }

    #[tokio::test]
    async fn idle_strangers_neither_keep_neighbours_out_nor_displace_them() {
        let port = reserve();
        let listening = Listening::at(port.addr).await;
        let (mut strangers, mut neighbours) = (Vec::new(), Vec::new());
        for id in 1..=NEIGHBOURS_ACCEPTED_MAX as u64 {
            for _ in 0..INTRODUCTIONS_AWAITED_MAX {
                strangers.push(listening.connect().await);
            }
            neighbours.push(listening.connect_as(id).await);
        }
        for stranger in &mut strangers {
            assert_eq!(soon(stranger.read(&mut [0])).await.ok(), Some(0));
        }
        let refused = listening.member.seam().member_stats().await.expect("it runs").driver.neighbours_refused;
        assert_eq!(refused, strangers.len() as u64);
        assert!(neighbours.iter().all(is_held));
    }

    #[tokio::test]
    async fn host_probes_are_not_counted_and_displace_no_neighbour() {
        let port = reserve();
        let listening = Listening::at(port.addr).await;
        let (mut slow_neighbour, mut slow_probe) = (listening.connect().await, listening.connect().await);
        // Connections are accepted in order, so the first two have their places after this.
        let neighbour = listening.connect_as(1).await;
        slow_probe.shutdown().await.expect("the connection is open");
        assert_eq!(soon(slow_probe.read(&mut [0])).await.ok(), Some(0));
        for _ in 0..2 * INTRODUCTIONS_AWAITED_MAX {
            drop(listening.connect().await);
        }
        let _after_the_probes = listening.connect_as(2).await;
        let introduction = Introduction::new(listening.cluster, None, &peer(3), listening.me.nonce);
        slow_neighbour.write_all(&introduction.0).await.expect("the connection is open");
        assert!(soon(Introduction::read(&mut slow_neighbour)).await.is_some() && is_held(&neighbour));
        assert_eq!(listening.member.seam().member_stats().await.expect("it runs").driver.neighbours_refused, 0);
    }

    #[tokio::test]
    async fn a_repeated_introduction_holds_one_place_and_a_seventh_member_gets_the_oldest() {
        let port = reserve();
        let listening = Listening::at(port.addr).await;
        let mut oldest = listening.connect_as(1).await;
        let mut latest = listening.connect_as(2).await;
        for _ in 0..NEIGHBOURS_ACCEPTED_MAX {
            let mut earlier = std::mem::replace(&mut latest, listening.connect_as(2).await);
            assert_eq!(soon(earlier.read(&mut [1])).await.ok(), Some(1), "the byte says that the process goes on");
        }
        assert!(is_held(&oldest));
        let mut held = vec![latest];
        for id in 3..=NEIGHBOURS_ACCEPTED_MAX as u64 + 1 {
            held.push(listening.connect_as(id).await);
        }
        assert_eq!(soon(oldest.read(&mut [1])).await.ok(), Some(1));
        assert!(held.iter().all(is_held));
    }

    #[test]
    fn an_introduction_is_valid_only_between_two_members_with_a_common_key() {
        let ring = |byte| Keyring::new(ClusterKey::new([byte; 32])).expect("it is secret");
        let (a, b) = (peer(1), peer(2));
        let said = Introduction::new(5, Some(&ring(1)), &a, b.nonce);
        assert_eq!(said.verified_sender(5, Some(&ring(1)), &b), Some((a.id, a.nonce)));
        assert_eq!(said.verified_sender(5, Some(&ring(1)), &peer(3)), None, "it is for another member");
        assert_eq!(said.verified_sender(6, Some(&ring(1)), &b), None, "another cluster");
        assert_eq!(said.verified_sender(5, Some(&ring(2)), &b), None, "another key");
        let mut forged = said;
        forged.0[2] ^= 1;
        assert_eq!(forged.verified_sender(5, Some(&ring(1)), &b), None, "a changed sender");
        let clear = Introduction::new(5, None, &a, b.nonce);
        assert_eq!(clear.verified_sender(5, None, &b), Some((a.id, a.nonce)));
        assert_eq!(clear.verified_sender(5, Some(&ring(1)), &b), None, "it has no key");
    }
}
