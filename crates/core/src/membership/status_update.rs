//! Status updates: what the members publish about each other's reachability, and which of two updates replaces the
//! other.
//!
//! Each generation of a member has one status. Its **incarnation** is the number of its changes. An odd one says that
//! the member is unreachable or gone, an even one that it is reachable. So the incarnation grows twice as fast as that
//! of SWIM. The rules of SWIM decide between two updates, and the order in which they arrive does not matter (see
//! `precedence`). In the end, all members know the same status.

use std::num::NonZeroU64;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::membership::precedence::Statement;
use crate::membership::{Generation, NodeId};
use crate::time::Time;

/// Half-life of the penalty for becoming unreachable too often, which works as for flapping routes (RFC 2439). Each
/// time that a member becomes reachable again, its penalty grows by one. While the penalty is above two, the member
/// stays unreachable. So a member is reachable again at once the first three times, and always if it becomes
/// unreachable only once a minute. Two times would be too few, because one burst of loss can cause several reports.
const PENALTY_HALF_LIFE: Duration = Duration::from_secs(92);

/// Limit on the penalty.
const PENALTY_MAX: f64 = 3.0;

/// The longest time for which the penalty keeps a member unreachable: in this time, it decays from its limit to two.
/// The value is one minute, less the time that it takes to notice that a member answers again.
pub const DAMPED_MAX: Duration = Duration::from_secs(54);

/// A refutation within this time after the report counts as immediate.
const REFUTED_AT_ONCE_WITHIN: Duration = Duration::from_secs(1);

/// The largest incarnation in one generation. It is even, so it says that the member is reachable. No member changes
/// its status that often, so an update with a larger number is forged.
pub const INCARNATION_MAX: u32 = 2 * u16::MAX as u32;

/// What a status update says about a member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Finding {
    /// The member is reachable.
    Clear,
    /// The member is unreachable: a quorum got no answer from it.
    Silent,
    /// The member is unreachable: its host told a quorum that no process has the port.
    Refused,
    /// The member is unreachable: a quorum got answers to only a few probes.
    Lossy,
    /// The member was silent for so long that it is taken to be gone. This ends its generation.
    Down,
    /// An operator says that the member is gone. This ends its generation.
    Forgotten,
}

impl Finding {
    /// The finding in words, if the member `by` has made it and `confirmations` others agreed.
    pub fn describe(self, by: &str, confirmations: u8) -> String {
        let who = match confirmations {
            0 => by.to_owned(),
            1 => format!("{by} and 1 other member"),
            _ => format!("{by} and {confirmations} other members"),
        };
        match self {
            Self::Clear => format!("{by} says that it is reachable again"),
            Self::Silent => format!("{who} probed it and got no answer"),
            Self::Refused => format!("its process seems to have ended; {who} found its port closed"),
            Self::Lossy => format!("its link loses packets; {who} got answers to only a few probes"),
            Self::Down => format!("it is down; {who} got no answer in a last check"),
            Self::Forgotten => format!("an operator removed it at {by}"),
        }
    }

    /// The finding as a word, the same in every output.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Clear => "clear",
            Self::Silent => "silent",
            Self::Refused => "refused",
            Self::Lossy => "lossy",
            Self::Down => "down",
            Self::Forgotten => "forgotten",
        }
    }

    /// Whether the finding says that the member is unreachable or gone.
    pub const fn is_failure(self) -> bool {
        !matches!(self, Self::Clear)
    }

    /// Whether the finding ends the generation of the member that it is about.
    pub const fn ends_generation(self) -> bool {
        matches!(self, Self::Down | Self::Forgotten)
    }
}

/// A status update: a finding about one generation of a member, as it is published.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StatusUpdate {
    /// The member that the update is about.
    pub subject: NodeId,
    /// The generation of that member.
    pub generation: Generation,
    /// How often the member became unreachable or reachable again in this generation; odd unless `finding` is
    /// [`Finding::Clear`].
    pub turn: u32,
    /// What the update says about the member.
    pub finding: Finding,
    /// The member that made the finding; the subject itself if it refutes.
    pub by: NodeId,
    /// How many other members confirmed the finding.
    pub witnesses: u8,
}

impl StatusUpdate {
    /// A number that orders the updates about one generation: the one with the larger number replaces the other. Gossip
    /// uses it as a version.
    pub const fn version(&self) -> u64 {
        (self.finding.ends_generation() as u64) << 40 | (self.turn as u64) << 3 | self.finding as u64
    }

