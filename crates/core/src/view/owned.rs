//! The instances of one member, by id. They tell the writer of a view which services a change of the member affects.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::collections::BTreeSet;

use super::entries::InstanceEntry;
use crate::records::{Key, PackedInstance};

#[derive(Default, Debug)]
pub(super) struct OwnedInstances {
    all: BTreeSet<ById>,
    /// The instances that are kept while their owner is down.
    absent: BTreeSet<Key>,
}

impl OwnedInstances {
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    pub(super) fn is_absent(&self, id: &Key) -> bool {
        self.absent.contains(id)
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = InstanceEntry> {
        self.all.iter().map(|ById(one)| InstanceEntry { instance: one.clone(), is_present: !self.is_absent(one.id()) })
    }

    /// Returns the earlier instance with the same id.
    pub(super) fn put(&mut self, entry: &InstanceEntry) -> Option<PackedInstance> {
        if entry.is_present {
            self.absent.remove(entry.instance.id());
        } else {
            self.absent.insert(entry.instance.id().clone());
        }
        self.all.replace(ById(entry.instance.clone())).map(|ById(before)| before)
    }

    pub(super) fn take(&mut self, id: &Key) -> Option<PackedInstance> {
        self.absent.remove(id);
        self.all.take(id).map(|ById(before)| before)
    }
}

/// A map from the id would take three times the memory.
#[derive(Debug)]
struct ById(PackedInstance);

impl Borrow<Key> for ById {
    fn borrow(&self) -> &Key {
        self.0.id()
    }
}

impl Ord for ById {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.id().cmp(other.0.id())
    }
}

impl PartialOrd for ById {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for ById {
    fn eq(&self, other: &Self) -> bool {
        self.0.id() == other.0.id()
    }
}

impl Eq for ById {}
