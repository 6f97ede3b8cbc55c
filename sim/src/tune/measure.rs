//! Plans and makes the runs that measure one interval and timeout in the user's world.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use toml::Spanned;

use super::figures::{CRASHES_FOR_P99, PARTITIONS_FOR_P95, TimingFigures};
use super::forced_pauses::{ForcedPauses, take_forced};
use super::small_cluster::{smaller, without_join};
use super::wishes::{Wish, WishLimits};
use super::world::{is_steady, paused_at_random};
use crate::run::learning::{has_unlearnable_pause, pauses_to_learn};
use crate::run::trial::{self, ClusterStart, FIRST_CRASH_AFTER, MemberTraffic, TrialParts};
use crate::scenario::Scenario;
use crate::scenario::timeline::Step;
use crate::scenario::units::Span;

/// Number of crashes in the first measurement of each setting.
const SURVEY_CRASHES: usize = 30;
/// The same for partitions.
const SURVEY_PARTITIONS: usize = 6;
/// The same for each kind of forced pauses, also in each measurement of a confirmation. Its stopping rule adds more.
const SURVEY_PAUSES: f64 = 30.0;

/// Members that pause more often than this are throttled. They detect crashes later once they have run for a while.
const THROTTLED_EVERY: Duration = Duration::from_secs(30);
const THROTTLED_WARM_UP: Duration = Duration::from_secs(60);

/// How long the traffic of the whole cluster is measured, if the ejections are counted in a smaller one.
const WHOLE_TRAFFIC_FOR: Duration = Duration::from_secs(30);

/// At most one member in this many crashes in a run, so that the cluster keeps about its size.
const MEMBERS_PER_CRASH: usize = 4;

/// The least that the first measurement of ejections and traffic simulates: members times seconds.
const SURVEY_MEMBER_S: f64 = 12_000.0;
/// The same for each measurement of a confirmation.
const CONFIRMATION_MEMBER_S: f64 = 48_000.0;
/// The most that a steady timeline is lengthened to, in the same unit. It takes some seconds to simulate.
const LIFE_MEMBER_S_MAX: f64 = 500_000.0;
/// The least time that a steady timeline is simulated for, in seconds.
const LIFE_S_MIN: f64 = 60.0;
/// A steady timeline is simulated until its rarest step has happened this often.
const LIFE_REPEATS: f64 = 30.0;
/// Maximum number of runs that replace one, if the timeline is short and cannot be lengthened.
const LIFE_RUNS_MAX: f64 = 10.0;

/// While a few late crashes leave the percentile open, a confirmation doubles its crashes, up to this number.
pub(super) const CRASHES_MAX: usize = 8 * CRASHES_FOR_P99;

/// A steady timeline lasts this much longer than its measurement of ejections. A run ends with its last crash.
const CRASH_RUN_LASTS: Span = Span::from_secs(86_400);

/// A confirmation is made in this many batches of runs. It ends after the first one in which a wish is not met.
const BATCHES: usize = 4;
/// A batch of a large cluster has more crashes, so that this many runs can be made side by side.
const RUNS_PER_BATCH_MIN: usize = 2;

/// How much is measured, and with which seeds.
#[derive(Clone, Copy, Debug)]
pub(super) struct TrialEffort {
    /// Number of measurements of ejections and traffic.
    pub(super) lives: usize,
    /// The least that each of them simulates: members times seconds.
    member_s: f64,
    crashes: usize,
    /// Whether crashes and partitions happen among all members, even if a smaller cluster would do for the rest.
    has_all_members: bool,
    pub(super) first_seed: u64,
}

impl TrialEffort {
    /// The first, quick measurement of a setting.
    pub(super) const fn survey(first_seed: u64) -> Self {
        Self { lives: 1, member_s: SURVEY_MEMBER_S, crashes: SURVEY_CRASHES, has_all_members: false, first_seed }
    }

    /// A quick measurement of a setting with which the answer is compared.
    pub(super) const fn comparison(first_seed: u64) -> Self {
        Self { has_all_members: true, ..Self::survey(first_seed) }
    }

