//! A UDP port that talks to one address, so that the system reports at once if no process is there.

use std::io;
use std::net::SocketAddr;

use quinn::udp::UdpSocketState;
use tokio::net::UdpSocket;

#[cfg(feature = "simulation")]
use crate::simulation::udp::SimulatedPort;

pub(super) enum ConnectedPort {
    Kernel(UdpSocket),
    #[cfg(feature = "simulation")]
    Simulated(SimulatedPort, SocketAddr),
}

impl ConnectedPort {
    pub(super) async fn open(to: SocketAddr) -> io::Result<Self> {
        let any: SocketAddr = if to.is_ipv4() { ([0; 4], 0).into() } else { ([0u16; 8], 0).into() };
        #[cfg(feature = "simulation")]
        if crate::host::is_simulated() {
            return Ok(Self::Simulated(SimulatedPort::bind(any)?, to));
        }
        let socket = UdpSocket::bind(any).await?;
        // This forbids fragments, as at the port of a member.
        UdpSocketState::new((&socket).into())?;
        socket.connect(to).await?;
        Ok(Self::Kernel(socket))
    }

    pub(super) async fn send(&self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Kernel(socket) => socket.send(bytes).await.map(drop),
            #[cfg(feature = "simulation")]
            Self::Simulated(port, to) => port.send(*to, bytes),
        }
    }

    pub(super) async fn recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Kernel(socket) => socket.recv(buffer).await,
            #[cfg(feature = "simulation")]
            Self::Simulated(port, _) => port.next_datagram(buffer).await,
        }
    }
}
