//! Connects values, messages and queries to the other members.
//!
//! - `values`: the records with values, and the view of them
//! - `messages`: publishing, passing on and delivering; `repair`: fetching what was missed
//! - `senders`: whose messages are taken; `notices`: senders that are lost or out of reach
//! - `leaving`: waiting until the own messages have spread
//! - `queries`: asking and answering; `pace`: the limits that keep all this from crowding out other traffic

mod leaving;
mod messages;
mod notices;
mod pace;
mod queries;
mod repair;
mod senders;
#[cfg(test)]
mod tests;
mod values;

use std::sync::Arc;
use std::time::Duration;

use super::Node;
use crate::effect::{InputError, Outbox};
use crate::membership::{NodeId, Peer};
use crate::messaging::absences::SenderAbsences;
use crate::messaging::limits::{AWAITED_ANSWERS_MAX, MessageRetention};
use crate::messaging::log::LogMoment;
use crate::messaging::logs::MessageLogs;
use crate::messaging::{MessageSender, MessagingError, MessagingEvent, MessagingInput};
use crate::time::Time;
use crate::wire::{MessagingSection, SenderId};

/// The state of values, messages and queries.
#[derive(Debug)]
pub(super) struct Messaging {
    retention: MessageRetention,
    values: values::Values,
    logs: MessageLogs,
    spreading: messages::Spreading,
    repairs: repair::Repairs,
    absences: SenderAbsences,
    reach: notices::Reach,
    strangers: senders::Strangers,
    departure: Option<leaving::Departure>,
    queries: queries::Queries,
    pace: pace::MessagingPace,
    tidied_at: Time,
    /// The events of the present input.
    events: Vec<MessagingEvent>,
}

impl Messaging {
    pub(super) fn new(now: Time) -> Self {
        Self {
            retention: MessageRetention::USUAL,
            values: values::Values::new(now),
            logs: MessageLogs::default(),
            spreading: messages::Spreading::new(now),
            repairs: repair::Repairs::default(),
            absences: SenderAbsences::default(),
            reach: notices::Reach::default(),
            strangers: senders::Strangers::default(),
            departure: None,
            queries: queries::Queries::new(now),
            pace: pace::MessagingPace::new(now),
            tidied_at: now,
            events: Vec::new(),
        }
    }

    pub(super) fn flush_events(&mut self, into: &mut Vec<MessagingEvent>) {
        into.append(&mut self.events);
    }

    /// When there is work next. The time may be in the past.
    pub(super) fn next_wake(&self) -> Option<Time> {
        let leaving = self.departure.as_ref();
        let sends = [
            self.queries.asked.next_request(),
            self.spreading.has_due().then_some(Time::ZERO),
            leaving.and_then(leaving::Departure::next_request),
        ];
        let next_send = sends.into_iter().flatten().min().map(|at| at.max(self.pace.resumes_at()));
        let ends = [self.queries.asked.next_deadline(), leaving.map(leaving::Departure::ends_at)];
        ends.into_iter().chain([next_send, self.repairs.timer.next_wake(), self.values.next_wake()]).flatten().min()
    }
}

impl Node {
    /// Checks whether the node takes an input now.
    ///
    /// # Errors
    /// Why it does not.
    pub fn check_messaging(&self, now: Time, input: &MessagingInput) -> Result<(), MessagingError> {
        input.check()?;
        if self.has_left || (self.messaging.departure.is_some() && !matches!(input, MessagingInput::Reply(..))) {
            return Err(MessagingError::Leaving);
        }
        match input {
            MessagingInput::SetValue(key, data) => self.check_value_change(now, key, Some(data)),
            MessagingInput::RemoveValue(key) => self.check_value_change(now, key, None),
            MessagingInput::Publish(topic, _) => {
                self.check_own_topic(topic).map_err(MessagingError::Forbidden)?;
                self.messaging.spreading.check_rate(now)
            }
            MessagingInput::Query(query) => {
                self.check_own_topic(&query.topic).map_err(MessagingError::Forbidden)?;
                match self.messaging.queries.asked.awaited_len() + query.members.len() {
                    ..=AWAITED_ANSWERS_MAX => self.messaging.queries.check_rate(now),
                    awaited => Err(MessagingError::TooManyAwaited(awaited)),
                }
            }
            MessagingInput::Reply(..) => Ok(()),
        }
    }

    /// The size of the messages that this member keeps, in bytes.
    pub const fn kept_message_bytes(&self) -> usize {
        self.messaging.logs.bytes()
    }

    /// For the simulator, which crosses the bounds in short runs.
    pub const fn set_message_retention(&mut self, retention: MessageRetention) {
        self.messaging.retention = retention;
    }

