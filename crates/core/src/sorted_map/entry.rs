//! The place of one key in a map.

use super::{Position, SortedMap};

/// The place of a key; see [`SortedMap::entry`].
#[derive(Debug)]
pub enum Entry<'a, K, V> {
    /// The key has no value.
    Vacant(VacantEntry<'a, K, V>),
    /// The key has a value.
    Occupied(OccupiedEntry<'a, K, V>),
}

impl<'a, K, V> Entry<'a, K, V> {
    /// Changes the key's value, if it has one.
    #[must_use]
    pub fn and_modify(mut self, change: impl FnOnce(&mut V)) -> Self {
        if let Self::Occupied(entry) = &mut self {
            change(entry.get_mut());
        }
        self
    }

    /// The key's value, which is `value` if it had none.
    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with_key(|_| value)
    }

    /// The key's value, which is made if it had none.
    pub fn or_insert_with(self, make: impl FnOnce() -> V) -> &'a mut V {
        self.or_insert_with_key(|_| make())
    }

    /// The key's value, which is made from the key if it had none.
    pub fn or_insert_with_key(self, make: impl FnOnce(&K) -> V) -> &'a mut V {
        match self {
            Self::Occupied(entry) => entry.map.value_at(entry.at),
            Self::Vacant(entry) => {
                let value = make(&entry.key);
                entry.insert(value)
            }
        }
    }

    /// The key's value, which is the default if it had none.
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

/// The place of a key without a value.
#[derive(Debug)]
pub struct VacantEntry<'a, K, V> {
    pub(super) map: &'a mut SortedMap<K, V>,
    pub(super) at: Position,
    pub(super) key: K,
}

impl<'a, K, V> VacantEntry<'a, K, V> {
    /// Gives the key its value.
    pub fn insert(self, value: V) -> &'a mut V {
        let at = self.map.insert_at(self.at, (self.key, value));
        self.map.value_at(at)
    }
}

/// The place of a key with a value.
#[derive(Debug)]
pub struct OccupiedEntry<'a, K, V> {
    pub(super) map: &'a mut SortedMap<K, V>,
    pub(super) at: Position,
}

impl<K, V> OccupiedEntry<'_, K, V> {
    /// The key.
    pub fn key(&self) -> &K {
        &self.map.at(self.at).0
    }

    /// The value.
    pub fn get(&self) -> &V {
        &self.map.at(self.at).1
    }

    /// The value, to change it.
    pub fn get_mut(&mut self) -> &mut V {
        self.map.value_at(self.at)
    }

    /// Removes the key, and returns its value.
    pub fn remove(self) -> V {
        self.remove_entry().1
    }

    /// Removes the key, and returns it with its value.
    pub fn remove_entry(self) -> (K, V) {
        self.map.remove_at(self.at)
    }
}
