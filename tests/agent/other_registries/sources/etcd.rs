//! A running etcd as a source. A small gateway stands in for it; `tests/system/conformance` has the real one.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex};

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use data_encoding::BASE64;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::UnboundedReceiverStream;

use super::beside::BesideAgent;
use crate::support::blocking::poll;
use crate::support::process::ANY_PORT;

const PASSWORD: &str = "a password";

/// The data of an etcd. All its keys must be below the one prefix that is watched.
#[derive(Default)]
struct Store {
    /// The value and the lease of each key.
    keys: BTreeMap<String, (String, i64)>,
    revision: usize,
    events: Vec<Value>,
    watches: Vec<mpsc::UnboundedSender<Value>>,
    leases: Vec<Value>,
}

impl Store {
    fn set(&mut self, key: &str, entry: Option<(String, i64)>) {
        let kind = if entry.is_some() { "PUT" } else { "DELETE" };
        let events = json!([{ "type": kind, "kv": kv(key, &entry.clone().unwrap_or_default()) }]);
        self.keys.remove(key);
        self.keys.extend(entry.map(|entry| (key.to_owned(), entry)));
        self.revision += 1;
        let event = json!({ "header": { "revision": (self.revision + 1).to_string() }, "events": events });
        self.watches.retain(|watch| watch.send(event.clone()).is_ok());
        self.events.push(event);
    }

    fn txn(&mut self, txn: &Value) {
        let holds = |compare: &Value| {
            let lease = self.keys.get(&text(&compare["key"])).map(|(_, lease)| *lease);
            match compare["result"].as_str().unwrap() {
                "GREATER" => lease.unwrap_or(0) > number(&compare["lease"]),
                "LESS" => lease.unwrap_or(0) < number(&compare["lease"]),
                _ => lease.is_none(),
            }
        };
        let branch = if txn["compare"].as_array().into_iter().flatten().all(holds) { "success" } else { "failure" };
        for (kind, request) in txn[branch].as_array().into_iter().flatten().flat_map(|one| one.as_object().unwrap()) {
            match kind.as_str() {
                "request_txn" => self.txn(request),
                "request_put" => {
                    self.set(&text(&request["key"]), Some((text(&request["value"]), number(&request["lease"]))));
                }
                _ => self.set(&text(&request["key"]), None),
            }
        }
    }

    /// Gives one key a page.
    fn range(&self, request: &Value) -> Value {
        let mut keys = self.keys.range(text(&request["key"])..).map(|(key, entry)| kv(key, entry));
        let (kvs, more) = (Vec::from_iter(keys.next()), keys.next().is_some());
        json!({ "header": { "revision": (self.revision + 1).to_string() }, "kvs": kvs, "more": more })
    }

    fn watch(&mut self, request: &Value) -> Response {
        let (watch, events) = mpsc::unbounded_channel();
        let missed = self.events.iter().skip(number(&request["create_request"]["start_revision"]) as usize - 2);
        missed.for_each(|event| watch.send(event.clone()).unwrap());
        self.watches.push(watch);
        let line = |result| Ok::<_, Infallible>(format!("{}\n", json!({ "result": result })));
        Body::from_stream(UnboundedReceiverStream::new(events).map(line)).into_response()
    }
}

fn kv(key: &str, (value, lease): &(String, i64)) -> Value {
    json!({ "key": BASE64.encode(key.as_bytes()), "value": BASE64.encode(value.as_bytes()), "lease": lease.to_string() })
}

fn text(encoded: &Value) -> String {
    String::from_utf8(BASE64.decode(encoded.as_str().unwrap().as_bytes()).unwrap()).unwrap()
}

fn number(text: &Value) -> i64 {
    text.as_str().unwrap().parse().unwrap()
}

async fn answer(
    State(store): State<Arc<Mutex<Store>>>,
    Path(call): Path<String>,
    headers: HeaderMap,
    body: String,
) -> Response {
    let (mut store, request) = (store.lock().unwrap(), serde_json::from_str::<Value>(&body).unwrap());
    let mut answer = json!({});
    match call.as_str() {
        "auth/authenticate" if request["password"] == PASSWORD => answer["token"] = "t".into(),
        _ if headers.get("authorization").is_none_or(|token| token != "t") => {
            return StatusCode::UNAUTHORIZED.into_response();
        }
        "watch" => return store.watch(&request),
        "kv/range" => answer = store.range(&request),
        "kv/txn" => store.txn(&request),
        "lease/grant" => store.leases.push(request["ID"].clone()),
        _ => answer["result"] = json!({ "TTL": if store.leases.contains(&request["ID"]) { "10" } else { "0" } }),
    }
    answer.to_string().into_response()
}

struct Gateway {
    store: Arc<Mutex<Store>>,
    url: String,
    password: tempfile::NamedTempFile,
    _runtime: tokio::runtime::Runtime,
}

