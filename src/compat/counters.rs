//! The old names of counters.

use serde_json::{Map, Value};

/// Each old name, and the name of the same counter today.
const RENAMED: &[(&str, &str)] = &[
    ("accusations", "suspicions"),
    ("accusations_cleared", "suspicions_cleared"),
    ("accusations_limited", "suspicions_limited"),
    ("accusations_renewed", "suspicions_restarted"),
    ("accusations_undecided", "suspicions_undecided"),
    ("accusations_withheld", "suspicions_withheld"),
    ("accused", "suspected"),
    ("asks_limited", "indirect_probes_limited"),
    ("asks_received", "indirect_probes_received"),
    ("buried", "records_of_gone_owners"),
    ("bytes_received", "received_bytes"),
    ("bytes_sent", "sent_bytes"),
    ("canaries_made", "canaries_sent"),
    ("convictions", "suspicions_confirmed"),
    ("cut_off", "isolations"),
    ("dns_malformed_dropped", "dns_malformed"),
    ("dns_names_heard", "dns_names_remembered"),
    ("dns_tcp_accepts_failed", "dns_accepts_failed"),
    ("dns_tcp_connections", "dns_connections"),
    ("dns_tcp_connections_broken", "dns_connections_broken"),
    ("dns_tcp_connections_idle", "dns_connections_idle"),
    ("dns_tcp_connections_open", "dns_connections_open"),
    ("dns_tcp_connections_refused", "dns_connections_refused"),
    ("dns_tcp_connections_refused_network", "dns_connections_refused_network"),
    ("driver_inbound_refused", "driver_inbound_requests_refused"),
    ("driver_requests_refused", "driver_outbound_requests_refused"),
    ("driver_turns", "driver_iterations"),
    ("goodbyes_limited", "leave_messages_limited"),
    ("graves_limited", "tombstones_limited"),
    ("hellos_unasked", "hello_answers_unexpected"),
    ("http_certificates_taken", "http_certificates_loaded"),
    ("is_cut_off", "isolated"),
    ("is_draining", "draining"),
    ("is_partition_suspected", "partition_suspected"),
    ("limbo", "orphan_records"),
    ("limbo_limited", "orphan_records_limited"),
    ("members_back", "members_recovered"),
    ("offers_checks", "agent_checks"),
    ("offers_checks_critical", "agent_checks_critical"),
    ("offers_deregistered_critical", "agent_deregistered_critical"),
    ("offers_held_down", "agent_checks_held_down"),
    ("offers_instances", "agent_instances"),
    ("offers_level_changes", "agent_check_level_changes"),
    ("offers_limited", "agent_limited"),
    ("offers_not_run", "agent_checks_not_run"),
    ("offers_publish_retries", "agent_publish_retries"),
    ("offers_results", "agent_check_results"),
    ("offers_results_critical", "agent_check_results_critical"),
    ("offers_saves", "agent_saves"),
    ("offers_saves_failed", "agent_saves_failed"),
    ("offers_ttl_expired", "agent_check_ttl_expired"),
    ("old_epochs", "records_of_old_epochs"),
    ("promised_detect_ms_p50", "estimated_detect_ms_p50"),
    ("promised_detect_ms_p99", "estimated_detect_ms_p99"),
    ("promised_detect_ms_worst", "estimated_detect_ms_worst"),
    ("promised_idle_bytes_per_s", "estimated_idle_bytes_per_s"),
    ("promised_idle_packets_per_min", "estimated_idle_packets_per_min"),
    ("queue_awaited", "queue_probes"),
    ("queue_cases", "queue_suspicions"),
    ("queue_conversations", "queue_requests"),
    ("queue_goodbyes", "queue_leave_messages"),
    ("queue_graves", "queue_tombstones"),
    ("queue_helps", "queue_indirect_probes"),
    ("queue_limbo", "queue_orphan_records"),
    ("queue_verdicts", "queue_status_updates"),
    ("readdresses", "address_changes"),
    ("receipts_unasked", "receipts_unexpected"),
    ("releases", "recoveries"),
    ("reports_received", "indirect_probe_reports_received"),
    ("strangers", "unknown_senders"),
    ("seal_refused_repeats", "seal_refused_replays"),
    ("stream_bytes_answered", "stream_response_bytes"),
    ("stream_bytes_asked", "stream_request_bytes"),
    ("streams_asks", "stream_outbound_requests"),
    ("streams_asks_failed", "stream_outbound_requests_failed"),
    ("streams_asks_repeated", "stream_outbound_requests_repeated"),
    ("streams_evicted", "stream_connections_evicted"),
    ("streams_handshakes", "stream_handshakes"),
    ("streams_handshakes_failed", "stream_handshakes_failed"),
    ("streams_inbound_connections", "stream_inbound_connections"),
    ("streams_inbound_failed", "stream_inbound_failed"),
    ("streams_inbound_refused", "stream_inbound_refused"),
    ("streams_outbound_connections", "stream_outbound_connections"),
    ("streams_requests", "stream_inbound_requests"),
    ("streams_requests_refused", "stream_inbound_requests_refused"),
    ("synced_records", "anti_entropy_records"),
    ("syncs", "anti_entropy_exchanges"),
    ("syncs_failed", "anti_entropy_exchanges_failed"),
    ("verdicts_disputed", "status_updates_disputed"),
    ("verdicts_published", "status_updates_published"),
    ("verdicts_received", "status_updates_received"),
    ("verdicts_sent", "status_updates_sent"),
    ("view_services_guarded", "view_services_preserved"),
];

/// Adds each counter again under its old name.
pub(super) fn add_old_names(counters: &mut Map<String, Value>) {
    super::json::copy_to_old_keys(counters, RENAMED);
}

/// Whether a table for people leaves this counter out: its name is old, and the user did not ask for exactly that name.
pub fn is_hidden(name: &str, asked: Option<&str>) -> bool {
    asked != Some(name) && RENAMED.iter().any(|(old, _)| *old == name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dns::DnsStats;
    use crate::services::LocalServiceStats;
    use tidings::registry::Stats;

    #[test]
    fn no_counter_has_an_old_name_as_its_own() {
        let (member, services, dns) = (Stats::default(), LocalServiceStats::default(), DnsStats::default());
        for (name, _) in member.each().chain(services.each()).chain(dns.each()) {
            assert!(!is_hidden(name, None), "{name}");
        }
    }
}
