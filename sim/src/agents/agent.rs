//! A simulated agent. The ledger and the journal are those of real agents. This file stands in for their tasks and
//! sockets, and keeps their order: rank, save, publish, answer.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt as _;
use serde::{Deserialize, Serialize};
use tidings_core::effect::{Input, Report};
use tidings_core::journal::JournalEntry;
use tidings_core::ledger::metadata::OPERATOR_CHANGES;
use tidings_core::ledger::{
    CopyDuty, FieldChange, Ledger, NamedLease, OperatorChanges, Removal, SessionKey, SharedId, WriteRefusal,
};
use tidings_core::records::{Instance, InstanceStatus, Key, Statement};
use tidings_core::time::Time;
use tidings_core::view::View;

use super::disk::SimulatedFile;
use crate::world::{HostIndex, World};

/// What no client waits for is saved after this time.
const SAVE_AFTER: Duration = Duration::from_millis(200);

/// The longest time that a disk takes for a sync.
const SYNC_MAX: Duration = Duration::from_millis(60);

/// What a client or an operator asks of an agent.
#[derive(Clone, Debug)]
pub(super) enum AgentRequest {
    Register(Box<Instance>),
    /// Renews a session, or a lease of Eureka.
    Renew(Key, Option<SessionKey>),
    Remove(Removal),
    Close(SessionKey),
    Change(SharedId, FieldChange),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum AgentAnswer {
    Done,
    NotFound,
    /// Nothing was changed.
    TryAgain,
    /// The agent has ended meanwhile, so the write may have been made or not.
    Lost,
}

/// The journals of statements and of copies.
#[derive(Default, Debug)]
pub(super) struct AgentDisk {
    statements: SimulatedFile,
    copies: SimulatedFile,
}

/// One start of a member.
#[derive(Debug)]
pub(super) struct SimulatedAgent {
    host: HostIndex,
    ledger: Ledger,
    view: View,
    disk: Option<AgentDisk>,
    /// Whether it has read its disk. A program that only embeds the library never does.
    is_loaded: bool,
    copies: BTreeMap<Key, HeldCopy>,
    save_at: Option<Time>,
    /// The requests that wait for the next write to the disk.
    waiting: Vec<WaitingRequest>,
    /// When the present write is synced, and the requests that wait for it.
    syncing: Option<(Time, Vec<WaitingRequest>)>,
    answers: Vec<(usize, AgentAnswer)>,
}

#[derive(Debug)]
struct WaitingRequest {
    client: usize,
    publishes: Vec<Key>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct HeldCopy {
    stated: Instance,
    changes: OperatorChanges,
    is_expired: bool,
    /// With this, a few copies make a file so large that changes are appended.
    padding: String,
    #[serde(skip)]
    expires_at: Option<Time>,
    #[serde(skip)]
    is_unsaved: bool,
}

impl JournalEntry for HeldCopy {
    fn key(&self) -> &str {
        self.stated.id.as_str()
    }
}

impl HeldCopy {
    fn published(&self) -> Instance {
        let mut instance = self.stated.clone();
        instance.weight = self.changes.weight.map_or(instance.weight, |set| set.weight);
        if let Some(maintenance) = &self.changes.maintenance {
            instance.status = InstanceStatus::Maintenance(maintenance.reason.clone());
        }
        if self.is_expired {
            let otherwise = std::mem::replace(&mut instance.status, InstanceStatus::Critical);
            instance = instance.with_meta(Instance::LEASE_EXPIRED, otherwise.as_str());
        }
        self.changes.write(&mut instance);
        instance
    }

    fn start_lease(&mut self, now: Time) {
        self.expires_at = NamedLease::of(&self.stated).map(|lease| now + lease.ttl);
    }
}

impl SimulatedAgent {
    /// The node on `host` must have just started.
    pub(super) fn new(world: &World, host: HostIndex, disk: Option<AgentDisk>) -> Self {
        Self {
            host,
            ledger: Ledger::new(world.node(host).expect("it has just started").peer().id),
            view: View::new(),
            disk,
            is_loaded: false,
            copies: BTreeMap::new(),
            save_at: None,
            waiting: Vec::new(),
            syncing: None,
            answers: Vec::new(),
        }
    }

    pub(super) const fn is_loaded(&self) -> bool {
        self.is_loaded
    }

    /// Whether its records say all that it knows.
    pub(super) fn is_idle(&self) -> bool {
        self.is_loaded && self.ledger.next_wake().is_none()
    }

    /// The instances with this key that callers find here.
    pub(super) fn listed(&self, service: &str, key: &Key) -> Vec<Instance> {
        let service = self.view.reader().peek(service);
        let all = service.iter().flat_map(|service| service.packed()).filter(|one| one.instance.id() == key);
        all.map(|one| Instance::clone(&one.instance.unpack())).collect()
    }

