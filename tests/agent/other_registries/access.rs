//! Every route and operation of every protocol, as an operator, as another user, and with each kind of token.
#![cfg(target_os = "linux")]

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;

use super::registries::nacos::NacosClient;
use super::registries::zookeeper_client::{ZkClient, ZkSession, field, int};
use super::*;
use tidings_interfaces::xds::messages::{DeltaDiscoveryRequest, NodeMetadata, NodeMetadataValue, XdsNode};

/// What a request needs. `Change` is open to every user, but needs a token with the scope `write`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Need {
    Nothing,
    Export,
    Read,
    Register,
    Change,
    Operator,
}

/// Methods and the paths that have them. The requests that end the agent come last.
const HTTP: &[(Need, &str, &str)] = &[
    (Need::Nothing, "GET", "/livez /readyz /health /version / /ui /nacos/v1/ns/operator/metrics"),
    (Need::Export, "GET", "/peer/1/export"),
    (
        Need::Read,
        "GET",
        "/metrics /v1/sd/prometheus /v2/openapi.json /v2/agent /v2/identity /v2/identity/rules /v2/address-mismatches
         /v2/config /v2/stats /v2/tags /v2/members /v2/members/* /v2/members/*/explain /v2/members/*/instances/*/explain
         /v2/history /v2/rtt /v2/services /v2/services/* /v2/services/*/owner /v2/instances /v2/sources /v2/view
         /v2/agreement /v2/events /v2/registrations /v2/registrations/* /v2/withheld /v2/checks /v2/values /v2/topics/*
         /v2/messages/* /v2/callers /v1/catalog/services /v1/catalog/service/* /v1/catalog/nodes /v1/catalog/node/*
         /v1/catalog/node-services/* /v1/catalog/datacenters /v1/health/service/* /v1/health/checks/* /v1/health/node/*
         /v1/health/state/* /v1/query/*/execute /v1/status/leader /v1/status/peers /v1/agent/self /v1/agent/host
         /v1/agent/version /v1/agent/members /v1/agent/metrics /v1/agent/services /v1/agent/service/* /v1/agent/checks
         /v1/agent/health/service/name/* /v1/agent/health/service/id/* /v1/event/list /v1/kv/ /v1/kv/* /eureka/apps
         /eureka/apps/delta /eureka/apps/* /eureka/apps/*/* /eureka/instances/* /eureka/vips/* /eureka/svips/*
         /nacos/v1/ns/instance /nacos/v1/ns/instance/list /nacos/v1/ns/service/list /v2/services/*/changes
         /v2/maintenance",
    ),
    (Need::Read, "POST", "/nacos/v1/auth/login /nacos/v1/auth/users/login /nacos/v3/auth/user/login"),
    (
        Need::Register,
        "POST",
        "/v2/registrations /v2/connected-registrations /v2/registrations/*/drain /v2/messages/* /v2/queries/*
         /v2/handlers/* /v2/answers/* /eureka/apps/*",
    ),
    (
        Need::Register,
        "PUT",
        "/v2/registrations/*/weight /v2/checks/* /v1/catalog/register /v1/catalog/deregister /v1/agent/service/register
         /v1/agent/service/deregister/* /v1/agent/service/maintenance/* /v1/agent/check/register
         /v1/agent/check/deregister/* /v1/agent/check/pass/* /v1/agent/check/warn/* /v1/agent/check/fail/*
         /v1/agent/check/update/* /v1/event/fire/* /eureka/apps/*/*/metadata /nacos/v1/ns/instance/beat",
    ),
    (Need::Register, "PUT PATCH DELETE", "/v2/registrations/*"),
    (Need::Register, "POST PUT DELETE", "/nacos/v1/ns/instance"),
    (
        Need::Register,
        "PUT DELETE",
        "/v2/registrations/*/maintenance /v2/values/* /eureka/apps/*/* /eureka/apps/*/*/status",
    ),
    (Need::Change, "POST", "/v2/tags /v2/measure /v2/withheld/register /v2/withheld/discard"),
    (Need::Operator, "POST", "/v2/withheld/release"),
    (Need::Change, "PUT", "/v2/tags /v1/agent/reload"),
    (Need::Operator, "GET POST", "/v2/keys"),
    (Need::Operator, "DELETE", "/v2/keys/* /v2/maintenance"),
    (Need::Operator, "PUT", "/v2/maintenance /v1/agent/maintenance /v1/agent/join/* /v1/agent/force-leave/*"),
    (Need::Operator, "POST", "/v2/keys/*/use /v2/identity/rules /v2/join /v2/forget /v2/members/*/forget"),
    (Need::Operator, "POST", "/v2/drain /v2/leave"),
    (Need::Operator, "PUT", "/v1/agent/leave"),
];

