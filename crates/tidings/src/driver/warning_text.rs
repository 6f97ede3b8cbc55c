//! Puts a warning of the node into words, with its remedy. The node knows clusters only by a hash of their name.

use tidings_core::effect::{KeyProblem, Warning};

/// The warning as an operator reads it. `cluster` is the name of this member's cluster, if the caller has it.
#[doc(hidden)]
pub fn warning_text(warning: &Warning, cluster: Option<&str>) -> String {
    match warning {
        Warning::OtherCluster { from, .. } => {
            let ours = cluster.map(|name| format!(" than {name:?}")).unwrap_or_default();
            let next = "give all members the same cluster name (TIDINGS_CLUSTER) and key";
            format!("{from} belongs to another cluster{ours}; {next}")
        }
        // In a rotation, this member fetches the new key by itself.
        Warning::Key { problem: KeyProblem::Unknown { .. }, .. } => {
            format!("{warning}; if this lasts beyond a change of the key, give all members a copy of the same key file")
        }
        // A seed that refuses this member's identity has answered, and another warning says why.
        Warning::NoSeedAnswers { seeds, tries } => {
            format!("none of {seeds} seed addresses has let this member join after {tries} tries; still trying")
        }
        Warning::Key { .. } => format!("{warning}; give all members a copy of the same key file"),
        _ => warning.to_string(),
    }
}
