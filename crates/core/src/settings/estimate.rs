//! Estimates what settings lead to: how soon all members know of a crash, and what an idle member sends. This is a pure
//! function of the settings and of the state of the network. The simulator compares it with what it measures.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use crate::detector::{
    DetectorSettings, Rtt, expected_confirmation_time, heartbeats_per_probe, mean_attempt_probes, quick_check_time,
    refutation_wait,
};
use crate::membership::{Generation, NodeId, Peer};
use crate::node::Tuning;
use crate::records::anti_entropy::BACKSTOP_EVERY;
use crate::records::table::BUCKETS;
use crate::swim;
use crate::wire::{DatagramBuilder, DatagramKind, Fingerprints, HEADER_BYTES, Header, Probe, SEAL_BYTES};

/// Delay that is not caused by the network: timers, processors, and gossip that waits to travel together.
const PROCESSING_DELAY: Duration = Duration::from_millis(5);

/// The size of a sealed probe of SWIM, or of its answer, without updates. The section has 22 bytes.
const SWIM_DATAGRAM_BYTES: f64 = (HEADER_BYTES + 22 + SEAL_BYTES) as f64;

/// What both sides of a comparison of records send beside the sums, estimated: a QUIC handshake with padded first
/// packets and certificates (4 packets and 3,000 bytes each), a request and a response. The comparisons of an idle
/// member are so rare that each needs a new connection.
const COMPARISON: Traffic = Traffic { packets: 10.0, bytes: 6_150.0 };

/// The state of the network that an estimate is made for.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Conditions {
    /// Number of members in the cluster.
    pub members: usize,
    /// The round-trip time over all links; `None` if none was measured yet.
    pub rtt: Option<Rtt>,
    /// The share of probes that is answered, from 0 to 1.
    pub answered: f64,
}

/// An estimate of how soon all members know of a crash, and of what an idle member sends.
///
/// The times are for one crash at a time, and for links as the [`Conditions`] describe them. If more packets are lost,
/// some crashes take a further round of probes.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Estimate {
    /// Half of all crashes are known to every member after this time.
    pub detect_p50: Duration,
    /// 99 of 100 crashes are known to every member after this time.
    pub detect_p99: Duration,
    /// Every crash is known to every member after this time, even if it came just after a heartbeat and the quick
    /// check did not decide.
    pub detect_worst: Duration,
    /// UDP packets that a member sends in a second while nothing happens, on average over some minutes.
    pub packets_per_s: f64,
    /// UDP payload that a member sends while nothing happens, sealed, in bytes per second.
    pub bytes_per_s: f64,
    /// What the estimate is made for.
    pub conditions: Conditions,
}

impl Estimate {
    /// Estimates what the settings `tuning` lead to. A member that is alone sends nothing.
    pub fn of(tuning: &Tuning, conditions: &Conditions) -> Self {
        let Conditions { members, rtt, answered } = *conditions;
        let watch = &tuning.detector;
        // The crash comes at a random moment of its observer's probe interval. The status update then travels along the
        // gossip tree; count one step for each doubling of the members. Each member reports it to its program once it
        // has stood unrefuted for a while.
        let steps = f64::from(u32::try_from(members).unwrap_or(u32::MAX).max(1)).log2();
        let one_way = rtt.map_or(Duration::ZERO, |rtt| rtt.smoothed / 2);
        let spread = one_way.mul_f64(steps) + refutation_wait(rtt) + PROCESSING_DELAY;
        let slow = expected_confirmation_time(watch, rtt, answered);
        let usual = quick_check_time(watch, members, rtt, answered).unwrap_or(slow);
        let after = |share: f64, confirmation| watch.probe_interval.mul_f64(share) + confirmation + spread;
        let parts = [ring_traffic(watch, answered), swim_traffic(answered), comparison_traffic(members)];
        let idle = if members < 2 { &[] } else { &parts[..] };
        Self {
            detect_p50: after(0.5, usual),
            detect_p99: after(0.99, slow),
            detect_worst: after(1.0, slow),
            packets_per_s: idle.iter().fold(0.0, |sum, part| sum + part.packets),
            bytes_per_s: idle.iter().fold(0.0, |sum, part| sum + part.bytes),
            conditions: *conditions,
        }
    }
}

impl fmt::Display for Estimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [p50, p99, worst] = [self.detect_p50, self.detect_p99, self.detect_worst].map(|span| span.as_secs_f64());
        write!(f, "all members know of a crash after {p50:.2} s (p50), {p99:.2} s (p99), {worst:.2} s (worst); ")?;
        write!(f, "an idle member sends {:.1} packets and {:.0} bytes a second", self.packets_per_s, self.bytes_per_s)?;
        let loss = if self.conditions.answered < 1.0 { "with" } else { "without" };
        write!(f, "; this is for {} members {loss} packet loss", self.conditions.members)
    }
}

/// An amount of UDP packets, and their payload.
struct Traffic {
    packets: f64,
    bytes: f64,
}

