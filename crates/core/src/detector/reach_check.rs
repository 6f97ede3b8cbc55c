//! Checks whether other members reach this one. A member runs this check while it waits to refute a report that it is
//! unreachable.

use std::collections::VecDeque;
use std::time::Duration;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

use super::DetectorAction;
use super::probe_burst::{ProbePurpose, SentProbe};
use super::prober::Prober;
use crate::membership::Peer;
use crate::membership::roster::Roster;
use crate::time::Time;

/// A member has recovered if it answers at least this part of the usual share of probes. Behind 30 % loss each
/// way it answers half of them. That does not make a member unreachable, so it must not keep one unreachable either.
const RECOVERED_SHARE: f64 = 0.35;

/// Time between two steps of the check. It is short enough for every outage that others can report to show as a break.
const STEP_EVERY: Duration = Duration::from_millis(200);

/// How many random members each step probes.
const PROBES_PER_STEP: usize = 4;

/// How many members a step probes if a break is near, so that packet loss is not taken for one.
const PROBES_BEFORE_BREAK: usize = 12;

/// By this factor a step sends fewer probes while the rate limit on failure traffic is used up. If it sent none, the
/// missing answers would count as a break.
const FEWER_AT_LIMIT: usize = 4;

/// How many of the latest probes count: those of three seconds.
const PROBES_JUDGED: usize = 60;

/// This member is reached if one in so many probes is answered. With fewer answers, others report it as lossy.
const ANSWERED_ONE_IN: usize = 4;

/// A check that is under way.
#[derive(Debug)]
pub(super) struct ReachCheck {
    /// When the next step is due.
    pub(super) next_at: Time,
    /// The latest probes, oldest first.
    probes: VecDeque<SentProbe>,
    /// Whether [`DetectorAction::ReachedByOthers`] was asked for since the last step.
    has_passed_in_step: bool,
}

impl ReachCheck {
    /// A check whose first step is due at once.
    pub(super) const fn new(now: Time) -> Self {
        Self { next_at: now, probes: VecDeque::new(), has_passed_in_step: false }
    }

    /// Sends the probes that are due.
    pub(super) fn step(&mut self, now: Time, roster: &Roster, rng: &mut Xoshiro256PlusPlus, prober: &mut Prober) {
        if now < self.next_at {
            return;
        }
        self.next_at = now + STEP_EVERY;
        self.has_passed_in_step = false;
        for peer in (0..probes_in_step(now, prober)).filter_map(|_| random_member(roster, rng)) {
            self.probes.push_back(prober.send_ping(now, peer, ProbePurpose::ReachCheck));
        }
        self.probes.drain(..self.probes.len().saturating_sub(PROBES_JUDGED));
    }

    /// Notes that a probe was answered. If enough of them are, [`DetectorAction::ReachedByOthers`] follows, once in
    /// each step.
    pub(super) fn note_answer(&mut self, number: u32, prober: &mut Prober) {
        let Some(probe) = self.probes.iter_mut().find(|probe| probe.number == number) else { return };
        probe.was_answered = true;
        let answered = self.probes.iter().filter(|probe| probe.was_answered).count();
        if answered * ANSWERED_ONE_IN >= self.probes.len() && !self.has_passed_in_step {
            self.has_passed_in_step = true;
            let is_loss_low =
                self.probes.len() == PROBES_JUDGED && answered as f64 >= RECOVERED_SHARE * PROBES_JUDGED as f64;
            prober.act(DetectorAction::ReachedByOthers { is_loss_low });
        }
    }
}

fn probes_in_step(now: Time, prober: &Prober) -> usize {
    let wanted = if prober.connectivity.is_break_near(now) { PROBES_BEFORE_BREAK } else { PROBES_PER_STEP };
    // With fewer probes, those from the time of the fault would count against this member four times as long.
    let is_recovering = !prober.connectivity.is_in_break(now) && !prober.health.is_poor();
    match prober.is_failure_limit_reached(now) {
        false => wanted,
        true if is_recovering => PROBES_PER_STEP,
        true => wanted / FEWER_AT_LIMIT,
    }
}

/// A random reachable member, or an unreachable one if there is no other. Most unreachable members are dead, and their
/// silence says nothing about this member.
fn random_member(roster: &Roster, rng: &mut Xoshiro256PlusPlus) -> Option<Peer> {
    let id = match roster.reachable_len() {
        0 => roster.nth_unreachable(rng.random_range(0..roster.present_len().max(1)))?,
        reachable => roster.nth_reachable(rng.random_range(0..reachable))?,
    };
    roster.get(id).map(|entry| *entry.peer)
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;
    use crate::detector::{DetectorSettings, FAILURE_DATAGRAMS_AT_ONCE};
    use crate::membership::{Generation, MemberState, NodeId};

    #[test]
    fn each_step_probes_although_the_rate_limit_is_used_up() {
        assert_probes_at_the_rate_limit(u8::MAX, 1);
    }

    #[test]
    fn the_rate_limit_does_not_slow_down_a_healthy_member_that_is_answered() {
        assert_probes_at_the_rate_limit(0, PROBES_PER_STEP);
    }

    fn assert_probes_at_the_rate_limit(health_score: u8, per_step: usize) {
        let (mut now, mut rng) = (Time::ZERO, Xoshiro256PlusPlus::seed_from_u64(1));
        let other =
            Peer { id: NodeId(2), addr: ([10, 0, 0, 2], 7900).into(), generation: Generation::first(1), nonce: 2 };
        let mut roster = Roster::new(NodeId(1));
        roster.insert(other, MemberState::Reachable, now);
        let (mut check, mut prober) = (ReachCheck::new(now), Prober::new(DetectorSettings::default(), now));
        prober.health.worsen(health_score);
        for step in 1..=5 {
            (0..2 * FAILURE_DATAGRAMS_AT_ONCE).for_each(|_| prober.count_failure_datagram(now));
            check.step(now, &roster, &mut rng, &mut prober);
            assert_eq!(prober.awaited_len(), step * per_step);
            prober.connectivity.note_answer(now);
            now = now + STEP_EVERY;
        }
    }
}
