//! The figures of an agent's writes, for its metrics.

use super::AgentWrites;
use crate::checks::Level;
use crate::definition::Origin;
use tidings_core::ledger::StatementClass;

/// Counters since the start, and current numbers. Each field is the metric of the same name.
#[derive(Clone, Copy, Default, Debug)]
#[expect(missing_docs, reason = "the agent's metrics describe them")]
pub struct WriteCounts {
    pub instances: u64,
    pub checks: u64,
    pub checks_critical: u64,
    pub results: u64,
    pub results_critical: u64,
    pub not_run: u64,
    pub level_changes: u64,
    pub held_down: u64,
    pub ttl_expired: u64,
    pub deregistered_critical: u64,
    pub publish_retries: u64,
    pub limited: u64,
    pub saves: u64,
    pub saves_failed: u64,
    pub unsaved: u64,
    pub entries_lost: u64,
    pub lost_at_restart: u64,
    pub lacks_directory: u64,
    pub open_maintenance: u64,
    pub statements: u64,
    pub withheld: u64,
    pub taken_on: u64,
    pub not_taken: u64,
    pub operator_changes: u64,
    pub lasting_entries: u64,
    pub rank_lead_seconds: u64,
}

impl AgentWrites {
    /// The figures at this moment.
    pub fn counts(&self) -> WriteCounts {
        let of_clients = self.table.instances().values().filter(|registration| registration.origin == Origin::Client);
        WriteCounts {
            instances: self.table.instances().len() as u64,
            checks: self.table.owners().len() as u64,
            checks_critical: self.table.checks().filter(|check| check.level() == Level::Critical).count() as u64,
            publish_retries: self.own.delays(),
            lost_at_restart: if self.has_disk() { 0 } else { of_clients.count() as u64 },
            lacks_directory: self.why_no_directory().is_some().into(),
            open_maintenance: self.own.member_maintenance().is_some_and(|one| one.until_ms.is_none()).into(),
            statements: self.ledger.statements_len() as u64,
            withheld: self.withholding.entries.len() as u64,
            taken_on: self.ledger.stand_ins_len() as u64,
            not_taken: self.ledger.refused_orphans_len() as u64,
            operator_changes: self.ledger.store.units(StatementClass::Changes) as u64,
            lasting_entries: self.ledger.entries_len() as u64,
            rank_lead_seconds: self.ledger.clock.lead_us() / 1_000_000,
            ..self.counts
        }
    }
}
