//! Checks settings against the short scenarios of the library, because the user's wishes do not say what may happen
//! when a link is cut or a member returns. Only correctness counts here. The wishes say how soon things must happen.
//!
//! A test makes these checks for the usual settings, so `tune` makes them only for others.

use std::ops::RangeInclusive;
use std::time::Duration;

use rayon::prelude::*;
use tidings_core::detector::DetectorSettings;
use tidings_core::node::Tuning;

use super::measure::TrialObserver;
use crate::run::{RunOptions, run};
use crate::scenario::library;
use crate::scenario::units::Span;
use crate::scenario::{Scenario, TuningSpec};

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

/// The intervals that the test covers with the default timeout, and the timeouts with the default interval.
const TESTED_INTERVALS_MS: [u64; 9] = [200, 300, 400, 600, 800, 1_000, 1_500, 2_000, 3_000];
const TESTED_TIMEOUTS_MS: [u64; 5] = [100, 150, 200, 300, 400];
/// The user names the pauses, so they can have any length. The test covers each timing at both ends of these ranges.
const TESTED_MACHINE_PAUSES: RangeInclusive<Duration> = Duration::ZERO..=Duration::from_secs(3);
const TESTED_PROCESS_PAUSES: RangeInclusive<Duration> = Duration::from_millis(900)..=Duration::from_secs(3);

/// Pairs of an interval and a timeout. The first has the defaults.
fn tested_timings() -> impl Iterator<Item = [Duration; 2]> {
    let defaults = Tuning::default().detector;
    let intervals = TESTED_INTERVALS_MS.map(|ms| [Duration::from_millis(ms), defaults.probe_timeout]);
    let timeouts = TESTED_TIMEOUTS_MS.map(|ms| [defaults.probe_interval, Duration::from_millis(ms)]);
    [[defaults.probe_interval, defaults.probe_timeout]].into_iter().chain(intervals).chain(timeouts)
}

/// Whether the test covers the settings that `tune` changes, and all others have their defaults.
pub(super) fn is_tested(tuning: &Tuning) -> bool {
    let DetectorSettings { probe_interval, machine_pause, process_pause, .. } = tuning.detector;
    let intervals = TESTED_INTERVALS_MS.map(Duration::from_millis);
    let is_between = intervals.array_windows().any(|[low, high]| (low..=high).contains(&&probe_interval));
    let between = is_between.then(|| [probe_interval, DetectorSettings::default().probe_timeout]);
    let is_it =
        |[interval, timeout]: [_; 2]| *tuning == defaults_with([interval, timeout, machine_pause, process_pause]);
    TESTED_MACHINE_PAUSES.contains(&machine_pause)
        && TESTED_PROCESS_PAUSES.contains(&process_pause)
        && tested_timings().chain(between).any(is_it)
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
        // Signatures and messages would only make the check slower.
        let scenario =
            Scenario { tuning: TuningSpec::of(tuning), identities: None, messaging: None, ..scenario.clone() };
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

    /// Each timing with the shortest and the longest pauses, and the default timing with pauses between these.
    fn tested_settings() -> Vec<[Duration; 4]> {
        let shortest = [*TESTED_MACHINE_PAUSES.start(), *TESTED_PROCESS_PAUSES.start()];
        let longest = [*TESTED_MACHINE_PAUSES.end(), *TESTED_PROCESS_PAUSES.end()];
        let ends = tested_timings().flat_map(|timing| [(timing, shortest), (timing, longest)]);
        let default = tested_timings().next().expect("it is the first");
        let between = [[400, 900], [1_000, 1_500], [2_000, 900], [3_000, 900], [0, 3_000]];
        let between = between.map(|pauses| (default, pauses.map(Duration::from_millis)));
        ends.chain(between)
            .map(|([interval, timeout], [machine, process])| [interval, timeout, machine, process])
            .collect()
    }

    #[test]
    #[ignore = "takes minutes; `.ci/full tune-safe` runs it"]
    fn the_usual_settings_are_safe() {
        let all = scenarios();
        let failure = |values: [Duration; 4]| {
            let tuning = defaults_with(values);
            assert!(is_tested(&tuning), "{values:?}");
            let result = check(&all, (&tuning, &Tuning::default()), 1, &Patient).expect("there is time");
            result.err().map(|what| format!("{values:?}: {what}"))
        };
        let failures: Vec<_> = tested_settings().into_iter().filter_map(failure).collect();
        assert!(failures.is_empty(), "{failures:#?}");
    }

    #[test]
    fn other_settings_are_checked_at_each_call() {
        assert!(is_tested(&Tuning::default()) && is_tested(&tuning(&["probe_interval=1s", "machine_pause=2s"])));
        assert!(!is_tested(&tuning(&["probe_interval=600ms", "probe_timeout=100ms"])));
        for other in ["probe_interval=4s", "probe_timeout=40ms", "machine_pause=4s", "probe_attempts=1"] {
            assert!(!is_tested(&tuning(&[other])), "{other}");
        }
    }

    #[test]
    fn a_time_limit_that_the_user_did_not_ask_for_does_not_count() {
        let slow = tuning(&["probe_interval=4s", "probe_timeout=600ms"]);
        let limited =
            Scenario { tuning: TuningSpec::of(&slow), ..library::scenario("stopped-for-long").expect("it exists") };
        assert!(!run(&limited, 1, RunOptions::default()).is_pass(), "the scenario has a time limit");
        assert_eq!(checked("stopped-for-long", &slow, &Tuning::default()), Ok(()));
    }

    #[test]
    fn settings_with_which_members_are_wrong_are_refused_unless_those_in_use_are_wrong_too() {
        let bad = tuning(&["probe_timeout=1ms", "probe_attempts=1", "evict_after=1s"]);
        let wrong = scenarios().into_iter().find(|(name, _)| checked(name, &bad, &Tuning::default()).is_err());
        let (name, _) = wrong.expect("a scenario shows it");
        assert_eq!(checked(name, &bad, &bad), Ok(()), "{name}");
    }
}
