//! Decides whose messages are taken.

use std::sync::Arc;

use crate::membership::NodeId;
use crate::messaging::MissedReason;
use crate::messaging::log::{HeldMessage, MessageLog};
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{LogPosition, SenderId};

/// Limit on the senders that a member remembers without being able to take their messages.
const STRANGERS_MAX: usize = 4_096;

/// The senders whose messages cannot be taken, because their credential is unknown or there are too many senders. Each
/// has its highest number, so that others do not serve its messages again and again, and the time of that number.
#[derive(Default, Debug)]
pub(super) struct Strangers(SortedMap<SenderId, (u64, Time)>);

impl Strangers {
    pub(super) fn highest_of(&self, sender: SenderId) -> u64 {
        self.0.get(&sender).map_or(0, |(highest, _)| *highest)
    }

    pub(super) fn positions_from(&self, first: SenderId) -> impl Iterator<Item = LogPosition> {
        self.0.range(first..).map(|(sender, (highest, _))| LogPosition {
            sender: *sender,
            highest: *highest,
            gaps: Vec::new(),
        })
    }
}

impl Node {
    /// Whether a new message is taken. If so, its sender has a log afterwards.
    pub(super) fn admit_message(&mut self, now: Time, from: NodeId, held: &HeldMessage) -> bool {
        let sender = held.sent.sender;
        let log = self.messaging.logs.get(sender);
        let has_log = log.is_some();
        // A start keeps its keys, but its certificate can be renewed, also after a revocation.
        let signer = self.signer_of(sender).or_else(|| log?.signer.clone());
        if !has_log && !self.can_follow(sender) {
            self.note_stranger(now, held);
            return false;
        }
        if !self.is_message_signed(&held.sent, signer.as_deref(), from) {
            return false;
        }
        if !has_log {
            self.messaging.strangers.0.remove(&sender);
            self.messaging.logs.begin(sender, MessageLog::new(self.describe_sender(sender, None), signer, now));
            return true;
        }
        let is_new_name = |name: &Arc<str>| self.messaging.logs.get(sender).is_some_and(|log| log.sender.name != *name);
        let renamed = self.name_of(sender.id).filter(is_new_name).map(|name| self.describe_sender(sender, Some(name)));
        if let Some(log) = self.messaging.logs.get_mut(sender) {
            log.signer = signer;
            if let Some(renamed) = renamed {
                log.sender = renamed;
            }
        }
        true
    }

    fn can_follow(&self, sender: SenderId) -> bool {
        self.messaging.logs.has_room() && (!self.checks_messages() || self.signer_of(sender).is_some())
    }

    fn note_stranger(&mut self, now: Time, held: &HeldMessage) {
        let sender = held.sent.sender;
        let strangers = &mut self.messaging.strangers;
        let has_room = strangers.0.len() < STRANGERS_MAX || strangers.0.contains_key(&sender);
        self.counters.messages_limited += u64::from(!has_room || !self.messaging.logs.has_room());
        if !has_room || held.sent.number <= strangers.highest_of(sender) {
            return;
        }
        strangers.0.insert(sender, (held.sent.number, now));
        if held.age(now) > self.clock.uptime(now) {
            return;
        }
        if self.messaging.logs.has_room() {
            self.messaging.absences.renew(now, sender, held.age(now));
        } else {
            self.report_missed(sender, MissedReason::Expired);
        }
    }

    /// Forgets the strangers that are known now, so that their messages are fetched.
    pub(super) fn review_strangers(&mut self, now: Time) {
        let mut strangers = std::mem::take(&mut self.messaging.strangers);
        let before = strangers.0.len();
        strangers.0.retain(|sender, _| !self.can_follow(*sender));
        if strangers.0.len() < before {
            self.messaging.repairs.timer.note_news(now);
        }
        strangers.0.retain(|_, (_, at)| now.since(*at) < self.messaging.retention.remembered_for());
        self.messaging.strangers = strangers;
    }
}
