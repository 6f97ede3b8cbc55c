//! Sessions: the lease of a client, with which all its instances end.
//!
//! A session has no record of its own. Each of its instances names it, so any agent can resume it from their replicas.

use std::collections::BTreeMap;
use std::time::Duration;

use super::AgentLedger;
use super::writes::WriteRefusal;
use tidings_core::ledger::{Claim, IdSpace, RankedStatement, Replica, Retention, SessionKey, SharedId};
use tidings_core::membership::NodeId;
use tidings_core::own::OperatorChanges;
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;

/// Maximum number of sessions of one protocol at one agent.
pub const SESSIONS_MAX: usize = 32_768;
/// An id with this many statements gets none for a further closed session. Each write of the id reads them all.
const CLOSINGS_STATED_MAX: usize = 64;

/// Why a session cannot be opened or used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SessionRefusal {
    /// It has ended, or is not known here.
    Unknown,
    /// A session with this id runs already.
    Exists,
    /// The agent has [`SESSIONS_MAX`] sessions.
    TooMany,
}

/// What an agent must do to renew a session.
#[derive(Debug)]
pub(crate) struct SessionRenewal {
    /// The TTL of the session.
    pub(crate) ttl: Duration,
    /// When it was renewed.
    pub(crate) at: Time,
    /// The agent's own replicas, whose leases start anew.
    pub(crate) held: Vec<Key>,
    /// The instances to [move here](AgentLedger::move_here), each with the weight that its client has registered.
    pub(crate) moving: Vec<Instance>,
}

/// The sessions whose clients have been at this agent.
#[derive(Default, Debug)]
pub(crate) struct LocalSessions(BTreeMap<IdSpace, BTreeMap<i64, LocalSession>>);

#[derive(Clone, Copy, Debug)]
struct LocalSession {
    ttl: Duration,
    /// `None` if the session has ended with its connection.
    renewed_at: Option<Time>,
    /// When a client asked for the session here, by the hybrid logical clock. It may choose the id of a closed one.
    opened_us: u64,
    /// Whether its client has been at another agent since the last renewal here.
    has_moved: bool,
}

impl LocalSession {
    const fn new(ttl: Duration, now: Time) -> Self {
        Self { ttl, renewed_at: Some(now), opened_us: 0, has_moved: false }
    }

    fn remaining(&self, now: Time) -> Option<Duration> {
        self.ttl.checked_sub(now.since(self.renewed_at?))
    }
}

impl LocalSessions {
    /// Notes where the replica that counts is.
    pub(crate) fn note_holder(&mut self, winner: &Replica, me: NodeId) {
        if let Some(session) = winner.session().and_then(|key| self.of(key.space).get_mut(&key.id)) {
            session.has_moved |= winner.holder != me;
        }
    }

    fn at(&self, key: SessionKey) -> Option<&LocalSession> {
        self.0.get(&key.space)?.get(&key.id)
    }

    fn of(&mut self, space: IdSpace) -> &mut BTreeMap<i64, LocalSession> {
        self.0.entry(space).or_default()
    }
}

impl AgentLedger {
    /// Opens a session without instances. Other agents learn of it with its first instance.
    ///
    /// # Errors
    /// It exists, or there are too many.
    pub fn open_session(&mut self, key: SessionKey, ttl: Duration) -> Result<(), SessionRefusal> {
        if self.session_remaining(key).is_some() {
            return Err(SessionRefusal::Exists);
        }
        let opened_us = self.ledger.clock.next_rank(self.ledger.me).time_us;
        *self.local_session(key, ttl)? = LocalSession { opened_us, ..LocalSession::new(ttl, self.ledger.clock.now()) };
        Ok(())
    }

    /// Notes that a session gets an instance here. One of another agent is opened here too.
    ///
    /// # Errors
    /// It was closed, or there are too many.
    pub fn enter_session(&mut self, key: SessionKey, ttl: Duration) -> Result<(), SessionRefusal> {
        if self.is_session_closed(key) { Err(SessionRefusal::Unknown) } else { self.local_session(key, ttl).map(drop) }
    }

