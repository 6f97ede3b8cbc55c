//! Reads an instance from the value that a client stores under a key or a path, and writes a weight into such a value.

use std::net::IpAddr;

use serde_json::Value;

use super::json_body::{JsonBody, as_text};
use crate::catalog::metadata::{WEIGHT, operator_weight};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Endpoint, Instance, InstanceStatus, limits};

/// The words of `health` that take an instance out, and those that only warn. Any other word is passing.
const CRITICAL_WORDS: [&str; 7] = ["unhealthy", "critical", "down", "fail", "failing", "not_serving", "false"];
const WARNING_WORDS: [&str; 3] = ["warn", "warning", "degraded"];

/// The instance of a value, without an id. `name` is the last part of its key. `None` if neither holds an address.
pub fn instance(service: &str, name: &str, value: &str) -> Option<Instance> {
    let in_key = || from_address(service, name);
    let json = serde_json::from_str::<Value>(value).unwrap_or_default();
    let Ok(fields) = JsonBody::of(&json) else { return from_address(service, value).or_else(in_key) };
    let instance = from_endpoints(service, &fields)
        .or_else(|| from_host_and_port(service, &fields))
        .or_else(|| from_nodes(service, &fields))
        .or_else(in_key)
        .or_else(|| from_host(service, host(&fields).filter(|_| fields.field("port").is_none())?, 0))?;
    let mut instance = with_metadata(instance, &fields).with_status(health(&fields));
    instance.version = fields.text("version").ok().flatten().map(Into::into);
    Some(instance)
}

/// The status that a value states.
#[cfg(feature = "etcd")]
pub(super) fn status(value: &str) -> InstanceStatus {
    let json = serde_json::from_str::<Value>(value).unwrap_or_default();
    JsonBody::of(&json).map_or(InstanceStatus::Passing, |fields| health(&fields))
}

/// Whether the readers of a client's value find the present weight in it.
pub fn carries_weight(value: &[u8], pointer: &str, instance: &Instance) -> bool {
    operator_weight(instance).is_none() || with_operator_weight(value, pointer, instance).is_some()
}

/// A value in JSON with an operator's weight, in the metadata that `pointer` names. `None` if no operator has set one,
/// or the value has no such metadata: its readers then know no weights.
pub fn with_operator_weight(value: &[u8], pointer: &str, instance: &Instance) -> Option<String> {
    let weight = operator_weight(instance)?;
    let mut json: Value = serde_json::from_slice(value).ok()?;
    let metadata = json.pointer_mut(pointer).filter(|metadata| metadata.is_object() || metadata.is_null())?;
    metadata[WEIGHT] = if metadata[WEIGHT].is_number() { weight.into() } else { weight.to_string().into() };
    Some(json.to_string())
}

/// Reads `health`: a word, a boolean, or an object that has one of these as its `status`.
fn health(fields: &JsonBody<'_>) -> InstanceStatus {
    let stated = fields.object("health").map_or(fields.field("health"), |health| health?.field("status"));
    match stated.map(as_text).unwrap_or_default().to_ascii_lowercase().as_str() {
        word if CRITICAL_WORDS.contains(&word) => InstanceStatus::Critical,
        word if WARNING_WORDS.contains(&word) => InstanceStatus::Warning,
        _ => InstanceStatus::Passing,
    }
}

fn with_metadata(mut instance: Instance, fields: &JsonBody<'_>) -> Instance {
    for (key, value) in fields.entries("metadata").unwrap_or_default() {
        let text = as_text(value);
        match key {
            _ if key.starts_with("tidings-") => continue,
            WEIGHT => instance.weight = text.parse().unwrap_or(instance.weight).min(limits::WEIGHT_MAX),
            "zone" if !text.is_empty() => instance.zone = Some(text.as_str().into()),
            _ => {}
        }
        instance = instance.with_meta(key, text);
    }
    instance
}

/// Reads `HOST:PORT`, as go-zero writes it, `:PORT`, or a URL with a port.
fn from_address(service: &str, text: &str) -> Option<Instance> {
    let (scheme, rest) = text.trim().split_once("://").unwrap_or(("", text.trim()));
    let address = Endpoint::parse_with_wildcard(rest.split(['/', '?']).next()?).ok()?;
    let instance = Instance::new(service, address).ok()?;
    Some(if scheme.is_empty() { instance } else { instance.with_protocol(scheme) })
}

/// Reads a list of URLs, as go-kratos writes it. That for gRPC is the address, and each gives a named port.
fn from_endpoints(service: &str, fields: &JsonBody<'_>) -> Option<Instance> {
    let all: Vec<_> = fields.texts("endpoints").ok()?.iter().filter_map(|url| from_address(service, url)).collect();
    let grpc = all.iter().find(|one| matches!(one.protocol.as_deref(), Some("grpc" | "grpcs")));
    let mut instance = grpc.or(all.first())?.clone();
    instance.ports = all.into_iter().filter_map(|one| Some((one.protocol?, one.address.port))).collect_tree();
    Some(instance)
}

/// Reads the node of a service, as go-micro writes it. Each node has a key of its own.
fn from_nodes(service: &str, fields: &JsonBody<'_>) -> Option<Instance> {
    let node = JsonBody::of(fields.field("nodes")?.get(0)?).ok()?;
    Some(with_metadata(from_host_and_port(service, &node)?, &node))
}

/// Reads `Addr`, as etcd's endpoints manager writes it, or a host with a separate port.
fn from_host_and_port(service: &str, fields: &JsonBody<'_>) -> Option<Instance> {
    let host = host(fields)?;
    from_address(service, host).or_else(|| from_host(service, host, fields.number("port", u16::MAX.into()).ok()??))
}

fn from_host(service: &str, host: &str, port: u64) -> Option<Instance> {
    let is_ipv6 = host.parse::<IpAddr>().is_ok_and(|ip| ip.is_ipv6());
    from_address(service, &if is_ipv6 { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

fn host<'a>(fields: &JsonBody<'a>) -> Option<&'a str> {
    ["addr", "address", "host", "ip"].into_iter().find_map(|name| fields.text(name).ok().flatten())
}
