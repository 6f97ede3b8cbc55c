//! The APIs of etcd and Eureka, and xDS, over real sockets. `tests/clients/registries.sh` uses them with real clients.

mod same_answer;
pub mod support;

use std::net::SocketAddr;
use std::time::Duration;

use prost::Message;
use serde_json::{Value, json};
use support::cluster;
use support::members::{builder, member, soon, until};
use support::polling::{eventually, poll};
use tidings::net::operator::{CopyWithdrawal, OperatorChange};
use tidings::registry::{JoinPolicy, Registry, Service};
use tidings::{InstanceStatus, MemberState};
use tidings_agent::fallback::Fallback;
use tidings_agent::http::auth::Tokens;
use tidings_agent::http::etcd::entry::EtcdEntry;
use tidings_agent::http::etcd::messages::*;
use tidings_agent::http::server::{HttpServer, HttpServerConfig};
use tidings_agent::http::xds::messages::{ClusterLoadAssignment, DiscoveryRequest, DiscoveryResponse};
use tidings_agent::http::xds::session::ResourceType;
use tidings_agent::services::{LocalServices, Maintenance};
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
        let (mut client, mut request) = (tonic::client::Grpc::new(self.channel.clone()), tonic::Request::new(requests));
        if !self.token.is_empty() {
            request.metadata_mut().insert("token", self.token.parse().unwrap());
        }
        client.ready().await.unwrap();
        Ok(soon(client.streaming(request, path.parse().unwrap(), tonic_prost::ProstCodec::default()))
            .await?
            .into_inner())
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

fn put(key: &str, value: &str, lease: i64) -> PutRequest {
    PutRequest { key: key.into(), value: value.into(), lease, ..Default::default() }
}

/// Registers `web/1` at a member that never withdraws it by itself, as an agent with this clock would.
async fn hold_key(member: &Registry, lease: i64, registered_at: u64) {
    let mut instance = EtcdEntry { key: "web/1", value: "old:1", lease, ttl_s: 60 }.to_instance().unwrap();
    instance.registered_at = registered_at;
    soon(member.register_uncounted(instance)).await.unwrap().keep();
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
async fn a_key_is_an_instance_at_another_agent_until_its_lease_is_revoked() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let (mut watch, id) = (b.watch(0).await, a.grant(60).await);
    a.put("web/1", " 10.0.0.1:80\n", id).await.unwrap();
    assert_eq!(a.keys().await, ["web/1= 10.0.0.1:80\n"]);
    assert_eq!(events(&mut watch).await, a.keys().await);
    assert_eq!(b.registry.lookup("web").unwrap().healthy()[0].instance.address.port, 80);
    a.revoke(id).await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/1="]);
    assert_refused(a.put("web/1", "h:1", id).await, "lease not found");
    assert_eq!((a.keep_alive(id).await, b.keep_alive(id).await), (0, 0));
}

#[tokio::test]
async fn an_expired_instance_is_critical_and_returns_with_its_client_or_is_withdrawn() {
    let a = agent_with(|config| config.apis.deregister_after = Duration::from_secs(2)).await;
    let id = a.grant(2).await;
    a.put("web/1", "h:1", id).await.unwrap();
    let mut watch = a.watch(0).await;
    assert_eq!(events(&mut watch).await, ["web/1="]);
    assert_eq!(a.services.instances()[0].instance.status.as_str(), "critical");
    assert_eq!(a.keep_alive(id).await, 2);
    assert_eq!(events(&mut watch).await, ["web/1=h:1"]);
    a.until_web(|web| web.all().is_empty()).await;
    assert_eq!(a.keep_alive(id).await, 0);
}

#[tokio::test]
async fn self_preservation_keeps_a_service_whose_leases_all_run_out() {
    let a = agent("a", &[]).await;
    let id = a.grant(60).await;
    a.etcd::<()>("KV/Txn", txn([put("web/1", "h:1", id), put("web/2", "h:2", id)])).await.unwrap();
    for key in ["web/1", "web/2"] {
        a.services.expire_lease(&key.into()).await.unwrap();
    }
    assert_eq!(a.keys().await, ["web/1=h:1", "web/2=h:2"]);
    assert_eq!(a.registry.last_known("web").unwrap().stale().count(), 2);
    a.put("web/3", "h:3", a.grant(60).await).await.unwrap();
    assert_eq!(a.keys().await, ["web/3=h:3"]);
}

