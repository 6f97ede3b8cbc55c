//! The JSON shapes of members, instances, checks and registered services in `/v2` responses. Knows nothing of requests.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;

use crate::api::state::HttpState;
use crate::catalog::listing::ListedInstance;
use crate::catalog::metadata::public_record;
use crate::compat::json::OldInstanceKeys;
use crate::services::{LocalCheck, LocalInstance, Maintenance};
use tidings::net::driver::unix_ms;
use tidings_core::effect::Partition;
use tidings_core::membership::{Member, MemberState};
use tidings_core::records::{Instance, MemberTags};
use tidings_core::view::UnhealthyReason;

/// A member in a `/v2` response.
#[derive(Debug, Serialize)]
pub(super) struct MemberJson<'a> {
    member: &'a str,
    member_id: String,
    addr: String,
    zone: &'a str,
    state: MemberState,
    /// Whether the member is down, and its process is known to have ended.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    ended: bool,
    is_self: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) evidence_ms: Option<u64>,
    generation: String,
    software: &'a str,
    wire: [u8; 2],
    tags: &'a MemberTags,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    restarting: bool,
}

/// An instance in a `/v2` response, with the state of its member.
#[derive(Debug, Serialize)]
pub(super) struct InstanceJson<'a> {
    pub(super) member: &'a str,
    pub(super) member_id: String,
    member_state: MemberState,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) evidence_ms: Option<u64>,
    healthy: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    unhealthy_reason: Option<String>,
    /// Whether self-preservation keeps the instance in use although its member is silent. Other members may decide
    /// differently.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) kept: bool,
    /// Whether callers should use the instance. `None` only while the fingerprint of the view is computed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) gets_calls: Option<bool>,
    pub(super) record: Cow<'a, Instance>,
    #[serde(flatten)]
    pub(super) old_keys: OldInstanceKeys,
}

/// The members on each side of a suspected partition.
#[derive(Debug, Serialize)]
pub(super) struct PartitionJson<'a> {
    lost: usize,
    kept: usize,
    lost_names: &'a [Arc<str>],
    kept_names: &'a [Arc<str>],
    zones: BTreeMap<&'a str, PartitionSidesJson>,
}

/// The number of members of one zone on each side of a suspected partition.
#[derive(Debug, Serialize)]
struct PartitionSidesJson {
    lost: usize,
    kept: usize,
}

/// The maintenance of an instance, or of the whole agent, in a `/v2` response.
#[derive(Debug, Serialize)]
pub(super) struct MaintenanceJson<'a> {
    reason: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    left_ms: Option<u64>,
}

/// A health check in a `/v2` response.
#[derive(Debug, Serialize)]
pub(super) struct CheckJson<'a> {
    pub(super) id: &'a str,
    name: &'a str,
    kind: &'static str,
    instance: &'a str,
    service: &'a str,
    status: &'static str,
    output: &'a str,
    notes: &'a str,
    since_ms: u64,
}

/// An instance registered at this agent, in a `/v2` response.
#[derive(Debug, Serialize)]
pub(super) struct LocalInstanceJson<'a> {
    record: &'a Instance,
    checks: Vec<CheckJson<'a>>,
    external: bool,
    kept: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    maintenance: Option<MaintenanceJson<'a>>,
}

pub(super) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// The time in milliseconds since a member was last heard from; `None` for this agent's own member.
fn evidence_ms(http: &HttpState, member: &Member) -> Option<u64> {
    if member.peer.id == http.registry.id() { None } else { http.registry.age(&member.last_heard).map(millis) }
}

impl<'a> MemberJson<'a> {
    pub(super) fn of(http: &HttpState, member: &'a Member) -> Self {
        Self {
            member: &member.name,
            member_id: member.peer.id.to_string(),
            addr: member.peer.addr.to_string(),
            zone: &member.zone,
            state: member.state,
            ended: member.has_ended,
            is_self: member.peer.id == http.registry.id(),
            evidence_ms: evidence_ms(http, member),
            generation: member.peer.generation.to_string(),
            software: &member.software,
            wire: [member.wire.0, member.wire.1],
            tags: &member.tags,
            restarting: member.back_within.is_some(),
        }
    }
}

impl<'a> InstanceJson<'a> {
    pub(super) fn of(http: &HttpState, listed: ListedInstance<'a>) -> Self {
        let offered = listed.one;
        let unhealthy_reason = offered.unhealthy_reason().map(|reason| match reason {
            UnhealthyReason::Status(status) => status.as_str().to_owned(),
            UnhealthyReason::Member(state) => format!("member_{state}"),
        });
        Self {
            member: &offered.member.name,
            member_id: offered.member.peer.id.to_string(),
            member_state: offered.member.state,
            evidence_ms: evidence_ms(http, &offered.member),
            healthy: offered.is_healthy(),
            old_keys: OldInstanceKeys::new(unhealthy_reason.clone()),
            unhealthy_reason,
            kept: offered.is_kept(),
            gets_calls: Some(listed.gets_calls),
            record: public_record(&offered.instance),
        }
    }
}

pub(super) fn partition(split: &Partition) -> PartitionJson<'_> {
    let zones =
        split.zones.iter().map(|(zone, (lost, kept))| (&**zone, PartitionSidesJson { lost: *lost, kept: *kept }));
    PartitionJson {
        lost: split.unreachable,
        kept: split.reachable,
        lost_names: &split.unreachable_names,
        kept_names: &split.reachable_names,
        zones: zones.collect(),
    }
}

pub(super) fn maintenance(maintenance: &Maintenance) -> MaintenanceJson<'_> {
    let left_ms = maintenance.until_ms.map(|until| until.saturating_sub(unix_ms()));
    MaintenanceJson { reason: &maintenance.reason, left_ms }
}

pub(super) fn check(local: &LocalCheck) -> CheckJson<'_> {
    CheckJson {
        id: &local.check.id,
        name: if local.check.name.is_empty() { &local.check.id } else { &local.check.name },
        kind: local.check.kind.as_str(),
        instance: local.instance.as_ref().map_or("", |key| key.as_str()),
        service: local.service.as_deref().unwrap_or_default(),
        status: local.level.as_str(),
        output: &local.output,
        notes: &local.check.notes,
        since_ms: unix_ms().saturating_sub(local.since_ms),
    }
}

pub(super) fn local_instance(local: &LocalInstance) -> LocalInstanceJson<'_> {
    LocalInstanceJson {
        record: &local.instance,
        checks: local.checks.iter().map(|local: &Arc<LocalCheck>| check(local)).collect(),
        external: local.external.is_some(),
        kept: local.is_saved,
        maintenance: local.maintenance.as_ref().map(maintenance),
    }
}
