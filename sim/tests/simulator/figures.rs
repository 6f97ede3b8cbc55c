//! Each figure of a run has a scenario in `tests/figures` whose answer follows from its timeline and its network.

use std::collections::BTreeSet;
use std::fs;

use tidings_sim::glossary::{meaning, metrics};
use tidings_sim::html::{RunResult, page};
use tidings_sim::run::{RunOptions, RunSummary, run};
use tidings_sim::scenario::Scenario;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/figures");

fn scenario(name: &str) -> (String, Scenario) {
    let text = fs::read_to_string(format!("{FOLDER}/{name}")).expect("it exists");
    let scenario = Scenario::parse(&text, name).expect("it is valid");
    (text, scenario)
}

/// The statistics of one measurement have the same explanation.
fn measurement(figure: &str) -> &'static str {
    meaning(figure).unwrap_or_else(|| panic!("glossary.txt lacks {figure}")).explanation
}

/// The limits for a figure also hold for the other statistics of its measurement, unless those have their own.
#[test]
fn every_figure_has_a_scenario_with_a_known_answer() {
    let (mut checked, mut wrong) = (BTreeSet::new(), Vec::new());
    for entry in fs::read_dir(FOLDER).expect("it exists") {
        let name = entry.expect("it can be read").file_name().into_string().expect("text");
        let (_, scenario) = scenario(&name);
        let outcome = run(&scenario, 1, RunOptions::default());
        assert!(outcome.is_pass() || scenario.known_to_fail.is_some(), "{name}: {:#?}", outcome.failures);
        for (figure, value) in &outcome.figures {
            let related = scenario.expect.iter().filter(|limit| measurement(&limit.figure) == measurement(figure));
            let Some(limit) = related.min_by_key(|limit| limit.figure != *figure) else { continue };
            let range = limit.at_least.expect("a lower limit") - 1e-6..=limit.at_most.expect("an upper limit") + 1e-6;
            wrong.extend((!range.contains(value)).then(|| format!("{name}: {figure} is {value}, not in {range:?}")));
            checked.insert(figure.clone());
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    let unchecked: Vec<String> = metrics().filter(|figure| !checked.contains(figure)).collect();
    assert!(unchecked.is_empty(), "these figures have no known answer: {unchecked:?}");
}

#[test]
fn the_summary_and_the_report_name_the_healing_and_the_member_that_was_in_no_view() {
    let (text, mut scenario) = scenario("partition.toml");
    // Without the last step, healing counts from the end of the partition.
    scenario.timeline.pop();
    let summary = RunSummary::of_seeds("partition", &scenario, 1, 1, false);
    let answer = summary.answer().split_whitespace().collect::<Vec<_>>().join(" ");
    let result = RunResult::new(&text, Vec::new(), &scenario, summary.outcomes[0].clone());
    let report = page(&[("run".to_owned(), serde_json::from_value(serde_json::json!(result)).expect("a result"))]);
    let (open, _) = report.split_once("<details>").expect("the rest is folded");
    for (shown, healing) in [(&*answer, "the cluster healed: all views"), (open, "The cluster is whole again")] {
        assert!(shown.contains(healing) && shown.contains("in no other view: 1. The longest was host 8"), "{shown}");
    }
}
