//! Self-preservation: tells the loss of a few instances from the loss of most of them at once. If most are lost at
//! once, a fault in this member's own view is more likely than that many crashes. This module only counts; it knows
//! neither members nor readers.

use std::time::Duration;

use crate::sorted_map::SortedMap;
use crate::time::Time;

/// Instances that are lost within this time count as lost at once.
pub const DROP_WINDOW: Duration = Duration::from_secs(30);

/// Minimum number of instances lost at once for a mass drop. A single lost instance is taken to have crashed.
pub const DROP_INSTANCES_MIN: usize = 2;

/// A mass drop begins when at least this share of the instances is lost at once, in percent.
pub const DROP_PERCENT: usize = 50;

/// A mass drop is over when the number of healthy instances is at least this share of their number before it, in
/// percent. New instances count like those that were lost and are back.
pub const DROP_OVER_PERCENT: usize = 75;

/// Detects a mass drop in one group of instances. `P` identifies an instance within the group.
#[derive(Clone, Debug)]
pub struct SelfPreservation<P> {
    /// Instances that were lost without being withdrawn and are not back, and when they were lost.
    lost: SortedMap<P, Time>,
    /// While a mass drop lasts, the number of instances before it.
    instances_before: Option<usize>,
}

impl<P> Default for SelfPreservation<P> {
    fn default() -> Self {
        Self { lost: SortedMap::new(), instances_before: None }
    }
}

impl<P: Ord> SelfPreservation<P> {
    /// Notes that an instance changed. `is_silent` is set if its owner last published that the instance serves, but the
    /// owner is unreachable. An instance that its owner took out of service does not count as lost. An instance that
    /// was never healthy here does not count either, because this member has just learned of it.
    pub fn note_change(&mut self, now: Time, place: P, was_healthy: bool, is_silent: bool) {
        let lost_at = self.lost.remove(&place);
        if is_silent && (was_healthy || lost_at.is_some()) {
            self.lost.insert(place, lost_at.unwrap_or(now));
        }
    }

    /// Whether a mass drop lasts, now that `healthy` instances of the group are healthy.
    pub fn is_mass_drop(&mut self, now: Time, healthy: usize) -> bool {
        if let Some(before) = self.instances_before {
            if self.lost.len() >= DROP_INSTANCES_MIN && healthy * 100 < DROP_OVER_PERCENT * before {
                return true;
            }
            // The mass drop is over, so instances that are still lost count as crashed.
            *self = Self::default();
            return false;
        }
        let at_once = self.lost.values().filter(|lost_at| now.since(**lost_at) <= DROP_WINDOW).count();
        let all = healthy + at_once;
        self.instances_before = (at_once >= DROP_INSTANCES_MIN && at_once * 100 >= DROP_PERCENT * all).then_some(all);
        self.instances_before.is_some()
    }

    /// How many instances are lost while a mass drop lasts; `None` if none does.
    pub fn lost(&self) -> Option<usize> {
        self.instances_before.map(|_| self.lost.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Clone, Copy, PartialEq, Eq)]
    enum Look {
        Healthy,
        Silent,
        Out,
    }

    /// Reports the states of all instances to a [`SelfPreservation`] at given times.
    #[derive(Default)]
    struct Watcher {
        guard: SelfPreservation<usize>,
        looks: Vec<Look>,
    }

    impl Watcher {
        fn of(healthy: usize) -> Self {
            let mut watcher = Self::default();
            watcher.look(0, &vec![Look::Healthy; healthy]);
            watcher
        }

        fn look(&mut self, secs: u64, looks: &[Look]) -> bool {
            let now = Time::ZERO + Duration::from_secs(secs);
            for place in 0..looks.len().max(self.looks.len()) {
                let was_healthy = self.looks.get(place) == Some(&Look::Healthy);
                self.guard.note_change(now, place, was_healthy, looks.get(place) == Some(&Look::Silent));
            }
            self.looks = looks.to_vec();
            self.guard.is_mass_drop(now, looks.iter().filter(|look| **look == Look::Healthy).count())
        }
    }

    fn looks(healthy: usize, silent: usize, out: usize) -> Vec<Look> {
        [vec![Look::Healthy; healthy], vec![Look::Silent; silent], vec![Look::Out; out]].concat()
    }

    #[test]
    fn three_quarters_lost_at_once_is_a_mass_drop_until_they_are_back() {
        let mut watcher = Watcher::of(20);
        assert!(!watcher.look(1, &looks(15, 5, 0)));
        assert!(watcher.look(2, &looks(5, 15, 0)));
        assert!(watcher.look(600, &looks(5, 15, 0)), "time alone proves nothing");
        assert!(watcher.look(601, &looks(14, 6, 0)));
        assert!(!watcher.look(602, &looks(15, 5, 0)));
    }

    #[test]
    fn new_instances_in_place_of_the_lost_ones_end_a_mass_drop() {
        let mut watcher = Watcher::of(2);
        assert!(watcher.look(1, &looks(0, 2, 0)));
        assert!(watcher.look(2, &[looks(0, 2, 0), looks(1, 0, 0)].concat()));
        assert!(!watcher.look(3, &[looks(0, 2, 0), looks(2, 0, 0)].concat()));
    }

    #[test]
    fn withdrawn_instances_are_not_lost() {
        let mut watcher = Watcher::of(20);
        assert!(!watcher.look(1, &looks(5, 0, 15)));
        assert!(!watcher.look(2, &looks(0, 0, 20)));
        assert!(!watcher.look(3, &[]));
    }

    #[test]
    fn slow_losses_are_no_mass_drop() {
        let mut watcher = Watcher::of(20);
        for lost in 1..=20 {
            assert!(!watcher.look(lost as u64 * 31, &looks(20 - lost, lost, 0)), "{lost}");
        }
    }

    #[test]
    fn a_single_lost_instance_is_no_mass_drop() {
        let mut watcher = Watcher::of(1);
        assert!(!watcher.look(1, &looks(0, 1, 0)));
        let mut stranger = Watcher::of(0);
        assert!(!stranger.look(1, &looks(0, 20, 0)));
    }
}
