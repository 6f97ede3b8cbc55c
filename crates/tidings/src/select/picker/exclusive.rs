//! How a picker finds the workers of a key, and picks for a call that only one instance may get.

use std::sync::{Arc, PoisonError};

use super::Picker;
use crate::select::candidate_set::CandidateSet;
use crate::select::eject::Admission;
use crate::select::pick::TimeSource;
use crate::select::selector::Locality;
use crate::select::shard::Replicas;
use crate::select::tier::{Choice, Tier};
use crate::select::{Call, Candidate, InstanceRef, Pick, PickError, ServiceClient};
use tidings_core::records::InstanceStatus;
use tidings_core::time::Time;
use tidings_core::view::{ServiceInstance, UnhealthyReason};

impl ServiceClient {
    /// The workers that keep a key, by the options that their [`KeyWatch`](crate::select::shard::KeyWatch) publishes.
    /// It reads memory, and does not wait.
    ///
    /// # Errors
    /// No worker holds keys, all holders of this one are silent, or the workers have no majority.
    pub fn replicas(&self, key: &[u8]) -> Result<Replicas, PickError> {
        let picker = self.picker();
        let set = picker.current(picker.clock.now())?;
        let found = set.owners(&picker.selector).map(|owners| owners.replicas(key)).transpose()?.flatten();
        found.ok_or_else(|| picker.why_no_instance(&set))
    }
}

impl Picker {
    /// Picks the one instance, whatever its failures, the balancer and the preferences.
    pub(super) fn choose_exclusively(&self, call: &Call, now: Time, source: TimeSource) -> Result<Pick, PickError> {
        let set = self.current(now)?;
        let name = || self.name.to_string();
        let candidate = if let Some(key) = call.key_hash() {
            let owner = set.owners(&self.selector).map(|owners| owners.owner(key)).transpose()?.flatten();
            let owner = owner.ok_or_else(|| self.why_no_instance(&set))?;
            let excluded = || PickError::OwnerExcluded { name: name(), member: owner.member.name.to_string() };
            self.candidate_with(&set, InstanceRef::of(owner).token()).ok_or_else(excluded)?
        } else {
            let named = call.preferred().and_then(|token| self.candidate_with(&set, token));
            named.ok_or_else(|| PickError::InstanceUnavailable { name: name() })?
        };
        if call.has_tried(candidate.token()) {
            return Err(self.exhausted(call, 1));
        }
        candidate.ejector.sweep_if_due(now);
        let choice = Choice { call, now, source, seed: self.seed, random: 0, slow_start: None };
        Ok(self.begin(candidate, Admission::Admitted, &choice))
    }

    fn candidate_with<'s>(&self, set: &'s CandidateSet, token: u64) -> Option<&'s Arc<Candidate>> {
        let is_it = |candidate: &&Arc<Candidate>| candidate.token() == token;
        let in_handover = || set.in_handover(|| self.handover_tier(set)).candidates.iter().find(is_it);
        set.all_candidates().find(is_it).or_else(in_handover)
    }

    /// The instances that start or drain, which no other call gets.
    fn handover_tier(&self, set: &CandidateSet) -> Tier {
        let book = self.pick_counter.instances.lock().unwrap_or_else(PoisonError::into_inner);
        let is_callable = |one: &&ServiceInstance| {
            let Some(UnhealthyReason::Status(status)) = one.unhealthy_reason() else { return false };
            matches!(status, InstanceStatus::Starting | InstanceStatus::Draining)
                && !one.is_out_of_reach()
                && self.selector.mismatch(one).is_none()
                && book.known.contains_key(&InstanceRef::of(one))
        };
        let instances = set.service().iter().flat_map(|service| service.all()).filter(is_callable).cloned().collect();
        self.tier(&Locality { instances, share: 0.0 }, None, set, &book.known)
    }
}
