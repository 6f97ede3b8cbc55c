//! Tests of members that are too old: they cannot join, and one that others have admitted does no harm.

use std::time::Duration;

use super::tests::{TestNodes, addr, config};
use super::*;
use crate::wire::WIRE_REQUIRED;

const SECOND: Duration = Duration::from_secs(1);

fn old_config(n: u16, seeds: &[u16]) -> Config {
    let mut config = config(n, 1, seeds);
    config.tuning.wire_newest = WIRE_REQUIRED - 1;
    config
}

fn warnings(nodes: &TestNodes, n: u16) -> Vec<String> {
    let text = |event: &Event| match event {
        Event::Warning(warning @ (Warning::WireVersion { .. } | Warning::MemberTooOld { .. })) => {
            Some(warning.to_string())
        }
        _ => None,
    };
    nodes.events_of(n).filter_map(text).collect()
}

fn assert_refused(nodes: &TestNodes, new: u16, old: u16) {
    assert_eq!([new, old].map(|n| nodes.node(n).digest().live_members), [1, 1]);
    let why = "runs tidings 0.1.4 or older, which is too old for this release, and is refused; upgrade that member to \
               0.1.6 first, as docs/reference/upgrade-notes.md describes";
    assert_eq!(warnings(nodes, new), [format!("{} {why}", addr(old))]);
    assert_eq!(warnings(nodes, old), [format!("{} speaks wire versions (4, 4), we speak (1, 3)", addr(new))]);
}

/// The node 1 has admitted the old node 2, as a member of 0.1.6 would.
fn cluster_with_old_member() -> TestNodes {
    let mut nodes = TestNodes::joined(1);
    let old = Node::new(old_config(2, &[1]), nodes.now()).peer();
    let now = nodes.now();
    nodes.node_mut(1).add_reported(now, old, true, &mut Outbox::default());
    nodes.start(old_config(2, &[1]));
    nodes.run(SECOND);
    nodes
}

fn assert_tolerated(nodes: &TestNodes, new: u16) {
    for n in 1..=3 {
        let node = nodes.node(n);
        assert_eq!((node.live_members().len(), node.counters().members_down), (3, 0), "at {n}");
        assert_eq!(node.digest(), nodes.node(1).digest(), "at {n}");
    }
    let mut said = warnings(nodes, new);
    said.retain(|text| text.starts_with("the member \"n2\" at 127.0.0.1:2 runs tidings 0.1.4 or older"));
    assert!(matches!(&said[..], [text] if text.contains("to 0.1.6 first")), "{said:?}");
}

#[test]
fn an_old_member_cannot_join_and_both_logs_say_why_once_a_minute() {
    let mut nodes = TestNodes::joined(1);
    nodes.start(old_config(2, &[1]));
    nodes.run(50 * SECOND);
    assert_refused(&nodes, 1, 2);
    assert!(nodes.node(1).counters().other_version > 10);
}

#[test]
fn a_member_does_not_join_an_old_seed() {
    let mut nodes = TestNodes::joined(0);
    nodes.start(old_config(1, &[]));
    nodes.start(Config { must_join: true, ..config(2, 1, &[1]) });
    nodes.run(50 * SECOND);
    assert_refused(&nodes, 2, 1);
    assert!(!nodes.node(2).is_ready());
}

#[test]
fn an_old_member_that_others_have_admitted_stays_and_gives_one_warning() {
    let mut nodes = cluster_with_old_member();
    nodes.start(config(3, 1, &[1]));
    nodes.run(300 * SECOND);
    assert_tolerated(&nodes, 3);
    assert_eq!(warnings(&nodes, 3).len(), 1);
}

#[test]
fn an_old_member_that_others_report_is_added_when_it_answers_a_hello() {
    let mut nodes = cluster_with_old_member();
    nodes.start(config(3, 1, &[]));
    nodes.run(SECOND);
    let now = nodes.now();
    let old = nodes.node(2).peer();
    nodes.node_mut(3).add_reported_by_other(now, old, true, &mut Outbox::default());
    assert_eq!(nodes.node(3).live_members().len(), 1, "the report is doubtful");
    nodes.run(300 * SECOND);
    assert_tolerated(&nodes, 3);
}
