//! Builds a datagram from sections, up to its size limit.

#[cfg(test)]
use super::future_version;
use super::header::{HEADER_BYTES, Header};
use super::probe::{Probe, StallFigureList};
use super::section::{
    CanaryMessage, DatagramRefusal, Fingerprints, Hello, SECTION_HEAD_BYTES, TAG_CANARY, TAG_FINGERPRINTS, TAG_HELLO,
    TAG_MEMBERS, TAG_MESSAGING, TAG_NOTICE, TAG_PROBE, TAG_RECEIPT, TAG_REFUSAL, TAG_RULE_PART, TAG_RULE_PARTS_WANTED,
    TAG_RULES, TAG_RUMORS, TAG_SIGNATURE, TAG_SIGNED_UPDATES, TAG_STALL_FIGURES, TAG_STATUS_UPDATES, TAG_SWIM,
};
use super::swim::SwimMessage;
use super::{MessagingSection, RulePart, RulePartsWanted, SignedUpdate, WireError, put};
use crate::identity::Signature;
use crate::membership::Peer;
use crate::membership::status_update::StatusUpdate;

/// The most bytes of a sealed datagram: 1,280 (the smallest MTU of IPv6, RFC 8200 section 5), less 48 for the IPv6 and
/// UDP headers, less room for a tunnel. So datagrams are not fragmented on any path.
pub const DATAGRAM_BYTES_MAX: usize = 1_200;

/// The bytes that encryption adds to a datagram: the tag of the AEAD and a part of the nonce. Every datagram leaves
/// room for them.
pub const SEAL_BYTES: usize = 20;

/// The most bytes of an encoded peer: id, IPv6 address, generation and nonce.
const PEER_BYTES_MAX: usize = 9 + 20 + 5 + 3 + 9;

/// The most members that the answer to a Hello names if the asking member knows no other member.
const MEMBERS_NAMED_MAX: usize = 6;

/// The most bytes of a section with [`MEMBERS_NAMED_MAX`] members.
pub(crate) const MEMBERS_BYTES: usize = SECTION_HEAD_BYTES + MEMBERS_NAMED_MAX * PEER_BYTES_MAX;

/// The number of members that fit into a section of this size, whatever their addresses are.
pub(crate) const fn members_within(bytes: usize) -> usize {
    bytes.saturating_sub(SECTION_HEAD_BYTES) / PEER_BYTES_MAX
}

/// The most bytes of one encoded status update.
pub(crate) const STATUS_UPDATE_BYTES_MAX: usize = 9 + 9 + 5 + 1 + 9 + 1;

/// The bytes of a section with a signature.
pub(crate) const SIGNATURE_SECTION_BYTES: usize = SECTION_HEAD_BYTES + Signature::BYTES;

/// The most bytes of records in a notice, which also contains the fingerprints.
pub(crate) const NOTICE_RECORDS_BYTES_MAX: usize =
    DATAGRAM_BYTES_MAX - SEAL_BYTES - HEADER_BYTES - (SECTION_HEAD_BYTES + 4) - (SECTION_HEAD_BYTES + 17);

/// The bytes of a rumors section in addition to its records.
const RUMORS_HEAD_BYTES: usize = SECTION_HEAD_BYTES + 8;

/// The size of a rumors section whose records have this many bytes in total.
pub(crate) const fn rumor_bytes(records: usize) -> usize {
    RUMORS_HEAD_BYTES + records
}

/// Whether the hash of the rules would have fitted behind this body. If it is missing, the sender then has no rules.
pub(crate) const fn had_room_for_rules_hash(body: &[u8]) -> bool {
    HEADER_BYTES + body.len() + SECTION_HEAD_BYTES + 9 <= DATAGRAM_BYTES_MAX - SEAL_BYTES
}

/// A datagram under construction. A section that does not fit is not written, and the caller gets an error.
#[derive(Debug)]
pub(crate) struct DatagramBuilder {
    bytes: Vec<u8>,
}

impl DatagramBuilder {
    pub(crate) fn new(header: &Header) -> Self {
        let mut bytes = Vec::with_capacity(256);
        header.write(&mut bytes);
        Self { bytes }
    }

    /// The number of bytes that still fit. The room for the seal is not included.
    pub(crate) const fn room(&self) -> usize {
        (DATAGRAM_BYTES_MAX - SEAL_BYTES).saturating_sub(self.bytes.len())
    }

