//! Whether the member of a view is joining, ready or stopped, and whether it reaches other members.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};

use arc_swap::ArcSwapOption;

use crate::effect::Fatal;

/// Why a member stopped. Its view is no longer updated, and lookups in it fail.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StopReason {
    /// The member left the cluster and sent a leave message.
    #[error("the member left the cluster")]
    Left,
    /// The last handle was dropped without leaving, so no leave message was sent.
    #[error("the last handle was dropped without leaving")]
    Dropped,
    /// The node could not continue.
    #[error("{0}")]
    Fatal(Fatal),
    /// The member's socket failed.
    #[error("the socket failed: {0}")]
    Socket(Arc<str>),
    /// A bug: the member's thread panicked.
    #[error("bug: the member's thread panicked: {0}")]
    Panicked(Arc<str>),
    /// A bug: a task that the member needs panicked.
    #[error("bug: the task that {does} panicked: {error}")]
    TaskPanicked {
        /// What the task does.
        does: &'static str,
        /// The message of the panic.
        error: Arc<str>,
    },
}

crate::debug_as_message!(StopReason);

/// Whether a member is joining, ready or stopped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Status {
    /// None of the member's join targets has answered yet.
    Joining,
    /// The member has joined, and its view is complete as far as it knows.
    Ready,
    /// The member has stopped, and its view is no longer updated.
    Stopped(StopReason),
}

pub(super) const JOINING: u8 = 0;
const READY: u8 = 1;
pub(super) const STOPPED: u8 = 2;

/// The status of a member. The writer of the view changes it, and readers load it without a lock.
#[derive(Default, Debug)]
pub(super) struct StatusCell {
    phase: AtomicU8,
    is_alone: AtomicBool,
    lacks_records: AtomicBool,
    is_isolated: AtomicBool,
    stopped: ArcSwapOption<StopReason>,
}

impl StatusCell {
    /// [`JOINING`], `READY` or [`STOPPED`].
    #[inline]
    pub(super) fn phase(&self) -> u8 {
        self.phase.load(Ordering::Acquire)
    }

    pub(super) fn status(&self) -> Status {
        match self.phase() {
            READY => Status::Ready,
            STOPPED => self.stop_reason().map_or(Status::Joining, Status::Stopped),
            _ => Status::Joining,
        }
    }

    pub(super) fn stop_reason(&self) -> Option<StopReason> {
        self.stopped.load().as_deref().cloned()
    }

    pub(super) fn is_alone(&self) -> bool {
        self.is_alone.load(Ordering::Acquire)
    }

    pub(super) fn is_isolated(&self) -> bool {
        self.is_isolated.load(Ordering::Acquire)
    }

    pub(super) fn set_ready(&self) {
        // The exchange fails if the member is ready already or has stopped. It then stays in that state.
        let _ = self.phase.compare_exchange(JOINING, READY, Ordering::AcqRel, Ordering::Acquire);
    }

    pub(super) fn lacks_records(&self) -> bool {
        self.lacks_records.load(Ordering::Acquire)
    }

    pub(super) fn set_lacks_records(&self, lacks_records: bool) {
        self.lacks_records.store(lacks_records, Ordering::Release);
    }

    pub(super) fn set_alone(&self, is_alone: bool) {
        self.is_alone.store(is_alone, Ordering::Release);
    }

    /// Sets whether the member reaches no other. Returns whether that changed.
    pub(super) fn set_isolated(&self, is_isolated: bool) -> bool {
        self.is_isolated.swap(is_isolated, Ordering::AcqRel) != is_isolated
    }

    /// Marks the member as stopped. Only the first reason is kept.
    pub(super) fn stop(&self, reason: StopReason) {
        if self.stopped.load().is_none() {
            self.stopped.store(Some(Arc::new(reason)));
        }
        self.phase.store(STOPPED, Ordering::Release);
    }
}
