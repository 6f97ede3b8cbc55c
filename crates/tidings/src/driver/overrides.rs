//! The weights and maintenance that operators have set for the instances of a program. They outlast its registrations.

use std::collections::BTreeMap;
use std::sync::Arc;

use tidings_core::ledger::OperatorChanges;
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::time::Time;

/// The most overrides that are kept for ids which are not registered now.
const UNUSED_OVERRIDES_MAX: usize = 1_024;

/// What an operator has set for one instance.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct InstanceOverride {
    pub(super) weight: Option<u32>,
    /// The reason of a maintenance, and when it ends by itself.
    pub(super) maintenance: Option<(Arc<str>, Option<Time>)>,
}

impl InstanceOverride {
    pub(super) fn apply(&self, instance: &mut Instance) {
        if let Some(weight) = self.weight {
            instance.weight = weight;
            OperatorChanges::note_weight(instance);
        }
        if let Some((reason, _)) = self.maintenance.as_ref().filter(|_| instance.status != InstanceStatus::Draining) {
            instance.status = InstanceStatus::Maintenance(Arc::clone(reason));
        }
    }

    fn ends_at(&self) -> Option<Time> {
        self.maintenance.as_ref().and_then(|(_, until)| *until)
    }
}

/// The overrides by instance id.
#[derive(Default, Debug)]
pub(super) struct InstanceOverrides {
    by_id: BTreeMap<Key, InstanceOverride>,
    /// When the next maintenance ends. The driver asks for it in each turn.
    next_end: Option<Time>,
}

impl InstanceOverrides {
    pub(super) fn of(&self, key: &Key) -> InstanceOverride {
        self.by_id.get(key).cloned().unwrap_or_default()
    }

    pub(super) fn set(&mut self, key: &Key, set: InstanceOverride) {
        self.by_id.insert(key.clone(), set);
        self.tidy();
    }

    /// Forgets overrides without an instance, if there are too many.
    pub(super) fn limit_unused(&mut self, is_used: impl Fn(&Key) -> bool) {
        let mut unused = 0;
        self.by_id.retain(|key, _| {
            unused += usize::from(!is_used(key));
            is_used(key) || unused <= UNUSED_OVERRIDES_MAX
        });
    }

    pub(super) const fn next_end(&self) -> Option<Time> {
        self.next_end
    }

    /// Ends all maintenance whose time is over. Returns whether there was any.
    pub(super) fn end_due(&mut self, now: Time) -> bool {
        let is_over = |until: Option<Time>| until.is_some_and(|until| until <= now);
        if !is_over(self.next_end) {
            return false;
        }
        self.by_id.values_mut().filter(|set| is_over(set.ends_at())).for_each(|set| set.maintenance = None);
        self.tidy();
        true
    }

    fn tidy(&mut self) {
        self.by_id.retain(|_, set| *set != InstanceOverride::default());
        self.next_end = self.by_id.values().filter_map(InstanceOverride::ends_at).min();
    }
}
