//! A running Consul as a source. Another cluster stands in for it; `tests/system/conformance` has the real one.

use std::io::Write as _;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use super::beside::{BesideAgent, TOKEN};
use crate::support::blocking::eventually;
use crate::support::cluster;

pub(super) fn consul(name: &str, more: &[&str]) -> BesideAgent {
    BesideAgent::start(name, &[&["--cluster", &format!("{}-c", cluster())], more].concat())
}

fn file_with(text: &str) -> tempfile::NamedTempFile {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    writeln!(file, "{text}").unwrap();
    file
}

#[test]
fn the_services_of_consul_are_followed_and_stay_when_it_ends() {
    let (tokens, token) = (file_with(&format!("{TOKEN} write")), file_with(TOKEN));
    let consul = consul("n1", &["--http-tokens", tokens.path().to_str().unwrap()]);
    let db = json!({ "Name": "a/db", "Port": 5, "Tags": ["main"], "Meta": { "k": "v" }, "Weights": { "Passing": 7 } });
    consul.put("service/register", &db);
    consul.register("consul", 8300);
    let url = format!("http://{}", consul.http);
    let a = BesideAgent::start(
        "a",
        &["--import-consul", &url, "--import-consul-token-file", token.path().to_str().unwrap()],
    );
    a.until_ports("a%2Fdb", &[5]);
    a.until_ports("consul", &[]);
    let import = a.get("/v1/health/service/a%2Fdb")[0].take();
    let service = &import["Service"];
    let fields = json!([import["Node"]["Node"], service["Tags"], service["Meta"], service["Weights"]["Passing"]]);
    assert_eq!(fields, json!(["n1", ["main"], { "k": "v" }, 7]));

    consul.register("web", 1);
    consul.register("web", 2);
    a.until_ports("web", &[1, 2]);
    consul.put("check/fail/service:web-1", &Value::Null);
    a.until_ports("web", &[-1, 2]);
    consul.put("service/deregister/web-1", &Value::Null);
    a.until_ports("web", &[2]);
    consul.process.signal("KILL");
    eventually("the import is stale", || a.get("/v2/services/web").to_string().contains("stale_since"));
    a.until_ports("web", &[2]);
}

#[test]
fn services_beyond_the_open_queries_take_turns() {
    let consul = consul("n1", &[]);
    (0..70).for_each(|number| consul.register(&format!("s{number}"), 1));
    let a = BesideAgent::start("a", &["--import-consul", &format!("http://{}", consul.http)]);
    a.until_ports("s0", &[1]);
    (0..70).for_each(|number| consul.register(&format!("s{number}"), 2));
    (0..70).for_each(|number| a.until_ports(&format!("s{number}"), &[1, 2]));
}

#[test]
fn two_exporters_at_two_consul_agents_list_each_instance_once_on_each_side() {
    let n1 = consul("n1", &[]);
    let n2 = consul("n2", &["--join", &n1.gossip]);
    let exporter = |name, consul: &BesideAgent, more: &[&str]| {
        let flags = ["--import-consul", &format!("http://{}", consul.http), "--export-consul", "web"];
        BesideAgent::start(name, &[&flags, more].concat())
    };
    let a = exporter("a", &n1, &[]);
    n2.until_ports("tidings-exporter", &[0]);
    let b = exporter("b", &n2, &["--join", &a.gossip]);
    n1.until_ports("tidings-exporter", &[0, 0]);
    b.register("private", 9);
    b.register("web", 1);
    b.register("web", 2);
    n1.until_ports("web", &[1, 2]);
    // A program registers in both registries, and another one only in Consul.
    n2.register("web", 2);
    n2.register("web", 3);
    b.put("check/fail/service:web-1", &Value::Null);
    [&a, &b, &n1, &n2].into_iter().for_each(|one| one.until_ports("web", &[-1, 2, 3]));
    n1.until_ports("private", &[]);
    a.until_ports("tidings-exporter", &[]);

    b.put("service/deregister/web-1", &Value::Null);
    n1.until_ports("web", &[2, 3]);
    // Consul has not noticed yet that the program has ended.
    b.put("service/deregister/web-2", &Value::Null);
    n2.register("web", 4);
    a.until_ports("web", &[3, 4]);
}

