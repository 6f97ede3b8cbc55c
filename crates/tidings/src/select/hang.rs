//! Tells an instance that hangs from one that has long calls.
//!
//! No length of a wait shows a hang, because a long poll may wait for minutes. Only the other instances show it: they
//! get the same kind of calls, and answer much faster.

use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use super::candidate::{CallStats, LATENCY_DECAY_NANOS};
use tidings_core::time::Time;

/// Minimum time between two waits that count against one instance. With the default of five failures in a row, an
/// instance is ejected after two seconds without an answer at the earliest, so a pause to collect garbage is harmless.
pub(super) const COMPARE_EVERY: Duration = Duration::from_millis(500);

/// An instance answers "much faster" if the wait is at least this many times its latency.
pub(super) const MUCH_FASTER: f64 = 10.0;

/// The time that one call has waited for an answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct CallWait {
    pub(super) started: Time,
    pub(super) now: Time,
    /// The hash of the call's key.
    pub(super) key: Option<u64>,
}

impl CallWait {
    pub(super) fn nanos(self) -> f64 {
        self.now.since(self.started).as_nanos() as f64
    }

    /// Whether this wait is new evidence about the instance, and if so, notes that it was used. Calls that waited side
    /// by side count once, because one pause delays them all.
    pub(super) fn take_turn(self, instance: &CallStats) -> bool {
        let before = instance.wait_compared_at.load(Relaxed);
        let last = Time::from_nanos(before);
        let is_due = before == 0 || (self.started >= last && self.now >= last + COMPARE_EVERY);
        is_due && instance.wait_compared_at.compare_exchange(before, self.now.as_nanos(), Relaxed, Relaxed).is_ok()
    }

