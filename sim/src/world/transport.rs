//! Carries datagrams and streams between hosts, and keeps the simulated time. Streams are modelled on QUIC: handshake,
//! idle timeout, reliable delivery, deadline.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use tidings_core::effect::{Datagram, Input, StreamFailure, StreamReply, StreamRequest};
use tidings_core::time::Time;

use super::event::WorldEvent;
use super::host::ProcessPause;
use super::host_table::HostTable;
use super::{HostIndex, Machine, WorldConfig, WorldCounters};
use crate::world::link::machine::Processors;
use crate::world::link::{self, NetworkLinks};
use crate::world::queue::Queue;

/// How long a process waits for the response to its request.
const STREAM_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a connection without streams stays open; the next stream then needs a new handshake.
const CONNECTION_IDLE: Duration = Duration::from_secs(30);

/// Estimated packets and bytes that each side sends in a QUIC handshake: padded first packets (RFC 9000 section 14.1),
/// then certificates of some 500 bytes and acknowledgements.
const HANDSHAKE_PACKETS: u64 = 4;
const HANDSHAKE_BYTES: u64 = 3_000;

/// Size of an ICMP error or of a TCP packet without data, in bytes.
pub(super) const NOTICE_BYTES: usize = 60;

/// Estimated bytes of a QUIC packet that are not stream data.
const STREAM_OVERHEAD_BYTES: u64 = 40;

/// The simulated time, the planned events, and the network between the hosts.
#[derive(Debug)]
pub(super) struct Transport {
    pub(super) now: Time,
    pub(super) queue: Queue<WorldEvent>,
    pub(super) rng: Xoshiro256PlusPlus,
    pub(super) link: NetworkLinks,
    pub(super) processors: Option<Processors>,
    pub(super) fates: WorldCounters,
    /// An experiment marks a record with these bytes. `HostTraffic` counts the datagrams and streams that contain them.
    pub(super) marker: Option<Vec<u8>>,
    streams: BTreeMap<u64, SimulatedStream>,
    next_stream: u64,
    /// Open connections between two hosts, the lower host number first. The value has the process starts of both hosts
    /// and the time of the last use.
    connections: BTreeMap<(HostIndex, HostIndex), (u32, u32, Time)>,
    /// Connections that count as inbound to a process on a shared [`Machine`]. The key is the accepting host and the
    /// host that opened the connection; the value is the process start of the latter.
    inbound_starts: BTreeMap<(HostIndex, HostIndex), u32>,
}

/// A request from one process to another, until its response has arrived.
#[derive(Debug)]
struct SimulatedStream {
    requester: HostIndex,
    requester_start: u32,
    requester_token: u64,
    to: Option<HostIndex>,
    /// The start of the process that received the request. `None` until the request arrives.
    responder_start: Option<u32>,
    is_answered: bool,
    request: Bytes,
}

/// Whether packets pass between two hosts in both directions, as streams need it.
fn carries_streams(link: &NetworkLinks, one: HostIndex, other: HostIndex, hosts: &HostTable) -> bool {
    link.is_open_both_ways(one, other) && !hosts[one].refuses && !hosts[other].refuses
}

