//! Which saved levels of checks an agent publishes after each kind of absence.
#![cfg(target_os = "linux")]

use std::fs;
use std::path::Path;
use std::time::Duration;

use crate::support::blocking::eventually;
use crate::support::process::{Process, output, tidings_at};
use crate::support::request::request;
use serde_json::{Value, json};
use tidings::internal::StateFile;

const ALL: [&str; 4] = ["client", "file", "long-ttl", "short-ttl"];

fn passing(http: &str) -> Vec<&'static str> {
    let passes = |name: &&str| {
        let path = format!("/v1/health/service/{name}?passing");
        request(http, "GET", &path, "", &Value::Null).expect("an answer").1.contains("Service")
    };
    ALL.into_iter().filter(passes).collect()
}

/// Ends an agent with this signal. Returns what gets calls after the next start.
fn passing_after(signal: &str, change_last_run: impl FnOnce(&Path)) -> Vec<&'static str> {
    let dir = tempfile::tempdir().expect("a temporary directory");
    // No run of this check changes its level within the test: each fails, and it takes 100 failures.
    let check = "tcp:127.0.0.1:1 initial=passing failures=100";
    let service = format!("name=file,addr=:80,check={check}");
    let start = || Process::agent("a", &["--data-dir", dir.path().to_str().expect("text"), "--service", &service]);
    let (agent, http) = start();
    for (name, check) in
        [("client", check), ("long-ttl", "ttl:1h initial=passing"), ("short-ttl", "ttl:1m initial=passing")]
    {
        let spec = format!("name={name},addr=:80,id={name}");
        assert_eq!(output(&mut tidings_at(&http, &["register", &spec, "--check", check])).0, Some(0));
    }
    let last_run = dir.path().join("last-run.jsonl");
    eventually("all is saved", || last_run.exists() && dir.path().join("checks.jsonl").exists());
    agent.signal(signal);
    agent.end();
    change_last_run(&last_run);

    let (_agent, http) = start();
    let found = passing(&http);
    request(&http, "PUT", "/v2/checks/service:short-ttl", "", &json!({ "status": "passing" })).expect("an answer");
    assert!(passing(&http).contains(&"short-ttl"), "a report revives it");
    found
}

fn two_minutes_ago(path: &Path) {
    let file = fs::File::options().write(true).open(path).expect("it is there");
    let modified = file.metadata().and_then(|about| about.modified()).expect("it has a time");
    file.set_modified(modified - Duration::from_secs(120)).expect("it is ours");
}

#[test]
fn a_planned_restart_and_a_quick_one_after_a_crash_keep_all_levels() {
    assert_eq!(passing_after("USR2", |_| ()), ALL);
    assert_eq!(passing_after("KILL", |_| ()), ALL);
}

#[test]
fn after_a_stop_only_a_ttl_keeps_its_level() {
    assert_eq!(passing_after("TERM", |_| ()), ["long-ttl", "short-ttl"]);
}

#[test]
fn after_a_long_absence_only_a_longer_ttl_keeps_its_level() {
    for signal in ["TERM", "KILL", "USR2"] {
        assert_eq!(passing_after(signal, two_minutes_ago), ["long-ttl"], "{signal}");
    }
}

#[test]
fn no_level_is_kept_after_a_reboot_or_with_a_damaged_file() {
    let reboot = |path: &Path| {
        let file = StateFile { name: "last-run.jsonl", bytes_max: 4_096 };
        let dir = path.parent().expect("it is in a directory");
        let mut run = file.recover::<Value>(dir, 1).expect("it is read").entries.remove(0);
        assert_eq!(run["end"], json!({ "restart": { "within_ms": 30_000 } }));
        run["boot_id"] = "another".into();
        file.write(dir, &[run]).expect("it is ours");
    };
    assert_eq!(passing_after("USR2", reboot), [""; 0]);
    assert_eq!(passing_after("USR2", |path| fs::write(path, "damaged").expect("it is ours")), [""; 0]);
}

#[test]
fn the_data_of_an_earlier_release_keeps_all_levels() {
    assert_eq!(passing_after("TERM", |path| fs::remove_file(path).expect("it is there")), ALL);
}
