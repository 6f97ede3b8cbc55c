//! Overdue members: those that should be down by now, and that no observer has declared down.
//!
//! Each member recognises a partition by the times at which the reports reach it, so members can disagree. An overdue
//! member shows that its observer suspects a partition. All overdue members therefore count as lost together. Otherwise
//! one member that got a report late would declare the other side down for all.

use std::time::Duration;

use crate::membership::NodeId;
use crate::membership::roster::{Roster, RosterEntry};
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// How long the final checks may take after `evict_after`.
const OVERDUE_AFTER: Duration = Duration::from_secs(15);

/// The members that are overdue.
#[derive(Default, Debug)]
pub(super) struct OverdueMembers {
    /// Each with the time since which it is unreachable. It stays overdue until that changes, or it is heard from.
    members: SortedMap<NodeId, Time>,
    /// For how long a member has been unreachable when it becomes overdue.
    overdue_at_age: Duration,
    /// When this member last stalled or reached no other. The wait begins again then, because the same trouble may
    /// have kept the observers from their checks.
    disturbed_at: Time,
    stalls: u64,
}

impl OverdueMembers {
    /// Notes how often this member has stalled so far, and whether it reaches no other member.
    pub(super) fn note_own_state(&mut self, now: Time, stalls: u64, is_alone: bool) {
        if std::mem::replace(&mut self.stalls, stalls) != stalls || is_alone {
            self.disturbed_at = now;
        }
    }

    /// Finds the members that are overdue now.
    pub(super) fn update(&mut self, now: Time, roster: &Roster, evict_after: Duration) {
        self.overdue_at_age = evict_after + OVERDUE_AFTER;
        let is_undisturbed = now.since(self.disturbed_at) >= self.overdue_at_age;
        let is_overdue = |entry: &&RosterEntry| {
            // A member from which messages arrive now and then is not declared down in any case.
            now.since(entry.silent_since()) >= self.overdue_at_age && (is_undisturbed || self.contains(entry))
        };
        self.members =
            roster.unreachable().filter(is_overdue).map(|entry| (entry.peer.id, entry.status.since)).collect();
    }

    /// For how long a member has been unreachable. The time is the same for all that are overdue.
    pub(super) fn lost_for(&self, now: Time, entry: &RosterEntry) -> Duration {
        if self.contains(entry) { self.overdue_at_age } else { now.since(entry.status.since) }
    }

    fn contains(&self, entry: &RosterEntry) -> bool {
        self.members.get(&entry.peer.id) == Some(&entry.status.since)
    }
}
