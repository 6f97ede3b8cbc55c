//! The simulated world: hosts, the processes on them, the links between them, and the faults that experiments inject.
//!
//! | module | contents |
//! |---|---|
//! | `attached` | what a simulated program on top of a node needs |
//! | `cluster` | which hosts form a cluster |
//! | `config` | the configuration of a world |
//! | `event` | the planned events |
//! | `host` | a host: its address, its clock, and the events that wait for its process |
//! | `host_table` | all hosts, by number and by address |
//! | `machine` | processors and timers, if all processes share one machine |
//! | `lifecycle` | start, wake-ups and end of the process on a host |
//! | `prefetch` | loading the state of a host into the cache |
//! | `preload` | members that know each other without a join |
//! | `transport` | the simulated time, and how datagrams and streams get from host to host |
//! | `host_probes` | the TCP connections that tell a paused process from a silent host |
//! | `identities`, `authority` | the certificates of the members, and the members that lie |
//! | `messaging` | the programs with values, messages and queries, and their model |
//! | `faults`, `addresses` | faults of hosts and links; new and wrong addresses |
//! | `regions` | several clusters, and the gateways between them |
//! | `ground_truth` | what is really the case: which hosts run, are healthy, and can reach each other |
//! | `invariants` | the checks after each change of a node's view |
//! | `member_states` | the checks of suspicions and addresses after all faults |
//! | `counters` | traffic counters, and what became of each datagram |

mod addresses;
mod attached;
pub(crate) mod authority;
mod call_tiers;
pub mod check;
mod cluster;
mod config;
mod counters;
mod event;
pub mod event_view;
pub mod fault;
mod faults;
pub mod foca_node;
mod ground_truth;
mod host;
mod host_probes;
mod host_table;
mod identities;
mod invariants;
mod lifecycle;
pub mod link;
mod member_states;
mod messaging;
mod prefetch;
mod preload;
pub mod process;
pub mod queue;
pub mod reachability_log;
mod regions;
pub mod report_log;
mod stall_time;
pub mod trace;
mod transport;

use std::collections::VecDeque;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;
use tidings_core::effect::{DeliveryResult, Event, Fatal, Input, InputError};
use tidings_core::membership::NodeId;
use tidings_core::node::{Node, NodeOutput};
use tidings_core::records::interner::Interner;
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;
use tidings_core::view::{View, ViewReader};

use crate::world::event_view::EventView;
use crate::world::process::Process;
use crate::world::report_log::ReportLog;
use crate::world::trace::{DisplayTime, Trace};
pub(crate) use call_tiers::{CallTier, TierChange};
use event::WorldEvent;
use ground_truth::ANOMALOUS_AFTER_FAULT;
pub(crate) use ground_truth::REPORT_DELAY_MAX;
use host_table::HostTable;
use identities::HostIdentities;
use invariants::InvariantChecker;
use regions::{AnswerLog, Gateways};
use transport::Transport;

pub use crate::world::link::machine::Machine;
pub(crate) use cluster::{ClusterHosts, ClusterLayout};
pub use config::{HostSoftware, WorldConfig};
pub use counters::{HostTraffic, WorldCounters};
pub use ground_truth::GroundTruth;
pub use host::HOSTS_MAX;
pub(crate) use identities::IdentitiesConfig;
pub(crate) use messaging::{MessagingAction, MessagingLoad, SIMULATED_TOPIC};
pub(crate) use regions::{RegionsConfig, RegisteredInstances, ShownImports};

/// The number of a host, from 0, in the order in which hosts were added.
pub type HostIndex = usize;

/// A finished drain: a member announced that it takes no new work, waited for confirmations, and left.
#[derive(Clone, Debug)]
pub struct FinishedDrain {
    /// The host that drained.
    pub host: HostIndex,
    /// Time until all members had confirmed the drain, or until its time limit.
    pub took: Duration,
    /// How many members confirmed the drain, and which did not.
    pub confirmations: Arc<DeliveryResult>,
}

/// How long a process keeps running after the request to leave, so that it can repeat its leave message.
const LEAVE_LINGER: Duration = Duration::from_millis(500);

