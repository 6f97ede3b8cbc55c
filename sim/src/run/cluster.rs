//! The cluster of a scenario, and what the scenario does to it: faults, programs, and hosts that start and stop.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use tidings_core::messaging::limits::MessageRetention;
use tidings_core::time::Time;

use super::cuts::{OneWayCut, OneWayCuts};
use super::programs::{ProgramAction, ScenarioPrograms};
use crate::scenario::Scenario;
use crate::scenario::hosts::HostSelector;
use crate::scenario::timeline::Step;
use crate::world::fault::{ActiveFault, RestartWith, WorldFault, pairs};
use crate::world::link::{Delay, LinkConfig};
use crate::world::queue::Queue;
use crate::world::{HostIndex, MessagingAction, MessagingLoad, World, WorldConfig};

/// Interval at which a lying member sends forged gossip (scenario step `lie`).
const LIE_EVERY: Duration = Duration::from_millis(200);

/// A planned action of the scenario.
#[derive(Clone, Debug)]
pub(super) enum PlannedAction {
    /// A step of the timeline: its index, and how many times it has run, this time included.
    Step(usize, u32),
    /// Ends the fault with this serial number in `ScenarioCluster::faults`.
    End(usize),
    /// Starts the processes on these hosts again.
    Restart(Vec<HostIndex>, RestartWith),
    /// Crashes a random process for the step with this index, and starts it again after this time.
    Churn(usize, Duration),
    /// The member on this host sends forged gossip, repeatedly until this time.
    Lie(HostIndex, Time),
    /// A random program does something.
    Program(ProgramAction),
    /// A random program sets a value, publishes or asks.
    Messaging(MessagingAction),
    /// Compares the views of all members with the members that run.
    Sample,
}

/// The cluster of a scenario, and the plan of what happens to it.
pub(super) struct ScenarioCluster<'a> {
    scenario: &'a Scenario,
    pub(super) world: World,
    /// Draws the random choices of the scenario. The world has a generator of its own.
    rng: Xoshiro256PlusPlus,
    groups: BTreeMap<String, Vec<HostIndex>>,
    pub(super) agenda: Queue<PlannedAction>,
    /// The beginning of the timeline.
    pub(super) begin: Time,
    /// The end of the timeline.
    pub(super) end: Time,
    /// When the last of the faults ends that are planned so far.
    pub(super) faults_until: Time,
    /// The faults that last, by their serial number.
    faults: BTreeMap<usize, ActiveFault>,
    /// When each split, cut and isolation ends, with its serial number.
    partition_ends: BTreeSet<(Time, usize)>,
    faults_begun: usize,
    ended_without_effect: usize,
    pub(super) cuts: OneWayCuts,
    pub(super) programs: ScenarioPrograms<'a>,
}

impl<'a> ScenarioCluster<'a> {
    /// A cluster without hosts, for which nothing is planned.
    pub(super) fn new(scenario: &'a Scenario, seed: u64) -> Self {
        let config = WorldConfig {
            network: scenario.network(),
            machine: scenario.topology.network.machine(),
            mode: scenario.mode(),
            views: scenario.workload.readers,
            receive_buffer: scenario.topology.receive_buffer,
            ..WorldConfig::new(seed)
        };
        let mut world = World::new(config);
        if let Some(identities) = scenario.identities {
            world.set_identities(identities);
        }
        if let Some(load) = scenario.messaging {
            world.run_messaging_programs(load, MessageRetention::USUAL);
        }
        if let Some(regions) = scenario.regions.as_ref() {
            world.set_regions(regions);
        }
        Self {
            scenario,
            world,
            rng: Xoshiro256PlusPlus::seed_from_u64(seed ^ 0x7363_656e_6172_696f),
            groups: BTreeMap::new(),
            agenda: Queue::new(),
            begin: Time::ZERO,
            end: Time::ZERO,
            faults_until: Time::ZERO,
            faults: BTreeMap::new(),
            partition_ends: BTreeSet::new(),
            faults_begun: 0,
            ended_without_effect: 0,
            cuts: OneWayCuts::default(),
            programs: ScenarioPrograms::new(&scenario.workload),
        }
    }

