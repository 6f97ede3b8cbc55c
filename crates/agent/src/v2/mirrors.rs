//! The schemas of types of the core, which does not depend on schemars. Tests check real responses against them.

#![allow(dead_code, reason = "only the schemas of these types are used")]

use std::collections::BTreeMap;

use schemars::JsonSchema;
use tidings_core::records::limits::{HOST_BYTES_MAX, ID_BYTES_MAX, REASON_BYTES_MAX, WEIGHT_MAX};

use super::InstanceFields;

/// The pattern of the key of a member's tag.
pub(super) const TAG_KEY: &str = "^[A-Za-z0-9_./-]+$";

/// The state of a member: `reachable`; `suspect`, it does not answer, but others have not confirmed that yet;
/// `unreachable`, others have confirmed it; `down`, it is considered gone; `left`, it left the cluster.
#[derive(JsonSchema)]
#[schemars(rename_all = "lowercase")]
pub(super) enum MemberStateJson {
    Reachable,
    Suspect,
    Unreachable,
    Down,
    Left,
}

/// The tags of a member. A value has no comma and no control character. All tags together have at most 300 bytes,
/// counted as the text `KEY=VALUE,KEY=VALUE`.
#[derive(JsonSchema)]
#[schemars(extend("propertyNames" = { "pattern": TAG_KEY }))]
pub(super) struct MemberTagsJson(BTreeMap<String, String>);

#[derive(JsonSchema)]
#[schemars(inline, rename_all = "lowercase")]
pub(super) enum LevelJson {
    Passing,
    Warning,
    Critical,
}

#[derive(JsonSchema)]
pub(super) struct EndpointJson {
    /// An IP address, or a name that clients resolve.
    #[schemars(length(max = HOST_BYTES_MAX))]
    host: String,
    /// The port; 0 if the service has none.
    port: u16,
}

#[derive(JsonSchema)]
pub(super) struct StatusJson {
    /// The status of an instance. It gets traffic if that is `passing` or `warning`.
    #[schemars(extend("enum" = ["starting", "passing", "warning", "critical", "draining", "maintenance"]))]
    state: String,
    /// The reason for the maintenance.
    #[schemars(skip_serializing_if = "Option::is_none", length(max = REASON_BYTES_MAX))]
    reason: Option<String>,
}

/// An instance, as its member published it.
#[derive(JsonSchema)]
pub(super) struct RecordJson {
    /// The id, unique at its member; `SERVICE@MEMBER:PORT` by default.
    #[schemars(length(max = ID_BYTES_MAX))]
    id: String,
    address: EndpointJson,
    /// The weight: the instance's share of the traffic, relative to others. 0 gets none.
    #[schemars(range(max = WEIGHT_MAX))]
    weight: u32,
    status: StatusJson,
    /// When the instance was registered, in milliseconds since the Unix epoch.
    registered_at: u64,
    #[schemars(flatten)]
    fields: InstanceFields,
}

#[derive(JsonSchema)]
#[schemars(inline)]
pub(super) struct StoryStepJson {
    /// How long ago this happened.
    ago_ms: u64,
    /// A description of what happened.
    what: String,
}

#[derive(JsonSchema)]
#[schemars(inline, rename_all = "lowercase")]
pub(super) enum SourceKindJson {
    Region,
    Kubernetes,
    Consul,
    Etcd,
}

/// Where an imported instance comes from. Its member is a stand-in, which is not among the members.
#[derive(JsonSchema)]
pub(super) struct OriginJson {
    /// The name of a region, or of the kind.
    source: String,
    kind: SourceKindJson,
    /// The member or node that has the instance there.
    node: String,
    /// Present while the source is not reached: the last contact, in milliseconds since the Unix epoch.
    stale_since: Option<u64>,
}
