//! Ranks zones by distance: this member's own zone is nearest, the others follow by measured round-trip times.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Zones count as equally far if their round-trip times are at most this many times that of the nearest of them.
/// Without this tolerance, fluctuating measurements would change the order, and clients would reload for nothing.
const SAME_DISTANCE_FACTOR: f64 = 1.25;

/// Zones also count as equally far if their round-trip times differ by less than this.
const SAME_DISTANCE_DIFFERENCE: Duration = Duration::from_millis(1);

/// The ranks of zones by distance from this member.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct ZoneRanks {
    own: Arc<str>,
    /// The ranks of all zones with measurements, from 1. Zones that are equally far have the same rank.
    ranks: BTreeMap<Arc<str>, u16>,
    /// The rank of all zones without measurements.
    last: u16,
}

impl ZoneRanks {
    /// Ranks zones as seen from the zone `own`. `measured` has the round-trip times to the members of each zone, whose
    /// median counts.
    pub(super) fn new(own: Arc<str>, measured: BTreeMap<Arc<str>, Vec<Duration>>) -> Self {
        let median = |(zone, mut times): (Arc<str>, Vec<Duration>)| {
            times.sort_unstable();
            Some((*times.get(times.len() / 2)?, zone))
        };
        let mut zones: Vec<_> = measured.into_iter().filter(|(zone, _)| *zone != own).filter_map(median).collect();
        zones.sort_unstable();
        let (mut rank, mut nearest) = (0, None);
        let mut ranks = BTreeMap::new();
        for (time, zone) in zones {
            let is_about = |first: Duration| {
                time <= first.mul_f64(SAME_DISTANCE_FACTOR) || time - first < SAME_DISTANCE_DIFFERENCE
            };
            if !nearest.is_some_and(is_about) {
                rank += 1;
                nearest = Some(time);
            }
            ranks.insert(zone, rank);
        }
        Self { own, ranks, last: rank + 1 }
    }

    /// The rank of a zone by distance: 0 for this member's own, and higher for farther ones.
    pub(super) fn rank(&self, zone: &str) -> u16 {
        if *zone == *self.own { 0 } else { self.ranks.get(zone).copied().unwrap_or(self.last) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn near(measured: &[(&str, &[u64])]) -> ZoneRanks {
        let times = |all: &[u64]| all.iter().copied().map(Duration::from_millis).collect();
        ZoneRanks::new("own".into(), measured.iter().map(|(zone, all)| (Arc::from(*zone), times(all))).collect())
    }

    #[test]
    fn zones_are_ranked_by_the_median_of_what_was_measured_and_those_unknown_are_last() {
        let near = near(&[("far", &[200, 5, 210]), ("own", &[9]), ("near", &[30]), ("untold", &[])]);
        assert_eq!(["own", "near", "far", "untold", "new"].map(|zone| near.rank(zone)), [0, 1, 2, 3, 3]);
    }

    #[test]
    fn zones_about_equally_far_away_are_one() {
        let near = near(&[("a", &[100]), ("b", &[124]), ("c", &[126]), ("d", &[0]), ("e", &[0])]);
        assert_eq!(["d", "e", "a", "b", "c"].map(|zone| near.rank(zone)), [1, 1, 2, 2, 3]);
    }

    #[test]
    fn while_nothing_was_measured_only_the_own_zone_is_near() {
        assert_eq!(["own", "a", "b"].map(|zone| near(&[]).rank(zone)), [0, 1, 1]);
    }
}
