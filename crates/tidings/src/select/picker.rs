//! The picker chooses an instance of one service for each call, and learns from how the calls end.

mod exclusive;
mod keyed;
mod ranking;

use std::collections::btree_map::Entry;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, MutexGuard, PoisonError, TryLockError};

use arc_swap::{ArcSwap, Guard};

use self::keyed::KeyRouting;
use super::balance::{Balancer, Ewma, SlowStart, Subset};
use super::call::{ANY_CALL, Call};
use super::candidate::{CallStats, Candidate, InstanceRef};
use super::candidate_set::{CandidateSet, ServiceSnapshot};
use super::clock::Clock;
use super::eject::{Admission, Ejection, EjectionStats, Ejector};
use super::error::SettingError;
use super::error::{PickError, no_instance_error};
use super::hash::{SCRAMBLE_STEP, scramble};
use super::pick::{Pick, TimeSource};
use super::pick_counter::{KnownInstance, PickCounter, PickedInstances};
use super::selector::{PublishedSelector, Selector};
use super::tier::{Choice, TRIES_PER_TIER, Tier, TierRule};
use crate::host::random::seed_for;
use tidings_core::time::Time;
use tidings_core::view::{Status, ViewControl, ViewReader};

/// How often a pick chooses a candidate at most, if other threads keep taking the probes of the chosen ones.
const CHOICES_MAX: usize = 4;

/// Chooses an instance for each call: a [`Picker`], or several pickers in a [`Chain`](super::chain::Chain).
pub trait InstancePicker {
    /// Chooses an instance for this call.
    ///
    /// # Errors
    /// See [`PickError`]: there is no instance to call.
    fn pick_for(&self, call: &Call) -> Result<Pick, PickError>;

    /// Returns 64 random bits, for example for the jitter of a wait.
    fn draw(&self) -> u64;

    /// A pick whose error does not count as a miss, because the call may still find an instance.
    #[doc(hidden)]
    fn try_pick(&self, call: &Call) -> Result<Pick, PickError> {
        self.pick_for(call)
    }

    /// Counts a call that has given up for lack of an instance.
    #[doc(hidden)]
    fn count_miss(&self, _error: &PickError) {}
}

impl InstancePicker for Picker {
    fn try_pick(&self, call: &Call) -> Result<Pick, PickError> {
        self.choose(call, self.clock.now(), TimeSource::Picker)
    }

    #[cold]
    fn count_miss(&self, error: &PickError) {
        if matches!(error, PickError::UnknownService { .. } | PickError::NoHealthy(_) | PickError::NoneSelected(_)) {
            let selector = PublishedSelector::of(&self.selector).to_string();
            ViewControl(&self.reader).call_counters().count_miss(&self.name, selector, self.clock.now());
        }
    }

    fn pick_for(&self, call: &Call) -> Result<Pick, PickError> {
        Self::pick_for(self, call)
    }

    fn draw(&self) -> u64 {
        Self::draw(self)
    }
}

