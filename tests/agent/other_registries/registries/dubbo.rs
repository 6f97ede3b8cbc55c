//! What an application of Dubbo with default settings needs of both its registries.

use serde_json::json;

use super::nacos::NacosClient;
use super::zookeeper_client::{EPHEMERAL, ZkClient, field, int};
use crate::other_registries::agent;
use crate::support::members::soon;
use crate::support::polling::eventually;

const UNIMPLEMENTED: i32 = -6;

#[tokio::test]
async fn definitions_are_accepted_and_counted_but_the_metadata_of_an_application_is_refused() {
    let a = agent("a", &[]).await;
    let (mut zookeeper, nacos) = (ZkClient::open(&a).await, NacosClient::open(&a).await);
    let definition = "/dubbo/metadata/a.Cart/1.0/provider/shop";
    for folder in ["/dubbo/metadata/a.Cart", "/dubbo/metadata/a.Cart/1.0", "/dubbo/metadata/a.Cart/1.0/provider"] {
        zookeeper.create(folder, "10.0.0.7", 0).await.unwrap();
    }
    zookeeper.create(definition, "{}", 0).await.unwrap();
    zookeeper.call(5, &[field(definition), field("{}"), int(-1)]).await.unwrap();
    let publish = |id: &str| json!({ "group": "dubbo", "dataId": id, "content": "{}" });
    assert_eq!(nacos.call("ConfigPublishRequest", publish("a.Cart:::consumer:shop")).await["resultCode"], 200);
    let metrics = a.get("/metrics").await;
    for line in ["dubbo_definitions_dropped_total 3\n", "zookeeper_refused_total 0\n", "nacos_refused_total 0\n"] {
        assert!(metrics.contains(line), "{line}");
    }

    assert_eq!(zookeeper.create("/dubbo/metadata/shop/4f2a", "{}", 0).await, Err(UNIMPLEMENTED));
    assert_eq!(nacos.call("ConfigPublishRequest", publish("shop")).await["errorCode"], 403);
}

#[tokio::test]
async fn the_mapping_returns_with_its_provider_after_their_agent_has_lost_it() {
    const MAPPING: &str = "/dubbo/mapping/a.Cart";
    const NODE: &str = "/services/shop/h:1";
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let (mut provider, mut consumer) = (ZkClient::open(&b).await, ZkClient::open(&a).await);
    provider.create(MAPPING, "shop", 0).await.unwrap();
    provider.create(NODE, "", EPHEMERAL).await.unwrap();
    eventually("a has the mapping", async || consumer.data(MAPPING).await.is_ok()).await;
    assert!(a.services.instances().is_empty(), "one record is enough");
    soon(b.registry.leave()).await.unwrap();

    let restarted = agent("c", &[&a.registry]).await;
    let mut provider = ZkClient::open(&restarted).await;
    provider.create(NODE, "", EPHEMERAL).await.unwrap();
    eventually("the mapping is back", async || provider.data(MAPPING).await.is_ok_and(|data| data == "shop")).await;
}

#[tokio::test]
async fn only_other_subscribers_than_dubbo_get_the_last_host_and_it_keeps_its_metadata() {
    let a = agent("a", &[]).await;
    let mut last_hosts = Vec::new();
    for (service, key) in [("web", "kind"), ("shop", "dubbo.metadata.revision")] {
        let instance = format!("ns/instance?serviceName={service}&ip=h&port=1&metadata={key}%3Dv");
        let subscription = format!("serviceName={service}&udpPort=5000");
        a.nacos("POST", &instance).await;
        assert_eq!(a.nacos_hosts(&subscription).await.len(), 1);
        a.nacos("DELETE", &instance).await;
        let hosts = a.nacos_hosts(&subscription).await;
        last_hosts.extend(hosts.iter().map(|host| json!([host["enabled"], host["healthy"], host["metadata"]])));
    }
    assert_eq!(last_hosts, [json!([false, false, { "kind": "v" }])]);
}
