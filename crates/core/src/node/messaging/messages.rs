//! Publishes messages, passes them on along the gossip tree, and gives them to the program in order.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::millis;
use crate::effect::Outbox;
use crate::membership::NodeId;
use crate::messaging::absences::SenderStanding;
use crate::messaging::limits::MESSAGES_PER_SECOND;
use crate::messaging::log::{HeldMessage, LogStep, MessageLog};
use crate::messaging::{Message, MessagingError, MessagingEvent, Missed, MissedReason, TopicRights};
use crate::node::Node;
use crate::rate_limit::TokenBucket;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{MESSAGES_ROOM, MessagingSection, SenderId, SentMessage};

/// Limit on the messages that wait to be passed on. Members fetch those beyond it.
const DUE_MAX: usize = 4_096;

/// Messages, each after its age in milliseconds.
type AgedMessages = Vec<(u32, Arc<SentMessage>)>;

/// The messages that this member has yet to pass on.
#[derive(Debug)]
pub(super) struct Spreading {
    rate: TokenBucket,
    /// Each message with the end of the part of the ring that gets it.
    due: VecDeque<(u64, HeldMessage)>,
    /// The senders with a message that the policy forbade, each with the hash of the rules at that time.
    forbidden: SortedMap<SenderId, u64>,
}

impl Spreading {
    pub(super) fn new(now: Time) -> Self {
        let rate = TokenBucket::new(MESSAGES_PER_SECOND, MESSAGES_PER_SECOND, now);
        Self { rate, due: VecDeque::new(), forbidden: SortedMap::new() }
    }

    pub(super) fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub(super) fn check_rate(&self, now: Time) -> Result<(), MessagingError> {
        let too_fast = MessagingError::TooFast { what: "messages", per_second: MESSAGES_PER_SECOND };
        if self.rate.has_token(now) { Ok(()) } else { Err(too_fast) }
    }

    /// Takes the next messages that go to the same part of the ring, and fit one datagram.
    fn take_parcel(&mut self, now: Time) -> Option<(u64, AgedMessages)> {
        let &(until, _) = self.due.front()?;
        let mut bytes = 0;
        let fitting = self.due.iter().take_while(|(end, held)| {
            bytes += held.sent.wire_bytes();
            *end == until && bytes <= MESSAGES_ROOM
        });
        let count = fitting.count();
        Some((until, self.due.drain(..count).map(|(_, held)| (millis(held.age(now)), held.sent)).collect()))
    }
}

impl Node {
    /// Publishes the next message of this member. Without a topic, it is the last one.
    pub(super) fn publish_message(&mut self, now: Time, topic: Arc<str>, data: Bytes) {
        let sender = self.own_sender();
        if self.messaging.logs.get(sender).is_none() {
            let log = MessageLog::new(self.describe_sender(sender, None), self.signer_of(sender), now);
            self.messaging.logs.begin(sender, log);
        }
        let previous = self.messaging.logs.get(sender).and_then(MessageLog::newest);
        let (number, after_previous_ms) = previous.map_or((1, 0), |held| (held.sent.number + 1, millis(held.age(now))));
        let mut sent = SentMessage { sender, number, after_previous_ms, topic, data, signature: None };
        sent.signature = self.sign_message(&sent);
        self.counters.messages_published += u64::from(!sent.is_end());
        self.messaging.spreading.rate.take(now);
        let held = HeldMessage { sent: Arc::new(sent), stored_at: now, age_then: Duration::ZERO };
        self.store_message(now, held, self.roster.position());
    }

    pub(super) fn on_messages(&mut self, now: Time, from: NodeId, until: u64, messages: AgedMessages) {
        for (age_ms, sent) in messages {
            let (sender, number) = (sent.sender, sent.number);
            let log = self.messaging.logs.get(sender);
            if sender == self.own_sender() || log.is_some_and(|log| !log.is_new(number)) {
                self.counters.messages_repeated += 1;
                continue;
            }
            let shows_gap = number > log.map_or(0, MessageLog::highest) + 1;
            if !self.messaging.pace.take_message(now) {
                self.counters.messages_limited += 1;
                continue;
            }
            let held = HeldMessage { sent, stored_at: now, age_then: Duration::from_millis(age_ms.into()) };
            if !self.admit_message(now, from, &held) {
                continue;
            }
            let is_fetched = until == 0;
            self.counters.messages_fetched += u64::from(is_fetched);
            if self.store_message(now, held, until) && (is_fetched || shows_gap) {
                self.messaging.repairs.timer.note_source(now, from);
            }
        }
    }

    /// Passes some messages on. Returns whether any waited.
    pub(super) fn spread_messages(&mut self, now: Time, out: &mut Outbox) -> bool {
        let Some((until, messages)) = self.messaging.spreading.take_parcel(now) else { return false };
        for (child, until) in self.roster.gossip_children(until) {
            self.send_section(now, child, &MessagingSection::Messages { until, messages: messages.clone() }, out);
        }
        true
    }

