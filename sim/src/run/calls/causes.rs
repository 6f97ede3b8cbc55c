//! Which faults keep one host from calling another.

use std::collections::BTreeMap;

use crate::figures::fault_figures::FaultNumber;
use crate::world::{HostIndex, World};

/// `None` if no step with figures of its own is the cause.
pub(super) type OutageCause = Option<FaultNumber>;

#[derive(Default)]
pub(super) struct OutageCauses {
    /// For each host, why it takes no calls.
    hosts: Vec<Option<OutageCause>>,
    /// The closed links, with the lower host first.
    links: BTreeMap<(HostIndex, HostIndex), OutageCause>,
    /// The last fault that closed a link. The closed links of a host that is added later count for it.
    last_link_fault: OutageCause,
    cut_changes: u64,
}

impl OutageCauses {
    /// Outages that have begun since the last call count for `fault`. Returns whether any link may have changed.
    pub(super) fn update(&mut self, world: &World, fault: OutageCause) -> bool {
        let truth = world.ground_truth();
        let have_links_changed = std::mem::replace(&mut self.cut_changes, truth.cut_changes()) != truth.cut_changes();
        let first = if have_links_changed { 0 } else { self.hosts.len() };
        let cause = if have_links_changed { fault } else { self.last_link_fault };
        for link in (first..world.host_count()).flat_map(|high| (0..high).map(move |low| (low, high))) {
            if truth.is_link_open(link.0, link.1) {
                self.links.remove(&link);
            } else {
                self.links.entry(link).or_insert_with(|| {
                    self.last_link_fault = cause;
                    cause
                });
            }
        }
        self.hosts.resize(world.host_count(), None);
        for (host, cause) in self.hosts.iter_mut().enumerate() {
            *cause = (!truth.takes_calls(host)).then(|| cause.unwrap_or(fault));
        }
        have_links_changed
    }

    /// Empty if the call succeeds.
    pub(super) fn of_call(&self, caller: HostIndex, callee: HostIndex, world: &World) -> Vec<OutageCause> {
        let of_link = self.links.get(&(caller.min(callee), caller.max(callee))).copied();
        let of_caller = if world.ground_truth().is_blocked(caller) { self.hosts[caller] } else { None };
        [self.hosts[callee], of_link, of_caller].into_iter().flatten().collect()
    }
}
