//! Converts registrations in Consul's format to those of this agent. Knows nothing of requests.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::StatusCode;

use super::conversion::{META_GROUP, META_PROTOCOL, META_VERSION, META_ZONE};
use super::{NAMESPACE_DEFAULT, check_definition};
use crate::api::state::HttpState;
use crate::catalog::consul_original::{ConsulAddress, ConsulOriginal, nearest_name};
use crate::http::body::{BodyError, JsonBody};
use crate::http::error_response::ErrorResponse;
use crate::services::{ExternalNode, Origin, ServiceDefinition};
use tidings_core::records::{Instance, InstanceError, InstanceStatus};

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
    let mut offer = definition(body, OWN_HOST, namespace, Origin::Client)?;
    offer.checks = check_definition::of_service(body)?;
    Ok(offer)
}

/// Converts everything except the checks.
fn definition(
    body: JsonBody<'_>,
    node: &str,
    namespace: Option<&str>,
    origin: Origin,
) -> Result<ServiceDefinition, ErrorResponse> {
    let mut offer = ServiceDefinition::new(instance(body, "name", node, ConsulOriginal::default())?, origin);
    offer.instance.namespace = self::namespace(&[body], namespace)?;
    (offer.instance.weight, offer.warning_weight) = weights(body)?;
    Ok(offer)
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
    let mut offer = ServiceDefinition::new(instance, Origin::Client);
    offer.instance.namespace = self::namespace(&[said, body], namespace)?;
    (offer.instance.weight, offer.warning_weight) = weights(said)?;
    if let Some(address) = address {
        let id = offer.instance.id.as_str().to_owned();
        offer.external = Some(ExternalNode { node: Arc::from(node), address: Arc::from(address), id: Arc::from(id) });
    }
    let prefix = if is_ours { String::new() } else { format!("{node}/") };
    offer.checks = check_definition::of_catalog(body, &prefix)?;
    Ok(offer)
}

/// What a registration in the catalog says about its external node. A malformed part only gets a warning.
fn node_original(body: JsonBody<'_>) -> ConsulOriginal {
    let map = |name| {
        let pairs = body.map(name).into_iter().flatten();
        pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    };
    ConsulOriginal { node_meta: map("nodemeta"), node_addresses: map("taggedaddresses"), ..ConsulOriginal::default() }
}

/// Converts an instance. `name` is the key of the name of the service. `node` is the host if there is no address.
/// Whatever the record cannot hold is added to `original`, which becomes private metadata.
fn instance(
    body: JsonBody<'_>,
    name: &str,
    node: &str,
    mut original: ConsulOriginal,
) -> Result<Instance, ErrorResponse> {
    let service = body.text(name)?.ok_or_else(|| ErrorResponse::bad_request("the name of the service is missing"))?;
    if let Some(kind) = body.text("kind")? {
        let text = format!("not implemented: a service of kind {kind:?}: there is no service mesh here");
        return Err(ErrorResponse::new(StatusCode::NOT_IMPLEMENTED, text));
    }
    let port = body.number("port", u16::MAX.into())?.unwrap_or(0) as u16;
    let address = ConsulAddress { address: body.text("address")?.unwrap_or(node).to_owned(), port };
    let invalid = |error: InstanceError| ErrorResponse::bad_request(error.to_string());
    let mut instance = Instance::new(nearest_name(service), address.nearest()).map_err(invalid)?;
    instance = instance.with_id(body.text("id")?.unwrap_or(service));
    original.name = (*instance.service != *service).then(|| service.to_owned());
    original.address = address.is_lost_in(&instance.address).then_some(address);
    original.enable_tag_override = body.flag("enabletagoverride").unwrap_or_default();
    original.set_tags(&mut instance, &body.texts("tags")?);
    for (key, value) in body.map("meta")? {
        let value = Arc::from(value);
        match key {
            META_VERSION => instance.version = Some(value),
            META_ZONE => instance.zone = Some(value),
            META_GROUP => instance.group = Some(value),
            META_PROTOCOL => instance.protocol = Some(value),
            key => instance = instance.with_meta(key, value),
        }
    }
    for (tag, address) in tagged_addresses(body, port)? {
        let nearest = address.nearest();
        if address.is_lost_in(&nearest) {
            original.addresses.insert(tag.to_owned(), address);
        }
        instance = instance.with_address(tag, nearest);
    }
    original.write(&mut instance);
    instance.check().map_err(invalid)?;
    // A new instance is passing unless its checks say otherwise.
    Ok(instance.with_status(InstanceStatus::Passing))
}

/// The tagged addresses of a service. `port` is for those that have none.
fn tagged_addresses(body: JsonBody<'_>, port: u16) -> Result<BTreeMap<&str, ConsulAddress>, BodyError> {
    let mut addresses = BTreeMap::new();
    for (tag, value) in body.entries("taggedaddresses")? {
        let (address, port) = match value.as_str() {
            // The client library rs-consul sends an address as plain text.
            Some(address) => (Some(address), port),
            None => {
                let value = JsonBody::of(value)?;
                (value.text("address")?, value.number("port", u16::MAX.into())?.map_or(port, |port| port as u16))
            }
        };
        addresses.extend(address.map(|address| (tag, ConsulAddress { address: address.to_owned(), port })));
    }
    Ok(addresses)
}

fn weights(body: JsonBody<'_>) -> Result<(u32, Option<u32>), ErrorResponse> {
    let Some(weights) = body.object("weights")? else { return Ok((Instance::WEIGHT_DEFAULT, None)) };
    let max = u64::from(tidings_core::records::limits::WEIGHT_MAX);
    let passing = weights.number("passing", max)?.unwrap_or(1) as u32;
    let warning = weights.number("warning", max)?.map(|weight| weight as u32);
    Ok((passing, warning))
}
