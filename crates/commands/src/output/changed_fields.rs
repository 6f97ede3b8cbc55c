//! Puts the changed fields of an instance into words.

use tidings_core::records::Instance;

use super::notices::named;
use super::table::cut;
use tidings_agent_runtime::verdicts::instance_fields::fields;

/// The most characters of a value in a line.
const VALUE_CHARS_MAX: usize = 40;

/// Fields that begin with this are tidings' own. Their values mean little to a reader, and some are private.
const OWN_METADATA: &str = "meta.tidings-";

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

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use tidings_agent_runtime::verdicts::instance_fields::changed_between;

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
        assert_eq!(in_words(&changed_between(&before, &after), &after), words);
        assert_eq!(in_words(&changed_between(&after, &after), &after), "");
    }

    #[test]
    fn a_line_stays_short_whatever_has_changed() {
        let long = "x".repeat(4_000);
        let after = web(&["a", "b", "c", "d", "e", "f", "g"].map(|key| (key, &*long)));
        let words = in_words(&changed_between(&web(&[]), &after), &after);
        assert!(words.ends_with("… and 2 more") && words.chars().count() < 300, "{words}");
    }
}
