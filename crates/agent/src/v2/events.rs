//! Events as they happen, and those that the agent has kept.

use std::borrow::Cow;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidings_core::records::{Instance, Key, Origin};

use super::mirrors::{OriginJson, RecordJson};
use super::{MemberJson, OutageJson, SplitNamesJson, SplitZonesJson};

/// The names of all events.
pub const EVENT_NAMES: [&str; 20] = [
    "ready",
    "member_up",
    "member_changed",
    "member_down",
    "member_left",
    "member_forgotten",
    "service_up",
    "service_changed",
    "service_down",
    "partition_suspected",
    "partition_over",
    "isolated",
    "rejoined",
    "mass_drop",
    "mass_drop_over",
    "forgetting",
    "drained",
    "warning",
    "fatal",
    "lagged",
];

/// The data of one server-sent event; its `event:` line repeats the name.
#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
pub struct EventJson {
    /// The name of the event.
    #[schemars(extend("enum" = EVENT_NAMES))]
    pub event: Cow<'static, str>,
    /// When the event was reported, in RFC 3339 and UTC.
    pub ts: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member: Option<MemberJson>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<Arc<str>>,
    /// The id of the instance.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member_id: Option<String>,
    /// The name of the member with `member_id`, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member_name: Option<Arc<str>>,
    /// True for a shared instance without a lease. It stays listed when its member is lost, and moves to another one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub entry: bool,
    /// The fields of `record` that `service_changed` has changed, such as `weight` or `meta.load`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changed: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<RecordJson>")]
    pub record: Option<Arc<Instance>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<OriginJson>")]
    pub origin: Option<Arc<Origin>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost_names: Option<SplitNamesJson>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept_names: Option<SplitNamesJson>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zones: Option<SplitZonesJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct HistoryJson {
    /// The clock of the agent, in milliseconds since the Unix epoch.
    pub now_ms: u64,
    /// No event since this time is missing.
    pub complete_since_ms: u64,
    /// The oldest event comes first.
    pub events: Vec<PastEvent>,
    /// The services that have no healthy instance now, as in `/v2/services`.
    #[serde(default)]
    pub outages: Vec<OutageJson>,
}

#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct PastEvent {
    /// Counts the events since the start of the agent.
    pub number: u64,
    /// When the agent learned of the event.
    pub at_ms: u64,
    /// The kind of event, such as `service_lost`.
    pub event: Cow<'static, str>,
    /// The event as a sentence.
    pub text: String,
    pub service: Option<Arc<str>>,
    pub namespace: Option<Arc<str>>,
    pub group: Option<Arc<str>>,
    #[schemars(with = "Option<String>")]
    pub instance: Option<Key>,
    pub member_id: Option<String>,
}

impl EventJson {
    /// The first event for a client that has come back. It is unknown how many it has missed.
    pub fn after_reconnect() -> Self {
        let ts = format!("{:.6}", jiff::Timestamp::now());
        Self { ts, event: "lagged".into(), reason: Some("reconnected".to_owned()), ..Self::default() }
    }
}
