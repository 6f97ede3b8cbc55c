//! Balancer: the better of two candidates, by latency and pending calls ("power of two choices").

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use super::alias::AliasTable;
use super::{Balancer, BalancerContext};
use crate::select::candidate::{Candidate, LATENCY_DECAY_NANOS};
use crate::select::hang::MUCH_FASTER;

/// Draws two candidates by weight, and chooses the one that should answer sooner. The estimate is the candidate's
/// recent latency times its pending calls (after Finagle's peak EWMA). This is the default balancer.
///
/// If the two estimates differ by less than a quarter, the candidate that was drawn first gets the call, so that calls
/// follow the weights. A pending call counts half as much at a candidate with twice the weight. The time that a pending
/// or cancelled call has waited counts as latency, so a candidate that hangs loses its calls.
///
/// A candidate whose latency is still unknown is taken to be as fast as the other one, and gets a single call
/// at a time until it answers. Each failure in a row makes a candidate count as slower for some seconds. If both
/// candidates keep failing, their latencies count only if one is ten times the other, as when it hangs.
#[derive(Clone, Default, Debug)]
pub struct Ewma {
    alias: AliasTable,
}

/// The second candidate must be this many times faster to get the call. Smaller differences between equal instances are
/// chance.
const MARGIN: f64 = 1.25;

/// Latency, in nanoseconds, that counts for an instance that never answered and has a pending call. It is higher than
/// any real latency.
const UNKNOWN: f64 = 1e15;

/// A candidate keeps failing after this many failures in a row, which by default would eject it.
const KEEPS_FAILING_AFTER: u32 = 5;

impl Balancer for Ewma {
    fn for_candidates(&self, candidates: &[Arc<Candidate>]) -> Box<dyn Balancer> {
        Box::new(Self { alias: AliasTable::of(candidates) })
    }

    fn choose(&self, candidates: &[Arc<Candidate>], ask: &BalancerContext<'_>) -> Option<usize> {
        match candidates.len() {
            0 => None,
            1 => ask.allows(&candidates[0]).then_some(0),
            n => {
                let draw = || self.alias.draw(ask.draw(), n);
                let first = ask.draw_until_accepted(candidates, draw)?;
                match self.other(candidates, ask, first) {
                    Some(second) if is_sooner(ask, &candidates[second], &candidates[first]) => Some(second),
                    _ => Some(first),
                }
            }
        }
    }
}

impl Ewma {
    /// Finds a second candidate that may get the call, to compare with `first`. Usually it is drawn by weight.
    fn other(&self, candidates: &[Arc<Candidate>], ask: &BalancerContext<'_>, first: usize) -> Option<usize> {
        const DRAWS: usize = 3;
        let n = candidates.len();
        for _ in 0..DRAWS {
            let second = self.alias.draw(ask.draw(), n);
            if second != first && ask.accepts(&candidates[second]) {
                return Some(second);
            }
        }
        // The draws can fail if one candidate has nearly all the weight, or if others are ejected. Then any other
        // candidate that may get the call is used.
        let start = ask.below(n);
        (start..n).chain(0..start).find(|&index| index != first && ask.accepts(&candidates[index]))
    }
}

/// Whether the second candidate is expected to answer sooner than the first, by at least [`MARGIN`].
fn is_sooner(ask: &BalancerContext<'_>, second: &Candidate, first: &Candidate) -> bool {
    let latency = |candidate: &Candidate| candidate.call_stats.latency_at(ask.now(), LATENCY_DECAY_NANOS);
    let (mut of_second, mut of_first) = (latency(second), latency(first));
    // Quick failures do not update a latency, so a difference from before them would decide for as long as they last.
    if keeps_failing(second) && keeps_failing(first) && !shows_hang(of_second, of_first) {
        (of_second, of_first) = (1.0, 1.0);
    }
    cost(ask, second, of_second, of_first) * MARGIN < cost(ask, first, of_first, of_second)
}

fn keeps_failing(candidate: &Candidate) -> bool {
    candidate.call_stats.failures.load(Relaxed) >= KEEPS_FAILING_AFTER
}

/// Whether one of two latencies is so much higher that its candidate may hang.
fn shows_hang(one: f64, other: f64) -> bool {
    one.max(other) >= one.min(other) * MUCH_FASTER
}

/// The expected time of a call at this candidate, in nanoseconds. `latency` is 0 if it is unknown. `other` is the
/// latency of the candidate to compare with.
fn cost(ask: &BalancerContext<'_>, candidate: &Candidate, latency: f64, other: f64) -> f64 {
    let pending = f64::from(candidate.pending()) * candidate.load_per_call;
    let latency = match latency {
        0.0 if pending > 0.0 => UNKNOWN,
        0.0 => other.max(1.0),
        latency => latency,
    };
    latency * (1.0 + pending) * candidate.call_stats.slowdown(ask.now())
}
