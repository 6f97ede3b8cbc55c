//! What a member publishes about its own instances. The library, the agent and the simulator all run this.
//!
//! A write takes a copy of an [`OwnInstance`], changes it, checks its [record](OwnInstances::record_of), and only then
//! [puts](OwnInstances::put) it back. So nothing is ever undone. The id then waits in one queue until the node has
//! taken its record.
//!
//! - `instance`: what is stated, set and found of one instance; `changes`: what an operator can ask for
//! - `published`: the record that follows from that; `budget`: the limit on the size of all
//! - `machine`: the agents, and their maintenance of this machine
//! - `publishing`: which records the node gets next; `queue`: their wait for its rate limit

mod budget;
mod changes;
mod deadlines;
mod errors;
mod instance;
mod machine;
mod published;
mod publishing;
mod queue;
#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::sync::Arc;

pub use crate::records::shared::Maintenance;
pub use budget::OverBudget;
pub use changes::{FieldChange, InstanceChange, InstanceEdit, OperatorChanges};
pub use deadlines::DeadlineIndex;
pub use errors::{OwnerRefusalKind, RegisterError};
pub use instance::{InstanceHealth, LeaseState, OwnInstance, OwnerKind};
pub use machine::share_machine;
pub use published::RuntimeProgress;
pub use publishing::{CHANGES_PER_TURN, QueueMark};
pub(crate) use queue::PublicationQueue;

use self::budget::InstanceBudget;
use self::published::MemberCondition;
use crate::membership::{NodeId, Peer};
use crate::records::{Instance, Key};
use crate::sorted_map::SortedMap;
use crate::time::{ClockReading, Time};
use crate::view::{OwnBridges, ViewReader};

/// The most ids without an instance for which an operator's changes are kept.
const UNUSED_CHANGES_MAX: usize = 1_024;

/// The instances of one member. Call [`set_time`](Self::set_time) before anything else.
#[derive(Debug)]
pub struct OwnInstances {
    clock: ClockReading,
    member: MemberCondition,
    agents: machine::KnownAgents,
    table: SortedMap<Key, OwnInstance>,
    /// The operator's changes that wait for the next registration of their id.
    unused_changes: SortedMap<Key, OperatorChanges>,
    /// When each maintenance ends by itself. [`Key::MEMBER`] stands for that of the member.
    maintenance_ends: DeadlineIndex<Key, Time>,
    publishing: publishing::Publishing,
    budget: Option<InstanceBudget>,
}

impl OwnInstances {
    /// No instances yet. `view` is the member's own view, in which it looks for substitutes.
    pub fn new(me: &Peer, view: ViewReader) -> Self {
        Self {
            clock: ClockReading::default(),
            member: MemberCondition::new(me, view),
            agents: machine::KnownAgents::default(),
            table: SortedMap::new(),
            unused_changes: SortedMap::new(),
            maintenance_ends: DeadlineIndex::default(),
            publishing: publishing::Publishing::default(),
            budget: None,
        }
    }

    /// Sets the time of the next calls.
    pub const fn set_time(&mut self, reading: ClockReading) {
        self.clock = reading;
    }

    /// The time of the present call.
    pub const fn clock(&self) -> ClockReading {
        self.clock
    }

    /// The id of the member.
    pub const fn me(&self) -> NodeId {
        self.member.id
    }

    /// The address that is published in place of a wildcard.
    pub const fn address(&self) -> IpAddr {
        self.member.address
    }

    /// The member's view.
    pub const fn view(&self) -> &ViewReader {
        &self.member.view
    }

    /// The instance with this id.
    pub fn get(&self, id: &Key) -> Option<&OwnInstance> {
        self.table.get(id)
    }

    /// What a new registration would make of its id, with the operator's changes that outlast it.
    pub fn successor(&self, stated: Arc<Instance>, owner: OwnerKind, serial: u64) -> OwnInstance {
        let earlier = self.changes_of(&stated.id).cloned().unwrap_or_default();
        let before = self.table.get(&stated.id).map(|before| &*before.stated);
        let changes = owner.changes_after_registration(earlier, before, &stated);
        let mut next = OwnInstance::new(stated, owner, serial);
        next.changes = changes;
        next
    }

