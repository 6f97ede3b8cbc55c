//! The simulation of this thread, and the host that runs at the moment. The rest of the library asks here for what it
//! otherwise takes from the operating system.

use std::cell::{Cell, RefCell};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{Rng as _, SeedableRng as _};
use tidings_core::membership::NodeId;
use tidings_core::view::{ViewControl, ViewReader};
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::disk::Disk;
use super::network::{HostIndex, Network};
use super::panics::{self, HostPanics};
use super::thread::{MainFuture, main_future};
use crate::Registry;
use crate::host::interfaces::{InterfaceReach, LocalAddress};
use crate::registry::handle::WeakRegistry;

/// What the wall clock of every host shows when a simulation begins.
const BEGINS_AT_UNIX: Duration = Duration::from_secs(1_800_000_000);

thread_local! {
    static WORLD: RefCell<Option<World>> = const { RefCell::new(None) };
    /// The host whose code runs.
    static HOST: Cell<Option<HostIndex>> = const { Cell::new(None) };
    /// How the process has ended whose destructors run.
    static PROCESS_END: Cell<Option<ProcessEnd>> = const { Cell::new(None) };
    /// The beginning of the current tick.
    static TICK_BEGAN: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    /// The same by the clock of the runtime that runs.
    static TICK_BEGAN_IN_RUNTIME: Cell<Option<Instant>> = const { Cell::new(None) };
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ProcessEnd {
    Returned,
    Killed,
}

/// What the code on the hosts can reach of a simulation.
pub(super) struct World {
    pub(super) network: Network,
    pub(super) hosts: Vec<HostFacts>,
    /// The threads that the running host has asked for.
    pub(super) new_threads: Vec<MainFuture>,
    /// The views of all members so far.
    views: Vec<ViewReader>,
    pub(super) random: Xoshiro256PlusPlus,
}

#[derive(Default)]
pub(super) struct HostFacts {
    pub(super) name: Arc<str>,
    pub(super) disk: Disk,
    /// The last start of every member here, the oldest first.
    pub(super) members: Vec<(NodeId, WeakRegistry)>,
    /// What waits for SIGTERM.
    pub(super) signal_handlers: Vec<oneshot::Sender<()>>,
}

pub(super) fn begin(seed: u64) {
    assert!(WORLD.with_borrow(Option::is_none), "this thread has a simulation already: drop that one first");
    let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
    let network = Network::new(random.next_u64());
    WORLD.set(Some(World { network, hosts: Vec::new(), new_threads: Vec::new(), views: Vec::new(), random }));
    TICK_BEGAN.set(Duration::ZERO);
}

pub(super) fn end() {
    drop(WORLD.take());
}

/// `change` must not run code of a host, and that includes its destructors.
pub(super) fn with_world<T>(change: impl FnOnce(&mut World) -> T) -> T {
    try_with_world(change).expect("a simulated socket works only on the thread of its simulation, while that lasts")
}

pub(super) fn try_with_world<T>(change: impl FnOnce(&mut World) -> T) -> Option<T> {
    WORLD.try_with(|world| world.borrow_mut().as_mut().map(change)).ok().flatten()
}

pub(super) fn begin_tick(now: Duration) {
    TICK_BEGAN.set(now);
}

/// While this lives, the thread runs the code of a host.
pub(super) struct OnHost(());

impl OnHost {
    pub(super) fn enter(host: HostIndex, panics: &HostPanics) -> Self {
        panics.collect();
        HOST.set(Some(host));
        Self(())
    }

    /// Calls `run_destructors` for a process that has ended.
    pub(super) fn end_process(&self, end: ProcessEnd, run_destructors: impl FnOnce()) {
        PROCESS_END.set(Some(end));
        run_destructors();
        PROCESS_END.set(None);
    }

    /// Lets the time follow the runtime that is about to run, or stand still with `None`.
    pub(super) fn follow_runtime(&self, tick_began: Option<Instant>) {
        TICK_BEGAN_IN_RUNTIME.set(tick_began);
    }
}

impl Drop for OnHost {
    fn drop(&mut self) {
        HOST.set(None);
        PROCESS_END.set(None);
        panics::stop_collecting();
        TICK_BEGAN_IN_RUNTIME.set(None);
    }
}

/// Whether the calling code runs on a simulated host.
pub(crate) fn is_simulated() -> bool {
    HOST.get().is_some()
}

/// Whether the calling code is a destructor of a process that has ended. It has no last words.
pub(super) fn is_process_over() -> bool {
    PROCESS_END.get().is_some()
}

pub(super) fn is_killed() -> bool {
    PROCESS_END.get() == Some(ProcessEnd::Killed)
}

/// On a simulated host, the place of a path on its disk.
pub(crate) fn place_on_disk(path: PathBuf) -> PathBuf {
    HOST.get().map(|host| with_world(|world| world.hosts[host.0].disk.place_of(&path))).unwrap_or(path)
}

pub(super) fn host() -> HostIndex {
    HOST.get().expect("only the code of a simulated host gets here")
}

pub(super) fn host_name() -> Option<Arc<str>> {
    HOST.get().and_then(|host| try_with_world(|world| Arc::clone(&world.hosts[host.0].name)))
}

/// The time since the simulation began.
pub(crate) fn now() -> Duration {
    TICK_BEGAN.get() + TICK_BEGAN_IN_RUNTIME.get().map_or(Duration::ZERO, |began| began.elapsed())
}

pub(crate) fn unix_us() -> u64 {
    (BEGINS_AT_UNIX + now()).as_micros() as u64
}

pub(crate) fn fill_randomly(bytes: &mut [u8]) {
    with_world(|world| world.random.fill_bytes(bytes));
}

/// The one network interface of the running host.
pub(crate) fn interface() -> LocalAddress {
    LocalAddress {
        interface: "eth0".to_owned(),
        index: 1,
        ip: host().ip(),
        prefix_len: 24,
        reach: InterfaceReach::OtherMachines,
        is_temporary: false,
        has_default_route: true,
        leads_to_seeds: true,
        leads_to_answer: true,
    }
}

/// Resolves `HOST:PORT`, where the host is an address, `localhost`, or the name of a simulated host.
pub(crate) fn look_up(text: &str) -> io::Result<SocketAddr> {
    let named = || {
        let (name, port) = text.rsplit_once(':')?;
        let of_host = || with_world(|world| world.hosts.iter().position(|host| *host.name == *name));
        let ip = if name == "localhost" { IpAddr::from([127, 0, 0, 1]) } else { HostIndex(of_host()?).ip() };
        Some(SocketAddr::new(ip, port.parse().ok()?))
    };
    text.parse().ok().or_else(named).ok_or_else(|| {
        io::Error::new(io::ErrorKind::NotFound, format!("{text:?} is not HOST:PORT of a host in this simulation"))
    })
}

/// Runs a future in a further runtime of the running host. Its result is called once that runtime has ended.
pub(crate) fn spawn_thread(main: impl Future<Output: FnOnce() + 'static> + 'static) {
    with_world(|world| world.new_threads.push(main_future(main)));
}

/// Lets the simulation find a member that was started on a simulated host.
pub(crate) fn note_member(member: &Registry) {
    if let Some(host) = HOST.get() {
        let noted = (member.id(), member.seam().downgrade());
        with_world(|world| {
            let members = &mut world.hosts[host.0].members;
            members.retain(|(id, _)| *id != noted.0);
            members.push(noted);
            world.views.push(member.reader());
        });
    }
}

/// Outside its host, a client of a simulated member would get the real clock.
pub(crate) fn check_place_of_client(reader: &ViewReader) {
    let is_of_simulation =
        |world: &mut World| world.views.iter().any(|view| ViewControl(view).shares_view_with(reader));
    let is_misplaced = !is_simulated() && try_with_world(is_of_simulation) == Some(true);
    assert!(!is_misplaced, "make a client of a simulated member on a host, as within Simulation::run_on");
}

/// Completes at the SIGTERM of the running host. While the result lives, the signal does not end the program.
pub(crate) fn catch_termination() -> oneshot::Receiver<()> {
    let (tell, told) = oneshot::channel();
    with_world(|world| {
        let handlers = &mut world.hosts[host().0].signal_handlers;
        handlers.retain(|handler| !handler.is_closed());
        handlers.push(tell);
    });
    told
}
