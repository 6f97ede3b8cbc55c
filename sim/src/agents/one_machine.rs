//! A random history on one machine with two agents and a program, seen from another machine.
//!
//! Clients and an operator write at the first agent, in bursts that overlap its saves. Its disk fills up, it is killed
//! and restarted, and so is the program. After each burst, callers must see what the answers have said:
//!
//! - What is acknowledged holds across a restart, and what is answered as not saved holds until one.
//! - A refused registration is never listed.
//! - The maintenance of the machine reaches the program at each start, but not the other agent.
//! - A drained instance gets no calls from a heartbeat or a reconnect, but does at its next run.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};
use tidings_core::ledger::metadata::ETCD_LEASE;
use tidings_core::ledger::{IdSpace, SessionKey};
use tidings_core::own::{FieldChange, Maintenance};
use tidings_core::records::{Instance, InstanceStatus, Key};

use super::client::SERVICE;
use super::fleet::AgentFleet;
use super::model::REASON;
use super::plan::{AgentFault, ENDING, HistoryPlan};
use super::process::{AgentAnswer, AgentProcess, AgentRequest, LocalRequest};
use crate::world::HostIndex;
use crate::world::trace::DisplayTime;

const AGENT: HostIndex = 0;
const OTHER_AGENT: HostIndex = 1;
const CALLER: HostIndex = 2;
const PROGRAM: HostIndex = 3;

const BURSTS: usize = 16;

/// Time for an answer, and for gossip.
const SPREADS_WITHIN: Duration = Duration::from_millis(1_500);

const SETTLES_WITHIN: Duration = Duration::from_secs(60);

/// No lease runs out in a history.
const LEASE_TTL_S: u64 = 3_600;

/// What the model follows. Each has a state: a number, and whether it is out of service.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Subject {
    /// The number is the port, and 0 if it is not registered.
    Plain(u8),
    /// The number is the port, which is also the run and its session. It is out after a drain.
    Leased,
    Machine,
}

type State = (u16, bool);

const SUBJECTS: [Subject; 4] = [Subject::Plain(0), Subject::Plain(1), Subject::Leased, Subject::Machine];

#[derive(Clone, Copy, Debug)]
enum Effect {
    Register(u16),
    Withdraw,
    TakeOut(bool),
    /// A registration in the same session.
    Reconnect,
    Heartbeat,
}

impl Effect {
    fn applied_to(self, (number, is_out): State, subject: Subject) -> State {
        match self {
            Self::Register(number) => (number, is_out && subject != Subject::Leased),
            Self::Withdraw => (0, false),
            Self::TakeOut(is_out) => (number, is_out && (number != 0 || subject == Subject::Machine)),
            Self::Reconnect | Self::Heartbeat => (number, is_out),
        }
    }
}

/// The states that are allowed now, and those that a restart may bring back.
#[derive(Clone, Debug)]
struct Allowed {
    now: BTreeSet<State>,
    on_disk: BTreeSet<State>,
}

pub(super) struct OneMachineHistory {
    fleet: AgentFleet,
    rng: Xoshiro256PlusPlus,
    model: BTreeMap<Subject, Allowed>,
    /// The requests of this burst, in their order, with their answers.
    requests: Vec<(Subject, Effect, Option<AgentAnswer>)>,
    /// The ports that any caller has ever seen, and those whose registration was refused.
    seen: BTreeSet<u16>,
    refused: BTreeSet<u16>,
    last_port: u16,
    is_disk_full: bool,
    log: Vec<String>,
}

impl OneMachineHistory {
    /// Returns the first violation, with what has led to it.
    pub(super) fn run(seed: u64) -> Result<(), String> {
        let mut fleet = AgentFleet::new(seed, &HistoryPlan::without_faults(PROGRAM));
        fleet.share_machine(AGENT, &[OTHER_AGENT, PROGRAM]);
        let nothing = Allowed { now: [(0, false)].into(), on_disk: [(0, false)].into() };
        let mut history = Self {
            fleet,
            rng: Xoshiro256PlusPlus::seed_from_u64(seed),
            model: SUBJECTS.map(|subject| (subject, nothing.clone())).into(),
            requests: Vec::new(),
            seen: BTreeSet::new(),
            refused: BTreeSet::new(),
            last_port: 100,
            is_disk_full: false,
            log: Vec::new(),
        };
        history.run_bursts().map_err(|what| format!("on one machine, {what}\n  {}", history.log.join("\n  ")))
    }

    fn run_bursts(&mut self) -> Result<(), String> {
        self.settle()?;
        self.request_aside(OTHER_AGENT, LocalRequest::Register(instance("neighbour", 1)));
        self.request_aside(PROGRAM, LocalRequest::Register(instance("program", 2)));
        for _ in 0..BURSTS {
            for _ in 0..self.rng.random_range(1..6) {
                self.write();
                let gap = Duration::from_millis(self.rng.random_range(0..40));
                self.run_for(gap);
            }
            let is_killed = self.rng.random_bool(0.15);
            if is_killed {
                self.inject(&AgentFault::Kill(AGENT));
            }
            self.run_for(SPREADS_WITHIN);
            self.take_answers()?;
            if is_killed {
                self.start_agent()?;
            }
            self.check()?;
            self.disturb()?;
            self.check()?;
        }
        Ok(())
    }

