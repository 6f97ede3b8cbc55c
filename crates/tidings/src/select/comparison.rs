//! Compares the last calls of one picker to the instances of a service. Only the caller can do that: latency depends on
//! its place, and on the kind of its calls.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use super::call_end::{CallEnd, FailureKind};
use super::candidate::CallStats;
use super::hang::COMPARE_EVERY;
use tidings_core::time::Time;
use tidings_core::view::{CALLS_WINDOW, CallTally, CallTrouble};

/// The cause of an instance that answers, but much later than the others.
pub const SLOW: &str = "slow";

/// The calls of this time show how an instance is now.
const PRESENT: Duration = Duration::from_secs(15);

/// A slow or failed call makes the balancer avoid the instance. So a call counts for this long if it was followed by a
/// pause of [`PRESENT`].
const LAST_WORD: Duration = Duration::from_secs(120);

/// An instance may be slow for this long after it has become healthy.
const WARM_UP: Duration = Duration::from_secs(60);

/// An instance is slow if its median is this many times the high latency of the others, and a margin more.
const SLOWER_BY: u32 = 3;
const MARGIN: Duration = Duration::from_millis(50);
/// The margin if the others are in other zones.
const FAR_MARGIN: Duration = Duration::from_millis(250);

/// The high latency of an instance is a measure for others from this many answers on.
const ANSWERS_MIN: usize = 8;

/// The instances fail alike if this share of the calls fails at most of them.
const ALIKE_SHARE: f64 = 0.1;

/// An instance fails if half of its calls do. This share is enough if it is several calls, and several times the usual.
const LOW_SHARE: f64 = 0.2;
const SEVERAL: usize = 4;

/// The calls to one instance.
pub(super) struct Link<'a> {
    stats: &'a CallStats,
    is_ejected: bool,
    /// The latencies of the kept answers, sorted.
    answers: Vec<Duration>,
    present: Vec<CallEnd>,
}

impl<'a> Link<'a> {
    pub(super) fn new(stats: &'a CallStats, is_ejected: bool, now: Time) -> Self {
        let mut ends: Vec<_> = stats.last_calls.iter().filter(|end| now.since(end.at) < CALLS_WINDOW).collect();
        ends.sort_unstable_by_key(|end| end.at);
        let mut answers: Vec<_> = ends.iter().filter(|end| end.failure.is_none()).map(|end| end.took).collect();
        answers.sort_unstable();
        let next_times = ends.iter().skip(1).map(|end| end.at).chain([now]);
        let is_present = |(end, next): &(&CallEnd, Time)| {
            now.since(end.at) < PRESENT || (next.since(end.at) >= PRESENT && now.since(end.at) < LAST_WORD)
        };
        let present = ends.iter().zip(next_times).filter(is_present).map(|(end, _)| *end).collect();
        Self { stats, is_ejected, answers, present }
    }

    fn percentile(&self, percent: usize) -> Option<Duration> {
        self.answers.get((self.answers.len() * percent).div_ceil(100).checked_sub(1)?).copied()
    }

    /// A timeout at an instance that also answers late is a long call that the caller has ended.
    fn failures(&self) -> impl Iterator<Item = FailureKind> {
        let has_long_calls =
            self.percentile(95) >= Some(COMPARE_EVERY) && self.present.iter().any(|it| it.failure.is_none());
        let kinds = self.present.iter().filter_map(|end| end.failure);
        kinds.filter(move |kind| !has_long_calls || *kind != FailureKind::TimedOut)
    }

    fn failing_share(&self) -> Option<f64> {
        let share = (!self.present.is_empty()).then(|| self.failures().count() as f64 / self.present.len() as f64);
        if self.is_ejected { Some(1.0) } else { share }
    }

    fn failing(&self, usual_share: f64, are_alike: bool) -> Option<CallTrouble> {
        let least = match self.failures().count() {
            _ if are_alike => ALIKE_SHARE,
            ..=SEVERAL => 0.5,
            _ => (usual_share * SEVERAL as f64).clamp(LOW_SHARE, 0.5),
        };
        self.failing_share().filter(|share| *share >= least)?;
        let commonest = self.failures().max_by_key(|kind| self.failures().filter(|other| other == kind).count());
        let cause = commonest.unwrap_or_else(|| self.stats.window.last_failure()).label().into();
        Some(CallTrouble { cause, calls: self.failures().count() as u32, are_alike, ..CallTrouble::default() })
    }

