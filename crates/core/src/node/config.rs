//! The configuration of a node: who it is, which members it joins, and the settings of the protocol.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::detector::DetectorSettings;
use crate::membership::{Epoch, NodeId};
use crate::wire::WIRE_NEWEST;

/// Settings of the protocol. The defaults are those for production; the simulator tries others. Begin with
/// [`default`](Self::default) and change fields.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Tuning {
    /// Settings of the failure detector.
    pub detector: DetectorSettings,
    /// The factor by which tombstones, members that are down and suspected partitions expire sooner. It is 1 in
    /// production. The simulator uses more, so that short runs cover what takes hours.
    pub forget_faster: u32,
    /// The newest wire version that the node speaks. The simulator pretends that there is one more, to rehearse an
    /// upgrade. Other members refuse a node that announces less than [`WIRE_REQUIRED`](crate::wire::WIRE_REQUIRED).
    pub wire_newest: u8,
}

impl Default for Tuning {
    fn default() -> Self {
        Self { detector: DetectorSettings::default(), forget_faster: 1, wire_newest: WIRE_NEWEST }
    }
}

/// What a node needs to start.
#[derive(Clone, Debug)]
pub struct Config {
    /// The cluster's name; nodes of other clusters are refused.
    pub cluster: Arc<str>,
    /// The name of the member, for people. Unique in the cluster.
    pub name: Arc<str>,
    /// The zone of the member, such as a data centre; may be empty.
    pub zone: Arc<str>,
    /// The address at which the other members reach this one.
    pub addr: SocketAddr,
    /// The id of the member, which it keeps over restarts.
    pub id: NodeId,
    /// The epoch of this start: larger than that of every earlier start of the member.
    pub epoch: Epoch,
    /// 64 random bits from the operating system.
    pub nonce: u64,
    /// The seed of the node's random number generator.
    pub seed: u64,
    /// The addresses of members to join through.
    pub seeds: Vec<SocketAddr>,
    /// Whether some seeds are still unknown, because a name could not be resolved. The node then never takes itself to
    /// be the first of its cluster.
    pub must_join: bool,
    /// Addresses of members known before this start. They are tried like seeds, but a node without seeds waits only a
    /// second for their answers before it starts a cluster.
    pub remembered: Vec<SocketAddr>,
    /// Settings of the protocol.
    pub tuning: Tuning,
}
