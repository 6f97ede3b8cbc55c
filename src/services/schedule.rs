//! When the next work on the services registered at this agent is due.

use super::deadlines::DeadlineIndex;
use tidings_core::records::Key;
use tidings_core::time::Time;

/// Work that is due now.
#[derive(Default)]
pub(super) struct DueWork {
    pub(super) publish: Vec<Key>,
    pub(super) deregister: Vec<Key>,
    pub(super) has_changed: bool,
    /// Whether the registered services must be saved in the data directory.
    pub(super) save: bool,
}

/// When to publish again, to save, and to look for due work again.
#[derive(Debug, Default)]
pub(super) struct WorkSchedule {
    /// When the registered services must be saved, unless another change saves them sooner.
    save_at: Option<Time>,
    /// Instances whose last change could not be published, and when to try again.
    retries: DeadlineIndex<Key, Time>,
    /// When the next work is due, as last computed. `None` if nothing is due, or if it must be computed again.
    next: Option<Time>,
}

impl WorkSchedule {
    /// Notes that the next work must be computed again, because something changed.
    pub(super) fn invalidate(&mut self) {
        self.next = None;
    }

    /// Schedules saving of the registered services at `at`, or sooner if that was scheduled before.
    pub(super) fn save_by(&mut self, at: Time) {
        self.save_at = Some(self.save_at.map_or(at, |before| before.min(at)));
        self.invalidate();
    }

    /// Schedules another attempt to publish an instance.
    pub(super) fn retry(&mut self, id: &Key, at: Time) {
        self.retries.set(id, Some(at));
        self.invalidate();
    }

    /// Cancels another attempt to publish an instance.
    pub(super) fn cancel_retry(&mut self, id: &Key) {
        self.retries.set(id, None);
    }

    /// Removes and returns the instances whose publication must be tried again now.
    pub(super) fn take_retries(&mut self, now: Time) -> Vec<Key> {
        let due = self.retries.due(now);
        due.iter().for_each(|id| self.cancel_retry(id));
        due
    }

    /// Whether saving is due. If so, it is no longer scheduled.
    pub(super) fn take_save(&mut self, now: Time) -> bool {
        self.save_at.take_if(|at| *at <= now).is_some()
    }

    /// Whether `at` is before the time of the next known work.
    pub(super) fn is_sooner(&self, at: Time) -> bool {
        self.next.is_none_or(|next| at < next)
    }

    /// Computes when the next work is due; `None` if none is. `others` are the times of work that this schedule does
    /// not contain.
    pub(super) fn find_next(&mut self, others: impl Iterator<Item = Time>) -> Option<Time> {
        self.next = others.chain(self.save_at).chain(self.retries.next()).min();
        self.next
    }
}
