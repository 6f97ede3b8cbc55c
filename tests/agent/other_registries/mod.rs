//! The APIs of other registries, and xDS, over real sockets. The scripts in `tests/system/clients` use them with real
//! clients.

mod access;
mod acknowledged;
mod late_readers;
mod limited_tokens;
mod published;
mod registries;
mod removed_tokens;
mod same_answer;
mod sources;
mod watchers;
mod weights;

use std::net::SocketAddr;
use std::time::Duration;

use crate::support;
use crate::support::cluster;
use crate::support::members::{builder, member, soon, until};
use crate::support::polling::{eventually, poll};
use prost::Message;
use serde_json::{Value, json};
use tidings::internal::operator::OperatorChange;
use tidings::registry::{JoinPolicy, Registry, Service};
use tidings::{InstanceStatus, MemberState};
use tidings_agent::http::auth::Tokens;
use tidings_agent::server::{HttpServer, HttpServerConfig};
use tidings_agent::services::{LocalServices, Maintenance};
use tidings_agent_runtime::fallback::Fallback;
use tidings_interfaces::etcd::entry::EtcdEntry;
use tidings_interfaces::etcd::messages::*;
use tidings_interfaces::xds::messages::{ClusterLoadAssignment, DiscoveryRequest, DiscoveryResponse};
use tidings_interfaces::xds::session::ResourceType;
use tokio_stream::{Stream, StreamExt as _};
use tonic::transport::Channel;
use tonic::{Code, Status, Streaming};

const ADS: &str = "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources";
const KEEP_ALIVE: &str = "/etcdserverpb.Lease/LeaseKeepAlive";

/// An agent with all APIs open, and a client for it.
struct Agent {
    registry: Registry,
    services: LocalServices,
    http: HttpServer,
    channel: Channel,
    token: &'static str,
}

async fn agent(name: &str, join: &[&Registry]) -> Agent {
    open(LocalServices::start(member(name, join).await, None).await.unwrap(), |_| {}).await
}

async fn three_agents() -> [Agent; 3] {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let c = agent("c", &[&a.registry, &b.registry]).await;
    [a, b, c]
}

/// An agent with a data directory.
async fn agent_in(dir: &std::path::Path, name: &str, join: &[&Registry]) -> Agent {
    let registry = soon(builder(name, join).data_dir(dir).start()).await.unwrap();
    open(LocalServices::start(registry, Some(dir.into())).await.unwrap(), |_| {}).await
}

async fn agent_with(configure: impl FnOnce(&mut HttpServerConfig)) -> Agent {
    open(LocalServices::start(member("a", &[]).await, None).await.unwrap(), configure).await
}

async fn open(services: LocalServices, configure: impl FnOnce(&mut HttpServerConfig)) -> Agent {
    let mut config = HttpServerConfig::new(SocketAddr::from(([127, 0, 0, 1], 0)), cluster());
    (config.apis.etcd, config.apis.eureka, config.apis.xds) = (true, true, true);
    (config.apis.zookeeper, config.apis.nacos) = (Some(config.bind), Some(config.bind));
    configure(&mut config);
    let http = HttpServer::open(services.clone(), config).unwrap();
    let channel = Channel::from_shared(http.url()).unwrap().connect_lazy();
    Agent { registry: services.registry().clone(), services, http, channel, token: "" }
}

impl Agent {
    async fn stream<Q: Message + 'static, R: Message + Default + 'static>(
        &self,
        path: &str,
        requests: impl Stream<Item = Q> + Send + 'static,
    ) -> Result<Streaming<R>, Status> {
        stream_at(&self.channel, self.token, path, requests).await
    }

    async fn get(&self, path: &'static str) -> String {
        let addr = self.http.addr().to_string();
        let get = move || support::request::request(&addr, "GET", path, "", &Value::Null).unwrap().1;
        tokio::task::spawn_blocking(get).await.unwrap()
    }

