//! Logs at the level `info` that another member has become unreachable, and that it is back.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::LIFECYCLE_LOG;
use tidings_core::effect::Event;
use tidings_core::membership::MemberState;
use tidings_core::rate_limit::TokenBucket;
use tidings_core::time::Time;

/// The rate limit on these lines, per second. A partition would otherwise fill the log of each member.
const LINES_PER_SECOND: u32 = 1;
/// The burst size of that limit.
const LINES_AT_ONCE: u32 = 20;

/// How many absent members are remembered. The return of a further one is not logged.
const ABSENT_MAX: usize = 4_096;

pub(super) struct AbsenceLog {
    /// By name, because a member may return with a new id.
    absent: BTreeSet<Arc<str>>,
    limit: TokenBucket,
    left_out: u64,
}

impl AbsenceLog {
    pub(super) fn new(now: Time) -> Self {
        Self { absent: BTreeSet::new(), limit: TokenBucket::new(LINES_PER_SECOND, LINES_AT_ONCE, now), left_out: 0 }
    }

    pub(super) fn note(&mut self, now: Time, member: &str, event: &Event) {
        let (Event::MemberUp(other) | Event::MemberChanged(other)) = event else { return };
        let change = match other.state {
            MemberState::Unreachable if self.add_absent(&other.name) => "is unreachable",
            MemberState::Reachable if self.absent.remove(&other.name) => "is back",
            _ => return,
        };
        if !self.limit.take(now) {
            self.left_out += 1;
            return;
        }
        let lines_left_out = Some(std::mem::take(&mut self.left_out)).filter(|count| *count > 0);
        tracing::info!(target: LIFECYCLE_LOG, %member, lines_left_out, "the member {:?} {change}", other.name);
    }

    /// Returns whether that is news.
    fn add_absent(&mut self, name: &Arc<str>) -> bool {
        let is_new = self.absent.insert(Arc::clone(name));
        if self.absent.len() > ABSENT_MAX {
            self.absent.pop_first();
        }
        is_new
    }
}
