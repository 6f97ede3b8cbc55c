//! Calls a service from a thread.

use std::ops::Deref;

use super::{Timers, wait};
use crate::select::{Call, CallError, Candidate, Failure};

/// A [client of a service](crate::ServiceClient) whose calls block. Clones are cheap.
#[derive(Clone, Debug)]
pub struct ServiceClient {
    pub(super) client: crate::ServiceClient,
    pub(super) timers: Timers,
}

impl ServiceClient {
    /// Changes the settings, for example with `client.with(|client| client.with_retries(1))`.
    #[must_use]
    pub fn with(self, change: impl FnOnce(crate::ServiceClient) -> crate::ServiceClient) -> Self {
        Self { client: change(self.client), timers: self.timers }
    }

    /// Makes a call at one instance after another, by the rules of [`call`](crate::ServiceClient::call).
    ///
    /// Nothing can interrupt `attempt`, so give it timeouts of its own. A deadline only prevents further tries, and an
    /// open call is neither hedged nor moved.
    ///
    /// # Errors
    /// See [`CallError`].
    pub fn call<T, E>(
        &self,
        call: Call,
        attempt: impl Fn(&Candidate) -> Result<T, Failure<E>>,
    ) -> Result<T, CallError<E>> {
        wait(self.timers.around(self.client.call(call, async |instance| attempt(&instance))))
    }
}

impl Deref for ServiceClient {
    type Target = crate::ServiceClient;

    fn deref(&self) -> &crate::ServiceClient {
        &self.client
    }
}
