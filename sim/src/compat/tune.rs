//! The search of the releases 0.1.0 and 0.1.1, for programs that call it: it tries profiles and values of
//! `detect_within`. The command `tidings-sim tune` uses [`advise`](crate::tune::advise), and `report` reads the
//! [`TuneFile`] of these releases.

use std::fmt::{self, Write as _};
use std::iter;
use std::time::Duration;

use indicatif::ProgressBar;
use rayon::prelude::*;
use serde::{Deserialize, Serialize};
use tidings_core::node::Tuning;
use tidings_core::settings::estimate::{Conditions, Estimate};
use tidings_core::settings::profile::Profile;
use tidings_core::settings::{SettingError, SettingValue};
use tidings_core::wire::SEAL_BYTES;

use crate::library;
use crate::run::{RunOptions, RunOutcome, run};
use crate::scenario::{Scenario, TuningSpec};
use crate::sweep::progress;
use crate::tune::{HOURS_PER_MONTH, NetworkSource, RttMatrix, TuneRequirements};
use crate::units::Share;

/// Number of crashes in each run. The next constant is the number of seconds between them.
const CRASHES: u64 = 5;
const CRASH_EVERY_S: u64 = 8;

/// How long a run continues after the last crash, in seconds, so that the members have time to detect this crash.
const AFTER_LAST_CRASH_S: u64 = 25;

/// The values of `detect_within` to try, in milliseconds. Each is a fifth to a half larger than the one before.
const DETECT_WITHIN_MS: &[u64] = &[
    300, 400, 500, 600, 800, 1_000, 1_200, 1_500, 2_000, 2_500, 3_000, 4_000, 5_000, 7_000, 10_000, 15_000, 20_000,
    30_000, 45_000, 60_000,
];

/// An estimate may exceed its limit in [`TuneRequirements`] by this factor, because it is not exact. Settings within
/// this tolerance are tried before the others.
const ESTIMATE_SLACK: f64 = 1.25;

/// The settings that a person chooses for a member.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct MemberSettings {
    /// The setting `profile`.
    pub profile: Profile,
    /// The setting `detect_within`. `None`: the default of the profile.
    pub detect_within: Option<Duration>,
}

/// The input of a search: the cluster, its requirements, and how thoroughly to search.
#[derive(Clone, Debug)]
pub struct TuneRequest {
    /// Number of members.
    pub nodes: usize,
    /// The network between the members.
    pub network: NetworkSource,
    /// The share of packets that every link loses.
    pub loss: Share,
    /// The requirements for the cluster.
    pub wishes: TuneRequirements,
    /// The settings that the members use today.
    pub in_use: MemberSettings,
    /// Maximum number of settings to try, including those in use.
    pub candidates: usize,
    /// Number of seeds for each measurement.
    pub seeds: u64,
    /// The first seed.
    pub from: u64,
}

impl TuneRequest {
    fn seeds(&self) -> Vec<u64> {
        (0..self.seeds).map(|index| self.from.wrapping_add(index)).collect()
    }

    /// The network conditions from which tidings estimates detection time and traffic.
    fn conditions(&self, scenario: &Scenario) -> Conditions {
        let reached = 1.0 - self.loss.0;
        Conditions { members: self.nodes, rtt: Some(scenario.network().round_trip()), answered: reached * reached }
    }

    /// The settings to try, in this order: those in use; then those that should meet the requirements by their
    /// estimates, the smallest change first; then the rest.
    fn candidates(&self, conditions: &Conditions) -> Result<Vec<(MemberSettings, Tuning)>, SettingError> {
        let in_use = self.in_use.tuning()?;
        let promised = Estimate::of(&in_use, conditions).detect_p99.as_secs_f64();
        let times = || iter::once(None).chain(DETECT_WITHIN_MS.iter().copied().map(Duration::from_millis).map(Some));
        let all = Profile::ALL
            .iter()
            .flat_map(|&profile| times().map(move |within| MemberSettings { profile, detect_within: within }));
        // Some profiles cannot reach some values of `detect_within`.
        let others = all.filter_map(|settings| Some((settings, settings.tuning().ok()?)));
        let mut others: Vec<_> = others.filter(|(_, tuning)| *tuning != in_use).collect();
        let rank = |(settings, tuning): &(MemberSettings, Tuning)| {
            let promise = Estimate::of(tuning, conditions);
            let change = (promise.detect_p99.as_secs_f64() / promised).ln().abs();
            (self.wishes.excess(&promise), settings.profile != self.in_use.profile, change)
        };
        others.sort_by(|one, other| rank(one).partial_cmp(&rank(other)).expect("estimates are finite"));
        Ok(iter::once((self.in_use, in_use)).chain(others).take(self.candidates).collect())
    }

