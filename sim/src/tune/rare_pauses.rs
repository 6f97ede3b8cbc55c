//! Pauses that are too rare to wait for. They are simulated in a run of their own, some seconds apart. That gives the
//! share of them that ejects a member, and the stated frequency makes a rate of it.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use toml::Spanned;

use super::figures::mean_below;
use super::wishes::HOURS_PER_MONTH;
use super::world::paused_at_random;
use crate::run::trial::FIRST_CRASH_AFTER;
use crate::scenario::Scenario;
use crate::timeline::Step;
use crate::units::Span;

/// A pause is rare if the time between two, multiplied by the number of members, is longer than this. The shortest
/// measurement of ejections then has fewer than 30.
const RARE_ABOVE: Duration = Duration::from_secs(400);

/// The least time between the end of a simulated pause and the next one, in which all reports are made and refuted.
const CALM_BETWEEN: Duration = Duration::from_secs(5);

/// On average, a member gets this time between two of its simulated pauses, so that its observer forgets the first.
const MEMBER_CALM_FOR: Duration = Duration::from_secs(60);

/// Very long pauses are simulated less often, so that the run has at most this many members times seconds.
const RUN_MEMBER_S_MAX: u64 = 500_000;

/// The run that measures one step with rare pauses.
pub(super) struct RarePauseRun {
    pub(super) scenario: Scenario,
    /// How often the pauses come, as a share of how often they do in this run.
    pub(super) true_share: f64,
    /// Its figures, without the ejections.
    pub(super) figures: RarePauseFigures,
}

/// What the pauses of one step gave.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct RarePauseFigures {
    pub(super) lasts: Span,
    /// How many the user's whole cluster has.
    pub(super) per_month: f64,
    pub(super) simulated: u64,
    pub(super) ejections: u64,
    /// How many members stand still in each, if that is known.
    pub(super) members: Option<usize>,
}

impl RarePauseFigures {
    pub(super) fn ejections_per_month(&self) -> f64 {
        self.ejections as f64 / self.simulated as f64 * self.per_month
    }

    /// The rate that the true one is below, with 95 % confidence. A pause ejects no more members than it stops.
    pub(super) fn ejections_below(&self) -> f64 {
        let each = mean_below(self.ejections as f64) / self.simulated as f64;
        let each = self.members.map_or(each, |members| each.min(members as f64));
        self.ejections_per_month().max(each * self.per_month)
    }
}

/// Takes the rare pauses out of a steady timeline, and returns a run with `count` pauses for each step. The scenario
/// has `share_of_members` of the user's members.
pub(super) fn take_rare(scenario: &mut Scenario, share_of_members: f64, count: u32) -> Vec<RarePauseRun> {
    let mut without_pauses = scenario.clone();
    without_pauses.timeline.retain(|step| step.get_ref().every.is_none());
    let mut runs = Vec::new();
    scenario.timeline.retain(|step| {
        let run = RarePauseRun::new(&without_pauses, step.get_ref(), share_of_members, count);
        let is_frequent = run.is_none();
        runs.extend(run);
        is_frequent
    });
    runs
}

impl RarePauseRun {
    /// `None` unless the step is a rare pause.
    fn new(without_pauses: &Scenario, step: &Step, share_of_members: f64, count: u32) -> Option<Self> {
        let (every, lasts) = step.every.zip(step.lasts)?;
        let members = u32::try_from(without_pauses.topology.nodes).ok()?;
        let apart = (lasts.0 + CALM_BETWEEN).max(MEMBER_CALM_FOR / members);
        if every.0 <= apart.max(RARE_ABOVE / members) {
            return None;
        }
        let affordable = RUN_MEMBER_S_MAX / (u64::from(members) * apart.as_secs());
        let count = count.min(affordable.max(2) as u32);
        let mut scenario = without_pauses.clone();
        scenario.lasts = Span(FIRST_CRASH_AFTER + apart * count);
        let repeated =
            Step { at: Span(FIRST_CRASH_AFTER), every: Some(Span(apart)), times: Some(count), ..step.clone() };
        scenario.timeline.push(Spanned::new(0..0, repeated));
        let figures = RarePauseFigures {
            lasts,
            per_month: HOURS_PER_MONTH * 3_600.0 / every.0.as_secs_f64() / share_of_members,
            simulated: count.into(),
            ejections: 0,
            members: paused_at_random(step),
        };
        Some(Self { scenario, true_share: apart.div_duration_f64(every.0), figures })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rare_pauses_get_a_run_of_their_own_and_their_ejections_follow_the_stated_frequency() {
        let step =
            |every| format!("[[timeline]]\nat = \"0s\"\nevery = \"{every}\"\nlasts = \"2s\"\nfreeze = \"any 1\"\n");
        let text = format!("lasts = \"1m\"\n[topology]\nnodes = 10\n{}{}", step("20s"), step("73h"));
        let mut scenario = Scenario::parse(&text, "pauses").expect("it is valid");
        let runs = take_rare(&mut scenario, 0.5, 30);
        assert_eq!((runs.len(), scenario.timeline.len(), runs[0].scenario.timeline.len()), (1, 1, 1));
        assert_eq!(runs[0].scenario.lasts, Span::from_secs(5 + 30 * 7));

        let with = |ejections| RarePauseFigures { ejections, ..runs[0].figures };
        assert_eq!((with(15).ejections_per_month(), with(30).ejections_below()), (10.0, 20.0));
        assert!((1.9..2.1).contains(&with(0).ejections_below()), "three in 30");

        let text = text.replace("\"2s", "\"2h").replace("20s", "99h");
        let runs = take_rare(&mut Scenario::parse(&text, "long pauses").expect("it is valid"), 1.0, 30);
        assert_eq!(runs[0].figures.simulated, 6);
    }
}