#[test]
fn an_exporter_that_has_not_joined_removes_no_entry_of_another() {
    let n1 = consul("n1", &[]);
    let flags = ["--import-consul", &format!("http://{}", n1.http), "--export-consul", "web"];
    let a = BesideAgent::start("a", &flags);
    a.register("web", 1);
    n1.until_ports("web", &[1]);
    a.process.signal("KILL");
    n1.put(&format!("service/deregister/tidings-exporter:{}:a", cluster()), &Value::Null);
    let b = BesideAgent::start("b", &[&flags[..], &["--join", &a.gossip, "--join-policy", "warn"]].concat());
    b.register("web", 2);
    n1.until_ports("web", &[1, 2]);
    b.register("web", 3);
    n1.until_ports("web", &[1, 2, 3]);
    assert!(b.get("/v2/sources").to_string().contains("instances may be missing: the agent has not joined"));
}

#[test]
fn a_former_writer_leaves_no_entry_at_its_consul_agent() {
    let n1 = consul("n1", &[]);
    let n2 = consul("n2", &["--join", &n1.gossip]);
    let urls = [&n1, &n2].map(|consul| format!("http://{}", consul.http));
    let a = BesideAgent::start("a", &["--import-consul", &urls[0], "--export-consul", "web"]);
    a.register("web", 1);
    n2.until_ports("web", &[1]);
    let _b = BesideAgent::start("b", &["--import-consul", &urls[1], "--export-consul", "web", "--join", &a.gossip]);
    n1.until_ports("tidings-exporter", &[0, 0]);
    n1.put(&format!("service/maintenance/tidings-exporter:{}:a?enable=true", cluster()), &Value::Null);
    let has_web = |consul: &BesideAgent| consul.get("/v1/agent/services").to_string().contains("web@host:1");
    eventually("the entry has moved", || has_web(&n2) && !has_web(&n1));
}

/// What a Consul with ACLs answers to a token for `web` while it lacks something. Its index never moves.
fn filtered_answer(path: &str, lacks: &str) -> Value {
    let node = json!({ "Node": "n1", "Address": "10.0.0.1" });
    match (path, lacks) {
        ("/v1/internal/acl/authorize", _) => json!([{ "Allow": lacks != "service" }]),
        ("/v1/catalog/services", "service" | "instance") => json!({}),
        ("/v1/catalog/services", _) => json!({ "web": [] }),
        ("/v1/catalog/nodes", _) if lacks != "node" => json!([node]),
        (_, "") => json!([{ "Node": node, "Service": { "Service": "web", "ID": "web", "Port": 1 }, "Checks": [] }]),
        _ => json!([]),
    }
}

#[test]
fn an_import_without_rights_says_so_keeps_its_instances_and_recovers() {
    let lacks = Arc::new(Mutex::new("service"));
    let lack = |what| *lacks.lock().unwrap() = what;
    let shared = Arc::clone(&lacks);
    let consul = axum::Router::new().fallback(move |uri: http::Uri, _: String| {
        let body = filtered_answer(uri.path(), &shared.lock().unwrap()).to_string();
        std::future::ready(([("x-consul-index", "7")], body))
    });
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    runtime.spawn(axum::serve(listener, consul).into_future());
    let a = BesideAgent::start("a", &["--import-consul", &url]);
    let until_said = |text: &str| eventually(text, || a.get("/v2/sources").to_string().contains(text));
    until_said("read no service");
    lack("one node");
    until_said("node:read for its nodes");
    lack("");
    a.until_ports("web", &[1]);

    let is_stale = || a.get("/v2/services/web").to_string().contains("stale_since");
    lack("node");
    until_said("read no node");
    eventually("the import is stale", is_stale);
    a.until_ports("web", &[1]);
    lack("");
    eventually("the import is live", || !is_stale());
    lack("instance");
    a.until_ports("web", &[]);
}
