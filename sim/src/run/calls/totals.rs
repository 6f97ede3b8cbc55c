//! Sums up the calls and the reaction times of all callers, in all and for each fault.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use tidings_core::time::Time;

use crate::figures::fault_figures::{FaultFigure, FaultNumber};
use crate::run::frames::LostCallShares;
use crate::run::metrics::{RunMetrics, ms};

/// The resolution of the lost calls in the chart.
const TIMELINE_PARTS: usize = 250;

/// Calls are counted in seconds of one caller.
pub(in crate::run) struct CallTotals {
    begin: Time,
    end: Time,
    /// The lost calls in each of [`TIMELINE_PARTS`].
    lost_in_part_s: Vec<f64>,
    calls_s: f64,
    lost: LostCalls,
    faults: BTreeMap<FaultNumber, FaultTotals>,
}

#[derive(Default)]
struct LostCalls {
    /// Another member would have answered.
    avoidable_s: f64,
    no_instance_s: f64,
}

#[derive(Default)]
struct FaultTotals {
    lost: LostCalls,
    noticed: ReactionTimes,
    healed: ReactionTimes,
    /// When it last ended, and when the last of its members called each other again.
    last_end: Time,
    healed_at: Time,
}

/// How soon views followed the beginning or the end of a fault, over all pairs of a caller and a callee.
#[derive(Default)]
struct ReactionTimes {
    pairs: usize,
    missed: usize,
    fastest: Option<Duration>,
    slowest: Option<Duration>,
}

impl CallTotals {
    pub(super) fn between(begin: Time, end: Time) -> Self {
        let lost_in_part_s = vec![0.0; TIMELINE_PARTS];
        Self { begin, end, lost_in_part_s, calls_s: 0.0, lost: LostCalls::default(), faults: BTreeMap::new() }
    }

    /// No call counts after this time.
    pub(super) const fn end(&self) -> Time {
        self.end
    }

    pub(super) fn add_calls(&mut self, seconds: f64) {
        self.calls_s += seconds;
    }

    /// A caller has lost this `share` of its calls `during` a time.
    pub(super) fn add_lost(&mut self, fault: Option<FaultNumber>, during: Range<Time>, share: f64, is_avoidable: bool) {
        let part_s = self.end.since(self.begin).as_secs_f64() / TIMELINE_PARTS as f64;
        let [from, to] = [during.start, during.end].map(|at| at.since(self.begin).as_secs_f64() / part_s);
        for (part, lost_s) in self.lost_in_part_s.iter_mut().enumerate().take(to.ceil() as usize).skip(from as usize) {
            *lost_s += (to.min(part as f64 + 1.0) - from.max(part as f64)) * part_s * share;
        }
        let seconds = during.end.since(during.start).as_secs_f64() * share;
        self.lost.add(seconds, is_avoidable);
        if let Some(fault) = fault {
            self.faults.entry(fault).or_default().lost.add(seconds, is_avoidable);
        }
    }

    pub(super) fn add_notice(&mut self, fault: FaultNumber, after: Option<Duration>) {
        self.faults.entry(fault).or_default().noticed.add(after);
    }

    pub(super) fn add_healing(&mut self, fault: FaultNumber, end: Time, after: Option<Duration>) {
        let fault = self.faults.entry(fault).or_default();
        fault.healed.add(after);
        fault.last_end = fault.last_end.max(end);
        fault.healed_at = fault.healed_at.max(end + after.unwrap_or_default());
    }

    /// Gives the faults that ended last one healing time: until the views were `whole` and all calls were back.
    pub(in crate::run) fn heal_last_fault(&mut self, end: Time, whole: Time) -> Duration {
        let took = self.faults.values().map(|fault| fault.healed_at).fold(whole, Time::max).since(end);
        for fault in self.faults.values_mut().filter(|fault| fault.last_end == end) {
            fault.healed.slowest = fault.healed.slowest.map(|slowest| slowest.max(took));
        }
        took
    }

    /// Each share is of the mean number of calls.
    pub(in crate::run) fn lost_by_time(&self) -> LostCallShares {
        let calls_in_part_s = (self.calls_s / TIMELINE_PARTS as f64).max(f64::MIN_POSITIVE);
        let shares = self.lost_in_part_s.iter().map(|lost_s| (lost_s / calls_in_part_s).min(1.0) as f32);
        LostCallShares { lasts_s: self.end.since(self.begin).as_secs_f64(), shares: shares.collect() }
    }

    pub(in crate::run) fn record(&self, metrics: &mut RunMetrics) {
        let share = |seconds: f64| (self.calls_s > 0.0).then(|| seconds / self.calls_s);
        metrics.record_some("calls_lost_share", share(self.lost.all_s()));
        metrics.record_some("calls_avoidable_share", share(self.lost.avoidable_s));
        metrics.record_some("calls_no_instance_share", share(self.lost.no_instance_s));
        for (number, fault) in &self.faults {
            for (figure, value) in [
                (FaultFigure::NoticedFirst, fault.noticed.fastest.map(ms)),
                (FaultFigure::NoticedLast, fault.noticed.of_all().map(ms)),
                (FaultFigure::Unnoticed, fault.noticed.missed_share()),
                (FaultFigure::CallsLost, share(fault.lost.all_s())),
                (FaultFigure::CallsAvoidable, share(fault.lost.avoidable_s)),
                (FaultFigure::Healed, fault.healed.of_all().map(ms)),
            ] {
                metrics.record_some(&figure.name(*number), value);
            }
        }
    }
}

impl LostCalls {
    fn add(&mut self, seconds: f64, is_avoidable: bool) {
        if is_avoidable {
            self.avoidable_s += seconds;
        } else {
            self.no_instance_s += seconds;
        }
    }

    fn all_s(&self) -> f64 {
        self.avoidable_s + self.no_instance_s
    }
}

impl ReactionTimes {
    fn add(&mut self, after: Option<Duration>) {
        self.pairs += 1;
        self.missed += usize::from(after.is_none());
        self.fastest = self.fastest.into_iter().chain(after).min();
        self.slowest = self.slowest.max(after);
    }

    /// The time by which all had followed. `None` if some never did.
    fn of_all(&self) -> Option<Duration> {
        if self.missed == 0 { self.slowest } else { None }
    }

    fn missed_share(&self) -> Option<f64> {
        (self.pairs > 0).then(|| self.missed as f64 / self.pairs as f64)
    }
}
