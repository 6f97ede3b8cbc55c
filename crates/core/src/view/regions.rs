//! The part of a view that shows other regions. Each region has a view of its own, which only lookups for that region,
//! or for failover, can reach.

use std::sync::Arc;

use super::directory::{EditedShards, ServiceDirectory};
use super::failover::{Failover, RegionCandidate};
use super::machine::OwnMachine;
use super::reader::SharedView;
use super::scope::LookupRegion;
use super::snapshot::Service;
use super::writer::View;
use crate::effect::Report;
use crate::sorted_map::{SortedMap, SortedSet};
use crate::sources::{SourceKind, SourceStatus};
use crate::time::Time;

#[derive(Default, Debug)]
pub(super) struct Regions {
    views: SortedMap<Arc<str>, View>,
    /// The sources, if they have changed since the last publication.
    sources: Option<Vec<SourceStatus>>,
    failover: Failover,
    own_machine: OwnMachine,
    /// The snapshots of the last publication.
    published: Vec<(LookupRegion, Arc<Service>)>,
}

impl Regions {
    pub(super) fn apply(&mut self, region: &Arc<str>, report: &Report) {
        let view = self.views.entry(Arc::clone(region)).or_default();
        view.set_own_machine(self.own_machine.clone());
        view.apply_report(report);
    }

    pub(super) fn set_own_machine(&mut self, machine: &OwnMachine) {
        self.own_machine = machine.clone();
        self.views.values_mut().for_each(|view| view.set_own_machine(machine.clone()));
    }

    pub(super) fn set_sources(&mut self, sources: &[SourceStatus]) {
        self.sources = Some(sources.to_vec());
    }

    pub(super) fn has_due_returns(&self, now: Time) -> bool {
        self.failover.has_due_returns(now)
    }

    pub(super) fn take_published(&mut self) -> Vec<(LookupRegion, Arc<Service>)> {
        std::mem::take(&mut self.published)
    }

    /// Shows the changes to readers. `at_home` are the services of this member's own region that have just changed.
    pub(super) fn publish(&mut self, shared: &SharedView, at_home: &[Arc<Service>], now: Time) {
        self.published.clear();
        for (name, view) in self.views.iter_mut().filter(|(_, view)| view.has_changes()) {
            let region = LookupRegion::Named(Arc::clone(name));
            self.published.extend(view.publish().into_iter().map(|service| (region.clone(), service)));
        }
        if let Some(sources) = self.sources.take() {
            let regions = sources.iter().filter(|source| source.kind == SourceKind::Region && source.is_known);
            let mut before = std::mem::take(&mut self.views);
            self.views =
                regions.map(|one| (Arc::clone(&one.name), before.remove(&one.name).unwrap_or_default())).collect();
            shared
                .regions
                .store(Arc::new(self.views.iter().map(|(name, view)| (name.clone(), view.shared())).collect()));
            shared.sources.store(Arc::new(sources));
        }
        self.fail_over(shared, at_home, now);
    }

    fn fail_over(&mut self, shared: &SharedView, at_home: &[Arc<Service>], now: Time) {
        let Some(failover) = shared.failover.get() else { return };
        let changed = at_home.iter().chain(self.published.iter().map(|(_, service)| service));
        let mut names: SortedSet<_> = changed.map(|service| Arc::clone(service.name())).collect();
        names.extend(self.failover.take_due_returns(now));
        let (regions, sources) = (shared.regions.load(), shared.sources.load());
        let is_stale = |name: &Arc<str>| sources.iter().any(|one| one.name == *name && one.stale_since.is_some());
        let abroad = failover.order.iter().map(|name| regions.get(name).map(|view| (&view.directory, is_stale(name))));
        let places: Vec<_> = std::iter::once(Some((&shared.directory, false))).chain(abroad).collect();
        let mut edited = EditedShards::default();
        for name in names {
            let candidate = |(place, region): (usize, &Option<(&ServiceDirectory, bool)>)| {
                let (directory, is_stale) = (*region)?;
                let service = Arc::clone(&directory.shard(&name).get(&name)?.load());
                Some(RegionCandidate { place, is_stale, service })
            };
            let candidates: Vec<_> = places.iter().enumerate().filter_map(candidate).collect();
            let chosen = self.failover.choose(&name, &candidates, now, &failover.services, &mut edited);
            self.published.extend(chosen.map(|service| (LookupRegion::Failover, service)));
        }
        failover.services.store(edited);
    }
}
