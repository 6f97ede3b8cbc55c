//! Sessions: the lease of a client, with which all its instances end. This module knows no protocol.
//!
//! A session has no record of its own. Each of its instances names it, so any agent can resume it from the view, also
//! after a restart.
//!
//! - [`lease`] is the lease of one instance. That is all that a protocol without session ids needs.
//! - [`copies`] moves an instance between agents.
//! - [`holders`] changes or withdraws it at all of them, and [`ended`] keeps a withdrawn one from coming back.
//! - [`index`] finds the instances of a session in the view.

pub(super) mod copies;
pub(super) mod ended;
mod holders;
mod index;
pub(super) mod lease;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use tokio::time::Instant;

use self::holders::UnwantedCopy;
use self::index::{SessionIndex, SessionInstance};
use super::owner::{Asker, ChangeError};
use super::{Lease, LocalServiceError, LocalServices};
use crate::catalog::changes::{Changes, Topic};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Instance, InstanceStatus, Key};

/// Maximum number of sessions of one protocol at one agent.
pub(crate) const SESSIONS_MAX: usize = 32_768;

/// The id of a session. Its protocol chooses it, for the whole cluster.
pub(crate) type SessionId = i64;

/// What an instance says about its session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SessionTerms {
    pub(crate) id: SessionId,
    pub(crate) ttl: Duration,
}

/// Reads the terms that a protocol has stored in an instance; `None` for the instances of other protocols.
pub(crate) type TermsReader = fn(&Instance) -> Option<SessionTerms>;

/// Reads the status that a client has stated. The published one also follows from the checks and the maintenance at
/// its agent, which do not move along.
pub(crate) type StatusReader = fn(&Instance) -> InstanceStatus;

/// A renewal of a session.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Renewal {
    pub(crate) terms: SessionTerms,
    at: Instant,
}

/// Why a session cannot do what it is asked for.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SessionError {
    #[error("the session has ended, or is not known here")]
    Unknown,
    #[error("a session with this id exists already")]
    Exists,
    #[error("the limit of {SESSIONS_MAX} sessions is reached")]
    TooMany,
    #[error(transparent)]
    Instance(#[from] ChangeError),
}

impl From<LocalServiceError> for SessionError {
    fn from(error: LocalServiceError) -> Self {
        Self::Instance(error.into())
    }
}

/// The sessions of one protocol at this agent.
pub(crate) struct Sessions {
    services: LocalServices,
    terms_of: TermsReader,
    status_of: StatusReader,
    deregister_after: Duration,
    table: Mutex<SessionTable>,
}

impl Sessions {
    /// Begins with the sessions of the instances that were saved in the data directory. An instance is withdrawn
    /// `deregister_after` after its session has run out. Must be called within a tokio runtime.
    pub(crate) fn start(
        services: LocalServices,
        changes: &Arc<Changes>,
        terms_of: TermsReader,
        status_of: StatusReader,
        deregister_after: Duration,
    ) -> Arc<Self> {
        let saved = services.instances().into_iter().filter_map(|local| terms_of(&local.instance));
        let table = SessionTable {
            here: saved.map(|terms| (terms.id, LocalSession::new(terms.ttl))).collect_tree(),
            index: SessionIndex::new(Arc::clone(changes), services.registry(), terms_of),
        };
        let panics = services.registry().panics().clone();
        let sessions = Arc::new(Self { services, terms_of, status_of, deregister_after, table: Mutex::new(table) });
        let following = Arc::downgrade(&sessions);
        let mut all = lock(&sessions.services.shared.sessions);
        all.retain(|others| others.strong_count() > 0);
        all.push(Weak::clone(&following));
        drop(all);
        let wakes = changes.subscribe([Topic::Any].into());
        tokio::spawn(panics.fatal("follows the sessions of clients", async move {
            while wakes.changed().await.is_ok()
                && let Some(sessions) = following.upgrade()
            {
                drop(sessions.table());
            }
        }));
        sessions
    }

