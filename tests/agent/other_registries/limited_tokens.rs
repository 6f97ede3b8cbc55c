//! A token for single services in each protocol, and the token's name behind each change.

use super::registries::nacos::NacosClient;
use super::registries::zookeeper_client::{EPHEMERAL, ZkClient, ZkSession, field, int};
use super::*;
use tidings::internal::authority;

const SHOP: &str = "the-secret-of-the-shop";
const OPS: &str = "the-secret-of-operators";
const NO_AUTH: i32 = -102;

async fn guarded(registry: Registry, token: &'static str) -> Agent {
    let tokens = Tokens::parse(&format!("{SHOP} register services=web,web-* name=shop\n{OPS} write name=ops")).unwrap();
    let services = LocalServices::start(registry, None).await.unwrap();
    Agent { token, ..open(services, |config| config.tokens = Some(tokens)).await }
}

/// Two agents. The client of the first has the limited token, and that of the second is an operator.
async fn shop_and_ops() -> (Agent, Agent) {
    let a = guarded(member("a", &[]).await, SHOP).await;
    let b = guarded(member("b", &[&a.registry]).await, OPS).await;
    (a, b)
}

impl Agent {
    fn send(&self, token: &str, line: &str, body: &Value) -> (u16, String) {
        let (method, path) = line.split_once(' ').unwrap();
        support::request::request(&self.http.addr().to_string(), method, path, token, body).unwrap()
    }

    #[track_caller]
    fn answers(&self, status: u16, line: &str, body: &Value) -> String {
        let answer = self.send(self.token, line, body);
        assert_eq!(answer.0, status, "{line} {body}: {}", answer.1);
        answer.1
    }

    async fn until_healthy(&self, service: &str, count: usize) {
        until(&mut self.registry.watch(service), |service| service.healthy().len() == count).await;
    }

    async fn until_it_tells(&self, path: &str, text: &str) {
        let told = || self.answers(200, &format!("GET {path}"), &Value::Null).replace("\\\"", "");
        eventually(text, async || told().contains(text)).await;
        assert!(!told().contains("the-secret"));
    }

    async fn zookeeper_client(&self) -> ZkClient {
        let mut client = ZkClient::open(self).await;
        client.call(100, &[int(0), field("digest"), field(format!("any:{}", self.token))]).await.unwrap();
        client
    }
}

