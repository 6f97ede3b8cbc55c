//! Compares plain foca in this simulator with theory and with published measurements, to show how far the simulator can
//! be trusted.
//!
//! All comparisons run foca 2.0.0 without tidings. Sources: Das, Gupta and Motivala, "SWIM" (DSN 2002); Dadgar,
//! Phillips and Currey, "Lifeguard" (2018).

use std::fmt;
use std::time::Duration;

use rand::RngExt;
use rand::seq::SliceRandom;
use rayon::prelude::*;
use tidings_core::time::Time;

use crate::figures::statistics::{mean, quantile};
use crate::scenario::units::{Share, Span};
use crate::world::foca_node::{FocaNode, FocaSettings, ProbeCounts};
use crate::world::link::{Delay, LinkConfig, Network};
use crate::world::{HostIndex, HostSoftware, World, WorldConfig};

/// The seed of the first simulated world. Each trial has a world with a seed of its own.
const SEED: u64 = 1_000;

/// How many standard deviations each of twelve measured shares may differ from its expected value. With a probability
/// of 95 %, all twelve shares are within this limit.
const Z_OF_TWELVE: f64 = 2.87;

/// A measured value and its expected value.
#[derive(Clone, PartialEq, Debug)]
pub struct TheoryComparison {
    /// What is compared.
    pub what: String,
    /// The expected value.
    pub expected: f64,
    /// The measured value.
    pub measured: f64,
    /// The largest allowed difference between the two.
    pub tolerance: f64,
    /// The reason for the size of the tolerance.
    pub tolerance_reason: &'static str,
}

impl TheoryComparison {
    /// Whether the difference is within the tolerance.
    pub fn holds(&self) -> bool {
        (self.measured - self.expected).abs() <= self.tolerance
    }
}

impl fmt::Display for TheoryComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = if self.holds() { "ok  " } else { "MISS" };
        write!(
            f,
            "{mark} {:<62} expected {:>11.6}  measured {:>11.6}  off by at most {:.6} ({})",
            self.what, self.expected, self.measured, self.tolerance, self.tolerance_reason
        )
    }
}

/// A fast network: answers arrive within all timeouts, unless they are lost.
fn network(loss: f64) -> Network {
    Network::flat(LinkConfig {
        delay: Delay::Uniform(Span(Duration::from_micros(200)), Span::from_millis(1)),
        loss: Share(loss),
        duplication: Share(0.0),
        ..LinkConfig::default()
    })
}

fn world(seed: u64, nodes: usize, loss: f64, settings: FocaSettings, within: Duration) -> World {
    let config =
        WorldConfig { network: network(loss), mode: HostSoftware::Foca(settings, nodes), ..WorldConfig::new(seed) };
    let mut world = World::new(config);
    world.add_preloaded(nodes, within);
    world
}

/// foca settings without periodic gossip, so that every datagram to a crashed member is a probe.
fn probes_only() -> FocaSettings {
    FocaSettings { periodic: false, ..FocaSettings::default() }
}

/// Crashes one member. Returns the seconds until another member first probed it, and from then until a member first
/// reported the crash. With `is_in_step`, all members probe at the same moments.
fn crash(seed: u64, nodes: usize, is_in_step: bool) -> (f64, f64) {
    let within = if is_in_step { Duration::ZERO } else { Duration::from_secs(1) };
    let mut world = world(seed, nodes, 0.0, probes_only(), within);
    // With `is_in_step`, all members probe at every full second. The crash comes shortly after a full second, so that a
    // whole period passes before the next probes.
    let wait = if is_in_step {
        Duration::from_millis(10_010)
    } else {
        world.rng().random_range(Duration::from_secs(10)..Duration::from_secs(11))
    };
    world.run_until(Time::ZERO + wait);
    let host = world.rng().random_range(0..nodes);
    let crashed = world.now();
    world.crash(host);
    world.run_until_cond(Duration::from_secs(60), |world| world.ground_truth().undelivered_at(host).is_some());
    let probed = world.ground_truth().undelivered_at(host).expect("every member is probed within a minute");
    world.run_until_cond(Duration::from_secs(60), |world| world.report_log().losses()[0].first.is_some());
    let told = world.report_log().losses()[0].first.expect("every crash is noticed within a minute");
    (probed.since(crashed).as_secs_f64(), told.since(probed).as_secs_f64())
}

