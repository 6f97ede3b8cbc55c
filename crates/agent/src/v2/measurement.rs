//! A measurement of the cluster.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidings_core::node::MEASURE_FOR_MAX;

/// The shortest measurement, in milliseconds.
pub const MEASURE_MIN_MS: u64 = 1_000;

/// The longest measurement, in milliseconds.
pub const MEASURE_MAX_MS: u64 = MEASURE_FOR_MAX.as_millis() as u64;

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MeasureRequestJson {
    /// How long to send probes.
    #[schemars(range(min = MEASURE_MIN_MS, max = MEASURE_MAX_MS))]
    pub duration_ms: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MeasurementJson {
    pub cluster: Arc<str>,
    /// The name of the agent's member.
    pub from: Arc<str>,
    /// How long probes were sent.
    pub duration_ms: u64,
    /// The number of present members, including this one.
    pub members: usize,
    /// How many of the present members are unreachable. These are not probed.
    pub unreachable: usize,
    /// The agent's own zone, then the others by their size.
    pub zones: Vec<MeasuredZoneJson>,
    /// The number of zones beyond the limit of 16.
    pub zones_left_out: usize,
    pub probed: Vec<ProbedMemberJson>,
    pub stalls: StallsJson,
    /// The agent's protocol settings by name: time spans with their units, and counts.
    pub tuning: BTreeMap<Cow<'static, str>, MeasuredSettingJson>,
    pub workload: WorkloadJson,
}

/// The instances of the whole cluster, and what became of them during a measurement.
#[derive(Clone, Copy, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct WorkloadJson {
    pub instances: u64,
    /// The mean size of the records that were registered or changed, or else of all.
    pub record_bytes: u64,
    /// The time in which the following were counted.
    pub observed_ms: u64,
    pub changes: u64,
    pub registrations: u64,
    pub withdrawals: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct MeasuredZoneJson {
    /// Empty for the members without a zone.
    pub zone: String,
    #[schemars(range(min = 1))]
    pub members: usize,
}

#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ProbedMemberJson {
    pub member: String,
    pub zone: String,
    /// The probes before the last answered one. Later ones do not count, because the member may have stopped.
    pub probes: usize,
    /// How many of the `probes` got no answer.
    pub lost: usize,
    /// The answers that were not late.
    pub timely: usize,
    /// The answers that took 60 ms or more longer than the median.
    pub late: usize,
    /// By how much the slowest late answer exceeded the median; 0 if none was late.
    pub late_max_us: u64,
    /// The mean round trip of the timely answers; absent if there was none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rtt_us: Option<u64>,
    /// The mean deviation of the timely answers from `rtt_us`; absent if there was none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deviation_us: Option<u64>,
}

/// The times since its start in which the agent's member did not run.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct StallsJson {
    /// The time since the start.
    pub observed_ms: u64,
    /// A stall is noticed if it makes a timer this late.
    pub min_ms: u64,
    /// The mean length of the member's sleep around a random moment. A stall below `min_ms` plus this time may go
    /// unnoticed.
    pub sleep_ms: u64,
    /// Stalls whose lengths differ by less than a factor of two, shortest first.
    pub classes: Vec<StallClassJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct StallClassJson {
    #[schemars(range(min = 1))]
    pub count: u64,
    /// The length of the longest one. It may be 25 ms too long.
    pub longest_ms: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum MeasuredSettingJson {
    Span(String),
    Count(usize),
}
