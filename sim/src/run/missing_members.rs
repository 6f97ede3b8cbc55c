//! Measures for how long healthy members are missing from the views of other healthy members.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::time::Duration;

use tidings_core::membership::MemberState;
use tidings_core::time::Time;

use crate::run::acquaintance::AcquaintedGroups;
use crate::world::{HostIndex, World};

/// How long a healthy member may be missing from a view without interruption, whatever its past.
const OUT_MAX: Duration = Duration::from_secs(5);

/// Largest number of hosts for which views are compared. Comparing every pair of more hosts would take most of a run.
const HOSTS_ASKED_MAX: usize = 256;

/// Since when the views of healthy members lack other healthy members.
#[derive(Default, Debug)]
pub struct Outages {
    /// When views were last compared.
    checked_at: Time,
    /// Since when the view of an observer lacks a host while both are healthy. The key is (observer, host).
    missing_since: BTreeMap<(HostIndex, HostIndex), Time>,
    /// When the two hosts of such a pair last had no way to find each other. The limit counts from then.
    unacquainted_at: BTreeMap<(HostIndex, HostIndex), Time>,
    longest: Duration,
    has_compared: bool,
}

impl Outages {
    /// The longest time for which a healthy member was missing from the view of another healthy member.
    pub const fn longest(&self) -> Duration {
        self.longest
    }

    /// Like [`longest`](Self::longest), but `None` if no two healthy members were ever compared.
    pub(crate) fn measured(&self) -> Option<Duration> {
        self.has_compared.then_some(self.longest)
    }

    /// Compares all views with the healthy members. Call it about once a second.
    ///
    /// # Errors
    /// The error names the member that was missing for too long, and the host whose view lacked it.
    pub fn check_views(&mut self, world: &World) -> Result<(), String> {
        if world.host_count() > HOSTS_ASKED_MAX {
            return Ok(());
        }
        let (now, truth) = (world.now(), world.ground_truth());
        // A host that is healthy at two calls of this function may have had a short fault in between.
        self.missing_since.retain(|(_, host), _| !truth.had_fault_after(*host, self.checked_at));
        self.checked_at = now;
        if world.has_recent_forged_gossip() {
            self.missing_since.clear();
            return Ok(());
        }
        let healthy: Vec<_> = (0..world.host_count()).filter(|host| truth.is_healthy(*host)).collect();
        self.has_compared |= healthy.len() > 1;
        let mut still = BTreeMap::new();
        for &observer in &healthy {
            let Some(node) = world.node(observer).and_then(|node| node.as_tidings()) else { continue };
            for &host in healthy.iter().filter(|host| **host != observer && world.layout().joins(observer, **host)) {
                let id = world.node(host).expect("healthy hosts run").peer().id;
                let state = node.reachability(id).map(|known| known.state);
                if !matches!(state, Some(MemberState::Reachable | MemberState::Suspect)) {
                    still.insert((observer, host), *self.missing_since.get(&(observer, host)).unwrap_or(&now));
                }
            }
        }
        self.missing_since = still;
        let longest = self.missing_since.values().map(|since| now.since(*since)).max();
        self.longest = self.longest.max(longest.unwrap_or_default());
        let groups = LazyCell::new(|| AcquaintedGroups::of(world));
        for (pair @ (observer, host), since) in &self.missing_since {
            if !groups.are_together(*observer, *host) || cannot_prove_itself(world, *observer, *host) {
                self.unacquainted_at.insert(*pair, now);
            }
            let out_for = now.since(*self.unacquainted_at.get(pair).map_or(since, |at| at.max(since)));
            if out_for > OUT_MAX {
                return Err(format!(
                    "healthy host {host} is missing from the view of host {observer} for {out_for:?}, \
                     limit {OUT_MAX:?}{}",
                    reason(world, *observer, *host).unwrap_or_default()
                ));
            }
        }
        Ok(())
    }
}

/// With identities, an unknown member may have to answer a Hello before it is added, because records can be replayed.
/// It cannot do that over a cut link.
fn cannot_prove_itself(world: &World, observer: HostIndex, host: HostIndex) -> bool {
    world.has_identities() && !world.ground_truth().answers(host, observer) && reason(world, observer, host).is_none()
}

/// Says why `host` is missing from the view of `observer`; `None` if the observer does not know the host.
fn reason(world: &World, observer: HostIndex, host: HostIndex) -> Option<String> {
    let [observer, host] = [observer, host].map(|index| world.node(index)?.as_tidings());
    let [seen, own] = [observer?.reachability(host?.peer().id)?.status, host?.own_status()]
        .map(|status| format!("{}, incarnation {}", status.finding.as_str(), status.incarnation));
    Some(format!("; its status there is {seen}; at the host itself it is {own}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::world::WorldConfig;

    #[test]
    fn a_host_with_a_fault_between_any_two_checks_is_not_healthy_all_the_time() {
        let mut world = World::new(WorldConfig::new(1));
        let first = world.add_node(&[]);
        for _ in 1..5 {
            world.add_node(&[first]);
        }
        world.run_for(Duration::from_secs(10));
        let mut outages = Outages::default();
        for second in 0..20 {
            world.set_isolated(4, true);
            world.run_for(Duration::from_millis(if second < 2 { 3_000 } else { 900 }));
            world.set_isolated(4, false);
            world.run_for(Duration::from_millis(if second < 1 { 2_000 } else { 100 }));
            outages.check_views(&world).expect("the member is never healthy for long");
        }
        assert!(outages.missing_since.contains_key(&(0, 4)), "it is missing all the same");
    }
}
