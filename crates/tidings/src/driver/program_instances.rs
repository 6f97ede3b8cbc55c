//! Carries out what a program, its checks and its operators ask of the member's [own instances](tidings_core::own).
//!
//! This runs beside the node, so it gives the node each record before the change is made. A change that the node
//! refuses then changes nothing.

use std::collections::VecDeque;
use std::sync::Arc;

use tokio::sync::oneshot;

use super::WatchedLoop;
use super::check_runner::{CheckRunner, HealthCheckResult};
use super::check_status::CheckStatus;
use super::command::{OverrideResult, RegistrationRefusal};
use super::effect_runner::EffectRunner;
use super::shared_state::SharedDriverState;
use crate::NODE_LOG;
use crate::driver::operator::{ChangedInstance, OwnerRefusal, OwnerRefusalKind};
use crate::driver::stats::DriverStats;
use tidings_core::effect::{Input, InputError};
use tidings_core::own::{
    InstanceChange, InstanceHealth, OperatorChanges, OverBudget, OwnInstance, OwnInstances, OwnerKind, QueueMark,
    RuntimeProgress,
};
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::sorted_map::SortedMap;

type ChangeResult = Result<(), RegistrationRefusal>;

/// The checks of a program's instances, and the callers that wait.
#[derive(Debug)]
pub(super) struct ProgramInstances {
    shared: Arc<SharedDriverState>,
    checks: SortedMap<Key, CheckStatus>,
    /// The runtime that the watchdog watches, and what it has found out.
    watched: Option<WatchedLoop>,
    runtime: RuntimeProgress,
    /// The number of publications of the view when stalled instances last looked for substitutes.
    view_seen: u64,
    /// The results of changes that the view does not show yet, with the callers that wait for them.
    unpublished: Vec<(oneshot::Sender<ChangeResult>, ChangeResult)>,
    /// The callers whose withdrawal waits for the rate limit.
    withdrawing: VecDeque<(QueueMark, oneshot::Sender<ChangeResult>)>,
}

impl ProgramInstances {
    pub(super) const fn new(shared: Arc<SharedDriverState>, watched: Option<WatchedLoop>) -> Self {
        Self {
            shared,
            checks: SortedMap::new(),
            watched,
            runtime: RuntimeProgress::Running,
            view_seen: 0,
            unpublished: Vec::new(),
            withdrawing: VecDeque::new(),
        }
    }

    /// Keeps the result of a registration, an update or a withdrawal until the view shows the change.
    pub(super) fn answer_later(&mut self, done: oneshot::Sender<ChangeResult>, result: ChangeResult) {
        self.unpublished.push((done, result));
    }

    /// Shows those changes in the view, and then answers their callers. So each caller finds its own change.
    pub(super) fn publish_and_answer(&mut self, effects: &mut EffectRunner) {
        effects.publish_events();
        for (done, result) in self.unpublished.drain(..) {
            // Here and below, sending fails only if the caller no longer waits.
            let _ = done.send(result);
        }
    }

    pub(super) fn register(&mut self, serial: u64, stated: Arc<Instance>, effects: &mut EffectRunner) -> ChangeResult {
        self.check_budget(&stated)?;
        let id = stated.id.clone();
        let is_free = |own: &OwnInstances| own.get(&id).is_none_or(|before| !before.is_claimed);
        let next = self.with_own(|own| is_free(own).then(|| own.successor(stated, OwnerKind::Program, serial)));
        self.put(next.ok_or(RegistrationRefusal::IdInUse)?, effects)?;
        self.end_check(&id);
        Ok(())
    }

    pub(super) fn update(&mut self, serial: u64, stated: Arc<Instance>, effects: &mut EffectRunner) -> ChangeResult {
        let mut next =
            self.claimed_by(serial, &stated.id).ok_or_else(|| InputError::UnknownInstance(stated.id.clone()))?;
        self.check_budget(&stated)?;
        next.restate(stated);
        Ok(self.put(next, effects).map(drop)?)
    }