    /// The measurement that an answer rests on.
    pub(super) const fn confirmation(first_seed: u64, lives: usize) -> Self {
        Self { lives, member_s: CONFIRMATION_MEMBER_S, crashes: CRASHES_FOR_P99, has_all_members: true, first_seed }
    }
}

/// Watches a measurement.
pub(super) trait TrialObserver: Sync {
    /// Whether the time is up, so that no further run may begin.
    fn is_over(&self) -> bool;
    /// A run has ended, which was this share of the measurement.
    fn note_run(&self, share: f64);
}

/// The runs of one measurement.
pub(super) struct TrialPlan {
    pub(super) effort: TrialEffort,
    /// The scenario in which ejections and traffic are measured, and how often it is run.
    pub(super) life: Scenario,
    life_runs: usize,
    /// The share of the user's members that `life` has.
    pub(super) share_of_members: f64,
    /// For the pauses that `life` lacks.
    pub(super) forced: Vec<ForcedPauses>,
    /// The scenario to which crashes are added.
    crashes: Scenario,
    pub(super) is_steady: bool,
    /// What the user's members send beside the simulated ones.
    further_traffic: MemberTraffic,
}

/// One run, or for ejections one with frequent pauses and one for each forced kind.
#[derive(Clone, Copy)]
enum PlannedRun {
    Life,
    /// With `traffic_for`, the traffic is measured before the crashes.
    Crashes {
        count: usize,
        traffic_for: Option<Duration>,
    },
}

impl TrialPlan {
    pub(super) fn new(scenario: &Scenario, effort: TrialEffort, further_traffic: MemberTraffic) -> Self {
        let is_steady = is_steady(scenario);
        let mut life = without_join(smaller(scenario).unwrap_or_else(|| scenario.clone()));
        let crashes = if effort.has_all_members { without_join(scenario.clone()) } else { life.clone() };
        let share_of_members = life.topology.nodes as f64 / scenario.topology.nodes as f64;
        let forced = take_forced(&mut life, share_of_members);
        if is_steady {
            life.lasts = steady_life(&life, effort.member_s);
        }
        let member_s = life.topology.nodes as f64 * life.lasts.0.as_secs_f64();
        let life_runs = effort.lives * (effort.member_s / member_s).round().clamp(1.0, LIFE_RUNS_MAX) as usize;
        Self { effort, life, life_runs, share_of_members, forced, crashes, is_steady, further_traffic }
    }

    /// Makes the runs, on all cores. Stops early once `wishes` are not met. `None` if the time was up before the end.
    pub(super) fn measure(&self, wishes: Option<&WishLimits>, observer: &dyn TrialObserver) -> Option<TimingFigures> {
        let mut figures = TimingFigures::default();
        let mut seeds = (0..).map(|index| self.effort.first_seed.wrapping_add(index));
        let mut lives_left = self.life_runs;
        let mut crashes_wanted = self.effort.crashes;
        // A timeline may be too short for all crashes of a run, so further runs follow until there are enough.
        while lives_left > 0 || figures.crashes < crashes_wanted {
            let lives = lives_left.min(self.life_runs.div_ceil(BATCHES));
            lives_left -= lives;
            let batch: Vec<_> = self.batch(lives, figures.crashes, crashes_wanted).zip(&mut seeds).collect();
            let run = |(planned, seed)| (!observer.is_over()).then(|| (seed, self.run(planned, seed, observer)));
            let results: BTreeMap<_, _> = batch.into_iter().par_bridge().map(run).collect::<Option<_>>()?;
            for result in results.into_values() {
                match result {
                    Ok(of_run) => figures.merge(&of_run),
                    Err(what) => _ = figures.broken.get_or_insert(what),
                }
            }
            if figures.broken.is_some() || wishes.is_some_and(|wishes| !figures.is_promising(wishes)) {
                break;
            }
            let is_detection_open =
                |wishes: &WishLimits| figures.against_wish(Wish::Detection) > wishes.limit(Wish::Detection);
            if figures.crashes == crashes_wanted && wishes.is_some_and(is_detection_open) {
                crashes_wanted = (crashes_wanted * 2).min(CRASHES_MAX);
            }
        }
        Some(figures)
    }

