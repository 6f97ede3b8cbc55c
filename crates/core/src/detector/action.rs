//! What the failure detector asks the node to do.

use std::net::SocketAddr;

use crate::counters::Counters;
use crate::membership::history::Observation;
use crate::membership::status_update::Finding;
use crate::membership::{NodeId, Peer};
use crate::wire::Probe;

/// An action that the detector asks the node to take.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum DetectorAction {
    /// Send a probe message to a member.
    SendProbe { to: Peer, probe: Probe },
    /// Connect to the TCP port of a member.
    ProbeHost(Peer),
    /// The member at this address has not answered. If it is a seed, send it a Hello, because it may have restarted.
    GreetIfSeed(SocketAddr),
    /// Send a Hello, because a lost member has neither answered nor refused a probe. A new start cannot read probes.
    Greet(SocketAddr),
    /// This member no longer reaches the given one. Others may still reach it.
    Suspect(NodeId),
    /// This member reaches the given one again.
    Clear(NodeId),
    /// Publish that a member is unreachable or down: `witnesses` other members confirmed it.
    PublishFailure { peer: Peer, finding: Finding, witnesses: u8 },
    /// True: no other member answers this one any more. False: one answers again.
    CutOff(bool),
    /// The final check did not confirm that a member is gone. `by` is a member that reaches it, if one is known.
    NotGone { id: NodeId, by: Option<NodeId> },
    /// Enough probes of the reach check are answered. `is_loss_low` if they are enough for a lossy member, too.
    ReachedByOthers { is_loss_low: bool },
    /// Add an event to the history of a member.
    AddToHistory { subject: NodeId, seen: Observation },
}

impl DetectorAction {
    /// Counts the action, if there is a counter for it.
    pub(super) const fn count(&self, counters: &mut Counters) {
        let counter = match self {
            Self::SendProbe { probe: Probe::Ping { .. }, .. } => &mut counters.probes_sent,
            Self::SendProbe { probe: Probe::Heartbeat { .. }, .. } => &mut counters.heartbeats_sent,
            Self::ProbeHost(_) => &mut counters.host_probes,
            Self::PublishFailure { .. } => &mut counters.suspicions_confirmed,
            Self::CutOff(true) => &mut counters.isolations,
            Self::AddToHistory { seen: Observation::Cleared { .. }, .. } => &mut counters.suspicions_cleared,
            Self::AddToHistory { seen: Observation::Restarted, .. } => &mut counters.suspicions_restarted,
            Self::AddToHistory { seen: Observation::Undecided { .. }, .. } => &mut counters.suspicions_undecided,
            _ => return,
        };
        *counter += 1;
    }
}
