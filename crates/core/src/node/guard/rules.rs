//! Takes the rules, announces them, and expels the members whose certificates they revoke.

use rand::RngExt;

use super::UNPROVEN;
use crate::effect::{GoneReason, Outbox};
use crate::identity::{
    Authorities, CertificateError, IdentityCheck, IdentityName, IdentityNotice, RuleBook, RulesError, SignedRules,
};
use crate::membership::Peer;
use crate::node::Node;
use crate::time::Time;

/// How many random members hear of new rules at once, beside the neighbours.
const RANDOM_RECEIVERS: usize = 4;

const SIGNER_IS_GONE: &str = "no authority in ca.crt knows their signer; add that authority, or if it is gone for \
    good, run tidings policy show and tidings policy sign --accept at an agent that has the rules";

type Added = Result<Option<IdentityName>, RulesError>;

impl Node {
    /// The rules that this member knows; `None` if it has no identity.
    pub fn rules(&self) -> Option<&RuleBook> {
        self.guard.as_ref().map(|guard| &guard.rules)
    }

    /// Takes rules that an operator has signed, and returns whether they are news. The end of the input acts on them.
    pub(super) fn apply_rules(&mut self, rules: SignedRules) -> Result<bool, RulesError> {
        let unix_s = self.guard.as_ref().map_or(0, |guard| guard.unix_s(self.clock.now()));
        self.add_rules(rules, |book, rules, authorities| book.add(rules, authorities, unix_s))
    }

    /// Takes all versions that another member has in force. `sender` is `None` if that member is not proven.
    pub(super) fn take_rules_of(&mut self, sender: Option<Peer>, versions: Vec<SignedRules>) {
        let hash = RuleBook::hash_of(&versions);
        let mut refusal = None;
        for error in versions
            .into_iter()
            .filter_map(|one| self.add_rules(one, RuleBook::add_passed_on).err())
            .collect::<Vec<_>>()
        {
            let why = match &error {
                RulesError::Certificate(CertificateError::UnknownAuthority) => SIGNER_IS_GONE.to_owned(),
                other => other.to_string(),
            };
            let id = sender.map_or(UNPROVEN, |sender| sender.id);
            self.note_refusal(IdentityCheck::Rules, id, |sender| format!("the rules that {sender} sent: {why}"));
            // The sender of a revoked operator's rules lacks the revocation, and this member lacks nothing.
            if !matches!(error, RulesError::Revoked(_)) {
                refusal = Some(why);
            }
        }
        if let Some(sender) = sender {
            self.note_offered_rules(sender, hash, refusal);
        }
    }

    fn add_rules(
        &mut self,
        rules: SignedRules,
        add: impl FnOnce(&mut RuleBook, SignedRules, &Authorities) -> Added,
    ) -> Result<bool, RulesError> {
        let Some(guard) = &mut self.guard else { return Ok(false) };
        if !guard.makes(IdentityCheck::Rules) {
            return guard.rules.add_saved(rules).map(|()| true);
        }
        let before = guard.rules.hash();
        let Some(operator) = add(&mut guard.rules, rules, &guard.authorities)? else { return Ok(false) };
        guard.rule_exchange.note_former(before);
        guard.audit.tell(IdentityNotice::RulesChanged(operator));
        Ok(true)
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

    /// A revocation also ends here, if its own signer turns out to be revoked. Its members may then join again.
    pub(super) fn expel_revoked(&mut self, now: Time, out: &mut Outbox) {
        let Some(guard) = self.guard.as_mut().filter(|guard| guard.enforces(IdentityCheck::Revocation)) else { return };
        let revoked = guard.credentials.set_revoked(|certified| guard.rules.access().is_revoked(certified));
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
