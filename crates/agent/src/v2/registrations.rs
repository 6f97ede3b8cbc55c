//! The instances that are registered at an agent, their checks, and the requests that change them.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidings_core::records::limits::{
    HOST_BYTES_MAX, ID_BYTES_MAX, NAME_BYTES_MAX, REASON_BYTES_MAX, TAG_BYTES_MAX, TAGS_MAX, WEIGHT_MAX,
};
use tidings_core::records::{Endpoint, Host, Instance};

use super::mirrors::{EndpointJson, LevelJson, RecordJson};
use tidings_registrations::CHECKS_MAX;
use tidings_registrations::checks::{CHECK_NAME_BYTES_MAX, Level, RESULTS_IN_A_ROW_MAX};

/// Maximum number of registrations in one request.
pub const REGISTRATIONS_MAX: usize = 1_024;

/// Longest duration of a maintenance with an end: a year, in milliseconds.
pub const MAINTENANCE_MAX_MS: u64 = 31_536_000_000;

/// An instance registered at this agent.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RegistrationJson {
    #[schemars(with = "RecordJson")]
    pub record: Arc<Instance>,
    pub checks: Vec<CheckJson>,
    /// Whether the instance runs on an external node, which has no member.
    pub external: bool,
    /// Whether the instance is saved and registered again after a restart: it was registered over HTTP or by command,
    /// and the agent has a data directory. Instances from the configuration are registered by that.
    pub kept: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<MaintenanceJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct OneRegistrationJson {
    pub registration: RegistrationJson,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RegistrationsJson {
    /// Sorted by id; in the answer to an array, in the order of the array.
    pub registrations: Vec<RegistrationJson>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<MaintenanceJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ChangedInstanceJson {
    /// What was done, for people.
    pub done: String,
    /// The name of the owner.
    pub member: Arc<str>,
    /// The id of the owner.
    pub member_id: String,
    #[schemars(with = "RecordJson")]
    pub record: Arc<Instance>,
}

/// The maintenance; absent if there is none.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct MaintenanceJson {
    pub reason: Arc<str>,
    /// The time until it ends by itself; absent if it does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left_ms: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CheckJson {
    /// The id of the check.
    pub id: Arc<str>,
    pub name: Arc<str>,
    /// The kind of the check.
    pub kind: Cow<'static, str>,
    /// The id of the checked instance; empty for a check of the member itself.
    pub instance: String,
    /// The service of the checked instance; empty for a check of the member itself.
    pub service: Arc<str>,
    #[schemars(with = "LevelJson")]
    pub status: Level,
    /// The text of the last result. Other agents do not have it.
    pub output: Arc<str>,
    pub notes: Arc<str>,
    /// How long the check has had this status.
    pub since_ms: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ChecksJson {
    /// Sorted by id.
    pub checks: Vec<CheckJson>,
}

/// An instance to register.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RegistrationRequestJson {
    /// The id, unique at its member; `SERVICE@MEMBER:PORT` by default.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = ID_BYTES_MAX))]
    pub id: String,
    pub address: RequestedAddressJson,
    /// The weight: the instance's share of the traffic, relative to others. 0 gets none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(max = WEIGHT_MAX))]
    pub weight: Option<u32>,
    /// The weight while the status is `warning`; by default the same.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(max = WEIGHT_MAX))]
    pub warning_weight: Option<u32>,
    /// The status apart from the checks: `passing` by default, `starting`, `warning`, `critical`, `draining` or
    /// `maintenance:REASON`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = "^(starting|passing|warning|critical|draining|maintenance(:.*)?)$"))]
    pub own_status: Option<String>,
    /// The health checks of the instance; the worst result is its status.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = CHECKS_MAX))]
    pub checks: Vec<CheckSpecJson>,
    /// Whether an instance on the agent's machine without `checks` gets a TCP check, from the first time that its port
    /// accepts a connection; true by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_check: Option<bool>,
    #[serde(flatten)]
    pub fields: InstanceFields,
}

/// New values for single fields of an instance. All other fields stay, and so do its checks and its maintenance.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RegistrationPatchJson {
    /// The metadata entries to set; null removes one. Keys that begin with `tidings-` are reserved.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub meta: BTreeMap<Arc<str>, Option<Arc<str>>>,
    /// The weight that the instance states.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(max = WEIGHT_MAX))]
    pub weight: Option<u32>,
    /// The status apart from the checks. `critical` says that the instance is not ready, and `passing` that it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = "^(starting|passing|warning|critical|draining)$"))]
    pub own_status: Option<String>,
    /// All tags; they replace the present ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Vec<String>>", length(max = TAGS_MAX), inner(length(max = TAG_BYTES_MAX)))]
    pub tags: Option<BTreeSet<Arc<str>>>,
    /// The version of the service.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = REASON_BYTES_MAX))]
    pub version: Option<Arc<str>>,
    /// The zone of the instance.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = NAME_BYTES_MAX))]
    pub zone: Option<Arc<str>>,
}

