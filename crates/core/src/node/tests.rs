//! Tests with a few nodes that exchange messages without delay or loss. Each checks what follows from one input. The
//! simulator covers time, packet loss and chance among many nodes.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use proptest::prelude::*;

use super::*;
use crate::effect::{GoneReason, StreamFailure};
use crate::membership::{EPOCH_MAX, Generation};
use crate::messaging::MessagingEvent;
use crate::records::{Instance, RecordContent};
use crate::wire::{
    BodyRef, DatagramBuilder, DatagramKind, HEADER_BYTES, Header, Hello, Proof, Record, RecordBody, cluster_tag,
    future_version,
};

pub(super) struct TestNodes {
    now: Time,
    nodes: BTreeMap<SocketAddr, Node>,
    events: Vec<(SocketAddr, Event)>,
    messaging_events: Vec<(SocketAddr, MessagingEvent)>,
    /// Every datagram that was sent, with the addresses of its sender and its receiver.
    datagrams: Vec<(SocketAddr, SocketAddr, Vec<u8>)>,
    asks: Vec<Bytes>,
    errors: Vec<InputError>,
    /// Nodes that pretend to be of a newer version.
    newer: Vec<SocketAddr>,
    /// Nodes that take datagrams, but no requests.
    busy: Vec<SocketAddr>,
    /// With this, the link is slow: a larger answer is refused after 5 s.
    answer_bytes_max: usize,
    /// An address at which each node reaches itself.
    bridge: Option<SocketAddr>,
}

pub(super) fn addr(n: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], n))
}

pub(super) fn config(n: u16, epoch: u64, seeds: &[u16]) -> Config {
    Config {
        cluster: "test".into(),
        name: format!("n{n}").into(),
        zone: "".into(),
        addr: addr(n),
        id: NodeId(u64::from(n)),
        epoch,
        nonce: epoch << 32 | u64::from(n) << 8 | 7,
        seed: u64::from(n),
        seeds: seeds.iter().map(|n| addr(*n)).collect(),
        must_join: false,
        remembered: Vec::new(),
        tuning: Tuning::default(),
    }
}

fn instance(id: &str, meta_bytes: usize) -> Arc<Instance> {
    let instance = Instance::new("web", addr(80)).expect("valid").with_id(id).with_meta("m", "x".repeat(meta_bytes));
    Arc::new(instance)
}

impl TestNodes {
    fn new() -> Self {
        Self {
            now: Time::ZERO + Duration::from_secs(1),
            nodes: BTreeMap::new(),
            events: Vec::new(),
            messaging_events: Vec::new(),
            datagrams: Vec::new(),
            asks: Vec::new(),
            errors: Vec::new(),
            newer: Vec::new(),
            busy: Vec::new(),
            answer_bytes_max: usize::MAX,
            bridge: None,
        }
    }

    /// Starts `count` nodes with the numbers from 1. All others join through the first.
    pub(super) fn joined(count: u16) -> Self {
        let mut nodes = Self::new();
        for n in 1..=count {
            nodes.start(config(n, 1, if n == 1 { &[] } else { &[1] }));
            nodes.run(Duration::from_millis(50));
        }
        nodes
    }

    pub(super) fn start(&mut self, config: Config) {
        self.start_with(config, Input::Wake);
    }

    /// Starts a node with an input that it must have before it joins.
    pub(super) fn start_with(&mut self, mut config: Config, first: Input<'_>) {
        let at = config.addr;
        config.tuning.wire_newest += u8::from(self.newer.contains(&at));
        let node = future_version::with_version(self.newer.contains(&at), || Node::new(config, self.now));
        self.nodes.insert(at, node);
        self.handle_input(at, first).expect("accepted");
    }

    pub(super) fn events(&self) -> &[(SocketAddr, Event)] {
        &self.events
    }

    pub(super) fn now(&self) -> Time {
        self.now
    }

    pub(super) fn node(&self, n: u16) -> &Node {
        &self.nodes[&addr(n)]
    }

    /// Passes `input` to a node, and delivers all messages that follow from it.
    pub(super) fn handle_input(&mut self, at: SocketAddr, input: Input<'_>) -> Result<(), InputError> {
        let mut output = NodeOutput::default();
        let node = self.nodes.get_mut(&at).expect("a node");
        let result = future_version::with_version(self.newer.contains(&at), || node.step(self.now, input, &mut output));
        output.unpack_reports();
        self.messaging_events.extend(output.messaging.into_iter().map(|event| (at, event)));
        let mut todo = VecDeque::from([(at, output.outbox)]);
        while let Some((from, out)) = todo.pop_front() {
            self.events.extend(out.events.into_iter().map(|event| (from, event)));
            for datagram in out.datagrams {
                self.datagrams.push((from, datagram.to, datagram.bytes.clone()));
                let (to, from) = self.route(datagram.to, from);
                todo.extend(self.deliver(to, Input::Datagram { from, bytes: &datagram.bytes }));
            }
            for request in out.requests {
                self.asks.push(request.bytes.clone());
                let (to, source) = self.route(request.to.addr, from);
                let asked = self.deliver(to, Input::Request { from: source, token: 0, bytes: request.bytes });
                let (asked, reply) = match asked {
                    Some((at, mut out)) => {
                        let reply = out.replies.pop().and_then(|reply| reply.bytes).ok_or(StreamFailure::Refused);
                        (Some((at, out)), reply)
                    }
                    None => (None, Err(StreamFailure::Connection)),
                };
                todo.extend(asked);
                let is_too_slow = reply.as_ref().is_ok_and(|bytes| bytes.len() > self.answer_bytes_max);
                if is_too_slow {
                    self.now = self.now + Duration::from_secs(5);
                }
                let reply = if is_too_slow { Err(StreamFailure::Refused) } else { reply };
                todo.extend(self.deliver(from, Input::Response { token: request.token, result: reply }));
            }
        }
        result
    }

