//! The TCP connections of this machine that wait for their server.

use std::io;

use super::netlink::field;
use super::sock_diag::{ESTABLISHED, INODE_AT, PORT_AT, each_socket};
use tidings_core::sorted_map::{SortedMap, SortedSet};

/// How a connection waits for its server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Waiting {
    /// It is in the listen queue with a request, and its caller is still there.
    QueuedRequest,
    /// It has bytes that the server has not read, or is queued without any. That may be a request, or last for ever.
    Unread,
}

/// Waiting connections, by the number that the kernel has for each.
pub(crate) type Backlog = SortedMap<u64, Waiting>;

const CLOSE_WAIT: u8 = 8;

/// Offsets in `inet_diag_msg`.
const STATE_AT: usize = 1;
const COOKIE_AT: usize = 44;
const UNREAD_AT: usize = 56;

/// The connections that wait at these local ports. This blocks for about a millisecond.
pub(crate) fn read(ports: &SortedSet<u16>) -> io::Result<Backlog> {
    let mut backlog = Backlog::new();
    // The kernel can select only one port.
    let port = ports.first().copied().filter(|_| ports.len() == 1).unwrap_or(0);
    each_socket(&[ESTABLISHED, CLOSE_WAIT], port, |socket| backlog.extend(waiting_connection(socket, ports)))?;
    Ok(backlog)
}

fn waiting_connection(message: &[u8], ports: &SortedSet<u16>) -> Option<(u64, Waiting)> {
    ports.contains(&u16::from_be_bytes(field(message, PORT_AT)?)).then_some(())?;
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
            for ports in [SortedSet::from_iter([address.port()]), SortedSet::from_iter([1, address.port()])] {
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
