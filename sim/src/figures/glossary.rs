//! What each metric of a run means, in words and units.

use std::collections::BTreeMap;

use crate::figures::fault_figures::{FaultFigure, FaultNumber};
use crate::scenario::units::{Share, Span};
use tidings_core::spelling::nearest_within;

/// A metric in words.
#[derive(Clone, Debug)]
pub struct MetricMeaning {
    /// A few words that name the metric, with its statistic if it has one.
    pub title: String,
    /// What is measured. All statistics of one measurement have the same explanation.
    pub explanation: &'static str,
}

/// One line for each measurement: the name without statistic and `_ms`, the title, and the explanation.
const GLOSSARY: &str = include_str!("glossary.txt");

/// How the values of a measurement are summed up.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Statistic {
    /// With 1, the maximum.
    Quantile(f64),
    Min,
    Mean,
}

const STATISTICS: [(&str, &str, Statistic); 7] = [
    ("_p50", "median", Statistic::Quantile(0.5)),
    ("_p95", "95th percentile", Statistic::Quantile(0.95)),
    ("_p99", "99th percentile", Statistic::Quantile(0.99)),
    ("_p99.9", "99.9th percentile", Statistic::Quantile(0.999)),
    ("_max", "maximum", Statistic::Quantile(1.0)),
    ("_min", "minimum", Statistic::Min),
    ("_mean", "mean", Statistic::Mean),
];

/// The endings of the metrics of each measurement. Any other measurement has one metric, of its own name.
const ENDINGS: [(&[&str], &str); 12] = [
    (
        &["_p50_ms", "_p99_ms", "_p99.9_ms", "_max_ms"],
        "arrival arrival_everywhere canary_off canary_told canary_took detect_first drain \
         held_cleared_after held_marked_after message_arrival query returned_after",
    ),
    (&["_p50_ms", "_p99_ms", "_p99.9_ms", "_max_ms", "_mean_ms"], "detect_last"),
    (&["_p50_ms", "_p95_ms", "_p99_ms", "_p99.9_ms", "_max_ms"], "detect_median"),
    (
        &["_ms"],
        "avoided_all avoided_last cut_noticed ejected_last fault1_healed fault1_noticed_first fault1_noticed_last \
         heal joined settled",
    ),
    (&["_max_ms"], "cut_avoided_after two_minds"),
    (&["_max"], "ghosts state_changes_per_min"),
    (&["_min"], "faulty_marked_share"),
    (
        &["_min", "_max"],
        "failover_place imports_fresh imports_stale read_healthy read_healthy_after read_stale read_stale_after",
    ),
    (&["_p95"], "told_in_moments"),
    (&["_p50", "_p99"], "canary_told_to_took"),
    (
        &["_mean"],
        "bytes_in_worst_s packets_at_end packets_in_worst_s running_bytes_per_s running_packets_per_s streams_per_min",
    ),
    (&["_mean", "_p99", "_max"], "bytes_per_s packets_per_s"),
];

/// The names of all metrics that a run can record. Those of `fault1` stand for the metrics of each fault.
pub fn metrics() -> impl Iterator<Item = String> {
    GLOSSARY.lines().filter_map(|line| line.split(" | ").next()).flat_map(|stem| {
        let listed = ENDINGS.iter().find(|(_, stems)| stems.split(' ').any(|listed| listed == stem));
        listed.map_or(&[""][..], |(endings, _)| endings).iter().map(move |ending| format!("{stem}{ending}"))
    })
}

/// The measurement and the statistic of a metric: `detect_last` and the median for `detect_last_p50_ms`.
pub(crate) fn split(metric: &str) -> (&str, Option<Statistic>) {
    let name = metric.trim_end_matches("_ms").trim_end_matches("_s");
    let split =
        STATISTICS.iter().find_map(|(suffix, _, statistic)| Some((name.strip_suffix(suffix)?, Some(*statistic))));
    split.unwrap_or((name, None))
}

/// Whether a metric says how often something happened in a run.
pub(crate) fn is_count(metric: &str) -> bool {
    split(metric) == (metric, None) && !metric.contains("_share")
}

