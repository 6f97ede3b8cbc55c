//! Plans and makes the runs that measure one interval and timeout in the user's world.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use tidings_core::detector::{DetectorMechanism, STALL_FIGURE_MAX};
use toml::Spanned;

use super::figures::{CRASHES_FOR_P99, PARTITIONS_FOR_P95, TimingFigures};
use super::wishes::WishLimits;
use super::world::{PauseKind, is_steady};
use crate::run::trial::{self, FIRST_CRASH_AFTER, LEARNING_MAX, TrialParts, TrialResult};
use crate::scenario::Scenario;
use crate::timeline::Step;
use crate::units::Span;

/// Number of crashes in the first measurement of each setting.
const SURVEY_CRASHES: usize = 30;
/// The same for partitions.
const SURVEY_PARTITIONS: usize = 6;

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
const CRASHES_MAX: usize = 8 * CRASHES_FOR_P99;

/// A steady timeline lasts this much longer than its measurement of ejections. A run ends with its last crash.
const CRASH_RUN_LASTS: Span = Span::from_secs(86_400);

/// A confirmation is made in this many batches of runs. It ends after the first one in which a wish is not met.
const BATCHES: usize = 4;

/// How much is measured, and with which seeds.
#[derive(Clone, Copy, Debug)]
pub(super) struct TrialEffort {
    /// Number of measurements of ejections and traffic.
    lives: usize,
    /// The least that each of them simulates: members times seconds.
    member_s: f64,
    crashes: usize,
    first_seed: u64,
}

impl TrialEffort {
    /// The first, quick measurement of a setting.
    pub(super) const fn survey(first_seed: u64) -> Self {
        Self { lives: 1, member_s: SURVEY_MEMBER_S, crashes: SURVEY_CRASHES, first_seed }
    }

    /// The measurement that an answer rests on.
    pub(super) const fn confirmation(first_seed: u64, lives: usize) -> Self {
        Self { lives, member_s: CONFIRMATION_MEMBER_S, crashes: CRASHES_FOR_P99, first_seed }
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
    effort: TrialEffort,
    /// The scenario in which ejections and traffic are measured, and how often it is run.
    life: Scenario,
    life_runs: usize,
    /// The scenario to which crashes are added.
    crashes: Scenario,
    crashes_per_run: usize,
    is_steady: bool,
    /// Whether crashes follow in the run that has measured ejections, so that the members join only once.
    shares_runs: bool,
}

impl TrialPlan {
    pub(super) fn new(scenario: &Scenario, effort: TrialEffort) -> Self {
        let members = scenario.topology.nodes;
        let is_steady = is_steady(scenario);
        let (mut life, crashes) = (scenario.clone(), scenario.clone());
        if is_steady {
            life = with_frequent_pauses(scenario);
            life.lasts = steady_life(&life, effort.member_s);
        }
        // Crashes are still measured with stall figures, because these delay the detection.
        let has_first_pauses = first_pauses(scenario).next().is_some();
        if has_first_pauses {
            ignore_stall_figures(&mut life);
        }
        let member_s = members as f64 * life.lasts.0.as_secs_f64();
        let life_runs = effort.lives * (effort.member_s / member_s).round().clamp(1.0, LIFE_RUNS_MAX) as usize;
        let crashes_per_run = (members / MEMBERS_PER_CRASH).max(1);
        let shares_runs = is_steady && !has_first_pauses && rare_pauses(scenario).is_empty();
        Self { effort, life, life_runs, crashes, crashes_per_run, is_steady, shares_runs }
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
            let batch: Vec<_> = self.batch(lives, crashes_wanted - figures.crashes).zip(&mut seeds).collect();
            let run = |(trial, seed)| (!observer.is_over()).then(|| (seed, self.run(trial, seed, observer)));
            let results: BTreeMap<_, _> = batch.into_iter().par_bridge().map(run).collect::<Option<_>>()?;
            results.into_values().for_each(|result| self.add(result, &mut figures));
            if figures.broken.is_some() || wishes.is_some_and(|wishes| !figures.is_promising(wishes)) {
                break;
            }
            if figures.crashes == crashes_wanted && wishes.is_some_and(|wishes| !figures.meets(wishes)) {
                crashes_wanted = (crashes_wanted * 2).min(CRASHES_MAX);
            }
        }
        Some(figures)
    }

