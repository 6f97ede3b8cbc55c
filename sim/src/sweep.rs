//! Sweeps: runs a scenario with every combination of several settings, and summarizes each combination over many seeds.

use std::collections::{BTreeMap, BTreeSet};

use indicatif::{ParallelProgressIterator, ProgressBar, ProgressStyle};
use rayon::prelude::*;
use serde::{Deserialize, Serialize};
use tidings_core::{grammar, settings};

use crate::figures::fault_figures::{FaultFigure, FaultNumber};
use crate::figures::pooled::{PooledFigure, pool};
use crate::run::{RunOptions, RunOutcome, run, story};
use crate::scenario::settings::DERIVING;
use crate::scenario::{Scenario, ScenarioError, document};

/// Maximum number of combinations in one sweep. More would run for days.
pub const POINTS_MAX: usize = 10_000;

/// Maximum number of runs of one command: its seeds, times its combinations. Their results stay in memory.
pub const RUNS_MAX: u64 = 200_000;

/// Fields at the top level of a scenario file. Any other name without a dot is a setting of the protocol.
const TOP_LEVEL: &[&str] = &["mode", "lasts", "known_to_fail"];

/// The metrics that the table shows, if they were measured. CSV and JSON contain all metrics.
pub const SHOWN: &[&str] = &[
    "ejections_per_hour",
    "ejections_at_start",
    "detect_first_p50_ms",
    "detect_first_p99_ms",
    "detect_last_p50_ms",
    "detect_last_p99_ms",
    "false_downs_per_node_hour",
    "arrival_p50_ms",
    "arrival_p99_ms",
    "sends_per_change",
    "packets_per_s_mean",
    "bytes_per_s_mean",
    "bytes_per_s_p99",
    "bytes_per_s_max",
    "heal_ms",
    "wrong_view_node_s",
];

/// A setting, and the values to try for it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Axis {
    /// A setting of the protocol, such as `probe_interval`, or a field of the scenario, such as `topology.nodes`.
    pub name: String,
    /// The values as in a scenario file, but text without quotes.
    pub values: Vec<String>,
}

/// The results for one combination of settings.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SweepResult {
    /// The version of the format. Releases before 0.2.0 wrote none, and neither the next three fields.
    #[serde(default)]
    pub(crate) format: u32,
    /// The name of the scenario, or of its file.
    #[serde(default)]
    pub(crate) scenario: String,
    /// The first steps of its timeline, each in a few words.
    #[serde(default)]
    pub(crate) steps: Vec<String>,
    /// The first and the last seed.
    #[serde(default)]
    pub(crate) seeds: Option<(u64, u64)>,
    /// The settings and their values, in the order of the axes.
    pub point: Vec<(String, String)>,
    /// The metrics by name.
    pub figures: BTreeMap<String, PooledFigure>,
    /// The seeds that failed, each with its first failure.
    #[serde(default)]
    pub failures: Vec<(u64, String)>,
}

impl std::str::FromStr for Axis {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let form = || format!("{text:?} is not a setting with values: write probe_interval=0.5s,1s,2s");
        let (name, values) = text.split_once('=').ok_or_else(form)?;
        let values: Vec<String> = grammar::split_list(values).map(str::to_owned).collect();
        if name.trim().is_empty() || values.is_empty() {
            return Err(form());
        }
        Ok(Self { name: name.trim().to_owned(), values })
    }
}

/// Every combination of the axes' values.
fn points(axes: &[Axis]) -> Vec<Vec<(String, String)>> {
    axes.iter().fold(vec![Vec::new()], |points, axis| {
        let with = |point: &Vec<(String, String)>, value: &String| {
            let mut point = point.clone();
            point.push((axis.name.clone(), value.clone()));
            point
        };
        points.iter().flat_map(|point| axis.values.iter().map(move |value| with(point, value))).collect()
    })
}