/// Chooses an instance of one service for each call. All threads that make calls share one picker in an [`Arc`]. A
/// picker has no `Clone`, because clones would not share what they learn about the instances.
///
/// A pick takes no lock and allocates nothing, with three exceptions:
/// - [`SmoothWeighted`](super::balance::SmoothWeighted) takes a lock at each pick.
/// - The first pick after a change of the service rebuilds the candidates. Until this is done, other threads use the
///   old candidates.
/// - One pick in each [`Ejection::interval`] compares success rates. It takes the lock of the ejections, and so does
///   a pick that finds an instance without an answer for half a second.
///
/// ```
/// # use std::{net::SocketAddr, sync::Arc};
/// # use tidings_core::{effect::Event, membership::*, records::Instance, view::View};
/// use tidings::select::{Outcome, Picker, Selector};
///
/// # let addr = SocketAddr::from(([127, 0, 0, 1], 80));
/// # let member = Member::new(Peer { id: NodeId(1), addr, generation: Generation::first(1), nonce: 1 }, "a");
/// # let mut view = View::new();
/// # view.apply(&Event::MemberUp(Arc::new(member)));
/// # let instance = Instance::new("web", addr)?.with_id("web-1").with_tag("v1");
/// # view.apply(&Event::ServiceUp { owner: NodeId(1), instance: Arc::new(instance) });
/// # view.publish();
/// # view.set_ready();
/// # let reader = view.reader(); // in a program: `registry.reader()`
/// let picker = Picker::new(reader, "web").with_selector(Selector::new().tag("v1"));
/// let pick = picker.pick()?;
/// println!("calling {} at {}", pick.instance().id, pick.address());
/// // After the call has ended:
/// pick.finish(Outcome::Succeeded);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Preferences
///
/// Near zones, a [subset](Self::with_subset), a [session's instance](Call::to), the owner of a [key](Call::by_key), a
/// group [with a fallback](Selector::or_default_group) and a region [with failover](Selector::failover) only prefer
/// instances. Calls go to the next ones while these keep failing. An instance keeps failing if
///
/// - it is [ejected](Ejection),
/// - its recent failures outnumber its successes by [`Ejection::failures`], or
/// - it has answered nothing for 2.5 s, and for ten times its latency. Before its first answer that is 10 s.
///
/// A zone, a subset, a group or a region keeps all its calls while half of its instances work. One call every 1 to 10 s
/// finds out whether they work again. A call that has failed twice among them tries the next ones. If all instances
/// fail, the calls stay where they are preferred. No call ever goes to an instance that the selector rejects.
// The fields that every call reads come first, so that they share one cache line.
#[derive(Debug)]
#[repr(C, align(64))]
pub struct Picker {
    candidate_set: ArcSwap<CandidateSet>,
    clock: Clock,
    random: AtomicU64,
    seed: u64,
    slow_start: Option<SlowStart>,
    reader: ViewReader,
    name: Arc<str>,
    /// That of the first tier.
    ejector: Arc<Ejector>,
    selector: Selector,
    subset: Option<Subset>,
    /// The caller's zone, if calls without a key prefer it.
    own_zone: Option<Arc<str>>,
    keys: KeyRouting,
    pick_counter: Arc<PickCounter>,
}

impl Picker {
    /// A picker for this service, whose instances may still be unknown. By default it uses every healthy instance in
    /// the scope of the reader (see [`ViewReader::scoped`]), the balancer [`Ewma`], ejection with Envoy's defaults, and
    /// no slow start.
    pub fn new(reader: ViewReader, service: &str) -> Self {
        #[cfg(feature = "simulation")]
        crate::simulation::current::check_place_of_client(&reader);
        let balancer = Box::new(Ewma::default());
        let seed = seed_for(service);
        let name = Arc::from(service);
        let clock = Clock::start();
        let pick_counter = PickCounter::new(&name, clock);
        let ejector = Arc::new(Ejector::new(Ejection::default(), reader.clone(), Arc::clone(&name)));
        Self {
            selector: Selector::new().within(reader.scope()),
            reader,
            name,
            subset: None,
            own_zone: None,
            keys: KeyRouting::default(),
            slow_start: None,
            clock,
            seed,
            random: AtomicU64::new(seed),
            candidate_set: ArcSwap::from_pointee(CandidateSet::empty(balancer, &ejector)),
            ejector,
            pick_counter,
        }
    }

    /// Uses only the instances that this selector accepts.
    #[must_use]
    pub fn with_selector(mut self, selector: Selector) -> Self {
        self.selector = selector.within(self.reader.scope());
        let region = self.selector.whole_region().lookup_region().clone();
        self.reader = self.reader.scoped(self.reader.scope().clone().in_region(region));
        self.ejector = Arc::new(self.ejector.for_view(self.reader.clone()));
        self.without_candidates()
    }

    /// Sets the balancer, which chooses among the instances, also for [calls with a key](Call::by_key).
    #[must_use]
    pub fn with_balancer(mut self, balancer: Box<dyn Balancer>) -> Self {
        self.candidate_set = ArcSwap::from_pointee(CandidateSet::empty(balancer, &self.ejector));
        self.keys = KeyRouting::by_balancer();
        self
    }

    /// Sets when failing instances are ejected.
    ///
    /// # Errors
    /// See [`SettingError`]. The picker is consumed, as by every `with_` method.
    pub fn with_ejection(mut self, ejection: Ejection) -> Result<Self, SettingError> {
        ejection.check()?;
        self.ejector = Arc::new(Ejector::new(ejection, self.reader.clone(), Arc::clone(&self.name)));
        Ok(self.without_candidates())
    }

