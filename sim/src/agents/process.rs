//! The process of an agent: it runs the real [`AgentWrites`] with a simulated node, disk and clock.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tidings_core::effect::{Input, InputError, Report};
use tidings_core::ledger::{LedgerBounds, NamedLease, SessionKey, SharedId};
use tidings_core::member_writes::{MemberWrites, ProgramWrites};
use tidings_core::node::OWN_CHANGES_PER_SECOND;
use tidings_core::own::{FieldChange, Maintenance, OwnerKind};
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::time::Time;
use tidings_core::view::{Service, View};
use tidings_registrations::checks::{CHECK_TEXT_BYTES_MAX, Check, CheckKind, CheckOutcome, Level};
use tidings_registrations::last_run::RunEnd;
use tidings_registrations::ledger::Removal;
use tidings_registrations::{
    AgentSetup, AgentWrites, ExistingInstance, Lease, LocalServiceError, MaintenanceReach, Origin, RemovalReach,
    ServiceDefinition, WriteRights, WriteTicket, lease_check_id,
};

use super::client::SERVICE;
use super::disk::AgentDisk;
use super::entries::AGENT_REASON;
use super::plan::AgentCondition;
use super::rights::check_rights;
use super::saved_health::{SimulatedChecks, register_program};
use crate::world::{HostIndex, World};

/// How long an instance stays after its lease has run out. That is longer than any history.
const DEREGISTER_AFTER: Duration = Duration::from_secs(3_600);

/// What a client or an operator asks of an agent.
#[derive(Clone, Debug)]
pub(super) enum AgentRequest {
    /// Only an entry gets the checks.
    Register(Box<Instance>, Vec<Check>),
    /// Renews a session, or a lease of Eureka.
    Renew(Key, Option<SessionKey>),
    Remove(Removal),
    Close(SessionKey),
    Change(SharedId, FieldChange),
    Local(LocalRequest),
}

/// A request about what only one member has.
#[derive(Clone, Debug)]
pub(super) enum LocalRequest {
    /// A program takes this too.
    Register(Box<Instance>),
    Withdraw(Key),
    Set(Key, FieldChange),
    Drain(Key),
    MaintainMachine(Option<Maintenance>),
}

