//! The writes of a session: the lease of a client, with which all its instances end.

use std::time::Duration;

use super::answers::{FailedSave, Promise};
use super::registering::ReplicaCause;
use super::{AgentWrites, WriteTicket};
use crate::error::LocalServiceError;
use crate::lease::{Lease, lease_check_id};
use crate::ledger::SessionRefusal;
use crate::rights::WriteRights;
use tidings_core::ledger::{NamedLease, SessionKey};
use tidings_core::records::{Instance, InstanceStatus};
use tidings_core::time::Time;

/// A renewal of a session.
#[derive(Clone, Copy, Debug)]
pub struct RenewedSession {
    /// The TTL of the session.
    pub ttl: Duration,
    /// When it was renewed.
    pub at: Time,
    /// Its answer says whether the instances that the session had at other agents are here now.
    pub ticket: WriteTicket,
}

/// # Sessions
impl AgentWrites {
    /// Starts the time of a session anew, and moves here the instances that it has at other agents, or had at one that
    /// has stopped. `status_of` reads the status that the client has stated: the checks and the maintenance of an agent
    /// do not move along. Such an instance is withdrawn `deregister_after` after the session has run out.
    pub fn renew_session(
        &mut self,
        key: SessionKey,
        status_of: fn(&Instance) -> InstanceStatus,
        deregister_after: Duration,
        rights: &WriteRights,
    ) -> Result<RenewedSession, SessionRefusal> {
        let renewal = self.ledger.renew_session(key)?;
        let revision = self.revision;
        for id in &renewal.held {
            self.renew_lease(id);
        }
        let mut promise = Promise::default();
        for replica in renewal.moving {
            let ttl = NamedLease::of(&replica).map_or(renewal.ttl, |named| named.ttl);
            let status = status_of(&replica);
            let lease = Lease { ttl, deregister_after };
            match self.add_leased(replica.with_status(status), lease, ReplicaCause::Move, rights) {
                Ok(moved) => promise.records.extend(moved.records),
                // A later registration here has replaced the instance.
                Err(LocalServiceError::UnknownInstance { .. }) => {}
                Err(error) => promise.failure = promise.failure.or(Some(error)),
            }
        }
        let ticket = match promise.records.is_empty() {
            true => self.answer_after_change_since(revision, promise),
            false => self.answer_after_save(Promise {
                is_shared: true,
                starts_leases: true,
                failed_save: FailedSave::Ignored,
                ..promise
            }),
        };
        Ok(RenewedSession { ttl: renewal.ttl, at: renewal.at, ticket })
    }

    /// Lets a session run out now, unless it was renewed after `at`.
    pub fn expire_session(&mut self, key: SessionKey, at: Time) -> WriteTicket {
        let revision = self.revision;
        for id in self.ledger.expire_session(key, at) {
            self.apply_result(&lease_check_id(&id), None, Lease::lost_connection());
        }
        self.answer_after_change_since(revision, Promise::default())
    }

    /// Ends a session at all agents, and removes the instances that are still its own.
    pub fn close_session(&mut self, key: SessionKey, rights: &WriteRights) -> Result<WriteTicket, LocalServiceError> {
        for replica in self.ledger.session_replicas(key) {
            rights.require_service(replica.instance.service())?;
        }
        self.state(|ledger| ledger.close_session(key, rights.has_token))
    }

    /// Withdraws the instances of a session whose client has gone without a word. It may only have lost its connection,
    /// so the operator's changes stay.
    pub fn release_session(&mut self, key: SessionKey) -> Result<WriteTicket, LocalServiceError> {
        self.state(|ledger| {
            let replicas: Vec<_> = ledger.session_replicas(key).map(|replica| replica.instance.unpack()).collect();
            for replica in &replicas {
                ledger.supersede(replica);
            }
            Ok(())
        })
    }
}