    fn write(&mut self) {
        self.last_port += 1;
        let (port, is_on) = (self.last_port, self.rng.random_bool(0.5));
        let subject = SUBJECTS[self.rng.random_range(0..SUBJECTS.len())];
        let maintenance = is_on.then(|| Maintenance { reason: REASON.into(), until_ms: None });
        let id = id_of(subject);
        let run = self.present_run().filter(|_| subject == Subject::Leased);
        let (effect, request) = match (subject, self.rng.random_range(0..4), run) {
            (Subject::Machine, ..) => (Effect::TakeOut(is_on), LocalRequest::MaintainMachine(maintenance).into()),
            (Subject::Plain(_), 0, _) => (Effect::Withdraw, LocalRequest::Withdraw(id).into()),
            (Subject::Plain(_), 1, _) => {
                (Effect::TakeOut(is_on), LocalRequest::Set(id, FieldChange::Maintenance(maintenance)).into())
            }
            (Subject::Plain(_), ..) => {
                (Effect::Register(port), LocalRequest::Register(instance(id.as_str(), port)).into())
            }
            (Subject::Leased, 0, Some(_)) => (Effect::TakeOut(true), LocalRequest::Drain(id).into()),
            (Subject::Leased, 1, Some(run)) => (Effect::Reconnect, leased_registration(run)),
            (Subject::Leased, 2, Some(run)) => {
                (Effect::Heartbeat, AgentRequest::Renew(id, Some(SessionKey { space: IdSpace::Etcd, id: run.into() })))
            }
            (Subject::Leased, ..) => (Effect::Register(port), leased_registration(port)),
        };
        self.note(&format!("{subject:?} {effect:?}"));
        self.requests.push((subject, effect, None));
        self.fleet.request(AGENT, self.requests.len() - 1, request, &tidings_registrations::WriteRights::OPEN);
    }

    /// The run of the client with a lease, unless a new one has no answer yet.
    fn present_run(&self) -> Option<u16> {
        let is_new_run =
            |(subject, effect, _): &(_, _, _)| matches!((subject, effect), (Subject::Leased, Effect::Register(_)));
        let run = self.model[&Subject::Leased].now.first().map(|(run, _)| *run);
        run.filter(|run| *run != 0 && !self.requests.iter().any(is_new_run))
    }

    /// The agent makes the writes in the order of their arrival.
    fn take_answers(&mut self) -> Result<(), String> {
        for given in self.fleet.take_answers().into_iter().filter(|given| given.client != usize::MAX) {
            self.requests[given.client].2 = Some(given.answer);
        }
        for (subject, effect, answer) in std::mem::take(&mut self.requests) {
            self.log.push(format!("  {subject:?} {effect:?}: {answer:?}"));
            let allowed = self.model.get_mut(&subject).expect("it has all subjects");
            let after: BTreeSet<_> = allowed.now.iter().map(|state| effect.applied_to(*state, subject)).collect();
            match (answer.ok_or("a request has no answer")?, effect) {
                (AgentAnswer::TryAgain, Effect::Register(port)) if self.is_disk_full && subject != Subject::Leased => {
                    self.refused.insert(port);
                }
                (AgentAnswer::TryAgain, _) => return Err(format!("{effect:?} of {subject:?} is refused")),
                (AgentAnswer::NotFound, _) => {}
                (AgentAnswer::Lost, _) => allowed.now.extend(after),
                (AgentAnswer::Done | AgentAnswer::Unsaved, _) => allowed.now = after,
            }
            // Only the writes of a lease are acknowledged without a save.
            let is_saved = answer == Some(AgentAnswer::Done)
                && !matches!(effect, Effect::Reconnect | Effect::Heartbeat)
                && !(self.is_disk_full && subject == Subject::Leased);
            if is_saved {
                allowed.on_disk.clear();
            }
            // The other agents know that a later registration has replaced the saved one. The client then repeats it.
            let may_be_unsaved = self.is_disk_full || answer != Some(AgentAnswer::Done);
            if subject == Subject::Leased && matches!(effect, Effect::Register(_) | Effect::Reconnect) && may_be_unsaved
            {
                allowed.on_disk.insert((0, false));
            }
            allowed.on_disk.extend(&allowed.now);
        }
        Ok(())
    }

    fn disturb(&mut self) -> Result<(), String> {
        match self.rng.random_range(0..8) {
            0..3 => {
                self.is_disk_full = !self.is_disk_full;
                self.inject(&AgentFault::FullDisk(AGENT, self.is_disk_full));
            }
            3 | 4 => self.restart_program()?,
            5 => {
                self.inject(&AgentFault::Stop(AGENT));
                self.run_for(ENDING + SPREADS_WITHIN);
                self.check_program("while its agent is stopped")?;
                self.start_agent()?;
            }
            _ => {}
        }
        Ok(())
    }

