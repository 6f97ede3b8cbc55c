//! `/v1/catalog`: nodes and the instances on them, healthy or not.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use serde_json::Value;

use super::conversion::{ConsulShapes, is_on_external_node, uuid};
use super::filter::{INSTANCES, NODES, ROWS};
use super::health::CATALOG_ROWS;
use super::query::ConsulQuery;
use super::shape::{CatalogService, ConsulNode, ConsulService, ServiceEntry};
use super::summaries::TaggedName;
use super::unshared::UnsharedExternals;
use super::warnings::{CATALOG_FIELDS, CATALOG_SERVICE_FIELDS, require_check_or_known_fields};
use super::{ConsulApi, register};
use crate::state::HttpState;
use tidings_agent_runtime::catalog::index::WatchedSubject;
use tidings_agent_runtime::catalog::listing::{ListedInstance, listed, services_with};
use tidings_agent_runtime::catalog::regions::other_regions;
use tidings_agent_runtime::checks::{Check, CheckKind};
use tidings_agent_runtime::formats::consul_original::nearest_name;
use tidings_agent_runtime::formats::json_body::JsonBody;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::owner::InstanceChange;
use tidings_agent_runtime::services::{
    EXTERNAL_NODE, ExistingInstance, ExternalNode, LocalInstance, LocalServiceError,
};
use tidings_core::ledger::{Replica, SharedId};
use tidings_core::membership::NodeId;
use tidings_core::records::Key;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Members, Service, ServiceInstance};
use tidings_registrations::ledger::Removal;

pub(super) async fn services(State(api): State<ConsulApi>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    let filter = query.filter(&ROWS)?;
    let index = api.wait_for_change(WatchedSubject::Services, &query).await?;
    let takes_all = filter.is_absent() && !query.asks_for_node_meta();
    let is_wanted =
        |entry: ServiceEntry<'_>| query.meets_node_meta(&entry.node) && filter.matches(&CatalogService::from(entry));
    Ok(query.shared_answer(&api, WatchedSubject::Services, 0, index, || {
        let tagged = if takes_all {
            api.shapes.summaries.tags.within(&query.scope, |part| TaggedName::of(part, |_| true))
        } else {
            let wanted = |service| Arc::new(TaggedName::of(&service, |offered| is_wanted(api.shapes.entry(offered))));
            api.http.within(&query.scope).services().into_iter().map(wanted).collect()
        };
        query.json(&TaggedName::merged(&tagged))
    }))
}

pub(super) async fn service(
    State(api): State<ConsulApi>,
    Path(name): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    let filter = query.filter(&ROWS)?;
    let name = nearest_name(&name);
    let (index, is_stale) = api.wait_for_service(&name, &query).await?;
    let matches =
        |entry: ServiceEntry<'_>| query.meets_node_meta(&entry.node) && filter.matches(&CatalogService::from(entry));
    if is_stale || query.is_pretty {
        let services = api.services_named(&name, &query);
        let entries = services.iter().flat_map(|service| api.shapes.entries(service));
        let wanted = entries.filter(|entry| query.has_tags(&entry.service.tags) && matches(entry.clone()));
        let rows: Vec<_> = wanted.map(CatalogService::from).collect();
        return if is_stale { query.stale_answer(&api, index, &rows) } else { Ok(query.answer(index, &rows)) };
    }
    let takes_all = filter.is_absent() && !query.asks_for_node_meta();
    let has_tags = query.tag_filter();
    Ok(query.shared_answer(&api, WatchedSubject::Service(&name), CATALOG_ROWS, index, || {
        let is_wanted =
            |one: ListedInstance<'_>| has_tags(&one.instance) && (takes_all || matches(api.shapes.entry(one)));
        api.shapes.catalog_text(&api.services_named(&name, &query), is_wanted)
    }))
}

pub(super) async fn nodes(State(api): State<ConsulApi>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    let filter = query.filter(&NODES)?;
    let index = api.wait_for_change(WatchedSubject::Members, &query).await?;
    let members = api.http.reader.members();
    let services = api.shapes.external_services();
    let mut nodes: Vec<ConsulNode<'_>> = members.iter().map(|member| api.shapes.member(member)).collect();
    nodes.extend(api.shapes.external_nodes(&services));
    nodes.retain(|node| query.meets_node_meta(node) && filter.matches(node));
    nodes.sort_by(|a, b| a.node.cmp(&b.node));
    Ok(query.answer(index, &nodes))
}

/// The services among which [`on_node`] finds the instances of a node.
pub(super) fn services_on(shapes: &ConsulShapes, asked: &str) -> Vec<Arc<Service>> {
    let members = shapes.reader.members();
    let is_named = |name: &str| name.eq_ignore_ascii_case(asked);
    let named = members.iter().filter(|member| is_named(&member.name) || is_named(&uuid(member.peer.id)));
    let named: Vec<_> = named.map(|member| member.peer.id).collect();
    // The holder of an entry in a hand-over may have left the list of members.
    services_with(&shapes.reader, |one| {
        (one.instance.is_shared() && is_named(&one.member.name))
            || named.contains(&one.member.peer.id)
            || is_on_external_node(one)
    })
}

