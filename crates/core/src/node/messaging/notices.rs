//! Tells subscribers of the publishers that are lost or out of reach, and that this member is isolated.

use std::time::Duration;

use crate::membership::{MemberState, NodeId};
use crate::messaging::absences::SenderStanding;
use crate::messaging::log::MessageLog;
use crate::messaging::{MessagingEvent, Missed, MissedReason, TopicRights};
use crate::node::Node;
use crate::records::{Key, Owner};
use crate::time::Time;
use crate::wire::{BodyRef, Record, RecordBody, SenderId, has_published_mark};

/// An isolation gives a notice after this time. It takes about a second more to notice one.
const ISOLATED_FOR: Duration = Duration::from_secs(2);

/// A sender counts as out of reach if no member has filled a gap in its messages for this long.
const STUCK_AFTER: Duration = Duration::from_secs(1);

#[derive(Default, Debug)]
pub(super) struct Reach {
    /// When the last gossip of any member has arrived.
    heard_at: Time,
    isolated_since: Option<Time>,
    /// Whether subscribers know of the isolation.
    is_isolation_told: bool,
    review_at: Option<Time>,
    /// Whether the record of any member has shown that it may publish.
    has_had_publishers: bool,
    /// The notices that still hold, as the program knows them.
    lasting: Vec<(Missed, TopicRights)>,
}

impl Reach {
    fn is_long_isolated(&self, now: Time) -> bool {
        self.isolated_since.is_some_and(|since| now.since(since) >= ISOLATED_FOR)
    }
}

impl Node {
    /// Whether the present start of another member has announced that it publishes.
    pub fn may_publish(&self, id: NodeId) -> bool {
        let entry = self.roster.get(id).filter(|entry| entry.has_record());
        entry.is_some_and(|entry| self.has_marked_record(Owner { id, epoch: entry.peer.epoch() }))
    }

    /// Until then, no absence of a member matters.
    fn has_met_publishers(&self) -> bool {
        self.messaging.reach.has_had_publishers || !self.messaging.logs.is_empty()
    }

    fn has_marked_record(&self, owner: Owner) -> bool {
        self.table.body(owner, &Key::member()).is_some_and(|(_, body, _)| has_mark(body))
    }

    /// Notes that the own record of a member was stored.
    pub(in crate::node) fn note_publisher(&mut self, id: NodeId) {
        let Some(record) = self.table.member_record(id) else { return };
        self.messaging.reach.has_had_publishers |= has_mark(record.body_ref());
    }

    pub(in crate::node) const fn note_gossip_for_notices(&mut self, now: Time) {
        self.messaging.reach.heard_at = now;
        if self.own.joining.has_met_cluster() {
            self.messaging.reach.isolated_since = None;
        }
    }

    /// Notes that the present start of a member is out of reach, or about to be replaced or removed.
    pub(in crate::node) fn note_sender_absent(&mut self, now: Time, id: NodeId) {
        let Some(entry) = self.roster.get(id) else { return };
        let sender = SenderId::of(&entry.peer);
        if self.messaging.logs.get(sender).is_some() || self.may_publish(id) {
            let since = if entry.state == MemberState::Unreachable { entry.since } else { now };
            self.messaging.absences.note(since, sender, || entry.reported_record().map(|record| record.name.clone()));
        }
    }

    /// Notes the leave message of the start with this nonce.
    pub(in crate::node) fn note_sender_leaves(&mut self, now: Time, record: &Record, nonce: u64) {
        let sender = SenderId { id: record.owner.id, nonce };
        if is_marked(record) {
            self.messaging.absences.note(now, sender, || None);
            self.messaging.repairs.timer.note_news(now);
        } else if self.has_met_publishers() {
            self.messaging.absences.excuse(now, sender);
        }
    }

    pub(super) fn standing_of(&self, sender: SenderId) -> SenderStanding {
        match self.roster.get(sender.id).filter(|entry| entry.peer.nonce == sender.nonce) {
            _ if sender == self.own_sender() => SenderStanding::Reachable,
            None => SenderStanding::Unlisted,
            Some(entry) if entry.is_down_without_proof() => SenderStanding::Down,
            Some(entry) if !entry.state.is_present() => SenderStanding::Ended,
            Some(entry) if entry.state == MemberState::Unreachable && entry.has_ended() => SenderStanding::Ended,
            Some(entry) if entry.state != MemberState::Reachable => SenderStanding::Unreachable,
            Some(_) if self.stuck_since(sender).is_some() => SenderStanding::Unreachable,
            Some(_) => SenderStanding::Reachable,
        }
    }

