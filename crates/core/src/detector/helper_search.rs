//! Chooses the members that are asked to probe a suspect.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

use super::help_request::HelpRequest;
use super::probe_rotation::ProbeRotation;
use crate::membership::NodeId;
use crate::membership::roster::Roster;

/// Limit on the helpers that are asked about one suspect.
const HELPERS_MAX: usize = 12;

/// How many further zones provide a helper, in addition to the zone of the suspect and the zone of this member.
const FURTHER_HELPER_ZONES: usize = 3;

/// Limit on the members that are examined to find helpers in certain zones.
const ZONE_SEARCH_MAX: usize = 256;

/// A search for helpers that are asked to probe a suspect.
#[derive(Debug)]
pub(super) struct HelperSearch<'s> {
    pub(super) suspect: NodeId,
    pub(super) roster: &'s Roster,
    /// The members that this one cannot reach. They are not asked.
    pub(super) suspects: &'s ProbeRotation,
    /// The zone of this member, which may be empty. With `None`, zones play no part.
    pub(super) own_zone: Option<&'s str>,
    /// The helpers that were asked already.
    pub(super) asked: &'s BTreeMap<NodeId, HelpRequest>,
}

impl HelperSearch<'_> {
    /// Returns up to `count` further helpers.
    pub(super) fn find(&self, count: usize, rng: &mut Xoshiro256PlusPlus) -> Vec<NodeId> {
        let reachable = self.roster.reachable_len();
        // The first helpers are in different zones. Their reports show whether only the link between two of the zones
        // is cut.
        let mut found = if self.asked.len() <= 1 { self.by_zone(rng) } else { Vec::new() };
        found.retain(|other| !self.asked.contains_key(other));
        found.truncate(count);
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

    /// Chooses helpers: one in the zone of the suspect, one in this member's zone, and one in each of a few further
    /// zones, as far as zones are known. If the link between the first two zones is cut, this member does not reach the
    /// helper in the suspect's zone, and the helper in its own zone does not reach the suspect either. A helper in a
    /// third zone reaches both.
    fn by_zone(&self, rng: &mut Xoshiro256PlusPlus) -> Vec<NodeId> {
        let zone_of = |id: NodeId| {
            self.roster.get(id)?.reported_record().map(|record| &*record.zone).filter(|zone| !zone.is_empty())
        };
        let Some((suspect_zone, own_zone)) = zone_of(self.suspect).zip(self.own_zone) else { return Vec::new() };
        let reachable = self.roster.reachable_len();
        let start = if reachable > 0 { rng.random_range(0..reachable) } else { 0 };
        let mut found: Vec<(&str, NodeId)> = Vec::new();
        for step in 0..reachable.min(ZONE_SEARCH_MAX) {
            let Some(other) = self.roster.nth_reachable((start + step) % reachable) else { break };
            let Some(zone) = zone_of(other) else { continue };
            if self.may_help(other) && found.iter().all(|(known, _)| *known != zone) {
                found.push((zone, other));
            }
        }
        let is_further = |zone: &str| zone != suspect_zone && zone != own_zone;
        found.sort_by_key(|(zone, _)| is_further(zone));
        let both = found.iter().filter(|(zone, _)| !is_further(zone)).count();
        found.truncate(both + FURTHER_HELPER_ZONES);
        found.into_iter().map(|(_, other)| other).collect()
    }

    fn may_help(&self, other: NodeId) -> bool {
        other != self.suspect && !self.suspects.contains(other)
    }
}
