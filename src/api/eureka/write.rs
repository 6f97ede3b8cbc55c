//! The requests with which clients of Eureka register, renew, change and cancel their instances.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use tokio::time::Instant;

use super::registration::{EurekaDetails, EurekaStatus, local_id, parse_registration};
use super::{EurekaApi, EurekaPath};
use crate::api::state::HttpState;
use crate::catalog::listing::{has_lost_its_lease, listed};
use crate::catalog::metadata::set_metadata;
use crate::http::error_response::ErrorResponse;
use crate::http::query::QueryString;
use crate::http::request_json::read_in_time;
use crate::services::{Lease, LocalServiceError};
use tidings::driver::operator::InstanceEdit;
use tidings_core::records::Instance;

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
    let mut details = EurekaDetails::of(&instance).expect("the parser has written them");
    if let Some(overridden) = earlier_override(http, &instance) {
        details.overridden = overridden;
        details.write(&mut instance);
    }
    let lease = Lease { ttl: Duration::from_secs(details.duration_s), deregister_after: http.apis.deregister_after };
    http.services.register_leased(instance, lease).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The override that an operator has set for this instance, here or at the agent from which its client comes.
fn earlier_override(http: &HttpState, instance: &Instance) -> Option<EurekaStatus> {
    let earlier = http.services.latest_copy(instance).filter(|copy| !has_lost_its_lease(&copy.instance))?;
    let details = EurekaDetails::of(&earlier.instance)?;
    (details.overridden != EurekaStatus::Unknown).then_some(details.overridden)
}

/// Renews a lease. Status 404 makes the client register again.
pub(super) async fn heartbeat(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    query: QueryString,
) -> Result<(), ErrorResponse> {
    let id = local_id(&named.app, &named.id);
    let details = api.http.services.instance(&id).and_then(|local| EurekaDetails::of(&local.instance));
    let details = details
        .ok_or_else(|| ErrorResponse::not_found(format!("no client of Eureka has registered {:?} here", named.id)))?;
    let dirty_ms = query.text("lastDirtyTimestamp").and_then(|text| text.parse::<u64>().ok());
    if details.dirty_ms > 0 && dirty_ms > Some(details.dirty_ms) {
        return Err(ErrorResponse::not_found("the instance has changed since it was registered; register it again"));
    }
    Ok(api.http.services.renew_lease(&id).await?)
}

pub(super) async fn cancel(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
) -> Result<(), ErrorResponse> {
    let instance = named_instance(&api.http, &named).await?;
    Ok(api.http.services.withdraw_everywhere([instance], api.http.asker()).await?)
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
    let edit = move |before: &Instance| {
        let details = EurekaDetails::of(before).unwrap_or_default();
        let mut after = before.clone();
        EurekaDetails { overridden, status: stated.unwrap_or(details.status), ..details }.write(&mut after);
        InstanceEdit { status: Some(after.status.clone()), ..difference(before, after) }
    };
    let instance = named_instance(http, named).await?;
    Ok(http.services.edit_everywhere(&instance, edit, http.asker()).await?)
}

pub(super) async fn change_metadata(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    query: QueryString,
) -> Result<(), ErrorResponse> {
    // The token of this request must not be published.
    let keys = query.names().filter(|key| *key != "token");
    let entries: Vec<_> = keys.map(|key| (key.to_owned(), query.value(key).unwrap_or_default().to_owned())).collect();
    let edit = move |before: &Instance| {
        let mut after = before.clone();
        entries.iter().for_each(|(key, value)| set_metadata(&mut after, key, value));
        difference(before, after)
    };
    let instance = named_instance(&api.http, &named).await?;
    Ok(api.http.services.edit_everywhere(&instance, edit, api.http.asker()).await?)
}

/// The metadata that a change has set, and the fields that follow from it.
fn difference(before: &Instance, after: Instance) -> InstanceEdit {
    InstanceEdit {
        status: None,
        meta: after.meta.into_iter().filter(|(key, value)| before.meta.get(key) != Some(value)).collect(),
        weight: Some(after.weight).filter(|weight| *weight != before.weight),
        zone: after.zone.filter(|zone| Some(zone) != before.zone.as_ref()),
        version: after.version.filter(|version| Some(version) != before.version.as_ref()),
    }
}

/// The instance that a path names, if a client of Eureka has registered it at any agent.
async fn named_instance(http: &HttpState, named: &EurekaPath) -> Result<Arc<Instance>, ErrorResponse> {
    let id = local_id(&named.app, &named.id);
    let is_of_eureka = |instance: &Arc<Instance>| instance.id == id && EurekaDetails::of(instance).is_some();
    if let Some(here) = http.services.instance(&id).map(|local| Arc::clone(&local.instance)).filter(is_of_eureka) {
        return Ok(here);
    }
    let elsewhere = || -> Vec<Arc<Instance>> {
        let service = http.reader.service(&named.app.to_lowercase());
        service.iter().flat_map(listed).map(|one| Arc::clone(&one.instance)).filter(is_of_eureka).collect()
    };
    if elsewhere().is_empty() {
        // The client may have registered at another agent just now.
        http.services.wait_for_gossip(Instant::now()).await;
    }
    match &elsewhere()[..] {
        [instance] => Ok(Arc::clone(instance)),
        [] if http.knows_nothing() => Err(http.cannot_tell()),
        [] => Err(ErrorResponse::not_found(format!("no client of Eureka has registered {:?}", named.id))),
        _ => {
            let text = format!("{:?} is registered in several namespaces or groups; change it at its agent", named.id);
            Err(ErrorResponse::new(StatusCode::CONFLICT, text))
        }
    }
}
