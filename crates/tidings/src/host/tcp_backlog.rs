//! The TCP connections of this machine that wait for their server, from Linux's `sock_diag` (see `sock_diag(7)`).
//!
//! `/proc/net/tcp` has the same facts, but takes seconds to read on a machine with many connections.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::netlink::{dump, field};

/// How a connection waits for its server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Waiting {
    /// It is in the listen queue with a request, and its caller is still there.
    QueuedRequest,
    /// It has bytes that the server has not read, or is queued without any. That may be a request, or last for ever.
    Unread,
}

/// Waiting connections, by the number that the kernel has for each.
pub(crate) type Backlog = BTreeMap<u64, Waiting>;

const AF_INET: u8 = 2;
const AF_INET6: u8 = 10;
const NETLINK_SOCK_DIAG: i32 = 4;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const IPPROTO_TCP: u8 = 6;
const ESTABLISHED: u8 = 1;
const CLOSE_WAIT: u8 = 8;

/// The size of `inet_diag_req_v2`.
const REQUEST_BYTES: usize = 56;

/// Offsets in `inet_diag_msg`.
const STATE_AT: usize = 1;
const PORT_AT: usize = 4;
const COOKIE_AT: usize = 44;
const UNREAD_AT: usize = 56;
const INODE_AT: usize = 68;

/// The connections that wait at these local ports. This blocks for about a millisecond.
pub(crate) fn read(ports: &BTreeSet<u16>) -> io::Result<Backlog> {
    let mut backlog = Backlog::new();
    for family in [AF_INET, AF_INET6] {
        let add = |message: &[u8]| backlog.extend(waiting_connection(message, ports));
        dump(NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, &request(family, ports), add)?;
    }
    Ok(backlog)
}

fn request(family: u8, ports: &BTreeSet<u16>) -> Vec<u8> {
    // The kernel can select one port. Zero stands for all.
    let port = ports.first().copied().filter(|_| ports.len() == 1).unwrap_or(0);
    let states: u32 = 1 << ESTABLISHED | 1 << CLOSE_WAIT;
    let mut bytes = vec![family, IPPROTO_TCP, 0, 0];
    bytes.extend(states.to_ne_bytes());
    bytes.extend(port.to_be_bytes());
    bytes.resize(REQUEST_BYTES, 0);
    bytes
}

fn waiting_connection(message: &[u8], ports: &BTreeSet<u16>) -> Option<(u64, Waiting)> {
    ports.get(&u16::from_be_bytes(field(message, PORT_AT)?))?;
    let has_caller_closed = field(message, STATE_AT)? == [CLOSE_WAIT];
    // The end of the stream counts as one byte.
    let has_unread = u32::from_ne_bytes(field(message, UNREAD_AT)?) > u32::from(has_caller_closed);
    // A connection gets its inode when it is accepted.
    let is_queued = field(message, INODE_AT)? == [0; 4] && !has_caller_closed;
    let waiting = match (is_queued, has_unread) {
        (false, false) => return None,
        (true, true) => Waiting::QueuedRequest,
        _ => Waiting::Unread,
    };
    Some((u64::from_ne_bytes(field(message, COOKIE_AT)?), waiting))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_request_waits_until_it_is_accepted_and_read() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let becomes = |wanted: &[Waiting]| {
            for ports in [BTreeSet::from([address.port()]), BTreeSet::from([1, address.port()])] {
                assert!((0..1_000).any(|_| read(&ports).unwrap().values().eq(wanted)), "{wanted:?}");
            }
        };
        let mut caller = TcpStream::connect(address).unwrap();
        becomes(&[Waiting::Unread]);
        caller.write_all(b"x").unwrap();
        becomes(&[Waiting::QueuedRequest]);
        let (mut accepted, _) = listener.accept().unwrap();
        becomes(&[Waiting::Unread]);
        accepted.read_exact(&mut [0]).unwrap();
        // As a TCP check leaves it.
        drop(TcpStream::connect(address).unwrap());
        becomes(&[]);
    }
}
