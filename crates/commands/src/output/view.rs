//! The view that a node prints, as data. The table and the answer to the command `view` are made from it.

use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;
use tidings::registry::Registry;
use tidings_core::membership::MemberState;
use tidings_core::records::{Instance, Origin};
use tidings_core::view::calls::judged;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{KeepReason, Service, Status, ViewReader};

use super::calls::InstanceCalls;
use super::notices::{ClusterNotices, service_arguments};
use tidings_agent_runtime::verdicts::calls::{called_len, failover_region};
use tidings_agent_runtime::verdicts::successors::is_replaced_in;

/// The view of one member at one moment.
#[derive(Debug, Serialize)]
pub struct ShownView {
    pub cluster: Arc<str>,
    pub member: Arc<str>,
    pub member_id: String,
    pub addr: String,
    /// `joining`, `ready` or `stopped`.
    pub status: &'static str,
    /// Whether the cluster accepts members without a key.
    pub insecure: bool,
    pub members: Vec<ShownMember>,
    pub services: Vec<ShownService>,
    /// The number of further instances, which are not in `services`.
    #[serde(skip)]
    pub left_out: usize,
    /// The number of instances that get calls, also of those that are left out.
    #[serde(skip)]
    pub called: usize,
    #[serde(skip)]
    pub notices: ClusterNotices,
}

#[derive(Debug, Serialize)]
pub struct ShownMember {
    pub member: Arc<str>,
    pub member_id: String,
    pub addr: String,
    pub zone: Arc<str>,
    pub state: MemberState,
    /// Time since the last message that came directly from the member. `None` for this member itself, and if no message
    /// has arrived yet.
    #[serde(rename = "evidence_ms", serialize_with = "as_millis", skip_serializing_if = "Option::is_none")]
    pub age: Option<Duration>,
    pub software: Arc<str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub replaced: bool,
    /// Only the table asks for it.
    #[serde(skip)]
    pub fault: Option<String>,
}

#[derive(Debug, Serialize)]
pub struct ShownService {
    pub service: Arc<str>,
    /// Why self-preservation keeps instances of members that do not answer. `None` if it keeps none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<&'static str>,
    pub instances: Vec<ShownInstance>,
}

#[derive(Debug, Serialize)]
pub struct ShownInstance {
    pub member: Arc<str>,
    pub member_id: String,
    pub member_state: MemberState,
    /// Whether the instance works, and its member is reachable.
    pub healthy: bool,
    #[serde(flatten, serialize_with = "as_call_keys")]
    pub calls: InstanceCalls,
    pub record: Arc<Instance>,
    /// That of the record, or else that of its member.
    #[serde(skip)]
    pub zone: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<Arc<Origin>>,
}

impl ShownView {
    pub fn of(registry: &Registry, cluster: &Arc<str>) -> Self {
        Self::of_first(registry, cluster, usize::MAX)
    }

    /// The view with only its first instances. The others are not decoded.
    pub fn of_first(registry: &Registry, cluster: &Arc<str>, instances_max: usize) -> Self {
        let peer = registry.peer();
        let listed = registry.members();
        let members = listed.iter().map(|member| ShownMember {
            member: Arc::clone(&member.name),
            member_id: member.peer.id.to_string(),
            addr: member.peer.addr.to_string(),
            zone: Arc::clone(&member.zone),
            state: member.state,
            age: if member.peer.id == peer.id { None } else { registry.seam().age(&member.last_heard) },
            software: Arc::clone(&member.software),
            replaced: is_replaced_in(member, &listed),
            fault: None,
        });
        let mut services = Vec::new();
        let mut room = instances_max;
        let mut left_out = 0;
        let all = registry.services();
        for service in &all {
            let shown = service.len().min(room);
            room -= shown;
            left_out += service.len() - shown;
            services.extend((shown > 0).then(|| ShownService::of_first(service, shown)));
        }
        Self {
            cluster: Arc::clone(cluster),
            member: Arc::clone(registry.name()),
            member_id: peer.id.to_string(),
            addr: peer.addr.to_string(),
            status: match registry.status() {
                Status::Ready => "ready",
                Status::Stopped(_) => "stopped",
                _ => "joining",
            },
            insecure: registry.is_insecure(),
            members: members.collect(),
            services,
            left_out,
            called: all.iter().map(called_len).sum(),
            notices: notices(&registry.reader(), &all),
        }
    }
}

fn notices(reader: &ViewReader, services: &[Arc<Service>]) -> ClusterNotices {
    let mut notices = ClusterNotices {
        is_isolated: reader.is_isolated(),
        is_partition_suspected: reader.partition().is_some(),
        ..ClusterNotices::default()
    };
    for part in services.iter().flat_map(Service::parts) {
        let name = || service_arguments(part.name(), part.namespace(), part.group());
        let region = failover_region(&reader.scoped(LookupScope::of(part.namespace(), part.group())), part.name());
        notices.failovers.extend(region.map(|region| (name(), region.to_string())));
        match (part.healthy_len(), called_len(part)) {
            (_, 0) => notices.without_calls.push(name()),
            (0, _) => notices.last_resorts.push(name()),
            _ => {}
        }
    }
    notices
}

impl ShownService {
    fn of_first(service: &Arc<Service>, count: usize) -> Self {
        let instances = judged(service).take(count).map(|(one, verdict)| ShownInstance {
            member: Arc::clone(&one.member.name),
            member_id: one.member.peer.id.to_string(),
            member_state: one.member.state,
            healthy: one.is_healthy(),
            calls: InstanceCalls::of_entry((one, verdict)),
            record: one.instance.unpack(),
            zone: tidings::select::zone_of(&one.unpack()).to_owned(),
            origin: one.instance.origin(),
        });
        Self {
            service: Arc::clone(service.name()),
            kept: service.kept().map(KeepReason::as_str),
            instances: instances.collect(),
        }
    }
}

fn as_call_keys<S: serde::Serializer>(calls: &InstanceCalls, serializer: S) -> Result<S::Ok, S::Error> {
    serde_json::json!({ "gets_calls": calls.verdict.gets_calls(), "calls": calls.verdict.as_str() })
        .serialize(serializer)
}

fn as_millis<S: serde::Serializer>(age: &Option<Duration>, serializer: S) -> Result<S::Ok, S::Error> {
    let millis = age.map(|age| u64::try_from(age.as_millis()).unwrap_or(u64::MAX));
    millis.serialize(serializer)
}
