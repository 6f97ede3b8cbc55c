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
    try_reserve(0).expect("a free port")
}

/// Reserves two ports with this distance, as Nacos needs them.
pub fn reserve_apart(distance: u16) -> [ReservedPort; 2] {
    let pair = |first: ReservedPort| {
        let second = try_reserve(first.addr.port().checked_add(distance)?)?;
        Some([first, second])
    };
    (0..100).find_map(|_| pair(reserve())).expect("two free ports")
}

fn try_reserve(port: u16) -> Option<ReservedPort> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    socket.set_reuse_address(true).expect("it can be set");
    socket.bind(&SocketAddr::from(([127, 0, 0, 1], port)).into()).ok()?;
    let addr = socket.local_addr().expect("it is bound").as_socket().expect("an IP address");
    Some(ReservedPort { _socket: socket, addr })
}
