//! Carries host probes: one packet asks for a TCP connection, and one packet of the kernel accepts it.

use tidings_core::effect::Input;
use tidings_core::membership::NodeId;

use super::HostIndex;
use super::event::WorldEvent;
use super::host::{ProcessPause, SimulatedHost};
use super::host_table::HostTable;
use super::transport::{NOTICE_BYTES, Transport};
use crate::world::process::Process;

/// One attempt to connect to the host of a suspect.
#[derive(Clone, Copy, Debug)]
pub(super) struct HostProbe {
    pub(super) asker: HostIndex,
    asker_start: u32,
    probed: HostIndex,
    suspect: NodeId,
}

impl HostProbe {
    /// The input for the process that asked. `None` if that process has ended, or its firewall refuses the answer.
    pub(super) fn answer(self, hosts: &HostTable) -> Option<Input<'static>> {
        let asker = &hosts[self.asker];
        let still_waits = asker.node.is_some() && asker.start == self.asker_start;
        (still_waits && !asker.refuses).then_some(Input::HostAnswered(self.suspect))
    }
}

/// Whether the kernel makes and accepts connections for the process on this host.
fn kernel_connects(host: &SimulatedHost) -> bool {
    host.node.is_some() && !host.refuses && matches!(host.hold, ProcessPause::Running | ProcessPause::Stopped(_))
}

impl Transport {
    /// Sends the host probes that the node on `asker` wants after its last input.
    pub(super) fn send_host_probes(&mut self, asker: HostIndex, hosts: &HostTable) {
        let host = &hosts[asker];
        let Some(node) = host.node.as_ref().and_then(Process::as_tidings) else { return };
        for peer in node.hosts_to_probe() {
            if kernel_connects(host)
                && let Some(probed) = hosts.at(peer.addr)
            {
                let probe = HostProbe { asker, asker_start: host.start, probed, suspect: peer.id };
                self.send_probe_packet(asker, probed, WorldEvent::HostProbe(probe), hosts);
            }
        }
    }

    pub(super) fn answer_host_probe(&mut self, probe: HostProbe, hosts: &HostTable) {
        if kernel_connects(&hosts[probe.probed]) {
            self.send_probe_packet(probe.probed, probe.asker, WorldEvent::HostAnswer(probe), hosts);
        }
    }

    fn send_probe_packet(&mut self, from: HostIndex, to: HostIndex, arrival: WorldEvent, hosts: &HostTable) {
        let slowness = hosts[from].slowness + hosts[to].slowness + self.link.extra_delay(from, to);
        let fate = self.link.fate(self.now, from, to, NOTICE_BYTES, &mut self.rng);
        if let Some(delay) = fate.delays().next() {
            self.queue.push(self.now + delay + slowness, arrival);
        }
    }
}
