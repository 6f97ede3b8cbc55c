//! What only members with identities send: credentials, introductions, and the bytes that they sign.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::record_content::{FieldsWriter, KIND_CREDENTIAL, next_field};
use super::{Record, WireError, put, take_all};
use crate::identity::{
    Attestation, CHAIN_BYTES_MAX, PublicKeys, RULES_BYTES_MAX, RULES_KEPT_MAX, Signature, SignedRules,
};
use crate::membership::NodeId;
use crate::membership::status_update::StatusUpdate;

/// The most members that one introduction asks about.
pub(crate) const INTRODUCED_MAX: usize = 16;

/// The bytes of each part of the rules but the last.
pub(crate) const RULE_PART_BYTES: usize = 1_024;

/// The most parts that one datagram asks for.
pub(crate) const RULE_PARTS_AT_ONCE: usize = 8;

/// The most parts of all versions of the rules. A signature and the lengths take less than two.
const RULE_PARTS_MAX: usize = RULES_KEPT_MAX * ((RULES_BYTES_MAX + CHAIN_BYTES_MAX) / RULE_PART_BYTES + 2);

/// The content of a member's credential.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct CredentialRecord {
    pub(crate) keys: PublicKeys,
    /// The signature of these keys by the key of the certificate.
    pub(crate) attestation: Attestation,
    pub(crate) id_salt: u32,
    pub(crate) nonce: u64,
    /// Whether the member takes only private datagrams.
    pub(crate) is_strict: bool,
}

/// Asks for parts of the rules with this hash.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct RulePartsWanted {
    pub(crate) hash: u64,
    pub(crate) indexes: Vec<u16>,
}

/// One of `count` parts of the [encoded](encode_rules) rules with this hash.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct RulePart {
    pub(crate) hash: u64,
    pub(crate) index: u16,
    pub(crate) count: u16,
    pub(crate) bytes: Bytes,
}

/// A status update, with the signature of its author if the sender has that.
pub(crate) type SignedUpdate = (StatusUpdate, Option<Signature>);

/// What two members exchange over a stream so that each can check the other.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Introduction {
    /// The credential and the own record of the sender, and of the members in question.
    pub(crate) records: Vec<Record>,
    pub(crate) rules: Vec<SignedRules>,
    /// The members that have taken a name of another identity.
    pub(crate) renamed: Vec<NodeId>,
}

impl CredentialRecord {
    pub(crate) fn encode(&self) -> Result<Bytes, WireError> {
        let mut fields = FieldsWriter::new(KIND_CREDENTIAL);
        fields.add(1, self)?;
        fields.finish()
    }

    pub(crate) fn decode(content: &[u8]) -> Result<Self, WireError> {
        let mut fields = content.strip_prefix(&[KIND_CREDENTIAL]).ok_or(WireError::Invalid("credential"))?;
        let Ok((1, value)) = next_field(&mut fields) else { return Err(WireError::Invalid("credential")) };
        take_all(value, "credential")
    }
}

impl Introduction {
    pub(super) fn check(&self) -> Result<(), WireError> {
        if self.records.len() > 2 * (INTRODUCED_MAX + 1) || self.rules.len() > RULES_KEPT_MAX {
            return Err(WireError::Invalid("size of an introduction"));
        }
        self.records.iter().try_for_each(Record::check)
    }
}

impl RulePartsWanted {
    pub(super) fn read(bytes: &[u8]) -> Result<Self, WireError> {
        let wanted: Self = take_all(bytes, "wanted parts of rules")?;
        if wanted.indexes.len() > RULE_PARTS_AT_ONCE {
            Err(WireError::Invalid("wanted parts of rules"))
        } else {
            Ok(wanted)
        }
    }
}

impl RulePart {
    pub(super) fn read(bytes: &[u8]) -> Result<Self, WireError> {
        let part: Self = take_all(bytes, "part of rules")?;
        let fits = usize::from(part.count) <= RULE_PARTS_MAX && part.bytes.len() <= RULE_PART_BYTES;
        if fits && part.index < part.count { Ok(part) } else { Err(WireError::Invalid("part of rules")) }
    }
}

/// All versions of the rules, as they are cut into parts.
pub(crate) fn encode_rules(versions: &[&SignedRules]) -> Result<Bytes, WireError> {
    let mut bytes = Vec::new();
    put(&mut bytes, &versions).map(|()| bytes.into())
}

pub(crate) fn decode_rules(bytes: &[u8]) -> Result<Vec<SignedRules>, WireError> {
    let versions: Vec<SignedRules> = take_all(bytes, "rules")?;
    if versions.len() > RULES_KEPT_MAX { Err(WireError::Invalid("number of rules")) } else { Ok(versions) }
}

/// The bytes of a small value that is signed.
pub(crate) fn bytes_to_sign(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    put(&mut bytes, value).expect("numbers and addresses encode");
    bytes
}
