//! The API of ZooKeeper.

use serde_json::{Value, json};
use tidings::Instance;
use tidings_agent::http::auth::Tokens;
use tidings_agent::services::Maintenance;
use tidings_agent_runtime::formats::prefixes::PrefixTable;
use tokio::io::AsyncWriteExt as _;

use super::zookeeper_client::{EPHEMERAL, ZkClient, ZkSession, field, int};
use crate::other_registries::{agent, agent_in, agent_with, three_agents};
use crate::support::members::{builder, soon, web};
use crate::support::polling::eventually;

const NODE: &str = "/services/web/1";
const SEQUENTIAL: i32 = 3;
const UNIMPLEMENTED: i32 = -6;
const NO_NODE: i32 = -101;
const NO_AUTH: i32 = -102;

#[tokio::test]
async fn watchers_get_their_events_before_the_reply_that_shows_the_change() {
    let a = agent("a", &[]).await;
    let (mut writer, mut once, mut recursive) =
        (ZkClient::open(&a).await, ZkClient::open(&a).await, ZkClient::open(&a).await);
    assert_eq!(once.children("/services/web").await, Ok(vec![]));
    recursive.call(106, &[field("/services"), int(1)]).await.unwrap();
    writer.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    assert_eq!(once.data(NODE).await.unwrap(), "h:1");
    for data in ["h:2", "h:3"] {
        writer.call(5, &[field(NODE), field(data), int(-1)]).await.unwrap();
    }
    writer.call(-11, &[]).await.unwrap();
    assert_eq!(once.data(NODE).await, Err(NO_NODE));
    assert_eq!(once.events, [(4, "/services/web".into()), (3, NODE.into())]);
    recursive.call(11, &[]).await.unwrap();
    let of_node = [1, 3, 3, 2].map(|kind| (kind, NODE.to_owned()));
    assert_eq!(recursive.events, [&[(1, "/services/web".to_owned())][..], &of_node].concat());
}

#[tokio::test]
async fn a_session_resumes_at_another_agent_only_with_its_password_and_its_nodes() {
    let [a, b, c] = three_agents().await;
    let (mut provider, mut consumer) = (ZkClient::open(&a).await, ZkClient::open(&a).await);
    consumer.children("/services/web").await.unwrap();
    provider.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    b.until_web_at(&["a"]).await;
    assert!(ZkClient::resume(&b, &ZkSession { password: vec![0; 16], ..provider.session.clone() }).await.is_none());
    let mut moved = ZkClient::resume(&b, &provider.session).await.unwrap();
    c.until_web_at(&["b"]).await;
    moved.call(-11, &[]).await.unwrap();
    c.until_web_at(&[]).await;
    assert!(ZkClient::resume(&c, &provider.session).await.is_none(), "its node is lost");

    let mut consumer = ZkClient::resume(&c, &consumer.session).await.expect("it had no node to lose");
    consumer.call(101, &[vec![0; 8], int(1), field(NODE), int(0), int(1), field("/services/web")]).await.unwrap();
    assert_eq!(consumer.events, [(2, NODE.into()), (4, "/services/web".into())]);
}

#[tokio::test]
async fn nodes_come_back_with_their_maintenance_after_their_agent_has_left() {
    let [a, b, _c] = three_agents().await;
    let mut provider = ZkClient::open(&a).await;
    for path in [NODE, "/services/web/2"] {
        provider.create(path, "h:1", EPHEMERAL).await.unwrap();
    }
    a.services.set_maintenance(&NODE.into(), Some(Maintenance::new("disk"))).await.unwrap();
    let mut consumer = ZkClient::open(&b).await;
    b.until_web(|web| web.all().len() == 2 && web.healthy().len() == 1).await;
    // This makes the sessions of b read the view.
    consumer.call(-11, &[]).await.unwrap();
    soon(a.registry.leave()).await.unwrap();
    b.until_web_at(&[]).await;
    let mut provider = ZkClient::resume(&b, &provider.session).await.unwrap();
    assert_eq!(
        (provider.children("/services/web").await.unwrap(), b.services.instances().len()),
        (vec!["2".into()], 2)
    );
}

#[tokio::test]
async fn a_node_ends_with_its_connection_and_returns_with_its_session_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let a = agent_in(dir.path(), "a", &[]).await;
    let mut provider = ZkClient::open(&a).await;
    provider.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    let session = provider.session.clone();
    drop(provider);
    a.until_web(|web| web.healthy().is_empty()).await;
    assert_eq!(ZkClient::open(&a).await.data(NODE).await, Err(NO_NODE));
    a.shut_down().await;
    let a = agent_in(dir.path(), "a", &[]).await;
    assert_eq!(ZkClient::resume(&a, &session).await.unwrap().data(NODE).await.unwrap(), "h:1");
}

