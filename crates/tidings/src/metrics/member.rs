//! Writes all metrics of a member.

use std::time::Duration;

use super::text::{MetricFamily, MetricKind, MetricsPage};
use super::{counters, services};
use crate::driver::stats::MemberStats;
use crate::registry::{Registry, Status};
use tidings_core::declared_counter::DeclaredCounter;
use tidings_core::histogram::{BOUNDS_US, Histogram};
use tidings_core::membership::{MemberState, join, roster};
use tidings_core::records::rumors;
use tidings_core::{detector, node};

const BUILD: MetricFamily = MetricFamily::new(MetricKind::Info, "tidings_build", "The version of tidings.");
const MEMBER: MetricFamily = MetricFamily::new(MetricKind::Info, "tidings_member", "The identity of this member.");
const READY: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_ready",
    "1 while this member has joined, is not isolated and is not draining.",
);
const SIZE: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_cluster_size",
    "Members that are neither down nor left, including this one.",
);
const MEMBERS: MetricFamily =
    MetricFamily::new(MetricKind::Gauge, "tidings_members", "Members by state, as this member sees them.");
const EVIDENCE: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_evidence_age_max_seconds",
    "Longest time since a reachable member was last heard from.",
);
const LARGE_OWNERS: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_large_owner_bytes",
    "The size of the records of each member that has more than 16 MiB.",
);
const RTT: MetricFamily =
    MetricFamily::new(MetricKind::Histogram, "tidings_rtt_seconds", "Round-trip times of answered probes.");
const PROPAGATION: MetricFamily = MetricFamily::new(
    MetricKind::Histogram,
    "tidings_propagation_seconds",
    "How long canary records of other members took to reach this one.",
);
const QUEUE_LIMIT: MetricFamily = MetricFamily::new(
    MetricKind::Gauge,
    "tidings_queue_limit",
    "Limits of tidings_queue_length; queues without a limit are absent.",
);

/// What the agent adds to families of its member. A family must be written in one piece.
#[derive(Clone, Copy, Default, Debug)]
pub struct AddedSeries<'a> {
    /// Series of `tidings_metrics_left_out`, each with the value of its label.
    pub left_out: &'a [(&'a str, u64)],
    /// Further counters. Some are series of `tidings_limits_hit`.
    pub counters: &'a [(&'static DeclaredCounter, u64)],
    /// Services that have a series of `service_instances` even without an instance: name, namespace and group.
    pub gone_services: &'a [[Option<&'a str>; 3]],
}

/// Writes all families of a member.
pub fn write_member(
    page: &mut MetricsPage,
    registry: &Registry,
    cluster: &str,
    stats: &MemberStats,
    added: AddedSeries<'_>,
) {
    identity(page, registry, cluster);
    members(page, registry);
    services::write(page, registry, added);
    counters::write(page, stats.declared().chain(added.counters.iter().copied()));
    limits(page);
    super::identity::write(page, registry.seam().identity_state().as_deref());
    write_histogram(page, RTT, &stats.rtts);
    write_histogram(page, PROPAGATION, &stats.propagation);
}

fn identity(page: &mut MetricsPage, registry: &Registry, cluster: &str) {
    page.family(BUILD);
    page.series(&[("version", env!("CARGO_PKG_VERSION"))], 1.0);
    let id = registry.id();
    let members = registry.members();
    let zone = members.iter().find(|member| member.peer.id == id).map_or("", |member| &member.zone);
    page.family(MEMBER);
    let labels = [("cluster", cluster), ("member", &**registry.name()), ("zone", zone)];
    let id = id.to_string();
    page.series(&[labels[0], labels[1], ("member_id", &id), labels[2]], 1.0);
    page.family(READY);
    let is_ready =
        registry.status() == Status::Ready && !registry.reader().is_isolated() && !registry.seam().is_draining();
    page.series(&[], f64::from(u8::from(is_ready)));
}

/// Every member state, so that a state without members is shown as zero and not left out.
const STATES: [MemberState; 5] =
    [MemberState::Reachable, MemberState::Suspect, MemberState::Unreachable, MemberState::Down, MemberState::Left];

fn members(page: &mut MetricsPage, registry: &Registry) {
    let members = registry.members();
    page.family(SIZE);
    page.series(&[], members.iter().filter(|member| member.state.is_present()).count() as f64);
    page.family(MEMBERS);
    for state in STATES {
        let count = members.iter().filter(|member| member.state == state).count();
        page.series(&[("state", state.as_str())], count as f64);
    }
    let own = registry.id();
    let others = members.iter().filter(|member| member.state == MemberState::Reachable && member.peer.id != own);
    let oldest = others.filter_map(|member| registry.seam().age(&member.last_heard)).max().unwrap_or(Duration::ZERO);
    page.family(EVIDENCE);
    page.series(&[], oldest.as_secs_f64());
    page.family(LARGE_OWNERS);
    let troubles = registry.seam().member_troubles();
    for member in members.iter() {
        if let Some(bytes) = troubles.large_owners.get(&member.peer.id) {
            page.series(&[("owner", &member.name), ("owner_id", &member.peer.id.to_string())], *bytes as f64);
        }
    }
}

fn limits(page: &mut MetricsPage) {
    page.family(QUEUE_LIMIT);
    for (queue, limit) in [
        ("rumors", rumors::RUMORS_MAX),
        ("status_updates", rumors::RUMORS_MAX),
        ("contacts", join::CONTACTS_MAX),
        ("orphan_records", node::ORPHANS_MAX),
        ("leave_messages", node::LEAVE_MESSAGES_MAX),
        ("tombstones", roster::MEMBER_TOMBSTONES_MAX),
        ("members", roster::MEMBERS_MAX),
        ("requests", node::exchange::CONVERSATIONS_MAX),
        ("probes", detector::AWAITED_MAX),
        ("suspicions", detector::SUSPICIONS_MAX),
        ("indirect_probes", detector::INDIRECT_PROBES_MAX),
    ] {
        page.series(&[("queue", queue)], limit as f64);
    }
}

fn write_histogram(page: &mut MetricsPage, family: MetricFamily, times: &Histogram) {
    let bounds = BOUNDS_US.map(|us| us as f64 / 1e6);
    page.family(family);
    page.histogram(&[], &bounds, times.counts(), times.sum().as_secs_f64());
}
