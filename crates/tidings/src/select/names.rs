//! Instances from names: resolves a name at intervals, and registers each address as an instance. Use this for services
//! that do not take part in gossip, or as a fallback for gossip.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::SettingError;
use super::discovery::{Discovery, InMemory};
use crate::net::target::Target;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Instance, Key, check_name};
use tidings_core::view::ViewReader;

/// Time between two resolutions of a name.
pub const RESOLVE_EVERY: Duration = Duration::from_secs(10);

/// Maximum time for one resolution of a name.
pub const RESOLVE_TIME_MAX: Duration = Duration::from_secs(5);

/// The addresses of a name, as instances of a service. The name is resolved again at intervals until this is dropped.
///
/// If the name cannot be resolved, or has no address, its last addresses are kept. A name server that is down for a
/// while must not empty the list.
#[derive(Debug)]
pub struct ResolvedService {
    found: InMemory,
    failures: Arc<AtomicU64>,
    task: JoinHandle<()>,
}

impl ResolvedService {
    /// Follows a target such as `dns:payments.example:8080`, written as for [`join`](crate::Builder::join). It is
    /// resolved at once, and then every [`RESOLVE_EVERY`]. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// The name of the service or the target is invalid.
    pub fn follow(service: &str, target: &str) -> Result<Self, SettingError> {
        Self::follow_every(service, target, RESOLVE_EVERY)
    }

    /// Like [`follow`](Self::follow), but with this time between two resolutions.
    ///
    /// # Errors
    /// As for [`follow`](Self::follow).
    pub fn follow_every(service: &str, target: &str, every: Duration) -> Result<Self, SettingError> {
        check_name("service name", service)?;
        let target = target.parse::<Target>().map_err(|error| SettingError::Target(error.to_string()))?;
        if target.is_beyond_simulation() {
            return Err(SettingError::Target("srv:, file: and exec: cannot be simulated: name a host".to_owned()));
        }
        let found = InMemory::new();
        let failures = Arc::new(AtomicU64::new(0));
        let task = tokio::spawn(resolve(Arc::from(service), target, every, found.clone(), Arc::clone(&failures)));
        Ok(Self { found, failures, task })
    }

    /// How often the name could not be resolved, or had no address.
    pub fn failures(&self) -> u64 {
        self.failures.load(Relaxed)
    }
}

impl Drop for ResolvedService {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Discovery for ResolvedService {
    fn reader(&self) -> ViewReader {
        self.found.reader()
    }
}

async fn resolve(service: Arc<str>, target: Target, every: Duration, found: InMemory, failures: Arc<AtomicU64>) {
    let mut known = BTreeSet::new();
    loop {
        match timeout(RESOLVE_TIME_MAX, target.resolve()).await {
            Ok(Ok(addrs)) if !addrs.is_empty() => {
                apply_addresses(&service, &addrs.into_iter().collect_tree(), &mut known, &found);
            }
            Ok(Ok(_)) | Ok(Err(_)) | Err(_) => {
                failures.fetch_add(1, Relaxed);
                tracing::debug!(target: "tidings", %target, "the name has no address; its last addresses are kept");
            }
        }
        sleep(every).await;
    }
}

fn apply_addresses(service: &Arc<str>, now: &BTreeSet<SocketAddr>, known: &mut BTreeSet<SocketAddr>, found: &InMemory) {
    let id = |addr: &SocketAddr| Key::from(addr.to_string().as_str());
    for addr in now.difference(known) {
        let Ok(instance) = Instance::new(Arc::clone(service), *addr) else { continue };
        // This cannot fail, because the service's name was checked, and every address is valid.
        let _ = found.register(instance.with_id(id(addr).as_str()));
    }
    for addr in known.difference(now) {
        found.withdraw(&id(addr));
    }
    known.clone_from(now);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::fixture::{eventually, poll};

    /// Waits until the healthy instances have exactly these addresses.
    async fn until(names: &ResolvedService, expected: &[&str]) {
        let offered = || -> Vec<String> {
            let Ok(web) = names.reader().lookup("web") else { return Vec::new() };
            web.healthy().iter().map(|o| o.instance.address.to_string()).collect()
        };
        poll(async || (offered() == expected).then_some(()).ok_or(format!("{:?}, not {expected:?}", offered()))).await;
    }

    #[tokio::test]
    async fn the_addresses_of_a_name_follow_it_and_outlive_its_absence() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let path = dir.path().join("list");
        std::fs::write(&path, "127.0.0.1:80\n127.0.0.1:81\n").expect("it is written");
        let target = format!("file:{}", path.display());
        let names = ResolvedService::follow_every("web", &target, Duration::from_millis(1)).expect("a valid name");
        until(&names, &["127.0.0.1:80", "127.0.0.1:81"]).await;
        std::fs::write(dir.path().join("new"), "127.0.0.1:81\n127.0.0.1:82\n").expect("it is written");
        std::fs::rename(dir.path().join("new"), &path).expect("it is replaced");
        until(&names, &["127.0.0.1:81", "127.0.0.1:82"]).await;
        std::fs::remove_file(&path).expect("it is there");
        let failures = names.failures();
        eventually("the file is missed", async || names.failures() > failures).await;
        until(&names, &["127.0.0.1:81", "127.0.0.1:82"]).await;
        assert!(ResolvedService::follow("", "127.0.0.1:1").is_err());
    }
}
