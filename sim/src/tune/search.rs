//! The search for settings that meet the wishes.
//!
//! One rule decides what is tried next: of the settings that no measurement has ruled out, those that differ the least
//! from the settings in use. Settings that meet the wishes in a quick measurement are measured again, for longer and
//! with other seeds, and must pass the checks of `safety`. So must each choice, if the wishes conflict. Once settings
//! have failed that for their crashes, it is a part of the search, and later ones must pass it twice. If the runs
//! cannot prove that an answer has few enough ejections, it gets the least margin with which they can.

use std::collections::{BTreeMap, BTreeSet};

use rayon::prelude::*;
use tidings_core::node::Tuning;
use tidings_core::settings::estimate::{Conditions, Estimate};

use super::advice::{AdviceRow, NearestSettings, SearchLimit, SearchResult, TuneAdvice};
use super::calls::CallModel;
use super::figures::{TimingFigures, WishVerdict};
use super::measure::{CRASHES_MAX, TrialEffort, TrialObserver as _, TrialPlan};
use super::progress::SearchProgress;
use super::safety;
use super::settings::TunedSettings;
use super::small_cluster::smaller;
use super::timing::HALVINGS;
use super::wishes::{HOURS_PER_MONTH, TuneRequirements, Wish, WishLimits, WishRanking};
use super::workload::SearchedCluster;
use crate::run::trial::{ClusterStart, HEADER_BYTES};
use crate::scenario::Scenario;
use crate::scenario::units::Span;

/// Each confirmation begins this many seeds after the one before, and the first as many after the search.
const SEEDS_APART: u64 = 1_000_000;

/// If no settings meet all wishes, each limit is raised by this factor again and again until some do.
const RELAXED_BY: f64 = 1.1;
/// How often it is raised at most: to ten million times the wish.
const RELAXED_TIMES_MAX: i32 = 170;

/// Some crashes come just after a heartbeat, so the 99th percentile of the detection time is above this share of the
/// interval.
const DETECTION_PER_INTERVAL_MIN: f64 = 0.9;

/// No member sends less than this share of what is estimated for an idle one. The estimate includes encryption.
const TRAFFIC_PER_ESTIMATE_MIN: f64 = 0.5;

/// A cluster, what the user wishes for, and how thoroughly to search.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TuneQuestion {
    /// The cluster and what happens to it, with the settings in use. Its limits in `expect` and `settle` do not count.
    pub scenario: Scenario,
    /// The wishes.
    pub wishes: TuneRequirements,
    /// A further wish: the time within which all members must notice 95 of 100 partitions into two halves.
    pub partition_p95: Option<Span>,
    /// Maximum number of settings to try, including those in use.
    pub candidates: usize,
    /// Number of measurements of ejections and traffic that confirm an answer. The stopping rule spends in proportion.
    pub seeds: usize,
    /// The first seed.
    pub from: u64,
    /// Which wishes matter most. Without it, the settings in use stay if the wishes conflict.
    pub ranking: Option<WishRanking>,
    /// How often a host falls silent, in the whole cluster. It weighs slow detection against needless ejections.
    pub crashes_per_month: f64,
    /// Whether to measure the settings around the answer too, for plots. They do not change an answer.
    pub has_neighbours: bool,
}

impl TuneQuestion {
    /// The default of [`candidates`](Self::candidates).
    pub const CANDIDATES: u16 = 60;
    /// The default of [`seeds`](Self::seeds).
    pub const SEEDS: u16 = 2;

    /// A question with the usual thoroughness.
    pub fn new(scenario: Scenario, wishes: TuneRequirements) -> Self {
        Self {
            scenario,
            wishes,
            partition_p95: None,
            candidates: Self::CANDIDATES.into(),
            seeds: Self::SEEDS.into(),
            from: 1,
            ranking: None,
            crashes_per_month: CallModel::default().crashes_per_month,
            has_neighbours: true,
        }
    }

    pub(super) fn limits(&self) -> WishLimits {
        WishLimits {
            required: self.wishes,
            partition_p95_ms: self.partition_p95.map(|time| time.0.as_secs_f64() * 1e3),
        }
    }