    /// Starts the time of a session anew.
    ///
    /// # Errors
    /// It is not known, or there are too many.
    pub(crate) fn renew_session(&mut self, key: SessionKey) -> Result<SessionRenewal, SessionRefusal> {
        let ttl = self.session_ttl(key).ok_or(SessionRefusal::Unknown)?;
        let at = self.ledger.clock.now();
        let session = self.local_session(key, ttl)?;
        session.ttl = ttl;
        session.renewed_at = Some(at);
        session.has_moved = false;
        let mut renewal = SessionRenewal { ttl, at, held: Vec::new(), moving: Vec::new() };
        for id in self.ledger.replicas.ids_of_session(key) {
            let Some(current) = self.ledger.current(id).filter(|replica| replica.session() == Some(key)) else {
                continue;
            };
            // A senior replica at a silent holder would make this agent withdraw its own when that holder is back.
            let senior =
                self.ledger.replicas.of(id).iter().max_by_key(|replica| replica.seniority()).unwrap_or(current);
            if senior.is_at(self.ledger.me, current.instance.id()) {
                renewal.held.push(current.instance.id().clone());
                continue;
            }
            let instance = current.instance.unpack();
            if !OperatorChanges::of(&instance).is_draining {
                let weight = OperatorChanges::registered_weight(&instance);
                renewal.moving.push(Instance::clone(&instance).with_weight(weight));
            }
        }
        Ok(renewal)
    }

    /// Lets a session run out now, unless it was renewed after `at`. Returns the agent's own replicas that run out.
    pub(crate) fn expire_session(&mut self, key: SessionKey, at: Time) -> Vec<Key> {
        match self.sessions.of(key.space).get_mut(&key.id) {
            Some(session) if session.renewed_at <= Some(at) => session.renewed_at = None,
            _ => return Vec::new(),
        }
        self.own_replicas_of(key).map(|replica| replica.instance.id().clone()).collect()
    }

    /// Ends a session at all agents, with the instances that are still its own.
    ///
    /// # Errors
    /// The agent takes no writes now, or a holder forbids it.
    pub(crate) fn close_session(&mut self, key: SessionKey, has_token: bool) -> Result<(), WriteRefusal> {
        let rank = self.next_rank()?;
        let replicas: Vec<_> = self.session_replicas(key).cloned().collect();
        let has_token = self.check_rights(&replicas, has_token)?;
        let closed = RankedStatement::new(&key.subject(), rank, Retention::Brief, Claim::SessionClosed(key));
        self.state(RankedStatement { has_token, ..closed });
        for replica in &replicas {
            let instance = replica.instance.unpack();
            self.supersede(&instance);
            // Agents behind a partition may have an operator's change of the id, and will never see this replica.
            let has_room = |id: &SharedId| self.ledger.store.about(id.clone()).count() < CLOSINGS_STATED_MAX;
            if let Some(id) = SharedId::of(&instance).filter(|id| has_room(id) && self.may_state_sessions_ahead()) {
                self.state(RankedStatement::new(&id, replica.rank, Retention::Brief, Claim::InSession(Some(key))));
            }
        }
        self.sessions.of(key.space).entry(key.id).and_modify(|session| session.renewed_at = None);
        Ok(())
    }

    /// The replicas that count of a session's instances, at all agents.
    pub fn session_replicas(&self, key: SessionKey) -> impl Iterator<Item = &Replica> {
        let current = self.ledger.replicas.ids_of_session(key).filter_map(|id| self.ledger.current(id));
        current.filter(move |replica| replica.session() == Some(key))
    }

