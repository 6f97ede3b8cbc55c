//! Puts a warning of the node into words, with its remedy. The node knows clusters only by a hash of their name.

use tidings_core::effect::{KeyProblem, Warning};

/// The warning as an operator reads it. `cluster` is the name of this member's cluster, if the caller has it.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unknown_key_may_be_part_of_a_rotation() {
        let text = |problem| warning_text(&Warning::Key { from: ([127, 0, 0, 1], 7900).into(), problem }, None);
        assert!(text(KeyProblem::Unknown { id: 2 }).contains("; if this lasts beyond a change of the key, give all"));
        assert!(text(KeyProblem::DoesNotOpen { id: 2 }).contains("; give all members a copy"));
    }

    #[test]
    fn a_seed_that_refuses_this_member_is_not_called_silent() {
        let text = warning_text(&Warning::NoSeedAnswers { seeds: 2, tries: 3 }, None);
        assert!(text.starts_with("none of 2 seed addresses has let this member join after 3 tries"), "{text}");
    }
}
