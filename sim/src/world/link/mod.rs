//! The links between hosts: what becomes of a datagram, and how long a stream takes. This module knows hosts by their
//! numbers only, and knows nothing about nodes or the contents of messages.

mod delay;
pub(crate) mod machine;
mod preset;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{Rng, RngExt, SeedableRng};
use serde::{Deserialize, Serialize};
use tidings_core::detector::Rtt;
use tidings_core::time::Time;

use crate::scenario::units::{Rate, Share, Size, Span};
use delay::Sampler;

pub use delay::Delay;
pub use preset::Preset;

/// Maximum size of a datagram, in bytes. Larger ones would have to be fragmented on some networks.
pub const DATAGRAM_BYTES_MAX: usize = 1_200;

/// Maximum number of retransmissions of one stream packet. With half of all packets lost, one in 2^64 would need more.
const RETRANSMITS_MAX: u32 = 64;

/// Time that QUIC waits before a retransmission in addition to the round trips: the `max_ack_delay` of RFC 9000 section
/// 18.2.
const RETRANSMIT_EXTRA: Duration = Duration::from_millis(25);

/// Bytes of the Ethernet, IPv4 and UDP headers around a datagram.
const HEADER_BYTES: usize = 42;

/// Properties of the links of one class. They apply to each direction separately.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LinkConfig {
    /// One-way delay. It is drawn for each datagram, so datagrams may overtake each other.
    pub delay: Delay,
    /// Probability that a datagram is lost.
    pub loss: Share,
    /// Losses that come in bursts, in addition to `loss`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub burst: Option<Burst>,
    /// Probability that a datagram arrives twice.
    pub duplication: Share,
    /// Probability that a datagram is held back for `reorder_by`, so that later ones overtake it.
    pub reorder: Share,
    /// How long a datagram is held back if `reorder` applies to it.
    pub reorder_by: Span,
    /// Bandwidth of the link. `None`: unlimited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<Rate>,
    /// Size of the queue before a link with limited bandwidth. Datagrams that find it full are dropped.
    pub queue: Size,
    /// Largest UDP payload that the link carries. Larger datagrams are dropped without an error.
    pub mtu: Size,
}

impl Default for LinkConfig {
    /// A data centre: delays of 0.2 to 2 ms, no loss, one datagram in a thousand duplicated.
    fn default() -> Self {
        Self {
            delay: Delay::Uniform(Span(Duration::from_micros(200)), Span::from_millis(2)),
            loss: Share(0.0),
            burst: None,
            duplication: Share(0.001),
            reorder: Share(0.0),
            reorder_by: Span::from_millis(10),
            bandwidth: None,
            queue: Size(256 * 1024),
            mtu: Size(1_472),
        }
    }
}

/// Packet loss in bursts (Gilbert 1960, Elliott 1963). A link is either calm or in a burst, and each datagram may
/// change that.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Burst {
    /// Probability that a datagram begins a burst.
    pub begins: Share,
    /// Probability that a datagram ends the burst. On average a burst lasts for 1 / `ends` datagrams.
    pub ends: Share,
    /// Probability that a datagram is lost during a burst.
    pub loss_inside: Share,
    /// Probability that a datagram is lost outside of bursts.
    pub loss_outside: Share,
}

impl Burst {
    /// The share of datagrams that is lost in the long run.
    pub fn mean_loss(&self) -> f64 {
        let inside = self.begins.0 / (self.begins.0 + self.ends.0).max(f64::MIN_POSITIVE);
        inside * self.loss_inside.0 + (1.0 - inside) * self.loss_outside.0
    }
}

/// A whole network: the properties of its links, and its zones with the round-trip times between them.
#[derive(Clone, PartialEq, Debug)]
pub struct Network {
    /// Properties of all links. If `rtt` is not empty, the delays come from `rtt` and not from these properties.
    pub base: LinkConfig,
    /// Names of the zones. Hosts are assigned to them in turn. May be empty.
    pub zones: Vec<String>,
    /// Round-trip times from zone to zone. Empty, or with one row and one column for each zone.
    pub rtt: Vec<Vec<Span>>,
    /// By how much the median one-way delay exceeds half of the round-trip time, as a share of that half.
    pub jitter: Share,
}