    /// The same statement in the terms of SWIM.
    fn swim_statement(&self) -> Statement {
        let incarnation = u16::try_from(self.turn / 2).unwrap_or(u16::MAX);
        match self.finding {
            Finding::Clear => Statement::Alive(incarnation),
            Finding::Silent | Finding::Refused | Finding::Lossy => Statement::Suspect(incarnation),
            Finding::Down | Finding::Forgotten => Statement::Down(incarnation),
        }
    }

    /// Whether the fields fit together. In an update from the network they may not.
    pub const fn is_consistent(&self) -> bool {
        self.finding.is_failure() == (self.turn % 2 == 1) && self.turn <= INCARNATION_MAX
    }
}

/// The penalty of a member for becoming unreachable too often. It halves every `PENALTY_HALF_LIFE`. One number is
/// enough to store it: the time at which it is exactly one. It is kept small, because there is a penalty for each pair
/// of members.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Penalty(Option<NonZeroU64>);

impl Penalty {
    /// Whether the penalty is above two.
    fn is_high(self, now: Time) -> bool {
        self.0.is_some_and(|one_at| one_at.get() > (now + PENALTY_HALF_LIFE).as_nanos())
    }

    /// Adds one to the penalty.
    pub(crate) fn raised(self, now: Time) -> Self {
        let halved = PENALTY_HALF_LIFE.as_secs_f64();
        let left = self.0.map_or(0.0, |one_at| {
            let to_come = Time::from_nanos(one_at.get()).since(now).as_secs_f64();
            let gone = now.since(Time::from_nanos(one_at.get())).as_secs_f64();
            ((to_come - gone) / halved).exp2()
        });
        let one_at = now + Duration::from_secs_f64(halved * (left + 1.0).min(PENALTY_MAX).log2());
        Self(NonZeroU64::new(one_at.as_nanos().max(1)))
    }
}

/// The status of a member (the subject), as known at the member that runs this code. Other members may know an older or
/// a newer status.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MemberStatus {
    /// How often the subject became unreachable or reachable again in its present generation; odd while it is
    /// unreachable.
    pub incarnation: u32,
    /// What the latest status update says about the subject.
    pub finding: Finding,
    /// The member that made the latest finding.
    pub by: NodeId,
    /// How many other members confirmed the latest finding.
    pub confirmations: u8,
    /// Since when the subject is known to be reachable, or to be unreachable.
    pub since: Time,
    /// The subject's penalty for having been unreachable too often.
    pub(crate) penalty: Penalty,
}

impl MemberStatus {
    /// The status of a member `id` that was never reported as unreachable.
    pub const fn never_unreachable(id: NodeId, now: Time) -> Self {
        Self { incarnation: 0, finding: Finding::Clear, by: id, confirmations: 0, since: now, penalty: Penalty(None) }
    }

    /// The incarnation if the member is unreachable, otherwise 0. Members compare it in their fingerprints.
    pub const fn unreachable_incarnation(&self) -> u32 {
        if self.finding.is_failure() { self.incarnation } else { 0 }
    }

    /// The status as an update about the given generation of a member.
    pub const fn as_update(&self, subject: NodeId, generation: Generation) -> StatusUpdate {
        let Self { incarnation: turn, finding, by, confirmations: witnesses, .. } = *self;
        StatusUpdate { subject, generation, turn, finding, by, witnesses }
    }

    /// The status in the next generation of the same start: reachable. If the member was unreachable before, that adds
    /// to its penalty.
    pub fn in_next_generation(&self, now: Time) -> Self {
        let penalty = if self.finding.is_failure() { self.penalty.raised(now) } else { self.penalty };
        Self { penalty, ..Self::never_unreachable(self.by, now) }
    }

    /// Whether an update about the same generation replaces this status. If the rules of SWIM treat both as equal, the
    /// graver finding wins.
    pub fn is_replaced_by(&self, verdict: &StatusUpdate) -> bool {
        let known = self.as_update(verdict.subject, verdict.generation).swim_statement();
        let said = verdict.swim_statement();
        said.replaces(known) || (known == said && verdict.finding > self.finding)
    }

