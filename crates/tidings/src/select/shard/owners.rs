//! Finds the workers of a key for a caller, by the rules that the workers publish.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::notice::WorkerNotice;
use super::placement::{Bidder, Phase, Placement, Seat};
use super::rules::{count_workers, is_absent, is_reached, phase_of};
use crate::select::hash::key_hash;
use crate::select::{InstanceRef, PickError, Selector};
use tidings_core::membership::MemberState;
use tidings_core::view::{Service, ServiceInstance};

/// The healthy instance that owns a key, as for [`Call::to_owner`](crate::Call::to_owner). `None` if the key has no
/// owner now, or the owner is on the loopback address of another machine.
pub fn owner_of<'s>(service: &'s Service, key: &[u8]) -> Option<&'s ServiceInstance> {
    let owner = InstanceRef::of(KeyOwners::of(service, &Selector::any()).owner(key_hash(key)).ok()??);
    service.all().iter().find(|offered| InstanceRef::of(offered) == owner && !offered.is_out_of_reach())
}

/// The workers that keep a key. Call one of them with [`Call::only_to`](crate::Call::only_to).
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Replicas {
    /// The workers that hold the key and answer, in an order that all callers share. Read from these. Never empty.
    pub holders: Vec<ServiceInstance>,
    /// The workers that may hold the key after a [handover](super::KeyWatch::with_handover). Write to these too.
    pub receivers: Vec<ServiceInstance>,
    /// How many further workers of the key are silent, and keep their place during the grace.
    pub away: usize,
}

impl Replicas {
    /// The holders, and then the receivers.
    pub fn iter(&self) -> impl Iterator<Item = &ServiceInstance> {
        self.holders.iter().chain(&self.receivers)
    }
}

/// The workers of one snapshot of a service. Without any notice, keys are divided among the healthy instances.
#[derive(Debug)]
pub struct KeyOwners {
    name: Arc<str>,
    /// The workers that answer, each with the index of its opinion. For a key, that of its best worker counts.
    reached: Placement<usize>,
    /// Usually all workers have the same. A seat without an instance is that of a silent worker.
    opinions: Vec<(Opinion, Placement<Option<ServiceInstance>>)>,
}

/// What the notice of a worker means for callers.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Opinion {
    replicas: usize,
    lacks_majority_of: Option<usize>,
    awaited: BTreeSet<Bidder>,
}

impl Opinion {
    /// The keys of a silent worker that is not down yet wait until the notice says that they were taken.
    fn new(notice: &WorkerNotice, silent: &[&ServiceInstance], reached: usize) -> Self {
        let is_awaited = |token| notice.grace_ms > 0 && !notice.has_replaced.contains(&token);
        let silent = silent.iter().filter(|one| is_awaited(InstanceRef::of(one).token()));
        Self {
            replicas: notice.replicas.unwrap_or(1),
            lacks_majority_of: notice.majority_of.filter(|workers| notice.lacks_majority || reached <= workers / 2),
            awaited: silent.map(|one| Bidder::new(one, Phase::Serving)).chain(notice.awaited()).collect(),
        }
    }
}

impl KeyOwners {
    /// The workers of a service. If it has several sets of them, `callers` tells which is meant.
    pub fn of(service: &Service, callers: &Selector) -> Self {
        let with_selector = |notice: WorkerNotice| Some((notice.selector.clone().read()?, notice));
        let meant = service.all().iter().filter(|one| callers.mismatch(one).is_none());
        let published = meant.filter_map(WorkerNotice::of).find_map(with_selector);
        // The first notice stands in for those that are missing.
        let (selector, first_notice) = published.unwrap_or_else(|| (callers.clone(), WorkerNotice::default()));
        let workers: Vec<_> = service.all().iter().filter(|one| selector.mismatch(one).is_none()).collect();
        let is_silent = |one: &&ServiceInstance| is_absent(one) && one.member.state != MemberState::Down;
        let silent: Vec<_> = workers.iter().copied().filter(is_silent).collect();
        let draining = workers.iter().filter(|one| is_absent(one) && !one.instance.status.is_serving());
        let draining: BTreeSet<_> = draining.map(|one| Bidder::new(one, Phase::Draining)).collect();
        let in_its_phase =
            |bidder: &Bidder| *draining.get(&Bidder { phase: Phase::Draining, ..*bidder }).unwrap_or(bidder);
        let reached_count = count_workers(&workers, is_reached);
        let seated: Vec<_> = workers.iter().filter_map(|one| Some((Bidder::new(one, phase_of(one)?), *one))).collect();

        let mut indexes = BTreeMap::new();
        let with_opinion = seated.iter().map(|(bidder, one)| {
            let opinion = Opinion::new(WorkerNotice::of(one).as_ref().unwrap_or(&first_notice), &silent, reached_count);
            let next = indexes.len();
            (*bidder, *indexes.entry(opinion).or_insert(next))
        });
        let reached = Placement::new(with_opinion, 1);
        let by_index: BTreeMap<_, _> = indexes.into_iter().map(|(opinion, index)| (index, opinion)).collect();
        let opinions = by_index.into_values().map(|opinion| {
            let answering = seated.iter().map(|(bidder, one)| (*bidder, Some(ServiceInstance::clone(one))));
            let seats = answering.chain(opinion.awaited.iter().map(|bidder| (in_its_phase(bidder), None)));
            let placement = Placement::new(seats, opinion.replicas);
            (opinion, placement)
        });
        Self { name: Arc::clone(service.name()), reached, opinions: opinions.collect() }
    }

