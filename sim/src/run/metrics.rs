//! The metrics of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tidings_core::counters::Counters;
use tidings_core::time::Time;

use crate::figures::glossary::{self, Statistic};
use crate::figures::pooled::FigureBasis;
use crate::figures::statistics::{quantile, sorted, suffice_for};
use crate::world::check;
use crate::world::reachability_log::DETECTION_IGNORED;
use crate::world::report_log::{ProcessCrash, ReportAccuracy, ReportLog};
use crate::world::{HostIndex, ShownImports, World};

/// The metrics of mechanisms that plain foca lacks.
const ONLY_OF_TIDINGS: [&str; 6] =
    ["members_unlisted", "partition_node_s", "refused_versions", "renewals", "streams_per_min_mean", "well_out_max_s"];

const QUANTILES: [(&str, f64); 4] = [("p50", 0.5), ("p99", 0.99), ("p99.9", 0.999), ("max", 1.0)];

/// The metrics of a run by name. A name ends in its unit, if there is one. A metric that does not apply is absent.
#[derive(Default)]
pub(super) struct RunMetrics {
    figures: BTreeMap<String, f64>,
    /// The absent metrics that the run has watched, and that had nothing to count. An upper limit holds for these only.
    empty: BTreeSet<String>,
    basis: FigureBasis,
}

impl RunMetrics {
    pub(super) fn record(&mut self, name: impl Into<String>, value: f64) {
        let name = name.into();
        debug_assert!(glossary::is_metric(&name), "the glossary lacks the metric {name}");
        self.figures.insert(name, value);
    }

    pub(super) fn record_some(&mut self, name: &str, value: Option<f64>) {
        if let Some(value) = value {
            self.record(name, value);
        }
    }

    /// Records how many of `all` events had some outcome, or nothing if there were no events.
    fn record_part(&mut self, name: &str, part: usize, all: usize) {
        self.record_watched(name, (all > 0).then_some(part as f64));
    }

    /// Records a metric that the run has watched. `None` means that there was nothing to count.
    pub(super) fn record_watched(&mut self, name: &str, value: Option<f64>) {
        match value {
            Some(value) => self.record(name, value),
            None => drop(self.empty.insert(name.to_owned())),
        }
    }

    pub(super) fn had_nothing_to_count(&self, name: &str) -> bool {
        self.empty.contains(name)
    }

    pub(super) fn remove_those_of_tidings(&mut self) {
        let removed = ONLY_OF_TIDINGS.iter().filter_map(|name| self.figures.remove_entry(*name));
        self.empty.extend(removed.map(|(name, _)| name));
    }

    /// Records a time in milliseconds. `name` must end in `_ms`.
    pub(super) fn record_time(&mut self, name: &str, time: Duration) {
        self.record(name, ms(time));
    }

    /// Records a rate, if there was any time for it.
    pub(super) fn record_rate(&mut self, name: &'static str, count: u64, hours: f64) {
        self.record_watched(name, (hours > 0.0).then(|| count as f64 / hours));
        self.basis.rates.extend((hours > 0.0).then_some((name, (count, hours))));
    }

    /// Keeps the values from which the percentiles of a measurement are computed.
    pub(super) fn keep_events(&mut self, measurement: &'static str, events: Vec<f64>) {
        self.basis.events.extend((!events.is_empty()).then_some((measurement, events)));
    }

    fn record_quantiles(&mut self, name: &'static str, times: impl IntoIterator<Item = Duration>) -> Vec<f64> {
        self.record_noticed(name, times.into_iter().map(Some))
    }

    /// Records quantiles of `times`, in which `None` was never noticed. Returns the others in milliseconds, sorted.
    fn record_noticed(&mut self, name: &'static str, times: impl IntoIterator<Item = Option<Duration>>) -> Vec<f64> {
        let mut times = sorted(times.into_iter().map(|time| time.map_or(f64::INFINITY, ms)));
        self.keep_events(name, times.clone());
        times.retain(|time| time.is_finite());
        if !times.is_empty() {
            for (suffix, q) in QUANTILES {
                self.record(format!("{name}_{suffix}_ms"), quantile(&times, q));
            }
        }
        times
    }

