//! Tests of status updates among a few nodes: which ones are believed, which are disputed, and how their subject
//! refutes them.

use std::time::Duration;

use crate::effect::{Event, Input};
use crate::membership::status_update::{Finding, INCARNATION_MAX, StatusUpdate};
use crate::membership::{Generation, MemberState, NodeId, Peer};
use crate::node::Config;
use crate::node::tests::{TestNodes, addr, config};
use crate::records::{Instance, InstanceStatus};
use crate::wire::{DatagramBuilder, DatagramKind, Header, Probe, SuspicionNotice, cluster_tag};

fn update(subject: Peer, turn: u32, finding: Finding, witnesses: u8) -> StatusUpdate {
    StatusUpdate { subject: subject.id, generation: subject.generation, turn, finding, by: NodeId(2), witnesses }
}

/// Makes node 2 send node 1 a status update about node 3.
pub(super) fn send_update(nodes: &mut TestNodes, turn: u32, finding: Finding, witnesses: u8) {
    send_update_to(1, nodes, turn, finding, witnesses);
}

fn send_update_to(whom: u16, nodes: &mut TestNodes, turn: u32, finding: Finding, witnesses: u8) {
    let (teller, subject) = (nodes.node(2).peer(), nodes.node(3).peer());
    let mut datagram = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("test"), &teller, 1 << 40));
    datagram.status_updates(0, [&update(subject, turn, finding, witnesses)]).expect("one fits");
    let bytes = datagram.finish();
    // Ignore the error: it is counted, and the tests check the counters.
    let _ = nodes.handle_input(addr(whom), Input::Datagram { from: addr(2), bytes: &bytes });
}

fn state(nodes: &TestNodes, observer: u16, subject: u16) -> Option<MemberState> {
    Some(nodes.node(observer).reachability(NodeId(u64::from(subject)))?.state)
}

#[test]
fn a_dead_member_is_unreachable_everywhere_and_gone_after_a_while() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(2));
    nodes.stop(4);
    nodes.run(Duration::from_secs(3));
    for observer in [1, 2, 3, 5, 6] {
        assert_eq!(state(&nodes, observer, 4), Some(MemberState::Unreachable), "at {observer}");
        assert!(!nodes.node(observer).live_members().iter().any(|peer| peer.id == NodeId(4)));
    }
    nodes.run(Duration::from_secs(60));
    assert_eq!(state(&nodes, 1, 4), Some(MemberState::Down));
    assert_eq!(nodes.node(1).counters().renewals, 0);
}

#[test]
fn an_unconfirmed_report_is_not_believed() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(2));
    send_update(&mut nodes, 1, Finding::Silent, 0);
    assert_eq!(nodes.node(1).counters().status_updates_disputed, 1);
    assert_eq!(state(&nodes, 1, 3), Some(MemberState::Reachable));
}

#[test]
fn a_confirmed_report_is_refuted_by_its_subject_at_once() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(2));
    send_update(&mut nodes, 1, Finding::Silent, 3);
    nodes.run(Duration::from_millis(300));
    for observer in [1, 2, 4, 5, 6] {
        let known = nodes.node(observer).reachability(NodeId(3)).expect("a member");
        assert_eq!(known.state, MemberState::Reachable, "at {observer}");
    }
    assert_eq!(nodes.node(1).reachability(NodeId(3)).expect("a member").status.incarnation, 2);
    assert_eq!(nodes.node(3).counters().refutations, 1);
    let told =
        |event: &Event| matches!(event, Event::MemberChanged(member) if member.state == MemberState::Unreachable);
    assert!(!nodes.events().iter().any(|(_, event)| told(event)), "it was refuted before the program learned of it");
}

#[test]
fn a_lossy_report_is_refuted_after_three_seconds_of_answers() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(5));
    send_update_to(3, &mut nodes, 1, Finding::Lossy, 0);
    nodes.run(Duration::from_secs(2));
    assert!(nodes.node(3).own_status().finding.is_failure(), "a few answers prove nothing");
    nodes.run(Duration::from_millis(1_500));
    for n in 1..=6 {
        assert_eq!(nodes.node(n).unreachable_incarnations().count(), 0, "at {n}");
    }
}

