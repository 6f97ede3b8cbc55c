//! The metrics of the services registered at this agent.

use tidings_registrations::WriteCounts;

tidings_core::counters! {
    /// Counters since the start, and current numbers, of the services registered at this agent.
    #[non_exhaustive]
    pub struct LocalServiceStats(u64) {
        /// Instances registered at this agent.
        instances: "agent_instances" => Gauge,
        /// Health checks.
        checks: "agent_checks" => Gauge,
        /// Health checks that are critical.
        checks_critical: "agent_checks_critical" => Gauge,
        /// Results of health checks.
        results: "agent_check_results" => Counter,
        /// Results of health checks that are critical.
        results_critical: "agent_check_results_critical" => Counter,
        /// Health checks that could not run, because this machine had no descriptor, port, memory or process left.
        not_run: "agent_checks_not_run" => Counter,
        /// Times that the level of a health check changed.
        level_changes: "agent_check_level_changes" => Counter,
        /// Passing results of health checks that are held down.
        held_down: "agent_checks_held_down" => Counter,
        /// TTL checks that got no report in time.
        ttl_expired: "agent_check_ttl_expired" => Counter,
        /// Instances withdrawn because a health check was critical for too long.
        deregistered_critical: "agent_deregistered_critical" => Counter,
        /// Changes that could not be published at once.
        publish_retries: "agent_publish_retries" => Counter,
        /// Registrations and checks refused because a limit on their number was reached.
        limited: "agent_limited" => Limit("registrations", Reported),
        /// Times that registered services were saved.
        saves: "agent_saves" => Counter,
        /// Times that saving registered services failed.
        saves_failed: "agent_saves_failed" => Counter,
        /// 1 while the last attempt to save registered services has failed.
        unsaved: "agent_unsaved" => Gauge,
        /// Registered services that were lost at the start, because their file was damaged.
        entries_lost: "agent_entries_lost" => Gauge,
        /// Registered services that a restart loses, because the agent has no data directory.
        lost_at_restart: "agent_lost_at_restart" => Gauge,
        /// 1 if the agent could not make its default data directory, and so refuses registrations without a lease.
        lacks_directory: "agent_lacks_directory" => Gauge,
        /// 1 while the agent or its machine is in a maintenance without a time limit.
        open_maintenance: "agent_open_maintenance" => Gauge,
        /// Removals and operators' changes of shared instances that the agent keeps.
        statements: "agent_statements" => Gauge,
        /// Entries without a lease that are not published: they were probably removed, or their holder was revoked.
        withheld: "agent_withheld" => Gauge,
        /// Entries that this agent holds although another agent took their registration.
        taken_on: "agent_taken_on" => Gauge,
        /// Entries without a lease that no agent serves: their holder is gone, and this agent could not take them.
        not_taken: "agent_not_taken" => Gauge,
        /// Operators' changes of shared instances that the cluster keeps. At 50,000, further ones are refused.
        operator_changes: "agent_operator_changes" => Gauge,
        /// Shared instances without a lease in the cluster. One agent can take at most 18,000 of them.
        lasting_entries: "agent_lasting_entries" => Gauge,
        /// How far the clock that ranks writes is ahead of this agent's wall clock.
        rank_lead_seconds: "agent_rank_lead_seconds" => Gauge,
        /// 1 while the last reload of the settings was refused, or has failed in part.
        reload_failed: "agent_reload_failed" => Gauge,
        /// A hash of the registrations and operators' changes of shared instances that count. Equal if agents agree.
        decisions: "agent_decisions" => Gauge,
    }
}

/// JavaScript and Prometheus read numbers as doubles, which hold no more bits than these.
const EXACT_BITS: u64 = (1 << 53) - 1;

impl LocalServiceStats {
    pub(super) const fn of(counts: &WriteCounts, decisions: u64, has_reload_failed: bool) -> Self {
        Self {
            instances: counts.instances,
            checks: counts.checks,
            checks_critical: counts.checks_critical,
            results: counts.results,
            results_critical: counts.results_critical,
            not_run: counts.not_run,
            level_changes: counts.level_changes,
            held_down: counts.held_down,
            ttl_expired: counts.ttl_expired,
            deregistered_critical: counts.deregistered_critical,
            publish_retries: counts.publish_retries,
            limited: counts.limited,
            saves: counts.saves,
            saves_failed: counts.saves_failed,
            unsaved: counts.unsaved,
            entries_lost: counts.entries_lost,
            lost_at_restart: counts.lost_at_restart,
            lacks_directory: counts.lacks_directory,
            open_maintenance: counts.open_maintenance,
            statements: counts.statements,
            withheld: counts.withheld,
            taken_on: counts.taken_on,
            not_taken: counts.not_taken,
            operator_changes: counts.operator_changes,
            lasting_entries: counts.lasting_entries,
            rank_lead_seconds: counts.rank_lead_seconds,
            reload_failed: has_reload_failed as u64,
            decisions: decisions & EXACT_BITS,
        }
    }
}
