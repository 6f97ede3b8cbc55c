//! Which instances clients of Eureka see, and which of them have changed lately.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::registration::DETAILS;
use crate::catalog::changes::{ChangeCursor, Changes};
use crate::catalog::listing::{self, ListedInstance, has_lost_its_lease};
use tidings_core::records::Key;
use tidings_core::view::{Service, ServiceInstance, ViewReader};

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

/// The instances that responses list.
pub(super) fn listed(services: &[Arc<Service>]) -> BTreeMap<ListingKey, ServiceInstance> {
    let shown = services.iter().flat_map(listing::listed).filter(is_shown);
    shown.map(|listed| (key(listed.one), listed.one.clone())).collect()
}

/// Clients call every instance that is `UP`. So one that gets no calls is listed only if its own status says so. As in
/// Eureka, one whose lease has run out is gone.
fn is_shown(listed: &ListedInstance<'_>) -> bool {
    let says_why = !listed.instance.status.is_serving() && !has_lost_its_lease(&listed.instance);
    listed.gets_calls || (says_why && listed.is_accounted_for())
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
    cursor: ChangeCursor,
    by_service: BTreeMap<Arc<str>, BTreeMap<ListingKey, ServiceInstance>>,
    len: usize,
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
    /// Takes over what has changed in the view since the last request.
    pub(super) fn follow(&mut self, changes: &Changes, reader: &ViewReader) {
        let services = changes.since(&mut self.cursor).snapshots(reader, self.by_service.keys());
        self.update(&services, Instant::now());
    }

    fn update(&mut self, services: &[Arc<Service>], now: Instant) {
        self.changes.retain(|_, change| now - change.noticed_at < DELTA_KEPT);
        services.iter().for_each(|service| self.update_service(service, now));
    }

    fn update_service(&mut self, service: &Arc<Service>, now: Instant) {
        let mut before = self.by_service.remove(service.name()).unwrap_or_default();
        let after = listed(std::slice::from_ref(service));
        self.len = self.len - before.len() + after.len();
        for (key, one) in &after {
            let action = match before.remove(key) {
                Some(old) if old.instance == one.instance => continue,
                Some(_) => "MODIFIED",
                None => "ADDED",
            };
            self.changes.insert(key.clone(), ListingChange { instance: one.clone(), action, noticed_at: now });
        }
        for (key, instance) in before {
            self.changes.remove(&key);
            if self.changes.len() < self.len + DELTA_DELETIONS_MAX {
                self.changes.insert(key, ListingChange { instance, action: "DELETED", noticed_at: now });
            }
        }
        if !after.is_empty() {
            self.by_service.insert(Arc::clone(service.name()), after);
        }
    }

    pub(super) fn instances(&self) -> impl Iterator<Item = &ServiceInstance> {
        self.by_service.values().flat_map(BTreeMap::values)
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
        assert_eq!(delta(200, &[Arc::new(Service::empty("web"))]), ["DELETED"]);
    }
}
