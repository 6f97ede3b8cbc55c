//! Converts an instance as `--service` describes it to a request body of the API `/v2`. Refuses commands, which an
//! agent accepts only from its own configuration.

use tidings_core::records::InstanceStatus;
use tidings_registrations::ServiceDefinition;
use tidings_registrations::checks::{AliasCheck, Check, CheckKind, TlsVerification};

use crate::exit::{CliFailure, Exit};
use tidings_agent_runtime::v2::{
    CheckKindJson, CheckSpecJson, InstanceFields, RegistrationRequestJson, RequestedAddressJson, millis,
};

fn only_in_configuration(what: &str) -> CliFailure {
    let text = format!("{what} is allowed only in the agent's own configuration: --service, or the file");
    CliFailure::new(Exit::Usage, text)
}

/// Returns the request body that registers an instance with its checks.
///
/// # Errors
/// A check runs a command, which an agent does not accept over HTTP.
pub(super) fn registration(definition: &ServiceDefinition) -> Result<RegistrationRequestJson, CliFailure> {
    let instance = definition.instance.clone();
    Ok(RegistrationRequestJson {
        id: instance.id.as_str().to_owned(),
        address: RequestedAddressJson { host: Some(instance.address.host), port: instance.address.port },
        weight: Some(instance.weight),
        warning_weight: definition.warning_weight,
        own_status: if_unusual(instance.status, InstanceStatus::Passing).map(|status| status.to_string()),
        checks: definition.checks.iter().map(check).collect::<Result<_, _>>()?,
        default_check: if_unusual(definition.has_default_check, true),
        fields: InstanceFields {
            service: instance.service,
            version: instance.version,
            ports: instance.ports,
            addresses: instance.addresses,
            tags: instance.tags,
            meta: instance.meta,
            group: instance.group,
            namespace: instance.namespace,
            zone: instance.zone,
            protocol: instance.protocol,
        },
    })
}

fn check(check: &Check) -> Result<CheckSpecJson, CliFailure> {
    let of_kind = kind(&check.kind)?;
    let usual = Check::new(check.kind.clone());
    Ok(CheckSpecJson {
        id: check.id.to_string(),
        name: check.name.to_string(),
        notes: check.notes.to_string(),
        interval_ms: if_unusual(check.interval, usual.interval).map(millis),
        timeout_ms: (check.timeout != usual.timeout || check.states_default_timeout).then(|| millis(check.timeout)),
        hold: if_unusual(check.hold_down.is_some(), usual.hold_down.is_some()),
        status: if_unusual(check.initial, usual.initial),
        successes_before_passing: if_unusual(check.successes_before_passing, usual.successes_before_passing),
        failures_before_warning: if_unusual(check.failures_before_warning, usual.failures_before_warning),
        failures_before_critical: if_unusual(check.failures_before_critical, usual.failures_before_critical),
        deregister_critical_after_ms: check.deregister_critical_after.map(millis),
        ..of_kind
    })
}

fn if_unusual<T: PartialEq>(value: T, usual: T) -> Option<T> {
    (value != usual).then_some(value)
}

/// A check with only the fields that depend on its kind.
fn kind(kind: &CheckKind) -> Result<CheckSpecJson, CliFailure> {
    let of = |kind, target: &str| CheckSpecJson { kind, target: Some(target.to_owned()), ..CheckSpecJson::default() };
    Ok(match kind {
        CheckKind::Ttl { ttl } => {
            CheckSpecJson { kind: CheckKindJson::Ttl, ttl_ms: Some(millis(*ttl)), ..CheckSpecJson::default() }
        }
        CheckKind::Tcp { addr } => of(CheckKindJson::Tcp, addr),
        CheckKind::Http(http) => CheckSpecJson {
            method: Some(http.method.clone()),
            headers: http.headers.clone(),
            body: http.body.clone(),
            redirects: if_unusual(http.follows_redirects, true),
            ..with_verification(of(CheckKindJson::Http, &http.url), &http.tls)
        },
        CheckKind::Udp(udp) => {
            CheckSpecJson { body: udp.payload.clone(), answer: udp.must_answer, ..of(CheckKindJson::Udp, &udp.addr) }
        }
        CheckKind::Grpc(grpc) => {
            let joint = if grpc.service.is_empty() { "" } else { "/" };
            let plain = of(CheckKindJson::Grpc, &format!("{}{joint}{}", grpc.addr, grpc.service));
            match &grpc.tls {
                Some(tls) => CheckSpecJson { tls: true, ..with_verification(plain, tls) },
                None => plain,
            }
        }
        CheckKind::Alias(AliasCheck { instance, member }) => {
            CheckSpecJson { target: instance.clone(), member: member.clone(), ..of(CheckKindJson::Alias, "") }
        }
        CheckKind::Command(_) => return Err(only_in_configuration("a check of kind exec")),
        other => return Err(only_in_configuration(&format!("a check of kind {}", other.as_str()))),
    })
}

fn with_verification(check: CheckSpecJson, tls: &TlsVerification) -> CheckSpecJson {
    CheckSpecJson { tls_skip_verify: tls.skips_verify, tls_server_name: tls.server_name.clone(), ..check }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::spec::{self, check};

    fn asked(spec: &str) -> Result<Value, CliFailure> {
        registration(&spec::parse_service(spec).expect("a spec")).map(|request| json!(request))
    }

    #[test]
    fn an_instance_is_asked_for_without_what_only_the_agent_says() {
        let asked = asked("name=web,addr=127.0.0.1:80,tag=v1,check=ttl:30s").expect("it passes");
        let fields: Vec<&str> = asked.as_object().expect("an object").keys().map(String::as_str).collect();
        assert_eq!(fields, ["address", "checks", "service", "tags", "weight"]);
        assert_eq!(asked["checks"], json!([{ "kind": "ttl", "ttl_ms": 30_000 }]));
    }

    #[test]
    fn a_check_is_asked_for_with_what_is_not_usual_about_it() {
        let of = |text: &str| json!(super::check(&check::parse(text).expect("a check")).expect("an agent takes it"));
        let http = of("http://a:1/x method=HEAD 'header=X: y' interval=5s timeout=1s failures=2 initial=passing");
        let expected = json!({
            "kind": "http", "target": "http://a:1/x", "method": "HEAD", "headers": { "X": ["y"] }, "interval_ms": 5_000,
            "timeout_ms": 1_000, "failures_before_warning": 2, "failures_before_critical": 2, "status": "passing",
        });
        assert_eq!(http, expected);
        assert_eq!(of("grpc:a:1/x tls=on tls_verify=off")["target"], "a:1/x");
        assert_eq!(of("alias:web-1"), json!({ "kind": "alias", "target": "web-1" }));
        assert_eq!(of("udp:a:1 payload=hi")["body"], "hi");
        assert_eq!(of("tcp:a:1 deregister_after=1m")["deregister_critical_after_ms"], 60_000);
    }

    #[test]
    fn what_an_agent_takes_only_from_its_own_configuration_is_named() {
        let failure = asked("name=web,addr=127.0.0.1:80,check='exec:true'").unwrap_err();
        assert!(failure.exit == Exit::Usage && failure.to_string().contains("kind exec"), "{failure}");
    }
}
