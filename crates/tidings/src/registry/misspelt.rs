//! Warns of variables that are one typing error away from a known one. Others may be the agent's, or the program's own.

use std::collections::BTreeSet;

use crate::NODE_LOG;
use tidings_core::spelling::nearest_within;

/// The warning lacks the value, which may be a secret.
pub(super) fn warn_of_variables(known: &BTreeSet<String>) {
    for name in std::env::vars_os().filter_map(|(name, _)| name.into_string().ok()) {
        if let Some(meant) = meant_by(&name, known) {
            let name = name.escape_debug();
            tracing::warn!(target: NODE_LOG, "the variable {name} is unknown and has no effect; did you mean {meant}?");
        }
    }
}

pub(super) fn meant_by<'a>(name: &str, known: &'a BTreeSet<String>) -> Option<&'a str> {
    nearest_within(1, name, known.iter().map(String::as_str)).filter(|_| !known.contains(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_typing_error_is_named() {
        let known = BTreeSet::from(["TIDINGS_JOIN", "TIDINGS_TAGS"].map(str::to_owned));
        for name in ["TIDINGS_JION", "TIDINGS_JOINS", "TIDING_JOIN", "TIDINGS_JOIM", "tidings_join"] {
            assert_eq!(meant_by(name, &known), Some("TIDINGS_JOIN"), "{name}");
        }
        for name in ["TIDINGS_JOIN", "TIDINGS_DNS", "TIDINGS_PORT", "PATH", ""] {
            assert_eq!(meant_by(name, &known), None, "{name}");
        }
    }
}
