//! Converts health checks in Consul's format to those of this agent. Knows nothing of requests.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use serde_json::Value;

use tidings_agent_runtime::checks::{
    AliasCheck, Check, CheckKind, CommandLine, GrpcCheck, HttpCheck, Level, SPAN_MIN, TlsVerification, UdpCheck,
};
use tidings_agent_runtime::formats::json_body::{BodyError, JsonBody};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::services::Origin;
use tidings_registrations::checks::url::EMPTY_HOST;

/// Interval of a check if its registration does not set one.
const INTERVAL: Duration = Duration::from_secs(10);

/// Timeouts of a check if its registration does not set one, as in Consul.
const TIMEOUT: Duration = Duration::from_secs(10);
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);

/// Consul's shortest interval. It replaces only an interval that is too short for this agent too.
const CONSUL_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// Consul raises a shorter time until a deregistration to this one. Programs rely on it: many ask for a few seconds,
/// and need longer to start.
pub(super) const DEREGISTER_AFTER_MIN: Duration = Duration::from_secs(60);

/// The fields that hold a command.
const COMMAND_FIELDS: [&str; 3] = ["args", "scriptargs", "script"];

/// The fields that give a check its kind. If it has several, the first one counts, as in Consul.
const KIND_FIELDS: [&str; 10] =
    ["ttl", "http", "tcp", "udp", "grpc", "args", "scriptargs", "script", "aliasservice", "aliasnode"];

/// The other fields of a check that have an effect.
const OTHER_FIELDS: [&str; 19] = [
    "id",
    "checkid",
    "name",
    "notes",
    "serviceid",
    "status",
    "interval",
    "timeout",
    "successbeforepassing",
    "failuresbeforewarning",
    "failuresbeforecritical",
    "deregistercriticalserviceafter",
    "method",
    "header",
    "body",
    "disableredirects",
    "tlsskipverify",
    "tlsservername",
    "grpcusetls",
];

/// Converts a check in the configuration of a Consul agent. Unlike a check that a client registers, it may run a
/// command.
///
/// # Errors
/// The check is malformed, or of a kind that this agent does not have.
pub fn consul_check(body: JsonBody<'_>) -> Result<Check, BodyError> {
    check(body, Origin::Program).map_err(|error| BodyError(error.text))
}

/// The fields of a check that have a value and no effect, each with the reason.
#[doc(hidden)]
pub fn consul_check_ignored(body: JsonBody<'_>) -> Vec<(&str, String)> {
    let known = [&KIND_FIELDS[..], &OTHER_FIELDS].concat();
    let unknown = body.unknown(&known).filter(|(_, value)| !is_blank(value));
    let mut ignored: Vec<_> = unknown.map(|(key, _)| (key, "tidings has no counterpart".to_owned())).collect();
    let mut kinds = kind_fields(body);
    // The two fields of an alias belong together.
    if let Some(first) = kinds.next().filter(|first| *first != "aliasservice") {
        ignored.extend(kinds.map(|other| (other, format!("a check has one kind, and this one also has {first}"))));
    }
    ignored
}

/// Converts the checks in the registration of a service at the agent.
pub(super) fn of_service(body: JsonBody<'_>) -> Result<Vec<Check>, ErrorResponse> {
    let mut checks = body.objects("check")?;
    checks.extend(body.objects("checks")?);
    // Clients in Go and C# send a check without any value for a service that has none.
    checks.retain(|said| said.unknown(&[]).any(|(_, value)| !is_blank(value)));
    checks.into_iter().map(|said| check(said, Origin::Client)).collect()
}

/// Converts the checks of a registration in the catalog. Their ids get the `prefix`.
pub(super) fn of_catalog(body: JsonBody<'_>, prefix: &str) -> Result<Vec<Check>, ErrorResponse> {
    let mut checks = body.objects("check")?;
    checks.extend(body.objects("checks")?);
    let mut found = Vec::new();
    for said in checks {
        // This agent does not run the checks of the catalog. The client determines the level of a check, and reports
        // changes.
        let level = level(said)?.unwrap_or(Level::Critical);
        let mut check = Check::new(CheckKind::Told).with_initial(level);
        if let Some(id) = said.text("checkid")?.or(said.text("name")?) {
            check = check.with_id(&format!("{prefix}{id}"));
        }
        found.push(with_name_and_notes(check, said)?);
    }
    Ok(found)
}

fn level(body: JsonBody<'_>) -> Result<Option<Level>, ErrorResponse> {
    match body.text("status")? {
        None => Ok(None),
        Some(text) => match text.to_ascii_lowercase().as_str() {
            "passing" => Ok(Some(Level::Passing)),
            "warning" => Ok(Some(Level::Warning)),
            "critical" => Ok(Some(Level::Critical)),
            _ => Err(ErrorResponse::bad_request(format!("Status is passing, warning or critical, not {text:?}"))),
        },
    }
}