fn registration(service: &str) -> Value {
    let check = json!({ "kind": "ttl", "ttl_ms": 60_000, "status": "passing" });
    json!({ "service": service, "address": { "port": 80 }, "checks": [check] })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_limited_token_writes_only_its_services_at_its_agent() {
    let a = guarded(member("a", &[]).await, SHOP).await;
    assert_eq!(a.send(OPS, "PUT /v2/registrations/payments", &registration("payments")).0, 200);
    let before = a.services.instance(&"payments".into()).unwrap();
    for (name, status) in [("web-2", 200), ("payments", 403)] {
        for (line, body) in [
            ("POST /v2/registrations", json!([registration(name)])),
            ("PUT /v2/registrations/ID", registration("web")),
            ("PUT /v2/registrations/ID/weight", json!({ "weight": 0 })),
            ("PUT /v2/registrations/ID/maintenance", json!({})),
            ("DELETE /v2/registrations/ID/maintenance?member=a", Value::Null),
            ("POST /v2/registrations/ID/drain", json!({})),
            ("DELETE /v2/registrations/ID", Value::Null),
            ("PUT /v2/checks/service:ID", json!({ "status": "critical" })),
            ("PUT /v1/agent/service/register", json!({ "Name": "web", "ID": name, "Tags": ["b", "a"] })),
            ("PUT /v1/agent/service/maintenance/ID?enable=true", Value::Null),
            ("PUT /v1/agent/service/deregister/ID", Value::Null),
            ("PUT /v1/agent/check/register", json!({ "Name": "c", "ServiceID": name, "TTL": "9s" })),
            ("PUT /v1/agent/check/pass/service:ID", Value::Null),
            ("PUT /v1/agent/check/warn/service:ID", Value::Null),
            ("PUT /v1/agent/check/fail/service:ID", Value::Null),
            ("PUT /v1/agent/check/update/service:ID", json!({ "Status": "critical" })),
            ("PUT /v1/agent/check/deregister/service:ID", Value::Null),
            ("PUT /v1/catalog/deregister", json!({ "Node": "a", "ServiceID": name })),
        ] {
            a.answers(status, &format!("PUT /v2/registrations/{name}"), &registration(name));
            a.answers(status, &line.replace("ID", name), &body);
        }
    }
    assert_eq!(a.services.instance(&"payments".into()).unwrap(), before);
    for meta in [json!({ "tidings-etcd-value": "h:1" }), json!({ "tidings-group": "dubbo-mapping" })] {
        a.answers(403, "PUT /v1/agent/service/register", &json!({ "Name": "web", "Meta": meta }));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_limited_token_leaves_nothing_behind_for_the_service_that_takes_its_id() {
    let a = guarded(member("a", &[]).await, SHOP).await;
    let register = "PUT /v1/agent/service/register";
    a.answers(200, register, &json!({ "Name": "web", "ID": "p", "Check": { "TTL": "9s", "CheckID": "own" } }));
    a.answers(200, "PUT /v2/registrations/p/weight", &json!({ "weight": 0 }));
    a.answers(200, "PUT /v2/registrations/p/maintenance", &json!({}));
    assert_eq!(a.send(OPS, register, &json!({ "Name": "payments", "ID": "p" })).0, 200);
    let payments = a.services.instance(&"p".into()).unwrap();
    assert_eq!((&payments.instance.status, payments.weight, payments.checks.len()), (&InstanceStatus::Passing, 1, 0));
    for id in ["serfHealth", "_node_maintenance", "_service_maintenance:p"] {
        a.answers(403, register, &json!({ "Name": "web", "Check": { "TTL": "9s", "CheckID": id } }));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_limited_token_changes_nothing_about_the_agent_or_the_cluster() {
    let a = guarded(member("a", &[]).await, SHOP).await;
    let api: Value = serde_json::from_str(&a.answers(200, "GET /v2/openapi.json", &Value::Null)).unwrap();
    let paths = api["paths"].as_object().unwrap().iter();
    // These routes ask for the right to the service or the topic of what they find.
    let is_for_one_thing = |path: &str| {
        ["/registrations", "/connected-registrations", "/checks", "/answers"].iter().any(|part| path.contains(part))
    };
    for (path, methods) in paths.filter(|(path, _)| !is_for_one_thing(path)) {
        for method in ["put", "post", "delete"].into_iter().filter(|method| methods.get(method).is_some()) {
            a.answers(403, &format!("{} {}", method.to_uppercase(), path.replace(['{', '}'], "")), &json!({}));
        }
    }
    for call in ["leave", "reload", "force-leave/a", "maintenance?enable=true", "check/register"] {
        a.answers(403, &format!("PUT /v1/agent/{call}"), &json!({ "Name": "of the node", "TTL": "9s" }));
    }
    a.answers(403, "GET /v2/keys", &Value::Null);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_limited_token_changes_only_its_services_at_other_members_which_name_it() {
    let (a, b) = shop_and_ops().await;
    let program = member("c", &[&a.registry, &b.registry]).await;
    for (name, status) in [("web", 200), ("payments", 403)] {
        b.answers(200, &format!("PUT /v2/registrations/{name}"), &registration(name));
        soon(program.register(tidings::Instance::on_port(name, 81).unwrap().with_id(name))).await.unwrap().keep();
        a.until_healthy(name, 2).await;
        for owner in ["b", "c"] {
            a.answers(status, &format!("PUT /v2/registrations/{name}/maintenance?member={owner}"), &json!({}));
        }
    }
    let text = "was put into maintenance by the token shop at a";
    for path in
        ["/v2/history?service=web", "/v2/members/b/instances/web/explain", "/v2/members/c/instances/web/explain"]
    {
        a.until_it_tells(path, text).await;
        b.until_it_tells(path, text).await;
    }
    a.until_healthy("payments", 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_limited_token_leaves_the_other_services_of_an_external_node_alone() {
    let (a, b) = shop_and_ops().await;
    let (register, deregister) = ("PUT /v1/catalog/register", "PUT /v1/catalog/deregister");
    let entry = |node, address, service, id| {
        let service = json!({ "Service": service, "ID": id });
        json!({ "Node": node, "Address": address, "Service": service })
    };
    b.answers(200, register, &entry("vm", "127.0.0.2", "payments", "p"));
    a.until_healthy("payments", 1).await;
    a.answers(403, register, &entry("VM", "127.0.0.2", "web", "p"));
    a.answers(403, register, &entry("vm", "127.0.0.3", "web", "w"));
    a.answers(403, register, &entry("b", "127.0.0.3", "web", "w"));
    for key in ["TaggedAddresses", "NodeMeta"] {
        let mut changed = entry("vm", "127.0.0.2", "web", "w");
        changed[key] = json!({ "wan": "127.0.0.6" });
        a.answers(403, register, &changed);
    }
    b.answers(200, register, &entry("rds", "db.example.com", "db", "d"));
    a.until_healthy("db", 1).await;
    let mut with_ip = entry("rds", "db.example.com", "web", "w");
    with_ip["Service"]["Address"] = json!("127.0.0.6");
    a.answers(403, register, &with_ip);
    for _ in 0..2 {
        a.answers(200, register, &entry("vm", "127.0.0.2", "web", "w"));
    }
    a.answers(403, deregister, &json!({ "Node": "vm" }));
    a.answers(403, "PUT /v2/registrations/vm%2Fp/weight?member=*", &json!({ "weight": 0 }));
    a.answers(200, deregister, &json!({ "Node": "vm", "ServiceID": "w" }));
    assert!(a.registry.lookup("web").is_err() && a.registry.lookup("payments").is_ok());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_limited_token_has_only_its_applications_and_addresses_in_eureka() {
    let (a, b) = shop_and_ops().await;
    let body = |key: &str, vip| json!({ "instance": { "instanceId": "i", "hostName": "h", "port": 80, key: vip } });
    for key in ["vipAddress", "secureVipAddress"] {
        a.answers(403, "POST /eureka/apps/WEB", &body(key, "web,PAYMENTS"));
    }
    a.answers(403, "POST /eureka/apps/PAYMENTS", &body("vipAddress", "web"));
    a.answers(204, "POST /eureka/v2/apps/WEB-2", &body("vipAddress", "WEB"));
    for (name, status) in [("web", 200), ("payments", 403)] {
        b.answers(204, &format!("POST /eureka/apps/{name}"), &body("vipAddress", name));
        a.until_healthy(name, 1).await;
        assert_eq!(b.send(SHOP, &format!("PUT /eureka/apps/{name}/i"), &Value::Null).0, status);
        for (method, rest) in [("PUT", "/metadata?k=v"), ("PUT", "/status?value=DOWN"), ("DELETE", "")] {
            a.answers(status, &format!("{method} /eureka/apps/{name}/i{rest}"), &Value::Null);
        }
    }
    a.answers(403, "DELETE /eureka/apps/payments/unseen", &Value::Null);
    b.until_it_tells("/v2/history", "had its status overridden by the token shop at a").await;
}

#[tokio::test]
async fn a_limited_token_has_only_its_keys_and_leases_in_etcd() {
    let (a, b) = shop_and_ops().await;
    let (own, foreign) = (a.grant(60).await, b.grant(60).await);
    b.put("/services/payments/1", "h:1", foreign).await.unwrap();
    a.until_healthy("payments", 1).await;
    a.put("/services/web/1", "h:1", own).await.unwrap();
    assert_eq!(a.keep_alive(own).await, 60);
    let why = "may not write the service \"payments\"";
    assert_refused(a.put("/services/payments/2", "h:1", 0).await, why);
    assert_refused(a.put("/services/payments/web/x", "h:1", 0).await, "--map-prefix");
    assert_refused(a.put("/services/web/2", "h:1", foreign).await, why);
    assert_refused(a.put("/services/web/2", r#"{"name":"payments","endpoints":["grpc://h:1"]}"#, 0).await, why);
    assert_refused(a.etcd::<()>("KV/Txn", txn([put("web/3", "h:1", 0), put("payments/3", "h:1", 0)])).await, why);
    assert_refused(a.delete("/services/payments/1").await, why);
    assert_refused(a.revoke(foreign).await, why);
    let renewals = a.stream::<_, LeaseResponse>(KEEP_ALIVE, tokio_stream::once(IdMessage { id: foreign })).await;
    assert_refused(soon(renewals.unwrap().message()).await, why);
    let range =
        |start: &str, end: &str| DeleteRangeRequest { key: start.into(), range_end: end.into(), prev_kv: false };
    assert_refused(a.etcd::<()>("KV/DeleteRange", range("/services/", "/services0")).await, why);
    assert_eq!(a.keys().await.len(), 2);
    a.etcd::<()>("KV/DeleteRange", range("/services/web/", "/services/web0")).await.unwrap();
    assert_eq!(a.keys().await, ["/services/payments/1=h:1"]);
    a.revoke(own).await.unwrap();
}

#[tokio::test]
async fn a_limited_token_has_only_its_nodes_and_mappings_in_zookeeper() {
    let (a, b) = shop_and_ops().await;
    let (mut shop, mut ops) = (a.zookeeper_client().await, b.zookeeper_client().await);
    for (name, expected) in [("web", Ok(())), ("payments", Err(NO_AUTH))] {
        let node = format!("/services/{name}/1");
        ops.create(&node, "h:1", EPHEMERAL).await.unwrap();
        a.until_healthy(name, 1).await;
        assert_eq!(shop.create(&format!("{node}2"), "h:2", EPHEMERAL).await.map(drop), expected);
        assert_eq!(shop.call(2, &[field(&node), int(-1)]).await.map(drop), expected);
        assert_eq!(shop.create(&format!("/dubbo/mapping/{name}"), "web", 0).await.map(drop), expected);
        assert_eq!(shop.create("/dubbo/mapping/web-api", name, 0).await.map(drop), expected);
    }
}

#[tokio::test]
async fn a_limited_token_has_only_its_services_and_mappings_in_nacos() {
    let (a, b) = shop_and_ops().await;
    let client = NacosClient::open(&a).await;
    for (name, status, code) in [("web", 200, 0), ("payments", 403, 403)] {
        let query = format!("serviceName={name}&ip=h&port=1&weight=2&accessToken=");
        assert_eq!(b.nacos("POST", &format!("ns/instance?{query}{OPS}")).await.0, 200);
        a.until_healthy(name, 1).await;
        for (method, rest) in [("PUT", ""), ("PUT", "/beat"), ("POST", ""), ("DELETE", "")] {
            assert_eq!(a.nacos(method, &format!("ns/instance{rest}?{query}{SHOP}")).await.0, status, "{method} {rest}");
        }
        for operation in ["registerInstance", "deregisterInstance"] {
            let body = json!({ "serviceName": name, "type": operation, "instance": { "ip": "h", "port": 2 } });
            assert_eq!(client.call_with(SHOP, "InstanceRequest", body).await["errorCode"], code, "{operation}");
        }
        let mapping = json!({ "group": "mapping", "dataId": name, "content": "web" });
        assert_eq!(client.call_with(SHOP, "ConfigPublishRequest", mapping).await["errorCode"], code);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_identity_of_an_agent_limits_its_operators_and_is_named_by_the_owner() {
    let dir = tempfile::tempdir().unwrap();
    authority::init(cluster(), dir.path()).unwrap();
    let start = async |name: &str, identity: &str, join: &[&Registry]| {
        let out = dir.path().join(name);
        authority::issue(identity, dir.path(), &out, Duration::from_secs(3_600)).unwrap();
        guarded(soon(builder(name, join).identity(out).start()).await.unwrap(), OPS).await
    };
    let a = start("a", "agent/a", &[]).await;
    let b = start("b", "service/web", &[&a.registry]).await;
    a.answers(200, "PUT /v2/registrations/p", &registration("payments"));
    b.answers(200, "PUT /v2/registrations/w", &registration("web"));
    let why = "the policy does not allow service/web";
    for (line, body) in [
        ("POST /v2/registrations", registration("payments")),
        ("POST /v2/registrations/p/drain?member=a", json!({})),
        ("POST /v2/keys", json!({})),
        ("PUT /v1/agent/service/register", json!({ "Name": "payments" })),
        ("POST /eureka/apps/payments", json!({ "instance": { "hostName": "h" } })),
    ] {
        assert!(b.answers(403, line, &body).contains(why), "{line}");
    }
    assert_refused(b.put("payments/1", "h:1", 0).await, why);
    assert_refused(b.delete("payments/1").await, why);
    assert_eq!(b.zookeeper_client().await.create("/services/payments/1", "h:1", EPHEMERAL).await, Err(NO_AUTH));
    let (status, text) =
        b.nacos("POST", &format!("ns/instance?serviceName=payments&ip=h&port=1&accessToken={OPS}")).await;
    assert!(status == 403 && text.contains(why), "{text}");

    let at_owner = b.registry.seam().change_at(a.registry.id(), &"p".into(), OperatorChange::Deregister, true).await;
    assert!(at_owner.unwrap_err().to_string().starts_with(&format!("a: {why}")));
    a.until_healthy("web", 1).await;
    a.answers(200, "PUT /v2/registrations/w/weight?member=b", &json!({ "weight": 3 }));
    b.until_it_tells("/v2/history", "was given the weight 3 by the token ops at a (agent/a)").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_program_limits_a_token_of_its_file_in_each_protocol() {
    let tokens = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&tokens, format!("{SHOP} register services=web")).unwrap();
    let (zookeeper, [nacos, _grpc]) = (support::port::reserve(), support::port::reserve_apart(1_000));
    let options = format!("--etcd --eureka --zookeeper {} --nacos {} --http-tokens", zookeeper.addr, nacos.addr);
    let options: Vec<_> = options.split(' ').chain(tokens.path().to_str()).collect();
    let (_agent, http) = support::process::Process::agent("a", &options);
    let channel = Channel::from_shared(format!("http://{http}")).unwrap().connect_lazy();
    let mut zk = ZkClient::connect(zookeeper.addr, &ZkSession::default()).await.unwrap();
    zk.call(100, &[int(0), field("digest"), field(format!("any:{SHOP}"))]).await.unwrap();

    for (name, is_allowed) in [("web", true), ("payments", false)] {
        let of_eureka = json!({ "instance": { "instanceId": "i", "hostName": "h", "port": 80 } });
        let of_nacos = format!("/nacos/v1/ns/instance?serviceName={name}&ip=h&port=1");
        for (addr, method, path, body) in [
            (&http, "PUT", format!("/v2/registrations/{name}"), registration(name)),
            (&http, "PUT", "/v1/agent/service/register".to_owned(), json!({ "Name": name })),
            (&http, "POST", format!("/eureka/apps/{name}"), of_eureka),
            (&nacos.addr.to_string(), "POST", of_nacos, Value::Null),
        ] {
            let (status, text) = support::request::request(addr, method, &path, SHOP, &body).unwrap();
            assert!(if is_allowed { status < 300 } else { status == 403 }, "{path}: {status} {text}");
        }
        let request = tokio_stream::once(put(&format!("{name}/1"), "h:1", 0));
        let answer = stream_at::<_, PutResponse>(&channel, SHOP, "/etcdserverpb.KV/Put", request).await;
        assert_eq!(answer.err().map(|status| status.code()), (!is_allowed).then_some(Code::PermissionDenied));
        let created = zk.create(&format!("/services/{name}/1"), "h:1", EPHEMERAL).await;
        assert_eq!(created.err(), (!is_allowed).then_some(NO_AUTH));
    }
}
