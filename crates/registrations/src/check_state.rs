//! A check with its definition and its current state.

use std::hash::{Hash as _, Hasher};
use std::sync::Arc;
use std::time::Duration;

use crate::agent::PortState;
use crate::checks::{Check, CheckKind, CheckOutcome, Level, LevelTracker, LevelUpdate, OUTPUT_BYTES_MAX};
use crate::definition::Origin;
use crate::last_run::Absence;
use crate::saved::{SavedCheck, SavedLevel};
use tidings_core::records::{Instance, Key};
use tidings_core::secrets::without_secrets;
use tidings_core::time::Time;

/// A stalled instance is marked for this long before it becomes critical. So two that stall together see each other's
/// mark, and both go on serving.
const STALL_ANNOUNCED_AFTER: Duration = Duration::from_millis(500);

/// A health check at this agent, with its current level.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct LocalCheck {
    /// The instance that is checked; `None` for a check of the whole member.
    pub instance: Option<Key>,
    /// The service name of the checked instance; `None` for a check of the whole member.
    pub service: Option<Arc<str>>,
    /// The definition: what is checked and how, with id, name and notes.
    pub check: Arc<Check>,
    /// Whether the program or an API client defined the check.
    pub origin: Origin,
    /// The current level: passing, warning or critical.
    pub level: Level,
    /// The text of the last result. Other members get it only on request, and only if it is a failure.
    pub output: Arc<str>,
    /// When the check reached its current level, in milliseconds since the Unix epoch.
    pub since_ms: u64,
    /// When the last result arrived, in milliseconds since the Unix epoch. `None` before the first result.
    pub checked_ms: Option<u64>,
    /// How much longer the check must keep passing before it leaves the critical level. Set while the check is held
    /// down because it failed too often.
    pub held_down_for: Option<Duration>,
    /// The last times that the check was critical, the oldest first. They are not saved.
    pub earlier_failures: Arc<[EarlierFailure]>,
}

/// The most earlier failures that are kept of one check.
const EARLIER_FAILURES_MAX: usize = 4;

/// A time in which a check was critical.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EarlierFailure {
    /// Its beginning and its end, in milliseconds since the Unix epoch.
    pub during_ms: (u64, u64),
    /// The text of the result that has made the check critical.
    pub output: Arc<str>,
}

/// A check with its definition and its current state.
#[derive(Clone, Debug)]
pub(crate) struct CheckState {
    pub(crate) check: Arc<Check>,
    pub(crate) origin: Origin,
    /// Number of this definition. Results of runs that began with an earlier definition are ignored.
    pub(crate) serial: u64,
    tracker: LevelTracker,
    output: Arc<str>,
    since_ms: u64,
    checked_ms: Option<u64>,
    /// When a TTL check becomes critical unless a report arrives first. `None` if it has already expired, and for other
    /// kinds of checks.
    expires: Option<Time>,
    critical_since: Option<Time>,
    stall: Option<ProgramStall>,
    /// Whether it has been critical since the agent's start without having failed.
    is_pending: bool,
    /// When a result has made it critical, and its text; `None` while it is not critical for that reason.
    failure: Option<(u64, Arc<str>)>,
    earlier_failures: Arc<[EarlierFailure]>,
}

/// The checked program accepts no connections, or sends no heartbeats.
#[derive(Clone, Copy, Debug)]
struct ProgramStall {
    announced_at: Time,
    is_critical: bool,
}

impl CheckState {
    /// The state of a check that was just defined. `serial` is a number that no other definition has.
    pub(crate) fn new(check: Check, origin: Origin, serial: u64, now: Time, unix_ms: u64) -> Self {
        let mut tracker = LevelTracker::new(&check);
        let mut output = Arc::from("");
        if let CheckKind::Unsupported { what } = &check.kind {
            tracker = LevelTracker::with_level(&check, Level::Warning);
            output = Arc::from(format!("checks of this kind are not run here: {what}"));
        }
        Self {
            failure: None,
            earlier_failures: Arc::default(),
            origin,
            serial,
            output,
            since_ms: unix_ms,
            checked_ms: None,
            stall: None,
            is_pending: false,
            expires: expiry(&check, now),
            critical_since: (tracker.level() == Level::Critical).then_some(now),
            tracker,
            check: Arc::new(check),
        }
    }

