//! The owner of a key, in `/v2` and on the command line.
#![cfg(unix)]

use serde_json::Value;
use tidings::{Registry, blocking, select::shard::owner_of};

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
