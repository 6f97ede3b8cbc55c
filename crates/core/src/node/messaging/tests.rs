//! Tests of values, messages and queries among a few nodes. The simulator's experiment `messaging` adds chance.

use std::time::Duration;

use crate::effect::{Event, Input};
use crate::messaging::limits::{
    ALL_VALUES_BYTES_MAX, MESSAGES_PER_SECOND, MessageRetention, VALUE_BYTES_MAX, VALUES_MAX,
};
use crate::messaging::{MessagingError, MessagingEvent, MessagingInput, MissedReason};
use crate::node::tests::{TestNodes, addr, config};
use crate::records::Instance;

const SECOND: Duration = Duration::from_secs(1);

fn give(nodes: &mut TestNodes, n: u16, input: MessagingInput) -> Result<(), MessagingError> {
    nodes.node(n).check_messaging(nodes.now(), &input)?;
    nodes.handle_input(addr(n), input.into()).expect("it has passed the check");
    Ok(())
}

fn publish(nodes: &mut TestNodes, n: u16, data: &str) {
    give(nodes, n, MessagingInput::Publish("t".into(), data.to_owned().into())).expect("within the limits");
}

fn set(nodes: &mut TestNodes, n: u16, key: &str, bytes: usize) -> Result<(), MessagingError> {
    give(nodes, n, MessagingInput::SetValue(key.into(), vec![7; bytes].into()))
}

/// The data of the messages that a node has got, and the reasons of its notices.
fn received(nodes: &TestNodes, n: u16) -> Vec<String> {
    let text = |event: &MessagingEvent| match event {
        MessagingEvent::Message(message) => Some(String::from_utf8_lossy(&message.data).into_owned()),
        MessagingEvent::Missed(missed, _) => Some(missed.reason.as_str().to_owned()),
        _ => None,
    };
    nodes.messaging_events_of(n).filter_map(text).collect()
}

fn datagrams_for_messaging(nodes: &TestNodes, count: u16) -> u64 {
    (1..=count).map(|n| nodes.node(n).counters().messaging_datagrams_sent).sum()
}

#[test]
fn a_cluster_without_messages_sends_nothing_for_them_and_a_leave_gives_no_notice() {
    let mut nodes = TestNodes::joined(4);
    set(&mut nodes, 2, "load", 8).expect("a small value");
    nodes.handle_input(addr(4), Input::Leave).expect("it leaves");
    nodes.run(10 * SECOND);
    assert_eq!((datagrams_for_messaging(&nodes, 4), received(&nodes, 1)), (0, vec![]));
}

#[test]
fn a_message_costs_one_datagram_for_each_member() {
    let mut nodes = TestNodes::joined(12);
    publish(&mut nodes, 5, "a");
    assert_eq!(datagrams_for_messaging(&nodes, 12), 11);
    assert!((1..=12).all(|n| received(&nodes, n) == ["a"]));
}

#[test]
fn a_new_member_gets_no_earlier_message_and_no_notice() {
    let mut nodes = TestNodes::joined(2);
    (0..50).for_each(|_| publish(&mut nodes, 1, "before"));
    nodes.run(SECOND);
    nodes.start(config(3, 1, &[1]));
    nodes.run(10 * SECOND);
    publish(&mut nodes, 1, "after");
    assert_eq!(received(&nodes, 3), ["after"]);
    assert_eq!(nodes.node(3).counters().messages_fetched, 1, "the last one tells it where the sender stands");
}

#[test]
fn a_pause_within_the_retention_loses_nothing_and_a_longer_one_gives_a_notice() {
    let kept_for = MessageRetention::USUAL.kept_for;
    for (pause, wanted) in [(kept_for - 10 * SECOND, ["a", "b"]), (kept_for + 10 * SECOND, ["expired", "b"])] {
        let mut nodes = TestNodes::joined(3);
        nodes.pause_during(3, |nodes| {
            publish(nodes, 1, "a");
            publish(nodes, 1, "b");
            nodes.run(pause);
        });
        nodes.run(10 * SECOND);
        assert_eq!(received(&nodes, 3), wanted);
    }
}

#[test]
fn messages_beyond_the_size_bound_give_a_notice_without_waiting_for_their_expiry() {
    let mut nodes = TestNodes::joined(2);
    nodes.node_mut(1).set_message_retention(MessageRetention { own_bytes: 500, ..MessageRetention::USUAL });
    nodes.pause_during(2, |nodes| ["a", "b", "c", "d"].into_iter().for_each(|data| publish(nodes, 1, data)));
    nodes.run(3 * SECOND);
    assert_eq!(received(&nodes, 2), ["expired", "c", "d"]);
}

#[test]
fn a_leave_waits_for_the_messages_and_only_a_crash_gives_a_notice() {
    let mut nodes = TestNodes::joined(4);
    nodes.pause_during(1, |nodes| {
        publish(nodes, 2, "a");
        nodes.handle_input(addr(2), Input::Leave).expect("it leaves");
        nodes.run(SECOND / 10);
        assert!(!nodes.node(2).has_left(), "the first member lacks the message");
    });
    assert_eq!(set(&mut nodes, 2, "late", 1), Err(MessagingError::Leaving));
    nodes.run(SECOND);
    assert!(nodes.node(2).has_left());
    nodes.run(10 * SECOND);
    assert_eq!(received(&nodes, 1), ["a"]);
    publish(&mut nodes, 3, "b");
    nodes.stop(3);
    nodes.run(60 * SECOND);
    assert_eq!(received(&nodes, 1), ["a", "b", MissedReason::SenderLost.as_str()]);
}

