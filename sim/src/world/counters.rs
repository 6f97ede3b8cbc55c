//! Counters of a world: traffic, and what became of the datagrams.

use std::ops::Sub;

use crate::world::link::DatagramFate;

/// What a host has sent. Sizes are UDP payloads, and the traffic of QUIC is estimated.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct HostTraffic {
    /// Number of gossip datagrams that the host sent.
    pub datagrams: u64,
    /// Number of bytes in gossip datagrams.
    pub datagram_bytes: u64,
    /// Number of QUIC streams that the host opened: one for each request. Several streams can share a connection.
    pub streams: u64,
    /// Number of packets for streams and handshakes.
    pub stream_packets: u64,
    /// Number of bytes in packets for streams and handshakes.
    pub stream_bytes: u64,
    /// Number of gossip datagrams that contained the marker, see [`World::set_marker`](super::World::set_marker).
    pub marked_datagrams: u64,
    /// Number of requests and responses on streams that contained the marker.
    pub marked_streams: u64,
}

impl HostTraffic {
    /// All packets: gossip datagrams, streams and handshakes.
    pub const fn packets(&self) -> u64 {
        self.datagrams + self.stream_packets
    }

    /// All bytes: gossip datagrams, streams and handshakes.
    pub const fn bytes(&self) -> u64 {
        self.datagram_bytes + self.stream_bytes
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.datagrams += other.datagrams;
        self.datagram_bytes += other.datagram_bytes;
        self.streams += other.streams;
        self.stream_packets += other.stream_packets;
        self.stream_bytes += other.stream_bytes;
        self.marked_datagrams += other.marked_datagrams;
        self.marked_streams += other.marked_streams;
    }
}

impl Sub for HostTraffic {
    type Output = Self;

    /// The traffic since `earlier`, which is an earlier value of the same host or world.
    fn sub(self, earlier: Self) -> Self {
        Self {
            datagrams: self.datagrams - earlier.datagrams,
            datagram_bytes: self.datagram_bytes - earlier.datagram_bytes,
            streams: self.streams - earlier.streams,
            stream_packets: self.stream_packets - earlier.stream_packets,
            stream_bytes: self.stream_bytes - earlier.stream_bytes,
            marked_datagrams: self.marked_datagrams - earlier.marked_datagrams,
            marked_streams: self.marked_streams - earlier.marked_streams,
        }
    }
}

/// Counters of what became of all datagrams, and of other effects of faults.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct WorldCounters {
    /// Datagrams that the network delivers. Each copy of a duplicated one counts.
    pub sent: u64,
    /// Datagrams lost by chance.
    pub lost: u64,
    /// Datagrams stopped by a partition, a cut or the isolation of a host.
    pub cut: u64,
    /// Datagrams that were duplicated on their way.
    pub duplicated: u64,
    /// Datagrams to an address at which no process runs.
    pub undeliverable: u64,
    /// Datagrams that a host or its firewall refused, because no process had the port.
    pub refused: u64,
    /// Datagrams dropped because the queue of a link or the receive buffer of a process was full.
    pub overflowed: u64,
    /// Datagrams dropped because they were larger than the link's MTU.
    pub too_large: u64,
    /// Packets and other events that waited for a frozen or blocked process.
    pub held: u64,
    /// Datagrams dropped because too much waited for a frozen or blocked process.
    pub held_dropped: u64,
    /// Datagrams delayed by a slow host or a longer route.
    pub slowed: u64,
    /// Wake-ups that came late because the process was frozen.
    pub wakes_missed: u64,
    /// Streams that failed.
    pub streams_failed: u64,
    /// Process starts on hosts with a full disk, where the saved state is out of date.
    pub stale_starts: u64,
    /// Inputs to processes whose monotonic clock runs at a wrong rate.
    pub skewed_inputs: u64,
    /// Process starts whose epoch came from a wall clock that was set wrongly.
    pub stepped_starts: u64,
}

impl WorldCounters {
    /// Counts a datagram that the network delivers or drops.
    pub(super) const fn count(&mut self, fate: DatagramFate) {
        match fate {
            DatagramFate::Arrives(_) => self.sent += 1,
            DatagramFate::Twice(..) => {
                self.sent += 2;
                self.duplicated += 1;
            }
            DatagramFate::Lost => self.lost += 1,
            DatagramFate::Cut => self.cut += 1,
            DatagramFate::Overflow => self.overflowed += 1,
            DatagramFate::TooLarge => self.too_large += 1,
        }
    }
}