const ETCD: &[(Need, &str)] = &[
    (Need::Read, "Auth/Authenticate KV/Range KV/Txn Watch/Watch Lease/LeaseTimeToLive Lease/LeaseLeases"),
    (Need::Read, "Maintenance/Status Maintenance/Alarm Cluster/MemberList"),
    (Need::Register, "KV/Put KV/DeleteRange Lease/LeaseGrant Lease/LeaseRevoke Lease/LeaseKeepAlive"),
];

const XDS: [&str; 2] = ["StreamAggregatedResources", "DeltaAggregatedResources"];

const NACOS: &[(Need, &str)] = &[
    (Need::Nothing, "ServerCheckRequest HealthCheckRequest"),
    (Need::Read, "SubscribeServiceRequest ServiceQueryRequest ServiceListRequest"),
    (Need::Read, "ConfigQueryRequest ConfigBatchListenRequest"),
    (Need::Register, "InstanceRequest PersistentInstanceRequest BatchInstanceRequest"),
    (Need::Register, "ConfigPublishRequest ConfigRemoveRequest"),
];

/// The call 100 shows a token.
const ZOOKEEPER: &[(Need, &str)] =
    &[(Need::Nothing, "11 -11 100"), (Need::Read, "3 4 6 8 12 17 18 101 105 106"), (Need::Register, "1 15 19 2 5")];

/// Tokens, each with the most that it allows.
const TOKENS: [(&str, Need); 6] = [
    ("", Need::Nothing),
    ("a-token-that-is-unknown", Need::Nothing),
    ("the-token-of-a-peer", Need::Export),
    ("the-token-of-a-reader", Need::Read),
    ("the-token-of-a-service", Need::Register),
    ("the-token-of-an-operator", Need::Operator),
];
const TOKEN_FILE: &str = "the-token-of-a-peer export\nthe-token-of-a-reader read\n\
                          the-token-of-a-service register services=web topics=*\nthe-token-of-an-operator write";

const ANOTHER_USER: u32 = 4_242;

/// A client at an agent of its own.
struct Caller {
    agent: Agent,
    /// The owner of its connections, if that is not the user of the test.
    user: Option<u32>,
    may: Need,
}

impl Caller {
    /// An address that leads to `target`, over connections of this caller's user.
    async fn way_to(&self, target: SocketAddr) -> SocketAddr {
        let Some(user) = self.user else { return target };
        let relay = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = relay.local_addr().unwrap();
        tokio::spawn(async move {
            while let Ok((mut client, _)) = relay.accept().await {
                let mut server = tokio::net::TcpStream::connect(target).await.unwrap();
                std::os::unix::fs::fchown(&server, Some(user), None).unwrap();
                tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
            }
        });
        addr
    }

    async fn channel_to(&self, target: SocketAddr) -> Channel {
        Channel::from_shared(format!("http://{}", self.way_to(target).await)).unwrap().connect_lazy()
    }

