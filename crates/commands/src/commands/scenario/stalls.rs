//! Turns the stalls of an agent into the timeline of a scenario.

use tidings_agent_runtime::v2::{MeasurementJson, StallClassJson};

use super::text::{ScenarioText, quoted, span};
use super::total;
use crate::output::table;

/// The length of the timeline, unless a rare stall needs more time.
const TIMELINE_MIN_US: f64 = 120e6;

/// The longest timeline. A stall that is too rare for it still happens once in each run.
const TIMELINE_MAX_US: f64 = 600e6;

/// An agent that has run for less time says little about its stalls.
const OBSERVED_ENOUGH_MS: u64 = 600_000;

/// The simulator repeats a step no faster than this. More frequent stalls freeze several members at a time.
const EVERY_MIN_US: f64 = 1e3;

/// A step that freezes random members, again and again.
struct FreezeStep {
    lasts_us: f64,
    every_us: f64,
    members: f64,
}

impl FreezeStep {
    /// The step with which every member has these stalls as often as the agent.
    fn of(stalls: &StallClassJson, measured: &MeasurementJson) -> Self {
        let in_cluster = (stalls.count as f64 * measured.members as f64).max(1.0);
        let apart_us = (measured.stalls.observed_ms as f64 * 1e3 / in_cluster).max(1.0);
        let members = (EVERY_MIN_US / apart_us).ceil();
        Self { lasts_us: stalls.longest_ms as f64 * 1e3, every_us: apart_us * members, members }
    }

    /// The length of a timeline that holds one whole period and its stall.
    fn needs_us(&self) -> f64 {
        self.every_us + self.lasts_us
    }

    fn lines(&self, timeline_us: f64) -> [String; 5] {
        [
            "[[timeline]]".to_owned(),
            format!("at = \"{}\"", span(self.every_us.min(timeline_us) / 2.0)),
            format!("lasts = \"{}\"", span(self.lasts_us)),
            format!("every = \"{}\"", span(self.every_us)),
            format!("freeze = \"any {}\"", self.members),
        ]
    }
}

/// The length of the timeline, in microseconds.
pub(super) fn timeline_us(measured: &MeasurementJson) -> f64 {
    let needed = measured.stalls.classes.iter().map(|stalls| FreezeStep::of(stalls, measured).needs_us());
    needed.filter(|needed| *needed <= TIMELINE_MAX_US).fold(TIMELINE_MIN_US, f64::max)
}

pub(super) fn write(text: &mut ScenarioText, measured: &MeasurementJson) {
    write_basis(text, measured);
    write_late_answers(text, measured);
    for stalls in &measured.stalls.classes {
        let step = FreezeStep::of(stalls, measured);
        let seen = format!("{} of up to {} at this agent.", table::count(stalls.count, "stall"), span(step.lasts_us));
        text.line("");
        text.comment(&seen);
        if step.needs_us() > TIMELINE_MAX_US {
            let needs = span(step.needs_us());
            text.comment(&format!("`run` has this stall too often, unless the first `lasts` is {needs} or more."));
        }
        step.lines(timeline_us(measured)).iter().for_each(|line| text.line(line));
    }
}

/// Says what the agent knows about stalls, and what it cannot know.
fn write_basis(text: &mut ScenarioText, measured: &MeasurementJson) {
    let stalls = &measured.stalls;
    let count = stalls.classes.iter().fold(0.0, |sum, class| sum + class.count as f64);
    text.comment(&format!(
        "This agent noticed {} in the {} since its start. A stall shows when a timer is {} late, and the agent sleeps \
         for about {} at a time. So a length may be too short by that much, and stalls below {} are counted too seldom.",
        table::count(count, "stall"),
        span(stalls.observed_ms as f64 * 1e3),
        span(stalls.min_ms as f64 * 1e3),
        span(stalls.sleep_ms as f64 * 1e3),
        span((stalls.min_ms as f64 + stalls.sleep_ms as f64) * 1e3),
    ));
    if stalls.observed_ms < OBSERVED_ENOUGH_MS {
        text.comment(
            "UNKNOWN: the stalls in the long run, because the agent has only just started. The simulator takes this \
             short time as typical. Run the command again after some hours of usual load.",
        );
    }
    text.comment(
        "UNKNOWN: the stalls of other members. In the simulator each one stalls like this agent. If some stall more, \
         run the command there, or add a step with `freeze = \"any 1\"`, `lasts` and `every`.",
    );
}

/// Names the sign that other members stall, if there is one.
fn write_late_answers(text: &mut ScenarioText, measured: &MeasurementJson) {
    let late = measured.probed.iter().filter(|member| member.late > 0);
    let Some(latest) = late.clone().max_by_key(|member| member.late_max_us) else { return };
    text.comment(&format!(
        "{} of {} came late, by up to {} from {}. That member, this agent or the network stalled. Late answers count \
         neither as round trips nor as loss.",
        table::count(total(measured, |member| member.late as f64), "answer"),
        table::count(late.count(), "member"),
        span(latest.late_max_us as f64),
        quoted(&latest.member),
    ));
}
