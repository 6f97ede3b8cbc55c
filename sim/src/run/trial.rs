//! Short runs for `tune`: they follow the timeline of a scenario and add crashes or a partition. They do not compare
//! views, and do not wait until the cluster has converged.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};
use serde::{Deserialize, Serialize};
use tidings_core::detector::STALL_PERIOD;
use tidings_core::time::Time;

use super::cluster::PlannedAction;
use super::learning::{LearningWatch, learnable_pause};
use super::{RunOptions, Runner};
use crate::experiment::report::panic_message;
use crate::scenario::Scenario;
use crate::scenario::timeline::Step;
use crate::scenario::units::Span;
use crate::world::fault::{WorldFault, pairs};
use crate::world::report_log::ProcessCrash;
use crate::world::{CallTier, HostIndex, World};

/// The first crash comes this long after the beginning of the timeline, when the members have measured their links.
pub(crate) const FIRST_CRASH_AFTER: Duration = Duration::from_secs(5);

/// The least time between the end of one detection and the next crash. A report can delay the next one by up to
/// 350 ms, and that must not count as detection time.
const CRASHES_APART_MIN: Duration = Duration::from_millis(400);

/// A crash that some member does not know of after this time counts as never known to all.
const DETECTION_MAX: Duration = Duration::from_secs(300);

/// The longest time for which the start of a cluster is followed.
const START_MAX: Duration = Duration::from_secs(120);

/// After this many of their periods, all stall figures are zero.
const PERIODS_TO_FORGET: u32 = 8;

/// A forced fault comes up to this much later than planned, so that it meets the heartbeats in any phase.
const FORCED_JITTER_MIN: Duration = Duration::from_secs(1);

/// How often a trial looks whether all members know of a crash.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The precision of the time in which a partition is noticed.
const PARTITION_STEP: Duration = Duration::from_millis(10);

/// The IPv4 and UDP headers of a packet.
pub(crate) const HEADER_BYTES: u64 = 28;
/// What a cluster key adds to a gossip datagram. The packets of streams are counted with their encryption.
const ENCRYPTION_BYTES: u64 = 20;

/// What happened during a timeline without added crashes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LifeTrial {
    /// Needless ejections in the whole cluster.
    pub(crate) ejections: u64,
    pub(crate) traffic: MemberTraffic,
}

/// What a member sends in a second, as the mean over all members.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct MemberTraffic {
    /// UDP payload.
    pub(crate) bytes_per_s: f64,
    /// The same in whole packets.
    pub(crate) packet_bytes_per_s: f64,
    pub(crate) packets_per_s: f64,
}

impl MemberTraffic {
    /// By how much this exceeds `other`.
    pub(crate) fn above(self, other: Self) -> Self {
        self.combined(other, |own, other| (own - other).max(0.0))
    }

    /// This and a `share` of `other`.
    pub(crate) fn plus(self, share: f64, other: Self) -> Self {
        self.combined(other, |own, other| own + share * other)
    }

    fn combined(self, other: Self, by: impl Fn(f64, f64) -> f64) -> Self {
        Self {
            bytes_per_s: by(self.bytes_per_s, other.bytes_per_s),
            packet_bytes_per_s: by(self.packet_bytes_per_s, other.packet_bytes_per_s),
            packets_per_s: by(self.packets_per_s, other.packets_per_s),
        }
    }
}

/// What happens in a new cluster until its members have learnt their pauses.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct ClusterStart {
    pub(crate) ejections: u64,
    pub(crate) lasts: Span,
    /// Whether they had learnt them after that time.
    pub(crate) is_over: bool,
}

/// The parts of a trial, in their order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TrialParts {
    /// Nothing is measured during this part of the timeline.
    pub(crate) warm_up: Duration,
    /// How long ejections and traffic are measured.
    pub(crate) life: Option<Duration>,
    /// Up to this many random hosts fall silent, one after the other.
    pub(crate) crashes: usize,
    /// One crash comes in each time of this length, unless the one before is not yet known to all.
    pub(crate) crashes_apart: Duration,
}

