//! Records when members counted others as unreachable or down, and as reachable again. This measures how a faulty
//! member affects the views of the others. The records do not influence the simulation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tidings_core::time::Time;

use super::report_log::StartKey;
use crate::world::HostIndex;

/// Maximum number of changes and reports that the log stores. Further ones are ignored.
const MARKS_MAX: usize = 2_000_000;

/// Time window in which the changes about one member are counted together.
const MINUTE: Duration = Duration::from_secs(60);

/// Time after the beginning of a fault that `ReachabilityLog::unreachable_share` ignores: the members need this time to
/// notice the fault.
pub(crate) const DETECTION_IGNORED: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug)]
struct ReachabilityChange {
    at: Time,
    observer: HostIndex,
    is_unreachable: bool,
    /// The observer has not changed its mind: its process has ended.
    is_stop: bool,
    /// The observer has reported a member behind a cut.
    is_cut_off: bool,
}

impl ReachabilityChange {
    const fn new(at: Time, observer: HostIndex, is_unreachable: bool) -> Self {
        Self { at, observer, is_unreachable, is_stop: false, is_cut_off: false }
    }
}

/// The time for which a process ran on a host. `until` is `None` while it runs.
#[derive(Clone, Copy, Debug)]
struct ProcessLife {
    from: Time,
    until: Option<Time>,
}

/// What a host has whose starts were not logged.
const ALWAYS: [ProcessLife; 1] = [ProcessLife { from: Time::ZERO, until: None }];

/// All times at which a member counted another one as unreachable or down, or as reachable again.
#[derive(Default, Debug)]
pub struct ReachabilityLog {
    by_subject: BTreeMap<StartKey, (HostIndex, Vec<ReachabilityChange>)>,
    /// For each observer, the times at which it reported a member as unreachable or down.
    reported_at: BTreeMap<HostIndex, BTreeSet<Time>>,
    /// For each observer and subject, the times at which the observer reported the subject as suspect, unreachable or
    /// down.
    avoided: BTreeMap<(HostIndex, HostIndex), Vec<Time>>,
    kept: usize,
    lives: BTreeMap<HostIndex, Vec<ProcessLife>>,
    ended_at: BTreeMap<StartKey, Time>,
}

impl ReachabilityLog {
    pub(crate) fn log_start(&mut self, at: Time, host: HostIndex) {
        self.lives.entry(host).or_default().push(ProcessLife { from: at, until: None });
    }

    /// Logs the end of a process, and so of its opinion that the members `out` are unreachable.
    pub(crate) fn log_stop(&mut self, at: Time, (start, host): (StartKey, HostIndex), out: &[StartKey]) {
        self.ended_at.insert(start, at);
        if let Some(life) = self.lives.get_mut(&host).and_then(|lives| lives.last_mut()) {
            life.until = Some(at);
        }
        for about in out {
            if let Some((_, marks)) = self.by_subject.get_mut(about)
                && self.kept < MARKS_MAX
            {
                self.kept += 1;
                marks.push(ReachabilityChange { is_stop: true, ..ReachabilityChange::new(at, host, false) });
            }
        }
    }

    pub(crate) fn log_change(
        &mut self,
        at: Time,
        observer: HostIndex,
        (about, subject): (StartKey, HostIndex),
        is_out: bool,
    ) {
        if self.kept >= MARKS_MAX {
            return;
        }
        self.kept += 1;
        if is_out {
            self.reported_at.entry(observer).or_default().insert(at);
        }
        let (_, marks) = self.by_subject.entry(about).or_insert((subject, Vec::new()));
        marks.push(ReachabilityChange::new(at, observer, is_out));
    }

    pub(crate) fn mark_last_as_cut_off(&mut self, about: StartKey) {
        let last = self.by_subject.get_mut(&about).and_then(|(_, marks)| marks.last_mut());
        last.into_iter().for_each(|mark| mark.is_cut_off = true);
    }

