//! Members, their tags, and the round trips to them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidings_core::collect::CollectTree as _;
use tidings_core::effect::Partition;
use tidings_core::membership::MemberState;
use tidings_core::records::MemberTags;

use super::mirrors::{MemberStateJson, MemberTagsJson, TAG_KEY};
use super::{HEX_16, STALE};

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberJson {
    /// The name of the member.
    pub member: Arc<str>,
    /// The permanent id of the member, 16 hexadecimal digits.
    #[schemars(pattern(HEX_16))]
    pub member_id: String,
    /// The identity of the member, such as `service/web`; absent if the member or this agent has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<String>,
    /// The address at which other members reach it, as `IP:PORT`.
    pub addr: SocketAddr,
    /// The zone of the member; empty if it has none.
    pub zone: Arc<str>,
    #[schemars(with = "MemberStateJson")]
    pub state: MemberState,
    /// Present and true if the member is down and known to have ended: its port is closed, or an operator has removed
    /// it. Its instances are not kept.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ended: bool,
    /// Whether this is the agent's own member.
    pub is_self: bool,
    /// Whether the member is an agent, and no program. Absent if it is not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_agent: bool,
    /// How long ago the agent last heard from the member directly, in milliseconds; absent for the agent's own member,
    /// and if that never happened.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub evidence_ms: Option<u64>,
    /// The generation of the member: its start and its renewals since, as `EPOCH.BUMP`.
    pub generation: String,
    /// The version of the member's software.
    pub software: Arc<str>,
    /// The oldest and the newest wire version that the member supports.
    pub wire: [u8; 2],
    #[serde(default)]
    #[schemars(with = "MemberTagsJson")]
    pub tags: MemberTags,
    /// True during a planned restart of the member, and absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restarting: bool,
    /// How long the member has stalled recently, in milliseconds; absent if the agent knows of no stall. An agent
    /// knows its own figure and those of the next 32 members on the ring. Only `/v2/members` and
    /// `/v2/members/{member}` have it. A new figure changes no index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stall_figure_ms: Option<u64>,
    /// The size of the member's records in bytes, if it is above 16 MiB. Like `heard_from` and `addr_unreached`, it is
    /// only in `/v2/members`, `/v2/members/{member}` and the explanation of a member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub large_records_bytes: Option<u64>,
    /// The address that the datagrams of the member come from, if it is not reached at `addr` and this is another one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heard_from: Option<SocketAddr>,
    /// Present and true at the agent's own member, if others get its datagrams but nothing arrives at `addr`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub addr_unreached: bool,
    /// Present and true if the member does not answer, and a reachable one has its name. It is only where
    /// `addr_unreached` can be, and in events.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaced: bool,
    /// What is wrong with a member that was reported, if that is known: its process is `paused`, its host is `silent`
    /// or cut off, its process has `ended`, its link is `lossy`, or an operator has `removed` it. It is only in the
    /// explanation of a member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MembersJson {
    #[schemars(description = STALE)]
    pub stale: bool,
    /// Sorted by name, then by id. Includes members that are down.
    pub members: Vec<MemberJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct OneMemberJson {
    #[schemars(description = STALE)]
    pub stale: bool,
    pub member: MemberJson,
}

/// The sides of a suspected partition. Present while so many members are unreachable at once that a partition is the
/// likeliest cause. The data is from the last event about it; the next one follows when twice as many are unreachable.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PartitionJson {
    /// The number of unreachable members.
    pub lost: usize,
    /// The number of the remaining members, including this one.
    pub kept: usize,
    pub lost_names: SplitNamesJson,
    pub kept_names: SplitNamesJson,
    pub zones: SplitZonesJson,
}

/// The names of some of these members, sorted.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("maxItems" = 8))]
pub struct SplitNamesJson(pub Vec<Arc<str>>);

/// The number of unreachable members (`lost`) and of others (`kept`) in each known zone; 32 zones at most.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SplitZonesJson(pub BTreeMap<Arc<str>, PartitionSidesJson>);

impl From<&Partition> for SplitZonesJson {
    fn from(split: &Partition) -> Self {
        let zones = split.zones.iter();
        Self(zones.map(|(zone, &(lost, kept))| (Arc::clone(zone), PartitionSidesJson { lost, kept })).collect_tree())
    }
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct PartitionSidesJson {
    pub lost: usize,
    pub kept: usize,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RttsJson {
    /// The name of the member that measured.
    pub from: Arc<str>,
    pub members: Vec<RttJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct RttJson {
    pub member: Arc<str>,
    pub member_id: String,
    #[schemars(with = "MemberStateJson")]
    pub state: MemberState,
    /// The smoothed round-trip time in microseconds; absent if this member has not probed the other.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rtt_us: Option<u64>,
    /// How much the round-trip time varies, in microseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deviation_us: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct TagsJson {
    #[schemars(with = "MemberTagsJson")]
    pub tags: MemberTags,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TagsReplacementJson {
    #[schemars(with = "MemberTagsJson")]
    pub tags: MemberTags,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TagsChangeJson {
    #[serde(default, skip_serializing_if = "MemberTags::is_empty")]
    #[schemars(with = "MemberTagsJson")]
    pub set: MemberTags,
    /// The keys of tags to remove. The member need not have them, and `set` must not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(inner(pattern(TAG_KEY)))]
    pub remove: Vec<String>,
}
