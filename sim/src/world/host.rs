//! A simulated host: its address, its clock, the process on it, and the events that wait for that process.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::sync::Arc;
use std::time::Duration;

use tidings_core::effect::{Datagram, Event, Fatal, GoneReason};
use tidings_core::membership::{Epoch, NodeId};
use tidings_core::node::NodeOutput;
use tidings_core::records::{Key, Owner};
use tidings_core::time::Time;
use tidings_core::view::{Service, View};

use super::check::{HighestVersions, WithdrawnVersions, is_instance};
use super::event_view::EventView;
use super::{HostIndex, HostTraffic, WorldEvent};
use crate::world::process::Process;

/// Maximum number of hosts in a world: the address scheme has no room for more.
pub const HOSTS_MAX: usize = HOSTS_PER_NET * 250;

/// The port that every node listens on.
const PORT: u16 = 7_900;

/// Number of hosts per /24 network; their addresses differ in the last byte only.
const HOSTS_PER_NET: usize = 250;

/// Wall-clock time at the start of the simulation, in seconds. Epochs are derived from the wall clock.
const WALL_BEGIN_SECS: i64 = 1_000_000;

/// How long a process takes to read a datagram from its socket.
const READ_IN: Duration = Duration::from_micros(10);

/// A socket's receive buffer, measured by the time that the process needs to read its contents.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct SocketBuffer {
    waiting: Duration,
    at: Time,
}

impl SocketBuffer {
    /// Adds a datagram and returns true, or returns false if `most` datagrams wait already.
    pub(super) fn take(&mut self, now: Time, most: u32) -> bool {
        self.waiting = self.waiting.saturating_sub(now.since(self.at));
        self.at = now;
        let fits = self.waiting < READ_IN * most;
        if fits {
            self.waiting += READ_IN;
        }
        fits
    }
}

/// A simulated machine with one address, and the process on it.
#[derive(Debug)]
pub(super) struct SimulatedHost {
    pub(super) addr: SocketAddr,
    /// Whether the member advertises another address than `addr`, at which no other reaches it.
    pub(super) misadvertises: bool,
    pub(super) name: Arc<str>,
    pub(super) zone: Arc<str>,
    pub(super) seeds: Vec<SocketAddr>,
    /// Id of the member, saved in the data directory like `saved_epoch`.
    pub(super) id: NodeId,
    pub(super) saved_epoch: Epoch,
    /// The epoch of the next start, in place of the one from wall clock and data directory.
    pub(super) forced_epoch: Option<Epoch>,
    pub(super) remembered: Vec<SocketAddr>,
    pub(super) is_disk_full: bool,
    /// The newest wire version that the next process speaks. `None`: the newest one of this build.
    pub(super) wire_newest: Option<u8>,
    /// The epoch of the member that runs, or of the last member if no process runs.
    pub(super) epoch: Epoch,
    /// `None` while no process runs.
    pub(super) node: Option<Process>,
    /// Whether every datagram is refused: the last process ended while the host went on, or a firewall refuses it.
    pub(super) refuses: bool,
    pub(super) clock: LocalClock,
    /// How far the wall clock is ahead of the true time, in seconds. Negative if it is behind.
    pub(super) wall_offset_secs: i64,
    pub(super) hold: ProcessPause,
    /// How long every datagram waits before it leaves the host, and after it has arrived.
    pub(super) slowness: Duration,
    /// When a cut between this host and most others was last repaired.
    pub(super) cut_ended_at: Option<Time>,
    /// When each fault of this host itself began. Faults that overlap count as one.
    pub(super) faults_began: Vec<Time>,
    /// When the last fault of this host itself ended. `None` during a fault.
    pub(super) recovered_at: Option<Time>,
    /// Beginning and end of each freeze or block that is over.
    pub(super) holds: Vec<(Time, Time)>,
    pub(super) held_since: Option<Time>,
    /// When the first datagram arrived after the last process had ended.
    pub(super) undelivered_at: Option<Time>,
    pub(super) inbox: SocketBuffer,
    /// Counts the process starts on this host. Events for an earlier process have a lower number and are ignored.
    pub(super) start: u32,
    pub(super) is_leaving: bool,
    /// When the program asked for a drain. `None` if there is no drain in progress.
    pub(super) drains_since: Option<Time>,
    pub(super) wake: PlannedWakeUp,
    /// The ids of the instances that the program has registered and not withdrawn.
    pub(super) registered: BTreeSet<Key>,
    /// The instance that is being registered or withdrawn at this moment. The node may list it or not.
    pub(super) pending: Option<Key>,
    pub(super) highest: HighestVersions,
    pub(super) withdrawn: WithdrawnVersions,
    /// The view that a program gets if it applies all events of the node to an empty view. `None` if the simulator
    /// keeps no such view for this host.
    pub(super) event_view: Option<EventView>,
    /// The view that the program reads. `None` if this host keeps none.
    pub(super) view: Option<View>,
    /// Number of changes of the node's view since it was last checked.
    pub(super) unchecked: usize,
    /// The node's fingerprints after its last input: records, members, reachable members.
    pub(super) fingerprints: (u64, u64, u64),
    /// How often `fingerprints` has changed, over all processes.
    pub(super) fingerprint_changes: u64,
    pub(super) ready_at: Option<Time>,
    pub(super) fatal: Option<Fatal>,
    pub(super) traffic: HostTraffic,
    /// How many of the datagrams in `traffic` went to an address at which no process ran.
    pub(super) datagrams_to_lost_addresses: u64,
}

