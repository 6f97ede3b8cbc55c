//! A map from member ids to values, sorted by id, and further orders of the same values. They need little memory,
//! because a cluster has one entry for each pair of members.

use std::ops::Index;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::membership::NodeId;

/// A search begins where the hash is expected, and moves by this many positions in its first step.
const FIRST_STEP: usize = 8;

/// Values are stored in pages of this many. One growing vector would leave a hole in the heap at each move, and the
/// vectors of thousands of simulated members grow together, so that none fits into the hole of another.
const PAGE_LEN: usize = 128;

/// How many of the places that were found last are remembered. Most inputs ask for the same few members many times.
const RECENT_LEN: usize = 8;

/// Where an [`IdMap`] stores a value. It stays the same until the value is removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Place(u16);

impl Place {
    /// The page, and the index in it.
    const fn in_pages(self) -> (usize, usize) {
        (self.0 as usize / PAGE_LEN, self.0 as usize % PAGE_LEN)
    }
}

/// A map from at most 65,536 member ids to `T`. An entry costs twelve bytes in addition to its value. The places of
/// removed values are used again, and less than one page is spare.
#[derive(Debug)]
pub(crate) struct IdMap<T> {
    by_id: PlaceOrder,
    pages: Vec<Vec<Option<(NodeId, T)>>>,
    free: Vec<Place>,
    /// By the lowest bits of an id: its highest 16 bits, and the place at which it was found.
    recent: [AtomicU32; RECENT_LEN],
}

impl<T> IdMap<T> {
    pub(crate) const fn new() -> Self {
        Self {
            by_id: PlaceOrder::new(),
            pages: Vec::new(),
            free: Vec::new(),
            recent: [const { AtomicU32::new(0) }; RECENT_LEN],
        }
    }

    pub(crate) const fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(crate) fn place(&self, id: NodeId) -> Option<Place> {
        let recent = &self.recent[id.0 as usize % RECENT_LEN];
        let remembered = recent.load(Ordering::Relaxed);
        let (page, index) = Place(remembered as u16).in_pages();
        let is_there =
            || matches!(self.pages.get(page).and_then(|page| page.get(index)), Some(Some((at, _))) if *at == id);
        if remembered >> u16::BITS == u32::from(prefix(id.0)) && is_there() {
            return Some(Place(remembered as u16));
        }
        let place = self.by_id.at(self.find(id).ok()?);
        recent.store(u32::from(prefix(id.0)) << u16::BITS | u32::from(place.0), Ordering::Relaxed);
        Some(place)
    }

    pub(crate) fn get(&self, id: NodeId) -> Option<&T> {
        self.place(id).map(|place| self.at(place).1)
    }

    pub(crate) fn get_mut(&mut self, id: NodeId) -> Option<&mut T> {
        self.slot_mut(self.place(id)?).as_mut().map(|(_, value)| value)
    }

    /// The id and the value at a place.
    ///
    /// # Panics
    /// If the value was removed.
    pub(crate) fn at(&self, place: Place) -> (NodeId, &T) {
        let (page, index) = place.in_pages();
        let (id, value) = self.pages[page][index].as_ref().expect("no order lists a removed value");
        (*id, value)
    }

    /// Inserts a value, or replaces the one of the id. Returns its place.
    ///
    /// # Panics
    /// If there would be more than 65,536 values.
    pub(crate) fn insert(&mut self, id: NodeId, value: T) -> Place {
        let place = match self.find(id) {
            Ok(index) => self.by_id.at(index),
            Err(index) => {
                let place = self.free.pop().unwrap_or_else(|| self.add_place());
                self.by_id.insert(index, id.0, place);
                place
            }
        };
        *self.slot_mut(place) = Some((id, value));
        place
    }

    pub(crate) fn remove(&mut self, id: NodeId) -> Option<T> {
        let place = self.by_id.remove(self.find(id).ok()?);
        self.free.push(place);
        self.slot_mut(place).take().map(|(_, value)| value)
    }

    /// All ids with their values, in order of ids.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &T)> {
        self.by_id.from(0).map(|place| self.at(place))
    }

    /// All values, in order of their ids.
    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        self.iter().map(|(_, value)| value)
    }

    /// Adds a place, when none is free.
    fn add_place(&mut self) -> Place {
        let place = Place(u16::try_from(self.len()).expect("members are limited to far fewer"));
        let (page, index) = place.in_pages();
        if index == 0 {
            // The first page grows as needed, because most clusters are small.
            self.pages.push(Vec::with_capacity(if page == 0 { 0 } else { PAGE_LEN }));
        }
        self.pages[page].push(None);
        place
    }

    fn slot_mut(&mut self, place: Place) -> &mut Option<(NodeId, T)> {
        let (page, index) = place.in_pages();
        &mut self.pages[page][index]
    }

    /// The index of an id in `by_id`, or the index at which it would be inserted.
    fn find(&self, id: NodeId) -> Result<usize, usize> {
        let index = self.by_id.count_before(id.0, |place| self.at(place).0 < id);
        let is_found = self.by_id.alike_from(index, id.0).next().is_some_and(|place| self.at(place).0 == id);
        if is_found { Ok(index) } else { Err(index) }
    }
}

