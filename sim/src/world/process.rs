//! The process on a host: a tidings node, or plain foca for comparison.

use std::time::Duration;

use tidings_core::effect::{Input, InputError, Outbox};
use tidings_core::membership::Peer;
use tidings_core::node::{Node, NodeOutput, QueueLengths, ViewDigest};
use tidings_core::records::interner::Interner;
use tidings_core::records::{Key, Owner, Version};
use tidings_core::time::Time;

use crate::world::foca_node::FocaNode;

/// The process on a host.
#[derive(Debug)]
pub enum Process {
    /// A tidings node.
    Tidings(Box<Node>),
    /// Plain foca without tidings.
    Foca(Box<FocaNode>),
}

impl Process {
    /// Hands an input to the node, which adds its effects to `out`. `pool` is the interner that all nodes share, see
    /// [`Node::handle_sharing`].
    ///
    /// # Errors
    /// If the node rejects the input.
    pub fn handle(
        &mut self,
        now: Time,
        input: Input<'_>,
        out: &mut Outbox,
        pool: &mut Interner,
    ) -> Result<(), InputError> {
        match self {
            Self::Tidings(node) => node.handle_sharing(now, input, out, pool),
            Self::Foca(node) => node.handle(now, input, out),
        }
    }

    /// Like [`handle`](Self::handle), with all outputs of the node.
    pub(crate) fn step(
        &mut self,
        now: Time,
        input: Input<'_>,
        output: &mut NodeOutput,
        pool: &mut Interner,
    ) -> Result<(), InputError> {
        match self {
            Self::Tidings(node) => node.sharing(pool, |node| node.step(now, input, output)),
            Self::Foca(node) => node.handle(now, input, &mut output.outbox),
        }
    }

    /// When the node wants to be woken next, by its own clock.
    pub fn next_wake(&self) -> Option<Time> {
        match self {
            Self::Tidings(node) => node.next_wake(),
            Self::Foca(node) => node.next_wake(),
        }
    }

    /// The id, address, generation and nonce of this member.
    pub fn peer(&self) -> Peer {
        match self {
            Self::Tidings(node) => node.peer(),
            Self::Foca(node) => node.peer(),
        }
    }

    /// The members to which this one holds an idle connection. Plain foca holds none.
    pub fn neighbours(&self) -> impl Iterator<Item = Peer> {
        self.as_tidings().into_iter().flat_map(Node::neighbours)
    }

    /// Fingerprints and sizes of the node's view. Nodes with equal digests have equal views.
    pub fn digest(&self) -> ViewDigest {
        match self {
            Self::Tidings(node) => node.digest(),
            Self::Foca(node) => node.digest(),
        }
    }

    /// The members that the node counts as present and not as unreachable, itself included.
    pub fn live_members(&self) -> Vec<Peer> {
        match self {
            Self::Tidings(node) => node.live_members(),
            Self::Foca(node) => node.live_members(),
        }
    }

    /// The live records of members that the node does not count as unreachable. Plain foca has no records.
    pub fn live_records(&self) -> Vec<(Owner, Key, Version)> {
        match self {
            Self::Tidings(node) => node.live_records(),
            Self::Foca(_) => Vec::new(),
        }
    }

    /// The members that the node counts as present, unreachable ones included. Plain foca keeps no unreachable members.
    pub fn present_members(&self) -> Vec<Peer> {
        match self {
            Self::Tidings(node) => node.present_members(),
            Self::Foca(node) => node.live_members(),
        }
    }

    /// The live records of all present members, unreachable ones included. Plain foca has no records.
    pub fn present_records(&self) -> Vec<(Owner, Key, Version)> {
        match self {
            Self::Tidings(node) => node.present_records(),
            Self::Foca(_) => Vec::new(),
        }
    }

    /// The live records that this member owns. Plain foca has no records.
    pub fn own_records(&self) -> Vec<(Key, Version)> {
        match self {
            Self::Tidings(node) => node.own_records(),
            Self::Foca(_) => Vec::new(),
        }
    }

    /// The counters of a tidings node. For plain foca all are zero.
    pub fn counters(&self) -> tidings_core::counters::Counters {
        match self {
            Self::Tidings(node) => node.counters(),
            Self::Foca(_) => tidings_core::counters::Counters::default(),
        }
    }

    /// How many canaries (test rumors) of other members the node has received, and the sum of their travel times.
    pub fn canaries_received(&self) -> (u64, Duration) {
        self.as_tidings().map_or((0, Duration::ZERO), |node| {
            let ages = node.propagation();
            (ages.counts().iter().sum(), ages.sum())
        })
    }

    /// The lengths of the node's queues, for checking them against their limits.
    pub fn queues(&self) -> QueueLengths {
        match self {
            Self::Tidings(node) => node.queues(),
            Self::Foca(node) => node.queues(),
        }
    }

    /// The tidings node, or `None` for plain foca.
    pub fn as_tidings(&self) -> Option<&Node> {
        match self {
            Self::Tidings(node) => Some(node),
            Self::Foca(_) => None,
        }
    }

    /// The plain foca member, or `None` for tidings.
    pub fn as_foca(&self) -> Option<&FocaNode> {
        match self {
            Self::Tidings(_) => None,
            Self::Foca(node) => Some(node),
        }
    }
}
