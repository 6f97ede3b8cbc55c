//! A maintenance as programs give it to the agent. Unlike that of the core, it can read the clock.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use tidings_core::own;

/// Maintenance mode, set by hand on one instance or on all instances of a member. Instances in maintenance get no
/// calls.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Maintenance {
    /// The reason, for people. It is published to all members.
    #[serde(default)]
    pub reason: Arc<str>,
    /// When maintenance ends by itself, in milliseconds since the Unix epoch. `None` if it lasts until it is switched
    /// off.
    pub until_ms: Option<u64>,
}

impl Maintenance {
    /// Maintenance that lasts until it is switched off.
    pub fn new(reason: impl Into<Arc<str>>) -> Self {
        Self { reason: reason.into(), until_ms: None }
    }

    /// Lets maintenance end by itself, `span` from now at the earliest.
    #[must_use]
    pub fn ends_after(mut self, span: Duration) -> Self {
        let span = u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        self.until_ms = Some(tidings::internal::unix_ms().saturating_add(span));
        self
    }
}

impl From<own::Maintenance> for Maintenance {
    fn from(own::Maintenance { reason, until_ms }: own::Maintenance) -> Self {
        Self { reason, until_ms }
    }
}

impl From<Maintenance> for own::Maintenance {
    fn from(Maintenance { reason, until_ms }: Maintenance) -> Self {
        Self { reason, until_ms }
    }
}
