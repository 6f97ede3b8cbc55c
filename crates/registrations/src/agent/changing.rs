//! Changes and withdrawals of the instances that are registered here.

use std::net::SocketAddr;
use std::sync::Arc;

use super::answers::Promise;
use super::sharing::{RemovalReach, removal_of};
use super::{AgentWrites, WriteTicket};
use crate::completion::check_size;
use crate::error::LocalServiceError;
use crate::external_node::check_reserved_keys_unchanged;
use crate::lease::check_room;
use crate::ledger::with_override;
use crate::rights::WriteRights;
use crate::rule_keys::keep_rule_keys;
use tidings_core::ledger::{AgentNotice, SharedId};
use tidings_core::own::{FieldChange, InstanceEdit, LeaseState, Maintenance, OperatorChanges, OwnInstance};
use tidings_core::records::{Instance, InstanceError, Key};

/// Which instances the maintenance of an agent takes out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MaintenanceReach {
    /// Its own.
    Agent,
    /// Also those of the programs on its machine.
    Machine,
}

/// # Changes
impl AgentWrites {
    /// An instance as it was registered, with the operator's weight, but without its checks and its maintenance.
    pub fn stated(&self, id: &Key) -> Result<Instance, LocalServiceError> {
        self.draft(id).map(|own| stated_with_weight(&own))
    }

    /// Replaces what an instance [states](Self::stated). Private metadata stays as it is, and so does a change that an
    /// operator has made at another agent since the caller has `read` the instance.
    pub fn update(
        &mut self,
        read: &Instance,
        mut after: Instance,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        let next = self.draft_for(&read.id, rights)?;
        if after.weight == read.weight {
            after.weight = next.weight();
        }
        let [then, now, wanted] = [read, next.stated(), &after].map(OperatorChanges::of);
        if then.status != now.status && then.status == wanted.status {
            after = with_override(&after, &now).unwrap_or(after);
        }
        keep_rule_keys(next.stated(), &self.own.record_of(&next), &mut after)?;
        self.restate(next, after, rights)
    }

    /// Changes single fields. An operator's weight holds, as it does for a new registration, unless the instance states
    /// a new weight.
    pub fn edit(
        &mut self,
        id: &Key,
        mut edit: InstanceEdit,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        let mut next = self.draft_for(id, rights)?;
        if next.changes.weight.is_some() && !next.is_shared() {
            edit.weight.take_if(|weight| *weight == next.stated().weight);
            next.changes.weight.take_if(|_| edit.weight.is_some());
        }
        let mut after = stated_with_weight(&next);
        edit.apply(&mut after);
        self.restate(next, after, rights)
    }

    /// Makes an operator's change of an instance that is registered here.
    pub fn set(
        &mut self,
        id: &Key,
        change: FieldChange,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        let mut next = self.draft_for(id, rights)?;
        if next.is_shared() {
            return self.state_change(next.stated(), change, rights);
        }
        check_field(&change)?;
        // The maintenance of a draining agent must still be saved for its next start.
        let needs_node = !matches!(change, FieldChange::Maintenance(_));
        next.set(change.clone());
        if needs_node {
            rights.check_policy(next.stated())?;
            self.check_publishable(&next)?;
        } else {
            check_size(&self.own.record_of(&next))?;
        }
        self.undoing.note_change(id, &change);
        self.put(next);
        Ok(self.answer_after_save(Promise::of_records(needs_node.then(|| id.clone()).into_iter().collect())))
    }

    /// Begins or ends the maintenance of all instances, also of those that are registered later.
    pub fn set_member_maintenance(
        &mut self,
        maintenance: Option<Maintenance>,
        reach: MaintenanceReach,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        self.check_access(None, rights)?;
        if let Some(maintenance) = &maintenance {
            check_field(&FieldChange::Maintenance(Some(maintenance.clone())))?;
            self.own.records_in_maintenance(maintenance.clone()).try_for_each(|record| check_size(&record))?;
        }
        let ends_for_machine = maintenance.is_none() && reach == MaintenanceReach::Machine;
        self.maintenance_ends = self.maintenance_ends.wrapping_add(u8::from(ends_for_machine));
        if ends_for_machine {
            self.own.end_orders_of_gone_agents();
        }
        self.own.set_member_maintenance(maintenance);
        self.maintains_machine = reach == MaintenanceReach::Machine;
        self.update_notice();
        self.update_entry_definitions();
        self.note_changed(None);
        Ok(self.answer_after_save(Promise::default()))
    }

    /// Tells the cluster that this member is an agent, whose clients may poll. Without this it counts as a program,
    /// and its maintenance reaches no other.
    pub fn announce_agent(&mut self) {
        self.own.become_agent();
        self.set_notice();
    }

    /// The maintenance of the whole machine that this agent has begun.
    pub fn machine_maintenance(&self) -> Option<&Maintenance> {
        self.own.member_maintenance().filter(|_| self.maintains_machine)
    }

