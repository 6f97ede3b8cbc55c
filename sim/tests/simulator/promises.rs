//! The limits that the scenarios of the library set for time and traffic are promises of the manual.

use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::{Expect, library};
use tidings_sim::sweep;

/// A maintainer must be able to know them all. Further figures belong into the baseline.
const LIMITS_MAX: usize = 40;

/// A limit of zero says that something never happens, and is no threshold.
fn is_threshold_on_time_or_traffic(limit: &Expect) -> bool {
    let is_time = limit.figure.ends_with("_ms") || limit.figure.ends_with("_s");
    let is_traffic = ["bytes_", "packets_", "sends_", "streams_"].iter().any(|word| limit.figure.contains(word));
    (is_time || is_traffic) && [limit.at_least, limit.at_most].into_iter().flatten().any(|bound| bound != 0.0)
}

#[test]
fn at_most_40_thresholds_on_time_or_traffic_remain_and_each_names_its_promise() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/design/simulator.md");
    let page = std::fs::read_to_string(page).expect("it is there");
    let mut count = 0;
    for (name, scenario) in library::all() {
        for limit in scenario.expect.into_iter().filter(is_threshold_on_time_or_traffic) {
            let is_listed = limit.promise.is_some_and(|promise| page.contains(&format!("\n| {promise} | [")));
            assert!(is_listed, "{name}: {} needs a promise of docs/design/simulator.md, or the baseline", limit.figure);
            count += 1;
        }
    }
    assert!(count <= LIMITS_MAX, "{count}");
}

#[test]
fn settings_that_would_harm_users_fail_a_scenario() {
    for (name, setting, value, failure) in [
        ("crashes", "probe_interval", "5s", "promise: a silent host is known in about a second"),
        ("stopped-for-long", "process_pause", "10s", "promise: a hung process is known after about 1.5 s"),
        ("quiet", "probe_interval", "250ms", "promise: an idle member sends 2.9 packets a second"),
        ("stopped-briefly", "process_pause", "0s", "ejections must be at most 0"),
        ("half-split", "partition_hold", "1s", "renewals must be at most 0"),
    ] {
        let text = library::text(name).expect("it is in the library");
        let point = [(setting.to_owned(), value.to_owned())];
        let scenario = sweep::at_point(text, name, &point).expect("the setting is valid");
        let failures = run(&scenario, 1, RunOptions::default()).failures;
        assert!(failures.iter().any(|one| one.contains(failure)), "{name} --set {setting}={value}: {failures:?}");
    }
}
