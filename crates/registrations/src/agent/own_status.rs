//! Keeps the changed status of a configured instance over a restart. The configuration registers the instance anew at
//! each start, while its program runs on and does not state its status again.

use std::sync::Arc;

use super::AgentWrites;
use crate::definition::Origin;
use crate::saved::ChangedStatus;
use tidings_core::own::OwnInstance;
use tidings_core::records::{Instance, InstanceStatus};

/// # The status of a configured instance
impl AgentWrites {
    /// Notes the status that an edit gives to an instance. A member that is no agent restarts together with its
    /// program, so it keeps nothing.
    pub(super) fn note_own_status(&mut self, before: &Instance, status: &InstanceStatus) {
        let is_configured = self.registered(&before.id).is_some_and(|(_, one)| one.origin == Origin::Program);
        if !is_configured || !self.own.is_agent(self.own.me()) {
            return;
        }
        let earlier = self.changed_statuses.remove(&before.id);
        let instead_of = earlier.map_or_else(|| before.status.clone(), |earlier| earlier.instead_of);
        if *status != instead_of {
            self.changed_statuses.insert(before.id.clone(), ChangedStatus { status: status.clone(), instead_of });
        }
    }

    /// Gives the saved status to the first registration after a start, unless the configuration states another one by
    /// now. Any other registration ends the change.
    pub(super) fn resume_own_status(&mut self, own: &mut OwnInstance, origin: Origin) {
        let id = own.stated().id.clone();
        let Some(changed) = self.changed_statuses.remove(&id) else { return };
        if origin == Origin::Program && self.registered(&id).is_none() && own.stated().status == changed.instead_of {
            let stated = Instance::clone(own.stated()).with_status(changed.status.clone());
            own.restate(Arc::new(stated));
            self.changed_statuses.insert(id, changed);
        }
    }
}
