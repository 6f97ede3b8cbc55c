//! The connections between gateways, modelled on TCP with TLS. Messages arrive whole and in their order. A lost packet
//! is sent again after a timeout that doubles, and holds back all later ones. A cut is silence.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt;
use tidings_core::sources::ExportMessage;

use super::GatewayEvent;
use crate::world::HostIndex;
use crate::world::host::ProcessPause;
use crate::world::host_table::HostTable;
use crate::world::link::{self, DATAGRAM_BYTES_MAX};
use crate::world::transport::Transport;

/// The last message before the first data: TCP and TLS 1.3 take a round trip each, and then comes the request.
const REQUEST_STEP: u8 = 4;

/// Linux waits for a round trip and this long before it first sends a packet again.
const RETRANSMIT_AFTER_MIN: Duration = Duration::from_millis(200);
const RETRANSMIT_AFTER_MAX: Duration = Duration::from_secs(120);

/// The first timeout of the first round trip, whose length is not known yet (RFC 6298 section 2.1).
const RETRANSMIT_SYN_AFTER: Duration = Duration::from_secs(1);

/// Estimated bytes that TCP, TLS and HTTP add to a message.
const FRAMING_BYTES: usize = 60;

/// Identifies a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::world) struct TcpConnectionId {
    pub(super) server: HostIndex,
    pub(super) client: HostIndex,
    number: u64,
}

/// What a connection carries.
#[derive(Debug)]
pub(super) enum TcpPayload {
    /// The client sends the even steps, from 0. The server sends the odd ones, and all other payloads.
    Handshake(u8),
    Data(ExportMessage),
    /// The server has closed or refused the connection.
    Reset,
}

/// A message on its way.
#[derive(Debug)]
pub(in crate::world) struct TcpSegment {
    pub(super) connection: TcpConnectionId,
    sequence: u64,
    payload: TcpPayload,
    packet_bytes: usize,
    missing_packets: usize,
    timeout: Duration,
}

/// The order of the messages of a connection. One count serves both directions, because the two ends take turns in the
/// handshake, and only the server sends after it.
#[derive(Default, Debug)]
struct TcpSequence {
    sent: u64,
    read: u64,
    arrived: BTreeMap<u64, TcpPayload>,
}

/// All open connections.
#[derive(Default, Debug)]
pub(super) struct TcpConnections {
    open: BTreeMap<TcpConnectionId, TcpSequence>,
    opened: u64,
    /// The share of packets that is lost, in addition to the loss of the links.
    pub(super) loss: f64,
}

impl TcpPayload {
    /// Whether the payload is the client's request for the export.
    pub(super) const fn is_request(&self) -> bool {
        matches!(self, Self::Handshake(REQUEST_STEP))
    }

    /// Whether the server receives the payload.
    pub(super) const fn is_for_server(&self) -> bool {
        matches!(self, Self::Handshake(step) if step.is_multiple_of(2))
    }

    fn bytes(&self) -> usize {
        let Self::Data(message) = self else { return FRAMING_BYTES };
        FRAMING_BYTES + serde_json::to_vec(message).expect("a message has a form in JSON").len()
    }
}

impl TcpSegment {
    fn sender_and_receiver(&self) -> (HostIndex, HostIndex) {
        let TcpConnectionId { server, client, .. } = self.connection;
        if self.payload.is_for_server() { (client, server) } else { (server, client) }
    }
}

impl TcpConnections {
    /// A new connection. Its client sends the first step of the handshake.
    pub(super) fn open(&mut self, client: HostIndex, server: HostIndex) -> TcpConnectionId {
        self.opened += 1;
        let connection = TcpConnectionId { server, client, number: self.opened };
        self.open.insert(connection, TcpSequence::default());
        connection
    }

    /// Forgets a connection, with all that is on its way.
    pub(super) fn close(&mut self, connection: TcpConnectionId) {
        self.open.remove(&connection);
    }