    pub(super) fn call_model(&self) -> CallModel {
        CallModel { crashes_per_month: self.crashes_per_month, ..CallModel::default() }
    }
}

/// Searches until there is an answer, or until `is_over` returns true because the time is up. `shows` enables a
/// progress bar on standard error.
///
/// # Errors
/// If the ranking names a wish that is not stated, the scenario cannot be run with the settings in use, or the time was
/// up before they were measured.
pub fn advise(question: &TuneQuestion, shows: bool, is_over: &(dyn Fn() -> bool + Sync)) -> Result<TuneAdvice, String> {
    if question.partition_p95.is_none() && question.ranking.is_some_and(|ranking| ranking.names_partition) {
        return Err("--rank names partition, but there is no such goal; add --partition-p95 TIME".to_owned());
    }
    let cannot_run = |what: &str| format!("the scenario cannot be run with the settings in use: {what}");
    let mut progress = SearchProgress::new(shows, is_over);
    progress.begin("measuring the traffic of the instances".to_owned(), 1);
    let cluster = SearchedCluster::measure(&question.scenario, question.from).inspect_err(|_| progress.finish());
    let mut search = TimingSearch::new(question, cluster.map_err(|what| cannot_run(&what))?, progress);
    let in_use = search.candidates[0];
    let advice = match search.survey_in_use() {
        Err(SearchCutShort) => Err("the time was up before the first run ended; --time-max allows more".to_owned()),
        Ok(()) => match &search.tried[&in_use].figures.broken {
            Some(what) => Err(cannot_run(what)),
            None => Ok(search.advice()),
        },
    };
    search.progress.finish();
    advice
}

/// The time is up, or no further settings may be tried.
struct SearchCutShort;

/// What is known of settings that were tried.
struct TriedTiming {
    figures: TimingFigures,
    /// See [`TimingFigures::detection_without_outliers`].
    usual_detection_ms: f64,
    /// The first seed of the figures, if they come from a confirmation.
    confirmed_from: Option<u64>,
    /// Whether the stopping rule has ended the count of ejections.
    is_counted: bool,
    /// The result of the checks of `safety`, once they were made.
    safety: Option<Result<(), String>>,
}

impl TriedTiming {
    fn new(figures: TimingFigures, confirmed_from: Option<u64>) -> Self {
        Self {
            usual_detection_ms: figures.detection_without_outliers(),
            figures,
            confirmed_from,
            is_counted: false,
            safety: None,
        }
    }

    fn may_meet(&self, wishes: &WishLimits) -> bool {
        self.figures.meets(wishes) && !matches!(self.safety, Some(Err(_)))
    }
}

struct TimingSearch<'a> {
    question: &'a TuneQuestion,
    cluster: SearchedCluster,
    in_use: Tuning,
    conditions: Conditions,
    /// The round settings, in the order in which they are tried. The first is in use.
    candidates: Vec<TunedSettings>,
    /// The same, with the intervals between them. Only an answer is sought among these.
    fine_candidates: Vec<TunedSettings>,
    tried: BTreeMap<TunedSettings, TriedTiming>,
    confirmations: u64,
    /// Whether the crashes of a confirmation have ruled settings out.
    has_selected_by_crashes: bool,
    progress: SearchProgress<'a>,
}

impl<'a> TimingSearch<'a> {
    fn new(question: &'a TuneQuestion, cluster: SearchedCluster, progress: SearchProgress<'a>) -> Self {
        let scenario = &question.scenario;
        let in_use = scenario.tuning.tuning();
        let rtt = Some(scenario.network().round_trip());
        let conditions = Conditions { members: scenario.topology.nodes, rtt, answered: 1.0 };
        Self {
            question,
            cluster,
            conditions,
            candidates: TunedSettings::candidates(scenario, 0),
            fine_candidates: TunedSettings::candidates(scenario, HALVINGS),
            in_use,
            tried: BTreeMap::new(),
            confirmations: 0,
            has_selected_by_crashes: false,
            progress,
        }
    }