    /// The node that gets a message, and the source address that it sees.
    fn route(&self, to: SocketAddr, from: SocketAddr) -> (SocketAddr, SocketAddr) {
        if Some(to) == self.bridge { (from, to) } else { (to, from) }
    }

    fn deliver(&mut self, at: SocketAddr, input: Input<'_>) -> Option<(SocketAddr, Outbox)> {
        let mut output = NodeOutput::default();
        let is_refused = self.busy.contains(&at) && matches!(input, Input::Request { .. });
        let node = self.nodes.get_mut(&at).filter(|_| !is_refused)?;
        if let Err(error) =
            future_version::with_version(self.newer.contains(&at), || node.step(self.now, input, &mut output))
        {
            self.errors.push(error);
        }
        output.unpack_reports();
        self.messaging_events.extend(output.messaging.into_iter().map(|event| (at, event)));
        Some((at, output.outbox))
    }

    /// Stops a process without a leave message.
    pub(super) fn stop(&mut self, n: u16) {
        self.nodes.remove(&addr(n));
    }

    /// Lets time pass while a process stands still. Datagrams to it are lost.
    pub(super) fn pause(&mut self, n: u16, span: Duration) {
        self.pause_during(n, |nodes| nodes.run(span));
    }

    pub(super) fn pause_during(&mut self, n: u16, meanwhile: impl FnOnce(&mut Self)) {
        let node = self.nodes.remove(&addr(n)).expect("a node");
        meanwhile(self);
        self.nodes.insert(addr(n), node);
    }

    /// Lets time pass, with every wake-up on time.
    pub(super) fn run(&mut self, span: Duration) {
        let end = self.now + span;
        while let Some((at, due)) =
            self.nodes.iter().filter_map(|(at, node)| Some((*at, node.next_wake()?))).min_by_key(|(_, due)| *due)
        {
            if due > end {
                break;
            }
            self.now = self.now.max(due);
            self.handle_input(at, Input::Wake).expect("no bug");
        }
        self.now = end;
    }

    pub(super) fn node_mut(&mut self, n: u16) -> &mut Node {
        self.nodes.get_mut(&addr(n)).expect("a node")
    }

    pub(super) fn events_of(&self, n: u16) -> impl Iterator<Item = &Event> {
        self.events.iter().filter(move |(at, _)| *at == addr(n)).map(|(_, event)| event)
    }

    pub(super) fn messaging_events_of(&self, n: u16) -> impl Iterator<Item = &MessagingEvent> {
        self.messaging_events.iter().filter(move |(at, _)| *at == addr(n)).map(|(_, event)| event)
    }

    fn is_agreed(&self) -> bool {
        let mut digests = self.nodes.values().map(Node::digest);
        let first = digests.next();
        digests.all(|digest| Some(digest) == first)
    }
}

#[test]
fn a_member_that_reaches_itself_at_the_address_of_its_seed_says_so_and_joins_only_after_the_seed_has_moved() {
    let (mut nodes, bridge) = (TestNodes::joined(1), addr(99));
    nodes.bridge = Some(bridge);
    nodes.handle_input(addr(1), Input::ChangeAddress(bridge)).unwrap();
    nodes.start(Config { must_join: true, ..config(2, 1, &[1]) });
    nodes.run(Duration::from_secs(10));
    assert!(!nodes.node(2).is_ready());
    assert!(
        nodes
            .events_of(2)
            .any(|event| matches!(event, Event::Warning(Warning::ReachesItself { addr }) if *addr == bridge))
    );
    nodes.handle_input(addr(1), Input::ChangeAddress(addr(1))).unwrap();
    nodes.run(Duration::from_secs(5));
    assert!(nodes.node(2).is_ready());
    assert_eq!(nodes.node(1).digest(), nodes.node(2).digest());
}

