//! The `GET` handlers of `/v2`: the view, the agent, and the services registered at it.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::hash::Hasher as _;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::Instant;
use xxhash_rust::xxh3::Xxh3;

use super::json::{self, InstanceJson, MemberJson, millis};
use super::other_members::{settings_of, stats_of};
use super::query::V2Query;
use super::tags::TagFilter;
use super::{V2Api, member as find};
use crate::api::state::HttpState;
use crate::catalog::index::WatchedSubject;
use crate::catalog::listing::{ListedInstance, listed, with_replaced};
use crate::http::error_response::{ErrorResponse, SCHEMA_VERSION, check_service, json as answer, with_type};
use crate::http::query::QueryString;
use tidings_core::membership::MemberState;
use tidings_core::records::Instance;
use tidings_core::records::Key;
use tidings_core::records::limits::NAME_BYTES_MAX;
use tidings_core::view::{KeepReason, Members, Service, Status};

fn ok(value: &impl Serialize) -> Response {
    answer(StatusCode::OK, value)
}

fn with_index(index: u64, value: &impl Serialize) -> Response {
    let mut response = ok(value);
    response.headers_mut().insert("x-tidings-index", HeaderValue::from(index));
    response
}

pub(super) async fn agent(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    let members = http.reader.members();
    let own = members.iter().find(|member| member.peer.id == http.registry.id());
    let status = http.reader.status();
    let own = own.ok_or_else(|| match &status {
        Status::Stopped(reason) => ErrorResponse::from(reason.clone()),
        _ => ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, "the member has only just started"),
    })?;
    let mut told = json!({
        "schema_version": SCHEMA_VERSION,
        "cluster": &*http.cluster,
        "member": MemberJson::of(&http, own),
        "status": match &status {
            Status::Joining => "joining",
            Status::Ready => "ready",
            Status::Stopped(_) => "stopped",
        },
        "alone": http.reader.is_alone() || (status == Status::Ready && http.fallback.is_active()),
        "isolated": http.reader.is_isolated(),
        "insecure": http.registry.is_insecure(),
        "draining": http.registry.gate().is_closed(),
        "version": env!("CARGO_PKG_VERSION"),
        "uptime_ms": millis(http.started_at.elapsed()),
        "datacenter": &*http.datacenter,
    });
    if let Some(split) = http.reader.partition() {
        told["partition"] = serde_json::to_value(json::partition(&split)).expect("keys are text");
    }
    if let Status::Stopped(reason) = status {
        told["stopped"] = Value::String(reason.to_string());
    }
    Ok(ok(&told))
}

pub(super) async fn config(State(http): State<Arc<HttpState>>, query: QueryString) -> Result<Response, ErrorResponse> {
    #[derive(Serialize)]
    struct One<'a> {
        key: &'a str,
        value: Option<&'a str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        origin: Option<&'a str>,
    }
    let all = settings_of(&http, &query).await?;
    let settings = all.settings.iter().map(|setting| One {
        key: &setting.key,
        value: setting.value.as_deref(),
        origin: setting.origin.as_deref(),
    });
    let settings: Vec<_> = settings.collect();
    Ok(ok(&json!({ "schema_version": SCHEMA_VERSION, "settings": settings, "protocol": all.protocol })))
}

pub(super) async fn stats(State(http): State<Arc<HttpState>>, query: QueryString) -> Result<Response, ErrorResponse> {
    let (http, stats): (serde_json::Map<_, _>, serde_json::Map<_, _>) = stats_of(&http, &query)
        .await?
        .into_iter()
        .map(|(name, value)| (name, Value::from(value)))
        .partition(|(name, _)| name.starts_with("http_"));
    Ok(ok(&json!({ "schema_version": SCHEMA_VERSION, "stats": stats, "http": http })))
}

