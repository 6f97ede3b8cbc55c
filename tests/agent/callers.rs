//! The callers' view, and what `doctor` and `explain` make of it.
#![cfg(unix)]

use serde_json::{Value, json};
use tidings::select::balance::RoundRobin;
use tidings::select::shard::KeyWatch;
use tidings::select::{Outcome, Picker};
use tidings::{Instance, Registry, Selector};

use crate::screens::until_line;
use crate::support::blocking::eventually as until;
use crate::support::polling::eventually;
use crate::support::process::{Process, output, tidings_at};
use crate::support::request::request;
use crate::tags::{get, shown};

const INSTANCES: [&str; 3] = ["name=web,id=w1,addr=h:1", "name=web,id=w2,addr=h:2", "name=web,id=w3,addr=h:3"];

fn agent_with_instances() -> (Process, String) {
    Process::agent("a", &INSTANCES.map(|instance| ["--service", instance]).concat())
}

pub(crate) async fn program(http: &str, name: &str) -> Registry {
    let agent = get(http, "/v2/agent");
    let builder = Registry::builder(agent["cluster"].as_str().unwrap(), name);
    builder.join([agent["member"]["addr"].as_str().unwrap()]).start().await.unwrap()
}

/// A program that has made 300 calls. `fails` gets the number of each, and its port.
async fn caller(http: &str, name: &str, fails: impl Fn(usize, u16) -> bool) -> (Registry, Picker) {
    let registry = program(http, name).await;
    let picker = Picker::new(registry.reader(), "web").with_balancer(Box::new(RoundRobin::default()));
    eventually("it knows all instances", async || picker.candidates().is_ok_and(|all| all.len() == 3)).await;
    for number in 0..300 {
        let pick = picker.pick().unwrap();
        let has_failed = fails(number, pick.address().port);
        pick.finish(if has_failed { Outcome::Failed } else { Outcome::Succeeded });
    }
    (registry, picker)
}

