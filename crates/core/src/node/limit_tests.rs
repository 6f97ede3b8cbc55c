//! Tests of all limits that an unknown process or a faulty member can reach. What exceeds them must be dropped and
//! counted.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::records::storing::ORPHANS_KEPT;
use super::*;
use crate::effect::Fatal;
use crate::effect::StreamFailure;
use crate::membership::Generation;
use crate::membership::roster::{MEMBER_TOMBSTONES_MAX, MEMBERS_MAX};
use crate::records::MemberRecord;
use crate::records::rumors::RUMORS_MAX;
use crate::wire::{
    BodyRef, DatagramBuilder, DatagramKind, Fingerprints, Header, Hello, MEMBERS_BYTES, Proof, Record, RecordBody,
    Section, Sections, encode_instance, encode_member,
};
use crate::wire::{DeltaRequest, FrameRequest};

const NEIGHBOUR: Peer = Peer { id: NodeId(7), addr: addr(7), generation: Generation::first(1), nonce: 77 };

const fn addr(number: u16) -> SocketAddr {
    SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1)), number)
}

/// A node that gets only what a test passes in, and one neighbour that sends whatever the test wants.
struct NodeUnderTest {
    node: Node,
    out: Outbox,
    now: Time,
    sent: u64,
}

impl NodeUnderTest {
    fn new() -> Self {
        Self::with_id(NodeId(1))
    }

    fn with_id(id: NodeId) -> Self {
        let config = Config {
            cluster: Arc::from("c"),
            name: Arc::from("pressed"),
            zone: Arc::from(""),
            addr: addr(1),
            id,
            epoch: 1,
            nonce: 11,
            seed: 42,
            seeds: Vec::new(),
            must_join: false,
            remembered: Vec::new(),
            tuning: Default::default(),
        };
        let mut pressed =
            Self { node: Node::new(config, Time::ZERO), out: Outbox::default(), now: Time::ZERO, sent: 0 };
        pressed.handle_input(Input::Wake);
        pressed
    }

    /// Creates a node that knows the neighbour as a member.
    fn with_member() -> Self {
        let mut pressed = Self::new();
        pressed.node.add_reported(pressed.now, NEIGHBOUR, true, &mut pressed.out);
        pressed.rumors(&[member(NEIGHBOUR, false)]);
        assert_eq!(pressed.node.digest().live_members, 2);
        pressed
    }

    fn handle_input(&mut self, input: Input<'_>) {
        self.out.clear();
        // Ignore the error: refused inputs are counted, and the tests check the counters.
        let _ = self.node.handle(self.now, input, &mut self.out);
    }

    fn datagram(
        &mut self,
        from: SocketAddr,
        sender: &Peer,
        kind: DatagramKind,
        fill: impl FnOnce(&mut DatagramBuilder),
    ) {
        self.sent += 1;
        let mut outgoing = DatagramBuilder::new(&Header::new(kind, self.node.own.peer.cluster(), sender, self.sent));
        fill(&mut outgoing);
        let bytes = outgoing.finish();
        self.handle_input(Input::Datagram { from, bytes: &bytes });
    }

    fn rumors(&mut self, records: &[Vec<u8>]) {
        self.datagram(NEIGHBOUR.addr, &NEIGHBOUR, DatagramKind::Gossip, |out| {
            out.rumors(0, records.iter().map(Vec::as_slice)).expect("they fit");
        });
    }
}

fn member(peer: Peer, has_left: bool) -> Vec<u8> {
    let said = MemberRecord {
        addr: peer.addr,
        generation: peer.generation,
        nonce: peer.nonce,
        name: Arc::from(format!("m{}", peer.id.0)),
        zone: Arc::from(""),
        addresses: Vec::new(),
        wire: (1, 4),
        software: Arc::from("0"),
        has_left,
        tags: Default::default(),
        restart: Default::default(),
    };
    let bytes = encode_member(&said).expect("small");
    Record::encode(
        Owner { id: peer.id, epoch: peer.epoch() },
        &Key::member(),
        (1, 0),
        BodyRef::Live(&bytes),
        &Proof::default(),
    )
}

