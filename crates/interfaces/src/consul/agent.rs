//! `/v1/agent` and `/v1/status`: this agent, the services registered at it, and its checks.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::Response;
use serde::Serialize;
use serde_json::json;
use xxhash_rust::xxh3::xxh3_64;

use super::conversion::{uuid, worst};
use super::filter::{CHECKS, INSTANCES, MEMBERS};
use super::query::ConsulQuery;
use super::shape::{ConsulCheck, ConsulService, ServiceEntry};
use super::warnings::{SERVICE_FIELDS, require_check_or_known_fields};
use super::{ConsulApi, JSON, check_definition, empty_ok, owned, register};
use crate::operations;
use crate::state::HttpState;
use crate::warning_log::shortened;
use tidings_agent_runtime::catalog::index::WatchedSubject;
use tidings_agent_runtime::checks::{CheckOutcome, Level};
use tidings_agent_runtime::connections::must_answer_early;
use tidings_agent_runtime::formats::consul_instance::{MEMBER_MAINTENANCE, SERVICE_MAINTENANCE};
use tidings_agent_runtime::formats::consul_original::nearest_name;
use tidings_agent_runtime::formats::json_body::JsonBody;
use tidings_agent_runtime::http::error_response::{ErrorResponse, with_type};
use tidings_agent_runtime::http::query::{BlockingQuery, QueryString, parse_bool};
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::{ExistingInstance, LocalServiceError, Maintenance, Origin};
use tidings_core::collect::CollectTree as _;
use tidings_core::membership::{Member, MemberState};
use tidings_core::records::Key;

/// The lowest version of Consul at which Nomad places a job with a service. What 1.8 has added to the API belongs to
/// the service mesh and to ACLs, which this agent refuses. A later version would promise more, such as H2PING checks.
const CONSUL_VERSION: &str = "1.8.0";

pub(super) async fn leader(State(http): State<Arc<HttpState>>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    // There is no leader. Clients that ask for it want to know whether the cluster works, so this agent names itself.
    Ok(query.local(&http.registry.peer().addr.to_string()))
}

pub(super) async fn peers(State(http): State<Arc<HttpState>>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    let members = http.reader.members();
    let present = members.iter().filter(|member| member.state.is_present());
    Ok(query.local(&present.map(|member| member.peer.addr.to_string()).collect::<Vec<_>>()))
}

/// A member in `/v1/agent/members`.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct AgentMember<'a> {
    name: &'a str,
    addr: String,
    port: u16,
    tags: BTreeMap<&'a str, String>,
    status: u8,
    protocol_min: u8,
    protocol_max: u8,
    protocol_cur: u8,
    delegate_min: u8,
    delegate_max: u8,
    delegate_cur: u8,
}

impl<'a> AgentMember<'a> {
    fn of(http: &HttpState, member: &'a Member) -> Self {
        let (min, max) = member.wire;
        let mut tags: BTreeMap<_, _> = member.tags.iter().map(|(key, value)| (key, value.to_owned())).collect_tree();
        tags.entry("segment").or_default();
        // These win over the member's own tags, because clients of Consul tell servers and datacenters by them.
        tags.extend([
            ("dc", http.datacenter.to_string()),
            ("id", uuid(member.peer.id)),
            ("role", "node".to_owned()),
            ("build", member.software.to_string()),
        ]);
        if !member.zone.is_empty() {
            tags.insert("zone", member.zone.to_string());
        }
        Self {
            name: &member.name,
            addr: member.peer.addr.ip().to_canonical().to_string(),
            port: member.peer.addr.port(),
            tags,
            status: match member.state {
                MemberState::Reachable | MemberState::Suspect => 1,
                MemberState::Left => 3,
                MemberState::Unreachable | MemberState::Down => 4,
            },
            protocol_min: min,
            protocol_max: max,
            protocol_cur: max,
            delegate_min: min,
            delegate_max: max,
            delegate_cur: max,
        }
    }
}

pub(super) async fn members(State(http): State<Arc<HttpState>>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    let filter = query.filter(&MEMBERS)?;
    let members = http.reader.members();
    let shown = members.iter().map(|member| AgentMember::of(&http, member)).filter(|member| filter.matches(member));
    Ok(query.local(&shown.collect::<Vec<_>>()))
}

pub(super) async fn version(query: ConsulQuery) -> Response {
    query.local(&json!({ "SHA": "", "BuildDate": "", "HumanVersion": CONSUL_VERSION, "FIPS": "" }))
}