#[test]
fn a_recorded_hello_of_a_later_start_stops_no_member() {
    let mut nodes = TestNodes::joined(3);
    let me = nodes.node(2).peer();
    let earlier = Peer { generation: Generation::first(9), nonce: 77, ..me };
    let mut hello = DatagramBuilder::new(&Header::new(DatagramKind::Hello, cluster_tag("test"), &earlier, 1));
    let said = Hello { generation: earlier.generation, addr: me.addr, wire: (1, 4), cookie: 5 };
    hello.hello(&said, 0).expect("a hello fits a datagram");
    let bytes = hello.finish();
    nodes.handle_input(addr(2), Input::Datagram { from: addr(99), bytes: &bytes }).expect("it is a hello");
    nodes.run(Duration::from_secs(10));
    assert!(!nodes.events_of(2).any(|event| matches!(event, Event::Fatal(_))));
    assert_eq!(nodes.node(1).digest().live_members, 3);
}

#[test]
fn a_member_that_joins_knows_all_records_and_is_known() {
    let mut nodes = TestNodes::joined(5);
    nodes.handle_input(addr(2), Input::Register(instance("a", 10))).expect("registered");
    nodes.run(Duration::from_millis(20));
    nodes.start(config(6, 1, &[1]));
    nodes.run(Duration::from_millis(50));
    assert!(nodes.is_agreed());
    assert_eq!(nodes.node(6).digest().live_members, 6);
    assert_eq!(nodes.node(6).digest().live_records, 7);
    assert!(nodes.nodes.values().all(Node::is_ready));
    let ups = nodes.events_of(6).filter(|event| matches!(event, Event::MemberUp(_))).count();
    assert_eq!(ups, 6, "each member once");
}

#[test]
fn quick_changes_of_an_instance_send_no_member_to_its_owner() {
    let mut nodes = TestNodes::joined(40);
    nodes.run(Duration::from_secs(5));
    let before = nodes.asks.len();
    for bytes in 1..=3 {
        nodes.handle_input(addr(7), Input::Register(instance("a", bytes))).expect("registered");
    }
    nodes.run(Duration::from_secs(3));
    assert!(nodes.is_agreed());
    assert_eq!(nodes.asks.len(), before, "with gaps in their versions, most members ask the owner");
}

/// The newer nodes send a section, a field in their records and a kind of record that the others do not know, and say
/// that they speak two wire versions. All of this must reach every node, also by way of nodes that cannot read it.
#[test]
fn a_node_of_a_newer_version_lives_in_the_same_cluster() {
    let mut nodes = TestNodes::new();
    nodes.newer = vec![addr(1), addr(4)];
    for n in 1..=5 {
        nodes.start(config(n, 1, if n == 1 { &[] } else { &[1] }));
        nodes.run(Duration::from_millis(50));
    }
    let of_a_new_kind = Instance::new(future_version::NEW_KIND, addr(80)).expect("valid").with_id("new");
    for (n, instance) in [
        (4, instance("small", 10)),
        (4, instance("big", 20_000)),
        (4, Arc::new(of_a_new_kind)),
        (2, instance("old", 10)),
        (2, instance("old-big", 20_000)),
    ] {
        nodes.handle_input(addr(n), Input::Register(instance)).expect("registered");
    }
    nodes.run(Duration::from_secs(60));
    nodes.start(config(6, 1, &[2]));
    nodes.run(Duration::from_secs(60));
    assert!(nodes.is_agreed());
    assert_eq!((nodes.node(6).digest().live_members, nodes.node(6).digest().live_records), (6, 11));
    for n in 1..=6 {
        let counters = nodes.node(n).counters();
        assert_eq!((counters.members_down, counters.malformed, counters.other_version), (0, 0, 0), "at {n}");
        assert!(counters.unknown_sections > 0, "nothing newer came to {n}");
        let ups = nodes.events_of(n).filter(|event| matches!(event, Event::ServiceUp { .. })).count();
        assert_eq!(ups, 4, "at {n}: each but the one of a new kind, once");
        assert!(!nodes.events_of(n).any(|event| matches!(event, Event::Warning(_) | Event::Fatal(_))), "at {n}");
    }
    nodes.handle_input(addr(4), Input::Leave).expect("left");
    nodes.nodes.remove(&addr(4));
    nodes.run(Duration::from_secs(5));
    assert!(nodes.is_agreed());
    assert_eq!(nodes.node(6).digest().live_records, 7);
}

#[test]
fn a_large_record_reaches_everybody_over_streams() {
    let mut nodes = TestNodes::joined(6);
    nodes.handle_input(addr(3), Input::Register(instance("big", 20_000))).expect("registered");
    nodes.run(Duration::from_millis(50));
    assert!(nodes.is_agreed());
    assert_eq!(nodes.node(1).digest().live_records, 7);
    assert!(nodes.datagrams.iter().all(|(_, _, bytes)| bytes.len() <= crate::wire::DATAGRAM_BYTES_MAX));
    assert!(nodes.node(1).counters().bodies_fetched + nodes.node(2).counters().bodies_fetched > 0);
}

#[test]
fn a_record_above_the_limit_is_refused_and_changes_nothing() {
    let mut nodes = TestNodes::joined(1);
    let before = nodes.node(1).digest();
    let refused = nodes.handle_input(addr(1), Input::Register(instance("big", 65 * 1024)));
    assert!(matches!(refused, Err(InputError::RecordTooLarge { bytes, limit: 65_536 }) if bytes > 65_536));
    assert_eq!(nodes.node(1).digest(), before);
}

