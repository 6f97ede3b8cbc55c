//! Tells whether two members may have the same name, without reading the entry of each.

use xxhash_rust::xxh3::xxh3_64;

use crate::id_map::grow;

/// A hash of each name, as often as members have it.
#[derive(Default, Debug)]
pub(super) struct NameHashes(Vec<u32>);

impl NameHashes {
    pub(super) fn add(&mut self, name: &str) {
        grow(&mut self.0);
        self.0.push(hash(name));
    }

    pub(super) fn remove(&mut self, name: &str) {
        let removed = hash(name);
        if let Some(index) = self.0.iter().position(|other| *other == removed) {
            self.0.remove(index);
        }
    }

    pub(super) fn may_repeat(&mut self, own_name: &str) -> bool {
        // This sort is fast if only the last hashes are new.
        self.0.sort();
        self.0.binary_search(&hash(own_name)).is_ok() || self.0.windows(2).any(|pair| pair[0] == pair[1])
    }
}

fn hash(name: &str) -> u32 {
    xxh3_64(name.as_bytes()) as u32
}
