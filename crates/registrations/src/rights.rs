//! The rights under which a write is made: those of the client's token, and those of the agent.

use std::sync::Arc;

use crate::error::LocalServiceError;
use tidings_core::identity::{InstancePolicy, matches_pattern};
use tidings_core::ledger::Replica;
use tidings_core::records::Instance;
use tidings_core::view::CallerMachine;

/// The rights of one write. The caller collects them beforehand, so the state machine calls nothing to check them.
#[derive(Clone, Debug)]
pub struct WriteRights {
    /// Whether an agent has checked a token for this write.
    pub has_token: bool,
    /// `None` unless that token is limited to some services.
    pub limit: Option<TokenLimit>,
    /// What the agent's identity may publish; `None` if that is not restricted.
    pub policy: Option<InstancePolicy>,
    /// Whether the agent takes no changes from other members.
    pub is_holder_only: bool,
    /// The machine of the client; `None` if the agent writes for itself.
    pub client: Option<CallerMachine>,
}

/// The services that a token may write.
#[derive(Clone, Debug)]
pub struct TokenLimit {
    /// The name of the token, for errors.
    pub token_name: Arc<str>,
    /// Patterns of service names.
    pub services: Arc<[String]>,
}

impl WriteRights {
    /// A write at an agent without tokens and without a policy.
    pub const OPEN: Self = Self { has_token: false, limit: None, policy: None, is_holder_only: false, client: None };

    /// Checks that the client may write a service.
    pub fn require_service(&self, service: &str) -> Result<(), LocalServiceError> {
        let Some(limit) = self.limit.as_ref().filter(|limit| !limit.allows(service)) else { return Ok(()) };
        let shown: String = service.chars().take(128).collect();
        Err(limit.refusal(&format!("write the service {shown:?}; add it there, or use another token")))
    }

    /// Checks that the client may write the services of all of these replicas.
    pub fn require_replicas(&self, replicas: &[Replica]) -> Result<(), LocalServiceError> {
        replicas.iter().try_for_each(|replica| self.require_service(replica.instance.service()))
    }

    /// Checks that the client is not limited to some services. `action` completes "may not".
    pub fn require_operator(&self, action: &str) -> Result<(), LocalServiceError> {
        match &self.limit {
            Some(limit) => Err(limit.refusal(&format!("{action}; that needs the scope write"))),
            None => Ok(()),
        }
    }

    /// Checks that the agent's identity may publish an instance.
    pub fn check_policy(&self, instance: &Instance) -> Result<(), LocalServiceError> {
        match &self.policy {
            Some(policy) => Ok(policy.check(&Arc::new(instance.clone()))?),
            None => Ok(()),
        }
    }
}

impl TokenLimit {
    /// Whether a pattern matches this service.
    pub fn allows(&self, service: &str) -> bool {
        self.services.iter().any(|pattern| matches_pattern(pattern, service))
    }

    /// The error for an action that the token does not allow.
    pub fn refusal(&self, action: &str) -> LocalServiceError {
        let services = self.services.join(",");
        let why = format!("the token {:?} has services={services}, and may not {action}", self.token_name);
        LocalServiceError::Forbidden { why }
    }
}
