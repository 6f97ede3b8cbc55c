//! Resolves the host names of instances at the resolvers that the operator has named. No name from a query gets here.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Record, RecordType};
use ring::rand::SystemRandom;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::DNS_LOG;
use super::aliases::{ALIASES_MAX, alias_target};
use super::config::UDP_BYTES_MAX;
use super::counters::DnsCountersHandle;
use super::lookup::ANSWERS_MAX;
use super::wire::DnsResponse;
use crate::connections::max_check_descriptors;

/// Maximum number of recursors, as of name servers in `resolv.conf`.
pub const RECURSORS_MAX: usize = 3;

/// The time for one recursor. All of them together take less than the five seconds that most clients wait.
const RECURSOR_TIMEOUT: Duration = Duration::from_millis(1_500);

/// A query without a response is sent again after this time, because datagrams get lost (RFC 1035 section 4.2.1).
const RESEND_AFTER: Duration = Duration::from_millis(400);

/// Maximum number of queries that wait for a recursor. Each takes a file descriptor.
const RECURSIONS_MAX: u64 = 64;

/// The resolvers for host names in other domains.
pub(super) struct Recursors {
    addresses: Vec<SocketAddr>,
    /// The position of the one that answered last. It is asked first, so a dead one does not delay every query.
    preferred: AtomicUsize,
    permits: Arc<Semaphore>,
    /// Only the first failure is a warning, so that clients cannot fill the log.
    has_warned: AtomicBool,
    counts: DnsCountersHandle,
}

impl Recursors {
    pub(super) fn new(addresses: &[SocketAddr], counts: DnsCountersHandle) -> Self {
        // Checks may take half of the reserved file descriptors, and these queries an eighth.
        let permits = RECURSIONS_MAX.min(max_check_descriptors() / 4);
        Self {
            addresses: addresses.iter().copied().take(RECURSORS_MAX).collect(),
            preferred: AtomicUsize::new(0),
            permits: Arc::new(Semaphore::new(permits as usize)),
            has_warned: AtomicBool::new(false),
            counts,
        }
    }

    /// The permit for one call of [`resolve`](Self::resolve). `None` if too many queries wait.
    pub(super) fn admit(&self) -> Option<OwnedSemaphorePermit> {
        let permit = Arc::clone(&self.permits).try_acquire_owned();
        permit.inspect_err(|_| self.counts.0.recursions_full.increment()).ok()
    }

    /// The code and the answers of the first recursor that can tell, or SERVFAIL.
    pub(super) async fn resolve(&self, query: &Query) -> DnsResponse {
        let in_turn = self.addresses.iter().enumerate().cycle().skip(self.preferred.load(Ordering::Relaxed));
        for (at, &address) in in_turn.take(self.addresses.len()) {
            let silence = |_| Err(io::Error::other(format!("no answer within {RECURSOR_TIMEOUT:?}")));
            match timeout(RECURSOR_TIMEOUT, ask(address, query)).await.unwrap_or_else(silence) {
                Ok(response) => {
                    self.preferred.store(at, Ordering::Relaxed);
                    self.counts.0.recursor_answered.increment();
                    return response;
                }
                Err(error) => self.note_failure(&format!("{address} did not resolve {}: {error}", query.name)),
            }
        }
        DnsResponse::new(ResponseCode::ServFail)
    }

    fn note_failure(&self, text: &str) {
        self.counts.0.recursor_failed.increment();
        if self.has_warned.swap(true, Ordering::Relaxed) {
            tracing::debug!(target: DNS_LOG, "{text}");
        } else {
            tracing::warn!(target: DNS_LOG, "{text}; check --dns-recursor (dns_recursor_failed counts failures)");
        }
    }
}

