//! Random histories of calls with a key, of which some fail.

use std::time::Duration;

use tidings::select::shard::Shards;
use tidings::select::{InstanceRef, key_hash};
use tidings::simulation::Simulation;
use tidings::{Call, Instance, Outcome, Registry, Selector};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::{idle, ms, secs, seeds};

const CALLS: u64 = 3_000;

struct Made {
    at: Duration,
    key: u64,
    is_at_owner: bool,
    has_failed: bool,
}

/// Makes a hundred calls a second. `key_of` gets the number of a call, and `is_hit` its key and its port.
fn calls(seed: u64, key_of: impl Fn(u64) -> u64 + 'static, is_hit: impl Fn(u64, u16) -> bool + 'static) -> Vec<Made> {
    let history = async move |member: Registry| {
        for port in 1..=3 + seed % 4 {
            member.register(Instance::on_port("web", port as u16).unwrap()).await.unwrap().keep();
        }
        let (client, shards) = (member.service("web"), Shards::of(&member.lookup("web").unwrap(), &Selector::new()));
        let (began, mut calls) = (Instant::now(), JoinSet::new());
        for key in (0..CALLS).map(key_of) {
            let pick = client.pick_for(&Call::by_key(&key.to_le_bytes())).unwrap();
            let is_at_owner = shards.assign(&key.to_le_bytes()) == Some(&InstanceRef::of(pick.offered()));
            let made = Made { at: began.elapsed(), key, is_at_owner, has_failed: is_hit(key, pick.address().port) };
            calls.spawn(async move {
                let hangs = made.has_failed && seed.is_multiple_of(2);
                sleep(if hangs { secs(1) } else { ms(10) }).await;
                if !hangs {
                    pick.finish(if made.has_failed { Outcome::Failed } else { Outcome::Succeeded });
                }
                made
            });
            sleep(ms(10)).await;
        }
        calls.join_all().await
    };
    let mut simulation = Simulation::new(seed);
    simulation.host("shop", idle);
    simulation.settle();
    let member = simulation.member("shop");
    simulation.run_on("shop", async move { history(member).await })
}

#[test]
fn one_bad_key_moves_no_other_key() {
    for seed in seeds() {
        // The bad key is a tenth of the calls, and for a while it is all of them.
        let is_bad =
            move |number| key_hash(format!("{seed} {number}").as_bytes()).is_multiple_of(10) || number / 500 == 2;
        let made = calls(seed, move |number| if is_bad(number) { CALLS + seed } else { number }, |key, _| key >= CALLS);
        assert_eq!(made.iter().filter(|call| call.key < CALLS && !call.is_at_owner).count(), 0, "seed {seed}");
    }
}

#[test]
fn instances_that_fail_for_many_keys_are_avoided() {
    for seed in seeds() {
        let made = calls(seed, |number| number % 200, |_, port| port <= 2);
        let late: Vec<_> = made.iter().filter(|call| call.at >= secs(15)).collect();
        let failed = late.iter().filter(|call| call.has_failed).count();
        assert!(failed * 20 <= late.len(), "seed {seed}: {failed} of {} calls fail", late.len());
    }
}