    pub(crate) fn log_avoided(&mut self, at: Time, observer: HostIndex, subject: HostIndex) {
        if self.kept < MARKS_MAX {
            self.kept += 1;
            self.avoided.entry((observer, subject)).or_default().push(at);
        }
    }

    /// How long after `begin` the observer first reported the subject as suspect, unreachable or down, so that its
    /// program stopped calling it. `None` if it did not do so by `end`.
    pub fn avoided_after(
        &self,
        observer: HostIndex,
        subject: HostIndex,
        (begin, end): (Time, Time),
    ) -> Option<Duration> {
        let times = self.avoided.get(&(observer, subject))?;
        times.iter().find(|at| (begin..=end).contains(*at)).map(|at| at.since(begin))
    }

    /// How often any host reported another one as suspect, unreachable or down, from `begin` to `end`. Reports of these
    /// pairs (observer, subject) do not count.
    pub fn avoided_by_others(&self, pairs: &BTreeSet<(HostIndex, HostIndex)>, (begin, end): (Time, Time)) -> usize {
        let others = self.avoided.iter().filter(|(pair, _)| !pairs.contains(pair));
        others.flat_map(|(_, times)| times).filter(|at| (begin..=end).contains(*at)).count()
    }

    /// The time by which each pair (observer, subject) with such a report since `begin` has had its first one.
    pub(crate) fn all_avoided_at(&self, begin: Time) -> Option<Time> {
        self.avoided.values().filter_map(|times| times.iter().find(|at| **at >= begin)).max().copied()
    }

    /// For each pair (observer, subject), the last time at which the observer reported the subject as suspect,
    /// unreachable or down.
    pub(crate) fn last_avoided(&self) -> impl Iterator<Item = Time> {
        self.avoided.values().filter_map(|times| times.last().copied())
    }

    /// The largest number of times within a minute that one of `observers` changed whether it counts the same member as
    /// reachable.
    pub fn changes_per_minute_max(&self, observers: &BTreeSet<HostIndex>) -> usize {
        let mut most = 0;
        for (_, marks) in self.by_subject.values() {
            let mut by_observer: BTreeMap<HostIndex, Vec<Time>> = BTreeMap::new();
            for mark in marks.iter().filter(|mark| observers.contains(&mark.observer) && !mark.is_stop) {
                let times = by_observer.entry(mark.observer).or_default();
                times.retain(|at| mark.at.since(*at) < MINUTE);
                times.push(mark.at);
                most = most.max(times.len());
            }
        }
        most
    }

    /// The longest time for which one of `observers` counted a member as reachable while another did not. Only running
    /// processes have an opinion.
    pub fn disagreement_max(&self, observers: &BTreeSet<HostIndex>, end: Time) -> Duration {
        let longest = self.by_subject.iter().map(|(about, (subject, marks))| {
            let mut by_observer = BTreeMap::<_, Vec<_>>::new();
            marks.iter().for_each(|mark| by_observer.entry(mark.observer).or_default().push(*mark));
            let opinions = observers.iter().filter(|observer| *observer != subject).flat_map(|observer| {
                let marks = by_observer.get(observer).map_or(&[][..], Vec::as_slice);
                let lives = self.lives.get(observer).map_or(&ALWAYS[..], Vec::as_slice);
                lives.iter().flat_map(move |life| life.opinions(marks, self.ended_at.get(about).copied(), end))
            });
            longest_overlap(opinions)
        });
        longest.max().unwrap_or_default()
    }

    /// The share of the time for which an observer counted the member as unreachable or down, as the mean over
    /// `observers`. The time runs from five seconds after `begin` until `end`.
    pub fn unreachable_share(&self, about: StartKey, observers: &BTreeSet<HostIndex>, begin: Time, end: Time) -> f64 {
        let begin = begin + DETECTION_IGNORED;
        let mut out_for = Duration::ZERO;
        let mut since: BTreeMap<HostIndex, Time> = BTreeMap::new();
        let marks = self.by_subject.get(&about).into_iter().flat_map(|(_, marks)| marks);
        for mark in marks.filter(|mark| observers.contains(&mark.observer) && mark.at <= end) {
            if mark.is_unreachable {
                since.entry(mark.observer).or_insert(mark.at);
            } else if let Some(from) = since.remove(&mark.observer) {
                out_for += mark.at.since(from.max(begin));
            }
        }
        out_for += since.values().map(|from| end.since((*from).max(begin))).sum::<Duration>();
        let all = end.since(begin).as_secs_f64() * observers.len() as f64;
        if all > 0.0 { out_for.as_secs_f64() / all } else { 0.0 }
    }

