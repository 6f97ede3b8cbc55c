//! The one UDP port of a member. It carries gossip and QUIC packets. The first byte of a datagram shows which of the
//! two it is, and this module reads nothing else of a datagram.

use std::collections::VecDeque;
use std::fmt;
use std::future::Future;
use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};

pub(crate) use super::bind_error::BindError;
use super::icmp::DatagramError;
use super::socket_stats::{SocketCounters, SocketStats};
use super::udp_port::UdpPort;

/// Datagrams whose first byte is this or higher are QUIC; all others are gossip. Every QUIC packet of a member has
/// QUIC's fixed bit set (RFC 9000, section 17). The extension that may clear it (RFC 9287) is off at all members.
pub const QUIC_FIRST_BYTE: u8 = 0x40;

/// The largest QUIC datagram that is sent or accepted, in bytes: the size that no path needs to fragment.
pub(crate) const QUIC_DATAGRAM_BYTES_MAX: u16 = 1200;

/// Limit on QUIC datagrams that wait for the QUIC endpoint. More are dropped and counted, and QUIC sends them again.
///
/// The queue must hold what one connection may have in flight (512 KiB, 437 datagrams), because the driver reads the
/// socket until it is empty before the endpoint runs. The queue takes 600 KiB at most.
pub(crate) const QUIC_QUEUE_DATAGRAMS_MAX: usize = 512;

/// How many buffers one system call fills. Each can hold several datagrams that the kernel has merged.
const RECEIVE_BUFFERS: usize = 8;

/// Size of a buffer: the most bytes of datagrams that the kernel merges. Parts that were never written take no memory.
const RECEIVE_BUFFER_BYTES: usize = 64 << 10;

/// The kernel can report the error of an earlier send when the socket receives. A receive skips this many of these
/// errors in a row before it fails.
const ECHOED_ERRORS_MAX: usize = 16;

/// How long QUIC waits if the kernel's send buffer is full.
const SEND_BUFFER_EMPTIES_AFTER: Duration = Duration::from_millis(1);

/// Limit on ICMP errors that wait for the driver. Further ones are dropped, and the next probe shows the same.
const ICMP_ERRORS_MAX: usize = 64;

/// The one UDP port of a member.
///
/// Only the driver reads the port: the driver waits for [`readable`](Self::readable), then calls
/// [`receive`](Self::receive) until that returns 0. QUIC gets its packets from `receive`, through a bounded queue.
#[derive(Debug)]
pub(crate) struct Socket {
    port: UdpPort,
    local: SocketAddr,
    inbox: Mutex<ReceiveBuffers>,
    quic: Mutex<QuicQueue>,
    errors: Mutex<Vec<DatagramError>>,
    /// The gossip datagram that is being handled, if the port is bound to all addresses.
    question: Mutex<Option<Question>>,
    /// Whether the last QUIC packet found no room in the kernel's send buffer.
    is_send_buffer_full: AtomicBool,
    counters: SocketCounters,
    #[cfg(feature = "test-cluster")]
    pub(crate) faults: Arc<super::link_faults::LinkFaults>,
}

impl Socket {
    /// Opens the port at `addr`; port 0 takes any free one. An IPv6 wildcard address receives IPv4 too, if the system
    /// supports that.
    ///
    /// # Errors
    /// [`BindError`] names the address and the cause.
    ///
    /// # Panics
    /// If there is no current tokio runtime, or one without I/O.
    pub(crate) fn bind(addr: SocketAddr) -> Result<Arc<Self>, BindError> {
        Self::open(canonical(addr)).map_err(|cause| BindError::new(addr, cause))
    }

    /// The address given to [`bind`](Self::bind), with the real port in place of port 0.
    pub(crate) fn local_addr(&self) -> SocketAddr {
        self.local
    }

    /// Waits until there may be a datagram or an error to receive.
    ///
    /// # Errors
    /// When the runtime is shutting down.
    pub(crate) async fn readable(&self) -> io::Result<()> {
        self.port.readable().await
    }

