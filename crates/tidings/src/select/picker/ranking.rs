//! Sorts the instances of a snapshot into tiers.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use super::Picker;
use crate::select::candidate::{Candidate, InstanceRef, ScaledWeight};
use crate::select::candidate_set::{CandidateSet, ServiceSnapshot};
use crate::select::pick_counter::KnownInstances;
use crate::select::selector::Locality;
use crate::select::tier::Tier;
use tidings_core::records::WeightScale;
use tidings_core::time::Time;
use tidings_core::view::ServiceInstance;

impl Picker {
    /// Chooses the candidates from a new snapshot. `before` is the current set.
    pub(super) fn next_set(
        &self,
        before: &CandidateSet,
        source: ServiceSnapshot,
        known: &KnownInstances,
    ) -> CandidateSet {
        let mut earlier = before.tiers();
        let tier = |locality: &Locality| self.tier(locality, earlier.next(), before, known);
        let tiers: Vec<_> = self.ranked(&source).iter().map(tier).collect();
        if tiers.is_empty() {
            self.ejector.replace_candidates(&[]);
        }
        let candidates = tiers.iter().flat_map(|tier| &tier.candidates);
        let newest = candidates.map(|candidate| candidate.call_stats.healthy_since.load(Relaxed)).max().unwrap_or(0);
        let slow_start_end = match self.slow_start {
            Some(slow_start) if newest > 0 => Time::from_nanos(newest) + slow_start.window,
            _ => Time::ZERO,
        };
        before.next(source, tiers, slow_start_end)
    }

    /// The instances that share the calls, and then all others that the selector accepts, the most preferred first.
    fn ranked(&self, source: &ServiceSnapshot) -> Vec<Locality> {
        let selector = self.selector.clone().nearest(self.own_zone.clone());
        let mut ranked = self.within_subset(selector.select(source.service()).localities);
        let has_more = selector.has_fallbacks() || source.in_all_regions().count() > 1;
        if ranked.is_empty() || !has_more {
            return ranked;
        }
        let mut listed: BTreeSet<_> = ranked.iter().flat_map(|one| &one.instances).map(InstanceRef::of).collect();
        for mut instances in source.in_all_regions().flat_map(|service| selector.by_preference(service)) {
            instances.retain(|one| listed.insert(InstanceRef::of(one)));
            ranked.extend(self.within_subset(vec![Locality { instances, share: 0.0 }]));
        }
        ranked
    }

    /// Limits each locality to the subset, and appends what that leaves out.
    fn within_subset(&self, mut localities: Vec<Locality>) -> Vec<Locality> {
        if let Some(subset) = &self.subset {
            let left_out =
                |one: &mut Locality| Locality { instances: subset.split_off(&mut one.instances), share: 0.0 };
            let left_out: Vec<_> = localities.iter_mut().map(left_out).collect();
            localities.extend(left_out);
        }
        localities.retain(|locality| !locality.instances.is_empty());
        localities
    }

    /// `earlier` is the tier of the same rank in the set `before`.
    pub(super) fn tier(
        &self,
        locality: &Locality,
        earlier: Option<&Tier>,
        before: &CandidateSet,
        known: &KnownInstances,
    ) -> Tier {
        let another = || Arc::new(self.ejector.for_view(self.reader.clone()));
        let ejector = earlier.map_or_else(another, |tier| Arc::clone(&tier.ejector));
        let scale = WeightScale::of(locality.instances.iter().map(|one| &*one.instance));
        let total: f64 = locality.instances.iter().map(|one| f64::from(scale.weight(&one.instance))).sum();
        let mean = total / locality.instances.len() as f64;
        let candidate = |offered: &ServiceInstance| {
            let vitals = &known.get(&InstanceRef::of(offered)).expect("every instance was just remembered").call_stats;
            let weight = ScaledWeight { own: scale.weight(&offered.instance), mean };
            Arc::new(Candidate::new(offered, vitals, weight, &self.selector, &ejector))
        };
        let candidates: Vec<_> = locality.instances.iter().map(candidate).collect();
        ejector.replace_candidates(&candidates);
        let balancer = earlier.unwrap_or(before.first()).balancer.for_candidates(&candidates);
        Tier { candidates, balancer, ejector, share: locality.share }
    }
}
