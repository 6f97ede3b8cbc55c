//! Remembers waves of latency: times in which the answers of a member came late, but came. When the link falls silent
//! again, this member first waits as long as those answers took.

use std::time::Duration;

use super::link::LATE_ANSWERS_APART;
use super::prober::AWAITED_FOR;
use crate::membership::NodeId;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// A wave is over when no slow answer has come for this long. Only then is it learned: a member is often slow just
/// before it dies, and that must not delay its detection.
const WAVE_OVER_AFTER: Duration = Duration::from_secs(3);

/// How long a wave is remembered.
const WAVE_KEPT: Duration = Duration::from_secs(600);

/// Slow answers of one member that came close together.
#[derive(Clone, Copy, Debug)]
struct Wave {
    first_at: Time,
    last_at: Time,
    fastest: Duration,
    slowest: Duration,
}

impl Wave {
    /// Whether the answers came all at once. The member had then paused, and did no work either.
    fn is_pause(&self) -> bool {
        self.last_at.since(self.first_at) < LATE_ANSWERS_APART
    }

    /// Answers that came together although their probes were far apart are a clear pause. It ends with them, or else
    /// two pauses in a row would look like one wave.
    fn is_over(&self, now: Time) -> bool {
        let is_clear_pause = self.is_pause() && self.slowest - self.fastest >= LATE_ANSWERS_APART;
        now.since(self.last_at) >= if is_clear_pause { LATE_ANSWERS_APART } else { WAVE_OVER_AFTER }
    }

    fn is_remembered(&self, now: Time) -> bool {
        self.is_over(now) && !self.is_pause() && now.since(self.last_at) < WAVE_KEPT
    }

    /// Whether an answer is slow enough to count as a return of this wave.
    fn is_repeated_by(&self, rtt: Duration) -> bool {
        rtt * 2 >= self.slowest
    }
}

/// The waves on the link to one member.
#[derive(Debug)]
struct LinkWaves {
    latest: Wave,
    earlier: Option<Wave>,
}

impl LinkWaves {
    /// The highest wave that is remembered. A wave of about the same height renews it.
    fn learned(&self, now: Time) -> Option<Wave> {
        let [earlier, latest] = [self.earlier, Some(self.latest)].map(|wave| wave.filter(|w| w.is_remembered(now)));
        match (earlier, latest) {
            (Some(earlier), Some(latest)) if earlier.is_repeated_by(latest.slowest) => {
                Some(Wave { slowest: earlier.slowest.max(latest.slowest), ..latest })
            }
            _ => earlier.or(latest),
        }
    }
}

/// The waves of latency on the links of this member.
#[derive(Default, Debug)]
pub(super) struct Waves(SortedMap<NodeId, LinkWaves>);

impl Waves {
    /// Notes an answer that took `rtt`. `is_late` if that is more than the timeout of its link.
    pub(super) fn note_answer(&mut self, now: Time, from: NodeId, rtt: Duration, is_late: bool) {
        let learned = self.learned(now, from);
        // The timeout may still be long from the last wave.
        if !is_late && !learned.is_some_and(|wave| wave.is_repeated_by(rtt)) {
            return;
        }
        match self.0.get_mut(&from).map(|link| &mut link.latest).filter(|wave| !wave.is_over(now)) {
            Some(wave) => {
                *wave = Wave { last_at: now, fastest: wave.fastest.min(rtt), slowest: wave.slowest.max(rtt), ..*wave };
            }
            None => {
                let latest = Wave { first_at: now, last_at: now, fastest: rtt, slowest: rtt };
                self.0.insert(from, LinkWaves { latest, earlier: learned });
            }
        }
    }

    /// How long a member must be silent before it is suspected: 1.5 times its slowest answer in earlier waves, and
    /// [`AWAITED_FOR`] at most. Zero for a link without waves.
    pub(super) fn patience(&self, now: Time, id: NodeId) -> Duration {
        self.learned(now, id).map_or(Duration::ZERO, |wave| (wave.slowest * 3 / 2).min(AWAITED_FOR))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Drops old waves, and those of members that are no longer present.
    pub(super) fn remove_outdated(&mut self, now: Time, is_present: impl Fn(&NodeId) -> bool) {
        self.0.retain(|id, link| is_present(id) && (!link.latest.is_over(now) || link.learned(now).is_some()));
    }

    fn learned(&self, now: Time, id: NodeId) -> Option<Wave> {
        self.0.get(&id)?.learned(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SLOW: NodeId = NodeId(1);

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    fn add_wave(waves: &mut Waves, second: u64, rtt_ms: u64, is_late: bool) {
        for second in [second, second + 1] {
            waves.note_answer(at(second), SLOW, Duration::from_millis(rtt_ms), is_late);
        }
    }

    fn patience_ms(waves: &Waves, second: u64) -> u128 {
        waves.patience(at(second), SLOW).as_millis()
    }

    #[test]
    fn a_wave_counts_from_its_end_for_ten_minutes_and_only_for_its_link() {
        let mut waves = Waves::default();
        add_wave(&mut waves, 10, 1_000, true);
        assert_eq!([12, 14, 610, 611].map(|second| patience_ms(&waves, second)), [0, 1_500, 1_500, 0]);
        assert_eq!(waves.patience(at(14), NodeId(2)), Duration::ZERO);
        waves.remove_outdated(at(611), |_| true);
        assert!(waves.0.is_empty());
    }

    #[test]
    fn a_similar_wave_renews_the_memory_and_a_low_one_does_not() {
        let mut waves = Waves::default();
        add_wave(&mut waves, 10, 1_000, true);
        add_wave(&mut waves, 500, 800, false);
        assert_eq!(patience_ms(&waves, 501), 1_500, "the earlier wave counts during the next one");
        add_wave(&mut waves, 1_000, 200, true);
        assert_eq!([1_050, 1_150].map(|second| patience_ms(&waves, second)), [1_200, 300]);
    }

    #[test]
    fn a_pause_is_no_wave_and_the_wait_is_limited() {
        let mut waves = Waves::default();
        for rtt_ms in [2_000, 1_900, 1_800] {
            waves.note_answer(at(10), SLOW, Duration::from_millis(rtt_ms), true);
        }
        assert_eq!(patience_ms(&waves, 20), 0);
        add_wave(&mut waves, 30, 4_500, true);
        assert_eq!(patience_ms(&waves, 40), 5_000);
    }

    #[test]
    fn two_pauses_in_a_row_are_no_wave() {
        let mut waves = Waves::default();
        for (second, rtt_ms) in [(10, 750), (10, 590), (12, 440), (12, 600)] {
            waves.note_answer(at(second), SLOW, Duration::from_millis(rtt_ms), true);
        }
        assert_eq!(patience_ms(&waves, 20), 0);
    }
}
