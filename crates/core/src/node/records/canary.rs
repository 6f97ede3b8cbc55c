//! Canaries: tiny rumors without content, sent now and then to measure how long gossip takes to reach all members.
//!
//! No clocks are compared. A canary carries its age. Each member that passes it on adds the time for which it waited
//! there, and each receiver adds half of the round-trip time to the sender. So the age includes all waiting and all
//! repeats. The age is not exact. For a link that was never probed, it uses the round-trip time over all links. It
//! takes both directions of a link to be equally fast. And a canary that never arrives is not counted at all. Canaries
//! travel like rumors, and never delay them: along the gossip tree, to the successor on the ring, to a random member,
//! and once more on a later datagram.

use std::time::Duration;

use rand::RngExt;

use super::gossip::RumorRoutes;
use crate::effect::{InputError, Outbox};
use crate::histogram::Histogram;
use crate::membership::{Epoch, NodeId, Peer};
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{CanaryMessage, DatagramBuilder};

/// Limit on the members whose latest canary is remembered. Canaries of further ones are ignored and counted. Usually
/// one member sends canaries, or a few while the members do not agree which one has the lowest id.
pub const CANARIES_MAX: usize = 16;

/// How long a canary (a test message that measures the speed of gossip) is passed on and repeated.
const CANARY_KEPT: Duration = Duration::from_secs(10);

/// Minimum time between two canaries of one member. Those that come sooner are ignored and counted.
const CANARY_APART: Duration = Duration::from_secs(1);

/// How often each node repeats a canary on datagrams that it sends anyway, as with rumors.
const REPEATS: u8 = 1;

/// The latest canary of a member.
#[derive(Debug)]
struct LatestCanary {
    epoch: Epoch,
    number: u32,
    /// How old the canary was when it arrived.
    age: Duration,
    /// When the canary arrived.
    arrived_at: Time,
    /// Whether the canary was passed on along the gossip tree.
    is_relayed: bool,
    repeats_left: u8,
    /// What to send next: for each entry, the end of the part of the ring to pass the canary on to, and whether the
    /// canary is new here.
    due: Vec<(u64, bool)>,
}

impl LatestCanary {
    fn canary(&self, origin: NodeId, until: u64, now: Time) -> CanaryMessage {
        let age = self.age + now.since(self.arrived_at);
        let age_us = u32::try_from(age.as_micros()).unwrap_or(u32::MAX);
        CanaryMessage { origin, epoch: self.epoch, number: self.number, until, age_us }
    }
}

/// The latest canaries, and how long they took.
#[derive(Default, Debug)]
pub(super) struct Canaries {
    seen: SortedMap<NodeId, LatestCanary>,
    made: u32,
    /// The ages of other members' canaries when they first arrived here.
    ages: Histogram,
}

impl Canaries {
    pub(super) fn has_due(&self) -> bool {
        self.seen.values().any(|seen| !seen.due.is_empty())
    }

    /// Takes the canaries that are to be sent now, each with whether it is new here.
    fn take_due(&mut self, now: Time) -> Vec<(CanaryMessage, bool)> {
        let mut hot = Vec::new();
        for (id, seen) in &mut self.seen {
            let parts = std::mem::take(&mut seen.due);
            hot.extend(parts.into_iter().map(|(until, is_new)| (seen.canary(*id, until, now), is_new)));
        }
        hot
    }

    /// Adds the canaries that are still to be repeated to a datagram.
    pub(super) fn repeat(&mut self, now: Time, to: NodeId, builder: &mut DatagramBuilder) {
        for (id, seen) in &mut self.seen {
            let is_due = seen.repeats_left > 0 && now.since(seen.arrived_at) <= CANARY_KEPT && *id != to;
            if is_due && builder.canary(&seen.canary(*id, 0, now)).is_ok() {
                seen.repeats_left -= 1;
            }
        }
    }
}

impl Node {
    /// How long the canaries of other members took until they first arrived here.
    pub fn propagation(&self) -> &Histogram {
        &self.records.canaries.ages
    }