impl Gateway {
    fn start() -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let listener = runtime.block_on(tokio::net::TcpListener::bind(ANY_PORT)).unwrap();
        let (store, url) = (Arc::default(), format!("http://{}", listener.local_addr().unwrap()));
        let routes =
            axum::Router::new().route("/v3/{*call}", axum::routing::post(answer)).with_state(Arc::clone(&store));
        runtime.spawn(axum::serve(listener, routes).into_future());
        let password = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&password, format!("{PASSWORD}\n")).unwrap();
        Self { store, url, password, _runtime: runtime }
    }

    fn agent(&self, name: &str, more: &[&str]) -> BesideAgent {
        let access = ["--import-etcd", &self.url, "--import-etcd-user", "u", "--map-prefix", "/s/ format=address"];
        let password = ["--import-etcd-password-file", self.password.path().to_str().unwrap()];
        BesideAgent::start(name, &[&access[..], &password, more].concat())
    }

    fn set(&self, key: &str, value: Option<&str>) {
        self.store.lock().unwrap().set(key, value.map(|value| (value.to_owned(), 7)));
    }

    #[track_caller]
    fn until_keys(&self, wanted: &[&str]) {
        poll(|| {
            let keys: Vec<_> =
                self.store.lock().unwrap().keys.iter().map(|(key, (value, _))| format!("{key}={value}")).collect();
            (keys == wanted).then_some(()).ok_or_else(|| format!("the keys are {keys:?}, not {wanted:?}"))
        });
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn clients_of_the_agent_get_an_imported_key_as_it_is() {
    const VALUE: &str = r#"{"host":"host","port":1,"health":"down"}"#;
    let start = || {
        let etcd = Gateway::start();
        etcd.set("/s/web/1", Some(VALUE));
        let a = etcd.agent("a", &["--etcd"]);
        a.until_ports("web", &[-1]);
        a
    };
    let a = tokio::task::spawn_blocking(start).await.unwrap();
    let channel = crate::other_registries::Channel::from_shared(format!("http://{}", a.http)).unwrap().connect_lazy();
    let answers = crate::other_registries::stream_at(
        &channel,
        "",
        "/etcdserverpb.KV/Range",
        tokio_stream::once(crate::other_registries::every_key()),
    )
    .await;
    let all: crate::other_registries::RangeResponse = crate::other_registries::next(&mut answers.unwrap()).await;
    assert_eq!(all.kvs.iter().map(crate::other_registries::as_text).collect::<Vec<_>>(), [format!("/s/web/1={VALUE}")]);
}

#[test]
fn the_keys_of_etcd_are_followed_also_after_a_compaction() {
    let etcd = Gateway::start();
    etcd.set("/s/web/1", Some("host:1"));
    etcd.set("/s/web/2", Some(r#"{"Addr":"host:2"}"#));
    etcd.set("/s/web/timeout", Some("30"));
    let a = etcd.agent("a", &[]);
    a.until_ports("web", &[1, 2]);
    etcd.set("/s/web/1", None);
    etcd.set("/s/web/3", Some("host:3"));
    a.until_ports("web", &[2, 3]);
    let mut store = etcd.store.lock().unwrap();
    store.keys.remove("/s/web/2");
    store.watches[0].send(json!({ "canceled": true, "compact_revision": "9" })).unwrap();
    drop(store);
    a.until_ports("web", &[3]);
}

#[test]
fn two_exporters_write_each_key_once_and_again_after_an_empty_restart() {
    let etcd = Gateway::start();
    etcd.set("/s/web/3", Some("host:3"));
    let a = etcd.agent("a", &["--export-etcd", "web"]);
    let b = etcd.agent("b", &["--export-etcd", "web", "--join", &a.gossip]);
    b.register("private", 9);
    b.register("web", 1);
    b.register("web", 2);
    etcd.until_keys(&["/s/web/3=host:3", "/s/web/host:1=host:1", "/s/web/host:2=host:2"]);
    // The program on port 2 registers in etcd too.
    etcd.set("/s/web/2", Some("host:2"));
    b.put("check/fail/service:web-1", &Value::Null);
    etcd.until_keys(&["/s/web/2=host:2", "/s/web/3=host:3"]);
    a.until_ports("web", &[-1, 2, 3]);

    *etcd.store.lock().unwrap() = Store::default();
    etcd.until_keys(&["/s/web/host:2=host:2"]);
    etcd.set("/s/web/4", Some("host:4"));
    [&a, &b].into_iter().for_each(|one| one.until_ports("web", &[-1, 2, 3, 4]));
    etcd.set("/s/web/host:2", None);
    etcd.until_keys(&["/s/web/4=host:4", "/s/web/host:2=host:2"]);
}

#[test]
fn a_server_in_two_sources_is_listed_once() {
    let etcd = Gateway::start();
    etcd.set("/s/web/1", Some("host:1"));
    etcd.set("/s/web/2", Some("host:2"));
    let consul = super::consul::consul("n1", &[]);
    consul.register("web", 2);
    consul.register("web", 3);
    let a = etcd.agent("a", &["--import-consul", &format!("http://{}", consul.http)]);
    a.until_ports("web", &[1, 2, 3]);
    consul.register("web", 1);
    consul.put("check/fail/service:web-3", &Value::Null);
    consul.put("service/maintenance/web-1?enable=true", &Value::Null);
    consul.put("service/deregister/web-2", &Value::Null);
    a.until_ports("web", &[-3, -1, 2]);
    // The source that is still there knows better.
    consul.process.signal("KILL");
    a.until_ports("web", &[-3, 1, 2]);
}
