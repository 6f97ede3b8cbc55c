//! When a member may be suspected again. A suspicion that others did not confirm delays the next one.

use std::time::Duration;

use crate::membership::NodeId;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// Longest time, in seconds, before a member that others reached is suspected again. It starts at one second and
/// doubles each time.
const SUSPICION_BACKOFF_SECONDS_MAX: u32 = 8;

/// How long a member is not suspected again, and why.
#[derive(Clone, Copy, Debug)]
struct SuspicionBackoff {
    /// How many suspicions of the member in a row ended because other members reached it.
    cleared_count: u32,
    /// No new suspicion of the member begins before this time.
    until: Time,
    /// The helper that reached the member when it was last suspected.
    cleared_by: Option<NodeId>,
}

/// Members that are not suspected again for a while, mostly because others reach them.
#[derive(Default, Debug)]
pub(super) struct SuspicionBackoffs {
    by_member: SortedMap<NodeId, SuspicionBackoff>,
}

impl SuspicionBackoffs {
    /// Whether the member must not be suspected or checked again yet, because that was done lately.
    pub(super) fn is_backed_off(&self, now: Time, id: NodeId) -> bool {
        self.by_member.get(&id).is_some_and(|backoff| now < backoff.until)
    }

    /// Whether other members reached the member when it was last suspected, and it has not answered this one since.
    pub(super) fn is_reached_by_others(&self, id: NodeId) -> bool {
        self.by_member.get(&id).is_some_and(|backoff| backoff.cleared_count > 0)
    }

    pub(super) fn known_helper(&self, id: NodeId) -> Option<NodeId> {
        self.by_member.get(&id)?.cleared_by
    }

    /// Delays the next suspicion of a member, because others reach it.
    pub(super) fn note_cleared(&mut self, now: Time, id: NodeId, by: Option<NodeId>) {
        let first = SuspicionBackoff { cleared_count: 0, until: now, cleared_by: None };
        let backoff = self.by_member.entry(id).or_insert(first);
        backoff.cleared_by = by;
        let seconds = (1 << backoff.cleared_count.min(3)).min(SUSPICION_BACKOFF_SECONDS_MAX);
        backoff.until = now + Duration::from_secs(1) * seconds;
        backoff.cleared_count += 1;
    }

    /// Makes the next delay of a member the shortest one.
    pub(super) fn stop_doubling(&mut self, id: NodeId) {
        if let Some(backoff) = self.by_member.get_mut(&id) {
            backoff.cleared_count = 0;
        }
    }

    /// Delays the next final check of a member: if it were repeated at once, chance would find the member gone in the
    /// end.
    pub(super) fn note_final_check(&mut self, id: NodeId, until: Time) {
        self.by_member.insert(id, SuspicionBackoff { cleared_count: 0, until, cleared_by: None });
    }

    /// Ends that delay after a final check with helpers that found no sign of life. It may have lacked probes, or met a
    /// hold that is soon over.
    pub(super) fn end_final_check(&mut self, id: NodeId, helpers: usize) {
        if helpers > 0 {
            self.remove(id);
        }
    }

    /// Ends the delay of a member that has answered, so it may be suspected as soon as it is silent again. The delay
    /// between two final checks stays.
    pub(super) fn note_answer(&mut self, id: NodeId) {
        if self.is_reached_by_others(id) {
            self.by_member.remove(&id);
        }
    }

    pub(super) fn remove(&mut self, id: NodeId) {
        self.by_member.remove(&id);
    }

    pub(super) fn retain(&mut self, is_kept: impl Fn(&NodeId) -> bool) {
        self.by_member.retain(|id, _| is_kept(id));
    }
}
