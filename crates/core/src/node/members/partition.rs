//! Network partitions: recognises when so many members are unreachable at once that the network is the likely cause,
//! and tells the program. Members whose processes are known to have ended do not count, and a parent counts as one with
//! its workers.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use super::overdue::{LossAge, OverdueMembers};
use crate::detector::DetectorMechanism;
use crate::effect::{Event, Outbox, PARTITION_NAMES_MAX, PARTITION_ZONES_MAX, Partition};
use crate::membership::roster::{Roster, RosterEntry};
use crate::membership::{MemberState, NodeId};
use crate::node::Node;
use crate::records::MemberTags;
use crate::shared_sort::SharedSort as _;
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;

/// Minimum number of members that must become unreachable together before a partition is suspected.
const PARTITION_MEMBERS_MIN: usize = 2;
/// A partition is suspected only if more than one in this many of the present members became unreachable together, or a
/// whole zone did.
const PARTITION_SHARE: usize = 4;

/// Members count as lost together if each becomes unreachable within this time after the previous one. Crashes in a
/// small cluster are mostly further apart.
const LOST_TOGETHER_WITHIN: Duration = Duration::from_secs(5);

/// The default of [`partition_hold`](crate::detector::DetectorSettings::partition_hold).
pub const PARTITION_HOLD: Duration = Duration::from_secs(72 * 3_600);

/// How long two members that became unreachable together are not declared down. Two members may just as well have
/// crashed, so they are held for this time at most.
pub const PAIR_HOLD: Duration = Duration::from_secs(600);

/// The network partition that this member suspects, if it does.
#[derive(Default, Debug)]
pub(super) struct SuspectedPartition {
    since: Option<Time>,
    /// Members that became unreachable together, so that a partition may be the cause.
    lost_together: SortedSet<NodeId>,
    /// Their number, where a parent counts as one with its workers.
    lost_parents: usize,
    overdue: OverdueMembers,
    /// How many members were unreachable when the program was last told about the partition.
    reported_len: usize,
}

/// The member that judges.
#[derive(Clone, Copy)]
struct OwnPlace<'a> {
    zone: &'a str,
    parent: NodeId,
}

impl SuspectedPartition {
    /// Since when a partition is suspected; `None` if none is.
    pub(super) const fn since(&self) -> Option<Time> {
        self.since
    }

    /// How long a member that is unreachable is not declared down, because a partition is the likely cause.
    fn hold(&self, id: NodeId, partition_hold: Duration) -> Duration {
        if !self.lost_together.contains(&id) {
            Duration::ZERO
        } else if self.lost_parents > PARTITION_MEMBERS_MIN {
            partition_hold
        } else {
            PAIR_HOLD.min(partition_hold)
        }
    }

    /// Checks whether a partition is suspected now. If a partition that the program was told about is over, returns the
    /// event that says so.
    fn check(&mut self, now: Time, roster: &Roster, own: OwnPlace<'_>, is_cut_off: bool) -> Option<Event> {
        self.lost_together = find_lost_together(now, roster, own, &self.overdue);
        self.lost_parents = count_parents(roster, own, self.lost_together.iter().copied());
        if is_cut_off || !self.lost_together.is_empty() {
            self.since.get_or_insert(now);
            return None;
        }
        self.since.take()?;
        (std::mem::take(&mut self.reported_len) > 0).then_some(Event::PartitionOver)
    }

    /// Returns what to tell the program about a suspected partition: when the first unreachable members are reported,
    /// and again each time that their number has doubled.
    fn report(&mut self, roster: &Roster, own_zone: &Arc<str>) -> Option<Event> {
        let lost = roster.present_len() - roster.reachable_len();
        // A member that is cut off has told its program so already, and knows no unreachable members to name yet. The
        // first status updates name only a few of the unreachable members, so the partition is reported again when
        // there are more.
        if self.since.is_none() || lost < PARTITION_MEMBERS_MIN.max(self.reported_len.saturating_mul(2)) {
            return None;
        }
        self.reported_len = lost;
        Some(Event::PartitionSuspected(Arc::new(sides(roster, own_zone))))
    }
}

impl Node {
    /// Since when a network partition is suspected, because many members are unreachable; `None` if none is.
    pub fn partition_since(&self) -> Option<Time> {
        self.members.partition.since()
    }