    /// Receives the datagrams that one system call returns. Passes gossip to `each`, which may change it in place, and
    /// QUIC to the endpoint. Returns how many datagrams came in; 0 if none was waiting.
    ///
    /// `each` must not call `receive`. What it [sends](Self::send) back comes from the address that was asked, because
    /// the asker and its firewall drop an answer from any other.
    ///
    /// # Errors
    /// The socket can no longer be used. An error that only reports an earlier send is counted instead.
    pub(crate) fn receive(&self, each: &mut dyn FnMut(SocketAddr, &mut [u8])) -> io::Result<usize> {
        self.receive_errors();
        let mut inbox = lock(&self.inbox);
        let mut metas = [RecvMeta::default(); RECEIVE_BUFFERS];
        let filled = self.fill(&mut inbox, &mut metas)?;
        let mut received = 0;
        let mut for_quic = 0;
        for (meta, buffer) in metas.iter().zip(inbox.buffers()).take(filled) {
            if meta.len == 0 {
                self.counters.empty.add(1);
                received += 1;
            }
            for (kind, datagram) in split(&mut buffer[..meta.len], meta.stride) {
                received += 1;
                match kind {
                    DatagramProtocol::Gossip => {
                        self.counters.gossip_received_datagrams.add(1);
                        self.counters.gossip_received_bytes.add(datagram.len() as u64);
                        let from = canonical(meta.addr);
                        let asked = meta.dst_ip.filter(|_| self.local.ip().is_unspecified());
                        *lock(&self.question) = asked.map(|asked| Question { from, asked });
                        each(from, datagram);
                        *lock(&self.question) = None;
                    }
                    DatagramProtocol::Quic => {
                        for_quic += 1;
                        self.queue(meta, datagram);
                    }
                }
            }
        }
        if for_quic > 0 {
            self.wake_endpoint();
        }
        Ok(received)
    }

    /// While [`receive`](Self::receive) passes a datagram on, the address of this machine that it was sent to. `None`
    /// unless the port is bound to all addresses.
    pub(crate) fn asked_address(&self) -> Option<IpAddr> {
        lock(&self.question).map(|question| question.asked.to_canonical())
    }

    /// Takes the ICMP errors about gossip that [`receive`](Self::receive) has found.
    pub(crate) fn take_errors(&self) -> Vec<DatagramError> {
        std::mem::take(&mut *lock(&self.errors))
    }

    /// Takes some ICMP errors out of the kernel's queue. The socket counts as readable until the queue is empty.
    fn receive_errors(&self) {
        let next = || self.port.take_error().ok();
        for error in std::iter::from_fn(next).take(ICMP_ERRORS_MAX) {
            self.counters.icmp_errors.add(1);
            let is_about_gossip =
                |error: &DatagramError| error.quoted.first().is_none_or(|first| *first < QUIC_FIRST_BYTE);
            let mut errors = lock(&self.errors);
            if errors.len() < ICMP_ERRORS_MAX {
                errors.extend(error.filter(is_about_gossip));
            }
        }
    }

    /// Sends one gossip datagram, or drops it. Gossip is repeated anyway, so this never waits. If the send buffer is
    /// full or the network refuses the datagram, it is counted and no error is returned.
    ///
    /// # Errors
    /// The datagram can never be sent: it is too large, or the socket has no addresses of that family.
    pub(crate) fn send(&self, to: SocketAddr, bytes: &[u8]) -> io::Result<()> {
        #[cfg(feature = "test-cluster")]
        if self.faults.drops_datagram(to) {
            return Ok(());
        }
        match self.send_gossip(to, bytes) {
            Ok(()) => {
                self.counters.gossip_sent_datagrams.add(1);
                self.counters.gossip_sent_bytes.add(bytes.len() as u64);
                Ok(())
            }
            Err(error) => match send_error_kind(&error) {
                SendErrorKind::Full => {
                    self.counters.gossip_send_full.add(1);
                    Ok(())
                }
                SendErrorKind::Refused => {
                    self.counters.gossip_send_refused.add(1);
                    Ok(())
                }
                SendErrorKind::Invalid => {
                    self.counters.gossip_send_invalid.add(1);
                    Err(error)
                }
            },
        }
    }

