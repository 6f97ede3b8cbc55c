//! Registers through each interface at one agent, and finds the instances through each at another.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tidings_agent::services::LocalServices;
use tidings_agent_runtime::formats::prefixes::PrefixTable;

use super::interfaces::{Interface, Interfaces};
use crate::other_registries::registries::nacos::NacosClient;
use crate::other_registries::registries::zookeeper_client::{EPHEMERAL, ZkClient};
use crate::other_registries::{agent, open};
use crate::support::members::{member, soon, web};
use crate::support::request::request;

const HOST: &str = "127.0.0.1";

#[tokio::test(flavor = "multi_thread")]
async fn what_is_registered_through_any_interface_is_found_through_every_other() {
    let a = agent("a", &[]).await;
    let services = LocalServices::start(member("b", &[&a.registry]).await, None).await.unwrap();
    let prefixes = PrefixTable::new(vec!["format=address".parse().unwrap()]).unwrap();
    let b = open(services, |config| config.apis.prefixes = prefixes).await;
    let send = |method, path: &str, body: Value| {
        let (status, text) = request(&a.http.addr().to_string(), method, path, "", &body).unwrap();
        assert!(status < 300, "{path}: {status} {text}");
    };

    let _library = soon(a.registry.register(web(1))).await.unwrap();
    send("POST", "/v2/registrations", json!({ "service": "web", "address": { "host": HOST, "port": 2 } }));
    send("PUT", "/v1/agent/service/register", json!({ "Name": "web", "Address": HOST, "Port": 3 }));
    send("POST", "/eureka/apps/WEB", json!({ "instance": { "hostName": HOST, "port": 4 } }));
    a.put("web/5", "127.0.0.1:5", 0).await.unwrap();
    let (mut zookeeper, nacos) = (ZkClient::open(&a).await, NacosClient::open(&a).await);
    zookeeper.create("/services/web/6", &json!({ "address": HOST, "port": 6 }).to_string(), EPHEMERAL).await.unwrap();
    nacos.register("web", json!([{ "ip": HOST, "port": 7, "weight": 0.2 }])).await;
    let lease = "metadata=preserved.heart.beat.timeout%3D600000";
    assert_eq!(a.nacos("POST", &format!("ns/instance?serviceName=web&ip={HOST}&port=8&{lease}")).await.0, 200);
    // These two say that they are out.
    let disabled = json!({ "address": HOST, "port": 9, "enabled": false });
    zookeeper.create("/services/web/9", &disabled.to_string(), EPHEMERAL).await.unwrap();
    a.nacos("POST", &format!("ns/instance?serviceName=web&ip={HOST}&port=10&healthy=false&{lease}")).await;

    b.until_web(|web| web.all().len() == 10).await;
    let interfaces = Interfaces::of(b);
    for interface in Interface::ALL {
        assert_eq!(interfaces.ports(interface, "web").await, BTreeSet::from_iter(1..=8), "{interface:?}");
    }
}