/// The scenario file `text` with these settings changed. `origin` names the file in errors.
///
/// # Errors
/// If a setting does not exist or has an invalid value, or if the scenario itself is invalid.
pub fn at_point(text: &str, origin: &str, point: &[(String, String)]) -> Result<Scenario, ScenarioError> {
    let wrong = |what| ScenarioError { origin: origin.to_owned(), line: 0, what };
    let changes = point.iter().map(|(name, value)| Ok((path(name).map_err(wrong)?, value.as_str())));
    let changes: Vec<(String, &str)> = changes.collect::<Result<_, _>>()?;
    document::read(text, origin, &changes).map_err(|mut error| {
        if !point.is_empty() {
            error.what = format!("{} (with {})", error.what, in_words(point));
        }
        error
    })
}

/// A combination of settings as the command line gives it, such as `probe_interval=1s, topology.nodes=20`.
pub fn in_words(point: &[(String, String)]) -> String {
    point.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(", ")
}

/// Whether a name of `--set` or `--grid` is not a setting of the protocol.
pub(crate) fn is_field_of_scenario(name: &str) -> bool {
    path(name).is_ok_and(|path| !path.starts_with("tuning."))
}

/// The path of a setting in a scenario file, such as `tuning.probe_interval`.
fn path(name: &str) -> Result<String, String> {
    if name.contains('.') || TOP_LEVEL.contains(&name) {
        return Ok(name.to_owned());
    }
    if DERIVING.contains(&name) || settings::old_names::is_old(name) {
        return Ok(format!("tuning.{name}"));
    }
    let knob = settings::setting(name).map_err(|error| match settings::suggestion(name) {
        Some(_) => error.to_string(),
        None => format!("{error}; a field of the scenario needs its path, such as topology.nodes"),
    })?;
    Ok(format!("tuning.{}", knob.name))
}

/// Checks the size of a sweep before its combinations are built.
fn check_size(axes: &[Axis], seeds: u64) -> Result<(), String> {
    let mut names = BTreeSet::new();
    if let Some(twice) = axes.iter().find(|axis| !names.insert(axis.name.trim_start_matches("tuning."))) {
        return Err(format!("{} is in the grid twice: give all its values at once", twice.name));
    }
    let points: f64 = axes.iter().map(|axis| axis.values.len() as f64).product();
    if points > POINTS_MAX as f64 {
        return Err(format!("the grid has {points} combinations, the limit is {POINTS_MAX}"));
    }
    if points * seeds as f64 > RUNS_MAX as f64 {
        return Err(format!("{points} combinations with {seeds} seeds each exceed the limit of {RUNS_MAX} runs"));
    }
    Ok(())
}

/// Runs every combination of settings with `seeds` seeds, beginning with `from`, on all cores. `shows` enables a
/// progress bar on standard error.
///
/// # Errors
/// If a combination is not a valid scenario, or if there are too many combinations or runs.
pub fn sweep(
    text: &str,
    origin: &str,
    axes: &[Axis],
    from: u64,
    seeds: u64,
    shows: bool,
) -> Result<Vec<SweepResult>, ScenarioError> {
    check_size(axes, seeds).map_err(|what| ScenarioError { origin: origin.to_owned(), line: 0, what })?;
    let points = points(axes);
    let scenarios =
        points.iter().map(|point| at_point(text, origin, point)).collect::<Result<Vec<Scenario>, ScenarioError>>()?;
    let jobs: Vec<(usize, u64)> =
        (0..points.len()).flat_map(|point| (0..seeds).map(move |index| (point, from.wrapping_add(index)))).collect();
    let bar = progress(jobs.len() as u64, shows);
    let run = |(point, seed): (usize, u64)| run(&scenarios[point], seed, RunOptions::default());
    let outcomes: Vec<RunOutcome> = jobs.into_par_iter().progress_with(bar).map(run).collect();
    let rows = points.into_iter().zip(&scenarios).zip(outcomes.chunks(seeds.max(1) as usize));
    Ok(rows.map(|((point, scenario), outcomes)| SweepResult::new(origin, scenario, point, outcomes)).collect())
}

/// A progress bar for `len` runs on standard error, or a hidden one if `shows` is false.
pub fn progress(len: u64, shows: bool) -> ProgressBar {
    if !shows {
        return ProgressBar::hidden();
    }
    let style = ProgressStyle::with_template("{bar:40} {pos}/{len} runs, {elapsed} so far, {eta} to go");
    ProgressBar::new(len).with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
}

