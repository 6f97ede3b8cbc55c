//! Changes an instance from a thread.

use std::ops::Deref;
use std::time::Duration;

use super::wait;
use crate::Instance;
use crate::registry::{DrainedInstance, RegisterError};

/// A [registered instance](crate::Registration) whose calls block. Dropping it withdraws the instance.
///
/// A health check runs on a thread of its own, so it may block: `HealthCheck::new(|| async { ping_database() })`.
#[derive(Debug)]
#[must_use = "dropping it withdraws the instance"]
pub struct Registration(pub(super) crate::Registration);

impl Registration {
    /// See [`Registration::update`](crate::Registration::update).
    pub fn update(&self, change: impl FnOnce(&mut Instance)) -> Result<(), RegisterError> {
        wait(self.0.update(change))
    }

    /// See [`Registration::drain`](crate::Registration::drain).
    pub fn drain(&self, timeout: Duration) -> Result<DrainedInstance, RegisterError> {
        wait(self.0.drain(timeout))
    }

    /// See [`Registration::withdraw`](crate::Registration::withdraw).
    pub fn withdraw(self) -> Result<(), RegisterError> {
        wait(self.0.withdraw())
    }

    /// See [`Registration::keep`](crate::Registration::keep).
    pub fn keep(self) {
        self.0.keep();
    }
}

impl Deref for Registration {
    type Target = crate::Registration;

    fn deref(&self) -> &crate::Registration {
        &self.0
    }
}
