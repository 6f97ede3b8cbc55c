//! Status updates: what the members publish about each other's reachability, and which of two updates replaces the
//! other.
//!
//! Each generation of a member has one status. Its **incarnation** is the number of its changes. An odd one says that
//! the member is unreachable or gone, an even one that it is reachable. So the incarnation grows twice as fast as that
//! of SWIM. The rules of SWIM decide between two updates, and the order in which they arrive does not matter (see
//! `precedence`). In the end, all members know the same status.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::membership::precedence::Statement;
use crate::membership::{Generation, NodeId};
use crate::time::Time;

/// A member has a **relapse** if it is reported as unreachable within this time after it became reachable again.
const RELAPSE_WITHIN: Duration = Duration::from_secs(10);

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
            Self::Down => format!("it was declared down; {who} got no answer in a last check"),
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
    /// Whether the subject is unreachable, and was reported within [`RELAPSE_WITHIN`] after its last return.
    pub(crate) is_relapse: bool,
    /// Whether the process of the subject is known to have ended: its port is closed, or an operator says so.
    pub(crate) has_ended: bool,
}

impl MemberStatus {
    /// The status of a member `id` that was never reported as unreachable.
    pub const fn never_unreachable(id: NodeId, now: Time) -> Self {
        Self {
            incarnation: 0,
            finding: Finding::Clear,
            by: id,
            confirmations: 0,
            since: now,
            is_relapse: false,
            has_ended: false,
        }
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

    /// The status in the next generation of the same start: reachable.
    pub const fn in_next_generation(&self, now: Time) -> Self {
        Self::never_unreachable(self.by, now)
    }

    /// Whether an update about the same generation replaces this status. If the rules of SWIM treat both as equal, the
    /// graver finding wins.
    pub fn is_replaced_by(&self, update: &StatusUpdate) -> bool {
        let known = self.as_update(update.subject, update.generation).swim_statement();
        let said = update.swim_statement();
        said.replaces(known) || (known == said && update.finding > self.finding)
    }

    /// Applies an update if it replaces this status. Returns whether it did.
    pub fn apply(&mut self, update: &StatusUpdate, now: Time) -> bool {
        if !self.is_replaced_by(update) {
            return false;
        }
        // If the incarnation is larger by two or more, the subject changed its status in between, and the updates about
        // that were missed.
        let is_later = update.turn >= self.incarnation + 2;
        if update.finding.is_failure() != self.finding.is_failure() || is_later {
            let has_missed_return = is_later && self.finding.is_failure();
            self.is_relapse = update.finding.is_failure() && (has_missed_return || self.has_returned_lately(now));
            self.since = now;
        }
        self.has_ended = match update.finding {
            Finding::Refused | Finding::Forgotten => true,
            Finding::Down => self.has_ended,
            Finding::Clear | Finding::Silent | Finding::Lossy => false,
        };
        (self.incarnation, self.finding) = (update.turn, update.finding);
        (self.by, self.confirmations) = (update.by, update.witnesses);
        true
    }

    /// Whether the subject became reachable again so lately that a report now would be a relapse.
    pub(crate) fn has_returned_lately(&self, now: Time) -> bool {
        !self.finding.is_failure() && self.incarnation > 0 && now.since(self.since) < RELAPSE_WITHIN
    }

    /// Whether the subject is unreachable, and was reported within ten seconds after its last return. It may then stay
    /// unreachable until it has answered steadily for three seconds.
    pub const fn is_damped(&self, _now: Time) -> bool {
        self.is_relapse
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn update(turn: u32, finding: Finding) -> StatusUpdate {
        let generation = Generation::first(1);
        StatusUpdate { subject: NodeId(1), generation, turn, finding, by: NodeId(2), witnesses: 3 }
    }

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    #[test]
    fn the_higher_incarnation_stands_in_any_order_of_arrival() {
        let updates = [update(1, Finding::Silent), update(2, Finding::Clear), update(3, Finding::Lossy)];
        for order in [[0, 1, 2], [2, 1, 0], [1, 2, 0], [2, 0, 1]] {
            let mut standing = MemberStatus::never_unreachable(NodeId(1), Time::ZERO);
            for index in order {
                standing.apply(&updates[index], Time::ZERO);
            }
            assert_eq!((standing.incarnation, standing.finding), (3, Finding::Lossy));
        }
    }

    #[test]
    fn down_replaces_the_suspicion_that_it_confirms_and_only_once() {
        let mut standing = MemberStatus::never_unreachable(NodeId(1), Time::ZERO);
        assert!(standing.apply(&update(1, Finding::Silent), at(1)));
        assert!(standing.apply(&update(1, Finding::Down), at(2)));
        assert!(!standing.apply(&update(1, Finding::Silent), at(3)));
        assert_eq!(standing.since, at(1), "it was unreachable all the time");
    }

    #[test]
    fn a_report_is_a_relapse_only_shortly_after_a_return() {
        let mut standing = MemberStatus::never_unreachable(NodeId(1), Time::ZERO);
        let mut is_relapse = |turn, finding, seconds| {
            assert!(standing.apply(&update(turn, finding), at(seconds)));
            standing.is_damped(at(seconds))
        };
        assert!(!is_relapse(1, Finding::Silent, 1), "a start is no return");
        assert!(!is_relapse(2, Finding::Clear, 30));
        assert!(is_relapse(3, Finding::Silent, 39));
        assert!(is_relapse(3, Finding::Lossy, 60), "it is still the same absence");
        assert!(!is_relapse(4, Finding::Clear, 70));
        assert!(!is_relapse(5, Finding::Silent, 80), "it was well for ten seconds");
        assert!(is_relapse(7, Finding::Silent, 99), "it was cleared by incarnation 6, which was missed");
    }

    #[test]
    fn an_update_whose_incarnation_and_finding_disagree_is_inconsistent() {
        assert!(update(1, Finding::Down).is_consistent());
        assert!(update(2, Finding::Clear).is_consistent());
        assert!(!update(2, Finding::Silent).is_consistent());
        assert!(!update(1, Finding::Clear).is_consistent());
        assert!(!update(u32::MAX, Finding::Silent).is_consistent(), "no member could clear it any more");
    }
}
