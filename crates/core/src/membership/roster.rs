//! The list of members: every member by its id, the ring of the present ones, and the tombstones of those that are gone
//! for good. Other modules decide which state a member is in.

use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::id_map::{IdMap, Place, PlaceOrder};
use crate::membership::last_heard::HeardSlots;
use crate::membership::name_hashes::NameHashes;
use crate::membership::ring::{RING_SEED, Ring, position};
pub(crate) use crate::membership::roster_entry::RosterEntry;
use crate::membership::status_update::StatusUpdate;
use crate::membership::tombstones::MemberTombstones;
pub use crate::membership::tombstones::{MEMBER_TOMBSTONE_KEPT, MEMBER_TOMBSTONES_MAX};
use crate::membership::{Generation, Member, MemberState, NodeId, Peer};
use crate::records::MemberRecord;
use crate::sorted_map::SortedSet;
use crate::time::Time;

/// Limit on known members, in any state. Absent members make room for further ones, and present ones do not.
pub const MEMBERS_MAX: usize = 20_000;

/// How many children each member has in the tree along which gossip is sent.
const TREE_FANOUT: usize = 4;

/// The list of all members except this one.
#[derive(Debug)]
pub(crate) struct Roster {
    position: u64,
    entries: IdMap<RosterEntry>,
    /// The present members.
    present: Ring,
    /// The reachable and the suspected members. Only these members pass gossip on.
    reachable_ring: Ring,
    /// The members that are down or have left, in the order in which they make room.
    absent: SortedSet<AbsentKey>,
    /// Counts the changes that `revision()` describes.
    revision: u64,
    /// All members, sorted by the hash of the address and then by id.
    by_addr: PlaceOrder,
    /// The names in the records that the program was told about.
    names: NameHashes,
    heard_slots: HeardSlots,
    /// Fingerprint over the present members and the incarnations of those that are unreachable.
    fingerprint: u64,
    /// Fingerprint over the reachable and the suspected members.
    reachable: u64,
    tombstones: MemberTombstones,
    /// Number of tombstones that were deleted before they expired, because there were too many.
    pub(crate) tombstones_limited: u64,
    has_had_workers: bool,
    has_had_zones: bool,
}

/// Those that have left come first, then those that are known to have ended, and among equals the oldest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct AbsentKey {
    is_down: bool,
    may_return: bool,
    since: Time,
    id: NodeId,
}

impl AbsentKey {
    fn new(entry: &RosterEntry) -> Self {
        let is_down = entry.state == MemberState::Down;
        Self { is_down, may_return: entry.is_down_without_proof(), since: entry.since, id: entry.peer.id }
    }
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
            present: Ring::new(position(me)),
            reachable_ring: Ring::new(position(me)),
            absent: SortedSet::new(),
            revision: 0,
            by_addr: PlaceOrder::new(),
            names: NameHashes::default(),
            heard_slots: HeardSlots::default(),
            fingerprint: 0,
            reachable: 0,
            tombstones: MemberTombstones::default(),
            tombstones_limited: 0,
            has_had_workers: false,
            has_had_zones: false,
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
        self.present.set_own_position(self.position, &self.entries);
        self.reachable_ring.set_own_position(self.position, &self.entries);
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

    /// The unreachable members, in order of the ring. The entries of the others are not read.
    pub(crate) fn unreachable(&self) -> impl Iterator<Item = &RosterEntry> {
        self.present.without(&self.reachable_ring).map(|place| self.entries.at(place).1)
    }

    /// Number of present members.
    pub(crate) const fn present_len(&self) -> usize {
        self.present.len()
    }

    /// Number of reachable and suspected members.
    pub(crate) const fn reachable_len(&self) -> usize {
        self.reachable_ring.len()
    }

    /// The members that are down or have left, in the order in which they make room.
    pub(crate) fn absent(&self) -> impl Iterator<Item = (NodeId, &RosterEntry)> {
        self.absent.iter().map(|key| (key.id, &self.entries[key.id]))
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
        let alike = self.by_addr.alike_from(self.addr_index(hash, NodeId(0)), hash).map(|place| self.entries.at(place));
        let claims = alike.take_while(move |(_, entry)| addr_hash(entry.peer.addr) == hash);
        claims.filter(move |(_, entry)| entry.peer.addr == addr).map(|(id, _)| id)
    }

    /// The index in `by_addr` of the member `id` whose address has this hash, or the index that it would get.
    fn addr_index(&self, hash: u64, id: NodeId) -> usize {
        self.by_addr.count_before(hash, |place| {
            let (other, entry) = self.entries.at(place);
            (addr_hash(entry.peer.addr), other) < (hash, id)
        })
    }

