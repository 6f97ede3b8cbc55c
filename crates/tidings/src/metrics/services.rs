//! The metrics that have a series for each service: instances, registrations, picks, retries and ejections.

use std::collections::BTreeMap;

use super::AddedSeries;
use super::text::{MetricFamily, MetricKind, MetricsPage};
use crate::Registry;
use tidings_core::membership::MemberState;
use tidings_core::name_counters::NameCounters;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{CallCounters, SelectionCounts, Service, ViewControl};

/// Maximum number of services whose instances are counted by status on `/metrics`. If there are more, the last ones by
/// name are left out, and `/metrics` shows how many.
pub const SERVICES_SHOWN_MAX: usize = 1_000;

/// Maximum number of instances for which `/metrics` shows how often each was chosen for a call. If there are more, it
/// shows these numbers by service and algorithm only.
pub const SELECTIONS_SHOWN_MAX: usize = 1_000;

const REGISTRATIONS: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "service_registrations",
    "Registrations of instances at this member, by result.",
);
const INSTANCES: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "service_instances",
    "Known instances by status, or by the state of their member if it is not reachable, and by namespace and group.",
);
const WITHOUT_WEIGHT: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_service_without_weight",
    "1 for each service whose healthy instances all have weight 0.",
);
const SELECTIONS: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "load_balancer_selections",
    "Instances that pickers of this program chose for calls; above a limit, without the labels instance and member.",
);
const LEFT_OUT: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "tidings_metrics_left_out",
    "Events that were not counted by name, because there were too many names.",
);
const HIDDEN: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_metrics_hidden",
    "Services and chosen instances that have no series of their own on this page, because there are too many.",
);
const RETRIES: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "load_balancer_retries",
    "Tries of this program's calls after the first one, by kind.",
);
const FAILURES: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "load_balancer_failures",
    "Tries of this program's calls that failed or found no instance, by kind.",
);
const EJECTIONS: MetricFamily = MetricFamily::new(
    MetricKind::Counter,
    "load_balancer_ejections",
    "Times that pickers of this program ejected an instance, by cause.",
);

const OWNED_KEYS: MetricFamily =
    MetricFamily::new(MetricKind::Gauge, "tidings_owned_keys", "Keys that this program owns as a sharded worker.");

/// Writes the families.
pub(super) fn write(page: &mut MetricsPage, registry: &Registry, added: AddedSeries<'_>) {
    let reader = registry.reader().scoped(LookupScope::all());
    let registrations = &registry.seam().service_counters().registrations;
    write_by_service(page, REGISTRATIONS, "status", registrations);
    let services = reader.services();
    page.family(INSTANCES);
    let parts: Vec<_> = services.iter().flat_map(Service::parts).collect();
    let mut shown = BTreeMap::new();
    shown.extend(added.gone_services.iter().map(|name| (*name, BTreeMap::from([("passing", 0)]))));
    for service in parts.iter().take(SERVICES_SHOWN_MAX) {
        shown.insert([Some(&**service.name()), service.namespace(), service.group()], by_status(service));
    }
    for (name, counts) in shown {
        let labels = service_labels(name);
        for (status, count) in counts {
            page.series(&[&labels[..], &[("status", status)]].concat(), f64::from(count));
        }
    }
    page.family(WITHOUT_WEIGHT);
    for part in parts.iter().filter(|part| lacks_weight(part)).take(SERVICES_SHOWN_MAX) {
        page.series(&service_labels([Some(part.name()), part.namespace(), part.group()]), 1.0);
    }
    let selections = reader.selections();
    page.family(SELECTIONS);
    let hidden = write_selections(page, &selections);
    let CallCounters { retries, failures, ejections, .. } = ViewControl(&reader).call_counters();
    write_by_service(page, RETRIES, "kind", retries);
    write_by_service(page, FAILURES, "kind", failures);
    write_by_service(page, EJECTIONS, "cause", ejections);
    page.family(OWNED_KEYS);
    for (service, keys) in registry.seam().service_counters().owned_keys() {
        page.series(&[("service_name", &service)], keys as f64);
    }

    page.family(LEFT_OUT);
    let own = [
        ("service_registrations_total", registrations.left_out()),
        ("load_balancer_retries_total", retries.left_out()),
        ("load_balancer_failures_total", failures.left_out()),
        ("load_balancer_ejections_total", ejections.left_out()),
    ];
    for (what, count) in own.into_iter().chain(added.left_out.iter().copied()) {
        page.series(&[("series", what)], count as f64);
    }
    page.family(HIDDEN);
    page.series(&[("series", "service_instances")], parts.len().saturating_sub(SERVICES_SHOWN_MAX) as f64);
    page.series(&[("series", "load_balancer_selections_total")], hidden as f64);
}

