//! The search for an interval and a timeout.
//!
//! One rule decides what is tried next: of the settings that no measurement has ruled out, those that differ the least
//! from the settings in use. Settings that meet the wishes in a quick measurement are measured again, for longer and
//! with other seeds, and must pass the checks of `safety`.

use std::collections::BTreeMap;

use rayon::prelude::*;
use tidings_core::node::Tuning;
use tidings_core::settings::estimate::{Conditions, Estimate};

use super::advice::{AdviceRow, NearestSettings, SearchResult, TuneAdvice};
use super::figures::TimingFigures;
use super::measure::{TrialEffort, TrialPlan};
use super::progress::SearchProgress;
use super::safety;
use super::timing::ProbeTiming;
use super::wishes::{TuneRequirements, Wish};
use crate::scenario::Scenario;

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
    /// Maximum number of settings to try, including those in use.
    pub candidates: usize,
    /// Number of measurements of ejections and traffic that confirm an answer.
    pub seeds: usize,
    /// The first seed.
    pub from: u64,
}

impl TuneQuestion {
    /// The default of [`candidates`](Self::candidates).
    pub const CANDIDATES: u16 = 60;
    /// The default of [`seeds`](Self::seeds).
    pub const SEEDS: u16 = 8;

    /// A question with the usual thoroughness.
    pub fn new(scenario: Scenario, wishes: TuneRequirements) -> Self {
        Self { scenario, wishes, candidates: Self::CANDIDATES.into(), seeds: Self::SEEDS.into(), from: 1 }
    }
}