    /// Whether a present member listens at an address.
    pub(crate) fn is_present_at(&self, addr: SocketAddr) -> bool {
        self.at(addr).any(|id| self.entries.get(id).is_some_and(|entry| entry.state.is_present()))
    }

    /// Adds a generation of a member in the given state, and replaces what was known of the member. What the program
    /// was told about the member, and the time of its last message, are kept.
    pub(crate) fn insert(&mut self, peer: impl Into<Arc<Peer>>, state: MemberState, now: Time) {
        let peer = peer.into();
        let id = peer.id;
        let hash = addr_hash(peer.addr);
        let entry = match self.take(id) {
            Some(before) => before.into_generation(peer, state, now),
            None => RosterEntry::new(peer, state, now, &mut self.heard_slots),
        };
        let place = self.entries.insert(id, entry);
        self.by_addr.insert(self.addr_index(hash, id), hash, place);
        self.add_to_indices(place);
    }

    /// Whether a generation of a member replaces the known one.
    pub(crate) fn is_replaced_by(&self, peer: &Peer) -> bool {
        self.entries.get(peer.id).is_none_or(|entry| peer.rank() > entry.peer.rank())
    }

    /// Applies a status update about a member's present generation, if it is newer. Returns whether it was.
    pub(crate) fn apply_update(&mut self, update: &StatusUpdate, now: Time) -> bool {
        let id = update.subject;
        let Some(place) = self.entries.place(id) else { return false };
        let (_, entry) = self.entries.at(place);
        let mut standing = entry.status;
        if entry.peer.generation != update.generation || !standing.apply(update, now) {
            return false;
        }
        self.remove_from_indices(place);
        let entry = self.entries.get_mut(id).expect("just looked at");
        entry.status = standing;
        if entry.state.is_present() {
            let state = if standing.finding.is_failure() { MemberState::Unreachable } else { MemberState::Reachable };
            if entry.state != state {
                entry.state = state;
                entry.since = now;
            }
        }
        self.add_to_indices(place);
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
    fn add_to_indices(&mut self, place: Place) {
        self.revision += 1;
        let (_, entry) = self.entries.at(place);
        if !entry.state.is_present() {
            self.absent.insert(AbsentKey::new(entry));
            return;
        }
        self.present.insert(place, &self.entries);
        let share = fingerprint_of(&entry.peer, entry.status.unreachable_incarnation());
        self.fingerprint = self.fingerprint.wrapping_add(share);
        if entry.state != MemberState::Unreachable {
            self.reachable_ring.insert(place, &self.entries);
            self.reachable = self.reachable.wrapping_add(fingerprint_of(&entry.peer, 0));
        }
    }

    /// Removes a member from the indices for its state. Must be called before the state changes.
    fn remove_from_indices(&mut self, place: Place) {
        self.revision += 1;
        let (_, entry) = self.entries.at(place);
        if !entry.state.is_present() {
            self.absent.remove(&AbsentKey::new(entry));
            return;
        }
        self.present.remove(place, &self.entries);
        let share = fingerprint_of(&entry.peer, entry.status.unreachable_incarnation());
        self.fingerprint = self.fingerprint.wrapping_sub(share);
        if entry.state != MemberState::Unreachable {
            self.reachable_ring.remove(place, &self.entries);
            self.reachable = self.reachable.wrapping_sub(fingerprint_of(&entry.peer, 0));
        }
    }

    /// Whether any member has been a worker of another.
    pub(crate) const fn has_had_workers(&self) -> bool {
        self.has_had_workers
    }

    /// Whether any member has named a zone.
    pub(crate) const fn has_had_zones(&self) -> bool {
        self.has_had_zones
    }

    /// Notes that the program is told about a member and its own record. Returns the member in the form in which the
    /// program gets it.
    pub(crate) fn set_reported(&mut self, id: NodeId, record: Arc<MemberRecord>) -> Option<Arc<Member>> {
        let entry = self.entries.get_mut(id)?;
        self.has_had_workers |= record.tags.get(crate::records::MemberTags::WORKER_OF).is_some();
        self.has_had_zones |= !record.zone.is_empty();
        let before = entry.reported_record().map(|before| &before.name);
        if before != Some(&record.name) {
            before.inspect(|name| self.names.remove(name));
            self.names.add(&record.name);
        }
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
        let entry = self.take(id)?;
        entry.reported_record().inspect(|record| self.names.remove(&record.name));
        Some(entry)
    }

    /// Whether two members, this one included, may have the same name.
    pub(crate) fn may_have_namesakes(&mut self, own_name: &str) -> bool {
        self.names.may_repeat(own_name)
    }

    fn take(&mut self, id: NodeId) -> Option<RosterEntry> {
        let place = self.entries.place(id)?;
        self.remove_from_indices(place);
        let (_, entry) = self.entries.at(place);
        self.by_addr.remove(self.addr_index(addr_hash(entry.peer.addr), id));
        self.entries.remove(id)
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
        self.present.successors().map(|place| self.entries.at(place)).map(|(id, entry)| (id, entry.state))
    }

    /// The next reachable or suspected member behind this one on the ring.
    pub(crate) fn successor(&self) -> Option<NodeId> {
        self.reachable_successors().next()
    }

    /// The reachable and the suspected members behind this one on the ring, in order.
    pub(crate) fn reachable_successors(&self) -> impl Iterator<Item = NodeId> {
        self.reachable_ring.successors().map(|place| self.id_at(place))
    }

    /// The unreachable member with this index, in order of the ring. Larger indices start again at the first.
    pub(crate) fn nth_unreachable(&self, index: usize) -> Option<NodeId> {
        let wanted = index.checked_rem(self.present.len() - self.reachable_ring.len())?;
        // Before any member, the number of unreachable ones is the number of present ones less the number of reachable
        // ones. The wanted member is the last one with no more than `wanted` before it.
        let id_of = |at: usize| self.id_at(self.present.at(at));
        let mut low = 0;
        let mut high = self.present.len();
        while high - low > 1 {
            let middle = usize::midpoint(low, high);
            if middle - self.reachable_ring.index_of(id_of(middle), &self.entries) <= wanted {
                low = middle;
            } else {
                high = middle;
            }
        }
        Some(id_of(low))
    }

    /// The member with this index among the reachable and the suspected ones. To draw one at random, choose an index
    /// below [`reachable_len`](Self::reachable_len).
    pub(crate) fn nth_reachable(&self, index: usize) -> Option<NodeId> {
        (index < self.reachable_ring.len()).then(|| self.id_at(self.reachable_ring.at(index)))
    }

    /// The reachable and the suspected members in a part of the ring.
    pub(crate) fn reachable_in(&self, part: RangeInclusive<u64>) -> impl Iterator<Item = &RosterEntry> {
        let first = self.reachable_ring.count_below(*part.start(), &self.entries);
        let members = self.reachable_ring.from(first).map(|place| self.entries.at(place));
        members.take_while(move |(id, _)| position(*id) <= *part.end()).map(|(_, entry)| entry)
    }

    /// Chooses the members that pass gossip on for this one, in the part of the ring from this member to `until`.
    /// Returns each with the end of its own part. The parts cover the range and do not overlap, so gossip reaches each
    /// member once. Unreachable members are left out, because they would not pass the gossip on to the members in their
    /// parts.
    pub(crate) fn gossip_children(&self, until: u64) -> Vec<(NodeId, u64)> {
        let len = self.reachable_ring.len();
        let start = self.reachable_ring.after_own();
        let end = self.reachable_ring.count_below(until, &self.entries);
        let count = match () {
            () if until == self.position => len,
            () if until > self.position => end - start,
            () => len - start + end,
        };
        let parts = TREE_FANOUT.min(count);
        let nth = |offset: usize| self.id_at(self.reachable_ring.at((start + offset) % len));
        (0..parts)
            .map(|part| {
                let first = part * count / parts;
                let next = (part + 1) * count / parts;
                let end = if next < count { position(nth(next)) } else { until };
                (nth(first), end)
            })
            .collect()
    }

    fn id_at(&self, place: Place) -> NodeId {
        self.entries.at(place).0
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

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
            prop_assert!(roster.unreachable().map(|entry| entry.peer.id).eq(drawn.iter().copied()));
            prop_assert_eq!(roster.nth_unreachable(drawn.len()), drawn.first().copied());
            prop_assert_eq!(BTreeSet::from_iter(drawn), unreachable);
        }
    }

    /// With this many members, the stored parts of many hashes are alike.
    #[test]
    fn the_ring_and_the_addresses_stay_in_order_among_thousands_of_members() {
        let mut roster = roster(0, 1..=3_000);
        for id in (3..=3_000).step_by(3) {
            roster.remove(NodeId(id));
        }
        roster.set_own_id(NodeId(4_000));
        roster.insert(peer(4_001), MemberState::Reachable, Time::ZERO);
        let mut ids: Vec<_> = (1..=3_000).filter(|id| id % 3 != 0).chain([4_001]).map(NodeId).collect();
        ids.sort_by_key(|id| position(*id).wrapping_sub(roster.position()));
        assert!(roster.successors().map(|(id, _)| id).eq(ids));
        for id in 1..=3_000 {
            assert!(roster.at(peer(id).addr).eq((id % 3 != 0).then_some(NodeId(id))), "{id}");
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