pub(super) async fn agent_self(State(api): State<ConsulApi>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    let members = api.http.reader.members();
    let own = api.http.registry.id();
    let member = members.iter().find(|member| member.peer.id == own);
    let node = member.map(|member| api.shapes.member(member));
    Ok(query.local(&json!({
        "Config": {
            "Datacenter": &*api.http.datacenter,
            "PrimaryDatacenter": &*api.http.datacenter,
            "NodeName": &**api.http.registry.name(),
            "NodeID": uuid(own),
            "Server": false,
            "Version": CONSUL_VERSION,
            "Revision": "",
        },
        // Nomad reads these to keep jobs that need the service mesh away. -1 is a closed port.
        "DebugConfig": { "ConnectEnabled": false, "GRPCPort": -1 },
        "Coord": null,
        "Member": member.map(|member| AgentMember::of(&api.http, member)),
        "Meta": node.map(|node| node.meta),
        "Stats": { "tidings": { "cluster": &*api.http.cluster, "version": env!("CARGO_PKG_VERSION") } },
    })))
}

/// go-micro asks this only to see whether an agent lives. Consul too gives null for what it has not collected.
pub(super) async fn host(query: ConsulQuery) -> Response {
    query.local(&json!({
        "Memory": null,
        "CPU": null,
        "Host": { "os": std::env::consts::OS },
        "Disk": null,
        "CollectionTime": tidings::internal::unix_ms().saturating_mul(1_000_000),
        "Errors": null,
    }))
}

pub(super) async fn metrics(
    State(http): State<Arc<HttpState>>,
    query: QueryString,
    headers: HeaderMap,
) -> Result<Response, ErrorResponse> {
    if query.value("format") == Some("prometheus") {
        return crate::metrics::page(&http, &headers).await;
    }
    let figures = operations::metrics(&http).await?;
    let gauge = |(name, value): (&'static str, u64)| json!({ "Name": name, "Value": value, "Labels": {} });
    let answer = json!({
        "Gauges": figures.into_iter().map(gauge).collect::<Vec<_>>(),
        "Points": [],
        "Counters": [],
        "Samples": [],
    });
    Ok(tidings_agent_runtime::http::error_response::json(StatusCode::OK, &answer))
}

/// An instance registered at this agent, as `/v1/agent/services` lists it.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct AgentService<'a> {
    #[serde(flatten)]
    instance: ConsulService<'a>,
    datacenter: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    content_hash: Option<String>,
}

/// The key of an instance that is registered at this agent.
fn local_key(http: &HttpState, id: &str) -> Result<Key, ErrorResponse> {
    let key = Key::from(id);
    match http.services.instance(&key) {
        Some(_) => Ok(key),
        None => Err(ErrorResponse::not_found(format!("unknown service ID: {id}"))),
    }
}

pub(super) async fn services(State(api): State<ConsulApi>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    let filter = query.filter(&INSTANCES)?;
    let services = api.shapes.own_services(&query.scope);
    let mine = api.shapes.own_entries(&services).map(|entry| entry.service).filter(|instance| filter.matches(instance));
    let datacenter = &*api.http.datacenter;
    let mine: BTreeMap<_, _> = mine
        .map(|instance| (instance.id.to_string(), AgentService { instance, datacenter, content_hash: None }))
        .collect();
    Ok(query.local(&mine))
}

/// Returns one instance of this agent. With the parameter `hash`, waits until the hash of the response differs from
/// that parameter.
pub(super) async fn service(
    State(api): State<ConsulApi>,
    Path(id): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    let key = Key::from(id.as_str());
    let asked = query.parameters.text("hash").map(str::to_owned);
    let deadline = tokio::time::Instant::now() + query.blocking.wait;
    loop {
        let service = api.shapes.service_of_own(&key);
        let found = service.as_ref().and_then(|service| api.shapes.own_entry(service, &key));
        let Some(entry) = found else { return Err(ErrorResponse::not_found(format!("unknown service ID: {id}"))) };
        let name = nearest_name(&entry.service.service).into_owned();
        // The change index is read before the hash is compared. So a change in between ends the wait below at once.
        let subject = WatchedSubject::Service(&name).within(api.http.reader.scope());
        let index = if asked.is_some() { api.indexes.current(subject) } else { 0 };
        let text = serde_json::to_vec(&entry.service).expect("keys are text");
        let hash = format!("{:016x}", xxh3_64(&text));
        let left = deadline.saturating_duration_since(tokio::time::Instant::now());
        let is_over = left < Duration::from_millis(1) || *api.http.closing.borrow() || must_answer_early();
        if asked.as_ref() != Some(&hash) || is_over {
            let datacenter = &*api.http.datacenter;
            let header = HeaderValue::from_str(&hash).expect("hexadecimal digits");
            let mine = AgentService { instance: entry.service, datacenter, content_hash: Some(hash) };
            let mut response = query.local(&mine);
            response.headers_mut().insert("x-consul-contenthash", header);
            return Ok(response);
        }
        drop(entry);
        drop(service);
        api.http.wait_for_change(&api.indexes, subject, BlockingQuery { index, wait: left }).await;
        api.http.require_ready()?;
    }
}

