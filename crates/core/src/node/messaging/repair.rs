//! Fetches the messages that the tree has missed. A member tells another one what it has, and gets what it lacks. That
//! one request repairs a gap, the loss of a last message, a pause and a partition.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use rand::RngExt as _;

use super::millis;
use crate::effect::Outbox;
use crate::membership::NodeId;
use crate::messaging::absences::SenderStanding;
use crate::messaging::log::{HeldMessage, MessageLog};
use crate::messaging::repair_timer::{RepairPartner, RepairTimer};
use crate::node::Node;
use crate::time::Time;
use crate::wire::{
    LogPosition, MESSAGES_ROOM, MessagesWanted, MessagingSection, POSITIONS_ROOM, SenderId, SentMessage,
};

/// The most datagrams of one request. Each names about 40 senders, and the next request goes on with the further ones.
const REQUEST_DATAGRAMS_MAX: usize = 4;
/// The most datagrams with which a member answers one datagram.
const SERVED_DATAGRAMS_MAX: usize = 16;
/// The most senders that a member asks at once for their own messages.
const SENDERS_ASKED_MAX: usize = 4;
/// A sender is asked if others have not filled a gap within this time. If all members asked at once, a lost datagram
/// near the root of the tree would bring it hundreds of requests.
const SENDER_ASKED_AFTER: Duration = Duration::from_millis(60);
/// A member does not serve a message that it got less than this long ago, unless it fills a gap. The tree is probably
/// bringing it.
const ON_ITS_WAY_FOR: Duration = Duration::from_millis(20);

#[derive(Default, Debug)]
pub(super) struct Repairs {
    pub(super) timer: RepairTimer,
    /// The first sender of the next request; `None` for the first of all.
    next_sender: Option<SenderId>,
}

/// The messages of one datagram, each with its age.
type Parcel = Vec<(u32, Arc<SentMessage>)>;

impl Node {
    pub(super) fn request_missed_messages(&mut self, now: Time, out: &mut Outbox) {
        let has_gap = !self.messaging.logs.with_gaps().is_empty();
        let Some(partner) = self.messaging.repairs.timer.take_due(now, has_gap) else { return };
        if let Some(partner) = self.repair_partner(partner) {
            for _ in 0..REQUEST_DATAGRAMS_MAX {
                let wanted = self.next_request(now);
                self.send_section(now, partner, &MessagingSection::Wanted(wanted), out);
                if self.messaging.repairs.next_sender.is_none() {
                    break;
                }
            }
        }
        self.ask_senders_with_gaps(now, out);
        if self.messaging.logs.is_empty() {
            self.messaging.repairs.timer.stop();
        }
    }

    /// Asks a member for its own messages.
    pub(super) fn ask_sender(&mut self, now: Time, sender: SenderId, out: &mut Outbox) {
        let positions = self.messaging.logs.get(sender).map(|log| log.describe(sender)).into_iter().collect();
        let wanted =
            MessagesWanted { first: sender, last: sender, uptime_ms: millis(self.clock.uptime(now)), positions };
        self.send_section(now, sender.id, &MessagingSection::Wanted(wanted), out);
    }

    pub(super) fn on_messages_wanted(&mut self, now: Time, from: NodeId, wanted: &MessagesWanted, out: &mut Outbox) {
        if wanted.positions.iter().any(|theirs| self.has_less_than(theirs)) {
            self.messaging.repairs.timer.note_ahead(now, from);
        }
        if let Some(theirs) = wanted.position_of(self.own_sender()) {
            self.note_receipt(from, theirs.complete_up_to());
            let dropped = self.messaging.logs.get(theirs.sender).map_or(0, MessageLog::unavailable_up_to);
            if theirs.complete_up_to() < dropped {
                self.send_section(now, from, &MessagingSection::Dropped(dropped), out);
            }
        }
        if !self.messaging.pace.may_send(now) {
            return;
        }
        for messages in self.parcels_for(now, wanted) {
            self.send_section(now, from, &MessagingSection::Messages { until: 0, messages }, out);
        }
    }

    pub(super) fn on_messages_dropped(&mut self, now: Time, sender: SenderId, up_to: u64) {
        if let Some(log) = self.messaging.logs.get_mut(sender) {
            log.note_dropped(up_to);
            self.advance_log(now, sender);
        }
    }

    fn has_less_than(&self, theirs: &LogPosition) -> bool {
        let own = self.messaging.logs.get(theirs.sender).map(MessageLog::position);
        own.unwrap_or_else(|| self.messaging.strangers.highest_of(theirs.sender)) < theirs.complete_up_to()
    }

    fn repair_partner(&mut self, partner: RepairPartner) -> Option<NodeId> {
        let reachable = self.roster.reachable_len();
        match partner {
            RepairPartner::Known(id) => Some(id),
            RepairPartner::Successor => {
                let mut successors = self.roster.successors().map(|(id, _)| id);
                successors.find(|id| self.roster.is_reachable(*id))
            }
            RepairPartner::Random if reachable == 0 => None,
            RepairPartner::Random => self.roster.nth_reachable(self.rng.random_range(0..reachable)),
        }
    }