    /// Adds partitions to `figures`: enough for a percentile if the crashes have one. `None` if the time was up.
    pub(super) fn measure_partitions(&self, figures: &mut TimingFigures, observer: &dyn TrialObserver) -> Option<()> {
        let count = if figures.has_percentile() { PARTITIONS_FOR_P95 } else { SURVEY_PARTITIONS };
        let run = |index: usize| {
            let seed = self.effort.first_seed.wrapping_add(index as u64);
            let scenario = self.for_run(&self.crashes, seed);
            (!observer.is_over()).then(|| trial::partition(&scenario, seed, self.warm_up(), self.faults_spread_over()))
        };
        for result in (0..count).into_par_iter().map(run).collect::<Option<Vec<_>>>()? {
            match result {
                Ok(took) => figures.partitions_ms.push(took.map(|took| took.as_secs_f64() * 1e3)),
                Err(what) => _ = figures.broken.get_or_insert(what),
            }
        }
        Some(())
    }

    /// Counts the ejections of a new cluster. `None` if it has no pauses to learn.
    pub(super) fn measure_start(&self) -> Result<Option<ClusterStart>, String> {
        let seed = self.effort.first_seed;
        let mut small = smaller(&self.crashes).unwrap_or_else(|| self.crashes.clone());
        small.timeline.retain(|step| !has_unlearnable_pause(step.get_ref()));
        let has_start = !pauses_to_learn(&small).is_empty();
        let start = has_start.then(|| trial::start(&self.for_run(&small, seed), seed)).transpose()?;
        let scaled = |ejections: u64| (ejections as f64 / self.share_of_members).round() as u64;
        Ok(start.map(|start| ClusterStart { ejections: scaled(start.ejections), ..start }))
    }

    /// The mean time until all members know of a hung process. `None` if some never do.
    pub(super) fn measure_hangs(&self) -> Option<f64> {
        let small = smaller(&self.crashes).unwrap_or_else(|| self.crashes.clone());
        let each = (small.topology.nodes / MEMBERS_PER_CRASH).max(1);
        let run = |index| {
            let seed = self.effort.first_seed.wrapping_add(index as u64);
            Some(trial::hangs(&self.for_run(&small, seed), seed, each as u32).ok()??.as_secs_f64() * 1e3)
        };
        let means: Vec<f64> = (0..SURVEY_CRASHES.div_ceil(each)).into_par_iter().map(run).collect::<Option<_>>()?;
        Some(means.iter().sum::<f64>() / means.len() as f64)
    }

    fn warm_up(&self) -> Duration {
        let throttles = |step: &Step| {
            let turns = paused_at_random(step).map_or(1.0, |each| self.crashes.topology.nodes as f64 / each as f64);
            step.every.is_some_and(|every| every.0.mul_f64(turns) < THROTTLED_EVERY)
        };
        let is_throttled = self.is_steady && self.crashes.timeline.iter().map(Spanned::get_ref).any(throttles);
        if is_throttled { THROTTLED_WARM_UP } else { Duration::ZERO }
    }

    /// The added faults are spread over a timeline that is not the same at all times.
    fn faults_spread_over(&self) -> Duration {
        if self.is_steady { Duration::ZERO } else { self.crashes.lasts.0.saturating_sub(FIRST_CRASH_AFTER) }
    }

    /// The next runs: `lives` that measure ejections, and some of the crashes that are `wanted` and not yet `done`.
    fn batch(&self, lives: usize, done: usize, wanted: usize) -> impl Iterator<Item = PlannedRun> {
        let left = wanted - done;
        let each = (self.crashes.topology.nodes / MEMBERS_PER_CRASH).clamp(1, CRASHES_FOR_P99 / RUNS_PER_BATCH_MIN);
        let in_batch = left.min((CRASHES_FOR_P99 / BATCHES).max(each * RUNS_PER_BATCH_MIN));
        // Each ejection costs every member a datagram, so their traffic grows with the cluster.
        let needs_traffic = done == 0 && lives > 0 && self.effort.has_all_members && self.share_of_members < 1.0;
        let crashes = (0..in_batch).step_by(each).map(move |planned| PlannedRun::Crashes {
            count: (left - planned).min(each),
            traffic_for: (needs_traffic && planned == 0).then_some(WHOLE_TRAFFIC_FOR),
        });
        std::iter::repeat_n(PlannedRun::Life, lives).chain(crashes)
    }

