//! Frames: the requests and responses that members exchange over streams.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::record::{Record, VERSION_MAX};
use super::{Introduction, MemberBuckets, MemberSums, WIRE_OLDEST, WireError, put, split, take_all};
use crate::membership::status_update::Finding;
use crate::membership::{Epoch, NodeId, Peer};
use crate::records::{Key, Owner, Version};

/// The most bytes of one frame. Longer responses are split into pages.
pub const FRAME_BYTES_MAX: usize = 2 * 1024 * 1024;

/// The member that sends a request. Each request names it, because a stream shows only an address.
pub(crate) type Requester = Peer;

/// Changes of the records of one owner.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Delta {
    pub(crate) owner: Owner,
    /// The delta contains all changes after this version, up to `watermark`.
    pub(crate) since: Version,
    /// The version up to which the delta is complete.
    pub(crate) watermark: Version,
    /// Whether `records` contains all live records of this range of versions. A record that is missing here was
    /// withdrawn.
    pub(crate) is_whole: bool,
    /// Whether there are changes above the watermark that did not fit into the frame.
    pub(crate) more: bool,
    /// The records that changed, sorted by version.
    pub(crate) records: Vec<Record>,
}

/// A short summary of the records that a node has of one owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct OwnerDigest {
    pub(crate) owner: Owner,
    pub(crate) watermark: Version,
    /// The highest known version. It is above the watermark if a version in between is missing.
    pub(crate) highest: Version,
    /// The sum of the fingerprints of the live records.
    pub(crate) sum: u64,
}

/// A request for the records of one owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct DeltaRequest {
    pub(crate) id: NodeId,
    pub(crate) epoch: Epoch,
    pub(crate) since: Version,
    /// Whether the complete set is requested, not only the changes. Needed if both sides have the same versions but
    /// different sums, or if the sender has no records of this owner.
    pub(crate) whole: bool,
}

/// An entry in the list of members that one member sends to another.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ListedMember {
    pub(crate) peer: Peer,
    pub(crate) state: ListedState,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum ListedState {
    /// The member is present or down. Contains the latest status update about it: its incarnation, what was found,
    /// which member published it, and how many helpers confirmed it.
    Known { incarnation: u32, finding: Finding, by: NodeId, confirmations: u8 },
    /// The member sent a leave message.
    Left,
}

/// A request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum FrameRequest {
    /// Asks for all members and records, page by page. Contains the records that the asking member owns, so that both
    /// sides learn from one stream.
    Pull { asker: Requester, after: Option<NodeId>, own: Vec<Delta> },
    /// Asks which owners differ. Contains a sum of record hashes for each of 256 buckets of owners, computed with
    /// `salt`, and the fingerprint of the members.
    Compare { asker: Requester, salt: u64, sums: Vec<u64>, members: u64 },
    /// Requests the records in `want`, and sends those in `give`.
    Trade { asker: Requester, want: Vec<DeltaRequest>, give: Vec<Delta>, members: Vec<ListedMember> },
    /// Requests the content of a large record.
    Content { asker: Requester, owner: Owner, key: Key, version: Version },
    /// Exchanges credentials and rules, and asks for the credentials of the members in `about`.
    Introduce { own: Introduction, about: Vec<NodeId> },
    /// Like [`Compare`](Self::Compare), and also asks which members differ.
    CompareBuckets { asker: Requester, salt: u64, sums: Vec<u64>, members: MemberSums },
}

impl FrameRequest {
    /// The member that asks; `None` for an introduction, whose records say that.
    pub(crate) const fn asker(&self) -> Option<&Requester> {
        match self {
            Self::Pull { asker, .. }
            | Self::Compare { asker, .. }
            | Self::Trade { asker, .. }
            | Self::Content { asker, .. }
            | Self::CompareBuckets { asker, .. } => Some(asker),
            Self::Introduce { .. } => None,
        }
    }
}

/// A response.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum FrameResponse {
    /// Answers [`FrameRequest::Pull`] with one page. The next page begins behind the owner `after`. If `after` is
    /// `None`, this is the last page.
    Pulled { teller: Peer, is_ready: bool, members: Vec<ListedMember>, deltas: Vec<Delta>, after: Option<NodeId> },
    /// Answers [`FrameRequest::Compare`] with the digests of all owners in the buckets that differ, and with the
    /// members if those differ.
    Differs { buckets: Vec<u8>, digests: Vec<OwnerDigest>, members: Option<Vec<ListedMember>> },
    /// Answers [`FrameRequest::Trade`] with the requested records.
    Traded { deltas: Vec<Delta> },
    /// Answers [`FrameRequest::Content`].
    Content { bytes: Bytes },
    /// Answers [`FrameRequest::Content`] if this version of the record is not stored here, or not any more.
    Missing,
    /// Answers [`FrameRequest::Introduce`].
    Introduced(Introduction),
    /// Answers [`FrameRequest::CompareBuckets`].
    BucketsDiffer(Differences),
}

/// The buckets in which the sender differs from the asking member, with all that it has in them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Differences {
    pub(crate) buckets: Vec<u8>,
    pub(crate) digests: Vec<OwnerDigest>,
    pub(crate) member_buckets: MemberBuckets,
    pub(crate) members: Vec<ListedMember>,
}

pub(crate) fn encode_ask(ask: &FrameRequest, version: u8) -> Result<Bytes, WireError> {
    encode(ask, version)
}

