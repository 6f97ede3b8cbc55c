//! Counts the calls that a run loses, and measures how soon each fault is noticed and healed.
//!
//! Every running member calls the others at the same constant rate. The shares are computed from the times at which
//! views and faults change, so no call is simulated.

mod caller;
mod causes;
#[cfg(test)]
mod tests;
mod totals;

use tidings_core::time::Time;

use crate::figures::fault_figures::FaultNumber;
use crate::world::report_log::StartKey;
use crate::world::{HostIndex, World};
use caller::CallingMember;
use causes::OutageCauses;
use totals::CallTotals;

/// Follows the calls of all members from the beginning of the timeline.
pub(super) struct CallMeter {
    hosts: Vec<HostCondition>,
    /// `None` for a host without a process.
    callers: Vec<Option<CallingMember>>,
    causes: OutageCauses,
    totals: CallTotals,
}

/// What decides the calls from and to a host, apart from its links.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
struct HostCondition {
    start: Option<StartKey>,
    makes_calls: bool,
    takes_calls: bool,
    is_blocked: bool,
}

impl HostCondition {
    fn of(host: HostIndex, world: &World) -> Self {
        let truth = world.ground_truth();
        Self {
            start: world.report_log().start_on(host),
            makes_calls: truth.makes_calls(host),
            takes_calls: truth.takes_calls(host),
            is_blocked: truth.is_blocked(host),
        }
    }
}

impl CallMeter {
    /// Calls count from now until `end`.
    pub(super) fn begin(world: &mut World, end: Time) -> Self {
        let mut meter = Self {
            hosts: Vec::new(),
            callers: Vec::new(),
            causes: OutageCauses::default(),
            totals: CallTotals::between(world.now(), end),
        };
        meter.update(world, None);
        meter
    }

    /// Call this before and after each change of hosts or links. Calls that begin to fail now count for `fault`.
    pub(super) fn update(&mut self, world: &mut World, fault: Option<FaultNumber>) {
        for change in world.take_tier_changes() {
            if let Some(Some(caller)) = self.callers.get_mut(change.caller) {
                caller.apply(change, &mut self.totals);
            }
        }
        let changed = self.update_hosts(world);
        let have_links_changed = self.causes.update(world, fault);
        let all: Vec<HostIndex> = (0..self.hosts.len()).collect();
        for (host, caller) in self.callers.iter_mut().enumerate() {
            let Some(caller) = caller else { continue };
            let callees = if have_links_changed || changed.binary_search(&host).is_ok() { &all } else { &changed };
            let callees = callees.iter().filter(|callee| **callee != host && world.layout().joins(host, **callee));
            let routes = callees.map(|&callee| (callee, self.causes.of_call(host, callee, world)));
            caller.update_routes(world.now(), routes, &mut self.totals);
        }
    }

    /// Starts, pauses and stops the callers. Returns the hosts that have changed, in order.
    fn update_hosts(&mut self, world: &World) -> Vec<HostIndex> {
        self.hosts.resize(world.host_count(), HostCondition::default());
        self.callers.resize_with(world.host_count(), || None);
        let mut changed = Vec::new();
        for (host, (known, caller)) in self.hosts.iter_mut().zip(&mut self.callers).enumerate() {
            let present = HostCondition::of(host, world);
            if *known == present {
                continue;
            }
            if let Some(caller) = caller {
                caller.set_calling(world.now(), present.makes_calls, &mut self.totals);
            }
            if known.start != present.start {
                *caller = present.start.map(|_| CallingMember::new(host, world));
            }
            *known = present;
            changed.push(host);
        }
        changed
    }

    pub(super) fn finish(mut self, world: &mut World) -> CallTotals {
        self.update(world, None);
        for caller in self.callers.into_iter().flatten() {
            caller.finish(&mut self.totals);
        }
        self.totals
    }
}