    /// The record that the member publishes for this instance, which need not be in the table yet.
    pub fn record_of(&self, instance: &OwnInstance) -> Arc<Instance> {
        published::published(instance, &self.member)
    }

    /// Limits the size of all instances together, in bytes. Only [`check_budget`](Self::check_budget) applies it.
    pub fn set_budget(&mut self, bytes: u64) {
        self.budget = Some(InstanceBudget::new(bytes, self.table.values().map(|own| &*own.stated)));
    }

    /// Checks that the budget has room for this instance, and for `planned` bytes of earlier ones in its request.
    /// Returns the bytes that it adds.
    pub fn check_budget(&self, stated: &Instance, planned: u64) -> Result<u64, OverBudget> {
        let before = || self.table.get(&stated.id).map(|own| &*own.stated);
        self.budget.as_ref().map_or(Ok(0), |budget| budget.check(before(), stated, planned))
    }

    /// Adds or replaces an instance, and queues it for publication.
    pub fn put(&mut self, mut next: OwnInstance) {
        let id = next.stated.id.clone();
        self.follow_maintenance(&id, next.changes.maintenance.as_ref());
        self.unused_changes.remove(&id);
        next.has_started = next.has_started(&self.member.health);
        (next.at_node, next.is_held) =
            self.table.get(&id).map_or((None, false), |before| (before.at_node.clone(), before.is_held));
        self.publishing.touch(&id);
        if let Some(budget) = &mut self.budget {
            budget.replace(self.table.get(&id).map(|before| &*before.stated), Some(&next.stated));
        }
        self.table.insert(id, next);
    }

    /// Removes an instance, and queues its withdrawal.
    pub fn remove(&mut self, id: &Key) {
        let Some(removed) = self.table.remove(id) else { return };
        self.publishing.note_removed(id, &removed);
        if let Some(budget) = &mut self.budget {
            budget.replace(Some(&removed.stated), None);
        }
        let changes = removed.owner.changes_after_withdrawal(removed.changes);
        if changes != OperatorChanges::default() && self.unused_changes.len() < UNUSED_CHANGES_MAX {
            self.unused_changes.insert(id.clone(), changes);
        } else {
            self.maintenance_ends.set(id, None);
        }
    }

    /// Lets an instance stay although this registration of a program no longer holds it.
    pub fn give_up_claim(&mut self, id: &Key, serial: u64) {
        if let Some(own) = self.table.get_mut(id).filter(|own| own.is_claimed_by_program(serial)) {
            own.is_claimed = false;
        }
    }

    /// Notes what the checks of an instance have found.
    pub fn set_health(&mut self, id: &Key, health: InstanceHealth) {
        if let Some(own) = self.table.get_mut(id).filter(|own| own.health != health) {
            own.health = health;
            own.has_started = own.has_started(&self.member.health);
            self.publishing.touch(id);
        }
    }

    /// Sets the value of [`Instance::WORKER`], which is published if the record has room for it.
    pub fn set_worker_notice(&mut self, id: &Key, notice: Option<Arc<str>>) {
        if let Some(own) = self.table.get_mut(id).filter(|own| own.worker_notice != notice) {
            own.worker_notice = notice;
            self.publishing.touch(id);
        }
    }

    /// The operator's changes of an id, also if it has no instance now.
    pub fn changes_of(&self, id: &Key) -> Option<&OperatorChanges> {
        self.table.get(id).map(|own| &own.changes).or_else(|| self.unused_changes.get(id))
    }

    /// Keeps the saved changes of an id until it is registered.
    pub fn restore_changes(&mut self, id: &Key, changes: OperatorChanges) {
        if changes != OperatorChanges::default() && !self.table.contains_key(id) {
            self.follow_maintenance(id, changes.maintenance.as_ref());
            self.unused_changes.insert(id.clone(), changes);
        }
    }