#[tokio::test]
async fn a_lease_ends_with_the_connection_that_renews_it_but_not_with_the_call() {
    let mut a = agent("a", &[]).await;
    let (listener, addr) = (tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap(), a.http.addr());
    a.channel = Channel::from_shared(format!("http://{}", listener.local_addr().unwrap())).unwrap().connect_lazy();
    let connection = tokio::spawn(async move {
        let mut agent = tokio::net::TcpStream::connect(addr).await?;
        tokio::io::copy_bidirectional(&mut listener.accept().await?.0, &mut agent).await
    });
    let mut open = Vec::new();
    for (key, renewals, stays_open) in [("web/ended", 2, false), ("web/once", 1, true), ("web/bound", 2, true)] {
        let id = a.grant(600).await;
        a.put(key, "h:1", id).await.unwrap();
        let rest = tokio_stream::pending().take(usize::from(stays_open));
        let requests = tokio_stream::iter(vec![IdMessage { id }; renewals]).chain(rest);
        let mut responses = a.stream::<_, ()>(KEEP_ALIVE, requests).await.unwrap();
        for _ in 0..renewals {
            next(&mut responses).await;
        }
        open.push(responses);
    }
    connection.abort();
    a.until_web(|web| web.unhealthy().iter().any(|one| one.instance.id.as_str() == "web/bound")).await;
    assert_eq!(a.registry.lookup("web").unwrap().healthy().len(), 2);
}

#[tokio::test]
async fn a_watch_resumes_exactly_at_its_agent_and_with_overlap_at_another() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let (id, mut at_b, mut revision) = (a.grant(60).await, b.watch(0).await, 0);
    for key in ["web/1", "web/2"] {
        revision = a.put(key, "h:1", id).await.unwrap();
        events(&mut at_b).await;
    }
    a.delete("web/2").await.unwrap();
    events(&mut at_b).await;
    assert_eq!(events(&mut a.watch(revision + 1).await).await, ["web/2="]);
    for foreign in [1, i64::MAX] {
        assert_eq!(events(&mut b.watch(foreign).await).await, ["web/1=h:1", "web/2="]);
    }
}

#[tokio::test]
async fn a_lease_follows_its_client_to_another_agent_and_over_a_restart() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let id = b.grant(60).await;
    let before = a.put("web/1", "h:1", id).await.unwrap();
    b.until_web(|web| !web.all().is_empty()).await;
    assert_eq!((b.keep_alive(id).await, b.services.instances().len()), (60, 1));
    let a = open(a.services, |_| {}).await;
    assert_eq!(a.keep_alive(id).await, 60);
    assert!(a.put("web/2", "h:2", id).await.unwrap() > before);
}

#[tokio::test]
async fn a_client_that_moves_leaves_nothing_behind_and_can_return() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let id = a.grant(60).await;
    a.put("web/1", "h:1", id).await.unwrap();
    b.until_web(|web| !web.all().is_empty()).await;
    assert_eq!(b.keep_alive(id).await, 60);
    a.until_web_at(&["b"]).await;
    assert_eq!((a.keep_alive(id).await, a.services.instances().len()), (60, 1));
    b.until_web_at(&["a"]).await;
}

#[tokio::test]
async fn keep_alives_at_one_agent_after_the_other_never_delete_a_key() {
    let agents = three_agents().await;
    let [a, _, c] = &agents;
    let mut watch = c.watch(0).await;
    let id = a.grant(60).await;
    a.put("web/1", "h:1", id).await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/1=h:1"]);
    for agent in agents.iter().cycle().take(30) {
        assert_eq!(agent.keep_alive(id).await, 60);
    }
    eventually("only the last agent has the key", async || {
        c.keep_alive(id).await;
        agents.iter().map(|agent| agent.services.instances().len()).eq([0, 0, 1])
    })
    .await;
    c.put("web/2", "h:2", id).await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/2=h:2"]);
}

