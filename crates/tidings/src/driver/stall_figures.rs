//! Copies the stall figures of all members to where handles read them. They are not in the view, because a new figure
//! must wake no watcher. No command fetches them, because the list of members must not wait for a driver that hangs.

use std::sync::Arc;
use std::time::Duration;

use tidings_core::collect::CollectTree as _;
use tidings_core::node::Node;
use tidings_core::time::Time;

use super::SharedDriverState;

/// Minimum time between two copies. Each one visits all members.
const COPY_EVERY: Duration = Duration::from_secs(1);

/// Decides when the figures are copied.
#[derive(Debug)]
pub(super) struct StallFigureCopier {
    next_at: Time,
    /// The fingerprints of records and members at the last copy.
    copied: Option<(u64, u64)>,
}

impl StallFigureCopier {
    pub(super) const fn new(now: Time) -> Self {
        Self { next_at: now, copied: None }
    }

    pub(super) fn copy_if_due(&mut self, now: Time, node: &Node, shared: &SharedDriverState) {
        if now < self.next_at {
            return;
        }
        self.next_at = now + COPY_EVERY;
        let digest = node.digest();
        if self.copied.replace((digest.records, digest.members)) == self.copied {
            return;
        }
        let members = shared.reader.members();
        let figures = members.iter().filter_map(|member| {
            let figure = node.pause_allowance(member.peer.id)?.measured;
            (!figure.is_zero()).then_some((member.peer.id, figure))
        });
        shared.stall_figures.store(Arc::new(figures.collect_tree()));
    }
}
