//! Follows what the programs of all regions find: at home, in each other region, and with failover. The log does not
//! influence the simulation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;
use tidings_core::view::scope::LookupRegion;
use tidings_core::view::{Diff, Service, ServiceInstance};

use super::truth::{RegisteredInstances, is_stale};
use crate::world::HostIndex;
use crate::world::report_log::followed_serial;

/// How answers have changed. Each count is a sum over all views.
#[derive(Default, Debug)]
pub(crate) struct AnswerCounts {
    /// Changes of the answer for a service, of any kind. The first answer of a view is no change.
    pub(crate) changed: u64,
    /// Local instances that lost their calls although they are registered at a running process.
    pub(crate) local_dropped: u64,
    /// The same for the instances of other regions.
    pub(crate) imports_dropped: u64,
    pub(crate) imports_marked_stale: u64,
    /// Imports that went back to an earlier version.
    pub(crate) imports_reverted: u64,
    /// Moves of calls to another region, other than back home.
    pub(crate) failovers: u64,
    /// How often a lookup with failover ceased to find a healthy instance.
    pub(crate) failover_gaps: u64,
    /// For each return of calls, for how long the service had been healthy at home.
    pub(crate) returns: Vec<Duration>,
    /// For each change of an instance that has reached the views of all regions, how long that took.
    pub(crate) arrivals: Vec<Duration>,
}

/// The latest answers of all views.
#[derive(Default, Debug)]
pub(crate) struct AnswerLog {
    answers: BTreeMap<HostIndex, HostAnswers>,
    registered: RegisteredInstances,
    /// By the id of the instance.
    spreading: BTreeMap<Key, Vec<SpreadingChange>>,
    counts: AnswerCounts,
}

#[derive(Default, Debug)]
struct HostAnswers {
    services: BTreeMap<(LookupRegion, Arc<str>), Arc<Service>>,
    /// Since when each service has a healthy instance at home.
    healthy_since: BTreeMap<Arc<str>, Time>,
}

/// A change of an instance that has not reached all views yet.
#[derive(Debug)]
struct SpreadingChange {
    serial: u64,
    at: Time,
    waiting: BTreeSet<HostIndex>,
}

impl AnswerLog {
    pub(super) const fn counts(&self) -> &AnswerCounts {
        &self.counts
    }

    pub(super) fn reset_counts(&mut self) {
        self.counts = AnswerCounts::default();
    }

    pub(super) const fn registered(&self) -> &RegisteredInstances {
        &self.registered
    }

    /// Notes that the program on `host` registers an instance. If that is a change, it is followed until the
    /// views on the hosts `waiting` have it.
    pub(in crate::world) fn log_registration(
        &mut self,
        now: Time,
        host: HostIndex,
        instance: &Instance,
        waiting: BTreeSet<HostIndex>,
    ) {
        let serial = followed_serial(instance).unwrap_or_default();
        if self.registered.put(&instance.id, host, serial) {
            let change = SpreadingChange { serial, at: now, waiting };
            self.spreading.entry(instance.id.clone()).or_default().push(change);
        }
    }

    /// Notes that an instance was withdrawn, or that its member has stopped, left or begun to drain.
    pub(in crate::world) fn log_end(&mut self, id: &Key) {
        self.registered.remove(id);
        self.spreading.remove(id);
    }

    /// Notes that the process on `host` has ended, so that no change waits for its view.
    pub(in crate::world) fn log_stop(&mut self, now: Time, host: HostIndex) {
        self.answers.remove(&host);
        for id in self.spreading.keys().cloned().collect::<Vec<_>>() {
            self.log_arrival(now, host, &id, u64::MAX);
        }
    }

    /// Compares the services that the view on `host` has published with their last answers.
    ///
    /// # Errors
    /// If an answer has an instance of another region than the one that was asked for.
    pub(super) fn log_publication(
        &mut self,
        now: Time,
        host: HostIndex,
        at_home: &[Arc<Service>],
        abroad: Vec<(LookupRegion, Arc<Service>)>,
    ) -> Result<(), String> {
        let at_home = at_home.iter().map(|service| (LookupRegion::Home, Arc::clone(service)));
        for (region, service) in at_home.chain(abroad) {
            let answers = self.answers.entry(host).or_default();
            let name = service.name();
            let before = answers.services.insert((region.clone(), Arc::clone(name)), Arc::clone(&service));
            let is_first = before.is_none();
            let before = before.unwrap_or_else(|| Arc::new(Service::empty(name)));
            if region == LookupRegion::Home && before.healthy_len() == 0 {
                answers.healthy_since.insert(Arc::clone(name), now);
            }
            let diff = before.diff(&service);
            self.counts.changed += u64::from(!is_first && !diff.is_empty());
            if region == LookupRegion::Failover {
                let healthy_for = answers.healthy_since.get(name).map(|since| now.since(*since));
                self.counts.count_failover(&before, &service, healthy_for.unwrap_or_default());
                continue;
            }
            self.count_instances(&diff);
            for one in diff.added.iter().chain(diff.changed.iter().map(|(_, after)| after)) {
                if region_of(one) != region {
                    return Err(format!("a lookup in {region:?} finds {} of {:?}", one.instance.id, region_of(one)));
                }
                self.log_arrival(now, host, &one.instance.id, followed_serial(&one.instance).unwrap_or_default());
            }
        }
        Ok(())
    }

    fn count_instances(&mut self, diff: &Diff) {
        let unhealthy = diff.changed.iter().filter(|(_, after)| !after.is_healthy()).map(|(before, _)| before);
        let dropped = diff.removed.iter().chain(unhealthy).filter(|before| before.is_healthy());
        for one in dropped.filter(|one| self.registered.has(&one.instance)) {
            match region_of(one) {
                LookupRegion::Home => self.counts.local_dropped += 1,
                _ => self.counts.imports_dropped += 1,
            }
        }
        for (before, after) in diff.changed.iter().filter(|(_, after)| after.instance.origin.is_some()) {
            self.counts.imports_marked_stale += u64::from(is_stale(after) && !is_stale(before));
            let [was, is] = [before, after].map(|one| followed_serial(&one.instance));
            self.counts.imports_reverted += u64::from(is < was);
        }
    }

    /// The view on `host` has the instance `id` in the version `serial`, and so needs no earlier one.
    fn log_arrival(&mut self, now: Time, host: HostIndex, id: &Key, serial: u64) {
        let Some(changes) = self.spreading.get_mut(id) else { return };
        changes.retain_mut(|change| {
            if change.serial <= serial && change.waiting.remove(&host) && change.waiting.is_empty() {
                self.counts.arrivals.push(now.since(change.at));
            }
            !change.waiting.is_empty()
        });
        if changes.is_empty() {
            self.spreading.remove(id);
        }
    }
}

impl AnswerCounts {
    fn count_failover(&mut self, before: &Service, after: &Service, healthy_at_home_for: Duration) {
        match (called_region(before), called_region(after)) {
            (before, after) if before == after => {}
            (None, _) => {}
            (Some(_), None) => self.failover_gaps += 1,
            (Some(_), Some(LookupRegion::Home)) => self.returns.push(healthy_at_home_for),
            (Some(_), Some(_)) => self.failovers += 1,
        }
    }
}

/// The region that gets the calls of a service. `None` if no instance is healthy.
pub(super) fn called_region(service: &Service) -> Option<LookupRegion> {
    service.healthy().iter().next().map(region_of)
}

fn region_of(one: &ServiceInstance) -> LookupRegion {
    one.instance.origin.as_ref().map_or(LookupRegion::Home, |origin| LookupRegion::Named(Arc::clone(&origin.source)))
}