    /// The TTL of a session that can be used, here or at another agent. One that has run out can be used until its
    /// instances are withdrawn.
    pub fn session_ttl(&self, key: SessionKey) -> Option<Duration> {
        let here = self.running_session(key).map(|session| session.ttl);
        here.or_else(|| Some(self.session_replicas(key).next()?.lease?.ttl))
    }

    /// How long a session lasts without a renewal. For one that is renewed at another agent, that is its whole TTL.
    pub fn session_remaining(&self, key: SessionKey) -> Option<Duration> {
        let here = self.running_session(key).and_then(|session| session.remaining(self.ledger.clock.now()));
        if self.sessions.at(key).is_some_and(|session| !session.has_moved) {
            return here;
        }
        let elsewhere = self.session_replicas(key).find(|replica| replica.is_served() || replica.has_departed());
        elsewhere.and_then(|replica| Some(replica.lease?.ttl)).or(here)
    }

    /// Whether this agent knows that the session cannot be used any more.
    pub fn has_session_ended(&self, key: SessionKey) -> bool {
        let was_last_here = self.sessions.at(key).is_some_and(|session| !session.has_moved);
        self.is_session_closed(key) || (was_last_here && self.session_ttl(key).is_none())
    }

    /// The ids of the sessions that run at this agent.
    pub fn running_sessions(&self, space: IdSpace) -> Vec<i64> {
        let ids = self.sessions.0.get(&space).into_iter().flat_map(BTreeMap::keys).copied();
        ids.filter(|id| self.running_session(SessionKey { space, id: *id }).is_some()).collect()
    }

    /// Ends a session here whose instances this agent has dropped. It may still run at another agent.
    pub(super) fn lose_session(&mut self, key: SessionKey) {
        if let Ok(session) = self.local_session(key, Duration::ZERO) {
            session.renewed_at = None;
        }
    }

    pub(super) fn is_session_running(&self, key: SessionKey) -> bool {
        self.running_session(key).is_some()
    }

    fn running_session(&self, key: SessionKey) -> Option<&LocalSession> {
        let session = self.sessions.at(key).filter(|session| session.remaining(self.ledger.clock.now()).is_some());
        session.filter(|_| !self.is_session_closed(key))
    }

    fn is_session_closed(&self, key: SessionKey) -> bool {
        let opened_us = self.sessions.at(key).map_or(0, |session| session.opened_us);
        let is_closed = self.ledger.store.about(key.subject()).any(|closed| closed.rank.time_us > opened_us);
        is_closed && self.session_replicas(key).next().is_none()
    }

    fn own_replicas_of(&self, key: SessionKey) -> impl Iterator<Item = &Replica> {
        let replicas = self.ledger.replicas.ids_of_session(key).flat_map(|id| self.ledger.replicas.of(id));
        replicas.filter(move |replica| {
            replica.holder == self.ledger.me && !replica.has_departed() && replica.session() == Some(key)
        })
    }

    /// The session, which is opened if it is new here. Sessions that have ended are removed only to make room.
    fn local_session(&mut self, key: SessionKey, ttl: Duration) -> Result<&mut LocalSession, SessionRefusal> {
        let space = key.space;
        if self.sessions.of(space).len() >= SESSIONS_MAX && self.sessions.at(key).is_none() {
            // Only a client of etcd holds a session that has no instances, and needs an agent to remember that.
            let is_needed = |key| {
                self.own_replicas_of(key).next().is_some()
                    || (space == IdSpace::Etcd && self.running_session(key).is_some())
            };
            let ids = self.sessions.0[&space].keys().copied();
            let unneeded: Vec<_> = ids.filter(|id| !is_needed(SessionKey { space, id: *id })).collect();
            if unneeded.is_empty() {
                return Err(SessionRefusal::TooMany);
            }
            self.sessions.of(space).retain(|id, _| unneeded.binary_search(id).is_err());
        }
        Ok(self.sessions.of(space).entry(key.id).or_insert(LocalSession::new(ttl, self.ledger.clock.now())))
    }
}