pub(super) async fn members(State(api): State<V2Api>, query: V2Query) -> Result<Response, ErrorResponse> {
    let state = match query.parameters.value("state") {
        None => None,
        Some(word) => {
            let state: Result<MemberState, _> = serde_json::from_value(Value::from(word));
            Some(state.map_err(|_| {
                ErrorResponse::bad_request(format!(
                    "state must be reachable, suspect, unreachable, down or left, not {word:?}"
                ))
            })?)
        }
    };
    let tags = TagFilter::of(&query.parameters)?;
    let index = api.wait_for_change(WatchedSubject::Members, &query).await;
    let members = api.http.reader.members();
    let wanted =
        members.iter().filter(|member| state.is_none_or(|state| member.state == state) && tags.matches(&member.tags));
    let members: Vec<_> = wanted.map(|member| MemberJson::of(&api.http, member)).collect();
    let stale = api.http.why_outdated().is_some();
    Ok(with_index(index, &json!({ "schema_version": SCHEMA_VERSION, "stale": stale, "members": members })))
}

pub(super) async fn member(
    State(http): State<Arc<HttpState>>,
    Path(asked): Path<String>,
) -> Result<Response, ErrorResponse> {
    let member = find(&http, &asked)?;
    let stale = http.why_outdated().is_some();
    Ok(ok(&json!({ "schema_version": SCHEMA_VERSION, "stale": stale, "member": MemberJson::of(&http, &member) })))
}

pub(super) async fn rtt(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    #[derive(Serialize)]
    struct One<'a> {
        member: &'a str,
        member_id: String,
        state: MemberState,
        #[serde(skip_serializing_if = "Option::is_none")]
        rtt_us: Option<u64>,
        #[serde(skip_serializing_if = "Option::is_none")]
        deviation_us: Option<u64>,
    }
    let members = http.reader.members();
    let own = http.registry.id();
    let rtts = http.registry.rtts().await?;
    let mut all = Vec::new();
    for member in members.iter().filter(|member| member.peer.id != own) {
        let rtt = rtts.get(&member.peer.id);
        let micros = |span: Duration| span.as_micros() as u64;
        all.push(One {
            member: &member.name,
            member_id: member.peer.id.to_string(),
            state: member.state,
            rtt_us: rtt.map(|rtt| micros(rtt.smoothed)),
            deviation_us: rtt.map(|rtt| micros(rtt.deviation)),
        });
    }
    Ok(ok(&json!({ "schema_version": SCHEMA_VERSION, "from": &**http.registry.name(), "members": all })))
}

pub(super) async fn services(State(api): State<V2Api>, query: V2Query) -> Result<Response, ErrorResponse> {
    #[derive(Serialize)]
    struct Summary<'a> {
        service: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        namespace: Option<&'a str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        group: Option<&'a str>,
        instances: usize,
        healthy: usize,
        #[serde(skip_serializing_if = "Option::is_none")]
        kept: Option<&'static str>,
        tags: BTreeSet<&'a str>,
        versions: BTreeSet<&'a str>,
    }
    let index = api.wait_for_change(WatchedSubject::Services, &query).await;
    let services = api.http.fallback.services(&api.http.within(&query.scope));
    let parts = services.iter().flat_map(Service::parts);
    let summaries = parts.filter_map(|service| Some((service, &service.all().first()?.instance)));
    let summaries = summaries.map(|(service, one)| Summary {
        service: service.name(),
        namespace: one.namespace.as_deref(),
        group: one.group.as_deref(),
        instances: listed(service).count(),
        healthy: listed(service).filter(|one| one.is_healthy()).count(),
        kept: service.kept().map(KeepReason::as_str),
        tags: service.all().iter().flat_map(|o| o.instance.tags.iter().map(|tag| &**tag)).collect(),
        versions: service.all().iter().filter_map(|o| o.instance.version.as_deref()).collect(),
    });
    let services: Vec<_> = summaries.collect();
    let stale = api.http.why_outdated().is_some();
    Ok(with_index(index, &json!({ "schema_version": SCHEMA_VERSION, "stale": stale, "services": services })))
}