    pub(super) fn get(&self, name: &str) -> Option<f64> {
        self.figures.get(name).copied()
    }

    /// Leaves out each percentile with too few events, unless it `has_limit`, which then holds for the maximum.
    pub(super) fn finish(mut self, has_limit: impl Fn(&str) -> bool) -> (BTreeMap<String, f64>, FigureBasis) {
        self.figures.retain(|name, _| {
            let (measurement, Some(Statistic::Quantile(q))) = glossary::split(name) else { return true };
            let events = self.basis.events.get(measurement.replace("_told_to_", "_").as_str());
            events.is_none_or(|all| suffice_for(all.iter().filter(|one| one.is_finite()).count(), q)) || has_limit(name)
        });
        (self.figures, self.basis)
    }

    /// Records what the members reported about each other, and how soon they knew of crashes and changes.
    pub(super) fn record_reports(&mut self, world: &World) {
        let log = world.report_log();
        let downs = log.downs();
        self.record_noticed("detect_first", log.losses().iter().map(ProcessCrash::first_after));
        let last = self.record_noticed("detect_last", log.losses().iter().map(ProcessCrash::last_after));
        if !last.is_empty() {
            self.record("detect_last_mean_ms", last.iter().sum::<f64>() / last.len() as f64);
        }
        let median = self.record_noticed("detect_median", log.losses().iter().map(ProcessCrash::median_after));
        if !median.is_empty() {
            self.record("detect_median_p95_ms", quantile(&median, 0.95));
        }
        let arrivals = self.record_noticed("arrival", among(log.arrivals(), log.followed()));
        for (name, count) in [
            ("downs_right", downs.right),
            ("downs_across", downs.across),
            ("downs_anomalous", downs.anomalous),
            ("ejections", log.ejections()),
            ("false_downs", downs.wrong),
            ("false_downs_at_healthy", downs.wrong_at_healthy),
            ("gone_told_up", log.stopped_reported_up()),
            ("changes", log.followed()),
        ] {
            self.record(name, count as f64);
        }
        for (name, count) in [
            ("ghosts_max", check::stopped_members_listed_max(world)),
            ("members_called_down_wrongly", wrongly_reported_members(log)),
            ("losses", log.losses().len()),
        ] {
            self.record(name, count as f64);
        }
        self.record_part("losses_noticed_by_all", last.len(), log.losses().len());
        self.record_part("changes_seen_by_all", arrivals.len(), log.followed() as usize);
        self.record_canaries(log);
    }

    pub(super) fn record_messaging(&mut self, world: &World) {
        let Some(figures) = world.messaging_figures() else { return };
        self.record_quantiles("message_arrival", figures.arrivals.iter().copied());
        self.record_quantiles("query", figures.queries.iter().copied());
        let lost = figures.messages_lost as usize;
        self.record_part("messages_lost", lost, lost + figures.arrivals.len());
        self.record_part("answers_timed_out", figures.answers_timed_out as usize, figures.queries.len());
        self.record("messaging_refused", figures.refused as f64);
    }

    /// Records how long canaries (test rumors) took to arrive: as their receivers measured it, and in truth.
    fn record_canaries(&mut self, log: &ReportLog) {
        if log.canaries().is_empty() {
            return;
        }
        let mut due = 0_usize;
        let mut heard = Vec::new();
        for canary in log.canaries() {
            due += canary.received.len() + canary.waiting.len();
            heard.extend(&canary.received);
        }
        self.record("canaries", log.canaries().len() as f64);
        self.record_watched("canaries_heard_share", (due > 0).then(|| heard.len() as f64 / due as f64));
        let took = self.record_quantiles("canary_took", heard.iter().map(|(took, _)| *took));
        let told = self.record_quantiles("canary_told", heard.iter().map(|(_, told)| *told));
        self.record_quantiles("canary_off", heard.iter().map(|(took, told)| took.abs_diff(*told)));
        for (name, q) in [("p50", 0.5), ("p99", 0.99)] {
            if !took.is_empty() && quantile(&took, q) > 0.0 {
                self.record(format!("canary_told_to_took_{name}"), quantile(&told, q) / quantile(&took, q));
            }
        }
    }

