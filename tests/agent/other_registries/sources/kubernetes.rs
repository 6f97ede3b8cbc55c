//! The import from Kubernetes. Each test plays the API server itself; `.ci/full kubernetes-api` runs
//! a real one.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};
use tidings::registry::{LookupScope, Registry};
use tidings_agent_runtime::fallback::Fallback;
use tidings_agent_runtime::sources::{KubernetesImport, SourceAccess, Sources, SourcesConfig};
use tidings_core::records::Instance;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::Instant;

use crate::support::members::{member, soon};
use crate::support::polling::poll;
use crate::support::process::{ANY_PORT, Process, node, output, tidings};

/// The socket of an API server.
struct MockApiServer(TcpListener);

/// A request that the test answers. Dropping it ends the response.
struct ApiCall {
    head: String,
    stream: TcpStream,
}

impl MockApiServer {
    async fn open() -> Self {
        Self(TcpListener::bind(ANY_PORT).await.unwrap())
    }

    fn url(&self) -> String {
        format!("http://{}", self.0.local_addr().unwrap())
    }

    /// The next request, which must contain this text.
    async fn call(&self, with: &str) -> ApiCall {
        let mut stream = BufReader::new(soon(self.0.accept()).await.unwrap().0);
        let mut head = String::new();
        while soon(stream.read_line(&mut head)).await.unwrap() > "\r\n".len() {}
        assert!(head.contains(with) && head.contains("?labelSelector=tidings%2Fimport%3Dtrue&"), "{with}: {head}");
        ApiCall { head, stream: stream.into_inner() }
    }

    /// Answers the first request of a list. It names no version, because a cache may be old.
    async fn list(&self, status: u16, body: Value) {
        let mut call = self.call("&limit=100 HTTP").await.answer(status).await;
        call.write(&body).await;
    }

    async fn watch(&self, from: &str) -> ApiCall {
        self.call(&format!("&watch=true&resourceVersion={from}&allowWatchBookmarks=true&")).await.answer(200).await
    }
}

impl ApiCall {
    async fn answer(mut self, status: u16) -> Self {
        self.stream.set_nodelay(true).unwrap();
        self.stream.write_all(format!("HTTP/1.1 {status} X\r\nconnection: close\r\n\r\n").as_bytes()).await.unwrap();
        self
    }

    /// Asks the client to wait, and returns a time before the wait begins.
    async fn throttle(mut self, seconds: u32) -> Instant {
        let asked_at = Instant::now();
        self.stream.write_all(format!("HTTP/1.1 429 X\r\nretry-after: {seconds}\r\n\r\n").as_bytes()).await.unwrap();
        asked_at
    }

    async fn write(&mut self, line: &Value) {
        self.stream.write_all(format!("{line}\n").as_bytes()).await.unwrap();
    }

    async fn event(&mut self, kind: &str, object: Value) {
        self.write(&json!({ "type": kind, "object": object })).await;
    }
}

/// A member that imports from a mock.
struct ImportingMember {
    server: MockApiServer,
    registry: Registry,
    _sources: Sources,
}

impl ImportingMember {
    async fn start(configure: impl FnOnce(&mut KubernetesImport)) -> Self {
        let server = MockApiServer::open().await;
        let access = SourceAccess { addresses: vec![server.url().parse().unwrap()], ..Default::default() };
        let mut import = KubernetesImport::new(access);
        // A slow test must not look like a silent server.
        import.watch_seconds = 60;
        configure(&mut import);
        let mut config = SourcesConfig::default();
        config.kubernetes = Some(import);
        let registry = member("a", &[]).await;
        let sources = Sources::start(&registry, &Fallback::start(&registry, &[]), config).await.unwrap();
        Self { server, registry, _sources: sources }
    }

    fn instances(&self, service: &str) -> Vec<Instance> {
        let watch = self.registry.scoped(LookupScope::all()).watch(service);
        let mut all: Vec<_> = watch.current().all().iter().map(|one| Instance::clone(&one.instance)).collect();
        all.sort_by(|a, b| a.id.cmp(&b.id));
        all
    }