/// Simulated hosts, the links between them, and one simulated clock.
///
/// The world panics if an invariant is violated (see [`check`]), if a node returns [`InputError::Bug`], or if a node
/// cannot decode what another node sent. The message has the seed and the time; the same seed reproduces the panic.
#[derive(Debug)]
pub struct World {
    config: WorldConfig,
    net: Transport,
    events_processed_at: Time,
    drains: Vec<FinishedDrain>,
    departures: u64,
    last_active_host: HostIndex,
    hosts: HostTable,
    layout: ClusterLayout,
    /// `None` if all hosts form one cluster.
    regions: Option<RegionsConfig>,
    identities: HostIdentities,
    /// `None` unless the programs use values, messages and queries.
    messaging: Option<Box<messaging::MessagingPrograms>>,
    gateways: Gateways,
    answers: AnswerLog,
    invariants: InvariantChecker,
    trace: Trace,
    report_log: ReportLog,
    /// `None` unless a run counts calls.
    tier_changes: Option<Vec<TierChange>>,
    output: NodeOutput,
    /// The events of each input that the programs have yet to get. `None` unless programs are attached.
    for_programs: Option<VecDeque<(HostIndex, Vec<Event>)>>,
    /// Interner: data that several nodes hold is stored once.
    interner: Interner,
}

/// The parts of the world that a node needs while it acts.
struct SharedByNodes<'w> {
    identities: &'w mut HostIdentities,
    interner: &'w mut Interner,
}

impl World {
    /// A world without hosts, at time zero.
    ///
    /// # Panics
    /// If the network configuration is invalid, or the machine has no processor.
    pub fn new(config: WorldConfig) -> Self {
        Self {
            net: Transport::new(&config),
            events_processed_at: Time::ZERO,
            drains: Vec::new(),
            departures: 0,
            last_active_host: 0,
            hosts: HostTable::default(),
            layout: ClusterLayout::default(),
            regions: None,
            identities: HostIdentities::default(),
            messaging: None,
            gateways: Gateways::default(),
            answers: AnswerLog::default(),
            invariants: InvariantChecker::default(),
            trace: Trace::new(),
            report_log: ReportLog::new(),
            tier_changes: None,
            output: NodeOutput::default(),
            for_programs: None,
            interner: Interner::sharing(),
            config,
        }
    }

    /// Adds a host and starts a node on it that joins through `seeds`. The seed hosts may be added later.
    ///
    /// # Panics
    /// If there are [`HOSTS_MAX`] hosts already.
    pub fn add_node(&mut self, seeds: &[HostIndex]) -> HostIndex {
        let seeds = seeds.iter().map(|&seed| self.hosts.address_of(seed)).collect();
        let id = NodeId(self.net.rng.random());
        let host = self.hosts.add(self.net.link.zone(self.hosts.len()), seeds, id);
        self.start(host);
        host
    }

