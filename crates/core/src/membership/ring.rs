//! Members in order of their positions on the ring, as seen from one member.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::NodeId;
use super::roster_entry::RosterEntry;
use crate::id_map::{IdMap, Place, PlaceOrder};

/// Hash seed that separates positions on the ring from other uses of the same hash.
pub(super) const RING_SEED: u64 = 0x7469_6469_6e67_7331;

/// The position of a member on the ring. Never 0, which means "no position" in datagrams.
pub(super) fn position(id: NodeId) -> u64 {
    xxh3_64_with_seed(&id.0.to_le_bytes(), RING_SEED).max(1)
}

/// Some members of a roster, sorted by position and then by id. Each function gets the entries of that roster.
#[derive(Debug)]
pub(super) struct Ring {
    order: PlaceOrder,
    own_position: u64,
    /// The index of the first member behind `own_position`. It is stored, because every probe round needs it.
    after_own: usize,
}

impl Ring {
    pub(super) const fn new(own_position: u64) -> Self {
        Self { order: PlaceOrder::new(), own_position, after_own: 0 }
    }

    pub(super) fn set_own_position(&mut self, own_position: u64, entries: &IdMap<RosterEntry>) {
        self.own_position = own_position;
        self.after_own = self.order.count_before(own_position, |place| position(entries.at(place).0) <= own_position);
    }

    pub(super) const fn len(&self) -> usize {
        self.order.len()
    }

    /// The index of the first member behind the own position; the length if there is none.
    pub(super) const fn after_own(&self) -> usize {
        self.after_own
    }

    pub(super) fn at(&self, index: usize) -> Place {
        self.order.at(index)
    }

    /// The members from `index` up to the highest position.
    pub(super) fn from(&self, index: usize) -> impl Iterator<Item = Place> {
        self.order.from(index)
    }

    /// All members, once around the ring from the own position.
    pub(super) fn successors(&self) -> impl Iterator<Item = Place> {
        self.from(self.after_own).chain(self.from(0).take(self.after_own))
    }

    /// The members that `part` lacks. `part` must have no others than this ring.
    pub(super) fn without<'r>(&'r self, part: &'r Self) -> impl Iterator<Item = Place> + 'r {
        let mut of_part = part.from(0).peekable();
        self.from(0).filter(move |place| of_part.next_if_eq(place).is_none()).take(self.len() - part.len())
    }

    /// The number of members whose position is below `at`.
    pub(super) fn count_below(&self, at: u64, entries: &IdMap<RosterEntry>) -> usize {
        self.order.count_before(at, |place| position(entries.at(place).0) < at)
    }

    /// The index of a member, or the index that it would get.
    pub(super) fn index_of(&self, id: NodeId, entries: &IdMap<RosterEntry>) -> usize {
        let key = |id: NodeId| (position(id), id);
        self.order.count_before(position(id), |place| key(entries.at(place).0) < key(id))
    }

    pub(super) fn insert(&mut self, place: Place, entries: &IdMap<RosterEntry>) {
        let (id, _) = entries.at(place);
        self.order.insert(self.index_of(id, entries), position(id), place);
        self.after_own += usize::from(position(id) <= self.own_position);
    }

    /// Removes a member, if the ring has it.
    pub(super) fn remove(&mut self, place: Place, entries: &IdMap<RosterEntry>) {
        let index = self.index_of(entries.at(place).0, entries);
        if self.from(index).next() == Some(place) {
            self.order.remove(index);
            self.after_own -= usize::from(index < self.after_own);
        }
    }
}