impl Network {
    /// A network without zones, in which all links are alike.
    pub const fn flat(base: LinkConfig) -> Self {
        Self { base, zones: Vec::new(), rtt: Vec::new(), jitter: Share(0.0) }
    }

    /// An estimate of the round-trip time that a member would measure over all links: its mean and its mean deviation.
    pub fn round_trip(&self) -> Rtt {
        const DRAWN: usize = 512;
        let drawn: Vec<Duration> = if self.rtt.is_empty() {
            // The seed is fixed, so that the estimate is the same each time.
            let mut rng = Xoshiro256PlusPlus::seed_from_u64(0);
            let sampler = self.base.delay.sampler().ok();
            let mut one_way = || sampler.as_ref().map_or(Duration::ZERO, |sampler| sampler.draw(&mut rng));
            (0..DRAWN).map(|_| one_way() + one_way()).collect()
        } else {
            self.rtt.iter().flatten().map(|rtt| rtt.0.mul_f64(1.0 + self.jitter.0)).collect()
        };
        let mean = |spans: &mut dyn Iterator<Item = Duration>| {
            spans.sum::<Duration>() / u32::try_from(drawn.len().max(1)).unwrap_or(u32::MAX)
        };
        let smoothed = mean(&mut drawn.iter().copied());
        let deviation = mean(&mut drawn.iter().map(|span| span.abs_diff(smoothed)));
        Rtt { smoothed, deviation }
    }
}

impl Default for Network {
    fn default() -> Self {
        Preset::Lan.network()
    }
}

/// What becomes of a datagram.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DatagramFate {
    /// The datagram arrives after this delay.
    Arrives(Duration),
    /// The datagram arrives twice, after these delays.
    Twice(Duration, Duration),
    /// The datagram is lost by chance.
    Lost,
    /// The datagram is stopped by a partition, a cut or the isolation of a host.
    Cut,
    /// The datagram is dropped, because the bandwidth of the link is used up and its queue is full.
    Overflow,
    /// The datagram is dropped, because it is larger than the link's MTU.
    TooLarge,
}

impl DatagramFate {
    /// The delay of each copy that arrives.
    pub fn delays(self) -> impl Iterator<Item = Duration> {
        let (first, second) = match self {
            Self::Arrives(delay) => (Some(delay), None),
            Self::Twice(first, second) => (Some(first), Some(second)),
            Self::Lost | Self::Cut | Self::Overflow | Self::TooLarge => (None, None),
        };
        first.into_iter().chain(second)
    }
}

/// A class of links, prepared for drawing delays.
#[derive(Clone, Debug)]
struct LinkClass {
    config: LinkConfig,
    delay: Sampler,
    typical: Duration,
}

impl LinkClass {
    fn new(config: LinkConfig) -> Result<Self, String> {
        for (what, share) in [("loss", config.loss), ("duplication", config.duplication), ("reorder", config.reorder)] {
            if !(0.0..=1.0).contains(&share.0) {
                return Err(format!("{what} {share} is not within 0 to 1"));
            }
        }
        Ok(Self { delay: config.delay.sampler()?, typical: config.delay.typical(), config })
    }

    fn draw(&self, rng: &mut impl Rng) -> Duration {
        let is_held = self.config.reorder.0 > 0.0 && rng.random_bool(self.config.reorder.0);
        self.delay.draw(rng) + if is_held { self.config.reorder_by.0 } else { Duration::ZERO }
    }
}

/// State of the link from one host to another. Exists only for links with bursts or limited bandwidth.
#[derive(Clone, Default, Debug)]
struct LinkState {
    is_in_burst: bool,
    busy_until: Time,
}

