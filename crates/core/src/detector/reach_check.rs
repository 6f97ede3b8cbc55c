//! Checks whether most other members reach this one. A member that is reported as unreachable again and again must
//! check this before it refutes the next report.

use std::collections::BTreeSet;

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IteratorRandom;

use super::DetectorAction;
use super::probe_burst::ProbePurpose;
use super::prober::Prober;
use crate::membership::roster::Roster;
use crate::membership::{NodeId, Peer};
use crate::time::Time;

/// How many other members are asked whether they reach this one.
const REACH_CHECK_MEMBERS: usize = 9;
/// How many probes are sent to each member that is asked. One probe is not enough, because its packet may be lost.
const REACH_CHECK_PROBES: usize = 3;

/// How many members were asked, and which of them have not answered yet.
#[derive(Default, Debug)]
pub(super) struct ReachCheck {
    asked_count: usize,
    unanswered: BTreeSet<NodeId>,
}

impl ReachCheck {
    /// Begins the check: sends probes to a few random members, even to unreachable ones. A member that answers reaches
    /// this one.
    pub(super) fn begin(now: Time, roster: &Roster, rng: &mut Xoshiro256PlusPlus, prober: &mut Prober) -> Self {
        let asked: Vec<Peer> = roster.present().map(|entry| entry.peer).sample(rng, REACH_CHECK_MEMBERS);
        for peer in asked.iter().flat_map(|peer| [peer; REACH_CHECK_PROBES]) {
            prober.send_ping(now, *peer, ProbePurpose::ReachCheck);
        }
        Self { asked_count: asked.len(), unanswered: asked.iter().map(|peer| peer.id).collect() }
    }

    /// Notes that a member answered. [`DetectorAction::ReachedByOthers`] follows when three fifths of the members that
    /// were asked have answered.
    pub(super) fn note_answer(&mut self, from: NodeId, prober: &mut Prober) {
        let was_passed = self.is_passed();
        self.unanswered.remove(&from);
        if self.is_passed() && !was_passed {
            prober.act(DetectorAction::ReachedByOthers);
        }
    }

    /// Whether three fifths of the members that were asked have answered.
    fn is_passed(&self) -> bool {
        self.asked_count > 0 && self.unanswered.len() * 5 <= self.asked_count * 2
    }
}