/// The level that a request to `/v1/agent/check/update` reports.
pub(super) fn reported_level(body: JsonBody<'_>) -> Result<Level, ErrorResponse> {
    level(body)?.ok_or_else(|| ErrorResponse::bad_request("Status is missing"))
}

/// Converts the definition of a check at the agent. Clients may not define checks that run a command.
pub(super) fn check(body: JsonBody<'_>, origin: Origin) -> Result<Check, ErrorResponse> {
    let mut check = Check::new(kind(body, origin)?);
    if let Some(id) = body.text("checkid")?.or(body.text("id")?) {
        check = check.with_id(id);
    }
    check = with_name_and_notes(check, body)?;
    if let Some(level) = level(body)? {
        check = check.with_initial(level);
    }
    if check.kind.runs_at_interval() {
        let interval = body.duration("interval")?.unwrap_or(INTERVAL);
        check.interval = if interval < SPAN_MIN { CONSUL_INTERVAL_MIN } else { interval };
        let default = if matches!(check.kind, CheckKind::Command(_)) { COMMAND_TIMEOUT } else { TIMEOUT };
        check.timeout = body.duration("timeout")?.unwrap_or(default).max(SPAN_MIN);
    }
    // 0 and 1 both mean that the first result counts.
    let count = |name| Ok::<_, ErrorResponse>(body.number(name, 1_000)?.map(|count| count.max(1) as u32));
    let critical = count("failuresbeforecritical")?;
    check.successes_before_passing = count("successbeforepassing")?.unwrap_or(check.successes_before_passing);
    check.failures_before_warning =
        count("failuresbeforewarning")?.or(critical).unwrap_or(check.failures_before_warning);
    check.failures_before_critical = critical.unwrap_or(check.failures_before_critical);
    let deregister_after = body.duration("deregistercriticalserviceafter")?;
    check.deregister_critical_after = deregister_after.map(|after| after.max(DEREGISTER_AFTER_MIN));
    check.check().map_err(|error| ErrorResponse::bad_request(error.to_string()))?;
    Ok(check)
}

fn with_name_and_notes(mut check: Check, body: JsonBody<'_>) -> Result<Check, ErrorResponse> {
    if let Some(name) = body.text("name")? {
        check = check.with_name(name);
    }
    if let Some(notes) = body.text("notes")? {
        check.notes = Arc::from(notes);
    }
    Ok(check)
}

fn kind(body: JsonBody<'_>, origin: Origin) -> Result<CheckKind, ErrorResponse> {
    // Before commands: Consul runs the command of a check with a DockerContainerID in that container.
    for (name, what) in [("h2ping", "H2PING"), ("dockercontainerid", "DockerContainerID"), ("osservice", "OSService")] {
        if body.text(name)?.is_some() {
            let text = format!("not implemented: a check of kind {what}");
            return Err(ErrorResponse::new(StatusCode::NOT_IMPLEMENTED, text));
        }
    }
    if origin == Origin::Client && kind_fields(body).any(|field| COMMAND_FIELDS.contains(&field)) {
        let text = "a check that runs a command can only come from the agent's own configuration";
        return Err(ErrorResponse::bad_request(text));
    }
    let Some(field) = kind_fields(body).next() else {
        let text = "a check has one of TTL, HTTP, TCP, UDP, GRPC, AliasService and AliasNode";
        return Err(ErrorResponse::bad_request(text));
    };
    let target = || body.text(field).map(Option::unwrap_or_default);
    Ok(match field {
        "ttl" => CheckKind::Ttl { ttl: body.duration(field)?.unwrap_or_default().max(SPAN_MIN) },
        "http" => CheckKind::Http(http_check(body, target()?)?),
        "tcp" => CheckKind::Tcp { addr: with_host(target()?) },
        "udp" => CheckKind::Udp(UdpCheck { addr: with_host(target()?), payload: String::new(), must_answer: false }),
        "grpc" => {
            let target = target()?;
            let (addr, service) = target.split_once('/').unwrap_or((target, ""));
            let tls = if body.flag("grpcusetls")? { Some(verification(body)?) } else { None };
            CheckKind::Grpc(GrpcCheck { addr: with_host(addr), service: service.to_owned(), tls })
        }
        "aliasservice" | "aliasnode" => CheckKind::Alias(AliasCheck {
            instance: body.text("aliasservice")?.map(str::to_owned),
            member: body.text("aliasnode")?.map(str::to_owned),
        }),
        command => CheckKind::Command(command_line(body, command)?),
    })
}

/// Those of the [`KIND_FIELDS`] that have a value.
fn kind_fields(body: JsonBody<'_>) -> impl Iterator<Item = &'static str> {
    let has_value = move |field: &&str| match *field {
        "ttl" => body.duration(field) != Ok(None),
        field => body.field(field).is_some_and(|value| !is_blank(value)),
    };
    KIND_FIELDS.into_iter().filter(has_value)
}

/// Whether this is what a client sends for a field that its program has not set.
pub(super) fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(is_set) => !is_set,
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(text) => text.is_empty() || text == "0s",
        Value::Array(values) => values.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}

