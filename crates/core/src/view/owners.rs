//! The member that each instance is listed with. An entry does not share the health of the agent that holds it.

use std::sync::Arc;

use super::machine::OwnMachine;
use super::reused_addresses::ReusedAddresses;
use super::stand_in::stand_in;
use crate::membership::{Member, MemberState, NodeId};
use crate::records::shared::NamedLease;
use crate::records::{Key, PackedInstance};
use crate::sorted_map::{SortedMap, SortedSet};

/// The members of a view, and the former holders of the entries that are in a hand-over.
#[derive(Default, Debug)]
pub(super) struct ListedOwners {
    pub(super) members: SortedMap<NodeId, Arc<Member>>,
    former_holders: SortedMap<NodeId, FormerHolder>,
    pub(super) own_machine: OwnMachine,
    pub(super) reused: ReusedAddresses,
}

#[derive(Debug)]
struct FormerHolder {
    member: Arc<Member>,
    entries: SortedSet<Key>,
}

impl ListedOwners {
    /// `None` while the owner is not known.
    pub(super) fn member_for(&self, owner: NodeId, instance: &PackedInstance) -> Option<Arc<Member>> {
        if let Some(former) = self.former_holder(owner, instance.id()) {
            return Some(Arc::clone(former));
        }
        let is_entry = || instance.is_shared() && NamedLease::of(&instance.unpack()).is_none();
        match self.members.get(&owner) {
            // A suspicion begins no hand-over yet.
            Some(member) if member.state == MemberState::Suspect && is_entry() => Some(as_reachable(member)),
            Some(member) if self.reused.is_displaced(owner, instance.id()) => Some(as_ended(member)),
            Some(member) => Some(Arc::clone(member)),
            None => stand_in(owner, instance),
        }
    }

    /// `None` unless the entry is in a hand-over.
    pub(super) fn former_holder(&self, owner: NodeId, id: &Key) -> Option<&Arc<Member>> {
        self.former_holders.get(&owner).filter(|former| former.entries.contains(id)).map(|former| &former.member)
    }

    pub(super) fn begin_hand_over(&mut self, owner: NodeId, id: &Key) {
        let Some(member) = self.members.get(&owner) else { return };
        let new = || FormerHolder { member: as_reachable(member), entries: SortedSet::new() };
        self.former_holders.entry(owner).or_insert_with(new).entries.insert(id.clone());
    }

    pub(super) fn end_hand_over(&mut self, owner: NodeId, id: &Key) {
        let Some(former) = self.former_holders.get_mut(&owner) else { return };
        former.entries.remove(id);
        if former.entries.is_empty() {
            self.former_holders.remove(&owner);
        }
    }
}

fn as_reachable(member: &Member) -> Arc<Member> {
    Arc::new(Member { state: MemberState::Reachable, has_ended: false, ..member.clone() })
}

/// No instance of a member that has ended is kept.
fn as_ended(member: &Member) -> Arc<Member> {
    let state = if member.state == MemberState::Suspect { MemberState::Unreachable } else { member.state };
    Arc::new(Member { state, has_ended: true, ..member.clone() })
}
