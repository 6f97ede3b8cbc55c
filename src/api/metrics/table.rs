//! The metric families that display the counters of the agent's services and servers. Those of its member are in the
//! library.

use std::collections::BTreeMap;

use crate::compat;
use tidings::metrics::{DisplayedCounters, LabeledCounters, MEMBER_COUNTERS, MetricsPage, counter, counters, gauge};

/// Counters that this table does not have, because `tidings_http_requests_total` shows them by route and code.
#[cfg(test)]
const DISPLAYED_ELSEWHERE: [&str; 7] = [
    "http_requests",
    "http_client_errors",
    "http_server_errors",
    "http_unauthorized",
    "http_forbidden",
    "http_bodies_refused",
    "http_unsupported",
];

/// The families, in the order in which `/metrics` shows them.
const AGENT_COUNTERS: &[DisplayedCounters] = &[
    // Services registered at this agent, and their checks.
    gauge("tidings_agent_instances", "Instances registered at this agent."),
    gauge("tidings_agent_checks", "Health checks."),
    gauge("tidings_agent_checks_critical", "Health checks that are critical."),
    counter("tidings_agent_check_results", "Results of health checks."),
    counter("tidings_agent_check_results_critical", "Results of health checks that are critical."),
    counter(
        "tidings_agent_checks_not_run",
        "Health checks that could not run, because this machine had no descriptor, port, memory or process left.",
    ),
    counter("tidings_agent_check_level_changes", "Times that the level of a health check changed."),
    counter("tidings_agent_checks_held_down", "Passing results of health checks that are held down."),
    counter("tidings_agent_check_ttl_expired", "TTL checks that got no report in time."),
    counter(
        "tidings_agent_deregistered_critical",
        "Instances withdrawn because a health check was critical for too long.",
    ),
    counter("tidings_agent_publish_retries", "Changes that could not be published at once."),
    counter("tidings_agent_saves", "Times that registered services were saved."),
    counter("tidings_agent_saves_failed", "Times that saving registered services failed."),
    gauge(
        "tidings_agent_entries_lost",
        "Registered services that were lost at the start, because their file was damaged.",
    ),
    gauge(
        "tidings_agent_lost_at_restart",
        "Registered services that a restart loses, because the agent has no data directory.",
    ),
    counter("tidings_log_lines_dropped", "Log lines that could not be written to standard error."),
    // The HTTP server.
    gauge("tidings_http_polls_open", "HTTP requests that are waiting for a change."),
    gauge("tidings_http_streams_open", "Streams of events that are open."),
    counter("tidings_http_grpc_calls", "gRPC calls of etcd and xDS clients."),
    counter("tidings_http_grpc_errors", "gRPC calls that ended with an error."),
    gauge("tidings_http_grpc_streams_open", "gRPC streams that are open."),
    counter("tidings_http_xds_rejections", "xDS responses that clients rejected, and unknown types."),
    gauge("tidings_http_connections_open", "HTTP connections that are open."),
    counter("tidings_http_connections", "HTTP connections that clients opened."),
    counter("tidings_http_connections_evicted", "Idle HTTP connections that were closed to make room for others."),
    counter("tidings_http_connections_broken", "HTTP connections that broke."),
    counter("tidings_http_connections_slow", "HTTP connections that broke because their client read too slowly."),
    counter("tidings_http_accepts_failed", "HTTP connections that could not be accepted."),
    counter("tidings_http_handshakes_failed", "TLS handshakes of HTTP that failed."),
    counters(
        "tidings_http_certificate_readings",
        "result",
        &[("http_certificates_loaded", "loaded"), ("http_certificates_refused", "refused")],
        "Times that a SIGHUP found a new certificate for HTTPS, or files that cannot be used.",
    ),
    // The DNS server. These families have no values if it is not running.
    counters(
        "tidings_dns_queries",
        "type",
        &[
            ("dns_queries_a", "A"),
            ("dns_queries_aaaa", "AAAA"),
            ("dns_queries_srv", "SRV"),
            ("dns_queries_txt", "TXT"),
            ("dns_queries_ptr", "PTR"),
            ("dns_queries_soa", "SOA"),
            ("dns_queries_ns", "NS"),
            ("dns_queries_any", "ANY"),
            ("dns_queries_other", "other"),
        ],
        "DNS queries by record type.",
    ),
    counters(
        "tidings_dns_transport_queries",
        "transport",
        &[("dns_queries_udp", "udp"), ("dns_queries_tcp", "tcp")],
        "DNS queries by transport.",
    ),
    counters(
        "tidings_dns_answers",
        "code",
        &[
            ("dns_answers_found", "found"),
            ("dns_answers_nodata", "nodata"),
            ("dns_answers_nxdomain", "nxdomain"),
            ("dns_answers_refused", "refused"),
            ("dns_answers_servfail", "servfail"),
            ("dns_answers_formerr", "formerr"),
            ("dns_answers_notimp", "notimp"),
            ("dns_answers_badvers", "badvers"),
        ],
        "DNS responses by result.",
    ),
    counters(
        "tidings_dns_answers_short",
        "why",
        &[("dns_truncated", "truncated"), ("dns_capped", "capped")],
        "DNS responses without some records: they did not fit, or exceeded the limit on records.",
    ),
    counter(
        "tidings_dns_answers_stale",
        "DNS responses with the last known good instances, because no healthy one was left.",
    ),
    counter("tidings_dns_answers_isolated", "DNS responses sent while this member was isolated."),
    counters(
        "tidings_dns_rate_limited",
        "answer",
        &[("dns_rate_limited_truncated", "truncated"), ("dns_rate_limited_dropped", "none")],
        "DNS queries above the rate limit of their network.",
    ),
    counter("tidings_dns_malformed", "DNS datagrams that were not a query."),
    counters(
        "tidings_dns_failures",
        "of",
        &[("dns_sends_failed", "send"), ("dns_receives_failed", "receive"), ("dns_accepts_failed", "accept")],
        "Errors of the operating system while serving DNS.",
    ),
    counter("tidings_dns_connections", "DNS connections that clients opened."),
    gauge("tidings_dns_connections_open", "DNS connections that are open."),
    counters(
        "tidings_dns_connections_cut",
        "why",
        &[
            ("dns_connections_idle", "idle"),
            ("dns_connections_broken", "broken"),
            ("dns_connections_evicted", "evicted"),
        ],
        "DNS connections that were closed early.",
    ),
    gauge("tidings_dns_names_remembered", "Names of services and members that DNS remembers."),
];

