//! The state machine for the writes at an agent.
//!
//! Each write is checked, then made, and then gets a [`WriteTicket`]. A write that is refused has changed nothing.
//!
//! - the writes: `registering`, `changing`, `draining`, `checking`, `sharing` (statements) and `sessions`
//! - `undoing`: registrations that could not be saved; `default_check`: the check of an instance without any
//! - `access`: the rights that they need
//! - `saving`: what goes to the data directory, and what must wait for it; `restoring`: what comes back from there
//! - `standing_in`: the entries of agents that are gone; `withholding`: those that are kept, but not published
//! - `entry_health`: what an entry takes along from agent to agent
//! - `loopback`: the machine of an instance on loopback, and servers that listen only there
//! - `guests`: the containers that the maintenance of the machine covers; `repeating`: that of absent agents
//! - `own_status`: the changed status of a configured instance
//! - `answers`: the steps between a write and its answer
//! - `substitutes`: holds and stalls never empty a service

mod access;
mod answers;
mod changing;
mod checking;
mod counts;
mod default_check;
mod draining;
mod entry_health;
mod guests;
mod loopback;
mod own_status;
mod registering;
mod repeating;
mod restoring;
mod saving;
mod sessions;
mod sharing;
mod standing_in;
mod substitutes;
#[cfg(test)]
mod tests;
mod undoing;
mod withholding;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash as _, Hasher};
use std::net::IpAddr;
use std::sync::Arc;

pub use access::MAPPING_GROUP;
pub use answers::WriteTicket;
pub use changing::MaintenanceReach;
pub use checking::NumberedCheck;
pub use counts::WriteCounts;
pub use default_check::{DEFAULT_CHECK_EVERY, LocalPorts, PortState, WatchedPort};
pub use draining::InstanceDrain;
pub use registering::check_definitions;
pub use restoring::SavedFiles;
pub use saving::SaveBatch;
pub use sessions::RenewedSession;
pub use sharing::{RemovalReach, removal_of};
pub use standing_in::STANDS_IN_BELOW;

use crate::completion::check_size;
use crate::definition::Origin;
use crate::error::LocalServiceError;
use crate::instance_table::InstanceTable;
use crate::ledger::AgentLedger;
use crate::registered_instance::{RegisteredInstance, health_of};
use crate::saved::ChangedStatus;
use tidings_core::effect::{Input, InputError, Report};
use tidings_core::ledger::MemberPhase;
use tidings_core::member_writes::{MemberWrites, ProgramWrites, follow_node};
use tidings_core::node::{Node, OWN_CHANGES_PER_SECOND};
use tidings_core::own::{InstanceHealth, OwnInstance, OwnInstances};
use tidings_core::records::{Endpoint, Instance, InstanceStatus, Key, Statement};
use tidings_core::time::{ClockReading, Time};
use tidings_core::view::StopReason;

/// Maximum number of instances registered at one agent. A member has at most 20,000 records, with those of recent
/// withdrawals.
pub const LOCAL_INSTANCES_MAX: usize = 19_000;

/// Maximum number of checks of one instance, and of the member itself.
pub const CHECKS_MAX: usize = 64;

/// Maximum number of checks of one agent, those of all instances and of the member together.
pub const LOCAL_CHECKS_MAX: usize = 65_536;

/// With this many changes that wait for the rate limit, further instances are refused. They would wait for 5 s.
const BACKLOG_MAX: usize = 5 * OWN_CHANGES_PER_SECOND as usize;

