//! Random numbers for the order of records.

use std::hash::{BuildHasher as _, RandomState};

/// A generator of random numbers (splitmix64). Good enough for spreading load; nothing secret depends on it.
#[derive(Clone, Debug)]
pub(super) struct RandomNumbers(u64);

impl RandomNumbers {
    /// Creates a generator with a random seed.
    pub(super) fn from_random_seed() -> Self {
        Self(RandomState::new().hash_one(0))
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A random number from 0 to `count - 1`. `count` must not be 0.
    fn below(&mut self, count: usize) -> usize {
        // The upper 32 bits of the random number are enough, because no list here has more than 2^32 entries.
        (((self.next() >> 32) * count as u64) >> 32) as usize
    }

    /// Draws `count` of the entries, and puts them first, in a random order.
    pub(super) fn shuffle_first<T>(&mut self, all: &mut [T], count: usize) {
        for at in 0..count.min(all.len()) {
            let other = at + self.below(all.len() - at);
            all.swap(at, other);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_order_comes_up_about_as_often() {
        let mut random = RandomNumbers(7);
        let mut counts = std::collections::BTreeMap::new();
        for _ in 0..6_000 {
            let mut order = [0, 1, 2];
            random.shuffle_first(&mut order, 3);
            *counts.entry(order).or_insert(0) += 1;
        }
        assert_eq!(counts.len(), 6);
        assert!(counts.values().all(|count| (850..1_150).contains(count)), "{counts:?}");
    }
}