pub(crate) fn decode_ask(bytes: &[u8], newest: u8) -> Result<FrameRequest, WireError> {
    let mut ask: FrameRequest = decode(bytes, newest)?;
    match &mut ask {
        FrameRequest::Pull { own, .. } => check(own)?,
        FrameRequest::Trade { give, .. } => check(give)?,
        FrameRequest::Introduce { own, .. } => own.check()?,
        FrameRequest::Compare { sums, .. } | FrameRequest::CompareBuckets { sums, .. } if sums.len() != 256 => {
            return Err(WireError::Invalid("number of buckets"));
        }
        FrameRequest::CompareBuckets { members, .. } => members.check()?,
        FrameRequest::Compare { .. } | FrameRequest::Content { .. } => {}
    }
    Ok(ask)
}

/// Encodes a response in the wire version of the request `ask`. The first byte of a request is its wire version.
pub(crate) fn encode_answer(answer: &FrameResponse, ask: &[u8]) -> Result<Bytes, WireError> {
    encode(answer, ask.first().copied().unwrap_or(WIRE_OLDEST))
}

pub(crate) fn decode_answer(bytes: &[u8], newest: u8) -> Result<FrameResponse, WireError> {
    let mut answer: FrameResponse = decode(bytes, newest)?;
    match &mut answer {
        FrameResponse::Pulled { deltas, .. } | FrameResponse::Traded { deltas } => check(deltas)?,
        FrameResponse::Introduced(introduction) => introduction.check()?,
        FrameResponse::BucketsDiffer(differences) => differences.member_buckets.check()?,
        FrameResponse::Content { bytes } if bytes.len() > crate::records::limits::RECORD_BYTES_MAX => {
            return Err(WireError::Invalid("record length"));
        }
        FrameResponse::Differs { .. } | FrameResponse::Content { .. } | FrameResponse::Missing => {}
    }
    Ok(answer)
}

/// Checks that each delta has only records of its own owner. Records that exceed a limit are dropped; the delta then no
/// longer counts as complete, but the frame stays valid.
fn check(deltas: &mut [Delta]) -> Result<(), WireError> {
    for delta in deltas {
        if delta.records.iter().any(|record| record.owner != delta.owner) {
            return Err(WireError::Invalid("owner in delta"));
        }
        if delta.watermark > VERSION_MAX || delta.since > delta.watermark {
            return Err(WireError::Invalid("watermark in delta"));
        }
        let count = delta.records.len();
        delta.records.retain(|record| record.check().is_ok());
        if delta.records.len() < count {
            delta.watermark = delta.since;
            (delta.is_whole, delta.more) = (false, false);
        }
    }
    Ok(())
}

fn encode<T: Serialize>(frame: &T, version: u8) -> Result<Bytes, WireError> {
    let mut into = vec![version];
    put(&mut into, frame)?;
    if into.len() > FRAME_BYTES_MAX {
        return Err(WireError::TooLarge { what: "frame", bytes: into.len(), limit: FRAME_BYTES_MAX });
    }
    Ok(Bytes::from(into))
}

fn decode<T: serde::de::DeserializeOwned>(mut bytes: &[u8], newest: u8) -> Result<T, WireError> {
    if bytes.len() > FRAME_BYTES_MAX {
        return Err(WireError::TooLarge { what: "frame", bytes: bytes.len(), limit: FRAME_BYTES_MAX });
    }
    let version = split(&mut bytes, 1, "frame version")?[0];
    if !(WIRE_OLDEST..=newest).contains(&version) {
        return Err(WireError::Invalid("frame version"));
    }
    take_all(bytes, "frame")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::record::{Proof, RecordBody};
    use super::*;
    use crate::membership::Generation;

    fn asker() -> Peer {
        let addr = "127.0.0.1:1".parse().expect("an address");
        Peer { id: NodeId(1), addr, generation: Generation::first(2), nonce: 3 }
    }

    fn delta() -> Delta {
        let owner = Owner { id: NodeId(1), epoch: 2 };
        let record = Record {
            owner,
            key: "k".into(),
            version: 3,
            superseded: 0,
            body: RecordBody::Live(Bytes::from_static(b"x")),
            proof: Proof::default(),
        };
        Delta { owner, since: 0, watermark: 3, is_whole: true, more: false, records: vec![record] }
    }

    #[test]
    fn frames_come_back_as_they_were_written() {
        let ask = FrameRequest::Pull { asker: asker(), after: Some(NodeId(9)), own: vec![delta()] };
        assert_eq!(decode_ask(&encode_ask(&ask, 1).expect("small"), 1), Ok(ask));
        let answer = FrameResponse::Traded { deltas: vec![delta()] };
        assert_eq!(decode_answer(&encode_answer(&answer, &[1]).expect("small"), 1), Ok(answer));
    }

    #[test]
    fn a_delta_cannot_smuggle_records_of_another_owner() {
        let mut delta = delta();
        delta.records[0].owner.id = NodeId(66);
        let ask = FrameRequest::Pull { asker: asker(), after: None, own: vec![delta] };
        let read = decode_ask(&encode_ask(&ask, 1).expect("small"), 1);
        assert_eq!(read, Err(WireError::Invalid("owner in delta")));
    }

    proptest! {
        #[test]
        fn any_bytes_give_a_frame_or_an_error(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            let _ = decode_ask(&bytes, 1);
            let _ = decode_answer(&bytes, 1);
            let mut spoken = vec![1];
            spoken.extend_from_slice(&bytes);
            let _ = decode_ask(&spoken, 1);
            let _ = decode_answer(&spoken, 1);
        }
    }
}
