//! Which instances clients of Eureka see, and which of them have changed lately.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::registration::{DETAILS, EurekaDetails};
use super::shape::status_word;
use tidings_agent_runtime::catalog::caller::CallerMachine;
use tidings_agent_runtime::catalog::changes::{ChangeCursor, Changes};
use tidings_agent_runtime::catalog::listing::{ListedInstance, has_lost_its_lease};
use tidings_agent_runtime::catalog::packed::{UnpackedCopy, unpack};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::Key;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{PackedEntry, Service, ServiceInstance, ViewReader};

/// How long a change is part of the delta, as in Eureka. A client that misses one has a wrong hash code, and fetches
/// everything.
const DELTA_KEPT: Duration = Duration::from_secs(180);

/// Of the time between two requests, at most this much counts towards [`DELTA_KEPT`]. If the agent has stood still, its
/// clients have yet to see the last changes. A hash code does not show that an instance has a new address.
const REQUEST_GAP_MAX: Duration = Duration::from_secs(60);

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

/// The instances that responses list. They are decoded in passing, one service at a time.
pub(super) fn listed(services: &[Arc<Service>]) -> impl Iterator<Item = ServiceInstance> {
    services.iter().flat_map(|service| shown(service).into_values()).map(|shown| shown.one)
}

/// The instances that a request by id finds. Weight 0 keeps an instance out of the lists only.
pub(super) fn found_by_id(services: &[Arc<Service>], id: &str) -> impl Iterator<Item = ServiceInstance> {
    let copies = services.iter().flat_map(|service| unpack(service, |one| may_have_id(one, id)));
    by_key(copies.filter(|copy| is_shown(&copy.listed()))).into_values().map(|shown| shown.one)
}

/// Unless a client of Eureka has chosen the id, it ends in the id that the instance has here.
pub(super) fn may_have_id(one: &PackedEntry, id: &str) -> bool {
    id.ends_with(one.instance.id().as_str()) || one.instance.has_meta(DETAILS)
}

struct EurekaCopy<'a> {
    one: ServiceInstance,
    packed: &'a PackedEntry,
}

fn shown(service: &Arc<Service>) -> BTreeMap<ListingKey, EurekaCopy<'_>> {
    by_key(unpack(service, |_| true).into_iter().filter(|copy| is_shown(&copy.listed()) && !copy.is_outweighed))
}

fn by_key<'a>(copies: impl Iterator<Item = UnpackedCopy<'a>>) -> BTreeMap<ListingKey, EurekaCopy<'a>> {
    let shown = copies.map(|copy| EurekaCopy { one: copy.listed().one.clone(), packed: copy.packed });
    shown.map(|shown| (key(&shown.one), shown)).collect_tree()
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
/// enough: no client can have seen it before. All instances stay packed.
#[derive(Default)]
pub(super) struct EurekaListing {
    cursor: ChangeCursor,
    by_service: BTreeMap<Arc<str>, ListedApplication>,
    len: usize,
    changes: BTreeMap<ListingKey, ListingChange>,
    asked_at: Option<Instant>,
    /// The time that has counted until the last request. The times of changes are readings of this clock.
    clock: Duration,
}

struct ListedApplication {
    snapshot: Arc<Service>,
    /// When the service became known, while that is part of the delta. Its first instances have no `ListingChange`,
    /// because the first request would need one for every instance.
    added_at: Option<Duration>,
    tallies: Box<[(InstanceClass, usize)]>,
}

/// What requests need to know of the instances that they do not list.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct InstanceClass {
    scope: [Option<Arc<str>>; 2],
    status: &'static str,
    /// The plain and the secure virtual addresses, with commas.
    vips: Arc<str>,
}

impl InstanceClass {
    fn of(key: &ListingKey, one: &ServiceInstance) -> Self {
        let stated = EurekaDetails::of(&one.instance).map(|details| format!("{},{}", details.vip, details.secure_vip));
        let vips = stated.map_or_else(|| Arc::clone(&key.service), Arc::from);
        Self { scope: key.scope.clone(), status: status_word(one), vips }
    }
}

#[derive(Clone)]
struct ListingChange {
    instance: PackedEntry,
    /// `ADDED`, `MODIFIED` or `DELETED`.
    action: &'static str,
    noticed_at: Duration,
}

impl EurekaListing {
    /// Takes over what has changed in the view since the last request.
    pub(super) fn follow(&mut self, changes: &Changes, reader: &ViewReader, caller: CallerMachine) {
        let services = changes.since(&mut self.cursor).snapshots(reader, self.by_service.keys());
        let services: Vec<_> = services.iter().map(|service| service.seen_from(caller).with_whole_weights()).collect();
        self.update(&services, Instant::now());
    }

    fn update(&mut self, services: &[Arc<Service>], at: Instant) {
        self.clock += self.asked_at.replace(at).map_or(Duration::ZERO, |before| (at - before).min(REQUEST_GAP_MAX));
        let now = self.clock;
        self.changes.retain(|_, change| now - change.noticed_at < DELTA_KEPT);
        for application in self.by_service.values_mut() {
            application.added_at.take_if(|at| now - *at >= DELTA_KEPT);
        }
        services.iter().for_each(|service| self.update_service(service, now));
    }

