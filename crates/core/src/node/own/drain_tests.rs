//! Tests of drains and surveys among a few nodes: what is sent, what is confirmed, and which members are not waited
//! for.

use std::sync::Arc;
use std::time::Duration;

use crate::effect::{DeliveryResult, Event, Input, InputError, Outbox, UnconfirmedReason};
use crate::membership::NodeId;
use crate::node::tests::{TestNodes, addr};
use crate::node::{Agreement, NOTICES_AT_ONCE, SURVEYED_AT_ONCE};
use crate::records::{Instance, InstanceStatus, Key, Owner, RecordContent};
use crate::wire::{DatagramBuilder, DatagramKind, Header, Proof, Record, cluster_tag};

const WITHIN: Duration = Duration::from_secs(5);

fn instance(id: &str) -> Arc<Instance> {
    Arc::new(Instance::new("web", addr(80)).expect("valid").with_id(id))
}

fn drain_result(nodes: &TestNodes) -> Option<Arc<DeliveryResult>> {
    nodes.events().iter().rev().find_map(|(_, event)| match event {
        Event::Drained { result, .. } => Some(Arc::clone(result)),
        _ => None,
    })
}

fn status(nodes: &TestNodes, observer: u16, owner: u16, id: &str) -> Option<InstanceStatus> {
    match nodes.node(observer).table.content(NodeId(u64::from(owner)), &Key::from(id))? {
        RecordContent::Instance(instance) => Some(instance.status.clone()),
        _ => None,
    }
}

#[test]
fn a_drain_is_over_when_all_members_have_all_its_records() {
    let mut nodes = TestNodes::joined(5);
    // These are more records than fit into one datagram, so each member must confirm several notices.
    for n in 0..40 {
        nodes.handle_input(addr(2), Input::Register(instance(&format!("web-{n}")))).expect("it fits");
    }
    nodes.run(Duration::from_secs(1));
    nodes.handle_input(addr(2), Input::Drain(WITHIN)).expect("it runs");
    let heard = drain_result(&nodes).expect("messages take no time here");
    assert_eq!((heard.confirmed, heard.unconfirmed.len()), (4, 0));
    for observer in [1, 3, 4, 5] {
        assert!((0..40).all(|n| status(&nodes, observer, 2, &format!("web-{n}")) == Some(InstanceStatus::Draining)));
    }
    assert!(nodes.node(2).counters().notices_sent > 4);
    assert_eq!(nodes.node(2).counters().notices_repeated, 0);
    let refused = nodes.handle_input(addr(2), Input::Register(instance("more")));
    assert_eq!(refused, Err(InputError::Draining));
    nodes.handle_input(addr(2), Input::Withdraw(Key::from("web-0"))).expect("withdrawing is allowed");
}

#[test]
fn two_instances_can_be_drained_at_once_each_within_its_own_time() {
    let mut nodes = TestNodes::joined(5);
    for id in ["web", "db", "mail"] {
        nodes.handle_input(addr(2), Input::Register(instance(id))).expect("it fits");
    }
    nodes.run(Duration::from_secs(1));
    nodes.stop(5);
    let drain = |nodes: &mut TestNodes, id: &str, within: u64| {
        let draining = Instance::clone(&instance(id)).with_status(InstanceStatus::Draining);
        nodes.handle_input(addr(2), Input::Register(Arc::new(draining))).expect("it fits");
        nodes.handle_input(addr(2), Input::Confirm(Key::from(id), Duration::from_millis(within))).expect("it runs");
    };
    drain(&mut nodes, "web", 300);
    drain(&mut nodes, "db", 600);
    assert_eq!(drain_result(&nodes), None, "one member is silent");
    for drained in ["web", "db"] {
        nodes.run(Duration::from_millis(350));
        let mut results = nodes.events().iter().filter_map(|(_, event)| match event {
            Event::Drained { instance, result } => Some((instance.clone(), result.confirmed, result.unconfirmed.len())),
            _ => None,
        });
        assert_eq!(results.next_back(), Some((Some(Key::from(drained)), 3, 1)));
    }
    for observer in [1, 3, 4] {
        let told = ["web", "db", "mail"].map(|id| status(&nodes, observer, 2, id));
        assert_eq!(
            told,
            [Some(InstanceStatus::Draining), Some(InstanceStatus::Draining), Some(InstanceStatus::Passing)]
        );
    }
    nodes.handle_input(addr(2), Input::Register(instance("more"))).expect("the member itself does not drain");
}

