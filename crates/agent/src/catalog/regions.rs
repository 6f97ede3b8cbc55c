//! Which region a question is about. Every interface asks here, so that they all follow one rule.

use std::hash::{Hash as _, Hasher as _};
use std::sync::Arc;

use xxhash_rust::xxh3::Xxh3Default;

use tidings_core::sources::SourceKind;
use tidings_core::view::scope::{LookupRegion, LookupScope};
use tidings_core::view::{Service, ServiceInstance, ViewReader};

/// Why the instances of a region are not known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UnknownRegion {
    /// No member imports it.
    NoGateway,
    /// Its gateways have not reached it yet.
    NoSnapshot,
}

/// The region with this name, in any case. `own` is the name of the agent's own.
pub fn region_named(reader: &ViewReader, own: &str, name: &str) -> Result<LookupRegion, UnknownRegion> {
    if name.eq_ignore_ascii_case(own) {
        return Ok(LookupRegion::Home);
    }
    let sources = reader.sources();
    let source = sources.iter().find(|one| one.kind == SourceKind::Region && one.name.eq_ignore_ascii_case(name));
    match source {
        None => Err(UnknownRegion::NoGateway),
        Some(source) if source.is_known => Ok(LookupRegion::Named(Arc::clone(&source.name))),
        Some(_) => Err(UnknownRegion::NoSnapshot),
    }
}

/// The other regions whose instances are known: those of the failover order first, and then the others by name.
pub fn other_regions(reader: &ViewReader) -> Vec<Arc<str>> {
    let (order, sources) = (reader.failover_order(), reader.sources());
    let others = sources.iter().map(|source| &source.name).filter(|name| !order.contains(name));
    order.iter().chain(others).filter(|name| reader.knows_region(name)).cloned().collect()
}

/// The region that an instance is in; `None` for this agent's own.
pub fn region_of(one: &ServiceInstance) -> Option<&Arc<str>> {
    one.instance.origin.as_ref().filter(|origin| origin.kind == SourceKind::Region).map(|origin| &origin.source)
}

/// The service in each region that can get its calls: first where failover sends them now, and then in the order.
pub fn by_priority(reader: &ViewReader, scope: &LookupScope, name: &str) -> Vec<Arc<Service>> {
    let abroad = reader.failover_order().iter().cloned().map(LookupRegion::Named);
    let regions = [LookupRegion::Failover, LookupRegion::Home].into_iter().chain(abroad);
    let count = if reader.failover_order().is_empty() { 1 } else { usize::MAX };
    let mut services = Vec::<Arc<Service>>::new();
    for service in regions.take(count).filter_map(|region| reader.scoped(scope.clone().in_region(region)).service(name))
    {
        let region = |service: &Service| service.all().first().and_then(region_of).cloned();
        if services.iter().all(|earlier| region(earlier) != region(&service)) {
            services.push(super::caller::for_caller(service));
        }
    }
    services
}

/// A reader of all instances for each other region.
pub(crate) fn readers_abroad(reader: &ViewReader) -> Vec<ViewReader> {
    other_regions(reader).iter().map(|name| reader.scoped(LookupScope::all().region(name))).collect()
}

/// A number that changes with any instance of any other region. Decodes nothing.
pub fn abroad_hash(reader: &ViewReader) -> u64 {
    let mut hash = Xxh3Default::new();
    for region in readers_abroad(reader) {
        for service in region.services() {
            service.parts().iter().for_each(|part| (part.name(), part.revision()).hash(&mut hash));
        }
        hash.write_u8(0);
    }
    hash.finish()
}
