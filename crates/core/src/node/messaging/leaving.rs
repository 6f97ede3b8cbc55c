//! A member that has published messages leaves only when the reachable members have them. Its last message says that
//! none follows, so their subscribers need no notice.

use std::time::Duration;

use bytes::Bytes;

use crate::effect::Outbox;
use crate::membership::NodeId;
use crate::messaging::limits::SPREAD_WAIT_MAX;
use crate::messaging::log::MessageLog;
use crate::node::Node;
use crate::sorted_map::SortedSet;
use crate::time::Time;
use crate::wire::MessagingSection;

/// The time before the first round of requests for receipts, in which the tree brings the last message.
const FIRST_ROUND_AFTER: Duration = Duration::from_millis(5);
/// The time between two rounds.
const NEXT_ROUND_AFTER: Duration = Duration::from_millis(40);

#[derive(Debug)]
pub(super) struct Departure {
    ends_at: Time,
    /// The members that may lack a message.
    unconfirmed: SortedSet<NodeId>,
    /// The members that this round has yet to ask.
    to_ask: Vec<NodeId>,
    asks_at: Time,
}

impl Departure {
    pub(super) const fn ends_at(&self) -> Time {
        self.ends_at
    }

    pub(super) fn next_request(&self) -> Option<Time> {
        (!self.unconfirmed.is_empty()).then_some(self.asks_at)
    }
}

impl Node {
    /// Leaves the cluster, at once or when the own messages have spread.
    pub(in crate::node) fn begin_leaving(&mut self, now: Time, out: &mut Outbox) {
        if self.has_left || !self.has_published() {
            self.leave(now, out);
        } else if self.messaging.departure.is_none() {
            self.publish_message(now, "".into(), Bytes::new());
            let members = self.roster.successors().map(|(id, _)| id);
            let unconfirmed = members.filter(|id| self.roster.is_reachable(*id)).collect();
            let (ends_at, asks_at) = (now + SPREAD_WAIT_MAX, now + FIRST_ROUND_AFTER);
            self.messaging.departure = Some(Departure { ends_at, unconfirmed, to_ask: Vec::new(), asks_at });
        }
    }

    pub(in crate::node) fn has_published(&self) -> bool {
        self.messaging.logs.get(self.own_sender()).is_some()
    }

    /// Asks the next member of a round. Returns whether one was due.
    pub(super) fn ask_for_receipt(&mut self, now: Time, out: &mut Outbox) -> bool {
        let Some(departure) = self.messaging.departure.as_mut().filter(|one| one.asks_at <= now) else { return false };
        if departure.to_ask.is_empty() {
            departure.unconfirmed.retain(|id| self.roster.is_reachable(*id));
            departure.to_ask.extend(&departure.unconfirmed);
        }
        let Some(member) = departure.to_ask.pop() else { return false };
        if departure.to_ask.is_empty() {
            departure.asks_at = now + NEXT_ROUND_AFTER;
        }
        self.send_section(now, member, &MessagingSection::Leaving, out);
        true
    }

    /// Notes that a member has all own messages up to a number.
    pub(super) fn note_receipt(&mut self, member: NodeId, up_to: u64) {
        let last = self.messaging.logs.get(self.own_sender()).map_or(0, MessageLog::position);
        if let Some(departure) = self.messaging.departure.as_mut()
            && up_to >= last
        {
            departure.unconfirmed.remove(&member);
        }
    }

    pub(super) fn leave_if_spread(&mut self, now: Time, out: &mut Outbox) {
        if self.messaging.departure.take_if(|one| one.unconfirmed.is_empty() || one.ends_at <= now).is_some() {
            self.leave(now, out);
        }
    }
}
