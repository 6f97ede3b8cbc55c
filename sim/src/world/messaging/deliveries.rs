//! The model of messages: each subscriber gets each sender's messages once and in order, or a notice in their place.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use tidings_core::effect::Event;
use tidings_core::membership::{NodeId, Peer};
use tidings_core::messaging::limits::MessageRetention;
use tidings_core::messaging::{Message, Missed};
use tidings_core::node::Node;
use tidings_core::time::Time;

use super::MessagingFigures;

/// A subscriber may skip a message that was published this soon after its start. Ages have whole milliseconds.
const START_MARGIN: Duration = Duration::from_millis(5);

/// The id and the nonce of one start of a sender.
type SenderStart = (NodeId, u64);

#[derive(Default, Debug)]
pub(super) struct DeliveryModel {
    /// The messages of each sender, in order, each with its time.
    published: BTreeMap<SenderStart, Vec<(Time, Bytes)>>,
    /// By the nonce of their start.
    subscribers: BTreeMap<u64, ModelSubscriber>,
}

#[derive(Debug)]
struct ModelSubscriber {
    began: Time,
    /// The nonces of the starts that were ever in its view as publishers.
    listed: BTreeSet<u64>,
    positions: BTreeMap<SenderStart, ModelPosition>,
}

#[derive(Clone, Copy, Default, Debug)]
struct ModelPosition {
    /// The number of the last message.
    last: usize,
    /// Whether a notice has come since then.
    is_warned: bool,
}

impl DeliveryModel {
    /// Notes the events of a process. The first call for it tells when it began.
    pub(super) fn note_members(&mut self, now: Time, node: &Node, events: &[Event]) {
        let new = || ModelSubscriber { began: now, listed: BTreeSet::new(), positions: BTreeMap::new() };
        let subscriber = self.subscribers.entry(node.peer().nonce).or_insert_with(new);
        for event in events {
            if let Event::MemberUp(member) | Event::MemberChanged(member) = event
                && node.may_publish(member.peer.id)
            {
                subscriber.listed.insert(member.peer.nonce);
            }
        }
    }

    /// A sender gets its own message first, which tells the model what it has published.
    pub(super) fn note_message(
        &mut self,
        now: Time,
        me: &Peer,
        message: &Message,
        figures: &mut MessagingFigures,
    ) -> Result<(), String> {
        let sender = (message.sender.id, message.sender.start);
        let number = message.number as usize;
        let name = &message.sender.name;
        let is_own = sender == (me.id, me.nonce);
        let published = self.published.entry(sender).or_default();
        published.extend(is_own.then(|| (now, message.data.clone())));
        let Some((at, _)) = published.get(number - 1).filter(|(_, data)| *data == message.data) else {
            return Err(format!("{name} has not published this message {number}"));
        };
        let subscriber = self.subscribers.get_mut(&me.nonce).expect("its events came first");
        let before = std::mem::replace(
            subscriber.positions.entry(sender).or_default(),
            ModelPosition { last: number, is_warned: false },
        );
        if number <= before.last {
            return Err(format!("message {number} of {name} comes after message {}", before.last));
        }
        let skipped = subscriber.owed(&published[before.last..number - 1]);
        if skipped > 0 && !before.is_warned {
            return Err(format!("{skipped} messages of {name} before number {number} are missing without a notice"));
        }
        figures.messages_lost += skipped as u64;
        figures.arrivals.extend((!is_own).then(|| now.since(*at)));
        Ok(())
    }

    pub(super) fn note_notice(&mut self, nonce: u64, missed: &Missed) -> Result<(), String> {
        // An isolation excuses no missing message: the notice about its sender must come too.
        let Some(sender) = &missed.sender else { return Ok(()) };
        if !self.published.contains_key(&(sender.id, sender.start)) {
            return Err(format!("it gets a needless notice: {} has never published", sender.name));
        }
        let subscriber = self.subscribers.get_mut(&nonce).expect("its events came first");
        subscriber.positions.entry((sender.id, sender.start)).or_default().is_warned = true;
        Ok(())
    }

    pub(super) fn knows_publisher(&self, subscriber: u64, publisher: u64) -> bool {
        self.subscribers.get(&subscriber).is_some_and(|one| one.listed.contains(&publisher))
    }

    /// Checks that a subscriber knows each running publisher as one, and has its last message if that is from `since`.
    pub(super) fn check_caught_up(&self, nonce: u64, running: &[u64], since: Time) -> Result<(), String> {
        let subscriber = &self.subscribers[&nonce];
        for (sender, published) in self.published.iter().filter(|((_, start), _)| running.contains(start)) {
            let last = subscriber.positions.get(sender).map_or(0, |position| position.last);
            if sender.1 != nonce && !subscriber.listed.contains(&sender.1) {
                return Err(format!("it does not know that {} publishes", sender.0));
            }
            if subscriber.owed(&published[last..]) > 0 && published.last().is_some_and(|(at, _)| *at >= since) {
                return Err(format!("its repair of the messages of {} stands still after number {last}", sender.0));
            }
        }
        Ok(())
    }

    /// Checks the last messages of each sender at one subscriber. `running` has the nonces of all subscribers that run.
    pub(super) fn check_end(
        &self,
        now: Time,
        nonce: u64,
        running: &[u64],
        retention: MessageRetention,
    ) -> Result<(), String> {
        let subscriber = &self.subscribers[&nonce];
        for (sender, published) in &self.published {
            let position = |one: &ModelSubscriber| one.positions.get(sender).copied().unwrap_or_default();
            let ModelPosition { last, is_warned } = position(subscriber);
            // A member can learn of a sender whose announcement it lacks only from one that has its messages.
            let known_up_to = match subscriber.listed.contains(&sender.1) {
                true => published.len(),
                false => running.iter().map(|other| position(&self.subscribers[other]).last).max().unwrap_or(0),
            };
            let missing = &published[last..known_up_to.max(last)];
            let is_recent = missing.last().is_some_and(|(at, _)| now.since(*at) < retention.kept_for * 10);
            // The last message of a running sender is always kept.
            let is_excused = match running.contains(&sender.1) {
                true => is_warned && !is_recent,
                false => is_warned || !(is_recent || subscriber.listed.contains(&sender.1)),
            };
            if subscriber.owed(missing) > 0 && !is_excused {
                return Err(format!("the messages of {} after number {last} are missing without a notice", sender.0));
            }
        }
        Ok(())
    }
}

impl ModelSubscriber {
    /// How many of these messages were published after the subscriber's start.
    fn owed(&self, messages: &[(Time, Bytes)]) -> usize {
        messages.iter().filter(|(at, _)| *at > self.began + START_MARGIN).count()
    }
}
