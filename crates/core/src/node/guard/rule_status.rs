//! What an operator must know of the rules: which members have them, whether this one refuses others, and whether a new
//! member could still verify them.

use std::collections::VecDeque;
use std::time::Duration;

use super::Guard;
use crate::effect::Outbox;
use crate::identity::{IdentityNotice, RootCertificate, RulesSignature};
use crate::membership::{MemberState, NodeId, Peer};
use crate::node::Node;
use crate::node::records::survey::{ASK_AGAIN_AFTER, SURVEYED_AT_ONCE};
use crate::shared_sort::SharedSort as _;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// The most refused rules that are remembered. One is enough for the report.
const REFUSALS_MAX: usize = 16;

/// How many earlier authorities of its own certificate a member remembers.
const FORMER_ROOTS_MAX: usize = 8;

/// An authority is about to expire in the last of this many parts of its life, and at most [`ROOT_ENDS_WITHIN`] before.
const ROOT_LIFE_PARTS: u64 = 10;
const ROOT_ENDS_WITHIN: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// Rules that another member has, and this one does not take.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RefusedRules {
    /// The reason, and what to do.
    pub why: String,
    /// Whether this keeps the member from becoming ready.
    pub blocks_start: bool,
}

#[derive(Debug)]
pub(super) struct RuleStatus {
    /// Why the rules with a hash were refused.
    refusals: SortedMap<u64, String>,
    /// Why those of a seed were.
    refusal_of_seed: Option<String>,
    allows_default_policy: bool,
    own_root: Option<RootCertificate>,
    former_roots: VecDeque<u64>,
    is_survey_due: bool,
    asked_at: SortedMap<NodeId, Time>,
}

impl RuleStatus {
    pub(super) fn new(own_root: Option<RootCertificate>, allows_default_policy: bool) -> Self {
        let (refusals, former_roots, asked_at) = Default::default();
        Self {
            refusals,
            refusal_of_seed: None,
            allows_default_policy,
            own_root,
            former_roots,
            is_survey_due: false,
            asked_at,
        }
    }

    pub(super) fn set_own_root(&mut self, root: Option<RootCertificate>) {
        self.former_roots.extend(std::mem::replace(&mut self.own_root, root).map(|former| former.key_hash));
        self.former_roots.retain(|former| root.is_none_or(|root| root.key_hash != *former));
        if self.former_roots.len() > FORMER_ROOTS_MAX {
            self.former_roots.pop_front();
        }
    }

    fn is_ending(&self, root: &RootCertificate, unix_s: u64) -> bool {
        let last_part =
            (root.not_after.saturating_sub(root.not_before) / ROOT_LIFE_PARTS).min(ROOT_ENDS_WITHIN.as_secs());
        self.former_roots.contains(&root.key_hash) || root.not_after.saturating_sub(unix_s) <= last_part
    }
}

impl Guard {
    fn rules_signature(&self, now: Time) -> RulesSignature {
        let of_signer = |(chain, signed_at)| match self.authorities.root_of(chain, signed_at) {
            Err(_) => RulesSignature::Unverifiable,
            Ok(Some(root)) if self.rule_status.is_ending(&root, self.unix_s(now)) => RulesSignature::Ending,
            Ok(_) => RulesSignature::Valid,
        };
        self.rules.signers().map(of_signer).max().unwrap_or_default()
    }
}

impl Node {
    /// Whether each other member has the rules of this one, by its latest datagram. Members that have left, or have no
    /// identity, are not listed.
    pub fn members_with_rules(&self) -> SortedMap<NodeId, bool> {
        let mut all = SortedMap::new();
        let Some(guard) = &self.guard else { return all };
        let listed = self.roster.iter().filter(|(_, entry)| entry.state != MemberState::Left);
        let known = listed.filter_map(|(id, _)| Some((id, guard.credentials.valid(id)?)));
        all.extend(known.map(|(id, credential)| (id, credential.rules_hash == Some(guard.rules.hash()))));
        all
    }

    pub(super) fn survey_rules(&mut self) {
        if let Some(guard) = &mut self.guard {
            guard.rule_status.is_survey_due = true;
        }
    }

