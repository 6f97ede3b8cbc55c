//! Why a node did not accept an input.

use super::ForgetRefusal;
use crate::identity::Forbidden;
use crate::records::Key;

/// Why a node did not accept an input.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum InputError {
    /// The bytes could not be decoded. They are counted, and nothing else changed.
    #[error("malformed: {0}")]
    Malformed(&'static str),
    /// The bytes were valid, but not meant for this node or not from a known member. They are counted, and nothing else
    /// changed.
    #[error("not accepted: {0}")]
    NotAccepted(&'static str),
    /// The policy does not allow that to this member's identity. The text names the rule that is missing.
    #[error("not accepted: {0}")]
    Forbidden(String),
    /// The instances of this member would exceed its `instance_budget`; nothing changed.
    #[error(
        "the instances would have {bytes} bytes, the budget is {budget}; withdraw others, or raise instance_budget"
    )]
    OverBudget {
        /// The size of all instances with this one.
        bytes: u64,
        /// The budget in bytes.
        budget: u64,
    },
    /// The record is larger than the limit; nothing changed.
    #[error("the record has {bytes} bytes, the limit is {limit}")]
    RecordTooLarge {
        /// The size of the encoded record in bytes.
        bytes: usize,
        /// The highest allowed size in bytes.
        limit: usize,
    },
    /// There are too many records; nothing changed.
    #[error("{count} records, the limit is {limit}")]
    TooManyRecords {
        /// How many records there would be.
        count: usize,
        /// The highest allowed number of records.
        limit: usize,
    },
    /// Changes come faster than the limit. Nothing changed; try again later.
    #[error("more than {limit} changes a second")]
    TooManyChanges {
        /// The highest allowed number of changes per second.
        limit: u32,
    },
    /// No instance with this id is registered here. Nothing changed.
    #[error("no instance {0} is registered here")]
    UnknownInstance(Key),
    /// A member was not forgotten. Nothing changed.
    #[error(transparent)]
    NotForgotten(ForgetRefusal),
    /// The node is draining, so no instance can be registered.
    #[error("the member is draining and accepts no new instances")]
    Draining,
    /// The node has left the cluster.
    #[error("the node has left the cluster")]
    HasLeft,
    /// An internal error. The simulator stops at it.
    #[error("bug: {0}")]
    Bug(&'static str),
}

impl From<Forbidden> for InputError {
    fn from(forbidden: Forbidden) -> Self {
        Self::Forbidden(forbidden.to_string())
    }
}
