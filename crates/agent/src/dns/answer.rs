//! Answers DNS queries: takes the bytes of a query, and writes the bytes of the response from the current view. Only a
//! [`PendingResponse`] needs a socket and a clock.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use hickory_proto::op::{Query, ResponseCode};
use hickory_proto::rr::{Name, RecordType};
use tokio::sync::OwnedSemaphorePermit;

use super::aliases;
use super::config::DnsServerConfig;
use super::counters::DnsCountersHandle;
use super::lookup::{LookupResult, QueryContext, records_for};
use super::name::{self, QueriedName};
use super::random::RandomNumbers;
use super::rate_limit::NetworkRateLimiter;
use super::seen_names::NewNames;
use super::wire::{self, DnsQuery, DnsResponse, ParsedMessage};
use super::zone::DnsZone;
use tidings_core::membership::NodeId;
use tidings_core::view::ViewReader;
use tidings_core::view::scope::LookupRegion;

/// Where a query comes from, and when it arrived.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QuerySource {
    /// The address of the client.
    pub ip: IpAddr,
    /// Whether the query came over TCP. Over TCP, the client's address cannot be forged, and the response may be
    /// larger.
    pub is_tcp: bool,
    /// The current time in nanoseconds, counted from any fixed moment.
    pub now: u64,
}

/// Answers DNS queries, one after the other.
#[derive(Clone)]
pub struct DnsHandler {
    zone: Arc<DnsZone>,
    random: RandomNumbers,
    /// The queried name in lower case. It is a field only to reuse its memory.
    text: String,
}

impl fmt::Debug for DnsHandler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handler").field("zone", &self.zone).finish_non_exhaustive()
    }
}

impl DnsHandler {
    /// Creates a handler that answers from the view of the member `own`. `began` is the start time in seconds since the
    /// Unix epoch; the serial numbers of SOA records count from it.
    pub fn new(
        config: DnsServerConfig,
        reader: ViewReader,
        own: NodeId,
        began: u32,
        counts: DnsCountersHandle,
    ) -> Self {
        Self::of(Arc::new(DnsZone::new(config, reader, Box::new(move || own), began, counts)))
    }

    pub(super) fn of(zone: Arc<DnsZone>) -> Self {
        Self { zone, random: RandomNumbers::from_random_seed(), text: String::new() }
    }

    /// Remembers all names in the current view, so that queries find them whatever their case.
    pub fn remember_names(&self) {
        self.zone.remember(&NewNames { everything: true, ..NewNames::default() });
    }

    /// Answers a query. Writes the response into `out`, or returns `false` if the query must get no response.
    /// Asks no recursor: a host name in another domain gives only a CNAME record.
    pub fn answer(&mut self, from: QuerySource, bytes: &[u8], out: &mut Vec<u8>) -> bool {
        match self.handle(from, bytes, out) {
            QueryOutcome::Dropped => return false,
            QueryOutcome::Answered => {}
            QueryOutcome::Pending(pending) => pending.response.write(&self.zone, bytes, out),
        }
        true
    }

    /// Like [`answer`](Self::answer), but leaves a response that needs a recursor to the caller.
    pub(super) fn handle(&mut self, from: QuerySource, bytes: &[u8], out: &mut Vec<u8>) -> QueryOutcome {
        let zone = Arc::clone(&self.zone);
        let figures = &*zone.counts.0;
        let by = if from.is_tcp { &figures.tcp } else { &figures.udp };
        by.increment();
        let is_over = !from.is_tcp && zone.exceeds_rate_limit(from.ip, from.now);
        let question = match wire::read(bytes) {
            ParsedMessage::Question(question) => question,
            ParsedMessage::Nothing => {
                figures.dropped.increment();
                return QueryOutcome::Dropped;
            }
            ParsedMessage::Wrong(_) if is_over => {
                figures.limited.increment();
                return QueryOutcome::Dropped;
            }
            ParsedMessage::Wrong(code) => {
                figures.count_code(code, false);
                wire::write_error(bytes, code, out);
                return QueryOutcome::Answered;
            }
        };
        figures.count_kind(question.kind());
        let payload = zone.config.udp_bytes_max;
        if is_over {
            if !zone.limiter.as_ref().is_some_and(NetworkRateLimiter::answers_truncated) {
                figures.limited.increment();
                return QueryOutcome::Dropped;
            }
            figures.slipped.increment();
            let reply = DnsResponse { is_truncated: true, ..DnsResponse::new(ResponseCode::NoError) };
            wire::write(&question, &reply, question.udp_response_max(payload), payload, out);
            if out.len() > bytes.len() {
                wire::write_error(bytes, ResponseCode::Refused, out);
            }
            return QueryOutcome::Answered;
        }
        if zone.reader.is_isolated() {
            figures.isolated.increment();
        }
        let room = if from.is_tcp { u16::MAX } else { question.udp_response_max(payload) };
        let mut reply = self.reply(&question, from, room);
        let mut look_up = |query: &Query| {
            let (reply, can_exist) = self.look_up(&question.with_query(query.clone()), from, room);
            can_exist.then_some(reply)
        };
        aliases::add_host_addresses(&mut reply, records_for(room), &mut look_up);
        let rest = aliases::follow(&mut reply, question.kind(), &mut look_up, figures);
        let rest = rest.filter(|_| question.wants_recursion() && !zone.config.recursors.is_empty());
        let mut response = UnwrittenResponse { question, reply, room };
        if let Some(rest) = rest {
            if let Some(permit) = zone.recursors.admit() {
                let pending = PendingResponse { zone, response, rest, bytes: bytes.to_vec(), _permit: permit };
                return QueryOutcome::Pending(Box::new(pending));
            }
            response.reply = DnsResponse::new(ResponseCode::ServFail);
        }
        response.write(&zone, bytes, out);
        QueryOutcome::Answered
    }

