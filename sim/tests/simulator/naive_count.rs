//! The figures of random runs agree with a naive count from their whole traces.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::Scenario;

const HOSTS: usize = 12;
/// The hosts from this one on are split off in some runs. Only the others get faults of their own.
const FIRST_SPLIT_OFF: usize = 9;
const LASTS_S: f64 = 40.0;
/// For this long after a partition, reports about its smaller side are still right.
const REPORT_DELAY_S: f64 = 2.0;

fn random_scenario(seed: u64) -> Scenario {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed);
    let mut hosts = Vec::from_iter(1..FIRST_SPLIT_OFF);
    hosts.shuffle(&mut rng);
    let mut at = || rng.random_range(1_000..25_000);
    let mut steps = vec![
        format!("{{ at = '{}ms', crash = '{}' }}", at(), hosts[0]),
        format!("{{ at = '{}ms', kill = '{}' }}", at(), hosts[1]),
        format!("{{ at = '{}ms', every = '6s', times = 2, lasts = '2s', freeze = '{}' }}", at(), hosts[2]),
        format!("{{ at = '{}ms', lasts = '{}ms', stop = '{}' }}", at(), at() / 5, hosts[3]),
    ];
    if !seed.is_multiple_of(3) {
        steps.push(format!("{{ at = '{}ms', lasts = '14s', split = '{FIRST_SPLIT_OFF}-11' }}", at()));
    }
    let text = format!("lasts = '{LASTS_S}s'\ntopology.nodes = {HOSTS}\ntimeline = [{}]", steps.join(", "));
    Scenario::parse(&text, "random").expect("it is valid")
}

#[derive(Default)]
struct Count {
    figures: BTreeMap<&'static str, f64>,
    ended_at: BTreeMap<usize, f64>,
    has_paused: BTreeSet<usize>,
    is_split: bool,
    united_at: Option<f64>,
    /// By observer and subject: since when it counts as unreachable, and whether wrongly.
    out: BTreeMap<(usize, usize), (f64, bool)>,
    /// When each datagram was sent, and its bytes. The trace lacks the framing of a stream, so its bytes are unknown.
    sent: Vec<(f64, Option<f64>)>,
    timeline_ends: f64,
}

impl Count {
    fn read(&mut self, line: &str) {
        let words: Vec<_> = line.split_whitespace().collect();
        let now: f64 = words[0].trim_end_matches('s').parse().unwrap();
        match words[2..] {
            ["Fault", _, "crash" | "kill", host] => {
                let host = host.parse().unwrap();
                self.ended_at.insert(host, now);
                self.out.iter_mut().filter(|((by, _), _)| *by == host).for_each(|(_, out)| out.1 = false);
            }
            ["Fault", _, "freeze" | "stop", host] => _ = self.has_paused.insert(host.parse().unwrap()),
            ["Fault", _, "split", ..] => self.is_split = true,
            ["Fault", _, "unite"] => (self.is_split, self.united_at) = (false, Some(now)),
            ["Fault", _, "all", "faults", "end"] => self.timeline_ends = now,
            ["SendDatagram", bytes, ..] => self.sent.push((now, bytes.trim_end_matches('B').parse().ok())),
            ["SendRequest", ..] => self.sent.push((now, None)),
            ["Event", _, event, ..] if event.starts_with("Member") => {
                let after = |text| line.split_once(text).unwrap().1.split(['"', ',']).next().unwrap();
                self.report(now, (words[1].parse().unwrap(), after("name: \"n").parse().unwrap()), after("state: "));
            }
            _ => {}
        }
    }

    fn report(&mut self, now: f64, pair @ (observer, subject): (usize, usize), state: &str) {
        if state == "Reachable" {
            self.out.remove(&pair);
        }
        if !matches!(state, "Unreachable" | "Down") || self.out.contains_key(&pair) {
            return;
        }
        let was_split = self.is_split || self.united_at.is_some_and(|at| now < at + REPORT_DELAY_S);
        let is_across = (subject >= FIRST_SPLIT_OFF && was_split) || (observer >= FIRST_SPLIT_OFF && self.is_split);
        let kind = match () {
            () if self.ended_at.contains_key(&subject) => "downs_right",
            () if is_across => "downs_across",
            () if self.has_paused.contains(&subject) => "downs_anomalous",
            () => "false_downs",
        };
        let is_wrong = matches!(kind, "downs_anomalous" | "false_downs");
        if is_wrong && !self.out.iter().any(|((_, about), (_, is_wrong))| *about == subject && *is_wrong) {
            *self.figures.entry("ejections").or_default() += 1.0;
        }
        *self.figures.entry(kind).or_default() += 1.0;
        self.out.insert(pair, (now, is_wrong));
    }

    fn finish(mut self) -> BTreeMap<&'static str, f64> {
        let took_ms = |(subject, ended): (&usize, &f64)| {
            let reports = self.out.iter().filter(|((_, about), _)| about == subject);
            reports.map(|(_, (at, _))| (at - ended).max(0.0) * 1e3).fold(0.0, f64::max)
        };
        let last_ms: Vec<_> = self.ended_at.iter().map(took_ms).collect();
        let timeline = self.timeline_ends - LASTS_S + 1e-7..=self.timeline_ends;
        let bytes: Option<f64> = self.sent.iter().filter(|(at, _)| timeline.contains(at)).map(|one| one.1).sum();
        self.figures.extend(bytes.map(|bytes| ("bytes_per_s_mean", bytes / LASTS_S / HOSTS as f64)));
        self.figures.extend([
            ("losses", last_ms.len() as f64),
            ("detect_last_max_ms", last_ms.iter().copied().fold(0.0, f64::max)),
            ("detect_last_mean_ms", last_ms.iter().sum::<f64>() / last_ms.len() as f64),
        ]);
        self.figures
    }
}

#[test]
fn reports_detection_times_and_traffic_are_those_of_the_trace() {
    let (file, mut wrong) = (tempfile::NamedTempFile::new().unwrap(), Vec::new());
    for seed in 0..24 {
        let trace = Box::new(std::io::BufWriter::new(File::create(&file).unwrap()));
        let outcome = run(&random_scenario(seed), seed, RunOptions { trace: Some(trace), ..RunOptions::default() });
        let mut count = Count::default();
        fs::read_to_string(&file).unwrap().lines().for_each(|line| count.read(line));
        let counted = count.finish();
        assert!(counted.contains_key("ejections"), "seed {seed}");
        for (name, value) in counted.into_iter().filter(|(name, value)| (outcome.figures[*name] - value).abs() > 0.01) {
            wrong.push(format!("seed {seed}: {name} is {}, and {value} in the trace", outcome.figures[name]));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
