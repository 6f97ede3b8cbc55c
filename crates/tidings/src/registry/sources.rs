//! Other regions and other sources of instances, as a member reads them and as an agent publishes them.

use std::sync::Arc;

use super::{Builder, Registry};
use tidings_core::sources::SourceStatus;

impl Builder {
    /// Sets the other regions to which calls can fail over, the first choice first. Gateways of this cluster must
    /// import them. Only lookups that ask for [`failover`](super::LookupScope::failover) use them.
    ///
    /// ```
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
    /// use tidings::Registry;
    /// use tidings::registry::LookupScope;
    ///
    /// let registry = Registry::builder("demo", "shop").failover(["us", "asia"]).start().await?;
    /// let anywhere = registry.scoped(LookupScope::new().failover()).service("payments");
    /// let in_us = registry.scoped(LookupScope::new().region("us")).service("payments");
    ///
    /// let _at_home = registry.register(tidings::Instance::on_port("payments", 8080)?).await?;
    /// assert!(anywhere.pick().is_ok(), "the own region comes first");
    /// assert!(in_us.pick().is_err(), "a named region has no fallback");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn failover<R: AsRef<str>>(mut self, regions: impl IntoIterator<Item = R>) -> Self {
        self.plan.failover = regions.into_iter().map(|name| name.as_ref().to_ascii_lowercase().into()).collect();
        self
    }
}

/// # For operators: regions and other sources
impl Registry {
    /// The sources that agents of this cluster import, sorted by name: other regions, Kubernetes, other registries.
    pub fn sources(&self) -> Arc<Vec<SourceStatus>> {
        self.driver().shared().reader.sources()
    }
}
