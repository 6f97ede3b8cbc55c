//! When to pass a change on: the first ones at once, and those that follow closely together.

use std::time::Duration;

use tokio::time::Instant;

/// A rate limit that delays, and drops nothing.
#[derive(Debug)]
pub struct Pace {
    every: Duration,
    at_once: u32,
    /// The time that was last given out, and the time from which a whole burst is allowed again.
    last: Option<(Instant, Instant)>,
}

impl Pace {
    /// Allows `at_once` turns after a quiet time, and then one in each interval `every`.
    pub const fn new(at_once: u32, every: Duration) -> Self {
        Self { every, at_once, last: None }
    }

    /// When to pass on a change that happens `now`. If a turn is due already, the change joins it.
    pub(super) fn turn(&mut self, now: Instant) -> Instant {
        let (last, rested_at) = self.last.unwrap_or((now, now));
        if last > now {
            return last;
        }
        let debt = rested_at.saturating_duration_since(now);
        let turn = now + debt.saturating_sub(self.every * (self.at_once - 1));
        self.last = Some((turn, now + debt + self.every));
        turn
    }

    /// Waits for the turn of a change that happens now.
    pub async fn wait(&mut self) {
        wait_until(self.turn(Instant::now())).await;
    }
}

/// Does not wait at all for a time that has come. A timer would wait for the next millisecond.
pub(super) async fn wait_until(turn: Instant) {
    if turn > Instant::now() {
        tokio::time::sleep_until(turn).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_changes_that_follow_closely_are_delayed_and_share_a_turn() {
        let start = Instant::now();
        let mut pace = Pace::new(2, Duration::from_millis(40));
        let changes = [0, 1, 2, 30, 41, 79, 1_000, 1_001];
        let turns = changes.map(|ms| (pace.turn(start + Duration::from_millis(ms)) - start).as_millis());
        assert_eq!(turns, [0, 1, 40, 40, 80, 80, 1_000, 1_001]);
    }
}
