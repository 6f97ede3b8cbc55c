//! Random scenarios: generated from a seed, run, and reduced if they fail. They find failures that no written scenario
//! covers.

mod overlapping;
mod recurring;
mod reduce;
mod scrambled;
mod varied;

use std::str::FromStr;

use indicatif::ParallelProgressIterator;
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use toml::Spanned;

use crate::run::{RunOptions, run};
use crate::scenario::hosts::HostSelector;
use crate::scenario::timeline::{Churn, ClockRate, ClockStep, CutDirection, LossAt, Register, Reroute, Slow, Step};
use crate::scenario::units::{Rate, Share, Size, Span};
use crate::scenario::{ModeName, Scenario, Settle, Topology, TuningSpec, Workload};
use crate::sweep::progress;
use crate::world::IdentitiesConfig;
use crate::world::fault::RestartWith;
use crate::world::foca_node::FocaSettings;
use crate::world::link::{LinkConfig, Preset};

pub use overlapping::draw_overlapping;
pub use reduce::write_reduced;
pub use scrambled::draw_scrambled;
pub use varied::{REGRESSIONS, draw_varied};

/// Minimum number of members in a random scenario. The next constant is the maximum.
const NODES_MIN: usize = 5;
const NODES_MAX: usize = 60;

/// Maximum number of faults in a random scenario, beside a restart of seed hosts and the recurring faults.
const STEPS_MAX: usize = 8;

/// Share of the random scenarios with [`FaultKind::Crash`] in which seed hosts restart.
const SEED_RESTART_SHARE: f64 = 0.7;

/// Share of the random scenarios that last for several minutes. In these scenarios, members forget tombstones and dead
/// members sooner by the factor `FORGET_FASTER`, so that forgetting is tested as well.
const LONG_SHARE: f64 = 0.1;
const FORGET_FASTER: u32 = 5;

/// Time within which a cluster must converge after all faults have ended. The manual promises it.
const SETTLE_WITHIN: Span = Span::from_secs(60);

/// Time within which a cluster must converge after forged gossip. This takes longer than after other faults: if only
/// one member believes a false statement, only anti-entropy corrects it, and anti-entropy compares views rarely.
const SETTLE_AFTER_FORGED_GOSSIP: Span = Span::from_secs(180);

/// A kind of fault in random scenarios.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FaultKind {
    /// Processes crash, and start again with or without their data directories. This includes one or all seed hosts.
    Crash,
    /// Processes crash for good.
    Death,
    /// Members leave the cluster.
    Leave,
    /// New hosts start.
    Join,
    /// The network is partitioned.
    Split,
    /// Traffic between some hosts stops in one direction. The cut may move, or come and go.
    Cut,
    /// Every link loses datagrams.
    Loss,
    /// Some hosts lose datagrams.
    LossAt,
    /// Machines freeze.
    Freeze,
    /// One machine freezes for a short time, several times. Or many machines are throttled for long, and another one
    /// dies meanwhile. Also, processes stand still while their hosts answer.
    Pauses,
    /// Two groups cannot reach each other, once or repeatedly, while all other members reach both. The cut may
    /// move.
    Apart,
    /// The delay between two groups suddenly grows.
    Reroute,
    /// A member sends forged gossip.
    Lie,
    /// Packets of some processes wait, while their timers run.
    Block,
    /// Hosts are cut off from all others, while their timers run.
    Isolate,
    /// Firewalls refuse every datagram to some hosts.
    Refuse,
    /// All packets of some hosts are delayed.
    Slow,
    /// Monotonic clocks run at a wrong rate, and wall clocks are set wrongly.
    Clock,
    /// Disks are full, so that data directories are not updated.
    Disk,
    /// Random processes crash and start again, at a given rate.
    Churn,
    /// Programs register many instances at once.
    Records,
}

impl FaultKind {
    /// All kinds of faults.
    pub const ALL: [Self; 21] = [
        Self::Crash,
        Self::Death,
        Self::Leave,
        Self::Join,
        Self::Split,
        Self::Cut,
        Self::Loss,
        Self::LossAt,
        Self::Freeze,
        Self::Pauses,
        Self::Apart,
        Self::Reroute,
        Self::Lie,
        Self::Block,
        Self::Isolate,
        Self::Refuse,
        Self::Slow,
        Self::Clock,
        Self::Disk,
        Self::Churn,
        Self::Records,
    ];

