//! The answer of `tune`, as it is written to a file.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidings_core::node::Tuning;
use tidings_core::settings::SETTINGS;

use super::calls::CallModel;
use super::figures::{TimingFigures, WishVerdict};
use super::price::assumptions;
use super::search::TuneQuestion;
use super::settings::{PauseSettings, TunedSettings};
use super::timing::ProbeTiming;
use super::wishes::{Wish, WishLimits};
use crate::run::trial::ClusterStart;
use crate::scenario::units::Span;
use crate::world::link::Network;

/// A longer round trip leads to another region. The zones of one region are a few milliseconds apart.
const REGION_RTT_MAX: Span = Span::from_millis(20);

/// The interval and the timeout for a cluster, and all measurements that led to them. `Display` is for a terminal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TuneAdvice {
    /// The version of the file's format.
    format: u32,
    pub(crate) verdict: SearchResult,
    /// What the runs of the answer prove about each wish.
    #[serde(default)]
    pub(crate) verdicts: BTreeMap<Wish, WishVerdict>,
    /// What happens in a new cluster with the answer, if its members have pauses to learn.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    start: Option<ClusterStart>,
    /// The same with the settings in use, if they are not the answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) start_in_use: Option<ClusterStart>,
    /// The settings of the answer, each with its name: the interval, the timeout, and others that are not the default.
    pub(crate) answer: Vec<(String, String)>,
    pub(crate) wishes: WishLimits,
    #[serde(default)]
    pub(crate) call_model: CallModel,
    /// What the user should know about the measurements and the answer.
    pub(crate) notes: Vec<String>,
    pub(crate) members: usize,
    scenario: String,
    /// For each wish that could be given up, the settings that meet the others.
    pub(crate) nearest: Vec<NearestSettings>,
    /// The settings that were tried, by interval and timeout.
    pub(crate) candidates: Vec<AdviceRow>,
    /// The limit that the search has reached, if any.
    #[serde(default)]
    pub(super) limit: Option<SearchLimit>,
    /// Whether the question had a ranking.
    #[serde(default)]
    pub(super) is_ranked: bool,
}

/// What can end a search early.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum SearchLimit {
    Time,
    Candidates,
}

/// How a search ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SearchResult {
    /// The answer misses no wish. It may not be shown to meet that for ejections.
    Fits,
    /// Only in files until 0.1.4: settings meet all wishes, but cost calls. The answer is the settings in use.
    CostsCalls,
    /// No settings meet all wishes. The answer meets those that the ranking keeps, or is the settings in use.
    Conflict,
    /// No safe settings miss only one wish. The answer is the settings in use.
    NothingFits,
    /// The search reached its limit before an answer was confirmed. The answer is the settings in use.
    CutShort,
}

/// Settings that miss one wish.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct NearestSettings {
    pub(crate) given_up: Wish,
    #[serde(flatten)]
    pub(crate) settings: TunedSettings,
}

/// Settings that were tried.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AdviceRow {
    #[serde(flatten)]
    pub(crate) timing: ProbeTiming,
    #[serde(flatten)]
    pub(crate) pauses: PauseSettings,
    #[serde(flatten)]
    pub(crate) figures: TimingFigures,
    /// See [`CallModel::failed_per_day`].
    pub(crate) failed_calls_per_day: Option<f64>,
    /// The first seed of the figures, if they come from a confirmation.
    pub(crate) confirmed_from_seed: Option<u64>,
    /// The scenario of the library that fails with these settings.
    pub(crate) unsafe_because: Option<String>,
    pub(crate) is_in_use: bool,
    pub(crate) is_answer: bool,
    /// Only in files until 0.1.4: these settings would be the answer, if callers did not lose more with them.
    #[serde(default)]
    pub(crate) is_withheld: bool,
}

impl AdviceRow {
    pub(crate) const fn settings(&self) -> TunedSettings {
        TunedSettings { timing: self.timing, pauses: self.pauses }
    }
}

impl TuneAdvice {
    /// The version of the format. Files of the releases 0.1.0 and 0.1.1 have none.
    const FORMAT: u32 = 4;

    /// In this format, the budget was one for UDP payload, and every pause counted as a member's first.
    const FORMAT_UNTIL_0_1_6: u32 = 2;

    pub(super) fn new(
        question: &TuneQuestion,
        answer: TunedSettings,
        verdict: SearchResult,
        candidates: Vec<AdviceRow>,
        nearest: Vec<NearestSettings>,
    ) -> Self {
        let scenario = answer.scenario(&question.scenario);
        let mut notes = Vec::from_iter(far_regions(&question.scenario.network()));
        notes.push(assumptions(&question.scenario));
        if question.scenario.tuning.has_detect_within() {
            notes.push(
                "These settings replace detect_within. Remove it if you use them, or a member may refuse to start."
                    .to_owned(),
            );
        }
        let tuning = scenario.tuning.tuning();
        let shipped = Tuning::default();
        let in_use = question.scenario.tuning.tuning();
        let named = SETTINGS.iter().filter(|setting| {
            let differs_from = |other| setting.value(&tuning) != setting.value(other);
            ProbeTiming::NAMES.contains(&setting.name) || differs_from(&shipped) || differs_from(&in_use)
        });
        Self {
            format: Self::FORMAT,
            verdict,
            verdicts: BTreeMap::new(),
            start: None,
            start_in_use: None,
            answer: named.map(|setting| (setting.name.to_owned(), setting.value(&tuning).to_string())).collect(),
            wishes: question.limits(),
            call_model: question.call_model(),
            notes,
            members: scenario.topology.nodes,
            scenario: scenario.to_toml(),
            nearest,
            candidates,
            limit: None,
            is_ranked: question.ranking.is_some(),
        }
        .with_verdicts()
    }

