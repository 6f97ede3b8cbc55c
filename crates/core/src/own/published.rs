//! The record that a member publishes for one of its instances.

use std::net::IpAddr;
use std::sync::Arc;

use super::Maintenance;
use super::changes::OperatorChanges;
use super::instance::{InstanceHealth, LeaseState, OwnInstance, OwnerKind};
use crate::membership::{NodeId, Peer};
use crate::records::shared::WeightOverride;
use crate::records::shared::metadata::{LEASE_PENDING, WEIGHT_SET};
use crate::records::{Instance, InstanceStatus};
use crate::view::{OwnBridges, ViewReader};
use crate::wire::encode_instance;

/// What a watchdog has found out about the program's runtime.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum RuntimeProgress {
    /// It runs tasks, or it is not watched.
    #[default]
    Running,
    /// It stands still, and the other members are being told.
    Stalled,
    /// It stands still, and the other members have had time to learn this.
    StallAnnounced,
}

/// What bears on all instances of a member.
#[derive(Clone, Debug)]
pub(super) struct MemberCondition {
    pub(super) id: NodeId,
    pub(super) address: IpAddr,
    pub(super) bridges: OwnBridges,
    pub(super) view: ViewReader,
    pub(super) maintenance: Option<Maintenance>,
    /// The maintenance that the agent of this machine has begun.
    pub(super) of_machine: Option<Maintenance>,
    pub(super) health: InstanceHealth,
    pub(super) runtime: RuntimeProgress,
}

impl MemberCondition {
    pub(super) fn new(me: &Peer, view: ViewReader) -> Self {
        let health = InstanceHealth::default();
        let runtime = RuntimeProgress::Running;
        Self {
            id: me.id,
            address: me.addr.ip(),
            bridges: OwnBridges::default(),
            view,
            maintenance: None,
            of_machine: None,
            health,
            runtime,
        }
    }
}

pub(super) fn published(own: &OwnInstance, member: &MemberCondition) -> Arc<Instance> {
    let mut record = Instance::clone(&own.stated).published_at(member.address);
    record.status = status(own, member);
    record.weight = own.weight();
    if matches!(own.health.lease, LeaseState::Expired | LeaseState::Pending) {
        let otherwise = std::mem::replace(&mut record.status, InstanceStatus::Critical);
        let value = if own.health.lease == LeaseState::Pending { LEASE_PENDING } else { otherwise.as_str() };
        record = record.with_meta(Instance::LEASE_EXPIRED, value);
    }
    if record.status == InstanceStatus::Warning {
        record.weight = own.health.warning_weight.unwrap_or(record.weight);
    }
    note_changes(&mut record, own);
    add_marks(&mut record, own, member);
    // A client may have copied the notice of a worker along with its metadata.
    record.meta.remove(Instance::WORKER);
    if let Some(notice) = &own.worker_notice {
        let noted = record.clone().with_meta(Instance::WORKER, Arc::clone(notice));
        replace_if_it_fits(&mut record, noted);
    }
    if !own.health.is_stand_in {
        if member.bridges.contain(&record) {
            let noted = record.clone().with_meta(Instance::MACHINE, member.address.to_string());
            replace_if_it_fits(&mut record, noted);
        }
        mark_stall(&mut record, member);
    }
    // The agent could not know whether its reason fits into this record.
    if member.of_machine.as_ref().is_some_and(|one| record.status == one.status()) && encode_instance(&record).is_err()
    {
        record.status = InstanceStatus::Maintenance(Arc::default());
    }
    // Usually nothing differs, and the memory is shared.
    if record == *own.stated { Arc::clone(&own.stated) } else { Arc::new(record) }
}

impl OperatorChanges {
    /// Another agent's copy as callers must see it until its holder, which may not be running, has published these
    /// changes. This never puts an instance back into service: only the holder knows whether its checks pass.
    pub(crate) fn anticipate(&self, mut copy: Instance) -> Instance {
        let overridden = self.overridden_status(&copy).filter(|status| !status.is_serving());
        match self.maintenance.as_ref().map(Maintenance::status).or(overridden) {
            Some(status) if copy.status.is_serving() => copy.status = status,
            Some(status) if copy.has_only_lost_its_lease() => {
                copy.meta.insert(Instance::LEASE_EXPIRED.into(), status.as_str().into());
            }
            _ => {}
        }
        if copy.status != InstanceStatus::Warning {
            copy.weight = self.weight_instead_of(Self::registered_weight(&copy));
        }
        copy
    }
}

