//! Records as they are sent between members: the content as its owner encoded it, with its owner, key and version.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::{WireError, put, take};
use crate::records::limits::{ID_BYTES_MAX, RECORD_BYTES_MAX};
use crate::records::{Key, Owner, Version};

/// The most bytes of a record's content that are sent in a datagram. Of longer content, only length and hash are sent.
pub(crate) const INLINE_BYTES_MAX: usize = 700;

/// The most bytes of a record's [`Proof`].
pub const PROOF_BYTES_MAX: usize = 96;

/// The most bytes of a record in a rumor, without its content: owner (9 + 9), key with its length (3), version (9),
/// number of superseded versions (1), head of the body (4), and proof with its length.
const RUMOR_HEAD_BYTES_MAX: usize = 18 + 3 + ID_BYTES_MAX + 9 + 1 + 4 + 1 + PROOF_BYTES_MAX;

/// The most bytes of one record in a rumors section.
pub(crate) const RUMOR_BYTES_MAX: usize = RUMOR_HEAD_BYTES_MAX + INLINE_BYTES_MAX;

/// Most records of a rumor fit into this many bytes.
const USUAL_RUMOR_BYTES: usize = 256;

/// The largest version of a record: enough for a thousand changes a second for eight thousand years.
pub(crate) const VERSION_MAX: Version = (1 << 48) - 1;

/// The largest version that an owner accepts for its own records. A record above it is forged. The owner then begins a
/// new epoch, because its next versions might exceed [`VERSION_MAX`].
pub(crate) const OWN_VERSION_MAX: Version = VERSION_MAX / 2;

/// One version of a record, as it is sent between members.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Record {
    /// The member, and the start of it, that published the record.
    pub owner: Owner,
    /// Identifies the record among those of its owner.
    pub key: Key,
    /// The version, which is larger than those of all earlier changes by the same owner.
    pub version: Version,
    /// How many versions directly before this one belong to the same key. This record replaces them, so a member that
    /// never got them lacks nothing.
    pub superseded: u8,
    /// The content, or a tombstone.
    pub body: RecordBody,
    /// The signature of the owner, if it has an identity.
    pub proof: Proof,
}

/// The hash of an owner's set and its signature. Empty without identities, and for a record that a later one proves.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Proof(pub Box<[u8]>);

/// The content of a record, or what is sent instead of it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RecordBody {
    /// A tombstone: the record was withdrawn.
    Gone,
    /// The content, as its owner encoded it.
    Live(Bytes),
    /// The content is too long for a datagram. It must be requested over a stream.
    Large {
        /// The length of the content in bytes.
        len: u32,
        /// The XXH3 hash of the content.
        hash: u64,
    },
}

/// The body of a stored record, by reference.
#[derive(Clone, Copy, Debug)]
pub(crate) enum BodyRef<'a> {
    Gone,
    Live(&'a [u8]),
}

impl BodyRef<'_> {
    pub(crate) fn to_owned(self) -> RecordBody {
        match self {
            Self::Gone => RecordBody::Gone,
            Self::Live(bytes) => RecordBody::Live(Bytes::copy_from_slice(bytes)),
        }
    }
}

/// The hash of a record's content.
pub(crate) fn content_hash(content: &[u8]) -> u64 {
    xxh3_64(content)
}

impl Record {
    /// Encodes a record for a rumor. Long content is replaced by its length and hash.
    pub(crate) fn encode(
        owner: Owner,
        key: &Key,
        (version, run): (Version, u8),
        body: BodyRef<'_>,
        proof: &Proof,
    ) -> Vec<u8> {
        let body = match body {
            BodyRef::Gone => RecordBody::Gone,
            BodyRef::Live(bytes) if bytes.len() <= INLINE_BYTES_MAX => body.to_owned(),
            BodyRef::Live(bytes) => RecordBody::Large {
                len: u32::try_from(bytes.len()).expect("a record is at most 64 KiB"),
                hash: content_hash(bytes),
            },
        };
        let mut into = Vec::with_capacity(USUAL_RUMOR_BYTES);
        let record = Self { owner, key: key.clone(), version, superseded: run, body, proof: proof.clone() };
        put(&mut into, &record).expect("a record of bounded parts encodes");
        debug_assert!(into.len() <= RUMOR_BYTES_MAX, "{} bytes", into.len());
        into
    }

    /// Decodes a record from the front of `bytes`, and checks its limits.
    pub(super) fn read(bytes: &mut &[u8]) -> Result<Self, WireError> {
        let record: Self = take(bytes, "record")?;
        record.check()?;
        Ok(record)
    }

    /// Checks that all parts are within their limits.
    pub(super) fn check(&self) -> Result<(), WireError> {
        if self.key.as_str().len() > ID_BYTES_MAX {
            return Err(WireError::Invalid("record key"));
        }
        if self.version > VERSION_MAX {
            return Err(WireError::Invalid("record version"));
        }
        if self.proof.0.len() > PROOF_BYTES_MAX {
            return Err(WireError::Invalid("record proof"));
        }
        match &self.body {
            RecordBody::Live(bytes) if bytes.len() > RECORD_BYTES_MAX => Err(WireError::Invalid("record length")),
            RecordBody::Large { len, .. } if *len as usize > RECORD_BYTES_MAX => {
                Err(WireError::Invalid("record length"))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::membership::NodeId;

    #[test]
    fn a_long_content_travels_as_length_and_hash_and_fits_a_datagram() {
        let owner = Owner { id: NodeId(u64::MAX), epoch: u64::MAX };
        let key = Key::from("k".repeat(ID_BYTES_MAX).as_str());
        let proof = Proof([7; PROOF_BYTES_MAX].into());
        for len in [0, INLINE_BYTES_MAX, INLINE_BYTES_MAX + 1, RECORD_BYTES_MAX] {
            let content = Bytes::from(vec![7; len]);
            let bytes = Record::encode(owner, &key, (VERSION_MAX, 255), BodyRef::Live(&content), &proof);
            assert!(bytes.len() <= RUMOR_BYTES_MAX);
            let read = Record::read(&mut &bytes[..]).expect("reads");
            assert_eq!(matches!(read.body, RecordBody::Large { .. }), len > INLINE_BYTES_MAX);
            assert_eq!(read.proof, proof);
        }
    }

    proptest! {
        #[test]
        fn any_record_is_read_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = Record::read(&mut &bytes[..]);
        }
    }
}
