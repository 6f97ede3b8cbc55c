//! The instances of this member: which registration owns each, and how each is published.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::oneshot;

use super::check_runner::{CheckRunner, HealthCheckResult};
use super::check_status::CheckStatus;
use super::command::{OverrideResult, Registrant, RegistrationRefusal};
use super::effect_runner::EffectRunner;
use super::overrides::{InstanceOverride, InstanceOverrides};
use super::shared_state::SharedDriverState;
use super::watchdog::RuntimeProgress;
use crate::NODE_LOG;
use crate::driver::operator::{ChangedInstance, OperatorChange, OwnerRefusal, OwnerRefusalKind};
use crate::driver::stats::DriverStats;
use tidings_core::effect::{Input, InputError};
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::time::Time;

/// A withdrawal or a publication that the node refuses because of its rate limit is tried again after this time.
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// The owner of each instance. A registration can neither withdraw nor change an instance that a later registration has
/// taken over.
#[derive(Debug)]
pub(super) struct InstanceOwners {
    shared: Arc<SharedDriverState>,
    instances: BTreeMap<Key, OwnInstance>,
    overrides: InstanceOverrides,
    /// The runtime that the watchdog watches, and what it has found out.
    watched: Option<Handle>,
    runtime: RuntimeProgress,
    /// The number of publications of the view when all instances were last published.
    view_seen: u64,
    /// Whether the rate limit has delayed the publication of an instance.
    is_behind: bool,
    /// Withdrawals that the node refused because of its rate limit. They are tried again, because a withdrawal must not
    /// be lost.
    delayed: VecDeque<Withdrawal>,
    retry_at: Time,
    /// The results of changes that the view does not show yet, with the callers that wait for them.
    unpublished: Vec<(Option<oneshot::Sender<ChangeResult>>, ChangeResult)>,
}

type ChangeResult = Result<(), RegistrationRefusal>;

#[derive(Debug)]
struct OwnInstance {
    /// The serial of the registration that owns the instance.
    serial: u64,
    /// The instance as the program gave it.
    given: Arc<Instance>,
    /// The instance as the node got it last.
    published: Arc<Instance>,
    check: Option<CheckStatus>,
    /// The serial of the registration that made the instance. It stays when the guard is gone.
    made_by: u64,
    registrant: Registrant,
    removal: OperatorRemoval,
}

/// How far an operator has taken an instance out. Only a new registration takes this back: the updates of the program
/// succeed, but a withdrawn instance is not published.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum OperatorRemoval {
    None,
    Draining,
    Withdrawn,
}

/// A withdrawal, and the caller that waits for its result.
#[derive(Debug)]
pub(super) struct Withdrawal {
    pub(super) key: Key,
    pub(super) done: Option<oneshot::Sender<Result<(), RegistrationRefusal>>>,
}

impl InstanceOwners {
    /// The serial of an instance that no longer belongs to a registration. The serials of registrations start at 1.
    const WITHOUT_REGISTRATION: u64 = 0;

    pub(super) fn new(shared: Arc<SharedDriverState>, watched: Option<Handle>) -> Self {
        Self {
            shared,
            instances: BTreeMap::new(),
            overrides: InstanceOverrides::default(),
            watched,
            runtime: RuntimeProgress::Running,
            view_seen: 0,
            is_behind: false,
            delayed: VecDeque::new(),
            retry_at: Time::ZERO,
            unpublished: Vec::new(),
        }
    }

    /// Turns the instance that the program gave into the instance that is published. Whenever something that this reads
    /// changes, call [`publish_all`](Self::publish_all).
    fn to_publish(&self, given: &Arc<Instance>, own: Option<&OwnInstance>) -> Arc<Instance> {
        let mut instance = Instance::clone(given).published_at(self.shared.peer().addr.ip());
        if let Some(check) = own.and_then(|own| own.check.as_ref()) {
            instance.status = check.status(&instance.status);
        }
        if own.is_some_and(|own| own.removal == OperatorRemoval::Draining) {
            instance.status = InstanceStatus::Draining;
        }
        self.overrides.of(&given.id).apply(&mut instance);
        self.runtime.mark(&mut instance, &self.shared);
        // Usually nothing differs, and the memory is shared.
        if instance == **given { Arc::clone(given) } else { Arc::new(instance) }
    }

