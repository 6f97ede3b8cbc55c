//! An instance as a picker sees it: its record, and the statistics of the picker's calls to it.
//!
//! The statistics belong to an [`InstanceRef`], never to a name, an address or a position. They stay when the
//! instance's record changes, and are removed with the instance.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU32, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use super::call_end::{FailureKind, LastCalls};
use super::call_window::CallWindow;
use super::eject::{Cause, Ejector};
use super::failing::{FailedKeys, FailureScore};
use super::hash::{decay, instance_hash, pair_hash};
use super::selector::{Selector, zone_of};
use tidings_core::membership::{Epoch, NodeId};
use tidings_core::records::{Endpoint, Key};
use tidings_core::time::Time;
use tidings_core::view::ServiceInstance;

/// Time in which the estimates of latency forget old answers, in nanoseconds: Finagle's default of 10 s.
pub(super) const LATENCY_DECAY_NANOS: f64 = 10e9;

/// Identifies an instance of one start of a member. After a restart, a process has new instances, even if their ids are
/// the same: what was known of the connections, load and failures of the old ones no longer applies.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub struct InstanceRef {
    /// The member that owns the instance.
    pub owner: NodeId,
    /// The number of the member's start. It is higher after each restart.
    pub epoch: Epoch,
    /// The instance's id, which is unique within the member.
    pub id: Key,
}

impl InstanceRef {
    /// The identity of this instance.
    pub fn of(offered: &ServiceInstance) -> Self {
        let peer = &offered.member.peer;
        Self { owner: peer.id, epoch: peer.epoch(), id: offered.instance.id.clone() }
    }

    /// 64 bits that identify the instance, for example in a cookie: see [`Call::to`](super::Call::to).
    pub fn token(&self) -> u64 {
        pair_hash(pair_hash(self.owner.0, self.epoch), super::key_hash(self.id.as_str().as_bytes()))
    }
}

/// An instance that a picker may choose.
// The fields that each choice reads come first, next to the reference count of the `Arc`. With thousands of instances,
// each further cache line costs more than the choice itself.
#[derive(Debug)]
#[repr(C)]
pub struct Candidate {
    pub(super) call_stats: Arc<CallStats>,
    /// The candidates' mean weight divided by this candidate's weight. Each pending call counts this much, so calls
    /// count less at an instance with a high weight.
    pub(super) load_per_call: f64,
    pub(super) ejector: Arc<Ejector>,
    token: u64,
    hash: u64,
    weight: u32,
    is_stale: bool,
    /// The port with the name that the selector asks for; `None` if it asks for none.
    port: Option<u16>,
    offered: ServiceInstance,
}

/// A candidate's weight, and the mean of those that it is balanced with.
#[derive(Clone, Copy, Debug)]
pub(super) struct ScaledWeight {
    pub(super) own: u32,
    pub(super) mean: f64,
}

impl Candidate {
    pub(super) fn new(
        offered: &ServiceInstance,
        vitals: &Arc<CallStats>,
        weight: ScaledWeight,
        selector: &Selector,
        with: &Arc<Ejector>,
    ) -> Self {
        Self {
            offered: offered.clone(),
            token: InstanceRef::of(offered).token(),
            hash: instance_hash(&offered.member.name, offered.instance.id.as_str()),
            is_stale: !offered.is_healthy(),
            port: selector.named_port(offered),
            call_stats: Arc::clone(vitals),
            load_per_call: weight.mean / f64::from(weight.own.max(1)),
            weight: weight.own,
            ejector: Arc::clone(with),
        }
    }

    /// The instance and its member.
    pub fn offered(&self) -> &ServiceInstance {
        &self.offered
    }

    /// The address to call. If the picker's selector asks for a named port, the address has that port.
    pub fn address(&self) -> Endpoint {
        let Endpoint { host, port } = &self.offered.instance.address;
        Endpoint { host: host.clone(), port: self.port.unwrap_or(*port) }
    }

    /// The instance's share of the calls, relative to the weights of the others. It is more than 0. If the service
    /// has a fraction from Nacos, all its weights are scaled to whole numbers.
    pub fn weight(&self) -> u32 {
        self.weight
    }

    /// The weight by which keys are assigned. It is never scaled, because all releases must agree on the owners.
    pub(super) fn weight_for_keys(&self) -> u32 {
        self.offered.instance.weight
    }

    /// Whether calls that only prefer this instance should go to another one.
    pub(super) fn is_failing(&self) -> bool {
        self.ejector.is_failing(&self.call_stats)
    }

    /// Whether the instance is used although its member does not answer, because too few healthy instances are left.
    pub fn is_stale(&self) -> bool {
        self.is_stale
    }

    /// 64 bits that identify the instance: see [`InstanceRef::token`].
    pub fn token(&self) -> u64 {
        self.token
    }