    /// Starts the hosts at random times within `start_within`.
    pub(super) fn start_all(&mut self) -> Result<(), String> {
        let nodes = self.scenario.topology.nodes;
        let within = self.scenario.topology.start_within.0;
        let mut moments: Vec<Duration> = (1..nodes).map(|_| self.rng.random_range(Duration::ZERO..=within)).collect();
        moments.sort_unstable();
        let begin = self.world.now();
        for moment in [Duration::ZERO].into_iter().chain(moments) {
            self.world.run_until(begin + moment);
            self.start_one()?;
        }
        if self.scenario.topology.preloaded {
            let layout = self.world.layout();
            let firsts = (0..nodes).filter(|host| layout.hosts(layout.of(*host)).next() == Some(*host));
            for first in firsts {
                let hosts: Vec<_> = layout.hosts(layout.of(first)).take_while(|host| *host < nodes).collect();
                self.world.preload_members(&hosts, &self.seeds_of(first));
            }
        }
        Ok(())
    }

    fn start_one(&mut self) -> Result<(), String> {
        let next = self.world.host_count();
        let topology = &self.scenario.topology;
        let seeds = self.seeds_of(next);
        let starts_alone = seeds == [next] || (topology.preloaded && next < topology.nodes);
        let host = self.world.add_node(if starts_alone { &[] } else { &seeds });
        self.programs.start(host, &mut self.world)
    }

    fn seeds_of(&self, host: HostIndex) -> Vec<HostIndex> {
        let layout = self.world.layout();
        layout.hosts(layout.of(host)).take(self.scenario.topology.seeds).collect()
    }

    /// Plans the timeline, which begins now.
    pub(super) fn plan_timeline(&mut self) {
        let begin = self.world.now();
        let span = self.scenario.lasts.0;
        self.begin = begin;
        self.end = begin + span;
        self.world.begin_timeline();
        if self.scenario.regions.as_ref().is_some_and(|regions| regions.loss.0 > 0.0) {
            self.faults_until = self.end;
        }
        for (index, step) in self.scenario.timeline.iter().enumerate() {
            if step.get_ref().goes_on() && step.get_ref().lasts.is_none() {
                self.faults_until = self.faults_until.max(self.end);
            }
            self.plan(begin + step.get_ref().at.0, PlannedAction::Step(index, 1));
        }
        let workload = &self.scenario.workload;
        for (per_s, action) in [
            (workload.changes_per_s, ProgramAction::Change),
            (workload.registrations_per_s, ProgramAction::Register),
            (workload.withdrawals_per_s, ProgramAction::Withdraw),
            (workload.lookups_per_s, ProgramAction::Lookup),
        ] {
            self.plan_at_random(per_s, &PlannedAction::Program(action));
        }
        for (action, _, per_s) in self.scenario.messaging.iter().flat_map(MessagingLoad::rates) {
            self.plan_at_random(per_s, &PlannedAction::Messaging(action));
        }
        self.plan(begin, PlannedAction::Sample);
    }

    /// Plans an action at random times of the timeline, so often a second on average.
    fn plan_at_random(&mut self, per_s: f64, action: &PlannedAction) {
        let span = self.scenario.lasts.0;
        for _ in 0..(per_s * span.as_secs_f64()).round() as u64 {
            let at = self.begin + self.rng.random_range(Duration::ZERO..=span);
            self.plan(at, action.clone());
        }
    }

    fn plan(&mut self, at: Time, action: PlannedAction) {
        // A step after the end of the timeline never runs.
        if self.disturbs(&action) && (at <= self.end || !matches!(action, PlannedAction::Step(..))) {
            self.faults_until = self.faults_until.max(at);
        }
        self.agenda.push(at, action);
    }

    /// The end of a partition that is due now, but comes later in the agenda.
    pub(super) fn take_due_partition_end(&mut self) -> Option<PlannedAction> {
        self.partition_ends.first().filter(|(at, _)| *at <= self.world.now())?;
        self.partition_ends.pop_first().map(|(_, serial)| PlannedAction::End(serial))
    }

    /// Whether the action begins, continues or ends a fault.
    pub(super) fn disturbs(&self, action: &PlannedAction) -> bool {
        match action {
            PlannedAction::Step(index, _) => self.scenario.timeline[*index].get_ref().disturbs(),
            PlannedAction::Program(_) | PlannedAction::Messaging(_) | PlannedAction::Sample => false,
            PlannedAction::End(_) | PlannedAction::Restart(..) | PlannedAction::Churn(..) | PlannedAction::Lie(..) => {
                true
            }
        }
    }

    /// Describes the repair that the action makes. `None` if it makes none.
    pub(super) fn repair_by(&self, action: &PlannedAction) -> Option<String> {
        match action {
            PlannedAction::End(serial) => Some(format!("{} ends", self.faults.get(serial)?.name())),
            PlannedAction::Restart(hosts, _) => Some(format!("Restart({hosts:?})")),
            _ => None,
        }
    }