pub(super) async fn checks(State(api): State<ConsulApi>, query: ConsulQuery) -> Result<Response, ErrorResponse> {
    let filter = query.filter(&CHECKS)?;
    let services = api.shapes.own_services(&query.scope);
    let members = api.http.reader.members();
    let own = api.http.registry.id();
    let mut checks = BTreeMap::new();
    let mut take = |check: ConsulCheck<'_>| {
        if filter.matches(&check) {
            let value = serde_json::to_value(&check).expect("keys are text");
            checks.insert(check.check_id.into_owned(), value);
        }
    };
    if let Some(member) = members.iter().find(|member| member.peer.id == own) {
        let node = api.shapes.member(member);
        // The first check says whether this member is reachable. It is left out, because only other members can tell
        // that.
        api.shapes.member_checks(&node, member).into_iter().skip(1).for_each(&mut take);
    }
    for entry in api.shapes.own_entries(&services) {
        // A check that only stands for a published status is not run by this agent.
        let real = |check: &ConsulCheck<'_>| !check.service_id.is_empty() && check.kind != "tidings";
        entry.checks.into_iter().filter(real).for_each(&mut take);
    }
    Ok(query.local(&checks))
}

/// Instances of this agent, with the worst status of all their checks.
struct AggregatedHealth<'a> {
    status: &'static str,
    entries: Vec<ServiceEntry<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct InstanceHealth<'a> {
    aggregated_status: &'static str,
    service: ConsulService<'a>,
    checks: Vec<ConsulCheck<'a>>,
}

impl<'a> AggregatedHealth<'a> {
    fn of(entries: Vec<ServiceEntry<'a>>) -> Self {
        let checks = || entries.iter().flat_map(|entry| &entry.checks);
        let is_maintained = checks()
            .any(|check| check.check_id.starts_with(SERVICE_MAINTENANCE) || check.check_id == MEMBER_MAINTENANCE);
        let status = match is_maintained {
            true => "maintenance",
            false => worst(checks().map(|check| check.status)),
        };
        Self { status, entries }
    }

    fn answer(self, query: &ConsulQuery, is_one: bool) -> Response {
        let code = match self.status {
            _ if self.entries.is_empty() => StatusCode::NOT_FOUND,
            "passing" => StatusCode::OK,
            "warning" => StatusCode::TOO_MANY_REQUESTS,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        if query.parameters.value("format") == Some("text") {
            let text = if self.entries.is_empty() { "critical" } else { self.status };
            return with_type(code, "text/plain; charset=utf-8", text);
        }
        if self.entries.is_empty() {
            return with_type(code, JSON, query.json(&json!({ "AggregatedStatus": "critical" })));
        }
        let one = |entry: ServiceEntry<'a>| {
            let aggregated_status = AggregatedHealth::of(vec![entry.clone()]).status;
            InstanceHealth { aggregated_status, service: entry.service, checks: entry.checks }
        };
        let mut all = self.entries.into_iter().map(one);
        let body = match is_one {
            true => query.json(&all.next()),
            false => query.json(&all.collect::<Vec<_>>()),
        };
        with_type(code, JSON, body)
    }
}

pub(super) async fn health_by_name(
    State(api): State<ConsulApi>,
    Path(name): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    let services: Vec<_> = api.http.within(&query.scope).service(&nearest_name(&name)).into_iter().collect();
    let health = AggregatedHealth::of(api.shapes.own_entries(&services).collect());
    Ok(health.answer(&query, false))
}

pub(super) async fn health_by_id(
    State(api): State<ConsulApi>,
    Path(id): Path<String>,
    query: ConsulQuery,
) -> Result<Response, ErrorResponse> {
    let key = Key::from(id.as_str());
    let service = api.shapes.service_of_own(&key);
    let health = AggregatedHealth::of(service.iter().filter_map(|it| api.shapes.own_entry(it, &key)).collect());
    Ok(health.answer(&query, true))
}

pub(super) async fn register(
    State(api): State<ConsulApi>,
    query: QueryString,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let existing = match query.flag("replace-existing-checks")? {
        true => ExistingInstance::Replace,
        false => ExistingInstance::KeepChecks,
    };
    let body = JsonBody::of(&said)?;
    let definition = register::service(body, query.value("ns"))?;
    require_check_or_known_fields(&definition, body, SERVICE_FIELDS)?;
    api.http.services.register(definition, existing).await?;
    api.warnings.examine_service(body);
    Ok(empty_ok())
}

pub(super) async fn deregister(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
) -> Result<Response, ErrorResponse> {
    let key = local_key(&http, &id)?;
    http.services.deregister(&key).await?;
    Ok(empty_ok())
}

