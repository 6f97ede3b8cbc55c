//! The HTTP API over real sockets: members on loopback, each with its own HTTP server.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::support::certificates::{localhost, pem};
use crate::support::members::{builder, member, soon, web};
use crate::support::polling::{eventually, poll};
use crate::support::{PATIENCE, cluster};
use axum::body::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use serde_json::{Value, json};
use tidings::registry::{JoinPolicy, Registry};
use tidings_agent::http::ConfigEntry;
use tidings_agent::http::auth::Tokens;
use tidings_agent::server::{HttpError, HttpServer, HttpServerConfig, HttpsFiles};
use tidings_agent::services::LocalServices;
use tidings_core::records::Instance;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// An HTTP client, and the address of the agent that it calls.
#[derive(Clone)]
struct Caller {
    client: Client<HttpConnector, Full<Bytes>>,
    url: String,
}

/// A member with an HTTP server, and a client for that server.
struct Agent {
    registry: Registry,
    services: LocalServices,
    http: HttpServer,
    caller: Caller,
}

impl std::ops::Deref for Agent {
    type Target = Caller;

    fn deref(&self) -> &Caller {
        &self.caller
    }
}

/// A received HTTP response.
#[derive(Debug)]
struct Answer {
    status: u16,
    headers: BTreeMap<String, String>,
    body: Vec<u8>,
}

impl Answer {
    fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|error| panic!("{error}: {}", self.text()))
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    fn index(&self) -> u64 {
        self.headers["x-consul-index"].parse().expect("a number")
    }
}

fn plan() -> HttpServerConfig {
    let mut plan = HttpServerConfig::new(SocketAddr::from(([127, 0, 0, 1], 0)), cluster());
    plan.apis.eureka = true;
    plan
}

async fn open(registry: Registry, plan: HttpServerConfig) -> Agent {
    let services = LocalServices::start(registry.clone(), None).await.expect("there is no data directory to read");
    serve(registry, services, plan)
}

fn serve(registry: Registry, services: LocalServices, plan: HttpServerConfig) -> Agent {
    let http = HttpServer::open(services.clone(), plan).expect("it opens");
    let caller = Caller { client: Client::builder(TokioExecutor::new()).build_http(), url: http.url() };
    Agent { registry, services, http, caller }
}

async fn agent_as(name: &str, join: &[&Agent], plan: HttpServerConfig) -> Agent {
    let others: Vec<&Registry> = join.iter().map(|agent| &agent.registry).collect();
    open(member(name, &others).await, plan).await
}

async fn agent(name: &str, join: &[&Agent]) -> Agent {
    agent_as(name, join, plan()).await
}

impl Caller {
    async fn send(&self, method: &str, path: &str, headers: &[(&str, &str)], body: impl Into<Bytes>) -> Answer {
        let mut request = axum::http::Request::builder().method(method).uri(format!("{}{path}", self.url));
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Full::new(body.into())).expect("a request");
        let response = soon(self.client.request(request)).await.expect("an answer");
        let status = response.status().as_u16();
        let text = |value: &axum::http::HeaderValue| value.to_str().expect("text").to_owned();
        let headers = response.headers().iter().map(|(name, value)| (name.to_string(), text(value))).collect();
        let body = soon(response.into_body().collect()).await.expect("a body").to_bytes().to_vec();
        Answer { status, headers, body }
    }

    async fn get(&self, path: &str) -> Answer {
        self.send("GET", path, &[], "").await
    }

    async fn put(&self, path: &str, body: Value) -> Answer {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let answer = self.send("PUT", path, &[], body).await;
        assert_eq!(answer.status, 200, "{path}: {}", answer.text());
        answer
    }

    /// Repeats a blocking query (`index` and `wait`) until the response has the status 200 and `is_such` accepts its
    /// body.
    async fn until(&self, path: &str, is_such: impl Fn(&Value) -> bool) -> Answer {
        let mut index = 0;
        poll(async || {
            let mark = if path.contains('?') { '&' } else { '?' };
            let answer = self.get(&format!("{path}{mark}index={index}&wait=1s")).await;
            if answer.status == 200 && is_such(&answer.json()) {
                return Ok(answer);
            }
            let header = answer.headers.get("x-consul-index").or(answer.headers.get("x-tidings-index"));
            index = header.and_then(|text| text.parse().ok()).unwrap_or(0);
            Err(format!("{path}: {}", answer.text()))
        })
        .await
    }

    fn poll(&self, path: &str) -> JoinHandle<(Answer, Duration)> {
        let (caller, path) = (self.clone(), path.to_owned());
        tokio::spawn(async move {
            let began = Instant::now();
            let answer = caller.get(&path).await;
            (answer, began.elapsed())
        })
    }

    /// Waits until the agent reports this number of open long polls.
    async fn waiting(&self, polls: u64) {
        let are_open = async || self.get("/v2/stats").await.json()["http"]["http_polls_open"] == polls;
        eventually(&format!("{polls} polls are open"), are_open).await;
    }
}

