//! The calls of one member: where its view sends them, and which of them fail.

use std::collections::BTreeMap;
use std::time::Duration;

use tidings_core::time::Time;

use super::causes::OutageCause;
use super::totals::CallTotals;
use crate::world::{CallTier, HostIndex, REPORT_DELAY_MAX, TierChange, World};

/// A process that has yet to join makes its first call after this time.
pub(super) const FIRST_CALL_AFTER: Duration = Duration::from_secs(1);

pub(super) struct CallingMember {
    /// By the host of the callee.
    routes: Vec<CallRoute>,
    tiers: BTreeMap<CallTier, TierRoutes>,
    /// The routes that work, whether or not the view has them.
    working: usize,
    /// A member that has lost several others and reaches none keeps its view on purpose, so it has nothing to notice.
    is_isolated: bool,
    is_calling: bool,
    /// The calls of an empty view count for this fault.
    last_fault: OutageCause,
    counted_until: Time,
}

/// The way from a caller to one other host.
#[derive(Clone, Copy, Default)]
struct CallRoute {
    tier: Option<CallTier>,
    works: bool,
    /// When `works` or `fault` last changed.
    since: Time,
    /// The fault that last broke the route.
    fault: OutageCause,
    /// Whether the view has yet to follow the last change of `works`.
    is_view_behind: bool,
}

/// The number of routes in a tier, and of the broken ones by their fault.
#[derive(Default)]
struct TierRoutes {
    all: isize,
    broken: BTreeMap<OutageCause, isize>,
}

impl CallRoute {
    fn is_view_right(&self) -> bool {
        self.works == (self.tier == Some(CallTier::Healthy))
    }
}

impl CallingMember {
    /// A caller with the present view of `host`. No route works until [`Self::update_routes`] says so.
    pub(super) fn new(host: HostIndex, world: &World) -> Self {
        let tiers = world.call_tiers(host);
        let mut caller = Self {
            routes: Vec::with_capacity(world.host_count()),
            tiers: BTreeMap::new(),
            working: 0,
            is_isolated: false,
            is_calling: world.ground_truth().makes_calls(host),
            last_fault: None,
            counted_until: if tiers.is_empty() { world.now() + FIRST_CALL_AFTER } else { world.now() },
        };
        for (callee, tier) in tiers {
            let tier = caller.route(callee).tier.max(Some(tier));
            caller.set_route(callee, CallRoute { tier, ..CallRoute::default() });
        }
        caller
    }

    /// A member that pauses or ends makes no calls, so it does not matter how soon it follows a fault.
    pub(super) fn set_calling(&mut self, now: Time, is_calling: bool, totals: &mut CallTotals) {
        self.count_calls(now, totals);
        self.is_calling = is_calling;
        self.routes.iter_mut().for_each(|route| route.is_view_behind &= is_calling);
    }

    /// Applies a change of the view.
    pub(super) fn apply(&mut self, change: TierChange, totals: &mut CallTotals) {
        self.count_calls(change.at, totals);
        let mut route = CallRoute { tier: change.tier, ..self.route(change.callee) };
        let after = change.at.since(route.since);
        if route.is_view_right() {
            self.note_reaction(route, Some(after), totals);
            route.is_view_behind = false;
        } else if route.works && after <= REPORT_DELAY_MAX {
            // The report of a short fault may come after its end.
            route.is_view_behind = self.is_calling;
        }
        self.set_route(change.callee, route);
    }

    /// Sets why the calls to each of `callees` fail. They count for one cause for as long as it lasts.
    pub(super) fn update_routes(
        &mut self,
        now: Time,
        callees: impl Iterator<Item = (HostIndex, Vec<OutageCause>)>,
        totals: &mut CallTotals,
    ) {
        self.count_calls(now, totals);
        for (callee, causes) in callees {
            let before = self.route(callee);
            let is_unchanged = if before.works { causes.is_empty() } else { causes.contains(&before.fault) };
            if is_unchanged {
                continue;
            }
            // A healing that the next fault interrupts has not failed.
            if !before.works {
                self.note_reaction(before, None, totals);
            }
            let mut route = CallRoute { works: causes.is_empty(), since: now, ..before };
            route.is_view_behind = self.is_calling && !route.is_view_right();
            if let Some(&cause) = causes.first() {
                route.fault = cause;
                self.last_fault = cause;
            }
            self.set_route(callee, route);
        }
        let listed: isize = self.tiers.values().map(|tier| tier.all).sum();
        self.is_isolated = self.working == 0 && (self.is_isolated || listed > 1);
    }

    pub(super) fn finish(mut self, totals: &mut CallTotals) {
        self.count_calls(totals.end(), totals);
        for route in &self.routes {
            self.note_reaction(*route, None, totals);
        }
    }

    /// Notes how soon the view followed the last change of a route, or with `None` that it never did.
    fn note_reaction(&self, route: CallRoute, after: Option<Duration>, totals: &mut CallTotals) {
        if !route.is_view_behind {
            return;
        }
        let Some(fault) = route.fault else { return };
        if route.works {
            totals.add_healing(fault, route.since, after);
        } else if !self.is_isolated {
            totals.add_notice(fault, after);
        }
    }

    /// Counts the calls until `now`. They are spread evenly over the highest tier that has a member.
    fn count_calls(&mut self, now: Time, totals: &mut CallTotals) {
        let during = self.counted_until..now.min(totals.end());
        let seconds = during.end.since(during.start).as_secs_f64();
        self.counted_until = self.counted_until.max(now);
        // The only member of a cluster has no route.
        if !self.is_calling || self.routes.is_empty() || seconds == 0.0 {
            return;
        }
        totals.add_calls(seconds);
        let is_avoidable = self.working > 0;
        let Some(tier) = self.tiers.values().rfind(|tier| tier.all > 0) else {
            return totals.add_lost(self.last_fault, during, 1.0, is_avoidable);
        };
        for (fault, broken) in &tier.broken {
            totals.add_lost(*fault, during.clone(), *broken as f64 / tier.all as f64, is_avoidable);
        }
    }

    fn route(&mut self, callee: HostIndex) -> CallRoute {
        if callee >= self.routes.len() {
            self.routes.resize(callee + 1, CallRoute::default());
        }
        self.routes[callee]
    }

    fn set_route(&mut self, callee: HostIndex, route: CallRoute) {
        let before = std::mem::replace(&mut self.routes[callee], route);
        self.working = self.working + usize::from(route.works) - usize::from(before.works);
        self.count_in_tier(before, -1);
        self.count_in_tier(route, 1);
    }

    fn count_in_tier(&mut self, route: CallRoute, change: isize) {
        let Some(tier) = route.tier else { return };
        let tier = self.tiers.entry(tier).or_default();
        tier.all += change;
        if !route.works {
            *tier.broken.entry(route.fault).or_default() += change;
            tier.broken.retain(|_, count| *count > 0);
        }
    }
}
