//! The instances that a queried name stands for. Those of large services are kept, and follow each change of the
//! service, so that the cost of a response follows its size.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use super::draw_list::{DrawList, RecordKind, WeightedInstance};
use super::zone_ranks::ZoneRanks;
use crate::catalog::listing::{ListedInstance, listed};
use crate::formats::consul_original::ConsulOriginal;
use tidings_core::ledger::metadata::zone_of_instance;
use tidings_core::membership::MemberState;
use tidings_core::records::InstanceStatus;
use tidings_core::view::calls::has_kept;
use tidings_core::view::scope::{LookupRegion, LookupScope};
use tidings_core::view::{Service, ServiceInstance};

/// For fewer instances, a selection is made about as fast as it is found.
const CACHED_FROM_INSTANCES: usize = 8;

/// Maximum number of instances in the services of all cached selections. When as many have been cached, the cache is
/// emptied. A larger service is cached alone.
const CACHED_INSTANCES_MAX: usize = 65_536;

/// After more changes than this, a selection is made anew. Each change moves a part of its lists.
const FOLLOWED_CHANGES_MAX: usize = 256;

/// What a selection depends on.
pub(super) struct SelectionRequest<'a> {
    pub(super) services: &'a [Arc<Service>],
    /// Whether `services` are as another machine sees them, and differ from the view's.
    pub(super) is_for_other_machine: bool,
    pub(super) region: &'a LookupRegion,
    pub(super) tag: Option<&'a str>,
    pub(super) namespace: Option<&'a str>,
    pub(super) only_passing: bool,
    /// The ranks of zones by distance; `None` if distance does not matter.
    pub(super) near: Option<Arc<ZoneRanks>>,
}

impl SelectionRequest<'_> {
    /// Gives the entry for an instance; `None` if the request is not about it.
    fn selector(&self) -> impl Fn(ListedInstance<'_>) -> Option<WeightedInstance> {
        let Self { tag, namespace, only_passing, ref near, .. } = *self;
        let (of_group, ungrouped) = (LookupScope::of(namespace, tag), LookupScope::of(namespace, None));
        move |listed| {
            let instance = &listed.instance;
            // In a query, the name of a group stands in the place of a tag. Instances in a group are not found by their
            // own tags, so that groups stay separate.
            let has_tag =
                |tag: &str| ConsulOriginal::of(instance).tags(instance).iter().any(|own| own.eq_ignore_ascii_case(tag));
            let is_asked_for = of_group.takes_in_any_case(instance)
                || (ungrouped.takes_in_any_case(instance) && tag.is_some_and(has_tag));
            let gets_calls = listed.gets_calls && (!only_passing || instance.status == InstanceStatus::Passing);
            let is_stale_import = || instance.origin.as_ref().is_some_and(|one| one.stale_since.is_some());
            (is_asked_for && (gets_calls || is_draining(listed.one))).then(|| WeightedInstance {
                offered: listed.one.clone(),
                weight: if gets_calls { instance.weight } else { 0 },
                rank: near.as_ref().map_or(0, |near| near.rank(zone_of_instance(instance, &listed.member))),
                is_stale: gets_calls && (listed.is_last_resort() || is_stale_import()),
            })
        }
    }
}

/// The instances that get calls, and the draining ones.
#[derive(Clone, Default)]
pub(super) struct InstanceSelection {
    /// Sorted by their identities.
    all: Vec<Arc<WeightedInstance>>,
    /// How many instances have each weight.
    weights: BTreeMap<Reverse<u32>, usize>,
    stale: usize,
    /// Each is made when a query first needs it.
    lists: [OnceLock<DrawList>; RecordKind::COUNT],
}

impl InstanceSelection {
    pub(super) fn first(&self) -> Option<&WeightedInstance> {
        self.all.first().map(|one| &**one)
    }

    fn new(request: &SelectionRequest<'_>) -> Self {
        let mut selection = Self::default();
        for one in request.services.iter().flat_map(listed).filter_map(request.selector()) {
            selection.count(&one);
            selection.all.push(Arc::new(one));
        }
        selection.all.sort_unstable_by_key(|one| one.identity());
        selection
    }

    pub(super) fn highest_weight(&self) -> u32 {
        self.weights.first_key_value().map_or(0, |(weight, _)| weight.0)
    }

    /// Whether these are the last known good instances, because no healthy one is left, or stale imports.
    pub(super) const fn is_stale(&self) -> bool {
        self.stale > 0
    }

    /// One instance for each record of this kind, sorted by rank.
    pub(super) fn list(&self, kind: RecordKind) -> &[Arc<WeightedInstance>] {
        self.lists[kind as usize].get_or_init(|| DrawList::new(kind, &self.all)).listed()
    }