impl<T> Index<NodeId> for IdMap<T> {
    type Output = T;

    /// The value of an id that is in the map.
    ///
    /// # Panics
    /// If the id is not in the map.
    fn index(&self, id: NodeId) -> &T {
        self.get(id).expect("the caller knows that the map has the id")
    }
}

/// Places of an [`IdMap`], sorted by a hash of their values. Only the highest 16 bits of each hash are stored, so an
/// entry has four bytes. Where these bits are alike, the caller compares the values.
#[derive(Debug)]
pub(crate) struct PlaceOrder(Vec<(u16, Place)>);

const fn prefix(hash: u64) -> u16 {
    (hash >> 48) as u16
}

impl PlaceOrder {
    pub(crate) const fn new() -> Self {
        Self(Vec::new())
    }

    pub(crate) const fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn at(&self, index: usize) -> Place {
        self.0[index].1
    }

    /// The places from `index` to the end.
    pub(crate) fn from(&self, index: usize) -> impl Iterator<Item = Place> {
        self.0[index..].iter().map(|(_, place)| *place)
    }

    /// The places from `index` on, as long as their hashes begin like `hash`.
    pub(crate) fn alike_from(&self, index: usize, hash: u64) -> impl Iterator<Item = Place> {
        self.0[index..].iter().take_while(move |(other, _)| *other == prefix(hash)).map(|(_, place)| *place)
    }

    /// The number of places before `hash`. `is_before` decides about those whose hashes begin alike.
    pub(crate) fn count_before(&self, hash: u64, is_before: impl Fn(Place) -> bool) -> usize {
        let len = self.len();
        let wanted = prefix(hash);
        let is_before = |&(other, place): &(u16, Place)| other < wanted || (other == wanted && is_before(place));
        // The value of a hash tells roughly where it is in the sorted list. A search that starts there touches a few
        // neighbours; a binary search would touch a dozen distant places in memory.
        let guess = (usize::from(wanted) * len) >> u16::BITS;
        let (mut low, mut high) = (guess, guess);
        let mut step = FIRST_STEP;
        while high < len && is_before(&self.0[high]) {
            low = high + 1;
            high = (high + step).min(len);
            step *= 2;
        }
        while low > 0 && !is_before(&self.0[low - 1]) {
            high = low - 1;
            low = low.saturating_sub(step);
            step *= 2;
        }
        low + self.0[low..high].partition_point(is_before)
    }

    /// Inserts a place at the `index` that [`count_before`](Self::count_before) gave for its `hash`.
    pub(crate) fn insert(&mut self, index: usize, hash: u64, place: Place) {
        grow(&mut self.0);
        self.0.insert(index, (prefix(hash), place));
    }

    pub(crate) fn remove(&mut self, index: usize) -> Place {
        self.0.remove(index).1
    }
}

/// If the vector is full, reserves room for an eighth of its current length and three more elements. By itself a vector
/// would double its capacity, which wastes too much memory if there is an element for each pair of members.
pub(crate) fn grow<T>(vec: &mut Vec<T>) {
    if vec.len() == vec.capacity() {
        vec.reserve_exact(vec.len() / 8 + 3);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn ids() -> impl Strategy<Value = u64> {
        prop_oneof![0u64..40, any::<u64>(), (u64::MAX - 9)..=u64::MAX]
    }

    proptest! {
        #[test]
        fn it_holds_what_an_ordered_map_holds(
            acts in prop::collection::vec((ids(), 0u8..4), 0..300)
        ) {
            let mut map = IdMap::new();
            let mut model = BTreeMap::new();
            for (number, &(id, act)) in acts.iter().enumerate() {
                let id = NodeId(id);
                if act == 0 {
                    prop_assert_eq!(map.remove(id), model.remove(&id));
                } else {
                    let place = map.insert(id, number);
                    prop_assert_eq!(map.at(place), (id, &number));
                    model.insert(id, number);
                }
                prop_assert_eq!(map.get(id), model.get(&id));
                prop_assert_eq!(map.len(), model.len());
            }
            prop_assert!(map.iter().eq(model.iter().map(|(id, value)| (*id, value))));
            for id in model.keys() {
                prop_assert_eq!(map.get(*id), model.get(id));
                let other = NodeId(id.0.wrapping_add(1));
                prop_assert_eq!(map.get(other), model.get(&other));
            }
        }
    }

    #[test]
    fn what_was_removed_makes_room_for_what_comes() {
        let mut map = IdMap::new();
        for round in 0..100 {
            map.insert(NodeId(round), round);
            map.remove(NodeId(round));
        }
        assert_eq!((map.len(), map.pages.concat().len()), (0, 1));
    }
}
