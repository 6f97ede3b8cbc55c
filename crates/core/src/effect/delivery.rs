//! Which members have confirmed a record that was sent to them directly.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::membership::NodeId;

/// Which members have confirmed a record that was sent to them directly, for example during a drain.
#[derive(Clone, PartialEq, Eq, Default, Hash, Debug)]
pub struct DeliveryResult {
    /// Number of members that confirmed the record.
    pub confirmed: usize,
    /// The members that did not confirm the record, sorted by name and id.
    pub unconfirmed: Vec<UnconfirmedMember>,
}

/// A member that did not confirm a record, and may still send requests to the instances of this member.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct UnconfirmedMember {
    /// The name of the member; its id if the name is unknown.
    pub name: Arc<str>,
    /// The id of the member.
    pub id: NodeId,
    /// The address of the member.
    pub addr: SocketAddr,
    /// Why the member did not confirm.
    pub reason: UnconfirmedReason,
}

/// Why a member did not confirm a record.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum UnconfirmedReason {
    /// The member counted as unreachable, so its answer was not awaited.
    Unreachable,
    /// The member did not answer in time.
    Silent,
}

impl UnconfirmedReason {
    /// The reason as a word, the same in every output.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Unreachable => "unreachable",
            Self::Silent => "silent",
        }
    }
}
