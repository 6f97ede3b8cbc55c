//! The local health score of Lifeguard (Dadgar, Phillips and Currey, DSN 2018, section IV.A): tells whether this member
//! itself is slow. Stalls of this process raise the score as well.

use std::time::Duration;

/// The highest score, which is the worst.
const SCORE_MAX: u8 = 8;

/// From this score on, this member takes itself to be slow. It then does not suspect another member only because
/// answers of that member are late.
const SCORE_POOR: u8 = 4;

/// The local health score: 0 is best, 8 worst. Signs of trouble at this member raise it. Answers in time lower it,
/// and so does each second without such a sign.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LocalHealth {
    score: u8,
    score_max: u8,
    has_worsened_lately: bool,
}

impl LocalHealth {
    /// The best score. It stays so unless it `is_used`.
    pub(super) const fn new(is_used: bool) -> Self {
        Self { score: 0, score_max: if is_used { SCORE_MAX } else { 0 }, has_worsened_lately: false }
    }

    pub(crate) const fn score(self) -> u8 {
        self.score
    }

    /// Whether the score is so high that late answers of others prove nothing.
    pub(crate) const fn is_poor(self) -> bool {
        self.score >= SCORE_POOR
    }

    /// Whether there is at most one sign of trouble. A member with more may be overloaded.
    pub(super) const fn has_one_sign_at_most(self) -> bool {
        self.score <= 1
    }

    /// Lowers the score after another member has answered in time.
    pub(super) const fn improve(&mut self) {
        self.score = self.score.saturating_sub(1);
    }

    /// Lowers the score if the last second had no sign of trouble. So poor health ends even if no member answers.
    pub(super) const fn pass_second(&mut self) {
        if !std::mem::replace(&mut self.has_worsened_lately, false) {
            self.improve();
        }
    }

    /// Raises the score after a sign that this member is slow: a stall, late answers, or a report that this member is
    /// unreachable. A suspicion without a result is no such sign: poor members refuse to help, so it would feed itself.
    pub(super) fn worsen(&mut self, by: u8) {
        self.score = self.score.saturating_add(by).min(self.score_max);
        self.has_worsened_lately = true;
    }

    /// Lengthens a timeout by half for each point of the score, to five times at most.
    pub(crate) fn stretch(self, timeout: Duration) -> Duration {
        timeout + timeout * u32::from(self.score) / 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_score_stays_in_its_bounds_and_stretches_timeouts() {
        let mut health = LocalHealth::new(true);
        health.improve();
        assert_eq!(health.stretch(Duration::from_millis(100)), Duration::from_millis(100));
        health.worsen(200);
        assert_eq!((health.score(), health.stretch(Duration::from_millis(100))), (8, Duration::from_millis(500)));
    }
}
