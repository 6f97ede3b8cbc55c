//! The hosts of a world, by number and by address.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::{Deref, DerefMut};

use tidings_core::membership::NodeId;

use super::HostIndex;
use super::host::{HOSTS_MAX, SimulatedHost, address, index_at};

#[derive(Default, Debug)]
pub(super) struct HostTable {
    hosts: Vec<SimulatedHost>,
    /// Addresses that moved from one host to another, each with the host that has it now.
    taken: BTreeMap<SocketAddr, HostIndex>,
}

impl HostTable {
    /// Adds a host on which nothing runs yet.
    ///
    /// # Panics
    /// If there are [`HOSTS_MAX`] hosts already.
    pub(super) fn add(&mut self, zone: &str, seeds: Vec<SocketAddr>, id: NodeId) -> HostIndex {
        let index = self.hosts.len();
        assert!(index < HOSTS_MAX, "{} hosts, the limit is {HOSTS_MAX}", index + 1);
        self.hosts.push(SimulatedHost::new(index, zone, seeds, id));
        index
    }

    /// The host that has this address now.
    pub(super) fn at(&self, addr: SocketAddr) -> Option<HostIndex> {
        if let Some(&host) = self.taken.get(&addr) {
            return Some(host);
        }
        let index = index_at(addr)?;
        (self.hosts.get(index)?.addr == addr).then_some(index)
    }

    /// The address of a host. The host need not exist yet.
    pub(super) fn address_of(&self, host: HostIndex) -> SocketAddr {
        self.hosts.get(host).map_or_else(|| address(host), |host| host.addr)
    }

    pub(super) fn take_address(&mut self, host: HostIndex, addr: SocketAddr) {
        self.hosts[host].addr = addr;
        self.taken.insert(addr, host);
    }

    pub(super) fn swap_addresses(&mut self, one: HostIndex, other: HostIndex) {
        let addrs = (self.hosts[one].addr, self.hosts[other].addr);
        (self.hosts[other].addr, self.hosts[one].addr) = addrs;
        self.taken.extend([(addrs.0, other), (addrs.1, one)]);
    }
}

impl Deref for HostTable {
    type Target = [SimulatedHost];

    fn deref(&self) -> &[SimulatedHost] {
        &self.hosts
    }
}

impl DerefMut for HostTable {
    fn deref_mut(&mut self) -> &mut [SimulatedHost] {
        &mut self.hosts
    }
}