    /// The scenario in which every candidate is measured.
    ///
    /// # Errors
    /// The error says why there is no such scenario, for example because there are too few members.
    pub fn scenario(&self) -> Result<Scenario, String> {
        let lasts = CRASHES * CRASH_EVERY_S + AFTER_LAST_CRASH_S;
        let mut text = format!("lasts = \"{lasts}s\"\n[topology]\nnodes = {}\n", self.nodes);
        let add = |text: &mut String, line: fmt::Arguments<'_>| {
            text.write_fmt(line).expect("writing to a string does not fail");
        };
        match &self.network {
            NetworkSource::Preset(_, name) => add(&mut text, format_args!("network = \"{name}\"\n")),
            NetworkSource::Measured(RttMatrix { zones, rtt_ms }) => {
                let rows: Vec<Vec<String>> =
                    rtt_ms.iter().map(|row| row.iter().map(|ms| format!("{}us", ms * 1e3)).collect()).collect();
                add(&mut text, format_args!("zones = {zones:?}\nrtt = {rows:?}\n"));
            }
        }
        if self.nodes <= CRASHES as usize {
            return Err(format!("{} members are too few, because {CRASHES} of them crash", self.nodes));
        }
        if self.loss.0 > 0.0 {
            add(&mut text, format_args!("[[timeline]]\nat = \"0s\"\nloss = {}\n", self.loss.0));
        }
        let every = CRASH_EVERY_S;
        add(
            &mut text,
            format_args!("[[timeline]]\nat = \"10s\"\nevery = \"{every}s\"\ntimes = {CRASHES}\ncrash = \"any 1\"\n"),
        );
        add(&mut text, format_args!("[settle]\nwithin = \"120s\"\n"));
        Scenario::parse(&text, "the question").map_err(|error| error.to_string())
    }
}

impl MemberSettings {
    /// The settings of the protocol that follow from profile and `detect_within`.
    ///
    /// # Errors
    /// If the profile cannot reach this `detect_within`.
    pub fn tuning(&self) -> Result<Tuning, SettingError> {
        self.profile.settings(self.detect_within, &[])
    }
}

/// Formats the settings as lines of `tidings.toml`.
impl fmt::Display for MemberSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "profile = \"{}\"", self.profile)?;
        self.detect_within.map_or(Ok(()), |within| write!(f, "\ndetect_within = \"{}\"", SettingValue::Span(within)))
    }
}

/// The measurements of one candidate, over all seeds.
#[derive(Clone, Debug, Default)]
pub struct TuneMeasurements {
    /// For each crash, the time until the last member knew of it, in milliseconds; infinite if a member never did.
    detections_ms: Vec<f64>,
    /// Number of healthy members that were wrongly reported as unreachable or down.
    false_reports: f64,
    /// Simulated time of all runs together, in hours.
    hours: f64,
    bytes_per_s: Vec<f64>,
    failures: usize,
}

impl TuneMeasurements {
    fn take(&mut self, outcome: &RunOutcome) {
        let figure = |name: &str| outcome.figures.get(name).copied();
        self.detections_ms.extend(&outcome.detections_ms);
        self.false_reports += figure("members_called_down_wrongly").unwrap_or(0.0);
        self.hours += outcome.simulated_s / 3_600.0;
        self.bytes_per_s.extend(figure("bytes_per_s_mean"));
        self.failures += usize::from(!outcome.is_pass());
    }

    /// Time within which 99 of 100 crashes were known to all members, in milliseconds.
    pub fn detect_p99_ms(&self) -> f64 {
        let mut sorted = self.detections_ms.clone();
        sorted.sort_unstable_by(f64::total_cmp);
        let index = (sorted.len() as f64 * 0.99).ceil() as usize;
        sorted.get(index.saturating_sub(1)).copied().unwrap_or(f64::INFINITY)
    }

    /// Number of healthy members per month that were wrongly reported as unreachable, as observed; 0 if there were
    /// none.
    pub fn false_per_month(&self) -> f64 {
        if self.hours > 0.0 { self.false_reports / self.hours * HOURS_PER_MONTH } else { f64::INFINITY }
    }

