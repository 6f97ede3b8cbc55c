//! The checks of the instances and of the member: their definitions, their results, and their deadlines.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::answers::{FailedSave, Promise};
use super::entry_health::check_no_secret;
use super::standing_in::is_entry;
use super::{AgentWrites, CHECKS_MAX, LOCAL_CHECKS_MAX, WriteTicket};
use crate::SERVICES_LOG;
use crate::check_state::{CheckState, LocalCheck};
use crate::checks::{Check, CheckKind, CheckOutcome, Level};
use crate::definition::Origin;
use crate::error::LocalServiceError;
use crate::registered_instance::health_of;
use tidings_core::ledger::{Rank, SharedId};
use tidings_core::name_counters::NameCounters;
use tidings_core::own::CHANGES_PER_TURN;
use tidings_core::records::Key;
use tidings_core::time::Time;

/// Minimum time between two warnings that a check could not be run. There may be thousands of checks.
const NOT_RUN_WARNING_EVERY: Duration = Duration::from_secs(10);

/// The member takes a turn at least this often.
const TURN_EVERY: Duration = Duration::from_secs(1);

/// If a turn comes more than this much too late, the process has stalled.
const STALL_MIN: Duration = Duration::from_millis(250);

/// A check with the number of its definition.
#[derive(Debug)]
pub struct NumberedCheck {
    /// The results of its runs must name this number.
    pub serial: u64,
    /// The definition.
    pub check: Arc<Check>,
}

#[derive(Default, Debug)]
pub(super) struct Checking {
    /// The checks that were added, removed or redefined since the agent last asked.
    redefined: BTreeSet<Arc<str>>,
    output_revision: u64,
    results: NameCounters<&'static str>,
    not_run_warned_at: Option<Time>,
    /// How long this process has stalled in all. That time counts for no check, because reports that arrived
    /// meanwhile still wait in a socket.
    stalled_for: Duration,
    next_turn_by: Option<Time>,
}

impl Checking {
    pub(super) fn note_redefined(&mut self, id: &Arc<str>) {
        self.redefined.insert(Arc::clone(id));
    }

    pub(super) fn expect_next_turn(&mut self, now: Time, due: Option<Time>) {
        self.next_turn_by = Some(due.map_or(now + TURN_EVERY, |due| due.clamp(now, now + TURN_EVERY)));
    }

    pub(super) fn note_time(&mut self, now: Time) {
        if let Some(by) = self.next_turn_by.as_mut().filter(|by| now.since(**by) > STALL_MIN) {
            self.stalled_for += now.since(std::mem::replace(by, now));
        }
    }
}

/// # Checks
impl AgentWrites {
    /// The ids of all checks, of instances and of the member.
    pub fn check_ids(&self) -> impl Iterator<Item = &Arc<str>> {
        self.table.owners().keys()
    }

    /// The check with this id.
    pub fn check(&self, id: &str) -> Option<Arc<LocalCheck>> {
        let instance = self.table.owners().get(id)?.as_ref().and_then(|owner| self.own.get(owner));
        Some(self.table.check(id)?.to_local(instance.map(|own| &**own.stated()), self.check_time()))
    }

    /// The instance of a check, which is `None` for one of the member. `None` if there is no such check.
    pub fn owner_of_check(&self, id: &str) -> Option<Option<&Key>> {
        self.table.owners().get(id).map(Option::as_ref)
    }

    /// The checks of an instance, or with `None` those of the member.
    pub fn checks_of(&self, of: Option<&Key>) -> Vec<Arc<LocalCheck>> {
        let instance = of.and_then(|id| self.own.get(id)).map(|own| &**own.stated());
        let checks = self.table.checks_of(of).into_iter().flat_map(|checks| checks.values());
        checks.map(|check| check.to_local(instance, self.check_time())).collect()
    }

    /// Is incremented when the output of a check changes.
    pub const fn output_revision(&self) -> u64 {
        self.checking.output_revision
    }

