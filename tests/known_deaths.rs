//! Real agents after the death of others: closed ports are no partition, and an operator can remove silent members.
#![cfg(unix)]

pub mod support;

use serde_json::Value;
use support::process::{Process, output, tidings_at};
use support::request::request;

fn get(http: &str, path: &str) -> Value {
    let (_, body) = request(http, "GET", path, "", &Value::Null).expect("an answer");
    serde_json::from_str(&body).expect("JSON")
}

/// Starts an agent, and three members that have the instances of `batch`.
fn cluster(more: &[&str]) -> (Process, String, Vec<Process>) {
    let (agent, http) = Process::agent("a", more);
    let seed = get(&http, "/v2/agent")["member"]["addr"].as_str().expect("an address").to_owned();
    let start = |name| {
        let service = format!("id={name},name=batch,addr=127.0.0.1:1");
        let (member, _) = Process::node(name, &["--join", &seed, "--service", &service]);
        agent.until("service_up", |line| line["member"] == name);
        member
    };
    let others = ["b", "c", "d"].map(start).into();
    (agent, http, others)
}

fn kept(http: &str) -> usize {
    let instances = get(http, "/v2/instances")["instances"].as_array().expect("a list").clone();
    instances.iter().filter(|instance| instance["kept"] == true).count()
}

// Only Linux reports closed ports to programs.
#[cfg(target_os = "linux")]
#[test]
fn killed_members_are_down_after_evict_after_and_their_instances_are_not_kept() {
    let (agent, http, others) = cluster(&["--tuning", "evict_after=2s"]);
    others.iter().for_each(|member| member.signal("KILL"));
    for _ in &others {
        agent.until("member_down", |_| true);
    }
    assert_eq!(kept(&http), 0);
}

#[test]
fn the_last_member_forgets_silent_ones_only_if_forced() {
    let (agent, http, others) = cluster(&[]);
    others.iter().for_each(|member| member.signal("STOP"));
    agent.until("isolated", |_| true);
    assert!(kept(&http) > 0);
    let (code, _, stderr) = output(&mut tidings_at(&http, &["forget", "--unreachable"]));
    assert!(code == Some(7) && stderr.contains("--force"), "{stderr}");
    let (code, stdout, stderr) = output(&mut tidings_at(&http, &["forget", "--unreachable", "--force"]));
    assert!(code == Some(0) && stdout.contains("forgot 3 of 3"), "{stdout}{stderr}");
    assert_eq!(kept(&http), 0);
    assert_eq!(request(&http, "GET", "/readyz", "", &Value::Null).expect("an answer").0, 200);
}