    /// Chooses the pairs of hosts with links of their own, and the named groups of hosts.
    pub(super) fn choose_groups(&mut self) -> Result<(), String> {
        for class in &self.scenario.topology.pairs {
            let (from, to) = (self.choose(&class.from)?, self.choose(&class.to)?);
            self.set_pairs(&class.link, &from, &to)?;
        }
        for (name, hosts) in &self.scenario.groups {
            let hosts = self.choose(hosts)?;
            self.groups.insert(name.clone(), hosts);
        }
        Ok(())
    }

    /// Gives these links properties of their own. Unless that includes a delay, they keep the delays of their zones.
    fn set_pairs(&mut self, link: &LinkConfig, from: &[HostIndex], to: &[HostIndex]) -> Result<(), String> {
        let network = self.scenario.network();
        if network.rtt.is_empty() || link.delay != network.base.delay {
            return self.world.set_pairs(link.clone(), pairs(from, to));
        }
        let in_zone = |hosts: &[HostIndex], zone| -> Vec<HostIndex> {
            hosts.iter().copied().filter(|host| host % network.zones.len() == zone).collect()
        };
        for (sending, row) in network.rtt.iter().enumerate() {
            for (receiving, rtt) in row.iter().enumerate() {
                let link = LinkConfig { delay: Delay::of_round_trip(rtt.0, network.jitter.0), ..link.clone() };
                self.world.set_pairs(link, pairs(&in_zone(from, sending), &in_zone(to, receiving)))?;
            }
        }
        Ok(())
    }

    fn choose(&mut self, hosts: &HostSelector) -> Result<Vec<HostIndex>, String> {
        hosts
            .choose(&self.world, self.scenario.topology.nodes, &self.groups, &mut self.rng)
            .map_err(|error| error.to_string())
    }

    /// Plans the next time of a repeated step, which runs now for the `time`th time.
    pub(super) fn repeat(&mut self, step: &Step, index: usize, time: u32) {
        if let Some(every) = step.every
            && step.times.is_none_or(|times| time < times)
        {
            self.plan(self.world.now() + every.0, PlannedAction::Step(index, time + 1));
        }
    }

    /// Chooses the hosts for the fault of a step. `None` if the step is no fault.
    pub(super) fn fault_of(&mut self, step: &Step) -> Result<Option<WorldFault>, String> {
        step.fault(|hosts| self.choose(hosts))
    }

    /// Injects the fault of a step, and plans its end.
    pub(super) fn begin_fault(&mut self, fault: &WorldFault, step: &Step) -> Result<(), String> {
        let lasting = fault.inject(&mut self.world).map_err(|error| error.to_string())?;
        if let WorldFault::Restart(hosts, _) = fault {
            for &host in hosts {
                self.programs.start(host, &mut self.world)?;
            }
        }
        let ends = step.lasts.map(|lasts| self.world.now() + lasts.0);
        if let WorldFault::Cut(from, to) = fault {
            let begin = self.world.now();
            let end = ends.unwrap_or(self.end);
            let within_clusters = pairs(from, to).filter(|(from, to)| self.world.layout().joins(*from, *to));
            self.cuts.add(OneWayCut { pairs: within_clusters.collect(), begin, end });
        }
        match (fault, ends) {
            (WorldFault::Crash(hosts) | WorldFault::Kill(hosts), Some(ends)) => {
                let with = step.with.unwrap_or_default();
                self.plan(ends, PlannedAction::Restart(hosts.clone(), with));
            }
            _ => {
                self.faults_begun += 1;
                self.faults.insert(self.faults_begun, lasting);
                if let Some(ends) = ends {
                    self.plan(ends, PlannedAction::End(self.faults_begun));
                    if matches!(
                        fault,
                        WorldFault::Split(_)
                            | WorldFault::Cut(..)
                            | WorldFault::Isolate(_)
                            | WorldFault::Misadvertise(_)
                    ) {
                        self.partition_ends.insert((ends, self.faults_begun));
                    }
                }
            }
        }
        Ok(())
    }

    fn end_fault(&mut self, serial: usize) {
        let Some(lasting) = self.faults.remove(&serial) else { return };
        self.partition_ends.retain(|(_, other)| *other != serial);
        lasting.end(&mut self.world);
        self.ended_without_effect += usize::from(lasting.had_effect(&self.world).is_err());
    }