/// A label without a value is left out, because Prometheus treats an absent label like an empty one.
fn service_labels(name: [Option<&str>; 3]) -> Vec<(&str, &str)> {
    let named = ["service_name", "service_namespace", "service_group"].into_iter().zip(name);
    named.filter_map(|(label, name)| Some((label, name?))).collect()
}

fn lacks_weight(part: &Service) -> bool {
    part.healthy_len() > 0 && part.packed().take(part.healthy_len()).all(|one| !one.instance.has_weight())
}

fn write_by_service(page: &mut MetricsPage, family: MetricFamily, label: &str, counters: &NameCounters<&'static str>) {
    page.family(family);
    for (service, kind, count) in counters.each() {
        page.series(&[("service_name", &service), (label, kind)], count as f64);
    }
}

/// The number of a service's instances by status. `passing` is always present, even if its number is zero.
fn by_status(service: &Service) -> BTreeMap<&'static str, u32> {
    let mut counts = BTreeMap::from([("passing", 0)]);
    for offered in service.packed() {
        let status = match offered.member.state {
            MemberState::Reachable if offered.is_present => offered.instance.status_word(),
            MemberState::Reachable => MemberState::Down.as_str(),
            state => state.as_str(),
        };
        *counts.entry(status).or_default() += 1;
    }
    counts
}

/// Writes how often instances were chosen. Returns the number of instances without a series of their own.
fn write_selections(page: &mut MetricsPage, selections: &SelectionCounts) -> usize {
    if selections.len() <= SELECTIONS_SHOWN_MAX {
        for ((service, algorithm, id, member), count) in selections {
            let of_instance = [("instance", id.as_str()), ("member", member)];
            page.series(
                &[[("service_name", &**service), ("algorithm", algorithm)], of_instance].concat(),
                *count as f64,
            );
        }
        return 0;
    }
    let mut sums: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    for ((service, algorithm, ..), count) in selections {
        *sums.entry((service, algorithm)).or_default() += count;
    }
    for ((service, algorithm), count) in sums {
        page.series(&[("service_name", service), ("algorithm", algorithm)], count as f64);
    }
    selections.len()
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::sync::Arc;

    use super::*;
    use crate::metrics::MetricsFormat;
    use crate::select::discovery::{Discovery as _, InMemory};
    use tidings_core::records::{Instance, InstanceStatus, Key};

    #[test]
    fn instances_are_counted_by_what_they_say_and_none_that_passes_is_a_zero() {
        let memory = InMemory::new();
        let web = |port, status| {
            let addr = SocketAddr::from(([127, 0, 0, 1], port));
            memory.register(Instance::new("web", addr).unwrap().with_status(status)).unwrap();
        };
        web(1, InstanceStatus::Draining);
        web(2, InstanceStatus::Maintenance(Arc::from("disk")));
        web(3, InstanceStatus::Draining);
        let service = memory.reader().service("web").unwrap();
        assert_eq!(by_status(&service), BTreeMap::from([("draining", 2), ("maintenance", 1), ("passing", 0)]));
    }

    #[test]
    fn above_the_limit_selections_are_told_without_their_instances() {
        let key =
            |n: usize| (Arc::from("web"), Arc::from("ewma"), Key::from(format!("web-{n}").as_str()), Arc::from("a"));
        let few: SelectionCounts = (0..SELECTIONS_SHOWN_MAX).map(|n| (key(n), 1)).collect();
        let mut page = MetricsPage::new(MetricsFormat::Text);
        page.family(SELECTIONS);
        assert_eq!(write_selections(&mut page, &few), 0);
        let many: SelectionCounts = (0..=SELECTIONS_SHOWN_MAX).map(|n| (key(n), 2)).collect();
        let mut page = MetricsPage::new(MetricsFormat::Text);
        page.family(SELECTIONS);
        assert_eq!(write_selections(&mut page, &many), SELECTIONS_SHOWN_MAX + 1);
        let last = "load_balancer_selections_total{service_name=\"web\",algorithm=\"ewma\"} 2002\n";
        assert!(page.finish().ends_with(last));
    }
}