    /// The kind's name on the command line.
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

impl FromStr for FaultKind {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let names = Self::ALL.map(Self::name);
        let words: Vec<_> = names.iter().map(String::as_str).zip(Self::ALL).collect();
        tidings_core::grammar::parse_word(name, &words)
    }
}

/// The result of one random scenario.
#[derive(Clone, PartialEq, Debug)]
pub struct FuzzTrial {
    /// The seed of the scenario and of its run.
    pub seed: u64,
    /// Hash over everything that happened in the run.
    pub hash: String,
    /// Whether all checks passed.
    pub is_pass: bool,
    /// Simulated time, in seconds.
    pub simulated_s: f64,
    /// Whether the run was long enough for members to forget tombstones and dead members.
    pub is_long: bool,
}

/// Runs the scenarios that `draw` gives for `seeds` seeds, beginning with `from`, on all cores. `shows` enables a
/// progress bar on standard error.
pub fn run_drawn(from: u64, seeds: u64, draw: impl Fn(u64) -> Scenario + Sync, shows: bool) -> Vec<FuzzTrial> {
    let bar = progress(seeds, shows);
    let seeds: Vec<u64> = (0..seeds).map(|index| from.wrapping_add(index)).collect();
    let trial = |seed| {
        let scenario = draw(seed);
        let outcome = run(&scenario, seed, RunOptions::default());
        let is_long = scenario.topology.forget_faster > 1;
        FuzzTrial { seed, is_pass: outcome.is_pass(), hash: outcome.hash, simulated_s: outcome.simulated_s, is_long }
    };
    seeds.into_par_iter().progress_with(bar).map(trial).collect()
}

/// Gives the members of a scenario identities.
pub fn with_identities(mut scenario: Scenario) -> Scenario {
    scenario.identities = Some(IdentitiesConfig::default());
    scenario
}

