//! The candidates from one snapshot of a service, and their balancers.

use std::ops::Range;
use std::sync::Arc;

use super::balance::{Balancer, BalancerContext};
use super::call::Call;
use super::candidate::Candidate;
use super::hash::scramble;
use super::selector::{Locality, Selector};
use tidings_core::time::Time;
use tidings_core::view::{Service, ServiceSlot, ViewReader};

/// The instances that a picker chooses from. A set never changes. For each new snapshot of the service, the picker
/// makes a new set.
#[derive(Debug)]
pub(super) struct CandidateSet {
    source: Option<ServiceSnapshot>,
    candidates: Vec<Arc<Candidate>>,
    balancer: Box<dyn Balancer>,
    /// The zones that share the calls, if the near zones cannot take all of them. Empty if the near zones can take all
    /// calls.
    zones: Vec<ZoneShare>,
    /// When the slow start of the newest candidate ends.
    slow_start_end: Time,
}

/// The candidates of one zone, which together get a fixed part of the calls.
#[derive(Debug)]
struct ZoneShare {
    range: Range<usize>,
    balancer: Box<dyn Balancer>,
    /// Upper end of the zone's part of the calls, 0 to 1. The part begins where that of the previous zone ends. The
    /// zone gets the calls whose hash, scaled to 0 to 1, is in its part.
    share_end: f64,
}

impl CandidateSet {
    pub(super) fn empty(balancer: Box<dyn Balancer>) -> Self {
        Self { source: None, candidates: Vec::new(), balancer, zones: Vec::new(), slow_start_end: Time::ZERO }
    }

    /// The set that replaces this one when the service has no instance any more.
    pub(super) fn next_empty(&self) -> Self {
        Self::empty(self.balancer.for_candidates(&[]))
    }

    /// The set that replaces this one when `source` is the new snapshot. `candidates` begins with the instances of the
    /// first locality, followed by those of the second, and so on.
    pub(super) fn next(
        &self,
        source: ServiceSnapshot,
        localities: &[Locality],
        candidates: Vec<Arc<Candidate>>,
        slow_start_end: Time,
    ) -> Self {
        let zones = self.zones_of(localities, &candidates);
        // If there are zones, each zone has its own balancer. The balancer of the whole set then has no candidates, and
        // only keeps the state that later balancers share.
        let balancer = self.balancer.for_candidates(if zones.is_empty() { &candidates } else { &[] });
        Self { source: Some(source), candidates, balancer, zones, slow_start_end }
    }

    /// The service as it was when the candidates were chosen; `None` if it had no instance.
    pub(super) fn service(&self) -> Option<&Service> {
        self.source.as_ref().map(|source| &*source.service)
    }

    pub(super) fn candidates(&self) -> &[Arc<Candidate>] {
        &self.candidates
    }

    pub(super) fn balancer(&self) -> &dyn Balancer {
        &*self.balancer
    }

    pub(super) fn is_newest(&self) -> bool {
        self.source.as_ref().is_some_and(ServiceSnapshot::is_newest)
    }

    /// Whether the slow start of a candidate is in progress.
    pub(super) fn is_slow_start(&self, now: Time) -> bool {
        now < self.slow_start_end
    }

    /// Chooses a candidate for the call. Returns its index.
    pub(super) fn choose(&self, call: &Call, ask: &BalancerContext<'_>) -> Option<usize> {
        if let Some(index) = self.preferred(call, ask) {
            return Some(index);
        }
        if self.zones.is_empty() {
            return self.balancer.choose(&self.candidates, ask);
        }
        self.choose_by_zone(call, ask)
    }

    /// The candidate that the call names with [`Call::to`], if it may get the call.
    pub(super) fn preferred(&self, call: &Call, ask: &BalancerContext<'_>) -> Option<usize> {
        let token = call.preferred()?;
        self.candidates.iter().position(|candidate| candidate.token() == token && ask.allows(candidate))
    }

    /// The zones that share the calls. `candidates` begins with the instances of the first locality, followed by those
    /// of the second, and so on. Empty if there is only one locality, which then gets all calls.
    fn zones_of(&self, localities: &[Locality], candidates: &[Arc<Candidate>]) -> Vec<ZoneShare> {
        if localities.len() < 2 {
            return Vec::new();
        }
        let (mut start, mut below) = (0, 0.0);
        let zone = |(index, locality): (usize, &Locality)| {
            let range = start..start + locality.instances.len();
            let before = self.zones.get(index).map_or(&self.balancer, |zone| &zone.balancer);
            let balancer = before.for_candidates(&candidates[range.clone()]);
            start = range.end;
            below += locality.share;
            ZoneShare { range, balancer, share_end: below }
        };
        localities.iter().enumerate().map(zone).collect()
    }

    /// Chooses a candidate from the zone that the call's hash selects, or else from the nearest zone where a candidate
    /// may get the call. Calls with the same key go to the same zone.
    fn choose_by_zone(&self, call: &Call, ask: &BalancerContext<'_>) -> Option<usize> {
        let hash = scramble(call.key_hash().unwrap_or_else(|| ask.draw()));
        let at = (hash >> 11) as f64 / (1_u64 << 53) as f64;
        let own = self.zones.iter().position(|zone| at < zone.share_end).unwrap_or(0);
        let choose = |zone: &ZoneShare| {
            let index = zone.balancer.choose(&self.candidates[zone.range.clone()], ask)?;
            Some(zone.range.start + index)
        };
        choose(&self.zones[own]).or_else(|| self.zones.iter().find_map(choose))
    }
}

/// A snapshot of a service, and the slot that shows whether a newer one exists.
#[derive(Debug)]
pub(super) struct ServiceSnapshot {
    service: Arc<Service>,
    slot: Arc<ServiceSlot>,
    version: u64,
    /// Set if the region that failover has chosen has nothing for the selector: the view, and its publication then. Any
    /// later publication may have changed another region.
    detour: Option<(ViewReader, u64)>,
}

impl ServiceSnapshot {
    /// The newest snapshot of the service `name`; `None` if it has no known instance.
    pub(super) fn of(reader: &ViewReader, name: &str, selector: &Selector) -> Option<Self> {
        let published = reader.published();
        let chosen = Self::in_region_of(reader, name)?;
        let has_instance = |one: &Self| !selector.select(&one.service).localities.is_empty();
        let regions = reader.failover_regions();
        if regions.is_empty() || has_instance(&chosen) {
            return Some(chosen);
        }
        let first = regions.iter().filter_map(|reader| Self::in_region_of(reader, name)).find(has_instance);
        Some(Self { detour: Some((reader.clone(), published)), ..first.unwrap_or(chosen) })
    }

    fn in_region_of(reader: &ViewReader, name: &str) -> Option<Self> {
        let slot = reader.slot(name)?;
        let version = slot.version();
        let service = Arc::clone(&slot.load());
        (!service.all().is_empty()).then_some(Self { service, slot, version, detour: None })
    }

    pub(super) fn service(&self) -> &Arc<Service> {
        &self.service
    }

    fn is_newest(&self) -> bool {
        self.slot.version() == self.version
            && self.detour.as_ref().is_none_or(|(reader, published)| reader.published() == *published)
    }
}
