//! Resolves the host names of instances, for proxies that refuse a whole file if they cannot resolve one name in it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, ToSocketAddrs as _};
use std::time::Duration;

use tidings_core::collect::CollectTree as _;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, timeout_at};

use tidings_agent_runtime::v2::ViewJson;

/// The addresses of each host name.
pub(super) type ResolvedHosts = BTreeMap<String, BTreeSet<IpAddr>>;

/// Minimum time between two lookups of a name.
const LOOKUP_EVERY: Duration = Duration::from_secs(30);

/// How long a file waits for a new name. glibc asks its second name server after 5 s.
const FIRST_WAIT_MAX: Duration = Duration::from_secs(6);

/// How long a file waits for a name that was looked up before. A later answer counts for the next file.
const REFRESH_WAIT_MAX: Duration = Duration::from_millis(100);

/// Remembers the addresses of host names. A name keeps them if a lookup fails, so that a fault of DNS empties no file.
#[derive(Default)]
pub(super) struct HostResolver {
    names: BTreeMap<String, NameLookup>,
}

impl HostResolver {
    /// Returns the addresses of all host names in the view. The lookups run side by side.
    pub(super) async fn resolve(&mut self, view: &ViewJson) -> ResolvedHosts {
        let hosts = view.instances.iter().map(|instance| instance.record.address.host.to_string());
        let names: BTreeSet<String> = hosts.filter(|host| host.parse::<IpAddr>().is_err()).collect_tree();
        self.names.retain(|name, _| names.contains(name));
        for name in names {
            self.names.entry(name.clone()).or_default().start_if_due(name);
        }
        for lookup in self.names.values_mut() {
            lookup.wait().await;
        }
        self.names.iter().map(|(name, lookup)| (name.clone(), lookup.addresses.clone())).collect_tree()
    }
}

#[derive(Default)]
struct NameLookup {
    addresses: BTreeSet<IpAddr>,
    started: Option<Instant>,
    /// The lookup, and the time until which a file waits for it.
    running: Option<(JoinHandle<BTreeSet<IpAddr>>, Instant)>,
}

impl NameLookup {
    fn start_if_due(&mut self, name: String) {
        let now = Instant::now();
        if self.running.is_some() || self.started.is_some_and(|started| now < started + LOOKUP_EVERY) {
            return;
        }
        let wait = if self.started.replace(now).is_none() { FIRST_WAIT_MAX } else { REFRESH_WAIT_MAX };
        let look_up = move || (name, 0).to_socket_addrs().into_iter().flatten().map(|found| found.ip()).collect_tree();
        self.running = Some((spawn_blocking(look_up), now + wait));
    }

    async fn wait(&mut self) {
        let Some((task, deadline)) = &mut self.running else { return };
        let Ok(ended) = timeout_at(*deadline, task).await else { return };
        self.running = None;
        if let Some(found) = ended.ok().filter(|found| !found.is_empty()) {
            self.addresses = found;
        }
    }
}
