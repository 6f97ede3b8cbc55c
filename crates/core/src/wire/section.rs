//! The sections of a datagram's body.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use super::header::Header;
use super::probe::{Probe, StallFigureList};
use super::quote::DatagramQuote;
use super::record::Record;
use super::swim::SwimMessage;
use super::{MessagingSection, RulePart, RulePartsWanted, SignedUpdate, WireError, split, take, take_all};
use crate::identity::Signature;
use crate::membership::status_update::StatusUpdate;
use crate::membership::{Epoch, Generation, NodeId, Peer};

/// The bytes of a section's tag and length.
pub(super) const SECTION_HEAD_BYTES: usize = 3;

pub(super) const TAG_RUMORS: u8 = 2;
pub(super) const TAG_FINGERPRINTS: u8 = 3;
pub(super) const TAG_PROBE: u8 = 4;
pub(super) const TAG_SIGNATURE: u8 = 5;
pub(super) const TAG_HELLO: u8 = 6;
pub(super) const TAG_REFUSAL: u8 = 7;
pub(super) const TAG_STATUS_UPDATES: u8 = 8;
pub(super) const TAG_NOTICE: u8 = 9;
pub(super) const TAG_RECEIPT: u8 = 10;
pub(super) const TAG_CANARY: u8 = 11;
pub(super) const TAG_MEMBERS: u8 = 12;
pub(super) const TAG_SWIM: u8 = 13;
pub(super) const TAG_QUOTE: u8 = 14;
pub(super) const TAG_SIGNED_UPDATES: u8 = 15;
pub(super) const TAG_RULES: u8 = 16;
pub(super) const TAG_RULE_PARTS_WANTED: u8 = 17;
pub(super) const TAG_RULE_PART: u8 = 18;
pub(super) const TAG_MESSAGING: u8 = 19;
pub(super) const TAG_STALL_FIGURES: u8 = 20;
// Tag 1 had another meaning in 0.1.0.

/// Two numbers that summarise what a node knows. Nodes with equal numbers know the same.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Fingerprints {
    /// The fingerprint of all live records.
    pub(crate) records: u64,
    /// The fingerprint of all present members.
    pub(crate) members: u64,
    /// Whether the sender wants the receiver's fingerprints in return.
    pub(crate) wants_answer: bool,
    /// The low bits of the sender's epoch. A member may take a larger epoch while it runs, after it has met another
    /// process with its id. Members that missed this change notice it by these bits.
    pub(crate) epoch: u8,
}

/// The identity of the sender, in a request for the receiver's identity and in the answer to it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Hello {
    /// The sender's generation.
    pub(crate) generation: Generation,
    /// The sender's advertised address.
    pub(crate) addr: SocketAddr,
    /// The oldest and the newest wire version that the sender supports.
    pub(crate) wire: (u8, u8),
    /// A number that the asking member chooses and the answer returns.
    pub(crate) cookie: u64,
}

/// A gossip message without content, which shows how long gossip takes to reach each member.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct CanaryMessage {
    /// The member that created the canary.
    pub(crate) origin: NodeId,
    /// The epoch of that member's start.
    pub(crate) epoch: Epoch,
    /// Numbers the canaries of that member.
    pub(crate) number: u32,
    /// The end of the part of the ring to which the receiver passes the canary on; 0 if it does not pass the canary on.
    pub(crate) until: u64,
    /// The time since the canary was created, in microseconds, when this datagram is sent.
    pub(crate) age_us: u32,
}

/// Why a datagram was not accepted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum RefusalReason {
    Cluster,
    Version,
    Key,
}

/// Tells a sender why its datagram was not accepted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct DatagramRefusal {
    pub(crate) reason: RefusalReason,
    pub(crate) wire: (u8, u8),
}

/// A decoded section.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Section {
    /// Records, and the end of the part of the ring to which the receiver passes them on; 0 if it does not pass them
    /// on.
    Rumors {
        until: u64,
        records: Vec<Record>,
    },
    Fingerprints(Fingerprints),
    Probe(Probe),
    /// Status updates, and the end of the part of the ring to which the receiver passes them on; 0 if it does not pass
    /// them on.
    StatusUpdates {
        until: u64,
        updates: Vec<StatusUpdate>,
    },
    Hello(Hello),
    Refusal(DatagramRefusal),
    /// Follows a refusal, and names the datagram that was refused.
    Quote(DatagramQuote),
    /// Records that the sender owns. Once the receiver has them, it confirms the notice by its number.
    Notice {
        number: u32,
        records: Vec<Record>,
    },
    /// Confirms that the sender has the records of the notice with this number.
    Receipt(u32),
    Canary(CanaryMessage),
    /// Some members, for a receiver that knows no other member to ask.
    Members(Vec<Peer>),
    Swim(SwimMessage),
    /// The signature of the answer to a Hello.
    Signature(Signature),
    /// Like `StatusUpdates`, between members with identities.
    SignedUpdates {
        until: u64,
        updates: Vec<SignedUpdate>,
    },
    /// The hash of the rules that the sender knows.
    Rules(u64),
    RulePartsWanted(RulePartsWanted),
    RulePart(RulePart),
    Messaging(MessagingSection),
    StallFigures(StallFigureList),
    /// A section with an unknown tag.
    Unknown(u8),
}

