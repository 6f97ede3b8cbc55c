//! The agents of a history on their hosts, and one member that only embeds the library.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand::RngExt as _;
use tidings_core::effect::Input;
use tidings_core::ledger::LedgerBounds;
use tidings_core::node::Node;
use tidings_core::records::RestartPhase;
use tidings_core::time::Time;
use tidings_registrations::WriteRights;
use tidings_registrations::last_run::RunEnd;

use super::disk::AgentDisk;
use super::plan::{AgentCondition, AgentFault, HistoryPlan};
use super::process::{AgentAnswer, AgentProcess, AgentRequest, LocalRequest};
use crate::world::{HostIndex, World, WorldConfig, check};

/// An agent that has reached no member by then starts alone.
const JOIN_WAIT: Duration = Duration::from_secs(2);

/// The longest time that an agent needs to read its disk. Its member runs meanwhile.
const LOAD_MAX: Duration = Duration::from_millis(500);

const DRAIN_WITHIN: Duration = Duration::from_millis(500);

const RESTART_WITHIN_S: u16 = 30;

pub(super) struct GivenAnswer {
    pub(super) agent: HostIndex,
    pub(super) client: usize,
    pub(super) answer: AgentAnswer,
}

pub(super) struct AgentFleet {
    world: World,
    /// The last one has the member that is no agent.
    hosts: Vec<AgentHost>,
    answers: Vec<GivenAnswer>,
    ended: BTreeSet<HostIndex>,
    pub(super) bounds: LedgerBounds,
    conditions: Vec<AgentCondition>,
    has_programs: bool,
    backups: BTreeMap<HostIndex, AgentDisk>,
}

#[derive(Default)]
struct AgentHost {
    process: Option<AgentProcess>,
    /// The disk, while no process has it.
    disk: Option<AgentDisk>,
    alone_at: Option<Time>,
    loads_at: Option<Time>,
    is_paused: bool,
    is_retiring: bool,
    is_lost: bool,
    is_rebooting: bool,
}

impl AgentFleet {
    pub(super) fn new(seed: u64, plan: &HistoryPlan) -> Self {
        let mut world = World::new(WorldConfig::new(seed));
        world.attach_programs();
        world.set_loss(plan.loss);
        let (hosts, answers, ended, backups) = Default::default();
        let mut fleet = Self {
            world,
            hosts,
            answers,
            ended,
            bounds: plan.bounds,
            conditions: plan.conditions.clone(),
            has_programs: plan.has_programs,
            backups,
        };
        for host in 0..=plan.agents {
            let seeds: Vec<_> = (0..plan.agents).filter(|seed| *seed != host).collect();
            fleet.world.add_node(&seeds);
            fleet.world.step_clock(host, plan.clock_errors.get(host).copied().unwrap_or(0));
            fleet.hosts.push(AgentHost { disk: plan.has_disks.then(AgentDisk::default), ..AgentHost::default() });
            fleet.begin_process(host);
        }
        fleet
    }

    pub(super) const fn world(&self) -> &World {
        &self.world
    }

    pub(super) const fn now(&self) -> Time {
        self.world.now()
    }

    pub(super) const fn agents_len(&self) -> usize {
        self.hosts.len() - 1
    }

    pub(super) fn members(&self) -> impl Iterator<Item = &AgentProcess> {
        self.hosts.iter().filter_map(|host| host.process.as_ref())
    }

    pub(super) fn member_mut(&mut self, host: HostIndex) -> Option<&mut AgentProcess> {
        self.hosts[host].process.as_mut()
    }

    pub(super) fn condition(&self, host: HostIndex) -> AgentCondition {
        self.conditions.get(host).copied().unwrap_or_default()
    }

    /// The agent on a host, if it takes requests.
    pub(super) fn serving(&self, host: HostIndex) -> Option<&AgentProcess> {
        let is_open = !self.hosts[host].is_retiring && self.world.ground_truth().runs_normally(host);
        self.hosts[host].process.as_ref().filter(|agent| is_open && agent.is_loaded())
    }

    /// These agents, and those that have the same records as one of them, and so have seen all that it has.
    pub(super) fn with_same_records(&self, agents: &BTreeSet<HostIndex>) -> BTreeSet<HostIndex> {
        let records = |host: &HostIndex| {
            self.serving(*host).filter(|agent| agent.is_idle())?;
            self.world.node(*host).map(|node| node.digest().records)
        };
        let known: Vec<_> = agents.iter().filter_map(records).collect();
        let is_informed =
            |host: &HostIndex| agents.contains(host) || records(host).is_some_and(|own| known.contains(&own));
        (0..self.agents_len()).filter(is_informed).collect()
    }

