//! The records of other members, and how all records spread: by gossip, and by anti-entropy over streams.

mod backlog;
pub(super) mod canary;
pub mod exchange;
pub(super) mod gossip;
pub(super) mod open_requests;
mod responder;
pub(super) mod storing;
pub(super) mod survey;

use rand::rngs::Xoshiro256PlusPlus;

use super::QueueLengths;
use crate::records::anti_entropy::AntiEntropy;
use crate::records::batch::Batch;
use crate::time::Time;

#[derive(Debug)]
pub(super) struct RecordsState {
    pub(super) gossip: gossip::Gossip,
    pub(super) batch: Batch,
    pub(super) backlogs: backlog::Backlogs,
    pub(super) sync: AntiEntropy,
    pub(super) requests: open_requests::OpenRequests,
    orphans: storing::OrphanRecords,
    survey: Option<survey::FingerprintSurvey>,
    canaries: canary::Canaries,
}

impl RecordsState {
    pub(super) fn new(now: Time, rng: &mut Xoshiro256PlusPlus) -> Self {
        Self {
            gossip: gossip::Gossip::new(now),
            batch: Batch::new(now),
            backlogs: backlog::Backlogs::new(now),
            sync: AntiEntropy::new(now, rng),
            requests: open_requests::OpenRequests::default(),
            orphans: storing::OrphanRecords::default(),
            survey: None,
            canaries: canary::Canaries::default(),
        }
    }

    pub(super) fn next_wake(&self) -> Time {
        let others = [self.gossip.next_flush(), self.batch.next_wake(), self.backlogs.next_wake()];
        others.into_iter().flatten().fold(self.sync.next_wake(), Time::min)
    }

    pub(super) fn remove_old(&mut self, now: Time) {
        self.gossip.forget_leave_messages(now);
        self.orphans.remove_old(now);
    }

    /// The lengths of these queues. The others are 0.
    pub(super) fn queue_lengths(&self) -> QueueLengths {
        let of_gossip = self.gossip.queue_lengths();
        QueueLengths { orphan_records: self.orphans.len(), conversations: self.requests.len(), ..of_gossip }
    }
}