    /// Waits for these instances, each as `ID STATUS`.
    async fn has(&self, service: &str, expected: &[impl AsRef<str>]) {
        let expected: Vec<_> = expected.iter().map(AsRef::as_ref).collect();
        poll(async || {
            let line = |one: &Instance| format!("{} {}", one.id, one.status);
            let found: Vec<_> = self.instances(service).iter().map(line).collect();
            if found == expected { Ok(()) } else { Err(format!("{found:?} instead of {expected:?}")) }
        })
        .await;
    }

    async fn has_problem(&self, text: &str) {
        poll(async || {
            let sources = self.registry.sources();
            let is_so = sources.iter().flat_map(|source| &source.importers).any(|one| one.problem.contains(text));
            if is_so { Ok(()) } else { Err(format!("no {text:?} in {sources:?}")) }
        })
        .await;
    }
}

const NOTHING: &[&str] = &[];

fn page(version: &str, next: &str, items: &[Value]) -> Value {
    json!({ "kind": "EndpointSliceList", "metadata": { "resourceVersion": version, "continue": next }, "items": items })
}

/// A slice of `web` in the namespace `default`.
fn slice(name: &str, endpoints: &[Value]) -> Value {
    let labels = json!({ "kubernetes.io/service-name": "web" });
    let metadata = json!({ "name": name, "namespace": "default", "resourceVersion": "7", "labels": labels });
    json!({ "metadata": metadata, "endpoints": endpoints, "ports": [{ "name": "", "port": 80 }] })
}

fn at(address: &str) -> Value {
    json!({ "addresses": [address] })
}

#[tokio::test]
async fn an_endpoint_keeps_its_pod_zone_ports_and_addresses() {
    let a = ImportingMember::start(|import| import.default_namespace = "shop".to_owned()).await;
    let pod = |address: &str| {
        let pod = json!({ "name": "web-1", "uid": "u" });
        json!({ "addresses": [address], "nodeName": "n1", "zone": "z", "targetRef": pod })
    };
    let mut both = [slice("v6", &[pod("fd00::1"), at("fd00::2")]), slice("v4", &[pod("10.0.0.1")])];
    for slice in &mut both {
        slice["metadata"]["namespace"] = json!("shop");
        slice["ports"] = json!([
            { "name": "metrics", "port": 90 },
            { "name": "grpc", "port": 81, "appProtocol": "grpc" },
            { "name": "all", "port": null },
            { "name": "dns", "port": 53, "protocol": "UDP" },
        ]);
    }
    let mut without_ports = slice("bare", &[json!({ "addresses": ["db.example"], "conditions": null, "zone": "" })]);
    without_ports["ports"] = Value::Null;
    let mut empty = slice("empty", &[]);
    empty["endpoints"] = Value::Null;
    a.server.list(200, page("1", "", &[&both[..], &[without_ports, empty]].concat())).await;
    let ids = ["web.default@db.example:0", "web.shop@10.0.0.1:81", "web.shop@[fd00::2]:81"];
    a.has("web", &ids.map(|id| format!("{id} passing"))).await;

    let [bare, pod, _] = a.instances("web").try_into().unwrap();
    assert_eq!((bare.namespace.as_deref(), bare.zone, bare.ports.len()), (Some("default"), None, 0));
    assert_eq!((pod.namespace, pod.zone.as_deref(), pod.protocol.as_deref()), (None, Some("z"), Some("grpc")));
    assert_eq!(
        json!([pod.ports, pod.meta]),
        json!([{ "dns": 53, "grpc": 81, "metrics": 90 }, { "kubernetes-pod": "web-1" }])
    );
    assert_eq!(pod.addresses["lan_ipv6"].to_string(), "[fd00::1]:81");
    assert_eq!(&*pod.origin.unwrap().node, "n1");
    assert_eq!(a.registry.lookup("web").unwrap().len(), 2, "a plain lookup finds one namespace");

    let mut watch = a.server.watch("1").await;
    let [ipv6, mut ipv4] = both;
    watch.event("DELETED", ipv6).await;
    ipv4["metadata"]["labels"]["tidings/port"] = json!("metrics");
    watch.event("MODIFIED", ipv4.clone()).await;
    a.has("web", &["web.default@db.example:0 passing", "web.shop@10.0.0.1:90 passing"]).await;
    ipv4["metadata"]["labels"]["tidings/port"] = json!("http");
    watch.event("MODIFIED", ipv4.clone()).await;
    a.has_problem("slice shop/v4: it has no port \"http\"").await;
    a.has("web", &["web.default@db.example:0 passing"]).await;
    watch.event("DELETED", ipv4).await;
    let problem = || a.registry.sources()[0].importers[0].problem.to_string();
    poll(async || if problem().is_empty() { Ok(()) } else { Err(problem()) }).await;
}