    /// Opens a session without instances. Other agents learn of it with its first instance.
    pub(crate) fn open(&self, terms: SessionTerms) -> Result<(), SessionError> {
        if self.remaining(terms.id).is_some() {
            return Err(SessionError::Exists);
        }
        *self.table().entry(terms)? = LocalSession::new(terms.ttl);
        Ok(())
    }

    /// The TTL of a session that can be used, here or at another agent. One that has run out can be used until its
    /// instances are withdrawn.
    pub(crate) fn ttl(&self, id: SessionId) -> Option<Duration> {
        let table = self.table();
        match table.here.get(&id) {
            Some(session) if session.is_closed => None,
            Some(session) if session.remaining().is_some() => Some(session.ttl),
            _ => self.current(&table, id).next().map(|one| one.terms.ttl),
        }
    }

    /// Whether this agent has had the session, and it cannot be used any more.
    pub(crate) fn has_ended(&self, id: SessionId) -> bool {
        self.ttl(id).is_none() && self.table().here.contains_key(&id)
    }

    /// How long a session lasts without a renewal. For one that is renewed at another agent, that is its whole TTL.
    pub(crate) fn remaining(&self, id: SessionId) -> Option<Duration> {
        let table = self.table();
        match table.here.get(&id) {
            Some(session) => session.remaining(),
            None => self.current(&table, id).find(|one| one.is_renewed()).map(|one| one.terms.ttl),
        }
    }

    /// The sessions that run at this agent.
    pub(crate) fn running(&self) -> Vec<SessionId> {
        self.table().here.iter().filter_map(|(id, session)| session.remaining().map(|_| *id)).collect()
    }

    /// The ids of a session's instances, at all agents.
    pub(crate) fn instance_ids(&self, id: SessionId) -> Vec<Key> {
        self.current(&self.table(), id).map(|one| one.copy.instance.id.clone()).collect()
    }

    /// Whether a session has an instance at any agent.
    pub(crate) fn has_instances(&self, id: SessionId) -> bool {
        self.current(&self.table(), id).next().is_some()
    }

    /// Registers an instance in the session that it names. A session of another agent is opened here too.
    pub(crate) async fn register(&self, instance: Instance) -> Result<(), SessionError> {
        let terms = (self.terms_of)(&instance).ok_or(SessionError::Unknown)?;
        self.table().entry(terms)?;
        self.services.register_leased(instance, self.lease(terms)).await?;
        self.note_instances(terms).await
    }

    /// Starts the time of a session anew, and takes over the instances that it has at other agents.
    pub(crate) async fn renew(&self, id: SessionId) -> Result<Renewal, SessionError> {
        if self.ttl(id).is_none() && !self.has_ended(id) {
            // Its first instance may have been registered at another agent just now.
            self.services.wait_for_gossip(Instant::now()).await;
        }
        let terms = SessionTerms { id, ttl: self.ttl(id).ok_or(SessionError::Unknown)? };
        self.table().entry(terms)?;
        // These come first, because a lease that has run out here ranks below an older copy.
        for key in self.ids_here(id) {
            // This fails only if the instance was withdrawn just now.
            let _ = self.services.renew_lease(&key).await;
        }
        let elsewhere: Vec<_> = self.current(&self.table(), id).filter(|one| !one.is_here).cloned().collect();
        for one in elsewhere {
            let status = (self.status_of)(&one.copy.instance);
            self.services.take_over(&one.copy, status, self.lease(one.terms)).await?;
        }
        self.note_instances(terms).await?;
        let at = Instant::now();
        self.table().entry(terms)?.renewed_at = Some(at);
        Ok(Renewal { terms, at })
    }

    /// Like [`renew`](Self::renew), for a client that never registers again by itself. The instances that its last
    /// agent took along when it left the cluster come back too.
    pub(crate) async fn resume(&self, id: SessionId) -> Result<Renewal, SessionError> {
        self.bring_back(id).await?;
        let renewal = self.renew(id).await;
        // The agent may have left while its instances were being taken over.
        if self.bring_back(id).await? { self.renew(id).await } else { renewal }
    }

