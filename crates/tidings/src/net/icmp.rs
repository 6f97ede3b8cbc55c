//! Reads the ICMP errors with which hosts and routers answer the datagrams of a socket. Only Linux reports them to a
//! socket that sends to many addresses. Elsewhere there are none, and silence shows that a member is gone.

use std::net::SocketAddr;

/// An ICMP error about a datagram of this socket.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct DatagramError {
    /// The address that the datagram was sent to.
    pub(crate) to: SocketAddr,
    /// Whether the error says that no process has the port. Other errors say that the datagram did not arrive.
    pub(crate) is_port_closed: bool,
    /// The beginning of the datagram, as the error quotes it. May be empty.
    pub(crate) quoted: Vec<u8>,
}

#[cfg(target_os = "linux")]
mod linux {
    use std::io::{self, IoSliceMut};
    use std::net::{SocketAddr, SocketAddrV4, SocketAddrV6};
    use std::os::fd::{AsFd, AsRawFd};

    use nix::libc::{c_int, in_pktinfo, in6_pktinfo, sock_extended_err, sockaddr_in6, timespec};
    use nix::sys::socket::sockopt::{Ipv4RecvErr, Ipv6RecvErr};
    use nix::sys::socket::{ControlMessageOwned, MsgFlags, SockaddrStorage, recvmsg, setsockopt};

    use super::DatagramError;
    use crate::net::socket::canonical;

    /// Origins of an error, and type and code of "port unreachable" (RFC 792, RFC 4443).
    const ICMP: (u8, u8, u8) = (2, 3, 3);
    const ICMP6: (u8, u8, u8) = (3, 1, 4);

    /// Makes the kernel keep the errors for [`receive`]. Without this option, they are lost.
    pub(in crate::net) fn enable(socket: &impl AsFd, is_ipv6: bool) {
        // The results are ignored: without the errors, the member only notices some failures later. An IPv6 socket may
        // also carry IPv4, so it needs both options.
        let _ = setsockopt(socket, Ipv4RecvErr, &true);
        if is_ipv6 {
            let _ = setsockopt(socket, Ipv6RecvErr, &true);
        }
    }

    /// Takes the next error out of the kernel's queue. `None` if the kernel does not say what the error is about.
    ///
    /// # Errors
    /// `WouldBlock` if the queue is empty.
    pub(in crate::net) fn receive(socket: &impl AsRawFd) -> io::Result<Option<DatagramError>> {
        let mut quoted = [0; 128];
        // The kernel also adds what it adds to received datagrams: address, type of service, and time.
        let mut control =
            nix::cmsg_space!((sock_extended_err, sockaddr_in6), in6_pktinfo, in_pktinfo, c_int, c_int, timespec);
        let mut buffers = [IoSliceMut::new(&mut quoted)];
        let flags = MsgFlags::MSG_ERRQUEUE | MsgFlags::MSG_DONTWAIT;
        let message = recvmsg::<SockaddrStorage>(socket.as_raw_fd(), &mut buffers, Some(&mut control), flags)?;
        let to = message.address.and_then(|addr| {
            let v4 = addr.as_sockaddr_in().map(|addr| SocketAddr::from(SocketAddrV4::from(*addr)));
            v4.or_else(|| addr.as_sockaddr_in6().map(|addr| SocketAddr::from(SocketAddrV6::from(*addr))))
        });
        let is_port_closed = message.cmsgs()?.any(|control| match control {
            ControlMessageOwned::Ipv4RecvErr(error, _) | ControlMessageOwned::Ipv6RecvErr(error, _) => {
                [ICMP, ICMP6].contains(&(error.ee_origin, error.ee_type, error.ee_code))
            }
            _ => false,
        });
        let bytes = message.bytes;
        Ok(to.map(|to| DatagramError { to: canonical(to), is_port_closed, quoted: quoted[..bytes].to_vec() }))
    }
}

#[cfg(target_os = "linux")]
pub(super) use linux::{enable, receive};

#[cfg(not(target_os = "linux"))]
pub(super) fn enable<T>(_: &T, _: bool) {}

#[cfg(not(target_os = "linux"))]
pub(super) fn receive<T>(_: &T) -> std::io::Result<Option<DatagramError>> {
    Err(std::io::ErrorKind::WouldBlock.into())
}
