//! Chooses the members that are asked to probe a suspect.

use rand::rngs::Xoshiro256PlusPlus;

use super::help_request::HelpRequest;
use super::probe_rotation::ProbeRotation;
use crate::membership::NodeId;
use crate::membership::roster::Roster;
use crate::sorted_map::SortedMap;

/// Limit on the helpers that are asked about one suspect.
const HELPERS_MAX: usize = 12;

/// A search for helpers that are asked to probe a suspect.
#[derive(Debug)]
pub(super) struct HelperSearch<'s> {
    pub(super) suspect: NodeId,
    pub(super) roster: &'s Roster,
    /// The members that this one cannot reach. They are not asked.
    pub(super) suspects: &'s ProbeRotation,
    /// The helpers that were asked already.
    pub(super) asked: &'s SortedMap<NodeId, HelpRequest>,
}

impl HelperSearch<'_> {
    /// Returns up to `count` further helpers.
    pub(super) fn find(&self, count: usize, rng: &mut Xoshiro256PlusPlus) -> Vec<NodeId> {
        let reachable = self.roster.reachable_len();
        let mut found = Vec::new();
        let room = HELPERS_MAX.saturating_sub(self.asked.len());
        // Each helper is drawn by itself. In fixed strides, all of them can miss one side of a cut again and again.
        for index in rand::seq::index::sample(rng, reachable, reachable.min(4 * HELPERS_MAX)) {
            if found.len() >= count.min(room) {
                break;
            }
            let Some(other) = self.roster.nth_reachable(index) else { break };
            if self.may_help(other) && !self.asked.contains_key(&other) && !found.contains(&other) {
                found.push(other);
            }
        }
        found
    }

    fn may_help(&self, other: NodeId) -> bool {
        other != self.suspect && !self.suspects.contains(other)
    }
}