/// What a member sends in a second to observe its successor on the ring, and to be observed.
fn ring_traffic(watch: &DetectorSettings, answered: f64) -> Traffic {
    // In each interval a member sends a heartbeat, or is probed instead. It is also probed after a lost heartbeat.
    // It probes its own successor as often, and answers each probe that reaches it.
    let reached = answered.clamp(0.0, 1.0).sqrt();
    let intervals = 1.0 / watch.probe_interval.as_secs_f64().max(1e-3);
    let heartbeats = intervals * (1.0 - 1.0 / (1.0 + f64::from(heartbeats_per_probe(watch, answered))));
    let probes = (intervals - heartbeats * reached) * mean_attempt_probes(watch, answered) * (1.0 + reached);
    // Use a probe number that a member reaches after some hours, because larger numbers take more bytes.
    let ping = Probe::Ping { number: u32::from(u16::MAX), suspicion: None, heartbeats: None };
    Traffic {
        packets: heartbeats + probes,
        bytes: heartbeats * datagram_bytes(&Probe::Heartbeat { is_last: false }) + probes * datagram_bytes(&ping),
    }
}

/// What a member sends in a second for the probes of SWIM.
fn swim_traffic(answered: f64) -> Traffic {
    let packets = swim::datagrams_per_s(answered.clamp(0.0, 1.0).sqrt());
    Traffic { packets, bytes: packets * SWIM_DATAGRAM_BYTES }
}

/// What a member sends in a second for the comparisons of records that begin although no difference was seen. On
/// average it answers as many as it begins.
fn comparison_traffic(members: usize) -> Traffic {
    // The request has a sum for each bucket of owners: one byte if the bucket is empty, otherwise nine.
    let buckets = BUCKETS as f64;
    let used = buckets * (1.0 - (1.0 - 1.0 / buckets).powf(members as f64));
    let every = BACKSTOP_EVERY.as_secs_f64();
    Traffic { packets: COMPARISON.packets / every, bytes: (COMPARISON.bytes + buckets + 8.0 * used) / every }
}

/// The size of a datagram on the wire, with the fingerprints that every datagram carries.
fn datagram_bytes(probe: &Probe) -> f64 {
    let nobody = SocketAddr::from(([0, 0, 0, 0], 0));
    let peer = Peer { id: NodeId(0), addr: nobody, generation: Generation::first(0), nonce: 0 };
    let mut outgoing = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, 0, &peer, 0));
    outgoing.probe(probe).expect("a probe fits a datagram");
    outgoing
        .fingerprints(Fingerprints { records: 0, members: 0, wants_answer: false, epoch: 0 })
        .expect("fingerprints always fit");
    (outgoing.finish().len() + SEAL_BYTES) as f64
}

const _: () = assert!(HEADER_BYTES + SEAL_BYTES < 100, "an idle member's datagrams are small");

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::profile::Profile;

    #[test]
    fn default_settings_detect_within_a_second_and_usually_in_a_third_of_it() {
        let promise = Estimate::of(&Tuning::default(), &Profile::Lan.conditions());
        assert!(promise.to_string().ends_with("for 100 members without packet loss"), "{promise}");
        let ms = |span: Duration| span.as_millis();
        assert!((300..350).contains(&ms(promise.detect_p50)), "{promise}");
        assert!((950..1_050).contains(&ms(promise.detect_worst)), "{promise}");
        assert!(
            (2.8..2.9).contains(&promise.packets_per_s) && (220.0..245.0).contains(&promise.bytes_per_s),
            "{promise}"
        );
    }

    #[test]
    fn comparisons_of_records_are_counted_however_rare_heartbeats_are() {
        let mut tuning = Tuning::default();
        tuning.detector.probe_interval = Duration::from_secs(3_600);
        let estimate = |members| Estimate::of(&tuning, &Conditions { members, ..Profile::Lan.conditions() });
        let bytes = |members| estimate(members).bytes_per_s - swim_traffic(1.0).bytes;
        assert!((21.0..22.0).contains(&bytes(2)), "{}", bytes(2));
        assert!((28.0..29.0).contains(&bytes(10_000)), "{}", bytes(10_000));
    }

    #[test]
    fn packet_loss_costs_time_and_packets_and_a_lone_member_sends_nothing() {
        let calm = Profile::Lan.conditions();
        let lossy = Conditions { answered: 0.49, ..calm };
        let (at_ease, troubled) = (Estimate::of(&Tuning::default(), &calm), Estimate::of(&Tuning::default(), &lossy));
        assert!(troubled.detect_p50 > at_ease.detect_p50 && troubled.packets_per_s > at_ease.packets_per_s);
        let alone = Estimate::of(&Tuning::default(), &Conditions { members: 1, rtt: None, answered: 1.0 });
        assert_eq!((alone.packets_per_s, alone.bytes_per_s), (0.0, 0.0));
    }
}