    /// Publishes again each own instance whose [published form](Self::to_publish) has changed.
    pub(super) fn publish_all(&mut self, effects: &mut EffectRunner) {
        self.is_behind = false;
        self.view_seen = self.shared.reader.published();
        for key in self.instances.keys().cloned().collect::<Vec<_>>() {
            self.publish_again(&key, effects);
        }
    }

    fn publish_again(&mut self, key: &Key, effects: &mut EffectRunner) {
        let next = self.instances.get(key).map(|own| self.to_publish(&own.given, Some(own)));
        let Some((own, next)) = self.instances.get_mut(key).zip(next) else { return };
        if next == own.published || own.removal == OperatorRemoval::Withdrawn {
            return;
        }
        match effects.handle_input(Input::Register(Arc::clone(&next))) {
            Err(InputError::TooManyChanges { .. }) => {
                (self.is_behind, self.retry_at) = (true, self.shared.clock.now() + RETRY_AFTER);
                return;
            }
            // No instance of a member that drains or has left serves again.
            Ok(()) | Err(InputError::Draining | InputError::HasLeft) => {}
            Err(error) => tracing::error!(target: NODE_LOG, instance = %key, "a change was not published: {error}"),
        }
        own.published = next;
    }

    /// Keeps the result of a registration, an update or a withdrawal until the view shows the change.
    pub(super) fn answer_later(&mut self, done: Option<oneshot::Sender<ChangeResult>>, result: ChangeResult) {
        self.unpublished.push((done, result));
    }

    /// Shows those changes in the view, and then answers their callers. So each caller finds its own change.
    pub(super) fn publish_and_answer(&mut self, effects: &mut EffectRunner) {
        if self.unpublished.is_empty() {
            return;
        }
        effects.publish_events();
        for (done, result) in self.unpublished.drain(..) {
            // Sending fails only if the caller no longer waits.
            let _ = done.map(|done| done.send(result));
        }
    }

    pub(super) fn register(
        &mut self,
        serial: u64,
        instance: Arc<Instance>,
        registrant: Registrant,
        effects: &mut EffectRunner,
    ) -> Result<(), RegistrationRefusal> {
        let key = instance.id.clone();
        if self.instances.get(&key).is_some_and(|own| own.serial != Self::WITHOUT_REGISTRATION) {
            return Err(RegistrationRefusal::IdInUse);
        }
        let published = self.to_publish(&instance, None);
        effects.handle_unpublished(Input::Register(Arc::clone(&published))).map_err(RegistrationRefusal::Input)?;
        for overtaken in self.take_delayed(&key) {
            self.answer_later(overtaken.done, Ok(()));
        }
        let removal = OperatorRemoval::None;
        let own = OwnInstance { serial, given: instance, published, check: None, made_by: serial, registrant, removal };
        self.instances.insert(key, own);
        Ok(())
    }

    pub(super) fn update(
        &mut self,
        serial: u64,
        instance: Arc<Instance>,
        effects: &mut EffectRunner,
    ) -> Result<(), RegistrationRefusal> {
        let published = self.to_publish(&instance, self.instances.get(&instance.id));
        let Some(own) = self.owned_by(serial, &instance.id) else {
            return Err(RegistrationRefusal::Input(InputError::UnknownInstance(instance.id.clone())));
        };
        if own.removal != OperatorRemoval::Withdrawn {
            effects.handle_unpublished(Input::Register(Arc::clone(&published))).map_err(RegistrationRefusal::Input)?;
        }
        (own.given, own.published) = (instance, published);
        Ok(())
    }