#[test]
fn a_suspicion_of_an_earlier_process_at_the_address_is_ignored() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(2));
    let (teller, me) = (nodes.node(2).peer(), nodes.node(3).peer());
    for (counter, nonce, turn) in [(1, me.nonce ^ 1, 0), (2, me.nonce, 2)] {
        let accusation = Some(SuspicionNotice { nonce, ..SuspicionNotice::new(&me, 1, Finding::Silent) });
        let mut datagram =
            DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("test"), &teller, counter << 40));
        datagram.probe(&Probe::Ping { number: 7, suspicion: accusation, heartbeats: None }).expect("one fits");
        nodes
            .handle_input(addr(3), Input::Datagram { from: addr(2), bytes: &datagram.finish() })
            .expect("it is well formed");
        assert_eq!(nodes.node(3).own_status().incarnation, turn);
    }
}

#[test]
fn no_member_is_declared_down_on_one_report() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(2));
    send_update(&mut nodes, 1, Finding::Down, 9);
    assert_eq!(state(&nodes, 1, 3), Some(MemberState::Reachable));
    nodes.run(Duration::from_secs(60));
    assert_eq!(state(&nodes, 1, 3), Some(MemberState::Reachable));
    assert_eq!(nodes.node(1).counters().members_down, 0);
}

#[test]
fn a_member_that_answers_survives_repeated_reports_that_it_is_down() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(6));
    for _ in 0..5 {
        send_update_to(3, &mut nodes, 1, Finding::Down, 0);
        nodes.run(Duration::from_millis(200));
        assert!(!nodes.node(3).own_status().finding.is_failure(), "it was well all the while");
        assert_eq!(state(&nodes, 1, 3), Some(MemberState::Reachable));
    }
    assert_eq!(nodes.node(3).counters().renewals, 5);
}

#[test]
fn a_member_replaces_a_later_start_with_a_tombstone_by_a_still_later_one() {
    let mut nodes = TestNodes::joined(5);
    let late = config(6, 100, &[1]);
    for n in 1..=5 {
        let now = nodes.now();
        nodes.node_mut(n).roster.add_tombstone(late.id, Generation::new(100 + 7, 3), now);
    }
    nodes.start(late);
    nodes.run(Duration::from_secs(2));
    assert_eq!(state(&nodes, 1, 6), Some(MemberState::Reachable));
    assert_eq!((nodes.node(6).peer().epoch(), nodes.node(6).counters().renewals), (100 + 8, 0));
}

#[test]
fn an_incarnation_that_is_too_large_is_malformed() {
    let mut nodes = TestNodes::joined(4);
    let before = nodes.node(1).counters().malformed;
    send_update(&mut nodes, u32::MAX, Finding::Silent, 9);
    assert_eq!(nodes.node(1).counters().malformed, before + 1);
    assert_eq!(state(&nodes, 1, 3), Some(MemberState::Reachable));
}

#[test]
fn disputes_within_one_input_are_limited() {
    let mut nodes = TestNodes::joined(4);
    nodes.run(Duration::from_secs(2));
    let (teller, subject) = (nodes.node(2).peer(), nodes.node(3).peer());
    let mut datagram = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("test"), &teller, 1 << 40));
    let many: Vec<_> = (0..20).map(|turn| update(subject, turn * 2 + 1, Finding::Silent, 0)).collect();
    datagram.status_updates(0, &many).expect("twenty fit");
    let bytes = datagram.finish();
    let _ = nodes.handle_input(addr(1), Input::Datagram { from: addr(2), bytes: &bytes });
    assert_eq!(nodes.node(1).counters().disputes_limited, 4, "sixteen of twenty are checked");
}

#[test]
fn a_suspected_partition_names_both_sides() {
    let mut nodes = TestNodes::joined(1);
    for n in 2..=8 {
        let zone = if n > 4 { "east" } else { "west" };
        nodes.start(Config { zone: zone.into(), ..config(n, 1, &[1]) });
        nodes.run(Duration::from_millis(50));
    }
    nodes.run(Duration::from_secs(2));
    (5..=8).for_each(|n| nodes.stop(n));
    nodes.run(Duration::from_secs(5));
    let splits: Vec<_> = nodes
        .events_of(1)
        .filter_map(|event| if let Event::PartitionSuspected(split) = event { Some(split) } else { None })
        .collect();
    let last = splits.last().expect("half of the members are gone");
    assert!(
        last.unreachable > splits[0].unreachable || splits.len() == 1,
        "reported again only when more are lost: {splits:?}"
    );
    assert!(splits.len() <= 3 && last.unreachable >= 3 && last.unreachable + last.reachable == 8, "{splits:?}");
    assert_eq!((last.unreachable_names.len(), last.reachable_names.len()), (last.unreachable, last.reachable - 1));
    let names: Vec<&str> = last.unreachable_names.iter().map(|name| &**name).collect();
    assert!(names.iter().all(|name| ["n5", "n6", "n7", "n8"].contains(name)) && names.is_sorted(), "{names:?}");
    assert!(last.to_string().contains("members are unreachable (n"), "{last}");
    assert_eq!((last.zones["east"], last.zones["west"]), ((last.unreachable, 4 - last.unreachable), (0, 3)), "{last}");
}

