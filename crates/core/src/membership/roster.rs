//! The list of members: every member by its id, the ring of the present ones, and the tombstones of those that are gone
//! for good. Other modules decide which state a member is in.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::id_map::{IdMap, grow};
pub(crate) use crate::membership::roster_entry::RosterEntry;
use crate::membership::status_update::StatusUpdate;
use crate::membership::tombstones::MemberTombstones;
pub use crate::membership::tombstones::{MEMBER_TOMBSTONE_KEPT, MEMBER_TOMBSTONES_MAX};
use crate::membership::{Generation, Member, MemberState, NodeId, Peer};
use crate::records::MemberRecord;
use crate::time::Time;

/// Limit on known members, in any state. Further members are not added.
pub const MEMBERS_MAX: usize = 20_000;

/// How many children each member has in the tree along which gossip is sent.
const TREE_FANOUT: usize = 4;

/// Hash seed that separates positions on the ring from other uses of the same hash.
const RING_SEED: u64 = 0x7469_6469_6e67_7331;

/// The list of all members except this one.
#[derive(Debug)]
pub(crate) struct Roster {
    position: u64,
    entries: IdMap<RosterEntry>,
    /// The present members, in order of their positions on the ring.
    present: Vec<(u64, NodeId)>,
    /// The reachable and the suspected members, in order of their positions on the ring. Only these members pass gossip
    /// on.
    reachable_ring: Vec<(u64, NodeId)>,
    /// Index in `present` of the first member behind this one on the ring.
    present_after: usize,
    /// Index in `reachable_ring` of the first member behind this one on the ring.
    reachable_after: usize,
    /// The members that are down or have left.
    absent: BTreeSet<NodeId>,
    /// Counts the changes that `revision()` describes.
    revision: u64,
    /// For each member the hash of its address, and its id; sorted.
    by_addr: Vec<(u64, NodeId)>,
    /// Fingerprint over the present members and the incarnations of those that are unreachable.
    fingerprint: u64,
    /// Fingerprint over the reachable and the suspected members.
    reachable: u64,
    tombstones: MemberTombstones,
    /// Number of tombstones that were deleted before they expired, because there were too many.
    pub(crate) tombstones_limited: u64,
}

/// The position of a member on the ring. Never 0, which means "no position" in datagrams.
fn position(id: NodeId) -> u64 {
    xxh3_64_with_seed(&id.0.to_le_bytes(), RING_SEED).max(1)
}

/// The hash by which members are looked up by address. Different addresses may share one.
fn addr_hash(addr: SocketAddr) -> u64 {
    let mut bytes = [0; 18];
    match addr.ip() {
        IpAddr::V4(ip) => bytes[..4].copy_from_slice(&ip.octets()),
        IpAddr::V6(ip) => bytes[..16].copy_from_slice(&ip.octets()),
    }
    bytes[16..].copy_from_slice(&addr.port().to_le_bytes());
    xxh3_64_with_seed(&bytes, RING_SEED)
}

/// What a present member adds to the fingerprint. `accused_turn` is the incarnation if the member is unreachable,
/// otherwise 0.
pub fn fingerprint_of(peer: &Peer, accused_turn: u32) -> u64 {
    let mut bytes = [0; 24];
    bytes[..8].copy_from_slice(&peer.id.0.to_le_bytes());
    bytes[8..16].copy_from_slice(&peer.epoch().to_le_bytes());
    bytes[16..].copy_from_slice(&peer.nonce.to_le_bytes());
    xxh3_64_with_seed(&bytes, u64::from(peer.generation.renewals()) | u64::from(accused_turn) << 16)
}

impl Roster {
    /// Creates an empty list for the member `me`.
    pub(crate) fn new(me: NodeId) -> Self {
        Self {
            position: position(me),
            entries: IdMap::new(),
            present: Vec::new(),
            reachable_ring: Vec::new(),
            present_after: 0,
            reachable_after: 0,
            absent: BTreeSet::new(),
            revision: 0,
            by_addr: Vec::new(),
            fingerprint: 0,
            reachable: 0,
            tombstones: MemberTombstones::default(),
            tombstones_limited: 0,
        }
    }

    /// The position of this member on the ring. A range that ends at this position covers the whole ring.
    pub(crate) const fn position(&self) -> u64 {
        self.position
    }