pub(super) async fn service(
    State(api): State<V2Api>,
    Path(name): Path<String>,
    query: V2Query,
) -> Result<Response, ErrorResponse> {
    check_service(&name)?;
    let index = api.wait_for_change(WatchedSubject::Service(&name), &query).await;
    let knows_nothing = api.http.knows_nothing();
    let Some(service) = api.http.fallback.service(&api.http.within(&query.scope), &name) else {
        if knows_nothing {
            return Err(api.http.cannot_tell());
        }
        let others = api.http.reader.service(&name).map_or(0, |service| service.all().len());
        let known = match others {
            0 => format!("no instance of {name:?} is known"),
            _ => format!(
                "the {others} known instances of {name:?} are in another namespace or group; \
                 namespace=* asks for all"
            ),
        };
        let mut response = ErrorResponse::not_found(known).as_json();
        response.headers_mut().insert("x-tidings-index", HeaderValue::from(index));
        return Ok(response);
    };
    let is_wanted = |offered: &ListedInstance<'_>| {
        (!query.is_healthy || offered.gets_calls)
            && query.parameters.values("tag").all(|tag| offered.instance.tags.contains(tag))
            && query.matches_filter(offered)
    };
    let instances: Vec<_> =
        listed(&service).filter(is_wanted).map(|offered| InstanceJson::of(&api.http, offered)).collect();
    let mut told = json!({
        "schema_version": SCHEMA_VERSION,
        "stale": api.http.why_outdated().is_some(),
        "service": &**service.name(),
        "instances": instances,
    });
    if let Some(kept) = service.kept() {
        told["kept"] = Value::from(kept.as_str());
    }
    Ok(with_index(index, &told))
}

pub(super) async fn instances(State(api): State<V2Api>, query: V2Query) -> Result<Response, ErrorResponse> {
    let member = query.parameters.value("member");
    if member.is_some_and(|member| member.chars().count() > NAME_BYTES_MAX) {
        return Err(ErrorResponse::bad_request(format!("member must have at most {NAME_BYTES_MAX} characters")));
    }
    let index = api.wait_for_change(WatchedSubject::All, &query).await;
    let services = api.http.fallback.services(&api.http.within(&query.scope));
    let is_wanted = |offered: &ListedInstance<'_>| {
        (!query.is_healthy || offered.gets_calls)
            && member.is_none_or(|asked| *offered.member.name == *asked || offered.member.peer.id.to_string() == asked)
            && query.matches_filter(offered)
    };
    let instances: Vec<_> = services
        .iter()
        .flat_map(listed)
        .filter(is_wanted)
        .map(|offered| InstanceJson::of(&api.http, offered))
        .collect();
    let stale = api.http.why_outdated().is_some();
    Ok(with_index(index, &json!({ "schema_version": SCHEMA_VERSION, "stale": stale, "instances": instances })))
}

/// The members and instances of the view, in an order that is the same at every member.
struct WholeView<'a> {
    members: Vec<MemberJson<'a>>,
    instances: Vec<InstanceJson<'a>>,
    /// The records of these instances, with their private metadata.
    records: Vec<&'a Instance>,
}

impl<'a> WholeView<'a> {
    fn of(http: &HttpState, members: &'a Members, services: &'a [Arc<Service>]) -> Self {
        let mut all: Vec<_> = services.iter().flat_map(with_replaced).collect();
        all.sort_by_key(|&ListedInstance { one, .. }| {
            (&one.instance.service, &one.member.name, &one.instance.id, one.member.peer.id)
        });
        Self {
            members: members.iter().map(|member| MemberJson::of(http, member)).collect(),
            records: all.iter().map(|listed| &*listed.one.instance).collect(),
            instances: all.into_iter().map(|listed| InstanceJson::of(http, listed)).collect(),
        }
    }

    /// A hash that is equal at members with the same view. It leaves out what differs between members: the age of
    /// evidence, which member is the local one, which instances self-preservation keeps, and keys that not every
    /// release writes.
    fn fingerprint(&mut self) -> String {
        let mut hasher = Xxh3::new();
        let mut take = |value: Value| {
            hasher.write(value.to_string().as_bytes());
            hasher.write_u8(0);
        };
        for member in &self.members {
            take(member.without_local_fields());
        }
        for (listed, record) in self.instances.iter_mut().zip(&self.records) {
            let (age, kept) = (listed.evidence_ms.take(), std::mem::take(&mut listed.kept));
            let old_keys = std::mem::take(&mut listed.old_keys);
            let gets_calls = listed.gets_calls.take();
            let public = std::mem::replace(&mut listed.record, Cow::Borrowed(record));
            take(serde_json::to_value(&*listed).expect("keys are text"));
            (listed.gets_calls, listed.record) = (gets_calls, public);
            (listed.evidence_ms, listed.kept, listed.old_keys) = (age, kept, old_keys);
        }
        format!("{:016x}", hasher.finish())
    }
}