    fn count(&mut self, one: &WeightedInstance) {
        *self.weights.entry(Reverse(one.weight)).or_default() += 1;
        self.stale += usize::from(one.is_stale);
    }

    fn add(&mut self, one: WeightedInstance) {
        self.count(&one);
        let one = Arc::new(one);
        self.lists.iter_mut().filter_map(OnceLock::get_mut).for_each(|list| list.add(&one));
        self.all.insert(self.all.partition_point(|other| other.identity() < one.identity()), one);
    }

    fn remove(&mut self, one: &WeightedInstance) {
        let Ok(at) = self.all.binary_search_by_key(&one.identity(), |other| other.identity()) else { return };
        let one = self.all.remove(at);
        self.lists.iter_mut().filter_map(OnceLock::get_mut).for_each(|list| list.remove(&one));
        self.stale -= usize::from(one.is_stale);
        let count = self.weights.get_mut(&Reverse(one.weight)).expect("it was counted");
        *count -= 1;
        if *count == 0 {
            self.weights.remove(&Reverse(one.weight));
        }
    }
}

/// Whether an instance is draining: it should get no new calls, but still finishes those in progress.
fn is_draining(offered: &ServiceInstance) -> bool {
    offered.is_present
        && !offered.is_out_of_reach()
        && offered.instance.status == InstanceStatus::Draining
        && offered.member.state == MemberState::Reachable
}

/// The latest selection for each name of a large service.
#[derive(Default)]
pub(super) struct SelectionCache(Mutex<CachedSelections>);

#[derive(Default)]
struct CachedSelections {
    /// Each with the most instances that it has had. A selection is changed under its own lock.
    by_name: BTreeMap<SelectionName, (usize, Arc<Mutex<CachedSelection>>)>,
    instances: usize,
}

/// The region, the service, the tag, the namespace, and whether it is for other machines.
type SelectionName = (LookupRegion, Arc<str>, Option<Box<str>>, Option<Box<str>>, bool);

#[derive(Default)]
struct CachedSelection {
    services: Vec<Arc<Service>>,
    near: Option<Arc<ZoneRanks>>,
    selection: Arc<InstanceSelection>,
}

impl CachedSelection {
    fn update(&mut self, request: SelectionRequest<'_>) {
        let has_same_ranks = self.near.as_ref().map(Arc::as_ptr) == request.near.as_ref().map(Arc::as_ptr);
        if has_same_ranks && self.services.iter().map(Arc::as_ptr).eq(request.services.iter().map(Arc::as_ptr)) {
            return;
        }
        match differences(&self.services, request.services).filter(|_| has_same_ranks) {
            Some([removed, added]) => {
                let (selection, select) = (Arc::make_mut(&mut self.selection), request.selector());
                removed.into_iter().filter_map(&select).for_each(|one| selection.remove(&one));
                added.into_iter().filter_map(&select).for_each(|one| selection.add(one));
            }
            None => self.selection = Arc::new(InstanceSelection::new(&request)),
        }
        (self.services, self.near) = (request.services.to_vec(), request.near);
    }
}

/// The instances that only the earlier snapshots have, and those that only the later ones have. `None` if they are too
/// many, or if instances are kept: one change then decides about the calls of all.
fn differences<'s>(before: &'s [Arc<Service>], after: &'s [Arc<Service>]) -> Option<[Vec<ListedInstance<'s>>; 2]> {
    if before.len() != after.len() || before.iter().chain(after).any(has_kept) {
        return None;
    }
    let identity = |one: &ServiceInstance| {
        (Arc::as_ptr(&one.instance), Arc::as_ptr(&one.member), one.is_present, one.is_out_of_reach())
    };
    let [old, new] = [(before, after), (after, before)].map(|(own, other)| {
        let unshared = own.iter().zip(other).flat_map(|(own, other)| {
            own.healthy().unshared_with(other.healthy()).chain(own.unhealthy().unshared_with(other.unhealthy()))
        });
        let mut unshared: Vec<_> = unshared.collect();
        unshared.sort_unstable_by_key(|one| identity(one));
        unshared
    });
    let only = [(&old, &new), (&new, &old)].map(|(own, other)| {
        let only = own.iter().filter(|one| other.binary_search_by_key(&identity(one), |one| identity(one)).is_err());
        only.map(|one| ListedInstance { one, gets_calls: one.is_healthy() }).collect::<Vec<_>>()
    });
    only.iter().all(|list| list.len() <= FOLLOWED_CHANGES_MAX).then_some(only)
}

impl CachedSelections {
    fn entry(&mut self, name: SelectionName, instances: usize) -> Arc<Mutex<CachedSelection>> {
        let (counted, cached) = self.by_name.remove(&name).unwrap_or_default();
        let most = counted.max(instances);
        self.instances += most - counted;
        if self.instances > CACHED_INSTANCES_MAX {
            *self = Self { by_name: BTreeMap::new(), instances: most };
        }
        self.by_name.insert(name, (most, Arc::clone(&cached)));
        cached
    }
}

