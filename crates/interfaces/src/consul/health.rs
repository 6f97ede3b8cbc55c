//! `/v1/health`: instances with their checks.

use axum::extract::{Path, State};
use axum::response::Response;
use serde::ser::{Serialize, SerializeSeq as _, Serializer};

use super::ConsulApi;
use super::catalog::{on_node, services_on};
use super::conversion::uuid;
use super::filter::{CHECKS, ENTRIES, RequestFilter};
use super::query::ConsulQuery;
use super::shape::{ConsulCheck, ServiceEntry};
use tidings_agent_runtime::catalog::caller::{all_for_caller, for_caller};
use tidings_agent_runtime::catalog::index::WatchedSubject;
use tidings_agent_runtime::catalog::listing::{ListedInstance, listed};
use tidings_agent_runtime::formats::consul_original::nearest_name;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_core::records::InstanceStatus;

/// Kind of a cached response: all instances of a service. The next constant is the kind with passing instances only.
const ALL: u8 = 0;
const PASSING: u8 = 1;

/// The same for the rows of the catalog, which have the same index.
pub(super) const CATALOG_ROWS: u8 = 2;

/// The states by which checks are listed. The position of each is the kind of its cached response.
const STATES: [&str; 4] = ["any", "passing", "warning", "critical"];

pub(super) async fn service(
    State(api): State<ConsulApi>,
    Path(name): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    let filter = query.filter(&ENTRIES)?;
    let is_passing = query.parameters.flag("passing")?;
    let kind = if is_passing { PASSING } else { ALL };
    let name = nearest_name(&name);
    let (index, is_stale) = api.wait_for_service(&name, &query).await?;
    let matches = |entry: &ServiceEntry<'_>| query.meets_node_meta(&entry.node) && filter.matches(entry);
    if is_stale || query.is_pretty {
        let services = api.services_named(&name, &query);
        let mut entries: Vec<_> = services.iter().flat_map(|service| api.shapes.entries_for_callers(service)).collect();
        entries.retain(|one| (!is_passing || one.is_passing()) && query.has_tags(&one.service.tags) && matches(one));
        return if is_stale { query.stale_answer(&api, index, &entries) } else { Ok(query.answer(index, &entries)) };
    }
    let takes_all = filter.is_absent() && !query.asks_for_node_meta();
    let has_tags = query.tag_filter();
    Ok(query.shared_answer(&api, WatchedSubject::Service(&name), kind, index, || {
        api.shapes.health_text(&api.services_named(&name, &query), is_passing, |one, service| {
            has_tags(&one.instance) && (takes_all || matches(&api.shapes.entry_for_callers(one, service.kept())))
        })
    }))
}

pub(super) async fn checks(
    State(api): State<ConsulApi>,
    Path(name): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    let filter = query.filter(&CHECKS)?;
    let name = nearest_name(&name);
    let index = api.wait_for_change(WatchedSubject::Service(&name), &query).await?;
    let services = api.services_named(&name, &query);
    let entries = services.iter().flat_map(|service| api.shapes.entries(service));
    let entries = entries.filter(|entry| query.meets_node_meta(&entry.node));
    let checks = entries.flat_map(ServiceEntry::into_lone_checks);
    Ok(query.answer(index, &checks.filter(|check| filter.matches(check)).collect::<Vec<_>>()))
}

pub(super) async fn node(
    State(api): State<ConsulApi>,
    Path(name): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    let filter = query.filter(&CHECKS)?;
    let index = api.wait_for_change(WatchedSubject::All, &query).await?;
    let (services, members) = (all_for_caller(services_on(&api.shapes, &name)), api.http.reader.members());
    let mut checks = Vec::new();
    if let Some((node, on)) = on_node(&api.shapes, (&services, &members), &query.scope, &name) {
        if let Some(member) = members.iter().find(|member| uuid(member.peer.id) == node.id) {
            checks = api.shapes.member_checks(&node, member);
        }
        checks.extend(on.flat_map(ServiceEntry::into_lone_checks));
    }
    checks.retain(|check| filter.matches(check));
    Ok(query.answer(index, &checks))
}

pub(super) async fn state(
    State(api): State<ConsulApi>,
    Path(state): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    let Some((kind, _)) = (0..).zip(STATES).find(|(_, known)| *known == state) else {
        return Err(ErrorResponse::bad_request(format!("a state is any, passing, warning or critical, not {state:?}")));
    };
    let filter = query.filter(&CHECKS)?;
    let index = api.wait_for_change(WatchedSubject::Checks, &query).await?;
    let checks = ChecksInState { api: &api, state: &state, filter: &filter, query: &query };
    Ok(query.shared_answer(&api, WatchedSubject::Checks, kind, index, || query.json(&checks)))
}

/// The checks of the cluster that a request asks for. They are written service by service, so that only one is decoded
/// at a time.
struct ChecksInState<'a> {
    api: &'a ConsulApi,
    state: &'a str,
    filter: &'a RequestFilter,
    query: &'a ConsulQuery,
}

impl Serialize for ChecksInState<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { api, state, filter, query } = *self;
        let mut list = serializer.serialize_seq(None)?;
        let mut write = |check: ConsulCheck<'_>| {
            let is_wanted = (state == "any" || check.status == state) && filter.matches(&check);
            if is_wanted { list.serialize_element(&check) } else { Ok(()) }
        };
        for member in api.http.reader.members().iter() {
            let node = api.shapes.member(member);
            if query.meets_node_meta(&node) {
                api.shapes.member_checks(&node, member).into_iter().try_for_each(&mut write)?;
            }
        }
        // Only this agent's own instances can have a failing check while they pass.
        let (wants_passing, own) = (matches!(state, "any" | "passing"), api.shapes.own_id());
        let may_be_wanted = |one: &ListedInstance<'_>| {
            let passes = one.gets_calls && one.instance.status == InstanceStatus::Passing;
            wants_passing || !passes || one.member.peer.id == own
        };
        for service in api.http.within(&query.scope).services().into_iter().map(for_caller) {
            let entries = listed(&service).filter(may_be_wanted).map(|one| api.shapes.entry(one));
            let entries = entries.filter(|entry| query.meets_node_meta(&entry.node));
            entries.flat_map(ServiceEntry::into_lone_checks).try_for_each(&mut write)?;
        }
        list.end()
    }
}