impl MemberJson<'_> {
    fn without_local_fields(&self) -> Value {
        let mut value = serde_json::to_value(self).expect("keys are text");
        if let Some(fields) = value.as_object_mut() {
            fields.remove("evidence_ms");
            fields.remove("is_self");
            for newer in ["tags", "restarting", "ended"] {
                fields.remove(newer);
            }
        }
        value
    }
}

/// How long a response with the whole view serves further requests while nothing changes. Ages in it are then off by up
/// to this time.
const VIEW_SHARED_FOR: Duration = Duration::from_millis(100);

/// The last response with the whole view, and the snapshots from which it was made.
#[derive(Debug)]
pub(super) struct SharedView {
    made_at: Instant,
    members: Arc<Members>,
    services: Vec<Arc<Service>>,
    stale: bool,
    body: Bytes,
}

impl SharedView {
    fn of(http: &HttpState) -> Self {
        let (members, services, stale) = (http.reader.members(), http.reader.services(), http.why_outdated().is_some());
        let mut all = WholeView::of(http, &members, &services);
        let fingerprint = all.fingerprint();
        let body = serde_json::to_vec(&json!({
            "schema_version": SCHEMA_VERSION,
            "stale": stale,
            "fingerprint": fingerprint,
            "members": all.members,
            "instances": all.instances,
        }));
        let body = Bytes::from(body.expect("keys are text"));
        Self { made_at: Instant::now(), members, services, stale, body }
    }

    fn is_current(&self, http: &HttpState) -> bool {
        let services = http.reader.services();
        self.made_at.elapsed() < VIEW_SHARED_FOR
            && self.stale == http.why_outdated().is_some()
            && Arc::ptr_eq(&self.members, &http.reader.members())
            && self.services.len() == services.len()
            && self.services.iter().zip(&services).all(|(shown, now)| Arc::ptr_eq(shown, now))
    }
}

pub(super) async fn view(State(api): State<V2Api>) -> Response {
    // Concurrent requests wait here for one response, without blocking a thread. If each request made its own response,
    // hundreds of concurrent readers would delay all other requests by seconds.
    let mut shared = api.shared_view.lock().await;
    let view = match shared.take().filter(|view| view.is_current(&api.http)) {
        Some(view) => view,
        None => SharedView::of(&api.http),
    };
    with_type(StatusCode::OK, "application/json", shared.insert(view).body.clone())
}

pub(super) async fn agreement(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    let agreement = http.registry.agreement().await?;
    let (members, services) = (http.reader.members(), http.reader.services());
    Ok(ok(&json!({
        "schema_version": SCHEMA_VERSION,
        "members": agreement.members,
        "agreeing": agreement.agreeing,
        "share": agreement.share(),
        "fingerprint": WholeView::of(&http, &members, &services).fingerprint(),
    })))
}

pub(super) async fn local_instances(State(http): State<Arc<HttpState>>) -> Response {
    let locals = http.services.instances();
    let registrations: Vec<_> = locals.iter().map(|local| json::local_instance(local)).collect();
    let mut told = json!({ "schema_version": SCHEMA_VERSION, "registrations": registrations });
    if let Some(maintenance) = http.services.member_maintenance() {
        told["maintenance"] = serde_json::to_value(json::maintenance(&maintenance)).expect("keys are text");
    }
    ok(&told)
}

pub(super) async fn local_instance_by_id(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
) -> Result<Response, ErrorResponse> {
    local_instance(&http, &Key::from(id.as_str()))
}

pub(super) fn local_instance(http: &HttpState, id: &Key) -> Result<Response, ErrorResponse> {
    let local = http.services.instance(id);
    let local =
        local.ok_or_else(|| ErrorResponse::not_found(format!("no instance {:?} is registered here", id.as_str())))?;
    Ok(ok(&json!({ "schema_version": SCHEMA_VERSION, "registration": json::local_instance(&local) })))
}

pub(super) async fn checks(State(http): State<Arc<HttpState>>) -> Response {
    let locals = http.services.checks();
    let checks: Vec<_> = locals.iter().map(|local| json::check(local)).collect();
    ok(&json!({ "schema_version": SCHEMA_VERSION, "checks": checks }))
}
