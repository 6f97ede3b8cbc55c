//! The `GET` handlers of `/v2`: the view, the agent, and the services registered at it.

use std::collections::BTreeSet;
use std::hash::Hasher as _;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use serde::Serialize;
use serde_json::Value;
use xxhash_rust::xxh3::Xxh3;

use super::json::{self, ok};
use super::other_members::{settings_of, stats_of};
use super::query::V2Query;
use super::tags::TagFilter;
use super::types::{
    AgentJson, AgreementJson, ChecksJson, ConfigJson, InstanceJson, InstancesJson, MemberJson, MembersJson,
    OneMemberJson, OneRegistrationJson, RegistrationsJson, RttJson, RttsJson, ServiceJson, ServiceSummaryJson,
    ServicesJson, SettingJson, StatsJson, ViewJson, millis,
};
use super::{V2Api, member as find};
use crate::state::HttpState;
use tidings_agent_runtime::catalog::caller::{all_for_caller, for_caller};
use tidings_agent_runtime::catalog::index::WatchedSubject;
use tidings_agent_runtime::catalog::listing::{ListedInstance, listed};
use tidings_agent_runtime::catalog::memo::json_text;
use tidings_agent_runtime::catalog::packed::unpack_by_member;
use tidings_agent_runtime::http::error_response::{ErrorResponse, check_service, versioned_text, with_type};
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::verdicts::calls::called_len;
use tidings_agent_runtime::verdicts::calls::failover_region;
use tidings_core::membership::MemberState;
use tidings_core::records::Instance;
use tidings_core::records::Key;
use tidings_core::records::limits::NAME_BYTES_MAX;
use tidings_core::view::scope::LookupRegion;
use tidings_core::view::{Service, Status};

pub(super) fn with_index(index: u64, value: &impl Serialize) -> Response {
    add_index(index, ok(value))
}

fn add_index(index: u64, mut response: Response) -> Response {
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
    let (word, stopped) = match &status {
        Status::Joining => ("joining", None),
        Status::Ready => ("ready", None),
        Status::Stopped(reason) => ("stopped", Some(reason.to_string())),
    };
    Ok(ok(&AgentJson {
        cluster: Arc::clone(&http.cluster),
        member: json::member_json(&http, own),
        status: word.into(),
        stopped,
        alone: http.reader.is_alone() || (status == Status::Ready && http.fallback.is_active()),
        waits_because: http.fallback.reason().map(str::to_owned),
        set_aside: http.services.set_aside().iter().map(|folder| folder.display().to_string()).collect(),
        isolated: http.reader.is_isolated(),
        partition: http.reader.partition().map(|split| json::partition(&split)),
        insecure: http.registry.is_insecure(),
        draining: http.registry.seam().is_draining(),
        version: env!("CARGO_PKG_VERSION").into(),
        uptime_ms: millis(http.started_at.elapsed()),
        datacenter: Arc::clone(&http.datacenter),
    }))
}

pub(super) async fn config(State(http): State<Arc<HttpState>>, query: QueryString) -> Result<Response, ErrorResponse> {
    let all = settings_of(&http, &query).await?;
    let settings =
        all.settings.into_iter().map(|one| SettingJson { key: one.key, value: one.value, origin: one.origin });
    Ok(ok(&ConfigJson { settings: settings.collect(), protocol: Some(all.protocol) }))
}

pub(super) async fn stats(State(api): State<V2Api>, query: QueryString) -> Result<Response, ErrorResponse> {
    let earlier = api.earlier_stats.oldest().filter(|_| query.value("member").is_none());
    let all = stats_of(&api.http, &query).await?.into_iter();
    let (http, stats) = all.partition(|(name, _)| name.starts_with("http_"));
    Ok(ok(&StatsJson { stats, http, earlier }))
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
    let members: Vec<_> = wanted.map(|member| json::member_with_stall_figure(&api.http, member)).collect();
    let stale = api.http.why_outdated().is_some();
    Ok(with_index(index, &MembersJson { stale, members }))
}

