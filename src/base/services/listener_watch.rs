//! Finds the instances of this agent whose published address refuses connections, because their server listens only on
//! loopback. A check on loopback would pass, and every caller would be refused.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::LocalServices;
use super::running::LocalServicesInner;
use crate::listeners::{self, LocalAddress};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::Endpoint;
use tidings_writes::SERVICES_LOG;

/// How often the listeners are read while no registration and no level of a check changes.
const READ_EVERY: Duration = Duration::from_secs(5);

/// The same while an address refuses, so that a corrected server soon gets calls.
const READ_WHILE_REFUSING_EVERY: Duration = Duration::from_secs(1);

/// Reading them costs milliseconds on a large machine, so changes that follow closely are handled together.
const READ_AGAIN_AFTER_MIN: Duration = Duration::from_millis(250);

impl LocalServices {
    /// From now on, an instance gets no calls while its server has its port only on loopback, and its published address
    /// refuses connections. Only Linux shows the listeners.
    #[doc(hidden)]
    pub fn watch_listeners(&self) {
        let panics = self.registry().seam().panics().clone();
        tokio::spawn(panics.fatal("compares instances with listeners", watch(Arc::downgrade(&self.shared))));
    }
}

async fn watch(services: Weak<LocalServicesInner>) {
    let Some(mut changes) = services.upgrade().map(|shared| shared.signals.revision.subscribe()) else { return };
    let mut warned = BTreeSet::new();
    while let Some(shared) = services.upgrade() {
        changes.mark_unchanged();
        let refusing = refusing_addresses(&shared).await;
        for why in refusing.iter().filter(|(address, _)| !warned.contains(*address)).map(|(_, why)| why) {
            tracing::warn!(target: SERVICES_LOG, "an instance gets no calls: {why}");
        }
        warned = refusing.keys().cloned().collect_tree();
        shared.with(|writes| writes.set_refusing_addresses(refusing));
        drop(shared);
        sleep(READ_AGAIN_AFTER_MIN).await;
        let pause = if warned.is_empty() { READ_EVERY } else { READ_WHILE_REFUSING_EVERY };
        if let Ok(Err(_)) = timeout(pause - READ_AGAIN_AFTER_MIN, changes.changed()).await {
            return;
        }
    }
}

async fn refusing_addresses(shared: &LocalServicesInner) -> BTreeMap<Endpoint, Arc<str>> {
    let mut refusing = BTreeMap::new();
    if shared.with(|writes| writes.ids().next().is_none()) {
        return refusing;
    }
    let tcp = tokio::task::spawn_blocking(listeners::tcp).await.unwrap_or_default();
    let ports = tcp.iter().filter(|one| one.addr.ip().is_loopback()).map(|one| one.addr.port()).collect_tree();
    for stated in shared.with(|writes| writes.addresses_with_ports(&ports)) {
        let published = stated.published_at(shared.registry.peer().addr.ip()).to_string();
        if let Some(address) = LocalAddress::resolve(&published).await
            && let Some(why) = address.why_only_on_loopback(&published, &tcp, &tcp).await
            && address.reached(&listeners::udp()).is_empty()
        {
            refusing.insert(stated, format!("its server {why}").into());
        }
    }
    refusing
}
