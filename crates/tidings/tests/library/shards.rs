//! Workers that divide keys, through restarts, pauses and partitions.

use std::collections::BTreeSet;
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tidings::registry::JoinPolicy;
use tidings::select::balance::{Maglev, Rendezvous};
use tidings::select::shard::KeyWatch;
use tidings::select::{Balancer, Call, Picker, Selector, key_hash};
use tidings::test_cluster::TestCluster;
use tidings::{Instance, Registry};
use tokio::time::{Instant, sleep, timeout};

const KEYS: usize = 100;
const PATIENCE: Duration = Duration::from_secs(60);
const ENDLESS: Duration = Duration::MAX;

fn keys() -> impl Iterator<Item = String> {
    (0..KEYS).map(|n| n.to_string())
}

fn watch(registry: &Registry) -> KeyWatch<String> {
    KeyWatch::of(registry, "jobs", Selector::new(), keys())
}

async fn offer(registry: &Registry, port: u16) {
    let instance = Instance::new("jobs", SocketAddr::from(([127, 0, 0, 1], port))).unwrap();
    registry.register(instance.with_id("jobs")).await.unwrap().keep();
}

async fn start(workers: &[&str], others: &[&str]) -> TestCluster {
    let cluster = TestCluster::start([workers, others].concat()).await.unwrap();
    for name in workers {
        offer(cluster.member(name), 80).await;
    }
    cluster.settle().await.unwrap();
    cluster
}

async fn gained(watch: &mut KeyWatch<String>) -> Vec<String> {
    timeout(PATIENCE, watch.next()).await.expect("keys move").expect("the member runs").gained
}

async fn has_no_change(watch: &mut KeyWatch<String>) -> bool {
    timeout(Duration::ZERO, watch.next()).await.is_err()
}

async fn until(what: &str, holds: impl Fn() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < PATIENCE, "waited in vain until {what}");
        sleep(Duration::from_millis(5)).await;
    }
}

/// The owners of each key, as the workers report them.
#[derive(Clone)]
struct Owners(Arc<Mutex<Vec<KeyHistory>>>);

#[derive(Clone, Default)]
struct KeyHistory {
    owners: BTreeSet<&'static str>,
    shared_since: Option<Instant>,
    longest_shared: Duration,
}

