//! Balancers choose which candidate gets a call.
//!
//! | balancer | cost of a choice | honours weights | for |
//! |---|---|---|---|
//! | [`Ewma`] (the default) | constant | yes | nearly everything: it avoids slow and busy instances |
//! | [`RoundRobin`] | constant | no | equal instances, equal calls |
//! | [`SmoothWeighted`] | n | yes | few instances of unequal size, an even rhythm |
//! | [`Random`], [`WeightedRandom`] | constant | no, yes | many callers, cheap calls |
//! | [`LeastPending`] | n | yes | long calls of very unequal length |
//! | [`Rendezvous`] | n | yes | keys that should stay where they are |
//! | [`Maglev`] | constant | yes | keys, with many instances; a change of the instances costs milliseconds |
//!
//! n is the number of candidates. No choice allocates.
//!
//! Unless the program sets a balancer, [`Rendezvous`] chooses for calls with a key, and [`Ewma`] for all others.

mod alias;
mod ewma;
mod least;
mod maglev;
mod random;
mod rendezvous;
mod round_robin;
mod smooth;
mod subset;
#[cfg(test)]
mod tests;

use std::cell::Cell;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

pub use self::ewma::Ewma;
pub use self::least::LeastPending;
pub use self::maglev::Maglev;
pub use self::random::{Random, WeightedRandom};
pub use self::rendezvous::Rendezvous;
pub use self::round_robin::RoundRobin;
pub use self::smooth::SmoothWeighted;
pub use self::subset::Subset;
use super::SettingError;
use super::call::Call;
use super::candidate::Candidate;
use super::eject::Ejector;
use super::hash::{SCRAMBLE_STEP, scramble};
use tidings_core::time::Time;

/// Chooses one of the candidates for a call.
///
/// A balancer is not told how calls end. It reads what it needs from the candidates. What it computes from all
/// candidates together, such as a table, it computes in [`for_candidates`](Self::for_candidates), not at each call.
///
/// ```
/// use std::sync::Arc;
/// use tidings::select::{Balancer, BalancerContext, Candidate};
///
/// /// Always chooses the first candidate that may get the call.
/// #[derive(Debug)]
/// struct First;
///
/// impl Balancer for First {
///     fn for_candidates(&self, _: &[Arc<Candidate>]) -> Box<dyn Balancer> {
///         Box::new(First)
///     }
///
///     fn choose(&self, candidates: &[Arc<Candidate>], ask: &BalancerContext<'_>) -> Option<usize> {
///         candidates.iter().position(|candidate| ask.allows(candidate))
///     }
/// }
/// ```
pub trait Balancer: fmt::Debug + Send + Sync {
    /// Creates the same kind of balancer for other candidates. This is called whenever the candidates change, by one
    /// thread at a time. The old and the new balancer may share state.
    fn for_candidates(&self, candidates: &[Arc<Candidate>]) -> Box<dyn Balancer>;

    /// The index of the candidate that gets the call; `None` if [`BalancerContext::allows`] rejects all of them.
    /// `candidates` are the same as in the call of [`for_candidates`](Self::for_candidates) that created this balancer.
    fn choose(&self, candidates: &[Arc<Candidate>], ask: &BalancerContext<'_>) -> Option<usize>;
}

/// Slow start: after an instance becomes healthy, its share of the calls grows slowly. [`Rendezvous`] and [`Maglev`]
/// ignore this, because they choose by key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SlowStart {
    /// Time until the instance gets its full share.
    pub window: Duration,
    /// The share at the beginning, in percent of the full share, 1 to 100.
    pub percent_min: u32,
}

impl SlowStart {
    /// When an instance becomes healthy, it gets 10 percent of its full share of the calls. This grows to the full
    /// share within `window`, as in Envoy.
    pub const fn over(window: Duration) -> Self {
        Self { window, percent_min: 10 }
    }

