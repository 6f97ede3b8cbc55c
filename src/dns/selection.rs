//! The instances that a queried name stands for. Those of large services are kept until the service changes, so that
//! the cost of a response follows its size.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use super::zone_ranks::ZoneRanks;
use crate::catalog::listing::listed;
use crate::formats::consul_original::ConsulOriginal;
use tidings_core::membership::MemberState;
use tidings_core::records::{Host, InstanceStatus};
use tidings_core::view::scope::{LookupRegion, LookupScope};
use tidings_core::view::{Service, ServiceInstance};

/// For fewer instances, a selection is made about as fast as it is found.
const CACHED_FROM_INSTANCES: usize = 8;

/// Maximum number of instances in the services of all cached selections. When as many have been cached, the cache is
/// emptied. A larger service is cached alone.
const CACHED_INSTANCES_MAX: usize = 65_536;

/// What a selection depends on.
pub(super) struct SelectionRequest<'a> {
    pub(super) services: &'a [Arc<Service>],
    pub(super) region: &'a LookupRegion,
    pub(super) tag: Option<&'a str>,
    pub(super) namespace: Option<&'a str>,
    pub(super) only_passing: bool,
    /// The ranks of zones by distance; `None` if distance does not matter.
    pub(super) near: Option<Arc<ZoneRanks>>,
}

/// The instances that get calls, and the draining ones. Every list is sorted by rank.
pub(super) struct InstanceSelection {
    pub(super) all: Vec<Ranked<WeightedInstance>>,
    pub(super) highest_weight: u32,
    /// Whether these are the last known good instances, because no healthy one is left, or stale imports.
    pub(super) is_stale: bool,
    hosts: OnceLock<SelectedHosts>,
    places: OnceLock<Vec<Ranked<usize>>>,
}

/// An entry with the rank of its zone by distance: 0 is nearest. Always 0 if distance does not matter.
pub(super) type Ranked<T> = (u16, T);

pub(super) struct WeightedInstance {
    pub(super) offered: ServiceInstance,
    /// 0 for a draining instance.
    pub(super) weight: u32,
}

/// The hosts of the instances that have a weight.
#[derive(Default)]
pub(super) struct SelectedHosts {
    pub(super) v4: Vec<Ranked<IpAddr>>,
    pub(super) v6: Vec<Ranked<IpAddr>>,
    pub(super) names: Vec<Ranked<Box<str>>>,
}

impl InstanceSelection {
    fn new(request: &SelectionRequest<'_>) -> Self {
        let SelectionRequest { services, tag, namespace, only_passing, ref near, .. } = *request;
        let (of_group, ungrouped) = (LookupScope::of(namespace, tag), LookupScope::of(namespace, None));
        // In a query, the name of a group stands in the place of a tag. Instances in a group are not found by their own
        // tags, so that groups stay separate.
        let is_asked_for = |offered: &ServiceInstance| {
            let instance = &offered.instance;
            let has_tag =
                |tag: &str| ConsulOriginal::of(instance).tags(instance).iter().any(|own| own.eq_ignore_ascii_case(tag));
            of_group.takes_in_any_case(instance) || (ungrouped.takes_in_any_case(instance) && tag.is_some_and(has_tag))
        };
        let mut all = Vec::new();
        let mut is_stale = false;
        for listed in services.iter().flat_map(listed).filter(|listed| is_asked_for(listed.one)) {
            let weight = if listed.gets_calls && (!only_passing || listed.instance.status == InstanceStatus::Passing) {
                is_stale |= listed.is_last_resort()
                    || listed.instance.origin.as_ref().is_some_and(|one| one.stale_since.is_some());
                listed.instance.weight
            } else if is_draining(listed.one) {
                0
            } else {
                continue;
            };
            let zone = listed.instance.zone.as_ref().unwrap_or(&listed.member.zone);
            let rank = near.as_ref().map_or(0, |near| near.rank(zone));
            all.push((rank, WeightedInstance { offered: listed.one.clone(), weight }));
        }
        all.sort_by_key(|(rank, _)| *rank);
        let highest_weight = all.iter().map(|(_, one)| one.weight).max().unwrap_or(0);
        Self { all, highest_weight, is_stale, hosts: OnceLock::new(), places: OnceLock::new() }
    }

