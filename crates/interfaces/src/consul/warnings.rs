//! Finds the parts of a registration that Consul refuses. They get a warning, unless they may be a lost check.

use std::net::IpAddr;

use super::check_definition::{DEREGISTER_AFTER_MIN, consul_check_ignored, is_blank};
use crate::warning_log::{WARNINGS_MAX, WarningLog, shortened};
use tidings_agent_runtime::formats::json_body::JsonBody;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::services::ServiceDefinition;

/// The fields that Consul, in any version, takes in a registration at the agent.
pub(super) const SERVICE_FIELDS: &[&str] = &[
    "address",
    "ai",
    "check",
    "checks",
    "connect",
    "enabletagoverride",
    "id",
    "kind",
    "locality",
    "meta",
    "name",
    "namespace",
    "partition",
    "port",
    "ports",
    "proxy",
    "socketpath",
    "taggedaddresses",
    "tags",
    "token",
    "weights",
];

/// The same for a registration in the catalog.
pub(super) const CATALOG_FIELDS: &[&str] = &[
    "address",
    "check",
    "checks",
    "createindex",
    "datacenter",
    "id",
    "locality",
    "modifyindex",
    "namespace",
    "node",
    "nodemeta",
    "partition",
    "peername",
    "service",
    "skipnodeupdate",
    "taggedaddresses",
    "token",
    "writerequest",
];

/// The same for the `Service` of such a registration. Its checks stand beside it.
pub(super) const CATALOG_SERVICE_FIELDS: &[&str] = &[
    "address",
    "ai",
    "connect",
    "contenthash",
    "createindex",
    "datacenter",
    "enabletagoverride",
    "id",
    "kind",
    "locality",
    "meta",
    "modifyindex",
    "namespace",
    "partition",
    "peername",
    "port",
    "ports",
    "proxy",
    "service",
    "socketpath",
    "taggedaddresses",
    "tags",
    "weights",
];

/// Whether the definition of a service has content in a field that Consul does not know.
pub fn has_unknown_field(service: JsonBody<'_>) -> bool {
    service.unknown(SERVICE_FIELDS).any(|(_, value)| !is_blank(value))
}

/// An unknown field may be a misspelt check, without which the instance would pass for ever.
pub(super) fn require_check_or_known_fields(
    definition: &ServiceDefinition,
    body: JsonBody<'_>,
    known: &[&str],
) -> Result<(), ErrorResponse> {
    let unknown = body.unknown(known).find(|(_, value)| !is_blank(value));
    let Some((field, _)) = unknown.filter(|_| definition.checks.is_empty()) else { return Ok(()) };
    let next = "name a check Check or Checks at the top of the request, or leave the field out";
    let field = shortened(field);
    Err(ErrorResponse::bad_request(format!("the field {field:?} is unknown, and the service has no check; {next}")))
}

#[derive(Default)]
pub(super) struct RegistrationWarnings(WarningLog);

impl RegistrationWarnings {
    /// Logs what Consul would refuse in this registration of a service.
    pub(super) fn examine_service(&self, body: JsonBody<'_>) {
        let text = |field| body.text(field).ok().flatten().unwrap_or_default();
        let name = shortened(text("name"));
        for (field, _) in body.unknown(SERVICE_FIELDS).take(WARNINGS_MAX) {
            let field = shortened(field);
            self.warn(format!("service {name:?}: the unknown field {field:?} is ignored; Consul refuses it"));
        }
        if let Err(error) = body.flag("enabletagoverride") {
            self.warn(format!("service {name:?}: {error}, so it is ignored; Consul refuses it"));
        }
        let address = text("address").trim_matches(['[', ']']);
        if address.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified()) {
            self.warn(format!("service {name:?}: Address {address} stands for the agent's address; Consul refuses it"));
        }
        for check in ["check", "checks"].iter().flat_map(|field| body.objects(field).unwrap_or_default()) {
            self.examine_check(check, &format!("a check of service {name:?}"));
        }
    }

    /// Logs the fields of a check that do not have the effect that they ask for. `place` names the check.
    pub(super) fn examine_check(&self, body: JsonBody<'_>, place: &str) {
        for (field, reason) in consul_check_ignored(body).into_iter().take(WARNINGS_MAX) {
            self.warn(format!("{place}: the field {:?} is ignored, because {reason}", shortened(field)));
        }
        let deregister_after = body.duration("deregistercriticalserviceafter").ok().flatten();
        if deregister_after.is_some_and(|after| after < DEREGISTER_AFTER_MIN) {
            let raised = format!("DeregisterCriticalServiceAfter is raised to {DEREGISTER_AFTER_MIN:?}, as in Consul");
            self.warn(format!("{place}: {raised}"));
        }
    }

    /// Logs what Consul would refuse about the node of a registration in the catalog.
    pub(super) fn examine_node(&self, body: JsonBody<'_>) {
        let node = shortened(body.text("node").ok().flatten().unwrap_or_default());
        for error in ["nodemeta", "taggedaddresses"].into_iter().filter_map(|field| body.map(field).err()) {
            self.warn(format!("node {node:?}: {error}, so it is ignored; Consul refuses it"));
        }
    }

    pub(super) fn warn(&self, text: String) {
        self.0.warn(&text, &text);
    }
}
