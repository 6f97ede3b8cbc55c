//! Converts health checks in Consul's format to those of this agent. Knows nothing of requests.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;

use crate::checks::{
    AliasCheck, Check, CheckKind, CommandLine, GrpcCheck, HttpCheck, Level, TlsVerification, UdpCheck,
};
use crate::http::body::{BodyError, JsonBody};
use crate::http::error_response::ErrorResponse;
use crate::services::Origin;

/// Interval of a check if its registration does not set one.
const INTERVAL: Duration = Duration::from_secs(10);

/// Timeouts of a check if its registration does not set one, as in Consul.
const TIMEOUT: Duration = Duration::from_secs(10);
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);

/// Converts a check in the configuration of a Consul agent. Unlike a check that a client registers, it may run a
/// command.
///
/// # Errors
/// The check is malformed, or of a kind that this agent does not have.
pub fn consul_check(body: JsonBody<'_>) -> Result<Check, BodyError> {
    check(body, Origin::Program).map_err(|error| BodyError(error.text))
}

/// Converts the checks in the registration of a service at the agent.
pub(super) fn of_service(body: JsonBody<'_>) -> Result<Vec<Check>, ErrorResponse> {
    let mut checks = body.objects("check")?;
    checks.extend(body.objects("checks")?);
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
        let interval = body.duration("interval")?;
        check = check.every(interval.unwrap_or(INTERVAL));
        // Consul accepts a timeout above the interval, so that runs of a check can overlap. Here they never overlap,
        // because the timeout is at most the interval.
        let default = if matches!(check.kind, CheckKind::Command(_)) { COMMAND_TIMEOUT } else { TIMEOUT };
        check.timeout = body.duration("timeout")?.unwrap_or(default);
        check.timeout = check.timeout.min(check.interval);
    }
    // 0 and 1 both mean that the first result counts.
    let count = |name| Ok::<_, ErrorResponse>(body.number(name, 1_000)?.map(|count| count.max(1) as u32));
    let critical = count("failuresbeforecritical")?;
    check.successes_before_passing = count("successbeforepassing")?.unwrap_or(check.successes_before_passing);
    check.failures_before_warning =
        count("failuresbeforewarning")?.or(critical).unwrap_or(check.failures_before_warning);
    check.failures_before_critical = critical.unwrap_or(check.failures_before_critical);
    check.deregister_critical_after = body.duration("deregistercriticalserviceafter")?;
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
    let tls = || {
        Ok::<_, ErrorResponse>(TlsVerification {
            skips_verify: body.flag("tlsskipverify")?,
            server_name: body.text("tlsservername")?.map(str::to_owned),
        })
    };
    // Before commands: Consul runs the command of a check with a DockerContainerID in that container.
    for (name, what) in [("h2ping", "H2PING"), ("dockercontainerid", "DockerContainerID"), ("osservice", "OSService")] {
        if body.text(name)?.is_some() {
            let text = format!("not implemented: a check of kind {what}");
            return Err(ErrorResponse::new(StatusCode::NOT_IMPLEMENTED, text));
        }
    }
    for command in ["args", "scriptargs", "script"] {
        let is_there = match body.field(command) {
            Some(serde_json::Value::Array(args)) => !args.is_empty(),
            Some(serde_json::Value::String(text)) => !text.is_empty(),
            other => other.is_some(),
        };
        if is_there && origin == Origin::Client {
            let text = "a check that runs a command can only come from the agent's own configuration";
            return Err(ErrorResponse::bad_request(text));
        }
        if is_there {
            return Ok(CheckKind::Command(command_line(body, command)?));
        }
    }
    if let Some(ttl) = body.duration("ttl")? {
        return Ok(CheckKind::Ttl { ttl });
    }
    if let Some(url) = body.text("http")? {
        let mut http = HttpCheck::new(url);
        if let Some(method) = body.text("method")? {
            method.clone_into(&mut http.method);
        }
        for (name, values) in body.entries("header")? {
            let values = match values {
                serde_json::Value::String(value) => vec![value.clone()],
                serde_json::Value::Array(values) => {
                    values.iter().filter_map(|value| value.as_str().map(str::to_owned)).collect()
                }
                _ => return Err(ErrorResponse::bad_request("Header is a map of lists of texts")),
            };
            http.headers.insert(name.to_owned(), values);
        }
        body.text("body")?.unwrap_or_default().clone_into(&mut http.body);
        http.follows_redirects = !body.flag("disableredirects")?;
        http.tls = tls()?;
        return Ok(CheckKind::Http(http));
    }
    if let Some(addr) = body.text("tcp")? {
        return Ok(CheckKind::Tcp { addr: addr.to_owned() });
    }
    if let Some(addr) = body.text("udp")? {
        return Ok(CheckKind::Udp(UdpCheck { addr: addr.to_owned(), payload: String::new(), must_answer: false }));
    }
    if let Some(target) = body.text("grpc")? {
        let (addr, service) = target.split_once('/').unwrap_or((target, ""));
        let tls = if body.flag("grpcusetls")? { Some(tls()?) } else { None };
        return Ok(CheckKind::Grpc(GrpcCheck { addr: addr.to_owned(), service: service.to_owned(), tls }));
    }
    let (instance, member) = (body.text("aliasservice")?, body.text("aliasnode")?);
    if instance.is_some() || member.is_some() {
        let owned = |text: Option<&str>| text.map(str::to_owned);
        return Ok(CheckKind::Alias(AliasCheck { instance: owned(instance), member: owned(member) }));
    }
    Err(ErrorResponse::bad_request("a check has one of TTL, HTTP, TCP, UDP, GRPC, AliasService and AliasNode"))
}

