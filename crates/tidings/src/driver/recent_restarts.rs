//! The members whose instances a new start has just erased. The view lists the earlier start of such a member until the
//! record of the new one arrives.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tidings_core::membership::NodeId;
use tidings_core::time::Time;

const RECENT_FOR: Duration = Duration::from_secs(1);

#[derive(Default, Debug)]
pub(crate) struct RecentRestarts(Mutex<VecDeque<(NodeId, Time)>>);

impl RecentRestarts {
    pub(super) fn note(&self, id: NodeId, now: Time) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        while all.pop_front_if(|(_, at)| now.since(*at) >= RECENT_FOR).is_some() {}
        if all.back() != Some(&(id, now)) {
            all.push_back((id, now));
        }
    }

    pub(crate) fn has(&self, id: NodeId, now: Time) -> bool {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().any(|(other, at)| *other == id && now.since(*at) < RECENT_FOR)
    }
}
