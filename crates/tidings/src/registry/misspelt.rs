//! Warns of variables that are one typing error away from a known one. Others may be the agent's, or the program's own.

use std::collections::BTreeSet;

use crate::NODE_LOG;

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
    let upper = name.to_ascii_uppercase();
    let is_near = |one: &&String| is_within_errors(upper.as_bytes(), one.as_bytes(), 1);
    known.iter().find(is_near).filter(|_| !known.contains(name)).map(String::as_str)
}

/// An error is a missing, a further or a wrong character, or two swapped ones.
pub(super) fn is_within_errors(a: &[u8], b: &[u8], errors: usize) -> bool {
    let ([x, a_rest @ ..], [y, b_rest @ ..]) = (a, b) else { return a.len() + b.len() <= errors };
    if x == y {
        return is_within_errors(a_rest, b_rest, errors);
    }
    let swapped = a_rest.strip_prefix(&[*y]).zip(b_rest.strip_prefix(&[*x]));
    let mut rests = [(a_rest, b), (a, b_rest), (a_rest, b_rest)].into_iter().chain(swapped);
    errors > 0 && rests.any(|(a, b)| is_within_errors(a, b, errors - 1))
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
