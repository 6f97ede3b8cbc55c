//! What the commands say of real processes that pause, end and are replaced, and of instances that change.
#![cfg(unix)]

use crate::support::blocking::eventually;
use crate::support::process::{LINES_MAX, Process, output, tidings, tidings_at};
use crate::support::request::request;
use serde_json::Value;

fn shown(http: &str, arguments: &[&str]) -> String {
    output(&mut tidings_at(http, arguments)).1
}

/// Waits until a line of a command's output has all these words.
#[track_caller]
pub(crate) fn until_line(http: &str, arguments: &[&str], words: &[&str]) {
    let has_all = |line: &str| words.iter().all(|word| line.contains(word));
    let is_shown = || shown(http, arguments).lines().any(has_all);
    tokio::task::block_in_place(|| eventually(&format!("{arguments:?} says {words:?}"), is_shown));
}

fn get(http: &str, path: &str) -> Value {
    serde_json::from_str(&request(http, "GET", path, "", &Value::Null).expect("an answer").1).expect("JSON")
}

/// The counters of failed streams that `doctor` names, each as `name=count`.
fn failed_streams(http: &str) -> Vec<String> {
    let report = shown(http, &["doctor"]);
    let finding = report.lines().find(|line| line.split_whitespace().nth(1) == Some("quic")).expect("it is checked");
    finding.split_whitespace().filter(|word| word.contains('=')).map(str::to_owned).collect()
}

#[test]
fn a_paused_process_is_told_from_an_ended_one_and_doctor_does_not_count_its_own_questions() {
    let dir = tempfile::tempdir().expect("a directory");
    let key = dir.path().join("key").display().to_string();
    assert_eq!(output(&mut tidings(&["keygen", "--output", &key])).0, Some(0));
    // The agent is not the first member. That one fetches all records once others have joined, perhaps from the paused
    // process, and no counter of the protocol tells of that failure.
    let (_b, seed) = Process::node("b", &["--key-file", &key]);
    let (_a, http) = Process::agent("a", &["--key-file", &key, "--join", &seed]);
    let (c, _) = Process::node("c", &["--key-file", &key, "--join", &seed]);
    until_line(&http, &["members"], &["c ", " reachable"]);
    c.signal("STOP");
    until_line(&http, &["members"], &["c ", "unreachable", "process paused"]);
    assert!(shown(&http, &["explain", "c"]).contains("Why: its process is paused, and its host runs; "));
    assert!(shown(&http, &["doctor"]).contains("the process is paused, and its host runs: c\n"));
    let stats = get(&http, "/v2/stats");
    assert!(
        stats["stats"]["operator_questions_to_lost_members"] == 0 && stats["earlier"]["ago_ms"].is_u64(),
        "{stats}"
    );
    // A stream of the protocol may have been open when the process stopped. It fails a little later, and does count.
    let mut questions = 0;
    eventually("a question leaves the finding about streams as it is", || {
        let before = failed_streams(&http);
        shown(&http, &["keys"]);
        questions += 1;
        assert_eq!(get(&http, "/v2/stats")["stats"]["operator_questions_to_lost_members"], questions);
        failed_streams(&http) == before
    });
    let report = shown(&http, &["doctor"]);
    let stats = get(&http, "/v2/stats")["stats"].take();
    let protocol_has_failed = ["anti_entropy_exchanges_failed", "stream_inbound_failed"]
        .map(|counter| stats[counter].as_u64().expect("a counter") > 0)
        .contains(&true);
    assert!(report.contains("ok       quic ") || protocol_has_failed, "{report}{stats}");
    drop(c);
    let (d, _) = Process::node("d", &["--key-file", &key, "--join", &seed]);
    until_line(&http, &["members"], &["d ", " reachable"]);
    drop(d);
    until_line(&http, &["members"], &["d ", "process ended"]);
}

#[test]
fn the_history_does_not_end_with_the_death_of_a_member_that_runs() {
    let (_a, http) = Process::agent("a", &[]);
    let seed = get(&http, "/v2/agent")["member"]["addr"].as_str().expect("an address").to_owned();
    let _b = Process::node("b", &["--join", &seed]);
    let mut c = Process::node("c", &["--join", &seed]).0;
    for _ in 0..3 {
        let id = get(&http, "/v2/members/c")["member"]["member_id"].take();
        drop(c);
        until_line(&http, &["members"], &[" unreachable"]);
        c = Process::node("c", &["--join", &seed]).0;
        let events = || get(&http, "/v2/history")["events"].as_array().cloned().expect("a list");
        let is_its_end = |event: &Value| event["event"] == "member_down" && event["member_id"] == id;
        eventually("the earlier member is down", || events().iter().any(is_its_end));
        until_line(&http, &["members"], &["c ", " reachable"]);
        eventually("the last word is not its death", || {
            events()
                .iter()
                .rfind(|event| event["text"].as_str().is_some_and(|text| text.starts_with("c ")))
                .is_some_and(|last| last["text"] == "c has joined")
        });
    }
}

#[test]
fn a_line_about_a_change_names_the_field_and_the_member() {
    let (agent, http) = Process::agent("a", &[]);
    let register = |load: usize| shown(&http, &["register", &format!("name=cache,addr=:8080,meta.load={load}")]);
    register(0);
    let [watch, events] =
        [&["watch", "cache"][..], &["events"]].map(|words| Process::start(&mut tidings_at(&http, words)));
    let mut loads = 1..LINES_MAX;
    for (follower, member) in [(watch, " on a "), (events, " owner=a")] {
        // The command may begin to listen only after a change.
        eventually("the line has come", || {
            register(loads.next().expect("it comes in time"));
            follower.lines.try_iter().any(|line| line.contains(member) && line.contains("; changed: meta.load="))
        });
    }
    let line = agent.until("service_changed", |_| true);
    assert_eq!((&line["changed"][0], &line["gets_calls"]), (&"meta.load".into(), &true.into()), "{line}");
}

#[test]
fn a_healthy_doctor_leads_with_one_line_that_says_so() {
    // On a busy machine an agent may stall, and `doctor` warns of that for minutes. So each attempt has a new agent.
    eventually("doctor says that all is healthy", || {
        let (_agent, http) = Process::agent("a", &[]);
        shown(&http, &["doctor"]).starts_with("Healthy: ")
    });
}