    /// Replaces this check by a new definition with the same id. If the kind is the same, the level and the output
    /// stay.
    pub(crate) fn redefined(self, check: Check, origin: Origin, serial: u64, now: Time, unix_ms: u64) -> Self {
        if *self.check == check {
            // A program that registers again is alive: its TTL starts anew, as in Consul.
            return Self { origin, expires: expiry(&check, now), ..self };
        }
        if self.check.kind.as_str() != check.kind.as_str() {
            return Self::new(check, origin, serial, now, unix_ms);
        }
        let tracker = LevelTracker::with_level(&check, self.level());
        let Self { output, since_ms, checked_ms, critical_since, is_pending, failure, earlier_failures, .. } = self;
        let new = Self::new(check, origin, serial, now, unix_ms);
        Self { tracker, output, since_ms, checked_ms, critical_since, is_pending, failure, earlier_failures, ..new }
    }

    /// Restores a saved check with its saved level. A TTL check gets its whole TTL again for the next report.
    pub(crate) fn restored(saved: SavedCheck, serial: u64, now: Time) -> Self {
        let SavedCheck { mut check, level, since_ms, is_pending } = saved;
        check.finds_stalls |= check.is_default;
        let mut restored = Self::new(check, Origin::Client, serial, now, since_ms);
        restored.tracker = LevelTracker::with_level(&restored.check, level);
        restored.is_pending = is_pending;
        restored.critical_since = None;
        restored.note_critical(now);
        restored
    }

    /// Gives a check of the program the level that it had before the restart, unless it was of another kind.
    pub(crate) fn resume(&mut self, saved: &SavedLevel, now: Time) {
        if saved.kind == self.check.kind.as_str() {
            self.tracker = LevelTracker::with_level(&self.check, saved.level);
            self.since_ms = saved.since_ms;
            self.note_critical(now);
        }
    }

    /// Applies the rule for saved levels to a check from the data directory. Returns whether its level has changed.
    ///
    /// The time until a deregistration begins only with a failure, so that the absence itself costs no registration.
    pub(crate) fn start_after(&mut self, absence: Absence, unix_ms: u64) -> bool {
        let is_outdated = self.level() != Level::Critical && !absence.keeps_level_of(&self.check.kind);
        if is_outdated {
            self.tracker = match self.level() {
                Level::Passing => LevelTracker::awaiting_success(&self.check),
                _ => LevelTracker::with_level(&self.check, Level::Critical),
            };
            self.since_ms = unix_ms;
        }
        if is_outdated || (self.level() == Level::Critical && self.check.kind.runs_at_interval()) {
            self.output = Arc::from("no result since the agent has started");
            self.is_pending = true;
            self.critical_since = None;
        }
        is_outdated
    }

    /// A copy whose TTL and whose time until a deregistration begin now.
    pub(crate) fn with_new_deadlines(&self, now: Time) -> Self {
        Self { expires: expiry(&self.check, now), critical_since: self.critical_since.map(|_| now), ..self.clone() }
    }

    /// Whether the agent has neither seen it pass nor seen it fail since its start.
    pub(crate) const fn is_pending(&self) -> bool {
        self.is_pending
    }

    /// Whether it keeps its instance out only because the agent has not run it yet.
    pub(crate) fn awaits_first_run(&self) -> bool {
        let is_run = self.check.kind.runs_at_interval() || matches!(self.check.kind, CheckKind::Alias(_));
        is_run && self.checked_ms.is_none() && self.level() == Level::Critical
    }

    pub(crate) fn port_state(&self) -> PortState {
        let is_settled = self.checked_ms.is_some() && self.mark().is_none() && !self.tracker.is_held();
        match self.level() {
            Level::Passing if is_settled => PortState::Open,
            Level::Critical if is_settled => PortState::Closed,
            _ => PortState::Unsettled,
        }
    }

    pub(crate) fn is_pending_lease(&self) -> bool {
        self.is_pending && self.check.is_lease
    }

    /// Lets the instance stay although this check has been critical for too long.
    pub(crate) const fn waive_deregistration(&mut self) {
        self.critical_since = None;
    }