    /// Settings in use that meet the wishes are confirmed next, and that measures them with all members.
    fn survey_in_use(&mut self) -> Result<(), SearchCutShort> {
        let (in_use, seed) = (self.candidates[0], self.question.from);
        if smaller(&self.cluster.scenario).is_some() {
            self.survey(&[in_use], TrialEffort::survey(seed))?;
            self.tried.retain(|_, tried| tried.may_meet(&self.question.limits()));
        }
        self.survey(&[in_use], TrialEffort::comparison(seed))
    }

    fn advice(&mut self) -> TuneAdvice {
        let in_use = self.candidates[0];
        let wishes = self.question.limits();
        let mut nearest = Vec::new();
        let (mut verdict, answer) = match self.fitting() {
            Ok(Some(settings)) => (SearchResult::Fits, self.provable(settings).unwrap_or(settings)),
            Ok(None) => {
                let ranked = self.ranked();
                nearest = self.ways_out(ranked.as_ref().ok().copied().flatten());
                match ranked {
                    Err(SearchCutShort) => (SearchResult::CutShort, in_use),
                    Ok(_) if nearest.is_empty() => (SearchResult::NothingFits, in_use),
                    Ok(ranked) => (SearchResult::Conflict, ranked.map_or(in_use, |ranked| ranked.settings)),
                }
            }
            Err(SearchCutShort) => (SearchResult::CutShort, in_use),
        };
        if self.question.has_neighbours || verdict == SearchResult::Conflict {
            // The answer stands even if there is no time left to show its neighbours.
            let _ = self.survey(&answer.neighbours(&self.candidates), TrialEffort::comparison(self.question.from));
        }
        // Settings that stay although they miss a wish still get a verdict on each.
        let has_met_wishes = self.tried[&answer].may_meet(&wishes);
        let _ = self.measure_until_decided(answer);
        if !has_met_wishes && self.tried[&answer].may_meet(&wishes) {
            return self.advice();
        }
        self.count_ejections(answer, &wishes);
        // Settings that were only tried for comparison may turn out to meet all wishes. They are confirmed next.
        if verdict == SearchResult::Conflict && self.tried.values().any(|tried| tried.may_meet(&wishes)) {
            return self.advice();
        }
        // The choices come last, so that they never take the time that an answer needs.
        if verdict == SearchResult::Conflict {
            nearest = nearest.into_iter().filter_map(|choice| self.confirmed_choice(choice)).collect();
            if matches!(self.fitting(), Ok(Some(_))) {
                return self.advice();
            }
            verdict = if nearest.is_empty() { SearchResult::NothingFits } else { verdict };
        }
        for settings in [in_use, answer].into_iter().filter(|_| answer != in_use) {
            let mean_ms = self.plan(settings, TrialEffort::comparison(self.question.from)).measure_hangs();
            self.tried.entry(settings).and_modify(|tried| tried.figures.hang_mean_ms = mean_ms);
        }
        let model = self.question.call_model();
        let row = |(other, tried): (&TunedSettings, &TriedTiming)| AdviceRow {
            timing: other.timing,
            pauses: other.pauses,
            figures: tried.figures.clone(),
            failed_calls_per_day: model.failed_per_day(&tried.figures),
            confirmed_from_seed: tried.confirmed_from,
            unsafe_because: tried.safety.clone().and_then(Result::err),
            is_in_use: *other == in_use,
            is_answer: *other == answer,
            is_withheld: false,
        };
        let rows = self.tried.iter().map(row).collect();
        let advice = TuneAdvice::new(self.question, answer, verdict, rows, nearest).with_limit(self.reached_limit());
        let start_in_use = (answer != in_use).then(|| self.start(in_use)).flatten();
        advice.with_causes(self.start(answer), start_in_use, self.cluster.of_instances.packet_bytes_per_s)
    }

    fn start(&self, settings: TunedSettings) -> Option<ClusterStart> {
        self.plan(settings, TrialEffort::comparison(self.question.from)).measure_start().ok().flatten()
    }