    /// The running members that have the same records as an agent which has published all its writes.
    pub(super) fn with_records_of(&self, agent: HostIndex) -> impl Iterator<Item = (HostIndex, &AgentProcess)> {
        let records = |host| self.world.node(host).map(|node| node.digest().records);
        let has_published = self.serving(agent).is_some_and(AgentProcess::is_idle);
        let has_same = move |host: &HostIndex| {
            has_published && self.world.ground_truth().runs_normally(*host) && records(*host) == records(agent)
        };
        (0..self.hosts.len()).filter(has_same).filter_map(|host| Some((host, self.hosts[host].process.as_ref()?)))
    }

    /// Whether the next start on a host has all that its agent has acknowledged.
    pub(super) fn keeps_its_disk(&self, host: HostIndex) -> bool {
        self.hosts[host].disk.is_some() && !self.hosts[host].is_lost
    }

    pub(super) fn has_settled(&self) -> bool {
        (0..self.agents_len()).all(|host| self.serving(host).is_some()) && check::settled(&self.world).is_ok()
    }

    pub(super) fn take_answers(&mut self) -> Vec<GivenAnswer> {
        std::mem::take(&mut self.answers)
    }

    /// The hosts whose process has ended since the last call.
    pub(super) fn take_ended(&mut self) -> BTreeSet<HostIndex> {
        std::mem::take(&mut self.ended)
    }

    pub(super) fn end_loss(&mut self) {
        self.world.set_loss(0.0);
    }

    pub(super) fn request(&mut self, agent: HostIndex, client: usize, request: AgentRequest, rights: &WriteRights) {
        let is_serving = self.serving(agent).is_some();
        match &mut self.hosts[agent].process {
            Some(process) if is_serving => process.request(&mut self.world, client, request, rights),
            _ => self.answers.push(GivenAnswer { agent, client, answer: AgentAnswer::TryAgain }),
        }
        self.work(agent);
        self.follow_inputs();
    }

    /// Like [`request`](Self::request), but also for the member that is no agent.
    pub(super) fn request_at_member(&mut self, host: HostIndex, client: usize, request: LocalRequest) {
        if let Some(process) = &mut self.hosts[host].process {
            process.request(&mut self.world, client, request.into(), &WriteRights::OPEN);
        }
        self.work(host);
        self.follow_inputs();
    }

    /// Gives the members on `others` the IP address of that on `host`.
    pub(super) fn share_machine(&mut self, host: HostIndex, others: &[HostIndex]) {
        others.iter().for_each(|other| self.world.move_beside(*other, host));
        self.follow_inputs();
    }

    pub(super) fn is_ready(&mut self, host: HostIndex) -> bool {
        self.world.node_mut(host).is_some_and(|node| Node::is_ready(node))
    }

    /// Runs the next event that is due by `end`.
    pub(super) fn step(&mut self, end: Time) {
        let next_work = |host: &AgentHost| {
            if host.is_paused {
                return None;
            }
            let process = host.process.as_ref()?;
            [process.next_work(), host.alone_at, host.loads_at].into_iter().flatten().min()
        };
        match self.hosts.iter().enumerate().filter_map(|(index, host)| Some((next_work(host)?, index))).min() {
            Some((at, host)) if at <= self.now() => self.work(host),
            next => drop(self.world.step(next.map_or(end, |(at, _)| at.min(end)))),
        }
        self.follow_inputs();
    }

