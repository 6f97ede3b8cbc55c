//! `Caller` of release 0.1.0, on top of [`ServiceClient`].

use std::sync::Arc;

use crate::select::failover::{Budget, Failover, FailoverError};
use crate::select::{Call, CallError, Candidate, Failure, InstancePicker, Picker, ServiceClient};

#[doc(hidden)]
#[deprecated = "use `ServiceClient`, which `Registry::service` returns"]
#[derive(Debug)]
pub struct Caller<P = Picker>(ServiceClient<P>);

impl<P: InstancePicker> Caller<P> {
    pub fn new(picker: P, failover: Failover, budget: Budget) -> Result<Self, FailoverError> {
        Ok(Self(ServiceClient::new(picker).with_failover(failover)?.with_budget(budget)))
    }

    pub fn picker(&self) -> &P {
        self.0.picker()
    }

    pub fn budget(&self) -> &Budget {
        self.0.budget()
    }

    pub async fn call<T, E>(
        &self,
        call: Call,
        may_repeat: bool,
        attempt: impl AsyncFn(Arc<Candidate>) -> Result<T, Failure<E>>,
    ) -> Result<T, CallError<E>> {
        self.0.call(if may_repeat { call.idempotent() } else { call }, attempt).await
    }
}
