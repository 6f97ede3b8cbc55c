//! The metrics of sources: their state as this agent sees it, and the work of its own imports and exports.

use crate::state::HttpState;
use tidings::internal::metrics::{MetricFamily, MetricKind, MetricsPage};
use tidings::internal::unix_ms;
use tidings_core::sources::{ImporterCounts, SourceStatus};

/// A family with one series for each `T`, and how its value is read.
type FamilyOf<T> = (MetricFamily, fn(&T) -> f64);

const fn gauge(name: &'static str, help: &'static str) -> MetricFamily {
    MetricFamily::new(MetricKind::Gauge, name, help)
}

const fn counter(name: &'static str, help: &'static str) -> MetricFamily {
    MetricFamily::new(MetricKind::Counter, name, help)
}

const OF_SOURCES: [FamilyOf<SourceStatus>; 3] = [
    (gauge("tidings_source_instances", "Instances that are imported from a source."), |one| one.instances as f64),
    (gauge("tidings_source_live_importers", "Members that reach a source."), |one| {
        one.importers.iter().filter(|importer| importer.is_live).count() as f64
    }),
    (gauge("tidings_source_stale_seconds", "Time since the last contact with a stale source; otherwise 0."), |one| {
        one.stale_since.map_or(0.0, |since| unix_ms().saturating_sub(since) as f64 / 1e3)
    }),
];

const OF_IMPORTS: [FamilyOf<ImporterCounts>; 4] = [
    (counter("tidings_source_snapshots", "Snapshots that this agent has read."), |one| one.snapshots as f64),
    (counter("tidings_source_changes", "Imports that this agent has published or withdrawn."), |one| {
        one.changes as f64
    }),
    (counter("tidings_source_failures", "Connections to a source that have failed."), |one| one.failures as f64),
    (counter("tidings_source_rejected", "Entries that were invalid or beyond a limit."), |one| one.rejected as f64),
];

const EXPORTED: MetricFamily = gauge("tidings_export_instances", "Entries that another registry has from this agent.");
const EXPORT_FAILURES: MetricFamily = counter("tidings_export_failures", "Failed attempts to update another registry.");

pub(super) fn write(page: &mut MetricsPage, http: &HttpState) {
    let (sources, imports, exports) = (http.reader.sources(), http.sources.imports(), http.sources.exports());
    for (family, value) in OF_SOURCES {
        page.family(family);
        sources.iter().for_each(|source| page.series(&[("source", &source.name)], value(source)));
    }
    for (family, value) in OF_IMPORTS {
        page.family(family);
        imports.iter().for_each(|(name, counts)| page.series(&[("source", name)], value(counts)));
    }
    page.family(EXPORTED);
    exports.iter().for_each(|(to, state)| page.series(&[("to", to)], state.instances as f64));
    page.family(EXPORT_FAILURES);
    exports.iter().for_each(|(to, state)| page.series(&[("to", to)], state.failures as f64));
}
