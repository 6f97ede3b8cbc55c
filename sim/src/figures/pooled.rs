//! The figures of several runs. A percentile, a maximum or a mean of events is that of all their events together.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::figures::glossary::{self, Statistic, with_unit};
use crate::figures::statistics::{self, Mean, count_below, quantile, suffice_for};
use crate::run::RunOutcome;

/// These say nothing about several runs.
const ONLY_OF_ONE_RUN: [&str; 1] = ["unlisted_host"];

/// A figure of fewer events says little, so a table gives their number.
const FEW_EVENTS: usize = 20;

/// What the figures of a run were computed from.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct FigureBasis {
    /// By the name of a measurement, such as `detect_last`. A crash or a change that was never noticed is infinite.
    pub events: BTreeMap<&'static str, Vec<f64>>,
    /// For each rate, the count and the hours.
    pub(crate) rates: BTreeMap<&'static str, (u64, f64)>,
}

/// A figure of one or more runs. In the results of releases before 0.2.0, every figure is a `mean`.
#[derive(Clone, Copy, PartialEq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct PooledFigure {
    /// The mean over the runs, for a figure of which a run has one value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mean: Option<f64>,
    /// Half the width of its 95 % confidence interval; 0 for a single run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ci95: Option<f64>,
    /// The upper limit of a count that was always zero, or of a rate, with 95 % confidence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub below: Option<f64>,
    /// The value for all runs together, for any other figure. It is absent if no event was noticed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pooled: Option<f64>,
    /// The number of events that `pooled` is computed from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events: Option<usize>,
    /// The number of further events that were never noticed, and so have no time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unnoticed: Option<usize>,
    /// The number of runs that gave a value.
    pub seeds: usize,
}

impl PooledFigure {
    /// The mean or the pooled value.
    pub fn value(&self) -> Option<f64> {
        self.mean.or(self.pooled)
    }

    /// The upper end of what the runs leave open.
    pub(crate) fn upper(&self) -> Option<f64> {
        Some(self.below.unwrap_or_default().max(self.value()? + self.ci95.unwrap_or_default()))
    }

    /// The value with its interval or its limit, and with the events that it leaves out.
    pub(crate) fn text(&self, number: impl Fn(f64) -> String) -> String {
        let few = self.events.filter(|events| *events < FEW_EVENTS && self.unnoticed.is_none());
        let caveat = few.map_or_else(|| self.caveat(&number), |events| format!(" (of only {events})"));
        self.value().map_or_else(|| "never".to_owned(), &number) + &caveat
    }

    pub(crate) fn caveat(&self, number: impl Fn(f64) -> String) -> String {
        match (self.below, self.ci95, self.events.zip(self.unnoticed)) {
            (Some(below), ..) => format!(" (below {})", number(below)),
            (_, Some(ci95), _) if self.seeds > 1 => format!(" ±{}", number(ci95)),
            (.., Some((events, unnoticed))) => format!(" (only {events} of {} noticed)", events + unnoticed),
            _ => String::new(),
        }
    }

    /// Like [`text`](Self::text), with the unit of the metric `name`. It says so if not all `runs` gave a mean.
    pub(crate) fn text_with_unit(&self, name: &str, runs: usize) -> String {
        let is_of_some = self.mean.is_some() && self.seeds < runs;
        let basis = if is_of_some { format!(" ({} of {runs} seeds)", self.seeds) } else { String::new() };
        self.text(|value| with_unit(name, value)) + &basis
    }
}

/// The figures of these runs of one scenario. A percentile with too few events is left out.
pub fn pool(runs: &[&RunOutcome]) -> BTreeMap<String, PooledFigure> {
    let mut events = BTreeMap::<&str, Vec<f64>>::new();
    for (measurement, of_run) in runs.iter().flat_map(|run| &run.basis.events) {
        events.entry(measurement).or_default().extend(of_run);
    }
    events.values_mut().for_each(|all| all.sort_unstable_by(f64::total_cmp));
    let mut names: BTreeSet<String> = runs.iter().flat_map(|run| run.figures.keys().cloned()).collect();
    // No single run may have had enough events for a percentile.
    names.extend(glossary::metrics().filter(|name| events.contains_key(glossary::split(name).0)));
    names.retain(|name| runs.len() == 1 || !ONLY_OF_ONE_RUN.contains(&name.as_str()));
    let figure = |name: &str| {
        let values: Vec<f64> = runs.iter().filter_map(|run| run.figures.get(name).copied()).collect();
        let (measurement, statistic) = glossary::split(name);
        let figure = match (events.get(measurement), statistic) {
            // Each run has as many members, so the mean of their means is exact, and has an interval.
            (_, Some(Statistic::Mean)) if !name.ends_with("_ms") => of_runs(name, &values, runs)?,
            (Some(events), Some(statistic)) => of_events(events, statistic)?,
            (_, Some(Statistic::Min)) => pooled(values.iter().copied().reduce(f64::min)),
            (_, Some(Statistic::Quantile(1.0))) => pooled(values.iter().copied().reduce(f64::max)),
            (_, Some(statistic)) => {
                let of = |measurement| of_events(events.get(measurement)?, statistic)?.pooled;
                debug_assert_eq!(measurement, "canary_told_to_took", "any other percentile has events");
                pooled(Some(of("canary_told")? / of("canary_took")?))
            }
            (_, None) => of_runs(name, &values, runs)?,
        };
        let has_events = |run: &&&RunOutcome| run.basis.events.contains_key(measurement);
        Some(PooledFigure { seeds: values.len().max(runs.iter().filter(has_events).count()), ..figure })
    };
    names.into_iter().filter_map(|name| figure(&name).map(|figure| (name, figure))).collect()
}