    fn update_service(&mut self, service: &Arc<Service>, now: Duration) {
        if self.by_service.get(service.name()).is_some_and(|known| Arc::ptr_eq(&known.snapshot, service)) {
            return;
        }
        let (known, after) = (self.by_service.remove(service.name()), shown(service));
        self.len += after.len();
        match &known {
            Some(known) => self.note_changes(shown(&known.snapshot), &after, now),
            None => after.keys().for_each(|key| drop(self.changes.remove(key))),
        }
        let mut tallies = BTreeMap::new();
        after.iter().for_each(|(key, new)| *tallies.entry(InstanceClass::of(key, &new.one)).or_default() += 1);
        if !after.is_empty() {
            let (added_at, tallies) = (known.map_or(Some(now), |known| known.added_at), tallies.into_iter().collect());
            let application = ListedApplication { snapshot: Arc::clone(service), added_at, tallies };
            self.by_service.insert(Arc::clone(service.name()), application);
        }
    }

    fn note_changes(
        &mut self,
        mut before: BTreeMap<ListingKey, EurekaCopy<'_>>,
        after: &BTreeMap<ListingKey, EurekaCopy<'_>>,
        noticed_at: Duration,
    ) {
        self.len -= before.len();
        for (key, new) in after {
            let action = match before.remove(key) {
                Some(old) if old.one.instance == new.one.instance => continue,
                Some(_) => "MODIFIED",
                None => "ADDED",
            };
            self.changes.insert(key.clone(), ListingChange { instance: new.packed.clone(), action, noticed_at });
        }
        for (key, old) in before {
            self.changes.remove(&key);
            if self.changes.len() < self.len + DELTA_DELETIONS_MAX {
                self.changes.insert(key, ListingChange { instance: old.packed.clone(), action: "DELETED", noticed_at });
            }
        }
    }

    /// The services in a scope. With a virtual address, only those that have it as a plain or a secure one.
    pub(super) fn services(&self, scope: &LookupScope, vip: Option<&str>) -> impl Iterator<Item = Arc<Service>> {
        let is_wanted = move |class: &InstanceClass| vip.is_none_or(|vip| has_vip(&class.vips, vip));
        let wanted = self.by_service.values().filter(move |one| one.tallies.iter().any(|(class, _)| is_wanted(class)));
        wanted.map(move |one| one.snapshot.within_or_empty(scope))
    }

    /// Statuses, each with a number of instances in the scope that have it.
    pub(super) fn statuses(&self, scope: &LookupScope) -> impl Iterator<Item = (&'static str, usize)> {
        let tallies = self.by_service.values().flat_map(|one| &one.tallies);
        tallies.filter(move |(class, _)| takes(scope, &class.scope)).map(|(class, count)| (class.status, *count))
    }

    /// The instances in a scope that have changed lately.
    pub(super) fn changes(&self, scope: &LookupScope) -> PackedDelta {
        let noted = self.changes.iter().filter(|(key, _)| takes(scope, &key.scope));
        let added = self.by_service.values().filter(|one| one.added_at.is_some());
        PackedDelta {
            noted: noted.map(|(key, change)| (key.clone(), change.clone())).collect_tree(),
            added: added.map(|one| one.snapshot.within_or_empty(scope)).collect(),
        }
    }
}

/// A delta that is not decoded yet. Other requests need not wait for that.
pub(super) struct PackedDelta {
    noted: BTreeMap<ListingKey, ListingChange>,
    added: Vec<Arc<Service>>,
}

impl PackedDelta {
    /// The instances, each with its action.
    pub(super) fn unpack(&self) -> Vec<(ServiceInstance, &'static str)> {
        let noted = self.noted.values().map(|change| (change.instance.unpack(), change.action));
        let added = self.added.iter().flat_map(shown).filter(|(key, _)| !self.noted.contains_key(key));
        noted.chain(added.map(|(_, shown)| (shown.one, "ADDED"))).collect()
    }
}

/// Whether a list with commas has this virtual address.
pub(super) fn has_vip(vips: &str, wanted: &str) -> bool {
    vips.split(',').any(|vip| vip.eq_ignore_ascii_case(wanted))
}

fn takes(scope: &LookupScope, [namespace, group]: &[Option<Arc<str>>; 2]) -> bool {
    scope.takes(namespace.as_deref(), group.as_deref())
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
            listing.changes(&LookupScope::all()).unpack().into_iter().map(|(_, action)| action).collect::<Vec<_>>()
        };
        let [first, second] = [web(), web().with_weight(2)].map(|one| InMemory::of([one]).unwrap().reader().services());
        for after_s in [0, 60, 120, 179] {
            assert_eq!(delta(after_s, &first), ["ADDED"]);
        }
        assert!(delta(180, &first).is_empty());
        assert_eq!(delta(190, &second), ["MODIFIED"]);
        assert_eq!(delta(200, &[Arc::new(Service::empty("web"))]), ["DELETED"]);
        assert_eq!(delta(210, &first), ["ADDED"]);
        assert_eq!(delta(220, &second), ["MODIFIED"]);
        for after_s in [1_000, 1_060] {
            assert_eq!(delta(after_s, &second), ["MODIFIED"], "the agent has stood still");
        }
        assert!(delta(1_120, &second).is_empty());
    }
}
