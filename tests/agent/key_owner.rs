//! The owner of a key, in `/v2` and on the command line.
#![cfg(unix)]

use serde_json::Value;
use tidings::select::shard::{KeyWatch, owner_of};
use tidings::{Instance, Registry, Selector, blocking};

use crate::support::polling::eventually;
use crate::support::process::{Process, output, tidings_at};
use crate::support::request::request;
use crate::tags::{get, shown};
use tidings_test_support::PATIENCE;

#[test]
fn an_agent_names_the_owners_that_a_program_computes() {
    let services = ["name=cache,addr=h:1", "name=cache,addr=h:2", "name=cache,addr=h:3,namespace=test"];
    let (_a, http) = Process::agent("a", &services.map(|service| ["--service", service]).concat());
    let agent = get(&http, "/v2/agent");
    let builder = Registry::builder(agent["cluster"].as_str().unwrap(), "b");
    let program = blocking::Registry::start(builder.join([agent["member"]["addr"].as_str().unwrap()])).unwrap();
    tidings_test_support::blocking::eventually("the program knows both", || {
        program.discover("cache", PATIENCE).is_ok_and(|cache| cache.healthy().len() == 2)
    });
    let cache = program.lookup("cache").unwrap();

    for key in ["", "a b+c", "x&y=z", "schlüssel/1", "%41", "user-1", "user-2", "user-3"] {
        let answer: Value = serde_json::from_str(&shown(&http, &["owner", "cache", key, "-o", "json"])).unwrap();
        let wanted = owner_of(&cache, key.as_bytes()).unwrap().instance.address.port;
        assert_eq!((&answer["key"], &answer["owner"]["record"]["address"]["port"]), (&key.into(), &wanted.into()));
    }
    assert!(shown(&http, &["owner", "cache", "k", "--namespace", "test"]).contains("h:3"));
    let (code, _, stderr) = output(&mut tidings_at(&http, &["owner", "other", "k"]));
    assert!(code == Some(3) && stderr.contains("no healthy instance"), "{code:?} {stderr}");
    assert_eq!(request(&http, "GET", "/v2/services/cache/owner", "", &Value::Null).unwrap().0, 400);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_agent_follows_the_selector_and_the_majority_of_the_workers() {
    let (_a, http) = Process::agent("a", &["--service", "name=jobs,addr=h:1"]);
    let agent = get(&http, "/v2/agent");
    let builder = Registry::builder(agent["cluster"].as_str().unwrap(), "b");
    let worker = builder.join([agent["member"]["addr"].as_str().unwrap()]).start().await.unwrap();
    let _instance = worker.register(Instance::on_port("jobs", 2).unwrap().with_tag("on")).await.unwrap();
    let selector = Selector::new().filter("on in tags".parse().unwrap());
    let owner = |key: &str| output(&mut tidings_at(&http, &["owner", "jobs", key]));
    for workers in [1, 3] {
        let mut keys = KeyWatch::of(&worker, "jobs", selector.clone(), ["k"]).with_majority_of(workers);
        let work = tokio::spawn(async move { while keys.next().await.is_some() {} });
        let is_as_at_the_workers = |key| match owner(key) {
            (Some(0), shown, _) => workers == 1 && shown.contains(":2"),
            (code, _, why) => workers == 3 && code == Some(3) && why.contains("more than half of its 3 workers"),
        };
        let keys = ["a", "b", "c", "d", "e", "f"];
        eventually("the agent knows the rules", async || keys.into_iter().all(is_as_at_the_workers)).await;
        assert!(!get(&http, "/v2/services/jobs").to_string().contains(Instance::WORKER));
        work.abort();
        work.await.unwrap_err();
    }
    eventually("the rules end with the watch", async || owner("a").0 == Some(0)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_agent_lists_the_replicas_that_a_program_finds() {
    let (_a, http) = Process::agent("a", &[]);
    let agent = get(&http, "/v2/agent");
    let mut workers = Vec::new();
    for (name, port) in [("x1", 1), ("x2", 2), ("y1", 3)] {
        let builder = Registry::builder(agent["cluster"].as_str().unwrap(), name).zone(&name[..1]);
        let worker = builder.join([agent["member"]["addr"].as_str().unwrap()]).start().await.unwrap();
        worker.register(Instance::on_port("ring", port).unwrap()).await.unwrap().keep();
        let mut keys = KeyWatch::of(&worker, "ring", Selector::new(), ["k"]).with_replicas(2).unwrap();
        tokio::spawn(async move { while keys.next().await.is_some() {} });
        workers.push(worker);
    }
    let is_listed_alike = |key: &str| {
        let Ok(found) = workers[2].service("ring").replicas(key.as_bytes()) else { return false };
        let (_, table, _) = output(&mut tidings_at(&http, &["owner", "ring", key]));
        let rows: Vec<_> = table.lines().skip(1).collect();
        let is_in_order = rows.iter().zip(&found.holders).all(|(row, one)| row.contains(one.instance.id.as_str()));
        (rows.len(), found.holders.len()) == (2, 2) && is_in_order && table.contains("y1")
    };
    eventually("both know the replicas", async || ["a", "b", "c", "d", "e"].into_iter().all(is_listed_alike)).await;
}
