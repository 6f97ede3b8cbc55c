//! Values, messages and queries among real members.

use std::time::Duration;

use tidings::Instance;
use tidings::messaging::{AnswerError, MessagingError, Missed, Subscriber};
use tidings::test_cluster::TestCluster;
use tidings_test_support::PATIENCE;
use tidings_test_support::polling::eventually;
use tokio::time::timeout;

pub(crate) async fn next_text(subscriber: &mut Subscriber) -> Result<String, Missed> {
    let next = timeout(PATIENCE, subscriber.next()).await.expect("in time").expect("the member runs");
    next.map(|message| String::from_utf8_lossy(&message.data).into_owned())
}

#[tokio::test]
async fn a_value_wakes_its_watch_and_no_watch_of_a_service() {
    let cluster = TestCluster::start(["a", "b"]).await.unwrap();
    let (a, b) = (cluster.member("a"), cluster.member("b"));
    a.register(Instance::on_port("web", 80).unwrap()).await.unwrap().keep();
    cluster.settle().await.unwrap();
    let (mut service, mut shards, mut other) = (b.watch("web"), b.watch_values("shards/"), b.watch_values("other"));
    assert!(shards.next().await.unwrap().is_empty() && other.next().await.unwrap().is_empty());

    a.set_value_json("shards/users", &[1, 2]).await.unwrap();
    let values = timeout(PATIENCE, shards.next()).await.unwrap().unwrap();
    assert_eq!((&*values[0].member.name, values[0].json::<Vec<u8>>().unwrap()), ("a", vec![1, 2]));
    assert_eq!((b.values().get("shards/users").count(), b.values().get("shards/").count()), (1, 0));
    assert!(timeout(Duration::ZERO, service.changed()).await.is_err());
    assert!(timeout(Duration::ZERO, other.next()).await.is_err());

    a.remove_value("shards/users").await.unwrap();
    assert!(timeout(PATIENCE, shards.next()).await.unwrap().unwrap().is_empty());
    b.leave().await.unwrap();
    assert!(shards.next().await.is_none());
}

#[tokio::test]
async fn a_watch_of_values_gives_only_what_has_changed() {
    let cluster = TestCluster::start(["a", "b"]).await.unwrap();
    let (a, b) = (cluster.member("a"), cluster.member("b"));
    for shard in 0..100 {
        a.set_value(&format!("shard/{shard}"), "0").await.unwrap();
    }
    b.set_value("shard/7", "0").await.unwrap();
    cluster.settle().await.unwrap();
    let mut watch = b.watch_values("shard/");
    let mut next = async || {
        let changes = timeout(PATIENCE, watch.next_changes()).await.unwrap().unwrap();
        [changes.set, changes.removed].map(|values| -> Vec<_> {
            values.iter().map(|value| format!("{} {}", value.member.name, value.key)).collect()
        })
    };
    assert_eq!(next().await.map(|values| values.len()), [101, 0]);

    a.set_value("other", "1").await.unwrap();
    a.set_value("shard/7", "1").await.unwrap();
    assert_eq!(next().await, [vec!["a shard/7"], vec![]]);
    b.remove_value("shard/7").await.unwrap();
    assert_eq!(next().await, [vec![], vec!["b shard/7"]]);
}

#[tokio::test]
async fn a_query_goes_to_the_members_that_meet_all_conditions() {
    let cluster = TestCluster::start(["a", "b", "c"]).await.unwrap();
    for name in ["a", "b"] {
        cluster.member(name).register(Instance::on_port("web", 80).unwrap()).await.unwrap().keep();
    }
    for name in ["b", "c"] {
        cluster.member(name).set_tag("role", "primary").await.unwrap();
    }
    cluster.settle().await.unwrap();
    let a = cluster.member("a");
    let primaries = || a.members().iter().filter(|member| member.tags.get("role").is_some()).count();
    eventually("a knows the tags, for which `settle` does not wait", async || primaries() == 2).await;
    let doubling = cluster.member("b").answer_json("double", |n: u32| async move { Ok(2 * n) }).unwrap();
    assert!(matches!(cluster.member("b").handle_queries("double"), Err(MessagingError::TopicHasHandler(_))));

    let answers = a.query_json("double", &21).to_service("web").with_tag("role", "primary").await.unwrap().all().await;
    assert_eq!((answers.len(), &*answers[0].member.name, answers[0].json::<u32>()), (1, "b", Ok(42)));
    let wrong = a.query("double", "x").to_member("b").await.unwrap().all().await;
    assert!(wrong[0].result.as_ref().unwrap_err().to_string().contains("not the expected JSON"));
    for query in [a.query("q", "").to_member("d"), a.query("q", "").to_service("web").to_member("c")] {
        assert!(matches!(query.await, Err(MessagingError::NoMember(_))));
    }
    assert_eq!(
        a.query("q", "").with_timeout(Duration::ZERO).await.err(),
        Some(MessagingError::Timeout(Duration::ZERO))
    );

    drop(doubling);
    let mut handler = cluster.member("b").handle_queries("double").unwrap();
    let answers = a.query("double", "").to_member("b").with_timeout(PATIENCE).await.unwrap();
    assert_eq!(&*handler.next().await.unwrap().asker.name, "a");
    assert!(matches!(answers.all().await[0].result, Err(AnswerError::Failed(_))), "the query was dropped");
}