/// Curator's `PersistentNode` creates its node until it exists, and watches it again only after a change or a deletion.
#[tokio::test]
async fn only_its_own_session_finds_and_watches_a_node_that_gets_no_calls() {
    let a = agent("a", &[]).await;
    let mut owner = ZkClient::open(&a).await;
    let mut other = ZkClient::open(&a).await;
    for path in [NODE, "/services/web/2"] {
        owner.create(path, "h:1", EPHEMERAL).await.unwrap();
    }
    let id = NODE.into();
    let exists = async |client: &mut ZkClient| client.call(3, &[field(NODE), vec![1]]).await.is_ok();
    a.services.set_maintenance(&id, Some(Maintenance::new("disk"))).await.unwrap();
    assert_eq!([exists(&mut owner).await, exists(&mut other).await], [true, false]);
    assert_eq!(owner.data(NODE).await.unwrap(), "h:1");

    a.services.set_maintenance(&id, None).await.unwrap();
    assert_eq!([exists(&mut owner).await, exists(&mut other).await], [true, true]);
    a.services.set_weight(&id, 0).await.unwrap();
    assert_eq!([exists(&mut owner).await, exists(&mut other).await], [true, false]);
    assert_eq!(ZkClient::open(&a).await.children("/services/web").await.unwrap(), ["2"]);
    a.services.deregister(&id).await.unwrap();
    assert_eq!([exists(&mut owner).await, exists(&mut other).await], [false, false]);
    assert_eq!(owner.events, [3, 2, 2].map(|kind| (kind, NODE.to_owned())));
    assert_eq!(other.events, [1, 2].map(|kind| (kind, NODE.to_owned())));
}

#[tokio::test]
async fn what_needs_consensus_or_storage_is_refused() {
    let a = agent("a", &[]).await;
    let mut client = ZkClient::open(&a).await;
    for (path, data, mode) in [
        ("/services/l/_c_1-lock-", "h:1", SEQUENTIAL),
        ("/services/l/_c_1-latch-", "h:1", SEQUENTIAL),
        ("/services/l/1__lock__", "h:1", SEQUENTIAL),
        ("/services/l/n_", "h:1", SEQUENTIAL),
        ("/services/q/entry-", "h:1", 2),
        ("/services/web/1", "h:1", 0),
        ("/services/web/1", "no address", EPHEMERAL),
        ("/services/leader", "h:1", EPHEMERAL),
        ("/services/settings", "a=1", 0),
        ("/locks", "", 0),
    ] {
        assert_eq!(client.create(path, data, mode).await, Err(UNIMPLEMENTED), "{path} {data}");
    }
    assert_eq!(client.call(14, &[]).await, Err(UNIMPLEMENTED));
    assert!(client.create("/services/web/clock-", "h:1", SEQUENTIAL).await.is_ok());
    client.stream.write_all(b"ruok").await.unwrap();
    assert_eq!(client.frame().await, None);
    assert!(a.get("/metrics").await.contains("tidings_zookeeper_refused_total 12\n"));
}

#[tokio::test]
async fn the_password_of_digest_is_a_token() {
    let tokens = Tokens::parse("a-token-that-reads read\na-token-that-writes write").unwrap();
    let a = agent_with(|config| config.tokens = Some(tokens)).await;
    let mut client = ZkClient::open(&a).await;
    let auth = |token: &str| [int(0), field("digest"), field(format!("any:{token}"))];
    assert_eq!(client.children("/services").await, Err(NO_AUTH));
    client.call(100, &auth("a-token-that-reads")).await.unwrap();
    assert_eq!(client.children("/services").await, Ok(vec![]));
    assert_eq!(client.create(NODE, "h:1", EPHEMERAL).await, Err(NO_AUTH));
    client.call(100, &auth("a-token-that-writes")).await.unwrap();
    client.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    assert_eq!((client.call(100, &auth("wrong")).await, client.frame().await), (Err(-115), None));
}

