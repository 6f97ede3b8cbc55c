//! Finds the instances of this agent whose published address refuses connections, because their server listens only on
//! loopback. A check on loopback would pass, and every caller would be refused.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::LocalServices;
use super::running::LocalServicesInner;
use crate::listeners::{self, Listener, LocalAddress};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::Endpoint;
use tidings_writes::SERVICES_LOG;

/// How often the listeners are read while no registration and no level of a check changes.
const READ_EVERY: Duration = Duration::from_secs(5);

/// The same while the port of an instance has a listener on loopback, or its address refuses.
const READ_IN_DOUBT_EVERY: Duration = Duration::from_secs(1);

/// Reading them costs milliseconds on a large machine, so changes that follow closely are handled together.
const READ_AGAIN_AFTER_MIN: Duration = Duration::from_millis(250);

impl LocalServices {
    /// From now on, an instance gets no calls if its server has its port only on loopback, for as long as its published
    /// address refuses connections. Only Linux shows the listeners.
    #[doc(hidden)]
    pub fn watch_listeners(&self) {
        let panics = self.registry().seam().panics().clone();
        tokio::spawn(panics.fatal("compares instances with listeners", watch(Arc::downgrade(&self.shared))));
    }
}

async fn watch(services: Weak<LocalServicesInner>) {
    let Some(mut changes) = services.upgrade().map(|shared| shared.signals.revision.subscribe()) else { return };
    let mut refusing = RefusingAddresses::default();
    while let Some(shared) = services.upgrade() {
        changes.mark_unchanged();
        let is_in_doubt = refusing.update(&shared).await;
        shared.with(|writes| writes.set_refusing_addresses(refusing.0.clone()));
        drop(shared);
        sleep(READ_AGAIN_AFTER_MIN).await;
        let pause = if is_in_doubt { READ_IN_DOUBT_EVERY } else { READ_EVERY };
        if let Ok(Err(_)) = timeout(pause - READ_AGAIN_AFTER_MIN, changes.changed()).await {
            return;
        }
    }
}

/// The stated addresses that refuse connections, each with the reason.
#[derive(Default)]
struct RefusingAddresses(BTreeMap<Endpoint, Arc<str>>);

impl RefusingAddresses {
    /// Returns whether any address had to be examined.
    async fn update(&mut self, shared: &LocalServicesInner) -> bool {
        let mut before = std::mem::take(&mut self.0);
        if shared.with(|writes| writes.ids().next().is_none()) {
            return false;
        }
        let tcp = tokio::task::spawn_blocking(listeners::tcp).await.unwrap_or_default();
        let on_loopback = tcp.iter().filter(|one| one.addr.ip().is_loopback()).map(|one| one.addr.port());
        let ports: BTreeSet<_> = on_loopback.chain(before.keys().map(|address| address.port)).collect_tree();
        let examined = shared.with(|writes| writes.addresses_with_ports(&ports));
        for (stated, id) in &examined {
            let published = stated.published_at(shared.registry.peer().addr.ip()).to_string();
            let earlier = before.remove(stated);
            let Some(why) = why_refusing(&published, &tcp, earlier.clone()).await else { continue };
            if earlier.is_none() {
                tracing::warn!(target: SERVICES_LOG, "{id} gets no calls: {why}");
            }
            self.0.insert(stated.clone(), why);
        }
        !examined.is_empty()
    }
}

/// An `earlier` reason holds until the address stops refusing: the server may have ended, or the machine may have lost
/// that address, and a check on loopback may pass for a long time yet.
async fn why_refusing(published: &str, tcp: &[Listener], earlier: Option<Arc<str>>) -> Option<Arc<str>> {
    let Some(address) = LocalAddress::resolve(published).await else { return earlier };
    let why = match address.why_only_on_loopback(published, tcp, tcp).await {
        Some(why) => format!("its server {why}").into(),
        None if earlier.is_some() && address.refuses(tcp).await => earlier?,
        None => return None,
    };
    address.reached(&listeners::udp()).is_empty().then_some(why)
}