    /// Records what the members did: their drains, how often they began a new generation, and how many datagrams they
    /// refused because of the wire version.
    pub(super) fn record_members(&mut self, world: &World) {
        let drains = world.drains();
        let silent = drains.iter().flat_map(|drain| &drain.confirmations.unconfirmed);
        self.record("drains", drains.len() as f64);
        self.record_part("drains_unconfirmed", silent.count(), drains.len());
        self.record_quantiles("drain", drains.iter().map(|drain| drain.took));
        let sum = |count: fn(&Counters) -> u64| {
            let nodes = world.running().filter_map(|(_, node)| node.as_tidings());
            nodes.map(|node| count(&node.counters())).sum::<u64>() as f64
        };
        self.record("renewals", sum(|counters| counters.renewals));
        self.record("refused_versions", sum(|counters| counters.other_version));
    }

    /// Records how healthy members judged the others: changes of state, disagreement, and how soon they noticed a
    /// frozen or blocked host. Members on the hosts `deaf` do not count as healthy. `end` is the end of the timeline.
    pub(super) fn record_reachability(&mut self, world: &World, deaf: &BTreeSet<HostIndex>, end: Time) {
        let (log, truth, now) = (world.report_log(), world.ground_truth(), world.now());
        let marks = log.reachability_log();
        let is_healthy = |host: &HostIndex| !truth.is_anomalous(*host) && !deaf.contains(host);
        let healthy: BTreeSet<HostIndex> = world.running().map(|(host, _)| host).filter(is_healthy).collect();
        let told: Vec<f64> = marks.report_moments().into_iter().map(|count| count as f64).collect();
        self.record_some("told_in_moments_p95", (!told.is_empty()).then(|| quantile(&told, 0.95)));
        self.keep_events("told_in_moments", told);
        if truth.anomalous().any(|(host, _)| log.start_on(host).is_some()) {
            self.record_watched("faulty_marked_share_min", None);
        }
        if truth.holds().any(|(host, ..)| log.start_on(host).is_some()) {
            for (suffix, _) in QUANTILES {
                self.record_watched(&format!("held_marked_after_{suffix}_ms"), None);
                self.record_watched(&format!("held_cleared_after_{suffix}_ms"), None);
            }
        }
        if healthy.is_empty() {
            self.record_watched("state_changes_per_min_max", None);
            self.record_watched("two_minds_max_ms", None);
            return;
        }
        self.record("state_changes_per_min_max", marks.changes_per_minute_max(&healthy) as f64);
        let by_cluster: Vec<BTreeSet<HostIndex>> = world
            .clusters()
            .map(|cluster| cluster.running().map(|(host, _)| host).filter(is_healthy).collect())
            .collect();
        let beside = |host| Some(&by_cluster[world.layout().of(host)]).filter(|healthy| !healthy.is_empty());
        let can_disagree = by_cluster.iter().filter(|healthy| healthy.len() > 1);
        let disagreements = can_disagree.map(|healthy| marks.disagreement_max(healthy, now));
        self.record_watched("two_minds_max_ms", disagreements.max().map(ms));
        let share = |(host, since)| Some(marks.unreachable_share(log.start_on(host)?, beside(host)?, since, end));
        let faulty = truth.anomalous().filter(|(_, since)| *since + DETECTION_IGNORED < end);
        self.record_some("faulty_marked_share_min", faulty.filter_map(share).min_by(f64::total_cmp));
        let turns = truth.holds().filter_map(|(host, from, to)| {
            Some(marks.detection_and_recovery(log.start_on(host)?, beside(host)?, (from, to), now))
        });
        let (out, back): (Vec<Duration>, Vec<Duration>) = turns.unzip();
        self.record_quantiles("held_marked_after", out);
        // A member that was not reported does not have to return.
        self.record_quantiles("held_cleared_after", back.into_iter().filter(|after| !after.is_zero()));
    }

