//! The fields of an instance by name, and which of them a change has changed.

use std::collections::BTreeMap;

use tidings_core::collect::CollectTree as _;
use tidings_core::records::Instance;

/// The names of the fields that differ, sorted, such as `meta.load` and `weight`.
pub fn changed_between(before: &Instance, after: &Instance) -> Vec<String> {
    let (mut before, after) = (fields(before), fields(after));
    let mut changed: Vec<_> =
        after.into_iter().filter(|(name, value)| before.remove(name).as_ref() != Some(value)).collect();
    changed.extend(before);
    changed.sort_unstable();
    changed.into_iter().map(|(name, _)| name).collect()
}

/// The fields that are set, as text.
pub fn fields(instance: &Instance) -> BTreeMap<String, String> {
    let Instance { service, address, weight, status, registered_at, tags, origin, .. } = instance;
    let text = |value: &Option<std::sync::Arc<str>>| value.as_deref().map(str::to_owned);
    let single = [
        ("service", Some(service.to_string())),
        ("address", Some(address.to_string())),
        ("weight", Some(weight.to_string())),
        ("status", Some(status.to_string())),
        ("registered_at", Some(registered_at.to_string())),
        ("tags", (!tags.is_empty()).then(|| tags.iter().map(|tag| &**tag).collect::<Vec<_>>().join(","))),
        ("version", text(&instance.version)),
        ("group", text(&instance.group)),
        ("namespace", text(&instance.namespace)),
        ("zone", text(&instance.zone)),
        ("protocol", text(&instance.protocol)),
        ("origin.stale_since", origin.as_ref().and_then(|origin| origin.stale_since).map(|since| since.to_string())),
    ];
    let single = single.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
    let ports = instance.ports.iter().map(|(name, port)| (format!("ports.{name}"), port.to_string()));
    let addresses = instance.addresses.iter().map(|(name, at)| (format!("addresses.{name}"), at.to_string()));
    let meta = instance.meta.iter().map(|(key, value)| (format!("meta.{key}"), value.to_string()));
    single.chain(ports).chain(addresses).chain(meta).collect_tree()
}
