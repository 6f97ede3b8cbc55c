//! The rules of a cluster, which operators sign: its policy and its revocations.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Attestation, CLOCK_SKEW_MAX, CertificateError, Certified, IdentityName, IdentityPolicy};

/// The most bytes of the policy and the revocations together, as JSON.
pub const RULES_BYTES_MAX: usize = 128 * 1024;

/// The most versions of the rules that were signed without knowledge of each other. The next change merges them.
pub const RULES_KEPT_MAX: usize = 8;

/// The policy and the revocations.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterRules {
    /// Who may do what.
    pub policy: IdentityPolicy,
    /// When the policy was applied, in milliseconds since 1970; 0 for the default policy.
    pub policy_at_ms: u64,
    /// For each revoked identity, the second up to which its certificates must have begun to be revoked.
    pub revoked: BTreeMap<IdentityName, u64>,
    /// When the rules were signed, in milliseconds since 1970. It must be later than in the rules that they replace.
    pub signed_at_ms: u64,
}

/// Rules with the signature of an operator.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SignedRules {
    /// [`ClusterRules`] as JSON.
    pub json: String,
    /// The operator's signature of [`message_to_attest`](Self::message_to_attest).
    pub attestation: Attestation,
}

/// Why rules were not taken. The earlier ones stay in force.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RulesError {
    /// They have this many bytes.
    #[error("the rules have {0} bytes, and the limit is {RULES_BYTES_MAX}; use patterns in the policy")]
    TooLarge(usize),
    /// They cannot be read.
    #[error("the rules cannot be read: {0:?}")]
    Malformed(String),
    /// The certificate of their signer is not valid.
    #[error("the signer of the rules is not trusted: {0}")]
    Certificate(#[from] CertificateError),
    /// Their signer is no operator.
    #[error("{0} is no operator; use an operator's identity, or name this one in --identity-operators of all members")]
    NoOperator(IdentityName),
    /// Their signer is revoked, or they would revoke it.
    #[error("a revocation covers the certificate of the signer {0}; use another operator's identity")]
    Revoked(IdentityName),
    /// Their signer and the signer of the rules in force revoke each other.
    #[error(
        "{0} and another operator have revoked each other, and this member follows the other one. Issue an operator \
         with a new name, and let it revoke the wrong one at an agent that follows the right one; at any other \
         agent, it would sign the wrong one's policy"
    )]
    RevokedEachOther(IdentityName),
    /// A time in them is in the future.
    #[error("a time in the rules is more than {CLOCK_SKEW_MAX:?} in the future; correct the clocks")]
    InFuture,
    /// There are too many versions.
    #[error("there are {RULES_KEPT_MAX} versions of the rules that did not see each other; repeat the command")]
    TooMany,
}

impl ClusterRules {
    pub(super) fn replaces(&self, other: &Self) -> bool {
        let has_revocation = |(identity, until)| self.revoked.get(identity) >= Some(until);
        self.signed_at_ms > other.signed_at_ms
            && self.policy_at_ms >= other.policy_at_ms
            && other.revoked.iter().all(has_revocation)
    }

    /// The later policy holds, and the revocations of both.
    pub(super) fn merged(mut self, other: &Self) -> Self {
        if other.policy_at_ms > self.policy_at_ms {
            self.policy = other.policy.clone();
            self.policy_at_ms = other.policy_at_ms;
        }
        for (identity, until) in &other.revoked {
            let known = self.revoked.entry(identity.clone()).or_default();
            *known = (*known).max(*until);
        }
        Self { signed_at_ms: self.signed_at_ms.max(other.signed_at_ms), ..self }
    }

    /// Whether no time is later than the signature allows.
    pub(super) fn has_ordered_times(&self) -> bool {
        let latest = (self.signed_at_ms / 1_000).saturating_add(CLOCK_SKEW_MAX.as_secs());
        self.policy_at_ms <= self.signed_at_ms && self.revoked.values().all(|until| *until <= latest)
    }

    /// Whether these rules end this certificate.
    pub fn revokes(&self, certified: &Certified) -> bool {
        self.revoked.get(&certified.identity).is_some_and(|until| certified.not_before <= *until)
    }
}

impl SignedRules {
    /// What the key of the operator's certificate must sign.
    pub fn message_to_attest(cluster: &str, json: &str) -> Vec<u8> {
        format!("tidings rules 1\0{cluster}\0{json}").into_bytes()
    }

    pub(super) fn parse(&self) -> Result<ClusterRules, RulesError> {
        if self.json.len() > RULES_BYTES_MAX {
            return Err(RulesError::TooLarge(self.json.len()));
        }
        serde_json::from_str(&self.json).map_err(|error| RulesError::Malformed(error.to_string()))
    }
}