/// Iterates over the sections of a body. A section that cannot be decoded gives an error, and the next one follows.
#[derive(Debug)]
pub(crate) struct Sections<'a> {
    rest: &'a [u8],
}

impl Hello {
    /// The identity of the member that sent this Hello with this header.
    pub(crate) fn peer(&self, header: &Header) -> Peer {
        Peer { id: header.sender, addr: self.addr, generation: self.generation, nonce: header.nonce }
    }
}

impl Fingerprints {
    /// The part of an epoch that is sent with the fingerprints: its low seven bits.
    pub(crate) const fn epoch_bits(epoch: Epoch) -> u8 {
        epoch as u8 & 0x7f
    }
}

impl<'a> Sections<'a> {
    pub(crate) const fn new(body: &'a [u8]) -> Self {
        Self { rest: body }
    }

    fn split(&mut self) -> Result<(u8, &'a [u8]), WireError> {
        let head = split(&mut self.rest, SECTION_HEAD_BYTES, "section head")?;
        let len = usize::from(u16::from_le_bytes([head[1], head[2]]));
        Ok((head[0], split(&mut self.rest, len, "section")?))
    }

    fn read(&mut self) -> Result<Section, WireError> {
        let split = self.split();
        if split.is_err() {
            self.rest = &[];
        }
        let (tag, bytes) = split?;
        match tag {
            TAG_RUMORS => read_rumors(bytes),
            TAG_FINGERPRINTS => read_fingerprints(bytes),
            TAG_PROBE => take_all(bytes, "probe").map(Section::Probe),
            TAG_STATUS_UPDATES => read_status_updates(bytes),
            TAG_NOTICE => read_notice(bytes),
            TAG_RECEIPT => read_receipt(bytes),
            TAG_CANARY => take_all(bytes, "canary").map(Section::Canary),
            TAG_MEMBERS => read_members(bytes),
            TAG_SWIM => take_all(bytes, "message of foca").map(Section::Swim),
            // A Hello ends with padding, so that its answer is never larger than the Hello; see
            // `DatagramBuilder::hello`.
            TAG_HELLO => take(&mut { bytes }, "hello").map(Section::Hello),
            TAG_REFUSAL => take_all(bytes, "refusal").map(Section::Refusal),
            TAG_QUOTE => take_all(bytes, "quote").map(DatagramQuote).map(Section::Quote),
            TAG_SIGNATURE => take_all(bytes, "signature").map(Section::Signature),
            TAG_SIGNED_UPDATES => read_signed_updates(bytes),
            TAG_RULES => take_all(bytes, "hash of rules").map(Section::Rules),
            TAG_RULE_PARTS_WANTED => RulePartsWanted::read(bytes).map(Section::RulePartsWanted),
            TAG_RULE_PART => RulePart::read(bytes).map(Section::RulePart),
            TAG_MESSAGING => MessagingSection::read(bytes).map(Section::Messaging),
            TAG_STALL_FIGURES => take_all(bytes, "stall figures").map(Section::StallFigures),
            tag => Ok(Section::Unknown(tag)),
        }
    }
}

impl Iterator for Sections<'_> {
    type Item = Result<Section, WireError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        Some(self.read())
    }
}

fn read_rumors(mut bytes: &[u8]) -> Result<Section, WireError> {
    let until = read_u64(&mut bytes, "rumors")?;
    let mut records = Vec::new();
    while !bytes.is_empty() {
        records.push(Record::read(&mut bytes)?);
    }
    Ok(Section::Rumors { until, records })
}

fn read_status_updates(mut bytes: &[u8]) -> Result<Section, WireError> {
    let until = read_u64(&mut bytes, "status updates")?;
    let mut updates = Vec::new();
    while !bytes.is_empty() {
        let update: StatusUpdate = take(&mut bytes, "status update")?;
        if !update.is_consistent() {
            return Err(WireError::Invalid("status update"));
        }
        updates.push(update);
    }
    Ok(Section::StatusUpdates { until, updates })
}

