//! The lengths of a node's queues.

/// Lengths of the node's queues, for checking them against their limits.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct QueueLengths {
    /// Rumors about records that are remembered; at most [`crate::records::rumors::RUMORS_MAX`].
    pub rumors: usize,
    /// Rumors that wait for a repeat; never more than are remembered.
    pub repeats: usize,
    /// Addresses that get Hellos because a member may live there; at most [`crate::membership::join::CONTACTS_MAX`].
    pub contacts: usize,
    /// Orphan records, whose owner is not known yet; at most [`ORPHANS_MAX`](super::ORPHANS_MAX).
    pub orphan_records: usize,
    /// Leave messages that are kept to pass them on; at most [`LEAVE_MESSAGES_MAX`](super::LEAVE_MESSAGES_MAX) of
    /// unknown members, and one of each known member.
    pub leave_messages: usize,
    /// Tombstones of members that are gone for good; at most [`crate::membership::roster::MEMBER_TOMBSTONES_MAX`].
    pub tombstones: usize,
    /// Members known, whatever their state; at most [`crate::membership::roster::MEMBERS_MAX`].
    pub members: usize,
    /// Open requests to other members; at most [`super::records::exchange::CONVERSATIONS_MAX`].
    pub conversations: usize,
    /// Status updates that are remembered to pass them on; at most [`crate::records::rumors::RUMORS_MAX`].
    pub status_updates: usize,
    /// Probes whose answers are awaited; at most [`crate::detector::AWAITED_MAX`].
    pub awaited: usize,
    /// Open suspicions that this member has begun; at most [`crate::detector::SUSPICIONS_MAX`].
    pub suspicions: usize,
    /// Suspicions that other members have begun, and that this one helps to check; at most
    /// [`crate::detector::INDIRECT_PROBES_MAX`].
    pub indirect_probes: usize,
}
