//! Pauses that would take too long to wait for. They are simulated in runs of their own, some seconds apart, and the
//! stall figures age between them as in the user's cluster. That gives the share of them that ejects a member, and the
//! stated frequency makes a rate of it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::forced_losses::ForcedLossFigures;
use super::wishes::HOURS_PER_MONTH;
use super::world::{is_steady, is_steady_step};
use crate::figures::statistics::{count_above, count_below};
use crate::run::trial::{self, LifeTrial};
use crate::scenario::timeline::Step;
use crate::scenario::units::Span;
use crate::scenario::{Scenario, Workload};

/// The least time between the end of a simulated pause and the next one, in which all reports are made and refuted.
const CALM_BETWEEN: Duration = Duration::from_secs(5);

/// On average, a member gets this time between two of its forced faults, so that its observer forgets the first.
pub(super) const MEMBER_CALM_FOR: Duration = Duration::from_secs(60);

/// A run has at least this many pauses, however long they are.
const PAUSES_PER_RUN_MIN: u64 = 2;

/// The runs that measure one step with pauses.
pub(super) struct ForcedPauses {
    /// The scenario without any pauses.
    scenario: Scenario,
    pub(super) step: Step,
    /// The least time from one pause to the next.
    apart: Duration,
    /// The figures of no runs.
    pub(super) figures: ForcedPauseFigures,
}

/// What the pauses of one step gave.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct ForcedPauseFigures {
    pub(super) lasts: Span,
    /// How many the user's whole cluster has.
    pub(super) per_month: f64,
    pub(super) simulated: u64,
    pub(super) ejections: u64,
    /// The most members that stood still in one, if that is known.
    pub(super) members: Option<usize>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) with_losses: Option<ForcedLossFigures>,
}

impl ForcedPauseFigures {
    pub(super) fn ejections_per_month(&self) -> f64 {
        self.ejections as f64 / self.simulated as f64 * self.per_month
    }

    /// The upper limit of the rate. A pause may eject all members that it stops at once, but no more.
    pub(super) fn ejections_below(&self) -> f64 {
        let at_once = self.members.unwrap_or(1).max(1) as u64;
        let each = count_below(self.ejections.div_ceil(at_once)) * at_once as f64 / self.simulated as f64;
        let each = self.members.map_or(each, |members| each.min(members as f64));
        let counted = self.ejections_per_month().max(each * self.per_month);
        self.limit_by_losses().map_or(counted, |limit| limit.min(counted))
    }

    pub(super) fn limit_by_losses(&self) -> Option<f64> {
        self.with_losses.filter(|_| self.ejections == 0)?.ejections_below()
    }

    pub(super) fn ejections_above(&self) -> f64 {
        count_above(self.ejections) / self.simulated as f64 * self.per_month
    }
}

/// Takes those pauses out of a timeline that can be forced more often than they come. One that is not steady keeps all
/// that come in each run. The scenario has `share_of_members` of the user's members.
pub(super) fn take_forced(scenario: &mut Scenario, share_of_members: f64) -> Vec<ForcedPauses> {
    let rarer_than = if is_steady(scenario) { Span::default() } else { scenario.lasts };
    let without_pauses = without_pauses(scenario);
    let mut all = Vec::new();
    scenario.timeline.retain(|step| {
        let rare = Some(step.get_ref()).filter(|step| is_steady_step(step) && step.every > Some(rarer_than));
        let forced = rare.and_then(|step| ForcedPauses::new(&without_pauses, step, share_of_members));
        let is_frequent = forced.is_none();
        all.extend(forced);
        is_frequent
    });
    all
}

/// An idle cluster with only the lasting loss and delay of `scenario`.
pub(super) fn without_pauses(scenario: &Scenario) -> Scenario {
    let workload = Workload { instances: 0, ..Workload::default() };
    let mut calm = Scenario { workload, messaging: None, ..scenario.clone() };
    calm.timeline.retain(|step| step.get_ref().every.is_none() && is_steady_step(step.get_ref()));
    calm
}

/// How often the user's cluster has a step of a scenario that has `share_of_members` of its members.
pub(super) fn pauses_per_month(step: &Step, share_of_members: f64) -> f64 {
    step.every.map_or(0.0, |every| HOURS_PER_MONTH * 3_600.0 / every.0.as_secs_f64() / share_of_members)
}

