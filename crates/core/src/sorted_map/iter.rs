//! The iterators of a map.

use std::iter::{Flatten, Map};
use std::slice;

use super::pages::IntoPages;
use super::{Position, SortedMap};

type Entries<'a, K, V> = Counted<Flatten<slice::Iter<'a, Vec<(K, V)>>>>;
type EntriesMut<'a, K, V> = Counted<Flatten<slice::IterMut<'a, Vec<(K, V)>>>>;
/// An iterator over one part of each entry.
pub type Iter<'a, K, V, T> = Map<Entries<'a, K, V>, fn(&'a (K, V)) -> T>;
/// Like [`Iter`], with values that can be changed.
pub type IterMut<'a, K, V, T> = Map<EntriesMut<'a, K, V>, fn(&'a mut (K, V)) -> T>;
/// An iterator that owns the entries.
pub type IntoIter<K, V> = Counted<Flatten<IntoPages<(K, V)>>>;

impl<K, V> SortedMap<K, V> {
    /// All entries, in order.
    pub fn iter(&self) -> Iter<'_, K, V, (&K, &V)> {
        self.entries().map(|(key, value)| (key, value))
    }

    /// All keys, in order.
    pub fn keys(&self) -> Iter<'_, K, V, &K> {
        self.entries().map(|(key, _)| key)
    }

    /// All values, in the order of their keys.
    pub fn values(&self) -> Iter<'_, K, V, &V> {
        self.entries().map(|(_, value)| value)
    }

    /// All entries in order, to change their values.
    pub fn iter_mut(&mut self) -> IterMut<'_, K, V, (&K, &mut V)> {
        self.entries_mut().map(|(key, value)| (key, value))
    }

    /// All values in the order of their keys, to change them.
    pub fn values_mut(&mut self) -> IterMut<'_, K, V, &mut V> {
        self.entries_mut().map(|(_, value)| value)
    }

    /// Takes all keys, in order.
    pub fn into_keys(self) -> impl DoubleEndedIterator<Item = K> {
        self.into_iter().map(|(key, _)| key)
    }

    /// Takes all values, in the order of their keys.
    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    fn entries(&self) -> Entries<'_, K, V> {
        Counted { items: self.pages.iter().flatten(), left: self.len }
    }

    fn entries_mut(&mut self) -> EntriesMut<'_, K, V> {
        Counted { items: self.pages.iter_mut().flatten(), left: self.len }
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = IntoIter<K, V>;

    fn into_iter(mut self) -> Self::IntoIter {
        Counted { items: self.pages.take().flatten(), left: self.len }
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V, Self::Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut SortedMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = IterMut<'a, K, V, Self::Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

/// An iterator that knows its length.
#[derive(Clone, Debug)]
pub struct Counted<I> {
    items: I,
    left: usize,
}

impl<I: Iterator> Iterator for Counted<I> {
    type Item = I::Item;

    fn next(&mut self) -> Option<I::Item> {
        self.left = self.left.checked_sub(1)?;
        self.items.next()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl<I: DoubleEndedIterator> DoubleEndedIterator for Counted<I> {
    fn next_back(&mut self) -> Option<I::Item> {
        self.left = self.left.checked_sub(1)?;
        self.items.next_back()
    }
}

impl<I: Iterator> ExactSizeIterator for Counted<I> {}

/// The entries between two bounds; see [`SortedMap::range`].
#[derive(Clone, Debug)]
pub struct Range<'a, K, V> {
    pub(super) pages: &'a [Vec<(K, V)>],
    /// Neither is the end of a page, unless that is the last one.
    pub(super) start: Position,
    pub(super) end: Position,
}

impl<'a, K, V> Iterator for Range<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        let Position { page, index } = Some(self.start).filter(|start| *start < self.end)?;
        let is_last = index + 1 == self.pages[page].len();
        self.start = if is_last { Position { page: page + 1, index: 0 } } else { Position { page, index: index + 1 } };
        let (key, value) = &self.pages[page][index];
        Some((key, value))
    }
}

impl<K, V> DoubleEndedIterator for Range<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.end = match Some(self.end).filter(|end| self.start < *end)? {
            Position { page, index: 0 } => Position { page: page - 1, index: self.pages[page - 1].len() - 1 },
            Position { page, index } => Position { page, index: index - 1 },
        };
        let (key, value) = &self.pages[self.end.page][self.end.index];
        Some((key, value))
    }
}
