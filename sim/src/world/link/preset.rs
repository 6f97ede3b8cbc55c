//! Well-known kinds of networks, with their properties and the sources of the numbers.

use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::machine::Machine;
use super::{Burst, Delay, LinkConfig, Network};
use crate::scenario::units::{Rate, Share, Size, Span};

/// A well-known kind of network, by name.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Preset {
    /// Processes on one machine: delays of 5 to 50 us one way, no loss.
    Loopback,
    /// A data centre: 0.2 to 2 ms one way, no loss, one datagram in a thousand duplicated, unlimited bandwidth.
    #[default]
    Lan,
    /// One region with three zones: round trips of 0.5 ms within a zone, and of 1.2 to 2 ms between zones.
    Region3,
    /// One cluster over five regions on four continents, with round trips as between public cloud regions, and 0.1 %
    /// loss. It is a hard test, and no advice: far regions should have a cluster each.
    Wan5,
    /// Phones: a median delay of 60 ms one way with a long tail, 1 % loss in bursts, 10 Mbit/s.
    Mobile,
}

impl<'de> Deserialize<'de> for Preset {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::scenario::words::word(deserializer, &Self::ALL)
    }
}

impl Preset {
    /// Every preset with its name.
    pub const ALL: [(&'static str, Self); 5] = [
        ("loopback", Self::Loopback),
        ("lan", Self::Lan),
        ("region3", Self::Region3),
        ("wan5", Self::Wan5),
        ("mobile", Self::Mobile),
    ];

    /// The name in scenario files and on the command line.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(_, preset)| *preset == self).map_or("", |(name, _)| name)
    }

    /// The properties of the network.
    pub fn network(self) -> Network {
        match self {
            Self::Loopback => Network::flat(LinkConfig {
                delay: Delay::Uniform(Span(Duration::from_micros(5)), Span(Duration::from_micros(50))),
                loss: Share(0.0),
                duplication: Share(0.0),
                mtu: Size(65_507),
                ..LinkConfig::default()
            }),
            Self::Lan => Network::flat(LinkConfig::default()),
            Self::Region3 => Network {
                base: LinkConfig { duplication: Share(0.0), ..LinkConfig::default() },
                zones: ["a", "b", "c"].map(str::to_owned).to_vec(),
                rtt: rtts(&[&[0.5, 1.2, 1.6], &[1.2, 0.5, 2.0], &[1.6, 2.0, 0.5]]),
                jitter: Share(0.2),
            },
            // Median round-trip times between public cloud regions, rounded: Virginia, Oregon, Frankfurt, Singapore,
            // Sao Paulo.
            Self::Wan5 => Network {
                base: LinkConfig { loss: Share(0.001), duplication: Share(0.0), ..LinkConfig::default() },
                zones: ["us-east", "us-west", "eu", "asia", "south"].map(str::to_owned).to_vec(),
                rtt: rtts(&[
                    &[0.8, 68.0, 90.0, 220.0, 115.0],
                    &[68.0, 0.8, 145.0, 165.0, 175.0],
                    &[90.0, 145.0, 0.8, 160.0, 205.0],
                    &[220.0, 165.0, 160.0, 0.8, 325.0],
                    &[115.0, 175.0, 205.0, 325.0, 0.8],
                ]),
                jitter: Share(0.03),
            },
            Self::Mobile => Network::flat(LinkConfig {
                delay: Delay::Lognormal { min: Span::from_millis(20), median: Span::from_millis(60), sigma: 0.8 },
                loss: Share(0.0),
                // One packet in 250 begins a burst. On average a burst lasts for five packets and loses half of them.
                burst: Some(Burst {
                    begins: Share(0.004),
                    ends: Share(0.2),
                    loss_inside: Share(0.5),
                    loss_outside: Share(0.0),
                }),
                bandwidth: Some(Rate(10e6)),
                queue: Size(128 * 1024),
                ..LinkConfig::default()
            }),
        }
    }
}

impl Preset {
    /// The machine whose processors all hosts of this network share. `None` if each host is a machine of its own.
    ///
    /// Only `loopback` has one: two processors of 2.6 GHz. The times were measured with `tidings node`, built with the
    /// profile `release`:
    /// - 7 ms until a process has started and left. The shell's part of this time is the time between two starts.
    /// - 0.34 ms for each member and change, in which 3.4 datagrams are sent and received and one event is reported.
    ///   How this time is divided among sending, receiving and reporting is an estimate.
    /// - 10 ms for a member that joins a cluster of twenty. The part of this time that the items above do not explain
    ///   is taken as the time of handshakes.
    ///
    /// Timers are up to 2 ms late: the runtime rounds up to the next millisecond, and the system by up to one more.
    pub fn machine(self) -> Option<Machine> {
        let us = Duration::from_micros;
        (self == Self::Loopback).then(|| Machine {
            processors: 2,
            spawn: us(1_800),
            start: us(5_000),
            input: us(65),
            send: us(23),
            event: us(40),
            handshake: us(1_500),
            lateness: us(2_000),
            // A real member has the same limits for inbound connections.
            inbound_max: 8,
            inbound_idle_min: Duration::from_millis(100),
        })
    }
}

impl FromStr for Preset {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        tidings_core::grammar::parse_word(name, &Self::ALL).map_err(|what| format!("a network {what}"))
    }
}

/// Converts round-trip times from milliseconds.
fn rtts(rows: &[&[f64]]) -> Vec<Vec<Span>> {
    let span = |ms: &f64| Span(Duration::from_secs_f64(ms / 1e3));
    rows.iter().map(|row| row.iter().map(span).collect()).collect()
}
