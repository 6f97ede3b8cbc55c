//! The stall figures that a member knows: its own, and those of its near successors on the ring. They travel backwards
//! along the ring in heartbeats and in answers to probes, so they cost no datagram.

use std::time::Duration;

use super::stalls::{OwnStalls, STALL_FIGURE_MAX, STALL_PERIOD, from_steps, to_steps};
use crate::membership::NodeId;
use crate::membership::roster::{Roster, RosterEntry};
use crate::shared_sort::SharedSort as _;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::StallFigureList;

/// Of how many reachable successors a member knows the figures. It probes the later ones if the first are silent.
const NEAR_SUCCESSORS: usize = 32;

/// A figure is usual if this many of the near members reach it. The order of the ring is random, so they stand for a
/// tenth of a large cluster.
const USUAL_MEMBERS: usize = 3;

/// A list cannot take a figure back, because its sender may be new and not know it yet. So a figure expires if no list
/// has repeated it for this time, and for [`KEPT_PROBE_INTERVALS`].
const KEPT: Duration = Duration::from_secs(60);
const KEPT_PROBE_INTERVALS: u32 = 20;

/// The stall figures of this member and of others. Those that are zero are not stored.
#[derive(Debug)]
pub(crate) struct StallFigures {
    pub(crate) own: OwnStalls,
    /// The figures from lists, and when each arrived last.
    listed: SortedMap<NodeId, (Duration, Time)>,
    in_last_heartbeat: Option<StallFigureList>,
    /// What that list was made from. `None` once the figure of another member has changed.
    last_basis: Option<ListBasis>,
    /// The time that a simulator has let pass for the figures alone.
    skipped: Duration,
}

/// What a list depends on, beside the figures of other members.
#[derive(Clone, Copy, PartialEq, Debug)]
struct ListBasis {
    to: NodeId,
    roster_revision: u64,
    own_figure: Duration,
}

impl StallFigures {
    pub(super) fn new(now: Time) -> Self {
        Self {
            own: OwnStalls::new(now),
            listed: SortedMap::new(),
            in_last_heartbeat: None,
            last_basis: None,
            skipped: Duration::ZERO,
        }
    }

    /// The figure of another member; zero if none is known.
    pub(crate) fn of(&self, id: NodeId) -> Duration {
        self.listed.get(&id).map(|(figure, _)| *figure).unwrap_or_default()
    }

    /// The known figures of other members.
    pub(crate) fn of_others(&self) -> impl Iterator<Item = (NodeId, Duration)> {
        self.listed.iter().map(|(id, (figure, _))| (*id, *figure))
    }

    /// The stall to wait out when this member probes another. A distant member may have any figure, and finding it
    /// quickly is the task of its own observer.
    pub(super) fn to_wait_out(&self, now: Time, member: &RosterEntry, roster: &Roster) -> Duration {
        if near_successors(roster).any(|id| id == member.peer.id) {
            self.expected(self.of(member.peer.id), now.since(member.since), roster)
        } else {
            STALL_FIGURE_MAX
        }
    }

    /// The stall to expect of a member with this figure. A new one has not met its stalls yet, so it begins with the
    /// usual figure.
    pub(crate) fn expected(&self, figure: Duration, known_for: Duration, roster: &Roster) -> Duration {
        if known_for + self.skipped < STALL_PERIOD { figure.max(self.usual(roster)) } else { figure }
    }

    /// The largest figure that is usual.
    pub(crate) fn usual(&self, roster: &Roster) -> Duration {
        if self.listed.is_empty() {
            return Duration::ZERO;
        }
        let mut figures: Vec<_> = near_successors(roster).map(|id| self.of(id)).chain([self.own.figure()]).collect();
        figures.sort_shared();
        figures.into_iter().nth_back(USUAL_MEMBERS - 1).unwrap_or_default()
    }

    /// The figures for the member `to`; `None` if all are zero. The list ends before that member, so that no figure can
    /// circle a small ring for ever.
    pub(crate) fn list_for(&self, to: NodeId, roster: &Roster) -> Option<StallFigureList> {
        if self.listed.is_empty() && self.own.figure().is_zero() {
            return None;
        }
        let members = || near_successors(roster).take(NEAR_SUCCESSORS - 1).take_while(|id| *id != to);
        let figures = [self.own.figure()].into_iter().chain(members().map(|id| self.of(id)));
        let mut steps: Vec<_> = figures.map(to_steps).collect();
        let last = steps.iter().rposition(|steps| *steps > 0)?;
        steps.truncate(last + 1);
        Some(StallFigureList { successors: StallFigureList::checksum(members().take(last)), steps })
    }

    /// The list for a heartbeat, unless the last had the same. A lost heartbeat causes a probe, whose answer has it.
    pub(crate) fn changed_list_for(&mut self, to: NodeId, roster: &Roster) -> Option<StallFigureList> {
        let basis = ListBasis { to, roster_revision: roster.revision(), own_figure: self.own.figure() };
        if self.last_basis.replace(basis) == Some(basis) {
            return None;
        }
        let list = self.list_for(to, roster);
        let before = std::mem::replace(&mut self.in_last_heartbeat, list.clone());
        list.filter(|list| before.as_ref() != Some(list))
    }

