//! The files that `tidings scenario` writes run in the simulator, and give it the measured network. A test of that
//! command keeps the files in `measured/` up to date, and has the measurements that they come from.

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use tidings_core::time::Time;
use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::Scenario;
use tidings_sim::world::link::NetworkLinks;

const ALONE: &str = include_str!("../measured/alone.toml");
const THREE_ZONES: &str = include_str!("../measured/three-zones.toml");

#[test]
fn measured_scenarios_run() {
    for text in [ALONE, THREE_ZONES] {
        let outcome = run(&Scenario::parse(text, "measured").unwrap(), 1, RunOptions::default());
        assert!(outcome.is_pass(), "{:#?}", outcome.failures);
    }
}

#[test]
fn simulated_probes_have_the_measured_round_trips_and_loss() {
    const PROBES: usize = 50_000;
    let mut links = NetworkLinks::new(&Scenario::parse(THREE_ZONES, "measured").unwrap().network()).unwrap();
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
    let mut one_way = |from, to| links.fate(Time::ZERO, from, to, 100, &mut rng).delays().next();
    // Host 0 is in the first zone, as host 3 is.
    for (to, measured_ms) in [(3, 1.0), (1, 10.0), (2, 40.0)] {
        let rtts = (0..PROBES).filter_map(|_| Some((one_way(0, to)? + one_way(to, 0)?).as_secs_f64() * 1e3));
        let rtts: Vec<f64> = rtts.collect();
        let mean = rtts.iter().sum::<f64>() / rtts.len() as f64;
        let deviation = rtts.iter().map(|rtt| (rtt - mean).abs()).sum::<f64>() / rtts.len() as f64;
        let loss = 1.0 - rtts.len() as f64 / PROBES as f64;
        for (what, simulated, measured, within) in [
            ("mean", mean, measured_ms, 0.01),
            ("deviation", deviation, measured_ms / 20.0, 0.03),
            ("loss", loss, 45.0 / 2_000.0, 0.1),
        ] {
            assert!((simulated / measured - 1.0).abs() < within, "{what} to host {to}: {simulated}, not {measured}");
        }
    }
}
