//! Findings about shared instances: entries that no agent serves, limits that come near, and ranks that are ahead.

use tidings_core::ledger::CHANGES_MAX;

use super::{DoctorReport, Grade};
use tidings_agent_runtime::v2::StatsJson;

/// A limit is reported from this share on, as by the alerts in `contrib`.
const NOTICE_PERCENT: u64 = 80;

/// The most entries without a lease that one agent takes on when their holders fail.
const TAKEN_ON_MAX: u64 = 18_000;

/// Clocks that are merely not synchronized differ by less than this.
const RANK_LEAD_SECONDS_MAX: u64 = 3_600;

const CHECK: &str = "shared";

pub(super) fn about_shared(report: &mut DoctorReport, stats: &StatsJson) {
    let of = |name: &str| stats.stats.get(name).copied().unwrap_or_default();
    let (withheld, not_taken) = (of("agent_withheld"), of("agent_not_taken"));
    let (changes, entries, lead) =
        (of("agent_operator_changes"), of("agent_lasting_entries"), of("agent_rank_lead_seconds"));
    let is_near = |count: u64, limit: u64| count >= limit * NOTICE_PERCENT / 100;
    let findings = [
        (
            withheld > 0,
            format!("withheld entries, which may have been removed or had a revoked holder: {withheld}"),
            "tidings withheld lists them; then tidings withheld register, or tidings withheld discard",
        ),
        (
            not_taken > 0,
            format!("entries that have lost their holder, and that this agent cannot take: {not_taken}"),
            "no agent serves them; its log says why. Start their holder or another agent, or register them again",
        ),
        (
            is_near(changes, CHANGES_MAX as u64),
            format!("the cluster keeps {changes} operators' changes, and refuses further ones at {CHANGES_MAX}"),
            "end the maintenances, weights and overrides that are no longer needed, or deregister their instances",
        ),
        (
            is_near(entries, TAKEN_ON_MAX),
            format!("the cluster has {entries} entries without a lease, and one agent can take at most {TAKEN_ON_MAX}"),
            "run enough agents that those left after a failure can take all, or register with leases",
        ),
        (
            lead > RANK_LEAD_SECONDS_MAX,
            format!("the ranks of writes are {lead} s ahead of the agent's clock"),
            "writes keep their order; look for a clock that is or was wrong, at this agent or at another",
        ),
    ];
    let found: Vec<_> = findings.into_iter().filter(|(is_so, ..)| *is_so).collect();
    if found.is_empty() {
        report.ok(CHECK, "no entry is withheld or left without an agent, and no limit is near");
    }
    for (_, found, next) in found {
        report.say(Grade::Warn, CHECK, found, next);
    }
}
