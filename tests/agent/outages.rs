//! What `doctor`, `explain`, `services`, the history and the metrics say of a service that gets no calls.
#![cfg(unix)]

use std::process::Stdio;

use serde_json::{Value, json};

use crate::support::blocking::poll;
use crate::support::cluster;
use crate::support::process::{ANY_PORT, Process, output, tidings, tidings_at};
use crate::support::request::request;

const NO_PAY: &str = "service_instances{service_name=\"pay\",status=\"passing\"} 0\n";

fn get(http: &str, path: &str) -> String {
    request(http, "GET", path, "", &Value::Null).expect("an answer").1
}

fn get_json(http: &str, path: &str) -> Value {
    serde_json::from_str(&get(http, path)).expect("JSON")
}

/// Repeats a command until it prints these words. Returns its exit code.
fn says(http: &str, arguments: &[&str], words: &str) -> i32 {
    poll(|| {
        let (code, stdout, stderr) = output(tidings_at(http, arguments).args(["--output", "table"]));
        code.filter(|_| stdout.contains(words)).ok_or_else(|| format!("{arguments:?}: {stdout}{stderr}"))
    })
}

/// Runs a program as the service `pay`, and waits until it gets calls. It executes `end` when its input is closed.
fn run_pay(http: &str, name: &str, end: &str) -> Process {
    let agent = get_json(http, "/v2/agent");
    let seed = agent["member"]["addr"].as_str().expect("an address");
    let mut command = tidings(&["run", "pay:80", "--no-check", "--cluster", cluster(), "--bind", ANY_PORT]);
    command.args(["--name", name, "--join", seed, "--drain-delay", "0s"]);
    let run = Process::start(command.args(["--", "sh", "-c", &format!("read line; {end}")]).stdin(Stdio::piped()));
    says(http, &["services"], "1 of 1");
    run
}

#[test]
fn a_crashed_service_is_an_outage_everywhere_and_a_drained_one_is_not() {
    let (_a, http) = Process::agent("a", &[]);
    let mut first = run_pay(&http, "first", "kill -KILL $$");
    drop(first.child.stdin.take());
    says(&http, &["history", "pay"], "is no longer listed: its program has ended with signal 9");
    assert_eq!(says(&http, &["doctor"], "pay is gone: pay on first"), 1);
    assert_eq!(says(&http, &["explain", "pay"], "pay is gone"), 0);
    says(&http, &["services"], "gone");
    assert!(get(&http, "/metrics").contains(NO_PAY));
    assert_eq!(get_json(&http, "/v2/services")["services"], json!([]), "programs see only registered services");

    let second = run_pay(&http, "second", "true");
    second.signal("TERM");
    says(&http, &["history", "pay"], "was withdrawn after a drain");
    says(&http, &["explain", "pay"], "pay is no longer registered");
    assert_eq!(says(&http, &["doctor"], "each has a healthy instance"), 0);
    assert!(!get(&http, "/metrics").contains(NO_PAY));
}

#[test]
fn a_service_that_is_removed_after_its_check_has_failed_is_gone() {
    let (_a, http) = Process::agent("a", &[]);
    let put = |path: &str, body: Value| assert_eq!(request(&http, "PUT", path, "", &body).expect("an answer").0, 200);
    let check = json!({ "TTL": "1h", "Status": "passing" });
    put("/v1/agent/service/register", json!({ "Name": "pay", "Port": 80, "Check": check }));
    says(&http, &["history", "pay"], "has a healthy instance");
    put("/v1/agent/check/fail/service:pay", Value::Null);
    says(&http, &["history", "pay"], "has lost its last");
    put("/v1/agent/service/deregister/pay", Value::Null);
    says(&http, &["doctor"], "pay is gone: pay on a is no longer listed: its health is critical");
}

#[test]
fn only_an_expected_service_is_an_outage_after_its_deregistration() {
    let services = ["--service", "name=pay,id=p,addr=h:1", "--service", "name=web,id=w,addr=h:2"];
    let (_a, http) = Process::agent("a", &[&services[..], &["--expect-service", "pay,mail"]].concat());
    assert_eq!(says(&http, &["doctor"], "mail is gone: --expect-service"), 1);
    for (service, id) in [("pay", "p"), ("web", "w")] {
        says(&http, &["get", service], "passing");
        assert_eq!(says(&http, &["deregister", id], ""), 0);
        says(&http, &["history", service], "was withdrawn");
    }
    let answer = get_json(&http, "/v2/services");
    let names: Vec<_> = answer["outages"].as_array().expect("a list").iter().map(|one| &one["service"]).collect();
    assert_eq!(names, ["mail", "pay"]);
    assert!(get(&http, "/metrics").contains(NO_PAY));
}

#[test]
fn doctor_tells_of_the_weight_0_of_marked_instances_and_of_what_a_restart_keeps() {
    let marked = "name=web,id=w,addr=h:2,meta.tidings-stalled=true";
    let (_a, http) =
        Process::agent("a", &["--no-data-dir", "--service", "name=pay,addr=h:1,weight=0", "--service", marked]);
    for words in ["have the weight 0: pay\n", "hangs: w of a", "no data directory"] {
        assert_eq!(says(&http, &["doctor"], words), 0);
    }
    says(&http, &["explain", "pay"], "its weight is 0");
}

#[test]
fn explain_names_the_namespace_of_an_instance() {
    let (_a, http) = Process::agent("a", &["--service", "name=pay,addr=h:1,namespace=test"]);
    says(&http, &["explain", "pay"], "gets calls; only callers in the namespace test find it");
}

#[test]
fn explain_and_doctor_name_the_region_that_takes_the_calls() {
    let (_us, us) = Process::agent("us", &["--datacenter", "us", "--export", "*", "--service", "name=pay,addr=h:1"]);
    let peer = format!("us=http://{us}");
    let (_eu, eu) = Process::agent("eu", &["--peer", &peer, "--failover", "us", "--service", "name=pay,id=p,addr=h:2"]);
    says(&eu, &["explain", "pay"], "Region us (live): 1 of 1 instances are healthy; lookups with failover do not go");
    assert_eq!(says(&eu, &["maint", "on", "p"], ""), 0);
    says(&eu, &["explain", "pay"], "lookups with failover go there now");
    says(&eu, &["doctor"], "go to another region: pay to us");
}
