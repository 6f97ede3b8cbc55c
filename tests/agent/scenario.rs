//! `tidings scenario` with real members on loopback. `.ci/full measure` checks its figures on a network
//! with delay and loss.

use std::process::Stdio;

use crate::support;
use crate::support::blocking::{eventually, poll};
use crate::support::port::reserve;
use crate::support::process::{Process, output, tidings_at};
use crate::support::request::request;
use serde_json::{Value, json};

/// The scenario of a short measurement, with the lines of each comment joined.
#[track_caller]
fn scenario(http: &str) -> String {
    let (code, stdout, stderr) = output(&mut tidings_at(http, &["scenario", "--for", "1s"]));
    assert_eq!((code, stderr.as_str()), (Some(0), ""));
    toml::de::DeTable::parse(&stdout).expect("it is TOML");
    stdout.replace("\n# ", " ")
}

#[track_caller]
fn assert_has(scenario: &str, parts: &[&str]) {
    for part in parts {
        assert!(scenario.contains(part), "{part} is not in {scenario}");
    }
}

fn call(http: &str, method: &str, path: &str, body: &Value) -> (u16, Value) {
    let (status, body) = request(http, method, path, "", body).expect("the agent answers");
    (status, serde_json::from_str(&body).expect("it is JSON"))
}

fn measure(http: &str) -> (u16, Value) {
    call(http, "POST", "/v2/measure", &json!({ "duration_ms": 1_000 }))
}

fn counter(http: &str, name: &str) -> u64 {
    call(http, "GET", "/v2/stats", &Value::Null).1["stats"][name].as_u64().expect("there is such a counter")
}

/// Starts an agent with the options `own`, and a member in each of the zones. Returns them with its HTTP address.
fn cluster_of(own: &[&str], zones: &[&str]) -> (Vec<Process>, String) {
    let start = |(number, zone): (usize, &&str), seed: &[&str]| {
        let zone: &[&str] = if zone.is_empty() { &[] } else { &["--zone", zone] };
        Process::node(&format!("m{number}"), &[zone, seed].concat())
    };
    let (first, seed) = start((0, &zones[0]), &[]);
    let join = ["--join", seed.as_str()];
    let mut all: Vec<_> = zones.iter().enumerate().skip(1).map(|zone| start(zone, &join).0).collect();
    let (agent, http) = Process::agent("agent", &[own, &join].concat());
    all.extend([first, agent]);
    eventually("the agent knows all members", || {
        let members = call(&http, "GET", "/v2/members?state=reachable", &Value::Null).1;
        members["members"].as_array().is_some_and(|members| members.len() == all.len())
    });
    (all, http)
}

#[test]
fn a_scenario_has_the_members_their_zones_and_the_settings_of_the_agent() {
    let own = ["--zone", "x", "--tuning", "probe_interval=700ms"];
    let (_all, http) = cluster_of(&own, &["x", "", "", r#"a"] # \n"#]);
    let parts = [
        "nodes = 5\n",
        r#"zones = ["x", "", "a\"] # \\n"]"#,
        "2 without a zone",
        "answers of 2 members)",
        "# from \"x\"\n",
        "# from \"\"; UNKNOWN: to \"\", ",
        "link = { loss = ",
        "probe_interval = \"700ms\"\n",
    ];
    assert_has(&scenario(&http), &parts);
}

#[test]
fn zones_beyond_the_limit_are_left_out_and_their_members_count() {
    let zones: Vec<_> = (0..17).map(|number| format!("zone-{number}")).collect();
    let (_all, http) = cluster_of(&["--zone", "zz"], &zones.iter().map(String::as_str).collect::<Vec<_>>());
    assert_has(&scenario(&http), &["nodes = 18\n", "zones = [\"zz\", ", "2 smaller zones, beyond the limit of 16"]);
}

#[test]
fn a_member_that_is_alone_marks_its_network_as_unknown() {
    let (_agent, http) = Process::agent("a", &[]);
    let scenario = scenario(&http);
    assert_has(&scenario, &["nodes = 1\n", "UNKNOWN: the round trips", "UNKNOWN: the loss", "only just started"]);
    assert!(!scenario.contains("rtt =") && !scenario.contains("loss ="), "{scenario}");
}

#[test]
fn an_agent_that_has_not_joined_does_not_pass_for_a_cluster_of_one() {
    let (seed, port) = (reserve(), reserve());
    let (seed, http) = (seed.addr.to_string(), port.addr.to_string());
    let options = ["--join", &seed, "--join-policy", "background", "--http", &http];
    let _agent = Process::start(support::process::node("a", &options).stdin(Stdio::piped()));
    poll(|| {
        let (code, stdout, stderr) = output(&mut tidings_at(&http, &["scenario"]));
        assert_eq!((code, stdout.as_str()), (Some(5), ""), "{stderr}");
        if stderr.contains("has not joined its cluster yet") { Ok(()) } else { Err(stderr) }
    });
}

#[cfg(unix)]
#[test]
fn a_pause_of_the_agent_becomes_a_step_of_the_timeline() {
    let (all, http) = cluster_of(&[], &[""]);
    let [other, agent] = &all[..] else { panic!("there are two members") };
    agent.signal("STOP");
    other.until("member_suspect", |line| line["member"] == "agent");
    other.until("member_unreachable", |line| line["member"] == "agent");
    agent.signal("CONT");
    assert_has(&scenario(&http), &["\n[[timeline]]\n", "\nfreeze = \"any 1\"\n"]);
}

#[test]
fn one_measurement_runs_at_a_time_and_ends_with_its_client() {
    let (_all, http) = cluster_of(&[], &[""]);
    let before = counter(&http, "datagrams_sent");
    let long = Process::start(&mut tidings_at(&http, &["scenario", "--for", "10m"]));
    // An idle member needs minutes for so many datagrams.
    eventually("the probes begin", || counter(&http, "datagrams_sent") > before + 300);
    let (status, refusal) = measure(&http);
    assert_eq!(status, 409);
    assert_has(&refusal.to_string(), &["runs another measurement"]);
    drop(long);
    eventually("another measurement can begin", || measure(&http).0 == 200);
}
