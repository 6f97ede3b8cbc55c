//! Probe rounds: when the next one begins, and which members it probes.

use std::time::Duration;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

use super::DetectorMechanism;
use super::attempts::{Attempt, Attempts};
use super::probe_rotation::UNREACHABLE_PROBED_MAX;
use super::prober::Prober;
use super::successor_run::SuccessorRun;
use super::suspicion::Suspicions;
use crate::membership::roster::Roster;
use crate::membership::{MemberState, NodeId};
use crate::time::Time;

/// Limit on the successors on the ring that one round examines to find a reachable one.
const SUCCESSORS_CHECKED_MAX: usize = 512;

/// On the small side of a partition, a new status of a member makes the next probe round begin at once. This is the
/// minimum time between two such rounds.
const EARLY_ROUND_EVERY: Duration = Duration::from_millis(500);

/// Such a round begins at a random moment within this time.
const EARLY_ROUND_WITHIN: Duration = Duration::from_millis(20);

/// The schedule of the probe rounds.
#[derive(Debug)]
pub(super) struct Rounds {
    /// When the next round begins.
    pub(super) next_at: Time,
    /// Whether it probes all suspects, and not only a few.
    pub(super) probes_all_suspects: bool,
    last_early: Option<Time>,
    /// Where the next round continues in the list of unreachable members that precede the successor on the ring.
    next_unreachable: usize,
}

impl Rounds {
    pub(super) const fn new(first_at: Time) -> Self {
        Self { next_at: first_at, probes_all_suspects: false, last_early: None, next_unreachable: 0 }
    }

    /// Lets the next round begin at once, and probe all suspects, because a cut seems to be over.
    pub(super) const fn probe_all_suspects(&mut self, now: Time) {
        self.next_at = now;
        self.probes_all_suspects = true;
    }

    /// Lets the next round begin at once, unless that was done a moment ago. Returns whether it did.
    pub(super) fn bring_forward(&mut self, now: Time, rng: &mut Xoshiro256PlusPlus) -> bool {
        let is_allowed = self.last_early.is_none_or(|at| now.since(at) >= EARLY_ROUND_EVERY);
        if is_allowed {
            self.last_early = Some(now);
            self.next_at = self.next_at.min(now + EARLY_ROUND_WITHIN.mul_f64(rng.random_range(0.0..1.0)));
        }
        is_allowed
    }

    /// Chooses a few of the unreachable members that precede the successor on the ring. The next call chooses others.
    pub(super) fn next_few(&mut self, mut unreachable: Vec<NodeId>) -> Vec<NodeId> {
        if !unreachable.is_empty() {
            self.next_unreachable %= unreachable.len();
            unreachable.rotate_left(self.next_unreachable);
            self.next_unreachable += UNREACHABLE_PROBED_MAX;
            unreachable.truncate(UNREACHABLE_PROBED_MAX);
        }
        unreachable
    }
}

/// The members that follow this one on the ring, up to one that answers. That member observes the ones after it.
#[derive(Default, Debug)]
pub(super) struct Successors {
    /// The next reachable member, and more while these are silent.
    pub(super) reachable: Vec<NodeId>,
    /// The unreachable members in between.
    pub(super) unreachable: Vec<NodeId>,
}

impl Successors {
    pub(super) fn find(roster: &Roster, attempts: &Attempts, suspicions: &Suspicions, prober: &Prober) -> Self {
        let mut run = SuccessorRun::new();
        let mut found = Self::default();
        for (id, state) in roster.successors().take(SUCCESSORS_CHECKED_MAX) {
            if state == MemberState::Unreachable {
                found.unreachable.push(id);
                continue;
            }
            found.reachable.push(id);
            let is_suspected = suspicions.is_open(id);
            let is_retried = attempts.get(id).is_some_and(Attempt::has_lost_probe);
            // On lossy links, a run of members with one lost probe each could go on without end. So unanswered probes
            // count only on clean links.
            let has_lost_probe = is_retried && prober.has_clean_links() && !suspicions.suspects.contains(id);
            let may_pause = attempts.get(id).is_some_and(Attempt::is_unusually_silent);
            let goes_on = run.note(is_suspected || has_lost_probe || may_pause, is_suspected);
            if !goes_on || !prober.settings.uses(DetectorMechanism::FurtherSuccessors) {
                break;
            }
        }
        found
    }
}

/// Now and then chooses an unreachable member anywhere on the ring, because its observer may have a bad link to it. On
/// average, two members choose each unreachable one in each round.
pub(super) fn random_unreachable(roster: &Roster, rng: &mut Xoshiro256PlusPlus) -> Option<NodeId> {
    let lost = roster.present_len() - roster.reachable_len();
    let share = 2.0 * lost as f64 / (roster.reachable_len() + 1) as f64;
    (lost > 0 && rng.random_bool(share.min(1.0))).then(|| roster.nth_unreachable(rng.random_range(0..lost))).flatten()
}
