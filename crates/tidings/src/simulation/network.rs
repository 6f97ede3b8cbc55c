//! The links between simulated hosts: when a packet arrives, and whether it does.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::tcp::{Segment, TcpKernel};
use super::udp::{Datagram, UdpPorts};
use super::{HOSTS_MAX, current};

/// TCP sends a lost segment again after this time, as Linux does at the earliest.
const RETRANSMISSION_AFTER: Duration = Duration::from_millis(200);

/// How often the same segment can be lost.
const RETRANSMISSIONS_MAX: u32 = 15;

/// A host, by its place among those of the simulation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct HostIndex(pub(super) usize);

impl HostIndex {
    /// The addresses are those for documentation (RFC 5737), so no real machine has one.
    pub(super) fn ip(self) -> IpAddr {
        IpAddr::from([192, 0, 2, self.0 as u8 + 1])
    }

    /// The host that this one reaches at an address; `None` outside the simulated network.
    pub(super) fn route_to(self, ip: IpAddr) -> Option<Self> {
        match ip.to_canonical() {
            own if own.is_loopback() || own.is_unspecified() => Some(self),
            IpAddr::V4(ip) => match ip.octets() {
                [192, 0, 2, last] if (1..=HOSTS_MAX).contains(&usize::from(last)) => Some(Self(usize::from(last) - 1)),
                _ => None,
            },
            IpAddr::V6(_) => None,
        }
    }

    /// Chooses the address of a new socket of this host. `is_taken` tells which ports other sockets have.
    pub(super) fn address_to_bind(self, wanted: SocketAddr, is_taken: impl Fn(u16) -> bool) -> io::Result<SocketAddr> {
        if self.route_to(wanted.ip()) != Some(self) {
            let why = format!("this simulated host has only {} and loopback, not {}", self.ip(), wanted.ip());
            return Err(io::Error::new(io::ErrorKind::AddrNotAvailable, why));
        }
        let mut ports = if wanted.port() == 0 { 32_768..=49_151 } else { wanted.port()..=wanted.port() };
        let port = ports.find(|port| !is_taken(*port)).ok_or(io::ErrorKind::AddrInUse)?;
        Ok(SocketAddr::new(wanted.ip(), port))
    }
}

/// The sending and the receiving host.
pub(super) type Link = (HostIndex, HostIndex);

pub(super) enum Packet {
    Udp(Datagram),
    Tcp(Segment),
}

/// What is wrong with the network.
#[derive(Default)]
pub(super) struct NetworkFaults {
    /// Each link that is cut, and since when.
    pub(super) cuts: BTreeMap<Link, Duration>,
    /// The side that each partition cuts off, and since when. Its links are among the cuts.
    partitions: BTreeMap<Vec<HostIndex>, Duration>,
    pub(super) latencies: BTreeMap<HostIndex, Duration>,
    pub(super) losses: BTreeMap<HostIndex, f64>,
}

impl NetworkFaults {
    /// Since when two hosts cannot talk, because a direction is cut.
    pub(super) fn cut_since(&self, (one, other): Link) -> Option<Duration> {
        [(one, other), (other, one)].iter().filter_map(|link| self.cuts.get(link)).min().copied()
    }

    fn latency(&self, (from, to): Link) -> Duration {
        [from, to].iter().filter(|_| from != to).filter_map(|host| self.latencies.get(host)).sum()
    }

    fn loss(&self, (from, to): Link) -> f64 {
        let losses = [from, to].into_iter().filter(|_| from != to).filter_map(|host| self.losses.get(&host));
        1.0 - losses.map(|loss| 1.0 - loss).product::<f64>()
    }
}

/// The time of a packet's arrival, and its number.
type Arrival = (Duration, u64);

pub(super) struct Network {
    pub(super) faults: NetworkFaults,
    pub(super) udp: UdpPorts,
    pub(super) tcp: TcpKernel,
    /// A hash of the time and the hosts of every packet so far, and of the sizes of the datagrams.
    pub(super) trace_hash: u64,
    /// The hosts that exist. Nothing answers at the other addresses.
    pub(super) hosts: BTreeSet<HostIndex>,
    in_flight: BTreeMap<Arrival, (Link, Packet)>,
    /// The segments that have met a cut. They go on when it ends, as retransmissions would.
    held: BTreeMap<Arrival, (Link, Packet)>,
    /// For each connection with delayed segments, when the last one arrives. No later one may overtake it.
    delayed_until: BTreeMap<(Link, u16, u16), Duration>,
    sent: u64,
    random: Xoshiro256PlusPlus,
}

