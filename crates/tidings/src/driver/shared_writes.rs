//! The writes of a member, behind its one lock for them. The driver runs them, and an agent adds to them.

use std::any::Any;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::DriverCommand;
use crate::host::clock::MemberClock;
use crate::registry::seam::AgentSeam;
use tidings_core::member_writes::{MemberWrites, ProgramWrites};
use tidings_core::time::Time;

#[derive(Debug)]
pub(crate) struct SharedWrites {
    locked: Mutex<LockedWrites>,
    clock: MemberClock,
}

#[derive(Debug)]
pub(super) struct LockedWrites {
    pub(super) writes: Box<dyn MemberWrites>,
    /// The driver takes a turn by this time.
    wake_at: Option<Time>,
}

impl SharedWrites {
    pub(super) fn new(writes: ProgramWrites, clock: MemberClock) -> Self {
        Self { locked: Mutex::new(LockedWrites { writes: Box::new(writes), wake_at: None }), clock }
    }

    /// Locks the writes, and sets their time.
    pub(super) fn lock(&self) -> MutexGuard<'_, LockedWrites> {
        let mut locked = self.locked.lock().unwrap_or_else(PoisonError::into_inner);
        locked.writes.set_time(self.clock.reading());
        locked
    }
}

impl LockedWrites {
    /// When the driver must run the writes next.
    pub(super) fn plan_wake(&mut self) -> Option<Time> {
        self.wake_at = self.next_wake();
        self.wake_at
    }

    /// Returns whether the driver must be woken, because there is work before its next turn.
    fn bring_wake_forward(&mut self) -> bool {
        let sooner = self.next_wake().filter(|at| self.wake_at.is_none_or(|planned| *at < planned));
        self.wake_at = sooner.or(self.wake_at);
        sooner.is_some()
    }

    /// A time in the past would count as a stall.
    fn next_wake(&mut self) -> Option<Time> {
        let now = self.writes.own().clock().now;
        self.writes.next_wake().map(|at| at.max(now))
    }
}

/// # Writes
impl AgentSeam<'_> {
    /// Lets the member run the writes that `extend` makes of its present ones.
    pub fn extend_writes<W: MemberWrites>(self, extend: impl FnOnce(ProgramWrites) -> W) {
        let shared = self.driver().shared();
        self.use_writes(|writes| {
            let empty = Box::new(ProgramWrites::new(&shared.peer(), shared.reader.clone()));
            *writes = Box::new(extend(std::mem::replace(writes, empty).into_program()));
        });
    }

    /// Uses the member's writes; `None` if they are of another type. The member waits meanwhile, so `work` must be
    /// short, and must not use them again.
    pub fn with_writes<W: MemberWrites, T>(self, work: impl FnOnce(&mut W) -> T) -> Option<T> {
        self.use_writes(|writes| (&mut **writes as &mut dyn Any).downcast_mut().map(work))
    }

    fn use_writes<T>(self, work: impl FnOnce(&mut Box<dyn MemberWrites>) -> T) -> T {
        let mut locked = self.driver().shared().writes.lock();
        let (result, is_sooner) = (work(&mut locked.writes), locked.bring_wake_forward());
        drop(locked);
        if is_sooner {
            // Sending fails only if the member has stopped.
            let _ = self.driver().send(DriverCommand::Turn);
        }
        result
    }
}