    /// The [room](Self::room) that is left if fingerprints are to follow.
    pub(crate) const fn room_before_fingerprints(&self) -> usize {
        self.room().saturating_sub(SECTION_HEAD_BYTES + 2 * size_of::<u64>() + 1)
    }

    pub(crate) const fn len(&self) -> usize {
        self.bytes.len()
    }

    pub(crate) fn fingerprints(&mut self, fingerprints: Fingerprints) -> Result<(), WireError> {
        self.section(TAG_FINGERPRINTS, |into| {
            into.extend_from_slice(&fingerprints.records.to_le_bytes());
            into.extend_from_slice(&fingerprints.members.to_le_bytes());
            into.push(u8::from(fingerprints.wants_answer) | fingerprints.epoch << 1);
            Ok(())
        })
    }

    pub(crate) fn probe(&mut self, probe: &Probe) -> Result<(), WireError> {
        self.section(TAG_PROBE, |into| put(into, probe))
    }

    pub(crate) fn stall_figures(&mut self, list: &StallFigureList) -> Result<(), WireError> {
        self.section(TAG_STALL_FIGURES, |into| put(into, list))
    }

    pub(crate) fn swim(&mut self, message: &SwimMessage) -> Result<(), WireError> {
        self.section(TAG_SWIM, |into| put(into, message))
    }

    pub(crate) fn status_updates<'v>(
        &mut self,
        until: u64,
        updates: impl IntoIterator<Item = &'v StatusUpdate>,
    ) -> Result<(), WireError> {
        self.section(TAG_STATUS_UPDATES, |into| {
            into.extend_from_slice(&until.to_le_bytes());
            updates.into_iter().try_for_each(|update| put(into, update))
        })
    }

    /// Adds status updates. If none has a signature, they get the section that every member reads.
    pub(crate) fn signed_updates(&mut self, until: u64, updates: &[SignedUpdate]) -> Result<(), WireError> {
        if updates.iter().all(|(_, signature)| signature.is_none()) {
            return self.status_updates(until, updates.iter().map(|(update, _)| update));
        }
        self.section(TAG_SIGNED_UPDATES, |into| put(into, &(until, updates)))
    }

    pub(crate) fn signature(&mut self, signature: &Signature) -> Result<(), WireError> {
        self.section(TAG_SIGNATURE, |into| put(into, signature))
    }

    pub(crate) fn rules(&mut self, hash: u64) -> Result<(), WireError> {
        self.section(TAG_RULES, |into| put(into, &hash))
    }

    pub(crate) fn rule_parts_wanted(&mut self, wanted: &RulePartsWanted) -> Result<(), WireError> {
        self.section(TAG_RULE_PARTS_WANTED, |into| put(into, wanted))
    }

    pub(crate) fn rule_part(&mut self, part: &RulePart) -> Result<(), WireError> {
        self.section(TAG_RULE_PART, |into| put(into, part))
    }

    pub(crate) fn messaging(&mut self, section: &MessagingSection) -> Result<(), WireError> {
        self.section(TAG_MESSAGING, |into| put(into, section))
    }

    /// Adds rumors: records that were encoded with [`Record::encode`](super::Record::encode).
    pub(crate) fn rumors<'r>(
        &mut self,
        until: u64,
        records: impl IntoIterator<Item = &'r [u8]>,
    ) -> Result<(), WireError> {
        self.section(TAG_RUMORS, |into| {
            into.extend_from_slice(&until.to_le_bytes());
            for record in records {
                into.extend_from_slice(record);
            }
            Ok(())
        })
    }

    /// Adds a notice: records that were encoded with [`Record::encode`](super::Record::encode).
    pub(crate) fn notice<'r>(
        &mut self,
        number: u32,
        records: impl IntoIterator<Item = &'r [u8]>,
    ) -> Result<(), WireError> {
        self.section(TAG_NOTICE, |into| {
            into.extend_from_slice(&number.to_le_bytes());
            for record in records {
                into.extend_from_slice(record);
            }
            Ok(())
        })
    }

    pub(crate) fn receipt(&mut self, number: u32) -> Result<(), WireError> {
        self.section(TAG_RECEIPT, |into| {
            into.extend_from_slice(&number.to_le_bytes());
            Ok(())
        })
    }

    pub(crate) fn canary(&mut self, canary: &CanaryMessage) -> Result<(), WireError> {
        self.section(TAG_CANARY, |into| put(into, canary))
    }

    /// Adds a Hello. It is padded to a fixed size plus `room`, the space that its answer may need in addition. So no
    /// answer is larger than the Hello that caused it.
    pub(crate) fn hello(&mut self, hello: &Hello, room: usize) -> Result<(), WireError> {
        const HELLO_SECTION_BYTES: usize = 40;
        self.section(TAG_HELLO, |into| {
            let from = into.len();
            put(into, hello)?;
            into.resize((from + HELLO_SECTION_BYTES).max(into.len()) + room, 0);
            Ok(())
        })
    }

    /// Adds members, for a receiver that knows no other member.
    pub(crate) fn members(&mut self, members: &[Peer]) -> Result<(), WireError> {
        self.section(TAG_MEMBERS, |into| members.iter().try_for_each(|member| put(into, member)))
    }

    pub(crate) fn refusal(&mut self, refusal: &DatagramRefusal) -> Result<(), WireError> {
        self.section(TAG_REFUSAL, |into| put(into, refusal))
    }

    pub(crate) fn finish(self) -> Vec<u8> {
        let filled = self;
        #[cfg(test)]
        let filled = filled.pretended();
        filled.bytes
    }

    #[cfg(test)]
    fn pretended(mut self) -> Self {
        if future_version::is_newer() && self.bytes[0] <= super::DatagramKind::Hello as u8 {
            // This fails if the datagram is full, which does not matter in a test.
            let _ = self.section(future_version::TAG, |into| put(into, &future_version::NEW_CONTENT));
        }
        self
    }

    fn section(&mut self, tag: u8, fill: impl FnOnce(&mut Vec<u8>) -> Result<(), WireError>) -> Result<(), WireError> {
        let start = self.bytes.len();
        let limit = self.room();
        self.bytes.extend_from_slice(&[tag, 0, 0]);
        let filled = fill(&mut self.bytes);
        let bytes = self.bytes.len() - start;
        if filled.is_err() || bytes > limit {
            self.bytes.truncate(start);
            filled?;
            return Err(WireError::TooLarge { what: "section", bytes, limit });
        }
        let len = u16::try_from(bytes - SECTION_HEAD_BYTES).expect("a section is shorter than a datagram");
        self.bytes[start + 1..start + 3].copy_from_slice(&len.to_le_bytes());
        Ok(())
    }
}

