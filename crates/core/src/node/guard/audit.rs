//! Tells the operator what was refused, and in the mode `report` what would be.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{RefusedRules, UNPROVEN};
use crate::identity::{
    Forbidden, IdentityCheck, IdentityMode, IdentityNotice, IdentityRight, Permissions, RulesSignature,
};
use crate::membership::NodeId;
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// How often all members are looked at.
const AUDIT_EVERY: Duration = Duration::from_secs(3);

/// Minimum time between two notices about one check and one member.
const SAME_NOTICE_EVERY: Duration = Duration::from_secs(60);

/// Limit on the notices within [`SAME_NOTICE_EVERY`]. Further refusals are only counted.
const NOTICES_MAX: usize = 64;

/// What the checks of identities have found.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct IdentityFigures {
    /// How often each check has failed. `pair_key`, `set_hash` and `own_probe` fail now and then among honest members.
    pub refusals: BTreeMap<IdentityCheck, u64>,
    /// How many running members have no valid identity, or records that the policy forbids; `None` before the first
    /// count, and in the mode `sign`.
    pub offending_members: Option<usize>,
    /// Set while another member has rules that this one refuses.
    pub refused_rules: Option<RefusedRules>,
    /// Whether an operator must sign the rules again.
    pub rules_signature: RulesSignature,
}

#[derive(Debug)]
pub(super) struct Audit {
    pub(super) figures: IdentityFigures,
    notices: Vec<IdentityNotice>,
    told_at: SortedMap<(IdentityCheck, NodeId), Time>,
    next_at: Time,
    /// For each member without a forbidden record: the sum of its records and the hash of the rules at that time.
    found_clean: SortedMap<NodeId, (u64, u64)>,
}

impl Audit {
    pub(super) fn new(now: Time) -> Self {
        let (told_at, found_clean) = Default::default();
        Self { figures: IdentityFigures::default(), notices: Vec::new(), told_at, next_at: now, found_clean }
    }

    pub(super) fn flush_notices(&mut self, into: &mut Vec<IdentityNotice>) {
        into.append(&mut self.notices);
    }

    pub(super) fn tell(&mut self, notice: IdentityNotice) {
        self.notices.push(notice);
    }

    pub(super) fn take_turn(&mut self, now: Time) -> bool {
        let is_due = now >= self.next_at;
        if is_due {
            self.next_at = now + AUDIT_EVERY;
            self.told_at.retain(|_, at| now.since(*at) < SAME_NOTICE_EVERY);
        }
        is_due
    }
}

impl Node {
    /// `None` if this member has no identity.
    pub fn identity_figures(&self) -> Option<&IdentityFigures> {
        self.guard.as_ref().map(|guard| &guard.audit.figures)
    }

    pub(super) fn count_refusal(&mut self, check: IdentityCheck) {
        if let Some(guard) = &mut self.guard {
            *guard.audit.figures.refusals.entry(check).or_default() += 1;
        }
    }

    /// Counts a refusal, and tells the operator. `what` gets the description of `member`.
    pub(super) fn note_refusal(&mut self, check: IdentityCheck, member: NodeId, what: impl FnOnce(&str) -> String) {
        self.count_refusal(check);
        self.tell_refusal(check, member, what);
    }

    /// The name and the identity of a member, as far as they are known.
    pub(super) fn describe(&self, id: NodeId) -> String {
        let name = match self.member_record(id) {
            _ if id == UNPROVEN => return "an unknown member".to_owned(),
            Some(record) => format!("the member {}", record.name.escape_debug()),
            None => format!("the member {id}"),
        };
        match self.certificate_of(id) {
            Some(certified) => format!("{name} ({})", certified.identity),
            None => name,
        }
    }

    /// Counts the members that the mode `refuse` does not take as they are.
    pub(super) fn audit_members(&mut self) {
        if self.guard.as_ref().is_none_or(|guard| guard.mode == IdentityMode::Sign) || !self.is_ready() {
            return;
        }
        let others = self.roster.present().filter(|entry| entry.is_alive()).map(|entry| entry.peer.id);
        let mut offending = 0;
        let mut found_clean = SortedMap::new();
        for id in others.chain([self.config.id]).collect::<Vec<_>>() {
            match self.audit_member(id) {
                Ok(state) => drop(found_clean.insert(id, state)),
                Err((check, why)) => {
                    offending += 1;
                    let part = if check == IdentityCheck::Policy { "a record of " } else { "" };
                    self.tell_refusal(check, id, |member| format!("{part}{member}: {why}"));
                }
            }
        }
        if let Some(guard) = &mut self.guard {
            guard.audit.figures.offending_members = Some(offending);
            guard.audit.found_clean = found_clean;
        }
    }

    fn audit_member(&self, id: NodeId) -> Result<(u64, u64), (IdentityCheck, String)> {
        let (Some(guard), Some(certified)) = (&self.guard, self.certificate_of(id)) else {
            return Err((IdentityCheck::MemberRecord, "it has no valid identity; start it with --identity".to_owned()));
        };
        if guard.rules.access().is_revoked(certified) {
            return Err((IdentityCheck::Revocation, "its certificate is revoked".to_owned()));
        }
        let state = (self.table.digest(id, 0).map_or(0, |digest| digest.sum), guard.rules.hash());
        if guard.audit.found_clean.get(&id) != Some(&state) {
            let permissions = guard.rules.access().permissions(&certified.identity);
            self.check_records(id, &permissions).map_err(|forbidden| (IdentityCheck::Policy, forbidden.to_string()))?;
        }
        Ok(state)
    }

    fn check_records(&self, owner: NodeId, permissions: &Permissions) -> Result<(), Forbidden> {
        self.table.live(owner).try_for_each(|(key, _, held)| match held.instance() {
            Some(instance) => permissions.check_instance(&instance),
            None if key.imported_from().is_some() => permissions.check_right(IdentityRight::Import),
            // Every agent has the page 0, which holds no statement.
            None if key.page_number() > Some(0) => permissions.check_right(IdentityRight::Change),
            None => Ok(()),
        })
    }

    fn tell_refusal(&mut self, check: IdentityCheck, member: NodeId, what: impl FnOnce(&str) -> String) {
        let Some(guard) = &self.guard else { return };
        if guard.audit.told_at.len() >= NOTICES_MAX || guard.audit.told_at.contains_key(&(check, member)) {
            return;
        }
        let is_refused = guard.is_strict() || check == IdentityCheck::Rules;
        let text = format!("{} {}", if is_refused { "refused" } else { "would refuse" }, what(&self.describe(member)));
        if let Some(guard) = &mut self.guard {
            guard.audit.told_at.insert((check, member), self.clock.now());
            guard.audit.tell(IdentityNotice::Refused(check, text));
        }
    }
}
