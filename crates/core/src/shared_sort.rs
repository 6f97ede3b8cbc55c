//! A stable sort whose machine code all types share.

use std::cmp::Ordering;

/// For short lists, and for those that are rarely sorted.
///
/// The compiler generates the sorts of `std` anew for each call in the source: about 8 kB of machine code each time.
/// They are faster, because they call no function through a pointer.
pub trait SharedSort<T> {
    /// Like `sort_by`.
    fn sort_shared_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Like `sort_by_key`.
    fn sort_shared_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.sort_shared_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Like `sort`.
    fn sort_shared(&mut self)
    where
        T: Ord,
    {
        self.sort_shared_by(T::cmp);
    }
}

impl<T> SharedSort<T> for [T] {
    fn sort_shared_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let swaps = sorting_swaps(self.len(), &mut |one, other| compare(&self[one], &self[other]));
        swaps.into_iter().enumerate().for_each(|(index, other)| self.swap(index, other));
    }
}

/// For each index in turn, the index with which it must be swapped. Empty if the items are sorted.
#[inline(never)]
fn sorting_swaps(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    if (1..len).all(|index| compare(index - 1, index).is_le()) {
        return Vec::new();
    }
    let mut swaps: Vec<usize> = (0..len).collect();
    swaps.sort_by(|one, other| compare(*one, *other));
    for index in 0..len {
        // An earlier swap has moved the item that was at a lower index.
        while swaps[index] < index {
            swaps[index] = swaps[swaps[index]];
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use rand::rngs::Xoshiro256PlusPlus;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    #[test]
    fn the_order_is_that_of_a_stable_sort() {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
        for len in 0..200 {
            let mut items: Vec<(u8, usize)> = (0..len).map(|index| (random.random_range(0..20), index)).collect();
            let mut expected = items.clone();
            expected.sort_by_key(|(key, _)| *key);
            items.sort_shared_by_key(|(key, _)| *key);
            assert_eq!(items, expected);
        }
    }
}
