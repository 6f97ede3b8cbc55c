//! Runs the reduced scenarios of bugs that random trials have found. Each file names a seed that fails without the fix.
//! A change of the timing can move a fault to another seed, so each runs with many. `.ci/full` runs 200.

use rayon::prelude::*;
use tidings_sim::fuzz::REGRESSIONS;
use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::Scenario;

/// About how many members run in all seeds of one scenario together.
const MEMBERS_EACH: usize = 200;

#[test]
fn each_reduced_scenario_passes_with_its_seed_and_with_others() {
    let mut failures = Vec::new();
    for (name, text) in REGRESSIONS {
        let scenario = Scenario::parse(text, name).unwrap();
        let named = text.lines().find_map(|line| line.strip_prefix("# Seed: ")).expect(name).parse().unwrap();
        let others = 1..=(MEMBERS_EACH / scenario.topology.nodes) as u64;
        failures.par_extend(others.into_par_iter().chain([named]).filter_map(|seed| {
            let what = run(&scenario, seed, RunOptions::default()).failures.pop()?;
            Some(format!("tidings-sim run sim/tests/regressions/{name}.toml --seed {seed}: {what}"))
        }));
    }
    assert!(failures.is_empty(), "{failures:#?}");
}