fn read_signed_updates(bytes: &[u8]) -> Result<Section, WireError> {
    let (until, updates): (u64, Vec<SignedUpdate>) = take_all(bytes, "signed updates")?;
    if updates.iter().any(|(update, _)| !update.is_consistent()) {
        return Err(WireError::Invalid("status update"));
    }
    Ok(Section::SignedUpdates { until, updates })
}

fn read_members(mut bytes: &[u8]) -> Result<Section, WireError> {
    let mut members = Vec::new();
    while !bytes.is_empty() {
        members.push(take(&mut bytes, "members")?);
    }
    Ok(Section::Members(members))
}

fn read_notice(mut bytes: &[u8]) -> Result<Section, WireError> {
    let number = read_u32(&mut bytes, "notice")?;
    let mut records = Vec::new();
    while !bytes.is_empty() {
        records.push(Record::read(&mut bytes)?);
    }
    Ok(Section::Notice { number, records })
}

fn read_receipt(mut bytes: &[u8]) -> Result<Section, WireError> {
    let number = read_u32(&mut bytes, "receipt")?;
    if bytes.is_empty() { Ok(Section::Receipt(number)) } else { Err(WireError::Trailing("receipt")) }
}

fn read_fingerprints(mut bytes: &[u8]) -> Result<Section, WireError> {
    let records = read_u64(&mut bytes, "fingerprints")?;
    let members = read_u64(&mut bytes, "fingerprints")?;
    let flags = split(&mut bytes, 1, "fingerprints")?[0];
    Ok(Section::Fingerprints(Fingerprints { records, members, wants_answer: flags & 1 != 0, epoch: flags >> 1 }))
}

fn read_u64(bytes: &mut &[u8], what: &'static str) -> Result<u64, WireError> {
    let le = split(bytes, 8, what)?;
    Ok(u64::from_le_bytes(le.try_into().expect("split gave eight bytes")))
}

fn read_u32(bytes: &mut &[u8], what: &'static str) -> Result<u32, WireError> {
    let le = split(bytes, 4, what)?;
    Ok(u32::from_le_bytes(le.try_into().expect("split gave four bytes")))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::{DatagramBuilder, DatagramKind, HEADER_BYTES};
    use super::*;

    fn peer() -> Peer {
        Peer {
            id: NodeId(7),
            addr: "127.0.0.1:7900".parse().expect("an address"),
            generation: Generation::new(9, 2),
            nonce: 11,
        }
    }

    fn header() -> Header {
        Header::new(DatagramKind::Gossip, 1, &peer(), 3)
    }

    #[test]
    fn sections_come_back_as_they_were_written() {
        let fingerprints = Fingerprints { records: 1, members: 2, wants_answer: true, epoch: 0x7f };
        let mut out = DatagramBuilder::new(&header());
        out.members(&[peer()]).expect("fits");
        out.fingerprints(fingerprints).expect("fits");
        let bytes = out.finish();
        let (_, body) = Header::read(&bytes).expect("a header");
        let read: Vec<_> = Sections::new(body).collect();
        assert_eq!(read, [Ok(Section::Members(vec![peer()])), Ok(Section::Fingerprints(fingerprints))]);
    }

    #[test]
    fn an_unknown_section_is_skipped_and_the_next_is_read() {
        let body = [200, 2, 0, 9, 9, TAG_REFUSAL, 3, 0, 1, 1, 2];
        let read: Vec<_> = Sections::new(&body).collect();
        let refusal = DatagramRefusal { reason: RefusalReason::Version, wire: (1, 2) };
        assert_eq!(read, [Ok(Section::Unknown(200)), Ok(Section::Refusal(refusal))]);
    }

    #[test]
    fn a_section_of_a_known_kind_that_says_something_new_does_not_lose_the_next() {
        let body = [TAG_PROBE, 2, 0, 99, 1, TAG_REFUSAL, 3, 0, 1, 1, 2];
        let read: Vec<_> = Sections::new(&body).collect();
        let refusal = DatagramRefusal { reason: RefusalReason::Version, wire: (1, 2) };
        assert_eq!(read, [Err(WireError::Invalid("probe")), Ok(Section::Refusal(refusal))]);
    }

    proptest! {
        #[test]
        fn any_body_ends(body in proptest::collection::vec(any::<u8>(), 0..300)) {
            prop_assert!(Sections::new(&body).count() <= body.len().div_ceil(SECTION_HEAD_BYTES));
        }

        #[test]
        fn a_mutated_body_never_panics(at in 0usize..64, to in any::<u8>()) {
            let mut out = DatagramBuilder::new(&header());
            out.members(&[peer(); 4]).expect("fits");
            let mut bytes = out.finish();
            let at = (HEADER_BYTES + at).min(bytes.len() - 1);
            bytes[at] = to;
            Sections::new(&bytes[HEADER_BYTES..]).for_each(drop);
        }
    }
}
