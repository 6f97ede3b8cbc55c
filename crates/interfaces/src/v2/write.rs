//! The handlers of `/v2` that change something: registered services, checks, maintenance, members and keys.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use serde_json::Value;

use super::json::ok;
use super::other_members::change_instance;
use super::read::local_instance;
use super::types::{
    CheckKindJson, CheckReportJson, CheckSpecJson, DRAIN_MAX_MS, DoneJson, DrainRequestJson, DrainedJson, JOIN_MAX_MS,
    JoinRequestJson, JoinedJson, KeyJson, KeyRequestJson, KeysJson, MAINTENANCE_MAX_MS, MaintenanceRequestJson,
    MemberKeysJson, REGISTRATIONS_MAX, RegistrationRequestJson, RegistrationsJson, UnconfirmedJson, WeightJson, millis,
};
use super::{JOIN_WAIT, addresses, drain_all, join_addresses};
use crate::state::HttpState;
use tidings::internal::KeyId;
use tidings::registry::{ClusterKey, Drained, KeyInfo, KeysError, KeysStatus};
use tidings_agent_runtime::checks::{
    AliasCheck, Check, CheckKind, CheckOutcome, GrpcCheck, HttpCheck, TlsVerification, UdpCheck,
};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::http::request_json::{BATCH_BYTES_MAX, RequestJson};
use tidings_agent_runtime::services::owner::InstanceChange;
use tidings_agent_runtime::services::{CHECKS_MAX, ExistingInstance, Maintenance, Origin, ServiceDefinition};
use tidings_core::identity::IdentityRight;
use tidings_core::own::FieldChange;
use tidings_core::records::limits::WEIGHT_MAX;
use tidings_core::records::{Endpoint, Host, Instance, InstanceError, Key};

pub(super) fn done(text: impl Into<String>) -> Response {
    ok(&DoneJson { done: text.into() })
}

/// Parses a request body as the type that the handler expects. Accepts `3.0` for a whole number, because JSON does not
/// tell it from `3`. Refuses null everywhere.
pub(super) fn read<T: for<'de> Deserialize<'de>>(said: Value) -> Result<T, ErrorResponse> {
    if let Some(path) = find_null(&said) {
        return Err(ErrorResponse::bad_request(format!("the body: {path} is null; leave it out instead")));
    }
    serde_json::from_value(with_whole_numbers(said))
        .map_err(|error| ErrorResponse::bad_request(format!("the body: {error}")))
}

fn find_null(value: &Value) -> Option<String> {
    match value {
        Value::Object(fields) => fields.iter().find_map(|(key, value)| match value {
            Value::Null => Some(format!("{key:?}")),
            value => find_null(value),
        }),
        Value::Array(all) => all.iter().find_map(|value| match value {
            Value::Null => Some("an element of a list".to_owned()),
            value => find_null(value),
        }),
        _ => None,
    }
}

fn with_whole_numbers(value: Value) -> Value {
    /// Whole numbers below this are exact as floats.
    const EXACT_MAX: f64 = 9_007_199_254_740_992.0;
    match value {
        Value::Number(number) => match number.as_f64() {
            Some(float) if number.is_f64() && float.fract() == 0.0 && (0.0..EXACT_MAX).contains(&float) => {
                Value::from(float as u64)
            }
            _ => Value::Number(number),
        },
        Value::Array(all) => all.into_iter().map(with_whole_numbers).collect(),
        Value::Object(fields) => fields.into_iter().map(|(key, value)| (key, with_whole_numbers(value))).collect(),
        other => other,
    }
}

pub(super) fn check_range(what: &str, value: Option<u64>, min: u64, max: u64) -> Result<Option<u64>, ErrorResponse> {
    match value {
        Some(value) if !(min..=max).contains(&value) => {
            Err(ErrorResponse::bad_request(format!("{what} must be {min} to {max}, not {value}")))
        }
        value => Ok(value),
    }
}