    /// Number of faults that have had no effect so far, such as a pause that met no packet and no timer.
    pub(super) fn faults_without_effect(&self) -> usize {
        let lasting = self.faults.values().filter(|lasting| lasting.had_effect(&self.world).is_err());
        self.ended_without_effect + lasting.count()
    }

    /// Runs a step of the timeline that is no fault.
    pub(super) fn run_step(&mut self, step: &Step, index: usize) -> Result<(), String> {
        let needs_hosts = step.take_address.is_some()
            || step.install.is_some()
            || step.register.is_some()
            || [&step.lie, &step.withdraw, &step.canary, &step.scramble].iter().any(|hosts| hosts.is_some());
        if needs_hosts && self.world.host_count() < self.scenario.topology.nodes {
            return Err("the hosts have not started yet, because join_within is 0s; give the step a later time".into());
        }
        if let Some(count) = step.join {
            for _ in 0..count {
                self.start_one()?;
            }
        }
        if let Some(churn) = &step.churn {
            let span = step.lasts.map_or_else(|| self.end.since(self.world.now()), |lasts| lasts.0);
            let per_min = churn.per_min.0 * self.world.host_count() as f64;
            for _ in 0..(per_min * span.as_secs_f64() / 60.0).round() as u64 {
                let at = self.world.now() + self.rng.random_range(Duration::ZERO..=span);
                self.plan(at, PlannedAction::Churn(index, churn.down_for.0));
            }
        }
        if let Some(take) = &step.take_address {
            if self.world.node(take.host).is_some() || self.world.node(take.of).is_some() {
                return Err(format!("take_address: hosts {} and {} must be stopped", take.host, take.of));
            }
            self.world.swap_addresses(take.host, take.of);
            self.restart(&[take.host], RestartWith::Nothing)?;
        }
        if let Some(hosts) = &step.lie {
            let until = step.lasts.map_or(self.end, |lasts| self.world.now() + lasts.0);
            for host in self.choose(hosts)? {
                self.send_forged_gossip(host, until);
            }
        }
        if let Some(install) = &step.install {
            for host in self.choose(&install.hosts)? {
                self.world.install(host, install.wire);
            }
        }
        if let Some(register) = &step.register {
            for host in self.choose(&register.hosts)? {
                for _ in 0..register.count {
                    self.programs.register_another(host, register.bytes.0, &mut self.world)?;
                }
            }
        }
        if let Some(hosts) = &step.withdraw {
            for host in self.choose(hosts)? {
                self.programs.withdraw_first(host, &mut self.world)?;
            }
        }
        if let Some(hosts) = &step.scramble {
            for host in self.choose(hosts)? {
                self.world.scramble_detector(host);
            }
        }
        if let Some(hosts) = &step.canary {
            for host in self.choose(hosts)? {
                self.world.request_canary(host).map_err(|error| format!("host {host}: {error}"))?;
            }
        }
        Ok(())
    }

    /// Runs a planned action that is neither a step of the timeline nor a sample.
    pub(super) fn run_action(&mut self, action: PlannedAction) -> Result<(), String> {
        match action {
            PlannedAction::Step(..) | PlannedAction::Sample => Ok(()),
            PlannedAction::End(serial) => {
                self.end_fault(serial);
                Ok(())
            }
            PlannedAction::Restart(hosts, with) => self.restart(&hosts, with),
            PlannedAction::Churn(_, down_for) => self.churn(down_for),
            PlannedAction::Lie(host, until) => {
                self.send_forged_gossip(host, until);
                Ok(())
            }
            PlannedAction::Messaging(action) => {
                self.random_node().into_iter().for_each(|host| self.world.act_messaging(host, action));
                Ok(())
            }
            PlannedAction::Program(action) => match self.random_node() {
                Some(host) => self.programs.act(action, host, &mut self.world),
                None => Ok(()),
            },
        }
    }

    /// Starts the processes on those of `hosts` that are stopped.
    fn restart(&mut self, hosts: &[HostIndex], with: RestartWith) -> Result<(), String> {
        for &host in hosts {
            if self.world.node(host).is_none() {
                WorldFault::Restart(vec![host], with).inject(&mut self.world).map_err(|error| error.to_string())?;
                self.programs.start(host, &mut self.world)?;
            }
        }
        Ok(())
    }

