//! The callers' view.

use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The recent callers of a service, and their results. Each list has the worst first, and at most 200 rows.
#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CallersJson {
    /// The counts cover this time, or up to a minute less.
    pub window_ms: u64,
    /// Including those that are down.
    pub members_asked: usize,
    /// If it is above 0, the answer is that of a sample.
    #[serde(default)]
    pub members_not_asked: usize,
    /// What is wrong now, by comparison. All screens show these.
    #[serde(default)]
    pub findings: Vec<CallFindingJson>,
    /// What the answer lacks, in a sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacks: Option<String>,
    /// The calls of all callers together, for each instance.
    pub instances: Vec<CalledInstanceJson>,
    /// The calls of each embedded caller to each instance.
    pub calls: Vec<CallsJson>,
    /// The picks that have found no instance.
    #[serde(default)]
    pub misses: Vec<CallMissesJson>,
    /// The members whose clients have looked the service up, or watch it.
    pub agents: Vec<AgentReadersJson>,
    pub keys_without_owner: Vec<UnownedKeysJson>,
    /// The members that are silent, or down.
    pub not_replied: Vec<NotRepliedJson>,
    pub not_replied_count: usize,
    /// Whether rows were left out. The sums then lack some of the best calls.
    pub is_summary: bool,
}

#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct CallFindingJson {
    /// What has the trouble: `instance`, `link` (some callers with one instance), `caller` (some callers with all
    /// instances), `service`, or `selector`.
    pub subject: String,
    /// A kind of failure, `slow`, or `no_instance`.
    pub cause: String,
    /// Whether calls fail for most callers.
    pub is_grave: bool,
    pub service: Arc<str>,
    /// The id of the instance, for `instance` and `link`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member_id: Option<String>,
    /// The finding in a sentence, with the names of its callers.
    pub text: String,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct CallMissesJson {
    pub caller: Arc<str>,
    pub service: String,
    /// Its conditions, such as `version=^2`.
    pub selector: String,
    /// The picks since the last pause of five minutes.
    pub count: u64,
    pub last_ago_ms: u64,
}

/// The calls to an instance.
#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct CallCountJson {
    pub service: Arc<str>,
    /// The id of the instance.
    pub instance: String,
    /// The name of its member.
    pub member: Arc<str>,
    pub member_id: String,
    /// The attempts, including retries.
    pub calls: u64,
    /// The attempts that failed, or that the caller gave up after half a second or more.
    pub failed: u64,
    /// The same by kind: `refused`, `timed_out`, `broken_off`, `status_5xx`, `turned_away` or `failed`.
    #[serde(default)]
    pub failures: BTreeMap<String, u64>,
    /// The median latency of a caller's last 32 calls, without failed ones. For an instance, that of its middle caller.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub median_us: Option<u32>,
    /// The 95th percentile of the same calls.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p95_us: Option<u32>,
}

#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct CalledInstanceJson {
    #[serde(flatten)]
    pub count: CallCountJson,
    /// The number of its callers.
    pub callers: usize,
    /// How many of them have ejected it.
    pub ejected_by: usize,
    /// The names of up to ten of those.
    pub ejected_at: Vec<Arc<str>>,
    /// Whether it is healthy in the registry, but fails the calls of most of its callers, unlike the others.
    pub is_avoided: bool,
    /// Whether a finding names it.
    pub is_troubled: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct CallsJson {
    /// The name of the calling member.
    pub caller: Arc<str>,
    #[serde(flatten)]
    pub count: CallCountJson,
    /// Whether the caller has ejected the instance, or would if others could take its calls.
    pub ejected: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct AgentReadersJson {
    pub member: Arc<str>,
    pub lookups: u64,
    /// The same lookups by namespace and group.
    #[serde(default)]
    pub scopes: Vec<ScopeLookupsJson>,
    /// In all namespaces and groups.
    pub watchers: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct ScopeLookupsJson {
    /// Empty for the default, and `*` for any.
    pub namespace: String,
    /// The same.
    pub group: String,
    pub lookups: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct UnownedKeysJson {
    pub service: Arc<str>,
    pub reason: String,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct NotRepliedJson {
    pub member: Arc<str>,
    pub reason: String,
}
