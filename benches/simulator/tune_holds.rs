//! Asks `tune` random questions, and checks each offered row in long, ordinary runs with seeds that `tune` did not use.
//! The offered rows are the answer, and the confirmed choices if the wishes conflict.
//!
//! `cargo run --release -p tidings-benches --features simulator --example tune_holds -- [QUESTIONS [SEED]]`. The exit
//! code is 1 if, in twenty questions, more than one "met" is wrong, more than two answers leave a goal open,
//! or a figure of an answer is off.

use std::process::ExitCode;
use std::time::{Duration, Instant};

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use serde_json::{Value, json};
use tidings_sim::figures::statistics::count_above;
use tidings_sim::run::{RunOptions, RunOutcome, run};
use tidings_sim::scenario::Scenario;
use tidings_sim::scenario::units::{Share, Span};
use tidings_sim::sweep::at_point;
use tidings_sim::tune::{TuneQuestion, TuneRequirements, TuneWorld, advise};

/// Far from the seeds of `tune`.
const FRESH_SEED: u64 = 1 << 40;
const RUNS: u64 = 2;
const CRASHES_PER_RUN: u64 = 300;
/// The age of the cluster at the first crash. After that, each member crashes about once in this time, and restarts.
const AGE_S: u64 = 3_600;
/// Pauses that the cluster has less often than this are too rare for those runs.
const RARE_ABOVE: Duration = Duration::from_secs(1_200);
/// They are measured in this many new clusters, with one pause in each.
const RARE_PAUSE_RUNS: u64 = 300;
/// How often a member pauses. The questions take these in turn.
const PAUSES_EVERY: [&str; 7] = ["30s", "1m", "5m", "1h", "24h", "168h", "730h"];
/// The default of `--time-max`.
const TIME_MAX: Duration = Duration::from_secs(300);
/// The settings that `tune` chooses.
const TUNED: [&str; 4] = ["probe_interval", "probe_timeout", "machine_pause", "process_pause"];
/// What IPv4, UDP and a cluster key add to a packet.
const PACKET_OVERHEAD_BYTES: f64 = 48.0;
const HOURS_PER_MONTH: f64 = 730.0;

#[derive(Default)]
struct Tally {
    met: u64,
    wrongly_met: u64,
    /// Answers with a verdict other than "not proven" for every goal.
    definite: u64,
    /// In answers: 99th percentiles that are over 20 % too low, and traffic that is over 10 % off.
    figures_off: u64,
}

fn main() -> ExitCode {
    let mut numbers = std::env::args().skip(1).map(|text| text.parse::<u64>().expect("arguments are numbers"));
    let (questions, first) = (numbers.next().unwrap_or(20), numbers.next().unwrap_or(1));
    let mut tally = Tally::default();
    for seed in first..first + questions {
        let (words, question) = question(seed);
        #[expect(clippy::disallowed_methods, reason = "the search gets as long as a user gives it")]
        let began = Instant::now();
        let advice = advise(&question, false, &|| began.elapsed() > TIME_MAX).expect("the question is valid");
        println!("{seed}: {words}\n  after {:.0?}: {}", began.elapsed(), advice.headline());
        let result = json!(advice);
        println!("  {}", result["verdicts"]);
        tally.definite +=
            u64::from(["detection", "ejections", "traffic"].iter().all(|wish| result["verdicts"][wish] != "not_shown"));
        for row in offered_rows(&result) {
            let settings = TUNED.map(|name| (name.to_owned(), row[name].as_str().expect("a time").to_owned()));
            let scenario = at_point(advice.scenario(), "a row", &settings).expect("tune offers valid settings");
            let are_ejections_met = row["is_answer"] == true && result["verdicts"]["ejections"] == "met";
            tally.check(row, &scenario, question.wishes, are_ejections_met);
        }
    }
    let Tally { met, wrongly_met, definite, figures_off } = tally;
    println!(
        "{wrongly_met} of {met} \"met\" are wrong; {definite} answers are definite; {figures_off} figures are off"
    );
    ExitCode::from(u8::from(wrongly_met * 20 > questions || definite * 10 < questions * 9 || figures_off > 0))
}

