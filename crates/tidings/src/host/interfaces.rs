//! The addresses of this machine, with what the kernel knows of where each one leads. Names of interfaces decide
//! nothing. Only Linux tells the kinds of interfaces, and which addresses are temporary.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};

use if_addrs::IfAddr;

use super::netlink::{attribute, dump, field};
use tidings_core::sorted_map::SortedMap;
use tidings_core::view::{OwnBridges, is_within};

/// No network has these addresses (RFC 7526 and RFC 6666), so only a default route leads to them.
const BEYOND_ALL_NETWORKS: [IpAddr; 2] =
    [IpAddr::V4(Ipv4Addr::new(192, 88, 99, 1)), IpAddr::V6(Ipv6Addr::new(0x100, 0, 0, 0, 0, 0, 0, 1))];

/// Limit on the other members whose routes are looked up.
const ROUTED_MAX: usize = 16;

/// An address of this machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct LocalAddress {
    pub(crate) interface: String,
    pub(crate) index: u32,
    pub(crate) ip: IpAddr,
    pub(crate) prefix_len: u8,
    pub(crate) reach: InterfaceReach,
    /// Whether it is a privacy address of IPv6, which expires within days.
    pub(crate) is_temporary: bool,
    pub(crate) has_default_route: bool,
    /// Whether a route to a seed leaves from it.
    pub(crate) leads_to_seeds: bool,
    /// The same for a member that has answered.
    pub(crate) leads_to_answer: bool,
}

/// Where an interface leads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InterfaceReach {
    OtherMachines,
    /// It is virtual and has no other end, or its cable is out.
    Nowhere,
    /// It is a bridge that has only containers and virtual machines as ports, and no default route.
    OwnGuests,
}

impl LocalAddress {
    pub(crate) fn has_in_subnet(&self, ip: IpAddr) -> bool {
        is_within(ip, self.ip, self.prefix_len)
    }

    /// Whether it is neither loopback nor that of a bridge for guests.
    pub(crate) fn may_lead_outside(&self) -> bool {
        self.reach != InterfaceReach::OwnGuests && !self.ip.is_loopback()
    }
}

/// The addresses of this machine, without the facts that [`add_facts`] finds.
pub(crate) fn addresses() -> io::Result<Vec<LocalAddress>> {
    #[cfg(feature = "simulation")]
    if super::is_simulated() {
        return Ok(vec![crate::simulation::current::interface()]);
    }
    let address = |one: if_addrs::Interface| LocalAddress {
        index: one.index.unwrap_or_default(),
        ip: one.ip(),
        prefix_len: match &one.addr {
            IfAddr::V4(addr) => addr.prefixlen,
            IfAddr::V6(addr) => addr.prefixlen,
        },
        reach: if one.is_oper_up() { InterfaceReach::OtherMachines } else { InterfaceReach::Nowhere },
        is_temporary: false,
        has_default_route: false,
        leads_to_seeds: false,
        leads_to_answer: false,
        interface: one.name,
    };
    Ok(if_addrs::get_if_addrs()?.into_iter().map(address).collect())
}

/// The IP addresses of this machine; none if they cannot be listed.
pub fn ips() -> Vec<IpAddr> {
    addresses().into_iter().flatten().map(|one| one.ip).collect()
}

/// Whether this machine can listen on IPv6.
pub(crate) fn has_ipv6() -> bool {
    !super::is_simulated() && UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).is_ok()
}

/// Whether this machine does not have the address. To bind it would prove nothing, because hosts with a floating
/// address often allow that for any. The route is asked first, since a list of all addresses can be long.
pub fn is_foreign(ip: IpAddr) -> bool {
    let is_own_source = !super::is_simulated() && source_towards(ip) == Some(ip);
    !ip.is_loopback() && !is_own_source && !ips().contains(&ip)
}

/// The addresses of this machine's own bridges. The bridge with the `advertised` address does not count, because its
/// uplink may only look like a container's.
pub(crate) fn own_bridges(advertised: IpAddr) -> Vec<LocalAddress> {
    let mut own = addresses().unwrap_or_default();
    add_facts(&mut own, &[], &[]);
    let uplink = own.iter().find(|one| one.ip == advertised).map(|one| one.index);
    own.retain(|one| one.reach == InterfaceReach::OwnGuests && Some(one.index) != uplink);
    own
}

/// The subnets of the bridges of a machine that advertises this address.
pub(crate) fn bridges_beside(advertised: IpAddr) -> OwnBridges {
    own_bridges(advertised).iter().map(|one| (one.ip, one.prefix_len)).collect()
}

