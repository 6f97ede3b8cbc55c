//! Doubts: members that foca holds as suspect or down while the view holds them as reachable. This module decides when
//! each is confirmed next, and when the group is told.

use super::PERIOD;
use crate::membership::NodeId;
use crate::rate_limit::TokenBucket;
use crate::shared_sort::SharedSort as _;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// Rate limit, per second, on the confirmations that foca causes. A member that is cut off doubts its whole group.
const CONFIRMATIONS_PER_SECOND: u32 = 2;
/// Burst size of the rate limit [`CONFIRMATIONS_PER_SECOND`].
const CONFIRMATIONS_AT_ONCE: u32 = 8;

/// The doubts of one member.
#[derive(Debug)]
pub(super) struct Doubts {
    by_member: SortedMap<NodeId, Doubt>,
    limit: TokenBucket,
}

#[derive(Clone, Copy, Default, Debug)]
struct Doubt {
    /// When the last confirmation began.
    began: Option<Time>,
    /// Whether it is still to be seen if the member has answered that confirmation.
    is_awaited: bool,
}

impl Doubts {
    pub(super) fn new(now: Time) -> Self {
        Self {
            by_member: SortedMap::new(),
            limit: TokenBucket::new(CONFIRMATIONS_PER_SECOND, CONFIRMATIONS_AT_ONCE, now),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_member.is_empty()
    }

    /// Sets the members that are in doubt now.
    pub(super) fn set(&mut self, members: impl Iterator<Item = NodeId>) {
        self.by_member = members.map(|id| (id, self.by_member.get(&id).copied().unwrap_or_default())).collect();
    }

    /// The members whose confirmation begins now: at once for a new doubt, and then once in each period. Under the rate
    /// limit, those that have waited longest come first.
    pub(super) fn take_due(&mut self, now: Time) -> Vec<NodeId> {
        let is_due = |doubt: &Doubt| doubt.began.is_none_or(|at| now.since(at) >= PERIOD);
        let mut due: Vec<_> = self.by_member.iter_mut().filter(|(_, doubt)| is_due(doubt)).collect();
        due.sort_shared_by_key(|(_, doubt)| doubt.began);
        let mut members = Vec::new();
        for (id, doubt) in due.into_iter().take_while(|_| self.limit.take(now)) {
            *doubt = Doubt { began: Some(now), is_awaited: true };
            members.push(*id);
        }
        members
    }

    /// Whether a member has sent nothing since its confirmation began. Returns `true` once for each confirmation.
    pub(super) fn take_is_unanswered(&mut self, last_heard: impl Fn(NodeId) -> Option<Time>) -> bool {
        let mut is_unanswered = false;
        for (id, doubt) in &mut self.by_member {
            is_unanswered |= std::mem::take(&mut doubt.is_awaited) && last_heard(*id) < doubt.began;
        }
        is_unanswered
    }
}