pub(super) async fn member(
    State(http): State<Arc<HttpState>>,
    Path(asked): Path<String>,
) -> Result<Response, ErrorResponse> {
    let member = find(&http, &asked)?;
    let stale = http.why_outdated().is_some();
    Ok(ok(&OneMemberJson { stale, member: json::member_with_stall_figure(&http, &member) }))
}

pub(super) async fn rtt(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    let members = http.reader.members();
    let own = http.registry.id();
    let rtts = http.registry.seam().rtts().await?;
    let mut all = Vec::new();
    for member in members.iter().filter(|member| member.peer.id != own) {
        let rtt = rtts.get(&member.peer.id);
        let micros = |span: Duration| span.as_micros() as u64;
        all.push(RttJson {
            member: Arc::clone(&member.name),
            member_id: member.peer.id.to_string(),
            state: member.state,
            rtt_us: rtt.map(|rtt| micros(rtt.smoothed)),
            deviation_us: rtt.map(|rtt| micros(rtt.deviation)),
        });
    }
    Ok(ok(&RttsJson { from: Arc::clone(http.registry.name()), members: all }))
}

pub(super) async fn services(State(api): State<V2Api>, query: V2Query) -> Result<Response, ErrorResponse> {
    let index = api.wait_for_change(WatchedSubject::Services, &query).await;
    let services: Vec<ServiceSummaryJson> = if api.http.fallback.is_active() || api.http.differs_for_caller() {
        let services = api.http.fallback.services(&api.http.within(&query.scope)).into_iter().map(for_caller);
        services.flat_map(|service| service.parts().iter().map(summary).collect::<Vec<_>>()).collect()
    } else {
        api.summaries.within(&query.scope, summary).into_iter().map(Arc::unwrap_or_clone).collect()
    };
    let stale = api.http.why_outdated().is_some();
    let outages = super::outages::within(&api.http, &query.scope);
    // An empty list tells a client that the services without a healthy instance are being drained.
    let outages = (!outages.is_empty() || services.iter().any(|row| row.healthy == 0)).then_some(outages);
    Ok(with_index(index, &ServicesJson { stale, services, outages }))
}

fn summary(part: &Arc<Service>) -> ServiceSummaryJson {
    let mut summary = ServiceSummaryJson {
        service: Arc::clone(part.name()),
        namespace: part.namespace().map(Arc::from),
        group: part.group().map(Arc::from),
        instances: listed(part).count(),
        healthy: listed(part).filter(|one| one.is_healthy()).count(),
        called: called_len(part),
        kept: json::keep_reason(part),
        tags: BTreeSet::new(),
        versions: BTreeSet::new(),
    };
    for one in part.all() {
        summary.tags.extend(one.instance.tags.iter().cloned());
        summary.versions.extend(one.instance.version.clone());
    }
    summary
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
        let others = api.http.within(&query.scope.whole_region()).service(&name).map_or(0, |service| service.len());
        let known = match others {
            0 => format!("no instance of {name:?} is known"),
            _ => format!(
                "the {others} known instances of {name:?} are in another namespace or group; \
                 namespace=* asks for all"
            ),
        };
        return Ok(add_index(index, ErrorResponse::not_found(known).into_response()));
    };
    let service = at_home_or_abroad(&api.http, service, &query);
    let instances: Vec<_> = listed(&service).filter(|one| is_wanted(one, &query)).collect();
    let is_of_home = *query.scope.lookup_region() == LookupRegion::Home;
    let failover = is_of_home.then(|| failover_region(&api.http.within(&query.scope), &name)).flatten();
    let text = service_text(&api, &service, &instances, failover);
    Ok(add_index(index, with_type(StatusCode::OK, "application/json", text)))
}

pub(super) fn is_wanted(offered: &ListedInstance<'_>, query: &V2Query) -> bool {
    (!query.is_healthy || offered.gets_calls)
        && query.parameters.values("tag").all(|tag| offered.instance.tags.contains(tag))
        && query.matches_filter(offered)
}

