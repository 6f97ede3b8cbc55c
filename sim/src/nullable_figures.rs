//! The figures that scripts expect in a result file, because 0.1.4 gave 0 where they do not apply.

/// The beginnings of their names. A result file keeps their keys, with `null`.
const NULLABLE: &[&str] = &[
    "answers_timed_out",
    "avoided_all_ms",
    "avoided_last_ms",
    "bytes_in_worst_s",
    "canaries_heard_share",
    "changes_seen_",
    "drains_unconfirmed",
    "ejected_last_ms",
    "faulty_marked_share",
    "heal_ms",
    "held_",
    "joined_ms",
    "losses_noticed_by_all",
    "members_unlisted",
    "messages_lost",
    "packets_in_worst_s",
    "partition_node_s",
    "refused_versions",
    "renewals",
    "state_changes_per_min",
    "streams_per_min",
    "two_minds",
    "well_out_max_s",
    "wrong_view_node_s",
];

pub(crate) fn is_nullable(figure: &str) -> bool {
    NULLABLE.iter().any(|beginning| figure.starts_with(beginning))
}