/// Pauses node 3 until it is reported. Returns after how many seconds, rounded, node 1 has it back.
fn seconds_out_after_a_pause(nodes: &mut TestNodes) -> Option<usize> {
    nodes.pause(3, Duration::from_secs(2));
    assert_eq!(state(nodes, 1, 3), Some(MemberState::Unreachable));
    (0..10).position(|second| {
        nodes.run(Duration::from_millis(if second == 0 { 500 } else { 1_000 }));
        state(nodes, 1, 3) == Some(MemberState::Reachable)
    })
}

#[test]
fn a_member_waits_three_seconds_after_each_relapse_and_no_longer() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(10));
    assert_eq!([(); 6].map(|()| seconds_out_after_a_pause(&mut nodes)), [0, 3, 3, 3, 3, 3].map(Some));
    nodes.run(Duration::from_secs(10));
    assert_eq!(seconds_out_after_a_pause(&mut nodes), Some(0), "it was well for ten seconds");
}

#[test]
fn a_member_waits_only_if_each_of_its_services_has_another_healthy_instance() {
    let db = || Instance::new("db", addr(80)).expect("valid");
    for (own, other, wait) in [
        (db(), db(), 3),
        (db(), db().with_status(InstanceStatus::Critical), 0),
        (db(), db().with_namespace("test"), 0),
        (db().with_group("vip"), db(), 0),
        (db().with_status(InstanceStatus::Draining), db().with_namespace("test"), 3),
    ] {
        let case = format!("{own:?} beside {other:?}");
        let mut nodes = TestNodes::joined(6);
        let web = || Instance::new("web", addr(81)).expect("valid");
        for (n, id, instance) in [(3, "a", own), (4, "b", other), (3, "c", web()), (5, "d", web())] {
            nodes.handle_input(addr(n), Input::Register(instance.with_id(id).into())).expect("it is valid");
        }
        nodes.run(Duration::from_secs(10));
        assert_eq!([(); 2].map(|()| seconds_out_after_a_pause(&mut nodes)), [Some(0), Some(wait)], "{case}");
    }
}

#[test]
fn a_steady_member_refutes_every_report_within_a_round_trip() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(10));
    for turn in (1..20).step_by(2) {
        nodes.pause(3, Duration::from_millis(100));
        send_update_to(3, &mut nodes, turn, Finding::Silent, 3);
        nodes.run(Duration::from_millis(1));
        assert_eq!(nodes.node(3).own_status().incarnation, turn + 1);
        nodes.run(Duration::from_secs(1));
    }
}

#[test]
fn a_member_that_has_used_up_its_incarnations_begins_a_new_generation() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(10));
    send_update(&mut nodes, INCARNATION_MAX - 1, Finding::Silent, 3);
    nodes.run(Duration::from_secs(5));
    assert_eq!((state(&nodes, 1, 3), nodes.node(3).counters().renewals), (Some(MemberState::Reachable), 1));
    nodes.stop(3);
    nodes.run(Duration::from_secs(3));
    assert_eq!(state(&nodes, 1, 3), Some(MemberState::Unreachable), "its crash can still be published");
}

#[test]
fn an_idle_member_sends_ten_heartbeats_for_each_probe() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(10));
    let before = nodes.node(1).counters();
    nodes.run(Duration::from_millis(110 * 450));
    let after = nodes.node(1).counters();
    assert_eq!((after.heartbeats_sent - before.heartbeats_sent, after.probes_sent - before.probes_sent), (100, 10));
}

#[test]
fn a_quick_check_decides_only_if_a_single_member_is_silent() {
    for (stopped, is_quick) in [(&[4][..], true), (&[4, 5], false)] {
        let mut nodes = TestNodes::joined(20);
        nodes.run(Duration::from_secs(10));
        stopped.iter().for_each(|n| nodes.stop(*n));
        nodes.run(Duration::from_secs(2));
        assert_eq!(state(&nodes, 1, 4), Some(MemberState::Unreachable));
        let failed: u64 =
            (1..=20).filter(|n| !stopped.contains(n)).map(|n| nodes.node(n).counters().probes_failed).sum();
        assert_eq!(failed == 0, is_quick, "{stopped:?}");
    }
}