/// The command of a check: a list of words, or a text for the shell.
fn command_line(body: JsonBody<'_>, name: &str) -> Result<CommandLine, ErrorResponse> {
    let words = match body.field(name) {
        Some(serde_json::Value::String(script)) => vec!["sh", "-c", script.as_str()],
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
        let read = |value: serde_json::Value| check(JsonBody::of(&value).unwrap(), Origin::Client);
        let ttl = read(json!({"TTL": "15s", "DeregisterCriticalServiceAfter": "90m", "status": "passing"})).unwrap();
        assert_eq!(ttl.kind, CheckKind::Ttl { ttl: Duration::from_secs(15) });
        assert_eq!(ttl.deregister_critical_after, Some(Duration::from_secs(5_400)));
        assert_eq!(ttl.initial, Level::Passing);
        let grpc = read(json!({"grpc": "127.0.0.1:5000/web", "grpc_use_tls": true, "interval": "1s"})).unwrap();
        let CheckKind::Grpc(grpc) = grpc.kind else { panic!("another kind") };
        assert_eq!((grpc.addr.as_str(), grpc.service.as_str(), grpc.tls.is_some()), ("127.0.0.1:5000", "web", true));
        let http = json!({"http": "http://h/", "interval": "1m", "timeout": "2m", "header": {"X-A": ["b"]}});
        let http = read(http).unwrap();
        assert_eq!((http.interval, http.timeout), (Duration::from_secs(60), Duration::from_secs(60)));
        let slow = read(json!({"tcp": "h:1", "interval": "1m"})).unwrap();
        assert_eq!(slow.timeout, Duration::from_secs(10), "the default of Consul");
        let CheckKind::Http(http) = http.kind else { panic!("another kind") };
        assert_eq!((http.method.as_str(), http.headers["X-A"][0].as_str()), ("GET", "b"));
        assert!(matches!(read(json!({"AliasService": "web-1"})).unwrap().kind, CheckKind::Alias(_)));
    }

    #[test]
    fn commands_and_nothing_at_all_are_no_checks() {
        let read = |value: serde_json::Value| {
            check(JsonBody::of(&value).unwrap(), Origin::Client).map_err(|refusal| refusal.status)
        };
        assert_eq!(read(json!({"args": ["sh", "-c", "true"], "interval": "1s"})), Err(StatusCode::BAD_REQUEST));
        assert_eq!(read(json!({"Script": "true", "ttl": "1s"})), Err(StatusCode::BAD_REQUEST));
        assert_eq!(read(json!({"name": "x"})), Err(StatusCode::BAD_REQUEST));
        assert_eq!(read(json!({"OSService": "nginx", "interval": "1s"})), Err(StatusCode::NOT_IMPLEMENTED));
        assert_eq!(read(json!({"ttl": "15"})), Err(StatusCode::BAD_REQUEST));
    }
}
