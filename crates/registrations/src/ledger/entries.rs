//! Entries: the shared instances without a lease. Each agent saves them all, and stands in for a holder that is gone.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::AgentLedger;
use super::version_vectors::is_presumed_removal;
use super::writes::WriteRefusal;
use tidings_core::ledger::{Claim, MemberPhase, Rank, RankedStatement, Replica, Retention, SharedId};
use tidings_core::membership::NodeId;
use tidings_core::own::{CHANGES_PER_TURN, DeadlineIndex};
use tidings_core::records::{Instance, PackedInstance};
use tidings_core::time::Time;

/// The first agent stands in for an orphan at once. If it has not, the next two try after this time, then the next
/// four.
const NEXT_AGENTS_AFTER: Duration = Duration::from_secs(2);

/// When an agent tries again to stand in for an orphan.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// The entries of the cluster. An *orphan* is one that no agent serves, or whose stand-in needs a second opinion.
#[derive(Default, Debug)]
pub(super) struct LastingEntries {
    /// Each with the record that the journal has. That is `None` for an own replica, which is saved as a service.
    known: BTreeMap<SharedId, Option<PackedInstance>>,
    stand_ins: BTreeSet<SharedId>,
    /// When this agent stands in for each orphan.
    orphans: DeadlineIndex<SharedId, Time>,
    /// The orphans that it has not tried yet, and those that it could not take.
    untried: BTreeSet<SharedId>,
    refused: BTreeSet<SharedId>,
    /// Whether the agent has read all its own replicas.
    pub(super) is_restored: bool,
}

impl LastingEntries {
    pub(super) fn has_untried_orphans(&self) -> bool {
        !self.untried.is_empty()
    }

    pub(super) fn note_known(&mut self, id: SharedId, saved: Option<PackedInstance>) {
        self.known.entry(id).or_insert(saved);
    }
}

impl AgentLedger {
    /// The number of entries in the cluster.
    pub(crate) fn entries_len(&self) -> usize {
        self.entries.known.len()
    }

    /// The number of entries that this agent serves although another one has taken their registration.
    pub(crate) fn stand_ins_len(&self) -> usize {
        self.entries.stand_ins.len()
    }

    /// The number of orphans that this agent could not stand in for.
    pub(crate) fn refused_orphans_len(&self) -> usize {
        self.entries.refused.len()
    }

    /// Notes that the agent has read all its own replicas, so that it may judge and stand in for those of others.
    pub(crate) fn end_restore(&mut self) {
        self.entries.is_restored = true;
        self.saving.restored_changes.clear();
        self.remove_all_resurrected();
    }

    /// When [`take_due_orphans`](Self::take_due_orphans) returns something next.
    pub(crate) fn next_orphan(&self) -> Option<Time> {
        self.entries.orphans.next().filter(|_| self.entries.is_restored && self.ledger.phase == MemberPhase::Ready)
    }

    /// The next orphans that this agent must stand in for. Each comes again later, unless an agent serves it by then.
    pub(crate) fn take_due_orphans(&mut self) -> Vec<(SharedId, Replica)> {
        let now = self.ledger.clock.now();
        if self.next_orphan().is_none_or(|at| at > now) {
            return Vec::new();
        }
        let ids: Vec<_> = self.entries.orphans.due(now).take(CHANGES_PER_TURN).cloned().collect();
        for id in &ids {
            self.entries.orphans.set(id, Some(now + RETRY_AFTER));
            self.entries.untried.remove(id);
        }
        // An entry that may have been removed waits until its holder has said whether it is stale.
        let unsuspected = ids.into_iter().filter(|id| !self.sync.resurrected.iter().any(|ids| ids.contains(id)));
        unsuspected.filter_map(|id| self.ledger.current(&id).cloned().map(|replica| (id, replica))).collect()
    }

    /// Notes that this agent cannot stand in for an orphan. Returns whether that is new.
    pub(crate) fn note_refused_orphan(&mut self, id: SharedId) -> bool {
        let is_new = self.entries.refused.insert(id.clone());
        self.derive_statements(&id);
        is_new
    }

    pub(super) fn is_refused_orphan(&self, id: &SharedId) -> bool {
        self.entries.refused.contains(id)
    }

    /// Writes a lasting tombstone for the entries of an id up to `rank`, when they end without a client's removal. An
    /// absent agent may have saved them.
    pub(crate) fn end_entries_up_to(&mut self, id: &SharedId, rank: Rank) {
        let entries = self.ledger.replicas.of(id).iter().filter(|replica| replica.lease.is_none());
        if let Some(latest) = entries.map(|replica| replica.rank).max() {
            self.state(RankedStatement::new(id, rank.max(latest), Retention::Lasting, Claim::Superseded));
        }
    }

