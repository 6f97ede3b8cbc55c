//! The messages of one start of one sender: those that were delivered and are kept, and those that wait for an earlier
//! one.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use super::MessageSender;
use super::limits::{MESSAGE_OVERHEAD_BYTES, MessageRetention};
use crate::identity::{Certified, PublicKeys};
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{GAPS_NAMED_MAX, LogPosition, SenderId, SentMessage};

/// A message, and how old it is. Members have no common clock, so each adds the time for which it has held a message.
#[derive(Clone, Debug)]
pub(crate) struct HeldMessage {
    pub(crate) sent: Arc<SentMessage>,
    pub(crate) stored_at: Time,
    pub(crate) age_then: Duration,
}

/// The keys with which one start of a member signs. Its credential is replaced when it restarts, and this copy is not.
#[derive(Clone, Debug)]
pub(crate) struct MessageSigner {
    pub(crate) keys: PublicKeys,
    pub(crate) certified: Certified,
}

/// What follows next from a log.
#[derive(Debug)]
pub(crate) enum LogStep {
    /// This message is kept from now on, and the program gets it.
    Deliver(HeldMessage),
    /// This message is kept from now on, but it is from before this member's start, or is the sender's end.
    Keep(HeldMessage),
    /// Messages are lost.
    Lose,
}

/// The present moment, and what tells an old message from a recent one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogMoment {
    pub(crate) now: Time,
    pub(crate) uptime: Duration,
    pub(crate) retention: MessageRetention,
}

#[derive(Debug)]
pub(crate) struct MessageLog {
    pub(crate) sender: Arc<MessageSender>,
    pub(crate) signer: Option<Arc<MessageSigner>>,
    /// Each message up to this number was delivered, was lost, or is from before this member's start.
    position: u64,
    /// The message at `position`. It outlasts its retention, so that a member which lacks it learns what it has lost.
    head: Option<HeldMessage>,
    kept: VecDeque<HeldMessage>,
    waiting: SortedMap<u64, HeldMessage>,
    /// Whether a message from after this member's start has come up. All later ones count then, whatever their age.
    has_begun: bool,
    /// The sender has said that it keeps no message up to this number.
    dropped_up_to: u64,
    changed_at: Time,
    /// Since when the position has stood before a gap.
    waits_since: Option<Time>,
}

impl HeldMessage {
    pub(crate) fn age(&self, now: Time) -> Duration {
        self.age_then + now.since(self.stored_at)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.sent.topic.len() + self.sent.data.len() + MESSAGE_OVERHEAD_BYTES
    }

    fn age_of_previous(&self, now: Time) -> Duration {
        self.age(now) + Duration::from_millis(self.sent.after_previous_ms.into())
    }
}

impl MessageLog {
    pub(crate) fn new(sender: Arc<MessageSender>, signer: Option<Arc<MessageSigner>>, now: Time) -> Self {
        Self {
            sender,
            signer,
            position: 0,
            head: None,
            kept: VecDeque::new(),
            waiting: SortedMap::new(),
            has_begun: false,
            dropped_up_to: 0,
            changed_at: now,
            waits_since: None,
        }
    }

    pub(crate) const fn position(&self) -> u64 {
        self.position
    }

    pub(crate) const fn changed_at(&self) -> Time {
        self.changed_at
    }

    pub(crate) const fn waits_since(&self) -> Option<Time> {
        self.waits_since
    }

    /// The message with the highest number.
    pub(crate) fn newest(&self) -> Option<&HeldMessage> {
        self.waiting.values().next_back().or(self.head.as_ref())
    }

    pub(crate) fn highest(&self) -> u64 {
        self.newest().map_or(0, |held| held.sent.number)
    }

    /// Whether the sender's end has come up, so that no message is missing.
    pub(crate) fn is_closed(&self) -> bool {
        self.head.as_ref().is_some_and(|head| head.sent.is_end())
    }