/// The rows as a text table. A second table has the figures of each fault.
pub fn table(rows: &[SweepResult]) -> String {
    let Some(first) = rows.first() else { return String::new() };
    let shown: Vec<&str> =
        SHOWN.iter().copied().filter(|name| rows.iter().any(|row| row.figures.contains_key(*name))).collect();
    let mut lines = vec![
        first
            .point
            .iter()
            .map(|(name, _)| name.clone())
            .chain(shown.iter().map(|name| (*name).to_owned()))
            .chain(["failed".to_owned()])
            .collect::<Vec<_>>(),
    ];
    for row in rows {
        let figure = |name: &&str| {
            row.figures.get(*name).map_or_else(|| "-".to_owned(), |figure| figure.text(|value| number(name, value)))
        };
        let cells = row.point.iter().map(|(_, value)| value.clone()).chain(shown.iter().map(figure));
        lines.push(cells.chain([row.failures.len().to_string()]).collect());
    }
    let faults = fault_table(rows);
    if faults.is_empty() { aligned(&lines) } else { format!("{}\n{}", aligned(&lines), aligned(&faults)) }
}

/// A small rate must not look like zero.
fn number(name: &str, value: f64) -> String {
    if value > 0.0 && value < 1.0 && !name.ends_with("_ms") { format!("{value:.3}") } else { format!("{value:.1}") }
}

/// The heads of the columns, and a line for each fault and combination. Empty if no fault has figures.
pub(crate) fn fault_table(rows: &[SweepResult]) -> Vec<Vec<String>> {
    let faults = FaultNumber::all_in(rows.iter().flat_map(|row| row.figures.keys()));
    if faults.is_empty() {
        return Vec::new();
    }
    let axes = rows[0].point.iter().map(|(name, _)| name.as_str());
    let heads = axes.chain(["fault"]).chain(FaultFigure::ALL.map(FaultFigure::head));
    let mut lines = vec![heads.map(str::to_owned).collect()];
    for fault in faults {
        lines.extend(rows.iter().map(|row| {
            let values = row.point.iter().map(|(_, value)| value.clone());
            let cells = FaultFigure::ALL.map(|figure| row.cell(&figure.name(fault)));
            let step = row.steps.get(fault.step_index()).map_or_default(|step| format!(": {step}"));
            values.chain([format!("{fault}{step}")]).chain(cells).collect()
        }));
    }
    lines
}

impl SweepResult {
    pub(crate) const FORMAT: u32 = 2;

    fn new(name: &str, scenario: &Scenario, point: Vec<(String, String)>, outcomes: &[RunOutcome]) -> Self {
        let steps = scenario.timeline.iter().take(story::TOLD_STEPS).map(|step| story::fault_name(step.get_ref()));
        let failures = outcomes.iter().filter_map(|outcome| Some((outcome.seed, outcome.failures.first()?.clone())));
        Self {
            format: Self::FORMAT,
            scenario: name.to_owned(),
            steps: steps.collect(),
            seeds: outcomes.first().zip(outcomes.last()).map(|(first, last)| (first.seed, last.seed)),
            point,
            figures: pool(&Vec::from_iter(outcomes)),
            failures: failures.collect(),
        }
    }

    /// The number of runs.
    pub(crate) fn runs(&self) -> usize {
        self.figures.values().map(|figure| figure.seeds).fold(self.failures.len(), usize::max)
    }

    /// A figure with its unit, and with what it leaves open.
    pub(crate) fn cell(&self, name: &str) -> String {
        self.figures.get(name).map_or_else(|| "-".to_owned(), |figure| figure.text_with_unit(name, self.runs()))
    }
}

fn aligned(lines: &[Vec<String>]) -> String {
    let widths: Vec<usize> = (0..lines[0].len())
        .map(|column| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0))
        .collect();
    let line = |cells: &Vec<String>| {
        let cells: Vec<String> =
            cells.iter().zip(&widths).map(|(cell, width)| format!("{cell:>width$}", width = *width)).collect();
        cells.join("  ") + "\n"
    };
    lines.iter().map(line).collect()
}