    /// Enables slow start: the share of an instance that becomes healthy grows slowly. Instances that exist at the
    /// first pick get their full share at once.
    #[must_use]
    pub fn with_slow_start(mut self, slow_start: SlowStart) -> Self {
        self.slow_start = Some(slow_start);
        self
    }

    /// Uses only a few of the instances, so that this process needs fewer connections.
    #[must_use]
    pub fn with_subset(mut self, subset: Subset) -> Self {
        self.subset = Some(subset);
        self.without_candidates()
    }

    pub(super) fn with_own_zone(mut self, zone: Arc<str>) -> Self {
        self.own_zone = Some(zone);
        self.without_candidates()
    }

    /// Drops the candidates of earlier picks. They would hide a new setting until the service changes.
    fn without_candidates(mut self) -> Self {
        self.candidate_set.store(Arc::new(self.candidate_set.load().next_empty(&self.ejector)));
        self.keys = self.keys.unused();
        self
    }

    /// A picker with the same settings, which has learned nothing about the instances yet.
    pub(super) fn unused(&self) -> Self {
        // Balancers are promised that one thread at a time makes their successors.
        let _changing = self.pick_counter.instances.lock().unwrap_or_else(PoisonError::into_inner);
        let ejector = Arc::new(self.ejector.for_view(self.reader.clone()));
        Self {
            candidate_set: ArcSwap::from_pointee(self.candidate_set.load().next_empty(&ejector)),
            reader: self.reader.clone(),
            ejector,
            clock: self.clock,
            random: AtomicU64::new(self.draw()),
            seed: self.seed,
            slow_start: self.slow_start,
            name: Arc::clone(&self.name),
            selector: self.selector.clone(),
            subset: self.subset,
            own_zone: self.own_zone.clone(),
            keys: self.keys.unused(),
            pick_counter: PickCounter::new(&self.name, self.clock),
        }
    }

    /// Sets the seed of all random choices. With the same seed, the same calls in the same order get the same
    /// instances. By default each picker has a random seed.
    #[must_use]
    pub fn with_seed(mut self, seed: u64) -> Self {
        self.seed = seed;
        self.random = AtomicU64::new(seed);
        self
    }

    /// The name of the service.
    pub fn service(&self) -> &Arc<str> {
        &self.name
    }

    /// The selector, which decides which instances the picker may use.
    pub fn selector(&self) -> &Selector {
        &self.selector
    }

    /// The clock that measures when picks begin and end.
    #[doc(hidden)]
    pub fn clock(&self) -> Clock {
        self.clock
    }

    /// Chooses an instance for a call without a key.
    ///
    /// # Errors
    /// As for [`pick_at`](Self::pick_at).
    pub fn pick(&self) -> Result<Pick, PickError> {
        self.pick_for(&ANY_CALL)
    }

    /// Chooses an instance for this call.
    ///
    /// # Errors
    /// As for [`pick_at`](Self::pick_at).
    pub fn pick_for(&self, call: &Call) -> Result<Pick, PickError> {
        self.try_pick(call).inspect_err(|error| self.count_miss(error))
    }

    /// Chooses an instance for this call at the time `now`, which must not be earlier than the time of the previous
    /// pick. End the pick with [`Pick::finish_at`] or [`Pick::cancel_at`].
    ///
    /// # Errors
    /// See [`PickError`]: there is no instance to call. The first try of a call never fails because of ejections: if
    /// all instances are ejected, one of them gets the call.
    #[doc(hidden)]
    pub fn pick_at(&self, call: &Call, now: Time) -> Result<Pick, PickError> {
        self.choose(call, now, TimeSource::Caller)
    }

    fn choose(&self, call: &Call, now: Time, source: TimeSource) -> Result<Pick, PickError> {
        match call.key_hash() {
            _ if call.is_exclusive() => self.choose_exclusively(call, now, source),
            None => self.choose_with(call, now, source, &Tier::choose),
            Some(_) => self.choose_by_key(call, now, source),
        }
    }

