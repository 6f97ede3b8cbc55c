//! What an operator does to a whole machine, and is told about it.
#![cfg(unix)]

use crate::support::blocking::eventually;
use crate::support::process::{ANY_PORT, Process, output, tidings_at};
use crate::support::request::request;
use serde_json::Value;

#[cfg(target_os = "linux")]
#[test]
fn its_maintenance_covers_all_its_members_and_ends_no_other_maintenance() {
    let (_far, seed) = Process::node("far", &["--bind", "127.0.0.2:0", "--service", "far:80"]);
    let services = ["--service", "name=web,addr=web.test:80", "--service", "name=broken,addr=:81,id=broken"];
    let _near = Process::node("near", &[&["--bind", ANY_PORT, "--join", &seed], &services[..]].concat());
    let (_agent, http) = Process::agent("agent", &["--join", &seed, "--service", "name=db,addr=db.test:80"]);
    let cli = |words: &[&str]| output(&mut tidings_at(&http, words));
    let called = || ["far", "web", "broken", "db"].map(|service| cli(&["get", service, "--check"]).0 == Some(0));
    eventually("all get calls", || called() == [true; 4]);
    assert_eq!(cli(&["maint", "on", "broken"]).0, Some(0));
    eventually("one is out", || called() == [true, true, false, true]);

    let (_, _, warning) = cli(&["maint", "on"]);
    assert!(warning.contains("still get calls on this machine: web (web@near:80);"), "{warning}");
    assert_eq!(cli(&["maint", "on", "--machine", "--reason", "patches"]).0, Some(0));
    eventually("the machine is out", || called() == [true, false, false, false]);
    assert!(cli(&["maint", "off"]).2.contains("stay in the machine's maintenance: web"));
    let (code, _, warning) = cli(&["maint", "off", "--machine"]);
    assert!(code == Some(0) && warning.contains("their own maintenance: broken"), "{warning}");
    eventually("the machine is back", || called() == [true, true, false, true]);

    for (reason, is_back) in [("", true), ("disk", false)] {
        for words in [["on", &format!("--reason={reason}")], ["on", "--machine"], ["off", "--machine"]] {
            assert_eq!(cli(&["maint", words[0], words[1]]).0, Some(0));
        }
        eventually("only a reason keeps the agent out", || called() == [true, true, false, is_back]);
    }
}

#[test]
fn its_agent_is_not_ready_from_the_start_of_a_drain() {
    let (agent, http) = Process::agent("a", &["--drain-delay", "1h", "--service", "web:80"]);
    let get = |path| request(&http, "GET", path, "", &Value::Null).expect("an answer");
    assert_eq!(get("/readyz").0, 200);
    agent.signal("TERM");
    eventually("it is not ready", || get("/readyz").0 == 503);
    assert!(get("/metrics").1.contains("tidings_ready 0"));
}

#[test]
fn a_stated_timeout_of_a_check_may_exceed_its_interval() {
    let (_agent, http) = Process::agent("a", &[]);
    for (stated, timeout) in [("timeout=5s", "5000ms"), ("timeout=3s", "3000ms"), ("", "1000ms")] {
        let check = format!("tcp:{http} id=c interval=1s {stated}");
        assert_eq!(output(&mut tidings_at(&http, &["register", "web:80", "--check", &check])).0, Some(0));
        let (_, checks) = request(&http, "GET", "/v1/agent/checks", "", &Value::Null).expect("an answer");
        assert_eq!(serde_json::from_str::<Value>(&checks).expect("JSON")["c"]["Timeout"], timeout);
    }
}
