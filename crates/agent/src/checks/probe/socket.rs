//! Checks of a port: whether it accepts a TCP connection, or does not refuse a UDP datagram.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use tokio::net::UdpSocket;
use tokio::time::Instant;

use super::{NotRun, RunError};
use crate::checks::{CheckOutcome, UdpCheck};
use crate::connector;

/// The maximum number of bytes of an answer that are read.
const ANSWER_BYTES_MAX: usize = 2_048;

pub(super) async fn tcp(addr: &str) -> Result<CheckOutcome, NotRun> {
    tcp_outcome(addr, connector::tcp::connect(addr).await.map(drop))
}

pub(super) fn tcp_outcome(addr: &str, connected: std::io::Result<()>) -> Result<CheckOutcome, NotRun> {
    match connected {
        Ok(()) => Ok(CheckOutcome::passing(format!("TCP connect {addr}: success"))),
        Err(error) => RunError::of(&error).outcome(&format!("TCP connect {addr}")),
    }
}

pub(super) async fn udp(udp: &UdpCheck, timeout: Duration) -> Result<CheckOutcome, NotRun> {
    let addr = &udp.addr;
    match ask(udp, Instant::now() + timeout).await {
        Ok(Some(bytes)) => Ok(CheckOutcome::passing(format!("UDP {addr}: received {bytes} bytes"))),
        Ok(None) if udp.must_answer => Ok(CheckOutcome::critical(format!("UDP {addr}: no answer within {timeout:?}"))),
        Ok(None) => Ok(CheckOutcome::passing(format!("UDP {addr}: not refused within {timeout:?}"))),
        Err(error) => RunError::of(&error).outcome(&format!("UDP {addr}")),
    }
}

/// Sends the datagram and returns the size of the answer in bytes, or `None` if no answer arrives before the deadline.
/// A refusal (ICMP) is returned as an error, because the socket is connected. The deadline does not end the name
/// resolution, because a check must not pass before its datagram was sent.
async fn ask(udp: &UdpCheck, deadline: Instant) -> std::io::Result<Option<usize>> {
    let addr = tokio::net::lookup_host(&udp.addr).await?.next();
    let addr = addr.ok_or_else(|| std::io::Error::other("the name has no address"))?;
    let any = match addr {
        SocketAddr::V4(_) => SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)),
        SocketAddr::V6(_) => SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0)),
    };
    let socket = UdpSocket::bind(any).await?;
    connect_udp(&socket, addr).await?;
    socket.send(udp.payload.as_bytes()).await?;
    tokio::time::timeout_at(deadline, socket.recv(&mut [0; ANSWER_BYTES_MAX])).await.ok().transpose()
}

/// A socket that got the checked port as its own would answer itself. The port was free, so no server has it.
async fn connect_udp(socket: &UdpSocket, addr: SocketAddr) -> std::io::Result<()> {
    socket.connect(addr).await?;
    if socket.local_addr()? == socket.peer_addr()? {
        return Err(ErrorKind::ConnectionRefused.into());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_udp_socket_that_got_the_checked_port_is_refused() {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let refused = connect_udp(&socket, socket.local_addr().unwrap()).await.unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
    }
}