#[test]
fn a_drain_without_instances_is_over_at_once() {
    let mut nodes = TestNodes::joined(3);
    nodes.handle_input(addr(2), Input::Drain(WITHIN)).expect("it runs");
    assert_eq!(drain_result(&nodes), Some(Arc::default()));
    assert_eq!(nodes.node(2).counters().notices_sent, 0);
}

#[test]
fn a_large_record_is_confirmed_once_its_content_is_there() {
    let mut nodes = TestNodes::joined(3);
    let large = Instance::clone(&instance("web")).with_meta("m", "x".repeat(20_000));
    nodes.handle_input(addr(2), Input::Register(Arc::new(large))).expect("it fits");
    nodes.run(Duration::from_secs(1));
    nodes.handle_input(addr(2), Input::Drain(WITHIN)).expect("it runs");
    nodes.run(Duration::from_secs(1));
    assert_eq!(drain_result(&nodes).map(|heard| heard.confirmed), Some(2));
    assert_eq!(status(&nodes, 3, 2, "web"), Some(InstanceStatus::Draining));
}

#[test]
fn a_silent_member_gets_repeats_and_is_named_at_the_end() {
    let mut nodes = TestNodes::joined(4);
    nodes.handle_input(addr(2), Input::Register(instance("web"))).expect("it fits");
    nodes.run(Duration::from_secs(1));
    nodes.stop(4);
    nodes.handle_input(addr(2), Input::Drain(Duration::from_millis(300))).expect("it runs");
    assert_eq!((drain_result(&nodes), nodes.node(2).unconfirmed_len()), (None, 1));
    nodes.run(Duration::from_millis(400));
    let heard = drain_result(&nodes).expect("its time is over");
    assert_eq!((heard.confirmed, heard.unconfirmed.len()), (2, 1));
    let silent = &heard.unconfirmed[0];
    assert_eq!((&*silent.name, silent.id, silent.reason), ("n4", NodeId(4), UnconfirmedReason::Silent));
    assert!(nodes.node(2).counters().notices_repeated >= 2);
    assert_eq!(nodes.node(2).unconfirmed_len(), 0);
}

#[test]
fn a_member_that_only_this_one_cannot_reach_is_waited_for() {
    let mut nodes = TestNodes::joined(3);
    nodes.handle_input(addr(2), Input::Register(instance("web"))).expect("it fits");
    nodes.run(Duration::from_secs(1));
    assert!(nodes.node_mut(2).roster.set_suspect(NodeId(3), true));
    nodes.handle_input(addr(2), Input::Drain(WITHIN)).expect("it runs");
    let heard = drain_result(&nodes).expect("messages take no time here");
    assert_eq!((heard.confirmed, heard.unconfirmed.len()), (2, 0));
}

/// The records become larger with the epoch, after they were grouped by datagrams.
#[test]
fn a_drain_goes_on_with_the_records_of_a_larger_epoch() {
    let mut nodes = TestNodes::joined(3);
    for n in 0..40 {
        nodes.handle_input(addr(2), Input::Register(instance(&format!("web-{n}")))).expect("it fits");
    }
    nodes.run(Duration::from_secs(1));
    nodes.stop(3);
    nodes.handle_input(addr(2), Input::Drain(WITHIN)).expect("it runs");
    assert_eq!(nodes.node(2).unconfirmed_len(), 1);
    let (now, sent) = (nodes.now(), nodes.node(2).counters().notices_sent);
    nodes.node_mut(2).take_larger_epoch(now, 1 << 40, &mut Outbox::default());
    nodes.run(Duration::from_millis(500));
    assert!(nodes.node(2).counters().notices_sent > sent);
    nodes.run(WITHIN);
    assert_eq!(drain_result(&nodes).expect("its time is over").confirmed, 1);
}