/// What a trial measured.
pub(crate) struct TrialResult {
    pub(crate) life: Option<LifeTrial>,
    /// For each crash, the time until all members knew of it, or `None` if they never did.
    pub(crate) detections: Vec<Option<Duration>>,
}

/// Follows the timeline of `scenario`, in a cluster whose members have learnt their pauses.
///
/// # Errors
/// If the members do not join, a step is impossible, an invariant is violated, or no crash could be measured.
pub(crate) fn run(scenario: &Scenario, seed: u64, parts: TrialParts) -> Result<TrialResult, String> {
    with_joined_cluster(scenario, seed, |runner| {
        runner.mature(parts.warm_up)?;
        let life = parts.life.map(|lasts| runner.measure_life(lasts)).transpose()?;
        let detections = runner.measure_crashes(parts.crashes, parts.crashes_apart)?;
        if parts.crashes > 0 && detections.is_empty() {
            return Err("no crash could be measured: two members must run during the timeline".to_owned());
        }
        Ok(TrialResult { life, detections })
    })
}

/// Follows the timeline of `scenario` for this long, and adds no fault.
///
/// # Errors
/// As for [`run`].
pub(crate) fn life(scenario: &Scenario, seed: u64, lasts: Duration) -> Result<LifeTrial, String> {
    with_joined_cluster(scenario, seed, |runner| {
        runner.mature(Duration::ZERO)?;
        runner.measure_life(lasts)
    })
}

/// Follows the timeline in a new cluster.
///
/// # Errors
/// As for [`run`].
pub(crate) fn start(scenario: &Scenario, seed: u64) -> Result<ClusterStart, String> {
    with_joined_cluster(scenario, seed, |runner| {
        let mut learning = LearningWatch::begin(scenario, &runner.cluster.world);
        let (begin, mut lasts) = (runner.cluster.world.now(), Duration::ZERO);
        while !learning.observe(&runner.cluster.world) && lasts < START_MAX.min(scenario.lasts.0) {
            lasts += Duration::from_secs(1);
            runner.advance(begin + lasts)?;
        }
        let world = &runner.cluster.world;
        Ok(ClusterStart {
            ejections: world.report_log().ejections(),
            lasts: Span(lasts),
            is_over: learning.observe(world),
        })
    })
}

/// Adds the pauses of a repeated `step` to a steady timeline, `count` times and at least `apart`. For the stall
/// figures, the time of the step passes between them. Also returns the most members that one has stopped.
///
/// # Errors
/// As for [`run`].
pub(crate) fn forced_pauses(
    scenario: &Scenario,
    seed: u64,
    step: &Step,
    count: u64,
    apart: Duration,
) -> Result<(LifeTrial, usize), String> {
    let every = step.every.filter(|_| learnable_pause(step).is_some()).unwrap_or_default().0;
    with_joined_cluster(scenario, seed, |runner| {
        runner.age(&[step])?;
        let mut members = 0;
        let life = runner.measure_forced(count, apart, |runner, waited| {
            runner.cluster.world.skip_stall_time(every.saturating_sub(waited).min(STALL_PERIOD * PERIODS_TO_FORGET));
            let fault = runner.cluster.fault_of(step)?.expect("a pause is a fault");
            members = members.max(fault.hosts().map_or(0, <[_]>::len));
            runner.cluster.begin_fault(&fault, step)
        })?;
        Ok((life, members))
    })
}

/// Lets a random member lose `losses` packets in a row, `count` times and at least `apart`. Returns the ejections.
///
/// # Errors
/// As for [`run`].
pub(crate) fn forced_losses(
    scenario: &Scenario,
    seed: u64,
    losses: u32,
    count: u64,
    apart: Duration,
) -> Result<u64, String> {
    let lose = |runner: &mut Runner<'_>, _| {
        let world = &mut runner.cluster.world;
        let host = world.rng().random_range(0..scenario.topology.nodes);
        world.lose_next_packets(host, losses);
        Ok(())
    };
    with_joined_cluster(scenario, seed, |runner| Ok(runner.measure_forced(count, apart, lose)?.ejections))
}

