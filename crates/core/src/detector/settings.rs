//! Settings of the failure detector.

use std::time::Duration;

use super::mechanism::LeftOutMechanisms;
use super::{DetectorMechanism, Rtt};

/// The shortest allowed [`DetectorSettings::probe_interval`].
pub(crate) const PROBE_INTERVAL_MIN: Duration = Duration::from_millis(10);

/// Settings of the failure detector.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct DetectorSettings {
    /// The heartbeat interval: how often a member gets a sign of life from its successor on the ring.
    pub probe_interval: Duration,
    /// Minimum time that a probe waits for its answer. On slow links, probes wait longer.
    pub probe_timeout: Duration,
    /// Minimum number of unanswered probes before other members are asked to probe the silent one. On lossy links, more
    /// probes are sent first. The value may be 8 at most.
    pub probe_attempts: usize,
    /// How many other members are asked to probe a suspect.
    pub indirect_probes: usize,
    /// How long a member must be unreachable before it may be declared down.
    pub evict_after: Duration,
    /// How long members that fell silent together are not declared down, because a partition is the likely cause.
    pub partition_hold: Duration,
    /// How long a member may be silent while its host accepts TCP connections, which shows that only the process stands
    /// still. With zero, no host is asked.
    pub process_pause: Duration,
    /// How long a whole machine may stand still. Every silent host is found this much later. Members also allow for
    /// the stalls that they measure, so only rare or long pauses need this setting.
    pub machine_pause: Duration,
    pub(crate) left_out: LeftOutMechanisms,
}

impl DetectorSettings {
    /// Turns a mechanism off, so that a test can show that it is needed.
    #[cfg(feature = "hostile")]
    #[doc(hidden)]
    pub const fn leave_out(&mut self, mechanism: DetectorMechanism) {
        self.left_out.which |= 1 << mechanism as u8;
    }

    pub(crate) fn uses(&self, mechanism: DetectorMechanism) -> bool {
        !self.left_out.is(mechanism)
    }

    /// Time between two probe rounds. A probe and its answer take as many datagrams as two heartbeats.
    pub(super) fn round_interval(&self) -> Duration {
        self.probe_interval * 2
    }

    /// How late a heartbeat may be on a link with this round-trip time, before its sender is probed.
    pub(super) fn heartbeat_grace(&self, rtt: Option<Rtt>) -> Duration {
        rtt.map_or(Duration::ZERO, |rtt| rtt.deviation * 2).clamp(self.probe_timeout / 8, self.probe_timeout / 2)
    }

    /// How long each probe of a quick check waits for its answer.
    pub(super) fn quick_timeout(&self) -> Duration {
        self.probe_timeout / 4
    }

    /// Whether a link with this round-trip time is fast enough for a quick check.
    pub(super) fn is_near(&self, rtt: Duration) -> bool {
        rtt * 2 <= self.quick_timeout()
    }
}

impl Default for DetectorSettings {
    fn default() -> Self {
        Self {
            // This keeps the ring below 2.5 datagrams a second for each member.
            probe_interval: Duration::from_millis(450),
            probe_timeout: Duration::from_millis(80),
            probe_attempts: 3,
            indirect_probes: 6,
            evict_after: Duration::from_secs(30),
            partition_hold: crate::node::PARTITION_HOLD,
            // With one heartbeat interval before it, a hung process is reported within 1.5 s.
            process_pause: Duration::from_millis(900),
            machine_pause: Duration::ZERO,
            left_out: LeftOutMechanisms::default(),
        }
    }
}