    fn send_gossip(&self, to: SocketAddr, bytes: &[u8]) -> io::Result<()> {
        let answered = lock(&self.question).filter(|question| question.from == to);
        let to = self.reachable(to);
        // Not every address that can be asked can also send: a broadcast address cannot.
        if let Some(Question { asked, .. }) = answered
            && retry_after_echo(|| self.port.send_from(asked, to, bytes)).is_ok()
        {
            return Ok(());
        }
        retry_after_echo(|| self.port.send_to(to, bytes))
    }

    /// Whether half of the kernel's send buffer is in use.
    pub(crate) fn is_send_buffer_half_full(&self) -> bool {
        self.port.is_send_buffer_half_full()
    }

    /// Returns the counters since the port was opened.
    pub(crate) fn stats(&self) -> SocketStats {
        self.counters.read()
    }

    /// Returns the socket for a QUIC endpoint. Only one may exist at a time: a second would take packets from the
    /// first, and when one is dropped, both get no more packets.
    pub(crate) fn quic_socket(self: &Arc<Self>) -> QuicSocket {
        lock(&self.quic).is_served = true;
        QuicSocket { socket: Arc::clone(self) }
    }

    fn open(addr: SocketAddr) -> io::Result<Arc<Self>> {
        let port = UdpPort::bind(addr)?;
        Ok(Arc::new(Self {
            local: port.local_addr()?,
            port,
            inbox: Mutex::default(),
            quic: Mutex::default(),
            errors: Mutex::default(),
            question: Mutex::default(),
            is_send_buffer_full: AtomicBool::new(false),
            counters: SocketCounters::default(),
            #[cfg(feature = "test-cluster")]
            faults: Arc::default(),
        }))
    }

    /// Receives into the buffers of `inbox`. Returns how many of them are filled.
    fn fill(&self, inbox: &mut ReceiveBuffers, metas: &mut [RecvMeta; RECEIVE_BUFFERS]) -> io::Result<usize> {
        let mut buffers = inbox.buffers();
        let mut slices: [IoSliceMut<'_>; RECEIVE_BUFFERS] =
            std::array::from_fn(|_| IoSliceMut::new(buffers.next().expect("the inbox has RECEIVE_BUFFERS buffers")));
        let mut echoed = 0;
        loop {
            match self.port.receive(&mut slices, metas) {
                Ok(filled) => return Ok(filled),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(0),
                // The kernel echoes every kind of ICMP error, and others may have forged it.
                Err(_) if echoed < ECHOED_ERRORS_MAX => {
                    self.counters.echoed_errors.add(1);
                    echoed += 1;
                }
                // A flood of forged errors must not end the member.
                Err(_) if self.port.discard_error() => return Ok(0),
                Err(error) => return Err(error),
            }
        }
    }

    fn queue(&self, meta: &RecvMeta, datagram: &[u8]) {
        let mut queue = lock(&self.quic);
        if !queue.is_served {
            self.counters.quic_unserved.add(1);
        } else if datagram.len() > usize::from(QUIC_DATAGRAM_BYTES_MAX) {
            self.counters.quic_too_large.add(1);
        } else if queue.packets.len() >= QUIC_QUEUE_DATAGRAMS_MAX {
            self.counters.quic_queue_full.add(1);
        } else {
            self.counters.quic_received_datagrams.add(1);
            self.counters.quic_received_bytes.add(datagram.len() as u64);
            let meta = RecvMeta { len: datagram.len(), stride: datagram.len(), ..*meta };
            queue.packets.push_back(Packet { meta, bytes: datagram.into() });
        }
    }

    fn wake_endpoint(&self) {
        let waker = lock(&self.quic).endpoint.take();
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Converts an address to the form that this socket accepts. An IPv6 socket needs IPv4 addresses mapped to IPv6.
    fn reachable(&self, to: SocketAddr) -> SocketAddr {
        match to.ip() {
            IpAddr::V4(ip) if self.local.is_ipv6() => SocketAddr::new(ip.to_ipv6_mapped().into(), to.port()),
            _ => to,
        }
    }
}

/// The two ends of a received datagram.
#[derive(Clone, Copy, Debug)]
struct Question {
    from: SocketAddr,
    /// The address of this machine that the datagram was sent to.
    asked: IpAddr,
}

/// The socket of a QUIC endpoint. It sends directly and receives from the driver's queue. Dropping it empties and
/// closes the queue.
#[derive(Debug)]
pub(crate) struct QuicSocket {
    socket: Arc<Socket>,
}

impl AsyncUdpSocket for QuicSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(Writable { socket: Arc::clone(&self.socket), wait: None })
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        #[cfg(feature = "test-cluster")]
        if self.socket.faults.drops_datagram(canonical(transmit.destination)) {
            return Ok(());
        }
        let Socket { port, counters, .. } = &*self.socket;
        let size = transmit.segment_size.unwrap_or(transmit.contents.len()).max(1);
        let datagrams = transmit.contents.len().div_ceil(size) as u64;
        match port.transmit(transmit) {
            Ok(()) => {
                counters.quic_sent_datagrams.add(datagrams);
                counters.quic_sent_bytes.add(transmit.contents.len() as u64);
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                self.socket.is_send_buffer_full.store(true, Ordering::Relaxed);
                return Err(error);
            }
            // The error is counted but not returned, because quinn would close the connection. QUIC sends lost packets
            // again.
            Err(_) => counters.quic_send.add(datagrams),
        }
        Ok(())
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        metas: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let mut queue = lock(&self.socket.quic);
        if queue.packets.is_empty() {
            queue.endpoint = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let count = queue.packets.len().min(buffers.len()).min(metas.len());
        for ((packet, buffer), meta) in queue.packets.drain(..count).zip(buffers).zip(metas) {
            // The endpoint's buffers have QUIC_DATAGRAM_BYTES_MAX bytes, and `queue` drops longer packets.
            buffer[..packet.bytes.len()].copy_from_slice(&packet.bytes);
            *meta = packet.meta;
        }
        Poll::Ready(Ok(count))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.socket.local)
    }