    /// Sets [`percent_min`](Self::percent_min).
    #[must_use]
    pub const fn with_percent_min(self, percent_min: u32) -> Self {
        Self { percent_min, ..self }
    }
}

/// One question to a balancer: which candidate gets this call at this time?
#[derive(Debug)]
pub struct BalancerContext<'a> {
    call: &'a Call,
    now: Time,
    seed: u64,
    random: Cell<u64>,
    was_key_read: Cell<bool>,
    ejector: Option<&'a Ejector>,
    slow_start: Option<&'a SlowStart>,
    avoids_failing: bool,
}

impl<'a> BalancerContext<'a> {
    pub(super) fn new(
        call: &'a Call,
        now: Time,
        (seed, random): (u64, u64),
        ejector: Option<&'a Ejector>,
        slow_start: Option<&'a SlowStart>,
    ) -> Self {
        let (random, was_key_read) = (Cell::new(random), Cell::new(false));
        Self { call, now, seed, random, was_key_read, ejector, slow_start, avoids_failing: false }
    }

    pub(super) const fn avoiding_failing(mut self) -> Self {
        self.avoids_failing = true;
        self
    }

    pub(super) const fn call(&self) -> &Call {
        self.call
    }

    /// The time of the call, by the picker's clock.
    pub fn now(&self) -> Time {
        self.now
    }

    /// The hash of the call's key, if it has one.
    pub fn key(&self) -> Option<u64> {
        self.was_key_read.set(true);
        self.call.key_hash()
    }

    pub(super) fn was_key_read(&self) -> bool {
        self.was_key_read.get()
    }

    /// A number that is the same at each call of one picker, and differs between pickers.
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Returns 64 random bits, which differ at each use. They repeat if the picker has the same seed and gets the same
    /// calls.
    pub fn draw(&self) -> u64 {
        let next = self.random.get().wrapping_add(SCRAMBLE_STEP);
        self.random.set(next);
        scramble(next)
    }

    /// Returns a random number below `n`. `n` must not be 0.
    pub fn below(&self, n: usize) -> usize {
        // The high half of the product is below `n`. It is uniform to one part in 2^64 / n, and needs no division.
        ((u128::from(self.draw()) * n as u128) >> 64) as usize
    }

    /// Whether the candidate may get this call: it is not ejected or avoided, and the call has not tried it.
    #[inline]
    pub fn allows(&self, candidate: &Candidate) -> bool {
        let rules_none_out = self.ejector.is_none() && self.call.tries() == 0 && !self.avoids_failing;
        rules_none_out || self.allows_after_failures(candidate)
    }

    #[cold]
    fn allows_after_failures(&self, candidate: &Candidate) -> bool {
        self.ejector.is_none_or(|ejector| ejector.may(candidate, self.now))
            && !self.call.has_tried(candidate.token())
            && !(self.avoids_failing && candidate.is_failing())
    }

    /// The part of its full share that the candidate gets now, above 0 and up to 1. It is less than 1 only during slow
    /// start.
    pub fn slow_start_share(&self, candidate: &Candidate) -> f64 {
        let Some(&SlowStart { window, percent_min }) = self.slow_start else { return 1.0 };
        let since = candidate.call_stats.healthy_since.load(std::sync::atomic::Ordering::Relaxed);
        if since == 0 {
            return 1.0;
        }
        let warm = self.now.since(Time::from_nanos(since)).as_secs_f64() / window.as_secs_f64();
        warm.clamp(f64::from(percent_min.clamp(1, 100)) / 100.0, 1.0)
    }

    /// Whether a candidate that was drawn accepts the call. During slow start it accepts only some of the calls for
    /// which it is drawn.
    #[inline]
    fn accepts(&self, candidate: &Candidate) -> bool {
        if !self.allows(candidate) {
            return false;
        }
        let warmth = self.slow_start_share(candidate);
        warmth >= 1.0 || (self.draw() >> 11) as f64 / ((1_u64 << 53) as f64) < warmth
    }

