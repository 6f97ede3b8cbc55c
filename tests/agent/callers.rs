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
    until_line(&http, &["callers"], &["Found: w2 of web on a fails: failed (2 of 2 callers: cart, shop)"]);
    let found = finding(&http);
    assert!(found.starts_with("wrong") && found.contains("w2 of web on a fails"), "{found}");
    let explained = shown(&http, &["explain", "web"]);
    assert!(explained.contains("healthy: 2") && explained.contains("w2 at h:2 is not healthy"), "{explained}");
    assert!(explained.contains("Found by callers: w2 of web on a fails"), "{explained}");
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
    let _other = caller(&http, "cart", |_, _| false).await;
    until_line(&http, &["doctor"], &["warn", "the link from shop to w2 of web on a fails: failed (1 of 2 callers)"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn instances_that_fail_alike_are_one_finding_about_the_service_or_the_caller() {
    let (_a, http) = agent_with_instances();
    let findings = || {
        let all = get(&http, "/v2/callers")["findings"].as_array().unwrap().clone();
        all.iter().map(|one| one["text"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    let _shop = caller(&http, "shop", |number, _| number % 5 < 2).await;
    assert_eq!(findings(), ["3 of 3 instances of web fail alike: failed (1 of 1 caller: shop)"]);
    let _cart = caller(&http, "cart", |_, _| false).await;
    let named = "calls from shop fail at 3 of 3 instances of web: failed (1 of 2 callers)";
    eventually("it is the caller", async || findings() == [named]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn calls_that_find_no_instance_are_named_with_their_selector() {
    let (_a, http) = agent_with_instances();
    let (shop, _picker) = caller(&http, "shop", |_, _| false).await;
    for _ in 0..50 {
        assert!(Picker::new(shop.reader(), "web").with_selector(Selector::new().tag("v2")).pick().is_err());
    }
    until_line(&http, &["callers", "web"], &["No instance of web with tag=v2: 50 calls from shop"]);
    until_line(&http, &["doctor"], &["warn", "50 calls from shop have found no instance of web with tag=v2"]);
    assert!(shop.metrics().await.unwrap().contains(r#"failures_total{service_name="web",kind="no_instance"} 50"#));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_sample_is_called_one() {
    let (_a, http) = agent_with_instances();
    let _others = (program(&http, "shop").await, program(&http, "cart").await);
    eventually("one is left out", async || get(&http, "/v2/callers?sample=2")["members_not_asked"] == 1).await;
    let answer = get(&http, "/v2/callers?sample=2");
    assert!(answer["members_asked"] == 2 && answer["lacks"].as_str().unwrap().contains("a sample"), "{answer}");
    let (status, body) = request(&http, "GET", "/v2/callers?sample=0", "", &Value::Null).unwrap();
    assert!(status == 400 && body.contains("1 to 8000"), "{body}");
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
    request(&http, "GET", "/v2/services/web?namespace=test", "", &Value::Null).unwrap();
    let scope = |namespace, lookups| json!({ "namespace": namespace, "group": "", "lookups": lookups });
    let agents = json!([{ "member": "a", "lookups": 4, "scopes": [scope("", 3), scope("test", 1)], "watchers": 0 }]);
    until("the lookups count by namespace", || view()["agents"] == agents);
    let watch = Process::start(&mut tidings_at(&http, &["watch", "web"]));
    until("the watcher counts", || view()["agents"][0]["watchers"] == 1);
    drop(watch);
    let (c, _) = Process::node("c", &["--join", &seed]);
    until("c is asked", || view()["members_asked"] == 3);
    c.signal("STOP");
    until("c is silent", || view()["not_replied"][0]["member"] == "c");
    assert!(finding(&http).starts_with("skip"), "a third of the answers is missing");
    until("c is forgotten", || output(&mut tidings_at(&http, &["forget", "c"])).0 == Some(0));
    until("c is still missing", || view()["not_replied"] == json!([{ "member": "c", "reason": "it is down" }]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn two_slow_calls_of_a_single_caller_are_a_finding() {
    let (_a, http) = agent_with_instances();
    let shop = program(&http, "shop").await;
    let picker = Picker::new(shop.reader(), "web").with_balancer(Box::new(RoundRobin::default()));
    eventually("it knows all instances", async || picker.candidates().is_ok_and(|all| all.len() == 3)).await;
    let (slow, fast): (Vec<_>, Vec<_>) = (0..30).map(|_| picker.pick().unwrap()).partition(|it| it.address().port == 2);
    fast.into_iter().for_each(|pick| pick.finish(Outcome::Succeeded));
    let late = picker.clock().now() + std::time::Duration::from_secs(2);
    slow.into_iter().take(2).for_each(|pick| pick.finish_at(Outcome::Succeeded, late));
    until_line(&http, &["doctor"], &["warn", "w2 of web on a is slow"]);
}
