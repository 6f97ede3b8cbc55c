//! The old names of metric families.
//!
//! Old values of labels are absent on purpose: with both values in one family, every `sum()` would count twice.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use tidings_core::collect::CollectTree as _;

/// Each old name, and the name of the same family today.
const RENAMED: &[(&str, &str)] = &[
    ("tidings_accusations", "tidings_suspicions"),
    ("tidings_accusations_dismissed", "tidings_suspicions_unconfirmed"),
    ("tidings_accusations_renewed", "tidings_suspicions_restarted"),
    ("tidings_accusations_withheld", "tidings_suspicions_withheld"),
    ("tidings_accused", "tidings_suspected"),
    ("tidings_asks_received", "tidings_indirect_probes_received"),
    ("tidings_canaries_made", "tidings_canaries_sent"),
    ("tidings_convictions", "tidings_suspicions_confirmed"),
    ("tidings_core_stalls", "tidings_stalls"),
    ("tidings_cut_offs", "tidings_isolations"),
    ("tidings_dns_names_heard", "tidings_dns_names_remembered"),
    ("tidings_driver_turns", "tidings_driver_iterations"),
    ("tidings_hellos_unasked", "tidings_hello_answers_unexpected"),
    ("tidings_mass_drops", "tidings_view_mass_drops"),
    ("tidings_offers_checks", "tidings_agent_checks"),
    ("tidings_offers_checks_critical", "tidings_agent_checks_critical"),
    ("tidings_offers_deregistered_critical", "tidings_agent_deregistered_critical"),
    ("tidings_offers_held_down", "tidings_agent_checks_held_down"),
    ("tidings_offers_instances", "tidings_agent_instances"),
    ("tidings_offers_level_changes", "tidings_agent_check_level_changes"),
    ("tidings_offers_not_run", "tidings_agent_checks_not_run"),
    ("tidings_offers_publish_retries", "tidings_agent_publish_retries"),
    ("tidings_offers_results", "tidings_agent_check_results"),
    ("tidings_offers_results_critical", "tidings_agent_check_results_critical"),
    ("tidings_offers_saves", "tidings_agent_saves"),
    ("tidings_offers_saves_failed", "tidings_agent_saves_failed"),
    ("tidings_offers_ttl_expired", "tidings_agent_check_ttl_expired"),
    ("tidings_promised_detection_seconds", "tidings_estimated_detection_seconds"),
    ("tidings_promised_idle_byte_rate", "tidings_estimated_idle_byte_rate"),
    ("tidings_promised_idle_packet_rate", "tidings_estimated_idle_packet_rate"),
    ("tidings_readdresses", "tidings_address_changes"),
    ("tidings_receipts_unasked", "tidings_receipts_unexpected"),
    ("tidings_records_waited", "tidings_orphan_records"),
    ("tidings_releases", "tidings_recoveries"),
    ("tidings_reports_received", "tidings_indirect_probe_reports_received"),
    ("tidings_stream_asks", "tidings_stream_outbound_requests"),
    ("tidings_stream_asks_failed", "tidings_stream_outbound_requests_failed"),
    ("tidings_stream_asks_repeated", "tidings_stream_outbound_requests_repeated"),
    ("tidings_stream_requests", "tidings_stream_inbound_requests"),
    ("tidings_sync_answered_bytes", "tidings_stream_response_bytes"),
    ("tidings_sync_asked_bytes", "tidings_stream_request_bytes"),
    ("tidings_sync_malformed", "tidings_stream_malformed"),
    ("tidings_synced_records", "tidings_anti_entropy_records"),
    ("tidings_syncs", "tidings_anti_entropy_exchanges"),
    ("tidings_syncs_failed", "tidings_anti_entropy_exchanges_failed"),
    ("tidings_verdicts_disputed", "tidings_status_updates_disputed"),
    ("tidings_verdicts_published", "tidings_status_updates_published"),
    ("tidings_verdicts_received", "tidings_status_updates_received"),
    ("tidings_verdicts_sent", "tidings_status_updates_sent"),
    ("tidings_view_services_guarded", "tidings_view_services_preserved"),
];

/// The old name of a family, and the description that it has under this name.
pub(crate) fn old_family(name: &str) -> Option<(&'static str, &'static str)> {
    static BY_NEW_NAME: LazyLock<BTreeMap<&str, (&str, String)>> = LazyLock::new(|| {
        RENAMED.iter().map(|(old, new)| (*new, (*old, format!("Deprecated: use {new}.")))).collect_tree()
    });
    BY_NEW_NAME.get(name).map(|(old, help)| (*old, help.as_str()))
}
