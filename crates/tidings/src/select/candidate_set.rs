//! The candidates from one snapshot of a service, in their tiers.

use std::sync::{Arc, OnceLock};

use super::balance::Balancer;
use super::call::Call;
use super::candidate::Candidate;
use super::eject::Ejector;
use super::hash::scramble;
use super::selector::Selector;
use super::shard::KeyOwners;
use super::tier::Tier;
use tidings_core::time::Time;
use tidings_core::view::scope::LookupRegion;
use tidings_core::view::{Service, ServiceSlot, ViewReader};

/// The instances that a picker chooses from. A set never changes. For each new snapshot of the service, the picker
/// makes a new set.
// The fields that every call reads come first, so that they take two cache lines.
#[derive(Debug)]
#[repr(C, align(64))]
pub(super) struct CandidateSet {
    /// It is empty only if all tiers are.
    first: Tier,
    /// When the slow start of the newest candidate ends.
    slow_start_end: Time,
    source: Option<ServiceSnapshot>,
    later: Vec<Tier>,
    owners: OnceLock<Box<KeyOwners>>,
    in_handover: OnceLock<Box<Tier>>,
}

impl CandidateSet {
    pub(super) fn empty(balancer: Box<dyn Balancer>, ejector: &Arc<Ejector>) -> Self {
        let first = Tier { candidates: Vec::new(), balancer, ejector: Arc::clone(ejector), share: 1.0 };
        Self::new(None, first, Vec::new(), Time::ZERO)
    }

    fn new(source: Option<ServiceSnapshot>, first: Tier, later: Vec<Tier>, slow_start_end: Time) -> Self {
        Self { source, first, later, slow_start_end, owners: OnceLock::new(), in_handover: OnceLock::new() }
    }

    /// The set that replaces this one when the service has no instance any more.
    pub(super) fn next_empty(&self, ejector: &Arc<Ejector>) -> Self {
        Self::empty(self.first.balancer.for_candidates(&[]), ejector)
    }

    /// The set that replaces this one when `source` is the new snapshot.
    pub(super) fn next(&self, source: ServiceSnapshot, tiers: Vec<Tier>, slow_start_end: Time) -> Self {
        let mut tiers = tiers.into_iter();
        let first = tiers.next().unwrap_or_else(|| self.next_empty(&self.first.ejector).first);
        Self::new(Some(source), first, tiers.collect(), slow_start_end)
    }

    /// The service as it was when the candidates were chosen; `None` if it had no instance.
    pub(super) fn service(&self) -> Option<&Service> {
        self.source.as_ref().map(|source| &*source.service)
    }

    pub(super) fn owners(&self, selector: &Selector) -> Option<&KeyOwners> {
        let service = self.service()?;
        Some(self.owners.get_or_init(|| Box::new(KeyOwners::of(service, selector))))
    }

    pub(super) fn in_handover(&self, build: impl FnOnce() -> Tier) -> &Tier {
        self.in_handover.get_or_init(|| Box::new(build()))
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.first.candidates.is_empty()
    }

    pub(super) const fn first(&self) -> &Tier {
        &self.first
    }

    pub(super) fn tiers(&self) -> impl Iterator<Item = &Tier> + Clone {
        std::iter::once(&self.first).chain(&self.later)
    }

    pub(super) fn all_candidates(&self) -> impl Iterator<Item = &Arc<Candidate>> {
        self.tiers().flat_map(|tier| &tier.candidates)
    }

    /// Whether some instances are preferred to others, which may be those of a region that has none yet.
    pub(super) fn has_preference(&self) -> bool {
        !self.later.is_empty() || self.source.as_ref().is_some_and(|source| source.published.is_some())
    }

    pub(super) fn is_newest(&self) -> bool {
        self.source.as_ref().is_some_and(ServiceSnapshot::is_newest)
    }

