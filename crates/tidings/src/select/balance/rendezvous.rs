//! Balancer: weighted rendezvous hashing, by key.

use std::sync::Arc;

use super::{Balancer, BalancerContext, LoadBound};
use crate::select::candidate::Candidate;
use crate::select::hash::bid;

/// Chooses a candidate by the call's key, with weighted rendezvous hashing. All callers choose the same candidate for a
/// key. If a candidate goes, only its own keys move. If it restarts with the same member name and instance id, it gets
/// the same keys; the default id contains the port. A call without a key gets a random candidate, by weight.
///
/// Each choice reads every candidate, so its time grows with their number.
#[derive(Clone, Copy, Default, Debug)]
pub struct Rendezvous {
    bound: Option<f64>,
}

impl Rendezvous {
    /// Limits each candidate to `times` its fair share of the picker's pending calls. `times` is at least 1, usually
    /// 1.25. While a candidate is at its limit, the calls for its keys go to other candidates.
    pub const fn bounded(times: f64) -> Self {
        Self { bound: Some(times) }
    }
}

impl Balancer for Rendezvous {
    fn for_candidates(&self, _: &[Arc<Candidate>]) -> Box<dyn Balancer> {
        Box::new(*self)
    }

    fn choose(&self, candidates: &[Arc<Candidate>], ask: &BalancerContext<'_>) -> Option<usize> {
        let key = ask.key().unwrap_or_else(|| ask.draw());
        lowest(candidates, ask, key, LoadBound::now(self.bound, candidates))
    }
}

/// The candidate with the lowest bid for the key, among those that may get the call and are below the bound.
pub(super) fn lowest(
    candidates: &[Arc<Candidate>],
    ask: &BalancerContext<'_>,
    key: u64,
    bound: Option<LoadBound>,
) -> Option<usize> {
    let mut best: Option<(usize, f64)> = None;
    for (index, candidate) in candidates.iter().enumerate() {
        let bid = bid(key, candidate.hash(), f64::from(candidate.weight_for_keys()));
        let is_lower = best.is_none_or(|(_, lowest)| bid < lowest);
        if is_lower && ask.allows(candidate) && bound.is_none_or(|bound| bound.has_room(candidate)) {
            best = Some((index, bid));
        }
    }
    best.map(|(index, _)| index)
}