#[tokio::test]
async fn each_keep_alive_of_a_stream_takes_over_what_was_put_elsewhere() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let id = b.grant(60).await;
    let (renewals, requests) = tokio::sync::mpsc::channel(1);
    let requests = tokio_stream::wrappers::ReceiverStream::new(requests);
    let mut responses = b.stream::<_, LeaseResponse>(KEEP_ALIVE, requests).await.unwrap();
    for value in ["h:1", "h:2", "h:3", "h:4"] {
        a.put("web/1", value, id).await.unwrap();
        eventually("b has the value", async || b.keys().await == [format!("web/1={value}")]).await;
        renewals.send(IdMessage { id }).await.unwrap();
        assert_eq!(next(&mut responses).await.ttl, 60);
    }
    a.until_web_at(&["b"]).await;
    assert_eq!(a.keys().await, ["web/1=h:4"]);
}

#[tokio::test]
async fn the_later_put_wins_and_the_earlier_lease_does_not_bring_its_key_back() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let earlier = a.grant(60).await;
    a.put("web/1", "h:1", earlier).await.unwrap();
    b.until_web_at(&["a"]).await;
    b.put("web/1", "h:2", b.grant(60).await).await.unwrap();
    a.until_web_at(&["b"]).await;
    assert_eq!(a.keep_alive(earlier).await, 60);
    assert_eq!(a.keys().await, ["web/1=h:2"]);
}

#[tokio::test]
async fn a_put_wins_against_a_copy_from_a_clock_that_is_ahead() {
    let a = agent("a", &[]).await;
    let ahead = member("ahead", &[&a.registry]).await;
    hold_key(&ahead, 7, u64::MAX / 2).await;
    a.until_web_at(&["ahead"]).await;
    a.put("web/1", "h:1", a.grant(60).await).await.unwrap();
    assert_eq!(a.keys().await, ["web/1=h:1"]);
}

#[tokio::test]
async fn a_withdrawn_key_is_not_taken_over_from_an_old_copy() {
    let a = agent("a", &[]).await;
    let old = member("old", &[&a.registry]).await;
    hold_key(&old, 7, 1).await;
    a.until_web_at(&["old"]).await;
    assert_eq!((a.keep_alive(7).await, a.services.instances().len()), (60, 1));
    a.services.deregister(&"web/1".into()).await.unwrap();
    assert_eq!((a.keep_alive(7).await, a.services.instances().len()), (60, 0));
}

#[tokio::test]
async fn a_saved_copy_does_not_replace_a_later_put_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let b = agent("b", &[]).await;
    let a = agent_in(dir.path(), "a", &[&b.registry]).await;
    a.put("web/1", "h:1", a.grant(60).await).await.unwrap();
    b.until_web_at(&["a"]).await;
    soon(a.registry.leave()).await.unwrap();
    a.http.close().await;
    b.put("web/1", "h:2", b.grant(60).await).await.unwrap();
    let a = agent_in(dir.path(), "a", &[&b.registry]).await;
    a.until_web_at(&["b"]).await;
    assert_eq!(a.keys().await, ["web/1=h:2"]);
}

#[tokio::test]
async fn weight_and_maintenance_of_an_instance_move_along_but_not_those_of_its_agent() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let key = "web/1".into();
    let id = a.grant(60).await;
    let set_by_operator =
        |agent: &Agent| agent.services.instance(&key).map(|one| (one.weight, one.maintenance.clone()));
    a.put("web/1", "h:1", id).await.unwrap();
    a.services.set_weight(&key, 9).await.unwrap();
    a.services.set_maintenance(&key, Some(Maintenance::new("disk"))).await.unwrap();
    b.until_web(|web| web.unhealthy().len() == 1).await;
    b.keep_alive(id).await;
    assert_eq!(set_by_operator(&b), Some((9, Some(Maintenance::new("disk")))));

    b.services.set_member_maintenance(Some(Maintenance::new("move"))).await.unwrap();
    b.services.set_maintenance(&key, None).await.unwrap();
    a.until_web_at(&["b"]).await;
    a.until_web(|web| web.all().iter().all(|one| one.instance.status == InstanceStatus::Maintenance("move".into())))
        .await;
    a.put("web/1", "h:2", id).await.unwrap();
    assert_eq!(set_by_operator(&a), Some((9, None)));
}