#[test]
fn the_crash_of_a_member_that_never_published_gives_no_notice() {
    let mut nodes = TestNodes::joined(4);
    nodes.run(SECOND);
    nodes.stop(4);
    nodes.run(60 * SECOND);
    assert_eq!(received(&nodes, 1).len(), 0);
}

fn has_lasting_notice(nodes: &TestNodes, n: u16) -> bool {
    let lasting = nodes.messaging_events_of(n).filter_map(|event| match event {
        MessagingEvent::LastingNotices(notices) => Some(!notices.is_empty()),
        _ => None,
    });
    lasting.last().unwrap_or(false)
}

#[test]
fn the_notice_for_a_silent_publisher_holds_until_it_returns_or_its_messages_have_expired() {
    let mut nodes = TestNodes::joined(3);
    publish(&mut nodes, 3, "a");
    for (seconds, holds) in [(2, false), (6, true), (100, true), (140, false)] {
        nodes.pause_during(3, |nodes| {
            nodes.run(seconds * SECOND);
            assert_eq!(has_lasting_notice(nodes, 1), holds, "after {seconds} s");
        });
        nodes.run(60 * SECOND);
        assert!(!has_lasting_notice(&nodes, 1));
    }
    assert_eq!(received(&nodes, 1), ["a", "sender_lost", "sender_lost", "sender_lost"]);
}

#[test]
fn a_backlog_of_one_sender_does_not_hold_up_another() {
    for (busy, other) in [(1, 2), (2, 1)] {
        let mut nodes = TestNodes::joined(3);
        nodes.pause_during(3, |nodes| {
            (0..500).for_each(|_| publish(nodes, busy, &"x".repeat(1_000)));
            publish(nodes, other, "other");
            nodes.run(SECOND);
        });
        nodes.run(10 * SECOND);
        let all = received(&nodes, 3);
        assert!(all.len() == 501 && all[..2].iter().any(|one| one == "other"));
    }
}

#[test]
fn a_sender_that_was_out_of_reach_gives_a_second_notice_when_it_restarts() {
    let mut nodes = TestNodes::joined(3);
    publish(&mut nodes, 3, "a");
    nodes.pause_during(3, |nodes| nodes.run(MessageRetention::USUAL.kept_for + 20 * SECOND));
    nodes.stop(3);
    assert_eq!(received(&nodes, 1), ["a", "sender_lost"]);
    nodes.start(config(3, 2, &[1]));
    nodes.run(10 * SECOND);
    assert_eq!(received(&nodes, 1)[1..], ["sender_lost"; 2], "it may have published since the first one");
}

#[test]
fn each_limit_refuses_at_the_sender_and_leaves_the_budget_of_instances() {
    let mut nodes = TestNodes::joined(1);
    assert_eq!(set(&mut nodes, 1, "k", VALUE_BYTES_MAX + 1), Err(MessagingError::ValueTooLarge(VALUE_BYTES_MAX + 1)));
    assert!(matches!(set(&mut nodes, 1, "a\nb", 1), Err(MessagingError::Name(_))));
    let large = ALL_VALUES_BYTES_MAX / VALUE_BYTES_MAX;
    (0..large).for_each(|n| set(&mut nodes, 1, &n.to_string(), VALUE_BYTES_MAX).expect("it fits"));
    assert_eq!(set(&mut nodes, 1, "k", 1), Err(MessagingError::ValuesTooLarge(ALL_VALUES_BYTES_MAX + 1)));
    (0..VALUES_MAX).for_each(|n| set(&mut nodes, 1, &n.to_string(), 1).expect("it fits"));
    assert_eq!(set(&mut nodes, 1, "k", 1), Err(MessagingError::TooManyValues));
    let refused = (2..1_000).find_map(|bytes| set(&mut nodes, 1, "0", bytes).err());
    assert!(matches!(refused, Some(MessagingError::TooFast { .. })), "{refused:?}");

    let message = |bytes| MessagingInput::Publish("t".into(), vec![0; bytes].into());
    assert_eq!(give(&mut nodes, 1, message(1_024)), Err(MessagingError::MessageTooLarge(1_025)));
    (0..MESSAGES_PER_SECOND).for_each(|_| give(&mut nodes, 1, message(1_023)).expect("within the burst"));
    assert!(matches!(give(&mut nodes, 1, message(0)), Err(MessagingError::TooFast { .. })));
    let instance = Instance::new("web", addr(80)).expect("valid").with_id("web");
    nodes.handle_input(addr(1), Input::Register(instance.into())).expect("instances have a limit of their own");
}

#[test]
fn a_value_is_no_instance_and_ends_with_its_member() {
    let mut nodes = TestNodes::joined(4);
    let events_before = nodes.events().len();
    set(&mut nodes, 2, "small", 8).and(set(&mut nodes, 3, "large", VALUE_BYTES_MAX)).expect("they fit");
    nodes.run(SECOND);
    let keys = |nodes: &TestNodes| nodes.node(1).values().iter().map(|value| value.key.to_string()).collect::<Vec<_>>();
    assert_eq!(keys(&nodes), ["large", "small"]);
    assert!(nodes.events()[events_before..].iter().all(|(_, event)| !matches!(event, Event::ServiceUp { .. })));
    nodes.handle_input(addr(2), Input::Leave).expect("it leaves");
    nodes.stop(3);
    nodes.run(5 * SECOND);
    let states: Vec<_> = nodes.node(1).values().iter().map(|value| value.member.state.to_string()).collect();
    assert_eq!(states, ["unreachable"]);
    nodes.run(60 * SECOND);
    assert!(keys(&nodes).is_empty());
}