    /// Returns whether the session had left instances behind.
    async fn bring_back(&self, id: SessionId) -> Result<bool, SessionError> {
        let left_behind: Vec<_> = self.table().index.left_behind(id).cloned().collect();
        for one in &left_behind {
            let status = (self.status_of)(&one.copy.instance);
            self.services.bring_back(&one.copy, status, self.lease(one.terms)).await?;
        }
        Ok(!left_behind.is_empty())
    }

    /// Lets a session run out now, because the connection of this renewal has broken. A session that was renewed
    /// since does not depend on that connection.
    pub(crate) async fn end_with_connection(&self, renewal: Renewal) {
        self.expire_unless_renewed_after(renewal.terms.id, renewal.at).await;
    }

    /// Lets a session run out now.
    pub(crate) async fn expire(&self, id: SessionId) {
        self.expire_unless_renewed_after(id, Instant::now()).await;
    }

    async fn expire_unless_renewed_after(&self, id: SessionId, at: Instant) {
        match self.table().here.get_mut(&id) {
            Some(session) if session.renewed_at <= Some(at) => session.renewed_at = None,
            _ => return,
        }
        for key in self.ids_here(id) {
            // This fails only if the instance was withdrawn just now.
            let _ = self.services.expire_lease(&key).await;
        }
    }

    /// Ends a session for good, here and at all agents that have instances of it, and withdraws those. After a holder
    /// has failed, the call can be repeated. If a holder forbids it, the session goes on.
    pub(crate) async fn close(&self, id: SessionId, asker: Asker) -> Result<(), SessionError> {
        if self.instance_ids(id).is_empty() && !self.has_ended(id) {
            self.services.wait_for_gossip(Instant::now()).await;
        }
        let instances: Vec<_> = self.table().index.of(id).cloned().collect();
        let unwanted: Vec<_> = instances.iter().flat_map(|one| self.ending_with(one, asker)).collect();
        let before = self.table().here.get(&id).cloned();
        match self.ttl(id) {
            Some(ttl) => self.table().entry(SessionTerms { id, ttl })?.is_closed = true,
            None if unwanted.iter().any(UnwantedCopy::needs_answer) => {}
            None => return Err(SessionError::Unknown),
        }
        let withdrawn = self.services.withdraw_copies(unwanted).await;
        if withdrawn.as_ref().is_err_and(ChangeError::is_forbidden) {
            self.table().restore(id, before);
        }
        withdrawn?;
        Ok(self.withdraw_here(id).await?)
    }

    /// The copies that end with an instance of a session: itself, and those of other sessions that it has replaced.
    fn ending_with(&self, one: &SessionInstance, asker: Asker) -> Vec<UnwantedCopy> {
        let mut copies = self.services.unwanted_copies(&one.copy.instance, asker);
        copies.retain_mut(|other| {
            let is_same_session = (self.terms_of)(&other.copy.instance).is_some_and(|terms| terms.id == one.terms.id);
            other.withdrawal.closes_session = is_same_session;
            other.copy.member.peer.id == one.copy.member.peer.id || (!one.is_replaced && !is_same_session)
        });
        copies
    }

    /// Follows a registration: in the meantime, the session may have been closed, or taken to have moved away.
    async fn note_instances(&self, terms: SessionTerms) -> Result<(), SessionError> {
        if !self.table().entry(terms)?.is_closed {
            return Ok(());
        }
        self.withdraw_here(terms.id).await?;
        Err(SessionError::Unknown)
    }

    async fn withdraw_here(&self, id: SessionId) -> Result<(), LocalServiceError> {
        for key in self.ids_here(id) {
            self.services.withdraw_if_there(&key).await?;
        }
        Ok(())
    }

