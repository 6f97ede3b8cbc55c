//! The settings that `tune` changes: the interval, the timeout, and the pauses that are waited out.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidings_core::node::Tuning;

use super::timing::ProbeTiming;
use super::world::PauseKind;
use crate::scenario::Scenario;
use crate::units::Span;

/// Of each kind of pauses, this many lengths are tried as a setting: the longest ones.
const LENGTHS_TRIED: usize = 3;

/// The length of a pause is rounded up to a multiple of this.
const LENGTH_STEP_MS: u64 = 100;

/// Settings that may be tried.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct TunedSettings {
    #[serde(flatten)]
    pub(crate) timing: ProbeTiming,
    #[serde(flatten)]
    pub(crate) pauses: PauseSettings,
}

/// The pauses that are waited out. Results of 0.1.2 lack them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PauseSettings {
    pub(crate) machine_pause: Span,
    pub(crate) process_pause: Span,
}

impl TunedSettings {
    /// The settings `in_use` with these values.
    pub(crate) fn tuning(self, in_use: &Tuning) -> Tuning {
        let mut tuning = self.timing.tuning(in_use);
        tuning.detector.machine_pause = self.pauses.machine_pause.0;
        tuning.detector.process_pause = self.pauses.process_pause.0;
        tuning
    }

    /// `scenario` with these values.
    pub(super) fn scenario(self, scenario: &Scenario) -> Scenario {
        Scenario { tuning: scenario.tuning.replaced_by(&self.tuning(&scenario.tuning.tuning())), ..scenario.clone() }
    }

    /// All that may be tried, beginning with those in use. All pauses are tried before the next timing, because a pause
    /// is waited out once, and a timeout at each step of the detector.
    pub(super) fn candidates(scenario: &Scenario) -> Vec<Self> {
        let in_use = scenario.tuning.tuning();
        let pauses = PauseSettings::candidates(scenario);
        let with_pauses = |timing| pauses.iter().map(move |&pauses| Self { timing, pauses });
        ProbeTiming::of(&in_use).candidates().into_iter().flat_map(with_pauses).collect()
    }

    /// The candidates that show the trade-off around these settings.
    pub(super) fn neighbours(self, candidates: &[Self]) -> Vec<Self> {
        let timings: Vec<_> = candidates.iter().map(|other| other.timing).collect();
        self.timing.neighbours(&timings).into_iter().map(|timing| Self { timing, ..self }).collect()
    }

    /// These settings, waiting for a silent member no longer than `other` does.
    pub(super) fn no_more_patient_than(mut self, other: Self) -> Self {
        self.timing.probe_timeout = self.timing.probe_timeout.min(other.timing.probe_timeout);
        self.pauses.machine_pause = self.pauses.machine_pause.min(other.pauses.machine_pause);
        self.pauses.process_pause = self.pauses.process_pause.min(other.pauses.process_pause);
        self
    }
}

impl fmt::Display for TunedSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, machine_pause {}", self.timing, self.pauses.machine_pause)?;
        if self.pauses.process_pause != PauseSettings::default().process_pause {
            write!(f, ", process_pause {}", self.pauses.process_pause)?;
        }
        Ok(())
    }
}

impl PauseSettings {
    const fn of(tuning: &Tuning) -> Self {
        Self { machine_pause: Span(tuning.detector.machine_pause), process_pause: Span(tuning.detector.process_pause) }
    }

    /// The values in use, and then those that the pauses of `scenario` call for. A shorter `process_pause` finds no
    /// silent host sooner, so it is not tried.
    fn candidates(scenario: &Scenario) -> Vec<Self> {
        let in_use = Self::of(&scenario.tuning.tuning());
        let mut machine = lengths(scenario, PauseKind::Machine, "machine_pause");
        let mut process = lengths(scenario, PauseKind::Process, "process_pause");
        // `machine_pause` also covers a pause of a process that is too long for `process_pause`.
        machine.extend(lengths(scenario, PauseKind::Process, "machine_pause").difference(&process));
        machine.insert(Span::default());
        machine.remove(&in_use.machine_pause);
        process.insert(in_use.process_pause);
        let with_process = |machine_pause| {
            process.range(in_use.process_pause..).map(move |&process_pause| Self { machine_pause, process_pause })
        };
        [in_use.machine_pause].into_iter().chain(machine).flat_map(with_process).collect()
    }
}

impl Default for PauseSettings {
    fn default() -> Self {
        Self::of(&Tuning::default())
    }
}

/// The longest pauses of one kind that the setting `name` can wait out.
fn lengths(scenario: &Scenario, kind: PauseKind, name: &str) -> BTreeSet<Span> {
    let rounded = |length: Duration| (length.as_millis() as u64).next_multiple_of(LENGTH_STEP_MS);
    let is_allowed = |ms: &u64| {
        tidings_core::settings::parse(&format!("{name}={ms}ms"))
            .is_ok_and(|(setting, value)| setting.set(&mut Tuning::default(), value).is_ok())
    };
    let all: BTreeSet<u64> = kind.lengths(scenario).map(rounded).filter(is_allowed).collect();
    all.into_iter().rev().take(LENGTHS_TRIED).map(Span::from_millis).collect()
}