    /// See [`DriverCommand::Override`](super::DriverCommand::Override). After an error nothing has changed.
    pub(super) fn apply_override(
        &mut self,
        key: &Key,
        change: OperatorChange,
        only_of: Option<u64>,
        effects: &mut EffectRunner,
    ) -> OverrideResult {
        let is_meant = |own: &&mut OwnInstance| {
            own.registrant == Registrant::Program
                && own.removal != OperatorRemoval::Withdrawn
                && only_of.is_none_or(|serial| serial == own.made_by)
        };
        let own = self.instances.get_mut(key).filter(is_meant).ok_or_else(|| OwnerRefusal::no_such_instance(key))?;
        let made_by = own.made_by;
        let before = (Arc::clone(&own.given), own.removal, self.overrides.of(key));
        let mut set = self.overrides.of(key);
        match change {
            // The program's own weight ends the override.
            OperatorChange::Weight(weight) => set.weight = Some(weight).filter(|weight| *weight != own.given.weight),
            OperatorChange::Maintenance { reason, for_ms } => {
                let until = for_ms.map(|millis| self.shared.clock.now() + Duration::from_millis(millis));
                set.maintenance = Some((reason, until));
            }
            OperatorChange::EndMaintenance => set.maintenance = None,
            OperatorChange::Drain { .. } => own.removal = OperatorRemoval::Draining,
            OperatorChange::Edit(edit) => edit.apply(Arc::make_mut(&mut own.given)),
            OperatorChange::WithdrawCopy(which) if !which.applies_to(&own.published) => {
                return Err(OwnerRefusal::no_such_instance(key));
            }
            OperatorChange::Deregister | OperatorChange::WithdrawCopy(_) => {
                effects.handle_input(Input::Withdraw(key.clone())).map_err(refusal_of_node)?;
                own.removal = OperatorRemoval::Withdrawn;
                self.overrides.set(key, InstanceOverride::default());
                return Ok((ChangedInstance::withdrawn(Instance::clone(&own.published), None), made_by));
            }
        }
        self.overrides.set(key, set);
        self.overrides.limit_unused(|key| self.instances.contains_key(key));
        let published = self.publish_override(key, effects);
        if let (Err(_), Some(own)) = (&published, self.instances.get_mut(key)) {
            let (given, removal, set) = before;
            own.given = given;
            own.removal = removal;
            self.overrides.set(key, set);
        }
        Ok((ChangedInstance::published(published?), made_by))
    }

    fn publish_override(&mut self, key: &Key, effects: &mut EffectRunner) -> Result<Instance, OwnerRefusal> {
        let next = self.instances.get(key).map(|own| self.to_publish(&own.given, Some(own)));
        let (own, next) = self.instances.get_mut(key).zip(next).ok_or_else(|| OwnerRefusal::no_such_instance(key))?;
        next.check().map_err(|error| OwnerRefusal::new(OwnerRefusalKind::Invalid, error))?;
        if next != own.published {
            effects.handle_input(Input::Register(Arc::clone(&next))).map_err(refusal_of_node)?;
        }
        own.published = next;
        Ok(Instance::clone(&own.published))
    }

    fn owned_by(&mut self, serial: u64, key: &Key) -> Option<&mut OwnInstance> {
        self.instances.get_mut(key).filter(|own| own.serial == serial)
    }

    pub(super) fn keep(&mut self, serial: u64, key: &Key) {
        if let Some(own) = self.owned_by(serial, key) {
            own.serial = Self::WITHOUT_REGISTRATION;
        }
    }

    /// Starts a check of the instance, and ends the check that it had.
    pub(super) fn set_check(&mut self, serial: u64, runner: CheckRunner) {
        let (panics, watched) = (self.shared.panics.clone(), self.watched.clone());
        let Some(own) = self.owned_by(serial, &runner.key) else { return };
        let check = runner.serial;
        let task = tokio::spawn(panics.fatal("runs a health check", runner.run(watched)));
        own.check = Some(CheckStatus::new(check, task.abort_handle(), own.check.as_ref()));
    }

