//! Compares experiments with real members and the same experiments in the simulator. The result is a table with the
//! medians of both, and their ratios.

use std::fmt;
use std::path::PathBuf;

use crate::experiment::report::{ExperimentResults, MeasurementSummary};
use crate::text_file;

/// Smallest ratio of the simulated to the real median at which the two count as alike.
pub const RATIO_MIN: f64 = 0.7;
/// Largest ratio of the simulated to the real median at which the two count as alike.
pub const RATIO_MAX: f64 = 1.4;

/// Fewer values give no median that is worth comparing.
const SAMPLES_MIN: usize = 3;

/// The measurements to compare. Each entry has the name of the experiment, the name of the measurement with real
/// processes, and the name of the same measurement in the simulator.
const PAIRS: &[(&str, &str, &str)] = &[
    ("join", "the last view is complete", "joined_ms"),
    ("change", "the last of the others tells it", "last_sees_ms"),
    ("crash", "killed: the last of the others tells it", "last_tells_ms"),
    ("leave", "the last of the others drops it", "dropped_ms"),
];

/// Reads files with results of experiments.
///
/// # Errors
/// The error names the first file that cannot be read, and says why.
pub fn read_results(paths: &[PathBuf]) -> Result<Vec<ExperimentResults>, String> {
    let read = |path: &PathBuf| -> Result<Vec<ExperimentResults>, String> {
        let wrong = |error: &dyn fmt::Display| format!("{}: {error}", path.display());
        let text = text_file::read(path)?;
        serde_json::from_str(&text).map_err(|error| wrong(&error))
    };
    Ok(paths.iter().map(read).collect::<Result<Vec<_>, _>>()?.concat())
}

/// The medians of one measurement with real and with simulated members.
#[derive(Clone, PartialEq, Debug)]
pub struct ComparedMedian {
    /// The name of the experiment.
    pub experiment: &'static str,
    /// The name of the measurement with real processes.
    pub figure: &'static str,
    /// Number of members, which is the same for the real and the simulated experiment.
    pub members: usize,
    /// The median with real processes, in milliseconds.
    pub real_ms: f64,
    /// The median in the simulator, in milliseconds.
    pub simulated_ms: f64,
}

/// The medians of real and simulated members, side by side. `Display` writes them as a table in Markdown.
#[derive(Clone, PartialEq, Debug)]
pub struct MedianComparison {
    /// The rows, ordered by experiment, then by number of members.
    pub rows: Vec<ComparedMedian>,
}

impl ComparedMedian {
    /// The simulated median divided by the real one.
    pub fn ratio(&self) -> f64 {
        self.simulated_ms / self.real_ms
    }

    /// Whether the ratio is close enough to 1, see [`RATIO_MIN`] and [`RATIO_MAX`].
    pub fn is_alike(&self) -> bool {
        (RATIO_MIN..=RATIO_MAX).contains(&self.ratio())
    }
}

impl MedianComparison {
    /// Pairs the results of the same experiment with the same number of members. Results without a counterpart are left
    /// out.
    ///
    /// # Errors
    /// If an experiment has two results with the same number of members or has failed, if a median is missing or
    /// rests on too few values, or if nothing can be compared.
    pub fn new(real: &[ExperimentResults], simulated: &[ExperimentResults]) -> Result<Self, String> {
        let mut rows = Vec::new();
        for &(experiment, figure, simulated_figure) in PAIRS {
            let mut of_all: Vec<&ExperimentResults> =
                real.iter().filter(|found| found.experiment == experiment).collect();
            of_all.sort_by_key(|found| found.members);
            for found in of_all {
                let members = found.members;
                let real_ms = only(real, experiment, members)?.map(|found| median(found, figure)).transpose()?;
                let other = only(simulated, experiment, members)?.map(|found| median(found, simulated_figure));
                let (Some(real_ms), Some(simulated_ms)) = (real_ms, other.transpose()?) else { continue };
                rows.push(ComparedMedian { experiment, figure, members, real_ms, simulated_ms });
            }
        }
        if rows.is_empty() {
            return Err("no experiment with the same number of members is in both".to_owned());
        }
        Ok(Self { rows })
    }

    /// Whether all ratios are close enough to 1.
    pub fn is_alike(&self) -> bool {
        self.rows.iter().all(ComparedMedian::is_alike)
    }
}

