//! Lets hours pass for the stall figures of all members, and for nothing else.

use std::collections::BTreeMap;
use std::time::Duration;

use tidings_core::node::Node;

use super::{HostIndex, World};
use crate::world::process::Process;

impl World {
    /// Ages the stall figures by `span`, in which no member has paused.
    pub(crate) fn skip_stall_time(&mut self, span: Duration) {
        let mut figures = BTreeMap::new();
        for host in 0..self.host_count() {
            figures.extend(self.tidings_on(host).map(|node| (node.peer().id, node.skip_stall_time(span))));
        }
        for host in 0..self.host_count() {
            if let Some(node) = self.tidings_on(host) {
                node.limit_stall_figures(|id| figures.get(&id).copied().unwrap_or_default());
            }
        }
    }

    /// Lets the member on `host` believe that it has measured a stall of this length.
    pub(crate) fn assume_stall(&mut self, host: HostIndex, length: Duration) {
        self.tidings_on(host).into_iter().for_each(|node| node.assume_stall(length));
    }

    /// Gives the detector of the member on `host` a random past.
    pub(crate) fn scramble_detector(&mut self, host: HostIndex) {
        self.tidings_on(host).into_iter().for_each(Node::scramble_detector);
    }

    fn tidings_on(&mut self, host: HostIndex) -> Option<&mut Node> {
        match self.hosts[host].node.as_mut()? {
            Process::Tidings(node) => Some(node),
            Process::Foca(_) => None,
        }
    }
}
