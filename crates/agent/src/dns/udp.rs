//! Receives DNS queries over UDP. Each response arrives whole or as a truncated one, or its failure is logged.

use std::io::{self, IoSliceMut};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use tokio::io::Interest;
use tokio::net::UdpSocket;
use tokio::time::{Instant, sleep};

use super::DNS_LOG;
use super::answer::{DnsHandler, QueryOutcome};
use super::config::UDP_BYTES_MIN;
use super::counters::DnsCountersHandle;
use super::server::{DnsThread, ERROR_PAUSE};
use super::wire::{self, QUESTION_BYTES_MAX};

/// Number of buffers that one system call can fill. Each can hold several datagrams that the kernel merged.
const RECEIVE_BUFFERS: usize = 8;

/// Size of a receive buffer in bytes, which is the most that the kernel merges. The unused part of a buffer takes no
/// memory.
const RECEIVE_BUFFER_BYTES: usize = 64 << 10;

/// After this many receives without a pause, the thread runs its other tasks.
const RECEIVES_IN_A_ROW: usize = 16;

/// Minimum time between two warnings of one socket about failed sends, so that clients cannot fill the log.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// Answers datagrams until the socket breaks.
pub(super) async fn serve(thread: &DnsThread, socket: std::net::UdpSocket) -> io::Result<()> {
    let socket = Arc::new(DnsUdpSocket::new(socket, thread.zone.counts.clone())?);
    let mut handler = DnsHandler::of(Arc::clone(&thread.zone));
    let DnsUdpSocket { io, state, .. } = &*socket;
    let mut inbox = vec![0; RECEIVE_BUFFERS * RECEIVE_BUFFER_BYTES];
    let mut metas = [RecvMeta::default(); RECEIVE_BUFFERS];
    let mut answer = Vec::with_capacity(QUESTION_BYTES_MAX);
    let mut in_a_row = 0;
    loop {
        let mut buffers = inbox.as_chunks_mut::<RECEIVE_BUFFER_BYTES>().0.iter_mut();
        let mut slices: [IoSliceMut<'_>; RECEIVE_BUFFERS] =
            std::array::from_fn(|_| IoSliceMut::new(buffers.next().expect("the inbox has RECEIVE_BUFFERS buffers")));
        let received = io.async_io(Interest::READABLE, || state.recv(io.into(), &mut slices, &mut metas)).await;
        let filled = match received {
            Ok(filled) => filled,
            Err(error) => {
                // The error may come from an earlier send. The socket still works, so the thread continues.
                thread.zone.counts.0.receives_failed.increment();
                tracing::debug!(target: DNS_LOG, %error, "a receive failed");
                sleep(ERROR_PAUSE).await;
                continue;
            }
        };
        for (meta, buffer) in metas.iter().zip(inbox.as_chunks::<RECEIVE_BUFFER_BYTES>().0).take(filled) {
            let from = thread.source(meta.addr.ip(), false);
            for question in buffer[..meta.len.min(buffer.len())].chunks(meta.stride.max(1)) {
                match handler.handle(from, question, &mut answer) {
                    QueryOutcome::Dropped => {}
                    QueryOutcome::Answered => socket.send(meta, &answer).await,
                    QueryOutcome::Pending(mut pending) => {
                        let (socket, to) = (Arc::clone(&socket), *meta);
                        let finish = async move { socket.send(&to, &pending.resolve().await).await };
                        tokio::spawn(thread.panics.clone().contained("asks a DNS recursor", finish));
                    }
                }
            }
        }
        in_a_row += 1;
        if in_a_row >= RECEIVES_IN_A_ROW {
            in_a_row = 0;
            tokio::task::yield_now().await;
        }
    }
}

/// The socket of a thread, which it shares with the responses that wait for a recursor.
struct DnsUdpSocket {
    io: UdpSocket,
    state: UdpSocketState,
    listens_on_all: bool,
    counts: DnsCountersHandle,
    warned_at: Mutex<Option<Instant>>,
}

impl DnsUdpSocket {
    fn new(socket: std::net::UdpSocket, counts: DnsCountersHandle) -> io::Result<Self> {
        let io = UdpSocket::from_std(socket)?;
        let state = state_with_fragments(&io)?;
        let listens_on_all = io.local_addr()?.ip().is_unspecified();
        Ok(Self { io, state, listens_on_all, counts, warned_at: Mutex::default() })
    }

    async fn send(&self, to: &RecvMeta, response: &[u8]) {
        let Err(error) = self.transmit(to, response).await else { return };
        self.counts.0.sends_failed.increment();
        // Every link carries a response of the minimum size, so only a longer one can have failed for its size.
        let truncated = wire::without_records(response).filter(|_| response.len() > UDP_BYTES_MIN.into());
        let outcome = match truncated {
            Some(truncated) if self.transmit(to, &truncated).await.is_ok() => {
                self.counts.0.truncated.increment();
                "it was told to use TCP; lower --dns-udp-max-bytes"
            }
            _ => "check the route and the firewall",
        };
        if self.may_warn() {
            let (bytes, client) = (response.len(), to.addr);
            tracing::warn!(target: DNS_LOG, "cannot send a DNS response of {bytes} bytes to {client}: {error}; {outcome}");
        }
    }

    async fn transmit(&self, to: &RecvMeta, contents: &[u8]) -> io::Result<()> {
        let Self { io, state, .. } = self;
        // Clients accept a response only from the address to which they have sent the query.
        let src_ip = to.dst_ip.filter(|_| self.listens_on_all);
        let transmit = Transmit { destination: to.addr, ecn: None, contents, segment_size: None, src_ip };
        io.async_io(Interest::WRITABLE, || state.try_send(io.into(), &transmit)).await
    }

    fn may_warn(&self) -> bool {
        let mut warned_at = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = warned_at.is_none_or(|at| at.elapsed() >= WARN_EVERY);
        if is_due {
            *warned_at = Some(Instant::now());
        }
        is_due
    }
}

/// A client may ask for more than the MTU, and HAProxy never falls back to TCP. But `UdpSocketState::new` forbids
/// fragments on its socket, as QUIC needs it. So it gets a spare one, and the real one only the option that is needed
/// here: to report the address to which each query was sent.
#[cfg(target_os = "linux")]
fn state_with_fragments(socket: &UdpSocket) -> io::Result<UdpSocketState> {
    use nix::sys::socket::{setsockopt, sockopt};
    use socket2::{Domain, Socket, Type};

    let addr = socket.local_addr()?;
    if addr.is_ipv4() {
        setsockopt(socket, sockopt::Ipv4PacketInfo, &true)?;
    } else {
        setsockopt(socket, sockopt::Ipv6RecvPacketInfo, &true)?;
    }
    UdpSocketState::new((&Socket::new(Domain::for_address(addr), Type::DGRAM, None)?).into())
}

/// On other systems, a response above the MTU cannot be sent, and is truncated.
#[cfg(not(target_os = "linux"))]
fn state_with_fragments(socket: &UdpSocket) -> io::Result<UdpSocketState> {
    UdpSocketState::new(socket.into())
}

#[cfg(test)]
mod tests {
    use hickory_proto::op::{Edns, Message, OpCode, Query};
    use hickory_proto::rr::{Name, RecordType};

    use super::*;

    #[tokio::test]
    async fn a_response_that_cannot_be_sent_for_its_size_arrives_truncated() {
        let (server, client) = (std::net::UdpSocket::bind("127.0.0.1:0").unwrap(), UdpSocket::bind("127.0.0.1:0"));
        server.set_nonblocking(true).unwrap();
        let (server, client) =
            (DnsUdpSocket::new(server, DnsCountersHandle::default()).unwrap(), client.await.unwrap());
        let mut response = Message::response(7, OpCode::Query);
        response.add_query(Query::query(Name::from_ascii("web.service.tidings.").unwrap(), RecordType::SRV));
        response.set_edns(Edns::new());
        let mut bytes = response.to_vec().unwrap();
        // No datagram can be this long.
        bytes.resize(70_000, 0);

        let to = RecvMeta { addr: client.local_addr().unwrap(), ..RecvMeta::default() };
        server.send(&to, &bytes).await;
        let len = tidings_test_support::members::soon(client.recv(&mut bytes)).await.unwrap();
        let received = Message::from_vec(&bytes[..len]).unwrap();
        assert!(received.metadata.truncation && received.edns.is_some());
        assert_eq!((received.metadata.id, received.queries), (7, response.queries));
        assert_eq!(server.counts.read().sends_failed, 1);
        assert!(!server.may_warn(), "it has just warned");
    }
}
