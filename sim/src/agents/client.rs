//! The program and the operator of one instance. They make one request at a time, each at any agent.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::Xoshiro256PlusPlus;
use tidings_core::ledger::metadata::{ETCD_LEASE, EUREKA};
use tidings_core::ledger::{BRIEF_KEPT, IdSpace, Retention, SessionKey, SharedId, StatusOverride};
use tidings_core::own::{FieldChange, Maintenance};
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;
use tidings_registrations::WriteRights;
use tidings_registrations::ledger::Removal;

use super::entries::EntryModel;
use super::model::{InstanceModel, ModelEffect, ModelState, REASON};
use super::plan::AgentCondition;
use super::process::{AgentAnswer, AgentRequest};
use super::removals::RemovalModel;
use crate::world::HostIndex;

pub(super) const SERVICE: &str = "web";

/// The TTL of a session. Long faults outlast it.
pub(super) const SESSION_TTL_S: u64 = 12;

/// How long clients write after a long fault.
pub(super) const BUSY_AGAIN_FOR: Duration = Duration::from_secs(8);

/// With small bounds, an operator's change may end once no agent that knows it has had a renewal for this long.
const CHANGES_SAFE_FOR: Duration = Duration::from_secs(8);

/// The longest time between two requests.
const GAP_MAX: Duration = Duration::from_millis(1_500);

/// How an instance stays registered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ClientKind {
    /// Until it is removed, as a key without a lease or a service of Consul's catalog.
    Lasting,
    /// By a session that moves with its client, as in etcd, ZooKeeper and Nacos.
    Session,
    /// By heartbeats, with a new registration at each agent, as in Eureka.
    Heartbeat,
}

#[derive(Debug)]
pub(super) struct SimulatedClient {
    pub(super) key: Key,
    kind: ClientKind,
    model: InstanceModel,
    /// The agent at which it renews its lease.
    pub(super) agent: HostIndex,
    pub(super) next_at: Time,
    /// After this time it only keeps its instance registered.
    writes_until: Time,
    /// When it writes once more.
    writes_again_at: Option<Time>,
    has_small_bounds: bool,
    /// When an agent that had seen its last write has last registered or renewed it.
    confirmed_at: Time,
    /// Whether the model decides the operator's changes too.
    has_sure_changes: bool,
    /// The agent that has acknowledged its last write.
    written_at: Option<HostIndex>,
    /// The request that has no answer yet.
    open: Option<ModelEffect>,
    version: u16,
    session: i64,
    /// The session of the process before, which has yet to revoke it.
    predecessor: Option<i64>,
    is_wanted: bool,
    must_register: bool,
    /// The agents that must have seen its last write. With wrong clocks, a further write is in order only there. With
    /// small bounds, only a removal there is sure to outlast its statement.
    pub(super) informed: Option<BTreeSet<HostIndex>>,
    /// Whether the model decides. A client that must heed `informed`, but does not, only needs all views to agree.
    pub(super) is_modelled: bool,
    pub(super) rights: WriteRights,
    /// Whether its instance has the address of the agent that takes the registration.
    pub(super) is_at_holders_address: bool,
    /// `None` unless its last registration is that of an entry, and it has not asked for a removal since.
    pub(super) entry: Option<EntryModel>,
    /// `None` unless its last request has removed an entry.
    pub(super) removal: Option<RemovalModel>,
}

impl SimulatedClient {
    pub(super) fn new(number: usize, kind: ClientKind, writes_until: Time) -> Self {
        Self {
            key: format!("{kind:?}-{number}/").to_lowercase().as_str().into(),
            kind,
            model: InstanceModel::new(),
            agent: 0,
            next_at: Time::ZERO,
            writes_until,
            writes_again_at: None,
            has_small_bounds: false,
            confirmed_at: Time::ZERO,
            has_sure_changes: true,
            written_at: None,
            open: None,
            version: 0,
            session: (number as i64 + 1) << 32,
            predecessor: None,
            is_wanted: false,
            must_register: false,
            informed: None,
            is_modelled: true,
            rights: WriteRights::OPEN,
            is_at_holders_address: false,
            entry: None,
            removal: None,
        }
    }

    /// Prepares for faults that outlast statements.
    pub(super) const fn meet_small_bounds(&mut self, writes_again_at: Option<Time>) {
        self.has_small_bounds = true;
        self.writes_again_at = writes_again_at;
    }

    /// Registers at the start, and then only keeps its instance registered.
    pub(super) const fn register_only_once(&mut self) {
        self.must_register = true;
        self.writes_until = Time::ZERO;
        self.writes_again_at = None;
    }

    /// An agent returns that may have a change whose end is forgotten. Only a registration keeps that from holding.
    pub(super) fn meet_forgotten_changes(&mut self) {
        self.has_sure_changes &= !self.model.allows(ModelState::default());
    }

