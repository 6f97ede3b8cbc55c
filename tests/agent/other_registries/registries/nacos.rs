//! The API of Nacos, and Dubbo between it and that of ZooKeeper.

use serde_json::{Value, json};
use tidings_agent::http::auth::Tokens;
use tidings_interfaces::nacos::messages::NacosPayload;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;
use tonic::transport::Channel;

use super::zookeeper_client::{EPHEMERAL, ZkClient};
use crate::other_registries::{Agent, agent, agent_with, next, stream_at, three_agents};
use crate::support::members::{soon, web};
use crate::support::polling::eventually;
use crate::support::request::request;

impl Agent {
    pub(crate) async fn nacos(&self, method: &'static str, path: &str) -> (u16, String) {
        let (addr, path) = (self.http.nacos_addr().unwrap().to_string(), format!("/nacos/v1/{path}"));
        tokio::task::spawn_blocking(move || request(&addr, method, &path, "", &Value::Null).unwrap()).await.unwrap()
    }

    pub(crate) async fn nacos_hosts(&self, query: &str) -> Vec<Value> {
        let (status, body) = self.nacos("GET", &format!("ns/instance/list?{query}")).await;
        assert_eq!(status, 200, "{body}");
        serde_json::from_str::<Value>(&body).unwrap()["hosts"].as_array().unwrap().clone()
    }
}

/// A client over gRPC. Dropping it ends its stream.
pub(crate) struct NacosClient {
    channel: Channel,
    pub(crate) pushes: Streaming<NacosPayload>,
    _receipts: mpsc::Sender<NacosPayload>,
}

impl NacosClient {
    pub(crate) async fn open(agent: &Agent) -> Self {
        let addr = agent.http.nacos_addr().unwrap();
        let channel =
            Channel::from_shared(format!("http://{}:{}", addr.ip(), addr.port() + 1_000)).unwrap().connect_lazy();
        Self::over(channel).await
    }

    pub(crate) async fn over(channel: Channel) -> Self {
        let (receipts, sent) = mpsc::channel(1);
        let pushes =
            stream_at(&channel, "", "/BiRequestStream/requestBiStream", ReceiverStream::new(sent)).await.unwrap();
        Self { channel, pushes, _receipts: receipts }
    }

    pub(crate) async fn call(&self, kind: &str, body: Value) -> Value {
        self.call_with("", kind, body).await
    }

    pub(crate) async fn call_with(&self, token: &str, kind: &str, body: Value) -> Value {
        let mut payload = NacosPayload::new(kind, &body);
        payload.metadata.as_mut().unwrap().headers.insert("accessToken".into(), token.into());
        let request = tokio_stream::once(payload);
        let response: NacosPayload =
            next(&mut stream_at(&self.channel, "", "/Request/request", request).await.unwrap()).await;
        serde_json::from_slice(response.json()).unwrap()
    }

    pub(crate) async fn register(&self, service: &str, instances: Value) {
        let response =
            self.call("BatchInstanceRequest", json!({ "serviceName": service, "instances": instances })).await;
        assert_eq!(response["resultCode"], 200, "{response}");
    }

    /// Waits for a push of exactly these ports, each with its health.
    async fn until_pushed(&mut self, expected: Value) {
        soon(async {
            loop {
                let push: Value = serde_json::from_slice(next(&mut self.pushes).await.json()).unwrap();
                let hosts = push["serviceInfo"]["hosts"].as_array().into_iter().flatten();
                if hosts.map(|host| json!([host["port"], host["healthy"]])).collect::<Value>() == expected {
                    return;
                }
            }
        })
        .await;
    }
}

