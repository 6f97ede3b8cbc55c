//! Sessions: the lease of a client, with which all its instances end. This module knows no protocol.
//!
//! The [ledger](tidings_registrations::ledger) knows which sessions run, and which instances they have. A protocol
//! without session ids needs only the [`Lease`] of one instance.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::owner::Asker;
use super::requester::rights_of_token;
use super::shared::unless_only_unsaved;
use super::{Lease, LocalServiceError, LocalServices};
use crate::checks::CheckOutcome;
use tidings_core::ledger::{IdSpace, NamedLease, Replica, SessionKey};
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::time::Time;
use tidings_registrations::lease_check_id;
pub use tidings_registrations::ledger::SESSIONS_MAX;
use tidings_registrations::ledger::{AgentLedger, SessionRefusal};

/// The id of a session. Its protocol chooses it, for the whole cluster.
pub type SessionId = i64;

/// What an instance says about its session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SessionTerms {
    pub id: SessionId,
    pub ttl: Duration,
}

/// Reads the status that a client has stated. The published one also follows from the checks and the maintenance at
/// its agent, which do not move along.
pub(crate) type StatusReader = fn(&Instance) -> InstanceStatus;

/// A renewal of a session.
#[derive(Clone, Copy, Debug)]
pub struct Renewal {
    pub terms: SessionTerms,
    at: Time,
}

/// Why a session cannot do what it is asked for.
#[derive(Debug, thiserror::Error)]
pub enum SessionError {
    #[error("the session has ended, or is not known here")]
    Unknown,
    #[error("a session with this id exists already")]
    Exists,
    #[error("the limit of {SESSIONS_MAX} sessions is reached")]
    TooMany,
    #[error(transparent)]
    Instance(#[from] LocalServiceError),
}

impl From<SessionRefusal> for SessionError {
    fn from(refusal: SessionRefusal) -> Self {
        match refusal {
            SessionRefusal::Unknown => Self::Unknown,
            SessionRefusal::Exists => Self::Exists,
            SessionRefusal::TooMany => Self::TooMany,
        }
    }
}

impl LocalServices {
    /// Registers an instance with a lease, or replaces the one with its id. The lease starts anew.
    ///
    /// # Errors
    /// As for [`register`](Self::register), but a failure to save is only logged and tried again.
    pub async fn register_leased(&self, instance: Instance, lease: Lease) -> Result<(), LocalServiceError> {
        let rights = &self.shared.rights();
        let service = Arc::clone(&instance.service);
        let begun =
            self.shared.begin(|writes| writes.register_leased(instance, lease, rights).map(|ticket| (ticket, ())));
        self.note_registration(&service, begun.is_ok());
        self.shared.answer(begun?.0).await
    }

    /// Takes over the drained instance of another agent, whose client has sent a heartbeat here. It stays drained.
    #[doc(hidden)]
    pub async fn move_drained(&self, replica: Instance, lease: Lease) -> Result<(), LocalServiceError> {
        let rights = &self.shared.rights();
        self.shared.write(|writes| writes.move_drained(replica, lease, rights)).await
    }

    /// Starts the lease of an instance anew, even if it has run out.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownCheck`] if the instance has no lease here.
    pub async fn renew_lease(&self, id: &Key) -> Result<(), LocalServiceError> {
        self.report(&lease_check_id(id), CheckOutcome::passing("renewed")).await
    }

    /// Lets the lease of an instance run out now, because the connection that kept it alive has ended.
    ///
    /// # Errors
    /// [`LocalServiceError::UnknownCheck`] if the instance has no lease here.
    pub async fn expire_lease(&self, id: &Key) -> Result<(), LocalServiceError> {
        self.report(&lease_check_id(id), Lease::lost_connection()).await
    }
}

/// The sessions of one protocol at this agent.
pub struct Sessions {
    services: LocalServices,
    space: IdSpace,
    status_of: StatusReader,
    deregister_after: Duration,
}

impl Sessions {
    /// Begins with the sessions of the instances that were saved in the data directory. An instance is withdrawn
    /// `deregister_after` after its session has run out.
    pub fn start(
        services: LocalServices,
        space: IdSpace,
        status_of: StatusReader,
        deregister_after: Duration,
    ) -> Arc<Self> {
        let sessions = Self { services, space, status_of, deregister_after };
        for local in sessions.services.instances() {
            // This fails for the instances of other protocols.
            let _ = sessions.enter(&local.instance);
        }
        Arc::new(sessions)
    }

    /// Opens a session without instances. Other agents learn of it with its first instance.
    pub fn open(&self, terms: SessionTerms) -> Result<(), SessionError> {
        Ok(self.with(terms.id, |ledger, key| ledger.open_session(key, terms.ttl))?)
    }

    /// See [`AgentLedger::session_ttl`].
    pub fn ttl(&self, id: SessionId) -> Option<Duration> {
        self.with(id, |ledger, key| ledger.session_ttl(key))
    }

    /// Whether this agent knows that the session cannot be used any more.
    pub fn has_ended(&self, id: SessionId) -> bool {
        self.with(id, |ledger, key| ledger.has_session_ended(key))
    }

    /// See [`AgentLedger::session_remaining`].
    pub fn remaining(&self, id: SessionId) -> Option<Duration> {
        self.with(id, |ledger, key| ledger.session_remaining(key))
    }

    /// The sessions that run at this agent.
    pub fn running(&self) -> Vec<SessionId> {
        self.services.shared.with(|writes| writes.ledger().running_sessions(self.space))
    }