fn web(id: NodeId, key: u64, version: u64) -> Vec<u8> {
    let instance = crate::records::Instance::new("web", addr(80)).expect("valid");
    let bytes = encode_instance(&instance).expect("small");
    let key = Key::from(format!("k{key}").as_str());
    Record::encode(Owner { id, epoch: 1 }, &key, (version, 0), BodyRef::Live(&bytes), &Proof::default())
}

fn stranger(number: u64) -> Peer {
    Peer { id: NodeId(1_000_000 + number), addr: addr(9), generation: Generation::first(1), nonce: number }
}

#[test]
fn unknown_senders_get_hellos_up_to_a_limit() {
    let mut pressed = NodeUnderTest::new();
    for number in 0..crate::membership::join::CONTACTS_MAX as u64 + 100 {
        let from = addr(1_000 + number as u16);
        pressed.datagram(from, &stranger(number), DatagramKind::Gossip, |_| {});
    }
    let counters = pressed.node.counters();
    assert_eq!(pressed.node.queues().contacts, crate::membership::join::CONTACTS_MAX);
    assert_eq!(
        (counters.contacts_limited, counters.unknown_senders),
        (100, crate::membership::join::CONTACTS_MAX as u64 + 100)
    );
    assert_eq!(pressed.node.digest().live_members, 1, "none of them was added");
}

/// The addresses to which the node sent a Hello when it handled the last input.
fn asked(pressed: &NodeUnderTest) -> Vec<SocketAddr> {
    let hellos = pressed.out.datagrams.iter().filter(|datagram| datagram.bytes[0] == DatagramKind::Hello as u8);
    hellos.map(|datagram| datagram.to).collect()
}

#[test]
fn a_member_with_a_new_epoch_gets_a_hello() {
    let mut pressed = NodeUnderTest::with_member();
    let say = |pressed: &mut NodeUnderTest, epoch| {
        pressed.datagram(NEIGHBOUR.addr, &NEIGHBOUR, DatagramKind::Gossip, |out| {
            let epoch = Fingerprints::epoch_bits(epoch);
            out.fingerprints(Fingerprints { records: 0, members: 0, wants_answer: false, epoch }).expect("it fits");
        });
        pressed.handle_input(Input::Wake);
        asked(pressed)
    };
    assert_eq!(say(&mut pressed, NEIGHBOUR.epoch()), []);
    assert_eq!(say(&mut pressed, NEIGHBOUR.epoch() + 1), [NEIGHBOUR.addr]);
}

#[test]
fn a_copy_of_an_earlier_start_learns_of_the_later_one() {
    let later = Peer { generation: Generation::first(5), nonce: 78, ..NEIGHBOUR };
    let mut pressed = NodeUnderTest::new();
    pressed.node.add_reported(pressed.now, later, true, &mut pressed.out);
    pressed.datagram(later.addr, &later, DatagramKind::Gossip, |out| {
        out.rumors(0, [&member(later, false)[..]]).expect("it fits");
    });
    let from = addr(33);
    pressed.datagram(from, &NEIGHBOUR, DatagramKind::Gossip, |_| {});
    pressed.handle_input(Input::Wake);
    assert_eq!(asked(&pressed), [from], "gossip does not say which start is the later one");
    let hello = pressed.out.datagrams.iter().find(|datagram| datagram.to == from).expect("just asked").bytes.clone();
    let (_, body) = Header::read(&hello).expect("our own");
    let Some(Ok(Section::Hello(hello))) = Sections::new(body).next() else { panic!("a hello") };
    let answer = Hello { generation: NEIGHBOUR.generation, addr: from, ..hello };
    pressed.datagram(from, &NEIGHBOUR, DatagramKind::HelloBack, |out| out.hello(&answer, 0).expect("it fits"));
    let told =
        pressed.out.datagrams.iter().find(|datagram| datagram.to == from && datagram.nonce == Some(NEIGHBOUR.nonce));
    let (_, body) = Header::read(&told.expect("it is told").bytes).expect("our own");
    let Some(Ok(Section::Rumors { records, .. })) = Sections::new(body).next() else { panic!("a record") };
    assert_eq!(records[0].owner, Owner { id: NEIGHBOUR.id, epoch: 5 });
    assert_eq!(pressed.node.nonce_of(NEIGHBOUR.id), Some(later.nonce), "the later start is still the known one");
}

