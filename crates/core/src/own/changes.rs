//! What an operator can change of an instance, and how a copy of a shared instance shows that.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::records::shared::metadata::{OPERATOR_CHANGES, WEIGHT_SET};
use crate::records::shared::{IdSpace, Maintenance, StatusOverride, WeightOverride};
use crate::records::{Instance, InstanceStatus};
use crate::time::{ClockReading, Time};

/// What an operator wants of an instance.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InstanceChange {
    /// Set something that holds in place of what the owner states.
    Field(FieldChange),
    /// Change what the registration states.
    Edit(InstanceEdit),
    /// Drain the instance within this time, and withdraw it.
    Drain(Duration),
    /// Withdraw the instance.
    Deregister,
}

impl InstanceChange {
    /// What has happened to an instance after this change, such as "was drained".
    pub fn in_words(&self) -> String {
        let words = match self {
            Self::Field(FieldChange::Weight(weight) | FieldChange::WeightField(weight)) => {
                return format!("was given the weight {weight}");
            }
            Self::Field(FieldChange::Maintenance(Some(_))) => "was put into maintenance",
            Self::Field(FieldChange::Maintenance(None)) => "was taken out of maintenance",
            Self::Field(FieldChange::Override(Some(_))) => "had its status overridden",
            Self::Field(FieldChange::Override(None)) => "had the override of its status removed",
            Self::Edit(_) => "was edited",
            Self::Drain(_) => "was drained",
            Self::Deregister => "was deregistered",
        };
        words.to_owned()
    }
}

/// What an operator sets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FieldChange {
    /// The weight. Clients find it in the metadata even if it is the registered one, because theirs may be another.
    Weight(u32),
    /// The weight, by a protocol that sends it with every update. The registered one only ends an earlier change.
    WeightField(u32),
    /// A maintenance, or its end.
    Maintenance(Option<Maintenance>),
    /// An override, or its end.
    Override(Option<StatusOverride>),
}

impl From<FieldChange> for InstanceChange {
    fn from(change: FieldChange) -> Self {
        Self::Field(change)
    }
}

impl Maintenance {
    /// The status of an instance in this maintenance.
    pub fn status(&self) -> InstanceStatus {
        InstanceStatus::Maintenance(Arc::clone(&self.reason))
    }

    pub(super) fn ends_at(&self, clock: ClockReading) -> Option<Time> {
        self.until_ms.map(|until| clock.now + Duration::from_millis(until.saturating_sub(clock.unix_ms())))
    }
}

/// New values for what a registration states. All else stays.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct InstanceEdit {
    /// The status, before checks and maintenance are applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<InstanceStatus>,
    /// The metadata entries to set.
    pub meta: Vec<(Arc<str>, Arc<str>)>,
    /// The metadata entries to remove.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub removed_meta: Vec<Arc<str>>,
    /// All tags.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tags: Option<BTreeSet<Arc<str>>>,
    /// The weight. Unlike an operator's, it ends with the next registration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub weight: Option<u32>,
    /// The zone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<Arc<str>>,
    /// The version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<Arc<str>>,
}

impl InstanceEdit {
    /// Sets the new values.
    pub fn apply(self, instance: &mut Instance) {
        if let Some(status) = self.status {
            instance.status = status;
        }
        if let Some(tags) = self.tags {
            instance.tags = tags;
        }
        for key in &self.removed_meta {
            instance.meta.remove(key);
        }
        instance.meta.extend(self.meta);
        instance.weight = self.weight.unwrap_or(instance.weight);
        instance.zone = self.zone.or(instance.zone.take());
        instance.version = self.version.or(instance.version.take());
    }
}

/// An operator's changes of one instance. The holder of a copy publishes them with it.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct OperatorChanges {
    /// The weight in place of the registered one.
    pub weight: Option<WeightOverride>,
    /// The maintenance of the instance itself, not that of its agent.
    pub maintenance: Option<Maintenance>,
    /// Whether the owner drains the instance. Only a copy says so, and no statement.
    pub is_draining: bool,
    /// The status in place of the registered one. A copy has it in the details of its protocol.
    #[serde(skip)]
    pub status: Option<StatusOverride>,
}

impl OperatorChanges {
    /// The changes that the holder of this copy has applied.
    pub fn of(instance: &Instance) -> Self {
        let applied = instance.meta.get(OPERATOR_CHANGES).and_then(|json| serde_json::from_str(json).ok());
        Self { status: StatusOverride::of(instance), ..applied.unwrap_or_default() }
    }

    /// The weight that the registration of this copy has stated.
    pub fn registered_weight(instance: &Instance) -> u32 {
        Self::of(instance).weight.map_or(instance.weight, |set| set.instead_of)
    }

    /// Whether an operator has set the weight of an instance.
    pub fn has_set_weight(instance: &Instance) -> bool {
        let set = instance.meta.contains_key(OPERATOR_CHANGES).then(|| Self::of(instance).weight).flatten();
        // Only in Consul's catalog can a shared instance have a weight for warnings.
        let is_set =
            |set: WeightOverride| set.weight != set.instead_of || IdSpace::of(instance) != Some(IdSpace::Catalog);
        set.is_some_and(is_set) || instance.meta.contains_key(WEIGHT_SET)
    }

    /// The status that a copy gets from the override, or from its end. `None` if the copy has applied that already.
    pub fn overridden_status(&self, copy: &Instance) -> Option<InstanceStatus> {
        StatusOverride::status_after(self.status, copy)
    }

    /// Whether the holder of this copy has applied exactly these changes.
    pub fn are_applied_to(&self, instance: &Instance) -> bool {
        let applied = Self::of(instance);
        // The end of a maintenance is not compared, because each agent has its own clock.
        let maintenance = |of: &Self| of.maintenance.as_ref().map(|one| (one.reason.clone(), one.until_ms.is_some()));
        let has_status = self.status == applied.status || self.overridden_status(instance).is_none();
        has_status && self.has_weight_of(&applied) && maintenance(self) == maintenance(&applied)
    }

    /// Whether a holder has applied this weight. A copy with a weight for warnings always names its registered weight,
    /// which is no operator's change.
    pub fn has_weight_of(&self, applied: &Self) -> bool {
        self.weight == applied.weight || self.weight == applied.weight.filter(|set| set.weight != set.instead_of)
    }

    pub(super) fn weight_instead_of(&self, stated: u32) -> u32 {
        self.weight.map_or(stated, |set| set.weight)
    }

    /// The copy with these changes, and with one further field whose value is this JSON.
    pub(super) fn with_definition(&self, copy: Instance, definition: &str) -> Instance {
        let json = serde_json::to_string(self).expect("it has only text and numbers");
        let fields = json.strip_suffix('}').expect("it is an object");
        copy.with_meta(OPERATOR_CHANGES, format!(r#"{fields},"definition":{definition}}}"#))
    }

    /// Notes in a copy that these changes are applied.
    pub(super) fn write(&self, instance: &mut Instance) {
        if self.weight.is_some() || self.maintenance.is_some() || self.is_draining {
            let json = serde_json::to_string(self).expect("it has only text and numbers");
            instance.meta.insert(OPERATOR_CHANGES.into(), json.into());
        }
    }
}
