//! How a picker chooses for calls with a key.

use std::sync::{Once, OnceLock};

use super::Picker;
use crate::select::balance::{Balancer, BalancerContext, Rendezvous};
use crate::select::pick::TimeSource;
use crate::select::tier::Tier;
use crate::select::{Call, Pick, PickError};
use tidings_core::time::Time;

/// What a picker keeps for calls with a key.
#[derive(Debug)]
pub(super) struct KeyRouting {
    /// Whether the program has set a balancer. That balancer then assigns the keys, within the near zones and the
    /// subset. Callers of all releases must agree on this assignment.
    is_by_balancer: bool,
    /// A picker for all owners, if this one leaves some out. It has its own ejections, whose limits are parts of the
    /// number of candidates.
    wide: OnceLock<Box<Picker>>,
    warning: Once,
}

impl Default for KeyRouting {
    fn default() -> Self {
        Self { is_by_balancer: false, wide: OnceLock::new(), warning: Once::new() }
    }
}

impl KeyRouting {
    pub(super) fn by_balancer() -> Self {
        Self { is_by_balancer: true, ..Self::default() }
    }

    pub(super) fn unused(&self) -> Self {
        Self { is_by_balancer: self.is_by_balancer, ..Self::default() }
    }
}

impl Picker {
    pub(super) fn choose_by_key(&self, call: &Call, now: Time, source: TimeSource) -> Result<Pick, PickError> {
        let picker = if self.leaves_out_owners() { self.keys.wide.get_or_init(|| self.widened()) } else { self };
        let rule = |tier: &Tier, ask: &BalancerContext<'_>| tier.named(ask).or_else(|| picker.owner(tier, ask));
        picker.choose_with(call, now, source, &rule)
    }

    fn leaves_out_owners(&self) -> bool {
        let is_narrowed = self.selector.prefers_zones() || self.subset.is_some();
        self.own_zone.is_some() || (is_narrowed && !self.keys.is_by_balancer)
    }

    fn widened(&self) -> Box<Self> {
        let mut wide = Box::new(self.unused());
        wide.own_zone = None;
        if !self.keys.is_by_balancer {
            wide.selector = self.selector.clone().near::<&str>([]);
            wide.subset = None;
        }
        wide
    }

    fn owner(&self, tier: &Tier, ask: &BalancerContext<'_>) -> Option<usize> {
        if !self.keys.is_by_balancer {
            return Rendezvous::default().choose(&tier.candidates, ask);
        }
        let index = tier.balancer.choose(&tier.candidates, ask)?;
        if !ask.was_key_read() {
            self.keys.warning.call_once(|| {
                tracing::warn!(
                    target: crate::NODE_LOG,
                    service = &*self.name,
                    "the balancer ignores the key of a call; set no balancer, or Rendezvous or Maglev"
                );
            });
        }
        Some(index)
    }
}
