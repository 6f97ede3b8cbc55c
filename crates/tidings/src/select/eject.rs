//! Ejection: an instance that fails calls of this process gets no calls for a while. Then a single call, the probe,
//! decides whether it comes back.
//!
//! This follows Envoy's outlier detection, with its settings and most of its defaults. There are three differences: a
//! refused connection ejects at once; an instance that comes back gets a single call first; and gossip can end an
//! ejection early. An ejection concerns this process only. Nothing in this module can reach the gossip member, so a
//! failed call never makes another member suspect.

use std::fmt;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::error::SettingError;
use tidings_core::view::{ViewControl, ViewReader};

use super::call_end::FailureKind;
use super::candidate::{CallStats, Candidate, LATENCY_DECAY_NANOS};
use super::failing::ProbeTurns;
use super::hang::{COMPARE_EVERY, CallWait};
use super::outcome::Outcome;
use crate::NODE_LOG;
use tidings_core::records::Key;
use tidings_core::time::Time;

/// How many ejections of one tier get a line of their own in each [`Ejection::interval`].
const LOGGED_PER_INTERVAL: u64 = 5;

/// Settings of ejection: when an instance is ejected, for how long, and how many instances at most.
///
/// ```
/// use std::time::Duration;
/// use tidings::select::Ejection;
///
/// let patient = Ejection::default().with_failures(10).with_base(Duration::from_secs(5));
/// assert!(patient.check().is_ok());
/// ```
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Ejection {
    /// Number of failures in a row after which an instance is ejected; 0 disables this. Default 5.
    ///
    /// A pending or cancelled call counts as a failure if other instances answer ten times as fast as it has waited.
    /// Calls that wait side by side count once, and at most two count in a second. The failures of one
    /// [key](super::Call::by_key) count once, unless this many keys fail.
    pub failures: u32,
    /// How often success rates are compared. At the same time, one earlier ejection is forgiven to each instance that
    /// has worked for an interval, so its next ejection is shorter. Default 10 s.
    pub interval: Duration,
    /// Length of an instance's first ejection. The second lasts twice as long, the third three times, and so on.
    /// Default 30 s.
    pub base: Duration,
    /// Maximum length of an ejection. Default 300 s.
    pub time_max: Duration,
    /// Maximum number of instances that are ejected for failures or a low success rate, in percent of the candidates.
    /// One is always allowed, unless this is 0. Default 30, which is one of three, or three of ten.
    ///
    /// Envoy's default of 10 would keep most instances of a bad rollout in use. The limit matters if all instances fail
    /// for the same reason, such as a broken database: the others get the calls of the ejected ones.
    pub percent_max: u32,
    /// Like [`percent_max`](Self::percent_max), but for refused connections, which are clearer evidence. Default 50.
    pub refused_percent_max: u32,
    /// If the candidates that are not ejected are less than this percentage of all, ejections are ignored, and every
    /// candidate gets calls. Some calls then fail, but the working instances are not overloaded. 0 never ignores
    /// ejections. Default 50.
    pub panic_percent: u32,
    /// Settings for comparing success rates; `None` disables this. Enabled by default.
    pub success_rate: Option<SuccessRate>,
    /// If an instance was ejected for a refused connection, a message from its member allows one probe after this time,
    /// even before the ejection is over. If the probe fails, the next ejection lasts its full time. Default 1 s.
    ///
    /// While all instances that are not ejected fail, each ejected one gets a probe this often.
    pub early_probe_after: Duration,
}

/// Ejects instances whose success rate is far below that of the others.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct SuccessRate {
    /// Success rates are compared only if at least this many candidates had enough calls. Default 5.
    pub candidates_min: usize,
    /// Number of calls in an interval that are enough for a candidate's rate to count. Default 100.
    pub calls_min: u32,
    /// An instance is ejected if its rate is this many standard deviations below the mean. Default 1.9.
    pub deviations: f64,
}

impl Default for SuccessRate {
    fn default() -> Self {
        Self { candidates_min: 5, calls_min: 100, deviations: 1.9 }
    }
}

