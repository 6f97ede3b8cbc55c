//! Measures what the members send during the timeline of a scenario.

use std::collections::VecDeque;
use std::time::Duration;

use super::metrics::RunMetrics;
use crate::figures::statistics::quantile;
use crate::world::{HostTraffic, World};

/// How many of the last samples show the traffic at the end of the timeline. Single seconds differ too much.
const LAST_SAMPLES: usize = 10;

/// What the hosts have sent since the beginning of the timeline.
#[derive(Default)]
pub(super) struct TrafficMeter {
    /// What each host had sent before the timeline began.
    before: Vec<HostTraffic>,
    rumors_before: u64,
    /// What all hosts together had sent at the last sample.
    sampled: Option<HostTraffic>,
    /// The largest packet rate and the largest byte rate between two samples: per second, mean over the running
    /// members.
    peak: (f64, f64),
    /// The packet rates of the last samples, in the same unit.
    last_packet_rates: VecDeque<f64>,
    samples: usize,
    /// The running members, summed over the samples.
    running_sum: usize,
}

impl TrafficMeter {
    /// Begins to measure now.
    pub(super) fn new(world: &World) -> Self {
        Self {
            before: (0..world.host_count()).map(|host| world.traffic_of(host)).collect(),
            rumors_before: rumors_sent(world),
            ..Self::default()
        }
    }

    /// Compares the traffic since the last sample with the peak. The last sample was `every` ago.
    pub(super) fn sample(&mut self, world: &World, every: Duration) {
        let sent = world.traffic();
        let running = world.running().count().max(1);
        self.samples += 1;
        self.running_sum += running;
        if let Some(before) = self.sampled.replace(sent) {
            let sent = sent - before;
            let node_s = running as f64 * every.as_secs_f64();
            self.peak.0 = self.peak.0.max(sent.packets() as f64 / node_s);
            self.peak.1 = self.peak.1.max(sent.bytes() as f64 / node_s);
            self.last_packet_rates.push_front(sent.packets() as f64 / node_s);
            self.last_packet_rates.truncate(LAST_SAMPLES);
        }
    }

    /// Records the traffic of the timeline, which took `span`. Without a timeline there is nothing to record.
    pub(super) fn record(&self, world: &World, span: Duration, metrics: &mut RunMetrics) {
        let span = span.as_secs_f64();
        if span == 0.0 {
            return;
        }
        let hosts = world.host_count();
        let before = |host| self.before.get(host).copied().unwrap_or_default();
        let sent: Vec<HostTraffic> = (0..hosts).map(|host| world.traffic_of(host) - before(host)).collect();
        let mut packets: Vec<f64> = sent.iter().map(|sent| sent.packets() as f64 / span).collect();
        let mut bytes: Vec<f64> = sent.iter().map(|sent| sent.bytes() as f64 / span).collect();
        for (name, values) in [("packets_per_s", &mut packets), ("bytes_per_s", &mut bytes)] {
            values.sort_unstable_by(f64::total_cmp);
            metrics.record(format!("{name}_mean"), values.iter().sum::<f64>() / hosts as f64);
            if self.samples > 0 {
                let running = self.running_sum as f64 / self.samples as f64;
                metrics.record(format!("running_{name}_mean"), values.iter().sum::<f64>() / running);
            }
            metrics.record(format!("{name}_p99"), quantile(values, 0.99));
            metrics.record(format!("{name}_max"), quantile(values, 1.0));
            metrics.keep_events(name, std::mem::take(values));
        }
        let last = &self.last_packet_rates;
        metrics.record_watched("packets_in_worst_s_mean", (!last.is_empty()).then_some(self.peak.0));
        metrics.record_watched("bytes_in_worst_s_mean", (!last.is_empty()).then_some(self.peak.1));
        if !last.is_empty() {
            metrics.record("packets_at_end_mean", last.iter().sum::<f64>() / last.len() as f64);
        }
        let streams: u64 = sent.iter().map(|sent| sent.streams).sum();
        metrics.record("streams_per_min_mean", streams as f64 / hosts as f64 / span * 60.0);
        let changes = world.report_log().followed();
        if changes > 0 {
            // The counters of a process that crashed since then are lost.
            let rumors = rumors_sent(world).saturating_sub(self.rumors_before);
            metrics.record("sends_per_change", rumors as f64 / changes as f64);
        }
    }
}

fn rumors_sent(world: &World) -> u64 {
    let nodes = world.running().filter_map(|(_, node)| node.as_tidings());
    nodes.map(|node| node.counters().rumors_sent).sum()
}
