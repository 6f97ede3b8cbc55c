//! The services without a healthy instance. The view forgets a service with its last instance, so this remembers it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use tidings_core::collect::CollectTree as _;
use tidings_core::membership::NodeId;
use tidings_core::records::{InstanceStatus, Key, PackedInstance};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ViewReader};

/// How long a service counts as gone after its last instance has vanished.
const GONE_FOR: Duration = Duration::from_secs(3_600);

/// Maximum number of lost services that are remembered. A further one replaces the oldest.
const LOSSES_MAX: usize = 1_000;

/// A service in one namespace and group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ScopedServiceName {
    pub service: Arc<str>,
    pub namespace: Option<Arc<str>>,
    pub group: Option<Arc<str>>,
}

impl ScopedServiceName {
    fn new(service: &str, namespace: Option<&str>, group: Option<&str>) -> Self {
        Self { service: service.into(), namespace: namespace.map(Arc::from), group: group.map(Arc::from) }
    }

    pub fn of(instance: &PackedInstance) -> Self {
        Self::new(instance.service(), instance.namespace(), instance.group())
    }

    pub fn parts(&self) -> [Option<&str>; 3] {
        [Some(&self.service), self.namespace.as_deref(), self.group.as_deref()]
    }

    pub fn scope(&self) -> LookupScope {
        LookupScope::of(self.namespace.as_deref(), self.group.as_deref())
    }
}

#[derive(Debug)]
pub struct ServiceOutage {
    pub name: ScopedServiceName,
    /// The number of instances that are still listed.
    pub instances: usize,
    pub reason: Option<Arc<str>>,
}

#[derive(Default, Debug)]
pub struct ServiceOutages {
    expected: BTreeSet<Arc<str>>,
    losses: Mutex<BTreeMap<ScopedServiceName, ServiceLoss>>,
}

/// The latest failure of an instance whose service has no healthy one.
#[derive(Debug)]
struct ServiceLoss {
    owner: NodeId,
    id: Key,
    at: Instant,
    reason: Arc<str>,
}

impl ServiceOutages {
    /// `expected` names the services that must exist, in any namespace and group.
    pub fn new(expected: &[String]) -> Arc<Self> {
        let expected = expected.iter().map(|name| Arc::from(name.as_str())).collect_tree();
        Arc::new(Self { expected, losses: Mutex::default() })
    }

    /// An instance has failed, or has vanished after a failure, and its service has no healthy one.
    pub fn note_failure(&self, owner: NodeId, instance: &PackedInstance, reason: &str) {
        let loss = ServiceLoss { owner, id: instance.id().clone(), at: Instant::now(), reason: reason.into() };
        let mut losses = self.losses();
        losses.insert(ScopedServiceName::of(instance), loss);
        if losses.len() > LOSSES_MAX
            && let Some(oldest) = losses.iter().min_by_key(|(_, loss)| loss.at).map(|(name, _)| name.clone())
        {
            losses.remove(&oldest);
        }
    }

    /// An instance was taken out on purpose. The failure of another one still counts: it may be the successor.
    pub fn note_retirement(&self, owner: NodeId, instance: &PackedInstance) {
        let (name, mut losses) = (ScopedServiceName::of(instance), self.losses());
        if losses.get(&name).is_some_and(|loss| loss.owner == owner && loss.id == *instance.id()) {
            losses.remove(&name);
        }
    }

    pub fn note_recovery(&self, name: &ScopedServiceName) {
        self.losses().remove(name);
    }

    /// Whether a failure has left the service of this instance without a healthy one.
    pub fn has_seen_loss(&self, instance: &PackedInstance) -> bool {
        self.losses().contains_key(&ScopedServiceName::of(instance))
    }

    /// All services that get no calls, sorted by name, except those that are being drained.
    pub fn all(&self, reader: &ViewReader) -> Vec<ServiceOutage> {
        let mut all = self.gone(reader);
        for part in reader.services().iter().flat_map(Service::parts).filter(|part| !gets_calls(part)) {
            let name = ScopedServiceName::new(part.name(), part.namespace(), part.group());
            let reason = match part.healthy_len() {
                0 => self.losses().get(&name).map(|loss| Arc::clone(&loss.reason)),
                _ => Some(Arc::from("all healthy instances have the weight 0")),
            };
            let is_drained = part.packed().all(|one| is_draining(&one.instance));
            if !is_drained || reason.is_some() || self.expected.contains(part.name()) {
                all.push(ServiceOutage { name, instances: part.len(), reason });
            }
        }
        all.sort_by(|a, b| a.name.cmp(&b.name));
        all
    }

    /// The services without any instance that were lost lately, or that must exist.
    pub fn gone(&self, reader: &ViewReader) -> Vec<ServiceOutage> {
        let is_absent = |reader: &ViewReader, name: &str| reader.peek(name).is_none_or(|service| service.is_empty());
        let mut reasons = BTreeMap::new();
        for service in self.expected.iter().filter(|service| is_absent(reader, service)) {
            let reason = Arc::from("--expect-service names it, and no instance is registered");
            reasons.insert(ScopedServiceName::new(service, None, None), reason);
        }
        for (name, loss) in self.losses().iter().filter(|(_, loss)| loss.at.elapsed() < GONE_FOR) {
            if is_absent(&reader.scoped(name.scope()), &name.service) {
                reasons.insert(name.clone(), Arc::clone(&loss.reason));
            }
        }
        reasons.into_iter().map(|(name, reason)| ServiceOutage { name, instances: 0, reason: Some(reason) }).collect()
    }

    /// A panic of another thread leaves no half-made change, so a poisoned lock is used as it is.
    fn losses(&self) -> MutexGuard<'_, BTreeMap<ScopedServiceName, ServiceLoss>> {
        self.losses.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A service on the loopback of another machine gets calls there.
fn gets_calls(service: &Service) -> bool {
    service.packed().any(|one| one.is_healthy_somewhere() && one.instance.has_weight())
}

pub fn is_draining(instance: &PackedInstance) -> bool {
    instance.status_word() == InstanceStatus::Draining.as_str()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidings::select::discovery::{Discovery as _, InMemory};
    use tidings_test_support::members::web;

    #[tokio::test(start_paused = true)]
    async fn a_lost_service_is_gone_for_an_hour_and_an_expected_one_for_ever() {
        let (before, after) = (InMemory::new(), InMemory::new());
        before.register(web(80)).unwrap();
        let outages = ServiceOutages::new(&["db".to_owned()]);
        for one in before.reader().service("web").unwrap().packed() {
            outages.note_failure(one.member.peer.id, &one.instance, "it crashed");
        }
        let reader = after.reader().scoped(LookupScope::all());
        let gone = || outages.gone(&reader).iter().map(|one| one.name.service.to_string()).collect::<Vec<_>>();
        assert_eq!(gone(), ["db", "web"]);
        tokio::time::advance(GONE_FOR).await;
        assert_eq!(gone(), ["db"]);
    }
}