    async fn etcd<R: Message + Default + 'static>(
        &self,
        method: &str,
        request: impl Message + 'static,
    ) -> Result<R, Status> {
        Ok(next(&mut self.stream(&format!("/etcdserverpb.{method}"), tokio_stream::once(request)).await?).await)
    }

    async fn grant(&self, ttl: i64) -> i64 {
        self.etcd::<LeaseResponse>("Lease/LeaseGrant", LeaseGrantRequest { ttl, id: 0 }).await.unwrap().id
    }

    async fn keep_alive(&self, id: i64) -> i64 {
        self.etcd::<LeaseResponse>("Lease/LeaseKeepAlive", IdMessage { id }).await.unwrap().ttl
    }

    async fn revoke(&self, id: i64) -> Result<(), Status> {
        self.etcd("Lease/LeaseRevoke", IdMessage { id }).await
    }

    /// Returns the revision.
    async fn put(&self, key: &str, value: &str, lease: i64) -> Result<i64, Status> {
        Ok(self.etcd::<PutResponse>("KV/Put", put(key, value, lease)).await?.header.unwrap().revision)
    }

    async fn delete(&self, key: &str) -> Result<DeleteRangeResponse, Status> {
        self.etcd("KV/DeleteRange", DeleteRangeRequest { key: key.into(), ..Default::default() }).await
    }

    async fn keys(&self) -> Vec<String> {
        let all: RangeResponse = self.etcd("KV/Range", every_key()).await.unwrap();
        all.kvs.iter().map(as_text).collect()
    }

    async fn watch(&self, start_revision: i64) -> Streaming<WatchResponse> {
        let create =
            WatchCreateRequest { key: "web/".into(), range_end: "web0".into(), start_revision, ..Default::default() };
        let request = tokio_stream::once(WatchRequest { create: Some(create), ..Default::default() });
        let mut responses = self.stream::<_, WatchResponse>("/etcdserverpb.Watch/Watch", request).await.unwrap();
        assert!(next(&mut responses).await.created);
        responses
    }

    async fn until_web(&self, is_such: impl Fn(&Service) -> bool) {
        until(&mut self.registry.watch("web"), is_such).await;
    }

    /// Like the end of a real agent, this waits for a write to the data directory that is in progress.
    async fn shut_down(self) {
        soon(self.registry.leave()).await.unwrap();
        self.services.close_files().await;
        self.http.close().await;
    }

    async fn until_it_holds_nothing(&self) {
        eventually("the agent has withdrawn its copies", async || self.services.instances().is_empty()).await;
    }

    /// Waits until this agent sees `web` at exactly these members, once at each.
    async fn until_web_at(&self, members: &[&str]) {
        self.until_web(|web| {
            let mut holders: Vec<_> = web.all().iter().map(|one| &*one.member.name).collect();
            holders.sort_unstable();
            holders == members
        })
        .await;
    }

    fn eureka(&self, method: &str, path: &str, body: &Value) -> (u16, String) {
        support::request::request(&self.http.addr().to_string(), method, &format!("/eureka/{path}"), "", body).unwrap()
    }

    fn register_in_eureka(&self, status: &str) {
        let instance =
            json!({ "instanceId": "i", "hostName": "h", "port": 80, "status": status, "lastDirtyTimestamp": "5" });
        assert_eq!(self.eureka("POST", "apps/WEB", &json!({ "instance": instance })).0, 204);
    }

    /// One field of each instance in a list of Eureka.
    fn in_eureka(&self, path: &str, field: &str) -> Vec<Value> {
        let apps: Value = serde_json::from_str(&self.eureka("GET", path, &Value::Null).1).unwrap();
        let all = apps["applications"]["application"][0]["instance"].as_array();
        all.into_iter().flatten().map(|instance| instance[field].clone()).collect()
    }
}

async fn stream_at<Q: Message + 'static, R: Message + Default + 'static>(
    channel: &Channel,
    token: &str,
    path: &str,
    requests: impl Stream<Item = Q> + Send + 'static,
) -> Result<Streaming<R>, Status> {
    let (mut client, mut request) = (tonic::client::Grpc::new(channel.clone()), tonic::Request::new(requests));
    if !token.is_empty() {
        request.metadata_mut().insert("token", token.parse().unwrap());
    }
    client.ready().await.unwrap();
    Ok(soon(client.streaming(request, path.parse().unwrap(), tonic_prost::ProstCodec::default())).await?.into_inner())
}

