//! Describes how each counter of `stats` appears on `/metrics`: its label, unit and description. Counts nothing itself.
//!
//! A family that displays a single counter has the name of that counter, with `tidings_` before it. Only families with
//! another unit have another name.

use std::collections::BTreeMap;

use super::text::{MetricFamily, MetricKind, MetricsPage};
use crate::compat;

/// A metric family, and the counters that it displays.
#[derive(Clone, Copy, Debug)]
pub(super) struct DisplayedCounters {
    pub(super) family: MetricFamily,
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
    const fn of(self, counter: &'static str, scale: f64) -> Self {
        Self { of: CounterLabels::One(counter), scale, ..self }
    }

    const fn scaled(self, scale: f64) -> Self {
        Self { scale, ..self }
    }

    /// The names of the counters that the family displays.
    #[cfg(test)]
    pub(super) fn counter_names(&self) -> Vec<&'static str> {
        match self.of {
            CounterLabels::One(figure) => vec![figure],
            CounterLabels::By(_, parts) => parts.iter().map(|(figure, _)| *figure).collect(),
        }
    }
}

/// What the names of this program's own families begin with.
const PREFIX: &str = "tidings_";

const fn counter(name: &'static str, help: &'static str) -> DisplayedCounters {
    DisplayedCounters::new(MetricKind::Counter, name, CounterLabels::One(name.split_at(PREFIX.len()).1), help)
}

const fn gauge(name: &'static str, help: &'static str) -> DisplayedCounters {
    DisplayedCounters::new(MetricKind::Gauge, name, CounterLabels::One(name.split_at(PREFIX.len()).1), help)
}

type LabeledCounters = &'static [(&'static str, &'static str)];

const fn counters(
    name: &'static str,
    label: &'static str,
    parts: LabeledCounters,
    help: &'static str,
) -> DisplayedCounters {
    DisplayedCounters::new(MetricKind::Counter, name, CounterLabels::By(label, parts), help)
}

const fn gauges(
    name: &'static str,
    label: &'static str,
    parts: LabeledCounters,
    help: &'static str,
) -> DisplayedCounters {
    DisplayedCounters::new(MetricKind::Gauge, name, CounterLabels::By(label, parts), help)
}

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