    /// A pointer that dangles once the picker has forgotten the instance, and its calls have ended.
    #[cfg(feature = "reqwest")]
    pub(crate) fn presence(&self) -> std::sync::Weak<dyn std::any::Any + Send + Sync> {
        Arc::<CallStats>::downgrade(&self.call_stats)
    }

    /// A hash for choosing instances by key. It is the same at every member and after a restart.
    pub fn hash(&self) -> u64 {
        self.hash
    }

    /// How many of the picker's calls the instance has not answered yet.
    pub fn pending(&self) -> u32 {
        self.call_stats.pending()
    }

    /// Counts one more call as pending until the returned value is dropped. Use it for a response body that is still
    /// streamed after the call has ended.
    #[doc(hidden)]
    pub fn in_flight(&self) -> InFlight {
        self.call_stats.begin_stream();
        InFlight(Arc::clone(&self.call_stats))
    }

    /// Says more of the failure that is reported next than its [`Outcome`](super::Outcome) does.
    #[doc(hidden)]
    pub fn note_failure(&self, kind: FailureKind) {
        self.call_stats.noted_failure.store(kind.code(), Relaxed);
    }

    /// How long calls to the instance take lately, including the waits of calls that got no answer; `None` before the
    /// first measurement.
    pub fn latency(&self) -> Option<Duration> {
        match self.call_stats.latency() {
            0.0 => None,
            nanos => Some(Duration::from_nanos(nanos as u64)),
        }
    }

    /// Why the instance is ejected; `None` if it is not.
    #[doc(hidden)]
    pub fn ejected(&self) -> Option<Cause> {
        self.call_stats.is_ejected().then(|| Cause::of(&self.call_stats))
    }
}

/// Counts one call to an instance as pending until it is dropped; see [`Candidate::in_flight`].
#[derive(Debug)]
#[must_use = "the call counts as pending only while it is kept"]
pub struct InFlight(Arc<CallStats>);

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.end_call();
    }
}

/// Failures in a row make an instance count as slower, by a power of e. This is the highest exponent. The exponent
/// falls by 1 each second, so after this many seconds the instance no longer counts as slower.
const SLOWDOWN_EXPONENT_MAX: f64 = 30.0;

/// Statistics of one picker's calls to one instance.
///
/// Each field is an atomic of its own, and readers never need two fields to match. A reader may see a call counted
/// before its latency is stored. This changes an estimate by one call, which does no harm.
// The fields that every call changes come first, so that they share one cache line.
#[derive(Default, Debug)]
#[repr(C, align(64))]
pub(super) struct CallStats {
    /// Two counts in one number, so that a call updates both at once. The lowest [`Self::PENDING_BITS`] bits count the
    /// pending calls. The bits above count all calls ever.
    calls: AtomicU64,
    /// Failures since the last success.
    pub(super) failures: AtomicU32,
    pub(super) score: FailureScore,
    /// Moving mean of the latency in nanoseconds, as the bits of an `f64`. It rises to each peak at once, and falls
    /// slowly. 0 before the first measurement.
    latency: AtomicU64,
    /// When the latency was last measured, in nanoseconds.
    measured_at: AtomicU64,
    /// When the timed call began; 0 if there is none. This is one pending call that the instance got after its last
    /// answer. Its wait stands for those of all pending calls, because a list of them would need a lock.
    waiting_since: AtomicU64,
    /// Answers since success rates were last compared: all of them in the lower 32 bits, successes in the upper 32
    /// bits.
    pub(super) interval_counts: AtomicU64,
    /// 0 while the instance gets calls. Otherwise the instance is ejected, and may be probed from this time on.
    pub(super) probe_at: AtomicU64,
    /// When the instance was last ejected.
    pub(super) ejected_at: AtomicU64,
    /// When the pending probe began; 0 if there is none. A probe is the call that decides whether an ejected instance
    /// comes back.
    pub(super) probe_began_at: AtomicU64,
    /// How often the instance was ejected recently. Each ejection makes the next one longer.
    pub(super) recent_ejections: AtomicU32,
    /// Why the instance is ejected: a [`Cause`](super::eject::Cause) as a number.
    pub(super) cause: AtomicU32,
    /// When this process last heard from the instance's member. This is stored some time after the ejection, to compare
    /// later values with it; 0 before it is stored.
    pub(super) member_heard_at: AtomicU64,
    /// When the last call failed.
    pub(super) failed_at: AtomicU64,
    /// When a wait for the instance was last compared with the latency of the others; 0 if never.
    pub(super) wait_compared_at: AtomicU64,
    /// From when on the instance counts as hung, if it still has not answered.
    pub(super) hangs_at: AtomicU64,
    pub(super) failed_keys: FailedKeys,
    /// The keys that have waited since the last success. A slow answer is no failure, so they are kept apart.
    pub(super) waiting_keys: FailedKeys,
    /// When the instance became healthy, for slow start; 0 if it was healthy when the picker first saw the service.
    pub(super) healthy_since: AtomicU64,
    /// The instance's current weight in smooth weighted round robin, an `i64`.
    pub(super) round_robin_weight: AtomicU64,
    pub(super) last_calls: LastCalls,
    pub(super) window: CallWindow,
    /// The code of a [noted](Candidate::note_failure) failure, until that is reported.
    pub(super) noted_failure: AtomicU8,
    /// The hash of the instance's zone.
    pub(super) zone: u64,
    /// The name of the instance's member.
    pub(super) member: Arc<str>,
    /// `None` only in tests.
    pub(super) id: Option<Key>,
}

