//! The lengths of a node's queues.

use crate::counters;
use crate::declared_counter::LabeledFamily;

counters! {
    /// Lengths of the node's queues, for checking them against their limits.
    pub struct QueueLengths(usize) {
        /// Rumors about records that are remembered; at most [`crate::records::rumors::RUMORS_MAX`].
        rumors: "queue_rumors" => Series(&QUEUE_LENGTH, "rumors"),
        /// Rumors that wait for a repeat; never more than are remembered.
        repeats: "queue_repeats" => Series(&QUEUE_LENGTH, "repeats"),
        /// Addresses that get Hellos because a member may live there; at most
        /// [`crate::membership::join::CONTACTS_MAX`].
        contacts: "queue_contacts" => Series(&QUEUE_LENGTH, "contacts"),
        /// Orphan records, whose owner is not known yet; at most [`ORPHANS_MAX`](super::ORPHANS_MAX).
        orphan_records: "queue_orphan_records" => Series(&QUEUE_LENGTH, "orphan_records"),
        /// Leave messages that are kept to pass them on; at most [`LEAVE_MESSAGES_MAX`](super::LEAVE_MESSAGES_MAX) of
        /// unknown members, and one of each known member.
        leave_messages: "queue_leave_messages" => Series(&QUEUE_LENGTH, "leave_messages"),
        /// Tombstones of members that are gone for good; at most [`crate::membership::roster::MEMBER_TOMBSTONES_MAX`].
        tombstones: "queue_tombstones" => Series(&QUEUE_LENGTH, "tombstones"),
        /// Members known, whatever their state; at most [`crate::membership::roster::MEMBERS_MAX`].
        members: "queue_members" => Series(&QUEUE_LENGTH, "members"),
        /// Open requests to other members; at most [`super::records::exchange::CONVERSATIONS_MAX`].
        conversations: "queue_requests" => Series(&QUEUE_LENGTH, "requests"),
        /// Status updates that are remembered to pass them on; at most [`crate::records::rumors::RUMORS_MAX`].
        status_updates: "queue_status_updates" => Series(&QUEUE_LENGTH, "status_updates"),
        /// Probes whose answers are awaited; at most [`crate::detector::AWAITED_MAX`].
        awaited: "queue_probes" => Series(&QUEUE_LENGTH, "probes"),
        /// Open suspicions that this member has begun; at most [`crate::detector::SUSPICIONS_MAX`].
        suspicions: "queue_suspicions" => Series(&QUEUE_LENGTH, "suspicions"),
        /// Suspicions that other members have begun, and that this one helps to check; at most
        /// [`crate::detector::INDIRECT_PROBES_MAX`].
        indirect_probes: "queue_indirect_probes" => Series(&QUEUE_LENGTH, "indirect_probes"),
    }
}

const QUEUE_LENGTH: LabeledFamily = LabeledFamily::gauges(
    "tidings_queue_length",
    "queue",
    "Entries that the member's core queues or remembers; tidings_queue_limit has the limits.",
    1.0,
);
