//! What the runs with one interval and timeout gave, and what that proves.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::rare_pauses::RarePauseFigures;
use super::wishes::{HOURS_PER_MONTH, Wish, WishLimits};
use crate::run::trial::LifeTrial;

/// Number of crashes from which the 99th percentile is stated. If more than one crash in a hundred were slower than the
/// slowest of these, it would have shown with a probability of 95 % (1 - 0.99^300).
pub(super) const CRASHES_FOR_P99: usize = 300;

/// The same for the 95th percentile of partitions (1 - 0.95^60). Each needs a run of its own.
pub(super) const PARTITIONS_FOR_P95: usize = 60;

/// The slowest crash counts as an outlier, and a further one in this many.
const CRASHES_PER_OUTLIER: usize = 50;

/// What the runs with one interval and timeout gave.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub(crate) struct TimingFigures {
    /// For each crash, the milliseconds until all members knew of it, or infinity if they never did.
    #[serde(skip)]
    detections_ms: Vec<f64>,
    pub(crate) crashes: usize,
    /// `None` if a crash was never known to all, and the same for the next field.
    pub(crate) detect_mean_ms: Option<f64>,
    pub(crate) detect_slowest_ms: Option<f64>,
    /// The time that the 99th percentile is below, with 95 % confidence, if there were enough crashes.
    pub(crate) detect_p99_below_ms: Option<f64>,
    /// For each partition, the milliseconds until all members had noticed it, or `None` if some never did.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) partitions_ms: Vec<Option<f64>>,
    /// Without those of `rare_pauses`.
    pub(crate) ejections: u64,
    /// The time in which they were counted. An hour of a cluster with half of the members counts as half an hour.
    pub(crate) hours: f64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) rare_pauses: Vec<RarePauseFigures>,
    /// The mean over all members, in the run in which it was highest.
    pub(crate) bytes_per_s: f64,
    /// The same in whole packets, with headers and encryption. Files until 0.1.5 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) packet_bytes_per_s: Option<f64>,
    /// Why a run with these settings did not reach its end.
    pub(crate) broken: Option<String>,
}

impl TimingFigures {
    /// What was seen: the slowest detection, the rate of ejections, or the traffic.
    pub(crate) fn seen(&self, wish: Wish) -> f64 {
        match wish {
            Wish::Detection if self.crashes == 0 => 0.0,
            Wish::Detection => self.detect_slowest_ms.unwrap_or(f64::INFINITY),
            Wish::Ejections => {
                let of_rare = self.rare_pauses.iter().map(RarePauseFigures::ejections_per_month);
                of_rare.fold(self.counted_ejections_per_month(), |sum, one| sum + one)
            }
            Wish::Traffic => self.bytes_per_s,
            Wish::Partition => self.partition_times_ms().fold(0.0, f64::max),
        }
    }

    fn counted_ejections_per_month(&self) -> f64 {
        if self.ejections == 0 { 0.0 } else { self.ejections as f64 / self.hours * HOURS_PER_MONTH }
    }

    pub(super) fn partition_mean_ms(&self) -> f64 {
        self.partition_times_ms().sum::<f64>() / self.partitions_ms.len() as f64
    }

    fn partition_times_ms(&self) -> impl Iterator<Item = f64> {
        self.partitions_ms.iter().map(|ms| ms.unwrap_or(f64::INFINITY))
    }

    /// The detection time without the slowest crashes, in milliseconds. One unlucky crash counts against these
    /// settings, but says little about others.
    pub(super) fn detection_without_outliers(&self) -> f64 {
        self.slowest_without(1 + self.crashes / CRASHES_PER_OUTLIER)
    }

    fn slowest_without(&self, outliers: usize) -> f64 {
        let mut slowest_first = self.detections_ms.clone();
        slowest_first.sort_unstable_by(|one, other| other.total_cmp(one));
        slowest_first.get(outliers).copied().unwrap_or(0.0)
    }

    /// Whether `wishes` are met, or only so few crashes were late that further ones may prove the percentile.
    pub(super) fn is_promising(&self, wishes: &WishLimits) -> bool {
        self.meets(&wishes.with_limit(Wish::Detection, f64::MAX))
            && self.slowest_without(self.crashes.max(CRASHES_FOR_P99) / 100) <= wishes.limit(Wish::Detection)
    }

    /// Whether there were enough crashes, and enough partitions if any, to state their percentiles.
    pub(crate) const fn has_percentile(&self) -> bool {
        let partitions = self.partitions_ms.len();
        self.crashes >= CRASHES_FOR_P99 && (partitions == 0 || partitions >= PARTITIONS_FOR_P95)
    }

    /// The rate per month that the true one is below, with 95 % confidence, without the ejections by rare pauses.
    pub(crate) fn ejections_below(&self) -> f64 {
        mean_below(self.ejections as f64) / self.hours * HOURS_PER_MONTH
    }

    /// The sum of the upper limits for those causes of ejections that had any.
    pub(super) fn ejections_at_most(&self) -> f64 {
        let counted = if self.ejections > 0 { self.ejections_below() } else { 0.0 };
        let ejecting = self.rare_pauses.iter().filter(|pauses| pauses.ejections > 0);
        ejecting.map(RarePauseFigures::ejections_below).fold(counted, |sum, one| sum + one)
    }

    /// The value that counts against a wish. Ejections count with their upper limit once they are confirmed. Runs
    /// without any meet every wish, because no simulation is long enough to prove a rate such as one in a month.
    pub(crate) fn proven(&self, wish: Wish) -> f64 {
        match wish {
            Wish::Detection => self.detect_p99_below_ms.unwrap_or_else(|| self.seen(wish)),
            Wish::Ejections if self.has_percentile() => self.ejections_at_most(),
            _ => self.seen(wish),
        }
    }