    /// Takes the figures of the near successors from a list. If the rings differ, only the sender's figure counts.
    pub(crate) fn take_list(&mut self, now: Time, from: NodeId, list: &StallFigureList, roster: &Roster) {
        let Some(distance) = near_successors(roster).position(|id| id == from) else { return };
        let members = || roster.reachable_successors().skip(distance).take(list.steps.len());
        let is_same_ring = StallFigureList::checksum(members().skip(1)) == list.successors;
        let usable = if is_same_ring { NEAR_SUCCESSORS - distance } else { 1 };
        for (id, steps) in members().zip(&list.steps).take(usable).filter(|(_, steps)| **steps > 0) {
            let figure = from_steps(*steps);
            if self.listed.insert(id, (figure, now)).is_none_or(|(before, _)| before != figure) {
                self.last_basis = None;
            }
        }
    }

    /// Forgets the figure of a process that has ended.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.last_basis = None;
        self.listed.remove(&id);
    }

    pub(super) fn remove_outdated(&mut self, now: Time, probe_interval: Duration) {
        let kept = KEPT.max(probe_interval * KEPT_PROBE_INTERVALS);
        self.own.decay(now);
        let before = self.listed.len();
        self.listed.retain(|_, (_, at)| now.since(*at) <= kept);
        if self.listed.len() < before {
            self.last_basis = None;
        }
    }
}

#[cfg(feature = "hostile")]
impl StallFigures {
    pub(crate) fn skip(&mut self, now: Time, span: Duration) {
        self.own.skip(now, span);
        self.skipped += span;
    }

    pub(crate) fn limit_listed(&mut self, true_figure: impl Fn(NodeId) -> Duration) {
        self.last_basis = None;
        self.listed.retain(|id, (figure, _)| {
            *figure = true_figure(*id).min(*figure);
            !figure.is_zero()
        });
    }
}

fn near_successors(roster: &Roster) -> impl Iterator<Item = NodeId> {
    roster.reachable_successors().take(NEAR_SUCCESSORS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::membership::{Generation, MemberState, Peer};

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    /// A roster of 50 members, and their order on the ring.
    fn ring() -> (Roster, Vec<NodeId>) {
        let mut roster = Roster::new(NodeId(0));
        for n in 1..=50 {
            let addr = ([10, 0, 0, n], 7900).into();
            let peer = Peer { id: NodeId(n.into()), addr, generation: Generation::first(1), nonce: 1 };
            roster.insert(peer, MemberState::Reachable, Time::ZERO);
        }
        let order = roster.reachable_successors().collect();
        (roster, order)
    }

    fn after_list(from: NodeId, successors: &[NodeId], steps: &[u8], roster: &Roster) -> StallFigures {
        let successors = StallFigureList::checksum(successors.iter().copied());
        let mut figures = StallFigures::new(Time::ZERO);
        figures.take_list(Time::ZERO, from, &StallFigureList { successors, steps: steps.into() }, roster);
        figures
    }

    #[test]
    fn only_a_new_member_gets_the_figure_that_several_others_reach() {
        let (roster, ids) = ring();
        assert_eq!(after_list(ids[0], &ids[1..3], &[9, 0, 3], &roster).usual(&roster), ms(0));
        let figures = after_list(ids[0], &ids[1..3], &[255, 4, 3], &roster);
        assert_eq!(figures.of(ids[0]), STALL_FIGURE_MAX);
        assert_eq!(figures.expected(ms(0), ms(0), &roster), ms(300));
        assert_eq!(figures.expected(ms(0), STALL_PERIOD, &roster), ms(0));
    }

    #[test]
    fn a_list_counts_only_for_the_near_members_that_its_sender_means() {
        let (roster, ids) = ring();
        let known = |from, successors| after_list(from, successors, &[1, 2, 3], &roster).of_others().count();
        assert_eq!(known(ids[4], &ids[5..7]), 3);
        assert_eq!(known(ids[4], &ids[6..8]), 1);
        assert_eq!(known(ids[30], &ids[31..33]), 2);
        assert_eq!(known(ids[32], &ids[33..35]), 0);
    }

    #[test]
    fn a_distant_member_gets_the_largest_figure() {
        let (roster, ids) = ring();
        let waited = |id| StallFigures::new(Time::ZERO).to_wait_out(Time::ZERO, roster.get(id).unwrap(), &roster);
        assert_eq!([ids[31], ids[32]].map(waited), [ms(0), STALL_FIGURE_MAX]);
    }

    #[test]
    fn a_figure_never_returns_to_its_member_and_expires() {
        let (roster, ids) = ring();
        let mut figures = after_list(ids[2], &[], &[5], &roster);
        assert_eq!(figures.list_for(ids[2], &roster), None);
        assert_eq!(figures.changed_list_for(ids[49], &roster).unwrap().steps, [0, 0, 0, 5]);
        assert_eq!(figures.changed_list_for(ids[49], &roster), None);
        let later = StallFigureList { successors: StallFigureList::checksum([].into_iter()), steps: vec![2] };
        figures.take_list(Time::from(KEPT), ids[0], &later, &roster);
        assert_eq!(figures.changed_list_for(ids[49], &roster).unwrap().steps, [0, 2, 0, 5]);
        figures.remove_outdated(Time::from(KEPT + ms(1)), ms(450));
        assert_eq!(figures.of(ids[2]), ms(0));
        assert_eq!(figures.changed_list_for(ids[49], &roster).unwrap().steps, [0, 2]);
    }
}
