//! Spare copies: a member also sends each new record beside the gossip tree, to its successor and to a random member.
//! They matter only if the tree fails, but are two of every three datagrams. So while changes follow each other
//! closely, their spare copies travel together. The copies along the tree never wait for that.

use std::collections::BTreeSet;
use std::time::Duration;

use super::rumors::DueRumor;
use super::{Key, Owner};
use crate::rate_limit::TokenBucket;
use crate::time::Time;

/// While a member passes new records on more often than this in a second, their spare copies wait.
const SINGLE_SENDS_PER_SECOND: u32 = 20;

/// Burst size of the rate [`SINGLE_SENDS_PER_SECOND`].
const SINGLE_SENDS_AT_ONCE: u32 = 32;

/// After this time, spare copies are sent with the next input, which saves a wake-up.
const WAIT_MIN: Duration = Duration::from_millis(75);

/// After this time, they are sent without another input.
const WAIT_MAX: Duration = Duration::from_millis(100);

/// This many spare copies fill several datagrams, so they gain nothing by waiting for more.
const WAITING_MAX: usize = 32;

/// The records whose spare copies are not sent yet.
#[derive(Debug)]
pub(crate) struct SpareCopies {
    single_sends: TokenBucket,
    waiting: BTreeSet<(Owner, Key)>,
    waiting_since: Option<Time>,
}

impl SpareCopies {
    pub(crate) fn new(now: Time) -> Self {
        let single_sends = TokenBucket::new(SINGLE_SENDS_PER_SECOND, SINGLE_SENDS_AT_ONCE, now);
        Self { single_sends, waiting: BTreeSet::new(), waiting_since: None }
    }

    /// When the copies must be sent at the latest.
    pub(crate) fn next_wake(&self) -> Option<Time> {
        self.waiting_since.map(|since| since + WAIT_MAX)
    }

    pub(crate) fn are_due(&self, now: Time) -> bool {
        self.waiting.len() >= WAITING_MAX || self.waiting_since.is_some_and(|since| now.since(since) >= WAIT_MIN)
    }

    /// Takes the spare copies that can wait out of `rumors`, and adds those that are due. Unless this member
    /// `trusts_tree`, none waits.
    pub(crate) fn regroup(&mut self, now: Time, rumors: &mut Vec<DueRumor<(Owner, Key)>>, trusts_tree: bool) {
        if self.are_due(now) || !trusts_tree {
            self.waiting_since = None;
            let waiting = std::mem::take(&mut self.waiting);
            rumors.extend(waiting.into_iter().map(|subject| DueRumor { subject, until: 0, is_new: true }));
        }
        if trusts_tree && rumors.iter().any(can_wait) && !self.take_single_send(now) {
            self.waiting_since.get_or_insert(now);
            for rumor in rumors.iter_mut().filter(|rumor| can_wait(rumor)) {
                rumor.is_new = false;
                self.waiting.insert(rumor.subject.clone());
            }
        }
    }

    fn take_single_send(&mut self, now: Time) -> bool {
        let is_single = self.single_sends.has_token(now);
        self.single_sends.take_with_debt(now, 1);
        is_single
    }
}

/// A record that came beside the tree shows that the tree may have failed. And joins and leaves change the tree itself.
fn can_wait(rumor: &DueRumor<(Owner, Key)>) -> bool {
    rumor.is_new && rumor.until != 0 && !rumor.subject.1.introduces_owner()
}
