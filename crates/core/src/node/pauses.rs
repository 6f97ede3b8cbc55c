//! Pauses: measures and publishes the stalls of this member, reads those of others, and hands out the host probes.

use std::time::Duration;

use super::Node;
use crate::detector::{MeasuredStall, STALL_MIN};
use crate::effect::Outbox;
use crate::membership::{NodeId, Peer};
use crate::records::{Key, Owner, Statement};
use crate::time::Time;
use crate::wire::{BodyRef, decode_statement};

/// How many members of a cluster publish a new stall figure in one second, at most on average. Members on one machine
/// stall together, and their gossip must not cause the next stall.
const FIGURES_PER_SECOND: usize = 10;

/// For at most this long after its start, a member holds its figure back while its view differs from those of others.
const CATCH_UP_MAX: Duration = Duration::from_secs(90);

/// How long a member may stand still.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct PauseAllowance {
    /// The stall figure that the member has measured and published.
    pub measured: Duration,
    /// How long a silence of its host is waited out: the longest of its figure, the setting `machine_pause`, and for a
    /// new member the usual figure of the cluster.
    pub allowed: Duration,
}

impl Node {
    /// The members to whose TCP port the driver should connect after the last input. An accepted connection is an
    /// [`Input::HostAnswered`](crate::effect::Input::HostAnswered). Any other result needs no input.
    pub fn hosts_to_probe(&self) -> &[Peer] {
        &self.hosts_to_probe
    }

    /// How long a member may stand still, also this one; `None` if the member is unknown.
    pub fn pause_allowance(&self, id: NodeId) -> Option<PauseAllowance> {
        let now = self.clock.now();
        let known_for =
            if id == self.config.id { self.clock.uptime(now) } else { now.since(self.roster.get(id)?.since) };
        let allowed = self.detector.allowed_pause(id, known_for, &self.roster);
        Some(PauseAllowance { measured: self.detector.stalls.of(id), allowed })
    }

    /// Notes how late an input comes. After a stall, the first one is often a datagram, and not the wake-up.
    pub(super) fn measure_stall(&mut self, now: Time) {
        let last_input = self.clock.now();
        if now.since(last_input) >= STALL_MIN && self.roster.present_len() > 0 && self.is_ready() {
            let due = self.detector.next_wake().min(self.clock.next_housekeeping());
            let (at_least, at_most) = (now.since(due.max(last_input)), now.since(last_input));
            self.own_stalls.note(MeasuredStall { ended: now, at_least, at_most });
        }
    }

    /// Publishes this member's figure if it has changed. In a large cluster, the members take turns.
    pub(super) fn publish_stall_figure(&mut self, now: Time, out: &mut Outbox) {
        self.own_stalls.decay(now);
        let (id, figure) = (self.config.id, self.own_stalls.figure());
        let turns = (self.roster.present_len() / FIGURES_PER_SECOND).max(1) as u64;
        let is_its_turn = self.clock.uptime(now).as_secs() % turns == id.0 % turns;
        // Members that start together on one machine need its processors for each other's records.
        let is_catching_up = self.clock.uptime(now) < CATCH_UP_MAX && !self.sync.has_agreed_lately(now);
        if is_its_turn && figure != self.detector.stalls.of(id) && !self.is_overloaded() && !is_catching_up {
            // If a limit refuses the record, the next turn tries again.
            let _ = self.state(now, &Statement::Stalls(figure), out);
        }
    }

    /// Tells the detector that the figure of a member was stored or deleted.
    pub(super) fn note_stall_figure(&mut self, id: NodeId) {
        self.detector.stalls.set(id, self.stall_figure(id).unwrap_or_default());
    }

    fn stall_figure(&self, id: NodeId) -> Option<Duration> {
        let owner = Owner { id, epoch: self.table.epoch(id)? };
        let (_, BodyRef::Live(bytes), _) = self.table.body(owner, &Key::of_stalls())? else { return None };
        let Ok(Statement::Stalls(figure)) = decode_statement(bytes) else { return None };
        Some(figure)
    }
}
