//! Writes the counters of the agent's services and servers as metrics. Those of its member are in the library.

use std::collections::BTreeMap;

use tidings::internal::metrics::{MetricFamily, MetricKind, MetricsPage};
use tidings_agent_base::counters::{DeclaredCounter, ShownAs};
use tidings_agent_base::dns::DnsStats;
use tidings_agent_base::http::counters::HttpStats;
use tidings_agent_base::services::LocalServiceStats;

/// A metric family, and the counters that it shows.
struct AgentFamily {
    family: MetricFamily,
    /// The name of each counter, with the name and the value of its label.
    series: Vec<(&'static str, Option<(&'static str, &'static str)>)>,
}

impl AgentFamily {
    /// A counter that `figures` lacks gets no series. That is so for DNS if its server is not running.
    fn write(&self, page: &mut MetricsPage, figures: &BTreeMap<&'static str, u64>) {
        page.family(self.family);
        for (counter, label) in &self.series {
            if let Some(value) = figures.get(counter) {
                page.series(label.as_slice(), *value as f64);
            }
        }
    }
}

fn declared() -> impl Iterator<Item = &'static DeclaredCounter> {
    [LocalServiceStats::DECLARED, HttpStats::DECLARED, DnsStats::DECLARED].into_iter().flatten()
}

fn families() -> Vec<AgentFamily> {
    let mut families: Vec<AgentFamily> = Vec::new();
    for counter in declared() {
        let (family, label) = match counter.shown {
            ShownAs::Counter => (MetricFamily::new(MetricKind::Counter, counter.metric, counter.help), None),
            ShownAs::Gauge => (MetricFamily::new(MetricKind::Gauge, counter.metric, counter.help), None),
            ShownAs::Series(of, value) => {
                (MetricFamily::new(MetricKind::Counter, of.name, of.help), Some((of.label, value)))
            }
            ShownAs::Limit(_) | ShownAs::Hidden => continue,
        };
        match families.iter_mut().find(|known| label.is_some() && known.family.name == family.name) {
            Some(known) => known.series.push((counter.name, label)),
            None => families.push(AgentFamily { family, series: vec![(counter.name, label)] }),
        }
    }
    families
}

/// Writes the agent's families. `figures` has the counters by name.
pub(super) fn write(page: &mut MetricsPage, figures: &BTreeMap<&'static str, u64>) {
    families().iter().for_each(|shown| shown.write(page, figures));
}

/// How often each limit of the agent was reached, by the value of its label.
pub(super) fn limits_hit(figures: &BTreeMap<&'static str, u64>) -> Vec<(&'static str, u64)> {
    let hit = |counter: &DeclaredCounter| match counter.shown {
        ShownAs::Limit(limit) => Some((limit, *figures.get(counter.name)?)),
        _ => None,
    };
    declared().filter_map(hit).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use tidings::internal::MemberStats;
    use tidings::internal::metrics::{DisplayedCounters, LIMITS_HIT, MEMBER_COUNTERS};

    fn of_member() -> impl Iterator<Item = &'static DisplayedCounters> {
        MEMBER_COUNTERS.iter().chain([&LIMITS_HIT])
    }

    #[test]
    fn every_figure_is_shown_once_and_nothing_else_is() {
        let of_agent = || declared().map(|counter| counter.name);
        let all: BTreeSet<_> = MemberStats::default().each().map(|(name, _)| name).chain(of_agent()).collect();
        let shown: Vec<_> = of_member().flat_map(DisplayedCounters::counter_names).chain(of_agent()).collect();
        let once: BTreeSet<_> = shown.iter().copied().collect();
        assert_eq!(once.len(), shown.len(), "a figure is shown twice");
        let missing: Vec<_> = all.difference(&once).collect();
        let unknown: Vec<_> = once.difference(&all).collect();
        assert!(missing.is_empty() && unknown.is_empty(), "not shown: {missing:?}; not counted: {unknown:?}");
    }

    /// Checks names by the rules of Prometheus, as `promtool check metrics` does.
    #[test]
    fn names_are_as_prometheus_wants_them() {
        let units = ["s", "ms", "us", "ns", "sec", "b", "kb", "mb", "gb", "tb", "pb", "m", "h", "d"];
        let mut names = BTreeSet::new();
        for family in of_member().map(|shown| shown.family).chain(families().iter().map(|shown| shown.family)) {
            let MetricFamily { name, help, .. } = family;
            assert!(names.insert(name), "{name} twice");
            assert!(name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_'), "{name}");
            assert!(!name.split('_').any(|part| units.contains(&part)), "{name}: a unit is spelled out");
            assert!(["_total", "_count", "_sum", "_bucket", "_info"].iter().all(|end| !name.ends_with(end)), "{name}");
            assert!(help.ends_with('.') && help.len() > 10, "{name}: {help}");
        }
    }
}