fn put(key: &str, value: &str, lease: i64) -> PutRequest {
    PutRequest { key: key.into(), value: value.into(), lease, ..Default::default() }
}

/// Registers `web/1` at a member that never withdraws it by itself, as an agent with this clock would.
async fn hold_key(member: &Registry, lease: i64, registered_at: u64) {
    let mut instance = EtcdEntry { key: "web/1", value: "old:1", lease, ttl_s: 60 }.to_instance().unwrap();
    instance.registered_at = registered_at;
    soon(member.seam().register_uncounted(instance)).await.unwrap().keep();
}

fn txn(puts: impl IntoIterator<Item = PutRequest>) -> TxnRequest {
    let success = puts.into_iter().map(|put| RequestOp { put: Some(put), ..Default::default() }.encode_to_vec());
    TxnRequest { compare: Vec::new(), success: success.collect() }
}

fn every_key() -> RangeRequest {
    RangeRequest { key: vec![0], range_end: vec![0], ..Default::default() }
}

/// `KEY=VALUE`; a deleted key has no value.
fn as_text(kv: &KeyValue) -> String {
    format!("{}={}", String::from_utf8_lossy(&kv.key), String::from_utf8_lossy(&kv.value))
}

async fn next<R>(responses: &mut Streaming<R>) -> R {
    soon(responses.message()).await.unwrap().expect("the stream goes on")
}

async fn events(watch: &mut Streaming<WatchResponse>) -> Vec<String> {
    next(watch).await.events.iter().flat_map(|event| &event.kv).map(as_text).collect()
}

#[track_caller]
fn assert_refused<T>(result: Result<T, Status>, why: &str) {
    let error = result.err().expect("it is refused");
    assert!(error.message().contains(why), "{error}");
}

#[tokio::test]
async fn an_agent_that_reaches_none_of_its_members_lists_nothing_until_it_does() {
    let (dir, b) = (tempfile::tempdir().unwrap(), member("b", &[]).await);
    soon(soon(builder("a", &[&b]).data_dir(dir.path()).start()).await.unwrap().leave()).await.unwrap();
    soon(b.leave()).await.unwrap();
    let alone = soon(builder("a", &[]).data_dir(dir.path()).start()).await.unwrap();
    let fallback = Fallback::start(&alone, &[]);
    let a = open(LocalServices::start(alone, None).await.unwrap(), |config| config.fallback = fallback).await;
    assert_refused(a.etcd::<()>("KV/Range", every_key()).await, "not joined");
    let eureka = a.http.addr().to_string();
    let list = move || support::request::request(&eureka, "GET", "/eureka/apps", "", &Value::Null).unwrap().0;
    assert_eq!(tokio::task::spawn_blocking(list).await.unwrap(), 500);
    let type_url = "type.googleapis.com/envoy.config.cluster.v3.Cluster".to_owned();
    let requests = tokio_stream::once(DiscoveryRequest { type_url, ..Default::default() });
    let mut clusters = a.stream::<_, DiscoveryResponse>(ADS, requests.chain(tokio_stream::pending())).await.unwrap();

    // The first response of xDS is not the empty one of the time before.
    let c = member("c", &[]).await;
    soon(c.register(support::members::web(80))).await.unwrap().keep();
    a.registry.join([c.local_addr()]).unwrap();
    assert_eq!(next(&mut clusters).await.resources.len(), 1);
    assert!(a.etcd::<RangeResponse>("KV/Range", every_key()).await.is_ok());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_closed_api_names_its_flag() {
    let a = agent_with(|config| config.apis = Default::default()).await;
    assert_refused(a.etcd::<()>("KV/Range", every_key()).await, "--etcd");
    assert_refused(a.stream::<_, ()>(ADS, tokio_stream::once(())).await, "--xds");
    assert_eq!(a.eureka("GET", "apps", &Value::Null).0, 200);
    for (method, path) in [("POST", "apps/WEB"), ("PUT", "apps/WEB/1"), ("DELETE", "v2/apps/WEB/1/status")] {
        let (status, text) = a.eureka(method, path, &Value::Null);
        assert!(status == 501 && text.contains("--eureka"), "{method} {path}: {status} {text}");
    }
}