    /// Prepares this agent's replica of an orphan. The rank stays, and the replica is junior to the one that it stands
    /// in for. So the entry returns to its holder, which may only have been cut off.
    pub(crate) fn stand_in(&mut self, instance: &mut Instance) -> Result<(), WriteRefusal> {
        self.next_rank()?;
        self.note_registration();
        let rank = Rank::of(instance);
        instance.registered_at = instance.registered_at.saturating_sub(1);
        rank.write(instance);
        Ok(())
    }

    /// Ends the entry of a revoked holder, unless that only stood in for another one. Returns whether this agent must
    /// withhold it. All agents do, because any other one may be revoked too.
    pub(crate) fn end_entry_of_revoked(&mut self, holder: NodeId, instance: &Instance) -> bool {
        let Some(id) = SharedId::of(instance) else { return false };
        let senior = self.ledger.replicas.of(&id).iter().max_by_key(|replica| replica.seniority());
        let Some(replica) = senior.filter(|replica| replica.holder == holder && replica.lease.is_none()) else {
            return false;
        };
        let rank = replica.rank;
        let was_registered = self.ledger.history(&id).tombstones_of(replica).all(is_presumed_removal);
        self.presume_removed(&id, rank);
        was_registered
    }

    /// Whether another agent serves a senior replica of the same registration.
    pub(crate) fn has_served_senior(&self, id: &SharedId, entry: &Instance) -> bool {
        let rank = Rank::of(entry);
        let seniority = (rank, entry.registered_at, self.ledger.me);
        self.ledger
            .replicas
            .of(id)
            .iter()
            .any(|other| other.rank == rank && other.is_served() && other.seniority() > seniority)
    }

    /// When an operator has last ended the maintenance of an id, by the hybrid logical clock; 0 if none has.
    pub(crate) fn maintenance_ended_us(&self, id: &SharedId) -> u64 {
        let end = self.ledger.history(id).changes().find(|change| change.claim == Claim::Maintenance(None));
        end.map_or(0, |end| end.rank.time_us)
    }

    /// Whether a client has removed a registration without a lease. A precaution of an agent does not count.
    pub(crate) fn is_removed_by_client(&self, id: &SharedId, rank: Rank) -> bool {
        let mut history = self.ledger.history(id);
        history.statements.retain(|statement| !is_presumed_removal(statement));
        history.ends_rank(rank)
    }

    /// The replica of another agent that the journal must have of an id.
    pub(super) fn entry_of_other(&self, id: &SharedId) -> Option<&Replica> {
        self.ledger.current(id).filter(|replica| replica.lease.is_none() && replica.holder != self.ledger.me)
    }

    /// Follows an id, after its replicas or statements have changed.
    pub(super) fn follow_entry(&mut self, id: &SharedId) {
        let entry = self.ledger.current(id).filter(|replica| replica.lease.is_none()).cloned();
        let to_save = self.entry_of_other(id).map(|replica| replica.instance.clone());
        let before = match entry {
            Some(_) => self.entries.known.insert(id.clone(), to_save.clone()),
            None => self.entries.known.remove(id),
        };
        if before.clone().flatten() != to_save {
            self.note_unsaved_entry(id);
        }
        if entry.as_ref().is_some_and(|replica| replica.holder == self.ledger.me && replica.is_stand_in()) {
            self.entries.stand_ins.insert(id.clone());
        } else {
            self.entries.stand_ins.remove(id);
        }
        self.follow_orphan(
            id,
            entry
                .as_ref()
                .filter(|replica| !replica.is_served() || replica.needs_second_opinion)
                .map(|replica| replica.holder),
        );
        if let Some(arrived) = entry.filter(|replica| before.is_none() && replica.holder != self.ledger.me) {
            self.note_arrival(id, arrived.rank);
        }
    }

    /// `lost_holder` is `None` unless the id is that of an orphan.
    fn follow_orphan(&mut self, id: &SharedId, lost_holder: Option<NodeId>) {
        let LastingEntries { orphans, untried, refused, .. } = &mut self.entries;
        let Some(lost_holder) = lost_holder else {
            orphans.set(id, None);
            untried.remove(id);
            refused.remove(id);
            return;
        };
        if !refused.contains(id) && untried.insert(id.clone()) {
            let before = self.ledger.others.preferred_to(self.ledger.me, self.has_disk);
            let place = before.filter(|agent| *agent != lost_holder).count() + 1;
            orphans.set(id, Some(self.ledger.clock.now() + NEXT_AGENTS_AFTER * place.ilog2()));
        }
    }
}
