//! A sorted list whose versions share their common parts. Cloning the list copies one pointer for each chunk, and
//! changing it copies one chunk. Readers of an older version are not affected by changes.
//!
//! Existing crates do not fit: `rpds` cannot insert in the middle, and the licence of `im` and `imbl` (MPL) may not
//! suit programs that embed this library.

use std::cmp::Ordering;
use std::iter::FlatMap;
use std::ops::Index;
use std::slice;
use std::sync::Arc;

/// Maximum number of entries in a chunk. With 64, changing one of 10,000 entries copies about 200 pointers and 50
/// entries.
const CHUNK_MAX: usize = 64;

/// How many entries a full chunk gets room for. If it doubled, half of a large view would be unused room.
const CHUNK_GROWTH: usize = 4;

/// A sorted list that is cheap to clone.
#[derive(Clone, Debug)]
pub struct Sorted<T> {
    /// The entries in order. No chunk is empty.
    chunks: Vec<Arc<Vec<T>>>,
    len: usize,
}

/// Iterates over the entries of a [`Sorted`], in order.
pub type Iter<'a, T> =
    FlatMap<slice::Iter<'a, Arc<Vec<T>>>, slice::Iter<'a, T>, fn(&'a Arc<Vec<T>>) -> slice::Iter<'a, T>>;

impl<T> Default for Sorted<T> {
    fn default() -> Self {
        Self { chunks: Vec::new(), len: 0 }
    }
}

impl<T> Sorted<T> {
    /// How many entries there are.
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Whether the list is empty.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The entries in order.
    pub fn iter(&self) -> Iter<'_, T> {
        self.chunks.iter().flat_map(|chunk| chunk.iter())
    }

    /// The first entry.
    pub fn first(&self) -> Option<&T> {
        self.iter().next()
    }

    /// The entry at this index. The search takes one step for each chunk before it.
    pub fn get(&self, mut index: usize) -> Option<&T> {
        for chunk in &self.chunks {
            match chunk.get(index) {
                None => index -= chunk.len(),
                found => return found,
            }
        }
        None
    }

    /// The entries that another version of this list may lack. It has all others, because it shares their chunks.
    #[doc(hidden)]
    pub fn unshared_with(&self, other: &Self) -> impl Iterator<Item = &T> + use<'_, T> {
        let mut shared: Vec<usize> = other.chunks.iter().map(|chunk| Arc::as_ptr(chunk).addr()).collect();
        shared.sort_unstable();
        let own = self.chunks.iter().filter(move |chunk| shared.binary_search(&Arc::as_ptr(chunk).addr()).is_err());
        own.flat_map(|chunk| chunk.iter())
    }

    /// The entries from the place of one on. `order` compares an entry of the list with that one.
    #[doc(hidden)]
    pub fn from<O: Fn(&T) -> Ordering>(&self, order: O) -> impl Iterator<Item = &T> + use<'_, T, O> {
        let (at, Ok(index) | Err(index)) = self.place(order);
        self.chunks[at..].iter().flat_map(|chunk| chunk.iter()).skip(index)
    }

    /// The index of the chunk where an entry is or belongs, and its index in that chunk, as from `binary_search`.
    /// `order` compares an entry of the list with the wanted one.
    fn place(&self, order: impl Fn(&T) -> Ordering) -> (usize, Result<usize, usize>) {
        let ends_before = |chunk: &Arc<Vec<T>>| chunk.last().is_some_and(|last| order(last).is_lt());
        let at = self.chunks.partition_point(ends_before).min(self.chunks.len().saturating_sub(1));
        (at, self.chunks.get(at).map_or(Err(0), |chunk| chunk.binary_search_by(&order)))
    }
}

impl<T: Clone> Sorted<T> {
    /// Creates a list from entries that are already in order.
    pub(crate) fn of_sorted(entries: impl IntoIterator<Item = T>) -> Self {
        let entries: Vec<T> = entries.into_iter().collect();
        Self { len: entries.len(), chunks: entries.chunks(CHUNK_MAX).map(|chunk| Arc::new(chunk.to_vec())).collect() }
    }

