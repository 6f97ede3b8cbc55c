//! `/v1/query/SERVICE/execute`: each service is a prepared query of its own name, which fails over to other regions.

use axum::extract::{Path, State};
use axum::response::Response;
use serde::Serialize;
use serde_json::{Value, json};

use super::ConsulApi;
use super::query::ConsulQuery;
use super::shape::ServiceEntry;
use tidings_agent_runtime::catalog::listing::listed;
use tidings_agent_runtime::catalog::regions::region_of;
use tidings_agent_runtime::formats::consul_original::nearest_name;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_core::view::scope::LookupRegion;

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct QueryResult<'a> {
    service: &'a str,
    nodes: Vec<ServiceEntry<'a>>,
    #[serde(rename = "DNS")]
    dns: Value,
    datacenter: &'a str,
    failovers: usize,
}

pub(super) async fn execute(
    State(api): State<ConsulApi>,
    Path(name): Path<String>,
    mut query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    let limit = match query.parameters.text("limit") {
        None | Some("0") => usize::MAX,
        Some(text) => text.parse().map_err(|_| ErrorResponse::bad_request(format!("limit is no number: {text:?}")))?,
    };
    if *query.scope.lookup_region() == LookupRegion::Home {
        query.scope = query.scope.failover();
    }
    let name = nearest_name(&name);
    let (index, is_stale) = api.wait_for_service(&name, &query).await?;
    let services = api.services_named(&name, &query);
    let mut nodes: Vec<_> = services.iter().flat_map(|service| api.shapes.entries_for_callers(service)).collect();
    nodes.retain(|entry| entry.checks.iter().all(|check| check.status != "critical"));
    if is_stale && nodes.is_empty() {
        return Err(api.http.cannot_tell());
    }
    // Clients call the first one, so Consul shuffles them.
    let turn = api.next_turn() % nodes.len().max(1);
    nodes.rotate_left(turn);
    nodes.truncate(limit);
    let region = services.iter().flat_map(listed).find(|one| one.gets_calls).and_then(|one| region_of(one.one));
    let place = api.http.reader.failover_order().iter().position(|name| Some(name) == region);
    let failovers = place.filter(|_| *query.scope.lookup_region() == LookupRegion::Failover).map_or(0, |at| at + 1);
    let datacenter = region.unwrap_or(&api.http.datacenter);
    let dns = json!({ "TTL": "" });
    Ok(query.answer(index, &QueryResult { service: &name, nodes, dns, datacenter, failovers }))
}