impl SelectionCache {
    pub(super) fn select(&self, request: SelectionRequest<'_>) -> Arc<InstanceSelection> {
        let instances: usize = request.services.iter().map(|service| service.len()).sum();
        if instances < CACHED_FROM_INSTANCES {
            return Arc::new(InstanceSelection::new(&request));
        }
        let name = (
            request.region.clone(),
            Arc::clone(request.services[0].name()),
            request.tag.map(Box::from),
            request.namespace.map(Box::from),
            request.is_for_other_machine,
        );
        let cached = lock(&self.0).entry(name, instances);
        let mut cached = lock(&cached);
        cached.update(request);
        Arc::clone(&cached.selection)
    }
}

/// A panic of another thread leaves no half-made change, so a poisoned lock is used as it is.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use tidings_core::effect::{Event, GoneReason};
    use tidings_core::membership::{Generation, Member, NodeId, Peer};
    use tidings_core::records::Instance;
    use tidings_core::view::View;

    fn member(id: u64, state: MemberState) -> Arc<Member> {
        let peer = Peer { id: NodeId(id), addr: ([10, 0, 0, 1], 1).into(), generation: Generation::first(1), nonce: 1 };
        Arc::new(Member::new(peer, format!("m{id}")).with_state(state))
    }

    /// Many instances share a host, and some a port too.
    fn instance(number: u16, weight: u32) -> Instance {
        let address = SocketAddr::from(([10, 0, 0, (number % 40) as u8], 1 + number % 3));
        Instance::new("web", address).unwrap().with_id(&format!("i{number}")).with_weight(weight)
    }

    fn up(number: u16, instance: Instance) -> Event {
        Event::ServiceUp { owner: NodeId(u64::from(number % 4)), instance: Arc::new(instance) }
    }

    fn view(instances: u16) -> View {
        let mut view = View::new();
        (0..4).for_each(|id| view.apply(&Event::MemberUp(member(id, MemberState::Reachable))));
        (0..instances).for_each(|number| view.apply(&up(number, instance(number, 1))));
        view
    }

    fn request(services: &[Arc<Service>]) -> SelectionRequest<'_> {
        SelectionRequest {
            is_for_other_machine: false,
            services,
            region: &LookupRegion::Home,
            tag: None,
            namespace: None,
            only_passing: false,
            near: None,
        }
    }

    fn shown(selection: &InstanceSelection) -> String {
        let lists = [RecordKind::Ipv4, RecordKind::Srv, RecordKind::Text]
            .map(|kind| selection.list(kind).iter().map(|one| (one.identity(), one.weight)).collect::<Vec<_>>());
        format!("{:?}", (lists, selection.highest_weight(), selection.is_stale()))
    }

    fn any_event() -> impl Strategy<Value = Event> {
        (0..12, 0..200_u16, 0..4_u32).prop_map(|(kind, number, weight)| {
            let (owner, instance) = (u64::from(number % 4), instance(number, weight));
            match kind {
                0 => Event::MemberChanged(member(owner, MemberState::Unreachable)),
                1 | 2 => Event::MemberChanged(member(owner, MemberState::Reachable)),
                3 => up(number, instance.with_status(InstanceStatus::Draining)),
                4 => up(number, instance.with_status(InstanceStatus::Critical)),
                5 => Event::ServiceDown {
                    owner: NodeId(owner),
                    instance: instance.into(),
                    reason: GoneReason::Withdrawn,
                },
                _ => up(number, instance),
            }
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(85), cases: 32, ..ProptestConfig::default() })]

        #[test]
        fn a_selection_that_follows_changes_equals_a_new_one(changes in vec(vec(any_event(), 0..4), 1..20)) {
            let (cache, mut view) = (SelectionCache::default(), view(150));
            for events in changes {
                events.iter().for_each(|event| view.apply(event));
                view.publish();
                let services = [view.reader().service("web").unwrap()];
                let new = InstanceSelection::new(&request(&services));
                prop_assert_eq!(shown(&cache.select(request(&services))), shown(&new));
            }
        }
    }

    #[test]
    fn one_change_replaces_one_entry_of_a_selection() {
        let (cache, mut view) = (SelectionCache::default(), view(2_000));
        let mut entries = |weight| {
            view.apply(&up(7, instance(7, weight)));
            view.publish();
            cache.select(request(&[view.reader().service("web").unwrap()])).all.clone()
        };
        let (before, after) = (entries(2), entries(3));
        assert_eq!(after.iter().filter(|one| !before.iter().any(|old| Arc::ptr_eq(old, one))).count(), 1);
    }
}