    /// Drops old messages, and gives up the gaps whose messages no member keeps any more.
    pub(super) fn expire_messages(&mut self, now: Time) {
        for sender in self.messaging.logs.with_gaps().clone() {
            self.advance_log(now, sender);
        }
        let at = self.log_moment(now);
        let me = self.own_sender();
        self.messaging.logs.drop_old_messages(at);
        let is_present = |sender: SenderId| {
            self.roster.get(sender.id).is_some_and(|entry| entry.peer.nonce == sender.nonce && entry.state.is_present())
        };
        self.messaging.logs.forget_ended(at, |sender| sender == me || is_present(sender));
        for sender in self.messaging.spreading.forbidden.keys().copied().collect::<Vec<_>>() {
            self.report_earlier_policy_of(sender);
        }
        self.messaging.spreading.forbidden.retain(|sender, _| self.messaging.logs.get(*sender).is_some());
    }

    /// Gives the program all that follows in the log of a sender.
    pub(super) fn advance_log(&mut self, now: Time, sender: SenderId) {
        let at = self.log_moment(now);
        let is_own = sender == self.own_sender();
        let steps = self.messaging.logs.advance(sender, is_own, at);
        if steps.is_empty() {
            return;
        }
        let Some(log) = self.messaging.logs.get(sender) else { return };
        let newest_age = log.newest().map_or(Duration::ZERO, |held| held.age(now));
        let described = Arc::clone(&log.sender);
        let signer = log.signer.clone();
        let rights = self.topic_rights(signer.as_ref().map(|signer| &signer.certified));
        self.report_earlier_policy_of(sender);
        for step in steps {
            match step {
                LogStep::Keep(_) => continue,
                LogStep::Deliver(held) if !is_own && !rights.allows(&held.sent.topic) => {
                    self.note_forbidden_topic(sender.id, "a message", &held.sent.topic);
                    let hash = self.hash_of_rules();
                    self.messaging.spreading.forbidden.entry(sender).or_insert(hash);
                }
                LogStep::Deliver(held) if held.age(now) <= at.retention.delivered_for() => {
                    let SentMessage { number, topic, data, .. } = SentMessage::clone(&held.sent);
                    self.counters.messages_delivered += 1;
                    let message = Message { sender: Arc::clone(&described), number, topic, data };
                    self.messaging.events.push(MessagingEvent::Message(message));
                }
                LogStep::Deliver(_) | LogStep::Lose => self.report_missed(sender, MissedReason::Expired),
            }
            if self.standing_of(sender) != SenderStanding::Reachable {
                self.messaging.absences.renew(now, sender, newest_age);
            }
        }
    }

    /// Tells the subscribers of a sender's topics that they may have missed some of its messages.
    pub(super) fn report_missed(&mut self, sender: SenderId, reason: MissedReason) {
        self.counters.message_gaps += 1;
        let (missed, rights) = self.notice(sender, None, reason);
        self.messaging.events.push(MessagingEvent::Missed(missed, rights));
    }

    /// A notice about a sender, with the topics that it concerns.
    pub(super) fn notice(
        &self,
        sender: SenderId,
        name: Option<Arc<str>>,
        reason: MissedReason,
    ) -> (Missed, TopicRights) {
        let log = self.messaging.logs.get(sender);
        let described = log.map_or_else(|| self.describe_sender(sender, name), |log| Arc::clone(&log.sender));
        let certified = log.and_then(|log| log.signer.as_ref()).map(|signer| &signer.certified);
        let rights = self.topic_rights(certified.or_else(|| self.certificate_of(sender.id)));
        (Missed { sender: Some(described), reason }, rights)
    }

    /// Returns whether there was room for it. Only then has the repair made progress.
    fn store_message(&mut self, now: Time, held: HeldMessage, until: u64) -> bool {
        let SentMessage { sender, number, .. } = *held.sent;
        match self.messaging.spreading.due.len() {
            _ if until == 0 => {}
            ..DUE_MAX => self.messaging.spreading.due.push_back((until, held.clone())),
            _ => self.counters.messages_limited += 1,
        }
        self.messaging.logs.insert(held);
        self.advance_log(now, sender);
        let is_stored = self.messaging.logs.get(sender).is_some_and(|log| !log.is_new(number));
        if is_stored {
            self.messaging.repairs.timer.note_news(now);
        }
        is_stored
    }

    /// A sender may have got a new policy before this member, and its first messages under it were dropped here.
    fn report_earlier_policy_of(&mut self, sender: SenderId) {
        if self.messaging.spreading.forbidden.get(&sender).is_some_and(|hash| *hash != self.hash_of_rules()) {
            self.messaging.spreading.forbidden.remove(&sender);
            self.report_missed(sender, MissedReason::PolicyChanged);
        }
    }
}