/// Generates the random scenario for a seed, without the kinds of faults in `without`. The kinds of faults that may
/// occur are drawn first, so that some scenarios have a single kind and others have many.
pub fn draw(seed: u64, without: &[FaultKind]) -> Scenario {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed ^ 0x0066_757a_7a65_6400);
    let rng = &mut rng;
    let nodes = rng.random_range(NODES_MIN..=NODES_MAX);
    let density = rng.random_range(0.05..0.6);
    let kinds: Vec<FaultKind> = FaultKind::ALL
        .into_iter()
        .filter(|_| rng.random_bool(density))
        .filter(|kind| !without.contains(kind))
        .collect();
    let is_long = rng.random_bool(LONG_SHARE);
    let secs = if is_long { rng.random_range(300..900) } else { rng.random_range(20..90) };
    let network = Preset::ALL[rng.random_range(0..Preset::ALL.len())].1;
    let mut timeline = Vec::new();
    for _ in 0..rng.random_range(1..=STEPS_MAX) {
        if let Some(kind) = kinds.choose(rng) {
            timeline.extend(steps(*kind, secs, nodes, network, rng));
        }
    }
    timeline.sort_by_key(|step| step.at);
    let some = |rng: &mut Xoshiro256PlusPlus, most: f64| {
        if rng.random_bool(0.5) { (rng.random_range(0.0..most) * 100.0).round() / 100.0 } else { 0.0 }
    };
    let link = rng.random_bool(0.3).then(|| LinkConfig {
        loss: Share(some(rng, 0.1)),
        duplication: Share(some(rng, 0.2)),
        reorder: Share(some(rng, 0.2)),
        reorder_by: Span::from_millis(rng.random_range(1..100)),
        bandwidth: rng.random_bool(0.3).then(|| Rate(rng.random_range(2e6..20e6))),
        ..LinkConfig::default()
    });
    let has_lies = timeline.iter().any(|step| step.lie.is_some());
    // New members can join only through the seed hosts. There are more seed hosts than members that stop for good, so
    // that at least one seed host keeps running.
    let is_for_good =
        |step: &&Step| step.leave.is_some() || ((step.crash.is_some() || step.kill.is_some()) && step.lasts.is_none());
    let joins = timeline.iter().any(|step| step.join.is_some());
    let lasting_seeds = (timeline.iter().filter(is_for_good).count() + 1).min(nodes);
    let first_end = timeline.iter().filter(is_for_good).map(|step| step.at).min();
    let mut scenario = Scenario {
        mode: ModeName::Tidings,
        lasts: Span::from_secs(secs),
        known_to_fail: None,
        drawn: true,
        baseline: None,
        topology: Topology {
            nodes,
            seeds: rng.random_range(1..=3).min(nodes),
            network,
            start_within: Span::from_millis(rng.random_range(0..3_000)),
            join_within: if rng.random_bool(0.2) { Span::default() } else { Span::from_secs(60) },
            // By default, the receive buffer of Linux holds some 277 small datagrams.
            receive_buffer: rng.random_bool(0.5).then(|| rng.random_range(30..300)),
            forget_faster: if is_long { FORGET_FASTER } else { 1 },
            rests: Span::default(),
            preloaded: false,
            link,
            zones: None,
            rtt: None,
            jitter: None,
            pairs: Vec::new(),
        },
        regions: None,
        identities: None,
        messaging: None,
        tuning: TuningSpec::default(),
        foca: FocaSettings::default(),
        groups: std::collections::BTreeMap::new(),
        workload: Workload {
            instances: rng.random_range(0..=2),
            record_bytes: Size(if rng.random_bool(0.1) { rng.random_range(0..20_000) } else { 0 }),
            changes_per_s: some(rng, 2.0),
            registrations_per_s: some(rng, 1.0),
            withdrawals_per_s: some(rng, 1.0),
            lookups_per_s: 0.0,
            readers: 0,
        },
        timeline: timeline.into_iter().map(|step| Spanned::new(0..0, step)).collect(),
        settle: Settle {
            within: if has_lies { SETTLE_AFTER_FORGED_GOSSIP } else { SETTLE_WITHIN },
            stays: Span::from_secs(5),
        },
        expect: Vec::new(),
    };
    // A timeline that does not wait for the first members may stop a seed before the last of them has joined.
    let topology = &mut scenario.topology;
    let joins_late = topology.join_within == Span::default() && first_end.is_some_and(|at| at <= topology.start_within);
    if joins || joins_late {
        topology.seeds = topology.seeds.max(lasting_seeds);
    }
    if kinds.contains(&FaultKind::Crash) && rng.random_bool(SEED_RESTART_SHARE) {
        scenario.timeline.push(Spanned::new(0..0, seed_restart(secs, scenario.topology.seeds, rng)));
    }
    // Draw new faults last: a seed that once found a bug must keep the faults that it had.
    let recurring = recurring::steps(&kinds, secs, nodes, rng);
    scenario.timeline.extend(recurring.into_iter().map(|step| Spanned::new(0..0, step)));
    scenario.timeline.sort_by_key(|step| step.get_ref().at);
    scenario
}

/// One seed host, or all of them, crash and start again. Most are back before the others have declared them down.
fn seed_restart(secs: u64, seeds: usize, rng: &mut Xoshiro256PlusPlus) -> Step {
    let hosts: Vec<_> = if rng.random_bool(0.5) { (0..seeds).collect() } else { vec![rng.random_range(0..seeds)] };
    let hosts = Some(HostSelector::of(&hosts));
    let away_ms_max = if rng.random_bool(0.5) { 3_000 } else { 60_000 };
    let step = Step {
        at: Span::from_millis(rng.random_range(0..secs * 1_000)),
        lasts: Some(Span::from_millis(rng.random_range(200..away_ms_max))),
        with: Some(if rng.random_bool(0.5) { RestartWith::Data } else { RestartWith::Nothing }),
        ..Step::default()
    };
    if rng.random_bool(0.5) { Step { kill: hosts, ..step } } else { Step { crash: hosts, ..step } }
}