#[tokio::test]
async fn a_pod_that_registers_itself_is_listed_once() {
    let a = ImportingMember::start(|_| {}).await;
    a.server.list(200, page("1", "", &[slice("one", &[at("10.0.0.1"), at("10.0.0.2")])])).await;
    a.has("web", &["web.default@10.0.0.1:80 passing", "web.default@10.0.0.2:80 passing"]).await;
    let pod = Instance::new("web", "10.0.0.1:80".parse::<std::net::SocketAddr>().unwrap()).unwrap().with_id("pod");
    let _pod = a.registry.register(pod).await.unwrap();
    a.has("web", &["pod passing", "web.default@10.0.0.2:80 passing"]).await;
}

#[tokio::test]
async fn watches_go_on_from_the_last_version_until_it_has_expired() {
    let dir = tempfile::tempdir().unwrap();
    let token = dir.path().join("token");
    std::fs::write(&token, "first\n").unwrap();
    let a = ImportingMember::start(|import| import.access.token_file = Some(token.clone())).await;
    a.server.list(200, page("1", "a+b=", &[slice("1", &[at("10.0.0.1")])])).await;
    let mut second_page = a.server.call("&continue=a%2Bb%3D ").await.answer(200).await;
    second_page.write(&page("1", "", &[slice("2", &[at("10.0.0.2")])])).await;
    drop(second_page);
    a.has("web", &["web.default@10.0.0.1:80 passing", "web.default@10.0.0.2:80 passing"]).await;

    a.server.watch("1").await.event("DELETED", slice("1", &[at("10.0.0.1")])).await;
    let mut watch = a.server.watch("7").await;
    assert!(watch.head.contains("Bearer first\r"), "{}", watch.head);
    std::fs::write(&token, "second").unwrap();
    watch.event("BOOKMARK", json!({ "metadata": { "resourceVersion": "9" }, "endpoints": null })).await;
    drop(watch);
    let mut watch = a.server.watch("9").await;
    assert!(watch.head.contains("Bearer second\r"), "{}", watch.head);

    watch.event("ERROR", json!({ "kind": "Status", "code": 410 })).await;
    a.server.list(200, page("20", "", &[slice("3", &[at("10.0.0.3")])])).await;
    a.has("web", &["web.default@10.0.0.3:80 passing"]).await;
    a.server.call("&resourceVersion=20&").await.answer(410).await;
    a.server.list(200, page("30", "", &[])).await;
    a.has("web", NOTHING).await;
}

#[tokio::test]
async fn a_server_that_fails_or_is_not_ready_removes_nothing() {
    // With more addresses, the importer pauses less.
    let a =
        ImportingMember::start(|import| import.access.addresses = vec![import.access.addresses[0].clone(); 8]).await;
    a.server.list(403, json!({ "kind": "Status" })).await;
    a.has_problem("list and watch endpointslices in all namespaces").await;
    a.server.list(200, page("1", "", &[slice("1", &[at("10.0.0.1")])])).await;
    a.server.watch("1").await.event("ERROR", json!({ "code": 500, "message": "no storage" })).await;
    a.server.list(429, page("2", "", &[])).await;
    a.server.list(200, json!({ "kind": "Status", "metadata": { "resourceVersion": "2" } })).await;
    a.server.list(200, page("", "", &[])).await;
    a.server.list(200, page("2", "more", &[])).await;
    a.server.call("&continue=more ").await.answer(410).await;
    // The importer has dealt with all answers when it asks again.
    let _unanswered = a.server.call("&limit=100 HTTP").await;
    a.has("web", &["web.default@10.0.0.1:80 passing"]).await;
}

#[tokio::test]
async fn a_throttled_watch_waits_and_goes_on_without_a_new_list() {
    let a = ImportingMember::start(|_| {}).await;
    a.server.list(200, page("1", "", &[])).await;
    let asked_at = a.server.call("&watch=true").await.throttle(1).await;
    let mut watch = a.server.watch("1").await;
    assert!(asked_at.elapsed() >= Duration::from_secs(1));
    watch.event("ADDED", slice("1", &[at("10.0.0.1")])).await;
    a.has("web", &["web.default@10.0.0.1:80 passing"]).await;
}

