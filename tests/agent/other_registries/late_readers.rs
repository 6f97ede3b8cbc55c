//! The keys and nodes of a service are evicted until it is read. Its first reader must not notice that.

use bytes::Buf as _;
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};
use tidings::Instance;
use tidings::internal::unix_ms;
use tidings::registry::Registration;
use tidings_agent_runtime::formats::prefixes::PrefixTable;
use tidings_interfaces::zookeeper::node::{EphemeralNode, NodeHead};

use super::registries::zookeeper_client::{ZkClient, field};
use super::*;

const SERVICES: [&str; 3] = ["db", "web", "web2"];

/// A server of its own for a member, with a client of etcd and one of ZooKeeper.
struct HistoryReader {
    agent: Agent,
    zookeeper: ZkClient,
    /// The revision of etcd and the zxid after each step.
    steps: Vec<[i64; 2]>,
}

impl HistoryReader {
    async fn of(services: &LocalServices) -> Self {
        let rules = ["format=kratos", "/spring/ format=spring"].map(|rule| rule.parse().unwrap());
        let agent =
            open(services.clone(), |config| config.apis.prefixes = PrefixTable::new(rules.into()).unwrap()).await;
        let mut reader = Self { zookeeper: ZkClient::open(&agent).await, agent, steps: Vec::new() };
        reader.note_step().await;
        reader
    }

    /// Reads no service.
    async fn note_step(&mut self) {
        let status: StatusResponse = self.agent.etcd("Maintenance/Status", ()).await.unwrap();
        self.zookeeper.children("/services").await.unwrap();
        self.steps.push([status.header.unwrap().revision, self.zookeeper.session.zxid]);
    }

    /// A key, with steps in place of its revisions. The lowest bits of these may be a fingerprint.
    fn describe(&self, kv: &KeyValue) -> String {
        let step = |revision: i64| self.steps.partition_point(|[after, _]| after >> 19 < revision >> 19);
        format!("{} {} {:?}", as_text(kv), kv.version, [kv.create_revision, kv.mod_revision].map(step))
    }

    /// What a watch of a prefix gets if it begins after a step.
    async fn events_after(&self, step: usize, prefix: &str) -> Vec<String> {
        let (key, range_end) = (prefix.into(), format!("{prefix}~").into());
        let start_revision = self.steps[step][0] + 1;
        let create = WatchCreateRequest { key, range_end, start_revision, prev_kv: true, ..Default::default() };
        let requests = tokio_stream::iter([
            WatchRequest { create: Some(create), ..Default::default() },
            WatchRequest { progress: Some(()), ..Default::default() },
        ]);
        let mut watch = self.agent.stream::<_, WatchResponse>("/etcdserverpb.Watch/Watch", requests).await.unwrap();
        assert!(next(&mut watch).await.created);
        let events = next(&mut watch).await.events;
        events.iter().flat_map(|event| event.kv.iter().chain(&event.prev_kv)).map(|kv| self.describe(kv)).collect()
    }

    /// The path and the data of each node, and the steps of its creation and of its last change.
    async fn nodes(&mut self) -> (Vec<String>, Vec<[usize; 2]>) {
        let (mut nodes, mut steps) = (Vec::new(), Vec::new());
        for folder in SERVICES.iter().flat_map(|name| [format!("/services/{name}"), format!("/spring/{name}")]) {
            for child in self.zookeeper.children(&folder).await.unwrap() {
                let path = format!("{folder}/{child}");
                nodes.push(format!("{path}={}", self.zookeeper.data(&path).await.unwrap()));
                let mut stat = self.zookeeper.call(3, &[field(&path), vec![0]]).await.unwrap();
                let step = |zxid: i64| self.steps.partition_point(|[_, after]| *after < zxid);
                steps.push([stat.get_i64(), stat.get_i64()].map(step));
            }
        }
        (nodes, steps)
    }
}

/// There are few addresses, so that instances compete for keys and paths.
fn random_instance(random: &mut Xoshiro256PlusPlus, step: usize) -> Instance {
    let (service, port) = (SERVICES[random.random_range(0..3)], random.random_range(1..6));
    let name = format!("{service}/10.0.0.1:{port}");
    let put = |key: &str| EtcdEntry { key, value: "h:1", lease: 0, ttl_s: 0 }.to_instance().unwrap();
    let create =
        |path: &str| EphemeralNode { path, data: Some(b"h:2".into()), head: NodeHead::default() }.to_instance();
    match random.random_range(0..8) {
        0 => put(&name),
        1 => put(&format!("any/{service}/http://h:{port}")),
        2 => create(&format!("/services/{name}")).unwrap(),
        // These two are in one folder, but of different services.
        3 => put(&format!("any/{service}/http://h/")),
        4 => put(&format!("any/{service}/http://h/{port}")),
        _ => Instance::new(service, SocketAddr::from(([10, 0, 0, 1], port))).unwrap().with_id(&step.to_string()),
    }
}

async fn change_at_random(
    member: &Registry,
    all: &mut Vec<Registration>,
    random: &mut Xoshiro256PlusPlus,
    step: usize,
) {
    let instance = random_instance(random, step);
    if all.is_empty() || (random.random() && all.iter().all(|other| *other.id() != instance.id)) {
        return all.push(soon(member.register(instance)).await.unwrap());
    }
    let at = random.random_range(0..all.len());
    let change: fn(&mut Instance) = match random.random_range(0..6) {
        0 => return soon(all.remove(at).withdraw()).await.unwrap(),
        1 => |instance| instance.status = InstanceStatus::Critical,
        2 => |instance| instance.weight += 1,
        3 => |instance| instance.address.port += 1,
        _ => |instance| instance.status = InstanceStatus::Passing,
    };
    soon(all[at].update(change)).await.unwrap();
}

#[tokio::test]
async fn a_late_first_read_gives_the_same_answer_as_an_early_one() {
    const STEPS: usize = 40;
    for seed in 0..4 {
        let (mut random, mut all) = (Xoshiro256PlusPlus::seed_from_u64(seed), Vec::new());
        let services = LocalServices::start(member("a", &[]).await, None).await.unwrap();
        let (mut early, mut late) = (HistoryReader::of(&services).await, HistoryReader::of(&services).await);
        for step in 0..STEPS {
            // The zxid of a reply may be rounded up to that of the next change in the same millisecond.
            let last_zxid = early.steps[step][1].max(late.steps[step][1]);
            eventually("the next step is later", async || unix_ms().cast_signed() > last_zxid / 1_000).await;
            change_at_random(services.registry(), &mut all, &mut random, step).await;
            early.note_step().await;
            late.note_step().await;
            early.agent.keys().await;
            early.nodes().await;
        }
        for prefix in ["db/10.0.0.1:1", "any/web/h", "/spring/we", "any/"] {
            let step = random.random_range(0..STEPS);
            assert_eq!(late.events_after(step, prefix).await, early.events_after(step, prefix).await, "seed {seed}");
        }
        assert_eq!(late.events_after(0, "").await, early.events_after(0, "").await, "seed {seed}");
        assert_eq!(late.nodes().await, early.nodes().await, "seed {seed}");

        // This one derives everything at once, and not change by change.
        let mut new = HistoryReader::of(&services).await;
        assert_eq!(late.agent.keys().await, new.agent.keys().await, "seed {seed}");
        assert_eq!(late.nodes().await.0, new.nodes().await.0, "seed {seed}");
    }
}