impl Default for Ejection {
    fn default() -> Self {
        Self {
            failures: 5,
            interval: Duration::from_secs(10),
            base: Duration::from_secs(30),
            time_max: Duration::from_secs(300),
            percent_max: 30,
            refused_percent_max: 50,
            panic_percent: 50,
            success_rate: Some(SuccessRate::default()),
            early_probe_after: Duration::from_secs(1),
        }
    }
}

impl SuccessRate {
    /// Sets [`candidates_min`](Self::candidates_min).
    #[must_use]
    pub fn with_candidates_min(mut self, candidates_min: usize) -> Self {
        self.candidates_min = candidates_min;
        self
    }

    /// Sets [`calls_min`](Self::calls_min).
    #[must_use]
    pub fn with_calls_min(mut self, calls_min: u32) -> Self {
        self.calls_min = calls_min;
        self
    }

    /// Sets [`deviations`](Self::deviations).
    #[must_use]
    pub fn with_deviations(mut self, deviations: f64) -> Self {
        self.deviations = deviations;
        self
    }
}

impl Ejection {
    /// Settings that never eject an instance.
    pub fn never() -> Self {
        Self { failures: 0, percent_max: 0, refused_percent_max: 0, success_rate: None, ..Self::default() }
    }

    /// Sets [`failures`](Self::failures).
    #[must_use]
    pub fn with_failures(mut self, failures: u32) -> Self {
        self.failures = failures;
        self
    }

    /// Sets [`interval`](Self::interval).
    #[must_use]
    pub fn with_interval(mut self, interval: Duration) -> Self {
        self.interval = interval;
        self
    }

    /// Sets [`base`](Self::base).
    #[must_use]
    pub fn with_base(mut self, base: Duration) -> Self {
        self.base = base;
        self
    }

    /// Sets [`time_max`](Self::time_max).
    #[must_use]
    pub fn with_time_max(mut self, time_max: Duration) -> Self {
        self.time_max = time_max;
        self
    }

    /// Sets [`percent_max`](Self::percent_max).
    #[must_use]
    pub fn with_percent_max(mut self, percent_max: u32) -> Self {
        self.percent_max = percent_max;
        self
    }

    /// Sets [`refused_percent_max`](Self::refused_percent_max).
    #[must_use]
    pub fn with_refused_percent_max(mut self, refused_percent_max: u32) -> Self {
        self.refused_percent_max = refused_percent_max;
        self
    }

    /// Sets [`panic_percent`](Self::panic_percent).
    #[must_use]
    pub fn with_panic_percent(mut self, panic_percent: u32) -> Self {
        self.panic_percent = panic_percent;
        self
    }

    /// Sets [`success_rate`](Self::success_rate).
    #[must_use]
    pub fn with_success_rate(mut self, success_rate: Option<SuccessRate>) -> Self {
        self.success_rate = success_rate;
        self
    }

    /// Sets [`early_probe_after`](Self::early_probe_after).
    #[must_use]
    pub fn with_early_probe_after(mut self, proof_after: Duration) -> Self {
        self.early_probe_after = proof_after;
        self
    }

    /// Checks that the settings are valid.
    ///
    /// # Errors
    /// The first invalid setting, see [`SettingError`].
    pub fn check(&self) -> Result<(), SettingError> {
        let shares = [
            ("percent_max", self.percent_max),
            ("refused_percent_max", self.refused_percent_max),
            ("panic_percent", self.panic_percent),
        ];
        if let Some((what, percent)) = shares.into_iter().find(|(_, percent)| *percent > 100) {
            return Err(SettingError::Percent { what, percent });
        }
        let times = [("interval", self.interval), ("base", self.base)];
        if let Some((what, _)) = times.into_iter().find(|(_, time)| time.is_zero()) {
            return Err(SettingError::Zero { what });
        }
        match &self.success_rate {
            Some(rate) if !(rate.deviations.is_finite() && rate.deviations >= 0.0) => Err(SettingError::Deviations),
            _ => Ok(()),
        }
    }
}

/// Why an instance is ejected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cause {
    /// The instance failed several calls in a row, or left them unanswered while other instances answered.
    Failures,
    /// No connection to the instance could be made.
    Refused,
    /// The instance's calls succeed much less often than those of the others.
    SuccessRate,
}

impl Cause {
    const ALL: [Self; 3] = [Self::Failures, Self::Refused, Self::SuccessRate];

