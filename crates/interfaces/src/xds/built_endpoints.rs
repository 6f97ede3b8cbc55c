//! Keeps the endpoints of each service until it changes, so that only the first stream builds them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use super::balancer::XdsBalancer;
use super::messages::AnyMessage;
use super::resources::{ResourceSource, ResourceType};
use tidings_core::view::Service;

/// The most bytes that are kept. Beyond them, all is dropped.
const BUILT_BYTES_MAX: usize = 32 << 20;

/// What an entry takes beside its name and its resource.
const OVERHEAD_BYTES: usize = 512;

type Snapshots = Vec<Weak<Service>>;

#[derive(Default, Debug)]
pub(super) struct BuiltEndpoints(Mutex<KeptEndpoints>);

#[derive(Default, Debug)]
struct KeptEndpoints {
    /// Each with the snapshots from which it was built. While they are known here, no other one gets their addresses.
    by_name: BTreeMap<(String, XdsBalancer), (Snapshots, Arc<AnyMessage>)>,
    bytes: usize,
}

impl BuiltEndpoints {
    /// As [`ResourceType::build`]. Nothing is built under the lock.
    pub(super) fn resource(
        &self,
        kind: ResourceType,
        name: &str,
        source: &ResourceSource,
        balancer: XdsBalancer,
    ) -> AnyMessage {
        let ResourceSource::Instances(regions) = source else { return kind.build(name, source, balancer) };
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_current = |of: &[Weak<Service>]| of.iter().map(Weak::as_ptr).eq(regions.iter().map(Arc::as_ptr));
        let key = (name.to_owned(), balancer);
        let known = lock().by_name.get(&key).filter(|(of, _)| is_current(of)).map(|(_, built)| Arc::clone(built));
        Arc::unwrap_or_clone(known.unwrap_or_else(|| {
            let built = Arc::new(kind.build(name, source, balancer));
            lock().insert(key, regions.iter().map(Arc::downgrade).collect(), Arc::clone(&built));
            built
        }))
    }
}

impl KeptEndpoints {
    fn insert(&mut self, key: (String, XdsBalancer), of: Snapshots, built: Arc<AnyMessage>) {
        let name_bytes = key.0.len();
        let bytes = |built: &AnyMessage| OVERHEAD_BYTES + name_bytes + built.value.len();
        self.bytes += bytes(&built);
        self.bytes -= self.by_name.insert(key, (of, built)).map_or(0, |(_, before)| bytes(&before));
        if self.bytes > BUILT_BYTES_MAX {
            *self = Self::default();
        }
    }
}
