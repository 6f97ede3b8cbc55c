//! Runs your services on simulated hosts, in simulated time and with faults. Needs the feature `simulation`.
//!
//! Each host runs an async function of yours, with the real [`Registry`] and its clients. Partitions, kills and pauses
//! hit the gossip and your own calls alike. A seed makes all random choices.
//!
//! ```
//! use std::error::Error;
//!
//! use tidings::simulation::Simulation;
//! use tidings::{Builder, Instance};
//!
//! async fn payments(builder: Builder) -> Result<(), Box<dyn Error>> {
//!     let registry = builder.start().await?;
//!     let _instance = registry.register(Instance::on_port("payments", 80)?).await?;
//!     std::future::pending().await
//! }
//!
//! let mut simulation = Simulation::new(1);
//! for name in ["a", "b", "c"] {
//!     simulation.host(name, payments);
//! }
//! simulation.settle();
//! simulation.partition(["c"]);
//! simulation.settle();
//! assert_eq!(simulation.member("a").lookup("payments")?.healthy().len(), 2);
//! # Ok::<(), Box<dyn Error>>(())
//! ```
//!
//! The manual's guide "Test a service in simulated time" has a whole test with HTTP, and says what cannot be simulated
//! and what repeatable runs need.

pub(crate) mod adapters;
pub(crate) mod current;
mod disk;
mod faults;
mod host;
mod log;
mod network;
mod panics;
mod random_faults;
mod report;
mod script;
mod seeds;
mod sockets;
pub(crate) mod tcp;
mod thread;
pub(crate) mod udp;

use std::cell::Cell;
use std::error::Error;
use std::fmt;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rand::SeedableRng as _;
use rand::rngs::Xoshiro256PlusPlus;
use tracing::Level;
use tracing::subscriber::DefaultGuard;

use self::current::{HostFacts, with_world};
use self::host::{Program, SimulatedHost};
use self::log::LogLines;
use self::network::HostIndex;
use self::script::Script;
pub use self::seeds::CUT_DOWN_TIME_MAX;
pub use self::sockets::{TcpListener, TcpStream};
use crate::registry::Status;
use crate::settling::unknown_to;
use crate::{Builder, Registry};

/// The hosts take turns in steps of this length, and packets move between two steps. Timers are exact to 1 ms.
pub const TICK: Duration = Duration::from_millis(10);

/// Limit on the hosts of a simulation.
pub const HOSTS_MAX: usize = 254;

/// How much simulated time [`Simulation::settle`], [`run_until`](Simulation::run_until) and
/// [`run_on`](Simulation::run_on) take at most.
pub const WAIT_MAX: Duration = Duration::from_secs(600);

/// How many log lines a simulation keeps.
pub const LOG_LINES_MAX: usize = 1_000_000;

/// The views count as settled if they are right twice in a row, this long apart. A new program needs some ticks to
/// start its member and to register.
const COMPARE_EVERY: Duration = Duration::from_millis(100);

const SIMULATION_LOG: &str = "tidings::simulation";

/// Hosts, their programs and the network between them. It runs on the thread of a plain `#[test]`.
///
/// Its methods panic as assertions do: if a program fails, at any panic on a host, if a wait takes too long, or if no
/// host has a name. At any panic of the test, it prints its seed, and its log at each fault and at the end.
pub struct Simulation {
    seed: u64,
    hosts: Vec<SimulatedHost>,
    /// The random faults so far.
    played: Script,
    faults_drawn: usize,
    /// The faults that a repeated run plays in place of random ones.
    to_play: Option<Script>,
    allowed_panics: Vec<String>,
    /// Apart from that of the hosts, so that a change of a program does not change the order of the faults.
    fault_random: Xoshiro256PlusPlus,
    log: LogLines,
    subscriber: Option<DefaultGuard>,
}

/// # Hosts
impl Simulation {
    /// A simulation without hosts. Until it is dropped, it takes the log lines of this thread.
    ///
    /// # Panics
    /// Within a tokio runtime, or if this thread has another simulation.
    #[track_caller]
    pub fn new(seed: u64) -> Self {
        let is_async = tokio::runtime::Handle::try_current().is_ok();
        assert!(!is_async, "a simulation has its own runtimes: use #[test], and not #[tokio::test]");
        current::begin(seed);
        panics::install_hook();
        let log = LogLines::default();
        let subscriber = Some(log.collect(Level::INFO));
        let fault_random = Xoshiro256PlusPlus::seed_from_u64(!seed);
        let (hosts, played, faults_drawn, to_play, allowed_panics) = Default::default();
        Self { seed, hosts, played, faults_drawn, to_play, allowed_panics, fault_random, log, subscriber }
    }