    /// Gives this member another id, and with it another position on the ring.
    pub(crate) fn set_own_id(&mut self, me: NodeId) {
        self.position = position(me);
        self.revision += 1;
        self.update_successors();
    }

    pub(crate) fn get(&self, id: NodeId) -> Option<&RosterEntry> {
        self.entries.get(id)
    }

    /// Number of known members, in any state.
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Every member known, in order of their ids.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &RosterEntry)> {
        self.entries.iter()
    }

    /// The present members, in order of their ids.
    pub(crate) fn present(&self) -> impl Iterator<Item = &RosterEntry> {
        self.entries.values().filter(|entry| entry.state.is_present())
    }

    /// Number of present members.
    pub(crate) const fn present_len(&self) -> usize {
        self.present.len()
    }

    /// Number of reachable and suspected members.
    pub(crate) const fn reachable_len(&self) -> usize {
        self.reachable_ring.len()
    }

    /// The members that are down or have left, in order of their ids.
    pub(crate) fn absent(&self) -> impl Iterator<Item = (NodeId, &RosterEntry)> {
        self.absent.iter().map(|id| (*id, &self.entries[*id]))
    }

    /// A number that grows whenever a member is added, replaced or removed, or its own record or a status update about
    /// it is applied. As long as it is the same, the same members are present, at the same addresses. It does not grow
    /// when a member becomes suspected, or is no longer suspected.
    pub(crate) const fn revision(&self) -> u64 {
        self.revision
    }

    /// Fingerprint over the present members without this one, whatever their order.
    pub(crate) const fn fingerprint(&self) -> u64 {
        self.fingerprint
    }

    /// Fingerprint over the reachable and the suspected members, without this one.
    pub(crate) const fn reachable_fingerprint(&self) -> u64 {
        self.reachable
    }

    /// Whether a member is reachable or only suspected.
    pub(crate) fn is_reachable(&self, id: NodeId) -> bool {
        self.entries.get(id).is_some_and(|entry| entry.state.is_present() && entry.state != MemberState::Unreachable)
    }

    /// Whether another member can be added.
    pub(crate) fn has_room(&self) -> bool {
        self.entries.len() < MEMBERS_MAX
    }

    /// The members that claim an address, whatever their state.
    pub(crate) fn at(&self, addr: SocketAddr) -> impl Iterator<Item = NodeId> {
        let hash = addr_hash(addr);
        let start = self.by_addr.partition_point(|&(other, _)| other < hash);
        let claims = self.by_addr[start..].iter().take_while(move |&&(other, _)| other == hash).map(|&(_, id)| id);
        claims.filter(move |id| self.entries.get(*id).is_some_and(|entry| entry.peer.addr == addr))
    }

    /// Whether a present member listens at an address.
    pub(crate) fn is_present_at(&self, addr: SocketAddr) -> bool {
        self.at(addr).any(|id| self.entries.get(id).is_some_and(|entry| entry.state.is_present()))
    }

    /// Adds a generation of a member in the given state, and replaces what was known of the member. What the program
    /// was told about the member, and the time of its last message, are kept.
    pub(crate) fn insert(&mut self, peer: Peer, state: MemberState, now: Time) {
        let entry = match self.remove(peer.id) {
            Some(before) => before.into_generation(peer, state, now),
            None => RosterEntry::new(peer, state, now),
        };
        let claim = (addr_hash(peer.addr), peer.id);
        if let Err(index) = self.by_addr.binary_search(&claim) {
            grow(&mut self.by_addr);
            self.by_addr.insert(index, claim);
        }
        self.entries.insert(peer.id, entry);
        self.add_to_indices(peer.id);
    }

    /// Whether a generation of a member replaces the known one.
    pub(crate) fn is_replaced_by(&self, peer: &Peer) -> bool {
        self.entries.get(peer.id).is_none_or(|entry| peer.rank() > entry.peer.rank())
    }

    /// Applies a status update about a member's present generation, if it is newer. Returns whether it was.
    pub(crate) fn apply_update(&mut self, verdict: &StatusUpdate, now: Time) -> bool {
        let id = verdict.subject;
        let Some(entry) = self.entries.get(id).filter(|entry| entry.peer.generation == verdict.generation) else {
            return false;
        };
        let mut standing = entry.status;
        if !standing.apply(verdict, now) {
            return false;
        }
        self.remove_from_indices(id);
        let entry = self.entries.get_mut(id).expect("just looked at");
        entry.status = standing;
        if entry.state.is_present() {
            let state = if standing.finding.is_failure() { MemberState::Unreachable } else { MemberState::Reachable };
            if entry.state != state {
                (entry.state, entry.since) = (state, now);
            }
        }
        self.add_to_indices(id);
        true
    }

    /// Notes whether this member itself can reach another one. If the other one is published as unreachable, this
    /// changes nothing. Returns whether the state changed.
    pub(crate) fn set_suspect(&mut self, id: NodeId, is_suspect: bool) -> bool {
        let (from, to) = match is_suspect {
            true => (MemberState::Reachable, MemberState::Suspect),
            false => (MemberState::Suspect, MemberState::Reachable),
        };
        match self.entries.get_mut(id).filter(|entry| entry.state == from) {
            Some(entry) => {
                entry.state = to;
                true
            }
            None => false,
        }
    }

    /// Adds a member to the indices for its state.
    fn add_to_indices(&mut self, id: NodeId) {
        self.revision += 1;
        let entry = &self.entries[id];
        if !entry.state.is_present() {
            self.absent.insert(id);
            return;
        }
        let at = (position(id), id);
        let rings =
            [Some(&mut self.present), (entry.state != MemberState::Unreachable).then_some(&mut self.reachable_ring)];
        for ring in rings.into_iter().flatten() {
            let index = ring.partition_point(|other| *other < at);
            grow(ring);
            ring.insert(index, at);
        }
        let share = fingerprint_of(&entry.peer, entry.status.unreachable_incarnation());
        self.fingerprint = self.fingerprint.wrapping_add(share);
        if entry.state != MemberState::Unreachable {
            self.reachable = self.reachable.wrapping_add(fingerprint_of(&entry.peer, 0));
        }
        self.update_successors();
    }

    /// Removes a member from the indices for its state. Must be called before the state changes.
    fn remove_from_indices(&mut self, id: NodeId) {
        self.revision += 1;
        let entry = &self.entries[id];
        if !entry.state.is_present() {
            self.absent.remove(&id);
            return;
        }
        let at = (position(id), id);
        for ring in [&mut self.present, &mut self.reachable_ring] {
            if let Ok(index) = ring.binary_search(&at) {
                ring.remove(index);
            }
        }
        let share = fingerprint_of(&entry.peer, entry.status.unreachable_incarnation());
        self.fingerprint = self.fingerprint.wrapping_sub(share);
        if entry.state != MemberState::Unreachable {
            self.reachable = self.reachable.wrapping_sub(fingerprint_of(&entry.peer, 0));
        }
        self.update_successors();
    }

    /// Notes that the program is told about a member and its own record. Returns the member in the form in which the
    /// program gets it.
    pub(crate) fn set_reported(&mut self, id: NodeId, record: Arc<MemberRecord>) -> Option<Arc<Member>> {
        let entry = self.entries.get_mut(id)?;
        entry.set_reported(record);
        self.revision += 1;
        entry.reported_member()
    }

    /// Notes that the program is told about a known member in another state. Returns the member in the form in which
    /// the program gets it; `None` if the program was never told about the member.
    pub(crate) fn set_reported_state(&mut self, id: NodeId, state: MemberState) -> Option<Arc<Member>> {
        let entry = self.entries.get_mut(id)?;
        entry.set_reported_state(state);
        entry.reported_member()
    }

    /// Removes a member from the list.
    pub(crate) fn remove(&mut self, id: NodeId) -> Option<RosterEntry> {
        if !self.entries.contains_key(id) {
            return None;
        }
        self.remove_from_indices(id);
        let entry = self.entries.remove(id).expect("just looked for");
        if let Ok(index) = self.by_addr.binary_search(&(addr_hash(entry.peer.addr), id)) {
            self.by_addr.remove(index);
        }
        Some(entry)
    }

    /// Adds a tombstone: this generation of a member and all earlier ones cannot return for [`MEMBER_TOMBSTONE_KEPT`].
    pub(crate) fn add_tombstone(&mut self, id: NodeId, generation: Generation, now: Time) {
        let is_one_removed = self.tombstones.add(id, generation, now);
        self.tombstones_limited += u64::from(is_one_removed);
    }

    /// The latest generation of a member that has a tombstone.
    pub(crate) fn tombstone(&self, id: NodeId) -> Option<Generation> {
        self.tombstones.generation(id)
    }

    /// Whether a generation of a member has a tombstone, so that it cannot return.
    pub(crate) fn has_tombstone(&self, id: NodeId, generation: Generation) -> bool {
        self.tombstone(id).is_some_and(|latest| generation <= latest)
    }

    /// Number of tombstones.
    pub(crate) fn tombstones_len(&self) -> usize {
        self.tombstones.len()
    }

    /// Removes tombstones older than `kept`. `kept` is [`MEMBER_TOMBSTONE_KEPT`], or less in the simulator.
    pub(crate) fn remove_old_tombstones(&mut self, now: Time, kept: Duration) {
        self.tombstones.remove_old(now, kept);
    }

    /// The present members behind this one on the ring, in order, each with its state.
    pub(crate) fn successors(&self) -> impl Iterator<Item = (NodeId, MemberState)> {
        let (before, after) = self.present.split_at(self.present_after);
        after.iter().chain(before).map(|&(_, id)| (id, self.entries[id].state))
    }

    /// The next reachable or suspected member behind this one on the ring.
    pub(crate) fn successor(&self) -> Option<NodeId> {
        self.reachable_ring.get(self.reachable_after).or_else(|| self.reachable_ring.first()).map(|&(_, id)| id)
    }

    /// The unreachable member with this index, in order of the ring. Larger indices start again at the first.
    pub(crate) fn nth_unreachable(&self, index: usize) -> Option<NodeId> {
        let lost = self.present.len() - self.reachable_ring.len();
        if lost == 0 {
            return None;
        }
        // Up to any position, the number of unreachable members is the number of present ones less the number of
        // reachable ones.
        let is_before = |place: &(u64, NodeId)| {
            let [present, reachable] =
                [&self.present, &self.reachable_ring].map(|on| on.partition_point(|other| other <= place));
            present - reachable <= index % lost
        };
        self.present.get(self.present.partition_point(is_before)).map(|&(_, id)| id)
    }

    /// The member with this index among the reachable and the suspected ones. To draw one at random, choose an index
    /// below [`reachable_len`](Self::reachable_len).
    pub(crate) fn nth_reachable(&self, index: usize) -> Option<NodeId> {
        self.reachable_ring.get(index).map(|&(_, id)| id)
    }

    /// The reachable and the suspected members in a part of the ring.
    pub(crate) fn reachable_in(&self, part: RangeInclusive<u64>) -> impl Iterator<Item = &RosterEntry> {
        let first = self.reachable_ring.partition_point(|(at, _)| at < part.start());
        self.reachable_ring[first..]
            .iter()
            .take_while(move |(at, _)| at <= part.end())
            .map(|&(_, id)| &self.entries[id])
    }

    /// Chooses the members that pass gossip on for this one, in the part of the ring from this member to `until`.
    /// Returns each with the end of its own part. The parts cover the range and do not overlap, so gossip reaches each
    /// member once. Unreachable members are left out, because they would not pass the gossip on to the members in their
    /// parts.
    pub(crate) fn gossip_children(&self, until: u64) -> Vec<(NodeId, u64)> {
        let len = self.reachable_ring.len();
        let start = self.reachable_after;
        let end = self.reachable_ring.partition_point(|&(at, _)| at < until);
        let count = match () {
            () if until == self.position => len,
            () if until > self.position => end - start,
            () => len - start + end,
        };
        let parts = TREE_FANOUT.min(count);
        let nth = |offset: usize| self.reachable_ring[(start + offset) % len];
        (0..parts)
            .map(|part| {
                let first = part * count / parts;
                let next = (part + 1) * count / parts;
                let end = if next < count { nth(next).0 } else { until };
                (nth(first).1, end)
            })
            .collect()
    }

    /// Finds the first members behind this one on the ring. This is done whenever the ring changes, because every probe
    /// round needs these members.
    fn update_successors(&mut self) {
        let is_before = |&(at, _): &(u64, NodeId)| at <= self.position;
        self.present_after = self.present.partition_point(is_before);
        self.reachable_after = self.reachable_ring.partition_point(is_before);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn peer(id: u64) -> Peer {
        let addr = SocketAddr::from(([10, 0, (id >> 8) as u8, id as u8], 7900));
        Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: id }
    }

    fn roster(me: u64, others: impl IntoIterator<Item = u64>) -> Roster {
        let mut roster = Roster::new(NodeId(me));
        for id in others {
            roster.insert(peer(id), MemberState::Reachable, Time::ZERO);
        }
        roster
    }

    /// Follows the gossip tree from `me`, as if all members had the same list, and counts how often each member is
    /// reached.
    fn reached(ids: &[u64], me: u64) -> BTreeMap<u64, usize> {
        let mut reached = BTreeMap::new();
        let mut todo = vec![(me, position(NodeId(me)))];
        while let Some((at, until)) = todo.pop() {
            let others = ids.iter().copied().filter(|id| *id != at);
            for (child, end) in roster(at, others).gossip_children(until) {
                *reached.entry(child.0).or_insert(0) += 1;
                todo.push((child.0, end));
            }
        }
        reached
    }

    proptest! {
        #[test]
        fn the_tree_reaches_every_member_exactly_once(count in 1u64..90, root in 0u64..90) {
            let ids: Vec<_> = (1..=count).collect();
            let root = root % count + 1;
            let reached = reached(&ids, root);
            prop_assert_eq!(reached.len() as u64, count - 1);
            prop_assert!(reached.values().all(|times| *times == 1));
            prop_assert!(!reached.contains_key(&root));
        }

        #[test]
        fn each_unreachable_member_is_drawn_at_one_index(lost in proptest::collection::vec(any::<bool>(), 1..60)) {
            let mut roster = Roster::new(NodeId(0));
            for (id, is_lost) in (1..).zip(&lost) {
                let state = if *is_lost { MemberState::Unreachable } else { MemberState::Reachable };
                roster.insert(peer(id), state, Time::ZERO);
            }
            let by_ring = roster.successors().filter(|(_, state)| *state == MemberState::Unreachable);
            let unreachable: BTreeSet<_> = by_ring.map(|(id, _)| id).collect();
            let drawn: Vec<_> = (0..unreachable.len()).filter_map(|index| roster.nth_unreachable(index)).collect();
            prop_assert_eq!(drawn.len(), unreachable.len());
            prop_assert_eq!(roster.nth_unreachable(drawn.len()), drawn.first().copied());
            prop_assert_eq!(BTreeSet::from_iter(drawn), unreachable);
        }
    }

    #[test]
    fn the_fingerprint_counts_the_present_whatever_the_order() {
        let one = roster(9, [1, 2, 3]);
        let mut other = roster(9, [3, 1, 2, 4]);
        assert_ne!(one.fingerprint(), other.fingerprint());
        other.insert(peer(4), MemberState::Down, Time::ZERO);
        assert_eq!(one.fingerprint(), other.fingerprint());
        assert_eq!(other.present_len(), 3);
    }

    #[test]
    fn a_tombstone_covers_its_generation_and_all_earlier_ones() {
        let mut roster = roster(9, []);
        roster.add_tombstone(NodeId(1), Generation::new(5, 2), Time::ZERO);
        assert!(roster.has_tombstone(NodeId(1), Generation::new(5, 2)));
        assert!(roster.has_tombstone(NodeId(1), Generation::new(4, 9)));
        assert!(!roster.has_tombstone(NodeId(1), Generation::new(5, 3)));
        roster.add_tombstone(NodeId(1), Generation::new(5, 1), Time::ZERO);
        assert!(roster.has_tombstone(NodeId(1), Generation::new(5, 2)), "a tombstone never covers less");
        roster
            .remove_old_tombstones(Time::ZERO + MEMBER_TOMBSTONE_KEPT + Duration::from_secs(1), MEMBER_TOMBSTONE_KEPT);
        assert!(!roster.has_tombstone(NodeId(1), Generation::new(5, 2)));
    }

    #[test]
    fn members_are_found_by_address() {
        let mut roster = roster(9, [1]);
        let mut second = peer(2);
        second.addr = peer(1).addr;
        roster.insert(second, MemberState::Down, Time::ZERO);
        assert_eq!(roster.at(second.addr).collect::<Vec<_>>(), [NodeId(1), NodeId(2)]);
        roster.remove(NodeId(1));
        assert!(!roster.is_present_at(second.addr));
    }
}