    /// The ids of a session's instances, at all agents.
    pub fn instance_ids(&self, id: SessionId) -> Vec<Key> {
        self.replicas(id).iter().map(|replica| replica.instance.id().clone()).collect()
    }

    /// Whether a session has an instance at any agent.
    pub fn has_instances(&self, id: SessionId) -> bool {
        self.with(id, |ledger, key| ledger.session_replicas(key).next().is_some())
    }

    /// Registers an instance in the session that it names. A session of another agent is opened here too.
    pub async fn register(&self, instance: Instance) -> Result<(), SessionError> {
        self.check_registration(&instance)?;
        let ttl = self.enter(&instance)?;
        Ok(self.services.register_leased(instance, self.lease(ttl)).await?)
    }

    /// Checks that the client and the agent may register an instance, in the session that it names if any.
    pub fn check_registration(&self, instance: &Instance) -> Result<(), LocalServiceError> {
        let rights = self.services.shared.rights();
        rights.require_service(&instance.service)?;
        rights.check_policy(instance)?;
        NamedLease::of(instance).and_then(|lease| lease.session).map_or(Ok(()), |session| self.check_access(session.id))
    }

    /// A client may use a session only if it may write all its instances.
    fn check_access(&self, id: SessionId) -> Result<(), LocalServiceError> {
        let rights = rights_of_token();
        if rights.limit.is_some() { rights.require_replicas(&self.replicas(id)) } else { Ok(()) }
    }

    /// Starts the time of a session anew, and takes over the instances that it has at other agents, or had at one that
    /// has stopped.
    pub async fn renew(&self, id: SessionId) -> Result<Renewal, SessionError> {
        self.wait_unless_known(id).await;
        self.check_access(id)?;
        let shared = &self.services.shared;
        let rights = &shared.rights();
        let (pending, renewal) = shared.begin(|writes| {
            let renewed = writes.renew_session(self.key(id), self.status_of, self.deregister_after, rights);
            renewed.map(|renewed| (renewed.ticket, renewed))
        })?;
        shared.answer(pending).await?;
        Ok(Renewal { terms: SessionTerms { id, ttl: renewal.ttl }, at: renewal.at })
    }

    /// Waits for gossip if the session is unknown. Its first instance may have been registered elsewhere just now.
    async fn wait_unless_known(&self, id: SessionId) {
        if self.ttl(id).is_none() && !self.has_ended(id) {
            self.services.wait_for_gossip(Instant::now()).await;
        }
    }

    /// Lets a session run out now, because the connection of this renewal has broken. A session that was renewed
    /// since does not depend on that connection.
    pub async fn end_with_connection(&self, renewal: Renewal) {
        self.expire_unless_renewed_after(renewal.terms.id, renewal.at).await;
    }

    /// Lets a session run out now.
    pub async fn expire(&self, id: SessionId) {
        self.expire_unless_renewed_after(id, self.services.registry().seam().clock().now()).await;
    }

    /// Ends a session at all agents, and removes the instances that are still its own. If a holder forbids that, the
    /// session goes on.
    pub async fn close(&self, id: SessionId, asker: Asker) -> Result<(), SessionError> {
        let rights = &self.services.shared.rights_of(asker);
        let replicas = self.replicas(id);
        rights.require_replicas(&replicas)?;
        if !replicas.is_empty() {
            self.services.shared.check_right_to_change()?;
        }
        let shared = &self.services.shared;
        let (pending, ()) =
            shared.begin(|writes| writes.close_session(self.key(id), rights).map(|ticket| (ticket, ())))?;
        shared.note_statement(&replicas, "had its lease revoked");
        Ok(shared.answer(pending).await.or_else(unless_only_unsaved)?)
    }

    /// Withdraws the instances of a session whose client has gone without a word. It may only have lost its connection,
    /// so the operator's changes stay.
    pub async fn release(&self, id: SessionId) -> Result<(), SessionError> {
        let released = self.services.shared.write(|writes| writes.release_session(self.key(id))).await;
        Ok(released.or_else(unless_only_unsaved)?)
    }

    async fn expire_unless_renewed_after(&self, id: SessionId, at: Time) {
        // This write has no step that can fail.
        let _ = self.services.shared.write(|writes| Ok(writes.expire_session(self.key(id), at))).await;
    }

    /// Opens the session that an instance names, unless it is open. Returns the TTL of the instance.
    fn enter(&self, instance: &Instance) -> Result<Duration, SessionError> {
        let lease = NamedLease::of(instance).ok_or(SessionError::Unknown)?;
        let session = lease.session.filter(|key| key.space == self.space).ok_or(SessionError::Unknown)?;
        self.with(session.id, |ledger, key| ledger.enter_session(key, lease.ttl))?;
        Ok(lease.ttl)
    }

    fn replicas(&self, id: SessionId) -> Vec<Replica> {
        self.with(id, |ledger, key| ledger.session_replicas(key).cloned().collect())
    }

    const fn lease(&self, ttl: Duration) -> Lease {
        Lease { ttl, deregister_after: self.deregister_after }
    }

    fn with<T>(&self, id: SessionId, work: impl FnOnce(&mut AgentLedger, SessionKey) -> T) -> T {
        self.services.shared.with(|writes| work(writes.ledger_mut(), self.key(id)))
    }

    const fn key(&self, id: SessionId) -> SessionKey {
        SessionKey { space: self.space, id }
    }
}