    pub(super) fn note_check(
        &mut self,
        key: &Key,
        serial: u64,
        outcome: &HealthCheckResult,
        effects: &mut EffectRunner,
    ) {
        let check = self.instances.get_mut(key).and_then(|own| own.check.as_mut());
        let Some(check) = check.filter(|check| check.serial == serial) else { return };
        check.note(key, outcome);
        match outcome {
            Ok(()) => effects.stats.checks_passed += 1,
            Err(_) => effects.stats.checks_failed += 1,
        }
        self.publish_again(key, effects);
    }

    pub(super) fn note_runtime(&mut self, progress: RuntimeProgress, effects: &mut EffectRunner) {
        match progress {
            RuntimeProgress::Stalled => {
                effects.stats.runtime_stalls += 1;
                tracing::warn!(target: NODE_LOG, "the program's runtime stands still: its instances become critical \
                    where others can take their calls. Does a task block its thread?");
            }
            RuntimeProgress::StallAnnounced => {}
            RuntimeProgress::Running => {
                effects.stats.runtime_recoveries += 1;
                tracing::info!(target: NODE_LOG, "the program's runtime runs again: its instances get their status back");
            }
        }
        self.runtime = progress;
        self.publish_all(effects);
    }

    pub(super) fn count(&self, stats: &mut DriverStats) {
        let checks = self.instances.values().filter_map(|own| own.check.as_ref());
        stats.checks_failing = checks.filter(|check| check.is_failing()).count() as u64;
        stats.runtime_stalled = (self.runtime != RuntimeProgress::Running).into();
    }

    pub(super) fn withdraw(&mut self, serial: u64, withdrawal: Withdrawal, now: Time, effects: &mut EffectRunner) {
        if self.owned_by(serial, &withdrawal.key).is_none() {
            self.answer_later(withdrawal.done, Ok(()));
            return;
        }
        match self.instances.remove(&withdrawal.key).map(|own| own.removal) {
            Some(OperatorRemoval::Withdrawn) => self.answer_later(withdrawal.done, Ok(())),
            _ => self.try_withdraw(withdrawal, now, effects),
        }
    }

    fn try_withdraw(&mut self, withdrawal: Withdrawal, now: Time, effects: &mut EffectRunner) {
        match effects.handle_unpublished(Input::Withdraw(withdrawal.key.clone())) {
            Err(InputError::TooManyChanges { .. }) => {
                self.retry_at = now + RETRY_AFTER;
                self.delayed.push_back(withdrawal);
            }
            result => self.answer_later(withdrawal.done, result.map_err(RegistrationRefusal::Input)),
        }
    }

    /// When [`catch_up`](Self::catch_up) has work to do.
    pub(super) fn next_due(&self) -> Option<Time> {
        self.retries_at().into_iter().chain(self.overrides.next_end()).min()
    }

    fn retries_at(&self) -> Option<Time> {
        (self.is_behind || !self.delayed.is_empty()).then_some(self.retry_at)
    }

    /// Does what the rate limit has delayed, and ends maintenance whose time is over. During a stall it also follows
    /// the view, because the status of a stalled instance depends on the other instances of its service.
    pub(super) fn catch_up(&mut self, now: Time, effects: &mut EffectRunner) {
        let is_due = self.retries_at().is_some_and(|at| at <= now);
        if is_due {
            for withdrawal in std::mem::take(&mut self.delayed) {
                self.try_withdraw(withdrawal, now, effects);
            }
        }
        self.publish_and_answer(effects);
        let follows_view = self.runtime == RuntimeProgress::StallAnnounced;
        let is_outdated = self.overrides.end_due(now) || (is_due && self.is_behind);
        if is_outdated || (follows_view && self.view_seen != self.shared.reader.published()) {
            self.publish_all(effects);
        }
    }

    fn take_delayed(&mut self, key: &Key) -> VecDeque<Withdrawal> {
        let (taken, left) = std::mem::take(&mut self.delayed).into_iter().partition(|delayed| delayed.key == *key);
        self.delayed = left;
        taken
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