    /// How long `observers` took to notice a fault that lasted from `begin` to `end`, and how long they took to notice
    /// its end.
    ///
    /// The first time runs from `begin` until the last of them counted the member as unreachable or down, at most until
    /// `end`. The second runs from `end` until the last of them counted it as reachable again, at most until `now`.
    /// Observers behind a cut do not count.
    pub fn detection_and_recovery(
        &self,
        about: StartKey,
        observers: &BTreeSet<HostIndex>,
        (begin, end): (Time, Time),
        now: Time,
    ) -> (Duration, Duration) {
        let marks = || self.by_subject.get(&about).into_iter().flat_map(|(_, marks)| marks);
        let (mut slowest, mut last_back) = (Duration::ZERO, Duration::ZERO);
        for observer in observers {
            let mine = || marks().filter(|mark| mark.observer == *observer);
            let last = mine().take_while(|mark| mark.at <= end).last();
            if last.is_some_and(|mark| mark.is_cut_off) {
                continue;
            }
            let out = mine().find(|mark| mark.is_unreachable && begin <= mark.at && mark.at <= end);
            slowest = slowest.max(out.map_or(end, |mark| mark.at).since(begin));
            if last.is_some_and(|mark| mark.is_unreachable) {
                let back = mine().find(|mark| !mark.is_unreachable && mark.at > end);
                last_back = last_back.max(back.map_or(now, |mark| mark.at).since(end));
            }
        }
        (slowest, last_back)
    }

    /// For each observer, the number of different moments at which it reported members as unreachable or down. Sorted,
    /// smallest first.
    pub fn report_moments(&self) -> Vec<usize> {
        let mut counts: Vec<usize> = self.reported_at.values().map(BTreeSet::len).collect();
        counts.sort_unstable();
        counts
    }
}

/// For how long a process counted a member as unreachable, or as reachable.
struct HeldOpinion {
    from: Time,
    until: Time,
    is_unreachable: bool,
}

impl ProcessLife {
    /// What this process thought of a member, by the `marks` of its host. The member's own process `ended` then.
    fn opinions(self, marks: &[ReachabilityChange], ended: Option<Time>, end: Time) -> Vec<HeldOpinion> {
        let until = self.until.unwrap_or(end);
        let mut opinions = Vec::new();
        let mut from = self.from;
        let mut is_unreachable = false;
        for mark in marks.iter().filter(|mark| !mark.is_stop && (self.from..=until).contains(&mark.at)) {
            // A process that started after the member's end has never counted it as reachable.
            if is_unreachable || ended.is_none_or(|ended| from <= ended) {
                opinions.push(HeldOpinion { from, until: mark.at, is_unreachable });
            }
            (from, is_unreachable) = (mark.at, mark.is_unreachable);
        }
        // A process that never reports an ended member has not known it, or has seen it leave or restart.
        let until = if is_unreachable { until } else { until.min(ended.unwrap_or(until)) };
        opinions.push(HeldOpinion { from, until, is_unreachable });
        opinions
    }
}

/// The longest time without a break in which both opinions were held.
fn longest_overlap(opinions: impl Iterator<Item = HeldOpinion>) -> Duration {
    let mut steps = BTreeMap::<Time, [i64; 2]>::new();
    for HeldOpinion { from, until, is_unreachable } in opinions.filter(|opinion| opinion.from < opinion.until) {
        steps.entry(from).or_default()[usize::from(is_unreachable)] += 1;
        steps.entry(until).or_default()[usize::from(is_unreachable)] -= 1;
    }
    let mut holders = [0; 2];
    let mut since = None;
    let mut longest = Duration::ZERO;
    for (at, step) in steps {
        holders = [holders[0] + step[0], holders[1] + step[1]];
        longest = longest.max(at.since(since.unwrap_or(at)));
        since = holders.iter().all(|count| *count > 0).then(|| since.unwrap_or(at));
    }
    longest
}

