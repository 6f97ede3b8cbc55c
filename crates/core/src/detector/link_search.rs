//! The search for further cut links. A firewall rule or a lost route seldom cuts only one, and foca probes only the
//! links within its group. So a member that knows of a cut link checks its links to all other members.

use std::time::Duration;

use crate::membership::NodeId;
use crate::membership::roster::Roster;
use crate::time::Time;

/// How many links are checked at once. A working link costs one probe, and a cut one three a second.
pub(super) const LINK_CHECKS_AT_ONCE: usize = 64;

/// The least time between the beginnings of two searches.
const SEARCH_EVERY_MIN: Duration = Duration::from_secs(30);
/// In a large cluster, the time between two searches is this long for each member.
const SEARCH_EVERY_PER_MEMBER: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) struct LinkSearch {
    unchecked: Vec<NodeId>,
    not_before: Time,
}

impl LinkSearch {
    pub(super) const fn new(now: Time) -> Self {
        Self { unchecked: Vec::new(), not_before: now }
    }

    /// Begins a search, unless one is under way or was made lately.
    pub(super) fn begin(&mut self, now: Time, roster: &Roster) {
        if !self.unchecked.is_empty() || now < self.not_before {
            return;
        }
        // Each member has its own order, so no member gets the probes of all at once.
        self.unchecked = roster.successors().map(|(id, _)| id).collect();
        let members = u32::try_from(self.unchecked.len()).unwrap_or(u32::MAX);
        self.not_before = now + SEARCH_EVERY_MIN.max(SEARCH_EVERY_PER_MEMBER * members);
    }

    /// The member whose link is checked next.
    pub(super) fn take_next(&mut self) -> Option<NodeId> {
        self.unchecked.pop()
    }
}