    /// Adds partitions to `figures`: enough for a percentile if the crashes have one. `None` if the time was up.
    pub(super) fn measure_partitions(&self, figures: &mut TimingFigures, observer: &dyn TrialObserver) -> Option<()> {
        let count = if figures.has_percentile() { PARTITIONS_FOR_P95 } else { SURVEY_PARTITIONS };
        let stall = stall_to_learn(&self.crashes).unwrap_or_default();
        let run = |index: usize| {
            let seed = self.effort.first_seed.wrapping_add(index as u64);
            let scenario = self.for_run(&self.crashes, seed);
            (!observer.is_over()).then(|| trial::partition(&scenario, seed, stall, self.faults_spread_over()))
        };
        for result in (0..count).into_par_iter().map(run).collect::<Option<Vec<_>>>()? {
            match result {
                Ok(took) => figures.partitions_ms.push(took.map(|took| took.as_secs_f64() * 1e3)),
                Err(what) => _ = figures.broken.get_or_insert(what),
            }
        }
        Some(())
    }

    /// The added faults are spread over a timeline that is not the same at all times.
    fn faults_spread_over(&self) -> Duration {
        if self.is_steady { Duration::ZERO } else { self.crashes.lasts.0.saturating_sub(FIRST_CRASH_AFTER) }
    }

    /// The next runs: `lives` that measure ejections, and some of the crashes that are still `wanted`.
    fn batch(&self, lives: usize, wanted: usize) -> impl Iterator<Item = TrialParts> {
        let in_batch = wanted.min(CRASHES_FOR_P99 / BATCHES);
        let each = self.crashes_per_run;
        let mut crashes = vec![0; if self.shares_runs { 0 } else { lives }];
        crashes.extend((0..in_batch).step_by(each).map(|planned| (wanted - planned).min(each)));
        crashes.resize(crashes.len().max(lives), 0);
        crashes.into_iter().enumerate().map(move |(index, crashes)| TrialParts {
            // Ejections count from the start of a run.
            stall_to_learn: stall_to_learn(&self.crashes).filter(|_| index >= lives).unwrap_or_default(),
            life: (index < lives).then_some(self.life.lasts.0),
            crashes,
            crashes_apart: self.faults_spread_over().div_f64(crashes.max(1) as f64),
        })
    }

    fn run(&self, parts: TrialParts, seed: u64, observer: &dyn TrialObserver) -> Result<TrialResult, String> {
        let scenario = self.for_run(if parts.life.is_some() { &self.life } else { &self.crashes }, seed);
        let result = trial::run(&scenario, seed, parts);
        // Ejections and crashes each count as half of the work.
        let of_lives = f64::from(parts.life.is_some()) / self.life_runs as f64;
        observer.note_run(of_lives.midpoint(parts.crashes as f64 / self.effort.crashes as f64));
        result
    }

    fn for_run(&self, scenario: &Scenario, seed: u64) -> Scenario {
        let mut scenario = scenario.clone();
        if self.is_steady {
            scenario.lasts = Span(self.life.lasts.0 + CRASH_RUN_LASTS.0);
            shift_pauses(&mut scenario, seed);
        }
        scenario
    }

    fn add(&self, result: Result<TrialResult, String>, figures: &mut TimingFigures) {
        match result {
            Ok(TrialResult { life, detections }) => {
                figures.add_detections(detections);
                if let Some(life) = life {
                    figures.ejections += life.ejections;
                    figures.hours += self.life.lasts.0.as_secs_f64() / 3_600.0;
                    figures.bytes_per_s = figures.bytes_per_s.max(life.bytes_per_s);
                }
            }
            Err(what) => _ = figures.broken.get_or_insert(what),
        }
    }
}

/// The lengths of the pauses that the settings do not cover, and that get more time once a member has measured one.
pub(super) fn first_pauses(scenario: &Scenario) -> impl Iterator<Item = Duration> {
    let settings = scenario.tuning.tuning().detector;
    let of_processes = PauseKind::Process.lengths(scenario).filter(move |length| *length > settings.process_pause);
    let lengths = PauseKind::Machine.lengths(scenario).chain(of_processes);
    lengths.filter(move |length| STALL_FIGURE_MAX.min(*length) > settings.machine_pause)
}

/// Makes every pause count as a member's first. A real stall figure fades within hours and ends with its process, but
/// a run is too short to show that.
fn ignore_stall_figures(scenario: &mut Scenario) {
    let mut tuning = scenario.tuning.tuning();
    tuning.detector.leave_out(DetectorMechanism::StallFigures);
    scenario.tuning = scenario.tuning.replaced_by(&tuning);
}