    /// A withdrawal must not be lost, so it waits for the rate limit.
    pub(super) fn withdraw(
        &mut self,
        serial: u64,
        id: &Key,
        done: Option<oneshot::Sender<ChangeResult>>,
        effects: &mut EffectRunner,
    ) {
        let Some(own) = self.claimed_by(serial, id) else { return self.unpublished.extend(done.zip(Some(Ok(())))) };
        let result = if own.is_withdrawn { Ok(()) } else { effects.handle_unpublished(Input::Withdraw(id.clone())) };
        self.end_check(id);
        let is_limited = matches!(result, Err(InputError::TooManyChanges { .. }));
        let mark = self.with_own(|own| {
            own.remove(id);
            if !is_limited {
                own.note_published(id, None);
            }
            own.mark()
        });
        match done {
            Some(done) if is_limited => self.withdrawing.push_back((mark, done)),
            Some(done) => self.answer_later(done, result.map_err(Into::into)),
            None => {}
        }
    }

    pub(super) fn keep(&mut self, serial: u64, id: &Key) {
        self.with_own(|own| own.give_up_claim(id, serial));
    }

    pub(super) fn note_worker(&self, id: &Key, notice: Option<Arc<str>>, effects: &mut EffectRunner) {
        self.with_own(|own| own.set_worker_notice(id, notice));
        effects.run_writes();
    }

    /// See [`DriverCommand::Override`](super::DriverCommand::Override).
    pub(super) fn apply_override(
        &mut self,
        id: &Key,
        change: InstanceChange,
        only_of: Option<u64>,
        effects: &mut EffectRunner,
    ) -> OverrideResult {
        let is_meant = |(own, _): &(OwnInstance, _)| {
            own.owner == OwnerKind::Program && !own.is_withdrawn && only_of.is_none_or(|serial| serial == own.serial)
        };
        let found = self.with_own(|own| own.get(id).map(|one| (one.clone(), own.record_of(one)))).filter(is_meant);
        let (mut next, before) = found.ok_or_else(|| OwnerRefusal::no_such_instance(id))?;
        match change {
            InstanceChange::Field(change) => next.set(change),
            InstanceChange::Drain(_) => next.changes.is_draining = true,
            InstanceChange::Edit(edit) => {
                let mut stated = Instance::clone(next.stated());
                edit.apply(&mut stated);
                next.restate(Arc::new(stated));
            }
            // Only a new registration takes this back: the updates of the program succeed, and are not published.
            InstanceChange::Deregister => {
                effects.handle_input(Input::Withdraw(id.clone())).map_err(refusal_of_node)?;
                (next.is_withdrawn, next.changes) = (true, OperatorChanges::default());
            }
        }
        let checked = self.with_own(|own| own.record_of(&next)).check();
        checked.map_err(|error| OwnerRefusal::new(OwnerRefusalKind::Invalid, error))?;
        let (serial, record) = (next.serial, self.put(next, effects).map_err(refusal_of_node)?);
        effects.publish_events();
        let changed = match record {
            Some(record) => ChangedInstance::published(Arc::unwrap_or_clone(record)),
            None => ChangedInstance::withdrawn(Arc::unwrap_or_clone(before), None),
        };
        Ok((changed, serial))
    }

    /// Starts a check of the instance, and ends the check that it had. The last result counts until the next one.
    pub(super) fn set_check(&mut self, serial: u64, runner: CheckRunner) {
        if self.claimed_by(serial, &runner.key).is_some() {
            let (id, number) = (runner.key.clone(), runner.serial);
            let run = self.shared.panics.clone().fatal("runs a health check", runner.run(self.watched.clone()));
            let check = CheckStatus::new(number, tokio::spawn(run).abort_handle(), self.checks.get(&id));
            self.checks.insert(id, check);
        }
    }

    pub(super) fn note_check(
        &mut self,
        id: &Key,
        serial: u64,
        outcome: &HealthCheckResult,
        effects: &mut EffectRunner,
    ) {
        let Some(check) = self.checks.get_mut(id).filter(|check| check.serial == serial) else { return };
        if check.is_failing() != outcome.is_err() {
            self.shared.stories.check_failures.note_change(id, outcome);
        }
        check.note(id, outcome);
        let (status, counter) = match outcome {
            Ok(()) => (InstanceStatus::Passing, &mut effects.stats.checks_passed),
            Err(_) => (InstanceStatus::Critical, &mut effects.stats.checks_failed),
        };
        *counter += 1;
        self.with_own(|own| {
            // An agent may have taken over an instance that was kept.
            if own.get(id).is_some_and(|one| one.owner == OwnerKind::Program) {
                own.set_health(id, InstanceHealth { checks: Some(status), ..InstanceHealth::default() });
            }
        });
        effects.run_writes();
    }