    /// Makes the next segment of a connection. `None` if the connection is closed.
    pub(super) fn segment(
        &mut self,
        connection: TcpConnectionId,
        payload: TcpPayload,
        net: &Transport,
    ) -> Option<Box<TcpSegment>> {
        let order = self.open.get_mut(&connection)?;
        let sequence = order.sent;
        order.sent += 1;
        let timeout = match payload {
            TcpPayload::Handshake(0 | 1) => RETRANSMIT_SYN_AFTER,
            _ => net.link.typical_round_trip(connection.client, connection.server) + RETRANSMIT_AFTER_MIN,
        };
        let bytes = payload.bytes();
        let packet_bytes = bytes.min(DATAGRAM_BYTES_MAX);
        let missing_packets = link::packets(bytes);
        Some(Box::new(TcpSegment { connection, sequence, payload, packet_bytes, missing_packets, timeout }))
    }

    /// Sends the packets that the receiver of a segment lacks, and plans its arrival or the next attempt.
    pub(super) fn transmit(&self, mut segment: Box<TcpSegment>, net: &mut Transport, hosts: &mut HostTable) {
        let (from, to) = segment.sender_and_receiver();
        if !self.open.contains_key(&segment.connection) || is_silent(from, hosts) {
            return;
        }
        let traffic = &mut hosts[from].traffic;
        traffic.stream_packets += segment.missing_packets as u64;
        traffic.stream_bytes += (segment.missing_packets * segment.packet_bytes) as u64;
        let delays: Vec<Duration> =
            (0..segment.missing_packets).filter_map(|_| self.packet_delay(&segment, net, hosts)).collect();
        segment.missing_packets -= delays.len();
        match delays.into_iter().max() {
            Some(delay) if segment.missing_packets == 0 => net.plan(delay, to, GatewayEvent::Arrival(segment)),
            _ => {
                let timeout = segment.timeout;
                segment.timeout = (timeout * 2).min(RETRANSMIT_AFTER_MAX);
                net.plan(timeout, from, GatewayEvent::Retransmission(segment));
            }
        }
    }

    /// Takes a segment that has arrived. Returns what can be read now.
    pub(super) fn receive(&mut self, segment: TcpSegment) -> Vec<TcpPayload> {
        let Some(order) = self.open.get_mut(&segment.connection) else { return Vec::new() };
        order.arrived.insert(segment.sequence, segment.payload);
        let readable: Vec<_> = (order.read..).map_while(|sequence| order.arrived.remove(&sequence)).collect();
        order.read += readable.len() as u64;
        readable
    }

    /// How long one packet of a segment takes. `None` if it is lost.
    fn packet_delay(&self, segment: &TcpSegment, net: &mut Transport, hosts: &HostTable) -> Option<Duration> {
        let (from, to) = segment.sender_and_receiver();
        if is_silent(to, hosts) || matches!(hosts[from].hold, ProcessPause::Blocked { .. }) {
            return None;
        }
        // Without acknowledgements, TCP soon sends nothing new.
        if !net.link.is_open_both_ways(from, to) {
            net.fates.cut += 1;
            return None;
        }
        let fate = net.link.fate(net.now, from, to, segment.packet_bytes, &mut net.rng);
        net.fates.count(fate);
        let slowness = hosts[from].slowness + hosts[to].slowness + net.link.extra_delay(from, to);
        net.fates.slowed += u64::from(!slowness.is_zero());
        let delay = fate.delays().next()? + slowness;
        let is_lost = net.rng.random_bool(self.loss);
        (!is_lost).then_some(delay)
    }
}

/// Whether a host has crashed or is not there yet. That of a killed process still answers.
fn is_silent(host: HostIndex, hosts: &HostTable) -> bool {
    hosts.get(host).is_none_or(|host| host.node.is_none() && !host.refuses)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::world::{World, WorldConfig};

    #[test]
    fn a_late_segment_holds_back_those_after_it() {
        let world = World::new(WorldConfig::new(1));
        let mut tcp = TcpConnections::default();
        let connection = tcp.open(0, 1);
        let [first, second] = [TcpPayload::Data(ExportMessage::default()), TcpPayload::Reset]
            .map(|payload| *tcp.segment(connection, payload, &world.net).expect("it is open"));
        assert!(tcp.receive(second).is_empty());
        assert!(matches!(tcp.receive(first)[..], [TcpPayload::Data(_), TcpPayload::Reset]));
    }
}