fn check_kind(spec: &CheckSpecJson) -> Result<CheckKind, ErrorResponse> {
    let target = || spec.target.clone().ok_or_else(|| ErrorResponse::bad_request("the check needs a target"));
    let tls = || TlsVerification { skips_verify: spec.tls_skip_verify, server_name: spec.tls_server_name.clone() };
    Ok(match spec.kind {
        CheckKindJson::Ttl => {
            let ttl = spec.ttl_ms.ok_or_else(|| ErrorResponse::bad_request("a check of kind ttl needs ttl_ms"))?;
            CheckKind::Ttl { ttl: Duration::from_millis(ttl) }
        }
        CheckKindJson::Http => {
            let mut http = HttpCheck::new(target()?);
            http.method = spec.method.clone().unwrap_or(http.method);
            http.headers.clone_from(&spec.headers);
            http.body.clone_from(&spec.body);
            http.follows_redirects = spec.redirects.unwrap_or(http.follows_redirects);
            http.tls = tls();
            CheckKind::Http(http)
        }
        CheckKindJson::Tcp => CheckKind::Tcp { addr: target()? },
        CheckKindJson::Udp => {
            CheckKind::Udp(UdpCheck { addr: target()?, payload: spec.body.clone(), must_answer: spec.answer })
        }
        CheckKindJson::Grpc => {
            let target = target()?;
            let (addr, service) = target.split_once('/').unwrap_or((&target, ""));
            let tls = spec.tls.then(tls);
            CheckKind::Grpc(GrpcCheck { addr: addr.to_owned(), service: service.to_owned(), tls })
        }
        CheckKindJson::Alias if spec.member.is_some() => {
            CheckKind::Alias(AliasCheck { instance: spec.target.clone(), member: spec.member.clone() })
        }
        CheckKindJson::Alias => CheckKind::Alias(AliasCheck { instance: Some(target()?), member: None }),
    })
}

fn check_of(spec: CheckSpecJson) -> Result<Check, ErrorResponse> {
    let mut check = Check::new(check_kind(&spec)?);
    check.id = Arc::from(spec.id);
    check.name = Arc::from(spec.name);
    check.notes = Arc::from(spec.notes);
    if let Some(interval) = spec.interval_ms {
        check.interval = Duration::from_millis(interval);
    }
    check.timeout = spec.timeout_ms.map_or(check.timeout.min(check.interval), Duration::from_millis);
    check.hold_down = spec.hold.map_or(check.hold_down, |is_on| is_on.then(Default::default));
    check.initial = spec.status.unwrap_or(check.initial);
    check.successes_before_passing = spec.successes_before_passing.unwrap_or(check.successes_before_passing);
    check.failures_before_warning = spec.failures_before_warning.unwrap_or(check.failures_before_warning);
    check.failures_before_critical = spec.failures_before_critical.unwrap_or(check.failures_before_critical);
    check.deregister_critical_after = spec.deregister_critical_after_ms.map(Duration::from_millis);
    check.check().map_err(|error| ErrorResponse::bad_request(error.to_string()))?;
    Ok(check)
}

pub(super) fn registration(said: Value, id: Option<&str>) -> Result<ServiceDefinition, ErrorResponse> {
    let mut request: RegistrationRequestJson = read(said)?;
    let checks = std::mem::take(&mut request.checks);
    let has_default_check = request.default_check.unwrap_or(true);
    if checks.len() > CHECKS_MAX {
        return Err(ErrorResponse::bad_request(format!("{} checks, the limit is {CHECKS_MAX}", checks.len())));
    }
    if let Some(id) = id {
        if !request.id.is_empty() && request.id != id {
            return Err(ErrorResponse::bad_request(format!("the body has the id {:?}", request.id)));
        }
        id.clone_into(&mut request.id);
    }
    let warning_weight = request.warning_weight;
    check_range("warning_weight", warning_weight.map(u64::from), 0, WEIGHT_MAX.into())?;
    let instance = instance(request).map_err(|error| ErrorResponse::bad_request(error.to_string()))?;
    let mut definition = ServiceDefinition::new(instance, Origin::Client);
    definition.warning_weight = warning_weight;
    definition.has_default_check = has_default_check;
    for check in checks {
        definition.checks.push(check_of(check)?);
    }
    Ok(definition)
}

