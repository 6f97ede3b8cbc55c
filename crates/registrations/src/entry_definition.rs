//! What the replica of an instance without a lease carries, so that another agent can stand in.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::external_node::ExternalNode;
use crate::rule_keys::HOLDER_ZONE;
use crate::saved::{HolderMaintenance, SavedCheck, SavedInstance};
use tidings_core::ledger::metadata::{OPERATOR_CHANGES, is_written_by_holder};
use tidings_core::ledger::{IdSpace, Replica};
use tidings_core::own::OperatorChanges;
use tidings_core::records::{Instance, InstanceStatus};

/// The parts of a registration that its record does not show otherwise.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct EntryDefinition {
    /// The status before checks and maintenance are applied.
    pub(crate) status: InstanceStatus,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) warning_weight: Option<u32>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) checks: Vec<SavedCheck>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) holder_maintenance: Option<Box<HolderMaintenance>>,
    /// Every member reads this field; see [`Replica::needs_second_opinion`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) needs_second_opinion: bool,
}

#[derive(Deserialize)]
struct DefinitionField {
    definition: EntryDefinition,
}

impl EntryDefinition {
    /// The JSON for the record of this instance. A key of etcd usually needs none.
    pub(crate) fn to_json(&self, instance: &Instance) -> Option<Arc<str>> {
        let is_implied = IdSpace::of(instance) == Some(IdSpace::Etcd) && *self == Self::default();
        if is_implied { None } else { serde_json::to_string(self).ok().map(Into::into) }
    }

    /// `None` if the record had no room for the checks, or if it is a saved replica whose holder stated no definition.
    pub(crate) fn of(replica: &Replica) -> Option<Self> {
        let instance = replica.instance.unpack();
        let stated = instance.meta.get(OPERATOR_CHANGES).and_then(|json| serde_json::from_str(json).ok());
        let implied =
            || (is_written_by_holder(&instance) && IdSpace::of(&instance) == Some(IdSpace::Etcd)).then(Self::default);
        stated.map(|DefinitionField { definition }| definition).or_else(implied)
    }

    /// The registration that this replica was published for.
    pub(crate) fn into_entry(self, replica: &Instance) -> SavedInstance {
        let mut instance =
            replica.clone().with_status(self.status).with_weight(OperatorChanges::registered_weight(replica));
        for mark in [OPERATOR_CHANGES, Instance::FLAPPING, Instance::STALLED] {
            instance.meta.remove(mark);
        }
        instance.zone = instance.zone.or(instance.meta.remove(HOLDER_ZONE));
        SavedInstance {
            id: replica.id.clone(),
            external: ExternalNode::of(replica),
            instance: Some(instance),
            warning_weight: self.warning_weight,
            checks: self.checks,
            has_statements: true,
            inherited_maintenance: self.holder_maintenance,
            ..SavedInstance::member()
        }
    }
}