    /// The value of the label `cause` in the metrics.
    const fn label(self) -> &'static str {
        match self {
            Self::Failures => "failures",
            Self::Refused => "refused",
            Self::SuccessRate => "success_rate",
        }
    }

    pub(super) fn of(vitals: &CallStats) -> Self {
        Self::ALL[vitals.cause.load(Relaxed) as usize % Self::ALL.len()]
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Failures => "failures in a row",
            Self::Refused => "a failed attempt to connect",
            Self::SuccessRate => "a low success rate",
        })
    }
}

/// Whether the chosen instance may get the call: yes (`Admitted`), yes as the probe that decides about its ejection
/// (`Probe`), or no (`Rejected`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Admission {
    Admitted,
    Probe,
    Rejected,
}

/// Ejects candidates of one [tier](super::tier::Tier), and lets them come back.
// The fields that every call reads come first, so that they share one cache line.
#[derive(Debug)]
#[repr(C)]
pub(super) struct Ejector {
    ejected: AtomicU32,
    candidates: AtomicU32,
    next_sweep: AtomicU64,
    settings: Ejection,
    /// The view that the candidates come from.
    view: ViewReader,
    service: Arc<str>,
    /// The call statistics of each candidate. The lock is held while an instance is ejected or comes back, which is
    /// rare. Other calls do not take it.
    watched: Mutex<Vec<Arc<CallStats>>>,
    probe_turns: ProbeTurns,
    counters: EjectionCounters,
}

#[derive(Default, Debug)]
struct EjectionCounters {
    ejected: [AtomicU64; Cause::ALL.len()],
    prevented: AtomicU64,
    probes: AtomicU64,
    returned: AtomicU64,
    cancelled: AtomicU64,
    /// The ejections of this interval.
    since_sweep: AtomicU64,
}

/// Counters of a picker's ejections, since the picker was created.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct EjectionStats {
    /// How many candidates are ejected now.
    pub ejected_now: u32,
    /// Ejections for failures in a row.
    pub for_failures: u64,
    /// Ejections for a refused connection.
    pub for_refused: u64,
    /// Ejections for a low success rate.
    pub for_success_rate: u64,
    /// Ejections that did not happen, because too many instances were ejected already.
    pub prevented: u64,
    /// Probes: calls that decided whether an ejected instance comes back.
    pub probes: u64,
    /// Instances that came back after an ejection.
    pub returned: u64,
    /// Calls that ended without an outcome, because the pick was dropped.
    pub cancelled: u64,
}

impl Ejector {
    pub(super) fn new(settings: Ejection, view: ViewReader, service: Arc<str>) -> Self {
        Self {
            settings,
            view,
            service,
            watched: Mutex::default(),
            ejected: AtomicU32::new(0),
            candidates: AtomicU32::new(0),
            next_sweep: AtomicU64::new(0),
            probe_turns: ProbeTurns::default(),
            counters: EjectionCounters::default(),
        }
    }

    /// Counts a further try of a call for the metrics.
    pub(super) fn count_retry(&self, kind: &'static str) {
        ViewControl(&self.view).call_counters().retries.count(&self.service, kind);
    }

    pub(super) fn stats(&self) -> EjectionStats {
        let EjectionCounters { ejected, prevented: spared, probes, returned, cancelled, .. } = &self.counters;
        EjectionStats {
            ejected_now: self.ejected.load(Relaxed),
            for_failures: ejected[Cause::Failures as usize].load(Relaxed),
            for_refused: ejected[Cause::Refused as usize].load(Relaxed),
            for_success_rate: ejected[Cause::SuccessRate as usize].load(Relaxed),
            prevented: spared.load(Relaxed),
            probes: probes.load(Relaxed),
            returned: returned.load(Relaxed),
            cancelled: cancelled.load(Relaxed),
        }
    }

    /// Whether picks must avoid ejected candidates. This is false if no candidate is ejected, or if so many are ejected
    /// that ejections are ignored.
    pub(super) fn must_avoid_ejected(&self) -> bool {
        let ejected = u64::from(self.ejected.load(Relaxed));
        let candidates = u64::from(self.candidates.load(Relaxed));
        ejected != 0
            && (candidates - ejected.min(candidates)) * 100 >= candidates * u64::from(self.settings.panic_percent)
    }

