//! The results of an experiment over many seeds: runs the seeds, compares the values with the targets, and prints a
//! summary.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZero;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use serde::{Deserialize, Serialize};

use crate::experiment::{Experiment, ExperimentOptions, Measurement, MeasurementLimit};
use crate::figures::statistics::{quantile, suffice_for};

/// The result of an experiment with one seed.
#[derive(Clone, PartialEq, Debug)]
pub struct ExperimentOutcome {
    /// The random seed.
    pub seed: u64,
    /// Hash over everything that happened in the run. 0 if the run panicked.
    pub hash: u64,
    /// The measured values, or the check that failed.
    pub result: Result<Vec<Measurement>, String>,
}

/// The results of an experiment with many seeds.
#[derive(Clone, Debug)]
pub struct Summary {
    experiment: Experiment,
    setting: ExperimentOptions,
    outcomes: Vec<ExperimentOutcome>,
}

/// The results of an experiment, in the JSON format that `benches/real_against_simulated.py` also writes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExperimentResults {
    /// The name of the experiment.
    pub experiment: String,
    /// Number of members.
    pub members: usize,
    /// What was measured: `processes` means real processes, `tidings-sim` means simulated ones.
    pub by: String,
    /// Whether all checks passed.
    pub holds: bool,
    /// The measurements.
    pub figures: Vec<MeasurementSummary>,
}

/// A measurement in [`ExperimentResults`], summarized over all trials and seeds.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct MeasurementSummary {
    /// The name of the measurement.
    pub name: String,
    /// The unit. `None` if the name ends in the unit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
    /// Number of values.
    pub samples: usize,
    /// The median. It and the next three values are `None` if they are not finite numbers.
    pub p50: Option<f64>,
    /// The 99th percentile. `None` with fewer than 100 values.
    pub p99: Option<f64>,
    /// The largest value.
    pub max: Option<f64>,
    /// The mean value.
    pub mean: Option<f64>,
}

/// Runs `experiment` with one seed. `trace` receives one line of text per event.
pub fn run_seed(
    experiment: &Experiment,
    setting: &ExperimentOptions,
    seed: u64,
    trace: Option<Box<dyn std::io::Write + Send>>,
) -> ExperimentOutcome {
    let first = run_once(experiment, setting, seed, trace);
    if !experiment.is_run_twice || first.result.is_err() {
        return first;
    }
    let second = run_once(experiment, setting, seed, None);
    if second == first {
        return first;
    }
    let what =
        format!("two runs differ: {:016x} {:?}, {:016x} {:?}", first.hash, first.result, second.hash, second.result);
    ExperimentOutcome { result: Err(what), ..first }
}

/// Runs `experiment` with `count` seeds, beginning with `from`. The worlds run in parallel on all cores, each in one
/// thread.
pub fn run_seeds(experiment: &Experiment, setting: &ExperimentOptions, from: u64, count: u64) -> Summary {
    let next = AtomicU64::new(0);
    let outcomes = Mutex::new(Vec::new());
    let threads = thread::available_parallelism().map_or(1, NonZero::get);
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    if index >= count {
                        return;
                    }
                    let outcome = run_seed(experiment, setting, from.wrapping_add(index), None);
                    outcomes.lock().expect("no thread panics while it holds the lock").push(outcome);
                }
            });
        }
    });
    let mut outcomes = outcomes.into_inner().expect("no thread panics while it holds the lock");
    outcomes.sort_unstable_by_key(|outcome| outcome.seed);
    Summary { experiment: *experiment, setting: *setting, outcomes }
}

impl Summary {
    /// Summarizes the outcomes of runs that have already ended.
    pub const fn new(experiment: Experiment, setting: ExperimentOptions, outcomes: Vec<ExperimentOutcome>) -> Self {
        Self { experiment, setting, outcomes }
    }

    /// The results in the form in which they are written as JSON.
    pub fn results(&self) -> ExperimentResults {
        let figure = |(name, values): (&str, Vec<f64>)| MeasurementSummary {
            name: name.to_owned(),
            unit: None,
            samples: values.len(),
            p50: Some(quantile(&values, 0.5)),
            p99: suffice_for(values.len(), 0.99).then(|| quantile(&values, 0.99)),
            max: Some(quantile(&values, 1.0)),
            mean: Some(values.iter().sum::<f64>() / values.len() as f64),
        };
        ExperimentResults {
            experiment: self.experiment.name.to_owned(),
            members: self.setting.nodes.unwrap_or(self.experiment.nodes),
            by: "tidings-sim".to_owned(),
            holds: self.is_pass(),
            figures: self.figures().into_iter().map(figure).collect(),
        }
    }

    /// Whether every seed passed and every target is met.
    pub fn is_pass(&self) -> bool {
        self.failures().next().is_none() && self.missed().is_empty()
    }

    /// The seeds that failed, each with the reason.
    pub fn failures(&self) -> impl Iterator<Item = (u64, &str)> {
        self.outcomes.iter().filter_map(|outcome| Some((outcome.seed, outcome.result.as_ref().err()?.as_str())))
    }

    /// The targets that are missed, each with the measured value. A target also counts as missed if its value was never
    /// measured.
    fn missed(&self) -> Vec<(MeasurementLimit, Option<f64>)> {
        let figures = self.figures();
        let judge = |target: &MeasurementLimit| {
            let value = figures.get(target.figure).map(|values| quantile(values, target.quantile));
            value.is_none_or(|value| value > target.at_most).then_some((*target, value))
        };
        self.experiment.targets.iter().filter_map(judge).collect()
    }