    fn send_forged_gossip(&mut self, host: HostIndex, until: Time) {
        let next = self.world.now() + LIE_EVERY;
        if self.world.node(host).is_some() {
            self.world.send_forged_gossip(host);
        }
        if next < until {
            self.plan(next, PlannedAction::Lie(host, until));
        }
    }

    fn churn(&mut self, down_for: Duration) -> Result<(), String> {
        // Seed hosts are spared, because restarted members join through them.
        let truth = self.world.ground_truth();
        let seeds = self.scenario.topology.seeds;
        let running = truth.running().map(|(host, _)| host).filter(|&host| truth.runs_normally(host));
        let candidates: Vec<HostIndex> =
            running.filter(|host| !self.world.layout().is_among_first(*host, seeds)).collect();
        let Some(&host) = candidates.choose(&mut self.rng) else { return Ok(()) };
        WorldFault::Crash(vec![host]).inject(&mut self.world).map_err(|error| error.to_string())?;
        self.plan(self.world.now() + down_for, PlannedAction::Restart(vec![host], RestartWith::Data));
        Ok(())
    }

    /// A random host on which tidings runs and is neither frozen, blocked, draining nor leaving.
    fn random_node(&mut self) -> Option<HostIndex> {
        let truth = self.world.ground_truth();
        let free = truth.running().filter(|(host, node)| node.as_tidings().is_some() && truth.runs_normally(*host));
        let free = free.filter(|(host, _)| !truth.is_draining(*host));
        let free: Vec<HostIndex> = free.map(|(host, _)| host).collect();
        free.choose(&mut self.rng).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{RunOptions, run};

    fn scenario(more: &str, is_preloaded: bool) -> Scenario {
        let topology = format!("[topology]\nnodes = 24\nseeds = 2\npreloaded = {is_preloaded}");
        Scenario::parse(&format!("lasts = \"40s\"\n{topology}\n[workload]\ninstances = 2\n{more}"), "a test").unwrap()
    }

    /// What each member knows and holds a while after the start, with hosts in place of the ids that a run draws.
    fn states(scenario: &Scenario) -> Vec<String> {
        let mut cluster = ScenarioCluster::new(scenario, 1);
        cluster.start_all().unwrap();
        cluster.world.run_until_settled(Duration::from_secs(60)).unwrap();
        cluster.world.run_for(Duration::from_secs(30));
        let hosts: BTreeMap<_, _> = cluster.world.running().map(|(host, node)| (node.peer().id, host)).collect();
        let state = |node: &tidings_core::node::Node| {
            let members: BTreeSet<_> = node.live_members().iter().map(|peer| hosts[&peer.id]).collect();
            let records = node.live_records().into_iter().map(|(owner, key, version)| (hosts[&owner.id], key, version));
            let watermarks = node.watermarks().into_iter().map(|(owner, version)| (hosts[&owner.id], version));
            let known = (members, BTreeSet::from_iter(records), BTreeSet::from_iter(watermarks));
            let queues = node.queues();
            let held = (queues.members, queues.rumors, queues.orphan_records, queues.suspicions, queues.tombstones);
            format!("{:?}", (node.is_ready(), known, held, node.neighbours().count(), node.swim_group().count() > 0))
        };
        cluster.world.running().map(|(_, node)| state(node.as_tidings().unwrap())).collect()
    }

    #[test]
    fn preloaded_members_have_the_state_of_members_that_have_joined() {
        for more in ["", "[identities]\nmode = \"refuse\""] {
            assert_eq!(states(&scenario(more, true)), states(&scenario(more, false)), "{more}");
        }
    }

    #[test]
    fn preloaded_members_send_as_much_and_notice_crashes_as_soon() {
        let crashes = "[[timeline]]\nat = \"2.3s\"\nevery = \"4.23s\"\ntimes = 6\ncrash = \"any 1\"";
        let [preloaded, joined] = [true, false].map(|is_preloaded| {
            let runs = (0..8).map(|seed| run(&scenario(crashes, is_preloaded), seed, RunOptions::default()));
            let runs: Vec<_> = runs.inspect(|run| assert!(run.is_pass(), "{:?}", run.failures)).collect();
            ["detect_last_mean_ms", "detect_last_max_ms", "packets_per_s_mean"]
                .map(|name| runs.iter().map(|run| run.figures[name]).sum::<f64>())
        });
        let is_near = |(a, b): (&f64, &f64)| (0.8..1.25).contains(&(a / b));
        assert!(preloaded.iter().zip(&joined).all(is_near), "{preloaded:?} and {joined:?}");
    }
}
