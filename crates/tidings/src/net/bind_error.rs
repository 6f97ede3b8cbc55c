//! Why the port of a member could not be opened.

use std::io;
use std::net::SocketAddr;

/// Why the port could not be opened. Nothing is left open.
#[derive(Debug, thiserror::Error)]
pub enum BindError {
    /// Another process, or another member in this process, uses the port.
    #[error(
        "{addr} is already in use; stop the process that has it, or give this member another port with --bind or \
         TIDINGS_BIND. A second member on one machine also needs the address of the first, in --join or TIDINGS_JOIN"
    )]
    InUse {
        /// The address.
        addr: SocketAddr,
    },
    /// No interface of this host has the address.
    #[error("no interface of this host has the address {}", addr.ip())]
    NotAvailable {
        /// The address.
        addr: SocketAddr,
    },
    /// The operating system does not permit this process to use the port.
    #[error("no permission to listen on {addr}")]
    NoPermission {
        /// The address.
        addr: SocketAddr,
    },
    /// The port could not be opened for another reason.
    #[error("cannot listen on {addr}: {cause}")]
    Other {
        /// The address.
        addr: SocketAddr,
        /// The error of the operating system.
        cause: io::Error,
    },
}

impl BindError {
    pub(super) fn new(addr: SocketAddr, cause: io::Error) -> Self {
        match cause.kind() {
            io::ErrorKind::AddrInUse => Self::InUse { addr },
            io::ErrorKind::AddrNotAvailable => Self::NotAvailable { addr },
            io::ErrorKind::PermissionDenied => Self::NoPermission { addr },
            _ => Self::Other { addr, cause },
        }
    }
}
