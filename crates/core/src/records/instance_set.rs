//! The instances of one member, for code that follows events and must remember every instance of the cluster.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::collections::BTreeSet;

use super::{Key, PackedInstance};

/// Packed instances by id. Each takes one pointer to the record that the member stores anyway.
#[derive(Default, Debug)]
pub struct InstanceSet(BTreeSet<OrderedById>);

impl InstanceSet {
    /// Adds an instance, and returns the one that had its id.
    pub fn replace(&mut self, instance: PackedInstance) -> Option<PackedInstance> {
        self.0.replace(OrderedById(instance)).map(|before| before.0)
    }

    /// Removes the instance with this id, and returns it.
    pub fn take(&mut self, id: &Key) -> Option<PackedInstance> {
        self.0.take(id).map(|taken| taken.0)
    }

    /// The instance with this id.
    pub fn get(&self, id: &Key) -> Option<&PackedInstance> {
        self.0.get(id).map(|found| &found.0)
    }

    /// The instances, sorted by id.
    pub fn iter(&self) -> impl Iterator<Item = &PackedInstance> {
        self.0.iter().map(|one| &one.0)
    }

    /// The number of instances.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there is no instance.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[derive(Debug)]
struct OrderedById(PackedInstance);

impl Borrow<Key> for OrderedById {
    fn borrow(&self) -> &Key {
        self.0.id()
    }
}

impl Ord for OrderedById {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.id().cmp(other.0.id())
    }
}

impl PartialOrd for OrderedById {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for OrderedById {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for OrderedById {}
