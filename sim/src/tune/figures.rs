//! What the runs with one interval and timeout gave, and what that proves.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::forced_losses::ForcedLossFigures;
use super::forced_pauses::ForcedPauseFigures;
use super::wishes::{HOURS_PER_MONTH, Wish, WishLimits};
use crate::figures::statistics::{count_above, count_below, quantile_above, quantile_below, sorted};
use crate::run::trial::MemberTraffic;

/// Number of crashes from which the 99th percentile is stated. If more than one crash in a hundred were slower than the
/// slowest of these, it would have shown with a probability of 95 % (1 - 0.99^300).
pub(super) const CRASHES_FOR_P99: usize = 300;

/// The same for the 95th percentile of partitions (1 - 0.95^60). Each needs a run of its own.
pub(super) const PARTITIONS_FOR_P95: usize = 60;

/// The slowest crash counts as an outlier, and a further one in this many.
const CRASHES_PER_OUTLIER: usize = 50;

/// What the runs prove about a wish, with 95 % confidence.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum WishVerdict {
    Met,
    NotMet,
    NotShown,
}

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
    /// The time that it reaches, with the same confidence; `None` for never. Files of format 2 lack it.
    #[serde(default)]
    detect_p99_above_ms: Option<f64>,
    /// For each partition, the milliseconds until all members had noticed it, or `None` if some never did.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) partitions_ms: Vec<Option<f64>>,
    /// Without those of `forced_pauses` and `forced_losses`.
    pub(crate) ejections: u64,
    /// The time in which they were counted. An hour of a cluster with half of the members counts as half an hour.
    pub(crate) hours: f64,
    #[serde(default, alias = "rare_pauses", skip_serializing_if = "Vec::is_empty")]
    pub(super) forced_pauses: Vec<ForcedPauseFigures>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) forced_losses: Option<ForcedLossFigures>,
    /// The same for each kind of the pauses that are too frequent for `forced_pauses`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) frequent_pauses: Vec<ForcedLossFigures>,
    /// The `--seeds` with which plain runs would prove the goal for false reports, if they had none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) seeds_to_prove: Option<f64>,
    /// The mean time until all members knew of a hung process. It is measured for the price of an answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) hang_mean_ms: Option<f64>,
    /// UDP payload: the mean over all members, in the run in which it was highest.
    pub(crate) bytes_per_s: f64,
    /// The same in whole packets, with headers and encryption. Files until 0.1.5 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) packet_bytes_per_s: Option<f64>,
    #[serde(skip)]
    pub(super) packets_per_s: f64,
    /// In such a file, the wish for traffic is about the payload.
    #[serde(skip)]
    pub(super) is_of_format_2: bool,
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
                let of_pauses = self.forced_pauses.iter().map(ForcedPauseFigures::ejections_per_month);
                of_pauses.fold(self.counted_ejections_per_month(), |sum, one| sum + one)
            }
            Wish::Traffic => self.packet_bytes_per_s.filter(|_| !self.is_of_format_2).unwrap_or(self.bytes_per_s),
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
        sorted(self.detections_ms.iter().copied()).into_iter().nth_back(outliers).unwrap_or(0.0)
    }

    /// Whether `wishes` are met, or further runs may show that: few crashes were late, or few members ejected.
    pub(super) fn is_promising(&self, wishes: &WishLimits) -> bool {
        self.meets(&wishes.with_limit(Wish::Detection, f64::MAX).with_limit(Wish::Ejections, f64::MAX))
            && self.ejections_above() <= wishes.limit(Wish::Ejections)
            && self.slowest_without(self.crashes.max(CRASHES_FOR_P99) / 100) <= wishes.limit(Wish::Detection)
    }

    /// Whether there were enough crashes, and enough partitions if any, to state their percentiles.
    pub(crate) const fn has_percentile(&self) -> bool {
        let partitions = self.partitions_ms.len();
        self.crashes >= CRASHES_FOR_P99 && (partitions == 0 || partitions >= PARTITIONS_FOR_P95)
    }

    /// The upper limit for the ejections in a month that `forced_pauses` do not cause.
    pub(super) fn other_ejections_below(&self) -> f64 {
        let counted = count_below(self.ejections) / self.hours * HOURS_PER_MONTH;
        self.limit_by_forced_losses().map_or(counted, |forced| forced.min(counted))
    }

    pub(super) fn limit_by_forced_losses(&self) -> Option<f64> {
        let alone = self.forced_losses.filter(|_| self.ejections == 0)?;
        self.frequent_pauses.iter().chain([&alone]).map(ForcedLossFigures::ejections_below).sum()
    }

    /// The sum of the upper limits of all causes of ejections.
    pub(super) fn ejections_below(&self) -> f64 {
        self.forced_pauses.iter().map(ForcedPauseFigures::ejections_below).sum::<f64>() + self.other_ejections_below()
    }

    /// The sum of their lower limits.
    pub(super) fn ejections_above(&self) -> f64 {
        let counted = if self.ejections == 0 { 0.0 } else { count_above(self.ejections) / self.hours };
        self.forced_pauses.iter().map(ForcedPauseFigures::ejections_above).sum::<f64>() + counted * HOURS_PER_MONTH
    }

    /// The sum of the upper limits for those causes that had any ejection.
    pub(super) fn ejections_at_most(&self) -> f64 {
        let counted = if self.ejections > 0 { self.other_ejections_below() } else { 0.0 };
        let ejecting = self.forced_pauses.iter().filter(|pauses| pauses.ejections > 0);
        ejecting.map(ForcedPauseFigures::ejections_below).fold(counted, |sum, one| sum + one)
    }

    /// The lower and the upper limit that the runs prove.
    pub(super) fn limits(&self, wish: Wish) -> (f64, f64) {
        let (above, below) = match wish {
            Wish::Detection if self.is_of_format_2 => {
                (Some(self.against_wish(wish)), self.has_percentile().then(|| self.against_wish(wish)))
            }
            Wish::Detection => (Some(self.detect_p99_above_ms.unwrap_or(f64::INFINITY)), self.detect_p99_below_ms),
            Wish::Ejections => (Some(self.ejections_above()), Some(self.ejections_below())),
            Wish::Traffic => (Some(self.seen(wish)), Some(self.seen(wish))),
            Wish::Partition => {
                let times = sorted(self.partition_times_ms());
                (quantile_above(&times, 0.95), quantile_below(&times, 0.95))
            }
        };
        (above.unwrap_or(0.0), below.unwrap_or(f64::INFINITY))
    }

    pub(crate) fn verdict(&self, wish: Wish, wishes: &WishLimits) -> WishVerdict {
        match self.limits(wish) {
            (_, below) if below <= wishes.limit(wish) => WishVerdict::Met,
            (above, _) if above > wishes.limit(wish) => WishVerdict::NotMet,
            _ => WishVerdict::NotShown,
        }
    }

    /// The value by which the search judges settings. Once they are confirmed, each cause that has ejected a member
    /// counts with its upper limit. The others count as zero, because most could never be shown to meet a wish.
    pub(crate) fn against_wish(&self, wish: Wish) -> f64 {
        match wish {
            Wish::Detection => self.detect_p99_below_ms.unwrap_or_else(|| self.seen(wish)),
            Wish::Ejections if self.has_percentile() => self.ejections_at_most(),
            _ => self.seen(wish),
        }
    }

    pub(crate) fn meets(&self, wishes: &WishLimits) -> bool {
        self.broken.is_none() && wishes.stated().all(|wish| self.against_wish(wish) <= wishes.limit(wish))
    }

    /// Adds the runs of another measurement of the same settings.
    pub(super) fn merge(&mut self, other: &Self) {
        self.add_detections_ms(other.detections_ms.iter().copied());
        self.partitions_ms.extend(&other.partitions_ms);
        self.ejections += other.ejections;
        self.hours += other.hours;
        if self.forced_losses.is_none() {
            (self.forced_losses, self.frequent_pauses) = (other.forced_losses, other.frequent_pauses.clone());
        }
        for (index, theirs) in other.forced_pauses.iter().enumerate() {
            match self.forced_pauses.get_mut(index) {
                Some(ours) => {
                    ours.simulated += theirs.simulated;
                    ours.ejections += theirs.ejections;
                    ours.members = ours.members.max(theirs.members);
                    ours.with_losses = ours.with_losses.or(theirs.with_losses);
                }
                None => self.forced_pauses.push(*theirs),
            }
        }
        if other.packet_bytes_per_s > self.packet_bytes_per_s {
            self.bytes_per_s = other.bytes_per_s;
            self.packet_bytes_per_s = other.packet_bytes_per_s;
            self.packets_per_s = other.packets_per_s;
        }
    }

    pub(super) const fn set_traffic(&mut self, traffic: MemberTraffic) {
        self.bytes_per_s = traffic.bytes_per_s;
        self.packet_bytes_per_s = Some(traffic.packet_bytes_per_s);
        self.packets_per_s = traffic.packets_per_s;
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
        let times = sorted(self.detections_ms.iter().copied());
        self.detect_p99_below_ms = self.detect_slowest_ms.and(quantile_below(&times, 0.99));
        self.detect_p99_above_ms = finite(quantile_above(&times, 0.99).unwrap_or(0.0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tune::TuneRequirements;

    #[test]
    fn a_wish_for_ejections_is_met_only_if_the_limits_of_all_causes_together_meet_it() {
        let required = TuneRequirements { detect_p99_ms: 1e3, false_per_month: 5.0, bytes_per_s: 1e3 };
        let verdict = |months: f64, simulated, ejections| {
            let lasts = crate::scenario::units::Span::from_secs(2);
            let (members, with_losses) = (Some(1), None);
            let pauses = ForcedPauseFigures { lasts, per_month: 1e3, simulated, ejections, members, with_losses };
            let hours = months * HOURS_PER_MONTH;
            let figures = TimingFigures { hours, forced_pauses: vec![pauses], ..TimingFigures::default() };
            figures.verdict(Wish::Ejections, &WishLimits { required, partition_p95_ms: None })
        };
        assert_eq!(verdict(3.0, 1_000, 0), WishVerdict::Met);
        assert_eq!([verdict(1.0, 1_000, 0), verdict(3.0, 60, 0), verdict(3.0, 60, 1)], [WishVerdict::NotShown; 3]);
        assert_eq!(verdict(3.0, 60, 2), WishVerdict::NotMet);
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
        assert_eq!((figures.against_wish(Wish::Detection), figures.detection_without_outliers()), (200e3, 2e3));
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
