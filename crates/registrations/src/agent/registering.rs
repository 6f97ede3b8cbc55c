//! Registrations. Each is planned, which checks it, and is made only when the whole request has passed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::answers::{FailedSave, Promise};
use super::entry_health::{ReplacedEntry, check_no_secret};
use super::standing_in::is_entry;
use super::undoing::needs_save;
use super::{AgentSetup, AgentWrites, CHECKS_MAX, LOCAL_CHECKS_MAX, LOCAL_INSTANCES_MAX, WriteTicket};
use crate::checks::{Check, CheckOutcome, Level};
use crate::completion::{check_size, complete, complete_with_private_keys};
use crate::definition::{ExistingInstance, Origin, ServiceDefinition};
use crate::error::{BatchError, LocalServiceError};
use crate::external_node::without_reserved_keys;
use crate::lease::{ADDED_KEYS, Lease, check_room, lease_check_id};
use crate::ledger::{WriteRefusal, with_override};
use crate::registered_instance::{CheckStates, RegisteredInstance};
use crate::rights::WriteRights;
use crate::rule_keys::{HOLDER_ZONE, check_no_rule_keys};
use crate::saved::SavedInstance;
use tidings_core::collect::CollectTree as _;
use tidings_core::effect::InputError;
use tidings_core::ledger::metadata::{GUARDED, HOLDER_ONLY, OPERATOR_CHANGES};
use tidings_core::ledger::{IdSpace, Rank};
use tidings_core::member_writes::ProgramWrites;
use tidings_core::membership::{Generation, NodeId, Peer};
use tidings_core::own::{OperatorChanges, OwnInstance, OwnerKind};
use tidings_core::records::table::RECORDS_PER_OWNER_MAX;
use tidings_core::records::{Instance, Key};
use tidings_core::view::View;

/// Why this agent gets a replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ReplicaCause {
    Registration,
    /// The client of another agent's replica renews it here.
    Move,
    /// The holder of a replica without a lease is gone.
    StandIn,
}

/// A registration that has passed its checks.
struct PlannedRegistration {
    own: OwnInstance,
    registration: RegisteredInstance,
    reports: Vec<(Arc<str>, Level)>,
    /// Whether it is taken back if it cannot be saved.
    needs_save: bool,
}

/// What the earlier registrations of one request will change.
#[derive(Default)]
struct RequestPlan {
    ids: BTreeSet<Key>,
    new_instances: usize,
    /// The ids of checks that are taken, or with `false` given up.
    check_ids: BTreeMap<Arc<str>, bool>,
    added_checks: isize,
    added_bytes: u64,
    /// Whether the instance moves here from another agent. That adds nothing to what members keep.
    is_move: bool,
    replaced: ReplacedEntry,
}

/// Checks that an agent without registrations, and with the name `member`, would take all of these.
///
/// # Errors
/// The name of the first service that it would refuse, and the reason.
pub fn check_definitions(all: &[ServiceDefinition], member: &str) -> Result<(), (Arc<str>, LocalServiceError)> {
    let mut writes = AgentWrites::dummy(member, None);
    for definition in all {
        let registered = writes.register_all(vec![definition.clone()], ExistingInstance::Refuse, &WriteRights::OPEN);
        registered.map(drop).map_err(|refused| (Arc::clone(&definition.instance.service), refused.error))?;
    }
    Ok(())
}

/// # Registrations
impl AgentWrites {
    /// Registers an instance, and returns its id. One of a client on an external node is shared.
    pub fn register(
        &mut self,
        definition: ServiceDefinition,
        existing: ExistingInstance,
        rights: &WriteRights,
    ) -> Result<(WriteTicket, Key), LocalServiceError> {
        let promise = if definition.external.is_some() && definition.origin == Origin::Client {
            check_no_rule_keys(&definition.instance)?;
            self.add_replica(definition, existing, ReplicaCause::Registration, rights)?
        } else {
            self.add_all(vec![definition], existing, rights).map_err(|refused| refused.error)?
        };
        let id = promise.records[0].clone();
        Ok((self.answer_after_save(promise), id))
    }

