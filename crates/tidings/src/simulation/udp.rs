//! UDP on simulated hosts, with the ICMP error for a closed port.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, IoSliceMut};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use quinn::udp::RecvMeta;
use tokio::sync::Notify;

use super::current;
use super::network::{HostIndex, Link, Packet};
use crate::net::icmp::DatagramError;

/// Limit on the datagrams that wait at a port, as in the kernel's buffer while a process is paused.
const WAITING_MAX: usize = 2_048;

/// How much of a datagram an ICMP error repeats.
const QUOTED_BYTES_MAX: usize = 128;

#[derive(Debug)]
pub(super) struct Datagram {
    from: SocketAddr,
    to: SocketAddr,
    bytes: Vec<u8>,
    /// Whether this is the answer that no process has the port `from`.
    is_refusal: bool,
}

impl Datagram {
    pub(super) fn size(&self) -> usize {
        self.bytes.len()
    }
}

/// The ports of all hosts. One is closed when its inbox is gone.
#[derive(Default)]
pub(super) struct UdpPorts(BTreeMap<(HostIndex, u16), Weak<Inbox>>);

#[derive(Default, Debug)]
struct Inbox {
    is_on_loopback: bool,
    datagrams: Mutex<VecDeque<Datagram>>,
    refusals: Mutex<VecDeque<Datagram>>,
    has_arrival: Notify,
}

impl UdpPorts {
    /// Returns the answer of the host if the port is closed.
    pub(super) fn deliver(&self, (from, to): Link, mut datagram: Datagram) -> Option<Datagram> {
        let Some(inbox) = self.inbox(to, datagram.to.port()).filter(|inbox| from == to || !inbox.is_on_loopback) else {
            datagram.bytes.truncate(QUOTED_BYTES_MAX);
            let refusal = Datagram { from: datagram.to, to: datagram.from, bytes: datagram.bytes, is_refusal: true };
            return (!datagram.is_refusal).then_some(refusal);
        };
        let mut queue = lock(if datagram.is_refusal { &inbox.refusals } else { &inbox.datagrams });
        if queue.len() < WAITING_MAX {
            queue.push_back(datagram);
        }
        inbox.has_arrival.notify_one();
        None
    }

    fn inbox(&self, host: HostIndex, port: u16) -> Option<Arc<Inbox>> {
        self.0.get(&(host, port))?.upgrade()
    }
}

/// A port of a simulated host.
#[derive(Debug)]
pub(crate) struct SimulatedPort {
    pub(crate) local: SocketAddr,
    host: HostIndex,
    inbox: Arc<Inbox>,
}

impl SimulatedPort {
    pub(crate) fn bind(wanted: SocketAddr) -> io::Result<Self> {
        let host = current::host();
        current::with_world(|world| {
            let ports = &mut world.network.udp;
            let local = host.address_to_bind(wanted, |port| ports.inbox(host, port).is_some())?;
            let inbox = Arc::new(Inbox { is_on_loopback: local.ip().is_loopback(), ..Inbox::default() });
            ports.0.insert((host, local.port()), Arc::downgrade(&inbox));
            Ok(Self { local, host, inbox })
        })
    }

    pub(crate) fn send(&self, to: SocketAddr, bytes: &[u8]) -> io::Result<()> {
        let receiver = self.host.route_to(to.ip()).ok_or(io::ErrorKind::NetworkUnreachable)?;
        let from = SocketAddr::new(if to.ip().is_loopback() { to.ip() } else { self.host.ip() }, self.local.port());
        let datagram = Datagram { from, to, bytes: bytes.to_vec(), is_refusal: false };
        if !current::is_process_over() {
            current::with_world(|world| world.network.send((self.host, receiver), Packet::Udp(datagram)));
        }
        Ok(())
    }

    pub(crate) async fn readable(&self) {
        while lock(&self.inbox.datagrams).is_empty() && lock(&self.inbox.refusals).is_empty() {
            self.inbox.has_arrival.notified().await;
        }
    }

    /// Puts a datagram into each buffer, as long as there are any. Returns how many it has filled.
    pub(crate) fn receive(&self, buffers: &mut [IoSliceMut<'_>], metas: &mut [RecvMeta]) -> io::Result<usize> {
        let mut waiting = lock(&self.inbox.datagrams);
        let count = waiting.len().min(buffers.len());
        for ((datagram, buffer), meta) in waiting.drain(..count).zip(buffers).zip(metas) {
            let len = datagram.bytes.len().min(buffer.len());
            buffer[..len].copy_from_slice(&datagram.bytes[..len]);
            *meta = RecvMeta { addr: datagram.from, len, stride: len, ecn: None, dst_ip: Some(datagram.to.ip()) };
        }
        if count == 0 { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(count) }
    }

    pub(crate) fn take_error(&self) -> io::Result<DatagramError> {
        let refusal = lock(&self.inbox.refusals).pop_front().ok_or(io::ErrorKind::WouldBlock)?;
        Ok(DatagramError { to: refusal.from, is_port_closed: true, quoted: refusal.bytes })
    }

    /// Waits for a datagram and returns its length, or fails at a refusal, as a connected socket does.
    pub(crate) async fn next_datagram(&self, buffer: &mut [u8]) -> io::Result<usize> {
        self.readable().await;
        if self.take_error().is_ok() {
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        let mut metas = [RecvMeta::default()];
        self.receive(&mut [IoSliceMut::new(buffer)], &mut metas).map(|_| metas[0].len)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