#[tokio::test]
async fn a_revoked_lease_has_no_keys_and_is_kept_alive_at_no_agent() {
    let agents = three_agents().await;
    let [a, b, _] = &agents;
    for revoking in &agents {
        let id = a.grant(60).await;
        a.put("web/1", "h:1", id).await.unwrap();
        revoking.until_web_at(&["a"]).await;
        assert_eq!(b.keep_alive(id).await, 60);
        revoking.until_web(|web| web.all().iter().any(|one| &*one.member.name == "b")).await;
        revoking.revoke(id).await.unwrap();
        assert!(revoking.keys().await.is_empty());
        for agent in &agents {
            assert!(agent.services.instances().is_empty());
            agent.until_web_at(&[]).await;
            assert_eq!(agent.keep_alive(id).await, 0);
        }
        assert_refused(b.put("web/1", "h:1", id).await, "lease not found");
    }
}

/// The client for Go sends each call to the next endpoint, and does not wait for gossip.
#[tokio::test]
async fn a_client_with_three_endpoints_leaves_no_key() {
    let agents = three_agents().await;
    for round in 0..12 {
        let at = |call: usize| &agents[(round + call * (1 + round / 6)) % 3];
        let key = format!("web/{round}");
        let id = at(0).grant(60).await;
        at(1).put(&key, "h:1", id).await.unwrap();
        let end = async { if round % 2 == 0 { at(3).revoke(id).await } else { at(3).delete(&key).await.map(drop) } };
        tokio::join!(at(2).keep_alive(id), end).1.unwrap();
    }
    for agent in &agents {
        agent.until_web_at(&[]).await;
    }
}

#[tokio::test]
async fn a_deletion_at_another_agent_leaves_the_lease_running() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let id = a.grant(60).await;
    a.put("web/1", "h:1", id).await.unwrap();
    assert_eq!(b.delete("web/1").await.unwrap().deleted, 1);
    assert_eq!((a.services.instances().len(), b.keys().await.len(), a.keep_alive(id).await), (0, 0, 60));
    b.revoke(id).await.unwrap();
}

#[tokio::test]
async fn a_take_over_that_crosses_a_deletion_is_withdrawn() {
    let a = agent("a", &[]).await;
    let late = member("late", &[&a.registry]).await;
    a.put("web/1", "h:1", a.grant(60).await).await.unwrap();
    let copy = tidings::Instance::clone(&a.services.instances()[0].instance);
    a.delete("web/1").await.unwrap();
    let origin = format!("{}@a", copy.registered_at);
    soon(late.register(copy.with_meta("tidings-taken-over", origin))).await.unwrap().keep();
    until(&mut late.watch("web"), |web| web.all().is_empty()).await;
}

#[tokio::test]
async fn a_holder_that_refuses_is_an_error_and_the_call_can_be_repeated() {
    let a = agent("a", &[]).await;
    let refusing = soon(builder("refusing", &[&a.registry]).remote_changes(false).start()).await.unwrap();
    hold_key(&refusing, 7, 1).await;
    a.until_web_at(&["refusing"]).await;
    assert_eq!(a.delete("web/1").await.unwrap_err().code(), Code::PermissionDenied);
    for _ in 0..2 {
        assert_refused(a.revoke(7).await, "refusing: ");
    }
    assert_eq!(a.keys().await, ["web/1=old:1"]);
    assert_eq!(a.keep_alive(7).await, 60, "a refused revocation has ended the lease");
}

#[tokio::test]
async fn a_key_does_not_move_from_an_agent_with_tokens_to_one_without() {
    let mut guarded = agent_with(|config| config.tokens = Tokens::parse("writer-0123456789 write").ok()).await;
    guarded.token = "writer-0123456789";
    let open = agent("open", &[&guarded.registry]).await;
    let lease = guarded.grant(60).await;
    guarded.put("web/1", "h:1", lease).await.unwrap();
    open.until_web_at(&["a"]).await;
    let refusal = open.put("web/1", "other:1", open.grant(60).await).await.unwrap_err();
    assert!(refusal.code() == Code::PermissionDenied && refusal.message().contains("requires a token"), "{refusal}");
    assert_eq!(open.keys().await, ["web/1=h:1"]);
    guarded.services.expire_lease(&"web/1".into()).await.unwrap();
    open.until_web(|web| web.healthy().is_empty()).await;
    open.put("web/1", "other:1", open.grant(60).await).await.unwrap();
}

