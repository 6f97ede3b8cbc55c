//! What a node and its view allocate for an idle second, a received change and a registration.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tidings_core::effect::{Input, Outbox};
use tidings_core::membership::NodeId;
use tidings_core::node::{Config, Node, Tuning};
use tidings_core::records::Instance;
use tidings_core::time::Time;
use tidings_core::view::View;

// Each limit is about a tenth above the count.
const IDLE_SECOND_MAX: u64 = 11;
const RECEIVED_CHANGE_MAX: u64 = 39;
const REGISTRATION_MAX: u64 = 44;

const MEMBERS: u16 = 6;
const OPERATIONS: u32 = 200;

#[test]
fn an_idle_second_allocates_little() {
    let counts = CountedCluster::joined().count_each(|cluster, _| cluster.run(Duration::from_secs(1)));
    assert!((1..=IDLE_SECOND_MAX).contains(&mean(&counts)), "{counts:?}");
}

#[test]
fn a_received_change_allocates_little_however_much_metadata_it_has() {
    for meta in [2, 20] {
        let mut cluster = CountedCluster::joined();
        cluster.count_each(|cluster, number| cluster.register(instance(number, meta)));
        let counts = cluster.count_each(|cluster, number| cluster.register(instance(number, meta).with_weight(7)));
        assert!((1..=RECEIVED_CHANGE_MAX).contains(&mean(&counts[1..])), "{meta} entries: {counts:?}");
        let web = cluster.members[1].view.reader().service("web").expect("it is registered");
        assert_eq!(web.healthy().iter().filter(|one| one.instance.weight == 7).count(), OPERATIONS as usize);
    }
}

#[test]
fn a_registration_allocates_little() {
    let counts = CountedCluster::joined().count_each(|cluster, number| cluster.register(instance(number, 2)));
    assert!((1..=REGISTRATION_MAX).contains(&counts[0]), "{counts:?}");
}

fn mean(counts: &[u64]) -> u64 {
    counts.iter().sum::<u64>() / counts.len() as u64
}

fn instance(number: u32, meta: usize) -> Instance {
    let instance = Instance::new("web", addr(80)).expect("a valid instance").with_id(&format!("web-{number}"));
    (0..meta).fold(instance.with_tag("http"), |instance, key| instance.with_meta(key.to_string(), "v"))
}

fn addr(index: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], index + 1))
}

/// Members without sockets, whose messages arrive at once.
struct CountedCluster {
    now: Time,
    members: Vec<CountedMember>,
}

struct CountedMember {
    node: Node,
    view: View,
    allocations: u64,
}

impl CountedMember {
    fn new(index: u16, now: Time) -> Self {
        let number = u64::from(index) + 1;
        let config = Config {
            cluster: "counted".into(),
            name: format!("n{index}").into(),
            zone: "".into(),
            addr: addr(index),
            id: NodeId(number),
            epoch: 1,
            nonce: number,
            seed: number,
            seeds: (index > 0).then(|| addr(0)).into_iter().collect(),
            must_join: false,
            remembered: Vec::new(),
            tuning: Tuning::default(),
        };
        Self { node: Node::new(config, now), view: View::new(), allocations: 0 }
    }

    fn handle(&mut self, now: Time, input: Input<'_>) -> Outbox {
        let mut output = tidings_core::node::NodeOutput::default();
        let counted = allocation_counter::measure(|| {
            // During the join, a member refuses the gossip of those that it does not know yet.
            let _ = self.node.step(now, input, &mut output);
            output.reports.iter().for_each(|report| self.view.apply_report(report));
            self.view.publish();
        });
        self.allocations += counted.count_total;
        output.outbox
    }
}

impl CountedCluster {
    fn joined() -> Self {
        let mut cluster = Self { now: Time::from_nanos(1), members: Vec::new() };
        for index in 0..MEMBERS {
            cluster.members.push(CountedMember::new(index, cluster.now));
            cluster.run(Duration::from_secs(20));
        }
        assert!(cluster.members.iter().all(|member| member.view.sizes().members == usize::from(MEMBERS)));
        cluster
    }

    /// The allocations of each member for one operation, in the mean.
    fn count_each(&mut self, operation: impl Fn(&mut Self, u32)) -> Vec<u64> {
        self.members.iter_mut().for_each(|member| member.allocations = 0);
        (0..OPERATIONS).for_each(|number| operation(self, number));
        self.members.iter().map(|member| member.allocations / u64::from(OPERATIONS)).collect()
    }

    /// Registers at the first member.
    fn register(&mut self, instance: Instance) {
        self.deliver(addr(0), Input::Register(Arc::new(instance)));
        self.run(Duration::from_millis(10));
    }

    fn run(&mut self, span: Duration) {
        let end = self.now + span;
        let next_wake = |member: &CountedMember| Some((member.node.next_wake()?, member.node.peer().addr));
        while let Some((due, at)) = self.members.iter().filter_map(next_wake).min().filter(|(due, _)| *due <= end) {
            self.now = self.now.max(due);
            self.deliver(at, Input::Wake);
        }
        self.now = end;
    }

    /// Passes on an input and all that follows from it. Returns the response if the input is a request.
    fn deliver(&mut self, at: SocketAddr, input: Input<'_>) -> Option<bytes::Bytes> {
        let mut out = self.members[usize::from(at.port() - 1)].handle(self.now, input);
        for datagram in out.datagrams {
            self.deliver(datagram.to, Input::Datagram { from: at, bytes: &datagram.bytes });
        }
        for request in out.requests {
            let response = self.deliver(request.to.addr, Input::Request { from: at, token: 0, bytes: request.bytes });
            self.deliver(at, Input::Response { token: request.token, result: Ok(response.expect("it is answered")) });
        }
        out.replies.pop()?.bytes
    }
}