    /// Whether a member may be declared down now. It may not while a partition is the likely cause of its silence, or
    /// while this member is cut off.
    pub(super) fn may_declare_down(&self, now: Time, id: NodeId) -> bool {
        let tuning = &self.config.tuning;
        let hold = self.members.partition.hold(id, tuning.detector.partition_hold) / tuning.forget_faster;
        // A member whose own record has never arrived has no instances to keep, and no operator sees it.
        let is_shown = self.member_record(id).is_some();
        let is_recent = is_shown && self.roster.get(id).is_some_and(|entry| now.since(entry.status.since) < hold);
        let is_held = is_recent && self.uses(DetectorMechanism::PartitionHold);
        !self.has_left && !self.is_cut_off() && !is_held
    }

    /// Ends the isolation of this member if all others are known to be gone.
    pub(in crate::node) fn end_isolation_if_last(&mut self, now: Time) {
        if self.is_cut_off() && self.roster.present().all(RosterEntry::has_ended) {
            self.detector.note_message(now);
        }
    }

    /// Checks whether a network partition is suspected now, and tells the program when that is over.
    pub(in crate::node) fn check_partition(&mut self, now: Time, out: &mut Outbox) {
        let is_cut_off = self.is_cut_off();
        let own = OwnPlace { zone: &self.config.zone, parent: parent_in(self.tags()).unwrap_or(self.config.id) };
        out.events.extend(self.members.partition.check(now, &self.roster, own, is_cut_off));
    }

    /// Checks for a partition, and reports it. If changed states wait to be reported, it is reported with them.
    pub(in crate::node) fn review_partition(&mut self, now: Time, out: &mut Outbox) {
        let is_alone = self.is_cut_off() || self.roster.reachable_len() == 0;
        if self.uses(DetectorMechanism::LateReports) {
            self.members.partition.overdue.note_own_state(now, self.detector.counters.stalls, is_alone);
            self.members.partition.overdue.update(now, &self.roster, self.config.tuning.detector.evict_after);
        }
        self.check_partition(now, out);
        if self.reports.next_states().is_none() {
            self.report_partition(out);
        }
    }

    /// Tells the program that a partition is suspected, if there is anything new to tell.
    pub(in crate::node) fn report_partition(&mut self, out: &mut Outbox) {
        out.events.extend(self.members.partition.report(&self.roster, &self.config.zone));
    }
}

/// Finds the members that became unreachable together, so that a partition may be the cause. Empty if they are too few.
fn find_lost_together(now: Time, roster: &Roster, own: OwnPlace<'_>, overdue: &OverdueMembers) -> SortedSet<NodeId> {
    if !may_be_partition(roster, own.zone) {
        return SortedSet::new();
    }
    let mut zones = SortedMap::<&str, Option<Vec<(LossAge, NodeId)>>>::new();
    let mut lost = Vec::new();
    let mut present = Vec::new();
    for entry in roster.present().filter(|entry| !entry.has_ended()) {
        present.push(entry.peer.id);
        let all = zones.entry(entry.zone()).or_insert_with(|| Some(Vec::new()));
        if entry.state == MemberState::Unreachable {
            let one = (overdue.lost_for(now, entry), entry.peer.id);
            lost.push(one);
            all.iter_mut().for_each(|all| all.push(one));
        } else {
            *all = None;
        }
    }
    zones.remove("");
    // The zone of this member is not lost, because this member is in it.
    zones.remove(own.zone);
    let count = |members: &[NodeId]| count_parents(roster, own, members.iter().copied());
    let of_zones =
        zones.into_values().flatten().map(largest_together).filter(|together| count(together) >= PARTITION_MEMBERS_MIN);
    let mut found: SortedSet<NodeId> = of_zones.flatten().collect();
    let together = largest_together(lost);
    let lost = count(&together);
    if lost >= PARTITION_MEMBERS_MIN && lost * PARTITION_SHARE > count(&present) {
        found.extend(together);
    }
    found
}

