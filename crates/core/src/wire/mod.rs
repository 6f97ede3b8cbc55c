//! The wire format. No other module knows how messages are encoded.
//!
//! A **datagram** is an unencrypted [`Header`] of fixed size and a body of sections, each `tag u8, length u16, bytes`.
//! A reader skips sections that it cannot read, so members of different versions can live in one cluster. A **record**
//! is a kind and a list of fields, each `tag u8, length, bytes`. Readers skip unknown fields, but pass them on, because
//! records are sent as the bytes that their owner wrote. A **frame** is a request or a response on a stream. A
//! **recording** is a file with all inputs of a node.
//!
//! Numbers and texts are encoded with bincode 2 (variable-length integers, little endian), always with a size limit.
//! bincode is pinned to 2.0.1: 3.0.0 is an empty package, and 2.x is no longer maintained. No code outside this folder
//! uses it, and golden vectors in the tests fix the bytes. So another codec that writes the same bytes can replace it.

mod clear;
mod datagram_builder;
#[cfg(feature = "hostile")]
mod forge;
mod frame;
#[cfg(test)]
pub(crate) mod future_version;
#[cfg(test)]
mod golden;
mod header;
mod identity;
mod keyring;
mod member_buckets;
mod messaging;
mod page;
mod probe;
mod quote;
mod record;
mod record_content;
mod recording;
mod section;
mod statement;
mod story;
mod swim;
mod text;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub use clear::{decode_hello_answer, encode_hello, encode_key_refusal, members_in_hello_answer};
pub use datagram_builder::{DATAGRAM_BYTES_MAX, SEAL_BYTES};
pub(crate) use datagram_builder::{
    DatagramBuilder, MEMBERS_BYTES, NOTICE_RECORDS_BYTES_MAX, SIGNATURE_SECTION_BYTES, STATUS_UPDATE_BYTES_MAX,
    had_room_for_rules_hash, members_within, rumor_bytes,
};
#[doc(hidden)]
#[cfg(feature = "hostile")]
pub use forge::{FALSE_STATEMENTS, forge};
pub use frame::FRAME_BYTES_MAX;
pub(crate) use frame::{
    Delta, DeltaRequest, Differences, FrameRequest, FrameResponse, ListedMember, ListedState, OwnerDigest,
    decode_answer, decode_ask, encode_answer, encode_ask,
};
pub use header::{DatagramKind, HEADER_BYTES, Header, cluster_tag};
pub(crate) use identity::{
    CredentialRecord, INTRODUCED_MAX, Introduction, RULE_PART_BYTES, RULE_PARTS_AT_ONCE, RulePart, RulePartsWanted,
    SignedUpdate, bytes_to_sign, decode_rules, encode_rules,
};
pub use keyring::{KeyringMessage, decode_ring, encode_ring, is_about_keys};
pub(crate) use member_buckets::{MemberBuckets, MemberSums};
pub(crate) use messaging::{
    GAPS_NAMED_MAX, LogPosition, MESSAGES_ROOM, MessagesWanted, MessagingSection, POSITIONS_ROOM, ReplyPart, SenderId,
    SentMessage, decode_value, encode_value, has_published_mark, with_published_mark,
};
pub(crate) use page::statement_digest;
pub(crate) use probe::{HeartbeatRequest, Probe, StallFigureList, SuspicionNotice};
pub use quote::{DatagramQuote, QUOTE_BYTES};
#[cfg(test)]
pub(crate) use record::VERSION_MAX;
pub(crate) use record::{BodyRef, OWN_VERSION_MAX, content_hash};
pub use record::{PROOF_BYTES_MAX, Proof, Record, RecordBody};
pub(crate) use record_content::{
    InstanceNames, decode_outline, encoded_address, encoded_version_and_weight, has_same_known_fields, instance_names,
    is_import, with_stale_mark,
};
pub use record_content::{decode_content, encode_instance, encode_member};
pub(crate) use recording::{
    FrameDecoder, RECORDED_HEAD_BYTES, RECORDING_MAGIC, RecordedConfig, RecordedFrame, RecordedInput, decode_recorded,
    encode_recorded, recorded_head,
};
pub(crate) use section::{CanaryMessage, DatagramRefusal, Fingerprints, Hello, RefusalReason, Section, Sections};
pub use statement::{decode_statement, encode_statement};
pub use story::{Story, StoryStep, StorySubject};
pub(crate) use swim::{SwimCodec, SwimId, SwimMessage};

