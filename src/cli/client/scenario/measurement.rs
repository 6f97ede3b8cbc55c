//! The answer to `POST /v2/measure`. `src/api/v2/openapi.json` describes its fields.

use std::collections::BTreeMap;

use serde::Deserialize;

#[derive(Debug, Deserialize)]
pub(super) struct ClusterMeasurement {
    pub(super) cluster: String,
    pub(super) from: String,
    pub(super) duration_ms: u64,
    pub(super) members: u64,
    pub(super) unreachable: u64,
    /// The agent's own zone is the first.
    pub(super) zones: Vec<MeasuredZone>,
    pub(super) zones_left_out: u64,
    pub(super) probed: Vec<ProbedMember>,
    pub(super) stalls: MeasuredStalls,
    pub(super) tuning: BTreeMap<String, MeasuredSetting>,
}

#[derive(Debug, Deserialize)]
pub(super) struct MeasuredZone {
    pub(super) zone: String,
    pub(super) members: u64,
}

/// The numbers are read as `f64`, because they are only summed up and divided.
#[derive(Debug, Deserialize)]
pub(super) struct ProbedMember {
    pub(super) member: String,
    pub(super) zone: String,
    pub(super) probes: f64,
    pub(super) lost: f64,
    pub(super) timely: f64,
    pub(super) late: f64,
    pub(super) late_max_us: f64,
    /// Zero if no answer was timely.
    #[serde(default)]
    pub(super) rtt_us: f64,
    #[serde(default)]
    pub(super) deviation_us: f64,
}

#[derive(Debug, Deserialize)]
pub(super) struct MeasuredStalls {
    pub(super) observed_ms: f64,
    pub(super) min_ms: f64,
    pub(super) sleep_ms: f64,
    pub(super) classes: Vec<SimilarStalls>,
}

#[derive(Debug, Deserialize)]
pub(super) struct SimilarStalls {
    pub(super) count: f64,
    pub(super) longest_ms: f64,
}

#[derive(Debug, Deserialize)]
#[serde(untagged)]
pub(super) enum MeasuredSetting {
    Span(String),
    Count(u64),
}

impl ClusterMeasurement {
    /// The sum of a figure over all probed members.
    pub(super) fn total(&self, figure: impl Fn(&ProbedMember) -> f64) -> f64 {
        self.probed.iter().fold(0.0, |sum, member| sum + figure(member))
    }
}
