//! The agent itself: its state, settings and counters, and how it joins and drains.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{MemberJson, PartitionJson};

/// Longest timeout of a drain that a client can ask for, in milliseconds.
pub const DRAIN_MAX_MS: u64 = 600_000;

/// Longest time that a join request can wait, in milliseconds.
pub const JOIN_MAX_MS: u64 = 60_000;

/// Maximum number of targets in one join request.
pub const JOIN_TARGETS_MAX: usize = 16;

/// Maximum length of one target in a join request, in characters.
pub const JOIN_TARGET_CHARS_MAX: usize = 512;

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AgentJson {
    /// The cluster's name.
    pub cluster: Arc<str>,
    pub member: MemberJson,
    /// The state of the agent's member.
    #[schemars(extend("enum" = ["joining", "ready", "stopped"]))]
    pub status: Cow<'static, str>,
    /// Why the member has stopped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stopped: Option<String>,
    /// Whether no member that this one should join has answered since the start.
    #[serde(default)]
    pub alone: bool,
    /// Why the agent gives only stale answers and errors while it is alone. Absent if it answers as usual.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_because: Option<String>,
    /// The folders with the saved state of earlier clusters, which the agent does not use. Absent if there is none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set_aside: Vec<String>,
    /// Whether the member is isolated from all others.
    pub isolated: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<PartitionJson>,
    /// Whether members without a key are accepted.
    pub insecure: bool,
    /// Whether the agent is draining, and takes no new work.
    pub draining: bool,
    /// The version of the software.
    pub version: Cow<'static, str>,
    /// The time since the start of the HTTP server.
    pub uptime_ms: u64,
    /// The name of the datacenter in `/v1`.
    pub datacenter: Arc<str>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ConfigJson {
    pub settings: Vec<SettingJson>,
    /// The protocol settings that are in effect, by name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<BTreeMap<String, String>>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct SettingJson {
    /// The name of the setting, as in the configuration file.
    pub key: String,
    /// The value as text; null if it is not set, and for secrets.
    pub value: Option<String>,
    /// Where the value was set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct StatsJson {
    /// All metrics except those of the HTTP server, by name.
    pub stats: BTreeMap<String, u64>,
    /// All metrics of the HTTP server, by name.
    pub http: BTreeMap<String, u64>,
    /// The agent's own metrics five to six minutes ago, or at its start. Absent for another member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earlier: Option<EarlierStatsJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct EarlierStatsJson {
    /// How long ago the metrics had these values.
    pub ago_ms: u64,
    /// The metrics of `stats` and `http` that were not 0, by name.
    pub values: BTreeMap<String, u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DoneJson {
    /// What was done, for people.
    pub done: String,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DrainRequestJson {
    /// The maximum duration; by default the agent's `drain_timeout`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(max = DRAIN_MAX_MS))]
    pub timeout_ms: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DrainedJson {
    /// Whether all reachable members confirmed and all work was finished.
    pub clean: bool,
    /// The number of members that confirmed that they know of the drain.
    pub confirmed: usize,
    /// The members that did not confirm.
    pub unconfirmed: Vec<UnconfirmedJson>,
    pub calls_left: u64,
    pub tasks_left: u64,
    pub took_ms: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct UnconfirmedJson {
    pub member: Arc<str>,
    pub member_id: String,
    pub addr: String,
    #[schemars(extend("enum" = ["unreachable", "silent"]))]
    pub reason: Cow<'static, str>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JoinRequestJson {
    /// Each is `HOST:PORT` or `dns:NAME:PORT`.
    #[schemars(length(min = 1, max = JOIN_TARGETS_MAX), inner(length(min = 1, max = JOIN_TARGET_CHARS_MAX)))]
    pub targets: Vec<String>,
    /// How long to wait until one of the targets is a known member; 5 s by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(max = JOIN_MAX_MS))]
    pub timeout_ms: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JoinedJson {
    /// The addresses of the targets. The agent keeps trying to join through them.
    pub addresses: Vec<SocketAddr>,
    /// The addresses at which a member is known now.
    pub joined: Vec<SocketAddr>,
}
