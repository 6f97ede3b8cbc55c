//! The one-way cuts of a run, and how members dealt with them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tidings_core::time::Time;

use super::metrics::RunMetrics;
use crate::figures::statistics::quantile;
use crate::world::{HostIndex, World};

/// A one-way cut: the directed pairs of hosts (sender, receiver) that it separates, its beginning and its end.
pub(super) struct OneWayCut {
    pub(super) pairs: BTreeSet<(HostIndex, HostIndex)>,
    pub(super) begin: Time,
    pub(super) end: Time,
}

#[derive(Default)]
pub(super) struct OneWayCuts(Vec<OneWayCut>);

impl OneWayCuts {
    pub(super) fn add(&mut self, cut: OneWayCut) {
        self.0.push(cut);
    }

    /// The hosts that a cut kept from receiving anything from more than half of the members. Their views may rightly
    /// differ from those of healthy members.
    pub(super) fn deaf(&self, world: &World) -> BTreeSet<HostIndex> {
        let most = |host| world.cluster_of(host).running().count() / 2;
        let mut deaf = BTreeSet::new();
        for cut in &self.0 {
            let mut unheard: BTreeMap<HostIndex, usize> = BTreeMap::new();
            cut.pairs.iter().for_each(|(_, to)| *unheard.entry(*to).or_default() += 1);
            deaf.extend(unheard.into_iter().filter(|(host, count)| *count > most(*host)).map(|(host, _)| host));
        }
        deaf
    }

    /// Records the longest time from the beginning of a cut until one end of a link reported the other as suspect,
    /// unreachable or down. Also records the time by which 95 % of the ends had done so, and how many such reports
    /// there were about other pairs of members during the cuts.
    pub(super) fn record(&self, world: &World, metrics: &mut RunMetrics) {
        let marks = world.report_log().reachability_log();
        let mut slowest: Option<Duration> = None;
        let mut others = 0;
        let mut each_end_ms = Vec::new();
        for OneWayCut { pairs, begin, end } in &self.0 {
            let span = (*begin, *end);
            let after = |by, whom| marks.avoided_after(by, whom, span).unwrap_or(end.since(*begin));
            slowest = slowest.max(pairs.iter().map(|&(from, to)| after(from, to).min(after(to, from))).max());
            let both_ways: BTreeSet<_> = pairs.iter().flat_map(|&(from, to)| [(from, to), (to, from)]).collect();
            each_end_ms.extend(both_ways.iter().map(|&(by, whom)| after(by, whom).as_secs_f64() * 1e3));
            others += marks.avoided_by_others(&both_ways, span);
        }
        if let Some(slowest) = slowest {
            metrics.record_time("cut_avoided_after_max_ms", slowest);
            each_end_ms.sort_by(f64::total_cmp);
            metrics.record("cut_noticed_ms", quantile(&each_end_ms, 0.95));
            metrics.record("avoided_by_others", others as f64);
        }
    }
}