    /// Whether the candidate may be chosen: it is not ejected, or it may be probed now and no other probe is pending.
    pub(super) fn may(&self, candidate: &Candidate, now: Time) -> bool {
        let gate = candidate.call_stats.probe_at.load(Relaxed);
        gate == 0 || (self.may_probe(candidate, gate, now) && !self.is_probed(&candidate.call_stats, now))
    }

    #[cold]
    fn may_probe(&self, candidate: &Candidate, gate: u64, now: Time) -> bool {
        now.as_nanos() >= gate || self.has_new_evidence(candidate, now)
    }

    /// Whether a probe is pending. A probe no longer counts after the time [`Ejection::base`], because a call that
    /// never ends would keep the instance ejected for ever.
    fn is_probed(&self, vitals: &CallStats, now: Time) -> bool {
        match vitals.probe_began_at.load(Relaxed) {
            0 => false,
            probed => now < Time::from_nanos(probed) + self.settings.base,
        }
    }

    /// Whether the instance's member sent this member a message after the connection was refused. Datagrams from before
    /// a crash may still arrive at first. So the first check, a while after the ejection, only stores when the last
    /// message came. Later checks look for a newer message. The times of messages may be from another clock than the
    /// picker's, so they are only compared with each other.
    fn has_new_evidence(&self, candidate: &Candidate, now: Time) -> bool {
        let vitals = &candidate.call_stats;
        let ejected = Time::from_nanos(vitals.ejected_at.load(Relaxed));
        let is_first = vitals.recent_ejections.load(Relaxed) <= 1;
        if Cause::of(vitals) != Cause::Refused || !is_first || now < ejected + self.settings.early_probe_after {
            return false;
        }
        let heard = candidate.offered().member.last_heard.last().map_or(1, Time::as_nanos);
        match vitals.member_heard_at.load(Relaxed) {
            0 => {
                vitals.member_heard_at.store(heard, Relaxed);
                false
            }
            before => heard > before,
        }
    }

    /// Decides whether the chosen candidate gets the call. If several calls want to probe it at once, only one of them
    /// may.
    pub(super) fn admit(&self, candidate: &Candidate, now: Time) -> Admission {
        let vitals = &candidate.call_stats;
        if !vitals.is_ejected() || !self.must_avoid_ejected() {
            return Admission::Admitted;
        }
        let probed = vitals.probe_began_at.load(Relaxed);
        let is_free = self.may(candidate, now)
            && vitals.probe_began_at.compare_exchange(probed, now.as_nanos().max(1), Relaxed, Relaxed).is_ok();
        if !is_free {
            return Admission::Rejected;
        }
        self.counters.probes.fetch_add(1, Relaxed);
        Admission::Probe
    }

    pub(super) fn is_failing(&self, vitals: &CallStats) -> bool {
        vitals.score.is_failing(&self.settings) || vitals.is_ejected()
    }

    /// Whether an ejection runs, or would but for its limits. Old failures and long waits alone do not show that.
    pub(super) fn is_avoided(&self, vitals: &CallStats, now: Time) -> bool {
        let failed_at = Time::from_nanos(vitals.failed_at.load(Relaxed));
        let has_failed_lately = vitals.failures.load(Relaxed) > 0 && now < failed_at + self.settings.base;
        let is_running = now.as_nanos() < vitals.probe_at.load(Relaxed) && self.must_avoid_ejected();
        is_running || (has_failed_lately && self.is_failing(vitals))
    }

    /// Whether this call is one of the few that go to a failing instance although another one works.
    pub(super) fn take_probe_turn(&self, now: Time) -> bool {
        self.probe_turns.take(now, &self.settings)
    }

    /// Records how a call ended.
    pub(super) fn record_outcome(&self, candidate: &Candidate, outcome: Outcome, wait: CallWait) {
        const SUCCESS: u64 = 1 << 32 | 1;
        let vitals = &candidate.call_stats;
        vitals.stop_timing();
        if outcome != Outcome::Succeeded {
            return self.record_failure(candidate, outcome, wait);
        }
        vitals.record_latency(wait.nanos(), wait.now, LATENCY_DECAY_NANOS);
        vitals.interval_counts.fetch_add(SUCCESS, Relaxed);
        vitals.record_end(wait.started, wait.now, None);
        if vitals.failures.load(Relaxed) != 0 || !vitals.score.is_clean() || vitals.is_ejected() {
            self.record_recovery(vitals, wait.started);
        }
    }

