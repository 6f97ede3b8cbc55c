//! The table of prefixes, as clients of etcd see it.

use tidings::Instance;
use tidings_agent_runtime::formats::prefixes::{PREFIXES_MAX, PrefixRule, PrefixTable};

use crate::other_registries::*;
use crate::support::members::web;

fn table(rules: &[&str]) -> Result<PrefixTable, String> {
    PrefixTable::new(rules.iter().map(|rule| rule.parse()).collect::<Result<_, _>>()?)
}

async fn agent_with_table(rules: &[&str]) -> Agent {
    agent_with(|config| config.apis.prefixes = table(rules).unwrap()).await
}

async fn keep(member: &Registry, instance: Instance) {
    soon(member.register(instance)).await.unwrap().keep();
}

#[tokio::test]
async fn the_longest_prefix_of_a_key_names_its_namespace() {
    let a = agent_with_table(&["/test/ namespace=test", "/test/shared/", "/prod/ namespace=prod"]).await;
    let id = a.grant(60).await;
    let all = [("/prod/web/1", Some("prod")), ("/test/shared/web/1", None), ("/test/web/1", Some("test"))];
    for (key, namespace) in all {
        a.put(key, "h:1", id).await.unwrap();
        assert_eq!(a.services.instance(&key.into()).unwrap().instance.namespace.as_deref(), namespace);
    }
    assert_eq!(a.registry.lookup("web").unwrap().healthy().len(), 1);
    let b = agent("b", &[&a.registry]).await;
    eventually("b has all keys", async || b.keys().await == all.map(|(key, _)| format!("{key}=h:1"))).await;
    assert_eq!(b.delete("/test/web/1").await.unwrap().deleted, 1);
    b.revoke(id).await.unwrap();
    eventually("a has heard of the revocation", async || a.keys().await.is_empty()).await;
}

#[tokio::test]
async fn weight_0_has_no_key_while_another_instance_has_a_weight() {
    let a = agent_with_table(&["format=address"]).await;
    let has_only = async |port: u16| a.keys().await == [format!("web/127.0.0.1:{port}=127.0.0.1:{port}")];
    keep(&a.registry, web(80).with_weight(0)).await;
    eventually("the only instance has a key", async || has_only(80).await).await;
    let weighted = soon(a.registry.register(web(81))).await.unwrap();
    eventually("only the instance with a weight has a key", async || has_only(81).await).await;
    soon(weighted.update(|instance| instance.status = InstanceStatus::Critical)).await.unwrap();
    eventually("the first key is back", async || has_only(80).await).await;
}

#[tokio::test]
async fn a_watcher_follows_an_instance_of_the_library() {
    let a = agent_with_table(&["format=address"]).await;
    let library = member("library", &[&a.registry]).await;
    let mut watch = a.watch(0).await;
    let registration = soon(library.register(web(80))).await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/127.0.0.1:80=127.0.0.1:80"]);
    assert_refused(a.delete("web/127.0.0.1:80").await, "tidings deregister");
    let all = DeleteRangeRequest { key: vec![0], range_end: vec![0], ..Default::default() };
    assert_eq!(a.etcd::<DeleteRangeResponse>("KV/DeleteRange", all).await.unwrap().deleted, 0);
    a.put("web/127.0.0.1:80", "h:1", 0).await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/127.0.0.1:80=h:1"]);
    a.delete("web/127.0.0.1:80").await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/127.0.0.1:80=127.0.0.1:80"]);
    soon(registration.update(|instance| instance.status = InstanceStatus::Critical)).await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/127.0.0.1:80="]);
}

#[tokio::test]
async fn an_instance_has_keys_only_in_its_own_environment() {
    let a = agent_with_table(&["/ format=address", "/prod/ namespace=prod format=address", "/x/ namespace=x"]).await;
    let named_prod = Instance::new("prod", web(5).address).unwrap();
    let hidden = [web(0), web(3).with_namespace("x"), web(4).with_group("vip"), named_prod];
    for instance in [web(1), web(2).with_namespace("prod")].into_iter().chain(hidden) {
        keep(&a.registry, instance).await;
    }
    a.put("/other/web/6", "h:6", 0).await.unwrap();
    let shown = ["/other/web/6=h:6", "/prod/web/127.0.0.1:2=127.0.0.1:2", "/web/127.0.0.1:1=127.0.0.1:1"];
    assert_eq!(a.keys().await, shown);
}

#[tokio::test]
async fn each_format_has_the_fields_that_its_framework_reads() {
    let a = agent_with_table(&["a/ format=endpoints", "b/ format=kratos", "c/ format=Go-Micro"]).await;
    let instance = web(80).with_version("v1").with_weight(5).with_protocol("http").with_port("grpc", 90);
    keep(&a.registry, instance.with_meta("tidings-eureka", "{}")).await;
    let values: Vec<Value> = a.keys().await.iter().map(|kv| kv.split_once('=').unwrap().1.parse().unwrap()).collect();
    let address = "127.0.0.1:80";
    let node = json!({ "id": address, "address": address, "metadata": { "weight": "5", "protocol": "http" } });
    let urls = ["grpc://127.0.0.1:90", "http://127.0.0.1:80"];
    let expected = [
        json!({ "Op": 0, "Addr": address, "Metadata": null }),
        json!({ "id": address, "name": "web", "version": "v1", "metadata": { "weight": "5" }, "endpoints": urls }),
        json!({ "name": "web", "version": "v1", "metadata": {}, "endpoints": [], "nodes": [node] }),
    ];
    assert_eq!(values, expected);
}

#[test]
fn a_wrong_table_is_refused_with_its_reason() {
    let long = "a/".repeat(65);
    for (rules, why) in [
        (&["/prod"][..], "ends in /"),
        (&[" "], "empty"),
        (&["/a/ /b/"], "/b/"),
        (&["/a/ format=xml"], "kratos"),
        (&["/a/ namespace=*"], "no namespace"),
        (&["/a/ namespace="], "namespace"),
        (&["/a/ namespace=a namespace=b"], "repeats"),
        (&["/a/ namespace=a", "/b/", "/a/"], "twice"),
        (&[long.as_str()], "limit is 128"),
        (&["/a/"; PREFIXES_MAX + 1], "limit is 64"),
    ] {
        let error = table(rules).unwrap_err();
        assert!(error.contains(why), "{rules:?}: {error}");
    }
}

proptest::proptest! {
    #[test]
    fn a_generated_key_is_in_the_namespace_of_its_instance(
        rules in proptest::collection::vec("((a|web)?/){0,2} (namespace=[ab] )?(format=address|.)?", 0..5),
    ) {
        let table = PrefixTable::new(rules.iter().filter_map(|rule| rule.parse::<PrefixRule>().ok()).collect());
        let table = table.unwrap_or_default();
        for instance in [web(1), web(1).with_namespace("a")] {
            for (key, _) in table.keys_of(&instance) {
                proptest::prop_assert_eq!(&table.namespace_of(&key), &instance.namespace);
            }
        }
    }
}