    /// Like [`is_newest`](Self::is_newest), for the other regions too. Only calls that yield need those.
    pub(super) fn has_newest_regions(&self) -> bool {
        self.is_newest() && self.source.as_ref().is_some_and(ServiceSnapshot::has_newest_regions)
    }

    /// Whether the slow start of a candidate is in progress.
    pub(super) fn is_slow_start(&self, now: Time) -> bool {
        now < self.slow_start_end
    }

    /// The tier in which a call begins.
    #[inline]
    pub(super) fn preferred_tier(&self, call: &Call, random: u64) -> &Tier {
        if self.first.share >= 1.0 { &self.first } else { self.tier_by_share(call, random) }
    }

    /// Several zones share the calls if the near ones cannot take all. Calls with the same key go to the same zone.
    fn tier_by_share(&self, call: &Call, random: u64) -> &Tier {
        let sharing = || self.tiers().filter(|tier| tier.share > 0.0);
        let has = |tier: &Tier, token| tier.candidates.iter().any(|candidate| candidate.token() == token);
        let of_session = call.preferred().and_then(|token| sharing().find(|tier| has(tier, token)));
        let mut left = (scramble(call.key_hash().unwrap_or(random)) >> 11) as f64 / (1_u64 << 53) as f64;
        let is_drawn = |tier: &&Tier| {
            left -= tier.share;
            left < 0.0
        };
        of_session.or_else(|| sharing().find(is_drawn)).unwrap_or(&self.first)
    }
}

/// A snapshot of a service, and the slot that shows whether a newer one exists.
#[derive(Debug)]
#[repr(C)]
pub(super) struct ServiceSnapshot {
    service: Arc<Service>,
    slot: Arc<ServiceSlot>,
    version: u64,
    /// Whether the region that failover has chosen has nothing for the selector.
    is_detour: bool,
    /// With failover: the view, and its publication then. Any later publication may have changed another region.
    published: Option<(ViewReader, u64)>,
    /// With failover: the service in each region, in the order of the failover.
    regions: Vec<Arc<Service>>,
}

impl ServiceSnapshot {
    /// The newest snapshot of the service `name`; `None` if it has no known instance.
    pub(super) fn of(reader: &ViewReader, name: &str, selector: &Selector) -> Option<Self> {
        let published = reader.published();
        let chosen = Self::in_region_of(reader, name)?;
        if *reader.scope().lookup_region() != LookupRegion::Failover {
            return Some(chosen);
        }
        let in_each: Vec<_> =
            reader.failover_regions().iter().filter_map(|one| Self::in_region_of(one, name)).collect();
        let regions = in_each.iter().map(|one| Arc::clone(&one.service)).collect();
        let has_instance = |one: &Self| !selector.select(&one.service).localities.is_empty();
        let is_detour = !has_instance(&chosen);
        let used = in_each.into_iter().find(|one| is_detour && has_instance(one)).unwrap_or(chosen);
        Some(Self { is_detour, published: Some((reader.clone(), published)), regions, ..used })
    }

    fn in_region_of(reader: &ViewReader, name: &str) -> Option<Self> {
        let slot = reader.slot(name)?;
        let version = slot.version();
        let service = Arc::clone(&slot.load());
        let snapshot = Self { service, slot, version, is_detour: false, published: None, regions: Vec::new() };
        (!snapshot.service.all().is_empty()).then_some(snapshot)
    }

    pub(super) fn service(&self) -> &Arc<Service> {
        &self.service
    }

    /// The service in the region that is used, and then in each region of the failover. That repeats one of them.
    pub(super) fn in_all_regions(&self) -> impl Iterator<Item = &Arc<Service>> {
        std::iter::once(&self.service).chain(&self.regions)
    }

    fn is_newest(&self) -> bool {
        self.slot.version() == self.version && (!self.is_detour || self.has_newest_regions())
    }

    fn has_newest_regions(&self) -> bool {
        self.published.as_ref().is_none_or(|(reader, published)| reader.published() == *published)
    }
}