    #[cold]
    fn record_recovery(&self, vitals: &CallStats, started: Time) {
        if self.is_failing(vitals) {
            self.probe_turns.open();
        }
        vitals.failures.store(0, Relaxed);
        vitals.score.note_success();
        vitals.waiting_keys.clear();
        if vitals.is_ejected() && started.as_nanos() >= vitals.ejected_at.load(Relaxed) {
            self.readmit(vitals);
        }
    }

    #[cold]
    fn record_failure(&self, candidate: &Candidate, outcome: Outcome, wait: CallWait) {
        let vitals = &candidate.call_stats;
        let noted = FailureKind::from_code(vitals.noted_failure.swap(0, Relaxed));
        self.count_failed_call(vitals, FailureKind::classify(outcome, noted, wait.now.since(wait.started)), wait);
        // A failure changes the latency only if it was slower than usual. Otherwise an instance that fails quickly
        // would look fast and attract calls. Before the first success the usual latency is unknown, so failures do not
        // change it.
        if vitals.latency() > 0.0 && wait.nanos() > vitals.latency() && !outcome.did_nothing() {
            vitals.record_latency(wait.nanos(), wait.now, LATENCY_DECAY_NANOS);
        }
        // No key can cause a refused connection.
        let key = wait.key.filter(|_| outcome != Outcome::Refused);
        if !vitals.failed_keys.is_news(key, &self.settings) {
            return;
        }
        // Beside instances without any failure, a single one would be a low success rate.
        if key.is_none() || vitals.failed_keys.are_many(&self.settings) {
            vitals.interval_counts.fetch_add(1, Relaxed);
        }
        vitals.score.note_failure(&self.settings);
        if outcome == Outcome::Refused {
            vitals.record_failure(wait.now);
            ViewControl(&self.view).doubt(candidate.offered().member.peer.id);
            self.eject(vitals, Cause::Refused, wait.started, wait.now);
        } else {
            self.count_failure(vitals, wait.started, wait.now);
        }
    }

    /// Counts a failure for the callers' view and the metrics.
    pub(super) fn count_failed_call(&self, vitals: &CallStats, kind: FailureKind, wait: CallWait) {
        vitals.window.count_failure(kind);
        vitals.record_end(wait.started, wait.now, Some(kind));
        ViewControl(&self.view).call_counters().failures.count(&self.service, kind.label());
    }

    /// Counts one more failure in a row. Ejects the instance if these are enough, or if the call was a probe.
    fn count_failure(&self, vitals: &CallStats, started: Time, now: Time) {
        let failures = vitals.record_failure(now);
        let is_after = vitals.is_ejected() && started.as_nanos() >= vitals.ejected_at.load(Relaxed);
        if is_after || (self.settings.failures != 0 && failures >= self.settings.failures) {
            self.eject(vitals, Cause::Failures, started, now);
        }
    }

    /// Times the call that begins `now`, unless a recent call to the instance is being timed.
    pub(super) fn time_call(&self, vitals: &CallStats, key: Option<u64>, now: Time) {
        match vitals.waiting_since() {
            None => vitals.start_timing(now),
            Some(started) if now < started + COMPARE_EVERY => {}
            // The key of the waiting call is not kept. Any other key than a bad one gets an answer, and ends the wait.
            Some(started) => self.record_pending_wait(vitals, CallWait { started, now, key }),
        }
    }

    #[cold]
    fn record_pending_wait(&self, vitals: &CallStats, wait: CallWait) {
        self.judge_wait(vitals, wait);
        vitals.record_wait(wait.started, wait.now);
        vitals.start_timing(wait.now);
    }

