//! The logs of all senders, within their common bounds of time and size.

use std::collections::VecDeque;
use std::ops::RangeBounds;

use super::limits::MESSAGE_SENDERS_MAX;
use super::log::{HeldMessage, LogMoment, LogStep, MessageLog};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::wire::SenderId;

#[derive(Default, Debug)]
pub(crate) struct MessageLogs {
    by_sender: SortedMap<SenderId, MessageLog>,
    with_gaps: SortedSet<SenderId>,
    /// The messages of this member have a bound of their own, so that other senders cannot push them out.
    own: KeptOrder,
    others: KeptOrder,
    waiting_bytes: usize,
}

/// The senders of the kept messages, in the order in which these are dropped.
#[derive(Default, Debug)]
struct KeptOrder {
    senders: VecDeque<SenderId>,
    bytes: usize,
}

impl MessageLogs {
    pub(crate) fn get(&self, sender: SenderId) -> Option<&MessageLog> {
        self.by_sender.get(&sender)
    }

    pub(crate) fn get_mut(&mut self, sender: SenderId) -> Option<&mut MessageLog> {
        self.by_sender.get_mut(&sender)
    }

    pub(crate) fn range(&self, senders: impl RangeBounds<SenderId>) -> impl Iterator<Item = (SenderId, &MessageLog)> {
        self.by_sender.range(senders).map(|(sender, log)| (*sender, log))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_sender.is_empty()
    }

    pub(crate) fn has_room(&self) -> bool {
        self.by_sender.len() < MESSAGE_SENDERS_MAX
    }

    pub(crate) const fn with_gaps(&self) -> &SortedSet<SenderId> {
        &self.with_gaps
    }

    /// The size of all messages that are kept or wait.
    pub(crate) const fn bytes(&self) -> usize {
        self.own.bytes + self.others.bytes + self.waiting_bytes
    }

    pub(crate) fn begin(&mut self, sender: SenderId, log: MessageLog) {
        self.by_sender.insert(sender, log);
    }

    /// Adds a new message to the log of its sender. [`advance`](Self::advance) must follow.
    pub(crate) fn insert(&mut self, held: HeldMessage) {
        if let Some(log) = self.by_sender.get_mut(&held.sent.sender) {
            self.waiting_bytes += held.bytes();
            log.insert(held);
        }
    }

    /// Takes all steps that the log of a sender allows, and drops what exceeds the bounds.
    pub(crate) fn advance(&mut self, sender: SenderId, is_own: bool, at: LogMoment) -> Vec<LogStep> {
        let Some(log) = self.by_sender.get_mut(&sender) else { return Vec::new() };
        let steps: Vec<_> = std::iter::from_fn(|| log.step(at)).collect();
        let order = if is_own { &mut self.own } else { &mut self.others };
        for step in &steps {
            if let LogStep::Deliver(held) | LogStep::Keep(held) = step {
                self.waiting_bytes -= held.bytes();
                order.bytes += held.bytes();
                order.senders.push_back(sender);
            }
        }
        while self.waiting_bytes > at.retention.waiting_bytes
            && let Some(dropped) = log.drop_last_waiting()
        {
            self.waiting_bytes -= dropped.bytes();
        }
        if log.has_gap() {
            self.with_gaps.insert(sender);
        } else {
            self.with_gaps.remove(&sender);
        }
        self.drop_old_messages(at);
        steps
    }

    pub(crate) fn drop_old_messages(&mut self, at: LogMoment) {
        self.own.shorten(&mut self.by_sender, at.retention.own_bytes, at);
        self.others.shorten(&mut self.by_sender, at.retention.others_bytes, at);
    }

    /// Forgets the senders that have ended long ago.
    pub(crate) fn forget_ended(&mut self, at: LogMoment, is_present: impl Fn(SenderId) -> bool) {
        self.by_sender.retain(|sender, log| {
            let is_in_use = log.has_gap() || log.oldest_kept().is_some();
            is_in_use || at.now.since(log.changed_at()) < at.retention.remembered_for() || is_present(*sender)
        });
    }
}

impl KeptOrder {
    fn shorten(&mut self, logs: &mut SortedMap<SenderId, MessageLog>, bytes_max: usize, at: LogMoment) {
        while let Some(log) = self.senders.front().and_then(|sender| logs.get_mut(sender)) {
            let is_recent = log.oldest_kept().is_some_and(|oldest| oldest.age(at.now) <= at.retention.kept_for);
            if is_recent && self.bytes <= bytes_max {
                return;
            }
            self.bytes -= log.drop_oldest_kept().map_or(0, |dropped| dropped.bytes());
            self.senders.pop_front();
        }
        self.senders.shrink_to_fit();
    }
}