#[tokio::test]
async fn a_connection_has_one_registration_for_a_service_which_ends_with_it() {
    let [a, b, _c] = three_agents().await;
    let (provider, mut consumer) = (NacosClient::open(&a).await, NacosClient::open(&b).await);
    consumer.call("SubscribeServiceRequest", json!({ "serviceName": "web", "subscribe": true })).await;
    provider.register("web", json!([{ "ip": "h", "port": 1 }, { "ip": "h", "port": 2, "healthy": false }])).await;
    consumer.until_pushed(json!([[1, true], [2, false]])).await;
    provider.register("web", json!([{ "ip": "h", "port": 3 }, { "ip": "h", "port": 4, "enabled": false }])).await;
    consumer.until_pushed(json!([[3, true]])).await;
    drop(provider);
    // Some clients ignore the empty list.
    consumer.until_pushed(json!([[3, false]])).await;
    consumer.until_pushed(json!([])).await;
    a.until_web_at(&[]).await;
}

#[tokio::test]
async fn namespaces_groups_clusters_and_fractions_come_back() {
    let a = agent("a", &[]).await;
    let scope = "serviceName=vip@@web&namespaceId=prod";
    let stated = format!("ns/instance?{scope}&ip=h&port=1&weight=0.25&clusterName=east&metadata=a%3Db&enable=True");
    assert_eq!(a.nacos("POST", &stated).await, (200, "ok".into()));
    let host = &a.nacos_hosts(&format!("{scope}&clusters=east,west")).await[0];
    assert_eq!(
        [&host["weight"], &host["clusterName"], &host["metadata"]],
        [&json!(0.25), &json!("east"), &json!({ "a": "b" })]
    );
    for other in ["serviceName=web&namespaceId=prod", "serviceName=vip@@web", &format!("{scope}&clusters=DEFAULT")] {
        assert_eq!(a.nacos_hosts(other).await.len(), 0, "{other}");
    }
    let instance = &a.services.instances()[0].instance;
    let scope = [&instance.namespace, &instance.group, &instance.zone].map(Option::as_deref);
    assert_eq!((scope, instance.weight), ([Some("prod"), Some("vip"), Some("east")], 1));
    assert_eq!(
        a.nacos("GET", "ns/service/list?namespaceId=prod&groupName=vip").await.1,
        r#"{"count":1,"doms":["web"]}"#
    );
}

#[tokio::test]
async fn a_heartbeat_moves_its_instance_and_an_operator_changes_any_at_any_agent() {
    let [a, b, c] = three_agents().await;
    let named = "serviceName=web&ip=127.0.0.1&port=1";
    assert!(b.nacos("PUT", &format!("ns/instance/beat?{named}")).await.1.contains("20404"));
    a.nacos("POST", &format!("ns/instance?{named}&metadata=a%3Db")).await;
    let _embedded = soon(a.registry.register(web(2))).await.unwrap();
    c.until_web_at(&["a", "a"]).await;
    assert_eq!(c.nacos("PUT", &format!("ns/instance?{named}&weight=2.5")).await.0, 200);
    b.until_web(|web| web.all().iter().any(|one| one.instance.weight == 3)).await;
    assert!(b.nacos("PUT", &format!("ns/instance/beat?{named}")).await.1.contains("10200"));
    c.until_web_at(&["a", "b"]).await;
    let moved = &c.nacos_hosts("serviceName=web").await[0];
    assert_eq!([&moved["weight"], &moved["metadata"]["a"]], [&json!(2.5), &json!("b")]);

    assert_eq!(c.nacos("PUT", &format!("ns/instance?{named}&enabled=false")).await.0, 200);
    assert_eq!(c.nacos_hosts("serviceName=web").await.len(), 1);
    assert_eq!(c.nacos("DELETE", &format!("ns/instance?{named}")).await.0, 200);
    assert_eq!(c.nacos("DELETE", "ns/instance?serviceName=web&ip=127.0.0.1&port=2").await.0, 409);
    c.until_web_at(&["a"]).await;
}

#[tokio::test]
async fn a_persistent_instance_is_checked_over_tcp() {
    let a = agent("a", &[]).await;
    let closed = crate::support::port::reserve();
    let stated =
        format!("ns/instance?serviceName=web&ip={}&port={}&ephemeral=false", closed.addr.ip(), closed.addr.port());
    assert_eq!(a.nacos("POST", &stated).await.0, 200);
    a.until_web(|web| web.unhealthy().len() == 1).await;
    let host = &a.nacos_hosts("serviceName=web").await[0];
    assert_eq!([&host["healthy"], &host["enabled"], &host["ephemeral"]], [false, true, false]);
}