impl ForcedPauses {
    fn new(without_pauses: &Scenario, step: &Step, share_of_members: f64) -> Option<Self> {
        let (every, lasts) = step.every.zip(step.lasts)?;
        let members = u32::try_from(without_pauses.topology.nodes).ok()?;
        let apart = (lasts.0 + CALM_BETWEEN).max(MEMBER_CALM_FOR / members);
        let figures = ForcedPauseFigures {
            lasts,
            per_month: pauses_per_month(step, share_of_members),
            simulated: 0,
            ejections: 0,
            members: None,
            with_losses: None,
        };
        (every.0 > apart).then(|| Self { scenario: without_pauses.clone(), step: step.clone(), apart, figures })
    }

    /// The cost of one pause: members times seconds.
    pub(super) fn member_s(&self) -> f64 {
        self.scenario.topology.nodes as f64 * self.apart.as_secs_f64()
    }

    /// How often the pauses come, as a share of how often they do in the runs.
    pub(super) fn true_share(&self) -> f64 {
        self.step.every.map_or(1.0, |every| self.apart.div_duration_f64(every.0))
    }

    /// Makes a run of about this many members times seconds.
    pub(super) fn run(&self, member_s: f64, seed: u64) -> Result<(ForcedPauseFigures, LifeTrial), String> {
        let simulated = ((member_s / self.member_s()).round() as u64).max(PAUSES_PER_RUN_MIN);
        let (life, members) = trial::forced_pauses(&self.scenario, seed, &self.step, simulated, self.apart)?;
        Ok((ForcedPauseFigures { simulated, ejections: life.ejections, members: Some(members), ..self.figures }, life))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn forced(steps: &[(&str, &str)]) -> (Scenario, Vec<ForcedPauses>) {
        let step = |(lasts, every): &(_, _)| format!("{{ every = '{every}', lasts = '{lasts}', freeze = 'any 1' }},");
        let text =
            format!("lasts = '1m'\ntopology.nodes = 10\ntimeline = [{}]", String::from_iter(steps.iter().map(step)));
        let mut scenario = Scenario::parse(&text, "pauses").expect("it is valid");
        let all = take_forced(&mut scenario, 0.5);
        (scenario, all)
    }

    #[test]
    fn pauses_are_forced_unless_they_come_as_often_and_their_ejections_follow_the_stated_frequency() {
        let (scenario, all) = forced(&[("2s", "6s"), ("2s", "73h")]);
        assert_eq!((all.len(), scenario.timeline.len(), all[0].scenario.timeline.len()), (1, 1, 0));
        let with = |ejections| ForcedPauseFigures { ejections, simulated: 30, members: Some(1), ..all[0].figures };
        assert_eq!((with(15).ejections_per_month(), with(30).ejections_below()), (10.0, 20.0));
        assert!((1.9..2.1).contains(&with(0).ejections_below()), "three in 30");
        assert_eq!(
            ForcedPauseFigures { members: Some(2), ..with(0) }.ejections_below(),
            2.0 * with(0).ejections_below()
        );
    }

    #[test]
    fn a_pause_that_is_rarer_than_a_run_is_forced_also_beside_other_faults() {
        let text = "lasts = '1m'\ntopology.nodes = 10\ntimeline = [{ at = '9s', lasts = '1s', loss = '9%' }, \
            { every = '20s', lasts = '2s', freeze = 'any 1' }, { every = '73h', lasts = '2s', freeze = 'any 1' }]";
        let mut scenario = Scenario::parse(text, "waves").expect("it is valid");
        let all = take_forced(&mut scenario, 1.0);
        assert_eq!((all.len(), all[0].figures.per_month, scenario.timeline.len()), (1, 10.0, 2));
    }

    #[test]
    fn a_short_pause_ejects_a_member_only_if_it_has_forgotten_the_last_one() {
        let share = |every| {
            let (figures, _) = forced(&[("700ms", every)]).1[0].run(12_000.0, 1).expect("it runs");
            figures.ejections as f64 / figures.simulated as f64
        };
        let [frequent, hourly, rare] = ["10s", "6m", "10h"].map(share);
        assert!(frequent == 0.0 && (0.2..0.8).contains(&hourly) && rare > 0.9, "{frequent}, {hourly}, {rare}");
    }
}
