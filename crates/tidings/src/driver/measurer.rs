//! Runs one measurement of the cluster at a time, and ends it when its time is over or its caller has gone.

use std::time::Duration;

use tokio::sync::oneshot;

use super::effect_runner::EffectRunner;
use super::stall_log::{StallLog, StallSummary};
use tidings_core::effect::Input;
use tidings_core::membership::NodeId;
use tidings_core::node::{MEASURE_FOR_MAX, ProbeSeries, Tuning};
use tidings_core::time::Time;

/// How long a measurement waits for answers after its last probe.
pub const LAST_ANSWERS_WAIT: Duration = Duration::from_secs(1);

/// The result of a measurement.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Measured {
    /// The probes to each member.
    pub series: Vec<ProbeSeries>,
    /// The stalls of this member since its start.
    pub stalls: StallSummary,
    /// The protocol settings of this member.
    pub tuning: Tuning,
}

/// Asks for a measurement.
#[derive(Debug)]
pub(crate) struct MeasureRequest {
    pub(crate) members: Vec<NodeId>,
    pub(crate) lasts: Duration,
    /// Gets `None` if another measurement runs.
    pub(crate) done: oneshot::Sender<Option<Measured>>,
}

/// The measurement that runs, if one does: when it ends, and where its result goes.
#[derive(Default, Debug)]
pub(super) struct Measurer(Option<(Time, oneshot::Sender<Option<Measured>>)>);

impl Measurer {
    pub(super) fn begin(&mut self, now: Time, request: MeasureRequest, effects: &mut EffectRunner) {
        let MeasureRequest { members, lasts, done } = request;
        if self.0.as_ref().is_some_and(|(_, running)| !running.is_closed()) {
            // Here and below, sending fails only if the caller is gone.
            let _ = done.send(None);
            return;
        }
        let takes = if members.is_empty() { Duration::ZERO } else { lasts.min(MEASURE_FOR_MAX) + LAST_ANSWERS_WAIT };
        self.0 = Some((now + takes, done));
        // Only a node that has left refuses this. The driver then stops, and the caller gets the reason.
        let _ = effects.handle_input(Input::Measure(members, lasts));
    }

    pub(super) fn ends_at(&self) -> Option<Time> {
        self.0.as_ref().map(|(ends_at, _)| *ends_at)
    }

    pub(super) fn end_if_due(&mut self, now: Time, stalls: &StallLog, effects: &mut EffectRunner) {
        let Some((_, done)) = self.0.take_if(|(ends_at, done)| *ends_at <= now || done.is_closed()) else { return };
        let node = effects.node();
        let (series, tuning) = (node.measured().to_vec(), node.tuning().clone());
        let _ = done.send(Some(Measured { series, stalls: stalls.summary(), tuning }));
        let _ = effects.handle_input(Input::Measure(Vec::new(), Duration::ZERO));
    }
}