fn instance(request: RegistrationRequestJson) -> Result<Instance, InstanceError> {
    let RegistrationRequestJson { id, address, weight, own_status, fields, .. } = request;
    let host = address.host.filter(|host| !matches!(host, Host::Name(name) if name.is_empty()));
    let address = Endpoint { host: host.unwrap_or(Host::WILDCARD), port: address.port };
    let mut instance = Instance::new(fields.service, address)?.with_id(&id);
    instance.weight = weight.unwrap_or(Instance::WEIGHT_DEFAULT);
    instance.status = own_status.map(|status| status.parse()).transpose()?.unwrap_or_default();
    instance.version = fields.version;
    instance.ports = fields.ports;
    instance.addresses = fields.addresses;
    instance.tags = fields.tags;
    instance.meta = fields.meta;
    instance.group = fields.group;
    instance.namespace = fields.namespace;
    instance.zone = fields.zone;
    instance.protocol = fields.protocol;
    instance.check()?;
    Ok(instance)
}

async fn register(http: &HttpState, definition: ServiceDefinition) -> Result<Response, ErrorResponse> {
    let local = http.services.register(definition, ExistingInstance::Replace).await?;
    local_instance(http, &local.instance.id)
}

pub(super) async fn register_instance(
    State(http): State<Arc<HttpState>>,
    RequestJson(said): RequestJson<BATCH_BYTES_MAX>,
) -> Result<Response, ErrorResponse> {
    match said {
        Value::Array(entries) => register_all(&http, entries).await,
        one => register(&http, registration(one, None)?).await,
    }
}

async fn register_all(http: &HttpState, entries: Vec<Value>) -> Result<Response, ErrorResponse> {
    if entries.len() > REGISTRATIONS_MAX {
        let text = format!("{} entries, the limit is {REGISTRATIONS_MAX}; send several requests", entries.len());
        return Err(ErrorResponse::bad_request(text));
    }
    let parse = |(index, entry)| registration(entry, None).map_err(|error| of_entry(index, error));
    let definitions = entries.into_iter().enumerate().map(parse).collect::<Result<_, _>>()?;
    let locals = http.services.register_all(definitions, ExistingInstance::Replace).await;
    let locals = locals.map_err(|refused| match refused.index {
        Some(index) => of_entry(index, refused.error.into()),
        None => refused.error.into(),
    })?;
    let registrations: Vec<_> = locals.iter().map(|local| super::json::local_instance(local)).collect();
    Ok(ok(&RegistrationsJson { registrations, maintenance: None }))
}

fn of_entry(index: usize, mut error: ErrorResponse) -> ErrorResponse {
    error.text = format!("entry {index}: {}; no entry was registered", error.text);
    error
}

pub(super) async fn register_instance_with_id(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    register(&http, registration(said, Some(&id))?).await
}

pub(super) async fn withdraw(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    if let Some(member) = query.value("member") {
        return change_instance(&http, member, &id, InstanceChange::Deregister).await;
    }
    http.services.deregister(&Key::from(id.as_str())).await?;
    Ok(done(format!("instance {id:?} is withdrawn")))
}

pub(super) async fn weight(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let WeightJson { weight } = read(said)?;
    if let Some(member) = query.value("member") {
        return change_instance(&http, member, &id, FieldChange::Weight(weight).into()).await;
    }
    let key = Key::from(id.as_str());
    http.services.set_weight(&key, weight).await?;
    local_instance(&http, &key)
}

fn maintenance(said: Value) -> Result<Maintenance, ErrorResponse> {
    let MaintenanceRequestJson { reason, for_ms } = read(said)?;
    let maintenance = Maintenance::new(reason);
    Ok(match check_range("for_ms", for_ms, 1, MAINTENANCE_MAX_MS)? {
        Some(millis) => maintenance.ends_after(Duration::from_millis(millis)),
        None => maintenance,
    })
}

pub(super) async fn maintain(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let maintenance = Some(maintenance(said)?);
    if let Some(member) = query.value("member") {
        return change_instance(&http, member, &id, FieldChange::Maintenance(maintenance.map(Into::into)).into()).await;
    }
    let key = Key::from(id.as_str());
    http.services.set_maintenance(&key, maintenance).await?;
    local_instance(&http, &key)
}

