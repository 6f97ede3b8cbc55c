//! A sorted map and a sorted set for the tables of a member, with the methods of `BTreeMap` and `BTreeSet`.
//!
//! A member has about 200 types of tables, and each type of `BTreeMap` adds 10 kB of machine code to every program
//! that embeds it. These keep their entries in sorted pages, which takes a tenth of that. The public API uses the types
//! of `std`.

mod entry;
pub mod iter;
mod pages;
mod set;
#[cfg(test)]
mod tests;
mod traits;

use std::borrow::Borrow;
use std::mem::ManuallyDrop;
use std::ops::{Bound, RangeBounds};

use self::pages::Pages;
pub use entry::{Entry, OccupiedEntry, VacantEntry};
pub use set::SortedSet;

/// An insertion moves up to this many entries, and a split moves a pointer for each page behind it.
const PAGE_LEN: usize = 64;

/// A map that iterates in the order of its keys.
#[derive(Clone)]
pub struct SortedMap<K, V> {
    /// Only a sole page may be empty.
    pages: ManuallyDrop<Pages<(K, V)>>,
    len: usize,
}

/// The compiler would copy the destructors of `K` and `V` into each unit of code that can drop a map.
impl<K, V> Drop for SortedMap<K, V> {
    #[inline(never)]
    fn drop(&mut self) {
        *self.pages = Pages::EMPTY;
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
struct Position {
    page: usize,
    index: usize,
}

impl<K, V> SortedMap<K, V> {
    /// An empty map, which has allocated nothing.
    pub const fn new() -> Self {
        Self { pages: ManuallyDrop::new(Pages::EMPTY), len: 0 }
    }

    /// The number of entries.
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Whether there is no entry.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Removes all entries, and frees their memory.
    pub fn clear(&mut self) {
        *self = Self::new();
    }

    /// The entry with the lowest key.
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    /// The entry with the lowest key, to change or remove it.
    pub fn first_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        (!self.is_empty()).then(|| OccupiedEntry { map: self, at: Position::default() })
    }

    /// Removes the entry with the lowest key.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        self.first_entry().map(OccupiedEntry::remove_entry)
    }

    /// Removes the entry with the highest key.
    pub fn pop_last(&mut self) -> Option<(K, V)> {
        let index = self.pages.last()?.len().checked_sub(1)?;
        Some(self.remove_at(Position { page: self.pages.len() - 1, index }))
    }

    /// Removes the entries that `keep` rejects. It sees them in order.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.pages.iter_mut().for_each(|page| page.retain_mut(|(key, value)| keep(key, value)));
        self.tidy_pages();
    }

    #[inline(never)]
    fn tidy_pages(&mut self) {
        if let Pages::Many(pages) = &mut *self.pages {
            pages.dedup_by(|next, page| merge_if_small(page, next));
            // If all were empty, they have become one.
            if pages.len() > 1 {
                pages.retain(|page| !page.is_empty());
            }
        }
        self.len = self.pages.iter().map(Vec::len).sum();
    }

    /// Returns where the entry is afterwards.
    #[inline(never)]
    fn insert_at(&mut self, mut at: Position, entry: (K, V)) -> Position {
        if self.pages[at.page].len() == PAGE_LEN {
            // Rising keys leave full pages behind.
            let is_appended = at.index == PAGE_LEN && at.page + 1 == self.pages.len();
            let kept = if is_appended { PAGE_LEN } else { PAGE_LEN / 2 };
            let upper = self.pages[at.page].split_off(kept);
            self.pages.list().insert(at.page + 1, upper);
            if at.index >= kept {
                at = Position { page: at.page + 1, index: at.index - kept };
            }
        }
        self.pages[at.page].insert(at.index, entry);
        self.len += 1;
        at
    }

    #[inline(never)]
    fn remove_at(&mut self, at: Position) -> (K, V) {
        let entry = self.pages[at.page].remove(at.index);
        self.len -= 1;
        if self.pages[at.page].is_empty() && self.pages.len() > 1 {
            self.pages.list().remove(at.page);
        } else if let [page, next, ..] = &mut self.pages[at.page.saturating_sub(1)..]
            && merge_if_small(page, next)
        {
            self.pages.list().remove(at.page.max(1));
        }
        entry
    }

    /// The position of the first key for which `is_before` is false, or the end of the last page.
    fn partition_point(&self, is_before: impl Fn(&K) -> bool) -> Position {
        let earlier = &self.pages[..self.pages.len() - 1];
        let page = earlier.partition_point(|page| page.last().is_some_and(|(key, _)| is_before(key)));
        Position { page, index: self.pages[page].partition_point(|(key, _)| is_before(key)) }
    }

    fn at(&self, at: Position) -> &(K, V) {
        &self.pages[at.page][at.index]
    }

    fn value_at(&mut self, at: Position) -> &mut V {
        &mut self.pages[at.page][at.index].1
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    /// The value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|at| &self.at(at).1)
    }

    /// The value of a key, to change it.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|at| self.value_at(at))
    }

    /// Whether the key has a value.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    /// Sets the value of a key, and returns the earlier one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.find(&key) {
            Ok(at) => return Some(std::mem::replace(self.value_at(at), value)),
            Err(at) => self.insert_at(at, (key, value)),
        };
        None
    }

    /// Removes a key, and returns its value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.remove_entry(key).map(|(_, value)| value)
    }

    /// Removes a key, and returns it with its value.
    pub fn remove_entry<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        self.find(key).ok().map(|at| self.remove_at(at))
    }

    /// The place of a key, whether it has a value or not.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.find(&key) {
            Ok(at) => Entry::Occupied(OccupiedEntry { map: self, at }),
            Err(at) => Entry::Vacant(VacantEntry { map: self, at, key }),
        }
    }

    /// The entries within these bounds, in order.
    pub fn range<Q: Ord + ?Sized, R: RangeBounds<Q>>(&self, bounds: R) -> iter::Range<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let start = self.partition_point(|key| match bounds.start_bound() {
            Bound::Included(start) => key.borrow() < start,
            Bound::Excluded(start) => key.borrow() <= start,
            Bound::Unbounded => false,
        });
        let end = self.partition_point(|key| match bounds.end_bound() {
            Bound::Included(end) => key.borrow() <= end,
            Bound::Excluded(end) => key.borrow() < end,
            Bound::Unbounded => true,
        });
        iter::Range { pages: &self.pages, start, end }
    }

    /// Removes the entries from this key on, and returns them.
    #[must_use]
    pub fn split_off<Q: Ord + ?Sized>(&mut self, key: &Q) -> Self
    where
        K: Borrow<Q>,
    {
        let (Ok(at) | Err(at)) = self.find(key);
        let mut upper = Self::new();
        upper.pages[0] = self.pages[at.page].split_off(at.index);
        if at.page + 1 < self.pages.len() {
            upper.pages.list().extend(self.pages.list().drain(at.page + 1..));
        }
        upper.tidy_pages();
        self.tidy_pages();
        upper
    }

    /// The position of a key, or else that at which it would be inserted.
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        let at = self.partition_point(|other| other.borrow() < key);
        let found = self.pages[at.page].get(at.index);
        if found.is_some_and(|(other, _)| other.borrow().cmp(key).is_eq()) { Ok(at) } else { Err(at) }
    }
}

/// Without merging, a map that shrinks could keep a page for each entry.
fn merge_if_small<T>(page: &mut Vec<T>, next: &mut Vec<T>) -> bool {
    let is_small = page.len() + next.len() <= PAGE_LEN / 2;
    if is_small {
        page.append(next);
    }
    is_small
}