    /// What is really the case now, whatever the members believe.
    pub fn ground_truth(&self) -> GroundTruth<'_> {
        GroundTruth { hosts: &self.hosts, link: &self.net.link, layout: self.layout, now: self.net.now }
    }

    /// Whether a member sent forged gossip within the last minute. Until its false statements are corrected, views may
    /// lack healthy members.
    pub fn has_recent_forged_gossip(&self) -> bool {
        self.invariants.since_forged_gossip(self.net.now).is_some_and(|since| since < ANOMALOUS_AFTER_FAULT)
    }

    /// Registers a service instance at the member on `host`, or replaces the one with the same id.
    ///
    /// # Errors
    /// If the node rejects the instance. Nothing is registered then.
    pub fn register(&mut self, host: HostIndex, instance: Instance) -> Result<(), InputError> {
        let key = instance.id.clone();
        let instance = Arc::new(instance);
        self.handle_change(host, Some(key.clone()), Input::Register(Arc::clone(&instance)))?;
        if self.regions.is_some() {
            let others = self.running().map(|(other, _)| other).filter(|other| *other != host).collect();
            self.answers.log_registration(self.net.now, host, &instance, others);
        }
        self.hosts[host].registered.insert(key);
        if let Err(what) = self.invariants.check_own(&self.hosts[host]) {
            self.fail(host, what);
        }
        Ok(())
    }

    /// Withdraws a service instance that is registered at the member on `host`.
    ///
    /// # Errors
    /// If the node rejects the withdrawal. The instance then stays registered.
    pub fn withdraw(&mut self, host: HostIndex, key: &Key) -> Result<(), InputError> {
        let was_there = self.hosts[host].registered.remove(key);
        self.answers.log_end(key);
        let result = self.handle_change(host, Some(key.clone()), Input::Withdraw(key.clone()));
        if result.is_err() && was_there {
            self.hosts[host].registered.insert(key.clone());
        }
        result
    }

    /// Makes the member on `host` leave the cluster. Its process ends half a second later, or once its messages have
    /// spread.
    ///
    /// # Errors
    /// If the node rejects the input.
    pub fn leave(&mut self, host: HostIndex) -> Result<(), InputError> {
        self.hosts[host].is_leaving = true;
        self.departures += 1;
        self.end_instances(host);
        self.hosts[host].registered.clear();
        let start = self.hosts[host].start;
        self.net.queue.push(self.net.now + LEAVE_LINGER, WorldEvent::Exit { host, start });
        self.handle_input(host, Input::Leave)
    }

    /// Drains the member on `host`: it announces that it takes no new work, and leaves once all reachable members have
    /// confirmed that, or after `within`. The result is in [`drains`](Self::drains).
    ///
    /// # Errors
    /// If the node rejects the input.
    pub fn drain(&mut self, host: HostIndex, within: Duration) -> Result<(), InputError> {
        self.hosts[host].drains_since = Some(self.net.now);
        self.end_instances(host);
        // A drain publishes new versions of all records of the member. If one of these records is `pending`, the
        // invariant checker takes note of all new versions.
        self.handle_change(host, self.hosts[host].registered.first().cloned(), Input::Drain(within))
    }

    fn exit_if_left(&mut self, host: HostIndex) {
        if self.node(host).and_then(Process::as_tidings).is_none_or(Node::has_left) {
            return self.exit(host);
        }
        self.net.queue.push(self.net.now + LEAVE_LINGER, WorldEvent::Exit { host, start: self.hosts[host].start });
    }

    /// Notes that the instances of `host` should get no more calls.
    fn end_instances(&mut self, host: HostIndex) {
        self.hosts[host].registered.iter().for_each(|key| self.answers.log_end(key));
    }

    /// Hands an input to a node that makes the node publish records of its own. During this call, the node may or may
    /// not list the instance `pending`.
    fn handle_change(&mut self, host: HostIndex, pending: Option<Key>, input: Input<'_>) -> Result<(), InputError> {
        self.hosts[host].pending = pending;
        let result = self.handle_input(host, input);
        self.hosts[host].pending = None;
        result
    }

    /// Tells the member on `host` that a canary is due, a test rumor that measures how fast gossip spreads. If the
    /// member sends one, [`ReportLog::canaries`] shows when the others receive it.
    ///
    /// # Errors
    /// If the node rejects the input. If no process runs on `host`, nothing happens, and that is no error.
    pub fn request_canary(&mut self, host: HostIndex) -> Result<(), InputError> {
        let made = |world: &Self| world.node(host).map(|node| node.counters().canaries_sent);
        let before = made(self);
        if before.is_none() {
            return Ok(());
        }
        self.handle_input(host, Input::Canary)?;
        if made(self) > before {
            self.report_log.log_canary_sent(self.net.now, host);
        }
        Ok(())
    }

    /// How often self-preservation started in the views of all hosts, because most instances of a service were lost at
    /// once. Only hosts with a view count, see [`WorldConfig::views`].
    pub fn mass_drops(&self) -> usize {
        self.hosts.iter().filter_map(|host| host.view.as_ref()).map(|view| view.sizes().mass_drops).sum()
    }

    /// The view of the cluster in which a program on `host` looks up services. `None` if this host keeps no view, see
    /// [`WorldConfig::views`].
    pub fn reader(&self, host: HostIndex) -> Option<ViewReader> {
        self.hosts[host].view.as_ref().map(View::reader)
    }

    /// From now on, every process that starts keeps a view.
    pub(crate) const fn keep_all_views(&mut self) {
        self.config.views = HOSTS_MAX;
    }

    /// How often a process has begun to leave, or has ended.
    pub(crate) const fn departures(&self) -> u64 {
        self.departures
    }

    /// The drains that have ended.
    pub fn drains(&self) -> &[FinishedDrain] {
        &self.drains
    }

    /// The zone of `host`. Empty if the network has no zones.
    pub fn zone(&self, host: HostIndex) -> &str {
        self.net.link.zone(host)
    }

    /// From now on, counts the datagrams and streams that contain these bytes, see [`HostTraffic`]. To follow a record,
    /// put the marker into it.
    pub fn set_marker(&mut self, marker: Option<Vec<u8>>) {
        self.net.marker = marker.filter(|marker| !marker.is_empty());
    }

    /// Runs the simulation until `end`.
    pub fn run_until(&mut self, end: Time) {
        while self.step(end) {}
    }

    /// Runs the simulation for `span`.
    pub fn run_for(&mut self, span: Duration) {
        self.run_until(self.net.now + span);
    }

    /// Runs until `is_met` returns true, and returns the simulated time. `is_met` is called now and after every event.
    /// `None` if it did not return true within `limit`.
    pub fn run_until_cond(&mut self, limit: Duration, mut is_met: impl FnMut(&Self) -> bool) -> Option<Time> {
        let end = self.net.now + limit;
        while !is_met(self) {
            if !self.step(end) {
                return None;
            }
        }
        Some(self.net.now)
    }

    /// Runs until all views are equal and true, and returns the simulated time. `None` if that did not happen within
    /// `limit`; then [`check::settled`] tells what is wrong.
    pub fn run_until_settled(&mut self, limit: Duration) -> Option<Time> {
        self.watch_until_settled(limit, |_| {})
    }

    /// Like [`run_until_settled`](Self::run_until_settled), and calls `watch` now and after every event.
    pub(crate) fn watch_until_settled(&mut self, limit: Duration, mut watch: impl FnMut(&Self)) -> Option<Time> {
        let mut asked = None;
        self.run_until_cond(limit, |world| {
            watch(world);
            // Views are compared only after one of them changed.
            asked.replace(world.view_changes()) != Some(world.view_changes())
                && check::views_agree(world)
                && check::settled(world).is_ok()
        })
    }

    /// The machine whose processors all hosts share, if there is one.
    pub fn machine(&self) -> Option<&Machine> {
        self.net.processors.as_ref().map(|processors| &processors.machine)
    }

    /// Queues work on the shared machine's processors, and returns when it will be done. Without a shared machine,
    /// returns the present time.
    pub fn occupy(&mut self, work: impl FnOnce(&Machine) -> Duration) -> Time {
        self.net.occupy(work)
    }

    /// When all programs will have processed the events reported so far. Later than now if the shared machine is busy.
    pub fn events_processed_at(&self) -> Time {
        self.events_processed_at.max(self.net.now)
    }

    /// The simulated time.
    pub const fn now(&self) -> Time {
        self.net.now
    }

    /// The random generator of the world, for the random choices of an experiment.
    pub const fn rng(&mut self) -> &mut Xoshiro256PlusPlus {
        &mut self.net.rng
    }

    /// How many hosts there are, running or not.
    pub fn host_count(&self) -> usize {
        self.hosts.len()
    }

    /// The node on `host`; `None` while no process runs there.
    pub fn node(&self, host: HostIndex) -> Option<&Process> {
        self.hosts.get(host)?.node.as_ref()
    }

    /// What nodes have reported about members and records so far, compared with the truth.
    pub const fn report_log(&self) -> &ReportLog {
        &self.report_log
    }

    /// Mutable access to [`Self::report_log`], for callers that choose which changes it follows.
    pub const fn report_log_mut(&mut self) -> &mut ReportLog {
        &mut self.report_log
    }

    /// The view that a program gets if it applies the events of the last process on `host` to an empty view. `None` if
    /// the simulator keeps no such view for this host.
    pub fn event_view(&self, host: HostIndex) -> Option<&EventView> {
        self.hosts.get(host)?.event_view.as_ref()
    }

    /// The nodes that run and are not leaving, each with its host.
    pub fn running(&self) -> impl Iterator<Item = (HostIndex, &Process)> {
        self.ground_truth().running()
    }

    /// The ids of the service instances that are registered at the member on `host`.
    pub fn registered(&self, host: HostIndex) -> impl Iterator<Item = &Key> {
        self.hosts[host].registered.iter()
    }

    /// The hosts whose node stopped with a fatal error, each with the error.
    pub fn fatals(&self) -> impl Iterator<Item = (HostIndex, &Fatal)> {
        self.hosts.iter().enumerate().filter_map(|(index, host)| Some((index, host.fatal.as_ref()?)))
    }

    /// How many times any node's view has changed so far.
    pub const fn view_changes(&self) -> u64 {
        self.invariants.view_changes()
    }

    /// The host whose node has handled the last input.
    pub(crate) const fn last_active_host(&self) -> HostIndex {
        self.last_active_host
    }

    /// Whether `host` has a process that is not leaving.
    pub(crate) fn is_running(&self, host: HostIndex) -> bool {
        host < self.hosts.len() && self.hosts[host].node.is_some() && !self.hosts[host].is_leaving
    }

    /// How often the fingerprints of the view on `host` have changed so far. Each start changes them.
    pub(crate) fn fingerprint_changes(&self, host: HostIndex) -> u64 {
        self.hosts[host].fingerprint_changes
    }

    /// What `host` has sent so far, over all its processes.
    pub fn traffic_of(&self, host: HostIndex) -> HostTraffic {
        self.hosts[host].traffic
    }

    /// How many datagrams `host` has sent to addresses at which no process ran.
    pub(crate) fn datagrams_to_lost_addresses(&self, host: HostIndex) -> u64 {
        self.hosts[host].datagrams_to_lost_addresses
    }

    /// What all hosts have sent so far.
    pub fn traffic(&self) -> HostTraffic {
        let mut total = HostTraffic::default();
        self.hosts.iter().for_each(|host| total.add(&host.traffic));
        total
    }

    /// Counters of what has become of the datagrams so far.
    pub const fn fates(&self) -> WorldCounters {
        self.net.fates
    }

    /// Hash over all inputs, outputs and faults so far. Two runs with equal hashes were equal.
    pub fn hash(&self) -> u64 {
        self.trace.hash()
    }

    /// From now on, writes one line of text for each event to `sink`.
    pub fn write_trace(&mut self, sink: Box<dyn std::io::Write + Send>) {
        self.trace.write_lines(sink);
    }

    /// The seed of all random choices.
    pub const fn seed(&self) -> u64 {
        self.config.seed
    }

    /// Processes the next event that is due by `end`, and returns true. If there is none, sets the time to `end` and
    /// returns false.
    pub(crate) fn step(&mut self, end: Time) -> bool {
        let Some(happening) = self.net.next_event(end) else { return false };
        self.prefetch_next();
        let turn = match happening {
            WorldEvent::ProcessorReady(happening) => Some(*happening),
            happening => self.net.wait_for_processor(happening, &self.hosts),
        };
        if let Some(happening) = turn.and_then(|happening| self.store_if_paused(happening)) {
            self.handle_event(happening);
        }
        true
    }

    fn handle_event(&mut self, happening: WorldEvent) {
        let input = match happening {
            WorldEvent::Wake { host, number } => return self.wake(host, number),
            WorldEvent::Datagram { to, from, nonce, bytes } => return self.receive(to, from, nonce, &bytes),
            WorldEvent::Exit { host, start } if self.hosts[host].start == start => return self.exit_if_left(host),
            WorldEvent::Exit { .. } => None,
            WorldEvent::AddressChanged { host } => self.hosts[host].address_input().map(|input| (host, input)),
            WorldEvent::PortClosed { to, addr } => {
                self.hosts[to].node.is_some().then_some((to, Input::PortClosed(addr)))
            }
            WorldEvent::Disconnected { to, from } => self.hosts[to].node.is_some().then_some((to, Input::Doubt(from))),
            WorldEvent::HostProbe(probe) => return self.net.answer_host_probe(probe, &self.hosts),
            WorldEvent::HostAnswer(probe) => probe.answer(&self.hosts).map(|input| (probe.asker, input)),
            WorldEvent::Request { stream } => self.net.deliver_request(stream, &self.hosts),
            WorldEvent::Response { stream, bytes } => self.net.deliver_response(stream, bytes, &self.hosts),
            WorldEvent::StreamDeadline { stream } => self.net.time_out(stream, &self.hosts),
            WorldEvent::Gateway { host, event } => return self.handle_gateway_event(host, event),
            WorldEvent::ProcessorReady(happening) => return self.handle_event(*happening),
        };
        if let Some((host, input)) = input {
            self.handle_network_input(host, input);
        }
    }

    fn receive(&mut self, to: HostIndex, from: SocketAddr, nonce: Option<u64>, bytes: &[u8]) {
        if self.hosts[to].refuses {
            self.net.fates.refused += 1;
            if let Some(sender) = self.hosts.at(from) {
                let addr = self.hosts[to].addr;
                self.net.send_notice(to, sender, WorldEvent::PortClosed { to: sender, addr });
            }
        }
        let receiver = &mut self.hosts[to];
        if receiver.node.is_none() {
            self.net.fates.undeliverable += 1;
            receiver.undelivered_at.get_or_insert(self.net.now);
        }
        // As in a cluster with a key, a datagram for an earlier start of the member does not open.
        let opens =
            |node: &Process| node.as_tidings().is_none() || nonce.is_none_or(|nonce| nonce == node.peer().nonce);
        if receiver.refuses || !receiver.node.as_ref().is_some_and(opens) {
            return;
        }
        if let Some(most) = self.config.receive_buffer
            && !self.hosts[to].inbox.take(self.net.now, most)
        {
            self.net.fates.overflowed += 1;
            return;
        }
        self.handle_network_input(to, Input::Datagram { from, bytes });
    }

    /// Hands an input from the network to a node. If the node rejects it, nothing else happens, because no caller waits
    /// for the error.
    fn handle_network_input(&mut self, host: HostIndex, input: Input<'_>) {
        let _ = self.handle_input(host, input);
    }

    /// Hands `input` to the node on `index`, runs the effects that the node returns, and checks the invariants.
    fn handle_input(&mut self, index: HostIndex, input: Input<'_>) -> Result<(), InputError> {
        self.trace.input(self.net.now, index, &input);
        assert!(self.hosts[index].node.is_some(), "host {index} does not run: it cannot handle {input:?}");
        self.let_node_act(index, |node, now, output, SharedByNodes { identities, interner }| {
            let input = identities.lie_before(index, node, input, &mut output.outbox);
            let result = node.step(now, input, output, interner);
            identities.lie_after(index, node, &mut output.outbox);
            result
        })
    }

    /// Calls `act` with the running node on `index`, runs the effects that it returns, and checks the invariants.
    fn let_node_act(
        &mut self,
        index: HostIndex,
        act: impl FnOnce(&mut Process, Time, &mut NodeOutput, SharedByNodes<'_>) -> Result<(), InputError>,
    ) -> Result<(), InputError> {
        self.output.outbox.clear();
        self.output.identity.notices.clear();
        let host = &mut self.hosts[index];
        let now = host.clock.local(self.net.now);
        self.net.fates.skewed_inputs += u64::from(!host.clock.is_accurate());
        let node = host.node.as_mut().expect("the caller has checked that it runs");
        let canaries = (!self.report_log.canaries().is_empty()).then(|| node.canaries_received());
        let shared = SharedByNodes { identities: &mut self.identities, interner: &mut self.interner };
        let result = act(node, now, &mut self.output, shared);
        self.output.unpack_reports();
        let mut out = std::mem::take(&mut self.output.outbox);
        let messaging = std::mem::take(&mut self.output.messaging);
        if let Some((before, (count, sum))) = canaries.map(|before| (before, node.canaries_received()))
            && count > before.0
        {
            self.report_log.log_canary_received(self.net.now, index, sum.saturating_sub(before.1));
        }
        self.trace.outbox(self.net.now, index, &out);
        // A node may move to a later epoch or take a new id. The host saves both for the next start, like a data
        // directory.
        let me = node.peer();
        if me.id != host.id {
            self.identities.save_id(node);
        }
        self.hosts[index].id = me.id;
        self.hosts[index].epoch = me.epoch();
        if let Err(error @ (InputError::Bug(_) | InputError::Malformed(_))) = &result {
            // The simulated network never corrupts bytes. If they cannot be decoded, the sender has a bug.
            self.fail(index, error.to_string());
        }
        // With programs attached, these are under test. Checking the records of all nodes would double the time.
        let is_sampled = check::is_sampled(index, self.hosts.len()) && (self.for_programs.is_none() || index == 0);
        self.last_active_host = index;
        let host = &mut self.hosts[index];
        let published = host.apply_events(self.net.now, &out.events);
        if let Err(what) = self.invariants.check(host, &out.events, is_sampled) {
            self.fail(index, what);
        }
        if let Some(at_home) = published {
            self.handle_publication(index, &at_home);
        }
        for datagram in out.datagrams.drain(..) {
            // The limit applies to tidings only: plain foca is configured for 1,400 bytes.
            if let (HostSoftware::Tidings(_), Err(what)) = (&self.config.mode, check::datagram_fits(&datagram.bytes)) {
                self.fail(index, what);
            }
            self.note_datagram(index, datagram.to, &datagram.bytes);
            self.net.send(index, datagram, &mut self.hosts);
        }
        self.net.send_host_probes(index, &self.hosts);
        for request in out.requests.drain(..) {
            let shakes_hands = self.shakes_hands(index, request.to.addr);
            self.net.send_request(index, request, shakes_hands, &mut self.hosts);
        }
        for reply in out.replies.drain(..) {
            if let Err(what) = self.net.send_response(index, reply, &mut self.hosts) {
                self.fail(index, what);
            }
        }
        self.arm(index);
        let events = u32::try_from(out.events.len()).unwrap_or(u32::MAX);
        if events > 0 {
            self.events_processed_at = self.events_processed_at.max(self.occupy(|machine| machine.event * events));
        }
        if let Some(waiting) = &mut self.for_programs {
            waiting.push_back((index, out.events.clone()));
        }
        let replies = self.follow_messaging(index, &out.events, messaging);
        for event in out.events.drain(..) {
            self.handle_node_event(index, event);
        }
        self.output.outbox = out;
        for reply in replies {
            if self.hosts[index].node.is_some() {
                self.handle_network_input(index, reply.into());
            }
        }
        result
    }

    fn handle_node_event(&mut self, index: HostIndex, event: Event) {
        let truth = GroundTruth { hosts: &self.hosts, link: &self.net.link, layout: self.layout, now: self.net.now };
        self.report_log.log_event(self.net.now, index, &event, truth);
        self.log_tier_change(index, &event);
        match event {
            Event::Ready => self.hosts[index].ready_at = Some(self.net.now),
            // A node that has forgotten a member may receive older versions of its records again, from a node that
            // never got the latest.
            Event::MemberForgotten(member) => {
                self.hosts[index].highest.retain(|(owner, _), _| owner.id != member.peer.id);
            }
            Event::Drained { result, .. } => {
                if let Some(since) = self.hosts[index].drains_since.take() {
                    self.drains.push(FinishedDrain {
                        host: index,
                        took: self.net.now.since(since),
                        confirmations: result,
                    });
                    // This fails if the process was leaving already, and then there is nothing to do.
                    let _ = self.leave(index);
                }
            }
            Event::Fatal(fatal) => {
                self.stop(index);
                self.hosts[index].fatal = Some(fatal);
            }
            _ => {}
        }
    }

    fn fail(&self, host: HostIndex, what: impl fmt::Display) -> ! {
        panic!("seed {} at {}: host {host}: {what}", self.config.seed, DisplayTime(self.net.now));
    }
}