    /// Applies an update if it replaces this status. Returns whether it did.
    pub fn apply(&mut self, verdict: &StatusUpdate, now: Time) -> bool {
        if !self.is_replaced_by(verdict) {
            return false;
        }
        // If the incarnation is larger by two or more, the subject changed its status in between, and the updates about
        // that were missed.
        let is_later = verdict.turn >= self.incarnation + 2;
        if verdict.finding.is_failure() != self.finding.is_failure() || is_later {
            self.since = now;
        }
        if !verdict.finding.is_failure() || (is_later && self.incarnation > 0) {
            self.penalty = self.penalty.raised(now);
        }
        (self.incarnation, self.finding) = (verdict.turn, verdict.finding);
        (self.by, self.confirmations) = (verdict.by, verdict.witnesses);
        true
    }

    /// Whether an update is a refutation that arrives just after the report, or without it.
    pub(crate) fn is_refuted_at_once(&self, update: &StatusUpdate, now: Time) -> bool {
        let is_refutation = update.finding == Finding::Clear && update.by == update.subject;
        is_refutation && (!self.finding.is_failure() || now.since(self.since) < REFUTED_AT_ONCE_WITHIN)
    }

    /// Whether the subject became reachable again too often lately, so that it must stay unreachable for a while.
    pub fn is_damped(&self, now: Time) -> bool {
        self.penalty.is_high(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(turn: u32, finding: Finding) -> StatusUpdate {
        let generation = Generation::first(1);
        StatusUpdate { subject: NodeId(1), generation, turn, finding, by: NodeId(2), witnesses: 3 }
    }

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    #[test]
    fn the_higher_incarnation_stands_in_any_order_of_arrival() {
        let verdicts = [verdict(1, Finding::Silent), verdict(2, Finding::Clear), verdict(3, Finding::Lossy)];
        for order in [[0, 1, 2], [2, 1, 0], [1, 2, 0], [2, 0, 1]] {
            let mut standing = MemberStatus::never_unreachable(NodeId(1), Time::ZERO);
            for index in order {
                standing.apply(&verdicts[index], Time::ZERO);
            }
            assert_eq!((standing.incarnation, standing.finding), (3, Finding::Lossy));
        }
    }

    #[test]
    fn down_replaces_the_suspicion_that_it_confirms_and_only_once() {
        let mut standing = MemberStatus::never_unreachable(NodeId(1), Time::ZERO);
        assert!(standing.apply(&verdict(1, Finding::Silent), at(1)));
        assert!(standing.apply(&verdict(1, Finding::Down), at(2)));
        assert!(!standing.apply(&verdict(1, Finding::Silent), at(3)));
        assert_eq!(standing.since, at(1), "it was unreachable all the time");
    }

    #[test]
    fn a_member_that_was_cleared_three_times_stays_unreachable_the_fourth_time() {
        let mut standing = MemberStatus::never_unreachable(NodeId(1), Time::ZERO);
        for turn in [1, 3, 5] {
            standing.apply(&verdict(turn, Finding::Silent), at(turn.into()));
            assert!(!standing.is_damped(at(turn.into())), "turn {turn}: it comes back at once");
            standing.apply(&verdict(turn + 1, Finding::Clear), at(turn.into()));
        }
        standing.apply(&verdict(7, Finding::Silent), at(7));
        assert!(standing.is_damped(at(55)) && !standing.is_damped(at(5) + DAMPED_MAX));
        standing.apply(&verdict(9, Finding::Silent), at(62));
        assert!(standing.is_damped(at(65)), "it was cleared by incarnation 8, which was missed");
        assert!(standing.in_next_generation(at(119)).is_damped(at(121)), "a new generation keeps the penalty");
    }

    #[test]
    fn a_member_in_trouble_once_a_minute_always_comes_back_at_once() {
        let mut standing = MemberStatus::never_unreachable(NodeId(1), Time::ZERO);
        for minute in 0..30 {
            assert!(!standing.is_damped(at(60 * minute)), "minute {minute}");
            standing.apply(&verdict(2 * minute as u32 + 1, Finding::Silent), at(60 * minute));
            standing.apply(&verdict(2 * minute as u32 + 2, Finding::Clear), at(60 * minute));
        }
    }

    #[test]
    fn an_update_whose_incarnation_and_finding_disagree_is_inconsistent() {
        assert!(verdict(1, Finding::Down).is_consistent());
        assert!(verdict(2, Finding::Clear).is_consistent());
        assert!(!verdict(2, Finding::Silent).is_consistent());
        assert!(!verdict(1, Finding::Clear).is_consistent());
        assert!(!verdict(u32::MAX, Finding::Silent).is_consistent(), "no member could clear it any more");
    }
}