    /// Registers all of these instances or none, and returns their ids. None of them is shared.
    pub fn register_all(
        &mut self,
        definitions: Vec<ServiceDefinition>,
        existing: ExistingInstance,
        rights: &WriteRights,
    ) -> Result<(WriteTicket, Vec<Key>), BatchError> {
        let promise = self.add_all(definitions, existing, rights)?;
        let ids = promise.records.clone();
        Ok((self.answer_after_save(promise), ids))
    }

    /// Registers a shared instance that lasts until it is removed. It ends the lease of the one that it replaces.
    pub fn register_lasting(
        &mut self,
        instance: Instance,
        checks: Vec<Check>,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        check_room(&instance)?;
        let definition = ServiceDefinition { checks, ..ServiceDefinition::new(instance, Origin::Client) };
        let promise = self.add_replica(definition, ExistingInstance::KeepChecks, ReplicaCause::Registration, rights)?;
        Ok(self.answer_after_save(promise))
    }

    /// Registers an instance with a lease, or replaces the one with its id. The lease starts anew.
    pub fn register_leased(
        &mut self,
        mut instance: Instance,
        lease: Lease,
        rights: &WriteRights,
    ) -> Result<WriteTicket, LocalServiceError> {
        instance.meta.retain(|key, _| !ADDED_KEYS.contains(&&**key));
        let promise = self.add_leased(instance, lease, ReplicaCause::Registration, rights)?;
        Ok(self.answer_after_save(promise))
    }

    pub(super) fn add_leased(
        &mut self,
        instance: Instance,
        lease: Lease,
        cause: ReplicaCause,
        rights: &WriteRights,
    ) -> Result<Promise, LocalServiceError> {
        check_room(&instance)?;
        let check = lease.to_check(&instance.id);
        let existing = ExistingInstance::KeepChecks;
        let definition = ServiceDefinition::new(instance, Origin::Client).with_check(check);
        let promise = match IdSpace::of(&definition.instance) {
            Some(_) => self.add_replica(definition, existing, cause, rights)?,
            None => self.add_all(vec![definition], existing, rights).map_err(|refused| refused.error)?,
        };
        self.renew_lease(&promise.records[0]);
        Ok(Promise { starts_leases: true, ..promise })
    }

    /// Makes a replica of an entry that was registered before, with the levels that its checks had.
    pub(super) fn add_saved(
        &mut self,
        saved: SavedInstance,
        cause: ReplicaCause,
        rights: &WriteRights,
    ) -> Result<Promise, LocalServiceError> {
        let SavedInstance { id, instance, external, warning_weight, checks, set_weight, .. } = saved;
        let mut instance = without_reserved_keys(instance.ok_or_else(|| LocalServiceError::unknown(&id))?);
        instance.weight = set_weight.map_or(instance.weight, |set| set.instead_of);
        let mut definition = ServiceDefinition::new(instance, Origin::Client);
        definition.external = external;
        definition.warning_weight = warning_weight;
        definition.checks = checks.iter().map(|saved| saved.check.clone()).collect();
        let promise = self.add_replica(definition, ExistingInstance::Refuse, cause, rights)?;
        for saved in checks {
            let restored = self.restored_check(saved);
            self.table.insert_check(Some(&id), restored);
        }
        self.table.set_inherited_maintenance(&id, saved.inherited_maintenance);
        self.reconcile_entry_health(&id);
        Ok(promise)
    }

    pub(super) fn renew_lease(&mut self, id: &Key) {
        self.apply_result(&lease_check_id(id), None, CheckOutcome::passing("renewed"));
    }

    /// A dummy agent without a node, used only to validate definitions and in tests.
    pub(super) fn dummy(name: &str, saved: Option<super::SavedFiles>) -> Self {
        let me = Peer { id: NodeId(0), addr: ([127, 0, 0, 1], 0).into(), generation: Generation::first(1), nonce: 0 };
        let setup = AgentSetup { name: name.into(), describe_weights: |_, _, _| None };
        Self::start(ProgramWrites::new(&me, View::new().reader()), setup, saved)
    }