#[tokio::test]
async fn the_password_is_a_token_and_the_port_serves_no_other_api() {
    let tokens = Tokens::parse("a-token-that-reads read\na-token-that-writes write").unwrap();
    let a = agent_with(|config| config.tokens = Some(tokens)).await;
    let register = "ns/instance?serviceName=web&ip=h&port=1&accessToken=";
    for (method, path, status) in [
        ("POST", "auth/login?username=any&password=wrong", 403),
        ("POST", "auth/users/login?username=any&password=a-token-that-reads", 200),
        ("GET", "ns/instance/list?serviceName=web", 403),
        ("GET", "ns/instance/list?serviceName=web&accessToken=a-token-that-reads", 200),
        ("POST", &format!("{register}a-token-that-reads"), 403),
        ("POST", &format!("{register}a-token-that-writes"), 200),
    ] {
        assert_eq!(a.nacos(method, path).await.0, status, "{path}");
    }
    let client = NacosClient::open(&a).await;
    assert_eq!(client.call("HealthCheckRequest", json!({})).await["resultCode"], 200);
    assert_eq!(client.call("ServiceQueryRequest", json!({ "serviceName": "web" })).await["errorCode"], 403);
    let addr = a.http.nacos_addr().unwrap().to_string();
    let other = move || request(&addr, "GET", "/v2/members", "a-token-that-writes", &Value::Null).unwrap().0;
    assert_eq!(tokio::task::spawn_blocking(other).await.unwrap(), 404);
}

#[tokio::test]
async fn configuration_is_refused_but_for_what_dubbo_needs() {
    let a = agent("a", &[]).await;
    let mut client = NacosClient::open(&a).await;
    for (kind, group, id, code) in [
        ("ConfigQueryRequest", "DEFAULT_GROUP", "Dubbo-Nacos-Test", 300),
        ("ConfigQueryRequest", "dubbo", "shop.condition-router", 300),
        ("ConfigQueryRequest", "mapping", "a.Cart", 300),
        ("ConfigQueryRequest", "DEFAULT_GROUP", "shop.yaml", 403),
        ("ConfigPublishRequest", "dubbo", "shop.condition-router", 403),
        ("LockOperationRequest", "", "", 501),
    ] {
        assert_eq!(client.call(kind, json!({ "group": group, "dataId": id })).await["errorCode"], code, "{kind} {id}");
    }
    let mapping = json!({ "group": "mapping", "dataId": "a.Cart", "md5": "" });
    client.call("ConfigBatchListenRequest", json!({ "listen": true, "configListenContexts": [mapping] })).await;
    ZkClient::open(&a).await.create("/dubbo/mapping/a.Cart", "shop", 0).await.unwrap();
    assert_eq!(next(&mut client.pushes).await.kind(), "ConfigChangeNotifyRequest");
    let found = client.call("ConfigQueryRequest", mapping).await;
    assert_eq!([&found["content"], &found["md5"]], ["shop", "fb54f3c5992b96d001bb16e8e92d968d"]);
}

