//! Lists the TCP sockets of this machine with Linux's `sock_diag` (see `sock_diag(7)`).
//!
//! `/proc/net/tcp` has the same facts, but takes seconds to read on a machine with many connections.

use std::io;

use super::netlink::dump;

pub(super) const AF_INET: u8 = 2;
pub(super) const ESTABLISHED: u8 = 1;
pub(super) const LISTEN: u8 = 10;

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

/// The `inet_diag_msg` of one connection. Unlike a list, it costs the same with any number of sockets.
#[cfg(all(feature = "http", target_os = "linux"))]
pub(super) fn connection(local: std::net::SocketAddr, peer: std::net::SocketAddr) -> io::Result<Vec<u8>> {
    let mut request = vec![if local.is_ipv4() { AF_INET } else { AF_INET6 }, IPPROTO_TCP, 0, 0];
    request.extend(u32::MAX.to_ne_bytes());
    request.extend(local.port().to_be_bytes());
    request.extend(peer.port().to_be_bytes());
    for end in [local, peer] {
        match end.ip() {
            std::net::IpAddr::V4(ip) => request.extend(ip.octets().into_iter().chain([0; 12])),
            std::net::IpAddr::V6(ip) => request.extend(ip.octets()),
        }
    }
    // Any interface, and `INET_DIAG_NOCOOKIE`.
    request.extend([0; 4]);
    request.resize(REQUEST_BYTES, 0xff);
    let mut found = Vec::new();
    super::netlink::ask(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, 0, &request, |socket| found = socket.to_vec())?;
    Ok(found)
}