    pub(crate) fn meets(&self, wishes: &WishLimits) -> bool {
        self.broken.is_none() && wishes.stated().all(|wish| self.proven(wish) <= wishes.limit(wish))
    }

    /// Adds the runs of another measurement of the same settings.
    pub(super) fn merge(&mut self, other: &Self) {
        self.add_detections_ms(other.detections_ms.iter().copied());
        self.partitions_ms.extend(&other.partitions_ms);
        self.ejections += other.ejections;
        self.hours += other.hours;
        for (index, theirs) in other.rare_pauses.iter().enumerate() {
            match self.rare_pauses.get_mut(index) {
                Some(ours) => {
                    ours.simulated += theirs.simulated;
                    ours.ejections += theirs.ejections;
                }
                None => self.rare_pauses.push(*theirs),
            }
        }
        if other.bytes_per_s > self.bytes_per_s {
            self.bytes_per_s = other.bytes_per_s;
            self.packet_bytes_per_s = other.packet_bytes_per_s;
        }
    }

    pub(super) const fn set_traffic(&mut self, life: &LifeTrial) {
        self.bytes_per_s = life.bytes_per_s;
        self.packet_bytes_per_s = Some(life.packet_bytes_per_s);
    }

    pub(super) fn add_detections(&mut self, times: Vec<Option<Duration>>) {
        let ms = |time: Option<Duration>| time.map_or(f64::INFINITY, |time| time.as_secs_f64() * 1e3);
        self.add_detections_ms(times.into_iter().map(ms));
    }

    fn add_detections_ms(&mut self, times: impl Iterator<Item = f64>) {
        self.detections_ms.extend(times);
        self.crashes = self.detections_ms.len();
        let finite = |ms: f64| ms.is_finite().then_some(ms);
        self.detect_mean_ms = finite(self.detections_ms.iter().sum::<f64>() / self.crashes as f64);
        self.detect_slowest_ms = finite(self.detections_ms.iter().copied().fold(0.0, f64::max));
        let is_below_one_percent = |late: &usize| mean_below(*late as f64) * 100.0 <= self.crashes as f64;
        let outliers = (0..self.crashes).take_while(is_below_one_percent).last();
        self.detect_p99_below_ms = self.detect_slowest_ms.and(outliers).map(|count| self.slowest_without(count));
    }
}

/// The upper limit for the mean of a Poisson distribution that gave `count`, with 95 % confidence, as approximated by
/// Wilson and Hilferty (1931).
pub(super) fn mean_below(count: f64) -> f64 {
    let count = count + 1.0;
    count * (1.0 - 1.0 / (9.0 * count) + 1.645 / (3.0 * count.sqrt())).powi(3)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tune::TuneRequirements;

    #[test]
    fn the_upper_limit_of_a_rate_is_that_of_the_tables() {
        for (ejections, mean) in [(0, 3.0), (1, 4.74), (10, 16.96)] {
            let figures = TimingFigures { ejections, hours: HOURS_PER_MONTH, ..TimingFigures::default() };
            assert!((figures.ejections_below() / mean - 1.0).abs() < 0.02, "{}", figures.ejections_below());
        }
    }

    #[test]
    fn confirmed_ejections_must_meet_the_wish_with_their_upper_limit() {
        let required = TuneRequirements { detect_p99_ms: 1e3, false_per_month: 3.0, bytes_per_s: 1e3 };
        let wishes = WishLimits { required, partition_p95_ms: None };
        let mut figures = TimingFigures { ejections: 2, hours: HOURS_PER_MONTH, ..TimingFigures::default() };
        figures.add_detections(vec![Some(Duration::from_millis(500)); CRASHES_FOR_P99 - 1]);
        assert!(figures.meets(&wishes) && !figures.has_percentile());
        figures.add_detections(vec![Some(Duration::from_millis(500))]);
        assert!(!figures.meets(&wishes) && figures.has_percentile());
    }

    #[test]
    fn one_slow_crash_counts_against_its_settings_only() {
        let mut figures = TimingFigures::default();
        figures.add_detections([1, 200, 2, 1].map(|secs| Some(Duration::from_secs(secs))).to_vec());
        assert_eq!((figures.proven(Wish::Detection), figures.detection_without_outliers()), (200e3, 2e3));
    }

    #[test]
    fn a_crash_that_is_never_known_meets_no_wish() {
        let mut figures = TimingFigures::default();
        figures.add_detections(vec![None, Some(Duration::from_millis(500)), Some(Duration::from_millis(400))]);
        assert_eq!((figures.detect_mean_ms, figures.seen(Wish::Detection)), (None, f64::INFINITY));
    }

    #[test]
    fn one_late_crash_needs_further_crashes_to_prove_the_percentile() {
        let required = TuneRequirements { detect_p99_ms: 1e3, false_per_month: 0.0, bytes_per_s: 1e3 };
        let wishes = WishLimits { required, partition_p95_ms: None };
        let mut figures = TimingFigures::default();
        figures.add_detections_ms([500.0; 460].into_iter().chain([2e3]));
        assert!(figures.is_promising(&wishes) && !figures.meets(&wishes));
        figures.add_detections_ms([500.0; 20].into_iter());
        assert!(figures.meets(&wishes));
        figures.add_detections_ms([2e3; 4].into_iter());
        assert!(!figures.is_promising(&wishes));
    }
}
