//! Finds a stored record by its key. A binary search among thousands follows two pointers in each step, and in a large
//! view most of them miss the processor's cache.

use std::borrow::Borrow;
use std::hash::{Hash, Hasher};

use super::Key;
use crate::name_hash::NameHash;

/// A table shrinks when it has this many times more room than entries.
const SPARE_ROOM_MAX: usize = 4;

/// A pointer to a stored record.
pub(super) trait Keyed {
    fn key(&self) -> &Key;
}

#[derive(Clone, Debug)]
#[expect(clippy::disallowed_types, reason = "entries are only listed sorted")]
pub(super) struct KeyIndex<T>(std::collections::HashSet<ByKey<T>, NameHash>);

impl<T> Default for KeyIndex<T> {
    fn default() -> Self {
        Self(Default::default())
    }
}

impl<T: Keyed> KeyIndex<T> {
    pub(super) fn replace(&mut self, entry: T) -> Option<T> {
        self.0.replace(ByKey(entry)).map(|before| before.0)
    }

    pub(super) fn take(&mut self, key: &Key) -> Option<T> {
        let taken = self.0.take(key)?;
        if self.0.len() * SPARE_ROOM_MAX < self.0.capacity() {
            self.0.shrink_to_fit();
        }
        Some(taken.0)
    }

    pub(super) fn get(&self, key: &Key) -> Option<&T> {
        self.0.get(key).map(|found| &found.0)
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn sorted(&self) -> Vec<&T> {
        let mut all: Vec<_> = self.0.iter().map(|one| &one.0).collect();
        all.sort_unstable_by(|a, b| a.key().cmp(b.key()));
        all
    }
}

#[derive(Clone, Debug)]
struct ByKey<T>(T);

impl<T: Keyed> Borrow<Key> for ByKey<T> {
    fn borrow(&self) -> &Key {
        self.0.key()
    }
}

impl<T: Keyed> Hash for ByKey<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.key().hash(state);
    }
}

impl<T: Keyed> PartialEq for ByKey<T> {
    fn eq(&self, other: &Self) -> bool {
        self.0.key() == other.0.key()
    }
}

impl<T: Keyed> Eq for ByKey<T> {}