// A record that is short enough to be sent inline always fits a datagram with its section, the fingerprints and the
// seal.
const _: () = assert!(
    HEADER_BYTES + SECTION_HEAD_BYTES + 17 + RUMORS_HEAD_BYTES + super::record::RUMOR_BYTES_MAX + SEAL_BYTES
        <= DATAGRAM_BYTES_MAX
);

#[cfg(test)]
mod tests {
    use super::super::header::DatagramKind;
    use super::*;
    use crate::membership::{Epoch, Generation, NodeId};

    fn header() -> Header {
        let addr = "127.0.0.1:7900".parse().expect("an address");
        Header::new(
            DatagramKind::Gossip,
            1,
            &Peer { id: NodeId(7), addr, generation: Generation::new(9, 2), nonce: 11 },
            3,
        )
    }

    #[test]
    fn a_section_that_does_not_fit_leaves_no_trace() {
        let mut out = DatagramBuilder::new(&header());
        let large = vec![0; DATAGRAM_BYTES_MAX];
        assert!(matches!(out.rumors(0, [&large[..]]), Err(WireError::TooLarge { .. })));
        assert_eq!(out.finish().len(), HEADER_BYTES);
    }

    #[test]
    fn an_answer_to_a_hello_is_never_larger_than_the_hello() {
        let sizes: Vec<_> = ["127.0.0.1:1", "[ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:65535"]
            .map(|addr| {
                let addr = addr.parse().expect("an address");
                let hello = Hello {
                    generation: Generation::new(Epoch::MAX, u16::MAX),
                    addr,
                    wire: (255, 255),
                    cookie: u64::MAX,
                };
                let mut out = DatagramBuilder::new(&header());
                out.hello(&hello, 0).expect("fits");
                out.finish().len()
            })
            .into();
        assert_eq!(sizes[0], sizes[1]);
    }
}
