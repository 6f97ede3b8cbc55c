//! Balancer: Maglev hashing, by key (Eisenbud and others, NSDI 2016, section 3.4), with weights as in Envoy.

use std::fmt;
use std::sync::Arc;

use super::rendezvous::lowest;
use super::{Balancer, BalancerContext, LoadBound};
use crate::select::candidate::Candidate;
use crate::select::hash::{SCRAMBLE_STEP, key_hash, pair_hash, scramble};

/// Chooses a candidate by the call's key, from a table that all callers build alike. A choice reads one entry of the
/// table, whatever the number of candidates. Building the table takes milliseconds, and happens only when candidates or
/// weights change. If a candidate goes, its keys move to the other candidates, and a few keys of those also move. With
/// [`Rendezvous`](super::Rendezvous), only the keys of the candidate that goes move.
///
/// A call without a key gets a random candidate, by weight.
#[derive(Clone, Default, Debug)]
pub struct Maglev {
    bound: Option<f64>,
    table: Arc<MaglevTable>,
}

impl Maglev {
    /// Limits each candidate to `times` its fair share of the picker's pending calls. `times` is at least 1, usually
    /// 1.25. Each choice then reads every candidate, to compute the share.
    pub fn bounded(times: f64) -> Self {
        Self { bound: Some(times), table: Arc::default() }
    }
}

/// Minimum size of a table. It is a prime, and Envoy's default.
const SIZE_MIN: usize = 65_537;

/// Minimum number of table entries for each candidate. With 100, shares are even to about one percent (section 5.3 of
/// the Maglev paper).
const ENTRIES_EACH: usize = 100;

/// How many entries of the table a choice reads at most, if their candidates cannot take the call. After that it uses
/// rendezvous hashing.
const LOOKS_MAX: u64 = 16;

#[derive(Default)]
struct MaglevTable {
    /// The hash and the weight of each candidate, from which the table was built.
    built_from: Vec<(u64, u32)>,
    /// The entries of the table. Each one is the index of a candidate.
    entries: Box<[u32]>,
}

impl fmt::Debug for MaglevTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Table({} candidates, {} entries)", self.built_from.len(), self.entries.len())
    }
}

impl Balancer for Maglev {
    fn for_candidates(&self, candidates: &[Arc<Candidate>]) -> Box<dyn Balancer> {
        let made_of: Vec<_> =
            candidates.iter().map(|candidate| (candidate.hash(), candidate.weight_for_keys())).collect();
        let table = if self.table.built_from == made_of {
            Arc::clone(&self.table)
        } else {
            Arc::new(MaglevTable::new(made_of))
        };
        Box::new(Self { bound: self.bound, table })
    }

    fn choose(&self, candidates: &[Arc<Candidate>], ask: &BalancerContext<'_>) -> Option<usize> {
        if candidates.is_empty() {
            return None;
        }
        let key = ask.key().unwrap_or_else(|| ask.draw());
        let bound = LoadBound::now(self.bound, candidates);
        let mut at = key;
        for look in 0..LOOKS_MAX {
            let index = self.table.at(at);
            let candidate = &candidates[index];
            if ask.allows(candidate) && bound.is_none_or(|bound| bound.has_room(candidate)) {
                return Some(index);
            }
            at = scramble(key.wrapping_add((look + 1).wrapping_mul(SCRAMBLE_STEP)));
        }
        lowest(candidates, ask, key, bound)
    }
}

impl MaglevTable {
    fn new(made_of: Vec<(u64, u32)>) -> Self {
        let size = next_prime(SIZE_MIN.max(made_of.len() * ENTRIES_EACH));
        let entries = fill(&made_of, size).into();
        Self { built_from: made_of, entries }
    }

    fn at(&self, key: u64) -> usize {
        self.entries[(key % self.entries.len() as u64) as usize] as usize
    }
}

/// The progress of one candidate while the table is filled. Each candidate visits the entries in its own order.
struct Permutation {
    index: u32,
    at: usize,
    step: usize,
    /// The candidate's weight divided by the highest weight.
    part: f64,
    /// `part` is added to this in each round. When it reaches 1, the candidate takes an entry, and 1 is subtracted.
    turn: f64,
}

fn fill(made_of: &[(u64, u32)], size: usize) -> Vec<u32> {
    const FREE: u32 = u32::MAX;
    let heaviest = made_of.iter().map(|(_, weight)| *weight).max().unwrap_or(1).max(1);
    let mut walks: Vec<Permutation> = made_of
        .iter()
        .enumerate()
        .map(|(index, &(hash, weight))| Permutation {
            index: index as u32,
            at: (hash % size as u64) as usize,
            step: (pair_hash(hash, key_hash(b"skip")) % (size as u64 - 1)) as usize + 1,
            part: f64::from(weight) / f64::from(heaviest),
            turn: 0.0,
        })
        .collect();
    // The candidates are sorted by hash, not in the order of the snapshot. So all callers with the same candidates
    // build the same table.
    walks.sort_by_key(|walk| made_of[walk.index as usize].0);
    let mut entries = vec![FREE; size];
    let mut free = size;
    while free > 0 && !walks.is_empty() {
        for walk in &mut walks {
            walk.turn += walk.part;
            if walk.turn < 1.0 || free == 0 {
                continue;
            }
            walk.turn -= 1.0;
            // The size is a prime, so the steps reach every entry. They find a free one as long as there is one.
            while entries[walk.at] != FREE {
                walk.at = (walk.at + walk.step) % size;
            }
            entries[walk.at] = walk.index;
            free -= 1;
        }
    }
    entries
}

fn next_prime(from: usize) -> usize {
    (from.max(2)..).find(|&n| (2..).take_while(|d| d * d <= n).all(|d| n % d != 0)).expect("there is no last prime")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_does_not_depend_on_the_order_of_its_candidates() {
        let there: Vec<_> = (0..20_u64).map(|n| (key_hash(&n.to_le_bytes()), 1 + n as u32 % 3)).collect();
        let mut back = there.clone();
        back.reverse();
        let (a, b) = (MaglevTable::new(there.clone()), MaglevTable::new(back));
        assert!((0..100_000).all(|key| there[a.at(key)] == b.built_from[b.at(key)]));
    }

    #[test]
    fn the_size_is_a_prime_with_room_for_all() {
        assert_eq!(next_prime(SIZE_MIN), SIZE_MIN);
        assert_eq!(next_prime(100_000), 100_003);
        assert_eq!(MaglevTable::new((0..1_000).map(|n| (key_hash(&[n as u8, 1]), 1)).collect()).entries.len(), 100_003);
    }
}
