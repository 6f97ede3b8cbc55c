//! Keeps holds and stalls from emptying a service. The owner decides, so the result is the same at every interface.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::LocalServicesState;
use crate::services::check_state::CheckState;
use crate::services::registered_instance::RegisteredInstance;
use crate::services::schedule::DueWork;
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;
use tidings_core::wire::encode_instance;

/// A service is without an instance for at most this long after it has lost the last substitute.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The checks that are held or have found a stall, and when to look for their substitutes next.
#[derive(Debug, Default)]
pub(super) struct SubstituteWatch {
    checks: BTreeSet<Arc<str>>,
    next_look_at: Time,
}

impl SubstituteWatch {
    pub(super) fn next_due(&self) -> Option<Time> {
        (!self.checks.is_empty()).then_some(self.next_look_at)
    }
}

impl LocalServicesState {
    /// Returns whether the check has begun to need a substitute with its last result.
    pub(super) fn watch_substitute(&mut self, id: &str) -> bool {
        let check = self.table.check(id).filter(|check| check.needs_substitute());
        check.is_some_and(|check| self.substitutes.checks.insert(Arc::clone(&check.check.id)))
    }

    /// Adds to `due` the instances whose status changes because a substitute has come or gone.
    pub(in crate::services) fn follow_substitutes(
        &mut self,
        has_substitute: impl Fn(&Instance, bool) -> bool,
        now: Time,
        unix_ms: u64,
        due: &mut DueWork,
    ) {
        if self.substitutes.next_due().is_none_or(|at| now < at) {
            return;
        }
        self.substitutes.next_look_at = now + LOOK_EVERY;
        for id in std::mem::take(&mut self.substitutes.checks) {
            let Some(of) = self.table.owners().get(&id).cloned() else { continue };
            let affected = self.affected_instances(of.as_ref());
            let is_stalled = self.table.check(&id).and_then(CheckState::mark) == Some(Instance::STALLED);
            let can_be_spared =
                |id: &Key| self.registered(id).is_none_or(|entry| has_substitute(&entry.stated, is_stalled));
            let can_spare_all = affected.iter().all(can_be_spared);
            if self.table.update_check(&id, |check| check.follow_substitute(can_spare_all, now, unix_ms)) == Some(true)
            {
                self.stats.level_changes += 1;
                self.note_new_level(&id, of.as_ref(), now);
                affected.iter().for_each(|id| self.table.note_started(id));
                due.has_changed = true;
                due.publish.extend(affected);
            }
            self.watch_substitute(&id);
        }
    }

    /// Adds the marks of its checks to an instance, if its record has room for them.
    pub(super) fn marked(&self, entry: &RegisteredInstance, mut instance: Instance) -> Instance {
        // A client may have read the instance, and registered it again with the mark.
        if !entry.checks.is_empty() {
            instance.meta.remove(Instance::FLAPPING);
            instance.meta.remove(Instance::STALLED);
        }
        for key in entry.checks.values().chain(self.table.member_checks().values()).filter_map(CheckState::mark) {
            let marked = instance.clone().with_meta(key, "true");
            if marked.check().is_ok() && encode_instance(&marked).is_ok() {
                instance = marked;
            }
        }
        instance
    }
}
