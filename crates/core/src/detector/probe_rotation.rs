//! Members that this one probes in turn, because each round probes only a few of them.

use crate::membership::NodeId;
use crate::sorted_map::SortedSet;

/// How many members one round probes in each group of unreachable members.
pub(super) const UNREACHABLE_PROBED_MAX: usize = 4;

/// A group of members that are probed in turn.
#[derive(Default, Debug)]
pub(super) struct ProbeRotation {
    members: SortedSet<NodeId>,
    /// The index in `members` at which the next round continues.
    next: usize,
}

impl ProbeRotation {
    pub(super) fn insert(&mut self, id: NodeId) -> bool {
        self.members.insert(id)
    }

    pub(super) fn remove(&mut self, id: NodeId) -> bool {
        self.members.remove(&id)
    }

    pub(super) fn retain(&mut self, is_kept: impl FnMut(&NodeId) -> bool) {
        self.members.retain(is_kept);
    }

    pub(super) fn contains(&self, id: NodeId) -> bool {
        self.members.contains(&id)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().copied()
    }

    /// Returns the members that are to be probed in this round. The next call returns those that follow them.
    pub(super) fn next_few(&mut self) -> Vec<NodeId> {
        let count = self.members.len();
        let from_next = self.members.iter().copied().cycle().skip(self.next);
        let few = from_next.take(count.min(UNREACHABLE_PROBED_MAX)).collect();
        self.next = (self.next + UNREACHABLE_PROBED_MAX) % count.max(1);
        few
    }
}
