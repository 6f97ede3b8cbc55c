//! Shows that a mechanism of the detector is needed: without it, the scenario that `mechanisms.md` names fails.

use std::sync::LazyLock;

use rayon::prelude::*;
use tidings_core::detector::DetectorMechanism;

use crate::run::{RunOptions, run};
use crate::scenario::library;

/// The last cell in the row of a mechanism.
fn last_cell(mechanism: DetectorMechanism) -> Option<&'static str> {
    static TABLE: LazyLock<String> = LazyLock::new(|| {
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/mechanisms.md")).expect("it is there")
    });
    let row = TABLE.lines().find(|line| line.starts_with(&format!("| `{mechanism:?}` |")))?;
    row.rsplit('|').nth(1).map(|cell| cell.trim_matches([' ', '`']))
}

fn passes_without(name: &str, mechanism: DetectorMechanism) -> bool {
    let mut scenario = library::scenario(name).unwrap();
    scenario.tuning.leave_out(mechanism);
    run(&scenario, 1, RunOptions::default()).is_pass()
}

/// `.ci/scenarios` shows that each scenario passes with this seed if nothing is left out.
#[test]
fn each_scenario_of_the_table_fails_without_its_mechanism() {
    let is_wrongly_listed =
        |mechanism: &&DetectorMechanism| last_cell(**mechanism).is_none_or(|name| passes_without(name, **mechanism));
    let wrong: Vec<_> = DetectorMechanism::ALL.par_iter().filter(is_wrongly_listed).collect();
    assert!(wrong.is_empty(), "they have no row, or their scenarios pass without them: {wrong:?}");
}