    /// Lets the test go on after each panic on a host whose message contains this text. The panic ends its task, or
    /// the program if it is in the host's function.
    pub fn allow_panics(&mut self, text: &str) {
        self.allowed_panics.push(text.to_owned());
    }

    /// Adds a host, at any time. `program` is its `main`: it begins in the next tick, and again at each
    /// [`restart`](Self::restart). When it returns, its tasks and its member end too. An error fails the test.
    ///
    /// The builder has the host's name and address, and a cluster key. It joins through all other hosts, or goes on
    /// alone after 10 s. A host that needs no member, such as a database, can drop it.
    #[track_caller]
    pub fn host<E: Into<Box<dyn Error>>>(
        &mut self,
        name: &str,
        program: impl AsyncFn(Builder) -> Result<(), E> + 'static,
    ) {
        assert!(self.hosts.iter().all(|host| *host.name != *name), "two hosts are named {name:?}: give each its own");
        assert!(self.hosts.len() < HOSTS_MAX, "{name:?} is one host too many: the limit is {HOSTS_MAX}");
        let (index, name, program) = (HostIndex(self.hosts.len()), Arc::<str>::from(name), Rc::new(program));
        with_world(|world| {
            world.network.add_host(index);
            world.hosts.push(HostFacts { name: Arc::clone(&name), ..HostFacts::default() });
        });
        let program: Program = Rc::new(move |builder| {
            let program = Rc::clone(&program);
            Box::pin(async move { program(builder).await.map_err(Into::into) })
        });
        self.hosts.push(SimulatedHost::new(index, name, program));
        self.hosts[index.0].start();
    }

    /// Whether the program of a host has neither ended nor been killed. A paused one counts as running.
    #[track_caller]
    pub fn is_running(&self, name: &str) -> bool {
        self.hosts[self.index(name).0].has_process()
    }

    /// The member that runs on a host, to look at its view. Make its clients, and call its async methods,
    /// within [`run_on`](Self::run_on).
    #[track_caller]
    pub fn member(&self, name: &str) -> Registry {
        match self.hosts[self.index(name).0].members().into_iter().rev().find_map(|(_, member)| member) {
            Some(member) => member,
            None => panic!("no member runs on {name:?}: let its program start the builder, and call settle first"),
        }
    }

    /// The folder that is the [`disk`] of a host.
    #[track_caller]
    pub fn disk(&self, name: &str) -> PathBuf {
        let host = self.index(name);
        with_world(|world| world.hosts[host.0].disk.path().to_owned())
    }

    #[track_caller]
    fn index(&self, name: &str) -> HostIndex {
        match self.hosts.iter().find(|host| *host.name == *name) {
            Some(host) => host.index,
            None => panic!("the simulation has no host {name:?}, only {self:?}"),
        }
    }

    #[track_caller]
    fn indexes(&self, names: impl IntoIterator<Item: AsRef<str>>) -> Vec<HostIndex> {
        names.into_iter().map(|name| self.index(name.as_ref())).collect()
    }

    fn names(&self, hosts: &[HostIndex]) -> Vec<Arc<str>> {
        hosts.iter().map(|host| Arc::clone(&self.hosts[host.0].name)).collect()
    }
}

/// # Time
impl Simulation {
    /// The simulated time since the beginning.
    pub fn now(&self) -> Duration {
        current::now()
    }

    /// Lets this much simulated time pass.
    pub fn run_for(&mut self, time: Duration) {
        self.run_at_most(time, |_| false);
    }

    /// Runs until `is_done`, which is asked after each tick, and at most for [`WAIT_MAX`].
    #[track_caller]
    pub fn run_until(&mut self, is_done: impl FnMut(&Self) -> bool) {
        assert!(self.run_at_most(WAIT_MAX, is_done), "the condition did not hold within {WAIT_MAX:?}");
    }