fn offered_rows(result: &Value) -> impl Iterator<Item = &Value> {
    let list = |key: &str| result[key].as_array().expect("a list").iter();
    list("candidates").filter(move |row| {
        let is_choice = list("nearest").any(|choice| TUNED.iter().all(|name| row[name] == choice[name]));
        row["is_answer"] == true || (is_choice && !row["detect_p99_below_ms"].is_null())
    })
}

impl Tally {
    fn check(&mut self, row: &Value, scenario: &Scenario, wishes: TuneRequirements, are_ejections_met: bool) {
        let stated_ms = row["detect_p99_below_ms"].as_f64();
        let stated_bytes = row["packet_bytes_per_s"].as_f64().expect("every row has traffic");
        let found = LongRuns::of(scenario, row["detect_slowest_ms"].as_f64().unwrap_or(0.0));
        let crashes = found.detections_ms.len();
        let late = found.detections_ms.iter().filter(|ms| **ms > wishes.detect_p99_ms).count();
        let p99_ms = found.detections_ms[(crashes * 99).div_ceil(100) - 1];
        let claims = [
            (stated_ms.is_some_and(|ms| ms <= wishes.detect_p99_ms), late * 100 > crashes),
            (are_ejections_met, found.ejections_per_month_above > wishes.false_per_month),
            (stated_bytes <= wishes.bytes_per_s, found.bytes_per_s > wishes.bytes_per_s),
        ];
        let wrong = claims.iter().filter(|(is_met, is_missed)| *is_met && *is_missed).count() as u64;
        let off = u64::from(stated_ms.is_some_and(|ms| ms < p99_ms * 0.8))
            + u64::from((stated_bytes / found.bytes_per_s - 1.0).abs() > 0.1);
        println!(
            "  {}: p99 {p99_ms:.0} ms (stated {:.0}), {late} of {crashes} late; over {:.0} ejections/month{}; \
             {:.2} kbit/s (stated {:.2})",
            if wrong + off == 0 { "holds" } else { "DOES NOT HOLD" },
            stated_ms.unwrap_or(f64::NAN),
            found.ejections_per_month_above,
            if are_ejections_met { " (met)" } else { "" },
            found.bytes_per_s / 125.0,
            stated_bytes / 125.0,
        );
        self.met += claims.iter().filter(|(is_met, _)| *is_met).count() as u64;
        self.wrongly_met += wrong;
        self.figures_off += if row["is_answer"] == true { off } else { 0 };
    }
}

/// A random question, also in the flags of `tidings-sim tune`.
fn question(seed: u64) -> (String, TuneQuestion) {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed);
    let mut pick = |values: &[f64]| *values.choose(&mut rng).expect("there are values");
    let (rtt, loss) = (pick(&[0.5, 2.0, 10.0, 40.0]), pick(&[0.0, 0.0, 0.001, 0.005, 0.02, 0.05]));
    let pause = pick(&[0.0, 100.0, 250.0, 400.0, 800.0, 2_000.0]);
    let every = PAUSES_EVERY[seed as usize % PAUSES_EVERY.len()];
    let (detect, per_month) = (pick(&[1.0, 2.0, 4.0, 8.0, 20.0]), pick(&[1.0, 30.0, 730.0, 14_600.0]));
    let budget = pick(&[2.0, 5.0, 20.0]);
    let (nodes, zones) = (rng.random_range(8..=60), rng.random_range(1..=3));
    let pauses = (pause > 0.0).then(|| format!("{pause}ms/{every}"));
    let mut world = TuneWorld::default();
    (world.nodes, world.zones, world.rtt, world.loss) =
        (Some(nodes), Some(zones), Some(format!("{rtt}ms")), Share(loss));
    world.pauses.extend(pauses.as_ref().map(|text| text.parse::<tidings_sim::tune::Pauses>().expect("well formed")));
    let empty = Scenario::parse(TuneWorld::EMPTY, "empty").expect("it is valid");
    let scenario = world.apply(empty, |_| unreachable!("no file is named")).expect("the values are in range");
    let wishes =
        TuneRequirements { detect_p99_ms: detect * 1e3, false_per_month: per_month, bytes_per_s: budget * 125.0 };
    let words = format!(
        "--nodes {nodes} --zones {zones} --rtt {rtt}ms --loss {loss}{} --detect-p99 {detect}s \
         --ejections {per_month}/month --budget {budget}kbit/s",
        pauses.map_or_else(String::new, |text| format!(" --pauses {text}"))
    );
    (words, TuneQuestion::new(scenario, wishes))
}