    pub(crate) fn is_new(&self, number: u64) -> bool {
        number > self.position && !self.waiting.contains_key(&number)
    }

    pub(crate) fn has_gap(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// The number up to which no message can be served.
    pub(crate) fn unavailable_up_to(&self) -> u64 {
        self.kept.front().or(self.head.as_ref()).map_or(0, |oldest| oldest.sent.number - 1)
    }

    pub(super) fn insert(&mut self, held: HeldMessage) {
        self.changed_at = held.stored_at;
        self.waiting.insert(held.sent.number, held);
    }

    /// Drops the last of several waiting messages. It will be fetched again.
    pub(super) fn drop_last_waiting(&mut self) -> Option<HeldMessage> {
        (self.waiting.len() > 1).then(|| self.waiting.pop_last()).flatten().map(|(_, held)| held)
    }

    pub(super) fn oldest_kept(&self) -> Option<&HeldMessage> {
        self.kept.front()
    }

    pub(super) fn drop_oldest_kept(&mut self) -> Option<HeldMessage> {
        let oldest = self.kept.pop_front();
        if self.kept.len() < self.kept.capacity() / 4 {
            self.kept.shrink_to(self.kept.len() * 2);
        }
        oldest
    }

    pub(crate) fn note_dropped(&mut self, up_to: u64) {
        self.dropped_up_to = self.dropped_up_to.max(up_to);
    }

    /// Moves the position on by one step; `None` if nothing waits, or an earlier message may still come.
    pub(super) fn step(&mut self, at: LogMoment) -> Option<LogStep> {
        let (&number, first) = self.waiting.first_key_value()?;
        let is_before_start = |age| !self.has_begun && age > at.uptime;
        let (age, age_of_previous) = (first.age(at.now), first.age_of_previous(at.now));
        if number - 1 > self.position && !is_before_start(age_of_previous) {
            if age_of_previous <= at.retention.kept_for && number - 1 > self.dropped_up_to {
                self.waits_since.get_or_insert(at.now);
                return None;
            }
            self.position = number - 1;
            self.has_begun = true;
            return Some(LogStep::Lose);
        }
        self.has_begun = !is_before_start(age);
        self.waits_since = None;
        let (_, held) = self.waiting.pop_first()?;
        self.position = number;
        self.head = Some(held.clone());
        self.kept.push_back(held.clone());
        Some(if self.has_begun && !held.sent.is_end() { LogStep::Deliver(held) } else { LogStep::Keep(held) })
    }

    /// What this member has, and the first of its gaps.
    pub(crate) fn describe(&self, sender: SenderId) -> LogPosition {
        let mut before = self.position;
        let gaps = self.waiting.keys().filter_map(|&number| {
            let first = std::mem::replace(&mut before, number) + 1;
            (first < number).then_some((first, number - 1))
        });
        LogPosition { sender, gaps: gaps.take(GAPS_NAMED_MAX).collect(), highest: self.highest() }
    }

    /// The messages from `first` to `last`, for a member that has run for `uptime`. Of those from before its start, it
    /// gets only the last one, which shows it that it needs no others.
    pub(crate) fn serve(
        &self,
        first: u64,
        last: u64,
        uptime: Duration,
        now: Time,
    ) -> impl Iterator<Item = &HeldMessage> {
        let end = self.kept.partition_point(|held| held.sent.number <= last);
        let recent = self.kept.partition_point(|held| held.age(now) > uptime).min(end.saturating_sub(1));
        let begin = self.kept.partition_point(|held| held.sent.number < first).max(recent).min(end);
        let head =
            self.head.iter().filter(move |head| self.kept.is_empty() && (first..=last).contains(&head.sent.number));
        let waiting =
            self.waiting.range(first..).map(|(_, held)| held).take_while(move |held| held.sent.number <= last);
        self.kept.range(begin..end).chain(head).chain(waiting)
    }
}