    fn run(&self, planned: PlannedRun, seed: u64, observer: &dyn TrialObserver) -> Result<TimingFigures, String> {
        let (figures, share) = match planned {
            PlannedRun::Life => (self.run_life(seed), 1.0 / self.life_runs as f64),
            PlannedRun::Crashes { count, traffic_for } => {
                (self.run_crashes(count, traffic_for, seed), count as f64 / self.effort.crashes as f64)
            }
        };
        // Ejections and crashes each count as half of the work.
        observer.note_run(share / 2.0);
        figures
    }

    fn run_life(&self, seed: u64) -> Result<TimingFigures, String> {
        let (mut figures, unforced) = self.run_unforced(seed)?;
        let mut traffic = unforced.plus(1.0, self.further_traffic);
        for forced in &self.forced {
            let (of_pauses, life) = forced.run((forced.member_s() * SURVEY_PAUSES).min(LIFE_MEMBER_S_MAX), seed)?;
            figures.forced_pauses.push(of_pauses);
            traffic = traffic.plus(forced.true_share(), life.traffic.above(unforced));
        }
        figures.set_traffic(traffic);
        Ok(figures)
    }

    /// The ejections and the traffic without the forced pauses.
    pub(super) fn run_unforced(&self, seed: u64) -> Result<(TimingFigures, MemberTraffic), String> {
        let life = trial::life(&self.for_run(&self.life, seed), seed, self.life.lasts.0)?;
        let mut figures = TimingFigures::default();
        figures.ejections = life.ejections;
        figures.hours = self.life.lasts.0.as_secs_f64() / 3_600.0 * self.share_of_members;
        Ok((figures, life.traffic))
    }

    fn run_crashes(&self, count: usize, traffic_for: Option<Duration>, seed: u64) -> Result<TimingFigures, String> {
        let parts = TrialParts {
            warm_up: self.warm_up(),
            life: traffic_for,
            crashes: count,
            crashes_apart: self.faults_spread_over().div_f64(count as f64),
        };
        let result = trial::run(&self.for_run(&self.crashes, seed), seed, parts)?;
        let mut figures = TimingFigures::default();
        figures.add_detections(result.detections);
        result.life.inspect(|life| figures.set_traffic(life.traffic.plus(1.0, self.further_traffic)));
        Ok(figures)
    }

    fn for_run(&self, scenario: &Scenario, seed: u64) -> Scenario {
        let mut scenario = scenario.clone();
        if self.is_steady {
            scenario.lasts = Span(self.life.lasts.0 + CRASH_RUN_LASTS.0);
            shift_pauses(&mut scenario, seed);
        }
        scenario
    }
}

/// Lets each repeated pause begin at a random moment, so that crashes meet pauses as often as they would in life.
fn shift_pauses(scenario: &mut Scenario, seed: u64) {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed);
    for step in scenario.timeline.iter_mut().map(Spanned::get_mut) {
        step.at = step.every.map_or(step.at, |every| Span(rng.random_range(Duration::ZERO..=every.0)));
    }
}

/// How long a steady timeline is simulated in one run of at least `member_s` members times seconds.
fn steady_life(scenario: &Scenario, member_s: f64) -> Span {
    let members = scenario.topology.nodes as f64;
    let rarest = scenario.timeline.iter().filter_map(|step| step.get_ref().every).max().unwrap_or_default();
    let rarest_s = rarest.0.as_secs_f64();
    let repeated = (rarest_s * LIFE_REPEATS).min(LIFE_MEMBER_S_MAX / members).max(rarest_s * 2.0);
    Span::from_secs(repeated.max(member_s / members).max(LIFE_S_MIN).ceil() as u64)
}
