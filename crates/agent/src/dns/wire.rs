//! Parses DNS queries and writes responses (RFC 1035, RFC 6891). Knows nothing of the queried names.

use std::net::IpAddr;

use hickory_proto::op::{Message, Query, ResponseCode};
use hickory_proto::rr::{DNSClass, Name, Record, RecordType};
use hickory_proto::serialize::binary::{BinEncodable as _, BinEncoder};

/// Maximum size of a query in bytes. A longer one is malformed.
pub const QUESTION_BYTES_MAX: usize = 4_096;

const HEADER_BYTES: usize = 12;

/// A compression pointer to the name in the question, which follows the header (RFC 1035 section 4.1.4).
const QUERIED_NAME: [u8; 2] = [0xc0, HEADER_BYTES as u8];

/// Size of that pointer, the type, the class, the TTL and the length of the data.
const RECORD_HEAD_BYTES: usize = 12;

/// Size of an OPT record without options, in bytes.
const OPT_BYTES: u16 = 11;

/// Marks a response. This and the next constants are bits in the third and fourth byte of the header.
const IS_ANSWER: u8 = 0x80;
const OPCODE: u8 = 0x78;
const IS_AUTHORITATIVE: u8 = 0x04;
const IS_TRUNCATED: u8 = 0x02;
const WANTS_RECURSION: u8 = 0x01;
const CHECKING_DISABLED: u8 = 0x10;

/// A valid query.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct DnsQuery {
    id: [u8; 2],
    /// The flags of the query that the response repeats.
    flags: [u8; 2],
    query: Query,
    pub(super) edns: Option<EdnsParameters>,
}

/// The EDNS parameters of a query, from its OPT record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct EdnsParameters {
    pub(super) version: u8,
    payload: u16,
    wants_dnssec: bool,
}

impl DnsQuery {
    pub(super) fn name(&self) -> &Name {
        &self.query.name
    }

    pub(super) fn kind(&self) -> RecordType {
        self.query.query_type
    }

    pub(super) const fn wants_recursion(&self) -> bool {
        self.flags[0] & WANTS_RECURSION != 0
    }

    /// The same message with another name and type.
    pub(super) fn with_query(&self, query: Query) -> Self {
        Self { query, ..*self }
    }

    pub(super) fn is_internet(&self) -> bool {
        self.query.query_class == DNSClass::IN
    }

    /// Maximum size of the response over UDP, in bytes: what the client accepts, but not more than `most`.
    pub(super) fn udp_response_max(&self, most: u16) -> u16 {
        self.edns.map_or(512, |edns| edns.payload.max(512)).min(most)
    }
}

/// The result of parsing a message.
pub(super) enum ParsedMessage {
    Question(Box<DnsQuery>),
    /// The message is malformed or not supported. The response is an error with this code.
    Wrong(ResponseCode),
    /// The message must get no response. It is shorter than a header, or it is a response itself. If servers
    /// answered responses, two of them could answer each other for ever.
    Nothing,
}

pub(super) fn read(bytes: &[u8]) -> ParsedMessage {
    let Some(header) = bytes.first_chunk::<HEADER_BYTES>() else { return ParsedMessage::Nothing };
    if header[2] & IS_ANSWER != 0 {
        return ParsedMessage::Nothing;
    }
    if header[2] & OPCODE != 0 {
        return ParsedMessage::Wrong(ResponseCode::NotImp);
    }
    // The number of questions is checked before parsing, so that no memory is allocated for a forged number. A query
    // always has one question (RFC 9619).
    if header[4..6] != [0, 1] || bytes.len() > QUESTION_BYTES_MAX || has_broken_options(&bytes[HEADER_BYTES..]) {
        return ParsedMessage::Wrong(ResponseCode::FormErr);
    }
    let Ok(message) = Message::from_vec(bytes) else { return ParsedMessage::Wrong(ResponseCode::FormErr) };
    let Message { mut queries, edns, .. } = message;
    let Some(query) = queries.pop() else { return ParsedMessage::Wrong(ResponseCode::FormErr) };
    let edns = edns.map(|edns| EdnsParameters {
        version: edns.version(),
        payload: edns.max_payload(),
        wants_dnssec: edns.flags().dnssec_ok,
    });
    let flags = [header[2] & WANTS_RECURSION, header[3] & CHECKING_DISABLED];
    ParsedMessage::Question(Box::new(DnsQuery { id: [header[0], header[1]], flags, query, edns }))
}

/// Whether the OPT record after the question has truncated options. The hickory library only warns about them, while
/// RFC 6891, section 7, demands an error.
fn has_broken_options(mut rest: &[u8]) -> bool {
    while let Some((&len @ 1..=63, labels)) = rest.split_first() {
        rest = labels.get(usize::from(len)..).unwrap_or_default();
    }
    // The pattern matches the end of the queried name, its type and its class. The OPT record follows: root, type 41,
    // class, TTL and the length of its options.
    let [0, _, _, _, _, 0, 0, 41, _, _, _, _, _, _, high, low, options @ ..] = rest else { return false };
    let mut options = options.get(..usize::from(u16::from_be_bytes([*high, *low]))).unwrap_or_default();
    while let [_, _, high, low, value @ ..] = options {
        let Some(next) = value.get(usize::from(u16::from_be_bytes([*high, *low]))..) else { return true };
        options = next;
    }
    !options.is_empty()
}

/// The content of a response.
#[derive(Debug)]
pub(super) struct DnsResponse {
    pub(super) code: ResponseCode,
    /// Whether the name is in one of this server's domains, so that the response is authoritative.
    pub(super) is_authoritative: bool,
    /// Whether records were left out already, so that the response is truncated.
    pub(super) is_truncated: bool,
    pub(super) answers: Vec<Record>,
    /// If there are any, the response has no other records.
    pub(super) addresses: AddressRecords,
    pub(super) authority: Vec<Record>,
    pub(super) additional: Vec<Record>,
    /// Targets of SRV records whose addresses are yet to be looked up.
    pub(super) hosts: Vec<Name>,
}