    /// Notes that a process has ended. Its disk is sure to have only what it has acknowledged itself.
    pub(super) fn note_end_of(&mut self, host: HostIndex, keeps_its_disk: bool) {
        if let Some(entry) = &mut self.entry {
            entry.note_end_of(host);
        }
        self.removal.take_if(|removal| removal.agent == host);
        if let Some(informed) = self.informed.as_mut()
            && (!keeps_its_disk || self.written_at != Some(host))
        {
            informed.remove(&host);
        }
    }

    /// Notes the condition of the agent that gets the open request.
    pub(super) fn note_request(&mut self, agent: AgentCondition) {
        match (self.open, &mut self.entry) {
            (Some(ModelEffect::Register(version)), entry) if self.kind == ClientKind::Lasting && self.is_modelled => {
                *entry = Some(EntryModel::new(version, agent, self.is_at_holders_address));
            }
            (Some(ModelEffect::Remove), entry) => *entry = None,
            (Some(effect), Some(entry)) => entry.note_request(effect),
            _ => {}
        }
    }

    pub(super) const fn is_waiting(&self) -> bool {
        self.open.is_some()
    }

    /// The next request, and the agent that gets it. `any` is a random agent.
    pub(super) fn ask(
        &mut self,
        now: Time,
        any: HostIndex,
        rng: &mut Xoshiro256PlusPlus,
    ) -> Option<(HostIndex, AgentRequest)> {
        self.next_at = now + rng.random_range(Duration::from_millis(1)..GAP_MAX);
        let may_write = self.is_informed(any);
        let write = may_write.then(|| self.choose_write(now, rng)).flatten();
        let may_move = self.is_busy(now) && (may_write || !self.has_small_bounds);
        if matches!(write, Some((ModelEffect::Register(_), _))) || (may_move && rng.random_bool(0.25)) {
            self.agent = any;
        }
        let renews = self.is_wanted && !self.must_register && self.kind != ClientKind::Lasting;
        let (agent, (effect, request)) = match write {
            Some(write) => (any, write),
            None if renews => (self.agent, (ModelEffect::Renew, AgentRequest::Renew(self.key.clone(), self.session()))),
            None => return None,
        };
        self.open = Some(effect);
        Some((agent, request))
    }

    /// Asks for a registration, without a random choice.
    #[cfg(test)]
    pub(super) fn ask_to_register(&mut self) -> AgentRequest {
        let (effect, request) = self.registration();
        self.open = Some(effect);
        request
    }

    /// Asks for a lasting removal of its id, without a random choice.
    #[cfg(test)]
    pub(super) fn ask_to_remove(&mut self) -> AgentRequest {
        self.open = Some(ModelEffect::Remove);
        self.is_wanted = false;
        AgentRequest::Remove(Removal::Id(self.id(), Retention::Lasting))
    }

    /// Asks for the removal of all ids with its key as their prefix, as Consul's catalog does.
    #[cfg(test)]
    pub(super) fn ask_to_remove_prefix(&mut self) -> AgentRequest {
        self.open = Some(ModelEffect::Remove);
        self.is_wanted = false;
        self.entry = None;
        AgentRequest::Remove(Removal::Prefix(SharedId::prefix(IdSpace::Etcd, self.key.as_str())))
    }

    /// Takes the answer of `agent`, and returns what was asked. `next` is the agent to try after a failure.
    pub(super) fn hear(&mut self, answer: AgentAnswer, agent: HostIndex, next: HostIndex, now: Time) -> ModelEffect {
        let effect = self.open.take().expect("an agent answers each request once");
        let changes_safe_for = if self.has_small_bounds { CHANGES_SAFE_FOR } else { BRIEF_KEPT };
        let is_unconfirmed = now.since(self.confirmed_at) > changes_safe_for;
        self.has_sure_changes &= !(is_unconfirmed && self.kind != ClientKind::Lasting && self.model.has_changes());
        let confirms = matches!(effect, ModelEffect::Renew | ModelEffect::Register(_)) && self.is_informed(agent);
        if confirms && answer == AgentAnswer::Done {
            self.confirmed_at = now;
        }
        match (effect, answer) {
            (ModelEffect::Renew, AgentAnswer::Done) => {}
            (ModelEffect::Renew | ModelEffect::Register(_), AgentAnswer::NotFound) => {
                self.session += 1;
                self.must_register = true;
            }
            (ModelEffect::Renew, _) => self.agent = next,
            (_, AgentAnswer::NotFound | AgentAnswer::TryAgain) => {}
            (_, AgentAnswer::Done | AgentAnswer::Unsaved) => {
                self.model.acknowledge(effect);
                if effect == ModelEffect::Remove && self.has_lasting_removals() {
                    self.removal = Some(RemovalModel::new(agent));
                }
                self.must_register = false;
                self.written_at = Some(agent);
                self.informed.iter_mut().for_each(|informed| *informed = [agent].into());
            }
            (_, AgentAnswer::Lost) => {
                self.model.leave_open(effect);
                self.informed.iter_mut().for_each(BTreeSet::clear);
            }
        }
        effect
    }