#[tokio::test]
async fn the_withdrawal_of_a_copy_spares_a_registration_of_another_time() {
    let a = agent("a", &[]).await;
    let embedded = member("embedded", &[&a.registry]).await;
    let asker = member("asker", &[&a.registry, &embedded]).await;
    a.put("web/2", "h:1", a.grant(60).await).await.unwrap();
    hold_key(&embedded, 7, 1).await;
    let mut watch = asker.watch("web");
    until(&mut watch, |web| web.all().len() == 2).await;
    for one in watch.current().all() {
        for (later, is_withdrawn) in [(1, false), (0, true)] {
            let registered_at = Some(one.instance.registered_at + later);
            let change = OperatorChange::WithdrawCopy(CopyWithdrawal { closes_session: false, registered_at });
            let result = asker.change_at(one.member.peer.id, &one.instance.id, change, false).await;
            assert_eq!(result.is_ok(), is_withdrawn, "{result:?}");
        }
    }
}

#[tokio::test]
async fn a_key_that_has_left_a_crashed_agent_can_be_deleted_and_does_not_return_with_it() {
    let dir = tempfile::tempdir().unwrap();
    let b = agent("b", &[]).await;
    let _witness = member("c", &[&b.registry]).await;
    let start_with_key = async || {
        let a =
            poll(async || builder("a", &[&b.registry]).data_dir(dir.path()).start().await.map_err(|e| e.to_string()))
                .await;
        hold_key(&a, 7, 1).await;
        a
    };
    let a = start_with_key().await;
    b.until_web_at(&["a"]).await;
    // Dropping the last handle ends the member without a leave message, as in a crash.
    drop(a);
    b.until_web(|web| web.all().iter().all(|one| one.member.state == MemberState::Unreachable)).await;
    assert_refused(b.delete("web/1").await, "a is unreachable");
    assert_eq!(b.keep_alive(7).await, 60);
    b.delete("web/1").await.unwrap();
    b.keep_alive(7).await;
    assert!(b.keys().await.is_empty());
    let a = start_with_key().await;
    until(&mut a.watch("web"), |web| web.all().is_empty()).await;
}

#[tokio::test]
async fn a_put_does_not_undo_a_drain() {
    let a = agent("a", &[]).await;
    let id = a.grant(60).await;
    a.put("web/1", "h:1", id).await.unwrap();
    a.services.update(&"web/1".into(), |instance| instance.status = "draining".parse().unwrap()).await.unwrap();
    a.put("web/1", "h:1", id).await.unwrap();
    assert!(a.keys().await.is_empty());
}

#[tokio::test]
async fn an_agent_that_has_not_joined_renews_leases_but_lists_nothing() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let joining =
        builder("a", &[]).join([silent.local_addr().unwrap().to_string()]).join_policy(JoinPolicy::Background);
    let a = open(LocalServices::start(joining.start().await.unwrap(), None).await.unwrap(), |_| {}).await;
    assert_eq!(a.keep_alive(a.grant(60).await).await, 60);
    assert_refused(a.etcd::<()>("KV/Range", every_key()).await, "not joined");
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

#[tokio::test]
async fn a_range_is_sorted_and_limited() {
    let a = agent("a", &[]).await;
    let id = a.grant(60).await;
    a.etcd::<()>("KV/Txn", txn(["web/2", "web/3", "web/1"].map(|key| put(key, "h:1", id)))).await.unwrap();
    let newest = RangeRequest { sort_target: 3, sort_order: 2, limit: 1, keys_only: true, ..every_key() };
    let found: RangeResponse = a.etcd("KV/Range", newest).await.unwrap();
    assert_eq!((as_text(&found.kvs[0]), found.kvs.len(), found.count, found.more), ("web/1=".into(), 1, 3, true));
    assert_refused(a.etcd::<()>("KV/Range", RangeRequest { revision: 1, ..every_key() }).await, "only the latest");
}

#[tokio::test]
async fn what_is_no_registration_is_refused_with_its_reason() {
    let a = agent("a", &[]).await;
    let id = a.grant(60).await;
    assert_refused(a.put("web", "h:1", id).await, "SERVICE/INSTANCE");
    assert_refused(a.put("web/1", "h:1", 0).await, "needs a lease");
    assert_refused(a.etcd::<()>("KV/Txn", txn([put("web/1", "h:1", id), put("a/b", "on", id)])).await, "no address");
    assert_refused(a.etcd::<()>("KV/Txn", TxnRequest { compare: vec![()], ..txn([]) }).await, "consensus");
    assert_refused(a.stream::<_, ()>("/v3lockpb.Lock/Lock", tokio_stream::once(())).await, "consensus");
    assert_refused(a.etcd::<()>("KV/Compact", ()).await, "no KV/Compact");
    assert!(a.keys().await.is_empty());
}

