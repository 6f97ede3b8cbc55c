//! Which instances clients of Eureka see, and which of them have changed lately.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::registration::DETAILS;
use crate::api::prometheus::is_expected;
use tidings_core::records::{Instance, Key};
use tidings_core::view::{Service, ServiceInstance};

/// How long a change is part of the delta, as in Eureka. A client that misses one has a wrong hash code, and fetches
/// everything.
const DELTA_KEPT: Duration = Duration::from_secs(180);

/// Maximum number of deleted instances in the delta.
const DELTA_DELETIONS_MAX: usize = 16_384;

/// What tells instances apart for clients of Eureka.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct ListingKey {
    service: Arc<str>,
    /// `None` for an instance of a Eureka client, which stays the same when it moves to another agent.
    member: Option<Arc<str>>,
    id: Key,
    scope: [Option<Arc<str>>; 2],
}

/// The instances that responses list. One whose lease has run out is gone, unless self-preservation keeps it in use.
pub(super) fn listed(services: &[Arc<Service>]) -> BTreeMap<ListingKey, ServiceInstance> {
    let is_expired = |one: &ServiceInstance| one.instance.meta.contains_key(Instance::LEASE_EXPIRED);
    let mut all: Vec<&ServiceInstance> = Vec::new();
    for part in services.iter().flat_map(Service::parts) {
        all.extend(
            part.all().iter().filter(|one| if is_expired(one) { part.is_usable(one) } else { is_expected(one) }),
        );
    }
    // After a client has moved, two agents have its instance for a while. The later one replaces the other.
    all.sort_by_key(|one| (!one.is_kept(), one.instance.registered_at));
    all.into_iter().map(|one| (key(one), one.clone())).collect()
}

fn key(one: &ServiceInstance) -> ListingKey {
    let instance = &one.instance;
    ListingKey {
        service: Arc::clone(&instance.service),
        member: (!instance.meta.contains_key(DETAILS)).then(|| Arc::clone(&one.member.name)),
        id: instance.id.clone(),
        scope: [instance.namespace.clone(), instance.group.clone()],
    }
}

/// The listing of the last request, and the recent changes. A change is noticed only at a request, which is early
/// enough: no client can have seen it before.
#[derive(Default)]
pub(super) struct EurekaListing {
    instances: BTreeMap<ListingKey, ServiceInstance>,
    changes: BTreeMap<ListingKey, ListingChange>,
}

#[derive(Clone)]
pub(super) struct ListingChange {
    pub(super) instance: ServiceInstance,
    /// `ADDED`, `MODIFIED` or `DELETED`.
    pub(super) action: &'static str,
    noticed_at: Instant,
}

impl EurekaListing {
    pub(super) fn update(&mut self, services: &[Arc<Service>], now: Instant) {
        self.changes.retain(|_, change| now - change.noticed_at < DELTA_KEPT);
        let mut before = std::mem::replace(&mut self.instances, listed(services));
        for (key, one) in &self.instances {
            let action = match before.remove(key) {
                Some(old) if old.instance == one.instance => continue,
                Some(_) => "MODIFIED",
                None => "ADDED",
            };
            self.changes.insert(key.clone(), ListingChange { instance: one.clone(), action, noticed_at: now });
        }
        for (key, instance) in before {
            self.changes.remove(&key);
            if self.changes.len() < self.instances.len() + DELTA_DELETIONS_MAX {
                self.changes.insert(key, ListingChange { instance, action: "DELETED", noticed_at: now });
            }
        }
    }

    pub(super) fn instances(&self) -> impl Iterator<Item = &ServiceInstance> {
        self.instances.values()
    }

    pub(super) fn changes(&self) -> impl Iterator<Item = &ListingChange> {
        self.changes.values()
    }
}

#[cfg(test)]
mod tests {
    use super::super::shape::tests::web;
    use super::*;
    use tidings::select::discovery::{Discovery as _, InMemory};

    #[test]
    fn the_delta_has_the_changes_of_three_minutes() {
        let (mut listing, start) = (EurekaListing::default(), Instant::now());
        let mut delta = |after_s, services: &[Arc<Service>]| {
            listing.update(services, start + Duration::from_secs(after_s));
            listing.changes().map(|change| change.action).collect::<Vec<_>>()
        };
        let [first, second] = [web(), web().with_weight(2)].map(|one| InMemory::of([one]).unwrap().reader().services());
        assert_eq!(delta(0, &first), ["ADDED"]);
        assert_eq!(delta(179, &first), ["ADDED"]);
        assert!(delta(180, &first).is_empty());
        assert_eq!(delta(190, &second), ["MODIFIED"]);
        assert_eq!(delta(200, &[]), ["DELETED"]);
    }
}
