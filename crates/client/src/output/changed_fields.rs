//! Says which fields of an instance a change has changed.

use std::collections::BTreeMap;

use tidings_core::collect::CollectTree as _;
use tidings_core::records::Instance;

use super::notices::named;
use super::table::cut;

/// The most characters of a value in a line.
const VALUE_CHARS_MAX: usize = 40;

/// Fields that begin with this are tidings' own. Their values mean little to a reader, and some are private.
const OWN_METADATA: &str = "meta.tidings-";

/// The names of the fields that differ, sorted, such as `meta.load` and `weight`.
pub fn between(before: &Instance, after: &Instance) -> Vec<String> {
    let (mut before, after) = (fields(before), fields(after));
    let mut changed: Vec<_> =
        after.into_iter().filter(|(name, value)| before.remove(name).as_ref() != Some(value)).collect();
    changed.extend(before);
    changed.sort_unstable();
    changed.into_iter().map(|(name, _)| name).collect()
}

/// The end of a line about a change, with the new values. Empty if no field has changed.
pub fn in_words(changed: &[String], after: &Instance) -> String {
    if changed.is_empty() {
        return String::new();
    }
    let after = fields(after);
    let with_value = |name: &String| match after.get(name) {
        None => format!("{name} (removed)"),
        Some(_) if name.starts_with(OWN_METADATA) => name.clone(),
        Some(value) => format!("{name}={}", cut(value, VALUE_CHARS_MAX)),
    };
    format!("; changed: {}", named(&changed.iter().map(with_value).collect::<Vec<_>>()))
}

/// The fields that are set, as text.
fn fields(instance: &Instance) -> BTreeMap<String, String> {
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

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;

    fn web(meta: &[(&str, &str)]) -> Instance {
        let mut web = Instance::new("web", SocketAddr::from(([10, 0, 0, 1], 80))).unwrap();
        web.meta.extend(meta.iter().map(|&(key, value)| (key.into(), value.into())));
        web
    }

    #[test]
    fn new_changed_and_removed_fields_are_named_with_their_values() {
        let before = web(&[("load", "111"), ("owner", "shop"), ("rack", "b7")]);
        let after = web(&[("load", "222"), ("rack", "b7"), ("tidings-etcd-value", "secret")]).with_weight(5);
        let words = "; changed: meta.load=222, meta.owner (removed), meta.tidings-etcd-value, weight=5";
        assert_eq!(in_words(&between(&before, &after), &after), words);
        assert_eq!(in_words(&between(&after, &after), &after), "");
    }

    #[test]
    fn a_line_stays_short_whatever_has_changed() {
        let long = "x".repeat(4_000);
        let after = web(&["a", "b", "c", "d", "e", "f", "g"].map(|key| (key, &*long)));
        let words = in_words(&between(&web(&[]), &after), &after);
        assert!(words.ends_with("… and 2 more") && words.chars().count() < 300, "{words}");
    }
}