/// Compares the time until a crash is detected with SWIM section 3.1.
///
/// If all members probe at the same moments, the crashed member is first probed after e/(e - 1) periods on average.
/// With random phases, probes come as a Poisson process, and the first one after about one period. foca evaluates a
/// probe one period later, and then suspects the member for a fixed time.
pub fn first_detection(trials: u64) -> Vec<TheoryComparison> {
    const NODES: usize = 100;
    let run = |is_in_step: bool| -> Vec<(f64, f64)> {
        (0..trials).into_par_iter().map(|trial| crash(SEED + trial, NODES, is_in_step)).collect()
    };
    let (in_step, random) = (run(true), run(false));
    // The number of the period in which the crashed member is first probed. Period 1 begins with the crash.
    let periods: Vec<f64> = in_step.iter().map(|(probed, _)| probed.ceil()).collect();
    let waits: Vec<f64> = random.iter().map(|(probed, _)| *probed).collect();
    let late: Vec<f64> = in_step.iter().chain(&random).map(|(_, told)| *told).collect();
    let (periods, waits) = (mean(&periods), mean(&waits));
    let n = NODES as f64;
    let e = std::f64::consts::E;
    // Each member probes the 99 others in random order without repetition. This makes it likelier that the crashed
    // member is next, so the expected value is 1.571. It would be 1.582 with infinitely many members that choose at
    // random each time.
    let finite: f64 = (0..NODES).map(|period| (1.0 - period as f64 / (n - 1.0)).max(0.0).powf(n - 1.0)).sum();
    let suspicion = probes_only().config(NODES).suspect_to_down_after.as_secs_f64();
    vec![
        TheoryComparison {
            what: format!("first probe of a crashed member, periods, in step (e/(e-1) = {:.3})", e / (e - 1.0)),
            expected: finite,
            measured: periods.mean,
            tolerance: periods.ci95,
            tolerance_reason: "95 % interval",
        },
        TheoryComparison {
            what: "first probe of a crashed member, periods, random phases".to_owned(),
            expected: 1.0,
            measured: waits.mean,
            tolerance: waits.ci95,
            tolerance_reason: "95 % interval",
        },
        TheoryComparison {
            what: "from that probe to the first report, s: a period and the suspicion".to_owned(),
            expected: 1.0 + suspicion,
            measured: mean(&late).mean,
            tolerance: 0.02,
            tolerance_reason: "delays of the links",
        },
    ]
}

/// Compares how often a probe of a live member fails with SWIM section 3.1: (1 - q^2)(1 - q^4)^k, where q is the share
/// of datagrams that arrive, and k the number of indirect probes.
///
/// The table in the SWIM paper has this value times 1.582, because that is how often a member is probed per period.
pub fn false_detection(probes: u64) -> Vec<TheoryComparison> {
    const NODES: usize = 50;
    let cells: Vec<(f64, usize)> =
        [0.01, 0.02, 0.05, 0.1, 0.2, 0.3].into_iter().flat_map(|loss| [(loss, 1), (loss, 3)]).collect();
    let measure = |(index, (loss, k)): (usize, (f64, usize))| {
        let settings = FocaSettings { indirect_probes: Some(k), suspicion: Some(1e5), ..probes_only() };
        let mut world = world(SEED + index as u64, NODES, loss, settings, Duration::from_secs(1));
        world.run_for(Duration::from_secs(probes / NODES as u64));
        let all: Vec<ProbeCounts> = world.running().filter_map(|(_, n)| n.as_foca()).map(FocaNode::probes).collect();
        let judged: u64 = all.iter().map(|probes| probes.judged).sum();
        let failed: u64 = all.iter().map(|probes| probes.failed).sum();
        let q = 1.0 - loss;
        let expected = (1.0 - q.powi(2)) * (1.0 - q.powi(4)).powi(k as i32);
        let deviation = (expected * (1.0 - expected) / judged as f64).sqrt();
        TheoryComparison {
            what: format!("failed share of probes at {:.0} % loss, k = {k}", loss * 100.0),
            expected,
            measured: failed as f64 / judged as f64,
            // If less than one failure is expected, a single one must still be within the tolerance.
            tolerance: (Z_OF_TWELVE * deviation).max(1.0 / judged as f64),
            tolerance_reason: "95 % interval of twelve",
        }
    };
    cells.into_par_iter().enumerate().map(measure).collect()
}

/// Compares the number of messages with SWIM section 5: about two per period and member, a ping and an acknowledgement.
/// With its default settings, foca adds an announcement and an answer every 30 s.
pub fn message_load() -> Vec<TheoryComparison> {
    const NODES: usize = 100;
    const SPAN: Duration = Duration::from_secs(120);
    let measure = |settings: FocaSettings| {
        let mut world = world(SEED, NODES, 0.0, settings, Duration::from_secs(1));
        world.run_for(Duration::from_secs(60));
        let before = world.traffic().datagrams;
        world.run_for(SPAN);
        (world.traffic().datagrams - before) as f64 / NODES as f64 / SPAN.as_secs_f64()
    };
    vec![
        TheoryComparison {
            what: "messages a period and member, probes only".to_owned(),
            expected: 2.0,
            measured: measure(probes_only()),
            tolerance: 0.02,
            tolerance_reason: "ends of the span",
        },
        TheoryComparison {
            what: "messages a second and member, foca's new_lan".to_owned(),
            expected: 2.0 + 2.0 / 30.0,
            measured: measure(FocaSettings::default()),
            tolerance: 0.05,
            tolerance_reason: "ends of the span",
        },
    ]
}

