//! Compares the map with `BTreeMap` in random histories.

use std::collections::BTreeMap;
use std::ops::Bound;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};

use super::{PAGE_LEN, SortedMap};

fn bound(random: &mut Xoshiro256PlusPlus, key: u32) -> Bound<u32> {
    [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][random.random_range(0..3)]
}

fn assert_equal(map: &SortedMap<u32, u32>, model: &BTreeMap<u32, u32>) {
    assert_eq!((map.len(), map.iter().len()), (model.len(), model.len()));
    assert!(map.iter().eq(model) && map.iter().rev().eq(model.iter().rev()));
    assert!(map.is_empty() || map.pages.iter().all(|page| (1..=PAGE_LEN).contains(&page.len())));
}

#[test]
fn each_operation_has_the_result_of_a_btree_map() {
    for seed in 0..30 {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let (mut map, mut model) = (SortedMap::new(), BTreeMap::new());
        let keys = [5, 100, 3_000][seed as usize % 3];
        for step in 0..4_000 {
            let key = if seed % 2 == 0 {
                random.random_range(0..keys)
            } else {
                step - random.random_range(0..=step.min(keys))
            };
            let is_growing = step / 1_000 % 2 == 0;
            match random.random_range(0..1_000) {
                0 => assert_equal(&map.split_off(&key), &model.split_off(&key)),
                1..3 => {
                    map.retain(|at, _| at / 100 % 2 == 0);
                    model.retain(|at, _| at / 100 % 2 == 0);
                }
                3..30 => assert_eq!(map.pop_first(), model.pop_first()),
                30..60 => assert_eq!(map.pop_last(), model.pop_last()),
                60..160 => {
                    let end = key + random.random_range(1..200);
                    let bounds = (bound(&mut random, key), bound(&mut random, end));
                    assert!(map.range(bounds).eq(model.range(bounds)));
                    assert!(map.range(bounds).rev().eq(model.range(bounds).rev()));
                }
                160..300 => assert_eq!(map.entry(key).or_insert(step), model.entry(key).or_insert(step)),
                _ if is_growing => assert_eq!(map.insert(key, step), model.insert(key, step)),
                _ => {
                    let present = model.range(key..).next().map_or(key, |(at, _)| *at);
                    assert_eq!(map.remove(&present), model.remove(&present));
                }
            }
            assert_eq!(map.get(&key), model.get(&key), "seed {seed}, step {step}");
            if step % 100 == 0 {
                assert_equal(&map, &model);
            }
        }
        assert!(map.into_iter().eq(model));
    }
}

#[test]
fn rising_keys_fill_their_pages_and_removals_free_them() {
    let mut map: SortedMap<_, _> = (0..100 * PAGE_LEN).map(|key| (key, ())).collect();
    assert_eq!(map.pages.len(), 100);
    (0..100 * PAGE_LEN).filter(|key| key % PAGE_LEN > 0).for_each(|key| assert!(map.remove(&key).is_some()));
    assert!(map.pages.len() <= 8, "{} pages for 100 entries", map.pages.len());
}
