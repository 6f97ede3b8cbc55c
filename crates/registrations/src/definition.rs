//! What a registration at this agent states: the instance, its checks, and who registers it.

use std::sync::Arc;

use crate::checks::{Check, Level};
use crate::error::LocalServiceError;
use crate::external_node::ExternalNode;
use tidings_core::records::Instance;

/// An instance to register, with its checks.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct ServiceDefinition {
    /// The instance to register. The worse of its [`Instance::status`] and the levels of its checks is published. An
    /// instance with the status [`Starting`](tidings_core::records::InstanceStatus::Starting) keeps it until no check
    /// is critical, or until `LocalServices::ready`.
    pub instance: Instance,
    /// The checks of the instance.
    pub checks: Vec<Check>,
    /// Whether the program or an API client registers the instance.
    pub origin: Origin,
    /// The external node on which the instance runs; `None` if it runs on this member's host.
    pub external: Option<ExternalNode>,
    /// The weight of the instance while its status is warning; `None` if a warning does not change the weight.
    pub warning_weight: Option<u32>,
    /// Whether the instance gets a TCP check if it has no other, from the first time that its port on this machine
    /// accepts a connection. Only the program `tidings` applies this.
    #[doc(hidden)]
    pub has_default_check: bool,
    /// Levels that the registration reports for its checks, by check id. They are published together with it.
    #[doc(hidden)]
    pub reports: Vec<(Arc<str>, Level)>,
}

impl ServiceDefinition {
    /// A registration without checks.
    pub fn new(instance: Instance, origin: Origin) -> Self {
        let (checks, reports) = (Vec::new(), Vec::new());
        Self { instance, checks, origin, external: None, warning_weight: None, has_default_check: false, reports }
    }

    /// Whether it asks for the default check, and has no other.
    pub fn wants_default_check(&self) -> bool {
        self.has_default_check && self.checks.is_empty()
    }

    /// Adds a check.
    #[must_use]
    pub fn with_check(mut self, check: Check) -> Self {
        self.checks.push(check);
        self
    }

    /// Sets the external node on which the instance runs.
    #[must_use]
    pub fn on_node(mut self, external: ExternalNode) -> Self {
        self.external = Some(external);
        self
    }
}

/// The source of an instance or a check. The source decides which kinds of checks are allowed, and whether the instance
/// or check is saved.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// The program and its configuration, which register the instance or check again at the next start. All kinds of
    /// checks are allowed.
    Program,
    /// A client, over HTTP or standard input. The instance or check is saved in the data directory. Checks that run a
    /// command or a function are refused.
    Client,
}

impl Origin {
    /// Validates a check from this source. API clients may not define checks that run a command or a function.
    pub(crate) fn validate(self, check: &Check) -> Result<(), LocalServiceError> {
        check.check()?;
        if self == Self::Client && !check.kind.is_allowed_over_network() {
            return Err(LocalServiceError::KindNotAllowed { kind: check.kind.as_str() });
        }
        Ok(())
    }
}

/// What a registration does if the instance id is in use already.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExistingInstance {
    /// Refuses the registration. The existing instance stays.
    Refuse,
    /// Replaces the instance. Its old checks stay, unless the new registration defines one with the same id.
    KeepChecks,
    /// Replaces the instance. Old checks that an API client defined stay, unless the new registration defines one with
    /// the same id. Other old checks are removed.
    KeepClientChecks,
    /// Replaces the instance and removes all its old checks.
    Replace,
}

impl ExistingInstance {
    /// Whether an old check from this source stays.
    pub(crate) fn keeps_check_of(self, origin: Origin) -> bool {
        self == Self::KeepChecks || (self == Self::KeepClientChecks && origin == Origin::Client)
    }
}
