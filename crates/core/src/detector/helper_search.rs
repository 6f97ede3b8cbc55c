//! Chooses the members that are asked to probe a suspect.

use rand::rngs::Xoshiro256PlusPlus;

use super::help_request::HelpRequest;
use super::probe_rotation::ProbeRotation;
use crate::membership::NodeId;
use crate::membership::roster::{Roster, RosterEntry};
use crate::sorted_map::{SortedMap, SortedSet};

/// Limit on the helpers that are asked about one suspect.
const HELPERS_MAX: usize = 12;

/// From how many zones the helpers of a suspicion come, if there are that many. When two zones have lost each other,
/// only a third one reaches the suspect. A larger number would let members in small or made-up zones fill a quorum.
pub(super) const HELPER_ZONES: usize = 3;

/// A search for helpers that are asked to probe a suspect.
#[derive(Debug)]
pub(super) struct HelperSearch<'s> {
    pub(super) suspect: NodeId,
    pub(super) roster: &'s Roster,
    /// The members that this one cannot reach. They are not asked.
    pub(super) suspects: &'s ProbeRotation,
    /// The helpers that were asked already.
    pub(super) asked: &'s SortedMap<NodeId, HelpRequest>,
    /// Helpers of further zones come first until this many zones have one.
    pub(super) zones_wanted: usize,
}

impl HelperSearch<'_> {
    /// Returns up to `count` further helpers.
    pub(super) fn find(&self, count: usize, rng: &mut Xoshiro256PlusPlus) -> Vec<NodeId> {
        let reachable = self.roster.reachable_len();
        let count = count.min(HELPERS_MAX.saturating_sub(self.asked.len()));
        // Each helper is drawn by itself. In fixed strides, all of them can miss one side of a cut again and again.
        let drawn = rand::seq::index::sample(rng, reachable, reachable.min(4 * HELPERS_MAX));
        if count == 0 {
            return Vec::new();
        }
        let mut zones: SortedSet<&str> = self.asked.keys().map(|other| self.zone_of(*other)).collect();
        let (of_new_zones, others): (Vec<_>, Vec<_>) = drawn
            .into_iter()
            .filter_map(|index| self.roster.nth_reachable(index))
            .filter(|other| self.may_help(*other))
            .partition(|other| zones.len() < self.zones_wanted && zones.insert(self.zone_of(*other)));
        of_new_zones.into_iter().chain(others).take(count).collect()
    }

    fn zone_of(&self, id: NodeId) -> &str {
        self.roster.get(id).map_or("", RosterEntry::zone)
    }

    fn may_help(&self, other: NodeId) -> bool {
        other != self.suspect && !self.suspects.contains(other) && !self.asked.contains_key(&other)
    }
}