    /// Whether what the node has learned changes the notice.
    pub(super) fn is_notice_outdated(&self) -> bool {
        let Some(notice) = self.ledger.notice() else { return false };
        notice.machine != self.own.address() || notice.repeated.iter().ne(self.orders_for_notice())
    }

    pub(super) fn update_notice(&mut self) {
        if self.machine_maintenance().is_none() {
            self.guests.clear();
        }
        if self.ledger.notice().is_some() {
            self.set_notice();
        }
    }

    fn set_notice(&mut self) {
        let (name, maintenance) = (Arc::clone(&self.setup.name), self.machine_maintenance().cloned());
        let ends = self.maintenance_ends;
        let guests = self.guests.clone();
        let repeated = self.orders_for_notice().cloned().collect();
        self.ledger.set_notice(AgentNotice { name, machine: self.own.address(), maintenance, ends, guests, repeated });
    }

    /// Withdraws an instance. The id of a shared one is removed at all agents.
    pub fn deregister(&mut self, id: &Key, rights: &WriteRights) -> Result<WriteTicket, LocalServiceError> {
        let own = self.draft_for(id, rights)?;
        if own.is_shared() {
            let rank = self.removal_rank(own.stated(), RemovalReach::UntilNow)?;
            return self.remove(&removal_of(own.stated()), rank, rights);
        }
        self.remove_instance(id);
        Ok(self.answer_after_save(Promise::default()))
    }

    pub(super) fn draft_for(&self, id: &Key, rights: &WriteRights) -> Result<OwnInstance, LocalServiceError> {
        self.check_access(Some(id), rights)?;
        self.draft(id)
    }

    /// `after` has the weight that is to be published. If an operator has set one, a new weight takes its place.
    fn restate(
        &mut self,
        mut next: OwnInstance,
        mut after: Instance,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        let before = Arc::clone(next.stated());
        self.check_restatement(&next, &after, rights)?;
        self.check_budget(&after, 0)?;
        after.registered_at = before.registered_at;
        let set_weight = next.changes.weight.map(|_| std::mem::replace(&mut after.weight, before.weight));
        let new_weight = set_weight.filter(|weight| *weight != next.weight()).map(FieldChange::Weight);
        let promise = Promise { records: vec![before.id.clone()], is_shared: next.is_shared(), ..Promise::default() };
        if let Some(id) = SharedId::of(&before) {
            self.rank_edit(&id, &before, &mut after, new_weight.clone())?;
        }
        next.restate(Arc::new(after));
        if let Some(weight) = new_weight {
            next.set(weight);
        }
        if promise.is_shared {
            self.defer_until_saved(&before.id);
        } else {
            self.check_publishable(&next)?;
        }
        if next.stated().address != before.address {
            self.remove_default_check(&before);
        }
        self.note_own_status(&before, &next.stated().status);
        self.put(next);
        Ok(self.answer_after_save(promise))
    }

    fn check_restatement(
        &self,
        own: &OwnInstance,
        after: &Instance,
        rights: &WriteRights,
    ) -> Result<(), LocalServiceError> {
        let before = own.stated();
        if after.id != before.id {
            return Err(LocalServiceError::IdChanged { before: before.id.clone(), after: after.id.clone() });
        }
        check_size(after)?;
        rights.check_policy(after)?;
        let is_external = self.registered(&before.id).is_some_and(|(_, registration)| registration.external.is_some());
        if (own.is_shared() && !is_external) || own.health.lease != LeaseState::None {
            check_room(after)?;
        }
        check_reserved_keys_unchanged(before, after)
    }

    fn rank_edit(
        &mut self,
        id: &SharedId,
        before: &Instance,
        after: &mut Instance,
        weight: Option<FieldChange>,
    ) -> Result<(), LocalServiceError> {
        // An edit through Eureka's API may change the override too.
        let status = OperatorChanges::of(after).status;
        let status = (status != OperatorChanges::of(before).status).then_some(FieldChange::Override(status));
        let ranked = self.ledger.edit(after).and_then(|()| {
            weight.into_iter().chain(status).try_for_each(|change| self.ledger.change(id, change, true))
        });
        ranked.map_err(|refusal| self.error_of(&before.id, refusal))
    }
}

fn stated_with_weight(own: &OwnInstance) -> Instance {
    Instance::clone(own.stated()).with_weight(own.weight())
}

/// Checks a change against the limits of any instance.
pub(super) fn check_field(change: &FieldChange) -> Result<(), InstanceError> {
    let any = Instance::new("any", SocketAddr::from(([127, 0, 0, 1], 0)))?;
    match change {
        FieldChange::Weight(weight) | FieldChange::WeightField(weight) => any.with_weight(*weight).check(),
        FieldChange::Maintenance(Some(maintenance)) => any.with_status(maintenance.status()).check(),
        FieldChange::Maintenance(None) | FieldChange::Override(_) => Ok(()),
    }
}
