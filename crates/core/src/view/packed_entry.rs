//! An instance in a view, before a reader has decoded it. The view decides on health with these alone.

use std::sync::Arc;

use super::lists::ListEntry;
use super::snapshot::{ServiceInstance, is_always_kept, is_healthy, is_last_known_good};
use crate::membership::{Member, NodeId};
use crate::records::{Instance, Key, PackedInstance};

/// A [`ServiceInstance`] whose record is still packed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PackedEntry {
    /// The instance, as its owner last published it.
    pub instance: PackedInstance,
    /// The member that registered the instance.
    pub member: Arc<Member>,
    /// See [`ServiceInstance::is_present`].
    pub is_present: bool,
    is_kept: bool,
    pub(super) is_out_of_reach: bool,
    /// Whether the instance is on loopback, and its member on another machine than that of the view.
    pub(super) is_held_elsewhere: bool,
}

impl PackedEntry {
    pub(super) const fn new(instance: PackedInstance, member: Arc<Member>, is_present: bool) -> Self {
        Self { instance, member, is_present, is_kept: false, is_out_of_reach: false, is_held_elsewhere: false }
    }

    /// Decodes the instance, anew at each call.
    pub fn unpack(&self) -> ServiceInstance {
        self.with_instance(self.instance.unpack())
    }

    /// See [`ServiceInstance::is_healthy`].
    pub fn is_healthy(&self) -> bool {
        !self.is_out_of_reach && self.is_healthy_on_its_machine()
    }

    /// See [`ServiceInstance::is_healthy_on_its_machine`].
    pub fn is_healthy_on_its_machine(&self) -> bool {
        is_healthy(self.is_present, self.instance.is_serving(), &self.member)
    }

    /// See [`ServiceInstance::is_out_of_reach`].
    pub const fn is_out_of_reach(&self) -> bool {
        self.is_out_of_reach
    }

    /// See [`ServiceInstance::is_last_known_good`].
    pub fn is_last_known_good(&self) -> bool {
        let may_serve = self.instance.is_serving() || self.instance.has_only_lost_its_lease();
        !self.is_out_of_reach && is_last_known_good(may_serve, self.is_healthy(), &self.member)
    }

    /// See [`ServiceInstance::is_kept`].
    pub const fn is_kept(&self) -> bool {
        self.is_kept
    }

    /// Like [`unpack`](Self::unpack), for an instance that was decoded before.
    pub(super) fn with_instance(&self, instance: Arc<Instance>) -> ServiceInstance {
        let mut unpacked = ServiceInstance::new(instance, Arc::clone(&self.member), self.is_present);
        unpacked.is_out_of_reach = self.is_out_of_reach;
        unpacked.set_kept(self.is_kept);
        unpacked
    }
}

impl ListEntry for PackedEntry {
    fn place(&self) -> (&Key, NodeId) {
        (self.instance.id(), self.member.peer.id)
    }

    fn is_healthy(&self) -> bool {
        self.is_healthy()
    }

    fn set_kept(&mut self, is_kept: bool) {
        let is_serving = self.is_present && !self.is_out_of_reach && self.instance.is_serving();
        self.is_kept = (is_kept && self.is_last_known_good()) || is_always_kept(is_serving, &self.member);
    }
}
