//! The outcomes of a scenario over one or more seeds, as text for people.

use std::collections::BTreeSet;
use std::fmt;

use indicatif::ParallelProgressIterator;
use rayon::prelude::*;

use super::answer::Answer;
use super::{RunOptions, RunOutcome, run};
use crate::scenario::Scenario;
use crate::sweep;

/// The outcomes of a scenario with one or more seeds. `Display` writes the failures and whether the scenario passed.
pub struct RunSummary<'a> {
    /// The name of the scenario, or of its file.
    pub name: &'a str,
    /// The scenario that was run.
    pub scenario: &'a Scenario,
    /// One outcome for each seed.
    pub outcomes: Vec<RunOutcome>,
}

impl<'a> RunSummary<'a> {
    /// Runs a scenario with `seeds` seeds, beginning with `from`, on all cores. `shows` enables a progress bar on
    /// standard error.
    pub fn of_seeds(name: &'a str, scenario: &'a Scenario, from: u64, seeds: u64, shows: bool) -> Self {
        let bar = sweep::progress(seeds, shows);
        let seeds: Vec<u64> = (0..seeds).map(|index| from.wrapping_add(index)).collect();
        let run = |seed| run(scenario, seed, RunOptions::default());
        Self { name, scenario, outcomes: seeds.into_par_iter().progress_with(bar).map(run).collect() }
    }

    /// Whether the outcomes are acceptable. If the scenario is known to fail, they always are.
    pub fn is_acceptable(&self) -> bool {
        self.scenario.known_to_fail.is_some() || self.failed() == 0
    }

    /// The metrics, one on each line: the values of a single run, or the means over several.
    pub fn metrics(&self) -> String {
        if let [only] = &self.outcomes[..] {
            let nodes = self.scenario.topology.nodes;
            let head = format!("{}: seed {}, {nodes} nodes, hash {}\n", self.name, only.seed, only.hash);
            let lines = only.figures.iter().map(|(figure, value)| format!("  {figure:<28} {value:>14.3}\n"));
            return head + &lines.collect::<String>();
        }
        let names: BTreeSet<&String> = self.outcomes.iter().flat_map(|outcome| outcome.figures.keys()).collect();
        let line = |figure: &String| {
            let values: Vec<f64> = self.outcomes.iter().filter_map(|o| o.figures.get(figure).copied()).collect();
            let mean = sweep::mean(&values);
            let interval = if mean.seeds > 1 { format!("{:.3}", mean.ci95) } else { "-".to_owned() };
            let least = values.iter().copied().fold(f64::MAX, f64::min);
            let most = values.iter().copied().fold(f64::MIN, f64::max);
            format!(
                "  {figure:<28} {:>14.3} ±{interval}, from {least:.3} to {most:.3} ({} seeds)\n",
                mean.mean, mean.seeds
            )
        };
        names.into_iter().map(line).collect()
    }

    /// The outcomes in words: what happened, how soon it was known, what went wrong, and which checks held.
    pub fn answer(&self) -> String {
        Answer::new(self.scenario, &self.outcomes).to_string()
    }

    fn failed(&self) -> usize {
        self.outcomes.iter().filter(|outcome| !outcome.is_pass()).count()
    }
}

impl fmt::Display for RunSummary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for outcome in &self.outcomes {
            for failure in &outcome.failures {
                writeln!(f, "  FAILED seed {}: {failure}", outcome.seed)?;
            }
        }
        let harmless: f64 = self.outcomes.iter().filter_map(|run| run.figures.get("faults_without_effect")).sum();
        if harmless > 0.0 {
            writeln!(f, "  note: {harmless} of the faults had no effect: they met no packet, timer or start")?;
        }
        let name = self.name;
        let failed = self.failed();
        let all = self.outcomes.len();
        match (&self.scenario.known_to_fail, failed) {
            (None, 0) => writeln!(f, "pass {name}: {all} of {all} seeds held"),
            (None, _) => writeln!(f, "FAIL {name}: {failed} of {all} seeds did not hold"),
            (Some(why), 0) => {
                writeln!(f, "pass {name}: it held, although known_to_fail is set ({why}): is that out of date?")
            }
            (Some(why), _) => writeln!(f, "pass {name}: {failed} of {all} seeds failed, as expected: {why}"),
        }
    }
}
