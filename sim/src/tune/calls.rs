//! A model of the calls that fail. It puts slow detection and needless ejections on one scale.

use serde::{Deserialize, Serialize};

use super::figures::TimingFigures;
use super::wishes::{HOURS_PER_MONTH, Wish};

/// The calls that each member gets. The number scales all rows alike, and so decides nothing.
const CALLS_PER_S: f64 = 100.0;

/// How long an ejected member gets no calls although it runs. Members report changed states this often at most.
const EJECTION_LASTS_S: f64 = 0.35;

const DAYS_PER_MONTH: f64 = HOURS_PER_MONTH / 24.0;

/// What the model assumes of a cluster.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct CallModel {
    /// How often a host falls silent, in the whole cluster.
    pub(super) crashes_per_month: f64,
    /// How much an ejection counts. It is below 1 only in files until 0.1.5, whose figures overstate rare pauses.
    pub(super) ejection_weight: f64,
}

impl Default for CallModel {
    fn default() -> Self {
        Self { crashes_per_month: DAYS_PER_MONTH, ejection_weight: 1.0 }
    }
}

impl CallModel {
    /// The calls that fail in a day, in the whole cluster. `None` if a crash was never known to all.
    pub(super) fn failed_per_day(self, figures: &TimingFigures) -> Option<f64> {
        let unknown_s = self.crashes_per_month * figures.detect_mean_ms? / 1e3;
        let ejected_s = figures.seen(Wish::Ejections) * self.ejection_weight * EJECTION_LASTS_S;
        Some((unknown_s + ejected_s) * CALLS_PER_S / DAYS_PER_MONTH)
    }

    /// Whether callers lose more with `figures` than with those `in_use`.
    pub(super) fn is_worse(self, figures: &TimingFigures, in_use: &TimingFigures) -> bool {
        let failed = |figures| self.failed_per_day(figures).unwrap_or(f64::INFINITY);
        failed(figures) > failed(in_use)
    }

    /// The model in words, as lines for a terminal.
    pub(super) fn legend(self) -> String {
        let crashes = Wish::Ejections.written(self.crashes_per_month);
        format!(
            "failed calls: a model. Each member gets {CALLS_PER_S} calls a second that only it can answer.\n  \
             They fail until its crash is known (--crashes: {crashes}), \
             and for {EJECTION_LASTS_S} s at a false report.\n  \
             Calls during a pause fare the same with all settings, and are left out."
        )
    }
}
