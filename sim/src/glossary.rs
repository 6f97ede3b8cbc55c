//! What each metric of a run means, in words and units.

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

const STATISTICS: [(&str, &str); 7] = [
    ("_p50", "median"),
    ("_p95", "95th percentile"),
    ("_p99", "99th percentile"),
    ("_p99.9", "99.9th percentile"),
    ("_max", "maximum"),
    ("_min", "minimum"),
    ("_mean", "mean"),
];

/// The meaning of a metric such as `detect_last_p50_ms`. `None` if `glossary.txt` has no line for the metric.
pub fn meaning(metric: &str) -> Option<MetricMeaning> {
    let name = metric.trim_end_matches("_ms");
    let split = STATISTICS.iter().find_map(|(suffix, words)| Some((name.strip_suffix(suffix)?, format!(" ({words})"))));
    let (stem, statistic) = split.unwrap_or((name, String::new()));
    let line = GLOSSARY.lines().find_map(|line| line.strip_prefix(stem)?.strip_prefix(" | "))?;
    let (title, explanation) = line.split_once(" | ")?;
    Some(MetricMeaning { title: format!("{title}{statistic}"), explanation })
}

/// A value of a metric, rounded, with the unit that follows from the name of the metric.
pub fn with_unit(metric: &str, value: f64) -> String {
    let (value, unit) = match metric {
        _ if metric.ends_with("_ms") && value >= 1e3 => (value / 1e3, " s"),
        _ if metric.ends_with("_ms") => (value, " ms"),
        _ if metric.ends_with("_s") => (value, " s"),
        _ if metric.starts_with("bytes_") => (value, " bytes/s"),
        _ if metric.starts_with("packets_") => (value, " packets/s"),
        _ if metric.contains("_share") => (value * 100.0, " %"),
        _ => (value, ""),
    };
    let decimals = if value.fract() == 0.0 { 0 } else { (2.0 - value.log10().floor()).clamp(0.0, 4.0) as usize };
    format!("{value:.decimals$}{unit}")
}