/// The service as this client sees it. With failover, that of the first region which has a wanted instance for calls.
pub(super) fn at_home_or_abroad(http: &HttpState, service: Arc<Service>, query: &V2Query) -> Arc<Service> {
    let has_instance = |service: &Arc<Service>| {
        listed(service).any(|one| one.gets_calls && one.instance.weight > 0 && is_wanted(&one, query))
    };
    let (service, regions) = (for_caller(service), http.within(&query.scope).failover_regions());
    let elsewhere = regions.iter().filter_map(|region| region.service(service.name())).map(for_caller);
    [Arc::clone(&service)].into_iter().chain(elsewhere).find(has_instance).unwrap_or(service)
}

/// The kept texts of the instances. Each lacks only the age of its evidence, which changes all the time.
pub(super) fn texts_without_age(api: &V2Api, service: &Service, instances: &[ListedInstance<'_>]) -> Vec<Arc<[u8]>> {
    let without_age = |one| json_text(&InstanceJson { evidence_ms: None, ..json::instance_json(&api.http, one) });
    api.instance_texts.values(service, instances.iter().copied(), |_| 0, without_age)
}

fn service_text(
    api: &V2Api,
    service: &Service,
    instances: &[ListedInstance<'_>],
    failover: Option<Arc<str>>,
) -> Vec<u8> {
    const AGE_BYTES: usize = 24;
    let texts = texts_without_age(api, service, instances);
    let (stale, kept) = (api.http.why_outdated().is_some(), json::keep_reason(service));
    let frame = versioned_text(&ServiceJson {
        stale,
        service: Arc::clone(service.name()),
        kept,
        failover,
        instances: Vec::new(),
    });
    let head = frame.strip_suffix(b"]}").expect("the instances come last");
    let mut body = Vec::with_capacity(frame.len() + texts.iter().map(|text| text.len() + AGE_BYTES).sum::<usize>());
    body.extend_from_slice(head);
    for (one, text) in instances.iter().zip(&texts) {
        body.extend((body.len() > head.len()).then_some(b','));
        body.extend_from_slice(text.strip_suffix(b"}").expect("an instance is an object"));
        if let Some(age) = json::evidence_ms(&api.http, &one.member) {
            body.extend_from_slice(b",\"evidence_ms\":");
            serde_json::to_writer(&mut body, &age).expect("writing to memory cannot fail");
        }
        body.push(b'}');
    }
    body.extend_from_slice(b"]}");
    body
}

pub(super) async fn instances(State(api): State<V2Api>, query: V2Query) -> Result<Response, ErrorResponse> {
    let member = query.parameters.value("member");
    if member.is_some_and(|member| member.chars().count() > NAME_BYTES_MAX) {
        return Err(ErrorResponse::bad_request(format!("member must have at most {NAME_BYTES_MAX} characters")));
    }
    let index = api.wait_for_change(WatchedSubject::All, &query).await;
    let services = all_for_caller(api.http.fallback.services(&api.http.within(&query.scope)));
    let is_wanted = |offered: &ListedInstance<'_>| {
        (!query.is_healthy || offered.gets_calls)
            && member.is_none_or(|asked| *offered.member.name == *asked || offered.member.peer.id.to_string() == asked)
            && query.matches_filter(offered)
    };
    let mut instances = Vec::new();
    for service in services {
        instances.extend(listed(&service).filter(is_wanted).map(|offered| json::instance_json(&api.http, offered)));
    }
    let stale = api.http.why_outdated().is_some();
    Ok(with_index(index, &InstancesJson { stale, instances }))
}

/// The keys of a member that the fingerprint leaves out: they differ between agents, or not every release writes them.
const UNHASHED_MEMBER_KEYS: &[&str] =
    &["evidence_ms", "is_self", "is_agent", "tags", "restarting", "ended", "identity"];

/// The same for an instance.
const UNHASHED_INSTANCE_KEYS: &[&str] =
    &["evidence_ms", "kept", "gets_calls", "origin", "entry_zone", "scaled_weight", "inherited_zone"];

/// A fingerprint that is equal at members with the same view. Gives each instance to `show`, in an order that is the
/// same at every member.
fn fingerprint(http: &HttpState, members: &[MemberJson], mut show: impl FnMut(InstanceJson)) -> String {
    let mut hasher = Xxh3::new();
    for member in members {
        hash_without(&mut hasher, member, UNHASHED_MEMBER_KEYS);
    }
    for service in all_for_caller(http.reader.services()) {
        for copy in unpack_by_member(&service) {
            let listed = copy.listed();
            let shown = json::instance_json(http, listed);
            // Private metadata counts too.
            let record = Instance::unscaled(&listed.instance);
            let whole = InstanceJson { record, ..shown.clone() }.as_on_its_machine();
            hash_without(&mut hasher, &whole, UNHASHED_INSTANCE_KEYS);
            show(shown);
        }
    }
    format!("{:016x}", hasher.finish())
}

fn shown_members(http: &HttpState) -> Vec<MemberJson> {
    http.reader.members().iter().map(|member| json::member_json(http, member)).collect()
}

/// Hashes an object with its keys sorted, as every release does.
fn hash_without(hasher: &mut Xxh3, object: &impl Serialize, left_out: &[&str]) {
    let mut value = serde_json::to_value(object).expect("keys are text");
    if let Some(fields) = value.as_object_mut() {
        left_out.iter().for_each(|key| drop(fields.remove(*key)));
    }
    hasher.write(value.to_string().as_bytes());
    hasher.write_u8(0);
}

/// Writes one instance after the other, so that the decoded ones and their text are not in memory together.
fn view_text(http: &HttpState) -> Vec<u8> {
    const INSTANCES: &str = "\"instances\":[";
    let (stale, decisions) = (http.why_outdated().is_some(), http.services.decisions());
    let (decisions, members, unknown) = (format!("{decisions:016x}"), shown_members(http), "?".repeat(16));
    let empty = ViewJson { stale, fingerprint: unknown.clone(), decisions, members, instances: Vec::new() };
    let frame = String::from_utf8(versioned_text(&empty)).expect("JSON is UTF-8");
    let (head, tail) = frame.split_at(frame.rfind(INSTANCES).expect("the view has this key") + INSTANCES.len());
    let mut text = head.as_bytes().to_vec();
    let mut show = |instance: InstanceJson| {
        text.extend((text.len() > head.len()).then_some(b','));
        serde_json::to_writer(&mut text, &instance).expect("keys are text");
    };
    // Saved instances are given out, so they are shown. The fingerprint is that of the live view.
    let fingerprint = if http.fallback.is_active() {
        for service in all_for_caller(http.fallback.services(&http.reader)) {
            listed(&service).for_each(|one| show(json::instance_json(http, one)));
        }
        fingerprint(http, &empty.members, drop)
    } else {
        fingerprint(http, &empty.members, show)
    };
    text.extend_from_slice(tail.as_bytes());
    let at = head.find(&unknown).expect("no text of a user precedes the fingerprint");
    text[at..at + unknown.len()].copy_from_slice(fingerprint.as_bytes());
    text
}

pub(super) async fn view(State(http): State<Arc<HttpState>>) -> Response {
    with_type(StatusCode::OK, "application/json", view_text(&http))
}

pub(super) async fn agreement(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    let agreement = http.registry.agreement().await?;
    Ok(ok(&AgreementJson {
        members: agreement.members,
        agreeing: agreement.agreeing,
        share: agreement.share(),
        fingerprint: fingerprint(&http, &shown_members(&http), drop),
    }))
}

pub(super) async fn local_instances(State(http): State<Arc<HttpState>>) -> Response {
    ok(&RegistrationsJson {
        registrations: http.services.instances().iter().map(|local| json::local_instance(local)).collect(),
        maintenance: http.services.member_maintenance().as_ref().map(json::maintenance),
    })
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
    Ok(ok(&OneRegistrationJson { registration: json::local_instance(&local) }))
}

pub(super) async fn checks(State(http): State<Arc<HttpState>>) -> Response {
    let locals = http.services.checks();
    let checks: Vec<_> = locals.iter().map(|local| json::check(local)).collect();
    ok(&ChecksJson { checks })
}