    /// The numbers of results, by service and level. The checks of the member have the service "".
    pub const fn results(&self) -> &NameCounters<&'static str> {
        &self.checking.results
    }

    /// The checks that were added, redefined or removed since the last call, by id. A default check counts as removed,
    /// because it has no runs of its own.
    pub fn take_redefined_checks(&mut self) -> Vec<(Arc<str>, Option<NumberedCheck>)> {
        let numbered = |state: &CheckState| NumberedCheck { serial: state.serial, check: Arc::clone(&state.check) };
        let ids = std::mem::take(&mut self.checking.redefined);
        let to_run = |id: &str| self.table.check(id).filter(|state| !state.check.is_default);
        ids.into_iter().map(|id| (Arc::clone(&id), to_run(&id).map(numbered))).collect()
    }

    /// Adds a check to an instance, or with `None` to the member, and returns its id.
    pub fn add_check(
        &mut self,
        of: Option<&Key>,
        mut check: Check,
        origin: Origin,
    ) -> Result<(WriteTicket, Arc<str>), LocalServiceError> {
        let unknown = || LocalServiceError::unknown(of.unwrap_or(&Key::member()));
        let count = self.table.checks_of(of).ok_or_else(unknown)?.len();
        if check.id.is_empty() {
            let default = of.map_or_else(|| "member".to_owned(), |of| format!("service:{of}"));
            check.id = if check.name.is_empty() { Arc::from(default) } else { Arc::clone(&check.name) };
        }
        origin.validate(&check)?;
        if let Some(own) = of.and_then(|of| self.own.get(of)) {
            check_no_secret(own, &check, origin)?;
        }
        let id = Arc::clone(&check.id);
        match self.owner_of_check(&id) {
            Some(owner) if owner == of => {}
            Some(_) => return Err(LocalServiceError::CheckIdInUse { id: id.chars().take(64).collect() }),
            None => {
                self.check_limit("checks of an instance", count + 1, CHECKS_MAX)?;
                self.check_limit("checks", self.table.owners().len() + 1, LOCAL_CHECKS_MAX)?;
            }
        }
        let failed_save = if origin == Origin::Client { FailedSave::Undone } else { FailedSave::Ignored };
        if failed_save == FailedSave::Undone {
            self.check_can_save()?;
            self.prepare_undo(of.unwrap_or(&Key::member()));
            of.into_iter().for_each(|of| self.hold_until_saved(of));
        }
        let state = self.defined_check(check, origin, self.table.check(&id).cloned());
        self.restoring.levels.remove(&id);
        self.table.insert_check(of, state);
        Ok((self.answer_after_redefinition(&id, of, failed_save), id))
    }

    /// Removes a check.
    pub fn remove_check(&mut self, id: &str) -> Result<WriteTicket, LocalServiceError> {
        let owner = self.table.remove_check(id).ok_or_else(|| LocalServiceError::unknown_check(id))?;
        self.undoing.note_check_removal(owner.as_ref().unwrap_or(&Key::member()), id);
        owner.iter().for_each(|of| self.withdraw_if_drained(of));
        Ok(self.answer_after_redefinition(&Arc::from(id), owner.as_ref(), FailedSave::Reported))
    }

    /// Takes a client's result for a check that the agent does not run itself.
    pub fn report(&mut self, id: &str, outcome: CheckOutcome) -> Result<WriteTicket, LocalServiceError> {
        let kind = &self.table.check(id).ok_or_else(|| LocalServiceError::unknown_check(id))?.check.kind;
        if !matches!(kind, CheckKind::Ttl { .. } | CheckKind::Told) {
            return Err(LocalServiceError::NotReportable { id: id.chars().take(64).collect(), kind: kind.as_str() });
        }
        let revision = self.revision;
        self.apply_result(id, None, outcome);
        Ok(self.answer_after_change_since(revision, Promise::default()))
    }

    /// Applies a result. `run` is the number of the definition with which the run began: the result is ignored if the
    /// check was redefined since. It is `None` for a report.
    pub fn apply_result(&mut self, id: &str, run: Option<u64>, outcome: CheckOutcome) {
        let now = self.check_time();
        let unix_ms = self.unix_ms();
        let level = outcome.level;
        let apply = |check: &mut CheckState| {
            let is_current = run.is_none_or(|run| run == check.serial);
            is_current.then(|| check.apply(outcome, now, unix_ms, &mut self.checking.output_revision))
        };
        let Some(update) = self.table.update_check(id, apply).flatten() else { return };
        if let Some(Some(key)) = self.table.owners().get(id).filter(|_| self.is_lease(id)) {
            self.ledger.note_renewal(key);
        }
        self.counts.held_down += u64::from(level != Level::Critical && update.remaining_hold.is_some());
        self.count_result(id, level);
        if update.has_changed {
            self.note_new_level(id);
        }
        self.watch_substitute(id);
    }

    /// Notes that a check could not be run, because this machine lacks a resource.
    pub fn note_not_run(&mut self, id: &str, run: u64, why: &str) {
        if self.table.check(id).is_some_and(|check| check.serial == run) {
            self.table.update_check(id, |check| check.note_not_run(why, &mut self.checking.output_revision));
        }
        self.counts.not_run += 1;
        if self.checking.not_run_warned_at.is_none_or(|at| self.now().since(at) >= NOT_RUN_WARNING_EVERY) {
            self.checking.not_run_warned_at = Some(self.now());
            tracing::warn!(target: SERVICES_LOG, check = %id, %why,
                "health checks cannot be run and keep their levels; agent_checks_not_run counts them");
        }
    }

    /// Whether a check keeps its instance out only because the agent has not run it yet.
    pub fn awaits_first_results(&self) -> bool {
        self.table.checks().any(CheckState::awaits_first_run)
    }

    /// Whether no check fails or warns.
    pub fn do_all_checks_pass(&self) -> bool {
        self.table.checks().all(|check| check.level() == Level::Passing)
    }

    /// The time by which checks run. It stands still while the process does.
    pub(super) fn check_time(&self) -> Time {
        self.now().since(Time::ZERO + self.checking.stalled_for).into()
    }

    pub(super) fn next_check_due(&self) -> Option<Time> {
        self.table.deadlines().next().map(|at| at + self.checking.stalled_for)
    }

    /// The state of a check when it is defined. `replaced` is the check with the same id that it replaces.
    pub(super) fn defined_check(&mut self, check: Check, origin: Origin, replaced: Option<CheckState>) -> CheckState {
        let serial = self.next_serial();
        let now = self.check_time();
        let unix_ms = self.unix_ms();
        if let Some(replaced) = replaced {
            return replaced.redefined(check, origin, serial, now, unix_ms);
        }
        let mut state = CheckState::new(check, origin, serial, now, unix_ms);
        if origin == Origin::Program {
            self.resume_check(&mut state);
        }
        state
    }

    /// Makes the next TTL checks critical whose report did not arrive in time, and withdraws the next instances that
    /// were critical for too long.
    pub(super) fn expire_checks(&mut self) {
        let now = self.check_time();
        let unix_ms = self.unix_ms();
        for id in self.table.deadlines().due(now).take(CHANGES_PER_TURN).cloned().collect::<Vec<_>>() {
            let expire = |check: &mut CheckState| {
                let has_expired = check.expires().is_some_and(|at| at <= now);
                has_expired.then(|| check.expire(now, unix_ms, &mut self.checking.output_revision))
            };
            match self.table.update_check(&id, expire) {
                Some(Some(has_changed)) => {
                    self.counts.ttl_expired += 1;
                    self.count_result(&id, Level::Critical);
                    if has_changed {
                        self.note_new_level(&id);
                    }
                    self.watch_substitute(&id);
                    if let Some(of) = self.owner_of_check(&id).flatten().cloned() {
                        self.withdraw_if_drained(&of);
                    }
                }
                Some(None) => self.withdraw_overdue(&id),
                // Another check has withdrawn its instance just now.
                None => {}
            }
        }
    }

    /// Publishes the new level of a check, and saves it soon. Without the save, a restart would bring the instance of a
    /// dead program back for a whole TTL.
    pub(super) fn note_new_level(&mut self, id: &str) {
        let (Some(check), Some(of)) = (self.table.check(id), self.table.owners().get(id).cloned()) else { return };
        match check.origin {
            Origin::Program => self.saving.note_level(&check.check.id, self.own.clock().now),
            Origin::Client => self.saving.note_row(of.as_ref()),
        }
        self.saving.save_soon(self.now());
        self.counts.level_changes += 1;
        self.note_revision(of.as_ref());
        self.update_health(of.as_ref());
    }

    /// Tells the instances what the checks of one of them have found, or with `None` those of the member.
    pub(super) fn update_health(&mut self, of: Option<&Key>) {
        match of {
            None => {
                self.own.set_member_health(self.table.checks_of(None).map(health_of).unwrap_or_default());
                self.update_entry_definitions();
            }
            Some(id) => {
                if let Some(health) = self.registered(id).map(|(own, registration)| self.health(own, registration)) {
                    self.own.set_health(id, health);
                }
            }
        }
    }

    /// Most reports change nothing, and wait for nothing. No client waits until a level is saved.
    pub(super) fn answer_after_change_since(&mut self, revision: u64, promise: Promise) -> WriteTicket {
        if self.revision == revision { self.answer_now(promise) } else { self.answer_after_publication(promise) }
    }

    fn answer_after_redefinition(&mut self, id: &Arc<str>, of: Option<&Key>, failed_save: FailedSave) -> WriteTicket {
        self.checking.note_redefined(id);
        self.saving.note_level(id, self.now());
        self.note_changed(of);
        self.update_health(of);
        self.answer_after_save(Promise { failed_save, ..Promise::default() })
    }

    fn is_lease(&self, id: &str) -> bool {
        self.table.check(id).is_some_and(|state| state.check.is_lease)
    }

    fn withdraw_overdue(&mut self, check: &str) {
        let Some(own) = self.owner_of_check(check).flatten().and_then(|id| self.own.get(id)) else { return };
        // This agent may be the one that is cut off, and must not end an entry that its holder serves.
        if self.is_stand_in(own) {
            self.table.update_check(check, CheckState::waive_deregistration);
            return;
        }
        let instance = Arc::clone(own.stated());
        let is_entry = is_entry(own);
        tracing::warn!(target: SERVICES_LOG, id = %instance.id, "withdrawn: a check was critical for too long");
        self.counts.deregistered_critical += 1;
        if let Some(id) = SharedId::of(&instance).filter(|_| is_entry) {
            let rank = self.ledger.next_rank().unwrap_or_else(|_| Rank::of(&instance));
            self.ledger.end_entries_up_to(&id, rank);
        }
        self.remove_instance(&instance.id);
        self.saving.save_soon(self.now());
    }

    fn count_result(&mut self, id: &str, level: Level) {
        self.counts.results += 1;
        self.counts.results_critical += u64::from(level == Level::Critical);
        let instance = self.owner_of_check(id).flatten().and_then(|of| self.own.get(of));
        self.checking.results.count(instance.map_or("", |own| &own.stated().service), level.as_str());
    }
}
