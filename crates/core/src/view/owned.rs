//! The instances of one member, by id. They tell the writer of a view which services a change of the member affects.

use super::entries::InstanceEntry;
use crate::records::{InstanceSet, Key, PackedInstance};
use crate::sorted_map::SortedSet;

#[derive(Default, Debug)]
pub(super) struct OwnedInstances {
    all: InstanceSet,
    /// The instances that are kept while their owner is down.
    absent: SortedSet<Key>,
}

impl OwnedInstances {
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    pub(super) fn is_absent(&self, id: &Key) -> bool {
        self.absent.contains(id)
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = InstanceEntry> {
        self.all.iter().map(|one| InstanceEntry { instance: one.clone(), is_present: !self.is_absent(one.id()) })
    }

    pub(super) fn entry(&self, id: &Key) -> Option<InstanceEntry> {
        Some(InstanceEntry { instance: self.all.get(id)?.clone(), is_present: !self.is_absent(id) })
    }

    /// Returns the earlier instance with the same id.
    pub(super) fn put(&mut self, entry: &InstanceEntry) -> Option<PackedInstance> {
        if entry.is_present {
            self.absent.remove(entry.instance.id());
        } else {
            self.absent.insert(entry.instance.id().clone());
        }
        self.all.replace(entry.instance.clone())
    }

    pub(super) fn take(&mut self, id: &Key) -> Option<PackedInstance> {
        self.absent.remove(id);
        self.all.take(id)
    }
}
