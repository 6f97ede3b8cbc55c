//! A member's name belongs to the identity that had it first. A member of another identity is shown with its id.

use std::sync::Arc;

use crate::identity::IdentityCheck;
use crate::membership::NodeId;
use crate::membership::roster::{MEMBERS_MAX, Roster};
use crate::node::Node;
use crate::records::MemberRecord;
use crate::sorted_map::{SortedMap, SortedSet};

/// How much of its name a renamed member keeps. With its id, that still fits a DNS label.
const KEPT_BYTES_MAX: usize = 46;

#[derive(Default, Debug)]
pub(super) struct NameHolders {
    /// The latest member with each name. The names are in lower case, because DNS does not tell the cases apart.
    holders: SortedMap<String, NodeId>,
    renamed: SortedSet<NodeId>,
}

impl NameHolders {
    pub(super) fn renamed(&self) -> Vec<NodeId> {
        self.renamed.iter().copied().collect()
    }

    /// A joining member has not seen which member came first, so it asks the one through which it joins.
    pub(super) fn begin_with_renamed(&mut self, renamed: Vec<NodeId>) {
        if self.holders.is_empty() {
            self.renamed = renamed.into_iter().take(MEMBERS_MAX).collect();
        }
    }

    pub(super) fn remove_unused(&mut self, roster: &Roster) {
        self.holders.retain(|name, id| is_shown_as(*id, name, roster));
        self.renamed.retain(|id| roster.get(*id).is_some());
    }
}

fn is_shown_as(id: NodeId, name: &str, roster: &Roster) -> bool {
    roster.get(id).and_then(|entry| entry.reported_record()).is_some_and(|shown| shown.name.eq_ignore_ascii_case(name))
}

impl Node {
    /// A member's own record, with the name that this member may show for it.
    pub(in crate::node) fn with_rightful_name(&mut self, id: NodeId, record: Arc<MemberRecord>) -> Arc<MemberRecord> {
        if !self.enforces(IdentityCheck::MemberName) {
            return record;
        }
        let is_taken = self.holder_of(&record.name).is_some_and(|holder| !self.have_one_identity(holder, id));
        let Some(guard) = &mut self.guard else { return record };
        let came_later = !self.own.joining.is_ready() && guard.names.renamed.contains(&id);
        if !is_taken && !came_later {
            guard.names.renamed.remove(&id);
            guard.names.holders.insert(record.name.to_ascii_lowercase(), id);
            return record;
        }
        // This member keeps its own name in its own view, but may have come later.
        if self.own.joining.is_ready() {
            guard.names.renamed.insert(id);
        }
        let kept = (0..=KEPT_BYTES_MAX).rev().find_map(|end| record.name.get(..end)).unwrap_or_default();
        let name = format!("{kept}-{id}");
        guard.names.holders.insert(name.to_ascii_lowercase(), id);
        self.note_refusal(IdentityCheck::MemberName, id, |member| {
            format!("the name of {member}, because another identity has it; the member is shown as {name}")
        });
        Arc::new(MemberRecord { name: name.into(), ..MemberRecord::clone(&record) })
    }

    /// Whether one of two members may succeed the other.
    pub(in crate::node) fn have_one_identity(&self, one: NodeId, other: NodeId) -> bool {
        let identity = |id| self.certificate_of(id).map(|certified| &certified.identity);
        !self.enforces(IdentityCheck::MemberName) || identity(one) == identity(other)
    }

    fn holder_of(&self, name: &str) -> Option<NodeId> {
        if name.eq_ignore_ascii_case(&self.config.name) {
            return Some(self.config.id);
        }
        let holder = self.guard.as_ref()?.names.holders.get(&name.to_ascii_lowercase())?;
        is_shown_as(*holder, name, &self.roster).then_some(*holder)
    }
}
