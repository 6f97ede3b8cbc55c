//! Balancer: round robin.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::{Balancer, BalancerContext};
use crate::select::candidate::Candidate;

/// Chooses each candidate in turn, whatever its weight. Each picker begins at another candidate, so that callers that
/// start together do not all call the same instance. The calls of an ejected candidate go to the next one.
#[derive(Clone, Default, Debug)]
pub struct RoundRobin {
    turn: Arc<AtomicU64>,
}

impl Balancer for RoundRobin {
    fn for_candidates(&self, _: &[Arc<Candidate>]) -> Box<dyn Balancer> {
        // With a shared counter, a call that asks two zones would skip a candidate in each.
        Box::new(Self { turn: Arc::new(self.turn.load(Relaxed).into()) })
    }

    fn choose(&self, candidates: &[Arc<Candidate>], ask: &BalancerContext<'_>) -> Option<usize> {
        if candidates.is_empty() {
            return None;
        }
        let turn = self.turn.fetch_add(1, Relaxed).wrapping_add(ask.seed() >> 32);
        ask.next_from(candidates, (turn % candidates.len() as u64) as usize)
    }
}
