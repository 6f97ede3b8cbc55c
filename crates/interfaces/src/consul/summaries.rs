//! What the lists of `/v1` remember of each service, so that they need not decode it again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::conversion::is_on_external_node;
use tidings_agent_runtime::catalog::changes::Changes;
use tidings_agent_runtime::catalog::listing::{ListedInstance, listed};
use tidings_agent_runtime::catalog::summaries::{LastHash, PartSummary, ServiceSummaries};
use tidings_agent_runtime::formats::consul_original::ConsulOriginal;
use tidings_core::view::{Members, Service, ViewReader};

pub(super) struct ConsulSummaries {
    pub(super) tags: ServiceSummaries<Vec<TaggedName>>,
    pub(super) external: ServiceSummaries<ExternalInstances>,
    pub(super) registration_hashes: ServiceSummaries<u64>,
    pub(super) entry_hashes: ServiceSummaries<ShownHash>,
    pub(super) check_hashes: ServiceSummaries<ShownHash>,
    /// The hash of all nodes, for these members and this hash of `external`.
    pub(super) nodes_hash: LastHash<(Arc<Members>, u64)>,
}

impl ConsulSummaries {
    pub(super) fn new(reader: &ViewReader, changes: &Arc<Changes>) -> Self {
        Self {
            tags: ServiceSummaries::new(reader, Some(changes)),
            external: ServiceSummaries::new(reader, Some(changes)),
            registration_hashes: ServiceSummaries::new(reader, Some(changes)),
            entry_hashes: ServiceSummaries::new(reader, Some(changes)),
            check_hashes: ServiceSummaries::new(reader, Some(changes)),
            nodes_hash: LastHash::default(),
        }
    }
}

/// The name and the revision of a service, if it has an instance on an external node.
pub(super) struct ExternalInstances(pub(super) Option<(Arc<str>, u64)>);

impl ExternalInstances {
    pub(super) fn of(part: &Arc<Service>) -> Self {
        Self(part.packed().any(is_on_external_node).then(|| (Arc::clone(part.name()), part.revision())))
    }
}

impl PartSummary for ExternalInstances {
    fn hash(&self) -> u64 {
        self.0.as_ref().map_or(0, |(name, revision)| xxh3_64_with_seed(name.as_bytes(), *revision))
    }
}

/// A hash of the instances of a service as `/v1` shows them.
pub(super) struct ShownHash {
    pub(super) hash: u64,
    /// Whether it includes checks that only this agent knows.
    pub(super) is_local: bool,
}

impl PartSummary for ShownHash {
    fn hash(&self) -> u64 {
        self.hash
    }

    fn is_volatile(&self) -> bool {
        self.is_local
    }
}

/// The name of a service as it was registered, with the tags of its instances.
pub(super) struct TaggedName {
    name: Box<str>,
    tags: Vec<Box<str>>,
}

impl TaggedName {
    /// The names and tags of the instances for which `is_such` holds.
    pub(super) fn of(service: &Arc<Service>, is_such: impl Fn(ListedInstance<'_>) -> bool) -> Vec<Self> {
        let mut names = BTreeMap::<_, BTreeSet<_>>::new();
        for offered in listed(service).filter(|offered| is_such(*offered)) {
            let instance = &*offered.one.instance;
            let original = ConsulOriginal::of(instance);
            names.entry(original.name(instance)).or_default().extend(original.tags(instance));
        }
        let tagged = names.into_iter();
        tagged.map(|(name, tags)| Self { name: name.into(), tags: tags.into_iter().map(Box::from).collect() }).collect()
    }

    /// Each name once, with all its tags.
    pub(super) fn merged(services: &[Arc<Vec<Self>>]) -> BTreeMap<&str, BTreeSet<&str>> {
        let mut names = BTreeMap::<_, BTreeSet<_>>::new();
        for one in services.iter().flat_map(|names| names.iter()) {
            names.entry(&*one.name).or_default().extend(one.tags.iter().map(|tag| &**tag));
        }
        names
    }
}