    /// Hashes the definition, the level and the output, as far as lists of checks show them.
    pub(crate) fn hash_shown(&self, hasher: &mut impl Hasher) {
        let Check { id, name, notes, kind, interval, timeout, .. } = &*self.check;
        (id, name, notes, kind.as_str(), interval, timeout).hash(hasher);
        (self.level().as_str(), self.since_ms, &self.output).hash(hasher);
    }

    pub(crate) fn to_saved_level(&self) -> SavedLevel {
        let id = Arc::clone(&self.check.id);
        let kind = self.check.kind.as_str().to_owned();
        SavedLevel { id, kind, level: self.level(), since_ms: self.since_ms }
    }

    /// Applies a result. `output_revision` is incremented if the result changes the output.
    pub(crate) fn apply(
        &mut self,
        outcome: CheckOutcome,
        now: Time,
        unix_ms: u64,
        output_revision: &mut u64,
    ) -> LevelUpdate {
        self.set_output(&outcome.output, output_revision);
        self.checked_ms = Some(unix_ms);
        self.expires = expiry(&self.check, now);
        let level = self.level();
        let mark = self.mark();
        let is_stalled = self.check.finds_stalls && outcome.level == Level::Warning;
        self.stall = is_stalled.then(|| self.stall.unwrap_or_else(|| ProgramStall::begin(level, now)));
        let mut update = self.tracker.record_result(now, if is_stalled { Level::Passing } else { outcome.level });
        let was_pending = self.is_pending;
        self.is_pending &= self.level() == Level::Critical && outcome.level != Level::Critical;
        update.has_changed = (self.level(), self.mark(), self.is_pending) != (level, mark, was_pending);
        if self.level() != level {
            self.since_ms = unix_ms;
        }
        self.note_failure(unix_ms, outcome.level == Level::Critical);
        self.note_critical(now);
        // A hold can be longer than the time until the deregistration, and must not remove an instance that works.
        if update.remaining_hold.is_some() && outcome.level != Level::Critical {
            self.critical_since = None;
        }
        update
    }

    /// Whether its level depends on whether the instance has a substitute.
    pub(crate) const fn needs_substitute(&self) -> bool {
        self.tracker.is_held() || self.stall.is_some()
    }

    /// A hold or a stall keeps calls from an instance only while it has a substitute. Returns whether the level
    /// has changed.
    pub(crate) fn follow_substitute(&mut self, has_substitute: bool, now: Time, unix_ms: u64) -> bool {
        let before = self.level();
        if !has_substitute {
            self.tracker.release();
        }
        if let Some(stall) = &mut self.stall {
            stall.is_critical = has_substitute && now >= stall.announced_at;
        }
        if self.level() != before {
            self.since_ms = unix_ms;
            self.critical_since = None;
        }
        self.level() != before
    }

