//! Checks settings against the short scenarios of the library, because the user's wishes do not say what may happen
//! when a link is cut or a member returns. Only correctness counts here. The wishes say how soon things must happen.
//!
//! A test makes these checks for the usual range of settings, so `tune` makes them only for others.

use std::ops::RangeInclusive;
use std::time::Duration;

use rayon::prelude::*;
use tidings_core::node::Tuning;

use super::measure::TrialObserver;
use crate::library;
use crate::run::{RunOptions, run};
use crate::scenario::{Scenario, TuningSpec};
use crate::units::Span;

/// The metrics whose limits say that the members were right, at whatever speed.
const CORRECTNESS_FIGURES: &[&str] = &[
    "avoided_by_others",
    "false_downs",
    "false_downs_at_healthy",
    "ghosts_max",
    "gone_told_up",
    "read_healthy_after_min",
    "read_stale_after_max",
    "renewals",
];

/// The time that a cluster gets to join and to converge, if its scenario allows less.
const PATIENCE: Span = Span::from_secs(600);

/// The ranges that the test covers, in milliseconds.
const TESTED_INTERVALS: RangeInclusive<u64> = 200..=3_000;
const TESTED_TIMEOUTS: RangeInclusive<u64> = 80..=400;
const TESTED_MACHINE_PAUSES: RangeInclusive<u64> = 0..=3_000;
const TESTED_PROCESS_PAUSES: RangeInclusive<u64> = 900..=3_000;

/// Whether the settings that `tune` changes are within the tested ranges, and all others have their defaults.
pub(super) fn is_tested(tuning: &Tuning) -> bool {
    let detector = &tuning.detector;
    let values = [detector.probe_interval, detector.probe_timeout, detector.machine_pause, detector.process_pause];
    let ranges = [TESTED_INTERVALS, TESTED_TIMEOUTS, TESTED_MACHINE_PAUSES, TESTED_PROCESS_PAUSES];
    let is_within = |(value, range): (&Duration, RangeInclusive<u64>)| range.contains(&(value.as_millis() as u64));
    values.iter().zip(ranges).all(is_within) && *tuning == defaults_with(values)
}

fn defaults_with([probe_interval, probe_timeout, machine_pause, process_pause]: [Duration; 4]) -> Tuning {
    let mut tuning = Tuning::default();
    tuning.detector.probe_interval = probe_interval;
    tuning.detector.probe_timeout = probe_timeout;
    tuning.detector.machine_pause = machine_pause;
    tuning.detector.process_pause = process_pause;
    tuning
}

/// The short scenarios of the library, without their time limits.
pub(super) fn scenarios() -> Vec<(&'static str, Scenario)> {
    library::short().into_iter().map(|(name, scenario)| (name, without_time_limits(scenario))).collect()
}

fn without_time_limits(mut scenario: Scenario) -> Scenario {
    scenario.expect.retain(|expect| CORRECTNESS_FIGURES.contains(&expect.figure.as_str()));
    scenario.timeline.retain(|step| step.get_ref().settle_within.is_none());
    scenario.settle.within = scenario.settle.within.max(PATIENCE);
    if !scenario.topology.join_within.is_zero() {
        scenario.topology.join_within = scenario.topology.join_within.max(PATIENCE);
    }
    scenario
}