    /// Whether other instances answered much faster during this wait, and are at least as many as those that are slow
    /// too. Idle instances count for neither side.
    pub(super) fn shows_hang<'a>(self, instance: &CallStats, all: impl Iterator<Item = &'a CallStats>) -> bool {
        let fast_below = self.nanos() / MUCH_FASTER;
        let (mut fast, mut slow) = (0_usize, 0_usize);
        for other in all.filter(|other| !std::ptr::eq(*other, instance) && !other.is_ejected()) {
            let latency = other.latency_at(self.now, LATENCY_DECAY_NANOS);
            if latency > fast_below || (latency == 0.0 && other.pending() > 0) {
                slow += 1;
            } else if latency > 0.0 && other.measured_at() > self.started {
                fast += 1;
            }
        }
        fast >= slow.max(1)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use super::*;
    use crate::select::balance::BalancerName;
    use crate::select::fixture::Fleet;
    use crate::select::hash::{pair_hash, scramble};
    use crate::select::{Call, Ejection, Outcome, Pick, Picker};

    const SEEDS: std::ops::Range<u64> = 0..30;
    const NEVER: u64 = 1 << 40;

    fn at(millis: u64) -> Time {
        Time::from_nanos(1) + Duration::from_millis(millis)
    }

    fn picker(fleet: &Fleet, balancer: &str, seed: u64) -> Picker {
        let balancer = balancer.parse::<BalancerName>().unwrap().balancer();
        Picker::new(fleet.reader(), "web").with_seed(seed).with_balancer(balancer)
    }

    fn is_first(pick: &Pick) -> bool {
        pick.instance().id.as_str() == "0000"
    }

    /// Makes eight rounds of 100 calls, ten a second, and returns how many of each round are lost. `answer_after` gets
    /// the number of a call and its pick. The caller gives up after `patience`. Times are in milliseconds.
    fn lost(picker: &Picker, patience: u64, answer_after: impl Fn(u64, &mut Pick) -> u64) -> [u32; 8] {
        let mut lost = [0; 8];
        let mut open = BTreeMap::<(u64, u64), (Pick, bool)>::new();
        for call in 0..800 {
            let now = call * 100;
            while let Some(entry) = open.first_entry().filter(|entry| entry.key().0 <= now) {
                let ((end, _), (pick, is_answered)) = entry.remove_entry();
                if is_answered { pick.finish_at(Outcome::Succeeded, at(end)) } else { pick.cancel_at(at(end)) }
            }
            let mut pick = picker.pick_at(&Call::new(), at(now)).unwrap();
            let after = answer_after(call, &mut pick);
            lost[call as usize / 100] += u32::from(after >= patience);
            open.insert((now + after.min(patience), call), (pick, after < patience));
        }
        lost
    }

    /// The first instance hangs from the call `from` on.
    fn hangs(from: u64) -> impl Fn(u64, &mut Pick) -> u64 {
        move |call, pick| if call >= from && is_first(pick) { NEVER } else { 5 + scramble(call) % 3 }
    }

    fn ejections(picker: &Picker) -> u64 {
        let stats = picker.stats();
        stats.for_failures + stats.for_success_rate + stats.prevented
    }

    #[test]
    fn a_hung_instance_loses_its_calls() {
        let fleet = Fleet::of_weights(&[1; 3]);
        for seed in SEEDS {
            for (round, patience) in [(1, 1_000), (0, 1_000), (1, 50), (1, NEVER)] {
                let lost = lost(&picker(&fleet, "ewma", seed), patience, hangs(round as u64 * 100));
                let is_few = lost[round] <= 12 && lost[round + 1..].iter().all(|lost| *lost <= 3);
                assert!(is_few, "seed {seed}, patience {patience}: {lost:?}");
            }
        }
    }

    #[test]
    fn a_balancer_that_ignores_latency_ejects_a_hung_instance_whether_or_not_callers_give_up() {
        let fleet = Fleet::of_weights(&[1; 3]);
        for patience in [200, 1_000, NEVER] {
            let picker = picker(&fleet, "round_robin", 1);
            let lost = lost(&picker, patience, hangs(100));
            assert!(lost[1] <= 12 && lost[2..].iter().all(|lost| *lost <= 1), "patience {patience}: {lost:?}");
            assert_eq!(picker.stats().ejected_now, 1);
        }
        let never = picker(&fleet, "round_robin", 1).with_ejection(Ejection::never()).unwrap();
        lost(&never, 1_000, hangs(100));
        assert_eq!(ejections(&never), 0);
    }

    #[test]
    fn an_instance_that_answers_again_comes_back() {
        let fleet = Fleet::of_weights(&[1; 3]);
        let picker = picker(&fleet, "round_robin", 1);
        lost(&picker, 1_000, |call, pick| if call < 200 { hangs(100)(call, pick) } else { 5 });
        assert_eq!((picker.stats().returned, picker.stats().ejected_now), (1, 0));
    }

    #[test]
    fn long_polls_and_slow_services_eject_nothing() {
        let fleet = Fleet::of_weights(&[1; 3]);
        type Delay = fn(u64, u64) -> u64;
        let services: [(&str, Delay); 5] = [
            ("no poll is answered", |_, _| NEVER),
            ("polls are answered at any time", |_, random| random % 30_000),
            ("some polls are answered at once", |_, random| if random % 4 == 0 { 5 } else { NEVER }),
            ("some calls are polls", |_, random| if random % 10 == 0 { NEVER } else { 5 }),
            ("all instances become slow", |call, _| if call < 100 { 5 } else { NEVER }),
        ];
        for (service, delay) in services {
            for seed in SEEDS {
                for (balancer, patience) in [("ewma", 1_000), ("ewma", 20_000), ("random", 20_000)] {
                    let picker = picker(&fleet, balancer, seed);
                    lost(&picker, patience, |call, _| delay(call, pair_hash(seed, call)));
                    assert_eq!(ejections(&picker), 0, "{service}: {balancer}, patience {patience}, seed {seed}");
                }
            }
        }
    }

    #[test]
    fn slow_answers_do_not_let_one_bad_key_eject_its_owner() {
        let fleet = Fleet::of_weights(&[1]);
        let picker = Picker::new(fleet.reader(), "web");
        let pick = |key: u64, now| picker.pick_at(&Call::by_key(&key.to_le_bytes()), at(now)).unwrap();
        let mut open = pick(0, 0);
        for key in 1..15 {
            // The call of this key finds the earlier one waiting.
            let overlapping = pick(key, key * 600);
            open.finish_at(Outcome::Succeeded, at(key * 600));
            overlapping.finish_at(Outcome::Succeeded, at(key * 600));
            open = pick(key, key * 600);
        }
        (9_000..9_010).for_each(|now| pick(99, now).finish_at(Outcome::Failed, at(now)));
        assert_eq!(ejections(&picker), 0);
    }

    #[test]
    fn a_pause_of_a_second_and_a_half_ejects_nothing() {
        let fleet = Fleet::of_weights(&[1; 3]);
        let picker = picker(&fleet, "round_robin", 1);
        lost(&picker, 200, |call, pick| if call < 115 { hangs(100)(call, pick) } else { 5 });
        assert_eq!(ejections(&picker), 0);
    }

    #[test]
    fn the_loser_of_a_hedge_is_slow_but_not_ejected() {
        let fleet = Fleet::of_weights(&[1; 3]);
        let picker = picker(&fleet, "round_robin", 1);
        lost(&picker, 900, |call, pick| {
            pick.mark_hedged();
            hangs(100)(call, pick)
        });
        assert_eq!(ejections(&picker), 0);
        assert_eq!(picker.candidates().unwrap()[0].latency(), Some(Duration::from_millis(900)));
    }

    #[test]
    fn an_open_body_is_no_wait() {
        let fleet = Fleet::of_weights(&[1; 3]);
        let picker = picker(&fleet, "round_robin", 1);
        let streaming = Arc::clone(&picker.candidates().unwrap()[0]);
        let _body = streaming.in_flight();
        lost(&picker, 1_000, |_, _| 5);
        assert_eq!(ejections(&picker), 0);
        assert!(streaming.call_stats.latency_at(at(85_000), LATENCY_DECAY_NANOS) < 6e6);
    }

    #[test]
    fn a_dropped_pick_reads_the_clock_only_if_it_began_by_that_clock() {
        let fleet = Fleet::of_weights(&[1]);
        let picker = picker(&fleet, "ewma", 1);
        let latency = || picker.candidates().unwrap()[0].latency();
        drop(picker.pick_at(&Call::new(), at(0)).unwrap());
        assert_eq!(latency(), None);
        drop(picker.pick().unwrap());
        assert!(latency().is_some());
    }
}