    /// Upper limit for wrongly reported members per month if none was observed, with 95 % confidence (rule of three).
    pub fn false_per_month_limit(&self) -> f64 {
        3.0 / self.hours * HOURS_PER_MONTH
    }

    /// Bytes per second that a member sent, as the mean over members and seeds.
    pub fn bytes_per_s(&self) -> f64 {
        match self.bytes_per_s.len() {
            0 => f64::INFINITY,
            count => self.bytes_per_s.iter().sum::<f64>() / count as f64,
        }
    }

    fn values(&self) -> [f64; 3] {
        [self.detect_p99_ms(), self.false_per_month(), self.bytes_per_s()]
    }
}

impl TuneRequirements {
    fn values(&self) -> [f64; 3] {
        [self.detect_p99_ms, self.false_per_month, self.bytes_per_s]
    }

    fn are_met(&self, measured: &TuneMeasurements) -> [bool; 3] {
        let (wished, got) = (self.values(), measured.values());
        std::array::from_fn(|index| got[index] <= wished[index])
    }

    /// How far the estimates are above the limits in these requirements, less the tolerance [`ESTIMATE_SLACK`]. 0 for
    /// settings that should keep the limits.
    fn excess(&self, promise: &Estimate) -> f64 {
        let detect = promise.detect_p99.as_secs_f64() * 1e3 / self.detect_p99_ms;
        // The datagrams of the simulator are not sealed (encrypted), but the estimate is for sealed ones, so the bytes
        // of the seals are subtracted.
        let bytes = (promise.bytes_per_s - promise.packets_per_s * SEAL_BYTES as f64) / self.bytes_per_s;
        [detect, bytes].map(|ratio| (ratio / ESTIMATE_SLACK).ln().max(0.0)).iter().sum()
    }
}

/// Settings that were tried, and their measurements.
#[derive(Clone, Debug)]
pub struct TriedSettings {
    /// The settings.
    pub settings: MemberSettings,
    /// The measurements with these settings.
    pub measured: TuneMeasurements,
    /// The short scenario that fails with these settings. The short scenarios are run only if the settings meet the
    /// requirements.
    pub failure: Option<ScenarioFailure>,
}

/// A scenario that failed with the tried settings.
#[derive(Clone, Debug)]
pub struct ScenarioFailure {
    /// The name of the scenario.
    pub scenario: &'static str,
    /// The first check that failed.
    pub what: String,
}

/// The result of a search, see [`TuneRequest`].
#[derive(Clone, Debug)]
pub struct TuneResult {
    /// The requirements for the cluster.
    pub wishes: TuneRequirements,
    /// The settings that were tried. Those in use come first.
    pub candidates: Vec<TriedSettings>,
    /// Index of the recommended settings in `candidates`. `None` if no tried settings are suitable.
    pub chosen: Option<usize>,
    /// Whether the time limit ended the search before everything was tried.
    pub is_cut_short: bool,
}

/// Tries settings until some meet the requirements and pass the short scenarios, or until `is_over` returns true
/// because the time is up. `shows` enables a progress bar on standard error.
///
/// # Errors
/// The error says why `question` is invalid, or that the time was up before the first measurement.
pub fn tune(question: &TuneRequest, shows: bool, is_over: &(dyn Fn() -> bool + Sync)) -> Result<TuneResult, String> {
    let scenario = question.scenario()?;
    let settings = question.candidates(&question.conditions(&scenario)).map_err(|error| error.to_string())?;
    let in_use = settings[0].1.clone();
    let bar = progress(settings.len() as u64 * question.seeds, shows);
    let mut answer = TuneResult { wishes: question.wishes, candidates: Vec::new(), chosen: None, is_cut_short: false };
    let short = library::short();
    for (settings, tuning) in settings {
        let measured = measure(&tuning, &scenario, question, &bar, is_over);
        if measured.hours == 0.0 {
            answer.is_cut_short = true;
            break;
        }
        let are_met = measured.failures == 0 && question.wishes.are_met(&measured) == [true; 3];
        let is_new = are_met && !answer.candidates.is_empty();
        let failure = is_new.then(|| failure(&tuning, &in_use, &short, &question.seeds(), is_over)).flatten();
        if are_met && failure.is_none() {
            answer.chosen = Some(answer.candidates.len());
        }
        answer.candidates.push(TriedSettings { settings, measured, failure });
        if answer.chosen.is_some() {
            break;
        }
    }
    bar.finish_and_clear();
    if answer.candidates.is_empty() {
        return Err("the time was up before the first run ended; --time-max allows more".to_owned());
    }
    Ok(answer)
}