#[test]
fn changes_that_come_too_fast_are_refused_and_counted() {
    let mut nodes = TestNodes::joined(1);
    let refused = (0..OWN_CHANGES_AT_ONCE + 5)
        .filter(|n| nodes.handle_input(addr(1), Input::Register(instance("a", *n as usize % 9))).is_err())
        .count();
    assert_eq!(refused, 5);
    assert_eq!(nodes.node(1).counters().own_changes_limited, 5);
}

#[test]
fn a_leave_message_removes_the_instances_at_once() {
    let mut nodes = TestNodes::joined(5);
    nodes.handle_input(addr(2), Input::Register(instance("a", 10))).expect("registered");
    nodes.run(Duration::from_millis(20));
    nodes.handle_input(addr(2), Input::Leave).expect("left");
    nodes.run(Duration::from_millis(20));
    nodes.nodes.remove(&addr(2));
    assert!(nodes.is_agreed());
    let gone = |event: &&Event| matches!(event, Event::ServiceDown { reason: GoneReason::OwnerLeft, .. });
    assert_eq!(nodes.events_of(5).filter(gone).count(), 1);
    nodes.run(Duration::from_secs(60));
    assert_eq!(nodes.node(1).digest().live_members, 4, "and it stays gone");
    assert_eq!(nodes.node(1).counters().members_down, 0);
}

#[test]
fn a_member_that_joins_under_a_taken_name_stops() {
    let mut nodes = TestNodes::joined(3);
    nodes.start(Config { name: "n2".into(), ..config(9, 1, &[1]) });
    nodes.run(Duration::from_secs(3));
    let fatal = |event: &Event| matches!(event, Event::Fatal(Fatal::DuplicateName { id: NodeId(2), .. }));
    assert!(nodes.events_of(9).any(fatal));
    assert!(!nodes.events_of(9).any(|event| matches!(event, Event::Ready)), "it never was ready");
    assert!(!nodes.events_of(2).any(|event| matches!(event, Event::Fatal(_))), "the member that had the name goes on");
}

#[test]
fn the_name_of_a_dead_member_is_free() {
    let mut nodes = TestNodes::joined(3);
    nodes.nodes.remove(&addr(2));
    nodes.start(Config { name: "n2".into(), ..config(9, 1, &[1]) });
    nodes.run(Duration::from_secs(4));
    assert!(nodes.node(9).is_ready());
    assert!(!nodes.events.iter().any(|(_, event)| matches!(event, Event::Fatal(_))));
}

/// Both processes are alive and have an instance. Neither may end or lose its instance.
#[test]
fn of_two_processes_with_one_id_the_earlier_takes_a_new_one() {
    let mut nodes = TestNodes::joined(3);
    nodes.handle_input(addr(2), Input::Register(instance("of-2", 1))).expect("registered");
    nodes.start(Config { id: NodeId(2), addr: addr(9), name: "n9".into(), ..config(9, 5, &[1]) });
    nodes.handle_input(addr(9), Input::Register(instance("of-9", 1))).expect("registered");
    nodes.run(Duration::from_secs(5));
    assert!(!nodes.events.iter().any(|(_, event)| matches!(event, Event::Fatal(_))));
    let taken = nodes.node(2).peer().id;
    assert_eq!((nodes.node(9).peer().id, taken == NodeId(2)), (NodeId(2), false));
    let told = |event: &&Event| matches!(event, Event::Warning(Warning::IdReplaced { id: NodeId(2), .. }));
    assert_eq!(nodes.events_of(2).filter(told).count(), 1);
    assert!(nodes.is_agreed());
    let owners: BTreeMap<_, _> =
        nodes.node(3).live_records().into_iter().map(|(owner, key, _)| (key, owner.id)).collect();
    assert_eq!((owners[&"of-2".into()], owners[&"of-9".into()]), (taken, NodeId(2)));
    assert_eq!(nodes.node(3).digest().live_members, 4);
}

/// Makes member 3 pass on a forged record in the name of another member.
fn send_forged_record(nodes: &mut TestNodes, to: u16, owner: Owner, key: &str, version: Version, said: &Bytes) {
    let record = Record::encode(owner, &key.into(), (version, 0), BodyRef::Live(said), &Proof::default());
    let liar = nodes.node(3).peer();
    let mut builder = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag("test"), &liar, 99));
    builder.rumors(nodes.node(to).roster.position(), [&record[..]]).expect("fits");
    let bytes = builder.finish();
    nodes.handle_input(addr(to), Input::Datagram { from: addr(3), bytes: &bytes }).expect("a known sender");
}

/// The records of a copy of member 2 have the same id and the same epoch as those of member 2 itself. So only a newer
/// version from member 2 replaces them.
#[test]
fn records_of_a_copy_started_in_the_same_second_are_withdrawn() {
    let mut nodes = TestNodes::joined(3);
    let said = crate::wire::encode_instance(&instance("ghost", 1)).expect("small");
    send_forged_record(&mut nodes, 1, Owner { id: NodeId(2), epoch: 1 }, "ghost", 9, &said);
    nodes.run(Duration::from_secs(5));
    let lists = |n| nodes.node(n).live_records().iter().any(|(_, key, _)| key.as_str() == "ghost");
    assert!(!lists(1) && !lists(2), "the owner never published it");
    for n in 1..=3 {
        assert_eq!(nodes.node(n).table.gaps(nodes.now()).count(), 0, "{n} misses the versions that the owner skipped");
    }
}

