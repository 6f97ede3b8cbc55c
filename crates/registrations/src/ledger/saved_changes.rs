//! Turns the operators' changes in a saved replica into statements. Releases before 0.1.3 saved them only there.

use std::sync::Arc;
use std::time::Duration;

use super::{AgentLedger, ReplicaAction};
use tidings_core::ledger::{Claim, LearnedFrom, Rank, RankedStatement, Retention, SharedId};
use tidings_core::own::OperatorChanges;
use tidings_core::records::Instance;

impl AgentLedger {
    /// Like [`restore`](Self::restore), for a replica that was saved without statements. A journal of statements is
    /// then from before a rollback, so the replica has later changes.
    pub(crate) fn restore_without_statements(&mut self, instance: &Instance) -> ReplicaAction {
        self.restore_with_changes(instance, true)
    }

    /// States the changes that were saved only with the replica.
    pub(super) fn state_saved_changes(&mut self, id: &SharedId, instance: &Instance, is_journal_outdated: bool) {
        let is_outdated =
            |statement: &RankedStatement| is_journal_outdated && self.saving.restored_changes.contains(&statement.rank);
        let outdated = self.ledger.store.about(id.clone()).filter(|one| is_outdated(one));
        let rank = outdated.map(|one| one.rank).fold(Rank::of(instance), Rank::max);
        let mut unstated = self.unstated_changes(id, instance, rank.edited());
        unstated.retain(|statement| {
            self.ledger.store.at(&statement.slot()).is_none_or(|kept| is_outdated(&kept.statement))
        });
        for statement in unstated {
            self.role().learn(statement, LearnedFrom::Disk, Duration::ZERO);
        }
    }

    /// Where the changes that a replica has applied differ from the statements, what those would have to say with this
    /// rank.
    fn unstated_changes(&self, id: &SharedId, replica: &Instance, rank: Rank) -> Vec<RankedStatement> {
        let applied = OperatorChanges::of(replica);
        let stated = self.ledger.changes_for(replica);
        let reason = |changes: &OperatorChanges| changes.maintenance.as_ref().map(|one| Arc::clone(&one.reason));
        let weight = applied.weight.filter(|set| set.weight != set.instead_of);
        let differences = [
            (!stated.has_weight_of(&applied)).then_some(Claim::Weight(weight)),
            (reason(&applied) != reason(&stated)).then(|| self.maintenance_claim(applied.maintenance.as_ref(), rank)),
            stated.overridden_status(replica).map(|_| Claim::Override(applied.status)),
        ];
        differences
            .into_iter()
            .flatten()
            .map(|claim| RankedStatement::new(id, rank, Retention::of(replica), claim))
            .collect()
    }
}