    /// Whether the runs prove the wish for ejections, and a new cluster has no more of them than it allows in an hour.
    fn is_proven(&self, settings: TunedSettings) -> bool {
        let wishes = self.question.limits();
        let at_start = || self.start(settings).map_or(0, |start| start.ejections);
        self.tried[&settings].figures.verdict(Wish::Ejections, &wishes) == WishVerdict::Met
            && at_start() as f64 <= wishes.limit(Wish::Ejections) / HOURS_PER_MONTH
    }

    /// Settings that meet the wishes like `found`, and for which that is proven. They have the least margin for it.
    fn provable(&mut self, found: TunedSettings) -> Option<TunedSettings> {
        let wishes = self.question.limits();
        let (wish, others) = (wishes.limit(Wish::Ejections), wishes.with_limit(Wish::Ejections, f64::MAX));
        if wish == 0.0 || self.is_proven(found) {
            return None;
        }
        for settings in found.with_margins(&self.question.scenario, wish) {
            if !self.may_meet(settings, &others) {
                continue;
            }
            let effort = TrialEffort::survey(self.question.from);
            self.survey(&[settings], effort).ok()?;
            // Forced losses cost much less than a confirmation, which forces them again with other seeds.
            let mut figures = self.tried[&settings].figures.clone();
            if !figures.meets(&wishes) || self.plan(settings, effort).force_losses(&mut figures, wish).is_err() {
                continue;
            }
            let is_promising = figures.verdict(Wish::Ejections, &wishes) == WishVerdict::Met
                || self.plan(settings, effort).can_show(&figures, wish, self.question.seeds);
            if is_promising && self.confirm(settings, &wishes).ok()? && self.is_proven(settings) {
                return Some(settings);
            }
        }
        None
    }

    fn reached_limit(&self) -> Option<SearchLimit> {
        let is_full = self.tried.len() >= self.question.candidates;
        self.progress.is_over().then_some(SearchLimit::Time).or(is_full.then_some(SearchLimit::Candidates))
    }

    /// This choice if it is confirmed, or else the next one that gives up the same wish. If the time is up, the one
    /// that was next in line.
    fn confirmed_choice(&mut self, mut choice: NearestSettings) -> Option<NearestSettings> {
        let kept = self.question.limits().with_limit(choice.given_up, f64::MAX);
        while matches!(self.confirm(choice.settings, &kept), Ok(false)) {
            choice = self.nearest(choice.given_up)?;
        }
        Some(choice)
    }

    fn costs_calls(&self, settings: TunedSettings) -> bool {
        self.question.call_model().is_worse(&self.tried[&settings].figures, &self.tried[&self.candidates[0]].figures)
    }

    /// Confirmed and safe settings that meet all wishes. If they cost calls by further ejections, settings without
    /// these are preferred.
    fn fitting(&mut self) -> Result<Option<TunedSettings>, SearchCutShort> {
        let wishes = self.question.limits();
        let Some(found) = self.confirmed(&wishes)? else { return Ok(None) };
        let [ejections, today] = [found, self.candidates[0]].map(|one| self.tried[&one].figures.seen(Wish::Ejections));
        if self.costs_calls(found)
            && ejections > today
            && let Ok(Some(calmer)) = self.confirmed(&wishes.with_limit(Wish::Ejections, today))
        {
            return Ok(Some(calmer));
        }
        Ok(Some(found))
    }

    fn confirmed(&mut self, wishes: &WishLimits) -> Result<Option<TunedSettings>, SearchCutShort> {
        while let Some(settings) = self.first_that_meets(wishes, |search| &search.fine_candidates)? {
            if self.confirm(settings, wishes)? {
                return Ok(Some(settings));
            }
        }
        Ok(None)
    }

    /// Confirmed and safe settings that give up the least important wish that they can, if the wishes are ranked.
    fn ranked(&mut self) -> Result<Option<NearestSettings>, SearchCutShort> {
        let wishes = self.question.limits();
        for given_up in self.question.ranking.into_iter().flat_map(|ranking| ranking.dispensable(&wishes)) {
            while let Some(nearest) = self.nearest(given_up) {
                if self.confirm(nearest.settings, &wishes.with_limit(given_up, f64::MAX))? {
                    return Ok(Some(nearest));
                }
            }
        }
        Ok(None)
    }

