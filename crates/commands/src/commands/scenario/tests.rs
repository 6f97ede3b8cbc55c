//! Tests of the scenario files that are written for measurements.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};
use toml::de::{DeTable, DeValue};

use super::{file, parse_lasts};

fn probed(member: &str, zone: &str, rtt_us: u64, lost: u64) -> Value {
    json!({
        "member": member, "zone": zone, "probes": 500, "lost": lost, "timely": 501 - lost, "late": 0, "late_max_us": 0,
        "rtt_us": rtt_us, "deviation_us": rtt_us / 20,
    })
}

/// The measurement of a member that is alone, and has just started.
fn alone() -> Value {
    json!({
        "cluster": "shop", "from": "a1", "duration_ms": 0, "members": 1, "unreachable": 0,
        "zones": [{ "zone": "", "members": 1 }], "zones_left_out": 0, "probed": [],
        "stalls": { "observed_ms": 40, "min_ms": 60, "sleep_ms": 0, "classes": [] },
        "tuning": { "probe_interval": "300ms", "probe_timeout": "80ms", "probe_attempts": 3 },
        "workload": {
            "instances": 0, "record_bytes": 0, "observed_ms": 1_000, "changes": 0, "registrations": 0, "withdrawals": 0,
        },
    })
}

/// The measurement of five members in three zones, by an agent that has run for an hour.
fn in_zones([own, near, far]: [&str; 3]) -> Value {
    let mut measured = alone();
    let zones = [(own, 2), (near, 2), (far, 1)].map(|(zone, members)| json!({ "zone": zone, "members": members }));
    (measured["members"], measured["duration_ms"], measured["zones"]) = (json!(5), json!(10_000), json!(zones));
    let probed = [("a2", own, 1_000, 8), ("b1", near, 9_000, 12), ("b2", near, 11_000, 12), (far, far, 40_000, 13)];
    measured["probed"] = probed.map(|(name, zone, rtt_us, lost)| self::probed(name, zone, rtt_us, lost)).into();
    (measured["probed"][3]["late"], measured["probed"][3]["late_max_us"]) = (json!(3), json!(380_000));
    let classes = [(36, 400), (4, 1_500), (1, 9_000)].map(|(count, ms)| json!({ "count": count, "longest_ms": ms }));
    measured["stalls"] = json!({ "observed_ms": 3_600_000, "min_ms": 60, "sleep_ms": 110, "classes": classes });
    measured["workload"] = json!({
        "instances": 12, "record_bytes": 240, "observed_ms": 10_000, "changes": 25, "registrations": 1, "withdrawals": 0,
    });
    measured
}

fn written(measured: Value) -> String {
    file::scenario(&serde_json::from_value(measured).expect("it is a measurement"))
}

/// The texts in a list of `[topology]`, without its nesting.
fn topology_list(scenario: &str, key: &str) -> Vec<String> {
    fn texts(value: &DeValue<'_>) -> Vec<String> {
        match value {
            DeValue::Array(items) => items.iter().flat_map(|item| texts(item.get_ref())).collect(),
            other => vec![other.as_str().expect("a text").to_owned()],
        }
    }
    let tables = DeValue::Table(DeTable::parse(scenario).expect("it is TOML").into_inner());
    texts(tables.get("topology").and_then(|table| table.get_ref().get(key)).expect("it has the key").get_ref())
}

/// `sim/tests/simulator/measured.rs` runs these files, and compares their networks with the measurements above.
#[test]
fn the_files_that_the_simulator_is_tested_with_are_what_is_written() {
    for (name, measured) in [("alone", alone()), ("three-zones", in_zones(["a", "b", ""]))] {
        let path = format!("{}/../../sim/tests/measured/{name}.toml", env!("CARGO_MANIFEST_DIR"));
        let scenario = written(measured);
        if std::env::var_os("UPDATE_SCENARIOS").is_some() {
            std::fs::write(&path, &scenario).expect("the file can be written");
        }
        let kept = std::fs::read_to_string(&path).expect("the file exists");
        assert_eq!(scenario, kept, "if the change is wanted, run this test with UPDATE_SCENARIOS=1");
    }
}

