//! Tiers: the candidates in the order of preference, and the rule by which a call leaves a tier whose instances fail.

use std::sync::Arc;

use super::balance::{Balancer, BalancerContext, SlowStart};
use super::call::Call;
use super::candidate::Candidate;
use super::eject::Ejector;
use super::pick::TimeSource;
use tidings_core::time::Time;

/// A call that has failed this often in one tier tries the next. By default that is its last attempt.
pub(super) const TRIES_PER_TIER: usize = 2;

/// Candidates that are equally preferred, such as those of one zone. The limits of ejection apply to each tier.
#[derive(Debug)]
pub(super) struct Tier {
    pub(super) candidates: Vec<Arc<Candidate>>,
    pub(super) balancer: Box<dyn Balancer>,
    pub(super) ejector: Arc<Ejector>,
    /// The part of the calls that begins here, 0 to 1. A tier with 0 gets only the calls that others yield.
    pub(super) share: f64,
}

/// Chooses within a tier, and returns an index into its candidates.
pub(super) trait TierRule: Fn(&Tier, &BalancerContext<'_>) -> Option<usize> {}

impl<F: Fn(&Tier, &BalancerContext<'_>) -> Option<usize>> TierRule for F {}

/// One choice of an instance for a call.
#[derive(Clone, Copy, Debug)]
pub(super) struct Choice<'a> {
    pub(super) call: &'a Call,
    pub(super) now: Time,
    pub(super) source: TimeSource,
    pub(super) seed: u64,
    pub(super) random: u64,
    pub(super) slow_start: Option<&'a SlowStart>,
}

impl Tier {
    /// The candidate that the call names, or else the balancer's choice.
    pub(super) fn choose(&self, ask: &BalancerContext<'_>) -> Option<usize> {
        self.named(ask).or_else(|| self.balancer.choose(&self.candidates, ask))
    }

    /// The candidate that the call names with [`Call::to`], if it may get the call.
    pub(super) fn named(&self, ask: &BalancerContext<'_>) -> Option<usize> {
        let token = ask.call().preferred()?;
        self.candidates.iter().position(|candidate| candidate.token() == token && ask.allows(candidate))
    }

    fn count(&self, is_such: impl Fn(&Candidate) -> bool) -> usize {
        self.candidates.iter().filter(|candidate| is_such(candidate)).count()
    }

    fn working(&self) -> usize {
        self.count(|candidate| !candidate.is_failing())
    }
}

impl<'a> Choice<'a> {
    // As a call, this copies the choice through memory, which makes a pick a tenth slower.
    #[inline(always)]
    pub(super) fn in_tier<'t>(&self, tier: &'t Tier, rule: &impl TierRule) -> Option<&'t Arc<Candidate>> {
        tier.ejector.sweep_if_due(self.now);
        let heeded = tier.ejector.must_avoid_ejected().then_some(&*tier.ejector);
        rule(tier, &self.ask(heeded)).map(|index| &tier.candidates[index])
    }

    pub(super) fn despite_ejections<'t>(&self, tier: &'t Tier, rule: &impl TierRule) -> Option<&'t Arc<Candidate>> {
        rule(tier, &self.ask(None)).map(|index| &tier.candidates[index])
    }

    /// Chooses again after `preferred`, the choice in the first of `tiers`, has turned out to fail, or there was none.
    ///
    /// A tier keeps the call while half of it works. If all instances fail, the cause is most likely not theirs, and
    /// the call stays where it is preferred.
    #[cold]
    pub(super) fn yielding<'t>(
        &self,
        preferred: Option<&'t Arc<Candidate>>,
        tiers: impl Iterator<Item = &'t Tier> + Clone,
        rule: &impl TierRule,
    ) -> Option<&'t Arc<Candidate>> {
        let mut first_choice = preferred;
        for (index, tier) in tiers.clone().enumerate() {
            let Some(chosen) = (if index == 0 { preferred } else { self.in_tier(tier, rule) }) else { continue };
            first_choice.get_or_insert(chosen);
            if tier.count(|candidate| self.call.has_tried(candidate.token())) >= TRIES_PER_TIER {
                continue;
            }
            if !chosen.is_failing() || (self.call.tries() == 0 && tier.ejector.take_probe_turn(self.now)) {
                return Some(chosen);
            }
            if tier.working() * 2 >= tier.candidates.len()
                && let Some(working) = self.working_in(tier, rule)
            {
                return Some(working);
            }
        }
        tiers.filter(|tier| tier.working() > 0).find_map(|tier| self.working_in(tier, rule)).or(first_choice)
    }

    fn working_in<'t>(&self, tier: &'t Tier, rule: &impl TierRule) -> Option<&'t Arc<Candidate>> {
        rule(tier, &self.ask(None).avoiding_failing()).map(|index| &tier.candidates[index])
    }

    fn ask<'e>(&self, ejector: Option<&'e Ejector>) -> BalancerContext<'e>
    where
        'a: 'e,
    {
        BalancerContext::new(self.call, self.now, (self.seed, self.random), ejector, self.slow_start)
    }
}