/// Finds out where each address leads. `seeds` and `answered` are addresses of other members.
pub(crate) fn add_facts(addresses: &mut [LocalAddress], seeds: &[IpAddr], answered: &[IpAddr]) {
    if super::is_simulated() {
        return;
    }
    let temporary = temporary_addresses();
    addresses.iter_mut().for_each(|one| one.is_temporary = temporary.contains(&one.ip));
    let is_elsewhere = |ip: &&IpAddr| !ip.is_loopback() && addresses.iter().all(|one| one.ip != **ip);
    let to_seeds = sources(addresses, seeds.iter().filter(is_elsewhere).take(ROUTED_MAX));
    let to_answered = sources(addresses, answered.iter());
    let by_default = sources(addresses, BEYOND_ALL_NETWORKS.iter());
    let has_default: Vec<_> =
        addresses.iter().filter(|one| by_default.contains(&one.ip)).map(|one| one.index).collect();
    let reach = reach_of_links();
    for one in addresses {
        one.leads_to_seeds = to_seeds.contains(&one.ip);
        one.leads_to_answer = to_answered.contains(&one.ip);
        one.has_default_route = by_default.contains(&one.ip);
        if let Some(reach) = reach.get(&one.index).filter(|_| !has_default.contains(&one.index)) {
            one.reach = *reach;
        }
    }
}

/// The addresses from which the routing table sends to these targets. A temporary one stands for its whole subnet.
fn sources<'t>(addresses: &[LocalAddress], targets: impl Iterator<Item = &'t IpAddr>) -> Vec<IpAddr> {
    let used: Vec<_> = targets.filter_map(|target| source_towards(*target)).collect();
    let temporary = || addresses.iter().filter(|one| one.is_temporary && used.contains(&one.ip));
    let stable = addresses.iter().map(|one| one.ip).filter(|ip| temporary().any(|one| one.has_in_subnet(*ip)));
    stable.chain(used.iter().copied()).collect()
}

/// `None` if there is no route. Connecting a UDP socket sends nothing.
pub(crate) fn source_towards(target: IpAddr) -> Option<IpAddr> {
    let any: IpAddr = if target.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect((target, 1)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

fn temporary_addresses() -> Vec<IpAddr> {
    const IFA_F_TEMPORARY: u8 = 1;
    let temporary = |line: &str| {
        let [address, _, _, _, flags, _] = line.split_whitespace().collect::<Vec<_>>()[..] else { return None };
        let address = Ipv6Addr::from(u128::from_str_radix(address, 16).ok()?);
        (u8::from_str_radix(flags, 16).ok()? & IFA_F_TEMPORARY != 0).then_some(address.into())
    };
    std::fs::read_to_string("/proc/self/net/if_inet6").unwrap_or_default().lines().filter_map(temporary).collect()
}

pub(super) const NETLINK_ROUTE: i32 = 0;
const RTM_GETLINK: u16 = 18;
const IFF_LOOPBACK: u32 = 8;
const IFLA_MASTER: u16 = 10;
const IFLA_LINKINFO: u16 = 18;
const IFLA_INFO_KIND: u16 = 1;

/// The size of `ifinfomsg`, and offsets in it.
const LINK_HEADER_BYTES: usize = 16;
const INDEX_AT: usize = 4;
const FLAGS_AT: usize = 8;

/// The interfaces that lead to no other machine, by their index.
fn reach_of_links() -> SortedMap<u32, InterfaceReach> {
    let (mut reach, mut with_uplink) = (SortedMap::new(), Vec::new());
    let mut note = |link: &[u8]| {
        let number = |bytes, at| field(bytes, at).map(u32::from_ne_bytes);
        let (index, attributes) = (number(link, INDEX_AT)?, link.get(LINK_HEADER_BYTES..)?);
        let kind = attribute(attributes, IFLA_LINKINFO).and_then(|info| attribute(info, IFLA_INFO_KIND));
        match kind.unwrap_or_default() {
            b"veth\0" | b"netkit\0" | b"tun\0" => {}
            b"bridge\0" => drop(reach.insert(index, InterfaceReach::OwnGuests)),
            b"dummy\0" => drop(reach.insert(index, InterfaceReach::Nowhere)),
            _ if number(link, FLAGS_AT)? & IFF_LOOPBACK != 0 => drop(reach.insert(index, InterfaceReach::Nowhere)),
            _ => with_uplink.push(number(attribute(attributes, IFLA_MASTER)?, 0)?),
        }
        Some(())
    };
    // Where a sandbox forbids netlink, routes and use still decide.
    let _ = dump(NETLINK_ROUTE, RTM_GETLINK, &[0; LINK_HEADER_BYTES], |link| note(link).unwrap_or_default());
    reach.retain(|index, _| !with_uplink.contains(index));
    reach
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_contains_only_addresses_of_its_own_family() {
        assert!(is_within("2001:db8::5".parse().unwrap(), "2001:db8::".parse().unwrap(), 32));
        assert!(!is_within("10.0.0.1".parse().unwrap(), "::".parse().unwrap(), 0));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn the_loopback_interface_leads_nowhere() {
        let mut listed = addresses().unwrap();
        add_facts(&mut listed, &[], &[]);
        let loopback = listed.iter().find(|one| one.ip == Ipv4Addr::LOCALHOST).unwrap();
        assert_eq!(loopback.reach, InterfaceReach::Nowhere);
    }
}
