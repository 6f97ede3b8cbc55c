//! Runs the reduced scenarios of bugs that random trials have found. Each file names a seed that fails without the fix.

use std::fs;
use std::path::Path;

use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::Scenario;

#[test]
fn each_reduced_scenario_passes_with_its_seed() {
    let files = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/regressions")).unwrap();
    let mut failures = Vec::new();
    for path in files.map(|file| file.unwrap().path()) {
        let name = path.display().to_string();
        let text = fs::read_to_string(&path).unwrap();
        let seed = text.lines().find_map(|line| line.strip_prefix("# Seed: ")).expect(&name).parse().unwrap();
        let outcome = run(&Scenario::parse(&text, &name).unwrap(), seed, RunOptions::default());
        failures.extend(outcome.failures.iter().map(|what| format!("tidings-sim run {name} --seed {seed}: {what}")));
    }
    assert!(failures.is_empty(), "{failures:#?}");
}
