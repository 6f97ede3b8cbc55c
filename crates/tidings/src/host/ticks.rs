//! Lets the periodic tasks of a member share the wake-ups of its loop. A timer for each task would wake an idle member
//! more often than its heartbeats do.

use std::time::Duration;

use tokio::sync::mpsc;

use tidings_core::time::Time;

/// A tick comes up to this share of its interval early, if the loop runs then anyway.
const EARLY_SHARE: f64 = 0.4;

/// The ticks of one task.
#[derive(Debug)]
pub(crate) struct Ticks(pub(crate) mpsc::Receiver<()>);

impl Ticks {
    /// Waits for the next tick. All ticks that the task has missed count as one.
    pub(crate) async fn next(&mut self) {
        if self.0.recv().await.is_none() {
            // The member has ended, and its runtime is about to drop this task.
            std::future::pending::<()>().await;
        }
    }
}

/// The periodic tasks that the loop wakes.
#[derive(Default, Debug)]
pub(crate) struct TickSchedule(Vec<PeriodicTask>);

#[derive(Debug)]
struct PeriodicTask {
    every: Duration,
    due: Time,
    ticks: mpsc::Sender<()>,
}

impl TickSchedule {
    /// Ticks that are at most `every` apart.
    pub(crate) fn add(&mut self, now: Time, every: Duration) -> Ticks {
        let (ticks, receiver) = mpsc::channel(1);
        self.0.push(PeriodicTask { every, due: now + every, ticks });
        Ticks(receiver)
    }

    /// When [`tick`](Self::tick) must be called at the latest.
    pub(crate) fn next_due(&self) -> Option<Time> {
        self.0.iter().map(|task| task.due).min()
    }

    /// Wakes the tasks that are due, or nearly so.
    pub(crate) fn tick(&mut self, now: Time) {
        self.0.retain(|task| !task.ticks.is_closed());
        for task in self.0.iter_mut().filter(|task| task.due <= now + task.every.mul_f64(EARLY_SHARE)) {
            task.due = now + task.every;
            // If the queue is full, the task has yet to take its last tick.
            let _ = task.ticks.try_send(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tick_takes_a_wake_up_shortly_before_its_time_and_is_never_late() {
        let at = |ms| Time::ZERO + Duration::from_millis(ms);
        let mut schedule = TickSchedule::default();
        let mut ticks = schedule.add(at(0), Duration::from_secs(1));
        for (now, has_tick, due) in [(500, false, 1_000), (700, true, 1_700), (1_700, true, 2_700)] {
            schedule.tick(at(now));
            assert_eq!((ticks.0.try_recv().is_ok(), schedule.next_due()), (has_tick, Some(at(due))));
        }
        drop(ticks);
        schedule.tick(at(1_800));
        assert_eq!(schedule.next_due(), None);
    }
}