#[test]
fn a_forged_withdrawal_is_repaired_after_its_tombstone_has_expired() {
    let mut nodes = TestNodes::joined(3);
    nodes.handle_input(addr(2), Input::Register(instance("web", 1))).expect("registered");
    nodes.run(Duration::from_secs(5));
    let (now, owner, body) = (nodes.now(), Owner { id: NodeId(2), epoch: 1 }, RecordBody::Gone);
    let forged = Record { owner, key: "web".into(), version: 50, superseded: 0, body, proof: Proof::default() };
    for n in [1, 3] {
        nodes.node_mut(n).table.merge(&forged, now);
        nodes.node_mut(n).table.forget_tombstones(now + Duration::from_secs(1), Duration::ZERO);
    }
    nodes.run(Duration::from_secs(20));
    assert_eq!(nodes.node(1).live_records(), nodes.node(2).live_records());
}

/// The owner compares its records only with its neighbours, so it does not see the forged version by itself.
#[test]
fn a_forged_withdrawal_that_has_expired_far_from_its_owner_is_repaired() {
    let mut nodes = TestNodes::joined(12);
    nodes.run(Duration::from_secs(2));
    let owner = Owner { id: NodeId(2), epoch: 1 };
    let observes = |a: u16, b: u16| nodes.node(a).observed() == Some(NodeId(b.into()));
    let far = (3..=12).find(|n| !observes(2, *n) && !observes(*n, 2)).expect("most are no neighbours");
    let (body, now) = (RecordBody::Gone, nodes.now);
    let forged = Record { owner, key: Key::member(), version: 50, superseded: 0, body, proof: Proof::default() };
    nodes.node_mut(far).table.merge(&forged, now);
    nodes.node_mut(far).table.forget_tombstones(now + Duration::from_secs(1), Duration::ZERO);
    nodes.run(Duration::from_secs(15));
    assert!(nodes.is_agreed());
}

#[test]
fn a_forged_record_with_a_version_that_its_owner_skipped_is_replaced() {
    let mut nodes = TestNodes::joined(4);
    nodes.handle_input(addr(2), Input::Register(instance("web", 1))).expect("registered");
    let owner = Owner { id: NodeId(2), epoch: 1 };
    let said = |id| crate::wire::encode_instance(&instance(id, 9)).expect("small");
    send_forged_record(&mut nodes, 2, owner, "ghost", 100, &said("ghost"));
    nodes.run(Duration::from_secs(5));
    let (now, body) = (nodes.now(), RecordBody::Live(said("web")));
    let forged = Record { owner, key: "web".into(), version: 50, superseded: 0, body, proof: Proof::default() };
    nodes.node_mut(1).table.merge(&forged, now);
    nodes.run(Duration::from_secs(10));
    assert!(nodes.is_agreed());
}

#[test]
fn a_forged_record_with_the_version_of_the_real_one_is_replaced() {
    let mut nodes = TestNodes::joined(4);
    let (now, owner) = (nodes.now(), Owner { id: NodeId(2), epoch: 1 });
    let body = RecordBody::Live(crate::wire::encode_instance(&instance("web", 9)).expect("small"));
    let forged = Record { owner, key: "web".into(), version: 2, superseded: 0, body, proof: Proof::default() };
    nodes.node_mut(1).table.merge(&forged, now);
    nodes.handle_input(addr(2), Input::Register(instance("web", 1))).expect("registered");
    nodes.run(Duration::from_secs(20));
    assert!(nodes.is_agreed());
}

#[test]
fn a_forged_record_of_the_largest_version_does_not_silence_its_owner() {
    for told in [1, 2] {
        let mut nodes = TestNodes::joined(4);
        nodes.handle_input(addr(2), Input::Register(instance("web", 1))).expect("registered");
        nodes.run(Duration::from_millis(50));
        let said = crate::wire::encode_instance(&instance("web", 600)).expect("small");
        send_forged_record(&mut nodes, told, Owner { id: NodeId(2), epoch: 1 }, "web", crate::wire::VERSION_MAX, &said);
        nodes.run(Duration::from_secs(5));
        nodes.handle_input(addr(2), Input::Register(instance("later", 1))).expect("registered");
        nodes.run(Duration::from_secs(1));
        assert!(nodes.is_agreed(), "told {told}");
        let key = Key::from("web");
        for n in [1, 4] {
            assert!(nodes.node(n).live_records().iter().any(|(_, key, _)| key.as_str() == "later"), "{n}, told {told}");
            let Some(RecordContent::Instance(web)) = nodes.node(n).table.content(NodeId(2), &key) else {
                panic!("no web")
            };
            assert_eq!(web.meta["m"].len(), 1, "the owner's record counts at {n}, told {told}");
        }
    }
}

