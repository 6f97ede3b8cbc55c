//! Probes: the section with which members check whether others are reachable.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::membership::status_update::Finding;
use crate::membership::{NodeId, Peer};

/// Tells the receiver of a probe that it counts as unreachable, so that it can refute this.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct SuspicionNotice {
    /// The nonce of the receiver's start. Another process may have its address by now.
    pub(crate) nonce: u64,
    /// The number of renewals since that start.
    pub(crate) renewals: u16,
    pub(crate) incarnation: u32,
    pub(crate) finding: Finding,
}

impl SuspicionNotice {
    /// Describes a suspicion against `of`, the receiver of a probe, by the incarnation and the finding of the status
    /// update.
    pub(crate) const fn new(of: &Peer, turn: u32, finding: Finding) -> Self {
        Self { nonce: of.nonce, renewals: of.generation.renewals(), incarnation: turn, finding }
    }

    /// Whether the suspicion is about the current generation of this process.
    pub(crate) const fn is_about(&self, peer: &Peer) -> bool {
        self.nonce == peer.nonce && self.renewals == peer.generation.renewals()
    }
}

/// Asks the receiver of a probe to send heartbeats after its answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct HeartbeatRequest {
    pub(crate) every_ms: u16,
    pub(crate) count: u8,
}

/// The stall figures of the sender and of its next reachable successors on the ring.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct StallFigureList {
    /// The [checksum](Self::checksum) of those successors. It takes the place of their ids.
    pub(crate) successors: u32,
    /// The figures in steps of 100 ms, that of the sender first. 0 stands for none, and for an unknown one.
    pub(crate) steps: Vec<u8>,
}

impl StallFigureList {
    pub(crate) fn checksum(members: impl Iterator<Item = NodeId>) -> u32 {
        members.fold(0, |seed, id| xxh3_64_with_seed(&id.0.to_le_bytes(), seed)) as u32
    }
}

/// A direct probe, an indirect probe, or the answer to one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Probe {
    /// Asks the receiver to answer.
    Ping { number: u32, suspicion: Option<SuspicionNotice>, heartbeats: Option<HeartbeatRequest> },
    /// Answers a [`Probe::Ping`] with the same number.
    Pong { number: u32, suspicion: Option<SuspicionNotice> },
    /// Asks a helper to probe the suspect this many times, and to wait at least this many milliseconds for each answer.
    /// With `is_quick` the helper waits no longer, even if its own timeout is longer.
    Ask { suspicion_number: u32, suspect: Peer, probes: u8, wait_ms: u16, is_quick: bool },
    /// Reports the result of a helper's probes, as (sent, answered): those of the suspect, and those of the member that
    /// suspects it. `is_refused` if the host of the suspect said that no process has the port.
    Report { suspicion_number: u32, suspect: (u8, u8), requester: (u8, u8), is_refused: bool },
    /// A sign of life that a [`Probe::Ping`] has asked for. `is_last` if no further one follows.
    Heartbeat { is_last: bool },
}
