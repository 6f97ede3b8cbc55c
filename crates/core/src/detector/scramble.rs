//! Gives a detector a random past, so that the simulator can show that it recovers from any state.

use std::time::Duration;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

use super::Detector;
use super::link::{AnswerRatio, Rtt, TIMEOUT_MAX};
use super::prober::AWAITED_FOR;
use super::stalls::{MeasuredStall, STALL_FIGURE_MAX};
use crate::membership::roster::Roster;
use crate::time::Time;

impl Detector {
    pub(crate) fn scramble(&mut self, now: Time, roster: &Roster, rng: &mut Xoshiro256PlusPlus) {
        let prober = &mut self.prober;
        prober.health.worsen(rng.random_range(0..=10));
        prober.answer_ratio = AnswerRatio::with_ratio(rng.random_range(0.0..1.3));
        prober.links.overall = any_span(TIMEOUT_MAX, rng).map(Rtt::from_sample).or(prober.links.overall);
        if let Some(length) = any_span(STALL_FIGURE_MAX, rng) {
            self.stalls.own.note(MeasuredStall { ended: now, at_least: length, at_most: length });
        }
        for id in roster.reachable_successors() {
            if let Some(rtt) = any_span(TIMEOUT_MAX, rng) {
                prober.links.assume_rtt(id, rtt);
            }
            if let Some(slowest) = any_span(AWAITED_FOR, rng) {
                prober.links.late_answers.assume_spike(now, id, slowest);
            }
            for _ in 0..rng.random_range(-4..=4) {
                self.suspicions.backoffs.note_cleared(now, id, None);
            }
        }
    }
}

/// `None` every second time.
fn any_span(most: Duration, rng: &mut Xoshiro256PlusPlus) -> Option<Duration> {
    rng.random_bool(0.5).then(|| rng.random_range(Duration::ZERO..=most))
}