#[tokio::test]
async fn each_of_several_servers_is_left_alone_for_as_long_as_it_asks() {
    let a = ImportingMember::start(|import| import.access.addresses.push(import.access.addresses[0].clone())).await;
    let first_asked_at = a.server.call("&limit=100 HTTP").await.throttle(1).await;
    a.server.call("&limit=100 HTTP").await.throttle(300).await;
    a.server.list(500, Value::Null).await;
    assert!(first_asked_at.elapsed() >= Duration::from_secs(1));
    // The first server is asked again, although it is the turn of the second.
    a.server.call("&limit=100 HTTP").await;
}

#[tokio::test]
async fn a_pod_without_the_main_port_of_its_service_gets_no_calls() {
    let a = ImportingMember::start(|_| {}).await;
    let (mut whole, mut lacking) = (slice("whole", &[at("10.0.0.1")]), slice("lacking", &[at("10.0.0.2")]));
    whole["ports"] = json!([{ "name": "http", "port": 80 }, { "name": "metrics", "port": 90 }]);
    lacking["ports"] = json!([{ "name": "metrics", "port": 90 }]);
    let mut starting = slice("starting", &[json!({ "addresses": ["10.0.0.3"], "conditions": { "ready": false } })]);
    starting["ports"] = json!([{ "name": "admin", "port": 70 }, { "name": "http", "port": 80 }]);
    a.server.list(200, page("1", "", &[lacking, whole, starting])).await;
    a.has("web", &["1:80 passing", "2:90 critical", "3:70 critical"].map(|end| format!("web.default@10.0.0.{end}")))
        .await;
    assert_eq!(&*a.instances("web")[1].meta["kubernetes-missing-port"], "http");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_agent_keeps_its_context_of_a_kubeconfig_and_reads_a_renewed_token() {
    let (server, dir) = (MockApiServer::open().await, tempfile::tempdir().unwrap());
    let file = dir.path().join("config");
    let write = |current: &str, token: &str| {
        let config = json!({
            "current-context": current,
            "contexts": [{ "name": "east", "context": { "cluster": "k", "user": "u" } }],
            "clusters": [{ "name": "k", "cluster": { "server": format!("{}/k8s/c-1", server.url()) } }],
            "users": [{ "name": "u", "user": { "token": token } }],
        });
        std::fs::write(&file, config.to_string()).unwrap();
    };
    write("east", "first");
    let mut command = node("a", &["--kubernetes", "--kubernetes-config", file.to_str().unwrap()]);
    let _agent = Process::start(command.stdin(Stdio::piped()));
    let call = server.call("Bearer first\r").await;
    assert!(call.head.starts_with("GET /k8s/c-1/apis/discovery.k8s.io/"), "{}", call.head);
    write("west", "second");
    call.answer(401).await;
    server.call("Bearer second\r").await;
}

#[tokio::test]
async fn a_silent_watch_is_given_up() {
    let a = ImportingMember::start(|import| import.watch_seconds = 1).await;
    a.server.list(200, page("1", "", &[slice("1", &[at("10.0.0.1")])])).await;
    let silent = a.server.watch("1").await;
    assert!(silent.head.contains("&timeoutSeconds=1 "), "{}", silent.head);
    let _unanswered = a.server.call("&limit=100 HTTP").await;
    a.has("web", &["web.default@10.0.0.1:80 passing"]).await;
}

/// The statuses from the best to the worst, each with the conditions that mean it.
fn conditions() -> [(&'static str, Vec<Value>); 3] {
    let passing = vec![json!(null), json!({}), json!({ "ready": true, "serving": false, "terminating": null })];
    let draining = vec![json!({ "ready": true, "terminating": true }), json!({ "serving": true, "terminating": true })];
    let critical = vec![json!({ "ready": false }), json!({ "ready": true, "serving": false, "terminating": true })];
    [("passing", passing), ("draining", draining), ("critical", critical)]
}

#[tokio::test]
async fn after_any_events_each_address_is_listed_once_with_its_best_status() {
    const SERVICES: [&str; 2] = ["web", "db"];
    let mut random = Xoshiro256PlusPlus::seed_from_u64(45);
    let conditions = conditions();
    let a = ImportingMember::start(|_| {}).await;
    a.server.list(200, page("1", "", &[])).await;
    let mut watch = a.server.watch("1").await;
    let mut model = BTreeMap::new();
    for _ in 0..100 {
        let name = ["x", "y", "z"][random.random_range(0..3)];
        let namespace = ["default", "shop"][random.random_range(0..2)];
        let service = SERVICES[random.random_range(0..2)];
        let (mut endpoints, mut expected) = (Vec::new(), Vec::new());
        for _ in 0..random.random_range(0..4) {
            let host = ["10.0.0.1", "10.0.0.2", "[fd00::1]"][random.random_range(0..3)];
            let status = random.random_range(0..conditions.len());
            let forms = &conditions[status].1;
            let form = &forms[random.random_range(0..forms.len())];
            let node = [None, Some("n1"), Some("n2")][random.random_range(0..3)];
            endpoints
                .push(json!({ "addresses": [host.trim_matches(['[', ']'])], "conditions": form, "nodeName": node }));
            expected.push((format!("{service}.{namespace}@{host}:80"), status));
        }
        let mut object = slice(name, &endpoints);
        object["metadata"]["namespace"] = json!(namespace);
        object["metadata"]["labels"]["kubernetes.io/service-name"] = json!(service);
        let kind = ["ADDED", "MODIFIED", "MODIFIED", "DELETED"][random.random_range(0..4)];
        watch.event(kind, object).await;
        model.insert((namespace, name), if kind == "DELETED" { Vec::new() } else { expected });

        for service in SERVICES {
            let mut all: Vec<_> = model.values().flatten().filter(|(id, _)| id.starts_with(service)).collect();
            all.sort();
            all.dedup_by_key(|(id, _)| id.clone());
            let lines: Vec<_> = all.iter().map(|(id, status)| format!("{id} {}", conditions[*status].0)).collect();
            a.has(service, &lines).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_agent_takes_its_settings_from_flags_variables_and_the_file() {
    let server = MockApiServer::open().await;
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("tidings.toml");
    let settings = format!("bind = {ANY_PORT:?}\nkubernetes = true\nkubernetes_url = [{:?}]\n", server.url());
    std::fs::write(&file, settings).unwrap();
    let mut command = node("a", &["--config", file.to_str().unwrap(), "--kubernetes-cluster", "east"]);
    let agent = Process::start(command.env("TIDINGS_KUBERNETES_NAMESPACE", "shop").stdin(Stdio::piped()));
    let other = member("b", &[]).await;
    other.join([agent.ready("addr").parse().unwrap()]).unwrap();
    let mut list = server.call("GET /apis/discovery.k8s.io/v1/namespaces/shop/endpointslices?").await.answer(200).await;
    assert!(!list.head.contains("Bearer"), "{}", list.head);
    list.write(&page("1", "", &[slice("1", &[at("10.0.0.1")])])).await;
    drop(list);
    let origin = poll(async || {
        let web = other.lookup("web").map_err(|error| error.to_string())?;
        web.all().iter().find_map(|one| one.instance.origin.clone()).ok_or("no import".to_owned())
    });
    assert_eq!(&*origin.await.source, "kubernetes.east/shop");
}

#[test]
fn wrong_settings_are_refused_before_the_start() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("tidings.toml");
    for (settings, text) in [
        ("", "this is not a pod; add --kubernetes-url"),
        ("kubernetes_url = ['http://server.invalid']", "loopback only"),
        ("kubernetes_url = ['https://server.invalid']\nkubernetes_token_file = 'missing'", "token file"),
        ("kubernetes_config = 'missing'", "kubeconfig"),
        ("kubernetes_config = 'missing'\nkubernetes_ca = 'ca'", "leave out --kubernetes-url"),
        ("kubernetes_context = 'east'", "needs --kubernetes-config"),
        ("kubernetes_namespace = 'a/b'", "lower-case letters"),
    ] {
        std::fs::write(&file, format!("kubernetes = true\n{settings}\n")).unwrap();
        // This command opens no connection, even if it accepts the settings.
        let mut check = tidings(&["config", "check", "--config", file.to_str().unwrap()]);
        let (code, _, error) = output(check.env_remove("KUBERNETES_SERVICE_HOST"));
        assert!(code != Some(0) && error.contains(text), "{settings}: {error}");
    }
}
