//! The model: which states of one instance its requests allow. It knows nothing of ranks or statements.

use std::collections::BTreeSet;

use tidings_core::own::OperatorChanges;
use tidings_core::records::{Instance, InstanceStatus};

/// The reason of every maintenance.
pub(super) const REASON: &str = "work";

/// What callers can tell of an instance. The default is one that is not registered.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) struct ModelState {
    /// The number of its registration, which is also its port.
    version: Option<u16>,
    weight: Option<u32>,
    is_in_maintenance: bool,
    is_overridden: bool,
}

/// What a request does if it takes effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ModelEffect {
    Register(u16),
    Remove,
    /// Closes the session of the registration with this number.
    Revoke(u16),
    Weight(u32),
    Maintenance(bool),
    Override(bool),
    Renew,
    /// A process revokes its lease after its successor has registered the same id. That changes nothing.
    RevokePredecessor,
}

/// The states that are allowed.
#[derive(Debug)]
pub(super) struct InstanceModel(BTreeSet<ModelState>);

impl ModelState {
    /// `instance` is what a view lists. One whose lease has run out counts as gone.
    pub(super) fn of(instance: Option<&Instance>) -> Self {
        let renewed = instance.filter(|instance| !instance.meta.contains_key(Instance::LEASE_EXPIRED));
        renewed.map_or_else(Self::default, |instance| Self {
            version: Some(instance.address.port),
            weight: Some(instance.weight).filter(|weight| *weight != Instance::WEIGHT_DEFAULT),
            is_in_maintenance: instance.status == InstanceStatus::Maintenance(REASON.into()),
            is_overridden: OperatorChanges::of(instance).status.is_some() && !instance.status.is_serving(),
        })
    }

    fn after(self, effect: ModelEffect) -> Self {
        match effect {
            ModelEffect::Register(version) => Self { version: Some(version), ..self },
            ModelEffect::Remove | ModelEffect::Revoke(_) => Self::default(),
            ModelEffect::Weight(weight) => Self { weight: Some(weight), ..self },
            ModelEffect::Maintenance(is_in_maintenance) => Self { is_in_maintenance, ..self },
            ModelEffect::Override(is_overridden) => Self { is_overridden, ..self },
            ModelEffect::Renew | ModelEffect::RevokePredecessor => self,
        }
    }
}

impl ModelEffect {
    /// Whether the agent that has just acknowledged this may list `instance`.
    pub(super) fn is_read_back(self, instance: Option<&Instance>) -> bool {
        match self {
            Self::Register(version) => instance.is_some_and(|instance| instance.address.port == version),
            Self::Remove => instance.is_none(),
            // An agent that is behind may list a registration of an earlier session.
            Self::Revoke(version) => instance.is_none_or(|instance| instance.address.port < version),
            Self::Weight(weight) => instance.is_none_or(|instance| instance.weight == weight),
            Self::Maintenance(true) | Self::Override(true) => instance.is_none_or(|one| !one.status.is_serving()),
            _ => true,
        }
    }
}

impl InstanceModel {
    pub(super) fn new() -> Self {
        Self([ModelState::default()].into())
    }

    pub(super) fn acknowledge(&mut self, effect: ModelEffect) {
        self.0 = self.0.iter().map(|state| state.after(effect)).collect();
    }

    /// A request without an answer counts either way.
    pub(super) fn leave_open(&mut self, effect: ModelEffect) {
        self.0 = self.0.iter().flat_map(|state| [*state, state.after(effect)]).collect();
    }

    pub(super) fn has_changes(&self) -> bool {
        self.0.iter().any(|state| *state != ModelState { version: state.version, ..ModelState::default() })
    }

    /// Whether the registration is allowed, whatever operators have changed.
    pub(super) fn allows_version(&self, seen: ModelState) -> bool {
        self.0.iter().any(|state| state.version == seen.version)
    }

    pub(super) fn allows(&self, seen: ModelState) -> bool {
        self.0.iter().any(|state| *state == seen || (state.version, seen.version) == (None, None))
    }
}
