//! Tells which instance of a service owns a key.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;

use super::V2Api;
use super::json::{self, ok};
use super::query::V2Query;
use super::types::KeyOwnerJson;
use tidings::select::shard::owner_of;
use tidings_agent_runtime::catalog::caller::for_caller;
use tidings_agent_runtime::catalog::listing::listed;
use tidings_agent_runtime::http::error_response::{ErrorResponse, check_service};

pub(super) async fn owner(
    State(api): State<V2Api>,
    Path(name): Path<String>,
    query: V2Query,
) -> Result<Response, ErrorResponse> {
    check_service(&name)?;
    let key = query.parameters.value("key");
    let key = key.ok_or_else(|| ErrorResponse::bad_request("give the key whose owner you want, as in ?key=user-17"))?;
    let nobody = || match api.http.knows_nothing() {
        true => api.http.cannot_tell(),
        false => ErrorResponse::not_found(format!("{name:?} has no healthy instance, so no key has an owner")),
    };
    let service = api.http.within(&query.scope).service(&name).map(for_caller).ok_or_else(nobody)?;
    let owner = owner_of(&service, key.as_bytes()).ok_or_else(nobody)?;
    let owner =
        listed(&service).find(|one| one.member.peer.id == owner.member.peer.id && one.instance.id == owner.instance.id);
    Ok(ok(&KeyOwnerJson {
        stale: api.http.why_outdated().is_some(),
        service: Arc::clone(service.name()),
        key: key.to_owned(),
        owner: json::instance_json(&api.http, owner.ok_or_else(nobody)?),
    }))
}
