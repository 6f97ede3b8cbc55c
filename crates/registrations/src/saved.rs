//! What the data directory holds of the services that clients have registered. After a restart or a crash they are
//! registered again with their checks.
//!
//! A row is written at every change of its registration or of a check's level, but not at every result. The
//! [last run](crate::last_run) decides whether a saved level still holds.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::checks::{Check, Level};
use crate::external_node::ExternalNode;
use tidings_core::collect::CollectTree as _;
use tidings_core::journal::JournalEntry;
use tidings_core::ledger::{IdSpace, WeightOverride};
use tidings_core::membership::NodeId;
use tidings_core::own::Maintenance;
use tidings_core::records::{Host, Instance, InstanceStatus, Key};

/// A row of the journal: everything saved about one instance, or about the member. It is one row, so that damage
/// to the file never restores an instance without the check or maintenance that keeps calls away from it.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SavedInstance {
    /// The id of the instance; [`Key::MEMBER`] for the member.
    pub id: Key,
    /// The instance; `None` if the program registers it itself at each start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instance: Option<Instance>,
    /// Which of its addresses stand for the member's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wildcards: Option<SavedWildcards>,
    /// The external node on which it runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub external: Option<ExternalNode>,
    /// Its weight while its status is warning.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning_weight: Option<u32>,
    /// The checks that clients have defined.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<SavedCheck>,
    /// An operator's maintenance.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<Maintenance>,
    /// In the row of the member, whether its maintenance is that of the whole machine.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_machine: bool,
    /// In the row of the member, the guests that this maintenance covers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guests: Vec<IpAddr>,
    /// Whether the instance stays without calls after a drain.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_drained: bool,
    /// Whether it has the default check, or gets it once its port is open.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_default_check: bool,
    /// An operator's weight. `instance` has it too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub set_weight: Option<WeightOverride>,
    /// The changed status of a configured instance.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub own_status: Option<Box<ChangedStatus>>,
    /// Marks a shared instance whose agent keeps the file of statements up to date. Rows before 0.1.3 lack it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_statements: bool,
    /// The maintenance of an earlier holder, in which an entry stays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inherited_maintenance: Option<Box<HolderMaintenance>>,
    /// Why an entry is withheld. Releases before 0.1.5 have not saved that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub withheld: Option<WithheldCause>,
}

/// The status that a configured instance has stated since its registration.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ChangedStatus {
    pub(crate) status: InstanceStatus,
    /// The status in the configuration.
    pub(crate) instead_of: InstanceStatus,
}

/// The maintenance of a whole agent, for an entry at that agent's address.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HolderMaintenance {
    pub(crate) holder: NodeId,
    pub(crate) maintenance: Maintenance,
    /// Only a `maint off` for the entry after this time of the hybrid logical clock ends it. The holder moves the time
    /// past each one that it has seen, because those do not end its own maintenance.
    pub(crate) after_us: u64,
}

/// Why an entry is withheld.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WithheldCause {
    /// The name of the agent that has held it, or its id.
    pub holder: String,
    /// Whether that agent was revoked. If not, the entry was probably removed while this agent was away.
    pub is_revoked: bool,
}

impl JournalEntry for SavedInstance {
    fn key(&self) -> &str {
        self.id.as_str()
    }
}

impl SavedInstance {
    /// An empty row for the member.
    pub fn member() -> Self {
        let id = Key::member();
        let checks = Vec::new();
        Self {
            id,
            instance: None,
            wildcards: None,
            external: None,
            warning_weight: None,
            checks,
            maintenance: None,
            is_of_machine: false,
            guests: Vec::new(),
            is_drained: false,
            has_default_check: false,
            set_weight: None,
            own_status: None,
            has_statements: false,
            inherited_maintenance: None,
            withheld: None,
        }
    }

    /// Whether the row is a shared instance, which belongs to the cluster and not to this machine.
    pub fn is_shared(&self) -> bool {
        self.external.is_some() || self.instance.as_ref().is_some_and(|instance| IdSpace::of(instance).is_some())
    }

    pub(crate) fn is_empty(&self) -> bool {
        let has_changes = self.maintenance.is_some() || self.set_weight.is_some() || self.own_status.is_some();
        self.instance.is_none() && self.checks.is_empty() && !has_changes
    }
}

/// The addresses of an instance that stand for the address of its member. The instance itself is saved as it is
/// published.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct SavedWildcards {
    address: bool,
    /// The tags of further addresses.
    addresses: BTreeSet<Arc<str>>,
}

impl SavedWildcards {
    pub(crate) fn of(instance: &Instance) -> Self {
        let further = instance.addresses.iter().filter(|(_, address)| address.host.is_wildcard());
        Self {
            address: instance.address.host.is_wildcard(),
            addresses: further.map(|(tag, _)| Arc::clone(tag)).collect_tree(),
        }
    }

    pub(crate) fn has_any(&self) -> bool {
        *self != Self::default()
    }

    pub(crate) fn restore(&self, mut instance: Instance) -> Instance {
        let further = instance.addresses.iter_mut().filter(|(tag, _)| self.addresses.contains(*tag));
        for address in further.map(|(_, address)| address).chain(self.address.then_some(&mut instance.address)) {
            address.host = Host::WILDCARD;
        }
        instance
    }
}

/// A check as it is saved, with its level.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SavedCheck {
    /// The definition.
    pub check: Check,
    /// The last level.
    pub level: Level,
    /// When it reached that level, in milliseconds since the Unix epoch.
    #[serde(default)]
    pub since_ms: u64,
    /// Whether it is a lease that has run out only by the absence of its agent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_pending: bool,
}

/// The level of a check that the configuration defines. As at a reload, it goes to the check with the same id and kind.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SavedLevel {
    /// The id of the check.
    pub id: Arc<str>,
    /// The name of its kind.
    pub kind: String,
    /// The last level.
    pub level: Level,
    /// When it reached that level, in milliseconds since the Unix epoch.
    #[serde(default)]
    pub since_ms: u64,
}

impl JournalEntry for SavedLevel {
    fn key(&self) -> &str {
        &self.id
    }
}
