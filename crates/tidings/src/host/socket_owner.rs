//! The user that owns a TCP socket of this machine, from Linux's `sock_diag`.

use std::io;
use std::net::{IpAddr, SocketAddr};

use super::netlink::field;
use super::sock_diag::{self, ESTABLISHED, INODE_AT, LISTEN, PORT_AT};

/// The states of a connection whose owner sends no more, but may still read.
const FIN_WAIT_1: u8 = 4;
const FIN_WAIT_2: u8 = 5;

/// Offsets in `inet_diag_msg`.
const FAMILY_AT: usize = 0;
const PEER_PORT_AT: usize = 6;
const ADDRESS_AT: usize = 8;
const PEER_ADDRESS_AT: usize = 24;
const USER_AT: usize = 64;

/// Whether this system names the owners of sockets. `port` is one at which the caller listens.
pub fn names_owners(port: u16) -> bool {
    let mut is_named = false;
    sock_diag::each_socket(&[LISTEN], port, |_| is_named = true).is_ok() && is_named
}

/// The user whose socket at `client` is connected to `server`. `None` if no process of this network namespace has that
/// socket open. This blocks for about a millisecond.
///
/// # Errors
/// The kernel does not answer.
pub fn owner_of_connection(client: SocketAddr, server: SocketAddr) -> io::Result<Option<u32>> {
    let ends = [client, server].map(|end| (end.ip().to_canonical(), end.port()));
    let mut owner = None;
    let note = |socket: &[u8]| owner = owner.or_else(|| user_if_open(socket, ends));
    sock_diag::each_socket(&[ESTABLISHED, FIN_WAIT_1, FIN_WAIT_2], client.port(), note)?;
    Ok(owner)
}

fn user_if_open(socket: &[u8], ends: [(IpAddr, u16); 2]) -> Option<u32> {
    // A closed socket has no inode, and the kernel may name root as its user.
    let is_open = field(socket, INODE_AT)? != [0; 4];
    let found = [end(socket, ADDRESS_AT, PORT_AT)?, end(socket, PEER_ADDRESS_AT, PEER_PORT_AT)?];
    field(socket, USER_AT).map(u32::from_ne_bytes).filter(|_| is_open && found == ends)
}

fn end(socket: &[u8], address_at: usize, port_at: usize) -> Option<(IpAddr, u16)> {
    let ip = match field(socket, FAMILY_AT)? {
        [sock_diag::AF_INET] => IpAddr::from(field::<4>(socket, address_at)?),
        _ => IpAddr::from(field::<16>(socket, address_at)?),
    };
    Some((ip.to_canonical(), u16::from_be_bytes(field(socket, port_at)?)))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::{Shutdown, TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_connection_has_an_owner_until_it_is_closed() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = listener.local_addr().unwrap();
        assert!(names_owners(server.port()));
        let stream = TcpStream::connect(server).unwrap();
        let (_accepted, client) = listener.accept().unwrap();
        let user = Some(rustix::process::geteuid().as_raw());
        assert_eq!(owner_of_connection(client, server).unwrap(), user);
        assert_eq!(owner_of_connection(client, SocketAddr::new(server.ip(), 1)).unwrap(), None);
        stream.shutdown(Shutdown::Write).unwrap();
        assert_eq!(owner_of_connection(client, server).unwrap(), user);
        drop(stream);
        assert!((0..1_000).any(|_| owner_of_connection(client, server).unwrap().is_none()));
    }
}