/// The oldest wire version that this program reads. Every member writes it until it knows the versions of the receiver.
/// The versions up to [`WIRE_REQUIRED`] have one encoding.
pub const WIRE_OLDEST: u8 = 1;
/// The wire version that every member must read. A process that announces only older ones cannot join.
pub const WIRE_REQUIRED: u8 = 4;
/// The newest wire version that this program reads. Only messages to members that have announced that they read this
/// version are written in it. So members can be upgraded and downgraded one by one.
pub const WIRE_NEWEST: u8 = 4;

/// Why bytes could not be decoded, or a value could not be encoded.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum WireError {
    /// The bytes end too early.
    #[error("truncated {0}")]
    Truncated(&'static str),
    /// Bytes are left over after the value.
    #[error("trailing bytes after {0}")]
    Trailing(&'static str),
    /// The value is not allowed.
    #[error("invalid {0}")]
    Invalid(&'static str),
    /// The value is too large to be written or read.
    #[error("{what} has {bytes} bytes, the limit is {limit}")]
    TooLarge {
        /// The kind of value.
        what: &'static str,
        /// The size of the value in bytes.
        bytes: usize,
        /// The highest allowed size in bytes.
        limit: usize,
    },
}

/// The most bytes that bincode may read or write at once. The size of each input is limited before it gets here. The
/// longest input is a recorded frame of a stream.
const CODEC_BYTES_MAX: usize = recording::RECORDED_BYTES_MAX;

const CODEC: bincode::config::Configuration<
    bincode::config::LittleEndian,
    bincode::config::Varint,
    bincode::config::Limit<CODEC_BYTES_MAX>,
> = bincode::config::standard().with_limit::<CODEC_BYTES_MAX>();

/// Appends the encoded `value` to `into`.
fn put<T: Serialize>(into: &mut Vec<u8>, value: &T) -> Result<(), WireError> {
    bincode::serde::encode_into_std_write(value, into, CODEC)
        .map(|_| ())
        .map_err(|_| WireError::Invalid("value to encode"))
}

/// Decodes a value from the front of `bytes`, and removes it from there.
fn take<T: DeserializeOwned>(bytes: &mut &[u8], what: &'static str) -> Result<T, WireError> {
    let (value, used) = bincode::serde::decode_from_slice(bytes, CODEC).map_err(|_| WireError::Invalid(what))?;
    *bytes = bytes.get(used..).ok_or(WireError::Truncated(what))?;
    Ok(value)
}

/// Decodes a value that must use all of `bytes`.
fn take_all<T: DeserializeOwned>(mut bytes: &[u8], what: &'static str) -> Result<T, WireError> {
    let value = take(&mut bytes, what)?;
    if bytes.is_empty() { Ok(value) } else { Err(WireError::Trailing(what)) }
}

/// Splits `count` bytes off the front of `bytes`.
fn split<'a>(bytes: &mut &'a [u8], count: usize, what: &'static str) -> Result<&'a [u8], WireError> {
    let (front, rest) = bytes.split_at_checked(count).ok_or(WireError::Truncated(what))?;
    *bytes = rest;
    Ok(front)
}

/// For fuzzing: tries to decode bytes as a datagram, as the content of a record, as a request, as a response and as a
/// keyring. Returns whether one of these succeeded.
#[doc(hidden)]
pub fn can_decode(bytes: &[u8]) -> bool {
    if decode_ring(bytes).is_ok() {
        return true;
    }
    let datagram = Header::read(bytes).is_ok_and(|(_, body)| Sections::new(body).all(|section| section.is_ok()));
    let content = [crate::records::Key::member(), "k".into()].iter().any(|key| decode_content(key, bytes).is_ok());
    let frame = decode_ask(bytes, WIRE_NEWEST).is_ok() || decode_answer(bytes, WIRE_NEWEST).is_ok();
    let other_content =
        decode_statement(bytes).is_ok() || CredentialRecord::decode(bytes).is_ok() || decode_value(bytes).is_ok();
    datagram || content || frame || other_content
}

/// For fuzzing: builds a gossip datagram from `sender` in the cluster `cluster`, with these bytes as its body.
#[doc(hidden)]
pub fn gossip_datagram(cluster: &str, sender: &crate::membership::Peer, body: &[u8]) -> Vec<u8> {
    let mut bytes = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag(cluster), sender, 1)).finish();
    bytes.extend_from_slice(body);
    bytes
}
