//! What a node reports to the program.

use std::fmt::Display;
use std::sync::Arc;

use serde::{Serialize, Serializer};

use super::{DeliveryResult, Fatal, ForgetRefusal, Partition, Warning};
use crate::membership::{Member, NodeId};
use crate::records::{Instance, Key};

/// A change in the cluster, as this member sees it. Applied in order to an empty view, the events give all that the
/// member knows. With serde, an event is an object whose only key is its name, such as `member_up`, or just that name.
#[derive(Clone, Hash, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Event {
    /// The node has joined and fetched all records once, or it is the first member of its cluster.
    Ready,
    /// A member appeared, or came back.
    MemberUp(Arc<Member>),
    /// A member changed its address or its tags, or its state changed while it stayed present.
    MemberChanged(Arc<Member>),
    /// A member is down: it is gone without having left. The event comes once more if an operator forgets the member
    /// afterwards, so that it [has ended](Member::has_ended).
    MemberDown(Arc<Member>),
    /// A member left the cluster.
    MemberLeft(Arc<Member>),
    /// A member that was down or had left is no longer listed.
    MemberForgotten(Arc<Member>),
    /// An instance became available.
    ServiceUp {
        /// The member that registered the instance.
        owner: NodeId,
        /// The instance that became available.
        instance: Arc<Instance>,
    },
    /// An instance changed.
    ServiceChanged {
        /// The member that registered the instance.
        owner: NodeId,
        /// The instance before the change. It has the same id, but may belong to another service.
        before: Arc<Instance>,
        /// The instance after the change.
        instance: Arc<Instance>,
    },
    /// An instance is no longer available. If the reason is [`GoneReason::OwnerDown`], it is kept and marked.
    ServiceDown {
        /// The member that registered the instance.
        owner: NodeId,
        /// The instance as it was last known.
        instance: Arc<Instance>,
        /// Why the instance is no longer available.
        reason: GoneReason,
    },
    /// So many members are unreachable at once that a network partition is the likely cause. While it lasts, these
    /// members are not declared down. Sent again each time that the number of unreachable members has doubled.
    PartitionSuspected(Arc<Partition>),
    /// The suspected network partition is over.
    PartitionOver,
    /// True: no other member answers this node. It takes itself to be cut off, keeps its view, and reports no member as
    /// unreachable. False: another member answers again.
    CutOff(bool),
    /// The result of an [`Input::Forget`](super::Input::Forget).
    #[doc(hidden)]
    #[serde(skip)]
    Forgetting {
        /// The member that was to be forgotten.
        id: NodeId,
        /// Whether the member is gone now, or why not.
        result: Result<(), ForgetRefusal>,
    },
    /// Most instances of a service were lost at once, without being withdrawn. The view keeps the instances that were
    /// last known to be healthy. This event comes from the view, not from the node.
    MassDrop {
        /// The name of the service.
        service: Arc<str>,
        /// How many instances were lost.
        lost: usize,
        /// How many instances are still healthy.
        healthy: usize,
    },
    /// A mass drop is over: the instances are back, replaced, or gone for good.
    MassDropOver {
        /// The name of the service.
        service: Arc<str>,
    },
    /// An [`Input::Drain`](super::Input::Drain) or [`Input::Confirm`](super::Input::Confirm) is done, or its time is
    /// over.
    #[doc(hidden)]
    #[serde(skip)]
    Drained {
        /// The instance of the `Confirm`; `None` for a `Drain`.
        instance: Option<Key>,
        /// Which members have confirmed it.
        result: Arc<DeliveryResult>,
    },
    /// An operator should know of a problem. The node goes on.
    #[serde(serialize_with = "as_text")]
    Warning(Warning),
    /// The node cannot go on and must be stopped.
    #[serde(serialize_with = "as_text")]
    Fatal(Fatal),
}

fn as_text<S: Serializer>(problem: &impl Display, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(problem)
}

/// Why an instance is no longer available.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum GoneReason {
    /// The owner of the instance withdrew it.
    Withdrawn,
    /// The owner of the instance left the cluster.
    OwnerLeft,
    /// The owner of the instance is down. The instance is kept and marked until the owner returns or is forgotten.
    OwnerDown,
    /// The owner of the instance restarted and has not registered it again.
    OwnerRestarted,
    /// The owner of the instance was forgotten, because it was down for long or another member took its address.
    Forgotten,
}

impl Serialize for GoneReason {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl GoneReason {
    /// The reason as a word, the same in every output.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Withdrawn => "withdrawn",
            Self::OwnerLeft => "member_left",
            Self::OwnerDown => "member_down",
            Self::OwnerRestarted => "member_restarted",
            Self::Forgotten => "member_forgotten",
        }
    }
}
