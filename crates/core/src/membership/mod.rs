//! Members: their identity (id, address and generation) and their state. This module does not depend on the format of
//! messages.

pub mod history;
pub mod join;
mod last_heard;
mod lost_address;
mod name_hashes;
pub(crate) mod precedence;
mod ring;
pub mod roster;
mod roster_entry;
pub mod status_update;
mod tombstones;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::records::MemberTags;
pub use last_heard::LastHeard;

/// The lasting id of a member: a random number, saved in the data directory if there is one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct NodeId(pub u64);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// Numbers the starts of a member: each start has a larger epoch than the one before. An epoch has 48 bits.
pub type Epoch = u64;

/// The largest epoch. A larger one would not fit into a [`Generation`], which needs 16 bits for the renewals.
pub const EPOCH_MAX: Epoch = (1 << 48) - 1;

/// The generation of a member: the epoch of its start, and how often it was renewed since then. A member renews itself
/// after it was wrongly declared dead. Of two generations, the larger one is the newer one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Generation(u64);

impl Generation {
    /// The first generation of the start `epoch`. An epoch above [`EPOCH_MAX`] is replaced by that limit.
    pub const fn first(epoch: Epoch) -> Self {
        let epoch = if epoch > EPOCH_MAX { EPOCH_MAX } else { epoch };
        Self(epoch << 16)
    }

    /// The generation of the start `epoch` after `bump` renewals.
    pub const fn new(epoch: Epoch, bump: u16) -> Self {
        Self(Self::first(epoch).0 | bump as u64)
    }

    /// The epoch of the start that this generation belongs to.
    pub const fn epoch(self) -> Epoch {
        self.0 >> 16
    }

    /// How often the member was renewed since its start.
    pub const fn renewals(self) -> u16 {
        (self.0 & 0xffff) as u16
    }

    /// The next generation of the same start; `None` after 65,535 renewals.
    pub const fn renewed(self) -> Option<Self> {
        if self.renewals() == u16::MAX { None } else { Some(Self(self.0 + 1)) }
    }
}

impl fmt::Display for Generation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.epoch(), self.renewals())
    }
}

/// The identity of a member, as gossip carries it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Peer {
    /// The lasting id.
    pub id: NodeId,
    /// The address at which other members reach it: the advertised address of its one UDP port.
    pub addr: SocketAddr,
    /// The current generation.
    pub generation: Generation,
    /// 64 random bits from the operating system, chosen when the process starts. Tells apart two processes with the
    /// same id.
    pub nonce: u64,
}

impl Peer {
    /// Decides which of two processes keeps an id that both claim: the one with the larger (generation, nonce).
    pub const fn rank(&self) -> (Generation, u64) {
        (self.generation, self.nonce)
    }

    /// A number that grows with each restart of the member's process.
    pub const fn epoch(&self) -> Epoch {
        self.generation.epoch()
    }

    /// Whether `other` is the same process: the same start of the same member, even if it was renewed in between.
    pub fn is_same_start(&self, other: &Self) -> bool {
        (self.id, self.epoch(), self.nonce) == (other.id, other.epoch(), other.nonce)
    }
}

/// Lets plain foca run with these identities, as the simulator does for comparison.
impl foca::Identity for Peer {
    type Addr = NodeId;

    /// The next generation is the next number, so no clock is needed.
    fn renew(&self) -> Option<Self> {
        self.generation.renewed().map(|generation| Self { generation, ..*self })
    }

    fn addr(&self) -> NodeId {
        self.id
    }

    fn win_addr_conflict(&self, adversary: &Self) -> bool {
        self.rank() > adversary.rank()
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}#{}", self.id, self.addr, self.generation)
    }
}

/// The state of a member, as seen by another member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberState {
    /// The member answers probes.
    Reachable,
    /// The member did not answer recently; other members have not confirmed that yet.
    Suspect,
    /// A quorum of members could not reach the member. Its instances get no traffic.
    Unreachable,
    /// The member is gone without a leave message. Its records are kept for a while.
    Down,
    /// The member sent a leave message.
    Left,
}

impl MemberState {
    /// The state as a word, the same in all outputs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Reachable => "reachable",
            Self::Suspect => "suspect",
            Self::Unreachable => "unreachable",
            Self::Down => "down",
            Self::Left => "left",
        }
    }

    /// Whether the member still belongs to the cluster: it is neither down nor left.
    pub const fn is_present(self) -> bool {
        matches!(self, Self::Reachable | Self::Suspect | Self::Unreachable)
    }
}

impl fmt::Display for MemberState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// A member as readers of the view see it.
#[derive(Clone, Hash, Serialize)]
#[non_exhaustive]
pub struct Member {
    /// The id, address and generation of the member.
    pub peer: Peer,
    /// The human-readable name.
    pub name: Arc<str>,
    /// The location, such as a rack or an availability zone; empty if the member published none.
    pub zone: Arc<str>,
    /// Whether the member is reachable, suspect, unreachable, down or left.
    pub state: MemberState,
    /// When the member was last heard from directly.
    #[doc(hidden)]
    #[serde(skip)]
    pub last_heard: LastHeard,
    /// The version of the software that the member runs.
    pub software: Arc<str>,
    /// The oldest and the newest wire version that the member supports.
    #[serde(skip)]
    pub wire: (u8, u8),
    /// The tags that the member has set.
    pub tags: MemberTags,
    /// Whether the member is down and its process is known to have ended: its port was closed, or an operator removed
    /// it. Its instances are then never kept as last known good ones.
    pub has_ended: bool,
    /// Set if the member has announced a planned restart: the longest time that it will be away. The member stays
    /// reachable in the view meanwhile, and its instances keep their calls.
    pub back_within: Option<Duration>,
}

/// Leaves out fields that releases lack, unless they are set: recordings contain a hash of this text.
impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { peer, name, zone, state, last_heard, software, wire, tags, has_ended, back_within } = self;
        let mut fields = f.debug_struct("Member");
        fields.field("peer", peer).field("name", name).field("zone", zone).field("state", state);
        fields.field("last_heard", last_heard).field("software", software).field("wire", wire);
        if !tags.is_empty() {
            fields.field("tags", tags);
        }
        if *has_ended {
            fields.field("has_ended", has_ended);
        }
        if let Some(back_within) = back_within {
            fields.field("back_within", back_within);
        }
        fields.finish()
    }
}

impl Member {
    /// A reachable member without a zone and a software version, for views that are filled by hand.
    pub fn new(peer: Peer, name: impl Into<Arc<str>>) -> Self {
        Self {
            peer,
            name: name.into(),
            zone: Arc::from(""),
            state: MemberState::Reachable,
            last_heard: LastHeard::default(),
            software: Arc::from(""),
            wire: (0, 0),
            tags: MemberTags::default(),
            has_ended: false,
            back_within: None,
        }
    }

    /// Sets the state.
    #[must_use]
    pub fn with_state(mut self, state: MemberState) -> Self {
        self.state = state;
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_start_outranks_every_renewal_of_an_earlier_one() {
        let old = Generation::new(7, u16::MAX);
        assert!(Generation::first(8) > old);
        assert_eq!(old.renewed(), None);
        assert_eq!(Generation::first(8).renewed(), Some(Generation::new(8, 1)));
    }

    #[test]
    fn an_epoch_that_does_not_fit_is_cut_not_wrapped() {
        assert_eq!(Generation::first(u64::MAX).epoch(), EPOCH_MAX);
    }
}
