//! Tests of SWIM among a few nodes: its groups, what follows from its findings, and messages that are false.

use std::collections::BTreeSet;
use std::time::Duration;

use foca::{Member, Message, State};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::node::tests::{TestNodes, addr, config};
use crate::node::*;
use crate::swim::{NOTICED_WITHIN, OwnCondition, PERIOD};
use crate::wire::{DatagramBuilder, DatagramKind, Header, SwimId, SwimMessage, cluster_tag};

/// Starts `count` nodes whose settings `tune` changes, and waits until they have formed their groups.
fn cluster(count: u16, tune: impl Fn(u16, &mut Tuning)) -> TestNodes {
    let mut nodes = TestNodes::joined(0);
    for n in 1..=count {
        let mut config = config(n, 1, if n == 1 { &[] } else { &[1] });
        tune(n, &mut config.tuning);
        nodes.start(config);
        nodes.run(Duration::from_millis(50));
    }
    nodes.run(Duration::from_secs(2));
    nodes
}

/// No heartbeat and no round is ever due.
fn without_ring(_: u16, tuning: &mut Tuning) {
    tuning.detector.probe_interval = Duration::from_secs(1 << 30);
}

/// The group of the node `n`, with that node.
fn group(nodes: &TestNodes, n: u16) -> BTreeSet<u64> {
    nodes.node(n).swim_group().map(|id| id.0).chain([n.into()]).collect()
}

fn identity(nodes: &TestNodes, n: u16) -> SwimId {
    SwimId::first(&nodes.node(n).peer())
}

fn send(nodes: &mut TestNodes, from: u16, to: u16, message: &SwimMessage) {
    let header = Header::new(DatagramKind::Gossip, cluster_tag("test"), &nodes.node(from).peer(), 1);
    let mut datagram = DatagramBuilder::new(&header);
    datagram.swim(message).unwrap();
    nodes.handle_input(addr(to), Input::Datagram { from: addr(from), bytes: &datagram.finish() }).unwrap();
}

fn gossip(nodes: &mut TestNodes, from: u16, to: u16, updates: Vec<Member<SwimId>>) {
    send(
        nodes,
        from,
        to,
        &SwimMessage { sender: identity(nodes, from), incarnation: 0, kind: Message::Gossip, updates },
    );
}

fn confirmations(nodes: &TestNodes, count: u16) -> u64 {
    (1..=count).map(|n| nodes.node(n).counters().swim_confirmations).sum()
}

#[test]
#[cfg(feature = "hostile")]
fn swim_alone_finds_a_dead_member_and_the_ring_was_off() {
    for (has_swim, live) in [(true, 7), (false, 8)] {
        let mut nodes = cluster(8, |n, tuning| {
            without_ring(n, tuning);
            if !has_swim {
                tuning.detector.leave_out(DetectorMechanism::Swim);
            }
        });
        nodes.stop(8);
        nodes.run(NOTICED_WITHIN);
        assert!((1..=7).all(|n| nodes.node(n).live_members().len() == live), "with SWIM: {has_swim}");
    }
}

#[test]
fn groups_do_not_overlap_and_merge_when_members_die() {
    let mut nodes = cluster(80, |_, _| ());
    let groups: BTreeSet<_> = (1..=80).map(|n| group(&nodes, n)).collect();
    assert_eq!(groups.iter().map(BTreeSet::len).sum::<usize>(), 80);
    assert!(groups.len() > 1 && groups.iter().all(|group| group.len() >= 16), "{groups:?}");
    (21..=80).for_each(|n| nodes.stop(n));
    nodes.run(Duration::from_secs(30));
    assert!((1..=20).all(|n| group(&nodes, n) == (1..=20).collect()));
}

#[test]
fn a_probe_from_outside_the_group_is_answered_and_adds_no_member() {
    let mut nodes = cluster(40, |_, _| ());
    let before = group(&nodes, 1);
    let outsider = (2..=40).find(|n| !before.contains(&u64::from(*n))).expect("there are two groups");
    let received = nodes.node(outsider).counters().swim_messages_received;
    let ping =
        SwimMessage { sender: identity(&nodes, outsider), incarnation: 0, kind: Message::Ping(7), updates: vec![] };
    send(&mut nodes, outsider, 1, &ping);
    assert_eq!(nodes.node(outsider).counters().swim_messages_received, received + 1);
    assert_eq!(group(&nodes, 1), before);
    assert!(!group(&nodes, outsider).contains(&1));
}