    fn ids_here(&self, id: SessionId) -> Vec<Key> {
        self.table().index.of(id).filter(|one| one.is_here).map(|one| one.copy.instance.id.clone()).collect()
    }

    /// The instances of a session, without copies that a later registration has replaced or a client has withdrawn.
    fn current<'t>(&'t self, table: &'t SessionTable, id: SessionId) -> impl Iterator<Item = &'t SessionInstance> {
        table.index.of(id).filter(|one| !one.is_replaced && !self.services.has_ended(&one.copy))
    }

    const fn lease(&self, terms: SessionTerms) -> Lease {
        Lease { ttl: terms.ttl, deregister_after: self.deregister_after }
    }

    /// The table, with all changes of the view so far.
    fn table(&self) -> MutexGuard<'_, SessionTable> {
        let mut table = lock(&self.table);
        for id in table.index.update() {
            if self.has_moved_away(&table, id) {
                table.here.remove(&id);
            }
        }
        table
    }

    /// Whether all instances of a session are at other agents. Only those would learn of its end, so this agent must
    /// not go on renewing it on its own.
    fn has_moved_away(&self, table: &SessionTable, id: SessionId) -> bool {
        table.here.get(&id).is_some_and(|session| !session.is_closed)
            && !self.current(table, id).any(|one| one.is_here)
            && self.current(table, id).any(SessionInstance::is_renewed)
    }
}

impl LocalServices {
    /// Withdraws an instance of this agent, and closes its session here, because its client has closed that.
    pub(super) async fn close_session_of(&self, instance: &Instance) -> Result<(), LocalServiceError> {
        // The instance goes first. An agent that is still starting would otherwise resume the session from it.
        self.withdraw_if_there(&instance.id).await?;
        let all: Vec<_> = lock(&self.shared.sessions).iter().filter_map(Weak::upgrade).collect();
        for sessions in all {
            let Some(terms) = (sessions.terms_of)(instance) else { continue };
            // This fails only if the table lacks the session, which then cannot be renewed either.
            let _ = sessions.table().entry(terms).map(|session| session.is_closed = true);
            sessions.withdraw_here(terms.id).await?;
        }
        Ok(())
    }

    async fn withdraw_if_there(&self, id: &Key) -> Result<(), LocalServiceError> {
        match self.deregister(id).await {
            Ok(_) | Err(LocalServiceError::UnknownInstance { .. } | LocalServiceError::NotSaved(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }
}

struct SessionTable {
    here: BTreeMap<SessionId, LocalSession>,
    index: SessionIndex,
}

impl SessionTable {
    /// The session, which is opened if it is new here. Sessions that have ended are removed only to make room.
    fn entry(&mut self, terms: SessionTerms) -> Result<&mut LocalSession, SessionError> {
        if self.here.len() >= SESSIONS_MAX && !self.here.contains_key(&terms.id) {
            self.here.retain(|id, session| session.remaining().is_some() || self.index.of(*id).any(|one| one.is_here));
            if self.here.len() >= SESSIONS_MAX {
                return Err(SessionError::TooMany);
            }
        }
        Ok(self.here.entry(terms.id).or_insert_with(|| LocalSession::new(terms.ttl)))
    }

    fn restore(&mut self, id: SessionId, before: Option<LocalSession>) {
        self.here.remove(&id);
        self.here.extend(before.map(|session| (id, session)));
    }
}

/// What only this agent knows of a session.
#[derive(Clone)]
struct LocalSession {
    ttl: Duration,
    /// `None` if the session has ended with its connection.
    renewed_at: Option<Instant>,
    is_closed: bool,
}

impl LocalSession {
    fn new(ttl: Duration) -> Self {
        Self { ttl, renewed_at: Some(Instant::now()), is_closed: false }
    }

    fn remaining(&self) -> Option<Duration> {
        self.ttl.checked_sub(self.renewed_at?.elapsed()).filter(|_| !self.is_closed)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
