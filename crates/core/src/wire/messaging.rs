//! What members send for messages and queries, and the content of a value's record.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::record_content::{FieldsWriter, KIND_VALUE, next_field};
use super::section::SECTION_HEAD_BYTES;
use super::{DATAGRAM_BYTES_MAX, HEADER_BYTES, SEAL_BYTES, WireError, bytes_to_sign, take_all};
use crate::identity::Signature;
use crate::membership::{NodeId, Peer};
use crate::messaging::HandlerReply;
use crate::messaging::limits::{ANSWER_BYTES_MAX, FAILURE_BYTES_MAX, MESSAGE_BYTES_MAX, VALUE_BYTES_MAX};
use crate::records::check_name;

/// The most gaps that a request names for one sender.
pub(crate) const GAPS_NAMED_MAX: usize = 16;

/// The bytes of each part of an answer but the last.
pub(crate) const ANSWER_PART_BYTES: usize = 1_024;

/// The room of a section with messages, less its variant, the end of the part of the ring, and the count.
pub(crate) const MESSAGES_ROOM: usize = SECTION_ROOM - (1 + 9 + 1);

/// The room of a request for its positions, less its variant, two senders, the uptime and the count.
pub(crate) const POSITIONS_ROOM: usize = SECTION_ROOM - (1 + 2 * SENDER_BYTES_MAX + 5 + 1);

const SECTION_ROOM: usize = DATAGRAM_BYTES_MAX - SEAL_BYTES - HEADER_BYTES - SECTION_HEAD_BYTES;
const SENDER_BYTES_MAX: usize = 9 + 9;

/// The most bytes of a message without its topic, data and signature: age, sender, number, time since the previous one,
/// two lengths, and whether it is signed.
const MESSAGE_HEAD_BYTES_MAX: usize = 5 + SENDER_BYTES_MAX + 9 + 5 + 1 + 3 + 1;

const _: () = assert!(MESSAGE_HEAD_BYTES_MAX + MESSAGE_BYTES_MAX + Signature::BYTES <= MESSAGES_ROOM);

/// The highest number of a message: enough for the highest rate in eight thousand years.
const NUMBER_MAX: u64 = 1 << 48;

/// The field of a member's own record which says that it has published messages. It has no content.
const HAS_PUBLISHED: u8 = 13;

/// One start of a member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct SenderId {
    pub(crate) id: NodeId,
    pub(crate) nonce: u64,
}

/// A message as its sender has made it. One without a topic is the sender's last, and says that it leaves.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct SentMessage {
    pub(crate) sender: SenderId,
    pub(crate) number: u64,
    /// The time since the sender's previous message. It tells a receiver whether that one is worth waiting for.
    pub(crate) after_previous_ms: u32,
    pub(crate) topic: Arc<str>,
    pub(crate) data: Bytes,
    pub(crate) signature: Option<Signature>,
}

/// What a member has of one sender: all up to `highest`, but for some ranges, which include both their ends.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct LogPosition {
    pub(crate) sender: SenderId,
    pub(crate) highest: u64,
    pub(crate) gaps: Vec<(u64, u64)>,
}

/// Asks for the messages of the senders from `first` to `last`. Of one that is not listed, the member has none.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct MessagesWanted {
    pub(crate) first: SenderId,
    pub(crate) last: SenderId,
    /// How long the member has run. It needs no older message.
    pub(crate) uptime_ms: u32,
    /// In order of their senders.
    pub(crate) positions: Vec<LogPosition>,
}

/// One of the `count` parts of the reply to a query. Only data has more than one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ReplyPart {
    pub(crate) number: u64,
    pub(crate) index: u8,
    pub(crate) count: u8,
    pub(crate) reply: HandlerReply,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum MessagingSection {
    /// Messages, each with its age in milliseconds. `until` ends the part of the ring to which the receiver passes them
    /// on; it is 0 if they were asked for.
    Messages {
        until: u64,
        messages: Vec<(u32, Arc<SentMessage>)>,
    },
    Wanted(MessagesWanted),
    /// The sender keeps none of its own messages up to this number.
    Dropped(u64),
    /// The sender is about to leave, and asks for a request that shows which of its messages the receiver has.
    Leaving,
    /// Keeps the number 4 in use, because the position of a variant is its number. It is never sent.
    Reserved,
    /// The handler of the query with this number still runs.
    Working(u64),
    Reply(ReplyPart),
    PartWanted {
        number: u64,
        index: u8,
    },
    /// A query that only the start with the nonce `start` takes.
    AddressedQuery {
        start: u64,
        number: u64,
        timeout_ms: u32,
        topic: Arc<str>,
        data: Bytes,
    },
}

impl SenderId {
    pub(crate) const FIRST: Self = Self { id: NodeId(0), nonce: 0 };
    pub(crate) const LAST: Self = Self { id: NodeId(u64::MAX), nonce: u64::MAX };

    pub(crate) const fn of(peer: &Peer) -> Self {
        Self { id: peer.id, nonce: peer.nonce }
    }
}

