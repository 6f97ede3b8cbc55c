//! Messages and queries that meet a partition, a rate limit or a deadline.

use tidings::Registry;
use tidings::messaging::limits::{ANSWER_BYTES_MAX, SUBSCRIBER_QUEUE_MAX};
use tidings::messaging::{AnswerError, MessagingError, MissedReason};
use tidings_test_support::polling::eventually;

use super::{cluster_of, idle, secs};
use crate::messaging::next_text;

/// Waits whenever the member is at its rate limit.
async fn publish_patiently(member: &Registry, topic: &str, data: &str) {
    let is_taken = async || match member.publish(topic, data).await {
        Err(MessagingError::TooFast { .. }) => false,
        other => other.map(|()| true).expect("no other limit is reached"),
    };
    eventually("the member takes the message", is_taken).await;
}

#[test]
fn messages_cross_a_partition_in_order_and_outlast_their_sender() {
    let mut simulation = cluster_of(&["a", "b", "c"], idle);
    let (a, mut at_c) = (simulation.member("a"), simulation.member("c").subscribe("t").unwrap());
    simulation.partition(["c"]);
    simulation.run_on("a", async move {
        for n in 0..500 {
            publish_patiently(&a, ["t", "other"][n % 2], &n.to_string()).await;
        }
        a.leave().await.unwrap();
    });
    simulation.heal();
    simulation.run_on("c", async move {
        let mut numbers = Vec::new();
        while numbers.len() < 250 {
            numbers.extend(next_text(&mut at_c).await.map(|text| text.parse::<usize>().unwrap()));
        }
        assert_eq!(numbers, Vec::from_iter((0..500).step_by(2)));
    });
}

#[test]
fn a_slow_subscriber_gets_a_notice_and_holds_up_no_other() {
    let names = ["a", "b", "c", "d"];
    let mut simulation = cluster_of(&names, idle);
    let members = names.map(|name| simulation.member(name));
    simulation.run_on("a", async move {
        let (mut slow, mut quick) = (members[0].subscribe("t").unwrap(), members[0].subscribe("t").unwrap());
        for n in 0..SUBSCRIBER_QUEUE_MAX + 10 {
            publish_patiently(&members[n % members.len()], "t", "").await;
            next_text(&mut quick).await.unwrap();
        }
        let queued: Vec<_> = std::iter::from_fn(|| slow.try_next()).collect();
        assert_eq!(queued.iter().position(Result::is_err), Some(SUBSCRIBER_QUEUE_MAX - 1));
        assert_eq!(queued.last().unwrap().as_ref().unwrap_err().reason, MissedReason::SlowReader);
        publish_patiently(&members[0], "t", "again").await;
        assert_eq!(next_text(&mut slow).await.unwrap(), "again");
    });
}

#[test]
fn a_query_has_one_result_of_each_member() {
    let names = ["fails", "hangs", "large", "none", "oversized"];
    let mut simulation = cluster_of(&names, idle);
    let [fails, hangs, large, none, oversized] = names.map(|name| simulation.member(name));
    simulation.run_on("none", async move {
        fails.answer("q", |_| async { Err::<&str, _>("no disk".into()) }).unwrap().keep();
        hangs.answer("q", |_| std::future::pending::<Result<&str, _>>()).unwrap().keep();
        large.answer("q", |query| async move { Ok(query.data.repeat(ANSWER_BYTES_MAX / 2)) }).unwrap().keep();
        oversized.answer("q", |_| async { Ok(vec![0; ANSWER_BYTES_MAX + 1]) }).unwrap().keep();

        let answers = none.query("q", "ab").with_timeout(secs(4)).await.unwrap().all().await;
        let too_large = MessagingError::AnswerTooLarge(ANSWER_BYTES_MAX + 1).to_string();
        let wanted = [
            Err(AnswerError::Failed("no disk".into())),
            Err(AnswerError::TimedOut),
            Ok("ab".repeat(ANSWER_BYTES_MAX / 2).into()),
            Err(AnswerError::NoHandler),
            Err(AnswerError::Failed(too_large.into())),
        ];
        assert_eq!(answers.into_iter().map(|answer| answer.result).collect::<Vec<_>>(), wanted);
    });
}