/// Finds a node by name or id. Returns it with its instances in the requested scope; `None` if there is no such node.
/// The case of the name matters only if a member has exactly this name.
pub(super) fn on_node<'a>(
    shapes: &'a ConsulShapes,
    (services, members): (&'a [Arc<Service>], &'a Members),
    scope: &LookupScope,
    asked: &str,
) -> Option<(ConsulNode<'a>, impl Iterator<Item = ServiceEntry<'a>> + use<'a>)> {
    let is_exact = members.iter().any(|member| *member.name == *asked);
    let is_it = |node: &ConsulNode<'_>| match is_exact {
        true => node.node == asked,
        false => node.node.eq_ignore_ascii_case(asked) || node.id.eq_ignore_ascii_case(asked),
    };
    // To make a node takes long, and all plain instances of a member have the same one.
    let mut is_of_member = BTreeMap::new();
    let mut is_on_it = |one: &ServiceInstance| {
        let is_there = || is_it(&shapes.node_of(one));
        let has_own_node = one.instance.origin.is_some() || one.instance.meta.contains_key(EXTERNAL_NODE);
        if has_own_node { is_there() } else { *is_of_member.entry(Arc::as_ptr(&one.member)).or_insert_with(is_there) }
    };
    let mut on: Vec<_> = services.iter().flat_map(listed).filter(|one| is_on_it(one.one)).collect();
    let node = members.iter().map(|member| shapes.member(member)).find(is_it);
    let node = node.or_else(|| Some(shapes.node_of(on.first()?.one)))?;
    on.retain(|offered| scope.takes_instance(&offered.instance));
    Some((node, on.into_iter().map(|offered| shapes.entry(offered))))
}

pub(super) async fn node(
    State(api): State<ConsulApi>,
    Path(name): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    #[derive(Serialize)]
    #[serde(rename_all = "PascalCase")]
    struct Answer<'a> {
        node: ConsulNode<'a>,
        services: BTreeMap<String, ConsulService<'a>>,
    }
    let filter = query.filter(&INSTANCES)?;
    let index = api.wait_for_change(WatchedSubject::All, &query).await?;
    let (services, members) = (services_on(&api.shapes, &name), api.http.reader.members());
    let Some((node, on)) = on_node(&api.shapes, (&services, &members), &query.scope, &name) else {
        return Ok(query.answer(index, &Value::Null));
    };
    let on = on.map(|entry| entry.service).filter(|service| filter.matches(service));
    let services = on.map(|service| (service.id.to_string(), service)).collect();
    Ok(query.answer(index, &Answer { node, services }))
}

pub(super) async fn node_services(
    State(api): State<ConsulApi>,
    Path(name): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    #[derive(Serialize)]
    #[serde(rename_all = "PascalCase")]
    struct Answer<'a> {
        node: Option<ConsulNode<'a>>,
        services: Vec<ConsulService<'a>>,
    }
    let filter = query.filter(&INSTANCES)?;
    let index = api.wait_for_change(WatchedSubject::All, &query).await?;
    let (services, members) = (services_on(&api.shapes, &name), api.http.reader.members());
    let (node, on) = on_node(&api.shapes, (&services, &members), &query.scope, &name).unzip();
    let on = on.into_iter().flatten().map(|entry| entry.service);
    let services = on.filter(|service| filter.matches(service)).collect();
    Ok(query.answer(index, &Answer { node, services }))
}

pub(super) async fn datacenters(State(api): State<ConsulApi>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    let index = api.wait_for_change(WatchedSubject::Members, &query).await?;
    let names: Vec<_> = [Arc::clone(&api.http.datacenter)].into_iter().chain(other_regions(&api.http.reader)).collect();
    Ok(query.answer(index, &names))
}

/// Registers an instance on an external node. For this agent's own node it works like a registration at the agent.
pub(super) async fn register(
    State(ConsulApi { http, warnings, .. }): State<ConsulApi>,
    query: Result<ConsulQuery, ErrorResponse>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let query = query?;
    let body = JsonBody::of(&said)?;
    let mut definition = register::catalog(&http, body, query.parameters.value("ns"))?;
    require_check_or_known_fields(&definition, body, CATALOG_FIELDS)?;
    if let Ok(Some(service)) = body.object("service") {
        require_check_or_known_fields(&definition, service, CATALOG_SERVICE_FIELDS)?;
    }
    warnings.examine_node(body);
    // A check that is registered again keeps its level. But clients of the catalog report a new level by registering
    // the check again.
    let told = |check: &Check| {
        (check.kind == CheckKind::Told && !check.id.is_empty()).then(|| (check.id.clone(), check.initial))
    };
    definition.reports = definition.checks.iter().filter_map(told).collect();
    http.services.register(definition, ExistingInstance::KeepChecks).await?;
    Ok(query.local(&true))
}

