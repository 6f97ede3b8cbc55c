//! The requests with which clients of Eureka register, renew, change and cancel their instances.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;

use super::registration::{EurekaDetails, EurekaStatus, local_id, parse_registration, set_metadata};
use super::{EurekaApi, EurekaPath};
use crate::api::state::HttpState;
use crate::catalog::listing::has_lost_its_lease;
use crate::http::error_response::ErrorResponse;
use crate::http::query::QueryString;
use crate::http::request_json::read_in_time;
use crate::services::{Lease, LocalServiceError};
use tidings_core::records::{Instance, Key};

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
    let (id, details) = registered_here(&api.http, &named).map_err(|error| ErrorResponse::not_found(error.text))?;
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
    let (id, _) = registered_here(&api.http, &named)?;
    api.http.services.deregister(&id).await?;
    Ok(())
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
    let change = move |instance: &mut Instance| {
        if let Some(details) = EurekaDetails::of(instance) {
            EurekaDetails { overridden, status: stated.unwrap_or(details.status), ..details }.write(instance);
        }
    };
    http.services.update(&registered_here(http, named)?.0, change).await?;
    Ok(())
}

pub(super) async fn change_metadata(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    query: QueryString,
) -> Result<(), ErrorResponse> {
    let change = move |instance: &mut Instance| {
        // The token of this request must not be published.
        for key in query.names().filter(|key| *key != "token") {
            set_metadata(instance, key, query.value(key).unwrap_or_default());
        }
    };
    api.http.services.update(&registered_here(&api.http, &named)?.0, change).await?;
    Ok(())
}

/// The instance that a path names, if a client of Eureka has registered it at this agent.
fn registered_here(http: &HttpState, named: &EurekaPath) -> Result<(Key, EurekaDetails), ErrorResponse> {
    let id = local_id(&named.app, &named.id);
    if let Some(details) = http.services.instance(&id).and_then(|local| EurekaDetails::of(&local.instance)) {
        return Ok((id, details));
    }
    let service = http.reader.service(&named.app.to_lowercase());
    Err(match service.iter().flat_map(|service| service.all()).find(|one| one.instance.id == id) {
        Some(other) => {
            let text = format!("instance {:?} belongs to the agent {}; change it there", named.id, other.member.name);
            ErrorResponse::new(StatusCode::CONFLICT, text)
        }
        None => ErrorResponse::not_found(format!("no client of Eureka has registered {:?} here", named.id)),
    })
}