    /// Calls `draw` until it returns a candidate that accepts the call. After [`DRAWS_MAX`] draws, searches the
    /// candidates in order, from a random one on.
    fn draw_until_accepted(&self, candidates: &[Arc<Candidate>], draw: impl Fn() -> usize) -> Option<usize> {
        for _ in 0..DRAWS_MAX {
            let index = draw();
            if self.accepts(&candidates[index]) {
                return Some(index);
            }
        }
        self.next_from(candidates, self.below(candidates.len().max(1)))
    }

    /// Searches the candidates in order, from `start` on, and returns the index of the first one that accepts the call.
    /// If none accepts it because of slow start, returns the first one that may get it.
    fn next_from(&self, candidates: &[Arc<Candidate>], start: usize) -> Option<usize> {
        let around = || (start..candidates.len()).chain(0..start.min(candidates.len()));
        let takes = around().find(|&index| self.accepts(&candidates[index]));
        takes.or_else(|| around().find(|&index| self.allows(&candidates[index])))
    }
}

/// Number of draws before a balancer searches the candidates in order. If half of the candidates are ejected, this
/// happens at one of 256 calls.
const DRAWS_MAX: usize = 8;

/// A balancer that is chosen by its name, for configuration files.
///
/// ```
/// use tidings::select::balance::BalancerName;
///
/// let balancer = "maglev".parse::<BalancerName>()?.balancer();
/// assert!("fastest".parse::<BalancerName>().unwrap_err().to_string().contains("least_pending"));
/// # let _ = balancer;
/// # Ok::<(), tidings::select::SettingError>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BalancerName(&'static str);

pub(super) const NAMES: [&str; 8] =
    ["ewma", "round_robin", "smooth_weighted", "random", "weighted_random", "least_pending", "rendezvous", "maglev"];

impl FromStr for BalancerName {
    type Err = SettingError;

    fn from_str(name: &str) -> Result<Self, SettingError> {
        let known = NAMES.iter().find(|known| **known == name);
        known.map(|known| Self(known)).ok_or_else(|| SettingError::Balancer { name: name.chars().take(64).collect() })
    }
}

impl BalancerName {
    /// The names of all balancers.
    pub fn all() -> impl Iterator<Item = Self> {
        NAMES.iter().map(|name| Self(name))
    }

    /// The name of the balancer.
    pub const fn as_str(self) -> &'static str {
        self.0
    }

    /// Creates the balancer, with its default settings.
    pub fn balancer(self) -> Box<dyn Balancer> {
        match self.0 {
            "round_robin" => Box::new(RoundRobin::default()),
            "smooth_weighted" => Box::new(SmoothWeighted::default()),
            "random" => Box::new(Random),
            "weighted_random" => Box::new(WeightedRandom::default()),
            "least_pending" => Box::new(LeastPending),
            "rendezvous" => Box::new(Rendezvous::default()),
            "maglev" => Box::new(Maglev::default()),
            _ => Box::new(Ewma::default()),
        }
    }
}

/// Limits the pending calls of each candidate to a multiple of its fair share, this call included ("Consistent hashing
/// with bounded loads", Mirrokni, Thorup and Zadimoghaddam, 2016).
#[derive(Clone, Copy)]
struct LoadBound {
    per_weight: f64,
}

impl LoadBound {
    /// The limit for the calls that are pending now, where `bound` is the multiple of the fair share. `None` if `bound`
    /// is `None`. This reads every candidate.
    fn now(bound: Option<f64>, candidates: &[Arc<Candidate>]) -> Option<Self> {
        let bound = bound?;
        let mut pending = 1.0;
        let mut weight = 0.0;
        for candidate in candidates {
            pending += f64::from(candidate.pending());
            weight += f64::from(candidate.weight());
        }
        Some(Self { per_weight: bound.max(1.0) * pending / weight })
    }

    fn has_room(self, candidate: &Candidate) -> bool {
        f64::from(candidate.pending()) < (self.per_weight * f64::from(candidate.weight())).ceil()
    }
}
