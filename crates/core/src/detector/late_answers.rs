//! The history of each link's late answers. It tells a pause of the member from a slow link, and remembers latency
//! spikes.
//!
//! On a slow link, every answer takes about as long. After a pause, the member answers all waiting probes together, so
//! later probes get faster answers. That holds even if the member resumes with hardly any CPU time.

use std::time::Duration;

use crate::membership::NodeId;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// Smaller differences between the times of answers say nothing.
const NOISE: Duration = Duration::from_millis(100);

/// A run ends after this long without an answer. A member that sends heartbeats is probed only every 5 s.
const RUN_GAP_MAX: Duration = Duration::from_secs(6);

/// How long a latency spike is remembered.
const SPIKE_KEPT: Duration = Duration::from_secs(600);

/// The late answers on the links of this member.
#[derive(Default, Debug)]
pub(super) struct LateAnswers(SortedMap<NodeId, LinkHistory>);

impl LateAnswers {
    /// Notes an answer. `is_late` if it took longer than the timeout of its link. Returns whether its time says
    /// something about the link.
    pub(super) fn note(&mut self, now: Time, from: NodeId, sent_at: Time, is_late: bool) -> bool {
        if !is_late && !self.0.contains_key(&from) {
            return true;
        }
        self.0.entry(from).or_default().note(now, sent_at, is_late)
    }

    /// The slowest answer in the remembered spikes of a link. A spike counts only once it is over: a member is often
    /// slow just before it dies, and that must not delay its detection.
    pub(super) fn spike(&self, id: NodeId) -> Option<Duration> {
        Some(self.0.get(&id)?.spike?.slowest)
    }

    /// Whether any link is slow, or has a spike that is remembered.
    pub(super) fn has_slow_links(&self) -> bool {
        self.0.values().any(|link| link.run.or(link.spike).is_some())
    }

    /// Drops old spikes, and the links to members that are no longer present.
    pub(super) fn remove_outdated(&mut self, now: Time, is_present: impl Fn(&NodeId) -> bool) {
        self.0.retain(|id, link| {
            link.expire(now);
            is_present(id) && link.run.or(link.spike).is_some()
        });
    }
}

#[derive(Default, Debug)]
struct LinkHistory {
    run: Option<LateRun>,
    /// The highest run that was a slow link.
    spike: Option<LateRun>,
}

impl LinkHistory {
    fn note(&mut self, now: Time, sent_at: Time, is_late: bool) -> bool {
        self.expire(now);
        let rtt = now.since(sent_at);
        // The timeout may still be long from the last spike.
        let is_slow = is_late || self.spike.is_some_and(|spike| rtt * 2 >= spike.slowest);
        if let Some(run) = self.run.as_mut().filter(|run| run.takes(sent_at, rtt)) {
            return run.note(now, rtt) || (!is_slow && sent_at >= run.last_at);
        }
        if is_slow {
            self.end_run();
            self.run = Some(LateRun::new(now, rtt));
        }
        !is_late
    }

    fn expire(&mut self, now: Time) {
        if self.run.is_some_and(|run| now.since(run.last_at) > RUN_GAP_MAX) {
            self.end_run();
        }
        self.spike.take_if(|spike| now.since(spike.last_at) >= SPIKE_KEPT);
    }

    /// A spike of about the remembered height renews the memory. A much lower one does not.
    fn end_run(&mut self) {
        let Some(run) = self.run.take().filter(LateRun::is_slow_link) else { return };
        let highest = self.spike.map_or(run.slowest, |spike| spike.slowest.max(run.slowest));
        if run.slowest * 2 >= highest {
            self.spike = Some(LateRun { slowest: highest, ..run });
        }
    }
}

/// Answers in a row that were about equally late: a pause, or a time in which the link was slow.
#[derive(Clone, Copy, Debug)]
struct LateRun {
    first_at: Time,
    last_at: Time,
    slowest: Duration,
    /// When the member had caught up. Later probes belong to another run, so two pauses in a row are no slow link.
    caught_up_at: Option<Time>,
}

impl LateRun {
    const fn new(now: Time, rtt: Duration) -> Self {
        Self { first_at: now, last_at: now, slowest: rtt, caught_up_at: None }
    }

    fn takes(&self, sent_at: Time, rtt: Duration) -> bool {
        rtt <= self.slowest * 2 && self.caught_up_at.is_none_or(|at| sent_at < at)
    }