/// The columns of CSV for each metric, by what they add to its name. The last two exist only if a row has a value.
const CSV_COLUMNS: [(&str, CsvCell); 4] = [
    ("", PooledFigure::value),
    ("_ci95", |figure| figure.ci95),
    ("_below", |figure| figure.below),
    ("_unnoticed", |figure| figure.unnoticed.map(|count| count as f64)),
];

type CsvCell = fn(&PooledFigure) -> Option<f64>;

/// Writes the rows as CSV: one column for each axis, then those of the metrics, and the number of failed runs.
///
/// # Errors
/// If writing fails.
pub fn csv(rows: &[SweepResult], sink: impl std::io::Write) -> Result<(), csv::Error> {
    let mut writer = csv::Writer::from_writer(sink);
    let names: BTreeSet<&String> = rows.iter().flat_map(|row| row.figures.keys()).collect();
    let axes = rows.first().map(|row| row.point.iter().map(|(name, _)| name.clone()).collect()).unwrap_or_default();
    let mut head: Vec<String> = axes;
    let mut columns: Vec<_> = names.iter().flat_map(|name| CSV_COLUMNS.map(|column| (*name, column))).collect();
    let cell = |row: &SweepResult, (name, (_, of)): &(&String, (&str, CsvCell))| of(row.figures.get(*name)?);
    columns.retain(|column| matches!(column.1.0, "" | "_ci95") || rows.iter().any(|row| cell(row, column).is_some()));
    head.extend(columns.iter().map(|(name, (ending, _))| format!("{name}{ending}")));
    head.push("failed".to_owned());
    writer.write_record(&head)?;
    for row in rows {
        let mut cells: Vec<String> = row.point.iter().map(|(_, value)| value.clone()).collect();
        cells.extend(columns.iter().map(|column| cell(row, column).map(|value| value.to_string()).unwrap_or_default()));
        cells.push(row.failures.len().to_string());
        writer.write_record(&cells)?;
    }
    writer.flush()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "lasts = \"3s\"\n[topology]\nnodes = 5\n[workload]\nchanges_per_s = 1.0\n";

    fn axis(text: &str) -> Axis {
        text.parse().expect("well formed")
    }

    #[test]
    fn every_combination_is_a_point_and_its_settings_arrive() {
        let axes = [axis("topology.nodes=5,7"), axis("probe_interval=0.5s,1s"), axis("probe_attempts=4")];
        let points = points(&axes);
        assert_eq!(points.len(), 4);
        let scenario = at_point(TEXT, "x", &points[2]).expect("well formed");
        assert_eq!(scenario.topology.nodes, 7);
        let watch = scenario.tuning.tuning().detector;
        assert_eq!((watch.probe_interval, watch.probe_attempts), (std::time::Duration::from_millis(500), 4));
    }

    #[test]
    fn a_setting_that_does_not_exist_is_named() {
        let error = |name: &str| {
            at_point(TEXT, "x", &[(name.to_owned(), "3".to_owned())]).expect_err("no such setting").to_string()
        };
        assert!(error("tuning.colour").contains("colour"));
        for heartbeat in ["heartbeat", "ping_interval", "tuning.heartbeat_interval"] {
            assert!(error(heartbeat).contains("did you mean probe_interval?"), "{}", error(heartbeat));
        }
        assert!(error("nodes").contains("topology.nodes"));
        assert!("nodes".parse::<Axis>().is_err());
    }

    #[test]
    fn a_row_has_means_over_seeds_and_prints_as_table_and_csv() {
        let rows = sweep(TEXT, "x", &[axis("topology.nodes=5,6")], 1, 3, false).expect("well formed");
        assert_eq!(rows.len(), 2);
        assert_eq!(rows[0].figures["packets_per_s_mean"].seeds, 3);
        assert!(rows.iter().all(|row| row.failures.is_empty()), "{:?}", rows[0].failures);
        assert!(table(&rows).lines().count() == 3);
        let mut bytes = Vec::new();
        csv(&rows, &mut bytes).expect("a vector takes all");
        assert!(String::from_utf8_lossy(&bytes).starts_with("topology.nodes,"));
    }
}
