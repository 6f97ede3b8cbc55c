//! The planned events of a world.

use std::net::SocketAddr;

use bytes::Bytes;
use tidings_core::membership::NodeId;

use super::HostIndex;
use super::host::SimulatedHost;
use super::host_probes::HostProbe;
use super::regions::GatewayEvent;

/// A planned event of the simulation.
#[derive(Debug)]
pub(super) enum WorldEvent {
    Wake {
        host: HostIndex,
        number: u64,
    },
    Datagram {
        to: HostIndex,
        from: SocketAddr,
        /// The nonce of the start for which the datagram is sealed; `None` if any start can open it.
        nonce: Option<u64>,
        bytes: Bytes,
    },
    /// The host at `addr` has answered a datagram of `to`: no process has the port.
    PortClosed {
        to: HostIndex,
        addr: SocketAddr,
    },
    /// An idle connection between `to` and a member was closed, because the member's process has ended.
    Disconnected {
        to: HostIndex,
        from: NodeId,
    },
    /// The first packet of a host probe reaches the kernel of the probed host.
    HostProbe(HostProbe),
    /// The answer to a host probe reaches the process that asked.
    HostAnswer(HostProbe),
    Request {
        stream: u64,
    },
    Response {
        stream: u64,
        bytes: Option<Bytes>,
    },
    StreamDeadline {
        stream: u64,
    },
    Exit {
        host: HostIndex,
        start: u32,
    },
    /// The process notices which address it has to advertise.
    AddressChanged {
        host: HostIndex,
    },
    Gateway {
        host: HostIndex,
        event: GatewayEvent,
    },
    /// An event that waited for a free processor, and is now processed.
    ProcessorReady(Box<Self>),
}

impl WorldEvent {
    /// Whether a process must do something for this event, which takes processor time.
    pub(super) fn is_work(&self, hosts: &[SimulatedHost]) -> bool {
        match self {
            Self::Datagram { to, .. } => hosts[*to].node.is_some(),
            Self::Wake { host, number } => hosts[*host].wake.number == *number,
            Self::Request { .. }
            | Self::Response { .. }
            | Self::PortClosed { .. }
            | Self::Disconnected { .. }
            | Self::HostAnswer(_) => true,
            Self::StreamDeadline { .. }
            | Self::Exit { .. }
            | Self::AddressChanged { .. }
            | Self::Gateway { .. }
            | Self::HostProbe(_)
            | Self::ProcessorReady(_) => false,
        }
    }

    /// Whether the event comes from a timer, and not from the network.
    pub(super) const fn is_timer(&self) -> bool {
        match self {
            Self::Gateway { event, .. } => !matches!(event, GatewayEvent::Arrival(_)),
            Self::AddressChanged { .. } => true,
            _ => matches!(self, Self::Wake { .. } | Self::Exit { .. } | Self::StreamDeadline { .. }),
        }
    }
}
