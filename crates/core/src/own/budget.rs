//! The budget in bytes for the instances of a member. Every other member keeps them in its memory.

use crate::records::Instance;
use crate::wire::encode_instance;

/// An instance may grow by this much although the budget is used up, because a rank or a status may get longer. Such
/// changes together may exceed the budget by an eighth.
const GROWTH_ALLOWED_BYTES: u64 = 256;

/// A write would take the instances of a member beyond their budget.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OverBudget {
    /// The size that all instances would have.
    pub bytes: u64,
    /// The budget.
    pub budget: u64,
}

#[derive(Debug)]
pub(super) struct InstanceBudget {
    budget: u64,
    used: u64,
}

impl InstanceBudget {
    pub(super) fn new<'a>(budget: u64, instances: impl Iterator<Item = &'a Instance>) -> Self {
        Self { budget, used: instances.map(|instance| size(Some(instance))).sum() }
    }

    pub(super) fn replace(&mut self, before: Option<&Instance>, after: Option<&Instance>) {
        self.used = self.used + size(after) - size(before);
    }

    /// Returns by how many bytes the write grows the instances. `planned` is that of earlier writes of its request.
    pub(super) fn check(&self, before: Option<&Instance>, after: &Instance, planned: u64) -> Result<u64, OverBudget> {
        let growth = size(Some(after)).saturating_sub(size(before));
        let bytes = self.used + planned + growth;
        let allowed = if bytes <= self.budget.saturating_add(self.budget / 8) { GROWTH_ALLOWED_BYTES } else { 0 };
        let is_small_change = before.is_some() && growth <= allowed;
        if bytes <= self.budget || is_small_change {
            Ok(growth)
        } else {
            Err(OverBudget { bytes, budget: self.budget })
        }
    }
}

/// An instance that is too large for a record is refused for that reason.
fn size(instance: Option<&Instance>) -> u64 {
    instance.and_then(|instance| encode_instance(instance).ok()).map_or(0, |bytes| bytes.len() as u64)
}
