//! Tests that the events of a node add up to what it knows, in whatever order the news about a member arrives.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::effect::{Event, GoneReason, Input, Outbox};
use crate::membership::{Generation, NodeId, Peer};
use crate::node::Node;
use crate::node::tests::{addr, config};
use crate::records::{Instance, Key, MemberRecord, Owner};
use crate::time::Time;
use crate::wire::{Proof, Record, RecordBody, encode_instance, encode_member};

/// What a node learns about the other member.
#[derive(Clone, Copy, Debug)]
enum News {
    NextEpoch,
    /// Another start in the same epoch, as after a restart whose epoch was not saved.
    NextNonce,
    NextGeneration,
    OwnRecord,
    OwnRecordWithdrawn,
    Registered(u8),
    Withdrawn(u8),
    Suspected,
    Down,
    Left,
    Forgotten,
}

/// A node, one other member, and what a program holds that applies the events about that member.
struct Observer {
    node: Node,
    now: Time,
    other: Peer,
    version: u64,
    is_present: bool,
    /// Each instance, and whether it is up.
    instances: BTreeMap<Key, bool>,
}

impl Observer {
    fn after(news: &[News]) -> Self {
        let mut node = Node::new(config(1, 1, &[]), Time::ZERO);
        node.handle(Time::ZERO, Input::Wake, &mut Outbox::default()).expect("a wake");
        let other = Peer { id: NodeId(2), addr: addr(2), generation: Generation::first(1), nonce: 1 };
        let mut observer =
            Self { node, now: Time::ZERO, other, version: 0, is_present: false, instances: BTreeMap::new() };
        for news in news {
            let mut out = Outbox::default();
            observer.now = observer.now + Duration::from_secs(1);
            observer.learn(*news, &mut out);
            observer.node.report_states(observer.now, &mut out);
            out.events.iter().for_each(|event| observer.apply(event));
            observer.assert_events_add_up();
        }
        observer
    }

    fn learn(&mut self, news: News, out: &mut Outbox) {
        let (now, other) = (self.now, self.other);
        let key = |number| Key::from(format!("k{number}").as_str());
        match news {
            News::NextEpoch => self.begin(Peer { generation: Generation::first(other.epoch() + 1), ..other }, out),
            News::NextNonce => self.begin(Peer { nonce: other.nonce + 1, ..other }, out),
            News::NextGeneration => {
                self.begin(Peer { generation: other.generation.renewed().expect("few were used"), ..other }, out);
            }
            News::OwnRecord => self.store(Key::member(), own_record(&other), out),
            News::OwnRecordWithdrawn => self.store(Key::member(), RecordBody::Gone, out),
            News::Registered(number) => {
                let instance = Instance::new("web", addr(80)).expect("valid").with_meta("v", self.version.to_string());
                self.store(key(number), RecordBody::Live(encode_instance(&instance).expect("small")), out);
            }
            News::Withdrawn(number) => self.store(key(number), RecordBody::Gone, out),
            News::Suspected => {
                self.node.roster.set_suspect(other.id, true);
                self.node.reports.schedule_state(now, other.id, now);
            }
            News::Down => self.node.mark_down(now, other, out),
            News::Left => self.node.handle_left_member(now, other, out),
            News::Forgotten => self.node.forget_member(now, other.id, out),
        }
        let mut reports = Vec::new();
        self.node.reports.take_all(0, out, &mut reports);
        out.events.extend(reports.into_iter().map(crate::effect::Report::into_event));
    }

    fn begin(&mut self, other: Peer, out: &mut Outbox) {
        self.other = other;
        self.node.add_reported(self.now, other, true, out);
    }

    fn store(&mut self, key: Key, body: RecordBody, out: &mut Outbox) {
        self.version += 1;
        let owner = Owner { id: self.other.id, epoch: self.other.epoch() };
        let record = Record { owner, key, version: self.version, superseded: 0, body, proof: Proof::default() };
        self.node.store_record(self.now, record, None, None, out);
    }

    fn apply(&mut self, event: &Event) {
        match event {
            Event::MemberUp(_) => self.is_present = true,
            Event::MemberChanged(_) => assert!(self.is_present, "an absent member changed"),
            Event::MemberDown(_) => assert!(std::mem::take(&mut self.is_present), "an absent member went down"),
            Event::MemberLeft(_) | Event::MemberForgotten(_) => {
                assert!(self.instances.is_empty(), "instances outlive their owner");
                self.is_present = false;
            }
            Event::ServiceUp { instance, .. } => {
                assert_ne!(self.instances.insert(instance.id.clone(), true), Some(true), "it came up twice");
            }
            Event::ServiceChanged { instance, .. } => assert!(self.instances.contains_key(&instance.id)),
            Event::ServiceDown { instance, reason: GoneReason::OwnerDown, .. } => {
                assert_eq!(self.instances.insert(instance.id.clone(), false), Some(true), "it was not up");
            }
            Event::ServiceDown { instance, .. } => assert!(self.instances.remove(&instance.id).is_some()),
            _ => {}
        }
    }

    fn assert_events_add_up(&self) {
        let (table, id) = (&self.node.table, self.other.id);
        let known = table.live(id).filter(|(_, _, held)| held.instance().is_some());
        let known: Vec<_> = known.map(|(key, ..)| key).collect();
        assert!(self.instances.keys().all(|key| known.contains(&key)), "the program holds a deleted instance");
        assert!(self.instances.values().all(|is_up| *is_up == self.is_present));
        let is_present = self.node.roster.get(id).is_some_and(|entry| entry.state.is_present());
        if is_present && table.content(id, &Key::member()).is_some() {
            assert!(self.is_present);
            assert_eq!(self.instances.len(), known.len());
        }
    }
}

fn own_record(peer: &Peer) -> RecordBody {
    let record = MemberRecord {
        addr: peer.addr,
        generation: peer.generation,
        nonce: peer.nonce,
        name: Arc::from("other"),
        zone: Arc::from(""),
        addresses: Vec::new(),
        wire: (1, 4),
        software: Arc::from("0"),
        has_left: false,
        tags: Default::default(),
        restart: Default::default(),
    };
    RecordBody::Live(encode_member(&record).expect("small"))
}

#[test]
fn another_start_in_the_same_epoch_brings_no_instance_up_twice() {
    let observer = Observer::after(&[News::OwnRecord, News::Registered(0), News::NextNonce]);
    assert_eq!(observer.instances.len(), 1);
}

#[test]
fn instances_of_a_start_that_was_never_reported_do_not_go_down() {
    let observer = Observer::after(&[News::OwnRecord, News::NextEpoch, News::Registered(0), News::Down]);
    assert!(observer.instances.is_empty() && !observer.is_present);
}

#[test]
fn a_member_that_is_gone_returns_only_with_its_own_record() {
    for gone in [News::Down, News::Left] {
        assert!(!Observer::after(&[News::OwnRecord, gone, News::NextEpoch, News::Suspected]).is_present);
    }
}

fn any_news() -> impl Strategy<Value = News> {
    use News::*;
    let of_member = [NextEpoch, NextNonce, NextGeneration, OwnRecordWithdrawn, Suspected, Down, Left, Forgotten];
    prop_oneof![
        4 => proptest::sample::select(of_member.to_vec()),
        1 => Just(OwnRecord),
        2 => (0..3u8).prop_map(Registered),
        1 => (0..3u8).prop_map(Withdrawn),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn events_add_up_in_any_order_of_news(news in proptest::collection::vec(any_news(), 1..40)) {
        Observer::after(&news);
    }
}