impl Owners {
    fn follow(cluster: &TestCluster, workers: &[&'static str], grace: Duration) -> Self {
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
    async fn until_divided_among(&self, workers: &[&str]) {
        let is_divided = || {
            let keys = self.0.lock().unwrap();
            let owning: BTreeSet<_> = keys.iter().flat_map(|key| &key.owners).collect();
            owning == workers.iter().collect() && keys.iter().all(|key| key.owners.len() == workers.len().min(1))
        };
        until(&format!("{workers:?} divide the keys"), is_divided).await;
    }

    fn longest_shared(&self) -> Duration {
        self.0.lock().unwrap().iter().map(|key| key.longest_shared).max().unwrap()
    }
}

fn free_address() -> SocketAddr {
    UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap()
}

#[tokio::test]
async fn a_worker_with_join_targets_owns_no_key_until_it_meets_a_member() {
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let own = free_address();
    let seeds = [own, silent.local_addr().unwrap()].map(|seed| seed.to_string());
    let builder = Registry::builder("lone-worker", "worker").bind(own).join(seeds);
    let worker = builder.join_policy(JoinPolicy::Warn(Duration::from_millis(100))).start().await.unwrap();
    offer(&worker, 80).await;
    let mut keys = watch(&worker);
    assert!(has_no_change(&mut keys).await);
    let agent = Registry::builder("lone-worker", "agent").join([own.to_string()]).start();
    let (gained, _agent) = tokio::join!(gained(&mut keys), agent);
    assert_eq!(gained.len(), KEYS);
}

#[tokio::test]
async fn a_worker_that_is_its_only_join_target_owns_all_keys() {
    let own = free_address();
    let worker = Registry::builder("own-seed", "worker").bind(own).join([own.to_string()]).start().await.unwrap();
    offer(&worker, 80).await;
    assert_eq!(gained(&mut watch(&worker)).await.len(), KEYS);
}

#[tokio::test]
async fn a_restart_at_another_port_moves_no_key_and_no_call() {
    let mut cluster = start(&["a", "b", "c"], &[]).await;
    let a = cluster.member("a").clone();
    let sent_to_c = |balancer: Box<dyn Balancer>| -> BTreeSet<String> {
        let picker = Picker::new(a.reader(), "jobs").with_balancer(balancer);
        keys()
            .filter(|key| &*picker.pick_for(&Call::by_key(key.as_bytes())).unwrap().offered().member.name == "c")
            .collect()
    };
    let by_maglev = sent_to_c(Box::new(Maglev::default()));
    let of_c = gained(&mut watch(cluster.member("c")).with_grace(ENDLESS)).await;
    let mut of_a = watch(&a).with_grace(ENDLESS);
    gained(&mut of_a).await;

    cluster.kill("c").await;
    cluster.settle().await.unwrap();
    assert!(has_no_change(&mut of_a).await);
    let c = Registry::builder(cluster.name(), "c").join([a.local_addr().to_string()]).start().await.unwrap();
    assert!(has_no_change(&mut of_a).await);
    offer(&c, 81).await;
    until("a knows the new instance", || a.lookup("jobs").unwrap().healthy().len() == 3).await;

    assert!(has_no_change(&mut of_a).await);
    assert_eq!(sent_to_c(Box::new(Rendezvous::default())), of_c.iter().cloned().collect());
    assert_eq!(sent_to_c(Box::new(Maglev::default())), by_maglev);
    assert_eq!(gained(&mut watch(&c).with_grace(ENDLESS)).await, of_c);
}

#[tokio::test]
async fn within_the_grace_a_pause_moves_no_key_but_a_drain_does() {
    let mut cluster = start(&["a", "b", "c"], &[]).await;
    let owners = Owners::follow(&cluster, &["a", "b", "c"], ENDLESS);
    owners.until_divided_among(&["a", "b", "c"]).await;
    cluster.pause("c").await;
    cluster.settle().await.unwrap();
    cluster.resume("c");
    cluster.settle().await.unwrap();
    owners.until_divided_among(&["a", "b", "c"]).await;
    assert_eq!(owners.longest_shared(), Duration::ZERO);
    cluster.member("c").drain(PATIENCE).await.unwrap();
    owners.until_divided_among(&["a", "b"]).await;
}

#[tokio::test]
async fn a_worker_that_is_paused_beyond_the_grace_shares_its_keys_until_it_resumes() {
    let mut cluster = start(&["a", "b", "c"], &[]).await;
    let owners = Owners::follow(&cluster, &["a", "b", "c"], Duration::from_millis(300));
    owners.until_divided_among(&["a", "b", "c"]).await;
    cluster.pause("c").await;
    let is_taken = |key: &KeyHistory| key.owners.iter().any(|owner| *owner != "c");
    until("a and b own all keys", || owners.0.lock().unwrap().iter().all(is_taken)).await;
    cluster.resume("c");
    owners.until_divided_among(&["a", "b", "c"]).await;
    assert!(owners.longest_shared() > Duration::ZERO);
}

struct PartitionTimes {
    two_owners: Duration,
    healing: Duration,
}

/// Splits five workers into two or three sides, and heals them. With an odd seed, a member without an instance is cut
/// off too, like an agent on a worker's host. Half of the seeds have a grace time.
async fn random_partition(seed: u64) -> PartitionTimes {
    let draw = |what: &str| key_hash(format!("{seed} {what}").as_bytes());
    let mut workers = ["a", "b", "c", "d", "e"];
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
    // The healing meets the members' timers in different phases.
    sleep(Duration::from_millis(draw("length") % 2_000)).await;

    cluster.heal();
    let healed = Instant::now();
    cluster.settle().await.unwrap();
    owners.until_divided_among(&workers).await;
    let (two_owners, healing) = (owners.longest_shared(), healed.elapsed());
    println!(
        "seed {seed}: {first:?}+{agents:?} {second:?}, grace {grace:?}: shared {two_owners:?}, healed {healing:?}"
    );
    PartitionTimes { two_owners, healing }
}

#[tokio::test]
async fn only_the_majority_of_a_partition_owns_keys() {
    tokio::join!(random_partition(0), random_partition(1), random_partition(3));
}

#[tokio::test]
#[ignore = "measures times; the step `shards` of .ci/full runs it"]
async fn fifty_partitions_stay_within_the_stated_times() {
    let mut all = Vec::new();
    for first in (0..50_u64).step_by(5) {
        let run = |offset: u64| random_partition(first + offset);
        all.extend(<[_; 5]>::from(tokio::join!(run(0), run(1), run(2), run(3), run(4))));
    }
    let two_owners = all.iter().map(|times| times.two_owners).max().unwrap();
    let healing = all.iter().map(|times| times.healing).max().unwrap();
    println!("two owners for at most {two_owners:?}; one owner at most {healing:?} after the healing");
    assert!(two_owners <= Duration::from_secs(3) && healing <= Duration::from_secs(2));
}