#[test]
fn hellos_are_answered_up_to_a_limit_and_an_answer_is_no_longer_than_the_question() {
    let mut pressed = NodeUnderTest::new();
    let hello = Hello { generation: Generation::first(1), addr: addr(9), wire: (1, 4), cookie: 1 };
    let mut answers = 0;
    for number in 0..u64::from(HELLOS_PER_SECOND) + 50 {
        pressed.datagram(addr(9), &stranger(number), DatagramKind::Hello, |out| out.hello(&hello, 0).expect("fits"));
        answers += pressed.out.datagrams.iter().filter(|datagram| datagram.to == addr(9)).count();
    }
    assert_eq!(answers, HELLOS_PER_SECOND as usize);
    assert_eq!(pressed.node.counters().hellos_limited, 50);
}

#[test]
fn an_answer_to_a_joining_member_names_settled_members() {
    let mut pressed = NodeUnderTest::with_member();
    let hello = Hello { generation: Generation::first(1), addr: addr(9), wire: (1, 4), cookie: 1 };
    let mut told = |room, seconds| {
        pressed.now = Time::ZERO + Duration::from_secs(seconds);
        let mut asked = 0;
        pressed.datagram(addr(9), &stranger(1), DatagramKind::Hello, |out| {
            out.hello(&hello, room).expect("fits");
            asked = out.len();
        });
        let answer = pressed.out.datagrams.iter().find(|datagram| datagram.to == addr(9)).expect("it is answered");
        assert!(answer.bytes.len() <= asked, "no answer is longer than its question");
        let (_, body) = Header::read(&answer.bytes).expect("our own");
        Sections::new(body).filter(|section| *section == Ok(Section::Members(vec![NEIGHBOUR]))).count()
    };
    assert_eq!([told(MEMBERS_BYTES, 0), told(MEMBERS_BYTES, 2), told(0, 2)], [0, 1, 0]);
}

#[test]
fn a_joining_member_asks_one_member_after_another_for_all_records() {
    let mut pressed = NodeUnderTest::new();
    pressed.datagram(NEIGHBOUR.addr, &NEIGHBOUR, DatagramKind::Gossip, |_| {});
    pressed.handle_input(Input::Wake);
    let hello =
        pressed.out.datagrams.iter().find(|datagram| datagram.to == NEIGHBOUR.addr).expect("just asked").bytes.clone();
    let (_, body) = Header::read(&hello).expect("our own");
    let Some(Ok(Section::Hello(hello))) = Sections::new(body).next() else { panic!("a hello") };
    let others: Vec<_> = (10..16).map(|number| Peer { addr: addr(number), ..stranger(number.into()) }).collect();
    pressed.datagram(NEIGHBOUR.addr, &NEIGHBOUR, DatagramKind::HelloBack, |out| {
        out.hello(&Hello { generation: NEIGHBOUR.generation, addr: NEIGHBOUR.addr, ..hello }, 0).expect("it fits");
        out.members(&others).expect("they fit");
    });
    assert_eq!(pressed.node.digest().live_members, 2, "the others have not answered yet");
    let mut asked = BTreeSet::new();
    for _ in 0..9 {
        let Some(request) = pressed.out.requests.pop() else { panic!("a request is always open") };
        asked.insert(request.to.id);
        pressed.handle_input(Input::Response { token: request.token, result: Err(StreamFailure::Refused) });
        pressed.now = pressed.now + Duration::from_millis(300);
        pressed.handle_input(Input::Wake);
    }
    assert_eq!(asked.len(), 7, "each of them");
}

