//! Keeps hold-downs of flapping checks, and stalls, from emptying a service. They take an instance out only while it
//! has a *substitute*: another instance that can take its calls.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::AgentWrites;
use crate::check_state::CheckState;
use tidings_core::own::CHANGES_PER_TURN;
use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;

/// A service is without an instance for at most this long after it has lost the last substitute.
const SCAN_EVERY: Duration = Duration::from_millis(100);

/// The checks that are held or have found a stall, and when to look for their substitutes next.
#[derive(Debug, Default)]
pub(super) struct SubstituteWatch {
    checks: BTreeSet<Arc<str>>,
    /// Those that the present scan has not reached. Each may read a whole service, so a turn takes only a few.
    due: BTreeSet<Arc<str>>,
    next_scan_at: Time,
}

impl SubstituteWatch {
    pub(super) fn next_due(&self) -> Option<Time> {
        if self.due.is_empty() { (!self.checks.is_empty()).then_some(self.next_scan_at) } else { Some(Time::ZERO) }
    }
}

impl AgentWrites {
    /// Looks for substitutes from now on, if the last result of a check makes that necessary.
    pub(super) fn watch_substitute(&mut self, id: &str) {
        if let Some(check) = self.table.check(id).filter(|check| check.needs_substitute()) {
            self.substitutes.checks.insert(Arc::clone(&check.check.id));
        }
    }

    /// Changes the levels of the checks for which a substitute has come or gone.
    pub(super) fn follow_substitutes(&mut self) {
        if self.substitutes.next_due().is_none_or(|at| self.now() < at) {
            return;
        }
        if self.substitutes.due.is_empty() {
            self.substitutes.due = std::mem::take(&mut self.substitutes.checks);
        }
        self.substitutes.next_scan_at = self.now() + SCAN_EVERY;
        let now = self.check_time();
        let unix_ms = self.unix_ms();
        for _ in 0..CHANGES_PER_TURN {
            let Some(id) = self.substitutes.due.pop_first() else { break };
            let is_stalled = self.table.check(&id).and_then(CheckState::mark) == Some(Instance::STALLED);
            let can_spare_all = match self.owner_of_check(&id) {
                Some(Some(instance)) => self.has_substitute(instance, is_stalled),
                Some(None) => self.ids().all(|instance| self.has_substitute(instance, is_stalled)),
                None => continue,
            };
            let follow = |check: &mut CheckState| {
                let mark = check.mark();
                (check.follow_substitute(can_spare_all, now, unix_ms), mark != check.mark())
            };
            match self.table.update_check(&id, follow) {
                Some((true, _)) => self.note_new_level(&id),
                Some((false, true)) => self.update_health(self.owner_of_check(&id).flatten().cloned().as_ref()),
                _ => {}
            }
            self.watch_substitute(&id);
        }
    }

    fn has_substitute(&self, id: &Key, is_stalled: bool) -> bool {
        let is_other = |owner, other: &Key| owner != self.own.me() || other != id;
        self.own.get(id).is_none_or(|own| self.own.view().has_substitute(own.stated(), is_stalled, is_other))
    }
}