/// The network faults of one host.
#[derive(Clone, Copy, Default, Debug)]
struct HostNetworkFaults {
    /// Probability that a datagram from or to this host is lost, in addition to the link's own loss.
    loss: f64,
    is_isolated: bool,
}

/// All links of a world: their properties, and the faults that affect them.
#[derive(Clone, Debug)]
pub struct NetworkLinks {
    profiles: Vec<LinkClass>,
    zones: Vec<String>,
    /// The index into `profiles` for the links from one zone (row) to another (column). Empty if all links have the
    /// first profile.
    between: Vec<Vec<usize>>,
    pairs: BTreeMap<(usize, usize), usize>,
    /// Probability that a datagram is lost on any link, in addition to the link's own loss.
    loss: f64,
    host_faults: Vec<HostNetworkFaults>,
    /// The side of the partition on which each host is. Hosts beyond the end of this list are on side 0.
    sides: Vec<usize>,
    cuts: BTreeSet<(usize, usize)>,
    /// Incremented whenever links may have been cut or restored.
    cut_changes: u64,
    /// How much longer datagrams take from one host to another since their route changed.
    extra_delays: BTreeMap<(usize, usize), Duration>,
    link_states: BTreeMap<(usize, usize), LinkState>,
    forced: ForcedLosses,
}

/// The next packets of one host that are lost.
#[derive(Clone, Copy, Default, Debug)]
struct ForcedLosses {
    host: usize,
    left: u32,
    /// Whether packets to the host count too, and whether they will after the first loss.
    takes_received: bool,
    is_both_ways: bool,
}

impl ForcedLosses {
    fn take(&mut self, from: usize, to: usize) -> bool {
        let is_lost = self.left > 0 && (from == self.host || (to == self.host && self.takes_received));
        self.takes_received |= is_lost && self.is_both_ways;
        self.left -= u32::from(is_lost);
        is_lost
    }
}

impl NetworkLinks {
    /// Links between all hosts, without any faults.
    ///
    /// # Errors
    /// The error says what is wrong with the configuration.
    pub fn new(network: &Network) -> Result<Self, String> {
        let mut profiles = vec![LinkClass::new(network.base.clone())?];
        let mut between = Vec::new();
        let zones = network.zones.len();
        if !network.rtt.is_empty() {
            if network.rtt.len() != zones || network.rtt.iter().any(|row| row.len() != zones) {
                return Err(format!("rtt: {zones} zones need {zones} rows of {zones} round trips"));
            }
            for row in &network.rtt {
                let mut classes = Vec::new();
                for rtt in row {
                    let delay = Delay::of_round_trip(rtt.0, network.jitter.0);
                    profiles.push(LinkClass::new(LinkConfig { delay, ..network.base.clone() })?);
                    classes.push(profiles.len() - 1);
                }
                between.push(classes);
            }
        }
        Ok(Self {
            profiles,
            zones: network.zones.clone(),
            between,
            pairs: BTreeMap::new(),
            loss: 0.0,
            host_faults: Vec::new(),
            sides: Vec::new(),
            cuts: BTreeSet::new(),
            cut_changes: 0,
            extra_delays: BTreeMap::new(),
            link_states: BTreeMap::new(),
            forced: ForcedLosses::default(),
        })
    }

    /// The zone of a host. Empty if the network has no zones.
    pub fn zone(&self, host: usize) -> &str {
        if self.zones.is_empty() { "" } else { &self.zones[host % self.zones.len()] }
    }

    /// From now on, the links of these directed pairs of hosts (sender, receiver) have the properties `config`.
    ///
    /// # Errors
    /// The error says what is wrong with the configuration.
    pub fn set_pairs(
        &mut self,
        config: LinkConfig,
        pairs: impl IntoIterator<Item = (usize, usize)>,
    ) -> Result<(), String> {
        self.profiles.push(LinkClass::new(config)?);
        let class = self.profiles.len() - 1;
        self.pairs.extend(pairs.into_iter().map(|pair| (pair, class)));
        Ok(())
    }