/// Like [`forced_losses`], and each time the member has a pause of `step`. Some of the losses come just before the
/// pause, and the others hit the first packets that its host sends during and after it.
///
/// # Errors
/// As for [`run`].
pub(crate) fn pauses_with_losses(
    scenario: &Scenario,
    seed: u64,
    step: &Step,
    losses: u32,
    count: u64,
    apart: Duration,
) -> Result<u64, String> {
    let timeout = scenario.tuning.tuning().detector.probe_timeout;
    let pause = |runner: &mut Runner<'_>, _| {
        let fault = runner.cluster.fault_of(step)?.expect("a pause is a fault");
        let host = fault.hosts().and_then(<[_]>::first).copied().ok_or("no member can pause")?;
        let world = &mut runner.cluster.world;
        let (before, gap) = (world.rng().random_range(0..=losses), world.rng().random_range(Duration::ZERO..=timeout));
        world.lose_next_packets(host, before);
        world.run_until_cond(DETECTION_MAX, |world| !world.has_forced_losses_left());
        world.run_for(gap);
        world.lose_next_sent_packets(host, losses - before);
        runner.cluster.end = runner.cluster.end.max(runner.cluster.world.now() + DETECTION_MAX + apart);
        runner.cluster.begin_fault(&fault, step)
    };
    with_joined_cluster(scenario, seed, |runner| Ok(runner.measure_forced(count, apart, pause)?.ejections))
}

/// Stops the processes of `count` members for ever, one after the other, while their hosts go on. Returns the mean time
/// until all members knew, or `None` if some never did.
///
/// # Errors
/// As for [`run`].
pub(crate) fn hangs(scenario: &Scenario, seed: u64, count: u32) -> Result<Option<Duration>, String> {
    with_joined_cluster(scenario, seed, |runner| {
        runner.mature(FIRST_CRASH_AFTER)?;
        Ok((0..count).map(|_| runner.hang_one()).sum::<Option<Duration>>().map(|sum| sum / count))
    })
}

/// Splits the cluster into random halves, at a random moment `within` this time. Returns how soon all members had
/// stopped calling the other half, or `None` if some never did.
///
/// # Errors
/// As for [`run`].
pub(crate) fn partition(
    scenario: &Scenario,
    seed: u64,
    warm_up: Duration,
    within: Duration,
) -> Result<Option<Duration>, String> {
    with_joined_cluster(scenario, seed, |runner| {
        runner.mature(warm_up)?;
        let within = within.max(scenario.tuning.tuning().detector.probe_interval);
        let wait = FIRST_CRASH_AFTER + runner.cluster.world.rng().random_range(Duration::ZERO..=within);
        runner.advance(runner.cluster.world.now() + wait)?;
        runner.split_in_half()
    })
}

fn is_calling(world: &World, caller: HostIndex, callee: HostIndex) -> bool {
    world.node(callee).is_some_and(|node| world.tier_of(node.peer(), caller) == Some(CallTier::Healthy))
}

