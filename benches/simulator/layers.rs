//! Measures what each layer of failure detection achieves: the ring, SWIM, and both together. In each run a share of
//! the members stands still for 200 ms of every 500 ms, and another host falls silent.
//!
//! `cargo run --release -p tidings-benches --features simulator --example layers -- [SEEDS [both|ring|SWIM]]`. The exit
//! code is 1 if a row with SWIM has a wrong report or misses the guarantee, or if both layers together find fewer than
//! 19 of 20 crashes within 20 s.

use std::process::ExitCode;
use std::time::Duration;

use rand::RngExt;
use rayon::prelude::*;
use tidings_core::detector::DetectorMechanism;
use tidings_core::node::Tuning;
use tidings_core::swim::NOTICED_WITHIN;
use tidings_sim::experiment::join;
use tidings_sim::world::{HostSoftware, World, WorldConfig};

const STILL: Duration = Duration::from_millis(200);
const RUNNING: Duration = Duration::from_millis(300);
const USUALLY_WITHIN: Duration = Duration::from_secs(20);
/// Heartbeats carry the fingerprints of anti-entropy. Without them, a missed rumor waits for the periodic comparison.
const REPAIRED_WITHOUT_RING_WITHIN: Duration = Duration::from_secs(900);

#[derive(Clone, Copy, PartialEq)]
enum Layers {
    Both,
    Ring,
    Swim,
}

fn main() -> ExitCode {
    let seeds: u64 = std::env::args().nth(1).map_or(50, |text| text.parse().expect("the argument is a number"));
    println!("| layers | members | throttled | median | 19 of 20 | slowest | within 20 s | wrong reports |");
    println!("|---|---|---|---|---|---|---|---|");
    let mut is_pass = true;
    let rows = [(Layers::Both, "both", 1..3), (Layers::Ring, "ring", 1..3), (Layers::Swim, "SWIM", 0..3)];
    let only = std::env::args().nth(2);
    assert!(only.as_ref().is_none_or(|only| rows.iter().any(|row| row.1 == only)), "layers are both, ring or SWIM");
    for (layers, name, shares) in rows.into_iter().filter(|row| only.as_ref().is_none_or(|only| only == row.1)) {
        for (members, thirds) in [24, 200].into_iter().flat_map(|members| shares.clone().map(move |it| (members, it))) {
            let throttled = members * thirds / 3;
            let runs = (1..=seeds).into_par_iter().map(|seed| crash_once(layers, members, throttled, seed));
            let (mut times, wrong): (Vec<Duration>, Vec<u64>) = runs.unzip();
            times.sort();
            let at = |share: f64| times[((times.len() as f64 * share).ceil() as usize).max(1) - 1];
            let [median, usual, slowest] = [0.5, 0.95, 1.0].map(|share| in_words(at(share)));
            let (soon, wrong) = (times.partition_point(|time| *time <= USUALLY_WITHIN), wrong.iter().sum::<u64>());
            println!(
                "| {name} | {members} | {throttled} | {median} | {usual} | {slowest} | {soon} of {seeds} | {wrong} |"
            );
            is_pass &= layers == Layers::Ring || (wrong == 0 && at(1.0) <= NOTICED_WITHIN);
            is_pass &= layers != Layers::Both || at(0.95) <= USUALLY_WITHIN;
        }
    }
    ExitCode::from(u8::from(!is_pass))
}

/// Returns the time until all members knew of the crash, and the number of reports about members without a fault.
fn crash_once(layers: Layers, members: usize, throttled: usize, seed: u64) -> (Duration, u64) {
    let mut world = World::new(WorldConfig { mode: HostSoftware::Tidings(tuning(layers)), ..WorldConfig::new(seed) });
    if let Err(error) = join(&mut world, members) {
        let is_repaired = layers == Layers::Swim && world.run_until_settled(REPAIRED_WITHOUT_RING_WITHIN).is_some();
        assert!(is_repaired, "the members have not joined: {error}");
    }
    world.run_for(Duration::from_secs(2));
    let throttle = |world: &mut World| {
        (0..throttled).for_each(|host| world.freeze(host));
        world.run_for(STILL);
        (0..throttled).for_each(|host| world.resume(host));
        world.run_for(RUNNING);
    };
    for _ in 0..world.rng().random_range(20..30) {
        throttle(&mut world);
    }
    world.crash(members - 1);
    let (end, noticed) = (world.now() + NOTICED_WITHIN, |world: &World| world.report_log().losses()[0].last_after());
    while noticed(&world).is_none() && world.now() < end {
        throttle(&mut world);
    }
    (noticed(&world).unwrap_or(Duration::MAX), world.report_log().downs().wrong)
}

fn tuning(layers: Layers) -> Tuning {
    let mut tuning = Tuning::default();
    match layers {
        Layers::Both => {}
        Layers::Ring => tuning.detector.leave_out(DetectorMechanism::Swim),
        // No heartbeat and no round is ever due. Only a stall or a finding makes a member probe its successor.
        Layers::Swim => tuning.detector.probe_interval = Duration::from_secs(1 << 30),
    }
    tuning
}

fn in_words(time: Duration) -> String {
    if time > NOTICED_WITHIN {
        format!("over {} s", NOTICED_WITHIN.as_secs())
    } else {
        format!("{:.1} s", time.as_secs_f64())
    }
}