    /// From now on, the links between two zones have the properties `config`, in both directions.
    pub(crate) fn set_between(&mut self, one: usize, other: usize, config: LinkConfig) -> Result<(), String> {
        self.profiles.push(LinkClass::new(config)?);
        self.between.resize(self.zones.len(), vec![0; self.zones.len()]);
        self.between[one][other] = self.profiles.len() - 1;
        self.between[other][one] = self.profiles.len() - 1;
        Ok(())
    }

    /// Roughly the round trip between two hosts, as TCP would estimate it.
    pub(crate) fn typical_round_trip(&self, one: usize, other: usize) -> Duration {
        let one_way = |from, to| self.profiles[self.class(from, to)].typical + self.extra_delay(from, to);
        one_way(one, other) + one_way(other, one)
    }

    /// From now on, every link loses datagrams with this probability, in addition to its own loss.
    ///
    /// # Panics
    /// If `loss` is not within 0 to 1.
    pub fn set_loss(&mut self, loss: f64) {
        self.cut_changes += 1;
        assert_probability("loss", loss);
        self.loss = loss;
    }

    /// From now on, datagrams from and to this host are lost with this probability, in addition to the link's own loss.
    ///
    /// # Panics
    /// If `loss` is not within 0 to 1.
    pub fn set_loss_at(&mut self, host: usize, loss: f64) {
        self.cut_changes += 1;
        assert_probability("loss", loss);
        self.host_faults_mut(host).loss = loss;
    }

    /// The loss on every link that [`set_loss`](Self::set_loss) has set.
    pub const fn loss(&self) -> f64 {
        self.loss
    }

    /// The loss at a host that [`set_loss_at`](Self::set_loss_at) has set.
    pub fn loss_at(&self, host: usize) -> f64 {
        self.host_faults.get(host).map_or(0.0, |ailment| ailment.loss)
    }

    /// Whether this host is cut off from all others.
    pub fn is_isolated(&self, host: usize) -> bool {
        self.host_faults.get(host).is_some_and(|ailment| ailment.is_isolated)
    }

    /// Cuts a host off from all others if `is_isolated` is true, and connects it again if not.
    pub fn set_isolated(&mut self, host: usize, is_isolated: bool) {
        self.cut_changes += 1;
        self.host_faults_mut(host).is_isolated = is_isolated;
    }

    fn host_faults_mut(&mut self, host: usize) -> &mut HostNetworkFaults {
        if self.host_faults.len() <= host {
            self.host_faults.resize(host + 1, HostNetworkFaults::default());
        }
        &mut self.host_faults[host]
    }

    /// Separates groups of hosts from each other. Hosts in no group form one more group. Replaces an earlier partition.
    pub fn partition(&mut self, groups: &[Vec<usize>]) {
        self.cut_changes += 1;
        self.sides.clear();
        for (index, group) in groups.iter().enumerate() {
            for &host in group {
                if self.sides.len() <= host {
                    self.sides.resize(host + 1, 0);
                }
                self.sides[host] = index + 1;
            }
        }
    }

    /// Ends the partition. Cuts from one host to another stay.
    pub fn end_partition(&mut self) {
        self.cut_changes += 1;
        self.sides.clear();
    }

    /// Stops all traffic from one host to another; the other direction stays open.
    pub fn cut(&mut self, from: usize, to: usize) {
        self.cut_changes += 1;
        self.cuts.insert((from, to));
    }

    /// Ends the cut from one host to another. A cut in the other direction stays.
    pub fn end_cut(&mut self, from: usize, to: usize) {
        self.cut_changes += 1;
        self.cuts.remove(&(from, to));
    }

    /// From now on, datagrams from one host to another take this much longer than on the original route.
    pub fn set_extra_delay(&mut self, from: usize, to: usize, by: Duration) {
        if by.is_zero() {
            self.extra_delays.remove(&(from, to));
        } else {
            self.extra_delays.insert((from, to), by);
        }
    }

