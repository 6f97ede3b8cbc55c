//! What people read: the HTML report of runs, and the list of scenarios.

use tidings_sim::figures::glossary::with_unit;
use tidings_sim::html::{RunResult, page};
use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::library;
use tidings_sim::scenario::{Scenario, about};
use tidings_sim::sweep;

/// A scenario with many kinds of faults.
const EVERYTHING: &str = r#"# Ten members meet <every> fault. You should see all metrics.
lasts = "40s"
topology = { nodes = 10 }
workload = { changes_per_s = 1.0, lookups_per_s = 1.0, readers = 2 }
timeline = [
    { at = "1s", settle_within = "5s" },
    { at = "2s", canary = "all" },
    { at = "5s", lasts = "3s", cut = { from = "0", to = "1" } },
    { at = "10s", lasts = "5s", freeze = "7" },
    { at = "20s", drain = "8" },
    { at = "30s", crash = "9" },
]
"#;

/// The report of one run for each of these changes of settings.
fn report(changes: &[&[(&str, &str)]]) -> String {
    let result = |changed: &&[(&str, &str)]| {
        let point: Vec<_> = changed.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
        let scenario = sweep::at_point(EVERYTHING, "test", &point).expect("it is valid");
        let result = RunResult::new(EVERYTHING, point, &scenario, run(&scenario, 1, RunOptions::default()));
        ("run".to_owned(), serde_json::from_value(serde_json::json!(result)).expect("a result can be read again"))
    };
    page(&changes.iter().map(result).collect::<Vec<_>>())
}

#[test]
fn a_report_opens_with_the_scenario_and_its_main_figures() {
    let report = report(&[&[]]);
    let (open, folded) = report.split_once("<details>").expect("the rest is folded");
    assert!(open.contains("<h2>Ten members meet &lt;every&gt; fault.</h2>"), "{open}");
    assert_eq!(open.matches("<h3>").count(), 5);
    assert!(open.contains("The cluster has healed"), "{open}");
    assert!(open.contains("All members know of a crash") && !open.contains("_ms"), "{open}");
    assert!(folded.contains("<code>two_minds_max_ms</code><small>Time for which"));
}

#[test]
fn two_runs_show_only_the_settings_that_differ() {
    let report = report(&[&[], &[("probe_interval", "1s")]]);
    let table = report.split("<details").find(|part| part.contains("Settings that differ")).expect("one differs");
    assert_eq!(table.matches("scope=\"row\"").count(), 1, "{table}");
    assert!(table.contains("tuning.probe_interval") && !table.contains("not set"), "{table}");
}

#[test]
fn a_figure_has_its_unit() {
    assert_eq!(with_unit("heal_ms", 59_835.0), "59.8 s");
    assert_eq!(with_unit("heal_ms", 160.4), "160 ms");
    assert_eq!(with_unit("bytes_per_s_mean", 1_234.567_8), "1235 bytes/s");
    assert_eq!(with_unit("lookups_wrong_share", 0.25), "25 %");
    assert_eq!(with_unit("false_downs", 0.0), "0");
}

#[test]
fn the_list_fits_80_columns() {
    assert_eq!(library::listing().lines().find(|line| line.chars().count() > 80), None);
}

#[test]
fn the_details_of_a_scenario_are_a_scenario_with_the_whole_description() {
    for (name, text) in library::LIBRARY {
        let details = library::details(name).expect("it is in the library");
        assert_eq!(about(&details), about(text));
        assert!(Scenario::parse(&details, name).is_ok(), "{name}");
    }
}

#[test]
fn only_a_misspelt_scenario_gets_a_suggestion() {
    assert!(library::read("half-splt").is_err_and(|what| what.ends_with("did you mean half-split?")));
    assert!(library::read("mine.toml").is_err_and(|what| !what.contains("did you mean")));
}

/// The report of a result file with these figures and times of frames.
fn report_of_file(figures: &str, at_s: &str) -> String {
    let film = format!(r#"{{"at_s": {at_s}, "believed": [[1]], "acts": []}}"#);
    let run = format!(r#"{{"seed":1, "hash":"", "failures":[], "simulated_s":1, "figures":{figures}, "film":{film}}}"#);
    page(&[("run".to_owned(), serde_json::from_str(&run).expect("it has all fields"))])
}

#[test]
fn the_time_of_detection_says_how_many_crashes_it_leaves_out() {
    let report = report_of_file(r#"{"detect_last_max_ms": 995, "losses": 100, "losses_noticed_by_all": 13}"#, "[]");
    assert!(report.contains("only 13 of 100 crashes"), "{report}");
}

#[test]
fn damaged_frames_still_give_a_chart() {
    for at_s in ["[0, 1]", "[1e17, 100000000000000016]"] {
        assert!(report_of_file("{}", at_s).contains("<svg"));
    }
}

#[test]
fn a_heading_does_not_describe_a_cluster_that_the_command_line_has_changed() {
    let report = report(&[&[("topology.nodes", "12")]]);
    assert!(report.contains("<h2>run, with topology.nodes=12</h2>"), "{report}");
}

#[test]
fn the_chart_marks_each_false_report() {
    let text = "lasts = '20s'\ntopology.nodes = 8\ntimeline = [{ at = '5.1s', lasts = '700ms', freeze = '3' }]";
    let scenario = Scenario::parse(text, "pause").expect("it is valid");
    let outcome = run(&scenario, 1, RunOptions { records_frames: true, ..RunOptions::default() });
    assert_eq!(outcome.figures["ejections"], 1.0);
    let result = serde_json::json!(RunResult::new(text, Vec::new(), &scenario, outcome));
    let report = page(&[("run".to_owned(), serde_json::from_value(result).expect("a result can be read again"))]);
    assert!(report.contains(">false report</text>"), "{report}");
}

#[test]
fn a_sweep_names_its_scenario_and_marks_the_settings_that_failed() {
    let text = "lasts = '10s'\ntopology.nodes = 5\ntimeline = [{ at = '2s', crash = 'any 1' }]\n\
        expect = [{ figure = 'detect_last_max_ms', at_most = '1s' }]";
    let axis = "probe_interval=250ms,4s".parse().expect("well formed");
    let rows = serde_json::json!(sweep::sweep(text, "mine", &[axis], 1, 6, false).expect("it is valid"));
    let report = page(&[("sweep".to_owned(), serde_json::from_value(rows).expect("a result can be read again"))]);
    assert!(report.contains("The scenario mine, with the seeds 1 to 6"), "{report}");
    assert!(report.contains(">4s, failed</text>") && report.contains(">250ms</text>"), "{report}");
}