#[tokio::test]
async fn a_token_allows_only_its_scope() {
    let mut a = agent_with(|config| config.tokens = Tokens::parse("reader-0123456789 read").ok()).await;
    assert_refused(a.etcd::<()>("KV/Range", every_key()).await, "scope read");
    assert_refused(a.etcd::<()>("Auth/Authenticate", AuthenticateRequest { password: "x".into() }).await, "failed");
    a.token = "wrong";
    assert_eq!(a.etcd::<()>("Watch/Watch", ()).await.unwrap_err().code(), Code::Unauthenticated);
    a.token = "reader-0123456789";
    assert!(a.keys().await.is_empty());
    for method in ["KV/Put", "KV/DeleteRange", "Lease/LeaseGrant", "Lease/LeaseRevoke", "Lease/LeaseKeepAlive"] {
        assert_refused(a.etcd::<()>(method, ()).await, "scope write");
    }
    assert_refused(a.etcd::<()>("KV/Txn", txn([put("web/1", "h:1", 1)])).await, "scope write");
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

#[tokio::test]
async fn xds_pushes_a_new_instance_and_ends_with_the_agent() {
    let a = agent("a", &[]).await;
    let (type_url, resource_names) = (ResourceType::Endpoints.url().into(), vec!["web".into()]);
    let request = tokio_stream::once(DiscoveryRequest { type_url, resource_names, ..Default::default() });
    let mut responses = a.stream::<_, DiscoveryResponse>(ADS, request.chain(tokio_stream::pending())).await.unwrap();
    for zones in [0, 1] {
        let assignment = ClusterLoadAssignment::decode(&*next(&mut responses).await.resources[0].value).unwrap();
        assert_eq!(assignment.endpoints.len(), zones);
        a.put("web/1", "10.0.0.1:80", a.grant(60).await).await.unwrap();
    }
    a.http.close().await;
    assert_refused(soon(responses.message()).await, "shutting down");
}

#[tokio::test]
async fn unfinished_messages_share_a_limit_at_which_the_oldest_gives_way() {
    use tidings_agent::http::{BODIES_BYTES_MAX, BODY_BYTES_MAX};
    use tower::ServiceExt as _;
    let a = agent("a", &[]).await;
    let mut unfinished = vec![0; BODY_BYTES_MAX];
    unfinished[1..5].copy_from_slice(&(BODY_BYTES_MAX as u32).to_be_bytes());
    let unfinished = bytes::Bytes::from(unfinished);
    let mut responses = tokio::task::JoinSet::new();
    for _ in 0..=BODIES_BYTES_MAX / BODY_BYTES_MAX as u64 + 1 {
        let frames = tokio_stream::once(Ok::<_, Status>(unfinished.clone())).chain(tokio_stream::pending());
        let request = http::Request::post(ADS).header("content-type", "application/grpc");
        let request = request.body(tonic::body::Body::new(axum::body::Body::from_stream(frames))).unwrap();
        let response = soon(a.channel.clone().oneshot(request)).await.unwrap();
        responses.spawn(http_body_util::BodyExt::collect(response.into_body()));
    }
    let ended = soon(responses.join_next()).await.unwrap().unwrap().unwrap();
    let status = Status::from_header_map(ended.trailers().unwrap()).unwrap();
    assert_eq!(status.code(), Code::Unavailable);
    assert!(status.message().contains("limit of 67108864 bytes"), "{status}");
    // This request takes several frames, so it needs room too.
    let (type_url, resource_names) = (ResourceType::Endpoints.url().into(), vec!["web".into(); 10_000]);
    let request = tokio_stream::once(DiscoveryRequest { type_url, resource_names, ..Default::default() });
    next(&mut a.stream::<_, DiscoveryResponse>(ADS, request.chain(tokio_stream::pending())).await.unwrap()).await;
}

#[tokio::test]
async fn xds_with_an_authority_refuses_even_a_local_client_without_a_certificate() {
    let a = agent_with(|config| config.apis.xds_client_authority = Some("ca.pem".into())).await;
    assert_refused(a.stream::<_, ()>(ADS, tokio_stream::once(())).await, "client certificate");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_eureka_client_registers_renews_and_cancels() {
    let a = agent("a", &[]).await;
    let status = |method, path| a.eureka(method, path, &Value::Null).0;
    assert_eq!(status("PUT", "apps/WEB/i"), 404);
    a.register_in_eureka("STARTING");
    assert_eq!(status("PUT", "apps/WEB/i?lastDirtyTimestamp=5"), 200);
    assert!(a.registry.lookup("web").is_err(), "a heartbeat does not end the start");
    assert_eq!(status("PUT", "apps/WEB/i?lastDirtyTimestamp=6"), 404);
    a.register_in_eureka("UP");
    let same_id = json!({ "instance": { "hostName": "i" } });
    assert_eq!(a.eureka("POST", "namespace=test/apps/WEB", &same_id).0, 409);
    assert_eq!(status("PUT", "apps/WEB/i/metadata?weight=7&token=secret"), 200);
    assert_eq!(a.in_eureka("apps", "metadata"), [json!({ "weight": "7", "tidings-weight": "7" })]);
    a.services.expire_lease(&"web/i".into()).await.unwrap();
    assert_eq!(a.in_eureka("apps/delta", "actionType"), ["DELETED"]);
    assert_eq!(status("PUT", "apps/WEB/i"), 200);
    assert_eq!(a.in_eureka("apps", "status"), ["UP"]);
    assert_eq!(status("DELETE", "apps/WEB/i"), 200);
    assert!(a.services.instances().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_eureka_instance_that_moves_is_listed_once_and_keeps_its_override() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    a.register_in_eureka("UP");
    assert_eq!(a.eureka("PUT", "apps/WEB/i/status?value=OUT_OF_SERVICE", &Value::Null).0, 200);
    b.until_web(|web| web.unhealthy().len() == 1).await;
    assert_eq!(b.eureka("PUT", "apps/WEB/i", &Value::Null).0, 404);
    b.register_in_eureka("UP");
    assert_eq!(b.in_eureka("apps", "status"), ["OUT_OF_SERVICE"]);
    assert_eq!(b.eureka("DELETE", "apps/WEB/i/status", &Value::Null).0, 200);
    assert_eq!(b.in_eureka("apps", "status"), ["UP"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_last_registration_of_a_eureka_instance_counts_and_leaves_no_copy() {
    let [a, b, c] = three_agents().await;
    a.register_in_eureka("UP");
    b.until_web_at(&["a"]).await;
    b.register_in_eureka("UP");
    a.until_web(|web| web.all().iter().any(|one| &*one.member.name == "b")).await;
    a.register_in_eureka("DOWN");
    c.until_web(|web| web.all().len() == 1 && web.healthy().is_empty()).await;
    assert_eq!(c.in_eureka("apps", "status"), ["DOWN"]);
    assert_eq!(a.eureka("DELETE", "apps/WEB/i", &Value::Null).0, 200);
    c.until_web_at(&[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_eureka_instance_is_changed_and_cancelled_at_any_agent() {
    let [a, b, c] = three_agents().await;
    let status = |method, path| c.eureka(method, path, &Value::Null).0;
    a.register_in_eureka("UP");
    assert_eq!(status("PUT", "apps/WEB/i/status?value=OUT_OF_SERVICE"), 200);
    assert_eq!(c.in_eureka("apps", "status"), ["OUT_OF_SERVICE"]);
    assert_eq!(status("DELETE", "apps/WEB/i/status"), 200);
    assert_eq!(status("PUT", "apps/WEB/i/metadata?weight=7&zone=z"), 200);
    let changed = &a.services.instances()[0].instance;
    assert_eq!((changed.weight, changed.zone.as_deref(), changed.status.as_str()), (7, Some("z"), "passing"));

    b.until_web_at(&["a"]).await;
    b.register_in_eureka("DOWN");
    c.until_web(|web| web.unhealthy().len() == 1).await;
    assert_eq!(status("DELETE", "apps/WEB/i"), 200);
    assert!(a.services.instances().is_empty() && b.services.instances().is_empty());
    assert_eq!(status("DELETE", "apps/WEB/i"), 404);
}
