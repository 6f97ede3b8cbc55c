//! Divides the reachable members into the groups in which foca runs. foca goes through its whole list at each change,
//! so a group has only some tens of members.
//!
//! The ring is cut into halves, and each half again, as long as both parts keep [`GROUP_MIN`] members. So members with
//! equal views find the same groups, and a group that becomes too small merges with its neighbour.

use std::ops::RangeInclusive;

use crate::membership::roster::{Roster, RosterEntry};
use crate::wire::SwimId;

/// The fewest members of a group, unless the cluster is smaller. If a quarter of all members run freely, a group of
/// this size has none of them with a chance of 1 %.
const GROUP_MIN: usize = 16;

/// The other members in the group of the owner of `roster`.
pub(super) fn others(roster: &Roster) -> Vec<SwimId> {
    let me = roster.position();
    let is_large_enough = |part: &RangeInclusive<u64>| {
        members_in(roster, part.clone()).take(GROUP_MIN).count() + usize::from(part.contains(&me)) >= GROUP_MIN
    };
    let mut part = 0..=u64::MAX;
    while part.start() < part.end() {
        let middle = u64::midpoint(*part.start(), *part.end());
        let lower = *part.start()..=middle;
        let upper = middle + 1..=*part.end();
        if !is_large_enough(&lower) || !is_large_enough(&upper) {
            break;
        }
        part = if me <= middle { lower } else { upper };
    }
    members_in(roster, part).map(|entry| SwimId::first(&entry.peer)).collect()
}

/// A member belongs to no group until its record has arrived.
fn members_in(roster: &Roster, part: RangeInclusive<u64>) -> impl Iterator<Item = &RosterEntry> {
    roster.reachable_in(part).filter(|entry| entry.has_record())
}
