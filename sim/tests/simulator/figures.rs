//! Each figure of a run has a scenario in `tests/figures` whose answer follows from its timeline and its network.

use std::collections::BTreeSet;
use std::fs;

use tidings_sim::figures::glossary::{meaning, metrics};
use tidings_sim::html::{RunResult, page};
use tidings_sim::run::{RunOptions, RunOutcome, RunSummary, run};
use tidings_sim::scenario::{Expect, Scenario};
use tidings_sim::sweep;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/figures");

fn scenario(name: &str) -> (String, Scenario) {
    let text = fs::read_to_string(format!("{FOLDER}/{name}")).expect("it exists");
    let scenario = Scenario::parse(&text, name).expect("it is valid");
    (text, scenario)
}

/// In a scenario, only a bug raises these. Unit tests of the runner forge their causes.
const ZERO_IN_EVERY_SCENARIO: [&str; 2] = ["imports_reverted", "refused_versions"];

/// The statistics of one measurement have the same explanation and the same first word.
fn measurement(figure: &str) -> (&'static str, Option<&str>) {
    (meaning(figure).unwrap_or_else(|| panic!("glossary.txt lacks {figure}")).explanation, figure.split('_').next())
}

/// The limits for a figure also hold for the other statistics of its measurement, unless those have their own.
#[test]
fn every_figure_has_a_scenario_with_a_known_answer_above_zero() {
    let (mut checked, mut wrong) = (BTreeSet::new(), Vec::new());
    for entry in fs::read_dir(FOLDER).expect("it exists") {
        let name = entry.expect("it can be read").file_name().into_string().expect("text");
        let (_, scenario) = scenario(&name);
        let mut outcome = run(&scenario, 1, RunOptions::default());
        assert!(outcome.is_pass() || scenario.known_to_fail.is_some(), "{name}: {:#?}", outcome.failures);
        // A percentile of few events is stated only if it has a limit.
        let mut with_percentiles = scenario.clone();
        let percentiles = metrics().filter(|figure| figure.contains("_p9"));
        with_percentiles.expect.extend(percentiles.map(|figure| Expect::at_most(&figure, f64::MAX)));
        outcome.figures = run(&with_percentiles, 1, RunOptions::default()).figures;
        for (figure, value) in &outcome.figures {
            let related = scenario.expect.iter().filter(|limit| measurement(&limit.figure) == measurement(figure));
            let Some(limit) = related.min_by_key(|limit| limit.figure != *figure) else { continue };
            let range = limit.at_least.expect("a lower limit") - 1e-6..=limit.at_most.expect("an upper limit") + 1e-6;
            wrong.extend((!range.contains(value)).then(|| format!("{name}: {figure} is {value}, not in {range:?}")));
            if limit.at_least > Some(0.0) || ZERO_IN_EVERY_SCENARIO.contains(&figure.as_str()) {
                checked.insert(figure.clone());
            }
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
    for (shown, healing) in [(&*answer, "the cluster healed within"), (open, "The cluster has healed")] {
        assert!(shown.contains(healing) && shown.contains("in no other view: 1. The longest was host 8"), "{shown}");
        assert!(shown.contains("partition at 5s") && shown.contains("first noticed"), "{shown}");
    }
}

fn run_text(text: &str) -> RunOutcome {
    run(&Scenario::parse(text, "x").expect("it is valid"), 1, RunOptions::default())
}

#[test]
fn a_figure_that_does_not_apply_is_absent() {
    let quiet = "lasts = '5s'\ntopology = { nodes = 4, preloaded = true }\n";
    for (text, absent) in [
        (quiet.to_owned(), "avoided_all avoided_last ejected_last heal joined fault1 detect"),
        (quiet.to_owned(), "changes_seen drains_unconfirmed losses_noticed"),
        (format!("{quiet}mode = 'foca'"), "renewals refused partition streams well_out members_unlisted"),
        (format!("{quiet}messaging.values_per_s = 1"), "messages_lost answers_timed_out"),
        (format!("{quiet}timeline = [{{ lasts = '9ms', stop = '1' }}]"), "held_cleared faulty fault1_noticed"),
        (format!("{quiet}timeline = [{{ lasts = '1s', freeze = 'all' }}]"), "held two_minds state_changes"),
        (format!("{quiet}timeline = [{{ crash = '1' }}]"), "fault1_healed"),
        ("lasts = '5s'\ntopology.nodes = 1".to_owned(), "calls two_minds well_out joined"),
        ("lasts = '500ms'\ntopology.nodes = 2".to_owned(), "packets_in_worst bytes_in_worst"),
    ] {
        let figures = run_text(&text).figures;
        let is_absent = |name: &&String| absent.split(' ').any(|beginning| name.starts_with(beginning));
        assert!(figures.contains_key("false_downs"), "{text}");
        assert_eq!(figures.keys().find(is_absent), None, "{text}");
    }
}

#[test]
fn an_upper_limit_still_holds_for_a_figure_that_was_zero() {
    let passes = |limit| run_text(&format!("lasts = '1s'\ntopology.nodes = 2\nexpect = [{{ {limit} }}]")).is_pass();
    assert!(passes("figure = 'ejected_last_ms', at_most = 5"));
    assert!(!passes("figure = 'ejected_last_ms', at_least = 5"));
    assert!(!passes("figure = 'fault2_healed_ms', at_most = 5"));
    assert!(!passes("figure = 'held_marked_after_max_ms', at_most = 5"), "no host is paused");
    assert!(!passes("figure = 'messages_lost', at_most = 0"), "the scenario has no messaging");
    assert!(!passes("figure = 'changes_seen_everywhere', at_most = 0"), "it has no regions");
}

#[test]
fn overlapping_faults_have_their_own_figures() {
    let figures = run_text(
        "lasts = '40s'\ntopology.nodes = 12\ntimeline = [{ at = '2s', lasts = '20s', split = '6-11' }, \
         { at = '10s', lasts = '5s', kill = '3' }, { at = '30s', lasts = '5s', cut = { from = '0-3', to = '4-7' } }]",
    )
    .figures;
    let has = |name: &str, range: std::ops::Range<f64>| figures.get(name).is_some_and(|value| range.contains(value));
    assert!(has("fault1_noticed_last_ms", 300.0..3e3) && has("fault1_healed_ms", 1.0..3e3), "{figures:#?}");
    assert!(has("fault2_noticed_last_ms", 1.0..3e3) && has("fault2_healed_ms", 0.1..3e3), "{figures:#?}");
    // Members notice a partial partition only on the links that they use.
    assert!(
        has("fault3_unnoticed_share", 0.1..1.01) && !figures.contains_key("fault3_noticed_last_ms"),
        "{figures:#?}"
    );
    let sum: f64 = (1..=3).map(|fault| figures[&format!("fault{fault}_calls_lost_share")]).sum();
    assert!((sum - figures["calls_lost_share"]).abs() < 1e-3, "{figures:#?}");
}

#[test]
fn a_longer_interval_notices_an_even_partition_later_and_loses_more_calls() {
    let text = "lasts = '30s'\ntopology.nodes = 9\ntimeline = [{ at = '5s', lasts = '20s', split = '5-8' }]";
    let axis = "probe_interval=450ms,2s,10s".parse().expect("well formed");
    let rows = sweep::sweep(text, "x", &[axis], 1, 8, false).expect("it is valid");
    for name in ["fault1_noticed_first_ms", "fault1_noticed_last_ms", "calls_lost_share", "wrong_view_node_s"] {
        assert!(rows.is_sorted_by(|one, next| one.figures[name].value() < next.figures[name].value()), "{name}");
    }
    let report = page(&[("x".to_owned(), serde_json::from_value(serde_json::json!(rows)).expect("a result"))]);
    for shown in [sweep::table(&rows), report] {
        assert!(shown.contains("noticed by all") && shown.matches("1: partition at 5s").count() >= 3, "{shown}");
    }
}

#[test]
fn the_second_fault_counts_from_the_end_of_the_first() {
    for second in ["split = '3'", "isolate = '3'", "loss_at = { hosts = '3', share = '100%' }"] {
        for first in ["lasts = '2s', split = '3'", "lasts = '3s', crash = '3'"] {
            let timeline = format!("timeline = [{{ {first} }}, {{ at = '2s', lasts = '10s', {second} }}]");
            let figures = run_text(&format!("lasts = '20s'\ntopology.nodes = 5\n{timeline}")).figures;
            // One of five members loses all its calls for 10 s of 20 s, or for 8 s after its restart.
            let lost = figures.get("fault2_calls_lost_share");
            assert!(lost.is_some_and(|share| (0.08..0.11).contains(share)), "{timeline}: {lost:?}");
            assert!(
                figures.contains_key("fault2_healed_ms") && !figures.contains_key("fault1_healed_ms"),
                "{timeline}"
            );
        }
    }
}

#[test]
fn pauses_have_the_same_figures_during_a_partition() {
    let pauses = "{ at = '10s', every = '12s', times = 5, lasts = '2s', freeze = '3' }";
    for split in ["", ", { at = '2s', lasts = '70s', split = '15-19' }"] {
        let figures = run_text(&format!("lasts = '80s'\ntopology.nodes = 20\ntimeline = [{pauses}{split}]")).figures;
        assert!(figures["ejections"] == 5.0 && figures["held_cleared_after_max_ms"] < 4e3, "{split}: {figures:#?}");
    }
}

#[test]
fn a_crash_makes_views_wrong_until_it_is_known_and_heals_no_sooner() {
    for at in ["5s", "5100ms"] {
        let text = format!("lasts = '10s'\ntopology.nodes = 11\ntimeline = [{{ at = '{at}', crash = '3' }}]");
        let figures = run_text(&text).figures;
        let (known_ms, each_ms) = (figures["detect_last_max_ms"], figures["wrong_view_node_s"] * 1e3 / 10.0);
        // Members wait 30 ms for a refutation before they tell their programs.
        assert!((known_ms - 40.0..known_ms).contains(&each_ms) && figures["heal_ms"] >= known_ms, "{figures:#?}");
    }
}

#[test]
fn the_frames_of_the_chart_agree_with_the_lost_calls_and_the_healing() {
    let timeline = "[{ at = '2s', lasts = '5300ms', crash = '3' }, { lasts = '3s', cut = { from = '0', to = '1' } }]";
    let scenario = Scenario::parse(&format!("lasts = '10s'\ntopology.nodes = 6\ntimeline = {timeline}"), "x");
    let outcome = run(&scenario.expect("it is valid"), 1, RunOptions { records_frames: true, ..RunOptions::default() });
    let film = outcome.film.expect("it was recorded");
    let shares = film.lost_calls.expect("it was recorded").shares;
    let mean = shares.iter().copied().map(f64::from).sum::<f64>() / shares.len() as f64;
    assert!(mean > 0.0 && (mean - outcome.figures["calls_lost_share"]).abs() < 1e-6, "{mean}");
    let last_wrong = film.believed.iter().rposition(|hosts| hosts.iter().any(|percent| *percent < 100)).expect("one");
    let whole_ms = (film.at_s[last_wrong + 1] - film.at_s[0] - 7.3) * 1e3;
    assert!(whole_ms < outcome.figures["heal_ms"] + 100.0, "{whole_ms}, {:#?}", outcome.figures);
}
