//! Writes services and their checks as tables of the configuration file.

use std::time::Duration;

use serde::Serialize;
use tidings_agent_runtime::checks::{Check, CheckKind, INTERVAL, Level, TIMEOUT, TlsVerification};
use tidings_agent_runtime::services::ServiceDefinition;
use tidings_core::records::Instance;

/// The table of a service, without its checks, in the configuration file.
pub(super) fn service_table(definition: &ServiceDefinition) -> String {
    let instance = &definition.instance;
    let mut table = TomlTable::new("[[service]]");
    table.set("name", &instance.service);
    table.set("id", instance.id.as_str());
    table.set("addr", instance.address.to_string());
    let texts = [
        ("version", &instance.version),
        ("zone", &instance.zone),
        ("group", &instance.group),
        ("namespace", &instance.namespace),
        ("protocol", &instance.protocol),
    ];
    for (key, text) in texts {
        table.set_unless(text.is_none(), key, text);
    }
    table.set_unless(instance.tags.is_empty(), "tag", &instance.tags);
    table.set_unless(instance.weight == Instance::WEIGHT_DEFAULT, "weight", instance.weight);
    table.set_unless(definition.warning_weight.is_none(), "warning_weight", definition.warning_weight);
    table.set_map("port", instance.ports.iter());
    table.set_map("address", instance.addresses.iter().map(|(tag, address)| (tag, address.to_string())));
    table.set_map("meta", instance.meta.iter());
    table.text + "\n"
}

/// The table of a check. It belongs to the service before it.
pub(super) fn check_table(check: &Check) -> String {
    let mut table = TomlTable::new("[[service.check]]");
    table.set("target", target(&check.kind));
    for (key, text) in [("id", &check.id), ("name", &check.name), ("notes", &check.notes)] {
        table.set_unless(text.is_empty(), key, text);
    }
    if check.kind.runs_at_interval() {
        table.set_unless(check.interval == INTERVAL, "interval", span(check.interval));
        table.set_unless(check.timeout == TIMEOUT, "timeout", span(check.timeout));
    }
    table.set_unless(check.initial == Level::Critical, "initial", check.initial.as_str());
    let (warning, critical) = (check.failures_before_warning, check.failures_before_critical);
    table.set_unless(check.successes_before_passing == 1, "successes", check.successes_before_passing);
    table.set_unless(critical == 1, "failures", critical);
    table.set_unless(warning == critical, "warnings", warning);
    if let Some(after) = check.deregister_critical_after {
        table.set("deregister_after", span(after));
    }
    match &check.kind {
        CheckKind::Http(http) => {
            table.set_unless(http.method == "GET", "method", &http.method);
            let headers =
                http.headers.iter().flat_map(|(name, all)| all.iter().map(move |one| format!("{name}: {one}")));
            let headers: Vec<_> = headers.collect();
            table.set_unless(headers.is_empty(), "header", &headers);
            table.set_unless(http.body.is_empty(), "body", &http.body);
            table.set_unless(http.follows_redirects, "redirects", false);
            table.set_verification(&http.tls);
        }
        CheckKind::Grpc(grpc) => {
            if let Some(tls) = &grpc.tls {
                table.set("tls", true);
                table.set_verification(tls);
            }
        }
        _ => {}
    }
    table.text + "\n"
}

/// The target of a check, as `--check` takes it.
fn target(kind: &CheckKind) -> String {
    match kind {
        CheckKind::Http(http) => http.url.clone(),
        CheckKind::Tcp { addr } => format!("tcp:{addr}"),
        CheckKind::Udp(udp) => format!("udp:{}", udp.addr),
        CheckKind::Grpc(grpc) if grpc.service.is_empty() => format!("grpc:{}", grpc.addr),
        CheckKind::Grpc(grpc) => format!("grpc:{}/{}", grpc.addr, grpc.service),
        CheckKind::Ttl { ttl } => format!("ttl:{}", span(*ttl)),
        CheckKind::Alias(alias) => match (&alias.member, &alias.instance) {
            (Some(member), Some(instance)) => format!("member:{member}/{instance}"),
            (Some(member), None) => format!("member:{member}"),
            (None, instance) => format!("alias:{}", instance.as_deref().unwrap_or_default()),
        },
        CheckKind::Command(line) => {
            format!("exec:{}", shell_words::join(std::iter::once(&line.program).chain(&line.args)))
        }
        other => unreachable!("no definition of Consul becomes a check of kind {}", other.as_str()),
    }
}

/// A duration as the configuration file takes it.
fn span(span: Duration) -> String {
    if span.subsec_millis() == 0 { format!("{}s", span.as_secs()) } else { format!("{}ms", span.as_millis()) }
}

/// Writes a table of the configuration file.
struct TomlTable {
    text: String,
}

impl TomlTable {
    fn new(header: &str) -> Self {
        Self { text: format!("{header}\n") }
    }

    fn set(&mut self, key: &str, value: impl Serialize) {
        self.text += &format!("{key} = {}\n", toml_value(value));
    }

    fn set_unless(&mut self, is_default: bool, key: &str, value: impl Serialize) {
        if !is_default {
            self.set(key, value);
        }
    }

    fn set_map(&mut self, key: &str, entries: impl Iterator<Item = (impl Serialize, impl Serialize)>) {
        let entries: Vec<_> =
            entries.map(|(name, value)| format!("{} = {}", toml_value(name), toml_value(value))).collect();
        if !entries.is_empty() {
            self.text += &format!("{key} = {{ {} }}\n", entries.join(", "));
        }
    }

    fn set_verification(&mut self, tls: &TlsVerification) {
        self.set_unless(!tls.skips_verify, "tls_verify", false);
        self.set_unless(tls.server_name.is_none(), "tls_name", &tls.server_name);
    }
}

/// Writes a text, a number, a boolean or a list of texts. In these, JSON differs from TOML only in one character: TOML
/// allows U+007F only as an escape.
fn toml_value(value: impl Serialize) -> String {
    serde_json::to_string(&value).expect("texts, numbers and lists are always written").replace('\u{7f}', "\\u007f")
}
