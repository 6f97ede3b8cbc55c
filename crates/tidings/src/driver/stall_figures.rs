//! Copies the known stall figures to where handles read them. They are not in the view, because a new figure
//! must wake no watcher. No command fetches them, because the list of members must not wait for a driver that hangs.

use std::sync::Arc;
use std::time::Duration;

use tidings_core::node::Node;
use tidings_core::time::Time;

use super::SharedDriverState;

/// Minimum time between two copies.
const COPY_EVERY: Duration = Duration::from_secs(1);

/// Decides when the figures are copied.
#[derive(Debug)]
pub(super) struct StallFigureCopier {
    next_at: Time,
}

impl StallFigureCopier {
    pub(super) const fn new(now: Time) -> Self {
        Self { next_at: now }
    }

    pub(super) fn copy_if_due(&mut self, now: Time, node: &Node, shared: &SharedDriverState) {
        if now < self.next_at {
            return;
        }
        self.next_at = now + COPY_EVERY;
        shared.stall_figures.store(Arc::new(node.stall_figures()));
    }
}
