//! Merges the versions of the rules that a member gets.
//!
//! A version counts unless a version that counts revokes its signer. So what is in force follows from the versions, and
//! not from their order. Only if operators revoke each other is there no such answer, and the first one then stays.

use std::sync::Arc;

use super::proof::hash;
use super::{
    AccessRules, Authorities, CLOCK_SKEW_MAX, Certified, ClusterRules, IdentityName, RULES_KEPT_MAX, RulesError,
    SignedRules,
};
use crate::shared_sort::SharedSort as _;
use crate::sorted_map::SortedSet;

/// The most versions that are remembered although they are not in force. A revocation can bring one of them back.
const RESERVE_MAX: usize = 8;

/// The signed rules that a member knows.
#[derive(Clone, Debug)]
pub struct RuleBook {
    cluster: Arc<str>,
    /// In order of their JSON, so that all members merge them alike. There are several only if operators did not see
    /// each other's changes.
    in_force: Vec<Arc<RulesVersion>>,
    /// Versions that another operator has replaced, or whose signer is revoked.
    reserve: Vec<Arc<RulesVersion>>,
    access: Arc<AccessRules>,
    hash: u64,
}

#[derive(Debug)]
struct RulesVersion {
    signed: SignedRules,
    rules: ClusterRules,
    signer: Certified,
}

impl RulesVersion {
    /// Whether `other` can never be needed again: this says all that it says, and counts whenever it does.
    fn outlasts(&self, other: &Self) -> bool {
        self.signer.identity == other.signer.identity
            && self.signer.not_before >= other.signer.not_before
            && (self.signed.json == other.signed.json || self.rules.replaces(&other.rules))
    }
}

impl RuleBook {
    /// The operators of a cluster whose members name no others.
    pub const DEFAULT_OPERATORS: &str = "operator/*";

    /// The default policy, without revocations. `operators` are patterns.
    pub fn new(cluster: &str, operators: &[impl AsRef<str>]) -> Self {
        let operators = operators.iter().map(|one| IdentityName::new(cluster, one.as_ref()).to_string()).collect();
        let access =
            Arc::new(AccessRules { rules: ClusterRules::default(), operators, aside: ClusterRules::default() });
        Self { cluster: cluster.into(), in_force: Vec::new(), reserve: Vec::new(), access, hash: 0 }
    }

    /// Takes rules from an operator, after checking them. Returns their signer if the rules in force have changed.
    ///
    /// # Errors
    /// See [`RulesError`].
    pub fn add(
        &mut self,
        signed: SignedRules,
        authorities: &Authorities,
        unix_s: u64,
    ) -> Result<Option<IdentityName>, RulesError> {
        if signed.parse()?.signed_at_ms / 1_000 > unix_s + CLOCK_SKEW_MAX.as_secs() {
            return Err(RulesError::InFuture);
        }
        self.add_passed_on(signed, authorities)
    }

    /// Like [`add`](Self::add), for rules that another member has taken. No clock is asked, because it may be wrong.
    ///
    /// # Errors
    /// See [`RulesError`].
    pub fn add_passed_on(
        &mut self,
        signed: SignedRules,
        authorities: &Authorities,
    ) -> Result<Option<IdentityName>, RulesError> {
        if self.in_force.iter().any(|known| known.signed == signed) {
            return Ok(None);
        }
        let rules = signed.parse()?;
        let is_outdated = self.in_force.iter().any(|known| known.rules == rules || known.rules.replaces(&rules));
        let inserted = self.check(&signed, &rules, authorities).and_then(|signer| {
            let identity = signer.identity.clone();
            Ok(self.insert(RulesVersion { signed, rules, signer })?.then_some(identity))
        });
        // Nothing is missing if rules that say nothing new are refused.
        inserted.or_else(|error| if is_outdated { Ok(None) } else { Err(error) })
    }

