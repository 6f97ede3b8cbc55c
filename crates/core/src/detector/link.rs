//! What a member knows of its links: their round-trip times, and the share of probes that is answered.

use std::time::Duration;

use super::late_answers::LateAnswers;
use crate::membership::NodeId;
use crate::membership::roster::Roster;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// The longest that a probe waits for its answer.
pub(super) const TIMEOUT_MAX: Duration = Duration::from_secs(1);

/// Probe timeout while no round-trip time is known for any link.
pub(super) const FIRST_TIMEOUT: Duration = Duration::from_millis(500);

/// The round-trip time of a link as TCP estimates it (RFC 6298, section 2).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rtt {
    /// The smoothed round-trip time.
    pub smoothed: Duration,
    /// The smoothed mean deviation of the round-trip time.
    pub deviation: Duration,
}

impl Rtt {
    /// The estimate after the first sample.
    pub const fn from_sample(sample: Duration) -> Self {
        Self { smoothed: sample, deviation: Duration::from_nanos(sample.as_nanos() as u64 / 2) }
    }

    /// Adds a further sample, with a gain of an eighth for the time and a quarter for its deviation.
    pub fn note(&mut self, sample: Duration) {
        let error = self.smoothed.abs_diff(sample);
        self.deviation = (self.deviation * 3 + error) / 4;
        self.smoothed = (self.smoothed * 7 + sample) / 8;
    }

    /// How long an answer may take: the smoothed time and four deviations, and no less than `least`.
    pub fn timeout(&self, least: Duration) -> Duration {
        (self.smoothed + self.deviation * 4).clamp(least, TIMEOUT_MAX.max(least))
    }
}

/// The timeout for a link without measurements: 1.5 times the usual one.
pub(super) fn unknown_link_timeout(usual: Option<Rtt>, least: Duration) -> Duration {
    usual.map_or(FIRST_TIMEOUT.max(least), |rtt| rtt.timeout(least) * 3 / 2)
}

/// The links of this member to others, with their round-trip times.
#[derive(Debug)]
pub(crate) struct Links {
    /// Minimum time that a probe waits for its answer.
    timeout_min: Duration,
    rtts: SortedMap<NodeId, Rtt>,
    /// The round-trip time over all links; `None` before the first answer.
    pub(crate) overall: Option<Rtt>,
    pub(super) late_answers: LateAnswers,
    /// The member whose answer was last late.
    last_late: Option<NodeId>,
    /// When this process last stalled. Answers to earlier probes say nothing about their links.
    last_stall: Time,
    /// The value of [`Roster::revision`] when `rtts` was last reduced to present members; `None` if a link was added
    /// since then.
    cleaned_at: Option<u64>,
}

impl Links {
    pub(super) fn new(timeout_min: Duration, now: Time) -> Self {
        Self {
            timeout_min,
            rtts: SortedMap::new(),
            overall: None,
            late_answers: LateAnswers::default(),
            last_late: None,
            last_stall: now,
            cleaned_at: None,
        }
    }

    /// The round-trip time to a member, if it was probed.
    pub(crate) fn rtt(&self, id: NodeId) -> Option<Rtt> {
        self.rtts.get(&id).copied()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, Rtt)> {
        self.rtts.iter().map(|(id, rtt)| (*id, *rtt))
    }

    /// How long an answer of a member may take.
    pub(super) fn timeout(&self, id: NodeId) -> Duration {
        let unknown = || unknown_link_timeout(self.overall, self.timeout_min);
        self.rtts.get(&id).map_or_else(unknown, |rtt| rtt.timeout(self.timeout_min))
    }

    /// Whether a few slow answers have made the timeout of this link, or that of unknown links, longer than needed.
    /// Only further probes correct that.
    pub(super) fn is_unsettled(&self, id: NodeId) -> bool {
        let is_unsettled =
            |rtt: Rtt| rtt.deviation * 2 > rtt.smoothed && rtt.timeout(self.timeout_min) > self.timeout_min;
        self.rtt(id).into_iter().chain(self.overall).any(is_unsettled)
    }

    /// Takes the time of an answered Hello as the first round-trip time of a link. Otherwise a member that has just
    /// joined would wait for each first answer as long as on an unknown link.
    pub(super) fn note_hello_rtt(&mut self, now: Time, id: NodeId, rtt: Duration) {
        // A member that is still starting answers late, which says nothing about its link. Nor does an answer that was
        // under way during a stall of this process.
        if rtt > FIRST_TIMEOUT || now.since(self.last_stall) < rtt {
            return;
        }
        self.rtts.entry(id).or_insert_with(|| {
            self.cleaned_at = None;
            Rtt::from_sample(rtt)
        });
        self.overall.get_or_insert(Rtt::from_sample(rtt));
    }