    /// The nearest settings for each wish that could be given up. One of them may be `known`.
    fn ways_out(&mut self, known: Option<NearestSettings>) -> Vec<NearestSettings> {
        let wishes = self.question.limits().stated();
        let way_out = |wish| known.filter(|known| known.given_up == wish).or_else(|| self.nearest(wish));
        wishes.filter_map(way_out).collect()
    }

    /// The settings that miss one wish by the smallest factor, and meet the others. At the limit of the search, only
    /// those that were tried count.
    fn nearest(&mut self, given_up: Wish) -> Option<NearestSettings> {
        let wishes = self.question.limits();
        (1..=RELAXED_TIMES_MAX).find_map(|times| {
            let relaxed = wishes.with_limit(given_up, wishes.limit(given_up).max(1.0) * RELAXED_BY.powi(times));
            let settings =
                self.first_that_meets(&relaxed, |search| &search.candidates).unwrap_or_else(|SearchCutShort| {
                    self.tried.iter().find(|(_, tried)| tried.may_meet(&relaxed)).map(|(settings, _)| *settings)
                })?;
            Some(NearestSettings { given_up, settings })
        })
    }

    /// The first candidate that meets `wishes` by what is measured so far, or by a quick measurement.
    fn first_that_meets(
        &mut self,
        wishes: &WishLimits,
        candidates: fn(&Self) -> &[TunedSettings],
    ) -> Result<Option<TunedSettings>, SearchCutShort> {
        while let Some(&settings) = candidates(self).iter().find(|settings| self.may_meet(**settings, wishes)) {
            if self.tried.contains_key(&settings) {
                return Ok(Some(settings));
            }
            self.survey(&[settings], TrialEffort::survey(self.question.from))?;
        }
        Ok(None)
    }

    fn estimate(&self, settings: TunedSettings) -> Estimate {
        Estimate::of(&settings.tuning(&self.in_use), &self.conditions)
    }

    fn may_meet(&self, settings: TunedSettings, wishes: &WishLimits) -> bool {
        match self.tried.get(&settings) {
            Some(tried) => tried.may_meet(wishes),
            None => wishes.stated().all(|wish| self.may_reach(settings, wish, wishes.limit(wish))),
        }
    }

    /// Whether untried settings can stay within `limit`, by the estimates and by the measurements of other settings.
    fn may_reach(&self, settings: TunedSettings, wish: Wish, limit: f64) -> bool {
        let estimated = match wish {
            Wish::Detection => {
                let unnoticed = settings.timing.probe_interval.0.mul_f64(DETECTION_PER_INTERVAL_MIN);
                (unnoticed + settings.pauses.machine_pause.0).as_secs_f64() * 1e3
            }
            Wish::Ejections | Wish::Partition => 0.0,
            Wish::Traffic => {
                let Estimate { bytes_per_s, packets_per_s, .. } = self.estimate(settings);
                let idle = bytes_per_s + packets_per_s * HEADER_BYTES as f64;
                idle * TRAFFIC_PER_ESTIMATE_MIN + self.cluster.of_instances.packet_bytes_per_s
            }
        };
        let mut whole = self.tried.iter().filter(|(_, tried)| tried.figures.broken.is_none());
        estimated <= limit && !whole.any(|(other, tried)| self.inferred(settings, wish, *other, tried) > limit)
    }