    /// The metadata key that tells other members not to rely on the instance.
    pub(crate) fn mark(&self) -> Option<&'static str> {
        self.stall.map(|_| Instance::STALLED).or(self.tracker.is_released().then_some(Instance::FLAPPING))
    }

    /// Makes a TTL check critical because no report arrived in time. Returns whether that is news.
    ///
    /// The expiry is no report, so the time of the last report stays. The check stays critical until the next report.
    /// For a heartbeat check, the expiry is only a stall.
    pub(crate) fn expire(&mut self, now: Time, unix_ms: u64, output_revision: &mut u64) -> bool {
        let CheckKind::Ttl { ttl } = self.check.kind else { return false };
        self.expires = None;
        self.set_output(&format!("nothing was heard for {ttl:?}"), output_revision);
        if self.check.finds_stalls {
            self.stall = Some(self.stall.unwrap_or_else(|| ProgramStall::begin(self.level(), now)));
            return true;
        }
        // One expiry makes the check critical, however many failures in a row it needs otherwise.
        let has_changed = self.tracker.record_missing_report(now);
        self.tracker.record_result(now, Level::Critical);
        if has_changed {
            self.since_ms = unix_ms;
        }
        let was_pending = std::mem::take(&mut self.is_pending);
        self.note_failure(unix_ms, true);
        self.note_critical(now);
        has_changed || was_pending
    }

    /// Notes that the check could not be run, because this machine lacks a resource. This says nothing about the
    /// service, so the check keeps its level. Its output contains the reason `why`.
    pub(crate) fn note_not_run(&mut self, why: &str, output_revision: &mut u64) {
        let level = self.level();
        let outcome = CheckOutcome::new(level, format!("could not be run, and stays {level}: {why}"));
        self.set_output(&outcome.output, output_revision);
    }

    pub(crate) const fn level(&self) -> Level {
        if matches!(self.stall, Some(ProgramStall { is_critical: true, .. })) {
            Level::Critical
        } else {
            self.tracker.level()
        }
    }

    /// When a TTL check becomes critical unless a report arrives first. `None` if it has already expired, and for other
    /// kinds of checks.
    pub(crate) const fn expires(&self) -> Option<Time> {
        self.expires
    }

    /// When the instance must be withdrawn if this check stays critical. `None` if it is not critical or has no limit.
    pub(crate) fn deregister_at(&self) -> Option<Time> {
        self.check.deregister_critical_after.zip(self.critical_since).map(|(after, since)| since + after)
    }

    /// When the check expires or its instance must be withdrawn, whichever comes first.
    pub(crate) fn next_due(&self) -> Option<Time> {
        self.expires.into_iter().chain(self.deregister_at()).min()
    }

    /// The check as it is saved in the data directory.
    pub(crate) fn to_saved(&self) -> SavedCheck {
        SavedCheck {
            check: Check::clone(&self.check),
            level: self.level(),
            since_ms: self.since_ms,
            is_pending: self.is_pending_lease(),
        }
    }

    /// The check as this agent shows it. `instance` is the checked instance, or `None` for a check of the whole member.
    pub(crate) fn to_local(&self, instance: Option<&Instance>, now: Time) -> Arc<LocalCheck> {
        Arc::new(LocalCheck {
            instance: instance.map(|instance| instance.id.clone()),
            service: instance.map(|instance| Arc::clone(&instance.service)),
            check: Arc::clone(&self.check),
            origin: self.origin,
            level: self.level(),
            output: Arc::clone(&self.output),
            since_ms: self.since_ms,
            checked_ms: self.checked_ms,
            held_down_for: self.tracker.remaining_hold(now),
            earlier_failures: Arc::clone(&self.earlier_failures),
        })
    }

    /// Every output passes through here, so no reader gets one with its secrets.
    fn set_output(&mut self, output: &str, output_revision: &mut u64) {
        let mut output = without_secrets(output);
        output.truncate(output.floor_char_boundary(OUTPUT_BYTES_MAX));
        if *self.output != *output {
            self.output = Arc::from(output);
            *output_revision += 1;
        }
    }

    /// Keeps the output that has made the check critical, for questions after its recovery.
    fn note_failure(&mut self, unix_ms: u64, has_failed: bool) {
        if self.level() == Level::Critical {
            self.failure = self.failure.take().or_else(|| has_failed.then(|| (unix_ms, Arc::clone(&self.output))));
        } else if let Some((began_ms, output)) = self.failure.take() {
            let kept = &self.earlier_failures[self.earlier_failures.len().saturating_sub(EARLIER_FAILURES_MAX - 1)..];
            let ended = EarlierFailure { during_ms: (began_ms, unix_ms), output };
            self.earlier_failures = kept.iter().cloned().chain([ended]).collect();
        }
    }

    /// Keeps track of since when the check has been critical without a break.
    fn note_critical(&mut self, now: Time) {
        match self.level() {
            Level::Critical if !self.is_pending => drop(self.critical_since.get_or_insert(now)),
            _ => self.critical_since = None,
        }
    }
}

impl ProgramStall {
    /// An instance that gets no calls yet has nothing to announce.
    fn begin(level: Level, now: Time) -> Self {
        let is_critical = level == Level::Critical;
        Self { announced_at: if is_critical { now } else { now + STALL_ANNOUNCED_AFTER }, is_critical }
    }
}

/// When a TTL check becomes critical if no report arrives from now on; `None` for other kinds.
fn expiry(check: &Check, now: Time) -> Option<Time> {
    match check.kind {
        CheckKind::Ttl { ttl } => Some(now + ttl),
        _ => None,
    }
}
