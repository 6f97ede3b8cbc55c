//! Tells which instances of a service hold a key.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;

use super::V2Api;
use super::json::{self, ok};
use super::query::V2Query;
use super::types::KeyOwnerJson;
use tidings::ServiceInstance;
use tidings::internal::KeyOwners;
use tidings::select::{InstanceRef, PickError, Selector};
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
    // The workers' selector may name other namespaces and groups than the request.
    let service = api.http.within(&query.scope.whole_region()).service(&name).ok_or_else(nobody)?;
    let (namespace, group) = query.scope.namespace_and_group();
    let owners = KeyOwners::of(&service, &Selector::new().namespace(namespace).group(group));
    let replicas = owners.replicas(key.as_bytes()).map_err(no_owner)?.ok_or_else(nobody)?;
    let service = for_caller(service);
    let as_listed = |workers: &[ServiceInstance]| -> Vec<_> {
        let find = |worker| listed(&service).find(|one| InstanceRef::of(one) == worker);
        workers.iter().map(InstanceRef::of).filter_map(find).collect()
    };
    let (holders, receivers) = (as_listed(&replicas.holders), as_listed(&replicas.receivers));
    let owner = *holders.first().ok_or_else(nobody)?;
    if owner.is_out_of_reach() {
        let (instance, member) = (&owner.instance, &owner.member.name);
        return Err(ErrorResponse::not_found(format!(
            "the owner of the key is {} of {member}, but its address {} is on the loopback of another machine; ask \
             there, or let the workers register addresses that other machines reach",
            instance.id, instance.address
        )));
    }
    Ok(ok(&KeyOwnerJson {
        stale: api.http.why_outdated().is_some(),
        service: Arc::clone(service.name()),
        key: key.to_owned(),
        owner: json::instance_json(&api.http, owner),
        holders: holders.iter().map(|one| json::instance_json(&api.http, *one)).collect(),
        receivers: receivers.iter().map(|one| json::instance_json(&api.http, *one)).collect(),
        away: replicas.away,
    }))
}

fn no_owner(why: PickError) -> ErrorResponse {
    ErrorResponse::not_found(why.to_string()).with_code("no_owner")
}
