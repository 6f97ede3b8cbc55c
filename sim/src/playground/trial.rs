//! The settings that a user tries in the playground, and what they have led to.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidings_core::node::Tuning;
use tidings_core::settings::estimate::{Conditions, Estimate};
use tidings_core::settings::profile::Profile;
use tidings_core::settings::{self, SettingValue};

use crate::scenario::units::Span;

/// A longer pause is as good as a crash, and the playground has buttons for those.
const PAUSE_MAX: Span = Span::from_millis(10_000);
const PAUSE_EVERY_MIN: Span = Span::from_millis(1_000);
const PAUSE_EVERY_MAX: Span = Span::from_millis(3_600_000);

/// The settings as the user types them, each a time with a unit such as `450ms`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PlaySettings {
    /// The heartbeat interval.
    pub probe_interval: String,
    /// The minimum time that a probe waits for its answer.
    pub probe_timeout: String,
    /// How long a process stands still, up to 10 s. Zero for no pauses.
    pub pause: String,
    /// The mean time from one pause of a member to its next, 1 s to one hour.
    pub pause_every: String,
}

/// A setting cannot be used. The playground is unchanged.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct PlaySettingsError(String);

/// Settings that have been checked.
#[derive(Clone, Debug)]
pub(super) struct TrialSettings {
    pub(super) tuning: Tuning,
    pub(super) pause: Span,
    pub(super) pause_every: Span,
}

/// What a cluster has shown with one choice of settings.
#[derive(Clone, Debug, Serialize)]
pub(super) struct TrialFigures {
    pub(super) settings: PlaySettings,
    pub(super) pauses: u64,
    pub(super) members: usize,
    pub(super) ejections: u64,
    pub(super) loss_percent_max: usize,
    pub(super) has_had_cut: bool,
    #[serde(flatten)]
    pub(super) detections: Detections,
    pub(super) estimated_detection_ms: u128,
    pub(super) estimated_packets_per_s: f64,
}

impl TrialFigures {
    pub(super) const fn has_results(&self) -> bool {
        let Detections { detected_ms, rack_detected_ms } = self.detections;
        self.pauses + self.ejections > 0 || detected_ms.is_some() || rack_detected_ms.is_some()
    }
}

/// The times until all members knew of the latest pulled cable, and of the latest dead rack.
#[derive(Clone, Copy, Default, Debug, Serialize)]
pub(super) struct Detections {
    pub(super) detected_ms: Option<u128>,
    pub(super) rack_detected_ms: Option<u128>,
}

impl Default for PlaySettings {
    /// The default settings of the protocol, and no pauses.
    fn default() -> Self {
        TrialSettings::default().as_text()
    }
}

impl Default for TrialSettings {
    fn default() -> Self {
        Self { tuning: Tuning::default(), pause: Span::default(), pause_every: Span::from_millis(30_000) }
    }
}

impl TrialSettings {
    pub(super) fn parse(typed: &PlaySettings) -> Result<Self, PlaySettingsError> {
        let mut tuning = Tuning::default();
        for (name, text) in [("probe_interval", &typed.probe_interval), ("probe_timeout", &typed.probe_timeout)] {
            let set = settings::parse(&format!("{name}={text}")).and_then(|(it, value)| it.set(&mut tuning, value));
            set.map_err(|error| PlaySettingsError(error.to_string()))?;
        }
        let pause = span("the length of a pause", &typed.pause, Span::default(), PAUSE_MAX)?;
        let pause_every = span("the time between pauses", &typed.pause_every, PAUSE_EVERY_MIN, PAUSE_EVERY_MAX)?;
        if pause >= pause_every {
            let why = format!("a pause of {pause} must be shorter than the time between pauses, {pause_every}");
            return Err(PlaySettingsError(why));
        }
        Ok(Self { tuning, pause, pause_every })
    }

    pub(super) fn as_text(&self) -> PlaySettings {
        let text = |span: Duration| SettingValue::Span(span).to_string();
        PlaySettings {
            probe_interval: text(self.tuning.detector.probe_interval),
            probe_timeout: text(self.tuning.detector.probe_timeout),
            pause: text(self.pause.0),
            pause_every: text(self.pause_every.0),
        }
    }

    /// The estimate that a real member in a data centre would print.
    pub(super) fn estimate(&self, members: usize) -> Estimate {
        Estimate::of(&self.tuning, &Conditions { members, ..Profile::Lan.conditions() })
    }
}

fn span(what: &str, text: &str, least: Span, most: Span) -> Result<Span, PlaySettingsError> {
    let span = text.trim().parse().ok().filter(|span| (least..=most).contains(span));
    span.ok_or_else(|| PlaySettingsError(format!("{what} must be {least} to {most}, with a unit, not {text:?}")))
}
