//! Describes how a counter of `stats` appears as a metric: its label, unit and description. Counts nothing itself.
//!
//! A family that displays a single counter has the name of that counter, with `tidings_` before it. Only families with
//! another unit have another name.

use std::collections::BTreeMap;

use super::text::{Labels, MetricFamily, MetricKind, MetricsPage};

/// A metric family, and the counters that it displays.
#[derive(Clone, Copy, Debug)]
pub struct DisplayedCounters {
    /// The name and the help of the metric.
    pub family: MetricFamily,
    of: CounterLabels,
    /// Factor that converts a counter to the family's unit.
    scale: f64,
}

#[derive(Clone, Copy, Debug)]
enum CounterLabels {
    /// One counter, without a label.
    One(&'static str),
    /// Several counters that differ in one label: the name of the label, and each counter with its value.
    By(&'static str, &'static [(&'static str, &'static str)]),
}

impl DisplayedCounters {
    const fn new(kind: MetricKind, name: &'static str, of: CounterLabels, help: &'static str) -> Self {
        Self { family: MetricFamily { name, kind, help }, of, scale: 1.0 }
    }

    /// Displays a counter that has another unit, and therefore another name.
    pub(super) const fn of(self, counter: &'static str, scale: f64) -> Self {
        Self { of: CounterLabels::One(counter), scale, ..self }
    }

    pub(super) const fn scaled(self, scale: f64) -> Self {
        Self { scale, ..self }
    }

    /// Writes the family. `figures` has the counters by name; one that it lacks gets no series.
    pub fn write(&self, page: &mut MetricsPage, figures: &BTreeMap<&'static str, u64>) {
        page.family(self.family);
        let mut write = |figure: &str, labels: Labels<'_>| {
            if let Some(value) = figures.get(figure) {
                // A product would show 700 ms as 0.7000000000000001.
                page.series(labels, *value as f64 / self.scale.recip());
            }
        };
        match self.of {
            CounterLabels::One(figure) => write(figure, &[]),
            CounterLabels::By(label, parts) => parts.iter().for_each(|(figure, says)| write(figure, &[(label, says)])),
        }
    }

    /// The names of the counters that the family displays.
    pub fn counter_names(&self) -> Vec<&'static str> {
        match self.of {
            CounterLabels::One(figure) => vec![figure],
            CounterLabels::By(_, parts) => parts.iter().map(|(figure, _)| *figure).collect(),
        }
    }
}

/// What the names of this program's own families begin with.
const PREFIX: &str = "tidings_";

/// One value that only grows.
pub const fn counter(name: &'static str, help: &'static str) -> DisplayedCounters {
    DisplayedCounters::new(MetricKind::Counter, name, CounterLabels::One(name.split_at(PREFIX.len()).1), help)
}

/// One value that can also fall.
pub const fn gauge(name: &'static str, help: &'static str) -> DisplayedCounters {
    DisplayedCounters::new(MetricKind::Gauge, name, CounterLabels::One(name.split_at(PREFIX.len()).1), help)
}

/// Counters, each with the value of its label.
pub(crate) type LabeledCounters = &'static [(&'static str, &'static str)];

/// Several growing values that differ in one label.
pub const fn counters(
    name: &'static str,
    label: &'static str,
    parts: LabeledCounters,
    help: &'static str,
) -> DisplayedCounters {
    DisplayedCounters::new(MetricKind::Counter, name, CounterLabels::By(label, parts), help)
}

pub(super) const fn gauges(
    name: &'static str,
    label: &'static str,
    parts: LabeledCounters,
    help: &'static str,
) -> DisplayedCounters {
    DisplayedCounters::new(MetricKind::Gauge, name, CounterLabels::By(label, parts), help)
}
