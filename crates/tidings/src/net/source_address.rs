//! Sends a datagram from a chosen address of this machine. A port that is bound to all addresses otherwise sends from
//! the address that the routing table prefers. Only Linux has the choice here.

use std::io;
use std::net::{IpAddr, SocketAddr};

use tokio::net::UdpSocket;

/// Sends `bytes` from `source` to `to`.
///
/// This does not use quinn's `Transmit::src_ip`, because quinn turns off segmentation for good if the kernel refuses a
/// source. Any host could cause that with one broadcast.
#[cfg(target_os = "linux")]
pub(super) fn send_from(socket: &UdpSocket, source: IpAddr, to: SocketAddr, bytes: &[u8]) -> io::Result<()> {
    use std::os::fd::AsRawFd;

    use nix::libc::{in_addr, in_pktinfo, in6_addr, in6_pktinfo};
    use nix::sys::socket::{ControlMessage, MsgFlags, SockaddrStorage, sendmsg};

    let send = |control: ControlMessage<'_>| {
        let to = SockaddrStorage::from(to);
        sendmsg(socket.as_raw_fd(), &[io::IoSlice::new(bytes)], &[control], MsgFlags::empty(), Some(&to))
    };
    match source.to_canonical() {
        IpAddr::V4(ip) => send(ControlMessage::Ipv4PacketInfo(&in_pktinfo {
            ipi_ifindex: 0,
            ipi_spec_dst: in_addr { s_addr: u32::from_ne_bytes(ip.octets()) },
            ipi_addr: in_addr { s_addr: 0 },
        })),
        IpAddr::V6(ip) => send(ControlMessage::Ipv6PacketInfo(&in6_pktinfo {
            ipi6_ifindex: 0,
            ipi6_addr: in6_addr { s6_addr: ip.octets() },
        })),
    }?;
    Ok(())
}

#[cfg(not(target_os = "linux"))]
pub(super) fn send_from(_: &UdpSocket, _: IpAddr, _: SocketAddr, _: &[u8]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