pub(crate) fn is_metric(name: &str) -> bool {
    FaultFigure::parse(name).is_some() || metrics().any(|known| known == name)
}

/// Checks that a run can record a metric of this name. The error suggests a similar one.
pub(crate) fn check_name(metric: &str) -> Result<(), String> {
    if is_metric(metric) {
        return Ok(());
    }
    let known: Vec<String> = metrics().collect();
    // A name without its unit is meant too.
    let edits_max = (metric.len() / 3).max("_ms".len());
    match nearest_within(edits_max, metric, known.iter().map(String::as_str)) {
        Some(meant) => Err(format!("no figure {metric:?}; did you mean {meant}?")),
        None => Err(format!("no figure {metric:?}; `tidings-sim run` prints the figures, such as heal_ms")),
    }
}

/// The value of a text such as `2s` or `5%` in the unit of the metric.
pub(crate) fn value_of(metric: &str, text: &str) -> Result<f64, String> {
    let nanos = || text.parse::<Span>().map(|span| span.0.as_nanos() as f64);
    let value = match metric {
        _ if metric.ends_with("_ms") => nanos().map(|nanos| nanos / 1e6),
        _ if metric.ends_with("_s") => nanos().map(|nanos| nanos / 1e9),
        _ if metric.contains("_share") => text.parse::<Share>().map(|share| share.0),
        _ => return Err(format!("{metric} takes a number without quotes or a unit, not {text:?}")),
    };
    value.map_err(|error| error.to_string())
}

/// The meaning of a metric such as `detect_last_p50_ms`. `None` if `glossary.txt` has no line for the metric.
pub fn meaning(metric: &str) -> Option<MetricMeaning> {
    let Some((fault, figure)) = FaultFigure::parse(metric) else { return listed_meaning(metric) };
    let listed = listed_meaning(&figure.name(FaultNumber::FIRST))?;
    Some(MetricMeaning { title: format!("Fault {fault}: {}", listed.title), ..listed })
}

fn listed_meaning(metric: &str) -> Option<MetricMeaning> {
    let name = metric.trim_end_matches("_ms");
    let split =
        STATISTICS.iter().find_map(|(suffix, words, _)| Some((name.strip_suffix(suffix)?, format!(" ({words})"))));
    let (stem, statistic) = split.unwrap_or((name, String::new()));
    let line = GLOSSARY.lines().find_map(|line| line.strip_prefix(stem)?.strip_prefix(" | "))?;
    let (title, explanation) = line.split_once(" | ")?;
    Some(MetricMeaning { title: format!("{title}{statistic}"), explanation })
}

/// Says which members were in no other view, by the figures of a run. `None` if there were none.
pub(crate) fn unlisted_members(figures: &BTreeMap<String, f64>) -> Option<String> {
    let [count, host, longest] = ["members_unlisted", "unlisted_host", "unlisted_max_s"].map(|name| figures.get(name));
    let count = count?;
    let host = host?;
    let longest = with_unit("_s", *longest?);
    Some(format!("Members that ran, but were in no other view: {count}. The longest was host {host}, for {longest}."))
}

/// A value of a metric, rounded, with the unit that follows from the name of the metric.
pub fn with_unit(metric: &str, value: f64) -> String {
    let (value, unit) = match metric {
        _ if metric.ends_with("_ms") && value >= 1e3 => (value / 1e3, " s"),
        _ if metric.ends_with("_ms") => (value, " ms"),
        _ if metric.ends_with("_node_s") => (value, " member-seconds"),
        _ if metric.ends_with("_s") => (value, " s"),
        _ if metric.starts_with("bytes_") => (value, " bytes/s"),
        _ if metric.starts_with("packets_") => (value, " packets/s"),
        _ if metric.contains("_share") => (value * 100.0, " %"),
        _ => (value, ""),
    };
    let decimals = if value.fract() == 0.0 { 0 } else { (2.0 - value.log10().floor()).clamp(0.0, 4.0) as usize };
    format!("{value:.decimals$}{unit}")
}