    /// Runs a future within the program of a host until it completes, at most for [`WAIT_MAX`], and returns its result.
    #[track_caller]
    pub fn run_on<T: 'static>(&mut self, name: &str, future: impl Future<Output = T> + 'static) -> T {
        let host = &self.hosts[self.index(name).0];
        assert!(host.has_process() && !host.is_paused, "{name:?} does not run: restart or resume it first");
        let result = Rc::new(Cell::new(None));
        let written = Rc::clone(&result);
        host.add_future(Box::pin(async move {
            written.set(Some(future.await));
            None
        }));
        let has_ended = self.run_at_most(WAIT_MAX, |_| Rc::strong_count(&result) == 1);
        assert!(has_ended, "the future on {name:?} did not complete within {WAIT_MAX:?}");
        match result.take() {
            Some(result) => result,
            None => panic!("the program of {name:?} has ended before the future"),
        }
    }

    /// Runs until each running member has noticed all faults and changes, at most for [`WAIT_MAX`]. It then lists the
    /// members that it can reach as reachable, has their instances and values, and lists no other as reachable.
    ///
    /// Members get around a single [`cut`](Self::cut), so this says nothing about its two hosts. With heavy loss, the
    /// views may never settle. It does not wait for a program that has yet to start its member or to register.
    #[track_caller]
    pub fn settle(&mut self) {
        let (ends, mut was_settled) = (self.now() + WAIT_MAX, false);
        self.played.settles_since = Some(self.now());
        loop {
            self.run_for(COMPARE_EVERY);
            match self.outdated_view() {
                None if was_settled => break,
                Some(what) if self.now() >= ends => panic!("after {WAIT_MAX:?}, {what}"),
                outdated => was_settled = outdated.is_none(),
            }
        }
        self.played.settles_since = None;
    }

    /// Returns whether `is_done` has ended the run.
    fn run_at_most(&mut self, time: Duration, mut is_done: impl FnMut(&Self) -> bool) -> bool {
        let ends = self.now().saturating_add(time);
        while !is_done(self) {
            if self.now() >= ends {
                return false;
            }
            for host in &mut self.hosts {
                host.run_tick();
                let is_allowed = |message: &str| self.allowed_panics.iter().any(|text| message.contains(text));
                if let Some(message) = host.panics.take().into_iter().find(|message| !is_allowed(message)) {
                    panic!("{}", panics::failure_text(&host.name, &message));
                }
            }
            let next = self.now() + TICK;
            current::begin_tick(next);
            with_world(|world| world.network.carry(next));
        }
        true
    }

    /// Says what some member has not noticed yet.
    fn outdated_view(&self) -> Option<String> {
        let all: Vec<_> =
            self.hosts.iter().flat_map(|host| host.members().into_iter().map(move |one| (host, one))).collect();
        let running = all.iter().filter(|(host, _)| !host.is_paused);
        for (host, observer) in running.filter_map(|(host, (_, member))| Some((host, member.as_ref()?))) {
            if observer.status() == Status::Joining {
                return Some(format!("{:?} has not joined", host.name));
            }
            for (other, (id, member)) in &all {
                let Some(are_connected) = with_world(|world| world.network.are_connected(host.index, other.index))
                else {
                    continue;
                };
                let reached = member.as_ref().filter(|_| are_connected && !other.is_paused);
                if let Some(what) = unknown_to(observer, *id, &other.name, reached) {
                    return Some(format!("{:?} still does not know {what}", host.name));
                }
            }
        }
        None
    }
}

/// # The log, and repeated runs
impl Simulation {
    /// The last [`LOG_LINES_MAX`] lines that the hosts have logged with `tracing`, with their times and hosts.
    pub fn log(&self) -> String {
        self.log.with_marks().0.concat()
    }

    /// Keeps the log lines up to this level from now on; default `INFO`.
    pub fn set_log_level(&mut self, level: Level) {
        drop(self.subscriber.take());
        self.subscriber = Some(self.log.collect(level));
    }

    /// A hash of the time and the hosts of every packet so far. Compare it between two runs with one seed, to see
    /// whether a test is repeatable.
    pub fn trace_hash(&self) -> u64 {
        with_world(|world| world.network.trace_hash)
    }
}

impl Drop for Simulation {
    fn drop(&mut self) {
        if std::thread::panicking() {
            // Only this macro is captured with the output of the test.
            let (report, seed, at) = (self.evidence().report(), self.seed, self.now());
            eprintln!(
                "{report}\nSeed {seed} failed at {at:.3?}. for_seeds([{seed}], ..) checks whether that repeats.\n"
            );
        }
        self.hosts.iter_mut().for_each(SimulatedHost::kill);
        self.hosts.clear();
        current::end();
    }
}

impl fmt::Debug for Simulation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.hosts.iter().map(|host| &host.name)).finish()
    }
}

/// The simulated time since the beginning, for the code of a host. Unlike an `Instant`, it can be compared between
/// hosts. Two hosts may differ by one [`TICK`].
pub fn now() -> Duration {
    current::now()
}

/// The folder that is the disk of this host. It outlasts each restart, and is removed with the simulation. Any
/// [`data_dir`](Builder::data_dir) of a member lies in it.
///
/// # Panics
/// Outside a simulated host.
pub fn disk() -> PathBuf {
    assert!(current::is_simulated(), "only a simulated host has this disk: in a test, use Simulation::disk");
    with_world(|world| world.hosts[current::host().0].disk.path().to_owned())
}

/// Completes when the test sends SIGTERM to this host, for a program that catches the signal itself.
///
/// # Panics
/// Outside a simulated host.
pub fn terminated() -> impl Future<Output = ()> + Send {
    assert!(current::is_simulated(), "only a simulated host gets this signal: use tokio::signal in production");
    let signal = current::catch_termination();
    async { drop(signal.await) }
}
