//! The TCP listeners of this machine that have `IPV6_V6ONLY`. Only Linux's `sock_diag` shows that option.

use super::netlink::{attribute, field};
use super::sock_diag::{self, INODE_AT, LISTEN};

/// The size of `inet_diag_msg`. The attributes follow it.
const MESSAGE_BYTES: usize = 72;
const INET_DIAG_SKV6ONLY: u16 = 11;

/// The inodes of the TCP listeners that take no IPv4; none if the kernel does not tell.
pub fn ipv6_only_listeners() -> Vec<u64> {
    let mut inodes = Vec::new();
    // Where a sandbox forbids netlink, each listener counts as Linux makes it by default: for both families.
    let _ = sock_diag::each_socket(&[LISTEN], 0, |socket| inodes.extend(inode_if_ipv6_only(socket)));
    inodes
}

fn inode_if_ipv6_only(socket: &[u8]) -> Option<u64> {
    let option = attribute(socket.get(MESSAGE_BYTES..)?, INET_DIAG_SKV6ONLY)?;
    let inode = u32::from_ne_bytes(field(socket, INODE_AT)?);
    (option.first() == Some(&1)).then_some(u64::from(inode))
}