/// The agent's series of `tidings_limits_hit`.
const AGENT_LIMITS: LabeledCounters = &[
    ("agent_limited", "registrations"),
    ("http_connections_refused", "http_connections"),
    ("http_bodies_limited", "http_bodies"),
    ("http_streams_refused", "http_streams"),
    ("http_grpc_limited", "grpc"),
    ("http_responses_limited", "http_responses"),
    ("dns_connections_refused", "dns_connections"),
    ("dns_connections_refused_network", "dns_connections_of_one_network"),
    ("dns_names_forgotten", "dns_names"),
];

/// Writes the agent's families, and then all families that had another name under that name. `figures` has the counters
/// by name.
pub(super) fn write(page: &mut MetricsPage, figures: &BTreeMap<&'static str, u64>) {
    AGENT_COUNTERS.iter().for_each(|shown| shown.write(page, figures));
    for shown in MEMBER_COUNTERS.iter().chain(AGENT_COUNTERS) {
        if let Some((name, help)) = compat::metrics::old_family(shown.family.name) {
            shown.renamed(name, help).write(page, figures);
        }
    }
}

/// How often each limit of the agent was reached, by the value of its label.
pub(super) fn limits_hit(figures: &BTreeMap<&'static str, u64>) -> Vec<(&'static str, u64)> {
    AGENT_LIMITS.iter().filter_map(|(figure, limit)| Some((*limit, *figures.get(figure)?))).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::api::state::HttpState;
    use crate::services::LocalServiceStats;
    use tidings::metrics::{LIMITS_HIT, MetricFamily};
    use tidings::registry::Stats;

    fn families() -> impl Iterator<Item = &'static DisplayedCounters> {
        MEMBER_COUNTERS.iter().chain([&LIMITS_HIT]).chain(AGENT_COUNTERS)
    }

    #[test]
    fn every_figure_is_shown_once_and_nothing_else_is() {
        let (stats, offers) = (Stats::default(), LocalServiceStats::default());
        let all = stats.each().chain(offers.each()).map(|(name, _)| name).chain(HttpState::METRICS);
        let all = all.chain(crate::dns::DnsStats::default().each().map(|(name, _)| name));
        let all: BTreeSet<_> = all.filter(|name| !DISPLAYED_ELSEWHERE.contains(name)).collect();
        let shown = families().flat_map(DisplayedCounters::counter_names);
        let shown: Vec<_> = shown.chain(AGENT_LIMITS.iter().map(|(figure, _)| *figure)).collect();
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
        for DisplayedCounters { family, .. } in families() {
            let MetricFamily { name, help, .. } = *family;
            assert!(names.insert(name), "{name} twice");
            assert!(name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_'), "{name}");
            assert!(!name.split('_').any(|part| units.contains(&part)), "{name}: a unit is spelled out");
            assert!(["_total", "_count", "_sum", "_bucket", "_info"].iter().all(|end| !name.ends_with(end)), "{name}");
            assert!(help.ends_with('.') && help.len() > 10, "{name}: {help}");
        }
    }
}