/// The first of these that applies: draining, maintenance, starting, and the worst of the stated status and the checks.
fn status(own: &OwnInstance, member: &MemberCondition) -> InstanceStatus {
    let stated = &own.stated.status;
    if own.changes.is_draining || *stated == InstanceStatus::Draining {
        return InstanceStatus::Draining;
    }
    let of_member = if own.depends_on_member() { member.maintenance.as_ref() } else { None };
    let of_machine = member.of_machine.as_ref().filter(|_| !own.health.is_stand_in);
    let inherited = own.health.inherited_maintenance.as_ref();
    if let Some(maintenance) = own.changes.maintenance.as_ref().or(of_member).or(of_machine).or(inherited) {
        return maintenance.status();
    }
    let is_starting = *stated == InstanceStatus::Starting && !own.has_started(&member.health);
    if is_starting || matches!(stated, InstanceStatus::Maintenance(_)) {
        return stated.clone();
    }
    let applies = |result: &InstanceStatus| stated == result || own.has_result(&member.health, result);
    let worst = [InstanceStatus::Critical, InstanceStatus::Warning].into_iter().find(applies).unwrap_or_default();
    let awaits_port = own.health.checks == Some(InstanceStatus::Starting);
    if awaits_port && worst.is_serving() { InstanceStatus::Starting } else { worst }
}

/// Tells readers what is the operator's, and not the owner's.
fn note_changes(record: &mut Instance, own: &OwnInstance) {
    if own.is_shared() {
        // The weight of a warning would hide the registered one from other agents.
        let stated = WeightOverride { weight: own.stated.weight, instead_of: own.stated.weight };
        let weight = own.changes.weight.or(own.health.warning_weight.map(|_| stated));
        let changes = OperatorChanges { weight, ..own.changes.clone() };
        changes.write(record);
        if let Some(definition) = &own.health.definition {
            replace_if_it_fits(record, changes.with_definition(record.clone(), definition));
        }
    } else if own.changes.weight.is_some() {
        replace_if_it_fits(record, record.clone().with_meta(WEIGHT_SET, "true"));
    }
}

fn add_marks(record: &mut Instance, own: &OwnInstance, member: &MemberCondition) {
    if own.owner != OwnerKind::Agent {
        return;
    }
    // A client may have read the instance, and registered it again with a mark.
    if own.health.checks.is_some() || own.health.lease != LeaseState::None {
        record.meta.remove(Instance::FLAPPING);
        record.meta.remove(Instance::STALLED);
        record.meta.remove(Instance::DRAINED);
    }
    let of_member = member.health.marks.iter().filter(|_| own.depends_on_member());
    for (key, value) in own.health.marks.iter().chain(of_member) {
        replace_if_it_fits(record, record.clone().with_meta(*key, Arc::clone(value)));
    }
}

/// A stall never empties a service: the instance becomes critical only while another member can take its calls. One
/// without room for the mark keeps its status, because the other members rely on an instance without it.
fn mark_stall(record: &mut Instance, member: &MemberCondition) {
    if member.runtime == RuntimeProgress::Running || !record.status.is_serving() {
        return;
    }
    let mut marked = record.clone().with_meta(Instance::STALLED, "true");
    // The other instances of this member stand still too.
    let has_substitute = || member.view.has_substitute(record, true, |owner, _| owner != member.id);
    if member.runtime == RuntimeProgress::StallAnnounced && has_substitute() {
        marked.status = InstanceStatus::Critical;
    }
    replace_if_it_fits(record, marked);
}

fn replace_if_it_fits(record: &mut Instance, larger: Instance) {
    if larger.check().is_ok() && encode_instance(&larger).is_ok() {
        *record = larger;
    }
}