/// Numbers of anomalous members in Lifeguard's experiments.
pub const ANOMALOUS: [usize; 9] = [1, 4, 8, 12, 16, 20, 24, 28, 32];

/// Durations of one anomaly in Lifeguard's experiments, in milliseconds.
pub const DURATIONS_MS: [u64; 6] = [128, 512, 2_048, 8_192, 16_384, 32_768];

/// Times between two anomalies in Lifeguard's Interval experiment, in milliseconds.
pub const INTERVALS_MS: [u64; 8] = [1, 4, 16, 64, 256, 1_024, 4_096, 16_384];

/// Number of members in Lifeguard's experiments.
const LIFEGUARD_NODES: usize = 128;

/// Repeats Lifeguard's Threshold experiment in its SWIM configuration (alpha 5, beta 1): some members freeze once, for
/// different times.
///
/// Compares the time until a frozen member is first reported, over all combinations of [`ANOMALOUS`] and
/// [`DURATIONS_MS`]. Reports after the end of the freeze do not count. The median in the paper is 12.44 s.
pub fn lifeguard_threshold(repetitions: u64) -> Vec<TheoryComparison> {
    let cells: Vec<(usize, u64, u64)> = ANOMALOUS
        .into_iter()
        .flat_map(|c| DURATIONS_MS.into_iter().flat_map(move |d| (0..repetitions).map(move |rep| (c, d, rep))))
        .collect();
    let mut firsts: Vec<f64> =
        cells.into_par_iter().enumerate().flat_map_iter(|(index, (c, d, _))| threshold(index as u64, c, d)).collect();
    firsts.sort_unstable_by(f64::total_cmp);
    let at = |q: f64| quantile(&firsts, q);
    vec![
        TheoryComparison {
            what: format!("Lifeguard's Threshold grid, median first detection, s ({} detections)", firsts.len()),
            expected: 12.4,
            measured: at(0.5),
            tolerance: 0.4,
            tolerance_reason: "the result must agree with the paper's 12.44 s",
        },
        TheoryComparison {
            what: "the same, 99th percentile, s".to_owned(),
            expected: 16.96,
            measured: at(0.99),
            tolerance: 1.7,
            tolerance_reason: "a tenth: memberlist also probes over TCP, and foca does not",
        },
    ]
}

/// Runs the Threshold experiment with one number of frozen members and one duration. Returns the seconds from the
/// freeze to the first report, for each frozen member that was reported in time.
fn threshold(index: u64, anomalous: usize, duration_ms: u64) -> Vec<f64> {
    let settings = FocaSettings { suspicion: Some(5.0), ..FocaSettings::default() };
    let mut world = world(SEED + index, LIFEGUARD_NODES, 0.0, settings, Duration::from_secs(1));
    world.run_until(Time::ZERO + Duration::from_secs(15));
    let mut hosts: Vec<HostIndex> = (0..LIFEGUARD_NODES).collect();
    hosts.shuffle(world.rng());
    hosts.truncate(anomalous);
    let begin = world.now();
    hosts.iter().for_each(|&host| world.freeze(host));
    world.run_for(Duration::from_millis(duration_ms));
    // Reports after the end of the freeze are about members that answer again, so they are mistakes and not detections.
    let end = world.now();
    let notices = world.report_log().notices();
    let first = |host: &HostIndex| {
        notices.iter().find(|notice| notice.subject == *host && notice.at < end).map(|notice| notice.at)
    };
    hosts.iter().filter_map(first).map(|at| at.since(begin).as_secs_f64()).collect()
}

/// The fault of an anomalous member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Anomaly {
    /// The process stands still.
    Freeze,
    /// The process's packets wait while its timers run, as in the Lifeguard paper.
    Block,
    /// The host is cut off from all others while its timers run.
    Isolate,
}

impl Anomaly {
    fn begin(self, world: &mut World, host: HostIndex) {
        match self {
            // The process may have stopped by itself after a fatal error.
            Self::Freeze | Self::Block if !world.ground_truth().runs_normally(host) => {}
            Self::Freeze => world.freeze(host),
            Self::Block => world.block(host),
            Self::Isolate => world.set_isolated(host, true),
        }
    }

