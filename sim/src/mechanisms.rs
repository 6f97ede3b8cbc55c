//! Shows that a mechanism of the detector is needed: without it, the scenario that `mechanisms.md` names fails.

use rayon::prelude::*;
use tidings_core::detector::DetectorMechanism;

use crate::library;
use crate::run::{RunOptions, run};

/// The last cell in the row of a mechanism.
fn last_cell(table: &str, mechanism: DetectorMechanism) -> Option<&str> {
    let row = table.lines().find(|line| line.starts_with(&format!("| `{mechanism:?}` |")))?;
    row.rsplit('|').nth(1).map(|cell| cell.trim_matches([' ', '`']))
}

/// `.ci/scenarios` shows that each scenario passes with this seed if nothing is left out.
#[test]
fn each_scenario_of_the_table_fails_without_its_mechanism() {
    let (shown, unshown) = include_str!("../mechanisms.md").split_once("## Without a scenario").unwrap();
    let is_wrongly_listed = |mechanism: &&DetectorMechanism| {
        let Some(name) = last_cell(shown, **mechanism) else { return last_cell(unshown, **mechanism).is_none() };
        let mut scenario = library::scenario(name).unwrap();
        scenario.tuning.leave_out(**mechanism);
        run(&scenario, 1, RunOptions::default()).is_pass()
    };
    let wrong: Vec<_> = DetectorMechanism::ALL.par_iter().filter(is_wrongly_listed).collect();
    assert!(wrong.is_empty(), "they have no row, or their scenarios pass without them: {wrong:?}");
}
