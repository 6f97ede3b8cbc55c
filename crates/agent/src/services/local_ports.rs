//! Reads which ports of this machine have a listener, and tells the agent's writes. A registration has them read first,
//! so its instance is published with the right status at once.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::running::LocalServicesInner;
use crate::listeners::{self, Listener};
use tidings::internal::machine::{self, host_name};
use tidings_core::records::{Endpoint, Host};
use tidings_registrations::{LocalPorts, ServiceDefinition};

/// The pause after a read of the listeners is this many times as long as the read.
pub(super) const PAUSE_PER_WORK: u32 = 40;

/// Registrations skip those pauses until they add up to this. That allows several reads in a row.
const READ_AHEAD_MAX: Duration = Duration::from_millis(600);

/// The lock is held during a read, so an older list never replaces a newer one.
#[derive(Default, Debug)]
pub(super) struct ListenerReader(Mutex<LastRead>);

#[derive(Default, Debug)]
struct LastRead {
    /// The list that `AgentWrites` has. It gets only a changed one, because it then looks at each instance.
    listeners: Option<Arc<MachineListeners>>,
    /// When the pauses that registrations have skipped would be over.
    paid_at: Option<Instant>,
}

impl LocalServicesInner {
    /// This blocks for some milliseconds.
    pub(super) fn read_listeners(&self) -> Arc<MachineListeners> {
        self.read_into(&mut self.last_read())
    }

    /// In a burst, registrations take the last list, and the next round of the default checks corrects them.
    pub(super) fn read_listeners_for(&self, definitions: &[ServiceDefinition]) {
        let mut checked = definitions.iter().filter(|one| one.wants_default_check()).peekable();
        if checked.peek().is_none() {
            return;
        }
        let mut last = self.last_read();
        let began = Instant::now();
        let paid_at = last.paid_at.map_or(began, |at| at.max(began));
        let Some(known) = last.listeners.as_ref().filter(|_| paid_at <= began + READ_AHEAD_MAX) else { return };
        if checked.any(|one| known.machine.local_addresses(&one.instance.address).next().is_some()) {
            self.read_into(&mut last);
            last.paid_at = Some(paid_at + began.elapsed() * PAUSE_PER_WORK);
        }
    }

    fn last_read(&self) -> MutexGuard<'_, LastRead> {
        self.listeners.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn read_into(&self, last: &mut LastRead) -> Arc<MachineListeners> {
        let advertised = self.registry.peer().addr.ip().to_canonical();
        let read = Arc::new(MachineListeners {
            machine: MachineAddresses { advertised, all: machine::ips(), name: host_name() },
            tcp: ListenersByPort::new(listeners::tcp()),
            udp: ListenersByPort::new(listeners::udp()),
        });
        // A system that does not show the member's own socket cannot list listeners.
        let can_list = !read.udp.at(self.registry.local_addr().port()).is_empty();
        if can_list && last.listeners.as_ref().is_none_or(|before| !before.has_addresses_of(&read)) {
            self.with(|writes| writes.set_local_ports(Arc::clone(&read) as Arc<dyn LocalPorts>));
            last.listeners = Some(Arc::clone(&read));
        }
        read
    }
}

#[derive(Debug)]
pub(super) struct MachineListeners {
    pub(super) machine: MachineAddresses,
    pub(super) tcp: ListenersByPort,
    udp: ListenersByPort,
}

impl MachineListeners {
    fn has_addresses_of(&self, other: &Self) -> bool {
        let places = |all: &Self| [&all.tcp, &all.udp].map(ListenersByPort::places);
        self.machine == other.machine && places(self) == places(other)
    }
}

impl LocalPorts for MachineListeners {
    fn is_closed(&self, stated: &Endpoint) -> bool {
        let mut local = self.machine.local_addresses(stated).peekable();
        local.peek().is_some() && local.all(|addr| self.tcp.covering(addr).chain(self.udp.covering(addr)).count() == 0)
    }
}

/// Listeners in the order of their ports.
#[derive(Debug)]
pub(super) struct ListenersByPort(Vec<Listener>);

impl ListenersByPort {
    fn new(mut all: Vec<Listener>) -> Self {
        all.sort_unstable_by_key(|one| one.addr.port());
        Self(all)
    }

    fn places(&self) -> Vec<(SocketAddr, bool)> {
        self.0.iter().map(|one| (one.addr, one.is_ipv6_only)).collect()
    }

    pub(super) fn at(&self, port: u16) -> &[Listener] {
        let from = &self.0[self.0.partition_point(|one| one.addr.port() < port)..];
        &from[..from.iter().take_while(|one| one.addr.port() == port).count()]
    }

    pub(super) fn covering(&self, addr: SocketAddr) -> impl Iterator<Item = &Listener> {
        self.at(addr.port()).iter().filter(move |one| one.covers(addr))
    }

    /// The ports that have only restricted listeners.
    pub(super) fn restricted_ports(&self) -> impl Iterator<Item = u16> {
        let by_port = self.0.chunk_by(|one, next| one.addr.port() == next.addr.port());
        by_port.filter(|at_port| at_port.iter().all(Listener::is_restricted)).map(|at_port| at_port[0].addr.port())
    }
}

#[derive(PartialEq, Eq, Debug)]
pub(super) struct MachineAddresses {
    advertised: IpAddr,
    all: Vec<IpAddr>,
    name: String,
}

impl MachineAddresses {
    pub(super) fn has(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || self.all.contains(&ip)
    }

    /// Where the callers of an instance arrive; nowhere for the name of another machine.
    pub(super) fn addresses(&self, stated: &Endpoint) -> Vec<SocketAddr> {
        let ips = match &stated.host {
            _ if stated.port == 0 => Vec::new(),
            host if host.is_wildcard() => vec![self.advertised],
            Host::Ip(ip) => vec![ip.to_canonical()],
            host if host.is_loopback() => vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()],
            Host::Name(name) if name.eq_ignore_ascii_case(&self.name) => vec![self.advertised],
            Host::Name(_) => Vec::new(),
        };
        ips.into_iter().map(|ip| SocketAddr::new(ip, stated.port)).collect()
    }

    fn local_addresses(&self, stated: &Endpoint) -> impl Iterator<Item = SocketAddr> {
        self.addresses(stated).into_iter().filter(|addr| self.has(addr.ip()))
    }
}
