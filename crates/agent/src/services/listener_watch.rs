//! Compares the instances of this agent with the listeners of its machine. That serves the [default
//! checks](super::port_watch), and finds the addresses that refuse connections because their server listens only on
//! loopback or IPv6. A check there would pass, and every caller would be refused.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::LocalServices;
use super::local_ports::{ListenersByPort, PAUSE_PER_WORK};
use super::port_watch::{PortWatch, try_ports};
use super::running::LocalServicesInner;
use crate::listeners::{self, Listener, LocalAddress};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Endpoint, Host};
use tidings_registrations::{DEFAULT_CHECK_EVERY, SERVICES_LOG};

/// How often the listeners are read while no registration and no level of a check changes.
const READ_EVERY: Duration = Duration::from_secs(5);

/// About the time that a refused connection costs.
const CONNECT_COST: Duration = Duration::from_micros(100);

/// Reading them costs milliseconds on a large machine, so changes that follow closely are handled together.
const READ_AGAIN_AFTER_MIN: Duration = Duration::from_millis(250);

impl LocalServices {
    /// From now on, the default checks run. And an instance gets no calls if its server has its port only on loopback
    /// or IPv6, for as long as its published address refuses connections. Only Linux shows the listeners.
    #[doc(hidden)]
    pub fn watch_listeners(&self) {
        let panics = self.registry().seam().panics().clone();
        tokio::spawn(panics.fatal("compares instances with listeners", watch(Arc::downgrade(&self.shared))));
    }
}

async fn watch(services: Weak<LocalServicesInner>) {
    let Some(mut changes) = services.upgrade().map(|shared| shared.signals.revision.subscribe()) else { return };
    let mut refusing = RefusingAddresses::default();
    let mut default_checks = PortWatch::default();
    while let Some(shared) = services.upgrade() {
        changes.mark_unchanged();
        let began = Instant::now();
        let (has_instances, ports) = shared.with(|writes| (writes.ids().next().is_some(), writes.watched_ports()));
        let has_default_checks = !ports.is_empty();
        let (mut work, mut is_in_doubt) = (Duration::ZERO, false);
        if has_instances || !refusing.0.is_empty() {
            let reader = Arc::clone(&shared);
            let Ok(listeners) = tokio::task::spawn_blocking(move || reader.read_listeners()).await else { return };
            let silent = default_checks.compare(&shared, ports, &listeners);
            work = began.elapsed() + CONNECT_COST * silent.len() as u32;
            try_ports(&shared, silent).await;
            is_in_doubt = refusing.update(&shared, &listeners.tcp).await;
            shared.with(|writes| writes.set_refusing_addresses(refusing.0.clone()));
        }
        drop(shared);
        let least = (work * PAUSE_PER_WORK).clamp(READ_AGAIN_AFTER_MIN, READ_EVERY);
        sleep(least).await;
        let pause = if is_in_doubt || has_default_checks { DEFAULT_CHECK_EVERY } else { READ_EVERY };
        if let Ok(Err(_)) = timeout(pause.saturating_sub(least), changes.changed()).await {
            return;
        }
    }
}

/// The stated addresses that refuse connections, each with the reason.
#[derive(Default)]
struct RefusingAddresses(BTreeMap<Endpoint, Arc<str>>);

impl RefusingAddresses {
    /// Returns whether any address had to be examined.
    async fn update(&mut self, shared: &LocalServicesInner, tcp: &ListenersByPort) -> bool {
        let mut before = std::mem::take(&mut self.0);
        let ports: BTreeSet<_> = tcp.restricted_ports().chain(before.keys().map(|address| address.port)).collect_tree();
        let examined = shared.with(|writes| writes.addresses_with_ports(&ports));
        for (stated, id) in &examined {
            let (published, tcp) = (stated.published_at(shared.registry.peer().addr.ip()), tcp.at(stated.port));
            if matches!(published.host, Host::Ip(ip) if tcp.iter().any(|one| one.covers((ip, stated.port).into()))) {
                continue;
            }
            let earlier = before.remove(stated);
            let Some(why) = why_refusing(&published.to_string(), tcp, earlier.clone()).await else { continue };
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
    let why = match address.why_restricted(published, tcp, tcp).await {
        Some(why) => format!("its server {why}").into(),
        None if earlier.is_some() && address.refuses(tcp).await => earlier?,
        None => return None,
    };
    address.reached(&listeners::udp()).is_empty().then_some(why)
}