/// The timeline steps of one random fault of this kind.
fn steps(kind: FaultKind, secs: u64, nodes: usize, network: Preset, rng: &mut Xoshiro256PlusPlus) -> Vec<Step> {
    let at = Span::from_millis(rng.random_range(0..secs * 1_000));
    let most = if secs > 100 && rng.random_bool(0.5) { 300_000 } else { 30_000 };
    let lasts = Some(Span::from_millis(rng.random_range(200..most)));
    let hosts = |text: String| Some(HostSelector::try_from(text).expect("these choices are well formed"));
    let few = format!("any {}", rng.random_range(1..=(nodes / 4).max(1)));
    let step = Step { at, lasts, ..Step::default() };
    // Two ranges of host numbers without common hosts. Zones are assigned in turn, so each range has hosts of several
    // zones.
    let middle = rng.random_range(1..nodes - 1);
    let groups = (format!("0-{}", middle - 1), format!("{middle}-{}", rng.random_range(middle..nodes - 1)));
    let at_once = Step { at, ..Step::default() };
    let with = [RestartWith::Data, RestartWith::Nothing][rng.random_range(0..2)];
    vec![match kind {
        FaultKind::Crash if rng.random_bool(0.5) => Step { kill: hosts(few), with: Some(with), ..step },
        FaultKind::Crash => Step { crash: hosts(few), with: Some(with), ..step },
        FaultKind::Death if rng.random_bool(0.5) => Step { kill: hosts("any 1".to_owned()), ..at_once },
        FaultKind::Death => Step { crash: hosts("any 1".to_owned()), ..at_once },
        FaultKind::Leave => Step { leave: hosts("any 1".to_owned()), ..at_once },
        FaultKind::Join => Step { join: Some(rng.random_range(1..=5)), ..at_once },
        FaultKind::Split => Step { split: hosts(few).map(|group| vec![group]), ..step },
        FaultKind::Cut => {
            Step { cut: hosts(few).zip(hosts("half".to_owned())).map(|(from, to)| CutDirection { from, to }), ..step }
        }
        FaultKind::Loss => Step { loss: Some(Share(f64::from(rng.random_range(1..40)) / 100.0)), ..step },
        FaultKind::LossAt => {
            let share = Share(f64::from(rng.random_range(10..95)) / 100.0);
            Step { loss_at: hosts(few).map(|hosts| LossAt { hosts, share }), ..step }
        }
        FaultKind::Freeze => Step { freeze: hosts(few), ..step },
        FaultKind::Pauses if rng.random_bool(0.5) => return throttle_and_death(secs, nodes, rng),
        FaultKind::Pauses => {
            let host = hosts(rng.random_range(0..nodes).to_string());
            let lasts = Some(Span::from_millis(rng.random_range(200..4_000)));
            let every = Some(Span::from_millis(rng.random_range(5_000..30_000)));
            Step { freeze: host, lasts, every, times: Some(rng.random_range(2..5)), ..at_once }
        }
        FaultKind::Apart => {
            let (one, other) = match network.network().zones.as_slice() {
                [one, other, ..] if rng.random_bool(0.7) => (format!("zone {one}"), format!("zone {other}")),
                _ => groups,
            };
            let (one, other) = (hosts(one), hosts(other));
            let every = rng.random_bool(0.5).then(|| Span::from_millis(rng.random_range(10_000..40_000)));
            let lasts = if every.is_some() { Some(Span::from_millis(rng.random_range(500..9_000))) } else { lasts };
            let cut = |from: &Option<HostSelector>, to: &Option<HostSelector>| {
                let cut = from.clone().zip(to.clone()).map(|(from, to)| CutDirection { from, to });
                Step { cut, lasts, every, ..at_once.clone() }
            };
            return vec![cut(&one, &other), cut(&other, &one)];
        }
        FaultKind::Reroute => {
            let by = Span::from_millis(rng.random_range(5..150));
            let way = hosts(groups.0).zip(hosts(groups.1)).map(|(between, and)| Reroute { between, and, by });
            Step { reroute: way, ..step }
        }
        FaultKind::Lie => Step { lie: hosts("any 1".to_owned()), ..step },
        FaultKind::Block => Step { block: hosts(few), ..step },
        FaultKind::Isolate => Step { isolate: hosts(few), ..step },
        FaultKind::Refuse => Step { refuse: hosts(few), ..step },
        FaultKind::Slow => {
            let by = Span::from_millis(rng.random_range(5..1_500));
            Step { slow: hosts(few).map(|hosts| Slow { hosts, by }), ..step }
        }
        FaultKind::Clock => {
            let rate = f64::from(rng.random_range(90..110)) / 100.0;
            let by_secs = rng.random_range(-10_000..10_000);
            return vec![
                Step { clock_rate: hosts(few.clone()).map(|hosts| ClockRate { hosts, rate }), ..step },
                Step { clock_step: hosts(few).map(|hosts| ClockStep { hosts, by_secs }), ..at_once },
            ];
        }
        FaultKind::Disk => Step { disk_full: hosts(few), ..step },
        FaultKind::Churn => {
            let per_min = Share(f64::from(rng.random_range(5..60)) / 100.0);
            let down_for = Span::from_millis(rng.random_range(200..15_000));
            Step { churn: Some(Churn { per_min, down_for }), ..step }
        }
        FaultKind::Records => {
            let register = hosts(few).map(|hosts| Register { hosts, count: rng.random_range(1..40), bytes: Size(0) });
            Step { register, ..at_once }
        }
    }]
}

