//! The outcomes of a scenario over one or more seeds, as text for people.

use std::fmt;

use indicatif::ParallelProgressIterator;
use rayon::prelude::*;

use super::answer::Answer;
use super::{RunOptions, RunOutcome, run};
use crate::figures::pooled::{PooledFigure, pool};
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

    /// The metrics, one on each line: the values of a single run, or the figures of several.
    pub fn metrics(&self) -> String {
        let figures = pool(&Vec::from_iter(&self.outcomes));
        let number = |value: f64| format!("{value:.*}", if value > 0.0 && value < 0.1 { 5 } else { 3 });
        if let [only] = &self.outcomes[..] {
            let nodes = self.scenario.topology.nodes;
            let head = format!("{}: seed {}, {nodes} nodes, hash {}\n", self.name, only.seed, only.hash);
            let lines = only.figures.iter().map(|(name, value)| {
                let is_partial = |figure: &&PooledFigure| figure.unnoticed.is_some() || name.ends_with("_hour");
                let caveat = figures.get(name).filter(is_partial).map(|figure| figure.caveat(number));
                format!("  {name:<28} {:>14}{}\n", number(*value), caveat.unwrap_or_default())
            });
            return head + &lines.collect::<String>();
        }
        let line = |(name, figure): (&String, &PooledFigure)| {
            let values = || self.outcomes.iter().filter_map(|run| run.figures.get(name).copied());
            let basis = match (figure.events, values().reduce(f64::min).zip(values().reduce(f64::max))) {
                (Some(events), _) => format!(" among {events} events"),
                (None, Some((least, most))) => format!(" from {} to {}", number(least), number(most)),
                (None, None) => String::new(),
            };
            let value = figure.value().map_or_else(|| "never".to_owned(), number);
            format!("  {name:<28} {value:>14}{}{basis} ({} seeds)\n", figure.caveat(number), figure.seeds)
        };
        figures.iter().map(line).collect()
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