    pub(super) fn inject(&mut self, fault: &AgentFault) {
        let announcement = Input::SetRestart(RestartPhase::Announced { seconds: RESTART_WITHIN_S });
        match *fault {
            AgentFault::Retire(host) => self.hosts[host].is_retiring = true,
            AgentFault::Kill(host) => self.world.kill(host),
            AgentFault::Crash(host) => {
                self.hosts[host].is_rebooting = true;
                self.world.crash(host);
            }
            AgentFault::Reboot(host) => self.hosts[host].is_rebooting = true,
            AgentFault::Stop(host) => {
                self.process(host).ending = RunEnd::Stop;
                self.world.drain(host, DRAIN_WITHIN).expect("it has not left");
            }
            AgentFault::AnnounceRestart(host) => {
                // A real agent closes its ports first, and ends its start before that.
                self.hosts[host].is_retiring = true;
                self.process(host).ending = RunEnd::Restart { within_ms: u64::from(RESTART_WITHIN_S) * 1_000 };
                self.world.give_input(host, announcement).expect("it has not left");
            }
            AgentFault::Leave(host) => self.world.leave(host).expect("it has not left"),
            AgentFault::Start(host) => self.restart(host),
            AgentFault::Pause(host) => {
                self.world.freeze(host);
                self.hosts[host].is_paused = true;
            }
            AgentFault::Continue(host) => {
                self.world.resume(host);
                self.hosts[host].is_paused = false;
            }
            AgentFault::CutOff(ref side) => self.world.partition(std::slice::from_ref(side)),
            AgentFault::RateLimit(host, is_on) => self.process(host).is_rate_limited = is_on,
            AgentFault::FullDisk(host, is_on) => {
                self.process(host).disk.iter_mut().for_each(|disk| disk.is_full = is_on);
            }
            AgentFault::Heal => self.world.end_partition(),
            AgentFault::TakeBackup(host) => {
                let backup = self.process(host).disk.as_ref().map(AgentDisk::backup);
                self.backups.extend(backup.map(|backup| (host, backup)));
            }
            AgentFault::LoseHost(host) => self.hosts[host].is_lost = true,
            AgentFault::StepClock(host, by_s) => self.world.step_clock(host, by_s),
        }
        self.follow_inputs();
    }

    fn process(&mut self, host: HostIndex) -> &mut AgentProcess {
        self.hosts[host].process.as_mut().expect("a plan ends no process during another of its faults")
    }

    fn restart(&mut self, host: HostIndex) {
        if self.hosts[host].is_lost {
            self.hosts[host].disk = Some(self.backups.remove(&host).unwrap_or_default());
            self.world.replace(host);
        } else if self.hosts[host].disk.is_some() {
            self.world.restart(host);
        } else {
            self.world.replace(host);
        }
        let AgentHost { disk, is_lost, is_rebooting, .. } = &mut self.hosts[host];
        if let Some(disk) = disk
            && (*is_lost || *is_rebooting)
        {
            disk.machine.boot(self.world.now());
        }
        self.begin_process(host);
    }

    fn begin_process(&mut self, host: HostIndex) {
        let process = Some(AgentProcess::new(&self.world, host, self.hosts[host].disk.take(), self.bounds));
        self.hosts[host] = AgentHost { process, alone_at: Some(self.now() + JOIN_WAIT), ..AgentHost::default() };
    }

    /// Lets the programs hear of all inputs of their nodes, and ends those whose node has ended.
    fn follow_inputs(&mut self) {
        for agent in 0..self.hosts.len() {
            if let Some(process) = self.hosts[agent].process.take_if(|_| self.world.node(agent).is_none()) {
                let (disk, unanswered) = process.end(&mut self.world);
                self.hosts[agent].disk = disk;
                let lost = |client| GivenAnswer { agent, client, answer: AgentAnswer::Lost };
                self.answers.extend(unanswered.into_iter().map(lost));
                self.ended.insert(agent);
                self.world.take_events(agent);
            }
        }
        while let Some(host) = self.world.next_with_input() {
            self.work(host);
        }
    }

    fn work(&mut self, agent: HostIndex) {
        let now = self.now();
        let is_agent = agent < self.agents_len();
        let condition = self.condition(agent);
        let AgentHost { process, alone_at, loads_at, is_paused: false, .. } = &mut self.hosts[agent] else { return };
        if process.is_none() {
            return;
        }
        // Both inputs fail only after the member has left.
        if alone_at.take_if(|at| *at <= now).is_some() {
            let _ = self.world.give_input(agent, Input::StartAlone);
        }
        if loads_at.take_if(|at| *at <= now).is_some() {
            *process = process.take().map(|process| process.load(&mut self.world, condition, self.has_programs));
            let _ = self.world.give_input(agent, Input::SetRestart(RestartPhase::Restored));
        }
        let Some(process) = process else { return };
        if is_agent && !process.is_loaded() && self.world.node_mut(agent).is_some_and(|node| Node::is_ready(node)) {
            loads_at.get_or_insert_with(|| now + self.world.rng().random_range(Duration::ZERO..LOAD_MAX));
        }
        process.work(&mut self.world);
        self.answers.extend(process.take_answers().into_iter().map(|(client, answer)| GivenAnswer {
            agent,
            client,
            answer,
        }));
    }
}
