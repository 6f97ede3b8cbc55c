//! Sharded workers in a test cluster, and who owns each key. The benchmark `shards` uses them too.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tidings::select::shard::KeyWatch;
use tidings::select::{Selector, key_hash};
use tidings::test_cluster::TestCluster;
use tidings::{Instance, Registry};
use tidings_test_support::polling::eventually;
use tokio::time::Instant;

pub(crate) const KEYS: usize = 100;
pub(crate) const FIVE_WORKERS: [&str; 5] = ["a", "b", "c", "d", "e"];

pub(crate) fn keys() -> impl Iterator<Item = String> {
    (0..KEYS).map(|n| n.to_string())
}

pub(crate) fn watch(registry: &Registry) -> KeyWatch<String> {
    KeyWatch::of(registry, "jobs", Selector::new(), keys())
}

pub(crate) async fn offer(registry: &Registry, port: u16) {
    let instance = Instance::new("jobs", SocketAddr::from(([127, 0, 0, 1], port))).unwrap();
    registry.register(instance.with_id("jobs")).await.unwrap().keep();
}

pub(crate) async fn start(workers: &[&str], others: &[&str]) -> TestCluster {
    let cluster = TestCluster::start([workers, others].concat()).await.unwrap();
    for name in workers {
        offer(cluster.member(name), 80).await;
    }
    cluster.settle().await.unwrap();
    cluster
}

/// The owners of each key, as the workers report them.
#[derive(Clone)]
pub(crate) struct Owners(pub(crate) Arc<Mutex<Vec<KeyHistory>>>);

#[derive(Clone, Default)]
pub(crate) struct KeyHistory {
    pub(crate) owners: BTreeSet<&'static str>,
    shared_since: Option<Instant>,
    longest_shared: Duration,
}

impl Owners {
    pub(crate) fn follow(cluster: &TestCluster, workers: &[&'static str], grace: Duration) -> Self {
        let all = Self(Arc::new(Mutex::new(vec![KeyHistory::default(); KEYS])));
        for &name in workers {
            let mut watch = watch(cluster.member(name)).with_grace(grace).with_majority_of(workers.len());
            let all = all.clone();
            tokio::spawn(async move {
                while let Some(moved) = watch.next().await {
                    moved.lost.iter().for_each(|key| all.change(key, |owners| owners.remove(name)));
                    moved.gained.iter().for_each(|key| all.change(key, |owners| owners.insert(name)));
                }
            });
        }
        all
    }

    fn change(&self, key: &str, change: impl FnOnce(&mut BTreeSet<&'static str>) -> bool) {
        let history = &mut self.0.lock().unwrap()[key.parse::<usize>().unwrap()];
        assert!(change(&mut history.owners), "a change of {key} was reported twice");
        if history.owners.len() > 1 {
            history.shared_since.get_or_insert_with(Instant::now);
        } else if let Some(since) = history.shared_since.take() {
            history.longest_shared = history.longest_shared.max(since.elapsed());
        }
    }

    /// Waits until exactly these workers own keys, and each key has one owner. Without workers, no key may have one.
    pub(crate) async fn until_divided_among(&self, workers: &[&str]) {
        let is_divided = async || {
            let keys = self.0.lock().unwrap();
            let owning: BTreeSet<_> = keys.iter().flat_map(|key| &key.owners).collect();
            owning == workers.iter().collect() && keys.iter().all(|key| key.owners.len() == workers.len().min(1))
        };
        eventually(&format!("{workers:?} divide the keys"), is_divided).await;
    }

    #[allow(dead_code, reason = "only the benchmark measures it")]
    pub(crate) fn longest_shared(&self) -> Duration {
        self.0.lock().unwrap().iter().map(|key| key.longest_shared).max().unwrap()
    }
}

/// Splits five workers into two or three sides, and waits until only a majority owns keys. With an odd seed, a member
/// without an instance is cut off too, like an agent on a worker's host. Half of the seeds have a grace time.
pub(crate) async fn random_partition(seed: u64) -> (TestCluster, Owners) {
    let draw = |what: &str| key_hash(format!("{seed} {what}").as_bytes());
    let mut workers = FIVE_WORKERS;
    let agents: &[&str] = if seed % 2 == 1 { &["agent"] } else { &[] };
    let grace = Duration::from_secs(seed / 2 % 2);
    let mut cluster = start(&workers, agents).await;
    let owners = Owners::follow(&cluster, &workers, grace);
    owners.until_divided_among(&workers).await;

    workers.sort_by_key(|name| draw(name));
    let (first, rest) = workers.split_at(1 + (draw("first") % 2) as usize);
    let (second, rest) = rest.split_at(usize::from(draw("second") % 3 == 0));
    cluster.partition(first.iter().chain(agents));
    cluster.partition(second);
    owners.until_divided_among(if rest.len() >= 3 { rest } else { &[] }).await;
    (cluster, owners)
}
