//! Hosts that change their address, and members that advertise a wrong one.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use tidings_core::effect::Input;
use tidings_core::node::Node;

use super::host::{SimulatedHost, moved};
use super::{HostIndex, World, WorldEvent};
use crate::world::process::Process;

/// What a member finds on a host that has lost its address: the bridge of Docker, which is the same on every host.
const BRIDGE: IpAddr = IpAddr::V4(Ipv4Addr::new(172, 17, 0, 1));

impl World {
    /// Gives a host a new address and informs its node. Datagrams to the old address are lost.
    pub fn readdress(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("readdress {host}"));
        self.hosts[host].addr = moved(self.hosts[host].addr);
        self.announce_address(host);
    }

    /// Gives a host the IP address of another one, with a port of its own. Only its member can tell: faults stay apart.
    pub(crate) fn move_beside(&mut self, host: HostIndex, other: HostIndex) {
        let mut addr = self.hosts[other].addr;
        addr.set_port(addr.port() + 1 + host as u16);
        self.hosts.take_address(host, addr);
        self.announce_address(host);
    }

    /// Sets whether the member on `host` advertises an address at which no other reaches it. Its datagrams still leave
    /// from the address of the host, and answers to that address arrive.
    pub(crate) fn set_misadvertising(&mut self, host: HostIndex, misadvertises: bool) {
        self.trace.fault(self.net.now, &format!("misadvertise {host} {misadvertises}"));
        self.hosts[host].misadvertises = misadvertises;
        self.update_anomaly(host);
        self.announce_address(host);
    }

    /// The hosts whose present address the member on `host` has, as that of a seed or of a member.
    pub(crate) fn hosts_known_to(&self, host: HostIndex) -> impl Iterator<Item = HostIndex> {
        let node = self.node(host).and_then(Process::as_tidings);
        let members = node.into_iter().flat_map(Node::known_addrs).map(|(_, addr)| addr);
        let sought = node.into_iter().flat_map(Node::sought_addrs);
        self.hosts[host].seeds.iter().copied().chain(members).chain(sought).filter_map(|addr| self.hosts.at(addr))
    }

    /// A paused process notices its new address when it runs again.
    fn announce_address(&mut self, host: HostIndex) {
        if let Some(event) = self.store_if_paused(WorldEvent::AddressChanged { host }) {
            self.handle_event(event);
        }
    }
}

impl SimulatedHost {
    pub(super) const fn advertised(&self) -> SocketAddr {
        if self.misadvertises { SocketAddr::new(BRIDGE, self.addr.port()) } else { self.addr }
    }

    /// The input that tells the node its address; `None` if no node runs.
    pub(super) fn address_input(&self) -> Option<Input<'static>> {
        self.node.is_some().then(|| Input::ChangeAddress(self.advertised()))
    }
}