    /// Records how many members avoided another one during the timeline or later, and when one last began to do so.
    /// `begin` is the beginning of the timeline.
    pub(super) fn record_avoided(&mut self, world: &World, begin: Time) {
        let times = || world.report_log().reachability_log().last_avoided().filter(|at| *at >= begin);
        self.record("avoided_pairs", times().count() as f64);
        let all_at = world.report_log().reachability_log().all_avoided_at(begin);
        self.record_watched("avoided_all_ms", all_at.map(|at| ms(at.since(begin))));
        self.record_watched("avoided_last_ms", times().max().map(|at| ms(at.since(begin))));
    }

    /// Records when the last ejection began. `begin` is the beginning of the timeline.
    pub(super) fn record_last_ejection(&mut self, world: &World, begin: Time) {
        let last = world.report_log().last_ejection().filter(|at| *at >= begin);
        self.record_watched("ejected_last_ms", last.map(|at| ms(at.since(begin))));
    }

    /// Records how the answers in all regions have changed since the timeline began. Records nothing without regions.
    pub(super) fn record_answers(&mut self, world: &World) {
        let Some(counts) = world.answer_counts() else { return };
        for (name, count) in [
            ("answers_changed", counts.changed),
            ("local_dropped", counts.local_dropped),
            ("imports_dropped", counts.imports_dropped),
            ("imports_marked_stale", counts.imports_marked_stale),
            ("imports_reverted", counts.imports_reverted),
            ("failovers", counts.failovers),
            ("failover_gaps", counts.failover_gaps),
            ("failover_returns", counts.returns.len() as u64),
        ] {
            self.record(name, count as f64);
        }
        self.record_part("changes_seen_everywhere", counts.arrivals.len(), world.report_log().followed() as usize);
        self.record_noticed("arrival_everywhere", among(&counts.arrivals, world.report_log().followed()));
        self.record_quantiles("returned_after", counts.returns.iter().copied());
    }

    /// Records what the views show of other regions now. Records nothing without regions.
    pub(super) fn record_imports(&mut self, world: &World) {
        let views = world.shown_imports();
        let counts = |count: fn(&ShownImports) -> usize| views.iter().map(count).collect::<Vec<_>>();
        self.record_range("imports_fresh", &counts(|view| view.fresh));
        self.record_range("imports_stale", &counts(|view| view.stale));
        self.record_range("failover_place", &counts(|view| view.failover_place));
    }

    /// Records the smallest and the largest of `counts`, or nothing if there are none.
    fn record_range(&mut self, name: &str, counts: &[usize]) {
        if let (Some(&least), Some(&most)) = (counts.iter().min(), counts.iter().max()) {
            self.record(format!("{name}_min"), least as f64);
            self.record(format!("{name}_max"), most as f64);
        }
    }

    /// Records how many healthy and how many stale instances the programs' views list now, over all services. `when`
    /// becomes part of the metric names. Records nothing if no host keeps a view.
    pub(super) fn record_views(&mut self, world: &World, readers: usize, when: &str) {
        let mut healthy = Vec::new();
        let mut stale = Vec::new();
        for reader in (0..readers).filter_map(|host| world.reader(host)) {
            let services = reader.services();
            healthy.push(services.iter().map(|service| service.healthy().len()).sum::<usize>());
            stale.push(services.iter().map(|service| service.stale().count()).sum::<usize>());
        }
        self.record_range(&format!("read_healthy{when}"), &healthy);
        self.record_range(&format!("read_stale{when}"), &stale);
        if !healthy.is_empty() {
            self.record("mass_drops", world.mass_drops() as f64);
        }
    }
}

/// The `times` of those events that were noticed, and `None` for the rest of `all`.
fn among(times: &[Duration], all: u64) -> impl Iterator<Item = Option<Duration>> {
    times.iter().copied().map(Some).chain(std::iter::repeat_n(None, (all as usize).saturating_sub(times.len())))
}

/// Number of healthy members that were wrongly reported as unreachable or down. A member counts once, however many
/// others reported it.
fn wrongly_reported_members(log: &ReportLog) -> usize {
    let wrong = log.notices().iter().filter(|notice| notice.verdict == ReportAccuracy::False);
    wrong.map(|notice| notice.subject).collect::<BTreeSet<_>>().len()
}

pub(super) fn ms(span: Duration) -> f64 {
    span.as_secs_f64() * 1e3
}
