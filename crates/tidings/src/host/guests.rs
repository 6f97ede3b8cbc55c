//! The addresses of the containers and virtual machines behind this machine's own bridges.
//!
//! The kernel's table of neighbours decides, and not the subnet of a bridge: many machines have the same one.

use std::net::IpAddr;

use super::interfaces::{NETLINK_ROUTE, own_bridges};
use super::netlink::{attribute, dump, field};

const RTM_GETNEIGH: u16 = 30;
const NDA_DST: u16 = 1;
const NDA_LLADDR: u16 = 2;

/// The size of `ndmsg`, and an offset in it.
const NEIGHBOUR_HEADER_BYTES: usize = 12;
const INDEX_AT: usize = 4;

/// The addresses that have answered on one of this machine's own bridges; none if the kernel does not tell. The bridge
/// with the `advertised` address does not count. This blocks.
pub fn guest_addresses(advertised: IpAddr) -> Vec<IpAddr> {
    let own = own_bridges(advertised);
    let mut guests = Vec::new();
    let note = |message: &[u8]| {
        if let Some((index, ip)) = neighbour(message)
            && own.iter().any(|bridge| bridge.index == index)
        {
            guests.push(ip);
        }
    };
    // Where a sandbox forbids netlink, no bridge is known either.
    let _ = dump(NETLINK_ROUTE, RTM_GETNEIGH, &[0; NEIGHBOUR_HEADER_BYTES], note);
    guests
}

/// The index of the interface, and the address. `None` unless the neighbour has told its link-layer address.
fn neighbour(message: &[u8]) -> Option<(u32, IpAddr)> {
    let attributes = message.get(NEIGHBOUR_HEADER_BYTES..)?;
    attribute(attributes, NDA_LLADDR)?;
    let bytes = attribute(attributes, NDA_DST)?;
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    let ip = v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()?;
    Some((u32::from_ne_bytes(field(message, INDEX_AT)?), ip))
}
