//! The callers' view.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The recent callers of a service, and their results. Each list has the worst first, and at most 200 rows.
#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CallersJson {
    /// The counts cover this time, or up to a minute less.
    pub window_ms: u64,
    pub members_asked: usize,
    /// The calls of all callers together, for each instance.
    pub instances: Vec<CalledInstanceJson>,
    /// The calls of each embedded caller to each instance.
    pub calls: Vec<CallsJson>,
    /// The members whose clients have looked the service up, or watch it.
    pub agents: Vec<AgentReadersJson>,
    pub keys_without_owner: Vec<UnownedKeysJson>,
    pub not_replied: Vec<NotRepliedJson>,
    pub not_replied_count: usize,
    /// Whether rows were left out. The sums then lack some of the best calls.
    pub is_summary: bool,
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
    /// Whether it is healthy in the registry, but at least half of its callers have ejected it.
    pub is_avoided: bool,
    /// Whether any caller has ejected it, or at least half of 20 or more calls have failed.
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
    pub watchers: u64,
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
