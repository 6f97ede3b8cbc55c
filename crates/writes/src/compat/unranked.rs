//! Ends the entries of Consul's catalog that were removed while their agent of 0.1.2 was away.
//!
//! Such an entry has no rank, and gets a new time at each start of its agent. So an agent that sees it vanish gives it
//! the rank of that moment: a later removal has meant this entry.

use std::collections::BTreeMap;
use std::time::Duration;

use super::StrayReplica;
use crate::ledger::AgentLedger;
use tidings_core::effect::{Event, GoneReason, Report};
use tidings_core::ledger::metadata::EXTERNAL_NODE;
use tidings_core::ledger::{LASTING_KEPT, Rank, Replica, SharedId};
use tidings_core::membership::NodeId;
use tidings_core::records::{Key, PackedInstance};
use tidings_core::time::Time;

/// An agent remembers the entries of this many absent members.
const ABSENT_OWNERS_MAX: usize = 64;
/// An entry that appears later than this after its owner is a new registration, and not from its disk.
const RESTORED_WITHIN: Duration = Duration::from_secs(5);

#[derive(Default, Debug)]
pub(super) struct UnrankedEntries {
    vanished: BTreeMap<NodeId, VanishedEntries>,
    /// The entries that have returned in spite of a removal.
    stray: BTreeMap<(NodeId, Key), StrayReplica>,
}

#[derive(Default, Debug)]
struct VanishedEntries {
    ranks: BTreeMap<Key, Rank>,
    may_return_until: Time,
}

impl AgentLedger {
    pub(crate) fn follow_unranked_entries(&mut self, reports: &[Report]) {
        let now = self.ledger.clock.now();
        self.compat.unranked.vanished.retain(|_, entries| now < entries.may_return_until);
        for report in reports {
            match report {
                Report::Down { owner, instance, reason } => self.note_entry_gone(*owner, instance, *reason),
                Report::Up { owner, instance } => self.note_entry_back(*owner, instance),
                Report::Changed { owner, instance, .. } => self.note_entry_changed(*owner, instance),
                Report::Event(Event::MemberUp(member)) => self.note_owner_back(member.peer.id),
                _ => {}
            }
        }
    }

    /// An entry without a rank at an agent of this release is from its configuration, and returns by right.
    pub(super) fn stray_unranked_entries(&self) -> impl Iterator<Item = StrayReplica> {
        self.compat.unranked.stray.values().filter(|stray| !self.ledger.others.is_agent(stray.replica.holder)).cloned()
    }

    fn note_entry_gone(&mut self, owner: NodeId, entry: &PackedInstance, reason: GoneReason) {
        let place = (owner, entry.id().clone());
        let stray = self.compat.unranked.stray.remove(&place);
        let may_return = reason != GoneReason::Withdrawn && !entry.is_shared() && entry.has_meta(EXTERNAL_NODE);
        let has_room = self.compat.unranked.vanished.len() < ABSENT_OWNERS_MAX
            || self.compat.unranked.vanished.contains_key(&owner);
        if may_return && has_room {
            let rank = stray.map_or_else(|| self.ledger.clock.next_rank(self.ledger.me), |stray| stray.replica.rank);
            let entries = self.compat.unranked.vanished.entry(owner).or_default();
            entries.ranks.entry(entry.id().clone()).or_insert(rank);
            entries.may_return_until = self.ledger.clock.now() + LASTING_KEPT;
        }
    }

    /// A client that registers a stray entry with other values wants to keep it.
    fn note_entry_changed(&mut self, owner: NodeId, entry: &PackedInstance) {
        let place = (owner, entry.id().clone());
        let Some(stray) = self.compat.unranked.stray.get(&place) else { return };
        let before = stray.replica.instance.unpack();
        let after = entry.unpack();
        if (&before.address, &before.tags, &before.meta) != (&after.address, &after.tags, &after.meta) {
            self.compat.unranked.stray.remove(&place);
        }
    }

    fn note_owner_back(&mut self, owner: NodeId) {
        if let Some(entries) = self.compat.unranked.vanished.get_mut(&owner) {
            entries.may_return_until = entries.may_return_until.min(self.ledger.clock.now() + RESTORED_WITHIN);
        }
    }

    fn note_entry_back(&mut self, owner: NodeId, entry: &PackedInstance) {
        self.note_owner_back(owner);
        let rank = self.compat.unranked.vanished.get_mut(&owner).and_then(|entries| entries.ranks.remove(entry.id()));
        let Some(rank) = rank.filter(|_| !entry.is_shared()) else { return };
        let instance = entry.unpack();
        let mut replica = Replica::new(owner, entry.clone(), &instance);
        replica.rank = rank;
        if let Some(stray) = StrayReplica::of(&replica, &self.ledger.history(&SharedId::in_catalog(&instance))) {
            self.compat.unranked.stray.insert((owner, entry.id().clone()), stray);
            self.compat.has_changed = true;
        }
    }
}