impl CallStats {
    /// Enough bits for 16 million pending calls to one instance, more than a process has memory for.
    const PENDING_BITS: u32 = 24;

    pub(super) fn of(offered: &ServiceInstance, now: Time) -> Self {
        let (member, id) = (Arc::clone(&offered.member.name), Some(offered.instance.id.clone()));
        let stats = Self { member, id, zone: super::key_hash(zone_of(offered).as_bytes()), ..Self::default() };
        stats.window.advance(0, now);
        stats
    }

    pub(super) fn begin_call(&self) {
        self.calls.fetch_add(1 | 1 << Self::PENDING_BITS, Relaxed);
    }

    /// Counts one more pending call, but does not count the instance as picked once more.
    fn begin_stream(&self) {
        self.calls.fetch_add(1, Relaxed);
    }

    pub(super) fn end_call(&self) {
        self.calls.fetch_sub(1, Relaxed);
    }

    pub(super) fn pending(&self) -> u32 {
        (self.calls.load(Relaxed) & ((1 << Self::PENDING_BITS) - 1)) as u32
    }

    /// Keeps the end of a call that still counts as pending.
    pub(super) fn record_end(&self, started: Time, now: Time, failure: Option<FailureKind>) {
        let calls = self.calls.load(Relaxed);
        // The picked calls less the pending ones. The ring needs only the lowest bits.
        self.last_calls.record((calls >> Self::PENDING_BITS).wrapping_sub(calls), started, now, failure);
    }

    /// How often the instance was picked, ever.
    pub(super) fn picked(&self) -> u64 {
        self.calls.load(Relaxed) >> Self::PENDING_BITS
    }

    pub(super) fn latency(&self) -> f64 {
        f64::from_bits(self.latency.load(Relaxed))
    }

    /// The latency to expect at the time `now`: the estimate, or the wait of the timed call if that is longer. 0 before
    /// the first measurement.
    pub(super) fn latency_at(&self, now: Time, tau: f64) -> f64 {
        let estimate = self.estimate_at(now, tau);
        match self.waiting_since() {
            Some(started) if estimate > 0.0 => estimate.max(now.as_nanos().saturating_sub(started.as_nanos()) as f64),
            _ => estimate,
        }
    }

    /// If nothing was measured for longer than `tau`, the estimate falls, so that an instance that was slow once is
    /// tried again. It does not fall sooner, because then an instance that has just answered would look slower than
    /// idle instances.
    fn estimate_at(&self, now: Time, tau: f64) -> f64 {
        let idle = now.as_nanos().saturating_sub(self.measured_at.load(Relaxed)) as f64;
        let latency = self.latency();
        if idle <= tau { latency } else { latency * decay(idle / tau - 1.0) }
    }

    pub(super) fn measured_at(&self) -> Time {
        Time::from_nanos(self.measured_at.load(Relaxed))
    }

    /// When the timed call began.
    pub(super) fn waiting_since(&self) -> Option<Time> {
        Some(self.waiting_since.load(Relaxed)).filter(|nanos| *nanos != 0).map(Time::from_nanos)
    }

    /// Makes the call that begins `now` the timed call.
    pub(super) fn start_timing(&self, now: Time) {
        self.waiting_since.store(now.as_nanos(), Relaxed);
    }

    /// Stops timing, because a call has ended with an outcome: an instance that answers any call does not hang.
    pub(super) fn stop_timing(&self) {
        self.waiting_since.store(0, Relaxed);
    }

    /// Stops timing if the timed call is the one that began at `started`.
    pub(super) fn stop_timing_of(&self, started: Time) {
        let _ = self.waiting_since.compare_exchange(started.as_nanos(), 0, Relaxed, Relaxed);
    }

    /// Records that a call got no answer from `started` until `now`. The answer would have come later, so the wait can
    /// only raise the estimate.
    pub(super) fn record_wait(&self, started: Time, now: Time) {
        let nanos = now.since(started).as_nanos() as f64;
        if nanos > self.estimate_at(now, LATENCY_DECAY_NANOS) {
            self.measured_at.store(now.as_nanos(), Relaxed);
            self.latency.store(nanos.to_bits(), Relaxed);
        }
    }