/// Returns the metadata that names both weights of an instance, for passing and for warning, if it needs any.
type DescribeWeights = fn(&Instance, u32, u32) -> Option<(&'static str, Arc<str>)>;

/// What an agent says of itself at its start.
#[derive(Clone, Debug)]
pub struct AgentSetup {
    /// The name of the member, which is a part of default ids.
    pub name: Arc<str>,
    /// A record has only the weight that applies at present, and Consul's clients read both.
    pub describe_weights: DescribeWeights,
}

/// All that is registered at an agent, and the writes that wait for their answers.
///
/// The member drives it as its [`MemberWrites`]. After each call, look whether a save [is due](Self::is_save_due), and
/// take the [answers](Self::take_answers) and the [checks to run](Self::take_redefined_checks).
#[derive(Debug)]
pub struct AgentWrites {
    setup: AgentSetup,
    /// The zone of the member, if it has one.
    zone: Option<Arc<str>>,
    own: OwnInstances,
    ledger: AgentLedger,
    table: InstanceTable,
    checking: checking::Checking,
    default_checks: default_check::DefaultChecks,
    substitutes: substitutes::SubstituteWatch,
    restoring: restoring::Restoring,
    saving: saving::Saving,
    undoing: undoing::Undoing,
    answers: answers::Answers,
    standing_in: standing_in::StandingIn,
    withholding: withholding::Withholding,
    /// The stated addresses that refuse connections, each with the reason.
    refusing: BTreeMap<Endpoint, Arc<str>>,
    /// Of the configured instances, also those that are not registered yet.
    changed_statuses: BTreeMap<Key, ChangedStatus>,
    /// Whether the maintenance of the member is that of its whole machine.
    maintains_machine: bool,
    /// See [`AgentNotice::guests`](tidings_core::ledger::AgentNotice::guests).
    guests: Vec<IpAddr>,
    /// See [`AgentNotice::ends`](tidings_core::ledger::AgentNotice::ends).
    maintenance_ends: u8,
    /// Whether the ledger has read the headers of other agents as that of an agent.
    has_read_headers: bool,
    /// The numbers of the pages that the node is being given.
    pages_in_flight: Vec<u16>,
    /// How many further records the node takes.
    free_records: usize,
    stopped: Option<StopReason>,
    revision: u64,
    /// The services of the instances that have changed since they were last taken; `None` stands for the member.
    changed_services: BTreeSet<Option<Arc<str>>>,
    serial: u64,
    counts: WriteCounts,
}

impl AgentWrites {
    /// Makes a member an agent. `saved` is the content of its data directory, if it has one. Call
    /// [`restore_next`](Self::restore_next) before any write.
    pub fn start(member: ProgramWrites, setup: AgentSetup, mut saved: Option<SavedFiles>) -> Self {
        let statements = saved.as_mut().map(|saved| std::mem::take(&mut saved.statements));
        let mut started = Self {
            setup,
            zone: None,
            own: member.own,
            ledger: AgentLedger::start(member.ledger, statements),
            table: InstanceTable::default(),
            checking: checking::Checking::default(),
            default_checks: default_check::DefaultChecks::default(),
            refusing: BTreeMap::new(),
            changed_statuses: BTreeMap::new(),
            substitutes: substitutes::SubstituteWatch::default(),
            restoring: restoring::Restoring::default(),
            saving: saving::Saving::new(saved.is_some()),
            undoing: undoing::Undoing::default(),
            answers: answers::Answers::default(),
            maintains_machine: false,
            guests: Vec::new(),
            maintenance_ends: 0,
            standing_in: standing_in::StandingIn::default(),
            withholding: withholding::Withholding::default(),
            has_read_headers: false,
            pages_in_flight: Vec::new(),
            free_records: usize::MAX,
            stopped: None,
            revision: 0,
            changed_services: BTreeSet::new(),
            serial: 0,
            counts: WriteCounts::default(),
        };
        started.begin_restore(saved.unwrap_or_default());
        started
    }

    /// The ids of the instances that are registered here.
    pub fn ids(&self) -> impl Iterator<Item = &Key> {
        self.table.instances().keys()
    }

    /// Both parts of a registration; `None` if the id is not registered here.
    pub fn registered(&self, id: &Key) -> Option<(&OwnInstance, &RegisteredInstance)> {
        self.own.get(id).zip(self.table.instances().get(id))
    }

    /// The record that follows from a registration now. The node may not have it yet.
    pub fn published(&self, id: &Key) -> Option<Arc<Instance>> {
        self.registered(id).map(|(own, _)| self.own.record_of(own))
    }

    /// The member's own instances, also those of a program that embeds the agent.
    pub const fn instances(&self) -> &OwnInstances {
        &self.own
    }

    /// What the agent knows of shared instances.
    pub const fn ledger(&self) -> &AgentLedger {
        &self.ledger
    }

    /// For what needs no save and no publication, such as a rank or a session without instances.
    pub const fn ledger_mut(&mut self) -> &mut AgentLedger {
        &mut self.ledger
    }

    /// Is incremented at each change of instances, checks, levels and maintenance.
    pub const fn revision(&self) -> u64 {
        self.revision
    }

    /// The services whose instances have changed the [revision](Self::revision) since the last call. `None` stands for
    /// a change of the member, which concerns all of them.
    pub fn take_changed_services(&mut self) -> BTreeSet<Option<Arc<str>>> {
        std::mem::take(&mut self.changed_services)
    }

    /// Hashes what the record of an instance does not tell: its checks, its maintenance and its stated status. With
    /// `None`, the same of the member.
    pub fn hash_local_state(&self, of: Option<&Key>, hasher: &mut impl Hasher) {
        let own = of.and_then(|id| self.own.get(id));
        let maintenance = own.map_or(self.own.member_maintenance(), |own| own.changes.maintenance.as_ref());
        (own.map(|own| own.stated().status.as_str()), maintenance.map(|one| &one.reason)).hash(hasher);
        for (_, check) in self.table.checks_of(of).into_iter().flatten() {
            check.hash_shown(hasher);
        }
    }

    /// Whether the node has a record of all that the agent holds and states.
    pub fn has_published_all(&self) -> bool {
        self.own.has_published(self.own.mark())
            && self.ledger.next_wake().or(self.ledger.next_publication()).is_none()
            && !self.saving.defers_anything()
    }

    /// Notes that the member has stopped. No write waits for it any longer.
    pub fn note_stop(&mut self, reason: StopReason) {
        self.ledger.ledger.phase = MemberPhase::Left;
        self.stopped = Some(reason);
        self.advance();
    }

    /// Withdraws all instances, and leaves the data directory as it is.
    pub fn close(&mut self) {
        self.saving = saving::Saving::new(false);
        for id in &self.ids().cloned().collect::<Vec<_>>() {
            self.remove_instance(id);
        }
        self.own.set_member_maintenance(None);
        self.own.set_member_health(InstanceHealth::default());
    }

    const fn now(&self) -> Time {
        self.own.clock().now
    }

    const fn unix_ms(&self) -> u64 {
        self.own.clock().unix_ms()
    }

    const fn next_serial(&mut self) -> u64 {
        self.serial += 1;
        self.serial
    }

    /// A clone of a registered instance, to change and to [put](Self::put) back.
    fn draft(&self, id: &Key) -> Result<OwnInstance, LocalServiceError> {
        self.registered(id).map(|(own, _)| own.clone()).ok_or_else(|| LocalServiceError::unknown(id))
    }

    fn health(&self, own: &OwnInstance, registration: &RegisteredInstance) -> InstanceHealth {
        let mut health =
            InstanceHealth { warning_weight: registration.warning_weight, ..health_of(&registration.checks) };
        if self.refusing.contains_key(&own.stated().address) {
            health.checks = Some(InstanceStatus::Critical);
        } else if health.checks != Some(InstanceStatus::Critical)
            && self.default_checks.awaits_port(own.stated(), registration)
        {
            health.checks = Some(InstanceStatus::Starting);
        }
        health.marks.extend(registration.is_drained.then(|| (Instance::DRAINED, "true".into())));
        let describe = |warning| (self.setup.describe_weights)(own.stated(), own.weight(), warning);
        health.marks.extend(registration.warning_weight.and_then(describe));
        if standing_in::is_entry(own) { self.entry_health(own, registration, health) } else { health }
    }

    /// Checks that the node would take the record of this instance.
    fn check_publishable(&self, next: &OwnInstance) -> Result<(), LocalServiceError> {
        let record = self.own.record_of(next);
        if !Arc::ptr_eq(&record, next.stated()) {
            check_size(&record)?;
        }
        let is_unchanged = || self.published(&record.id).is_some_and(|present| present == record);
        self.check_member_publishes().or_else(|error| if is_unchanged() { Ok(()) } else { Err(error) })
    }

    /// See [`OwnInstances::check_budget`].
    fn check_budget(&self, stated: &Instance, planned: u64) -> Result<u64, LocalServiceError> {
        let checked = self.own.check_budget(stated, planned);
        checked.map_err(|over| LocalServiceError::OverBudget { bytes: over.bytes, budget: over.budget })
    }

    fn check_member_publishes(&self) -> Result<(), LocalServiceError> {
        match (&self.stopped, self.ledger.phase) {
            (Some(reason), _) => Err(LocalServiceError::MemberStopped(reason.clone())),
            (None, MemberPhase::Draining) => Err(LocalServiceError::Refused(InputError::Draining)),
            (None, MemberPhase::Left) => Err(LocalServiceError::Refused(InputError::HasLeft)),
            (None, MemberPhase::Joining | MemberPhase::Ready) => Ok(()),
        }
    }

    /// Only a new instance makes the queue longer than the table.
    fn check_backlog(&self) -> Result<(), LocalServiceError> {
        let too_many = LocalServiceError::Refused(InputError::TooManyChanges { limit: OWN_CHANGES_PER_SECOND });
        if self.own.backlog() < BACKLOG_MAX { Ok(()) } else { Err(too_many) }
    }

    const fn check_limit(&mut self, what: &'static str, count: usize, limit: usize) -> Result<(), LocalServiceError> {
        if count <= limit {
            return Ok(());
        }
        self.counts.limited += 1;
        Err(LocalServiceError::TooMany { what, count, limit })
    }

    /// Replaces an instance that is in the table.
    fn put(&mut self, mut next: OwnInstance) {
        let id = next.stated().id.clone();
        if let Some(registration) = self.table.instances().get(&id) {
            next.health = self.health(&next, registration);
        }
        self.own.put(next);
        self.note_changed(Some(&id));
    }

    fn remove_instance(&mut self, id: &Key) {
        self.note_revision(Some(id));
        self.replace_registration(id, None);
        self.own.remove(id);
        self.changed_statuses.remove(id);
        self.saving.cancel_deferral(id);
        self.undoing.note_removal(id);
        self.saving.note_row(Some(id));
    }

    fn replace_registration(&mut self, id: &Key, registration: Option<RegisteredInstance>) {
        for (id, check) in self
            .table
            .instances()
            .get(id)
            .into_iter()
            .chain(&registration)
            .flat_map(|registration| &registration.checks)
        {
            self.checking.note_redefined(id);
            // The level of a client's check is saved with its instance.
            if check.origin == Origin::Program {
                self.saving.note_level(id, self.own.clock().now);
            }
        }
        self.table.replace(id, registration);
    }

    /// Notes a change of an instance, or with `None` of the member, that readers must see and the disk must get.
    fn note_changed(&mut self, id: Option<&Key>) {
        self.note_revision(id);
        self.saving.note_row(id);
    }

    fn note_revision(&mut self, id: Option<&Key>) {
        self.revision += 1;
        let own = id.and_then(|id| self.own.get(id));
        self.changed_services.insert(own.map(|own| Arc::clone(&own.stated().service)));
    }

    fn end_due_maintenance(&mut self) {
        for id in self.own.end_due_maintenance() {
            if id.is_member() {
                self.update_notice();
                self.update_entry_definitions();
            }
            self.note_changed(Some(&id).filter(|id| !id.is_member()));
            self.saving.save_soon(self.now());
        }
    }
}

impl MemberWrites for AgentWrites {
    fn set_time(&mut self, reading: ClockReading) {
        self.own.set_time(reading);
        self.ledger.ledger.set_time(reading);
        self.checking.note_time(reading.now);
    }

    fn own(&mut self) -> &mut OwnInstances {
        &mut self.own
    }

    fn follow(&mut self, node: &mut Node, reports: &mut Vec<Report>) {
        if !std::mem::replace(&mut self.has_read_headers, true) {
            node.repeat_headers();
            self.zone = Some(node.zone()).filter(|zone| !zone.is_empty()).map(Arc::from);
            self.update_entry_definitions();
        }
        self.withhold_entries_of_revoked(node, reports);
        follow_node(node, reports, &mut self.own, &mut self.ledger);
        if self.is_notice_outdated() {
            self.update_notice();
        }
        self.free_records = node.free_records();
        self.stand_in_for_orphans(node);
        self.follow_withheld();
        self.checking.expect_next_turn(self.now(), self.next_check_due());
        self.answers.note_followed(self.now());
        if self.ledger.has_unsaved() {
            self.saving.save_soon(self.now());
        }
    }

    fn take_inputs(&mut self) -> Vec<Input<'static>> {
        self.end_due_maintenance();
        self.expire_checks();
        self.follow_substitutes();
        self.reconcile_due();
        let pages = self.take_pages();
        self.pages_in_flight = pages.iter().map(|page| page.number).collect();
        self.end_wait_for_reconciliation();
        let mut inputs = self.own.take_inputs();
        inputs.extend(pages.into_iter().map(|page| Input::State(Statement::Page(page))));
        inputs
    }

    fn note_results(&mut self, results: Vec<Result<(), InputError>>) -> Vec<(Key, InputError)> {
        let mut results = results.into_iter();
        let refusals = self.own.note_results(&mut results);
        for number in std::mem::take(&mut self.pages_in_flight) {
            if results.next() != Some(Ok(())) {
                self.ledger.note_refused_page(number);
            }
        }
        for (id, error) in &refusals {
            self.answers.note_refusal(id, error);
        }
        self.advance();
        self.end_wait_for_holders();
        refusals
    }

    fn next_wake(&self) -> Option<Time> {
        let of_ledger =
            [self.ledger.next_wake(), self.ledger.next_reconciliation(), self.next_pages_at(), self.next_orphan()];
        let of_checks = [self.next_check_due(), self.substitutes.next_due()];
        let others = [self.own.next_wake(), self.saving.next_wake(self.now()), self.answers.next_wake()];
        of_ledger.into_iter().chain(of_checks).chain(others).flatten().min()
    }

    fn into_program(self: Box<Self>) -> ProgramWrites {
        ProgramWrites { own: self.own, ledger: self.ledger.ledger }
    }
}