    fn slow(&self, usual: Duration, margin: Duration) -> Option<CallTrouble> {
        let healthy_since = self.stats.healthy_since.load(Relaxed);
        let is_warm = |end: &&CallEnd| healthy_since == 0 || end.at >= Time::from_nanos(healthy_since) + WARM_UP;
        let is_late = |end: &&CallEnd| end.failure.is_none_or(|kind| kind == FailureKind::TimedOut);
        let slow = self.present.iter().filter(is_warm).filter(|end| end.took > usual * SLOWER_BY + margin);
        let mut slow: Vec<_> = slow.filter(is_late).map(|end| end.took).collect();
        slow.sort_unstable();
        // The first call includes the connection.
        (slow.len() * 2 > self.present.len() && self.stats.picked() > 1).then(|| CallTrouble {
            cause: SLOW.into(),
            calls: slow.len() as u32,
            micros: [slow[slow.len() / 2], usual].map(micros),
            ..CallTrouble::default()
        })
    }
}

fn micros(latency: Duration) -> u32 {
    latency.as_micros().try_into().unwrap_or(u32::MAX)
}

/// The high latency of a typical instance among some.
#[derive(Default)]
struct UsualLatency {
    sorted_highs: Vec<Duration>,
    called: usize,
}

impl UsualLatency {
    fn add(&mut self, link: &Link<'_>) {
        self.sorted_highs.extend(link.percentile(95).filter(|_| link.answers.len() >= ANSWERS_MIN));
        self.called += usize::from(!link.answers.is_empty());
    }

    /// Of two instances, the faster one is the measure.
    fn get(&self) -> Option<Duration> {
        self.sorted_highs.get(self.sorted_highs.len().checked_sub(1)? / 2).copied().filter(|_| self.called > 1)
    }
}

/// The tally of each link, in their order.
pub(super) fn tallies(links: &[Link<'_>], now: Time) -> Vec<CallTally> {
    let mut shares: Vec<_> = links.iter().filter_map(Link::failing_share).collect();
    shares.sort_unstable_by(f64::total_cmp);
    let usual_share = shares.get(shares.len().saturating_sub(1) / 2).copied().unwrap_or_default();
    let are_alike = shares.len() > 1 && usual_share >= ALIKE_SHARE;
    let (mut anywhere, mut by_zone) = (UsualLatency::default(), BTreeMap::<_, UsualLatency>::new());
    for link in links {
        anywhere.add(link);
        by_zone.entry(link.stats.zone).or_default().add(link);
    }
    by_zone.values_mut().chain([&mut anywhere]).for_each(|usual| usual.sorted_highs.sort_unstable());
    let slow = |link: &Link<'_>| match &by_zone[&link.stats.zone] {
        zone if zone.called > 1 => link.slow(zone.get()?, MARGIN),
        _ => link.slow(anywhere.get()?, FAR_MARGIN),
    };
    let recent = |link: &Link<'_>| link.stats.window.recent(link.stats.picked(), now);
    let has_timeouts = |link: &&Link<'_>| recent(link).1.iter().any(|(kind, _)| *kind == FailureKind::TimedOut.label());
    let with_timeouts = links.iter().filter(has_timeouts).count();
    let tally = |link: &Link<'_>| {
        let (calls, failures) = recent(link);
        let trouble = link.failing(usual_share, are_alike).or_else(|| slow(link));
        let times_out_alone = with_timeouts == 1 && has_timeouts(&link);
        CallTally {
            calls,
            failures,
            is_ejected: link.is_ejected,
            is_idle: link.present.is_empty(),
            micros: link.percentile(50).zip(link.percentile(95)).map(|(median, high)| [median, high].map(micros)),
            trouble: trouble.map(|trouble| CallTrouble { times_out_alone, ..trouble }),
        }
    };
    links.iter().map(tally).collect()
}
