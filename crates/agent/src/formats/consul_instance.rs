//! Turns a service in Consul's JSON into an instance, and gives an instance its metadata for Consul's clients.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::consul_original::{ConsulAddress, ConsulOriginal, nearest_name};
use super::json_body::{BodyError, JsonBody};
use crate::catalog::metadata::client_meta;
use tidings_core::records::{Instance, InstanceError, InstanceStatus};

/// Id of the check that a member has while it is in maintenance.
pub const MEMBER_MAINTENANCE: &str = "_node_maintenance";
/// The id of the check that says whether a member answers.
pub const MEMBER_CHECK: &str = "serfHealth";
/// Prefix of the id of the check that an instance has while it is in maintenance. The id of the instance follows.
pub const SERVICE_MAINTENANCE: &str = "_service_maintenance:";

/// Metadata key for the version of an instance. Consul has no field for the version, nor for the zone, the group and
/// the protocol.
const META_VERSION: &str = "tidings-version";
const META_ZONE: &str = "tidings-zone";
const META_GROUP: &str = "tidings-group";
const META_PROTOCOL: &str = "tidings-protocol";

/// The metadata of an instance, with the fields that Consul lacks.
pub fn consul_meta(instance: &Instance) -> BTreeMap<&str, Cow<'_, str>> {
    let mut meta = client_meta(instance);
    for (key, value) in [
        (META_VERSION, &instance.version),
        (META_ZONE, &instance.zone),
        (META_GROUP, &instance.group),
        (META_PROTOCOL, &instance.protocol),
    ] {
        if let Some(value) = value {
            meta.entry(key).or_insert(Cow::Borrowed(value));
        }
    }
    meta
}

/// Converts an instance. `name` is the key of the name of the service. `node` is the host if there is no address.
/// Whatever the record cannot hold is added to `original`, which becomes private metadata.
pub fn instance(
    body: JsonBody<'_>,
    name: &str,
    node: &str,
    mut original: ConsulOriginal,
) -> Result<Instance, BodyError> {
    let service = body.text(name)?.ok_or_else(|| BodyError("the name of the service is missing".to_owned()))?;
    let (port, named_ports) = ports(body)?;
    let address = ConsulAddress { address: body.text("address")?.unwrap_or(node).to_owned(), port };
    let invalid = |error: InstanceError| BodyError(error.to_string());
    let mut instance = Instance::new(nearest_name(service), address.nearest()).map_err(invalid)?;
    instance = instance.with_id(body.text("id")?.unwrap_or(service));
    instance.ports = named_ports;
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

/// The port of a service, and its named ports. With `Ports`, the port is the default one among those.
fn ports(body: JsonBody<'_>) -> Result<(u16, BTreeMap<Arc<str>, u16>), BodyError> {
    let number = |of: JsonBody<'_>| Ok(of.number("port", u16::MAX.into())?.unwrap_or(0) as u16);
    let mut named = BTreeMap::new();
    let mut defaults = Vec::new();
    for one in body.objects("ports")? {
        let (name, port) = (one.text("name")?.unwrap_or_default(), number(one)?);
        if name.is_empty() || port == 0 || named.insert(nearest_name(name).into(), port).is_some() {
            return Err(BodyError("each entry of Ports needs a Name of its own, and a Port above 0".to_owned()));
        }
        defaults.extend(one.flag("default")?.then_some(port));
    }
    // In its responses, Consul repeats the default as `Port`.
    match (number(body)?, &defaults[..]) {
        (port, _) if named.is_empty() => Ok((port, named)),
        (port, &[default]) if port == 0 || port == default => Ok((default, named)),
        _ => Err(BodyError("exactly one entry of Ports must be the Default, and Port must not differ".to_owned())),
    }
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

/// The weight of a passing instance, and that of one with a warning.
pub fn weights(body: JsonBody<'_>) -> Result<(u32, Option<u32>), BodyError> {
    let Some(weights) = body.object("weights")? else { return Ok((Instance::WEIGHT_DEFAULT, None)) };
    let max = u64::from(tidings_core::records::limits::WEIGHT_MAX);
    let passing = weights.number("passing", max)?.unwrap_or(1) as u32;
    let warning = weights.number("warning", max)?.map(|weight| weight as u32);
    Ok((passing, warning))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn converted(port: u16, ports: &Value) -> Result<Instance, BodyError> {
        let body = json!({ "Name": "web", "Port": port, "Ports": ports });
        instance(JsonBody::of(&body)?, "name", "h", ConsulOriginal::default())
    }

    #[test]
    fn the_default_of_the_ports_is_the_port_and_a_list_without_one_is_refused() {
        let [http, admin] =
            [json!({ "Name": "http", "Port": 80, "Default": true }), json!({ "Name": "a", "Port": 90 })];
        for port in [0, 80] {
            let web = converted(port, &json!([admin, http])).unwrap();
            assert_eq!((web.address.port, web.ports["http"], web.ports["a"]), (80, 80, 90));
        }
        for (port, ports) in [(0, json!([admin])), (0, json!([http, http])), (1, json!([http])), (0, json!([80]))] {
            assert!(converted(port, &ports).is_err(), "{ports}");
        }
    }
}
