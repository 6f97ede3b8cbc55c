//! The heartbeat intervals and timeouts that `tune` tries.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidings_core::node::Tuning;

use crate::scenario::units::Span;

/// The values of one decade that are tried, in tenths.
const ROUND_VALUES: [u64; 7] = [10, 15, 20, 30, 40, 60, 80];

/// The intervals that are tried, in milliseconds. With the shortest, a member sends ten packets a second.
const INTERVALS_MS: RangeInclusive<u64> = 100..=30_000;

/// The timeouts that are tried, in milliseconds. Real processes wait for a processor now and then, which simulated ones
/// never do. So a shorter timeout would look better here than it is.
const TIMEOUTS_MS: RangeInclusive<u64> = 40..=10_000;

/// After this many halvings, neighbouring intervals are at most about 6 % apart.
pub(super) const HALVINGS: u32 = 3;

/// Each halving counts as this much of a change. That is half of the widest gap, which has the ratio 1.5.
const CHANGE_PER_HALVING: f64 = 0.21;

/// A heartbeat interval and a timeout.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct ProbeTiming {
    pub(crate) probe_interval: Span,
    pub(crate) probe_timeout: Span,
}

impl ProbeTiming {
    /// The names of the two settings.
    pub(crate) const NAMES: [&str; 2] = ["probe_interval", "probe_timeout"];

    pub(crate) const fn of(tuning: &Tuning) -> Self {
        Self {
            probe_interval: Span(tuning.detector.probe_interval),
            probe_timeout: Span(tuning.detector.probe_timeout),
        }
    }

    /// The settings `in_use` with this interval and this timeout.
    pub(super) fn tuning(self, in_use: &Tuning) -> Tuning {
        let mut tuning = in_use.clone();
        tuning.detector.probe_interval = self.probe_interval.0;
        tuning.detector.probe_timeout = self.probe_timeout.0;
        tuning
    }

    /// All timings that may be tried if this one is in use: this one first, then those that change the least.
    ///
    /// With the timeout in use, the gaps between the round intervals are halved this often. Each middle comes later
    /// than the ends of its gap, and a measurement of it rules out one half. So the search bisects.
    pub(super) fn candidates(self, halvings: u32) -> Vec<Self> {
        let timeouts = ladder(TIMEOUTS_MS, self.probe_timeout);
        let with_timeouts =
            |probe_interval| timeouts.iter().map(move |&probe_timeout| Self { probe_interval, probe_timeout });
        let mut intervals = ladder(INTERVALS_MS, self.probe_interval);
        let round = intervals.iter().copied().flat_map(with_timeouts);
        let mut all: Vec<_> = round.map(|timing| (self.change_to(timing), timing)).collect();
        for halving in 1..=halvings {
            intervals.sort_unstable();
            let middle = |[low, high]: &[Span; 2]| ((low.0 + high.0).as_millis() as u64 / 2).next_multiple_of(5);
            let middles = intervals.array_windows().map(middle).map(Span::from_millis);
            let middles: Vec<_> = middles.filter(|middle| !intervals.contains(middle)).collect();
            let timings = middles.iter().map(|&probe_interval| Self { probe_interval, ..self });
            all.extend(
                timings.map(|timing| (self.change_to(timing) + CHANGE_PER_HALVING * f64::from(halving), timing)),
            );
            intervals.extend(middles);
        }
        all.sort_by(|one, other| one.0.total_cmp(&other.0));
        all.into_iter().map(|(_, timing)| timing).collect()
    }

    /// The timings that show the trade-off around this one: half and twice the interval, and the same for
    /// the timeout. Each is the nearest of `candidates`.
    pub(super) fn neighbours(self, candidates: &[Self]) -> Vec<Self> {
        let scaled = |span: Span, factor| Span(span.0.mul_f64(factor));
        let intervals = [0.5, 2.0].map(|by| Self { probe_interval: scaled(self.probe_interval, by), ..self });
        let timeouts = [0.5, 2.0].map(|by| Self { probe_timeout: scaled(self.probe_timeout, by), ..self });
        let nearest = |wanted: Self| {
            let in_line = candidates.iter().filter(|other| other.is_in_line_with(self));
            in_line.min_by(|one, other| wanted.change_to(**one).total_cmp(&wanted.change_to(**other))).copied()
        };
        intervals.into_iter().chain(timeouts).filter_map(nearest).collect()
    }

    /// Whether both have the same interval, or the same timeout.
    pub(super) fn is_in_line_with(self, other: Self) -> bool {
        self.probe_interval == other.probe_interval || self.probe_timeout == other.probe_timeout
    }

    /// How much `other` differs from this timing. Twice as long counts as much as half as long.
    fn change_to(self, other: Self) -> f64 {
        let change = |from: Span, to: Span| to.0.div_duration_f64(from.0).ln().abs();
        change(self.probe_interval, other.probe_interval) + change(self.probe_timeout, other.probe_timeout)
    }
}

impl fmt::Display for ProbeTiming {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "probe_interval {}, probe_timeout {}", self.probe_interval, self.probe_timeout)
    }
}

/// The round values within `range`, and the value in use.
fn ladder(range: RangeInclusive<u64>, in_use: Span) -> Vec<Span> {
    let round = (0..5).flat_map(|decade| ROUND_VALUES.map(|tenths| tenths * 10_u64.pow(decade)));
    let others = round.filter(|ms| range.contains(ms)).map(|ms| Span(Duration::from_millis(ms)));
    others.filter(|span| *span != in_use).chain([in_use]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_in_use_come_first_and_every_candidate_is_allowed() {
        let shipped = Tuning::default();
        let candidates = ProbeTiming::of(&shipped).candidates(HALVINGS);
        assert_eq!(candidates[0], ProbeTiming::of(&shipped));
        assert_eq!(candidates[1].to_string(), "probe_interval 400ms, probe_timeout 80ms");
        for candidate in candidates {
            assert_eq!(tidings_core::settings::check(&candidate.tuning(&shipped)), Ok(()), "{candidate}");
        }
    }
}
