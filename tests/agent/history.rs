//! `tidings history` and `explain` say when and why an instance was out.
#![cfg(unix)]

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use tidings::{HealthCheck, Instance};

use crate::callers::program;
use crate::screens::until_line;
use crate::support::process::{Process, output, tidings_at};
use crate::tags::{get, shown};

#[test]
fn the_history_has_weights_versions_and_times_of_day() {
    let (_a, http) = Process::agent("a", &["--zone", "eu-1"]);
    let register = |more: &str| shown(&http, &["register", &format!("name=web,id=w,addr=h:1,{more}")]);
    register("version=1");
    register("version=2");
    shown(&http, &["weight", "w", "0"]);
    until_line(&http, &["history", "web"], &["has changed its version from 1 to 2"]);
    until_line(&http, &["history", "web"], &["has changed its weight from 1 to 0, so it gets no calls"]);
    until_line(&http, &["get", "web", "-o", "wide"], &["h:1", "weight 0", "eu-1"]);

    let at_ms = get(&http, "/v2/history?service=web")["events"][0]["at_ms"].as_u64().unwrap();
    assert!(shown(&http, &["history", "web"]).contains("tidings callers"));
    let in_zone = output(tidings_at(&http, &["history", "web"]).env("TZ", "XXX-3")).1;
    let line = in_zone.lines().find(|line| line.contains("registered")).expect("the first event");
    let time = line.split_whitespace().find(|word| word.contains(':')).unwrap();
    let seconds = time.split(':').fold(0, |sum, part| sum * 60 + part.parse::<u64>().unwrap());
    assert!((seconds + 86_401 - (at_ms / 1_000 + 3 * 3_600) % 86_400) % 86_400 < 30, "{at_ms} {line}");

    assert!(shown(&http, &["history", "--since", "1h"]).contains("its weight"));
    assert!(!shown(&http, &["history", "--since", "2999-01-01T00:00Z"]).contains("its weight"));
    let (code, _, why) = output(&mut tidings_at(&http, &["history", "--since", "noon"]));
    assert!(code == Some(2) && why.contains("a time of day such as 10:40"), "{why}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_error_of_an_embedded_check_is_shown_without_its_secrets_also_after_the_recovery() {
    let (_a, http) = Process::agent("a", &[]);
    let (shop, is_broken) = (program(&http, "shop").await, Arc::new(AtomicBool::new(false)));
    let seen = Arc::clone(&is_broken);
    let run = move || std::future::ready(if seen.load(SeqCst) { Err("no postgres://me:pw@db/x") } else { Ok(()) });
    let check = HealthCheck::new(run).every(HealthCheck::SPAN_MIN);
    let _web = shop.register_with_check(Instance::on_port("web", 1).unwrap(), check).await.unwrap();
    until_line(&http, &["get", "web"], &["passing"]);
    is_broken.store(true, SeqCst);
    until_line(&http, &["explain", "web"], &["turned critical: no postgres://...@db/x"]);
    is_broken.store(false, SeqCst);
    until_line(&http, &["history", "web"], &["its health is critical", "was critical for", "postgres://...@db/x"]);
}

#[test]
fn the_history_of_another_agent_has_the_output_of_a_check_that_passes_again() {
    let (_a, owner) = Process::agent("a", &[]);
    let seed = get(&owner, "/v2/agent")["member"]["addr"].as_str().unwrap().to_owned();
    let (_b, http) = Process::agent("b", &["--join", &seed]);
    shown(&owner, &["register", "name=web,id=w,addr=h:1,check=ttl:1h"]);
    for (level, status, note) in
        [("pass", "passing", "fine"), ("fail", "critical", "disk full"), ("pass", "passing", "")]
    {
        let path = format!("/v1/agent/check/{level}/service:w?note={}", note.replace(' ', "+"));
        crate::support::request::request(&owner, "PUT", &path, "", &serde_json::Value::Null).unwrap();
        until_line(&http, &["get", "web"], &[status]);
    }
    until_line(&http, &["history", "web"], &["its health is critical", "disk full"]);
    assert!(!get(&http, "/v2/history").to_string().contains("disk full"));
}
