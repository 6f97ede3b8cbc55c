//! The client for which a task works: the name of its token, and the services that the token may write.
//!
//! An API runs each request inside [`Requester::run`]. `access.rs` turns the client into the rights that
//! a write takes to the state machine. Outside of a request, the agent works for itself.

use std::sync::Arc;

use super::LocalServiceError;
use crate::catalog::caller::client_machine;
use tidings_core::messaging::covers_topic;
use tidings_registrations::{TokenLimit, WriteRights};

tokio::task_local! {
    static REQUESTER: Option<Requester>;
}

/// A client of an API. The default is one that needs no token.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Requester {
    pub token_name: Option<Arc<str>>,
    /// The patterns of a token for single services.
    pub(crate) services: Option<Arc<[String]>>,
    /// The patterns for the topics and the keys of values of such a token, if they are not those of its services.
    pub(crate) topics: Option<Arc<[String]>>,
}

impl Requester {
    /// Does `work` for this client. A task that `work` spawns must call this again.
    pub fn run<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        run_for(Some(self), work)
    }

    /// The client of this task.
    pub(crate) fn current() -> Option<Self> {
        REQUESTER.try_with(Clone::clone).ok().flatten()
    }

    /// The services of this task's client, if its token is for single services.
    pub fn limited() -> Option<TokenLimit> {
        Self::current()?.limit()
    }

    pub const fn is_limited(&self) -> bool {
        self.services.is_some()
    }

    /// Whether it has all services and topics of another client.
    pub(crate) fn has_patterns_of(&self, other: &Self) -> bool {
        let lists = |client: &Self| [client.services.clone(), client.topics.clone().or(client.services.clone())];
        lists(self).into_iter().zip(lists(other)).all(|lists| match lists {
            (Some(own), Some(other)) => other.iter().all(|pattern| own.contains(pattern)),
            _ => true,
        })
    }

    /// `None` unless its token is for single services.
    pub fn limit(&self) -> Option<TokenLimit> {
        let services = self.services.clone()?;
        Some(TokenLimit { token_name: self.token_name.clone().unwrap_or_default(), services })
    }
}

/// The rights that follow from the token of this task's client alone.
pub(super) fn rights_of_token() -> WriteRights {
    WriteRights { limit: Requester::limited(), client: client_machine(), ..WriteRights::OPEN }
}

/// Checks that the client of this task may write a service.
pub fn require_service(service: &str) -> Result<(), LocalServiceError> {
    rights_of_token().require_service(service)
}

/// Checks that the client of this task may use a topic, or the key of a value.
pub fn require_topic(topic: &str) -> Result<(), LocalServiceError> {
    let Some(client) = Requester::current().filter(Requester::is_limited) else { return Ok(()) };
    let patterns = client.topics.as_deref().or(client.services.as_deref()).unwrap_or_default();
    let shown: String = topic.chars().take(129).collect();
    if patterns.iter().any(|pattern| covers_topic(pattern, &shown)) {
        return Ok(());
    }
    let (name, patterns) = (client.token_name.as_deref().unwrap_or_default(), patterns.join(","));
    let why = format!("the token {name:?} has the topics {patterns}, and may not use {shown:?}; name it in topics=");
    Err(LocalServiceError::Forbidden { why })
}

/// Checks that the client of this task is not limited to single services.
pub fn require_operator(action: &str) -> Result<(), LocalServiceError> {
    rights_of_token().require_operator(action)
}

/// Does `work` for a client, or with `None` for the agent itself.
pub(super) fn run_for<F: Future>(client: Option<Requester>, work: F) -> impl Future<Output = F::Output> {
    REQUESTER.scope(client, work)
}