/// The result of an experiment with this number of members. It is an error if there are two such results.
fn only<'a>(
    all: &'a [ExperimentResults],
    experiment: &str,
    members: usize,
) -> Result<Option<&'a ExperimentResults>, String> {
    let mut found = all.iter().filter(|found| found.experiment == experiment && found.members == members);
    let first = found.next();
    match found.next() {
        None => Ok(first),
        Some(other) => Err(format!("{experiment} with {members} members was measured twice by {}", other.by)),
    }
}

fn median(found: &ExperimentResults, name: &str) -> Result<f64, String> {
    let what = format!("{} with {} members by {}", found.experiment, found.members, found.by);
    if !found.holds {
        return Err(format!("{what} has failed its own checks; repeat it"));
    }
    let figure = found.figures.iter().find(|figure| figure.name == name);
    if let Some(MeasurementSummary { samples, .. }) = figure.filter(|figure| figure.samples < SAMPLES_MIN) {
        return Err(format!("{what} has {samples} values of {name:?}; repeat it with at least {SAMPLES_MIN}"));
    }
    let is_sound = |median: &f64| median.is_finite() && *median > 0.0;
    figure
        .and_then(|MeasurementSummary { p50, .. }| *p50)
        .filter(is_sound)
        .ok_or_else(|| format!("{what}: no median of {name:?}"))
}

impl fmt::Display for MedianComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "| experiment | members | real | simulated | ratio |")?;
        write!(f, "|---|---:|---:|---:|---:|")?;
        for row in &self.rows {
            let ComparedMedian { experiment, figure, members, real_ms, simulated_ms } = row;
            let ratio = row.ratio();
            let mark = if row.is_alike() { "" } else { " (!)" };
            write!(
                f,
                "\n| {experiment}: {figure} | {members} | {real_ms:.1} ms | {simulated_ms:.1} ms | {ratio:.2}{mark} |"
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(experiment: &str, members: usize, name: &str, p50: Option<f64>) -> ExperimentResults {
        let figure =
            MeasurementSummary { name: name.to_owned(), unit: None, samples: 3, p50, p99: p50, max: p50, mean: p50 };
        ExperimentResults {
            experiment: experiment.to_owned(),
            members,
            by: "test".to_owned(),
            holds: true,
            figures: vec![figure],
        }
    }

    #[test]
    fn equal_experiments_are_paired_and_others_are_left_out() {
        let real = [
            found("leave", 50, "the last of the others drops it", Some(10.0)),
            found("leave", 20, "the last of the others drops it", Some(4.0)),
            found("leave", 30, "the last of the others drops it", Some(4.0)),
            found("idle", 20, "CPU", None),
        ];
        let simulated = [found("leave", 20, "dropped_ms", Some(5.0)), found("leave", 50, "dropped_ms", Some(20.0))];
        let comparison = MedianComparison::new(&real, &simulated).expect("two can be compared");
        assert_eq!(
            comparison.rows.iter().map(|row| (row.members, row.ratio())).collect::<Vec<_>>(),
            [(20, 1.25), (50, 2.0)]
        );
        assert!(!comparison.is_alike());
        let text = comparison.to_string();
        assert!(text.contains("| leave: the last of the others drops it | 20 | 4.0 ms | 5.0 ms | 1.25 |"), "{text}");
        assert!(text.ends_with("| 2.00 (!) |"), "{text}");
    }

    #[test]
    fn what_cannot_be_compared_is_an_error() {
        let real = |p50| [found("crash", 20, "killed: the last of the others tells it", p50)];
        let simulated = [found("crash", 20, "last_tells_ms", Some(5.0))];
        let wrong = |real: &[ExperimentResults], simulated: &[ExperimentResults]| {
            MedianComparison::new(real, simulated).expect_err("it makes no comparison")
        };
        assert!(wrong(&real(Some(1.0)), &[]).contains("no experiment"));
        let [mut failed] = real(Some(1.0));
        failed.figures[0].samples = 1;
        assert!(wrong(&[failed.clone()], &simulated).contains("at least 3"));
        assert!(wrong(&[ExperimentResults { holds: false, ..failed }], &simulated).contains("failed its own checks"));
        assert!(wrong(&real(None), &simulated).contains("no median"));
        assert!(wrong(&real(Some(0.0)), &simulated).contains("no median"));
        assert!(wrong(&[real(Some(1.0)), real(Some(2.0))].concat(), &simulated).contains("twice"));
    }
}