    /// Its own copy, which is all that a member of an earlier release sees.
    pub(super) fn held(&self, key: &Key) -> Option<Instance> {
        self.copies.get(key).map(HeldCopy::published)
    }

    pub(super) fn take_answers(&mut self) -> Vec<(usize, AgentAnswer)> {
        std::mem::take(&mut self.answers)
    }

    /// Reads the disk, and takes requests from now on.
    pub(super) fn load(&mut self, world: &mut World) {
        self.is_loaded = true;
        self.follow(world);
        self.ledger.start_agent(self.disk.as_mut().map(|disk| disk.statements.recover()));
        for mut copy in self.disk.as_mut().map(|disk| disk.copies.recover::<HeldCopy>()).unwrap_or_default() {
            let (key, duty) = (copy.stated.id.clone(), self.ledger.restore(&copy.published()));
            copy.start_lease(world.now());
            self.copies.insert(key.clone(), copy);
            self.carry_out(&key, duty);
            self.save_and_publish(world, &key);
        }
    }

    /// Ends the process. Returns its disk, and the clients that get no answer.
    pub(super) fn end(mut self, world: &mut World) -> (Option<AgentDisk>, Vec<usize>) {
        if let Some(disk) = &mut self.disk {
            if disk.statements.tear(world.rng()) {
                disk.copies.tear(world.rng());
            }
            disk.copies.lose_write();
        }
        let unanswered = self.syncing.into_iter().flat_map(|(_, requests)| requests).chain(self.waiting);
        (self.disk, unanswered.map(|request| request.client).collect())
    }

    pub(super) fn request(&mut self, world: &mut World, client: usize, request: AgentRequest) {
        self.follow(world);
        let is_renewal = matches!(request, AgentRequest::Renew(..));
        match self.write(world, request) {
            Ok(publishes) if is_renewal && publishes.is_empty() => self.answers.push((client, AgentAnswer::Done)),
            Ok(publishes) => {
                self.waiting.push(WaitingRequest { client, publishes });
                self.save_at = Some(world.now());
            }
            Err(WriteRefusal::NotRegistered) => self.answers.push((client, AgentAnswer::NotFound)),
            Err(_) => self.answers.push((client, AgentAnswer::TryAgain)),
        }
        self.work(world);
    }

    /// When [`work`](Self::work) must be called even if the node gets no input.
    pub(super) fn next_work(&self) -> Option<Time> {
        let disk = self.syncing.as_ref().map(|(at, _)| *at).or(self.save_at);
        [self.ledger.next_wake(), self.ledger.next_duty(), disk].into_iter().flatten().min()
    }

    /// Does all that is due.
    pub(super) fn work(&mut self, world: &mut World) {
        self.follow(world);
        for page in self.ledger.take_due_pages() {
            let number = page.number;
            if world.give_input(self.host, Input::State(Statement::Page(page))).is_err() {
                self.ledger.note_refused_page(number);
            }
        }
        for key in self.ledger.take_due_copies() {
            let Some(before) = self.held(&key) else { continue };
            let duty = self.ledger.duty(&before);
            self.carry_out(&key, duty);
            if self.held(&key) != Some(before) {
                self.save_and_publish(world, &key);
            }
        }
        self.expire_leases(world);
        self.use_disk(world);
    }

    /// Passes the events of the node through the ledger to the view.
    fn follow(&mut self, world: &mut World) {
        let mut reports: Vec<_> = world.take_events(self.host).into_iter().map(Report::from).collect();
        self.ledger.set_time(world.read_clocks(self.host));
        let Some(node) = world.node_mut(self.host) else { return };
        self.ledger.follow(node, &mut reports);
        if !reports.is_empty() {
            reports.iter().for_each(|report| self.view.apply_report(report));
            self.view.publish();
        }
    }

    /// Returns the copies to publish once they are saved.
    fn write(&mut self, world: &mut World, request: AgentRequest) -> Result<Vec<Key>, WriteRefusal> {
        match request {
            AgentRequest::Register(mut instance) => {
                if let Some(NamedLease { session: Some(session), ttl }) = NamedLease::of(&instance) {
                    self.ledger.enter_session(session, ttl).map_err(|_| WriteRefusal::NotRegistered)?;
                }
                self.ledger.register(&mut instance)?;
                return Ok(vec![self.hold(world, *instance)]);
            }
            AgentRequest::Renew(_, Some(session)) => return self.renew_session(world, session),
            AgentRequest::Renew(key, None) => self.renew_lease(world, &key)?,
            AgentRequest::Remove(removal) => {
                let rank = self.ledger.next_rank()?;
                self.ledger.remove(&[removal], rank, false)?;
            }
            AgentRequest::Close(session) => self.ledger.close_session(session, false)?,
            AgentRequest::Change(id, change) => self.ledger.change(&id, change, false)?,
        }
        Ok(Vec::new())
    }

