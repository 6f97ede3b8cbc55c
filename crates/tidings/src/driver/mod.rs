//! Runs one live member on a thread of its own. Each turn of its loop waits for input, reads the socket until it is
//! empty, and then handles timers. The node gets its clock and its random numbers only from this driver.

mod aside_watch;
mod bridge_watch;
mod check_failures;
mod check_runner;
mod check_status;
mod command;
mod data_dir_writer;
mod drain_delay;
mod effect_runner;
mod event_publisher;
pub(crate) mod explanation;
pub(crate) mod gate;
mod handle;
mod held_receipts;
mod host_connects;
pub(crate) mod hub;
mod identity_keeper;
pub(crate) mod join_diagnosis;
mod join_progress;
mod key_exchange;
mod last_requests;
mod measurer;
mod member_troubles;
pub(crate) mod message_router;
pub(crate) mod name_counters;
mod neighbours;
pub(crate) mod operator;
mod ports;
mod program_instances;
mod pulse;
mod recent_restarts;
mod same_cluster;
mod saved_members;
mod saved_state;
mod seed_list;
mod shared_state;
mod shared_writes;
mod stall_figures;
mod stall_log;
mod start;
pub(crate) mod stats;
#[cfg(feature = "test-cluster")]
mod tampering;
mod warning_text;
mod watchdog;

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot, watch};

use self::aside_watch::AsideWatch;
pub(crate) use self::check_runner::{CheckFn, CheckRunner};
pub(crate) use self::command::{DriverCommand, RegistrationRefusal};
use self::data_dir_writer::DataDirWriter;
use self::effect_runner::{EffectRunner, StreamResponse};
pub(crate) use self::handle::{DriverHandle, WeakDriverHandle};
pub use self::held_receipts::OPEN_CALLS_WAIT_MAX;
use self::join_progress::JoinProgress;
use self::last_requests::LastRequests;
pub use self::measurer::LAST_ANSWERS_WAIT;
pub(crate) use self::measurer::MeasureRequest;
pub(crate) use self::measurer::Measured;
use self::measurer::Measurer;
pub(crate) use self::member_troubles::MemberTroubles;
use self::member_troubles::TroubleWatch;
use self::program_instances::ProgramInstances;
pub use self::pulse::LoopPulse;
use self::seed_list::SeedList;
pub(crate) use self::shared_state::SharedDriverState;
use self::stall_figures::StallFigureCopier;
use self::stall_log::StallLog;
pub use self::stall_log::StallSummary;
pub use self::warning_text::warning_text;
pub(crate) use self::watchdog::WatchedLoop;
pub use self::watchdog::{LoopProbe, STALLED_META};
use crate::driver::operator::{OperatorServer, is_operator_request};
pub(crate) use crate::host::clock::MemberClock;
pub use crate::host::clock::unix_ms;
use crate::host::random::NoRandomBytes;
use crate::host::ticks::{TickSchedule, Ticks};
use crate::host::timer::LoopTimer;
use crate::identity::IdentityError;
use crate::net::advertise::{Advertise, AdvertiseError};
use crate::net::seeds::ResolvedSeeds;
use crate::net::socket::{BindError, Socket};
use crate::net::streams::{InboundRequest, StreamsStartError};
use crate::net::target::Target;
use crate::registry::CONFIRM_WAIT_MAX;
use crate::store::aside::AsideState;
use crate::store::data_dir::{AnnouncedRestart, DataDirError, PEERS_MAX};
use crate::store::recorder::{RecordError, RecordPlan};
use crate::trust::rotate::{Trust, TrustError};
use crate::{LIFECYCLE_LOG, NODE_LOG};
use tidings_core::effect::Input;
use tidings_core::membership::{MemberState, NodeId, Peer};
use tidings_core::node::{Node, PARTIAL_SET_BYTES_MAX, Tuning};
use tidings_core::own::CHANGES_PER_TURN;
use tidings_core::records::{MemberTags, RestartPhase};
use tidings_core::time::Time;
use tidings_core::view::StopReason;

