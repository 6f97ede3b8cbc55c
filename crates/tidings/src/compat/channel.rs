//! In release 0.1.0 a gRPC channel was made from a picker.

use crate::select::failover::Failover;
use crate::select::grpc::Channel;
use crate::select::{InstancePicker, ServiceClient};

/// What [`Channel::new`] takes. `Into<ServiceClient>` would need a `From` for every picker, and that conflicts with
/// one that a program has written for its own picker.
#[doc(hidden)]
#[diagnostic::on_unimplemented(message = "a channel needs a `ServiceClient`, such as `registry.service(NAME)`")]
pub trait IntoServiceClient<P> {
    fn into_service_client(self) -> ServiceClient<P>;
}

impl<P> IntoServiceClient<P> for ServiceClient<P> {
    fn into_service_client(self) -> Self {
        self
    }
}

impl<P: InstancePicker> IntoServiceClient<P> for P {
    /// Such a channel tried each call once.
    fn into_service_client(self) -> ServiceClient<P> {
        ServiceClient::new(self).with_failover(Failover::single_try()).expect("a single try is a valid setting")
    }
}

impl<P: InstancePicker> Channel<P> {
    #[doc(hidden)]
    #[deprecated = "use `service().picker()`"]
    pub fn picker(&self) -> &P {
        self.service().picker()
    }
}
