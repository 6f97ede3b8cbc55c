//! Settings that wait longer for a silent member, so that the runs can prove that false reports are rare.

use std::time::Duration;

use super::forced_pauses::pauses_per_month;
use super::settings::{TunedSettings, is_allowed};
use super::world::PauseKind;
use crate::scenario::Scenario;
use crate::scenario::units::Span;

/// What is added to the pauses that are waited out, in the order in which it is tried.
const MARGINS_MS: [u64; 6] = [0, 200, 500, 1_000, 2_000, 4_000];

/// A kind of pause that takes up less of the goal than this, even if each causes a false report, is not waited out.
const HARMLESS_SHARE: f64 = 0.25;

impl TunedSettings {
    /// These settings with ever longer pauses, beginning with the least that waits out all frequent ones. The goal is
    /// `false_per_month`.
    pub(super) fn with_margins(self, scenario: &Scenario, false_per_month: f64) -> Vec<Self> {
        let longest = |kind| {
            let steps = scenario.timeline.iter().map(toml::Spanned::get_ref);
            let of_kind = steps.filter(|step| PauseKind::of(step) == Some(kind));
            let frequent = of_kind.filter(|step| pauses_per_month(step, 1.0) > false_per_month * HARMLESS_SHARE);
            frequent.filter_map(|step| Some(step.lasts?.0)).max()
        };
        let (machine, process) = (longest(PauseKind::Machine), longest(PauseKind::Process));
        let with = |machine: Option<Duration>, process: Option<Duration>, margin_ms| {
            let at_least = |set: Span, pause: Option<Duration>| {
                set.max(pause.map_or_default(|pause| Span(pause + Duration::from_millis(margin_ms))))
            };
            let mut settings = self;
            settings.pauses.machine_pause = at_least(self.pauses.machine_pause, machine);
            settings.pauses.process_pause = at_least(self.pauses.process_pause, process);
            settings
        };
        // `process_pause` costs nothing for a silent host, but relies on probes of the host, which can be lost too.
        let of_process = MARGINS_MS.iter().filter(|_| process.is_some()).take(4).map(|ms| with(machine, process, *ms));
        let of_machine = MARGINS_MS.map(|ms| with(machine.max(process).or(Some(Duration::ZERO)), None, ms));
        let mut all: Vec<_> = of_process.chain(of_machine).filter(|other| *other != self).collect();
        all.retain(|one| {
            is_allowed("machine_pause", one.pauses.machine_pause)
                && is_allowed("process_pause", one.pauses.process_pause)
        });
        all.dedup();
        all
    }
}
