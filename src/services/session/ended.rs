//! The registrations that were withdrawn through this agent. A copy of one can outlive that: at a member that was down
//! or cut off, or at an agent that took it over before gossip had told it of the withdrawal.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use crate::catalog::metadata::TAKEN_OVER;
use tidings_core::records::Key;
use tidings_core::view::ServiceInstance;

/// Maximum number of ended registrations that an agent remembers.
const ENDED_REGISTRATIONS_MAX: usize = 16_384;

/// One registration by a client. It stays the same one when an agent takes it over.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct RegistrationId {
    id: Key,
    /// When and where the client has registered it: `TIME@MEMBER`.
    pub(super) origin: Arc<str>,
}

impl RegistrationId {
    pub(super) fn new(id: &Key, registered_at: u64, member: &str) -> Self {
        Self { id: id.clone(), origin: format!("{registered_at}@{member}").into() }
    }

    pub(super) fn of(copy: &ServiceInstance) -> Self {
        let instance = &copy.instance;
        match instance.meta.get(TAKEN_OVER) {
            Some(origin) => Self { id: instance.id.clone(), origin: Arc::clone(origin) },
            None => Self::new(&instance.id, instance.registered_at, &copy.member.name),
        }
    }
}

#[derive(Default, Debug)]
pub(in crate::services) struct EndedRegistrations {
    all: BTreeSet<RegistrationId>,
    oldest_first: VecDeque<RegistrationId>,
}

impl EndedRegistrations {
    pub(super) fn contains(&self, registration: &RegistrationId) -> bool {
        self.all.contains(registration)
    }

    pub(super) fn insert(&mut self, registration: RegistrationId) {
        if self.all.insert(registration.clone()) {
            self.oldest_first.push_back(registration);
        }
        if self.oldest_first.len() > ENDED_REGISTRATIONS_MAX
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.all.remove(&oldest);
        }
    }
}