pub(super) async fn end_maintenance(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    if let Some(member) = query.value("member") {
        return change_instance(&http, member, &id, FieldChange::Maintenance(None).into()).await;
    }
    let key = Key::from(id.as_str());
    http.services.set_maintenance(&key, None).await?;
    local_instance(&http, &key)
}

pub(super) async fn maintain_all(
    State(http): State<Arc<HttpState>>,
    query: QueryString,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let maintenance = Some(maintenance(said)?);
    if query.flag("agent_only")? {
        if http.services.with_writes(|writes| writes.machine_maintenance().is_some()) {
            let text = "the whole machine is in maintenance; to put its programs back in service, end that first";
            return Err(ErrorResponse::new(StatusCode::CONFLICT, text));
        }
        http.services.set_member_maintenance(maintenance).await?;
        return Ok(done("all instances of this agent are in maintenance"));
    }
    http.services.set_machine_maintenance(maintenance).await?;
    Ok(done("the instances of this agent, and those of the programs on its machine, are in maintenance"))
}

pub(super) async fn end_maintenance_all(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    http.services.set_machine_maintenance(None).await?;
    Ok(done("the maintenance of this agent has ended"))
}

fn drain_timeout(http: &HttpState, said: Value) -> Result<Duration, ErrorResponse> {
    let DrainRequestJson { timeout_ms } = read(said)?;
    let asked = check_range("timeout_ms", timeout_ms, 0, DRAIN_MAX_MS)?;
    Ok(asked.map_or_else(|| http.config.drain_timeout(), Duration::from_millis))
}

/// What a drain has made of an instance, whose last record this is.
pub(super) fn drain_end(record: &Instance) -> &'static str {
    if record.meta.contains_key(Instance::DRAINED) {
        "drained, and stays so while its client runs"
    } else {
        "withdrawn"
    }
}

pub(super) async fn drain_instance(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    query: QueryString,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let timeout = drain_timeout(&http, said)?;
    if let Some(member) = query.value("member") {
        return change_instance(&http, member, &id, InstanceChange::Drain(timeout)).await;
    }
    let drained = http.services.drain(&Key::from(id.as_str()), timeout).await?;
    let (confirmed, members) = (drained.confirmed, drained.members);
    let end = http.services.instance(&Key::from(id.as_str())).map_or("withdrawn", |local| drain_end(&local.instance));
    Ok(done(format!("instance {id:?} is {end}; {confirmed} of {members} members knew before that it was draining")))
}

pub(super) async fn report_check(
    State(http): State<Arc<HttpState>>,
    Path(id): Path<String>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let CheckReportJson { status, output } = read(said)?;
    http.services.report(&id, CheckOutcome::new(status, output)).await?;
    Ok(done(format!("check {id:?} is {status}")))
}

pub(super) async fn drain(
    State(http): State<Arc<HttpState>>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let timeout = drain_timeout(&http, said)?;
    Ok(ok(&drained_json(&drain_all(&http, timeout).await?)))
}

fn drained_json(drained: &Drained) -> DrainedJson {
    let unconfirmed = drained.unconfirmed.iter().map(|one| UnconfirmedJson {
        member: Arc::clone(&one.name),
        member_id: one.id.to_string(),
        addr: one.addr.to_string(),
        reason: one.reason.as_str().into(),
    });
    DrainedJson {
        clean: drained.is_clean(),
        confirmed: drained.confirmed,
        unconfirmed: unconfirmed.collect(),
        calls_left: drained.calls_left,
        tasks_left: drained.tasks_left,
        took_ms: millis(drained.took),
    }
}

pub(super) async fn leave(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    http.registry.leave().await?;
    Ok(done("the agent has left the cluster"))
}

pub(super) async fn join(
    State(http): State<Arc<HttpState>>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let JoinRequestJson { targets, timeout_ms } = read(said)?;
    let wait = check_range("timeout_ms", timeout_ms, 0, JOIN_MAX_MS)?.map_or(JOIN_WAIT, Duration::from_millis);
    let targets: Vec<Cow<'_, str>> = targets.into_iter().map(Cow::Owned).collect();
    let addresses = addresses(&http, &targets).await?;
    let joined = join_addresses(&http, addresses.clone(), wait).await?;
    Ok(ok(&JoinedJson { addresses, joined }))
}