/// Up to two thirds of the processes stand still for a part of each period for up to two minutes, as under a processor
/// quota. Soon after that begins, another host falls silent.
fn throttle_and_death(secs: u64, nodes: usize, rng: &mut Xoshiro256PlusPlus) -> Vec<Step> {
    let hosts = |text: String| Some(HostSelector::try_from(text).expect("these choices are well formed"));
    let first = rng.random_range(nodes.div_ceil(3)..nodes);
    let at_ms = rng.random_range(0..secs * 250);
    let every_ms = rng.random_range(200..1_000);
    let throttle = Step {
        at: Span::from_millis(at_ms),
        freeze: hosts(format!("{first}-{}", nodes - 1)),
        lasts: Some(Span::from_millis(rng.random_range(every_ms / 5..every_ms * 4 / 5))),
        every: Some(Span::from_millis(every_ms)),
        times: Some(rng.random_range(30_000..120_000) / every_ms as u32),
        ..Step::default()
    };
    let at = Span::from_millis(at_ms + rng.random_range(0..10_000));
    vec![throttle, Step { at, crash: hosts(rng.random_range(0..first).to_string()), ..Step::default() }]
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;

    #[test]
    fn what_is_drawn_is_well_formed_and_the_same_each_time() {
        for seed in 0..200 {
            let text = draw(seed, &[]).to_toml();
            assert_eq!(text, draw(seed, &[]).to_toml());
            Scenario::parse(&text, "drawn").unwrap_or_else(|error| panic!("seed {seed}: {error}\n{text}"));
        }
    }

    #[test]
    fn all_seed_hosts_restart_in_some_scenarios_with_and_without_their_data() {
        let restarts_all = |scenario: &Scenario, with| {
            let seeds = Some(HostSelector::of(&Vec::from_iter(0..scenario.topology.seeds)));
            let mut steps = scenario.timeline.iter().map(Spanned::get_ref);
            steps.any(|step| step.with == Some(with) && (step.crash == seeds || step.kill == seeds))
        };
        for with in [RestartWith::Data, RestartWith::Nothing] {
            assert!((0..200).any(|seed| restarts_all(&draw(seed, &[]), with)));
            assert!(!(0..200).any(|seed| restarts_all(&draw(seed, &[FaultKind::Crash]), with)));
        }
    }

    #[test]
    fn the_trials_allow_the_time_that_the_manual_promises() {
        let manual = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides/failures.md"));
        let promise = format!("converge within {} s", draw_overlapping(1, &[]).settle.within.0.as_secs());
        assert!(manual.unwrap().contains(&promise), "the manual does not say {promise:?}");
    }

    #[test]
    fn restarted_seeds_are_found_although_their_observers_are_cut_off() {
        assert!(run(&draw(2838, &[]), 2838, RunOptions::default()).is_pass());
    }

    #[test]
    fn a_seed_host_keeps_running_until_the_first_members_have_started() {
        assert!(run(&draw(8466, &[]), 8466, RunOptions::default()).is_pass());
    }

    #[test]
    fn processes_pause_and_one_way_cuts_recur_unless_their_kinds_are_left_out() {
        let is_drawn = |without: &[FaultKind], is_meant: fn(&Step) -> bool| {
            (0..200).any(|seed| draw(seed, without).timeline.iter().map(Spanned::get_ref).any(is_meant))
        };
        let is_stop = |step: &Step| step.stop.is_some();
        assert!(is_drawn(&[], is_stop) && !is_drawn(&[FaultKind::Pauses], is_stop));
        let recurs = |step: &Step| step.cut.is_some() && step.every.is_some();
        assert!(is_drawn(&[FaultKind::Apart], recurs) && !is_drawn(&[FaultKind::Apart, FaultKind::Cut], recurs));
    }
}