    /// The best figure that `settings` can have, by what is known of the settings `other`.
    fn inferred(&self, settings: TunedSettings, wish: Wish, other: TunedSettings, tried: &TriedTiming) -> f64 {
        let as_patient = settings.no_more_patient_than(other);
        let is_more_patient = as_patient != settings;
        let heartbeats_left = other.timing.probe_interval.0.div_duration_f64(settings.timing.probe_interval.0).min(1.0);
        match wish {
            // Otherwise such settings could be tried until some are lucky.
            Wish::Detection if as_patient == other && tried.figures.has_percentile() => {
                tried.figures.against_wish(wish)
            }
            // More patience finds no crash sooner. Otherwise the time changes as its estimate does.
            Wish::Detection | Wish::Partition => {
                let is_crash = wish == Wish::Detection;
                let usual_ms = if is_crash { tried.usual_detection_ms } else { tried.figures.partition_mean_ms() };
                let (new, old) = (self.estimate(as_patient), self.estimate(other));
                let share = new.detect_p50.div_duration_f64(old.detect_p50);
                let share = share.min(new.detect_p99.div_duration_f64(old.detect_p99));
                // Faster settings may find a crash that these never found.
                if usual_ms.is_infinite() && share < 1.0 { 0.0 } else { usual_ms * share }
            }
            // More patience may end all ejections, and the traffic that they cause.
            Wish::Ejections | Wish::Traffic if is_more_patient && tried.figures.seen(Wish::Ejections) > 0.0 => 0.0,
            // Fewer heartbeats notice fewer pauses and send less, at best in proportion.
            Wish::Ejections => tried.figures.against_wish(wish) * heartbeats_left,
            Wish::Traffic => {
                let of_instances = self.cluster.of_instances.packet_bytes_per_s;
                (tried.figures.against_wish(wish) - of_instances) * heartbeats_left + of_instances
            }
        }
    }

    /// Measures settings quickly and side by side, except those that were measured already.
    fn survey(&mut self, all: &[TunedSettings], effort: TrialEffort) -> Result<(), SearchCutShort> {
        let mut untried: Vec<_> = all.iter().copied().filter(|settings| !self.tried.contains_key(settings)).collect();
        let mut seen = BTreeSet::new();
        untried.retain(|settings| seen.insert(*settings));
        let wanted = self.tried.len() + untried.len();
        untried.truncate(self.question.candidates.saturating_sub(self.tried.len()));
        match untried[..] {
            [] => {}
            [settings] => self.progress.begin(format!("trying {settings}"), 1),
            _ => self.progress.begin(format!("trying {} settings", untried.len()), untried.len()),
        }
        let measure = |settings: TunedSettings| {
            let figures = self.measure(settings, effort, None).ok()?;
            Some((settings, TriedTiming::new(figures, None)))
        };
        let measured: Vec<_> = untried.into_par_iter().with_max_len(1).filter_map(measure).collect();
        let is_whole = self.tried.len() + measured.len() == wanted;
        self.tried.extend(measured);
        if is_whole { Ok(()) } else { Err(SearchCutShort) }
    }

    /// Whether settings meet `wishes` with seeds that were not used yet, and pass the checks of correctness.
    fn confirm(&mut self, settings: TunedSettings, wishes: &WishLimits) -> Result<bool, SearchCutShort> {
        self.measure_percentile(settings, wishes)?;
        let figures = &self.tried[&settings].figures;
        if figures.has_percentile() && figures.meets(&wishes.with_limit(Wish::Ejections, f64::MAX)) {
            self.count_ejections(settings, wishes);
        }
        if !self.tried[&settings].figures.meets(wishes) {
            return Ok(false);
        }
        let tuning = settings.tuning(&self.in_use);
        let is_known_safe = safety::is_tested(&tuning) || self.tried[&settings].safety == Some(Ok(()));
        if settings == self.candidates[0] || is_known_safe {
            return Ok(true);
        }
        self.progress.begin(format!("checking {settings}"), 1);
        let safety = safety::check(&safety::scenarios(), (&tuning, &self.in_use), self.question.from, &self.progress);
        let safety = safety.ok_or(SearchCutShort)?;
        let is_safe = safety.is_ok();
        self.tried.entry(settings).and_modify(|tried| tried.safety = Some(safety));
        Ok(is_safe)
    }

