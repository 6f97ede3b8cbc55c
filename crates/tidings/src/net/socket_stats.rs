//! The counters of the UDP socket.

use crate::counter::AtomicCounter;
use tidings_core::counters;
use tidings_core::declared_counter::LabeledFamily;

counters! {
    /// The live counters of the socket.
    live pub(super) struct SocketCounters(AtomicCounter, AtomicCounter::read) {}
    /// What was sent, received and lost at the port since it was opened. Bytes are UDP payload, without headers.
    pub struct SocketStats(u64) {
        /// Datagrams of gossip handed to the kernel.
        gossip_sent_datagrams: "socket_gossip_sent_datagrams" => Series(&SOCKET_SENT_DATAGRAMS, "gossip"),
        /// Bytes of gossip handed to the kernel.
        gossip_sent_bytes: "socket_gossip_sent_bytes" => Series(&SOCKET_SENT_BYTES, "gossip"),
        /// Datagrams of gossip handed to the driver.
        gossip_received_datagrams: "socket_gossip_received_datagrams" => Series(&SOCKET_RECEIVED_DATAGRAMS, "gossip"),
        /// Bytes of gossip handed to the driver.
        gossip_received_bytes: "socket_gossip_received_bytes" => Series(&SOCKET_RECEIVED_BYTES, "gossip"),
        /// Datagrams of QUIC handed to the kernel.
        quic_sent_datagrams: "socket_quic_sent_datagrams" => Series(&SOCKET_SENT_DATAGRAMS, "quic"),
        /// Bytes of QUIC handed to the kernel.
        quic_sent_bytes: "socket_quic_sent_bytes" => Series(&SOCKET_SENT_BYTES, "quic"),
        /// Datagrams of QUIC handed to the endpoint.
        quic_received_datagrams: "socket_quic_received_datagrams" => Series(&SOCKET_RECEIVED_DATAGRAMS, "quic"),
        /// Bytes of QUIC handed to the endpoint.
        quic_received_bytes: "socket_quic_received_bytes" => Series(&SOCKET_RECEIVED_BYTES, "quic"),
        /// Gossip not sent because the kernel's send buffer was full.
        gossip_send_full: "socket_drops_gossip_send_full" => Series(&SOCKET_DROPPED_DATAGRAMS, "gossip_send_full"),
        /// Gossip that could not be sent for now: there is no route, a firewall forbids it, or no process has the port.
        gossip_send_refused: "socket_drops_gossip_send_refused" =>
            Series(&SOCKET_DROPPED_DATAGRAMS, "gossip_send_refused"),
        /// Gossip that can never be sent: it is too large, or this socket has no addresses of the receiver's family.
        gossip_send_invalid: "socket_drops_gossip_send_invalid" =>
            Series(&SOCKET_DROPPED_DATAGRAMS, "gossip_send_invalid"),
        /// QUIC datagrams that could not be sent.
        quic_send: "socket_drops_quic_send" => Series(&SOCKET_DROPPED_DATAGRAMS, "quic_send"),
        /// Received QUIC datagrams that were dropped because [`QUIC_QUEUE_DATAGRAMS_MAX`] were waiting.
        quic_queue_full: "socket_drops_quic_queue_full" => Series(&SOCKET_DROPPED_DATAGRAMS, "quic_queue_full"),
        /// Received QUIC datagrams that were dropped because they were longer than [`QUIC_DATAGRAM_BYTES_MAX`].
        quic_too_large: "socket_drops_quic_too_large" => Series(&SOCKET_DROPPED_DATAGRAMS, "quic_too_large"),
        /// QUIC datagrams that were received while this process served no streams.
        quic_unserved: "socket_drops_quic_unserved" => Series(&SOCKET_DROPPED_DATAGRAMS, "quic_unserved"),
        /// Received datagrams that were empty.
        empty: "socket_drops_empty" => Series(&SOCKET_DROPPED_DATAGRAMS, "empty"),
        /// Errors of earlier sends that a receive reported.
        echoed_errors: "socket_echoed_errors" => Counter,
        /// ICMP errors about datagrams of this member.
        icmp_errors: "socket_icmp_errors" => Counter,
    }
}

const SOCKET_SENT_DATAGRAMS: LabeledFamily =
    LabeledFamily::counters("tidings_socket_sent_datagrams", "kind", "Datagrams that the port sent.");
const SOCKET_SENT_BYTES: LabeledFamily =
    LabeledFamily::counters("tidings_socket_sent_bytes", "kind", "Bytes that the port sent.");
const SOCKET_RECEIVED_DATAGRAMS: LabeledFamily =
    LabeledFamily::counters("tidings_socket_received_datagrams", "kind", "Datagrams that the port received.");
const SOCKET_RECEIVED_BYTES: LabeledFamily =
    LabeledFamily::counters("tidings_socket_received_bytes", "kind", "Bytes that the port received.");
const SOCKET_DROPPED_DATAGRAMS: LabeledFamily = LabeledFamily::counters(
    "tidings_socket_dropped_datagrams",
    "why",
    "Datagrams that could not be sent, or were dropped on arrival.",
);