/// An input from the network for the process on a host.
type HostInput = (HostIndex, Input<'static>);

impl Transport {
    /// A network that carries nothing yet, at time zero.
    ///
    /// # Panics
    /// If the network configuration is invalid, or the machine has no processor.
    pub(super) fn new(config: &WorldConfig) -> Self {
        Self {
            now: Time::ZERO,
            queue: Queue::new(),
            rng: Xoshiro256PlusPlus::seed_from_u64(config.seed),
            link: NetworkLinks::new(&config.network).unwrap_or_else(|error| panic!("the network: {error}")),
            processors: config.machine.clone().map(Processors::new),
            fates: WorldCounters::default(),
            marker: None,
            streams: BTreeMap::new(),
            next_stream: 0,
            connections: BTreeMap::new(),
            inbound_starts: BTreeMap::new(),
        }
    }

    /// Queues work on the shared machine's processors, and returns when it will be done. Without a shared machine,
    /// returns the present time.
    pub(super) fn occupy(&mut self, work: impl FnOnce(&Machine) -> Duration) -> Time {
        let Some(processors) = &mut self.processors else { return self.now };
        let work = work(&processors.machine);
        processors.occupy(self.now, work)
    }

    /// Takes the next event that is due by `end`, and sets the time to it. If there is none, sets the time to `end`.
    pub(super) fn next_event(&mut self, end: Time) -> Option<WorldEvent> {
        let Some((at, event)) = self.queue.pop_until(end) else {
            self.now = self.now.max(end);
            return None;
        };
        assert!(at >= self.now, "time goes back from {:?} to {at:?}", self.now);
        self.now = at;
        Some(event)
    }

    /// Makes an event that costs a process work wait for a free processor. Returns the event if it need not wait.
    pub(super) fn wait_for_processor(&mut self, event: WorldEvent, hosts: &HostTable) -> Option<WorldEvent> {
        if self.processors.is_none() || !event.is_work(hosts) {
            return Some(event);
        }
        let done = self.occupy(|machine| machine.input);
        self.queue.push(done, WorldEvent::ProcessorReady(Box::new(event)));
        None
    }

    /// The host whose process handles an event. `None` for an event of a stream that has ended or has no receiver,
    /// for one that the kernel handles, and for [`WorldEvent::ProcessorReady`].
    pub(super) fn host_of(&self, event: &WorldEvent) -> Option<HostIndex> {
        match event {
            WorldEvent::Wake { host, .. }
            | WorldEvent::Exit { host, .. }
            | WorldEvent::AddressChanged { host }
            | WorldEvent::Gateway { host, .. } => Some(*host),
            WorldEvent::Datagram { to, .. }
            | WorldEvent::PortClosed { to, .. }
            | WorldEvent::Disconnected { to, .. } => Some(*to),
            WorldEvent::Request { stream } => self.streams.get(stream)?.to,
            WorldEvent::Response { stream, .. } | WorldEvent::StreamDeadline { stream } => {
                Some(self.streams.get(stream)?.requester)
            }
            WorldEvent::HostAnswer(probe) => Some(probe.asker),
            WorldEvent::HostProbe(_) | WorldEvent::ProcessorReady(_) => None,
        }
    }

    fn is_marked(&self, bytes: &[u8]) -> bool {
        self.marker.as_ref().is_some_and(|marker| bytes.windows(marker.len()).any(|window| window == marker))
    }

    /// Sends a datagram, or keeps it while the network of the process is blocked.
    pub(super) fn send(&mut self, from: HostIndex, datagram: Datagram, hosts: &mut HostTable) {
        let is_marked = self.is_marked(&datagram.bytes);
        let is_lost = hosts.at(datagram.to).is_none_or(|to| hosts[to].node.is_none());
        let host = &mut hosts[from];
        host.datagrams_to_lost_addresses += u64::from(is_lost);
        host.traffic.datagrams += 1;
        host.traffic.datagram_bytes += datagram.bytes.len() as u64;
        host.traffic.marked_datagrams += u64::from(is_marked);
        if let ProcessPause::Blocked { sent, .. } = &mut host.hold {
            self.fates.held += 1;
            sent.push(datagram);
            return;
        }
        self.put_on_wire(from, datagram, hosts);
    }

    pub(super) fn put_on_wire(&mut self, from: HostIndex, datagram: Datagram, hosts: &HostTable) {
        let Some(to) = hosts.at(datagram.to) else {
            self.fates.undeliverable += 1;
            return;
        };
        let slowness = hosts[from].slowness + hosts[to].slowness + self.link.extra_delay(from, to);
        self.fates.slowed += u64::from(!slowness.is_zero());
        let leaves = self.occupy(|machine| machine.send);
        let fate = self.link.fate(leaves, from, to, datagram.bytes.len(), &mut self.rng);
        self.fates.count(fate);
        let nonce = datagram.nonce;
        let bytes = Bytes::from(datagram.bytes);
        let from = hosts[from].addr;
        for delay in fate.delays() {
            self.queue.push(leaves + delay + slowness, WorldEvent::Datagram { to, from, nonce, bytes: bytes.clone() });
        }
    }

    /// Sends a packet of the operating system of `from` to the one of `to`. On its arrival, `event` follows.
    pub(super) fn send_notice(&mut self, from: HostIndex, to: HostIndex, event: WorldEvent) {
        let fate = self.link.fate(self.now, from, to, NOTICE_BYTES, &mut self.rng);
        if let Some(delay) = fate.delays().next() {
            self.queue.push(self.now + delay, event);
        }
    }

    /// Delivers the request of a stream.
    pub(super) fn deliver_request(&mut self, token: u64, hosts: &HostTable) -> Option<HostInput> {
        let stream = self.streams.get_mut(&token)?;
        let asker = stream.requester;
        let to = stream.to?;
        if hosts[to].node.is_none() || !carries_streams(&self.link, asker, to, hosts) {
            return None;
        }
        stream.responder_start = Some(hosts[to].start);
        let bytes = std::mem::take(&mut stream.request);
        let from = hosts[asker].addr;
        Some((to, Input::Request { from, token, bytes }))
    }

    /// Delivers the response of a stream. If `bytes` is `None`, the connection was refused.
    pub(super) fn deliver_response(
        &mut self,
        token: u64,
        bytes: Option<Bytes>,
        hosts: &HostTable,
    ) -> Option<HostInput> {
        let stream = self.streams.get(&token)?;
        if !carries_streams(&self.link, stream.requester, stream.to?, hosts) {
            return None;
        }
        self.finish_stream(token, bytes.ok_or(StreamFailure::Refused), hosts)
    }

    /// Ends a stream whose response has not arrived in time. Does nothing if the stream has ended already.
    pub(super) fn time_out(&mut self, token: u64, hosts: &HostTable) -> Option<HostInput> {
        let stream = self.streams.get(&token)?;
        let failure = if stream.responder_start.is_some() { StreamFailure::Timeout } else { StreamFailure::Connection };
        self.finish_stream(token, Err(failure), hosts)
    }

    pub(super) fn send_request(
        &mut self,
        asker: HostIndex,
        request: StreamRequest,
        shakes_hands: bool,
        hosts: &mut HostTable,
    ) {
        let stream = self.next_stream;
        self.next_stream += 1;
        let to = hosts.at(request.to.addr);
        let size = request.bytes.len();
        let is_marked = self.is_marked(&request.bytes);
        let host = &mut hosts[asker];
        host.traffic.streams += 1;
        host.traffic.marked_streams += u64::from(is_marked);
        let state = SimulatedStream {
            requester: asker,
            requester_start: host.start,
            requester_token: request.token,
            to,
            responder_start: None,
            is_answered: false,
            request: request.bytes,
        };
        self.streams.insert(stream, state);
        self.queue.push(self.now + STREAM_TIMEOUT, WorldEvent::StreamDeadline { stream });
        // A request that cannot arrive fails only at its deadline.
        let Some(to) = to.filter(|&to| hosts[to].node.is_some() && carries_streams(&self.link, asker, to, hosts))
        else {
            return;
        };
        let is_open = self.connect(asker, to, hosts);
        if !shakes_hands || (!is_open && !self.accepts_connection(asker, to, hosts)) {
            self.connections.remove(&(asker.min(to), asker.max(to)));
            let round_trip = self.link.stream_delay(asker, to, 0, &mut self.rng)
                + self.link.stream_delay(to, asker, 0, &mut self.rng);
            self.queue.push(self.now + round_trip, WorldEvent::Response { stream, bytes: None });
            return;
        }
        let handshake = if is_open {
            Duration::ZERO
        } else {
            self.link.stream_delay(asker, to, 0, &mut self.rng) + self.link.stream_delay(to, asker, 0, &mut self.rng)
        };
        let works_until = if handshake.is_zero() { self.now } else { self.occupy(|machine| machine.handshake) };
        let delay = handshake + self.send_on_stream(asker, to, size, hosts);
        self.queue.push(works_until + delay, WorldEvent::Request { stream });
    }

    /// Sends the response to a request.
    ///
    /// # Errors
    /// If the process never received this request, or has responded to it already.
    pub(super) fn send_response(
        &mut self,
        index: HostIndex,
        reply: StreamReply,
        hosts: &mut HostTable,
    ) -> Result<(), String> {
        let start = hosts[index].start;
        // The requesting process may have given up or ended in the meantime.
        let Some(stream) = self.streams.get_mut(&reply.token) else { return Ok(()) };
        if (stream.to, stream.responder_start) != (Some(index), Some(start)) {
            return Err(format!("replies to request {}, which it never received", reply.token));
        }
        if std::mem::replace(&mut stream.is_answered, true) {
            return Err(format!("replies to request {} twice", reply.token));
        }
        let asker = stream.requester;
        if !carries_streams(&self.link, asker, index, hosts) {
            return Ok(());
        }
        let bytes = reply.bytes.as_deref().unwrap_or_default();
        let size = bytes.len();
        let is_marked = self.is_marked(bytes);
        hosts[index].traffic.marked_streams += u64::from(is_marked);
        let delay = self.send_on_stream(index, asker, size, hosts);
        self.queue.push(self.now + delay, WorldEvent::Response { stream: reply.token, bytes: reply.bytes });
        Ok(())
    }

    /// Marks the connection between two hosts as used. Returns whether it was open already; if not, counts the traffic
    /// of a handshake.
    fn connect(&mut self, asker: HostIndex, to: HostIndex, hosts: &mut HostTable) -> bool {
        let (low, high) = (asker.min(to), asker.max(to));
        let starts = (hosts[low].start, hosts[high].start);
        let before = self.connections.insert((low, high), (starts.0, starts.1, self.now));
        let was_open = before.is_some_and(|(low_start, high_start, used)| {
            (low_start, high_start) == starts && self.now.since(used) < CONNECTION_IDLE
        });
        if !was_open {
            for host in [asker, to] {
                hosts[host].traffic.stream_packets += HANDSHAKE_PACKETS;
                hosts[host].traffic.stream_bytes += HANDSHAKE_BYTES;
            }
        }
        was_open
    }

    /// Whether the process on `to` accepts a new connection from `asker`. The number of inbound connections is limited
    /// only if all hosts share a machine. If the limit is reached, the connection that has been idle for longest is
    /// closed, provided it was idle for long enough.
    fn accepts_connection(&mut self, asker: HostIndex, to: HostIndex, hosts: &HostTable) -> bool {
        let Some(machine) = self.processors.as_ref().map(|processors| &processors.machine) else { return true };
        let (max, idle_min) = (machine.inbound_max, machine.inbound_idle_min);
        let starts: Vec<u32> = hosts.iter().map(|host| host.start).collect();
        let (connections, inbound) = (&mut self.connections, &mut self.inbound_starts);
        let last_used = |host: HostIndex, from: HostIndex, start: u32| {
            let (low, high) = (host.min(from), host.max(from));
            let (low_start, high_start, used) = connections.get(&(low, high))?;
            ((*low_start, *high_start) == (starts[low], starts[high]) && start == starts[from]).then_some(*used)
        };
        inbound.retain(|&(host, from), start| {
            host != to || last_used(host, from, *start).is_some_and(|used| self.now.since(used) < CONNECTION_IDLE)
        });
        let guests = inbound.range((to, 0)..(to + 1, 0)).filter(|((_, from), _)| *from != asker);
        let guests = guests.filter_map(|(&(_, from), &start)| Some((last_used(to, from, start)?, from)));
        let guests: Vec<(Time, HostIndex)> = guests.collect();
        if guests.len() >= max {
            let longest_idle = guests.iter().min().filter(|(used, _)| self.now.since(*used) >= idle_min);
            let Some(&(_, from)) = longest_idle else { return false };
            inbound.remove(&(to, from));
            connections.remove(&(to.min(from), to.max(from)));
        }
        inbound.insert((to, asker), starts[asker]);
        true
    }

    /// Counts the traffic of `size` bytes on a stream, and returns how long they take one way.
    fn send_on_stream(&mut self, from: HostIndex, to: HostIndex, size: usize, hosts: &mut HostTable) -> Duration {
        let packets = link::packets(size) as u64;
        let sender = &mut hosts[from].traffic;
        sender.stream_packets += packets;
        sender.stream_bytes += size as u64 + packets * STREAM_OVERHEAD_BYTES;
        // Every other packet is acknowledged (RFC 9000 section 13.2.2).
        let receiver = &mut hosts[to].traffic;
        receiver.stream_packets += packets.div_ceil(2);
        receiver.stream_bytes += packets.div_ceil(2) * STREAM_OVERHEAD_BYTES;
        let slowness = hosts[from].slowness + hosts[to].slowness;
        slowness + self.link.stream_delay(from, to, size, &mut self.rng)
    }

    fn finish_stream(
        &mut self,
        token: u64,
        result: Result<Bytes, StreamFailure>,
        hosts: &HostTable,
    ) -> Option<HostInput> {
        let stream = self.streams.remove(&token)?;
        self.fates.streams_failed += u64::from(result.is_err());
        let asker = &hosts[stream.requester];
        (asker.node.is_some() && asker.start == stream.requester_start)
            .then_some((stream.requester, Input::Response { token: stream.requester_token, result }))
    }
}