    /// The values of each measurement over all seeds, sorted.
    fn figures(&self) -> BTreeMap<&'static str, Vec<f64>> {
        let mut figures: BTreeMap<_, Vec<f64>> = BTreeMap::new();
        for figure in self.outcomes.iter().filter_map(|outcome| outcome.result.as_ref().ok()).flatten() {
            figures.entry(figure.name).or_default().push(figure.value);
        }
        figures.values_mut().for_each(|values| values.sort_unstable_by(f64::total_cmp));
        figures
    }

    /// The seeds with a value above the limit of the target.
    fn seeds_above_limit(&self, target: &MeasurementLimit) -> Vec<u64> {
        let is_above = |figure: &Measurement| figure.name == target.figure && figure.value > target.at_most;
        let of =
            |outcome: &&ExperimentOutcome| outcome.result.as_ref().is_ok_and(|figures| figures.iter().any(is_above));
        self.outcomes.iter().filter(of).map(|outcome| outcome.seed).collect()
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        /// Maximum number of seeds that the line of a missed target lists.
        const NAMED_MAX: usize = 8;
        let name = self.experiment.name;
        for (seed, why) in self.failures() {
            let setting = &self.setting;
            writeln!(f, "FAILED seed {seed}: {why}")?;
            writeln!(f, "  replay: tidings-sim experiment {name}{setting} --from {seed} --seeds 1")?;
        }
        for (figure, values) in self.figures() {
            let [p50, p99, max] = [0.5, 0.99, 1.0].map(|q| quantile(&values, q));
            let p99 = if suffice_for(values.len(), 0.99) { format!("{p99:.2}") } else { "-".to_owned() };
            writeln!(f, "  {figure:<24} p50 {p50:>10.2}  p99 {p99:>10}  max {max:>10.2}  ({} values)", values.len())?;
        }
        for (target, value) in self.missed() {
            let MeasurementLimit { figure, quantile, at_most } = target;
            let Some(value) = value else {
                writeln!(f, "MISSED {figure}: never measured")?;
                continue;
            };
            let percent = quantile * 100.0;
            let seeds = self.seeds_above_limit(&target);
            let named = &seeds[..seeds.len().min(NAMED_MAX)];
            writeln!(f, "MISSED {figure}: {value:.2} at {percent:.0} %, at most {at_most}; above in seeds {named:?}")?;
        }
        let failed = self.failures().count();
        let mark = if self.is_pass() { "pass" } else { "FAIL" };
        write!(f, "{mark} {name}: {} of {} seeds held", self.outcomes.len() - failed, self.outcomes.len())
    }
}

fn run_once(
    experiment: &Experiment,
    setting: &ExperimentOptions,
    seed: u64,
    trace: Option<Box<dyn std::io::Write + Send>>,
) -> ExperimentOutcome {
    // `AssertUnwindSafe` is sound: a world that panicked is dropped, so its broken state is never used again.
    let run = catch_unwind(AssertUnwindSafe(|| {
        let mut world = setting.world(seed);
        if let Some(sink) = trace {
            world.write_trace(sink);
        }
        let result = (experiment.run)(&mut world, setting.nodes.unwrap_or(experiment.nodes));
        ExperimentOutcome { seed, hash: world.hash(), result }
    }));
    run.unwrap_or_else(|panic| ExperimentOutcome { seed, hash: 0, result: Err(panic_message(panic.as_ref())) })
}

pub(crate) fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str).or_else(|| panic.downcast_ref::<&str>().copied());
    text.unwrap_or("panicked without a message").to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    const EXPERIMENT: Experiment = Experiment {
        name: "even",
        about: "an even seed holds",
        nodes: 1,
        run: |world, _| {
            assert!(world.seed() != 7, "seven breaks off");
            let value = world.seed() as f64;
            if world.seed().is_multiple_of(2) {
                Ok(vec![Measurement { name: "seed", value }])
            } else {
                Err("odd".to_owned())
            }
        },
        targets: &[MeasurementLimit { figure: "seed", quantile: 1.0, at_most: 4.0 }],
        is_run_twice: false,
    };

    #[test]
    fn a_failing_seed_is_reported_with_its_replay() {
        let summary = run_seeds(&EXPERIMENT, &ExperimentOptions::default(), 6, 3);
        assert!(!summary.is_pass());
        assert_eq!(summary.failures().collect::<Vec<_>>(), [(7, "seven breaks off")]);
        let text = summary.to_string();
        assert!(text.contains("replay: tidings-sim experiment even --from 7 --seeds 1"), "{text}");
        assert!(text.contains("MISSED seed: 8.00 at 100 %, at most 4; above in seeds [6, 8]"), "{text}");
    }

    #[test]
    fn seeds_that_hold_and_meet_the_target_pass() {
        assert!(run_seeds(&EXPERIMENT, &ExperimentOptions::default(), 4, 1).is_pass());
        assert!(!run_seeds(&EXPERIMENT, &ExperimentOptions::default(), 5, 1).is_pass());
    }

    #[test]
    fn a_run_that_does_not_repeat_is_noticed() {
        static RUNS: AtomicU64 = AtomicU64::new(0);
        let fickle = Experiment {
            run: |_, _| Ok(vec![Measurement { name: "run", value: RUNS.fetch_add(1, Ordering::Relaxed) as f64 }]),
            targets: &[],
            is_run_twice: true,
            ..EXPERIMENT
        };
        let outcome = run_seed(&fickle, &ExperimentOptions::default(), 1, None);
        assert!(outcome.result.expect_err("the second run gave another value").contains("two runs differ"));
    }
}