    /// How much longer datagrams take from one host to another than on the original route.
    pub fn extra_delay(&self, from: usize, to: usize) -> Duration {
        if self.extra_delays.is_empty() {
            Duration::ZERO
        } else {
            self.extra_delays.get(&(from, to)).copied().unwrap_or_default()
        }
    }

    /// Ends the partition, and every cut, longer route and isolation. Loss stays.
    pub fn heal(&mut self) {
        self.cut_changes += 1;
        self.sides.clear();
        self.cuts.clear();
        self.extra_delays.clear();
        self.host_faults.iter_mut().for_each(|ailment| ailment.is_isolated = false);
    }

    /// Ends all loss that was set as a fault. Each link's own loss stays.
    pub fn clear_loss(&mut self) {
        self.cut_changes += 1;
        self.loss = 0.0;
        self.host_faults.iter_mut().for_each(|ailment| ailment.loss = 0.0);
    }

    /// Whether there is no partition, cut or isolation.
    pub fn is_whole(&self) -> bool {
        self.sides.is_empty() && self.cuts.is_empty() && !self.host_faults.iter().any(|faults| faults.is_isolated)
    }

    pub(crate) const fn cut_changes(&self) -> u64 {
        self.cut_changes
    }

    /// Whether datagrams can get from one host to the other: no partition, cut or isolation stops them.
    pub fn is_open(&self, from: usize, to: usize) -> bool {
        self.side(from) == self.side(to)
            && (self.cuts.is_empty() || !self.cuts.contains(&(from, to)))
            && !self.is_isolated(from)
            && !self.is_isolated(to)
    }

    /// Whether datagrams can get from each of the two hosts to the other.
    pub fn is_open_both_ways(&self, one: usize, other: usize) -> bool {
        self.is_open(one, other) && self.is_open(other, one)
    }

    /// Loses the next `count` packets from or to `host`, beginning with one that it sends.
    pub(crate) const fn lose_next(&mut self, host: usize, count: u32) {
        self.forced = ForcedLosses { host, left: count, takes_received: false, is_both_ways: true };
    }

    /// Loses the next `count` packets from `host`.
    pub(crate) const fn lose_next_sent(&mut self, host: usize, count: u32) {
        self.forced = ForcedLosses { host, left: count, takes_received: false, is_both_ways: false };
    }

    pub(crate) const fn has_forced_losses_left(&self) -> bool {
        self.forced.left > 0
    }

    /// Decides what becomes of a datagram of `size` bytes sent at `now`.
    pub fn fate(&mut self, now: Time, from: usize, to: usize, size: usize, rng: &mut impl Rng) -> DatagramFate {
        if !self.is_open(from, to) {
            return DatagramFate::Cut;
        }
        if self.forced.take(from, to) {
            return DatagramFate::Lost;
        }
        let profile = &self.profiles[self.class(from, to)];
        let config = &profile.config;
        if size > config.mtu.0 {
            return DatagramFate::TooLarge;
        }
        let loss = self.loss_between(config.loss.0, from, to);
        if loss > 0.0 && rng.random_bool(loss) {
            return DatagramFate::Lost;
        }
        let mut wait = Duration::ZERO;
        if config.burst.is_some() || config.bandwidth.is_some() {
            let wire = self.link_states.entry((from, to)).or_default();
            if config.burst.as_ref().is_some_and(|burst| wire.loses(burst, rng)) {
                return DatagramFate::Lost;
            }
            if let Some(bandwidth) = config.bandwidth {
                match wire.queue(now, size, bandwidth.0, config.queue.0) {
                    Some(waited) => wait = waited,
                    None => return DatagramFate::Overflow,
                }
            }
        }
        let first = wait + profile.draw(rng);
        if config.duplication.0 > 0.0 && rng.random_bool(config.duplication.0) {
            return DatagramFate::Twice(first, wait + profile.draw(rng));
        }
        DatagramFate::Arrives(first)
    }

