//! Values, messages and queries among real members.

use std::time::Duration;

use tidings::messaging::limits::{ANSWER_BYTES_MAX, SUBSCRIBER_QUEUE_MAX};
use tidings::messaging::{AnswerError, MessagingError, Missed, MissedReason, Subscriber};
use tidings::test_cluster::TestCluster;
use tidings::{Instance, Registry};
use tidings_test_support::PATIENCE;
use tidings_test_support::polling::eventually;
use tokio::time::timeout;

pub(crate) async fn next_text(subscriber: &mut Subscriber) -> Result<String, Missed> {
    let next = timeout(PATIENCE, subscriber.next()).await.expect("in time").expect("the member runs");
    next.map(|message| String::from_utf8_lossy(&message.data).into_owned())
}

/// Waits whenever the member is at its rate limit.
async fn publish_patiently(member: &Registry, topic: &str, data: &str) {
    let is_taken = async || match member.publish(topic, data).await {
        Err(MessagingError::TooFast { .. }) => false,
        other => other.map(|()| true).expect("no other limit is reached"),
    };
    eventually("the member takes the message", is_taken).await;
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
async fn messages_cross_a_partition_in_order_and_outlast_their_sender() {
    let mut cluster = TestCluster::start(["a", "b", "c"]).await.unwrap();
    let mut at_c = cluster.member("c").subscribe("t").unwrap();
    cluster.partition(["c"]);
    for n in 0..500 {
        publish_patiently(cluster.member("a"), ["t", "other"][n % 2], &n.to_string()).await;
    }
    cluster.member("a").leave().await.unwrap();
    cluster.heal();
    let mut numbers = Vec::new();
    while numbers.len() < 250 {
        numbers.extend(next_text(&mut at_c).await.map(|text| text.parse::<usize>().unwrap()));
    }
    assert_eq!(numbers, Vec::from_iter((0..500).step_by(2)));
}

#[tokio::test]
async fn a_slow_subscriber_gets_a_notice_and_holds_up_no_other() {
    let names = ["a", "b", "c", "d"];
    let cluster = TestCluster::start(names).await.unwrap();
    let (mut slow, mut quick) =
        (cluster.member("a").subscribe("t").unwrap(), cluster.member("a").subscribe("t").unwrap());
    for n in 0..SUBSCRIBER_QUEUE_MAX + 10 {
        publish_patiently(cluster.member(names[n % names.len()]), "t", "").await;
        next_text(&mut quick).await.unwrap();
    }
    let queued: Vec<_> = std::iter::from_fn(|| slow.try_next()).collect();
    assert_eq!(queued.iter().position(Result::is_err), Some(SUBSCRIBER_QUEUE_MAX - 1));
    assert_eq!(queued.last().unwrap().as_ref().unwrap_err().reason, MissedReason::SlowReader);
    publish_patiently(cluster.member("a"), "t", "again").await;
    assert_eq!(next_text(&mut slow).await.unwrap(), "again");
}

#[tokio::test]
async fn a_query_has_one_result_of_each_member() {
    let cluster = TestCluster::start(["fails", "hangs", "large", "none", "too-large"]).await.unwrap();
    let member = |name| cluster.member(name);
    member("fails").answer("q", |_| async { Err::<&str, _>("no disk".into()) }).unwrap().keep();
    member("hangs").answer("q", |_| std::future::pending::<Result<&str, _>>()).unwrap().keep();
    member("large").answer("q", |query| async move { Ok(query.data.repeat(ANSWER_BYTES_MAX / 2)) }).unwrap().keep();
    member("too-large").answer("q", |_| async { Ok(vec![0; ANSWER_BYTES_MAX + 1]) }).unwrap().keep();

    let answers = member("none").query("q", "ab").with_timeout(Duration::from_secs(4)).await.unwrap().all().await;
    let too_large = MessagingError::AnswerTooLarge(ANSWER_BYTES_MAX + 1).to_string();
    let wanted = [
        Err(AnswerError::Failed("no disk".into())),
        Err(AnswerError::TimedOut),
        Ok("ab".repeat(ANSWER_BYTES_MAX / 2).into()),
        Err(AnswerError::NoHandler),
        Err(AnswerError::Failed(too_large.into())),
    ];
    assert_eq!(answers.into_iter().map(|answer| answer.result).collect::<Vec<_>>(), wanted);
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