/// Parses the parameters `enable` and `reason`. `None` ends the maintenance.
fn maintenance_of(query: &QueryString) -> Result<Option<Maintenance>, ErrorResponse> {
    let enable = query.value("enable").ok_or_else(|| ErrorResponse::bad_request("enable is missing"))?;
    let enable = parse_bool(enable)
        .ok_or_else(|| ErrorResponse::bad_request(format!("enable is true or false, not {enable:?}")))?;
    let reason = query.text("reason").unwrap_or("maintenance mode is enabled, and no reason was given");
    Ok(enable.then(|| Maintenance::new(reason)))
}

pub(super) async fn service_maintenance(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    let maintenance = maintenance_of(&query)?;
    let key = local_key(&http, &id)?;
    http.services.set_maintenance(&key, maintenance).await?;
    Ok(empty_ok())
}

pub(super) async fn maintenance(
    State(http): State<Arc<HttpState>>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    http.services.set_machine_maintenance(maintenance_of(&query)?).await?;
    Ok(empty_ok())
}

pub(super) async fn register_check(
    State(api): State<ConsulApi>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let body = JsonBody::of(&said)?;
    let mut check = check_definition::check(body, Origin::Client)?;
    if check.id.is_empty() {
        let name = body.text("name")?.ok_or_else(|| ErrorResponse::bad_request("the name of the check is missing"))?;
        check = check.with_id(name);
    }
    let key = match body.text("serviceid")? {
        Some(id) => Some(local_key(&api.http, id)?),
        None => None,
    };
    let place = format!("check {:?}", shortened(&check.id));
    api.http.services.add_check(key.as_ref(), check, Origin::Client).await?;
    api.warnings.examine_check(body, &place);
    Ok(empty_ok())
}

pub(super) async fn deregister_check(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
) -> Result<Response, ErrorResponse> {
    http.services.remove_check(&id).await.map_err(unknown_check_error(&id))?;
    Ok(empty_ok())
}

/// Converts errors of requests about a check. An unknown check gives the status 404. Clients then register the check
/// again.
fn unknown_check_error(id: &str) -> impl Fn(LocalServiceError) -> ErrorResponse {
    move |error| match error {
        LocalServiceError::UnknownCheck { .. } => {
            ErrorResponse::not_found(format!("unknown check ID {id:?}: register it, or its service, again"))
        }
        error => error.into(),
    }
}

async fn report_check(http: &HttpState, id: &str, level: Level, output: &str) -> Result<Response, ErrorResponse> {
    http.services.report(id, CheckOutcome::new(level, output)).await.map_err(unknown_check_error(id))?;
    Ok(empty_ok())
}

fn note(query: &QueryString) -> &str {
    query.value("note").unwrap_or_default()
}

pub(super) async fn pass(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    report_check(&http, &id, Level::Passing, note(&query)).await
}

pub(super) async fn warn(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    report_check(&http, &id, Level::Warning, note(&query)).await
}

pub(super) async fn fail(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    report_check(&http, &id, Level::Critical, note(&query)).await
}

pub(super) async fn update(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let body = JsonBody::of(&said)?;
    let level = check_definition::reported_level(body)?;
    report_check(&http, &id, level, body.text("output")?.unwrap_or_default()).await
}

pub(super) async fn join(
    State(http): State<Arc<HttpState>>,
    Path(address): Path<String>,
) -> Result<Response, ErrorResponse> {
    let joined = operations::join::join(&http, &[owned(&address)], operations::join::JOIN_WAIT).await?;
    if joined.is_empty() {
        let text = format!("nobody at {address} is a member yet; it is tried on");
        return Err(ErrorResponse::new(StatusCode::INTERNAL_SERVER_ERROR, text));
    }
    Ok(empty_ok())
}

/// Does what SIGHUP does. The reason of a failure stays in the log, because it may quote a file with secrets.
pub(super) async fn reload(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    let Some(reloader) = http.config.reloader.get() else {
        let text = "not implemented: this agent has no configuration to read again";
        return Err(ErrorResponse::new(StatusCode::NOT_IMPLEMENTED, text));
    };
    let (request, has_worked) = tokio::sync::oneshot::channel();
    if reloader.send(request).await.is_ok() && has_worked.await == Ok(true) {
        return Ok(empty_ok());
    }
    Err(ErrorResponse::new(StatusCode::INTERNAL_SERVER_ERROR, "the reload failed; the agent's output says why"))
}

pub(super) async fn leave(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    operations::drain_all(&http, http.config.drain_timeout()).await?;
    Ok(empty_ok())
}

pub(super) async fn force_leave(
    State(http): State<Arc<HttpState>>,
    Path(node): Path<String>,
) -> Result<Response, ErrorResponse> {
    operations::forget::by_name(&http, &node, false).await?;
    Ok(empty_ok())
}