    fn choose_with(&self, call: &Call, now: Time, source: TimeSource, rule: &impl TierRule) -> Result<Pick, PickError> {
        let set = self.current(now)?;
        if set.is_empty() {
            return Err(self.why_no_instance(&set));
        }
        let slow_start = self.slow_start.as_ref().filter(|_| set.is_slow_start(now));
        let choice = Choice { call, now, source, seed: self.seed, random: self.draw(), slow_start };
        let chosen = choice.in_tier(set.preferred_tier(call, choice.random), rule);
        match chosen {
            Some(candidate) if !candidate.is_failing() && call.tries() < TRIES_PER_TIER => {
                Ok(self.begin(candidate, Admission::Admitted, &choice))
            }
            _ if set.has_newest_regions() => self.choose_after_failures(&set, chosen, &choice, rule),
            _ => self.choose_in_newest_regions(&choice, rule),
        }
    }

    fn begin(&self, candidate: &Arc<Candidate>, admission: Admission, choice: &Choice<'_>) -> Pick {
        candidate.ejector.time_call(&candidate.call_stats, choice.call.key_hash(), choice.now);
        Pick::new(candidate, admission, self.clock, choice)
    }

    #[cold]
    fn choose_in_newest_regions(&self, choice: &Choice<'_>, rule: &impl TierRule) -> Result<Pick, PickError> {
        let set = self.refresh(choice.now, CandidateSet::has_newest_regions)?;
        if set.is_empty() {
            return Err(self.why_no_instance(&set));
        }
        let chosen = choice.in_tier(set.preferred_tier(choice.call, choice.random), rule);
        self.choose_after_failures(&set, chosen, choice, rule)
    }