    fn start_agent(&mut self) -> Result<(), String> {
        self.model.values_mut().for_each(|allowed| allowed.now.clone_from(&allowed.on_disk));
        self.inject(&AgentFault::Start(AGENT));
        self.settle()
    }

    /// The program registers as soon as it has joined, and its first record must be right already.
    fn restart_program(&mut self) -> Result<(), String> {
        self.inject(&AgentFault::Stop(PROGRAM));
        self.run_for(ENDING);
        self.inject(&AgentFault::Start(PROGRAM));
        let limit = self.fleet.now() + SETTLES_WITHIN;
        while !self.fleet.is_ready(PROGRAM) && self.fleet.now() < limit {
            self.fleet.step(limit);
        }
        self.request_aside(PROGRAM, LocalRequest::Register(instance("program", 2)));
        let first = self.fleet.member_mut(PROGRAM).and_then(|program| program.held_by_program(&"program".into()));
        if first.is_some_and(|first| first.status.is_serving()) && self.is_machine_out() {
            return Err("the program gets calls at its start".to_owned());
        }
        self.settle()
    }

    /// Compares the view of a caller with the model, which then continues from that.
    fn check(&mut self) -> Result<(), String> {
        if let Some(port) = self.seen.intersection(&self.refused).next() {
            return Err(format!("the refused registration {port} was listed"));
        }
        let is_machine_out = !self.listed("program").ok_or("the program is not listed")?.status.is_serving();
        if !self.listed("neighbour").is_some_and(|one| one.status.is_serving()) {
            return Err("the instance of the other agent gets no calls".to_owned());
        }
        for subject in SUBJECTS {
            let listed = self.listed(id_of(subject).as_str());
            let fits = |(number, is_out): &State| match &listed {
                _ if subject == Subject::Machine => *is_out == is_machine_out,
                None => *number == 0,
                Some(one) if one.address.port != *number => false,
                Some(one) if subject == Subject::Leased && *is_out => one.status == InstanceStatus::Draining,
                Some(one) => one.status.is_serving() != (*is_out || is_machine_out),
            };
            let allowed = self.model.get_mut(&subject).expect("it has all subjects");
            let fitting: BTreeSet<_> = allowed.now.iter().copied().filter(fits).collect();
            if fitting.is_empty() {
                return Err(format!("{subject:?} is {listed:?}; machine out: {is_machine_out}; {allowed:?}"));
            }
            allowed.now = fitting;
        }
        Ok(())
    }

    fn check_program(&mut self, when: &str) -> Result<(), String> {
        let is_serving = self.listed("program").is_some_and(|one| one.status.is_serving());
        if is_serving == self.is_machine_out() { Err(format!("the program is wrong {when}")) } else { Ok(()) }
    }

    fn is_machine_out(&self) -> bool {
        self.model[&Subject::Machine].now.iter().all(|(_, is_out)| *is_out)
    }

    fn listed(&mut self, id: &str) -> Option<Instance> {
        self.fleet.member_mut(CALLER)?.listed(SERVICE, &id.into()).pop()
    }

    fn settle(&mut self) -> Result<(), String> {
        let limit = self.fleet.now() + SETTLES_WITHIN;
        while !self.fleet.has_settled() {
            if self.fleet.now() > limit {
                return Err("the members have not found each other".to_owned());
            }
            self.run_for(SPREADS_WITHIN / 3);
        }
        self.run_for(SPREADS_WITHIN);
        Ok(())
    }

    fn run_for(&mut self, span: Duration) {
        let end = self.fleet.now() + span;
        while self.fleet.now() < end {
            self.fleet.step(end);
        }
        for host in AGENT..=PROGRAM {
            let snapshots = self.fleet.member_mut(host).map(AgentProcess::take_snapshots).unwrap_or_default();
            let all = snapshots.iter().flat_map(|service| service.packed());
            self.seen.extend(all.map(|one| one.instance.unpack().address.port));
        }
    }

    /// A request whose answer does not matter.
    fn request_aside(&mut self, host: HostIndex, request: LocalRequest) {
        self.fleet.request_at_member(host, usize::MAX, request);
    }

    fn inject(&mut self, fault: &AgentFault) {
        self.note(&format!("{fault:?}"));
        self.fleet.inject(fault);
    }

    fn note(&mut self, what: &str) {
        self.log.push(format!("{} {what}", DisplayTime(self.fleet.now())));
    }
}

fn id_of(subject: Subject) -> Key {
    format!("{subject:?}").to_lowercase().replace(['(', ')'], "").as_str().into()
}

fn instance(id: &str, port: u16) -> Box<Instance> {
    Box::new(Instance::new(SERVICE, SocketAddr::from(([10, 1, 0, 1], port))).expect("the name is valid").with_id(id))
}

fn leased_registration(run: u16) -> AgentRequest {
    let leased = instance(id_of(Subject::Leased).as_str(), run).with_meta(ETCD_LEASE, format!("{run:x}/{LEASE_TTL_S}"));
    AgentRequest::Register(Box::new(leased), Vec::new())
}