/// A or AAAA records of the queried name. They are written directly, because the library searches for the name anew
/// for each record, and most responses consist of dozens of these.
#[derive(Default, Debug)]
pub(super) struct AddressRecords {
    pub(super) ttl: u32,
    pub(super) ips: Vec<IpAddr>,
}

impl AddressRecords {
    /// Appends records while the message stays within `room` bytes. Returns how many were written.
    fn write(&self, room: usize, out: &mut Vec<u8>) -> usize {
        let mut write = |kind: RecordType, data: &[u8]| {
            let fits = out.len() + RECORD_HEAD_BYTES + data.len() <= room;
            if fits {
                out.extend_from_slice(&QUERIED_NAME);
                out.extend_from_slice(&u16::from(kind).to_be_bytes());
                out.extend_from_slice(&u16::from(DNSClass::IN).to_be_bytes());
                out.extend_from_slice(&self.ttl.to_be_bytes());
                out.extend_from_slice(&(data.len() as u16).to_be_bytes());
                out.extend_from_slice(data);
            }
            fits
        };
        let written = self.ips.iter().take_while(|ip| match ip {
            IpAddr::V4(ip) => write(RecordType::A, &ip.octets()),
            IpAddr::V6(ip) => write(RecordType::AAAA, &ip.octets()),
        });
        written.count()
    }
}

impl DnsResponse {
    pub(super) fn new(code: ResponseCode) -> Self {
        Self {
            code,
            is_authoritative: false,
            is_truncated: false,
            answers: Vec::new(),
            addresses: AddressRecords::default(),
            authority: Vec::new(),
            additional: Vec::new(),
            hosts: Vec::new(),
        }
    }

    pub(super) const fn answer_count(&self) -> usize {
        self.answers.len() + self.addresses.ips.len()
    }
}

/// Writes a response of at most `room` bytes into `out`. Leaves out what does not fit: first additional records, then
/// answers. Only missing answers mark the response as truncated (RFC 2181 section 9). Returns whether it is marked.
pub(super) fn write(question: &DnsQuery, reply: &DnsResponse, room: u16, payload: u16, out: &mut Vec<u8>) -> bool {
    out.clear();
    let mut counts = [1, 0, 0, 0];
    let mut is_cut = reply.is_truncated;
    let opt = if question.edns.is_some() { OPT_BYTES } else { 0 };
    {
        let mut encoder = BinEncoder::new(out);
        encoder.set_max_size(room - opt);
        // The header and the question always fit, because there is room for at least 512 bytes.
        let _ = encoder.emit_vec(&[0; HEADER_BYTES]);
        let _ = question.query.emit(&mut encoder);
        let all = reply.answers.len();
        counts[1] = emit(&mut encoder, &reply.answers);
        is_cut |= counts[1] < all;
        if !is_cut {
            counts[2] = emit(&mut encoder, &reply.authority);
            counts[3] = emit(&mut encoder, &reply.additional);
        }
        encoder.trim();
    }
    counts[1] += reply.addresses.write(usize::from(room - opt), out);
    is_cut |= counts[1] < reply.answer_count();
    if let Some(edns) = question.edns {
        write_opt(edns, reply.code, payload, out);
        counts[3] += 1;
    }
    let [first, second] = question.flags;
    let flags = IS_ANSWER
        | if reply.is_authoritative { IS_AUTHORITATIVE } else { 0 }
        | if is_cut { IS_TRUNCATED } else { 0 }
        | first;
    out[..2].copy_from_slice(&question.id);
    out[2..4].copy_from_slice(&[flags, second | reply.code.low()]);
    for (count, place) in counts.iter().zip(out[4..HEADER_BYTES].as_chunks_mut().0) {
        // A message of 64 KiB cannot have more records than fit into 16 bits.
        *place = u16::try_from(*count).unwrap_or(u16::MAX).to_be_bytes();
    }
    is_cut
}

/// Writes records until one does not fit. Returns how many were written.
fn emit(encoder: &mut BinEncoder<'_>, records: &[Record]) -> usize {
    for (count, record) in records.iter().enumerate() {
        let before = encoder.offset();
        if record.emit(encoder).is_err() {
            encoder.set_offset(before);
            encoder.trim();
            return count;
        }
    }
    records.len()
}

fn write_opt(edns: EdnsParameters, code: ResponseCode, payload: u16, out: &mut Vec<u8>) {
    // An OPT record begins with the root as its name, and the type 41. The EDNS version below is 0, the only one that
    // this server supports.
    out.extend([0, 0, 41]);
    out.extend(payload.to_be_bytes());
    out.extend([code.high(), 0, if edns.wants_dnssec { 0x80 } else { 0 }, 0, 0, 0]);
}

/// A written response as a truncated one, with only its question and its OPT record.
pub(super) fn without_records(response: &[u8]) -> Option<Vec<u8>> {
    let mut message = Message::from_vec(response).ok()?;
    (message.answers, message.authorities, message.additionals) = Default::default();
    message.metadata.truncation = true;
    message.to_vec().ok()
}

/// Writes an error response. It is only a header, so it is never longer than the query.
pub(super) fn write_error(question: &[u8], code: ResponseCode, out: &mut Vec<u8>) {
    out.clear();
    let Some([a, b, first, second]) = question.first_chunk::<4>() else { return };
    out.extend([*a, *b, IS_ANSWER | (first & (OPCODE | WANTS_RECURSION)), (second & CHECKING_DISABLED) | code.low()]);
    out.extend([0; 8]);
}