#[test]
fn another_cluster_is_refused_up_to_a_limit() {
    let mut pressed = NodeUnderTest::new();
    for _ in 0..REFUSALS_PER_SECOND + 7 {
        let header = Header::new(DatagramKind::Gossip, pressed.node.own.peer.cluster() + 1, &NEIGHBOUR, 1);
        let other = DatagramBuilder::new(&header).finish();
        pressed.handle_input(Input::Datagram { from: addr(9), bytes: &other });
    }
    let counters = pressed.node.counters();
    assert_eq!((counters.refusals_sent, counters.refusals_limited), (u64::from(REFUSALS_PER_SECOND), 7));
}

#[test]
fn orphan_records_are_kept_up_to_a_limit() {
    let mut pressed = NodeUnderTest::with_member();
    for number in 0..ORPHANS_MAX as u64 + 10 {
        pressed.rumors(&[web(stranger(number).id, 1, 1)]);
    }
    assert_eq!(pressed.node.queues().orphan_records, ORPHANS_MAX);
    assert_eq!(pressed.node.counters().orphan_records_limited, 10);
    pressed.now = pressed.now + ORPHANS_KEPT + Duration::from_secs(2);
    pressed.handle_input(Input::Wake);
    assert_eq!(pressed.node.queues().orphan_records, 0, "their owners never appeared");
}

#[test]
fn record_changes_of_one_member_are_accepted_up_to_a_rate_limit() {
    let mut pressed = NodeUnderTest::with_member();
    let before = pressed.node.counters();
    let surplus = 500;
    for version in 2..2 + u64::from(CHANGES_AT_ONCE) + surplus {
        pressed.rumors(&[web(NEIGHBOUR.id, 1, version)]);
    }
    let counters = pressed.node.counters();
    let taken = counters.rumors_new - before.rumors_new;
    // The member's own record had already used up one of the allowed changes.
    assert_eq!(taken, u64::from(CHANGES_AT_ONCE) - 1);
    assert_eq!(counters.changes_limited, surplus + 1);
    let queues = pressed.node.queues();
    assert!(queues.rumors <= 3, "one key is one rumor, however often it changes: {queues:?}");
    pressed.now = pressed.now + Duration::from_secs(1);
    pressed.rumors(&[web(NEIGHBOUR.id, 1, 2 + u64::from(CHANGES_AT_ONCE) + surplus)]);
    assert_eq!(pressed.node.counters().rumors_new - before.rumors_new, taken + 1);
}

#[test]
fn rumors_are_remembered_up_to_a_limit() {
    let mut pressed = NodeUnderTest::with_member();
    for key in 0..RUMORS_MAX as u64 + 10 {
        pressed.rumors(&[web(NEIGHBOUR.id, key, key + 2)]);
    }
    assert_eq!(pressed.node.queues().rumors, RUMORS_MAX);
    assert!(pressed.node.counters().rumors_limited >= 10);
}

#[test]
fn leave_messages_of_unknown_members_are_kept_up_to_a_limit() {
    let mut pressed = NodeUnderTest::with_member();
    for number in 0..LEAVE_MESSAGES_MAX as u64 + 10 {
        pressed.rumors(&[member(stranger(number), true)]);
    }
    assert_eq!(pressed.node.queues().leave_messages, LEAVE_MESSAGES_MAX);
    assert_eq!(pressed.node.counters().leave_messages_limited, 10);
    pressed.rumors(&[member(NEIGHBOUR, true)]);
    assert_eq!(pressed.node.digest().live_members, 1, "the leave message of a known member still counts");
}

#[test]
fn members_are_added_up_to_a_limit() {
    let mut pressed = NodeUnderTest::with_member();
    for number in 0..MEMBERS_MAX as u64 + 5 {
        let peer = Peer { addr: addr(2_000), ..stranger(number) };
        pressed.node.add_reported(pressed.now, peer, false, &mut pressed.out);
        pressed.out.clear();
    }
    assert_eq!(pressed.node.queues().members, MEMBERS_MAX);
    assert_eq!(pressed.node.counters().members_limited, 6);
}

