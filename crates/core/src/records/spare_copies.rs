//! Spare copies: a member also sends each new record beside the gossip tree, to its successor and to a random member.
//! They matter only if the tree fails, but are two of every three datagrams. So they leave after the copies along the
//! tree, and those of changes that follow each other closely travel together.

use std::time::Duration;

use super::rumors::DueRumor;
use super::{Key, Owner};
use crate::rate_limit::TokenBucket;
use crate::sorted_map::SortedSet;
use crate::time::Time;

/// How long the spare copies of a single change wait. The tree reaches a data centre in this time. Members that share
/// processors would otherwise handle spare copies while others still wait for their first one.
const HEAD_START_OF_TREE: Duration = Duration::from_millis(10);

/// While a member passes new records on more often than this in a second, it collects their spare copies.
const SINGLE_SENDS_PER_SECOND: u32 = 20;

/// Burst size of the rate [`SINGLE_SENDS_PER_SECOND`].
const SINGLE_SENDS_AT_ONCE: u32 = 32;

/// After this time, collected copies are sent with the next input, which saves a wake-up.
const WAIT_MIN: Duration = Duration::from_millis(75);

/// After this time, they are sent without another input.
const WAIT_MAX: Duration = Duration::from_millis(100);

/// This many spare copies fill several datagrams, so they gain nothing by waiting for more.
const WAITING_MAX: usize = 32;

/// The records whose spare copies are not sent yet.
#[derive(Debug)]
pub(crate) struct SpareCopies {
    single_sends: TokenBucket,
    waiting: SortedSet<(Owner, Key)>,
    /// When the waiting copies are sent because one of them is that of a single change.
    head_start_ends: Option<Time>,
    collected_since: Option<Time>,
}

impl SpareCopies {
    pub(crate) fn new(now: Time) -> Self {
        let single_sends = TokenBucket::new(SINGLE_SENDS_PER_SECOND, SINGLE_SENDS_AT_ONCE, now);
        Self { single_sends, waiting: SortedSet::new(), head_start_ends: None, collected_since: None }
    }

    /// When the copies must be sent at the latest.
    pub(crate) fn next_wake(&self) -> Option<Time> {
        self.due_after(WAIT_MAX)
    }

    pub(crate) fn are_due(&self, now: Time) -> bool {
        self.waiting.len() >= WAITING_MAX || self.due_after(WAIT_MIN).is_some_and(|at| at <= now)
    }

    /// Takes the spare copies that can wait out of `rumors`, and adds those that are due. Unless this member
    /// `trusts_tree`, none waits.
    pub(crate) fn regroup(
        &mut self,
        now: Time,
        rumors: &mut Vec<DueRumor<(Owner, Key)>>,
        trusts_tree: bool,
        has_left: impl Fn(Owner) -> bool,
    ) {
        if self.are_due(now) || !trusts_tree {
            (self.head_start_ends, self.collected_since) = (None, None);
            let waiting = std::mem::take(&mut self.waiting);
            rumors.extend(waiting.into_iter().map(|subject| DueRumor { subject, until: 0, is_new: true }));
        }
        if !trusts_tree || !rumors.iter().any(|rumor| can_wait(rumor, &has_left)) {
            return;
        }
        // Members often leave together, and the tree then has gaps.
        if self.take_single_send(now) || rumors.iter().any(|rumor| has_left(rumor.subject.0)) {
            let are_others_sent = rumors.iter().any(|rumor| rumor.is_new && !can_wait(rumor, &has_left));
            if are_others_sent {
                // The copies share those datagrams.
                return;
            }
            self.head_start_ends.get_or_insert(now + HEAD_START_OF_TREE);
        } else {
            self.collected_since.get_or_insert(now);
        }
        for rumor in rumors.iter_mut().filter(|rumor| can_wait(rumor, &has_left)) {
            rumor.is_new = false;
            self.waiting.insert(rumor.subject.clone());
        }
    }

    fn due_after(&self, collecting: Duration) -> Option<Time> {
        self.collected_since.map(|since| since + collecting).into_iter().chain(self.head_start_ends).min()
    }

    fn take_single_send(&mut self, now: Time) -> bool {
        let is_single = self.single_sends.has_token(now);
        self.single_sends.take_with_debt(now, 1);
        is_single
    }
}

/// A record that came beside the tree shows that the tree may have failed. And members that join are not yet in
/// the trees of all others.
fn can_wait(rumor: &DueRumor<(Owner, Key)>, has_left: impl Fn(Owner) -> bool) -> bool {
    let (owner, key) = &rumor.subject;
    rumor.is_new && rumor.until != 0 && (!key.introduces_owner() || has_left(*owner))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::membership::NodeId;

    /// How long the spare copies of a member's own record wait.
    fn wait(until: u64, trusts_tree: bool, has_left: bool) -> Option<Duration> {
        let (mut copies, subject) = (SpareCopies::new(Time::ZERO), (Owner { id: NodeId(1), epoch: 1 }, Key::member()));
        let mut rumors = vec![DueRumor { subject, until, is_new: true }];
        copies.regroup(Time::ZERO, &mut rumors, trusts_tree, |_| has_left);
        let due = copies.next_wake();
        copies.regroup(due.unwrap_or(Time::ZERO), &mut rumors, trusts_tree, |_| has_left);
        assert_eq!(rumors.iter().filter(|rumor| rumor.is_new).count(), 1, "the copies are sent once");
        assert_eq!((rumors[0].until, copies.next_wake()), (until, None));
        due.map(|at| at.since(Time::ZERO))
    }

    #[test]
    fn only_a_tree_that_seems_whole_gets_a_head_start() {
        assert_eq!(wait(7, true, true), Some(HEAD_START_OF_TREE));
        assert_eq!(wait(7, true, false), None, "a join");
        assert_eq!(wait(7, false, true), None, "lossy links");
        assert_eq!(wait(0, true, true), None, "it came beside the tree");
    }
}
