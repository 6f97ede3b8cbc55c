//! The requests with which clients of Eureka register, renew, change and cancel their instances.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use tokio::time::Instant;

use super::registration::{EurekaDetails, EurekaStatus, local_id, parse_registration};
use super::{EurekaApi, EurekaPath};
use crate::state::HttpState;
use tidings::internal::operator::InstanceEdit;
use tidings_agent_runtime::catalog::listing::has_lost_its_lease;
use tidings_agent_runtime::catalog::metadata::set_metadata;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::http::request_json::read_in_time;
use tidings_agent_runtime::services::owner::InstanceChange;
use tidings_agent_runtime::services::requester::require_service;
use tidings_agent_runtime::services::{Lease, LocalServiceError};
use tidings_core::ledger::{IdSpace, Replica, Retention, SharedId};
use tidings_core::own::{FieldChange, OperatorChanges};
use tidings_core::records::{Instance, Key};
use tidings_registrations::ledger::Removal;

pub(super) async fn register(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    RawQuery(query): RawQuery,
    body: Body,
) -> Result<StatusCode, ErrorResponse> {
    let (http, parameters) = (&api.http, named.parameters(query.as_deref())?);
    let mut instance = parse_registration(&named.app, &read_in_time(body, &http.counters).await?)?;
    [instance.namespace, instance.group] = ["namespace", "group"].map(|name| parameters.text(name).map(Arc::from));
    let is_another = |old: &Instance| {
        let is_of_other_scope = (&old.namespace, &old.group) != (&instance.namespace, &instance.group);
        EurekaDetails::of(old).is_none() || (is_of_other_scope && !has_lost_its_lease(old))
    };
    if http.services.instance(&instance.id).is_some_and(|local| is_another(&local.instance)) {
        return Err(LocalServiceError::IdInUse { id: instance.id.to_string() }.into());
    }
    let details = EurekaDetails::of(&instance).expect("the parser has written them");
    // Clients look instances up by these names, in any case.
    for vip in details.vip.split(',').chain(details.secure_vip.split(',')).filter(|vip| !vip.is_empty()) {
        require_service(&vip.to_lowercase())?;
    }
    api.note_instance_of_client(&instance);
    if http.services.instance(&instance.id).is_some_and(|local| is_newer(&local.instance, &details)) {
        http.services.renew_lease(&instance.id).await?;
        return Ok(StatusCode::NO_CONTENT);
    }
    let lease = Lease { ttl: Duration::from_secs(details.duration_s), deregister_after: http.apis.deregister_after };
    http.services.register_leased(instance, lease).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// As in Eureka, a delayed registration does not undo a later one of a client that still runs.
fn is_newer(present: &Instance, stated: &EurekaDetails) -> bool {
    let is_later = |present: EurekaDetails| stated.dirty_ms > 0 && present.dirty_ms > stated.dirty_ms;
    !has_lost_its_lease(present) && EurekaDetails::of(present).is_some_and(is_later)
}

/// Renews a lease. Status 404 makes the client register again.
pub(super) async fn heartbeat(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    query: QueryString,
) -> Result<(), ErrorResponse> {
    let id = local_id(&named.app, &named.id);
    take_over_if_drained(&api.http, &id).await?;
    let local = api.http.services.instance(&id).inspect(|local| api.note_instance_of_client(&local.instance));
    let details = local.and_then(|local| EurekaDetails::of(&local.instance));
    let details = details
        .ok_or_else(|| ErrorResponse::not_found(format!("no client of Eureka has registered {:?} here", named.id)))?;
    let dirty_ms = query.text("lastDirtyTimestamp").and_then(|text| text.parse::<u64>().ok());
    if details.dirty_ms > 0 && dirty_ms > Some(details.dirty_ms) {
        return Err(ErrorResponse::not_found("the instance has changed since it was registered; register it again"));
    }
    Ok(api.http.services.renew_lease(&id).await?)
}

/// A client that changes its agent registers again there, and that would end a drain.
async fn take_over_if_drained(http: &HttpState, id: &Key) -> Result<(), LocalServiceError> {
    if http.services.instance(id).is_some() {
        return Ok(());
    }
    let copies = http.services.current_with_prefix(&SharedId::prefix_of_name(IdSpace::Eureka, id.as_str()));
    let [copy] = &copies[..] else { return Ok(()) };
    let mut instance = Arc::unwrap_or_clone(copy.instance.unpack());
    let Some(details) = EurekaDetails::of(&instance).filter(|_| OperatorChanges::of(&instance).is_draining) else {
        return Ok(());
    };
    let lease = Lease { ttl: Duration::from_secs(details.duration_s), deregister_after: http.apis.deregister_after };
    details.write(&mut instance);
    http.services.move_drained(instance, lease).await
}

pub(super) async fn cancel(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    RawQuery(query): RawQuery,
) -> Result<(), ErrorResponse> {
    let http = &api.http;
    match named_copy(http, &named).await {
        Ok(copy) => Ok(http.services.remove_instance(&copy.instance.unpack(), http.asker()).await?),
        Err(unknown) if unknown.status == StatusCode::NOT_FOUND => {
            // The answer must stay true if an agent returns with the instance.
            let (key, scope) = (local_id(&named.app, &named.id), named.parameters(query.as_deref())?);
            let id = SharedId::new(IdSpace::Eureka, key.as_str(), scope.text("namespace"), scope.text("group"));
            let removals = vec![Removal::Id(id, Retention::Brief)];
            http.services.remove_of_service(&named.app.to_lowercase(), removals, http.asker()).await?;
            Err(unknown)
        }
        Err(error) => Err(error),
    }
}

pub(super) async fn set_override(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    query: QueryString,
) -> Result<(), ErrorResponse> {
    let value = query.text("value").ok_or_else(|| ErrorResponse::bad_request("add ?value=STATUS"))?;
    change_status(&api.http, &named, EurekaStatus::parse(value)?, None).await
}

pub(super) async fn remove_override(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    query: QueryString,
) -> Result<(), ErrorResponse> {
    let stated = query.text("value").map(EurekaStatus::parse).transpose()?;
    change_status(&api.http, &named, EurekaStatus::Unknown, stated).await
}

async fn change_status(
    http: &HttpState,
    named: &EurekaPath,
    overridden: EurekaStatus,
    stated: Option<EurekaStatus>,
) -> Result<(), ErrorResponse> {
    let copy = named_copy(http, named).await?;
    let before = copy.instance.unpack();
    let details = EurekaDetails::of(&before).unwrap_or_default();
    let status = stated.unwrap_or(details.status);
    // The status that the client states is a part of its registration.
    if status != details.status {
        let mut after = Instance::clone(&before);
        EurekaDetails { overridden, status, ..details }.write(&mut after);
        let edit = InstanceEdit { status: Some(after.status.clone()), ..difference(&before, after) };
        http.services.change_shared(&copy, InstanceChange::Edit(edit), http.asker()).await?;
    }
    let change = FieldChange::Override(overridden.known());
    http.services.state_change(Instance::clone(&before), change, http.asker()).await?;
    Ok(())
}

pub(super) async fn change_metadata(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    query: QueryString,
) -> Result<(), ErrorResponse> {
    let copy = named_copy(&api.http, &named).await?;
    let before = copy.instance.unpack();
    let mut after = Instance::clone(&before);
    // The token of this request must not be published.
    for key in query.names().filter(|key| *key != "token") {
        set_metadata(&mut after, key, query.value(key).unwrap_or_default());
    }
    api.http.services.change_shared(&copy, InstanceChange::Edit(difference(&before, after)), api.http.asker()).await?;
    Ok(())
}

/// The metadata that a change has set, and the fields that follow from it.
fn difference(before: &Instance, after: Instance) -> InstanceEdit {
    InstanceEdit {
        meta: after.meta.into_iter().filter(|(key, value)| before.meta.get(key) != Some(value)).collect(),
        weight: Some(after.weight).filter(|weight| *weight != before.weight),
        zone: after.zone.filter(|zone| Some(zone) != before.zone.as_ref()),
        version: after.version.filter(|version| Some(version) != before.version.as_ref()),
        ..InstanceEdit::default()
    }
}

/// The instance that a path names, if a client of Eureka has registered it at any agent.
async fn named_copy(http: &HttpState, named: &EurekaPath) -> Result<Replica, ErrorResponse> {
    let in_any_scope = SharedId::prefix_of_name(IdSpace::Eureka, local_id(&named.app, &named.id).as_str());
    if http.services.current_with_prefix(&in_any_scope).is_empty() {
        // The client may have registered at another agent just now.
        http.services.wait_for_gossip(Instant::now()).await;
    }
    let copies = http.services.current_with_prefix(&in_any_scope);
    let own = copies.iter().find(|copy| copy.holder == http.registry.id());
    match own.map_or(&copies[..], std::slice::from_ref) {
        [copy] => Ok(copy.clone()),
        [] if http.why_outdated().is_some() => Err(http.cannot_tell()),
        [] => Err(ErrorResponse::not_found(format!("no client of Eureka has registered {:?}", named.id))),
        _ => {
            let text = format!("{:?} is registered in several namespaces or groups; change it at its agent", named.id);
            Err(ErrorResponse::new(StatusCode::CONFLICT, text))
        }
    }
}
