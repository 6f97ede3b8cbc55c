//! Puts a warning of the node into words, with its remedy. The node knows clusters only by a hash of their name.

use tidings_core::effect::Warning;

/// The warning as an operator reads it. `cluster` is the name of this member's cluster, if the caller has it.
#[doc(hidden)]
pub fn warning_text(warning: &Warning, cluster: Option<&str>) -> String {
    match warning {
        Warning::OtherCluster { from, .. } => {
            let ours = cluster.map(|name| format!(" than {name:?}")).unwrap_or_default();
            let next = "give all members the same cluster name (TIDINGS_CLUSTER) and key";
            format!("{from} belongs to another cluster{ours}; {next}")
        }
        Warning::Key { .. } => format!("{warning}; give all members a copy of the same key file"),
        _ => warning.to_string(),
    }
}
