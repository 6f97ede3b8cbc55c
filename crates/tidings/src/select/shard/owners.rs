//! Finds the owner of a key for a caller, by the rules that the workers publish.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::assignment::{ShardInstance, Shards};
use super::notice::WorkerNotice;
use super::rules::{count_workers, is_absent, is_reached};
use crate::select::hash::{bid, key_hash};
use crate::select::{InstanceRef, PickError, Selector};
use tidings_core::membership::MemberState;
use tidings_core::view::{Service, ServiceInstance};

/// The healthy instance that owns a key, as for [`Call::to_owner`](crate::Call::to_owner). `None` if the key has no
/// owner now, or the owner is on the loopback address of another machine.
pub fn owner_of<'s>(service: &'s Service, key: &[u8]) -> Option<&'s ServiceInstance> {
    let owner = InstanceRef::of(KeyOwners::of(service, &Selector::any()).owner_of(key).ok()??);
    service.healthy().iter().find(|offered| InstanceRef::of(offered) == owner)
}

/// The workers of one snapshot of a service. Without any notice, keys are divided among the healthy instances.
#[derive(Debug)]
pub struct KeyOwners {
    name: Arc<str>,
    healthy: Shards,
    /// The silent workers that are not down yet. Their keys wait until a worker says that it has taken them.
    silent: Vec<ShardInstance>,
    reached: usize,
    notices: BTreeMap<InstanceRef, WorkerNotice>,
    /// It gives the selector, and stands in for the notices that are missing.
    first_notice: WorkerNotice,
}

impl KeyOwners {
    /// The workers of a service. If it has several sets of them, `callers` tells which is meant.
    pub fn of(service: &Service, callers: &Selector) -> Self {
        let with_selector = |notice: WorkerNotice| Some((notice.selector.clone().read()?, notice));
        let meant = service.all().iter().filter(|one| callers.mismatch(one).is_none());
        let published = meant.filter_map(WorkerNotice::of).find_map(with_selector);
        let (selector, first_notice) = published.unwrap_or_else(|| (callers.clone(), WorkerNotice::default()));
        let workers: Vec<_> = service.all().iter().filter(|one| selector.mismatch(one).is_none()).collect();
        let silent = workers.iter().filter(|one| is_absent(one) && one.member.state != MemberState::Down);
        Self {
            name: Arc::clone(service.name()),
            healthy: Shards::of(service, &selector),
            silent: silent.map(|one| ShardInstance::of(one)).collect(),
            reached: count_workers(&workers, is_reached),
            notices: workers.iter().filter_map(|one| Some((InstanceRef::of(one), WorkerNotice::of(one)?))).collect(),
            first_notice,
        }
    }

    /// Why some keys of the service have no owner, by what its healthy workers say; `None` if all have one.
    pub fn trouble_of(service: &Service) -> Option<PickError> {
        let notices: Vec<_> = service.healthy().iter().filter_map(WorkerNotice::of).collect();
        let name = service.name().to_string();
        let has_majority =
            |one: &WorkerNotice| notices.iter().any(|other| other.selector == one.selector && !other.lacks_majority);
        let healthy = service.all().iter().filter(|one| one.is_healthy_on_its_machine());
        let healthy: BTreeSet<_> = healthy.map(|one| ShardInstance::of(one).hash).collect();
        let waits = |one: &WorkerNotice| one.waits_for.iter().any(|(hash, _)| !healthy.contains(hash));
        match notices.iter().find(|one| one.lacks_majority && !has_majority(one)).and_then(|one| one.majority_of) {
            Some(workers) => Some(PickError::NoMajority { name, workers }),
            None => notices.iter().any(waits).then_some(PickError::OwnerAway { name }),
        }
    }

    /// The owner of a key; `None` if no worker is healthy.
    ///
    /// # Errors
    /// The key waits for a silent worker, or the workers have no majority.
    pub fn owner_of(&self, key: &[u8]) -> Result<Option<&ServiceInstance>, PickError> {
        self.owner(key_hash(key))
    }

    pub(in crate::select) fn owner(&self, key: u64) -> Result<Option<&ServiceInstance>, PickError> {
        let Some((best_bid, best)) = self.healthy.lowest_bid(key) else { return Ok(None) };
        let notice = self.notices.get(&best.place).unwrap_or(&self.first_notice);
        if let Some(workers) = notice.majority_of.filter(|workers| notice.lacks_majority || self.reached <= workers / 2)
        {
            return Err(PickError::NoMajority { name: self.name.to_string(), workers });
        }
        let is_awaited =
            |one: &&ShardInstance| notice.grace_ms > 0 && !notice.has_replaced.contains(&one.place.token());
        let silent = self.silent.iter().filter(is_awaited).map(|one| (one.hash, one.weight));
        if silent.chain(notice.waits_for.iter().copied()).any(|(hash, weight)| bid(key, hash, weight.into()) < best_bid)
        {
            return Err(PickError::OwnerAway { name: self.name.to_string() });
        }
        Ok(Some(&best.offered))
    }
}
