//! Methods, variants and a trait of release 0.1.0 that were renamed.

use std::error::Error;
use std::time::Duration;

use tidings_core::{renamed_constants, renamed_functions};

use crate::Instance;
use crate::registry::{Agreement, ServiceInstance, StopReason};
use crate::select::chain::When;
use crate::select::discovery::{Discovery, Registrar};
use crate::select::failover::Failover;
use crate::select::{BalancerContext, Call, Candidate, Mismatch, Selector};

impl crate::Registry {
    #[doc(hidden)]
    #[deprecated = "use `Self::wait_for_agreement`"]
    pub async fn agreed(&self, min: f64, within: Duration) -> Result<Agreement, StopReason> {
        self.wait_for_agreement(min, within).await
    }
}

impl BalancerContext<'_> {
    renamed_functions! {
        fn may(self: &Self, candidate: &Candidate) -> bool = Self::allows;
        fn warmth(self: &Self, candidate: &Candidate) -> f64 = Self::slow_start_share;
    }
}

impl Call {
    renamed_functions! { fn tried(self: &mut Self, token: u64) = Self::note_tried; }
}

impl Failover {
    renamed_functions! { fn none() -> Self = Self::single_try; }
}

impl Selector {
    renamed_functions! { fn miss(self: &Self, instance: &ServiceInstance) -> Option<Mismatch> = Self::mismatch; }
}

impl When {
    renamed_constants! { Nobody: Self = Self::NoInstance; }
}

#[doc(hidden)]
#[deprecated = "use `Registrar`"]
pub trait Registry: Discovery {
    type Offer: Send + 'static;
    type Error: Error + Send + Sync + 'static;

    fn offer(&self, instance: Instance) -> impl Future<Output = Result<Self::Offer, Self::Error>> + Send;
}

impl<R: Registrar> Registry for R {
    type Offer = R::Registration;
    type Error = <R as Registrar>::Error;

    fn offer(&self, instance: Instance) -> impl Future<Output = Result<Self::Offer, <Self as Registry>::Error>> + Send {
        self.register_instance(instance)
    }
}
