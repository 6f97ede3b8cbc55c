//! Tombstones of members: which generations are gone for good and cannot return.

use std::time::Duration;

use crate::membership::{Generation, NodeId};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;

/// Limit on tombstones of members. The oldest is removed first.
pub const MEMBER_TOMBSTONES_MAX: usize = 20_000;

/// How long the tombstone of a member is kept. Every member forgets a down member sooner than that. So a member that
/// forgets it later than others cannot bring it back.
pub const MEMBER_TOMBSTONE_KEPT: Duration = Duration::from_secs(3_600);

/// The tombstone of a member. It covers a generation and all earlier ones.
#[derive(Debug)]
struct MemberTombstone {
    generation: Generation,
    since: Time,
}

/// The tombstones of all members that are gone for good.
#[derive(Default, Debug)]
pub(super) struct MemberTombstones {
    by_member: SortedMap<NodeId, MemberTombstone>,
    by_age: SortedSet<(Time, NodeId)>,
}

impl MemberTombstones {
    /// Adds a tombstone. It never covers less than an earlier one of the same member. Returns whether the oldest
    /// tombstone was deleted before it expired, because there were too many.
    pub(super) fn add(&mut self, id: NodeId, generation: Generation, now: Time) -> bool {
        let before = self.by_member.remove(&id);
        if let Some(tombstone) = &before {
            self.by_age.remove(&(tombstone.since, id));
        }
        let generation = before.map_or(generation, |tombstone| tombstone.generation.max(generation));
        self.by_member.insert(id, MemberTombstone { generation, since: now });
        self.by_age.insert((now, id));
        if self.by_member.len() <= MEMBER_TOMBSTONES_MAX {
            return false;
        }
        let (_, oldest) = self.by_age.pop_first().expect("one for each tombstone");
        self.by_member.remove(&oldest);
        true
    }

    /// The latest generation that the tombstone of a member covers.
    pub(super) fn generation(&self, id: NodeId) -> Option<Generation> {
        self.by_member.get(&id).map(|tombstone| tombstone.generation)
    }

    pub(super) fn len(&self) -> usize {
        self.by_member.len()
    }

    /// Removes the tombstones that are older than `kept`.
    pub(super) fn remove_old(&mut self, now: Time, kept: Duration) {
        while let Some((since, id)) = self.by_age.first().copied() {
            if now.since(since) <= kept {
                break;
            }
            self.by_age.pop_first();
            self.by_member.remove(&id);
        }
    }
}
