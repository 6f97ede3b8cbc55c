//! The registrations that were withdrawn through this agent. A copy of one can outlive that: at a member that was down
//! or cut off, or at an agent that took it over before gossip had told it of the withdrawal.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use crate::catalog::listing::has_cluster_wide_id;
use crate::catalog::metadata::TAKEN_OVER;
use crate::services::owner::Asker;
use tidings_core::membership::NodeId;
use tidings_core::records::Key;
use tidings_core::view::ServiceInstance;

/// Maximum number of ended registrations that an agent remembers.
const ENDED_REGISTRATIONS_MAX: usize = 32_768;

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

/// What a client has asked for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Withdrawal {
    pub(super) closes_session: bool,
    pub(super) asker: Asker,
}

#[derive(Default, Debug)]
pub(in crate::services) struct EndedRegistrations {
    all: BTreeMap<RegistrationId, EndedRegistration>,
    oldest_first: VecDeque<RegistrationId>,
}

#[derive(Default, Debug)]
struct EndedRegistration {
    /// `None` if only the copy at this agent was meant.
    withdrawal: Option<Withdrawal>,
    /// No holder is asked twice: by then it may have a later registration that this agent has not seen yet.
    asked: BTreeSet<NodeId>,
}

impl EndedRegistrations {
    pub(super) fn contains(&self, registration: &RegistrationId) -> bool {
        self.all.contains_key(registration)
    }

    /// Notes a registration that this agent must not take over.
    pub(super) fn insert(&mut self, registration: RegistrationId) {
        self.entry(registration);
    }

    /// Notes a registration that no member may keep. The member `asked` has withdrawn its copy.
    pub(super) fn insert_withdrawn(
        &mut self,
        registration: RegistrationId,
        withdrawal: Withdrawal,
        asked: Option<NodeId>,
    ) {
        let ended = self.entry(registration);
        ended.withdrawal = Some(withdrawal);
        ended.asked.extend(asked);
    }

    /// What to ask of the holder of a copy; `None` if the copy may stay, or the holder was asked before.
    pub(super) fn take_request(&mut self, copy: &ServiceInstance) -> Option<Withdrawal> {
        if self.all.is_empty() || !has_cluster_wide_id(&copy.instance) {
            return None;
        }
        let ended = self.all.get_mut(&RegistrationId::of(copy))?;
        ended.withdrawal.filter(|_| ended.asked.insert(copy.member.peer.id))
    }

    fn entry(&mut self, registration: RegistrationId) -> &mut EndedRegistration {
        if !self.contains(&registration) {
            if self.oldest_first.len() == ENDED_REGISTRATIONS_MAX
                && let Some(oldest) = self.oldest_first.pop_front()
            {
                self.all.remove(&oldest);
            }
            self.oldest_first.push_back(registration.clone());
        }
        self.all.entry(registration).or_default()
    }
}