/// How many these members are, if a parent counts as one with its workers. This member's own parent and workers are on
/// its side of any partition, and do not count.
fn count_parents(roster: &Roster, own: OwnPlace<'_>, members: impl ExactSizeIterator<Item = NodeId>) -> usize {
    if !roster.has_had_workers() && roster.get(own.parent).is_none() {
        return members.len();
    }
    let parent_of = |id| parent_in(&roster.get(id)?.reported_record()?.tags);
    let parents = members.map(|id| parent_of(id).unwrap_or(id));
    parents.filter(|parent| *parent != own.parent).collect::<SortedSet<_>>().len()
}

fn parent_in(tags: &MemberTags) -> Option<NodeId> {
    u64::from_str_radix(tags.get(MemberTags::WORKER_OF)?, 16).ok().map(NodeId)
}

/// Whether the unreachable members may be a whole zone, or are a large share of all. This spares a large cluster with a
/// few dead members the walk over all others.
fn may_be_partition(roster: &Roster, own_zone: &str) -> bool {
    let lost = roster.present_len() - roster.reachable_len();
    let may_be_large_share = lost * PARTITION_SHARE > roster.reachable_len() || roster.has_had_workers();
    let may_be_zone = || roster.has_had_zones() && is_any_zone_unreachable(roster, own_zone);
    lost >= PARTITION_MEMBERS_MIN && (may_be_large_share || may_be_zone())
}

/// Whether another zone has unreachable members, and none that runs and can be reached.
fn is_any_zone_unreachable(roster: &Roster, own_zone: &str) -> bool {
    let mut zones: SortedSet<_> = roster.unreachable().map(RosterEntry::zone).collect();
    zones.remove("");
    zones.remove(own_zone);
    let mut others = roster.present().filter(|entry| entry.state != MemberState::Unreachable && !entry.has_ended());
    while !zones.is_empty() {
        let Some(entry) = others.next() else { return true };
        zones.remove(entry.zone());
    }
    false
}

/// The members on each side of the partition, as this member sees them.
fn sides(roster: &Roster, own_zone: &Arc<str>) -> Partition {
    let mut partition = Partition { reachable: 1, ..Partition::default() };
    let mut zones = SortedMap::<Arc<str>, (usize, usize)>::new();
    let mut count = |zone: &Arc<str>, is_lost: bool| {
        if !zone.is_empty() {
            let (lost, kept) = zones.entry(Arc::clone(zone)).or_default();
            *(if is_lost { lost } else { kept }) += 1;
        }
    };
    count(own_zone, false);
    for entry in roster.present() {
        let is_lost = entry.state == MemberState::Unreachable;
        let (members, names) = match is_lost {
            true => (&mut partition.unreachable, &mut partition.unreachable_names),
            false => (&mut partition.reachable, &mut partition.reachable_names),
        };
        *members += 1;
        match entry.reported_record() {
            Some(record) => {
                count(&record.zone, is_lost);
                names.push(Arc::clone(&record.name));
            }
            None => names.push(entry.peer.id.to_string().into()),
        }
    }
    for names in [&mut partition.unreachable_names, &mut partition.reachable_names] {
        names.sort_shared();
        names.truncate(PARTITION_NAMES_MAX);
    }
    partition.zones = zones.into_iter().take(PARTITION_ZONES_MAX).collect();
    partition
}

