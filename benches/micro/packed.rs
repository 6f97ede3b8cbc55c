//! Measures what a large catalogue costs a program that embeds the library: its join, its memory while it reads ten
//! services and while it reads all, and its first lookups. A child process runs the owners. Linux only.
//!
//! `cargo bench -p tidings-benches --bench packed [-- INSTANCES]`; the default is 100,000. Every owner stores
//! everything, so a million instances need 19 GB.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::time::Duration;

use futures_util::future::join_all;
use tidings::Registry;
use tidings_benches::large_catalogue::{LARGE, Outcome, PER_SERVICE, heap_bytes, instance, service_name};
use tokio::time::Instant;

const CLUSTER: &str = "packed";
const PER_OWNER: usize = 19_000;
/// How long the owners may take to agree, and the reader to join.
const PATIENCE: Duration = Duration::from_secs(1_800);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome<()> {
    let total = std::env::args().find_map(|word| word.parse().ok()).unwrap_or(100_000);
    if total < 2 * LARGE.1 {
        return Err(format!("{total} instances are too few; give at least {}", 2 * LARGE.1).into());
    }
    if std::env::args().any(|word| word == "--owners") {
        return own(total).await;
    }
    // The owners end when their standard input closes.
    let mut command = Command::new(std::env::current_exe()?);
    let mut owners =
        command.args(["--owners", &total.to_string()]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let seed = BufReader::new(owners.stdout.take().ok_or("no output")?).lines().next().ok_or("the owners ended")??;
    read(seed, total).await?;
    owners.wait()?;
    Ok(())
}

async fn own(total: usize) -> Outcome<()> {
    let mut owners: Vec<Registry> = Vec::new();
    for first in (0..total).step_by(PER_OWNER) {
        let seeds = owners.first().map(|seed| seed.local_addr().to_string());
        let owner = Registry::builder(CLUSTER, &format!("owner-{first}")).join(seeds).start().await?;
        // Together they travel as a few large batches, which cost the other owners least.
        let instances = (first..total.min(first + PER_OWNER)).map(instance).collect::<Outcome<Vec<_>>>()?;
        for registered in join_all(instances.into_iter().map(|instance| owner.register(instance))).await {
            registered?.keep();
        }
        owners.push(owner);
    }
    for owner in &owners {
        wait_for_all(owner, total).await?;
    }
    println!("{}", owners[0].local_addr());
    tokio::task::spawn_blocking(|| std::io::stdin().lines().count()).await?;
    Ok(())
}

async fn read(seed: String, total: usize) -> Outcome<()> {
    let empty = Registry::builder(CLUSTER, "empty").start().await?;
    empty.leave().await?;
    drop(empty);
    let before = heap_bytes()?;
    let began = Instant::now();
    let reader = Registry::builder(CLUSTER, "reader").join([seed]).start().await?;
    wait_for_all(&reader, total).await?;
    println!("join with {total} instances: {:.2?}", began.elapsed());
    let mut small = (0..10)
        .map(|n| first_lookup(&reader, &service_name(total / PER_SERVICE - 1 - n)))
        .collect::<Outcome<Vec<_>>>()?;
    small.sort();
    println!("first lookup with {PER_SERVICE} instances, median of ten: {:.1?}", small[5]);
    println!("ten services read: {} bytes for each instance", (heap_bytes()? - before) / total);
    println!("first lookup with {} instances: {:.1?}", LARGE.1, first_lookup(&reader, LARGE.0)?);
    for service in reader.services() {
        reader.lookup(service.name())?;
    }
    println!("all services read: {} bytes for each instance", (heap_bytes()? - before) / total);
    Ok(())
}

fn first_lookup(reader: &Registry, service: &str) -> Outcome<Duration> {
    let began = Instant::now();
    reader.lookup(service)?;
    Ok(began.elapsed())
}

async fn wait_for_all(member: &Registry, total: usize) -> Outcome<()> {
    let began = Instant::now();
    while member.services().iter().map(|service| service.len()).sum::<usize>() < total {
        if began.elapsed() > PATIENCE {
            return Err(format!("{} did not get all instances", member.name()).into());
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}
