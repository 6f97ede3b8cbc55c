//! The settings that `tune` changes: the interval, the timeout, and the pauses that are waited out.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidings_core::node::Tuning;

use super::timing::ProbeTiming;
use super::world::PauseKind;
use crate::scenario::units::Span;
use crate::scenario::{Scenario, TuningSpec};

/// Of each kind of pauses, this many lengths are tried as a setting: the longest ones.
const LENGTHS_TRIED: usize = 3;

/// The length of a pause is rounded up to a multiple of this.
const LENGTH_STEP_MS: u64 = 100;

/// Each length is also tried with this margin. With packet loss, the wait for a member may begin before its pause.
const MARGIN_MS: u64 = 1_000;

/// One of the settings that `tune` changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TunedSetting {
    Interval,
    Timeout,
    MachinePause,
    ProcessPause,
}

impl TunedSetting {
    pub(crate) const ALL: [Self; 4] = [Self::Interval, Self::Timeout, Self::MachinePause, Self::ProcessPause];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Interval => "probe_interval",
            Self::Timeout => "probe_timeout",
            Self::MachinePause => "machine_pause",
            Self::ProcessPause => "process_pause",
        }
    }

    pub(crate) const fn of(self, settings: TunedSettings) -> Span {
        match self {
            Self::Interval => settings.timing.probe_interval,
            Self::Timeout => settings.timing.probe_timeout,
            Self::MachinePause => settings.pauses.machine_pause,
            Self::ProcessPause => settings.pauses.process_pause,
        }
    }

    /// Whether both differ in no other setting.
    pub(crate) fn is_only_difference(self, one: TunedSettings, other: TunedSettings) -> bool {
        Self::ALL.into_iter().all(|setting| setting == self || setting.of(one) == setting.of(other))
    }
}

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
        Scenario { tuning: TuningSpec::of(&self.tuning(&scenario.tuning.tuning())), ..scenario.clone() }
    }

    /// All that may be tried, beginning with those in use. All pauses are tried before the next timing, because a pause
    /// is waited out once, and a timeout at each step of the detector. See [`ProbeTiming::candidates`] for `halvings`.
    pub(super) fn candidates(scenario: &Scenario, halvings: u32) -> Vec<Self> {
        let in_use = scenario.tuning.tuning();
        let pauses = PauseSettings::candidates(scenario);
        let with_pauses = |timing| pauses.iter().map(move |&pauses| Self { timing, pauses });
        ProbeTiming::of(&in_use).candidates(halvings).into_iter().flat_map(with_pauses).collect()
    }

    /// The candidates that show the trade-off around these settings: other timings, and other values of the pauses that
    /// differ from those in use.
    pub(super) fn neighbours(self, candidates: &[Self]) -> Vec<Self> {
        let timings: Vec<_> = candidates.iter().map(|other| other.timing).collect();
        let mut all: Vec<_> =
            self.timing.neighbours(&timings).into_iter().map(|timing| Self { timing, ..self }).collect();
        for pause in [TunedSetting::MachinePause, TunedSetting::ProcessPause] {
            let is_changed = pause.of(self) != pause.of(candidates[0]);
            all.extend(candidates.iter().filter(|other| is_changed && pause.is_only_difference(self, **other)));
        }
        all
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
    /// silent host sooner, so it is not tried. Its margin costs nothing, so with packet loss it always has one.
    fn candidates(scenario: &Scenario) -> Vec<Self> {
        let in_use = Self::of(&scenario.tuning.tuning());
        let mut machine = lengths(scenario, PauseKind::Machine, "machine_pause", &[0, MARGIN_MS]);
        let margins: &[u64] = if loses_packets(scenario) { &[MARGIN_MS] } else { &[0, MARGIN_MS] };
        let mut process = lengths(scenario, PauseKind::Process, "process_pause", margins);
        // `machine_pause` also covers a pause of a process that is too long for `process_pause`.
        let too_long = lengths(scenario, PauseKind::Process, "machine_pause", margins);
        machine.extend(too_long.into_iter().filter(|length| !is_allowed("process_pause", *length)));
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

/// The longest pauses of one kind that the setting `name` can wait out, with each margin that it allows.
fn lengths(scenario: &Scenario, kind: PauseKind, name: &str, margins_ms: &[u64]) -> BTreeSet<Span> {
    let rounded = |length: Duration| (length.as_millis() as u64).next_multiple_of(LENGTH_STEP_MS);
    let fits = |ms: &u64| is_allowed(name, Span::from_millis(*ms));
    let all: BTreeSet<u64> = kind.lengths(scenario).map(rounded).filter(fits).collect();
    let with_margins = |ms: u64| margins_ms.iter().map(move |margin| Some(ms + margin).filter(fits).unwrap_or(ms));
    all.into_iter().rev().take(LENGTHS_TRIED).flat_map(with_margins).map(Span::from_millis).collect()
}

pub(super) fn is_allowed(name: &str, length: Span) -> bool {
    tidings_core::settings::parse(&format!("{name}={}ms", length.0.as_millis()))
        .is_ok_and(|(setting, value)| setting.set(&mut Tuning::default(), value).is_ok())
}

fn loses_packets(scenario: &Scenario) -> bool {
    let links = scenario.topology.pairs.iter().map(|class| class.link.clone()).chain([scenario.network().base]);
    let mut steps = scenario.timeline.iter().map(toml::Spanned::get_ref);
    steps.any(|step| step.loss.is_some() || step.loss_at.is_some())
        || links.into_iter().any(|link| link.loss.0 > 0.0 || link.burst.is_some())
}