    /// Inserts an entry in order. If there is an equal entry, it is replaced and returned. `order` compares an entry of
    /// the list with the new one.
    pub(crate) fn put(&mut self, entry: T, order: impl Fn(&T) -> Ordering) -> Option<T> {
        let (at, found) = self.place(order);
        let Some(chunk) = self.chunks.get_mut(at) else {
            *self = Self::of_sorted([entry]);
            return None;
        };
        let chunk = Arc::make_mut(chunk);
        match found {
            Ok(index) => Some(std::mem::replace(&mut chunk[index], entry)),
            Err(index) => {
                if chunk.len() == chunk.capacity() {
                    chunk.reserve_exact(CHUNK_GROWTH);
                }
                chunk.insert(index, entry);
                self.len += 1;
                if chunk.len() > CHUNK_MAX {
                    let rest = chunk.split_off(CHUNK_MAX / 2);
                    chunk.shrink_to_fit();
                    self.chunks.insert(at + 1, Arc::new(rest));
                }
                None
            }
        }
    }

    /// Removes an entry, and returns it. `order` compares an entry of the list with the wanted one.
    pub(crate) fn take(&mut self, order: impl Fn(&T) -> Ordering) -> Option<T> {
        let (at, Ok(index)) = self.place(order) else { return None };
        let chunk = Arc::make_mut(&mut self.chunks[at]);
        let entry = chunk.remove(index);
        self.len -= 1;
        if chunk.is_empty() {
            self.chunks.remove(at);
            return Some(entry);
        }
        // Merges small chunks that are next to each other. Otherwise a list that shrinks would end with one entry in
        // each chunk.
        for first in [Some(at), at.checked_sub(1)].into_iter().flatten() {
            let pair = self.chunks.get(first).zip(self.chunks.get(first + 1));
            if pair.is_some_and(|(one, next)| one.len() + next.len() <= CHUNK_MAX / 2) {
                let next = self.chunks.remove(first + 1);
                Arc::make_mut(&mut self.chunks[first]).extend(next.iter().cloned());
            }
        }
        Some(entry)
    }
}

impl<T> Index<usize> for Sorted<T> {
    type Output = T;

    /// # Panics
    /// If `index` is not less than the length of the list.
    fn index(&self, index: usize) -> &T {
        self.get(index).unwrap_or_else(|| panic!("index {index} in a list of {}", self.len))
    }
}

impl<'a, T> IntoIterator for &'a Sorted<T> {
    type Item = &'a T;
    type IntoIter = Iter<'a, T>;

    fn into_iter(self) -> Iter<'a, T> {
        self.iter()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_holds_what_a_set_holds_and_earlier_versions_stay(
            steps in prop::collection::vec((any::<bool>(), 0..400_u32), 0..1_200),
        ) {
            let (mut list, mut model) = (Sorted::default(), BTreeSet::new());
            let mut versions = Vec::new();
            for (count, (is_put, entry)) in steps.into_iter().enumerate() {
                let order = |other: &u32| other.cmp(&entry);
                if is_put {
                    prop_assert_eq!(list.put(entry, order).is_none(), model.insert(entry));
                } else {
                    prop_assert_eq!(list.take(order).is_some(), model.remove(&entry));
                }
                prop_assert!(list.chunks.iter().all(|chunk| (1..=CHUNK_MAX).contains(&chunk.len())));
                if count % 100 == 0 {
                    versions.push((list.clone(), model.clone()));
                }
            }
            versions.push((list, model));
            for (list, model) in versions {
                prop_assert_eq!(list.len(), model.len());
                prop_assert!(list.iter().eq(&model));
                prop_assert!((0..list.len()).all(|index| list.get(index) == model.iter().nth(index)));
                prop_assert_eq!(list.get(model.len()), None);
            }
        }
    }

    #[test]
    fn a_list_that_shrinks_has_few_chunks() {
        let mut list = Sorted::of_sorted(0..10_000);
        for entry in (0..10_000).filter(|entry| entry % 100 != 0) {
            list.take(|other| other.cmp(&entry));
        }
        assert_eq!(list.len(), 100);
        assert!(list.chunks.len() <= 10, "{} chunks", list.chunks.len());
    }
}
