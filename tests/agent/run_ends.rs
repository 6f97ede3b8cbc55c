//! How `tidings run` ends when its member stops, and when its drain times out.
#![cfg(unix)]

use std::time::Duration;

use crate::support::blocking::{eventually, poll};
use crate::support::process::{ANY_PORT, Process, node, tidings};
use crate::support::request::request;
use crate::support::{cluster, port};
use serde_json::{Value, json};
use tokio::time::Instant;

/// Runs a shell script as the service `web`, and waits until it has executed `prepare`. It ends with its input.
fn run(options: &[&str], prepare: &str) -> Process {
    let mut command = tidings(&["run", "web:80", "--no-check", "--cluster", cluster(), "--bind", ANY_PORT]);
    command.args(options).args(["--", "sh", "-c", &format!("{prepare}; echo started; read line; true")]);
    let run = Process::start(command.stdin(std::process::Stdio::piped()));
    assert_eq!(run.line(), "started");
    run
}

fn get(http: &str, path: &str) -> String {
    request(http, "GET", path, "", &Value::Null).expect("an answer").1
}

#[test]
fn the_command_ends_with_its_member() {
    for (path, prepare, code) in
        [("/v2/leave", "trap 'exit 3' TERM", 3), ("/v2/drain", "true", 143), ("/v2/leave", "trap '' TERM", 137)]
    {
        let reserved = port::reserve();
        let http = reserved.addr.to_string();
        let run = run(&["--http", &http], prepare);
        eventually("it is registered", || get(&http, "/v2/registrations").contains("web"));
        let (status, answer) = request(&http, "POST", path, "", &json!({})).expect("an answer");
        assert!(status < 300 && !answer.contains("\"clean\":false"), "{status} {answer}");
        assert_eq!(run.end().code(), Some(code), "{path} {prepare}");
    }
}

#[test]
fn history_and_the_exit_code_tell_a_drain_that_was_cut_short_or_timed_out() {
    let a = Process::start(&mut node("a", &["--http", ANY_PORT]));
    let ready = a.until("ready", |_| true);
    let [seed, http] = ["addr", "http"].map(|field| ready[field].as_str().expect("an address"));
    let last_drain = |member: &str| {
        poll(|| {
            let history: Value = serde_json::from_str(&get(http, "/v2/history")).expect("JSON");
            let words = format!(" on {member} ");
            let is_end = |text: &str| text.contains(&words) && text.contains("was withdrawn");
            let mut events = history["events"].as_array().expect("a list").iter();
            let end = events.find(|event| event["text"].as_str().is_some_and(is_end));
            end.map(|event| event["event"].clone()).ok_or_else(|| history.to_string())
        })
    };

    let quick = run(&["--name", "quick", "--join", seed, "--drain-timeout", "20s"], "trap 'exit 0' TERM");
    a.until("service_up", |line| line["member"] == "quick");
    quick.signal("TERM");
    assert_eq!((quick.end().code(), last_drain("quick")), (Some(0), json!("instance_drained")));

    let mut early = run(&["--name", "early", "--join", seed, "--drain-delay", "1h"], "true");
    a.until("service_up", |line| line["member"] == "early");
    early.signal("TERM");
    eventually("it drains", || get(http, "/v2/instances?member=early").contains("draining"));
    drop(early.child.stdin.take());
    assert_eq!(last_drain("early"), "instance_not_drained");

    let mut slow = run(&["--name", "slow", "--join", seed, "--drain-timeout", "1s"], "trap '' TERM");
    a.until("service_up", |line| line["member"] == "slow");
    slow.signal("TERM");
    assert_eq!(last_drain("slow"), "instance_drain_timed_out");
    drop(slow.child.stdin.take());
    assert_eq!(slow.end().code(), Some(8));
}

#[test]
fn the_command_gets_the_first_signal_after_the_delay_and_the_second_at_once() {
    let (patient, began) = (run(&[], "true"), Instant::now());
    patient.signal("TERM");
    assert_eq!(patient.end().code(), Some(143));
    assert!(began.elapsed() >= Duration::from_secs(3));

    let hurried = run(&["--drain-delay", "1h"], "trap 'exit 3' TERM INT");
    ["TERM", "INT"].into_iter().for_each(|signal| hurried.signal(signal));
    assert_eq!(hurried.end().code(), Some(3));

    let mut finished = run(&["--drain-delay", "1h"], "true");
    finished.signal("TERM");
    drop(finished.child.stdin.take());
    assert_eq!(finished.end().code(), Some(0));
}

#[cfg(target_os = "linux")]
#[test]
fn the_command_ends_when_its_member_is_killed() {
    let mut run = run(&[], "echo started; echo $$");
    let (stat, _open_input) = (format!("/proc/{}/stat", run.line()), run.child.stdin.take());
    assert_eq!(run.line(), "started");
    run.signal("KILL");
    eventually("it has ended", || std::fs::read_to_string(&stat).map_or(true, |stat| stat.contains(") Z ")));
}