    fn add_all(
        &mut self,
        definitions: Vec<ServiceDefinition>,
        existing: ExistingInstance,
        rights: &WriteRights,
    ) -> Result<Promise, BatchError> {
        let mut request = RequestPlan::default();
        let mut planned = Vec::new();
        for (index, definition) in definitions.into_iter().enumerate() {
            let plan = || {
                let mut definition = complete(definition, &self.setup.name)?;
                self.note_machine(&mut definition.instance, ReplicaCause::Registration, rights);
                self.check_registration(&definition.instance, rights)?;
                let before = self.registered(&definition.instance.id).map(|(own, _)| own.stated().registered_at);
                definition.instance.registered_at = before.unwrap_or(self.unix_ms());
                let one = self.plan(definition, existing, &mut request)?;
                self.check_publishable(&one.own).map(|()| one)
            };
            planned.push(plan().map_err(|error| BatchError::at(index, error))?);
        }
        let failed_save = failed_save_of(&planned);
        Ok(Promise { failed_save, ..Promise::of_records(planned.into_iter().map(|one| self.make(one)).collect()) })
    }

    fn add_replica(
        &mut self,
        mut definition: ServiceDefinition,
        existing: ExistingInstance,
        cause: ReplicaCause,
        rights: &WriteRights,
    ) -> Result<Promise, LocalServiceError> {
        mark_as_own(&mut definition.instance, rights);
        self.note_machine(&mut definition.instance, cause, rights);
        let mut definition = complete_with_private_keys(definition, &self.setup.name)?;
        self.check_registration(&definition.instance, rights)?;
        let mut replica = definition.instance.clone();
        // No real rank is longer.
        definition.instance.registered_at = u64::MAX;
        Rank { time_us: u64::MAX, writer: NodeId(u64::MAX), edits: 0 }.write(&mut definition.instance);
        check_size(&definition.instance)?;
        let mut request = RequestPlan { is_move: cause != ReplicaCause::Registration, ..RequestPlan::default() };
        if cause == ReplicaCause::Registration {
            request.replaced = self.replaced_entry(&definition.instance).unwrap_or_default();
        }
        let mut planned = self.plan(definition, existing, &mut request)?;
        let continues_drain = self.continues_drain(&replica, cause);
        // This is the last check, because the ledger may state something once the replica has passed it.
        self.rank(&mut replica, cause)?;
        let changes = self.ledger.changes_for(&replica);
        planned.own.restate(Arc::new(with_override(&replica, &changes).unwrap_or(replica)));
        planned.own.changes = OperatorChanges { status: None, is_draining: continues_drain, ..changes };
        planned.registration.is_drained = continues_drain;
        let failed_save = failed_save_of(std::slice::from_ref(&planned));
        let id = self.make(planned);
        self.reconcile_entry_health(&id);
        self.defer_until_saved(&id);
        Ok(Promise { records: vec![id], failed_save, ..Promise::shared() })
    }

    fn rank(&mut self, replica: &mut Instance, cause: ReplicaCause) -> Result<(), LocalServiceError> {
        // The ledger learns of a registration here only when that is published.
        let is_outdated =
            self.registered(&replica.id).is_some_and(|(own, _)| Rank::of(own.stated()) > Rank::of(replica));
        let ranked = match cause {
            ReplicaCause::Registration => self.ledger.register(replica),
            ReplicaCause::Move if is_outdated => Err(WriteRefusal::NotRegistered),
            ReplicaCause::Move => self.ledger.move_here(replica),
            ReplicaCause::StandIn => self.ledger.stand_in(replica),
        };
        ranked.map_err(|refusal| self.error_of(&replica.id, refusal))
    }

