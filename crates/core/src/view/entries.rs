//! The instances of one service, as the writer of a view keeps them: the lists that readers see, and the changes since
//! the last publication. The cost of a publication depends on the number of changes, not on the number of instances.
//!
//! The packed lists decide everything. Once the service has been read, decoded lists follow each of their changes.

use std::sync::Arc;

use super::directory::ServiceSlot;
use super::lists::{InstanceKey, ListEntry as _, Lists};
use super::owners::ListedOwners;
use super::packed_entry::PackedEntry;
use super::snapshot::{KeepReason, Service, ServiceInstance};
use crate::membership::NodeId;
use crate::records::PackedInstance;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::view::scope::LookupScope;
use crate::view::self_preservation::SelfPreservation;

/// A registered instance. Readers see it once its owner is known.
#[derive(Clone, Debug)]
pub(super) struct InstanceEntry {
    pub(super) instance: PackedInstance,
    pub(super) is_present: bool,
}

#[derive(Debug)]
pub(super) struct ServiceEntries {
    pub(super) name: Arc<str>,
    /// The number of instances, including those whose owner is not known yet.
    len: usize,
    /// The instances that changed, or whose owner changed, since the last publication. `None` for a removed one.
    changed: SortedMap<InstanceKey, Option<InstanceEntry>>,
    /// Sorted by their scopes.
    parts: Vec<ServicePart>,
    /// The decoded instances of all parts in one list; `None` if there is only one part, or the service is not read.
    merged_lists: Option<Box<Lists<ServiceInstance>>>,
    /// Why all instances whose owner does not answer are kept, as of the last publication.
    keep: Option<KeepReason>,
    is_read: bool,
    /// The slot from which readers load the service.
    pub(super) slot: Option<Arc<ServiceSlot>>,
}

/// The instances that name the same namespace and group. Each part has its own self-preservation: the end of a test
/// environment says nothing about production, and healthy test instances do not hide a loss in production.
#[derive(Default, Debug)]
struct ServicePart {
    scope: LookupScope,
    packed: Lists<PackedEntry>,
    /// `None` while the service is not read.
    unpacked: Option<Box<Lists<ServiceInstance>>>,
    self_preservation: SelfPreservation<InstanceKey>,
    kept: Option<KeepReason>,
    /// The number of instances on a loopback address.
    loopback_len: usize,
    /// The number of instances whose weight may be a fraction.
    fractions_len: usize,
    /// Whether an instance has changed since the last publication.
    has_changed: bool,
    /// The snapshot of this part that readers see; `None` if they need a new one.
    snapshot: Option<Arc<Service>>,
}

impl ServicePart {
    /// Replaces the instance at `place` by its new state; `None` removes it. Returns that state if it is decoded.
    fn replace(&mut self, now: Time, place: &InstanceKey, offered: Option<PackedEntry>) -> Option<ServiceInstance> {
        let before = self.packed.take(place);
        if before.is_none() && offered.is_none() {
            return None;
        }
        self.has_changed = true;
        let on_loopback = |one: &Option<PackedEntry>| one.iter().filter(|one| one.instance.is_on_loopback()).count();
        self.loopback_len = self.loopback_len + on_loopback(&offered) - on_loopback(&before);
        let fractions = |one: &Option<PackedEntry>| one.iter().filter(|one| one.instance.has_fraction()).count();
        self.fractions_len = self.fractions_len + fractions(&offered) - fractions(&before);
        let was_healthy = before.as_ref().is_some_and(PackedEntry::is_healthy);
        let is_silent = offered.as_ref().is_some_and(PackedEntry::is_last_known_good);
        self.self_preservation.note_change(now, place.clone(), was_healthy, is_silent);
        let decoded = self.unpacked.as_mut().and_then(|lists| lists.take(place));
        let mut offered = offered?;
        offered.set_kept(self.kept.is_some());
        self.packed.put(offered.clone());
        let lists = self.unpacked.as_mut()?;
        let is_same_record = before.is_some_and(|before| before.instance.is_same(&offered.instance));
        let unpacked = match decoded {
            Some(decoded) if is_same_record => offered.with_instance(decoded.instance),
            _ => offered.unpack(),
        };
        lists.put(unpacked.clone());
        Some(unpacked)
    }

    /// Decides whether the last known good instances are kept. Returns whether that changed.
    fn update_kept(&mut self, now: Time, keep: Option<KeepReason>) -> bool {
        let is_mass_drop = self.self_preservation.is_mass_drop(now, self.packed.healthy.len());
        let kept = keep.or(is_mass_drop.then_some(KeepReason::MassDrop));
        let before = std::mem::replace(&mut self.kept, kept);
        let is_other = before.is_some() != kept.is_some();
        if is_other {
            self.packed.mark_kept(kept.is_some());
            self.unpacked.iter_mut().for_each(|lists| lists.mark_kept(kept.is_some()));
        }
        is_other
    }

