//! Tests of how the tags of a member reach the other members.

use std::time::Duration;

use crate::effect::{Event, Input, InputError, Outbox};
use crate::membership::Peer;
use crate::node::tests::{TestNodes, addr, config};
use crate::node::{Node, OWN_CHANGES_AT_ONCE};
use crate::records::MemberTags;
use crate::time::Time;

fn tags(text: &str) -> MemberTags {
    text.parse().expect("valid tags")
}

fn set_tags(nodes: &mut TestNodes, n: u16, text: &str) {
    nodes.handle_input(addr(n), Input::SetTags(tags(text))).expect("accepted");
    nodes.run(Duration::from_millis(50));
}

/// The member `n2` and its tags, as the program of node `n` last saw them.
fn seen_by(nodes: &TestNodes, n: u16) -> Option<(Peer, MemberTags)> {
    let of_n2 = |event: &Event| match event {
        Event::MemberUp(member) | Event::MemberChanged(member) if &*member.name == "n2" => {
            Some((member.peer, member.tags.clone()))
        }
        _ => None,
    };
    nodes.events_of(n).filter_map(of_n2).last()
}

#[test]
fn a_change_is_one_event_at_every_member_and_begins_no_generation() {
    let mut nodes = TestNodes::joined(5);
    let peer = nodes.node(2).peer();
    for (text, events) in [("role=db", 5), ("role=db", 0), ("rack=b7,role=web", 5), ("", 5)] {
        let before = nodes.events().len();
        set_tags(&mut nodes, 2, text);
        assert_eq!(nodes.events().len() - before, events, "{text}");
        (1..=5).for_each(|n| assert_eq!(seen_by(&nodes, n), Some((peer, tags(text)))));
    }
}

#[test]
fn tags_before_the_first_wake_are_in_the_first_record() {
    let (mut node, mut out) = (Node::new(config(1, 1, &[]), Time::ZERO), Outbox::default());
    node.handle(Time::ZERO, Input::SetTags(tags("role=db")), &mut out).expect("accepted");
    assert!(matches!(&out.events[..], [Event::MemberUp(member)] if member.tags == tags("role=db")), "{out:?}");
}

#[test]
fn tags_survive_a_new_address_epoch_and_id_and_reach_a_late_joiner() {
    let mut nodes = TestNodes::joined(3);
    set_tags(&mut nodes, 2, "role=db");
    nodes.start(config(4, 1, &[1]));
    nodes.run(Duration::from_millis(50));
    assert_eq!(seen_by(&nodes, 4), Some((nodes.node(2).peer(), tags("role=db"))));

    let (now, mut out) = (nodes.now(), Outbox::default());
    let node = nodes.node_mut(2);
    node.change_address(now, addr(22), &mut out).expect("accepted");
    node.take_larger_epoch(now, 5, &mut out);
    node.on_own_id(now, &Peer { nonce: u64::MAX, ..node.peer() }, &mut out);
    let published = out.events.iter().filter_map(|event| match event {
        Event::MemberUp(member) | Event::MemberChanged(member) => Some(member.tags.to_string()),
        _ => None,
    });
    assert_eq!(published.collect::<Vec<_>>(), ["role=db"; 3]);
}

#[test]
fn a_refused_change_leaves_the_tags_alone() {
    let mut nodes = TestNodes::joined(1);
    let mut change = |n: u32| nodes.handle_input(addr(1), Input::SetTags(tags(&format!("n={n}"))));
    let refused = (0..=OWN_CHANGES_AT_ONCE).find_map(|n| change(n).err());
    assert!(matches!(refused, Some(InputError::TooManyChanges { .. })), "{refused:?}");
    nodes.handle_input(addr(1), Input::Leave).expect("accepted");
    assert_eq!(nodes.handle_input(addr(1), Input::SetTags(tags("a=1"))), Err(InputError::HasLeft));
    assert_eq!(nodes.node(1).tags(), &tags(&format!("n={}", OWN_CHANGES_AT_ONCE - 1)));
}
