//! The guard of a member with an identity: it signs what the member says, and checks what others say.
//!
//! - `admission`: credentials, and which members are let in; `introduction`: how strangers get these from each other
//! - `records`: single records; `sets`: fetched records; `datagrams`: private datagrams and signed Hellos
//! - `updates`: signed status updates; `own_probes`: checking reports; `helper_claims`: checking helpers
//! - `rules`: taking the rules, and revocation; `rule_exchange`: fetching them; `rule_status`: which members have them
//! - `showing`: the policy; `names`: the holder of each name; `messages`: signed messages, and topics
//! - `audit`: what the operator is told; `liar`: the attacker, only with the feature `hostile`
//!
//! A node without an identity has no guard, and each of these methods then lets everything pass.

mod admission;
mod audit;
mod datagrams;
mod helper_claims;
mod introduction;
#[cfg(feature = "hostile")]
mod liar;
mod messages;
mod names;
mod own_probes;
mod records;
mod rule_exchange;
mod rule_status;
mod rules;
mod sets;
mod showing;
mod updates;

use std::sync::Arc;

use super::{Config, Node};
use crate::effect::{IdentityInput, Outbox};
use crate::identity::credentials::Credentials;
use crate::identity::proof::SetHash;
use crate::identity::{
    AccessRules, Attestation, Authorities, CertificateError, Certified, IdentityCheck, IdentityMode, IdentityName,
    RuleBook, RulesError, StartKeys,
};
use crate::membership::NodeId;
use crate::sorted_map::SortedSet;
use crate::time::Time;

pub use audit::IdentityFigures;
#[cfg(feature = "hostile")]
pub use liar::{Liar, Lie};
pub use records::RECORDS_PER_IDENTITY_MAX;
pub use rule_status::RefusedRules;
pub use sets::PARTIAL_SET_BYTES_MAX;

/// Stands for a sender that has not proved which member it is.
pub(super) const UNPROVEN: NodeId = NodeId(0);

/// What a node with an identity needs to start.
#[derive(Debug)]
pub struct IdentityConfig {
    /// Whether the checks are enforced.
    pub mode: IdentityMode,
    /// The keys of this start.
    pub keys: StartKeys,
    /// The signature of [`StartKeys::message_to_attest`] by the key of the member's certificate.
    pub attestation: Attestation,
    /// The trusted authorities.
    pub authorities: Authorities,
    /// The operators, and the saved rules.
    pub rules: RuleBook,
    /// Whether the member becomes ready without any rules, if it refuses those of its seed.
    pub allows_default_policy: bool,
    /// The time of the start, in seconds since 1970.
    pub unix_s: u64,
}

/// Why a node goes on with its earlier certificate.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RenewalError {
    /// The new certificate is not valid.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// The new certificate is for this other identity.
    #[error("the new certificate is for {0}, and a running member cannot change its identity; restart it")]
    OtherIdentity(IdentityName),
}

#[derive(Debug)]
pub(super) struct Guard {
    mode: IdentityMode,
    #[cfg(feature = "hostile")]
    left_out: Option<IdentityCheck>,
    /// One moment by the node's clock, and in seconds since 1970.
    wall_clock: (Time, u64),

    keys: StartKeys,
    attestation: Attestation,
    certified: Certified,
    id_salt: u32,
    own_set: SetHash,
    is_renewal_due: bool,
    renewal_result: Option<Result<(), RenewalError>>,

    authorities: Authorities,
    rules: RuleBook,
    rules_result: Option<Result<bool, RulesError>>,
    /// The rules by which the program has got its view. They follow `rules` at the end of each input.
    shown_by: Arc<AccessRules>,
    rule_exchange: rule_exchange::RuleExchange,
    rule_status: rule_status::RuleStatus,

    credentials: Credentials,
    names: names::NameHolders,
    over_quota: SortedSet<IdentityName>,
    partial_sets: sets::PartialSets,
    signatures: updates::UpdateSignatures,
    own_probes: own_probes::OwnProbes,
    claims: helper_claims::HelperClaims,
    audit: audit::Audit,
}

impl Guard {
    pub(super) fn flush_output(&mut self, into: &mut super::IdentityOutput) {
        self.audit.flush_notices(&mut into.notices);
        if self.renewal_result.is_some() {
            into.renewal = self.renewal_result.take();
        }
        if self.rules_result.is_some() {
            into.rules = self.rules_result.take();
        }
    }

    fn is_strict(&self) -> bool {
        self.mode == IdentityMode::Refuse
    }

    #[cfg(feature = "hostile")]
    fn makes(&self, check: IdentityCheck) -> bool {
        self.left_out != Some(check)
    }

    #[cfg(not(feature = "hostile"))]
    const fn makes(&self, _: IdentityCheck) -> bool {
        true
    }

    fn enforces(&self, check: IdentityCheck) -> bool {
        self.is_strict() && self.makes(check)
    }

    fn unix_s(&self, now: Time) -> u64 {
        let (then, unix_s) = self.wall_clock;
        unix_s + now.since(then).as_secs()
    }
}