/// Searches until there is an answer, or until `is_over` returns true because the time is up. `shows` enables a
/// progress bar on standard error.
///
/// # Errors
/// If the scenario cannot be run with the settings in use, or the time was up before they were measured.
pub fn advise(question: &TuneQuestion, shows: bool, is_over: &(dyn Fn() -> bool + Sync)) -> Result<TuneAdvice, String> {
    let mut search = TimingSearch::new(question, SearchProgress::new(shows, is_over));
    let in_use = search.candidates[0];
    let advice = match search.survey(&[in_use]) {
        Err(SearchCutShort) => Err("the time was up before the first run ended; --time-max allows more".to_owned()),
        Ok(()) => match &search.tried[&in_use].figures.broken {
            Some(what) => Err(format!("the scenario cannot be run with the settings in use: {what}")),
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
    /// The result of the checks of `safety`, once they were made.
    safety: Option<Result<(), String>>,
}

impl TriedTiming {
    fn new(figures: TimingFigures, confirmed_from: Option<u64>) -> Self {
        Self { usual_detection_ms: figures.detection_without_outliers(), figures, confirmed_from, safety: None }
    }

    fn may_meet(&self, wishes: &TuneRequirements) -> bool {
        self.figures.meets(wishes) && !matches!(self.safety, Some(Err(_)))
    }
}

struct TimingSearch<'a> {
    question: &'a TuneQuestion,
    in_use: Tuning,
    /// The estimate for each candidate.
    estimates: BTreeMap<ProbeTiming, Estimate>,
    /// In the order in which they are tried. The first is in use.
    candidates: Vec<ProbeTiming>,
    tried: BTreeMap<ProbeTiming, TriedTiming>,
    confirmations: u64,
    progress: SearchProgress<'a>,
}

impl<'a> TimingSearch<'a> {
    fn new(question: &'a TuneQuestion, progress: SearchProgress<'a>) -> Self {
        let scenario = &question.scenario;
        let in_use = scenario.tuning.tuning();
        let rtt = Some(scenario.network().round_trip());
        let conditions = Conditions { members: scenario.topology.nodes, rtt, answered: 1.0 };
        let candidates = ProbeTiming::of(&in_use).candidates();
        let estimate = |timing: &ProbeTiming| (*timing, Estimate::of(&timing.tuning(&in_use), &conditions));
        Self {
            question,
            estimates: candidates.iter().map(estimate).collect(),
            candidates,
            in_use,
            tried: BTreeMap::new(),
            confirmations: 0,
            progress,
        }
    }

    fn advice(&mut self) -> TuneAdvice {
        let (verdict, timing) = match self.answer() {
            Ok(Some(timing)) if self.tried[&timing].figures.meets(&self.question.wishes) => {
                (SearchResult::Fits, timing)
            }
            Ok(Some(timing)) => (SearchResult::Conflict, timing),
            Ok(None) => (SearchResult::NothingFits, self.candidates[0]),
            Err(SearchCutShort) => (SearchResult::CutShort, self.candidates[0]),
        };
        let nearest = if verdict == SearchResult::Conflict { self.ways_out(timing) } else { Vec::new() };
        // The answer stands even if there is no time left to show its neighbours.
        let _ = self.survey(&timing.neighbours(&self.candidates));
        // Settings that were only tried for comparison may turn out to meet all wishes. They are confirmed next.
        if verdict == SearchResult::Conflict && self.tried.values().any(|tried| tried.may_meet(&self.question.wishes)) {
            return self.advice();
        }
        let row = |(other, tried): (&ProbeTiming, &TriedTiming)| AdviceRow {
            timing: *other,
            figures: tried.figures.clone(),
            confirmed_from_seed: tried.confirmed_from,
            unsafe_because: tried.safety.clone().and_then(Result::err),
            is_in_use: *other == self.candidates[0],
            is_answer: *other == timing,
        };
        let rows = self.tried.iter().map(row).collect();
        TuneAdvice::new(self.question, timing, verdict, rows, nearest)
    }

    /// Confirmed and safe settings that meet all wishes, or else two of them.
    fn answer(&mut self) -> Result<Option<ProbeTiming>, SearchCutShort> {
        let wishes = self.question.wishes;
        while let Some(timing) = self.first_that_meets(&wishes)? {
            if self.confirm(timing, &wishes)? {
                return Ok(Some(timing));
            }
        }
        while let Some(NearestSettings { given_up, timing }) = self.nearest(&Wish::ALL)? {
            if self.confirm(timing, &wishes.with_limit(given_up, f64::MAX))? {
                return Ok(Some(timing));
            }
        }
        Ok(None)
    }

    /// The `answer` with the wish that it misses, and then the nearest settings if another wish is given up instead, as
    /// far as the limits of the search allow.
    fn ways_out(&mut self, answer: ProbeTiming) -> Vec<NearestSettings> {
        let (figures, wishes) = (&self.tried[&answer].figures, self.question.wishes);
        let (missed, met): (Vec<Wish>, Vec<Wish>) =
            Wish::ALL.into_iter().partition(|wish| figures.proven(*wish) > wishes.limit(*wish));
        let others = met.into_iter().filter_map(|wish| self.nearest(&[wish]).ok().flatten());
        missed.into_iter().map(|given_up| NearestSettings { given_up, timing: answer }).chain(others).collect()
    }

    /// The settings that miss one of these wishes by the smallest factor, and meet the other two.
    fn nearest(&mut self, may_be_missed: &[Wish]) -> Result<Option<NearestSettings>, SearchCutShort> {
        let wishes = self.question.wishes;
        for times in 1..=RELAXED_TIMES_MAX {
            for &given_up in may_be_missed {
                let limit = wishes.limit(given_up).max(1.0) * RELAXED_BY.powi(times);
                if let Some(timing) = self.first_that_meets(&wishes.with_limit(given_up, limit))? {
                    return Ok(Some(NearestSettings { given_up, timing }));
                }
            }
        }
        Ok(None)
    }

    /// The first candidate that meets `wishes` by what is measured so far, or by a quick measurement.
    fn first_that_meets(&mut self, wishes: &TuneRequirements) -> Result<Option<ProbeTiming>, SearchCutShort> {
        while let Some(timing) = self.candidates.iter().copied().find(|timing| self.may_meet(*timing, wishes)) {
            if self.tried.contains_key(&timing) {
                return Ok(Some(timing));
            }
            self.survey(&[timing])?;
        }
        Ok(None)
    }

    fn may_meet(&self, timing: ProbeTiming, wishes: &TuneRequirements) -> bool {
        match self.tried.get(&timing) {
            Some(tried) => tried.may_meet(wishes),
            None => Wish::ALL.into_iter().all(|wish| self.at_best(timing, wish) <= wishes.limit(wish)),
        }
    }

    /// The best figure that untried settings can have, by the estimates and by the measurements of other settings.
    fn at_best(&self, timing: ProbeTiming, wish: Wish) -> f64 {
        let estimated = match wish {
            Wish::Detection => timing.probe_interval.0.as_secs_f64() * 1e3 * DETECTION_PER_INTERVAL_MIN,
            Wish::Ejections => 0.0,
            Wish::Traffic => self.estimates[&timing].bytes_per_s * TRAFFIC_PER_ESTIMATE_MIN,
        };
        let whole = self.tried.iter().filter(|(_, tried)| tried.figures.broken.is_none());
        whole.map(|(other, tried)| self.inferred(timing, wish, *other, tried)).fold(estimated, f64::max)
    }

    /// The best figure that `timing` can have, by what is known of the settings `other`.
    fn inferred(&self, timing: ProbeTiming, wish: Wish, other: ProbeTiming, tried: &TriedTiming) -> f64 {
        let is_more_patient = timing.probe_timeout > other.probe_timeout;
        let heartbeats_left = other.probe_interval.0.div_duration_f64(timing.probe_interval.0).min(1.0);
        match wish {
            // A longer timeout finds no crash sooner. Otherwise the time changes as its estimate does.
            Wish::Detection => {
                let probe_timeout = timing.probe_timeout.min(other.probe_timeout);
                let (new, old) = (&self.estimates[&ProbeTiming { probe_timeout, ..timing }], &self.estimates[&other]);
                let share = new.detect_p50.div_duration_f64(old.detect_p50);
                let share = share.min(new.detect_p99.div_duration_f64(old.detect_p99));
                // Faster settings may find a crash that these never found.
                if tried.usual_detection_ms.is_infinite() && share < 1.0 {
                    0.0
                } else {
                    tried.usual_detection_ms * share
                }
            }
            // A longer timeout may end all ejections, and the traffic that they cause.
            Wish::Ejections | Wish::Traffic if is_more_patient && tried.figures.ejections > 0 => 0.0,
            // Fewer heartbeats notice fewer pauses and send less, at best in proportion.
            Wish::Ejections | Wish::Traffic => tried.figures.proven(wish) * heartbeats_left,
        }
    }

    /// Measures settings quickly and side by side, except those that were measured already.
    fn survey(&mut self, timings: &[ProbeTiming]) -> Result<(), SearchCutShort> {
        let mut untried: Vec<_> = timings.iter().copied().filter(|timing| !self.tried.contains_key(timing)).collect();
        untried.dedup();
        let wanted = self.tried.len() + untried.len();
        untried.truncate(self.question.candidates.saturating_sub(self.tried.len()));
        match untried[..] {
            [] => {}
            [timing] => self.progress.begin(format!("trying {timing}"), 1),
            _ => self.progress.begin(format!("trying {} settings", untried.len()), untried.len()),
        }
        let measure = |timing: ProbeTiming| {
            let figures = self.measure(timing, TrialEffort::survey(self.question.from), None).ok()?;
            Some((timing, TriedTiming::new(figures, None)))
        };
        let measured: Vec<_> = untried.into_par_iter().with_max_len(1).filter_map(measure).collect();
        let is_whole = self.tried.len() + measured.len() == wanted;
        self.tried.extend(measured);
        if is_whole { Ok(()) } else { Err(SearchCutShort) }
    }

    /// Whether settings meet `wishes` with seeds that were not used yet, and pass the checks of correctness.
    fn confirm(&mut self, timing: ProbeTiming, wishes: &TuneRequirements) -> Result<bool, SearchCutShort> {
        if !self.tried[&timing].figures.has_percentile() {
            self.confirmations += 1;
            let seed = self.question.from.wrapping_add(self.confirmations * SEEDS_APART);
            self.progress.begin(format!("confirming {timing}"), 1);
            let effort = TrialEffort::confirmation(seed, self.question.seeds);
            let mut figures = self.measure(timing, effort, Some(wishes))?;
            // Runs that missed a wish are never dropped. Otherwise settings could be tried until they are lucky.
            let earlier = &self.tried[&timing].figures;
            if !earlier.meets(&self.question.wishes) {
                figures.merge(earlier);
            }
            self.tried.insert(timing, TriedTiming::new(figures, Some(seed)));
        }
        if !self.tried[&timing].figures.meets(wishes) {
            return Ok(false);
        }
        if timing == self.candidates[0] || self.tried[&timing].safety == Some(Ok(())) {
            return Ok(true);
        }
        self.progress.begin(format!("checking {timing}"), 1);
        let settings = (&timing.tuning(&self.in_use), &self.in_use);
        let safety = safety::check(&safety::scenarios(), settings, self.question.from, &self.progress);
        let safety = safety.ok_or(SearchCutShort)?;
        let is_safe = safety.is_ok();
        self.tried.entry(timing).and_modify(|tried| tried.safety = Some(safety));
        Ok(is_safe)
    }

    fn measure(
        &self,
        timing: ProbeTiming,
        effort: TrialEffort,
        wishes: Option<&TuneRequirements>,
    ) -> Result<TimingFigures, SearchCutShort> {
        let plan = TrialPlan::new(&timing.scenario(&self.question.scenario), effort);
        plan.measure(wishes, &self.progress).ok_or(SearchCutShort)
    }
}