    fn max_transmit_segments(&self) -> usize {
        self.socket.port.max_segments()
    }

    fn may_fragment(&self) -> bool {
        self.socket.port.may_fragment()
    }
}

impl Drop for QuicSocket {
    fn drop(&mut self) {
        *lock(&self.socket.quic) = QuicQueue::default();
    }
}

/// Lets one QUIC connection wait until the socket can send again.
struct Writable {
    socket: Arc<Socket>,
    wait: Option<Pin<Box<dyn Future<Output = io::Result<()>> + Send + Sync>>>,
}

impl UdpPoller for Writable {
    fn poll_writable(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Self { socket, wait } = &mut *self;
        let pending = wait.get_or_insert_with(|| {
            let socket = Arc::clone(socket);
            Box::pin(async move {
                // After an ICMP error, tokio takes the socket to be writable for ever.
                if socket.is_send_buffer_full.swap(false, Ordering::Relaxed) {
                    tokio::time::sleep(SEND_BUFFER_EMPTIES_AFTER).await;
                }
                socket.port.writable().await
            })
        });
        let result = ready!(pending.as_mut().poll(cx));
        *wait = None;
        Poll::Ready(result)
    }
}

impl fmt::Debug for Writable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Writable").finish_non_exhaustive()
    }
}

/// The buffers for received datagrams, allocated once.
struct ReceiveBuffers(Box<[u8]>);

impl ReceiveBuffers {
    fn buffers(&mut self) -> impl Iterator<Item = &mut [u8]> {
        self.0.as_chunks_mut::<RECEIVE_BUFFER_BYTES>().0.iter_mut().map(|buffer| &mut buffer[..])
    }
}

impl Default for ReceiveBuffers {
    fn default() -> Self {
        Self(vec![0; RECEIVE_BUFFERS * RECEIVE_BUFFER_BYTES].into())
    }
}

impl fmt::Debug for ReceiveBuffers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReceiveBuffers").finish_non_exhaustive()
    }
}

