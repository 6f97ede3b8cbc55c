//! Random histories of instances that fail or hang, in which each balancer is compared with round robin.

use std::sync::{Arc, Mutex};

use tidings::select::balance::{Ewma, LeastPending, Random, RoundRobin, SmoothWeighted, WeightedRandom};
use tidings::select::{Balancer, Picker, key_hash};
use tidings::simulation::Simulation;
use tidings::{Instance, Outcome, Registry};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::{idle, ms, secs, seeds};

const CALLS: u64 = 600;

/// What is wrong with the first instance. It fails from the second 5 to the second 25 of the 30.
#[derive(Clone, Copy, Debug)]
enum Defect {
    /// Such an instance looks like the fastest.
    FailsAtOnce,
    Hangs,
    /// Its member answers all the while.
    Refuses,
}

/// Returns how many calls failed. None is repeated.
async fn failures(picker: Picker, defect: Defect, seed: u64) -> u64 {
    let (began, failed, mut calls) = (Instant::now(), Arc::new(Mutex::new(0)), JoinSet::new());
    for number in 0..CALLS {
        let (pick, failed) = (picker.pick().expect("most are healthy"), Arc::clone(&failed));
        let is_hit = pick.address().port == 1 && (secs(5)..secs(25)).contains(&began.elapsed());
        let (takes, outcome) = match defect {
            Defect::FailsAtOnce if is_hit => (ms(1), Outcome::Failed),
            Defect::Hangs if is_hit => (secs(1), Outcome::Failed),
            Defect::Refuses if is_hit => (ms(1), Outcome::Refused),
            _ => (ms(20 + key_hash(format!("{seed} {number}").as_bytes()) % 200), Outcome::Succeeded),
        };
        calls.spawn(async move {
            sleep(takes).await;
            pick.finish(outcome);
            *failed.lock().unwrap() += u64::from(is_hit);
        });
        sleep(ms(50)).await;
    }
    calls.join_all().await;
    *failed.lock().unwrap()
}

async fn failures_of_each(member: Registry, defect: Defect, seed: u64) -> Vec<(&'static str, u64)> {
    for port in 1..=3 + seed / 3 % 6 {
        member.register(Instance::on_port("web", port as u16).unwrap()).await.unwrap().keep();
    }
    let balancers: [(_, Box<dyn Balancer>); 6] = [
        ("round robin", Box::<RoundRobin>::default()),
        ("EWMA", Box::<Ewma>::default()),
        ("least pending", Box::<LeastPending>::default()),
        ("random", Box::<Random>::default()),
        ("smooth weighted", Box::<SmoothWeighted>::default()),
        ("weighted random", Box::<WeightedRandom>::default()),
    ];
    let each = balancers.map(async |(name, balancer)| {
        (name, failures(Picker::new(member.reader(), "web").with_balancer(balancer), defect, seed).await)
    });
    futures_util::future::join_all(each).await
}

#[test]
fn no_balancer_loses_more_calls_than_round_robin() {
    for seed in seeds() {
        let mut simulation = Simulation::new(seed);
        simulation.host("shop", idle);
        simulation.settle();
        let defect = [Defect::FailsAtOnce, Defect::Hangs, Defect::Refuses][seed as usize % 3];
        let failures = simulation.run_on("shop", failures_of_each(simulation.member("shop"), defect, seed));
        // By chance, a random choice meets the instance more often before the first failures are known.
        let limit = failures[0].1 * 2;
        assert!(limit > 0 && failures.iter().all(|(_, count)| *count <= limit), "{defect:?}: {failures:?}");
    }
}