fn keys_response(status: &KeysStatus) -> Response {
    let key =
        |key: &KeyInfo| KeyJson { id: key.id, fingerprint: format!("{:016x}", key.fingerprint), in_use: key.is_in_use };
    let members = status.members.iter().map(|member| MemberKeysJson {
        member: Arc::clone(&member.name),
        member_id: member.id.to_string(),
        addr: member.addr.to_string(),
        keys: member.keys.as_ref().ok().map(|keys| keys.iter().map(key).collect()),
        error: member.keys.as_ref().err().map(ToString::to_string),
    });
    ok(&KeysJson { keys: status.ours.iter().map(key).collect(), members: members.collect() })
}

pub(super) async fn keys(State(http): State<Arc<HttpState>>) -> Result<Response, ErrorResponse> {
    Ok(keys_response(&http.registry.keys().await?))
}

pub(super) async fn add_key(
    State(http): State<Arc<HttpState>>,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    check_right_to_keys(&http)?;
    let KeyRequestJson { key } = read(said)?;
    // The error describes the problem without repeating the secret key.
    let key: ClusterKey =
        key.trim().parse().map_err(|error| ErrorResponse::bad_request(format!("the key: {error}")))?;
    Ok(keys_response(&http.registry.add_key(key).await?))
}

/// Parses the id of a key. Fails if the keyring has no such key.
async fn key_id(http: &HttpState, asked: &str) -> Result<KeyId, ErrorResponse> {
    let id: KeyId =
        asked.parse().map_err(|_| ErrorResponse::bad_request(format!("a key id must be 0 to 255, not {asked:?}")))?;
    let ring = http.registry.seam().keyring().borrow().clone();
    let ring = ring.ok_or(KeysError::NoKey)?;
    match ring.find(id) {
        Some(_) => Ok(id),
        None => Err(ErrorResponse::not_found(format!("there is no key {id} in the ring"))),
    }
}

pub(super) async fn use_key(
    State(http): State<Arc<HttpState>>,
    Path(asked): Path<String>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    check_right_to_keys(&http)?;
    let id = key_id(&http, &asked).await?;
    let status = http.registry.use_key(id, query.flag("force")?).await?;
    Ok(keys_response(&status))
}

pub(super) async fn remove_key(
    State(http): State<Arc<HttpState>>,
    Path(asked): Path<String>,
    query: QueryString,
) -> Result<Response, ErrorResponse> {
    check_right_to_keys(&http)?;
    let id = key_id(&http, &asked).await?;
    let status = http.registry.remove_key(id, query.flag("force")?).await?;
    Ok(keys_response(&status))
}

fn check_right_to_keys(http: &HttpState) -> Result<(), ErrorResponse> {
    let allowed = http.registry.seam().check_own_right(IdentityRight::Keys);
    allowed.map_err(|error| ErrorResponse::new(StatusCode::FORBIDDEN, error.to_string()))
}
#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_body_is_read_as_the_contract_says() {
        let said = |value: Value| registration(value, Some("web-1")).map(|definition| definition.instance);
        let full = json!({
            "service": "web", "address": {"host": "10.0.0.1", "port": 80.0}, "weight": 3.0, "tags": ["a"],
            "checks": [{"kind": "ttl", "ttl_ms": 1_000.0}],
        });
        let instance = said(full).expect("it is right");
        assert_eq!((instance.id.as_str(), instance.weight, instance.address.port), ("web-1", 3, 80));
        let address = json!({"host": "10.0.0.1", "port": 80});
        for wrong in [
            json!({"service": "web"}),
            json!({"service": "web", "address": address, "id": "web-2"}),
            json!({"service": "web", "address": address, "weight": 1.5}),
            json!({"service": "web", "address": address, "weight": null}),
            json!({"service": "web", "address": address, "status": {"state": "passing"}}),
            json!({"service": "web", "address": address, "checks": [{"kind": "command", "target": "id"}]}),
            json!({"service": "web", "address": address, "checks": [{"kind": "http"}]}),
        ] {
            assert!(said(wrong.clone()).is_err_and(|refusal| refusal.status == StatusCode::BAD_REQUEST), "{wrong}");
        }
    }
}