    fn with_verdicts(self) -> Self {
        let verdict = |wish| (wish, self.answer_row().figures.verdict(wish, &self.wishes));
        Self { verdicts: self.wishes.stated().map(verdict).collect(), ..self }
    }

    /// Adds what the settings of the answer do not cause: the ejections of a new cluster, and the instances' traffic.
    pub(super) fn with_causes(
        mut self,
        start: Option<ClusterStart>,
        start_in_use: Option<ClusterStart>,
        of_instances: f64,
    ) -> Self {
        let all = self.answer_row().figures.seen(Wish::Traffic);
        let traffic = (of_instances > all / 2.0).then(|| {
            format!(
                "Instances and their changes cause {} of the {}, and no heartbeat setting lowers that. Change them \
                 less often, make them smaller, or raise --budget.",
                Wish::Traffic.written(of_instances.min(all)),
                Wish::Traffic.written(all)
            )
        });
        self.notes.splice(0..0, traffic.into_iter().chain(start.and_then(about_start)));
        Self { start, start_in_use, ..self }
    }

    pub(super) fn with_limit(self, limit: Option<SearchLimit>) -> Self {
        Self { limit, ..self }
    }

    /// Reads the JSON of `tune --out`. `Ok(None)` if it is another kind of result.
    pub(crate) fn from_json(json: &serde_json::Value) -> Result<Option<Self>, String> {
        let Some(format) = json.get("verdict").and(json.get("format")) else { return Ok(None) };
        if !(Self::FORMAT_UNTIL_0_1_6..=Self::FORMAT).any(|known| *format == known) {
            return Err(format!("the file has format {format}, and this build reads {}; upgrade it", Self::FORMAT));
        }
        let mut advice = Self::deserialize(json).map_err(|error| error.to_string())?;
        advice.candidates.sort_by_key(AdviceRow::settings);
        for row in &mut advice.candidates {
            row.figures.is_of_format_2 = advice.format == Self::FORMAT_UNTIL_0_1_6;
            row.failed_calls_per_day = advice.call_model.failed_per_day(&row.figures);
        }
        if !advice.candidates.iter().any(|row| row.is_answer) {
            return Err("no candidate is marked with is_answer; write the file again with tune --out".to_owned());
        }
        Ok(Some(advice.with_verdicts()))
    }

    /// Whether the answer misses no wish.
    pub fn fits(&self) -> bool {
        self.verdict == SearchResult::Fits
    }

    /// The user's world with the settings of the answer, as the text of a scenario file.
    pub fn scenario(&self) -> &str {
        &self.scenario
    }

    /// Whether callers lose more with `row` than with the settings in use.
    pub(super) fn costs_calls(&self, row: &AdviceRow) -> bool {
        self.candidates.iter().any(|other| other.is_in_use && self.call_model.is_worse(&row.figures, &other.figures))
    }

    /// Whether the answer is shown for pasting: it meets all wishes, or is the choice of a ranking.
    pub(crate) fn is_offered(&self) -> bool {
        self.fits() || !self.answer_row().is_in_use
    }

    /// Whether the runs prove that the answer meets every wish.
    pub(crate) fn is_proven(&self) -> bool {
        self.fits() && self.verdicts.values().all(|verdict| *verdict == WishVerdict::Met)
    }

    /// The measurements of the answer.
    pub(crate) fn answer_row(&self) -> &AdviceRow {
        self.candidates.iter().find(|row| row.is_answer).expect("the answer was measured, and a file is checked")
    }
}

fn about_start(ClusterStart { ejections, lasts, is_over }: ClusterStart) -> Option<String> {
    let until =
        if is_over { "until its members had learnt their pauses" } else { "and its members were still learning" };
    (ejections > 0).then(|| {
        format!(
            "False reports in the first {} s of a new cluster, {until}: {ejections}. The rate is for later times. A \
             machine_pause as long as the pauses avoids them.",
            lasts.0.as_secs()
        )
    })
}

pub(super) fn longest_round_trip(network: &Network) -> Duration {
    network.rtt.iter().flatten().max().map_or_else(|| network.round_trip().smoothed, |rtt| rtt.0)
}

/// Advises against one cluster if its members are far apart. No settings make up for that.
fn far_regions(network: &Network) -> Option<String> {
    let longest = longest_round_trip(network);
    (longest > REGION_RTT_MAX.0).then(|| {
        format!(
            "Round trips take up to {} ms. If they cross regions, do not run one cluster: it notices crashes late, and \
             loss between regions takes healthy members out. Run a cluster in each region, connect them with gateways \
             (docs/guides/regions.md), and tune each by itself.",
            longest.as_millis()
        )
    })
}