    fn measure_percentile(&mut self, settings: TunedSettings, wishes: &WishLimits) -> Result<(), SearchCutShort> {
        // A measurement ends early if it misses a wish. Together with earlier runs, it may then meet that wish again.
        while !self.tried[&settings].figures.has_percentile() {
            let effort = self.begin_confirmation(format!("confirming {settings}"), self.question.seeds);
            let mut figures = self.measure(settings, effort, Some(wishes))?;
            let is_fast =
                |figures: &TimingFigures| figures.against_wish(Wish::Detection) <= wishes.limit(Wish::Detection);
            if self.has_selected_by_crashes && figures.is_promising(wishes) && is_fast(&figures) {
                let again = self.begin_confirmation(format!("confirming the crashes of {settings} again"), 0);
                figures.merge(&self.measure(settings, again, Some(wishes))?);
            }
            // Runs that missed a wish are never dropped. Otherwise settings could be tried until they are lucky.
            let earlier = &self.tried[&settings];
            if earlier.confirmed_from.is_some() || !earlier.figures.meets(&self.question.limits()) {
                figures.merge(&earlier.figures);
            }
            self.has_selected_by_crashes |= !is_fast(&figures);
            let is_ruled_out = !figures.meets(wishes);
            self.tried.insert(settings, TriedTiming::new(figures, Some(effort.first_seed)));
            if is_ruled_out {
                break;
            }
        }
        Ok(())
    }

    /// Adds crashes and partitions while their verdict is open, up to a limit.
    fn measure_until_decided(&mut self, settings: TunedSettings) -> Result<(), SearchCutShort> {
        let wishes = self.question.limits();
        loop {
            let earlier = &self.tried[&settings].figures;
            let is_open = |wish| wish != Wish::Ejections && earlier.verdict(wish, &wishes) == WishVerdict::NotShown;
            if !wishes.stated().any(is_open) || earlier.crashes >= CRASHES_MAX || earlier.broken.is_some() {
                return Ok(());
            }
            let lives = usize::from(!earlier.has_percentile());
            let effort = self.begin_confirmation(format!("measuring more crashes with {settings}"), lives);
            let figures = self.measure(settings, effort, None)?;
            let tried = self.tried.get_mut(&settings).expect("they were tried");
            tried.figures.merge(&figures);
            tried.figures.broken = figures.broken;
            tried.confirmed_from.get_or_insert(effort.first_seed);
        }
    }

    /// Follows the stopping rule, if it is open whether the settings meet the wish for ejections.
    fn count_ejections(&mut self, settings: TunedSettings, wishes: &WishLimits) {
        let TriedTiming { figures, is_counted, .. } = &self.tried[&settings];
        if *is_counted || self.progress.is_over() || figures.verdict(Wish::Ejections, wishes) != WishVerdict::NotShown {
            return;
        }
        let effort = self.begin_confirmation(format!("counting the false reports of {settings}"), self.question.seeds);
        let plan = self.plan(settings, effort);
        let tried = self.tried.get_mut(&settings).expect("they were tried");
        tried.figures.broken = plan.count_ejections(&mut tried.figures, wishes, &self.progress).err();
        tried.is_counted = true;
    }

    /// The effort of a measurement with seeds that were not used yet.
    fn begin_confirmation(&mut self, step: String, lives: usize) -> TrialEffort {
        self.confirmations += 1;
        self.progress.begin(step, 1);
        TrialEffort::confirmation(self.question.from.wrapping_add(self.confirmations * SEEDS_APART), lives)
    }

    fn plan(&self, settings: TunedSettings, effort: TrialEffort) -> TrialPlan {
        TrialPlan::new(&settings.scenario(&self.cluster.scenario), effort, self.cluster.left_out)
    }

    fn measure(
        &self,
        settings: TunedSettings,
        effort: TrialEffort,
        wishes: Option<&WishLimits>,
    ) -> Result<TimingFigures, SearchCutShort> {
        let plan = self.plan(settings, effort);
        let mut figures = plan.measure(wishes, &self.progress).ok_or(SearchCutShort)?;
        if self.question.partition_p95.is_some() && figures.broken.is_none() && effort.lives > 0 {
            plan.measure_partitions(&mut figures, &self.progress).ok_or(SearchCutShort)?;
        }
        Ok(figures)
    }
}
