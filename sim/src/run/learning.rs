//! The start of a cluster: the time in which its members learn their repeated pauses. What happens only then is a
//! count, and no part of a rate.

use std::time::Duration;

use tidings_core::detector::{STALL_FIGURE_MAX, STALL_PERIOD};
use tidings_core::time::Time;

use super::metrics::RunMetrics;
use crate::scenario::Scenario;
use crate::scenario::hosts::HostSelector;
use crate::scenario::timeline::Step;
use crate::world::World;

/// Follows a run from the beginning of its timeline.
#[derive(Default)]
pub(super) struct LearningWatch {
    /// The members that pause, and the pause that they must allow for.
    pauses: Vec<(HostSelector, Duration)>,
    begin: Time,
    /// When they did, and the ejections until then.
    end: Option<(Time, u64)>,
}

/// The length of the pauses of this step, if they are repeated and short enough for a member to measure them.
pub(crate) fn learnable_pause(step: &Step) -> Option<Duration> {
    let (lasts, _) = step.lasts.zip(step.every).filter(|_| step.paused().is_some())?;
    Some(lasts.0).filter(|lasts| *lasts <= STALL_FIGURE_MAX)
}

/// Whether this step has pauses that members never learn.
pub(crate) fn has_unlearnable_pause(step: &Step) -> bool {
    (step.paused().is_some() || step.block.is_some()) && learnable_pause(step).is_none()
}

/// The learnable pauses that the settings do not wait out, each with its members. There are none beside other pauses,
/// whose ejections must not pass as those of the start.
pub(crate) fn pauses_to_learn(scenario: &Scenario) -> Vec<(HostSelector, Duration)> {
    if scenario.timeline.iter().any(|step| has_unlearnable_pause(step.get_ref())) {
        return Vec::new();
    }
    let settings = scenario.tuning.tuning().detector;
    let uncovered = |step: &Step| {
        let allowed =
            settings.machine_pause.max(if step.stop.is_some() { settings.process_pause } else { Duration::ZERO });
        step.paused().cloned().zip(learnable_pause(step).filter(|length| *length > allowed))
    };
    scenario.timeline.iter().filter_map(|step| uncovered(step.get_ref())).collect()
}

impl LearningWatch {
    pub(super) fn begin(scenario: &Scenario, world: &World) -> Self {
        let pauses = pauses_to_learn(scenario);
        Self { end: pauses.is_empty().then_some((world.now(), 0)), pauses, begin: world.now() }
    }

    /// Returns whether the start is over. Members that have not learnt a pause in one period of their stall figures
    /// would forget it as fast.
    pub(super) fn observe(&mut self, world: &World) -> bool {
        let allowance = |host| world.node(host)?.as_tidings()?.pause_allowance(world.report_log().start_on(host)?.0);
        let has_learnt = |host| {
            let own = self.pauses.iter().filter(|(members, _)| members.may_choose(host, world));
            let longest = own.map(|(_, length)| *length).max().unwrap_or_default();
            allowance(host).is_none_or(|pause| pause.allowed >= longest)
        };
        let is_late = world.now().since(self.begin) >= STALL_PERIOD;
        if self.end.is_none() && (is_late || world.running().all(|(host, _)| has_learnt(host))) {
            self.end = Some((world.now(), world.report_log().ejections()));
        }
        self.end.is_some()
    }

    /// `end` is that of the timeline.
    pub(super) fn record(&self, world: &World, end: Time, metrics: &mut RunMetrics) {
        let all = world.report_log().ejections();
        let (learnt_at, at_start) = self.end.unwrap_or((end, all));
        let has_start = !self.pauses.is_empty();
        metrics.record_watched("ejections_at_start", has_start.then_some(at_start as f64));
        // A limit for the rate does not hold in a run that has only had its start.
        if self.end.is_some() || all == 0 {
            metrics.record_rate("ejections_per_hour", all - at_start, end.since(learnt_at).as_secs_f64() / 3_600.0);
        }
    }
}