    /// Returns whether the answer shows a slow link.
    fn note(&mut self, now: Time, rtt: Duration) -> bool {
        let is_as_slow = rtt * 2 >= self.slowest;
        if !is_as_slow || rtt + now.since(self.first_at) + NOISE <= self.slowest {
            self.caught_up_at.get_or_insert(now);
        }
        if is_as_slow {
            self.last_at = now;
            self.slowest = self.slowest.max(rtt);
        }
        is_as_slow && self.is_slow_link()
    }

    /// After a pause, the slow answers come in much less time than they have taken.
    fn is_slow_link(&self) -> bool {
        self.last_at.since(self.first_at) >= NOISE.max(self.slowest / 2)
    }
}

#[cfg(feature = "hostile")]
impl LateAnswers {
    pub(super) fn assume_spike(&mut self, now: Time, id: NodeId, slowest: Duration) {
        self.0.entry(id).or_default().spike = Some(LateRun::new(now, slowest));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINK: NodeId = NodeId(1);

    fn at(millis: u64) -> Time {
        Time::ZERO + Duration::from_millis(millis)
    }

    /// Notes answers, each with the time of its arrival and its round-trip time. Returns which describe the link.
    fn note<const N: usize>(history: &mut LateAnswers, answers: [(u64, u64); N]) -> [bool; N] {
        answers.map(|(arrived, rtt)| history.note(at(arrived), LINK, at(arrived - rtt), rtt > 80))
    }

    fn add_spike(history: &mut LateAnswers, begin: u64, rtt: u64) {
        note(history, [(begin, rtt), (begin + 1_000, rtt), (begin + 2_000, 1)]);
    }

    fn spike_ms(history: &mut LateAnswers, now: u64) -> Option<u128> {
        history.remove_outdated(at(now), |_| true);
        history.spike(LINK).map(|slowest| slowest.as_millis())
    }

    #[test]
    fn only_answers_that_stay_late_show_that_a_link_is_slow() {
        let mut history = LateAnswers::default();
        let stall = [(1_000, 1), (5_000, 150), (5_001, 70), (5_200, 1)];
        assert_eq!(note(&mut history, stall), [true, false, false, true]);
        let slow = [(9_000, 600), (9_080, 600), (9_600, 600), (69_600, 600)];
        assert_eq!(note(&mut history, slow), [false, false, true, false]);
    }

    #[test]
    fn a_spike_counts_from_its_end_for_ten_minutes_and_only_for_its_link() {
        let mut history = LateAnswers::default();
        note(&mut history, [(10_000, 1_000), (11_000, 1_000)]);
        let remembered = [12_000, 18_000, 610_000, 611_000].map(|now| spike_ms(&mut history, now));
        assert_eq!(remembered, [None, Some(1_000), Some(1_000), None]);
        assert!(history.0.is_empty());
        add_spike(&mut history, 700_000, 1_000);
        assert_eq!(history.spike(NodeId(2)), None);
    }

    #[test]
    fn a_similar_spike_renews_the_memory_and_a_low_one_does_not() {
        let mut history = LateAnswers::default();
        add_spike(&mut history, 10_000, 1_000);
        add_spike(&mut history, 500_000, 800);
        add_spike(&mut history, 1_000_000, 200);
        assert_eq!([1_050_000, 1_150_000].map(|now| spike_ms(&mut history, now)), [Some(1_000), None]);
    }

    #[test]
    fn a_pause_is_no_spike_even_if_the_member_resumes_slowly() {
        for (pause, answer_every) in [(1_500, 0), (1_500, 50), (3_000, 50), (3_000, 150), (4_900, 150)] {
            let mut history = LateAnswers::default();
            let sent = [0, 80, 160, 240].into_iter().chain((900..pause).step_by(900));
            for (number, sent) in (0..).zip(sent) {
                let arrived = pause + number * answer_every;
                assert_eq!(note(&mut history, [(arrived, arrived - sent)]), [false]);
            }
            assert_eq!(spike_ms(&mut history, 60_000), None, "a pause of {pause} ms");
        }
    }

    #[test]
    fn pauses_in_a_row_are_no_slow_link_but_one_that_follows_them_is() {
        let mut history = LateAnswers::default();
        let pauses = [(10_000, 750), (10_000, 590), (12_000, 600), (12_000, 440)];
        assert_eq!(note(&mut history, pauses), [false; 4]);
        assert_eq!(note(&mut history, [(13_000, 600), (13_400, 600)]), [false, true]);
        assert_eq!(spike_ms(&mut history, 20_000), Some(600));
    }
}
