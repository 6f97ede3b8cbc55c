//! The settings of a [`ServiceClient`] that take one line each.

use std::time::Duration;

use super::run::SingleRetrySettings;
use super::{Balancer, Call, InstancePicker, Picker, Selector, ServiceClient};
use crate::{NODE_LOG, Registry};

const RETRIES_MAX: usize = Call::TRIES_MAX - 1;

/// Which instances get the calls. Each of these methods returns a client that has learned nothing about the instances
/// yet, and changes no other client. So adjust a client once, and keep or clone it.
impl ServiceClient {
    /// Calls only the instances that this selector accepts, such as `Selector::new().tag("blue")`.
    #[must_use]
    pub fn with_selector(self, selector: Selector) -> Self {
        self.adjusted(|picker| picker.with_selector(selector))
    }

    /// Sets the [balancer](super::balance). It also chooses for [calls with a key](Call::by_key).
    #[must_use]
    pub fn with_balancer(self, balancer: impl Balancer + 'static) -> Self {
        self.adjusted(|picker| picker.with_balancer(Box::new(balancer)))
    }

    /// Prefers instances in the zone of this member (`TIDINGS_ZONE`). Other zones get the calls that it cannot take
    /// or that keep failing there, as with [`Selector::near`].
    /// Calls with a key ignore this preference. If the member has no zone, it logs a warning.
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # use tidings::test_cluster::TestCluster;
    /// # let zone = |name: &str, member: tidings::Builder| member.zone(if name == "b" { "west" } else { "east" });
    /// # let cluster = TestCluster::start_with(["shop", "a", "b"], zone).await?;
    /// # for name in ["a", "b"] {
    /// #     let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    /// #     cluster.member(name).register_listener("payments", &listener).await?.keep();
    /// # }
    /// # cluster.settle().await?;
    /// # let registry = cluster.member("shop").clone();
    /// // This member and one of two instances are in the zone "east".
    /// let payments = registry.service("payments").prefer_own_zone(&registry);
    /// for _ in 0..20 {
    ///     assert_eq!(&*payments.pick()?.offered().member.zone, "east");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    #[must_use]
    pub fn prefer_own_zone(self, registry: &Registry) -> Self {
        let Some(zone) = registry.zone() else {
            let service = &**self.picker().service();
            tracing::warn!(target: NODE_LOG, service, "the member has no zone that calls can prefer; set TIDINGS_ZONE");
            return self;
        };
        self.adjusted(|picker| picker.with_own_zone(zone))
    }

    fn adjusted(self, change: impl FnOnce(Picker) -> Picker) -> Self {
        let picker = change(self.picker().unused());
        self.picking(picker)
    }
}

impl<P: InstancePicker> ServiceClient<P> {
    /// Limits the time of each call, with all its tries. Until then, a call also waits for an instance if there is
    /// none. Over HTTP and gRPC, the limit is for the time until the response begins. By default there is no limit.
    #[must_use]
    pub fn with_deadline(self, deadline: Duration) -> Self {
        if deadline.is_zero() {
            tracing::warn!(target: NODE_LOG, "with a deadline of zero, every call times out; set a longer one");
        }
        self.retrying(SingleRetrySettings { deadline: Some(deadline), tries_max: None })
    }

    /// Sets how many further instances a call may try after the first, 0 to 7. The default is 2. A higher number counts
    /// as 7, with a warning. Only an [idempotent](Call::idempotent) call is repeated if it may have had an effect.
    #[must_use]
    pub fn with_retries(self, retries: usize) -> Self {
        if retries > RETRIES_MAX {
            tracing::warn!(target: NODE_LOG, "retries must be 0 to {RETRIES_MAX}, not {retries}; using {RETRIES_MAX}");
        }
        self.retrying(SingleRetrySettings { deadline: None, tries_max: Some(1 + retries.min(RETRIES_MAX)) })
    }
}