    /// An address with instances in several zones is listed once, with the rank of the nearest of them.
    pub(super) fn hosts(&self) -> &SelectedHosts {
        self.hosts.get_or_init(|| {
            let mut hosts = SelectedHosts::default();
            for (rank, one) in self.all.iter().filter(|(_, one)| one.weight > 0) {
                match one.host() {
                    InstanceHost::Ip(ip) if ip.is_ipv4() => hosts.v4.push((*rank, ip)),
                    InstanceHost::Ip(ip) => hosts.v6.push((*rank, ip)),
                    InstanceHost::Name(name) => hosts.names.push((*rank, name.into())),
                }
            }
            for ips in [&mut hosts.v4, &mut hosts.v6] {
                ips.sort_unstable_by_key(|&(rank, ip)| (ip, rank));
                ips.dedup_by_key(|(_, ip)| *ip);
                ips.sort_unstable();
            }
            hosts
        })
    }

    /// The positions in `all` of the instances with a port. Instances with the same address and port are one program
    /// that was registered twice, and the highest weight counts.
    pub(super) fn places(&self) -> &[Ranked<usize>] {
        self.places.get_or_init(|| {
            let place = |at: usize| (self.all[at].1.host(), self.all[at].1.offered.instance.address.port);
            let mut places: Vec<_> = (0..self.all.len()).map(|at| (self.all[at].0, at)).collect();
            places.retain(|&(_, at)| place(at).1 != 0);
            places.sort_unstable_by_key(|&(_, at)| (place(at), std::cmp::Reverse(self.all[at].1.weight)));
            places.dedup_by_key(|(_, at)| place(*at));
            places.sort_unstable();
            places
        })
    }
}

/// Where clients reach an instance: at an IP address, or at a host name that they must resolve.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum InstanceHost<'a> {
    Ip(IpAddr),
    Name(&'a str),
}

impl WeightedInstance {
    pub(super) fn host(&self) -> InstanceHost<'_> {
        match &self.offered.instance.address.host {
            // An unspecified address means that the instance listens on all addresses of its member's host.
            Host::Ip(ip) if ip.is_unspecified() => InstanceHost::Ip(self.offered.member.peer.addr.ip().to_canonical()),
            Host::Ip(ip) => InstanceHost::Ip(ip.to_canonical()),
            Host::Name(name) => InstanceHost::Name(name),
        }
    }
}

/// Whether an instance is draining: it should get no new calls, but still finishes those in progress.
fn is_draining(offered: &ServiceInstance) -> bool {
    offered.is_present
        && offered.instance.status == InstanceStatus::Draining
        && offered.member.state == MemberState::Reachable
}

/// The latest selection for each name of a large service.
#[derive(Default)]
pub(super) struct SelectionCache(Mutex<CachedSelections>);

#[derive(Default)]
struct CachedSelections {
    by_name: BTreeMap<SelectionName, CachedSelection>,
    instances: usize,
}

/// The region, the service, the tag and the namespace.
type SelectionName = (LookupRegion, Arc<str>, Option<Box<str>>, Option<Box<str>>);

struct CachedSelection {
    services: Vec<Arc<Service>>,
    near: Option<Arc<ZoneRanks>>,
    selection: Arc<InstanceSelection>,
}

impl CachedSelection {
    fn is_for(&self, request: &SelectionRequest<'_>) -> bool {
        self.near.as_ref().map(Arc::as_ptr) == request.near.as_ref().map(Arc::as_ptr)
            && self.services.iter().map(Arc::as_ptr).eq(request.services.iter().map(Arc::as_ptr))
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
        );
        if let Some(cached) = self.lock().by_name.get(&name).filter(|cached| cached.is_for(&request)) {
            return Arc::clone(&cached.selection);
        }
        let selection = Arc::new(InstanceSelection::new(&request));
        let mut cache = self.lock();
        if cache.instances + instances > CACHED_INSTANCES_MAX {
            *cache = CachedSelections::default();
        }
        cache.instances += instances;
        let services = request.services.to_vec();
        cache.by_name.insert(name, CachedSelection { services, near: request.near, selection: Arc::clone(&selection) });
        selection
    }

    /// A panic of another thread leaves no half-made change, so a poisoned lock is used as it is.
    fn lock(&self) -> MutexGuard<'_, CachedSelections> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
