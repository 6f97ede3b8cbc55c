//! Removals and operators' changes of shared instances, wherever their replicas are, and what all statements require of
//! the replicas here.

use std::sync::Arc;

use super::answers::Promise;
use super::changing::check_field;
use super::{AgentWrites, WriteTicket};
use crate::SERVICES_LOG;
use crate::error::LocalServiceError;
use crate::ledger::{AgentLedger, Removal, ReplicaAction, WriteRefusal, with_override};
use crate::rights::WriteRights;
use tidings_core::ledger::{CHANGES_MAX, Rank, Retention, SharedId};
use tidings_core::membership::NodeId;
use tidings_core::own::{FieldChange, Maintenance, OperatorChanges};
use tidings_core::records::{Instance, Key};

/// The end of a maintenance is converted between clocks at each reconciliation, so it may differ by this much.
const END_TOLERANCE_MS: u64 = 50;

/// Which registrations a holder ends when it removes its replica.
#[derive(Clone, Copy, Debug)]
pub enum RemovalReach {
    /// All so far, seen or not.
    UntilNow,
    /// None after the replica. A request that was passed on may arrive late, and its sender states a removal of its
    /// own.
    ThisReplica,
}

/// The removal of the id of this instance; none if it is not shared.
pub fn removal_of(instance: &Instance) -> Vec<Removal> {
    SharedId::of(instance).map(|id| Removal::Id(id, Retention::of(instance))).into_iter().collect()
}

/// # Shared instances
impl AgentWrites {
    /// A rank above all that this agent has seen. A removal with it ends all that was written before now.
    pub fn next_rank(&mut self) -> Result<Rank, LocalServiceError> {
        self.ledger.next_rank().map_err(|refusal| self.error_of(&Key::member(), refusal))
    }

    /// Ends the registrations and changes of these ids up to `rank`, whether this agent has seen them or not.
    pub fn remove(
        &mut self,
        removals: &[Removal],
        rank: Rank,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        for removal in removals.iter().filter(|_| rights.limit.is_some()) {
            let mut removed = self.ledger.removed_by(removal);
            removed.retain(|replica| replica.rank <= rank);
            rights.require_replicas(&removed)?;
        }
        self.state(|ledger| ledger.remove(removals, rank, rights.has_token))
    }

    /// Makes an operator's change of the instance whose replica this is. Its holder need not be running.
    pub fn state_change(
        &mut self,
        replica: &Instance,
        change: FieldChange,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        rights.require_service(&replica.service)?;
        check_field(&change)?;
        let id = SharedId::of(replica).ok_or_else(|| LocalServiceError::unknown(&replica.id))?;
        self.ledger.change(&id, change, rights.has_token).map_err(|refusal| self.error_of(&replica.id, refusal))?;
        self.saving.note_statement();
        Ok(self.answer_after_reconciliation(Promise { applied_to: Some(id), ..Promise::shared() }))
    }

    /// The record of this agent's replica; `None` unless it has a shared instance with this key.
    pub fn shared_replica(&self, key: &Key) -> Option<Arc<Instance>> {
        self.registered(key).filter(|(own, _)| own.is_shared()).map(|(own, _)| self.own.record_of(own))
    }

    /// The name of a member, or its id if it is no longer listed.
    pub fn member_name(&self, id: NodeId) -> String {
        let members = self.own.view().members();
        let member = members.iter().find(|member| member.peer.id == id);
        member.map_or_else(|| id.to_string(), |member| member.name.to_string())
    }

    /// Makes a client's statement.
    pub(super) fn state(
        &mut self,
        write: impl FnOnce(&mut AgentLedger) -> Result<(), WriteRefusal>,
    ) -> Result<WriteTicket, LocalServiceError> {
        write(&mut self.ledger).map_err(|refusal| self.error_of(&Key::member(), refusal))?;
        self.saving.note_statement();
        Ok(self.answer_after_reconciliation(Promise::shared()))
    }

    pub(super) fn error_of(&self, key: &Key, refusal: WriteRefusal) -> LocalServiceError {
        match refusal {
            WriteRefusal::Joining => LocalServiceError::Joining,
            WriteRefusal::Leaving => LocalServiceError::Leaving,
            WriteRefusal::NotRegistered => LocalServiceError::unknown(key),
            WriteRefusal::NeedsToken(id, holder) => {
                LocalServiceError::GuardedElsewhere { id, owner: self.member_name(holder) }
            }
            WriteRefusal::HolderOnly(id, holder) => {
                LocalServiceError::HolderOnly { id, owner: self.member_name(holder) }
            }
            WriteRefusal::TooManyChanges => LocalServiceError::TooMany {
                what: "changes by operators in the cluster",
                count: CHANGES_MAX + 1,
                limit: CHANGES_MAX,
            },
        }
    }

    pub(super) fn removal_rank(&mut self, replica: &Instance, reach: RemovalReach) -> Result<Rank, LocalServiceError> {
        let now = self.next_rank()?;
        let current = SharedId::of(replica).and_then(|id| self.ledger.current(&id));
        Ok(match reach {
            RemovalReach::UntilNow => now,
            RemovalReach::ThisReplica if current.is_some_and(|one| one.rank == Rank::of(replica)) => {
                self.ledger.rank_to_remove(replica)
            }
            RemovalReach::ThisReplica => Rank::of(replica),
        })
    }

    /// Withdraws and changes the next replicas as the statements of all agents require.
    pub(super) fn reconcile_due(&mut self) {
        for key in self.ledger.take_due_replicas() {
            if let Some(replica) = self.shared_replica(&key) {
                let action = self.ledger.reconcile(&replica);
                self.apply_action(&key, action);
            }
        }
    }

    pub(super) fn apply_action(&mut self, key: &Key, action: ReplicaAction) {
        let revision = self.revision;
        match action {
            ReplicaAction::Serve(changes) => {
                self.apply_changes(key, changes);
                self.reconcile_entry_health(key);
            }
            ReplicaAction::Withdraw => {
                tracing::debug!(target: SERVICES_LOG, id = %key, "withdrawn: it has ended, or has moved to another agent");
                self.remove_instance(key);
            }
            ReplicaAction::Withhold => {
                self.withhold_own(key);
                let id = self.shared_replica(key).and_then(|replica| SharedId::of(&replica));
                if let Some(id) = &id {
                    self.ledger.end_changes_of(id);
                }
                self.remove_instance(key);
            }
        }
        if self.revision != revision {
            self.saving.save_soon(self.now());
        }
    }

    /// Gives a replica exactly these changes of an operator.
    fn apply_changes(&mut self, key: &Key, changes: OperatorChanges) {
        let Ok(mut next) = self.draft(key) else { return };
        let overridden = with_override(next.stated(), &changes);
        let has_them = next.changes.weight == changes.weight
            && is_same_maintenance(next.changes.maintenance.as_ref(), changes.maintenance.as_ref());
        if has_them && overridden.is_none() {
            return;
        }
        if let Some(overridden) = overridden {
            next.restate(Arc::new(overridden));
        }
        next.changes.weight = changes.weight;
        next.changes.maintenance = changes.maintenance;
        self.put(next);
    }
}

fn is_same_maintenance(one: Option<&Maintenance>, other: Option<&Maintenance>) -> bool {
    let Some((one, other)) = one.zip(other) else { return one == other };
    let end_ms = |of: &Maintenance| of.until_ms.unwrap_or(u64::MAX);
    one.reason == other.reason && end_ms(one).abs_diff(end_ms(other)) <= END_TOLERANCE_MS
}