/// Runs `scenarios` with `tuning`. The error names the first one that fails, unless it fails with the settings `in_use`
/// too. `None` if the time was up before the end.
pub(super) fn check(
    scenarios: &[(&'static str, Scenario)],
    (tuning, in_use): (&Tuning, &Tuning),
    seed: u64,
    observer: &dyn TrialObserver,
) -> Option<Result<(), String>> {
    let failure = |scenario: &Scenario, tuning| {
        let scenario = Scenario { tuning: TuningSpec::of(tuning), ..scenario.clone() };
        run(&scenario, seed, RunOptions::default()).failures.into_iter().next()
    };
    let first_problem = scenarios.par_iter().with_max_len(1).find_map_first(|(name, scenario)| {
        if observer.is_over() {
            return Some(None);
        }
        let what = failure(scenario, tuning);
        let is_worse = what.is_some() && failure(scenario, in_use).is_none();
        let what = if is_worse { what } else { None };
        observer.note_run(1.0 / scenarios.len() as f64);
        what.map(|what| Some(Err(format!("the scenario {name} fails with seed {seed}: {what}"))))
    });
    first_problem.unwrap_or(Some(Ok(())))
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Patient;

    impl TrialObserver for Patient {
        fn is_over(&self) -> bool {
            false
        }

        fn note_run(&self, _: f64) {}
    }

    fn tuning(settings: &[&str]) -> Tuning {
        let mut tuning = Tuning::default();
        for text in settings {
            let (setting, value) = tidings_core::settings::parse(text).expect("a setting");
            setting.set(&mut tuning, value).expect("in its range");
        }
        tuning
    }

    fn checked(name: &str, settings: &Tuning, in_use: &Tuning) -> Result<(), String> {
        let one: Vec<_> = scenarios().into_iter().filter(|(other, _)| *other == name).collect();
        assert_eq!(one.len(), 1, "{name} is a short scenario");
        check(&one, (settings, in_use), 1, &Patient).expect("there is time")
    }

    /// Each corner of the tested ranges, and each interval and timeout between them that `tune` tries.
    fn tested_settings() -> Vec<[u64; 4]> {
        let ranges = [TESTED_INTERVALS, TESTED_TIMEOUTS, TESTED_MACHINE_PAUSES, TESTED_PROCESS_PAUSES];
        let end = |corner: usize, at: usize| *if corner >> at & 1 == 0 { ranges[at].start() } else { ranges[at].end() };
        let corners = (0..16).map(|corner| std::array::from_fn(|at| end(corner, at)));
        let between = [
            [300, 300, 1_000, 900],
            [400, 200, 0, 1_500],
            [450, 80, 400, 900],
            [450, 80, 2_000, 900],
            [600, 150, 0, 2_000],
            [800, 100, 1_500, 900],
            [1_000, 80, 0, 900],
            [1_500, 150, 800, 2_500],
            [2_000, 200, 0, 900],
        ];
        corners.chain(between).collect()
    }

    #[test]
    #[ignore = "takes minutes; `.ci/full tune-safe` runs it"]
    fn the_tested_ranges_are_safe() {
        let all = scenarios();
        let failure = |values: [u64; 4]| {
            let tuning = defaults_with(values.map(Duration::from_millis));
            assert!(is_tested(&tuning), "{values:?}");
            let result = check(&all, (&tuning, &Tuning::default()), 1, &Patient).expect("there is time");
            result.err().map(|what| format!("{values:?}: {what}"))
        };
        let failures: Vec<_> = tested_settings().into_iter().filter_map(failure).collect();
        assert!(failures.is_empty(), "{failures:#?}");
    }

    #[test]
    fn settings_beyond_the_tested_ranges_are_checked_at_each_call() {
        assert!(is_tested(&Tuning::default()) && is_tested(&tuning(&["probe_interval=1s", "machine_pause=2s"])));
        for other in ["probe_interval=4s", "probe_timeout=40ms", "machine_pause=4s", "probe_attempts=1"] {
            assert!(!is_tested(&tuning(&[other])), "{other}");
        }
    }

    #[test]
    fn a_time_limit_that_the_user_did_not_ask_for_does_not_count() {
        let slow = tuning(&["probe_interval=4s", "probe_timeout=600ms"]);
        let limited =
            Scenario { tuning: TuningSpec::of(&slow), ..library::scenario("killed-half").expect("it exists") };
        assert!(!run(&limited, 1, RunOptions::default()).is_pass(), "the scenario has a time limit");
        assert_eq!(checked("killed-half", &slow, &Tuning::default()), Ok(()));
    }

    #[test]
    fn settings_with_which_members_are_wrong_are_refused_unless_those_in_use_are_wrong_too() {
        let bad = tuning(&["probe_timeout=1ms", "probe_attempts=1", "evict_after=1s"]);
        let wrong = scenarios().into_iter().find(|(name, _)| checked(name, &bad, &Tuning::default()).is_err());
        let (name, _) = wrong.expect("a scenario shows it");
        assert_eq!(checked(name, &bad, &bad), Ok(()), "{name}");
    }
}
