//! The instances of one member, for code that follows events and must remember every instance of the cluster.

use super::key_index::{KeyIndex, Keyed};
use super::{Key, PackedInstance};

/// Packed instances by id. Each takes one pointer to the record that the member stores anyway.
#[derive(Clone, Default, Debug)]
pub struct InstanceSet(KeyIndex<PackedInstance>);

impl InstanceSet {
    /// Adds an instance, and returns the one that had its id.
    pub fn replace(&mut self, instance: PackedInstance) -> Option<PackedInstance> {
        self.0.replace(instance)
    }

    /// Removes the instance with this id, and returns it.
    pub fn take(&mut self, id: &Key) -> Option<PackedInstance> {
        self.0.take(id)
    }

    /// The instance with this id.
    pub fn get(&self, id: &Key) -> Option<&PackedInstance> {
        self.0.get(id)
    }

    /// The instances, sorted by id.
    pub fn iter(&self) -> impl Iterator<Item = &PackedInstance> {
        self.0.sorted().into_iter()
    }

    /// The number of instances.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there is no instance.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl Keyed for PackedInstance {
    fn key(&self) -> &Key {
        self.id()
    }
}