/// The largest group in which each member became unreachable within [`LOST_TOGETHER_WITHIN`] of the previous one. The
/// whole group may take longer: a few members that are cut off notice one after another that they do not reach the
/// others, which takes up to half a minute over long distances.
fn largest_together(mut lost: Vec<(LossAge, NodeId)>) -> Vec<NodeId> {
    lost.sort_shared_by_key(|(age, id)| (Reverse(age.at_most), *id));
    let mut latest_of_group = Duration::MAX;
    let groups = lost.chunk_by(|(before, _), (next, _)| {
        // No loss of an earlier group is later than one of this group.
        latest_of_group = latest_of_group.min(before.at_least);
        latest_of_group.saturating_sub(next.at_most) <= LOST_TOGETHER_WITHIN
    });
    groups.max_by_key(|group| group.len()).unwrap_or_default().iter().map(|(_, id)| *id).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::effect::Input;
    use crate::node::tests::{TestNodes, addr};

    fn lost_between(earliest_s: u64, latest_s: u64) -> LossAge {
        LossAge { at_least: Duration::from_secs(60 - latest_s), at_most: Duration::from_secs(60 - earliest_s) }
    }

    #[test]
    fn a_loss_that_may_be_older_joins_groups_and_splits_none() {
        let lost = [(0, 0), (4, 14), (4, 6), (17, 17), (23, 23)].into_iter().zip(1..);
        let lost = lost.map(|((earliest, latest), id)| (lost_between(earliest, latest), NodeId(id)));
        assert_eq!(largest_together(lost.collect()), [1, 2, 3, 4].map(NodeId));
    }

    #[test]
    fn members_lost_within_seconds_of_each_other_form_a_group() {
        let at = |seconds| lost_between(seconds, seconds);
        let lost = [0, 4, 8, 12, 30, 34, 60].iter().zip(1..).map(|(seconds, id)| (at(*seconds), NodeId(id)));
        let together: Vec<_> = largest_together(lost.collect()).iter().map(|id| id.0).collect();
        assert_eq!(together, [1, 2, 3, 4]);
        assert_eq!(largest_together(Vec::new()), []);
    }

    #[test]
    fn silent_members_are_held_for_the_time_that_is_set() {
        let mut nodes = TestNodes::joined(8);
        (1..=5).for_each(|n| nodes.node_mut(n).config.tuning.detector.partition_hold = Duration::from_secs(100));
        nodes.run(Duration::from_secs(2));
        (6..=8).for_each(|n| nodes.stop(n));
        nodes.run(Duration::from_secs(95));
        assert_eq!(nodes.node(1).digest().live_members, 8);
        nodes.run(Duration::from_secs(25));
        assert_eq!((nodes.node(1).digest().live_members, nodes.node(1).partition_since()), (5, None));
    }

    #[test]
    fn a_parent_and_its_workers_count_as_one_on_either_side() {
        // Member 4 has the workers 5 to 12.
        for (lost, is_suspected) in [(4..=12, false), (2..=3, true)] {
            let mut nodes = TestNodes::joined(12);
            let tags = MemberTags::new([(MemberTags::WORKER_OF, NodeId(4).to_string())]).unwrap();
            (5..=12).for_each(|n| nodes.handle_input(addr(n), Input::SetTags(tags.clone())).unwrap());
            nodes.run(Duration::from_secs(2));
            lost.for_each(|n| nodes.stop(n));
            nodes.run(Duration::from_secs(120));
            assert_eq!(nodes.node(1).partition_since().is_some(), is_suspected);
            assert_eq!(nodes.node(1).digest().live_members, if is_suspected { 12 } else { 3 });
        }
    }

    /// Five of 16 members are lost together. Each of the others in turn gets two of the reports late.
    #[test]
    fn a_member_that_got_reports_late_comes_to_suspect_the_partition_too() {
        let lost = 12..=16;
        for late in 1..=11 {
            let mut nodes = TestNodes::joined(16);
            nodes.run(Duration::from_secs(2));
            lost.clone().for_each(|n| nodes.stop(n));
            nodes.run(Duration::from_secs(12));
            let now = nodes.now();
            let roster = &mut nodes.node_mut(late).roster;
            if roster.successors().next().is_some_and(|(_, state)| state == MemberState::Unreachable) {
                // An observer that suspects no partition declares the member down, and all others follow.
                continue;
            }
            for id in [NodeId(15), NodeId(16)] {
                let entry = roster.get(id).expect("it is listed");
                let mut update = entry.status.as_update(id, entry.peer.generation);
                let peer = roster.remove(id).expect("it is listed").peer;
                roster.insert(peer, MemberState::Reachable, now);
                update.witnesses = 3;
                assert!(roster.apply_update(&update, now));
            }
            nodes.run(Duration::from_secs(2));
            assert_eq!(nodes.node(late).partition_since(), None, "three and two are too few");
            nodes.run(Duration::from_secs(45));
            let last =
                nodes.events_of(late).filter(|e| matches!(e, Event::PartitionOver | Event::PartitionSuspected(_)));
            assert!(matches!(last.last(), Some(Event::PartitionSuspected(_))), "at {late}");
            nodes.run(Duration::from_secs(150));
            assert_eq!(nodes.node(1).digest().live_members, 16, "member {late} declared the other side down");
        }
    }
}