struct LongRuns {
    /// In ascending order.
    detections_ms: Vec<f64>,
    /// The lower limit of the rate, with 95 % confidence.
    ejections_per_month_above: f64,
    /// In whole packets, in an hour without crashes.
    bytes_per_s: f64,
}

impl LongRuns {
    /// A crashed host stays down for much longer than `slowest_ms`.
    fn of(scenario: &Scenario, slowest_ms: f64) -> Self {
        // The crashes are not in step with the heartbeats or the pauses.
        let apart_ms = AGE_S * 1_000 / scenario.topology.nodes as u64 + 37;
        let down_ms = 10_000 + 2 * slowest_ms as u64;
        let step = format!(
            "[[timeline]]\nat = '{AGE_S}s'\nevery = '{apart_ms}ms'\ntimes = {CRASHES_PER_RUN}\n\
             lasts = '{down_ms}ms'\ncrash = 'any 1'\n"
        );
        let mut long = scenario.clone();
        long.lasts = Span::from_millis(AGE_S * 1_000 + CRASHES_PER_RUN * apart_ms + down_ms);
        let crashes = format!("lasts = '{}ms'\ntopology.nodes = 2\n{step}", long.lasts.0.as_millis());
        long.timeline.extend(Scenario::parse(&crashes, "crashes").expect("it is valid").timeline);
        let outcomes = runs(&long, RUNS);
        let mut detections_ms = Vec::from_iter(outcomes.iter().flat_map(RunOutcome::detections_ms).copied());
        detections_ms.sort_by(f64::total_cmp);
        let ejections = total(&outcomes, "ejections") - total(&outcomes, "ejections_at_start");
        let hours = RUNS as f64 * long.lasts.0.as_secs_f64() / 3_600.0;
        let per_hour = (count_above(ejections as u64) / hours).max(rare_ejections_per_hour_above(scenario));
        let mut short = scenario.clone();
        short.lasts = Span::from_secs(AGE_S);
        let quiet = runs(&short, RUNS);
        let bytes = total(&quiet, "bytes_per_s_mean") + total(&quiet, "packets_per_s_mean") * PACKET_OVERHEAD_BYTES;
        Self { detections_ms, ejections_per_month_above: per_hour * HOURS_PER_MONTH, bytes_per_s: bytes / RUNS as f64 }
    }
}

/// A question has at most one kind of pauses.
fn rare_ejections_per_hour_above(scenario: &Scenario) -> f64 {
    let mut once = scenario.clone();
    once.lasts = Span::from_secs(15);
    let rare = once.timeline.iter_mut().find(|step| step.get_ref().every.is_some_and(|every| every.0 > RARE_ABOVE));
    let Some(step) = rare else { return 0.0 };
    let step = step.get_mut();
    let every = step.every.take().expect("it is repeated");
    step.at = Span::from_secs(5);
    let ejections = total(&runs(&once, RARE_PAUSE_RUNS), "ejections");
    count_above(ejections as u64) / RARE_PAUSE_RUNS as f64 * 3_600.0 / every.0.as_secs_f64()
}

fn total(outcomes: &[RunOutcome], figure: &str) -> f64 {
    outcomes.iter().filter_map(|outcome| outcome.figures.get(figure)).sum()
}

fn runs(scenario: &Scenario, count: u64) -> Vec<RunOutcome> {
    (0..count).into_par_iter().map(|index| run(scenario, FRESH_SEED + index, RunOptions::default())).collect()
}
