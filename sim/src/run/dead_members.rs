//! Checks the guarantee of SWIM: each dead member is noticed in time, as long as some members run freely.

use std::time::Duration;

use tidings_core::membership::Peer;
use tidings_core::node::Node;
use tidings_core::swim::NOTICED_WITHIN;
use tidings_core::time::Time;

use crate::world::check::is_sampled;
use crate::world::{ClusterHosts, HostIndex, World};

/// So many members must run freely: one that suspects, and a quorum of helpers.
const FREE_MIN: usize = 4;
/// At least one member in so many must run freely, or the helpers are too hard to find.
const FREE_ONE_IN: usize = 4;

/// Which crashes were checked, and since when the network works.
#[derive(Default, Debug)]
pub(crate) struct DeadMembers {
    /// When the network last had a cut, heavy loss or forged gossip.
    troubled_at: Time,
    /// How many of the crashes in the log were checked.
    checked: usize,
}

impl DeadMembers {
    /// Checks the crashes whose time is over. Call it about once a second.
    ///
    /// # Errors
    /// The error names the dead host, and a host that runs freely and still takes it to be reachable.
    pub(crate) fn check(&mut self, world: &World) -> Result<(), String> {
        let (now, truth) = (world.now(), world.ground_truth());
        if truth.has_cut() || truth.has_heavy_loss() || world.has_recent_forged_gossip() {
            self.troubled_at = now;
        }
        for crash in &world.report_log().losses()[self.checked..] {
            let waited = now.since(crash.at.max(self.troubled_at));
            if waited < NOTICED_WITHIN {
                break;
            }
            let cluster = world.cluster_of(crash.host);
            let free = free_members(cluster);
            let are_enough = free.len() >= FREE_MIN && free.len() * FREE_ONE_IN >= cluster.running().count();
            if !are_enough || waited < limit(free[0].1) {
                break;
            }
            let is_dead = |peer: &Peer| (peer.id, peer.epoch()) == crash.start();
            let mut sampled = free.iter().filter(|(host, _)| is_sampled(*host, world.host_count()));
            if let Some((observer, node)) = sampled.find(|(_, node)| node.live_members().iter().any(is_dead)) {
                let host = crash.host;
                let limit = limit(node);
                return Err(format!(
                    "dead host {host} is in the view of host {observer} after {waited:.0?}, limit {limit:.0?}"
                ));
            }
            self.checked += 1;
        }
        Ok(())
    }
}

/// The guarantee, and the time that a detection takes with the member's settings.
fn limit(node: &Node) -> Duration {
    NOTICED_WITHIN + node.estimate().detect_worst
}

/// The members that have run SWIM without a fault of their own for [`NOTICED_WITHIN`].
fn free_members(cluster: ClusterHosts<'_>) -> Vec<(HostIndex, &Node)> {
    let truth = cluster.world.ground_truth();
    let free = cluster.running().filter(|(host, _)| truth.has_run_freely_for(*host, NOTICED_WITHIN));
    let nodes = free.filter_map(|(host, process)| Some((host, process.as_tidings()?)));
    nodes.filter(|(_, node)| node.swim_group().next().is_some()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::world::WorldConfig;

    #[test]
    fn a_member_that_stays_in_the_views_after_its_logged_crash_is_an_error() {
        let mut world = World::new(WorldConfig::new(1));
        crate::experiment::join(&mut world, 6).unwrap();
        world.run_for(Duration::from_secs(5));
        world.crash(5);
        let mut dead = DeadMembers::default();
        world.run_for(NOTICED_WITHIN * 2);
        assert_eq!((dead.check(&world), dead.checked), (Ok(()), 1));
        // Host 4 goes on answering, so no member notices this crash.
        let now = world.now();
        world.report_log_mut().stopped(now, 4, false);
        world.run_for(NOTICED_WITHIN);
        assert_eq!(dead.check(&world), Ok(()));
        world.run_for(Duration::from_secs(2));
        assert_eq!(dead.check(&world).unwrap_err(), "dead host 4 is in the view of host 0 after 62s, limit 61s");
    }
}