impl SimulatedHost {
    /// A host on which nothing has run yet.
    pub(super) fn new(index: HostIndex, zone: &str, seeds: Vec<SocketAddr>, id: NodeId) -> Self {
        Self {
            addr: address(index),
            misadvertises: false,
            name: Arc::from(format!("n{index}")),
            zone: Arc::from(zone),
            seeds,
            id,
            saved_epoch: 0,
            wire_newest: None,
            forced_epoch: None,
            remembered: Vec::new(),
            is_disk_full: false,
            refuses: false,
            epoch: 0,
            node: None,
            clock: LocalClock::accurate(),
            wall_offset_secs: 0,
            hold: ProcessPause::Running,
            slowness: Duration::ZERO,
            cut_ended_at: None,
            faults_began: Vec::new(),
            recovered_at: None,
            holds: Vec::new(),
            held_since: None,
            undelivered_at: None,
            inbox: SocketBuffer::default(),
            start: 0,
            is_leaving: false,
            drains_since: None,
            wake: PlannedWakeUp::default(),
            registered: BTreeSet::new(),
            pending: None,
            highest: HighestVersions::new(),
            withdrawn: WithdrawnVersions::new(),
            event_view: None,
            view: None,
            unchecked: 0,
            fingerprints: (0, 0, 0),
            fingerprint_changes: 0,
            ready_at: None,
            fatal: None,
            traffic: HostTraffic::default(),
            datagrams_to_lost_addresses: 0,
        }
    }

    /// Applies new events of the node to the two views that are built from events: `view` and `event_view`. If that
    /// publishes `view`, returns the local services that have changed.
    pub(super) fn apply_events(&mut self, now: Time, events: &[Event]) -> Option<Vec<Arc<Service>>> {
        events.iter().for_each(|event| self.apply_to_event_view(event));
        let unix_ms = self.view.as_ref().map(|_| self.unix_ms(now))?;
        let view = self.view.as_mut()?;
        let mut output = NodeOutput::default();
        if let Some(Process::Tidings(node)) = &mut self.node {
            node.compare_imports(self.clock.local(now), || unix_ms, &mut output);
        }
        let imports = output.imports;
        if events.is_empty() && imports.is_empty() && !view.has_due_returns(now) {
            return None;
        }
        view.set_time(now);
        events.iter().for_each(|event| view.apply(event));
        view.apply_imports(&imports);
        let changed = view.publish();
        if events.iter().any(|event| matches!(event, Event::Ready)) {
            view.set_ready();
        }
        Some(changed)
    }

    /// What the wall clock shows, in milliseconds since the Unix epoch. It does not go below zero.
    pub(super) fn unix_ms(&self, now: Time) -> u64 {
        let begin_ms = i128::from(WALL_BEGIN_SECS + self.wall_offset_secs) * 1_000;
        u64::try_from(begin_ms.saturating_add_unsigned(now.since(Time::ZERO).as_millis())).unwrap_or(0)
    }

    fn apply_to_event_view(&mut self, event: &Event) {
        let Some(shadow) = &mut self.event_view else { return };
        shadow.apply(event);
        match event {
            Event::ServiceDown { owner, instance, reason: GoneReason::Withdrawn } => {
                let Some(owner) = shadow.start_of(*owner) else { return };
                let place = (owner, instance.id.clone());
                if let Some(version) = self.highest.get(&place) {
                    self.withdrawn.insert(place, *version);
                }
            }
            // A node that has forgotten a member may get a withdrawn record again, from a node that never learned of
            // the withdrawal.
            Event::MemberForgotten(member) => self.withdrawn.retain(|(owner, _), _| owner.id != member.peer.id),
            _ => {}
        }
    }