    /// The factor by which the instance counts as slower because of its failures in a row; 1 if its last call
    /// succeeded.
    pub(super) fn slowdown(&self, now: Time) -> f64 {
        match self.failures.load(Relaxed) {
            0 => 1.0,
            failures => self.slowdown_after(failures, now),
        }
    }

    /// Each failure makes the instance count as slower by half. Each second without a further failure undoes some of
    /// that. So a single failure, which every instance has now and then, sends calls elsewhere only for a moment.
    #[cold]
    fn slowdown_after(&self, failures: u32, now: Time) -> f64 {
        const PER_FAILURE: f64 = 0.4;
        const PER_SECOND: f64 = 1.0;
        let alone = now.since(Time::from_nanos(self.failed_at.load(Relaxed)));
        let slowed = (f64::from(failures) * PER_FAILURE).min(SLOWDOWN_EXPONENT_MAX);
        (slowed - alone.as_secs_f64() * PER_SECOND).max(0.0).exp()
    }

    /// Records a failure, and returns how many there are in a row.
    pub(super) fn record_failure(&self, now: Time) -> u32 {
        self.failed_at.store(now.as_nanos(), Relaxed);
        self.failures.fetch_add(1, Relaxed).saturating_add(1)
    }

    /// Updates the moving mean with the latency of one answer. If two threads do this at once, one answer may be lost,
    /// which an estimate can bear.
    pub(super) fn record_latency(&self, nanos: f64, now: Time, tau: f64) {
        let before = self.latency();
        let since = now.as_nanos().saturating_sub(self.measured_at.load(Relaxed)) as f64;
        self.measured_at.store(now.as_nanos(), Relaxed);
        let keep = if nanos >= before { 0.0 } else { decay(since * tau.recip()) };
        // At least 1, because 0 means that nothing was measured.
        let after = (before * keep + nanos * (1.0 - keep)).max(1.0);
        self.latency.store(after.to_bits(), Relaxed);
    }

    pub(super) fn is_ejected(&self) -> bool {
        self.probe_at.load(Relaxed) != 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TAU: f64 = 10e9;

    fn at(seconds: f64) -> Time {
        Time::from_nanos((seconds * 1e9) as u64)
    }

    #[test]
    fn a_call_that_ends_stays_counted_and_is_no_longer_pending() {
        let vitals = CallStats::default();
        (0..3).for_each(|_| vitals.begin_call());
        vitals.end_call();
        assert_eq!((vitals.pending(), vitals.picked()), (2, 3));
    }

    #[test]
    fn an_estimate_jumps_to_a_peak_and_comes_down_slowly() {
        let vitals = CallStats::default();
        vitals.record_latency(1e6, at(1.0), TAU);
        assert_eq!(vitals.latency(), 1e6);
        vitals.record_latency(50e6, at(1.1), TAU);
        assert_eq!(vitals.latency(), 50e6);
        vitals.record_latency(1e6, at(1.2), TAU);
        assert!((48e6..50e6).contains(&vitals.latency()));
        for step in 0..1_000 {
            vitals.record_latency(1e6, at(1.3 + f64::from(step) * 0.1), TAU);
        }
        assert!((1e6..1.1e6).contains(&vitals.latency()), "{}", vitals.latency());
    }

    #[test]
    fn an_estimate_falls_only_without_new_answers() {
        let vitals = CallStats::default();
        vitals.record_latency(50e6, at(1.0), TAU);
        assert_eq!(vitals.latency_at(at(10.9), TAU), 50e6);
        assert!(vitals.latency_at(at(31.0), TAU) < 10e6);
    }

    #[test]
    fn each_failure_in_a_row_slows_an_instance_down_and_time_undoes_it() {
        let vitals = CallStats::default();
        assert_eq!(vitals.slowdown(at(1.0)), 1.0);
        let slower: Vec<f64> = (0..3).map(|_| (vitals.record_failure(at(1.0)), vitals.slowdown(at(1.0))).1).collect();
        assert!(1.0 < slower[0] && slower[0] < slower[1] && slower[1] < slower[2], "{slower:?}");
        assert_eq!(vitals.slowdown(at(3.0)), 1.0);
        (0..1_000).for_each(|_| _ = vitals.record_failure(at(4.0)));
        assert_eq!(vitals.slowdown(at(4.0 + SLOWDOWN_EXPONENT_MAX)), 1.0, "it is tried again");
    }

    #[test]
    fn a_restart_is_another_place_with_the_same_hash() {
        let place = |epoch| InstanceRef { owner: NodeId(1), epoch, id: Key::from("web") };
        assert_ne!(place(1).token(), place(2).token());
        assert_eq!(instance_hash("a", "web"), instance_hash("a", "web"));
    }
}
