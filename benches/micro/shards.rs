//! Measures for how long a key has two owners in 50 random partitions of five workers, and how soon each key has one
//! owner after the healing. Fails if a time is above its limit.

#[path = "../../crates/tidings/tests/library/workers.rs"]
mod workers;

use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use tidings::select::key_hash;
use tidings::test_cluster::TestCluster;
use tokio::time::{Instant, sleep};

use workers::{FIVE_WORKERS, random_partition};

const PARTITIONS: u64 = 50;
const AT_ONCE: usize = 5;
const TWO_OWNERS_MAX: Duration = Duration::from_secs(3);
const HEALED_WITHIN: Duration = Duration::from_secs(2);

struct PartitionTimes {
    two_owners: Duration,
    healing: Duration,
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let all: Vec<_> = stream::iter(0..PARTITIONS).map(measure).buffer_unordered(AT_ONCE).collect().await;
    let two_owners = all.iter().map(|times| times.two_owners).max().unwrap_or_default();
    let healing = all.iter().map(|times| times.healing).max().unwrap_or_default();
    println!("two owners for at most {two_owners:.2?}; one owner at most {healing:.2?} after the healing");
    assert!(two_owners <= TWO_OWNERS_MAX && healing <= HEALED_WITHIN);
}

async fn measure(seed: u64) -> PartitionTimes {
    let (mut cluster, owners) = random_partition(seed).await;
    // The healing meets the members' timers in different phases.
    sleep(Duration::from_millis(key_hash(format!("{seed} length").as_bytes()) % 2_000)).await;
    cluster.heal();
    let healed = Instant::now();
    cluster.settle().await.expect("the members find each other");
    owners.until_divided_among(&FIVE_WORKERS).await;
    let times = PartitionTimes { two_owners: owners.longest_shared(), healing: healed.elapsed() };
    if times.healing > HEALED_WITHIN {
        println!("seed {seed} has healed after {:.2?}:", times.healing);
        print_stories(&cluster, &FIVE_WORKERS).await;
    }
    times
}

/// Prints what each worker has seen of each other one, in the order of time.
async fn print_stories(cluster: &TestCluster, workers: &[&str]) {
    let mut steps = Vec::new();
    for (teller, subject) in workers.iter().flat_map(|teller| workers.iter().map(move |subject| (teller, subject))) {
        let told = cluster.member(teller).seam().explain_locally(cluster.member(subject).id()).await.unwrap();
        steps.extend(told.into_iter().flat_map(|told| told.story.steps).map(|step| (step, teller, subject)));
    }
    steps.sort_by_key(|(step, ..)| std::cmp::Reverse(step.ago_ms));
    for (step, teller, subject) in steps {
        println!("  {} ms ago, {teller} of {subject}: {}", step.ago_ms, step.what);
    }
}