async fn ask(recursor: SocketAddr, query: &Query) -> io::Result<DnsResponse> {
    // A random id and a new port for each query make responses hard to forge (RFC 5452).
    let id = ring::rand::generate::<[u8; 4]>(&SystemRandom::new()).map_err(|_| io::Error::other("no random id"))?;
    let mut request = Message::new(u32::from_be_bytes(id.expose()) as u16, MessageType::Query, OpCode::Query);
    request.metadata.recursion_desired = true;
    request.add_query(query.clone());
    let mut response = over_udp(recursor, &request).await?;
    if response.metadata.truncation {
        response = over_tcp(recursor, &request).await?;
    }
    match response.metadata.response_code {
        code @ (ResponseCode::NoError | ResponseCode::NXDomain) => {
            let answers = answers_to(query, &response.answers)?;
            let has_address = answers.iter().any(|record| record.record_type() == query.query_type);
            if code == ResponseCode::NoError && !has_address && is_referral(&response) {
                return Err(io::Error::other("it does not recurse, and only refers to other servers"));
            }
            Ok(DnsResponse { answers, ..DnsResponse::new(code) })
        }
        code => Err(io::Error::other(format!("its answer is \"{code}\""))),
    }
}

/// Whether a response without an address leaves the question open, and does not say that there is none (RFC 2308
/// section 2.2). A server that does not recurse can say that only for a name of its own.
fn is_referral(response: &Message) -> bool {
    let has_authority = |kind| response.authorities.iter().any(|record| record.record_type() == kind);
    let is_own_name = response.metadata.authoritative && response.answers.is_empty();
    let can_tell = response.metadata.recursion_available || is_own_name;
    !has_authority(RecordType::SOA) && (has_authority(RecordType::NS) || !can_tell)
}

/// Sends the request until a response comes. The caller limits the time.
async fn over_udp(recursor: SocketAddr, request: &Message) -> io::Result<Message> {
    let any: IpAddr = if recursor.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(recursor).await?;
    let datagram = request.to_vec().map_err(io::Error::other)?;
    let mut bytes = vec![0; UDP_BYTES_MAX.into()];
    loop {
        socket.send(&datagram).await?;
        if let Ok(len) = timeout(RESEND_AFTER, socket.recv(&mut bytes)).await {
            return response_to(request, &bytes[..len?]);
        }
    }
}

async fn over_tcp(recursor: SocketAddr, request: &Message) -> io::Result<Message> {
    let mut bytes = request.to_vec().map_err(io::Error::other)?;
    let mut stream = TcpStream::connect(recursor).await?;
    stream.write_all(&[&(bytes.len() as u16).to_be_bytes()[..], &bytes].concat()).await?;
    bytes.resize(stream.read_u16().await?.into(), 0);
    stream.read_exact(&mut bytes).await?;
    response_to(request, &bytes)
}

fn response_to(request: &Message, bytes: &[u8]) -> io::Result<Message> {
    let response = Message::from_vec(bytes).map_err(io::Error::other)?;
    let is_wanted = response.metadata.message_type == MessageType::Response
        && response.metadata.id == request.metadata.id
        && response.queries == request.queries;
    is_wanted.then_some(response).ok_or_else(|| io::Error::other("its answer does not repeat the query"))
}

/// The aliases that lead on from the queried name, and the addresses at their end. No other record is passed on.
fn answers_to(query: &Query, records: &[Record]) -> io::Result<Vec<Record>> {
    let (mut name, mut answers) = (&query.name, Vec::new());
    while answers.len() <= ALIASES_MAX {
        let of_name = records.iter().filter(move |record| record.name == *name);
        let Some((alias, target)) = of_name.clone().find_map(|record| Some((record, alias_target(record)?))) else {
            let addresses = of_name.filter(|record| record.record_type() == query.query_type);
            answers.extend(addresses.take(ANSWERS_MAX).cloned());
            return Ok(answers);
        };
        answers.push(alias.clone());
        name = target;
    }
    Err(io::Error::other(format!("its answer has over {ALIASES_MAX} aliases in a row")))
}
