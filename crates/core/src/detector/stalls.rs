//! The stall figure of a member says how long it stands still at times. Each member measures and publishes its own, and
//! the others wait that long before they suspect it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::STALL_MIN;
use crate::membership::NodeId;
use crate::time::Time;

/// The largest stall figure. A longer stall does not count: callers are better off if that member is reported.
pub const STALL_FIGURE_MAX: Duration = Duration::from_secs(1);

/// A figure is a multiple of this, so that it changes seldom.
const FIGURE_STEP: Duration = Duration::from_millis(100);

/// A stall counts fully until the end of the next such period, and half as much in each further one. A member is new
/// until it has run for one period.
const STALL_PERIOD: Duration = Duration::from_secs(30 * 60);

/// A figure is usual if one member in this many reaches it, and at least [`USUAL_MEMBERS_MIN`] do.
const USUAL_ONE_IN: usize = 10;
const USUAL_MEMBERS_MIN: usize = 3;

/// A report about this member that arrives this soon after a stall is taken to be about that stall.
const REPORTED_WITHIN: Duration = Duration::from_secs(1);

/// A member knows when a stall ended, but not when it began, because it may have been waiting for input then.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MeasuredStall {
    pub(crate) ended: Time,
    /// How late a timer was. No observer can have missed this member for longer.
    pub(crate) at_least: Duration,
    /// The time since the last input.
    pub(crate) at_most: Duration,
}

/// The longest stalls of this member.
#[derive(Debug)]
pub(crate) struct OwnStalls {
    current: Duration,
    earlier: Duration,
    period_ends: Time,
    latest: Option<MeasuredStall>,
}

impl OwnStalls {
    pub(crate) fn new(now: Time) -> Self {
        Self { current: Duration::ZERO, earlier: Duration::ZERO, period_ends: now + STALL_PERIOD, latest: None }
    }

    /// Counts a stall with its least length, because a larger figure delays the detection of a crash.
    pub(crate) fn note(&mut self, stall: MeasuredStall) {
        if (STALL_MIN..=STALL_FIGURE_MAX).contains(&stall.at_least) {
            self.current = self.current.max(stall.at_least);
            self.latest = Some(stall);
        }
    }

    /// Counts a stall that got this member reported with its greatest length. The next one may be no longer, but begin
    /// just before a heartbeat, and would be reported too.
    pub(crate) fn note_report(&mut self, now: Time) {
        if let Some(stall) = self.latest.filter(|stall| now.since(stall.ended) <= REPORTED_WITHIN) {
            self.current = self.current.max(stall.at_most.min(STALL_FIGURE_MAX));
        }
    }

    pub(crate) fn decay(&mut self, now: Time) {
        if now >= self.period_ends {
            *self = Self { earlier: self.current.max(self.earlier / 2), ..Self::new(now) };
        }
    }

    pub(crate) fn figure(&self) -> Duration {
        let longest = self.current.max(self.earlier);
        if longest < STALL_MIN { Duration::ZERO } else { whole_steps(longest) }
    }
}

/// The figures that members have published, this one included. None of them is zero.
#[derive(Default, Debug)]
pub(crate) struct PublishedStalls {
    by_member: BTreeMap<NodeId, Duration>,
    /// How many members have each figure.
    counts: BTreeMap<Duration, usize>,
}

impl PublishedStalls {
    pub(crate) fn set(&mut self, id: NodeId, figure: Duration) {
        if let Some(before) = self.by_member.remove(&id) {
            self.counts.entry(before).and_modify(|count| *count -= 1);
        }
        if !figure.is_zero() {
            let figure = whole_steps(figure);
            self.by_member.insert(id, figure);
            *self.counts.entry(figure).or_default() += 1;
        }
    }

    pub(crate) fn of(&self, id: NodeId) -> Duration {
        self.by_member.get(&id).copied().unwrap_or_default()
    }

    /// The figure to expect of a member that is known for this long, in a cluster of this size. A new member has not
    /// met its stalls yet, so it begins with the usual figure.
    pub(crate) fn expected_of(&self, id: NodeId, known_for: Duration, members: usize) -> Duration {
        if known_for < STALL_PERIOD { self.of(id).max(self.usual(members)) } else { self.of(id) }
    }

    /// The largest figure that is usual in a cluster of this size.
    pub(crate) fn usual(&self, members: usize) -> Duration {
        let needed = (members / USUAL_ONE_IN).max(USUAL_MEMBERS_MIN);
        let mut reaching = 0;
        for (figure, count) in self.counts.iter().rev() {
            reaching += count;
            if reaching >= needed {
                return *figure;
            }
        }
        Duration::ZERO
    }
}

fn whole_steps(span: Duration) -> Duration {
    FIGURE_STEP * span.min(STALL_FIGURE_MAX).as_nanos().div_ceil(FIGURE_STEP.as_nanos()) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn stall(at_least: u64, at_most: u64) -> MeasuredStall {
        MeasuredStall { ended: Time::ZERO, at_least: ms(at_least), at_most: ms(at_most) }
    }

    #[test]
    fn only_a_reported_stall_counts_with_its_greatest_length() {
        for (at_least, reported_after, figure) in [(150, 10, 400), (150, 2_000, 200), (20, 10, 0)] {
            let mut stalls = OwnStalls::new(Time::ZERO);
            stalls.note(stall(at_least, 310));
            stalls.note_report(Time::from(ms(reported_after)));
            assert_eq!(stalls.figure(), ms(figure));
        }
    }

    #[test]
    fn a_figure_leaves_out_long_stalls_and_decays_to_zero() {
        let mut stalls = OwnStalls::new(Time::ZERO);
        [20, 370, 5_000].into_iter().for_each(|late| stalls.note(stall(late, late + 200)));
        let figures = [0, 1, 2, 3, 4].map(|periods| {
            stalls.decay(Time::from(STALL_PERIOD * periods));
            stalls.figure()
        });
        assert_eq!(figures, [400, 400, 200, 100, 0].map(ms));
    }

    #[test]
    fn only_a_new_member_gets_the_figure_that_several_others_reach() {
        let (mut stalls, new) = (PublishedStalls::default(), NodeId(9));
        for (id, figure) in [(1, 60_000), (2, 400), (3, 300)] {
            assert_eq!(stalls.expected_of(new, ms(0), 20), ms(0));
            stalls.set(NodeId(id), ms(figure));
        }
        assert_eq!(stalls.of(NodeId(1)), STALL_FIGURE_MAX);
        assert_eq!(stalls.expected_of(new, ms(0), 20), ms(300));
        assert_eq!(stalls.expected_of(new, ms(0), 200), ms(0));
        assert_eq!(stalls.expected_of(new, STALL_PERIOD, 20), ms(0));
        stalls.set(NodeId(2), ms(0));
        assert_eq!(stalls.usual(20), ms(0));
    }
}