impl From<LocalRequest> for AgentRequest {
    fn from(request: LocalRequest) -> Self {
        Self::Local(request)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum AgentAnswer {
    Done,
    /// The write is made, but a restart may lose it.
    Unsaved,
    NotFound,
    /// Nothing was changed.
    TryAgain,
    /// The agent has ended meanwhile, so the write may have been made or not.
    Lost,
}

/// One start of a member.
#[derive(Debug)]
pub(super) struct AgentProcess {
    host: HostIndex,
    writes: ProcessWrites,
    view: View,
    /// The snapshots of the service that callers could see since they were last taken.
    snapshots: Vec<Arc<Service>>,
    pub(super) disk: Option<AgentDisk>,
    /// Whether the node is at its limit of changes in a second, as it is after a burst of 20,000.
    pub(super) is_rate_limited: bool,
    /// How it is going to end.
    pub(super) ending: RunEnd,
    checks: SimulatedChecks,
    clients: BTreeMap<WriteTicket, usize>,
    answers: Vec<(usize, AgentAnswer)>,
}

/// A member is an agent once it has read its disk. A program that only embeds the library never does.
#[derive(Debug)]
enum ProcessWrites {
    Program(Box<ProgramWrites>),
    Agent(Box<AgentWrites>),
}

impl AgentProcess {
    /// The node on `host` must have just started.
    pub(super) fn new(world: &World, host: HostIndex, disk: Option<AgentDisk>, bounds: LedgerBounds) -> Self {
        let view = View::new();
        let mut writes = ProgramWrites::new(&world.node(host).expect("it has just started").peer(), view.reader());
        writes.ledger.bounds = bounds;
        let writes = ProcessWrites::Program(Box::new(writes));
        Self {
            host,
            writes,
            view,
            snapshots: Vec::new(),
            disk,
            is_rate_limited: false,
            ending: RunEnd::Unannounced,
            checks: SimulatedChecks::default(),
            clients: BTreeMap::new(),
            answers: Vec::new(),
        }
    }

    pub(super) const fn is_loaded(&self) -> bool {
        matches!(self.writes, ProcessWrites::Agent(_))
    }

    /// Whether its records say all that it knows.
    pub(super) fn is_idle(&self) -> bool {
        self.agent().is_some_and(AgentWrites::has_published_all)
    }

    /// The instances with this key that callers find here.
    pub(super) fn listed(&self, service: &str, key: &Key) -> Vec<Instance> {
        let service = self.view.reader().peek(service);
        let all = service.iter().flat_map(|service| service.packed()).filter(|one| one.instance.id() == key);
        all.map(|one| Instance::clone(&one.instance.unpack())).collect()
    }

    /// See [`Ledger::decisions`](tidings_core::ledger::Ledger::decisions).
    pub(super) fn decisions(&self) -> u64 {
        match &self.writes {
            ProcessWrites::Program(writes) => writes.ledger.decisions(),
            ProcessWrites::Agent(writes) => writes.ledger().decisions(),
        }
    }

    /// Its own copy, as it is published.
    pub(super) fn held(&self, key: &Key) -> Option<Instance> {
        self.agent()?.published(key).map(|record| Instance::clone(&record))
    }

    /// The same for an instance of a program.
    pub(super) fn held_by_program(&mut self, key: &Key) -> Option<Arc<Instance>> {
        let own = self.writes().own();
        own.get(key).map(|instance| own.record_of(instance))
    }

    pub(super) fn take_answers(&mut self) -> Vec<(usize, AgentAnswer)> {
        std::mem::take(&mut self.answers)
    }

    pub(super) fn take_snapshots(&mut self) -> Vec<Arc<Service>> {
        std::mem::take(&mut self.snapshots)
    }

    /// See [`check_rights`].
    pub(super) fn check_rights(&mut self, id: &SharedId, of_client: &WriteRights) -> Result<(), String> {
        let ProcessWrites::Agent(agent) = &mut self.writes else { return Ok(()) };
        check_rights(agent, id, of_client)
    }

    /// Reads the disk, and takes requests from now on.
    pub(super) fn load(mut self, world: &mut World, condition: AgentCondition, has_program: bool) -> Self {
        self.follow(world);
        let ProcessWrites::Program(member) = self.writes else { return self };
        let setup = AgentSetup { name: format!("agent-{}", self.host).into(), describe_weights: |_, _, _| None };
        let saved = self.disk.as_mut().map(|disk| disk.recover(world.now()));
        let rows = saved.as_ref().map(|saved| saved.instances.clone()).unwrap_or_default();
        let mut agent = AgentWrites::start(*member, setup, saved);
        while agent.restore_next().is_none() {}
        agent.announce_agent();
        if let Some(disk) = &mut self.disk {
            disk.machine.check_start(&rows, &agent, world.now());
            if has_program {
                register_program(&mut agent);
            }
        }
        set_condition(&mut agent, condition);
        if self.host == 0 {
            make_journal_large(&mut agent);
        }
        let mut loaded = Self { writes: ProcessWrites::Agent(Box::new(agent)), ..self };
        // A new node has a whole burst of changes left, and a history has fewer instances than one turn publishes.
        let is_rate_limited = std::mem::take(&mut loaded.is_rate_limited);
        loaded.work(world);
        loaded.is_rate_limited = is_rate_limited;
        loaded
    }

    /// Ends the process. Returns its disk, and the clients that get no answer.
    pub(super) fn end(mut self, world: &mut World) -> (Option<AgentDisk>, Vec<usize>) {
        if let Some(disk) = &mut self.disk {
            if let ProcessWrites::Agent(agent) = &self.writes {
                disk.note_run(agent, self.ending, world.now());
            }
            disk.crash(world.rng());
        }
        (self.disk, self.clients.into_values().collect())
    }

    pub(super) fn request(&mut self, world: &mut World, client: usize, request: AgentRequest, rights: &WriteRights) {
        self.follow(world);
        let agent = match (&mut self.writes, &request) {
            (ProcessWrites::Agent(agent), _) => agent,
            (ProcessWrites::Program(program), AgentRequest::Local(LocalRequest::Register(instance))) => {
                return program.own.put(program.own.successor(instance.clone().into(), OwnerKind::Program, 0));
            }
            (ProcessWrites::Program(_), _) => return,
        };
        match (&request, &mut self.disk) {
            (AgentRequest::Register(instance, _), Some(disk)) => disk.machine.note_sign_of_life(&instance.id),
            (AgentRequest::Renew(id, _), Some(disk)) => disk.machine.note_sign_of_life(id),
            _ => {}
        }
        match write(agent, request, rights) {
            Ok(ticket) => drop(self.clients.insert(ticket, client)),
            Err(answer) => self.answers.push((client, answer)),
        }
    }

    /// When [`work`](Self::work) must be called even if the node gets no input.
    pub(super) fn next_work(&self) -> Option<Time> {
        let writes = match &self.writes {
            ProcessWrites::Program(writes) => writes.next_wake(),
            ProcessWrites::Agent(writes) => writes.next_wake(),
        };
        writes.into_iter().chain(self.disk.as_ref().and_then(AgentDisk::busy_until)).chain(self.checks.next_run()).min()
    }

    /// Takes one turn, as the driver and the saver of a real agent do.
    pub(super) fn work(&mut self, world: &mut World) {
        self.follow(world);
        if self.writes().next_wake().is_some_and(|at| at <= world.now()) {
            let inputs = self.writes().take_inputs();
            let results = self.give_inputs(world, inputs);
            self.follow(world);
            self.writes().note_results(results);
        }
        let ProcessWrites::Agent(agent) = &mut self.writes else { return };
        if let Some(disk) = &mut self.disk {
            disk.save(agent, world.now(), world.rng());
            disk.note_run(agent, RunEnd::Unannounced, world.now());
            self.checks.run_due(agent, &mut disk.machine, world.now());
        }
        for (ticket, answer) in agent.take_answers() {
            let answer = match answer {
                Ok(()) => AgentAnswer::Done,
                Err(LocalServiceError::NotSaved(_)) => AgentAnswer::Unsaved,
                Err(LocalServiceError::RegistrationNotSaved(_)) => AgentAnswer::TryAgain,
                Err(_) => AgentAnswer::Lost,
            };
            self.answers.extend(self.clients.remove(&ticket).map(|client| (client, answer)));
        }
    }

    fn agent(&self) -> Option<&AgentWrites> {
        if let ProcessWrites::Agent(agent) = &self.writes { Some(agent) } else { None }
    }

    fn writes(&mut self) -> &mut dyn MemberWrites {
        match &mut self.writes {
            ProcessWrites::Program(writes) => &mut **writes,
            ProcessWrites::Agent(writes) => &mut **writes,
        }
    }

    /// Passes the events of the node through the ledger to the view.
    fn follow(&mut self, world: &mut World) {
        let mut reports: Vec<_> = world.take_events(self.host).into_iter().map(Report::from).collect();
        let clocks = world.read_clocks(self.host);
        self.writes().set_time(clocks);
        let Some(node) = world.node_mut(self.host) else { return };
        self.writes().follow(node, &mut reports);
        if !reports.is_empty() {
            reports.iter().for_each(|report| self.view.apply_report(report));
            self.snapshots.extend(self.view.publish().into_iter().filter(|service| &**service.name() == SERVICE));
        }
    }

    fn give_inputs(&self, world: &mut World, inputs: Vec<Input<'static>>) -> Vec<Result<(), InputError>> {
        if self.is_rate_limited {
            return inputs
                .iter()
                .take(1)
                .map(|_| Err(InputError::TooManyChanges { limit: OWN_CHANGES_PER_SECOND }))
                .collect();
        }
        let give = |input| match input {
            Input::Register(copy) => {
                let is_allowed = self.disk.as_ref().is_none_or(|disk| disk.allows_publication(&copy));
                assert!(is_allowed, "{} is published at {} before it is saved", copy.id, self.host);
                if let Some(disk) = &self.disk {
                    disk.machine.check_publication(&copy);
                }
                world.register(self.host, Instance::clone(&copy))
            }
            Input::Withdraw(key) => world.withdraw(self.host, &key),
            other => world.give_input(self.host, other),
        };
        inputs.into_iter().map(give).collect()
    }
}

/// Makes the write that the agent's APIs make for this request.
fn write(agent: &mut AgentWrites, request: AgentRequest, rights: &WriteRights) -> Result<WriteTicket, AgentAnswer> {
    let written = match request {
        AgentRequest::Register(instance, checks) => match NamedLease::of(&instance) {
            None => agent.register_lasting(*instance, checks, rights),
            Some(NamedLease { session, ttl }) => {
                let entered = session.map_or(Ok(()), |session| agent.ledger_mut().enter_session(session, ttl));
                entered.map_err(|_| AgentAnswer::NotFound)?;
                agent.register_leased(*instance, Lease { ttl, deregister_after: DEREGISTER_AFTER }, rights)
            }
        },
        AgentRequest::Renew(_, Some(session)) => {
            let renewed = agent.renew_session(session, |_| InstanceStatus::Passing, DEREGISTER_AFTER, rights);
            Ok(renewed.map_err(|_| AgentAnswer::NotFound)?.ticket)
        }
        AgentRequest::Renew(key, None) => agent.report(&lease_check_id(&key), CheckOutcome::passing("renewed")),
        AgentRequest::Remove(removal) => agent.next_rank().and_then(|rank| agent.remove(&[removal], rank, rights)),
        AgentRequest::Close(session) => agent.close_session(session, rights),
        AgentRequest::Change(id, change) => {
            let copy = agent.ledger().current(&id).ok_or(AgentAnswer::NotFound)?.instance.unpack();
            agent.state_change(&copy, change, rights)
        }
        AgentRequest::Local(request) => write_locally(agent, request, rights),
    };
    written.map_err(|error| match error {
        LocalServiceError::UnknownInstance { .. } | LocalServiceError::UnknownCheck { .. } => AgentAnswer::NotFound,
        _ => AgentAnswer::TryAgain,
    })
}

fn write_locally(
    agent: &mut AgentWrites,
    request: LocalRequest,
    rights: &WriteRights,
) -> Result<WriteTicket, LocalServiceError> {
    match request {
        LocalRequest::Register(instance) => {
            let definition = ServiceDefinition::new(*instance, Origin::Client);
            agent.register(definition, ExistingInstance::Replace, rights).map(|(ticket, _)| ticket)
        }
        LocalRequest::Withdraw(id) => agent.deregister(&id, rights),
        LocalRequest::Set(id, change) => agent.set(&id, change, rights),
        LocalRequest::Drain(id) => {
            let (_, drain) = agent.begin_drain(&id, RemovalReach::UntilNow, rights)?;
            agent.end_drain(drain, rights)
        }
        LocalRequest::MaintainMachine(wish) => agent.set_member_maintenance(wish, MaintenanceReach::Machine, rights),
    }
}

fn set_condition(agent: &mut AgentWrites, condition: AgentCondition) {
    let written = match condition {
        AgentCondition::Healthy => Ok(()),
        AgentCondition::InMaintenance => {
            let maintenance = Maintenance { reason: AGENT_REASON.into(), until_ms: None };
            agent.set_member_maintenance(Some(maintenance), MaintenanceReach::Agent, &WriteRights::OPEN).map(drop)
        }
        AgentCondition::Unwell => {
            let check = Check::new(CheckKind::Told).with_id("disk").with_initial(Level::Critical);
            agent.add_check(None, check, Origin::Client).map(drop)
        }
    };
    written.expect("it is within the limits");
}

/// A small journal is replaced as a whole. With these checks of the member, changes are appended to it.
fn make_journal_large(agent: &mut AgentWrites) {
    for id in ["large-1", "large-2"] {
        let mut check = Check::new(CheckKind::Told).with_id(id).with_initial(Level::Passing);
        check.notes = " ".repeat(CHECK_TEXT_BYTES_MAX).into();
        let _answer_is_not_awaited = agent.add_check(None, check, Origin::Client).expect("it is within the limits");
    }
}
