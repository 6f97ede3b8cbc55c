//! The clusters of a world. There is one, unless the world has regions: then each region is a cluster of its own, and
//! its views are compared only with each other.

use std::collections::BTreeSet;

use tidings_core::membership::roster::fingerprint_of;
use tidings_core::records::{Key, Owner};

use super::{HostIndex, World};
use crate::world::process::Process;

/// Which host is in which cluster. Hosts are assigned to the clusters in turn, as to zones.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClusterLayout {
    pub(crate) count: usize,
}

impl Default for ClusterLayout {
    fn default() -> Self {
        Self { count: 1 }
    }
}

impl ClusterLayout {
    /// The number of the cluster of `host`, from 0.
    pub(crate) const fn of(self, host: HostIndex) -> usize {
        host % self.count
    }

    /// Whether two hosts are in the same cluster.
    pub(crate) const fn joins(self, one: HostIndex, other: HostIndex) -> bool {
        self.of(one) == self.of(other)
    }

    /// The hosts of a cluster in their order, whether they exist or not.
    pub(crate) fn hosts(self, cluster: usize) -> impl Iterator<Item = HostIndex> {
        (cluster..).step_by(self.count)
    }

    /// Whether `host` is among the first `count` hosts of its cluster.
    pub(crate) const fn is_among_first(self, host: HostIndex, count: usize) -> bool {
        host / self.count < count
    }
}

/// The hosts of one cluster.
#[derive(Clone, Copy)]
pub(crate) struct ClusterHosts<'a> {
    pub(crate) world: &'a World,
    number: usize,
}

impl<'a> ClusterHosts<'a> {
    /// The nodes that run and are not leaving, each with its host.
    pub(crate) fn running(self) -> impl Iterator<Item = (HostIndex, &'a Process)> {
        let hosts = self.world.hosts.iter().enumerate().skip(self.number).step_by(self.world.layout.count);
        hosts.filter(|(_, host)| !host.is_leaving).filter_map(|(index, host)| Some((index, host.node.as_ref()?)))
    }

    /// The fingerprint that the member list of a node has if it contains exactly the running members.
    pub(crate) fn true_members(self) -> u64 {
        self.running().fold(0, |sum, (_, node)| sum.wrapping_add(fingerprint_of(&node.peer(), 0)))
    }

    /// All instances that are registered at running nodes.
    pub(crate) fn registered_records(self) -> BTreeSet<(Owner, Key)> {
        let hosts = self.running().map(|(host, _)| &self.world.hosts[host]);
        hosts.flat_map(|host| host.registered.iter().map(|key| (host.owner(), key.clone()))).collect()
    }
}

impl World {
    /// Which host is in which cluster.
    pub(crate) const fn layout(&self) -> ClusterLayout {
        self.layout
    }

    /// All clusters, in the order of their numbers.
    pub(crate) fn clusters(&self) -> impl Iterator<Item = ClusterHosts<'_>> {
        (0..self.layout.count).map(|number| ClusterHosts { world: self, number })
    }

    /// The cluster that `host` is in.
    pub(crate) const fn cluster_of(&self, host: HostIndex) -> ClusterHosts<'_> {
        ClusterHosts { world: self, number: self.layout.of(host) }
    }
}
