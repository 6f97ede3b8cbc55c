//! Why a member or an instance is in its state.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidings_core::wire::StoryStep;

use super::mirrors::StoryStepJson;
use super::{InstanceJson, MemberJson};

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ExplanationJson {
    pub member: MemberJson,
    /// The latest status update about the member.
    pub finding: String,
    /// Counts the status updates about this generation of the member.
    pub incarnation: u32,
    /// The id of the member that published this update.
    pub by: String,
    /// The name of the member that published this update; its id if the name is not known.
    pub by_member: String,
    /// How many other members confirmed this update.
    pub confirmations: u8,
    /// The names of the members that confirmed the suspicion; ids where the name is not known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub confirmed_by: Vec<String>,
    /// The smoothed round-trip time in microseconds, if this member has probed the other.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rtt_us: Option<u64>,
    /// How long the member has stalled recently, by its own measurement, in milliseconds; 0 if the agent knows of none.
    #[serde(default)]
    pub stall_figure_ms: u64,
    /// How long the agent waits out a silence of its machine, in milliseconds: the longest of its stall figure, the
    /// setting `machine_pause`, the allowance for latency spikes, and for a new member the usual figure of the cluster.
    #[serde(default)]
    pub allowed_pause_ms: u64,
    #[serde(flatten)]
    pub cause: CauseJson,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InstanceExplanationJson {
    pub instance: InstanceJson,
    #[serde(flatten)]
    pub cause: CauseJson,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CauseJson {
    /// Why the member is not reachable, or the instance is not healthy, in one sentence; otherwise absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The name of the member from which the history comes.
    #[serde(default)]
    pub told_by: String,
    /// Why the member that has the details returned none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing: Option<String>,
    /// The recent history of the member; for an instance of a reachable member, its failed checks. The oldest entry
    /// comes first.
    #[schemars(with = "Vec<StoryStepJson>")]
    pub history: Vec<StoryStep>,
}
