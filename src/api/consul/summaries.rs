//! What the lists of `/v1` remember of each service, so that they need not decode it again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::catalog::listing::{ListedInstance, listed};
use crate::catalog::summaries::ServiceSummaries;
use crate::formats::consul_original::ConsulOriginal;
use tidings_core::view::{Service, ViewReader};

pub(super) struct ConsulSummaries {
    pub(super) tags: ServiceSummaries<Vec<TaggedName>>,
    /// The name of each service that has an instance on an external node.
    pub(super) external: ServiceSummaries<Option<Arc<str>>>,
    pub(super) registration_hashes: ServiceSummaries<u64>,
    pub(super) entry_hashes: ServiceSummaries<EntryHashes>,
}

impl ConsulSummaries {
    pub(super) fn new(reader: &ViewReader) -> Self {
        Self {
            tags: ServiceSummaries::new(reader),
            external: ServiceSummaries::new(reader),
            registration_hashes: ServiceSummaries::new(reader),
            entry_hashes: ServiceSummaries::new(reader),
        }
    }
}

/// Hashes of the instances of a service as `/v1` shows them.
pub(super) struct EntryHashes {
    pub(super) entries: u64,
    pub(super) checks: u64,
    /// Whether the hashes include checks that only this agent knows.
    pub(super) is_local: bool,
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
