//! Shows that a mechanism of the detector is needed: without it, the scenario that `mechanisms.md` names fails, or the
//! figure that it names leaves the baseline.

use rayon::prelude::*;
use tidings_core::detector::DetectorMechanism;

use crate::baseline::Baseline;
use crate::run::{RunOptions, run};
use crate::scenario::library;

fn read(file: &str) -> String {
    std::fs::read_to_string(format!("{}/{file}", env!("CARGO_MANIFEST_DIR"))).expect("it is there")
}

/// What goes wrong without the mechanism. `None` if nothing does, or if the table has no row for it.
fn harm_without(mechanism: DetectorMechanism, table: &str) -> Option<String> {
    let row = table.lines().find(|line| line.starts_with(&format!("| `{mechanism:?}` |")))?;
    let cell = row.rsplit('|').nth(1)?.replace(['`', ' '], "");
    let (name, figure) = cell.split_once(':').unwrap_or((&cell, ""));
    let mut scenario = library::scenario(name).unwrap();
    scenario.tuning.leave_out(mechanism);
    if figure.is_empty() {
        return run(&scenario, 1, RunOptions::default()).failures.pop();
    }
    let mut measured = match Baseline::measure(&[(name, scenario)], 1) {
        Ok(measured) => measured,
        Err(failure) => return Some(failure),
    };
    let mut stored = Baseline::parse(&read("baseline.txt")).unwrap();
    for baseline in [&mut measured, &mut stored] {
        baseline.retain(|one, its_figure| (one, its_figure) == (name, figure));
    }
    measured.differences(&stored).pop()
}

/// `.ci/scenarios` shows that each scenario passes and agrees with the baseline if nothing is left out.
#[test]
fn each_scenario_of_the_table_fails_without_its_mechanism() {
    let table = read("../docs/design/mechanisms.md");
    let is_wrongly_listed = |mechanism: &&DetectorMechanism| {
        harm_without(**mechanism, &table).inspect(|harm| println!("without {mechanism:?}: {harm}")).is_none()
    };
    let wrong: Vec<_> = DetectorMechanism::ALL.par_iter().filter(is_wrongly_listed).collect();
    assert!(wrong.is_empty(), "they have no row, or their scenarios are as good without them: {wrong:?}");
}
