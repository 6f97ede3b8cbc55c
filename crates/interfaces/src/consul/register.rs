//! Converts registrations in Consul's format to those of this agent. Knows nothing of requests.

use std::sync::Arc;

use axum::http::StatusCode;

use super::{NAMESPACE_DEFAULT, check_definition};
use crate::state::HttpState;
use tidings_agent_runtime::formats::consul_instance::{self, weights};
use tidings_agent_runtime::formats::consul_original::ConsulOriginal;
use tidings_agent_runtime::formats::json_body::{BodyError, JsonBody};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::services::{ExternalNode, Origin, ServiceDefinition};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::Instance;

/// The host of instances that are registered without an address. It stands for the address of the member.
const OWN_HOST: &str = "0.0.0.0";

/// Converts a service in the configuration of a Consul agent, without its checks. `node` is the host of services that
/// have no address.
///
/// # Errors
/// The service is malformed, or of a kind that this agent does not have.
pub fn consul_service(body: JsonBody<'_>, node: &str) -> Result<ServiceDefinition, BodyError> {
    definition(body, node, None, Origin::Program).map_err(|error| BodyError(error.text))
}

/// Converts a registration at the agent. `namespace` comes from the query string, and applies if the body has no
/// namespace.
pub(super) fn service(body: JsonBody<'_>, namespace: Option<&str>) -> Result<ServiceDefinition, ErrorResponse> {
    let mut definition = definition(body, OWN_HOST, namespace, Origin::Client)?;
    definition.checks = check_definition::of_service(body)?;
    Ok(definition)
}

/// Converts everything except the checks.
fn definition(
    body: JsonBody<'_>,
    node: &str,
    namespace: Option<&str>,
    origin: Origin,
) -> Result<ServiceDefinition, ErrorResponse> {
    let mut definition = ServiceDefinition::new(instance(body, "name", node, ConsulOriginal::default())?, origin);
    definition.instance.namespace = self::namespace(&[body], namespace)?;
    (definition.instance.weight, definition.warning_weight) = weights(body)?;
    Ok(definition)
}

/// The namespace in the first of these bodies that has one, or else `asked`. `None` for Consul's default namespace.
fn namespace(said: &[JsonBody<'_>], asked: Option<&str>) -> Result<Option<Arc<str>>, ErrorResponse> {
    let mut name = None;
    for body in said {
        name = name.or(body.text("namespace")?);
    }
    let name = name.or(asked).filter(|name| !name.is_empty() && *name != NAMESPACE_DEFAULT);
    Ok(name.map(Arc::from))
}

/// Converts a registration in the catalog. On this agent's own node it becomes a normal instance, on any other node an
/// instance of an external node.
pub(super) fn catalog(
    http: &HttpState,
    body: JsonBody<'_>,
    namespace: Option<&str>,
) -> Result<ServiceDefinition, ErrorResponse> {
    let node = body.text("node")?.ok_or_else(|| ErrorResponse::bad_request("Node is missing"))?;
    let address = body.text("address")?;
    let Some(said) = body.object("service")? else {
        let text = "not implemented: a node without a service cannot be registered: nodes are members, which join, or \
                    what services run on that have no member";
        return Err(ErrorResponse::new(StatusCode::NOT_IMPLEMENTED, text));
    };
    let is_ours = *node == **http.registry.name();
    let address = match (is_ours, address) {
        (false, None) => return Err(ErrorResponse::bad_request("Address is missing")),
        (true, _) => None,
        (false, address) => address,
    };
    let of_node = if is_ours { ConsulOriginal::default() } else { node_original(body) };
    let instance = instance(said, "service", address.unwrap_or(OWN_HOST), of_node)?;
    let mut definition = ServiceDefinition::new(instance, Origin::Client);
    definition.instance.namespace = self::namespace(&[said, body], namespace)?;
    (definition.instance.weight, definition.warning_weight) = weights(said)?;
    if let Some(address) = address {
        let id = definition.instance.id.as_str().to_owned();
        definition.external =
            Some(ExternalNode { node: Arc::from(node), address: Arc::from(address), id: Arc::from(id) });
    }
    let prefix = if is_ours { String::new() } else { format!("{node}/") };
    definition.checks = check_definition::of_catalog(body, &prefix)?;
    Ok(definition)
}

/// What a registration in the catalog says about its external node. A malformed part only gets a warning.
fn node_original(body: JsonBody<'_>) -> ConsulOriginal {
    let map = |name| {
        let pairs = body.map(name).into_iter().flatten();
        pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect_tree()
    };
    ConsulOriginal { node_meta: map("nodemeta"), node_addresses: map("taggedaddresses"), ..ConsulOriginal::default() }
}

/// As [`consul_instance::instance`], but refuses the kinds of services that this agent does not have.
fn instance(body: JsonBody<'_>, name: &str, node: &str, original: ConsulOriginal) -> Result<Instance, ErrorResponse> {
    if let Some(kind) = body.text("kind")? {
        let text = format!("not implemented: a service of kind {kind:?}: there is no service mesh here");
        return Err(ErrorResponse::new(StatusCode::NOT_IMPLEMENTED, text));
    }
    Ok(consul_instance::instance(body, name, node, original)?)
}
