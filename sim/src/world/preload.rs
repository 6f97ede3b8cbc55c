//! Members that know each other without a join, which would take most of the time of a large simulation.

use std::time::Duration;

use rand::RngExt as _;
use tidings_core::effect::Input;
use tidings_core::membership::Peer;
use tidings_core::node::Node;

use super::{HostIndex, World};
use crate::world::process::Process;

impl World {
    /// Adds hosts whose members know each other from the start, as if they had joined long ago.
    ///
    /// Each member begins to probe at a random moment within `within`. With zero, all members probe at the same
    /// moments.
    pub fn add_preloaded(&mut self, count: usize, within: Duration) {
        let first = self.hosts.len();
        for _ in 0..count {
            self.add_node(&[]);
        }
        let peers: Vec<Peer> = self.running().map(|(_, node)| node.peer()).collect();
        let mut moments: Vec<(Duration, HostIndex)> =
            (first..first + count).map(|host| (self.net.rng.random_range(Duration::ZERO..=within), host)).collect();
        moments.sort_unstable();
        let begin = self.net.now;
        for (moment, host) in moments {
            self.run_until(begin + moment);
            let now = self.hosts[host].clock.local(self.net.now);
            if let Some(Process::Foca(node)) = &mut self.hosts[host].node {
                node.preload(now, &peers);
            }
            self.handle_network_input(host, Input::Wake);
        }
        self.preload_members(&(0..first + count).collect::<Vec<_>>(), &[]);
    }

    /// Gives the members of tidings on these hosts each other's records, and the seeds for later joins. They must have
    /// started alone.
    pub(crate) fn preload_members(&mut self, hosts: &[HostIndex], seeds: &[HostIndex]) {
        let node = |host: &HostIndex| self.node(*host).and_then(Process::as_tidings);
        let members: Vec<_> = hosts.iter().filter_map(node).map(Node::to_preloaded).collect();
        for host in hosts.iter().copied().filter(|host| node(host).is_some()).collect::<Vec<_>>() {
            // A member that is alone sleeps through its probe rounds, and would take the overdue one for a stall.
            self.handle_network_input(host, Input::Wake);
            self.trace.fault(self.net.now, &format!("preload {host}"));
            // This fails only if the member has left.
            let _ = self.let_node_act(host, |process, now, out, shared| match process {
                Process::Tidings(node) => node.preload(now, &members, out, shared.interner),
                Process::Foca(_) => Ok(()),
            });
            if !seeds.is_empty() && seeds != [host] {
                let addrs: Vec<_> = seeds.iter().map(|seed| self.hosts.address_of(*seed)).collect();
                self.hosts[host].seeds.clone_from(&addrs);
                self.handle_network_input(host, Input::Seeds { addrs, are_all: true });
            }
        }
    }
}
