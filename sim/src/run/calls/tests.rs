//! Compares the computed shares with a model that reads all views every few milliseconds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::caller::FIRST_CALL_AFTER;
use super::*;
use crate::fuzz::draw_overlapping;
use crate::run::{RunOptions, Runner};

const SAMPLE_EVERY: Duration = Duration::from_millis(10);

#[derive(Default)]
struct SampledCalls {
    first_call_at: BTreeMap<(HostIndex, Option<StartKey>), Time>,
    calls: f64,
    lost: f64,
    no_instance: f64,
}

impl SampledCalls {
    fn sample(&mut self, host: HostIndex, world: &World, is_first: bool) {
        let has_joined = is_first && !world.call_tiers(host).is_empty();
        let wait = if has_joined { Duration::ZERO } else { FIRST_CALL_AFTER };
        let truth = world.ground_truth();
        let process = (host, world.report_log().start_on(host));
        if world.now() < *self.first_call_at.entry(process).or_insert(world.now() + wait) || !truth.makes_calls(host) {
            return;
        }
        let works = |callee| !truth.is_blocked(host) && truth.takes_calls(callee) && truth.is_link_open(host, callee);
        let tiers = world.call_tiers(host);
        let best = tiers.iter().map(|(_, tier)| *tier).max();
        let called: BTreeSet<_> = tiers.iter().filter(|(_, tier)| Some(*tier) == best).collect();
        let answered = called.iter().filter(|(callee, _)| works(*callee)).count();
        self.calls += 1.0;
        self.lost += 1.0 - answered as f64 / called.len().max(1) as f64;
        self.no_instance += f64::from(!(0..world.host_count()).any(|callee| callee != host && works(callee)));
    }
}

#[test]
fn the_lost_calls_of_random_histories_are_those_of_sampled_views() {
    let mut wrong = Vec::new();
    for seed in 1..=60 {
        let scenario = draw_overlapping(seed, &[]);
        let mut runner = Runner::new(&scenario, seed, RunOptions::default());
        runner.start_cluster().expect("all join");
        let end = runner.cluster.end;
        runner.calls = Some(CallMeter::begin(&mut runner.cluster.world, end));
        let mut model = SampledCalls::default();
        let began = runner.cluster.world.now();
        while runner.cluster.world.now() < end {
            let world = &runner.cluster.world;
            (0..world.host_count()).for_each(|host| model.sample(host, world, world.now() == began));
            runner.follow_agenda_until(world.now() + SAMPLE_EVERY).expect("the timeline is valid");
        }
        runner.record_calls(end, end);
        for (name, sampled) in [("calls_lost_share", model.lost), ("calls_no_instance_share", model.no_instance)] {
            let sampled = sampled / model.calls;
            let computed = runner.metrics.get(name).expect("members have called");
            if (computed - sampled).abs() > 0.002 {
                wrong.push(format!("seed {seed}: {name} is {computed}, not {sampled}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