    pub(super) fn note_runtime(&mut self, progress: RuntimeProgress, effects: &mut EffectRunner) {
        match progress {
            RuntimeProgress::Stalled => {
                effects.stats.runtime_stalls += 1;
                tracing::warn!(target: NODE_LOG, "the program's runtime is blocked: its instances become critical \
                    where others can take their calls. Does a task block its thread, or is the program overloaded?");
            }
            RuntimeProgress::StallAnnounced => {}
            RuntimeProgress::Running => {
                effects.stats.runtime_recoveries += 1;
                tracing::info!(target: NODE_LOG, "the program's runtime runs again: its instances get their status back");
            }
        }
        self.runtime = progress;
        self.publish_runtime(effects);
    }

    pub(super) fn count(&self, stats: &mut DriverStats) {
        stats.checks_failing = self.checks.values().filter(|check| check.is_failing()).count() as u64;
        stats.runtime_stalled = (self.runtime != RuntimeProgress::Running).into();
    }

    /// Answers the withdrawals that have waited. During a stall it also follows the view.
    pub(super) fn catch_up(&mut self, effects: &mut EffectRunner) {
        while self.withdrawing.front().is_some_and(|(mark, _)| self.with_own(|own| own.has_published(*mark))) {
            let _ = self.withdrawing.pop_front().map(|(_, done)| done.send(Ok(())));
        }
        if self.runtime == RuntimeProgress::StallAnnounced && self.view_seen != self.shared.reader.published() {
            self.publish_runtime(effects);
        }
    }

    fn end_check(&mut self, id: &Key) {
        if self.checks.remove(id).is_some_and(|check| check.is_failing()) {
            self.shared.stories.check_failures.note_change(id, &Ok(()));
        }
    }

    fn publish_runtime(&mut self, effects: &mut EffectRunner) {
        self.view_seen = self.shared.reader.published();
        self.with_own(|own| own.set_runtime(self.runtime));
        effects.run_writes();
    }

    /// Makes a change if the node takes it. Returns the record; `None` if an operator has withdrawn the instance.
    fn put(&self, next: OwnInstance, effects: &mut EffectRunner) -> Result<Option<Arc<Instance>>, InputError> {
        let id = next.stated().id.clone();
        let record = (!next.is_withdrawn).then(|| self.with_own(|own| own.record_of(&next)));
        if let Some(record) = &record {
            effects.handle_unpublished(Input::Register(Arc::clone(record)))?;
        }
        self.with_own(|own| {
            own.put(next);
            own.note_published(&id, record.clone());
        });
        Ok(record)
    }

    fn check_budget(&self, stated: &Instance) -> Result<(), InputError> {
        let checked = self.with_own(|own| own.check_budget(stated, 0));
        checked.map(drop).map_err(|OverBudget { bytes, budget }| InputError::OverBudget { bytes, budget })
    }

    /// A copy of the instance, if it still belongs to this registration.
    fn claimed_by(&self, serial: u64, id: &Key) -> Option<OwnInstance> {
        self.with_own(|own| own.get(id).filter(|one| one.is_claimed_by_program(serial)).cloned())
    }

    fn with_own<T>(&self, work: impl FnOnce(&mut OwnInstances) -> T) -> T {
        work(self.shared.writes.lock().writes.own())
    }
}

fn refusal_of_node(error: InputError) -> OwnerRefusal {
    let kind = match error {
        InputError::RecordTooLarge { .. } => OwnerRefusalKind::Invalid,
        InputError::Draining | InputError::HasLeft => OwnerRefusalKind::Conflict,
        _ => OwnerRefusalKind::Unavailable,
    };
    OwnerRefusal::new(kind, error)
}
