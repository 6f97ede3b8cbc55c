//! Pauses: measures the stalls of this member, tells its predecessors of them, and hands out the host probes.

use std::time::Duration;

use crate::detector::{MeasuredStall, STALL_MIN, SilentPart};
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{Probe, StallFigureList};

/// How long a member may stand still.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct PauseAllowance {
    /// The stall figure that the member has measured; zero if this member was not told of one.
    pub measured: Duration,
    /// How long this member waits out a silence of that one's host. For this member itself, it is what its observer
    /// waits out on a steady link.
    pub allowed: Duration,
}

impl Node {
    /// The members to whose TCP port the driver should connect after the last input. An accepted connection is an
    /// [`Input::HostAnswered`](crate::effect::Input::HostAnswered). Any other result needs no input.
    pub fn hosts_to_probe(&self) -> &[Peer] {
        &self.members.hosts_to_probe
    }

    /// How long a member may stand still, also this one; `None` if the member is unknown.
    pub fn pause_allowance(&self, id: NodeId) -> Option<PauseAllowance> {
        let now = self.clock.now();
        let stalls = &self.detector.stalls;
        if id == self.config.id {
            let measured = stalls.own.figure();
            let expected = stalls.expected(measured, self.clock.uptime(now), &self.roster);
            return Some(PauseAllowance { measured, allowed: self.detector.pause_for_figure(expected) });
        }
        let allowed = self.detector.allowed_silence(now, self.roster.get(id)?, SilentPart::Host, &self.roster);
        Some(PauseAllowance { measured: stalls.of(id), allowed })
    }

    /// The known stall figures that are not zero: those of this member and of its near successors on the ring.
    pub fn stall_figures(&self) -> SortedMap<NodeId, Duration> {
        let stalls = &self.detector.stalls;
        let own = (self.config.id, stalls.own.figure());
        stalls.of_others().chain([own]).filter(|(_, figure)| !figure.is_zero()).collect()
    }

    /// Notes how late an input comes. After a stall, the first one is often a datagram, and not the wake-up.
    pub(in crate::node) fn measure_stall(&mut self, now: Time) {
        let last_input = self.clock.now();
        if now.since(last_input) >= STALL_MIN && self.roster.present_len() > 0 {
            let due = self.detector.next_wake().min(self.clock.next_housekeeping());
            let at_least = now.since(due.max(last_input));
            let at_most = now.since(last_input);
            if self.is_ready() {
                self.detector.stalls.own.note(MeasuredStall { ended: now, at_least, at_most });
            }
            self.note_stall_for_queries(last_input, now, at_least);
        }
    }

    /// The stall figures that go with a probe message.
    pub(super) fn stall_figures_beside(&mut self, probe: &Probe, to: &Peer) -> Option<StallFigureList> {
        match probe {
            Probe::Pong { .. } => self.detector.stalls.list_for(to.id, &self.roster),
            Probe::Heartbeat { .. } => self.detector.stalls.changed_list_for(to.id, &self.roster),
            Probe::Ping { .. } | Probe::Ask { .. } | Probe::Report { .. } => None,
        }
    }
}

/// # Simulated age
/// With these, a simulator gives members the stall figures of hours in seconds.
#[cfg(feature = "hostile")]
#[doc(hidden)]
impl Node {
    /// Lets the own figure decay for this time, and returns it. The cost grows with the time.
    pub fn skip_stall_time(&mut self, span: Duration) -> Duration {
        self.detector.stalls.skip(self.clock.now(), span);
        self.detector.stalls.own.figure()
    }

    /// Lowers the figures of other members to those that they have now.
    pub fn limit_stall_figures(&mut self, true_figure: impl Fn(NodeId) -> Duration) {
        self.detector.stalls.limit_listed(true_figure);
    }

    /// Gives the detector a random past.
    pub fn scramble_detector(&mut self) {
        self.detector.scramble(self.clock.now(), &self.roster, &mut self.rng);
    }

    /// Counts a stall of this length as measured.
    pub fn assume_stall(&mut self, length: Duration) {
        self.detector.stalls.own.note(MeasuredStall { ended: Time::ZERO, at_least: length, at_most: length });
    }
}
