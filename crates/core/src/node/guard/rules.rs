//! Spreads the rules, and expels the members whose certificates they revoke.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt;

use crate::effect::{GoneReason, Outbox};
use crate::identity::{
    CertificateError, IdentityCheck, IdentityName, IdentityNotice, RuleBook, RulesError, SignedRules,
};
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::time::Time;

/// How many random members hear of new rules at once, beside the neighbours.
const RANDOM_RECEIVERS: usize = 4;

/// Minimum time between two requests for rules, because several members announce the same ones.
const REQUEST_EVERY: Duration = Duration::from_millis(50);

/// Minimum time between two requests to one identity, so that it cannot take all turns.
const SAME_IDENTITY_EVERY: Duration = Duration::from_millis(300);

const SIGNER_IS_GONE: &str = "no authority in ca.crt knows their signer, so this member lacks that policy and its \
    revocations; after a change of the authority, run tidings policy sign";

/// When this member last asked a member of each identity for its rules.
#[derive(Default, Debug)]
pub(super) struct RuleRequests(BTreeMap<IdentityName, Time>);

impl RuleRequests {
    fn take_turn(&mut self, now: Time, identity: &IdentityName) -> bool {
        self.0.retain(|_, at| now.since(*at) < SAME_IDENTITY_EVERY);
        let is_free = !self.0.contains_key(identity) && self.0.values().all(|at| now.since(*at) >= REQUEST_EVERY);
        if is_free {
            self.0.insert(identity.clone(), now);
        }
        is_free
    }
}

impl Node {
    /// The rules that this member knows; `None` if it has no identity.
    pub fn rules(&self) -> Option<&RuleBook> {
        self.guard.as_ref().map(|guard| &guard.rules)
    }

    /// Takes rules that an operator has signed, and returns whether they are news. The next input acts on them.
    ///
    /// # Errors
    /// See [`RulesError`].
    pub fn apply_rules(&mut self, rules: SignedRules) -> Result<bool, RulesError> {
        let Some(guard) = &mut self.guard else { return Ok(false) };
        if !guard.makes(IdentityCheck::Rules) {
            return guard.rules.add_saved(rules).map(|()| true);
        }
        let unix_s = guard.unix_s(self.clock.now());
        let Some(operator) = guard.rules.add(rules, &guard.authorities, unix_s)? else { return Ok(false) };
        guard.audit.tell(IdentityNotice::RulesChanged(operator));
        Ok(true)
    }

    pub(super) fn take_rules_of(&mut self, sender: NodeId, rules: SignedRules) {
        if let Err(error) = self.apply_rules(rules) {
            let why = match error {
                RulesError::Certificate(CertificateError::UnknownAuthority) => SIGNER_IS_GONE.to_owned(),
                other => other.to_string(),
            };
            self.note_refusal(IdentityCheck::Rules, sender, |sender| format!("the rules that {sender} sent: {why}"));
        }
    }

    /// Exchanges rules with a member that knows other ones.
    pub(in crate::node) fn on_rules_hash(&mut self, now: Time, sender: Peer, hash: u64, out: &mut Outbox) {
        if let Some(guard) = self.guard.as_mut().filter(|guard| guard.rules.hash() != hash)
            && let Some(credential) = guard.credentials.valid(sender.id)
            && guard.rule_requests.take_turn(now, &credential.certified.identity)
        {
            self.introduce(sender, &[], out);
        }
    }

    /// Sends some members a datagram, which has the hash of the rules.
    pub(super) fn announce_rules(&mut self, out: &mut Outbox) {
        let mut receivers: Vec<_> = self.neighbours().collect();
        let reachable = self.roster.reachable_len();
        for _ in 0..RANDOM_RECEIVERS.min(reachable) {
            let drawn = self.roster.nth_reachable(self.rng.random_range(0..reachable));
            receivers.extend(drawn.and_then(|id| self.present(id)));
        }
        for to in receivers {
            let datagram = self.begin_datagram_to(&to);
            self.push_gossip(&to, datagram, out);
        }
    }

    pub(super) fn expel_revoked(&mut self, now: Time, out: &mut Outbox) {
        let Some(guard) = self.guard.as_mut().filter(|guard| guard.enforces(IdentityCheck::Revocation)) else { return };
        let revoked = guard.credentials.iter().filter(|(_, one)| guard.rules.access().is_revoked(&one.certified));
        let mut revoked: Vec<_> = revoked.map(|(id, _)| id).collect();
        revoked.retain(|id| guard.credentials.valid_mut(*id).map(|one| one.is_revoked = true).is_some());
        for id in revoked.into_iter().filter(|id| *id != self.config.id).collect::<Vec<_>>() {
            self.note_refusal(IdentityCheck::Revocation, id, |member| format!("{member}: its certificate is revoked"));
            self.give_up_restart(id, out);
            // Withdrawn instances are not kept as last known good ones.
            self.drop_records(id, GoneReason::Withdrawn, out);
            self.detector.forget(id);
            self.remove_replaced(now, id, out);
        }
    }
}
