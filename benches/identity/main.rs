//! Measures what identities cost: two clusters of ten processes take turns, one with a key and one with identities.
//!
//! `cargo bench -p tidings-benches --bench identity` takes about three minutes. Linux only.
#![expect(clippy::disallowed_methods, reason = "it waits for real processes")]

mod member;

use std::path::PathBuf;
use std::thread::sleep;
use std::time::Duration;

use member::{CLUSTER, MemberProcess, now_ms};
use tidings::internal::authority;
use tidings_benches::large_catalogue::Outcome;

const MEMBERS: usize = 10;
const INSTANCES: usize = 100_000;

/// After this time, all members know of a new one, and have their connections to it.
const SETTLED_AFTER: Duration = Duration::from_millis(2_200);
const KNOWN_WITHIN: Duration = Duration::from_millis(400);
const IDLE_FOR: Duration = Duration::from_secs(10);

struct Cluster {
    identity: Option<PathBuf>,
    members: Vec<MemberProcess>,
    registered: usize,
}

fn main() -> Outcome<()> {
    if let [_, flag, identity, seeds @ ..] = &std::env::args().collect::<Vec<_>>()[..]
        && flag == "--member"
    {
        return member::run(identity, seeds);
    }
    let folder = tempfile::tempdir()?;
    let (ca, identity) = (folder.path().join("ca"), folder.path().join("member"));
    authority::init(CLUSTER, &ca)?;
    authority::issue("agent/bench", &ca, &identity, Duration::from_secs(3_600))?;
    let clusters = &mut [Cluster::start(None)?, Cluster::start(Some(identity))?];
    sleep(IDLE_FOR);

    println!("| median | trials | with a key | with identities |\n|---|---|---|---|");
    compare("datagrams of an idle member in a second", 3, clusters, Cluster::idle_datagrams)?;
    compare("a lookup, ns", 15, clusters, |cluster| cluster.members[0].ask("lookup_ns"))?;
    compare("a change is known to all, ms", 21, clusters, Cluster::change)?;
    compare("a kill is known to all, ms", 15, clusters, Cluster::kill)?;
    compare("a member registers 10,000 instances, ms", MEMBERS, clusters, Cluster::register)?;
    compare("a join with 100,000 instances, ms", 7, clusters, |cluster| cluster.join()?.ask("join_ms"))?;
    compare("heap after that join, bytes for each instance", 3, clusters, |cluster| {
        Ok(cluster.join()?.ask("heap")? / INSTANCES as f64)
    })?;
    compare("heap of an owner, bytes for each instance", 1, clusters, |cluster| {
        Ok(cluster.members[1].ask("heap")? / INSTANCES as f64)
    })
}

/// Prints a row of the table.
fn compare(
    what: &str,
    trials: usize,
    clusters: &mut [Cluster; 2],
    trial: fn(&mut Cluster) -> Outcome<f64>,
) -> Outcome<()> {
    let mut figures = [Vec::new(), Vec::new()];
    for _ in 0..trials {
        for (cluster, figures) in clusters.iter_mut().zip(&mut figures) {
            figures.push(trial(cluster)?);
        }
    }
    let [with_key, with_identities] = figures.map(|mut figures| {
        figures.sort_by(f64::total_cmp);
        figures[trials / 2]
    });
    println!("| {what} | {trials} | {with_key:.1} | {with_identities:.1} |");
    Ok(())
}

impl Cluster {
    fn start(identity: Option<PathBuf>) -> Outcome<Self> {
        let mut cluster = Self { identity, members: Vec::new(), registered: 0 };
        for _ in 0..MEMBERS {
            cluster.members.push(cluster.new_member()?);
        }
        Ok(cluster)
    }

    fn idle_datagrams(&mut self) -> Outcome<f64> {
        let before: f64 = self.ask_all("datagrams")?.iter().sum();
        sleep(IDLE_FOR);
        let sent = self.ask_all("datagrams")?.iter().sum::<f64>() - before;
        Ok(sent / MEMBERS as f64 / IDLE_FOR.as_secs_f64())
    }

    fn change(&mut self) -> Outcome<f64> {
        let began = now_ms();
        self.members[0].ask("change")?;
        self.known_after(began)
    }

    fn kill(&mut self) -> Outcome<f64> {
        let victim = self.new_member()?;
        sleep(SETTLED_AFTER);
        let began = now_ms();
        drop(victim);
        self.known_after(began)
    }

    fn register(&mut self) -> Outcome<f64> {
        let (first, each) = (self.registered, INSTANCES / MEMBERS);
        self.registered += each;
        let took = self.members[first / each].ask(&format!("register {first} {}", self.registered))?;
        for _ in 0..100 {
            sleep(KNOWN_WITHIN);
            if self.ask_all("instances")?.iter().all(|count| *count >= self.registered as f64) {
                return Ok(took);
            }
        }
        Err("the instances did not reach all members".into())
    }

    fn join(&self) -> Outcome<MemberProcess> {
        sleep(KNOWN_WITHIN);
        let mut member = self.new_member()?;
        let count = member.ask("joined_with")?;
        if count < INSTANCES as f64 {
            Err(format!("a member was ready with {count} instances").into())
        } else {
            Ok(member)
        }
    }

    /// The time until the last member's watcher saw a change. It is infinite if one has seen none.
    fn known_after(&mut self, began: f64) -> Outcome<f64> {
        sleep(KNOWN_WITHIN);
        let delays =
            self.ask_all("changed_at")?.into_iter().map(|at| if at < began { f64::INFINITY } else { at - began });
        Ok(delays.fold(0.0, f64::max))
    }

    fn new_member(&self) -> Outcome<MemberProcess> {
        MemberProcess::start(self.identity.as_deref(), self.members.first())
    }

    fn ask_all(&mut self, question: &str) -> Outcome<Vec<f64>> {
        self.members.iter_mut().map(|member| member.ask(question)).collect()
    }
}