impl Node {
    /// Creates a node with an identity. Its id follows from that identity and the low 32 bits of `config.id`.
    ///
    /// # Errors
    /// The member's own authorities do not accept its certificate.
    pub fn with_identity(mut config: Config, identity: IdentityConfig, now: Time) -> Result<Self, CertificateError> {
        let IdentityConfig { mode, keys, attestation, authorities, rules, allows_default_policy, unix_s } = identity;
        let message = keys.message_to_attest(&config.cluster);
        let certified = authorities.verify_attestation(&attestation, &message, unix_s)?.unexpired(unix_s)?;
        let id_salt = config.id.0 as u32;
        config.id = certified.identity.member_id(id_salt);
        let own_root = authorities.root_of(&attestation.chain, unix_s)?;
        let guard = Guard {
            mode,
            #[cfg(feature = "hostile")]
            left_out: None,
            wall_clock: (now, unix_s),
            keys,
            attestation,
            certified,
            id_salt,
            own_set: SetHash::default(),
            is_renewal_due: false,
            renewal_result: None,
            rules_result: None,
            authorities,
            shown_by: Arc::clone(rules.access()),
            rules,
            rule_exchange: rule_exchange::RuleExchange::default(),
            rule_status: rule_status::RuleStatus::new(own_root, allows_default_policy),
            credentials: Credentials::default(),
            names: names::NameHolders::default(),
            over_quota: SortedSet::new(),
            partial_sets: sets::PartialSets::default(),
            signatures: updates::UpdateSignatures::default(),
            own_probes: own_probes::OwnProbes::default(),
            claims: helper_claims::HelperClaims::default(),
            audit: audit::Audit::new(now),
        };
        Ok(Self { guard: Some(Box::new(guard)), ..Self::new(config, now) })
    }

    pub(super) fn on_identity_input(&mut self, now: Time, input: IdentityInput) {
        match input {
            IdentityInput::WallClock(unix_s) => {
                self.guard.iter_mut().for_each(|guard| guard.wall_clock = (now, unix_s));
            }
            IdentityInput::SurveyRules => self.survey_rules(),
            IdentityInput::Renew(attestation, authorities) => {
                let result = self.renew_identity(attestation, authorities);
                if let Some(guard) = &mut self.guard {
                    guard.renewal_result = Some(result);
                }
            }
            IdentityInput::ApplyRules(rules) => {
                let result = self.apply_rules(rules);
                if let Some(guard) = &mut self.guard {
                    guard.rules_result = Some(result);
                }
            }
        }
    }

    fn renew_identity(&mut self, attestation: Attestation, authorities: Authorities) -> Result<(), RenewalError> {
        let Some(guard) = &mut self.guard else { return Ok(()) };
        let message = guard.keys.message_to_attest(&self.config.cluster);
        let unix_s = guard.unix_s(self.clock.now());
        let certified = authorities.verify_attestation(&attestation, &message, unix_s)?;
        let is_renewed = attestation.chain != guard.attestation.chain;
        let certified = if is_renewed { certified.unexpired(unix_s)? } else { certified };
        if certified.identity != guard.certified.identity {
            return Err(RenewalError::OtherIdentity(certified.identity));
        }
        guard.is_renewal_due |= is_renewed;
        guard.rule_status.set_own_root(authorities.root_of(&attestation.chain, unix_s)?);
        // New authorities may verify rules that were refused.
        guard.rule_exchange.forget_fetched();
        guard.attestation = attestation;
        guard.authorities = authorities;
        guard.certified = certified;
        Ok(())
    }

    /// For the simulator, which shows that no check can be spared.
    #[cfg(feature = "hostile")]
    pub fn leave_out_check(&mut self, check: IdentityCheck) {
        if let Some(guard) = &mut self.guard {
            guard.left_out = Some(check);
        }
    }

    /// The certificate of a member, also of this one, and of one that has gone within the last hour.
    pub fn certificate_of(&self, id: NodeId) -> Option<&Certified> {
        let guard = self.guard.as_ref()?;
        if id == self.config.id { Some(&guard.certified) } else { Some(&guard.credentials.any(id)?.certified) }
    }

    /// The low 32 bits that `Config::id` needs at the next start, for this member to keep its id.
    pub fn id_salt(&self) -> Option<u32> {
        self.guard.as_ref().map(|guard| guard.id_salt)
    }

    /// Whether this member takes only what is signed and allowed.
    pub(super) fn is_strict(&self) -> bool {
        self.guard.as_ref().is_some_and(|guard| guard.is_strict())
    }

    pub(super) fn enforces(&self, check: IdentityCheck) -> bool {
        self.guard.as_ref().is_some_and(|guard| guard.enforces(check))
    }

    /// Makes a new id for this member from random bits.
    pub(super) fn id_from(&mut self, random: u64) -> NodeId {
        let Some(guard) = &mut self.guard else { return NodeId(random) };
        guard.id_salt = random as u32;
        guard.certified.identity.member_id(guard.id_salt)
    }

    /// Acts on a renewed certificate and on new rules.
    pub(super) fn finish_guarded_input(&mut self, now: Time, out: &mut Outbox) {
        let Some(guard) = &mut self.guard else { return };
        let has_new_rules = !Arc::ptr_eq(&guard.shown_by, guard.rules.access());
        if guard.is_renewal_due {
            self.publish_credential();
        }
        if has_new_rules {
            self.expel_revoked(now, out);
            self.announce_rules(out);
            self.review_rules(now);
        }
        self.survey_rules_if_due(now, out);
    }

    pub(super) fn keep_guard_tidy(&mut self, now: Time, out: &mut Outbox) {
        let Some(guard) = &mut self.guard else { return };
        if !self.records.requests.is_pulling() {
            guard.partial_sets.remove_old(now);
        }
        guard.own_probes.remove_old(now);
        guard.claims.remove_old(now);
        if guard.audit.take_turn(now) {
            guard.signatures.retain(|id| id == self.config.id || self.roster.get(id).is_some());
            guard.names.remove_unused(&self.roster);
            self.remove_unused_credentials(now);
            self.audit_members();
            self.review_rules(now);
        }
        self.repeat_rule_requests(now, out);
        self.find_identities_over_quota();
    }
}