#[tokio::test]
async fn dubbo_finds_over_each_registry_what_it_has_registered_over_the_other() {
    let [a, b, _c] = three_agents().await;
    let (mut zookeeper, nacos) = (ZkClient::open(&a).await, NacosClient::open(&b).await);
    for (category, url) in
        [("providers", "tri%3A%2F%2Fh%3A1%2Fa.Cart%3Fversion%3D2"), ("consumers", "consumer%3A%2F%2Fh%2Fa.Cart")]
    {
        zookeeper.create(&format!("/dubbo/a.Cart/{category}/{url}"), "", EPHEMERAL).await.unwrap();
    }
    nacos
        .register("providers:a.Cart::eu", json!([{ "ip": "h", "port": 2, "metadata": { "protocol": "dubbo" } }]))
        .await;
    nacos.register("shop", json!([{ "ip": "h", "port": 3, "metadata": { "dubbo.metadata.revision": "r1" } }])).await;

    eventually("both are known over Nacos", async || b.nacos_hosts("serviceName=a.Cart").await.len() == 2).await;
    let hosts = b.nacos_hosts("serviceName=providers:a.Cart:2:").await;
    let parameters =
        json!({ "interface": "a.Cart", "path": "a.Cart", "protocol": "tri", "side": "provider", "version": "2" });
    assert_eq!(hosts.iter().map(|host| &host["metadata"]).collect::<Vec<_>>(), [&parameters]);

    eventually("the application is known", async || zookeeper.data("/services/shop/h:3").await.is_ok()).await;
    let application: Value = serde_json::from_str(&zookeeper.data("/services/shop/h:3").await.unwrap()).unwrap();
    assert_eq!(application["payload"]["metadata"]["dubbo.metadata.revision"], "r1");
    let providers = zookeeper.children("/dubbo/a.Cart/providers").await.unwrap();
    assert_eq!(providers[0], "dubbo%3A%2F%2Fh%3A2%2Fa.Cart%3Fgroup%3Deu%26interface%3Da.Cart%26side%3Dprovider");
}

#[tokio::test]
async fn an_instance_returns_when_another_client_with_its_address_has_ended() {
    let a = agent("a", &[]).await;
    let first = NacosClient::open(&a).await;
    first.register("web", json!([{ "ip": "h", "port": 1, "weight": 5 }])).await;
    let other = "ns/instance?serviceName=web&ip=h&port=1&metadata=preserved.heart.beat.timeout%3D100";
    assert_eq!(a.nacos("POST", other).await.0, 200);
    a.until_web(|web| web.healthy().iter().any(|one| one.instance.weight == 5)).await;
}

#[tokio::test]
async fn dubbo_gets_each_protocol_of_a_port_with_its_weight_and_no_failing_provider() {
    let a = agent("a", &[]).await;
    let provider = |port, protocol| json!({ "ip": "h", "port": port, "healthy": port == 1, "metadata": { "protocol": protocol, "weight": "200" } });
    let client = NacosClient::open(&a).await;
    client.register("providers:a.Cart::", json!([provider(1, "dubbo"), provider(1, "tri"), provider(2, "tri")])).await;
    let hosts = a.nacos_hosts("serviceName=providers:a.Cart::").await;
    let found: Value =
        hosts.iter().map(|host| json!([host["port"], host["metadata"]["protocol"], host["weight"]])).collect();
    assert_eq!(found, json!([[1, "dubbo", 200.0], [1, "tri", 200.0]]));
}

#[tokio::test]
async fn lookups_do_not_move_the_time_of_lists_ahead_and_each_push_is_newer_than_all_before() {
    let a = agent("a", &[]).await;
    let (provider, mut consumer) = (NacosClient::open(&a).await, NacosClient::open(&a).await);
    let time_of = |message: &Value| message["serviceInfo"]["lastRefTime"].as_u64().unwrap();
    let query = || consumer.call("ServiceQueryRequest", json!({ "serviceName": "other" }));
    let times: Vec<_> = futures_util::future::join_all((0..100).map(|_| query())).await.iter().map(time_of).collect();
    // The clock of the lists is rounded apart from the wall clock.
    assert!(times.iter().all(|time| *time <= tidings::internal::unix_ms() + 1), "{times:?}");

    let subscribe = json!({ "serviceName": "web", "subscribe": true });
    let mut last = time_of(&consumer.call("SubscribeServiceRequest", subscribe).await);
    for port in 1..20 {
        provider.register("web", json!([{ "ip": "h", "port": port }])).await;
        let time = time_of(&serde_json::from_slice(next(&mut consumer.pushes).await.json()).unwrap());
        assert!(time > std::mem::replace(&mut last, time));
    }
}