    /// A node may have postponed its wake-up since one was planned.
    pub(super) fn wants_wake_by(&self, now: Time) -> bool {
        self.wake.wanted.is_some_and(|at| self.clock.world(at) <= now)
    }

    pub(super) fn owner(&self) -> Owner {
        Owner { id: self.id, epoch: self.epoch }
    }

    /// Whether the node on this host may have a record `key` of its own: its member record, that of a gateway, or an
    /// instance that is registered or `pending`.
    pub(super) fn may_list(&self, key: &Key) -> bool {
        !is_instance(key) || self.registered.contains(key) || self.pending.as_ref() == Some(key)
    }
}

/// The monotonic clock of a host, which may run fast or slow.
#[derive(Clone, Copy, Debug)]
pub(super) struct LocalClock {
    pub(super) rate: f64,
    /// A moment of simulated time at which the clock showed `shown_time`.
    pub(super) at: Time,
    pub(super) shown_time: Time,
}

impl LocalClock {
    pub(super) const fn accurate() -> Self {
        Self { rate: 1.0, at: Time::ZERO, shown_time: Time::ZERO }
    }

    pub(super) const fn is_accurate(&self) -> bool {
        self.rate == 1.0
    }

    pub(super) fn local(&self, world: Time) -> Time {
        if self.is_accurate() {
            return self.shown_time + world.since(self.at);
        }
        self.shown_time + world.since(self.at).mul_f64(self.rate)
    }

    /// The simulated time at which the clock will show `local`, never a little earlier.
    pub(super) fn world(&self, local: Time) -> Time {
        if self.is_accurate() {
            return self.at + local.since(self.shown_time);
        }
        // One extra nanosecond, so that rounding never wakes a process too early.
        self.at + local.since(self.shown_time).div_f64(self.rate) + Duration::from_nanos(1)
    }
}

/// Whether a process runs normally, is frozen or is blocked, with the events that wait for it.
#[derive(Default, Debug)]
pub(super) enum ProcessPause {
    #[default]
    Running,
    /// The machine stands still: timers, packets and everything else wait.
    Frozen(Vec<WorldEvent>),
    /// Like `Frozen`, but the kernel runs and answers host probes.
    Stopped(Vec<WorldEvent>),
    /// Timers run, but everything that the process receives or sends waits.
    Blocked { received: Vec<WorldEvent>, sent: Vec<Datagram> },
}

/// The next planned wake-up of a process.
#[derive(Default, Debug)]
pub(super) struct PlannedWakeUp {
    pub(super) at: Option<Time>,
    /// When the node wants to be woken, by its own clock. Updated after each input.
    pub(super) wanted: Option<Time>,
    /// The number of the planned wake-up. Queued wake-ups with another number are ignored.
    pub(super) number: u64,
    /// Time of the last wake-up. `count` says how many there were at that same time.
    pub(super) moment: Time,
    pub(super) count: u32,
}

/// A new address for the same host: only the second byte differs, which [`index_at`] ignores.
pub(super) fn moved(addr: SocketAddr) -> SocketAddr {
    let SocketAddr::V4(v4) = addr else { unreachable!("hosts have IPv4 addresses") };
    let [first, moves, net, last] = v4.ip().octets();
    SocketAddrV4::new(Ipv4Addr::new(first, moves.wrapping_add(1), net, last), v4.port()).into()
}

pub(super) fn address(host: HostIndex) -> SocketAddr {
    let byte = |number: usize| u8::try_from(number).expect("HOSTS_MAX keeps both numbers below 251");
    let ip = Ipv4Addr::new(10, 0, byte(host / HOSTS_PER_NET), byte(host % HOSTS_PER_NET + 1));
    SocketAddrV4::new(ip, PORT).into()
}

/// The host that was given this address at first, or later by [`moved`].
pub(super) fn index_at(addr: SocketAddr) -> Option<HostIndex> {
    let SocketAddr::V4(v4) = addr else { return None };
    let [_, _, net, last] = v4.ip().octets();
    Some(usize::from(net) * HOSTS_PER_NET + usize::from(last).checked_sub(1)?)
}
