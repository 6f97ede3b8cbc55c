//! Fills the types of `/v2` from the view and the registered services. Knows nothing of requests.

use std::borrow::Cow;
use std::sync::Arc;

use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;

use super::types::{
    CheckJson, InstanceJson, KeepReasonJson, MaintenanceJson, MemberJson, PartitionJson, RegistrationJson,
    SplitNamesJson, millis,
};
use crate::state::HttpState;
use tidings::internal::unix_ms;
use tidings_agent_runtime::catalog::listing::ListedInstance;
use tidings_agent_runtime::catalog::metadata::public_record;
use tidings_agent_runtime::http::error_response::versioned;
use tidings_agent_runtime::services::{LocalCheck, LocalInstance, Maintenance};
use tidings_agent_runtime::verdicts::calls::unhealthy_reason;
use tidings_agent_runtime::verdicts::successors::is_replaced_in;
use tidings_core::effect::Partition;
use tidings_core::ledger::{IdSpace, NamedLease};
use tidings_core::membership::Member;
use tidings_core::records::Instance;
use tidings_core::view::Service;

/// A response with the status 200.
pub(crate) fn ok(body: &impl Serialize) -> Response {
    versioned(StatusCode::OK, body)
}

/// The time in milliseconds since a member was last heard from; `None` for this agent's own member.
pub(super) fn evidence_ms(http: &HttpState, member: &Member) -> Option<u64> {
    if member.peer.id == http.registry.id() { None } else { http.registry.seam().age(&member.last_heard).map(millis) }
}

pub(super) fn member_json(http: &HttpState, member: &Member) -> MemberJson {
    MemberJson {
        member: Arc::clone(&member.name),
        member_id: member.peer.id.to_string(),
        identity: http.registry.identity_of(member.peer.id),
        addr: member.peer.addr,
        zone: Arc::clone(&member.zone),
        state: member.state,
        ended: member.has_ended,
        is_self: member.peer.id == http.registry.id(),
        is_agent: http.services.with_writes(|writes| writes.instances().is_agent(member.peer.id)),
        evidence_ms: evidence_ms(http, member),
        generation: member.peer.generation.to_string(),
        software: Arc::clone(&member.software),
        wire: [member.wire.0, member.wire.1],
        tags: member.tags.clone(),
        restarting: member.back_within.is_some(),
        stall_figure_ms: None,
        large_records_bytes: None,
        heard_from: None,
        addr_unreached: false,
        replaced: false,
        fault: None,
    }
}

/// The figure is no part of the view, so events and fingerprints do not have it.
pub(super) fn member_with_stall_figure(http: &HttpState, member: &Member) -> MemberJson {
    MemberJson {
        stall_figure_ms: http.registry.seam().stall_figure(member.peer.id).map(millis),
        ..member_with_troubles(http, member)
    }
}

/// Adds what only this agent has noticed about the member. Events and fingerprints do not have that either.
pub(super) fn member_with_troubles(http: &HttpState, member: &Member) -> MemberJson {
    let (troubles, id) = (http.registry.seam().member_troubles(), member.peer.id);
    MemberJson {
        large_records_bytes: troubles.large_owners.get(&id).copied(),
        heard_from: troubles.heard_elsewhere.get(&id).copied(),
        addr_unreached: troubles.is_own_address_unreached && id == http.registry.id(),
        ..member_told_apart(http, member)
    }
}

/// Adds whether the member was replaced. That is no part of the fingerprint.
pub(super) fn member_told_apart(http: &HttpState, member: &Member) -> MemberJson {
    MemberJson { replaced: is_replaced_in(member, &http.reader.members()), ..member_json(http, member) }
}

pub(super) fn instance_json(http: &HttpState, listed: ListedInstance<'_>) -> InstanceJson {
    let (offered, zone) = (listed.one, tidings::select::zone_of(listed.one));
    InstanceJson {
        member: Arc::clone(&offered.member.name),
        member_id: offered.member.peer.id.to_string(),
        member_state: offered.member.state,
        evidence_ms: evidence_ms(http, &offered.member),
        healthy: offered.is_healthy(),
        unhealthy_reason: unhealthy_reason(offered),
        kept: offered.is_kept(),
        gets_calls: listed.gets_calls,
        scaled_weight: offered.instance.unscaled_weight().map(|_| offered.instance.weight),
        inherited_zone: (offered.instance.zone.is_none() && !zone.is_empty()).then(|| zone.to_owned()),
        entry_zone: is_entry(&offered.instance).then(|| zone.to_owned()),
        origin: offered.instance.origin.clone(),
        record: record(&offered.instance),
    }
}

pub(super) fn is_entry(instance: &Instance) -> bool {
    IdSpace::of(instance).is_some() && NamedLease::of(instance).is_none()
}

/// The record without private metadata. It is copied only if it has some.
pub(super) fn record(instance: &Arc<Instance>) -> Arc<Instance> {
    match public_record(instance) {
        Cow::Borrowed(_) => Arc::clone(instance),
        Cow::Owned(public) => Arc::new(public),
    }
}

pub(super) fn keep_reason(service: &Service) -> Option<KeepReasonJson> {
    service.kept().map(|reason| KeepReasonJson(reason.as_str().into()))
}

pub(super) fn partition(split: &Partition) -> PartitionJson {
    PartitionJson {
        lost: split.unreachable,
        kept: split.reachable,
        lost_names: SplitNamesJson(split.unreachable_names.clone()),
        kept_names: SplitNamesJson(split.reachable_names.clone()),
        zones: split.into(),
    }
}

pub(super) fn maintenance(maintenance: &Maintenance) -> MaintenanceJson {
    let left_ms = maintenance.until_ms.map(|until| until.saturating_sub(unix_ms()));
    MaintenanceJson { reason: Arc::clone(&maintenance.reason), left_ms }
}

pub(super) fn check(local: &LocalCheck) -> CheckJson {
    CheckJson {
        id: Arc::clone(&local.check.id),
        name: Arc::clone(if local.check.name.is_empty() { &local.check.id } else { &local.check.name }),
        kind: local.check.kind.as_str().into(),
        instance: local.instance.as_ref().map_or("", |key| key.as_str()).to_owned(),
        service: local.service.clone().unwrap_or_default(),
        status: local.level,
        output: Arc::clone(&local.output),
        notes: Arc::clone(&local.check.notes),
        since_ms: unix_ms().saturating_sub(local.since_ms),
    }
}

pub(crate) fn local_instance(local: &LocalInstance) -> RegistrationJson {
    RegistrationJson {
        record: Arc::clone(&local.instance),
        checks: local.checks.iter().map(|local| check(local)).collect(),
        external: local.external.is_some(),
        kept: local.is_saved,
        maintenance: local.maintenance.as_ref().map(maintenance),
    }
}