    /// How long `size` bytes of a stream take one way. A stream loses nothing: lost packets are sent again, which takes
    /// time.
    ///
    /// Packets are sent in parallel, so the one with the most losses determines the time. Each loss costs about one
    /// QUIC probe timeout: three round trips and the longest wait for an acknowledgement (RFC 9002 section 6.2.1).
    pub fn stream_delay(&self, from: usize, to: usize, size: usize, rng: &mut impl Rng) -> Duration {
        let profile = &self.profiles[self.class(from, to)];
        let loss = self.mean_loss(from, to);
        let losses = (0..packets(size)).map(|_| losses(loss, rng)).max().unwrap_or(0);
        let transfer = profile.config.bandwidth.map_or(0.0, |bandwidth| size as f64 * 8.0 / bandwidth.0);
        let delay = profile.delay.draw(rng) + self.extra_delay(from, to);
        delay + Duration::from_secs_f64(transfer) + (profile.typical * 6 + RETRANSMIT_EXTRA) * losses
    }

    /// The share of the datagrams from one host to another that is lost, by all causes together.
    pub(crate) fn mean_loss(&self, from: usize, to: usize) -> f64 {
        let link = &self.profiles[self.class(from, to)].config;
        let burst = link.burst.as_ref().map_or(0.0, Burst::mean_loss);
        probability_of_either(self.loss_between(link.loss.0, from, to), burst)
    }

    fn class(&self, from: usize, to: usize) -> usize {
        if let Some(&class) = self.pairs.get(&(from, to)) {
            return class;
        }
        match self.between.len() {
            0 => 0,
            zones => self.between[from % zones][to % zones],
        }
    }

    fn loss_between(&self, own: f64, from: usize, to: usize) -> f64 {
        [self.loss, self.loss_at(from), self.loss_at(to)].into_iter().fold(own, probability_of_either)
    }

    fn side(&self, host: usize) -> usize {
        self.sides.get(host).copied().unwrap_or(0)
    }
}

impl LinkState {
    /// Draws whether this datagram begins or ends a burst, and then whether it is lost.
    fn loses(&mut self, burst: &Burst, rng: &mut impl Rng) -> bool {
        let turns = if self.is_in_burst { burst.ends.0 } else { burst.begins.0 };
        self.is_in_burst ^= rng.random_bool(turns);
        rng.random_bool(if self.is_in_burst { burst.loss_inside.0 } else { burst.loss_outside.0 })
    }

    /// The time that the datagram waits in the queue, plus the time of its transmission. `None` if more than `queue`
    /// bytes wait before it, so that it is dropped.
    fn queue(&mut self, now: Time, size: usize, bandwidth: f64, queue: usize) -> Option<Duration> {
        let waits = self.busy_until.since(now);
        if waits.as_secs_f64() * bandwidth / 8.0 > queue as f64 {
            return None;
        }
        let wait = waits + Duration::from_secs_f64((size + HEADER_BYTES) as f64 * 8.0 / bandwidth);
        self.busy_until = now + wait;
        Some(wait)
    }
}

/// The probability that at least one of two independent events happens.
fn probability_of_either(one: f64, other: f64) -> f64 {
    if other == 0.0 { one } else { 1.0 - (1.0 - one) * (1.0 - other) }
}

fn losses(loss: f64, rng: &mut impl Rng) -> u32 {
    if loss == 0.0 {
        return 0;
    }
    (0..RETRANSMITS_MAX).take_while(|_| rng.random_bool(loss)).count() as u32
}

/// How many packets `size` bytes of a stream need.
pub(crate) fn packets(size: usize) -> usize {
    size.div_ceil(DATAGRAM_BYTES_MAX).max(1)
}