    /// Why some keys of the service have no owner, by what its healthy workers say; `None` if all have one.
    pub fn trouble_of(service: &Service) -> Option<PickError> {
        let notices: Vec<_> = service.healthy().iter().filter_map(WorkerNotice::of).collect();
        let name = service.name().to_string();
        let has_majority =
            |one: &WorkerNotice| notices.iter().any(|other| other.selector == one.selector && !other.lacks_majority);
        let healthy = service.all().iter().filter(|one| one.is_healthy_on_its_machine());
        let healthy: BTreeSet<_> = healthy.map(|one| Bidder::new(one, Phase::Serving).hash).collect();
        let waits = |one: &WorkerNotice| {
            one.awaited().filter(|away| !healthy.contains(&away.hash)).count() >= one.replicas.unwrap_or(1)
        };
        match notices.iter().find(|one| one.lacks_majority && !has_majority(one)).and_then(|one| one.majority_of) {
            Some(workers) => Some(PickError::NoMajority { name, workers }),
            None => notices.iter().any(waits).then_some(PickError::OwnerAway { name }),
        }
    }

    /// The workers that keep a key; `None` if no worker holds keys.
    ///
    /// # Errors
    /// All holders of the key are silent, or the workers have no majority.
    pub fn replicas(&self, key: &[u8]) -> Result<Option<Replicas>, PickError> {
        let key = key_hash(key);
        let Some(placement) = self.placement_for(key)? else { return Ok(None) };
        let (mut found, mut away) = (Replicas::default(), Vec::new());
        let mut sort_in = |(bidder, offered): &Seat<Option<ServiceInstance>>, list: &mut Vec<_>| match offered {
            Some(offered) => list.push(offered.clone()),
            None => away.push(bidder.hash),
        };
        placement.holders(key).for_each(|seat| sort_in(seat, &mut found.holders));
        placement.receivers(key).into_iter().for_each(|seat| sort_in(seat, &mut found.receivers));
        // A worker that has restarted within its grace receives the keys of its earlier start.
        away.retain(|hash| found.receivers.iter().all(|one| Bidder::new(one, Phase::Starting).hash != *hash));
        found.away = away.len();
        if found.holders.is_empty() { self.no_holder(!away.is_empty()) } else { Ok(Some(found)) }
    }

    /// The first holder of [`replicas`](Self::replicas), without an allocation.
    pub(in crate::select) fn owner(&self, key: u64) -> Result<Option<&ServiceInstance>, PickError> {
        let Some(placement) = self.placement_for(key)? else { return Ok(None) };
        match placement.holders(key).find_map(|(_, offered)| offered.as_ref()) {
            None => self.no_holder(placement.holders(key).next().is_some()),
            owner => Ok(owner),
        }
    }

    fn no_holder<T>(&self, is_one_away: bool) -> Result<Option<T>, PickError> {
        if is_one_away { Err(PickError::OwnerAway { name: self.name.to_string() }) } else { Ok(None) }
    }

    fn placement_for(&self, key: u64) -> Result<Option<&Placement<Option<ServiceInstance>>>, PickError> {
        let best = (self.opinions.len() > 1).then(|| self.reached.holders(key).next()).flatten();
        let Some((opinion, placement)) = self.opinions.get(best.map_or(0, |(_, index)| *index)) else {
            return Ok(None);
        };
        match opinion.lacks_majority_of {
            Some(workers) => Err(PickError::NoMajority { name: self.name.to_string(), workers }),
            None => Ok(Some(placement)),
        }
    }
}