#[test]
fn the_number_of_notices_sent_at_once_is_limited() {
    let count = u16::try_from(NOTICES_AT_ONCE).expect("small") + 20;
    let mut nodes = TestNodes::joined(count);
    nodes.handle_input(addr(2), Input::Register(instance("web"))).expect("it fits");
    nodes.run(Duration::from_millis(500));
    nodes.handle_input(addr(2), Input::Drain(WITHIN)).expect("it runs");
    assert_eq!(nodes.node(2).counters().notices_sent, NOTICES_AT_ONCE as u64);
    nodes.run(Duration::from_millis(50));
    assert_eq!(drain_result(&nodes).map(|heard| heard.confirmed), Some(usize::from(count) - 1));
}

#[test]
fn a_survey_asks_a_limited_number_of_members_at_once() {
    let count = SURVEYED_AT_ONCE + 4;
    let mut nodes = TestNodes::joined(u16::try_from(count).expect("small"));
    nodes.run(Duration::from_secs(1));
    assert_eq!(nodes.node(2).agreement(), Agreement { members: count, agreeing: 1 }, "nobody was asked");
    let sent = nodes.node(2).counters().datagrams_sent;
    nodes.handle_input(addr(2), Input::Survey).expect("it runs");
    assert_eq!(nodes.node(2).counters().datagrams_sent - sent, SURVEYED_AT_ONCE as u64);
    nodes.handle_input(addr(2), Input::Survey).expect("it runs");
    assert_eq!(nodes.node(2).agreement(), Agreement { members: count, agreeing: count });
    nodes.run(Duration::from_secs(12));
    assert_eq!(nodes.node(2).agreement().agreeing, 1, "old answers are forgotten");
}

#[test]
fn a_survey_does_not_repeat_recent_questions() {
    let mut nodes = TestNodes::joined(4);
    nodes.run(Duration::from_secs(1));
    nodes.stop(4);
    let sent_by_a_survey = |nodes: &mut TestNodes| {
        let sent = nodes.node(2).counters().datagrams_sent;
        nodes.handle_input(addr(2), Input::Survey).expect("it runs");
        nodes.node(2).counters().datagrams_sent - sent
    };
    assert_eq!(sent_by_a_survey(&mut nodes), 3);
    let heard = nodes.node(2).survey_changes();
    assert_eq!((heard, nodes.node(2).agreement().agreeing), (2, 3), "one is silent");
    for _ in 0..7 {
        nodes.run(Duration::from_millis(20));
        assert_eq!(sent_by_a_survey(&mut nodes), 0);
    }
    nodes.run(Duration::from_millis(20));
    assert_eq!(sent_by_a_survey(&mut nodes), 1, "its time is over");
}

#[test]
fn a_notice_with_records_of_another_member_is_refused() {
    let mut nodes = TestNodes::joined(3);
    let owner = Owner { id: NodeId(3), epoch: nodes.node(3).peer().epoch() };
    let record = Record::encode(owner, &Key::from("web"), (9, 0), crate::wire::BodyRef::Gone, &Proof::default());
    let mut datagram =
        DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("test"), &nodes.node(2).peer(), 1 << 40));
    datagram.notice(1, [&record[..]]).expect("one fits");
    datagram.receipt(77).expect("it fits");
    let bytes = datagram.finish();
    let told = nodes.handle_input(addr(1), Input::Datagram { from: addr(2), bytes: &bytes });
    assert!(matches!(told, Err(InputError::Malformed("owner in notice"))), "{told:?}");
    assert_eq!(nodes.node(1).counters().receipts_unexpected, 1);
    assert_eq!(nodes.node(1).table.version(owner, &Key::from("web")), 0);
}