/// Measures settings with every seed, until the time is up.
fn measure(
    tuning: &Tuning,
    scenario: &Scenario,
    question: &TuneRequest,
    bar: &ProgressBar,
    is_over: &(dyn Fn() -> bool + Sync),
) -> TuneMeasurements {
    let scenario = with(tuning, scenario);
    let one = |seed| {
        let outcome = (!is_over()).then(|| run(&scenario, seed, RunOptions::default()));
        bar.inc(1);
        outcome
    };
    let outcomes: Vec<RunOutcome> = question.seeds().into_par_iter().filter_map(one).collect();
    let mut measured = TuneMeasurements::default();
    outcomes.iter().for_each(|outcome| measured.take(outcome));
    measured
}

fn with(tuning: &Tuning, scenario: &Scenario) -> Scenario {
    Scenario { tuning: TuningSpec::of(tuning), ..scenario.clone() }
}

/// The first of these scenarios that fails with `tuning` but passes with the settings in use. A scenario also counts as
/// failed if the time is up before it runs.
pub fn failure(
    tuning: &Tuning,
    in_use: &Tuning,
    scenarios: &[(&'static str, Scenario)],
    seeds: &[u64],
    is_over: &(dyn Fn() -> bool + Sync),
) -> Option<ScenarioFailure> {
    let run = |tuning, scenario, seed| run(&with(tuning, scenario), seed, RunOptions::default());
    let runs: Vec<_> = seeds.iter().flat_map(|&seed| scenarios.iter().map(move |one| (seed, one))).collect();
    runs.into_par_iter().find_map_first(|(seed, (name, scenario))| {
        let what = if is_over() {
            "it was not run, because the time was up; --time-max allows more".to_owned()
        } else {
            let failure = run(tuning, scenario, seed).failures.into_iter().next()?;
            run(in_use, scenario, seed).is_pass().then(|| format!("{failure} (seed {seed})"))?
        };
        Some(ScenarioFailure { scenario: name, what })
    })
}

/// What the three requirements limit, in the order of `TuneRequirements::values`.
const NAMES: [&str; 3] = ["detection p99", "false alarms a month", "traffic of a member"];

fn written(index: usize, value: f64) -> String {
    match index {
        _ if value.is_infinite() => "never".to_owned(),
        0 => format!("{:.2} s", value / 1e3),
        1 => format!("{value:.0}"),
        _ => format!("{:.2} kbit/s", value * 8.0 / 1e3),
    }
}

impl TuneResult {
    /// The measurements of settings that meet the requirements, as part of a sentence.
    fn figures(&self, measured: &TuneMeasurements) -> String {
        let [detect, _, bytes] = measured.values();
        let [detect_wished, false_wished, bytes_wished] = self.wishes.values();
        let falses = if measured.false_reports == 0.0 {
            let hours = measured.hours;
            let below = measured.false_per_month_limit();
            format!(
                "no healthy member was called unreachable in {hours:.2} hours (95 % confidence: below {below:.0} a \
                 month)"
            )
        } else {
            format!(
                "{:.0} healthy members a month are called unreachable (limit: {false_wished})",
                measured.false_per_month()
            )
        };
        format!(
            "99 of 100 crashes are known to all within {} (limit: {}), {falses}, and a member sends {} (limit: {})",
            written(0, detect),
            written(0, detect_wished),
            written(2, bytes),
            written(2, bytes_wished)
        )
    }

    /// Explains why no settings are recommended.
    fn binding(&self) -> Vec<String> {
        let failed = self.candidates.iter().find_map(|one| Some((one.settings, one.failure.as_ref()?)));
        if let Some((settings, ScenarioFailure { scenario, what })) = failed {
            let settings = settings.to_string().replace('\n', ", ");
            return vec![format!(
                "the scenario {scenario} fails with {settings}, which meets the requirements: {what}"
            )];
        }
        let whole: Vec<&TuneMeasurements> =
            self.candidates.iter().map(|one| &one.measured).filter(|measured| measured.failures == 0).collect();
        // For each requirement, the best value among settings that meet the other two.
        let binds = |(index, name): (usize, &&str)| {
            let others_met = |measured: &&&TuneMeasurements| {
                self.wishes.are_met(measured).iter().enumerate().all(|(other, is_met)| *is_met || other == index)
            };
            let best = whole.iter().filter(others_met).map(|m| m.values()[index]).min_by(f64::total_cmp)?;
            let best = written(index, best);
            let wished = written(index, self.wishes.values()[index]);
            Some(format!("{name} cannot be met: with the other two met, the best is {best}, required {wished}"))
        };
        let lines: Vec<String> = NAMES.iter().enumerate().filter_map(binds).collect();
        if lines.is_empty() { vec!["no two of the requirements can be met together".to_owned()] } else { lines }
    }

    /// The answer in the form that `tidings-sim report` reads.
    pub fn file(&self) -> TuneFile {
        let row = |(place, one): (usize, &TriedSettings)| TuneRow {
            settings: one.settings.to_string().replace('\n', ", "),
            detect_p99_ms: Some(one.measured.detect_p99_ms()).filter(|ms| ms.is_finite()),
            false_per_month: one.measured.false_per_month(),
            bytes_per_s: one.measured.bytes_per_s(),
            is_in_use: place == 0,
            is_chosen: self.chosen == Some(place),
        };
        TuneFile { wishes: self.wishes, candidates: self.candidates.iter().enumerate().map(row).collect() }
    }
}

/// The result of a search, as written to a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TuneFile {
    /// The requirements for the cluster.
    pub wishes: TuneRequirements,
    /// The settings that were tried.
    pub candidates: Vec<TuneRow>,
}

/// Settings that were tried and their measurements, as written to a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TuneRow {
    /// The settings, as text.
    pub settings: String,
    /// Time within which 99 of 100 crashes were known to all members, in milliseconds. `None` if one was never known to
    /// all.
    pub detect_p99_ms: Option<f64>,
    /// Number of healthy members per month that were wrongly reported as unreachable, as observed.
    pub false_per_month: f64,
    /// Bytes per second that a member sent, as the mean over members and seeds.
    pub bytes_per_s: f64,
    /// Whether the members use these settings today.
    pub is_in_use: bool,
    /// Whether these settings are recommended.
    pub is_chosen: bool,
}