/// How long the driver runs on after it has sent its leave message, so that repeats of the message are sent too.
pub(crate) const LEAVE_LINGER: Duration = Duration::from_millis(200);

/// Limit on batches that are read from the socket before the driver does other work.
const BATCHES_PER_TURN: usize = 64;

/// How often the members are chosen to which this one holds connections.
const NEIGHBOURS_EVERY: Duration = Duration::from_secs(1);

/// The configuration with which a driver starts a member.
#[derive(Clone, Debug)]
pub(crate) struct DriverConfig {
    pub(crate) cluster: Arc<str>,
    pub(crate) name: Arc<str>,
    pub(crate) zone: Arc<str>,
    pub(crate) bind: SocketAddr,
    /// Whether port 0 means one of the ports for programs, if the member has a key.
    pub(crate) takes_program_port: bool,
    pub(crate) advertise: Advertise,
    pub(crate) join: Vec<Target>,
    /// Whether the user has named join targets. The default target of `Builder::from_env` does not count.
    pub(crate) has_named_targets: bool,
    /// How long a member whose join targets lead back to it waits for others.
    pub(crate) founds_after: Duration,
    /// Whether the start fails without a join.
    pub(crate) must_join: bool,
    pub(crate) data_dir: Option<PathBuf>,
    pub(crate) trust: Trust,
    pub(crate) tuning: Tuning,
    pub(crate) record: Option<RecordPlan>,
    /// Whether to hold idle TCP connections to a few members, and to probe hosts.
    pub(crate) neighbour_connections: bool,
    /// Whether other members may ask for changes of this member's instances.
    pub(crate) remote_changes: bool,
    pub(crate) drain_delay: Option<Duration>,
    /// The most bytes in the instances of this member.
    pub(crate) instance_budget: Option<u64>,
    /// Whether the program is an agent, which registers its saved instances after the start.
    pub(crate) is_agent: bool,
    /// How often this member sends a canary while it is the member that sends them; zero means never. The node decides
    /// which member that is.
    pub(crate) canary_every: Duration,
    /// The program's runtime or event loop, if a watchdog is to watch it.
    pub(crate) watched: Option<WatchedLoop>,
    pub(crate) tags: MemberTags,
    /// The other regions to which lookups can fail over.
    pub(crate) failover: Vec<Arc<str>>,
}