    fn renew_session(&mut self, world: &mut World, session: SessionKey) -> Result<Vec<Key>, WriteRefusal> {
        let renewal = self.ledger.renew_session(session).map_err(|_| WriteRefusal::NotRegistered)?;
        renewal.held.iter().try_for_each(|key| self.renew_lease(world, key))?;
        let take_over = |mut copy: Instance| {
            copy.meta.retain(|key, _| ![OPERATOR_CHANGES, Instance::LEASE_EXPIRED].contains(&&**key));
            self.ledger.take_over(&mut copy)?;
            Ok(self.hold(world, copy.with_status(InstanceStatus::Passing)))
        };
        renewal.moving.into_iter().map(take_over).collect()
    }

    fn renew_lease(&mut self, world: &mut World, key: &Key) -> Result<(), WriteRefusal> {
        let copy = self.copies.get_mut(key).ok_or(WriteRefusal::NotRegistered)?;
        copy.start_lease(world.now());
        if std::mem::take(&mut copy.is_expired) {
            self.save_and_publish(world, key);
        }
        Ok(())
    }

    fn expire_leases(&mut self, world: &mut World) {
        let now = world.now();
        let is_due = |copy: &&mut HeldCopy| !copy.is_expired && copy.expires_at.is_some_and(|at| at <= now);
        while let Some(copy) = self.copies.values_mut().find(is_due) {
            copy.is_expired = true;
            let key = copy.stated.id.clone();
            self.save_and_publish(world, &key);
        }
    }

    fn hold(&mut self, world: &mut World, mut stated: Instance) -> Key {
        let (key, changes) = (stated.id.clone(), self.ledger.changes_for(&stated));
        changes.apply_status(&mut stated);
        let padding = " ".repeat(if self.host == 0 { 6_000 } else { 0 });
        let mut copy = HeldCopy { stated, changes, is_expired: false, padding, expires_at: None, is_unsaved: true };
        copy.start_lease(world.now());
        self.copies.insert(key.clone(), copy);
        self.save_and_publish(world, &key);
        key
    }

    fn carry_out(&mut self, key: &Key, duty: CopyDuty) {
        match (duty, self.copies.get_mut(key)) {
            (CopyDuty::Serve(changes), Some(copy)) => {
                changes.apply_status(&mut copy.stated);
                copy.changes = changes;
            }
            _ => drop(self.copies.remove(key)),
        }
    }

    /// Saves a copy soon, and publishes it unless it is a new one that is not saved yet.
    fn save_and_publish(&mut self, world: &mut World, key: &Key) {
        if let Some(disk) = &mut self.disk {
            disk.copies.set(key.as_str(), self.copies.get(key));
            self.save_at.get_or_insert(world.now() + SAVE_AFTER);
        }
        self.publish(world, key);
    }

    /// Returns false if the node refuses it, as it does while it drains.
    fn publish(&self, world: &mut World, key: &Key) -> bool {
        match self.copies.get(key) {
            Some(copy) => copy.is_unsaved || world.register(self.host, copy.published()).is_ok(),
            None => !world.registered(self.host).any(|own| own == key) || world.withdraw(self.host, key).is_ok(),
        }
    }

    fn use_disk(&mut self, world: &mut World) {
        let now = world.now();
        if let Some((_, requests)) = self.syncing.take_if(|(at, _)| *at <= now) {
            self.disk
                .iter_mut()
                .flat_map(|disk| [&mut disk.statements, &mut disk.copies])
                .for_each(SimulatedFile::sync);
            requests.into_iter().for_each(|request| self.answer(world, &request));
        }
        if self.ledger.has_unsaved() {
            self.save_at.get_or_insert(now + SAVE_AFTER);
        }
        if self.syncing.is_none() && self.save_at.take_if(|at| *at <= now).is_some() {
            if let Some(disk) = &mut self.disk {
                self.ledger.take_unsaved().iter().for_each(|(key, entry)| disk.statements.set(key, entry.as_ref()));
                disk.statements.begin_write();
                disk.copies.begin_write();
            }
            let takes = world.rng().random_range(Duration::from_millis(1)..SYNC_MAX);
            self.syncing = Some((now + takes, std::mem::take(&mut self.waiting)));
        }
    }

    fn answer(&mut self, world: &mut World, request: &WaitingRequest) {
        let mut is_published = true;
        for key in &request.publishes {
            self.copies.entry(key.clone()).and_modify(|copy| copy.is_unsaved = false);
            is_published &= self.publish(world, key);
        }
        self.answers.push((request.client, if is_published { AgentAnswer::Done } else { AgentAnswer::Lost }));
    }
}
