//! Measures round trips and loss with a series of probes, on request of an operator.
//!
//! The failure detector probes little but the successor on the ring, which is too few links and too few probes for
//! that. The probes of a measurement are ordinary ones for their receivers. The detector of this member does not wait
//! for them: a lost one raises no suspicion, and a slow one changes no timeout.

use std::time::Duration;

use crate::effect::{InputError, Outbox};
use crate::membership::{NodeId, Peer};
use crate::node::{Node, Tuning};
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::Probe;

/// Rate limit on the probes of a measurement, to all members together.
pub const MEASURE_PROBES_PER_SECOND: u32 = 200;

/// Limit on the members that a measurement probes. Each then gets three probes a second.
pub const MEASURED_MEMBERS_MAX: usize = 64;

/// Limit on the time for which a measurement sends probes.
pub const MEASURE_FOR_MAX: Duration = Duration::from_secs(600);

const PROBE_EVERY: Duration = Duration::from_micros(1_000_000 / MEASURE_PROBES_PER_SECOND as u64);

/// The probes of a measurement to one member.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ProbeSeries {
    /// The member, as it was when the measurement began.
    pub peer: Peer,
    /// The round-trip time of each probe, in the order of sending; `None` if it has no answer.
    pub rtts: Vec<Option<Duration>>,
}

/// A measurement that runs, or that waits to be read.
#[derive(Debug)]
pub(super) struct Measurement {
    series: Vec<ProbeSeries>,
    /// The index of the series that gets the next probe.
    turn: usize,
    next_at: Time,
    until: Time,
    /// The probes without an answer, by their numbers.
    unanswered: SortedMap<u32, TimedProbe>,
}

#[derive(Clone, Copy, Debug)]
struct TimedProbe {
    series: usize,
    position: usize,
    sent_at: Time,
}

impl Measurement {
    /// When the next probe is due; `None` after the last one.
    pub(super) fn next_wake(&self) -> Option<Time> {
        (self.next_at < self.until).then_some(self.next_at)
    }

    /// Notes an answer, if it belongs to a probe of this measurement.
    pub(super) fn note_answer(&mut self, now: Time, from: &Peer, number: u32) {
        let Some(&TimedProbe { series, position, sent_at }) = self.unanswered.get(&number) else { return };
        if self.series[series].peer.is_same_start(from) {
            self.series[series].rtts[position] = Some(now.since(sent_at));
            self.unanswered.remove(&number);
        }
    }

    /// The index of the series whose probe is due, if there is one.
    fn take_turn(&mut self, now: Time) -> Option<usize> {
        self.next_wake().filter(|due| *due <= now)?;
        // Timers are always a little late, which must not lower the rate. Probes that a stall kept back are dropped.
        self.next_at = (self.next_at + PROBE_EVERY).max(now + PROBE_EVERY / 2);
        let turn = self.turn;
        self.turn = (turn + 1) % self.series.len();
        Some(turn)
    }
}

impl Node {
    /// The probes since the last [`Input::Measure`](crate::effect::Input::Measure), for each member.
    pub fn measured(&self) -> &[ProbeSeries] {
        self.members.measurement.as_ref().map_or(&[], |measurement| &measurement.series)
    }

    /// The protocol settings that this node runs with.
    pub const fn tuning(&self) -> &Tuning {
        &self.config.tuning
    }

    pub(in crate::node) fn begin_measurement(
        &mut self,
        now: Time,
        ids: &[NodeId],
        lasts: Duration,
    ) -> Result<(), InputError> {
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        let known = ids.iter().filter_map(|id| self.roster.get(*id)).take(MEASURED_MEMBERS_MAX);
        let series: Vec<_> = known.map(|entry| ProbeSeries { peer: *entry.peer, rtts: Vec::new() }).collect();
        let until = now + lasts.min(MEASURE_FOR_MAX);
        self.members.measurement = (!series.is_empty()).then(|| Measurement {
            series,
            turn: 0,
            next_at: now,
            until,
            unanswered: SortedMap::new(),
        });
        Ok(())
    }

    /// Sends the probe of the measurement that is due. A member that is unreachable or has restarted gets none, because
    /// its silence is no packet loss.
    pub(in crate::node) fn send_timed_probe(&mut self, now: Time, out: &mut Outbox) {
        let Some(measurement) = &mut self.members.measurement else { return };
        let Some(turn) = measurement.take_turn(now) else { return };
        let series = &mut measurement.series[turn];
        let current = self.roster.get(series.peer.id).map(|entry| *entry.peer);
        let Some(to) = current.filter(|to| to.is_same_start(&series.peer) && self.roster.is_reachable(to.id)) else {
            return;
        };
        let number = self.detector.next_probe_number();
        measurement.unanswered.insert(number, TimedProbe { series: turn, position: series.rtts.len(), sent_at: now });
        series.rtts.push(None);
        // The probe travels alone: repeats of rumors are meant for random members, and would be used up on these few.
        let mut datagram = self.begin_datagram_to(&to);
        datagram.probe(&Probe::Ping { number, suspicion: None, heartbeats: None }).expect("a probe fits a datagram");
        self.push_gossip(&to, datagram, out);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::effect::Input;
    use crate::node::tests::{TestNodes, addr};

    const SECOND: Duration = Duration::from_secs(1);

    /// Lets member 1 of `count` measure all others.
    fn measuring(count: u16, lasts: Duration) -> TestNodes {
        let mut nodes = TestNodes::joined(count);
        let others = (2..=count).map(|n| nodes.node(n).peer().id).collect();
        nodes.handle_input(addr(1), Input::Measure(others, lasts)).expect("it runs");
        nodes
    }

    #[test]
    fn members_are_probed_in_turn_at_the_rate_limit_until_the_time_is_over() {
        let mut nodes = measuring(5, SECOND);
        nodes.run(3 * SECOND);
        let measured = nodes.node(1).measured();
        assert_eq!(measured.iter().map(|series| series.rtts.len()).collect::<Vec<_>>(), [50; 4]);
        assert!(measured.iter().flat_map(|series| &series.rtts).all(Option::is_some));
    }

    #[test]
    fn the_detector_learns_nothing_from_a_measurement() {
        let (mut measured, mut quiet) = (measuring(5, SECOND), TestNodes::joined(5));
        let learned = |nodes: &mut TestNodes| {
            nodes.run(2 * SECOND);
            let node = nodes.node(1);
            (node.counters().probes_answered, node.counters().suspicions, node.rtts().collect::<Vec<_>>())
        };
        assert_eq!(learned(&mut measured), learned(&mut quiet));
    }

    #[test]
    fn a_member_gets_no_probes_once_it_is_unreachable() {
        let mut nodes = measuring(5, 20 * SECOND);
        nodes.stop(2);
        nodes.run(20 * SECOND);
        let [stopped, running, ..] = nodes.node(1).measured() else { panic!("four members are measured") };
        assert!(stopped.rtts.iter().all(Option::is_none));
        assert!((1..running.rtts.len() / 4).contains(&stopped.rtts.len()), "{}", stopped.rtts.len());
    }

    #[test]
    fn a_measurement_of_no_members_ends_the_one_that_runs() {
        let mut nodes = measuring(2, MEASURE_FOR_MAX);
        nodes.run(SECOND);
        nodes.handle_input(addr(1), Input::Measure(Vec::new(), SECOND)).expect("it runs");
        let before = nodes.node(1).counters().datagrams_sent;
        nodes.run(SECOND);
        assert!(nodes.node(1).measured().is_empty());
        assert!(nodes.node(1).counters().datagrams_sent - before < 50);
    }
}
