//! Events whose instances are still packed. Only a listener that wants an instance pays for decoding it.

use super::{Event, GoneReason};
use crate::membership::NodeId;
use crate::records::PackedInstance;

/// An [`Event`] with packed instances.
#[derive(Clone, Debug)]
pub enum Report {
    /// An event that is not about an instance.
    Event(Event),
    /// See [`Event::ServiceUp`].
    Up {
        /// The member that registered the instance.
        owner: NodeId,
        /// The instance that became available.
        instance: PackedInstance,
    },
    /// See [`Event::ServiceChanged`].
    Changed {
        /// The member that registered the instance.
        owner: NodeId,
        /// The instance before the change.
        before: PackedInstance,
        /// The instance after the change.
        instance: PackedInstance,
    },
    /// See [`Event::ServiceDown`].
    Down {
        /// The member that registered the instance.
        owner: NodeId,
        /// The instance as it was last known.
        instance: PackedInstance,
        /// Why the instance is no longer available.
        reason: GoneReason,
    },
    /// The hand-over of an entry begins or ends. Meanwhile its owner counts as reachable for it, even after leaving.
    /// Only a ledger reports this, and programs get no event for it.
    HandOver {
        /// The agent that has served the entry last.
        owner: NodeId,
        /// The entry.
        instance: PackedInstance,
        /// Whether the hand-over begins. A report that removes the entry ends it too.
        begins: bool,
    },
}

impl Report {
    /// Whether an instance has only changed a detail, such as its metadata: it served before, and serves now with the
    /// same names, address, version and weight.
    pub fn is_detail(&self) -> bool {
        let Self::Changed { before, instance, .. } = self else { return false };
        before.is_serving()
            && instance.is_serving()
            && before.names() == instance.names()
            && before.has_same_address(instance)
            && before.has_same_version_and_weight(instance)
    }

    /// Whether programs get this as an [`Event`].
    pub const fn is_event(&self) -> bool {
        !matches!(self, Self::HandOver { .. })
    }

    /// Decodes the instances.
    pub fn into_event(self) -> Event {
        match self {
            Self::Event(event) => event,
            Self::Up { owner, instance } => Event::ServiceUp { owner, instance: instance.unpack() },
            Self::Changed { owner, before, instance } => {
                Event::ServiceChanged { owner, before: before.unpack(), instance: instance.unpack() }
            }
            Self::HandOver { owner, instance, .. } => {
                Self::Changed { owner, before: instance.clone(), instance }.into_event()
            }
            Self::Down { owner, instance, reason } => Event::ServiceDown { owner, instance: instance.unpack(), reason },
        }
    }
}

impl From<Event> for Report {
    fn from(event: Event) -> Self {
        match event {
            Event::ServiceUp { owner, instance } => Self::Up { owner, instance: instance.into() },
            Event::ServiceChanged { owner, before, instance } => {
                Self::Changed { owner, before: before.into(), instance: instance.into() }
            }
            Event::ServiceDown { owner, instance, reason } => Self::Down { owner, instance: instance.into(), reason },
            other => Self::Event(other),
        }
    }
}
