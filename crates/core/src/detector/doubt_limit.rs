//! Limits the probes that follow from doubts. A doubt is a sign that a member may be dead, such as a closed connection.
//! Strangers can forge such signs.

use std::time::Duration;

use crate::membership::NodeId;
use crate::rate_limit::TokenBucket;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// Minimum time between two probes of a member that only follow from doubts. So others cannot make this member send
/// more than ten probes a second to each member.
const DOUBT_EVERY: Duration = Duration::from_millis(100);

/// Rate limit, per second, on probes that only follow from doubts, for all members together.
pub const DOUBTS_PER_SECOND: u32 = 50;
/// Burst size of the rate limit [`DOUBTS_PER_SECOND`].
pub const DOUBTS_AT_ONCE: u32 = 100;

/// The rate limits on probes that only follow from doubts.
#[derive(Debug)]
pub(super) struct DoubtLimit {
    /// When each member was last probed because of a doubt.
    probed_at: SortedMap<NodeId, Time>,
    overall: TokenBucket,
}

impl DoubtLimit {
    pub(super) fn new(now: Time) -> Self {
        Self { probed_at: SortedMap::new(), overall: TokenBucket::new(DOUBTS_PER_SECOND, DOUBTS_AT_ONCE, now) }
    }

    /// Returns whether the member may be probed now, and counts the probe if so.
    pub(super) fn take(&mut self, now: Time, id: NodeId) -> bool {
        let is_recent = self.probed_at.get(&id).is_some_and(|at| now.since(*at) < DOUBT_EVERY);
        if is_recent || !self.overall.take(now) {
            return false;
        }
        self.probed_at.insert(id, now);
        true
    }

    pub(super) fn remove_outdated(&mut self, now: Time) {
        self.probed_at.retain(|_, at| now.since(*at) < DOUBT_EVERY);
    }
}