/// Instances to register together.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline, extend("maxItems" = REGISTRATIONS_MAX))]
pub struct RegistrationArrayJson(pub Vec<RegistrationRequestJson>);

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct RequestedAddressJson {
    /// An IP address, or a name that clients resolve. No host, `0.0.0.0` and `::` mean the present address of the
    /// member.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>", length(max = HOST_BYTES_MAX))]
    pub host: Option<Host>,
    /// The port; 0 if the service has none.
    pub port: u16,
}

// What a request and a record have in common.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InstanceFields {
    /// The name of the service.
    #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
    pub service: Arc<str>,
    /// The version of the service.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = REASON_BYTES_MAX))]
    pub version: Option<Arc<str>>,
    /// Further ports by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ports: BTreeMap<Arc<str>, u16>,
    /// Further addresses by tag.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "BTreeMap<String, EndpointJson>")]
    pub addresses: BTreeMap<Arc<str>, Endpoint>,
    /// Tags.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[schemars(with = "Vec<String>", length(max = TAGS_MAX), inner(length(max = TAG_BYTES_MAX)))]
    pub tags: BTreeSet<Arc<str>>,
    /// Free-form metadata.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub meta: BTreeMap<Arc<str>, Arc<str>>,
    /// The group of the instance.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = NAME_BYTES_MAX))]
    pub group: Option<Arc<str>>,
    /// The namespace of the instance.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = NAME_BYTES_MAX))]
    pub namespace: Option<Arc<str>>,
    /// The zone of the instance.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = NAME_BYTES_MAX))]
    pub zone: Option<Arc<str>>,
    /// The protocol of the instance, such as `http`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = NAME_BYTES_MAX))]
    pub protocol: Option<Arc<str>>,
}

/// The kind of the check. Commands can only be set in the agent's own configuration.
#[derive(Clone, Copy, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum CheckKindJson {
    #[default]
    Ttl,
    Http,
    Tcp,
    Udp,
    Grpc,
    Alias,
}

#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckSpecJson {
    pub kind: CheckKindJson,
    /// The id, unique at the agent. By default `service:INSTANCE`, with `:1`, `:2` ... if there are several checks.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = CHECK_NAME_BYTES_MAX))]
    pub id: String,
    /// For people.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 256))]
    pub name: String,
    /// For people.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1_024))]
    pub notes: String,
    /// `http`: the URL. `tcp`, `udp`: `HOST:PORT`. `grpc`: `HOST:PORT` or `HOST:PORT/SERVICE`. `alias`: the id of
    /// another instance of this agent. `ttl`: absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 2_048))]
    pub target: Option<String>,
    /// `ttl`: the check becomes critical if no report arrives for this long.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub ttl_ms: Option<u64>,
    /// The interval between runs; 10 s by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub interval_ms: Option<u64>,
    /// The timeout of a run; by default 5 s, or the interval if that is shorter.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub timeout_ms: Option<u64>,
    /// `http`: the method; `GET` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub method: Option<String>,
    /// `http`: the headers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Vec<String>>,
    /// `http`: the body. `udp`: the payload.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 65_536))]
    pub body: String,
    /// `http`: follow redirects; true by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redirects: Option<bool>,
    /// `udp`: pass only if the datagram is answered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub answer: bool,
    /// `alias`: the member that has the instance. Without `target`, the check follows the member itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = NAME_BYTES_MAX))]
    pub member: Option<String>,
    /// Whether the check must pass for longer after many failures; by default, if the agent runs it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hold: Option<bool>,
    /// `grpc`: use TLS.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tls: bool,
    /// `http`, `grpc`: do not verify the certificate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tls_skip_verify: bool,
    /// `http`, `grpc`: the name to verify, if it differs from the host.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = HOST_BYTES_MAX))]
    pub tls_server_name: Option<String>,
    /// The status until the first result; `critical` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<LevelJson>")]
    pub status: Option<Level>,
    /// The number of successes in a row until the check is passing; 1 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = RESULTS_IN_A_ROW_MAX))]
    pub successes_before_passing: Option<u32>,
    /// The number of failures in a row until the check is at warning; 1 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = RESULTS_IN_A_ROW_MAX))]
    pub failures_before_warning: Option<u32>,
    /// The number of failures in a row until the check is critical; 1 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = RESULTS_IN_A_ROW_MAX))]
    pub failures_before_critical: Option<u32>,
    /// The instance is withdrawn when the check was critical for this long; never by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub deregister_critical_after_ms: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckReportJson {
    #[schemars(with = "LevelJson")]
    pub status: Level,
    /// The text to display, cut after 4,096 bytes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 65_536))]
    pub output: String,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WeightJson {
    #[schemars(range(max = WEIGHT_MAX))]
    pub weight: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MaintenanceRequestJson {
    /// The reason, which all members can see.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = REASON_BYTES_MAX))]
    pub reason: String,
    /// The maintenance ends by itself after this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAINTENANCE_MAX_MS))]
    pub for_ms: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AddressMismatchesJson {
    /// Sorted by instance. Always empty on other systems than Linux.
    pub mismatches: Vec<AddressMismatchJson>,
}

/// A configured instance whose callers may not reach its program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AddressMismatchJson {
    /// The id of the instance.
    pub instance: String,
    /// Whether its published address refuses connections. Otherwise a proxy may be in front.
    pub refused: bool,
    /// What was found, for people.
    pub found: String,
}
