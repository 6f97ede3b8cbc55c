//! Overdue members: those that should be down by now, and that no observer has declared down.
//!
//! Each member recognises a partition by the times at which the reports reach it, so members can disagree. An overdue
//! member shows that its observer suspects a partition. All overdue members therefore count as lost together. Otherwise
//! one member that got a report late would declare the other side down for all.
//!
//! That does not help if the late member is itself the observer. So after a member has stalled or was cut off, the
//! losses that it learns of may date from any time since the beginning of that trouble.

use std::time::Duration;

use crate::membership::NodeId;
use crate::membership::roster::{Roster, RosterEntry};
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// How long the final checks may take after `evict_after`.
const OVERDUE_AFTER: Duration = Duration::from_secs(15);

/// For how long after its own trouble a member may still learn of losses from that time.
const CATCHES_UP_WITHIN: Duration = Duration::from_secs(10);

/// How long ago a member was lost, as far as this member can tell.
#[derive(Clone, Copy, Debug)]
pub(super) struct LossAge {
    pub(super) at_least: Duration,
    pub(super) at_most: Duration,
}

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
    /// When this member was last seen without trouble, and the last such time before `disturbed_at`.
    undisturbed_at: Time,
    trouble_began: Time,
    /// The members that may have been lost during such trouble: since when each is unreachable, and when it began.
    backdated: SortedMap<NodeId, (Time, Time)>,
}

impl OverdueMembers {
    /// Notes how often this member has stalled so far, and whether it reaches no other member.
    pub(super) fn note_own_state(&mut self, now: Time, stalls: u64, is_alone: bool) {
        if std::mem::replace(&mut self.stalls, stalls) != stalls || is_alone {
            self.disturbed_at = now;
            self.trouble_began = self.undisturbed_at;
        } else {
            self.undisturbed_at = now;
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
        self.backdated = roster.unreachable().filter_map(|entry| self.backdating(entry)).collect();
    }

    fn backdating(&self, entry: &RosterEntry) -> Option<(NodeId, (Time, Time))> {
        let since = entry.status.since;
        let known = self.backdated.get(&entry.peer.id).copied().filter(|(noted, _)| *noted == since);
        let is_late = (self.trouble_began..self.disturbed_at + CATCHES_UP_WITHIN).contains(&since);
        let new = (is_late && self.disturbed_at > Time::ZERO).then_some((since, self.trouble_began));
        Some((entry.peer.id, known.or(new)?))
    }

    /// For how long a member has been unreachable. The time is the same for all that are overdue.
    pub(super) fn lost_for(&self, now: Time, entry: &RosterEntry) -> LossAge {
        if self.contains(entry) {
            return LossAge { at_least: self.overdue_at_age, at_most: self.overdue_at_age };
        }
        let earliest = self.backdating(entry).map_or(entry.status.since, |(_, (_, began))| began);
        LossAge { at_least: now.since(entry.status.since), at_most: now.since(earliest) }
    }

    fn contains(&self, entry: &RosterEntry) -> bool {
        self.members.get(&entry.peer.id) == Some(&entry.status.since)
    }
}