    fn plan(
        &mut self,
        definition: ServiceDefinition,
        existing: ExistingInstance,
        request: &mut RequestPlan,
    ) -> Result<PlannedRegistration, LocalServiceError> {
        let needs_save = !request.is_move && needs_save(&definition);
        if needs_save {
            self.check_can_save()?;
        }
        self.plan_id(&definition.instance.id, existing, request)?;
        if !request.is_move {
            let growth = self.check_budget(&definition.instance, request.added_bytes);
            request.added_bytes += growth.inspect_err(|_| self.counts.limited += 1)?;
        }
        let checks = self.plan_checks(&definition, existing, request)?;
        let has_default_check = definition.wants_default_check();
        let ServiceDefinition { instance, origin, external, warning_weight, reports, .. } = definition;
        let inherited_maintenance = request.replaced.inherited_maintenance.take();
        let registration = RegisteredInstance {
            origin,
            external,
            warning_weight,
            checks,
            has_default_check,
            is_drained: false,
            inherited_maintenance,
        };
        let serial = self.next_serial();
        let mut own = self.own.successor(Arc::new(instance), OwnerKind::Agent, serial);
        // An instance that gives up its lease keeps its checks, and would now publish them.
        if self.registered(&own.stated().id).is_some_and(|(before, _)| !is_entry(before)) && !request.is_move {
            registration.checks.values().try_for_each(|state| check_no_secret(&own, &state.check, state.origin))?;
        }
        own.health = self.health(&own, &registration);
        Ok(PlannedRegistration { own, registration, reports, needs_save })
    }

    fn plan_id(
        &mut self,
        id: &Key,
        existing: ExistingInstance,
        request: &mut RequestPlan,
    ) -> Result<(), LocalServiceError> {
        if !request.ids.insert(id.clone()) {
            return Err(LocalServiceError::IdRepeated { id: id.clone() });
        }
        let is_refused = |own: &OwnInstance| existing == ExistingInstance::Refuse || own.owner != OwnerKind::Agent;
        if self.own.get(id).is_some_and(|own| own.is_claimed && is_refused(own)) {
            return Err(LocalServiceError::IdInUse { id: id.as_str().chars().take(64).collect() });
        }
        if self.registered(id).is_some() {
            return Ok(());
        }
        self.check_backlog()?;
        request.new_instances += 1;
        self.check_limit("instances", self.table.instances().len() + request.new_instances, LOCAL_INSTANCES_MAX)?;
        // Imports and pages have records too.
        match (self.own.unpublished_len() + request.new_instances).saturating_sub(self.free_records) {
            0 => Ok(()),
            missing => Err(LocalServiceError::Refused(InputError::TooManyRecords {
                count: RECORDS_PER_OWNER_MAX + missing,
                limit: RECORDS_PER_OWNER_MAX,
            })),
        }
    }

    /// The checks that the instance will have: those that stay, the new ones, and those that have waited for it.
    fn plan_checks(
        &mut self,
        definition: &ServiceDefinition,
        existing: ExistingInstance,
        request: &mut RequestPlan,
    ) -> Result<CheckStates, LocalServiceError> {
        let id = &definition.instance.id;
        let origin = definition.origin;
        let before = self.table.checks_of(Some(id)).cloned().unwrap_or_default();
        let earlier = self.earlier_checks(&definition.instance, request);
        let is_shared = IdSpace::of(&definition.instance).is_some();
        let mut checks = earlier.clone();
        checks.retain(|_, state| {
            // The last registration of a shared instance says whether it has a lease.
            existing.keeps_check_of(state.origin) && !(is_shared && state.check.is_lease) && !state.check.is_default
        });
        checks.extend(self.lasting_default_check(definition, &earlier).map(|one| (Arc::clone(&one.check.id), one)));
        if let Some(taken) = checks.keys().find(|check| self.is_check_id_taken(check, id, request)) {
            return Err(LocalServiceError::CheckIdInUse { id: taken.chars().take(64).collect() });
        }
        for check in self.named_checks(definition, request)? {
            let replaced = earlier.get(&check.id).cloned();
            checks.insert(Arc::clone(&check.id), self.defined_check(check, origin, replaced));
        }
        self.check_limit("checks of an instance", checks.len(), CHECKS_MAX)?;
        request.added_checks += checks.len().cast_signed() - before.len().cast_signed();
        let all = self.table.owners().len().saturating_add_signed(request.added_checks);
        self.check_limit("checks", all, LOCAL_CHECKS_MAX)?;
        for waiting in self.restoring.waiting_checks(id) {
            if !checks.contains_key(&waiting.check.id) && !self.is_check_id_taken(&waiting.check.id, id, request) {
                checks.insert(Arc::clone(&waiting.check.id), waiting.with_new_deadlines(self.check_time()));
            }
        }
        request.check_ids.extend(before.into_keys().map(|check| (check, false)));
        request.check_ids.extend(checks.keys().map(|check| (Arc::clone(check), true)));
        Ok(checks)
    }

