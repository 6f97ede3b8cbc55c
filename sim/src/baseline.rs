//! The baseline: medians of the library's times and traffic over fixed seeds, and their comparison with stored ones.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use rayon::prelude::*;

use crate::figures::statistics::{quantile, sorted};
use crate::run::RunSummary;
use crate::scenario::Scenario;

/// The file of the stored medians, from the root of the repository.
pub const BASELINE_FILE: &str = "sim/baseline.txt";

/// Two medians differ if one exceeds the other by more than this share. It lies between the change that other seeds
/// cause, and a change by a third.
const TOLERANCE: f64 = 0.2;

/// Medians by scenario and figure. `Display` writes the text of the file.
#[derive(Default, Debug)]
pub struct Baseline(BTreeMap<(String, String), f64>);

impl Baseline {
    /// Runs each scenario that has the key `baseline`, on all cores. The seeds begin with `first_seed`.
    ///
    /// # Errors
    /// If a run fails a check, or half of the runs lack a figure.
    pub fn measure(scenarios: &[(&str, Scenario)], first_seed: u64) -> Result<Self, String> {
        let each = scenarios.par_iter().with_max_len(1).map(|(name, scenario)| medians(name, scenario, first_seed));
        let all: Vec<Self> = each.collect::<Result<_, _>>()?;
        Ok(Self(all.into_iter().flat_map(|one| one.0).collect()))
    }

    /// Reads the text of the file.
    ///
    /// # Errors
    /// If a line is not a scenario, a figure and a number.
    pub fn parse(text: &str) -> Result<Self, String> {
        let row = |line: &str| {
            let [scenario, figure, median] = line.split_whitespace().collect::<Vec<_>>().try_into().ok()?;
            let median = median.parse().ok().filter(|median: &f64| median.is_finite())?;
            Some(((scenario.to_owned(), figure.to_owned()), median))
        };
        let wrong = |line| format!("{BASELINE_FILE}: a line must have a scenario, a figure and a number, not {line:?}");
        let lines = text.lines().filter(|line| !line.starts_with('#'));
        lines.map(|line| row(line).ok_or_else(|| wrong(line))).collect::<Result<_, _>>().map(Self)
    }

    /// Whether it has no figure.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Keeps the medians whose scenario and figure are wanted.
    pub fn retain(&mut self, is_wanted: impl Fn(&str, &str) -> bool) {
        self.0.retain(|(scenario, figure), _| is_wanted(scenario, figure));
    }

    /// Describes each figure that differs from the `stored` one, or that only one of the two has.
    pub fn differences(&self, stored: &Self) -> Vec<String> {
        let keys: BTreeSet<_> = self.0.keys().chain(stored.0.keys()).collect();
        let difference = |key @ (scenario, figure): &(String, String)| {
            let what = match (self.0.get(key), stored.0.get(key)) {
                (Some(new), Some(old)) if new.max(*old) <= new.min(*old) * (1.0 + TOLERANCE) => return None,
                (Some(new), Some(old)) => format!("is {new}, not {old} ({:+.0} %)", (new / old - 1.0) * 100.0),
                (Some(_), None) => "is not in the baseline".to_owned(),
                (None, _) => "is no longer measured".to_owned(),
            };
            Some(format!("{scenario}: {figure} {what}"))
        };
        keys.into_iter().filter_map(difference).collect()
    }
}

impl fmt::Display for Baseline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "# Medians of fixed seeds. Generated: cargo sim baseline --write")?;
        for ((scenario, figure), median) in &self.0 {
            writeln!(f, "{scenario:<28} {figure:<26} {median}")?;
        }
        Ok(())
    }
}

fn medians(name: &str, scenario: &Scenario, first_seed: u64) -> Result<Baseline, String> {
    let mut baseline = Baseline::default();
    let Some(guarded) = &scenario.baseline else { return Ok(baseline) };
    let runs = RunSummary::of_seeds(name, scenario, first_seed, guarded.seeds.get().into(), false).outcomes;
    if let Some(run) = runs.iter().find(|run| !run.is_pass()) {
        return Err(format!("{name} with seed {}: {}", run.seed, run.failures[0]));
    }
    for figure in &guarded.figures {
        let values = sorted(runs.iter().filter_map(|run| run.figures.get(figure).copied()));
        if values.len() * 2 <= runs.len() {
            return Err(format!("{name}: only {} of {} runs have measured {figure}", values.len(), runs.len()));
        }
        // Three digits, so that a diff of the file is easy to read.
        let median = format!("{:.2e}", quantile(&values, 0.5)).parse().expect("a float reads its own text");
        baseline.0.insert((name.to_owned(), figure.clone()), median);
    }
    Ok(baseline)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_differs_beyond_the_tolerance_in_both_directions() {
        let stored = Baseline::parse("quiet heal_ms 100").expect("it is valid");
        let differences = |text| Baseline::parse(text).expect("it is valid").differences(&stored);
        assert!(differences("quiet heal_ms 119").is_empty() && differences("quiet heal_ms 84").is_empty());
        assert_eq!(differences("quiet heal_ms 121"), ["quiet: heal_ms is 121, not 100 (+21 %)"]);
        assert_eq!(differences("quiet heal_ms 83"), ["quiet: heal_ms is 83, not 100 (-17 %)"]);
        assert_eq!(differences("liar heal_ms 100").len(), 2, "one is new, and one is gone");
        assert!(Baseline::parse("quiet heal_ms").is_err() && Baseline::parse("quiet heal_ms nan").is_err());
    }
}