#[tokio::test]
async fn a_root_has_the_instances_of_its_namespace_with_their_weight() {
    let rule = "/prod/ namespace=prod format=spring".parse().unwrap();
    let a = agent_with(|config| config.apis.prefixes = PrefixTable::new(vec![rule]).unwrap()).await;
    let _other = soon(a.registry.register(web(80).with_namespace("prod").with_weight(7))).await.unwrap();
    let mut client = ZkClient::open(&a).await;
    let generated = "/prod/web/127.0.0.1:80";
    let data: Value = serde_json::from_str(&client.data(generated).await.unwrap()).unwrap();
    assert_eq!((&data["port"], &data["payload"]["metadata"]), (&json!(80), &json!({ "weight": "7" })));
    assert_eq!(client.call(2, &[field(generated), int(-1)]).await, Err(UNIMPLEMENTED));
    assert_eq!(client.children("/services/web").await, Ok(vec![]));

    let own = json!({ "address": "h", "port": 81, "payload": { "metadata": { "weight": "9" } } });
    client.create("/prod/web/own", &own.to_string(), EPHEMERAL).await.unwrap();
    let hosts = a.nacos_hosts("serviceName=web&namespaceId=prod").await;
    assert_eq!(hosts.iter().map(|host| host["weight"].as_f64().unwrap()).collect::<Vec<_>>(), [7.0, 9.0]);
}

#[tokio::test]
async fn the_mapping_is_the_union_of_all_writes_and_outlives_the_agent_that_got_one() {
    const MAPPING: &str = "/dubbo/mapping/a.Cart";
    let [a, b, c] = three_agents().await;
    let (mut at_a, mut at_b) = (ZkClient::open(&a).await, ZkClient::open(&b).await);
    at_a.create(MAPPING, "web", 0).await.unwrap();
    at_b.call(5, &[field(MAPPING), field("cart"), int(7)]).await.unwrap();
    let _application = soon(c.registry.register(web(80))).await.unwrap();
    eventually("c publishes it too", async || !c.services.instances().is_empty()).await;
    soon(a.registry.leave()).await.unwrap();
    let d = agent("d", &[&c.registry]).await;
    let mut late = ZkClient::open(&d).await;
    eventually("a new agent has both", async || late.data(MAPPING).await.is_ok_and(|data| data == "cart,web")).await;
}

#[tokio::test]
async fn a_node_that_was_deleted_after_its_return_stays_away_at_the_next_agent() {
    let [a, b, c] = three_agents().await;
    let mut provider = ZkClient::open(&a).await;
    for path in [NODE, "/services/web/2"] {
        provider.create(path, "h:1", EPHEMERAL).await.unwrap();
    }
    for agent in [&b, &c] {
        agent.until_web_at(&["a", "a"]).await;
        ZkClient::open(agent).await.call(-11, &[]).await.unwrap();
    }
    soon(a.registry.leave()).await.unwrap();
    b.until_web_at(&[]).await;
    let mut provider = ZkClient::resume(&b, &provider.session).await.unwrap();
    c.until_web_at(&["b", "b"]).await;
    ZkClient::open(&c).await.call(-11, &[]).await.unwrap();
    provider.call(2, &[field(NODE), int(-1)]).await.unwrap();
    c.until_web_at(&["b"]).await;
    let mut provider = ZkClient::resume(&c, &provider.session).await.unwrap();
    assert_eq!(provider.children("/services/web").await.unwrap(), ["2"]);
}

#[tokio::test]
async fn a_moved_node_is_deleted_although_its_earlier_agent_fails() {
    let [a, b, _c] = three_agents().await;
    let mut provider = ZkClient::open(&a).await;
    provider.create(NODE, "h:1", EPHEMERAL).await.unwrap();
    // This member never withdraws its copy by itself, and refuses to when it is asked.
    let stubborn = soon(builder("x", &[&b.registry]).remote_changes(false).start()).await.unwrap();
    let mut copy = Instance::clone(&a.services.instances()[0].instance);
    copy.registered_at += 1;
    soon(stubborn.register(copy)).await.unwrap().keep();
    b.until_web_at(&["x"]).await;
    let mut moved = ZkClient::resume(&b, &provider.session).await.unwrap();
    moved.call(2, &[field(NODE), int(-1)]).await.unwrap();
    assert_eq!(moved.create(NODE, "h:1", EPHEMERAL).await.unwrap(), NODE);
}

#[tokio::test]
async fn only_one_of_two_sessions_creates_a_path() {
    let a = agent("a", &[]).await;
    let (mut one, mut two) = (ZkClient::open(&a).await, ZkClient::open(&a).await);
    for path in (0..20).map(|number| format!("/services/web/{number}")) {
        let (first, second) = tokio::join!(one.create(&path, "h:1", EPHEMERAL), two.create(&path, "h:2", EPHEMERAL));
        assert_eq!([first.err(), second.err()].into_iter().flatten().collect::<Vec<_>>(), [-110]);
    }
}