    /// Describes the logs of as many further senders as fit one datagram.
    fn next_request(&mut self, now: Time) -> MessagesWanted {
        let first = self.messaging.repairs.next_sender.take().unwrap_or(SenderId::FIRST);
        let mut logs = self.messaging.logs.range(first..).map(|(sender, log)| log.describe(sender)).peekable();
        let mut strangers = self.messaging.strangers.positions_from(first).peekable();
        let in_order = std::iter::from_fn(|| match (logs.peek(), strangers.peek()) {
            (Some(log), Some(stranger)) if stranger.sender < log.sender => strangers.next(),
            (Some(_), _) => logs.next(),
            (None, _) => strangers.next(),
        });
        let mut positions = Vec::new();
        let mut last = SenderId::LAST;
        let mut bytes = 0;
        for position in in_order {
            bytes += position.wire_bytes();
            let is_full = bytes > POSITIONS_ROOM;
            if let Some(LogPosition { sender, .. }) = positions.last()
                && is_full
            {
                // The next datagram begins with this sender again, so that no sender lies between the two.
                last = *sender;
                self.messaging.repairs.next_sender = Some(last);
                break;
            }
            positions.push(position);
        }
        MessagesWanted { first, last, uptime_ms: millis(self.clock.uptime(now)), positions }
    }

    fn ask_senders_with_gaps(&mut self, now: Time, out: &mut Outbox) {
        let with_gaps = self.messaging.logs.with_gaps().iter().copied();
        let waits_since = |sender| self.messaging.logs.get(sender).and_then(MessageLog::waits_since);
        let overdue = with_gaps.filter(|one| waits_since(*one).is_some_and(|since| now >= since + SENDER_ASKED_AFTER));
        let can_answer = |one: &SenderId| self.roster.is_reachable(one.id) && self.nonce_of(one.id) == Some(one.nonce);
        let senders: Vec<_> = overdue.filter(can_answer).collect();
        let first = if senders.len() > SENDERS_ASKED_MAX { self.rng.random_range(0..senders.len()) } else { 0 };
        for sender in senders[first..].iter().chain(&senders[..first]).take(SENDERS_ASKED_MAX) {
            self.ask_sender(now, *sender, out);
        }
    }

    fn parcels_for(&self, now: Time, wanted: &MessagesWanted) -> Vec<Parcel> {
        let logs = self.messaging.logs.range(wanted.first..=wanted.last);
        let mut parcels = Vec::<Parcel>::new();
        let mut room = 0;
        let mut lacking: VecDeque<_> = logs
            .map(|(sender, log)| self.lacking(now, sender, log, wanted).peekable())
            .filter_map(|mut messages| messages.peek().is_some().then_some(messages))
            .collect();
        // The senders take turns, so that none fills the reply. There may be more than fit, so the first one changes.
        lacking.rotate_left(wanted.uptime_ms as usize % lacking.len().max(1));
        while let Some(mut messages) = lacking.pop_front() {
            let Some(held) = messages.next() else { continue };
            lacking.push_back(messages);
            if held.sent.wire_bytes() > room {
                if parcels.len() == SERVED_DATAGRAMS_MAX {
                    break;
                }
                parcels.push(Vec::new());
                room = MESSAGES_ROOM;
            }
            room -= held.sent.wire_bytes();
            parcels.last_mut().expect("one was added").push((millis(held.age(now)), Arc::clone(&held.sent)));
        }
        parcels
    }

    /// The messages of one log that a request asks for.
    fn lacking<'l>(
        &self,
        now: Time,
        sender: SenderId,
        log: &'l MessageLog,
        wanted: &'l MessagesWanted,
    ) -> impl Iterator<Item = &'l HeldMessage> + use<'l> {
        let theirs = wanted.position_of(sender);
        let uptime = Duration::from_millis(wanted.uptime_ms.into());
        let gaps = theirs.into_iter().flat_map(|theirs| &theirs.gaps);
        let in_gaps = gaps.flat_map(move |(first, last)| log.serve(*first, *last, uptime, now));
        let highest = theirs.map_or(0, |theirs| theirs.highest);
        let is_mentioned = theirs.is_some() || self.is_worth_mentioning(now, sender, log);
        let later = (is_mentioned && highest < log.highest()).then(|| log.serve(highest + 1, u64::MAX, uptime, now));
        in_gaps.chain(later.into_iter().flatten().take_while(move |held| held.age(now) >= ON_ITS_WAY_FOR))
    }

    /// Members forget a sender that has ended long ago, and must not teach it to each other again.
    fn is_worth_mentioning(&self, now: Time, sender: SenderId, log: &MessageLog) -> bool {
        log.newest().is_some_and(|newest| newest.age(now) <= self.messaging.retention.delivered_for())
            || matches!(self.standing_of(sender), SenderStanding::Reachable | SenderStanding::Unreachable)
    }
}