    /// Counts a pending or cancelled call as a failure if its wait shows that the instance hangs. Call this before the
    /// wait is recorded as latency.
    pub(super) fn judge_wait(&self, vitals: &CallStats, wait: CallWait) {
        if !wait.take_turn(vitals) || !vitals.waiting_keys.is_news(wait.key, &self.settings) {
            return;
        }
        vitals.score.note_wait(wait, vitals.latency(), &vitals.hangs_at, &self.settings);
        let is_hung = wait.shows_hang(vitals, self.watched().iter().map(|other| &**other));
        if is_hung {
            vitals.window.set_last_failure(FailureKind::TimedOut);
            self.count_failure(vitals, wait.started, wait.now);
        }
    }

    /// The view that the candidates come from.
    pub(super) fn view(&self) -> &ViewReader {
        &self.view
    }

    /// A new ejector with the same settings, for the same service in another view.
    pub(super) fn for_view(&self, view: ViewReader) -> Self {
        Self::new(self.settings.clone(), view, Arc::clone(&self.service))
    }

    /// Counts a call that ended without an outcome.
    #[cold]
    pub(super) fn record_cancelled(&self) {
        self.counters.cancelled.fetch_add(1, Relaxed);
    }

    /// Allows a probe at once, because the instance's record changed or the instance became healthy.
    pub(super) fn allow_probe(&self, vitals: &CallStats, now: Time) {
        if vitals.is_ejected() {
            vitals.probe_at.fetch_min(now.as_nanos().max(1), Relaxed);
        }
    }

    fn eject(&self, vitals: &CallStats, cause: Cause, started: Time, now: Time) {
        let watched = self.watched();
        let is_again = vitals.is_ejected();
        // A call that began before the ejection is no new evidence.
        if is_again && started.as_nanos() < vitals.ejected_at.load(Relaxed) {
            return;
        }
        if !is_again && !self.has_room(cause) {
            self.counters.prevented.fetch_add(1, Relaxed);
            return self.probe_if_all_others_fail(&watched);
        }
        let times = vitals.recent_ejections.load(Relaxed).saturating_add(1);
        vitals.recent_ejections.store(times, Relaxed);
        vitals.cause.store(cause as u32, Relaxed);
        vitals.ejected_at.store(now.as_nanos().max(1), Relaxed);
        vitals.member_heard_at.store(0, Relaxed);
        let span = self.settings.base.saturating_mul(times).min(self.settings.time_max.max(self.settings.base));
        vitals.probe_at.store((now + span).as_nanos().max(1), Relaxed);
        vitals.probe_began_at.store(0, Relaxed);
        self.counters.ejected[cause as usize].fetch_add(1, Relaxed);
        ViewControl(&self.view).call_counters().ejections.count(&self.service, cause.label());
        self.count(&watched);
        drop(watched);
        if self.counters.since_sweep.fetch_add(1, Relaxed) < LOGGED_PER_INTERVAL {
            let (service, instance) = (&*self.service, vitals.id.as_ref().map(Key::as_str));
            tracing::info!(target: NODE_LOG, service, instance, member = &*vitals.member,
                last_failure = vitals.window.last_failure().label(),
                "this caller ejects an instance for {span:?}, because of {cause}");
        }
    }

    fn log_omitted_ejections(&self) {
        let omitted = self.counters.since_sweep.swap(0, Relaxed).saturating_sub(LOGGED_PER_INTERVAL);
        if omitted > 0 {
            tracing::info!(target: NODE_LOG, service = &*self.service, "{omitted} further ejections were not logged");
        }
    }

    /// An ejected instance may work again while all others fail. It then gets a probe soon, and that probe's failure
    /// does not make the next ejection longer.
    fn probe_if_all_others_fail(&self, watched: &[Arc<CallStats>]) {
        if watched.iter().any(|vitals| !vitals.is_ejected() && vitals.failures.load(Relaxed) == 0) {
            return;
        }
        for vitals in watched.iter().filter(|vitals| vitals.is_ejected()) {
            let soon = (Time::from_nanos(vitals.ejected_at.load(Relaxed)) + self.settings.early_probe_after).as_nanos();
            if vitals.probe_at.fetch_min(soon, Relaxed) > soon {
                vitals.recent_ejections.store(vitals.recent_ejections.load(Relaxed).saturating_sub(1), Relaxed);
            }
        }
    }

