//! Finds members that run and can be reached, but are in the view of no other member. One that restarts while its seeds
//! are cut off is such a member.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tidings_core::membership::{MemberState, NodeId};
use tidings_core::time::Time;

use super::metrics::RunMetrics;
use crate::world::{HostIndex, World};

/// A usual join or return takes less than this.
const UNLISTED_MIN: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct UnlistedMembers {
    /// For each host, the last one that listed it. It usually still does, which spares the search.
    listed_at: BTreeMap<HostIndex, HostIndex>,
    since: BTreeMap<HostIndex, Time>,
    found: BTreeSet<HostIndex>,
    longest: Option<(Duration, HostIndex)>,
}

impl UnlistedMembers {
    /// Call this about once a second.
    pub(super) fn look(&mut self, world: &World) {
        let before = std::mem::take(&mut self.since);
        for (host, node) in world.running().filter(|(_, node)| node.as_tidings().is_some()) {
            if !self.is_unlisted(world, host, node.peer().id) {
                continue;
            }
            let since = before.get(&host).copied().unwrap_or(world.now());
            self.since.insert(host, since);
            if world.now().since(since) >= UNLISTED_MIN {
                self.found.insert(host);
                self.longest = self.longest.max(Some((world.now().since(since), host)));
            }
        }
    }

    pub(super) fn record(&self, metrics: &mut RunMetrics) {
        metrics.record("members_unlisted", self.found.len() as f64);
        if let Some((longest, host)) = self.longest {
            metrics.record("unlisted_max_s", longest.as_secs_f64());
            metrics.record("unlisted_host", host as f64);
        }
    }

    fn is_unlisted(&mut self, world: &World, host: HostIndex, id: NodeId) -> bool {
        let truth = world.ground_truth();
        let lists = |other: &HostIndex| {
            let known = world.node(*other).and_then(|node| node.as_tidings()?.reachability(id));
            known.is_some_and(|known| matches!(known.state, MemberState::Reachable | MemberState::Suspect))
        };
        match self.listed_at.get(&host).copied().into_iter().chain(truth.others(host)).find(lists) {
            Some(other) => {
                self.listed_at.insert(host, other);
                false
            }
            None => truth.others(host).any(|other| truth.answers(host, other) && truth.runs_normally(other)),
        }
    }
}
