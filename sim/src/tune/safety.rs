//! Checks settings against the short scenarios of the library, because the user's wishes do not say what may happen
//! when a link is cut or a member returns. Only correctness counts here. The wishes say how soon things must happen.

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
        let what = failure(scenario, tuning).filter(|_| failure(scenario, in_use).is_none());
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