#[cfg(test)]
mod tests {
    use tidings_core::membership::NodeId;

    use super::*;

    #[test]
    fn reports_by_the_given_pairs_and_by_others_are_counted_separately() {
        let mut marks = ReachabilityLog::default();
        let pairs = BTreeSet::from([(0, 9)]);
        marks.log_avoided(at(3), 0, 9);
        marks.log_avoided(at(11), 0, 9);
        marks.log_avoided(at(12), 1, 9);
        assert_eq!(marks.avoided_after(0, 9, (at(10), at(20))), Some(Duration::from_secs(1)));
        assert_eq!(marks.avoided_after(2, 9, (at(10), at(20))), None);
        assert_eq!(marks.avoided_by_others(&pairs, (at(10), at(20))), 1);
        assert_eq!(marks.avoided_by_others(&pairs, (at(13), at(20))), 0);
    }

    const ABOUT: StartKey = (NodeId(9), 1);

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    #[test]
    fn an_opinion_ends_with_its_process_and_a_later_process_has_none_on_a_dead_member() {
        let (mut marks, observers) = (ReachabilityLog::default(), BTreeSet::from([0, 1, 2]));
        [0, 1, 9].into_iter().for_each(|host| marks.log_start(at(0), host));
        marks.log_change(at(10), 0, (ABOUT, 9), true);
        marks.log_stop(at(13), ((NodeId(0), 1), 0), &[ABOUT]);
        marks.log_start(at(15), 0);
        marks.log_stop(at(50), (ABOUT, 9), &[]);
        marks.log_change(at(51), 0, (ABOUT, 9), true);
        marks.log_change(at(53), 1, (ABOUT, 9), true);
        marks.log_start(at(60), 2);
        assert_eq!(marks.disagreement_max(&observers, at(600)), Duration::from_secs(3));
        assert_eq!(marks.changes_per_minute_max(&observers), 2);
    }

    #[test]
    fn the_log_gives_duration_frequency_and_disagreement() {
        let mut marks = ReachabilityLog::default();
        let observers: BTreeSet<HostIndex> = [0, 1].into();
        marks.log_change(at(10), 0, (ABOUT, 9), true);
        marks.log_change(at(12), 1, (ABOUT, 9), true);
        marks.log_change(at(30), 0, (ABOUT, 9), false);
        marks.log_change(at(31), 1, (ABOUT, 9), false);
        marks.log_change(at(95), 0, (ABOUT, 9), true);
        assert_eq!(marks.changes_per_minute_max(&observers), 2);
        assert_eq!(marks.disagreement_max(&observers, at(96)), Duration::from_secs(2));
        assert_eq!(marks.disagreement_max(&observers, at(99)), Duration::from_secs(4), "still of two minds at the end");
        // In the 25 s from 10 s to 35 s, the observers counted the member as unreachable for 20 s and for 19 s.
        let share = marks.unreachable_share(ABOUT, &observers, at(5), at(35));
        assert!((share - 39.0 / 50.0).abs() < 1e-9, "{share}");
        assert_eq!(marks.report_moments(), [1, 2]);
        let (out, back) = marks.detection_and_recovery(ABOUT, &observers, (at(9), at(29)), at(99));
        assert_eq!((out, back), (Duration::from_secs(3), Duration::from_secs(2)));
        let (out, back) = marks.detection_and_recovery(ABOUT, &observers, (at(94), at(97)), at(99));
        assert_eq!(
            (out, back),
            (Duration::from_secs(3), Duration::from_secs(2)),
            "the one not at all, the other for good"
        );
    }
}
