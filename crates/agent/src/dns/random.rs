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

    /// Draws `count` different entries, or all, in a random order.
    pub(super) fn draw<'e, T>(&mut self, all: &'e [T], count: usize) -> Vec<&'e T> {
        if all.len() <= 2 * count {
            let mut drawn: Vec<_> = all.iter().collect();
            for at in 0..count.min(all.len()) {
                drawn.swap(at, at + self.below(all.len() - at));
            }
            drawn.truncate(count);
            return drawn;
        }
        // More than half of the entries are always free, so two tries find one on average.
        let mut taken = vec![0_u64; all.len().div_ceil(64)];
        let mut is_free = |at: &usize| {
            let word = &mut taken[at / 64];
            std::mem::replace(word, *word | 1 << (at % 64)) != *word
        };
        std::iter::repeat_with(|| self.below(all.len())).filter(&mut is_free).take(count).map(|at| &all[at]).collect()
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
            *counts.entry(random.draw(&[0, 1, 2], 3)).or_insert(0) += 1;
        }
        assert_eq!(counts.len(), 6);
        assert!(counts.values().all(|count| (850..1_150).contains(count)), "{counts:?}");
    }

    #[test]
    fn a_few_of_many_are_different_and_each_comes_up_about_as_often() {
        let (mut random, all) = (RandomNumbers(7), Vec::from_iter(0..100));
        let mut counts = [0; 100];
        for _ in 0..2_000 {
            let drawn: std::collections::BTreeSet<_> = random.draw(&all, 30).into_iter().collect();
            assert_eq!(drawn.len(), 30);
            drawn.into_iter().for_each(|one| counts[*one] += 1);
        }
        assert!(counts.iter().all(|count| (510..690).contains(count)), "{counts:?}");
    }
}