/// QUIC datagrams on their way from the driver to the endpoint.
#[derive(Default, Debug)]
struct QuicQueue {
    is_served: bool,
    packets: VecDeque<Packet>,
    /// Wakes the endpoint, if it is waiting for packets.
    endpoint: Option<Waker>,
}

#[derive(Debug)]
struct Packet {
    meta: RecvMeta,
    bytes: Box<[u8]>,
}

/// The protocol of a datagram, which its first byte shows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum DatagramProtocol {
    Gossip,
    Quic,
}

/// Splits a buffer that the kernel has filled into datagrams. Each has `stride` bytes, except that the last may be
/// shorter. The kernel merges datagrams by address and size alone, so gossip and QUIC may be in one buffer.
fn split(filled: &mut [u8], stride: usize) -> impl Iterator<Item = (DatagramProtocol, &mut [u8])> {
    let stride = if stride == 0 { filled.len().max(1) } else { stride };
    filled.chunks_mut(stride).map(|datagram| {
        let kind = if datagram[0] < QUIC_FIRST_BYTE { DatagramProtocol::Gossip } else { DatagramProtocol::Quic };
        (kind, datagram)
    })
}

/// Returns an address in the one form in which addresses are compared. IPv4 addresses mapped to IPv6 become IPv4, and
/// the flow label is removed.
pub(crate) fn canonical(addr: SocketAddr) -> SocketAddr {
    match addr {
        SocketAddr::V6(mut v6) => match v6.ip().to_ipv4_mapped() {
            Some(v4) => SocketAddr::new(v4.into(), v6.port()),
            None => {
                v6.set_flowinfo(0);
                v6.into()
            }
        },
        v4 @ SocketAddr::V4(_) => v4,
    }
}

/// What the error of a send means.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum SendErrorKind {
    /// There is no room in the send buffer now.
    Full,
    /// The network refuses the datagram now. A later one may get through.
    Refused,
    /// The datagram can never be sent.
    Invalid,
}

/// Sends a datagram. The kernel can answer with the error of an earlier datagram and then sends nothing, so the
/// datagram is sent a second time.
pub(super) fn retry_after_echo(send: impl Fn() -> io::Result<()>) -> io::Result<()> {
    match send() {
        Err(error) if send_error_kind(&error) != SendErrorKind::Full => send(),
        result => result,
    }
}