    /// Notes that an answer of a member was late. Returns whether the last late answer came from the same member.
    pub(super) fn note_late(&mut self, from: NodeId) -> bool {
        self.last_late.replace(from) == Some(from)
    }

    /// Notes the round-trip time of a probe.
    pub(super) fn note_rtt(&mut self, from: NodeId, sample: Duration) {
        if sample > TIMEOUT_MAX {
            return;
        }
        match self.rtts.get_mut(&from) {
            Some(rtt) => rtt.note(sample),
            None => {
                self.rtts.insert(from, Rtt::from_sample(sample));
                self.cleaned_at = None;
            }
        }
    }

    /// Adds a sample to the round-trip time over all links. One slow answer says little about the other links, many
    /// slow ones say much. So each sample counts, but as the usual timeout at most.
    pub(super) fn note_overall_rtt(&mut self, sample: Duration) {
        match &mut self.overall {
            Some(usual) => usual.note(sample.min(usual.timeout(self.timeout_min))),
            None => self.overall = Some(Rtt::from_sample(sample.min(TIMEOUT_MAX))),
        }
    }

    pub(super) const fn note_stall(&mut self, now: Time) {
        self.last_stall = now;
    }

    /// When this process last stalled, or else when it started.
    pub(crate) const fn last_stall(&self) -> Time {
        self.last_stall
    }

    /// Whether this process has not stalled since this time.
    pub(super) fn has_run_since(&self, time: Time) -> bool {
        time >= self.last_stall
    }

    /// Drops the links to members that are no longer present.
    pub(super) fn remove_outdated(&mut self, now: Time, roster: &Roster, is_present: impl Fn(&NodeId) -> bool) {
        if self.cleaned_at.replace(roster.revision()) != Some(roster.revision()) {
            self.rtts.retain(|id, _| is_present(id));
        }
        self.late_answers.remove_outdated(now, is_present);
    }
}

#[cfg(feature = "hostile")]
impl Links {
    pub(super) fn assume_rtt(&mut self, id: NodeId, rtt: Duration) {
        self.rtts.insert(id, Rtt::from_sample(rtt));
    }
}

/// The weight of the latest probe in the average [`AnswerRatio`].
const ANSWER_GAIN: f64 = 1.0 / 16.0;

/// The share of this member's recent probes that was answered, as a moving average.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct AnswerRatio(f64);

impl AnswerRatio {
    pub(super) const fn new() -> Self {
        Self(1.0)
    }

    /// An average that has settled at this share, from 0 to 1.
    pub(super) const fn with_ratio(ratio: f64) -> Self {
        Self(ratio.clamp(0.0, 1.0))
    }

    pub(super) fn note(&mut self, was_answered: bool) {
        self.0 += ANSWER_GAIN * (f64::from(u8::from(was_answered)) - self.0);
    }

    pub(super) const fn ratio(self) -> f64 {
        self.0
    }

    /// How many probes must stay unanswered before other members are asked to probe the silent one. On links as lossy
    /// as the recent average, a living member misses that many in a row once in a hundred times.
    pub(super) fn probes_needed(self, least: u8, most: u8) -> u8 {
        self.lost_in_a_row(0.01, least, most)
    }

    /// How many probes in a row a living member misses with no more than this chance, within the given limits.
    pub(super) fn lost_in_a_row(self, chance: f64, least: u8, most: u8) -> u8 {
        let lost = (1.0 - self.0).max(1e-6);
        let tries = (chance.ln() / lost.ln()).ceil();
        if tries.is_finite() && tries > 0.0 { (tries.min(255.0) as u8).clamp(least, most) } else { most }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_steady_link_waits_no_longer_than_the_least_and_a_slow_one_long_enough() {
        let least = Duration::from_millis(80);
        let mut rtt = Rtt::from_sample(Duration::from_millis(1));
        (0..20).for_each(|_| rtt.note(Duration::from_millis(1)));
        assert_eq!(rtt.timeout(least), least);
        let mut rtt = Rtt::from_sample(Duration::from_millis(200));
        (0..50).for_each(|n| rtt.note(Duration::from_millis(190 + n % 3 * 10)));
        let timeout = rtt.timeout(least);
        assert!(timeout > Duration::from_millis(210) && timeout < Duration::from_millis(300), "{timeout:?}");
    }

    #[test]
    fn lossier_links_need_more_probes() {
        let mut answers = AnswerRatio::new();
        assert_eq!(answers.probes_needed(3, 8), 3);
        (0..200).for_each(|n| answers.note(n % 2 == 0));
        assert!((6..=8).contains(&answers.probes_needed(3, 8)), "{}", answers.probes_needed(3, 8));
        (0..200).for_each(|_| answers.note(false));
        assert_eq!(answers.probes_needed(3, 8), 8);
    }
}