    /// A notice does not wait for the housekeeping. It needs no timer, because the detector wakes the node often.
    pub(super) fn review_senders_if_due(&mut self, now: Time) {
        let is_isolated = self.hears_no_member(now);
        let reach = &mut self.messaging.reach;
        reach.isolated_since = is_isolated.then(|| reach.isolated_since.unwrap_or(now));
        if reach.is_long_isolated(now) != reach.is_isolation_told || reach.review_at.is_some_and(|at| now >= at) {
            self.review_senders(now);
        }
    }

    /// Gives the notices that are due.
    pub(super) fn review_senders(&mut self, now: Time) {
        self.note_absent_senders(now);
        let is_partitioned = self.partition_since().is_some() && !self.is_cut_off();
        let mut absences = std::mem::take(&mut self.messaging.absences);
        let review =
            absences.review(now, self.messaging.retention.kept_for, is_partitioned, |sender| self.standing_of(sender));
        self.messaging.absences = absences;
        self.messaging.reach.review_at = review.next_at;
        let [mut lasting, mut new] = [review.out_of_reach, review.lost].map(|mut senders| {
            senders.retain(|(sender, _)| !self.messaging.logs.get(*sender).is_some_and(MessageLog::is_closed));
            let notices = senders.into_iter().map(|(sender, name)| self.notice(sender, name, MissedReason::SenderLost));
            notices.collect::<Vec<_>>()
        });
        let reach = &mut self.messaging.reach;
        let was_told = reach.is_isolation_told;
        reach.is_isolation_told = reach.is_long_isolated(now);
        if reach.is_isolation_told {
            lasting.insert(0, (Missed::ISOLATED, TopicRights::All));
            new.extend((!was_told).then_some((Missed::ISOLATED, TopicRights::All)));
        }
        // This comes first, so that a subscriber which gets a notice and asks finds that it holds.
        if lasting != reach.lasting {
            reach.lasting.clone_from(&lasting);
            self.messaging.events.push(MessagingEvent::LastingNotices(lasting));
        }
        self.messaging.events.extend(new.into_iter().map(|(missed, rights)| MessagingEvent::Missed(missed, rights)));
        if review.has_any_returned && !self.messaging.logs.is_empty() {
            self.messaging.repairs.timer.note_news(now);
        }
    }

    /// After packet loss, the detector can take many seconds until it is sure of an isolation. Silence is enough here.
    fn hears_no_member(&self, now: Time) -> bool {
        let is_alone = !self.own.joining.has_met_cluster() && (self.is_ready() || self.roster.present_len() == 0);
        let is_silent = now.since(self.messaging.reach.heard_at) > 2 * self.config.tuning.detector.probe_interval;
        is_alone || self.is_cut_off() || (is_silent && self.roster.reachable_len() > 0)
    }

    fn note_absent_senders(&mut self, now: Time) {
        if !self.has_met_publishers() {
            return;
        }
        let absent = self.roster.unreachable().chain(self.roster.absent().map(|(_, entry)| entry));
        for id in absent.map(|entry| entry.peer.id).collect::<Vec<_>>() {
            self.note_sender_absent(now, id);
        }
        for sender in self.messaging.logs.with_gaps().clone() {
            // An unlisted sender is forgotten after its notice, and would get one at each review.
            if let Some(since) = self.stuck_since(sender)
                && self.nonce_of(sender.id) == Some(sender.nonce)
            {
                self.messaging.absences.note(since, sender, || None);
            }
        }
    }

    fn stuck_since(&self, sender: SenderId) -> Option<Time> {
        self.messaging.logs.get(sender)?.waits_since().filter(|since| self.clock.now().since(*since) >= STUCK_AFTER)
    }
}

fn has_mark(body: BodyRef<'_>) -> bool {
    matches!(body, BodyRef::Live(content) if has_published_mark(content))
}

fn is_marked(own_record: &Record) -> bool {
    matches!(&own_record.body, RecordBody::Live(content) if has_published_mark(content))
}
