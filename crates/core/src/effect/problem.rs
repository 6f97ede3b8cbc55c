//! Problems that a node reports: those that an operator should know of, and those that end the node.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::membership::{Epoch, NodeId};
use crate::records::Version;
use crate::wire::{WIRE_OLDEST, WIRE_REQUIRED};

/// A problem that an operator should know of. The same problem with the same sender is reported once a minute at most.
#[derive(Clone, PartialEq, Eq, Hash, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Warning {
    /// A datagram of another cluster came in.
    #[error("{from} belongs to another cluster (tag {theirs:08x}, ours is {ours:08x})")]
    OtherCluster {
        /// The address that the datagram came from.
        from: SocketAddr,
        /// The tag of the sender's cluster.
        theirs: u32,
        /// The tag of this member's cluster.
        ours: u32,
    },
    /// A process is too old to join, or speaks none of the wire versions that this member speaks.
    #[error("{from} {}", wire_mismatch(*theirs, *ours))]
    WireVersion {
        /// The address that the datagram came from.
        from: SocketAddr,
        /// The oldest and newest version that the sender speaks.
        theirs: (u8, u8),
        /// The oldest and newest version that this member speaks.
        ours: (u8, u8),
    },
    /// A live member has the same name as this one. Both go on, because both were present before they met.
    #[error("the name {name:?} also belongs to the live member {id} at {addr}")]
    DuplicateName {
        /// The name that both members have.
        name: Arc<str>,
        /// The other member with this name.
        id: NodeId,
        /// The address of the other member.
        addr: SocketAddr,
    },
    /// An earlier start of this member's id still runs, probably from a copy of the data directory. The earlier process
    /// is told about this one, and takes a new id.
    #[error("an earlier process with our id {id} still runs at {addr}; is one of the data directories a copy?")]
    Cloned {
        /// The id that both processes use.
        id: NodeId,
        /// The address of the earlier process.
        addr: SocketAddr,
    },
    /// Another process uses this member's id, or some member keeps claiming that. This member goes on under a new id,
    /// with the same instances.
    #[error(
        "another process is reported to use our id {id} at {addr}: a copied data directory, or a false report; going \
         on with the new id {taken}"
    )]
    IdReplaced {
        /// The id that this member had.
        id: NodeId,
        /// The address of the other process.
        addr: SocketAddr,
        /// The id that this member has now.
        taken: NodeId,
    },
    /// A member passed on a record in this member's name that this member never made. This member published its records
    /// again, as a later start.
    #[error("received a record in our name with version {version}, which we never published: a member forges records")]
    ForgedRecord {
        /// The version of the forged record.
        version: Version,
    },
    /// A sender and this member have no cluster key in common, or one of them uses none.
    #[error("{from} and we do not share the cluster key: {problem}")]
    Key {
        /// The address that the datagram came from. It may be forged.
        from: SocketAddr,
        /// Why the datagram was not accepted.
        problem: KeyProblem,
    },
    /// Another member advertises an address at which this member reaches only itself.
    #[error(
        "another member advertises {addr}, but that address leads back to this member, as the bridge for containers \
         does on every host; upgrade that member, or give it another --advertise"
    )]
    ReachesItself {
        /// The address that the other member advertises.
        addr: SocketAddr,
    },
    /// No seed has answered yet.
    #[error("no answer from {seeds} seed addresses after {tries} tries; still trying")]
    NoSeedAnswers {
        /// How many seeds there are.
        seeds: usize,
        /// How many times all seeds were tried.
        tries: u32,
    },
    /// Other members know a later start of this member than the present one. The data directory is an old copy, or the
    /// clock went back. This member goes on with a larger epoch, which must be saved.
    #[error(
        "other members know a later start {known} of this member; is the data directory old? Going on as start {taken}"
    )]
    OlderThanPeers {
        /// The epoch that the other members know.
        known: Epoch,
        /// The epoch that this member has now.
        taken: Epoch,
    },
}

fn wire_mismatch(theirs: (u8, u8), ours: (u8, u8)) -> String {
    if (WIRE_OLDEST..WIRE_REQUIRED).contains(&theirs.1) {
        "runs a release of tidings that is too old, and is refused; upgrade that member in steps, as \
         docs/reference/upgrade-notes.md describes"
            .to_owned()
    } else {
        format!("speaks wire versions {theirs:?}, we speak {ours:?}")
    }
}

/// Why a datagram was not accepted as that of a member.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, thiserror::Error)]
pub enum KeyProblem {
    /// The datagram is sealed with a key that this member does not have.
    #[error("its datagram is sealed with key {id}, which we do not have")]
    Unknown {
        /// The id of the key.
        id: u8,
    },
    /// The datagram names a key that this member has, but cannot be opened with it. It may be sealed for another
    /// cluster name.
    #[error("its datagram names our key {id} and cannot be opened with it")]
    DoesNotOpen {
        /// The id of the key.
        id: u8,
    },
    /// The datagram is sealed, and this member has no key.
    #[error("its datagram is sealed with key {id}, and we have none")]
    NoKey {
        /// The id of the key.
        id: u8,
    },
    /// The datagram is not sealed, and this member has a key.
    #[error("its datagram is not sealed")]
    Clear,
    /// The sender could not open a datagram of this member.
    #[error("it could not open our datagram")]
    Refused,
}

/// Why a node cannot go on.
#[derive(Clone, PartialEq, Eq, Hash, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Fatal {
    /// When this member joined, a live member already had its name.
    #[error("the name {name:?} belongs to the live member {id} at {addr}")]
    DuplicateName {
        /// The name that both members have.
        name: Arc<str>,
        /// The member that has the name.
        id: NodeId,
        /// The address of that member.
        addr: SocketAddr,
    },
    /// When this member joined, the other members had no room for it.
    #[error("the cluster is full: each member lists at most {limit} others that run or are held for a partition")]
    ClusterFull {
        /// The limit on the members.
        limit: usize,
    },
}
