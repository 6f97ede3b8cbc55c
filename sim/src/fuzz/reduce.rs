//! Reduces a failing scenario to one from which no single part can be removed.

use std::fs;
use std::io;
use std::path::Path;

use super::NODES_MIN;
use crate::run::{RunOptions, RunOutcome, run};
use crate::scenario::{Scenario, Workload};
use crate::world::link::Preset;

/// How many words tell the kinds of failures apart.
const KIND_WORDS: usize = 12;

/// Reduces a scenario that fails with this seed, and writes it to a file in `dir`. Returns the failure and the command
/// that replays it.
///
/// # Errors
/// If the file cannot be written.
pub fn write_reduced(scenario: &Scenario, seed: u64, dir: &Path) -> io::Result<String> {
    let kind_in = |scenario: &Scenario| kind_of_failure(&run(scenario, seed, RunOptions::default()));
    let kind = kind_in(scenario);
    let scenario = reduce(scenario.clone(), |smaller| kind_in(smaller) == kind);
    let outcome = run(&scenario, seed, RunOptions::default());
    let path = dir.join(format!("fuzz-{seed}.toml"));
    let name = path.display();
    fs::write(&path, file(&scenario, &outcome, &name.to_string()))?;
    let failure = outcome.failures.first().map_or("", String::as_str);
    Ok(format!("FAILED seed {seed}: {failure}\n  replay: tidings-sim run {name} --seed {seed}"))
}

/// The first words of the first failure, without numbers and ids. A reduction must keep these: without its joins, a
/// scenario may kill all members but one, and fail for what is not promised.
fn kind_of_failure(outcome: &RunOutcome) -> Option<Vec<String>> {
    let words = outcome.failures.first()?.split_whitespace();
    Some(words.filter(|word| !word.contains(char::is_numeric)).take(KIND_WORDS).map(str::to_owned).collect())
}

/// Each pass tries every removal once. Late steps go first, because removing one changes less of the run.
fn reduce(mut scenario: Scenario, fails: impl Fn(&Scenario) -> bool) -> Scenario {
    loop {
        let before = scenario.to_toml();
        let mut try_change = |change: &dyn Fn(&mut Scenario)| {
            let mut smaller = scenario.clone();
            change(&mut smaller);
            if smaller.to_toml() != scenario.to_toml() && fails(&smaller) {
                scenario = smaller;
            }
            scenario.timeline.len()
        };
        let steps = try_change(&|smaller| smaller.topology.link = None);
        for index in (0..steps).rev() {
            try_change(&|smaller| drop(smaller.timeline.remove(index)));
        }
        try_change(&|smaller| {
            smaller.workload = Workload { instances: smaller.workload.instances, ..Workload::default() }
        });
        try_change(&|smaller| smaller.topology.network = Preset::Lan);
        for quarters in 2..=4 {
            try_change(&|smaller| {
                let nodes = &mut smaller.topology.nodes;
                *nodes = ((*nodes - 1) * quarters / 4).max(NODES_MIN.min(*nodes));
            });
        }
        if scenario.to_toml() == before {
            return scenario;
        }
    }
}

/// The text of a file for a failing scenario: the failures, the command that replays it, and the scenario.
fn file(scenario: &Scenario, outcome: &RunOutcome, name: &str) -> String {
    let mut text = format!("# Found by fuzzing with seed {}. The failures:\n", outcome.seed);
    for failure in &outcome.failures {
        for line in failure.lines() {
            text += &format!("#   {}\n", line.chars().take(110).collect::<String>());
        }
    }
    text += &format!("# Replay: tidings-sim run {name} --seed {}\n\n", outcome.seed);
    text + &scenario.to_toml()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fuzz::{draw, draw_overlapping};
    use crate::scenario::Expect;

    #[test]
    fn only_the_steps_that_the_failure_needs_are_left() {
        let scenario = draw_overlapping(1_107_526, &[]);
        assert!(scenario.timeline.len() > 40);
        let times = |scenario: &Scenario| scenario.timeline.iter().map(|step| step.get_ref().at).collect::<Vec<_>>();
        let needed = [3, 17, 38].map(|index| times(&scenario)[index]);
        let reduced = reduce(scenario, |smaller| needed.iter().all(|at| times(smaller).contains(at)));
        assert_eq!(times(&reduced), needed);
    }

    #[test]
    fn a_scenario_that_always_fails_is_written_without_its_steps() {
        let mut scenario = draw(3, &[]);
        scenario.expect = vec![Expect::at_most("heal_ms", -1.0)];
        let dir = tempfile::tempdir().unwrap();
        assert!(write_reduced(&scenario, 3, dir.path()).unwrap().ends_with("fuzz-3.toml --seed 3"));
        let written = Scenario::parse(&fs::read_to_string(dir.path().join("fuzz-3.toml")).unwrap(), "reduced").unwrap();
        assert_eq!((written.timeline.len(), written.topology.nodes), (0, NODES_MIN));
    }
}