/// Completes `:PORT`.
fn with_host(addr: &str) -> String {
    if addr.rfind(':') == Some(0) { format!("{EMPTY_HOST}{addr}") } else { addr.to_owned() }
}

fn http_check(body: JsonBody<'_>, url: &str) -> Result<HttpCheck, BodyError> {
    let (scheme, rest) = url.split_at(url.find("://").unwrap_or(0));
    let mut http = HttpCheck::new(scheme.to_ascii_lowercase() + rest);
    if let Some(method) = body.text("method")? {
        method.clone_into(&mut http.method);
    }
    for (name, values) in body.entries("header")? {
        let values = values.as_array().map_or(std::slice::from_ref(values), Vec::as_slice);
        let texts = values.iter().filter(|value| !value.is_null()).map(|value| match value {
            Value::String(text) => Ok(text.clone()),
            Value::Number(_) | Value::Bool(_) => Ok(value.to_string()),
            _ => Err(BodyError("Header is a map of lists of texts".to_owned())),
        });
        http.headers.insert(name.to_owned(), texts.collect::<Result<_, _>>()?);
    }
    body.text("body")?.unwrap_or_default().clone_into(&mut http.body);
    http.follows_redirects = !body.flag("disableredirects")?;
    http.tls = verification(body)?;
    Ok(http)
}

fn verification(body: JsonBody<'_>) -> Result<TlsVerification, BodyError> {
    Ok(TlsVerification {
        skips_verify: body.flag("tlsskipverify")?,
        server_name: body.text("tlsservername")?.map(str::to_owned),
    })
}

/// The command of a check: a list of words, or a text for the shell.
fn command_line(body: JsonBody<'_>, name: &str) -> Result<CommandLine, ErrorResponse> {
    let words = match body.field(name) {
        Some(Value::String(script)) => vec!["sh", "-c", script.as_str()],
        _ => body.texts(name)?,
    };
    let (program, args) = words.split_first().map_or(("", &[][..]), |(program, args)| (*program, args));
    Ok(CommandLine { program: program.to_owned(), args: args.iter().map(|&word| word.to_owned()).collect() })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_check_is_read_in_every_spelling_and_kind() {
        let read = |value: Value| check(JsonBody::of(&value).unwrap(), Origin::Client);
        let ttl = read(json!({"TTL": "15s", "DeregisterCriticalServiceAfter": "90m", "status": "passing"})).unwrap();
        assert_eq!(ttl.kind, CheckKind::Ttl { ttl: Duration::from_secs(15) });
        assert_eq!(ttl.deregister_critical_after, Some(Duration::from_secs(5_400)));
        assert_eq!(ttl.initial, Level::Passing);
        let grpc = read(json!({"grpc": "127.0.0.1:5000/web", "grpc_use_tls": true, "interval": "1s"})).unwrap();
        let CheckKind::Grpc(grpc) = grpc.kind else { panic!("another kind") };
        assert_eq!((grpc.addr.as_str(), grpc.service.as_str(), grpc.tls.is_some()), ("127.0.0.1:5000", "web", true));
        let http = json!({"http": "http://h/", "interval": "1m", "timeout": "2m", "header": {"X-A": ["b"]}});
        let http = read(http).unwrap();
        assert_eq!((http.interval, http.timeout), (Duration::from_secs(60), Duration::from_secs(120)));
        let slow = read(json!({"tcp": "h:1", "interval": "1m"})).unwrap();
        assert_eq!(slow.timeout, Duration::from_secs(10), "the default of Consul");
        let CheckKind::Http(http) = http.kind else { panic!("another kind") };
        assert_eq!((http.method.as_str(), http.headers["X-A"][0].as_str()), ("GET", "b"));
        assert!(matches!(read(json!({"AliasService": "web-1"})).unwrap().kind, CheckKind::Alias(_)));
    }

    #[test]
    fn commands_and_nothing_at_all_are_no_checks() {
        let read =
            |value: Value| check(JsonBody::of(&value).unwrap(), Origin::Client).map_err(|refusal| refusal.status);
        assert_eq!(read(json!({"args": ["sh", "-c", "true"], "interval": "1s"})), Err(StatusCode::BAD_REQUEST));
        assert_eq!(read(json!({"Script": "true", "ttl": "1s"})), Err(StatusCode::BAD_REQUEST));
        assert_eq!(read(json!({"name": "x"})), Err(StatusCode::BAD_REQUEST));
        assert_eq!(read(json!({"OSService": "nginx", "interval": "1s"})), Err(StatusCode::NOT_IMPLEMENTED));
        assert_eq!(read(json!({"ttl": "15"})), Err(StatusCode::BAD_REQUEST));
    }
}
