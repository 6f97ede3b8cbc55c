//! Services and instances, as the view has them.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidings_core::membership::MemberState;
use tidings_core::records::{Instance, Origin};

use super::mirrors::{MemberStateJson, OriginJson, RecordJson};
use super::{HEX_16, MemberJson, STALE};

/// An instance, with the state of its member.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InstanceJson {
    /// The name of the member that registered the instance.
    pub member: Arc<str>,
    #[schemars(pattern(HEX_16))]
    pub member_id: String,
    #[schemars(with = "MemberStateJson")]
    pub member_state: MemberState,
    /// How long ago this member last heard from that member directly; absent for this member itself, and if that never
    /// happened.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub evidence_ms: Option<u64>,
    /// Whether the status of the instance allows calls, its member is reachable, and it is not on the loopback
    /// address of another machine than that of the client.
    pub healthy: bool,
    /// Why the instance is not healthy: its status, `loopback`, or `member_` and the state of its member.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ["critical", "member_unreachable"]))]
    pub unhealthy_reason: Option<String>,
    /// True if self-preservation keeps the instance in use although its member does not answer: call it if no healthy
    /// one is left. Otherwise absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub kept: bool,
    /// Whether callers should use the instance: it is healthy, or it is kept and none is healthy.
    pub gets_calls: bool,
    /// Present if the service has a weight that is a fraction: the weight in whole numbers of the same ratio. Balance
    /// by it, and otherwise by the weight of the record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scaled_weight: Option<u32>,
    /// The zone of the instance if its record has none: that of its member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inherited_zone: Option<String>,
    /// Present for a shared instance without a lease, which does not depend on its member: its zone, which may be
    /// empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entry_zone: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<OriginJson>")]
    pub origin: Option<Arc<Origin>>,
    #[schemars(with = "RecordJson")]
    pub record: Arc<Instance>,
}

impl InstanceJson {
    /// Whether the instance gets no calls only because it is on the loopback address or a bridge of another machine.
    pub fn is_on_remote_loopback(&self) -> bool {
        self.unhealthy_reason.as_deref() == Some(crate::verdicts::calls::LOOPBACK)
    }

    /// The instance with the health that it has on its own machine, which is the same at all agents.
    #[must_use]
    pub fn as_on_its_machine(self) -> Self {
        if self.is_on_remote_loopback() { Self { healthy: true, unhealthy_reason: None, ..self } } else { self }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct InstancesJson {
    #[schemars(description = STALE)]
    pub stale: bool,
    /// Sorted by service. In each, the healthy ones come first, then the others, both sorted by id.
    pub instances: Vec<InstanceJson>,
}

/// Why self-preservation keeps the last known good instances in use although their members do not answer; absent if it
/// does not.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline, extend("enum" = ["mass_drop", "isolated", "saved"]))]
pub struct KeepReasonJson(pub Cow<'static, str>);

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServiceJson {
    #[schemars(description = STALE)]
    pub stale: bool,
    /// The name of the service.
    pub service: Arc<str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<KeepReasonJson>,
    /// The other region whose instances lookups with failover get now. A change of it changes no index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failover: Option<Arc<str>>,
    /// The healthy ones come first, then the others, both sorted by id.
    pub instances: Vec<InstanceJson>,
}

#[derive(Clone, Default, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServiceSummaryJson {
    /// The name of the service.
    pub service: Arc<str>,
    /// The namespace of these instances.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<Arc<str>>,
    /// The group of these instances.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<Arc<str>>,
    /// The number of known instances.
    pub instances: usize,
    /// The number of healthy instances.
    pub healthy: usize,
    /// The number of instances with `gets_calls` and a weight above 0.
    pub called: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<KeepReasonJson>,
    /// The tags of all its instances.
    pub tags: BTreeSet<Arc<str>>,
    /// The versions of all its instances.
    pub versions: BTreeSet<Arc<str>>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServicesJson {
    #[schemars(description = STALE)]
    pub stale: bool,
    /// Sorted by name.
    pub services: Vec<ServiceSummaryJson>,
    /// The services of this agent's region without a healthy instance, except those that were drained on purpose.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outages: Option<Vec<OutageJson>>,
}

/// A service that has no healthy instance with a weight above 0. If its last instance has vanished after a failure, the
/// service stays listed for an hour. A service that was drained or deregistered on purpose is not listed. But a service
/// that `--expect-service` names is listed whatever the cause, and without a time limit.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct OutageJson {
    /// The name of the service.
    pub service: Arc<str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<Arc<str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<Arc<str>>,
    /// The number of known instances; 0 if the service is gone.
    pub instances: usize,
    /// The cause in one sentence, if this agent has seen it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<Arc<str>>,
    /// The region whose instances this agent gives to lookups with failover.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failover: Option<Arc<str>>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ViewJson {
    #[schemars(description = STALE)]
    pub stale: bool,
    /// A hash of the members and instances, without what differs from agent to agent, such as `evidence_ms`, `is_self`
    /// and `kept`: two agents with equal fingerprints have the same view. 16 hexadecimal digits.
    #[schemars(pattern(HEX_16))]
    pub fingerprint: String,
    /// A hash of what the agent has decided about shared instances: which registration of each id counts, and which
    /// operators' changes hold. It is equal at agents that agree. 16 hexadecimal digits.
    #[schemars(pattern(HEX_16))]
    pub decisions: String,
    pub members: Vec<MemberJson>,
    /// Sorted by service, member and id.
    pub instances: Vec<InstanceJson>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AgreementJson {
    /// The number of present members, including this one.
    pub members: usize,
    /// The number of members that last reported the same view, including this one.
    pub agreeing: usize,
    /// The share of members that have the same view.
    #[schemars(range(min = 0, max = 1))]
    pub share: f64,
    /// The fingerprint of this member's view, as in `/v2/view`.
    pub fingerprint: String,
}

/// The instance of a service that owns a key.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "KeyOwner")]
pub struct KeyOwnerJson {
    /// Whether the agent's view may be out of date.
    pub stale: bool,
    pub service: Arc<str>,
    pub key: String,
    /// The first of the holders.
    pub owner: InstanceJson,
    /// The workers that hold a replica of the key and answer, in order.
    #[serde(default)]
    pub holders: Vec<InstanceJson>,
    /// The workers that will hold the key after a handover.
    #[serde(default)]
    pub receivers: Vec<InstanceJson>,
    /// How many further workers of the key are silent, and keep their place during the grace.
    #[serde(default)]
    pub away: usize,
}