    /// Takes rules that this member has checked and saved. Their signer's authority may be gone by now.
    ///
    /// # Errors
    /// They cannot be read.
    pub fn add_saved(&mut self, signed: SignedRules) -> Result<(), RulesError> {
        let rules = signed.parse()?;
        let signer = Certified::read(&self.cluster, &signed.attestation.chain)?;
        match self.insert(RulesVersion { signed, rules, signer }) {
            // 0.1.3 has kept such versions.
            Ok(_) | Err(RulesError::Revoked(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Refuses the identities that these rules of another cluster revoke. The rules are neither saved nor passed on.
    pub fn also_revoke(&mut self, aside: &ClusterRules) {
        let access = Arc::make_mut(&mut self.access);
        access.aside = std::mem::take(&mut access.aside).merged(aside);
    }

    /// The rules in force.
    pub const fn access(&self) -> &Arc<AccessRules> {
        &self.access
    }

    /// What is to be saved: the versions in force, and those that count again if a later signer is revoked.
    pub fn to_save(&self) -> impl Iterator<Item = &SignedRules> {
        let replaced = self.reserve.iter().filter(|version| !self.access.is_revoked(&version.signer));
        self.signed().chain(replaced.map(|version| &version.signed))
    }

    /// The identities whose revocation does not count, because only revoked operators have signed it.
    pub fn void_revocations(&self) -> SortedSet<&IdentityName> {
        let revoked = self.reserve.iter().flat_map(|version| &version.rules.revoked);
        let void = revoked.filter(|(identity, until)| self.access.rules.revoked.get(identity) < Some(until));
        let mut identities = SortedSet::new();
        identities.extend(void.map(|(identity, _)| identity));
        identities
    }

    /// What is to be passed on.
    pub fn signed(&self) -> impl Iterator<Item = &SignedRules> {
        self.in_force.iter().map(|version| &version.signed)
    }

    /// Equal at members that have the same rules in force, and 0 if no operator has signed any.
    pub const fn hash(&self) -> u64 {
        self.hash
    }

    /// The [hash](Self::hash) of a member that passes these versions on.
    pub(crate) fn hash_of<'a>(versions: impl IntoIterator<Item = &'a SignedRules>) -> u64 {
        let texts: Vec<_> = versions.into_iter().map(|signed| signed.json.as_bytes()).collect();
        if texts.is_empty() { 0 } else { u64::from_le_bytes(*hash(&texts).first_chunk().expect("it has 24 bytes")) }
    }

    /// The certificate of each version in force, with the second of its signature.
    pub(crate) fn signers(&self) -> impl Iterator<Item = (&[bytes::Bytes], u64)> {
        self.in_force.iter().map(|one| (&one.signed.attestation.chain[..], one.rules.signed_at_ms / 1_000))
    }

    fn check(
        &self,
        signed: &SignedRules,
        rules: &ClusterRules,
        authorities: &Authorities,
    ) -> Result<Certified, RulesError> {
        if !rules.has_ordered_times() {
            return Err(RulesError::InFuture);
        }
        let signed_at = rules.signed_at_ms / 1_000;
        let message = SignedRules::message_to_attest(&self.cluster, &signed.json);
        let signer = authorities.verify_attestation(&signed.attestation, &message, signed_at)?.unexpired(signed_at)?;
        if self.access.is_operator(&signer.identity) {
            Ok(signer)
        } else {
            Err(RulesError::NoOperator(signer.identity))
        }
    }

    /// Returns whether the rules in force have changed.
    fn insert(&mut self, new: RulesVersion) -> Result<bool, RulesError> {
        let (new, signer) = (Arc::new(new), |new: &RulesVersion| new.signer.identity.clone());
        if new.rules.revokes(&new.signer) {
            return Err(RulesError::Revoked(signer(&new)));
        }
        let mut all: Vec<_> = self.in_force.iter().chain(&self.reserve).cloned().collect();
        if !all.iter().any(|known| known.outlasts(&new)) {
            all.retain(|known| !new.outlasts(known));
            all.push(Arc::clone(&new));
        }
        // Each circle of revocations has a signer that the present rules revoke.
        let in_circles = SignerVerdicts::of(&all).undecided;
        all.retain(|one| !(has(&in_circles, one) && self.access.is_revoked(&one.signer)));
        if has(&in_circles, &new) && !has(&all, &new) {
            return Err(RulesError::RevokedEachOther(signer(&new)));
        }
        let has_changed = self.arrange(SignerVerdicts::of(&all))?;
        if self.access.is_revoked(&new.signer) { Err(RulesError::Revoked(signer(&new))) } else { Ok(has_changed) }
    }

    /// Puts the counting versions into force that no other one replaces. Returns whether the rules have changed.
    fn arrange(&mut self, SignerVerdicts { mut counting, revoked, .. }: SignerVerdicts) -> Result<bool, RulesError> {
        counting.sort_shared_by(|one, other| {
            (&one.signed.json, &one.signer.identity).cmp(&(&other.signed.json, &other.signer.identity))
        });
        let mut in_force = Vec::<Arc<RulesVersion>>::new();
        let mut reserve = Vec::new();
        for version in &counting {
            let is_replaced = counting.iter().any(|other| other.rules.replaces(&version.rules))
                || in_force.iter().any(|other| other.rules == version.rules);
            if is_replaced { &mut reserve } else { &mut in_force }.push(Arc::clone(version));
        }
        if in_force.len() > RULES_KEPT_MAX {
            return Err(RulesError::TooMany);
        }
        // A revoked operator cannot push the versions of others out.
        reserve.sort_shared_by_key(|version| std::cmp::Reverse(version.rules.signed_at_ms));
        reserve.extend(revoked);
        reserve.truncate(RESERVE_MAX);
        self.in_force = in_force;
        self.reserve = reserve;
        let hash = Self::hash_of(self.signed());
        if hash == self.hash {
            return Ok(false);
        }
        let rules = self.in_force.iter().fold(ClusterRules::default(), |all, one| all.merged(&one.rules));
        self.access = Arc::new(AccessRules { rules, ..AccessRules::clone(&self.access) });
        self.hash = hash;
        Ok(true)
    }
}

/// Which versions count.
struct SignerVerdicts {
    counting: Vec<Arc<RulesVersion>>,
    revoked: Vec<Arc<RulesVersion>>,
    /// Their signers revoke each other, or depend on signers that do.
    undecided: Vec<Arc<RulesVersion>>,
}

impl SignerVerdicts {
    fn of(all: &[Arc<RulesVersion>]) -> Self {
        let mut verdicts = Self { counting: Vec::new(), revoked: Vec::new(), undecided: all.to_vec() };
        let revoke = |all: &[Arc<RulesVersion>], one: &RulesVersion| all.iter().any(|by| by.rules.revokes(&one.signer));
        while let Some(at) = verdicts.undecided.iter().position(|one| !revoke(&verdicts.undecided, one)) {
            verdicts.counting.push(verdicts.undecided.remove(at));
            verdicts.revoked.extend(verdicts.undecided.extract_if(.., |one| revoke(&verdicts.counting, one)));
        }
        verdicts
    }
}

fn has(versions: &[Arc<RulesVersion>], wanted: &Arc<RulesVersion>) -> bool {
    versions.iter().any(|version| Arc::ptr_eq(version, wanted))
}
