//! The rules for agents of earlier releases, and for what they have saved.
//!
//! This file is about agents of 0.1.2, which read no statements. They withdraw a replica that a later one replaces, but
//! must be asked to withdraw one that was removed: a *stray* replica.

mod horizons;
mod rollback;
mod unranked;

use std::collections::BTreeSet;

use crate::ledger::{AgentLedger, Removal, WriteRefusal};
use crate::{AgentWrites, LocalServiceError, WriteRights, WriteTicket};
use tidings_core::ledger::{IdHistory, NamedLease, Rank, Replica, Retention, SharedId};
use tidings_core::own::CopyWithdrawal;
use tidings_core::records::Instance;

/// A removed replica at a holder of an earlier release.
#[derive(Clone, Debug)]
pub struct StrayReplica {
    /// The replica.
    pub replica: Replica,
    /// Whether a token was checked for its removal. The request to the holder has the same rights.
    pub has_token: bool,
}

impl StrayReplica {
    /// `None` unless a statement ends the replica.
    fn of(replica: &Replica, history: &IdHistory<'_>) -> Option<Self> {
        let has_token = history.tombstones_of(replica).map(|tombstone| tombstone.has_token).max()?;
        Some(Self { replica: replica.clone(), has_token })
    }
}

/// What an agent knows of the replicas at such holders.
#[derive(Default, Debug)]
pub(crate) struct EarlierReleases {
    /// The ids that have a removed replica there.
    stray: BTreeSet<SharedId>,
    unranked: unranked::UnrankedEntries,
    pub(crate) has_changed: bool,
    /// The ranks of the operators' changes that were in the journal at the start, until the replicas are restored.
    pub(crate) saved_changes: BTreeSet<Rank>,
    /// Whether the journal had a version vector. If not, an agent of 0.1.3 or earlier has written it.
    pub(crate) has_saved_vector: bool,
}

impl AgentLedger {
    /// Whether there may be new [stray replicas](Self::stray_replicas) since the last call.
    pub fn take_strays_changed(&mut self) -> bool {
        std::mem::take(&mut self.compat.has_changed)
    }

    /// The ended replicas at holders of earlier releases. This agent must ask those to withdraw them.
    pub fn stray_replicas(&mut self) -> Vec<StrayReplica> {
        let mut ids = std::mem::take(&mut self.compat.stray);
        ids.retain(|id| !self.stray_replicas_of(id).is_empty());
        let replicas = ids.iter().flat_map(|id| self.stray_replicas_of(id)).collect();
        self.compat.stray = ids;
        let mut replicas = if self.is_keeper() { replicas } else { Vec::new() };
        replicas.extend(self.stray_unranked_entries());
        replicas
    }

    fn stray_replicas_of(&self, id: &SharedId) -> Vec<StrayReplica> {
        let unbound = self
            .ledger
            .replicas
            .of(id)
            .iter()
            .filter(|replica| replica.has_live_holder() && !replica.holder_reads_statements);
        unbound.filter_map(|replica| StrayReplica::of(replica, &self.ledger.history(id))).collect()
    }

    pub(crate) fn find_strays(&mut self, id: &SharedId) {
        if !self.stray_replicas_of(id).is_empty() {
            self.compat.has_changed |= self.compat.stray.insert(id.clone());
        }
    }

    /// Such a holder makes an operator's change in its replica alone. The change must outlast that replica.
    pub(crate) fn state_changes_of_old_holder(&mut self, id: &SharedId, before: &Replica) {
        if !before.holder_reads_statements {
            let before = before.instance.unpack();
            let rank = self.rank_to_remove(&before).edited();
            for statement in self.unstated_changes(id, &before, rank) {
                self.state(statement);
            }
        }
    }

    fn state_withdrawal(
        &mut self,
        id: SharedId,
        replica: &Instance,
        which: CopyWithdrawal,
    ) -> Result<(), WriteRefusal> {
        let counts = self.current(&id).is_none_or(|current| current.rank <= Rank::of(replica));
        match NamedLease::of(replica).and_then(|lease| lease.session).filter(|_| which.closes_session) {
            Some(session) => self.close_session(session, true)?,
            None if counts => {
                self.remove(&[Removal::Id(id, Retention::of(replica))], self.rank_to_remove(replica), true)?;
            }
            None => self.supersede(replica),
        }
        Ok(())
    }
}

impl AgentWrites {
    /// Does what such an agent means when it asks this one to withdraw a replica. It also asks for replicas that were
    /// replaced, and its next registration ranks by its own clock. So the statement ends no later registration.
    pub fn withdraw_replica(
        &mut self,
        replica: &Instance,
        which: CopyWithdrawal,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        let id = SharedId::of(replica).ok_or_else(|| LocalServiceError::unknown(&replica.id))?;
        self.check_access(Some(&replica.id), rights)?;
        self.state(&replica.id, |ledger| ledger.state_withdrawal(id, replica, which))
    }
}