/// Lets each repeated pause begin at a random moment, so that crashes meet pauses as often as they would in life.
fn shift_pauses(scenario: &mut Scenario, seed: u64) {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed);
    for step in scenario.timeline.iter_mut().map(Spanned::get_mut) {
        step.at = step.every.map_or(step.at, |every| Span(rng.random_range(Duration::ZERO..=every.0)));
    }
}

/// The longest pause of a steady timeline that is short and frequent enough for the members to learn it.
fn stall_to_learn(scenario: &Scenario) -> Option<Duration> {
    let pauses = scenario.timeline.iter().filter_map(|step| step.get_ref().lasts.zip(step.get_ref().every));
    let learnable = pauses.filter(|(lasts, every)| lasts.0 <= STALL_FIGURE_MAX && every.0 < LEARNING_MAX);
    learnable.map(|(lasts, _)| lasts.0).max().filter(|_| is_steady(scenario))
}

/// How often the rarest pause comes, as a share of how often it is simulated.
pub(super) fn true_share_of_pauses(scenario: &Scenario) -> f64 {
    let simulated = with_frequent_pauses(scenario);
    let steps = scenario.timeline.iter().zip(&simulated.timeline).filter(|_| is_steady(scenario));
    let periods = steps.filter_map(|(given, simulated)| given.get_ref().every.zip(simulated.get_ref().every));
    periods.map(|(given, simulated)| simulated.0.div_duration_f64(given.0)).fold(1.0, f64::min)
}

/// The longest time between two pauses in a steady timeline with which a run has enough of them.
fn pauses_apart_max(scenario: &Scenario) -> Span {
    Span::from_secs((LIFE_MEMBER_S_MAX / LIFE_REPEATS / scenario.topology.nodes as f64).ceil() as u64)
}

/// A steady timeline in which rare pauses come more often, so that a run has enough of them.
fn with_frequent_pauses(scenario: &Scenario) -> Scenario {
    let apart_max = pauses_apart_max(scenario);
    let mut scenario = scenario.clone();
    for step in scenario.timeline.iter_mut().map(Spanned::get_mut) {
        let Some((every, lasts)) = step.every.zip(step.lasts) else { continue };
        let every = every.min(apart_max.max(Span(lasts.0 * 2)));
        step.every = Some(every);
        step.at = step.at.min(every);
    }
    scenario
}

/// Says which pauses are simulated more often than the scenario has them.
pub(super) fn rare_pauses(scenario: &Scenario) -> Vec<String> {
    let simulated = with_frequent_pauses(scenario);
    let steps = scenario.timeline.iter().zip(&simulated.timeline).filter(|_| is_steady(scenario));
    let note = |(given, simulated): (&Spanned<Step>, &Spanned<Step>)| {
        let (lasts, given, simulated) = (given.get_ref().lasts?, given.get_ref().every?, simulated.get_ref().every?);
        (given != simulated).then(|| {
            format!(
                "A pause of {lasts} comes every {given} in the cluster. That is too rare to measure, so it was \
                 simulated every {simulated}, and its ejections count more than they would. For the failed calls, all \
                 ejections are scaled back."
            )
        })
    };
    steps.filter_map(note).collect()
}

/// How long a steady timeline is simulated in one run of at least `member_s` members times seconds.
fn steady_life(scenario: &Scenario, member_s: f64) -> Span {
    let members = scenario.topology.nodes as f64;
    let rarest = scenario.timeline.iter().filter_map(|step| step.get_ref().every).max().unwrap_or_default();
    let rarest_s = rarest.0.as_secs_f64();
    let repeated = (rarest_s * LIFE_REPEATS).min(LIFE_MEMBER_S_MAX / members).max(rarest_s * 2.0);
    Span::from_secs(repeated.max(member_s / members).max(LIFE_S_MIN).ceil() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_that_is_too_rare_for_a_run_comes_more_often_and_is_named() {
        let text = "lasts = \"24h\"\n[topology]\nnodes = 200\n\
            [[timeline]]\nat = \"12h\"\nevery = \"24h\"\nlasts = \"10s\"\nfreeze = \"any 3\"\n";
        let scenario = Scenario::parse(text, "night").expect("it is valid");
        let life = TrialPlan::new(&scenario, TrialEffort::survey(1)).life;
        let step = life.timeline[0].get_ref();
        assert!(step.at.0 + step.every.expect("it is repeated").0 * 20 < life.lasts.0, "{}", life.to_toml());
        assert!(rare_pauses(&scenario)[0].contains("every 24h in the cluster"));
        assert!((true_share_of_pauses(&scenario) * 86_400.0 - 84.0).abs() < 0.1);
    }
}