/// The grade and the text of what `doctor` says about the callers.
fn finding(http: &str) -> String {
    let report = output(&mut tidings_at(http, &["doctor"])).1;
    report.lines().find(|line| line.split_whitespace().nth(1) == Some("callers")).expect("it is checked").to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_instance_that_its_callers_avoid_is_not_healthy() {
    let (_a, http) = agent_with_instances();
    let _shop = caller(&http, "shop", |_, port| port == 2).await;
    let (cart, _picker) = caller(&http, "cart", |_, port| port == 2).await;
    until_line(&http, &["callers", "web"], &["shop", "w2", "100.0 %", "yes"]);
    until_line(&http, &["callers", "web"], &["cart", "w1", " 0.0 %", "no"]);
    until_line(&http, &["callers"], &["Avoided: w2 on a is ejected by cart, shop (2 of 2 callers)"]);
    let found = finding(&http);
    assert!(found.starts_with("wrong") && found.contains("w2 of web on a is ejected by cart, shop"), "{found}");
    let explained = shown(&http, &["explain", "web"]);
    assert!(explained.contains("healthy: 2") && explained.contains("w2 at h:2 is not healthy"), "{explained}");
    assert!(explained.contains("Callers: ejected by cart, shop"), "{explained}");
    assert!(cart.metrics().await.unwrap().contains(r#"instance="w2",member="a""#));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_few_failed_calls_leave_all_healthy() {
    let (_a, http) = agent_with_instances();
    let _shop = caller(&http, "shop", |number, _| number % 50 == 0).await;
    let answer = get(&http, "/v2/callers?service=web");
    let sum = |key| answer["calls"].as_array().unwrap().iter().map(|row| row[key].as_u64().unwrap()).sum::<u64>();
    assert_eq!((sum("calls"), sum("failed"), &answer["not_replied"]), (300, 6, &json!([])), "{answer}");
    assert!(finding(&http).starts_with("ok"));
    assert!(!shown(&http, &["explain", "web"]).contains("not healthy"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn one_caller_that_fails_alone_does_not_make_an_instance_unhealthy() {
    let (_a, http) = agent_with_instances();
    let _cut_off = caller(&http, "shop", |_, port| port == 2).await;
    let _others = (caller(&http, "cart", |_, _| false).await, caller(&http, "mail", |_, _| false).await);
    until_line(&http, &["doctor"], &["warn", "w2 of web on a is ejected by shop (1 of 3 callers)"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn one_caller_that_fails_at_very_many_instances_makes_none_unhealthy() {
    let (_a, http) = Process::agent("a", &[]);
    let batch: Vec<_> =
        (1..=100).map(|port| json!({ "service": "web", "address": { "host": "h", "port": port } })).collect();
    assert!(request(&http, "POST", "/v2/registrations", "", &json!(batch)).unwrap().0 < 300);
    let mut callers = Vec::new();
    for (name, outcome) in [("shop", Outcome::Failed), ("cart", Outcome::Succeeded), ("mail", Outcome::Succeeded)] {
        let registry = program(&http, name).await;
        let picker = Picker::new(registry.reader(), "web").with_balancer(Box::new(RoundRobin::default()));
        eventually("it knows all", async || picker.candidates().is_ok_and(|all| all.len() == 100)).await;
        (0..1_000).for_each(|_| picker.pick().unwrap().finish(outcome));
        callers.push((registry, picker));
    }
    let answer = get(&http, "/v2/callers");
    let instances = answer["instances"].as_array().unwrap();
    assert!(instances.len() > 64 && instances.iter().all(|one| one["is_avoided"] == false), "{answer}");
    assert_eq!(answer["is_summary"], true);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn keys_without_an_owner_are_not_healthy() {
    let (_a, http) = Process::agent("a", &[]);
    let worker = program(&http, "worker").await;
    let _instance = worker.register(Instance::on_port("jobs", 2).unwrap()).await.unwrap();
    let mut keys = KeyWatch::of(&worker, "jobs", Selector::new(), ["k"]).with_majority_of(3);
    let _work = tokio::spawn(async move { while keys.next().await.is_some() {} });
    until_line(&http, &["doctor"], &["wrong", "jobs has keys without an owner", "3 workers"]);
    until_line(&http, &["explain", "jobs"], &["jobs has keys without an owner"]);
    assert!(worker.metrics().await.unwrap().contains("tidings_owned_keys{service_name=\"jobs\"} 0"));
}

#[test]
fn a_read_token_sees_the_lookups_and_watchers_of_each_agent_and_the_silent_members() {
    const TOKEN: &str = "a-token-that-may-only-read-0123456789";
    let (_a, http) = agent_with_instances();
    let seed = get(&http, "/v2/agent")["member"]["addr"].as_str().unwrap().to_owned();
    let dir = tempfile::tempdir().unwrap();
    let tokens = crate::config_file::write(&dir, "tokens", &format!("{TOKEN} read\n"));
    let (_b, guarded) = Process::agent("b", &["--join", &seed, "--http-tokens", &tokens]);
    let view = || -> Value {
        let (status, body) = request(&guarded, "GET", "/v2/callers?service=web", TOKEN, &Value::Null).unwrap();
        assert_eq!(status, 200, "{body}");
        serde_json::from_str(&body).unwrap()
    };
    (0..3).for_each(|_| drop(get(&http, "/v2/services/web")));
    until("the lookups count", || view()["agents"] == json!([{ "member": "a", "lookups": 3, "watchers": 0 }]));
    let watch = Process::start(&mut tidings_at(&http, &["watch", "web"]));
    until("the watcher counts", || view()["agents"][0]["watchers"] == 1);
    drop(watch);
    let (c, _) = Process::node("c", &["--join", &seed]);
    until("c is asked", || view()["members_asked"] == 3);
    c.signal("STOP");
    until("c is silent", || view()["not_replied"][0]["member"] == "c");
}