#[test]
fn a_wrong_finding_of_swim_changes_no_view_and_is_refuted() {
    for state in [State::Suspect, State::Down] {
        let mut nodes = cluster(6, |_, _| ());
        let (events, before) = (nodes.events().len(), nodes.node(3).peer());
        let finding = Member::new(identity(&nodes, 3), 0, state);
        gossip(&mut nodes, 2, 1, vec![finding]);
        nodes.run(NOTICED_WITHIN);
        assert_eq!(confirmations(&nodes, 6), 1, "{state:?}");
        assert_eq!((nodes.events().len(), nodes.node(3).peer()), (events, before), "{state:?}");
    }
}

#[test]
fn two_members_that_take_each_other_to_be_down_come_together_again() {
    let mut nodes = cluster(2, |_, _| ());
    let [one, two] = [1, 2].map(|n| Member::down(identity(&nodes, n)));
    let (now, [first, second]) = (nodes.now(), [1, 2].map(|n| nodes.node(n).peer()));
    for (n, from, finding) in [(1, second, two), (2, first, one)] {
        let node = nodes.node_mut(n);
        let message =
            SwimMessage { sender: SwimId::first(&from), incarnation: 0, kind: Message::Gossip, updates: vec![finding] };
        // What the node would send is lost.
        node.members.swim.receive(now, &from, message, &node.roster, OwnCondition::default()).unwrap();
    }
    nodes.run(PERIOD * 3);
    let healed = confirmations(&nodes, 2);
    nodes.run(NOTICED_WITHIN);
    assert!(healed > 0 && confirmations(&nodes, 2) == healed);
}

#[test]
fn a_confirmation_is_repeated_in_each_period_while_the_view_holds_the_member() {
    // Neither member can confirm a suspicion, because it takes a probe to be lost only after a minute.
    let mut nodes = cluster(3, |_, tuning| tuning.detector.probe_timeout = Duration::from_secs(60));
    nodes.stop(3);
    nodes.run(PERIOD * 6);
    let before = nodes.node(1).counters().swim_confirmations;
    nodes.run(PERIOD * 4);
    assert_eq!(nodes.node(1).counters().swim_confirmations - before, 4);
}

#[test]
fn a_restarted_member_is_in_its_group_with_its_new_start() {
    let mut nodes = cluster(4, without_ring);
    let down = Member::down(identity(&nodes, 3));
    gossip(&mut nodes, 2, 1, vec![down]);
    nodes.start(config(3, 2, &[1]));
    nodes.run(NOTICED_WITHIN);
    assert!(nodes.node(1).members.swim.group().any(|member| *member == identity(&nodes, 3)));
    assert_eq!(confirmations(&nodes, 4), 1);
}

fn any_identity() -> impl Strategy<Value = SwimId> {
    let renewals = prop_oneof![0..3_u32, Just(u32::MAX)];
    (1..6_u64, 1..3_u64, renewals).prop_map(|(id, epoch, renewals)| SwimId { id: NodeId(id), epoch, renewals })
}

fn any_message() -> impl Strategy<Value = SwimMessage> {
    let incarnation = || prop_oneof![0..3_u16, Just(u16::MAX)];
    let state = prop::sample::select(vec![State::Alive, State::Suspect, State::Down]);
    let update = (any_identity(), incarnation(), state).prop_map(|(id, at, state)| Member::new(id, at, state));
    let kind = (any_identity(), 0..3_u8).prop_flat_map(|(other, probe_number)| {
        prop::sample::select(vec![
            Message::Ping(probe_number),
            Message::Ack(probe_number),
            Message::PingReq { target: other, probe_number },
            Message::IndirectPing { origin: other, probe_number },
            Message::IndirectAck { target: other, probe_number },
            Message::ForwardedAck { origin: other, probe_number },
            Message::Announce,
            Message::Feed,
            Message::Gossip,
            Message::Broadcast,
            Message::TurnUndead,
        ])
    });
    (any_identity(), incarnation(), kind, prop::collection::vec(update, 0..6)).prop_map(
        |(sender, incarnation, kind, updates)| SwimMessage {
            sender: SwimId { id: NodeId(2), epoch: 1, ..sender },
            incarnation,
            kind,
            updates,
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), ..Default::default() })]

    #[test]
    fn false_messages_change_no_group_and_no_view(messages in prop::collection::vec(any_message(), 1..12)) {
        let mut nodes = cluster(4, |_, _| ());
        let events = nodes.events().len();
        for message in &messages {
            send(&mut nodes, 2, 1, message);
            nodes.run(Duration::from_millis(700));
        }
        nodes.run(PERIOD * 3);
        prop_assert!((1..=4).all(|n| group(&nodes, n) == (1..=4).collect()));
        prop_assert_eq!(nodes.events().len(), events);
    }
}