    fn end(self, world: &mut World, host: HostIndex) {
        match self {
            Self::Freeze | Self::Block => world.resume(host),
            Self::Isolate => world.set_isolated(host, false),
        }
    }
}

/// Totals over all runs of Lifeguard's Interval experiment.
#[derive(Clone, Copy, Default, Debug)]
pub struct IntervalTotals {
    /// Number of runs.
    pub runs: u64,
    /// How often a healthy member was reported as unreachable or down: FP in the Lifeguard paper.
    pub wrong: u64,
    /// The part of `wrong` that healthy members reported: FP- in the Lifeguard paper.
    pub wrong_at_healthy: u64,
    /// Number of datagrams that all members sent.
    pub datagrams: u64,
    /// Simulated time, in seconds.
    pub simulated_s: f64,
}

impl IntervalTotals {
    fn plus(self, other: Self) -> Self {
        Self {
            runs: self.runs + other.runs,
            wrong: self.wrong + other.wrong,
            wrong_at_healthy: self.wrong_at_healthy + other.wrong_at_healthy,
            datagrams: self.datagrams + other.datagrams,
            simulated_s: self.simulated_s + other.simulated_s,
        }
    }
}

/// Runs Lifeguard's Interval experiment: 432 clusters, one for each combination of [`ANOMALOUS`], [`DURATIONS_MS`] and
/// [`INTERVALS_MS`]. In each cluster, some of 128 members fail at the same moments, again and again for two minutes.
/// Counts how often healthy members are reported as unreachable or down.
pub fn lifeguard_interval(mode: &HostSoftware, anomaly: Anomaly, repetitions: u64) -> IntervalTotals {
    let mut cells = Vec::new();
    for anomalous in ANOMALOUS {
        for duration in DURATIONS_MS {
            cells.extend(INTERVALS_MS.into_iter().map(|interval| (anomalous, duration, interval)));
        }
    }
    let jobs: Vec<(u64, (usize, u64, u64))> = (0..repetitions)
        .flat_map(|repetition| {
            cells.iter().enumerate().map(move |(index, cell)| (repetition << 32 | index as u64, *cell))
        })
        .collect();
    let run = |(seed, (anomalous, duration, interval))| {
        interval_cell(mode.clone(), anomaly, SEED.wrapping_add(seed), anomalous, duration, interval)
    };
    jobs.into_par_iter().map(run).reduce(IntervalTotals::default, IntervalTotals::plus)
}

fn interval_cell(
    mode: HostSoftware,
    anomaly: Anomaly,
    seed: u64,
    anomalous: usize,
    duration: u64,
    interval: u64,
) -> IntervalTotals {
    const SPAN: Duration = Duration::from_secs(120);
    let is_foca = matches!(mode, HostSoftware::Foca(..));
    let mut world = World::new(WorldConfig { network: network(0.0), mode, ..WorldConfig::new(seed) });
    if is_foca {
        world.add_preloaded(LIFEGUARD_NODES, Duration::from_secs(1));
    } else {
        world.add_node(&[]);
        for _ in 1..LIFEGUARD_NODES {
            world.add_node(&[0]);
        }
    }
    world.run_until(Time::ZERO + Duration::from_secs(15));
    let sent = world.traffic().datagrams;
    let mut hosts: Vec<HostIndex> = (0..LIFEGUARD_NODES).collect();
    hosts.shuffle(world.rng());
    hosts.truncate(anomalous);
    let end = world.now() + SPAN;
    while world.now() < end {
        hosts.iter().for_each(|&host| anomaly.begin(&mut world, host));
        world.run_for(Duration::from_millis(duration));
        hosts.iter().for_each(|&host| anomaly.end(&mut world, host));
        world.run_for(Duration::from_millis(interval));
    }
    let downs = world.report_log().downs();
    IntervalTotals {
        runs: 1,
        wrong: downs.wrong,
        wrong_at_healthy: downs.wrong_at_healthy,
        datagrams: world.traffic().datagrams - sent,
        simulated_s: world.now().since(Time::ZERO).as_secs_f64(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn hold(comparisons: &[TheoryComparison]) {
        let missed: Vec<String> = comparisons.iter().filter(|c| !c.holds()).map(ToString::to_string).collect();
        assert!(missed.is_empty(), "{}", missed.join("\n"));
    }

    #[test]
    fn a_crash_is_probed_when_theory_says() {
        hold(&first_detection(200));
    }

    #[test]
    fn a_live_member_fails_as_many_probes_as_theory_says() {
        hold(&false_detection(100_000));
    }

    #[test]
    fn a_member_sends_two_messages_a_period() {
        hold(&message_load());
    }

    #[test]
    fn a_member_that_stands_still_is_noticed_when_lifeguard_says() {
        hold(&lifeguard_threshold(1));
    }
}
