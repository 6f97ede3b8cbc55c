//! Why a member was not forgotten.

use std::time::Duration;

use crate::membership::{MemberState, NodeId};

/// Why a member was not forgotten. Its state has not changed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ForgetRefusal {
    /// No member with this id is known.
    #[error("no member {id} is known")]
    Unknown {
        /// The unknown id.
        id: NodeId,
    },
    /// The member to forget is this member itself.
    #[error("a member cannot forget itself; it can only leave the cluster")]
    ThisMember,
    /// No other member answers this one, so it may itself be cut off.
    #[error("no other member answers this one, so it may itself be cut off")]
    CutOff,
    /// The member is not unreachable.
    #[error("it is {state}; only a member that is unreachable can be forgotten")]
    Reachable {
        /// The state of the member.
        state: MemberState,
    },
    /// A message of the member arrived a moment ago.
    #[error("it is alive: it sent a message {ago:.1?} ago")]
    SentMessage {
        /// How long ago the message arrived.
        ago: Duration,
    },
    /// The member is gone already.
    #[error("it is {state} already")]
    Gone {
        /// The state of the member: down or left.
        state: MemberState,
    },
    /// Another member reaches the member to forget.
    #[error("it is alive: {by} reaches it")]
    ReachedBy {
        /// The member that reaches the one to forget.
        by: NodeId,
    },
    /// Too few of the members that were asked could confirm that the member is gone.
    #[error("too few members could confirm that it is gone; try again")]
    Undecided,
    /// Too many members are being forgotten at once.
    #[error("{limit} members are being forgotten already, which is the limit; try again later")]
    TooMany {
        /// How many members can be forgotten at once.
        limit: usize,
    },
}