/// Writes one sentence if the settings in use are suitable. Otherwise writes lines for `tidings.toml`, or the reason
/// why there is no recommendation.
impl fmt::Display for TuneResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let in_use = match self.candidates[0].settings {
            settings if settings == MemberSettings::default() => "the shipped settings".to_owned(),
            settings => settings.to_string().replace('\n', ", "),
        };
        match self.chosen {
            Some(0) => writeln!(f, "Keep {in_use}: {}.", self.figures(&self.candidates[0].measured)),
            Some(place) => {
                let TriedSettings { settings, measured, .. } = &self.candidates[place];
                writeln!(f, "# In place of {in_use}: {}.\n{settings}", self.figures(measured))
            }
            None => {
                writeln!(f, "Keep {in_use}: no tried settings meet the requirements and pass the short scenarios.")?;
                if self.is_cut_short {
                    writeln!(f, "The time was up before all settings were tried; --time-max allows more.")?;
                }
                self.binding().iter().try_for_each(|line| writeln!(f, "  {line}"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweep::at_point;
    use crate::tune::requirements;
    use crate::units::{Rate, Span};

    fn question(detect: Span, budget: f64) -> TuneRequest {
        TuneRequest {
            nodes: 8,
            network: NetworkSource::read("lan", |_| unreachable!("a preset")).expect("a preset"),
            loss: Share(0.01),
            wishes: requirements(detect, 1e6, Rate(budget)),
            in_use: MemberSettings::default(),
            candidates: 4,
            seeds: 2,
            from: 1,
        }
    }

    #[test]
    fn requirements_that_the_present_settings_meet_give_one_sentence() {
        let answer = tune(&question(Span::from_secs(60), 1e6), false, &|| false).expect("it is a scenario");
        assert_eq!((answer.chosen, answer.candidates.len()), (Some(0), 1));
        let text = answer.to_string();
        assert!(text.starts_with("Keep the shipped settings: ") && text.lines().count() == 1, "{text}");
        assert!(!text.contains("[tuning]") && !text.contains(" = "), "{text}");
    }

    #[test]
    fn requirements_that_no_settings_meet_are_named() {
        let answer = tune(&question(Span::from_secs(60), 10.0), false, &|| false).expect("it is a scenario");
        assert_eq!((answer.chosen, answer.candidates.len()), (None, 4));
        let text = answer.to_string();
        assert!(text.starts_with("Keep the shipped") && text.contains("traffic of a member cannot be met"), "{text}");
        let both = TuneResult { wishes: requirements(Span::from_millis(1), 1e6, Rate(10.0)), ..answer };
        assert!(both.binding()[0].starts_with("no two of the requirements"), "{:?}", both.binding());
    }

    #[test]
    fn settings_that_fail_a_short_scenario_are_not_recommended() {
        let (shipped, mut bad) = (Tuning::default(), Tuning::default());
        for text in ["probe_interval=4200ms", "evict_after=4600ms"] {
            let (knob, value) = tidings_core::settings::parse(text).expect("a setting");
            knob.set(&mut bad, value).expect("in its range");
        }
        let cut = library::scenario("one-link-cut").expect("in the library");
        // One frozen member among 40 shows the same as 20 among 128.
        let text = library::text("long-stalls").expect("in the library");
        let smaller =
            [("topology.nodes", "40"), ("lasts", "25s")].map(|(name, value)| (name.to_owned(), value.to_owned()));
        let stalls = at_point(text, "long-stalls", &smaller).expect("well formed");
        for (name, scenario) in [("one-link-cut", cut), ("long-stalls", stalls)] {
            let failing = |tuning, in_use| failure(tuning, in_use, &[(name, scenario.clone())], &[1], &|| false);
            assert_eq!(failing(&bad, &shipped).map(|failure| failure.scenario), Some(name));
            assert!(failing(&bad, &bad).is_none(), "{name} fails with the settings in use too");
        }
    }

    #[test]
    fn settings_that_there_was_no_time_to_try_are_not_recommended() {
        let calls = std::sync::atomic::AtomicUsize::new(0);
        // `tune` calls this function before each run. It allows the two runs with the settings in use, and no others.
        let is_over = || calls.fetch_add(1, std::sync::atomic::Ordering::SeqCst) >= 2;
        let answer = tune(&question(Span::from_millis(100), 1e6), false, &is_over).expect("something was measured");
        assert_eq!((answer.chosen, answer.candidates.len()), (None, 1));
        assert!(answer.to_string().contains("--time-max"), "{answer}");
        let (shipped, short) = (Tuning::default(), library::short());
        assert!(failure(&shipped, &shipped, &short, &[1], &|| true).is_some_and(|one| one.what.contains("--time-max")));
        assert!(tune(&question(Span::from_secs(60), 1e6), false, &|| true).is_err());
    }

    #[test]
    fn settings_with_suitable_estimates_and_the_smallest_change_are_tried_first() {
        let question = TuneRequest { candidates: 100, ..question(Span::from_millis(700), 20_000.0) };
        let conditions = question.conditions(&question.scenario().expect("it is a scenario"));
        let candidates = question.candidates(&conditions).expect("what ships goes together");
        let lines: Vec<String> = candidates.iter().take(2).map(|(settings, _)| settings.to_string()).collect();
        assert_eq!(lines, ["profile = \"lan\"", "profile = \"lan\"\ndetect_within = \"800ms\""]);
        assert!(candidates.iter().any(|(settings, _)| settings.profile == Profile::Wan), "the others come later");
    }

    #[test]
    fn a_measured_matrix_becomes_zones() {
        let text = r#"{"zones": ["a", "b"], "rtt_ms": [[0.5, 40], [40, 0.5]]}"#;
        let network = NetworkSource::read("matrix.json", |_| Ok(text.to_owned())).expect("well formed");
        let scenario =
            TuneRequest { network, ..question(Span::from_secs(1), 1.0) }.scenario().expect("it is a scenario");
        assert_eq!(scenario.network().zones.len(), 2);
        let missing = NetworkSource::read("moon", |_| Err(std::io::ErrorKind::NotFound.into())).expect_err("nothing");
        assert!(missing.contains("moon") && missing.contains("lan"), "{missing}");
        assert!(TuneRequest { nodes: 5, ..question(Span::from_secs(1), 1.0) }.scenario().is_err());
    }
}
