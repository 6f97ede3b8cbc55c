//! Asks `tune` ten questions whose answers lie in a window of 15 % of the heartbeat interval: the budget is the traffic
//! at its lower end, and the goal for detection is the time that is proven at its upper end, with other seeds.
//!
//! `cargo run --release -p tidings-benches --features simulator --example tune_windows`. The exit code is 1 if `tune`
//! finds fewer than nine answers.

use std::process::ExitCode;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use tidings_sim::scenario::Scenario;
use tidings_sim::sweep::at_point;
use tidings_sim::tune::{TuneQuestion, TuneRequirements, TuneWorld, advise};

const QUESTIONS: usize = 10;
const WINDOW: f64 = 1.15;
/// Far from the seeds of the search.
const FRESH_SEED: u64 = 1 << 40;
const ANY: TuneRequirements = TuneRequirements { detect_p99_ms: 1e6, false_per_month: 1e9, bytes_per_s: 1e6 };

fn main() -> ExitCode {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
    let mut draw = || (rng.random_range(8..=30), 200.0 * 12_f64.powf(rng.random()));
    let found = (0..QUESTIONS).map(|_| draw()).filter(|(nodes, lower_ms)| is_found(*nodes, *lower_ms)).count();
    println!("{found} of {QUESTIONS} answers were found");
    ExitCode::from(u8::from(found + 1 < QUESTIONS))
}

fn is_found(nodes: usize, lower_ms: f64) -> bool {
    let bytes_per_s = measured(nodes, lower_ms, "packet_bytes_per_s");
    let detect_p99_ms = measured(nodes, lower_ms * WINDOW, "detect_p99_below_ms");
    let wishes = TuneRequirements { detect_p99_ms, false_per_month: 1.0, bytes_per_s };
    let mut question = TuneQuestion::new(cluster(nodes, None), wishes);
    question.has_neighbours = false;
    let advice = advise(&question, false, &|| false).expect("the question is valid");
    println!("{nodes} members, {lower_ms:.0} to {:.0} ms: {}", lower_ms * WINDOW, advice.headline());
    advice.fits()
}

fn measured(nodes: usize, interval_ms: f64, figure: &str) -> f64 {
    let mut question = TuneQuestion::new(cluster(nodes, Some(interval_ms)), ANY);
    (question.candidates, question.from) = (1, FRESH_SEED);
    let advice = advise(&question, false, &|| false).expect("the question is valid");
    json!(advice)["candidates"][0][figure].as_f64().expect("the settings in use are confirmed")
}

fn cluster(nodes: usize, interval_ms: Option<f64>) -> Scenario {
    let mut point = vec![("topology.nodes".to_owned(), nodes.to_string())];
    point.extend(interval_ms.map(|ms| ("probe_interval".to_owned(), format!("{ms:.0}ms"))));
    at_point(TuneWorld::EMPTY, "a cluster", &point).expect("the values are in range")
}
