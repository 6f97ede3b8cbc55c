//! The drain of one instance. It ends with a withdrawal, unless the client sends heartbeats: that client would register
//! again at once. Its instance stays, without calls, until it is registered anew or the heartbeats end.

use std::sync::Arc;

use super::answers::{FailedSave, Promise};
use super::registering::ReplicaCause;
use super::sharing::{RemovalReach, removal_of};
use super::{AgentWrites, WriteTicket};
use crate::checks::CheckKind;
use crate::definition::Origin;
use crate::error::LocalServiceError;
use crate::lease::Lease;
use crate::registered_instance::RegisteredInstance;
use crate::rights::WriteRights;
use tidings_core::ledger::{IdSpace, NamedLease, Rank, SharedId};
use tidings_core::own::{OperatorChanges, OwnInstance};
use tidings_core::records::{Instance, Key};

/// A drain that has begun.
#[derive(Debug)]
pub struct InstanceDrain {
    id: Key,
    serial: u64,
    end: DrainEnd,
}

#[derive(Debug)]
enum DrainEnd {
    Withdrawal,
    /// The removal of a shared instance ranks before all that is registered during the drain.
    Removal(Arc<Instance>, Rank),
    Stay,
}

impl RegisteredInstance {
    /// A client with a connection is told of its withdrawal, and does not register again.
    pub(super) fn has_heartbeats(&self) -> bool {
        let checks = || self.checks.values().map(|state| &state.check);
        self.origin == Origin::Client
            && checks().any(|check| matches!(check.kind, CheckKind::Ttl { .. }))
            && !checks().any(|check| check.is_of_connection())
    }
}

/// # Drains
impl AgentWrites {
    /// Publishes that an instance drains. When all members know that, call [`end_drain`](Self::end_drain).
    pub fn begin_drain(
        &mut self,
        id: &Key,
        reach: RemovalReach,
        rights: &WriteRights,
    ) -> Result<(WriteTicket, InstanceDrain), LocalServiceError> {
        let mut next = self.draft_for(id, rights)?;
        let end = match self.shared_replica(id) {
            _ if self.is_renewed(id) => DrainEnd::Stay,
            Some(replica) => DrainEnd::Removal(Arc::clone(&replica), self.removal_rank(&replica, reach)?),
            None => DrainEnd::Withdrawal,
        };
        let drain = InstanceDrain { id: id.clone(), serial: next.serial, end };
        next.changes.is_draining = true;
        rights.check_policy(next.stated())?;
        self.check_publishable(&next)?;
        self.put(next);
        let promise = Promise { failed_save: FailedSave::Ignored, ..Promise::of_records(vec![id.clone()]) };
        // Only the end waits for the disk, but the record may be waiting for the save of an earlier write.
        let is_held = self.saving.defers_record(id);
        Ok((if is_held { self.answer_after_save(promise) } else { self.answer_after_publication(promise) }, drain))
    }

    /// Ends a drain. If its id was registered again meanwhile, the new instance stays as it is.
    pub fn end_drain(&mut self, drain: InstanceDrain, rights: &WriteRights) -> Result<WriteTicket, LocalServiceError> {
        let own = self.registered(&drain.id).map(|(own, _)| own.clone());
        self.undoing.note_drain_end(&drain.id, drain.serial);
        match (drain.end, own) {
            (DrainEnd::Removal(replica, rank), _) => self.remove(&removal_of(&replica), rank, rights),
            (DrainEnd::Withdrawal, Some(own)) if own.serial == drain.serial => self.deregister(&drain.id, rights),
            (DrainEnd::Stay, Some(own)) if own.changes.is_draining => Ok(self.keep_drained(own)),
            _ => Ok(self.answer_now(Promise::default())),
        }
    }

    /// The operator's changes end as at a withdrawal, so that the next run starts without them.
    fn keep_drained(&mut self, mut own: OwnInstance) -> WriteTicket {
        if let Some(id) = SharedId::of(own.stated()) {
            self.ledger.end_changes_of(&id);
            self.saving.note_statement();
        }
        own.changes = OperatorChanges { is_draining: true, ..OperatorChanges::default() };
        let id = own.stated().id.clone();
        self.table.set_drained(&id);
        self.put(own);
        self.withdraw_if_drained(&id);
        self.answer_after_save(Promise::default())
    }

    /// Moves here the drained instance of another agent, whose client now sends its heartbeats here.
    pub fn move_drained(
        &mut self,
        replica: Instance,
        lease: Lease,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        let promise = self.add_leased(replica, lease, ReplicaCause::Move, rights)?;
        Ok(self.answer_after_save(promise))
    }

    /// Whether this replica continues one that drains: it has moved, or is of the same session. A session of Nacos may
    /// be named after its instance, and then tells nothing.
    pub(super) fn continues_drain(&self, replica: &Instance, cause: ReplicaCause) -> bool {
        let own = self.shared_replica(&replica.id);
        let elsewhere = || Some(self.ledger.current(&SharedId::of(replica)?)?.instance.unpack());
        let Some(before) = own.or_else(elsewhere).filter(|one| OperatorChanges::of(one).is_draining) else {
            return false;
        };
        let session = |instance: &Instance| NamedLease::of(instance).and_then(|lease| lease.session);
        let is_same_run = session(replica).is_some_and(|one| Some(one) == session(&before))
            && IdSpace::of(replica) != Some(IdSpace::Nacos);
        cause == ReplicaCause::Move || (cause == ReplicaCause::Registration && is_same_run)
    }

    /// Withdraws a drained instance whose reports have ended. A lease has its own time for that.
    pub(super) fn withdraw_if_drained(&mut self, id: &Key) {
        if self.registered(id).is_some_and(|(own, one)| one.is_drained && !own.is_shared()) && !self.is_renewed(id) {
            self.remove_instance(id);
            self.saving.save_soon(self.now());
        }
    }

    /// A shared instance without a lease has no client that would register it again.
    fn is_renewed(&self, id: &Key) -> bool {
        self.registered(id).is_some_and(|(own, registration)| {
            let is_awaited = registration.checks.values().any(|state| state.expires().is_some());
            registration.has_heartbeats()
                && if own.is_shared() { NamedLease::of(own.stated()).is_some() } else { is_awaited }
        })
    }
}