fn with_joined_cluster<T>(
    scenario: &Scenario,
    seed: u64,
    trial: impl FnOnce(&mut Runner<'_>) -> Result<T, String>,
) -> Result<T, String> {
    // `AssertUnwindSafe` is sound: a world that panicked is dropped.
    let run = catch_unwind(AssertUnwindSafe(|| {
        let mut runner = Runner::new(scenario, seed, RunOptions::default());
        runner.start_cluster()?;
        trial(&mut runner)
    }));
    run.unwrap_or_else(|panic| Err(panic_message(panic.as_ref()))).map_err(|what| format!("{what} (seed {seed})"))
}

impl Runner<'_> {
    fn mature(&mut self, warm_up: Duration) -> Result<(), String> {
        self.age(&Vec::from_iter(self.scenario.timeline.iter().map(toml::Spanned::get_ref)))?;
        self.advance(self.cluster.world.now() + warm_up)
    }

    fn measure_life(&mut self, lasts: Duration) -> Result<LifeTrial, String> {
        self.measure(|runner| runner.advance(runner.cluster.end.min(runner.cluster.world.now() + lasts)))
    }

    /// Lets a steady timeline go on for as long as it takes. `force` gets the time since its last call.
    fn measure_forced(
        &mut self,
        count: u64,
        apart: Duration,
        mut force: impl FnMut(&mut Self, Duration) -> Result<(), String>,
    ) -> Result<LifeTrial, String> {
        let jitter = FORCED_JITTER_MIN.max(self.scenario.tuning.tuning().detector.probe_interval);
        self.cluster.end = self.cluster.world.now() + FIRST_CRASH_AFTER + (apart + jitter) * count as u32;
        self.advance(self.cluster.world.now() + FIRST_CRASH_AFTER)?;
        self.measure(|runner| {
            let mut wait = Duration::ZERO;
            for _ in 0..count {
                force(runner, wait)?;
                wait = apart + runner.cluster.world.rng().random_range(Duration::ZERO..jitter);
                runner.advance(runner.cluster.world.now() + wait)?;
            }
            Ok(())
        })
    }

    fn measure(&mut self, live: impl FnOnce(&mut Self) -> Result<(), String>) -> Result<LifeTrial, String> {
        let world = &self.cluster.world;
        let (begin, traffic, ejections) = (world.now(), world.traffic(), world.report_log().ejections());
        live(self)?;
        let world = &self.cluster.world;
        let member_s = world.host_count() as f64 * world.now().since(begin).as_secs_f64();
        let sent = world.traffic() - traffic;
        let packet_bytes = sent.bytes() + sent.packets() * HEADER_BYTES + sent.datagrams * ENCRYPTION_BYTES;
        let traffic = MemberTraffic {
            bytes_per_s: sent.bytes() as f64 / member_s,
            packet_bytes_per_s: packet_bytes as f64 / member_s,
            packets_per_s: sent.packets() as f64 / member_s,
        };
        Ok(LifeTrial { ejections: world.report_log().ejections() - ejections, traffic })
    }

    fn measure_crashes(&mut self, count: usize, apart: Duration) -> Result<Vec<Option<Duration>>, String> {
        let mut detections = Vec::new();
        let mut earliest = self.cluster.world.now() + FIRST_CRASH_AFTER.min(self.scenario.lasts.0 / 2);
        while detections.len() < count && earliest < self.cluster.end {
            // The moment is random within a heartbeat interval, so that crashes do not keep step with the heartbeats.
            let within = apart.max(self.scenario.tuning.tuning().detector.probe_interval);
            let at = earliest + self.cluster.world.rng().random_range(Duration::ZERO..=within);
            self.advance_past_errors(at.min(self.cluster.end));
            if self.cluster.world.running().count() < 2 {
                break;
            }
            // The timeline may have started the host again before all knew of the crash. That measures nothing.
            let crash = self.crash_one()?;
            let is_measured =
                |crash: &ProcessCrash| crash.last.is_some() || self.cluster.world.node(crash.host).is_none();
            detections.extend(crash.filter(is_measured).map(|crash| crash.last_after()));
            earliest = (earliest + apart).max(self.cluster.world.now() + CRASHES_APART_MIN);
        }
        Ok(detections)
    }

    fn split_in_half(&mut self) -> Result<Option<Duration>, String> {
        let mut hosts: Vec<HostIndex> = self.cluster.world.running().map(|(host, _)| host).collect();
        if hosts.len() < 2 {
            return Err("no partition could be measured: two members must run during the timeline".to_owned());
        }
        hosts.shuffle(self.cluster.world.rng());
        let (smaller, larger) = hosts.split_at(hosts.len() / 2);
        let mut unnoticed: BTreeSet<_> = pairs(larger, smaller).collect();
        // An isolated member keeps its view.
        if smaller.len() > 1 {
            unnoticed.extend(pairs(smaller, larger));
        }
        unnoticed.retain(|&(caller, callee)| is_calling(&self.cluster.world, caller, callee));
        self.cluster.world.take_tier_changes();
        let began = self.cluster.world.now();
        while !unnoticed.is_empty() && self.cluster.world.now().since(began) < DETECTION_MAX {
            // The timeline may have replaced or ended the partition.
            self.cluster.world.partition(&[smaller.to_vec()]);
            self.advance_past_errors(self.cluster.world.now() + PARTITION_STEP);
            let world = &mut self.cluster.world;
            for change in world.take_tier_changes().iter().filter(|change| change.tier != Some(CallTier::Healthy)) {
                unnoticed.remove(&(change.caller, change.callee));
            }
            unnoticed.retain(|(caller, _)| world.node(*caller).is_some());
        }
        Ok(unnoticed.is_empty().then(|| self.cluster.world.now().since(began)))
    }

    /// Follows the timeline until `until`. All faults end with the timeline.
    fn advance(&mut self, until: Time) -> Result<(), String> {
        let end = self.cluster.end;
        while let Some((at, _)) = self.cluster.agenda.peek()
            && at <= until.min(end)
            && let Some((_, action)) = self.cluster.agenda.pop()
        {
            self.cluster.world.run_until(at);
            if !matches!(action, PlannedAction::Sample) {
                self.run_action(action)?;
            }
        }
        if self.cluster.world.now() <= end && end < until {
            self.cluster.world.run_until(end);
            self.cluster.world.end_faults();
        }
        self.cluster.world.run_until(until);
        Ok(())
    }

    /// Like `advance`, but leaves out the steps that an added crash has made impossible.
    fn advance_past_errors(&mut self, until: Time) {
        while self.advance(until).is_err() {}
    }

    fn hang_one(&mut self) -> Option<Duration> {
        let interval = self.scenario.tuning.tuning().detector.probe_interval;
        let wait = CRASHES_APART_MIN + self.cluster.world.rng().random_range(Duration::ZERO..=interval);
        self.advance_past_errors(self.cluster.world.now() + wait);
        let host = self.random_active_host()?;
        let began = self.cluster.world.now();
        self.cluster.world.pause_process(host);
        let is_known = |world: &World| world.report_log().reporters_of(host) + 1 >= world.running().count();
        while !is_known(&self.cluster.world) {
            if self.cluster.world.now().since(began) >= DETECTION_MAX {
                return None;
            }
            self.advance_past_errors(self.cluster.world.now() + PARTITION_STEP);
        }
        self.cluster.world.crash(host);
        Some(self.cluster.world.now().since(began))
    }

    fn random_active_host(&mut self) -> Option<HostIndex> {
        let truth = self.cluster.world.ground_truth();
        let hosts: Vec<_> = truth.running().map(|(host, _)| host).filter(|host| truth.runs_normally(*host)).collect();
        hosts.choose(self.cluster.world.rng()).copied()
    }

    /// Lets a random host fall silent, and runs until all members know of it. `None` if all members pause.
    fn crash_one(&mut self) -> Result<Option<ProcessCrash>, String> {
        let Some(host) = self.random_active_host() else { return Ok(None) };
        let world = &mut self.cluster.world;
        let index = world.report_log().losses().len();
        let deadline = world.now() + DETECTION_MAX;
        WorldFault::Crash(vec![host]).inject(world).map_err(|error| error.to_string())?;
        loop {
            let world = &self.cluster.world;
            let crash = &world.report_log().losses()[index];
            if crash.last.is_some() || world.node(host).is_some() || world.now() >= deadline {
                return Ok(Some(crash.clone()));
            }
            self.advance_past_errors(world.now() + LOOK_EVERY);
        }
    }
}