/// Adds strangers, each at an address of its own.
fn add_strangers(pressed: &mut NodeUnderTest, numbers: std::ops::Range<u64>) -> Vec<Peer> {
    let peers: Vec<_> = numbers.map(|number| Peer { addr: addr(100 + number as u16), ..stranger(number) }).collect();
    for peer in &peers {
        pressed.node.add_reported(pressed.now, *peer, false, &mut pressed.out);
    }
    peers
}

#[test]
fn members_that_have_left_make_room_first_and_present_ones_never() {
    let mut pressed = NodeUnderTest::new();
    let full = MEMBERS_MAX as u64;
    let peers = add_strangers(&mut pressed, 0..full);
    pressed.node.mark_down(pressed.now, peers[0], &mut pressed.out);
    pressed.now = pressed.now + Duration::from_secs(1);
    pressed.node.handle_left_member(pressed.now, peers[1], &mut pressed.out);
    let are_known =
        |pressed: &NodeUnderTest| [0, 1, 2].map(|index| pressed.node.reachability(peers[index].id).is_some());
    add_strangers(&mut pressed, full..full + 1);
    assert_eq!(are_known(&pressed), [true, false, true]);
    add_strangers(&mut pressed, full + 1..full + 3);
    assert_eq!(are_known(&pressed), [false, false, true]);
    assert_eq!((pressed.node.roster.present_len(), pressed.node.counters().members_limited), (MEMBERS_MAX, 1));
}

#[test]
fn a_joining_member_stops_if_the_cluster_is_full() {
    let config = Config { must_join: true, ..NodeUnderTest::new().node.config };
    let mut pressed = NodeUnderTest { node: Node::new(config, Time::ZERO), ..NodeUnderTest::new() };
    let is_fatal = |event: &Event| matches!(event, Event::Fatal(Fatal::ClusterFull { limit: MEMBERS_MAX }));
    add_strangers(&mut pressed, 0..MEMBERS_MAX as u64);
    assert!(!pressed.out.events.iter().any(is_fatal));
    add_strangers(&mut pressed, MEMBERS_MAX as u64..MEMBERS_MAX as u64 + 1);
    assert!(pressed.out.events.iter().any(is_fatal) && !pressed.node.is_ready());
}

#[test]
fn a_request_names_few_owners_and_the_others_stay_wanted() {
    let want: Vec<_> = (0..10_000).map(|id| DeltaRequest { id: NodeId(id), epoch: 1, since: 0, whole: true }).collect();
    let FrameRequest::Trade { want: named, .. } = NodeUnderTest::new().node.ask_for(&want) else { panic!("a trade") };
    assert!(named.len() < 500);
    assert_eq!([named, exchange::remaining_wants(&want, &[])].concat(), want);
}

#[test]
fn tombstones_are_kept_up_to_a_limit_and_the_oldest_goes_first() {
    let mut roster = Roster::new(NodeId(1));
    for number in 0..MEMBER_TOMBSTONES_MAX as u64 + 3 {
        roster.add_tombstone(NodeId(number), Generation::first(1), Time::ZERO + Duration::from_millis(number));
    }
    assert_eq!((roster.tombstones_len(), roster.tombstones_limited), (MEMBER_TOMBSTONES_MAX, 3));
    assert!(
        !roster.has_tombstone(NodeId(2), Generation::first(1)) && roster.has_tombstone(NodeId(3), Generation::first(1))
    );
}

#[test]
fn large_bodies_are_fetched_up_to_a_limit_at_once() {
    let mut pressed = NodeUnderTest::with_member();
    for key in 0..exchange::CONVERSATIONS_MAX as u64 + 10 {
        let body = RecordBody::Large { len: 2_000, hash: key };
        let record = Record {
            owner: Owner { id: NEIGHBOUR.id, epoch: 1 },
            key: Key::from(format!("k{key}").as_str()),
            version: key + 2,
            superseded: 0,
            body,
            proof: Proof::default(),
        };
        let now = pressed.now;
        pressed.node.store_record(now, record, None, Some(NEIGHBOUR), &mut pressed.out);
    }
    assert_eq!(pressed.node.queues().conversations, exchange::CONVERSATIONS_MAX);
    assert!(pressed.node.counters().bodies_limited >= 10);
}