    /// The lines of the response's head.
    fn head(&self, method: &str, path: &str) -> Vec<String> {
        let (http, token) = (&self.agent.http, self.agent.token);
        let is_nacos = path.starts_with("/nacos");
        let mut stream = TcpStream::connect(http.nacos_addr().filter(|_| is_nacos).unwrap_or(http.addr())).unwrap();
        std::os::unix::fs::fchown(&stream, self.user, None).unwrap();
        let query = match path {
            _ if is_nacos => format!("?password={token}"),
            "/v1/agent/maintenance" => "?enable=false".to_owned(),
            _ => String::new(),
        };
        // An address that is not valid is not asked, and nothing has the name.
        let path = path.replace('*', if path.contains("/join") { ":" } else { "web" });
        let head = format!("host: localhost\r\nauthorization: Bearer {token}\r\ncontent-length: 2");
        write!(stream, "{method} {path}{query} HTTP/1.1\r\n{head}\r\n\r\n{{}}").unwrap();
        BufReader::new(stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect()
    }

    #[track_caller]
    fn expect(&self, need: Need, what: &str, is_refused: bool) {
        assert_eq!(is_refused, need > self.may, "{what} with {:?} as {:?}", self.agent.token, self.user);
    }

    fn try_http(&self) {
        for (need, method, path) in http_rows() {
            let status = &self.head(method, path)[0];
            self.expect(
                need,
                &format!("{method} {path}: {status}"),
                status.contains(" 401") || status.contains(" 403"),
            );
        }
    }

    async fn try_etcd_and_xds(&self) {
        let (channel, token) = (self.channel_to(self.agent.http.addr()).await, self.agent.token);
        let is_refusal = |status: Status| {
            matches!(status.code(), Code::Unauthenticated | Code::PermissionDenied)
                || status.message().contains("authentication failed")
        };
        for (need, method) in rows(ETCD) {
            let path = format!("/etcdserverpb.{method}");
            let password = if method.starts_with("Auth") { token.to_owned() } else { String::new() };
            let request = tokio_stream::once(AuthenticateRequest { password });
            self.expect(need, method, stream_at::<_, ()>(&channel, token, &path, request).await.is_err_and(is_refusal));
        }
        let node = Some(node_with_token(token));
        let whole = tokio_stream::once(DiscoveryRequest { node: node.clone(), ..Default::default() });
        let delta = tokio_stream::once(DeltaDiscoveryRequest { node, ..Default::default() });
        let whole = stream_at::<_, ()>(&channel, "", ADS, whole).await;
        let delta = stream_at::<_, ()>(&channel, "", &ADS.replace(XDS[0], XDS[1]), delta).await;
        for (method, responses) in XDS.into_iter().zip([whole, delta]) {
            self.expect(Need::Read, method, soon(responses.unwrap().message()).await.is_err_and(is_refusal));
        }
    }

    async fn try_nacos(&self) {
        let addr = self.agent.http.nacos_addr().unwrap();
        let client = NacosClient::over(self.channel_to(SocketAddr::new(addr.ip(), addr.port() + 1_000)).await).await;
        for (need, kind) in rows(NACOS) {
            let answer = client.call_with(self.agent.token, kind, json!({})).await;
            self.expect(need, kind, answer["message"].as_str().is_some_and(|text| text.contains("needs a token")));
        }
    }

    async fn try_zookeeper(&self) {
        let addr = self.way_to(self.agent.http.zookeeper_addr().unwrap()).await;
        for (need, call) in rows(ZOOKEEPER).filter(|(_, call)| *call != "100") {
            let mut client = ZkClient::connect(addr, &ZkSession::default()).await.unwrap();
            let secret = format!("any:{}", self.agent.token);
            if client.call(100, &[int(0), field("digest"), field(secret)]).await.is_err() {
                assert!(self.may < Need::Read);
                client = ZkClient::connect(addr, &ZkSession::default()).await.unwrap();
            }
            let fields = match call {
                "11" | "-11" => Vec::new(),
                "3" | "4" | "8" | "12" => vec![field("/services/web"), vec![0]],
                "6" => vec![field("/services/web")],
                "2" | "17" | "18" | "106" => vec![field("/services/web"), int(1)],
                "101" => vec![int(0); 5],
                "105" => vec![int(0); 7],
                "5" => vec![field("/services/web"), field(""), int(-1)],
                _ => vec![field("/services/web"), field(""), int(1), int(31), field("world"), field("anyone"), int(0)],
            };
            self.expect(need, call, client.call(call.parse().unwrap(), &fields).await.err() == Some(-102));
        }
    }
}

fn node_with_token(token: &str) -> XdsNode {
    let fields = [("tidings_token".to_owned(), NodeMetadataValue { string_value: token.to_owned() })].into();
    XdsNode { metadata: Some(NodeMetadata { fields }), ..Default::default() }
}

fn rows(table: &'static [(Need, &'static str)]) -> impl Iterator<Item = (Need, &'static str)> {
    table.iter().flat_map(|(need, names)| names.split(' ').map(|name| (*need, name)))
}

