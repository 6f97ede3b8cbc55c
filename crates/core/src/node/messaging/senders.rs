//! Decides whose messages are taken, and tells subscribers of the senders that are lost.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::membership::roster::RosterEntry;
use crate::membership::{MemberState, NodeId};
use crate::messaging::MissedReason;
use crate::messaging::absences::SenderStanding;
use crate::messaging::log::{HeldMessage, MessageLog};
use crate::node::Node;
use crate::time::Time;
use crate::wire::{LogPosition, Record, RecordBody, SenderId, WIRE_OLDEST, WIRE_WITH_MESSAGING, has_published_mark};

/// Limit on the senders that a member remembers without being able to take their messages.
const STRANGERS_MAX: usize = 4_096;

/// The senders whose messages cannot be taken, because their credential is unknown or there are too many senders. Each
/// has its highest number, so that others do not serve its messages again and again, and the time of that number.
#[derive(Default, Debug)]
pub(super) struct Strangers(BTreeMap<SenderId, (u64, Time)>);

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

    /// Notes that the present start of a member is about to be replaced or removed.
    pub(in crate::node) fn note_sender_ends(&mut self, now: Time, id: NodeId) {
        if let Some(entry) = self.roster.get(id).filter(|entry| may_publish(entry)) {
            let name = || entry.reported_record().map(|record| record.name.clone());
            self.messaging.absences.note(now, SenderId::of(&entry.peer), name);
        }
    }

    /// Notes the leave message of the start with this nonce.
    pub(in crate::node) fn note_sender_leaves(&mut self, now: Time, record: &Record, nonce: u64) {
        let sender = SenderId { id: record.owner.id, nonce };
        if matches!(&record.body, RecordBody::Live(content) if has_published_mark(content)) {
            self.messaging.absences.note(now, sender, || None);
            self.messaging.repairs.timer.note_news(now);
        } else {
            self.messaging.absences.excuse(now, sender);
        }
    }

    pub(super) fn standing_of(&self, sender: SenderId) -> SenderStanding {
        match self.roster.get(sender.id).filter(|entry| entry.peer.nonce == sender.nonce) {
            _ if sender == self.own_sender() => SenderStanding::Reachable,
            None => SenderStanding::Unlisted,
            Some(entry) if entry.state == MemberState::Down && !entry.has_ended() => SenderStanding::Down,
            Some(entry) if !entry.state.is_present() => SenderStanding::Ended,
            Some(entry) if entry.state != MemberState::Unreachable => SenderStanding::Reachable,
            Some(entry) if entry.has_ended() => SenderStanding::Ended,
            Some(_) => SenderStanding::Unreachable,
        }
    }

    /// Gives the notices for lost senders that are due.
    pub(super) fn review_senders(&mut self, now: Time) {
        let absent = self.roster.unreachable().chain(self.roster.absent().map(|(_, entry)| entry));
        for id in absent.map(|entry| entry.peer.id).collect::<Vec<_>>() {
            self.note_sender_ends(now, id);
        }
        self.review_strangers(now);
        let mut absences = std::mem::take(&mut self.messaging.absences);
        let review = absences.review(now, self.messaging.retention.kept_for, |sender| self.standing_of(sender));
        self.messaging.absences = absences;
        for (sender, name) in review.lost {
            if !self.messaging.logs.get(sender).is_some_and(MessageLog::is_closed) {
                self.report_missed(sender, name, MissedReason::SenderLost);
            }
        }
        if review.has_any_returned && !self.messaging.logs.is_empty() {
            self.messaging.repairs.timer.note_news(now);
        }
    }

    fn can_follow(&self, sender: SenderId) -> bool {
        self.messaging.logs.has_room() && (!self.checks_messages() || self.signer_of(sender).is_some())
    }

    fn note_stranger(&mut self, now: Time, held: &HeldMessage) {
        let (sender, strangers) = (held.sent.sender, &mut self.messaging.strangers);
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
            self.messaging.absences.renew(now, sender);
        } else {
            self.report_missed(sender, None, MissedReason::Expired);
        }
    }

    /// Forgets the strangers that are known now, so that their messages are fetched.
    fn review_strangers(&mut self, now: Time) {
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

/// Whether a member is not known to run a release without messages.
fn may_publish(entry: &RosterEntry) -> bool {
    !(WIRE_OLDEST..WIRE_WITH_MESSAGING).contains(&entry.wire_newest())
}
