//! Connects SWIM with the rest of the node: sends its messages, and lets the detector confirm its doubts.

use crate::detector::DetectorMechanism;
use crate::effect::Outbox;
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::swim::{OwnCondition, PERIOD, SwimActions};
use crate::time::Time;
use crate::wire::SwimMessage;

impl Node {
    /// The other members with which this one runs SWIM.
    pub fn swim_group(&self) -> impl Iterator<Item = NodeId> {
        self.members.swim.group().map(|member| member.id)
    }

    pub(in crate::node) fn tick_swim(&mut self, now: Time, out: &mut Outbox) {
        if self.uses(DetectorMechanism::Swim) {
            let own = self.own_condition();
            let actions = self.members.swim.tick(now, &self.own.peer.me(), &self.roster, own);
            self.run_swim_actions(now, actions, out);
        }
    }

    pub(in crate::node) fn on_swim_message(&mut self, now: Time, from: &Peer, message: SwimMessage, out: &mut Outbox) {
        self.counters.swim_messages_received += 1;
        let own = self.own_condition();
        let relayed_from = message.relayed_from();
        let Some(actions) = self.members.swim.receive(now, from, message, &self.roster, own) else {
            self.counters.swim_messages_dropped += 1;
            return;
        };
        self.run_swim_actions(now, actions, out);
        if let Some(id) = relayed_from {
            self.detector.doubt_link(now, id, &self.roster);
        }
    }

    fn own_condition(&self) -> OwnCondition {
        let has_stalled = self.clock.now().since(self.detector.links().last_stall()) < PERIOD;
        OwnCondition {
            has_slow_links: self.detector.has_slow_links(),
            has_stalled,
            is_overloaded: self.is_overloaded(),
        }
    }

    fn run_swim_actions(&mut self, now: Time, actions: SwimActions, out: &mut Outbox) {
        for (id, message) in actions.messages {
            let Some(to) = self.roster.get(id).map(|entry| *entry.peer) else { continue };
            let mut builder = self.begin_datagram_to(&to);
            builder.swim(&message).expect("a message of foca fits a datagram");
            self.push_gossip(&to, builder, out);
        }
        for id in actions.to_confirm {
            self.counters.swim_confirmations += 1;
            self.detector.probe_now(now, id, &self.roster);
        }
    }
}
