//! What can happen to a node.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::{IdentityInput, StreamFailure};
use crate::membership::{NodeId, Peer};
use crate::messaging::MessagingInput;
use crate::records::{Instance, Key, MemberTags, RestartPhase, Statement};

/// Something that happens to a node.
#[derive(Clone, Hash, Debug)]
pub enum Input<'a> {
    /// Time has passed; see [`Node::next_wake`](crate::node::Node::next_wake). This is also the very first input.
    Wake,
    /// A gossip datagram arrived: its clear header and its opened body.
    Datagram {
        /// The address that the datagram came from.
        from: SocketAddr,
        /// The bytes of the datagram.
        bytes: &'a [u8],
    },
    /// The host at this address said that no process has the port, in answer to a datagram that this node has just
    /// sent there (ICMP "port unreachable"), or another process has refused it. The driver has checked that the answer
    /// quotes that datagram.
    PortClosed(SocketAddr),
    /// There is reason to doubt that a member is alive, but no proof: a connection to it was closed, or a call was
    /// refused. The node probes it at once.
    Doubt(NodeId),
    /// Another member sent a request over an authenticated stream. The answer is a
    /// [`StreamReply`](super::StreamReply) with the same token.
    Request {
        /// The address at the other end of the connection.
        from: SocketAddr,
        /// Identifies the stream.
        token: u64,
        /// The encoded request.
        bytes: Bytes,
    },
    /// The answer to a [`StreamRequest`](super::StreamRequest) of this node arrived, or there is none.
    Response {
        /// The token of the request.
        token: u64,
        /// The answer's bytes, or why there is none.
        result: Result<Bytes, StreamFailure>,
    },
    /// The program registers an instance, or replaces the one with the same id. One with an origin is an import.
    Register(Arc<Instance>),
    /// The program withdraws an instance.
    Withdraw(Key),
    /// The addresses to join through, as they were just resolved. They replace the earlier ones.
    Seeds {
        /// The addresses of all seeds whose names could be resolved.
        addrs: Vec<SocketAddr>,
        /// Whether all names could be resolved. If not, there may be further members to join.
        are_all: bool,
    },
    /// The other members reach this node at another address from now on.
    ChangeAddress(SocketAddr),
    /// An operator says that an unreachable member is gone. The node checks whether that is true, and then publishes
    /// it. The result is an [`Event::Forgetting`](super::Event::Forgetting).
    Forget(NodeId),
    /// Ask the other members whether they know the same as this node. The result is in
    /// [`Node::agreement`](crate::node::Node::agreement).
    Survey,
    /// Send a canary, if this node has the lowest id of all reachable members. All members then measure how long gossip
    /// takes; see [`Node::propagation`](crate::node::Node::propagation).
    Canary,
    /// No seed has answered for as long as the program waits. The node becomes ready without other members, and goes on
    /// looking for them. A node that is fetching the records of a member completes that first.
    StartAlone,
    /// The program takes no new work. The node publishes that for all its instances, and sends it to every member
    /// directly, until all reachable ones have confirmed it or this time is over. The result is an
    /// [`Event::Drained`](super::Event::Drained). The node does not leave the cluster.
    Drain(Duration),
    /// The program leaves the cluster. The node tells all members, once they have its messages; see
    /// [`Node::has_left`](crate::node::Node::has_left).
    Leave,
    /// Send this record of the node to every member directly, until all reachable members have confirmed it or this
    /// time is over. The result is an [`Event::Drained`](super::Event::Drained).
    Confirm(Key, Duration),
    /// The program replaces the tags of this member. This may come before the first `Wake`: the member then never
    /// appears without its tags.
    SetTags(MemberTags),
    /// Probe these members in turn for this time, to measure round trips and loss. The result is in
    /// [`Node::measured`](crate::node::Node::measured), until the next such input replaces it. Members beyond
    /// [`MEASURED_MEMBERS_MAX`](crate::node::MEASURED_MEMBERS_MAX) and time beyond
    /// [`MEASURE_FOR_MAX`](crate::node::MEASURE_FOR_MAX) are left out.
    Measure(Vec<NodeId>, Duration),
    /// Like [`Forget`](Self::Forget), but no other member needs to confirm it. This is for the last member of a
    /// cluster, which cannot tell the end of all others from a failure of its own link.
    ForceForget(NodeId),
    /// The program publishes where it stands in a planned restart. After an announcement it should
    /// [`Confirm`](Self::Confirm) the member's own record, and then [`Leave`](Self::Leave).
    SetRestart(RestartPhase),
    /// The program publishes the state of a source that it imports, or the name of its data centre.
    State(Statement),
    /// The host of this member has accepted a TCP connection; see
    /// [`Node::hosts_to_probe`](crate::node::Node::hosts_to_probe).
    HostAnswered(NodeId),
    /// Something has happened to the identity or the rules. A node without an identity ignores it.
    Identity(Box<IdentityInput>),
    /// The program sets a value, publishes a message, asks or replies. What follows is in
    /// [`NodeOutput::messaging`](crate::node::NodeOutput::messaging).
    Messaging(Box<MessagingInput>),
    /// The member has moved to another cluster, and goes on under a new id.
    TakeNewId,
    /// The program is back from a planned restart, and knew this instance of an agent that may be restarting too.
    KeepIfRestarting(Box<InstanceBeforeRestart>),
}

/// An instance of another agent, from the view that the program had before its restart.
#[derive(Clone, Hash, Debug)]
pub struct InstanceBeforeRestart {
    /// The agent, with its epoch.
    pub owner: Peer,
    /// The name of the agent.
    pub name: Arc<str>,
    /// The zone of the agent.
    pub zone: Arc<str>,
    /// For how long the agent is awaited.
    pub within: Duration,
    /// The instance.
    pub instance: Arc<Instance>,
}

impl From<MessagingInput> for Input<'_> {
    fn from(input: MessagingInput) -> Self {
        Self::Messaging(Box::new(input))
    }
}

impl From<IdentityInput> for Input<'_> {
    fn from(input: IdentityInput) -> Self {
        Self::Identity(Box::new(input))
    }
}
