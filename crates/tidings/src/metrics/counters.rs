//! Writes declared counters as metrics.

use tidings_core::declared_counter::{DeclaredCounter, LabeledFamily, ShownAs};

use super::text::{MetricFamily, MetricKind, MetricsPage};

const LIMITS_HIT: LabeledFamily = LabeledFamily::counters(
    "tidings_limits_hit",
    "limit",
    "Times that a limit was reached, so that something was dropped, refused or delayed.",
);

/// Where a counter stands on the page.
struct CounterSeries {
    family: MetricFamily,
    label: Option<(&'static str, &'static str)>,
    value: f64,
}

impl CounterSeries {
    fn new(counter: &DeclaredCounter, count: u64) -> Option<Self> {
        let labeled = |of: &LabeledFamily, value| (of.name, of.help, Some((of.label, value)), of.gauge_factor);
        let (name, help, label, gauge_factor) = match counter.shown {
            ShownAs::Counter => (counter.metric, counter.help, None, None),
            ShownAs::Gauge => (counter.metric, counter.help, None, Some(1.0)),
            ShownAs::Converted(name, factor) => (name, counter.help, None, Some(factor)),
            ShownAs::Series(family, value) => labeled(family, value),
            ShownAs::Limit(limit, _) => labeled(&LIMITS_HIT, limit),
            ShownAs::Hidden => return None,
        };
        let kind = if gauge_factor.is_some() { MetricKind::Gauge } else { MetricKind::Counter };
        // A product would show 700 ms as 0.7000000000000001.
        let value = count as f64 / gauge_factor.unwrap_or(1.0).recip();
        Some(Self { family: MetricFamily::new(kind, name, help), label, value })
    }
}

/// Writes each family in one piece, sorted by name.
pub(super) fn write(page: &mut MetricsPage, counters: impl Iterator<Item = (&'static DeclaredCounter, u64)>) {
    let mut all: Vec<_> = counters.filter_map(|(counter, count)| CounterSeries::new(counter, count)).collect();
    all.sort_by_key(|series| series.family.name);
    for of_family in all.chunk_by(|one, other| one.family.name == other.family.name) {
        page.family(of_family[0].family);
        for series in of_family {
            page.series(series.label.as_slice(), series.value);
        }
    }
}
