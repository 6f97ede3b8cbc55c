//! The writer of a view: applies events in their order, and publishes what changed to the readers.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::directory::{EditedShards, ServiceDirectory, ServiceSlot};
use super::entries::{InstanceEntry, ServiceEntries};
use super::failover::FailoverDirectory;
use super::machine::OwnMachine;
use super::owned::OwnedInstances;
use super::owners::ListedOwners;
use super::reader::{Members, SharedView, ViewReader};
use super::regions::Regions;
use super::scope::LookupRegion;
use super::snapshot::{KeepReason, Service};
use super::status::StopReason;
use crate::effect::{Event, GoneReason, Report};
use crate::membership::{Member, NodeId};
use crate::name_hash::NameHash;
use crate::records::{Key, PackedInstance};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::sources::ImportChanges;
use crate::time::Time;
use crate::view::sorted::Sorted;

/// Writes a view: [`apply`](Self::apply) takes the events in order, then [`publish`](Self::publish) shows them to
/// readers.
///
/// Publishing several events at once costs little more than publishing one. The cost of a change does not depend on the
/// number of members and instances, except for one copied pointer for each 64 of them. A new or removed service costs a
/// copy of 1/64 of the service directory.
#[derive(Debug)]
pub struct View {
    shared: Arc<SharedView>,
    owners: ListedOwners,
    /// The same members, in the order in which readers see them.
    by_name: Members,
    services: ServiceTable,
    by_owner: SortedMap<NodeId, OwnedInstances>,
    changed: SortedSet<Arc<str>>,
    members_changed: bool,
    lacks_records: bool,
    now: Time,
    /// Mass drops that began or ended since [`View::take_mass_drop_events`] was last called.
    mass_drop_events: Vec<Event>,
    preserved: usize,
    mass_drops: usize,
    /// Why all instances whose owner does not answer are kept; `None` if self-preservation decides for each service.
    keep_reason: Option<KeepReason>,
    regions: Regions,
}

#[expect(clippy::disallowed_types, reason = "its names are only ever copied into a sorted set")]
type ServiceTable = std::collections::HashMap<Arc<str>, Box<ServiceEntries>, NameHash>;

impl Default for View {
    fn default() -> Self {
        Self::new()
    }
}

impl View {
    /// An empty view of a member that is joining.
    pub fn new() -> Self {
        Self {
            shared: Arc::new(SharedView::new()),
            owners: ListedOwners::default(),
            by_name: Sorted::default(),
            services: ServiceTable::default(),
            by_owner: SortedMap::new(),
            changed: SortedSet::new(),
            members_changed: false,
            lacks_records: false,
            now: Time::ZERO,
            mass_drop_events: Vec::new(),
            preserved: 0,
            mass_drops: 0,
            keep_reason: None,
            regions: Regions::default(),
        }
    }

    /// Keeps the last known good instances of every service that is published from now on, for this reason.
    pub fn keep_all(&mut self, why: KeepReason) {
        self.keep_reason = Some(why);
    }

    /// Sets the other regions to which lookups can fail over. Call it once, before the first event.
    pub fn fail_over_to(&mut self, order: Vec<Arc<str>>) {
        if !order.is_empty() {
            self.shared.failover.get_or_init(|| FailoverDirectory { order, services: ServiceDirectory::new() });
        }
    }

    /// Sets the machine of this view's member, which decides about the instances on loopback or behind a bridge.
    pub fn set_own_machine(&mut self, machine: OwnMachine) {
        if self.owners.own_machine == machine {
            return;
        }
        self.regions.set_own_machine(&machine);
        self.owners.own_machine = machine;
        let all = self.by_owner.iter().flat_map(|(owner, owned)| owned.entries().map(|entry| (*owner, entry)));
        for (owner, entry) in
            all.filter(|(_, entry)| super::machine::depends_on_machine(&entry.instance)).collect::<Vec<_>>()
        {
            self.change(entry.instance.service()).put(owner, entry, false);
        }
    }

    /// Sets the current time, which never goes back. Self-preservation uses it to tell instances that vanish together
    /// from instances that vanish one by one. If the time is never set, all losses count as simultaneous.
    pub fn set_time(&mut self, now: Time) {
        self.now = self.now.max(now);
    }