    fn reply(&mut self, question: &DnsQuery, from: QuerySource, room: u16) -> DnsResponse {
        if question.edns.is_some_and(|edns| edns.version != 0) {
            return DnsResponse::new(ResponseCode::BADVERS);
        }
        if !question.is_internet() || matches!(question.kind(), RecordType::AXFR | RecordType::IXFR) {
            return DnsResponse::new(ResponseCode::Refused);
        }
        self.look_up(question, from, room).0
    }

    /// The response for one name, and whether this server can have a host of that name.
    fn look_up(&mut self, question: &DnsQuery, from: QuerySource, room: u16) -> (DnsResponse, bool) {
        let mut text = std::mem::take(&mut self.text);
        let is_text = write_lower_case(question.name(), &mut text);
        let zone = Arc::clone(&self.zone);
        let (datacenter, region) = zone.region_of(&text);
        let (asked, at) = name::read(&text, &zone.texts, datacenter);
        let is_known = region.is_some();
        let region = match region.unwrap_or_default() {
            LookupRegion::Home if matches!(asked, QueriedName::Failover(_)) => LookupRegion::Failover,
            region => region,
        };
        let answer = QueryContext {
            zone: &zone,
            domain: &zone.domains[at],
            region,
            question,
            client: from.ip,
            now: from.now,
            most: records_for(room),
        };
        let found = match asked {
            QueriedName::OtherDomain => LookupResult::OtherDomain,
            _ if zone.reader.is_stopped() || !is_known => LookupResult::Undetermined,
            _ if !is_text => LookupResult::NoSuchName,
            asked => answer.find(asked, &mut self.random),
        };
        let can_exist = !matches!(asked, QueriedName::OtherDomain | QueriedName::NeverExists | QueriedName::Reverse(_));
        self.text = text;
        (answer.reply(found), can_exist)
    }
}

/// What a handler has done with a query.
pub(super) enum QueryOutcome {
    Dropped,
    Answered,
    Pending(Box<PendingResponse>),
}

/// A response that ends with an alias in another domain.
pub(super) struct PendingResponse {
    zone: Arc<DnsZone>,
    response: UnwrittenResponse,
    /// The query for the target of the alias.
    rest: Query,
    /// The client's query.
    bytes: Vec<u8>,
    _permit: OwnedSemaphorePermit,
}

impl PendingResponse {
    /// Asks the recursors, and returns the bytes of the response.
    pub(super) async fn resolve(&mut self) -> Vec<u8> {
        let of_target = self.zone.recursors.resolve(&self.rest).await;
        aliases::append(&mut self.response.reply, &self.rest.name, of_target);
        let mut out = Vec::new();
        self.response.write(&self.zone, &self.bytes, &mut out);
        out
    }
}

struct UnwrittenResponse {
    question: Box<DnsQuery>,
    reply: DnsResponse,
    room: u16,
}

impl UnwrittenResponse {
    /// Counts the response to the query `bytes`, and writes it into `out`.
    fn write(&self, zone: &DnsZone, bytes: &[u8], out: &mut Vec<u8>) {
        let Self { question, reply, room } = self;
        zone.counts.0.count_code(reply.code, reply.answer_count() > 0);
        if wire::write(question, reply, *room, zone.config.udp_bytes_max, out) {
            zone.counts.0.truncated.increment();
        }
        let tells = matches!(reply.code, ResponseCode::NoError | ResponseCode::NXDomain);
        // The response repeats the queried name in full, so it can be longer than a query with a compression pointer.
        // An error response must not be longer than its query: with a forged sender address, the server could be abused
        // for amplification.
        if !tells && out.len() > bytes.len() {
            wire::write_error(bytes, reply.code, out);
        }
    }
}

/// Writes a name into `text`: in lower case, with dots between its labels. Returns `false` if a label cannot be written
/// like this, because it contains a dot or is not UTF-8.
fn write_lower_case(name: &Name, text: &mut String) -> bool {
    text.clear();
    let mut is_text = true;
    for label in name.iter() {
        match std::str::from_utf8(label) {
            Ok(label) if !label.contains('.') => {
                if !text.is_empty() {
                    text.push('.');
                }
                text.push_str(label);
            }
            // `?` stands for this label and all labels before it. The labels after it still show to which domain the
            // name belongs.
            _ => {
                is_text = false;
                text.clear();
                text.push('?');
            }
        }
    }
    text.make_ascii_lowercase();
    is_text
}