/// Fingerprints do not include tombstones, so they do not show the forged one. If the owner did not replace it, later
/// records of the owner would have lower versions than the tombstone, and would be ignored once it is deleted.
#[test]
fn the_owner_replaces_a_forged_withdrawal() {
    let mut nodes = TestNodes::joined(3);
    let (now, owner) = (nodes.now(), Owner { id: NodeId(2), epoch: 1 });
    let forged = Record {
        owner,
        key: "ghost".into(),
        version: 50,
        superseded: 0,
        body: RecordBody::Gone,
        proof: Proof::default(),
    };
    nodes.node_mut(1).table.merge(&forged, now);
    nodes.run(Duration::from_secs(5));
    nodes.handle_input(addr(2), Input::Register(instance("later", 1))).expect("registered");
    let said = nodes.node(2).own_records();
    assert!(said.iter().any(|(key, version)| key.as_str() == "later" && *version > 50), "{said:?}");
}

/// No epoch is larger than the one in the claim, so the member cannot go on as a later start.
#[test]
fn a_claim_of_the_largest_epoch_ends_no_process_and_costs_no_instance() {
    for (told, lives_at) in [(1, 2), (1, 77), (2, 2), (2, 77)] {
        let mut nodes = TestNodes::joined(4);
        nodes.handle_input(addr(2), Input::Register(instance("web", 1))).expect("registered");
        nodes.run(Duration::from_millis(50));
        let claim = crate::records::MemberRecord {
            addr: addr(lives_at),
            generation: Generation::first(EPOCH_MAX),
            nonce: 666,
            name: "n2".into(),
            zone: "".into(),
            addresses: Vec::new(),
            wire: (1, 4),
            software: "".into(),
            has_left: false,
            tags: Default::default(),
            restart: Default::default(),
        };
        let said = crate::wire::encode_member(&claim).expect("small");
        send_forged_record(&mut nodes, told, Owner { id: NodeId(2), epoch: EPOCH_MAX }, "", 1, &said);
        nodes.run(Duration::from_secs(60));
        let what = format!("told {told}, reported at {lives_at}");
        assert!(!nodes.events.iter().any(|(_, event)| matches!(event, Event::Fatal(_))), "{what}");
        assert!(nodes.is_agreed(), "{what}");
        let live = nodes.node(4).live_records();
        let owners: Vec<_> =
            live.iter().filter(|(_, key, _)| key.as_str() == "web").map(|(owner, ..)| owner.id).collect();
        assert_eq!(owners, [nodes.node(2).peer().id], "{what}");
    }
}

#[test]
fn a_seed_is_joining_until_another_one_answers() {
    let mut nodes = TestNodes::new();
    nodes.start(Config { must_join: true, ..config(1, 1, &[1]) });
    nodes.run(Duration::from_secs(60));
    assert!(!nodes.node(1).is_ready(), "another seed has a name that cannot be resolved yet");
    nodes.handle_input(addr(1), Input::Seeds { addrs: vec![addr(1), addr(2)], are_all: true }).expect("taken");
    nodes.run(Duration::from_secs(60));
    assert!(!nodes.node(1).is_ready());
    nodes.start(config(2, 1, &[1, 2]));
    nodes.run(Duration::from_secs(5));
    assert!(nodes.node(1).is_ready() && nodes.node(2).is_ready() && nodes.is_agreed());
}

#[test]
fn a_member_that_starts_alone_is_ready_and_joins_later() {
    let mut nodes = TestNodes::new();
    nodes.start(config(1, 1, &[2]));
    nodes.run(Duration::from_secs(10));
    nodes.handle_input(addr(1), Input::StartAlone).expect("it may");
    assert!(nodes.node(1).is_ready());
    nodes.start(config(2, 1, &[]));
    nodes.handle_input(addr(2), Input::Register(instance("web", 1))).expect("registered");
    nodes.run(Duration::from_secs(5));
    assert!(nodes.is_agreed());
    assert_eq!(nodes.node(1).digest().live_records, 3);
}

#[test]
fn a_member_does_not_start_alone_until_its_pull_ends_or_its_source_is_gone() {
    for is_gone in [false, true] {
        let mut nodes = TestNodes::joined(1);
        nodes.busy.push(addr(1));
        nodes.start(config(2, 1, &[1]));
        nodes.run(Duration::from_secs(1));
        nodes.handle_input(addr(2), Input::StartAlone).expect("it may");
        assert!(!nodes.node(2).is_ready());
        if is_gone {
            nodes.stop(1);
        } else {
            nodes.busy.clear();
        }
        nodes.run(Duration::from_secs(120));
        assert!(nodes.node(2).is_ready(), "{is_gone}");
    }
}

#[test]
fn a_change_that_reaches_all_members_shows_no_difference() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(20));
    let differences = |nodes: &TestNodes| (1..=6).map(|n| nodes.node(n).counters().fingerprints_different).sum::<u64>();
    let before = differences(&nodes);
    nodes.handle_input(addr(2), Input::Register(instance("new", 1))).expect("registered");
    nodes.run(Duration::from_secs(1));
    assert!(nodes.is_agreed());
    assert_eq!(differences(&nodes), before);
}

