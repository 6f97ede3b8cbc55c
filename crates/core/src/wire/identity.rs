//! What only members with identities send: credentials, introductions, and the bytes that they sign.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::record_content::{FieldsWriter, KIND_CREDENTIAL, next_field};
use super::{Record, WireError, put, take_all};
use crate::identity::{Attestation, PublicKeys, RULES_KEPT_MAX, Signature, SignedRules};
use crate::membership::NodeId;
use crate::membership::status_update::StatusUpdate;

/// The most members that one introduction asks about.
pub(crate) const INTRODUCED_MAX: usize = 16;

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
        match content.split_first().map(|(kind, mut fields)| (*kind, next_field(&mut fields))) {
            Some((KIND_CREDENTIAL, Ok((1, value)))) => take_all(value, "credential"),
            _ => Err(WireError::Invalid("credential")),
        }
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

/// The bytes of a small value that is signed.
pub(crate) fn bytes_to_sign(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    put(&mut bytes, value).expect("numbers and addresses encode");
    bytes
}