impl Network {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            faults: NetworkFaults::default(),
            udp: UdpPorts::default(),
            tcp: TcpKernel::new(),
            trace_hash: 0,
            hosts: BTreeSet::new(),
            in_flight: BTreeMap::new(),
            held: BTreeMap::new(),
            delayed_until: BTreeMap::new(),
            sent: 0,
            random: Xoshiro256PlusPlus::seed_from_u64(seed),
        }
    }

    /// A new host is on the outer side of every partition.
    pub(super) fn add_host(&mut self, new: HostIndex) {
        self.hosts.insert(new);
        self.renew_partitions();
    }

    fn renew_partitions(&mut self) {
        for (side, since) in self.faults.partitions.clone() {
            self.partition(side, since);
        }
    }

    pub(super) fn partition(&mut self, side: Vec<HostIndex>, since: Duration) {
        for outer in self.hosts.iter().filter(|host| !side.contains(host)) {
            for link in side.iter().flat_map(|inner| [(*inner, *outer), (*outer, *inner)]) {
                self.faults.cuts.entry(link).or_insert(since);
            }
        }
        self.faults.partitions.entry(side).or_insert(since);
    }

    /// Whether packets get through in both directions; `None` if only single cuts are in their way.
    pub(super) fn are_connected(&self, one: HostIndex, other: HostIndex) -> Option<bool> {
        if self.faults.partitions.keys().any(|side| side.contains(&one) != side.contains(&other)) {
            return Some(false);
        }
        self.faults.cut_since((one, other)).is_none().then_some(true)
    }

    pub(super) fn heal(&mut self) {
        self.faults = NetworkFaults::default();
        self.in_flight.append(&mut self.held);
    }

    pub(super) fn heal_at(&mut self, hosts: &[HostIndex]) {
        let is_healed = |host: &HostIndex| hosts.contains(host);
        let NetworkFaults { cuts, partitions, latencies, losses } = &mut self.faults;
        let ended: Vec<_> = partitions.extract_if(.., |side, _| side.iter().any(is_healed)).collect();
        let is_across = |(from, to): &Link| ended.iter().any(|(side, _)| side.contains(from) != side.contains(to));
        cuts.retain(|link, _| !is_healed(&link.0) && !is_healed(&link.1) && !is_across(link));
        latencies.retain(|host, _| !is_healed(host));
        losses.retain(|host, _| !is_healed(host));
        self.renew_partitions();
        self.in_flight.append(&mut self.held);
    }

    pub(super) fn send(&mut self, link: Link, packet: Packet) {
        let (now, loss) = (current::now(), self.faults.loss(link));
        let mut is_lost = || loss > 0.0 && self.random.random_bool(loss);
        let mut due = now + self.faults.latency(link);
        let size = match &packet {
            Packet::Udp(_) if is_lost() => return,
            Packet::Udp(datagram) => datagram.size(),
            Packet::Tcp(segment) => {
                due += RETRANSMISSION_AFTER * (0..RETRANSMISSIONS_MAX).take_while(|_| is_lost()).count() as u32;
                let (from_port, to_port) = segment.ports();
                let last = self.delayed_until.entry((link, from_port, to_port)).or_default();
                due = due.max(*last);
                *last = due;
                // Its size can depend on the real time, through the header `date` of HTTP/2.
                0
            }
        };
        for number in [now.as_micros() as u64, link.0.0 as u64, link.1.0 as u64, size as u64] {
            self.trace_hash = xxh3_64_with_seed(&number.to_le_bytes(), self.trace_hash);
        }
        self.sent += 1;
        self.in_flight.insert((due, self.sent), (link, packet));
    }

    /// Between two ticks: takes the new segments of TCP, and delivers all packets that are due.
    pub(super) fn carry(&mut self, now: Duration) {
        if !self.faults.cuts.is_empty() {
            self.tcp.end_silent_connections(|link| Some(now - self.faults.cut_since(link)?));
        }
        for (link, segment) in self.tcp.take_segments() {
            self.send(link, Packet::Tcp(segment));
        }
        let mut answers = Vec::new();
        while let Some(next) = self.in_flight.first_entry().filter(|next| next.key().0 <= now) {
            let (arrival, (link, packet)) = next.remove_entry();
            let is_cut = self.faults.cuts.contains_key(&link);
            match packet {
                _ if !self.hosts.contains(&link.1) => {}
                Packet::Udp(_) if is_cut => {}
                Packet::Tcp(_) if is_cut => drop(self.held.insert(arrival, (link, packet))),
                Packet::Udp(datagram) => answers.extend(self.udp.deliver(link, datagram).map(|error| (link, error))),
                Packet::Tcp(segment) => self.tcp.deliver(link, segment),
            }
        }
        for ((from, to), error) in answers {
            self.send((to, from), Packet::Udp(error));
        }
        if !self.delayed_until.is_empty() {
            self.delayed_until.retain(|_, until| *until > now);
        }
    }
}
