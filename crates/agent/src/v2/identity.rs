//! Identities, and the rules that operators sign.

use std::sync::Arc;

use bytes::Bytes;
use data_encoding::{BASE64, DecodeError};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tidings_core::identity::{Attestation, ClusterRules, IdentityMode, RulesSignature, SignedRules};

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct IdentityJson {
    /// The name of the cluster.
    pub cluster: String,
    pub own: MemberCertificateJson,
    /// The agent's mode: `sign`, `report` or `refuse`.
    #[schemars(with = "String")]
    pub mode: IdentityMode,
    /// The patterns of the identities whose rules the agent takes.
    pub operators: Vec<String>,
    /// The certificates of the members that are neither down nor left, including the agent's own.
    pub members: Vec<MemberCertificateJson>,
    /// The names of the members that have no identity, and are neither down nor left.
    pub without_identity: Vec<Arc<str>>,
    /// How many running members have no valid identity, or records that the policy forbids; absent in the mode `sign`,
    /// and before the first count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offending_members: Option<usize>,
    /// The rules in force: `policy` as in a policy file, `policy_at_ms`, `signed_at_ms`, and in `revoked` for each
    /// identity the second up to which its certificates must have begun to be revoked. The topics of a rule stand
    /// among its `services`, each after the character U+0001.
    #[schemars(with = "Map<String, Value>")]
    pub rules: ClusterRules,
    /// What operators have signed. There are several entries only if they did not see each other's changes.
    pub signed_rules: Vec<SignedRulesJson>,
    /// Whether a new member can verify the rules: `valid`, `ending` if their signer's authority is about to end, or
    /// `unverifiable`.
    #[serde(default)]
    #[schemars(with = "String")]
    pub rules_signature: RulesSignature,
    /// Why the agent refuses the rules of another member; absent if it refuses none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused_rules: Option<String>,
    /// The identities whose revocation does not count, because only revoked operators have signed it.
    #[serde(default)]
    pub void_revocations: Vec<String>,
    /// The agent's clock, in seconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub now: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RulesSpreadJson {
    /// The names of the members that have the agent's rules, including its own.
    pub with_rules: Vec<String>,
    /// The names of the reachable members that have other rules, or have not said which.
    pub without_rules: Vec<String>,
    /// The names of the members that do not answer, and are not known to have these rules.
    pub silent: Vec<String>,
    /// Whether the agent expects other members, and reaches none.
    pub alone: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberCertificateJson {
    /// The name of the member.
    pub member: Arc<str>,
    /// Its identity, such as `service/web`.
    pub identity: String,
    /// When the certificate began, in seconds since 1970.
    pub not_before: u64,
    /// When the certificate ends, in seconds since 1970.
    pub not_after: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SignedRulesJson {
    /// The policy and the revocations, as the text that was signed.
    pub json: String,
    /// The operator's certificate and then its intermediates, each as DER in Base64.
    pub chain: Vec<String>,
    /// The operator's signature, in Base64.
    pub signature: String,
}

impl From<&SignedRules> for SignedRulesJson {
    fn from(SignedRules { json, attestation }: &SignedRules) -> Self {
        let chain = attestation.chain.iter().map(|der| BASE64.encode(der)).collect();
        Self { json: json.clone(), chain, signature: BASE64.encode(&attestation.signature) }
    }
}

impl TryFrom<&SignedRulesJson> for SignedRules {
    type Error = DecodeError;

    fn try_from(sent: &SignedRulesJson) -> Result<Self, DecodeError> {
        let decode = |text: &String| BASE64.decode(text.as_bytes()).map(Bytes::from);
        let chain = sent.chain.iter().map(decode).collect::<Result<_, _>>()?;
        Ok(Self { json: sent.json.clone(), attestation: Attestation { chain, signature: decode(&sent.signature)? } })
    }
}
