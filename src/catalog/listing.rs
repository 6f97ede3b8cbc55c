//! Which instances of a service are listed, and which of them get calls. No interface decides that by itself.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use super::metadata::{has_id_space, id_space};
use tidings_core::membership::{MemberState, NodeId};
use tidings_core::records::{Instance, Key};
use tidings_core::view::{PackedEntry, Service, ServiceInstance, ViewReader};

/// An instance, with the catalog's decision about it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ListedInstance<'a> {
    pub(crate) one: &'a ServiceInstance,
    /// Whether callers should use the instance. Self-preservation may keep it, so it need not be healthy.
    pub(crate) gets_calls: bool,
}

impl ListedInstance<'_> {
    /// Whether the instance gets calls only because self-preservation keeps it.
    pub(crate) fn is_last_resort(&self) -> bool {
        self.gets_calls && !self.one.is_healthy()
    }

    /// Whether the instance gets calls, or its owner can still say why it gets none.
    pub(crate) fn is_accounted_for(&self) -> bool {
        self.gets_calls || owner_answers(self.one)
    }
}

impl Deref for ListedInstance<'_> {
    type Target = ServiceInstance;

    fn deref(&self) -> &ServiceInstance {
        self.one
    }
}

/// The instances of a service, the healthy ones first, without those that a later registration has replaced.
pub(crate) fn listed(service: &Arc<Service>) -> impl Iterator<Item = ListedInstance<'_>> {
    let latest = LatestCopies::of(service);
    let current = service.all().iter().filter(move |one| !latest.replaces(one));
    current.map(move |one| ListedInstance { one, gets_calls: gets_calls(service, one) })
}

/// Like [`listed`], but with the replaced instances too, which get no calls. This is for showing the view as it is.
pub(crate) fn with_replaced(service: &Arc<Service>) -> impl Iterator<Item = ListedInstance<'_>> {
    let latest = LatestCopies::of(service);
    let decide = move |one| ListedInstance { one, gets_calls: !latest.replaces(one) && gets_calls(service, one) };
    service.all().iter().map(decide)
}

/// The copies that a later registration at another member has replaced.
pub(crate) fn replaced(service: &Service) -> impl Iterator<Item = &ServiceInstance> {
    let latest = LatestCopies::of(service);
    service.all().iter().filter(move |one| latest.replaces(one))
}

/// Whether the instance stays the same one when its client registers it at another member. Other instances with equal
/// ids are separate.
pub(crate) fn has_cluster_wide_id(instance: &Instance) -> bool {
    id_space(instance).is_some()
}

/// Whether an instance of the service has a [cluster-wide id](has_cluster_wide_id). Decodes nothing.
pub(crate) fn may_have_copies(service: &Service) -> bool {
    service.packed().any(|one| has_id_space(&one.instance))
}

/// The services that have such an instance. Decodes nothing.
pub(crate) fn services_with(reader: &ViewReader, is_such: impl Fn(&PackedEntry) -> bool) -> Vec<Arc<Service>> {
    reader.services().into_iter().filter(|service| service.packed().any(&is_such)).collect()
}

/// The copies of an instance at all members; the one that counts is the first. Empty unless its id is cluster-wide.
pub(crate) fn copies<'s>(service: &'s Service, instance: &Instance) -> Vec<&'s ServiceInstance> {
    let Some(id) = ClusterWideId::of(instance) else { return Vec::new() };
    let same_id = service.all().iter().filter(|one| one.instance.id == instance.id);
    let mut copies: Vec<_> = same_id.filter(|one| ClusterWideId::of(&one.instance).as_ref() == Some(&id)).collect();
    copies.sort_by_key(|one| std::cmp::Reverse(CopyRank::of(one)));
    copies
}

/// Whether the owner of an instance answers, and its lease has not run out.
pub(crate) fn is_renewed(one: &ServiceInstance) -> bool {
    one.is_present && one.member.state == MemberState::Reachable && !has_lost_its_lease(&one.instance)
}

/// Whether the lease of an instance has run out.
pub(crate) fn has_lost_its_lease(instance: &Instance) -> bool {
    instance.meta.contains_key(Instance::LEASE_EXPIRED)
}

/// The library's rule, for the namespace and group of the instance: it is healthy, or it is kept and none is healthy.
fn gets_calls(service: &Arc<Service>, one: &ServiceInstance) -> bool {
    let is_its_part =
        |part: &&Arc<Service>| part.all().first().is_some_and(|other| scope(&other.instance) == scope(&one.instance));
    let part = if one.is_kept() { service.parts().iter().find(is_its_part) } else { None };
    part.unwrap_or(service).is_usable(one)
}

/// Whether the member of an instance answers, or has only just missed a probe.
pub(crate) fn owner_answers(one: &ServiceInstance) -> bool {
    one.is_present && matches!(one.member.state, MemberState::Reachable | MemberState::Suspect)
}

type NamespaceAndGroup<'a> = (Option<&'a str>, Option<&'a str>);

fn scope(instance: &Instance) -> NamespaceAndGroup<'_> {
    (instance.namespace.as_deref(), instance.group.as_deref())
}

/// What makes instances at different members copies of each other.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ClusterWideId<'a> {
    id: &'a Key,
    space: &'static str,
    scope: NamespaceAndGroup<'a>,
}

impl<'a> ClusterWideId<'a> {
    fn of(instance: &'a Instance) -> Option<Self> {
        Some(Self { space: id_space(instance)?, id: &instance.id, scope: scope(instance) })
    }
}

/// Of several copies, the one with the highest rank counts. The fields are compared in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct CopyRank {
    /// A copy whose owner or client is silent says nothing against one that is still renewed.
    is_renewed: bool,
    registered_at: u64,
    owner: NodeId,
}

impl CopyRank {
    fn of(one: &ServiceInstance) -> Self {
        Self { is_renewed: is_renewed(one), registered_at: one.instance.registered_at, owner: one.member.peer.id }
    }
}

/// The highest rank for each cluster-wide id of a service.
struct LatestCopies<'a>(BTreeMap<ClusterWideId<'a>, CopyRank>);

impl<'a> LatestCopies<'a> {
    fn of(service: &'a Service) -> Self {
        let mut latest = BTreeMap::new();
        for one in service.all() {
            if let Some(id) = ClusterWideId::of(&one.instance) {
                let rank = CopyRank::of(one);
                latest.entry(id).and_modify(|highest: &mut CopyRank| *highest = rank.max(*highest)).or_insert(rank);
            }
        }
        Self(latest)
    }

    fn replaces(&self, one: &'a ServiceInstance) -> bool {
        ClusterWideId::of(&one.instance)
            .is_some_and(|id| self.0.get(&id).is_some_and(|highest| *highest > CopyRank::of(one)))
    }
}