    /// Sends a canary if this member is the one to do so: of all reachable members, the one with the lowest id. A
    /// member that is alone sends none.
    pub(in crate::node) fn send_canary(&mut self, now: Time) -> Result<(), InputError> {
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        let own = self.config.id;
        let roster = &self.roster;
        let is_ours = roster.present().map(|entry| entry.peer.id).filter(|id| roster.is_reachable(*id)).min();
        let is_too_soon =
            self.records.canaries.seen.get(&own).is_some_and(|seen| now.since(seen.arrived_at) < CANARY_APART);
        if !is_too_soon && is_ours.is_some_and(|lowest| own < lowest) {
            self.counters.canaries_sent += 1;
            self.records.canaries.made += 1;
            let epoch = self.peer().epoch();
            let number = self.records.canaries.made;
            self.keep_canary(now, own, (epoch, number), Duration::ZERO, self.roster.position());
        }
        Ok(())
    }

    pub(in crate::node) fn receive_canary(&mut self, now: Time, sender: Peer, canary: &CanaryMessage) {
        let CanaryMessage { origin, epoch, number, until, age_us } = *canary;
        // Canaries of unknown members are ignored. So no more of them are kept than there are members.
        let is_known = self.roster.get(origin).is_some_and(|entry| entry.peer.epoch() == epoch);
        if !is_known {
            return;
        }
        let is_full = self.records.canaries.seen.len() >= CANARIES_MAX;
        match self.records.canaries.seen.get_mut(&origin) {
            Some(seen) if (seen.epoch, seen.number) > (epoch, number) => {}
            Some(seen) if (seen.epoch, seen.number) == (epoch, number) => {
                let is_kept = now.since(seen.arrived_at) <= CANARY_KEPT;
                if until != 0 && !seen.is_relayed && is_kept {
                    seen.is_relayed = true;
                    seen.due.push((until, false));
                }
            }
            Some(seen) if now.since(seen.arrived_at) < CANARY_APART => self.counters.canaries_limited += 1,
            None if is_full => self.counters.canaries_limited += 1,
            _ => {
                let rtt = self.detector.links().rtt(sender.id).or(self.detector.links().overall);
                let hop = rtt.map_or(Duration::ZERO, |rtt| rtt.smoothed / 2);
                let age = Duration::from_micros(age_us.into()) + hop;
                self.records.canaries.ages.note(age);
                self.keep_canary(now, origin, (epoch, number), age, until);
            }
        }
    }

    fn keep_canary(&mut self, now: Time, origin: NodeId, (epoch, number): (Epoch, u32), age: Duration, until: u64) {
        let is_relayed = until != 0;
        let hot = vec![(until, true)];
        let seen = LatestCanary { epoch, number, age, arrived_at: now, is_relayed, repeats_left: REPEATS, due: hot };
        self.records.canaries.seen.insert(origin, seen);
    }

    /// Sends the canaries that are due, each in a datagram of its own. That costs little, because there is only one
    /// canary a minute.
    pub(super) fn flush_canaries(&mut self, now: Time, out: &mut Outbox) {
        if !self.records.canaries.has_due() {
            return;
        }
        let hot = self.records.canaries.take_due(now);
        let reachable = self.roster.reachable_len();
        if reachable == 0 {
            return;
        }
        for (canary, is_new) in hot {
            let random = is_new.then(|| self.rng.random_range(0..reachable));
            let random = random.and_then(|nth| self.roster.nth_reachable(nth));
            let mut routes = RumorRoutes::new(&self.roster, random);
            for (to, until) in routes.receivers(canary.origin, canary.until, is_new) {
                let Some(to) = self.roster.get(to).map(|entry| *entry.peer) else { continue };
                let fingerprints = self.fingerprints(false);
                let mut builder = self.begin_datagram_to(&to);
                builder.fingerprints(fingerprints).expect("fingerprints always fit");
                builder.canary(&CanaryMessage { until, ..canary }).expect("a canary fits beside them");
                self.push_gossip(&to, builder, out);
            }
        }
    }

