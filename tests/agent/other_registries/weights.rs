//! A weight that an operator sets reaches each client where that client reads weights.

use bytes::Buf as _;

use super::registries::nacos::NacosClient;
use super::registries::zookeeper_client::{EPHEMERAL, ZkClient, field, int};
use super::*;

impl Agent {
    fn put_ok(&self, path: &str, body: &Value) {
        let (status, text) = support::request::request(&self.http.addr().to_string(), "PUT", path, "", body).unwrap();
        assert_eq!(status, 200, "{text}");
    }

    /// Sets the weight of the only instance of a service.
    async fn set_weight(&self, service: &str, weight: u32) {
        let mut watch = self.registry.watch(service);
        until(&mut watch, |service| service.all().len() == 1).await;
        let id: String =
            form_urlencoded::byte_serialize(watch.current().all()[0].instance.id.as_str().as_bytes()).collect();
        self.put_ok(&format!("/v2/registrations/{id}/weight?member=*"), &json!({ "weight": weight }));
    }

    /// The metadata `weight` of `web`, for clients of Consul, Eureka and Nacos.
    async fn weights_in_metadata(&self) -> Value {
        let consul: Value = serde_json::from_str(&self.get("/v1/health/service/web").await).unwrap();
        let (eureka, nacos) = (self.in_eureka("apps", "metadata"), self.nacos_hosts("serviceName=web").await);
        json!([consul[0]["Service"]["Meta"]["weight"], eureka[0]["weight"], nacos[0]["metadata"]["weight"]])
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_metadata_has_the_weight_however_the_instance_was_registered() {
    for way in ["library", "consul", "eureka", "nacos", "etcd"] {
        let a = agent("a", &[]).await;
        let b = agent("b", &[&a.registry]).await;
        let (nacos, program) = (NacosClient::open(&a).await, member("p", &[&a.registry, &b.registry]).await);
        match way {
            "library" => soon(program.register(support::members::web(80))).await.unwrap().keep(),
            "consul" => a.put_ok("/v1/agent/service/register", &json!({ "Name": "web", "Port": 80 })),
            "eureka" => a.register_in_eureka("UP"),
            "nacos" => nacos.register("web", json!([{ "ip": "h", "port": 80 }])).await,
            _ => drop(a.put("web/1", "h:80", 0).await.unwrap()),
        }
        // A program with the library gets its weight back by its own value.
        let registered = if way == "library" { json!([null, null, null]) } else { json!(["1", "1", "1"]) };
        for (weight, shown) in [(7, json!(["7", "7", "7"])), (1, registered)] {
            b.set_weight("web", weight).await;
            eventually(&format!("{way}: {shown}"), async || b.weights_in_metadata().await == shown).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_value_of_kratos_has_the_weight_in_its_metadata() {
    let a = agent("a", &[]).await;
    let written = r#"{"name": "web", "metadata": {"weight": "30"}, "endpoints": ["grpc://h:1"]}"#;
    a.put("web/1", written, 0).await.unwrap();
    a.set_weight("web", 1).await;
    assert_eq!(a.keys().await, [r#"web/1={"endpoints":["grpc://h:1"],"metadata":{"weight":"1"},"name":"web"}"#]);
    a.delete("web/1").await.unwrap();
    a.put("web/1", written, 0).await.unwrap();
    assert_eq!(a.keys().await, [format!("web/1={written}")]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_node_of_curator_has_the_weight_under_another_version_and_its_client_can_still_write_it() {
    const NODE: &str = "/services/web/1";
    let a = agent("a", &[]).await;
    let mut client = ZkClient::open(&a).await;
    let written = r#"{"address":"h","port":1,"payload":{"metadata":{}}}"#;
    client.create(NODE, written, EPHEMERAL).await.unwrap();
    let mzxid_and_version = async |client: &mut ZkClient| {
        let stat = client.call(3, &[field(NODE), vec![1]]).await.unwrap();
        (stat.slice(8..).get_i64(), stat.slice(32..).get_i32())
    };
    let before = mzxid_and_version(&mut client).await;
    a.set_weight("web", 7).await;
    let after = mzxid_and_version(&mut client).await;
    assert!(after.0 > before.0 && after.1 != before.1, "{before:?} {after:?}");
    assert_eq!(client.events, [(3, NODE.to_owned())]);
    assert!(client.data(NODE).await.unwrap().contains(r#""metadata":{"weight":"7"}"#));

    client.call(5, &[field(NODE), field(written), int(after.1)]).await.unwrap();
    assert!(client.data(NODE).await.unwrap().contains(r#""metadata":{"weight":"7"}"#));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_url_of_a_dubbo_provider_has_the_weight_and_the_provider_still_deletes_its_own_path() {
    const PROVIDERS: &str = "/dubbo/a.Cart/providers";
    const URL: &str = "tri%3A%2F%2Fh%3A1%2Fa.Cart%3Fside%3Dprovider";
    let a = agent("a", &[]).await;
    let mut client = ZkClient::open(&a).await;
    client.create(&format!("{PROVIDERS}/{URL}"), "", EPHEMERAL).await.unwrap();
    // This is the registered weight, but Dubbo's own default is 100.
    a.set_weight("a.Cart", 1).await;
    assert_eq!(client.children(PROVIDERS).await.unwrap(), [format!("{URL}%26weight%3D1")]);
    assert_eq!(a.nacos_hosts("serviceName=providers:a.Cart::").await[0]["metadata"]["weight"], "1");
    client.call(2, &[field(format!("{PROVIDERS}/{URL}")), int(-1)]).await.unwrap();
    assert_eq!(client.children(PROVIDERS).await, Ok(vec![]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_update_over_nacos_with_the_metadata_that_it_has_read_leaves_no_weight_behind() {
    let a = agent("a", &[]).await;
    let instance = "ns/instance?serviceName=web&ip=h&port=1";
    a.nacos("POST", instance).await;
    a.nacos("PUT", &format!("{instance}&weight=0")).await;
    assert_eq!(a.nacos_hosts("serviceName=web").await[0]["metadata"], json!({ "weight": "0" }));
    a.nacos("PUT", &format!("{instance}&weight=1&metadata=weight%3D0")).await;
    assert_eq!(a.nacos_hosts("serviceName=web").await[0]["metadata"], json!({}));
}

/// After each reconnect, Curator deletes its node and creates it again.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_deleted_node_keeps_its_weight_only_if_the_same_session_creates_it_again() {
    const NODE: &str = "/services/web/1";
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let weight_at = |agent: &Agent| agent.services.instance(&NODE.into()).map(|local| local.weight);
    let delete = async |client: &mut ZkClient| client.call(2, &[field(NODE), int(-1)]).await.unwrap();
    let mut first = ZkClient::open(&a).await;
    first.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    a.set_weight("web", 7).await;
    delete(&mut first).await;
    assert_eq!(weight_at(&a), None);
    first.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    assert_eq!(weight_at(&a), Some(7));

    delete(&mut first).await;
    let mut second = ZkClient::open(&a).await;
    second.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    assert_eq!(weight_at(&a), Some(1));

    a.set_weight("web", 8).await;
    b.until_web(|web| web.all().iter().any(|one| one.instance.weight == 8)).await;
    delete(&mut second).await;
    b.until_web_at(&[]).await;
    let mut elsewhere = ZkClient::open(&b).await;
    elsewhere.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    eventually("the weight has ended, and the new node stays", async || weight_at(&b) == Some(1)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_deleted_node_loses_its_weight_although_its_agent_drains_at_once() {
    const NODE: &str = "/services/web/1";
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let mut first = ZkClient::open(&a).await;
    first.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    a.set_weight("web", 7).await;
    b.until_web(|web| web.all().iter().any(|one| one.instance.weight == 7)).await;
    first.call(2, &[field(NODE), int(-1)]).await.unwrap();
    assert!(a.registry.drain(Duration::from_secs(20)).await.unwrap().is_clean());

    b.until_web_at(&[]).await;
    let mut second = ZkClient::open(&b).await;
    second.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    let weight = || b.services.instance(&NODE.into()).map(|local| local.weight);
    eventually("the weight has ended", async || weight() == Some(1)).await;
}