impl SentMessage {
    pub(crate) fn is_end(&self) -> bool {
        self.topic.is_empty()
    }

    /// The most bytes that the message takes in a section.
    pub(crate) fn wire_bytes(&self) -> usize {
        MESSAGE_HEAD_BYTES_MAX + self.topic.len() + self.data.len() + self.signature.map_or(0, |_| Signature::BYTES)
    }

    pub(crate) fn signed_content(&self) -> Vec<u8> {
        bytes_to_sign(&(self.sender, self.number, self.after_previous_ms, &self.topic, &self.data))
    }

    fn is_valid(&self) -> bool {
        (1..=NUMBER_MAX).contains(&self.number)
            && (is_valid_content(&self.topic, &self.data) || (self.is_end() && self.data.is_empty()))
    }
}

impl LogPosition {
    /// The most bytes that the position takes in a request.
    pub(crate) const fn wire_bytes(&self) -> usize {
        SENDER_BYTES_MAX + 9 + 1 + self.gaps.len() * (9 + 9)
    }

    /// The number up to which no message is missing.
    pub(crate) fn complete_up_to(&self) -> u64 {
        self.gaps.first().map_or(self.highest, |(first, _)| first.saturating_sub(1))
    }
}

impl MessagesWanted {
    pub(crate) fn position_of(&self, sender: SenderId) -> Option<&LogPosition> {
        self.positions.binary_search_by_key(&sender, |position| position.sender).ok().map(|at| &self.positions[at])
    }
}

impl ReplyPart {
    /// The part of a reply with this index, if it has one.
    pub(crate) fn of(reply: &HandlerReply, number: u64, index: u8) -> Option<Self> {
        let HandlerReply::Data(data) = reply else {
            return Some(Self { number, index: 0, count: 1, reply: reply.clone() });
        };
        let count = data.len().div_ceil(ANSWER_PART_BYTES).max(1) as u8;
        let begin = usize::from(index) * ANSWER_PART_BYTES;
        let bytes = (index < count).then(|| data.slice(begin..data.len().min(begin + ANSWER_PART_BYTES)))?;
        Some(Self { number, index, count, reply: HandlerReply::Data(bytes) })
    }

    fn is_valid(&self) -> bool {
        let fits = match &self.reply {
            HandlerReply::Data(bytes) => bytes.len() <= ANSWER_PART_BYTES,
            HandlerReply::Failed(text) => text.len() <= FAILURE_BYTES_MAX,
            HandlerReply::NoHandler | HandlerReply::Busy | HandlerReply::Forbidden => true,
        };
        fits && self.index < self.count && usize::from(self.count) <= ANSWER_BYTES_MAX / ANSWER_PART_BYTES
    }
}

impl MessagingSection {
    pub(super) fn read(bytes: &[u8]) -> Result<Self, WireError> {
        let section: Self = take_all(bytes, "messaging")?;
        let is_valid = match &section {
            Self::Messages { messages, .. } => messages.iter().all(|(_, message)| message.is_valid()),
            Self::Wanted(wanted) => {
                let fits = |one: &LogPosition| one.highest <= NUMBER_MAX && one.gaps.len() <= GAPS_NAMED_MAX;
                wanted.first <= wanted.last && wanted.positions.iter().all(fits)
            }
            Self::AddressedQuery { topic, data, .. } => is_valid_content(topic, data),
            Self::Reply(part) => part.is_valid(),
            Self::Reserved => false,
            Self::Dropped(_) | Self::Leaving | Self::Working(_) | Self::PartWanted { .. } => true,
        };
        if is_valid { Ok(section) } else { Err(WireError::Invalid("messaging")) }
    }
}

fn is_valid_content(topic: &str, data: &[u8]) -> bool {
    check_name("topic", topic).is_ok() && topic.len() + data.len() <= MESSAGE_BYTES_MAX
}

pub(crate) fn encode_value(data: &Bytes) -> Result<Bytes, WireError> {
    let mut fields = FieldsWriter::new(KIND_VALUE);
    fields.add(1, data)?;
    fields.finish()
}

pub(crate) fn decode_value(content: &[u8]) -> Result<Bytes, WireError> {
    let mut fields = content.strip_prefix(&[KIND_VALUE]).ok_or(WireError::Invalid("value"))?;
    let (1, value) = next_field(&mut fields)? else { return Err(WireError::Invalid("value")) };
    let data: Bytes = take_all(value, "value")?;
    if data.len() <= VALUE_BYTES_MAX { Ok(data) } else { Err(WireError::Invalid("size of a value")) }
}

/// Adds to the content of a member's own record that the member has published messages.
pub(crate) fn with_published_mark(content: &[u8]) -> Bytes {
    [content, &[HAS_PUBLISHED, 0]].concat().into()
}

pub(crate) fn has_published_mark(content: &[u8]) -> bool {
    let mut fields = content.get(1..).unwrap_or_default();
    std::iter::from_fn(|| next_field(&mut fields).ok()).any(|(tag, _)| tag == HAS_PUBLISHED)
}