    /// Ends each maintenance whose time is over. Returns their ids, with [`Key::MEMBER`] for the member.
    pub fn end_due_maintenance(&mut self) -> Vec<Key> {
        self.follow_machine_orders();
        let ended: Vec<_> = self.maintenance_ends.due(self.clock.now).take(CHANGES_PER_TURN).cloned().collect();
        for id in &ended {
            self.maintenance_ends.set(id, None);
            if id.is_member() {
                self.set_member_maintenance(None);
            } else if let Some(own) = self.table.get_mut(id) {
                own.changes.maintenance = None;
                self.publishing.touch(id);
            } else if let Some(changes) = self.unused_changes.remove(id) {
                self.restore_changes(id, OperatorChanges { maintenance: None, ..changes });
            }
        }
        ended
    }

    /// When a maintenance ends, or there are inputs to take.
    pub fn next_wake(&self) -> Option<Time> {
        [self.maintenance_ends.next(), self.agents.next_end(), self.publishing.next_wake()].into_iter().flatten().min()
    }

    /// A maintenance ends by the monotonic clock, so a later jump of the wall clock does not end it.
    fn follow_maintenance(&mut self, id: &Key, new: Option<&Maintenance>) {
        let old = match id.is_member() {
            true => self.member.maintenance.as_ref(),
            false => self.changes_of(id).and_then(|changes| changes.maintenance.as_ref()),
        };
        if old != new {
            self.maintenance_ends.set(id, new.and_then(|new| new.ends_at(self.clock)));
        }
    }
}

/// # What holds for many instances
impl OwnInstances {
    /// Follows the id and the address of the member.
    pub fn set_peer(&mut self, me: &Peer) {
        self.member.id = me.id;
        if std::mem::replace(&mut self.member.address, me.addr.ip()) != me.addr.ip() {
            self.follow_machine_orders();
            self.touch_all();
        }
    }

    /// Follows the bridges of the member's machine. The record of an instance behind one names that machine.
    pub fn set_bridges(&mut self, bridges: OwnBridges) {
        if std::mem::replace(&mut self.member.bridges, bridges) != self.member.bridges {
            self.touch_all();
        }
    }

    /// The maintenance of all instances of the agent.
    pub const fn member_maintenance(&self) -> Option<&Maintenance> {
        self.member.maintenance.as_ref()
    }

    /// Begins or ends the maintenance of all instances of the agent, also of those that are registered later.
    pub fn set_member_maintenance(&mut self, maintenance: Option<Maintenance>) {
        self.follow_maintenance(&Key::member(), maintenance.as_ref());
        self.member.maintenance = maintenance;
        self.touch_all();
    }

    /// The records that the instances of the agent would have in this maintenance of the member.
    pub fn records_in_maintenance(&self, maintenance: Maintenance) -> impl Iterator<Item = Arc<Instance>> {
        let member = MemberCondition { maintenance: Some(maintenance), ..self.member.clone() };
        let of_agent = self.table.values().filter(|own| own.owner == OwnerKind::Agent);
        of_agent.map(move |own| published::published(own, &member))
    }

    /// Notes what the checks of the agent itself have found. That counts for all its instances.
    pub fn set_member_health(&mut self, health: InstanceHealth) {
        if self.member.health != health {
            self.table.values_mut().for_each(|own| own.has_started = own.has_started(&health));
            self.member.health = health;
            self.touch_all();
        }
    }

    /// Notes what the watchdog has found. During a stall, call this again after each change of the view: the status of
    /// a stalled instance depends on the other instances of its service.
    pub fn set_runtime(&mut self, progress: RuntimeProgress) {
        self.member.runtime = progress;
        self.touch_all();
    }

    fn touch_all(&mut self) {
        self.table.keys().for_each(|id| self.publishing.touch(id));
    }
}
