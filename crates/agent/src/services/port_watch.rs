//! Runs the default checks. One list of the machine's listeners settles nearly all of them, so a healthy server gets no
//! connection. Only a port without a listener, or one whose queue stays filled, is tried.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::local_ports::MachineListeners;
use super::running::LocalServicesInner;
use crate::checks::{self, Check, CheckOutcome, KnownListeners};
use crate::connector::tcp;
use tidings_core::own::CHANGES_PER_TURN;
use tidings_registrations::{PortState, WatchedPort};

/// How many ports are tried in one round that were closed before. A rule of the firewall can open one without a
/// listener, and other systems than Linux show no listeners.
const CLOSED_PORTS_PER_ROUND: usize = 64;

const CONNECTS_AT_ONCE: usize = 32;

/// A port of this machine that does not answer in this time gives no result.
const CONNECT_WITHIN: Duration = Duration::from_millis(250);

/// An address that this machine lacks, as ::1 may be, refuses too. Other errors are no fault of the program.
const REFUSALS: [ErrorKind; 4] = [
    ErrorKind::ConnectionRefused,
    ErrorKind::AddrNotAvailable,
    ErrorKind::NetworkUnreachable,
    ErrorKind::HostUnreachable,
];

/// The most servers that are examined for a stall at the same time.
const STALL_PROBES_MAX: usize = 8;

#[derive(Default)]
pub(super) struct PortWatch {
    /// The addresses whose queue was not empty in the last round.
    queued: BTreeSet<SocketAddr>,
    stall_probes: BTreeMap<SocketAddr, JoinHandle<()>>,
    closed_ports_tried: usize,
}

/// A port without a listener, with the addresses at which it may accept a connection nevertheless.
pub(super) struct SilentPort(WatchedPort, Vec<SocketAddr>);

impl PortWatch {
    /// Reports what the listeners settle, and returns the ports to [try](try_ports).
    pub(super) fn compare(
        &mut self,
        shared: &Arc<LocalServicesInner>,
        ports: Vec<WatchedPort>,
        listeners: &MachineListeners,
    ) -> Vec<SilentPort> {
        let MachineListeners { machine, tcp, .. } = listeners;
        let queued_before = std::mem::take(&mut self.queued);
        let (mut open, mut doubtful, mut closed) = (Vec::new(), Vec::new(), Vec::new());
        let mut stalling = BTreeMap::<_, Vec<_>>::new();
        for port in ports {
            let mut addresses = machine.addresses(&port.address);
            // An address that has left this machine is still tried, because it may have moved to another.
            addresses.retain(|addr| port.state != PortState::Unseen || machine.has(addr.ip()));
            let reached = |addr: &SocketAddr| Some((*addr, tcp.covering(*addr).map(|one| one.queue_len).max()?));
            match (addresses.iter().filter(|addr| machine.has(addr.ip())).find_map(reached), port.state) {
                (Some((_, 0)), PortState::Open) => {}
                (Some((_, 0)), _) | (Some(_), PortState::Unseen | PortState::Closed) => open.push(port),
                (Some((addr, _)), state) => {
                    self.queued.insert(addr);
                    if state == PortState::Unsettled || queued_before.contains(&addr) {
                        stalling.entry(addr).or_default().push(port);
                    }
                }
                (None, _) if addresses.is_empty() => {}
                (None, PortState::Open | PortState::Unsettled) => doubtful.push(SilentPort(port, addresses)),
                (None, PortState::Unseen | PortState::Closed) => closed.push(SilentPort(port, addresses)),
            }
        }
        report(shared, &open, &CheckOutcome::passing("the port accepts connections"));
        self.probe_for_stalls(shared, stalling);
        let first = self.closed_ports_tried.checked_rem(closed.len()).unwrap_or(0);
        self.closed_ports_tried = first + CLOSED_PORTS_PER_ROUND;
        closed.rotate_left(first);
        doubtful.extend(closed.into_iter().take(CLOSED_PORTS_PER_ROUND));
        doubtful
    }

    fn probe_for_stalls(&mut self, shared: &Arc<LocalServicesInner>, all: BTreeMap<SocketAddr, Vec<WatchedPort>>) {
        self.stall_probes.retain(|_, probe| !probe.is_finished());
        for (addr, ports) in all {
            if self.stall_probes.len() < STALL_PROBES_MAX {
                let probe = || tokio::spawn(probe_for_stall(Arc::downgrade(shared), addr, ports));
                self.stall_probes.entry(addr).or_insert_with(probe);
            }
        }
    }
}

async fn probe_for_stall(services: Weak<LocalServicesInner>, addr: SocketAddr, ports: Vec<WatchedPort>) {
    let mut check = Check::tcp(addr.to_string());
    (check.is_of_own_program, check.finds_stalls) = (true, true);
    if let Ok(outcome) = checks::run(&check, &mut KnownListeners::default()).await {
        services.upgrade().iter().for_each(|shared| report(shared, &ports, &outcome));
    }
}

/// Probes these ports, and reports the results.
pub(super) async fn try_ports(shared: &LocalServicesInner, ports: Vec<SilentPort>) {
    let connect = async |SilentPort(port, addresses)| {
        let outcome = match timeout(CONNECT_WITHIN, tcp::probe(&addresses[..])).await {
            Ok(Ok(())) => CheckOutcome::passing("the port accepts connections"),
            Ok(Err(error)) if REFUSALS.contains(&error.kind()) => {
                CheckOutcome::critical(format!("nothing listens at {} any more", addresses[0]))
            }
            _ => return,
        };
        report(shared, &[port], &outcome);
    };
    stream::iter(ports).for_each_concurrent(CONNECTS_AT_ONCE, connect).await;
}

fn report(shared: &LocalServicesInner, ports: &[WatchedPort], outcome: &CheckOutcome) {
    for turn in ports.chunks(CHANGES_PER_TURN) {
        shared.with(|writes| turn.iter().for_each(|port| writes.note_port(port, outcome.clone())));
    }
}