    /// `chosen` is the choice in the preferred tier. If every candidate is ejected or was tried, the first try of a
    /// call goes to an ejected instance, which is better than no instance. Later tries fail.
    #[cold]
    fn choose_after_failures<'s>(
        &self,
        set: &'s CandidateSet,
        mut chosen: Option<&'s Arc<Candidate>>,
        choice: &Choice<'_>,
        rule: &impl TierRule,
    ) -> Result<Pick, PickError> {
        let call = choice.call;
        let preferred = set.preferred_tier(call, choice.random);
        let tiers = std::iter::once(preferred).chain(set.tiers().filter(|tier| !std::ptr::eq(*tier, preferred)));
        let has_preference = set.has_preference() || call.preferred().or(call.key_hash()).is_some();
        // An ejected instance gets one probe at a time. Another thread may take it between the choice and `admit`. Then
        // this pick chooses again.
        for _ in 0..CHOICES_MAX {
            let found = if has_preference { choice.yielding(chosen, tiers.clone(), rule) } else { chosen };
            let Some(candidate) = found else { break };
            match candidate.ejector.admit(candidate, choice.now) {
                Admission::Rejected => chosen = choice.in_tier(preferred, rule),
                admission => return Ok(self.begin(candidate, admission, choice)),
            }
        }
        match choice.despite_ejections(preferred, rule).filter(|_| call.tries() == 0) {
            Some(candidate) => Ok(self.begin(candidate, Admission::Admitted, choice)),
            None => Err(self.exhausted(call, set.all_candidates().count())),
        }
    }

    fn exhausted(&self, call: &Call, candidates: usize) -> PickError {
        PickError::Exhausted { name: self.name.to_string(), tried: call.tries(), candidates }
    }

    /// The instances that the picker chooses from now, without those that get calls only while these fail.
    ///
    /// # Errors
    /// As for [`pick_at`](Self::pick_at).
    pub fn candidates(&self) -> Result<Vec<Arc<Candidate>>, PickError> {
        let set = self.current(self.clock.now())?;
        if set.is_empty() {
            return Err(self.why_no_instance(&set));
        }
        Ok(set.tiers().filter(|tier| tier.share > 0.0).flat_map(|tier| &tier.candidates).cloned().collect())
    }

    /// Returns 64 random bits. Two threads that draw at the same moment may get the same bits. This is harmless,
    /// because their choices may be equal by chance anyway, and preventing it would cost more.
    pub(super) fn draw(&self) -> u64 {
        let random = self.random.load(Relaxed).wrapping_add(SCRAMBLE_STEP);
        self.random.store(random, Relaxed);
        scramble(random)
    }

    /// Counters of the ejections among the most preferred instances. They leave out calls with a key that ignore the
    /// picker's zones or subset.
    #[doc(hidden)]
    pub fn stats(&self) -> EjectionStats {
        self.ejector.stats()
    }

    fn current(&self, now: Time) -> Result<Guard<Arc<CandidateSet>>, PickError> {
        let set = self.candidate_set.load();
        if set.is_newest() && !self.reader.is_stopped() { Ok(set) } else { self.refresh(now, CandidateSet::is_newest) }
    }

    #[cold]
    fn refresh(&self, now: Time, is_current: fn(&CandidateSet) -> bool) -> Result<Guard<Arc<CandidateSet>>, PickError> {
        if let Some(reason) = self.reader.stop_reason() {
            return Err(PickError::Stopped(reason));
        }
        // This must happen before the known instances are locked. Readers of the pick counts lock the list of choosers
        // first, and then the known instances of each chooser. In the other order, two threads could wait for each
        // other for ever.
        self.pick_counter.set_ejector(&self.ejector);
        if self.pick_counter.set_algorithm(&*self.candidate_set.load().first().balancer) {
            ViewControl(&self.reader).register_chooser(&self.pick_counter);
        }
        let Some(mut book) = self.lock_instances_unless_busy() else { return Ok(self.candidate_set.load()) };
        let set = self.candidate_set.load();
        if is_current(&set) {
            return Ok(set);
        }
        let Some(source) = ServiceSnapshot::of(&self.reader, &self.name, &self.selector) else {
            let gone = std::mem::take(&mut book.known);
            book.keep_counts(gone);
            if set.service().is_some() {
                self.ejector.replace_candidates(&[]);
                self.candidate_set.store(Arc::new(set.next_empty(&self.ejector)));
            }
            return Err(self.reader.lookup(&self.name).map_or_else(Into::into, |_| PickError::NotReady));
        };
        self.update_known(&mut book, &source, set.service().is_none(), now);
        self.candidate_set.store(Arc::new(self.next_set(&set, source, &book.known)));
        Ok(self.candidate_set.load())
    }

    /// Locks the known instances to change them. `None` if another thread is changing them and there are old candidates
    /// that this pick can use.
    fn lock_instances_unless_busy(&self) -> Option<MutexGuard<'_, PickedInstances>> {
        match self.pick_counter.instances.try_lock() {
            Ok(book) => Some(book),
            Err(TryLockError::WouldBlock) if !self.candidate_set.load().is_empty() => None,
            // There are no candidates yet, so this pick must wait. Or a thread panicked and left only a part of the
            // instances, which the next change completes.
            Err(_) => Some(self.pick_counter.instances.lock().unwrap_or_else(PoisonError::into_inner)),
        }
    }

    /// Updates the known instances from a new snapshot: removes those that are gone, and adds new ones. An ejected
    /// instance may be probed at once if its record changed or it became healthy.
    fn update_known(&self, book: &mut PickedInstances, source: &ServiceSnapshot, is_first: bool, now: Time) {
        let mut before = std::mem::take(&mut book.known);
        for offered in source.in_all_regions().flat_map(|service| service.all()) {
            let place = InstanceRef::of(offered);
            let Entry::Vacant(entry) = book.known.entry(place) else { continue };
            let is_healthy = offered.is_healthy();
            let was = before.remove(entry.key());
            let became_healthy = is_healthy && !is_first && !was.as_ref().is_some_and(|was| was.is_healthy);
            let vitals =
                was.as_ref().map_or_else(|| Arc::new(CallStats::of(offered, now)), |was| Arc::clone(&was.call_stats));
            if became_healthy {
                vitals.healthy_since.store(now.as_nanos().max(1), Relaxed);
            }
            if became_healthy || was.is_some_and(|was| was.instance != offered.instance) {
                self.ejector.allow_probe(&vitals, now);
            }
            entry.insert(KnownInstance { call_stats: vitals, instance: Arc::clone(&offered.instance), is_healthy });
        }
        book.keep_counts(before);
    }

    #[cold]
    fn why_no_instance(&self, set: &CandidateSet) -> PickError {
        match set.service() {
            _ if self.reader.status() == Status::Joining || !self.reader.knows_its_region() => PickError::NotReady,
            _ if self.reader.is_alone() => PickError::Alone,
            _ if self.reader.is_isolated() => PickError::Isolated,
            Some(service) => no_instance_error(service, &self.selector),
            None => PickError::UnknownService { name: self.name.to_string() },
        }
    }
}

impl Drop for Picker {
    fn drop(&mut self) {
        ViewControl(&self.reader).retire_chooser(&self.pick_counter);
    }
}
