//! The policy decides which of the stored records the program is told about.

use std::sync::Arc;

use crate::effect::{GoneReason, Report};
use crate::identity::{AccessRules, Forbidden, IdentityCheck, IdentityRight, InstancePolicy, Permissions};
use crate::membership::NodeId;
use crate::node::Node;
use crate::records::{Instance, Key, PackedInstance};
use crate::sorted_map::SortedMap;

impl Node {
    /// Checks that the policy lets this member publish an instance. A member that may not know the policy yet takes
    /// every instance, and shows it once a policy allows it.
    ///
    /// # Errors
    /// The error names the rule that is missing.
    pub fn check_own_instance(&self, instance: &Arc<Instance>) -> Result<(), Forbidden> {
        self.instance_policy().map_or(Ok(()), |policy| policy.check(instance))
    }

    /// What this member may publish. `None` if no policy is enforced, or the member cannot know it yet.
    pub fn instance_policy(&self) -> Option<InstancePolicy> {
        let guard = self.guard.as_ref()?;
        let applies = guard.enforces(IdentityCheck::Policy) && self.own.joining.has_met_cluster();
        applies.then(|| InstancePolicy {
            identity: guard.certified.identity.clone(),
            rules: Arc::clone(guard.rules.access()),
        })
    }

    /// Whether what a member does with this right takes effect here.
    pub fn has_right(&self, id: NodeId, right: IdentityRight) -> bool {
        let Some(guard) = self.guard.as_ref().filter(|guard| guard.enforces(IdentityCheck::Policy)) else {
            return true;
        };
        let access = guard.rules.access();
        self.certificate_of(id)
            .is_some_and(|one| !access.is_revoked(one) && access.check_right(&one.identity, right).is_ok())
    }

    /// Whether an operator has revoked the certificate of a member.
    pub fn is_revoked(&self, id: NodeId) -> bool {
        self.guard
            .as_ref()
            .zip(self.certificate_of(id))
            .is_some_and(|(guard, one)| guard.rules.access().is_revoked(one))
    }

    /// Removes the forbidden instances from the reports from the index `first` on, and adds what new rules change.
    pub(in crate::node) fn show_allowed(&mut self, first: usize, reports: &mut Vec<Report>) {
        let Some(guard) = &mut self.guard else { return };
        let rules = Arc::clone(guard.rules.access());
        let before = std::mem::replace(&mut guard.shown_by, Arc::clone(&rules));
        if !guard.enforces(IdentityCheck::Policy) {
            return;
        }
        let mut permissions = SortedMap::new();
        for report in reports.split_off(first) {
            let (Report::Up { owner, .. } | Report::Changed { owner, .. } | Report::Down { owner, .. }) = report else {
                reports.push(report);
                continue;
            };
            let of_owner = permissions.entry(owner).or_insert_with(|| self.permissions_of(owner, &before));
            reports.extend(self.allowed_part(report, of_owner));
        }
        if !Arc::ptr_eq(&before, &rules) {
            let owners: Vec<_> = self.roster.iter().map(|(id, _)| id).chain([self.config.id]).collect();
            owners.into_iter().for_each(|owner| self.show_again(owner, &before, &rules, reports));
        }
    }

    /// Records are stored only after their credential, so an owner without one is an earlier id of this member.
    fn permissions_of(&self, owner: NodeId, rules: &AccessRules) -> Permissions {
        let certified = self.certificate_of(owner).or_else(|| self.certificate_of(self.config.id));
        rules.permissions(&certified.expect("this member has an identity").identity)
    }

    fn allowed_part(&mut self, report: Report, permissions: &Permissions) -> Option<Report> {
        let was_shown = |instance: &PackedInstance| permissions.check_instance(instance).is_ok();
        match &report {
            Report::Event(_) | Report::HandOver { .. } => Some(report),
            Report::Up { owner, instance } => self.may_show(*owner, instance, permissions).then_some(report),
            Report::Down { instance, .. } => was_shown(instance).then_some(report),
            Report::Changed { owner, before, instance } => {
                match (was_shown(before), self.may_show(*owner, instance, permissions)) {
                    (true, true) => Some(report),
                    (true, false) => Some(hidden(*owner, before.clone())),
                    (false, true) => self.report_when_present(*owner, instance.clone()),
                    (false, false) => None,
                }
            }
        }
    }

    fn may_show(&mut self, owner: NodeId, instance: &PackedInstance, permissions: &Permissions) -> bool {
        let Err(forbidden) = permissions.check_instance(instance) else { return true };
        self.note_refusal(IdentityCheck::Policy, owner, |member| format!("a record of {member}: {forbidden}"));
        false
    }

    /// Reports how the instances of one owner differ between two versions of the rules.
    fn show_again(&mut self, owner: NodeId, before: &AccessRules, after: &AccessRules, reports: &mut Vec<Report>) {
        let (before, after) = (self.permissions_of(owner, before), self.permissions_of(owner, after));
        if before == after {
            return;
        }
        let kept = self.take_kept_instances(owner, |instance| after.check_instance(instance).is_err());
        reports.extend(kept.into_iter().map(|instance| hidden(owner, instance)));
        let statements: Vec<Key> =
            self.table.live(owner).map(|(key, ..)| key.clone()).filter(Key::is_of_source).collect();
        statements.iter().for_each(|key| self.note_record(owner, key));
        let instances = self.table.live(owner).filter_map(|(_, _, held)| held.instance());
        for instance in instances.filter(|one| !self.reports.is_unreported(owner, one.id())).collect::<Vec<_>>() {
            match (before.check_instance(&instance).is_ok(), self.may_show(owner, &instance, &after)) {
                (true, false) => reports.push(hidden(owner, instance)),
                (false, true) => reports.extend(self.report_when_present(owner, instance)),
                _ => {}
            }
        }
    }
}

const fn hidden(owner: NodeId, instance: PackedInstance) -> Report {
    Report::Down { owner, instance, reason: GoneReason::Withdrawn }
}