fn send_error_kind(error: &io::Error) -> SendErrorKind {
    use io::ErrorKind::{
        AddrNotAvailable, ConnectionAborted, ConnectionRefused, ConnectionReset, HostUnreachable, Interrupted,
        NetworkDown, NetworkUnreachable, OutOfMemory, PermissionDenied, TimedOut, WouldBlock,
    };
    match error.kind() {
        WouldBlock | Interrupted | OutOfMemory => SendErrorKind::Full,
        // Linux reports "permission denied" when a firewall drops an outgoing datagram.
        ConnectionRefused | ConnectionReset | ConnectionAborted | HostUnreachable | NetworkUnreachable
        | NetworkDown | AddrNotAvailable | PermissionDenied | TimedOut => SendErrorKind::Refused,
        // `ENOBUFS` has no kind of its own: 105 on Linux, 55 on the BSDs and macOS.
        _ if error.raw_os_error() == Some(if cfg!(target_os = "linux") { 105 } else { 55 }) => SendErrorKind::Full,
        _ => SendErrorKind::Invalid,
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // A poisoned lock can be used, because the data is consistent after every step.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{Ipv4Addr, Ipv6Addr};

    const BOUND: Duration = Duration::from_secs(5);

    fn loopback() -> SocketAddr {
        (Ipv4Addr::LOCALHOST, 0).into()
    }

    /// Receives until `count` datagrams of any kind have arrived. Returns the gossip among them.
    async fn take(socket: &Socket, count: usize) -> Vec<(SocketAddr, Vec<u8>)> {
        let mut gossip = Vec::new();
        let receiving = async {
            let mut received = 0;
            while received < count {
                socket.readable().await.unwrap();
                received += socket.receive(&mut |from, bytes| gossip.push((from, bytes.to_vec()))).unwrap();
            }
            assert_eq!(received, count);
        };
        tokio::time::timeout(BOUND, receiving).await.unwrap();
        gossip
    }

    #[test]
    fn a_merged_run_splits_into_its_datagrams_of_both_kinds() {
        let mut run = [0x01, 1, 0x40, 2, 0x3f, 3, 0xff];
        let parts: Vec<(DatagramProtocol, Vec<u8>)> =
            split(&mut run, 2).map(|(kind, bytes)| (kind, bytes.to_vec())).collect();
        let expected = vec![
            (DatagramProtocol::Gossip, vec![0x01, 1]),
            (DatagramProtocol::Quic, vec![0x40, 2]),
            (DatagramProtocol::Gossip, vec![0x3f, 3]),
            (DatagramProtocol::Quic, vec![0xff]),
        ];
        assert_eq!(parts, expected);
    }

    #[test]
    fn an_empty_buffer_and_a_missing_stride_split_without_a_panic() {
        assert_eq!(split(&mut [], 0).count(), 0);
        assert_eq!(split(&mut [], 1200).count(), 0);
        let mut whole = [7; 5];
        assert_eq!(split(&mut whole, 0).map(|(_, bytes)| bytes.len()).collect::<Vec<_>>(), [5]);
    }

    #[test]
    fn an_address_has_one_spelling() {
        let v4: SocketAddr = "127.0.0.1:9".parse().unwrap();
        assert_eq!(canonical("[::ffff:127.0.0.1]:9".parse().unwrap()), v4);
        assert_eq!(canonical(v4), v4);
        let labelled = std::net::SocketAddrV6::new(Ipv6Addr::LOCALHOST, 9, 77, 0);
        assert_eq!(canonical(labelled.into()), "[::1]:9".parse().unwrap());
    }

    #[tokio::test]
    async fn a_first_datagram_is_not_lost_though_the_reactor_has_not_run() {
        let (a, b) = (Socket::bind(loopback()).unwrap(), Socket::bind(loopback()).unwrap());
        a.send(b.local_addr(), &[1, 2, 3]).unwrap();
        assert_eq!(take(&b, 1).await, [(a.local_addr(), vec![1, 2, 3])]);
        assert_eq!((a.stats().gossip_sent_datagrams, a.stats().gossip_sent_bytes), (1, 3));
        assert_eq!((b.stats().gossip_received_datagrams, b.stats().gossip_received_bytes), (1, 3));
    }

    #[tokio::test]
    async fn what_the_kernel_merged_arrives_as_it_was_sent() {
        // One segmented send makes the kernel deliver gossip and QUIC in a single buffer, if it can merge datagrams at
        // all.
        let (a, b) = (Socket::bind(loopback()).unwrap(), Socket::bind(loopback()).unwrap());
        let _served = b.quic_socket();
        let contents = [[0x01; 8], [0x41; 8], [0x02; 8]].concat();
        let transmit = Transmit {
            destination: b.local_addr(),
            ecn: None,
            contents: &contents,
            segment_size: Some(8),
            src_ip: None,
        };
        if a.port.max_segments() >= 3 {
            a.port.writable().await.unwrap();
            a.port.transmit(&transmit).unwrap();
        } else {
            contents.chunks(8).for_each(|datagram| a.send(b.local_addr(), datagram).unwrap());
        }
        let gossip = take(&b, 3).await;
        assert_eq!(gossip, [(a.local_addr(), vec![1; 8]), (a.local_addr(), vec![2; 8])]);
        assert_eq!((b.stats().quic_received_datagrams, b.stats().quic_received_bytes), (1, 8));
    }

    #[tokio::test]
    async fn the_quic_queue_drops_and_counts_above_its_limits() {
        let (a, b) = (Socket::bind(loopback()).unwrap(), Socket::bind(loopback()).unwrap());
        a.send(b.local_addr(), &[0x40]).unwrap();
        take(&b, 1).await;
        assert_eq!(b.stats().quic_unserved, 1);

        let served = b.quic_socket();
        a.send(b.local_addr(), &[0x40; QUIC_DATAGRAM_BYTES_MAX as usize + 1]).unwrap();
        take(&b, 1).await;
        assert_eq!(b.stats().quic_too_large, 1);
        for _ in 0..QUIC_QUEUE_DATAGRAMS_MAX + 3 {
            a.send(b.local_addr(), &[0x40]).unwrap();
            take(&b, 1).await;
        }
        assert_eq!(b.stats().quic_queue_full, 3);
        assert_eq!(b.stats().quic_received_datagrams, QUIC_QUEUE_DATAGRAMS_MAX as u64);
        drop(served);
        assert_eq!(lock(&b.quic).packets.capacity(), 0);
    }

    #[tokio::test]
    async fn an_empty_datagram_is_counted_and_not_mistaken_for_silence() {
        let (a, b) = (Socket::bind(loopback()).unwrap(), Socket::bind(loopback()).unwrap());
        a.send(b.local_addr(), &[]).unwrap();
        assert!(take(&b, 1).await.is_empty());
        assert_eq!(b.stats().empty, 1);
    }

    #[tokio::test]
    async fn a_port_in_use_is_an_error_that_names_it() {
        let first = Socket::bind(loopback()).unwrap();
        let error = Socket::bind(first.local_addr()).unwrap_err();
        assert!(matches!(error, BindError::InUse { addr } if addr == first.local_addr()));
        assert!(error.to_string().starts_with(&format!("{} is already in use; stop", first.local_addr())));
    }

    #[tokio::test]
    async fn a_foreign_address_is_an_error_that_names_it() {
        let error = Socket::bind("192.0.2.1:0".parse().unwrap()).unwrap_err();
        assert_eq!(error.to_string(), "no interface of this host has the address 192.0.2.1");
    }

    #[tokio::test]
    async fn nobody_listening_is_no_error_and_an_impossible_address_is() {
        let a = Socket::bind(loopback()).unwrap();
        let gone = Socket::bind(loopback()).unwrap().local_addr();
        for _ in 0..3 {
            a.send(gone, &[1]).unwrap();
        }
        a.send("[::1]:9".parse().unwrap(), &[1]).unwrap_err();
        assert_eq!(a.stats().gossip_send_invalid, 1);
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn a_closed_port_is_reported_with_the_datagram_and_the_next_one_is_sent() {
        let wildcard = SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0));
        for (from, to) in [(loopback(), loopback()), (wildcard, loopback()), (wildcard, "[::1]:0".parse().unwrap())] {
            let (a, b) = (Socket::bind(from).unwrap(), Socket::bind(to).unwrap());
            let gone = Socket::bind(to).unwrap().local_addr();
            a.send(gone, &[1; 60]).unwrap();
            let mut errors = Vec::new();
            let receiving = async {
                while errors.is_empty() {
                    a.readable().await.unwrap();
                    a.receive(&mut |_, _| panic!("nothing was sent to it")).unwrap();
                    errors = a.take_errors();
                }
            };
            tokio::time::timeout(BOUND, receiving).await.unwrap();
            assert_eq!(errors, [DatagramError { to: gone, is_port_closed: true, quoted: vec![1; 60] }]);
            a.send(gone, &[1]).unwrap();
            a.send(b.local_addr(), &[2]).unwrap();
            assert_eq!(take(&b, 1).await.len(), 1, "the error of the datagram before does not stop it");
        }
    }

    #[tokio::test]
    async fn a_dual_stack_port_speaks_plain_ipv4() {
        let (wide, v4) = (Socket::bind((Ipv6Addr::UNSPECIFIED, 0).into()).unwrap(), Socket::bind(loopback()).unwrap());
        let wide_v4 = SocketAddr::new(Ipv4Addr::LOCALHOST.into(), wide.local_addr().port());
        v4.send(wide_v4, &[1]).unwrap();
        assert_eq!(take(&wide, 1).await, [(v4.local_addr(), vec![1])]);
        wide.send(v4.local_addr(), &[2]).unwrap();
        assert_eq!(take(&v4, 1).await, [(wide_v4, vec![2])]);
    }
}
