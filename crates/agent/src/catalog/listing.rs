//! Which instances of a service are listed, and which of them get calls. No interface decides that by itself.

use std::cmp::Ordering;
use std::ops::Deref;
use std::sync::Arc;

use tidings_core::membership::MemberState;
use tidings_core::records::{Instance, Key};
use tidings_core::view::{PackedEntry, Service, ServiceInstance, ViewReader};

/// An instance, with the catalog's decision about it.
#[derive(Clone, Copy, Debug)]
pub struct ListedInstance<'a> {
    pub one: &'a ServiceInstance,
    /// Whether callers should use the instance. Self-preservation may keep it, so it need not be healthy.
    pub gets_calls: bool,
}

impl ListedInstance<'_> {
    /// Whether the instance gets calls only because self-preservation keeps it.
    pub fn is_last_resort(&self) -> bool {
        self.gets_calls && !self.one.is_healthy()
    }

    /// Whether the instance gets calls, or its status says why it gets none.
    pub fn is_accounted_for(&self) -> bool {
        self.is_confirmed() && !self.one.is_out_of_reach()
    }

    /// Whether the instance gets calls, or its owner answers.
    pub fn is_confirmed(&self) -> bool {
        self.gets_calls || owner_answers(self.one)
    }
}

impl Deref for ListedInstance<'_> {
    type Target = ServiceInstance;

    fn deref(&self) -> &ServiceInstance {
        self.one
    }
}

/// The instances of a service, the healthy ones first.
pub fn listed(service: &Arc<Service>) -> impl Iterator<Item = ListedInstance<'_>> {
    service.all().iter().map(move |one| ListedInstance { one, gets_calls: gets_calls(service, one) })
}

/// The instances of a service that have this id. It takes no longer in a large service.
pub fn listed_with_id<'a>(service: &'a Arc<Service>, id: &Key) -> impl Iterator<Item = ListedInstance<'a>> {
    let lists = [service.healthy(), service.unhealthy()].into_iter();
    // No entry is equal, so the search ends before the first with this id.
    let order = move |one: &ServiceInstance| one.instance.id.cmp(id).then(Ordering::Greater);
    let found = lists.flat_map(move |list| list.from(order).take_while(move |one| one.instance.id == *id));
    found.map(move |one| ListedInstance { one, gets_calls: gets_calls(service, one) })
}

/// The services that have such an instance. Decodes nothing.
pub fn services_with(reader: &ViewReader, is_such: impl Fn(&PackedEntry) -> bool) -> Vec<Arc<Service>> {
    reader.services().into_iter().filter(|service| service.packed().any(&is_such)).collect()
}

/// Whether the lease of an instance has run out.
#[cfg(any(feature = "etcd", feature = "eureka", feature = "nacos", feature = "zookeeper"))]
pub fn has_lost_its_lease(instance: &Instance) -> bool {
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