    /// Counts the ejected candidates again. Adding and subtracting would be wrong: a call may end after its instance is
    /// gone, and would count an instance that is no longer a candidate.
    fn count(&self, watched: &[Arc<CallStats>]) {
        let ejected = watched.iter().filter(|vitals| vitals.is_ejected()).count();
        self.ejected.store(u32::try_from(ejected).unwrap_or(u32::MAX), Relaxed);
        self.candidates.store(u32::try_from(watched.len()).unwrap_or(u32::MAX), Relaxed);
    }

    fn has_room(&self, cause: Cause) -> bool {
        let percent = match cause {
            Cause::Refused => self.settings.refused_percent_max,
            Cause::Failures | Cause::SuccessRate => self.settings.percent_max,
        };
        let candidates = u64::from(self.candidates.load(Relaxed));
        let room = if percent == 0 { 0 } else { (candidates * u64::from(percent) / 100).max(1) };
        u64::from(self.ejected.load(Relaxed)) < room
    }

    #[cold]
    fn readmit(&self, vitals: &CallStats) {
        let watched = self.watched();
        if vitals.probe_at.swap(0, Relaxed) != 0 {
            self.counters.returned.fetch_add(1, Relaxed);
            self.count(&watched);
        }
        vitals.probe_began_at.store(0, Relaxed);
    }

    /// Sets the candidates whose ejections are counted and whose success rates are compared.
    pub(super) fn replace_candidates(&self, candidates: &[Arc<Candidate>]) {
        let causes = [Cause::Failures, Cause::Refused, Cause::SuccessRate];
        let counters = ViewControl(&self.view).call_counters();
        counters.ejections.prepare(&self.service, causes.map(Cause::label));
        counters.failures.prepare(&self.service, FailureKind::ALL.map(FailureKind::label));
        let mut watched = self.watched();
        *watched = candidates.iter().map(|candidate| Arc::clone(&candidate.call_stats)).collect();
        self.count(&watched);
    }

    /// Compares success rates and forgives old ejections, if an interval has passed. Otherwise this only reads one
    /// number.
    pub(super) fn sweep_if_due(&self, now: Time) {
        let due = self.next_sweep.load(Relaxed);
        if now.as_nanos() >= due {
            self.sweep(due, now);
        }
    }

    #[cold]
    fn sweep(&self, due: u64, now: Time) {
        let next = (now + self.settings.interval).as_nanos();
        if self.next_sweep.compare_exchange(due, next, Relaxed, Relaxed).is_err() {
            return;
        }
        self.log_omitted_ejections();
        let forgiven_before = now.as_nanos().saturating_sub(self.settings.interval.as_nanos() as u64);
        let watched = self.watched().clone();
        let mut rated = Vec::with_capacity(watched.len());
        for vitals in &watched {
            vitals.window.advance(vitals.picked(), now);
            let tally = vitals.interval_counts.swap(0, Relaxed);
            let (succeeded, all) = (tally >> 32, tally & u64::from(u32::MAX));
            if vitals.is_ejected() {
                continue;
            }
            if vitals.failures.load(Relaxed) == 0 && vitals.score.is_clean() {
                vitals.failed_keys.clear();
            }
            if vitals.recent_ejections.load(Relaxed) > 0 && vitals.ejected_at.load(Relaxed) < forgiven_before {
                vitals.recent_ejections.fetch_sub(1, Relaxed);
            }
            let enough = self.settings.success_rate.as_ref().map_or(u64::MAX, |rate| rate.calls_min.max(1).into());
            if all >= enough {
                rated.push((vitals, succeeded as f64 / all as f64));
            }
        }
        let Some(rate) = &self.settings.success_rate else { return };
        if rated.len() < rate.candidates_min.max(2) {
            return;
        }
        let count = rated.len() as f64;
        let mean = rated.iter().map(|(_, rate)| rate).sum::<f64>() / count;
        let variance = rated.iter().map(|(_, rate)| (rate - mean).powi(2)).sum::<f64>() / count;
        let threshold = mean - rate.deviations * variance.sqrt();
        for (vitals, _) in rated.iter().filter(|(_, rate)| *rate < threshold) {
            self.eject(vitals, Cause::SuccessRate, now, now);
        }
    }

    fn watched(&self) -> MutexGuard<'_, Vec<Arc<CallStats>>> {
        // The list is only replaced as a whole, so it is valid even after a panic.
        self.watched.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
