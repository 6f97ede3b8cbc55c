//! Opens TCP connections, and takes one that has reached itself for a refusal.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;

use tokio::net::{TcpSocket, TcpStream, ToSocketAddrs, lookup_host};

/// Connects to the first address that accepts. The error is that of the last one.
pub(crate) async fn connect(to: impl ToSocketAddrs) -> io::Result<TcpStream> {
    let addresses: Vec<SocketAddr> = lookup_host(to).await?.collect();
    let mut last_error = io::Error::new(ErrorKind::InvalidInput, "the name has no address");
    for addr in addresses {
        match async { connect_socket(socket_for(addr)?, addr).await }.await {
            Ok(stream) => return Ok(stream),
            Err(error) => last_error = error,
        }
    }
    Err(last_error)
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
}