    pub(super) fn survey_rules_if_due(&mut self, now: Time, out: &mut Outbox) {
        if !self.guard.as_mut().is_some_and(|guard| std::mem::take(&mut guard.rule_status.is_survey_due)) {
            return;
        }
        let lacking = self.members_with_rules().into_iter().filter(|(_, has_them)| !has_them);
        let mut lacking: Vec<Peer> = lacking.filter_map(|(id, _)| self.present(id)).collect();
        let Some(asked_at) = self.guard.as_mut().map(|guard| &mut guard.rule_status.asked_at) else { return };
        lacking.retain(|peer| asked_at.get(&peer.id).is_none_or(|at| now.since(*at) >= ASK_AGAIN_AFTER));
        lacking.sort_shared_by_key(|peer| asked_at.get(&peer.id).copied());
        lacking.truncate(SURVEYED_AT_ONCE);
        asked_at.extend(lacking.iter().map(|peer| (peer.id, now)));
        lacking.iter().for_each(|peer| self.request_fingerprints(peer, out));
    }

    /// Whether this member has no rules, refuses those of a seed, and may not become ready so.
    pub(in crate::node) fn lacks_rules_of_seed(&self) -> bool {
        self.guard.as_ref().is_some_and(|guard| {
            let status = &guard.rule_status;
            guard.is_strict()
                && guard.rules.hash() == 0
                && status.refusal_of_seed.is_some()
                && !status.allows_default_policy
        })
    }

    pub(super) fn note_rules_hash(&mut self, member: NodeId, hash: u64) {
        let Some(guard) = &mut self.guard else { return };
        let before = guard.credentials.valid_mut(member).map(|credential| credential.rules_hash.replace(hash));
        let is_refused = |hash: u64| guard.rule_status.refusals.contains_key(&hash);
        if before.is_some_and(|before| before != Some(hash) && (is_refused(hash) || before.is_some_and(is_refused))) {
            self.report_refusals();
        }
    }

    /// Notes whether this member has taken the rules of another one. Only a seed can keep it from becoming ready, or
    /// a member that stands in for the seeds while none of them is there.
    pub(super) fn note_offered_rules(&mut self, sender: Peer, hash: u64, refusal: Option<String>) {
        let is_at_seed = |peer: &Peer| self.contacts.seeds().any(|seed| seed == peer.addr);
        let is_seed =
            is_at_seed(&sender) || !self.roster.present().any(|entry| is_at_seed(&entry.peer) && entry.is_alive());
        let Some(status) = self.guard.as_mut().map(|guard| &mut guard.rule_status) else { return };
        status.refusals.remove(&hash);
        if let Some(why) = refusal {
            status.refusal_of_seed = is_seed.then(|| why.clone()).or(status.refusal_of_seed.take());
            status.refusals.extend((status.refusals.len() < REFUSALS_MAX).then_some((hash, why)));
        }
        self.report_refusals();
    }

    /// Brings the figures about the rules up to date, and forgets what no member has any more.
    pub(super) fn review_rules(&mut self, now: Time) {
        let Some(guard) = &mut self.guard else { return };
        let signature = guard.rules_signature(now);
        if std::mem::replace(&mut guard.audit.figures.rules_signature, signature) < signature {
            let (state, command) = match signature {
                RulesSignature::Ending => ("is about to end or to be replaced", "policy sign"),
                _ => ("is no longer in ca.crt", "policy show, and then tidings policy sign --accept"),
            };
            guard.audit.tell(IdentityNotice::Warning(format!(
                "the authority of the operator who has signed the rules {state}, and without it no new member \
                 becomes ready; with a certificate of the present authority, run tidings {command}"
            )));
        }
        let credentials = &guard.credentials;
        let status = &mut guard.rule_status;
        let hashes = || self.roster.present().filter_map(|entry| credentials.valid(entry.peer.id)?.rules_hash);
        status.refusals.retain(|hash, _| hashes().any(|of_member| of_member == *hash));
        status.asked_at.retain(|id, _| self.roster.get(*id).is_some());
        self.report_refusals();
    }

    /// A refusal is reported while a present member has those rules.
    fn report_refusals(&mut self) {
        let blocks_start = self.lacks_rules_of_seed() && !self.is_ready();
        let Some(guard) = &mut self.guard else { return };
        let status = &guard.rule_status;
        let is_missed = |hash: &u64| *hash != guard.rules.hash() && !guard.rule_exchange.is_outdated(*hash);
        let members = self.roster.present().take(if status.refusals.is_empty() { 0 } else { usize::MAX });
        let mut hashes =
            members.filter_map(|entry| guard.credentials.valid(entry.peer.id)?.rules_hash).filter(is_missed);
        let of_seed = if blocks_start { status.refusal_of_seed.as_ref() } else { None };
        let why = of_seed.or_else(|| hashes.find_map(|hash| status.refusals.get(&hash)));
        guard.audit.figures.refused_rules = why.map(|why| RefusedRules { why: why.clone(), blocks_start });
    }
}