    /// Forgets the canaries of members that are gone.
    pub(in crate::node) fn forget_canaries(&mut self, now: Time) {
        let own = self.config.id;
        let roster = &self.roster;
        self.records
            .canaries
            .seen
            .retain(|id, seen| *id == own || roster.get(*id).is_some() || now.since(seen.arrived_at) <= CANARY_KEPT);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::effect::Input;
    use crate::node::tests::{TestNodes, addr};
    use crate::wire::{DatagramKind, Header, cluster_tag};

    fn seen(nodes: &TestNodes, n: u16) -> u64 {
        nodes.node(n).propagation().counts().iter().sum()
    }

    /// Sends a canary from one member to another, as in real traffic.
    fn send(nodes: &mut TestNodes, from: u16, to: u16, canary: CanaryMessage) {
        let header = Header::new(DatagramKind::Gossip, cluster_tag("test"), &nodes.node(from).peer(), 1 << 40);
        let mut datagram = DatagramBuilder::new(&header);
        datagram.canary(&canary).expect("it fits");
        let bytes = datagram.finish();
        nodes.handle_input(addr(to), Input::Datagram { from: addr(from), bytes: &bytes }).expect("it can be read");
    }

    #[test]
    fn the_member_with_the_lowest_id_sends_canaries_and_each_arrives_once() {
        let mut nodes = TestNodes::joined(9);
        for round in 1..=2 {
            for n in 1..=9 {
                nodes.handle_input(addr(n), Input::Canary).expect("it runs");
            }
            nodes.run(Duration::from_secs(2));
            assert_eq!(seen(&nodes, 1), 0, "its own canaries do not count");
            (2..=9).for_each(|n| assert_eq!(seen(&nodes, n), round, "member {n}"));
        }
        let made = |n| nodes.node(n).counters().canaries_sent;
        assert_eq!((made(1), (2..=9).map(made).sum::<u64>()), (2, 0));
    }

    #[test]
    fn a_member_that_is_alone_or_has_left_sends_no_canary() {
        let mut nodes = TestNodes::joined(1);
        nodes.handle_input(addr(1), Input::Canary).expect("it runs");
        assert_eq!(nodes.node(1).counters().canaries_sent, 0);
        nodes.handle_input(addr(1), Input::Leave).expect("it runs");
        assert_eq!(nodes.handle_input(addr(1), Input::Canary), Err(InputError::HasLeft));
    }

    /// A member passes a canary on later than it arrived, and its age must include that time.
    #[test]
    fn a_canary_ages_while_it_waits() {
        let came = Time::ZERO + Duration::from_secs(5);
        let seen = LatestCanary {
            epoch: 1,
            number: 1,
            age: Duration::from_micros(700),
            arrived_at: came,
            is_relayed: true,
            repeats_left: 1,
            due: Vec::new(),
        };
        assert_eq!(seen.canary(NodeId(1), 0, came + Duration::from_millis(3)).age_us, 3_700);
        assert_eq!(seen.canary(NodeId(1), 0, came + Duration::from_secs(1 << 20)).age_us, u32::MAX);
    }

    #[test]
    fn outdated_unknown_and_too_frequent_canaries_are_ignored() {
        let mut nodes = TestNodes::joined(3);
        let epoch = nodes.node(3).peer().epoch();
        let canary = |origin, number| CanaryMessage { origin: NodeId(origin), epoch, number, until: 0, age_us: 9 };
        send(&mut nodes, 3, 2, canary(3, 5));
        assert_eq!(seen(&nodes, 2), 1);
        for (origin, number) in [(3, 5), (3, 4), (77, 1), (2, 9)] {
            send(&mut nodes, 3, 2, canary(origin, number));
        }
        send(&mut nodes, 3, 2, CanaryMessage { epoch: epoch + 1, ..canary(3, 6) });
        assert_eq!((seen(&nodes, 2), nodes.node(2).counters().canaries_limited), (1, 0));
        send(&mut nodes, 3, 2, canary(3, 6));
        assert_eq!((seen(&nodes, 2), nodes.node(2).counters().canaries_limited), (1, 1), "a flood is not passed on");
        nodes.run(CANARY_APART);
        send(&mut nodes, 3, 2, canary(3, 7));
        assert_eq!(seen(&nodes, 2), 2);
    }

    #[test]
    fn canaries_of_a_bounded_number_of_members_are_remembered() {
        let count = CANARIES_MAX as u16 + 3;
        let mut nodes = TestNodes::joined(count);
        for origin in 2..=count {
            let epoch = nodes.node(origin).peer().epoch();
            let canary = CanaryMessage { origin: NodeId(u64::from(origin)), epoch, number: 1, until: 0, age_us: 0 };
            send(&mut nodes, origin, 1, canary);
        }
        assert_eq!(nodes.node(1).records.canaries.seen.len(), CANARIES_MAX);
        assert!(nodes.node(1).counters().canaries_limited > 0);
    }
}
