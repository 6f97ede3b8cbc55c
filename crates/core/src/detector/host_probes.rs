//! Host probes tell a paused process from a silent host: the kernel of a paused process still accepts a TCP
//! connection. This module decides when to connect. The driver connects.

use super::DetectorAction;
use super::DetectorMechanism;
use super::prober::Prober;
use crate::membership::{NodeId, Peer};
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// How many connections are tried. TCP itself repeats a lost first packet only after a second.
const CONNECTS: u8 = 3;

/// How many connections are tried in one probe timeout. All must begin before a quick check ends.
const CONNECTS_PER_TIMEOUT: u32 = 8;

/// The suspects whose hosts have not answered yet.
#[derive(Default, Debug)]
pub(super) struct HostProbes(SortedMap<NodeId, HostProbe>);

#[derive(Debug)]
struct HostProbe {
    peer: Peer,
    left: u8,
    next_at: Time,
}

impl HostProbes {
    pub(super) fn begin(&mut self, now: Time, peer: Peer, prober: &Prober) {
        if !prober.settings.process_pause.is_zero() && prober.settings.uses(DetectorMechanism::HostProbe) {
            self.0.insert(peer.id, HostProbe { peer, left: CONNECTS, next_at: now });
        }
    }

    pub(super) fn remove(&mut self, id: NodeId) {
        self.0.remove(&id);
    }

    pub(super) fn next_at(&self) -> Option<Time> {
        self.0.values().map(|probe| probe.next_at).min()
    }

    pub(super) fn step(&mut self, now: Time, prober: &mut Prober) {
        for probe in self.0.values_mut().filter(|probe| probe.next_at <= now) {
            prober.act(DetectorAction::ProbeHost(probe.peer));
            probe.left -= 1;
            probe.next_at = now + prober.settings.probe_timeout / CONNECTS_PER_TIMEOUT;
        }
        self.0.retain(|_, probe| probe.left > 0);
    }
}