#[test]
fn a_zone_that_gave_no_answer_is_marked_and_adds_no_loss() {
    let mut measured = in_zones(["a", "b", "c"]);
    measured["probed"][3] =
        json!({ "member": "c1", "zone": "c", "probes": 0, "lost": 0, "timely": 0, "late": 0, "late_max_us": 0 });
    (measured["zones_left_out"], measured["unreachable"]) = (json!(2), json!(1));
    let scenario = written(measured);
    for expected in [
        "# from \"a\"; UNKNOWN: to \"c\"\n",
        "# from \"c\"; UNKNOWN: to \"a\", \"b\", \"c\"\n",
        "1 member answered no probe",
        "32 of 1500 probes",
        "UNKNOWN: the links of 2 smaller zones",
        "not probed: 1 member.",
    ] {
        assert!(scenario.contains(expected), "{expected} is not in {scenario}");
    }
}

#[test]
fn round_trips_that_vary_more_than_the_simulator_can_keep_their_mean() {
    let mut measured = in_zones(["a", "b", "c"]);
    measured["probed"] = json!([probed("a2", "a", 2_133, 0)]);
    measured["probed"][0]["deviation_us"] = json!(3_000);
    let scenario = written(measured);
    assert_eq!(topology_list(&scenario, "jitter"), ["100%"]);
    assert_eq!(topology_list(&scenario, "rtt")[0], "1ms");
    for expected in ["vary less", "between 0% and 0.382%", "--for 600s", "loss = \"0%\""] {
        assert!(scenario.replace("\n# ", " ").contains(expected), "{expected} is not in {scenario}");
    }
}

#[test]
fn stalls_that_are_more_frequent_than_a_step_can_be_freeze_several_members() {
    let mut measured = in_zones(["a", "b", "c"]);
    (measured["members"], measured["stalls"]["classes"]) =
        (json!(2_500), json!([{ "count": 3_600, "longest_ms": 90 }]));
    let scenario = written(measured);
    assert!(scenario.ends_with("every = \"1.2ms\"\nfreeze = \"any 3\"\n"), "{scenario}");
}

#[test]
fn a_workload_beyond_the_simulator_is_cut_down_with_a_comment() {
    let mut measured = in_zones(["a", "b", "c"]);
    (measured["members"], measured["workload"]["instances"]) = (json!(500), json!(100_000));
    measured["workload"]["changes"] = json!(900_000);
    let scenario = written(measured);
    for expected in ["A member has 200 instances", "instances = 4\n", "true rate is 90000", "changes_per_s = 5000\n"] {
        assert!(scenario.contains(expected), "{expected} is not in {scenario}");
    }
}

#[test]
fn a_time_beyond_the_limits_is_refused() {
    assert!(parse_lasts("1s").is_ok() && parse_lasts("10m").is_ok() && parse_lasts("999ms").is_err());
    assert_eq!(parse_lasts("11m"), Err("must be 1s to 10m, not 11m".to_owned()));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn names_stay_text(name in r#"(["'\\#\n\r\t\x00\x1b\x7f\u{85}\u{2028} é]|\n\[\[timeline\]\]\n|"""|\\u00|.){0,12}"#) {
        let mut measured = in_zones([&name, "near zone of the test", &format!("{name}2")]);
        (measured["cluster"], measured["from"]) = (json!(name), json!(name));
        measured["tuning"][&name] = json!(name);
        let scenario = written(measured);
        let zones = [name.clone(), "near zone of the test".to_owned(), format!("{name}2")];
        prop_assert_eq!(topology_list(&scenario, "zones"), zones);
        prop_assert_eq!(topology_list(&scenario, "rtt").len(), 9);
        prop_assert_eq!(scenario.lines().filter(|line| *line == "[[timeline]]").count(), 3);
        prop_assert!(!scenario.contains(|c: char| c.is_control() && c != '\n'));
    }
}