    /// Returns the mass drops that began or ended since the last call, as [`Event::MassDrop`] and
    /// [`Event::MassDropOver`].
    pub fn take_mass_drop_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.mass_drop_events)
    }

    /// A reader of this view.
    pub fn reader(&self) -> ViewReader {
        ViewReader::new(Arc::clone(&self.shared))
    }

    /// Sets what happens when a program calls `ViewControl::doubt`. Only the first call has an effect.
    pub fn on_doubt(&self, handle: impl Fn(NodeId) + Send + Sync + 'static) {
        // The error only says that there is a handler already.
        let _ = self.shared.doubt_handler.0.set(Box::new(handle));
    }

    /// The number of members, services and instances in the view.
    pub fn sizes(&self) -> Sizes {
        Sizes {
            members: self.owners.members.len(),
            services: self.services.len(),
            instances: self.by_owner.values().map(OwnedInstances::len).sum(),
            guarded: self.preserved,
            mass_drops: self.mass_drops,
        }
    }

    /// Applies one event. Readers see the change after the next [`publish`](Self::publish).
    pub fn apply(&mut self, event: &Event) {
        match event {
            Event::MemberUp(member) | Event::MemberChanged(member) | Event::MemberDown(member) => {
                self.member_changed(member);
            }
            Event::MemberLeft(member) | Event::MemberForgotten(member) => self.drop_member(member.peer.id),
            Event::ServiceUp { .. } | Event::ServiceChanged { .. } | Event::ServiceDown { .. } => {
                self.apply_report(&event.clone().into());
            }
            Event::CutOff(is_cut_off) => self.set_isolated(*is_cut_off),
            Event::PartitionSuspected(split) => self.shared.partition.store(Some(Arc::clone(split))),
            Event::PartitionOver => self.shared.partition.store(None),
            Event::Forgetting { .. } | Event::MassDrop { .. } | Event::MassDropOver { .. } => {}
            Event::Ready | Event::Drained { .. } | Event::Warning(_) | Event::Fatal(_) => {}
        }
    }

    /// Like [`apply`](Self::apply), but the instance stays packed until its service is read.
    pub fn apply_report(&mut self, report: &Report) {
        match report {
            Report::Event(event) => self.apply(event),
            Report::Up { owner, instance } => self.put(*owner, instance, true),
            Report::Changed { owner, instance, .. } => {
                let is_absent = self.by_owner.get(owner).is_some_and(|owned| owned.is_absent(instance.id()));
                self.put(*owner, instance, !is_absent);
            }
            Report::HandOver { owner, instance, begins } => {
                if *begins {
                    self.owners.begin_hand_over(*owner, instance.id());
                } else {
                    self.owners.end_hand_over(*owner, instance.id());
                }
                self.put(*owner, instance, true);
            }
            Report::Down { owner, instance, reason: GoneReason::OwnerDown } => self.put(*owner, instance, false),
            Report::Down { owner, instance, .. } => self.remove(*owner, instance.id()),
        }
    }

    /// Applies the changes of imports. Readers see them after the next [`publish`](Self::publish).
    pub fn apply_imports(&mut self, changes: &ImportChanges) {
        self.lacks_records = changes.lacks_records.unwrap_or(self.lacks_records);
        changes.local.iter().for_each(|report| self.apply_report(report));
        changes.abroad.iter().for_each(|(region, report)| self.regions.apply(region, report));
        changes.sources.iter().for_each(|sources| self.regions.set_sources(sources));
        if let Some(names) = changes.datacenters.as_ref().filter(|names| **names != **self.shared.datacenters.load()) {
            self.shared.datacenters.store(Arc::new(names.clone()));
            // A watch may have named this region before its name was known.
            self.changed.extend(self.services.keys().cloned());
        }
    }

    /// Whether calls return from a failover at the next [`publish`](Self::publish), once the time is set to `now`.
    pub fn has_due_returns(&self, now: Time) -> bool {
        self.regions.has_due_returns(now)
    }

    /// The services that the last [`publish`](Self::publish) has changed in other regions, and for failover.
    pub fn take_published_abroad(&mut self) -> Vec<(LookupRegion, Arc<Service>)> {
        self.regions.take_published()
    }

    pub(super) fn has_changes(&self) -> bool {
        !self.changed.is_empty()
    }

    pub(super) fn shared(&self) -> Arc<SharedView> {
        Arc::clone(&self.shared)
    }

    /// Makes all applied events visible to readers. Returns the services that changed, as they are now.
    pub fn publish(&mut self) -> Vec<Arc<Service>> {
        if std::mem::take(&mut self.members_changed) {
            self.shared.members.store(Arc::new(self.by_name.clone()));
        }
        let displaced = self.owners.reused.compare(&self.owners.members, &self.by_owner);
        self.list_again(displaced);
        let mut edited = EditedShards::default();
        let changed = std::mem::take(&mut self.changed);
        let now: Vec<_> = changed.into_iter().map(|name| self.publish_service(name, &mut edited)).collect();
        self.shared.directory.store(edited);
        self.regions.publish(&self.shared, &now, self.now);
        self.shared.published.fetch_add(1, Ordering::Release);
        // This comes last, so that a reader that trusts the view finds the services in it.
        self.shared.status.set_lacks_records(self.lacks_records);
        if self.knows_others() {
            self.shared.status.set_alone(false);
        }
        now
    }

    /// The services of this region that the next [`publish`](Self::publish) replaces.
    #[doc(hidden)]
    pub fn unpublished_services(&self) -> impl Iterator<Item = &Arc<str>> {
        self.changed.iter()
    }

    /// Whether the member knows other members, and has fetched their records.
    #[doc(hidden)]
    pub fn knows_others(&self) -> bool {
        self.owners.members.len() > 1 && !self.lacks_records
    }

    /// Publishes one service. Changes to the service directory are only collected in `edited`.
    fn publish_service(&mut self, name: Arc<str>, edited: &mut EditedShards) -> Arc<Service> {
        let Some(entry) = self.services.get_mut(&name) else { return Arc::new(Service::empty(&name)) };
        let keep = self.keep_reason.or(self.shared.status.is_isolated().then_some(KeepReason::Isolated));
        let was_guarded = entry.mass_drop().is_some();
        let revision = self.shared.published.load(Ordering::Relaxed) + 1;
        let now = entry.publish(&self.owners, self.now, keep, revision);
        let dropped = entry.mass_drop();
        let is_gone = entry.is_empty();
        match &entry.slot {
            Some(slot) => slot.store(Arc::clone(&now)),
            None if is_gone => {}
            None => {
                let slot = Arc::new(ServiceSlot::new(&now));
                entry.slot = Some(Arc::clone(&slot));
                self.shared.directory.edit(edited, &name).insert(Arc::clone(&name), slot);
            }
        }
        if is_gone {
            self.shared.directory.edit(edited, &name).remove(&name);
            self.services.remove(&name);
        }
        if dropped.is_some() != was_guarded {
            self.note_mass_drop(name, dropped);
        }
        now
    }

    fn note_mass_drop(&mut self, service: Arc<str>, dropped: Option<(usize, usize)>) {
        self.mass_drop_events.push(match dropped {
            Some((lost, kept)) => {
                self.preserved += 1;
                self.mass_drops += 1;
                Event::MassDrop { service, lost, healthy: kept }
            }
            None => {
                self.preserved -= 1;
                Event::MassDropOver { service }
            }
        });
    }

    /// Marks the member as joined.
    pub fn set_ready(&mut self) {
        self.shared.status.set_ready();
    }

    /// Marks the member as started without its join targets, unless it has the records of other members by now.
    pub fn start_alone(&mut self) {
        self.shared.status.set_alone(!self.knows_others());
    }

    /// Sets whether the member is cut off from all others. Lookups still work; those without a healthy instance fail
    /// with [`LookupError::Isolated`](super::LookupError::Isolated).
    pub fn set_isolated(&mut self, is_isolated: bool) {
        if self.shared.status.set_isolated(is_isolated) {
            // All services change, because each snapshot of a service states whether its last known good instances are
            // kept.
            self.changed.extend(self.services.keys().cloned());
        }
    }

    /// Marks the member as stopped. Only the first reason is kept.
    pub fn stop(&mut self, reason: StopReason) {
        self.shared.status.stop(reason);
    }

    fn put(&mut self, owner: NodeId, instance: &PackedInstance, is_present: bool) {
        let entry = InstanceEntry { instance: instance.clone(), is_present };
        let service = instance.service();
        let mut before = self.by_owner.entry(owner).or_default().put(&entry);
        if let Some(of_other_service) = before.take_if(|before| before.service() != service) {
            self.take_out(owner, &of_other_service);
        }
        self.change(service).put(owner, entry, before.is_none());
        if let Some(member) = self.owners.members.get(&owner) {
            let displaced = self.owners.reused.note_instance(member, instance, &self.by_owner);
            self.list_again(displaced);
        }
    }

    fn list_again(&mut self, instances: Vec<(NodeId, Key)>) {
        for (owner, id) in instances {
            if let Some(entry) = self.by_owner.get(&owner).and_then(|owned| owned.entry(&id)) {
                self.change(entry.instance.service()).put(owner, entry, false);
            }
        }
    }

    fn remove(&mut self, owner: NodeId, key: &Key) {
        self.owners.end_hand_over(owner, key);
        let Some(owned) = self.by_owner.get_mut(&owner) else { return };
        let Some(instance) = owned.take(key) else { return };
        if owned.len() == 0 {
            self.by_owner.remove(&owner);
        }
        self.take_out(owner, &instance);
    }

    fn take_out(&mut self, owner: NodeId, instance: &PackedInstance) {
        self.change(instance.service()).take_out((instance.id().clone(), owner));
    }

    /// The entries of a service, which is published next time. It is added if it is new.
    fn change(&mut self, service: &str) -> &mut ServiceEntries {
        let name = self.services.get(service).map_or_else(|| service.into(), |entries| Arc::clone(&entries.name));
        self.changed.insert(Arc::clone(&name));
        self.services.entry(name).or_insert_with_key(|name| Box::new(ServiceEntries::new(Arc::clone(name))))
    }

    fn member_changed(&mut self, member: &Arc<Member>) {
        let id = member.peer.id;
        let before = self.forget_name(id);
        self.owners.reused.note_member(before.as_deref(), Some(member));
        self.owners.members.insert(id, Arc::clone(member));
        self.by_name.put(Arc::clone(member), by_name(member));
        self.members_changed = true;
        let entries: Vec<_> = self.by_owner.get(&id).into_iter().flat_map(OwnedInstances::entries).collect();
        for entry in entries {
            self.change(entry.instance.service()).put(id, entry, false);
        }
    }

    fn forget_name(&mut self, id: NodeId) -> Option<Arc<Member>> {
        let before = self.owners.members.remove(&id)?;
        self.by_name.take(by_name(&before));
        self.members_changed = true;
        Some(before)
    }

    /// Removes a member and its instances, except those in a hand-over. Events that remove the same instances may come
    /// before or after.
    fn drop_member(&mut self, id: NodeId) {
        let before = self.forget_name(id);
        self.owners.reused.note_member(before.as_deref(), None);
        for entry in self.by_owner.remove(&id).unwrap_or_default().entries() {
            if self.owners.former_holder(id, entry.instance.id()).is_some() {
                self.by_owner.entry(id).or_default().put(&entry);
            } else {
                self.take_out(id, &entry.instance);
            }
        }
    }
}

fn by_name(member: &Member) -> impl Fn(&Arc<Member>) -> std::cmp::Ordering {
    |other| (&other.name, other.peer.id).cmp(&(&member.name, member.peer.id))
}

crate::counters! {
    /// The sizes of a view.
    #[derive(serde::Serialize)]
    pub struct Sizes(usize) {
        /// Known members, including those that are down.
        members: "view_members" => Gauge,
        /// Services with at least one known instance.
        services: "view_services" => Gauge,
        /// Known instances, healthy or not.
        instances: "view_instances" => Gauge,
        /// Services in self-preservation: most instances were lost at once, so the last known good ones are kept.
        guarded: "view_services_preserved" => Gauge,
        /// Times that most instances of a service were lost at once.
        mass_drops: "view_mass_drops" => Counter,
    }
}