    /// Compares what all views list at the end with the model.
    pub(super) fn check(&self, listed: Option<&Instance>) -> Result<(), String> {
        let seen = ModelState::of(listed);
        let has_run_out = self.kind != ClientKind::Lasting && (!self.is_wanted || self.must_register);
        let is_allowed = match has_run_out {
            true => seen == ModelState::default() || (self.kind == ClientKind::Heartbeat && self.model.allows(seen)),
            false if self.has_sure_changes => self.model.allows(seen),
            false => self.model.allows_version(seen),
        };
        if is_allowed || !self.is_modelled { Ok(()) } else { Err(format!("is {seen:?}; allowed is {:?}", self.model)) }
    }

    /// With small bounds, a removal is forgotten within seconds.
    fn has_lasting_removals(&self) -> bool {
        self.kind == ClientKind::Lasting && self.is_modelled && !self.has_small_bounds
    }

    fn is_informed(&self, agent: HostIndex) -> bool {
        self.informed.as_ref().is_none_or(|informed| informed.contains(&agent))
    }

    fn is_busy(&self, now: Time) -> bool {
        now < self.writes_until || self.writes_again_at.is_some_and(|at| at <= now && now < at + BUSY_AGAIN_FOR)
    }

    fn choose_write(&mut self, now: Time, rng: &mut Xoshiro256PlusPlus) -> Option<(ModelEffect, AgentRequest)> {
        if self.must_register {
            return Some(self.registration());
        }
        if let Some(id) = self.predecessor.take() {
            return Some((
                ModelEffect::RevokePredecessor,
                AgentRequest::Close(SessionKey { space: IdSpace::Etcd, id }),
            ));
        }
        if !self.is_busy(now) {
            return None;
        }
        let weight = rng.random_range(2..100);
        let is_on = rng.random_bool(0.7);
        let (effect, change) = match (rng.random_range(0..20), self.kind) {
            (0..4, _) => return Some(self.registration()),
            _ if !self.is_wanted => return None,
            (4..7, _) => return Some(self.removal(rng)),
            (7..9, ClientKind::Session) => {
                self.predecessor = Some(self.session);
                self.session += 1;
                return Some(self.registration());
            }
            (7..9, ClientKind::Heartbeat) => {
                (ModelEffect::Override(is_on), FieldChange::Override(is_on.then_some(StatusOverride::OutOfService)))
            }
            (9..11, _) => (ModelEffect::Weight(weight), FieldChange::Weight(weight)),
            (11..14, _) => {
                let maintenance = is_on.then(|| Maintenance { reason: REASON.into(), until_ms: None });
                (ModelEffect::Maintenance(is_on), FieldChange::Maintenance(maintenance))
            }
            _ => return None,
        };
        Some((effect, AgentRequest::Change(self.id(), change)))
    }

    fn registration(&mut self) -> (ModelEffect, AgentRequest) {
        self.version += 1;
        self.removal = None;
        (self.is_wanted, self.must_register) = (true, true);
        let (key, value) = match self.kind {
            ClientKind::Lasting => (ETCD_LEASE, "0/0".to_owned()),
            ClientKind::Session => (ETCD_LEASE, format!("{:x}/{SESSION_TTL_S}", self.session)),
            ClientKind::Heartbeat => {
                // A copy whose removal is forgotten lasts until its lease runs out.
                let ttl_s = if self.has_small_bounds { SESSION_TTL_S } else { 90 };
                (EUREKA, format!(r#"{{"duration_s":{ttl_s},"status":"UP"}}"#))
            }
        };
        let ip = if self.is_at_holders_address { [0; 4] } else { [10, 1, 0, 1] };
        let instance = Instance::new(SERVICE, SocketAddr::from((ip, self.version))).expect("the name is valid");
        let instance = instance.with_id(self.key.as_str()).with_meta(key, value);
        (ModelEffect::Register(self.version), AgentRequest::Register(Box::new(instance), Vec::new()))
    }

    fn removal(&mut self, rng: &mut Xoshiro256PlusPlus) -> (ModelEffect, AgentRequest) {
        let request = match (self.kind, self.session()) {
            (_, Some(session)) if rng.random_bool(0.5) => AgentRequest::Close(session),
            (ClientKind::Lasting, _) if rng.random_bool(0.3) => {
                AgentRequest::Remove(Removal::Prefix(SharedId::prefix(IdSpace::Etcd, self.key.as_str())))
            }
            (ClientKind::Heartbeat, _) => AgentRequest::Remove(Removal::Id(self.id(), Retention::Brief)),
            _ => AgentRequest::Remove(Removal::Id(self.id(), Retention::Lasting)),
        };
        self.is_wanted = false;
        self.session += 1;
        let is_revoked = matches!(request, AgentRequest::Close(_));
        (if is_revoked { ModelEffect::Revoke(self.version) } else { ModelEffect::Remove }, request)
    }

    fn session(&self) -> Option<SessionKey> {
        (self.kind == ClientKind::Session).then_some(SessionKey { space: IdSpace::Etcd, id: self.session })
    }

    pub(super) fn id(&self) -> SharedId {
        let space = if self.kind == ClientKind::Heartbeat { IdSpace::Eureka } else { IdSpace::Etcd };
        SharedId::new(space, self.key.as_str(), None, None)
    }
}
