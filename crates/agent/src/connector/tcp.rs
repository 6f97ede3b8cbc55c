//! Opens TCP connections, and probes ports. A connection that has reached itself counts as refused.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;

use tokio::net::{TcpSocket, TcpStream, ToSocketAddrs, lookup_host};

/// Connects to the first address that accepts. The error is that of the last one.
pub(crate) async fn connect(to: impl ToSocketAddrs) -> io::Result<TcpStream> {
    connect_first(to, socket_for).await
}

/// Like [`connect`], but on Linux the server gets no connection to accept. MySQL, for one, blocks a host after a
/// hundred connections without a request.
pub(crate) async fn probe(to: impl ToSocketAddrs) -> io::Result<()> {
    connect_first(to, half_open_socket_for).await.map(drop)
}

/// A new socket of this address's family.
pub(crate) fn socket_for(addr: SocketAddr) -> io::Result<TcpSocket> {
    if addr.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }
}

/// If nothing listens at a local port, the kernel may pick that port as the source. The socket then connects to
/// itself, by TCP's simultaneous open.
pub(crate) async fn connect_socket(socket: TcpSocket, addr: SocketAddr) -> io::Result<TcpStream> {
    let stream = socket.connect(addr).await?;
    let local = stream.local_addr()?;
    if stream.peer_addr().is_ok_and(|peer| peer == local) {
        // In TIME_WAIT, the socket would keep the server from binding its port for a minute.
        stream.set_zero_linger()?;
        return Err(ErrorKind::ConnectionRefused.into());
    }
    Ok(stream)
}

async fn connect_first(to: impl ToSocketAddrs, open: fn(SocketAddr) -> io::Result<TcpSocket>) -> io::Result<TcpStream> {
    let addresses: Vec<SocketAddr> = lookup_host(to).await?.collect();
    let mut last_error = io::Error::new(ErrorKind::InvalidInput, "the name has no address");
    for addr in addresses {
        match async { connect_socket(open(addr)?, addr).await }.await {
            Ok(stream) => return Ok(stream),
            Err(error) => last_error = error,
        }
    }
    Err(last_error)
}

/// Linux delays the last ACK of this socket's handshake by 200 ms, and a close sends a reset in its place. HAProxy
/// checks ports in the same way.
fn half_open_socket_for(addr: SocketAddr) -> io::Result<TcpSocket> {
    let socket = socket_for(addr)?;
    #[cfg(target_os = "linux")]
    {
        // Without the delay, the server would accept a connection that is reset at once, and might log an error.
        if socket2::SockRef::from(&socket).set_tcp_quickack(false).is_ok() {
            socket.set_zero_linger()?;
        }
    }
    Ok(socket)
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_connection_to_itself_is_refused_and_leaves_the_port_free() {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
        let addr = socket.local_addr().unwrap();
        assert_eq!(connect_socket(socket, addr).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
        // A child process of another test holds a copy of the socket between its fork and its exec.
        assert!((0..100_000).any(|_| std::net::TcpListener::bind(addr).is_ok()));
    }

    #[tokio::test]
    async fn a_probe_gives_the_server_nothing_to_accept() {
        let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        server.set_nonblocking(true).unwrap();
        // On a busy machine, the delayed ACK may precede a reset.
        let mut is_unnoticed = false;
        for _ in 0..3 {
            probe(server.local_addr().unwrap()).await.unwrap();
            is_unnoticed |= server.accept().is_err();
        }
        assert!(is_unnoticed);
    }
}
