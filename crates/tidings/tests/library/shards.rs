//! Workers that divide keys, through restarts, pauses and partitions.

use std::collections::BTreeSet;
use std::net::{SocketAddr, UdpSocket};
use std::time::Duration;

use tidings::Registry;
use tidings::registry::JoinPolicy;
use tidings::select::balance::{Maglev, Rendezvous};
use tidings::select::shard::KeyWatch;
use tidings::select::{Balancer, Call, Picker};
use tidings_test_support::polling::eventually;
use tidings_test_support::{PATIENCE, cluster};
use tokio::time::timeout;

use crate::workers::{FIVE_WORKERS, KEYS, keys, offer, random_partition, start, watch};

const ENDLESS: Duration = Duration::MAX;

async fn gained(watch: &mut KeyWatch<String>) -> Vec<String> {
    timeout(PATIENCE, watch.next()).await.expect("keys move").expect("the member runs").gained
}

async fn has_no_change(watch: &mut KeyWatch<String>) -> bool {
    timeout(Duration::ZERO, watch.next()).await.is_err()
}

fn free_address() -> SocketAddr {
    UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap()
}

#[tokio::test]
async fn a_worker_with_join_targets_owns_no_key_until_it_meets_a_member() {
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let own = free_address();
    let seeds = [own, silent.local_addr().unwrap()].map(|seed| seed.to_string());
    let builder = Registry::builder(cluster(), "worker").bind(own).join(seeds);
    let worker = builder.join_policy(JoinPolicy::Warn(Duration::from_millis(100))).start().await.unwrap();
    offer(&worker, 80).await;
    let mut keys = watch(&worker);
    assert!(has_no_change(&mut keys).await);
    let agent = Registry::builder(cluster(), "agent").join([own.to_string()]).start();
    let (gained, _agent) = tokio::join!(gained(&mut keys), agent);
    assert_eq!(gained.len(), KEYS);
}

#[tokio::test]
async fn a_worker_that_is_its_only_join_target_owns_all_keys() {
    let own = free_address();
    let worker = Registry::builder(cluster(), "worker").bind(own).join([own.to_string()]).start().await.unwrap();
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
    let by_maglev = sent_to_c(Box::<Maglev>::default());
    let of_c = gained(&mut watch(cluster.member("c")).with_grace(ENDLESS)).await;
    let mut of_a = watch(&a).with_grace(ENDLESS);
    gained(&mut of_a).await;
    let mut missing_the_crash = watch(&a).with_grace(ENDLESS);
    gained(&mut missing_the_crash).await;

    cluster.kill("c").await;
    cluster.settle().await.unwrap();
    assert!(has_no_change(&mut of_a).await);
    let c = Registry::builder(cluster.name(), "c").join([a.local_addr().to_string()]).start().await.unwrap();
    assert!(has_no_change(&mut of_a).await);
    eventually("the old instance is erased", async || a.lookup("jobs").unwrap().all().len() == 2).await;
    assert!(has_no_change(&mut missing_the_crash).await);
    offer(&c, 81).await;
    eventually("a knows the new instance", async || a.lookup("jobs").unwrap().healthy().len() == 3).await;

    assert!(has_no_change(&mut of_a).await);
    assert_eq!(sent_to_c(Box::<Rendezvous>::default()), of_c.iter().cloned().collect());
    assert_eq!(sent_to_c(Box::<Maglev>::default()), by_maglev);
    assert_eq!(gained(&mut watch(&c).with_grace(ENDLESS)).await, of_c);
}

#[tokio::test]
async fn only_the_majority_of_a_partition_owns_keys() {
    let split_and_heal = async |seed| {
        let (mut cluster, owners) = random_partition(seed).await;
        cluster.heal();
        owners.until_divided_among(&FIVE_WORKERS).await;
    };
    tokio::join!(split_and_heal(0), split_and_heal(1), split_and_heal(3));
}