/// Registers ten instances at the second member, and lets gossip spread them.
fn register_ten(nodes: &mut TestNodes) {
    for number in 0..10 {
        nodes.handle_input(addr(2), Input::Register(instance(&format!("new-{number}"), 1))).expect("registered");
    }
    nodes.run(Duration::from_millis(20));
}

#[test]
fn many_records_are_not_repeated_to_members_that_have_them() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(20));
    register_ten(&mut nodes);
    assert!(nodes.is_agreed());
    // The owner has not heard yet that the others have the records.
    let sent = |nodes: &TestNodes| [1, 3, 4, 5, 6].map(|n| nodes.node(n).counters().rumors_sent);
    let before = sent(&nodes);
    nodes.run(Duration::from_secs(20));
    assert_eq!(sent(&nodes), before);
}

#[test]
fn a_member_that_has_missed_many_records_gets_their_repeats() {
    let mut nodes = TestNodes::joined(6);
    nodes.run(Duration::from_secs(20));
    let missing = nodes.nodes.remove(&addr(5)).expect("a node");
    let before = missing.counters().rumors_new;
    register_ten(&mut nodes);
    nodes.nodes.insert(addr(5), missing);
    nodes.run(Duration::from_secs(1));
    assert!(nodes.is_agreed());
    assert_eq!(nodes.node(5).counters().rumors_new - before, 10);
}

#[test]
fn joining_members_wait_for_a_busy_seed_but_not_for_ever() {
    let mut nodes = TestNodes::joined(1);
    nodes.busy.push(addr(1));
    (2..=6).for_each(|n| nodes.start(config(n, 1, &[1])));
    nodes.run(Duration::from_secs(3));
    assert!((2..=6).all(|n| !nodes.node(n).is_ready()), "they have only each other's records");
    nodes.run(Duration::from_secs(7));
    assert!((2..=6).all(|n| nodes.node(n).is_ready()));
}

#[test]
fn a_member_that_started_alone_is_alone_until_it_has_all_records() {
    let (mut nodes, mut view) = (TestNodes::new(), crate::view::View::new());
    nodes.start(config(1, 1, &[2]));
    view.start_alone();
    nodes.handle_input(addr(1), Input::StartAlone).expect("it may");
    nodes.start(config(2, 1, &[]));
    for is_busy in [true, false] {
        nodes.busy = is_busy.then(|| addr(2)).into_iter().collect();
        nodes.run(Duration::from_secs(5));
        nodes.events_of(1).for_each(|event| view.apply(event));
        let now = nodes.now();
        let mut output = NodeOutput::default();
        nodes.node_mut(1).compare_imports(now, || 0, &mut output);
        view.apply_imports(&output.imports);
        view.publish();
        assert_eq!((view.reader().is_alone(), view.reader().lacks_records()), (is_busy, is_busy));
    }
}

#[test]
fn another_cluster_is_refused_and_both_sides_warn_once() {
    let mut nodes = TestNodes::joined(1);
    nodes.start(Config { cluster: "other".into(), ..config(2, 1, &[1]) });
    nodes.run(Duration::from_secs(10));
    assert_eq!(nodes.node(1).digest().live_members, 1);
    for n in [1, 2] {
        let told = nodes.events_of(n).filter(|event| matches!(event, Event::Warning(Warning::OtherCluster { .. })));
        assert_eq!(told.count(), 1, "node {n}");
    }
    assert!(nodes.node(1).counters().other_cluster > 1);
}

#[test]
fn a_restart_replaces_the_records_of_the_previous_start() {
    let mut nodes = TestNodes::joined(4);
    nodes.handle_input(addr(2), Input::Register(instance("old", 1))).expect("registered");
    nodes.run(Duration::from_millis(20));
    nodes.start(config(2, 2, &[1]));
    nodes.run(Duration::from_millis(20));
    nodes.handle_input(addr(2), Input::Register(instance("new", 1))).expect("registered");
    nodes.run(Duration::from_millis(20));
    assert!(nodes.is_agreed());
    let records = nodes.node(4).live_records();
    assert!(records.iter().any(|(_, key, _)| key.as_str() == "new"));
    assert!(!records.iter().any(|(_, key, _)| key.as_str() == "old"));
    let gone = |event: &&Event| matches!(event, Event::ServiceDown { reason: GoneReason::OwnerRestarted, .. });
    assert_eq!(nodes.events_of(4).filter(gone).count(), 1);
}

