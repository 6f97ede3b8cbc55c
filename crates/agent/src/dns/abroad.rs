//! Finds the services of other regions by their name in lower case.

use std::collections::BTreeSet;
use std::sync::Arc;

use arc_swap::ArcSwap;

use crate::catalog::regions::readers_abroad;
use tidings_core::view::ViewReader;

/// Minimum time in nanoseconds between two searches for names with capitals. Each walks over all services abroad.
const SEARCH_EVERY: u64 = 1_000_000_000;

/// The names of the services in other regions that have a capital letter. The view itself finds all others.
#[derive(Default)]
pub(super) struct SpellingsAbroad(ArcSwap<SearchedNames>);

#[derive(Default)]
struct SearchedNames {
    /// The publication and the time of the search.
    of: Option<(u64, u64)>,
    /// Each name in lower case, and as it is written.
    names: BTreeSet<(String, Arc<str>)>,
}

impl SpellingsAbroad {
    /// The spellings of a name that have a capital letter. `now` is in nanoseconds, counted from any fixed moment.
    pub(super) fn of(&self, lower: &str, reader: &ViewReader, now: u64) -> Vec<Arc<str>> {
        let published = reader.published();
        if self.0.load().of.is_none_or(|(seen, at)| seen != published && now.saturating_sub(at) >= SEARCH_EVERY) {
            let services = readers_abroad(reader).into_iter().flat_map(|region| region.services());
            let names = services.map(|service| (service.name().to_ascii_lowercase(), Arc::clone(service.name())));
            let names = names.filter(|(lower, written)| **lower != **written).collect();
            self.0.store(Arc::new(SearchedNames { of: Some((published, now)), names }));
        }
        let searched = self.0.load();
        let from_here = searched.names.range((lower.to_owned(), Arc::default())..);
        from_here.take_while(|(other, _)| other == lower).map(|(_, written)| Arc::clone(written)).collect()
    }
}