/// Why a driver could not start. Nothing is left running or open.
#[derive(Debug, thiserror::Error)]
pub enum DriverStartError {
    /// The thread or its runtime could not be created.
    #[error("cannot start the member's thread: {0}")]
    Thread(io::Error),
    /// The operating system gives no random bytes.
    #[error("the operating system gives no random bytes")]
    Random,
    /// The address could not be bound.
    #[error(transparent)]
    Bind(#[from] BindError),
    /// There is no address to advertise.
    #[error("cannot advertise: {0}")]
    Advertise(#[from] AdvertiseError),
    /// The data directory cannot be used.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The certificates for streams could not be made or used.
    #[error(transparent)]
    Trust(#[from] TrustError),
    /// Streams could not be started.
    #[error(transparent)]
    Streams(#[from] StreamsStartError),
    /// The recording could not be started.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The member stopped while it was starting.
    #[error(transparent)]
    Stopped(StopReason),
}

impl From<NoRandomBytes> for DriverStartError {
    fn from(NoRandomBytes: NoRandomBytes) -> Self {
        Self::Random
    }
}

impl From<IdentityError> for DriverStartError {
    fn from(error: IdentityError) -> Self {
        Self::Trust(error.into())
    }
}

/// What ended a wait of the driver's loop.
enum DriverEvent {
    Readable(io::Result<()>),
    RequestReceived(InboundRequest),
    ResponseReceived(StreamResponse),
    Seeds(ResolvedSeeds),
    FoundBehindBalancer(SocketAddr),
    NameMoved(SocketAddr),
    AddressCheckDue,
    Doubt(NodeId),
    Command(Option<DriverCommand>),
    Due,
}

/// A running member.
struct Driver {
    effects: EffectRunner,
    shared: Arc<SharedDriverState>,
    socket: Arc<Socket>,
    timer: LoopTimer,
    ticks: TickSchedule,
    inbound: mpsc::Receiver<InboundRequest>,
    answers: mpsc::UnboundedReceiver<StreamResponse>,
    seeds: watch::Receiver<ResolvedSeeds>,
    seed_list: SeedList,
    behind_balancers: mpsc::Receiver<SocketAddr>,
    /// New addresses of the advertised host name.
    name_moves: mpsc::Receiver<SocketAddr>,
    /// Never ticks for a member on loopback.
    address_checks: Ticks,
    /// The members to which this one should hold an idle connection.
    neighbours: watch::Sender<Vec<Peer>>,
    /// When they are chosen next; `None` if there are to be no connections.
    neighbours_at: Option<Time>,
    /// Members that may be dead: a connection to them was closed or refused.
    doubts: mpsc::Receiver<NodeId>,
    commands: mpsc::UnboundedReceiver<DriverCommand>,
    instances: ProgramInstances,
    operators: OperatorServer,
    measurer: Measurer,
    stalls: StallLog,
    stall_figures: StallFigureCopier,
    troubles: TroubleWatch,
    data_dir: Option<DataDirWriter>,
    aside: AsideWatch,
    /// The other agents at the planned restart with which the last run has ended.
    agents_before: Vec<NodeId>,
    /// Waits until the whole recording is in its file.
    recorded: Option<Box<dyn FnOnce()>>,
    /// Whether the program has asked the member to leave.
    is_leaving: bool,
    /// When the driver stops; set once the leave message was sent.
    leaves_at: Option<Time>,
}

impl Driver {
    /// Returns a function to call after the driver and its runtime have ended. It unlocks the data directory, and waits
    /// until the recording is in its file.
    fn take_closer(&mut self) -> impl FnOnce() + use<> {
        let (unlock, recorded) = (self.data_dir.as_ref().map(DataDirWriter::closer), self.recorded.take());
        move || {
            if let Some(unlock) = unlock {
                unlock();
            }
            if let Some(recorded) = recorded {
                recorded();
            }
        }
    }

    /// Runs the driver's loop. Each turn waits for any input, reads the socket until it is empty, handles what ended
    /// the wait, and only then handles timers. So an answer that has arrived never counts as missing.
    async fn run(mut self) -> StopReason {
        // Here and below, errors of the node are ignored, because the node counts the inputs that it refuses, and
        // `EffectRunner` logs them.
        let _ = self.effects.handle_input(Input::Wake);
        loop {
            let now = self.shared.clock.now();
            self.operators.note_stall(now, self.stalls.note_work(now));
            let due = self.next_due();
            self.shared.pulse.expect_at(due);
            let turn = self.wait(due).await;
            let now = self.shared.clock.now();
            self.shared.pulse.expect_at(Some(now));
            self.operators.note_stall(now, self.stalls.note_wake_up(now, due));
            self.effects.stats.turns += 1;
            let stop = self.drain().or_else(|| self.handle_event(turn)).or_else(|| self.handle_timers(due));
            if let Some(reason) = stop.or_else(|| self.effects.take_stop()) {
                self.end(&reason).await;
                return reason;
            }
        }
    }

    async fn wait(&mut self, due: Option<Time>) -> DriverEvent {
        // While the member leaves, all handles may be dropped. Their closed channel would then end every wait at once.
        let has_handles = !self.is_leaving || !self.commands.is_closed();
        tokio::select! {
            readable = self.socket.readable() => DriverEvent::Readable(readable),
            Some(inbound) = self.inbound.recv() => DriverEvent::RequestReceived(inbound),
            Some(answer) = self.answers.recv() => DriverEvent::ResponseReceived(answer),
            Ok(()) = self.seeds.changed() => DriverEvent::Seeds(self.seeds.borrow_and_update().clone()),
            Some(addr) = self.name_moves.recv() => DriverEvent::NameMoved(addr),
            Some(addr) = self.behind_balancers.recv() => DriverEvent::FoundBehindBalancer(addr),
            () = self.address_checks.next() => DriverEvent::AddressCheckDue,
            Some(id) = self.doubts.recv() => DriverEvent::Doubt(id),
            command = self.commands.recv(), if has_handles => DriverEvent::Command(command),
            () = self.timer.sleep_until(due) => DriverEvent::Due,
        }
    }

    fn update_seeds(&mut self) {
        let seeds = self.seed_list.for_node(self.shared.peer().addr.ip());
        self.effects.update_address(|own, _| own.set_seeds(&seeds.addrs));
        self.effects.seeds(seeds);
    }

    fn follow_join(&mut self, now: Time) {
        if self.seed_list.follow(now, self.effects.node()) {
            self.update_seeds();
            self.seed_list.warn_if_founding(self.effects.node());
            let _ = self.effects.handle_input(Input::Wake);
        }
        self.shared.has_records.store(self.effects.node().joined_at().is_some(), Ordering::Relaxed);
        // Handshakes that fail bring bytes too, but no records.
        if self.effects.node().is_ready() || !self.effects.has_responding_peer() {
            return;
        }
        let (received, stored) = (self.socket.stats().quic_received_bytes, self.effects.node().record_bytes());
        // With identities, the parts of a set are stored only when the last one has come.
        let stored = stored + self.shared.identity.as_ref().map_or(0, |_| PARTIAL_SET_BYTES_MAX as u64 / 4);
        let before = self.shared.join_progress.load().as_deref().copied();
        if let Some(progress) = JoinProgress::since(before, now, received, stored) {
            self.shared.join_progress.store(Some(Arc::new(progress)));
        }
    }

    fn next_due(&self) -> Option<Time> {
        let measuring = [self.measurer.ends_at(), self.stalls.next_wake()];
        let working = [
            self.effects.next_wake(),
            self.effects.writes_wake(),
            self.effects.receipts_wake(),
            self.seed_list.next_wake(),
            self.leaves_at,
        ];
        working.into_iter().chain(measuring).flatten().chain(self.ticks.next_due()).min()
    }

    fn drain(&mut self) -> Option<StopReason> {
        // The report of a helper can complete a verdict, so the answers of hosts come first.
        self.effects.receive_host_answers();
        let stop = self.drain_socket();
        self.socket.take_errors().iter().for_each(|error| self.effects.receive_error(error));
        self.effects.publish_events();
        stop
    }

    fn drain_socket(&mut self) -> Option<StopReason> {
        let effects = &mut self.effects;
        for _ in 0..BATCHES_PER_TURN {
            let batch = self.socket.receive(&mut |from, bytes| {
                effects.receive(from, bytes);
            });
            match batch {
                Ok(0) => break,
                Ok(_) => {}
                Err(error) => return Some(StopReason::Socket(error.to_string().into())),
            }
        }
        None
    }

    fn handle_event(&mut self, turn: DriverEvent) -> Option<StopReason> {
        match turn {
            DriverEvent::Readable(Err(error)) => return Some(StopReason::Socket(error.to_string().into())),
            DriverEvent::Readable(Ok(())) | DriverEvent::Due => {}
            DriverEvent::RequestReceived(inbound) if is_operator_request(&inbound.request) => {
                self.operators.receive(inbound);
            }
            DriverEvent::RequestReceived(inbound) => self.effects.receive_request(inbound),
            DriverEvent::ResponseReceived(answer) => self.effects.receive_response(answer),
            DriverEvent::Seeds(seeds) => {
                let before = std::mem::replace(&mut self.seed_list.resolved, seeds.clone());
                if (before.addrs, before.are_all) != (seeds.addrs, seeds.are_all) {
                    self.update_seeds();
                }
            }
            DriverEvent::NameMoved(addr) => self.effects.change_address(addr),
            DriverEvent::FoundBehindBalancer(addr) => {
                self.seed_list.behind_balancer = Some(addr);
                self.update_seeds();
            }
            DriverEvent::AddressCheckDue => {
                let members = self.shared.reader.members();
                self.effects.update_address(|own, now| own.follow(now, &members));
                self.effects.follow_bridges();
            }
            DriverEvent::Doubt(id) => drop(self.effects.handle_input(Input::Doubt(id))),
            DriverEvent::Command(Some(command)) => self.handle_commands(command),
            DriverEvent::Command(None) => return (!self.is_leaving).then_some(StopReason::Dropped),
        }
        None
    }

    fn handle_timers(&mut self, waited_for: Option<Time>) -> Option<StopReason> {
        let now = self.shared.clock.now();
        self.effects.receive_host_answers();
        if let Some(due) = self.effects.next_wake().filter(|due| *due <= now) {
            // An input can start a timer whose time is long past, such as the pull of a member that was alone.
            let late = now.since(waited_for.map_or(due, |at| at.max(due)));
            self.effects.stats.note_wake(late);
            self.stalls.warn_if_due(now, late);
            let _ = self.effects.handle_input(Input::Wake);
        }
        self.effects.send_due_receipts();
        self.follow_join(now);
        self.ticks.tick(now);
        if self.effects.writes_wake().is_some_and(|at| at <= self.shared.clock.now()) {
            self.effects.run_writes();
        }
        self.instances.catch_up(&mut self.effects);
        self.measurer.end_if_due(now, &self.stalls, &mut self.effects);
        self.stall_figures.copy_if_due(now, self.effects.node(), &self.shared);
        self.troubles.look_if_due(now, self.effects.node(), &self.shared);
        if self.neighbours_at.is_some_and(|at| at <= now) {
            self.neighbours_at = Some(now + NEIGHBOURS_EVERY);
            let neighbours = self.effects.neighbours();
            self.neighbours.send_if_modified(|known| std::mem::replace(known, neighbours) != *known);
        }
        let folders = self.aside.follow(now, &mut self.effects, &self.seed_list.resolved.addrs);
        if let Err(error) = self.release(folders) {
            tracing::warn!(target: NODE_LOG, "{error}; it is tried again at the next start");
        }
        if let Some(data_dir) = &mut self.data_dir {
            // The id is saved at once. Without the saved id, the next start would be another member. With an old
            // epoch, it would seem to be an earlier start.
            data_dir.save_member_id(&self.shared.peer(), self.effects.node().id_salt(), self.effects.address_to_save());
            if let Some(rules) = self.effects.take_rules() {
                data_dir.update_rules(rules);
            }
            if self.effects.members_changed() || self.effects.services_changed() {
                data_dir.save_if_due(now, &mut self.effects);
            }
            if let Some(ring) = self.effects.take_ring() {
                // The keyring is saved at once, because a member that restarts with an old key file can only join with
                // the saved keys.
                data_dir.update_ring(ring);
            }
        }
        if self.is_leaving && self.effects.node().has_left() {
            self.leaves_at.get_or_insert(now + LEAVE_LINGER);
        }
        self.leaves_at.is_some_and(|at| at <= now).then_some(StopReason::Left)
    }

    /// Takes state that was set aside into use.
    fn release(&mut self, folders: Vec<AsideState>) -> Result<(), DataDirError> {
        for folder in folders {
            let members = aside_watch::release(folder, &mut self.effects)?;
            self.shared.releases.send_replace(());
            // Seeds are tried for ever, so the saved members are needed only if none of them is here.
            if !self.shared.reader.members().iter().any(|one| members.contains(&one.peer.addr)) {
                self.seed_list.add(members);
                self.update_seeds();
            }
        }
        Ok(())
    }

    fn set_restart(&mut self, phase: RestartPhase) {
        if let (RestartPhase::Announced { seconds }, Some(data_dir)) = (phase, &self.data_dir) {
            let members = self.shared.reader.members();
            let mut locked = self.shared.writes.lock();
            let reachable = members.iter().filter(|one| one.state == MemberState::Reachable);
            // An agent that has only just returned may not have said yet that it is one.
            let mut is_agent = |id| self.agents_before.contains(&id) || locked.writes.own().is_agent(id);
            let agents = reachable.filter(|one| one.back_within.is_some() || is_agent(one.peer.id));
            let agents = agents.map(|one| one.peer.id).take(PEERS_MAX).collect();
            drop(locked);
            data_dir.note_restart(AnnouncedRestart { until_ms: unix_ms() + 1_000 * u64::from(seconds), agents });
        }
        let _ = self.effects.handle_input(Input::SetRestart(phase));
    }

    /// Handles a command. Changes of instances that wait in a row make one snapshot together, and none waits for more.
    fn handle_commands(&mut self, first: DriverCommand) {
        if !first.changes_instance() {
            return self.handle_command(first);
        }
        let mut next = Some(first);
        for handled in 1.. {
            let Some(change) = next.take_if(|command| command.changes_instance()) else { break };
            self.handle_command(change);
            next = (handled < CHANGES_PER_TURN).then(|| self.commands.try_recv().ok()).flatten();
        }
        self.instances.publish_and_answer(&mut self.effects);
        if let Some(other) = next {
            self.handle_command(other);
        }
    }

    /// Sending an answer fails only if the caller is gone, so those results are ignored.
    fn handle_command(&mut self, command: DriverCommand) {
        match command {
            DriverCommand::Register { serial, instance, done } => {
                let result = self.instances.register(serial, instance, &mut self.effects);
                self.instances.answer_later(done, result);
            }
            DriverCommand::Update { serial, instance, done } => {
                let result = self.instances.update(serial, instance, &mut self.effects);
                self.instances.answer_later(done, result);
            }
            DriverCommand::Withdraw { serial, key, done } => {
                self.instances.withdraw(serial, &key, done, &mut self.effects);
            }
            DriverCommand::Keep { serial, key } => self.instances.keep(serial, &key),
            DriverCommand::NoteWorker { key, notice } => self.instances.note_worker(&key, notice, &mut self.effects),
            DriverCommand::SetCheck { serial, runner } => self.instances.set_check(serial, runner),
            DriverCommand::Checked { key, check, outcome } => {
                self.instances.note_check(&key, check, &outcome, &mut self.effects);
            }
            DriverCommand::Turn => {}
            DriverCommand::Runtime(progress) => self.instances.note_runtime(progress, &mut self.effects),
            DriverCommand::TaskPanicked { does, error } => self.effects.stop(StopReason::TaskPanicked { does, error }),
            #[cfg(feature = "test-cluster")]
            DriverCommand::Pause { paused, resumed } => {
                let _ = paused.send(());
                // This blocks the thread, and with it all tasks of the member.
                let _ = resumed.recv();
            }
            #[cfg(feature = "test-cluster")]
            DriverCommand::Kill => self.effects.stop(StopReason::Dropped),
            #[cfg(feature = "test-cluster")]
            DriverCommand::Tamper(tampering) => self.effects.tamper(tampering),
            #[cfg(test)]
            DriverCommand::Panic => panic!("as a test asked for"),
            DriverCommand::Survey(done) => {
                // The report is sent before the members are asked. Their answers are in the next report.
                let _ = done.send(self.effects.agreement());
                let _ = self.effects.handle_input(Input::Survey);
            }
            DriverCommand::Canary => drop(self.effects.handle_input(Input::Canary)),
            DriverCommand::StartAlone => self.effects.start_alone(),
            DriverCommand::Drain { within, done } => {
                // On the caller's thread, this line could overtake that of a change which the caller has seen.
                if !self.effects.node().is_draining() {
                    tracing::info!(target: LIFECYCLE_LOG, member = %self.shared.name, timeout = ?within, "draining");
                }
                let last = LastRequests::new(&self.shared, &self.effects.node().own_instances(), within);
                let heard = self.effects.handle_until_confirmed(Input::Drain(within.min(CONFIRM_WAIT_MAX)));
                tokio::spawn(last.close_gate(heard, done));
            }
            DriverCommand::Confirm { key, within, done } => {
                let instance = self.effects.node().published_instance(self.shared.peer().id, &key);
                let last = LastRequests::new(&self.shared, instance.as_slice(), within);
                let heard = self.effects.handle_until_confirmed(Input::Confirm(key, within.min(CONFIRM_WAIT_MAX)));
                tokio::spawn(last.report(heard, done));
            }
            DriverCommand::Join(seeds) => {
                self.seed_list.add(seeds);
                self.update_seeds();
            }
            DriverCommand::Leave => {
                let _ = self.effects.handle_input(Input::Leave);
                self.is_leaving = true;
            }
            DriverCommand::Messaging(input, done) => {
                let result = self.effects.handle_messaging(input);
                done.into_iter().for_each(|done| drop(done.send(result.clone())));
            }
            DriverCommand::Query { query, answers, done } => drop(done.send(self.effects.begin_query(query, answers))),
            DriverCommand::Keys(change, done) => self.effects.change_keys(change, done),
            DriverCommand::RenewIdentity(renewal, done) => drop(done.send(self.effects.renew_identity(*renewal))),
            DriverCommand::ApplyRules(rules, done) => drop(done.send(self.effects.apply_rules(rules))),
            DriverCommand::SurveyRules(done) => drop(done.send(self.effects.survey_rules())),
            DriverCommand::ConfirmRules(done) => match &self.data_dir {
                Some(data_dir) => data_dir.confirm_rules(done),
                None => drop(done.send(Ok(()))),
            },
            DriverCommand::Tags(edit, done) => drop(done.send(self.effects.edit_tags(edit))),
            DriverCommand::Import(inputs, done) => drop(done.send(self.effects.handle_all(inputs))),
            DriverCommand::SetRestart(phase) => self.set_restart(phase),
            DriverCommand::ReleaseAside(done) => {
                let folders = self.aside.take_latest();
                let _ = done.send(self.release(folders));
            }
            DriverCommand::ForgetSavedMembers => {
                if let Some(data_dir) = &mut self.data_dir {
                    data_dir.forget_unmet(self.shared.clock.now(), &self.effects);
                }
                self.effects.start_alone();
            }
            DriverCommand::Stats(done) => {
                let mut stats = self.effects.stats();
                if let Some(data_dir) = &self.data_dir {
                    data_dir.count(&mut stats.driver);
                }
                self.instances.count(&mut stats.driver);
                self.shared.desk.count(&mut stats.driver);
                stats.driver.task_panics = self.shared.panics.count();
                let _ = done.send(stats);
            }
            DriverCommand::Explain(id, done) => {
                let _ = done.send(self.effects.explain(id));
            }
            DriverCommand::Story(from, subject, done) => self.effects.fetch_story(from, subject, done),
            DriverCommand::AskMember(to, request, done) => self.effects.ask_member(to, request, done),
            DriverCommand::Override { key, change, only_of, done } => {
                let _ = done.send(self.instances.apply_override(&key, change, only_of, &mut self.effects));
            }
            DriverCommand::Rtts(done) => {
                let _ = done.send(self.effects.rtts());
            }
            DriverCommand::Measure(request) => self.measurer.begin(self.shared.clock.now(), request, &mut self.effects),
            DriverCommand::TimeStallsClosely => self.stalls.allow_close_timing(),
            DriverCommand::Forget(id, done) => self.effects.forget(id, Input::Forget(id), done),
            DriverCommand::ForceForget(id, done) => self.effects.forget(id, Input::ForceForget(id), done),
            DriverCommand::After(span, done) => drop(tokio::spawn(reply_after(span, done))),
        }
    }

    async fn end(&mut self, reason: &StopReason) {
        self.effects.close();
        if let (StopReason::Left, Some(data_dir)) = (reason, self.data_dir.take()) {
            data_dir.save_view(&mut self.effects);
            data_dir.finish(self.shared.clock.now(), self.effects.member_addresses(Node::is_member_draining)).await;
        }
    }
}

/// Sends a reply after `span`. Ends early if the receiver is dropped.
async fn reply_after(span: Duration, mut done: oneshot::Sender<()>) {
    tokio::select! {
        () = done.closed() => return,
        () = tokio::time::sleep(span) => {}
    }
    // Sending fails only if the receiver was dropped just now.
    let _ = done.send(());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::fixture::{PATIENCE, soon};

    #[tokio::test]
    async fn a_timer_that_nobody_waits_for_any_more_ends() {
        let (done, is_over) = oneshot::channel();
        let timer = tokio::spawn(reply_after(3 * PATIENCE, done));
        drop(is_over);
        soon(timer).await.expect("it does not panic");
    }
}
