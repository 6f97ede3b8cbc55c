//! The rules of a cluster, which operators sign: its policy and its revocations.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::proof::hash;
use super::{AccessRules, Attestation, Authorities, CLOCK_SKEW_MAX, CertificateError, IdentityName, IdentityPolicy};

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
    /// A time in them is in the future.
    #[error("a time in the rules is more than {CLOCK_SKEW_MAX:?} in the future; correct the clocks")]
    InFuture,
    /// There are too many versions.
    #[error("there are {RULES_KEPT_MAX} versions of the rules that did not see each other; repeat the command")]
    TooMany,
}

/// The signed rules that a member knows. There are several only if operators did not see each other's changes.
#[derive(Clone, Debug)]
pub struct RuleBook {
    /// In order of their JSON, so that all members merge them alike.
    versions: Vec<(SignedRules, ClusterRules)>,
    access: Arc<AccessRules>,
    hash: u64,
}

impl ClusterRules {
    fn replaces(&self, other: &Self) -> bool {
        let has_revocation = |(identity, until)| self.revoked.get(identity) >= Some(until);
        self.signed_at_ms > other.signed_at_ms
            && self.policy_at_ms >= other.policy_at_ms
            && other.revoked.iter().all(has_revocation)
    }

    /// The later policy holds, and the revocations of both.
    fn merged(mut self, other: &Self) -> Self {
        if other.policy_at_ms > self.policy_at_ms {
            (self.policy, self.policy_at_ms) = (other.policy.clone(), other.policy_at_ms);
        }
        for (identity, until) in &other.revoked {
            let known = self.revoked.entry(identity.clone()).or_default();
            *known = (*known).max(*until);
        }
        Self { signed_at_ms: self.signed_at_ms.max(other.signed_at_ms), ..self }
    }

    /// Whether no time is so late that the next change could not replace it.
    fn has_plausible_times(&self, unix_s: u64) -> bool {
        let (signed_at, skew) = (self.signed_at_ms / 1_000, CLOCK_SKEW_MAX.as_secs());
        signed_at <= unix_s + skew
            && self.policy_at_ms <= self.signed_at_ms
            && self.revoked.values().all(|until| *until <= signed_at + skew)
    }
}

impl SignedRules {
    /// What the key of the operator's certificate must sign.
    pub fn message_to_attest(cluster: &str, json: &str) -> Vec<u8> {
        format!("tidings rules 1\0{cluster}\0{json}").into_bytes()
    }

    fn parse(&self) -> Result<ClusterRules, RulesError> {
        if self.json.len() > RULES_BYTES_MAX {
            return Err(RulesError::TooLarge(self.json.len()));
        }
        serde_json::from_str(&self.json).map_err(|error| RulesError::Malformed(error.to_string()))
    }
}

impl RuleBook {
    /// The operators of a cluster whose members name no others.
    pub const DEFAULT_OPERATORS: &str = "operator/*";

    /// The default policy, without revocations. `operators` are patterns.
    pub fn new(cluster: &str, operators: &[impl AsRef<str>]) -> Self {
        let operators = operators.iter().map(|one| IdentityName::new(cluster, one.as_ref()).to_string()).collect();
        Self {
            versions: Vec::new(),
            access: Arc::new(AccessRules { rules: ClusterRules::default(), operators }),
            hash: 0,
        }
    }

    /// Takes rules after checking them. Returns their signer if they are news.
    ///
    /// # Errors
    /// See [`RulesError`].
    pub fn add(
        &mut self,
        signed: SignedRules,
        authorities: &Authorities,
        unix_s: u64,
    ) -> Result<Option<IdentityName>, RulesError> {
        let rules = signed.parse()?;
        if self.knows(&rules) {
            return Ok(None);
        }
        if !rules.has_plausible_times(unix_s) {
            return Err(RulesError::InFuture);
        }
        let signed_at = rules.signed_at_ms / 1_000;
        let message = SignedRules::message_to_attest(authorities.cluster(), &signed.json);
        let signer = authorities.verify_attestation(&signed.attestation, &message, signed_at)?.unexpired(signed_at)?;
        if !self.access.is_operator(&signer.identity) {
            return Err(RulesError::NoOperator(signer.identity));
        }
        let mut next = self.clone();
        next.insert(signed, rules)?;
        if next.access.is_revoked(&signer) {
            return Err(RulesError::Revoked(signer.identity));
        }
        *self = next;
        Ok(Some(signer.identity))
    }

    /// Takes rules that this member has checked and saved. Their signer's authority may be gone by now.
    ///
    /// # Errors
    /// They cannot be read.
    pub fn add_saved(&mut self, signed: SignedRules) -> Result<(), RulesError> {
        let rules = signed.parse()?;
        if self.knows(&rules) { Ok(()) } else { self.insert(signed, rules) }
    }

    /// The rules in force.
    pub const fn access(&self) -> &Arc<AccessRules> {
        &self.access
    }

    /// What is to be saved and passed on.
    pub fn signed(&self) -> impl Iterator<Item = &SignedRules> {
        self.versions.iter().map(|(signed, _)| signed)
    }

    /// Equal at members that know the same rules, and 0 if no operator has signed any.
    pub const fn hash(&self) -> u64 {
        self.hash
    }

    fn knows(&self, rules: &ClusterRules) -> bool {
        self.versions.iter().any(|(_, known)| known == rules || known.replaces(rules))
    }

    fn insert(&mut self, signed: SignedRules, rules: ClusterRules) -> Result<(), RulesError> {
        self.versions.retain(|(_, known)| !rules.replaces(known));
        if self.versions.len() >= RULES_KEPT_MAX {
            return Err(RulesError::TooMany);
        }
        self.versions.push((signed, rules));
        self.versions.sort_by(|(one, _), (other, _)| one.json.cmp(&other.json));
        let rules = self.versions.iter().fold(ClusterRules::default(), |all, (_, one)| all.merged(one));
        self.access = Arc::new(AccessRules { rules, operators: Arc::clone(&self.access.operators) });
        let texts: Vec<_> = self.signed().map(|signed| signed.json.as_bytes()).collect();
        self.hash = u64::from_le_bytes(*hash(&texts).first_chunk().expect("the hash has 24 bytes"));
        Ok(())
    }
}