/// Damages the bytes of a valid message: changes a few, and cuts off the end.
fn damage(mut bytes: Vec<u8>, changes: &[(proptest::sample::Index, u8)], keep: proptest::sample::Index) -> Vec<u8> {
    for (at, to) in changes {
        if !bytes.is_empty() {
            let at = at.index(bytes.len());
            bytes[at] = *to;
        }
    }
    bytes.truncate(keep.index(bytes.len() + 1).max(bytes.len() / 2));
    bytes
}

proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(64))]

    #[test]
    fn no_datagram_can_do_more_than_be_refused(
        bodies in proptest::collection::vec(proptest::collection::vec(proptest::prelude::any::<u8>(), 0..300), 1..8),
        changes in proptest::collection::vec(proptest::prelude::any::<(proptest::sample::Index, u8)>(), 0..6),
        keep: proptest::sample::Index,
    ) {
        let mut pressed = NodeUnderTest::with_member();
        for body in &bodies {
            let bytes = crate::wire::gossip_datagram("c", &NEIGHBOUR, body);
            pressed.handle_input(Input::Datagram { from: NEIGHBOUR.addr, bytes: &bytes });
            pressed.handle_input(Input::Datagram { from: addr(9), bytes: body });
        }
        let header = Header::new(DatagramKind::Gossip, pressed.node.own.peer.cluster(), &NEIGHBOUR, 1);
        let mut outgoing = DatagramBuilder::new(&header);
        outgoing.rumors(7, [&web(NEIGHBOUR.id, 1, 2)[..], &member(stranger(1), false)]).expect("they fit");
        let bytes = damage(outgoing.finish(), &changes, keep);
        pressed.handle_input(Input::Datagram { from: NEIGHBOUR.addr, bytes: &bytes });
        pressed.now = pressed.now + Duration::from_secs(2);
        pressed.handle_input(Input::Wake);
        proptest::prop_assert_eq!(pressed.node.counters().bugs, 0);
    }

    #[test]
    fn no_question_or_answer_can_do_more_than_be_refused(
        junk in proptest::collection::vec(proptest::prelude::any::<u8>(), 0..300),
        changes in proptest::collection::vec(proptest::prelude::any::<(proptest::sample::Index, u8)>(), 0..6),
        keep: proptest::sample::Index,
    ) {
        let mut pressed = NodeUnderTest::with_member();
        let mut asker = NodeUnderTest::with_id(NodeId(7));
        asker.rumors(&[member(NEIGHBOUR, false)]);
        asker.node.pull_from(asker.now, NEIGHBOUR, &mut asker.out);
        let question = asker.out.requests.pop().expect("a pull is a question").bytes;
        for bytes in [question.clone(), damage(question.to_vec(), &changes, keep).into(), junk.clone().into()] {
            pressed.handle_input(Input::Request { from: NEIGHBOUR.addr, token: 1, bytes });
            proptest::prop_assert_eq!(pressed.out.replies.len(), 1, "every question is answered or refused, once");
        }
        pressed.handle_input(Input::Request { from: NEIGHBOUR.addr, token: 1, bytes: question });
        let answer = pressed.out.replies.pop().and_then(|reply| reply.bytes).expect("a pull is answered");
        for bytes in [damage(answer.to_vec(), &changes, keep), junk] {
            let mut asker = NodeUnderTest::with_member();
            asker.out.clear();
            asker.node.pull_from(asker.now, NEIGHBOUR, &mut asker.out);
            let token = asker.out.requests.pop().expect("a pull is a question").token;
            asker.handle_input(Input::Response { token, result: Ok(bytes.into()) });
            asker.handle_input(Input::Response { token, result: Ok(answer.clone()) });
            asker.handle_input(Input::Wake);
            proptest::prop_assert_eq!(asker.node.counters().bugs, 0);
        }
    }
}
