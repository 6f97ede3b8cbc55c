//! Lists the TCP sockets of this machine with Linux's `sock_diag` (see `sock_diag(7)`).
//!
//! `/proc/net/tcp` has the same facts, but takes seconds to read on a machine with many connections.

use std::io;

use super::netlink::dump;

pub(super) const AF_INET: u8 = 2;
pub(super) const ESTABLISHED: u8 = 1;

/// Offsets in `inet_diag_msg`.
pub(super) const PORT_AT: usize = 4;
pub(super) const INODE_AT: usize = 68;

const AF_INET6: u8 = 10;
const NETLINK_SOCK_DIAG: i32 = 4;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const IPPROTO_TCP: u8 = 6;

/// The size of `inet_diag_req_v2`.
const REQUEST_BYTES: usize = 56;

/// Gives `each` the `inet_diag_msg` of every socket in one of these states at this local port. Zero stands for all.
pub(super) fn each_socket(states: &[u8], port: u16, mut each: impl FnMut(&[u8])) -> io::Result<()> {
    let states: u32 = states.iter().map(|state| 1 << state).sum();
    for family in [AF_INET, AF_INET6] {
        let mut request = vec![family, IPPROTO_TCP, 0, 0];
        request.extend(states.to_ne_bytes());
        request.extend(port.to_be_bytes());
        request.resize(REQUEST_BYTES, 0);
        dump(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, &request, &mut each)?;
    }
    Ok(())
}