fn http_rows() -> impl Iterator<Item = (Need, &'static str, &'static str)> {
    HTTP.iter().flat_map(|(need, methods, paths)| {
        methods.split(' ').flat_map(move |method| paths.split_whitespace().map(move |path| (*need, method, path)))
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_request_is_refused_to_exactly_those_that_lack_its_right() {
    let mut callers = vec![Caller { agent: agent("a", &[]).await, user: None, may: Need::Operator }];
    // Only root can give a socket to another user.
    if rustix::process::geteuid().is_root() {
        callers.push(Caller { agent: agent("a", &[]).await, user: Some(ANOTHER_USER), may: Need::Change });
    }
    for (token, may) in TOKENS {
        let agent = agent_with(|config| config.tokens = Some(Tokens::parse(TOKEN_FILE).unwrap())).await;
        callers.push(Caller { agent: Agent { token, ..agent }, user: None, may });
    }
    for caller in callers {
        caller.try_etcd_and_xds().await;
        caller.try_nacos().await;
        caller.try_zookeeper().await;
        caller.try_http();
    }
}

/// The texts in quotes on the lines of these files of `crates/interfaces/src` that pass the test.
fn quoted_in(folder: &str, is_wanted: impl Fn(&str) -> bool) -> BTreeSet<String> {
    let mut paths = vec![std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/interfaces/src").join(folder)];
    let mut found = BTreeSet::new();
    while let Some(path) = paths.pop() {
        paths.extend(std::fs::read_dir(&path).into_iter().flatten().map(|entry| entry.unwrap().path()));
        let text = std::fs::read_to_string(&path).unwrap_or_default();
        let lines = text.lines().map(str::trim).filter(|line| is_wanted(line));
        found.extend(lines.flat_map(|line| line.split('"').skip(1).step_by(2)).map(str::to_owned));
    }
    found
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_route_and_operation_has_a_row() {
    let caller = Caller { agent: agent("a", &[]).await, user: None, may: Need::Operator };
    let api: Value = serde_json::from_str(&caller.agent.get("/v2/openapi.json").await).unwrap();
    let mut paths = quoted_in("", |line| line.contains(".route(\""));
    paths.extend(api["paths"].as_object().unwrap().keys().cloned());
    paths.extend(quoted_in("eureka/mod.rs", |line| line.starts_with("(\"/")).iter().map(|end| format!("/eureka{end}")));
    paths.retain(|path| !path.contains("pb."));
    let mut served = BTreeSet::from([("GET".to_owned(), "/peer/1/export".to_owned())]);
    for path in paths {
        let parts: Vec<_> = path.split('/').map(|part| if part.starts_with('{') { "*" } else { part }).collect();
        let path = parts.join("/");
        let allowed =
            caller.head("TRACE", &path).into_iter().find_map(|line| Some(line.strip_prefix("allow: ")?.to_owned()));
        let allowed = allowed.unwrap_or_else(|| if path.starts_with("/v1/kv/") { "GET" } else { "" }.to_owned());
        let methods = allowed.split(',').map(str::trim).filter(|method| !["", "HEAD"].contains(method));
        served.extend(methods.map(|method| (method.to_owned(), path.clone())));
    }
    let listed: BTreeSet<_> = http_rows().map(|(_, method, path)| (method.to_owned(), path.to_owned())).collect();
    let differing: Vec<_> = served.symmetric_difference(&listed).collect();
    assert!(differing.is_empty(), "{differing:?}");

    let names = |table| rows(table).map(|(_, name)| name.to_owned()).collect::<BTreeSet<_>>();
    assert_eq!(quoted_in("etcd/mod.rs", |line| line.starts_with('"') && line.contains("\" =>")), names(ETCD));
    let mut calls = quoted_in("nacos/grpc.rs", |line| line.starts_with("(\""));
    calls.retain(|name| name.ends_with("Request"));
    assert_eq!(calls, names(NACOS));
    let methods = XDS.map(|method| format!("{{service}}/{method}"));
    assert_eq!(quoted_in("xds", |line| line.contains(".route(")), methods.into());
    let wire = include_str!("../../../crates/interfaces/src/zookeeper/wire.rs");
    let arms = wire.split("match call {").nth(1).unwrap().split("Self::Unsupported").next().unwrap();
    let calls = arms.lines().filter_map(|line| line.split_once(" => ")).flat_map(|(calls, _)| calls.split('|'));
    let calls = calls.map(str::trim).filter(|call| call.parse::<i32>().is_ok());
    assert_eq!(calls.map(str::to_owned).collect::<BTreeSet<_>>(), names(ZOOKEEPER));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_health_check_is_no_operator_although_the_agent_sends_it() {
    let a = agent("a", &[]).await;
    let headers = json!({ "x-tidings-check": [] });
    let target = format!("{}/v2/maintenance", a.http.url());
    let check = json!({ "kind": "http", "target": target, "method": "PUT", "headers": headers, "interval_ms": 100 });
    let body = json!({ "service": "web", "address": { "port": 80 }, "checks": [check] });
    let answer = support::request::request(&a.http.addr().to_string(), "POST", "/v2/registrations", "", &body);
    assert_eq!(answer.unwrap().0, 200);
    eventually("the check is refused", async || a.get("/v2/checks").await.contains("not for a health check")).await;
}