    pub(super) fn on_messaging_input(
        &mut self,
        now: Time,
        input: MessagingInput,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if self.check_messaging(now, &input).is_err() {
            return Err(InputError::NotAccepted("a value, a message or a query beyond its limits"));
        }
        match input {
            MessagingInput::SetValue(key, data) => return self.change_value(now, &key, Some(&data), out),
            MessagingInput::RemoveValue(key) => return self.change_value(now, &key, None, out),
            MessagingInput::Publish(topic, data) => {
                let is_first = !self.has_published();
                self.publish_message(now, topic, data);
                if is_first {
                    self.publish_self(now, false, out);
                    self.flush(now, out);
                }
            }
            MessagingInput::Query(query) => return self.begin_query(now, query),
            MessagingInput::Reply(id, reply) => self.reply_to_query(now, id, reply, out),
        }
        Ok(())
    }

    pub(super) fn on_messaging_section(&mut self, now: Time, from: &Peer, section: MessagingSection, out: &mut Outbox) {
        if self.may_have_waited_long(now) || !self.messaging.pace.take_arrival(now) {
            self.counters.messaging_datagrams_limited += 1;
            return;
        }
        self.handle_messaging_section(now, from, section, out);
    }

    fn handle_messaging_section(&mut self, now: Time, from: &Peer, section: MessagingSection, out: &mut Outbox) {
        match section {
            MessagingSection::Messages { until, messages } => self.on_messages(now, from.id, until, messages),
            MessagingSection::Wanted(wanted) => self.on_messages_wanted(now, from.id, &wanted, out),
            MessagingSection::Dropped(up_to) => self.on_messages_dropped(now, SenderId::of(from), up_to),
            MessagingSection::Leaving => self.ask_sender(now, SenderId::of(from), out),
            MessagingSection::AddressedQuery { start, .. } if start != self.peer().nonce => {}
            MessagingSection::AddressedQuery { number, timeout_ms, topic, data, .. } => {
                let query =
                    queries::ArrivedQuery { number, timeout: Duration::from_millis(timeout_ms.into()), topic, data };
                self.on_query(now, from, query, out);
            }
            MessagingSection::Reserved => {}
            MessagingSection::Working(number) => self.messaging.queries.asked.note_working(now, number, from.id),
            MessagingSection::Reply(part) => self.on_reply_part(now, SenderId::of(from), part),
            MessagingSection::PartWanted { number, index } => self.on_part_wanted(now, from, number, index, out),
        }
    }

    /// Ends what has timed out, and sends the requests that are due.
    pub(super) fn wake_messaging(&mut self, now: Time, out: &mut Outbox) {
        self.end_timed_out_queries(now);
        self.request_missed_messages(now, out);
        self.review_senders_if_due(now);
    }

    /// Sends what waits, as far as the pace allows. It comes after all other datagrams of the input.
    pub(super) fn send_messaging(&mut self, now: Time, out: &mut Outbox) {
        // They take turns, so that neither a burst of messages nor a query to many members holds up the other.
        while self.messaging.pace.may_send(now)
            && (self.send_query_request(now, out) | self.spread_messages(now, out) | self.ask_for_receipt(now, out))
        {
        }
        self.leave_if_spread(now, out);
    }

    pub(super) fn keep_messaging_tidy(&mut self, now: Time) {
        self.messaging.tidied_at = now;
        self.messaging.queries.questions.remove_old(now);
        self.expire_messages(now);
        self.review_strangers(now);
        self.review_senders(now);
    }

    /// Whether this member has just stood still for so long that the ages in its waiting datagrams are far too low.
    fn may_have_waited_long(&self, now: Time) -> bool {
        now.since(self.messaging.tidied_at) > self.messaging.retention.delivered_for() / 2
    }

    fn log_moment(&self, now: Time) -> LogMoment {
        LogMoment { now, uptime: self.clock.uptime(now), retention: self.messaging.retention }
    }

    const fn own_sender(&self) -> SenderId {
        SenderId::of(&self.peer())
    }

    fn name_of(&self, id: NodeId) -> Option<Arc<str>> {
        if id == self.config.id {
            return Some(Arc::clone(&self.config.name));
        }
        Some(Arc::clone(&self.roster.get(id)?.reported_record()?.name))
    }

    fn describe_sender(&self, sender: SenderId, name: Option<Arc<str>>) -> Arc<MessageSender> {
        let name = name.or_else(|| self.name_of(sender.id)).unwrap_or_else(|| sender.id.to_string().into());
        Arc::new(MessageSender { id: sender.id, start: sender.nonce, name, identity: self.proven_identity(sender.id) })
    }

    /// Sends a section in a datagram of its own. It has no fingerprints, so it causes no comparison of records.
    fn send_section(&mut self, now: Time, to: NodeId, section: &MessagingSection, out: &mut Outbox) {
        let Some(to) = self.roster.get(to).map(|entry| *entry.peer) else { return };
        let mut builder = self.begin_datagram_to(&to);
        if builder.messaging(section).is_err() {
            self.counters.bugs += 1;
            return;
        }
        self.messaging.pace.count_sent(now);
        self.counters.messaging_datagrams_sent += 1;
        self.push_gossip(&to, builder, out);
    }
}

fn millis(span: Duration) -> u32 {
    u32::try_from(span.as_millis()).unwrap_or(u32::MAX)
}
