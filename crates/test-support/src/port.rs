//! A TCP port for a test that needs an address before its server starts, or after it has ended. Every other server
//! binds port 0 and tells its address.

use std::net::SocketAddr;

use socket2::{Domain, Socket, Type};

/// A port on loopback that the system gives to no other test until this is dropped. Connections to it are refused,
/// unless a server listens there. The server must set `SO_REUSEADDR`, as those of Rust and Python do.
pub struct ReservedPort {
    /// Bound, but never listening: Linux then lets a server bind the same address.
    _socket: Socket,
    /// The address with the port.
    pub addr: SocketAddr,
}

/// Reserves a port.
pub fn reserve() -> ReservedPort {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    socket.set_reuse_address(true).expect("it can be set");
    socket.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).expect("a free port");
    let addr = socket.local_addr().expect("it is bound").as_socket().expect("an IP address");
    ReservedPort { _socket: socket, addr }
}