    /// Takes over what a reader has decoded. The writer never waits for a reader that is still at work.
    fn unpack(&mut self) {
        let of_reader = self.snapshot.take().and_then(|snapshot| snapshot.unpacked().cloned());
        self.unpacked = Some(Box::new(of_reader.unwrap_or_else(|| self.packed.unpack())));
    }

    fn snapshot(&mut self, name: &Arc<str>, revision: u64) -> Arc<Service> {
        Arc::clone(self.snapshot.get_or_insert_with(|| {
            let part = Service::part(Arc::clone(name), self.scope.clone(), self.packed.clone(), self.kept, revision);
            let part = part.with_loopback(self.loopback_len > 0).with_fractions(self.fractions_len > 0);
            Arc::new(part.with_unpacked(self.unpacked.as_deref().cloned()))
        }))
    }
}

impl ServiceEntries {
    pub(super) fn new(name: Arc<str>) -> Self {
        Self {
            name,
            len: 0,
            changed: SortedMap::new(),
            parts: Vec::new(),
            merged_lists: None,
            keep: None,
            is_read: false,
            slot: None,
        }
    }

    /// Notes a new instance, or a change of an instance or of its owner.
    pub(super) fn put(&mut self, owner: NodeId, entry: InstanceEntry, is_new: bool) {
        self.len += usize::from(is_new);
        self.changed.insert((entry.instance.id().clone(), owner), Some(entry));
    }

    pub(super) fn take_out(&mut self, place: InstanceKey) {
        self.len -= 1;
        self.changed.insert(place, None);
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// How many instances are lost, and how many are still healthy, in all parts that have lost many instances at once.
    /// `None` if there is no such part.
    pub(super) fn mass_drop(&self) -> Option<(usize, usize)> {
        let dropped =
            self.parts.iter().filter_map(|part| Some((part.self_preservation.lost()?, part.packed.healthy.len())));
        dropped.reduce(|sum, one| (sum.0 + one.0, sum.1 + one.1))
    }

    /// Applies the pending changes, and returns the snapshot that readers see from now on.
    pub(super) fn publish(
        &mut self,
        owners: &ListedOwners,
        now: Time,
        keep: Option<KeepReason>,
        revision: u64,
    ) -> Arc<Service> {
        if !self.is_read && self.slot.as_ref().is_some_and(|slot| slot.load().is_read()) {
            self.is_read = true;
            self.parts.iter_mut().for_each(ServicePart::unpack);
        }
        self.apply_changes(owners, now);
        let is_kept_anew = std::mem::replace(&mut self.keep, keep) != keep;
        for part in &mut self.parts {
            if std::mem::take(&mut part.has_changed) || is_kept_anew {
                part.snapshot = None;
                if part.update_kept(now, keep) {
                    self.merged_lists = None;
                }
            }
        }
        if let [only] = &mut self.parts[..] {
            self.merged_lists = None;
            return only.snapshot(&self.name, revision);
        }
        if self.is_read && self.merged_lists.is_none() {
            let of_parts = self.parts.iter().filter_map(|part| part.unpacked.as_deref());
            self.merged_lists = Some(Box::new(Lists::merged(of_parts)));
        }
        let parts = self.parts.iter_mut().map(|part| part.snapshot(&self.name, revision)).collect();
        let whole = Service::combined(Arc::clone(&self.name), LookupScope::all(), parts);
        Arc::new(whole.with_unpacked(self.merged_lists.as_deref().cloned()))
    }

    fn apply_changes(&mut self, owners: &ListedOwners, now: Time) {
        for (place, entry) in std::mem::take(&mut self.changed) {
            let mut offered = entry.and_then(|entry| {
                let member = owners.member_for(place.1, &entry.instance)?;
                let mut offered = PackedEntry::new(entry.instance, member, entry.is_present);
                owners.own_machine.judge(&mut offered);
                Some(offered)
            });
            let its_part = offered.as_ref().map(|offered| self.part_for(&offered.instance));
            let mut unpacked = None;
            for (index, part) in self.parts.iter_mut().enumerate() {
                unpacked = part.replace(now, &place, offered.take_if(|_| its_part == Some(index))).or(unpacked);
            }
            if let Some(whole) = &mut self.merged_lists {
                whole.take(&place);
                unpacked.into_iter().for_each(|unpacked| whole.put(unpacked));
            }
        }
        self.parts.retain(|part| part.packed.len() > 0);
    }

    /// The index of the part that an instance belongs to. The part is added if it is new.
    fn part_for(&mut self, instance: &PackedInstance) -> usize {
        let scope = LookupScope::of_instance(instance);
        self.parts.binary_search_by(|part| part.scope.cmp(&scope)).unwrap_or_else(|index| {
            let unpacked = self.is_read.then(Box::default);
            // Most services have one part for good.
            self.parts.reserve_exact(1);
            self.parts.insert(index, ServicePart { scope, unpacked, ..ServicePart::default() });
            index
        })
    }
}