    /// The checks of the registration that this one replaces, here or at another agent.
    fn earlier_checks(&mut self, instance: &Instance, request: &mut RequestPlan) -> CheckStates {
        if let Some(saved) = request.replaced.checks_elsewhere.take() {
            return saved
                .into_iter()
                .map(|saved| (Arc::clone(&saved.check.id), self.restored_check(saved)))
                .collect_tree();
        }
        // A token for the earlier service must leave no check on this one.
        let here = self.registered(&instance.id).filter(|(own, _)| own.stated().service == instance.service);
        here.map(|(_, registration)| registration.checks.clone()).unwrap_or_default()
    }

    /// Validates the checks of a definition, and gives an id to those without one.
    fn named_checks(
        &self,
        definition: &ServiceDefinition,
        request: &RequestPlan,
    ) -> Result<Vec<Check>, LocalServiceError> {
        let id = &definition.instance.id;
        let mut checks = definition.checks.clone();
        let mut ids = BTreeSet::new();
        for (index, check) in checks.iter_mut().enumerate() {
            if check.id.is_empty() {
                let number = if definition.checks.len() > 1 { format!(":{}", index + 1) } else { String::new() };
                check.id = Arc::from(format!("service:{id}{number}"));
            }
            definition.origin.validate(check)?;
            if self.is_check_id_taken(&check.id, id, request) || !ids.insert(Arc::clone(&check.id)) {
                return Err(LocalServiceError::CheckIdInUse { id: check.id.chars().take(64).collect() });
            }
        }
        Ok(checks)
    }

    fn is_check_id_taken(&self, check: &str, instance: &Key, request: &RequestPlan) -> bool {
        let is_anothers = || self.table.owners().get(check).is_some_and(|owner| owner.as_ref() != Some(instance));
        request.check_ids.get(check).copied().unwrap_or_else(is_anothers)
    }

    fn make(&mut self, planned: PlannedRegistration) -> Key {
        let PlannedRegistration { mut own, registration, reports, needs_save } = planned;
        self.resume_own_status(&mut own, registration.origin);
        let id = own.stated().id.clone();
        if needs_save {
            self.prepare_undo(&id);
        } else {
            self.cancel_undo(&id);
        }
        self.restoring.checks.remove(&id);
        for check in registration.checks.keys() {
            self.restoring.levels.remove(check);
        }
        self.replace_registration(&id, Some(registration));
        self.put(own);
        if needs_save {
            self.hold_until_saved(&id);
        }
        for (check, level) in reports {
            self.apply_result(&check, None, CheckOutcome::new(level, ""));
        }
        id
    }
}

fn failed_save_of(planned: &[PlannedRegistration]) -> FailedSave {
    if planned.iter().any(|one| one.needs_save) { FailedSave::Undone } else { FailedSave::Ignored }
}

/// Replaces the metadata that another holder has added by that of this agent.
fn mark_as_own(replica: &mut Instance, rights: &WriteRights) {
    for key in [Instance::LEASE_EXPIRED, Instance::DRAINED, OPERATOR_CHANGES, GUARDED, HOLDER_ONLY, HOLDER_ZONE] {
        replica.meta.remove(key);
    }
    let marks = [rights.has_token.then_some(GUARDED), rights.is_holder_only.then_some(HOLDER_ONLY)];
    replica.meta.extend(marks.into_iter().flatten().map(|key| (key.into(), "".into())));
}