/// All metric families of this table, in the order in which `/metrics` shows them.
pub(super) const DISPLAYED: &[DisplayedCounters] = &[
    // The health of this member, and how it sees the cluster.
    gauge("tidings_isolated", "1 while no other member answers this one."),
    gauge("tidings_partition_suspected", "1 while so many members are lost that a partition is suspected."),
    gauge("tidings_draining", "1 once this member is draining."),
    gauge("tidings_health_score", "Local health score (Lifeguard): 0 is healthy, 8 is worst."),
    gauge("tidings_overloaded", "1 while the local health score is so bad that this member suspects others later."),
    gauge("tidings_probes_answered_ratio", "Share of this member's recent probes that were answered.")
        .of("probes_answered_permille", 1e-3),
    gauge("tidings_link_rtt_median_seconds", "Median of the smoothed round-trip times to others.")
        .of("rtt_us_p50", 1e-6),
    gauge("tidings_link_rtt_p99_seconds", "99th percentile of the smoothed round-trip times to others.")
        .of("rtt_us_p99", 1e-6),
    gauges(
        "tidings_estimated_detection_seconds",
        "share",
        &[("estimated_detect_ms_p50", "0.5"), ("estimated_detect_ms_p99", "0.99"), ("estimated_detect_ms_worst", "1")],
        "Estimated time within which all members know of this share of crashes.",
    )
    .scaled(1e-3),
    gauge(
        "tidings_estimated_idle_packet_rate",
        "Estimated datagrams per second that a member sends while nothing happens.",
    )
    .of("estimated_idle_packets_per_min", 1.0 / 60.0),
    gauge("tidings_estimated_idle_byte_rate", "Estimated bytes per second that a member sends while nothing happens.")
        .of("estimated_idle_bytes_per_s", 1.0),
    // The size of the view.
    gauge("tidings_view_members", "Known members, including those that are down."),
    gauge("tidings_view_services", "Services with at least one known instance."),
    gauge("tidings_view_instances", "Known instances, healthy or not."),
    gauge(
        "tidings_view_services_preserved",
        "Services in self-preservation: most instances were lost at once, so the last known good ones are kept.",
    ),
    counter("tidings_view_mass_drops", "Times that most instances of a service were lost at once."),
    gauge("tidings_saved_view_left_out", "Instances that the saved view had no room for."),
    gauge("tidings_state_unwritten", "1 while the data directory cannot be written."),
    gauge(
        "tidings_state_entries_lost",
        "Entries of damaged state files that were lost at the start, registered services aside.",
    ),
    // Probes, suspicions and status updates.
    counter("tidings_heartbeats_sent", "Heartbeats sent to the member that observes this one."),
    counter("tidings_probes_sent", "Probes sent: direct, indirect and recovery probes."),
    counter("tidings_probes_answered", "Probes that were answered."),
    counter("tidings_probes_failed", "Times that a member answered neither a probe nor its repeats."),
    counter("tidings_ports_closed", "Answers of hosts that no process has the port of a member (ICMP)."),
    counter("tidings_doubts", "Connections to members that were closed or refused; each causes a probe at most."),
    gauge("tidings_neighbours", "Members to which this one should hold an idle connection."),
    gauge("tidings_neighbours_connected", "Members to which this one holds an idle connection."),
    counter("tidings_neighbours_refused", "TCP connections on which no member of this cluster introduced itself."),
    counter("tidings_suspicions", "Suspicions raised by this member."),
    counters(
        "tidings_suspicions_unconfirmed",
        "why",
        &[("suspicions_cleared", "cleared"), ("suspicions_undecided", "undecided")],
        "Suspicions raised by this member that ended unconfirmed: others reach the suspect, or too few answered.",
    ),
    counter(
        "tidings_suspicions_restarted",
        "Suspicions raised by this member that were checked anew, because the suspect answered some probes.",
    ),
    counter("tidings_suspicions_withheld", "Suspicions not raised: poor local health."),
    counter("tidings_suspicions_confirmed", "Suspicions raised by this member that a quorum confirmed."),
    counter("tidings_recoveries", "Suspected members that answer this one normally again."),
    counter("tidings_suspected", "Times that others suspected this member, wrongly."),
    counter("tidings_refutations", "Suspicions against this member that it refuted."),
    counter("tidings_indirect_probes_received", "Requests of other members to probe a suspect."),
    counter("tidings_indirect_probe_reports_received", "Reports of other members on this member's suspects."),
    counter("tidings_status_updates_published", "Status updates that this member published."),
    counter("tidings_status_updates_received", "Status updates received, new and known ones."),
    counter("tidings_status_updates_sent", "Status updates sent, counted per update and datagram."),
    counter("tidings_status_updates_disputed", "Status updates not believed: too few confirmations."),
    counters(
        "tidings_member_changes",
        "to",
        &[
            ("members_unreachable", "unreachable"),
            ("members_recovered", "reachable"),
            ("members_down", "down"),
            ("members_left", "left"),
        ],
        "Changes of other members' states that this one saw.",
    ),
    counter("tidings_isolations", "Times that this member became isolated."),
    counter("tidings_stalls", "Times that this process stalled so long that its probes did not count."),
    counter("tidings_renewals", "Times this member was wrongly declared dead and began a new generation."),
    counter("tidings_epochs_taken", "Times others knew a later start of this member than its own."),
    counter("tidings_new_ids", "Times this member took a new id, because its own was in use elsewhere."),
    counter("tidings_address_changes", "Times this member's address changed."),
    counter("tidings_bugs", "Internal errors: each is a bug."),
    // Gossip and anti-entropy.
    counter("tidings_own_changes", "Records of this member that changed."),
    counter("tidings_rumors_received", "Records received as rumors, new ones and known ones."),
    counter("tidings_rumors_new", "Rumors received that were new here."),
    counter("tidings_rumors_sent", "Records sent as rumors: one per record and datagram."),
    counter("tidings_orphan_records", "Orphan records: their owner was not known yet."),
    counters(
        "tidings_records_dropped",
        "why",
        &[("records_of_old_epochs", "old_epoch"), ("records_of_gone_owners", "owner_gone")],
        "Records dropped: from an earlier start of their owner, or from an owner that left.",
    ),
    counter("tidings_bodies_fetched", "Large records fetched over a stream."),
    counter("tidings_bodies_failed", "Large records not fetched; anti-entropy brings them."),
    counters(
        "tidings_fingerprints_received",
        "result",
        &[("fingerprints_equal", "equal"), ("fingerprints_different", "different")],
        "Fingerprints received of other members' views, by whether they equal that of this member's view.",
    ),
    counter("tidings_canaries_sent", "Canary records of this member, which measure propagation."),
    counter("tidings_anti_entropy_exchanges", "Anti-entropy exchanges, started because a difference or gap lasted."),
    counter("tidings_anti_entropy_exchanges_failed", "Anti-entropy exchanges that failed; they are tried again."),
    counter("tidings_anti_entropy_records", "Records that anti-entropy brought."),
    counter("tidings_stream_request_bytes", "Bytes of requests sent over streams."),
    counter("tidings_stream_response_bytes", "Bytes of responses sent over streams."),
    counter("tidings_stream_malformed", "Malformed requests received over streams."),
    counter("tidings_notices_sent", "Drain notices sent; receivers confirm them."),
    counter("tidings_notices_repeated", "Drain notices sent again, because no receipt came."),
    counter("tidings_notices_received", "Drain notices received from other members."),
    counter("tidings_notices_unconfirmed", "Drain notices unconfirmed: a record was missing."),
    counter("tidings_receipts_received", "Receipts for this member's drain notices."),
    counter("tidings_receipts_unexpected", "Receipts that came twice, or too late."),
    // Joining.
    counter("tidings_hellos_sent", "Hellos sent."),
    counter("tidings_hellos_received", "Hellos received."),
    counter("tidings_hellos_answered", "Answers to this member's hellos."),
    counter("tidings_hello_answers_unexpected", "Answers to a hello that was not sent, or too late."),
    counter("tidings_refusals_received", "Refusals received."),
    counter("tidings_refusals_sent", "Refusals sent."),
    // Datagrams.
    counter("tidings_datagrams_received", "Gossip datagrams received."),
    counter("tidings_datagrams_sent", "Gossip datagrams sent."),
    counter("tidings_received_bytes", "Bytes of gossip datagrams received."),
    counter("tidings_sent_bytes", "Bytes of gossip datagrams sent."),
    counters(
        "tidings_datagrams_dropped",
        "why",
        &[
            ("malformed", "malformed"),
            ("other_cluster", "other_cluster"),
            ("other_version", "other_version"),
            ("unknown_senders", "unknown_sender"),
            ("echoes", "echo"),
        ],
        "Gossip datagrams that were not accepted.",
    ),
    counter("tidings_unknown_sections", "Sections of a newer wire version; skipped."),
    counters(
        "tidings_socket_received_datagrams",
        "kind",
        &[("socket_gossip_received_datagrams", "gossip"), ("socket_quic_received_datagrams", "quic")],
        "Datagrams that the port received.",
    ),
    counters(
        "tidings_socket_received_bytes",
        "kind",
        &[("socket_gossip_received_bytes", "gossip"), ("socket_quic_received_bytes", "quic")],
        "Bytes that the port received.",
    ),
    counters(
        "tidings_socket_sent_datagrams",
        "kind",
        &[("socket_gossip_sent_datagrams", "gossip"), ("socket_quic_sent_datagrams", "quic")],
        "Datagrams that the port sent.",
    ),
    counters(
        "tidings_socket_sent_bytes",
        "kind",
        &[("socket_gossip_sent_bytes", "gossip"), ("socket_quic_sent_bytes", "quic")],
        "Bytes that the port sent.",
    ),
    counters(
        "tidings_socket_dropped_datagrams",
        "why",
        &[
            ("socket_drops_gossip_send_full", "gossip_send_full"),
            ("socket_drops_gossip_send_refused", "gossip_send_refused"),
            ("socket_drops_gossip_send_invalid", "gossip_send_invalid"),
            ("socket_drops_quic_send", "quic_send"),
            ("socket_drops_quic_queue_full", "quic_queue_full"),
            ("socket_drops_quic_too_large", "quic_too_large"),
            ("socket_drops_quic_unserved", "quic_unserved"),
            ("socket_drops_empty", "empty"),
        ],
        "Datagrams that could not be sent, or were dropped on arrival.",
    ),
    counter("tidings_socket_echoed_errors", "Errors of earlier sends that a receive reported."),
    counter("tidings_socket_icmp_errors", "ICMP errors about datagrams of this member."),
    // Encryption.
    counter("tidings_seal_sealed", "Datagrams sealed."),
    counter("tidings_seal_opened", "Datagrams opened."),
    counter("tidings_seal_opened_other_key", "Datagrams opened with a key not used to seal."),
    counter("tidings_seal_sent_clear", "Datagrams sent in clear though there is a key."),
    counter("tidings_seal_opened_clear", "Datagrams accepted in clear though there is a key."),
    counter("tidings_seal_not_sealed", "Datagrams not sent: a nonce would repeat, a bug."),
    counters(
        "tidings_seal_refused",
        "why",
        &[
            ("seal_refused_clear", "clear"),
            ("seal_refused_unknown_key", "unknown_key"),
            ("seal_refused_forged", "forged"),
            ("seal_refused_replays", "replay"),
            ("seal_refused_malformed", "malformed"),
        ],
        "Datagrams that the seal refused.",
    ),
    counter("tidings_seal_refusals_sent", "Refusals for a wrong key sent."),
    gauge("tidings_seal_sessions", "Senders whose keys and windows are remembered."),
    gauge("tidings_seal_other_starts", "Other starts whose newest counter is remembered."),
    counter("tidings_seal_sessions_evicted", "Senders forgotten to make room."),
    // Streams.
    gauges(
        "tidings_stream_connections",
        "direction",
        &[("stream_outbound_connections", "out"), ("stream_inbound_connections", "in")],
        "Connections for streams that are open or being opened.",
    ),
    counter("tidings_stream_outbound_requests", "Requests sent over streams."),
    counter("tidings_stream_outbound_requests_failed", "Requests over streams that got no response."),
    counter("tidings_stream_outbound_requests_repeated", "Requests sent again: the connection was dead."),
    counter("tidings_stream_inbound_requests", "Requests of other members received over streams."),
    counter("tidings_stream_handshakes", "Handshakes begun."),
    counters(
        "tidings_stream_handshakes_failed",
        "direction",
        &[("stream_handshakes_failed", "out"), ("stream_inbound_failed", "in")],
        "Handshakes that failed.",
    ),
    counter("tidings_stream_connections_evicted", "Connections closed to make room for others."),
    // The member's event loop, and its recording.
    counter("tidings_driver_iterations", "Iterations of the member's event loop."),
    counter("tidings_driver_stalls", "Timers that fired more than 250 ms late, because the process stalled."),
    gauge("tidings_driver_stall_longest_seconds", "Longest delay of a timer.").of("driver_stall_longest_ms", 1e-3),
    counter("tidings_driver_sends_failed", "Datagrams that can never be sent to their address."),
    counter("tidings_task_panics", "Panics of this member's tasks: each is a bug."),
    counter("tidings_recording_inputs", "Inputs that were recorded."),
    counter("tidings_recording_bytes", "Bytes that were recorded."),
    gauge("tidings_recording_ended_early", "1 if the recording ended before the member."),
    // Calls and jobs inside the gate. A drain waits until they have ended.
    gauge("tidings_work_calls", "Calls inside the gate."),
    gauge("tidings_work_tasks", "Jobs inside the gate."),
    counter("tidings_work_refused", "Calls and jobs refused while draining."),
    // The health of a program that embeds the member.
    gauge("tidings_program_stalled", "1 while the watchdog finds that the program's runtime stands still."),
    counter("tidings_program_stalls", "Times that the watchdog found the program's runtime standing still."),
    counter("tidings_program_recoveries", "Times that the program's runtime ran again after a stall."),
    counters(
        "tidings_program_checks",
        "result",
        &[("program_checks_passed", "passed"), ("program_checks_failed", "failed")],
        "Runs of the health checks that the program supplies.",
    ),
    gauge("tidings_program_checks_failing", "Health checks of the program whose last run failed."),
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
    // Queues and limits.
    gauges(
        "tidings_queue_length",
        "queue",
        &[
            ("queue_rumors", "rumors"),
            ("queue_repeats", "repeats"),
            ("queue_status_updates", "status_updates"),
            ("queue_contacts", "contacts"),
            ("queue_orphan_records", "orphan_records"),
            ("queue_leave_messages", "leave_messages"),
            ("queue_tombstones", "tombstones"),
            ("queue_members", "members"),
            ("queue_requests", "requests"),
            ("queue_probes", "probes"),
            ("queue_suspicions", "suspicions"),
            ("queue_indirect_probes", "indirect_probes"),
        ],
        "Entries that the member's core queues or remembers; tidings_queue_limit has the limits.",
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
    counters(
        "tidings_limits_hit",
        "limit",
        &[
            ("refusals_limited", "refusals"),
            ("warnings_limited", "warnings"),
            ("hellos_limited", "hellos"),
            ("contacts_limited", "contacts"),
            ("own_changes_limited", "own_changes"),
            ("rumors_limited", "rumors"),
            ("orphan_records_limited", "orphan_records"),
            ("records_limited", "records"),
            ("canaries_limited", "canaries"),
            ("changes_limited", "changes"),
            ("members_limited", "members"),
            ("leave_messages_limited", "leave_messages"),
            ("tombstones_limited", "tombstones"),
            ("bodies_limited", "bodies"),
            ("renewals_limited", "renewals"),
            ("new_ids_limited", "new_ids"),
            ("disputes_limited", "disputes"),
            ("status_updates_limited", "status_updates"),
            ("forgets_limited", "forgets"),
            ("suspicions_limited", "suspicions"),
            ("doubts_limited", "doubts"),
            ("indirect_probes_limited", "indirect_probes"),
            ("seal_refusals_limited", "seal_refusals"),
            ("driver_outbound_requests_refused", "driver_outbound_requests"),
            ("driver_inbound_requests_refused", "driver_inbound_requests"),
            ("driver_keyrings_refused", "keyring_revisions"),
            ("stream_inbound_refused", "stream_connections"),
            ("stream_inbound_requests_refused", "stream_inbound_requests"),
            ("agent_limited", "registrations"),
            ("http_connections_refused", "http_connections"),
            ("http_bodies_limited", "http_bodies"),
            ("http_streams_refused", "http_streams"),
            ("http_grpc_limited", "grpc"),
            ("http_responses_limited", "http_responses"),
            ("dns_connections_refused", "dns_connections"),
            ("dns_connections_refused_network", "dns_connections_of_one_network"),
            ("dns_names_forgotten", "dns_names"),
        ],
        "Times that a limit was reached, so that something was dropped, refused or delayed.",
    ),
];

/// Writes all families of the table. `figures` has the counters by name.
pub(super) fn write(page: &mut MetricsPage, figures: &BTreeMap<&'static str, u64>) {
    let value = |figure: &str, scale: f64| figures.get(figure).map(|value| *value as f64 * scale);
    let with_old_name = |shown: &DisplayedCounters| {
        let old = compat::metrics::old_family(shown.family.name);
        let old =
            old.map(|(name, help)| DisplayedCounters { family: MetricFamily { name, help, ..shown.family }, ..*shown });
        std::iter::once(*shown).chain(old)
    };
    for shown in DISPLAYED.iter().flat_map(with_old_name) {
        page.family(shown.family);
        match shown.of {
            CounterLabels::One(figure) => {
                if let Some(value) = value(figure, shown.scale) {
                    page.series(&[], value);
                }
            }
            CounterLabels::By(label, parts) => {
                for (figure, says) in parts {
                    if let Some(value) = value(figure, shown.scale) {
                        page.series(&[(label, says)], value);
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::http::state::HttpState;
    use crate::services::LocalServiceStats;
    use tidings::registry::Stats;

    #[test]
    fn every_figure_is_shown_once_and_nothing_else_is() {
        let (stats, offers) = (Stats::default(), LocalServiceStats::default());
        let all = stats.each().chain(offers.each()).map(|(name, _)| name).chain(HttpState::METRICS);
        let all = all.chain(crate::dns::DnsStats::default().each().map(|(name, _)| name));
        let all: BTreeSet<_> = all.filter(|name| !DISPLAYED_ELSEWHERE.contains(name)).collect();
        let shown: Vec<_> = DISPLAYED.iter().flat_map(DisplayedCounters::counter_names).collect();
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
        for DisplayedCounters { family, .. } in DISPLAYED {
            let MetricFamily { name, help, .. } = *family;
            assert!(names.insert(name), "{name} twice");
            assert!(name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_'), "{name}");
            assert!(!name.split('_').any(|part| units.contains(&part)), "{name}: a unit is spelled out");
            assert!(["_total", "_count", "_sum", "_bucket", "_info"].iter().all(|end| !name.ends_with(end)), "{name}");
            assert!(help.ends_with('.') && help.len() > 10, "{name}: {help}");
        }
    }
}