fn statuses(entries: &Value) -> Vec<String> {
    let all = entries.as_array().expect("a list").iter();
    let of = |entry: &Value| {
        let checks = entry["Checks"].as_array().expect("a list");
        let each = checks.iter().map(|check| format!("{}={}", check["CheckID"], check["Status"]).replace('"', ""));
        each.collect::<Vec<_>>().join(" ")
    };
    all.map(of).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_check_output_is_served_without_a_new_index() {
    let a = agent("a", &[]).await;
    let check = json!({"TTL": "10m", "Status": "passing"});
    a.put("/v1/agent/service/register", json!({"Name": "web", "Port": 80, "Check": check})).await;
    a.put("/v1/agent/check/register", json!({"ID": "disk", "Name": "disk", "TTL": "10m", "Status": "passing"})).await;
    a.until("/v1/health/service/web?passing", |entries| !entries.as_array().unwrap().is_empty()).await;
    let path = "/v1/health/service/web";
    let index = a.get(path).await.index();
    for told in ["well", "well", "still well"] {
        a.put(&format!("/v1/agent/check/pass/service:web?note={}", told.replace(' ', "%20")), Value::Null).await;
        a.put(&format!("/v1/agent/check/pass/disk?note=disk%20{}", told.len()), Value::Null).await;
        let answer = a.get(path).await;
        let entry = &answer.json()[0];
        let printed = entry["Checks"].as_array().unwrap().iter().map(|check| check["Output"].clone());
        let expected = [json!("Agent alive and reachable"), json!(format!("disk {}", told.len())), json!(told)];
        assert_eq!(printed.collect::<Vec<_>>(), expected);
        assert_eq!((answer.index(), a.get(path).await.text()), (index, answer.text()), "the index stays");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consul_clients_can_register_check_and_deregister_a_service() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a]).await;
    let empty = b.get("/v1/health/service/web?passing").await;
    assert_eq!((empty.status, empty.text().as_str()), (200, "[]"));
    assert!(empty.index() > 0);
    let registration = json!({
        "name": "web", "id": "web-1", "tags": ["v1", "canary"], "port": 8080, "meta": {"rack": "b7"},
        "check": {"ttl": "10m", "deregister_critical_service_after": "90m"},
    });
    let done = a.put("/v1/agent/service/register", registration).await;
    assert_eq!(done.text(), "", "success has no body");
    let there = b.until("/v1/health/service/web", |entries| !entries.as_array().unwrap().is_empty()).await.json();
    let entry = &there[0];
    assert_eq!(entry["Node"]["Node"], "a");
    assert_eq!(entry["Service"]["ID"], "web-1");
    assert_eq!(entry["Service"]["Tags"], json!(["v1", "canary"]));
    assert_eq!((&entry["Service"]["Port"], &entry["Service"]["Meta"]["rack"]), (&json!(8080), &json!("b7")));
    assert_eq!(entry["Service"]["Weights"], json!({"Passing": 1, "Warning": 1}));
    assert_eq!(entry["Node"]["ID"].as_str().unwrap().len(), 36);
    assert_eq!(statuses(&there), ["serfHealth=passing service:web-1=critical"], "critical until its first report");
    assert_eq!(b.get("/v1/health/service/web?passing=1").await.text(), "[]");

    a.put("/v1/agent/check/pass/service%3Aweb-1?note=well", Value::Null).await;
    let passing = b.until("/v1/health/service/web?passing", |entries| !entries.as_array().unwrap().is_empty()).await;
    assert_eq!(statuses(&passing.json()), ["serfHealth=passing service:web-1=passing"]);
    let own = a.get("/v1/agent/checks").await.json();
    assert_eq!((&own["service:web-1"]["Output"], &own["service:web-1"]["Type"]), (&json!("well"), &json!("ttl")));
    for (path, status) in [("name/web", 200), ("id/web-1", 200), ("id/none", 404)] {
        assert_eq!(a.get(&format!("/v1/agent/health/service/{path}?format=text")).await.status, status, "{path}");
    }
    for query in ["tag=v1&tag=canary", "node-meta=tidings-id:x", "tag=v1&tag=none", "filter=Service.Port==8080"] {
        let count = b.get(&format!("/v1/health/service/web?{query}")).await.json().as_array().unwrap().len();
        assert_eq!(count, usize::from(!query.contains("none") && !query.contains("node-meta")), "{query}");
    }

    a.put("/v1/agent/service/maintenance/web-1?enable=true&reason=disk%20swap", Value::Null).await;
    let out = b.until("/v1/health/service/web", |entries| statuses(entries)[0].contains("_service_maint")).await.json();
    let check = &out[0]["Checks"][2];
    assert_eq!((&check["CheckID"], &check["Notes"]), (&json!("_service_maintenance:web-1"), &json!("disk swap")));
    assert_eq!(a.get("/v1/agent/health/service/id/web-1").await.json()["AggregatedStatus"], "maintenance");
    a.put("/v1/agent/service/maintenance/web-1?enable=false", Value::Null).await;
    b.until("/v1/health/service/web?passing", |entries| !entries.as_array().unwrap().is_empty()).await;

    assert_eq!(b.get("/v1/catalog/services").await.json(), json!({"web": ["canary", "v1"]}));
    let row = &b.get("/v1/catalog/service/web").await.json()[0];
    assert_eq!(
        (&row["ServiceID"], &row["ServicePort"], &row["Address"]),
        (&json!("web-1"), &json!(8080), &json!("127.0.0.1"))
    );
    a.put("/v1/agent/service/deregister/web-1", Value::Null).await;
    b.until("/v1/catalog/services", |names| names.as_object().unwrap().is_empty()).await;
    let again = a.send("PUT", "/v1/agent/check/pass/service:web-1", &[], "").await;
    assert_eq!(again.status, 404, "the 404 makes clients register again");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_times_of_a_check_are_those_of_consul_also_after_a_restart() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let start = async |name| {
        let registry = member(name, &[]).await;
        let services = LocalServices::start(registry.clone(), Some(dir.path().to_owned())).await.expect("it is read");
        serve(registry, services, plan())
    };
    let a = start("a").await;
    let tcp = format!(":{}", a.url.rsplit(':').next().expect("it has a port"));
    let checks = json!([
        { "TCP": tcp, "Interval": "1s", "Timeout": "5s", "DeregisterCriticalServiceAfter": "5s" },
        { "TCP": tcp, "Interval": 10, "TTL": "0s", "DeregisterCriticalServiceAfter": "8760h" },
        { "TCP": tcp, "Interval": "2562047h", "DeregisterCriticalServiceAfter": "2562047h" },
    ]);
    a.put("/v1/agent/service/register", json!({ "Name": "web", "Checks": checks })).await;
    let times = |agent: &Agent| {
        [1, 2, 3].map(|number| {
            let local = agent.services.check(&format!("service:web:{number}")).expect("it is registered");
            let deregister_after = local.check.deregister_critical_after.expect("it is set");
            [local.check.interval, local.check.timeout, deregister_after].map(|span| span.as_secs())
        })
    };
    let longest = 2_562_047 * 3_600;
    let expected = [[1, 5, 60], [1, 10, 8_760 * 3_600], [longest, 10, longest]];
    assert_eq!(times(&a), expected);
    a.until("/v1/health/service/web?passing", |entries| entries[0].is_object()).await;
    drop(a);
    assert_eq!(times(&start("b").await), expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_check_without_values_is_no_check_and_an_impossible_port_is_refused() {
    let a = agent("a", &[]).await;
    for check in [json!({}), json!({ "HTTP": "", "TTL": null, "Interval": "0s", "TLSSkipVerify": false, "Args": [] })] {
        a.put("/v1/agent/service/register", json!({ "Name": "web", "Check": check })).await;
        assert_eq!(a.get("/v1/agent/checks").await.json(), json!({}));
    }
    for check in [
        json!({ "HTTP": "http://user:secret@127.0.0.1:80800/" }),
        json!({ "HTTP": "http://user:secret/x@127.0.0.1/" }),
        json!({ "TCP": ":80800" }),
        json!({ "GRPC": "localhost:80800/web" }),
    ] {
        let body = json!({ "Name": "web", "Check": check }).to_string();
        let answer = a.send("PUT", "/v1/agent/service/register", &[], body).await;
        let text = answer.text();
        assert!(answer.status == 400 && text.contains("65535") && !text.contains("secret"), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_ends_only_the_polls_that_it_concerns() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a]).await;
    for name in ["web", "db"] {
        a.put("/v1/agent/service/register", json!({"Name": name, "Port": 80, "Check": {"TTL": "10m"}})).await;
        b.until(&format!("/v1/health/service/{name}"), |entries| !entries.as_array().unwrap().is_empty()).await;
    }
    let index = async |path: &str| b.get(path).await.index();
    let web = index("/v1/health/service/web").await;
    let of_web: Vec<_> = (0..8).map(|_| b.poll(&format!("/v1/health/service/web?index={web}&wait=10m"))).collect();
    let db = index("/v1/health/service/db").await;
    let of_db = b.poll(&format!("/v1/health/service/db?index={db}&wait=10m"));
    let none = index("/v1/health/service/none").await;
    let of_none = b.poll(&format!("/v1/health/service/none?index={none}&wait=10m"));
    let names = index("/v1/catalog/services").await;
    let of_names = b.poll(&format!("/v1/catalog/services?index={names}&wait=10m"));
    let checks = index("/v1/health/state/any").await;
    let of_checks = b.poll(&format!("/v1/health/state/any?index={checks}&wait=10m"));
    b.waiting(12).await;
    a.put("/v1/agent/check/pass/service:web", Value::Null).await;
    for poll in of_web {
        let (answer, _) = soon(poll).await.unwrap();
        assert!(answer.index() > web);
        assert!(statuses(&answer.json())[0].ends_with("service:web=passing"));
    }
    assert!(soon(of_checks).await.unwrap().0.index() > checks);
    // A new output text of a check ends no poll.
    a.put("/v1/agent/check/pass/service:web?note=again", Value::Null).await;
    b.waiting(3).await;
    assert!(![of_db.is_finished(), of_none.is_finished(), of_names.is_finished()].contains(&true));
    a.put("/v1/agent/service/register", json!({"Name": "none"})).await;
    assert_eq!(soon(of_none).await.unwrap().0.json()[0]["Service"]["Service"], "none");
    assert!(soon(of_names).await.unwrap().0.json().get("none").is_some());
    assert!(!of_db.is_finished());
    soon(b.http.close()).await;
    assert_eq!(soon(of_db).await.unwrap().0.index(), db, "an agent that stops answers its open polls");
}

/// The ids in a response of `/v1/health/service`, sorted.
fn service_ids(entries: &Value) -> Vec<&str> {
    let mut ids: Vec<_> = entries.as_array().unwrap().iter().filter_map(|one| one["Service"]["ID"].as_str()).collect();
    ids.sort_unstable();
    ids
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_consul_accepts_is_returned_unchanged_and_the_record_has_the_nearest_values() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a]).await;
    let long = "e".repeat(306);
    let registered = json!({
        "ID": "api/h:80", "Tags": ["z", "", " b", long, "z"], "Address": "http://api.example", "Port": 0,
        "TaggedAddresses": {"grpc": {"Address": "grpc://127.0.1.6:9000?isSecure=false", "Port": 9000}},
        "Weights": {"Passing": 10, "Warning": 2}, "EnableTagOverride": true, "Meta": {},
    });
    let mut registration = registered.clone();
    registration["Name"] = json!("team/api");
    registration["Check"] = json!({"TTL": "10m"});
    a.put("/v1/agent/service/register", registration).await;
    let path = "/v1/health/service/team/api";
    for (report, status, weight) in [("pass", "passing", 10), ("warn", "warning", 2)] {
        a.put(&format!("/v1/agent/check/{report}/service:api/h:80"), Value::Null).await;
        for agent in [&a, &b] {
            let entries = agent.until(path, |entries| entries[0]["Checks"][1]["Status"] == status).await.json();
            assert_eq!(entries[0]["Service"]["Service"], "team/api");
            for (field, value) in registered.as_object().unwrap() {
                assert_eq!(entries[0]["Service"][field], *value, "{field} while {status}");
            }
        }
        let record = || b.registry.reader().service("team%2Fapi").unwrap().all()[0].instance.clone();
        assert_eq!((record().weight, record().address.to_string().as_str()), (weight, "api.example:80"));
        assert_eq!(record().addresses["grpc"].to_string(), "127.0.1.6:9000");
        assert_eq!(record().tags, ["b".into(), "z".into()].into());
    }
    for (tag, count) in [(long.as_str(), 1), ("%20b", 1), ("", 1), ("b", 0)] {
        assert_eq!(service_ids(&b.get(&format!("{path}?tag={tag}")).await.json()).len(), count, "{tag}");
    }
    assert_eq!(b.get("/v1/catalog/services").await.json(), json!({"team/api": ["", " b", long, "z"]}));
    assert!(!b.get("/v2/instances").await.text().contains("tidings-consul"));

    let id = "api/h:80".into();
    a.services.update(&id, |instance| instance.tags = ["new".into()].into()).await.unwrap();
    b.until(path, |entries| entries[0]["Service"]["Tags"] == json!(["new"])).await;
    assert_eq!(a.get("/v1/agent/service/api/h:80").await.json()["Service"], "team/api");
    a.put("/v1/agent/service/maintenance/api/h:80?enable=true", Value::Null).await;
    a.put("/v1/agent/service/deregister/api/h:80", Value::Null).await;
    b.until(path, |entries| service_ids(entries).is_empty()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_address_names_a_host_and_an_ordinary_registration_needs_no_private_metadata() {
    let a = agent("a", &[]).await;
    for address in ["a; b", "http://h/;x", "http://h/{", "h:80\n", "http://", "/run/socket", "http://-h"] {
        let tagged = json!({"Name": "web", "TaggedAddresses": {"wan": {"Address": address}}});
        for body in [json!({"Name": "web", "Address": address}), tagged] {
            assert_eq!(a.send("PUT", "/v1/agent/service/register", &[], body.to_string()).await.status, 400, "{body}");
        }
    }
    let plain = json!({"Name": "web", "Tags": ["a", "b"], "Port": 80, "Weights": {"Passing": 1, "Warning": 1}});
    a.put("/v1/agent/service/register", plain).await;
    assert_eq!(a.services.instances()[0].instance.meta, BTreeMap::new());
    // These fill most of a record, and their order must not take that room again.
    let tags: Vec<_> = (0..200).rev().map(|number| format!("{number:0256}")).collect();
    a.put("/v1/agent/service/register", json!({"Name": "web", "Tags": tags, "EnableTagOverride": "no"})).await;
    assert_eq!(a.get("/v1/agent/service/web").await.json()["Tags"], json!(tags));
    let repeated = [vec![tags[0].as_str(); 300], vec!["last"]].concat();
    a.put("/v1/agent/service/register", json!({"Name": "web", "Tags": repeated})).await;
    assert_eq!(a.get("/v1/agent/service/web").await.json()["Tags"], json!([tags[0], "last"]));
    let addresses = json!({"lan": "10.0.0.1", "wan": "x;\n}"});
    let external = json!({"Node": "n", "Address": "h", "TaggedAddresses": addresses, "Service": {"Service": "db"}});
    a.put("/v1/catalog/register", external).await;
    assert_eq!(a.get("/v1/catalog/service/db").await.json()[0]["TaggedAddresses"], json!({"lan": "10.0.0.1"}));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_api_of_consul_ignores_the_case_of_names() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a]).await;
    let path = "/v1/health/service/ORDERS";
    for (name, ids) in [("Orders", &["Orders"][..]), ("orders", &["Orders", "orders"])] {
        let waiting = b.poll(&format!("{path}?index={}&wait=10m", b.get(path).await.index()));
        b.waiting(1).await;
        a.put("/v1/agent/service/register", json!({"Name": name, "Port": 80})).await;
        assert_eq!(service_ids(&soon(waiting).await.unwrap().0.json()), ids);
    }
    for other in ["/v1/catalog/service/oRDERS", "/v1/health/checks/oRDERS"] {
        assert_eq!(b.get(other).await.json().as_array().unwrap().len(), 2, "{other}");
    }
    assert_eq!(b.get("/v1/catalog/node/A").await.json()["Node"]["Node"], "a");
    assert!(!b.get("/v2/services/ORDERS").await.text().contains("rders"));
    let waiting = b.poll(&format!("{path}?index={}&wait=10m", b.get(path).await.index()));
    b.waiting(1).await;
    a.put("/v1/agent/service/deregister/Orders", Value::Null).await;
    assert_eq!(service_ids(&soon(waiting).await.unwrap().0.json()), ["orders"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_indexes_of_the_lists_grow_with_every_change_of_an_instance() {
    let a = agent("a", &[]).await;
    let mut web = json!({"Name": "web", "Port": 80});
    a.put("/v1/agent/service/register", web.clone()).await;
    let weights = json!({"Passing": 3, "Warning": 3});
    for (field, value) in [("Port", json!(81)), ("Meta", json!({"k": "v"})), ("Weights", weights), ("ID", json!("2"))] {
        let mut waiting = Vec::new();
        for path in ["/v1/catalog/services", "/v1/health/state/any"] {
            let index = a.get(path).await.index();
            waiting.push((index, a.poll(&format!("{path}?index={index}&wait=10m"))));
        }
        a.waiting(2).await;
        web[field] = value;
        a.put("/v1/agent/service/register", web.clone()).await;
        for (index, poll) in waiting {
            assert!(soon(poll).await.unwrap().0.index() > index, "{field}");
        }
    }
    let count = async |state: &str| a.get(&format!("/v1/health/state/{state}")).await.json().as_array().unwrap().len();
    assert_eq!([count("any").await, count("critical").await], [3, 0], "each state has its own cached response");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn filters_the_version_and_missing_keys_are_those_of_consul() {
    let a = agent("a", &[]).await;
    a.put("/v1/agent/service/register", json!({"Name": "web", "Tags": ["v1"], "Check": {"TTL": "10m"}})).await;
    for (filter, count) in [
        ("Checks.Status!=critical", 1),
        ("not+Checks.Status==critical", 0),
        ("v1+in+Checks.ServiceTags", 1),
        ("Service.Connect.Native==false", 1),
        ("Service.Connect.Native==true", 0),
    ] {
        let entries = a.get(&format!("/v1/health/service/web?filter={filter}")).await.json();
        assert_eq!(service_ids(&entries).len(), count, "{filter}");
    }
    assert_eq!(a.get("/v1/agent/self").await.json()["Config"]["Version"], "1.8.0");
    let missing = a.get("/v1/kv/config/web/?recurse").await;
    assert_eq!((missing.status, missing.text().as_str()), (404, ""));
    let waiting = a.poll(&format!("/v1/kv/?index={}&wait=10m", missing.index()));
    a.waiting(1).await;
    soon(a.http.close()).await;
    assert_eq!(soon(waiting).await.unwrap().0.status, 404);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_poll_is_never_answered_later_than_it_asked_for() {
    let a = agent("a", &[]).await;
    let index = a.get("/v1/health/service/web").await.index();
    for wait in [50u64, 200] {
        let (answer, took) = a.poll(&format!("/v1/health/service/web?index={index}&wait={wait}ms")).await.unwrap();
        assert_eq!((answer.index(), answer.text().as_str()), (index, "[]"));
        // The agent waits up to a sixteenth less than the request says. A slow machine only adds to the measured time.
        assert!(took >= Duration::from_millis(wait * 15 / 16), "{took:?} of {wait}");
    }
    // The index 0 does not wait. If it did, the client would time out.
    assert_eq!(a.get("/v1/health/service/web?index=0&wait=5m").await.status, 200);
    // No service can have a name that is too long or contains a line break, so the agent refuses the request at once
    // and does not wait for a change.
    let long = "x".repeat(tidings_core::records::limits::NAME_BYTES_MAX + 1);
    for path in
        [format!("/v1/health/service/{long}"), "/v1/catalog/service/a%0Ab".into(), format!("/v2/services/{long}")]
    {
        let answer = a.get(&format!("{path}?index={index}&wait=5m")).await;
        assert!(answer.status == 400 && answer.text().contains("service"), "{path}: {}", answer.text());
    }
    for wrong in ["index=1&wait=30", "index=x", "passing=maybe", "filter=Service.Nope==1", "filter=("] {
        assert_eq!(a.get(&format!("/v1/health/service/web?{wrong}")).await.status, 400, "{wrong}");
    }
    let elsewhere = a.get("/v1/catalog/services?dc=elsewhere").await;
    assert_eq!((elsewhere.status, elsewhere.text().as_str()), (500, "No path to datacenter"));
    assert_eq!(a.get("/v1/catalog/services?dc=dc1&stale=&consistent=false&ns=default&token=").await.status, 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consul_discovery_of_prometheus_gets_the_fields_that_it_reads() {
    let a = agent("a", &[]).await;
    a.put("/v1/agent/service/register", json!({"Name": "test", "Tags": ["tag1"], "Port": 9100})).await;
    assert_eq!(a.get("/v1/agent/self").await.json()["Config"]["Datacenter"], "dc1");
    let services = a.get("/v1/catalog/services?wait=120000ms").await;
    assert_eq!(services.json(), json!({"test": ["tag1"]}));
    let meta = "node-meta=rack_name%3A2304&stale=";
    let filtered = a.get(&format!("/v1/catalog/services?index=1&{meta}&wait=120000ms")).await;
    assert_eq!((filtered.status, filtered.text().as_str()), (200, "{}"), "no member is in that rack");
    let health = a.get(&format!("/v1/health/service/test?{meta}&tag=tag1&wait=120000ms")).await;
    assert_eq!((health.status, health.text().as_str()), (200, "[]"));
    let newer = "/v1/catalog/services?filter=NodeMeta.rack_name%20%3D%3D%20%222304%22&wait=120000ms";
    assert_eq!(a.get(newer).await.text(), "{}");
    let entry = &a.get("/v1/health/service/test?stale=&tag=tag1&wait=120000ms").await.json()[0];
    for (part, field) in [("Node", "Address"), ("Node", "Datacenter"), ("Node", "Node"), ("Service", "ID")] {
        assert!(entry[part][field].is_string(), "{part}.{field}");
    }
    for (part, field) in [("Node", "TaggedAddresses"), ("Node", "Meta"), ("Service", "Meta")] {
        assert!(entry[part][field].is_object(), "{part}.{field}");
    }
    assert!(entry["Service"]["Tags"].is_array() && entry["Checks"].is_array());
    assert_eq!(a.get("/v1/catalog/services").await.headers["x-consul-knownleader"], "true");
}

/// The value of a series in a metrics page. `series` is its full name with labels.
fn value(page: &str, series: &str) -> f64 {
    let line = page.lines().find(|line| line.rsplit_once(' ').is_some_and(|(name, _)| name == series));
    let line = line.unwrap_or_else(|| panic!("no {series} in\n{page}"));
    line.rsplit_once(' ').expect("it has a value").1.parse().expect("a number")
}

/// Checks what every scraper requires: each series belongs to the family described last, and no series occurs twice.
fn check_page(page: &str) {
    let (mut family, mut described, mut series) = (String::new(), Vec::new(), std::collections::BTreeSet::new());
    for line in page.lines() {
        match line.strip_prefix("# ") {
            Some("EOF") => {}
            Some(text) => {
                let mut words = text.splitn(3, ' ');
                let (word, name) = (words.next().unwrap(), words.next().unwrap());
                if word == "HELP" {
                    name.clone_into(&mut family);
                    assert!(!described.contains(&family), "{family} is described twice");
                    described.push(family.clone());
                }
                assert_eq!(name, family, "{line}");
                assert!(words.next().is_some_and(|rest| !rest.is_empty()), "{line}");
            }
            None => {
                let (name, number) = line.rsplit_once(' ').expect("a value");
                let bare = name.split('{').next().unwrap();
                let ending = bare.strip_prefix(family.as_str()).unwrap_or_else(|| panic!("{line} in {family}"));
                assert!(["", "_total", "_info", "_bucket", "_sum", "_count"].contains(&ending), "{line} in {family}");
                assert!(number.parse::<f64>().is_ok_and(f64::is_finite), "{line}");
                assert!(series.insert(name.to_owned()), "{name} twice");
            }
        }
    }
}

const OPEN_METRICS: &str = "application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75,\
                            text/plain;version=0.0.4;q=0.5,*/*;q=0.1";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_are_served_in_both_text_formats() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a]).await;
    let hostile = "we\"b\\{x=\"1\"}";
    let check = json!({"TTL": "10m"});
    a.put("/v1/agent/service/register", json!({"Name": hostile, "ID": "w", "Port": 1, "Check": check})).await;
    let _own = soon(b.registry.register(Instance::new("db", "127.0.0.1:5432".parse::<SocketAddr>().unwrap()).unwrap()));
    let _own = _own.await.unwrap();
    a.put("/v1/agent/check/pass/service:w", Value::Null).await;
    a.until("/v1/health/service/db?passing", |entries| !entries.as_array().unwrap().is_empty()).await;
    a.get("/v1/health/service/nobody").await;
    let wrong = json!({"Name": "web", "Port": 80, "Weights": {"Passing": 1_000_000, "Warning": 1}}).to_string();
    assert_eq!(a.send("PUT", "/v1/agent/service/register", &[], wrong).await.status, 400);
    let plain = a.get("/metrics").await;
    assert_eq!(plain.headers["content-type"], "text/plain; version=0.0.4; charset=utf-8");
    let page = plain.text();
    check_page(&page);
    let escaped = r#"we\"b\\{x=\"1\"}"#;
    for (series, least) in [
        (format!("service_registrations_total{{service_name=\"{escaped}\",status=\"success\"}}"), 1.0),
        (format!("health_checks_total{{service_name=\"{escaped}\",status=\"passing\"}}"), 1.0),
        (format!("service_instances{{service_name=\"{escaped}\",status=\"passing\"}}"), 1.0),
        ("service_instances{service_name=\"db\",status=\"passing\"}".to_owned(), 1.0),
        ("service_discoveries_total{service_name=\"db\"}".to_owned(), 1.0),
        ("tidings_discoveries_unknown_total".to_owned(), 1.0),
        ("tidings_cluster_size".to_owned(), 2.0),
        ("tidings_members{state=\"reachable\"}".to_owned(), 2.0),
        ("tidings_ready".to_owned(), 1.0),
        ("tidings_own_changes_total".to_owned(), 2.0),
        ("tidings_http_requests_total{route=\"/v1/agent/service/register\",code=\"400\"}".to_owned(), 1.0),
        ("tidings_http_requests_total{route=\"/v1/health/service/{service}\",code=\"200\"}".to_owned(), 2.0),
        ("tidings_queue_limit{queue=\"rumors\"}".to_owned(), 4_096.0),
    ] {
        assert!(value(&page, &series) >= least, "{series}: {}", value(&page, &series));
    }
    assert_eq!(value(&page, "tidings_isolated"), 0.0);
    let of_b = b.get("/metrics").await.text();
    assert_eq!(value(&of_b, "service_registrations_total{service_name=\"db\",status=\"success\"}"), 1.0);

    let open = a.send("GET", "/metrics", &[("accept", OPEN_METRICS)], "").await;
    assert_eq!(open.headers["content-type"], "application/openmetrics-text; version=1.0.0; charset=utf-8");
    let page = open.text();
    check_page(&page);
    assert!(page.ends_with("\n# EOF\n") && page.contains("\n# UNIT tidings_rtt_seconds seconds\n"));
    let counts: Vec<f64> = page
        .lines()
        .filter(|line| line.starts_with("tidings_rtt_seconds_bucket"))
        .map(|line| line.rsplit_once(' ').unwrap().1.parse().unwrap())
        .collect();
    assert!(counts.len() == 17 && counts.is_sorted());
    assert_eq!(counts[16], value(&page, "tidings_rtt_seconds_count"));
    let consul = a.get("/v1/agent/metrics?format=prometheus").await;
    assert_eq!((consul.status, value(&consul.text(), "tidings_cluster_size")), (200, 2.0));
}

/// The picker runs in the process that serves `/metrics`, as in a program that embeds the library.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn picks_are_counted_by_service_algorithm_and_instance() {
    let a = agent("a", &[]).await;
    let _web = soon(a.registry.register(web(80).with_id("web-1"))).await.unwrap();
    let picker = tidings::select::Picker::new(a.registry.reader(), "web");
    (0..3).for_each(|_| picker.pick().expect("it is healthy").finish(tidings::select::Outcome::Succeeded));
    let series = r#"load_balancer_selections_total{service_name="web",algorithm="ewma",instance="web-1",member="a"}"#;
    assert_eq!(value(&a.get("/metrics").await.text(), series), 3.0);
    drop(picker);
    assert_eq!(value(&a.get("/metrics").await.text(), series), 3.0, "a counter never decreases");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prometheus_finds_its_targets_over_http() {
    let a = agent("a", &[]).await;
    let empty = a.get("/v1/sd/prometheus").await;
    assert_eq!((empty.status, empty.text().as_str()), (200, "[]"), "no targets are an empty list");
    assert_eq!(empty.headers["content-type"], "application/json");
    let b = agent("b", &[&a]).await;
    let web = Instance::new("web", "10.0.0.1:80".parse::<SocketAddr>().unwrap()).unwrap().with_tag("v1").with_id("w");
    let _web = soon(b.registry.register(web.with_namespace("prod").with_meta("team/x", "a"))).await.unwrap();
    let there = "/v1/sd/prometheus?service=web&tag=v1&namespace=prod&healthy";
    let told = a.until("/v2/services?namespace=*", |told| !told["services"].as_array().unwrap().is_empty()).await;
    assert_eq!(told.status, 200);
    let targets = a.get(there).await.json();
    assert_eq!(targets[0]["targets"], json!(["10.0.0.1:80"]));
    let labels = &targets[0]["labels"];
    for (label, value) in [
        ("service", "web"),
        ("instance_id", "w"),
        ("member", "b"),
        ("status", "passing"),
        ("healthy", "true"),
        ("namespace", "prod"),
        ("tags", ",v1,"),
        ("meta_team_x", "a"),
    ] {
        assert_eq!(labels[format!("__meta_tidings_{label}")], value, "{label}");
    }
    for (query, count) in [("service=web&service=db", 1), ("service=db", 0), ("tag=v2", 0), ("port=metrics", 0)] {
        let all = a.get(&format!("/v1/sd/prometheus?namespace=*&{query}")).await.json();
        assert_eq!(all.as_array().unwrap().len(), count, "{query}");
    }
    assert_eq!(a.get("/v1/sd/prometheus?servcie=web").await.status, 400);
    let gone = b.registry.clone();
    drop((b, _web));
    soon(gone.leave()).await.unwrap();
    a.until("/v2/services?namespace=*", |told| told["services"].as_array().unwrap().is_empty()).await;
    assert_eq!(a.get(there).await.text(), "[]");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn eureka_clients_can_read_applications_as_xml_and_json() {
    let a = agent("a", &[]).await;
    let web = json!({"Name": "web", "ID": "w", "Address": "10.0.0.1", "Port": 80, "Meta": {"k": "<&>"}});
    a.put("/v1/agent/service/register", web).await;
    a.put("/v1/agent/service/register", json!({"Name": "Web", "ID": "x", "Port": 81})).await;
    let json = [("accept", "application/json")];
    let all = a.send("GET", "/eureka/apps/", &json, "").await.json();
    let apps = &all["applications"];
    assert_eq!(apps["apps__hashcode"], "UP_2_");
    assert_eq!(apps["application"].as_array().unwrap().len(), 1, "upper and lower case name the same application");
    let instance = &apps["application"][0]["instance"][0];
    assert_eq!((&apps["application"][0]["name"], &instance["app"]), (&json!("WEB"), &json!("WEB")));
    assert_eq!((&instance["instanceId"], &instance["hostName"]), (&json!("a:w"), &json!("10.0.0.1")));
    assert_eq!((&instance["port"]["$"], &instance["port"]["@enabled"]), (&json!(80), &json!("true")));
    let delta = &a.send("GET", "/eureka/apps/delta", &json, "").await.json()["applications"];
    assert_eq!(delta["apps__hashcode"], apps["apps__hashcode"]);
    let ids = |apps: &Value| -> Vec<String> {
        let all = apps["application"][0]["instance"].as_array().unwrap();
        all.iter().map(|info| format!("{} {}", info["instanceId"], info["actionType"])).collect()
    };
    assert_eq!(ids(delta), [r#""a:w" "ADDED""#, r#""a:x" "ADDED""#], "both are new");
    for path in ["/eureka/apps/web", "/eureka/apps/WEB/a:w", "/eureka/instances/a:w", "/eureka/vips/web"] {
        assert_eq!(a.send("GET", path, &json, "").await.status, 200, "{path}");
    }
    assert_eq!(a.send("GET", "/eureka/instances/a:w", &json, "").await.json()["instance"]["metadata"]["k"], "<&>");
    for path in ["/eureka/apps/none", "/eureka/apps/web/none", "/eureka/instances/none"] {
        assert_eq!(a.get(path).await.status, 404, "{path}");
    }
    let xml = a.get("/eureka/apps").await;
    assert_eq!(xml.headers["content-type"], "application/xml");
    let start = "</versions__delta><apps__hashcode>UP_2_</apps__hashcode>\
                 <application><name>WEB</name><instance><instanceId>a:w</instanceId><hostName>10.0.0.1</hostName>";
    assert!(xml.text().starts_with("<applications><versions__delta>") && xml.text().contains(start), "{}", xml.text());
    assert!(xml.text().contains("<k>&lt;&amp;&gt;</k>"), "{}", xml.text());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_api_reports_an_agent_that_has_not_joined() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let seed = silent.local_addr().expect("it is bound").to_string();
    let builder = builder("alone", &[]).join([seed]).join_policy(JoinPolicy::Background);
    let a = open(soon(builder.start()).await.expect("it starts"), plan()).await;
    for path in [
        "/v1/catalog/services",
        "/v1/health/service/web",
        "/v1/agent/services",
        "/v1/status/leader",
        "/v1/sd/prometheus",
        "/eureka/apps",
    ] {
        let answer = a.get(path).await;
        assert_eq!(answer.status, 500, "{path}");
        assert!(answer.text().contains("not joined"), "{}", answer.text());
    }
    assert_eq!(a.get("/v2/services").await.json(), json!({"schema_version": 1, "stale": true, "services": []}));
    assert_eq!((a.get("/livez").await.status, a.get("/readyz").await.status), (200, 503));
    assert_eq!(value(&a.get("/metrics").await.text(), "tidings_ready"), 0.0, "metrics are served before the join");
    let b = agent("b", &[&a]).await;
    a.until("/v2/members", |members| members["stale"] == false).await;
    assert_eq!((a.get("/readyz").await.status, b.get("/v1/catalog/nodes").await.status), (200, 200));
    assert_eq!(a.get("/v1/agent/members").await.json().as_array().unwrap().len(), 2);
    assert_eq!(a.get("/v1/agent/members?filter=Name==b").await.json().as_array().unwrap().len(), 1);
    assert_eq!(a.get("/v1/agent/version").await.json()["HumanVersion"], "1.8.0");
}

const READER: &str = "0123456789abcdef-read";
const WRITER: &str = "0123456789abcdef-write";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_allows_only_its_scope() {
    let mut guarded = plan();
    guarded.tokens = Some(Tokens::parse(&format!("{READER} read\n{WRITER} write")).unwrap());
    let a = agent_as("a", &[], guarded).await;
    let services = "/v1/catalog/services";
    assert_eq!(a.get(services).await.status, 401);
    assert_eq!(a.get("/livez").await.status, 200);
    let bearer = format!("Bearer {READER}");
    for headers in [("authorization", bearer.as_str()), ("x-consul-token", READER)] {
        assert_eq!(a.send("GET", services, &[headers], "").await.status, 200);
    }
    assert_eq!(a.send("GET", &format!("{services}?token={READER}"), &[("x-consul-token", "")], "").await.status, 200);
    let wrong = a.send("GET", services, &[("x-consul-token", "0123456789abcdef-wrong")], "").await;
    assert_eq!((wrong.status, wrong.headers["www-authenticate"].as_str()), (401, "Bearer"));
    let body = json!({"Name": "web"}).to_string();
    let register =
        async |token| a.send("PUT", "/v1/agent/service/register", &[("x-consul-token", token)], body.clone()).await;
    let refused = register(READER).await;
    assert_eq!(refused.status, 403);
    assert!(refused.text().contains("write"), "{}", refused.text());
    assert_eq!(register(WRITER).await.status, 200);
    let refused = a.send("GET", "/v2/keys", &[("x-consul-token", READER)], "").await;
    assert_eq!((refused.status, &refused.json()["error"]["code"]), (403, &json!("forbidden")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_served_to_other_machines_or_to_web_pages_by_mistake() {
    let a = agent("a", &[]).await;
    let mut open = HttpServerConfig::new("0.0.0.0:0".parse().unwrap(), cluster());
    let refused = HttpServer::open(a.services.clone(), open.clone()).unwrap_err();
    assert!(matches!(refused, HttpError::NotLoopback { .. }), "{refused}");
    open.tokens = Some(Tokens::parse(&format!("{READER} read")).unwrap());
    assert!(
        HttpServer::open(a.services.clone(), open.clone()).is_err(),
        "tokens over plain HTTP could be read by others"
    );
    open.is_insecure = true;
    assert!(HttpServer::open(a.services.clone(), open).is_ok());
    let taken = HttpServer::open(a.services.clone(), HttpServerConfig::new(a.http.addr(), cluster())).unwrap_err();
    assert!(taken.to_string().contains(&a.http.addr().to_string()), "{taken}");
    let rebound = a.send("GET", "/v2/members", &[("host", "evil.example")], "").await;
    assert_eq!((rebound.status, &rebound.json()["error"]["code"]), (403, &json!("wrong_host")));
    let page = [("origin", "http://evil.example"), ("content-type", "text/plain")];
    let of_page = a.send("POST", "/v2/leave", &page, "").await;
    assert_eq!((of_page.status, &of_page.json()["error"]["code"]), (403, &json!("wrong_origin")));
    assert_eq!(a.get("/v2/members").await.status, 200);
    let mut shared = plan();
    shared.tokens = Some(Tokens::parse(&format!("anonymous write\n{WRITER} write")).unwrap());
    let b = agent_as("b", &[], shared).await;
    assert_eq!(b.send("POST", "/v2/leave", &page, "").await.status, 403, "refused for its origin");
    assert_eq!(b.send("GET", "/v2/members", &[("host", "evil.example")], "").await.status, 403);
    assert_eq!(b.get("/v2/members").await.status, 200);
    assert_eq!(b.send("GET", "/v2/members", &[page[0], ("x-consul-token", WRITER)], "").await.status, 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_web_page_needs_no_token_and_refuses_other_origins() {
    let mut guarded = plan();
    guarded.tokens = Some(Tokens::parse(&format!("{READER} read")).unwrap());
    let a = agent_as("a", &[], guarded).await;
    assert_eq!(a.get("/v2/view").await.status, 401);
    let folder = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/crates/interfaces/src/ui")).unwrap();
    let names = folder.map(|file| file.unwrap().file_name().into_string().unwrap());
    let paths = names.filter(|name| name != "mod.rs").map(|name| format!("/ui/{}", name.replace("index.html", "")));
    for path in &paths.collect::<Vec<_>>() {
        let file = a.get(path).await;
        assert_eq!(file.status, 200, "{path}");
        let policy = &file.headers["content-security-policy"];
        assert!(policy.starts_with("default-src 'none'; script-src 'self';"), "{policy}");
        assert!(!policy.contains("unsafe") && !policy.contains('*'), "{policy}");
        let known = [("if-none-match", file.headers["etag"].as_str())];
        let again = a.send("GET", path, &known, "").await;
        assert_eq!((again.status, again.body.len()), (304, 0), "{path}");
        for (header, value) in [("host", "evil.example"), ("origin", "http://evil.example")] {
            assert_eq!(a.send("GET", path, &[(header, value)], "").await.status, 403, "{path} {header}");
        }
        assert_eq!(a.send("POST", path, &[], "").await.status, 401, "{path}");
    }
    let html = [("accept", "text/html,application/xhtml+xml")];
    for (path, headers) in [("/", &html[..]), ("/ui", &[])] {
        let sent = a.send("GET", path, headers, "").await;
        assert_eq!((sent.status, sent.headers["location"].as_str()), (307, "ui/"), "{path}");
    }
    assert_eq!(a.get("/").await.status, 404, "only browsers are redirected");
    assert_eq!(a.get("/ui/nothing").await.status, 401, "other paths below /ui need a token");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unsupported_requests_get_an_error_with_the_reason() {
    let a = agent("a", &[]).await;
    for (method, path, word) in [
        ("PUT", "/v1/session/create", "locks"),
        ("PUT", "/v1/kv/a", "values of its own"),
        ("PUT", "/v1/agent/reload", "no configuration"),
        ("PUT", "/v1/txn", "consensus"),
        ("GET", "/v1/query", "prepared"),
        ("GET", "/v1/connect/ca/roots", "mesh"),
        ("GET", "/v1/acl/tokens", "tokens"),
        ("GET", "/v1/agent/monitor", "not offered"),
    ] {
        let answer = a.send(method, path, &[], "").await;
        assert_eq!(answer.status, 501, "{path}");
        assert!(answer.text().contains(word), "{path}: {}", answer.text());
    }
    assert_eq!(a.get("/v1/nothing").await.status, 404);
    assert_eq!(a.send("POST", "/v1/catalog/services", &[], "").await.status, 405);
    let answer = a.get("/v2/nothing").await;
    assert_eq!((answer.status, &answer.json()["error"]["code"]), (404, &json!("not_found")));
    let command = json!({"Name": "web", "Check": {"Args": ["id"], "Interval": "1s"}});
    assert_eq!(a.send("PUT", "/v1/agent/service/register", &[], command.to_string()).await.status, 400);
    let long = vec![b' '; tidings_agent_runtime::http::request_json::BODY_BYTES_MAX + 1];
    assert_eq!(a.send("PUT", "/v1/agent/service/register", &[], long).await.status, 413);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_of_the_documented_size_has_room_for_metadata() {
    let a = agent("a", &[]).await;
    let meta: serde_json::Map<_, _> = (0..10).map(|key| (format!("key-{key}"), json!("v".repeat(64)))).collect();
    let entry = |port| json!({ "service": "web", "address": { "port": port }, "meta": meta });
    let batch = json!((1..=1_024).map(entry).collect::<Vec<_>>()).to_string();
    assert_eq!(a.send("POST", "/v2/registrations", &[], batch).await.status, 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn external_services_are_registered_through_the_catalog() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a]).await;
    let registration = json!({
        "Node": "rds", "Address": "10.0.0.9", "NodeMeta": {"rack": "r1"}, "TaggedAddresses": {"wan": "10.1.0.9"},
        "Service": {"ID": "db-1", "Service": "db", "Port": 5432},
        "Check": {"CheckID": "db", "Name": "db", "Status": "passing", "ServiceID": "db-1"},
    });
    a.put("/v1/catalog/register", registration.clone()).await;
    let there =
        b.until("/v1/health/service/db?passing", |entries| !entries.as_array().unwrap().is_empty()).await.json();
    assert_eq!((&there[0]["Node"]["Node"], &there[0]["Service"]["ID"]), (&json!("rds"), &json!("db-1")));
    assert_eq!(there[0]["Node"]["Address"], "10.0.0.9");
    assert_eq!(there[0]["Node"]["TaggedAddresses"], json!({"wan": "10.1.0.9"}));
    assert_eq!(service_ids(&b.get("/v1/health/service/db?node-meta=rack:r1").await.json()), ["db-1"]);
    let node = b.get("/v1/catalog/node/RDS").await.json();
    assert_eq!(node["Services"]["db-1"]["Port"], 5432);
    assert_eq!(b.get("/v1/catalog/nodes").await.json().as_array().unwrap().len(), 3);
    assert!(a.get("/v1/agent/services").await.json().as_object().unwrap().is_empty(), "it belongs to no agent");
    let mut broken = registration;
    broken["Check"]["Status"] = json!("critical");
    a.put("/v1/catalog/register", broken).await;
    b.until("/v1/health/service/db?passing", |entries| entries.as_array().unwrap().is_empty()).await;
    // A service of this agent has a check with the same id. Removing the check of another node must not remove it.
    let own = json!({"Name": "db", "ID": "own", "Check": {"CheckID": "db", "TTL": "10m", "Status": "passing"}});
    a.put("/v1/agent/service/register", own).await;
    let checks = async || -> Vec<String> {
        let checks = a.get("/v2/checks").await.json();
        checks["checks"].as_array().unwrap().iter().map(|check| check["id"].as_str().unwrap().to_owned()).collect()
    };
    assert_eq!(checks().await, ["db", "rds/db"]);
    for other in ["b", "nobody"] {
        a.put("/v1/catalog/deregister", json!({"Node": other, "CheckID": "db"})).await;
        assert_eq!(checks().await.len(), 2, "{other} has no check");
    }
    a.put("/v1/catalog/deregister", json!({"Node": "rds", "CheckID": "db"})).await;
    assert_eq!(checks().await, ["db"]);
    a.put("/v1/catalog/deregister", json!({"Node": "a", "CheckID": "db"})).await;
    assert!(checks().await.is_empty());
    a.put("/v1/agent/service/deregister/own", Value::Null).await;
    let posing = json!({"Name": "db", "Meta": {"tidings-external-node": "rds"}}).to_string();
    let refused = a.send("PUT", "/v1/agent/service/register", &[], posing).await;
    assert!(refused.status == 400 && refused.text().contains("reserved"), "{}", refused.text());
    b.put("/v1/catalog/deregister", json!({"Node": "rds", "ServiceID": "db-1"})).await;
    b.until("/v1/catalog/services", |names| names.as_object().unwrap().is_empty()).await;
}

fn entry(id: &str, port: u16) -> Value {
    json!({"service": "web", "id": id, "address": {"port": port}})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_array_of_registrations_is_saved_once_and_answered_in_its_order() {
    let dir = tempfile::tempdir().unwrap();
    let registry = member("a", &[]).await;
    let services = LocalServices::start(registry.clone(), Some(dir.path().to_owned())).await.unwrap();
    let a = serve(registry, services, plan());
    let saves = a.services.stats().saves;
    let entries: Value = (0..100).rev().map(|number| entry(&format!("w{number}"), 80)).collect();
    let answer = a.send("POST", "/v2/registrations", &[], entries.to_string()).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    assert_eq!(answer.json()["registrations"][0]["record"]["id"], "w99");
    assert_eq!(a.services.stats().saves, saves + 1);
    a.until("/v2/instances", |all| all["instances"].as_array().unwrap().len() == 100).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_array_with_a_wrong_entry_registers_nothing_and_names_the_entry() {
    let a = agent("a", &[]).await;
    let with = |id: &str, key: &str, value: Value| {
        let mut entry = entry(id, 80);
        entry[key] = value;
        entry
    };
    let checked = |id: &str| with(id, "checks", json!([{"id": "c", "kind": "ttl", "ttl_ms": 600_000}]));
    assert_eq!(a.send("POST", "/v2/registrations", &[], entry("old", 1).to_string()).await.status, 200);
    for (wrong, status, reason) in [
        (with("x", "wieght", json!(1)), 400, "wieght"),
        (with("x", "weight", json!(70_000)), 400, "70000"),
        (with("x", "meta", json!({"k": "x".repeat(70_000)})), 400, "65536"),
        (json!(7), 400, "integer"),
        (entry("new", 81), 400, "an earlier entry has the id new"),
        (checked("x"), 409, "belongs to another instance"),
    ] {
        let entries = json!([entry("old", 2), checked("new"), wrong]);
        let answer = a.send("POST", "/v2/registrations", &[], entries.to_string()).await;
        let text = answer.text();
        assert!(answer.status == status && text.contains("entry 2: ") && text.contains(reason), "{text}");
        let left: Vec<_> = a.services.instances().iter().map(|local| local.instance.address.port).collect();
        assert_eq!((left, a.services.checks().len()), (vec![1], 0), "{text}");
    }
    let too_many = Value::from(vec![entry("x", 80); 1_025]);
    let answer = a.send("POST", "/v2/registrations", &[], too_many.to_string()).await;
    assert!(answer.status == 400 && answer.text().contains("the limit is 1024"), "{}", answer.text());
}

/// Checks responses against the OpenAPI document: each must be described there, and must not have any other fields.
struct Contract {
    document: Value,
}

impl Contract {
    async fn of(agent: &Agent) -> Self {
        let mut document = agent.get("/v2/openapi.json").await.json();
        Self::close(&mut document["components"]["schemas"]);
        Self { document }
    }

    /// Forbids all fields that the OpenAPI document does not name, in every object of the schema.
    fn close(schema: &mut Value) {
        match schema {
            Value::Object(fields) => {
                if fields.get("type") == Some(&json!("object")) && fields.contains_key("properties") {
                    fields.entry("additionalProperties").or_insert(json!(false));
                }
                fields.values_mut().for_each(Self::close);
            }
            Value::Array(all) => all.iter_mut().for_each(Self::close),
            _ => {}
        }
    }

    fn check(&self, method: &str, template: &str, answer: &Answer) {
        let operation = &self.document["paths"][template][method.to_lowercase()];
        assert!(operation.is_object(), "{method} {template} is not in the contract");
        let mut told = &operation["responses"][answer.status.to_string()];
        if let Some(name) = told["$ref"].as_str() {
            told = self.document.pointer(&name[1..]).expect("it is there");
        }
        assert!(told.is_object(), "{method} {template}: {} is not in the contract: {}", answer.status, answer.text());
        let kind = answer.headers["content-type"].split(';').next().unwrap_or_default();
        let content = &told["content"][kind];
        assert!(content.is_object(), "{method} {template}: {kind} is not in the contract");
        if kind == "application/json" {
            let mut schema = content["schema"].clone();
            schema["components"] = self.document["components"].clone();
            let checker = jsonschema::draft202012::new(&schema).expect("a schema");
            let body = answer.json();
            let errors: Vec<_> = checker.iter_errors(&body).map(|e| format!("{}: {e}", e.instance_path())).collect();
            assert!(errors.is_empty(), "{method} {template}: {errors:?}: {}", answer.text());
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_v2_response_matches_the_openapi_document() {
    let mut told = plan();
    told.settings = vec![ConfigEntry::new("name", Some("a".to_owned())), ConfigEntry::new("key", None)];
    let a = agent_as("a", &[], told).await;
    let b = agent("b", &[&a]).await;
    let (of_a, of_b) = (a.registry.id(), b.registry.id());
    let contract = Contract::of(&a).await;
    let registration = json!({
        "service": "web", "id": "web-1", "address": {"host": "127.0.0.1", "port": 80}, "version": "1.2.3",
        "tags": ["v1"], "meta": {"rack": "b7"}, "ports": {"admin": 81}, "weight": 3,
        "addresses": {"wan": {"host": "db.example", "port": 1}}, "zone": "z", "group": "g", "protocol": "http",
        "checks": [{"kind": "ttl", "ttl_ms": 600_000, "status": "passing"}],
    });
    let _own = soon(b.registry.register(Instance::new("db", "127.0.0.1:5432".parse::<SocketAddr>().unwrap()).unwrap()));
    let _own = _own.await.unwrap();
    let body = |value: &Value| value.to_string();
    let weight = json!({"weight": 7});
    let off = json!({"reason": "disk", "for_ms": 60_000});
    let word = json!({"status": "warning", "output": "slow"});
    let join = json!({"targets": [b.registry.local_addr().to_string()]});
    for (method, template, path, said, status) in [
        ("GET", "/v2/agent", "/v2/agent", None, 200),
        ("GET", "/v2/config", "/v2/config", None, 200),
        ("GET", "/v2/stats", "/v2/stats", None, 200),
        ("POST", "/v2/registrations", "/v2/registrations", Some(&registration), 200),
        ("PUT", "/v2/registrations/{instance}", "/v2/registrations/web-1", Some(&registration), 200),
        ("PUT", "/v2/registrations/{instance}", "/v2/registrations/web-2", Some(&registration), 400),
        ("POST", "/v2/registrations", "/v2/registrations", Some(&weight), 400),
        ("POST", "/v2/connected-registrations", "/v2/connected-registrations", Some(&weight), 400),
        ("POST", "/v2/registrations", "/v2/registrations", Some(&json!([registration])), 200),
        ("GET", "/v2/registrations", "/v2/registrations", None, 200),
        ("GET", "/v2/registrations/{instance}", "/v2/registrations/web-1", None, 200),
        ("GET", "/v2/registrations/{instance}", "/v2/registrations/none", None, 404),
        ("PUT", "/v2/registrations/{instance}/weight", "/v2/registrations/web-1/weight", Some(&weight), 200),
        ("PUT", "/v2/registrations/{instance}/weight", "/v2/registrations/none/weight", Some(&weight), 404),
        ("GET", "/v2/checks", "/v2/checks", None, 200),
        ("PUT", "/v2/checks/{check}", "/v2/checks/service:web-1", Some(&word), 200),
        ("PUT", "/v2/checks/{check}", "/v2/checks/none", Some(&word), 404),
        ("PUT", "/v2/registrations/{instance}/maintenance", "/v2/registrations/web-1/maintenance", Some(&off), 200),
        ("GET", "/v2/instances", "/v2/instances?member=a&namespace=*", None, 200),
        ("DELETE", "/v2/registrations/{instance}/maintenance", "/v2/registrations/web-1/maintenance", None, 200),
        ("PUT", "/v2/maintenance", "/v2/maintenance", Some(&off), 200),
        ("GET", "/v2/registrations", "/v2/registrations", None, 200),
        ("DELETE", "/v2/maintenance", "/v2/maintenance", None, 200),
        ("PUT", "/v2/tags", "/v2/tags", Some(&json!({"tags": {"role": "db"}})), 200),
        ("POST", "/v2/tags", "/v2/tags", Some(&json!({"set": {"rack": "b7"}, "remove": ["old"]})), 200),
        ("GET", "/v2/tags", "/v2/tags", None, 200),
        ("GET", "/v2/members", "/v2/members?tag=role:db", None, 400),
        ("GET", "/v2/members", "/v2/members?state=reachable", None, 200),
        ("GET", "/v2/members", "/v2/members?state=odd", None, 400),
        ("GET", "/v2/members/{member}", "/v2/members/b", None, 200),
        ("GET", "/v2/members/{member}", &format!("/v2/members/{of_a}"), None, 200),
        ("GET", "/v2/members/{member}", "/v2/members/none", None, 404),
        ("GET", "/v2/members/{member}/explain", &format!("/v2/members/{of_b}/explain"), None, 200),
        (
            "GET",
            "/v2/members/{member}/instances/{instance}/explain",
            "/v2/members/a/instances/web-1/explain",
            None,
            200,
        ),
        (
            "GET",
            "/v2/members/{member}/instances/{instance}/explain",
            "/v2/members/b/instances/web-1/explain",
            None,
            404,
        ),
        ("GET", "/v2/history", "/v2/history?after=1", None, 200),
        ("GET", "/v2/history", "/v2/history?after=x", None, 400),
        ("POST", "/v2/members/{member}/forget", "/v2/members/b/forget", None, 409),
        ("POST", "/v2/forget", "/v2/forget?force=true", None, 200),
        ("GET", "/v2/rtt", "/v2/rtt", None, 200),
        ("GET", "/v2/address-mismatches", "/v2/address-mismatches", None, 200),
        ("GET", "/v2/maintenance", "/v2/maintenance", None, 200),
        ("GET", "/v2/topics/{topic}", "/v2/topics/cache/a", None, 200),
        ("GET", "/v2/sources", "/v2/sources", None, 200),
        ("POST", "/v2/measure", "/v2/measure", Some(&json!({"duration_ms": 1_000})), 200),
        ("POST", "/v2/measure", "/v2/measure", Some(&json!({"duration_ms": 600_001})), 400),
        ("GET", "/v2/services", "/v2/services?namespace=*", None, 200),
        ("GET", "/v2/services/{service}", "/v2/services/web?group=g&healthy=true&tag=v1&filter=weight==7", None, 200),
        ("GET", "/v2/services/{service}", "/v2/services/web", None, 404),
        ("GET", "/v2/services/{service}", "/v2/services/web?filter=(", None, 400),
        ("GET", "/v2/services/{service}", "/v2/services/none", None, 404),
        ("GET", "/v2/view", "/v2/view", None, 200),
        ("GET", "/v2/withheld", "/v2/withheld", None, 200),
        ("POST", "/v2/withheld/register", "/v2/withheld/register", Some(&json!({"all": true})), 200),
        ("POST", "/v2/withheld/register", "/v2/withheld/register", Some(&json!({"ids": ["web-1"]})), 404),
        ("POST", "/v2/withheld/discard", "/v2/withheld/discard", Some(&json!({"all": true})), 200),
        ("POST", "/v2/withheld/discard", "/v2/withheld/discard", Some(&json!({})), 400),
        ("POST", "/v2/withheld/release", "/v2/withheld/release", None, 200),
        ("GET", "/v2/agreement", "/v2/agreement", None, 200),
        ("POST", "/v2/join", "/v2/join", Some(&join), 200),
        ("POST", "/v2/join", "/v2/join", Some(&json!({"targets": ["file:/etc/passwd"]})), 400),
        ("GET", "/v2/keys", "/v2/keys", None, 409),
        (
            "POST",
            "/v2/registrations/{instance}/drain",
            "/v2/registrations/web-1/drain",
            Some(&json!({"timeout_ms": 1})),
            200,
        ),
        ("DELETE", "/v2/registrations/{instance}", "/v2/registrations/web-1", None, 200),
        ("DELETE", "/v2/registrations/{instance}", "/v2/registrations/web-1", None, 404),
        ("GET", "/livez", "/livez", None, 200),
        ("GET", "/readyz", "/readyz", None, 200),
        ("GET", "/metrics", "/metrics", None, 200),
        ("POST", "/v2/drain", "/v2/drain", Some(&json!({"timeout_ms": 1_000})), 200),
        ("GET", "/v2/agent", "/v2/agent", None, 503),
        ("GET", "/v2/members", "/v2/members", None, 200),
        ("GET", "/v2/stats", "/v2/stats", None, 503),
    ] {
        let answer = a.send(method, path, &[], said.map(&body).unwrap_or_default()).await;
        assert_eq!(answer.status, status, "{method} {path}: {}", answer.text());
        contract.check(method, template, &answer);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_v2_routes_are_exactly_those_of_the_openapi_document() {
    let a = agent("a", &[]).await;
    let document = a.get("/v2/openapi.json").await.json();
    for (path, operations) in document["paths"].as_object().unwrap() {
        let filled = path.replace(['{', '}'], "");
        let answer = a.send("TRACE", &filled, &[], "").await;
        assert_eq!(answer.status, 405, "{path}");
        let mut allowed: Vec<String> = answer.headers["allow"].split(',').map(str::to_lowercase).collect();
        allowed.retain(|method| method != "head");
        allowed.sort();
        let mut told: Vec<_> = operations.as_object().unwrap().keys().cloned().collect();
        told.sort();
        assert_eq!(allowed, told, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_parameter_outside_the_openapi_document_is_refused_by_name() {
    let a = agent("a", &[]).await;
    let document = a.get("/v2/openapi.json").await.json();
    let mut asked = 0;
    for (path, operations) in document["paths"].as_object().unwrap().iter().filter(|(path, _)| path.starts_with("/v2"))
    {
        for (method, operation) in operations.as_object().unwrap() {
            let filled = path.replace(['{', '}'], "");
            let answer = a.send(&method.to_uppercase(), &format!("{filled}?nonsense=1"), &[], "").await;
            let text = answer.text();
            assert!(answer.status == 400 && text.contains("nonsense"), "{method} {path}: {} {text}", answer.status);
            let known = operation["parameters"].as_array().into_iter().flatten().filter(|one| one["in"] == "query");
            for name in known.map(|one| one["name"].as_str().unwrap()) {
                assert!(text.contains(name), "{method} {path} has {name}: {text}");
            }
            asked += 1;
        }
    }
    assert!(asked > 30, "{asked}");
    assert_eq!(a.get("/v2/members?token=x").await.status, 200, "every route accepts the token parameter");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_poll_of_instances_waits_for_a_change_in_its_namespace() {
    let a = agent("a", &[]).await;
    let index = a.get("/v2/instances").await.headers["x-tidings-index"].clone();
    let poll = a.poll(&format!("/v2/instances?index={index}&wait=10m"));
    a.waiting(1).await;
    a.put("/v1/agent/service/register", json!({"Name": "web", "ID": "t", "Namespace": "test"})).await;
    a.until("/v2/instances?namespace=test", |told| !told["instances"].as_array().unwrap().is_empty()).await;
    assert!(!poll.is_finished(), "an instance in another namespace does not end the poll");
    a.put("/v1/agent/service/register", json!({"Name": "web", "ID": "w"})).await;
    let (answer, _) = soon(poll).await.unwrap();
    assert_eq!(answer.json()["instances"][0]["record"]["id"], "w");
    assert_ne!(answer.headers["x-tidings-index"], index);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_namespace_in_a_consul_registration_is_stored_and_returned() {
    let a = agent("a", &[]).await;
    a.put("/v1/agent/service/register", json!({"Name": "pay", "ID": "body", "Namespace": "test"})).await;
    a.put("/v1/agent/service/register?ns=test", json!({"Name": "pay", "ID": "query"})).await;
    a.put("/v1/agent/service/register?ns=test", json!({"Name": "pay", "ID": "plain", "Namespace": "default"})).await;
    let external = json!({"Node": "rds", "Address": "10.0.0.9", "Service": {"Service": "pay", "ID": "x"}});
    a.put("/v1/catalog/register?ns=test", external).await;
    let ids = async |path: &str| -> Vec<String> {
        let all = a.get(path).await.json();
        all.as_array().unwrap().iter().map(|entry| entry["Service"]["ID"].as_str().unwrap().to_owned()).collect()
    };
    assert_eq!(ids("/v1/health/service/pay").await, ["plain"]);
    assert_eq!(ids("/v1/health/service/pay?ns=default").await, ["plain"]);
    assert_eq!(ids("/v1/health/service/pay?ns=test").await, ["body", "query", "x"]);
    assert_eq!(ids("/v1/health/service/pay?ns=prod").await.len(), 0);
    assert_eq!(a.get("/v1/health/service/pay?ns=test").await.json()[0]["Service"]["Namespace"], "test");
    assert_eq!(a.get("/v1/health/service/pay").await.json()[0]["Service"].get("Namespace"), None);
    assert_eq!(a.get("/v1/catalog/services?ns=prod").await.text(), "{}");
    let services = async |path: &str| a.get(path).await.json().as_object().unwrap().len();
    assert_eq!((services("/v1/agent/services").await, services("/v1/agent/services?ns=test").await), (1, 2));
    assert_eq!(a.get("/v1/agent/service/body").await.json()["Namespace"], "test", "found in any namespace");
    let all = json!({"Name": "pay", "Namespace": "*"}).to_string();
    assert_eq!(a.send("PUT", "/v1/agent/service/register", &[], all).await.status, 400);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_are_streamed_as_they_happen() {
    let a = agent("a", &[]).await;
    let uri = format!("{}/v2/events?service=web", a.url);
    let request = axum::http::Request::builder().uri(uri).body(Full::new(Bytes::new())).unwrap();
    let mut stream = soon(a.client.request(request)).await.unwrap().into_body();
    let mut told = String::new();
    let mut until = async |mark: &str| {
        while !told.contains(mark) {
            let frame = soon(stream.frame()).await.expect("it goes on").expect("a frame");
            told += std::str::from_utf8(frame.data_ref().expect("data")).unwrap();
        }
        told.clone()
    };
    until(":\n\n").await;
    a.put("/v1/agent/service/register", json!({"Name": "queue"})).await;
    a.put("/v1/agent/service/register", json!({"Name": "web", "ID": "web-1"})).await;
    a.put("/v1/agent/service/deregister/web-1", Value::Null).await;
    let told = until("service_down").await;
    assert!(told.contains("event: service_up\ndata: {") && !told.contains("queue"), "{told}");
    assert_eq!(a.get("/v2/events?event=odd").await.status, 400);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_agents_of_one_cluster_show_one_view() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a]).await;
    a.put("/v1/agent/service/register", json!({"Name": "web", "Port": 80})).await;
    b.until("/v2/services/web", |web| !web["instances"].as_array().unwrap().is_empty()).await;
    a.until("/v2/members", |members| members["members"].as_array().unwrap().len() == 2).await;
    let fingerprint = async |agent: &Agent| agent.get("/v2/view").await.json()["fingerprint"].clone();
    assert_eq!(fingerprint(&a).await, fingerprint(&b).await);
    let before = fingerprint(&a).await;
    a.put("/v2/registrations/web/weight", json!({"weight": 9})).await;
    assert_ne!(fingerprint(&a).await, before);
}

/// A self-signed certificate and its key.
type Pair = rcgen::CertifiedKey<rcgen::KeyPair>;

fn write_certificate(files: &HttpsFiles, of: &Pair) {
    std::fs::write(&files.certificate, pem("CERTIFICATE", of.cert.der())).expect("it is written");
}

fn write_key(files: &HttpsFiles, of: &Pair) {
    std::fs::write(&files.key, pem("PRIVATE KEY", &of.signing_key.serialize_der())).expect("it is written");
}

/// Sends a GET request over HTTPS and trusts only `trusted`. `None` if the server presents another certificate.
async fn over_https(agent: &Agent, trusted: &Pair, path: &str) -> Option<String> {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    let mut roots = rustls::RootCertStore::empty();
    roots.add(trusted.cert.der().clone()).unwrap();
    let provider = std::sync::Arc::new(tidings::internal::tls::all_algorithms());
    let client = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let connector = tokio_rustls::TlsConnector::from(std::sync::Arc::new(client));
    let stream = soon(tokio::net::TcpStream::connect(agent.http.addr())).await.unwrap();
    let mut stream = soon(connector.connect("localhost".try_into().unwrap(), stream)).await.ok()?;
    let request = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = Vec::new();
    let _ = soon(stream.read_to_end(&mut answer)).await;
    Some(String::from_utf8_lossy(&answer).into_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn https_is_served_with_a_certificate_from_files_which_can_be_replaced() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (first, second) = (localhost(), localhost());
    let files = HttpsFiles { certificate: dir.path().join("cert.pem"), key: dir.path().join("key.pem") };
    write_certificate(&files, &first);
    write_key(&files, &first);
    let mut safe = plan();
    safe.https = Some(files.clone());
    let a = agent_as("a", &[], safe).await;
    assert!(a.http.url().starts_with("https://"));
    let answer = over_https(&a, &first, "/livez").await.expect("a handshake");
    assert!(answer.starts_with("HTTP/1.1 200 OK"), "{answer}");
    assert!(!a.http.reload_certificate().unwrap(), "the files have not changed");

    // The two files are replaced one after the other: here the certificate is new and the key is still the old one.
    write_certificate(&files, &second);
    let error = a.http.reload_certificate().unwrap_err().to_string();
    assert!(error.contains("key.pem"), "{error}");
    assert!(over_https(&a, &second, "/livez").await.is_none() && over_https(&a, &first, "/livez").await.is_some());
    write_key(&files, &second);
    assert!(a.http.reload_certificate().unwrap());
    assert!(over_https(&a, &first, "/livez").await.is_none(), "the old certificate is no longer presented");
    let page = over_https(&a, &second, "/metrics").await.expect("a handshake");
    for result in ["loaded", "refused"] {
        let line = format!("tidings_http_certificate_readings_total{{result=\"{result}\"}} 1\n");
        assert!(page.contains(&line), "{page}");
    }

    let mut missing = plan();
    missing.https = Some(HttpsFiles { key: dir.path().join("none.pem"), ..files });
    assert!(HttpServer::open(a.services.clone(), missing).unwrap_err().to_string().contains("none.pem"));
}

impl Caller {
    /// Waits until the agent has kept this many events of the service `web`, and returns them.
    async fn history_of_web(&self, count: usize) -> Vec<Value> {
        poll(async || match self.get("/v2/history?service=web").await.json()["events"].take() {
            Value::Array(events) if events.len() >= count => Ok(events),
            events => Err(format!("fewer than {count} events: {events}")),
        })
        .await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_agent_tells_the_story_of_the_reporter_until_that_is_gone() {
    let mut agents = vec![agent("0", &[]).await];
    for name in ["1", "2", "3", "4", "5"] {
        agents.push(agent(name, &[&agents[0]]).await);
    }
    let lost = member("lost", &[&agents[0].registry]).await;
    lost.register(web(80)).await.unwrap().keep();
    for agent in &agents {
        agent.history_of_web(2).await;
    }
    drop(lost);
    let mut stories = Vec::new();
    for agent in &agents {
        let events = agent.history_of_web(4).await;
        assert_eq!(events[3]["event"], "service_lost");
        assert!(events[2]["text"].as_str().unwrap().contains("its member is unreachable: "), "{events:?}");
        stories.push(agent.get("/v2/members/lost/explain").await.json());
    }
    let teller = |story: &Value| story["told_by"].as_str().unwrap().parse::<usize>().unwrap();
    let other = (0..agents.len()).find(|n| teller(&stories[*n]) != *n).expect("not all have reported it");
    let reporter = teller(&stories[other]);
    assert!(stories[other]["history"].to_string().contains(&format!("{reporter} told all members")));
    agents[reporter].registry.leave().await.unwrap();
    let story = agents[other].get("/v2/members/lost/explain").await.json();
    assert!(teller(&story) == other && story["missing"].as_str().unwrap().contains("has the details, but"), "{story}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_agent_shows_the_output_of_a_failed_check() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a]).await;
    a.put("/v1/agent/service/register", json!({"Name": "web", "Port": 80, "Check": {"TTL": "1m"}})).await;
    a.put("/v1/agent/check/update/service:web", json!({"Status": "critical", "Output": "disk\nfull"})).await;
    b.history_of_web(1).await;
    let story = b.get("/v2/members/a/instances/web/explain").await.json();
    assert_eq!(story["reason"], "its health is critical");
    assert!(story["history"][0]["what"].as_str().unwrap().ends_with("turned critical: disk full"), "{story}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_history_tells_a_drain_from_a_withdrawal() {
    let a = agent("a", &[]).await;
    let b = member("b", &[&a.registry]).await;
    let (first, _second) = (b.register(web(1)).await.unwrap(), b.register(web(2)).await.unwrap());
    a.history_of_web(3).await;
    first.withdraw().await.unwrap();
    a.history_of_web(4).await;
    b.drain(PATIENCE).await.unwrap();
    let events: Vec<_> = a.history_of_web(7).await.iter().map(|event| event["event"].clone()).collect();
    assert_eq!(events[3..], ["instance_not_drained", "instance_draining", "service_lost", "instance_drained"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lists_counts_history_and_events_leave_a_service_packed() {
    let a = agent("a", &[]).await;
    let b = member("b", &[&a.registry]).await;
    let mut events = a.registry.events();
    let web = b.register(web(80).with_id("w").with_tag("old")).await.unwrap();
    a.history_of_web(2).await;
    web.update(|instance| instance.tags = ["new".into()].into()).await.unwrap();
    a.until("/v1/catalog/services", |services| services["web"] == json!(["new"])).await;
    a.put("/v1/agent/service/register", json!({"Name": "Db", "Port": 80})).await;
    let of_v1 = ["catalog/nodes", "catalog/node/b", "health/state/any", "health/service/db", "agent/services"];
    let of_v2 = ["services", "instances", "view", "agreement", "members/b/instances/w/explain"];
    let paths = of_v1.map(|path| format!("/v1/{path}")).into_iter().chain(of_v2.map(|path| format!("/v2/{path}")));
    for path in paths.chain(["/metrics".to_owned(), "/v1/sd/prometheus".to_owned()]) {
        assert_eq!(a.get(&path).await.status, 200, "{path}");
        assert!(!a.registry.reader().is_read("web"), "{path}");
    }
    while events.try_next().is_some() {}
    assert!(!a.registry.reader().is_read("web"));
    a.get("/v1/health/service/web").await;
    assert!(a.registry.reader().is_read("web"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cached_lists_follow_every_change_of_a_service() {
    let a = agent("a", &[]).await;
    let paths = ["/v1/catalog/services", "/v1/health/state/any", "/v1/catalog/node/a", "/v2/services"];
    for round in 0..3 {
        let tags = [format!("first-{round}"), format!("second-{round}")];
        let web = a.registry.register(web(80).with_tag(&*tags[0])).await.unwrap();
        for path in paths {
            assert!(a.get(path).await.text().contains(&tags[0]), "{path}");
        }
        let second = tags[1].clone();
        web.update(move |instance| instance.tags = [second.into()].into()).await.unwrap();
        for path in paths {
            let text = a.get(path).await.text();
            assert!(text.contains(&tags[1]) && !text.contains(&tags[0]), "{path}: {text}");
        }
        // No list is asked for between the end of the service and its return.
        web.withdraw().await.unwrap();
    }
}
