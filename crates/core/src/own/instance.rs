//! One of a member's own instances: what its owner has stated, an operator has set, and its checks have found.

use std::sync::Arc;

use super::Maintenance;
use super::changes::{FieldChange, OperatorChanges};
use crate::records::shared::{IdSpace, WeightOverride};
use crate::records::{Instance, InstanceStatus};

/// What has registered an instance. This is the one option in which the library and the agent differ.
///
/// | | `Program` | `Agent` |
/// |---|---|---|
/// | an operator's weight ends | when it is set to the stated weight | when a registration states another weight |
/// | an operator's changes after a withdrawal | wait for the next registration | end |
/// | the status `starting`, if it is stated again | has ended already | lasts until the checks pass |
/// | the checks and the maintenance of the member | do not count | count, except at a stand-in |
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OwnerKind {
    /// A program that embeds the library.
    Program,
    /// An agent, for its configuration or for a client.
    Agent,
}

impl OwnerKind {
    pub(super) fn changes_after_registration(
        self,
        mut changes: OperatorChanges,
        before: Option<&Instance>,
        stated: &Instance,
    ) -> OperatorChanges {
        changes.is_draining = false;
        match self {
            Self::Program => changes,
            // A token for the earlier service must leave no weight or maintenance on this one.
            Self::Agent if before.is_some_and(|before| before.service != stated.service) => OperatorChanges::default(),
            Self::Agent => {
                OperatorChanges { weight: changes.weight.filter(|set| set.instead_of == stated.weight), ..changes }
            }
        }
    }

    pub(super) fn changes_after_withdrawal(self, changes: OperatorChanges) -> OperatorChanges {
        match self {
            Self::Program => OperatorChanges { is_draining: false, ..changes },
            Self::Agent => OperatorChanges::default(),
        }
    }

    fn weight_override(self, weight: u32, stated: u32) -> Option<WeightOverride> {
        (self == Self::Agent || weight != stated).then_some(WeightOverride { weight, instead_of: stated })
    }
}

/// What the checks of an instance, or those of its member, have found.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct InstanceHealth {
    /// The worst result: passing, warning or critical, or starting while a port has never been open. `None` without a
    /// check. A lease does not count here, because it says that the program runs, and not that it is ready.
    pub checks: Option<InstanceStatus>,
    /// The lease.
    pub lease: LeaseState,
    /// The weight while the status is warning.
    pub warning_weight: Option<u32>,
    /// What another agent needs to hand on an instance without a lease, as JSON. It is published with the operator's
    /// changes, if the record has room for it.
    pub definition: Option<Arc<str>>,
    /// Whether the member only stands in for the holder of this entry. Its own condition does not count then.
    pub is_stand_in: bool,
    /// The maintenance of an earlier holder, in which the entry stays.
    pub inherited_maintenance: Option<Maintenance>,
    /// Metadata that is published too, if the record has room for it.
    pub marks: Vec<(&'static str, Arc<str>)>,
}

/// Whether the client of an instance renews it.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum LeaseState {
    /// The instance has no lease.
    #[default]
    None,
    /// The client renews it.
    Running,
    /// The lease has run out.
    Expired,
    /// It has run out by the absence of its agent, and its client may yet renew it.
    Pending,
}

/// One instance of this member.
#[derive(Clone, Debug)]
pub struct OwnInstance {
    pub(super) stated: Arc<Instance>,
    /// What has registered it.
    pub owner: OwnerKind,
    /// Tells this registration from later ones of the same id.
    pub serial: u64,
    /// Whether its owner still holds it. If not, the next registration of the id may take it over.
    pub is_claimed: bool,
    /// Whether an operator has withdrawn it from a program that still holds it. It is then not published.
    pub is_withdrawn: bool,
    /// What operators have set.
    pub changes: OperatorChanges,
    /// What its checks have found.
    pub health: InstanceHealth,
    pub(super) worker_notice: Option<Arc<str>>,
    pub(super) has_started: bool,
    /// The record that the node has taken last.
    pub(super) at_node: Option<Arc<Instance>>,
    /// See [`OwnInstances::hold`](super::OwnInstances::hold).
    pub(super) is_held: bool,
}

impl OwnInstance {
    pub(super) fn new(stated: Arc<Instance>, owner: OwnerKind, serial: u64) -> Self {
        Self {
            stated,
            owner,
            serial,
            is_claimed: true,
            is_withdrawn: false,
            changes: OperatorChanges::default(),
            health: InstanceHealth::default(),
            worker_notice: None,
            has_started: false,
            at_node: None,
            is_held: false,
        }
    }

    /// The instance as its owner has stated it.
    pub const fn stated(&self) -> &Arc<Instance> {
        &self.stated
    }

    /// The operator's weight, or else the stated one.
    pub fn weight(&self) -> u32 {
        self.changes.weight_instead_of(self.stated.weight)
    }

    /// Whether it is an agent's copy of a shared instance.
    pub fn is_shared(&self) -> bool {
        self.owner == OwnerKind::Agent && IdSpace::of(&self.stated).is_some()
    }

    /// Whether this registration of a program still holds it.
    pub fn is_claimed_by_program(&self, serial: u64) -> bool {
        self.is_claimed && self.owner == OwnerKind::Program && self.serial == serial
    }

    /// Replaces what its owner states. The id must stay.
    pub fn restate(&mut self, stated: Arc<Instance>) {
        if self.owner == OwnerKind::Agent && stated.status != self.stated.status {
            self.has_started = false;
        }
        self.stated = stated;
    }

    /// Makes an operator's change.
    pub fn set(&mut self, change: FieldChange) {
        match change {
            FieldChange::Weight(weight) | FieldChange::WeightField(weight) => {
                self.changes.weight = self.owner.weight_override(weight, self.stated.weight);
            }
            FieldChange::Maintenance(maintenance) => self.changes.maintenance = maintenance,
            FieldChange::Override(status) => self.changes.status = status,
        }
    }

    /// Whether there was a moment at which it had checks, and none was critical. That ends the status `starting`.
    pub(super) fn has_started(&self, member: &InstanceHealth) -> bool {
        let has_passed = self.health.checks.as_ref().is_some_and(InstanceStatus::is_serving);
        self.has_started || (has_passed && !self.has_result(member, &InstanceStatus::Critical))
    }

    /// Whether the maintenance and the checks of the member count for it.
    pub(super) fn depends_on_member(&self) -> bool {
        self.owner == OwnerKind::Agent && !self.health.is_stand_in
    }

    /// Whether this is the worst result of its own checks, or of those of the member.
    pub(super) fn has_result(&self, member: &InstanceHealth, result: &InstanceStatus) -> bool {
        self.health.checks.as_ref() == Some(result)
            || (self.depends_on_member() && member.checks.as_ref() == Some(result))
    }
}
