//! Asks `tune` random questions, and checks each offered row in ordinary runs with seeds that `tune` did not use. The
//! offered rows are an answer that meets all wishes, and the confirmed choices if the wishes conflict.
//!
//! `cargo run --release -p tidings-benches --features simulator --example tune_holds -- [QUESTIONS [SEED]]`. The exit
//! code is 1 if a row does not hold for more than one question in twenty.

use std::process::ExitCode;
use std::time::{Duration, Instant};

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use serde_json::{Value, json};
use tidings_sim::run::{RunOptions, RunOutcome, run};
use tidings_sim::scenario::Scenario;
use tidings_sim::sweep::at_point;
use tidings_sim::timeline::Step;
use tidings_sim::tune::{TuneAdvice, TuneQuestion, TuneRequirements, TuneWorld, advise};
use tidings_sim::units::{Share, Span};

/// Far from the seeds of `tune`.
const FRESH_SEED: u64 = 1 << 40;
const CRASHES: usize = 1_000;
/// Ejections and traffic are measured in this many runs, each of as many members times seconds.
const QUIET_RUNS: u64 = 5;
const QUIET_MEMBER_S: u64 = 24_000;
/// Pauses that the cluster has less often than this are too rare for those runs.
const RARE_ABOVE: Duration = Duration::from_secs(20);
/// They are measured in this many new clusters, with one pause in each.
const RARE_PAUSE_RUNS: u64 = 100;
/// How often a member pauses. The questions take these in turn.
const PAUSES_EVERY: [&str; 7] = ["30s", "1m", "5m", "1h", "24h", "168h", "730h"];
/// The default of `--time-max`.
const TIME_MAX: Duration = Duration::from_secs(300);
/// The settings that `tune` chooses.
const TUNED: [&str; 4] = ["probe_interval", "probe_timeout", "machine_pause", "process_pause"];

fn main() -> ExitCode {
    let mut numbers = std::env::args().skip(1).map(|text| text.parse::<u64>().expect("arguments are numbers"));
    let (questions, first) = (numbers.next().unwrap_or(20), numbers.next().unwrap_or(1));
    let (mut rows, mut failed) = (0, 0);
    for seed in first..first + questions {
        let (words, question) = question(seed);
        #[expect(clippy::disallowed_methods, reason = "the search gets as long as a user gives it")]
        let began = Instant::now();
        let advice = advise(&question, false, &|| began.elapsed() > TIME_MAX).expect("the question is valid");
        println!("{seed}: {words}\n  after {:.0?}: {}", began.elapsed(), advice.headline());
        let offered = offered_rows(&advice, question.wishes);
        let broken = offered.iter().filter(|(scenario, claimed)| !holds(scenario, claimed)).count();
        rows += offered.len();
        failed += u64::from(broken > 0);
    }
    println!("{rows} rows were offered; for {failed} of {questions} questions, one did not hold");
    ExitCode::from(u8::from(failed * 20 > questions))
}

/// The user's cluster with the settings of each offered row, and the wishes that `tune` claims for it.
fn offered_rows(advice: &TuneAdvice, wishes: TuneRequirements) -> Vec<(Scenario, TuneRequirements)> {
    if advice.fits() {
        return vec![(Scenario::parse(advice.scenario(), "the answer").expect("tune writes valid scenarios"), wishes)];
    }
    let result = json!(advice);
    let list = |key: &str| result[key].as_array().expect("a list").iter();
    let is_confirmed = |choice: &&Value| {
        let is_its_row = |row: &&Value| TUNED.iter().all(|name| row[name] == choice[name]);
        list("candidates").filter(is_its_row).any(|row| !row["detect_p99_below_ms"].is_null())
    };
    let with_claim = |choice: &Value| {
        let settings = TUNED.map(|name| (name.to_owned(), choice[name].as_str().expect("a time").to_owned()));
        let claimed = match choice["given_up"].as_str() {
            Some("detection") => TuneRequirements { detect_p99_ms: f64::INFINITY, ..wishes },
            Some("ejections") => TuneRequirements { false_per_month: f64::INFINITY, ..wishes },
            _ => TuneRequirements { bytes_per_s: f64::INFINITY, ..wishes },
        };
        (at_point(advice.scenario(), "a choice", &settings).expect("tune offers valid settings"), claimed)
    };
    list("nearest").filter(is_confirmed).map(with_claim).collect()
}