fn pooled(value: Option<f64>) -> PooledFigure {
    PooledFigure { pooled: value, ..PooledFigure::default() }
}

fn of_events(sorted: &[f64], statistic: Statistic) -> Option<PooledFigure> {
    let (noticed, unnoticed) = sorted.split_at(sorted.partition_point(|value| value.is_finite()));
    let value = match statistic {
        Statistic::Quantile(q) if !suffice_for(noticed.len().max(1), q) => return None,
        _ if noticed.is_empty() => None,
        Statistic::Quantile(q) => Some(quantile(noticed, q)),
        Statistic::Min => Some(noticed[0]),
        Statistic::Mean => Some(noticed.iter().sum::<f64>() / noticed.len() as f64),
    };
    let unnoticed = Some(unnoticed.len()).filter(|count| *count > 0);
    Some(PooledFigure { events: Some(noticed.len()), unnoticed, ..pooled(value) })
}

fn of_runs(name: &str, values: &[f64], runs: &[&RunOutcome]) -> Option<PooledFigure> {
    values.first()?;
    let Mean { mut mean, ci95 } = statistics::mean(values);
    let rate = runs.iter().filter_map(|run| run.basis.rates.get(name).copied()).reduce(|a, b| (a.0 + b.0, a.1 + b.1));
    let below = match rate {
        Some((count, hours)) => {
            mean = count as f64 / hours;
            // Events that come in bursts vary more than a Poisson count.
            Some((count_below(count) / hours).max(mean + ci95))
        }
        None => (mean == 0.0 && glossary::is_count(name)).then(|| count_below(0) / values.len() as f64),
    };
    Some(PooledFigure { mean: Some(mean), ci95: Some(ci95), below, ..PooledFigure::default() })
}

#[cfg(test)]
mod tests {
    use rand::rngs::Xoshiro256PlusPlus;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    fn run_with(detections: &[f64], ejections: u64, hours: f64) -> RunOutcome {
        let figures = [("ejections", ejections as f64), ("ejections_per_hour", ejections as f64 / hours)];
        let basis = FigureBasis {
            events: [("detect_last", detections.to_vec())].into(),
            rates: [("ejections_per_hour", (ejections, hours))].into(),
        };
        RunOutcome {
            figures: figures.map(|(name, value)| (name.to_owned(), value)).into(),
            basis,
            ..RunOutcome::default()
        }
    }

    #[test]
    fn the_figures_of_events_do_not_depend_on_how_they_are_spread_over_runs() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        for _ in 0..200 {
            let count = rng.random_range(1..300);
            let mut time = |_| if rng.random_bool(0.1) { f64::INFINITY } else { rng.random_range(0.0..2e3) };
            let times: Vec<f64> = (0..count).map(&mut time).collect();
            let runs: Vec<_> = times.chunks(rng.random_range(1..20)).map(|part| run_with(part, 0, 1.0)).collect();
            let (apart, together) = (pool(&Vec::from_iter(&runs)), pool(&[&run_with(&times, 0, 1.0)]));
            let noticed = times.iter().filter(|time| time.is_finite()).count();
            assert_eq!(apart.contains_key("detect_last_p99_ms"), noticed >= 100);
            for (name, figure) in apart.iter().filter(|(name, _)| name.starts_with("detect_last")) {
                assert_eq!(PooledFigure { seeds: 1, ..*figure }, together[name], "{name}");
                assert_eq!((figure.events, figure.unnoticed.unwrap_or(0)), (Some(noticed), count - noticed));
            }
        }
    }

    #[test]
    fn a_count_of_zero_has_an_upper_limit_and_a_rate_is_that_of_all_hours() {
        let text = |runs: &[RunOutcome], name: &str| pool(&Vec::from_iter(runs))[name].text(|at| format!("{at:.2}"));
        let quiet = vec![run_with(&[f64::INFINITY], 0, 1.0 / 60.0); 20];
        assert_eq!(text(&quiet, "ejections_per_hour"), "0.00 (below 8.99)");
        assert_eq!(text(&quiet, "ejections"), "0.00 (below 0.15)");
        assert_eq!(text(&quiet, "detect_last_p50_ms"), "never (only 0 of 20 noticed)");
        let uneven = [run_with(&[1.0], 1, 0.01), run_with(&[1.0], 0, 0.99)];
        assert!(text(&uneven, "ejections_per_hour").starts_with("1.00 "));
    }
}
