//! Failover: for each service, the first region in an order that has an instance to call. This member's own region is
//! always the first. The choice is made separately for each namespace and group.

use std::sync::Arc;
use std::time::Duration;

use super::directory::{EditedShards, ServiceDirectory, ServiceSlot};
use super::packed_entry::PackedEntry;
use super::scope::LookupScope;
use super::snapshot::{KeepReason, Service};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;

/// After a failover, an earlier region gets its calls back when it has had a healthy instance for this long. So an
/// instance that crashes again and again does not move the calls each time.
pub const FAILOVER_RETURN_AFTER: Duration = Duration::from_secs(5);

/// What readers know of failover.
#[derive(Debug)]
pub(super) struct FailoverDirectory {
    /// The other regions.
    pub(super) order: Vec<Arc<str>>,
    /// Its snapshots consist of those of the chosen regions.
    pub(super) services: ServiceDirectory,
}

/// A service in one region of the order.
pub(super) struct RegionCandidate {
    /// The place in the order; 0 is this member's own region.
    pub(super) place: usize,
    pub(super) is_stale: bool,
    pub(super) service: Arc<Service>,
}

/// The writer's choices.
#[derive(Default, Debug)]
pub(super) struct Failover {
    services: SortedMap<Arc<str>, ChosenService>,
    /// The services that may return to an earlier region, and when.
    returns: SortedSet<(Time, Arc<str>)>,
}

#[derive(Debug)]
struct ChosenService {
    slot: Arc<ServiceSlot>,
    choices: SortedMap<LookupScope, RegionChoice>,
}

/// Of two regions with instances to call, the smaller rank wins. The fields are compared in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct RegionRank {
    /// Whether the instances were healthy at the last contact, and may no longer be.
    is_doubtful: bool,
    place: usize,
}

#[derive(Clone, Copy, Debug)]
struct RegionChoice {
    place: usize,
    /// Whether an earlier region had the calls, and lost them. One that never had the service gets them at once.
    has_failed_over: bool,
    /// The earlier region that gets the calls back, and when.
    returns: Option<(usize, Time)>,
}

impl RegionRank {
    /// `None` if the region has no instance to call.
    fn of(candidate: &RegionCandidate, part: &Service) -> Option<Self> {
        let is_healthy = part.packed().take(part.healthy_len()).any(|one| one.instance.has_weight());
        // A member that is cut off knows as little of other regions as of its own.
        let is_cut_off = part.kept() == Some(KeepReason::Isolated) && part.packed().any(PackedEntry::is_kept);
        (is_healthy || is_cut_off)
            .then_some(Self { is_doubtful: candidate.is_stale || !is_healthy, place: candidate.place })
    }
}

impl RegionChoice {
    /// The choice that follows `before`. `None` if no region has an instance to call.
    fn next(before: Option<Self>, ranks: &[RegionRank], now: Time) -> Option<Self> {
        let best = *ranks.iter().min()?;
        let Some(before) = before else {
            return Some(Self { place: best.place, has_failed_over: false, returns: None });
        };
        let is_as_good = |rank: &RegionRank| rank.place == before.place && rank.is_doubtful == best.is_doubtful;
        if before.has_failed_over && best.place < before.place && ranks.iter().any(is_as_good) {
            let waited = before.returns.filter(|(place, _)| *place == best.place);
            let at = waited.map_or(now + FAILOVER_RETURN_AFTER, |(_, at)| at);
            if now < at {
                return Some(Self { returns: Some((best.place, at)), ..before });
            }
        }
        let has_failed_over = best.place > before.place || (before.has_failed_over && best.place > 0);
        Some(Self { place: best.place, has_failed_over, returns: None })
    }
}

impl Failover {
    pub(super) fn has_due_returns(&self, now: Time) -> bool {
        self.returns.first().is_some_and(|(at, _)| *at <= now)
    }

    /// The services whose delay is over.
    pub(super) fn take_due_returns(&mut self, now: Time) -> impl Iterator<Item = Arc<str>> {
        std::iter::from_fn(move || self.has_due_returns(now).then(|| self.returns.pop_first()).flatten())
            .map(|(_, name)| name)
    }

    /// Chooses again for a service. `candidates` are in the order of their places. Returns the new snapshot, if it
    /// differs.
    pub(super) fn choose(
        &mut self,
        name: &Arc<str>,
        candidates: &[RegionCandidate],
        now: Time,
        directory: &ServiceDirectory,
        edited: &mut EditedShards,
    ) -> Option<Arc<Service>> {
        let before = self.services.remove(name);
        let mut choices = SortedMap::new();
        let mut parts = Vec::new();
        for (scope, offered) in by_scope(candidates) {
            let ranks: Vec<_> =
                offered.iter().filter_map(|(candidate, part)| RegionRank::of(candidate, part)).collect();
            let choice =
                RegionChoice::next(before.as_ref().and_then(|one| one.choices.get(scope)).copied(), &ranks, now);
            // If no region has an instance to call, the first one shows why.
            let chosen =
                offered.iter().find(|(candidate, _)| choice.is_none_or(|choice| choice.place == candidate.place));
            parts.extend(chosen.map(|(_, part)| Arc::clone(part)));
            self.returns.extend(choice.and_then(|choice| choice.returns).map(|(_, at)| (at, Arc::clone(name))));
            choices.extend(choice.map(|choice| (scope.clone(), choice)));
        }
        let service = match &parts[..] {
            [only] => Arc::clone(only),
            _ => Arc::new(Service::combined(Arc::clone(name), LookupScope::all(), parts)),
        };
        let (slot, is_new) = match before {
            Some(ChosenService { slot, .. }) => (Arc::clone(&slot), !has_same_parts(&slot.load(), &service)),
            None if service.is_empty() => return None,
            None => {
                let slot = Arc::new(ServiceSlot::new(&service));
                directory.edit(edited, name).insert(Arc::clone(name), Arc::clone(&slot));
                (slot, true)
            }
        };
        if is_new {
            slot.store(Arc::clone(&service));
        }
        if service.is_empty() {
            directory.edit(edited, name).remove(name);
        } else {
            self.services.insert(Arc::clone(name), ChosenService { slot, choices });
        }
        is_new.then_some(service)
    }
}

fn by_scope(candidates: &[RegionCandidate]) -> SortedMap<&LookupScope, Vec<(&RegionCandidate, &Arc<Service>)>> {
    let mut by_scope = SortedMap::<_, Vec<_>>::new();
    for candidate in candidates {
        for part in candidate.service.parts().iter().filter(|part| !part.is_empty()) {
            by_scope.entry(part.scope()).or_default().push((candidate, part));
        }
    }
    by_scope
}

fn has_same_parts(a: &Arc<Service>, b: &Arc<Service>) -> bool {
    a.parts().len() == b.parts().len() && a.parts().iter().zip(b.parts()).all(|(a, b)| Arc::ptr_eq(a, b))
}