#[test]
fn equal_inputs_give_equal_outputs() {
    let run = || {
        let mut nodes = TestNodes::joined(6);
        nodes.handle_input(addr(3), Input::Register(instance("a", 5))).expect("registered");
        nodes.run(Duration::from_secs(30));
        nodes.datagrams
    };
    assert_eq!(run(), run());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Whatever an unknown process sends, the node answers with an error and a counter, and nothing else changes.
    #[test]
    fn random_bytes_change_nothing(
        datagrams in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..200), 1..20),
    ) {
        let mut nodes = TestNodes::joined(3);
        let before = nodes.node(1).digest();
        for bytes in &datagrams {
            let _ = nodes.handle_input(addr(1), Input::Datagram { from: addr(99), bytes });
            let request = Input::Request { from: addr(99), token: 1, bytes: Bytes::copy_from_slice(bytes) };
            prop_assert!(nodes.handle_input(addr(1), request).is_err());
        }
        prop_assert_eq!(nodes.node(1).digest(), before);
        prop_assert!(nodes.node(1).counters().stream_malformed >= datagrams.len() as u64);
    }

    /// No node panics, however real datagrams and requests are changed or cut on their way.
    #[test]
    fn mutated_traffic_never_panics(
        edits in proptest::collection::vec(
            (any::<prop::sample::Index>(), any::<prop::sample::Index>(), any::<u8>()),
            1..60,
        ),
        cuts in proptest::collection::vec((any::<prop::sample::Index>(), any::<prop::sample::Index>()), 0..20),
    ) {
        let mut nodes = TestNodes::joined(4);
        nodes.handle_input(addr(2), Input::Register(instance("a", 5))).expect("registered");
        nodes.run(Duration::from_secs(3));
        let (datagrams, asks) = (nodes.datagrams.clone(), nodes.asks.clone());
        for (which, at, byte) in &edits {
            let (from, to, mut bytes) = which.get(&datagrams).clone();
            // Leave the header as it is, so that the datagram comes from a known sender and the changed byte is read.
            let at = HEADER_BYTES + at.index(bytes.len() - HEADER_BYTES);
            bytes[at] = *byte;
            let _ = nodes.handle_input(to, Input::Datagram { from, bytes: &bytes });
            let mut ask = which.get(&asks).to_vec();
            let at = at % ask.len();
            ask[at] = *byte;
            let _ = nodes.handle_input(addr(3), Input::Request { from, token: 1, bytes: Bytes::from(ask) });
        }
        for (which, at) in &cuts {
            let (from, to, bytes) = which.get(&datagrams).clone();
            let cut = at.index(bytes.len());
            prop_assert!(cut >= HEADER_BYTES || Header::read(&bytes[..cut]).is_err());
            let _ = nodes.handle_input(to, Input::Datagram { from, bytes: &bytes[..cut] });
        }
    }
}

#[test]
fn a_late_joiner_believes_the_members_that_it_found_but_not_one_that_returns() {
    let mut nodes = TestNodes::joined(5);
    nodes.run(Duration::from_secs(200));
    nodes.start(config(6, 200, &[1]));
    nodes.run(Duration::from_secs(1));
    let was_away = |nodes: &TestNodes, id| nodes.node(6).was_away(nodes.now(), NodeId(id));
    assert!((1..=5).all(|id| !was_away(&nodes, id)), "what they list would need a Hello, which may be lost");
    let away = nodes.nodes.remove(&addr(3)).expect("a node");
    nodes.run(Duration::from_secs(10));
    nodes.nodes.insert(addr(3), away);
    nodes.run(Duration::from_secs(10));
    assert_eq!(nodes.node(6).live_members().len(), 6);
    assert!(was_away(&nodes, 3));
}

#[test]
fn a_join_over_a_slow_link_asks_for_less_and_gets_all_records() {
    let mut nodes = TestNodes::joined(3);
    for number in 0..150 {
        let register = Input::Register(instance(&format!("web-{number}"), 10_000));
        nodes.handle_input(addr(1 + number % 3), register).expect("it fits");
    }
    nodes.run(Duration::from_secs(5));
    nodes.answer_bytes_max = 200_000;
    nodes.start(config(4, 1, &[1]));
    nodes.run(Duration::from_millis(300));
    assert!(nodes.node(4).is_ready());
    assert!(nodes.node(4).record_bytes() > 1_500_000);
    assert_eq!(nodes.node(4).owners_larger_than(500_000).count(), 3);
}

#[test]
fn a_joining_member_sends_its_seed_nothing_but_the_request() {
    let mut seed = Node::new(config(1, 1, &[]), Time::ZERO);
    let mut joiner = Node::new(config(2, 1, &[1]), Time::ZERO);
    let step = |node: &mut Node, at_ms: u64, input: Input<'_>| {
        let mut out = Outbox::default();
        node.handle(Duration::from_millis(at_ms).into(), input, &mut out).expect("it is valid");
        out
    };
    step(&mut seed, 0, Input::Wake);
    let hello = step(&mut joiner, 0, Input::Wake).datagrams.remove(0);
    let answer = step(&mut seed, 0, Input::Datagram { from: addr(2), bytes: &hello.bytes }).datagrams.remove(0);
    let asking = step(&mut joiner, 1, Input::Datagram { from: addr(1), bytes: &answer.bytes });
    assert_eq!((asking.requests.len(), asking.datagrams.len()), (1, 0));
    assert!(step(&mut joiner, 3, Input::Wake).datagrams.is_empty());
}