fn assert_probability(what: &str, value: f64) {
    assert!((0.0..=1.0).contains(&value), "{what} {value} is not within 0 to 1");
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand::rngs::Xoshiro256PlusPlus;

    use super::*;

    const SAMPLES: usize = 20_000;

    fn rng() -> Xoshiro256PlusPlus {
        Xoshiro256PlusPlus::seed_from_u64(1)
    }

    fn link(config: LinkConfig) -> NetworkLinks {
        NetworkLinks::new(&Network::flat(config)).expect("well formed")
    }

    fn fates(link: &mut NetworkLinks, from: usize, to: usize) -> Vec<DatagramFate> {
        let mut rng = rng();
        (0..SAMPLES).map(|_| link.fate(Time::ZERO, from, to, 100, &mut rng)).collect()
    }

    fn share(fates: &[DatagramFate], wanted: fn(&DatagramFate) -> bool) -> f64 {
        fates.iter().filter(|fate| wanted(fate)).count() as f64 / fates.len() as f64
    }

    #[test]
    fn delays_stay_in_range_and_let_datagrams_overtake() {
        let mut link = link(LinkConfig { duplication: Share(0.0), ..LinkConfig::default() });
        let delays: Vec<_> = fates(&mut link, 0, 1)
            .into_iter()
            .map(|fate| match fate {
                DatagramFate::Arrives(delay) => delay,
                other => panic!("{other:?} on a link without loss"),
            })
            .collect();
        let range = Duration::from_micros(200)..=Duration::from_millis(2);
        assert!(delays.iter().all(|delay| range.contains(delay)));
        assert!(delays.windows(2).any(|pair| pair[1] < pair[0]), "no datagram ever overtook another");
    }

    #[test]
    fn loss_and_duplication_happen_as_often_as_said() {
        let mut link = link(LinkConfig { loss: Share(0.3), duplication: Share(0.1), ..LinkConfig::default() });
        let fates = fates(&mut link, 0, 1);
        // Five standard deviations of a share over 20,000 draws are below 0.017.
        assert!((share(&fates, |fate| *fate == DatagramFate::Lost) - 0.3).abs() < 0.017);
        assert!((share(&fates, |fate| matches!(fate, DatagramFate::Twice(..))) - 0.07).abs() < 0.017);
    }

    #[test]
    fn losses_of_link_world_and_hosts_add_up_as_independent_chances() {
        let mut link = link(LinkConfig { loss: Share(0.1), ..LinkConfig::default() });
        link.set_loss(0.2);
        link.set_loss_at(1, 0.5);
        let lost = share(&fates(&mut link, 0, 1), |fate| *fate == DatagramFate::Lost);
        assert!((lost - (1.0 - 0.9 * 0.8 * 0.5)).abs() < 0.018, "{lost}");
        link.clear_loss();
        let lost = share(&fates(&mut link, 0, 1), |fate| *fate == DatagramFate::Lost);
        assert!((lost - 0.1).abs() < 0.011, "{lost}");
    }

    #[test]
    fn bursts_lose_their_mean_in_runs() {
        let burst = Burst { begins: Share(0.01), ends: Share(0.1), loss_inside: Share(0.8), loss_outside: Share(0.0) };
        let mean = burst.mean_loss();
        let mut link = link(LinkConfig { burst: Some(burst), duplication: Share(0.0), ..LinkConfig::default() });
        let fates = fates(&mut link, 0, 1);
        let lost = share(&fates, |fate| *fate == DatagramFate::Lost);
        assert!((lost - mean).abs() < 0.02, "{lost}, not {mean}");
        let pairs =
            fates.windows(2).filter(|pair| pair[0] == DatagramFate::Lost && pair[1] == DatagramFate::Lost).count()
                as f64;
        assert!(pairs / SAMPLES as f64 > 3.0 * lost * lost, "losses are not in runs");
    }

    #[test]
    fn a_narrow_link_delays_and_then_drops() {
        let config = LinkConfig {
            delay: Delay::Constant(Span::default()),
            bandwidth: Some(Rate(8e3)),
            queue: Size(1_000),
            duplication: Share(0.0),
            ..LinkConfig::default()
        };
        let mut link = link(config);
        let mut rng = rng();
        // 158 bytes and 42 bytes of headers, at a thousand bytes per second: each datagram takes 0.2 s, and a thousand
        // bytes may wait.
        let fates: Vec<_> = (0..8).map(|_| link.fate(Time::ZERO, 0, 1, 158, &mut rng)).collect();
        assert_eq!(fates[0], DatagramFate::Arrives(Duration::from_millis(200)));
        assert_eq!(fates[2], DatagramFate::Arrives(Duration::from_millis(600)));
        assert_eq!(fates[7], DatagramFate::Overflow);
        let later = Time::ZERO + Duration::from_secs(10);
        assert_eq!(link.fate(later, 0, 1, 158, &mut rng), DatagramFate::Arrives(Duration::from_millis(200)));
        assert_eq!(link.fate(later, 0, 1, 1_473, &mut rng), DatagramFate::TooLarge);
    }

    #[test]
    fn zones_decide_the_delay_and_pairs_override_it() {
        let mut link = NetworkLinks::new(&Preset::Wan5.network()).expect("a preset");
        let mut rng = rng();
        let mut delay = |link: &mut NetworkLinks, from, to| loop {
            if let DatagramFate::Arrives(delay) = link.fate(Time::ZERO, from, to, 100, &mut rng) {
                return delay;
            }
        };
        assert_eq!((link.zone(0), link.zone(3), link.zone(8)), ("us-east", "asia", "asia"));
        assert!(delay(&mut link, 0, 5) < Duration::from_millis(2), "both stand in the first zone");
        assert!(delay(&mut link, 3, 4) >= Duration::from_micros(162_500), "half of 325 ms");
        let quick = LinkConfig { delay: Delay::Constant(Span::from_millis(1)), ..LinkConfig::default() };
        link.set_pairs(quick, [(3, 4)]).expect("well formed");
        assert_eq!(delay(&mut link, 3, 4), Duration::from_millis(1));
    }

    #[test]
    fn a_split_stops_both_directions_and_a_cut_only_one() {
        let mut link = link(LinkConfig::default());
        link.partition(&[vec![0, 1], vec![2]]);
        for (from, to, is_open) in [(0, 1, true), (0, 2, false), (2, 0, false), (3, 0, false), (3, 4, true)] {
            assert_eq!(link.is_open(from, to), is_open, "{from} to {to}");
        }
        assert!(fates(&mut link, 0, 2).iter().all(|fate| *fate == DatagramFate::Cut));

        link.heal();
        link.cut(0, 1);
        assert!(!link.is_open(0, 1));
        assert!(link.is_open(1, 0));
        link.heal();
        assert!(link.is_open(0, 1));
        link.set_isolated(1, true);
        assert!(!link.is_open(0, 1) && !link.is_open(1, 2) && link.is_open(0, 2));
    }

    #[test]
    fn loss_only_delays_a_stream() {
        let calm = link(LinkConfig::default());
        let lossy = link(LinkConfig { loss: Share(0.3), ..LinkConfig::default() });
        let total = |link: &NetworkLinks| {
            let mut rng = rng();
            (0..1_000).map(|_| link.stream_delay(0, 1, 20_000, &mut rng)).sum::<Duration>()
        };
        assert!(total(&calm) <= Duration::from_millis(2) * 1_000);
        assert!(total(&lossy) > RETRANSMIT_EXTRA * 1_000, "17 packets at 30 % loss: some packet is always lost");
    }

    #[test]
    fn even_total_loss_ends() {
        let dead = link(LinkConfig { loss: Share(1.0), ..LinkConfig::default() });
        assert!(dead.stream_delay(0, 1, 1, &mut rng()) > RETRANSMIT_EXTRA * (RETRANSMITS_MAX - 1));
    }

    #[test]
    fn every_preset_is_well_formed() {
        for (name, preset) in Preset::ALL {
            assert!(NetworkLinks::new(&preset.network()).is_ok(), "{name}");
        }
    }
}
