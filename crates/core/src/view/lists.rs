//! The instances of a service in the order in which readers see them: healthy ones first, then unhealthy ones, both
//! sorted by instance id, then by owner.

use std::cmp::Ordering;
use std::iter::Chain;
use std::ops::Index;

use super::packed_entry::PackedEntry;
use super::snapshot::ServiceInstance;
use crate::membership::NodeId;
use crate::records::Key;
use crate::view::sorted::{Iter, Sorted};

/// The id and the owner of an instance. Together they identify it within its service.
pub(super) type InstanceKey = (Key, NodeId);

/// An instance in a list, packed or decoded.
pub(super) trait ListEntry: Clone {
    fn place(&self) -> (&Key, NodeId);

    fn is_healthy(&self) -> bool;

    /// Sets whether the last known good instances of its service are kept for use.
    fn set_kept(&mut self, is_kept: bool);
}

#[derive(Clone, Debug)]
pub(super) struct Lists<T> {
    pub(super) healthy: Sorted<T>,
    pub(super) unhealthy: Sorted<T>,
}

impl<T> Default for Lists<T> {
    fn default() -> Self {
        Self { healthy: Sorted::default(), unhealthy: Sorted::default() }
    }
}

impl<T: ListEntry> Lists<T> {
    /// Merges several lists into one.
    pub(super) fn merged<'l>(lists: impl Iterator<Item = &'l Self> + Clone) -> Self
    where
        T: 'l,
    {
        let merge = |of: fn(&Self) -> &Sorted<T>| {
            let mut all: Vec<T> = lists.clone().flat_map(|lists| of(lists).iter().cloned()).collect();
            all.sort_by(|a, b| a.place().cmp(&b.place()));
            Sorted::of_sorted(all)
        };
        Self { healthy: merge(|lists| &lists.healthy), unhealthy: merge(|lists| &lists.unhealthy) }
    }

    pub(super) const fn len(&self) -> usize {
        self.healthy.len() + self.unhealthy.len()
    }

    pub(super) fn put(&mut self, offered: T) {
        let list = if offered.is_healthy() { &mut self.healthy } else { &mut self.unhealthy };
        let (id, owner) = offered.place();
        let place = (id.clone(), owner);
        list.put(offered, order(&place));
    }

    pub(super) fn get(&self, place: &InstanceKey) -> Option<&T> {
        let mut nearest =
            [&self.healthy, &self.unhealthy].into_iter().filter_map(|list| list.from(order(place)).next());
        nearest.find(|one| order(place)(*one).is_eq())
    }

    pub(super) fn take(&mut self, place: &InstanceKey) -> Option<T> {
        self.healthy.take(order(place)).or_else(|| self.unhealthy.take(order(place)))
    }

    /// Marks all last known good instances as kept for use, or as not kept.
    pub(super) fn mark_kept(&mut self, is_kept: bool) {
        self.unhealthy = Sorted::of_sorted(self.unhealthy.iter().cloned().map(|mut one| {
            one.set_kept(is_kept);
            one
        }));
    }
}

impl Lists<PackedEntry> {
    pub(super) fn unpack(&self) -> Lists<ServiceInstance> {
        let unpack = |list: &Sorted<PackedEntry>| Sorted::of_sorted(list.iter().map(PackedEntry::unpack));
        Lists { healthy: unpack(&self.healthy), unhealthy: unpack(&self.unhealthy) }
    }
}

impl Lists<ServiceInstance> {
    pub(super) fn all(&self) -> Instances<'_> {
        Instances(self)
    }
}

fn order<T: ListEntry>(place: &InstanceKey) -> impl Fn(&T) -> Ordering {
    |other| other.place().cmp(&(&place.0, place.1))
}

/// Every known instance of a service, the healthy ones first.
#[derive(Clone, Copy, Debug)]
pub struct Instances<'s>(&'s Lists<ServiceInstance>);

impl<'s> Instances<'s> {
    /// The number of instances.
    pub const fn len(self) -> usize {
        self.0.healthy.len() + self.0.unhealthy.len()
    }

    /// Whether there are no instances.
    pub const fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// The instances in order.
    pub fn iter(self) -> Chain<Iter<'s, ServiceInstance>, Iter<'s, ServiceInstance>> {
        self.0.healthy.iter().chain(&self.0.unhealthy)
    }

    /// The first instance; a healthy one if there is any.
    pub fn first(self) -> Option<&'s ServiceInstance> {
        self.iter().next()
    }
}

impl<'s> IntoIterator for Instances<'s> {
    type Item = &'s ServiceInstance;
    type IntoIter = Chain<Iter<'s, ServiceInstance>, Iter<'s, ServiceInstance>>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl Index<usize> for Instances<'_> {
    type Output = ServiceInstance;

    /// # Panics
    /// If `index` is not below [`len`](Self::len).
    fn index(&self, index: usize) -> &ServiceInstance {
        let healthy = &self.0.healthy;
        healthy.get(index).unwrap_or_else(|| &self.0.unhealthy[index - healthy.len()])
    }
}
