//! Compares what the views show of other regions with what is registered there.

use std::collections::{BTreeMap, BTreeSet};

use tidings_core::records::{Instance, Key};
use tidings_core::view::scope::{LookupRegion, LookupScope};
use tidings_core::view::{ServiceInstance, ViewReader};

use super::answers::called_region;
use crate::world::report_log::followed_serial;
use crate::world::{HostIndex, World};

/// The instances of all regions that should get calls, by their ids.
#[derive(Clone, Default, Debug)]
pub(crate) struct RegisteredInstances(BTreeMap<Key, RegisteredVersions>);

#[derive(Clone, Copy, Debug)]
struct RegisteredVersions {
    host: HostIndex,
    /// The number of the change with which this process has first registered it. An earlier process had the same id.
    first_serial: u64,
    serial: u64,
}

/// What one view shows of other regions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ShownImports {
    pub(crate) fresh: usize,
    pub(crate) stale: usize,
    /// The last place in the failover order that gets the calls of a service. Home is 0.
    pub(crate) failover_place: usize,
}

impl RegisteredInstances {
    /// Returns whether the instance was registered before.
    pub(super) fn put(&mut self, id: &Key, host: HostIndex, serial: u64) -> bool {
        let first_serial = self.0.get(id).map_or(serial, |before| before.first_serial);
        self.0.insert(id.clone(), RegisteredVersions { host, first_serial, serial }).is_some()
    }

    pub(super) fn remove(&mut self, id: &Key) {
        self.0.remove(id);
    }

    /// Whether this is a version of an instance that is registered.
    pub(super) fn has(&self, instance: &Instance) -> bool {
        self.0.get(&instance.id).is_some_and(|own| followed_serial(instance) >= Some(own.first_serial))
    }
}

impl World {
    /// The instances that are registered now. There are none in a world without regions.
    pub(crate) const fn registered_in_regions(&self) -> &RegisteredInstances {
        self.answers.registered()
    }

    /// What each running member shows of other regions.
    pub(crate) fn shown_imports(&self) -> Vec<ShownImports> {
        let shown = |(_, reader): (HostIndex, ViewReader)| {
            let sources = reader.sources();
            let imports: Vec<_> = sources.iter().flat_map(|source| healthy_in(&reader, &source.name)).collect();
            let stale = imports.iter().filter(|one| is_stale(one)).count();
            let services = reader.scoped(LookupScope::new().failover()).services();
            let places = services.iter().filter_map(|service| match called_region(service)? {
                LookupRegion::Named(name) => Some(reader.failover_order().iter().position(|one| *one == name)? + 1),
                _ => None,
            });
            ShownImports { fresh: imports.len() - stale, stale, failover_place: places.max().unwrap_or(0) }
        };
        self.readers_in_regions().map(shown).collect()
    }

    /// Checks that every view shows each other region at least as it was when `due` was taken: each instance once,
    /// none as stale, and none that had ended by then. If either side has no gateway, all must be stale instead.
    pub(crate) fn imports_have_caught_up(&self, due: &RegisteredInstances) -> Result<(), String> {
        let names = self.regions.iter().flat_map(|regions| &regions.names).enumerate();
        let gateways = || self.running().map(|(host, _)| host).filter(|host| self.is_gateway(*host));
        for (region, name) in names {
            let exports =
                gateways().any(|host| self.layout.of(host) == region && self.exporting_reader(host).is_some());
            for (host, reader) in self.readers_in_regions().filter(|(host, _)| self.layout.of(*host) != region) {
                let shown = healthy_in(&reader, name);
                let checked = if exports && gateways().any(|gateway| self.layout.joins(gateway, host)) {
                    self.check_imports(&shown, region, due)
                } else {
                    let fresh = shown.iter().find(|one| !is_stale(one));
                    fresh.map_or(Ok(()), |one| Err(format!("{} is not marked as stale", one.instance.id)))
                };
                checked.map_err(|what| format!("host {host}, region {name}: {what}"))?;
            }
        }
        Ok(())
    }

    /// Checks that no call goes abroad from a view that has a healthy instance at home.
    pub(crate) fn calls_are_at_home(&self) -> Result<(), String> {
        for (host, reader) in self.readers_in_regions() {
            let with_failover = reader.scoped(LookupScope::new().failover());
            for service in reader.services().iter().filter(|service| service.healthy_len() > 0) {
                let called = with_failover.service(service.name()).and_then(|chosen| called_region(&chosen));
                if called != Some(LookupRegion::Home) {
                    return Err(format!(
                        "host {host}: {} is healthy at home, but {called:?} is called",
                        service.name()
                    ));
                }
            }
        }
        Ok(())
    }

    fn check_imports(&self, shown: &[ServiceInstance], region: usize, due: &RegisteredInstances) -> Result<(), String> {
        let registered = self.registered_in_regions();
        let mut seen = BTreeSet::new();
        for one in shown {
            let id = &one.instance.id;
            let serial = followed_serial(&one.instance);
            let flaws = [
                (!seen.insert(id), "is listed twice"),
                (is_stale(one), "is marked as stale"),
                (!due.has(&one.instance) && !registered.has(&one.instance), "has ended"),
                (due.0.get(id).is_some_and(|due| serial < Some(due.serial)), "is outdated"),
            ];
            if let Some((_, flaw)) = flaws.into_iter().find(|(is_so, _)| *is_so) {
                return Err(format!("{id} {flaw}"));
            }
        }
        let mut of_region = due.0.iter().filter(|(_, instance)| self.layout.of(instance.host) == region);
        let missing = of_region.find(|(id, _)| registered.0.contains_key(*id) && !seen.contains(id));
        missing.map_or(Ok(()), |(id, _)| Err(format!("{id} is missing")))
    }

    /// The views of the running members. There are none in a world without regions.
    fn readers_in_regions(&self) -> impl Iterator<Item = (HostIndex, ViewReader)> {
        let running = self.regions.iter().flat_map(|_| self.running());
        running.filter_map(|(host, _)| Some((host, self.reader(host)?)))
    }
}

/// Whether the instance is an import that is marked as stale.
pub(super) fn is_stale(one: &ServiceInstance) -> bool {
    one.instance.origin.as_ref().is_some_and(|origin| origin.stale_since.is_some())
}

/// The healthy instances of all services of another region.
fn healthy_in(reader: &ViewReader, region: &str) -> Vec<ServiceInstance> {
    let services = reader.scoped(LookupScope::new().region(region)).services();
    services.iter().flat_map(|service| service.healthy().iter().cloned()).collect()
}