/// Removes one check of this agent, one instance, or all instances of an external node.
pub(super) async fn deregister(
    State(ConsulApi { http, unshared, .. }): State<ConsulApi>,
    query: Result<ConsulQuery, ErrorResponse>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let query = query?;
    let body = JsonBody::of(&said)?;
    let node = body.text("node")?.ok_or_else(|| ErrorResponse::bad_request("Node is missing"))?;
    if let Some(check) = body.text("checkid")? {
        let removed = match check_on(&http, node, check) {
            Some(id) => http.services.remove_check(&id).await,
            None => return check_no_other_holder(&http, node, check).map(|()| query.local(&true)),
        };
        return match removed {
            Ok(()) | Err(LocalServiceError::UnknownCheck { .. }) => Ok(query.local(&true)),
            Err(error) => Err(error.into()),
        };
    }
    let service_id = body.text("serviceid")?;
    // To another agent, this agent's node is an external one.
    let has_shared = || !http.services.current_with_prefix(&SharedId::prefix_of_node(node, None)).is_empty();
    if *node != **http.registry.name() || has_shared() {
        // At an agent, the id begins with the name of the node. Clients may name the instance by that id too.
        let short_id = service_id.and_then(|id| id.strip_prefix(node)?.strip_prefix('/'));
        let ids = [service_id].into_iter().chain(short_id.map(Some));
        let removals = ids.map(|id| Removal::Prefix(SharedId::prefix_of_node(node, id))).collect();
        http.services.remove(removals, http.asker()).await?;
    }
    let mut outcome = Ok(());
    let mut failed_owner = None;
    for (owner, id) in removable(&http, &unshared, node, service_id) {
        // An owner that does not answer is waited for once, and must not keep the instances of other owners registered.
        if failed_owner != Some(owner)
            && let Err(error) = http.services.change_at(owner, &id, InstanceChange::Deregister, http.asker()).await
            && !error.is_no_such_instance()
        {
            outcome = Err(error);
            failed_owner = Some(owner).filter(|owner| *owner != http.registry.id());
        }
    }
    outcome?;
    Ok(query.local(&true))
}

/// Only the agent that runs a check knows of it. Another one must not say that the check is gone.
fn check_no_other_holder(http: &HttpState, node: &str, check: &str) -> Result<(), ErrorResponse> {
    let prefix = SharedId::prefix_of_node(node, None);
    let on_node = http.services.current_with_prefix(&prefix);
    if on_node.iter().any(Replica::has_departed)
        || http.services.with_writes(|writes| writes.ledger().has_unseen(&prefix))
    {
        return Err(LocalServiceError::HolderAway { name: node.to_owned() }.into());
    }
    let Some(copy) = on_node.iter().find(|copy| copy.holder != http.registry.id()) else { return Ok(()) };
    let holder = http.services.member_name(copy.holder);
    let text = format!("this agent has no check {check:?}; remove it at {holder}, which checks services of {node:?}");
    Err(ErrorResponse::new(StatusCode::CONFLICT, text))
}

/// The instances on a node that belong to one member, each with that owner: those of this agent's own node, and of a
/// configuration. `id` selects one instance.
fn removable(http: &HttpState, unshared: &UnsharedExternals, node: &str, id: Option<&str>) -> BTreeSet<(NodeId, Key)> {
    let is_meant = |external: &ExternalNode| {
        external.node.eq_ignore_ascii_case(node)
            && id.is_none_or(|id| *external.id == *id || external.key().as_str() == id)
    };
    let mut found = BTreeSet::new();
    // A request to remove this agent's whole node removes nothing. The agent leaves by `/v1/agent/leave`.
    if node.eq_ignore_ascii_case(http.registry.name())
        && let Some(local) = id.and_then(|id| http.services.instance(&id.into()))
        && local.external.is_none()
    {
        found.insert((http.registry.id(), local.instance.id.clone()));
    }
    for one in unshared.all(&http.changes, &http.reader) {
        let belongs_to_member = one.is_present && SharedId::of(&one.instance).is_none();
        if belongs_to_member && ExternalNode::of(&one.instance).as_ref().is_some_and(is_meant) {
            found.insert((one.member.peer.id, one.instance.id.clone()));
        }
    }
    found
}

/// Whether an instance registered at this agent runs on the node with this name.
fn is_on(http: &HttpState, local: &LocalInstance, node: &str) -> bool {
    match &local.external {
        Some(external) => *external.node == *node,
        None => *node == **http.registry.name(),
    }
}

/// Finds a check by the id that clients use for it on its node. At this agent, ids of checks on external nodes begin
/// with the name of the node.
fn check_on(http: &HttpState, node: &str, asked: &str) -> Option<String> {
    let is_there = |id: &String| {
        let Some(check) = http.services.check(id) else { return false };
        match &check.instance {
            Some(instance) => http.services.instance(instance).is_some_and(|local| is_on(http, &local, node)),
            None => *node == **http.registry.name(),
        }
    };
    [format!("{node}/{asked}"), asked.to_owned()].into_iter().find(is_there)
}
