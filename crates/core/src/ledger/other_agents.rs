//! The other agents: which statements they publish, and which agents are the keepers of all statements.

use crate::membership::NodeId;
use crate::sorted_map::{Entry, SortedMap, SortedSet};

/// How many agents publish each statement.
pub const KEEPERS: usize = 3;

/// What the pages of the other agents say of them.
#[derive(Default, Debug)]
pub struct OtherAgents {
    /// The agents that publish a header, each with whether it lacks a data directory. Keepers come first.
    by_preference: SortedSet<(bool, NodeId)>,
    /// The members that are listed and not reachable.
    silent: SortedSet<NodeId>,
    /// The digests of the statements on each page.
    pages: SortedMap<(NodeId, u16), Vec<u64>>,
    /// On how many pages each digest is.
    listings: SortedMap<u64, usize>,
}

impl OtherAgents {
    /// Whether the member publishes a header.
    pub(super) fn is_agent(&self, id: NodeId) -> bool {
        [false, true].into_iter().any(|lacks_disk| self.by_preference.contains(&(lacks_disk, id)))
    }

    /// `has_disk` is `None` if the member no longer publishes a header.
    pub(super) fn set_agent(&mut self, id: NodeId, has_disk: Option<bool>) {
        for lacks_disk in [false, true] {
            self.by_preference.remove(&(lacks_disk, id));
        }
        self.by_preference.extend(has_disk.map(|has_disk| (!has_disk, id)));
    }

    /// Whether the member is not known to be silent.
    pub fn is_reachable(&self, id: NodeId) -> bool {
        !self.silent.contains(&id)
    }

    pub(crate) fn is_silent_agent(&self, id: NodeId) -> bool {
        self.is_agent(id) && !self.is_reachable(id)
    }

    /// Returns whether that is a change.
    pub(super) fn set_reachable(&mut self, id: NodeId, is_reachable: bool) -> bool {
        if is_reachable { self.silent.remove(&id) } else { self.silent.insert(id) }
    }

    /// Whether fewer than [`KEEPERS`] reachable agents come before this one.
    pub fn is_keeper(&self, me: NodeId, has_disk: bool) -> bool {
        self.preferred_to(me, has_disk).nth(KEEPERS - 1).is_none()
    }

    /// The reachable agents that come before this one: those with a data directory, and then those with a lower id.
    pub fn preferred_to(&self, me: NodeId, has_disk: bool) -> impl Iterator<Item = NodeId> {
        self.by_preference.range(..(!has_disk, me)).map(|(_, id)| *id).filter(|id| self.is_reachable(*id))
    }

    /// On how many pages of other agents the statement with this digest is.
    pub fn listings(&self, digest: u64) -> usize {
        self.listings.get(&digest).copied().unwrap_or(0)
    }

    pub(super) fn set_page(&mut self, owner: NodeId, number: u16, digests: Vec<u64>) {
        for digest in &digests {
            *self.listings.entry(*digest).or_default() += 1;
        }
        for digest in self.pages.remove(&(owner, number)).unwrap_or_default() {
            if let Entry::Occupied(count) = self.listings.entry(digest).and_modify(|count| *count -= 1)
                && *count.get() == 0
            {
                count.remove();
            }
        }
        if !digests.is_empty() {
            self.pages.insert((owner, number), digests);
        }
    }
}