/// A random question, also in the flags of `tidings-sim tune`.
fn question(seed: u64) -> (String, TuneQuestion) {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed);
    let mut pick = |values: &[f64]| *values.choose(&mut rng).expect("there are values");
    let (rtt, loss) = (pick(&[0.5, 2.0, 10.0, 40.0]), pick(&[0.0, 0.0, 0.001, 0.005, 0.02, 0.05]));
    let pause = pick(&[0.0, 100.0, 250.0, 400.0, 800.0, 2_000.0]);
    let every = PAUSES_EVERY[seed as usize % PAUSES_EVERY.len()];
    let (detect, per_hour) = (pick(&[1.0, 2.0, 4.0, 8.0, 20.0]), pick(&[0.0, 1.0, 20.0]));
    let budget = pick(&[1.0, 3.0, 20.0]);
    let (nodes, zones) = (rng.random_range(8..=60), rng.random_range(1..=3));
    let pauses = (pause > 0.0).then(|| format!("{pause}ms/{every}"));
    let mut world = TuneWorld::default();
    (world.nodes, world.zones, world.rtt, world.loss) =
        (Some(nodes), Some(zones), Some(format!("{rtt}ms")), Share(loss));
    world.pauses.extend(pauses.as_ref().map(|text| text.parse::<tidings_sim::tune::Pauses>().expect("well formed")));
    let empty = Scenario::parse(TuneWorld::EMPTY, "empty").expect("it is valid");
    let scenario = world.apply(empty, |_| unreachable!("no file is named")).expect("the values are in range");
    let wishes = TuneRequirements {
        detect_p99_ms: detect * 1e3,
        false_per_month: per_hour * 730.0,
        bytes_per_s: budget * 125.0,
    };
    let words = format!(
        "--nodes {nodes} --zones {zones} --rtt {rtt}ms --loss {loss}{} --detect-p99 {detect}s \
         --ejections {per_hour}/hour --budget {budget}kbit/s",
        pauses.map_or_else(String::new, |text| format!(" --pauses {text}"))
    );
    (words, TuneQuestion::new(scenario, wishes))
}

fn holds(scenario: &Scenario, claimed: &TuneRequirements) -> bool {
    let measured_s = QUIET_MEMBER_S / scenario.topology.nodes as u64;
    let mut usual = scenario.clone();
    usual.timeline.retain(|step| !is_rare(step.get_ref()));
    let totals = totals(&usual, measured_s);
    let per_hour = totals.ejections * 3_600.0 / measured_s as f64 + rare_ejections_per_hour(scenario);
    let bytes_per_s = totals.bytes / measured_s as f64;
    let detections = claimed.detect_p99_ms.is_finite().then(|| detections_ms(scenario, claimed.detect_p99_ms));
    let late = detections.iter().flatten().filter(|ms| **ms > claimed.detect_p99_ms).count();
    let holds = detections.as_ref().is_none_or(|all| all.len() >= CRASHES && late * 100 <= all.len())
        && per_hour * 730.0 <= claimed.false_per_month
        && bytes_per_s <= claimed.bytes_per_s;
    let crashes = detections.map(|all| format!("{late} of {} crashes known too late", all.len()));
    println!(
        "  {}: {}, {per_hour:.2} ejections/hour, {:.2} kbit/s",
        if holds { "holds" } else { "DOES NOT HOLD" },
        crashes.as_deref().unwrap_or("no claim for crashes"),
        bytes_per_s / 125.0
    );
    holds
}

fn is_rare(step: &Step) -> bool {
    step.every.is_some_and(|every| every.0 > RARE_ABOVE)
}

/// A question has at most one kind of pauses.
fn rare_ejections_per_hour(scenario: &Scenario) -> f64 {
    let mut once = scenario.clone();
    once.lasts = Span::from_secs(15);
    let Some(step) = once.timeline.iter_mut().find(|step| is_rare(step.get_ref())) else { return 0.0 };
    let step = step.get_mut();
    let every = step.every.take().expect("it is repeated");
    step.at = Span::from_secs(5);
    let ejections: f64 = runs(&once, RARE_PAUSE_RUNS).iter().map(|outcome| outcome.figures["ejections"]).sum();
    ejections / RARE_PAUSE_RUNS as f64 * 3_600.0 / every.0.as_secs_f64()
}

fn detections_ms(scenario: &Scenario, wished_ms: f64) -> Vec<f64> {
    // The crashes come so far apart that each is known before the next, and not in step with the heartbeats.
    let (times, apart_ms) = (scenario.topology.nodes / 4, wished_ms as usize + 1_037);
    let step = format!("[[timeline]]\nat = \"5s\"\nevery = \"{apart_ms}ms\"\ntimes = {times}\ncrash = \"any 1\"\n");
    let mut crashes = scenario.clone();
    crashes.lasts = Span::from_millis((5_000 + times * apart_ms) as u64);
    crashes.timeline.extend(Scenario::parse(&format!("{}{step}", TuneWorld::EMPTY), "").expect("valid").timeline);
    runs(&crashes, CRASHES.div_ceil(times) as u64).into_iter().flat_map(|outcome| outcome.detections_ms).collect()
}

/// Means over the runs.
struct QuietTotals {
    ejections: f64,
    bytes: f64,
}

fn totals(scenario: &Scenario, seconds: u64) -> QuietTotals {
    let mut scenario = scenario.clone();
    scenario.lasts = Span::from_secs(seconds);
    let outcomes = runs(&scenario, QUIET_RUNS);
    let mean = |name: &str| outcomes.iter().map(|outcome| outcome.figures[name]).sum::<f64>() / QUIET_RUNS as f64;
    QuietTotals { ejections: mean("ejections"), bytes: mean("bytes_per_s_mean") * seconds as f64 }
}

fn runs(scenario: &Scenario, count: u64) -> Vec<RunOutcome> {
    (0..count).into_par_iter().map(|index| run(scenario, FRESH_SEED + index, RunOptions::default())).collect()
}
